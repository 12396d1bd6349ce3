/* etcd_watch.c: /v3/watch: a stream of the events that the table remembers.
 *
 *   read the table --> {"created"} --> events since `next` --> wait for another table --.
 *                                              ^                                        |
 *                                              '----------------------------------------'
 *
 * Each version of the table holds its latest events, so each event is sent once and in order,
 * however many versions went by. The watch also keeps a snapshot of its range, which supplies
 * previous values and reveals changes that have no event. If an event or a requested previous value
 * is unavailable, the watch is canceled as compacted, and the client reads all keys again.
 *
 * The stream also ends when no majority of the owners responds, or the client would act on stale
 * data. Nothing is sent while nothing happens: some clients would take an empty line for the
 * beginning of a message. */
#include "etcd_impl.h"

#define WATCH_WAIT_MS 3000u /* then owners are asked whether that is still the table */

/* --- messages */

static void watch_message(struct edge_answer *answer, const char *name, json_t *content)
{
    json_auto_t *message = EDGE_JSON({name, content});
    buffer_auto text = {.max = EDGE_REPLY_MAX};

    if (edge_json_dump(&text, message))
        edge_stream_chunk(answer, slice_of(text.data, text.size));
    else
        answer->out.is_full = true;
}

static json_t *watch_document(const struct edge_answer *answer, uint64_t revision)
{
    json_t *document = etcd_document(answer->edge, revision);

    etcd_number(document, "watch_id", etcd_ask_of(answer->slot)->watch.id);
    return document;
}

/* --- events */

/* Returns the entry with this name, or NULL. */
static const struct table_entry *watch_entry(const struct table *table, struct slice name)
{
    bool is_found;
    uint32_t at = table_find(table, name, &is_found);

    return is_found ? &table->entries[at] : NULL;
}

/* Returns the entry that an event replaced or deleted; NULL if there was none or it is unknown. */
static const struct table_entry *watch_before(const struct table *table,
                                              const struct table *snapshot,
                                              const struct table_event *event)
{
    const struct table_entry *old = watch_entry(snapshot, event->entry.name);

    if (event->is_delete)
        return &event->entry;
    for (const struct table_event *before = event; before-- > table->events;)
        if (slice_equal(before->entry.name, event->entry.name))
            return before->is_delete ? NULL : &before->entry;
    return old && old->created == event->entry.created && old->version + 1 == event->entry.version
               ? old
               : NULL;
}

static json_t *watch_event(const struct edge *edge, const struct table_event *event,
                           const struct table_entry *before)
{
    const struct table_entry gone = {.name = event->entry.name, .changed = event->revision};

    return EDGE_JSON({"type", event->is_delete ? json_string("DELETE") : NULL},
                     {"kv", etcd_entry(edge, event->is_delete ? &gone : &event->entry, true)},
                     {"prev_kv", before ? etcd_entry(edge, before, true) : NULL});
}

/* Sends the new events. Returns false, and sends none, if a requested previous value is unknown. */
static bool watch_tell(struct edge_answer *answer, const struct table *table,
                       const struct table *snapshot)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    json_auto_t *events = json_array();
    json_t *document;
    bool is_complete = true;

    array_each (const struct table_event, event, table->events, table->event_count) {
        const struct table_entry *before = NULL;

        if (event->revision < ask->watch.next || !table_range_has(&ask->range, event->entry.name) ||
            (event->is_delete ? ask->watch.skips_delete : ask->watch.skips_put))
            continue;
        if (ask->watch.wants_old) {
            before = watch_before(table, snapshot, event);
            is_complete &= before || event->entry.version == 1;
        }
        edge_json_add(events, watch_event(answer->edge, event, before));
    }
    if (is_complete && json_array_size(events) > 0) {
        document = watch_document(answer, table->latest);
        edge_json_put(document, "events", json_incref(events));
        watch_message(answer, "result", document);
    }
    return is_complete;
}

/* Returns true if the table has an event in the range that is newer than the snapshot. */
static bool watch_has_event(const struct etcd_ask *ask, const struct table *table,
                            const struct table_range *range)
{
    for (uint32_t i = table->event_count; i-- > 0 && table->events[i].revision > ask->watch.seen;)
        if (table_range_has(range, table->events[i].entry.name))
            return true;
    return false;
}

/* Returns true if each watched entry of `one` is the same in `other` or has an event in `table`. */
static bool watch_is_explained(const struct etcd_ask *ask, const struct table *table,
                               const struct table *one, const struct table *other)
{
    for (uint32_t i = 0; i < one->entry_count; i++) {
        const struct table_entry *entry = &one->entries[i], *twin;

        if (!table_range_has(&ask->range, entry->name))
            continue;
        twin = watch_entry(other, entry->name);
        if ((!twin || twin->changed != entry->changed) &&
            !watch_has_event(ask, table, &(struct table_range){.from = entry->name}))
            return false;
    }
    return true;
}

