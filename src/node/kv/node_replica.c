/* node_replica.c: work another peer asks of this one as a replica: merge its object, show our copy.
 * Arrival is a merge, so order and repetition do not matter; an acknowledgement means durable. */
#include "node_request_impl.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"

/* What is shown of a row, and the partition's number when it was read. */
struct replica_copy {
    struct slice object;
    uint32_t gc;
    uint64_t promised; /* the ballot for which a prepare is refused */
};

/* What the asker's layout makes of its question: a write counted under one layout must not be
 * acknowledged by a peer that acts under another. */
enum status node_replica_admits(struct node *node, uint64_t peer, uint64_t layout)
{
    if (node->phase != NODE_OPEN || !node->is_founded)
        return STATUS_NOT_READY;
    if (layout != place_layout(node->place)) {
        node_place_differs(node, peer);
        return STATUS_LAYOUT;
    }
    return STATUS_OK;
}

/* Acknowledges one write in a message of its own, because `ack` has a refusal or a flag. */
static void replica_ack_alone(struct node *node, uint64_t to, uint64_t request,
                              struct message_put_ack ack)
{
    ack.layout = node->place ? place_layout(node->place) : 0;
    ack.load = node_load(node);
    node_send_reply(node, to, request, &(struct message){.kind = MESSAGE_PUT_ACK, .put_ack = ack});
}

static void replica_ack(struct node *node, uint64_t to, uint64_t request, enum status status)
{
    if (to == node->self) /* a row that is restored and ours as well */
        quorum_stored(node->quorum, node->now, request, status);
    else if (request == 0)
        return; /* read repair and handoff are not acknowledged */
    else if (status == STATUS_OK)
        node_ack(node, to, request);
    else
        replica_ack_alone(node, to, request, (struct message_put_ack){.status = (uint8_t)status});
}

static void replica_answer(struct node *node, uint64_t to, uint64_t request, enum status status,
                           const struct replica_copy *copy)
{
    struct message obj = {.kind = MESSAGE_OBJ,
                          .obj = {.status = (uint8_t)status,
                                  .layout = node->place ? place_layout(node->place) : 0,
                                  .load = node_load(node),
                                  .object = copy->object,
                                  .gc = copy->gc,
                                  .promised = copy->promised}};

    if (to == node->self) { /* a lookup that verifies asks this peer as well */
        struct frame frame = {.flags = FRAME_REPLY, .request = request};

        node_quorum_answered(node, to, &frame, &obj);
        return;
    }
    node_send_reply(node, to, request, &obj);
}

static void replica_put(struct node *node, uint64_t peer, uint64_t request,
                        const struct message_put_obj *put)
{
    enum status status = node_replica_admits(node, peer, put->layout);
    struct node_task *task = NULL;
    bool is_fallback = false;

    if (status == STATUS_OK && node->is_read_only)
        status = STATUS_READ_ONLY;
    if (status == STATUS_OK && put->ballot.size > 0)
        status = node_sloppy_admits(node, peer, put, &is_fallback);
    if (status == STATUS_OK) {
        task = node_task_new(node, TASK_PUT);
        status = task ? STATUS_OK : STATUS_OVERLOAD;
    }
    if (status != STATUS_OK) {
        replica_ack(node, peer, request, status);
        return;
    }
    /* Nothing is copied: all is merged in this step, unless the row is cold (node_task_load). */
    task->op.ns = put->ns;
    task->op.key = put->key;
    task->op.kv.body = put->object;
    task->op.kv.meta = put->skipped;
    task->deadline = INSTANT_NEVER;
    task->origin = peer;
    task->request = request;
    task->gc = put->gc;
    task->may_use_reserve = put->reserve;
    task->dated = put->dated;
    task->op.writer = put->writer;
    task->replica.is_fallback = is_fallback;
    task->replica.sequenced = (struct sequenced){put->sequenced_by, put->sequenced_kind};
    node_task_hash(node, task);
    node_task_load(node, task);
}

void node_replica_promised(struct node *node, struct node_task *task, enum status status)
{
    struct replica_copy refusal = {.promised = node_promise_of(node, task)};

    if (status == STATUS_OK) {
        node_task_load(node, task);
        return;
    }
    replica_answer(node, task->origin, task->request, status, &refusal);
    node_task_end(node, task);
}

