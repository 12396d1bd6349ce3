/* consul_lease.c: stores sessions and lock delays as tables (table.h) in SESSIONS_NAMESPACE.
 *
 *   session/ID   "record"   the session exists as long as this entry does; LEASE_SESSION, if any
 *                "key" + n  keys that it has acquired, so that session/destroy can release them
 *                "delay"    LEASE_DELAY, which outlasts the session by its lock delay
 *   delay/HASH   "delay"    LEASE_DELAY: no session can acquire the key yet
 *
 * The names of an application's tables also contain its namespace.
 *
 * No lease is shorter than a second, and none expires exactly on time. LEASE_DELAY is therefore a
 * second longer than the delay, and the delay is over when only that second remains. */
#include <inttypes.h>
#include <stdlib.h>

#include "consul_impl.h"

#include "hash.h"

#define LEASE_SESSION 1u
#define LEASE_DELAY SESSIONS_DELAY_LEASE
#define ENTRY_RECORD "record"
#define ENTRY_DELAY "delay"
#define ENTRY_KEY "key"
/* A session remembers one key for each of this many hash values. Other keys are released when a
 * client next uses them. */
#define KEY_SLOTS 128u
#define CONFIRM_WAITS_MAX 12u /* three seconds; afterwards the session counts as alive */
#define REQUEST_FIXED 512u    /* bytes of a table request, apart from a record or keys */

static struct table_range lease_entry(const char *name)
{
    return (struct table_range){.from = slice_text(name)};
}

static struct slice lease_session_name(const struct consul_keys *keys, const struct consul_id *id,
                                       char name[CONSUL_RECORD_NAME])
{
    char text[CONSUL_UUID_TEXT];

    (void)snprintf(name, CONSUL_RECORD_NAME, "%s%s", keys->sessions, consul_id_text(id, text));
    return slice_text(name);
}

static struct slice lease_delay_name(const struct consul_keys *keys, struct slice key,
                                     char name[CONSUL_RECORD_NAME])
{
    (void)snprintf(name, CONSUL_RECORD_NAME, "delay/%.*s%016" PRIx64, (int)keys->app_ns.size,
                   keys->app_ns.text, hash_xxh64(0, key.data, key.size));
    return slice_text(name);
}

/* --- requests */

static void lease_if_exists(struct table_builder *request, enum table_relation relation)
{
    table_build_if(request, &(struct table_condition){.range = lease_entry(ENTRY_RECORD),
                                                      .field = TABLE_VERSION,
                                                      .relation = relation});
    table_build_then(request);
}

static void lease_put_delay(struct table_builder *request, uint64_t ms)
{
    table_build_op(request, &(struct table_op){.kind = TABLE_GRANT,
                                               .lease = LEASE_DELAY,
                                               .ttl_ms = (uint32_t)ms + TABLE_TTL_MIN_MS});
    table_build_op(request, &(struct table_op){.kind = TABLE_PUT,
                                               .lease = LEASE_DELAY,
                                               .range = lease_entry(ENTRY_DELAY)});
}

/* Starts a request in `keys->request`, with space for `size` bytes of values. */
static void lease_begin(struct consul_keys *keys, struct table_builder *request, size_t size)
{
    struct writer out;

    keys->request.size = 0;
    out = buffer_writer(&keys->request, REQUEST_FIXED + size);
    table_build_begin(request, out.data, out.capacity);
}

static bool lease_send(struct flow *flow, struct table_builder *request, struct slice name,
                       flow_step *step)
{
    struct op op = {.kind = OP_UPDATE,
                    .ns = slice_text(SESSIONS_NAMESPACE),
                    .key = name,
                    .lock = consul_keys_of(flow)->read.lock,
                    .kv = {.update = UPDATE_TABLE, .returns_value = true}};

    table_build_else(request);
    op.kv.body = table_build_end(request);
    return request->out.is_full ? consul_fail(flow, PROBLEM_OVERLOADED, "out of memory")
                                : consul_next(flow, &op, step);
}

