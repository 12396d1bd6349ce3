/* node_txn_script.c: optimistic transactions for scripts over several keys, and for commands that
 * the front end implements as scripts. A script runs at its client's peer, on working copies, and
 * takes no locks until it has finished:
 *
 *   QUERY "LPOP a" --> answered from the working copy of a, which stays unchanged
 *   COMMIT         --> if the working copies are as the script read them, apply its writes to them
 *                  --> queue it; all queued scripts form one transaction (node_txn_batch.c)
 *                  --> the owners validate the working copies as they lock the keys
 *                  --> commit, or run the scripts again under the locks (node_txn_rerun.c)
 *
 * One script runs at a time, and yields when it must wait for a working copy. So scripts at one
 * peer follow each other as on a single server, and scripts at different peers alternate. */
#include <stdlib.h>

#include "node_txn_impl.h"

#define RUN_US INSTANT_MS(10)     /* then a silent script loses its turn */
#define WAITS_FOR_COPY UINT64_MAX /* a value of task->txn */

static void script_query(struct node *node, struct node_task *task);
static void script_start_next(struct node *node);
static void script_enqueue(struct node *node, struct node_task *task);
static void script_commit(struct node *node, struct node_task *task);

void node_script_begin(struct node *node, struct node_task *task)
{
    struct working_copies *copies = node_working_copies(node);

    if (!copies && !(copies = node_working_copies_new(node))) {
        node_script_fail(node, task, STATUS_OVERLOAD, OUTCOME_NOT_STORED);
    } else if (task->op.kv.txn.script == SCRIPT_FIRST_QUERY && copies->running > 0) {
        script_enqueue(node, task);
    } else {
        copies->last_query = node->now;
        copies->running -= task->op.kv.txn.script != SCRIPT_FIRST_QUERY && copies->running > 0;
        if (task->op.kv.txn.script == SCRIPT_COMMIT)
            script_commit(node, task);
        else
            script_query(node, task);
        script_start_next(node);
    }
}

/* --- queries */

static bool script_is_part(const struct node *node, const struct txn_part *part)
{
    return store_name_is_sound(part->key) && !store_name_is_element(part->key) &&
           part->type == UPDATE_EDIT &&
           node_update_is_part(node, UPDATE_EDIT, part->then, part->other);
}

/* Removes the expected version from the front of `steps`. False: the working copy has another. */
static bool script_take_version(const struct working_copy *copy, struct slice *steps)
{
    struct reader in = reader_over(*steps);
    struct edit_step first = edit_take(&in);

    if (first.kind != EDIT_IF_REVISION)
        return true;
    *steps = read_slice(&in, reader_left(&in));
    return copy->current && (uint64_t)first.number == copy->version;
}

/* Answers a query from a loaded working copy, or makes the script start again. */
static void script_answer(struct node *node, struct node_task *task, struct working_copy *copy)
{
    struct reader in = reader_over(task->op.kv.body);
    struct edit_answer stop = {.kind = ANSWER_STOP};
    struct writer out = writer_local(EDIT_ANSWER_SIZE);
    buffer_auto answers = {0};
    struct txn_part part;
    enum status status;

    ensure(txn_part_take(&in, &part));
    if (!copy->current) {
        node_script_fail(node, task, STATUS_TOO_LARGE, OUTCOME_NOT_STORED);
        return;
    }
    if (!script_take_version(copy, &part.then)) {
        edit_put_answer(&out, &stop);
        node_script_reply(node, task, writer_done(&out), copy->version);
        return;
    }
    buffer_init(&answers, VALUE_SIZE_MAX);
    status = node_copy_query(node, copy, part.then, &answers);
    if (status == STATUS_OK || status == STATUS_NOT_MODIFIED) {
        node->state.txns->copies->running++;
        node_script_reply(node, task, buffer_slice(&answers), copy->version);
    } else {
        if (status == STATUS_COLD) /* a chunk is not in memory */
            node_copy_evict(node, part.ns, part.key);
        node_script_fail(node, task, status, OUTCOME_NOT_STORED);
    }
}

