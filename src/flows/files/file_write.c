/* file_write.c: turns the content of a request into chunks. Content that fits into one chunk
 * becomes the file's value instead.
 *
 *   record --> marker --> chunks --> record, renewed --> chunks --> commit (file_commit.c)
 *
 * The record covers a number of chunks, and is written before any of them. Renewing it fails once
 * the collector has closed it. A chunk has only one possible value, so its write may be repeated.
 */

#include "files_impl.h"

#define RESERVE_CHUNKS 32u /* the record covers at most this many that have not been written */

static bool write_next(struct file_write *write);

void file_write_begin(struct file_write *write)
{
    file_flow_begin(&write->base);
    write->chunk.max = write->meta.max = write->value.max = SIZE_MAX;
    write->extents.max = write->upload_value.max = SIZE_MAX;
}

void file_write_close(struct file_write *write)
{
    buffer_close(&write->chunk);
    buffer_close(&write->meta);
    buffer_close(&write->value);
    buffer_close(&write->extents);
    buffer_close(&write->upload_value);
    file_flow_close(&write->base);
}

/* Sets write->extents to the flow's own extent, with this many bytes. */
static struct slice write_extent(struct file_write *write, uint64_t size)
{
    struct extent extent = {.size = size, .chunk_size = write->base.config.chunk_size};
    uint8_t bytes[EXTENT_SIZE];

    memcpy(extent.id, write->id, FILE_ID_SIZE);
    extent_put(bytes, &extent);
    return file_keep(&write->extents, slice_of(bytes, size > 0 ? EXTENT_SIZE : 0));
}

static struct manifest write_record(struct file_write *write)
{
    if (write->kind != WRITE_REVERT)
        write_extent(write, (uint64_t)write->reserved * write->base.config.chunk_size);
    return (struct manifest){.path = write->base.path,
                             .attributes = slice_text(RECORD_UNUSED),
                             .extents = buffer_slice(&write->extents)};
}

/* --- failing */

/* A commit whose outcome is unknown may still delete the record. Closing it therefore depends on
 * its existence. If the collector has closed it, it may have missed the latest chunk. */
bool file_write_abandon(struct file_write *write)
{
    struct file_flow *base = &write->base;
    struct manifest record;

    if (write->reserved == 0)
        return false;
    record = write_record(write);
    if (base->outcome == FILE_EXPIRED)
        return file_record_put(
            base, NULL, record_key(base->key, base->bucket, RECORD_GARBAGE, write->id), &record);
    return file_record_close(base, NULL,
                             record_key(base->key, base->bucket, RECORD_UPLOAD, write->id), 0,
                             manifest_encode(&write->value, &record));
}

bool file_write_fail(struct file_write *write, const struct result *result)
{
    file_fail(&write->base, result);
    write->base.error.outcome = OUTCOME_NOT_STORED;
    return file_write_abandon(write);
}

static void write_stop(struct file_write *write, enum file_outcome outcome)
{
    write->wants_content = false;
    file_finish(&write->base, outcome);
    if (!file_write_abandon(write))
        file_op(&write->base, NULL, OP_PAUSE, SLICE_NONE, SLICE_NONE); /* a flow ends in a result */
}

void file_write_cancel(struct file_write *write)
{
    write_stop(write, FILE_CANCELLED);
}

/* --- chunks */

static bool write_chunk_stored(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (file_retries(&write->base, result))
        return true;
    if (result->status != STATUS_OK)
        return file_write_fail(write, result);
    if (result->expires_ms != 0)
        return file_finish(&write->base, FILE_HAS_TTL) || file_write_abandon(write);
    write->written++;
    write->chunk.size = write->hashed = 0;
    return write_next(write);
}

static bool write_chunk(struct file_write *write)
{
    struct file_flow *base = &write->base;

    file_op(base, write_chunk_stored, OP_PUT, base->bucket,
            chunk_key(base->key, write->id, write->written));
    base->flow.op.kv.body = buffer_slice(&write->chunk);
    base->flow.op.kv.is_exclusive = true;
    return true;
}

static bool write_marker_stored(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    return result->status == STATUS_OK ? write_chunk(write) : file_write_fail(write, result);
}

