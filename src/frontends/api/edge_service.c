/* edge_service.c: the services that people run, as JSON. What is read comes straight from the
 * catalog; what changes goes through the node (OP_SERVICE) and is answered with the instance as it
 * is then. An instance is named by its service and its id; where several peers have one of that id,
 * the one of this peer is meant, or that of ?peer=. */
#include "edge_service.h"

static const char *const check_kinds[] = {"", "ttl", "tcp", "http", "grpc"};

/* --- which one is meant */

#define FULL_NAME_SIZE (sizeof(struct label) + 10)

static const struct catalog_peer *service_home(const struct edge *edge,
                                               const struct catalog_instance *instance)
{
    return catalog_peer(edge->config.catalog, instance->home);
}

/* Writes NAME~ID, which distinguishes a peer from an earlier one with the same name. */
static const char *service_full_name(const struct catalog_peer *home, char text[FULL_NAME_SIZE])
{
    (void)snprintf(text, FULL_NAME_SIZE, "%.*s~%08x", (int)home->name.size, home->name.text,
                   (unsigned)(home->id8 >> 32));
    return text;
}

static bool service_is_at(const struct catalog_peer *home, struct slice peer)
{
    char full[FULL_NAME_SIZE];

    return home && (slice_equal(peer, slice_of(home->name.text, home->name.size)) ||
                    slice_equal(peer, slice_text(service_full_name(home, full))));
}

/* Returns the name of the peer that holds the instances that are registered through this one. */
static struct slice service_own_name(const struct edge *edge)
{
    const struct label *name =
        edge->config.services_home.size > 0 ? &edge->config.services_home : &edge->config.name;

    return slice_of(name->text, name->size);
}

/* Returns its id, or 0 if it is another peer that is not alive. */
static uint64_t service_own_id(const struct edge *edge)
{
    const struct catalog *catalog = edge->config.catalog;

    if (edge->config.services_home.size == 0)
        return edge->config.id8;
    catalog_peer_each (peer, catalog)
        if (peer->is_alive && label_equal(&peer->name, &edge->config.services_home))
            return peer->id8;
    return 0;
}

static bool service_is_here(const struct edge *edge, const struct catalog_instance *instance)
{
    const struct catalog_peer *home = service_home(edge, instance);

    return service_is_at(home, service_own_name(edge)) && home->is_alive;
}

/* Finds the requested instance at `peer`, or anywhere if that is empty. One at the live peer
 * `preferred` is taken at once. Otherwise `count` is the number of candidates in this cell, and one
 * of a dead peer is returned. An instance of another cell is returned only if there is none. */
static const struct catalog_instance *service_find(const struct edge *edge,
                                                   const struct http_slot *slot, struct slice peer,
                                                   struct slice preferred, unsigned *count)
{
    const struct catalog *catalog = edge->config.catalog;
    const struct catalog_instance *found = NULL;
    struct slice name = slot->filter, id = slot->key;

    *count = 0;
    for (uint32_t i = catalog ? catalog_first(catalog, name) : 0;
         catalog && i < catalog_count(catalog); i++) {
        const struct catalog_instance *instance = catalog_at(catalog, i);
        const struct catalog_peer *home = service_home(edge, instance);

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (!slice_equal(instance->id, id) || (peer.size > 0 && !service_is_at(home, peer)))
            continue;
        if (instance->is_remote) {
            found = found ? found : instance;
            continue;
        }
        if (preferred.size > 0 && service_is_at(home, preferred) && home->is_alive) {
            *count = 1;
            return instance;
        }
        found = *count > 0 && home && home->is_alive ? found : instance;
        ++*count;
    }
    return found;
}

/* --- requests */

/* Name and id of the path, kept for the answer. */
static bool service_parts(struct edge_call *call)
{
    struct http_slot *slot = call->slot;

    edge_kv_kind(call, OP_SERVICE);
    if (!service_name_is_good(call->parts[0]) || !edge_is_utf8(call->parts[0]))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "a service name must be 1 to 128 bytes without spaces");
    slot->filter = edge_call_copy(call, call->parts[0]);
    slot->key = edge_call_copy(call, call->parts[1]);
    call->op->service.id = slot->key;
    if (slot->key.size > SERVICE_ID_MAX || !text_is_visible(slot->key))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "an instance id must be 1 to 128 visible ASCII characters");
    return edge_may_use_service(call, slot->filter);
}

