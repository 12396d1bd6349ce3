/* edge_redis.c: Redis values of strong namespaces over HTTP. A list, set, hash, sorted set or
 * stream is shown as JSON. POST /v1/redis/{ns}/{key} runs commands on that key atomically, and GET
 * runs commands that only read:
 *
 *   {"do":[["HSET","name","anna"], ["EXPIRE","60"]]}  -->  {"results":[1,1]}
 *
 * "expect" lists the replies that the commands must give; if one differs, nothing is changed. The
 * key of the path is inserted into each command. Binary data is {"b64":"..."} both ways. */
#include <stdlib.h>

#include "edge_crdt.h"
#include "edge_redis.h"
#include "edit.h"
#include "ensure.h"
#include "redis.h"

#define REDIS_DEPTH 8u /* lists in lists */

/* --- replies as JSON */

/* A number with a point is read by the parser of JSON; one that JSON does not have stays text.
 * Sets *is_long if the number needs more than EDGE_DIGITS_SHORT digits. */
static json_t *redis_decimal(struct slice text, bool *is_long)
{
    json_t *number = json_loadb((const char *)text.data, text.size, JSON_DECODE_ANY, NULL);

    if (json_is_real(number) && text.size > EDGE_DIGITS_SHORT && !*is_long) {
        char digits[32];
        int size = snprintf(digits, sizeof digits, "%.*e", (int)EDGE_DIGITS_SHORT - 1,
                            json_real_value(number));
        json_auto_t *rounded = json_loadb(digits, (size_t)size, JSON_DECODE_ANY, NULL);

        *is_long = !json_equal(number, rounded);
    }
    if (json_is_number(number))
        return number;
    json_decref(number);
    return edge_json_any(text);
}

static struct slice redis_line(struct reader *in)
{
    size_t left = reader_left(in);
    const uint8_t *end = left ? memchr(in->data + in->at, '\r', left) : NULL;
    struct slice line = read_slice(in, end ? (size_t)(end - in->data) - in->at : left);

    (void)read_slice(in, end ? 2 : 0);
    return line;
}

static json_t *redis_json(struct reader *in, unsigned depth, bool *is_long);

/* An object where every name is text, else a list of pairs. */
static json_t *redis_pairs(struct reader *in, int64_t count, unsigned depth, bool *is_long)
{
    json_t *object = json_object(), *list = json_array();
    bool is_text = true;

    for (int64_t i = 0; i < count && reader_left(in) > 0; i++) {
        json_t *name = redis_json(in, depth, is_long), *value = redis_json(in, depth, is_long);

        is_text = is_text && json_is_string(name) &&
                  strlen(json_string_value(name)) == json_string_length(name);
        if (is_text)
            (void)json_object_set(object, json_string_value(name), value);
        edge_json_add(list, json_pack("[o,o]", name, value));
    }
    json_decref(is_text ? list : object);
    return is_text ? object : list;
}

static json_t *redis_list(struct reader *in, int64_t count, unsigned depth, bool *is_long)
{
    json_t *list = json_array();

    for (int64_t i = 0; i < count && reader_left(in) > 0; i++)
        edge_json_add(list, redis_json(in, depth, is_long));
    return list;
}

static json_t *redis_json(struct reader *in, unsigned depth, bool *is_long)
{
    char kind = (char)read_u8(in);
    struct slice line = redis_line(in);
    int64_t count = 0;
    json_t *text;

    if (kind == '+')
        return edge_json_any(line);
    if (kind == '-')
        return json_pack("{s:o}", "error", edge_json_any(line));
    if (kind == ',')
        return redis_decimal(line, is_long);
    if (!edge_number_parse(line, &count) || count < 0 || depth == 0)
        return kind == ':' ? json_integer(count) : json_null();
    if (kind == '$') {
        text = edge_json_any(read_slice(in, (size_t)count));
        (void)read_slice(in, 2);
        return text;
    }
    if (kind == '*' || kind == '~')
        return redis_list(in, count, depth - 1, is_long);
    return kind == '%' ? redis_pairs(in, count, depth - 1, is_long) : json_integer(count);
}

/* --- a value */

struct redis_rooms {
    struct redis_rooms *next;
    max_align_t bytes[];
};

static void *redis_room_new(void *context, size_t size)
{
    struct redis_rooms **first = context, *room = malloc(sizeof *room + size);

    ensure(room);
    room->next = *first;
    *first = room;
    return room->bytes;
}

