/* sim_world.c: the event queue and the clocks. Events are delivered to peers and clients in the
 * order of simulated time. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim_day.h"
#include "sim_quota.h"
#include "sim_services.h"
#include "sim_hot.h"
#include "sim_strong.h"
#include "sim_together.h"
#include "sim_replace.h"

#define QUEUE_MAX (1u << 20) /* events waiting */

bool sim_is_up(const struct sim_node *peer)
{
    return peer->node != NULL;
}

struct address sim_address(uint32_t node)
{
    struct address address = {.family = 4, .port = (uint16_t)(20000 + node)};

    address.ip[0] = 127;
    address.ip[3] = 1;
    return address;
}

int sim_node_at(const struct sim *sim, const struct address *address)
{
    uint32_t node = (uint32_t)address->port - 20000u;

    if (node < sim->node_count && sim->nodes[node].moved_by == 0)
        return (int)node;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (i + sim->nodes[i].moved_by == node)
            return (int)i;
    return -1;
}

/* --- time: each peer has a clock of its own */

instant sim_mono(const struct sim *sim, const struct sim_node *peer)
{
    uint64_t lived = sim->now - peer->base;

    return 1000000u + lived + (uint64_t)((int64_t)lived * peer->drift / 1000);
}

uint64_t sim_true_ms(const struct sim *sim, instant when)
{
    return sim->plan.wall_start_ms + when / 1000u;
}

/* No clock can be set to before 1970. One that would be shows the time since the run began. */
uint64_t sim_wall_ms(const struct sim *sim, const struct sim_node *peer)
{
    int64_t ms = (int64_t)sim_true_ms(sim, sim->now) + peer->wall_offset_ms;

    return ms >= 0 ? (uint64_t)ms : sim->now / 1000u;
}

void sim_skip(struct sim *sim, uint64_t ms)
{
    sim->skipped_ms += ms;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        sim->nodes[i].base -= INSTANT_MS(ms); /* may wrap: only the distance to `now` is used */
        sim->nodes[i].wall_offset_ms += (int64_t)ms;
    }
}

void sim_suspend(struct sim *sim, uint64_t us)
{
    sim->now += us;
    sim->suspended_us += us;
    for (struct sim_node *peer = sim->nodes; peer < sim->nodes + sim->node_count; peer++) {
        peer->base += (uint64_t)((int64_t)us * peer->drift / (1000 + peer->drift)); /* no drift */
        peer->paused_until = peer->paused_until > sim->now ? peer->paused_until : sim->now;
    }
}

/* --- the queue */

struct sim_event *sim_after(struct sim *sim, uint64_t delay_us, enum sim_kind kind,
                            struct slice bytes)
{
    struct sim_event *event = calloc(1, sizeof(*event) + bytes.size);

    ensure(event != NULL);
    event->kind = kind;
    event->part = sim->part;
    if (bytes.size)
        memcpy(event->data, bytes.data, bytes.size);
    event->bytes = slice_of(event->data, bytes.size);
    heap_set(&sim->queue, &event->in_queue, sim->now + delay_us);
    return event;
}

/* --- running */

static void world_seeds_come(struct sim *sim, struct sim_node *peer)
{
    struct address seed[SIM_PEERS_USUAL] = {sim_address(sim_sides_seed(sim, peer->index))};
    struct event seeds = {.kind = EVENT_SEEDS, .seeds = {seed, 1}};

    for (uint32_t i = 1; sim->plan.replace && i < sim->node_count; i++)
        if (sim->nodes[i].node && i != peer->index) /* the first may be dead */
            seed[seeds.seeds.count++] = sim_address(i);
    sim_step(sim, peer, &seeds);
}

static void world_keyring_kept(struct sim *sim, struct sim_node *peer,
                               const struct sim_event *event)
{
    struct event kept = {.kind = EVENT_KEYRING};

    memcpy(&peer->keyring, event->bytes.data, sizeof(peer->keyring));
    kept.keyring.stamp = peer->keyring.stamp;
    kept.keyring.by = peer->keyring.by;
    sim_step(sim, peer, &kept);
}

