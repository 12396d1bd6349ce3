/* node_update.c: changes of typed rows at their coordinator
 * (docs/internals/types.md#one-merge-function). What a type replaces is crdt's; here is what it
 * asks of the others and of the order of things.
 *
 *   simple type     row --nothing live here--> quorum read --+--> write
 *   element         quorum read of the root --> write it, if missing --> write the element
 *
 * A key gets its type with its first write, so a coordinator that finds nothing reads a quorum
 * first. It also does so for the root of a collection, whose delete it may have missed.
 *
 * Counters are committed here before any other owner hears of them. Totals that others have and we
 * forgot would be added to the next ones, which begin at the older. */
#include "node_request_impl.h"
#include "gc/node_gc.h"
#include "table.h"

_Static_assert((int)TYPE_VALUE == CRDT_VALUE && (int)TYPE_TOMBSTONE == CRDT_TOMBSTONE &&
                   (int)TYPE_SET == CRDT_SET && (int)TYPE_MAP == CRDT_MAP &&
                   (int)TYPE_COUNTER == CRDT_COUNTER && (int)TYPE_FLAG == CRDT_FLAG &&
                   (int)TYPE_REGISTER == CRDT_REGISTER && (int)TYPE_MVREGISTER == CRDT_MVREGISTER &&
                   (int)TYPE_HLL == CRDT_HLL && (int)TYPE_END == CRDT_END &&
                   (int)TYPE_TABLE == CRDT_TABLE && (int)TYPE_REDIS == CRDT_REDIS &&
                   TYPE_COUNT == CRDT_KIND_MAX + 1,
               "one numbering");

bool node_update_is_part(const struct node *node, uint8_t type, struct slice then,
                         struct slice other)
{
    if (type == TYPE_TABLE)
        return table_request_is_valid(then);
    return type == UPDATE_EDIT && (then.size == 0 || node->value_type->is_valid(then)) &&
           (other.size == 0 || node->value_type->is_valid(other));
}

/* Tells whether a transaction asks a key for something that it can be asked for. */
static bool update_is_asked(const struct node *node, struct slice body)
{
    struct txn_message ask;

    return txn_message_take(body, &ask) &&
           ((ask.step != TXN_TRY_LOCK && ask.step != TXN_LOCK && ask.step != TXN_APPLY &&
             ask.step != TXN_READ && ask.step != TXN_WAIT) ||
            node_update_is_part(node, ask.type, ask.then, ask.other));
}

bool node_update_is_sound(const struct node *node, const struct op *op)
{
    if (op->kind == OP_DELETE && op->kv.only_type >= TYPE_COUNT)
        return false;
    if (op->kind != OP_UPDATE || op->kv.is_multi_row)
        return true;
    if (op->kv.update == UPDATE_TXN)
        return !store_name_is_element(op->key) && update_is_asked(node, op->kv.body);
    if (op->kv.update == UPDATE_RESTORE || node_op_is_direct(op))
        return !store_name_is_element(op->key);
    if (op->kv.update == UPDATE_EDIT)
        return !store_name_is_element(op->key) && node->value_type->is_valid(op->kv.body);
    if (op->kv.update == UPDATE_TABLE)
        return !store_name_is_element(op->key) && table_request_is_valid(op->kv.body);
    if (store_name_is_element(op->key) && (op->kv.update == UPDATE_EXPIRY || op->kv.ttl_ms > 0))
        return false; /* a collection has many rows, and no time of its own */
    return (!store_name_is_element(op->key) || node_row_collection(op->key)) &&
           crdt_update_is_sound((enum crdt_kind)op->kv.update, op->kv.body);
}

/* --- an element and its head: while the head is looked at, the path is cut off op.key */

static void update_leave_root(struct node_task *task)
{
    task->op.key.size += task->coord.path_size;
    task->coord.path_size = 0;
    task->coord.is_root_sent |= task->coord.is_sent;
    task->coord.is_written = task->coord.is_read_done = task->coord.is_sent = false;
    blob_drop(&task->object);
}

/* Prepares a new attempt, which may be at another owner and needs the whole name again. A root that
 * was written here may not have reached a quorum. */
void node_update_reset(struct node_task *task)
{
    if (task->op.kind != OP_UPDATE || task->coord.path_size == 0)
        return;
    task->coord.is_behind_others |= task->coord.is_written;
    update_leave_root(task);
}

