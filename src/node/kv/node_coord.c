/* node_coord.c: this peer is an owner and runs the operation: quorum read, condition, dot, quorum
 * write (docs/internals/requests.md#quorums). The counting is quorum's, the merging crdt's; here
 * they meet. */
#include "node_request_impl.h"
#include "quota/node_quota.h"
#include "gc/node_gc.h"
#include "hint/node_hint.h"

#define RIVAL_PAUSES_MAX 5u /* 15 ms in all */

/* Of a write that may still spread and must not run again, such as one that is concurrent with
 * another sequencer's. */
static const struct node_outcome OUTCOME_CONTESTED = {
    .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN, .is_final = true};

/* Returns whether a write must first read the values that it replaces, because this replica may
 * lack the latest. Other PUTs replace them afterwards (coord_writes_again). Under last-writer-wins
 * that is too late: a value that has lost looks the same as one that a client has deleted. */
static bool coord_reads_replaced(const struct node *node, const struct op *op)
{
    if (op->kind == OP_PUT)
        return node_keep_is_wanted(op) ||
               (op->kv.context.size == 0 && node_space_is_lww(node, op->ns, op->key));
    return op_is_update(op, UPDATE_FLAG) || op_is_update(op, UPDATE_REGISTER) ||
           op_is_update(op, UPDATE_MVREGISTER);
}

void node_coord_begin(struct node *node, struct node_task *task)
{
    bool needs_log = node_op_needs_log(node, &task->op);

    if (node_ballot_is_needed(&task->op))
        node_ballot_reset(task);
    if (node_clock_holds(node, task) || node_idempotency_holds(node, task))
        return;
    task->idempotency.has_default_ttl |= task->op.kind == OP_PUT && task->op.kv.ttl_ms == 0;
    node_space_complete(node, &task->op);
    if (task->op.session.size > 0 && store_name_is_element(task->op.key))
        node_space_require_quorum(node, &task->op); /* as the session's reads of all elements do */
    if (task->kind != TASK_RECORD && !node_op_is_direct(&task->op))
        node_evict_note_use(node, &task->op);
    if (!task->coord.is_written && task->op.kind != OP_GET &&
        node_clock_check(node, &task->op) != STATUS_OK) {
        node_task_fail(node, task, STATUS_UNREACHABLE);
        return;
    }
    if (task->op.kv.once.stamp > 0 || (needs_log && task->op.kind == OP_GET)) {
        node->above->propose(node, task);
        return;
    }
    node_update_begin(node, task);
    task->coord.is_behind_others |=
        node_trail_is_behind(node, task) || node_is_sequenced(node, &task->op) ||
        (coord_reads_replaced(node, &task->op) && node_space_needs_quorum(node, &task->op));
    node_task_load(node, task);
}

static void coord_read(struct node *node, struct node_task *task, enum status status,
                       struct slice object)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    struct dot wanted[SESSION_ENTRIES_MAX];
    bool is_lacking = node_lacks_prefix(node, task->hash_prefix);

    node_coord_request(node, task, &request, owners);
    node_balance_order(node, task, &request, owners);
    request.hedge_us = balance_hedge_after(node->balance, BALANCE_COPY);
    /* In a partition that is recovering, this peer's row may hold collected values. */
    request.object = is_lacking ? SLICE_NONE : object;
    request.gc = node_gc_number(node, task->hash_prefix);
    request.is_local_counted = !is_lacking && !node_task_is_quarantined(node, task) &&
                               (status == STATUS_OK || status == STATUS_MISSING);
    /* A row that was cold here is probably cold at the other replicas too. */
    task->coord.partition_hash = task->step == STEP_LOAD && task->op.kind == OP_GET &&
                                         task->op.session.size == 0 && status == STATUS_OK
                                     ? node_partition_hash(node, task)
                                     : 0;
    node_task_go(task, STEP_READ);
    status = node_session_read(node, task, &request, wanted);
    if (status == STATUS_OK)
        status = quorum_get(node->quorum, node->now, &request);
    if (status != STATUS_OK && !node_session_waits(node, task, status))
        node_task_fail(node, task, status);
}

/* Reads what the row of a task holds (NULL: there is none) into node->object_a, and notes what goes
 * when it is replaced: `before` is its fingerprint, zero for nothing. False: the row is damaged. */
