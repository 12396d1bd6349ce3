/* etcd_watch.c: /v3/watch: a stream of the events that the table remembers.
 *
 *   read the table --> {"created"} --> events since `next` --> wait for another table --.
 *                                              ^                                        |
 *                                              '----------------------------------------'
 *
 * Each version of the table has its latest events in it, so each is told once and in order, however
 * many versions went by. Who asks for one that is forgotten is told so, and the stream ends:
 * clients then read all keys anew. The stream also ends when no majority of the owners can be
 * asked: a client that believes what it was told last would act on it when the cut is mended.
 * Nothing is sent while nothing happens: some clients would take an empty line for the beginning of
 * a message. */
#include "etcd_impl.h"

#define WATCH_WAIT_MS 3000u /* then owners are asked whether that is still the table */

/* --- messages */

static void watch_message(struct edge_answer *answer, const char *name, json_t *content)
{
    json_t *message = json_object();
    struct buffer text;

    edge_json_put(message, name, content);
    buffer_init(&text, EDGE_REPLY_MAX);
    if (edge_json_dump(&text, message))
        edge_stream_chunk(answer, slice_of(text.data, text.size));
    else
        answer->out.is_full = true;
    buffer_close(&text);
    json_decref(message);
}

static json_t *watch_document(const struct edge_answer *answer, uint64_t revision)
{
    json_t *document = etcd_document(answer->edge, revision);

    etcd_number(document, "watch_id", etcd_ask_of(answer->slot)->watch.id);
    return document;
}

/* What an event has written over, if the table still knows. */
static const struct table_entry *watch_before(const struct table *table,
                                              const struct table_event *event)
{
    if (event->is_delete)
        return &event->entry;
    for (const struct table_event *before = event; before-- > table->events;)
        if (slice_equal(before->entry.name, event->entry.name))
            return before->is_delete ? NULL : &before->entry;
    return NULL;
}

static json_t *watch_event(const struct etcd_watch *watch, const struct table *table,
                           const struct table_event *event)
{
    const struct table_entry *before = watch->wants_old ? watch_before(table, event) : NULL;
    const struct table_entry gone = {.name = event->entry.name, .changed = event->revision};
    json_t *told = json_object();

    if (event->is_delete)
        edge_json_put(told, "type", json_string("DELETE"));
    edge_json_put(told, "kv", etcd_entry(event->is_delete ? &gone : &event->entry, true));
    if (before)
        edge_json_put(told, "prev_kv", etcd_entry(before, true));
    return told;
}

static void watch_tell(struct edge_answer *answer, const struct table *table, uint64_t revision)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    json_t *events = json_array(), *document;

    for (uint32_t i = 0; i < table->event_count; i++) {
        const struct table_event *event = &table->events[i];

        if (event->revision >= ask->watch.next && table_range_has(&ask->range, event->entry.name) &&
            !(event->is_delete ? ask->watch.skips_delete : ask->watch.skips_put))
            (void)json_array_append_new(events, watch_event(&ask->watch, table, event));
    }
    if (json_array_size(events) > 0) {
        document = watch_document(answer, revision);
        edge_json_put(document, "events", json_incref(events));
        watch_message(answer, "result", document);
    }
    json_decref(events);
}

static void watch_created(struct edge_answer *answer, const struct result *result)
{
    json_t *document = watch_document(answer, result->revision);

    edge_stream_head(answer, result, "application/json");
    edge_json_put(document, "created", json_true());
    watch_message(answer, "result", document);
    answer->slot->is_begun = true;
}

/* --- one version of the table after the other */

static bool watch_wait(struct http_slot *slot, const struct result *result)
{
    struct etcd_ask *ask = etcd_ask_of(slot);

    /* A wait that ends without news asks nobody. */
    ask->op.wait_ms =
        result->status == STATUS_NOT_MODIFIED && ask->op.wait_ms > 0 ? 0 : WATCH_WAIT_MS;
    ask->op.condition = CONDITION_NONE_MATCH;
    if (result->status == STATUS_OK) {
        ask->op.etag_count = 1;
        ask->op.etags[0] = result->values[0].etag;
    }
    return flow_continue(slot->flow, &ask->op);
}