static void lease_add_part(struct consul_keys *keys, struct table_builder *request,
                           struct slice name)
{
    struct txn_part part = {
        .ns = slice_text(SESSIONS_NAMESPACE), .key = name, .type = UPDATE_TABLE};

    table_build_else(request);
    part.then = table_build_end(request);
    if (request->out.is_full)
        (void)consul_fail(&keys->flow, PROBLEM_OVERLOADED, "out of memory");
    else
        consul_part_add(keys, &part);
}

static bool lease_reply(struct flow *flow, const struct result *result, struct table_reply *reply)
{
    if (result->status != STATUS_OK)
        return false;
    if (result->value_count > 0 && table_reply_open(result->values[0].body, reply) &&
        reply->outcome != TABLE_FULL && reply->outcome != TABLE_LEASE_GONE)
        return true;
    return consul_fail(flow, PROBLEM_INTERNAL, "the table of a session has refused a change");
}

/* --- sessions */

static void lease_forget(struct consul_session *session)
{
    json_decref(session->record);
    session->record = NULL;
}

static bool lease_changed(struct flow *flow, const struct result *result)
{
    struct consul_session *session = &consul_keys_of(flow)->session;
    struct table_reply reply;

    if (!lease_reply(flow, result, &reply))
        return false;
    if (!reply.is_then)
        lease_forget(session);
    return session->done(flow, result);
}

/* As in Consul, a session lasts for twice its TTL. Patroni, for one, relies on that. */
bool consul_lease_create(struct flow *flow, const struct consul_id *id, flow_step *done)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_session *session = &keys->session;
    uint32_t life_ms = 2 * (uint32_t)consul_record_number(session->record, "ttl_ms");
    char *text = json_dumps(session->record, JSON_COMPACT);
    struct table_op put = {.kind = TABLE_PUT, .range = lease_entry(ENTRY_RECORD)};
    struct table_builder request;

    if (!text)
        return consul_fail(flow, PROBLEM_OVERLOADED, "out of memory");
    put.value = slice_text(text);
    lease_begin(keys, &request, put.value.size);
    lease_if_exists(&request, TABLE_EQUAL);
    if (life_ms > 0) {
        put.lease = LEASE_SESSION;
        table_build_op(&request, &(struct table_op){
                                     .kind = TABLE_GRANT, .lease = put.lease, .ttl_ms = life_ms});
        lease_put_delay(&request, life_ms + consul_record_lock(session->record).delay_ms);
    }
    table_build_op(&request, &put);
    free(text);
    session->id = *id;
    session->done = done;
    return lease_send(flow, &request, lease_session_name(consul_keys_of(flow), id, session->name),
                      lease_changed);
}

bool consul_lease_renew(struct flow *flow, flow_step *done)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct table_builder request;

    lease_begin(keys, &request, 0);
    lease_if_exists(&request, TABLE_GREATER);
    table_build_op(&request, &(struct table_op){.kind = TABLE_RENEW, .lease = LEASE_SESSION});
    table_build_op(&request, &(struct table_op){.kind = TABLE_RENEW, .lease = LEASE_DELAY});
    keys->session.done = done;
    return lease_send(flow, &request, slice_text(keys->session.name), lease_changed);
}

static bool lease_ended(struct flow *flow, const struct result *result)
{
    lease_forget(&consul_keys_of(flow)->session);
    return lease_changed(flow, result);
}

static bool lease_end(struct flow *flow, flow_step *step)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct table_range all = {slice_text(ENTRY_KEY), slice_of("", 1)}; /* keys and record */
    struct table_builder request;

    lease_begin(keys, &request, 0);
    lease_if_exists(&request, TABLE_GREATER);
    table_build_op(&request, &(struct table_op){.kind = TABLE_DELETE, .range = all});
    table_build_op(&request, &(struct table_op){.kind = TABLE_REVOKE, .lease = LEASE_SESSION});
    lease_put_delay(&request, consul_record_lock(keys->session.record).delay_ms);
    keys->session.has_delay = true;
    return lease_send(flow, &request, slice_text(keys->session.name), step);
}

