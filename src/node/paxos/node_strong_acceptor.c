/* node_strong_acceptor.c: the acceptor of CASPaxos.
 *
 *   prepare (PREPARE)   If the ballot is above all earlier promises, store it and return the row.
 *   accept (PUT_OBJ)    Unless a higher ballot was promised, store the version.
 *
 * Both are durable before the reply. Garbage collection removes a row together with its promise, so
 * the partition remembers the highest timestamp that was removed. A peer that may have lost
 * promises takes part in neither phase. */
#include "node_strong_impl.h"

uint64_t node_strong_promised(struct node *node, const struct node_task *task)
{
    uint64_t promised = crdt_order_promised(&node->object_a), collected, absent;

    if (promised > 0) /* otherwise the row is absent, or older than its strong namespace */
        return promised;
    collected = node_strong_collected(node, task);
    absent = node_strong_absent_promised(node, task);
    return absent > collected ? absent : collected;
}

static void acceptor_send(struct node *node, uint64_t to, uint64_t request,
                          const struct message_obj *obj)
{
    struct message message = {.kind = MESSAGE_OBJ, .obj = *obj};

    message.obj.layout = node->place ? place_layout(node->place) : 0;
    message.obj.load = node_load(node);
    message.obj.floor = node->history.floor;
    node_send_reply(node, to, request, &message);
}

static void acceptor_reply(struct node *node, struct node_task *task, enum status status,
                           uint64_t promised)
{
    struct message_obj obj = {.status = (uint8_t)status, .gc = task->gc, .promised = promised};

    if (status == STATUS_OK)
        obj.object = blob_slice(task->object);
    acceptor_send(node, task->origin, task->request, &obj);
    node_task_end(node, task);
}

void node_strong_prepare(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_prepare *prepare)
{
    struct op op = {.ns = prepare->ns, .key = prepare->key};
    struct node_task *task = NULL;
    enum status status = node_replica_admits(node, peer, prepare->layout);

    if (!store_name_is_sound(prepare->key) ||
        prepare->ballot != crdt_order_ballot(prepare->ballot) || prepare->ballot > CRDT_STAMP_MAX)
        return;
    node->asked++;
    if (status == STATUS_OK && node->is_read_only)
        status = STATUS_READ_ONLY;
    if (status == STATUS_OK && !(task = node_replica_task(node, TASK_PROMISE, &op, SLICE_NONE)))
        status = STATUS_OVERLOAD;
    if (!task) {
        acceptor_send(node, peer, frame->request, &(struct message_obj){.status = (uint8_t)status});
        return;
    }
    task->origin = peer;
    task->request = frame->request;
    task->replica.ballot = prepare->ballot;
    if (node_strong_may_vote(node, task))
        node_task_load(node, task);
    else
        acceptor_reply(node, task, STATUS_RECOVERING, 0);
}

/* Phase 1. Writes the promise into the row, and returns the row to the proposer. */
static void acceptor_promise(struct node *node, struct node_task *task, enum status status,
                             struct slice row)
{
    struct crdt_object *ours = &node->object_a;
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct hash16 before;
    uint64_t promised;
    bool is_absent;

    if (status == STATUS_OK || status == STATUS_MISSING)
        status = node_coord_found(node, task, node_task_key(task, buffer),
                                  status == STATUS_OK ? &row : NULL, &before)
                     ? STATUS_OK
                     : STATUS_CORRUPT;
    if (status == STATUS_OK && node_gc_is_purging(node, task->hash_prefix))
        status = STATUS_RECOVERING;
    node_strong_note_rival(node, task, task->origin);
    promised = node_strong_promised(node, task);
    if (status != STATUS_OK || promised >= task->replica.ballot) {
        acceptor_reply(node, task, status != STATUS_OK ? status : STATUS_CONFLICT, promised);
        return;
    }
    is_absent = ours->entry_count == 0;
    crdt_order_promise(ours, task->replica.ballot);
    blob_drop(&task->object);
    task->object = node_object_blob(ours);
    task->gc = node_gc_number(node, task->hash_prefix);
    node_strong_note_promise(node, task, task->origin, blob_slice(task->object).size);
    if (is_absent && node_strong_absent_promise(node, task, task->replica.ballot)) {
        acceptor_reply(node, task, STATUS_OK, 0);
        return;
    }
    node_task_go(task, STEP_WRITE);
    status = node_write_object(node, task, blob_slice(task->object), ours, &before);
    if (status != STATUS_OK)
        acceptor_reply(node, task, status, 0);
}

