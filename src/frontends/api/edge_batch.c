/* edge_batch.c: POST /v1/batch (docs/internals/edge.md#batches). An operation of a batch becomes
 * the head of the request it stands for, is routed, permitted and checked as that one, and is given
 * out to the core in a slot of its own, like pipelined requests. Answers leave in order, a chunk
 * each:
 *
 *   body    {"ops":[{...}, {...}, {...}]}          parsed one operation at a time
 *   slots   [200 {"results":[] [{...}] [,{...}] [,{...}] []}]
 *
 * So a batch of any length holds one operation parsed and a few answers. An operation waits while
 * one on the same key is in flight. Operations in strong namespaces run one at a time. */
#include "edge_api_impl.h"
#include <stdlib.h>

/* What an operation is when it comes alone, and which fields it has. */
static const struct batch_verb {
    const char *name, *path, *fields;
    enum edge_method method;
} BATCH_VERBS[] = {
    {"get", "/v1/kv/", "op ns key", EDGE_GET},
    {"put", "/v1/kv/", "op ns key data data_b64 type ttl context", EDGE_PUT},
    {"delete", "/v1/kv/", "op ns key context", EDGE_DELETE},
    {"crdt", "/v1/crdt/", "op ns key update ttl context", EDGE_POST},
};

/* What every operation of one batch has in common, and how far it is. */
struct edge_batch {
    struct buffer body, data; /* as it came; decoded bytes or the update of the present operation */
    size_t at;                /* where the next operation begins */
    unsigned left, count;     /* operations to come; begun */
    json_t *op;               /* the present one; what it says is used until the next one */
    bool is_out;              /* the core has it */
    bool is_last, is_http10;  /* as in a slot */
    bool has_trace, is_timed, wants_msgpack; /* same */
    struct hash16 trace;
    instant asked;
    enum consistency consistency;
    uint8_t sloppy;      /* enum sloppy_policy */
    uint32_t timeout_ms; /* 0: each operation has the default */
    instant deadline;    /* nothing begins behind it */
    struct buffer text;
    struct slice authorization, idempotency; /* in `text` */
};

/* --- the list: brackets outside of strings; the rest is found when an operation's turn comes */

/* Skips white space, then `word`; false when something else stands there. */
static bool batch_takes(struct slice text, size_t *at, const char *word)
{
    size_t size = strlen(word);

    while (*at < text.size && memchr(" \t\r\n", text.data[*at], 4))
        ++*at;
    if (text.size - *at < size || memcmp(text.data + *at, word, size) != 0)
        return false;
    *at += size;
    return true;
}

/* Goes behind the object at `at`; `parts` counts what a parser would have to allocate. */
static bool batch_object(struct slice text, size_t *at, unsigned *parts)
{
    unsigned depth = 0;
    bool is_string = false;

    *parts = 0;
    for (; *at < text.size; ++*at) {
        uint8_t c = text.data[*at];

        if (is_string) {
            *at += c == '\\';
            is_string = c != '"';
            continue;
        }
        is_string = c == '"';
        *parts += c == ',' || c == '{' || c == '[';
        depth += c == '{' || c == '[';
        depth -= c == '}' || c == ']';
        if (depth == 0) {
            ++*at;
            return *parts > 0;
        }
    }
    return false;
}

/* Counts the operations; nothing has begun when this refuses. */
static enum edge_problem batch_outline(struct edge_batch *batch, struct slice text)
{
    size_t at = 0;
    unsigned parts;

