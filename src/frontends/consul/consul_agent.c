/* consul_agent.c: /v1/agent and /v1/status: what a client asks of "its" agent. That is the peer it
 * talks to, and the instances registered there. */
#include "consul_entity.h"

#include "hash.h"

#define MEMBER_ALIVE 1 /* as Serf counts states */
#define MEMBER_FAILED 4

/* What the catalog says of this peer; nothing is waited for. */
enum edge_verdict consul_local(struct edge_call *call)
{
    enum edge_verdict verdict =
        consul_wait(call, false,
                    "ID:s Service:s Tags:l Address:s Port:n Meta:m TaggedAddresses:m "
                    "Weights.Passing:n Weights.Warning:n EnableTagOverride:n CheckID:s Name:s "
                    "Node:s Notes:s Output:s ServiceID:s ServiceName:s ServiceTags:l Status:s");

    call->op->wait_ms = 0;
    call->op->service.is_global = false;
    call->slot->is_stream = false;
    return verdict;
}

enum edge_verdict consul_members(struct edge_call *call)
{
    enum edge_verdict verdict = consul_local(call);

    call->op->service.is_global = true;
    return verdict;
}

static json_t *agent_member(const struct edge *edge, const struct catalog_peer *peer)
{
    json_auto_t *node = consul_node(edge, peer->id8);
    json_t *tags = EDGE_JSON({"dc", json_string(edge->config.datacenter)},
                             {"id", consul_node_id(peer->id8)}, {"role", json_string("consul")});

    return EDGE_JSON({"Name", consul_node_name(edge, peer->id8)},
                     {"Addr", json_incref(json_object_get(node, "Address"))},
                     {"Port", json_integer(peer->address.port)}, {"Tags", tags},
                     {"Status", json_integer(peer->is_alive ? MEMBER_ALIVE : MEMBER_FAILED)});
}

void consul_self_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *own = &answer->edge->config;
    const struct catalog_peer *peer = catalog_peer(own->catalog, own->id8);
    json_t *config = EDGE_JSON(
        {"Datacenter", json_string(own->datacenter)}, {"NodeName", edge_json_label(&own->name)},
        {"NodeID", consul_node_id(own->id8)}, {"Server", json_true()},
        {"Revision", json_string("")}, {"Version", json_string(own->version)});

    (void)result;
    consul_show(answer,
                EDGE_JSON({"Config", config},
                          {"Member", peer ? agent_member(answer->edge, peer) : json_object()},
                          {"Meta", json_object()}));
}

void consul_members_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    json_t *body = json_array();

    (void)result;
    for (uint32_t i = 0; i < catalog_peer_count(catalog); i++)
        if (!catalog_peer_is_hidden(catalog, catalog_peer_at(catalog, i)))
            edge_json_add(body, agent_member(answer->edge, catalog_peer_at(catalog, i)));
    consul_show(answer, body);
}

/* --- who leads: nobody does, and every peer answers for itself */

void consul_leader_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *own = &answer->edge->config;
    const struct catalog_peer *peer = catalog_peer(own->catalog, own->id8);
    char text[ADDRESS_TEXT_MAX + 4] = "\"\"\n", address[ADDRESS_TEXT_MAX];

    (void)result;
    if (peer && peer->address.family != 0)
        (void)snprintf(text, sizeof text, "\"%s\"\n", address_format(&peer->address, address));
    consul_reply_text(answer, consul_index(answer, SLICE_NONE), slice_text(text));
}

void consul_peers_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    json_t *body = json_array();

    (void)result;
    for (uint32_t i = 0; i < catalog_peer_count(catalog); i++)
        if (catalog_peer_at(catalog, i)->is_alive)
            edge_json_add(body, edge_json_address(&catalog_peer_at(catalog, i)->address));
    consul_show(answer, body);
}

/* --- what is registered here */

void consul_own_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    consul_show(answer, consul_services_of(answer, answer->edge->config.id8));
}

void consul_own_checks_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *own = &answer->edge->config;
    json_auto_t *checks = json_array();
    json_t *body = json_object(), *check;
    size_t at;

    (void)result;
    for (uint32_t i = 0; i < catalog_count(own->catalog); i++)
        if (catalog_at(own->catalog, i)->home == own->id8 &&
            edge_sees_service(answer->slot, catalog_at(own->catalog, i)->service.name))
            consul_checks(answer->edge, catalog_at(own->catalog, i), checks);
    if (catalog_node(own->catalog, own->id8))
        consul_checks(answer->edge, catalog_node(own->catalog, own->id8), checks);
    json_array_foreach (checks, at, check) {
        if (consul_filter_fits(consul_ask_of(answer->slot)->filter, check))
            (void)json_object_set(body, json_string_value(json_object_get(check, "CheckID")),
                                  check);
    }
    consul_show(answer, body);
}

/* --- health for load balancers: the status says it */