bool node_coord_found(struct node *node, struct node_task *task, struct slice row_key,
                      const struct slice *row, struct hash16 *before)
{
    struct crdt_object *object = &node->object_a;
    bool is_found = row && node_head_decode(task, *row, object) == STATUS_OK;

    if (!is_found)
        crdt_object_clear(object);
    task->old.is_dead = is_found && crdt_object_is_dead(object, 0);
    task->old.is_split = is_found && node_object_has_conflict(object);
    task->old.is_root = crdt_object_types(object) & CRDT_ROOT_TYPES;
    task->old.has_chunks = !task->old.headed && node_value_has_chunks(node, object);
    task->old.is_volatile = node_value_is_volatile(node, object);
    task->old.is_locked = crdt_order_is_locked(object);
    task->old.revision = crdt_order_revision(object);
    task->old.gone = is_found ? crdt_object_gone(object) : 0;
    *before = is_found ? crdt_object_fingerprint(node->founding.hash_seed, row_key, object)
                       : (struct hash16){{0}};
    return is_found || !row;
}

/* A write without a context must replace all values that were acknowledged before it began, but
 * this replica may have lacked one. Another replica of the write quorum then reports siblings.
 * Returns true if the task reads a quorum and writes a second time, or has failed after that. */
static bool coord_writes_again(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    if (task->coord.is_retracted && node_history_is_set(node, op->ns)) {
        node_finish(node, task, &OUTCOME_CONTESTED); /* the history shows the first write */
        return true;
    }
    if (task->coord.is_retracted &&
        crdt_object_decode(blob_slice(task->object), &node->object_a) == STATUS_OK) {
        task->coord.was_sent = task->coord.is_sent = false;
        node_coord_refused(node, task, STATUS_TYPE);
        return true;
    }
    if (!task->coord.has_siblings || task->coord.is_read_done || task->kind == TASK_RECORD ||
        op->kind != OP_PUT || op->kv.context.size > 0 || !node_space_needs_quorum(node, op))
        return false;
    task->coord.is_second = task->coord.is_behind_others = task->coord.was_sent = true;
    task->coord.is_written = task->coord.is_sent = false;
    blob_drop(&task->object);
    node_task_number(node, task);
    node_task_load(node, task);
    return true;
}

/* Applies the task's write to `object`, if the namespace's quota allows it. */
static enum status coord_change(struct node *node, struct node_task *task,
                                struct crdt_object *object)
{
    uint64_t data = node_has_quotas(node) ? node_quota_data(object) : 0;
    uint64_t before = node->history.on_count > 0 ? crdt_object_time(object) : 0;
    enum status status = node_ballot_apply(node, task, object);

    if (status == STATUS_OK)
        status = node_fence_admits(node, task, object);
    if (status == STATUS_OK && node->history.on_count > 0)
        status = node_history_date(node, task->op.ns, object, before);
    if (status == STATUS_OK)
        status = node_quota_admits(node, task, object, data, 0);
    task->coord.is_written = status == STATUS_OK;
    if (task->coord.is_written) {
        node_sequencer_wrote(node, task);
        node_idempotency_wrote(node, task);
    }
    return status;
}

/* Keeps the new state with the task: a retry sends the same bytes under the same dot. */
static void coord_encode(struct node *node, struct node_task *task, struct crdt_object *object)
{
    if (task->op.writer != 0 && crdt_object_stamp_max(object) > task->coord.dot.stamp)
        task->op.writer = 0; /* history must not record this token for another client's write */
    node_space_resolve(node, &task->op, object);

    struct blob *bytes = node_object_blob(object);

    if (task->object)
        effects_hold_blob(node->fx, task->object); /* values of `object` may point into it */
    task->object = bytes;
}

/* Sends what the task has written to the owners. False: it failed. */
bool node_coord_put(struct node *node, struct node_task *task)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;

    if (node_order_is_late(node, task)) {
        node_task_begin(node, task);
        return false;
    }
    node_task_go(task, STEP_WRITE);
    if (node_local_put(node, task))
        return true;
    node_sloppy_request(node, task, &request, owners);
    request.object = blob_slice(task->object);
    status = quorum_put(node->quorum, node->now, &request);
    if (status != STATUS_OK)
        node_task_fail(node, task, status);
    return status == STATUS_OK;
}

static void coord_send(struct node *node, struct node_task *task, const struct hash16 *before)
{
    enum status status;

    if (!node_coord_put(node, task))
        return;
    task->coord.is_sent = true;
    status = node_write_object(node, task, blob_slice(task->object), &node->object_a, before);
    if (status == STATUS_OK)
        return;
    /* Others may hold what this row lacks. */
    node_actor_end(node, place_partition(node->place, task->hash_prefix));
    node_local_stored(node, task, status);
}

/* Returns whether a quorum holds all of `object`. `read` is the result of the quorum read. */
static bool coord_is_settled(const struct node_task *task, const struct crdt_object *object,
                             const struct crdt_object *read)
{
    return task->coord.is_settled && crdt_object_dominates(read, object);
}

