/* file_collect.c: the collector. A record is due when it has not been written for some time:
 *
 *   upload      after lease_ms       becomes a garbage record
 *   multipart   after multipart_ms   becomes a closed record
 *   closed      after grace_ms       its parts are deleted; unused ones become garbage records
 *   garbage     after grace_ms       its chunks are deleted, and then the record
 *   erased      after grace_ms       its versions are erased, and its chunks purged
 *
 * In a bucket with history, a deleted chunk is retained for longer than the manifest that lists it,
 * because it is deleted later. Markers, and chunks that no version lists, are purged instead.
 *
 * Every step may be repeated, and by several peers at once. A wrong clock can only make an upload
 * or a download fail. To avoid duplicate work, the collector first claims a garbage record by
 * writing it again, and saves its progress in the same way. */
#include "files_impl.h"

static bool collect_next(struct file_collect *collect);

void file_collect_close(struct file_collect *collect)
{
    buffer_close(&collect->due);
    buffer_close(&collect->record);
    buffer_close(&collect->kept);
    file_flow_close(&collect->base);
}

/* Ends the work on a record, and remembers whether its last op has failed. */
static bool collect_done(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING &&
        result->status != STATUS_PRECONDITION)
        file_fail(&collect->base, result);
    return collect_next(collect);
}

static struct manifest collect_record(const struct file_collect *collect)
{
    struct manifest record;

    if (!manifest_decode(buffer_slice(&collect->record), &record))
        ensure_unreachable();
    return record;
}

/* Makes the prepared op depend on the record being unchanged. */
static bool collect_if_unchanged(struct file_collect *collect)
{
    struct op *op = &collect->base.flow.op;

    op->condition = CONDITION_MATCH;
    op->etags[0] = collect->etag;
    op->etag_count = 1;
    return true;
}

static bool collect_marker_deleted(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return collect_done(flow, result);
    file_op(&collect->base, collect_done, OP_DELETE, files_ns(), collect->record_key);
    return collect_if_unchanged(collect);
}

/* The record may be that of an upload which has not committed, and so has left its marker. */
static bool collect_delete_record(struct file_collect *collect)
{
    struct file_flow *base = &collect->base;

    return file_op(base, collect_marker_deleted, collect->has_history ? OP_PURGE : OP_DELETE,
                   base->bucket, marker_key(base->key, collect->id));
}

/* --- garbage */

static bool collect_chunk(struct file_collect *collect);

static bool collect_claim(struct file_collect *collect, flow_step *step)
{
    struct manifest record = collect_record(collect);

    collect->claimed = collect->base.flow.elapsed;
    file_record_put(&collect->base, step, collect->record_key, &record);
    return collect_if_unchanged(collect);
}

static bool collect_saved(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    collect->etag = result->etag;
    return result->status == STATUS_OK ? collect_chunk(collect) : collect_done(flow, result);
}

/* Removes the deleted chunk from the end of the record. */
static bool collect_chunk_deleted(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return collect_done(flow, result);
    collect->deleted += result->status == STATUS_OK && !result->is_unchanged;
    collect->extent_count -= extents_drop_last(&collect->record);
    if (flow->elapsed - collect->claimed > INSTANT_MS(collect->base.config.grace_ms) / 2)
        return collect_claim(collect, collect_saved);
    return collect_chunk(collect);
}

static bool collect_chunk(struct file_collect *collect)
{
    struct file_flow *base = &collect->base;
    bool purges = collect->has_history && collect->use != USE_NAMED;

    for (; collect->extent_count > 0; collect->extent_count--) {
        if (!extents_have(buffer_slice(&collect->kept),
                          collect->record.data + collect->record.size - EXTENT_SIZE))
            return file_op(base, collect_chunk_deleted, purges ? OP_PURGE : OP_DELETE, base->bucket,
                           extents_last_key(base->key, &collect->record));
        collect->record.size -= EXTENT_SIZE;
    }
    return collect_delete_record(collect);
}

/* A restore may have brought the file back since the record was written. A pending record stays as
 * long as its file does. */
static bool collect_file_read(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;
    struct manifest content, record = collect_record(collect);
    struct file_info info;
    enum file_outcome found = file_decode(result, &info, &content);

    if (found == FILE_FAILED)
        return collect_done(flow, result);
    file_keep(&collect->kept, found == FILE_OK ? content.extents : SLICE_NONE);
    if (slice_equal(record.attributes, slice_text(RECORD_PENDING)) &&
        extents_have(buffer_slice(&collect->kept), collect->id))
        return collect_next(collect);
    return collect_chunk(collect);
}

static flow_step collect_erase;

