/* node_dispatch.c: how each kind of task continues. A task waits for its row, for the disk, for a
 * quorum or for its timer; core then calls the handler in the table at the end of this file. So no
 * folder needs to know the tasks of the folders above it. */
#include "node_room.h"
#include "gc/node_gc.h"
#include "hint/node_hint.h"
#include "history/node_history.h"
#include "rebalance/node_move.h"
#include "paxos/node_strong.h"
#include "metadata/node_metadata.h"
#include "restore/node_restore.h"

/* --- operations, of a client or of another peer */

/* The operations that are not routed to a coordinator. */
static void (*const op_begins[OP_KINDS])(struct node *node, struct node_task *task) = {
    [OP_SNAPSHOT] = node_snapshot_begin, [OP_TOKENS] = node_tokens_begin,
    [OP_INVITE] = node_invite_make,      [OP_SCAN] = node_scan_begin,
    [OP_RESTORE] = node_restore_begin,   [OP_LIST] = node_list_begin,
    [OP_BACKUPS] = node_backups_begin};

static void op_begin(struct node *node, struct node_task *task)
{
    if (!node_request_prepare(node, task))
        return;
    if (node_past_handles(&task->op))
        node_past_begin(node, task);
    else if (op_begins[task->op.kind])
        op_begins[task->op.kind](node, task);
    else
        node_request_route(node, task);
}

static void op_stored(struct node *node, struct node_task *task, enum status status)
{
    if (task->step != STEP_START)
        (task->step == STEP_COMMIT ? node_update_committed : node_local_stored)(node, task, status);
    else if (status == STATUS_OK) /* it was the promise of a ballot */
        node_task_load(node, task);
    else
        node_task_fail(node, task, status);
}

static void op_expired(struct node *node, struct node_task *task)
{
    if (task->step == STEP_BARRIER)
        node_request_fail(node, task, STATUS_DEADLINE);
    else if (task->leads)
        node_group_expired(node, task);
    else if (task->txn)
        node_txn_expired(node, task);
    else if (!node_request_fails_over(node, task))
        node_request_fail(node, task, STATUS_DEADLINE);
}

static void client_finish(struct node *node, struct node_task *task,
                          const struct node_outcome *outcome)
{
    if (!node_request_repeats(node, task, outcome) && !node_group_intercepts(node, task, outcome))
        node_request_finish(node, task, outcome);
}

static void span_fail(struct node *node, struct node_task *task, enum status status)
{
    node_span_done(node, task, &(struct quorum_output){.status = status});
}

/* --- work on one row */

static void row_begin(struct node *node, struct node_task *task)
{
    if (node_request_prepare(node, task))
        node_restore_row(node, task);
}

static void row_expired(struct node *node, struct node_task *task)
{
    if (!node_request_fails_over(node, task))
        node_restore_ended(node, task, STATUS_DEADLINE);
}

static void give_loaded(struct node *node, struct node_task *task, enum status status,
                        struct slice row)
{
    node_batch_row(node, task, status, row);
    node_task_end(node, task);
}

static void hint_expired(struct node *node, struct node_task *task)
{
    node_hint_ended(node, task, STATUS_DEADLINE);
}

/* A Paxos round is counted as agreed after its accept phase, not after its prepare phase. */
static void round_answered(struct node *node, struct node_task *round,
                           const struct quorum_output *done)
{
    if (done->status != STATUS_OK)
        metric_add(&node->metrics,
                   done->status == STATUS_CONFLICT ? METRIC_ROUNDS_REFUSED : METRIC_ROUNDS_FAILED,
                   1);
    else if (round->round.phase != ROUND_PREPARE)
        metric_add(&node->metrics, METRIC_ROUNDS_AGREED, 1);
    node_strong_quorum_done(node, round, done);
}

// clang-format off
#define OPERATION .begin = op_begin, .loaded = node_coord_row, .stored = op_stored, \
                  .answered = node_coord_done, .logged = node_direct_logged, \
                  .expired = op_expired
#define MERGE .loaded = node_replica_merge, .stored = node_replica_stored, .expired = node_task_end

const struct task_handlers node_task_handlers[] = {
    [TASK_CLIENT] = {OPERATION, .fail = node_request_fail, .finish = client_finish},
    [TASK_OP] = {OPERATION, .fail = node_request_fail, .finish = node_request_finish},
    [TASK_RECORD] = {OPERATION, .fail = node_request_fail, .finish = node_request_finish},
    [TASK_SPAN] = {.begin = op_begin, .expired = node_task_end, .fail = span_fail},
    [TASK_ROW] = {.begin = row_begin, .answered = node_restore_done, .expired = row_expired,
                  .loaded = node_misplaced_reloaded, .fail = node_restore_ended},
    [TASK_PUT] = {MERGE},
    [TASK_MERGE] = {MERGE, .answered = node_strong_copy_checked},
    [TASK_REPAIR] = {MERGE},
    [TASK_QUARANTINE] = {MERGE, .answered = node_quarantine_read},
    [TASK_SETTLE] = {.loaded = node_gc_settle_row, .stored = node_replica_stored,
                     .expired = node_task_end},
    [TASK_GET] = {.loaded = node_replica_show, .stored = node_replica_promised,
                  .expired = node_task_end},
    [TASK_GIVE] = {.loaded = give_loaded, .expired = node_task_end},
    [TASK_HINT] = {.loaded = node_hint_row, .expired = hint_expired},
    [TASK_ROUND] = {.begin = node_strong_resume, .loaded = node_proposer_loaded,
                    .stored = node_proposer_stored, .answered = round_answered,
                    .logged = node_strong_logged,
                    .expired = node_task_end},
    [TASK_LOG] = {.loaded = node_log_loaded, .stored = node_log_item_done,
                  .answered = node_log_answered},
    [TASK_PROMISE] = {.loaded = node_strong_loaded, .stored = node_strong_stored,
                      .expired = node_task_end},
};
// clang-format on
