/* sim_edge.c: the plan and the phases of the profile `frontend` (sim_edge.h). A seed chooses one to
 * three workloads, so that each has enough clients to race with each other. Every eighth
 * seed adds large deletions, the next one long pipelines, and another Consul trees. Every sixteenth
 * runs only commands on whole databases, every 32nd only keyspace notifications, and another only
 * eventual counters. A third one in 32 runs only eventual pipelines, in every second case on a
 * single peer. One in eight runs with long pipelines has a single peer too.
 *
 *   F9  every request is answered, every workload makes progress, and after the faults have ended
 *       every key can be read
 *   F12 without faults no request fails in a LAN, and at most a tenth in a WAN
 *
 * The profile has shorter phases than the others and leaves the convergence of replicas to them. */
#include "sim_edge_history.h"

#define WAN_DELAY_US 30000u /* one way */
#define SETTLE_US INSTANT_S(90)
#define RECOVERED_US INSTANT_S(8) /* for each workload to succeed once in a settled cluster */
/* Transactions whose outcome is unknown are committed or aborted within this time. */
#define RESOLVE_US INSTANT_S(10)

/* A workload that appears twice is chosen twice as often. */
static const struct front_workload *const front_workloads[] = {
    &FRONT_APPEND, &FRONT_APPEND, &FRONT_APPEND, &FRONT_QUEUE,      &FRONT_QUEUE,
    &FRONT_QUEUE,  &FRONT_BANK,   &FRONT_BANK,   &FRONT_MSET,       &FRONT_WATCH,
    &FRONT_TXN,    &FRONT_TXN,    &FRONT_LOCK,   &FRONT_CONSUL_CAS, &FRONT_ETCD_CAS};

void front_draw(uint64_t seed, struct sim_plan *plan)
{
    static const uint8_t replicas[] = {1, 3, 3, 3, 5};
    struct prng rng;

    prng_init(&rng, seed ^ 0xf407e4dull);
    plan->replicas = replicas[prng_below(&rng, FRONT_COUNT(replicas))];
    plan->peers = plan->replicas == 5 ? (uint32_t)prng_between(&rng, 5, FRONT_PEERS_MAX)
                                      : (uint32_t)prng_between(&rng, 3, 5);
    plan->hosts = plan->peers;
    plan->partition_bits = (uint8_t)prng_between(&rng, 2, 3);
    plan->clients = 0;
    plan->gc_ms = (uint32_t)prng_between(&rng, 100, 300);
    plan->safety_s = 8;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 300, 2000);
    plan->elastic = prng_chance(&rng, 1, 4);
    if (prng_chance(&rng, 1, 4)) {
        plan->network = PROFILE_WAN;
        plan->delay_min_us = WAN_DELAY_US;
    } else if (prng_chance(&rng, 1, 2)) { /* fast links and disks: many more transactions */
        plan->delay_min_us /= 10;
        plan->delay_mean_us /= 10;
        plan->disk_us /= 5;
    }
    plan->is_calm = prng_chance(&rng, 1, 3);
    plan->is_immediate = prng_chance(&rng, 1, 2);
    if (seed % 64 == 26 || seed % 64 == 57) {
        plan->peers = plan->hosts = 1;
        plan->elastic = 0;
    }
    plan->has_group_commit = seed % 8 == 1; /* the transactions of pipelines rely on it */
    /* In the workload `expiry`, a clock ahead by a TTL lets an expiry overtake its own SET. */
    plan->has_equal_clocks = seed % 64 == 43 && plan->is_calm;
    if (seed % 64 == 11 && !plan->is_calm) { /* partitions that outlast the detection of a loss */
        plan->safety_s *= 5;
        plan->fault_every_ms *= 3;
    }
    if (plan->is_calm)
        plan->loss = plan->duplicate = plan->corrupt = plan->reset = plan->slow = plan->sync_fail =
            plan->crash = plan->pause = plan->cut = plan->skew = plan->elastic = 0;
}

/* --- setting up */

static bool front_is_strong(const struct front *front)
{
    for (const char *const *ns = front->strong; *ns; ns++)
        for (uint32_t i = 0; i < front->sim->node_count; i++)
            if (!node_is_ordered(front->sim->nodes[i].node, slice_text(*ns)))
                return false;
    return true;
}

/* Runs until the condition holds, but no longer than `limit_us`. Returns whether it holds. */
static bool front_wait(struct front *front, bool (*holds)(const struct front *), uint64_t limit_us)
{
    struct sim *sim = front->sim;
    instant end = sim->now + limit_us;

    while (!sim->failure[0] && !holds(front) && sim->now < end)
        sim_samples(sim, sim->now + INSTANT_MS(250));
    return holds(front);
}