/* Tells what is new, into the part of the answer that waits to be sent. False: the stream ends. */
static bool watch_next(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct etcd_ask *ask = etcd_ask_of(slot);
    struct edge_answer answer = {.edge = ask->edge, .slot = slot};
    uint64_t after = result->revision + 1;
    SCRATCH struct table table;

    if (result->status == STATUS_NOT_MODIFIED)
        return watch_wait(slot, result);
    if (!etcd_table(result, &table))
        return false;
    edge_answer_begin(&answer, &slot->base.reply, 0);
    if (!slot->is_begun)
        watch_created(&answer, result);
    if (ask->watch.next == 0)
        ask->watch.next = after;
    ask->revision = table.compacted + 1;
    if (ask->watch.next > table.compacted)
        watch_tell(&answer, &table, result->revision);
    if (!edge_out_end(&answer.out, answer.start) || ask->watch.next <= table.compacted)
        return false;
    if (ask->watch.next < after)
        ask->watch.next = after;
    return watch_wait(slot, result);
}

static bool watch_read(struct etcd_in *in, const json_t *create, struct etcd_ask *ask,
                       struct table_range *range)
{
    const json_t *filters = etcd_field(create, "filters");
    uint8_t filter;

    for (size_t i = 0; i < json_array_size(filters); i++) {
        if (!etcd_field_word(in, json_array_get(filters, i), "NOPUT NODELETE", &filter))
            return false;
        ask->watch.skips_put |= filter == 0;
        ask->watch.skips_delete |= filter == 1;
    }
    return etcd_field_range(in, create, range) &&
           etcd_field_number(in, create, "start_revision", &ask->watch.next) &&
           etcd_field_number(in, create, "watch_id", &ask->watch.id) &&
           etcd_field_flag(in, create, "prev_kv", &ask->watch.wants_old);
}

enum edge_verdict etcd_watch(struct edge_call *call, struct slice body)
{
    struct etcd_in in;
    json_t *json = etcd_in_open(&in, call, body);
    const json_t *create = etcd_field(json, "create_request");
    struct etcd_ask *ask = create ? etcd_ask_new(call, 0) : NULL;
    enum edge_verdict verdict = VERDICT_FAULT;
    struct table_range range;

    if (!json)
        return VERDICT_FAULT;
    if (!create)
        (void)edge_call_fault(
            call, PROBLEM_NOT_IMPLEMENTED,
            "only create_request is supported; close the connection to cancel a watch");
    else if (ask && watch_read(&in, create, ask, &range) && etcd_ask_keep(call, &range))
        verdict = etcd_ask_read(call);
    etcd_in_close(&in, json);
    if (verdict != VERDICT_OP)
        return verdict;
    ask->next = watch_next;
    call->slot->is_stream = call->slot->is_mute = true;
    return verdict;
}

/* --- the end */

void etcd_watch_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    enum etcd_error error;
    json_t *content;

    if (!answer->slot->is_begun) {
        (void)etcd_has_failed(answer, result);
        return;
    }
    if (etcd_failure(answer->slot, result, &error)) {
        content = json_object();
        edge_json_put(content, "grpc_code", json_integer(14));
        edge_json_put(content, "http_code", json_integer(503));
        edge_json_put(content, "message", json_string(etcd_error_text(error)));
        edge_json_put(content, "http_status", json_string("Service Unavailable"));
        watch_message(answer, "error", content);
    } else {
        content = watch_document(answer, 0);
        edge_json_put(content, "canceled", json_true());
        etcd_number(content, "compact_revision", ask->revision);
        watch_message(answer, "result", content);
    }
    if (!answer->slot->is_http10)
        EDGE_PUT(&answer->out, "0\r\n\r\n");
}