static bool collect_erase_op(struct file_collect *collect, flow_step *step, enum op_kind kind)
{
    struct file_flow *base = &collect->base;
    struct manifest record = collect_record(collect);
    const uint8_t *id = record.attributes.data + collect->erased;
    struct dot version = {.actor = bytes_load_u64(id), .stamp = bytes_load_u64(id + 8)};

    base->path = record.path;
    if (kind == OP_GET)
        return file_get(base, step, &(struct file_past){.version = version});
    file_op(base, step, OP_PURGE, base->bucket, base->path);
    base->flow.op.purge.version = version;
    collect->erased += sizeof version;
    return true;
}

/* The record may come from a deletion that did not know of the lock. So a version that still
 * exists in a locked bucket stays, with its chunks, until a client deletes it again. */
static bool collect_version_read(struct flow *flow, const struct result *result)
{
    return file_is_absent(result)
               ? collect_erase_op((struct file_collect *)flow, collect_erase, OP_PURGE)
               : collect_done(flow, result);
}

/* The client that wrote an erased record may not have finished. Several versions can list the same
 * extents, so all of them are erased before the chunks. */
static bool collect_erase(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;
    struct file_flow *base = &collect->base;
    struct manifest record = collect_record(collect);
    struct reader in = reader_over(record.attributes);

    if (result->status != STATUS_OK)
        return collect_done(flow, result);
    in.at = collect->erased;
    if (collect->use != USE_ERASED || !collect->has_history ||
        reader_left(&in) < sizeof(struct dot))
        return file_op(base, collect_file_read, OP_GET, base->bucket, record.path);
    return base->is_locked ? collect_erase_op(collect, collect_version_read, OP_GET)
                           : collect_erase_op(collect, collect_erase, OP_PURGE);
}

static bool collect_claimed(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK)
        return collect_done(flow, result);
    collect->etag = result->etag;
    collect->erased = 0;
    return collect_erase(flow, result);
}

/* --- the parts of a closed upload */

static bool collect_part(struct file_collect *collect);

static bool collect_part_op(struct file_collect *collect, flow_step *step, enum op_kind kind)
{
    file_op(&collect->base, step, kind, files_ns(),
            part_key(collect->base.key, collect->id, collect->parts[collect->part_count - 1]));
    if (kind == OP_DELETE)
        collect->base.flow.op.kv.bulk = BULK_YES; /* a part is a manifest */
    return true;
}

static bool collect_part_deleted(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return collect_done(flow, result);
    collect->part_count--;
    return collect_part(collect);
}

static bool collect_part_released(struct flow *flow, const struct result *result)
{
    if (result->status != STATUS_OK)
        return collect_done(flow, result);
    return collect_part_op((struct file_collect *)flow, collect_part_deleted, OP_DELETE);
}

static bool collect_part_read(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;
    struct file_flow *base = &collect->base;
    struct manifest part, record = collect_record(collect);
    struct file_info info;
    enum file_outcome found = file_decode(result, &info, &part);

    if (found == FILE_FAILED)
        return collect_done(flow, result);
    if (found != FILE_OK || part.extents.size == 0 ||
        extents_have(record.extents, part.extents.data))
        return collect_part_op(collect, collect_part_deleted, OP_DELETE);
    return file_record_put(base, collect_part_released,
                           record_key(base->key, base->bucket, RECORD_GARBAGE, part.extents.data),
                           &(struct manifest){.path = record.path,
                                              .attributes = slice_text(RECORD_UNUSED),
                                              .extents = part.extents});
}

static bool collect_parts_listed(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK)
        return collect_done(flow, result);
    for (uint32_t i = 0; i < result->list.item_count && i < FILE_COLLECT_PAGE; i++)
        if (part_key_decode(result->list.items[i].key) > 0)
            collect->parts[collect->part_count++] = part_key_decode(result->list.items[i].key);
    return collect->part_count > 0 ? collect_part(collect) : collect_delete_record(collect);
}

static bool collect_part(struct file_collect *collect)
{
    struct file_flow *base = &collect->base;

    if (collect->part_count > 0)
        return collect_part_op(collect, collect_part_read, OP_GET);
    file_op(base, collect_parts_listed, OP_LIST, files_ns(), SLICE_NONE);
    base->flow.op.list =
        (struct op_list){.prefix = part_key(base->key, collect->id, 0), .limit = FILE_COLLECT_PAGE};
    return true;
}

/* --- records */

/* After a clock error, HLC timestamps stay in the future. An expiry comes from the wall clock. */
static uint64_t collect_written_ms(const struct result_value *record, uint64_t now_ms)
{
    return record->modified_ms > now_ms && record->expires_ms > TTL_MAX_MS
               ? record->expires_ms - TTL_MAX_MS
               : record->modified_ms;
}