    if (!batch_takes(text, &at, "{") || !batch_takes(text, &at, "\"ops\"") ||
        !batch_takes(text, &at, ":") || !batch_takes(text, &at, "["))
        return PROBLEM_BAD_REQUEST;
    batch->at = at;
    if (!batch_takes(text, &at, "]")) {
        do {
            (void)batch_takes(text, &at, "");
            if (!batch_object(text, &at, &parts))
                return PROBLEM_BAD_REQUEST;
            if (++batch->left > BATCH_OPS_MAX || parts > BATCH_PARTS_MAX)
                return PROBLEM_TOO_LARGE;
        } while (batch_takes(text, &at, ","));
        if (!batch_takes(text, &at, "]"))
            return PROBLEM_BAD_REQUEST;
    }
    return batch_takes(text, &at, "}") && (batch_takes(text, &at, ""), at == text.size)
               ? PROBLEM_NONE
               : PROBLEM_BAD_REQUEST;
}

/* --- life of a batch */

enum edge_verdict edge_batch(struct edge_call *call)
{
    if (call->op->session.size > 0)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "a batch cannot use a session: send the session's requests one by one");
    call->slot->is_batch = true;
    call->slot->filter = edge_call_copy(call, call->head->fields[EDGE_FIELD_AUTHORIZATION]);
    return edge_kv_common(call) ? VERDICT_OP : VERDICT_FAULT;
}

void edge_batch_delete(struct edge_batch *batch)
{
    if (!batch)
        return;
    json_decref(batch->op);
    buffer_close(&batch->body);
    buffer_close(&batch->data);
    buffer_close(&batch->text);
    free(batch);
}

/* Takes over what the head and the body said. False: no memory. */
static bool batch_keep(struct edge_batch *batch, struct edge_conn *conn, struct slice body)
{
    const struct http_slot *slot = http_slot_at(&conn->ring, conn->number);
    struct slice once = http_conn(conn)->op.idempotency, token = slot->filter;

    batch->is_last = slot->is_last;
    batch->is_http10 = slot->is_http10;
    batch->has_trace = slot->has_trace;
    batch->is_timed = slot->is_timed;
    batch->wants_msgpack = slot->wants_msgpack;
    batch->trace = slot->trace;
    batch->asked = conn->now;
    batch->consistency = http_conn(conn)->op.consistency;
    batch->sloppy = http_conn(conn)->op.sloppy;
    batch->timeout_ms = http_conn(conn)->op.timeout_ms;
    batch->deadline = instant_add(
        conn->now, INSTANT_MS(batch->timeout_ms ? batch->timeout_ms : REQUEST_TIMEOUT_MAX_MS));
    buffer_init(&batch->body, BATCH_SIZE_MAX);
    buffer_init(&batch->data, BATCH_SIZE_MAX * 2);
    buffer_init(&batch->text, EDGE_HEAD_MAX);
    if (!buffer_reserve(&batch->text, 1) || !buffer_append(&batch->body, body.data, body.size) ||
        !buffer_append(&batch->text, token.data, token.size) ||
        !buffer_append(&batch->text, once.data, once.size))
        return false;
    batch->authorization = slice_of(batch->text.data, token.size);
    batch->idempotency = slice_of(batch->text.data + token.size, once.size);
    return true;
}

/* Makes text of the body, if it is none, and looks at it. */
static enum edge_problem batch_read_all(struct edge_batch *batch, struct edge_conn *conn,
                                        struct slice body)
{
    bool is_packed = http_slot_at(&conn->ring, conn->number)->sends_msgpack;
    enum status status = STATUS_OK;
    enum edge_problem problem;
    buffer_auto text = {.max = BATCH_SIZE_MAX};

    if (is_packed)
        status = edge_msgpack_read(body, &text);
    if (is_packed && status == STATUS_OK)
        body = slice_of(text.data, text.size);
    body = slice_skip_bom(body);
    problem = status == STATUS_OK ? batch_outline(batch, body) : edge_problem_of(status);
    if (problem == PROBLEM_NONE && !batch_keep(batch, conn, body))
        problem = PROBLEM_OVERLOADED;
    return problem;
}