/* Returns true if the table has all the events that the client has yet to receive. */
static bool watch_can_continue(const struct etcd_ask *ask, const struct table *table,
                               const struct table *snapshot)
{
    if (ask->watch.seen == 0 || table->latest <= ask->watch.seen)
        return ask->watch.next > table->compacted;
    /* A deletion or restore of the whole table changes entries without events. */
    if (!watch_is_explained(ask, table, snapshot, table) ||
        !watch_is_explained(ask, table, table, snapshot))
        return false;
    if (ask->watch.next > table->compacted)
        return true;
    /* Events were discarded. Even if the range is unchanged, a key may have been created and
     * deleted, unless the only watched key exists. */
    return ask->range.to.size == 0 && snapshot->entry_count == 1 &&
           !watch_has_event(ask, table, &ask->range);
}

/* --- the snapshot: an encoded table, stored after the range in the slot's body */

static bool watch_load(const struct http_slot *slot, struct table *snapshot)
{
    const struct table_range *range = &etcd_ask_of(slot)->range;
    size_t start = range->from.size + range->to.size;

    return table_read(slice_of(slot->base.body.data + start, slot->base.body.size - start),
                      snapshot);
}

/* Reduces `table` to the watched entries and stores it. Returns false if memory runs out. */
static bool watch_save(struct http_slot *slot, struct table *table)
{
    struct etcd_ask *ask = etcd_ask_of(slot);
    struct buffer *body = &slot->base.body;
    uint32_t count = table->entry_count;
    struct writer out;
    uint8_t *end;
    size_t size;

    table->entry_count = table->lease_count = table->event_count = 0;
    table->size = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct table_entry entry = table->entries[i];

        if (!table_range_has(&ask->range, entry.name))
            continue;
        if (!ask->watch.wants_old)
            entry.value = SLICE_NONE;
        table->size += entry.name.size + entry.value.size;
        table->entries[table->entry_count++] = entry;
    }
    size = table_encoded_max(table);
    body->size = ask->range.from.size + ask->range.to.size;
    end = buffer_reserve(body, size + 128); /* the mark's request must not move the range */
    if (!end)
        return false;
    ask->range.from.data = body->data;
    ask->range.to.data = body->data + ask->range.from.size;
    out = writer_over(end, size);
    table_write(table, &out);
    body->size += out.size;
    ask->watch.seen = table->latest;
    return true;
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
    SCRATCH struct table table, snapshot;
    bool is_sent;

    if (result->status == STATUS_NOT_MODIFIED)
        return watch_wait(slot, result);
    if (!etcd_table(result, &table) || !watch_load(slot, &snapshot))
        return false;
    table.latest = result->revision;
    edge_answer_begin(&answer, &slot->base.reply, 0);
    if (!slot->is_begun)
        watch_created(&answer, result);
    if (ask->watch.next == 0)
        ask->watch.next = after;
    ask->revision = ask->watch.next <= table.compacted ? table.compacted + 1 : after;
    is_sent = watch_can_continue(ask, &table, &snapshot) && watch_tell(&answer, &table, &snapshot);
    if (!edge_out_end(&answer.out, answer.start) || !is_sent ||
        (table.latest > ask->watch.seen && !watch_save(slot, &table)))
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
    if (!etcd_field_is_list(in, create, "filters") || !etcd_field_range(in, create, range))
        return false;
    if (range->to.size > 0 && !table_range_has(range, range->from))
        return etcd_refuse(in, PROBLEM_BAD_REQUEST, "mvcc: watcher range is empty");
    return etcd_field_revision(in, create, "start_revision", &ask->watch.next) &&
           etcd_field_number(in, create, "watch_id", &ask->watch.id) &&
           etcd_field_flag(in, create, "prev_kv", &ask->watch.wants_old);
}

enum edge_verdict etcd_watch(struct edge_call *call, struct slice body)
{
    etcd_in_auto in;
    struct table_range range;
    struct etcd_ask *ask;
    const json_t *create;

    if (!etcd_in_open(&in, call, body))
        return VERDICT_FAULT;
    if (!(create = etcd_field(in.json, "create_request")))
        return edge_call_fault(
            call, PROBLEM_NOT_IMPLEMENTED,
            "only create_request is supported; close the connection to cancel a watch");
    ask = etcd_ask_new(call, 0);
    if (!ask || !watch_read(&in, create, ask, &range) || !etcd_ask_keep(call, &range) ||
        etcd_ask_read(call) != VERDICT_OP)
        return VERDICT_FAULT;
    ask->next = watch_next;
    call->slot->is_stream = call->slot->is_mute = true;
    return VERDICT_OP;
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
        content = EDGE_JSON({"grpc_code", json_integer(14)}, {"http_code", json_integer(503)},
                            {"message", json_string(etcd_error_text(error))},
                            {"http_status", json_string("Service Unavailable")});
        watch_message(answer, "error", content);
    } else {
        content = watch_document(answer, 0);
        edge_json_put(content, "canceled", json_true());
        etcd_revision(answer->edge, content, "compact_revision", ask->revision);
        watch_message(answer, "result", content);
    }
    if (!answer->slot->is_http10)
        EDGE_PUT(&answer->out, "0\r\n\r\n");
}
