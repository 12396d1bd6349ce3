/* node_strong_restore.c: applies a value from a backup to a strong key, inside a Paxos round. The
 * request comes from node_restore_row.c (docs/internals/order.md#backups). */
#include "files.h"
#include "node_strong_impl.h"

/* Returns whether the first entry is the one that the etcd listener writes on any first request. */
static bool has_etcd_mark(const struct table *table)
{
    return table->entry_count > 0 && slice_equal(table->entries[0].name, slice_of("", 1));
}

/* Returns the revision from which etcd clients count (etcd_revision.c), or 0. */
static uint64_t etcd_origin(const struct table *table)
{
    return has_etcd_mark(table) && table->entries[0].value.size > 0 ? table->entries[0].created : 0;
}

/* A table without entries counts as absent: its row only remains for watchers. So does one with
 * only the etcd mark. */
static bool archived_is_absent(const struct crdt_object *object)
{
    SCRATCH struct table table;

    return crdt_object_is_dead(object, 0) ||
           (object->values[0].kind == CRDT_TABLE && table_read(object->values[0].body, &table) &&
            (table.entry_count == 0 || (table.entry_count == 1 && has_etcd_mark(&table))));
}

/* Returns whether the key holds what the restore of an older backup wrote. */
static bool archived_follows(const struct op *op, const struct crdt_order *order)
{
    return crdt_order_origin(order) != order->revision &&
           crdt_order_origin(order) <= op->kv.archived.revision;
}

/* Returns whether the key is a table with a lease that does not come from an older backup. */
static bool archived_meets_lease(const struct op *op, const struct crdt_object *object,
                                 const struct crdt_order *order)
{
    uint64_t restored = archived_follows(op, order) ? crdt_order_origin(order) : 0;

    return !crdt_object_is_dead(object, 0) && object->values[0].kind == CRDT_TABLE &&
           table_last_renewal(object->values[0].body) > restored;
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
    if (!slice_equal(node_created_holder(present), holder) && !archived_follows(op, order))
        return SAVED_KEPT;
    if (value->kind != CRDT_TABLE && archived_meets_lease(op, object, order))
        return SAVED_KEPT;
    if (op->kv.archived.replaces)
        return NULL;
    if (crdt_order_origin(order) == op->kv.archived.revision ||
        (present->kind == value->kind && present->expires == value->expires &&
         slice_equal(present->meta, value->meta) && slice_equal(present->body, value->body)))
        return SAVED_SAME;
    if (value->kind != CRDT_TOMBSTONE && archived_is_absent(object))
        return NULL;
    if (op->kv.archived.is_foreign)
        return SAVED_KEPT;
    /* An archived table would also remove the entries that it does not have. */
    if (present->kind == CRDT_TABLE && value->kind == CRDT_TABLE && !archived_follows(op, order))
        return SAVED_KEPT;
    return crdt_order_origin(order) > op->kv.archived.revision ? SAVED_KEPT : NULL;
}

/* The same for a lock, which gets here only in a `together` namespace. Its former holder must not
 * get it back, so the key must not have changed since, even in a row that was collected. */
static const char *archived_lock_refusal(const struct node *node, const struct node_task *task,
                                         const struct crdt_object *object,
                                         const struct crdt_order *order)
{
    uint64_t archived = task->op.kv.archived.revision;
    uint32_t partition = place_partition(node->place, task->hash_prefix);

    if (crdt_order_origin(order) == archived)
        return SAVED_SAME;
    return order->revision < archived && sync_ballot(node->sync, partition)->stamp < archived &&
                   crdt_object_is_dead(object, 0)
               ? NULL
               : SAVED_KEPT;
}

/* Returns whether a restored table keeps the leases that the key has now. Those of a backup are
 * used only in place of a table that is absent, such as in a new cluster. */
static bool archived_keeps_leases(const struct op *op, const struct crdt_object *object,
                                  const struct crdt_order *order)
{
    bool is_rollback = op->kv.archived.revision == order->revision;

    return is_rollback || archived_meets_lease(op, object, order) ||
           (!archived_is_absent(object) && !archived_follows(op, order));
}

/* Prepares an archived table for being written. Its events are dropped, because they do not lead
 * from what a watcher has seen to the restored state: every watcher must list the table again. */
static enum status archived_table(struct node *node, const struct node_task *task,
                                  const struct crdt_object *object, const struct crdt_order *order,
                                  struct crdt_value *value)
{
    SCRATCH struct table past, present, merged;
    bool is_table = !crdt_object_is_dead(object, 0) && object->values[0].kind == CRDT_TABLE;
    struct table *table = archived_keeps_leases(&task->op, object, order) ? &merged : &past;
    struct writer out;

