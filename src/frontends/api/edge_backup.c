/* edge_backup.c: rows out and rows in (docs/internals/storage.md#backups). A page of a backup is
 * packed rows (rows.h) and a cursor for the next one; whoever asks page after page until no cursor
 * comes has read every row that was acknowledged before the first question, each at a quorum of its
 * owners. With a snapshot, strong namespaces are read at its time. What comes in is checked as a
 * whole and merged. */
#include <stdlib.h>

#include "backup.h"
#include "edge_api_impl.h"
#include "rows.h"
#include "txn.h"

#define ROWS_TYPE "application/vnd.gossamer.rows"
#define OPEN_TIMEOUT_MS 10000u
#define CURSOR "b1." /* then base64url of (partition u32 | row key) */

/* Reads 16 hexadecimal digits, which must not all be zero. */
static bool edge_backup_number(struct slice text, uint64_t *number)
{
    return text_hex(text, 16, number) && *number != 0;
}

/* --- snapshots */

enum edge_verdict edge_snapshot(struct edge_call *call)
{
    enum edge_method method = call->head->method;

    call->op->snapshot.step = method == EDGE_PUT    ? SNAPSHOT_OPEN
                              : method == EDGE_POST ? SNAPSHOT_RENEW
                                                    : SNAPSHOT_CLOSE;
    if (method == EDGE_PUT)
        call->op->timeout_ms = OPEN_TIMEOUT_MS;
    if (!edge_backup_number(call->parts[0], &call->op->snapshot.id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the ID of a snapshot must be 16 hex digits and not zero");
    return VERDICT_OP;
}

bool edge_snapshot_refuse(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_NO_HISTORY, PROBLEM_CONFLICT,
         "the snapshot of this backup has ended, or this peer does not know it",
         "start the backup again; a snapshot ends if it is not renewed for two "
         "minutes, or if a strong namespace is deleted or moved"},
        {STATUS_UNSUPPORTED, PROBLEM_NOT_IMPLEMENTED, "the cluster has split into cells", NULL},
        {STATUS_FUTURE, PROBLEM_FUTURE_TIME,
         "a clock was far ahead, so writes may be dated in the future", NULL},
        {STATUS_FULL, PROBLEM_CONFLICT, "too many backups are running",
         "a backup that was killed counts for two more minutes"},
        {0}};

    return edge_answer_listed(answer, result, refusals);
}

void edge_snapshot_opened(struct edge_answer *answer, const struct result *result)
{
    edge_json_reply(answer, 200, result,
                    EDGE_JSON({"snapshot", edge_json_u64(result->revision)},
                              {"time", edge_json_time(op_time_ms(result->revision))}));
}

/* --- out */

/* The time 1 is reserved: the core reads it without a snapshot. */
static bool edge_backup_snapshot(struct edge_call *call)
{
    struct slice text;

    call->op->scan.is_backup = edge_query_get(call, "snapshot", &text);
    return !call->op->scan.is_backup ||
           (edge_backup_number(text, &call->op->at) && call->op->at > 1);
}

/* Goes on where the page before ended. */
static bool edge_backup_after(struct edge_call *call)
{
    struct slice after, bytes;
    struct reader in;

    if (!edge_query_get(call, "after", &after))
        return true;
    if (after.size <= strlen(CURSOR) || !slice_has_prefix(after, slice_text(CURSOR)) ||
        !edge_base64_decode(&call->slot->base.text,
                            slice_of(after.data + strlen(CURSOR), after.size - strlen(CURSOR)),
                            &bytes))
        return false;
    in = reader_over(bytes);
    call->op->scan.partition = read_u32(&in);
    call->op->scan.after = read_slice(&in, reader_left(&in));
    return !in.is_bad;
}

/* One partition alone, for who knows where to look; else the page goes on behind the first. */
static bool edge_backup_partition(struct edge_call *call)
{
    struct slice text;
    uint64_t partition;

    call->op->scan.is_onward = !edge_query_get(call, "partition", &text);
    if (call->op->scan.is_onward)
        return true;
    if (text.size > 6 || !text_decimal(text, &partition))
        return false;
    call->op->scan.partition = (uint32_t)partition;
    return true;
}

