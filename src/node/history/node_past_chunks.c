/* node_past_chunks.c: finishes the read of a past value. Like a read of the present, it returns a
 * large collection with the contents of its chunks, unless they exceed VALUE_INLINED_MAX.
 *
 * task->object is the root, and past->rows has a struct past_chunk for each of its chunks. Their
 * contents are in past->results. */
#include "node_past_impl.h"

#define CHUNKS_OPEN_MAX 8u /* reads in flight, each of which needs a second task */

struct past_chunk {
    uint8_t name[CHUNK_NAME_SIZE];
    size_t at, size; /* in past->results */
};

static void chunks_run(struct node *node, struct node_task *task);

static struct past_chunk *chunks_at(const struct past *past, size_t offset)
{
    return (struct past_chunk *)(void *)(past->rows.data + offset);
}

static bool chunks_want(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    struct past *past = context;
    struct past_chunk chunk = {};

    memcpy(chunk.name, name, CHUNK_NAME_SIZE);
    if (!buffer_append(&past->rows, &chunk, sizeof(chunk)))
        past->status = STATUS_MEMORY;
    *bytes = SLICE_NONE;
    return false;
}

/* The chunks are requested in the same order as by chunks_want. */
static bool chunks_find(void *context, const uint8_t name[CHUNK_NAME_SIZE], struct slice *bytes)
{
    struct past *past = context;

    for (size_t left = past->rows.size; left > 0; left -= sizeof(struct past_chunk)) {
        const struct past_chunk *chunk = chunks_at(past, past->at % past->rows.size);

        past->at += sizeof(*chunk);
        if (memcmp(chunk->name, name, CHUNK_NAME_SIZE) == 0) {
            *bytes = slice_of(past->results.data + chunk->at, chunk->size);
            return true;
        }
    }
    *bytes = SLICE_NONE;
    return false;
}

/* Finishes the task, unless chunks are missing. */
static bool chunks_inline(struct node *node, struct node_task *task, struct chunk_store store)
{
    struct value_call call = node_value_call(node, 0);
    struct crdt_object *root = &node->object_a;
    struct blob *shown;

    if (crdt_object_decode(blob_slice(task->object), root) != STATUS_OK)
        ensure_unreachable(); /* node_past_finish */
    store.context = task->past;
    call.chunks = &store;
    if (node->value_type->inline_chunks(&call, &root->values[0].body, VALUE_INLINED_MAX) ==
        STATUS_COLD)
        return false;
    root->values[0].body_size = (uint32_t)root->values[0].body.size;
    shown = node_object_blob(root);
    effects_hold_blob(node->fx, shown);
    node_finish(node, task, &(struct node_outcome){.object = blob_slice(shown)});
    return true;
}

static void chunks_keep(struct node *node, struct past *past, size_t offset, struct slice row)
{
    struct past_chunk *wanted = chunks_at(past, offset);
    struct crdt_object *chunk = &node->object_a;
    uint16_t at;

    if (crdt_object_decode(row, chunk) != STATUS_OK || !crdt_object_winner(chunk, &at) ||
        chunk->values[at].kind != CRDT_VALUE) {
        past->status = STATUS_NO_HISTORY; /* the horizon has passed it, or a purge */
        return;
    }
    wanted->at = past->results.size;
    wanted->size = chunk->values[at].body.size;
    if (!buffer_append(&past->results, chunk->values[at].body.data, wanted->size))
        past->status = STATUS_MEMORY;
}

static void chunks_heard(struct node *node, struct node_task *child,
                         const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);

    if (task && task->past->status == STATUS_OK)
        chunks_keep(node, task->past, child->part, outcome->object);
    node_task_end(node, child);
    if (task)
        chunks_run(node, task);
}

static bool chunks_read_next(struct node *node, struct node_task *task)
{
    struct op op = node_past_op(task, OP_GET);
    uint8_t name[CHUNK_ROW_MAX];
    size_t offset = task->past->at;

    task->past->at += sizeof(struct past_chunk);
    op.key = chunk_row(task->op.key, chunks_at(task->past, offset)->name, name);
    op.kv.past = PAST_LAST_VALUE;
    op.at = task->op.at;
    node_past_child(node, task, &op, chunks_heard, (uint32_t)offset);
    return true;
}

static void chunks_run(struct node *node, struct node_task *task)
{
    if (node_past_run(node, task, CHUNKS_OPEN_MAX, chunks_read_next) &&
        !chunks_inline(node, task, (struct chunk_store){.read = chunks_find}))
        node_task_fail(node, task, STATUS_CORRUPT);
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
    task->past->rows.size = task->past->results.size = task->past->at = 0;
    if (!chunks_inline(node, task, (struct chunk_store){.read = chunks_want}))
        chunks_run(node, task);
}