/* A sequencer writes the rows of a bucket at once, so most runs without S3 clients have none. */
static bool front_wants_buckets(const struct front *front)
{
    array_each (const struct front_client, client, front->clients, front->client_count)
        if (client->workload->protocol >= FRONT_S3)
            return true;
    return front->has_dialogs || front->expects_rejections || front->sim->seed % 5 == 0;
}

void front_make_strong(struct front *front)
{
    static const char *const usual[] = {FRONT_NS, NULL};
    struct sim *sim = front->sim;

    front->strong = front->strong ? front->strong : usual;
    for (const char *const *ns = front->strong; *ns; ns++) {
        struct event event = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};

        event.request.op = (struct op){
            .kind = OP_SPACE_PUT,
            .ns = slice_text(*ns),
            .space.settings = {.set = SPACE_CONFLICT,
                               .conflict = CONFLICT_STRONG,
                               .bucket = front_wants_buckets(front) ? BUCKET_YES : BUCKET_NO}};
        if (!strcmp(*ns, "db9")) /* so that FRONT_MOVE can cross from one placement to the other */
            event.request.op.space.settings.placement = PLACEMENT_SPREAD;
        sim_step(sim, &sim->nodes[0], &event);
    }
    if (!front_wait(front, front_is_strong, INSTANT_S(20)))
        sim_fail(sim, "F9: the namespace does not become strong");
}

void front_add_clients(struct front *front, const struct front_workload *workload, uint32_t count)
{
    void *state;

    for (uint32_t i = 0; i < front->client_count; i++)
        if (front->clients[i].workload == workload)
            return;
    state = calloc(1, workload->state_size);
    ensure(state && front->client_count + count <= FRONT_CLIENTS_MAX);
    for (uint32_t rank = 0; rank < count; rank++) {
        struct front_client *client = &front->clients[front->client_count];

        *client =
            (struct front_client){.front = front,
                                  .workload = workload,
                                  .state = state,
                                  .index = front->client_count++,
                                  .rank = rank,
                                  .habit = front->habit ? front->habit : prng_next(&front->rng)};
        buffer_init(&client->input, 1u << 24);
    }
}

struct front *front_open(struct sim *sim)
{
    struct front *front = calloc(1, sizeof(*front));
    struct prng *rng;

    ensure(front != NULL);
    sim->state = front;
    sim->plan.strong += !sim->plan.strong; /* so sim_fault.c wipes only one disk at a time */
    front->sim = sim;
    front->ns = FRONT_NS;
    rng = &front->rng;
    prng_init(rng, sim->seed ^ 0xf407e4eull);
    front->is_clustered = prng_chance(rng, 1, 2);
    front->loop_us = (uint32_t)prng_between(rng, 10, prng_chance(rng, 1, 2) ? 100 : 4000);
    front->think_us = (uint32_t)prng_between(rng, 2000, 40000);
    front->hang_ups = prng_chance(rng, 1, 2) ? (uint32_t)prng_between(rng, 5, 60) : 0;
    front->splits = prng_chance(rng, 1, 2) ? (uint32_t)prng_between(rng, 10, 70) : 0;
    front->padding = prng_chance(rng, 1, 5) ? 500 : 0;
    front_net_open(front);
    front->history = front_history_new(front);
    front->habit = prng_chance(rng, 1, 3) ? prng_next(rng) & ~1ull : 0;
    return front;
}

static void front_start(struct sim *sim)
{
    struct front *front = front_open(sim);
    struct prng *rng = &front->rng;
    uint32_t kinds = (uint32_t)prng_between(rng, 1, 3);

    if (sim->seed % 16 == 13) {
        static const char *const strong[] = {FRONT_NS, FRONT_KEYS_NS, FRONT_FLUSH_NS, NULL};

        front->strong = strong;
        kinds = 0; /* FLUSHALL would delete the keys of other workloads */
        front_add_clients(front, &FRONT_KEYS, 5);
        front_add_clients(front, &FRONT_FLUSH, 5);
    }
    if (sim->seed % 32 == 11) {
        kinds = 0;
        front_add_clients(front, sim->seed % 64 == 11 ? &FRONT_PUBSUB : &FRONT_EXPIRY, 8);
    }
    if (sim->seed % 32 == 19) {
        kinds = 0;
        front_add_clients(front, &FRONT_NOTIFY, 8);
    }
    if (sim->seed % 32 == 26) {
        kinds = 0;
        front_add_clients(front, &FRONT_ORDER, 10);
    }
    if (sim->seed % 32 == 27) {
        kinds = 0;
        front_add_clients(front, &FRONT_COUNTER, 7);
    }
    for (uint32_t i = 0; i < kinds; i++) {
        uint32_t count = (uint32_t)prng_between(rng, 3, kinds == 1 ? 8 : 7 - kinds);

        front_add_clients(front, front_workloads[prng_below(rng, FRONT_COUNT(front_workloads))],
                          count);
    }
    if (sim->seed % 8 == 0 && front->client_count + 3 <= FRONT_CLIENTS_MAX)
        front_add_clients(front, &FRONT_DROP, 3);
    if (sim->seed % 8 == 4 && front->client_count + 4 <= FRONT_CLIENTS_MAX)
        front_add_clients(front, &FRONT_TREE, 4);
    if (sim->seed % 8 == 6 && front->client_count < FRONT_CLIENTS_MAX)
        front_add_clients(front, &FRONT_ERASE, 1);
    if (sim->seed % 8 == 1)
        front_add_clients(front, &FRONT_PIPELINE, 4);
    front_make_strong(front);
}