    if (!table_read(value->body, &past) ||
        !table_read(is_table ? object->values[0].body : SLICE_NONE, &present))
        return STATUS_BAD;
    if (table == &merged && !table_restore(&past, &present, &merged))
        return STATUS_TOO_LARGE;
    if (has_etcd_mark(&present) && etcd_origin(&present) < etcd_origin(table)) {
        table->size = table->size - table->entries[0].value.size + present.entries[0].value.size;
        table->entries[0] = present.entries[0]; /* a later origin would lower the revisions */
    }
    if (etcd_origin(table) > task->coord.next.stamp)
        return STATUS_MISDATED;
    if (is_table)
        table_restamp(table, &present, task->coord.next.stamp);
    table->compacted = task->coord.next.stamp;
    table->event_count = 0;
    out = effects_writer(node->fx, table_encoded_max(table));
    table_write(table, &out);
    value->body = writer_done(&out);
    value->body_size = (uint32_t)value->body.size;
    return STATUS_OK;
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

/* Keeps the time at which a bucket's versioning began. If it moved to the time of the restore, all
 * versions that other APIs have written would become the one version `null`. */
static void archived_keep_versioning(struct node *node, const struct op *op,
                                     const struct crdt_object *object, struct crdt_value *value)
{
    struct result_value present;
    struct writer out;

    if (!slice_equal(op->key, slice_text(FILE_VERSIONING_KEY)) || crdt_object_is_dead(object, 0))
        return;
    node_value_show(object->values, &present);
    out = effects_writer(node->fx, value->body.size);
    write_slice(&out, value->body);
    file_versioning_pin(out.data, out.size,
                        file_versioning_since(present.body, present.modified_ms));
    value->body = writer_done(&out);
}

/* Returns whether `--replace` overwrites a newer value or deletion. */
static bool archived_undoes(const struct op *op, const struct crdt_order *order)
{
    return op->kv.archived.replaces && (uint8_t)op->kv.archived.type != CRDT_TABLE &&
           crdt_order_origin(order) > op->kv.archived.revision;
}

/* Makes a restored object a new S3 version, if the key has a history. With its old id, it would
 * replace the version that has this id now. One that replaces a newer object is modified now, or a
 * cache would take its copy of that object for current. */
static void archived_renew_version(struct node *node, const struct op *op,
                                   const struct crdt_object *object, const struct crdt_order *order,
                                   struct crdt_value *value)
{
    bool undoes = archived_undoes(op, order);
    struct writer out;

    if (order->revision <= 1 || value->meta.size == 0 ||
        !(undoes || node_history_is_set(node, op->ns)) ||
        (object->value_count > 0 && slice_equal(object->values[0].meta, value->meta)))
        return;
    out = effects_writer(node->fx, value->meta.size);
    file_meta_drop_version(value->meta, undoes ? node_wall_ms(node) : 0, &out);
    value->meta = writer_done(&out);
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
    if (value.meta.size > op->kv.meta.size && value.meta.size > META_GIVEN_MAX)
        return STATUS_BAD;
    refusal = value.kind == CRDT_TABLE && table_is_lock(value.body)
                  ? archived_lock_refusal(node, task, object, order)
                  : archived_refusal(op, &value, object, order);
    if (refusal) {
        node_task_answer(task, slice_text(refusal), revision);
        return STATUS_NOT_MODIFIED;
    }
    if ((op->condition & CONDITION_MATCH) && order->revision != op->kv.archived.revision)
        return STATUS_PRECONDITION; /* a rollback has compared another revision */
    archived_keep_versioning(node, op, object, &value);
    archived_renew_version(node, op, object, order, &value);
    status =
        value.kind == CRDT_TABLE ? archived_table(node, task, object, order, &value) : STATUS_OK;
    if (status != STATUS_OK)
        return status;
    if (node_strong_lacks_space(node, task))
        return STATUS_NO_SPACE;
    status = crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, revision, &value);
    task->coord.adds_data = task->coord.is_created = status == STATUS_OK;
    /* A value that has replaced a newer one counts as newer still. Otherwise a plain restore would
     * bring the replaced one back. */
    bytes_store_u64(answer + CRDT_RESTORED_SIZE, archived_undoes(op, order)
                                                     ? crdt_order_origin(order) + 1
                                                     : op->kv.archived.revision);
    node_task_answer(task, slice_of(answer, sizeof(answer)), revision);
    return status;
}
