/* consul_row.c: peers and instances as Consul's clients know them. What Gossamer does not have is
 * there and empty: many clients look into fields without asking. */
#include "consul_entity.h"

#include "hash.h"

enum health consul_health(const struct edge *edge, const struct catalog_instance *instance)
{
    return instance->flags & (SERVICE_HELD | SERVICE_DRAINING)
               ? HEALTH_CRITICAL
               : catalog_health(edge->config.catalog, instance);
}

/* --- peers */

/* "8f1c02d4-77aa-0b3e-0000-000000000000": a UUID, with as much of the ID as all peers know. */
json_t *consul_node_id(uint64_t id8)
{
    return json_sprintf("%08x-%04x-%04x-0000-000000000000", (unsigned)(id8 >> 32),
                        (unsigned)(id8 >> 16) & 0xffff, (unsigned)id8 & 0xffff);
}

/* Returns a field of the description of an external node, or NULL if `id8` is not such a node. */
static json_t *row_external(const struct edge *edge, uint64_t id8, const char *name)
{
    const struct catalog_instance *node = catalog_external(edge->config.catalog, id8);
    json_auto_t *extra = node ? consul_extra(&node->service) : NULL;

    return json_incref(json_object_get(extra, name));
}

json_t *consul_node_name(const struct edge *edge, uint64_t id8)
{
    const struct catalog_peer *peer = catalog_peer(edge->config.catalog, id8);
    json_t *name = row_external(edge, id8, "Node");

    return name                          ? name
           : peer && peer->name.size > 0 ? edge_json_label(&peer->name)
                                         : edge_json_u64(id8);
}

const struct catalog_peer *consul_node_find(const struct edge *edge, struct slice name)
{
    const struct catalog *catalog = edge->config.catalog;
    const struct catalog_peer *found = catalog_peer_named(catalog, name);

    for (uint32_t i = 0; !found && i < catalog_peer_count(catalog); i++) {
        json_auto_t *id = consul_node_id(catalog_peer_at(catalog, i)->id8);

        if (slice_equal(name, slice_text(json_string_value(id))))
            found = catalog_peer_at(catalog, i);
    }
    return found;
}

uint64_t consul_home_find(const struct edge *edge, struct slice name)
{
    const struct catalog_peer *peer = consul_node_find(edge, name);
    uint64_t home = catalog_external_home(name);

    return peer ? peer->id8 : catalog_external(edge->config.catalog, home) ? home : 0;
}

uint64_t consul_home_next(const struct edge *edge, uint32_t *at, bool with_hidden)
{
    const struct catalog *catalog = edge->config.catalog;
    uint32_t peers = catalog_peer_count(catalog);

    while (*at < peers) {
        const struct catalog_peer *peer = catalog_peer_at(catalog, (*at)++);

        if (with_hidden || !catalog_peer_is_hidden(catalog, peer))
            return peer->id8;
    }
    while (*at < peers + catalog_nodes(catalog)) {
        uint64_t home = catalog_node_at(catalog, (*at)++ - peers)->home;

        if (catalog_external(catalog, home))
            return home;
    }
    return 0;
}

/* Returns the metadata of a node. Only external nodes have any. */
static json_t *row_node_meta(const struct edge *edge, uint64_t id8)
{
    const struct catalog_instance *node = catalog_external(edge->config.catalog, id8);
    json_t *meta = node ? edge_json_pairs(node->service.meta) : json_object();

    (void)json_object_del(meta, CONSUL_EXTRA);
    return meta;
}

bool consul_home_matches(const struct edge_answer *answer, uint64_t home)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    json_auto_t *meta = ask->node_meta_count > 0 ? row_node_meta(answer->edge, home) : NULL;

    for (unsigned i = 0; i < ask->node_meta_count; i++) {
        struct slice wanted = ask->node_metas[i], name = text_split(&wanted, ':');
        const json_t *value = json_object_getn(meta, (const char *)name.data, name.size);

        if (!json_is_string(value) || !slice_equal(slice_text(json_string_value(value)), wanted))
            return false;
    }
    return true;
}

