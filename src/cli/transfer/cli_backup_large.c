/* cli_backup_large.c: large values of Redis' clients, which name pages beside their row. The rows
 * of a backup are read one after the other, and meanwhile writers replace pages. So the row of such
 * a value is held back until its pages have gone by. If one of them was missed, the row is read
 * again, and the pages that are new, until all are in the archive. Then it follows them:
 *
 *   cluster   value(a b c)  a  -  c   |  value(a d c)  d
 *   archive                 a     c                    d  value(a d c)
 *
 * With a snapshot, the row is never read again. The scan then returns the chunks that were deleted
 * since, and also newer ones, which are left out. */
#include <stdio.h>

#include "cli_backup.h"
#include "redis.h"
#include "rows.h"

#define TRIES 200u /* of one value; each has to read no more than was written during the last */

struct slice cli_large_body(struct slice bytes)
{
    static struct crdt_object object;

    return crdt_object_decode(bytes, &object) == STATUS_OK && object.value_count == 1 &&
                   object.values[0].kind == CRDT_REDIS && redis_has_chunks(object.values[0].body)
               ? object.values[0].body
               : SLICE_NONE;
}

static bool large_is_live(struct slice bytes)
{
    static struct crdt_object object;

    return crdt_object_decode(bytes, &object) == STATUS_OK && crdt_object_live_count(&object) > 0;
}

static struct row large_held(const struct cli_large *large)
{
    struct reader in = reader_over(slice_of(large->held.data, large->held.size));
    struct row row;

    return row_read(&in, &row) == STATUS_OK ? row : (struct row){0};
}

/* Tells whether a row belongs to the key of the one that is held. */
static bool large_is_beside(const struct cli_large *large, const struct row *row)
{
    struct row held = large_held(large);

    return slice_equal(row->ns, held.ns) && row->name.size > held.name.size &&
           slice_has_prefix(row->name, held.name) && row->name.data[held.name.size] == 0;
}

bool cli_rows_append(struct buffer *rows, const struct row *row)
{
    uint8_t *room = buffer_reserve(rows, row_size(row));
    struct writer out = writer_over(room, room ? row_size(row) : 0);

    row_write(&out, row);
    rows->size += out.size;
    return room != NULL;
}

static void large_append(struct cli_large *large, struct buffer *rows, const struct row *row)
{
    if (!cli_rows_append(rows, row))
        large->code = cli_fail(CLI_FAILURE, NULL, "out of memory");
}

static void large_flush(struct cli_large *large)
{
    if (large->code == CLI_DONE && large->rows.size > 0 &&
        !chain_put(large->writer, slice_of(large->rows.data, large->rows.size)))
        large->code = cli_fail(CLI_FAILURE, NULL, "%s", large->writer->archive.trouble);
    large->rows.size = 0;
}

/* Passes a row on to the archive, but no page that was deleted. */
static void large_put(struct cli_large *large, const struct row *row)
{
    const uint8_t *page = chunk_name_of_row(row->name);

    if (page && !large_is_live(row->object))
        return;
    if (page && large->snapshot &&
        !json_object_getn(large->listed, (const char *)page, CHUNK_NAME_SIZE))
        return;
    if (large->rows.size + row_size(row) > SCAN_BYTES_MAX)
        large_flush(large);
    large_append(large, &large->rows, row);
    if (page && large->held.size > 0)
        (void)json_object_setn_new_nocheck(large->pages, (const char *)page, CHUNK_NAME_SIZE,
                                           json_true());
}

/* Replaces `row`, of which only the namespace and the name are set, by that of the cluster. */
static int row_ask(const struct cli *cli, const char *query, struct cli_reply *reply,
                   struct row *row)
{
    char path[CLI_URL_MAX];
    struct writer out = writer_over(path, sizeof(path) - 1);
    struct reader in;
    int code;

    write_slice(&out, slice_text("/v1/backup?timeout=30s&ns="));
    cli_escape(&out, row->ns, false);
    write_slice(&out, slice_text("&row="));
    cli_escape(&out, row->name, false);
    write_slice(&out, slice_text(query));
    path[out.size] = 0;
    code = cli_backup_ask(cli, path, reply);
    in = reader_over(slice_of(reply->body.data, reply->body.size));
    if (code != CLI_DONE || row_read(&in, row) != STATUS_OK)
        *row = (struct row){0};
    return code;
}

int cli_row_read(const struct cli *cli, struct slice ns, struct slice name, struct cli_reply *reply,
                 struct row *row)
{
    *row = (struct row){.ns = ns, .name = name};
    return row_ask(cli, "", reply, row);
}

void cli_large_read_chunk(struct cli_large *large, struct slice ns, struct slice name,
                          struct cli_reply *reply, struct row *row)
{
    *row = (struct row){.ns = ns, .name = name};
    large->code = row_ask(large->cli, large->snapshot ? large->snapshot : "", reply, row);
}

