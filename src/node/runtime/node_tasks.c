/* node_tasks.c: the pool of tasks, their request numbers and deadlines, and the calls that continue
 * a task through the handlers of its kind (node_dispatch.c). */
#include <stdlib.h>

#include "node_core_impl.h"

#define PAUSE_US INSTANT_MS(20) /* while tables are compared: a few round trips */
#define GRACE_US INSTANT_MS(50) /* quorum ends an operation itself; this is behind it */

static void task_timer(struct node *node, struct node_timer *timer);

void node_task_number(struct node *node, struct node_task *task)
{
    task->id = ++node->serial * node->tasks.capacity + pool_index(&node->tasks, task);
}

uint32_t node_tasks_active(const struct node *node)
{
    return pool_used(&node->tasks) - node->state.io->parked;
}

uint32_t node_tasks_max(const struct node *node)
{
    return 2 * node->config.operations_max;
}

void node_task_park(struct node *node, struct node_task *task)
{
    if (task->is_parked || node->state.io->parked == node->tasks.capacity - node_tasks_max(node))
        return;
    task->is_parked = true;
    node->state.io->parked++;
}

struct node_task *node_task_new(struct node *node, enum node_task_kind kind)
{
    struct node_task *task =
        node_tasks_active(node) < node_tasks_max(node) ? pool_take(&node->tasks) : NULL;

    if (!task)
        return NULL;
    node_task_number(node, task);
    task->kind = kind;
    task->timer.fire = task_timer;
    task->started = node->now;
    list_init(&task->in_load);
    list_init(&task->in_named);
    return task;
}

#define STEP(step) (1u << (step))
#define STEPS_ROW (STEP(STEP_START) | STEP(STEP_LOAD)) /* looks at a row of ours */
/* Any operation on a strong key, even a read, may have to wait for a Paxos round. So may any copy
 * that is merged into one. */
#define STEPS_COORD                                                                                \
    (STEPS_ROW | STEP(STEP_READ) | STEP(STEP_WRITE) | STEP(STEP_COMMIT) | STEP(STEP_LOCATE) |      \
     STEP(STEP_PAUSE) | STEP(STEP_ROUND))
#define STEPS_MERGE (STEPS_ROW | STEP(STEP_WRITE) | STEP(STEP_ROUND))

/* The steps in which a kind of work can be. */
static const uint16_t task_steps[] = {
    [TASK_CLIENT] = UINT16_MAX,
    [TASK_OP] = STEPS_COORD | STEP(STEP_IDEMPOTENCY) | STEP(STEP_LIST),
    [TASK_RECORD] = STEPS_COORD,
    [TASK_ROUND] =
        STEPS_ROW | STEP(STEP_READ) | STEP(STEP_WRITE) | STEP(STEP_COMMIT) | STEP(STEP_PAUSE),
    [TASK_PROMISE] = STEPS_ROW | STEP(STEP_WRITE),
    [TASK_LOG] = STEPS_ROW | STEP(STEP_READ) | STEP(STEP_WRITE),
    [TASK_PUT] = STEPS_ROW | STEP(STEP_WRITE),
    [TASK_MERGE] = STEPS_MERGE | STEP(STEP_READ),
    [TASK_REPAIR] = STEPS_MERGE,
    [TASK_SETTLE] = STEPS_ROW | STEP(STEP_WRITE),
    [TASK_QUARANTINE] = STEPS_MERGE | STEP(STEP_READ),
    [TASK_GET] = STEPS_ROW,
    [TASK_GIVE] = STEPS_ROW,
    [TASK_HINT] = STEPS_ROW,
    [TASK_ROW] = STEP(STEP_START) | STEP(STEP_LOCATE) | STEP(STEP_READ) | STEP(STEP_WRITE) |
                 STEP(STEP_PAUSE) | STEP(STEP_LOAD),
    [TASK_SPAN] = STEP(STEP_START) | STEP(STEP_LIST) | STEP(STEP_PAUSE)};

