/* node_query.c: questions about the peer and the cluster, answered from what this node knows. */
#include "node_admin_impl.h"
#include "repair/node_repair.h"

void node_query_self(struct node *node, const struct op *op, struct result *result)
{
    struct result_self *self = effects_alloc(node->fx, sizeof(*self));
    const struct place_record *place = node->place ? place_find(node->place, node->self) : NULL;

    (void)op;
    *self = (struct result_self){.id = *node_self(node),
                                 .name = node->config.name,
                                 .host = node->config.host,
                                 .zone = node->config.zone,
                                 .place_state = (uint8_t)node_place_state(node),
                                 .weight = place ? place->weight : node->config.weight,
                                 .mesh = node->config.addresses[0],
                                 .http_port = node->config.http_port,
                                 .incarnation = node_own_incarnation(node),
                                 .uptime_s = (node->now - node->started) / 1000000u,
                                 .keys = node->keys - node_audit_keys(node),
                                 .bytes = node->bytes,
                                 .is_read_only = node->is_read_only || node->is_full,
                                 .is_recovering = node->is_recovering,
                                 .is_draining = node->is_draining,
                                 .is_ready = node_is_ready(node),
                                 .blocked = node_blocked_count(node)};
    if (node->is_founded)
        self->founding_id = node->founding.stamp ^ id_prefix(&node->founding.founder);
    memcpy(self->cluster_id, node->keyring.cluster_id, CLUSTER_ID_SIZE);
    result->view.self = self;
}

void node_query_status(struct node *node, const struct op *op, struct result *result)
{
    (void)op;
    node_query_cluster(node, result);
    (void)node_metrics(node); /* brought up to date for whoever asks the driver for them */
}

void node_query_ready(struct node *node, const struct op *op, struct result *result)
{
    node_query_self(node, op, result);
    node_query_cluster(node, result);
    if (!node_is_ready(node) || node->is_draining)
        result->status = STATUS_NOT_READY;
    else if (result->view.cluster->partitions_unavailable > 0)
        result->status = STATUS_UNREACHABLE;
}
