/* backup_restore_records.c: writes records for the collector (docs/internals/files.md#restores), so
 * that it deletes the chunks that a restore leaves unused. The collector spares the extents that
 * the file's manifest lists, so a record may also cover chunks that turn out to be needed. */
#include "backup_impl.h"

#define RENEW_MS 600000u /* a third of the lease of an upload record */
#define BATCH_ROWS 500u  /* of one request */

/* Appends a record for the extents of a manifest. */
static void records_append(struct backup_restore *restore, struct buffer *rows, bool is_garbage,
                           const struct row *manifest)
{
    struct buffer value = {.max = SIZE_MAX}, object = {.max = SIZE_MAX};
    struct row record = {.ns = slice_text(FILES_NAMESPACE)};
    struct slice extents = backup_row_info(manifest, 0).extents;
    uint8_t key[FILE_KEY_SIZE];

    record.name = file_record_key(key, is_garbage, manifest->ns, extents);
    record.object = backup_strong_object(
        &object, (struct crdt_value){.body = file_record_value(&value, manifest->name, extents)});
    if (record.object.size == 0 || !backup_rows_append(rows, &record))
        restore->base.outcome = BACKUP_NO_MEMORY;
    buffer_close(&value);
    buffer_close(&object);
}

void backup_records_upload(struct backup_restore *restore, const struct row *manifest)
{
    records_append(restore, &restore->records.outbox, false, manifest);
    backup_copy(&restore->base, &restore->records.uploads, buffer_slice(&restore->records.outbox));
}

/* A garbage record could be collected before the file is overwritten, so it is written only
 * afterwards. An upload record, which is not renewed, covers an interruption between the two. */
void backup_records_displace(struct backup_restore *restore, const struct row *manifest)
{
    records_append(restore, &restore->records.outbox, false, manifest);
    records_append(restore, &restore->records.garbage, true, manifest);
}

void backup_records_release(struct backup_restore *restore)
{
    backup_copy(&restore->base, &restore->records.outbox, buffer_slice(&restore->records.garbage));
    restore->records.garbage.size = 0;
}

/* The wall clock is used because, like the lease, it advances while the driver is suspended. */
void backup_records_renew(struct backup_restore *restore, bool is_forced)
{
    uint64_t now_ms = restore->base.now_ms, renewed_ms = restore->records.renewed_ms;

    if (!is_forced && now_ms >= renewed_ms && now_ms < renewed_ms + RENEW_MS)
        return;
    restore->records.renewed_ms = now_ms;
    restore->records.is_probe = restore->records.uploads.size > 0;
    backup_copy(&restore->base, &restore->records.outbox, buffer_slice(&restore->records.uploads));
}

/* A renewal sends the outbox twice: as a probe, and then to replace the records. */
static void records_take_result(struct backup_flow *flow, const struct result *result)
{
    struct backup_restore *restore = (struct backup_restore *)flow;

    if (restore->records.is_probe && result->restore.known_count < restore->records.sent)
        restore->records.has_lost = true;
    if (restore->records.at < restore->records.outbox.size)
        return;
    if (restore->records.has_lost)
        flow->outcome = BACKUP_RECORD_LOST;
    if (!restore->records.is_probe)
        restore->records.outbox.size = 0;
    restore->records.is_probe = false;
    restore->records.at = 0;
}

void backup_records_write(struct backup_restore *restore)
{
    const uint8_t *first = restore->records.outbox.data + restore->records.at;
    struct reader in =
        reader_over(slice_of(first, restore->records.outbox.size - restore->records.at));
    struct op op = {.kind = OP_RESTORE};
    struct row row;

    restore->records.sent = 0;
    while (restore->records.sent < BATCH_ROWS && in.at < SCAN_BYTES_MAX &&
           row_read(&in, &row) == STATUS_OK)
        restore->records.sent++;
    restore->records.at += in.at;
    op.restore.rows = slice_of(first, in.at);
    op.restore.replace_id = restore->records.is_probe ? 0 : 1;
    backup_ask(&restore->base, &op, records_take_result);
}