/* --- phases */

static void front_inject_faults(struct front *front)
{
    struct sim *sim = front->sim;
    instant end = sim->now + INSTANT_S(sim->plan.safety_s);

    sim->is_faulty = !sim->plan.is_calm;
    while (sim->now < end && !sim->failure[0]) {
        sim_samples(sim, sim->now +
                             prng_between(&sim->rng, 1, INSTANT_MS(2 * sim->plan.fault_every_ms)));
        if (!sim->failure[0] && sim->is_faulty)
            sim_fault(sim);
    }
    sim->is_faulty = false;
    sim_net_heal(sim);
    (void)sim_fault_heal_clocks(sim);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (!sim->nodes[i].node)
            sim_after(sim, prng_below(&sim->rng, INSTANT_S(1)), SIM_BOOT, SLICE_NONE)->node = i;
}

static bool front_is_settled(const struct front *front)
{
    struct sim *sim = front->sim;

    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].paused_until > sim->now)
            return false;
    return sim_check_is_settled(sim);
}

/* Returns a workload of which no client has had a success, or NULL. */
static const struct front_workload *front_starved(const struct front *front)
{
    for (uint32_t i = 0; i < front->client_count; i++) {
        uint32_t successes = 0;

        for (uint32_t j = 0; j < front->client_count; j++)
            if (front->clients[j].workload == front->clients[i].workload)
                successes += front->clients[j].successes;
        if (successes == 0)
            return front->clients[i].workload;
    }
    return NULL;
}

static bool front_has_progressed(const struct front *front)
{
    return !front_starved(front);
}

void front_set_clients(struct front *front, bool is_on)
{
    front->sim->are_clients_on = is_on;
    for (uint32_t i = 0; is_on && i < front->client_count; i++) {
        front->clients[i].successes = 0;
        front_schedule(front, prng_below(&front->rng, front->think_us), FRONT_CLIENT_DUE, i);
    }
}

static bool front_is_idle(const struct front *front)
{
    for (uint32_t i = 0; i < front->client_count; i++)
        if (front->clients[i].head != front->clients[i].tail)
            return false;
    return front_net_is_idle(front);
}

/* Lets the cluster recover while the clients rest, and then has every workload succeed again. */
static void front_recover(struct front *front)
{
    struct sim *sim = front->sim;

    sim_samples(sim, sim->now + INSTANT_S(2));
    front_set_clients(front, false);
    if (!front_wait(front, front_is_settled, SETTLE_US))
        sim_fail(sim, "M10: views, layouts or readiness still differ after heal");
    front_set_clients(front, true);
}

/* Clients that contend for a key take turns. Across a WAN, a turn can come after the deadline. */
static void front_check_errors(const struct front *front)
{
    uint32_t allowed = front->sim->plan.network == PROFILE_WAN ? front->replies / 10 : 0;

    if (front->errors > allowed)
        sim_fail(front->sim, "F12: %u of %u replies are errors although nothing has failed",
                 front->errors, front->replies);
}

void front_await_progress(struct front *front)
{
    /* Requests wait while their keys move to another placement. */
    uint64_t limit_us = front->sim->plan.has_placement_moves ? SETTLE_US : RECOVERED_US;

    front->is_ending = true;
    if (!front_wait(front, front_has_progressed, limit_us))
        sim_fail(front->sim, "F9: workload %s makes no progress in a healthy cluster",
                 front_starved(front)->name);
}

void front_audit(struct front *front)
{
    struct sim *sim = front->sim;

    front_set_clients(front, false);
    if (!front_wait(front, front_is_idle, INSTANT_S(30)))
        sim_fail(sim, "F9: a request was never answered");
    if (sim->plan.is_calm)
        front_check_errors(front);
    if (sim->unknown > 0)
        sim_samples(sim, sim->now + RESOLVE_US);
    for (uint32_t i = 0; i < front->client_count && !sim->failure[0]; i++) {
        struct front_client *client = &front->clients[i];

        if (client->rank == 0 && client->workload->audit)
            client->workload->audit(client);
    }
    if (!sim->failure[0])
        front_history_check(front->history);
}