static void large_note_listed(void *listed, const uint8_t *name)
{
    (void)json_object_setn_new_nocheck(listed, (const char *)name, CHUNK_NAME_SIZE, json_true());
}

static void large_fetch(void *context, const uint8_t *name)
{
    struct cli_large *large = context;
    uint8_t room[CHUNK_ROW_MAX];
    struct cli_reply reply;
    struct row row;

    if (large->code != CLI_DONE ||
        json_object_getn(large->pages, (const char *)name, CHUNK_NAME_SIZE))
        return;
    row = large_held(large);
    cli_large_read_chunk(large, row.ns, chunk_row(row.name, name, room), &reply, &row);
    if (row.object.size > 0 && large_is_live(row.object))
        large_put(large, &row);
    else
        large->is_short = true;
    cli_reply_close(&reply);
}

/* Holds the row as it is now. False: it has not changed, or is gone. */
static bool large_renew(struct cli_large *large)
{
    struct cli_reply reply;
    struct row held = large_held(large), row;
    bool is_there, is_new;

    large->code = cli_row_read(large->cli, held.ns, held.name, &reply, &row);
    is_there = row.object.size > 0;
    is_new = is_there && !slice_equal(row.object, held.object);
    large->is_short &= is_there;
    if (is_new || !is_there)
        large->held.size = 0;
    if (is_new)
        large_append(large, &large->held, &row);
    cli_reply_close(&reply);
    return is_new;
}

/* All pages have gone by that were there. */
static void large_settle(struct cli_large *large)
{
    unsigned tries = 0;
    struct row row;

    do {
        large->is_short = false;
        redis_list_chunks(cli_large_body(large_held(large).object), large_fetch, large);
    } while (large->is_short && large->code == CLI_DONE && !large->snapshot && ++tries < TRIES &&
             large_renew(large));
    row = large_held(large);
    if (large->is_short && large->code == CLI_DONE) {
        char name[CLI_URL_MAX];
        struct writer out = writer_over(name, sizeof(name) - 1);

        write_slice(&out, row.ns);
        write_u8(&out, '/');
        cli_escape(&out, row.name, true);
        name[out.size] = 0;
        large->code =
            tries == TRIES
                ? cli_fail(CLI_FAILURE, "try again when the key is written less often",
                           "%s changes faster than it can be read", name)
                : cli_fail(CLI_FAILURE,
                           "delete the key, or restore it with `gossamer restore --replace`",
                           "parts of %s are missing from the cluster", name);
    }
    if (large->held.size > 0)
        large_put(large, &row);
    large->held.size = 0;
    (void)json_object_clear(large->pages);
    (void)json_object_clear(large->listed);
}

void cli_large_open(struct cli_large *large, const struct cli *cli, struct chain_writer *writer,
                    const struct cli_snapshot *snapshot)
{
    *large = (struct cli_large){.cli = cli,
                                .writer = writer,
                                .snapshot = snapshot->query[0] ? snapshot->query : NULL,
                                .listed = json_object(),
                                .pages = json_object()};
    buffer_init(&large->held, ARCHIVE_BLOCK_MAX);
    buffer_init(&large->rows, ARCHIVE_BLOCK_MAX);
    cli_saved_files_open(&large->files);
}

void cli_large_add(struct cli_large *large, const struct row *row)
{
    if (large->held.size > 0 && !large_is_beside(large, row))
        large_settle(large);
    if (large->held.size > 0 || cli_large_body(row->object).size == 0) {
        large_put(large, row);
        return;
    }
    large_append(large, &large->held, row);
    if (large->snapshot)
        redis_list_chunks(cli_large_body(row->object), large_note_listed, large->listed);
}

int cli_large_put(struct cli_large *large, struct slice rows, bool is_last)
{
    struct reader in = reader_over(rows);
    enum status status = STATUS_END;
    struct row row;

    while (large->code == CLI_DONE && (status = row_read(&in, &row)) == STATUS_OK)
        cli_saved_files_add(large, &row);
    if (large->code == CLI_DONE && status != STATUS_END)
        large->code = cli_fail(CLI_FAILURE, "is this address a Gossamer peer?",
                               "the response contains an invalid row");
    large_flush(large);
    if (large->code == CLI_DONE && is_last && !chain_end_scan(large->writer))
        large->code = cli_fail(CLI_FAILURE, NULL, "%s", large->writer->archive.trouble);
    if (is_last)
        cli_saved_files_finish(large);
    if (large->code == CLI_DONE && is_last && large->held.size > 0)
        large_settle(large);
    large_flush(large);
    return large->code;
}

void cli_large_close(struct cli_large *large)
{
    buffer_close(&large->held);
    buffer_close(&large->rows);
    json_decref(large->pages);
    json_decref(large->listed);
    cli_saved_files_close(&large->files);
}