/* Fields of a peer or an external node, which a flat row has as well. */
static void row_peer(const struct edge *edge, uint64_t id8, json_t *row)
{
    const struct catalog_peer *peer = catalog_peer(edge->config.catalog, id8);
    const struct catalog_instance *node = catalog_external(edge->config.catalog, id8);
    json_t *address =
        node ? edge_json_text(node->service.address) : edge_json_host(peer ? &peer->address : NULL);
    json_t *tagged = node ? row_external(edge, id8, "Addresses")
                          : json_pack("{s:O,s:O}", "lan", address, "wan", address);

    edge_json_put(row, "ID", node ? row_external(edge, id8, "ID") : consul_node_id(id8));
    edge_json_put(row, "Node", consul_node_name(edge, id8));
    edge_json_put(row, "Address", address);
    edge_json_put(row, "Datacenter", json_string(edge->config.datacenter));
    edge_json_put(row, "TaggedAddresses", tagged);
}

json_t *consul_node(const struct edge *edge, uint64_t id8)
{
    json_t *row = json_object();

    row_peer(edge, id8, row);
    edge_json_put(row, "Meta", row_node_meta(edge, id8));
    return row;
}

/* --- instances */

json_t *consul_extra(const struct service *service)
{
    json_auto_t *meta = edge_json_pairs(service->meta);
    const char *text = json_string_value(json_object_get(meta, CONSUL_EXTRA));

    return text ? json_loads(text, 0, NULL) : NULL;
}

/* Returns the tagged addresses. As in Consul, an IP address is the default for two of them. */
static json_t *row_tagged(const struct service *service, json_t *extra)
{
    static const char *const names[2][2] = {{"lan_ipv4", "wan_ipv4"}, {"lan_ipv6", "wan_ipv6"}};
    json_t *tagged = json_object();
    struct address address;
    bool is_ip = address_parse_host(service->address, &address);

    for (size_t i = 0; is_ip && i < 2; i++)
        edge_json_put(tagged, names[address.family != 4][i],
                      json_pack("{s:o,s:i}", "Address", edge_json_text(service->address), "Port",
                                service->port));
    (void)json_object_update(tagged, json_object_get(extra, "TaggedAddresses"));
    return tagged;
}

/* Adds the metadata and the fields stored in it (consul_register.c), under these four names. */
static void row_meta(const struct service *service, const char *const names[4], json_t *row)
{
    json_auto_t *extra = consul_extra(service);
    json_t *meta = edge_json_pairs(service->meta);
    json_t *warning = json_object_get(extra, "Warning");

    (void)json_object_del(meta, CONSUL_EXTRA);
    edge_json_put(row, names[0], meta);
    edge_json_put(row, names[1], row_tagged(service, extra));
    edge_json_put(row, names[2],
                  json_pack("{s:i,s:I}", "Passing", service->weight, "Warning",
                            warning ? json_integer_value(warning) : service->weight > 0));
    edge_json_put(row, names[3],
                  json_boolean(json_is_true(json_object_get(extra, "EnableTagOverride"))));
}

static void row_indexes(const struct catalog_instance *instance, json_t *row)
{
    edge_json_put(row, "CreateIndex", edge_json_number(instance->created));
    edge_json_put(row, "ModifyIndex", edge_json_number(instance->changed));
}

json_t *consul_service(const struct edge *edge, const struct catalog_instance *instance)
{
    static const char *const names[] = {"Meta", "TaggedAddresses", "Weights", "EnableTagOverride"};
    const struct service *service = &instance->service;
    json_t *row = json_object();

    edge_json_put(row, "ID", edge_json_text(instance->id));
    edge_json_put(row, "Service", edge_json_text(service->name));
    edge_json_put(row, "Tags", edge_json_tags(service->tags));
    edge_json_put(row, "Address", edge_json_text(service->address));
    edge_json_put(row, "Port", json_integer(service->port));
    row_meta(service, names, row);
    edge_json_put(row, "Datacenter", json_string(edge->config.datacenter));
    row_indexes(instance, row);
    return row;
}

json_t *consul_flat(const struct edge *edge, const struct catalog_instance *instance)
{
    static const char *const names[] = {"ServiceMeta", "ServiceTaggedAddresses", "ServiceWeights",
                                        "ServiceEnableTagOverride"};
    const struct service *service = &instance->service;
    json_t *row = json_object();

    row_peer(edge, instance->home, row);
    edge_json_put(row, "NodeMeta", row_node_meta(edge, instance->home));
    edge_json_put(row, "ServiceKind", json_string(""));
    edge_json_put(row, "ServiceID", edge_json_text(instance->id));
    edge_json_put(row, "ServiceName", edge_json_text(service->name));
    edge_json_put(row, "ServiceTags", edge_json_tags(service->tags));
    edge_json_put(row, "ServiceAddress", edge_json_text(service->address));
    edge_json_put(row, "ServicePort", json_integer(service->port));
    row_meta(service, names, row);
    row_indexes(instance, row);
    return row;
}
