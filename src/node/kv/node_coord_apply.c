/* node_coord_apply.c: applies a write to the decoded object of its row, at the coordinator. It
 * checks the condition and the type, and gives the new value a dot. node_coord.c reads the object
 * beforehand, and replicates it afterwards. */
#include "node_request_impl.h"
#include "gc/node_gc.h"
#include "quota/node_quota.h"
#include "table.h"

/* Returns a causal context that covers only `dot`. */
static const struct crdt_context *coord_context_of(struct node *node, struct dot dot)
{
    node->context.vector_count = 0;
    node->context.dot_count = 1;
    node->context.dots[0] = dot;
    return &node->context;
}

/* Replaces all values, or only `old`, by a copy of `old` with the task's expiry. */
static enum status coord_copy(struct node *node, struct node_task *task, struct crdt_object *object,
                              const struct crdt_value *old, bool replaces_all)
{
    struct crdt_value value = {.kind = CRDT_VALUE, .body = old->body, .body_size = old->body_size};
    struct writer meta = effects_writer(node->fx, CRDT_COPY_MARK_SIZE + old->meta.size);
    const struct crdt_context *context =
        replaces_all ? NULL : coord_context_of(node, (struct dot){old->actor, old->stamp});
    uint64_t above = crdt_object_stamp_max(object);
    struct dot dot;

    if (node_session_above(node, &task->op, &above) != STATUS_OK)
        return STATUS_SESSION;
    dot = task->coord.dot = node_actor_dot(node, task, above);
    crdt_copy_mark(object, old, replaces_all, dot.actor, &meta);
    write_slice(&meta, crdt_copy_meta(old));
    value.meta = writer_done(&meta);
    value.expires = task->coord.expires =
        task->coord.is_second ? old->expires : node_expiry(node, &task->op);
    node_created_keep(node, old, &value, 0);
    return crdt_object_write(object, context, dot.actor, dot.stamp, &value);
}

/* Changes the expiry of a value and of its siblings. They are not discarded, because one may be a
 * write in progress that is about to replace the others. `at` is the winner's index in `seen`. */
static enum status coord_retime(struct node *node, struct node_task *task,
                                struct crdt_object *object, const struct crdt_object *seen,
                                uint16_t at)
{
    unsigned count = seen->value_count;
    enum status status = STATUS_OK;
    struct crdt_value *values;

    if (!node_object_is_split(seen))
        return coord_copy(node, task, object, &seen->values[at], true);
    values = effects_alloc(node->fx, count * sizeof(*values)); /* `seen` may be `object` */
    memcpy(values, seen->values, count * sizeof(*values));
    for (unsigned i = 1; i <= count && status == STATUS_OK; i++) /* the winner is the last */
        if (values[(at + i) % count].kind == CRDT_VALUE)
            status = coord_copy(node, task, object, &values[(at + i) % count], false);
    return status;
}

/* Takes back the first write of a task, because the key has another type. That is possible only if
 * the write has replaced no value. */
static enum status coord_retract(struct node *node, struct node_task *task,
                                 struct crdt_object *object, uint64_t above)
{
    const struct crdt_context *first = coord_context_of(node, task->coord.dot);

    task->coord.is_retracted = true;
    task->coord.dot = node_actor_dot(node, task, above);
    return crdt_object_write(object, first, task->coord.dot.actor, task->coord.dot.stamp,
                             &(struct crdt_value){.kind = CRDT_TOMBSTONE});
}

/* Adds the copies of the values in node->context to it. Returns a value of `object` that the
 * context then covers, or NULL. */
static const struct crdt_value *coord_cover_copies(struct node *node,
                                                   const struct crdt_object *object)
{
    struct crdt_context *context = &node->context;
    const struct crdt_value *found = NULL;

    array_each (const struct crdt_value, value, object->values, object->value_count) {
        struct dot dot = crdt_copy_original(value);
        const struct crdt_value original = {.actor = dot.actor, .stamp = dot.stamp};

        if (!crdt_context_covers(context, value) && crdt_context_covers(context, &original) &&
            context->dot_count < OBJECT_VALUES_MAX)
            context->dots[context->dot_count++] = (struct dot){value->actor, value->stamp};
        if (value->kind != CRDT_TOMBSTONE && crdt_context_covers(context, value))
            found = value;
    }
    return found;
}

/* Decodes the task's causal context into node->context. Returns false if it is not valid. That of a
 * record is this peer's own, and comes from a quorum read that `object` may lack. */
