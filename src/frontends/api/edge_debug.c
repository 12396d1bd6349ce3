/* edge_debug.c: what this peer knows of its own work, for whoever looks for a fault
 * (docs/how-to/troubleshoot.md#inspect-one-peer). */
#include "edge_api_impl.h"

static json_t *debug_body(const struct edge_answer *answer)
{
    return EDGE_JSON({"peer", edge_json_label(&answer->edge->config.name)});
}

void edge_debug_keys_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_hot = result->kind == OP_HOT;
    json_t *body = debug_body(answer);

    if (!is_hot)
        edge_json_put(body, "total", edge_json_number(result->found.total));
    edge_json_put(body, "keys", edge_found_keys(result->found.items, result->found.count, is_hot));
    edge_json_reply(answer, 200, result, body);
}

void edge_debug_gossip_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_gossip *gossip = result->gossip;
    json_t *body = debug_body(answer);

    edge_json_put(body, "incarnation", edge_json_number(gossip->incarnation));
    edge_json_put(body, "digest", edge_json_u64(gossip->digest));
    edge_json_put(body, "health", json_integer(gossip->health));
    edge_json_put(body, "health_max", json_integer(gossip->health_max));
    edge_json_put(body, "period_ms", edge_json_number(gossip->period_us / 1000));
    edge_json_put(body, "suspicion_ms", edge_json_number(gossip->suspicion_us / 1000));
    edge_json_put(body, "members", json_integer(gossip->members));
    edge_json_put(body, "live", json_integer(gossip->live));
    edge_json_put(body, "suspects", json_integer(gossip->suspects));
    edge_json_put(body, "news_queued", json_integer(gossip->news));
    edge_json_put(body, "probes_open", json_integer(gossip->probes));
    edge_json_put(body, "seeds", json_integer(gossip->seeds));
    edge_json_put(body, "seeds_silent", json_integer(gossip->seeds_silent));
    edge_json_put(body, "totals",
                  EDGE_JSON({"suspicions", edge_json_number(gossip->suspicions)},
                            {"refutations", edge_json_number(gossip->refutations)},
                            {"messages_in", edge_json_number(gossip->messages_in)},
                            {"messages_out", edge_json_number(gossip->messages_out)},
                            {"bytes_in", edge_json_number(gossip->bytes_in)},
                            {"bytes_out", edge_json_number(gossip->bytes_out)}));
    edge_json_reply(answer, 200, result, body);
}

/* --- connections */

struct debug_clients {
    json_t *list, *counts; /* `counts` has a number for each protocol */
    uint32_t count;
};

static void debug_client(void *visitor, const struct edge_client *client)
{
    const char *protocol =
        client->listener->routes && client->is_tls ? "https" : client->listener->scheme;
    struct debug_clients *clients = visitor;
    json_t *shown, *count = json_object_get(clients->counts, protocol);

    (void)json_integer_set(count, json_integer_value(count) + 1);
    if (clients->count++ >= CLIENTS_SHOWN_MAX)
        return;
    shown = json_object();
    edge_json_put(shown, "from",
                  client->from.family ? edge_json_address(&client->from) : json_string("unix"));
    edge_json_put(shown, "protocol", json_string(protocol));
    edge_json_put(shown, "age_s", edge_json_number(client->age_ms / 1000));
    edge_json_put(shown, "age_ms", edge_json_number(client->age_ms));
    edge_json_put(shown, "requests", edge_json_number(client->requests));
    edge_json_put(shown, "open", json_integer(client->open));
    edge_json_put(shown, "unread", edge_json_number(client->unread));
    edge_json_put(shown, "unsent", edge_json_number(client->unsent));
    edge_json_add(clients->list, shown);
}

void edge_debug_clients_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *config = &answer->edge->config;
    struct debug_clients clients = {.list = json_array(),
                                    .counts = json_pack("{s:i,s:i}", "http", 0, "https", 0)};
    json_t *body = debug_body(answer);

    for (uint32_t i = 0; i < answer->edge->listener_count; i++)
        edge_json_put(clients.counts, answer->edge->listeners[i].scheme, json_integer(0));
    if (config->clients)
        config->clients(config->context, debug_client, &clients);
    edge_json_put(body, "count", json_integer(clients.count));
    (void)json_object_update_new(body, clients.counts);
    edge_json_put(body, "connections", clients.list);
    edge_json_reply(answer, 200, result, body);
}
