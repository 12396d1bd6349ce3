/* consul_session.c: the routes under /v1/session. A blocking query reads again when a session
 * changes, and once a second, because a failed health check changes nothing that is stored. */
#include "consul_entity.h"

#include "hash.h"

#define SESSIONS_PAGE 100u

static bool session_finish(struct flow *flow, unsigned status, json_t *reply)
{
    struct consul_keys *keys = consul_keys_of(flow);

    json_decref(keys->reply);
    keys->reply = reply;
    keys->status = status;
    return false;
}

/* Returns the session that was read as clients see it, or NULL if it does not exist. */
static json_t *session_shown(const struct consul_keys *keys)
{
    return json_object_get(keys->session.record, "session");
}

/* Returns the verdict for a flow whose first op is prepared, if `is_ready`. */
static enum edge_verdict session_run(struct edge_call *call, bool is_ready)
{
    struct consul_keys *keys = &consul_ask_of(call->slot)->keys;

    if (!is_ready)
        return edge_call_fault(call, keys->problem, keys->detail);
    return edge_call_flow(call, &keys->flow);
}

static struct flow *session_flow(const struct edge_call *call)
{
    struct flow *flow = &consul_ask_of(call->slot)->keys.flow;

    flow->context = call->slot;
    return flow;
}

static enum edge_verdict session_read(struct edge_call *call, flow_step *done)
{
    struct consul_id id;

    (void)consul_id_read(consul_ask_of(call->slot)->name, &id);
    return session_run(call, consul_lease_read(session_flow(call), &id, done));
}

enum edge_verdict consul_session(struct edge_call *call)
{
    struct consul_ask *ask = consul_keys_begin(call);
    bool is_write = call->head->method == EDGE_PUT;

    if (!ask || (is_write && !consul_needs_strong(call)))
        return VERDICT_FAULT;
    *call->op = ask->keys.read; /* the token must cover all keys; the next step replaces this op */
    call->slot->kind = is_write ? OP_UPDATE : OP_GET;
    call->slot->is_stream = !is_write && ask->index > 0;
    return VERDICT_OP;
}

/* --- create, renew, destroy */

static bool session_created(struct flow *flow, const struct result *result)
{
    const json_t *shown = session_shown(consul_keys_of(flow));

    (void)result;
    if (!shown)
        return consul_fail(flow, PROBLEM_INTERNAL, "the new session ID is already in use");
    return session_finish(flow, 200, json_pack("{s:O}", "ID", json_object_get(shown, "ID")));
}

enum edge_verdict consul_session_create(struct edge_call *call, struct slice body)
{
    struct consul_keys *keys = &consul_ask_of(call->slot)->keys;
    struct consul_id id;

    bytes_store_u64(id.bytes, prng_next(&call->edge->prng));
    bytes_store_u64(id.bytes + 8, prng_next(&call->edge->prng));
    keys->session.record = consul_record_parse(call, body, &id);
    if (!keys->session.record)
        return VERDICT_FAULT;
    return session_run(call, consul_lease_create(session_flow(call), &id, session_created));
}

static bool session_renewed(struct flow *flow, const struct result *result)
{
    json_t *shown = session_shown(consul_keys_of(flow));

    (void)result;
    return session_finish(flow, shown ? 200 : 404, shown ? json_pack("[O]", shown) : NULL);
}

static bool session_renew(struct flow *flow, const struct result *result)
{
    const struct consul_keys *keys = consul_keys_of(flow);

    return session_shown(keys) && consul_record_number(keys->session.record, "ttl_ms") > 0
               ? consul_lease_renew(flow, session_renewed)
               : session_renewed(flow, result);
}

enum edge_verdict consul_session_renew(struct edge_call *call, struct slice body)
{
    (void)body;
    return session_read(call, session_renew);
}

static bool session_destroyed(struct flow *flow, const struct result *result)
{
    (void)result;
    return session_finish(flow, 200, json_true());
}

static bool session_release_keys(struct flow *flow, const struct result *result)
{
    (void)result;
    consul_keys_of(flow)->session.notes_keys = false;
    return consul_holders_check(flow, session_destroyed);
}

static bool session_destroy(struct flow *flow, const struct result *result)
{
    const struct consul_keys *keys = consul_keys_of(flow);

    if (!keys->session.record)
        return session_release_keys(flow, result);
    return consul_lease_end(flow, session_release_keys);
}

enum edge_verdict consul_session_destroy(struct edge_call *call, struct slice body)
{
    struct consul_ask *ask = consul_ask_of(call->slot);
    struct consul_id id;

    (void)body;
    if (!consul_id_read(ask->name, &id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "a session ID must be a UUID");
    ask->keys.session.notes_keys = true;
    return session_read(call, session_destroy);
}

/* --- info, list, node */

static bool session_waited(struct flow *flow, const struct result *result)
{
    return result->status == STATUS_OK && consul_keys_of(flow)->resume(flow, result);
}

/* Answers with `keys->reply`, or waits if the client knows that already. */
static bool session_answer(struct flow *flow, uint64_t index, struct slice prefix)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    struct op op = {.kind = OP_WATCH, .ns = slice_text(SESSIONS_NAMESPACE), .watch.prefix = prefix};

