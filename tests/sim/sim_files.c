/* sim_files.c: the profile `files`. Besides the faults of the profile `frontend`, disks fill up,
 * and a peer may crash or pause after any op of a request. Each peer runs the collector, as the
 * daemon does. In a third of the runs, the collectors take every record for due almost at once. */
#include "sim_files.h"
#include "sim_upkeep.h"
#include "txn.h"

#define LEASE_MS 100000u /* more than twice as long as a chunk's write with all retries */
#define EARLY_MS 30u
#define PASS_US INSTANT_MS(300)
#define PAUSE_MAX_US INSTANT_MS(1400)
#define COLLECT_MAX_US INSTANT_S(200)

enum { FILES_COLLECT = FRONT_EVENTS, FILES_INTERRUPT };

struct files_world {
    struct files_collector {
        struct file_collect collect;
        struct file_expire expire;
        struct flow *flow; /* of one of these two */
        ticket asked;      /* 0: no op is in flight */
        instant started;   /* of the pass; 0: none is running */
        instant due;       /* of the event that continues it */
    } collectors[FRONT_PEERS_MAX];
    bool is_impatient; /* leases count as ended */
    bool has_rules;    /* every other pass applies lifecycle rules */
};

const struct files_config FILES_CONFIG = {.chunk_size = FILES_CHUNK_SIZE,
                                          .part_min = 1,
                                          .digest_min = FILES_CHUNK_SIZE / 4,
                                          .lease_ms = LEASE_MS,
                                          .multipart_ms = LEASE_MS,
                                          .grace_ms = FILES_GRACE_MS,
                                          .day_ms = FILES_DAY_MS};

static struct files_world *files_world(const struct sim *sim)
{
    return sim->state ? ((struct front *)sim->state)->files : NULL;
}

static bool files_is_early(const struct sim *sim)
{
    return sim->seed % 3 == 2 && !sim->plan.is_calm;
}

bool files_has_grace(const struct sim *sim)
{
    return !files_is_early(sim) && sim->plan.skew == 0;
}

/* --- the collectors */

static void collector_schedule(struct sim *sim, uint32_t index, uint64_t delay_us)
{
    files_world(sim)->collectors[index].due = sim->now + delay_us;
    front_schedule(sim->state, delay_us, (enum front_event)FILES_COLLECT, index);
}

static void collector_stop(struct sim *sim, uint32_t index)
{
    struct files_collector *collector = &files_world(sim)->collectors[index];

    file_collect_close(&collector->collect);
    file_expire_close(&collector->expire);
    collector->asked = collector->started = 0;
    collector_schedule(sim, index,
                       prng_between(&((struct front *)sim->state)->rng, 1, 2 * PASS_US));
}

static void collector_begin(struct sim *sim, const struct sim_node *peer)
{
    struct files_world *world = files_world(sim);
    struct files_collector *collector = &world->collectors[peer->index];
    struct files_config *config = &collector->collect.base.config;

    collector->collect = (struct file_collect){
        .base = {.config = FILES_CONFIG, .wall_ms = node_wall(peer->node, sim_wall_ms(sim, peer))}};
    if (world->is_impatient || (files_is_early(sim) && sim->is_faulty))
        config->lease_ms = config->multipart_ms = config->grace_ms = EARLY_MS;
    collector->started = sim->now;
    if (world->has_rules && collector->flow != &collector->expire.base.flow &&
        node_wall_status(peer->node, sim_mono(sim, peer), sim_wall_ms(sim, peer)) == STATUS_OK) {
        collector->expire = (struct file_expire){.base = collector->collect.base};
        prng_init(&collector->expire.prng, prng_next(&sim->rng));
        collector->flow = &collector->expire.base.flow;
        file_expire_start(&collector->expire);
    } else {
        collector->flow = &collector->collect.base.flow;
        file_collect_start(&collector->collect);
    }
}

static void collector_act(struct sim *sim, struct sim_node *peer)
{
    struct files_collector *collector = &files_world(sim)->collectors[peer->index];
    struct event event = {.kind = EVENT_REQUEST};

    if (collector->due > sim->now || collector->asked)
        return;
    if (!peer->node || peer->paused_until > sim->now || !node_is_ready(peer->node) ||
        (!collector->started && !files_world(sim)->has_rules &&
         !node_may_store(peer->node, slice_text(FILES_NAMESPACE)))) {
        collector_schedule(sim, peer->index, PASS_US);
        return;
    }
    if (!collector->started)
        collector_begin(sim, peer);
    event.request.op = collector->flow->op;
    event.request.ticket = collector->asked = ++sim->tickets;
    sim_step(sim, peer, &event);
}