/* Tells whether there is nothing to remove although this peer acknowledges nothing new: what a
 * quorum was found to hold, or nothing at all. A tombstone that lies at fewer owners, of a removal
 * that failed half way or is on its way to the disk, is written once more under its own dot. */
static bool coord_is_gone(const struct node_task *task, const struct crdt_object *object,
                          const struct crdt_object *read)
{
    return object->entry_count == 0 || task->op.kv.update == UPDATE_EXPIRY || task->op.kv.retime ||
           coord_is_settled(task, object, read);
}

/* A client whose condition fails reads the key and tries again. That is in vain until a quorum has
 * the write that was in the way. Returns true if the task waits for that, and starts again. */
static bool coord_awaits_rival(struct node *node, struct node_task *task,
                               const struct crdt_object *object, const struct crdt_object *read)
{
    if (task->pauses >= RIVAL_PAUSES_MAX || !node_is_sequenced(node, &task->op) ||
        coord_is_settled(task, object, read))
        return false;
    task->coord.is_read_done = false;
    blob_drop(&task->object);
    node_task_pause(node, task);
    return true;
}

/* If an earlier attempt has stored the task's write, the task only replicates it. Returns false if
 * the task has failed, because that cannot be determined. */
static bool coord_resumes(struct node *node, struct node_task *task,
                          const struct crdt_object *object)
{
    enum attempt_effect effect = node_attempt_effect(node, task, object);

    /* The earlier attempt may still surface, so a false condition must not report "not stored". */
    task->coord.was_sent |=
        task->idempotency.earlier.dot.stamp != 0 && node_ballot_is_needed(&task->op);
    if (effect == ATTEMPT_APPLIED) {
        task->coord.dot = task->idempotency.earlier.dot;
        task->coord.is_written = true;
    } else if (effect == ATTEMPT_UNKNOWN) {
        node_finish(node, task, &OUTCOME_CONTESTED);
    }
    return effect != ATTEMPT_UNKNOWN;
}

/* What the task keeps may be older than a drop: it is not merged. A read is made again. A write of
 * ours that has left is in our row by now, and goes out again as that; if it is not, nobody can say
 * what became of it. False: the task is on another way. */
static bool node_gc_forgets(struct node *node, struct node_task *task,
                            const struct crdt_object *row)
{
    bool is_written = task->coord.is_written;

    if (task->gc >= node_gc_number(node, task->hash_prefix))
        return true;
    blob_drop(&task->object);
    task->gc = node_gc_number(node, task->hash_prefix);
    if (is_written && !crdt_object_covers(row, &task->coord.dot, 1)) {
        node_task_fail(node, task, STATUS_DEADLINE);
        return false;
    }
    if (task->coord.is_read_done && !is_written) {
        task->coord.is_read_done = false;
        node_task_pause(node, task);
        return false;
    }
    return true;
}

/* Returns true if the write cannot be applied to `object` yet. The task then waits, or has failed.
 */
static bool coord_is_held(struct node *node, struct node_task *task, struct crdt_object *object)
{
    if (node_update_rechecks_root(node, task))
        return true;
    if (!node_clock_may_misjudge(node, object, task->op.consistency))
        return node_ballot_holds(node, task, object);
    if (!node_clock_holds(node, task)) /* the clock may have jumped since the task began */
        node_task_fail(node, task, STATUS_UNREACHABLE);
    return true;
}

static void coord_write(struct node *node, struct node_task *task, enum status status,
                        struct slice row)
{
    struct crdt_object *object = &node->object_a, *more = &node->object_b;
    struct hash16 before;
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];

    if (node_gc_is_purging(node, task->hash_prefix)) {
        node_task_pause(node, task); /* it would go with the rows of before */
        return;
    }
    if (!node_coord_found(node, task, node_task_key(task, room), status == STATUS_OK ? &row : NULL,
                          &before))
        status = STATUS_CORRUPT;
    /* A damaged row can be replaced, unless it holds this peer's totals of a counter. */
    if (status == STATUS_CORRUPT ? node_update_commits_first(task)
                                 : status != STATUS_OK && status != STATUS_MISSING) {
        node_task_fail(node, task, status);
        return;
    }
    if (!node_sequencer_may_resend(node, task, object)) {
        node_finish(node, task, &OUTCOME_CONTESTED);
        return;
    }
    if (!node_gc_forgets(node, task, object))
        return;
    /* What a quorum showed, or what an earlier try of this very write made. */
    status = crdt_object_decode(blob_slice(task->object), more);
    if (status == STATUS_OK)
        status = crdt_object_merge(object, more);
    if (status == STATUS_OK && !task->coord.is_written && !coord_resumes(node, task, object))
        return;
    if (status == STATUS_OK && !task->coord.is_written) {
        if (coord_is_held(node, task, object))
            return;
        status = coord_change(node, task, object);
        if (status == STATUS_PRECONDITION && coord_awaits_rival(node, task, object, more))
            return;
        if (status == STATUS_TYPE && !task->coord.is_read_done &&
            node_space_needs_quorum(node, &task->op)) { /* this replica may have missed a delete */
            task->coord.is_behind_others = true;
            node_task_pause_for(node, task, 0);
            return;
        }
        if (status == STATUS_MISSING && !coord_is_gone(task, object, more)) {
            task->coord.dot = (struct dot){0};
            task->coord.is_settled = false; /* of what was read, not of what is written now */
            status = STATUS_OK;
        }
    }
    if (status != STATUS_OK) {
        node_coord_refused(node, task, status);
        return;
    }
    coord_encode(node, task, object);
    if (node_update_commits_first(task))
        node_update_commit(node, task, &before);
    else
        coord_send(node, task, &before);
}

