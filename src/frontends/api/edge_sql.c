/* edge_sql.c: POST /v1/sql, and the routes of indexes (docs/reference/sql.md). The core delivers
 * rows as lines of JSON, so a response only adds the text around them. */
#include "edge_api_impl.h"

#define SPLITS_MAX 4096u

/* --- queries */

static bool sql_parse_split(struct edge_call *call)
{
    struct slice text;
    int64_t split, splits;

    if (!edge_query_get(call, "split", &text))
        return true;
    if (edge_number_parse(text_split(&text, '/'), &split) && edge_number_parse(text, &splits) &&
        split >= 0 && split < splits && splits <= SPLITS_MAX) {
        call->op->sql.split = (uint32_t)split;
        call->op->sql.splits = (uint32_t)splits;
        return true;
    }
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "`split` must be I/N, with 0 <= I < N <= 4096");
}

enum edge_verdict edge_sql(struct edge_call *call)
{
    static const uint32_t TIMEOUTS[2] = {1, SQL_TIMEOUT_MAX_MS};
    struct http_slot *slot = call->slot;
    struct op *op = call->op;

    *op = (struct op){.kind = OP_SQL};
    if (!edge_query_flag(call, "partial", &op->sql.is_partial) ||
        !edge_query_duration(call, "timeout", TIMEOUTS, &op->timeout_ms) ||
        !sql_parse_split(call) || !edge_query_at(call))
        return VERDICT_FAULT;
    if (slot->sends_msgpack)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "the body of a query must be JSON");
    if (call->token)
        op->sql.scope =
            edge_call_copy(call, slice_of(call->token->prefix, call->token->prefix_size));
    op->sql.has_progress = slot->is_lines = edge_accepts(call, "application/x-ndjson");
    slot->is_stream = true;
    return VERDICT_OP;
}

static enum edge_verdict sql_check(struct edge_call *call, json_t *request)
{
    bool has_sql = json_object_get(request, "sql"), has_map = json_object_get(request, "map");
    const char *name;
    json_t *value;

    json_object_foreach (request, name, value) {
        bool is_params = strcmp(name, "params") == 0;
        char text[40];

        if (strcmp(name, "omit_large") == 0) {
            if (!json_is_boolean(value))
                return edge_call_fault(call, PROBLEM_BAD_REQUEST, "`omit_large` must be a boolean");
            continue;
        }
        edge_text_copy(text, sizeof text, slice_text(name));
        if (!edge_words_have("sql map reduce params", slice_text(name)))
            return edge_call_fault(call, PROBLEM_UNKNOWN_PARAMETER, "unknown field `", text,
                                   "`: a query has `sql`, or `map` and `reduce`, and `params`");
        if (is_params ? !json_is_array(value) && !json_is_object(value) && !json_is_null(value)
                      : !json_is_string(value))
            return edge_call_fault(call, PROBLEM_BAD_REQUEST, "`", text, "` must be ",
                                   is_params ? "an array or an object" : "a string");
    }
    if (has_sql == has_map || (has_sql && json_object_get(request, "reduce")))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a query has either `sql`, or `map` and optionally `reduce`");
    return VERDICT_OP;
}

enum edge_verdict edge_sql_body(struct edge_call *call, struct slice body)
{
    json_auto_t *request = edge_json_read(call, body);
    enum edge_verdict verdict = request ? sql_check(call, request) : VERDICT_FAULT;

    if (!request)
        edge_fault_hint(call->fault, "send {\"sql\": \"SELECT ...\"}", NULL);
    call->op->sql.body = body;
    return verdict;
}

static void sql_fault(struct edge_fault *fault, const struct result *result)
{
    if (result->sql && result->sql->detail) {
        edge_fault_set(fault,
                       result->status == STATUS_PERMISSION  ? PROBLEM_FORBIDDEN
                       : result->status == STATUS_TOO_LARGE ? PROBLEM_QUERY_LIMIT
                                                            : PROBLEM_INVALID_QUERY,
                       result->sql->detail, NULL);
        edge_fault_hint(fault, result->sql->hint, NULL);
        return;
    }
    edge_fault_of_result(fault, result);
    if (fault->problem == PROBLEM_QUORUM_TIMEOUT || fault->problem == PROBLEM_QUORUM_UNREACHABLE)
        edge_fault_hint(fault,
                        "`gossamer status` shows which peers are down; partial=true reads "
                        "the partitions that have a quorum, if there are any",
                        NULL);
}

static void sql_put_warnings(struct edge_out *out, const struct result_sql *sql)
{
    EDGE_PUT(out, "\"warnings\":");
    edge_put(out, sql->warnings.data, sql->warnings.size - 1);
    if (sql->missing > 0) {
        uint32_t read = sql->missing < SQL_SHARE_ALL ? SQL_SHARE_ALL - sql->missing : 0;

        edge_put_text(out, sql->warnings.size > 2 ? "," : "");
        EDGE_PUT(out, "\"the result is partial: ");
        edge_put_number(out, read / 100);
        EDGE_PUT(out, ".");
        edge_put_digits(out, read % 100, 2);
        EDGE_PUT(out, " % of the partitions were read\"");
    }
    EDGE_PUT(out, "]}\n");
}

