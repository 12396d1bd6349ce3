/* cli_restore_records.c: writes records for the collector (docs/internals/files.md#restores), so
 * that it deletes the chunks that a restore leaves unused. The collector spares the extents that
 * the file's manifest lists, so a record may also cover chunks that turn out to be needed. */
#include "cli_backup.h"
#include "crdt.h"
#include "rows.h"
#include "txn.h"

#define RENEW_S 600     /* a third of the lease of an upload record */
#define BATCH_ROWS 500u /* of one request */

void cli_restore_records_open(struct cli_restore_records *records, const struct cli *cli)
{
    *records = (struct cli_restore_records){.cli = cli, .renewed = time(NULL)};
    buffer_init(&records->uploads, SIZE_MAX);
    buffer_init(&records->garbage, SIZE_MAX);
}

void cli_restore_records_close(struct cli_restore_records *records)
{
    buffer_close(&records->uploads);
    buffer_close(&records->garbage);
}

struct slice cli_strong_object(struct buffer *buffer, struct crdt_value value)
{
    static struct crdt_object object;
    struct crdt_order order = {.revision = 2}; /* 1 marks a key that was not yet strong */
    uint8_t meta[META_SIZE_MAX];
    struct writer out;

    value.kind = CRDT_VALUE;
    value.body_size = (uint32_t)value.body.size;
    crdt_object_clear(&object);
    if (crdt_object_write(&object, NULL, CRDT_SHOWN_ACTOR, order.revision, &value) != STATUS_OK)
        return SLICE_NONE;
    crdt_order_close(&object, &order, order.revision, meta);
    out = buffer_writer(buffer, crdt_object_size(&object));
    return crdt_object_encode(&object, &out) == STATUS_OK ? writer_done(&out) : SLICE_NONE;
}

/* Appends a record for the extents of a manifest. */
static int record_append(struct buffer *rows, bool is_garbage, const struct row *manifest)
{
    struct buffer value = {.max = SIZE_MAX}, object = {.max = SIZE_MAX};
    struct row record = {.ns = slice_text(FILES_NAMESPACE)};
    struct slice extents = cli_file_row_of(manifest).extents;
    uint8_t key[FILE_KEY_SIZE];
    bool is_appended;

    record.name = file_record_key(key, is_garbage, manifest->ns, extents);
    record.object = cli_strong_object(
        &object, (struct crdt_value){.body = file_record_value(&value, manifest->name, extents)});
    is_appended = record.object.size > 0 && cli_rows_append(rows, &record);
    buffer_close(&value);
    buffer_close(&object);
    return is_appended ? CLI_DONE : cli_fail(CLI_FAILURE, NULL, "out of memory");
}

/* Writes the records from the offset `start` on. With `absent`, it leaves existing records as they
 * are, and counts the others. */
static int records_write(const struct cli *cli, const struct buffer *rows, size_t start,
                         json_int_t *absent)
{
    struct reader in = reader_over(slice_of(rows->data, rows->size));
    struct cli_request request = {.method = "POST",
                                  .path = absent
                                              ? "/v1/restore?timeout=30s"
                                              : "/v1/restore?timeout=30s&replace=0000000000000001",
                                  .type = "application/vnd.gossamer.rows"};
    int code = CLI_DONE;

    for (in.at = start; code == CLI_DONE && in.at < rows->size; start = in.at) {
        struct cli_reply reply;
        unsigned count = 0;
        struct row row;
        json_t *json;

        while (count < BATCH_ROWS && in.at - start < SCAN_BYTES_MAX &&
               row_read(&in, &row) == STATUS_OK)
            count++;
        request.body = slice_of(rows->data + start, in.at - start);
        code = cli_ask_patiently(cli, &request, &reply);
        json = cli_reply_parse(&reply);
        if (absent)
            *absent += count - json_integer_value(json_object_get(json, "unchanged"));
        json_decref(json);
        cli_reply_close(&reply);
    }
    return code;
}

/* A peer without files would store a record as an eventually consistent row, which no other peer
 * can read. Such a peer lacks the route for access keys, which came in the same release. */
static int records_check_peer(struct cli_restore_records *records)
{
    struct cli_reply reply;
    int code;

    if (records->has_checked_peer)
        return CLI_DONE;
    records->has_checked_peer = true;
    code = cli_ask_patiently(
        records->cli,
        &(struct cli_request){.method = "HEAD", .path = "/v1/s3/keys", .expected = 404}, &reply);
    if (code == CLI_DONE && reply.status == 404)
        code = cli_fail(CLI_CONFLICT, "upgrade all peers, then run the restore again",
                        "the peer runs a version that cannot restore files above 1 MiB");
    cli_reply_close(&reply);
    return code;
}

int cli_restore_records_upload(struct cli_restore_records *records, const struct row *manifest)
{
    size_t start = records->uploads.size;
    int code = records_check_peer(records);

    if (code == CLI_DONE)
        code = record_append(&records->uploads, false, manifest);
    return code == CLI_DONE ? records_write(records->cli, &records->uploads, start, NULL) : code;
}

/* A garbage record could be collected before the file is overwritten, so it is written only
 * afterwards. An upload record, which is not renewed, covers an interruption between the two. */
int cli_restore_records_displace(struct cli_restore_records *records, const struct row *manifest)
{
    size_t size = records->uploads.size;
    int code = cli_restore_records_upload(records, manifest);

    records->uploads.size = size;
    return code == CLI_DONE ? record_append(&records->garbage, true, manifest) : code;
}

int cli_restore_records_release(struct cli_restore_records *records)
{
    int code = records_write(records->cli, &records->garbage, 0, NULL);

    records->garbage.size = 0;
    return code;
}

/* The wall clock is used because, like the lease, it advances while this machine is suspended. */
int cli_restore_records_renew(struct cli_restore_records *records, bool is_forced)
{
    time_t now = time(NULL);
    json_int_t absent = 0;
    int code;

    if (!is_forced && now >= records->renewed && now < records->renewed + RENEW_S)
        return CLI_DONE;
    records->renewed = now;
    code = records_write(records->cli, &records->uploads, 0, &absent);
    if (code == CLI_DONE && absent > 0)
        return cli_fail(CLI_FAILURE, "run the restore again",
                        "the cluster has discarded chunks of large files, because the restore "
                        "stalled for too long or their bucket was deleted");
    return code == CLI_DONE ? records_write(records->cli, &records->uploads, 0, NULL) : code;
}
