/* edge_load.c: how busy services are, for whoever starts and stops their instances. What instances
 * say all peers know; requests are those of the proxy of the peer that is asked. */
#include "edge_service.h"

#include "hash.h"

struct service_load edge_load_of(const struct edge *edge, struct slice name, uint32_t *at)
{
    const struct catalog *catalog = edge->config.catalog;

    return catalog ? catalog_load_of(catalog, name, at)
                   : (struct service_load){.mean = LOAD_UNKNOWN};
}

json_t *edge_load_json(uint16_t load)
{
    return load == LOAD_UNKNOWN ? json_null() : json_integer(load);
}

struct edge_traffic edge_load_put(const struct edge *edge, const struct catalog_instance *instance,
                                  json_t *object)
{
    const struct edge_config *config = &edge->config;
    struct edge_traffic traffic = {0};

    if (config->traffic) {
        traffic = config->traffic(config->context, catalog_name(instance->home, instance->id));
        edge_json_put(object, "open_requests", json_integer(traffic.open));
        edge_json_put(object, "requests_per_second", json_integer(traffic.rate));
    }
    edge_json_put(object, "load", edge_load_json(instance->load));
    return traffic;
}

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
    struct service_load load = edge_load_of(edge, name, &at);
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
        traffic = edge_load_put(edge, instance, object);
        all.open += traffic.open;
        all.rate += traffic.rate;
        (void)json_array_append_new(instances, object);
    }
    edge_json_put(body, "name", edge_json_text(name));
    edge_json_put(body, "load", edge_load_json(load.mean));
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
    edge_json_reply(answer, 200, result, load_json(answer->edge, answer->slot->filter, NULL));
}

char *edge_load_text(const struct edge *edge, struct slice service, const char *band)
{
    json_t *body = load_json(edge, service, band);
    char *text = json_dumps(body, JSON_COMPACT);

    json_decref(body);
    return text;
}