void node_coord_row(struct node *node, struct node_task *task, enum status status,
                    struct slice object)
{
    enum node_update_next next;

    if (node_order_is_late(node, task)) { /* its keys had none when it began */
        node_task_begin(node, task);
        return;
    }
    next = node_update_next(node, task, status, object);
    if (next == UPDATE_ELEMENT)
        node_update_element(node, task);
    else if (next == UPDATE_READ || (node_coord_reads_first(task) && !task->coord.is_read_done))
        coord_read(node, task, status, object);
    else
        coord_write(node, task, status, object);
}

void node_coord_done(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    struct node_outcome outcome = {0};

    ensure(task->step == STEP_READ || task->step == STEP_WRITE);
    if (node_ballot_retries(node, task, done->status))
        return;
    /* After a cut the first question to each owner finds that its connection is damaged. */
    if (done->status == STATUS_LAYOUT ||
        (done->status == STATUS_UNREACHABLE && task->step == STEP_READ && task->pauses == 0)) {
        node_task_pause(node, task);
        return;
    }
    if (done->status == STATUS_CONFLICT && task->coord.sequenced.kind != 0) {
        node_finish(node, task, &OUTCOME_CONTESTED);
        return;
    }
    if (done->status == STATUS_OK && node_fence_endangers(node, task, done->total)) {
        node_finish(node, task, &OUTCOME_CONTESTED);
        return;
    }
    if (task->step == STEP_READ && node_session_waits(node, task, done->status))
        return;
    if (task->step == STEP_READ && done->status == STATUS_OK &&
        node_order_is_open(node, task, done)) {
        node_order_note(node, task, done);
        node->above->propose(node, task);
        return;
    }
    if (task->step == STEP_WRITE && done->status == STATUS_OK && coord_writes_again(node, task))
        return;
    node_quorum_outcome(node, done, &outcome);
    if (task->step == STEP_WRITE && done->status == STATUS_OK && done->lacking > 0 &&
        node_hints_are_kept(node))
        outcome.route[0].roles |= ROLE_HINT;
    if (task->step == STEP_READ && done->status == STATUS_OK && task->op.kind != OP_GET) {
        task->gc = done->gc;
        blob_drop(&task->object);
        task->object = blob_keep(done->object);
        task->coord.is_read_done = true;
        task->coord.is_settled = done->is_settled;
        node_task_load(node, task);
        return;
    }
    if (task->step == STEP_READ)
        outcome.object = done->object;
    if (task->step == STEP_READ && done->status != STATUS_OK && task->op.kind != OP_GET)
        outcome.outcome = OUTCOME_NOT_STORED; /* it failed while reading: nothing was written */
    if (task->step == STEP_WRITE && done->status == STATUS_OK && task->coord.path_size) {
        node_update_element(node, task); /* its head is there now */
        return;
    }
    if (task->step == STEP_WRITE && done->status == STATUS_OK && task->op.kv.returns_value)
        outcome.object = blob_slice(task->coord.counted ? task->coord.counted : task->object);
    outcome.is_created =
        task->step == STEP_WRITE && task->coord.is_created; /* also of what was gone */
    outcome.is_unchanged = task->coord.is_unchanged;
    if (task->step == STEP_WRITE && done->status == STATUS_OK && task->coord.dot.stamp != 0 &&
        (task->op.is_brief ||
         crdt_object_decode(blob_slice(task->object), &node->object_a) == STATUS_OK))
        node_coord_wrote(node, task, &node->object_a, &outcome);
    node_session_next(node, task, done, &outcome);
    node_finish(node, task, &outcome);
}