static json_t *agent_health(const struct edge *edge, const struct catalog_instance *instance)
{
    bool is_held = instance->flags & (SERVICE_HELD | SERVICE_DRAINING);
    json_t *checks = json_array();

    consul_checks(edge, instance, checks);
    return EDGE_JSON(
        {"AggregatedStatus",
         json_string(is_held ? "maintenance" : health_text(consul_health(edge, instance)))},
        {"Service", consul_service(edge, instance)}, {"Checks", checks});
}

/* 200: all pass, 429: some warn, 503: some are critical, 404: there is none. */
static void agent_answer(struct edge_answer *answer, enum health worst, json_t *body)
{
    static const unsigned statuses[] = {
        [HEALTH_CRITICAL] = 503, [HEALTH_WARNING] = 429, [HEALTH_PASSING] = 200};
    struct slice format = consul_ask_of(answer->slot)->format;

    answer->is_expected = true;
    if (slice_equal(format, slice_text("text"))) {
        edge_answer_text(answer, statuses[worst], "text/plain", slice_text(health_text(worst)));
        json_decref(body);
        return;
    }
    edge_answer_head(answer, statuses[worst]);
    edge_answer_no_store(answer);
    edge_answer_json(answer, body);
}

static void agent_missing(struct edge_answer *answer)
{
    struct edge_fault fault;
    char name[SERVICE_NAME_MAX + 1];

    edge_fault_set(&fault, PROBLEM_NOT_FOUND, "no service \"",
                   edge_text_copy(name, sizeof name, consul_ask_of(answer->slot)->name),
                   "\" is registered at this peer", NULL);
    edge_fault_hint(&fault, "/v1/health/service/NAME lists the instances at all peers", NULL);
    edge_answer_fault(answer, &fault, NULL);
}

void consul_worst_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *own = &answer->edge->config;
    struct slice name = consul_ask_of(answer->slot)->name;
    enum health worst = HEALTH_PASSING;
    json_auto_t *body = json_array();

    (void)result;
    for (uint32_t i = catalog_first(own->catalog, name); i < catalog_count(own->catalog); i++) {
        const struct catalog_instance *instance = catalog_at(own->catalog, i);
        enum health health = consul_health(answer->edge, instance);

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (instance->home != own->id8 || !edge_sees_service(answer->slot, name))
            continue;
        worst = health < worst ? health : worst;
        edge_json_add(body, agent_health(answer->edge, instance));
    }
    if (json_array_size(body) > 0)
        agent_answer(answer, worst, json_incref(body));
    else
        agent_missing(answer);
}

/* Returns the service at this peer whose id is in the path, or NULL. */
static const struct catalog_instance *agent_service(const struct edge *edge,
                                                    const struct http_slot *slot)
{
    struct slice id = consul_ask_of(slot)->name;
    const struct catalog_instance *instance = consul_live(edge, edge->config.id8, id);

    return instance && !slice_equal(id, slice_text(CATALOG_NODE_ID)) &&
                   edge_sees_service(slot, instance->service.name)
               ? instance
               : NULL;
}

void consul_one_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog_instance *instance = agent_service(answer->edge, answer->slot);

    (void)result;
    if (instance)
        agent_answer(answer, consul_health(answer->edge, instance),
                     agent_health(answer->edge, instance));
    else
        agent_missing(answer);
}

/* --- one service, with a blocking query by the hash of its definition */

#define HASH_SIZE 16u /* hexadecimal digits */

static struct slice agent_hash(const struct catalog_instance *instance, char text[HASH_SIZE + 1])
{
    (void)snprintf(text, HASH_SIZE + 1, "%016llx",
                   (unsigned long long)hash_xxh64(0, instance->record.data, instance->record.size));
    return slice_of(text, HASH_SIZE);
}

enum edge_verdict consul_own_one(struct edge_call *call)
{
    const struct catalog_instance *instance;
    char hash[HASH_SIZE + 1];

    if (consul_local(call) != VERDICT_OP)
        return VERDICT_FAULT;
    instance = agent_service(call->edge, call->slot);
    if (instance && slice_equal(consul_ask_of(call->slot)->hash, agent_hash(instance, hash))) {
        call->op->service.name = edge_call_copy(call, instance->service.name);
        call->op->service.known_change =
            catalog_changed(call->edge->config.catalog, instance->service.name);
        call->op->wait_ms = consul_ask_of(call->slot)->wait_ms;
        call->slot->is_stream = true;
    }
    return VERDICT_OP;
}

void consul_own_one_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog_instance *instance = agent_service(answer->edge, answer->slot);
    char hash[HASH_SIZE + 1];
    json_t *row;

    (void)result;
    if (!instance) {
        agent_missing(answer);
        return;
    }
    row = consul_service(answer->edge, instance);
    edge_json_put(row, "ContentHash", edge_json_text(agent_hash(instance, hash)));
    answer->slot->wants_msgpack = false;
    consul_reply_head(answer, 200, instance->changed);
    edge_put_header(&answer->out, "X-Consul-ContentHash: ", slice_of(hash, HASH_SIZE));
    edge_answer_json(answer, row);
}
