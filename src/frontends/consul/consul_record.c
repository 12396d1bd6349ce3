/* consul_record.c: the record of a session, and its health checks. The record is a JSON object:
 *
 *   session      what session/info shows, without the indexes
 *   peer         the id of the session's node
 *   incarnation  of that node when the session was created; absent for an external node
 *   registered   the timestamp of an external node's registration
 *   checks       for each check except serfHealth: its instance, and a timestamp at which it passed
 *   ttl_ms       0 if it has no TTL
 *
 * The catalog spreads by gossip, so the copy of another peer than the session's node may be
 * outdated. Such a peer ends a session only for a report that is newer than that timestamp, or for
 * a death that a majority has confirmed (docs/internals/consul.md#health-checks). */
#include "consul_entity.h"

#define TTL_MS_MIN 1000u
#define TTL_MS_MAX 86400000u
#define DELAY_DEFAULT_MS 15000u
#define NS_PER_MS 1000000
#define SESSION_NAME_MAX 512u /* bytes */
#define SESSION_CHECKS_MAX 32u
#define NODE_CHECK "serfHealth"
#define STARTED_MS 10000u /* after its start, a peer may not have the whole catalog yet */

/* RECORD_PENDING: critical only because the node has not run the check since it started. */
enum record_health { RECORD_PASSING, RECORD_PENDING, RECORD_CRITICAL, RECORD_MISSING };

uint64_t consul_record_number(const json_t *record, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(record, name));
}

struct consul_lock consul_record_lock(const json_t *record)
{
    const json_t *shown = json_object_get(record, "session");
    uint64_t delay_ms = (consul_record_number(shown, "LockDelay") + NS_PER_MS - 1) / NS_PER_MS;
    struct consul_lock lock = {
        .delay_ms = (uint16_t)(delay_ms < CONSUL_DELAY_MAX_MS ? delay_ms : CONSUL_DELAY_MAX_MS),
        .deletes = slice_equal(edge_json_field(shown, "Behavior"), slice_text("delete"))};

    (void)consul_id_read(edge_json_field(shown, "ID"), &lock.session);
    return lock;
}

/* --- health */

static enum record_health instance_health(const struct catalog *catalog,
                                          const struct catalog_instance *instance, struct slice id)
{
    struct reader in = reader_over(instance->service.checks);
    struct service_check check;
    struct slice output;

    while (!(instance->flags & SERVICE_GONE) && service_check_next(&in, &check)) {
        if (!slice_equal(check.id, id))
            continue;
        if (catalog_check_health(catalog, instance, &check, &output) != HEALTH_CRITICAL)
            return RECORD_PASSING;
        return output.size > 0 || check.kind == CHECK_TTL ||
                       catalog_external(catalog, instance->home)
                   ? RECORD_CRITICAL
                   : RECORD_PENDING;
    }
    return RECORD_MISSING;
}

/* Appends what is known about the check to `seen`, unless that is NULL. */
static enum record_health record_check(const struct catalog *catalog, uint64_t id8, struct slice id,
                                       json_t *seen)
{
    const struct catalog_peer *peer = catalog_peer(catalog, id8);

    if (slice_equal(id, slice_text(NODE_CHECK)))
        return !peer || peer->is_remote ? RECORD_MISSING
               : peer->is_alive         ? RECORD_PASSING
                                        : RECORD_CRITICAL;
    for (uint32_t i = 0; i < catalog_all(catalog); i++) {
        const struct catalog_instance *instance = catalog_any(catalog, i);
        enum record_health health =
            instance->home == id8 ? instance_health(catalog, instance, id) : RECORD_MISSING;
        uint64_t stamp;

        if (health == RECORD_MISSING)
            continue;
        stamp = catalog_reported(catalog, instance);
        if (seen)
            edge_json_add(
                seen, json_pack("{s:o,s:I,s:I}", "id", edge_json_text(id), "instance",
                                (json_int_t)catalog_name(id8, instance->id), "stamp",
                                (json_int_t)(stamp > instance->stamp ? stamp : instance->stamp)));
        return health;
    }
    return RECORD_MISSING;
}

/* Returns the health of the first check that is not passing, and sets `id` to it. */
static enum record_health record_health(const struct edge *edge, const json_t *record,
                                        struct slice *id, json_t *seen)
{
    static const char *const lists[] = {"NodeChecks", "ServiceChecks"};
    const json_t *shown = json_object_get(record, "session"), *item;
    uint64_t id8 = consul_record_number(record, "peer");
    size_t i;

    for (size_t list = 0; list < 2; list++)
        json_array_foreach (json_object_get(shown, lists[list]), i, item) {
            enum record_health health;

            *id = edge_json_slice(list == 0 ? item : json_object_get(item, "ID"));
            health = record_check(edge->config.catalog, id8, *id, seen);
            if (health != RECORD_PASSING)
                return health;
        }
    return RECORD_PASSING;
}