/* We coordinate: an element's collection is looked at first, once. */
void node_update_begin(const struct node *node, struct node_task *task)
{
    size_t size = store_name_key(task->op.key).size;

    if (task->op.kind != OP_UPDATE || size == task->op.key.size || task->coord.is_head_checked)
        return;
    task->coord.path_size = (uint16_t)(task->op.key.size - size);
    task->op.key.size = size;
    task->coord.root_deletes = node_sequencer_root_deletes(node, task);
}

/* An element that is written before its root is deleted is found by the scan after that. */
bool node_update_rechecks_root(struct node *node, struct node_task *task)
{
    if (!task->coord.is_head_checked || task->op.kv.update == UPDATE_REMOVE ||
        task->coord.root_deletes == node_sequencer_root_deletes(node, task))
        return false;
    task->coord.is_head_checked = task->coord.is_read_done = false;
    blob_drop(&task->object);
    node_task_pause_for(node, task, 0);
    return true;
}

bool node_update_defers_condition(const struct node_task *task)
{
    return task->coord.path_size > 0 && task->op.condition & CONDITION_ABSENT;
}

/* The head is there: on to the element. */
void node_update_element(struct node *node, struct node_task *task)
{
    ensure(task->op.kind == OP_UPDATE && task->coord.path_size > 0);
    update_leave_root(task);
    node_task_number(node, task); /* late answers about the head are none about the element */
    task->coord.is_head_checked = true;
    node_task_load(node, task);
}

/* The type the row at hand must have: that of the change, or of the collection. */
static enum crdt_kind update_type(const struct node_task *task)
{
    if (task->coord.path_size == 0)
        return (enum crdt_kind)task->op.kv.update;
    return (enum crdt_kind)task->op.key.data[task->op.key.size + 1];
}

enum node_update_next node_update_next(struct node *node, const struct node_task *task,
                                       enum status status, struct slice row)
{
    struct crdt_object *object = &node->object_c, *more = &node->object_b;
    unsigned types;

    if (task->op.kind != OP_UPDATE || task->coord.is_written || store_name_is_element(task->op.key))
        return UPDATE_WRITE;
    if ((status != STATUS_OK && status != STATUS_MISSING) ||
        crdt_object_decode(status == STATUS_OK ? row : SLICE_NONE, object) != STATUS_OK ||
        crdt_object_decode(blob_slice(task->object), more) != STATUS_OK ||
        crdt_object_merge(object, more) != STATUS_OK)
        return UPDATE_WRITE; /* which will say why not */
    (void)crdt_object_expire(object, node_wall_ms(node));
    types = crdt_object_types(object);
    if (!task->coord.is_read_done &&
        (types == 0 || task->coord.is_behind_others ||
         (task->coord.path_size > 0 && node_space_needs_quorum(node, &task->op))))
        return UPDATE_READ;
    if (task->coord.path_size == 0)
        return UPDATE_WRITE;
    /* Elements can also be removed if the root was deleted meanwhile, or the key has two types. */
    if (task->op.kv.update == UPDATE_REMOVE && (types == 0 || types & 1u << update_type(task)))
        return UPDATE_ELEMENT;
    /* A root that only this peer is known to have is written again, or a delete would miss it. */
    if (task->coord.is_read_done && (!task->coord.is_settled || crdt_object_types(more) != types))
        return UPDATE_WRITE;
    return types == 1u << update_type(task) ? UPDATE_ELEMENT : UPDATE_WRITE;
}

/* --- the write */

/* Decodes the client's context, which was issued for the row or for its collection. It is also
 * checked before the root is written, so that an invalid one creates no empty collection. */
static enum status update_context(struct node *node, const struct node_task *task,
                                  const struct crdt_object *object)
{
    const struct op *op = &task->op;
    struct crdt_scope scope = {node->founding.hash_seed, op->ns,
                               slice_of(op->key.data, op->key.size + task->coord.path_size)};

    if (crdt_context_decode(op->kv.context, &scope, &node->context) != STATUS_OK) {
        scope.key = store_name_key(op->key);
        if (crdt_context_decode(op->kv.context, &scope, &node->context) != STATUS_OK)
            return STATUS_CONTEXT;
    }
    return task->coord.path_size > 0 ? STATUS_OK
                                     : crdt_context_guard(&node->context, object, node->clock.last);
}