/* The first write of a record is not repeated: a late duplicate could reopen it. */
static bool write_record_stored(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    if (write->written > 0 && file_retries(&write->base, result))
        return true;
    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING)
        return file_finish(&write->base, FILE_EXPIRED) || file_write_abandon(write);
    if (result->status == STATUS_OK && write->written == 0 && write->part == 0)
        return file_marker_put(&write->base, write_marker_stored, write->id);
    return write_marker_stored(flow, result);
}

/* Stores the buffered chunk, after the record if that is used up or half of its lease is over. */
static bool write_flush(struct file_write *write)
{
    struct file_flow *base = &write->base;
    uint64_t expected =
        (write->expected_size + base->config.chunk_size - 1) / base->config.chunk_size;
    uint32_t reserved = write->written + (write->is_ended ? 1 : RESERVE_CHUNKS);
    struct manifest record;

    if (write->written < write->reserved &&
        base->flow.elapsed - write->renewed < INSTANT_MS(base->config.lease_ms) / 2)
        return write_chunk(write);
    if (expected > write->written && expected < reserved)
        reserved = (uint32_t)expected;
    write->reserved = reserved;
    write->renewed = base->flow.elapsed;
    record = write_record(write);
    file_record_put(base, write_record_stored,
                    record_key(base->key, base->bucket, RECORD_UPLOAD, write->id), &record);
    base->flow.op.condition = write->written > 0 ? CONDITION_EXISTS : 0;
    return true;
}

/* Continues when no chunk is being written. */
static bool write_next(struct file_write *write)
{
    if (!write->is_ended)
        return write->wants_content = true;
    if (write->info.is_chunked && write->chunk.size > 0)
        return write_flush(write);
    if (write->info.is_chunked)
        write_extent(write, write->info.size);
    return file_commit(write);
}

/* --- content */

static bool write_chunk_hashed(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    return file_digest_take(write, result) ? write_flush(write) : file_write_fail(write, result);
}

static bool write_rest_hashed(struct flow *flow, const struct result *result)
{
    struct file_write *write = (struct file_write *)flow;

    return file_digest_take(write, result) ? write_next(write) : file_write_fail(write, result);
}

bool file_write_digest(struct file_write *write)
{
    ensure(write->wants_content);
    write->wants_content = !file_digest_chunk(write, write_rest_hashed);
    return !write->wants_content;
}

void file_write_start(struct file_write *write)
{
    file_write_begin(write);
    /* The chunks of a part must sort after its upload's marker, even if this clock is behind. */
    if (write->part > 0 && memcmp(write->id, write->upload, FILE_ID_SIZE) < 0)
        bytes_store_u64(write->id, bytes_load_u64(write->upload) + 1);
    write->kind = WRITE_CONTENT;
    write->chunk.max = write->base.config.chunk_size;
    write->wants_content = true;
    file_digest_begin(write);
}

size_t file_write_feed(struct file_write *write, struct slice bytes)
{
    size_t space = write->chunk.max - write->chunk.size;
    size_t taken = bytes.size < space ? bytes.size : space;

    ensure(write->wants_content);
    if (write->info.size + bytes.size > FILE_BYTES_MAX) {
        write_stop(write, FILE_TOO_LARGE);
        return 0;
    }
    /* The chunks of a refused upload would fill the bucket until they are collected. A file of one
     * chunk leaves nothing behind, and may replace a larger one. */
    if (write->base.quota > 0 && write->expected_size > write->base.quota &&
        write->expected_size > write->chunk.max) {
        write_stop(write, FILE_OVER_QUOTA);
        return 0;
    }
    if (!buffer_append(&write->chunk, bytes.data, taken))
        ensure_unreachable();
    write->info.size += taken;
    if (taken < bytes.size) {
        write->wants_content = false;
        write->info.is_chunked = true;
        if (!file_digest_chunk(write, write_chunk_hashed))
            write_flush(write);
    }
    return taken;
}

void file_write_end(struct file_write *write)
{
    ensure(write->wants_content);
    write->wants_content = false;
    write->is_ended = true;
    write->info.is_chunked |= write->part > 0 || !file_is_inlined(write->attributes);
    file_write_md5(write, write->info.md5);
    if (!write_next(write))
        ensure_unreachable();
}
