/* edge_render.c: heads of replies, by hand and without a format string: the common GET is one room
 * reservation and a dozen copies. Every reply names the peer that gave it and the peers it crossed.
 */
#include "edge_http.h"
#include "ensure.h"

#define HEAD_ROOM 1500 /* bytes: the fields of a common reply with a short route */

/* The status lines, the common ones first. */
static const struct {
    unsigned status;
    const char *reason;
} edge_reasons[] = {
    {200, " OK"},
    {204, " No Content"},
    {201, " Created"},
    {304, " Not Modified"},
    {404, " Not Found"},
    {202, " Accepted"},
    {206, " Partial Content"},
    {300, " Multiple Choices"},
    {301, " Moved Permanently"},
    {303, " See Other"},
    {400, " Bad Request"},
    {401, " Unauthorized"},
    {403, " Forbidden"},
    {405, " Method Not Allowed"},
    {406, " Not Acceptable"},
    {408, " Request Timeout"},
    {409, " Conflict"},
    {410, " Gone"},
    {411, " Length Required"},
    {412, " Precondition Failed"},
    {413, " Content Too Large"},
    {414, " URI Too Long"},
    {415, " Unsupported Media Type"},
    {416, " Range Not Satisfiable"},
    {417, " Expectation Failed"},
    {421, " Misdirected Request"},
    {422, " Unprocessable Content"},
    {423, " Locked"},
    {429, " Too Many Requests"},
    {431, " Request Header Fields Too Large"},
    {500, " Internal Server Error"},
    {501, " Not Implemented"},
    {503, " Service Unavailable"},
    {505, " HTTP Version Not Supported"},
    {507, " Insufficient Storage"},
};

static const char *edge_reason(unsigned status)
{
    for (unsigned i = 0; i < sizeof edge_reasons / sizeof edge_reasons[0]; i++)
        if (edge_reasons[i].status == status)
            return edge_reasons[i].reason;
    return " ";
}

static void edge_put_status(struct edge_out *out, unsigned status)
{
    EDGE_PUT(out, "HTTP/1.1 ");
    edge_put_digits(out, status, 3);
    edge_put_text(out, edge_reason(status));
    EDGE_PUT(out, "\r\n");
}

void edge_answer_begin(struct edge_answer *answer, struct buffer *buffer, size_t size)
{
    answer->start = buffer->size;
    answer->status = 0;
    edge_out_begin(&answer->out, buffer, size + HEAD_ROOM);
}

void edge_answer_head_unsandboxed(struct edge_answer *answer, unsigned status)
{
    struct http_peer *peer = http_peer(answer->edge);
    struct edge_out *out = &answer->out;

    ensure(answer->status == 0);
    answer->status = status;
    if (peer->date_s != answer->edge->wall_ms / 1000 || !peer->date[0]) {
        peer->date_s = answer->edge->wall_ms / 1000;
        date_http(answer->edge->wall_ms, peer->date);
    }
    edge_put_status(out, status);
    EDGE_PUT(out, "Date: ");
    edge_put(out, peer->date, sizeof peer->date);
    edge_put(out, peer->common, peer->common_size);
    if (answer->edge->wall_status != STATUS_OK)
        EDGE_PUT(out, "Gossamer-Clock: unconfirmed\r\n");
    if (answer->slot->is_last || answer->edge->is_leaving)
        EDGE_PUT(out, "Connection: close\r\n");
    if (answer->edge->config.origin_count || answer->slot->origin.size)
        edge_cors_put(answer);
    if (!answer->slot->has_trace)
        return;
    EDGE_PUT(out, "Gossamer-Trace-Id: ");
    edge_put_hex(out, answer->slot->trace.bytes, sizeof answer->slot->trace.bytes);
    EDGE_PUT(out, "\r\n");
}

/* A stored value may be HTML or SVG. The sandbox keeps a browser from running its scripts, and
 * gives it an origin of its own. Every reply has the policy, so that no route can forget it. */
void edge_answer_head(struct edge_answer *answer, unsigned status)
{
    edge_answer_head_unsandboxed(answer, status);
    EDGE_PUT(&answer->out, "Content-Security-Policy: sandbox\r\n");
}

static void edge_put_roles(struct edge_out *out, unsigned roles)
{
    if (roles & ROLE_EDGE)
        EDGE_PUT(out, ";edge");
    if (roles & ROLE_COORD)
        EDGE_PUT(out, ";coord");
    if (roles & ROLE_REPLICA)
        EDGE_PUT(out, ";replica");
    if (roles & ROLE_HINT)
        EDGE_PUT(out, ";hint");
    if (roles & ROLE_FAILED)
        EDGE_PUT(out, ";failed");
}

