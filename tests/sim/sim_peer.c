/* sim_peer.c: boots, steps and crashes one peer. A step passes an event to the node and performs
 * the effects that the node requests. */
#include <stdio.h>
#include <stdlib.h>

#include "sim_day.h"
#include "sim_replace.h"
#include "sim_services.h"
#include "sim_together.h"

#define OVERDUE_MAX 500u       /* timer events in a row that leave a timer due */
#define STORM_MAX 200000000ull /* steps of one run: more is a livelock */

/* --- the three things a node is given */

static void peer_entropy(void *context, void *into, size_t size)
{
    struct sim_node *peer = context;
    uint8_t *bytes = into;

    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)prng_next(&peer->entropy);
}

static void peer_trace(void *context, enum trace_code code, uint64_t a, uint64_t b, uint64_t c)
{
    struct sim_node *peer = context;
    struct sim *sim = peer->sim;
    uint64_t words[6] = {sim->trace_hash, peer->index, (uint64_t)code, a, b, c};

    sim->trace_hash = hash_sip64(sim->trace_key, words, sizeof(words));
    if (code == TRACE_MEMBER_DEAD) {
        sim_sick_note(sim, peer, a);
        sim_day_note(sim, peer, a);
    }
    sim_scale_note(sim, peer, code, a);
    sim->reached[code]++;
    if (code == TRACE_FORGOTTEN && b == 0)
        sim_forget_note(sim, peer, a);
    if (code == TRACE_SYNC_REPAIRED)
        sim_replace_pulled(sim, b);
    if (sim->is_verbose)
        fprintf(stderr, "%10.6f peer-%u %s %016llx %llu %llx\n", (double)sim->now / 1e6,
                peer->index, trace_name(code), (unsigned long long)a, (unsigned long long)b,
                (unsigned long long)c);
}

/* --- peers */

static void peer_config(struct sim *sim, struct sim_node *peer, struct node_config *config)
{
    uint32_t at = peer->index % sim->plan.hosts;
    uint32_t peers = sim->node_count > SIM_PEERS_USUAL ? sim->node_count : SIM_PEERS_USUAL;
    char name[16], host[16], zone[16];

    (void)snprintf(name, sizeof(name), "peer-%u", peer->index);
    (void)snprintf(host, sizeof(host), "host-%u", at);
    (void)snprintf(zone, sizeof(zone), "z%.0u", sim->plan.zones ? at % sim->plan.zones : 0);
    *config = (struct node_config){.identity = &peer->identity,
                                   .keyring = &peer->keyring,
                                   .name = label_make(slice_text(name)),
                                   .host = label_make(slice_text(host)),
                                   .zone = label_make(slice_text(zone)),
                                   .weight = 256,
                                   .address_count = 1,
                                   .http_port = (uint16_t)(17000 + peer->index),
                                   .profile = sim->plan.network,
                                   .replicas = sim->plan.replicas,
                                   .partition_bits = sim->plan.partition_bits,
                                   .cell_max = sim->plan.cell_max,
                                   .seeds = peer->index == 0 ? "" : "127.0.0.1:20000",
                                   .members_max = sim->plan.members ? sim->plan.members : peers + 8,
                                   .operations_max = sim->plan.mass ? 2048 : 256,
                                   .links_max = 4 * peers,
                                   .cache_limit = sim->plan.cold ? 1024 : 8192,
                                   .value_max = VALUE_SIZE_DEFAULT,
                                   .request_timeout_ms = 2000,
                                   .clock_drift = sim->plan.skew ? 250 : 0,
                                   .sync_interval_ms = sim->plan.sync_ms ? sim->plan.sync_ms : 5000,
                                   .hedge_percent = 5,
                                   .sql_memory = 64u << 20,
                                   .chunks_inline_max = 6000,
                                   .stored_size_min = 1000,
                                   .plain_max = sim->plan.plain_max,
                                   .split_size = sim->plan.network == PROFILE_WAN ? 0 : 1500,
                                   .batch_us = (uint32_t)(sim->seed % 3) * 4000,
                                   .log_memory = (uint64_t)16384 << sim->seed % 4 * 4,
                                   .retry_percent = 20,
                                   .hints_count_max = sim->plan.hints,
                                   .hints_age_max_ms = 3u * 3600 * 1000,
                                   .gc_interval_ms = sim->plan.gc_ms,
                                   .forget_after_ms = 1000ull * sim->plan.forget_s,
                                   .forget_every_ms = 1000ull * sim->plan.forget_s,
                                   .scrub_period_s = sim->plan.has_rot ? 5 : 0,
                                   .tables = sim->tables};
    config->addresses[0] = sim_address(peer->index + peer->moved_by);
}