static void replica_get(struct node *node, uint64_t peer, uint64_t request,
                        const struct message_get_obj *get)
{
    enum status status = node_replica_admits(node, peer, get->layout);
    struct node_task *task = NULL;

    if (status == STATUS_OK && node->is_lacking &&
        node_lacks(node, node_partition_of(node, get->ns, get->key)))
        status = STATUS_RECOVERING;
    if (status == STATUS_OK) {
        struct op op = {.ns = get->ns, .key = get->key};

        task = node_replica_task(node, TASK_GET, &op, SLICE_NONE);
        status = task ? STATUS_OK : STATUS_OVERLOAD;
    }
    if (status != STATUS_OK) {
        replica_answer(node, peer, request, status, &(struct replica_copy){0});
        return;
    }
    task->origin = peer;
    task->request = request;
    task->replica.digest = get->digest;
    if (get->ballot != 0) {
        status =
            get->ballot > CRDT_STAMP_MAX ? STATUS_BAD : node_promise_make(node, task, get->ballot);
        if (status != STATUS_OK)
            node_replica_promised(node, task, status);
        return;
    }
    if (get->partition == 0 || get->partition != node_partition_hash(node, task)) {
        node_task_load(node, task);
        return;
    }
    replica_answer(node, peer, request, STATUS_NOT_MODIFIED,
                   &(struct replica_copy){.gc = node_gc_number(node, task->hash_prefix)});
    node_task_end(node, task);
}

void node_replica_asked(struct node *node, uint64_t peer, const struct frame *frame,
                        const struct message *message)
{
    bool is_put = message->kind == MESSAGE_PUT_OBJ;

    if (!store_name_is_sound(is_put ? message->put_obj.key : message->get_obj.key))
        return; /* no row may have this name */
    node->asked++;
    if (is_put && frame->priority == FRAME_PRIORITY_MAX && node->is_recovering)
        node_trace(node, TRACE_HINT_MENDS, peer, 0, 0);
    if (is_put)
        replica_put(node, peer, frame->request, &message->put_obj);
    else
        replica_get(node, peer, frame->request, &message->get_obj);
}

/* Shows our committed copy, unless the asker holds the same. */
void node_replica_show(struct node *node, struct node_task *task, enum status status,
                       struct slice object)
{
    struct crdt_object *ours = &node->object_a;
    struct hash16 digest;

    ensure(task->kind == TASK_GET);
    if (status == STATUS_OK && node_head_decode(task, object, ours) != STATUS_OK)
        status = STATUS_CORRUPT;
    if (node_task_is_quarantined(node, task))
        status = STATUS_CORRUPT;
    if (status == STATUS_MISSING)
        crdt_object_clear(ours);
    if (status == STATUS_OK || status == STATUS_MISSING) {
        digest = crdt_object_digest(ours);
        if (memcmp(&digest, &task->replica.digest, sizeof(digest)) == 0)
            status = STATUS_NOT_MODIFIED;
    }
    struct replica_copy copy = {.object = status == STATUS_OK ? object : SLICE_NONE,
                                .gc = node_gc_number(node, task->hash_prefix)};

    replica_answer(node, task->origin, task->request, status, &copy);
    node_task_end(node, task);
}

/* Tells whoever waits for a merge how it went, and ends the task. */
void node_replica_stored(struct node *node, struct node_task *task, enum status status)
{
    ensure(!node_task_runs(task));
    if (task->kind == TASK_PUT && task->replica.is_fallback && status == STATUS_OK)
        node_sloppy_took(node, task);
    if (task->kind == TASK_PUT && status == STATUS_OK && task->replica.has_siblings)
        replica_ack_alone(node, task->origin, task->request,
                          (struct message_put_ack){.siblings = 1 + task->replica.is_below_fence});
    else if (task->kind == TASK_PUT)
        replica_ack(node, task->origin, task->request, status);
    if (task->kind == TASK_MERGE)
        node_batch_row(node, task, status, SLICE_NONE);
    if (task->kind == TASK_QUARANTINE)
        node_quarantine_ended(node, task, status);
    node_retain_stored(node, task, status);
    node_task_end(node, task);
}

static struct slice replica_object(const struct node_task *task)
{
    return task->kind == TASK_PUT ? task->op.kv.body : blob_slice(task->object);
}

