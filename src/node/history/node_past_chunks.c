/* node_past_chunks.c: finishes the read of a past value. Like a read of the present, it returns a
 * large collection with the contents of its chunks, unless they exceed VALUE_INLINED_MAX.
 *
 * task->object is the root, past->rows has the names of missing chunks, and past->results those
 * that were read, as name | size u32 | contents. */
#include "node_past_impl.h"

static void chunks_inline(struct node *node, struct node_task *task);

static bool chunks_find(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    struct past *past = context;
    struct reader in = reader_over(buffer_slice(&past->results));

    while (reader_left(&in) > 0) {
        struct slice known = read_slice(&in, CHUNK_NAME_SIZE);

        *bytes = read_slice(&in, read_u32(&in));
        if (memcmp(known.data, name, CHUNK_NAME_SIZE) == 0)
            return true;
    }
    *bytes = SLICE_NONE;
    if (past->rows.size == 0 && !buffer_append(&past->rows, name, CHUNK_NAME_SIZE))
        past->status = STATUS_MEMORY;
    return false;
}

static void chunks_heard(struct node *node, struct node_task *child,
                         const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);
    struct crdt_object *chunk = &node->object_a;
    struct writer out;
    uint16_t at;

    node_task_end(node, child);
    if (!task || node_past_fails(node, task))
        return;
    if (crdt_object_decode(outcome->object, chunk) != STATUS_OK ||
        !crdt_object_winner(chunk, &at) || chunk->values[at].kind != CRDT_VALUE) {
        node_task_fail(node, task, STATUS_NO_HISTORY); /* the horizon has passed it, or a purge */
        return;
    }
    out = buffer_writer(&task->past->results, CHUNK_NAME_SIZE + 4 + chunk->values[at].body.size);
    if (!out.data) {
        node_task_fail(node, task, STATUS_MEMORY);
        return;
    }
    write_bytes(&out, task->past->rows.data, CHUNK_NAME_SIZE);
    write_u32(&out, chunk->values[at].body_size);
    write_slice(&out, chunk->values[at].body);
    task->past->results.size += out.size;
    chunks_inline(node, task);
}

static void chunks_inline(struct node *node, struct node_task *task)
{
    struct chunk_store store = {.read = chunks_find, .context = task->past};
    struct value_call call = node_value_call(node, 0);
    struct crdt_object *root = &node->object_a;
    struct op op = node_past_op(task, OP_GET);
    uint8_t name[CHUNK_ROW_MAX];
    struct blob *shown;

    if (crdt_object_decode(blob_slice(task->object), root) != STATUS_OK)
        ensure_unreachable(); /* node_past_finish */
    call.chunks = &store;
    task->past->rows.size = 0;
    if (node->value_type->inline_chunks(&call, &root->values[0].body, VALUE_INLINED_MAX) ==
        STATUS_COLD) {
        if (node_past_fails(node, task))
            return;
        op.key = chunk_row(task->op.key, task->past->rows.data, name);
        op.kv.past = PAST_LAST_VALUE;
        op.at = task->op.at;
        node_past_child(node, task, &op, chunks_heard, 0);
        return;
    }
    root->values[0].body_size = (uint32_t)root->values[0].body.size;
    shown = node_object_blob(root);
    effects_hold_blob(node->fx, shown);
    node_finish(node, task, &(struct node_outcome){.object = blob_slice(shown)});
}

void node_past_finish(struct node *node, struct node_task *task, struct slice object)
{
    if (task->op.kv.keeps_chunks || crdt_object_decode(object, &node->object_a) != STATUS_OK ||
        !node_value_has_chunks(node, &node->object_a)) {
        node_finish(node, task, &(struct node_outcome){.object = effects_keep(node->fx, object)});
        return;
    }
    if (task->object)
        effects_hold_blob(node->fx, task->object); /* `object` may point into it */
    task->object = blob_keep(object);
    chunks_inline(node, task);
}
