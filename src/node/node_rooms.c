/* node_rooms.c: allocates all that a node ever needs, from the capacities in its configuration. */
#include <stdlib.h>

#include "node_room.h"
#include "rebalance/node_move.h"
#include "query/node_sql.h"
#include "paxos/node_strong.h"
#include "redis.h"

#define SUBSYSTEM(id, name) extern const struct node_subsystem node_##name##_subsystem;
#include "node_subsystems.def"

static const struct node_subsystem *const subsystems[SUBSYSTEM_COUNT] = {
#define SUBSYSTEM(id, name) &node_##name##_subsystem,
#include "node_subsystems.def"
};

static const struct node_above above = {.propose = node_strong_propose,
                                        .run_direct = node_direct_begin,
                                        .accept = node_strong_loaded,
                                        .proposer = node_strong_proposer,
                                        .take_over = node_strong_take_over,
                                        .prepare_record = node_strong_prepare_record,
                                        .await_txns = node_txn_await,
                                        .log_delays = node_log_delays,
                                        .log_vouch = node_log_vouch,
                                        .log_holds_reply = node_log_holds_reply,
                                        .index_rows = node_index_rows,
                                        .ask = node_ask,
                                        .message = node_message,
                                        .guest_came = node_invite_shown};

#define SERIAL_SHIFT 24 /* 40 bits drawn leave 500 years at 65,000 requests a second */

/* Makes our signed self record for swim. */
static size_t rooms_sign(void *context, uint64_t incarnation, uint16_t flags, uint8_t *into,
                         struct self_record *record)
{
    struct node *node = context;
    struct writer out = writer_over(into, SELF_RECORD_SIZE_MAX);

    *record =
        (struct self_record){.incarnation = incarnation,
                             .boot_counter = node->boot_counter,
                             .actor = node->actor,
                             .epoch = node->epoch,
                             .overtaken = record->overtaken,
                             .flags = (uint16_t)(flags | (record->overtaken ? SELF_OVERTAKES : 0) |
                                                 (node->is_full ? SELF_FULL : 0) |
                                                 (node->is_out_of_reserve ? SELF_NO_RESERVE : 0) |
                                                 (node_has_lost_rows(node) ? SELF_LOST_ROWS : 0)),
                             .protocol_min = 1,
                             .protocol_max = 1,
                             .address_count = node->config.address_count,
                             .http_port = node->config.http_port,
                             .name = node->config.name,
                             .host = node->config.host,
                             .zone = node->config.zone,
                             .tags = node->config.tags,
                             .features = node->config.features};
    memcpy(record->public_key, node->config.identity->public_key, PUBLIC_KEY_SIZE);
    memcpy(record->addresses, node->config.addresses, sizeof(record->addresses));
    ensure(wire_self_encode(record, node->keyring.cluster_id, &out) == STATUS_OK);
    seal_record_sign(node->config.identity, writer_done(&out), into + out.size);
    return out.size + SIGNATURE_SIZE;
}

/* The rooms that exist before the cluster is known. */
static bool rooms_protocol(struct node *node)
{
    const struct node_config *config = &node->config;
    struct seal_config seal = {.identity = config->identity,
                               .keyring = &node->keyring,
                               .epoch = node->epoch,
                               .peers_max = config->members_max * 2,
                               .entropy = node->ports.entropy};
    struct swim_config swim = {.self = config->identity->id,
                               .profile = config->profile,
                               .members_max = config->members_max,
                               .prng_seed = node_random(node),
                               .emit = node_swim_emit,
                               .is_missed = node_gone_is_missed,
                               .sign = rooms_sign,
                               .context = node};
    struct kad_config kad = {.self = config->identity->id,
                             .seed = node_random(node),
                             .emit = node_kad_emit,
                             .is_watched = node_overlay_is_watched,
                             .context = node};
    struct quorum_config quorum = {.operations_max = config->operations_max,
                                   .emit = node_quorum_emit,
                                   .may_ask = node_quorum_may_ask,
                                   .ended = node_quorum_ended,
                                   .context = node};
    struct balance_config balance = {.peers_max = config->members_max,
                                     .hedge_percent = config->hedge_percent,
                                     .retry_percent = config->retry_percent};

    node->seal = seal_new(&seal);
    node->swim = swim_new(&swim);
    node->kad = kad_new(&kad);
    node->quorum = quorum_new(&quorum);
    node->balance = balance_new(&balance);
    return node->seal && node->swim && node->kad && node->quorum && node->balance;
}

static bool rooms_config_is_sound(const struct node_config *config)
{
    return config->identity && config->keyring && config->tables && config->address_count >= 1 &&
           config->address_count <= SELF_ADDRESSES_MAX && config->members_max >= 2 &&
           config->operations_max >= 1 && config->links_max >= 2 && config->replicas >= 1 &&
           config->replicas <= REPLICAS_MAX && config->partition_bits >= 1 &&
           config->partition_bits <= PARTITION_BITS_MAX && config->seeds;
}

enum status node_new(struct node **made, const struct node_config *config,
                     const struct node_ports *ports)
{
    struct node *node;

    *made = NULL;
    if (!rooms_config_is_sound(config))
        return STATUS_BAD;
    node = calloc(1, sizeof(*node));
    if (!node)
        return STATUS_MEMORY;
    node->config = *config;
    if (node->config.balance == BALANCE_DEFAULT)
        node->config.balance = BALANCE_HCL;
    node->ports = *ports;
    node->handlers = node_task_handlers;
    node->above = &above;
    node->value_type = &redis_value_type;
    node->keyring = *config->keyring;
    node->self = id_prefix(&config->identity->id);
    node->epoch = node_random(node);
    node->serial = node->epoch >> SERIAL_SHIFT;
    prng_init(&node->prng, node_random(node));
    node->tokens = tokens_new();
    /* A blocked client parks three tasks, and NODE_WAITS_MAX is 1.5 times the usual operations_max.
     */
    if (!node->tokens ||
        pool_init(&node->tasks, sizeof(struct node_task),
                  node_tasks_max(node) + config->operations_max * 9 / 2) != STATUS_OK ||
        heap_init(&node->timers, node->tasks.capacity + config->links_max + 2 * SUBSYSTEM_COUNT) !=
            STATUS_OK ||
        !node_subsystems_open(node, subsystems) || !rooms_protocol(node)) {
        node_delete(node);
        return STATUS_MEMORY;
    }
    *made = node;
    return STATUS_OK;
}

void node_delete(struct node *node)
{
    if (!node)
        return;
    while (node->timers.count > 0) /* some are freed below, before others are removed */
        heap_remove(&node->timers, node->timers.nodes[node->timers.count - 1]);
    for (uint32_t i = 0; i < node->tasks.capacity; i++)
        if (((struct node_task *)pool_at(&node->tasks, i))->id != 0)
            node_task_free(pool_at(&node->tasks, i));
    node_subsystems_close(node);
    swim_delete(node->swim);
    kad_delete(node->kad);
    quorum_delete(node->quorum);
    balance_delete(node->balance);
    place_delete(node->place);
    place_spaces_delete(node->spaces);
    tokens_delete(node->tokens);
    sync_delete(node->sync);
    seal_delete(node->seal);
    pool_close(&node->tasks);
    heap_close(&node->timers);
    free(node);
}