static void world_due(struct sim *sim, struct sim_node *peer)
{
    struct event timer = {.kind = EVENT_TIMER};

    peer->timer = NULL;
    sim_step(sim, peer, &timer);
}

static void world_datagram(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    struct event arrived = {.kind = EVENT_DATAGRAM};

    sim_replay_arrived(sim, event);
    arrived.datagram.from = event->address;
    arrived.datagram.bytes = event->bytes;
    sim_step(sim, peer, &arrived);
}

static void world_refused(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    struct event refused = {.kind = EVENT_REFUSED};

    refused.refused.address = event->address;
    sim_step(sim, peer, &refused);
}

/* Who acts by a number. */
static void (*const ACTS[])(struct sim *sim, uint32_t actor) = {
    [SIM_CLIENT] = sim_client_act, [SIM_SPACE] = sim_space_act,       [SIM_MORTAL] = sim_ttl_act,
    [SIM_TALLY] = sim_tally_act,   [SIM_WATCH] = sim_watch_act,       [SIM_HOT] = sim_hot_act,
    [SIM_STRONG] = sim_strong_act, [SIM_APP] = sim_services_act,      [SIM_QUOTA] = sim_quota_act,
    [SIM_RETRY] = sim_retry_act,   [SIM_REPLICAS] = sim_replicas_act, [SIM_TYPED] = sim_types_act,
    [SIM_MASS] = sim_mass_act,     [SIM_SESSION] = sim_session_act};

/* A client, an operator or the rot acts. */
static void world_act(struct sim *sim, const struct sim_event *event)
{
    if (event->kind == SIM_PROFILE)
        sim->plan.hooks.act(sim, event);
    else if (event->kind == SIM_KEYS)
        sim_keys_act(sim);
    else if (event->kind == SIM_ROT)
        sim_rot_act(sim);
    else if (event->kind == SIM_REPLACE)
        sim_replace_read(sim);
    else if (event->kind == SIM_READER)
        sim_rows_act(sim);
    else if (event->kind < sizeof(ACTS) / sizeof(*ACTS) && ACTS[event->kind])
        ACTS[event->kind](sim, event->node);
}

static void world_happen(struct sim *sim, struct sim_event *event)
{
    struct sim_node *peer = &sim->nodes[event->node];

    switch (event->kind) {
    case SIM_TIMER:
        world_due(sim, peer);
        break;
    case SIM_DATAGRAM:
        world_datagram(sim, peer, event);
        break;
    case SIM_REFUSED:
        world_refused(sim, peer, event);
        break;
    case SIM_STORED:
        sim_disk_synced(sim, peer, event);
        break;
    case SIM_LOADED:
        sim_disk_loaded(sim, peer, event);
        break;
    case SIM_WORKED:
        sim_disk_worked(sim, peer, event);
        break;
    case SIM_CHECKED:
        sim_services_found(sim, peer, event);
        break;
    case SIM_SEEDS:
        world_seeds_come(sim, peer);
        break;
    case SIM_KEYRING:
        world_keyring_kept(sim, peer, event);
        break;
    case SIM_BOOT:
        sim_boot(sim, peer);
        break;
    case SIM_LINK_UP:
        sim_net_up(sim, event);
        break;
    case SIM_LINK_DOWN:
    case SIM_STREAM:
        sim_net_deliver(sim, event);
        break;
    case SIM_FAULT:
    case SIM_RESUME:
        break;
    default:
        world_act(sim, event);
        break;
    }
}

/* Events for a peer that is down, in another life, or paused do not happen (now). */
static bool world_is_for_nobody(struct sim *sim, const struct sim_event *event)
{
    const struct sim_node *peer = &sim->nodes[event->node];
    bool is_personal = event->kind == SIM_TIMER || event->kind == SIM_STORED ||
                       event->kind == SIM_LOADED || event->kind == SIM_SEEDS ||
                       event->kind == SIM_KEYRING || event->kind == SIM_WORKED;

    if (is_personal)
        return !peer->node || peer->boot != event->boot;
    return (event->kind == SIM_DATAGRAM || event->kind == SIM_REFUSED) && !peer->node;
}