/* Notes for the acknowledgement whether a write has siblings. A tombstone counts as one. */
static void replica_note_siblings(const struct node *node, struct node_task *task,
                                  const struct crdt_object *merged,
                                  const struct crdt_object *written)
{
    if (task->kind != TASK_PUT || task->request == 0 || task->origin == node->self)
        return;
    task->replica.is_below_fence = crdt_object_fence(merged) > crdt_object_stamp_max(written);
    task->replica.has_siblings = task->replica.is_below_fence || node_object_has_conflict(merged) ||
                                 merged->value_count > written->value_count;
}

/* Writes the merge of the two objects. `is_known`: ours already includes theirs. */
static enum status replica_write(struct node *node, struct node_task *task,
                                 const struct hash16 *before, bool is_known)
{
    struct crdt_object *ours = &node->object_a, *theirs = &node->object_b;
    struct writer out;
    enum status status;
    size_t size;

    node_task_go(task, STEP_WRITE);
    if (crdt_object_succeeds(theirs, ours))
        return node_write_object(node, task, replica_object(task), theirs, before);
    status = crdt_object_merge(ours, theirs);
    if (status != STATUS_OK)
        return status;
    node_space_resolve(node, &task->op, ours);
    if (!is_known)
        replica_note_siblings(node, task, ours, theirs);
    size = crdt_object_size(ours);
    out = effects_writer(node->fx, size);
    if (crdt_object_encode(ours, &out) != STATUS_OK)
        ensure_unreachable();
    status = node_write_object(node, task, writer_done(&out), ours, before);
    if (status == STATUS_OK && !slice_equal(writer_done(&out), replica_object(task)))
        node_retain_copy(node, task, replica_object(task), ours);
    return status;
}

/* Merges the asker's object into ours and writes the result if that changed anything. */
static void replica_merge(struct node *node, struct node_task *task, enum status status,
                          struct slice row)
{
    struct crdt_object *ours = &node->object_a, *theirs = &node->object_b;
    struct hash16 before;
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, room);
    bool is_known;

    if (task->kind == TASK_QUARANTINE && task->object->size == 0) {
        node_quarantine_gone(node, task, status);
        return;
    }
    if (task->old.returning == RETURNING_PURGED) {
        node_replica_stored(node, task, STATUS_OK);
        return;
    }
    /* A damaged row is replaced by what others hold. */
    (void)node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before);
    if (status == STATUS_MISSING || status == STATUS_CORRUPT)
        status = STATUS_OK;
    if (status == STATUS_OK && crdt_object_decode(replica_object(task), theirs) != STATUS_OK)
        status = STATUS_BAD;
    if (status == STATUS_OK && task->kind == TASK_MERGE && ours->entry_count == 0 &&
        node_gc_is_expired_version(node, task->op.ns, task->op.key, theirs)) {
        node_replica_stored(node, task, STATUS_OK);
        return;
    }
    if (status == STATUS_OK && !node_sequencer_admits(node, task, ours, theirs))
        status = STATUS_CONFLICT;
    if (status == STATUS_OK && task->kind == TASK_PUT &&
        task->replica.sequenced.actor == CRDT_BALLOT_ACTOR)
        status = node_promise_admits(node, task, ours, theirs);
    is_known = status == STATUS_OK && crdt_object_dominates(ours, theirs);
    if (is_known)
        replica_note_siblings(node, task, ours, theirs);
    if (is_known && !store_pending_get(node->pending, row_key)) {
        if (node->history.on_count > 0 && !slice_equal(row, replica_object(task)))
            node_retain_copy(node, task, replica_object(task), ours);
        node_replica_stored(node, task, STATUS_OK);
        return;
    }
    if (status == STATUS_OK && node_gc_is_purging(node, task->hash_prefix))
        status = STATUS_RECOVERING;
    if (status == STATUS_OK && node_gc_is_stale(node, task->origin, task->hash_prefix, task->gc))
        status = STATUS_STALE;
    if (status == STATUS_OK)
        status = replica_write(node, task, &before, is_known);
    if (!task->memory) /* what it points at ends with this step */
        task->op.ns = task->op.key = task->op.kv.body = SLICE_NONE;
    if (status != STATUS_OK)
        node_replica_stored(node, task, status);
}

