/* node_strong_all.c: writes to strong keys with consistency=all. The Paxos round finishes when a
 * majority has accepted, so a slow replica delays no other request. Such a write then waits for the
 * remaining acknowledgements of the same accept phase. */
#include "node_strong_impl.h"

static bool all_is_needed(const struct node_task *task)
{
    return node_task_runs(task) && node_op_is_write(&task->op) && node_op_needs_all(&task->op);
}

bool node_strong_lacks_replica(struct node *node, struct node_task *task)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;

    if (!node_op_needs_all(&task->op) ||
        !(node_op_is_write(&task->op) || node_space_is_together(node, task->op.ns)))
        return false;
    node_coord_request(node, task, &request, owners);
    return !quorum_is_possible(&request);
}

bool node_strong_succeeds_at_all(const struct node_task *task)
{
    return all_is_needed(task) &&
           (task->coord.verdict == STATUS_OK || task->coord.verdict == STATUS_MISSING);
}

bool node_strong_awaits_all(struct node *node, struct node_task *task,
                            const struct quorum_output *done)
{
    if (!node_strong_succeeds_at_all(task) || done->acks == done->total)
        return false;
    task->coord.accept_id = done->id;
    list_push_back(&node->state.strong->awaiting_all, &task->in_load);
    return true;
}

void node_strong_spread(struct node *node, const struct quorum_output *spread)
{
    struct node_outcome outcome = {.acks = spread->acks,
                                   .required = spread->total,
                                   .total = spread->total,
                                   .route = {{.id8 = node->self, .roles = ROLE_COORD}},
                                   .route_count = 1};
    struct list accepted;

    list_init(&accepted);
    list_each_safe (struct node_task, other, &node->state.strong->awaiting_all, in_load) {
        if (other->coord.accept_id == spread->id) {
            list_remove(&other->in_load);
            list_push_back(&accepted, &other->in_load);
        }
    }
    if (spread->acks < spread->total) {
        outcome.status = STATUS_DEADLINE;
        outcome.outcome = OUTCOME_PARTIAL;
        outcome.is_final = true;
    }
    for (uint8_t i = 0; i < spread->role_count; i++) {
        node_outcome_lacks(&outcome, spread->roles[i].id8);
        if (spread->roles[i].status == STATUS_NO_SPACE)
            outcome.status = STATUS_NO_SPACE;
    }
    list_drain (struct node_task, task, &accepted, in_load) {
        if (outcome.status == STATUS_OK)
            node_strong_reply_to(node, task, &outcome);
        else
            node_finish(node, task, &outcome);
    }
}