static bool world_is_paused(struct sim *sim, struct sim_event *event)
{
    struct sim_node *peer = &sim->nodes[event->node];
    bool is_step = event->kind == SIM_TIMER || event->kind == SIM_STORED ||
                   event->kind == SIM_LOADED || event->kind == SIM_SEEDS ||
                   event->kind == SIM_KEYRING || event->kind == SIM_WORKED ||
                   event->kind == SIM_DATAGRAM || event->kind == SIM_REFUSED;

    if (!is_step || peer->paused_until <= sim->now)
        return false;
    /* The socket is drained before the timers: that is what the daemon does, too. */
    heap_set(&sim->queue, &event->in_queue,
             peer->paused_until + (event->kind == SIM_TIMER ? 1u : 0u));
    return true;
}

void sim_run(struct sim *sim, instant until)
{
    struct heap_node *first;

    while (!sim->failure[0] && (first = heap_first(&sim->queue)) && first->when <= until) {
        struct sim_event *event = (struct sim_event *)(void *)first;

        sim->now = first->when > sim->now ? first->when : sim->now;
        if (world_is_paused(sim, event))
            continue;
        heap_remove(&sim->queue, first);
        if (!world_is_for_nobody(sim, event))
            world_happen(sim, event);
        free(event->rows);
        free(event);
    }
    if (sim->now < until)
        sim->now = until;
}

void sim_open(struct sim *sim, uint64_t seed, const struct sim_plan *plan)
{
    memset(sim, 0, sizeof(*sim));
    sim->seed = seed;
    sim->plan = *plan;
    sim->node_count = plan->peers;
    prng_init(&sim->rng, seed);
    if (heap_init(&sim->queue, QUEUE_MAX) != STATUS_OK)
        ensure_unreachable();
    effects_init(&sim->fx);
    sim->tables = place_cache_new(16);
    if (seal_keyring_add(&sim->keyring, (const uint8_t[SEAL_KEY_SIZE]){7}) != STATUS_OK)
        ensure_unreachable();
    for (uint32_t i = 0; i < plan->peers; i++) {
        struct sim_node *peer = &sim->nodes[i];
        uint8_t id_seed[SEAL_SEED_SIZE] = {1};

        peer->sim = sim;
        peer->index = i;
        peer->keyring = sim->keyring;
        bytes_store_u64(id_seed + 8, seed);
        bytes_store_u64(id_seed + 16, i);
        if (seal_identity_from_seed(&peer->identity, id_seed) != STATUS_OK)
            ensure_unreachable();
        sim_disk_open(peer);
        peer->seen = calloc(plan->peers, sizeof(*peer->seen));
        sim->cut[i] = calloc(plan->peers, sizeof(*sim->cut[i]));
        ensure(peer->seen && sim->cut[i]);
    }
    sim_scale_open(sim);
    sim_gc_open(sim);
    sim_stop_open(sim);
    sim_replay_open(sim);
}

void sim_close(struct sim *sim)
{
    struct heap_node *first;

    sim_scale_close(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        node_delete(sim->nodes[i].node);
        sim_disk_close(&sim->nodes[i]);
        free(sim->nodes[i].seen);
        free(sim->cut[i]);
    }
    while ((first = heap_first(&sim->queue))) {
        heap_remove(&sim->queue, first);
        free(((struct sim_event *)(void *)first)->rows);
        free(first);
    }
    sim_net_close(sim);
    sim_check_close(sim);
    sim_together_close(sim);
    sim_rot_close(sim);
    sim_ttl_close(sim);
    sim_tally_close(sim);
    sim_watch_close(sim);
    sim_rows_close(sim);
    sim_space_close(sim);
    sim_replicas_close(sim);
    sim_types_close(sim);
    sim_mass_close(sim);
    sim_sessions_close(sim);
    sim_retry_close(sim);
    sim_hot_close(sim);
    sim_strong_close(sim);
    sim_quota_close(sim);
    sim_services_close(sim);
    sim_gc_close(sim);
    sim_replay_close(sim);
    sim_keys_close(sim);
    sim_day_close(sim);
    sim_replace_close(sim);
    if (sim->plan.hooks.close)
        sim->plan.hooks.close(sim);
    heap_close(&sim->queue);
    effects_close(&sim->fx);
    place_cache_delete(sim->tables);
}