enum edge_verdict edge_service_list(struct edge_call *call)
{
    static const uint32_t waits[2] = {10, WAIT_MAX_MS};
    struct slice since;
    int64_t known = 0;

    if (call->parts[0].size > 0 && !service_parts(call))
        return VERDICT_FAULT;
    edge_kv_kind(call, OP_SERVICE);
    call->slot->serves_apps = true;
    call->slot->has_values = edge_auth_is_admin(call); /* it may see the secrets of checks */
    if (!edge_query_duration(call, "wait", waits, &call->op->wait_ms))
        return VERDICT_FAULT;
    if (edge_query_get(call, "since", &since) && !edge_number_parse(since, &known))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`since` must be the \"changed\" number from an earlier response");
    call->op->service.step = SERVICE_WAIT; /* fails while the catalog may be incomplete */
    call->op->service.name = call->slot->filter.size > 0 ? call->slot->filter : call->slot->app;
    call->op->service.is_global = true;
    call->op->service.known_change = (uint64_t)known;
    call->slot->is_stream = call->op->wait_ms > 0; /* no later request is read meanwhile */
    return VERDICT_OP;
}

enum edge_verdict edge_service_put(struct edge_call *call)
{
    const struct catalog *catalog = call->edge->config.catalog;

    if (!service_parts(call))
        return VERDICT_FAULT;
    catalog_each (other, catalog) {
        char name[SERVICE_NAME_MAX + 1];

        if (slice_equal(other->id, call->op->service.id) && service_is_here(call->edge, other) &&
            service_name_compare(other->service.name, call->slot->filter) != 0)
            return call->slot->app.size > 0
                       ? edge_call_fault(call, PROBLEM_CONFLICT, SERVICE_ID_TAKEN)
                       : edge_call_fault(call, PROBLEM_CONFLICT,
                                         "this peer already has an instance of \"",
                                         edge_text_copy(name, sizeof name, other->service.name),
                                         "\" with this id");
    }
    call->op->service.step = SERVICE_PUT;
    if (call->edge->config.services_home.size == 0)
        return VERDICT_OP;
    call->op->service.home = service_own_id(call->edge);
    return call->op->service.home
               ? VERDICT_OP
               : edge_call_fault(call, PROBLEM_NOT_READY,
                                 "the peer that services.home names is not running");
}

enum edge_verdict edge_service_body(struct edge_call *call, struct slice body)
{
    struct buffer *echo = &call->slot->base.body;
    json_auto_t *json = edge_json_read(call, body);
    struct edge_service_said said = {.name = call->slot->filter};

