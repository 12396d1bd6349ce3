/* sim_past.c: the plan, the faults and the final checks of the profile `history` (sim_past.h). Its
 * phases are those of `frontend`. History is turned on while clients write. It is kept for good,
 * for a few seconds, or up to a size.
 *
 *   Y6  every time within the retention period can be read, and much older ones are refused
 *   Y7  retained rows stay within `history_bytes`, and are collected with the tombstones that they
 *       hold, once the horizon has passed them or history is off
 *   Y8  no disk holds a purged value in the end */
#include <inttypes.h>
#include <time.h>

#include "sim_past.h"

#define BURST_US INSTANT_MS(400) /* of each second */
#define JOB_US INSTANT_S(30)     /* for a job of the final checks, with its retries */
#define COLLECT_US INSTANT_S(300)
#define FINAL_MOMENTS 12u

enum { PAST_ACTOR_DUE = FRONT_EVENTS };

static const enum past_role ROLES[PAST_ACTORS] = {
    ROLE_WRITER, ROLE_WRITER, ROLE_WRITER, ROLE_WRITER,  ROLE_WRITER, ROLE_MOVER,
    ROLE_MOVER,  ROLE_MOVER,  ROLE_READER, ROLE_READER,  ROLE_READER, ROLE_READER,
    ROLE_WALKER, ROLE_BACKUP, ROLE_PURGER, ROLE_OPERATOR};

static struct past_world *past_world(const struct sim *sim)
{
    return sim->state ? ((const struct front *)sim->state)->clients[0].state : NULL;
}

static void past_draw(uint64_t seed, struct sim_plan *plan)
{
    uint32_t cold = plan->cold;
    struct prng rng;

    front_draw(seed * 64, plan);
    prng_init(&rng, seed ^ 0x9a57ull);
    plan->cold = cold;
    plan->replicas = plan->replicas == 1 ? 3 : plan->replicas;
    plan->has_equal_clocks = prng_chance(&rng, 1, 2);
    plan->sync_ms = prng_chance(&rng, 1, 2) ? (uint32_t)prng_between(&rng, 100, 1000) : 0;
    plan->hints = prng_chance(&rng, 1, 2) ? 1000 : 0;
    plan->safety_s = plan->is_calm ? 5 : 12;
    if (plan->is_calm)
        return;
    plan->elastic = prng_chance(&rng, 1, 3);
    if (seed % 8 == 0 && plan->network != PROFILE_WAN) {
        plan->peers = plan->hosts = 5;
        plan->replicas = 3;
        plan->forget_s = 6;
        plan->fault_every_ms = 6000;
        plan->safety_s = 30;
        plan->crash = plan->pause = plan->skew = plan->sync_fail = plan->elastic = 0;
    }
}

/* One clock at a time is wrong, by a second up to a year. A majority must know the time. */
static bool past_fault(struct sim *sim)
{
    static const int64_t jumps[] = {1500, 4000, 60000, 31536000000};
    struct past_world *world = past_world(sim);
    int64_t jump = jumps[prng_below(&world->rng, FRONT_COUNT(jumps))];
    uint32_t skew = sim->plan.skew;

    if (skew == 0)
        return false;
    if (prng_chance(&world->rng, 1, 3)) {
        sim->nodes[world->wrong_clock].wall_offset_ms =
            prng_chance(&world->rng, 1, 2) ? jump : -jump;
        return true;
    }
    sim->plan.skew = 0;
    sim_fault(sim);
    sim->plan.skew = skew;
    return true;
}

/* --- the clients */

static void past_schedule(struct past_world *world, const struct past_actor *actor)
{
    struct sim *sim = world->sim;
    instant when = sim->now + 1 + prng_below(&world->rng, world->think_us);

    if (actor->is_continued && actor->status == STATUS_OK)
        when = sim->now + 1 + prng_below(&world->rng, world->think_us / 4);
    else if (when % INSTANT_S(1) >= BURST_US)
        when += INSTANT_S(1) - when % INSTANT_S(1) + prng_below(&world->rng, world->think_us);
    front_schedule(sim->state, when - sim->now, (enum front_event)PAST_ACTOR_DUE,
                   (uint32_t)(actor - world->actors));
}

