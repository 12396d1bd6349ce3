/* node_rooms.c: allocates all that a node ever needs, from the capacities in its configuration. */
#include <stdlib.h>

#include "node_room.h"
#include "quota/node_quota.h"
#include "watch/node_watch.h"
#include "channel/node_channel.h"
#include "hint/node_hint.h"
#include "history/node_history.h"
#include "gc/node_gc.h"
#include "repair/node_repair.h"
#include "move/node_move.h"
#include "keys/node_keys.h"
#include "request/node_request.h"
#include "bulk/node_bulk.h"
#include "rollback/node_rollback.h"
#include "admin/node_admin.h"
#include "sql/node_sql.h"
#include "strong/node_strong.h"
#include "service/node_service.h"
#include "redis.h"

#define SERIAL_SHIFT 24 /* 40 bits drawn leave 500 years at 65,000 requests a second */

/* Makes our signed self record for swim. */
static size_t rooms_sign(void *context, uint64_t incarnation, uint16_t flags, uint8_t *into,
                         struct self_record *record)
{
    struct node *node = context;
    struct writer out = writer_over(into, SELF_RECORD_SIZE_MAX);

    *record = (struct self_record){
        .incarnation = incarnation,
        .boot_counter = node->boot_counter,
        .actor = node->actor,
        .epoch = node->epoch,
        .flags = (uint16_t)(flags | (node_full_is(node) ? SELF_FULL : 0) |
                            (node->is_out_of_reserve ? SELF_NO_RESERVE : 0) |
                            (node->has_lost_rows ? SELF_LOST_ROWS : 0)),
        .protocol_min = 1,
        .protocol_max = 1,
        .address_count = node->config.address_count,
        .http_port = node->config.http_port,
        .name = node->config.name,
        .host = node->config.host,
        .zone = node->config.zone,
        .tags = node->config.tags,
        .features = RELEASE_PREVIOUS | RELEASE_CURRENT | node->config.features};
    memcpy(record->public_key, node->config.identity->public_key, PUBLIC_KEY_SIZE);
    memcpy(record->addresses, node->config.addresses, sizeof(record->addresses));
    ensure(wire_self_encode(record, node->keyring.cluster_id, &out) == STATUS_OK);
    seal_record_sign(node->config.identity, writer_done(&out), into + out.size);
    return out.size + SIGNATURE_SIZE;
}

static uint64_t rooms_random(struct node *node)
{
    uint64_t value;

    node->ports.entropy.fill(node->ports.entropy.context, &value, sizeof(value));
    return value;
}

