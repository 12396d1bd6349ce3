/* consul_external.c: PUT /v1/catalog/register and deregister, for machines that run no peer. The
 * home of such a node is a hash of its name, so every peer can change its records.
 *
 * A registration writes the node record, then the service, then each check of another service. */
#include "consul_entity.h"

enum { STEP_NODE, STEP_SERVICE, STEP_CHECKS };

/* What a request says about its node. */
struct external {
    const json_t *json;
    struct slice name;
    uint64_t home;
    struct slice service; /* the id of the service in the request; empty: there is none */
};

static bool external_read(struct edge_call *call, const json_t *json, struct external *node)
{
    struct slice datacenter;

    *node = (struct external){.json = json};
    if (!consul_text(call, json, "Node", SERVICE_NAME_MAX, &node->name) ||
        !consul_text(call, json, "Datacenter", UINT8_MAX, &datacenter) || !consul_scope(call, json))
        return false;
    if (!service_name_is_good(node->name))
        return edge_call_invalid(call, "Node must be a name without spaces or control characters",
                                 NULL);
    if (datacenter.size > 0 && !slice_equal(datacenter, slice_text(call->edge->config.datacenter)))
        return edge_call_invalid(call, "No path to datacenter: Datacenter is not consul.datacenter",
                                 NULL);
    node->home = catalog_external_home(node->name);
    return true;
}

/* --- registering */

/* Returns the check at an index, counting `Check` first and then `Checks`. NULL: there is none. */
static const json_t *external_check(const struct external *node, size_t index)
{
    const json_t *one = consul_field(node->json, "Check");
    bool has_one = json_object_size(one) > 0;

    return has_one && index == 0
               ? one
               : json_array_get(consul_field(node->json, "Checks"), index - has_one);
}

/* Returns the id of the registration to which a check belongs. */
static struct slice external_owner(const json_t *check)
{
    const json_t *id = consul_field(check, "ServiceID");

    return json_string_length(id) > 0 ? edge_json_slice(id) : slice_text(CATALOG_NODE_ID);
}

/* Adds the checks of the request that belong to a draft, and prepares its write. */
static enum edge_verdict external_write(struct edge_call *call, const struct external *node,
                                        struct consul_draft *draft)
{
    const json_t *check;
    bool is_valid = true;

    for (size_t i = 0; is_valid && (check = external_check(node, i)); i++)
        if (slice_equal(external_owner(check), draft->id))
            is_valid = consul_static_check(call, check, &draft->checks);
    return consul_draft_close(call, draft, is_valid);
}

/* Returns whether a field is absent, or an object of strings that fit into metadata. */
static bool external_is_map(json_t *map)
{
    const char *name;
    json_t *value;

    json_object_foreach (map, name, value) {
        if (!json_is_string(value) || strlen(name) > UINT8_MAX || strcmp(name, CONSUL_EXTRA) == 0)
            return false;
    }
    return !map || json_is_object(map);
}

/* Replaces the description of the node in a draft. False: call->fault. */
static bool external_describe(struct edge_call *call, const struct external *node,
                              struct consul_draft *draft)
{
    json_t *meta = consul_field(node->json, "NodeMeta");
    json_t *tagged = consul_field(node->json, "TaggedAddresses");
    struct address address;
    struct slice id;

    if (!consul_text(call, node->json, "Address", UINT8_MAX, &draft->service.address) ||
        !consul_text(call, node->json, "ID", 36, &id))
        return false;
    if (draft->service.address.size == 0 ||
        (address_parse_host(draft->service.address, &address) && !address_is_host(&address)))
        return edge_call_invalid(call, "Address must be the IP address or host name of the node",
                                 NULL);
    if (!external_is_map(meta) || !external_is_map(tagged))
        return edge_call_invalid(call, "NodeMeta and TaggedAddresses must be objects of strings",
                                 NULL);
    (void)json_object_clear(draft->meta);
    (void)json_object_update(draft->meta, meta);
    edge_json_put(draft->extra, "Node", edge_json_text(node->name));
    edge_json_put(draft->extra, "ID", edge_json_text(id));
    edge_json_put(draft->extra, "Addresses", tagged ? json_incref(tagged) : json_object());
    return true;
}

static enum edge_verdict external_node(struct edge_call *call, const struct external *node)
{
    struct slice id = slice_text(CATALOG_NODE_ID);
    const struct catalog_instance *old = consul_live(call->edge, node->home, id);
    bool keeps = old && json_is_true(consul_field(node->json, "SkipNodeUpdate"));
    SCRATCH struct consul_draft draft;

    consul_draft_open(&draft, node->home, id, old ? &old->service : NULL);
    return keeps || external_describe(call, node, &draft) ? external_write(call, node, &draft)
                                                          : consul_draft_close(call, &draft, false);
}

/* The catalog API calls the name `Service`, and keeps checks outside the service. */
static enum edge_verdict external_service(struct edge_call *call, const struct external *node)
{
    json_t *given = consul_field(node->json, "Service"), *value;
    json_auto_t *json = json_object();
    SCRATCH struct consul_draft draft;
    struct service service;
    const char *name;

    (void)json_object_set(json, "Name", consul_field(given, "Service"));
    json_object_foreach (given, name, value) {
        if (value != consul_field(given, "Check") && value != consul_field(given, "Checks") &&
            value != consul_field(given, "Name"))
            (void)json_object_set(json, name, value);
    }
    if (!consul_record(call, json, node->home) || !service_read(call->op->service.record, &service))
        return VERDICT_FAULT;
    consul_draft_open(&draft, node->home, call->op->service.id, &service);
    return external_write(call, node, &draft);
}