    ask->keys.newest = index;
    if (index != ask->index || ask->keys.turn == TURN_LAST)
        return session_finish(flow, 200, json_incref(ask->keys.reply));
    op.wait_ms = consul_wait_ms(flow, true);
    return consul_next(flow, &op, session_waited);
}

static bool session_found(struct flow *flow, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    json_t *shown = session_shown(&ask->keys);

    (void)result;
    json_decref(ask->keys.reply);
    ask->keys.reply = shown ? json_pack("[O]", shown) : json_array();
    return session_answer(flow,
                          shown ? consul_record_number(shown, "ModifyIndex")
                                : consul_missing_index(ask->index, 0),
                          slice_text(ask->keys.session.name));
}

static bool session_read_again(struct flow *flow, const struct result *result)
{
    (void)result;
    return consul_lease_read(flow, &consul_keys_of(flow)->session.id, session_found);
}

enum edge_verdict consul_session_info(struct edge_call *call, struct slice body)
{
    (void)body;
    consul_ask_of(call->slot)->keys.resume = session_read_again;
    return session_read(call, session_found);
}

static flow_step session_listed, session_add;

static bool session_page(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct op op = {.kind = OP_LIST,
                    .ns = slice_text(SESSIONS_NAMESPACE),
                    .list = {.prefix = slice_text(keys->sessions),
                             .after = slice_of(keys->last, keys->last_size),
                             .limit = SESSIONS_PAGE}};

    return consul_next(flow, &op, session_listed);
}

/* Reads the next session of the page, whose ids are in the slot's body. */
static bool session_next(struct flow *flow)
{
    struct http_slot *slot = flow->context;
    struct consul_ask *ask = consul_ask_of(slot);
    struct consul_keys *keys = &ask->keys;
    struct consul_id id;

    if (keys->listed * sizeof id < slot->base.body.size) {
        memcpy(&id, slot->base.body.data + keys->listed++ * sizeof id, sizeof id);
        return consul_lease_read(flow, &id, session_add);
    }
    if (keys->last_size > 0)
        return session_page(flow);
    return session_answer(flow, consul_list_index(ask), slice_text(keys->sessions));
}

static bool session_add(struct flow *flow, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    struct consul_keys *keys = &ask->keys;
    json_t *shown = session_shown(keys);
    uint64_t node = consul_record_number(keys->session.record, "peer");
    const char *name = json_string_value(json_object_get(shown, "Node"));

    (void)result;
    /* A session without checks outlives its node. */
    if (shown && (ask->name.size == 0 || node == consul_home_find(keys->edge, ask->name) ||
                  (name && service_name_compare(slice_text(name), ask->name) == 0))) {
        uint64_t index = consul_record_number(shown, "ModifyIndex");

        keys->print += hash_xxh64(0, &keys->session.id, sizeof keys->session.id);
        keys->newest = index > keys->newest ? index : keys->newest;
        if (json_array_append(keys->reply, shown) != 0)
            return consul_fail(flow, PROBLEM_OVERLOADED, "out of memory");
    }
    return session_next(flow);
}

static bool session_listed(struct flow *flow, const struct result *result)
{
    struct buffer *ids = &((struct http_slot *)flow->context)->base.body;
    struct consul_keys *keys = consul_keys_of(flow);
    size_t start = strlen(keys->sessions);

    if (result->status != STATUS_OK)
        return false;
    ids->size = keys->last_size = keys->listed = 0;
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        struct slice name = result->list.items[i].key;
        struct consul_id id;

        if (consul_id_read(slice_of(name.data + start, name.size - start), &id) &&
            !buffer_append(ids, &id, sizeof id))
            return consul_fail(flow, PROBLEM_OVERLOADED, "out of memory");
        keys->last_size = result->list.is_truncated && name.size <= KEY_SIZE_MAX ? name.size : 0;
        memcpy(keys->last, name.data, keys->last_size);
    }
    return session_next(flow);
}

static bool session_list_again(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    (void)result;
    json_decref(keys->reply);
    keys->reply = json_array();
    keys->print = keys->newest = keys->last_size = 0;
    return session_page(flow);
}

enum edge_verdict consul_session_list(struct edge_call *call, struct slice body)
{
    struct consul_ask *ask = consul_ask_of(call->slot);

    (void)body;
    /* This op is never sent. It names the listing for consul_list_index. */
    ask->keys.read = (struct op){
        .kind = OP_LIST, .ns = slice_text(SESSIONS_NAMESPACE), .list.prefix = ask->name};
    ask->keys.resume = session_list_again;
    return session_run(call, session_list_again(session_flow(call), NULL));
}

void consul_session_reply(struct edge_answer *answer, const struct result *result)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    char id[CONSUL_UUID_TEXT];
    struct edge_fault fault;

    if (consul_keys_refuse(answer))
        return;
    if (json_is_true(ask->keys.reply)) {
        edge_answer_text(answer, 200, "application/json", slice_text("true\n"));
    } else if (ask->keys.status == 200) {
        consul_reply(answer, ask->keys.newest, json_incref(ask->keys.reply));
    } else if (ask->keys.status == 404) {
        edge_fault_set(&fault, PROBLEM_NOT_FOUND, "Session id '",
                       edge_text_copy(id, sizeof id, ask->name), "' not found", NULL);
        edge_answer_fault(answer, &fault, NULL);
    } else {
        (void)consul_has_failed(answer, result);
    }
}
