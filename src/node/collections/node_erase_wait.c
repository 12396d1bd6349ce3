/* node_erase_wait.c: who waits for a deletion. A peer runs one at a time (node_erase.c).
 *
 *   a client that wants to hear of the end      FLUSHDB: refused while another one runs
 *   a set or map that one request could not     up to ERASE_WAITING_MAX, one after the other; its
 *   delete while another deletion runs          client was told that it goes on */
#include "node_collections_impl.h"

void node_erase_begin(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status = node_erase_start(node, op, asker)};

    if (outcome.status != STATUS_OK)
        (void)node_reply_client(node, op, asker, &outcome);
}

static void wait_show(struct node *node, struct result *result, struct result_job *job)
{
    job->name = job->of = node->config.name;
    result->jobs.items = job;
    result->jobs.count = 1;
}

void node_erase_tell(struct node *node, const struct node_group *group, enum job_state state)
{
    const struct node_task *task = group->parent;
    struct node_outcome outcome = {.status = state == JOB_DONE        ? STATUS_OK
                                             : state == JOB_CANCELLED ? STATUS_CLOSED
                                                                      : STATUS_UNREACHABLE,
                                   .is_created = group->sum.is_created,
                                   .is_repeat = group->sum.is_repeat || task->op.erase.is_repeat};
    struct result_job *job = effects_alloc(node->fx, sizeof(*job));

    if (!task->is_cancelled && node_erase_job(node, job))
        wait_show(node, node_reply_client(node, &task->op, task->ticket, &outcome), job);
}

void node_erase_goes_on(struct node *node, const struct node_task *task, bool is_later)
{
    static const struct node_outcome begun = {.status = STATUS_OK};
    struct result_job *job = effects_alloc(node->fx, sizeof(*job));
    struct result *result = node_reply_client(node, &task->op, task->ticket, &begun);

    if (is_later || !node_erase_job(node, job))
        *job = (struct result_job){
            .kind = JOB_DELETE,
            .state = is_later ? JOB_WAITING : JOB_RUNNING,
            .about = node_erase_about(&task->op, effects_alloc(node->fx, JOB_ABOUT_MAX))};
    wait_show(node, result, job);
}

bool node_erase_later(struct node *node, const struct op *op, ticket asker)
{
    struct node_erase_queue *queue = node->state.erase_queue;

    ensure(queue->count <= ERASE_WAITING_MAX);
    if (queue->count == ERASE_WAITING_MAX ||
        !node_op_keep(&queue->ops[queue->count], &queue->memory[queue->count], op))
        return false;
    queue->askers[queue->count] = asker;
    queue->count++;
    return true;
}

/* Starts the oldest queued deletion if none is running. */
static void node_erase_next(struct node *node)
{
    struct node_erase_queue *queue = node->state.erase_queue;

    if (queue->count == 0 || node->state.erase->task ||
        node_erase_start(node, &queue->ops[0], queue->askers[0]) != STATUS_OK)
        return; /* in a second again */
    blob_drop(&queue->memory[0]);
    queue->count--;
    for (uint32_t i = 0; i < queue->count; i++) {
        queue->ops[i] = queue->ops[i + 1];
        queue->memory[i] = queue->memory[i + 1];
        queue->askers[i] = queue->askers[i + 1];
    }
}

/* Frees the queued deletions. */
static void node_erase_forget(struct node *node)
{
    while (node->state.erase_queue->count > 0)
        blob_drop(&node->state.erase_queue->memory[--node->state.erase_queue->count]);
}

const struct node_subsystem node_erase_queue_subsystem = {.state_size =
                                                              sizeof(struct node_erase_queue),
                                                          .close = node_erase_forget,
                                                          .tick = node_erase_next};