/* Writes the beginning of the document, which has `count` results. */
static void batch_open(struct edge_answer *answer, uint32_t count)
{
    uint8_t head[12] = {0x81, 0xa7, 'r', 'e', 's', 'u', 'l', 't', 's', 0xdc};

    head[10] = (uint8_t)(count >> 8);
    head[11] = (uint8_t)count;
    edge_stream_chunk(answer, answer->slot->wants_msgpack ? slice_of(head, sizeof head)
                                                          : slice_text("{\"results\":["));
}

enum edge_step edge_batch_begin(struct edge_conn *conn, struct slice body)
{
    struct edge_batch *batch = calloc(1, sizeof *batch);
    enum edge_problem problem = batch ? batch_read_all(batch, conn, body) : PROBLEM_OVERLOADED;
    struct edge_answer answer;
    struct edge_fault fault;

    if (problem != PROBLEM_NONE) {
        edge_fault_set(
            &fault, problem,
            problem == PROBLEM_BAD_REQUEST
                ? "the body must be like {\"ops\":[{...}, ...]}, nested at most 32 levels deep"
            : problem == PROBLEM_TOO_LARGE
                ? "a batch may have at most 1000 operations, each with at most 16384 JSON elements"
                : "out of memory for the batch",
            NULL);
        edge_batch_delete(batch);
        http_slot_at(&conn->ring, conn->number)->is_batch = false;
        edge_conn_refuse(conn, conn->number, &fault, false);
        return STEP_AGAIN;
    }
    edge_batch_delete(http_conn(conn)->batch);
    http_conn(conn)->batch = batch;
    conn->phase = PHASE_BATCH;
    edge_conn_answer(conn, conn->number, &answer, 0);
    edge_stream_head(&answer, NULL,
                     batch->wants_msgpack ? "application/msgpack" : "application/json");
    batch_open(&answer, batch->left);
    edge_conn_finish(conn, &answer, false);
    return STEP_AGAIN;
}

void edge_batch_close(struct edge_batch *batch)
{
    batch->is_last = true;
}

/* All have begun: closes the document, in order behind their answers. */
static enum edge_step batch_end(struct edge_conn *conn)
{
    struct edge_answer answer;
    struct http_slot *slot = (struct http_slot *)edge_ring_push(&conn->ring, &conn->number);

    if (!slot) {
        edge_conn_abort(conn);
        return STEP_AGAIN;
    }
    slot->is_http10 = http_conn(conn)->batch->is_http10;
    slot->asked = http_conn(conn)->batch->asked;
    if (conn->audit)
        edge_audit_end(conn, AUDIT_OK);
    edge_conn_answer(conn, conn->number, &answer, 0);
    if (!http_conn(conn)->batch->wants_msgpack)
        edge_stream_chunk(&answer, slice_text("]}\n"));
    if (!slot->is_http10) {
        EDGE_PUT(&answer.out, "0\r\n");
        if (http_conn(conn)->batch->is_timed)
            edge_trace_times(&answer, NULL);
        EDGE_PUT(&answer.out, "\r\n");
    }
    conn->phase = PHASE_HEAD;
    conn->since = conn->now;
    if (http_conn(conn)->batch->is_last)
        edge_conn_close(conn);
    edge_conn_finish(conn, &answer, false);
    edge_batch_delete(http_conn(conn)->batch);
    http_conn(conn)->batch = NULL;
    return STEP_AGAIN;
}

/* --- one operation */

/* The row of `op`, if all fields are its own; NULL: call->fault. */
static const struct batch_verb *batch_verb(struct edge_call *call, json_t *op)
{
    const struct batch_verb *verb = NULL;
    const char *name;
    json_t *value;
    char text[40];

    for (size_t i = 0; i < sizeof BATCH_VERBS / sizeof BATCH_VERBS[0]; i++)
        if (slice_equal(edge_json_field(op, "op"), slice_text(BATCH_VERBS[i].name)))
            verb = &BATCH_VERBS[i];
    if (!verb)
        return edge_call_null(call, PROBLEM_BAD_REQUEST, "`op` must be get, put, delete or crdt");
    json_object_foreach (op, name, value) {
        if (edge_words_have(verb->fields, slice_text(name)) &&
            (json_is_string(value) || strcmp(name, "update") == 0))
            continue;
        (void)edge_call_fault(call, PROBLEM_UNKNOWN_PARAMETER, "\"",
                              edge_text_copy(text, sizeof text, slice_text(name)),
                              "\" is not a field of this operation, or is not a string");
        edge_fault_hint(call->fault, "allowed: ", verb->fields, NULL);
        return NULL;
    }
    return verb;
}