/* Answers a query, or waits for its working copy. The keys of further parts are prefetched. */
static void script_query(struct node *node, struct node_task *task)
{
    struct reader in = reader_over(task->op.kv.body);
    struct txn_part first, next;
    enum status error;
    struct working_copy *copy = NULL;
    bool is_valid = txn_part_take(&in, &first) && script_is_part(node, &first);

    while (is_valid && txn_part_take(&in, &next)) {
        is_valid = script_is_part(node, &next);
        if (is_valid)
            (void)node_copy_open(node, &next, &error);
    }
    if (is_valid)
        copy = node_copy_open(node, &first, &error);
    if (!copy) {
        node_script_fail(node, task, is_valid ? error : STATUS_BAD, OUTCOME_NOT_STORED);
    } else if (copy->is_loading) {
        node_task_go(task, STEP_GROUP);
        task->txn = WAITS_FOR_COPY;
        list_push_back(&copy->waiting, &task->in_load);
    } else {
        script_answer(node, task, copy);
    }
}

/* Starts waiting scripts, unless one is running. */
static void script_start_next(struct node *node)
{
    struct working_copies *copies = node->state.txns->copies;
    struct list *link;

    if (copies->running > 0)
        return;
    while (copies->running == 0 && (link = list_pop_front(&copies->waiting_to_start)))
        script_query(node, list_entry(link, struct node_task, in_load));
    node_script_cancel_alarm(node, &copies->alarm);
    if (!list_is_empty(&copies->waiting_to_start))
        copies->alarm = node_script_alarm(node, WAITS_FOR_COPY, RUN_US);
}

static void script_enqueue(struct node *node, struct node_task *task)
{
    struct working_copies *copies = node->state.txns->copies;

    if (!copies->alarm)
        copies->alarm = node_script_alarm(node, WAITS_FOR_COPY, RUN_US);
    node_task_go(task, STEP_GROUP);
    task->txn = WAITS_FOR_COPY;
    list_push_back(&copies->waiting_to_start, &task->in_load);
    if (copies->alarm)
        return;
    copies->running = 0; /* without an alarm, the script could wait for ever */
    script_start_next(node);
}

static void script_copy_loaded(struct node *node, struct node_txn *txn)
{
    const struct txn_key *key = &txn->keys[0];
    struct working_copy *copy = node_copy_find(node, key->part.ns, key->part.key);
    struct list waiting;

    ensure(copy && copy->is_loading);
    copy->is_loading = false;
    copy->load_status = txn->status;
    if (txn->status == STATUS_OK)
        node_copy_load(node, copy, blob_slice(key->answer), key->observed - 1);
    list_take_all(&waiting, &copy->waiting);
    copy->pins++; /* it must not be evicted during the replies */
    list_drain (struct node_task, task, &waiting, in_load) {
        if (txn->status == STATUS_OK)
            script_answer(node, task, copy);
        else
            node_script_fail(node, task, txn->status, OUTCOME_NOT_STORED);
    }
    copy->pins--;
}

void node_script_read_done(struct node *node, struct node_txn *txn)
{
    if (txn->purpose == FOR_LOAD)
        script_copy_loaded(node, txn);
    else
        node_script_validated(node, txn);
}

/* --- committing */

/* Parses a commit request. Returns NULL if memory runs out or the request is malformed. */
static struct txn_script *script_parse(struct node *node, struct working_copies *copies,
                                       struct node_task *task)
{
    uint32_t count = txn_count(task->op.kv.body);
    struct txn_script *script =
        count > 0 ? calloc(1, sizeof(*script) + count * sizeof(*script->parts)) : NULL;
    struct reader in = reader_over(task->op.kv.body);