/* Tables and pools. */
static bool rooms_pools(struct node *node)
{
    const struct node_config *config = &node->config;
    uint32_t peers = config->members_max * 2, tasks = config->operations_max * 2;
    uint8_t seed[HASH_SEED_SIZE];

    node->ports.entropy.fill(node->ports.entropy.context, seed, sizeof(seed));
    map_init(&node->link_by_id, config->links_max, seed);
    map_init(&node->read_by_key, tasks, seed);
    map_init(&node->peer_by_id, peers, seed);
    node->pending = store_pending_new(tasks + GC_ROUNDS_MAX * GC_CHUNK_ROWS);
    map_init(&node->quarantined, NODE_QUARANTINED_MAX, seed);
    node_channels_open(node, seed);
    list_init(&node->quarantine->rows);
    return node->pending && node_cache_open(node, bytes_load_u64(seed)) &&
           pool_init(&node->links, sizeof(struct node_link), config->links_max) == STATUS_OK &&
           pool_init(&node->tasks, sizeof(struct node_task), tasks) == STATUS_OK &&
           pool_init(&node->writes, sizeof(struct node_write), tasks) == STATUS_OK &&
           pool_init(&node->reads, sizeof(struct node_read), tasks) == STATUS_OK &&
           pool_init(&node->quarantine->pool, sizeof(struct node_quarantined),
                     NODE_QUARANTINED_MAX) == STATUS_OK &&
           pool_init(&node->peers, sizeof(struct node_peer), peers) == STATUS_OK &&
           heap_init(&node->timers, tasks + config->links_max + 26) == STATUS_OK;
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
                               .prng_seed = rooms_random(node),
                               .emit = node_swim_emit,
                               .is_missed = node_gone_is_missed,
                               .sign = rooms_sign,
                               .context = node};
    struct kad_config kad = {.self = config->identity->id,
                             .seed = rooms_random(node),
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

/* The rooms that need the founding record: placement and comparison. False: no memory. */
bool node_rooms_found(struct node *node)
{
    struct place_config place = node_place_config(node);
    struct sync_config sync = {.rounds_max = 4,
                               .serves_max = 8,
                               .round_timeout_us = INSTANT_S(10),
                               .emit = node_sync_emit,
                               .is_shared = node_sync_shares,
                               .is_offered = node_handoff_offers,
                               .context = node};

    memcpy(sync.seed, node->founding.hash_seed, HASH_SEED_SIZE);
    node_quarantine_reset(node);
    node_recount_reset(node);
    place.cell = (struct place_cell){0}; /* it is another cluster, or we shall hear */
    place_delete(node->place);
    place_spaces_delete(node->spaces);
    sync_delete(node->sync);
    node_gc_delete(node);
    node_hints_delete(node);
    free(node->pulled);
    free(node->given);
    node->place = place_new(&place);
    node->spaces = place_spaces_new(node->founding.hash_seed);
    if (!node->place)
        return false;
    sync.partitions = place_partition_max(node->place);
    node->sync = sync_new(&sync);
    node->pulled = calloc(sync.partitions, sizeof(*node->pulled));
    node->given = calloc(sync.partitions, sizeof(*node->given));
    free(node->owed->owners);
    node->owed->owners = calloc(sync.partitions, sizeof(*node->owed->owners));
    node->marks_layout = 0;
    if (!node->spaces || !node->sync || !node->pulled || !node->given || !node->owed->owners ||
        !node_gc_new(node) || !node_hints_new(node))
        return false;
    sync_use(node->sync, place_partition_count(node->place));
    node->classes = 0;
    node_cell_follow(node);
    return true;
}

static bool rooms_config_is_sound(const struct node_config *config)
{
    return config->identity && config->keyring && config->tables && config->address_count >= 1 &&
           config->address_count <= SELF_ADDRESSES_MAX && config->members_max >= 2 &&
           config->operations_max >= 1 && config->links_max >= 2 && config->replicas >= 1 &&
           config->replicas <= REPLICAS_MAX && config->partition_bits >= 1 &&
           config->partition_bits <= PARTITION_BITS_MAX && config->seeds;
}

/* A node and what its folders keep, in one piece of memory. */
struct node_whole {
    struct node node; /* first: it is freed as the whole */
    struct node_watches watches;
    struct node_scrub scrub;
    struct node_quarantine quarantine;
    struct node_recount recount;
    struct node_conflicts conflicts;
    struct node_sizes sizes;
    struct node_handoffs handoffs;
    struct node_misplaced misplaced;
    struct node_owed owed;
    struct node_sequence sequence;
    struct node_take takes[SYNC_ROUNDS_MAX];
    struct node_batch batches[NODE_BATCHES_MAX];
    struct node_forget forget;
    struct node_keys key_state;
    struct node_found found[NODE_FOUND_MAX];
    struct node_group groups[NODE_GROUPS_MAX];
    struct node_jobs jobs;
    struct node_services services;
    struct node_erase erase;
    struct node_erase_queue erase_queue;
    struct node_availability availability;
    struct node_copies copies;
    struct node_pace pace;
    struct node_watchers watchers;
    struct node_channels channels;
    struct node_events events;
    struct node_hot hot;
};

static struct node *rooms_new(void)
{
    struct node_whole *whole = calloc(1, sizeof(*whole));
    struct node *node = whole ? &whole->node : NULL;

    if (!node)
        return NULL;
    node->watches = &whole->watches;
    node->scrub = &whole->scrub;
    node->quarantine = &whole->quarantine;
    node->recount = &whole->recount;
    node->conflicts = &whole->conflicts;
    node->sizes = &whole->sizes;
    node->handoffs = &whole->handoffs;
    node->misplaced = &whole->misplaced;
    node->owed = &whole->owed;
    node->sequence = &whole->sequence;
    node->takes = whole->takes;
    node->batches = whole->batches;
    node->forget = &whole->forget;
    node->key_state = &whole->key_state;
    node->found = whole->found;
    node->groups = whole->groups;
    node->jobs = &whole->jobs;
    node->services = &whole->services;
    node->erase = &whole->erase;
    node->erase_queue = &whole->erase_queue;
    node->availability = &whole->availability;
    node->copies = &whole->copies;
    node->pace = &whole->pace;
    node->watchers = &whole->watchers;
    node->channels = &whole->channels;
    node->events = &whole->events;
    node->hot = &whole->hot;
    return node;
}

enum status node_new(struct node **made, const struct node_config *config,
                     const struct node_ports *ports)
{
    struct node *node;

    *made = NULL;
    if (!rooms_config_is_sound(config))
        return STATUS_BAD;
    node = rooms_new();
    if (!node)
        return STATUS_MEMORY;
    node->config = *config;
    if (node->config.balance == BALANCE_DEFAULT)
        node->config.balance = BALANCE_HCL;
    node->ports = *ports;
    node->handlers = node_task_handlers;
    node->above = &node_above;
    node->value_type = &redis_value_type;
    node->keyring = *config->keyring;
    node->key_state->saved_stamp = node->keyring.stamp;
    node->key_state->saved_by = node->keyring.by;
    node->self = id_prefix(&config->identity->id);
    node->epoch = rooms_random(node);
    node->serial = node->epoch >> SERIAL_SHIFT;
    node_sizes_reset(node, false);
    prng_init(&node->prng, rooms_random(node));
    node->tokens = tokens_new();
    node->seeds_text = calloc(1, strlen(config->seeds) + 1);
    list_init(&node->peer_list);
    list_init(&node->relayed);
    list_init(&node->facts);
    list_init(&node->group_queue);
    list_init(&node->atomic_waiters);
    list_init(&node->packed);
    list_init(&node->open_names);
    list_init(&node->open_directs);
    node_watches_init(node);
    node->join_timer.kind = TIMER_JOIN;
    node->persist_timer.kind = TIMER_PERSIST;
    node->sync_timer.kind = TIMER_SYNC;
    node->move_timer.kind = TIMER_MOVE;
    node->handoff_timer.kind = TIMER_HANDOFF;
    node->forget_timer.kind = TIMER_FORGET;
    node->scrub->timer.kind = TIMER_SCRUB;
    node->quarantine->timer.kind = TIMER_QUARANTINE;
    node->recount->timer.kind = TIMER_COUNT;
    node->misplaced->timer.kind = TIMER_MISPLACED;
    if (!node->tokens || !node_services_new(node) || !node->seeds_text || !rooms_pools(node) ||
        !rooms_protocol(node)) {
        node_delete(node);
        return STATUS_MEMORY;
    }
    memcpy(node->seeds_text, config->seeds, strlen(config->seeds));
    *made = node;
    return STATUS_OK;
}

/* What open tickets still hold. */
static void rooms_release(struct node *node)
{
    for (uint32_t i = 0; i < node->links.capacity; i++) {
        struct node_link *link = pool_at(&node->links, i);

        if (link->state != LINK_FREE) {
            seal_stream_delete(link->stream);
            buffer_close(&link->part);
            buffer_close(&link->queue);
            buffer_close(&link->packed);
        }
    }
    for (uint32_t i = 0; i < node->tasks.capacity; i++) {
        struct node_task *task = pool_at(&node->tasks, i);
        struct node_write *write = pool_at(&node->writes, i);
        struct node_read *read = pool_at(&node->reads, i);

        if (task->id != 0)
            node_task_free(task);
        blob_drop(&write->row_key);
        blob_drop(&write->record);
        blob_drop(&read->row_key);
        blob_drop(&read->until);
        blob_drop(&read->head_key);
        buffer_close(&read->rows);
        buffer_close(&read->epochs);
    }
    for (unsigned i = 0; i < NODE_BATCHES_MAX; i++)
        buffer_close(&node->batches[i].items);
    for (unsigned i = 0; i < NODE_GROUPS_MAX; i++)
        node_group_free(&node->groups[i]);
    node_quarantine_reset(node);
    node_recount_reset(node);
    blob_drop(&node->scrub->next);
}

void node_delete(struct node *node)
{
    if (!node)
        return;
    while (node->timers.count > 0) /* some are freed below, before others are removed */
        heap_remove(&node->timers, node->timers.nodes[node->timers.count - 1]);
    if (node->timers.nodes)
        rooms_release(node);
    node_watches_delete(node);
    node_channels_close(node);
    node_hot_close(node->hot);
    free(node->sequencers);
    node_sizes_reset(node, false);
    node_erase_forget(node);
    node_rollbacks_close(node);
    node_roots_close(node);
    node_nslocks_close(node);
    node_sql_close(node);
    node_policies_close(node);
    node_gc_delete(node);
    node_hints_delete(node);
    swim_delete(node->swim);
    kad_delete(node->kad);
    quorum_delete(node->quorum);
    balance_delete(node->balance);
    place_delete(node->place);
    place_spaces_delete(node->spaces);
    tokens_delete(node->tokens);
    node_services_delete(node);
    sync_delete(node->sync);
    seal_delete(node->seal);
    store_pending_delete(node->pending);
    store_cache_delete(node->cache.rows);
    store_cache_delete(node->cache.metadata);
    map_close(&node->link_by_id);
    map_close(&node->read_by_key);
    map_close(&node->peer_by_id);
    map_close(&node->quarantined);
    node_logs_close(node);
    node_strong_close(node);
    node_leases_close(node);
    node_txns_close(node);
    pool_close(&node->quarantine->pool);
    pool_close(&node->links);
    pool_close(&node->tasks);
    pool_close(&node->writes);
    pool_close(&node->reads);
    pool_close(&node->peers);
    heap_close(&node->timers);
    free(node->pulled);
    free(node->given);
    free(node->owed->owners);
    node_spent_close(node);
    blob_drop(&node->handoffs->drop_after);
    blob_drop(&node->handoffs->later);
    blob_drop(&node->misplaced->after);
    free(node->seeds_text);
    free(node);
}