static bool coord_read_context(struct node *node, const struct node_task *task,
                               const struct crdt_object *object)
{
    struct crdt_scope scope = {node->founding.hash_seed, task->op.ns, task->op.key};

    return crdt_context_decode(task->op.kv.context, &scope, &node->context) == STATUS_OK &&
           (task->kind == TASK_RECORD ||
            crdt_context_guard(&node->context, object, node->clock.last) == STATUS_OK);
}

/* Writes a plain value or a tombstone. `seen` is `object` as clients see it. */
static enum status coord_replace(struct node *node, struct node_task *task,
                                 struct crdt_object *object, const struct crdt_object *seen,
                                 uint64_t above)
{
    const struct op *op = &task->op;
    struct crdt_context *context = NULL;
    struct crdt_value value = {.kind = op->kind == OP_PUT ? CRDT_VALUE : CRDT_TOMBSTONE};
    enum status status;
    uint16_t at = 0;

    (void)crdt_object_winner(seen, &at);
    if (op->kv.context.size) {
        context = &node->context;
        if (!coord_read_context(node, task, object))
            return STATUS_CONTEXT;
        if (op->kv.bulk != BULK_NO)
            (void)coord_cover_copies(node, object);
        if (crdt_context_stamp_max(context) > above)
            above = crdt_context_stamp_max(context);
    }
    if (!context && (op->condition & CONDITION_MATCH) && !(op->condition & CONDITION_EXCLUSIVE) &&
        seen->values[at].kind != CRDT_COUNTER) {
        /* If-Match names one value, so its siblings stay. A counter's totals are not siblings. */
        context = &node->context;
        crdt_context_of_shown(seen, at, context);
    }
    if (op->kind == OP_DELETE && object->value_count == 0 && !context &&
        task->away.abandoned.limit == 0)
        return STATUS_MISSING;
    if (op->kind == OP_PUT) {
        const struct crdt_value *old = task->coord.is_created ? NULL : &seen->values[at];

        value.body = op->kv.body;
        value.body_size = (uint32_t)op->kv.body.size;
        if (!node_keep_apply(node, op, old, &value))
            return STATUS_TOO_LARGE;
        node_created_keep(node, old, &value,
                          value.expires ? node_value_expiry(node, op->ns, node_wall_ms(node)) : 0);
        task->coord.expires = value.expires;
    } else {
        status = node_update_removal(node, op, object, context, &value.body);
        if (status != STATUS_OK)
            return status;
        value = crdt_value_of_removal(value.body);
        if (node_op_is_purge(op) && value.body.size == 0)
            value.expires = CRDT_PURGED;
    }
    task->coord.dot = node_actor_dot(node, task, above);
    status =
        crdt_object_write(object, context, task->coord.dot.actor, task->coord.dot.stamp, &value);
    if (status == STATUS_OK)
        status = node_fence_replace(node, task, object);
    return status == STATUS_OK && node_op_is_purge(op)
               ? crdt_object_note_purge(object, task->coord.dot.stamp)
               : status;
}

/* Completes a conditional write whose earlier attempt has stored `own`. That attempt may not be
 * chosen, and could still lose to a higher ballot, so the value is written under the present one.
 */
static enum status coord_resume(struct node *node, struct node_task *task,
                                struct crdt_object *object, struct crdt_value own, uint64_t above)
{
    const struct crdt_context *context = coord_context_of(node, (struct dot){own.actor, own.stamp});

    task->coord.is_created |= (task->op.condition & CONDITION_ABSENT) != 0;
    task->coord.expires = own.kind == CRDT_TOMBSTONE ? 0 : own.expires;
    task->coord.dot = node_actor_dot(node, task, above);
    return crdt_object_write(object, context, task->coord.dot.actor, task->coord.dot.stamp, &own);
}

/* Returns the actor of a key's backdated tombstones. It has 47 bits, so it is not a reserved one.
 */
static uint64_t coord_evictor(const struct node *node, const struct op *op)
{
    struct hash16 hash = hash_key(node->founding.hash_seed, op->ns, op->key);

    return bytes_load_u64(hash.bytes + 8) >> 17 | 1;
}

/* Evicts a plain value of an eventual key. */
static enum status coord_evict(const struct node *node, struct node_task *task,
                               struct crdt_object *object)
{
    task->coord.dot.actor = coord_evictor(node, &task->op);
    return crdt_object_evict(object, &task->coord.dot) ? STATUS_OK : STATUS_PRECONDITION;
}

/* Deletes the values that a job has observed, and writes nothing if they have been replaced
 * (docs/internals/deletion.md#deletion-jobs). */
