/* cli_op.c: drives the flows of backup.h. It sends each op as an HTTP request, turns the response
 * into the op's result, and explains why a flow has failed. */
#include <sodium.h>
#include <stdlib.h>

#include "cli_backup.h"
#include "ensure.h"
#include "keyname.h"

/* A peer that has just started or rejoined may not know the snapshot yet. */
#define SNAPSHOT_RETRIES 4

/* --- OP_SCAN. The cursor of the API stands for both the partition and the row. */

static void op_scan_path(const struct op *op, char path[CLI_URL_MAX])
{
    char digits[17];
    const char *snapshot = op->scan.is_backup ? digits : NULL;

    snprintf(digits, sizeof(digits), "%016llx", (unsigned long long)op->at);
    cli_url(path, "/v1/backup?timeout=30s", SLICE_NONE);
    if (!op->scan.is_single_row)
        cli_url_param(path, "snapshot", snapshot);
    if (op->ns.data) /* even an empty name, which the peer refuses */
        cli_url_add(path, "&ns=", op->ns);
    if (op->scan.after.size > 0)
        cli_url_add(path, "&after=", op->scan.after);
    if (op->scan.is_single_row) {
        cli_url_add(path, "&row=", op->key);
        cli_url_param(path, "snapshot", snapshot);
    }
}

static int op_scan_rows(struct cli_exchange *exchange)
{
    struct reader in = reader_over(buffer_slice(&exchange->reply.body));
    struct result_scan *scan = &exchange->result.scan;
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK) {
        struct result_item item = {.ns = row.ns, .key = row.name, .object = row.object};

        if (!buffer_append(&exchange->items, &item, sizeof(item)))
            return cli_out_of_memory();
        scan->item_count++;
    }
    scan->items = (const void *)exchange->items.data;
    return status == STATUS_END ? CLI_DONE : cli_not_a_peer("the response contains an invalid row");
}

static int op_scan(const struct cli *cli, const struct op *op, struct cli_exchange *exchange)
{
    struct result_scan *scan = &exchange->result.scan;
    struct cli_reply *reply = &exchange->reply;
    char path[CLI_URL_MAX];
    int code;

    op_scan_path(op, path);
    code = cli_ask_with_retries(cli, &(struct cli_request){.method = "POST", .path = path},
                                SNAPSHOT_RETRIES, reply);
    if (code != CLI_DONE || reply->status >= 400)
        return code == CLI_DONE ? cli_problem(cli, reply) : code;
    if (op->scan.is_single_row)
        return op_scan_rows(exchange);
    if (sscanf(reply->partitions, "%u/%u", &scan->partition, &scan->partition_count) != 2)
        return cli_not_a_peer("the response is not valid backup data");
    scan->next = slice_text(reply->next);
    scan->is_truncated = scan->next.size > 0;
    if (scan->is_truncated && slice_equal(scan->next, op->scan.after))
        return cli_fail(CLI_FAILURE, NULL, "the backup makes no progress after %s", reply->next);
    scan->later_count = (uint32_t)strtoul(reply->later_rows, NULL, 10);
    scan->has_misdated = strstr(reply->later_rows, "misdated");
    return op_scan_rows(exchange);
}

/* --- the other ops */

static int op_restore(const struct cli *cli, const struct op *op, struct cli_exchange *exchange)
{
    char path[80] = "/v1/restore?timeout=30s";
    const struct cli_request request = {.method = "POST",
                                        .path = path,
                                        .body = op->restore.rows,
                                        .type = "application/vnd.gossamer.rows"};
    int code;

    if (op->restore.replace_id)
        snprintf(path, sizeof(path), "/v1/restore?timeout=30s&replace=%016llx",
                 (unsigned long long)op->restore.replace_id);
    else if (!op->restore.is_foreign)
        snprintf(path, sizeof(path), "/v1/restore?timeout=30s&same_cluster=true");
    code = cli_ask_patiently(cli, &request, &exchange->reply);
    exchange->json = cli_reply_parse(&exchange->reply);
    exchange->result.restore.row_count = (uint32_t)cli_integer(exchange->json, "rows");
    exchange->result.restore.known_count = (uint32_t)cli_integer(exchange->json, "unchanged");
    exchange->result.restore.kept_count = (uint32_t)cli_integer(exchange->json, "kept");
    return code;
}

