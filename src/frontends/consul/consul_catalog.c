/* consul_catalog.c: /v1/catalog: services and peers, whatever their health. */
#include "consul_entity.h"

static const char flat_fields[] =
    "ID:s Node:s Address:s Datacenter:s TaggedAddresses:m NodeMeta:m ServiceKind:s ServiceID:s "
    "ServiceName:s ServiceTags:l ServiceAddress:s ServicePort:n ServiceMeta:m "
    "ServiceTaggedAddresses:m ServiceWeights.Passing:n ServiceWeights.Warning:n "
    "ServiceEnableTagOverride:n";

enum edge_verdict consul_catalog_all(struct edge_call *call)
{
    return consul_wait(call, false, flat_fields);
}

enum edge_verdict consul_catalog_one(struct edge_call *call)
{
    return consul_wait(call, true, flat_fields);
}

enum edge_verdict consul_nodes_all(struct edge_call *call)
{
    return consul_wait(call, false, "ID:s Node:s Address:s Datacenter:s TaggedAddresses:m Meta:m");
}

enum edge_verdict consul_node_one(struct edge_call *call)
{
    return consul_wait(call, false,
                       "ID:s Service:s Tags:l Address:s Port:n Meta:m TaggedAddresses:m "
                       "Weights.Passing:n Weights.Warning:n EnableTagOverride:n");
}

/* Adds tags that are not in the list yet. */
static void services_merge(json_t *known, const json_t *tags)
{
    const json_t *tag, *other;
    size_t i, k;

    json_array_foreach (tags, i, tag) {
        bool is_known = false;

        json_array_foreach (known, k, other)
            is_known |= json_equal(tag, other);
        if (!is_known)
            (void)json_array_append(known, (json_t *)tag);
    }
}

/* {"web": ["v1", "v2"]}: each service with the tags of all its instances. */
void consul_services_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    struct slice last = SLICE_NONE;
    json_t *body = json_object(), *tags = NULL;

    (void)result;
    catalog_each (instance, catalog) {
        const struct service *service = &instance->service;
        json_auto_t *kept = json_array();

        if (edge_sees_service(answer->slot, service->name) && consul_takes(answer, instance))
            consul_keep(answer, kept, consul_flat(answer->edge, instance));
        if (json_array_size(kept) > 0) {
            if (last.size == 0 || service_name_compare(last, service->name) != 0) {
                last = service->name;
                (void)json_object_setn_new(body, (const char *)last.data, last.size,
                                           tags = json_array());
            }
            services_merge(tags, json_object_get(json_array_get(kept, 0), "ServiceTags"));
        }
    }
    consul_show(answer, body);
}

void consul_service_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    consul_show(answer, consul_rows(answer, consul_flat));
}

void consul_nodes_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    consul_show(answer, consul_nodes(answer));
}

/* {"Node": {..}, "Services": {"web-1": {..}}}, or null for an unknown node, as in Consul. */
void consul_node_reply(struct edge_answer *answer, const struct result *result)
{
    uint64_t home = consul_home_find(answer->edge, consul_ask_of(answer->slot)->name);

    (void)result;
    if (home)
        consul_show(answer, json_pack("{s:o,s:o}", "Node", consul_node(answer->edge, home),
                                      "Services", consul_services_of(answer, home)));
    else
        consul_reply_text(answer, consul_index(answer, SLICE_NONE), slice_text("null\n"));
}

/* The same with a list of services. Both fields are null for an unknown node. */
void consul_node_services_reply(struct edge_answer *answer, const struct result *result)
{
    uint64_t home = consul_home_find(answer->edge, consul_ask_of(answer->slot)->name);
    json_auto_t *services = home ? consul_services_of(answer, home) : NULL;
    json_t *list = home ? json_array() : json_null(), *service;
    const char *id;

    (void)result;
    json_object_foreach (services, id, service)
        (void)json_array_append(list, service);
    consul_show(answer,
                json_pack("{s:o,s:o}", "Node", home ? consul_node(answer->edge, home) : json_null(),
                          "Services", list));
}

void consul_datacenters_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    consul_show(answer, json_pack("[o]", json_string(answer->edge->config.datacenter)));
}
