/* node_strong_repair.c: brings this peer's row of a strong key up to date with a copy from another
 * replica (docs/internals/order.md#repair).
 *
 * The copy may be of a write that has failed, and storing it could make it look chosen. So this
 * peer first asks the other replicas for their digests. A version that a majority holds is chosen,
 * and every later proposal builds on it. It is stored as it is, with this peer's promise. Any other
 * version needs a Paxos round, which rewrites the key on all replicas. */
#include "node_strong_impl.h"

#include "gc/node_gc.h"
#include "log/node_log.h"

/* If a majority, including this peer, have lost their promises, no round can succeed until they
 * have recovered from each other. The latest surviving version is then copied without a round. */
void node_strong_copy_failed(struct node *node, struct node_task *task, enum status status)
{
    if (status != STATUS_UNREACHABLE || task->kind != TASK_MERGE ||
        node_strong_may_vote(node, task)) {
        node_replica_stored(node, task, status);
        return;
    }
    task->row.is_last = true;
    node_task_load(node, task);
}

static uint64_t repair_version(struct node *node, struct slice object)
{
    return crdt_object_decode(object, &node->object_b) == STATUS_OK
               ? crdt_order_version(&node->object_b)
               : 0;
}

void node_strong_copy_checked(struct node *node, struct node_task *task,
                              const struct quorum_output *done)
{
    uint64_t version = repair_version(node, blob_slice(task->object));

    task->row.is_chosen = done->status == STATUS_OK && done->is_settled &&
                          repair_version(node, done->object) == version;
    task->row.is_checked = true;
    node_task_load(node, task);
}

/* Asks whether a majority of the current replicas holds the copy. False: they cannot be asked. */
static bool repair_check(struct node *node, struct node_task *task)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;

    node_coord_request(node, task, &request, owners);
    node_request_only_base(&request, owners);
    node_balance_order(node, task, &request, owners);
    request.object = blob_slice(task->object);
    request.deadline = node->now + ATTEMPT_US;
    node_task_go(task, STEP_READ);
    return quorum_get(node->quorum, node->now, &request) == STATUS_OK;
}

/* Returns this peer's promise for the row in object_a. */
static uint64_t repair_promised(struct node *node, const struct node_task *task)
{
    uint64_t promised = crdt_order_promised(&node->object_a);

    return promised > 0 ? promised : node_strong_absent_promised(node, task);
}

/* A higher promise would make this replica reject the further writes of the key's proposer, which
 * only a round makes it notice. During a move, that proposer has to prepare again anyway. */
static bool repair_may_copy(struct node *node, struct node_task *task, uint64_t version)
{
    return task->kind == TASK_MERGE && !node_op_is_of_log(&task->op) &&
           !node_task_is_quarantined(node, task) && !crdt_order_is_before(&node->object_a) &&
           (repair_promised(node, task) <= crdt_order_ballot(version) ||
            place_is_moving(node->place) || node_lacks_prefix(node, task->hash_prefix)) &&
           !node_gc_is_purging(node, task->hash_prefix) &&
           !node_gc_is_stale(node, task->origin, task->hash_prefix, task->gc);
}

static void repair_store(struct node *node, struct node_task *task, const struct hash16 *before)
{
    uint64_t promised = task->row.is_last ? 0 : repair_promised(node, task);
    struct slice object = blob_slice(task->object);
    enum status status;

    if (promised > crdt_order_promised(&node->object_b)) {
        struct blob *with_promise;

        crdt_order_promise(&node->object_b, promised);
        with_promise = node_object_blob(&node->object_b);
        effects_hold_blob(node->fx, with_promise);
        object = blob_slice(with_promise);
    }
    node_task_go(task, STEP_WRITE);
    status = node_write_object(node, task, object, &node->object_b, before);
    if (status != STATUS_OK)
        node_replica_stored(node, task, status);
}

bool node_strong_repair(struct node *node, struct node_task *task, uint64_t version,
                        const struct hash16 *before)
{
    uint64_t ours = crdt_order_version(&node->object_a);
    bool is_copy = task->kind == TASK_MERGE, may_copy;

    if (ours > version)
        node_retain_copy(node, task, blob_slice(task->object), &node->object_a);
    if (ours >= version ||
        (!(is_copy && task->row.is_last) && ours > 0 && node_op_is_of_log(&task->op) &&
         node_strong_may_vote(node, task) && node_log_is_followed(node, task->op.key))) {
        node_replica_stored(node, task, STATUS_OK);
        return true;
    }
    may_copy = repair_may_copy(node, task, version);
    if (!is_copy || !(task->row.is_last || (may_copy && task->row.is_chosen)))
        return may_copy && !task->row.is_checked && repair_check(node, task);
    repair_store(node, task, before);
    return true;
}