/* The flows only test whether a key exists, so the result has no value. */
static int op_get(const struct cli *cli, const struct op *op, struct cli_exchange *exchange)
{
    uint8_t key[KEY_SIZE_MAX];
    char path[CLI_URL_MAX];
    const struct cli_request request = {.method = "HEAD", .path = path, .expected = 404};
    int code;

    cli_url_key(path, "/v1/kv/", op->ns, keyname_key(op->key, key));
    cli_url_append(path, "?consistency=quorum");
    code = cli_ask_patiently(cli, &request, &exchange->reply);
    exchange->result.status = exchange->reply.status == 404 ? STATUS_MISSING : STATUS_OK;
    return code;
}

/* The flows only test whether there is any key, so the result counts the items and has none. */
static int op_list(const struct cli *cli, const struct op *op, struct cli_exchange *exchange)
{
    struct result_list *list = &exchange->result.list;
    uint8_t key[KEY_SIZE_MAX];
    char path[CLI_URL_MAX];
    int code;

    cli_url(path, "/v1/kv/", op->ns);
    cli_url_add(path, "?prefix=", keyname_key(op->list.prefix, key));
    cli_url_append(path, "&limit=1&consistency=quorum");
    code = cli_ask_patiently(cli, &(struct cli_request){.method = "GET", .path = path},
                             &exchange->reply);
    exchange->json = cli_reply_parse(&exchange->reply);
    list->item_count = (uint32_t)json_array_size(json_object_get(exchange->json, "items"));
    list->is_truncated = !exchange->json || json_is_string(json_object_get(exchange->json, "next"));
    return code;
}

int cli_op_run(const struct cli *cli, const struct op *op, struct cli_exchange *exchange)
{
    *exchange = (struct cli_exchange){.result.kind = op->kind, .items.max = SIZE_MAX};
    if (op->kind == OP_SCAN)
        return op_scan(cli, op, exchange);
    if (op->kind == OP_RESTORE)
        return op_restore(cli, op, exchange);
    if (op->kind == OP_GET)
        return op_get(cli, op, exchange);
    ensure(op->kind == OP_LIST);
    return op_list(cli, op, exchange);
}

void cli_exchange_close(struct cli_exchange *exchange)
{
    cli_reply_close(&exchange->reply);
    json_decref(exchange->json);
    buffer_close(&exchange->items);
}

/* --- flows */

void cli_flow_prepare(struct backup_flow *flow, void *context)
{
    flow->flow.context = context;
    flow->now_ms = cli_cluster_ms();
    randombytes_buf(flow->seed, sizeof(flow->seed));
}

bool cli_flow_resume(struct backup_flow *flow, const struct cli_exchange *exchange)
{
    flow->now_ms = cli_cluster_ms();
    return flow_resume(&flow->flow, &exchange->result, 0);
}

void cli_file_report(const char *label, const struct row *row)
{
    fprintf(stderr, "%s: %.*s/", label, (int)row->ns.size, (const char *)row->ns.data);
    cli_plain_line(stderr, "", row->name);
}

static const char *flow_subject(const struct backup_flow *flow, char name[CLI_URL_MAX])
{
    struct writer out = writer_over(name, CLI_URL_MAX - 1);

    write_slice(&out, flow->subject.ns);
    write_u8(&out, '/');
    cli_escape(&out, flow->subject.name, true);
    name[out.size] = 0;
    return name;
}

int cli_flow_report(const struct backup_flow *flow)
{
    char name[CLI_URL_MAX];

    switch (flow->outcome) {
    case BACKUP_OK:
        return CLI_DONE;
    case BACKUP_FAILED:
    case BACKUP_NOT_WRITTEN:
        return CLI_FAILURE; /* the driver has printed the cause */
    case BACKUP_NO_MEMORY:
        return cli_out_of_memory();
    case BACKUP_TOO_BUSY:
        return cli_fail(CLI_FAILURE, "try again when the key is written less often",
                        "%s changes faster than it can be read", flow_subject(flow, name));
    case BACKUP_LACKS_CHUNKS:
        return cli_fail(CLI_FAILURE,
                        "delete the key, or restore it with `gossamer restore --replace`",
                        "parts of %s are missing from the cluster", flow_subject(flow, name));
    case BACKUP_RECORD_LOST:
        return cli_fail(CLI_FAILURE, "run the restore again",
                        "the cluster has discarded chunks of large files, because the restore "
                        "stalled for too long or their bucket was deleted");
    case BACKUP_FILE_NOT_SENT:
    case BACKUP_FILE_DAMAGED:
        cli_file_report(flow->outcome == BACKUP_FILE_DAMAGED ? "incomplete" : "not restored",
                        &flow->subject);
        return cli_fail(CLI_FAILURE, "run the restore again",
                        "chunks of a large file were deleted during the restore");
    }
    ensure_unreachable();
}