/* Peer names come from other peers: only the characters a name may have reach a header. */
static void edge_put_peer(struct edge_out *out, const struct label *name)
{
    size_t size = name->size <= NAME_SIZE_MAX ? name->size : NAME_SIZE_MAX;

    for (size_t i = 0; i < size; i++) {
        char c = name->text[i];
        bool is_good = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '~';

        edge_put_char(out, is_good ? c : '_');
    }
    if (size == 0)
        EDGE_PUT(out, "unknown");
}

void edge_answer_route(struct edge_answer *answer, const struct result *result)
{
    struct edge_out *out = &answer->out;
    unsigned count = result && result->route_count <= ROUTE_MAX ? result->route_count : 0;
    bool begins_here = count && (result->route[0].roles & ROLE_EDGE);

    edge_put_value_field(out, "Gossamer-Unconfirmed: ", answer->slot->unconfirmed);
    EDGE_PUT(out, "Gossamer-Route: ");
    if (!begins_here) {
        edge_put_peer(out, &answer->edge->config.name);
        EDGE_PUT(out, ";edge");
    }
    for (unsigned i = 0; i < count; i++) {
        if (i > 0 || !begins_here)
            EDGE_PUT(out, ", ");
        edge_put_peer(out, &result->route[i].name);
        edge_put_roles(out, result->route[i].roles);
        if (answer->slot->has_trace && result->route[i].took_us) {
            EDGE_PUT(out, ";us=");
            edge_put_number(out, result->route[i].took_us);
        }
    }
    EDGE_PUT(out, "\r\n");
    if (answer->slot->is_timed)
        edge_trace_times(answer, result);
    if (result && result->session.size > 0)
        edge_put_value_field(out, "Gossamer-Session: ", result->session);
}

void edge_answer_no_store(struct edge_answer *answer)
{
    EDGE_PUT(&answer->out, "Cache-Control: no-store\r\n");
}

void edge_answer_uncached(struct edge_answer *answer, unsigned status, const struct result *result)
{
    edge_answer_head(answer, status);
    edge_answer_route(answer, result);
    edge_answer_no_store(answer);
}

void edge_answer_acks(struct edge_answer *answer, const struct result *result)
{
    EDGE_PUT(&answer->out, "Gossamer-Acks: ");
    edge_put_number(&answer->out, result->acks);
    EDGE_PUT(&answer->out, "/");
    edge_put_number(&answer->out, result->total);
    EDGE_PUT(&answer->out, "\r\n");
}

void edge_put_methods(struct edge_out *out, const char *name, unsigned methods)
{
    static const struct {
        unsigned method;
        const char *name;
    } names[] = {{EDGE_GET, "GET"},        {EDGE_HEAD, "HEAD"},     {EDGE_PUT, "PUT"},
                 {EDGE_POST, "POST"},      {EDGE_DELETE, "DELETE"}, {EDGE_PATCH, "PATCH"},
                 {EDGE_OPTIONS, "OPTIONS"}};
    const char *separator = "";

    edge_put_text(out, name);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (!(methods & names[i].method))
            continue;
        edge_put_texts(out, separator, names[i].name, NULL);
        separator = ", ";
    }
    EDGE_PUT(out, "\r\n");
}

void edge_answer_body(struct edge_answer *answer, struct slice body)
{
    EDGE_PUT(&answer->out, "Content-Length: ");
    edge_put_number(&answer->out, body.size);
    EDGE_PUT(&answer->out, "\r\n\r\n");
    if (!answer->slot->is_head)
        edge_put_slice(&answer->out, body);
}

void edge_answer_empty(struct edge_answer *answer)
{
    ensure(answer->status == 204 || answer->status == 304);
    EDGE_PUT(&answer->out, "\r\n");
}

void edge_answer_no_content(struct edge_answer *answer, const struct result *result)
{
    edge_answer_uncached(answer, 204, result);
    edge_answer_empty(answer);
}

void edge_answer_text(struct edge_answer *answer, unsigned status, const char *type,
                      struct slice body)
{
    edge_answer_uncached(answer, status, NULL);
    edge_put_header(&answer->out, "Content-Type: ", slice_text(type));
    edge_answer_document(answer, body);
}

