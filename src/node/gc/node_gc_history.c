/* node_gc_history.c: remembers which partitions have rows that history needs, so that rounds read
 * them again only when a horizon has moved.
 *
 * While the replicas cannot vote, each drops the versions beyond the horizon in a **local round**
 * (docs/internals/history.md#policies). They would otherwise fill quotas and disks. Such a version
 * hides no other row, and nothing reads it, so it does no harm if another replica still has it. */
#include "node_gc_impl.h"

#define POLICIES_US INSTANT_S(5) /* to reconnect, and receive the policies of other peers */

static void history_expired(struct node *node, uint32_t partition)
{
    node->state.gc->history[partition].has_expired = true;
    node_gc_due_whole(node, partition, 1);
}

/* No other replica confirms the horizon, so this peer must not have missed a policy. The horizon
 * must also be on disk, or a restart would let it serve reads that need the dropped versions. */
static bool history_is_current(const struct node *node)
{
    return node->history.count > 0 && !node->is_cut &&
           node->now >= node_in_touch_since(node) + POLICIES_US &&
           node_replicated_is_saved(node, SUBSYSTEM_POLICIES);
}

/* The tombstone of a purged version hides that version, and so needs the votes. */
bool node_gc_is_expired_version(struct node *node, struct slice ns, struct slice name,
                                const struct crdt_object *object)
{
    return store_name_is_version(name) && !crdt_object_is_dead(object, 0) &&
           crdt_object_stamp_max(object) <= node_history_horizon(node, ns) &&
           history_is_current(node);
}

void node_gc_note_given(struct node *node, uint32_t partition, struct slice row_key,
                        struct slice bytes)
{
    SCRATCH struct crdt_object object;
    struct slice ns, name;

    if (node->state.gc && store_key_is_version(row_key) && node_row_split(row_key, &ns, &name) &&
        crdt_object_decode(bytes, &object) == STATUS_OK &&
        node_gc_is_expired_version(node, ns, name, &object)) {
        node->state.gc->history[partition].has_surplus = true;
        history_expired(node, partition);
    }
}

/* After a refusal, local rounds alternate with ordinary ones, which find out when it has ended. */
bool node_gc_needs_local(struct node *node, uint32_t partition, const uint64_t *owners,
                         unsigned count)
{
    const struct gc_history *history = &node->state.gc->history[partition];
    bool is_stalled = count == 0 || history->has_surplus;

    if (!history->has_expired || node->history.count == 0 || node_lacks(node, partition) ||
        !place_owns(node->place, partition, node->self))
        return false;
    for (unsigned i = 0; i < count; i++) {
        const struct node_peer *peer = node_peer(node, owners[i]);

        is_stalled |= !history->was_local && owners[i] != node->self &&
                      ((peer && peer->is_shy) || node_available_is_recovering(node, owners[i]));
    }
    return is_stalled;
}

bool node_gc_note_history(struct node *node, uint32_t partition, struct slice row_key,
                          const struct crdt_object *object)
{
    uint64_t bit = 0;
    enum history_need need;

    if (!node->state.gc || node->history.count == 0)
        return false;
    need = node_history_need(node, row_key, object, &bit);
    if (need == HISTORY_NEEDED)
        node->state.gc->history[partition].namespaces |= bit;
    else if (need == HISTORY_OVER)
        history_expired(node, partition);
    return need == HISTORY_NEEDED && crdt_object_is_dead(object, 0) &&
           !crdt_order_is_locked(object);
}

/* Returns whether a round that counts the held rows has yet to reach one. */
static bool history_is_ahead(struct node *node, uint32_t partition, struct slice row_key)
{
    const struct gc_round *round = node_gc_round_of(node, partition);
    const struct gc_key *next = &node->state.gc->after;

    if (round && round->peer == node->self && round->state == GC_READ && !round->prefixes)
        next = &round->from;
    else if (node->state.gc->going != partition + 1)
        return false;
    return slice_compare(row_key, slice_of(next->bytes, next->size)) >= 0;
}

void node_gc_count_held(struct node *node, const struct node_write *write, struct slice row_key)
{
    uint32_t *held = &node->state.gc->history[write->partition].held;

    if (write->is_held == write->was_dead || history_is_ahead(node, write->partition, row_key))
        return;
    /* The partition may have been emptied since the last count. */
    *held = (uint32_t)instant_min(*held, sync_dead(node->sync, write->partition) + write->was_dead);
    *held = write->is_held ? *held + 1 : *held - (*held > 0);
}

bool node_gc_holds_history(struct node *node, const struct gc_round *round, struct slice row_key)
{
    uint32_t partition = round->partition;
    uint64_t bit = 0;
    enum history_need need = node_history_need(node, row_key, &node->object_a, &bit);

    if (need == HISTORY_OVER)
        history_expired(node, partition); /* until the other replicas agree */
    if (need != HISTORY_NEEDED)
        return false;
    node->state.gc->history[partition].namespaces |= bit;
    node->state.gc->history[partition].held +=
        !round->prefixes && crdt_object_is_dead(&node->object_a, 0);
    return true;
}

void node_gc_release_history(struct node *node, uint64_t namespaces)
{
    for (uint32_t p = 0; node->state.gc && p < place_partition_count(node->place); p++) {
        if (!(node->state.gc->history[p].namespaces & namespaces))
            continue;
        node->state.gc->history[p].namespaces &= ~namespaces;
        history_expired(node, p);
    }
}

void node_gc_recall_history(struct node *node)
{
    for (uint32_t p = 0; node->state.gc && p < place_partition_max(node->place); p++)
        node->state.gc->history[p].namespaces = UINT64_MAX;
}