/* DELETE ?type=: all values of one type, where a partition left several. */
static void update_of_type(const struct crdt_object *object, unsigned type,
                           struct crdt_context *context)
{
    context->vector_count = context->dot_count = 0;
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind == type)
            context->dots[context->dot_count++] =
                (struct dot){object->values[i].actor, object->values[i].stamp};
}

static const struct crdt_context UPDATE_NOTHING; /* a context that replaces no value */

/* Returns a dot above `above` and above all writes in the object. */
static struct dot update_dot(struct node *node, struct node_task *task,
                             const struct crdt_object *object, uint64_t above)
{
    uint64_t newest = crdt_object_stamp_max(object);

    return node_actor_dot(node, task, newest > above ? newest : above);
}

/* Makes the body of a delete's tombstone. PRECONDITION: the context is older than a counter, so it
 * is unknown how much the client has seen. */
enum status node_update_removal(struct node *node, const struct op *op,
                                const struct crdt_object *object,
                                const struct crdt_context *context, struct slice *removal)
{
    struct writer out = effects_writer(node->fx, CRDT_REMOVAL_SIZE(object));

    if (!crdt_counter_removal(object, context, node_wall_ms(node), &out) &&
        op->kv.context.size > 0 && !op->kv.only_type)
        return STATUS_PRECONDITION;
    *removal = writer_done(&out);
    return STATUS_OK;
}

/* Writes a tombstone with a removal beside a counter, unless the removal is empty. */
static enum status update_write_removal(struct node *node, struct node_task *task,
                                        struct crdt_object *object, const struct writer *removal)
{
    struct crdt_value tombstone = crdt_value_of_removal(writer_done(removal));
    struct dot dot;

    if (tombstone.body.size == 0)
        return STATUS_OK;
    dot = update_dot(node, task, object, 0);
    return crdt_object_write(object, &UPDATE_NOTHING, dot.actor, dot.stamp, &tombstone);
}

static enum status update_remove_expired(struct node *node, struct node_task *task,
                                         struct crdt_object *object)
{
    struct writer out;

    if (!crdt_counter_has_expired(object, node_wall_ms(node)))
        return STATUS_OK;
    out = effects_writer(node->fx, CRDT_REMOVAL_SIZE(object));
    (void)crdt_counter_removal(object, &UPDATE_NOTHING, node_wall_ms(node), &out);
    return update_write_removal(node, task, object, &out);
}

/* Lists the present totals in a removal that takes effect when the counter expires. */
static enum status update_remove_at_expiry(struct node *node, struct node_task *task,
                                           struct crdt_object *object)
{
    struct writer out = effects_writer(node->fx, CRDT_REMOVAL_SIZE(object));

    crdt_counter_pending(object, &out);
    return update_write_removal(node, task, object, &out);
}

/* What the change left lives as long as the op says. */
static enum status update_end(struct node *node, struct node_task *task, struct crdt_object *object,
                              uint64_t above)
{
    struct crdt_update update = {.type = CRDT_END,
                                 .wall_ms = node_wall_ms(node),
                                 .expires = task->coord.expires = node_expiry(node, &task->op)};
    enum status status = update.expires ? update_remove_at_expiry(node, task, object) : STATUS_OK;

    if (status != STATUS_OK)
        return status;
    task->coord.dot = update_dot(node, task, object, above);
    return crdt_object_update(object, NULL, &task->coord.dot, &update,
                              effects_alloc(node->fx, CRDT_UPDATE_ROOM));
}

/* Returns whether a HyperLogLog that exists already accounts for all elements of an update. */
static bool update_is_counted(struct node *node, const struct node_task *task,
                              const struct crdt_object *object)
{
    SCRATCH struct crdt_hll before, after;
    struct reader in = reader_over(task->op.kv.body);

    crdt_hll_of_object(&before, node_seen(node, &task->op, object));
    after = before;
    while (reader_left(&in) > 0)
        crdt_hll_add(&after, node->founding.hash_seed, read_slice(&in, read_u16(&in)));
    return !task->coord.is_created && memcmp(&before, &after, sizeof(before)) == 0;
}

/* With RETIME_READ, etags[0] is the expiry that the client has read. The entity tag of a counter
 * would not do as a condition, because each increment changes it. */
static bool update_expiry_has_changed(struct node *node, const struct op *op,
                                      const struct crdt_object *object)
{
    const struct crdt_object *seen = op->kv.retime ? node_seen(node, op, object) : NULL;
    uint16_t at;

    return seen && crdt_object_winner(seen, &at) && seen->values[at].expires != op->etags[0];
}