static void past_act(struct sim *sim, const struct sim_event *event)
{
    struct past_world *world = past_world(sim);
    struct past_actor *actor;
    struct sim_node *peer;

    if (event->direction != PAST_ACTOR_DUE) {
        front_act(sim, event);
        return;
    }
    if (world->is_final)
        return;
    actor = &world->actors[event->conn];
    peer = sim_awake_peer(sim, &world->rng);
    if (peer && (actor->is_continued || (sim->are_clients_on && past_choose(world, actor))))
        past_send(world, actor, peer);
    else
        past_schedule(world, actor);
}

/* Without faults, a request fails only for a time that is not covered, or under contention. */
static void past_check_status(struct past_world *world, const struct past_actor *actor)
{
    struct sim *sim = world->sim;
    bool is_read = actor->role == ROLE_READER;
    uint64_t ms = op_time_ms(world->moments[actor->moment].time);

    if (!sim->plan.is_calm && !world->is_final)
        return;
    if (actor->status == STATUS_NO_HISTORY && is_read && past_is_kept(world, actor->space, ms))
        sim_fail(sim, "Y6: moment %u is refused, but is within the history", actor->moment);
    if (actor->status != STATUS_OK && sim->plan.is_calm && sim->plan.network != PROFILE_WAN &&
        !(is_read && (actor->status == STATUS_NO_HISTORY || actor->status == STATUS_FUTURE)))
        sim_fail(sim, "Y6: op %d fails with %s although nothing has failed", (int)actor->kind,
                 status_text(actor->status));
}

static void past_answer(struct past_world *world, struct past_actor *actor,
                        const struct result *result)
{
    past_receive(world, actor, result);
    past_check_status(world, actor);
    if (!world->is_final)
        past_schedule(world, actor);
}

static void past_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    struct past_world *world = past_world(sim);

    for (uint32_t i = 0; world && i < PAST_ACTORS; i++) {
        if (world->actors[i].ticket == asked) {
            past_answer(world, &world->actors[i], result);
            return;
        }
    }
    front_reply(sim, peer, asked, result);
}

static void past_lost(struct sim *sim, const struct sim_node *peer)
{
    struct past_world *world = past_world(sim);

    if (!world)
        return;
    front_net_lost(sim->state, peer);
    for (uint32_t i = 0; i < PAST_ACTORS; i++)
        if (world->actors[i].ticket != 0 && world->actors[i].peer == peer->index)
            past_answer(world, &world->actors[i],
                        &(struct result){.status = STATUS_CLOSED, .outcome = OUTCOME_UNKNOWN});
}

/* --- a client that reads through HTTP */

static void past_on_http(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    struct past_read read = {tag / PAST_KEYS, tag % PAST_KEYS, client->sent_at, 0, 0};

    if (reply->outcome != FRONT_DONE)
        return;
    client->successes++;
    read.value = reply->status == 200 ? past_number(slice_text(reply->body)) : 0;
    if (reply->status == 200 || reply->status == 404)
        past_note_read(client->state, &read);
}

static void past_next_http(struct front_client *client)
{
    struct past_world *world = client->state;
    uint32_t moment = past_pick_moment(world);
    uint32_t key = (uint32_t)prng_below(&world->rng, PAST_KEYS);
    uint64_t ms = op_time_ms(world->moments[moment].time);
    time_t seconds = (time_t)(ms / 1000);
    char text[32];
    struct tm parts;

    if (PAST_NAMES[key].space != PAST_STRONG || PAST_NAMES[key].kind == PAST_COUNTER)
        return;
    ensure(strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts)) > 0);
    front_http(client, FRONT_ON(past_on_http, moment * PAST_KEYS + key), "",
               "GET /v1/kv/" FRONT_NS "/%s?at=%s.%03uZ", PAST_NAMES[key].text, text,
               (unsigned)(ms % 1000));
}

/* --- the final checks */

/* Runs the rest of an actor's job. */
static void past_finish(struct past_world *world, struct past_actor *actor, bool must_send)
{
    struct sim *sim = world->sim;
    instant end = sim->now + JOB_US;

    while (!sim->failure[0] && (must_send || actor->ticket != 0 || actor->is_continued)) {
        struct sim_node *peer = actor->ticket == 0 ? sim_awake_peer(sim, &world->rng) : NULL;

        if (peer)
            past_send(world, actor, peer);
        must_send &= !peer;
        sim_run(sim, sim->now + INSTANT_MS(10));
        if (sim->now > end)
            sim_fail(sim, "Y6: op %d does not finish after heal", (int)actor->kind);
    }
}

