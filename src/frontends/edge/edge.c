/* edge.c: the table of listeners, and the life of a peer's front end. */
#include <stdlib.h>
#include "conn/edge_conn.h"

extern const struct edge_protocol http_protocol;
#define LISTENER(NAME, text, symbol, ...) extern const struct edge_protocol symbol;
#define HTTP_LISTENER(NAME, text, symbol, ...) extern const struct edge_routes symbol;
#include "listeners.def"
#undef LISTENER
#undef HTTP_LISTENER

static const char HTTP_PLAINTEXT_ERROR[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n"
                                           "Content-Type: text/plain\r\nContent-Length: 35\r\n\r\n"
                                           "This port speaks TLS: use https://\n";

static const struct edge_listener LISTENERS[LISTENER_COUNT] = {
#define LISTENER(NAME, text, symbol, ...) {.name = text, .protocol = &symbol, __VA_ARGS__},
#define HTTP_LISTENER(NAME, text, symbol, ...)                                                     \
    LISTENER(NAME, text, http_protocol, .routes = &symbol, .scheme = "http",                       \
             .plaintext_error = HTTP_PLAINTEXT_ERROR, __VA_ARGS__)
#include "listeners.def"
#undef LISTENER
#undef HTTP_LISTENER
};

const struct edge_listener *edge_listener(enum edge_listener_id id)
{
    ensure(id < LISTENER_COUNT);
    return &LISTENERS[id];
}

static void edge_config_complete(struct edge_config *config)
{
    if (!config->header_timeout_us)
        config->header_timeout_us = INSTANT_S(10);
    if (!config->idle_timeout_us)
        config->idle_timeout_us = INSTANT_S(60);
    if (!config->write_timeout_us)
        config->write_timeout_us = INSTANT_S(30);
    if (!config->pipeline_max || config->pipeline_max > EDGE_PIPELINE_MAX)
        config->pipeline_max = EDGE_PIPELINE_MAX;
    if (config->value_max > VALUE_SIZE_MAX)
        config->value_max = VALUE_SIZE_MAX;
    if (!config->args_max)
        config->args_max = RESP_ARGS_MAX;
    if (!config->resp_ns)
        config->resp_ns = "default";
    if (!config->etcd_ns)
        config->etcd_ns = "etcd";
    if (!config->datacenter)
        config->datacenter = "dc1";
    if (!config->version)
        config->version = "unknown";
}

struct edge *edge_new(const struct edge_config *config)
{
    struct edge *edge = calloc(1, sizeof *edge + LISTENER_COUNT * sizeof edge->states[0]);

    if (!edge)
        return NULL;
    edge->config = *config;
    edge_config_complete(&edge->config);
    if (edge_auth_has_admin(config)) {
        struct token admin = {0};

        token_hash(slice_text(config->admin_token), admin.hash);
        edge->admin_id = token_id(&admin);
    }
    prng_init(&edge->prng, config->seed);
    edge->listeners = LISTENERS;
    edge->listener_count = LISTENER_COUNT;
    for (unsigned i = 0; i < LISTENER_COUNT; i++) {
        const struct edge_protocol *protocol = LISTENERS[i].protocol;

        if (protocol->start && !(edge->states[i] = protocol->start(edge, &LISTENERS[i]))) {
            edge_delete(edge);
            return NULL;
        }
    }
    return edge;
}

void edge_delete(struct edge *edge)
{
    if (!edge)
        return;
    for (unsigned i = 0; i < LISTENER_COUNT; i++) {
        if (edge->states[i] && LISTENERS[i].protocol->stop)
            LISTENERS[i].protocol->stop(edge);
        free(edge->states[i]);
    }
    edge_audit_close(edge);
    for (uint32_t i = 0; i < edge->spare_count; i++) {
        buffer_close(&edge->spares[i].input);
        buffer_close(&edge->spares[i].output);
        edge_ring_close(&edge->spares[i].ring);
    }
    free(edge);
}

void edge_leave(struct edge *edge)
{
    edge->is_leaving = true;
}

void edge_set_wall(struct edge *edge, uint64_t wall_ms)
{
    edge_set_wall_us(edge, wall_ms * 1000);
}

void edge_set_wall_us(struct edge *edge, uint64_t wall_us)
{
    if (edge->born_ms && wall_us / 1000 > edge->wall_ms)
        edge->uptime_ms += wall_us / 1000 - edge->wall_ms;
    edge->wall_us = wall_us;
    edge->wall_ms = wall_us / 1000;
    if (!edge->born_ms)
        edge->born_ms = edge->wall_ms;
}

void edge_set_wall_status(struct edge *edge, enum status status, uint64_t own_ms)
{
    edge->wall_status = status;
    edge->unconfirmed_ms = status == STATUS_OK ? 0 : own_ms;
}