/* Returns whether an entry that existed at `stamp` and is not in the catalog was removed so long
 * ago that its tombstone is gone. Only the cell of its node can know that. */
static bool record_is_collected(const struct edge *edge, uint64_t id8, uint64_t stamp)
{
    return catalog_is_local(edge->config.catalog, id8) &&
           catalog_marked(edge->config.catalog) > stamp && edge->uptime_ms > STARTED_MS;
}

static bool record_is_deregistered(const struct edge *edge, uint64_t id8, uint64_t registered)
{
    const struct catalog_instance *node =
        catalog_find(edge->config.catalog, id8, slice_text(CATALOG_NODE_ID));

    return node ? node->flags & SERVICE_GONE && node->stamp > registered
                : record_is_collected(edge, id8, registered);
}

/* Returns whether the catalog shows that an element of "checks" has failed or was removed after its
 * timestamp. While the node is dead, the state of a check does not come from the node's report. */
static bool record_has_newer_failure(const struct edge *edge, uint64_t id8, const json_t *seen)
{
    const struct catalog *catalog = edge->config.catalog;
    const struct catalog_peer *peer = catalog_peer(catalog, id8);
    uint64_t stamp = consul_record_number(seen, "stamp");

    for (uint32_t i = 0; i < catalog_all(catalog); i++) {
        const struct catalog_instance *instance = catalog_any(catalog, i);
        enum record_health health;

        if (instance->home != id8 ||
            catalog_name(id8, instance->id) != consul_record_number(seen, "instance"))
            continue;
        health = instance_health(catalog, instance, edge_json_field(seen, "id"));
        if (health == RECORD_MISSING)
            return instance->stamp > stamp;
        return health == RECORD_CRITICAL && catalog_reported(catalog, instance) > stamp &&
               (peer ? peer->is_alive : catalog_external(catalog, id8) != NULL);
    }
    return record_is_collected(edge, id8, stamp);
}

enum consul_verdict consul_record_judge(const struct edge *edge, const json_t *record)
{
    uint64_t id8 = consul_record_number(record, "peer");
    uint64_t registered = consul_record_number(record, "registered");
    const json_t *seen;
    struct slice id;
    enum record_health health = record_health(edge, record, &id, NULL);
    size_t i;

    if (registered != 0 && record_is_deregistered(edge, id8, registered))
        return SESSION_FAILED;
    if (health == RECORD_PASSING)
        return SESSION_ALIVE;
    if (id8 == edge->config.id8)
        return health == RECORD_PENDING ? SESSION_ALIVE : SESSION_FAILED;
    json_array_foreach (json_object_get(record, "checks"), i, seen) {
        if (record_has_newer_failure(edge, id8, seen))
            return SESSION_FAILED;
    }
    return json_object_get(record, "incarnation") ? SESSION_FAILED_IF_DEAD : SESSION_ALIVE;
}

/* --- the body of session/create */

/* As in Consul, a number is in nanoseconds, or in seconds if it is below 1,000. */
static bool record_delay(struct edge_call *call, const json_t *given, json_int_t *ns)
{
    uint32_t ms = DELAY_DEFAULT_MS;

    if (json_is_integer(given) && json_integer_value(given) >= 0) {
        *ns = json_integer_value(given);
        *ns *= *ns < 1000 ? 1000 * NS_PER_MS : 1;
        return true;
    }
    if (slice_equal(edge_json_slice(given), slice_text("0")))
        ms = 0;
    else if (given && !consul_duration(edge_json_slice(given), &ms))
        return edge_call_invalid(call, "LockDelay must be a duration such as \"15s\"", NULL);
    *ns = (json_int_t)ms * NS_PER_MS;
    return true;
}

static bool record_ttl(struct edge_call *call, struct slice text, uint32_t *ms)
{
    *ms = 0;
    if (text.size == 0 || slice_equal(text, slice_text("0")) ||
        (consul_duration(text, ms) && (*ms == 0 || (*ms >= TTL_MS_MIN && *ms <= TTL_MS_MAX))))
        return true;
    return edge_call_invalid(call, "Invalid Session TTL: it must be a duration from 1s to 24h",
                             NULL);
}