/* What holds for a task in any step, and for some in theirs. */
static void task_check(const struct node_task *task)
{
    ensure(task->id != 0);
    ensure(task_steps[task->kind] >> task->step & 1);
    if (!node_task_runs(task))
        return;
    ensure((task->step == STEP_AWAY) == (task->away.to != 0));
    ensure(task->step != STEP_IDEMPOTENCY || (task->idempotency.phase != IDEMPOTENCY_NONE &&
                                              task->idempotency.phase != IDEMPOTENCY_FREE));
    ensure(task->step != STEP_COMMIT || task->coord.is_written);
}

void node_task_go(struct node_task *task, enum node_task_step step)
{
    task->step = step;
    task_check(task);
}

struct node_task *node_task_find(struct node *node, uint64_t id)
{
    struct node_task *task = pool_at(&node->tasks, (uint32_t)(id % node->tasks.capacity));

    return id != 0 && task->id == id ? task : NULL;
}

void node_task_free_past(struct node_task *task)
{
    if (!task->past)
        return;
    buffer_close(&task->past->rows);
    buffer_close(&task->past->results);
    buffer_close(&task->past->after);
    free(task->past);
    task->past = NULL;
}

void node_task_free(struct node_task *task)
{
    node_task_free_past(task);
    blob_drop(&task->memory);
    blob_drop(&task->object);
    blob_drop(&task->events.packed);
    buffer_close(&task->holders.ignored);
    if (node_task_runs(task)) {
        blob_drop(&task->away.early);
        blob_drop(&task->coord.counted);
        blob_drop(&task->idempotency.done);
    }
    task->id = 0;
}

/* The answers of those whom a task is at are not needed any more. */
static void task_leaves(struct node *node, struct node_task *task)
{
    if (task->away.to)
        balance_cancelled(node->balance, task->away.to);
    if (task->away.too)
        balance_cancelled(node->balance, task->away.too);
    task->away.to = task->away.too = 0;
}

uint64_t node_busy_us(const struct node *node)
{
    return node->state.io->busy_us;
}

void node_task_end(struct node *node, struct node_task *task)
{
    const uint64_t counted_max = INSTANT_MS(50); /* a long poll is mostly idle */

    ensure(task->id != 0);
    if (node_task_runs(task) || task->kind == TASK_PUT || task->kind == TASK_GET)
        node->state.io->busy_us += instant_min(node->now - task->started, counted_max);
    if (node_task_runs(task))
        task_leaves(node, task);
    node->state.io->parked -= task->is_parked;
    heap_remove(&node->timers, &task->timer.in_timers);
    list_remove(&task->in_load);
    list_remove(&task->in_named);
    node_task_free(task);
    pool_give(&node->tasks, task);
}

bool node_task_keep(struct node_task *task, const struct op *op)
{
    ensure(!task->memory);
    return node_op_keep(&task->op, &task->memory, op);
}

void node_task_hash(struct node *node, struct node_task *task)
{
    task->hash_prefix = node_key_prefix(node, task->op.ns, task->op.key);
}

void node_task_timed(struct node *node, struct node_task *task, uint32_t timeout_ms)
{
    if (timeout_ms == 0)
        timeout_ms = node->config.request_timeout_ms;
    if (timeout_ms > REQUEST_TIMEOUT_MAX_MS)
        timeout_ms = REQUEST_TIMEOUT_MAX_MS; /* a peer's word: the edge refuses more */
    task->deadline = node->now + INSTANT_MS(timeout_ms);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline + GRACE_US);
}

void node_task_pause(struct node *node, struct node_task *task)
{
    uint64_t pause = task->pauses ? INSTANT_MS(1) << (task->pauses - 1u) : 0;

    if (task->pauses < 6)
        task->pauses++;
    node_task_pause_for(node, task, pause < PAUSE_US ? pause : PAUSE_US);
}

