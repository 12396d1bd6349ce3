/* node_strong_restore.c: applies a value from a backup to a strong key, inside a Paxos round. The
 * request comes from node_restore.c (docs/internals/order.md#backups). */
#include "node_strong_impl.h"
#include "table.h"

/* No client can write more metadata. A row needs the rest for its Paxos state. */
#define RESTORED_META_MAX (META_SIZE_MAX - 256u)

/* A table without entries counts as absent: its row only remains for watchers. So does one with
 * only the entry named by a zero byte, which the etcd listener writes on any first request. */
static bool archived_is_absent(const struct crdt_object *object)
{
    SCRATCH struct table table;

    return crdt_object_is_dead(object, 0) ||
           (object->values[0].kind == CRDT_TABLE && table_read(object->values[0].body, &table) &&
            (table.entry_count == 0 ||
             (table.entry_count == 1 && slice_equal(table.entries[0].name, slice_of("", 1)))));
}

/* Returns the answer if the key is to be left alone, or NULL if `value` is to be written. */
static const char *archived_refusal(const struct op *op, const struct crdt_value *value,
                                    const struct crdt_object *object,
                                    const struct crdt_order *order)
{
    const struct crdt_value *present = object->values;
    struct slice holder =
        node_created_holder(&(struct crdt_value){.kind = CRDT_VALUE, .meta = op->kv.meta});

    if (crdt_object_is_dead(object, 0))
        return value->kind == CRDT_TOMBSTONE ? SAVED_SAME : NULL;
    if (present->kind == CRDT_TABLE && table_is_lock(present->body))
        return SAVED_KEPT;
    /* A key that has changed its Consul lock stays, unless it comes from an older backup. */
    if (!slice_equal(node_created_holder(present), holder) &&
        (crdt_order_origin(order) == order->revision ||
         crdt_order_origin(order) > op->kv.archived.revision))
        return SAVED_KEPT;
    if (op->kv.archived.replaces)
        return NULL;
    if (crdt_order_origin(order) == op->kv.archived.revision ||
        (present->kind == value->kind && present->expires == value->expires &&
         slice_equal(present->meta, value->meta) && slice_equal(present->body, value->body)))
        return SAVED_SAME;
    if (value->kind != CRDT_TOMBSTONE && archived_is_absent(object))
        return NULL;
    return crdt_order_origin(order) > op->kv.archived.revision ? SAVED_KEPT : NULL;
}

/* Drops the events of an archived table. They do not lead from what a watcher has seen to the
 * restored state, so every watcher must list the table again. False: `value` is not a table. */
static bool archived_drop_events(struct node *node, struct crdt_value *value, uint64_t revision)
{
    SCRATCH struct table table;
    struct writer out;

    if (!table_read(value->body, &table))
        return false;
    table.compacted = revision;
    table.event_count = 0;
    out = effects_writer(node->fx, table_encoded_max(&table));
    table_write(&table, &out);
    value->body = writer_done(&out);
    value->body_size = (uint32_t)value->body.size;
    return true;
}

/* A restore never grants a Consul lock. As after any release, the namespace's TTL then starts. */
static void archived_adopt_lock(struct node *node, const struct op *op,
                                const struct crdt_object *object, struct crdt_value *value)
{
    static const struct crdt_value absent = {.kind = CRDT_TOMBSTONE};
    bool was_held = node_created_holder(value).size > 0;

    node_created_restore(node, crdt_object_is_dead(object, 0) ? &absent : object->values, value);
    if (was_held && value->kind == CRDT_VALUE && value->expires == 0 &&
        node_created_holder(value).size == 0)
        value->expires = node_value_expiry(node, op->ns, node_wall_ms(node));
}

enum status node_strong_restore(struct node *node, struct node_task *task,
                                struct crdt_object *object, const struct crdt_order *order)
{
    const struct op *op = &task->op;
    struct crdt_value value = {.kind = (uint8_t)op->kv.archived.type,
                               .expires = op->kv.expires_ms,
                               .meta = op->kv.meta,
                               .body = op->kv.body,
                               .body_size = (uint32_t)op->kv.body.size};
    uint8_t answer[CRDT_RESTORED_SIZE + 8] = CRDT_RESTORED;
    uint64_t revision = task->coord.next.stamp;
    const char *refusal;
    enum status status;

    if (value.expires > CRDT_EXPIRES_MAX || !crdt_value_is_sound(&value, false))
        return STATUS_BAD;
    task->coord.is_created = false;
    archived_adopt_lock(node, op, object, &value);
    if (value.meta.size > op->kv.meta.size && value.meta.size > RESTORED_META_MAX)
        return STATUS_BAD;
    refusal = archived_refusal(op, &value, object, order);
    if (refusal) {
        node_task_answer(task, slice_text(refusal), revision);
        return STATUS_NOT_MODIFIED;
    }
    if ((op->condition & CONDITION_MATCH) && order->revision != op->kv.archived.revision)
        return STATUS_PRECONDITION; /* a rollback has compared another revision */
    if (value.kind == CRDT_TABLE && !archived_drop_events(node, &value, revision))
        return STATUS_BAD;
    if (node_strong_lacks_space(node, task))
        return STATUS_NO_SPACE;
    status = crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, revision, &value);
    task->coord.adds_data = task->coord.is_created = status == STATUS_OK;
    bytes_store_u64(answer + CRDT_RESTORED_SIZE, op->kv.archived.revision);
    node_task_answer(task, slice_of(answer, sizeof(answer)), revision);
    return status;
}
