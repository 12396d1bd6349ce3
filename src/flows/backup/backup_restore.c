/* backup_restore.c: selects the rows of an archive, and sends them in this order:
 *
 *   1. The markers of sites' deployments, because `site deploy` deletes the files of a deployment
 *      that has none.
 *   2. The blocks of the archive, without the manifests of large files.
 *   3. Those manifests, between two checks of their chunks. The first check keeps a file without
 *      chunks from replacing an intact one. The second finds chunks that were deleted after it. */
#include "backup_impl.h"
#include "ensure.h"

#define REQUEST_ROWS_MAX 1000u /* a result names that many rows that it left alone */

/* --- selecting rows */

/* Returns whether a row is the idempotency key of a transaction in the namespace `ns`. */
static bool restore_is_retry_in(const struct row *row, struct slice ns)
{
    struct crdt_object object;
    struct row_retry retry;

    return txn_is_record(row->ns) && row_is_retry(row) &&
           crdt_object_decode(row->object, &object) == STATUS_OK && object.value_count > 0 &&
           row_retry_read(row->ns, SLICE_NONE, object.values[0].body, &retry) &&
           slice_equal(retry.scope, ns);
}

bool backup_restore_selects(const struct backup_restore *restore, const struct row *row)
{
    struct slice key = backup_row_key(row->name);

    if (restore->is_data_only && file_key_is_rules(key))
        return false;
    if (restore->ns.size > 0 && !slice_equal(row->ns, restore->ns))
        return restore->name.size == 0 && restore_is_retry_in(row, restore->ns);
    return restore->name.size == 0 || (restore->is_prefix ? slice_has_prefix(key, restore->name)
                                                          : slice_equal(key, restore->name));
}

/* Chunks and idempotency records have a second zero byte after the key. */
static bool restore_is_internal(const struct row *row)
{
    size_t path = backup_row_key(row->name).size + 1;

    return row->name.size > path && row->name.data[path] == 0;
}

/* Returns whether a row is a tombstone or has expired, so that it can only delete a client's value.
 * Chunks and the records of transactions and idempotent writes do not count. */
static bool restore_is_deletion(const struct row *row, const struct row_info *info)
{
    return info->is_dead && info->kind != ROW_UNUSED && !txn_is_record(row->ns) &&
           !restore_is_internal(row);
}

bool backup_restore_survey(struct backup_restore *restore, const struct row *row)
{
    struct row_info info = backup_row_info(row, restore->base.now_ms);
    bool is_selected = backup_restore_selects(restore, row);

    backup_files_survey(restore, row, &info, is_selected);
    if (!is_selected)
        return false;
    restore->selected++;
    restore->deletions += restore_is_deletion(row, &info);
    restore->live += info.is_valid && !info.is_dead && !restore_is_internal(row);
    if (backup_site_marker(row).size > 0)
        backup_append(&restore->base, &restore->markers, row);
    if (info.has_types)
        backup_hidden_survey(restore, row);
    if (info.root.size > 0)
        backup_collections_survey(restore, row, info.revision);
    return true;
}

/* --- requests */

static void request_take_result(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;

    restore->rows += restore->request_rows;
    restore->bytes += restore->request.size;
    restore->unchanged += result->restore.known_count;
    restore->kept += result->restore.kept_count;
    restore->request.size = restore->request_rows = 0;
    restore->is_request_due = restore->is_sending = false;
    backup_records_release(restore);
}

/* A repeated request has the same number, and so the same effect. */
static void request_send(struct backup_restore *restore)
{
    struct op op = {.kind = OP_RESTORE};

    op.restore.rows = buffer_slice(&restore->request);
    op.restore.replace_id = restore->is_replacing ? restore->number : 0;
    op.restore.is_foreign = restore->is_foreign;
    restore->is_sending = true;
    backup_ask(&restore->base, &op, request_take_result);
}

/* Has the rows that were gathered so far sent before any other row is dealt with. */
static void request_flush(struct backup_restore *restore)
{
    backup_records_renew(restore, false);
    restore->is_request_due = restore->request_rows > 0;
}

static void request_add(struct backup_restore *restore, const struct row *row,
                        enum restore_plan plan, bool is_collection)
{
    size_t start = restore->request.size;

    backup_append(&restore->base, &restore->request, row);
    if (restore->base.outcome != BACKUP_OK)
        return;
    if (is_collection)
        backup_collections_rename(restore, start);
    else if (plan != PLAN_PLAIN)
        backup_files_rename(restore, &restore->request, start);
    if (++restore->request_rows == REQUEST_ROWS_MAX || restore->request.size > SCAN_BYTES_MAX)
        request_flush(restore);
}

/* --- rows */

void backup_restore_keep(struct backup_restore *restore, const struct row *row)
{
    restore->kept++;
    if (restore->on_kept)
        restore->on_kept(restore->base.flow.context, row);
}

/* Sends a row or skips it. It returns false if the row must wait for an op. The chunks of a
 * selected file are sent although their own keys are not selected. */
static bool restore_row(struct backup_restore *restore, const struct row *row,
                        const struct row_info *info)
{
    bool is_selected = backup_restore_selects(restore, row);
    bool is_collection = is_selected && (chunk_name_of_row(row->name) || info->root.size > 0);
    enum restore_plan plan = is_collection ? backup_collections_plan(restore, row)
                                           : backup_files_plan(restore, row, info);

    if (plan == PLAN_PLAIN && is_selected)
        plan = backup_foreign_plan(restore, row, info);
    if (plan == PLAN_NONE)
        return false;
    if (plan == PLAN_LATER || (!is_selected && plan < PLAN_SEND))
        return true;
    if (plan == PLAN_KEEP)
        backup_restore_keep(restore, row);
    if (plan == PLAN_SKIP || plan == PLAN_KEEP || backup_hidden_has(restore, row)) {
        restore->rows++;
        restore->bytes += row_size(row);
        restore->unchanged++;
        return true;
    }
    if (!backup_files_displace(restore, row, info))
        return false;
    request_add(restore, row, plan, is_collection);
    return true;
}

