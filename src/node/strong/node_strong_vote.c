/* node_strong_vote.c: an owner's part in the rounds of others (node_strong.c).
 *
 *   PREPARE ballot       above all that the row has to do with: promised, durably, and the row is
 * shown PUT_OBJ version      unless a higher ballot is promised: written, durably
 *
 * A row that was collected was of a ballot, too: the partition remembers the latest (its stamp), or
 * versions would begin again below it. Who may have forgotten a promise gives neither. */
#include "node_strong_impl.h"

#define CHANGED_US INSTANT_MS(5)

uint64_t node_strong_collected(const struct node *node, const struct node_task *task)
{
    return sync_ballot(node->sync, place_partition(node->place, task->hash_prefix))->stamp;
}

/* The largest ballot that a row in node->object_a has to do with; of one that is not there any more
 * at least. */
uint64_t node_strong_below(struct node *node, const struct node_task *task)
{
    uint64_t promised = crdt_order_promised(&node->object_a), collected, absent;

    if (promised > 0) /* else it is not there, or was written before its namespace was strong */
        return promised;
    collected = node_strong_collected(node, task);
    absent = node_strong_absent(node, task);
    return absent > collected ? absent : collected;
}

static void vote_tell(struct node *node, uint64_t to, uint64_t request,
                      const struct message_obj *obj)
{
    struct message message = {.kind = MESSAGE_OBJ, .obj = *obj};

    message.obj.layout = node->place ? place_layout(node->place) : 0;
    message.obj.load = node_load(node);
    node_send_reply(node, to, request, &message);
}

static void vote_answer(struct node *node, struct node_task *task, enum status status,
                        uint64_t promised)
{
    struct message_obj obj = {.status = (uint8_t)status, .gc = task->gc, .promised = promised};

    if (status == STATUS_OK)
        obj.object = blob_slice(task->object);
    vote_tell(node, task->origin, task->request, &obj);
    node_task_end(node, task);
}

void node_strong_asked(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_prepare *ask)
{
    struct op op = {.ns = ask->ns, .key = ask->key};
    struct node_task *task = NULL;
    enum status status = node_replica_admits(node, peer, ask->layout);

    if (!store_name_is_sound(ask->key) || ask->ballot != crdt_order_ballot(ask->ballot) ||
        ask->ballot > CRDT_STAMP_MAX)
        return;
    node->asked++;
    if (status == STATUS_OK && node->is_read_only)
        status = STATUS_READ_ONLY;
    if (status == STATUS_OK && !(task = node_replica_task(node, TASK_PROMISE, &op, SLICE_NONE)))
        status = STATUS_OVERLOAD;
    if (!task) {
        vote_tell(node, peer, frame->request, &(struct message_obj){.status = (uint8_t)status});
        return;
    }
    task->origin = peer;
    task->request = frame->request;
    task->ballot = ask->ballot;
    if (node_strong_votes(node, task))
        node_task_load(node, task);
    else
        vote_answer(node, task, STATUS_RECOVERING, 0);
}

/* Writes the promise into the row, and shows it as it is then. */
static void vote_promise(struct node *node, struct node_task *task, enum status status,
                         struct slice row)
{
    struct crdt_object *ours = &node->object_a;
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct hash16 before;
    uint64_t promised;
    bool is_absent;

    if (status == STATUS_OK || status == STATUS_MISSING)
        status = node_coord_found(node, task,
                                  store_key_obj(task->hash_prefix, task->op.ns, task->op.key, room),
                                  status == STATUS_OK ? &row : NULL, &before)
                     ? STATUS_OK
                     : STATUS_CORRUPT;
    if (status == STATUS_OK && node_gc_is_purging(node, task->hash_prefix))
        status = STATUS_RECOVERING;
    promised = node_strong_below(node, task);
    if (status != STATUS_OK || promised >= task->ballot) {
        vote_answer(node, task, status != STATUS_OK ? status : STATUS_CONFLICT, promised);
        return;
    }
    is_absent = ours->entry_count == 0;
    crdt_order_promise(ours, task->ballot);
    blob_drop(&task->object);
    task->object = node_strong_blob(ours);
    task->gc = node_gc_number(node, task->hash_prefix);
    if (is_absent && task->object && node_strong_remembers(node, task, task->ballot)) {
        vote_answer(node, task, STATUS_OK, 0);
        return;
    }
    node_task_go(task, STEP_WRITE);
    status = task->object ? node_write_object(node, task, blob_slice(task->object), ours, &before)
                          : STATUS_OVERLOAD;
    if (status != STATUS_OK)
        vote_answer(node, task, status, 0);
}

