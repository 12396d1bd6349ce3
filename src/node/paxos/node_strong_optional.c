/* node_strong_optional.c: when a proposer declines to lock a key for an optional transaction
 * (docs/internals/transactions.md#optional-transactions). The transaction then aborts, and its
 * commands run one by one. So nothing in this file affects correctness. */
#include "node_strong_impl.h"
#include "quota/node_quota.h"

#define OPTIONAL_ROW_MAX 16384u    /* bytes; a lock rewrites the whole row */
#define CONTENDED_US INSTANT_S(10) /* a key counts as contended for so long after a wait */
/* Bytes of a quota that must be free. The writes of an aborted transaction count as data for a
 * second, so its commands could be refused although they fit. */
#define QUOTA_MARGIN (1u << 20)

void node_strong_note_waiter(struct node *node, const struct node_task *round)
{
    uint64_t row = node_strong_row_id(node, round);

    node->state.strong->contended[row % CONTENDED_SLOTS] =
        (struct strong_contended){row, node->now + CONTENDED_US};
}

static bool optional_is_lock(struct node *node, const struct node_task *task)
{
    (void)node;
    return node_task_runs(task) && node_participant_is_optional(task);
}

static bool optional_is_declined(struct node *node, const struct node_task *task)
{
    const struct strong_contended *slot;
    uint64_t row;

    if (!optional_is_lock(node, task))
        return false;
    row = node_strong_row_id(node, task);
    slot = &node->state.strong->contended[row % CONTENDED_SLOTS];
    return node->is_full || !node_quota_has_space(node, task->op.ns, QUOTA_MARGIN) ||
           (slot->row == row && node->now < slot->until);
}

bool node_strong_decline(struct node *node, struct node_task *round, size_t row_size)
{
    round_filter *filter = row_size > OPTIONAL_ROW_MAX ? optional_is_lock : optional_is_declined;
    struct list declined;

    list_init(&declined);
    if (!node_round_take(node, round, filter, &declined))
        return false;
    list_drain (struct node_task, task, &declined, in_load)
        node_task_fail(node, task, STATUS_CONFLICT);
    return true;
}