/* Runs a job until it succeeds or is refused for its time, and returns which. */
static enum status past_run(struct past_world *world, struct past_actor *actor, enum op_kind kind)
{
    struct sim *sim = world->sim;
    instant end = sim->now + JOB_US;

    for (;;) {
        past_begin(world, actor, kind);
        past_finish(world, actor, true);
        if (actor->status == STATUS_OK || actor->status == STATUS_NO_HISTORY ||
            actor->status == STATUS_FUTURE || sim->failure[0])
            return actor->status;
        sim_samples(sim, sim->now + INSTANT_MS(500));
        if (sim->now > end)
            sim_fail(sim, "Y6: op %d of key %u keeps failing with %s after heal", (int)kind,
                     actor->key, status_text(actor->status));
    }
}

static struct past_actor *past_actor(struct past_world *world, enum past_role role)
{
    struct past_actor *actor = world->actors;

    while (actor->role != role)
        actor++;
    return actor;
}

static void past_read_again(struct past_world *world)
{
    struct past_actor *reader = past_actor(world, ROLE_READER);
    struct past_actor *walker = past_actor(world, ROLE_WALKER);

    for (walker->key = 0; walker->key < PAST_KEYS; walker->key++)
        if (PAST_NAMES[walker->key].space != PAST_PLAIN)
            (void)past_run(world, walker, OP_VERSIONS);
    for (uint32_t i = 0; i < 2 * FINAL_MOMENTS && world->moment_count > 0; i++) {
        uint64_t ms, age = 2 * world->keep_ms + 3000 + past_clock_error_ms(world);

        reader->space = i % 2 ? PAST_EVENTUAL : PAST_STRONG;
        reader->key = 1;
        reader->moment = i / 2 * world->moment_count / FINAL_MOMENTS;
        ms = op_time_ms(world->moments[reader->moment].time);
        if (world->moments[reader->moment].opened == 0 &&
            past_run(world, reader, i % 4 < 2 ? OP_SCAN : OP_LIST) == STATUS_OK &&
            ms + age < sim_true_ms(world->sim, reader->begun))
            sim_fail(world->sim, "Y6: moment %u is too old, and can still be read", reader->moment);
    }
}

struct past_disks {
    const struct past_world *world;
    uint64_t retained, bytes, tombstones;
    int64_t secret; /* a purged write that is still stored; 0: none */
};

static bool past_visit(void *context, const struct store_row *row)
{
    struct past_disks *disks = context;
    const uint8_t *at = memmem(row->value.data, row->value.size, " is secret", 10), *end = at;

    if (store_key_is_version(row->key) && !sim_gc_is_locked(disks->world->sim, row->key)) {
        disks->retained++;
        disks->bytes += row->key.size + row->value.size;
    }
    if (!at)
        return true;
    while (at[-1] >= '0' && at[-1] <= '9')
        at--; /* the length of the metadata precedes the id, and is no digit */
    if (disks->world->writes[past_number(slice_of(at, (size_t)(end - at)))].purged != 0)
        disks->secret = past_number(slice_of(at, (size_t)(end - at)));
    return true;
}

static struct past_disks past_inspect(const struct past_world *world)
{
    struct past_disks disks = {.world = world, .tombstones = sim_gc_tombstones(world->sim)};

    array_each (const struct sim_node, peer, world->sim->nodes, world->sim->node_count)
        if (peer->node)
            sim_disk_each(peer, STORE_OBJ, past_visit, &disks);
    return disks;
}

/* Waits until the disks hold no purged value, and at most `bytes` of retained rows. */
static void past_await_collection(struct past_world *world, uint64_t bytes)
{
    struct sim *sim = world->sim;
    instant end = sim->now + COLLECT_US;
    struct past_disks disks = past_inspect(world);

    while (disks.bytes > bytes || disks.secret != 0 || (bytes == 0 && disks.tombstones > 0)) {
        if (sim->now > end && disks.secret != 0)
            sim_fail(sim, "Y8: a disk holds write %" PRId64 ", which was purged", disks.secret);
        if (sim->now > end)
            sim_fail(sim, "Y7: %" PRIu64 " retained rows and %" PRIu64 " tombstones are left",
                     disks.retained, disks.tombstones);
        if (sim->failure[0])
            return;
        sim_samples(sim, sim->now + INSTANT_S(1));
        disks = past_inspect(world);
    }
}

