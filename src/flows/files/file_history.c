/* file_history.c: reads the history of a key as a list of versions
 * (docs/internals/files.md#versions). */
#include <stdlib.h>

#include "files_impl.h"

#define PAGE_FIRST 32u /* entries; most keys have few */

/* --- one entry */

bool file_version_is_null(const struct file_version *version)
{
    static const uint8_t null[FILE_ID_SIZE];

    return memcmp(version->id, null, FILE_ID_SIZE) == 0;
}

/* Just after a restart, all writes may be dated in the millisecond in which versioning began. */
void file_version_resolve(struct file_info *info, uint64_t versioned_ms)
{
    if (!info->version.has_id && versioned_ms != 0 && info->written_ms >= versioned_ms)
        bytes_store_u64(info->version.id + 8, info->revision);
    info->version.has_id = true;
}

struct file_entry file_entry_of(const struct file_flow *flow, const struct result_value *value)
{
    struct file_entry entry = {.is_marker = value->is_tombstone};
    struct file_version *version = &entry.info.version;
    bool is_foreign;

    (void)file_info_decode(value, &entry.info);
    is_foreign = !version->has_id;
    file_version_resolve(&entry.info, flow->versioned_ms);
    if (entry.is_marker)
        version->is_void |= is_foreign && (file_version_is_null(version) || value->revision <= 1);
    else
        version->is_void = value->type != TYPE_VALUE ||
                           (value->expires_ms != 0 &&
                            value->expires_ms <= flow->wall_ms + flow->flow.elapsed / 1000);
    return entry;
}

/* --- all entries of a key */

bool file_history_read(struct file_flow *flow, flow_step *step, struct buffer *entries)
{
    entries->size = 0;
    entries->max = SIZE_MAX;
    file_op(flow, step, OP_VERSIONS, flow->bucket, flow->path);
    flow->flow.op.versions.limit = PAGE_FIRST;
    return true;
}

bool file_history_continues(struct file_flow *flow, const struct result *result)
{
    flow->flow.op.versions = (struct op_versions){result->versions.next, LIST_LIMIT_DEFAULT};
    return result->versions.next.actor != 0;
}

/* An entry that has an id, or that removes it. */
struct mention {
    const uint8_t *id;
    size_t order; /* twice the index of the entry, plus 1 if it removes the id */
};

static int mention_compare(const void *a, const void *b)
{
    const struct mention *x = a, *y = b;
    int order = memcmp(x->id, y->id, FILE_ID_SIZE);

    return order != 0 ? order : (x->order > y->order) - (x->order < y->order);
}

static void history_mark(struct file_entry *entries, size_t count)
{
    struct mention *mentions = malloc(2 * count * sizeof *mentions + 1);
    bool is_removed = false;
    size_t size = 0;

    ensure(mentions);
    for (size_t i = 0; i < count; i++) {
        mentions[size++] = (struct mention){entries[i].info.version.id, 2 * i};
        if (entries[i].info.version.has_removed)
            mentions[size++] = (struct mention){entries[i].info.version.removed, 2 * i + 1};
    }
    qsort(mentions, size, sizeof *mentions, mention_compare);
    for (size_t i = 0; i < size; i++) {
        struct file_entry *entry = &entries[mentions[i].order / 2];
        bool is_newest = i == 0 || memcmp(mentions[i].id, mentions[i - 1].id, FILE_ID_SIZE) != 0;

        is_removed = (is_removed && !is_newest) || mentions[i].order % 2 == 1;
        if (mentions[i].order % 2 == 1)
            continue;
        entry->is_removed = is_removed;
        entry->is_shown = is_newest && !entry->info.version.is_void;
    }
    free(mentions);
}

bool file_history_take(struct file_flow *flow, const struct result *result, struct buffer *entries)
{
    for (uint32_t i = 0; i < result->versions.count; i++) {
        struct file_entry entry = file_entry_of(flow, &result->versions.items[i].value);

        entry.id = result->versions.items[i].id;
        entry.is_current = result->versions.items[i].is_current;
        if (!buffer_append(entries, &entry, sizeof entry))
            ensure_unreachable();
    }
    if (file_history_continues(flow, result))
        return true;
    history_mark(file_entries(entries), file_entry_count(entries));
    return false;
}

size_t file_history_find(const struct buffer *entries, const uint8_t *id)
{
    const struct file_entry *entry = file_entries(entries);
    size_t i = 0;

    while (i < file_entry_count(entries) &&
           !(entry[i].is_shown && (!id || memcmp(entry[i].info.version.id, id, FILE_ID_SIZE) == 0)))
        i++;
    return i;
}