    if (!script)
        return NULL;
    list_init(&script->in_list);
    list_init(&script->in_all);
    list_push_back(&copies->scripts, &script->in_all);
    script->task = task;
    script->writes = task->op.kv.txn.locks_reads; /* it asks for the locks even if it only reads */
    script->memory = blob_take(task->memory);
    for (uint32_t i = 0; i < count; i++) {
        struct txn_part part;
        struct script_part *own = &script->parts[i];

        if (!txn_part_take(&in, &part) || !script_is_part(node, &part)) {
            node_script_free(script);
            return NULL;
        }
        script->count = i + 1;
        own->steps = part.then;
        own->copy = node_copy_find(node, part.ns, part.key);
        if (own->copy)
            own->copy->pins++;
    }
    return script;
}

/* Returns whether all working copies still have the versions that the script read. */
static bool script_is_current(const struct node *node, struct txn_script *script)
{
    array_each (struct script_part, part, script->parts, script->count) {
        if (!part->copy || !part->copy->current || !script_take_version(part->copy, &part->steps))
            return false;
        if (part->steps.size > 0 && node->value_type->is_read_only(part->steps))
            part->steps = SLICE_NONE;
        script->writes |= part->steps.size > 0;
    }
    return true;
}

/* Applies a script's writes to the working copies, either all or none. */
static enum status script_apply(struct node *node, struct txn_script *script)
{
    struct blob **updated = effects_alloc(node->fx, script->count * sizeof(struct blob *));
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < script->count && status == STATUS_OK; i++) {
        struct script_part *part = &script->parts[i];
        buffer_auto answers = {0};

        if (part->steps.size == 0)
            continue;
        buffer_init(&answers, VALUE_SIZE_MAX);
        status = node_copy_run(node, part->copy, part->steps, &answers, &updated[i]);
        if (status == STATUS_NOT_MODIFIED) {
            part->steps = SLICE_NONE;
            status = STATUS_OK;
        }
    }
    for (uint32_t i = 0; i < script->count; i++) {
        struct script_part *part = &script->parts[i];

        part->read = part->copy->version;
        if (status == STATUS_OK && updated[i])
            node_copy_write(node, part->copy, updated[i]);
        part->wrote = part->copy->version;
        blob_drop(&updated[i]);
    }
    return status;
}

/* Returns a transaction that holds locks on the script's keys while it waits for reruns, or NULL.
 * `is_free` reports that no other script or transaction has changes on the remaining keys. */
static struct node_txn *script_holder(struct node *node, const struct txn_script *script,
                                      bool *is_free)
{
    struct node_txn *holder = NULL;

    for (uint32_t i = 0; i < script->count && !holder; i++) {
        const struct working_copy *copy = script->parts[i].copy;

        holder = copy && copy->txn ? node_txn_find(node, copy->txn) : NULL;
        if (holder && holder->phase != PHASE_RERUN)
            holder = NULL;
    }
    *is_free = true;
    for (uint32_t i = 0; i < script->count && holder; i++) {
        const struct working_copy *copy = script->parts[i].copy;

        *is_free &= copy && (copy->txn == holder->number ||
                             (copy->txn == 0 && copy->current == copy->base));
    }
    return holder;
}

/* Marks a script's working copies, and returns how many were not marked yet. */
static uint32_t script_mark(const struct txn_script *script, uint32_t mark)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < script->count; i++) {
        count += script->parts[i].copy->mark != mark;
        script->parts[i].copy->mark = mark;
    }
    return count;
}

/* Returns whether a script fits into one transaction with `others` and the keys of `holder`. */
static bool script_fits(struct node *node, const struct node_txn *holder, const struct list *others,
                        const struct txn_script *script)
{
    uint32_t mark = ++node->state.txns->copies->last_mark, keys = holder ? holder->count : 0;
    size_t size = script->memory->size;

    for (uint32_t i = 0; i < keys; i++) {
        struct working_copy *copy = node_txn_copy(node, holder, i);
        struct txn_part part = node_copy_part(copy);

        size += txn_part_size(&part);
        copy->mark = mark;
    }
    keys += script_mark(script, mark);
    list_each (const struct txn_script, other, others, in_list) {
        size += other->memory->size;
        keys += script_mark(other, mark);
    }
    /* A script may exceed the usual limit, but a batch of smaller ones does not. */
    return size <= VALUE_SIZE_MAX - TXN_RECORD_FIXED && keys <= TXN_SCRIPT_PARTS_MAX &&
           (keys <= TXN_PARTS_MAX ||
            (list_is_empty(others) && node_txn_is_recoverable(node, keys)));
}

