/* file_revert.c: writes a file of the past again. The collector may have deleted its chunks, which
 * then last only as long as the history. So the file gets copies of them, in new extents of the
 * same sizes. One upload record covers all of these.
 *
 *   manifest --> record --> marker --> read a chunk <--> write it --> commit (file_commit.c)
 *
 * write->parts_read counts the extents that are complete, and write->written the chunks of the
 * next one. */
#include "files_impl.h"

static bool revert_next(struct file_write *write);

static bool revert_fail(struct file_write *write, enum file_outcome outcome)
{
    return file_finish(&write->base, outcome) || file_write_abandon(write);
}

static bool revert_chunk_op(struct file_write *write, flow_step *step, enum op_kind kind,
                            struct slice extents)
{
    struct extent extent = extent_at(extents, write->parts_read);

    return file_op(&write->base, step, kind, write->base.bucket,
                   chunk_key(write->base.key, extent.id, write->written));
}

static bool revert_chunk_stored(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct extent extent = extent_at(write->source, write->parts_read);

    if (file_retries(&write->base, result))
        return true;
    if (result->status != STATUS_OK)
        return file_write_fail(write, result);
    if (++write->written > (extent.size - 1) / extent.chunk_size) {
        write->parts_read++;
        write->written = 0;
    }
    return revert_next(write);
}

static bool revert_chunk_found(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (file_retries(&write->base, result))
        return true;
    if (file_is_absent(result) && flow->op.kv.past == PAST_AT) {
        flow->op.kv.past = PAST_LAST_VALUE;
        return true;
    }
    if (file_is_absent(result))
        return revert_fail(write, FILE_CHUNK_GONE);
    if (result->status != STATUS_OK)
        return file_write_fail(write, result);
    revert_chunk_op(write, revert_chunk_stored, OP_PUT, buffer_slice(&write->extents));
    flow->op.kv.body = file_keep(&write->chunk, result->values[0].body);
    flow->op.kv.is_exclusive = true;
    file_put_permanently(&flow->op);
    return true;
}

static bool revert_stored(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING)
        return revert_fail(write, FILE_EXPIRED);
    return result->status == STATUS_OK ? revert_next(write) : file_write_fail(write, result);
}

static bool revert_record_created(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (result->status != STATUS_OK)
        return file_write_fail(write, result);
    file_marker_put(&write->base, revert_stored, write->id);
    file_put_permanently(&flow->op);
    return true;
}

static bool revert_record(struct file_write *write)
{
    struct file_flow *base = &write->base;

    file_record_put(base, write->reserved > 0 ? revert_stored : revert_record_created,
                    record_key(base->key, base->bucket, RECORD_UPLOAD, write->id),
                    &(struct manifest){.path = base->path,
                                       .attributes = slice_text(RECORD_UNUSED),
                                       .extents = buffer_slice(&write->extents)});
    base->flow.op.condition = write->reserved > 0 ? CONDITION_EXISTS : 0;
    write->reserved = 1;
    write->renewed = base->flow.elapsed;
    return true;
}

static bool revert_next(struct file_write *write)
{
    struct file_flow *base = &write->base;

    if (write->parts_read == write->source.size / EXTENT_SIZE)
        return file_commit(write);
    if (write->reserved == 0 ||
        base->flow.elapsed - write->renewed >= INSTANT_MS(base->config.lease_ms) / 2)
        return revert_record(write);
    return revert_chunk_op(write, revert_chunk_found, OP_GET, write->source);
}

/* The first extent has the id of the flow, and the others differ from it in the last bytes. */
static void revert_rename(struct file_write *write)
{
    file_keep(&write->extents, write->source);
    for (size_t i = 0; i < write->source.size / EXTENT_SIZE; i++) {
        uint8_t *id = write->extents.data + i * EXTENT_SIZE;

        memcpy(id, write->id, FILE_ID_SIZE);
        bytes_store_u64(id + 8, bytes_load_u64(id + 8) ^ i);
    }
}

static bool revert_found(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;
    struct manifest content;
    enum file_outcome found = file_decode(result, &write->info, &content);

    if (found == FILE_FAILED)
        return file_write_fail(write, result);
    if (found != FILE_OK)
        return file_finish(&write->base, found);
    if (write->info.is_chunked) {
        (void)manifest_decode(file_keep(&write->upload_value, result->values[0].body), &content);
    } else if (file_is_inlined(content.attributes)) {
        content.attributes = file_keep(&write->upload_value, content.attributes);
        file_keep(&write->chunk, result->values[0].body);
    } else {
        return file_fail_with(&write->base, STATUS_TOO_LARGE);
    }
    if (content.path.size == FILE_ID_SIZE)
        memcpy(write->upload, content.path.data, FILE_ID_SIZE);
    write->attributes = content.attributes;
    write->expires_ms = result->values[0].expires_ms;
    write->source = content.extents;
    revert_rename(write);
    return revert_next(write);
}

void file_revert(struct file_write *write)
{
    file_write_begin(write);
    write->kind = WRITE_REVERT;
    write->reserved = write->written = write->parts_read = 0;
    file_get(&write->base, revert_found, &write->past);
}