json_t *edge_redis_value(struct slice body, uint64_t wall_ms, bool *is_long)
{
    struct redis_rooms *rooms = NULL;
    struct redis_edit edit = {.wall_ms = wall_ms, .alloc = redis_room_new, .context = &rooms};
    buffer_auto reply = {.max = EDGE_REPLY_MAX};
    struct reader in;
    json_t *json = NULL;

    if (body.size <= VALUE_INLINED_MAX && redis_show(body, &edit, &reply)) {
        in = reader_over(slice_of(reply.data, reply.size));
        json = redis_json(&in, REDIS_DEPTH, is_long);
    }
    while (rooms) {
        struct redis_rooms *next = rooms->next;

        free(rooms);
        rooms = next;
    }
    return json;
}

/* --- commands */

/* An argument: text, a number, or bytes in base64. */
static bool redis_argument(struct edge_call *call, const json_t *item, struct buffer *kept,
                           struct slice *argument)
{
    const json_t *code = json_object_get(item, "b64");
    char number[EDGE_NUMBER_TEXT + 1];

    buffer_init(kept, VALUE_SIZE_MAX);
    if (json_is_string(item)) {
        *argument = edge_json_slice(item);
        return true;
    }
    if (json_is_integer(item)) {
        snprintf(number, sizeof number, "%lld", (long long)json_integer_value(item));
        if (!buffer_append(kept, number, strlen(number)))
            return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
        *argument = slice_of(kept->data, kept->size);
        return true;
    }
    if (json_is_string(code) && edge_base64_plain(kept, edge_json_slice(code), argument))
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "an argument must be a string, an integer or {\"b64\":\"...\"}");
}

/* One command, with the key where it belongs. */
static bool redis_command(struct edge_call *call, const json_t *words, struct buffer *steps)
{
    uint32_t count = (uint32_t)json_array_size(words) + 1, at = 0;
    const char *name = json_string_value(json_array_get(words, 0));
    unsigned place = name ? redis_key_at(slice_text(name)) : 0;
    struct slice *args = calloc(count, sizeof *args);
    struct buffer *kept = calloc(count, sizeof *kept);
    bool is_good = args && kept && place > 0 && place < count;

    if (!is_good)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "a command must be a list that begins with the name of a single-key "
                              "command and omits the key: [\"HSET\",\"field\",\"value\"]");
    for (uint32_t i = 0; i < count && is_good; i++)
        if (i == place)
            args[i] = call->op->key;
        else
            is_good = redis_argument(call, json_array_get(words, at++), &kept[i], &args[i]);
    if (is_good && !redis_step_put(steps, EDIT_CALL, true, args, count))
        is_good = edge_call_fault(call, PROBLEM_TOO_LARGE, "the commands are larger than 8 MiB") ==
                  VERDICT_OP;
    for (uint32_t i = 0; i < count && kept; i++)
        buffer_close(&kept[i]);
    free(kept);
    free(args);
    return is_good;
}

/* Encodes an entry of "expect" as the RESP3 reply that it stands for; `true` has none. */
static bool redis_expected(struct edge_call *call, const json_t *item, struct buffer *reply)
{
    char head[32] = "_\r\n";
    buffer_auto kept = {0};
    struct slice bytes;
    bool is_good;

    if (json_is_true(item))
        return true;
    if (json_is_integer(item))
        (void)snprintf(head, sizeof head, ":%lld\r\n", (long long)json_integer_value(item));
    if (json_is_real(item))
        (void)snprintf(head, sizeof head, ",%.17g\r\n", json_real_value(item));
    if (json_is_number(item) || json_is_null(item))
        return buffer_append(reply, head, strlen(head));
    is_good = redis_argument(call, item, &kept, &bytes);
    if (is_good) {
        (void)snprintf(head, sizeof head, "$%zu\r\n", bytes.size);
        is_good = buffer_append(reply, head, strlen(head)) &&
                  buffer_append(reply, bytes.data, bytes.size) && buffer_append(reply, "\r\n", 2);
    }
    return is_good;
}

/* Appends the condition that the previous command replied `item`. */
static bool redis_expect(struct edge_call *call, const json_t *item, struct buffer *steps)
{
    struct edit_step step = {.kind = EDIT_IF_REPLY,
                             .flags = json_is_true(item) ? EDIT_NX : EDIT_BY_VALUE};
    buffer_auto reply = {.max = VALUE_SIZE_MAX};
    bool is_good;

    is_good = redis_expected(call, item, &reply);
    step.text = slice_of(reply.data, reply.size);
    is_good = is_good && edit_append(steps, &step);
    if (!is_good)
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "an expected reply must be a string, {\"b64\":\"...\"}, a number, "
                              "null or true");
    return is_good;
}