static void collector_reply(struct sim *sim, uint32_t index, const struct result *result)
{
    struct files_collector *collector = &files_world(sim)->collectors[index];

    collector->asked = 0;
    if (flow_resume(collector->flow, result, sim->now - collector->started)) {
        collector_schedule(sim, index, 1);
        return;
    }
    collector_stop(sim, index);
}

static bool files_has_records(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].node && node_may_store(sim->nodes[i].node, slice_text(FILES_NAMESPACE)))
            return true;
    return false;
}

/* No request is running, so most runs need not wait for the leases. */
void files_wait_for_collectors(struct sim *sim)
{
    instant end = sim->now + COLLECT_MAX_US;

    files_world(sim)->is_impatient = sim->seed % 16 != 0;
    while (!sim->failure[0] && files_has_records(sim) && sim->now < end)
        sim_samples(sim, sim->now + INSTANT_S(1));
    if (files_has_records(sim))
        sim_fail(sim, "V4: the collectors do not finish");
    files_world(sim)->is_impatient = false; /* other parts of `all` still upload files */
}

void files_stop_rules(struct sim *sim)
{
    files_world(sim)->has_rules = false;
}

/* --- hooks */

static void files_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed | 1, plan);
    plan->network = PROFILE_LAN; /* an upload takes too many round trips for a short run */
    plan->delay_min_us = plan->delay_min_us > 500 ? 500 : plan->delay_min_us;
    plan->delay_mean_us = plan->delay_mean_us > 500 ? 500 : plan->delay_mean_us;
    plan->disk_us = plan->disk_us > 500 ? 500 : plan->disk_us;
    plan->elastic = !plan->is_calm && plan->peers > 1 && seed % 4 < 2;
    plan->skew = seed % 8 == 7 ? plan->skew : 0;
    plan->has_equal_clocks = plan->skew == 0;
    plan->safety_s = 6;
}

static struct front *files_open(struct sim *sim)
{
    struct front *front = front_open(sim);

    front->files = calloc(1, sizeof *front->files);
    ensure(front->files);
    front->files_config = &FILES_CONFIG;
    front->think_us += 20000;
    return front;
}

void files_add_key(struct sim *sim)
{
    struct event key = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};

    key.request.op =
        (struct op){.kind = OP_PUT,
                    .consistency = CONSISTENCY_ALL,
                    .ns = slice_text("_s3"),
                    .key = slice_text(FILES_KEY_ID),
                    .kv.body = slice_text("{\"secret_access_key\":\"" FILES_SECRET "\"}")};
    sim_step(sim, &sim->nodes[0], &key);
    sim_samples(sim, sim->now + INSTANT_S(1));
}

static void files_begin(struct sim *sim)
{
    files_add_key(sim);
    for (uint32_t i = 0; i < sim->node_count; i++)
        collector_schedule(sim, i, PASS_US);
}

static void files_start(struct sim *sim)
{
    struct front *front = files_open(sim);

    front_add_clients(front, &FRONT_FILES, 3);
    front_add_clients(front, &FRONT_OBJECTS, 3);
    files_begin(sim);
}

static bool files_fault(struct sim *sim)
{
    return sim->seed % 5 == 0 && sim_full_fault(sim);
}

/* Crashes or pauses a peer that has just received the result of an op. */
static void files_interrupt(struct sim *sim, struct sim_node *peer)
{
    if (!sim->is_faulty || !peer->node || peer->paused_until > sim->now)
        return;
    if (sim->plan.crash && prng_chance(&sim->rng, 1, 3)) {
        sim_crash(sim, peer, false);
        sim_after(sim, INSTANT_MS(100), SIM_BOOT, SLICE_NONE)->node = peer->index;
    } else {
        peer->paused_until = sim->now + prng_between(&sim->rng, 1, PAUSE_MAX_US);
    }
}

static void files_act(struct sim *sim, const struct sim_event *event)
{
    if (event->direction == FILES_COLLECT)
        collector_act(sim, &sim->nodes[event->conn]);
    else if (event->direction == FILES_INTERRUPT)
        files_interrupt(sim, &sim->nodes[event->conn]);
    else
        front_act(sim, event);
}

