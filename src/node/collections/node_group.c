/* node_group.c: one request that is work on many rows. The edge keeps a parent; each row is a
 * child, an ordinary task that is coordinated here or forwarded like any other, so rows are written
 * side by side and the committer gathers them into one batch.
 *
 *   OP_UPDATE, many   FIELDS --> LIST: a child per change; the first runs alone, and makes the root
 *                     \-- a field to remove --> SWEEP --> LIST
 *   OP_DELETE         SWEEP --> LAST: the root --> SWEEP, which only looks for survivors
 *                     \-- with a context --> SWEEP for survivors --> LAST, if there are none
 *   OP_COLLECTION     HEAD --> PAGE ...                                   (node_collect.c)
 *   OP_LIST           VALUES ...                                          (node_values.c)
 *   OP_ERASE          ERASE ...                                           (node_erase.c)
 *
 * A sweep reads the rows below a path page by page and removes what it has observed; whoever adds
 * meanwhile is not observed and stays. It fails as a whole when one row fails, and a repeat goes on
 * where it ended, because what is removed is not observed again. */
#include "node_collections_impl.h"

#define GROUP_BYTES_MAX (8u << 20) /* names or rows gathered */

/* Frees a group. The outcomes of its remaining children are ignored. */
static void node_group_free(struct node_group *group)
{
    buffer_close(&group->names);
    buffer_close(&group->after);
    buffer_close(&group->rows);
    blob_drop(&group->head);
    blob_drop(&group->token);
    blob_drop(&group->hiding);
    *group = (struct node_group){.number = group->number + 1};
}

/* Makes a task the parent of a group. False: none is free. */
static bool group_start(struct node *node, struct node_task *parent)
{
    struct node_group *group = NULL;

    ensure(parent->step == STEP_GROUP && parent->leads == 0);
    for (unsigned i = 0; i < NODE_GROUPS_MAX && !group; i++)
        if (!node->state.groups->items[i].parent)
            group = &node->state.groups->items[i];
    if (!group)
        return false;
    *group = (struct node_group){.number = group->number, .parent = parent};
    buffer_init(&group->names, GROUP_BYTES_MAX);
    buffer_init(&group->after, ROW_NAME_SIZE_MAX);
    buffer_init(&group->rows, parent->op.kind == OP_ERASE ? ERASE_PLAN_MAX : GROUP_BYTES_MAX * 4);
    parent->leads = (uint8_t)(group - node->state.groups->items + 1);
    if (node_op_is_write(&parent->op) && parent->op.retry_text.size == 0)
        node_idempotency_name(node, parent);
    /* A deleted collection counts as absent until an element is removed. */
    group->sum.is_created = parent->op.kind == OP_DELETE && !parent->op.kv.has_removed;
    group->stage = parent->op.kind == OP_COLLECTION ? GROUP_HEAD
                   : parent->op.kind == OP_DELETE   ? GROUP_SWEEP
                   : parent->op.kind == OP_ERASE    ? GROUP_ERASE
                   : parent->op.kind == OP_LIST     ? GROUP_VALUES
                                                    : GROUP_FIELDS;
    if (group->stage == GROUP_FIELDS)
        node_fields_begin(node, group);
    node_group_run(node, group);
    return true;
}

void node_group_begin(struct node *node, struct node_task *parent)
{
    ensure(parent->kind == TASK_CLIENT && parent->leads == 0);
    node_task_go(parent, STEP_GROUP);
    parent->coord.path_size = 0;
    heap_set(&node->timers, &parent->timer.in_timers, parent->deadline);
    if (!list_is_empty(&node->state.groups->queue) || !group_start(node, parent))
        list_push_back(&node->state.groups->queue, &parent->in_load);
}

bool node_group_next(struct node *node)
{
    struct list *first = node->state.groups->queue.next;

    if (list_is_empty(&node->state.groups->queue))
        return false;
    list_remove(first);
    if (group_start(node, list_entry(first, struct node_task, in_load)))
        return true;
    list_push_front(&node->state.groups->queue, first);
    return false;
}

/* The parent's task ends; children that are out answer to nobody. */
void node_group_end(struct node *node, struct node_task *parent)
{
    struct node_group *group = &node->state.groups->items[parent->leads - 1];

    ensure(parent->leads > 0 && group->parent == parent);
    parent->leads = 0;
    node_group_free(group);
}

