/* node_gc_expiry.c: finds expired keys without garbage collection.
 *
 * A GC round needs all replicas of a partition, and only one of them sees what has expired.
 *
 * Each replica makes passes over its own partitions, and reads those in which a row may have
 * expired since the last pass. It does so for watches while garbage collection is paused, and to
 * count expired values while a namespace has `history_bytes`. */
#include "node_gc_impl.h"
#include "events/node_watch.h"

#define EXPIRY_GRACE_MS 1000u /* most pauses are shorter */
#define EXPIRY_REST 9u        /* the time between two passes, in durations of a pass */

static bool expiry_is_due(struct node *node, uint32_t partition, bool gc_suffices)
{
    uint64_t due = node->state.gc->expiry.due_ms[partition], owners[REPLICAS_MAX], absent;

    return due > 0 && due + EXPIRY_GRACE_MS <= node->wall_ms &&
           (node_gc_is_awaiting(node) ||
            node->state.gc->again[partition] > node->now + GC_AGAIN_US || !gc_suffices ||
            node_gc_owners(node, partition, owners, &absent) == 0);
}

/* Returns whether a peer's disk is so full that it cannot even take part in a GC round. */
static bool expiry_has_stuck_disk(const struct node *node)
{
    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        if (swim_at(node->swim, i)->record->flags & SELF_NO_RESERVE)
            return true;
    return false;
}

static bool expiry_has_history_limit(const struct node *node)
{
    for (uint32_t i = 0; i < node->history.count; i++)
        if (node->history.policies[i]->bytes_max > 0)
            return true;
    return false;
}

/* Counts the row in object_a if it has become history by expiring since the last pass. */
static void expiry_count(struct node *node, const struct store_row *row)
{
    const struct gc_expiry *expiry = &node->state.gc->expiry;
    uint64_t gone_ms = node_version_gone(&node->object_a);
    struct slice ns, name;

    if (gone_ms <= 1 || gone_ms == UINT64_MAX || !node_row_split(row->key, &ns, &name) ||
        node_history_limit(node, ns) == 0 || !node_history_keeps_row(name))
        return;
    if (gone_ms > expiry->until_ms)
        node_gc_expiry_by(node, expiry->walk.partition, gone_ms);
    else if (!node_history_has_counted(node, ns, expiry->walk.partition, gone_ms))
        node_policy_count(node, ns, expiry->walk.partition, store_row_size(row),
                          crdt_stamp_of(gone_ms));
}

static bool expiry_check_row(struct node *node, const struct store_row *row)
{
    const struct gc_expiry *expiry = &node->state.gc->expiry;
    const struct crdt_object *object = &node->object_a;
    uint64_t next;

    if (!node_gc_decode(node, row))
        return true;
    expiry_count(node, row);
    next = crdt_object_next_expiry(object, expiry->until_ms);
    if (next != UINT64_MAX)
        node_gc_expiry_by(node, expiry->walk.partition, next);
    if (crdt_object_next_expiry(object, node->history.expiries_until_ms[expiry->walk.partition]) <=
        expiry->until_ms)
        node_watch_expired(node, expiry->walk.partition, row->key, true);
    return true;
}

static void expiry_end(struct node *node, enum status status);

/* Continues the pass with the first partition from `first` on that is due. */
static void expiry_continue(struct node *node, uint32_t first)
{
    static const struct walk_kind kind = {.family = STORE_OBJ,
                                          .is_brief = true,
                                          .row = expiry_check_row,
                                          .end = expiry_end,
                                          .pause = node_walk_at_once};
    struct gc_expiry *expiry = &node->state.gc->expiry;
    bool gc_suffices =
        node_gc_may_start(node) && !expiry_has_stuck_disk(node) && !expiry_has_history_limit(node);
    uint64_t rest_us;

    for (uint32_t p = first; p < place_partition_count(node->place); p++) {
        uint64_t *reported_ms = &node->history.expiries_until_ms[p];

        if (!expiry_is_due(node, p, gc_suffices))
            continue;
        if (*reported_ms > node->wall_ms) /* the clock was set back */
            *reported_ms = 0;
        expiry->due_ms[p] = 0;
        expiry->until_ms = node->wall_ms;
        node_walk_start(node, &expiry->walk, &kind, p, 0);
        return;
    }
    rest_us = EXPIRY_REST * (node->now - expiry->starts);
    expiry->starts = node->now + INSTANT_S(1) +
                     (node_watch_is_asked(node) ? instant_min(rest_us, GC_AGAIN_US) : rest_us);
}

static void expiry_end(struct node *node, enum status status)
{
    struct gc_expiry *expiry = &node->state.gc->expiry;
    uint32_t partition = expiry->walk.partition;

    node_walk_stop(node, &expiry->walk);
    if (status == STATUS_END)
        node->history.expiries_until_ms[partition] = expiry->until_ms;
    else
        node_gc_expiry_by(node, partition, 1);
    expiry_continue(node, partition + 1);
}

void node_gc_expiry_tick(struct node *node)
{
    struct gc_expiry *expiry =
        node->state.gc && node->config.gc_interval_ms ? &node->state.gc->expiry : NULL;
    uint64_t began_ms;

    if (!expiry || expiry->walk.is_running || node->now < expiry->starts || !node->clocks.is_known)
        return;
    /* Older values may have been counted before a restart, or by a former replica. */
    began_ms = expiry->began_ms ? expiry->began_ms : node->wall_ms;
    node->history.expiries_since_ms = began_ms > EXPIRY_GRACE_MS ? began_ms - EXPIRY_GRACE_MS : 0;
    expiry->began_ms = node->wall_ms;
    if (!node_watch_is_asked(node) && !expiry_has_history_limit(node))
        return;
    expiry->starts = node->now;
    expiry_continue(node, 0);
}