/* --- hooks */

void front_run(struct sim *sim)
{
    struct front *front = sim->state;

    front_set_clients(front, true);
    front_inject_faults(front);
    if (!sim->plan.is_calm)
        front_recover(front);
    front_await_progress(front);
    front_audit(front);
}

void front_act(struct sim *sim, const struct sim_event *event)
{
    struct front *front = sim->state;

    switch ((enum front_event)event->direction) {
    case FRONT_CONN_DUE:
        front_net_act(front, event->conn);
        break;
    case FRONT_CLIENT_DUE:
        front_client_act(&front->clients[event->conn]);
        break;
    case FRONT_HANG_UP:
        if (sim->are_clients_on)
            front_client_disconnect(&front->clients[event->conn]);
        break;
    case FRONT_EVENTS:
        ensure_unreachable();
    }
}

void front_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                 const struct result *result)
{
    (void)peer;
    if (sim->state)
        front_net_reply(sim->state, asked, result);
}

void front_lost(struct sim *sim, const struct sim_node *peer)
{
    if (sim->state)
        front_net_lost(sim->state, peer);
}

void front_stored(struct sim *sim, struct slice ns, struct slice key, const struct crdt_object *row)
{
    struct front *front = sim->state;

    for (uint16_t i = 0; front && slice_equal(ns, slice_text(FRONT_NS)) && i < row->value_count;
         i++)
        if (row->values[i].kind == CRDT_VALUE)
            front_history_stored(front->history, key, row->values[i].body);
}

void front_close(struct sim *sim)
{
    struct front *front = sim->state;

    if (!front)
        return;
    front_net_close(front);
    front_history_delete(front->history);
    front_reply_release(&front->kept);
    for (uint32_t i = 0; i < front->client_count; i++) {
        buffer_close(&front->clients[i].input);
        if (front->clients[i].rank == 0)
            free(front->clients[i].state);
    }
    free(front);
    sim->state = NULL;
}

const struct sim_profile SIM_FRONTEND = {.name = "frontend",
                                         .draw = front_draw,
                                         .start = front_start,
                                         .run = front_run,
                                         .act = front_act,
                                         .reply = front_reply,
                                         .lost = front_lost,
                                         .stored = front_stored,
                                         .close = front_close};

/* --- the profile `query`, with the workload of sim_edge_query.c */

static void query_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed | 1, plan);
    plan->partition_bits = (uint8_t)(3 + seed % 3);
    plan->elastic = !plan->is_calm && seed % 4 < 2;
    plan->hints = seed % 8 < 4 ? 0 : plan->hints; /* replicas then differ for longer */
    plan->skew = seed % 8 == 7 ? plan->skew : 0;
    plan->has_equal_clocks = plan->skew == 0;
    plan->safety_s = 8;
}

/* With little memory, a map takes only a few documents, and a query needs several rounds. */
static void query_configure(const struct sim_node *peer, struct node_config *config)
{
    config->sql_memory = peer->sim->seed % 5 < 3 ? 2u << 20 : config->sql_memory;
}

static void query_start(struct sim *sim)
{
    static const char *const strong[] = {FRONT_QUERY_NS, NULL};
    struct front *front = front_open(sim);

    front->strong = strong;
    front->think_us = 2 * front->think_us + 20000;
    front_add_clients(front, &FRONT_QUERY, 10);
    front_make_strong(front);
}

const struct sim_profile SIM_QUERY = {.name = "query",
                                      .draw = query_draw,
                                      .configure = query_configure,
                                      .start = query_start,
                                      .run = front_run,
                                      .act = front_act,
                                      .reply = front_reply,
                                      .lost = front_lost,
                                      .close = front_close};

/* --- the profile `tracking`, with the workload of sim_edge_tracking.c */

static void tracking_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed << 3 | 6, plan); /* no plan that is meant for a certain workload */
}

static void tracking_begin(struct sim *sim)
{
    struct front *front = front_open(sim);

    front->is_cluster_mode = sim->seed % 2;
    front->hang_ups /= 10; /* a cache lasts only as long as its connection */
    front_add_clients(front, &FRONT_TRACKING, 8);
    front_make_strong(front);
}

const struct sim_profile SIM_TRACKING = {.name = "tracking",
                                         .draw = tracking_draw,
                                         .start = tracking_begin,
                                         .run = front_run,
                                         .act = front_act,
                                         .reply = front_reply,
                                         .lost = front_lost,
                                         .close = front_close};
