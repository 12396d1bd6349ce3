/* node_past.c: starts the requests that concern history, and runs their children. */
#include <stdlib.h>

#include "node_past_impl.h"

#define CONFIRM_US INSTANT_MS(500)
#define FUTURE_MS 2000u /* a client's clock may be this far ahead; the request then waits */
#define LEAP_US INSTANT_S(86400) /* a clock that has leapt ahead may be wrong for this long */

bool node_past_handles(const struct op *op)
{
    return op->kind == OP_VERSIONS || op->kind == OP_PURGE ||
           (op->kind == OP_GET && op->kv.past != PAST_AT) ||
           (op->at != 0 && (op->kind == OP_GET || (op->kind == OP_SCAN && !op->scan.is_raw) ||
                            (op->kind == OP_LIST && !op->list.is_raw)));
}

/* Returns whether a client's request reaches back only as far as a running backup allows. */
static bool past_exceeds_setting(const struct node *node, const struct node_task *task)
{
    const struct op *op = &task->op;

    return !task->done && !node_past_is_backup(op) && op->at != HISTORY_ANY_TIME &&
           (!node_history_is_set(node, op->ns) ||
            op->at < node_policy_since(node_policy(node, op->ns)));
}

/* Checks that the time of a request can be read. False: the task waits, or has failed. */
static bool past_is_readable(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;
    struct slice ns = op->kind == OP_SCAN && op->scan.is_backup ? SLICE_NONE : op->ns;
    bool is_covered = node_history_covers(node, ns, op->at);

    if (op->at == 0)
        return true;
    if (!is_covered && node_history_horizon(node, ns) <= op->at &&
        node->now < task->started + CONFIRM_US)
        node_task_pause(node, task); /* another peer may just have completed the policy */
    else if (!is_covered || past_exceeds_setting(node, task))
        node_task_fail(node, task, STATUS_NO_HISTORY);
    else if (node_clock_check(node, op) != STATUS_OK)
        node_task_fail(node, task, STATUS_UNREACHABLE);
    else if ((op->at <= node_history_next_time(node, op->ns, 0) &&
              (op->at <= node->history.floor || !node_history_is_far(node, op->at))) ||
             (node_past_is_backup(op) &&
              crdt_stamp_ms(op->at) < node->wall_ms + CRDT_CLOCK_AHEAD_MS) ||
             crdt_stamp_ms(op->at) < node->wall_ms)
        return true;
    else if (crdt_stamp_ms(op->at) > node->wall_ms + FUTURE_MS)
        node_task_fail(node, task, STATUS_FUTURE);
    else
        node_task_pause_for(node, task, INSTANT_MS(crdt_stamp_ms(op->at) - node->wall_ms + 1));
    return false;
}

/* The floor is lowered if the clocks go back. The policy keeps the times that clients have read.
 * A time from a fast clock would misdate all later writes, which only a strong past is worth. */
void node_past_note_read(struct node *node, const struct op *op)
{
    struct history_policy *policy = node_policy(node, op->ns);

    if (!policy || policy->keep_ms == 0 || node_past_is_backup(op) || op->at <= policy->read ||
        op->at <= HISTORY_ANY_TIME || op->at > CRDT_STAMP_MAX / 2)
        return;
    if (node->clocks.leapt != 0 && node->now < node->clocks.leapt + LEAP_US &&
        !place_spaces_is_strong(node->spaces, op->ns))
        return;
    policy->read = op->at;
    policy->has_new_read = true;
}

void node_past_begin(struct node *node, struct node_task *task)
{
    node_task_free_past(task);
    if (!past_is_readable(node, task))
        return;
    node_past_note_read(node, &task->op);
    task->past = calloc(1, sizeof(*task->past));
    if (!task->past) {
        node_task_fail(node, task, STATUS_MEMORY);
        return;
    }
    task->past->rows.max = task->past->results.max = LIST_BYTES_MAX * 8u;
    task->past->after.max = STORE_KEY_SIZE_MAX;
    if (task->op.kind == OP_SCAN && task->op.scan.has_barrier)
        task->barrier.reach = BARRIER_ALL;
    node_task_go(task, STEP_GROUP);
    if (task->op.kind == OP_PURGE)
        node_purge_begin(node, task);
    else if (task->op.kind == OP_SCAN || task->op.kind == OP_LIST)
        node_past_page_begin(node, task);
    else
        node_past_key_begin(node, task);
}

struct op node_past_op(const struct node_task *task, enum op_kind kind)
{
    struct op op = {.kind = kind,
                    .consistency = CONSISTENCY_QUORUM,
                    .sloppy = SLOPPY_NO,
                    .is_brief = true,
                    .ns = task->op.ns,
                    .key = task->op.key,
                    .at = task->op.at ? task->op.at : HISTORY_ANY_TIME,
                    .trace = task->op.trace};

    if (kind == OP_SCAN)
        op.scan = (struct op_scan){.is_raw = true};
    return op;
}

void node_past_child(struct node *node, struct node_task *task, const struct op *op,
                     node_task_done *done, uint32_t part)
{
    struct node_task *child = node_own_task(node, op, task->deadline);

    if (!child) {
        task->past->status = STATUS_OVERLOAD;
        (void)node_past_fails(node, task);
        return;
    }
    node_task_child(child, done, task->id, part);
    child->retry.is_enabled = true;
    child->barrier.reach = op->at != 0 ? task->barrier.reach : 0;
    task->past->open++;
    task->past->steps++;
    node_task_begin(node, child);
}

struct node_task *node_past_parent(struct node *node, const struct node_task *child,
                                   const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);

    if (!task)
        return NULL;
    task->past->open--;
    /* Later children rely on the barrier of the first one. But a child that reads the present may
     * have seen a version that is not installed yet. */
    task->barrier.reach = child->op.at != 0 && outcome->status == STATUS_OK ? BARRIER_ALL : 0;
    if (task->past->status == STATUS_OK)
        task->past->status = outcome->status;
    return task;
}

bool node_past_fails(struct node *node, struct node_task *task)
{
    const struct past *past = task->past;

    if (past->status == STATUS_OK || past->open > 0 || past->is_running)
        return false;
    node_task_fail(node, task, past->status);
    return true;
}

/* A child that finishes at once re-enters this function; the outer loop then continues. */
bool node_past_run(struct node *node, struct node_task *task, uint32_t limit,
                   bool (*step)(struct node *node, struct node_task *task))
{
    struct past *past = task->past;

    if (past->is_running)
        return false;
    past->is_running = true;
    while (past->status == STATUS_OK && past->at < past->rows.size && past->open < limit &&
           step(node, task))
        ;
    past->is_running = false;
    return past->open == 0 && !node_past_fails(node, task);
}

void node_past_continue(struct past *past, const struct result_scan *page)
{
    struct slice ns, name;

    past->after.size = 0;
    past->is_truncated = page->is_truncated;
    if (page->is_truncated && (!node_row_split(page->next, &ns, &name) ||
                               !buffer_append(&past->after, name.data, name.size)))
        past->status = STATUS_MEMORY;
}