    if (call->slot->route->methods == EDGE_PATCH && call->edge->config.catalog) {
        const struct catalog_instance *known =
            catalog_find(call->edge->config.catalog, service_own_id(call->edge), call->slot->key);

        call->op->service.known_change = known ? known->stamp : 1;
        said.stored = known && !(known->flags & SERVICE_GONE) ? &known->service : NULL;
    }
    if (!json || !edge_service_say(json, &said, call->fault))
        return VERDICT_FAULT;
    if (!buffer_append(echo, said.record, said.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    call->op->service.record = slice_of(echo->data, echo->size);
    return edge_call_has_port(call) ? VERDICT_OP : VERDICT_FAULT;
}

/* Returns true if this peer has removed its own instance of the same service and id, so that a
 * request without ?peer= may be a retry that does not mean `instance`. */
static bool service_was_here(const struct edge *edge, const struct catalog_instance *instance)
{
    const struct catalog_instance *own =
        catalog_find(edge->config.catalog, service_own_id(edge), instance->id);

    return own && own->flags & SERVICE_GONE &&
           service_name_compare(own->service.name, instance->service.name) == 0 &&
           !edge_instance_has_moved(own, instance);
}

/* A change of an instance that is there, at whatever peer. */
static enum edge_verdict service_change(struct edge_call *call, enum service_step step, bool is_on)
{
    const struct catalog_instance *instance;
    struct slice peer = SLICE_NONE, preferred = service_own_name(call->edge);
    char full[FULL_NAME_SIZE];
    unsigned count;

    if (!service_parts(call))
        return VERDICT_FAULT;
    if (edge_query_get(call, "peer", &peer) && peer.size > 0)
        preferred = step == SERVICE_REMOVE ? SLICE_NONE : peer;
    instance = service_find(call->edge, call->slot, peer, preferred, &count);
    if (!instance) {
        (void)edge_call_fault(call, PROBLEM_NOT_FOUND, "there is no such instance");
        edge_fault_hint(call->fault, "`GET /v1/services` lists all instances",
                        call->edge->config.catalog &&
                                catalog_cell(call->edge->config.catalog).bits > 0
                            ? "; for one in another cell, send the request to its own peer"
                            : "",
                        NULL);
        return VERDICT_FAULT;
    }
    if (count > 1 && peer.size > 0)
        return edge_call_fault(
            call, PROBLEM_CONFLICT,
            "several peers of this name have the instance; name the dead one as ",
            service_full_name(service_home(call->edge, instance), full));
    if (count > 1) {
        (void)edge_call_fault(call, PROBLEM_CONFLICT,
                              "several peers have an instance with this id");
        edge_fault_hint(call->fault, "choose one with ?peer=NAME", NULL);
        return VERDICT_FAULT;
    }
    if (instance->is_remote || (peer.size == 0 && service_was_here(call->edge, instance))) {
        edge_instance_missing(call, "instance", instance->id, instance);
        return VERDICT_FAULT;
    }
    call->slot->wanted = instance->home;
    edge_call_home(call, instance->home);
    call->op->service.step = step;
    call->op->service.is_enabled = is_on;
    return VERDICT_OP;
}

enum edge_verdict edge_service_remove(struct edge_call *call)
{
    return service_change(call, SERVICE_REMOVE, true);
}

enum edge_verdict edge_service_drain(struct edge_call *call)
{
    static const uint32_t waits[2] = {10, WAIT_MAX_MS};

    if (!edge_query_duration(call, "wait", waits, &call->op->wait_ms) ||
        !edge_query_flag(call, "with_peer", &call->op->service.is_with_peer))
        return VERDICT_FAULT;
    return service_change(call, SERVICE_DRAIN, call->head->method == EDGE_POST);
}

enum edge_verdict edge_service_hold(struct edge_call *call)
{
    bool is_on = call->head->method == EDGE_POST;

    if (is_on)
        (void)edge_query_get(call, "reason", &call->op->service.reason);
    if (call->op->service.reason.size > SERVICE_REASON_MAX ||
        !edge_is_utf8(call->op->service.reason))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`reason` must be a string of at most 255 bytes");
    return service_change(call, SERVICE_HOLD, is_on);
}

enum edge_verdict edge_service_beat(struct edge_call *call)
{
    int state = edge_query_choice(call, "state", "critical warning passing");

    if (state == -2)
        return VERDICT_FAULT;
    (void)edge_query_get(call, "check", &call->op->service.check);
    (void)edge_query_get(call, "output", &call->op->service.output);
    if (!edge_is_utf8(call->op->service.output))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "`output` must be a string");
    call->op->service.health = state < 0 ? HEALTH_PASSING : (uint8_t)state;
    return service_change(call, SERVICE_BEAT, true);
}

/* What the query says of a heartbeat may stand in a body as well. */
enum edge_verdict edge_service_beat_body(struct edge_call *call, struct slice body)
{
    struct buffer *echo = &call->slot->base.body;
    json_auto_t *json = body.size > 0 ? edge_json_read(call, body) : NULL;
    const char *state = NULL, *output = NULL, *check = NULL;
    enum health health = HEALTH_CRITICAL;
    bool is_good;

    if (!json)
        return body.size > 0 ? VERDICT_FAULT : VERDICT_OP;
    is_good = json_unpack(json, "{s?s,s?s,s?s!}", "state", &state, "output", &output, "check",
                          &check) == 0;
    is_good = is_good && (!state || health_read(slice_text(state), &health));
    if (is_good && state)
        call->op->service.health = (uint8_t)health;
    is_good = is_good && (!output || buffer_append(echo, output, strlen(output))) &&
              (!check || buffer_append(echo, check, strlen(check)));
    if (is_good && output)
        call->op->service.output = slice_of(echo->data, strlen(output));
    if (is_good && check)
        call->op->service.check = slice_of(echo->data + echo->size - strlen(check), strlen(check));
    if (is_good)
        return VERDICT_OP;
    return edge_call_fault(
        call, PROBLEM_BAD_REQUEST,
        "the body must be like {\"state\":\"critical\",\"output\":TEXT,\"check\":ID}; all fields "
        "are optional, and a state is passing, warning or critical");
}

/* {"load":75}, or ?load=75. */
enum edge_verdict edge_service_load(struct edge_call *call)
{
    struct slice text = SLICE_NONE;
    int64_t load = -1;