bool consul_lease_end(struct flow *flow, flow_step *done)
{
    consul_keys_of(flow)->session.done = done;
    return lease_end(flow, lease_ended);
}

static bool lease_confirmed(struct flow *flow, const struct result *result)
{
    struct consul_session *session = &consul_keys_of(flow)->session;

    if (result->status == STATUS_MISSING) {
        session->waits = 0;
        return lease_end(flow, lease_ended);
    }
    if (result->status == STATUS_OK && ++session->waits < CONFIRM_WAITS_MAX)
        return flow_continue(flow, &flow->op);
    return session->done(flow, result);
}

/* Ends the session that was read if one of its checks has failed. */
static bool lease_judge(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    const json_t *record = keys->session.record;
    enum consul_verdict verdict = record ? consul_record_judge(keys->edge, record) : SESSION_ALIVE;
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_CONFIRM,
                                .home = consul_record_number(record, "peer"),
                                .known_change = consul_record_number(record, "incarnation")}};

    if (verdict == SESSION_FAILED_IF_DEAD && keys->session.waits < CONFIRM_WAITS_MAX)
        return consul_next(flow, &op, lease_confirmed);
    return verdict == SESSION_FAILED ? lease_end(flow, lease_ended)
                                     : keys->session.done(flow, result);
}

/* Takes the record, with its indexes, from the table of a session. */
static bool lease_decode(struct consul_keys *keys, struct slice value)
{
    struct consul_session *session = &keys->session;
    SCRATCH struct table table;

    if (!table_read(value, &table))
        return false;
    session->has_delay = table_lease_find(&table, LEASE_DELAY);
    array_each (const struct table_entry, entry, table.entries, table.entry_count) {
        uint64_t index = consul_revision_index(entry->created);
        json_t *shown;

        if (session->notes_keys && slice_has_prefix(entry->name, slice_text(ENTRY_KEY)))
            consul_holder_add(keys, &session->id, entry->value, NULL);
        if (!slice_equal(entry->name, slice_text(ENTRY_RECORD)))
            continue;
        session->record = json_loadb((const char *)entry->value.data, entry->value.size, 0, NULL);
        shown = json_object_get(session->record, "session");
        if (!shown)
            return false;
        edge_json_put(shown, "CreateIndex", edge_json_number(index));
        edge_json_put(shown, "ModifyIndex", edge_json_number(index));
    }
    return true;
}

static bool lease_found(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (!consul_is_read(result) && keys->holders.is_optional)
        return keys->holders.done(flow, result);
    if (!consul_is_read(result))
        return false;
    if (result->status == STATUS_OK && result->value_count > 0 &&
        result->values[0].type == TYPE_TABLE && !lease_decode(keys, result->values[0].body))
        return consul_fail(flow, PROBLEM_INTERNAL, "the record of a session cannot be decoded");
    return lease_judge(flow, result);
}

bool consul_lease_read(struct flow *flow, const struct consul_id *id, flow_step *done)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_session *session = &keys->session;
    struct op op = consul_get_op(keys, slice_text(SESSIONS_NAMESPACE),
                                 lease_session_name(keys, id, session->name));

    lease_forget(session);
    keys->session_reads++;
    session->id = *id;
    session->has_delay = false;
    session->done = done;
    return consul_next(flow, &op, lease_found);
}

static void lease_put_key(struct table_builder *request, bool has_ttl, struct slice key)
{
    char slot[16];

    (void)snprintf(slot, sizeof slot, ENTRY_KEY "%u",
                   (unsigned)(hash_xxh64(0, key.data, key.size) % KEY_SLOTS));
    table_build_op(request, &(struct table_op){.kind = TABLE_PUT,
                                               .lease = has_ttl ? LEASE_SESSION : 0,
                                               .range = lease_entry(slot),
                                               .value = key});
}