/* The first pass over a block sets its deletions aside. They get requests of their own, so that the
 * results count them. A plain restore keeps the elements of a collection in their order. */
static bool restore_row_first(struct backup_restore *restore, const struct row *row,
                              const struct row_info *info)
{
    bool is_element = backup_row_key(row->name).size < row->name.size;

    if ((restore->stage != RESTORE_MARKERS && backup_site_marker(row).size > 0) ||
        (restore->leaves_out && restore->leaves_out(restore->base.flow.context, row)))
        return true;
    if (!restore_is_deletion(row, info) || (is_element && !restore->is_replacing))
        return restore_row(restore, row, info);
    backup_append(&restore->base, &restore->block.deletions, row);
    return true;
}

/* --- blocks */

static void block_start(struct backup_restore *restore, struct slice rows)
{
    restore->block.in = reader_over(rows);
    restore->block.pass = BLOCK_VALUES;
    restore->block.deletions.size = 0;
}

/* Deals with the current row of a pass, or ends the pass after its last row. */
static void block_next_row(struct backup_restore *restore)
{
    bool is_first = restore->block.pass == BLOCK_VALUES;
    struct reader in = restore->block.in;
    struct row_info info;
    struct row row;

    if (row_read(&in, &row) != STATUS_OK) {
        request_flush(restore);
        restore->block.pass = is_first ? BLOCK_VALUES_SENT : BLOCK_SENT;
        return;
    }
    info = backup_row_info(&row, restore->base.now_ms);
    if (is_first ? restore_row_first(restore, &row, &info) : restore_row(restore, &row, &info)) {
        restore->block.in = in;
        restore->block.has_displaced = false;
    }
}

/* Takes a step, and returns true once the whole block has been restored. */
static bool block_step(struct backup_restore *restore)
{
    uint64_t written = restore->rows - restore->unchanged;

    switch (restore->block.pass) {
    case BLOCK_VALUES:
    case BLOCK_DELETIONS:
        block_next_row(restore);
        return false;
    case BLOCK_VALUES_SENT:
        restore->block.written = written;
        restore->block.in = reader_over(buffer_slice(&restore->block.deletions));
        restore->block.pass = BLOCK_DELETIONS;
        return false;
    case BLOCK_SENT:
        restore->deleted += written - restore->block.written;
        return true;
    }
    ensure_unreachable();
}

/* --- stages */

static void restore_next_stage(struct backup_restore *restore)
{
    if (restore->stage == RESTORE_MARKERS) {
        restore->stage = RESTORE_BLOCKS;
        block_start(restore, restore->waiting);
    } else if (restore->stage == RESTORE_FIRST_CHECK) {
        restore->stage = RESTORE_MANIFESTS;
        block_start(restore, buffer_slice(&restore->files.manifests));
    } else if (restore->stage == RESTORE_MANIFESTS) {
        restore->stage = RESTORE_LAST_CHECK;
        backup_check_start(restore);
    } else {
        restore->base.work = NULL;
    }
}

static void restore_work(struct backup_flow *flow)
{
    struct backup_restore *restore = (struct backup_restore *)flow;
    bool is_check = restore->stage == RESTORE_FIRST_CHECK || restore->stage == RESTORE_LAST_CHECK;

    if (restore->records.outbox.size > 0)
        backup_records_write(restore);
    else if (restore->is_request_due)
        request_send(restore);
    else if (is_check ? backup_check_step(restore) : block_step(restore))
        restore_next_stage(restore);
}

bool backup_restore_send(struct backup_restore *restore, struct slice block)
{
    if (restore->stage == RESTORE_SURVEY) {
        restore->stage = RESTORE_MARKERS;
        restore->waiting = block;
        block = buffer_slice(&restore->markers);
    }
    block_start(restore, block);
    return backup_run(&restore->base, restore_work);
}

bool backup_restore_finish(struct backup_restore *restore)
{
    restore->stage = RESTORE_FIRST_CHECK;
    backup_check_start(restore);
    return backup_run(&restore->base, restore_work);
}

static void restore_each_buffer(struct backup_restore *restore, void (*visit)(struct buffer *))
{
    visit(&restore->markers);
    visit(&restore->request);
    visit(&restore->block.deletions);
    visit(&restore->hidden.last);
    visit(&restore->foreign.root);
    visit(&restore->files.manifests);
    visit(&restore->files.renamed);
    visit(&restore->files.walk.extents);
    visit(&restore->records.uploads);
    visit(&restore->records.garbage);
    visit(&restore->records.outbox);
}

void backup_restore_open(struct backup_restore *restore)
{
    restore_each_buffer(restore, backup_buffer_open);
    map_init(&restore->collections, UINT32_MAX, restore->base.seed);
    map_init(&restore->hidden.types, UINT32_MAX, restore->base.seed);
    map_init(&restore->files.by_path, UINT32_MAX, restore->base.seed);
    map_init(&restore->files.extents, UINT32_MAX, restore->base.seed);
    map_init(&restore->files.buckets, UINT32_MAX, restore->base.seed);
    restore->records.renewed_ms = restore->base.now_ms;
}

void backup_restore_close(struct backup_restore *restore)
{
    restore_each_buffer(restore, buffer_close);
    backup_map_clear(&restore->collections);
    backup_map_clear(&restore->hidden.types);
    backup_map_clear(&restore->files.by_path);
    backup_map_clear(&restore->files.extents);
    backup_map_clear(&restore->files.buckets);
}
