/* edge_document.c: JSON as the body of a request or an answer; msgpack where a client has that.
 * Depth is checked before parsing: jansson's own limit is far above ours. */
#include "edge_http.h"

void edge_answer_json(struct edge_answer *answer, json_t *body)
{
    bool is_packed = answer->slot->wants_msgpack;
    unsigned digits = answer->slot->has_long_reals ? EDGE_DIGITS_EXACT : EDGE_DIGITS_SHORT;
    struct buffer text;

    buffer_init(&text, EDGE_REPLY_MAX);
    edge_put_text(&answer->out, is_packed ? "Content-Type: application/msgpack\r\n"
                                          : "Content-Type: application/json\r\n");
    edge_answer_buffer(answer, &text,
                       is_packed ? edge_msgpack_dump(&text, body)
                                 : edge_json_dump_digits(&text, body, digits));
    json_decref(body);
}

void edge_json_reply(struct edge_answer *answer, unsigned status, const struct result *result,
                     json_t *body)
{
    edge_answer_uncached(answer, status, result);
    if (result && result->total)
        edge_answer_acks(answer, result);
    edge_answer_json(answer, body);
}

/* Brackets outside of strings; what is malformed is found by the parser. */
static bool edge_json_is_deep(struct slice body)
{
    unsigned depth = 0;
    bool is_string = false;

    for (size_t i = 0; i < body.size; i++) {
        uint8_t c = body.data[i];

        if (is_string) {
            i += c == '\\';
            is_string = c != '"';
        } else if (c == '"') {
            is_string = true;
        } else if (c == '{' || c == '[') {
            if (++depth > EDGE_JSON_DEPTH_MAX)
                return true;
        } else if ((c == '}' || c == ']') && depth) {
            depth--;
        }
    }
    return false;
}

static json_t *json_parse(struct edge_call *call, struct slice body)
{
    /* Only Redis commands are read with their length; elsewhere a NUL would cut a string short. */
    size_t nul = call->op && op_is_update(call->op, UPDATE_EDIT) ? JSON_ALLOW_NUL : 0;
    json_error_t error;
    char line[EDGE_NUMBER_TEXT], column[EDGE_NUMBER_TEXT];
    json_t *json;

    body = slice_skip_bom(body);
    if (body.size == 0)
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "the body is empty; a JSON object is expected");
    if (edge_json_is_deep(body))
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "the JSON body is nested too deeply: the limit is 32 levels");
    json = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES | nul, &error);
    if (json && json_is_object(json))
        return json;
    if (json)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST, "the JSON body is not an object");
    else if (json_error_code(&error) == json_error_null_character)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "a string contains \\u0000; send binary data as base64");
    else if (json_error_code(&error) == json_error_numeric_overflow)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "a number is out of range; integers have 64 bits with a sign");
    else
        (void)edge_call_fault(
            call, PROBLEM_BAD_REQUEST, "the body is not valid JSON: line ",
            edge_text_number(line, (uint64_t)(error.line > 0 ? error.line : 0)), ", column ",
            edge_text_number(column, (uint64_t)(error.column > 0 ? error.column : 0)));
    json_decref(json);
    return NULL;
}

json_t *edge_json_read(struct edge_call *call, struct slice body)
{
    buffer_auto text = {.max = BATCH_SIZE_MAX};
    json_t *json = NULL;

    if (!call->slot || !call->slot->sends_msgpack)
        return json_parse(call, body);
    if (edge_msgpack_read(body, &text) == STATUS_OK)
        json = json_parse(call, slice_of(text.data, text.size));
    else
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "the body is not MessagePack that maps to JSON: keys must be "
                              "strings, and binary data must be base64 strings");
    return json;
}

const char *edge_json_unknown(const json_t *object, const char *names)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)object, name, value) {
        if (!edge_words_have(names, slice_text(name)))
            return name;
    }
    return NULL;
}
