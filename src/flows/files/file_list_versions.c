/* file_list_versions.c: lists the versions of files. It lists the keys, including deleted ones, and
 * reads the history of each. A folder appears if one of its keys has a version. */
#include "files_impl.h"
#include "keyname.h"

#define KEYS_MAX 200u /* of one page */

static bool versions_next(struct file_version_list *versions);

void file_version_list_close(struct file_version_list *versions)
{
    buffer_close(&versions->keys);
    buffer_close(&versions->entries);
    file_flow_close(&versions->list.base);
}

/* Visits the versions of base.path. Returns false if the listing is full. */
static bool versions_visit(struct file_version_list *versions)
{
    struct file_list *list = &versions->list;
    const struct file_entry *entries = file_entries(&versions->entries);
    struct slice folder = file_list_fold(list, list->base.path);
    size_t count = file_entry_count(&versions->entries), i = 0;

    if (versions->after_id && slice_equal(list->base.path, list->after)) {
        i = file_history_find(&versions->entries, versions->after_id);
        i = i < count ? i + 1 : 0; /* if it has been deleted, repeating is safer than omitting */
    }
    for (; i < count; i++) {
        if (!entries[i].is_shown)
            continue;
        if (!file_list_admits(list))
            return false;
        list->last = file_list_keep(list->last_bytes, folder.size > 0 ? folder : list->base.path);
        versions->last = folder.size > 0 ? (struct file_version){0} : entries[i].info.version;
        versions->visit(list->context, list->last, folder.size > 0 ? NULL : &entries[i]);
        if (folder.size > 0)
            break;
    }
    return true;
}

static bool versions_read(struct flow *flow, const struct result *result)
{
    struct file_version_list *versions = (struct file_version_list *)flow;
    struct file_flow *base = &versions->list.base;

    if (result->status != STATUS_OK)
        return file_fail(base, result);
    return file_history_take(base, result, &versions->entries) ||
           (versions_visit(versions) && versions_next(versions));
}

static void versions_keep(struct file_version_list *versions, struct slice key)
{
    uint8_t size[2] = {(uint8_t)(key.size >> 8), (uint8_t)key.size};

    if (!buffer_append(&versions->keys, size, 2) ||
        !buffer_append(&versions->keys, key.data, key.size))
        ensure_unreachable();
}

static bool versions_listed(struct flow *flow, const struct result *result)
{
    struct file_version_list *versions = (struct file_version_list *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&versions->list.base, result);
    versions->keys.size = versions->keys_at = 0;
    for (uint32_t i = 0; i < result->list.item_count; i++)
        versions_keep(versions, result->list.items[i].key);
    versions->is_last_page = !result->list.is_truncated || result->list.item_count == 0;
    return versions_next(versions);
}

/* Returns the folder of base.path if the listing is past it, or else nothing. */
static struct slice versions_passed(const struct file_list *list)
{
    struct slice folder = file_list_fold(list, list->base.path);

    return slice_equal(folder, list->last) || slice_equal(folder, file_list_fold(list, list->after))
               ? folder
               : SLICE_NONE;
}

static bool versions_next(struct file_version_list *versions)
{
    struct file_list *list = &versions->list;
    struct file_flow *base = &list->base;
    uint32_t wanted = list->limit - list->count + 1;
    struct slice after;

    while (versions->keys_at < versions->keys.size) {
        struct reader in = reader_over(buffer_slice(&versions->keys));

        in.at = versions->keys_at;
        base->path = read_slice(&in, read_u16(&in));
        versions->keys_at = in.at;
        if (versions_passed(list).size == 0 && keyname_is_key(base->path))
            return file_history_read(base, versions_read, &versions->entries);
    }
    if (versions->is_last_page)
        return false;
    after = versions_passed(list);
    after =
        after.size > 0 ? file_list_skip(list, after) : file_list_keep(list->position, base->path);
    if (slice_compare(after, slice_text(FILE_RESERVED "\xff")) < 0)
        after = slice_text(FILE_RESERVED "\xff");
    file_op(base, versions_listed, OP_LIST, base->bucket, SLICE_NONE);
    base->flow.op.at = FILE_ANY_TIME;
    base->flow.op.list =
        (struct op_list){.prefix = list->prefix,
                         .after = after,
                         .limit = wanted < KEYS_MAX / 10 ? KEYS_MAX / 10 : KEYS_MAX,
                         .is_raw = true};
    return true;
}

void file_version_list_start(struct file_version_list *versions)
{
    struct file_list *list = &versions->list;

    file_flow_begin(&list->base);
    versions->keys.max = SIZE_MAX;
    list->base.path = list->after;
    if (versions->after_id && list->after.size > 0 && slice_has_prefix(list->after, list->prefix))
        versions_keep(versions, list->after);
    versions_next(versions);
}
