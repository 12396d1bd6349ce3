/* backup_save.c: takes a backup. It scans the cluster page by page, and passes the rows on in
 * blocks. A row that lists chunks is held back until all of them are in the archive: the root of a
 * collection until the scan has passed its key, and the manifest of a file until the scan has
 * finished. */
#include "backup_impl.h"

static void save_flush(struct backup_save *save)
{
    if (save->base.outcome == BACKUP_OK && save->block.size > 0 &&
        !save->put(save->base.flow.context, buffer_slice(&save->block)))
        save->base.outcome = BACKUP_NOT_WRITTEN;
    save->block.size = 0;
}

void backup_save_put(struct backup_save *save, const struct row *row)
{
    if (save->block.size + row_size(row) > SCAN_BYTES_MAX)
        save_flush(save);
    backup_append(&save->base, &save->block, row);
}

void backup_save_enqueue(struct backup_save *save, const struct row *row)
{
    save->queue.size = save->queue_at = 0;
    backup_append(&save->base, &save->queue, row);
}

static void save_take_page(struct backup_flow *flow, const struct result *result)
{
    struct backup_save *save = (struct backup_save *)flow;
    const struct result_scan *page = &result->scan;

    save->queue.size = save->queue_at = 0;
    array_each (const struct result_item, item, page->items, page->item_count)
        if (backup_includes(item->ns))
            backup_append(flow, &save->queue, &(struct row){item->ns, item->key, item->object});
    save->later += page->later_count;
    save->has_misdated |= page->has_misdated;
    save->partition = page->partition;
    save->after.size = 0;
    if (page->is_truncated)
        backup_copy(flow, &save->after, page->next);
    else
        save->stage = SAVE_LAST_PAGE;
}

static void save_ask_page(struct backup_save *save)
{
    struct op op = {.kind = OP_SCAN, .ns = save->ns, .at = save->snapshot};

    op.scan.partition = save->partition;
    op.scan.after = buffer_slice(&save->after);
    op.scan.is_onward = true;
    op.scan.is_backup = save->snapshot != 0;
    backup_ask(&save->base, &op, save_take_page);
}

/* Deals with the next row of the queue. A manifest enters the queue a second time after the scan,
 * when its chunks have been saved. */
static void save_next_row(struct backup_save *save)
{
    struct row row = backup_row_at(&save->queue, save->queue_at);
    struct row_info info = backup_row_info(&row, save->base.now_ms);

    if (info.kind == ROW_CHUNK)
        backup_files_note_chunk(save, &row);
    if (info.kind == ROW_MANIFEST && save->stage != SAVE_FILES)
        backup_append(&save->base, &save->files.manifests, &row);
    else if (!backup_collection_add(save, &row, &info))
        return;
    save->queue_at += row_size(&row);
}

static void save_end_scan(struct backup_save *save)
{
    save_flush(save);
    save->stage = SAVE_FILES;
    if (save->base.outcome == BACKUP_OK && save->end_scan &&
        !save->end_scan(save->base.flow.context))
        save->base.outcome = BACKUP_NOT_WRITTEN;
}

static void save_work(struct backup_flow *flow)
{
    struct backup_save *save = (struct backup_save *)flow;

    if (save->collection.is_completing) {
        backup_collection_complete(save);
    } else if (save->queue_at < save->queue.size) {
        save_next_row(save);
    } else if (save->stage == SAVE_SCANNING) {
        save_flush(save);
        save_ask_page(save);
    } else if (save->stage == SAVE_LAST_PAGE) {
        save_end_scan(save);
    } else if (save->files.at < save->files.manifests.size) {
        backup_files_complete(save);
    } else if (save->collection.root.size > 0) {
        save->collection.is_completing = true;
    } else {
        save_flush(save);
        flow->work = NULL;
    }
}

static void save_each_buffer(struct backup_save *save, void (*visit)(struct buffer *buffer))
{
    visit(&save->after);
    visit(&save->queue);
    visit(&save->block);
    visit(&save->collection.root);
    visit(&save->collection.names);
    visit(&save->files.manifests);
    visit(&save->files.version);
    visit(&save->files.walk.extents);
}

bool backup_save_start(struct backup_save *save)
{
    save_each_buffer(save, backup_buffer_open);
    map_init(&save->collection.chunks, UINT32_MAX, save->base.seed);
    map_init(&save->files.chunks, UINT32_MAX, save->base.seed);
    return backup_run(&save->base, save_work);
}

void backup_save_close(struct backup_save *save)
{
    save_each_buffer(save, buffer_close);
    backup_map_clear(&save->collection.chunks);
    backup_map_clear(&save->files.chunks);
}
