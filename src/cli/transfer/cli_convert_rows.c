/* cli_convert_rows.c: the part of `namespaces convert` that the key-value API cannot do, because it
 * hides Consul's flags and limits the size of a value. This reads the rows of the source as a
 * backup does, and restores the selected ones into the target. The restore leaves existing keys
 * alone. */

#include "cli_backup.h"
#include "keyname.h"
#include "rows.h"

/* Returns whether a value has metadata of Consul or of a file, which the key-value API hides. */
static bool converted_has_hidden(struct slice meta)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        if (read_u8(&in) > META_CREATED)
            return true;
        (void)read_slice(&in, read_u16(&in));
    }
    return false;
}

/* Decodes the value that a GET would return. False: the row is not to be copied. */
static bool converted_select(struct cli_converted *job, const struct row *row,
                             struct crdt_value *value)
{
    static struct crdt_object object;
    static struct crdt_order order;
    const struct crdt_value *winner;
    uint8_t key[KEY_SIZE_MAX];
    uint16_t at;
    bool is_strong;

    if (memchr(row->name.data, 0, row->name.size) || keyname_key(row->name, key).size == 0 ||
        crdt_object_decode(row->object, &object) != STATUS_OK)
        return false;
    is_strong = crdt_order_is_closed(&object);
    if (is_strong)
        crdt_order_open(&object, &order);
    if (crdt_object_types(&object) != 1u << CRDT_VALUE || !crdt_object_winner(&object, &at))
        return false;
    winner = &object.values[at];
    if (is_strong && (file_value_is_manifest(winner->meta) ||
                      slice_has_prefix(row->name, slice_text(FILE_RESERVED))))
        return false;
    *value = (struct crdt_value){
        .body = winner->body, .meta = crdt_copy_meta(winner), .expires = winner->expires};
    if (value->expires == 0 && job->ttl_ms > 0)
        value->expires = cli_cluster_ms() + job->ttl_ms;
    for (unsigned i = 0, live = 0; i < object.value_count; i++)
        job->conflicts += object.values[i].kind == CRDT_VALUE && ++live == 2;
    if (job->takes_all)
        return true;
    return job->size_min > 0 ? value->body.size >= job->size_min
                             : converted_has_hidden(value->meta);
}

static int converted_restore(const struct cli *cli, struct cli_converted *job, struct buffer *rows)
{
    const struct op op = {.kind = OP_RESTORE,
                          .restore = {.rows = buffer_slice(rows), .replace_id = job->replace}};
    struct cli_exchange exchange;
    const struct result_restore *counts = &exchange.result.restore;
    int code = cli_op_run(cli, &op, &exchange);

    job->kept += counts->kept_count;
    job->copied += counts->row_count - counts->known_count;
    cli_exchange_close(&exchange);
    rows->size = 0;
    return code;
}

int cli_convert_page(const struct cli *cli, struct cli_converted *job, struct slice page)
{
    struct buffer rows = {.max = SIZE_MAX}, object = {.max = SIZE_MAX};
    struct reader in = reader_over(page);
    int code = CLI_DONE;
    struct crdt_value value;
    struct row row;

    while (code == CLI_DONE && row_read(&in, &row) == STATUS_OK) {
        if (!converted_select(job, &row, &value))
            continue;
        row.ns = slice_text(job->to);
        row.object = backup_strong_object(&object, value);
        if (rows.size > 0 && rows.size + row_size(&row) > SCAN_BYTES_MAX)
            code = converted_restore(cli, job, &rows);
        if (code == CLI_DONE && (row.object.size == 0 || !backup_rows_append(&rows, &row)))
            code = cli_out_of_memory();
    }
    if (code == CLI_DONE && rows.size > 0)
        code = converted_restore(cli, job, &rows);
    buffer_close(&rows);
    buffer_close(&object);
    return code;
}

int cli_convert_rows(const struct cli *cli, struct cli_converted *job)
{
    char next[CLI_NEXT_MAX] = "", path[CLI_URL_MAX];
    struct cli_request request = {.method = "POST", .path = path, .expected = 403};
    int code;

    do {
        cli_reply_auto reply = {0};

        cli_url(path, "/v1/backup?timeout=30s&ns=", slice_text(job->from));
        cli_url_param(path, "after", next[0] ? next : NULL);
        code = cli_ask_patiently(cli, &request, &reply);
        job->is_forbidden = reply.status == 403;
        if (code == CLI_DONE && !job->is_forbidden)
            code = cli_convert_page(cli, job, buffer_slice(&reply.body));
        snprintf(next, sizeof next, "%s", reply.next);
    } while (code == CLI_DONE && next[0]);
    return code;
}