void node_task_pause_for(struct node *node, struct node_task *task, uint64_t pause_us)
{
    ensure(task->deadline != INSTANT_NEVER);
    if (node->now + pause_us >= task->deadline) {
        node_task_fail(node, task, STATUS_DEADLINE);
        return;
    }
    node_task_number(node, task); /* a late refusal of this try must not count in the next */
    if (node_task_runs(task) && task->coord.path_size == 0) /* not the root before an element */
        task->coord.was_sent |= task->coord.is_sent;
    node_task_go(task, STEP_PAUSE);
    heap_set(&node->timers, &task->timer.in_timers, node->now + pause_us);
}

struct node_task *node_task_for(struct node *node, enum node_task_kind kind, const struct op *op)
{
    struct node_task *task = node_task_new(node, kind);

    if (!task || node_task_keep(task, op))
        return task;
    node_task_end(node, task);
    return NULL;
}

struct node_task *node_own_task(struct node *node, const struct op *op, instant deadline)
{
    struct node_task *task = node_task_for(node, TASK_CLIENT, op);

    if (!task)
        return NULL;
    task->deadline = deadline;
    heap_set(&node->timers, &task->timer.in_timers, deadline);
    node_task_hash(node, task);
    return task;
}

void node_task_child(struct node_task *child, node_task_done *done, uint64_t parent, uint32_t part)
{
    ensure(node_task_runs(child));
    child->done = done;
    child->parent = parent;
    child->part = part;
}

struct node_task *node_replica_task(struct node *node, enum node_task_kind kind,
                                    const struct op *op, struct slice object)
{
    struct node_task *task = node_task_new(node, kind);

    if (!task)
        return NULL;
    ensure(!node_task_runs(task));
    task->object = blob_copy(object);
    if (!task->object || !node_task_keep(task, op)) {
        node_task_end(node, task);
        return NULL;
    }
    node_task_hash(node, task);
    task->deadline = INSTANT_NEVER; /* it ends with the store's answer */
    return task;
}

/* --- loading the row of a task */

/* Tells whether a change replaces only what is found of what it names: a removal always; a flag or
 * a register with a context; DELETE ?type=. Found is what a quorum shows: our own copy may lack it.
 */
static bool task_observes(const struct node_task *task)
{
    const struct op *op = &task->op;

    if (op->kind == OP_DELETE)
        return op->kv.only_type != 0;
    return op->kind == OP_UPDATE && task->coord.path_size == 0 &&
           (op->kv.update == UPDATE_REMOVE ||
            (op->kv.context.size > 0 &&
             (op->kv.update == UPDATE_FLAG || op->kv.update == UPDATE_MVREGISTER)));
}

/* A delete without context covers what a read shows, and a condition is checked against it: both
 * read first. So does what replaces only the dots it finds, and who was away until just now. */
bool node_coord_reads_first(const struct node_task *task)
{
    return task->op.kind == OP_GET || task->op.condition != 0 || task->coord.is_behind_others ||
           (task->op.kind == OP_DELETE && task->op.kv.context.size == 0) || task_observes(task);
}

/* Tells whether the row will be merged into (queued state counts) or shown (only committed). */
bool node_task_merges(const struct node_task *task)
{
    switch (task->kind) {
    case TASK_CLIENT:
    case TASK_OP:
    case TASK_RECORD:
        return node_op_is_write(&task->op) &&
               (task->coord.is_read_done || !node_coord_reads_first(task));
    case TASK_PUT:
    case TASK_MERGE:
    case TASK_REPAIR:
    case TASK_QUARANTINE:
    case TASK_SETTLE:
    case TASK_ROUND:
    case TASK_PROMISE:
    case TASK_LOG:
        return true;
    case TASK_GET:
    case TASK_GIVE:
    case TASK_HINT:
    case TASK_ROW:
    case TASK_SPAN:
        return false;
    }
    ensure_unreachable();
}

/* Makes a task wait for a cold row. False: it cannot. */
static bool task_wait(struct node *node, struct node_task *task, struct slice row_key)
{
    node_task_go(task, STEP_LOAD);
    return (task->memory || node_task_keep(task, &task->op)) && node_row_wait(node, task, row_key);
}

static void task_found_corrupt(struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);

    node_call_hooks(row_corrupt, node, row_key);
}

