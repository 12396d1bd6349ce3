/* node_local.c: the shortest walk through the house: a read with consistency `one` of a key this
 * peer owns and has at hand, or any read in a cluster of one, needs no task, no quorum and no other
 * peer. It is answered within the step that brought it, from where the row lies. A write that no
 * other owner takes part in needs no quorum either: it is over when the row is stored; in a store
 * that waits for nothing, within the same step. */
#include "node_request_impl.h"
#include "events/node_channel.h"
#include "quota/node_quota.h"
#include "hint/node_hint.h"
#include "gc/node_gc.h"

/* Replies to a request that this peer has served alone. */
static void local_answer(struct node *node, const struct op *op, ticket asker,
                         struct node_outcome *outcome)
{
    outcome->acks = outcome->required = outcome->route_count = 1;
    outcome->route[0].id8 = node->self;
    outcome->route[0].roles = ROLE_COORD;
    metric_add(&node->metrics, METRIC_OP_OK, 1);
    node_traced_done(node, &op->trace, node->now, outcome);
    node_pace_done(node, op, node->now, outcome->status);
    node_quota_show(node, op->ns, node_reply_client(node, op, asker, outcome));
}

/* Tells whether a transaction is about to replace a row, and may have told its client so, or nobody
 * has agreed on it yet. */
static bool local_is_locked(struct node *node, const struct op *op, struct slice row)
{
    return op->consistency != CONSISTENCY_ONE && node_space_is_strong(node, op->ns, op->key) &&
           crdt_object_decode(row, &node->object_a) == STATUS_OK &&
           (crdt_order_is_locked(&node->object_a) || crdt_order_is_before(&node->object_a));
}

static bool local_get(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status = STATUS_OK};
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    SCRATCH struct place_owners owners;
    uint64_t prefix = node_key_prefix(node, op->ns, op->key);
    struct slice row_key = store_key_obj(prefix, op->ns, op->key, room);
    enum status status;

    if (!node_key_is_in_cell(node, prefix))
        return node_hot_get(node, op, asker, row_key);
    owners = place_owners(node->place, place_partition(node->place, prefix));
    if (place_owners_find(&owners, node->self) < 0)
        return node_hot_get(node, op, asker, row_key);
    /* While the partition moves, a read needs an answer from the target as well. */
    if (node_lacks_prefix(node, prefix) || owners.count != owners.base_count ||
        owners.target_count != owners.base_count)
        return false;
    outcome.total = owners.base_count;
    if (node_row_read(node, row_key) || node_row_is_quarantined(node, row_key))
        return false;
    status = node_row_get(node, row_key, false, &outcome.object);
    if ((status != STATUS_OK && status != STATUS_MISSING) ||
        local_is_locked(node, op, outcome.object))
        return false;
    local_answer(node, op, asker, &outcome);
    return true;
}

bool node_local_get(struct node *node, const struct op *op, ticket asker)
{
    if (op->kind != OP_GET || op->session.size > 0 || op->at != 0 || op->kv.past != PAST_AT ||
        op->kv.field_check != FIELD_UNCHECKED || node_op_needs_log(node, op) ||
        !node_space_needs_one(node, op) || !node_clock_is_known(node) ||
        !local_get(node, op, asker))
        return false;
    node_evict_note_use(node, op);
    return true;
}

bool node_local_may_write(struct node *node, struct slice ns)
{
    return !node->is_read_only && !node->is_place_due && !node_has_quotas(node) &&
           node_clock_is_known(node) && !node_notify_classes(node, ns);
}

/* Returns whether a write of the row is queued, other than by an earlier part of the same batch. */
static bool local_is_queued(const struct node *node, const struct node_task *task,
                            struct slice row_key)
{
    return store_pending_get(node->pending, row_key) &&
           (task->id == 0 || node_row_write(node, row_key)->task != task->id);
}

/* Returns whether this peer is the only replica of a row, and no read or write of it is pending. */
static bool local_is_free(struct node *node, struct node_task *task, struct slice row_key)
{
    SCRATCH struct place_owners owners;

    if (!node_key_is_in_cell(node, task->hash_prefix) || node_history_is_on(node, task->op.ns) ||
        node_lacks_prefix(node, task->hash_prefix) || node_gc_is_purging(node, task->hash_prefix) ||
        local_is_queued(node, task, row_key) || node_row_read(node, row_key) ||
        node_row_is_quarantined(node, row_key))
        return false;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    node_local_owners(node, task, &owners);
    return task->coord.alone != 0;
}

