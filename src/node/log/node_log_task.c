/* node_log_task.c: the tasks with which the log reads and writes one row. Each loads the stored
 * row first, and may then read a quorum. All stored rows are committed, so the latest one that a
 * quorum shows is at least as new as every entry that has left the tail. */
#include "node_log_impl.h"

/* Continues a task after its quorum read, or after that has failed. */
static void task_read(struct node *node, struct node_task *task, enum status status,
                      struct slice row)
{
    if (LOG_TASK(task)->purpose == LOG_LOAD_ROW) {
        node_log_row_loaded(node, task, status, row);
    } else if (status != STATUS_OK) {
        node_log_item_done(node, task, status);
    } else {
        task->object = blob_keep(row);
        node_task_load(node, task);
    }
}

void node_log_read_quorum(struct node *node, struct node_task *task, enum status status,
                          struct slice row)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    bool is_lacking = node_lacks_prefix(node, task->hash_prefix);

    task->gc = node_gc_number(node, task->hash_prefix);
    node_coord_request(node, task, &request, owners);
    node_balance_order(node, task, &request, owners);
    request.hedge_us = balance_hedge_after(node->balance, BALANCE_COPY);
    request.object = is_lacking || status != STATUS_OK ? SLICE_NONE : row;
    request.is_local_counted = !is_lacking && !node_task_is_quarantined(node, task) &&
                               (status == STATUS_OK || status == STATUS_MISSING);
    node_task_go(task, STEP_READ);
    metric_add(&node->metrics, METRIC_LOG_QUORUM_READS, 1);
    status = quorum_get(node->quorum, node->now, &request);
    if (status != STATUS_OK)
        task_read(node, task, status, SLICE_NONE);
}

void node_log_loaded(struct node *node, struct node_task *task, enum status status,
                     struct slice row)
{
    if (LOG_TASK(task)->purpose == LOG_INSTALL_ROW)
        node_log_item_loaded(node, task, status, row);
    else if (LOG_TASK(task)->purpose == LOG_LOAD_TAIL)
        node_log_tail_loaded(node, task, status, row);
    else if ((status == STATUS_OK || status == STATUS_MISSING) &&
             node_log_trusts(node, node_log_of_row(node, task->op.ns, task->op.key),
                             task->hash_prefix) &&
             !node_task_is_quarantined(node, task))
        node_log_row_loaded(node, task, STATUS_OK, status == STATUS_OK ? row : SLICE_NONE);
    else
        node_log_read_quorum(node, task, status, row);
}

void node_log_answered(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    task_read(node, task, done->status, done->object);
}