/* Prepares the write for a check of a service that an earlier request has registered. */
static enum edge_verdict external_other(struct edge_call *call, const struct external *node,
                                        const json_t *check)
{
    struct slice id = external_owner(check);
    const struct catalog_instance *old = consul_live(call->edge, node->home, id);
    SCRATCH struct consul_draft draft;

    if (slice_equal(id, slice_text(CATALOG_NODE_ID)) || slice_equal(id, node->service))
        return VERDICT_LOCAL;
    if (!old)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "Missing service registration: the node has no service with the "
                               "ServiceID of a check");
    consul_draft_open(&draft, node->home, old->id, &old->service);
    return external_write(call, node, &draft);
}

/* Prepares the write of the first step from `*step` on that has one. */
static enum edge_verdict external_step(struct edge_call *call, const struct external *node,
                                       size_t *step)
{
    const json_t *check;

    if (*step == STEP_NODE)
        return external_node(call, node);
    if (*step == STEP_SERVICE && json_object_size(consul_field(node->json, "Service")) > 0)
        return external_service(call, node);
    for (*step += *step == STEP_SERVICE; (check = external_check(node, *step - STEP_CHECKS));
         ++*step) {
        enum edge_verdict verdict = external_other(call, node, check);

        if (verdict != VERDICT_LOCAL)
            return verdict;
    }
    return VERDICT_LOCAL;
}

/* Checks the form of a registration, and finds the id of its service. False: call->fault. */
static bool external_check_form(struct edge_call *call, struct external *node)
{
    const json_t *service = consul_field(node->json, "Service");
    const json_t *one = consul_field(node->json, "Check");
    const json_t *many = consul_field(node->json, "Checks");

    if (consul_node_find(call->edge, node->name))
        return edge_call_invalid(
            call, "Node is a peer; use /v1/agent/service/register at that peer", NULL);
    if ((service && !json_is_object(service)) || (one && !json_is_object(one)) ||
        (many && !json_is_array(many)) || json_array_size(many) > 2 * SERVICE_CHECKS_MAX)
        return edge_call_invalid(call,
                                 "Service and Check must be objects, and Checks a list of at "
                                 "most 32 objects",
                                 NULL);
    return consul_text(call, service, "ID", SERVICE_ID_MAX, &node->service) &&
           (node->service.size > 0 ||
            consul_text(call, service, "Service", SERVICE_NAME_MAX, &node->service));
}

static enum edge_verdict external_register(struct edge_call *call, struct consul_edit *edit,
                                           const json_t *json)
{
    enum edge_verdict verdict = VERDICT_OP;
    struct external node;

    if (!external_read(call, json, &node) || !external_check_form(call, &node))
        return VERDICT_FAULT;
    /* An invalid request must write nothing, so the first step tries all the others. */
    for (size_t step = STEP_SERVICE; edit->step == STEP_NODE && verdict == VERDICT_OP; step++)
        verdict = external_step(call, &node, &step);
    return verdict == VERDICT_FAULT ? verdict : external_step(call, &node, &edit->step);
}

enum edge_verdict consul_external_register(struct edge_call *call, struct slice body)
{
    return consul_edit(call, body, external_register);
}

/* --- deregistering */

/* Returns the next registration of a node to remove. The node record comes last. */
static const struct catalog_instance *external_next(const struct catalog *catalog, uint64_t home)
{
    for (uint32_t i = 0; i < catalog_count(catalog); i++)
        if (catalog_at(catalog, i)->home == home)
            return catalog_at(catalog, i);
    return catalog_node(catalog, home);
}

/* Finds a peer by its name. If only a peer that it has replaced has the service, that is meant. */
static const struct catalog_peer *external_peer(const struct edge *edge, struct slice name,
                                                struct slice service)
{
    const struct catalog_peer *found = consul_node_find(edge, name);

    for (uint32_t i = 0; found && i < catalog_peer_count(edge->config.catalog); i++) {
        const struct catalog_peer *peer = catalog_peer_at(edge->config.catalog, i);

        if (!peer->is_alive && label_equal(&peer->name, &found->name) &&
            consul_live(edge, peer->id8, service) && !consul_live(edge, found->id8, service))
            return peer;
    }
    return found;
}

static enum edge_verdict external_deregister(struct edge_call *call, struct consul_edit *edit,
                                             const json_t *json)
{
    const struct catalog_instance *old;
    const struct catalog_peer *peer;
    struct slice service, check;
    struct external node;

    if (!external_read(call, json, &node) ||
        !consul_text(call, json, "ServiceID", SERVICE_ID_MAX, &service) ||
        !consul_text(call, json, "CheckID", UINT8_MAX, &check))
        return VERDICT_FAULT;
    peer = external_peer(call->edge, node.name, service);
    if (peer && !catalog_node(call->edge->config.catalog, node.home))
        node.home = peer->id8;
    /* Consul's agent would register everything again, but here it would be lost. */
    if (peer && peer->is_alive && node.home == peer->id8 && service.size + check.size == 0)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "Node is a live peer; deregister its services by ServiceID");
    if (service.size == 0 && check.size > 0)
        return consul_edit_drop(call, node.home, check, SLICE_NONE);
    if (service.size == 0)
        old = external_next(call->edge->config.catalog, node.home);
    else if (edit->step > 0 || slice_equal(service, slice_text(CATALOG_NODE_ID)))
        old = NULL;
    else
        old = consul_live(call->edge, node.home, service);
    return old ? consul_edit_remove(call, old) : VERDICT_LOCAL;
}

enum edge_verdict consul_external_deregister(struct edge_call *call, struct slice body)
{
    return consul_edit(call, body, external_deregister);
}