static void sql_put_lines(struct edge_out *out, const struct result *result)
{
    const struct result_sql *sql = result->sql;

    if (!sql->has_rows) {
        EDGE_PUT(out, "{\"progress\":");
        edge_put_number(out, sql->progress / SQL_SHARE_ALL);
        EDGE_PUT(out, ".");
        edge_put_digits(out, sql->progress % SQL_SHARE_ALL, 4);
        EDGE_PUT(out, "}\n");
    }
    if (sql->columns.size > 0) {
        EDGE_PUT(out, "{\"columns\":");
        edge_put_slice(out, sql->columns);
        EDGE_PUT(out, "}\n");
    }
    edge_put_slice(out, sql->rows);
    if (!result->is_more) {
        EDGE_PUT(out, "{\"done\":true,");
        sql_put_warnings(out, sql);
    }
}

/* slot->has_values records that a row has been written, so that the next one needs a comma. */
static void sql_put_document(struct edge_out *out, struct http_slot *slot,
                             const struct result *result)
{
    const struct result_sql *sql = result->sql;

    if (sql->columns.size > 0) {
        EDGE_PUT(out, "{\"columns\":");
        edge_put_slice(out, sql->columns);
        EDGE_PUT(out, ",\"rows\":[");
    }
    for (size_t at = 0, size; at < sql->rows.size; at += size + 1) {
        const uint8_t *row = sql->rows.data + at;

        size = (size_t)((const uint8_t *)memchr(row, '\n', sql->rows.size - at) - row);
        edge_put_text(out, slot->has_values ? ",\n" : "");
        edge_put(out, row, size);
        slot->has_values = true;
    }
    if (!result->is_more) {
        EDGE_PUT(out, "],");
        sql_put_warnings(out, sql);
    }
}

/* Sends the next part of a response. One that has a single part is not chunked. */
static void sql_send(struct edge_answer *answer, const struct result *result, struct slice text)
{
    struct http_slot *slot = answer->slot;
    const char *type = slot->is_lines ? "application/x-ndjson" : "application/json";

    if (!slot->is_begun && !result->is_more) {
        edge_answer_uncached(answer, 200, result);
        edge_put_value_field(&answer->out, "Content-Type: ", slice_text(type));
        edge_answer_document(answer, text);
        return;
    }
    if (!slot->is_begun)
        edge_stream_head(answer, result, type);
    slot->is_begun = slot->is_mute = true;
    edge_stream_chunk(answer, text.size > 0 ? text : slice_text("\n"));
    if (!result->is_more && !slot->is_http10)
        EDGE_PUT(&answer->out, "0\r\n\r\n");
}

void edge_sql_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_lines = answer->slot->is_lines;
    struct edge_fault fault;
    buffer_auto text = {.max = EDGE_OUTPUT_MAX};
    struct edge_out out;

    if (result->status != STATUS_OK)
        sql_fault(&fault, result);
    if (result->status != STATUS_OK && !answer->slot->is_begun) {
        edge_answer_fault(answer, &fault, result);
        return;
    }
    edge_out_begin(&out, &text, 1024);
    if (result->status == STATUS_OK && is_lines) {
        sql_put_lines(&out, result);
    } else if (result->status == STATUS_OK) {
        sql_put_document(&out, answer->slot, result);
    } else { /* a JSON document stays unterminated, so that it cannot pass for a result */
        edge_trace_make(answer->edge, answer->slot);
        edge_put_text(&out, is_lines ? "{\"error\":" : "],\n\"error\":");
        edge_put_problem(&out, answer, &fault, result);
        out.at -= !out.is_full; /* its line break */
        edge_put_text(&out, is_lines ? "}\n" : "\n");
    }
    if (edge_out_end(&out, 0))
        sql_send(answer, result, slice_of(text.data, text.size));
    else
        answer->out.is_full = true;
}

/* --- indexes */

enum edge_verdict edge_indexes(struct edge_call *call)
{
    *call->op = (struct op){.kind = OP_INDEXES};
    return VERDICT_OP;
}

enum edge_verdict edge_index_change(struct edge_call *call)
{
    struct op *op = call->op;
    struct slice field;

    *op = (struct op){.kind = OP_INDEXES, .indexes.is_drop = call->head->method == EDGE_DELETE};
    if (!edge_path_ns(call, call->parts[0], &op->ns))
        return VERDICT_FAULT;
    field = edge_call_copy(call, call->parts[1]);
    if (field.size > INDEX_FIELD_MAX || !edge_is_utf8(field))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the name of a field must be text of at most 128 bytes");
    for (uint8_t *c = (uint8_t *)field.data; c < field.data + field.size; c++)
        *c = text_lower(*c);
    if (edge_words_have("key value modified size expires", field))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a built-in column cannot have an index; `key` needs none, and "
                               "`$.size` is the field `size`");
    if (field.size > 2 && slice_has_prefix(field, slice_text("$.")))
        field = slice_of(field.data + 2, field.size - 2);
    op->indexes.field = field;
    call->slot->is_echo = !op->indexes.is_drop;
    return VERDICT_OP;
}

void edge_indexes_reply(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_MISSING, PROBLEM_NOT_FOUND, "there is no such index", NULL},
        {STATUS_FULL, PROBLEM_CONFLICT, "a cluster may have at most 64 indexes", NULL},
        {0}};
    json_t *list;

    if (edge_answer_listed(answer, result, refusals))
        return;
    list = json_array();
    array_each (const struct result_index, index, result->indexes.items, result->indexes.count)
        edge_json_add(
            list,
            EDGE_JSON(
                {"ns", edge_json_text(index->ns)}, {"field", edge_json_text(index->field)},
                {"state", json_string(index->progress == SQL_SHARE_ALL ? "ready" : "building")},
                {"progress", edge_json_thousandths(index->progress / 10)}));
    edge_json_reply(answer, answer->slot->is_echo ? 202 : 200, result,
                    json_pack("{so}", "indexes", list));
}
