/* node_strong_space.c: strong keys on full disks (docs/internals/order.md#full-disks).
 *
 * Reading or deleting a strong key may take a Paxos round, and a round writes. So a version may use
 * the disk's reserve unless a change in it makes the value larger. Such changes are refused before
 * they are proposed when too few replicas have space for them. */
#include "files.h"
#include "node_strong_impl.h"
#include "quota/node_quota.h"
#include "table.h"

#define SETTING_SMALL 1024u /* bytes; a history keeps every value of a setting */

/* The bytes of a value as clients see it: with its chunks, without the history of a table. */
static uint64_t space_weight(const struct node *node, const struct crdt_value *value)
{
    if (value->kind == node->value_type->kind)
        return node->value_type->weight(value->body);
    return value->kind == CRDT_TABLE && value->body.size > 0 ? table_data_size(value->body)
                                                             : value->body.size;
}

/* Returns whether a change stores new data. Deleting, removing elements, setting a time to live and
 * releasing a lock do not; replacing a value by another of the same size does. */
static bool space_adds_data(const struct node *node, const struct crdt_object *before,
                            const struct crdt_object *after)
{
    const struct crdt_value *old = before->values, *new = after->values;

    if (after->value_count == 0 || new->kind == CRDT_TOMBSTONE)
        return false;
    if (before->value_count == 0 || old->kind == CRDT_TOMBSTONE)
        return true;
    /* Leases are renewed and revoked, and Consul's locks released, without a change of size. */
    if (new->kind == CRDT_TABLE ||
        (node_created_holder(old).size > 0 && node_created_holder(new).size == 0))
        return space_weight(node, new) > space_weight(node, old);
    return space_weight(node, new) >= space_weight(node, old) &&
           !(slice_equal(new->body, old->body) && slice_equal(new->meta, old->meta));
}

/* Returns by how many bytes a collection has grown, which its body may not show. */
static uint64_t space_chunked_growth(const struct node *node, const struct crdt_object *before,
                                     const struct crdt_object *after)
{
    const struct crdt_value *new = after->values;
    uint64_t old = before->value_count > 0 ? space_weight(node, before->values) : 0, weight;

    if (new->kind != node->value_type->kind)
        return 0;
    weight = space_weight(node, new);
    return weight > old ? weight - old : 0;
}

/* Returns whether a row only records a removal: that of a file, whose content is in another
 * namespace, or that of a Consul lock, which starts a lock delay (consul_lease.c). */
static bool space_is_exempt(const struct op *op)
{
    return slice_equal(op->ns, slice_text(FILES_NAMESPACE)) ||
           (slice_equal(op->ns, slice_text(SESSIONS_NAMESPACE)) &&
            slice_has_prefix(op->key, slice_text("delay/")));
}

/* Returns whether gossip reports so many full replicas that the others are no majority. */
static bool space_lacks_quorum(struct node *node, const struct node_task *task)
{
    unsigned base = 0, target = 0, full = 0;
    struct place_owners owners =
        place_owners(node->place, place_partition(node->place, task->hash_prefix));

    for (uint8_t i = 0; i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;

        if (node_peer_is_full(node, id8)) {
            full++;
        } else if (node_peer_is_up(node, id8)) {
            base += owners.peers[i].is_base;
            target += owners.peers[i].is_target;
        }
    }
    return full > 0 && (base < quorum_required(CONSISTENCY_QUORUM, owners.base_count) ||
                        target < quorum_required(CONSISTENCY_QUORUM, owners.target_count));
}

bool node_strong_lacks_space(struct node *node, const struct node_task *task)
{
    const struct node_log *log =
        node_space_is_together(node, task->op.ns) ? node_log_of(node, task->op.ns) : NULL;

    return (log ? node_log_is_full(node, log) : node_strong_round(node, task)->round.is_full) ||
           space_lacks_quorum(node, task);
}

enum status node_strong_admits(struct node *node, struct node_task *task,
                               const struct crdt_object *before, const struct crdt_object *after)
{
    const struct node_task *round = node_strong_round(node, task);
    bool adds_data = space_adds_data(node, before, after) && !space_is_exempt(&task->op);
    /* A full bucket can still be made private, and get a few rules that empty it. */
    bool is_setting = file_key_is_setting(task->op.key) && node_quota_data(after) <= SETTING_SMALL;
    bool is_retained = node_history_is_set(node, task->op.ns) && !node_op_is_purge(&task->op) &&
                       !is_setting && !crdt_object_is_dead(before, 0);
    enum status status = STATUS_OK;

    if ((round && round->round.is_read_only) ||
        ((adds_data || is_retained) && node_strong_lacks_space(node, task)))
        return STATUS_NO_SPACE;
    /* Removing an element of a large collection makes its root longer. That is not growth. */
    if (node_has_quotas(node) && !is_setting)
        status =
            node_quota_admits(node, task, after, adds_data ? node_quota_data(before) : UINT64_MAX,
                              adds_data ? space_chunked_growth(node, before, after) : 0);
    task->coord.adds_data |= adds_data && status == STATUS_OK;
    return status;
}

bool node_strong_may_use_reserve(const struct node_task *round)
{
    list_each (const struct node_task, task, &round->round.batch, in_load)
        if (node_task_runs(task) && task->coord.adds_data)
            return false;
    return true;
}

bool node_strong_has_client(const struct node_task *round)
{
    list_each (struct node_task, task, &round->round.waiting, in_load)
        if (node_task_runs(task))
            return true;
    return false;
}

bool node_strong_only_reads(struct node *node, const struct node_task *round)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(round, buffer);

    return round->round.is_full && round->round.tries >= TRIES_MAX &&
           (round->round.tries - TRIES_MAX) % 2 == 0 && node_strong_may_vote(node, round) &&
           !store_pending_get(node->pending, row_key);
}

void node_strong_name_full(struct node *node, const struct node_task *task,
                           struct node_outcome *outcome)
{
    struct place_owners owners;

    outcome->acks = outcome->absent_count = 0;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    for (uint8_t i = 0; i < owners.count; i++)
        if (node_peer_is_full(node, owners.peers[i].id8))
            node_outcome_lacks(outcome, owners.peers[i].id8);
}
