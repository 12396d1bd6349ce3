/* consul_health.c: /v1/health: instances with what their checks say, and the checks alone. */
#include "consul_entity.h"

#define CHECK_FIELDS(before)                                                                       \
    before "CheckID:s " before "Name:s " before "Node:s " before "Notes:s " before                 \
           "Output:s " before "ServiceID:s " before "ServiceName:s " before                        \
           "ServiceTags:l " before "Status:s " before "Type:s "

enum edge_verdict consul_health_one(struct edge_call *call)
{
    return consul_wait(call, true,
                       "Node.ID:s Node.Node:s Node.Address:s Node.Datacenter:s Node.Meta:m "
                       "Node.TaggedAddresses:m Service.ID:s Service.Service:s Service.Tags:l "
                       "Service.Address:s Service.Port:n Service.Meta:m Service.TaggedAddresses:m "
                       "Service.Weights.Passing:n Service.Weights.Warning:n "
                       "Service.EnableTagOverride:n Checks:l " CHECK_FIELDS("Checks."));
}

enum edge_verdict consul_checks_one(struct edge_call *call)
{
    return consul_wait(call, true, CHECK_FIELDS(""));
}

enum edge_verdict consul_checks_all(struct edge_call *call)
{
    return consul_wait(call, false, CHECK_FIELDS(""));
}

static json_t *health_entry(const struct edge *edge, const struct catalog_instance *instance)
{
    json_t *checks = json_array();

    consul_node_check(edge, instance->home, catalog_health(edge->config.catalog, instance), checks);
    consul_checks(edge, instance, checks);
    return EDGE_JSON({"Node", consul_node(edge, instance->home)},
                     {"Service", consul_service(edge, instance)}, {"Checks", checks});
}

void consul_health_reply(struct edge_answer *answer, const struct result *result)
{
    (void)result;
    consul_show(answer, consul_rows(answer, health_entry));
}

/* Takes over a list of checks; those that the filter fits go on. */
static void checks_keep(const struct edge_answer *answer, json_t *into, json_t *checks)
{
    json_t *check;
    size_t i;

    json_array_foreach (checks, i, check)
        consul_keep(answer, into, json_incref(check));
    json_decref(checks);
}

static json_t *checks_of(const struct edge *edge, const struct catalog_instance *instance)
{
    json_t *checks = json_array();

    consul_checks(edge, instance, checks);
    return checks;
}

/* The checks of one service. */
void consul_checks_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    struct slice name = consul_ask_of(answer->slot)->name;
    json_t *body = json_array();

    (void)result;
    for (uint32_t i = catalog_first(catalog, name); i < catalog_count(catalog); i++) {
        const struct catalog_instance *instance = catalog_at(catalog, i);

        if (service_name_compare(instance->service.name, name) != 0)
            break;
        if (consul_takes(answer, instance))
            checks_keep(answer, body, checks_of(answer->edge, instance));
    }
    consul_show(answer, body);
}

/* The checks of one peer and of all it has registered. */
static json_t *checks_at(const struct edge_answer *answer, uint64_t id8)
{
    const struct edge *edge = answer->edge;
    const struct catalog *catalog = edge->config.catalog;
    enum health best = HEALTH_CRITICAL;
    const struct catalog_peer *peer = catalog_peer(catalog, id8);
    json_t *checks = json_array();

    catalog_each (instance, catalog) {
        enum health health;

        if (instance->home != id8 || !edge_sees_service(answer->slot, instance->service.name))
            continue;
        health = catalog_health(catalog, instance);
        best = health > best ? health : best;
        consul_checks(edge, instance, checks);
    }
    if (!peer || !catalog_peer_is_hidden(catalog, peer))
        consul_node_check(edge, id8, best, checks);
    return checks;
}

/* Every check there is, or those in one state. */
void consul_state_reply(struct edge_answer *answer, const struct result *result)
{
    struct slice state = consul_ask_of(answer->slot)->name;
    json_t *body = json_array(), *all, *check;
    uint32_t at = 0;
    uint64_t home;
    size_t i;

    (void)result;
    while ((home = consul_home_next(answer->edge, &at, true))) {
        all = consul_home_matches(answer, home) ? checks_at(answer, home) : NULL;
        json_array_foreach (all, i, check) {
            const char *status = json_string_value(json_object_get(check, "Status"));

            if (slice_equal(state, slice_text("any")) || slice_equal(state, slice_text(status)))
                consul_keep(answer, body, json_incref(check));
        }
        json_decref(all);
    }
    consul_show(answer, body);
}

void consul_node_checks_reply(struct edge_answer *answer, const struct result *result)
{
    uint64_t home = consul_home_find(answer->edge, consul_ask_of(answer->slot)->name);
    json_t *body = json_array();

    (void)result;
    if (home)
        checks_keep(answer, body, checks_at(answer, home));
    consul_show(answer, body);
}
