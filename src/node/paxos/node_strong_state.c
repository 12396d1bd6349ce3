/* node_strong_state.c: what a proposer remembers about strong keys: the running Paxos rounds, and
 * the versions from which it may continue without a new promise. */
#include <stdlib.h>

#include "node_strong_impl.h"

#define CHOSEN_SLOTS_MIN 65536u
#define CHOSEN_SLOTS_MAX                                                                           \
    (1u << 22) /* enlarging the table stops the event loop for milliseconds                        \
                */
#define CHOSEN_WAYS 4u
#define CHOSEN_EVICTED_PART 64u
#define CHOSEN_PART 3u
#define BALLOT_LEFT (CRDT_ONCE_MAX + 1u) /* versions that one batch may use */

struct node_strong *node_strong_state(struct node *node)
{
    struct node_strong *strong = node->state.strong;

    if (strong || !(strong = calloc(1, sizeof(*strong))))
        return strong;
    strong->chosen_slots = CHOSEN_SLOTS_MIN;
    strong->chosen = calloc(CHOSEN_SLOTS_MIN, sizeof(*strong->chosen));
    if (!strong->chosen) {
        free(strong);
        return NULL;
    }
    map_init(&strong->rounds, node->tasks.capacity, node->founding.hash_seed);
    list_init(&strong->awaiting_all);
    return node->state.strong = strong;
}

/* Returns the slot that holds a row, or else an unused one, or else the one to be evicted. */
static struct strong_chosen *chosen_find(const struct node *node, struct strong_chosen *table,
                                         uint32_t slots, uint64_t row)
{
    struct strong_chosen *set = &table[row % (slots / CHOSEN_WAYS) * CHOSEN_WAYS];
    struct strong_chosen *found = &set[(row >> 32) % CHOSEN_WAYS];

    array_each (struct strong_chosen, slot, set, CHOSEN_WAYS) {
        if (slot->row == row)
            return slot;
        if (slot->row == 0 || slot->layout != place_layout(node->place))
            found = slot;
    }
    return found;
}

void node_strong_grow_chosen(struct node *node)
{
    struct node_strong *strong = node->state.strong;
    uint32_t slots = strong ? 2 * strong->chosen_slots : 0;
    struct strong_chosen *larger;

    if (!strong || strong->chosen_evicted < strong->chosen_slots / CHOSEN_EVICTED_PART ||
        slots > CHOSEN_SLOTS_MAX ||
        slots * sizeof(*larger) > node_cache_limit(node) / CHOSEN_PART ||
        !(larger = calloc(slots, sizeof(*larger))))
        return;
    array_each (const struct strong_chosen, slot, strong->chosen, strong->chosen_slots)
        if (slot->row != 0)
            *chosen_find(node, larger, slots, slot->row) = *slot;
    free(strong->chosen);
    strong->chosen = larger;
    strong->chosen_slots = slots;
    strong->chosen_evicted = 0;
}

uint64_t node_strong_row_id(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];

    return node_gc_row_id(node, node_task_key(task, buffer));
}

struct strong_chosen *node_strong_chosen(struct node *node, const struct node_task *round,
                                         uint64_t *row)
{
    *row = node_strong_row_id(node, round);
    return chosen_find(node, node->state.strong->chosen, node->state.strong->chosen_slots, *row);
}

void node_strong_set_chosen(struct node *node, const struct node_task *task, uint64_t version,
                            uint64_t layout)
{
    uint64_t row;
    struct strong_chosen *chosen =
        node_strong_state(node) ? node_strong_chosen(node, task, &row) : NULL;

    if (!chosen)
        return;
    node->state.strong->chosen_evicted +=
        chosen->row != 0 && chosen->row != row && chosen->layout == layout;
    *chosen = (struct strong_chosen){row, version, layout};
}

bool node_strong_is_chosen(const struct node *node, const struct strong_chosen *chosen,
                           uint64_t row, uint64_t version)
{
    return version != 0 && chosen->row == row && chosen->version == version &&
           chosen->layout == place_layout(node->place) &&
           crdt_order_ballot(version + BALLOT_LEFT) == crdt_order_ballot(version);
}

uint64_t node_strong_ballot(struct node *node, uint64_t floor)
{
    uint64_t stamp = crdt_clock_next(&node->clock, node->wall_ms, floor);

    return crdt_stamp_of(crdt_stamp_ms(stamp) + 1) |
           ((node->self ^ node->actor) & 15) * CRDT_BALLOT_VERSIONS;
}

/* A sequencer that is recovering may not know that timestamp. But nothing is collected without its
 * vote, so the time of its takeover is a bound. */
uint64_t node_strong_collected(struct node *node, const struct node_task *task)
{
    uint32_t partition = place_partition(node->place, task->hash_prefix);
    uint64_t stamp = sync_ballot(node->sync, partition)->stamp;
    const struct node_log *log =
        (node_lacks(node, partition) || sync_is_outdated(node->sync, partition)) &&
                node_space_is_together(node, task->op.ns)
            ? node_log_of(node, task->op.ns)
            : NULL;

    return log && node_log_since(log) > stamp ? node_log_since(log) : stamp;
}

uint64_t node_together_version(struct node *node, struct node_log *log,
                               const struct node_task *task, uint64_t floor)
{
    uint64_t collected =
        sync_ballot(node->sync, place_partition(node->place, task->hash_prefix))->stamp;

    return node_log_version(node, log, floor > collected ? floor : collected);
}

bool node_strong_open(struct node *node)
{
    return node_strong_state(node) != NULL;
}

bool node_strong_has_rounds(const struct node *node)
{
    return node->state.strong->rounds.count > 0;
}

struct strong_proposers *node_strong_proposers(struct node *node)
{
    return node_strong_state(node) ? &node->state.strong->proposers : NULL;
}

struct node_task *node_strong_round(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];

    return node_strong_has_rounds(node)
               ? map_get(&node->state.strong->rounds, node_task_key(task, buffer))
               : NULL;
}

bool node_strong_may_vote(struct node *node, const struct node_task *task)
{
    return !node_lacks_prefix(node, task->hash_prefix) && !node_task_is_quarantined(node, task) &&
           !node_space_is_moving(node, task->op.ns);
}