/* Writes path and query as a client would. False: call->fault. */
static bool batch_target(struct edge_call *call, const json_t *op, const struct batch_verb *verb,
                         struct buffer *target)
{
    struct edge_head *head = &http_peer(call->edge)->head;
    struct slice ns = edge_json_field(op, "ns"), ttl = edge_json_field(op, "ttl");
    struct edge_out out;
    size_t path;

    if (ns.size == 0 || memchr(ns.data, '/', ns.size))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "`ns` must be the name of a namespace");
    edge_out_begin(&out, target, 256);
    edge_put_text(&out, verb->path);
    edge_put_escaped(&out, ns);
    EDGE_PUT(&out, "/");
    edge_put_escaped(&out, edge_json_field(op, "key"));
    path = edge_out_size(&out);
    if (ttl.size > 0) {
        EDGE_PUT(&out, "ttl=");
        edge_put_escaped(&out, ttl);
    }
    if (!edge_out_end(&out, 0) ||
        !buffer_reserve(&call->slot->base.text, 3 * (target->size + CONTEXT_SIZE_MAX + 1024)))
        return edge_refuse(call->fault, PROBLEM_URI_TOO_LONG, "a key may have at most 1024 bytes");
    head->path = slice_of(target->data, path);
    head->query = slice_of(target->data + path, target->size - path);
    return true;
}

/* The fields that a request of its own would carry. False: call->fault. */
static bool batch_fields(struct edge_call *call, const struct edge_batch *batch,
                         char once[EDGE_MADE_KEY_SIZE])
{
    struct edge_head *head = &http_peer(call->edge)->head;
    struct slice type = edge_json_field(batch->op, "type"),
                 context = edge_json_field(batch->op, "context");
    struct writer out = writer_local(IDEMPOTENCY_SIZE_MAX + 4);

    if (!field_is_value(type) || type.size > EDGE_TYPE_SIZE_MAX || context.size > CONTEXT_SIZE_MAX)
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "`type` must be a content type, and `context` must be the causal context from a read");
    head->fields[EDGE_FIELD_AUTHORIZATION] = batch->authorization;
    head->fields[EDGE_FIELD_CONTENT_TYPE] = type;
    head->fields[EDGE_FIELD_CONTEXT] = context;
    if (batch->idempotency.size == 0)
        return true;
    write_u32(&out, batch->count);
    write_slice(&out, batch->idempotency);
    edge_same_key(writer_done(&out), once);
    head->fields[EDGE_FIELD_IDEMPOTENCY_KEY] = slice_of(once, EDGE_MADE_KEY_SIZE);
    head->seen[EDGE_FIELD_IDEMPOTENCY_KEY] = 1;
    return true;
}

/* Finds the value of a put, or the text of an update. False: call->fault. */
static bool batch_data(struct edge_call *call, struct edge_batch *batch, struct slice *data)
{
    const json_t *text = json_object_get(batch->op, "data");
    const json_t *code = json_object_get(batch->op, "data_b64");
    const json_t *update = json_object_get(batch->op, "update");

    buffer_clear(&batch->data, EDGE_KEEP_MAX);
    *data = edge_json_field(batch->op, "data");
    if ((text != NULL) + (code != NULL) + (update != NULL) != 1)
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "a `put` operation needs `data` or `data_b64`, and a `crdt` operation needs `update`");
    if (code && !edge_base64_plain(&batch->data, edge_json_field(batch->op, "data_b64"), data))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "data_b64 is not padded base64");
    if (update && !edge_json_dump(&batch->data, update))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory for the update");
    if (data->size > call->edge->config.value_max)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                           "the value is larger than http.value_max");
    if (update)
        *data = slice_of(batch->data.data, batch->data.size);
    return true;
}