void sim_boot(struct sim *sim, struct sim_node *peer)
{
    struct node_config config;
    struct node_ports ports = {
        .store = peer->store, .entropy = {peer_entropy, peer}, .trace = {peer_trace, peer}};
    struct event opened = {.kind = EVENT_OPENED};

    if (peer->node || peer->is_removed)
        return;
    peer->boot++;
    peer->base = sim->now;
    prng_init(&peer->entropy, sim->seed * 1000003u + peer->index * 1009u + peer->boot);
    memset(peer->seen, 0, sim->node_count * sizeof(*peer->seen));
    peer_config(sim, peer, &config);
    if (sim->plan.hooks.configure)
        sim->plan.hooks.configure(peer, &config);
    if (node_new(&peer->node, &config, &ports) != STATUS_OK)
        ensure_unreachable();
    peer->disk.boot_counter++;
    opened.opened.boot_counter = peer->disk.boot_counter;
    opened.opened.actor =
        hash_actor(&peer->identity.id, peer->disk.boot_counter, prng_next(&peer->entropy));
    opened.opened.is_recovering = peer->down_since == INSTANT_NEVER;
    sim_step(sim, peer, &opened);
}

void sim_crash(struct sim *sim, struct sim_node *peer, bool is_wiped)
{
    bool is_damaged, is_suspect;

    if (!peer->node)
        return;
    is_suspect = node_is_recovering(peer->node); /* the daemon notes it on disk */
    sim->crashes++;
    sim_client_lost(sim, peer);
    sim_ttl_lost(sim, peer);
    sim_tally_lost(sim, peer);
    sim_watch_lost(sim, peer);
    sim_rows_lost(sim, peer);
    sim_space_lost(sim, peer);
    sim_replicas_lost(sim, peer);
    sim_types_lost(sim, peer);
    sim_mass_lost(sim, peer);
    sim_keys_lost(sim, peer);
    sim_replace_lost(sim, peer);
    if (sim->plan.hooks.lost)
        sim->plan.hooks.lost(sim, peer);
    sim_net_crashed(sim, peer);
    node_delete(peer->node);
    peer->node = NULL;
    peer->timer = NULL; /* the event finds another life and does nothing */
    is_damaged = sim_disk_crash(sim, peer, is_wiped);
    /* INSTANT_NEVER is the mark of a store that may lack rows: it opens in recovery. */
    peer->down_since = is_damaged || is_wiped || is_suspect ? INSTANT_NEVER : sim->now;
}

/* --- effects */

static void peer_seeds(struct sim *sim, struct sim_node *peer)
{
    struct sim_event *event = sim_after(sim, prng_below(&sim->rng, 5000), SIM_SEEDS, SLICE_NONE);

    event->node = peer->index;
    event->boot = peer->boot;
}

/* The key file is replaced as a whole, or, if the peer dies before, not. */
static void peer_keyring(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    struct slice ring = slice_of(effect->keyring.ring, sizeof(*effect->keyring.ring));
    struct sim_event *event = sim_after(sim, sim->plan.disk_us, SIM_KEYRING, ring);

    event->node = peer->index;
    event->boot = peer->boot;
}

static void peer_reopen(struct sim *sim, struct sim_node *peer)
{
    struct event opened = {.kind = EVENT_OPENED};

    peer->disk.is_failed = false;
    opened.opened.is_recovering = sim_rot_reopen(peer);
    peer->disk.boot_counter++;
    opened.opened.boot_counter = peer->disk.boot_counter;
    opened.opened.actor =
        hash_actor(&peer->identity.id, peer->disk.boot_counter, prng_next(&peer->entropy));
    sim_step(sim, peer, &opened);
}

/* Passes a reply to all clients; each recognizes its own request ids. */
static void peer_reply(struct sim *sim, struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    sim_client_reply(sim, peer, asked, result);
    sim_ttl_reply(sim, peer, asked, result);
    sim_tally_reply(sim, peer, asked, result);
    sim_watch_reply(sim, peer, asked, result);
    sim_rows_reply(sim, peer, asked, result);
    sim_cells_reply(sim, asked, result);
    sim_space_reply(sim, peer, asked, result);
    sim_replicas_reply(sim, peer, asked, result);
    sim_types_reply(sim, peer, asked, result);
    sim_mass_reply(sim, peer, asked, result);
    sim_keys_reply(sim, peer, asked, result);
    sim_day_reply(sim, peer, asked, result);
    sim_replace_reply(sim, peer, asked, result);
    sim_services_reply(sim, peer, asked, result);
    if (sim->plan.hooks.reply)
        sim->plan.hooks.reply(sim, peer, asked, result);
}

