/* consul_check.c: what is known of an instance, as checks. Clients that look at checks one by one
 * (Fabio does) must come to the same end as those that ask with ?passing:
 *
 *   _service_maintenance:ID   it is held or drains
 *   serfHealth                its peer lives, or others look after the instance meanwhile
 *   service:ID                what its checks say; without any, that nobody can tell any more */
#include "consul_entity.h"

struct check_row {
    struct slice id, name, notes, output;
    enum health health;
    const char *type;
};

/* The end of an output may be cut within a character. */
static json_t *check_output(struct slice text)
{
    for (size_t cut = 0; cut < 4 && cut < text.size; cut++) {
        json_t *json = json_stringn((const char *)text.data, text.size - cut);

        if (json)
            return json;
    }
    return json_string(text.size ? "(binary output)" : "");
}

/* `instance` is a node record for the checks of a node, and NULL for serfHealth. */
static json_t *check_json(const struct edge *edge, uint64_t home,
                          const struct catalog_instance *instance, const struct check_row *check)
{
    const struct catalog_instance *service =
        instance == catalog_node(edge->config.catalog, home) ? NULL : instance;
    json_t *row = json_object();

    edge_json_put(row, "Node", consul_node_name(edge, home));
    edge_json_put(row, "CheckID", edge_json_text(check->id));
    edge_json_put(row, "Name", edge_json_text(check->name));
    edge_json_put(row, "Status", json_string(health_text(check->health)));
    edge_json_put(row, "Notes", edge_json_text(check->notes));
    edge_json_put(row, "Output", check_output(check->output));
    edge_json_put(row, "ServiceID", edge_json_text(service ? service->id : SLICE_NONE));
    edge_json_put(row, "ServiceName", edge_json_text(service ? service->service.name : SLICE_NONE));
    edge_json_put(row, "ServiceTags",
                  service ? edge_json_tags(service->service.tags) : json_array());
    edge_json_put(row, "Type", json_string(check->type));
    edge_json_put(row, "Definition", json_object());
    edge_json_put(row, "CreateIndex", edge_json_number(instance ? instance->created : 1));
    edge_json_put(row, "ModifyIndex", edge_json_number(instance ? instance->changed : 1));
    return row;
}

/* A check that the catalog does not have: its id is `prefix` and that of the instance. */
static json_t *check_made(const struct edge *edge, const struct catalog_instance *instance,
                          const char *prefix, struct check_row *check)
{
    uint8_t id[SERVICE_ID_MAX + 32];
    struct writer out = writer_over(id, sizeof id);

    write_slice(&out, slice_text(prefix));
    write_slice(&out, instance->id);
    check->id = writer_done(&out);
    check->health = HEALTH_CRITICAL;
    check->type = "";
    return check_json(edge, instance->home, instance, check);
}

void consul_checks(const struct edge *edge, const struct catalog_instance *instance, json_t *into)
{
    static const char *const types[] = {
        [CHECK_TTL] = "ttl", [CHECK_TCP] = "tcp", [CHECK_HTTP] = "http", [CHECK_GRPC] = "grpc"};
    const struct catalog *catalog = edge->config.catalog;
    const struct catalog_peer *peer = catalog_peer(catalog, instance->home);
    bool is_external = catalog_external(catalog, instance->home);
    struct reader in = reader_over(instance->service.checks);
    json_auto_t *extra = consul_extra(&instance->service);
    json_t *notes = json_object_get(extra, "Notes");
    struct service_check check;

    if (instance->flags & (SERVICE_HELD | SERVICE_DRAINING)) {
        struct check_row row = {.name = slice_text("Service Maintenance Mode"),
                                .notes = instance->reason,
                                .output = slice_text(instance->flags & SERVICE_HELD
                                                         ? "the instance is in maintenance"
                                                         : "the instance is draining")};

        edge_json_add(into, check_made(edge, instance, "_service_maintenance:", &row));
    }
    if (instance->service.checks.size == 0 && !(peer && peer->is_alive) && !is_external &&
        instance != catalog_node(catalog, instance->home) && !(instance->flags & SERVICE_HELD)) {
        struct check_row row = {.name = slice_text("Service without checks"),
                                .output =
                                    slice_text("the instance's peer is dead, and the instance has "
                                               "no check that other peers could run")};

        edge_json_add(into, check_made(edge, instance, "service:", &row));
    }
    while (service_check_next(&in, &check)) {
        struct check_row row = {
            .id = check.id, .name = check.name, .type = is_external ? "" : types[check.kind]};
        const json_t *note = json_object_getn(notes, (const char *)check.id.data, check.id.size);

        row.notes = edge_json_slice(note);
        row.health = catalog_check_health(catalog, instance, &check, &row.output);
        edge_json_add(into, check_json(edge, instance->home, instance, &row));
    }
}

void consul_node_check(const struct edge *edge, uint64_t id8, enum health health, json_t *into)
{
    const struct catalog_peer *peer = catalog_peer(edge->config.catalog, id8);
    const struct catalog_instance *node = catalog_node(edge->config.catalog, id8);
    bool is_alive = peer && peer->is_alive;
    struct check_row row = {.id = slice_text("serfHealth"),
                            .name = slice_text("Serf Health Status"),
                            .health = is_alive || health > HEALTH_CRITICAL ? HEALTH_PASSING
                                                                           : HEALTH_CRITICAL,
                            .type = ""};

    row.output = slice_text(is_alive ? "the peer is alive"
                            : row.health == HEALTH_PASSING
                                ? "the peer is dead; other peers check its services"
                                : "the peer is dead");
    if (!catalog_external(edge->config.catalog, id8))
        edge_json_add(into, check_json(edge, id8, NULL, &row));
    if (node)
        consul_checks(edge, node, into);
}