/* Runs the present operation through the door of its route. False: call->fault. */
static bool batch_call(struct edge_conn *conn, struct http_slot *slot)
{
    struct edge_batch *batch = http_conn(conn)->batch;
    struct edge_head *head = &http_peer(conn->edge)->head;
    struct edge_call call = {.edge = conn->edge,
                             .slot = slot,
                             .head = head,
                             .op = &http_conn(conn)->op,
                             .fault = &conn->edge->fault,
                             .is_loopback = conn->is_loopback,
                             .is_trusted = conn->is_trusted};
    const struct batch_verb *verb = batch_verb(&call, batch->op);
    char once[EDGE_MADE_KEY_SIZE];
    buffer_auto target = {.max = EDGE_HEAD_MAX};
    struct slice data;
    bool is_good;

    if (!verb)
        return false;
    *head = (struct edge_head){.method = verb->method};
    http_conn(conn)->op = (struct op){.kind = OP_GET};
    is_good = batch_target(&call, batch->op, verb, &target) && batch_fields(&call, batch, once);
    if (is_good)
        slot->instance = edge_call_copy(&call, head->path);
    is_good = is_good && edge_route_call(&call) == VERDICT_OP &&
              (verb->method & (EDGE_GET | EDGE_DELETE) || /* they have no body */
               (batch_data(&call, batch, &data) && call.route->finish(&call, data) == VERDICT_OP));
    return is_good;
}

/* Gives the present operation what the batch says for all. False: its time is over. */
static bool batch_timed(struct edge_conn *conn)
{
    const struct edge_batch *batch = http_conn(conn)->batch;

    http_conn(conn)->op.consistency = batch->consistency;
    http_conn(conn)->op.sloppy = batch->sloppy;
    if (instant_is_due(batch->deadline, conn->now))
        return edge_refuse(&conn->edge->fault, PROBLEM_QUORUM_TIMEOUT,
                           "the batch timed out before this operation started");
    if (batch->timeout_ms)
        http_conn(conn)->op.timeout_ms = (uint32_t)((batch->deadline - conn->now) / 1000 + 1);
    return true;
}

/* Takes the next operation off the list. False: it is no JSON, fault tells. */
static bool batch_read(struct edge_conn *conn)
{
    struct edge_batch *batch = http_conn(conn)->batch;
    struct edge_call call = {.edge = conn->edge, .fault = &conn->edge->fault};
    struct slice body = slice_of(batch->body.data, batch->body.size);
    size_t start;
    unsigned parts;

    (void)batch_takes(body, &batch->at, "");
    start = batch->at;
    (void)batch_object(body, &batch->at, &parts);
    batch->op = edge_json_read(&call, slice_of(body.data + start, batch->at - start));
    (void)batch_takes(body, &batch->at, ",");
    batch->left--;
    batch->count++;
    return batch->op != NULL;
}

/* Returns whether the next operation must wait: for an earlier one, to keep their order, or because
 * too many values are not sent yet. */
static bool batch_waits(const struct edge_conn *conn)
{
    struct slice ns = edge_json_field(http_conn(conn)->batch->op, "ns"),
                 key = edge_json_field(http_conn(conn)->batch->op, "key");

    if (conn->ring.open > 0 && ns.size <= NS_SIZE_MAX && edge_is_strong(conn->edge, ns))
        return true;
    if (slice_equal(edge_json_field(http_conn(conn)->batch->op, "op"), slice_text("get")) &&
        edge_ring_count(&conn->ring) >= BATCH_READS_MAX)
        return true;
    for (uint32_t i = conn->ring.head; i != conn->ring.tail; i++) {
        const struct http_slot *slot = http_slot_at(&conn->ring, i);

        if (slot->part && slot->base.state == SLOT_OPEN &&
            (edge_is_strong(conn->edge, slot->ns) ||
             (slice_equal(slot->key, key) && slice_equal(slot->ns, ns))))
            return true;
    }
    return false;
}

