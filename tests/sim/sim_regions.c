/* sim_regions.c: two profiles. In `regions`, three zones are 60 ms apart and nothing fails:
 *
 *   Z1  a joining peer copies its data from its own zone
 *   Z2  a read with consistency=one stays in the zone
 *   Z3  a small write does not wait for a large value on its way to the same peers
 *
 * `bulk` runs the clients, faults and checks of other profiles in several zones, and sends even
 * short values over bulk links, so that they overtake other messages or are overtaken. */
#include "sim_strong.h"

#define REGIONS_KEYS 400
#define REGIONS_VALUE_SIZE 2000u
#define REGIONS_LARGE_SIZE 400000u
#define REGIONS_DELAY_US INSTANT_MS(30)
#define REGIONS_WINDOW 8192u /* the large value takes 1.5 s */

/* The last request; earlier ones are not waited for. */
struct regions_request {
    ticket ticket;
    bool is_answered;
    enum status status;
};

static void regions_draw(uint64_t seed, struct sim_plan *plan)
{
    *plan = (struct sim_plan){.profile = plan->profile,
                              .hooks = plan->hooks,
                              .peers = 4 + (uint32_t)(seed % 6),
                              .hosts = 4 + (uint32_t)(seed % 6),
                              .late = 1,
                              .replicas = 3,
                              .partition_bits = 6,
                              .delay_mean_us = 1000,
                              .disk_us = 500,
                              .zones = 3,
                              .zone_delay_us = REGIONS_DELAY_US};
}

static void regions_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                          const struct result *result)
{
    struct regions_request *request = sim->state;

    (void)peer;
    if (request && asked == request->ticket)
        *request = (struct regions_request){.is_answered = true, .status = result->status};
}

/* Submits an operation on the key with this number. */
static void regions_send(struct sim *sim, struct sim_node *peer, unsigned number, struct op op)
{
    struct event event = {.kind = EVENT_REQUEST};
    char key[32];

    op.ns = slice_text("regions");
    op.key = sim_once_key(number, key);
    op.timeout_ms = 10000;
    event.request.op = op;
    event.request.ticket = ++sim->tickets;
    *(struct regions_request *)sim->state = (struct regions_request){.ticket = sim->tickets};
    sim_step(sim, peer, &event);
}

/* Waits for the last request, which must succeed, and returns how long that took. */
static uint64_t regions_wait(struct sim *sim)
{
    const struct regions_request *request = sim->state;
    instant begun = sim->now;

    while (!request->is_answered && !sim->failure[0] && sim->now < begun + INSTANT_S(11))
        sim_run(sim, sim->now + INSTANT_MS(1));
    if (!sim->failure[0] && (!request->is_answered || request->status != STATUS_OK))
        sim_fail(sim, "LIVE: a request failed with status %d", (int)request->status);
    return sim->now - begun;
}

static struct op regions_put(size_t size)
{
    static const uint8_t zeros[REGIONS_LARGE_SIZE];

    return (struct op){.kind = OP_PUT, .kv.body = slice_of(zeros, size)};
}

static void regions_join(struct sim *sim)
{
    struct sim_node *joiner = &sim->nodes[sim->node_count - 1];
    instant end = sim->now + INSTANT_S(120);

    sim_boot(sim, joiner);
    while (!sim->failure[0] &&
           (node_place_state(joiner->node) != PLACE_ACTIVE || !sim_check_is_settled(sim))) {
        sim_samples(sim, sim->now + INSTANT_MS(100));
        if (sim->now > end)
            sim_fail(sim, "LIVE: the last peer does not join");
    }
    if (!sim->failure[0] && joiner->streamed[1] > joiner->streamed[0] / 5)
        sim_fail(sim, "Z1: the joining peer got %llu bytes from its zone and %llu from others",
                 (unsigned long long)joiner->streamed[0], (unsigned long long)joiner->streamed[1]);
}

static void regions_read(struct sim *sim)
{
    for (unsigned i = 0; i < REGIONS_KEYS && !sim->failure[0]; i++) {
        struct sim_node *peer = sim_awake_peer(sim, &sim->rng);
        uint64_t hedges = node_metrics(peer->node)->values[METRIC_ASKED_HEDGE];

        for (uint32_t k = 0; i % 10 == 0 && k < sim->node_count; k++)
            if (k != peer->index) /* slow, but still faster than another zone */
                sim->nodes[k].paused_until = sim->now + REGIONS_DELAY_US;
        regions_send(sim, peer, i,
                     (struct op){.kind = OP_GET,
                                 .consistency = CONSISTENCY_ONE,
                                 .balance = (uint8_t)(i % BALANCE_POLICIES)});
        if (regions_wait(sim) >= 2 * REGIONS_DELAY_US ||
            node_metrics(peer->node)->values[METRIC_ASKED_HEDGE] != hedges)
            sim_fail(sim, "Z2: a read at peer-%u left its zone", peer->index);
        sim_run(sim, sim->now + REGIONS_DELAY_US); /* the pauses end */
    }
}

/* The large values go to many partitions, so that they occupy the paths to all owners. */
static void regions_write_beside_large(struct sim *sim)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->rng);
    uint64_t took;

    sim->plan.zone_window = REGIONS_WINDOW;
    for (unsigned i = 0; i < 12; i++)
        regions_send(sim, peer, REGIONS_KEYS + i, regions_put(REGIONS_LARGE_SIZE / 4));
    regions_send(sim, peer, 0, regions_put(REGIONS_LARGE_SIZE));
    sim_run(sim, sim->now + INSTANT_MS(20));
    for (unsigned i = 1; i <= 20 && !sim->failure[0]; i++) {
        regions_send(sim, peer, i, regions_put(1));
        took = regions_wait(sim);
        if (took > 16 * REGIONS_DELAY_US)
            sim_fail(sim, "Z3: a write of one byte took %llu us", (unsigned long long)took);
    }
}

static void regions_run(struct sim *sim)
{
    struct regions_request request = {0};

    sim->state = &request;
    for (unsigned i = 0; i < REGIONS_KEYS && !sim->failure[0]; i++) {
        regions_send(sim, &sim->nodes[i % 3], i, regions_put(REGIONS_VALUE_SIZE));
        (void)regions_wait(sim);
    }
    sim_samples(sim, sim->now + INSTANT_S(1));
    regions_join(sim);
    regions_read(sim);
    if (!sim->failure[0])
        regions_write_beside_large(sim);
    sim->state = NULL;
}

const struct sim_profile SIM_REGIONS = {
    .name = "regions", .draw = regions_draw, .run = regions_run, .reply = regions_reply};

static void bulk_draw(uint64_t seed, struct sim_plan *plan)
{
    static void (*const draws[])(uint64_t seed, struct sim_plan *plan) = {
        sim_strong_draw, sim_gc_draw, sim_move_draw, sim_late_draw, sim_keys_draw};

    draws[seed % 5](seed, plan);
    plan->zones = 2 + (uint32_t)(seed / 5 % 2);
}

static void bulk_configure(const struct sim_node *peer, struct node_config *config)
{
    config->bulk_min = 1u << (peer->sim->seed + peer->index) % 8;
}

const struct sim_profile SIM_BULK = {
    .name = "bulk", .draw = bulk_draw, .configure = bulk_configure};
