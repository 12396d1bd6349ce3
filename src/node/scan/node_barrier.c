/* node_barrier.c: sends barriers before stored rows are read (docs/internals/log.md#barriers). In a
 * `together` namespace, an acknowledged write may so far exist only in the tail of the log. One
 * barrier after the start of a request is enough for all its attempts and children. */
#include "node_bulk_impl.h"
#include "token.h"

struct op node_barrier_op(struct slice ns)
{
    return (struct op){.kind = OP_UPDATE,
                       .consistency = CONSISTENCY_QUORUM,
                       .is_brief = true,
                       .ns = ns,
                       .key = slice_text(LOG_ANY_KEY),
                       .kv.update = UPDATE_BARRIER};
}

/* Returns whether a request still needs the barrier of a namespace. */
static bool barrier_is_needed(const struct node *node, const struct node_barrier *barrier,
                              const struct barrier_request *request, struct slice ns)
{
    uint32_t first, count;

    if (!node_space_is_together(node, ns) ||
        (request->app.size > 0 && !slice_equal(app_of(ns), request->app)))
        return false;
    node_space_partitions(node, ns, &first, &count);
    return first >= barrier->reach && first < request->until && first + count > request->from;
}

static void barrier_send(struct node *node, struct node_barrier *barrier,
                         const struct barrier_request *request, struct slice ns)
{
    struct op op = node_barrier_op(ns);
    struct node_task *child;

    if (barrier->status != STATUS_OK || !barrier_is_needed(node, barrier, request, ns))
        return;
    op.kv.closes = request->closes > HISTORY_ANY_TIME ? request->closes : 0;
    op.key = request->omits_later ? slice_text(LOG_PAST_KEY) : op.key;
    child = node_own_task(node, &op, request->deadline);
    if (!child) {
        barrier->status = STATUS_OVERLOAD;
        return;
    }
    node_task_child(child, request->done, request->parent, request->until);
    child->retry.is_enabled = true;
    barrier->open++;
    node_task_begin(node, child);
}

bool node_barrier_send(struct node *node, struct node_barrier *barrier,
                       const struct barrier_request *request)
{
    barrier->status = STATUS_OK;
    barrier->open = 1; /* so that a child that finishes at once is not the last one */
    if (request->ns.size > 0)
        barrier_send(node, barrier, request, request->ns);
    for (uint32_t i = 0;
         request->ns.size == 0 && node->classes != 0 && i < place_spaces_count(node->spaces); i++) {
        const struct space_record *space = place_spaces_at(node->spaces, i);

        barrier_send(node, barrier, request, slice_of(space->name, space->name_size));
    }
    return --barrier->open > 0;
}

bool node_barrier_heard(struct node *node, struct node_barrier *barrier, struct node_task *child,
                        const struct node_outcome *outcome)
{
    bool is_last = barrier && --barrier->open == 0;

    if (barrier && barrier->status == STATUS_OK && node_space_is_together(node, child->op.ns))
        barrier->status = outcome->status;
    if (is_last && barrier->status == STATUS_OK)
        barrier->reach = child->part;
    node_task_end(node, child);
    return is_last;
}

/* --- tasks */

static void barrier_resume(struct node *node, struct node_task *child,
                           const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);

    if (!node_barrier_heard(node, task ? &task->barrier : NULL, child, outcome))
        return;
    if (task->barrier.status == STATUS_OK)
        node_task_begin(node, task);
    else
        node_task_fail(node, task, task->barrier.status);
}

bool node_barrier_holds(struct node *node, struct node_task *task, uint32_t from, uint32_t until)
{
    struct barrier_request request = {.ns = task->op.ns,
                                      .from = from,
                                      .until = until,
                                      .closes = task->op.at,
                                      .omits_later =
                                          task->op.kind == OP_SCAN &&
                                          (task->op.scan.is_backup || task->op.scan.omits_later),
                                      .deadline = task->deadline,
                                      .done = barrier_resume,
                                      .parent = task->id};

    if (task->kind != TASK_CLIENT || node->classes == 0 || task->barrier.reach >= until)
        return false;
    if (node_barrier_send(node, &task->barrier, &request))
        node_task_go(task, STEP_BARRIER);
    else if (task->barrier.status != STATUS_OK)
        node_task_fail(node, task, task->barrier.status);
    else
        return false;
    return true;
}