    if (edge_query_get(call, "load", &text) && !edge_number_parse(text, &load))
        load = -1;
    call->op->service.load_percent = load < 0 || load > LOAD_MAX ? LOAD_UNKNOWN : (uint32_t)load;
    return service_change(call, SERVICE_LOAD, true);
}

enum edge_verdict edge_service_load_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = body.size > 0 ? edge_json_read(call, body) : NULL;
    json_int_t load = -1;
    bool is_good = json && json_unpack(json, "{s:I!}", "load", &load) == 0;

    if (is_good)
        call->op->service.load_percent =
            load < 0 || load > LOAD_MAX ? LOAD_UNKNOWN : (uint32_t)load;
    if ((is_good || body.size == 0) && call->op->service.load_percent != LOAD_UNKNOWN)
        return VERDICT_OP;
    return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                           "the body must be like {\"load\":75}, where the load is an integer "
                           "percentage of the instance's capacity, from 0 to 1000");
}

enum edge_verdict edge_service_no_body(struct edge_call *call, struct slice body)
{
    if (body.size == 0 || slice_equal(body, slice_text("{}")))
        return VERDICT_OP;
    return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                           "this route takes no body: use the query string, as in ?reason=TEXT");
}

/* --- answers */

/* Returns the load of the service whose instances begin at `*at`, and advances past them. */
static struct service_load service_load_of(const struct catalog *catalog, struct slice name,
                                           uint32_t *at)
{
    return catalog ? catalog_load_of(catalog, name, at)
                   : (struct service_load){.mean = LOAD_UNKNOWN};
}

static json_t *percent_json(uint16_t load)
{
    return load == LOAD_UNKNOWN ? json_null() : json_integer(load);
}

/* Adds how busy an instance is to its object, and returns this peer's proxy traffic to it. */
static struct edge_traffic
instance_put_load(const struct edge *edge, const struct catalog_instance *instance, json_t *object)
{
    const struct edge_config *config = &edge->config;
    struct edge_traffic traffic = {0};

    if (config->traffic) {
        traffic = config->traffic(config->context, catalog_name(instance->home, instance->id));
        edge_json_put(object, "open_requests", json_integer(traffic.open));
        edge_json_put(object, "requests_per_second", json_integer(traffic.rate));
    }
    edge_json_put(object, "load", percent_json(instance->load));
    return traffic;
}

/* Hides the parts of a check's URL that can hold a credential: the user information and the query.
 */
static json_t *check_target_json(struct slice target)
{
    struct slice query = target, address = text_split(&query, '?');
    struct writer out = writer_local(SERVICE_TARGET_MAX + 2 * sizeof EDGE_PROXY_HIDDEN);
    size_t host = 0, scheme = slice_has_prefix(target, slice_text("https://"))  ? 8
                              : slice_has_prefix(target, slice_text("http://")) ? 7
                                                                                : 0;

    /* A password may contain an unescaped / or ?, so the last @ counts. */
    for (size_t i = scheme; i < target.size && target.data[0] != '/'; i++)
        host = target.data[i] == '@' ? i : host;
    if (host > 0) {
        write_bytes(&out, target.data, scheme);
        write_slice(&out, slice_text(EDGE_PROXY_HIDDEN));
    }
    if (host < address.size)
        write_bytes(&out, address.data + host, address.size - host);
    if (host < address.size && query.data)
        write_slice(&out, slice_text("?" EDGE_PROXY_HIDDEN));
    return edge_json_text(writer_done(&out));
}

static json_t *check_json(const struct edge_answer *answer, const struct catalog_instance *instance,
                          const struct service_check *check)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    struct slice output;
    enum health health = catalog_check_health(catalog, instance, check, &output);

    return EDGE_JSON({"id", edge_json_text(check->id)},
                     {"name", check->name.size > 0 ? edge_json_text(check->name) : NULL},
                     {"kind", json_string(check_kinds[check->kind])},
                     {"target", answer->slot->has_values ? edge_json_text(check->target)
                                                         : check_target_json(check->target)},
                     {"interval_ms", json_integer(check->interval_ms)},
                     {"health", json_string(health_text(health))},
                     {"output", edge_json_text(output)});
}