/* Appends the checks of one list of the request to the session's list `name`. */
static bool record_checks(struct edge_call *call, const json_t *given, json_t *shown,
                          const char *name)
{
    bool is_service = strcmp(name, "ServiceChecks") == 0;
    json_t *item;
    size_t i;

    if (given && (!json_is_array(given) || json_array_size(given) > SESSION_CHECKS_MAX))
        return edge_call_invalid(call, "the checks of a session must be lists of at most 32 items",
                                 NULL);
    json_array_foreach (given, i, item) {
        json_t *id = is_service ? consul_field(item, "id") : item;

        if (!json_is_string(id))
            return edge_call_invalid(call,
                                     "Checks and NodeChecks are lists of check IDs, and "
                                     "ServiceChecks is a list of objects with an ID",
                                     NULL);
        if (!json_is_array(json_object_get(shown, name)))
            edge_json_put(shown, name, json_array());
        edge_json_add(json_object_get(shown, name),
                      is_service ? json_pack("{s:O,s:s}", "ID", id, "Namespace", "")
                                 : json_incref(id));
    }
    return true;
}

/* A session has the node check unless the request lists its node checks. */
static bool record_all_checks(struct edge_call *call, const json_t *body, json_t *record)
{
    const json_t *old = consul_field(body, "checks"), *node = consul_field(body, "nodechecks");
    json_t *shown = json_object_get(record, "session");
    char name[SERVICE_ID_MAX + 1];
    enum record_health health;
    struct slice id;

    if (!old && !node)
        edge_json_put(shown, "NodeChecks", json_pack("[s]", NODE_CHECK));
    if (!record_checks(call, old, shown, "NodeChecks") ||
        !record_checks(call, node, shown, "NodeChecks") ||
        !record_checks(call, consul_field(body, "servicechecks"), shown, "ServiceChecks"))
        return false;
    if (json_array_size(old) > 0)
        edge_json_put(shown, "Checks", json_deep_copy(old));
    edge_json_put(record, "checks", json_array());
    health = record_health(call->edge, record, &id, json_object_get(record, "checks"));
    if (health == RECORD_PASSING)
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       health == RECORD_MISSING ? "Missing check '" : "Check '",
                       edge_text_copy(name, sizeof name, id),
                       health == RECORD_MISSING ? "' registration" : "' is in critical state");
}

static bool record_node(struct edge_call *call, struct slice name, uint64_t *id8)
{
    *id8 = name.size > 0 ? consul_home_find(call->edge, name) : call->edge->config.id8;
    return *id8 != 0 ||
           edge_call_invalid(call, "Missing node registration: no node has this name", NULL);
}

static json_t *record_make(struct edge_call *call, const json_t *body, const struct consul_id *id)
{
    struct slice name, node, behavior, ttl;
    const struct catalog_instance *external;
    const struct catalog_peer *peer;
    char text[CONSUL_UUID_TEXT];
    json_int_t delay_ns = 0;
    uint32_t ttl_ms;
    uint64_t id8;
    json_t *record;

    if (!consul_text(call, body, "Name", SESSION_NAME_MAX, &name) ||
        !consul_text(call, body, "Node", NAME_SIZE_MAX, &node) ||
        !consul_text(call, body, "Behavior", 16, &behavior) ||
        !consul_text(call, body, "TTL", 32, &ttl) || !record_ttl(call, ttl, &ttl_ms) ||
        !record_delay(call, consul_field(body, "lockdelay"), &delay_ns) ||
        !record_node(call, node, &id8))
        return NULL;
    behavior = behavior.size > 0 ? behavior : slice_text("release");
    if (!edge_words_have("release delete", behavior))
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "Invalid Behavior setting: it must be release or delete");
    record = json_pack("{s:{s:s,s:o,s:o,s:I,s:o,s:o,s:[],s:n},s:I,s:I}", "session", "ID",
                       consul_id_text(id, text), "Name", edge_json_text(name), "Node",
                       consul_node_name(call->edge, id8), "LockDelay", delay_ns, "Behavior",
                       edge_json_text(behavior), "TTL", edge_json_text(ttl), "NodeChecks",
                       "ServiceChecks", "peer", (json_int_t)id8, "ttl_ms", (json_int_t)ttl_ms);
    peer = catalog_peer(call->edge->config.catalog, id8);
    external = catalog_external(call->edge->config.catalog, id8);
    if (!record)
        (void)edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    else if (peer)
        edge_json_put(record, "incarnation", json_integer((json_int_t)peer->incarnation));
    else if (external)
        edge_json_put(record, "registered", json_integer((json_int_t)external->stamp));
    return record;
}

json_t *consul_record_parse(struct edge_call *call, struct slice body, const struct consul_id *id)
{
    bool is_empty = body.size == 0 || slice_has_prefix(body, slice_text("null"));
    json_auto_t *json = edge_json_read(call, is_empty ? slice_text("{}") : body);
    json_auto_t *record = json ? record_make(call, json, id) : NULL;

    return record && record_all_checks(call, json, record) ? json_incref(record) : NULL;
}
