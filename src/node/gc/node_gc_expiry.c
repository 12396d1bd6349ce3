/* node_gc_expiry.c: finds expired keys without garbage collection.
 *
 * A GC round needs all replicas of a partition, and only one of them sees what has expired.
 *
 * Each replica makes passes over its own partitions, and reads those in which a row may have
 * expired since the last pass. It does so for watches while garbage collection is paused, and to
 * count expired values while a namespace has `history_bytes`. */
#include "node_gc_impl.h"
#include "watch/node_watch.h"

#define EXPIRY_GRACE_MS 1000u /* most pauses are shorter */
#define EXPIRY_PAGE_BYTES (1u << 20)
#define EXPIRY_REST 4u /* the time between two passes, in durations of a pass */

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

/* Reads a page of the current partition, from its start or after a row. */
static void expiry_read(struct node *node, struct slice after)
{
    struct gc_expiry *expiry = &node->state.gc->expiry;
    uint8_t bounds[16];
    struct store_range range = node_partition_rows(node, expiry->at, bounds);
    struct writer next = effects_writer(node->fx, after.size + 1);

    write_slice(&next, after);
    write_u8(&next, 0);
    range.from = after.size > 0 ? writer_done(&next) : range.from;
    range.bytes_max = EXPIRY_PAGE_BYTES;
    range.is_passing = true;
    expiry->is_reading =
        node->phase == NODE_OPEN && node_read_start(node, node_gc_expiry_loaded, &range);
    if (!expiry->is_reading)
        node_gc_expiry_by(node, expiry->at, 1);
}

/* Continues the pass with the first partition from `first` on that is due. */
static void expiry_continue(struct node *node, uint32_t first)
{
    struct gc_expiry *expiry = &node->state.gc->expiry;
    bool gc_suffices =
        node_gc_may_start(node) && !expiry_has_stuck_disk(node) && !expiry_has_history_limit(node);

    for (expiry->at = first; expiry->at < place_partition_count(node->place); expiry->at++) {
        uint64_t *reported_ms = &node->history.expiries_until_ms[expiry->at];

        if (!expiry_is_due(node, expiry->at, gc_suffices))
            continue;
        if (*reported_ms > node->wall_ms) /* the clock was set back */
            *reported_ms = 0;
        expiry->due_ms[expiry->at] = 0;
        expiry->until_ms = node->wall_ms;
        expiry_read(node, SLICE_NONE);
        return;
    }
    expiry->is_reading = false;
    expiry->starts = node->now + INSTANT_S(1) +
                     instant_min(EXPIRY_REST * (node->now - expiry->starts), GC_AGAIN_US);
}

void node_gc_expiry_tick(struct node *node)
{
    struct gc_expiry *expiry =
        node->state.gc && node->config.gc_interval_ms ? &node->state.gc->expiry : NULL;
    uint64_t began_ms;

    if (!expiry || expiry->is_reading || node->now < expiry->starts || !node->clocks.is_known)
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

/* Counts the row in object_a if it has become history by expiring since the last pass. */
static void expiry_count(struct node *node, const struct store_row *row)
{
    const struct gc_expiry *expiry = &node->state.gc->expiry;
    uint64_t gone_ms = node_version_gone(&node->object_a), prefix;
    struct slice ns, name;

    if (gone_ms <= 1 || gone_ms == UINT64_MAX ||
        store_key_split(row->key, &prefix, &ns, &name) != STATUS_OK ||
        node_history_limit(node, ns) == 0 || !node_history_keeps_row(name))
        return;
    if (gone_ms > expiry->until_ms)
        node_gc_expiry_by(node, expiry->at, gone_ms);
    else if (!node_history_has_counted(node, ns, expiry->at, gone_ms))
        node_policy_count(node, ns, expiry->at, row->key.size + row->value.size,
                          crdt_stamp_of(gone_ms));
}

static void expiry_check_row(struct node *node, const struct store_row *row)
{
    const struct gc_expiry *expiry = &node->state.gc->expiry;
    const struct crdt_object *object = &node->object_a;
    uint64_t next;

    if (!node_gc_decode(node, row))
        return;
    expiry_count(node, row);
    next = crdt_object_next_expiry(object, expiry->until_ms);
    if (next != UINT64_MAX)
        node_gc_expiry_by(node, expiry->at, next);
    if (crdt_object_next_expiry(object, node->history.expiries_until_ms[expiry->at]) <=
        expiry->until_ms)
        node_watch_expired(node, expiry->at, row->key, true);
}

void node_gc_expiry_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct gc_expiry *expiry = node->state.gc ? &node->state.gc->expiry : NULL;
    bool is_ok = event->loaded.status == STATUS_OK || event->loaded.status == STATUS_END;
    uint32_t count = is_ok ? event->loaded.count : 0;

    node_read_end(node, read);
    if (!expiry || !expiry->is_reading)
        return;
    for (uint32_t i = 0; i < count; i++)
        expiry_check_row(node, &event->loaded.rows[i]);
    if (event->loaded.status == STATUS_OK && count > 0) {
        expiry_read(node, event->loaded.rows[count - 1].key);
        return;
    }
    if (is_ok)
        node->history.expiries_until_ms[expiry->at] = expiry->until_ms;
    else
        node_gc_expiry_by(node, expiry->at, 1);
    expiry_continue(node, expiry->at + 1);
}