/* One row alone, by its name: a key, and perhaps a path behind a zero byte. */
static bool edge_backup_row(struct edge_call *call)
{
    struct op *op = call->op;
    size_t key;

    if (!edge_query_get(call, "row", &op->key))
        return true;
    key = op->key.size > 0 ? strnlen((const char *)op->key.data, op->key.size) : 0;
    op->scan.is_single_row = op->scan.is_onward && op->scan.after.size == 0 && op->ns.size > 0;
    op->scan.is_onward = false;
    return op->scan.is_single_row && key > 0 && key <= KEY_SIZE_MAX &&
           op->key.size <= ROW_NAME_SIZE_MAX;
}

enum edge_verdict edge_backup_page(struct edge_call *call)
{
    struct slice ns;

    if (edge_query_get(call, "ns", &ns) && !edge_path_ns(call, ns, &call->op->ns))
        return VERDICT_FAULT;
    if (!edge_query_bool(call, "degraded", &call->op->scan.is_degraded_only) ||
        !edge_query_timeout(call))
        return VERDICT_FAULT;
    if (!edge_backup_partition(call))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter `partition` must be a number");
    if (!edge_backup_after(call))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter `after` must be the cursor from the previous page");
    if (!edge_backup_row(call))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the parameter `row` must name a row in the namespace given by `ns`");
    if (!edge_backup_snapshot(call))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the parameter `snapshot` must be the value that opening one returned");
    if (call->op->scan.is_degraded_only && (!call->op->scan.is_onward || call->op->scan.is_backup))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "`degraded` cannot be combined with `partition`, `row` or `snapshot`");
    return VERDICT_OP;
}

static void edge_backup_cursor(struct edge_answer *answer, const struct result *result)
{
    struct writer cursor = writer_local(4 + 8 + NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX);

    write_u32(&cursor, result->scan.partition);
    write_slice(&cursor, result->scan.next);
    EDGE_PUT(&answer->out, "Gossamer-Next: " CURSOR);
    edge_put_base64(&answer->out, writer_done(&cursor));
    EDGE_PUT(&answer->out, "\r\n");
}

static bool edge_restore_skips(struct slice ns)
{
    return slice_equal(ns, slice_text(AUDIT_NAMESPACE)) ||
           slice_equal(ns, slice_text(LOG_NAMESPACE));
}

void edge_backup_reply(struct edge_answer *answer, const struct result *result)
{
    struct edge_out *out = &answer->out;
    struct writer rows;
    size_t size = 0, count = 0;
    uint8_t *room;

    if (result->status == STATUS_NO_HISTORY ? edge_snapshot_refuse(answer, result)
                                            : edge_answer_failure(answer, result))
        return;
    for (uint32_t i = 0; i < result->scan.item_count; i++)
        count += backup_includes(result->scan.items[i].ns);
    edge_answer_head(answer, 200);
    edge_answer_route(answer, NULL);
    EDGE_PUT(out, "Content-Type: " ROWS_TYPE "\r\nGossamer-Rows: ");
    edge_put_number(out, count);
    EDGE_PUT(out, "\r\nGossamer-Partitions: ");
    edge_put_number(out, result->scan.is_truncated ? result->scan.partition
                                                   : result->scan.partition_count);
    EDGE_PUT(out, "/");
    edge_put_number(out, result->scan.partition_count);
    if (result->scan.later_count > 0) {
        EDGE_PUT(out, "\r\nGossamer-Later-Rows: ");
        edge_put_number(out, result->scan.later_count);
        if (result->scan.has_misdated)
            EDGE_PUT(out, "; misdated");
    }
    EDGE_PUT(out, "\r\n");
    edge_answer_no_store(answer);
    if (result->scan.is_truncated)
        edge_backup_cursor(answer, result);
    for (uint32_t i = 0; i < result->scan.item_count; i++)
        size += ROWS_OVERHEAD + result->scan.items[i].ns.size + result->scan.items[i].key.size +
                result->scan.items[i].object.size;
    room = malloc(size + 1);
    rows = writer_over(room, room ? size : 0);
    for (uint32_t i = 0; room && i < result->scan.item_count; i++)
        if (backup_includes(result->scan.items[i].ns))
            row_write(&rows, &(struct row){.ns = result->scan.items[i].ns,
                                           .name = result->scan.items[i].key,
                                           .object = result->scan.items[i].object});
    if (room && !rows.is_full)
        edge_answer_body(answer, writer_done(&rows));
    else
        answer->out.is_full = true;
    free(room);
}