static void files_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result)
{
    struct front *front = sim->state;

    if (!front)
        return;
    if (sim->is_faulty && prng_chance(&front->rng, 1, 200))
        front_schedule(front, 0, (enum front_event)FILES_INTERRUPT, peer->index);
    if (asked == front->files->collectors[peer->index].asked)
        collector_reply(sim, peer->index, result);
    else
        front_reply(sim, peer, asked, result);
}

static void files_lost(struct sim *sim, const struct sim_node *peer)
{
    if (!sim->state)
        return;
    front_net_lost(sim->state, peer);
    collector_stop(sim, peer->index);
}

static void files_close(struct sim *sim)
{
    struct files_world *world = files_world(sim);

    for (uint32_t i = 0; world && i < FRONT_PEERS_MAX; i++) {
        file_collect_close(&world->collectors[i].collect);
        file_expire_close(&world->collectors[i].expire);
    }
    free(world);
    front_close(sim);
}

const struct sim_profile SIM_FILES = {.name = "files",
                                      .draw = files_draw,
                                      .start = files_start,
                                      .run = front_run,
                                      .fault = files_fault,
                                      .act = files_act,
                                      .reply = files_reply,
                                      .lost = files_lost,
                                      .sample = sim_full_sample,
                                      .close = files_close};

/* --- the profile `versions`, with the workload of sim_edge_versions.c */

static void versions_start(struct sim *sim)
{
    front_add_clients(files_open(sim), &FRONT_VERSIONS, 5);
    files_begin(sim);
}

const struct sim_profile SIM_VERSIONS = {.name = "versions",
                                         .draw = files_draw,
                                         .start = versions_start,
                                         .run = front_run,
                                         .act = files_act,
                                         .reply = files_reply,
                                         .lost = files_lost,
                                         .close = files_close};

/* --- the profile `retention`, with the workloads of sim_edge_retention.c */

static bool retention_has_wrong_clock(uint64_t seed, const struct sim_plan *plan)
{
    return seed % 4 != 0 && plan->peers >= 3;
}

static void retention_plan(uint64_t seed, struct sim_plan *plan)
{
    files_draw(seed, plan);
    plan->skew = 0;
    plan->has_equal_clocks = true;
    plan->elastic &= !retention_has_wrong_clock(seed, plan); /* most clocks must stay right */
    plan->safety_s = 10;
}

static void retention_start(struct sim *sim)
{
    struct front *front = files_open(sim);

    sim->has_locked_bucket = front->files->has_rules = front->expects_rejections = true;
    front->think_us += 60000;
    front_add_clients(front, &FRONT_RETENTION, 5);
    front_add_clients(front, &FRONT_ATTACKS, 1);
    files_begin(sim);
}

/* Sets the clock of one peer, always the same, ahead or back by up to a day. */
static bool retention_fault(struct sim *sim)
{
    static const int64_t errors_ms[] = {0, 10000, -10000, 3600000, -3600000, 86400000};

    if (!retention_has_wrong_clock(sim->seed, &sim->plan) || prng_chance(&sim->rng, 1, 2))
        return false;
    sim->nodes[sim->seed % 3].wall_offset_ms =
        errors_ms[prng_below(&sim->rng, FRONT_COUNT(errors_ms))];
    return true;
}

const struct sim_profile SIM_RETENTION = {.name = "retention",
                                          .draw = retention_plan,
                                          .start = retention_start,
                                          .run = front_run,
                                          .fault = retention_fault,
                                          .act = files_act,
                                          .reply = files_reply,
                                          .lost = files_lost,
                                          .close = files_close};

/* --- the profile `sites`, with the workloads of sim_edge_sites.c */

static void sites_start(struct sim *sim)
{
    struct front *front = files_open(sim);

    front_add_clients(front, &FRONT_DEPLOYS, 2);
    front_add_clients(front, &FRONT_VISITS, 4);
    for (uint32_t i = 0; i < sim->node_count; i++)
        collector_schedule(sim, i, PASS_US);
}

static void sites_close(struct sim *sim)
{
    if (sim->state)
        sites_close_proxies(sim->state);
    files_close(sim);
}

const struct sim_profile SIM_SITES = {.name = "sites",
                                      .draw = files_draw,
                                      .start = sites_start,
                                      .run = front_run,
                                      .act = files_act,
                                      .reply = files_reply,
                                      .lost = files_lost,
                                      .close = sites_close};