void edge_answer_scratch(struct edge_answer *answer, unsigned status, const char *type,
                         struct edge_scratch *text)
{
    if (edge_out_end(&text->out, 0))
        edge_answer_text(answer, status, type, slice_of(text->buffer.data, text->buffer.size));
    else
        answer->out.is_full = true;
    buffer_close(&text->buffer);
}

/* --- problems (RFC 9457) */

static bool edge_is_write(const struct http_slot *slot)
{
    return slot->kind == OP_PUT || slot->kind == OP_DELETE || slot->kind == OP_UPDATE;
}

/* What is known of the write: an answer below 500 means that certainly nothing was applied. */
static enum outcome edge_outcome(const struct http_slot *slot, unsigned status,
                                 const struct result *result)
{
    if (!edge_is_write(slot))
        return OUTCOME_NONE;
    if (!result || (slot->flow && slot->flow->is_unsent))
        return OUTCOME_NOT_STORED; /* it never reached the core */
    if (result->outcome != OUTCOME_NONE)
        return result->outcome;
    return status < 500 ? OUTCOME_NOT_STORED : OUTCOME_UNKNOWN;
}

static void edge_put_outcome(struct edge_out *out, enum outcome outcome)
{
    if (outcome == OUTCOME_NOT_STORED)
        EDGE_PUT(out, ",\"outcome\":\"not-stored\",\"definite\":true");
    else if (outcome == OUTCOME_PARTIAL)
        EDGE_PUT(out, ",\"outcome\":\"stored-partial\",\"definite\":false");
    else if (outcome != OUTCOME_NONE)
        EDGE_PUT(out, ",\"outcome\":\"unknown\",\"definite\":false");
}

void edge_put_problem(struct edge_out *out, const struct edge_answer *answer,
                      const struct edge_fault *fault, const struct result *result)
{
    const struct edge_problem_row *row = edge_problem_row(fault->problem);

    EDGE_PUT(out, "{\"type\":\"/problems/");
    edge_put_text(out, row->slug);
    EDGE_PUT(out, "\",\"title\":");
    edge_put_json(out, slice_text(row->title));
    EDGE_PUT(out, ",\"status\":");
    edge_put_number(out, row->status);
    EDGE_PUT(out, ",\"detail\":");
    edge_put_json(out, slice_text(fault->detail));
    EDGE_PUT(out, ",\"instance\":");
    edge_put_json(out, answer->slot->instance);
    EDGE_PUT(out, ",\"trace_id\":\"");
    edge_put_hex(out, answer->slot->trace.bytes, sizeof answer->slot->trace.bytes);
    EDGE_PUT(out, "\",\"peer\":");
    edge_put_json(out, slice_of(answer->edge->config.name.text, answer->edge->config.name.size));
    edge_put_outcome(out, edge_outcome(answer->slot, row->status, result));
    if (result && result->required) {
        EDGE_PUT(out, ",\"acks\":");
        edge_put_number(out, result->acks);
        EDGE_PUT(out, ",\"required\":");
        edge_put_number(out, result->required);
    }
    edge_put_text(out, row->is_retryable ? ",\"retryable\":true" : ",\"retryable\":false");
    if (fault->hint[0]) {
        EDGE_PUT(out, ",\"hint\":");
        edge_put_json(out, slice_text(fault->hint));
    }
    EDGE_PUT(out, "}\n");
}

/* The fields that go with certain problems only. */
static void edge_answer_fault_fields(struct edge_answer *answer, const struct edge_fault *fault,
                                     const struct result *result)
{
    struct edge_out *out = &answer->out;

    if (fault->problem == PROBLEM_METHOD_NOT_ALLOWED)
        edge_put_methods(out, "Allow: ", answer->slot->allow);
    if (fault->problem == PROBLEM_UNAUTHENTICATED)
        EDGE_PUT(out, "WWW-Authenticate: Bearer\r\n");
    if (answer->status == 503 && fault->problem == PROBLEM_OVERLOADED && answer->slot->is_stream)
        EDGE_PUT(out, "Retry-After: 5\r\n"); /* who waits does so for long */
    else if (answer->status == 503)
        EDGE_PUT(out, "Retry-After: 1\r\n");
    if (answer->status == 416)
        edge_put_number_header(out, "Content-Range: bytes */", answer->slot->body_size);
    if (!result || !result->total)
        return;
    edge_answer_acks(answer, result);
    edge_put_value_field(out, "Gossamer-Context: ", result->context);
    if (fault->problem == PROBLEM_PRECONDITION_FAILED && result->etag) {
        EDGE_PUT(out, "ETag: ");
        edge_put_etag(out, result->etag, "");
        EDGE_PUT(out, "\r\n");
    }
}