/* --- in */

/* replace=<16 hex digits>, not all zero: one number for all pages of a restore. */
enum edge_verdict edge_restore_page(struct edge_call *call)
{
    struct slice text;
    bool is_own;

    if (!edge_query_timeout(call) || !edge_query_bool(call, "same_cluster", &is_own))
        return VERDICT_FAULT;
    if (edge_query_get(call, "replace", &text) &&
        !edge_backup_number(text, &call->op->restore.replace_id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter `replace` must be 16 hex digits and not zero");
    call->op->restore.is_foreign = !is_own && !call->op->restore.replace_id;
    return VERDICT_OP;
}

/* Copies the rows without those of the audit log, which archives of earlier releases include.
 * slot->limit counts them, and the reply reports them as unchanged. */
static enum edge_verdict edge_restore_skip_audit(struct edge_call *call, struct slice body)
{
    struct buffer *kept = &call->slot->base.body;
    struct reader in = reader_over(body);
    struct row row;

    kept->max = RESTORE_BODY_MAX;
    for (size_t at = 0; row_read(&in, &row) == STATUS_OK; at = in.at)
        if (!edge_restore_skips(row.ns) && !buffer_append(kept, body.data + at, in.at - at))
            return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    call->op->restore.rows = slice_of(kept->data, kept->size);
    return VERDICT_OP;
}

enum edge_verdict edge_restore_body(struct edge_call *call, struct slice body)
{
    struct reader in = reader_over(body);
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK)
        call->slot->limit += edge_restore_skips(row.ns);
    if (status != STATUS_END)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the body is not in the packed row format");
    call->op->restore.rows = body;
    return call->slot->limit > 0 ? edge_restore_skip_audit(call, body) : VERDICT_OP;
}

/* `refused_key` is the NS/KEY that a strong namespace cannot take. */
bool edge_restore_refuse(struct edge_answer *answer, const struct result *result)
{
    char name[160];
    struct edge_fault fault;

    if (result->status != STATUS_ONE_ORDER || result->restore.refused_key.size == 0)
        return edge_answer_failure(answer, result);
    edge_text_copy(name, sizeof name, result->restore.refused_key);
    edge_fault_set(&fault, PROBLEM_ONE_ORDER,
                   "the namespace is strong now, but was not when this key was backed up: ", name,
                   NULL);
    edge_fault_hint(&fault, "restore the other namespaces one by one, with --ns",
                    "; restore this one into a cluster where it is not strong", NULL);
    edge_answer_fault(answer, &fault, result);
    return true;
}

/* The keys of the rows that differ from the archive and were left alone. */
static json_t *edge_restore_kept(const struct result *result)
{
    json_t *keys = json_array();

    for (uint32_t i = 0; i < result->restore.item_count; i++) {
        struct slice name = result->restore.items[i].key;
        json_t *key = json_object();

        edge_json_put(key, "namespace", edge_json_text(result->restore.items[i].ns));
        edge_json_key(key, slice_of(name.data, strnlen((const char *)name.data, name.size)));
        edge_json_add(keys, key);
    }
    return keys;
}

void edge_restore_reply(struct edge_answer *answer, const struct result *result)
{

    edge_json_reply(
        answer, 200, result,
        EDGE_JSON({"rows", json_integer(result->restore.row_count + answer->slot->limit)},
                  {"unchanged", json_integer(result->restore.known_count + answer->slot->limit)},
                  {"kept", json_integer(result->restore.kept_count)},
                  {"kept_keys", edge_restore_kept(result)}));
}