static void checks_append(const struct edge_answer *answer, const struct catalog_instance *instance,
                          json_t *checks)
{
    struct reader in = reader_over(instance ? instance->service.checks : SLICE_NONE);
    struct service_check check;

    while (service_check_next(&in, &check))
        edge_json_add(checks, check_json(answer, instance, &check));
}

/* Where clients reach it: as it registered, or the machine of its peer. */
static json_t *address_json(const struct service *service, const struct catalog_peer *home)
{
    return service->address.size > 0 ? edge_json_text(service->address)
                                     : edge_json_host(home ? &home->address : NULL);
}

static json_t *instance_json(const struct edge_answer *answer,
                             const struct catalog_instance *instance)
{
    const struct edge *edge = answer->edge;
    const struct catalog *catalog = edge->config.catalog;
    const struct catalog_peer *home = service_home(edge, instance);
    const struct service *service = &instance->service;
    json_t *object = json_object(), *checks = json_array();

    checks_append(answer, instance, checks);
    checks_append(answer, catalog_node(catalog, instance->home), checks);
    edge_json_put(object, "service", edge_json_text(service->name));
    edge_json_put(object, "id", edge_json_text(instance->id));
    edge_json_put(object, "peer", home ? edge_json_label(&home->name) : json_null());
    edge_json_put(object, "address", address_json(service, home));
    edge_json_put(object, "port", json_integer(service->port));
    edge_json_put(object, "health", json_string(health_text(catalog_health(catalog, instance))));
    edge_json_put(object, "draining", json_boolean(instance->flags & SERVICE_DRAINING));
    edge_json_put(object, "maintenance", json_boolean(instance->flags & SERVICE_HELD));
    edge_json_put(object, "reason", edge_json_text(instance->reason));
    edge_json_put(object, "weight", json_integer(service->weight));
    (void)instance_put_load(edge, instance, object);
    edge_json_put(object, "tags", edge_json_tags(service->tags));
    edge_json_put(object, "meta", edge_json_pairs(service->meta));
    edge_json_put(object, "checks", checks);
    return object;
}

/* The service whose instances begin at `*at`; that of the next one is there afterwards. */
static json_t *service_json(const struct edge_answer *answer, struct slice name, uint32_t *at)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    json_t *instances = json_array();
    struct service_load load = service_load_of(catalog, name, at);

    for (uint32_t i = *at - load.instances; i < *at; i++)
        edge_json_add(instances, instance_json(answer, catalog_at(catalog, i)));
    return EDGE_JSON({"name", edge_json_text(name)}, {"healthy", json_integer(load.healthy)},
                     {"load", percent_json(load.mean)}, {"instances", instances});
}

void edge_service_list_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    struct slice name = answer->slot->filter.size > 0 ? answer->slot->filter : answer->slot->app;
    uint32_t at = catalog && name.size > 0 ? catalog_first(catalog, name) : 0;
    json_t *body, *services;

    if (answer->slot->filter.size > 0) {
        body = service_json(answer, name, &at);
    } else {
        services = json_array();
        while (catalog && at < catalog_count(catalog) &&
               edge_sees_service(answer->slot, catalog_at(catalog, at)->service.name))
            edge_json_add(services,
                          service_json(answer, catalog_at(catalog, at)->service.name, &at));
        body = EDGE_JSON({"services", services});
    }
    edge_json_put(body, "changed", edge_json_number(catalog ? catalog_changed(catalog, name) : 0));
    if (result->lacks_cell)
        edge_json_put(body, "partial", json_true());
    edge_json_reply(answer, 200, result, body);
}

static void service_refuse(struct edge_answer *answer, const struct result *result,
                           const struct catalog_instance *instance)
{
    const struct catalog_peer *home = instance ? service_home(answer->edge, instance) : NULL;
    struct edge_fault fault;
    char name[64], max[EDGE_NUMBER_TEXT];

    edge_fault_of_result(&fault, result);
    if (result->status == STATUS_NOT_OWNER) {
        edge_fault_set(&fault, PROBLEM_CONFLICT, "the peer that receives its heartbeats is dead",
                       NULL);
        if (home)
            edge_fault_hint(
                &fault, "that peer is ",
                edge_text_copy(name, sizeof name, slice_of(home->name.text, home->name.size)),
                "; register the instance at another peer", NULL);
    } else if (result->status == STATUS_MISSING) {
        edge_fault_set(
            &fault, PROBLEM_NOT_FOUND,
            instance ? "the instance has no such ttl check" : "there is no such instance", NULL);
    } else if (result->status == STATUS_FULL) {
        edge_fault_set(&fault, PROBLEM_CONFLICT, "the cluster already has the maximum of ",
                       edge_text_number(max, CATALOG_INSTANCES_MAX), " instances", NULL);
    }
    edge_answer_fault(answer, &fault, result);
}