/* Compiles the commands, and the replies expected of them (NULL: none), into the operation. */
static enum edge_verdict redis_compile(struct edge_call *call, const json_t *list,
                                       const json_t *expect)
{
    static const struct edit_step absent = {.kind = EDIT_IF_EXISTS, .flags = EDIT_NX};
    struct buffer *steps = &call->slot->base.body;
    size_t from = steps->size, i;
    const json_t *words;

    if (call->slot->is_echo && !edit_append(steps, &absent))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    json_array_foreach (list, i, words) {
        if (!redis_command(call, words, steps) ||
            (i < json_array_size(expect) && !redis_expect(call, json_array_get(expect, i), steps)))
            return VERDICT_FAULT;
    }
    call->op->kv.body = slice_of(steps->data + from, steps->size - from);
    return VERDICT_OP;
}

/* GET needs only the read scope, so it must refuse every command that can write. */
static enum edge_verdict redis_query(struct edge_call *call)
{
    struct slice text;
    json_auto_t *list = edge_query_get(call, "do", &text)
                            ? json_loadb((const char *)text.data, text.size, JSON_ALLOW_NUL, NULL)
                            : NULL;

    if (json_array_size(list) == 0)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter `do` must be a list of commands: [[\"LLEN\"]]");
    if (redis_compile(call, list, NULL) != VERDICT_OP)
        return VERDICT_FAULT;
    if (!redis_steps_only_read(call->op->kv.body))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "GET runs only commands that read; use POST for the others");
    return VERDICT_OP;
}

enum edge_verdict edge_redis(struct edge_call *call)
{
    bool is_post = call->head->method == EDGE_POST;

    edge_kv_kind(call, OP_UPDATE);
    if (!edge_kv_target(call))
        return VERDICT_FAULT;
    if (call->op->condition & ~(is_post ? (unsigned)CONDITION_ABSENT : 0u))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the only conditional header allowed on this route is "
                               "`If-None-Match: *`, and only in a POST");
    call->slot->is_echo = call->op->condition != 0;
    call->op->condition = 0; /* it becomes a step */
    call->op->kv.update = UPDATE_EDIT;
    call->op->kv.returns_value = true;
    return is_post ? VERDICT_OP : redis_query(call);
}

enum edge_verdict edge_redis_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    const json_t *list = json_object_get(json, "do"), *expect = json_object_get(json, "expect");

    if (!json)
        return VERDICT_FAULT;
    if (json_array_size(list) == 0 || json_object_size(json) != (expect ? 2u : 1u))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the body must be {\"do\":[[\"HSET\",\"field\",\"value\"], ...]}");
    if (expect && (!json_is_array(expect) || json_array_size(expect) > json_array_size(list)))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`expect` must be a list with at most one reply per command");
    return redis_compile(call, list, expect);
}

static void redis_refuse(struct edge_answer *answer, const struct result *result,
                         enum status status)
{
    struct result refused = *result;
    struct edge_fault fault;

    refused.status = status;
    if (status == STATUS_PRECONDITION) {
        edge_fault_set(&fault, PROBLEM_PRECONDITION_FAILED,
                       answer->slot->is_echo ? "the key exists, or " : "",
                       "a reply differs from its entry in `expect`", NULL);
        edge_fault_hint(&fault, "nothing was changed; read the key again and send a new request",
                        NULL);
    } else {
        edge_fault_set(&fault, PROBLEM_TOO_LARGE,
                       "the commands, their replies or the value exceed a size limit; the replies "
                       "to one request may total 8 MiB",
                       NULL);
    }
    edge_answer_fault(answer, &fault, &refused);
}

void edge_redis_reply(struct edge_answer *answer, const struct result *result)
{
    json_auto_t *body = NULL;
    json_t *results;
    struct reader in;

    if (result->status == STATUS_TYPE) {
        edge_crdt_mismatch(answer, result);
        return;
    }
    if (result->status == STATUS_TOO_LARGE) {
        redis_refuse(answer, result, STATUS_TOO_LARGE);
        return;
    }
    if (result->status != STATUS_OK || result->value_count == 0) {
        edge_answer_refuse(answer, result);
        return;
    }
    body = json_object();
    if (result->values[0].body.size ==
        0) /* done by an earlier try, whose answer is not known any more */
        edge_json_put(body, "repeated", json_true());
    edge_json_put(body, "results", results = json_array());
    in = reader_over(result->values[0].body);
    while (reader_left(&in) > 0) {
        struct edit_answer done = edit_take_answer(&in);
        struct reader reply = reader_over(done.text);

        if (done.kind == ANSWER_STOP) {
            redis_refuse(answer, result, STATUS_PRECONDITION);
            return;
        }
        edge_json_add(results, redis_json(&reply, REDIS_DEPTH, &answer->slot->has_long_reals));
    }
    edge_json_reply(answer, 200, result, json_incref(body));
}
