/* node_rollback_large.c: rolls back the values that have chunks. The chunks of the past may be
 * deleted or queued for deletion, so the restored value always gets copies under new names. */
#include <stdlib.h>

#include "node_rollback_impl.h"
#include "kv/node_request.h"

/* --- large Redis collections. Chunks of an attempt that fails are deleted as orphans. */

static bool chunks_next(struct rollback_key *key);

static bool chunks_written(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    key->rows.size = 0;
    return result->status == STATUS_OK ? chunks_next(key)
                                       : rollback_key_finish(key, result->status);
}

static bool chunk_found(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;
    uint8_t *name = key->chunks.data + key->chunk_at;
    struct crdt_value value = {.kind = CRDT_VALUE, .expires = CRDT_EXPIRES_MAX};

    if (result->status != STATUS_OK)
        return rollback_key_finish(key, result->status);
    value.body = result->values[0].body;
    value.body_size = (uint32_t)value.body.size;
    bytes_store_u64(name, bytes_load_u64(name) ^ key->chunk_mask);
    if (!rollback_key_add_value(key, chunk_row(key->name, name, key->chunk_row), &value))
        return rollback_key_finish(key, STATUS_MEMORY);
    key->chunk_at += CHUNK_NAME_SIZE;
    return chunks_next(key);
}

/* Only time protects the copies until the root lists them. */
static bool chunks_write_root(struct rollback_key *key)
{
    struct node *node = key->flow.context;
    struct crdt_value root = key->past.value;

    if (node->now - key->chunks_began > INSTANT_MS(CHUNK_YOUNG_MS / 2))
        return rollback_key_finish(key, STATUS_DEADLINE);
    root.body = rollback_rename_chunks(node, root.body, key->chunk_mask);
    return rollback_key_write(key, &root, rollback_key_written);
}

static bool chunks_next(struct rollback_key *key)
{
    bool is_last = key->chunk_at == key->chunks.size;
    struct op *op;

    if (key->rows.size > (is_last ? 0 : SCAN_BYTES_MAX / 2)) {
        rollback_key_op(key, OP_RESTORE, chunks_written)->restore =
            (struct op_restore){.rows = buffer_slice(&key->rows)};
        return true;
    }
    if (is_last)
        return chunks_write_root(key);
    op = rollback_key_op(key, OP_GET, chunk_found);
    op->key = chunk_row(key->name, key->chunks.data + key->chunk_at, key->chunk_row);
    op->kv.past = PAST_LAST_VALUE;
    return true;
}

static void chunk_note(void *context, const uint8_t *name)
{
    struct rollback_key *key = context;

    if (!buffer_append(&key->chunks, name, CHUNK_NAME_SIZE))
        key->status = STATUS_MEMORY;
}

bool rollback_chunks_start(struct rollback_key *key)
{
    struct node *node = key->flow.context;

    key->status = STATUS_OK;
    key->rows.size = key->chunks.size = key->chunk_at = 0;
    key->chunk_mask = prng_next(&node->prng) | 1;
    key->chunks_began = node->now;
    node->value_type->list_chunks(key->past.value.body, chunk_note, key);
    return key->status == STATUS_OK && chunks_next(key);
}

/* --- files, through the flows of files.h */

bool rollback_is_manifest(const struct crdt_value *value)
{
    return value->kind == CRDT_VALUE && file_list_extents(value->meta, value->body, NULL, NULL);
}

bool rollback_is_file(const struct crdt_value *value)
{
    return value->kind == CRDT_VALUE && file_value_is_file(value->meta) && value->expires == 0;
}

void rollback_file_close(struct rollback_key *key)
{
    if (key->file)
        file_write_close(key->file);
    free(key->file);
    key->file = NULL;
}

static bool file_resumed(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;
    struct file_flow *file = &key->file->base;

    if (flow_resume(&file->flow, result, flow->elapsed))
        return flow_continue(flow, &file->flow.op);
    if (file->outcome == FILE_FAILED)
        return rollback_key_finish(key, file->error.status);
    if (file->outcome == FILE_CHUNK_GONE)
        return rollback_key_finish(key, STATUS_MISSING);
    /* Otherwise a client has interfered, or a deleted file has made way for another kind of value.
     */
    if (file->outcome != FILE_OK || (key->file->kind == WRITE_DELETE && key->past.is_live))
        return rollback_key_again(key);
    return rollback_key_finish(key, STATUS_OK);
}

static bool file_made_way(struct flow *flow, const struct result *result)
{
    struct rollback_key *key = (struct rollback_key *)flow;

    return result->status == STATUS_OK || result->status == STATUS_PRECONDITION
               ? rollback_key_again(key)
               : rollback_key_finish(key, result->status);
}

bool rollback_file_start(struct rollback_key *key)
{
    struct node *node = key->flow.context;
    struct file_write *file;

    if (key->present.is_occupied && key->present.value.kind != CRDT_VALUE)
        return rollback_key_write(key, &(struct crdt_value){.kind = CRDT_TOMBSTONE}, file_made_way);
    file = key->file = calloc(1, sizeof(*file));
    if (!file)
        return rollback_key_finish(key, STATUS_MEMORY);
    file->base.bucket = key->request->ns;
    file->base.path = key->name;
    file->base.wall_ms = node_wall_ms(node) - key->flow.elapsed / 1000;
    file->base.flow.elapsed = key->flow.elapsed;
    file->past = (struct file_past){key->request->at, key->request->rollback.version};
    file_id_make(file->id, node_wall_ms(node), &node->prng);
    file->touches = true; /* otherwise a cache would take its copy of the mistake for newer */
    if (rollback_is_file(&key->past.value))
        file_revert(file);
    else
        file_delete(file);
    key->flow.step = file_resumed;
    return flow_continue(&key->flow, &file->base.flow.op);
}
