/* node_gc_round.c: whether this peer may take part in a round of garbage collection (node_gc.c),
 * and how one begins, advances and ends. */
#include <stdlib.h>

#include "node_gc_impl.h"
#include "hint/node_hint.h"
#include "events/node_watch.h"

#define GC_PATIENCE_US INSTANT_S(5) /* for one stage of a round */
#define GC_MANY 256u                /* dead rows from which rounds come faster */
#define GC_FASTER 50u
#define GC_OVERDUE_MS 2000u
#define GC_DUE_MANY 16u /* or partitions in which some may have expired */
#define GC_RICH 8u      /* rows of a round after which the next comes sooner */

/* The owners of a partition, first us or not; 0 while it moves, one of them is down or lacks a
 * write, or another peer may still have rows to hand off. */
unsigned node_gc_owners(struct node *node, uint32_t partition, uint64_t owners[REPLICAS_MAX],
                        uint64_t *absent)
{
    struct place_owners found;
    bool is_ours = false;

    *absent = 0;
    found = place_owners(node->place, partition);
    if (found.count != found.base_count || found.count != found.target_count ||
        found.count > REPLICAS_MAX)
        return 0;
    for (uint8_t i = 0; i < found.count; i++) {
        const struct swim_view *view = swim_find(node->swim, found.peers[i].id8);

        owners[i] = found.peers[i].id8;
        is_ours |= owners[i] == node->self;
        if (owners[i] != node->self &&
            (!view || view->rank != RANK_ALIVE || node_is_blocked(node, owners[i])))
            *absent = owners[i];
    }
    return is_ours && *absent == 0 && !node_lacks(node, partition) &&
                   !node_hints_hold(node, partition) &&
                   !node_gc_is_delayed(node, GC_STEP_ROUND, partition, 0)
               ? found.count
               : 0;
}

bool node_gc_is_able(const struct node *node)
{
    return node->state.gc && node_is_counted(node) && !node->is_recovering && !node->is_read_only &&
           !node->is_leaving;
}

/* A minority moves partitions among itself while it is cut off; it must not collect as well. */
bool node_gc_may_start(struct node *node)
{
    return node_gc_is_able(node) && node_has_majority(node, node_peer_is_reachable) &&
           !node_gc_is_delayed(node, GC_STEP_ANY_ROUND, 0, 0);
}

/* Returns whether rows have expired in many partitions, or a watch may be waiting for an overdue
 * one. At the normal rate, its round could wait for one round per tombstone. */
static bool gc_is_much_due(struct node *node)
{
    uint32_t due = 0, count = place_partition_count(node->place);
    bool is_overdue = false;

    for (uint32_t p = 0; p < count && due < GC_DUE_MANY; p++) {
        if (!node_gc_is_due(node, p) || node->state.gc->again[p] > node->now)
            continue;
        due++;
        is_overdue |=
            node->state.gc->due[p] > 1 && node->state.gc->due[p] + GC_OVERDUE_MS <= node->wall_ms;
    }
    return due == GC_DUE_MANY ||
           (is_overdue && node_watch_is_asked(node) && node_gc_may_start(node));
}

/* That reads all partitions, so the result is kept for one normal tick. */
static bool gc_was_much_due(struct node *node)
{
    struct node_gc *gc = node->state.gc;

    if (node->now >= gc->pressed_until) {
        gc->pressed_until = node->now + INSTANT_MS(node->config.gc_interval_ms);
        gc->is_much_due = gc_is_much_due(node);
    }
    return gc->is_much_due;
}

/* Returns whether many rows are waiting, and clients leave capacity. A history keeps tombstones for
 * long, so their number alone does not show that there is work. */
bool node_gc_is_pressed(struct node *node)
{
    return node->sync && node_tasks_active(node) <= node_tasks_max(node) / 8 &&
           (node->state.gc->is_rich ||
            (sync_dead_total(node->sync) > GC_MANY &&
             (node->history.on_count == 0 || node->state.gc->has_work)) ||
            gc_was_much_due(node));
}

void node_gc_wake(struct node *node)
{
    uint64_t tick = INSTANT_MS(node->config.gc_interval_ms ? node->config.gc_interval_ms : 1000);

    if (node_gc_is_pressed(node))
        tick /= GC_FASTER;
    node_wake(node, SUBSYSTEM_GC, node->now + tick);
}

struct gc_round *node_gc_round(struct node *node, uint32_t ref)
{
    struct gc_round *round = &node->state.gc->rounds[ref % GC_ROUNDS_MAX];