bool consul_lease_remember(struct flow *flow, struct slice key, flow_step *step)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_session *session = &keys->session;
    struct table_builder request;

    lease_begin(keys, &request, key.size);
    lease_if_exists(&request, TABLE_GREATER);
    lease_put_key(&request, consul_record_number(session->record, "ttl_ms") > 0, key);
    return lease_send(flow, &request,
                      lease_session_name(consul_keys_of(flow), &session->id, session->name), step);
}

void consul_lease_require(struct consul_keys *keys, const struct consul_id *id, bool has_ttl,
                          const struct slice *names, uint32_t count)
{
    size_t size = REQUEST_FIXED + count * (size_t)(KEY_SIZE_MAX + 64);
    void *buffer = malloc(size);
    char name[CONSUL_RECORD_NAME];
    struct table_builder request;

    table_build_begin(&request, buffer, buffer ? size : 0);
    lease_if_exists(&request, TABLE_GREATER);
    for (uint32_t i = 0; i < count; i++)
        lease_put_key(&request, has_ttl, names[i]);
    lease_add_part(keys, &request, lease_session_name(keys, id, name));
    free(buffer);
}

/* --- lock delays */

bool consul_delay_read(struct flow *flow, struct slice key, flow_step *step)
{
    struct consul_keys *keys = consul_keys_of(flow);
    char *name = keys->session.name;
    struct table_builder request;

    lease_begin(keys, &request, 0);
    table_build_then(&request);
    table_build_op(&request, &(struct table_op){.kind = TABLE_REMAINING, .lease = LEASE_DELAY});
    table_build_op(&request,
                   &(struct table_op){.kind = TABLE_GET, .range = lease_entry(ENTRY_DELAY)});
    return lease_send(flow, &request,
                      key.size > 0 ? lease_delay_name(keys, key, name)
                                   : lease_session_name(keys, &keys->session.id, name),
                      step);
}

bool consul_delay_of(struct flow *flow, const struct result *result, struct consul_delay *delay)
{
    struct table_reply reply;
    struct table_result remaining, found;
    struct table_entry entry = {.changed = 0};

    if (!lease_reply(flow, result, &reply))
        return false;
    if (reply.outcome == TABLE_REPEATED || !table_reply_result(&reply, &remaining) ||
        !table_reply_result(&reply, &found) || (found.count && !table_reply_entry(&reply, &entry)))
        return consul_fail(flow, PROBLEM_QUORUM_TIMEOUT,
                           "a peer failed while the lock delay was being read; try again");
    delay->left_ms = remaining.ttl_ms > TABLE_TTL_MIN_MS ? remaining.ttl_ms - TABLE_TTL_MIN_MS : 0;
    delay->revision = entry.changed;
    return true;
}

void consul_delay_start(struct consul_keys *keys, struct slice key, uint32_t ms)
{
    char name[CONSUL_RECORD_NAME];
    uint8_t buffer[REQUEST_FIXED];
    struct table_builder request;

    table_build_begin(&request, buffer, sizeof buffer);
    table_build_then(&request);
    lease_put_delay(&request, ms);
    lease_add_part(keys, &request, lease_delay_name(keys, key, name));
}

void consul_delay_require(struct consul_keys *keys, struct slice key, uint64_t revision)
{
    char name[CONSUL_RECORD_NAME];
    uint8_t buffer[REQUEST_FIXED];
    struct table_builder request;

    table_build_begin(&request, buffer, sizeof buffer);
    table_build_if(&request, &(struct table_condition){.range = lease_entry(ENTRY_DELAY),
                                                       .field = TABLE_CHANGED,
                                                       .relation = TABLE_LESS,
                                                       .number = revision + 1});
    table_build_then(&request);
    lease_add_part(keys, &request, lease_delay_name(keys, key, name));
}