/* Puts the task's change into `object`, stamped above `above`. OK, or why it is refused. */
enum status node_update_apply(struct node *node, struct node_task *task, struct crdt_object *object,
                              uint64_t above)
{
    const struct op *op = &task->op;
    struct crdt_update update = {.type = update_type(task),
                                 .arg = op->kv.body,
                                 .seed = node->founding.hash_seed,
                                 .wall_ms = node_wall_ms(node)};
    struct crdt_context *context = NULL;
    enum status status = STATUS_OK;

    if (update_expiry_has_changed(node, op, object))
        return STATUS_PRECONDITION;
    if (op->kind == OP_UPDATE && (update.type == CRDT_COUNTER || update.type == CRDT_END))
        status = update_remove_expired(node, task, object);
    if (status != STATUS_OK)
        return status;
    if (update.type == CRDT_END)
        return update_end(node, task, object, above);
    if (op->kind == OP_DELETE) {
        context = &node->context;
        update_of_type(object, op->kv.only_type, context);
        update.type = CRDT_TOMBSTONE;
    } else if (op->kv.context.size) {
        context = task->coord.path_size == 0 ? &node->context : NULL;
        status = update_context(node, task, object);
    }
    if (task->coord.path_size || op->kind == OP_DELETE)
        update.arg = SLICE_NONE;
    if (status == STATUS_OK && update.type == CRDT_TOMBSTONE)
        status = node_update_removal(node, op, object, context, &update.removal);
    if (status != STATUS_OK)
        return status;
    task->coord.is_unchanged = update.type == CRDT_HLL && update_is_counted(node, task, object);
    task->coord.dot = update_dot(node, task, object, above);
    /* A root that node_roots.c restores was concurrent with any value that the key has now. */
    if (task->kind == TASK_RECORD && (update.type == CRDT_SET || update.type == CRDT_MAP))
        return crdt_object_write(object, &UPDATE_NOTHING, task->coord.dot.actor,
                                 task->coord.dot.stamp, &(struct crdt_value){.kind = update.type});
    status = crdt_object_update(object, context, &task->coord.dot, &update,
                                effects_alloc(node->fx, CRDT_UPDATE_ROOM));
    if (status == STATUS_OK && task->coord.path_size == 0) /* other elements need the root */
        status = node_fence_replace(node, task, object);
    return status == STATUS_OK && op->kind == OP_UPDATE && op->kv.ttl_ms > 0 &&
                   !task->coord.path_size
               ? update_end(node, task, object, 0)
               : status;
}

/* The head of an object, to tell the edge which types stand in the way. */
struct slice node_update_head_of(struct node *node, struct crdt_object *object)
{
    size_t size;
    struct writer out;

    (void)crdt_object_expire(object, node_wall_ms(node));
    crdt_object_strip(object);
    size = crdt_object_size(object);
    out = effects_writer(node->fx, size);
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    return writer_done(&out);
}

/* --- counters */

/* The sequenced delete of a root commits first too, or it could overtake a field's increment. */
bool node_update_commits_first(const struct node_task *task)
{
    return (op_is_update(&task->op, UPDATE_COUNTER) && task->coord.path_size == 0) ||
           (task->op.kv.is_emptied && task->op.kv.returns_value && task->coord.is_written);
}

void node_update_commit(struct node *node, struct node_task *task, const struct hash16 *before)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status = STATUS_UNREACHABLE;

    ensure(task->coord.is_written && task->object);
    if (!task->coord.counted)
        task->coord.counted = blob_take(task->object);
    node_sloppy_request(node, task, &request, owners);
    if (quorum_is_possible(&request))
        status = node_write_object(node, task, blob_slice(task->object), &node->object_a, before);
    if (status != STATUS_OK) {
        node_task_fail(node, task, status);
        return;
    }
    node_task_go(task, STEP_COMMIT);
    task->coord.is_sent = true; /* from now on it may be stored */
}

/* Our own copy is durable, or not; only then the others may see it. */
void node_update_committed(struct node *node, struct node_task *task, enum status status)
{
    ensure(task->step == STEP_COMMIT);
    if (status == STATUS_OK) {
        if (node_coord_put(node, task)) /* else it will spread: the outcome is unknown */
            node_local_stored(node, task, STATUS_OK);
        return;
    }
    task->coord.is_sent = status != STATUS_NO_SPACE;
    node_task_fail(node, task, status);
}