static void task_row(struct node *node, struct node_task *task, enum status status,
                     struct slice object)
{
    task->old.retained = NULL;
    if ((status == STATUS_OK || status == STATUS_MISSING) && node->history.on_count > 0 &&
        node_retain_applies(node, task)) {
        struct slice cold;
        enum status found = node_retain_prepare(node, task, object, &cold);

        task->old.awaits_version_row = found == STATUS_COLD && task_wait(node, task, cold);
        if (task->old.awaits_version_row)
            return;
        status = found == STATUS_OK ? status : STATUS_OVERLOAD;
        task->old.retained = found == STATUS_OK ? task->old.retained : NULL;
    }
    if (status == STATUS_CORRUPT)
        task_found_corrupt(node, task);
    task->old.size = status != STATUS_OK ? 0
                     : task->old.headed  ? task->old.headed
                                         : (uint32_t)object.size;
    node_task_call(task, loaded, node, task, status, object);
}

/* Loads the head of the key whose retained row the task merges. False: the task waits or failed. */
static bool task_load_root(struct node *node, struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice root, row_key = store_key_obj(task->hash_prefix, task->op.ns,
                                               store_name_key(task->op.key), buffer);
    enum status status = node_row_get(node, row_key, true, &root);

    task->old.returning = RETURNING_LOADING;
    if (status != STATUS_COLD)
        node_retain_check(node, task, status, root);
    else if (!task_wait(node, task, row_key))
        task_row(node, task, STATUS_OVERLOAD, SLICE_NONE);
    return status != STATUS_COLD;
}

void node_task_load(struct node *node, struct node_task *task)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice object, row_key = node_task_key(task, room);
    enum status status = STATUS_COLD;

    task->old.awaits_version_row = false;
    if (task->old.returning == RETURNING_UNKNOWN && node_retain_is_returning(node, task) &&
        !task_load_root(node, task))
        return;
    if (!node_row_read(node, row_key))
        status = node_head_row(node, task, row_key, &object);
    if (status != STATUS_COLD)
        task_row(node, task, status, object);
    else if (!task_wait(node, task, row_key))
        task_row(node, task, STATUS_OVERLOAD, SLICE_NONE);
}

void node_task_loaded(struct node *node, struct node_task *task, struct slice row_key,
                      enum status status, struct slice object)
{
    struct slice queued;

    if (task->old.awaits_version_row) {
        node_retain_found(node, task, row_key, status, object);
        node_task_load(node, task);
        return;
    }
    if (node_task_merges(task) && store_pending_get(node->pending, row_key)) {
        status = node_row_get(node, row_key, true, &queued);
        object = queued;
    }
    if (task->old.returning == RETURNING_LOADING) {
        node_retain_check(node, task, status, object);
        node_task_load(node, task);
        return;
    }
    task_row(node, task, status, object);
}

/* --- the other steps of a task */

void node_task_begin(struct node *node, struct node_task *task)
{
    node_task_call(task, begin, node, task);
}

void node_task_stored(struct node *node, uint64_t id, enum status status)
{
    struct node_task *task = node_task_find(node, id);

    if (task)
        node_task_call(task, stored, node, task, status);
    else /* other replicas were faster than our disk, but the quorum write still counts */
        quorum_stored(node->quorum, node->now, id, status);
}

/* The timer of a task is due: its deadline, or the end of an attempt or of a pause. */
static void task_timer(struct node *node, struct node_timer *timer)
{
    struct node_task *task = list_entry(timer, struct node_task, timer);

    if (task->step != STEP_PAUSE) {
        node_task_call(task, expired, node, task);
        return;
    }
    heap_set(&node->timers, &task->timer.in_timers, task->deadline + GRACE_US);
    node_task_begin(node, task);
}

void node_task_fail(struct node *node, struct node_task *task, enum status status)
{
    node_task_call(task, fail, node, task, status);
}

void node_finish(struct node *node, struct node_task *task, const struct node_outcome *outcome)
{
    ensure(node_task_runs(task));
    node_task_call(task, finish, node, task, outcome);
}