static void script_commit(struct node *node, struct node_task *task)
{
    struct working_copies *copies = node->state.txns->copies;
    struct txn_script *script = script_parse(node, copies, task);
    struct node_txn *holder;
    const struct list *others;
    bool is_free, holds, fits;
    enum status status;

    if (!script) {
        node_script_fail(node, task, STATUS_OVERLOAD, OUTCOME_NOT_STORED);
        return;
    }
    /* A script that cannot join a transaction is queued behind all that hold its keys. */
    while ((holder = script_holder(node, script, &is_free)) && !is_free)
        node_script_resume(node, holder);
    others = holder ? &holder->scripts : &copies->queue;
    holds = script_is_current(node, script);
    fits = holds && script_fits(node, holder, others, script);
    if (!holds || (!fits && !list_is_empty(others))) {
        node_script_finish(node, script, false);
        return;
    }
    status = fits                                           ? script_apply(node, script)
             : node_txn_is_recoverable(node, script->count) ? STATUS_TOO_LARGE
                                                            : STATUS_FOREIGN;
    if (status != STATUS_OK) {
        node_script_free(script);
        node_script_fail(node, task, status, OUTCOME_NOT_STORED);
        return;
    }
    node_task_go(task, STEP_GROUP);
    node_txn_add_time(node, task, script->count);
    task->txn = WAITS_FOR_COPY;
    if (holder) {
        for (uint32_t i = 0; i < script->count; i++)
            script->parts[i].copy->txn = holder->number;
        list_push_back(&holder->scripts, &script->in_list);
        if (holder->awaited-- <= 1)
            node_script_resume(node, holder);
        return;
    }
    list_push_back(&copies->queue, &script->in_list);
    node_script_start(node);
}

static bool script_has_committed(const struct node *node, const struct txn_script *script)
{
    const struct node_txn *txn = node_txn_find(node, script->parts[0].copy->txn);

    if (!txn || txn->phase != PHASE_APPLY)
        return false;
    list_each (const struct txn_script, other, &txn->scripts, in_list)
        if (other == script)
            return true;
    return false;
}

bool node_script_expired(struct node *node, struct node_task *task)
{
    struct node_txn *txn = node_txn_find(node, task->txn);

    if (task->op.kv.txn.script == SCRIPT_NONE && txn && txn->alarm != task)
        return false;
    if (task->op.kv.txn.script == SCRIPT_NONE) { /* an alarm */
        if (txn) {
            node_script_resume(node, txn);
        } else if (node->now < node_working_copies(node)->last_query + RUN_US) {
            task->deadline = node_working_copies(node)->last_query + RUN_US;
            heap_set(&node->timers, &task->timer.in_timers, task->deadline);
        } else {
            node_working_copies(node)->running = 0;
            script_start_next(node);
        }
        return true;
    }
    list_each (struct txn_script, script, &node_working_copies(node)->scripts, in_all) {
        if (script->task != task)
            continue;
        if (node_txn_extend(node, task, true))
            return true;
        if (script_has_committed(node, script)) { /* readers wait for the remaining keys */
            node_script_finish(node, script, true);
            return true;
        }
        script->task = NULL; /* it stays queued: later scripts may have read its writes */
        node_script_fail(node, task, STATUS_DEADLINE, OUTCOME_UNKNOWN);
        return true;
    }
    node_script_fail(node, task, STATUS_DEADLINE, OUTCOME_NOT_STORED);
    return true;
}