/* Tells whether a copy for a key with one order was written before it had one. */
static bool replica_is_before(struct node *node, const struct node_task *task)
{
    return (task->kind == TASK_PUT || task->kind == TASK_MERGE) &&
           crdt_object_decode(replica_object(task), &node->object_b) == STATUS_OK &&
           crdt_order_is_before(&node->object_b);
}

/* Stores the later version of a strong key for which no Paxos round can run, as during a move of
 * its namespace. There are no promises to keep. */
static void replica_take_moved(struct node *node, struct node_task *task, enum status status,
                               struct slice row)
{
    struct crdt_object *ours = &node->object_a, *theirs = &node->object_b;
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    struct hash16 before;

    (void)node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before);
    if (status == STATUS_MISSING || status == STATUS_CORRUPT)
        status = STATUS_OK;
    if (status == STATUS_OK && crdt_object_decode(replica_object(task), theirs) != STATUS_OK)
        status = STATUS_BAD;
    if (status == STATUS_OK && task->kind == TASK_PUT && task->gc != GC_RESTORED)
        status = STATUS_LAYOUT;
    if (status == STATUS_OK && crdt_order_version(ours) >= crdt_order_version(theirs)) {
        if (!store_pending_get(node->pending, row_key)) {
            node_replica_stored(node, task, STATUS_OK);
            return;
        }
        theirs = ours; /* the acknowledgement waits until it is on disk */
    }
    if (status == STATUS_OK && node_gc_is_purging(node, task->hash_prefix))
        status = STATUS_RECOVERING;
    if (status == STATUS_OK && node_gc_is_stale(node, task->origin, task->hash_prefix, task->gc))
        status = STATUS_STALE;
    if (status == STATUS_OK) {
        node_task_go(task, STEP_WRITE);
        status = node_write_object(node, task, theirs == ours ? row : replica_object(task), theirs,
                                   &before);
    }
    if (!task->memory) /* these slices are valid only during this event */
        task->op.ns = task->op.key = task->op.kv.body = SLICE_NONE;
    if (status != STATUS_OK)
        node_replica_stored(node, task, status);
}

void node_replica_merge(struct node *node, struct node_task *task, enum status status,
                        struct slice row)
{
    bool is_strong = node_space_is_strong(node, task->op.ns, task->op.key);
    bool is_logged = is_strong && node_space_is_together(node, task->op.ns);
    /* Too few replicas of the key are intact for a Paxos round (node_quarantine.c). */
    bool is_salvaged = task->kind == TASK_QUARANTINE && task->op.consistency == CONSISTENCY_ONE &&
                       task->object->size > 0 && !is_logged;

    if (is_strong && (is_salvaged || node_space_is_moving(node, task->op.ns)) &&
        !replica_is_before(node, task)) {
        replica_take_moved(node, task, status, row);
        return;
    }
    /* The rows of a log are all committed, so they merge like any others. But only a quorum shows
     * which version a damaged one had. */
    if (is_logged && task->kind != TASK_QUARANTINE &&
        (status == STATUS_CORRUPT || node_task_is_quarantined(node, task))) {
        node_replica_stored(node, task, STATUS_CORRUPT);
        return;
    }
    if (!is_strong || !replica_is_before(node, task)) {
        if (is_strong && !is_logged)
            node->above->accept(node, task, status, row);
        else
            replica_merge(node, task, status, row);
        return;
    }
    if (task->kind == TASK_PUT && task->gc != GC_RESTORED)
        node_replica_stored(node, task, STATUS_LAYOUT); /* nobody may count on it any more */
    else if (status == STATUS_OK && crdt_object_decode(row, &node->object_a) == STATUS_OK &&
             crdt_order_version(&node->object_a) > 1)
        node_replica_stored(node, task, STATUS_OK); /* owners have agreed on what came of it */
    else
        replica_merge(node, task, status, row);
}

void node_repair_local(struct node *node, const struct quorum_output *repair)
{
    struct op op = {.ns = repair->ns, .key = repair->key};
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct node_task *task;

    if (node_row_is_quarantined(node, node_row_key(node, op.ns, op.key, room)) ||
        node_space_is_strong(node, op.ns, op.key))
        return; /* it waits for more than this read has seen */
    task = node_replica_task(node, TASK_REPAIR, &op, repair->object);
    if (!task)
        return;
    task->gc = repair->gc;
    metric_add(&node->metrics, METRIC_READ_REPAIRS, 1);
    node_task_load(node, task);
}