/* Performs one effect. What it leads to comes back as an event, later. */
static void peer_effect(struct sim *sim, struct sim_node *peer, const struct effect *effect,
                        bool *is_reopening, bool *is_stopping)
{
    switch (effect->kind) {
    case EFFECT_DATAGRAM:
        peer->datagrams++;
        sim_net_datagram(sim, peer, effect);
        break;
    case EFFECT_CONNECT:
        sim_net_connect(sim, peer, effect);
        break;
    case EFFECT_CLOSE:
        sim_net_closed(sim, peer, effect->link.link);
        break;
    case EFFECT_STREAM:
        sim_net_stream(sim, peer, effect);
        break;
    case EFFECT_WRITE:
        sim_disk_write(sim, peer, effect);
        break;
    case EFFECT_READ:
        sim_disk_read(sim, peer, effect);
        break;
    case EFFECT_WORK:
        sim_disk_work(sim, peer, effect->work);
        break;
    case EFFECT_REPLY:
        peer_reply(sim, peer, effect->reply.ticket, effect->reply.result);
        break;
    case EFFECT_COUNT:
        sim_services_count(sim, peer, effect);
        break;
    case EFFECT_SPENT: /* the simulation has no proxy */
        break;
    case EFFECT_CHECK:
        sim_services_look(sim, peer, effect);
        break;
    case EFFECT_RESOLVE:
        peer_seeds(sim, peer);
        break;
    case EFFECT_KEYRING:
        peer_keyring(sim, peer, effect);
        break;
    case EFFECT_REOPEN:
        *is_reopening = true;
        break;
    case EFFECT_STOP:
        *is_stopping = true;
        peer->is_stopped = effect->stop.reason == STATUS_CLOSED;
        break;
    }
}

/* How long the world waits for a moment on the peer's clock. */
static uint64_t peer_wait(const struct sim *sim, const struct sim_node *peer, instant when)
{
    instant mono = sim_mono(sim, peer);

    if (when <= mono)
        return 0;
    return (when - mono) * 1000u / (uint64_t)(1000 + peer->drift) + 1u;
}

static void peer_timer(struct sim *sim, struct sim_node *peer)
{
    instant due = node_deadline(peer->node);

    if (peer->timer) {
        heap_remove(&sim->queue, &peer->timer->in_queue);
        free(peer->timer);
        peer->timer = NULL;
    }
    if (due == INSTANT_NEVER)
        return;
    peer->timer = sim_after(sim, peer_wait(sim, peer, due), SIM_TIMER, SLICE_NONE);
    peer->timer->node = peer->index;
    peer->timer->boot = peer->boot;
}

/* The node lets a microsecond pass before a timer fires again, so a stuck timer does not hang it.
 */
static void peer_check_timers(struct sim *sim, struct sim_node *peer, instant now)
{
    instant due = node_deadline(peer->node);

    peer->overdue_runs = due <= now + 1 ? peer->overdue_runs + 1 : 0;
    if (due <= now)
        sim_fail(sim, "T8: a timer of peer-%u is due again before time has passed", peer->index);
    else if (peer->overdue_runs == OVERDUE_MAX)
        sim_fail(sim, "T8: a timer of peer-%u keeps firing without a pause", peer->index);
}

void sim_step(struct sim *sim, struct sim_node *peer, struct event *event)
{
    struct effects *fx = &sim->fx;
    bool is_reopening = false, is_stopping = false;
    uint64_t words[5] = {sim->trace_hash, sim->now, peer->index, (uint64_t)event->kind, 0};
    uint64_t incarnation;

    ensure(peer->node && fx->count == 0);
    peer->stepped = sim->now;
    event->now = sim_mono(sim, peer);
    event->wall_ms = sim_wall_ms(sim, peer);
    if (event->kind == EVENT_REQUEST)
        sim_together_request(sim, &event->request.op);
    node_step(peer->node, event, fx);
    node_flush(peer->node, fx);
    sim_gc_stepped(sim, peer);
    if (event->kind == EVENT_TIMER)
        peer_check_timers(sim, peer, event->now);
    /* The peer may announce an incarnation and stop before the next check of M6. */
    incarnation = node_member_incarnation(peer->node, &peer->identity.id);
    if (incarnation > peer->disk.incarnation_used)
        peer->disk.incarnation_used = incarnation;
    words[4] = fx->count;
    sim->trace_hash = hash_sip64(sim->trace_key, words, sizeof(words));
    sim->steps++;
    if (sim->steps > STORM_MAX)
        sim_fail(sim, "LIVE: more than %llu steps", (unsigned long long)STORM_MAX);
    for (uint32_t i = 0; i < fx->count; i++)
        peer_effect(sim, peer, &fx->items[i], &is_reopening, &is_stopping);
    effects_reset(fx);
    peer_timer(sim, peer);
    if (is_stopping && peer->is_stopped) {
        sim_stopped(sim, peer);
    } else if (is_stopping) {
        peer->is_removed = true;
        peer->is_leaving = false;
        sim_crash(sim, peer, false);
    } else if (is_reopening) {
        peer_reopen(sim, peer);
    }
}
