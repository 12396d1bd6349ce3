/* node_gc_turn.c: which owner begins a round about which partition, and when (node_gc.c). The first
 * owner of a partition does, as soon as a row of it may be over: one is dead, or the time has come
 * that node_gc_settle.c keeps. While an owner is down, only local rounds begin. */
#include "node_gc_impl.h"
#include "hint/node_hint.h"

#define GC_TURNS 8u              /* one of so many spans of GC_AGAIN_US is each other owner's */
#define GC_BURST_US INSTANT_S(2) /* of wasted_until, after which no partition is read whole */
#define GC_TRIES_MAX 16u         /* partitions asked about in one tick for one we may collect */
#define GC_LOOKS_MAX                                                                               \
    2048u /* partitions passed in one tick: all of them are half a million steps                   \
           */

/* --- who may run one */

uint64_t node_tombstones(struct node *node, uint64_t *absent)
{
    uint64_t count = 0;
    bool is_owed = false;

    *absent = 0;
    for (uint32_t p = 0; node->state.gc && p < place_partition_count(node->place); p++) {
        uint64_t owners[REPLICAS_MAX], away;
        uint32_t dead = sync_dead(node->sync, p);

        if (dead == 0 || !node_sync_shares(node, node->self, (uint16_t)p))
            continue;
        (void)node_gc_owners(node, p, owners, &away);
        count += dead;
        *absent = away ? away : *absent;
        is_owed |= node_gc_is_delayed(node, GC_STEP_ROUND, p, 0);
    }
    if (is_owed && *absent == 0)
        *absent = node_any_down(node);
    return count;
}

/* The first owner asks. Others may, now and then, about rows that are wider than the first one's.
 */
static bool gc_is_turn(const struct node *node, uint32_t partition, const uint64_t *owners,
                       unsigned count)
{
    unsigned rank = 0;

    while (rank < count && owners[rank] != node->self)
        rank++;
    return rank == 0 || (node_gc_is_due(node, partition) &&
                         (node->now / GC_AGAIN_US + partition) % GC_TURNS == rank);
}

/* The agenda stays for the next ordinary round. So does the rest of one that this continues. */
static void gc_start_local(struct node *node, struct gc_round *round, bool is_going)
{
    struct gc_history *history = &node->state.gc->history[round->partition];

    round->is_local = round->is_told = true;
    history->has_expired = history->has_surplus = false;
    history->held = is_going ? history->held : 0;
    node_gc_due_whole(node, round->partition, 1);
    node_gc_range(node, round, is_going ? &node->state.gc->after : NULL);
    node_gc_read(node, round);
}

/* Begins a round of ours. False: we are not the one to begin it, or may not now. */
static bool gc_start(struct node *node, uint32_t partition)
{
    uint64_t owners[REPLICAS_MAX], absent;
    unsigned count = node_gc_owners(node, partition, owners, &absent);
    struct gc_round *round;
    bool is_going = node->state.gc->going == partition + 1, is_turn;
    bool is_local = node_gc_needs_local(node, partition, owners, count);

    ensure(partition < place_partition_count(node->place));
    node->state.gc->going = is_going ? 0 : node->state.gc->going;
    is_turn = is_local || (count > 0 && (is_going || gc_is_turn(node, partition, owners, count)));
    round = is_turn ? node_gc_begin(node, partition, node->self) : NULL;
    if (is_going && !round)
        node_gc_due_whole(node, partition, 1); /* its rest was not read */
    if (!is_turn) {
        node->state.gc->again[partition] = node->now + GC_SOON_US;
        return false;
    }
    if (!round)
        return true; /* enough is under way */
    node->state.gc->history[partition].was_local = is_local;
    if (is_local) {
        gc_start_local(node, round, is_going);
        return true;
    }
    round->owner_count = (uint8_t)count;
    memcpy(round->owners, owners, count * sizeof(*owners));
    round->layout = place_layout(node->place);
    round->number =
        sync_ballot_next(sync_ballot(node->sync, partition), owners, count, node_gc_awaited(node));
    if (!is_going) { /* what is left is found again */
        node_gc_agenda_take(node, round);
        if (!round->prefixes)
            node->state.gc->history[partition].held = 0;
    }
    if (is_going) {
        round->root = node->state.gc->root;
        node->state.gc->root = NULL;
    }
    node_gc_range(node, round, is_going ? &node->state.gc->after : NULL);
    node_gc_read(node, round);
    return true;
}

/* Finds the next partition with something to drop. False: there is none among the next ones. */
static bool gc_next(struct node *node)
{
    struct node_gc *gc = node->state.gc;
    uint32_t count = place_partition_count(node->place);
    uint32_t looks = count < GC_LOOKS_MAX ? count : GC_LOOKS_MAX;
    bool is_resting = gc->wasted_until > node->now + GC_BURST_US;

    if (gc->going)
        return gc_start(node, gc->going - 1);
    if (gc->deferred != 0 && !is_resting) {
        gc->cursor = gc->deferred - 1;
        gc->deferred = 0;
    }
    gc->cursor %= count;
    for (uint32_t i = 0, tried = 0; i < looks && tried < GC_TRIES_MAX; i++) {
        uint32_t partition = gc->cursor;

        gc->cursor = partition + 1 < count ? partition + 1 : 0;
        if (gc->again[partition] > node->now ||
            (sync_dead(node->sync, partition) <= gc->history[partition].held &&
             !node_gc_is_due(node, partition)))
            continue;
        if (is_resting && node_gc_agenda_is_whole(node, partition)) {
            gc->deferred = gc->deferred ? gc->deferred : partition + 1;
            continue;
        }
        if (gc_start(node, partition))
            return true;
        tried++;
    }
    return false;
}

/* --- time */

/* Starts the rounds of one tick. Returns false if no partition needs one. */
static bool gc_start_some(struct node *node)
{
    unsigned wanted = node_gc_is_pressed(node) ? GC_OWN_MAX : 1u, found = 0;

    while (found < wanted && gc_next(node))
        found++;
    return found > 0;
}

void node_gc_tick(struct node *node)
{
    if (!node->state.gc)
        return;
    array_each (struct gc_round, round, node->state.gc->rounds, GC_ROUNDS_MAX) {
        /* A page or a batch under way ends by itself. */
        if (round->ref != 0 && round->deadline <= node->now &&
            (round->state == GC_ASK || round->state == GC_VOTE)) {
            node_gc_silent(node, round);
            node_gc_fail(node, round, STATUS_DEADLINE);
        }
    }
    node->state.gc->has_work =
        node->config.gc_interval_ms && node_gc_may_start(node) && gc_start_some(node);
    if (node->config.gc_interval_ms)
        node_gc_wake(node);
    for (unsigned i = 0; !node->config.gc_interval_ms && i < GC_ROUNDS_MAX; i++)
        if (node->state.gc->rounds[i].ref != 0)
            node_gc_wake(node);
}
