/* node_pause.c: what people tell the jobs of a peer through any other: a deletion ends, pauses or
 * goes on; so do, all together, the moves for which this peer takes rows from others. It is not
 * kept: a restart goes on with the moves, and knows nothing of the deletion. */
#include "node_admin_impl.h"

void node_jobs_told(struct node *node, const struct message_jobs *told)
{
    if (told->ends)
        node_erase_cancel(node);
    switch ((enum job_order)told->order) {
    case JOB_DELETION_PAUSES:
    case JOB_DELETION_RUNS:
        node_erase_pause(node, told->order == JOB_DELETION_PAUSES);
        break;
    case JOB_MOVES_PAUSE:
    case JOB_MOVES_RUN:
        node->are_moves_paused = told->order == JOB_MOVES_PAUSE && node_jobs_can_pause(node);
        heap_set(&node->timers, &node->sync_timer.in_timers, node->now); /* its pace changes */
        break;
    case JOB_NO_ORDER:
        break;
    }
}
