/* net.c: what tests say to the small world of net.h. */
#include "net.h"

#include "rebalance/node_move.h"

uint32_t net_operations_max = 64, net_cell_max = 0, net_members_max = 256;

void net_entropy(void *context, void *into, size_t size)
{
    struct net_peer *peer = context;

    for (size_t i = 0; i < size; i++)
        ((uint8_t *)into)[i] = (uint8_t)prng_next(&peer->entropy);
}

void net_trace(void *context, enum trace_code code, uint64_t a, uint64_t b, uint64_t c)
{
    struct net_peer *peer = context;

    peer->net->traces[code]++;
    peer->net->traced[code] = a;
    if (getenv("NET_TRACE"))
        fprintf(stderr, "%.3f peer-%u %s %llx %llu %llx\n", (double)peer->net->now / 1e6,
                peer->index, trace_name(code), (unsigned long long)a, (unsigned long long)b,
                (unsigned long long)c);
}

void net_run(struct net *net, unsigned ms)
{
    instant until = net->now + INSTANT_MS(ms);

    while (net->now < until) {
        net->now += INSTANT_MS(1);
        while (net_turn(net))
            ;
        for (unsigned i = 0; i < net->count; i++) {
            struct net_peer *peer = &net->peers[i];
            struct event timer = {.kind = EVENT_TIMER};

            if (peer->node && peer->sleeps_until <= net->now &&
                node_deadline(peer->node) <= net->now - peer->frozen_us)
                net_step(net, peer, &timer);
        }
    }
}

static void net_config(struct net *net, struct net_peer *peer, struct node_config *config)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "peer-%u", peer->index);
    *config = (struct node_config){.identity = &peer->identity,
                                   .keyring = &peer->keyring,
                                   .name = label_make(slice_text(name)),
                                   .host = label_make(slice_text(peer->host ? peer->host : name)),
                                   .zone = label_make(slice_text("z")),
                                   .weight = 256,
                                   .address_count = 1,
                                   .http_port = (uint16_t)(8000 + peer->index),
                                   .profile = PROFILE_LOCAL,
                                   .replicas = net->replicas,
                                   .partition_bits = net_cell_max ? 6 : 3,
                                   .cell_max = net_cell_max,
                                   .seeds = peer->seeds[0] && !peer->is_unseeded ? "seeds" : "",
                                   .members_max = net_members_max,
                                   .operations_max = net_operations_max,
                                   .links_max = 32,
                                   .cache_limit = 400,
                                   .sql_memory = 64u << 20,
                                   .value_max = VALUE_SIZE_DEFAULT,
                                   .request_timeout_ms = 2000,
                                   .sync_interval_ms = 1000,
                                   .hedge_percent = 5,
                                   .retry_percent = 20,
                                   .hints_count_max = 1000,
                                   .hints_age_max_ms = 60000,
                                   .forget_after_ms = net->forget_after_ms,
                                   .forget_every_ms = net->forget_after_ms,
                                   .tables = net->tables};
    config->addresses[0] = net_address_of(net, peer->index);
}

void net_opened(struct net *net, unsigned index)
{
    struct net_peer *peer = &net->peers[index];
    struct event opened = {.kind = EVENT_OPENED};

    opened.opened.boot_counter = ++peer->boots;
    opened.opened.actor = hash_actor(&peer->identity.id, peer->boots, prng_next(&peer->entropy));
    net_step(net, peer, &opened);
}

void net_make(struct net *net, unsigned index)
{
    struct net_peer *peer = &net->peers[index];
    struct node_ports ports = {
        .store = peer->store, .entropy = {net_entropy, peer}, .trace = {net_trace, peer}};
    struct node_config config;

    net_config(net, peer, &config);
    config.are_seeds_volatile = peer->are_seeds_volatile;
    assert_int_equal(node_new(&peer->node, &config, &ports), STATUS_OK);
    peer->life++;
}

void net_boot(struct net *net, unsigned index)
{
    net_make(net, index);
    net_opened(net, index);
}

void net_restart_without(struct net *net, unsigned index, struct slice name)
{
    struct net_peer *peer = &net->peers[index];
    struct store memory = store_memory_ports(peer->memory);
    struct store_row row = {.family = STORE_SYS, .key = name, .value = slice_text("damaged")};
    struct event opened = {.kind = EVENT_OPENED,
                           .opened = {.is_recovering = true, .is_damaged = true}};

    net_kill(net, index);
    assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
    net_make(net, index);
    opened.opened.boot_counter = ++peer->boots;
    opened.opened.actor = hash_actor(&peer->identity.id, peer->boots, prng_next(&peer->entropy));
    net_step(net, peer, &opened);
}

void net_kill(struct net *net, unsigned index)
{
    node_delete(net->peers[index].node);
    net->peers[index].node = NULL;
    for (int at = 0; at < NET_LINKS; at++)
        for (unsigned side = 0; side < 2; side++)
            if (net->links[at].is_open[side] && net->links[at].peer[side] == index)
                net_close(net, index, net->links[at].link[side]);
}

struct net *net_new(unsigned count, uint8_t replicas, const char *const *seeds)
{
    struct net *net = calloc(1, sizeof(*net));

