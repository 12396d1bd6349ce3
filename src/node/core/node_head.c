/* node_head.c: large rows that need not be read. Who merges a newer value into a row, or asks
 * whether two copies are the same, needs dots and sizes; the bytes of the values, a megabyte
 * perhaps, are of interest only where some of them stay. So of large rows the head is remembered:
 *
 *   size of the object u32 | its head (crdt_object_strip)
 */
#include "node_core_impl.h"

static void head_note(struct node *node, struct slice row_key, struct slice bytes)
{
    struct crdt_object *object = &node->object_c;
    struct writer out;
    struct blob *head;

    if (bytes.size <= STORE_RECENT_MAX || node->ports.store.is_immediate ||
        crdt_object_decode(bytes, object) != STATUS_OK)
        return;
    crdt_object_strip(object);
    head = blob_new(4 + crdt_object_size(object));
    if (!head)
        return;
    out = writer_over(head->data, head->size);
    write_u32(&out, (uint32_t)bytes.size);
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    store_recent_put_head(node->recent, row_key, head);
    blob_drop(&head);
}

void node_head_stored(struct node *node, struct slice row_key, struct blob *record)
{
    struct slice bytes;

    if (!record) {
        store_recent_drop(node->recent, row_key);
        return;
    }
    bytes = blob_slice(record);
    store_recent_put(node->recent, row_key, record);
    if (bytes.size > STORE_RECORD_HEADER)
        head_note(node, row_key,
                  slice_of(bytes.data + STORE_RECORD_HEADER, bytes.size - STORE_RECORD_HEADER));
}

/* Reads what a task has found, a head as the object it would be without its bytes. */
enum status node_head_decode(const struct node_task *task, struct slice row,
                             struct crdt_object *object)
{
    enum status status;

    if (!task->old.headed)
        return crdt_object_decode(row, object);
    status = crdt_object_decode_head(row, object);
    object->is_head = false;
    return status;
}

/* Tells whether the task comes to the same end with the head in node->object_c as with all of it:
 * no value of the row stays, or the asker has the same. */
static bool head_is_enough(struct node *node, const struct node_task *task)
{
    const struct crdt_object *ours = &node->object_c;
    struct crdt_object *theirs = &node->object_b;
    struct hash16 digest;

    if (task->kind == TASK_CLIENT || task->kind == TASK_OP)
        return task->op.kind == OP_PUT && task->op.kv.context.size == 0 && !task->object &&
               node_task_merges(task) && !crdt_object_has_removal(ours);
    if (task->kind == TASK_PUT)
        return crdt_object_decode(task->op.kv.body, theirs) == STATUS_OK &&
               crdt_object_succeeds(theirs, ours);
    digest = crdt_object_digest(ours);
    return task->kind == TASK_GET && memcmp(&digest, &task->digest, sizeof(digest)) == 0;
}

/* Gives a task the row it needs, of a large one the head where that is enough. Status as of
 * node_row_get. */
enum status node_head_row(struct node *node, struct node_task *task, struct slice row_key,
                          struct slice *object)
{
    bool is_committed = !store_pending_get(node->pending, row_key);
    struct blob *head = is_committed ? store_recent_head(node->recent, row_key) : NULL;
    enum status status;

    if (head) {
        struct reader in = reader_over(blob_slice(head));

        task->old.headed = read_u32(&in);
        *object = read_slice(&in, reader_left(&in));
        if (node_head_decode(task, *object, &node->object_c) == STATUS_OK &&
            head_is_enough(node, task)) {
            effects_hold_blob(node->fx, blob_take(head));
            return STATUS_OK;
        }
    }
    task->old.headed = 0;
    status = node_row_get(node, row_key, node_task_merges(task), object);
    if (status == STATUS_OK && is_committed && !head)
        head_note(node, row_key, *object);
    return status;
}