    return ref != 0 && round->ref == ref ? round : NULL;
}

/* What may follow a state: a bit for each. A round ends in any. */
#define NEXT(state) (1u << (state))
static const uint16_t round_next[] = {[GC_FREE] = NEXT(GC_READ),
                                      [GC_READ] = NEXT(GC_READ) | NEXT(GC_ASK) | NEXT(GC_PROMISE) |
                                                  NEXT(GC_DROP) | NEXT(GC_PURGE_READ),
                                      [GC_ASK] = NEXT(GC_DROP),
                                      [GC_PROMISE] = NEXT(GC_VOTE),
                                      [GC_VOTE] = NEXT(GC_DROP),
                                      [GC_DROP] = 0,
                                      [GC_PURGE_READ] = NEXT(GC_PURGE_READ) | NEXT(GC_PURGE_DROP),
                                      [GC_PURGE_DROP] = NEXT(GC_PURGE_READ)};

void node_gc_progress(struct node *node, struct gc_round *round, enum gc_state state)
{
    ensure(round->ref != 0 && round_next[round->state] >> state & 1);
    round->state = state;
    round->deadline = node->now + GC_PATIENCE_US;
}

/* Begins a round for a partition that has none; others may take what our own leave free. */
struct gc_round *node_gc_begin(struct node *node, uint32_t partition, uint64_t peer)
{
    struct gc_round *round = NULL;
    unsigned own = 0;

    ensure(partition < place_partition_max(node->place));
    array_each (struct gc_round, slot, node->state.gc->rounds, GC_ROUNDS_MAX) {
        own += slot->ref != 0 && slot->peer == node->self;
        if (slot->ref == 0 && !round)
            round = slot;
    }
    if (!round || (peer == node->self && own >= GC_OWN_MAX) || node_gc_round_of(node, partition))
        return NULL;
    *round = (struct gc_round){.partition = (uint16_t)partition, .peer = peer};
    round->items = calloc(GC_ITEMS_MAX, sizeof(*round->items));
    if (!round->items)
        return NULL;
    if (++node->state.gc->serial >= UINT32_MAX / GC_ROUNDS_MAX)
        node->state.gc->serial = 1;
    round->ref =
        node->state.gc->serial * GC_ROUNDS_MAX + (uint32_t)(round - node->state.gc->rounds);
    node->state.gc->open++;
    buffer_init(&round->keys, GC_KEYS_MAX);
    node_gc_progress(node, round, GC_READ);
    if (!node_is_waking(node, SUBSYSTEM_GC))
        node_gc_wake(node);
    return round;
}

void node_gc_reset(struct node *node)
{
    if (!node->state.gc)
        return;
    for (unsigned i = 0; i < GC_ROUNDS_MAX; i++)
        if (node->state.gc->rounds[i].ref != 0)
            node_gc_end(node, &node->state.gc->rounds[i]);
    free(node->state.gc->voters);
    node->state.gc->voters = NULL;
}

void node_gc_end(struct node *node, struct gc_round *round)
{
    ensure(round->ref != 0 && node->state.gc->open > 0);
    node->state.gc->open--;
    buffer_close(&round->keys);
    blob_drop(&round->root);
    blob_drop(&round->prefixes);
    free(round->items);
    free(round->marks);
    *round = (struct gc_round){0};
}

/* Gives up a round. */
void node_gc_fail(struct node *node, struct gc_round *round, enum status status)
{
    if (round->peer == node->self) {
        node_gc_due_again(node, round);
        node->state.gc->history[round->partition].has_expired |= round->is_local;
        node->state.gc->is_rich = false;
        /* A stale round number is now corrected, and a longer wait would outlast our turn. */
        node->state.gc->again[round->partition] =
            node->now +
            prng_jitter(&node->prng, status == STATUS_STALE ? GC_SOON_US : GC_AGAIN_US, 25);
        node_trace(node, TRACE_GC_REFUSED, round->partition, node->self, status);
        if (round->state == GC_ASK)
            node_gc_release(node, round);
    }
    node_gc_end(node, round);
}

/* A round of ours found nothing, or only rows that are too young. */
void node_gc_idle(struct node *node, struct gc_round *round, bool is_young)
{
    ensure(round->peer == node->self);
    node->state.gc->is_rich = round->dropped > GC_RICH;
    node->state.gc->again[round->partition] = node->now + (is_young              ? GC_SOON_US
                                                           : round->is_kept_back ? GC_LATE_US
                                                                                 : GC_AGAIN_US);
    node_gc_end(node, round);
}
