/* node_strong_table.c: applies a request to a table (table.h). One row holds the whole table, so
 * the request is an ordinary change of one key. */
#include "node_strong_impl.h"
#include "table.h"

void node_strong_table_replay(struct node_task *task, const struct crdt_once *known)
{
    struct writer reply = writer_local(32);

    table_reply_repeated(known->revision, known->is_created, &reply);
    node_task_answer(task, writer_done(&reply), known->revision);
}

/* An empty table is deleted if its last entry belonged to a lease, as those of locks do. Otherwise
 * it stays, because watchers must learn that the last entry was removed. */
static bool table_is_disposable(const struct table *table)
{
    return table->entry_count == 0 && table->lease_count == 0 &&
           (table->event_count == 0 || table->events[table->event_count - 1].entry.lease != 0);
}

/* Writes a table, or a tombstone for a disposable one so that its revisions keep increasing. */
static enum status table_put(struct node *node, const struct node_task *task,
                             struct crdt_object *object, struct table *table)
{
    const struct dot *dot = &task->coord.next;
    struct crdt_value value = {.kind = CRDT_TOMBSTONE};

    if (!table_is_disposable(table)) {
        struct writer out = effects_writer(node->fx, table_encoded_max(table));

        table_write(table, &out);
        value.kind = CRDT_TABLE;
        value.body = writer_done(&out);
        value.body_size = (uint32_t)value.body.size;
    }
    if (task->coord.is_quiet) { /* clients see no change, so the revision stays */
        value.actor = object->values[0].actor;
        value.stamp = object->values[0].stamp;
        object->values[0] = value;
        return STATUS_OK;
    }
    return crdt_object_write(object, NULL, dot->actor, dot->stamp, &value);
}

bool node_strong_table_admits(const struct crdt_object *object, struct slice request)
{
    return crdt_object_types(object) != 1u << CRDT_TABLE ||
           table_admits(object->values[0].body, request);
}

enum status node_strong_table(struct node *node, struct node_task *task, struct crdt_object *object)
{
    SCRATCH struct table table;
    unsigned types = crdt_object_types(object);
    uint64_t revision = task->coord.next.stamp;
    struct table_reply parsed;
    struct writer reply;
    uint32_t events;
    bool is_changed;

    if (types & ~(1u << CRDT_TABLE))
        return STATUS_TYPE;
    if (!table_read(types ? object->values[0].body : SLICE_NONE, &table))
        return STATUS_CORRUPT;
    table.latest = crdt_object_stamp_max(object);
    if (!types) /* only the revision of the deletion is known, or not even that if it is 1 */
        table.compacted = table.latest > 1 ? table.latest : revision - 1;
    node_leases_elapsed(node, task, &table);
    events = table.event_count;
    reply = effects_writer(node->fx, table_reply_max(&table, task->op.kv.body));
    is_changed = table_change(&table, task->op.kv.body, revision, &reply);
    task->coord.is_quiet = types && table.event_count == events && !table_is_disposable(&table);
    task->coord.is_created =
        table_reply_open(writer_done(&reply), &parsed) && parsed.outcome == TABLE_THEN;
    if (parsed.outcome == TABLE_FULL)
        metric_add(&node->metrics, METRIC_TABLES_FULL, 1);
    node_task_answer(task, writer_done(&reply), parsed.revision ? parsed.revision : revision);
    return is_changed ? table_put(node, task, object, &table) : STATUS_NOT_MODIFIED;
}