/* What is wrong and what helps, in one line: clients of Consul show the body as it is. */
static void edge_put_words(struct edge_out *out, const struct edge_fault *fault)
{
    edge_put_texts(out, fault->detail, fault->hint[0] ? "; " : "", fault->hint, "\n", NULL);
}

void edge_answer_fault(struct edge_answer *answer, const struct edge_fault *fault,
                       const struct result *result)
{
    const struct edge_routes *site = answer->slot->site;
    unsigned status = edge_problem_row(fault->problem)->status;
    buffer_auto body = {.max = EDGE_LINE_MAX * 8};
    struct edge_out out;

    edge_trace_make(answer->edge, answer->slot); /* a problem always has one */
    if (answer->slot->part) {
        edge_batch_fault(answer, fault, result);
        return;
    }
    if (answer->slot->is_source && edge_problem_row(fault->problem)->status == 503) {
        edge_stream_later(answer, fault, result);
        return;
    }
    edge_out_begin(&out, &body, 1024);
    if (site && site->put_fault)
        status = site->put_fault(&out, fault);
    else if (site)
        edge_put_words(&out, fault);
    edge_answer_uncached(answer, status, result);
    edge_answer_fault_fields(answer, fault, result);
    edge_put_value_field(&answer->out, "Content-Type: ",
                         slice_text(!site              ? "application/problem+json"
                                    : site->fault_type ? site->fault_type
                                    : site->put_fault  ? "application/json"
                                                       : "text/plain; charset=utf-8"));
    if (!site)
        edge_put_problem(&out, answer, fault, result);
    if (edge_out_end(&out, 0))
        edge_answer_body(answer, slice_of(body.data, body.size));
    else
        answer->out.is_full = true;
}

/* Who counts streams and waiting requests says no more than that there are too many. */
static void edge_fault_watchers(struct edge_fault *fault)
{
    char streams[EDGE_NUMBER_TEXT], waits[EDGE_NUMBER_TEXT];
    const char *most = edge_text_number(streams, NODE_WATCHERS_MAX);

    edge_fault_set(fault, PROBLEM_OVERLOADED,
                   "too many clients wait at this peer: it allows at most ", most, " streams and ",
                   edge_text_number(waits, NODE_WAITS_MAX), " waiting requests, in at most ", most,
                   " namespaces", NULL);
    edge_fault_hint(fault, "ask another peer", NULL);
}

void edge_answer_refuse(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *config = &answer->edge->config;
    struct slice ns = answer->slot->ns;
    struct result timed = *result;
    struct edge_fault fault;

    if (timed.took_ms == 0)
        timed.took_ms = (uint32_t)(edge_latency_us(answer) / 1000);
    edge_fault_of_result(&fault, &timed);
    if ((fault.problem == PROBLEM_QUORUM_TIMEOUT || fault.problem == PROBLEM_QUORUM_UNREACHABLE) &&
        result->kind != OP_GET && ns.size > 0 && config->ordered &&
        config->ordered(config->context, ns))
        edge_fault_hint(&fault,
                        "a write to a strong namespace needs a majority of the replicas; "
                        "run `gossamer status`, then retry",
                        NULL);
    if (result->status == STATUS_OVERLOAD && answer->slot->is_stream && !result->is_nslock)
        edge_fault_watchers(&fault);
    edge_answer_fault(answer, &fault, result);
}

void edge_answer_problem(struct edge_answer *answer, const struct result *result,
                         enum edge_problem problem, const char *detail, const char *hint)
{
    struct edge_fault fault;

    edge_fault_set(&fault, problem, detail, NULL);
    edge_fault_hint(&fault, hint, NULL);
    edge_answer_fault(answer, &fault, result);
}

bool edge_answer_failure(struct edge_answer *answer, const struct result *result)
{
    if (result->status == STATUS_OK)
        return false;
    edge_answer_refuse(answer, result);
    return true;
}

bool edge_answer_listed(struct edge_answer *answer, const struct result *result,
                        const struct edge_refusal *table)
{
    struct edge_fault fault;

    if (!edge_fault_lookup(&fault, table, result->status))
        return edge_answer_failure(answer, result);
    edge_answer_fault(answer, &fault, result);
    return true;
}
