/* edge_watch.c: changes of keys as they happen (docs/reference/watching.md), as events or as lines
 * of JSON:
 *
 *   event: put                                   {"event":"put","id":"w1.AAGX…","key":"img/7",…}
 *   id: w1.AAGX…
 *   data: {"key":"img/7",…}
 *
 * The id is where the watcher is. It may be presented to any peer, as `since` or as Last-Event-ID,
 * which browsers send by themselves when they lost the stream. */
#include "edge_crdt.h"
#include "files.h"

#define CURSOR_SIZE 17 /* stamp 8, missing 1, scope 8 */

bool edge_cursor_read(struct edge_call *call, struct slice code, struct watch_cursor *cursor)
{
    struct slice bytes;
    struct reader in;

    if (!edge_base64_decode(&call->slot->base.text, code, &bytes) || bytes.size != CURSOR_SIZE)
        return false;
    in = reader_over(bytes);
    cursor->stamp = read_u64(&in);
    cursor->missing = read_u8(&in);
    cursor->scope = read_u64(&in);
    return true;
}

void edge_put_cursor(struct edge_out *out, const struct watch_cursor *cursor)
{
    struct writer in = writer_local(CURSOR_SIZE);

    write_u64(&in, cursor->stamp);
    write_u8(&in, cursor->missing);
    write_u64(&in, cursor->scope);
    edge_put_base64(out, writer_done(&in));
}

/* "w1." and the cursor in base64url. */
static bool edge_watch_cursor(struct edge_call *call)
{
    struct slice text;

    if (call->head->seen[EDGE_FIELD_LAST_EVENT_ID])
        text = call->head->fields[EDGE_FIELD_LAST_EVENT_ID];
    else if (!edge_query_get(call, "since", &text))
        return true;
    if (!slice_has_prefix(text, slice_text("w1.")) ||
        !edge_cursor_read(call, slice_of(text.data + 3, text.size - 3), &call->op->watch.cursor))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`since` or Last-Event-ID is not the id of an event");
    return true;
}

/* Values that were replaced are in no copy, unless it is a table (docs/internals/edge.md#watching).
 */
static bool edge_watch_latest(struct edge_call *call)
{
    int every = edge_query_choice(call, "every", "true false");
    char ns[NS_SIZE_MAX + 1];

    if (every != 0)
        return every != -2;
    (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                          "watching a key reports only its latest value: to see every change, use "
                          "a table, or write each change to a new key");
    edge_fault_hint(call->fault, "GET /v1/watch/", edge_text_copy(ns, sizeof ns, call->slot->ns),
                    "/TABLE?every=true", NULL);
    return false;
}

enum edge_verdict edge_watch(struct edge_call *call)
{
    struct http_slot *slot = call->slot;
    struct op *op = call->op;

    if (!edge_query_flag(call, "values", &slot->has_values) || !edge_call_ns(call) ||
        !edge_watch_latest(call) || !edge_watch_cursor(call) ||
        !edge_query_prefix(call, &op->watch.prefix))
        return VERDICT_FAULT;
    op->watch.with_values = slot->has_values;
    slot->is_stream = true;
    slot->is_mute = true; /* the node sends WATCH_BEAT, but only while the watch is live */
    slot->is_lines = edge_accepts(call, "application/x-ndjson");
    return VERDICT_OP;
}

json_t *edge_watch_id(const struct watch_cursor *cursor)
{
    struct edge_scratch text;

    edge_put_text(edge_scratch_open(&text, 32, 64), "w1.");
    edge_put_cursor(&text.out, cursor);
    return edge_scratch_json(&text);
}

static json_t *edge_watch_reason(const struct result *result)
{
    static const char *const names[] = {[REASON_DELETED] = "delete",
                                        [REASON_EXPIRED] = "ttl",
                                        [REASON_OLD] = "cursor-too-old",
                                        [REASON_UNKNOWN] = "cursor-unknown",
                                        [REASON_OVERFLOW] = "overflow"};

    return json_string(names[result->watch.reason]);
}

/* A key that has a value. */
static void edge_watch_value(const struct edge_answer *answer, const struct result *result,
                             json_t *data)
{
    const struct result_value *value = &result->values[0];
    struct slice type = edge_meta_find(value->meta, META_CONTENT_TYPE);

    edge_json_put(data, "type", json_string(edge_type_text(value->type)));
    edge_json_put(data, "etag", edge_json_etag(value->etag));
    if (type.size)
        edge_json_put(data, "content_type", edge_json_text(type));
    edge_json_put(data, "size", json_integer(value->size));
    edge_json_put(data, "modified", edge_json_time(value->modified_ms));
    if (value->expires_ms)
        edge_json_put(data, "expires", edge_json_time(value->expires_ms));
    edge_json_put(data, "siblings", json_integer(result->value_count));
    if (answer->slot->has_values && value->type == TYPE_VALUE &&
        value->body.size <= WATCH_VALUE_MAX && !file_value_is_manifest(value->meta))
        edge_json_data(data, value->body);
}

void edge_watch_reply(struct edge_answer *answer, const struct result *result)
{
    static const char *const names[] = {[WATCH_OPEN] = "open",         [WATCH_READY] = "ready",
                                        [WATCH_BEAT] = "beat",         [WATCH_PUT] = "put",
                                        [WATCH_CONFLICT] = "conflict", [WATCH_DELETE] = "delete",
                                        [WATCH_RESET] = "reset"};
    json_t *data;

    if (result->watch.event == WATCH_OPEN) {
        edge_stream_begin(answer, result);
        if (!answer->slot->is_lines)
            edge_stream_chunk(answer, slice_text("retry: 1000\n\n"));
        return;
    }
    if (result->watch.event == WATCH_BEAT && !answer->slot->is_lines) {
        edge_stream_id(answer, edge_watch_id(&result->watch.cursor));
        return;
    }
    data = json_object();
    if (result->watch.event == WATCH_READY)
        edge_json_put(data, "peer", edge_json_label(&answer->edge->config.name));
    if (result->watch.key.size)
        edge_json_key(data, result->watch.key);
    if (result->watch.event == WATCH_DELETE || result->watch.event == WATCH_RESET)
        edge_json_put(data, "reason", edge_watch_reason(result));
    if (result->watch.event == WATCH_PUT || result->watch.event == WATCH_CONFLICT)
        edge_watch_value(answer, result, data);
    edge_stream_event(answer, names[result->watch.event],
                      result->watch.cursor.stamp ? edge_watch_id(&result->watch.cursor) : NULL,
                      data);
}