enum edge_step edge_batch_step(struct edge_conn *conn)
{
    static const struct edge_route route = {.pattern = "/v1/batch", .reply = edge_batch_reply};
    struct edge_batch *batch = http_conn(conn)->batch;
    struct http_slot *slot;
    bool is_good = true;

    if (batch->is_out) {
        json_decref(batch->op);
        batch->op = NULL;
        batch->is_out = false;
    }
    if (!batch->op && batch->left == 0)
        return batch->is_timed && conn->ring.open ? STEP_WAIT : batch_end(conn);
    if (!batch->op)
        is_good = batch_read(conn);
    if (is_good && batch_waits(conn))
        return STEP_WAIT;
    slot = (struct http_slot *)edge_ring_push(&conn->ring, &conn->number);
    if (!slot) {
        edge_conn_abort(conn);
        return STEP_AGAIN;
    }
    slot->part = batch->count;
    slot->is_http10 = batch->is_http10;
    slot->has_trace = batch->has_trace;
    slot->wants_msgpack = batch->wants_msgpack;
    slot->trace = batch->trace;
    is_good = is_good && batch_call(conn, slot) && batch_timed(conn);
    batch->is_out = true;
    if (!is_good) {
        edge_conn_refuse(conn, conn->number, &conn->edge->fault, false);
        return STEP_AGAIN;
    }
    if (slice_equal(edge_json_field(batch->op, "op"), slice_text("delete")))
        edge_audit_keys(conn, http_conn(conn)->token, slot->ns, 1);
    slot->route = &route;
    http_conn(conn)->op.trace = batch->trace;
    slot->kind = http_conn(conn)->op.kind;
    slot->base.state = SLOT_OPEN;
    conn->ring.open++;
    return STEP_OUT;
}

/* --- results of the operations of a batch: what the answer to a request of its own
 * says in its status and fields, as an object. */

static unsigned batch_status(const struct result *result)
{
    if (result->status == STATUS_MISSING)
        return 404;
    if (result->kind == OP_GET)
        return 200;
    return result->kind == OP_PUT && result->is_created ? 201 : 204;
}

static json_t *batch_result(const struct result *result)
{
    json_t *body =
        EDGE_JSON({"status", json_integer(batch_status(result))},
                  {"context", result->context.size > 0 ? edge_json_text(result->context) : NULL},
                  {"acks", json_sprintf("%u/%u", result->acks, result->total)});

    if (result->status == STATUS_MISSING)
        return body;
    if (result->kind == OP_GET) {
        (void)json_object_update_new(body, edge_json_value(&result->values[0]));
        if (result->value_count > 1)
            edge_json_put(body, "siblings", json_integer(result->value_count));
        return body;
    }
    if (result->etag)
        edge_json_put(body, "etag", edge_json_etag(result->etag));
    if (result->expires_ms)
        edge_json_put(body, "expires", edge_json_time(result->expires_ms));
    return body;
}

void edge_batch_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_missing = result->kind == OP_GET && result->status == STATUS_MISSING;
    buffer_auto text = {.max = EDGE_REPLY_MAX};
    json_auto_t *body = NULL;

    if (result->status == STATUS_TYPE ||
        (result->kind == OP_GET && result->types & ~(1u << TYPE_VALUE))) {
        edge_crdt_mismatch(answer, result);
        return;
    }
    if (result->status != STATUS_OK && !is_missing) {
        edge_answer_refuse(answer, result);
        return;
    }
    body = batch_result(result);
    edge_batch_chunk(answer, &text,
                     (answer->slot->part == 1 || buffer_append(&text, ",", 1)) &&
                         edge_json_dump(&text, body));
}