/* Starts one child. False: all tasks are taken. */
bool node_group_child(struct node *node, struct node_group *group, const struct op *op)
{
    struct node_task *child = node_own_task(node, op, group->parent->deadline);

    ensure(group->is_running);
    if (!child)
        return false;
    if (group->parent->op.session.size > 0 && op->session.size == 0)
        node_space_require_quorum(node, &child->op); /* a token cannot list all rows */
    node_task_child(child, node_group_heard, group->number,
                    (uint32_t)(group - node->state.groups->items));
    group->open++;
    if (op->kind == OP_DELETE && op->kv.is_multi_row && op->kv.only_type)
        node_group_begin(node, child); /* its coordinator would delete only the root */
    else
        node_task_begin(node, child);
    return true;
}

/* An op of the parent's for one row. */
struct op node_group_op(const struct node_group *group, enum op_kind kind)
{
    const struct op *parent = &group->parent->op;
    struct op op = {.kind = kind,
                    .consistency = parent->consistency,
                    .sloppy = parent->sloppy,
                    .ns = parent->ns,
                    .key = parent->key,
                    .at = parent->at,
                    .writer = parent->writer,
                    .trace = parent->trace};

    if (node_op_is_write(&op))
        op.kv.context = parent->kind == OP_ERASE ? parent->erase.context : parent->kv.context;
    if (node_op_is_write(&op) && parent->kind == OP_DELETE)
        op.kv.returns_value = parent->kv.returns_value;
    return op;
}

/* --- what children answer */

/* The route of the first row is told; of the others, who failed: some row was done twice, perhaps.
 */
static void group_route(struct node_outcome *sum, const struct node_outcome *row)
{
    bool is_first = sum->route_count == 0;

    for (uint8_t i = 0; i < row->route_count; i++) {
        bool is_known = !is_first && !(row->route[i].roles & ROLE_FAILED);

        for (uint8_t k = 0; k < sum->route_count && !is_known; k++)
            is_known = sum->route[k].id8 == row->route[i].id8 &&
                       sum->route[k].roles == row->route[i].roles;
        if (!is_known && sum->route_count < ROUTE_MAX)
            sum->route[sum->route_count++] = row->route[i];
    }
}

/* Returns whether the delete of a listed key has found something to remove. An unsettled key may be
 * absent, and any key may have been written again. */
static bool group_has_deleted(const struct op *op, const struct node_outcome *outcome)
{
    if (op->kv.context.size > 0)
        return !outcome->is_created && outcome->total > 0;
    return !outcome->is_created || op->kv.is_multi_row;
}

static void group_sum(struct node_group *group, const struct op *op,
                      const struct node_outcome *outcome)
{
    struct node_outcome *sum = &group->sum;

    sum->is_repeat |= outcome->is_repeat;
    if (group->stage == GROUP_ERASE && group->parent->op.key.size == 0 &&
        outcome->status == STATUS_PRECONDITION) {
        group->hidden_count += op->kv.context.size == 0; /* otherwise the key has been rewritten */
        return;
    }
    if (outcome->status == STATUS_OK) {
        /* The sequencer of the root decides whether the delete counts the key. */
        if (op->kind == OP_DELETE && op->kv.returns_value &&
            (op->kv.is_emptied || group->stage == GROUP_ERASE))
            sum->is_created = outcome->is_created || (!op->kv.has_removed && outcome->total == 0);
        else if (group->stage == GROUP_SWEEP && !group->is_root_sent && node_op_is_write(op) &&
                 outcome->total > 0)
            sum->is_created &= outcome->is_created;
        group->is_root_gone |= group->is_root_sent && op->kind == OP_DELETE;
        if (group->stage != GROUP_ERASE || group->parent->op.key.size > 0 ||
            group_has_deleted(op, outcome))
            group->oks += op->kind == OP_UPDATE ||
                          (op->kind == OP_DELETE && group->parent->op.kind != OP_UPDATE);
        if (group->stage == GROUP_FIELDS)
            return; /* the reply describes the writes */
        if (outcome->total > 0) {
            if (sum->total == 0 || outcome->acks < sum->acks)
                sum->acks = outcome->acks;
            sum->required = outcome->required;
            sum->total = outcome->total;
        }
        group_route(sum, outcome);
        return;
    }
    /* Rows that were never written do not spread, as OUTCOME_PARTIAL would promise. */
    if (outcome->outcome > sum->outcome)
        sum->outcome = outcome->outcome == OUTCOME_PARTIAL ? OUTCOME_UNKNOWN : outcome->outcome;
    if (sum->status != STATUS_OK)
        return;
    sum->status = outcome->status;
    sum->absent_count = outcome->absent_count;
    memcpy(sum->absent, outcome->absent, sizeof(sum->absent));
    sum->required = outcome->required;
    sum->total = outcome->total;
    if (outcome->status == STATUS_TYPE)
        group->head = blob_keep(outcome->object);
}