static enum status coord_delete_observed(struct node *node, struct node_task *task,
                                         struct crdt_object *object, const struct crdt_object *seen,
                                         uint64_t above)
{
    struct op *op = &task->op;
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, op->key};
    const struct crdt_context *context = &node->context;
    const struct crdt_value *old;
    enum status status;
    uint64_t date;

    if (crdt_context_decode(op->kv.context, &scope, &node->context) != STATUS_OK)
        return STATUS_CONTEXT;
    old = coord_cover_copies(node, seen);
    if (!old && !task->coord.is_read_done &&
        (context->vector_count > 0 ||
         !crdt_object_covers(object, context->dots, context->dot_count))) {
        node_space_require_quorum(node, op); /* this replica may have missed the values */
        return STATUS_TYPE;                  /* which makes the caller read, and try again */
    }
    task->coord.is_created = !old;
    if (!old)
        return STATUS_MISSING;
    if (op->kv.only_type)
        return node_update_apply(node, task, object, above);
    date = crdt_copy_date(old);
    status = coord_replace(node, task, object, seen, above);
    if (status == STATUS_OK && node_space_is_lww(node, op->ns, op->key))
        crdt_object_backdate(object, (struct dot){coord_evictor(node, op), date});
    return status;
}

/* Returns whether a request would delete a lock that a client holds. */
static bool coord_ends_lock(const struct op *op, const struct crdt_object *seen)
{
    return op->kind == OP_DELETE && op->kv.bulk != BULK_WITH_LOCKS &&
           crdt_object_types(seen) == 1u << CRDT_TABLE && table_is_lock(seen->values[0].body);
}

enum status node_coord_apply(struct node *node, struct node_task *task, struct crdt_object *object)
{
    const struct op *op = &task->op;
    const struct crdt_object *seen;
    enum status status;
    uint64_t above;
    uint16_t at;

    crdt_order_release(object);
    status = node_fence_raise(task, object);
    if (status != STATUS_OK)
        return status;
    seen = node_seen(node, op, object);
    above = crdt_object_stamp_max(object);

    if (node_session_above(node, op, &above) != STATUS_OK)
        return STATUS_SESSION;
    if (task->coord.is_second && (crdt_object_types(seen) & ~(1u << CRDT_VALUE)))
        return task->coord.is_created ? coord_retract(node, task, object, above) : STATUS_OK;
    if (task->coord.is_second) { /* clients may have read and replaced the first write */
        const struct crdt_value *own = crdt_copy_find(object, task->coord.dot);

        return own ? coord_copy(node, task, object, own, true) : STATUS_OK;
    }
    if (node_attempt_value(task, object))
        return coord_resume(node, task, object, *node_attempt_value(task, object), above);
    task->coord.is_created =
        !crdt_object_winner(seen, &at) || seen->values[at].kind == CRDT_TOMBSTONE;
    if (op->kv.retime && op->kv.once.stamp == 0 && crdt_object_types(seen) == 1u << CRDT_VALUE &&
        (op->kv.retime == RETIME_CURRENT || node_condition_holds(op, seen)))
        return coord_retime(node, task, object, seen, at);
    if (op->kv.retime == RETIME_CURRENT && task->coord.is_created)
        return STATUS_MISSING;
    if (!node_update_defers_condition(task) && !node_condition_holds(op, seen))
        return STATUS_PRECONDITION;
    if (coord_ends_lock(op, seen) || (op->kv.evicts && !node_evict_permits(node, op, object)))
        return STATUS_PRECONDITION;
    if (op->kv.evicts && op->kv.once.stamp == 0 && crdt_object_is_plain(object))
        return coord_evict(node, task, object);
    if (op->kv.returns_value && (op->kv.is_emptied || op->kv.has_removed || op->kv.only_type))
        status = node_sequencer_delete_root(node, task, seen);
    if (status != STATUS_OK)
        return status;
    if (op->kind == OP_DELETE && !op->kv.only_type && !op->kv.is_emptied &&
        (crdt_object_types(seen) & CRDT_ROOT_TYPES))
        return STATUS_TYPE; /* the edge removes what is in it first */
    if (op->kv.bulk != BULK_NO && op->kv.context.size > 0)
        return coord_delete_observed(node, task, object, seen, above);
    if (op->kind == OP_UPDATE || op->kv.only_type)
        return node_update_apply(node, task, object, above);
    if (op->kind == OP_PUT && (crdt_object_types(seen) & ~(1u << CRDT_VALUE)) != 0 &&
        !(op->kv.replaces_any && crdt_object_types(seen) == 1u << CRDT_REDIS))
        return STATUS_TYPE;
    return coord_replace(node, task, object, seen, above);
}
