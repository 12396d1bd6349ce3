/* edge.c: what all connections of one peer share: settings, the date, the counters. */
#include <stdlib.h>
#include "api/edge_api.h"
#include "resp/edge_resp.h"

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
    struct edge *edge = calloc(1, sizeof *edge);
    struct writer writer;

    if (!edge)
        return NULL;
    edge->config = *config;
    edge_config_complete(&edge->config);
    if (edge->config.args_max == 0)
        edge->config.args_max = RESP_ARGS_MAX;
    list_init(&edge->redis);
    edge->slow_us = RESP_SLOW_US;
    edge->slow_max = RESP_SLOW_MAX;
    edge->put_counts = resp_counts_put;
    edge->find_command = resp_command_find;
    if (config->resp_notify)
        (void)resp_notify_read(slice_text(config->resp_notify), &edge->notify);
    edge->traces.slow_us = INSTANT_NEVER;
    prng_init(&edge->prng, config->seed);
    date_http(0, edge->date);
    writer = writer_over(edge->common, sizeof edge->common);
    write_slice(&writer, slice_text("\r\nX-Content-Type-Options: nosniff\r\nGossamer-Served-By: "));
    write_bytes(&writer, config->name.text, config->name.size);
    write_slice(&writer, slice_text("\r\n"));
    edge->common_size = writer.size;
    return edge;
}

void edge_delete(struct edge *edge)
{
    if (edge) {
        resp_scripts_close(edge);
        resp_slow_close(edge);
        free(edge->args);
    }
    for (unsigned i = 0; edge && i < RESP_CURSORS_MAX; i++)
        buffer_close(&edge->cursors[i].key);
    for (uint32_t i = 0; edge && i < edge->spare_count; i++) {
        struct edge_ring ring = {.slots = edge->spares[i].slots,
                                 .capacity = edge->spares[i].capacity};

        buffer_close(&edge->spares[i].input);
        buffer_close(&edge->spares[i].output);
        edge_ring_close(&ring);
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
    uint64_t wall_ms = wall_us / 1000;

    edge->clock.wall_us = wall_us;
    if (edge->wall_ms / 1000 != wall_ms / 1000)
        date_http(wall_ms, edge->date);
    edge->wall_ms = wall_ms;
    edge->script_work = 0;
    if (!edge->born_ms)
        edge->born_ms = wall_ms;
}