    assert_true(sodium_init() >= 0);
    net->count = count;
    net->replicas = replicas;
    net->now = INSTANT_S(1);
    net->tables = place_cache_new(8);
    assert_int_equal(seal_keyring_add(&net->keyring, (const uint8_t[SEAL_KEY_SIZE]){7}), STATUS_OK);
    effects_init(&net->fx);
    for (unsigned i = 0; i < count; i++) {
        struct net_peer *peer = &net->peers[i];
        uint8_t seed[SEAL_SEED_SIZE] = {(uint8_t)(i + 1)};

        peer->net = net;
        peer->index = i;
        peer->seeds = seeds[i];
        peer->commit = STATUS_OK;
        peer->key_write = STATUS_OK;
        peer->keyring = net->keyring;
        peer->memory = store_memory_new(64u << 20);
        peer->store = (struct store){.get = net_get, .release = net_unpin, .context = peer};
        prng_init(&peer->entropy, i + 1);
        assert_int_equal(seal_identity_from_seed(&peer->identity, seed), STATUS_OK);
        net_make(net, i);
    }
    return net;
}

void net_delete(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++) {
        node_delete(net->peers[i].node);
        store_memory_delete(net->peers[i].memory);
    }
    for (; net->first != net->last; net->first++)
        net_item_free(net->items[net->first % NET_ITEMS]);
    effects_close(&net->fx);
    place_cache_delete(net->tables);
    free(net);
}

struct net *net_formed(unsigned count, uint8_t replicas)
{
    const char *seeds[NET_PEERS] = {""};
    struct net *net;

    for (unsigned i = 1; i < NET_PEERS; i++)
        seeds[i] = "0";
    net = net_new(count, replicas, seeds);
    for (unsigned i = 0; i < count; i++)
        net_opened(net, i);
    for (unsigned ms = 0; ms < NET_FOREVER; ms += 100) {
        bool is_settled = true;

        net_run(net, 100);
        for (unsigned i = 0; i < count; i++)
            is_settled &= node_is_ready(net->peers[i].node) &&
                          node_place_state(net->peers[i].node) == PLACE_ACTIVE &&
                          node_digest(net->peers[i].node) == node_digest(net->peers[0].node);
        if (is_settled)
            return net;
    }
    fail_msg("%u peers do not form a cluster", count);
    return NULL;
}

ticket net_ask(struct net *net, unsigned index, const struct op *op)
{
    struct event request = {.kind = EVENT_REQUEST};

    request.request.ticket = ++net->tickets;
    request.request.op = *op;
    net_step(net, &net->peers[index], &request);
    return net->tickets;
}

const struct net_reply *net_do(struct net *net, unsigned index, const struct op *op)
{
    ticket asked = net_ask(net, index, op);

    for (unsigned ms = 0; ms < NET_FOREVER && net->reply.ticket != asked; ms++)
        net_run(net, 1);
    assert_int_equal(net->reply.ticket, asked);
    return &net->reply;
}

struct op net_op(enum op_kind kind, const char *key, const char *body)
{
    return (struct op){.kind = kind,
                       .ns = slice_text("n"),
                       .key = slice_text(key),
                       .kv.body = body ? slice_text(body) : SLICE_NONE};
}

const struct net_reply *net_put(struct net *net, unsigned index, const char *key, const char *body)
{
    struct op op = net_op(OP_PUT, key, body);

    return net_do(net, index, &op);
}

const struct net_reply *net_value(struct net *net, unsigned index, const char *key)
{
    struct op op = net_op(OP_GET, key, NULL);

    return net_do(net, index, &op);
}

void net_freeze_sequences(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        net->peers[i].node->state.sequence->next_at = UINT64_MAX;
}

void net_fill(struct net *net, unsigned peers, unsigned count)
{
    char key[16];

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, i % peers, key, "v")->status, STATUS_OK);
    }
}

unsigned net_place(struct net *net, unsigned viewer, unsigned subject)
{
    return node_place_of(net->peers[viewer].node, &net->peers[subject].identity.id);
}

uint64_t net_metric(struct net *net, unsigned index, enum metric metric)
{
    return node_metrics(net->peers[index].node)->values[metric];
}

void net_meet(struct net *net, unsigned index, unsigned number, uint8_t flags)
{
    struct node *node = net->peers[index].node;
    uint8_t seed[SEAL_SEED_SIZE] = {(uint8_t)number, (uint8_t)(number >> 8), 77};
    uint8_t room[SELF_RECORD_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct seal_identity identity;
    struct self_record record = {.incarnation = number + 1u,
                                 .boot_counter = 1,
                                 .actor = 1,
                                 .flags = flags,
                                 .protocol_min = 1,
                                 .protocol_max = 1,
                                 .address_count = 1,
                                 .name = label_make(slice_text("stranger")),
                                 .host = node->config.host,
                                 .zone = node->config.zone};

    assert_int_equal(seal_identity_from_seed(&identity, seed), STATUS_OK);
    memcpy(record.public_key, identity.public_key, PUBLIC_KEY_SIZE);
    record.addresses[0] = node->config.addresses[0];
    record.addresses[0].port = (uint16_t)(30000 + number);
    assert_int_equal(wire_self_encode(&record, node->keyring.cluster_id, &out), STATUS_OK);
    seal_record_sign(&identity, writer_done(&out), room + out.size);
    node->fx = &net->fx;
    swim_receive_record(node->swim, node->now, NULL, &record,
                        slice_of(room, out.size + SIGNATURE_SIZE));
    node_settle(node);
    effects_reset(&net->fx);
    node->fx = NULL;
}