/* Tells the outcome of all; the parent's task ends. */
static void group_finish(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;
    struct node_outcome outcome = group->sum;

    if (node_erase_takes_over(node, group))
        return;
    outcome.object = effects_copy(node->fx, blob_slice(group->head));
    if (group->stage == GROUP_FIELDS && group->row_count == 0) {
        outcome.outcome = OUTCOME_NOT_STORED;
    } else if (outcome.status != STATUS_OK && parent->op.kind != OP_COLLECTION && group->oks > 0) {
        outcome.outcome = OUTCOME_UNKNOWN;
        /* an answer below 500 would say that nothing was applied */
        if (outcome.status == STATUS_TYPE || outcome.status == STATUS_OVERFLOW ||
            outcome.status == STATUS_CONTEXT || outcome.status == STATUS_SIBLING_LIMIT ||
            outcome.status == STATUS_TOO_LARGE || outcome.status == STATUS_PRECONDITION) {
            outcome.cause = outcome.status;
            outcome.status = STATUS_UNKNOWN_OUTCOME;
        }
    } else if (outcome.status == STATUS_OK) {
        outcome.outcome = OUTCOME_NONE;
    }
    node_group_end(node, parent);
    node_finish(node, parent, &outcome);
}

/* Time is up. What is out may still happen. */
void node_group_expired(struct node *node, struct node_task *parent)
{
    struct node_group *group = &node->state.groups->items[parent->leads - 1];

    if (group->stage == GROUP_ERASE) { /* its next turn has come */
        node_group_run(node, group);
        return;
    }
    if (group->sum.status == STATUS_OK)
        group->sum.status = STATUS_DEADLINE;
    if (node_op_is_write(&parent->op))
        group->sum.outcome = OUTCOME_UNKNOWN;
    group_finish(node, group);
}

/* Returns whether a delete has failed on a set or map. A strong namespace has one only if it was
 * created during the switch to strong, and also refuses deletes of other types, such as files. */
static bool group_found_root(struct node *node, const struct op *op,
                             const struct node_outcome *outcome)
{
    return op->kind == OP_DELETE && outcome->status == STATUS_TYPE &&
           (!node_space_is_strong(node, op->ns, op->key) ||
            (!op->kv.only_type &&
             crdt_object_decode_head(outcome->object, &node->object_c) == STATUS_OK &&
             (crdt_object_types(&node->object_c) & CRDT_ROOT_TYPES)));
}

bool node_group_intercepts(struct node *node, struct node_task *task,
                           const struct node_outcome *outcome)
{
    unsigned types = 0;

    if (task->leads) { /* it ran out of time, or never began */
        node_group_end(node, task);
        return false;
    }
    if (!group_found_root(node, &task->op, outcome) || (task->done && !task->op.kv.is_multi_row))
        return false;
    if (crdt_object_decode_head(outcome->object, &node->object_c) == STATUS_OK)
        types = crdt_object_types(&node->object_c);
    task->is_mixed = types != 1u << CRDT_SET && types != 1u << CRDT_MAP;
    node_group_begin(node, task);
    return true;
}

struct node_group *node_group_of(struct node *node, const struct node_task *child)
{
    struct node_group *group = &node->state.groups->items[child->part];

    ensure(child->done == node_group_heard);
    return group->parent && group->number == child->parent ? group : NULL;
}