/* --- versions */

/* Most owners have lost what they promised, we among them: nobody can agree on anything until each
 * has seen what all others have, and the latest version there is must do. */
void node_strong_alone(struct node *node, struct node_task *task, enum status status)
{
    if (status != STATUS_UNREACHABLE || task->kind != TASK_MERGE || node_strong_votes(node, task)) {
        node_replica_stored(node, task, status);
        return;
    }
    task->row.is_last = true;
    node_task_load(node, task);
}

/* A copy that another owner has, or a former one. Ours may be older: then the key has a round. */
static void vote_copy(struct node *node, struct node_task *task, uint64_t version,
                      const struct hash16 *before)
{
    enum status status = STATUS_OK;

    if (task->kind == TASK_MERGE && task->row.is_last &&
        crdt_order_version(&node->object_a) < version) {
        node_task_go(task, STEP_WRITE);
        status = node_write_object(node, task, blob_slice(task->object), &node->object_b, before);
        if (status != STATUS_OK)
            node_replica_stored(node, task, status);
        return;
    }
    if (crdt_order_version(&node->object_a) >= version)
        node_replica_stored(node, task, STATUS_OK);
    else
        node_strong_begin(node, task, version);
}

static enum status vote_admits(struct node *node, struct node_task *task, uint64_t version)
{
    if (!node_strong_votes(node, task) || node_gc_is_purging(node, task->hash_prefix))
        return STATUS_RECOVERING;
    if (node_gc_is_stale(node, task->origin, task->hash_prefix, task->gc))
        return STATUS_STALE;
    return crdt_order_ballot(version) < node_strong_below(node, task) ||
                   version < crdt_order_version(&node->object_a)
               ? STATUS_CONFLICT
               : STATUS_OK;
}

static void vote_take(struct node *node, struct node_task *task, enum status status,
                      struct slice row)
{
    struct crdt_object *theirs = &node->object_b;
    struct slice object = task->kind == TASK_PUT ? task->op.kv.body : blob_slice(task->object);
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = store_key_obj(task->hash_prefix, task->op.ns, task->op.key, room);
    struct hash16 before;
    uint64_t version;

    (void)node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before);
    /* A copy that is to mend ours comes to a row that cannot be read. */
    if (status == STATUS_MISSING || (status == STATUS_CORRUPT && task->kind != TASK_PUT))
        status = STATUS_OK;
    if (status == STATUS_OK && crdt_object_decode(object, theirs) != STATUS_OK)
        status = STATUS_BAD;
    version = status == STATUS_OK ? crdt_order_version(theirs) : 0;
    if (task->kind != TASK_PUT && status == STATUS_OK) {
        vote_copy(node, task, version, &before);
        return;
    }
    if (status == STATUS_OK)
        status = vote_admits(node, task, version);
    if (status == STATUS_OK) {
        node_task_go(task, STEP_WRITE);
        node_strong_heard(node, task, task->origin);
        status = node_write_object(node, task, object, theirs, &before);
    }
    if (!task->memory) /* what it points at ends with this step */
        task->op.ns = task->op.key = task->op.kv.body = SLICE_NONE;
    if (status != STATUS_OK)
        node_replica_stored(node, task, status);
}

/* Another owner has written the key: who waits for news here looks again soon. */
static void vote_changed(struct node *node, const struct node_task *task)
{
    struct node_task *round = node->strong ? node_strong_round(node, task) : NULL;

    if (!round || round->round.phase != ROUND_BARRED || !list_is_empty(&round->round.barred))
        return;
    round->deadline = node->now + 2 * CHANGED_US; /* the old one has passed if this peer stalled */
    node_task_pause_for(node, round, CHANGED_US);
}

/* --- which of these a task is */

void node_strong_row(struct node *node, struct node_task *task, enum status status,
                     struct slice row)
{
    if (task->kind == TASK_ROUND)
        node_strong_look(node, task, status, row);
    else if (task->kind == TASK_PROMISE)
        vote_promise(node, task, status, row);
    else
        vote_take(node, task, status, row);
}

void node_strong_stored(struct node *node, struct node_task *task, enum status status)
{
    if (task->kind == TASK_ROUND) {
        node_strong_wrote(node, task, status);
        return;
    }
    if (task->kind == TASK_PUT && status == STATUS_OK)
        vote_changed(node, task);
    vote_answer(node, task, status, 0);
}