static enum status local_commit(struct node *node, struct node_task *task, struct slice row_key,
                                const struct hash16 *before)
{
    const struct crdt_object *object = &node->object_a;
    struct writer out;

    if (node->ports.store.is_immediate)
        return node_write_now(node, task, row_key, object, before);
    out = effects_writer(node->fx, crdt_object_size(object));
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    return node_write_object(node, task, writer_done(&out), object, before);
}

bool node_local_set(struct node *node, struct node_task *task, struct node_outcome *outcome)
{
    struct crdt_object *object = &node->object_a;
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row, row_key = node_task_key(task, buffer);
    struct hash16 before;
    enum status status;

    if (!local_is_free(node, task, row_key))
        return false;
    status = node_row_get(node, row_key, true, &row);
    task->old.size = (uint32_t)row.size;
    node_space_complete(node, &task->op);
    if ((status != STATUS_OK && status != STATUS_MISSING) ||
        !node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before) ||
        node_coord_apply(node, task, object) != STATUS_OK)
        return false;
    node_space_resolve(node, &task->op, object);
    if (outcome)
        node_coord_wrote(node, task, object, outcome); /* the commit may overwrite `object` */
    if (local_commit(node, task, row_key, &before) != STATUS_OK)
        return false;
    node_lag_seen(node, 0);
    return true;
}

/* False: nothing is written; the ordinary way does it, or tells why not. */
static bool local_write(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.total = 1};
    struct node_task task = {.kind = TASK_CLIENT, .op = *op};

    node_task_hash(node, &task);
    if (!node_local_set(node, &task, &outcome))
        return false;
    node->asked++;
    local_answer(node, op, asker, &outcome);
    return true;
}

bool node_local_write(struct node *node, const struct op *op, ticket asker)
{
    return op->kind == OP_PUT && node->ports.store.is_immediate && op->session.size == 0 &&
           op->idempotency.size == 0 && node_local_may_write(node, op->ns) &&
           !node_space_is_strong(node, op->ns, op->key) && local_write(node, op, asker);
}

/* Notes whether nobody else owns the row of a task. */
void node_local_owners(struct node *node, struct node_task *task, const struct place_owners *owners)
{
    bool is_alone = owners->count == 1 && owners->peers[0].id8 == node->self;

    task->coord.alone = is_alone ? place_layout(node->place) : 0;
}

/* Takes a write that only this peer's store has a say in. False: others own the row as well. */
bool node_local_put(struct node *node, struct node_task *task)
{
    ensure(task->step == STEP_WRITE && task->object);
    task->coord.is_alone = task->coord.alone != 0 &&
                           task->coord.alone == place_layout(node->place) &&
                           task->deadline > node->now;
    if (task->coord.is_alone)
        heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    return task->coord.is_alone;
}

/* Lets quorum say what it means that the only owner could not store a row. */
static void local_failed(struct node *node, struct node_task *task, enum status status)
{
    struct quorum_owner self = {
        .id8 = node->self, .is_base = true, .is_target = true, .is_self = true};
    struct quorum_request request = {.id = task->id,
                                     .deadline = INSTANT_NEVER,
                                     .ns = task->op.ns,
                                     .key = task->op.key,
                                     .owners = &self,
                                     .owner_count = 1,
                                     .base_count = 1,
                                     .target_count = 1};
    enum status taken = quorum_put(node->quorum, node->now, &request);

    ensure(status != STATUS_OK);
    if (taken == STATUS_OK)
        quorum_stored(node->quorum, node->now, task->id, status);
    else
        node_task_fail(node, task, taken);
}

/* The store has spoken for this peer. */
void node_local_stored(struct node *node, struct node_task *task, enum status status)
{
    struct quorum_output done = {
        .kind = QUORUM_DONE, .id = task->id, .acks = 1, .required = 1, .total = 1};
    bool is_alone = task->coord.is_alone;

    task->coord.is_alone = false;
    if (!is_alone) {
        quorum_stored(node->quorum, node->now, task->id, status);
    } else if (status != STATUS_OK) {
        local_failed(node, task, status);
    } else {
        node_lag_seen(node, 0);
        node_coord_done(node, task, &done);
    }
}
