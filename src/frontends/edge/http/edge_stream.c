/* edge_stream.c: answers that go on. A stream is text/event-stream in chunks (to an HTTP/1.0 client
 * as it is, ended by the end of the connection):
 *
 *   event: put LF       the name of what follows
 *   id: w1.AAG... LF    where to go on after it, if that can be told
 *   data: {...} LF LF   one line of JSON
 *   : LF LF             a comment, when nothing happened for a while
 *
 * or application/x-ndjson: the same JSON with the name and the id in it, and empty lines. Nothing
 * is remembered for a client that loses its stream. */
#include "edge_http.h"

bool edge_accepts(const struct edge_call *call, const char *type)
{
    struct slice accept = call->head->fields[EDGE_FIELD_ACCEPT];

    return accept.size > 0 && memmem(accept.data, accept.size, type, strlen(type));
}

bool edge_stream_is_asked(const struct edge_call *call)
{
    return call->head->method == EDGE_GET && edge_accepts(call, "text/event-stream");
}

void edge_stream_head(struct edge_answer *answer, const struct result *result, const char *type)
{
    edge_answer_uncached(answer, 200, result);
    EDGE_PUT(&answer->out, "X-Accel-Buffering: no\r\nContent-Type: ");
    edge_put_text(&answer->out, type);
    EDGE_PUT(&answer->out, "\r\n");
    if (!answer->slot->is_http10)
        EDGE_PUT(&answer->out, "Transfer-Encoding: chunked\r\n");
    EDGE_PUT(&answer->out, "\r\n");
}

void edge_stream_begin(struct edge_answer *answer, const struct result *result)
{
    bool is_lines = answer->slot->is_lines;

    edge_stream_head(answer, result, is_lines ? "application/x-ndjson" : "text/event-stream");
    answer->slot->is_begun = true;
}

void edge_stream_chunk(struct edge_answer *answer, struct slice text)
{
    uint8_t size[4] = {(uint8_t)(text.size >> 24), (uint8_t)(text.size >> 16),
                       (uint8_t)(text.size >> 8), (uint8_t)text.size};

    if (!answer->slot->is_http10) {
        edge_put_hex(&answer->out, size, sizeof size);
        EDGE_PUT(&answer->out, "\r\n");
    }
    edge_put_slice(&answer->out, text);
    if (!answer->slot->is_http10)
        EDGE_PUT(&answer->out, "\r\n");
}

void edge_stream_event(struct edge_answer *answer, const char *name, json_t *id, json_t *data)
{
    bool is_lines = answer->slot->is_lines;
    buffer_auto json = {0}, text = {0};
    struct edge_out out;

    buffer_init(&json, EDGE_REPLY_MAX);
    buffer_init(&text, EDGE_REPLY_MAX);
    if (is_lines) {
        edge_json_put(data, "event", json_string(name));
        if (id)
            edge_json_put(data, "id", json_incref(id));
    }
    if (edge_json_dump(&json, data)) {
        edge_out_begin(&out, &text, json.size + 64);
        if (!is_lines) {
            EDGE_PUT(&out, "event: ");
            edge_put_text(&out, name);
            if (id) {
                EDGE_PUT(&out, "\nid: ");
                edge_put_text(&out, json_string_value(id));
            }
            EDGE_PUT(&out, "\ndata: ");
        }
        edge_put(&out, json.data, json.size); /* compact: one line, with its end */
        if (!is_lines)
            EDGE_PUT(&out, "\n");
        if (edge_out_end(&out, 0))
            edge_stream_chunk(answer, slice_of(text.data, text.size));
        else
            answer->out.is_full = true;
    } else {
        answer->out.is_full = true; /* no memory: the connection is cut */
    }
    json_decref(id);
    json_decref(data);
}

void edge_stream_id(struct edge_answer *answer, json_t *id)
{
    char text[64];

    snprintf(text, sizeof text, ":\nid: %s\n\n", id ? json_string_value(id) : "");
    edge_stream_chunk(answer, slice_text(text));
    json_decref(id);
}

/* A browser's EventSource comes again when a stream ends, and never after any other answer than a
 * stream (the HTML standard, section 9.2.3). The reason is a comment: no event, that programs would
 * take for one of those they wait for. */
void edge_stream_later(struct edge_answer *answer, const struct edge_fault *fault,
                       const struct result *result)
{
    buffer_auto text = {.max = EDGE_LINE_MAX * 8};
    struct edge_out out;

    edge_out_begin(&out, &text, 1024);
    EDGE_PUT(&out, "retry: 1000\n: ");
    edge_put_problem(&out, answer, fault, result);
    EDGE_PUT(&out, "\n");
    edge_stream_head(answer, result, "text/event-stream");
    if (edge_out_end(&out, 0))
        edge_stream_chunk(answer, slice_of(text.data, text.size));
    else
        answer->out.is_full = true;
    if (!answer->slot->is_http10)
        EDGE_PUT(&answer->out, "0\r\n\r\n");
}

void edge_stream_beat(struct edge_answer *answer)
{
    edge_stream_chunk(answer, slice_text(answer->slot->is_lines ? "\n" : ":\n\n"));
}

/* Sends one element of the list: an object, behind the first with a comma. */
void edge_batch_chunk(struct edge_answer *answer, const struct buffer *text, bool is_good)
{
    size_t comma = answer->slot->part > 1;
    buffer_auto packed = {.max = EDGE_REPLY_MAX};
    json_auto_t *json = NULL;

    if (!is_good) {
        answer->out.is_full = true; /* no memory: the connection is cut */
        return;
    }
    if (!answer->slot->wants_msgpack) {
        edge_stream_chunk(answer, slice_of(text->data, text->size));
        return;
    }
    json = json_loadb((const char *)text->data + comma, text->size - comma, JSON_ALLOW_NUL, NULL);
    if (edge_msgpack_dump(&packed, json))
        edge_stream_chunk(answer, slice_of(packed.data, packed.size));
    else
        answer->out.is_full = true;
}

void edge_batch_fault(struct edge_answer *answer, const struct edge_fault *fault,
                      const struct result *result)
{
    buffer_auto text = {.max = EDGE_LINE_MAX * 8};
    struct edge_out out;

    edge_out_begin(&out, &text, 1024);
    if (answer->slot->part > 1)
        EDGE_PUT(&out, ",");
    EDGE_PUT(&out, "{\"status\":");
    edge_put_number(&out, edge_problem_row(fault->problem)->status);
    EDGE_PUT(&out, ",\"problem\":");
    edge_put_problem(&out, answer, fault, result);
    EDGE_PUT(&out, "}");
    edge_batch_chunk(answer, &text, edge_out_end(&out, 0));
}
