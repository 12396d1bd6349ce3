/* node_order.c: what requests for keys with one order ask of everybody else
 * (docs/internals/order.md): a name for each change, one owner who runs the rounds, and reads that
 * end in one. The rounds are in paxos/node_strong_round.c. */
#include "node_request_impl.h"

struct node_ids {
    uint64_t named;           /* timestamp of the latest id that this peer gave a strong write */
    struct list open_names;   /* tasks that have such an id, the oldest first */
    struct list open_directs; /* the same for requests whose ids are kept in a log */
    instant names_kept;       /* until then, others may request a change under one of these ids */
};

uint64_t node_order_next(struct node *node, uint64_t above)
{
    struct node_ids *ids = node->state.ids;

    return ids->named = crdt_clock_next(&node->clock, node->wall_ms,
                                        above > ids->named ? above : ids->named);
}

/* Tells whether a change is one that owners can agree on: of one value, by a majority. */
static bool order_admits(const struct op *op)
{
    return !store_name_is_element(op->key) && !op->kv.is_multi_row && op->sloppy != SLOPPY_YES &&
           op->consistency != CONSISTENCY_ONE &&
           (op->kind != OP_UPDATE || (op->kv.update != UPDATE_SET && op->kv.update != UPDATE_MAP &&
                                      op->kv.update != UPDATE_EXPIRY && op->kv.ttl_ms == 0));
}

/* Below which stamp rows need not remember changes of ours: those have been answered. A change with
 * an Idempotency-Key may be asked for again all the same, through any peer. */
static uint64_t order_over(struct node *node, const struct node_task *task)
{
    struct node_ids *ids = node->state.ids;

    if (node_op_is_direct(&task->op))
        return list_entry(ids->open_directs.next, struct node_task, in_named)->op.kv.once.stamp;
    if (task->op.idempotency.size > 0)
        ids->names_kept = node->now + INSTANT_MS(CRDT_ONCE_KEEP_MS);
    if (node->now < ids->names_kept || txn_is_record(task->op.ns)) /* that keeps other names */
        return 0;
    return list_entry(ids->open_names.next, struct node_task, in_named)->op.kv.once.stamp;
}

void node_order_name(struct node *node, struct node_task *task, uint64_t above)
{
    uint64_t collected =
        sync_ballot(node->sync, place_partition(node->place, task->hash_prefix))->stamp;

    above = above > collected ? above : collected; /* a clock may have been far ahead of ours */
    task->op.kv.once = (struct dot){node->actor, node_order_next(node, above)};
    list_remove(&task->in_named);
    list_push_back(node_op_is_direct(&task->op) ? &node->state.ids->open_directs
                                                : &node->state.ids->open_names,
                   &task->in_named);
    task->op.kv.over = order_over(node, task);
}

/* Returns whether a request removes a row that is never strong: a chunk, a retained version, or an
 * element of a set or map that was created during the switch to strong. */
static bool order_is_hidden(const struct op *op)
{
    return store_name_is_version(op->key) ||
           ((node_op_is_purge(op) || op->kind == OP_DELETE) && store_name_is_element(op->key));
}

bool node_order_is_late(const struct node *node, const struct node_task *task)
{
    return node_op_is_eventual_write(&task->op) && !order_is_hidden(&task->op) &&
           (task->kind == TASK_CLIENT || task->kind == TASK_OP) &&
           node_space_is_strong(node, task->op.ns, store_name_key(task->op.key));
}

/* Gives a change its name, before anybody makes it. ONE_ORDER, NO_ORDER: such keys know no such
 * change. LAYOUT: whoever sent it has not heard that they have an order.
 *
 * A write may be under way when they are given one. What owners have of it then may become the
 * first version, under the name of its dot (crdt_order_adopt). So that is its name. */
enum status node_order_begin(struct node *node, struct node_task *task)
{
    bool is_written = task->coord.is_written && task->coord.dot.stamp != 0;

    if (task->kind == TASK_OP && task->op.kv.once.stamp != 0 && !node_is_ordered(node, task->op.ns))
        return STATUS_LAYOUT; /* this cell still takes eventual writes, which a round would lose */
    if (!node_order_is_late(node, task))
        return task->kind == TASK_CLIENT && node_op_is_write(&task->op) &&
                       task->op.kv.once.stamp == 0 &&
                       (node_op_is_edit(&task->op) || task->op.kv.fence.stamp ||
                        task->op.kv.needs_strong)
                   ? STATUS_NO_ORDER
                   : STATUS_OK;
    if (task->kind == TASK_OP && !is_written)
        return STATUS_LAYOUT;
    if (!order_admits(&task->op))
        return STATUS_ONE_ORDER;
    if (is_written)
        task->op.kv.once = task->coord.dot;
    else
        node_order_name(node, task, 0);
    task->op.kv.is_again |= is_written;
    task->coord.is_written = task->coord.is_read_done = false;
    blob_drop(&task->object);
    return STATUS_OK;
}

void node_order_note(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    struct crdt_object *object = &node->object_a;
    SCRATCH struct crdt_order order;

    if (task->kind == TASK_RECORD || crdt_object_decode(done->object, object) != STATUS_OK ||
        !crdt_order_is_closed(object))
        return;
    crdt_order_open(object, &order);
    task->coord.first.is_known = true;
    task->coord.first.revision = order.revision;
    task->coord.first.lock = order.lock;
}

/* Tells whether a read has to end in a round: owners show different versions, none as yet, one
 * whose time is up, one that a transaction is about to replace, or one that is read with its pages.
 * The check for orphaned chunks always does, and so does a read that closes the key. */
bool node_order_is_open(struct node *node, const struct node_task *task,
                        const struct quorum_output *done)
{
    struct crdt_object *object = &node->object_a;

    if (task->op.kind != OP_GET || task->op.consistency == CONSISTENCY_ONE ||
        !node_space_is_strong(node, task->op.ns, task->op.key))
        return false;
    return !done->is_settled || task->kind == TASK_RECORD || task->op.kv.closes != 0 ||
           (crdt_object_decode(done->object, object) == STATUS_OK &&
            (crdt_order_is_locked(object) || crdt_order_is_before(object) ||
             node_value_has_chunks(node, object) ||
             (!crdt_object_is_dead(object, 0) && crdt_object_is_dead(object, node_wall_ms(node)))));
}

static bool ids_open(struct node *node)
{
    list_init(&node->state.ids->open_names);
    list_init(&node->state.ids->open_directs);
    return true;
}

const struct node_subsystem node_ids_subsystem = {
    .state_size = sizeof(struct node_ids), .open = ids_open, .peer_lost = node_forward_lost};