/* The completion function of a group's children. */
void node_group_heard(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome)
{
    struct node_group *group = node_group_of(node, child);
    struct op op = child->op; /* its slices end with the task */

    if (outcome->page && outcome->status == STATUS_OK)
        node_group_scanned(node, child, &(struct result){.scan = *outcome->page});
    node_task_end(node, child);
    if (!group)
        return;
    ensure(group->open > 0);
    group->open--;
    group_sum(group, &op, outcome);
    if (group->is_observing)
        node_observe_extend(node, group);
    if (group->is_observing && op.kind == OP_GET && outcome->status == STATUS_OK)
        node_observe_root(node, group, outcome->object);
    if (group->stage == GROUP_SWEEP && op.kind == OP_GET && outcome->status == STATUS_OK)
        group->is_last = node_record_is_done(node, outcome->object);
    if (group->stage == GROUP_FIELDS && op.kind == OP_GET && outcome->status == STATUS_OK)
        node_fields_record_read(node, group, outcome->object);
    if (group->stage == GROUP_VALUES && op.kind == OP_GET)
        node_values_read(node, group, &op, outcome);
    if (group->stage == GROUP_HEAD && outcome->status == STATUS_OK) {
        blob_drop(&group->head);
        group->head = blob_keep(outcome->object);
        blob_drop(&group->token);
        group->token = blob_keep(outcome->session);
    }
    node_group_run(node, group);
}

/* A sweep that only observes reads the root, instead of deleting it. */
static bool group_read_root(struct node *node, struct node_group *group)
{
    struct op op = node_group_op(group, OP_GET);

    op.kv.is_fresh = true;
    group->stage = GROUP_DONE;
    if (!node_group_child(node, group, &op))
        group->stage = GROUP_LAST;
    return false;
}

/* Does one thing that is due; false: there is none. */
static bool group_step(struct node *node, struct node_group *group)
{
    struct op last;

    if (group->sum.status != STATUS_OK || (!group->is_root_sent && node_erase_is_due(node, group)))
        return false;
    switch (group->stage) {
    case GROUP_FIELDS:
        return node_fields_step(node, group);
    case GROUP_LIST:
        return node_sweep_list(node, group);
    case GROUP_SWEEP:
        return node_sweep_step(node, group);
    case GROUP_LAST:
        if (group->is_observing)
            return group_read_root(node, group);
        last = node_sweep_last(node, group);
        last.kv.only_type = group->parent->op.kv.only_type;
        last.kv.bulk = group->parent->op.kv.bulk;
        last.kv.is_emptied = !last.kv.only_type;
        last.kv.has_removed = !group->sum.is_created;
        if (!node_group_child(node, group, &last))
            return false;
        /* An element that was added since the sweep would be left without a root. */
        group->stage = last.kv.returns_value || (last.kv.is_emptied && !group->parent->done)
                           ? GROUP_SWEEP
                           : GROUP_DONE;
        group->is_root_sent = group->is_checking = true;
        buffer_clear(&group->after, ROW_NAME_SIZE_MAX);
        return true;
    case GROUP_HEAD:
    case GROUP_PAGE:
        return node_collect_step(node, group);
    case GROUP_VALUES:
        return node_values_step(node, group);
    case GROUP_ERASE:
        return node_erase_step(node, group);
    case GROUP_DONE:
        return false;
    }
    ensure_unreachable();
}

/* Starts what can be started, and finishes when nothing is out any more. */
void node_group_run(struct node *node, struct node_group *group)
{
    uint32_t number = group->number;

    if (group->is_running)
        return; /* a child that ended at once: the loop below goes on */
    group->is_running = true;
    while (group_step(node, group))
        ;
    group->is_running = false;
    if (group->parent && group->number == number && group->open == 0 &&
        !node_collect_show(node, group) && !node_values_show(node, group) &&
        !node_erase_rests(node, group)) {
        if (group->sum.status == STATUS_OK && group->stage != GROUP_DONE &&
            (group->stage != GROUP_LIST || group->at < group->parent->op.kv.body.size))
            group->sum.status = STATUS_OVERLOAD; /* no child could be started */
        group_finish(node, group);
    }
}

static void groups_listed(struct node *node, struct node_task *child,
                          const struct quorum_output *page)
{
    struct node_group *group = child->done == node_group_heard ? node_group_of(node, child) : NULL;

    if (!group)
        return;
    group->is_last = !page->is_truncated;
    if (group->stage == GROUP_VALUES) {
        group->parent->op.list.cursor = node_list_cursor(node, child, page);
        node_values_listed(group, page);
    } else {
        node_erase_listed(group, page);
    }
}

static bool groups_open(struct node *node)
{
    list_init(&node->state.groups->queue);
    return true;
}

static void groups_close(struct node *node)
{
    for (unsigned i = 0; i < NODE_GROUPS_MAX; i++)
        node_group_free(&node->state.groups->items[i]);
}

const struct node_subsystem node_groups_subsystem = {.state_size = sizeof(struct node_groups),
                                                     .open = groups_open,
                                                     .close = groups_close,
                                                     .listed = groups_listed};