static bool collect_is_due(const struct file_collect *collect, enum record_kind kind,
                           const struct result_value *value)
{
    const struct file_flow *base = &collect->base;
    uint64_t now_ms = base->wall_ms + base->flow.elapsed / 1000;
    uint64_t age_ms = kind == RECORD_UPLOAD      ? base->config.lease_ms
                      : kind == RECORD_MULTIPART ? base->config.multipart_ms
                                                 : base->config.grace_ms;

    return collect->only_bucket.size > 0 || collect_written_ms(value, now_ms) + age_ms <= now_ms;
}

static bool collect_bucket_read(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;
    enum record_kind kind;

    if ((result->status != STATUS_OK && result->status != STATUS_MISSING) ||
        !record_key_decode(collect->record_key, &collect->base.bucket, &kind, collect->id))
        return collect_done(flow, result);
    /* Deleting a bucket discards its history, and must not need all replicas. */
    collect->has_history = result->status == STATUS_OK && result->spaces.items[0].history_ms > 0 &&
                           collect->only_bucket.size == 0;
    if (collect->only_bucket.size == 0) /* otherwise the caller must know of the lock */
        collect->base.is_locked = collect->has_history && result->spaces.items[0].has_object_lock;
    return kind == RECORD_CLOSED ? collect_part(collect) : collect_claim(collect, collect_claimed);
}

static bool collect_record_read(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;
    struct file_flow *base = &collect->base;
    struct manifest record;
    enum record_kind kind;

    if (result->status != STATUS_OK || file_is_absent(result) ||
        !record_key_decode(collect->record_key, &base->bucket, &kind, collect->id) ||
        !collect_is_due(collect, kind, result->values) ||
        !manifest_decode(file_keep(&collect->record, result->values[0].body), &record))
        return collect_done(flow, result);
    collect->etag = result->values[0].etag;
    collect->extent_count = record.extents.size / EXTENT_SIZE;
    collect->part_count = 0;
    collect->use = kind == RECORD_ERASED                                       ? USE_ERASED
                   : slice_equal(record.attributes, slice_text(RECORD_UNUSED)) ? USE_NEVER
                                                                               : USE_NAMED;
    if (kind == RECORD_GARBAGE || kind == RECORD_CLOSED || kind == RECORD_ERASED)
        return file_op(base, collect_bucket_read, OP_SPACE_GET, base->bucket, SLICE_NONE);
    if (kind != RECORD_UPLOAD && kind != RECORD_MULTIPART)
        return collect_next(collect);
    return file_record_close(base, collect_done, collect->record_key, result->values[0].revision,
                             buffer_slice(&collect->record));
}

/* Keeps the keys of the records that are due, each after a byte with its size. */
static bool collect_listed(struct flow *flow, const struct result *result)
{
    struct file_collect *collect = (struct file_collect *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&collect->base, result);
    collect->due.size = collect->due_at = 0;
    collect->is_last_page = true;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        enum record_kind kind;
        struct slice bucket;

        if (!record_key_decode(item->key, &bucket, &kind, collect->id))
            continue;
        memcpy(collect->after, item->key.data, collect->after_size = item->key.size);
        collect->is_last_page = !result->list.is_truncated;
        if (!collect_is_due(collect, kind, &item->value))
            continue;
        collect->found++;
        if (!buffer_append(&collect->due, &(uint8_t){(uint8_t)item->key.size}, 1) ||
            !buffer_append(&collect->due, item->key.data, item->key.size))
            ensure_unreachable();
    }
    return collect_next(collect);
}

static bool collect_next(struct file_collect *collect)
{
    struct file_flow *base = &collect->base;
    struct slice prefix = record_key(collect->prefix, collect->only_bucket, RECORD_UPLOAD, NULL);

    if (collect->due_at < collect->due.size) {
        const uint8_t *entry = collect->due.data + collect->due_at;

        collect->record_key = slice_of(entry + 1, entry[0]);
        collect->due_at += 1u + entry[0];
        return file_op(base, collect_record_read, OP_GET, files_ns(), collect->record_key);
    }
    if (collect->is_last_page)
        return false;
    prefix.size = collect->only_bucket.size > 0 ? prefix.size - 1 : sizeof RECORD_PREFIX - 1;
    file_op(base, collect_listed, OP_LIST, files_ns(), SLICE_NONE);
    base->flow.op.list =
        (struct op_list){.prefix = prefix, .after = slice_of(collect->after, collect->after_size)};
    return true;
}

void file_collect_start(struct file_collect *collect)
{
    file_flow_begin(&collect->base);
    collect->due.max = collect->record.max = collect->kept.max = SIZE_MAX;
    collect->due.size = collect->due_at = collect->after_size = 0;
    collect->found = 0;
    collect->is_last_page = false;
    collect_next(collect);
}