void edge_service_reply(struct edge_answer *answer, const struct result *result)
{
    const struct http_slot *slot = answer->slot;
    const struct edge_config *config = &answer->edge->config;
    struct slice here = service_own_name(answer->edge);
    const struct catalog_instance *instance = NULL;
    unsigned count;

    if (slot->wanted)
        instance = catalog_find(config->catalog, slot->wanted, slot->key);
    else
        instance = service_find(answer->edge, slot, here, here, &count);
    if (result->status == STATUS_BUSY && instance) { /* it drains, and has requests to end */
        edge_json_reply(answer, 202, result, instance_json(answer, instance));
    } else if (result->status != STATUS_OK) {
        service_refuse(answer, result, instance);
    } else if (!instance || instance->flags & SERVICE_GONE) {
        edge_answer_no_content(answer, result);
    } else {
        edge_json_reply(answer, result->is_created ? 201 : 200, result,
                        instance_json(answer, instance));
    }
}

/* --- how busy services are, for whoever starts and stops their instances. What instances
 * say all peers know; requests are those of the proxy of the peer that is asked. */

static uint32_t load_waiting(const struct edge_config *config, struct slice name)
{
    struct edge_tally tally;

    for (unsigned i = 0; config->tally && config->tally(config->context, i, &tally); i++)
        if (service_name_compare(tally.service, name) == 0)
            return tally.waiting;
    return 0;
}

/* `band`: where the load is, for whoever is called; NULL: nobody is. */
static json_t *load_json(const struct edge *edge, struct slice name, const char *band)
{
    const struct catalog *catalog = edge->config.catalog;
    uint32_t at = catalog ? catalog_first(catalog, name) : 0;
    struct service_load load = service_load_of(catalog, name, &at);
    json_t *body = json_object(), *instances = json_array();
    struct edge_traffic all = {0};

    for (uint32_t i = at - load.instances; i < at; i++) {
        const struct catalog_instance *instance = catalog_at(catalog, i);
        const struct catalog_peer *home = catalog_peer(catalog, instance->home);
        enum health health = catalog_health(catalog, instance);
        json_t *object = json_object();
        struct edge_traffic traffic;

        edge_json_put(object, "id", edge_json_text(instance->id));
        edge_json_put(object, "peer", home ? edge_json_label(&home->name) : json_null());
        edge_json_put(object, "health", json_string(health_text(health)));
        edge_json_put(object, "draining", json_boolean(instance->flags & SERVICE_DRAINING));
        traffic = instance_put_load(edge, instance, object);
        all.open += traffic.open;
        all.rate += traffic.rate;
        edge_json_add(instances, object);
    }
    edge_json_put(body, "name", edge_json_text(name));
    edge_json_put(body, "load", percent_json(load.mean));
    if (band)
        edge_json_put(body, "band", json_string(band));
    edge_json_put(body, "healthy", json_integer(load.healthy));
    if (edge->config.traffic) {
        edge_json_put(body, "open_requests", json_integer(all.open));
        edge_json_put(body, "waiting_requests", json_integer(load_waiting(&edge->config, name)));
        edge_json_put(body, "requests_per_second", json_integer(all.rate));
    }
    edge_json_put(body, "instances", instances);
    return body;
}

void edge_load_reply(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    if (edge_fault_of_cell(&fault, result)) /* an autoscaler must not act on a part of a service */
        edge_answer_fault(answer, &fault, result);
    else if (result->status != STATUS_OK)
        edge_answer_refuse(answer, result);
    else
        edge_json_reply(answer, 200, result, load_json(answer->edge, answer->slot->filter, NULL));
}

char *edge_load_text(const struct edge *edge, struct slice service, const char *band)
{
    json_auto_t *body = load_json(edge, service, band);

    return json_dumps(body, JSON_COMPACT);
}
