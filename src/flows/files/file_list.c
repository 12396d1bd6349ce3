/* file_list.c: lists files, multipart uploads and parts. Replicas read the value of each key that
 * they list. So a listing begins after the chunks, which sort first, and jumps over each folder. */
#include "files_impl.h"
#include "keyname.h"

#define PAGE_MIN 16u /* keys of the first page, and of a page after a jump */
#define PAGE_MAX 1000u

struct slice file_list_keep(uint8_t buffer[KEY_SIZE_MAX], struct slice key)
{
    ensure(key.size <= KEY_SIZE_MAX);
    if (key.size > 0)
        memmove(buffer, key.data, key.size);
    return slice_of(buffer, key.size);
}

struct slice file_list_skip(struct file_list *list, struct slice prefix)
{
    size_t size = file_list_keep(list->position, prefix).size;

    memset(list->position + size, 0xff, KEY_SIZE_MAX - size);
    return slice_of(list->position, KEY_SIZE_MAX);
}

bool file_list_admits(struct file_list *list)
{
    list->is_truncated = list->count == list->limit;
    list->count += !list->is_truncated;
    return !list->is_truncated;
}

/* --- files */

struct slice file_list_fold(const struct file_list *list, struct slice path)
{
    struct slice mark = list->delimiter;
    size_t start = list->prefix.size;
    const uint8_t *found =
        mark.size > 0 && path.size > start && slice_has_prefix(path, list->prefix)
            ? memmem(path.data + start, path.size - start, mark.data, mark.size)
            : NULL;

    return found ? slice_of(path.data, (size_t)(found - path.data) + mark.size) : SLICE_NONE;
}

/* Requests the page that follows a path, or the folder that contains it. */
static bool list_after(struct file_list *list, struct slice path)
{
    struct op_list *page = &list->base.flow.op.list;
    struct slice folder = file_list_fold(list, path);
    uint32_t wanted = list->limit - list->count + 1;

    list->page_size = list->delimiter.size == 0 ? PAGE_MAX
                      : folder.size > 0         ? PAGE_MIN
                                                : 4 * list->page_size;
    list->page_size = list->page_size < PAGE_MAX ? list->page_size : PAGE_MAX;
    page->limit = wanted < list->page_size ? wanted : list->page_size;
    page->after =
        folder.size > 0 ? file_list_skip(list, folder) : file_list_keep(list->position, path);
    if (slice_compare(page->after, slice_text(FILE_RESERVED "\xff")) < 0)
        page->after = slice_text(FILE_RESERVED "\xff");
    return true;
}

static bool list_is_file(const struct result_item *item)
{
    return item->value.type == TYPE_VALUE && keyname_is_key(item->key);
}

static bool list_files(struct flow *flow, const struct result *result)
{
    struct file_list *list = (struct file_list *)flow;
    const struct result_item *item = result->list.items;

    if (result->status != STATUS_OK)
        return file_fail(&list->base, result);
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        struct slice folder = file_list_fold(list, item[i].key);
        struct file_info info;

        if (!list_is_file(&item[i]) || (folder.size > 0 && slice_equal(folder, list->last)))
            continue;
        if (!file_list_admits(list))
            return false;
        (void)file_info_decode(&item[i].value, &info);
        list->last = file_list_keep(list->last_bytes, folder.size > 0 ? folder : item[i].key);
        list->visit(list->context, list->last, folder.size > 0 ? NULL : &info);
    }
    if (!result->list.is_truncated || result->list.item_count == 0)
        return false;
    item += result->list.item_count - 1;
    if (list_is_file(item))
        return list_after(list, item->key);
    flow->op.list.after = file_list_keep(list->position, item->key); /* its folder may have files */
    return true;
}

void file_list_start(struct file_list *list)
{
    file_flow_begin(&list->base);
    file_op(&list->base, list_files, OP_LIST, list->base.bucket, SLICE_NONE);
    list->base.flow.op.list.prefix = list->prefix;
    list->base.flow.op.at = list->at;
    list->page_size = PAGE_MIN;
    list_after(list, list->after);
}

/* --- uploads and parts */

static bool list_records(struct flow *flow, const struct result *result)
{
    struct file_list *list = (struct file_list *)flow;

    if (result->status != STATUS_OK)
        return file_fail(&list->base, result);
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        uint8_t id[FILE_ID_SIZE];
        struct manifest record;
        struct file_info info;
        enum record_kind kind;
        struct slice bucket;

        if (!file_list_admits(list))
            return false;
        (void)file_info_decode(&item->value, &info);
        if (list->visit_part)
            list->visit_part(list->context, part_key_decode(item->key), &info);
        else if (record_key_decode(item->key, &bucket, &kind, id) &&
                 manifest_decode(item->value.body, &record))
            list->visit_upload(list->context, record.path, id);
        flow->op.list.after = file_list_keep(list->position, item->key);
    }
    return result->list.is_truncated && result->list.item_count > 0;
}

void file_list_uploads(struct file_list *list)
{
    struct file_flow *base = &list->base;

    file_flow_begin(base);
    file_op(base, list_records, OP_LIST, files_ns(), SLICE_NONE);
    base->flow.op.list.prefix = record_key(base->key, base->bucket, RECORD_MULTIPART, NULL);
    base->flow.op.list.with_values = true;
}

void file_list_parts(struct file_list *list, const uint8_t upload[FILE_ID_SIZE], uint16_t after)
{
    struct file_flow *base = &list->base;

    file_flow_begin(base);
    file_op(base, list_records, OP_LIST, files_ns(), SLICE_NONE);
    base->flow.op.list.prefix = part_key(base->key, upload, 0);
    base->flow.op.list.after = part_key(list->position, upload, after);
}