/* --- accepting */

/* Returns whether the proposer of the stored value has made a later version. Garbage collection
 * cannot have dropped that, because this replica would have had to vote for it. */
static bool acceptor_is_continued(const struct crdt_object *ours, uint64_t version)
{
    return !crdt_object_is_dead(ours, 0) && version > crdt_order_version(ours) &&
           crdt_order_ballot(version) == crdt_order_ballot(crdt_order_version(ours));
}

static enum status acceptor_may_accept(struct node *node, struct node_task *task, uint64_t version)
{
    if (!node_strong_may_vote(node, task) || node_gc_is_purging(node, task->hash_prefix))
        return STATUS_RECOVERING;
    /* The pages of a log are collected all the time, and its delayed tails must still arrive. */
    if (!(node_op_is_of_log(&task->op) && acceptor_is_continued(&node->object_a, version)) &&
        node_gc_is_stale(node, task->origin, task->hash_prefix, task->gc))
        return STATUS_STALE;
    return crdt_order_ballot(version) < node_strong_promised(node, task) ||
                   version < crdt_order_version(&node->object_a) ||
                   !node_strong_is_dated(node, task)
               ? STATUS_CONFLICT
               : STATUS_OK;
}

enum status node_strong_accept(struct node *node, struct node_task *task, struct slice bytes,
                               const struct hash16 *before)
{
    struct slice old = node->object_a.value_count > 0 ? node->object_a.values[0].body : SLICE_NONE;
    struct slice body = node->object_b.value_count > 0 ? node->object_b.values[0].body : SLICE_NONE;
    uint64_t version = crdt_order_version(&node->object_b);
    enum status status = node_write_object(node, task, bytes, &node->object_b, before);

    if (status == STATUS_OK && node_op_is_of_log(&task->op))
        node_log_install(node, task, old, body, version);
    return status;
}

static void acceptor_accept(struct node *node, struct node_task *task, enum status status,
                            struct slice row)
{
    struct crdt_object *theirs = &node->object_b;
    struct slice object = task->kind == TASK_PUT ? task->op.kv.body : blob_slice(task->object);
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    struct hash16 before;
    uint64_t version;

    (void)node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before);
    /* A copy may replace a corrupt row. */
    if (status == STATUS_MISSING || (status == STATUS_CORRUPT && task->kind != TASK_PUT))
        status = STATUS_OK;
    if (status == STATUS_OK && crdt_object_decode(object, theirs) != STATUS_OK)
        status = STATUS_BAD;
    version = status == STATUS_OK ? crdt_order_version(theirs) : 0;
    if (task->kind != TASK_PUT && status == STATUS_OK) {
        if (!node_strong_repair(node, task, version, &before))
            node_strong_enqueue(node, task, version);
        return;
    }
    if (status == STATUS_OK)
        status = acceptor_may_accept(node, task, version);
    if (status == STATUS_OK) {
        node_task_go(task, STEP_WRITE);
        node_strong_note_proposer(node, task, task->origin);
        status = node_strong_accept(node, task, object, &before);
    }
    if (!task->memory) /* these slices are valid only during this event */
        task->op.ns = task->op.key = task->op.kv.body = task->op.kv.meta = SLICE_NONE;
    if (status != STATUS_OK)
        node_replica_stored(node, task, status);
}

/* --- dispatch by the kind of task */

void node_strong_loaded(struct node *node, struct node_task *task, enum status status,
                        struct slice row)
{
    if (task->kind == TASK_PROMISE)
        acceptor_promise(node, task, status, row);
    else
        acceptor_accept(node, task, status, row);
}

void node_strong_stored(struct node *node, struct node_task *task, enum status status)
{
    acceptor_reply(node, task, status, 0);
}