/* Replicas need a few rounds of anti-entropy to agree. */
static void past_check_replicas(struct sim *sim)
{
    for (unsigned tries = 0; !sim->failure[0]; tries++) {
        sim_check_final(sim);
        if (!sim->failure[0] || tries == 30 || !strncmp(sim->failure, "D3: peer", 8))
            return;
        sim->failure[0] = 0;
        sim_samples(sim, sim->now + INSTANT_S(2));
    }
}

/* Returns the default number of replicas, which an operator may have changed. */
static uint64_t past_replicas(const struct sim *sim)
{
    struct node_config config = {0};

    for (uint32_t i = 0; config.replicas == 0 && i < sim->node_count; i++)
        if (sim->nodes[i].node)
            node_config_in_effect(sim->nodes[i].node, &config);
    return config.replicas;
}

static void past_audit(struct front_client *client)
{
    struct past_world *world = client->state;
    struct past_actor *admin = past_actor(world, ROLE_OPERATOR);
    struct sim *sim = world->sim;

    world->is_final = true;
    for (uint32_t i = 0; i < PAST_ACTORS; i++)
        past_finish(world, &world->actors[i], false);
    for (admin->space = PAST_STRONG; admin->space <= PAST_EVENTUAL; admin->space++)
        if (world->on_at[admin->space] == 0)
            (void)past_run(world, admin, OP_SPACE_PUT);
    past_read_again(world);
    past_check_reads(world);
    /* The limit is per namespace. A replica that gets a row from anti-entropy does not count it. */
    past_await_collection(world, world->bytes_max ? 5 * past_replicas(sim) * world->bytes_max
                                                  : UINT64_MAX);
    past_check_replicas(sim);
    world->is_off = world->keep_ms == HISTORY_FOREVER_MS || sim->plan.skew;
    for (admin->space = PAST_STRONG; world->is_off && admin->space <= PAST_EVENTUAL; admin->space++)
        (void)past_run(world, admin, OP_SPACE_PUT);
    if (!sim->plan.skew) /* a row with a time in the future may stay until then */
        past_await_collection(world, 0);
    past_check_replicas(sim);
}

static const struct front_workload PAST_HTTP = {"history", FRONT_HTTP, sizeof(struct past_world),
                                                past_next_http, past_audit};

static void past_start(struct sim *sim)
{
    struct front *front = front_open(sim);
    struct past_world *world;
    struct past_actor *admin;

    front_add_clients(front, &PAST_HTTP, 1);
    world = past_world(sim);
    world->sim = sim;
    world->write_count = 1;
    prng_init(&world->rng, sim->seed ^ 0x9a58ull);
    world->think_us = (uint32_t)prng_between(&world->rng, 20000, 80000);
    world->think_us *= sim->plan.forget_s ? 3 : 1; /* those runs are long */
    world->wrong_clock = (uint32_t)prng_below(&world->rng, sim->node_count);
    world->keep_ms =
        sim->seed % 4 == 1 ? prng_between(&world->rng, 1000, 6000) : HISTORY_FOREVER_MS;
    world->bytes_max = sim->seed % 8 == 2 ? prng_between(&world->rng, 4000, 20000) : 0;
    for (uint32_t i = 0; i < PAST_ACTORS; i++)
        world->actors[i].role = ROLES[i];
    front_make_strong(front);
    admin = past_actor(world, ROLE_OPERATOR);
    admin->space = PAST_PLAIN;
    world->is_final = true;
    (void)past_run(world, admin, OP_SPACE_PUT);
    world->is_final = false;
    world->turn_on_at = sim->now + prng_below(&world->rng, INSTANT_S(2));
    for (uint32_t i = 0; i < PAST_ACTORS; i++)
        past_schedule(world, &world->actors[i]);
}

const struct sim_profile SIM_HISTORY = {.name = "history",
                                        .draw = past_draw,
                                        .start = past_start,
                                        .run = front_run,
                                        .fault = past_fault,
                                        .act = past_act,
                                        .reply = past_reply,
                                        .lost = past_lost,
                                        .close = front_close};
