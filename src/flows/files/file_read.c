/* file_read.c: reads a file's value at a quorum, and then its chunks in order. A chunk has only one
 * possible value, so any replica that has it will do. Otherwise it is read at a quorum too, and
 * for a file of the past finally from the history. */
#include "files_impl.h"

static bool read_next(struct file_read *read);

void file_read_close(struct file_read *read)
{
    buffer_close(&read->manifest);
    file_flow_close(&read->base);
}

static bool read_chunk_found(struct flow *flow, const struct result *result)
{
    struct file_read *read = (struct file_read *)flow;
    struct extent extent = extent_at(read->extents, 0);
    uint64_t skipped = (read->at - read->extent_start) % extent.chunk_size;
    uint64_t left = read->extent_start + extent.size - (read->at - skipped);
    uint64_t size = left < extent.chunk_size ? left : extent.chunk_size;

    read->output = SLICE_NONE;
    if (result->status == STATUS_OK && !file_is_absent(result) &&
        result->values[0].body.size == size) {
        size = size - skipped < read->end - read->at ? size - skipped : read->end - read->at;
        read->output = slice_of(result->values[0].body.data + skipped, size);
        read->at += size;
        read->base.attempts = 0;
        return read_next(read);
    }
    if (flow->op.consistency == CONSISTENCY_ONE) {
        flow->op.consistency = CONSISTENCY_QUORUM;
        return true;
    }
    if (file_is_absent(result) && flow->op.kv.past == PAST_AT &&
        (read->past.at | read->past.version.actor | read->base.versioned_ms) != 0) {
        flow->op.kv.past = PAST_LAST_VALUE;
        return true;
    }
    if (result->status == STATUS_OK || result->status == STATUS_MISSING)
        return file_finish(&read->base, FILE_CHUNK_GONE);
    return file_retries(&read->base, result) || file_fail(&read->base, result);
}

static bool read_next(struct file_read *read)
{
    struct file_flow *base = &read->base;
    struct extent extent;

    if (read->at == read->end)
        return file_finish(base, FILE_OK);
    for (extent = extent_at(read->extents, 0); read->at >= read->extent_start + extent.size;
         extent = extent_at(read->extents, 0)) {
        read->extent_start += extent.size;
        read->extents =
            slice_of(read->extents.data + EXTENT_SIZE, read->extents.size - EXTENT_SIZE);
    }
    file_op(base, read_chunk_found, OP_GET, base->bucket,
            chunk_key(base->key, extent.id, (read->at - read->extent_start) / extent.chunk_size));
    base->flow.op.consistency = CONSISTENCY_ONE;
    return true;
}

/* Only the last part can be empty, and then it has no extent. */
bool file_read_part(struct file_read *read, uint32_t index)
{
    if (read->info.parts == 0 || index > read->info.parts)
        return read->info.parts == 0 && index == 1;
    read->first = read->end = 0;
    for (uint32_t i = 0; i < index; i++) {
        read->first = read->end;
        if (i < read->extents.size / EXTENT_SIZE)
            read->end += extent_at(read->extents, i).size;
    }
    return true;
}

static bool read_open(struct file_read *read, const struct result *result)
{
    struct manifest content;
    enum file_outcome outcome = file_decode(result, &read->info, &content);

    if (outcome == FILE_FAILED)
        return file_fail(&read->base, result);
    if (outcome != FILE_OK)
        return file_finish(&read->base, outcome);
    if (read->base.versioned_ms != 0)
        file_version_resolve(&read->info, read->base.versioned_ms);
    if (read->info.is_chunked)
        (void)manifest_decode(file_keep(&read->manifest, result->values[0].body), &content);
    read->attributes = content.attributes;
    read->extents = content.extents;
    outcome = file_condition_check(&read->condition, &read->info);
    if (outcome != FILE_OK)
        return file_finish(&read->base, outcome);
    read->end = read->info.size;
    if (read->select)
        read->select(read);
    ensure(read->first <= read->end && read->end <= read->info.size);
    read->at = read->first;
    if (read->info.is_chunked)
        return read_next(read);
    if (read->end > read->first)
        read->output = slice_of(result->values[0].body.data + read->first, read->end - read->first);
    return file_finish(&read->base, FILE_OK);
}

/* --- finding the version */

static bool read_marker(struct file_read *read, const struct file_entry *entry)
{
    read->info = entry->info;
    read->is_marker = true;
    return file_finish(&read->base, FILE_MISSING);
}

static bool read_is_wanted(const struct file_read *read, const uint8_t id[FILE_ID_SIZE])
{
    return !read->version.has_id || memcmp(read->version.id, id, FILE_ID_SIZE) == 0;
}

static bool read_version_found(struct flow *flow, const struct result *result)
{
    struct file_read *read = (struct file_read *)flow;

    return file_is_absent(result) ? file_finish(&read->base, FILE_NO_VERSION)
                                  : read_open(read, result);
}

static bool read_listed(struct flow *flow, const struct result *result)
{
    struct file_read *read = (struct file_read *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&read->base, result);
    for (uint32_t i = 0; i < result->versions.count; i++) {
        struct file_entry entry = file_entry_of(&read->base, &result->versions.items[i].value);
        const struct file_version *version = &entry.info.version;
        bool is_wanted = read_is_wanted(read, version->id);

        if (is_wanted && !version->is_void)
            return entry.is_marker
                       ? read_marker(read, &entry)
                       : file_get(&read->base, read_version_found,
                                  &(struct file_past){.version = result->versions.items[i].id});
        if (is_wanted || (version->has_removed && read_is_wanted(read, version->removed)))
            return file_finish(&read->base, FILE_NO_VERSION);
    }
    return file_history_continues(&read->base, result) || file_finish(&read->base, FILE_NO_VERSION);
}

static bool read_found(struct flow *flow, const struct result *result)
{
    struct file_read *read = (struct file_read *)flow;
    struct file_entry entry = {.info.version.is_void = true};

    if (read->base.versioned_ms == 0)
        return file_version_is_null(&read->version) ? read_open(read, result)
                                                    : file_finish(&read->base, FILE_NO_VERSION);
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return read_open(read, result);
    if (result->value_count > 0)
        entry = file_entry_of(&read->base, result->values);
    if (read->version.has_id &&
        (entry.info.version.is_void || !read_is_wanted(read, entry.info.version.id)))
        return file_history_read(&read->base, read_listed, &read->manifest);
    return entry.is_marker && !entry.info.version.is_void ? read_marker(read, &entry)
                                                          : read_open(read, result);
}

void file_read_start(struct file_read *read)
{
    file_flow_begin(&read->base);
    read->manifest.max = SIZE_MAX;
    file_get(&read->base, read_found, &read->past);
}

static void read_nothing(struct file_read *read)
{
    read->end = 0;
}

void file_read_metadata(struct file_read *read, const struct file_flow *outer,
                        const struct file_version *version)
{
    file_read_close(read);
    *read = (struct file_read){.version = *version, .select = read_nothing};
    file_inherit(&read->base, outer);
    file_read_start(read);
}
