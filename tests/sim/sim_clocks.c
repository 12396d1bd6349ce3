/* sim_clocks.c: the profile `clocks`: wall clocks are wrong for a while, and are then corrected.
 * Either one peer boots first after a power cut, with a wrong clock, or all clocks jump together.
 * The true time may be 1970, 2038 or 2106. The usual clients run meanwhile, with their invariants.
 *
 *   U2  soon after a majority of the clocks is right, every peer serves reads and writes
 *   T7  a minute later, snapshots open and new keys have the right date; until then, status warns
 */
#include <stdio.h>
#include <stdlib.h>

#include "catalog.h"
#include "sim_strong.h"

#define YEAR_MS INT64_C(31536000000)
#define KEYS 16u                   /* of each kind; enough to reach most partitions */
#define SERVES_US INSTANT_S(10)    /* after the correction */
#define RECOVERED_US INSTANT_S(68) /* the same */
#define SMALL_ERROR_MS 90000       /* its timestamps come near enough to move the HLC again */
#define DATE_ERROR_MS 3000         /* clocks differ by up to 2 s */
#define DATE_UNREPORTED_MS 18000   /* status tolerates what a restart causes */

static const char *const SPACES[] = {"dated", "ordered"}; /* eventual and strong */

struct clocks {
    struct prng rng;
    ticket open; /* the request for which clocks_ask waits */
    enum status status;
    uint64_t modified_ms, revision;
    bool is_warned, is_error_small;
    uint64_t revisions[KEYS]; /* the latest of each key that is written again and again */
    uint32_t created;         /* keys that are written once */
};

static void clocks_draw(uint64_t seed, struct sim_plan *plan)
{
    if (seed % 4 == 3)
        sim_strong_draw(seed, plan);
    plan->peers = plan->hosts = seed % 8 == 6 ? 1 : seed % 5 == 0 ? 5 : 3;
    plan->replicas = 3;
    plan->clients = plan->clients > 2 ? 2 : plan->clients;
    plan->partition_bits = 3;
    plan->gc_ms = 500;
    plan->late = plan->skew = 0;
    plan->is_strong_late = false;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = 0;
    plan->wall_start_ms = sim_plan_era(seed / 2 % 6);
}

static enum status clocks_ask(struct sim *sim, uint32_t index, struct op op)
{
    struct clocks *clocks = sim->state;
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets, .op = op}};

    clocks->open = request.request.ticket;
    clocks->status = STATUS_DEADLINE;
    if (!sim->failure[0])
        sim_step(sim, &sim->nodes[index], &request);
    while (clocks->open && !sim->failure[0])
        sim_run(sim, sim->now + INSTANT_MS(1));
    return clocks->status;
}

static void clocks_require(struct sim *sim, uint32_t index, struct op op)
{
    enum status status = clocks_ask(sim, index, op);

    if (status != STATUS_OK)
        sim_fail(sim,
                 "U2: a request of kind %u fails at peer-%u, although most clocks are right: %s",
                 op.kind, index, status_text(status));
}

static struct op clocks_op(enum op_kind kind, unsigned space, uint32_t key, char name[16])
{
    struct op op = {.kind = kind, .ns = slice_text(SPACES[space])};

    op.key = slice_of(name, (size_t)snprintf(name, 16, "k%u", key));
    if (kind == OP_PUT)
        op.kv.body = op.key;
    return op;
}

static void clocks_prepare(struct sim *sim)
{
    struct clocks *clocks = sim->state;
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof(record));
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text(SPACES[1]),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    route_write(&(struct route){.service = slice_text("shop"), .path = slice_text("/")}, &out);
    clocks_require(sim, 0, strong);
    clocks_require(sim, 0,
                   (struct op){.kind = OP_SERVICE,
                               .service = {.step = SERVICE_ROUTE,
                                           .id = slice_text("shop"),
                                           .is_enabled = true,
                                           .record = writer_done(&out)}});
    if (prng_chance(&clocks->rng, 1, 2))
        clocks_require(sim, 0,
                       (struct op){.kind = OP_SPACE_PUT,
                                   .ns = slice_text("past"),
                                   .space = {.has_history = true, .history_ms = 86400000}});
    sim_samples(sim, sim->now + INSTANT_S(2));
}

/* Returns the error of a clock that shows 1970, 2038 or 2106, or is off by some time. */
static int64_t clocks_draw_error(struct sim *sim)
{
    struct clocks *clocks = sim->state;
    int64_t now = (int64_t)sim_true_ms(sim, sim->now);
    const int64_t errors[] = {-now,    (int64_t)sim_plan_era(2) - now,
                              YEAR_MS, (int64_t)sim_plan_era(3) - now,
                              YEAR_MS, -YEAR_MS,
                              3600000, SMALL_ERROR_MS};
    int64_t error = errors[prng_below(&clocks->rng, sizeof(errors) / sizeof(*errors))];

    clocks->is_error_small = error == SMALL_ERROR_MS;
    return error > -now ? error : -now;
}

static void clocks_set(struct sim *sim, uint32_t count, int64_t error_ms)
{
    for (uint32_t i = 0; i < count; i++)
        sim->nodes[i].wall_offset_ms = error_ms;
}

static void clocks_cut_power(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        sim_crash(sim, &sim->nodes[i], false);
        sim->nodes[i].down_since = sim->now; /* torn logs belong to other profiles */
    }
    sim_run(sim, sim->now + INSTANT_S(1));
}

static void clocks_boot_all(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim_boot(sim, &sim->nodes[i]);
}

/* Writes and deletes the same strong keys. Their revisions must rise, whatever the clocks show. */
static void clocks_rewrite(struct sim *sim)
{
    struct clocks *clocks = sim->state;
    char name[16];

    for (uint32_t key = 0; key < KEYS; key++) {
        uint32_t index = key % sim->node_count;

        if (clocks_ask(sim, index, clocks_op(OP_PUT, 1, key, name)) != STATUS_OK)
            continue;
        if (clocks->revision <= clocks->revisions[key])
            sim_fail(sim, "L1: the revision of %s has fallen after a clock error", name);
        clocks->revisions[key] = clocks->revision;
        if (key % 2)
            (void)clocks_ask(sim, index, clocks_op(OP_DELETE, 1, key, name));
    }
}

static enum status clocks_snapshot(struct sim *sim, uint32_t index, bool is_closed)
{
    struct clocks *clocks = sim->state;
    struct op op = {.kind = OP_SNAPSHOT, .snapshot.id = prng_next(&clocks->rng)};
    enum status status = clocks_ask(sim, index, op);
    struct op scan = {.kind = OP_SCAN, .at = clocks->revision, .scan.is_backup = true};

    if (status == STATUS_OK)
        status = clocks_ask(sim, index, scan);
    op.snapshot.step = SNAPSHOT_CLOSE;
    if (is_closed)
        (void)clocks_ask(sim, index, op);
    return status;
}

static void clocks_boot_wrong(struct sim *sim)
{
    struct clocks *clocks = sim->state;
    char name[16];
    struct op put = clocks_op(OP_PUT, 0, 0, name);

    clocks_cut_power(sim);
    clocks_set(sim, 1, clocks_draw_error(sim));
    sim_boot(sim, &sim->nodes[0]);
    sim_run(sim, sim->now + INSTANT_S(3));
    put.consistency = CONSISTENCY_ONE;
    (void)clocks_ask(sim, 0, put);
    sim_run(sim, sim->now + INSTANT_S(3));
    clocks_boot_all(sim);
    if (sim->node_count == 1 || prng_chance(&clocks->rng, 1, 2))
        clocks_set(sim, 1, 0);
}

static void clocks_jump(struct sim *sim)
{
    struct clocks *clocks = sim->state;

    clocks_set(sim, sim->node_count, clocks_draw_error(sim));
    sim_samples(sim, sim->now + INSTANT_S(5));
    clocks_rewrite(sim);
    (void)clocks_snapshot(sim, 0, prng_chance(&clocks->rng, 1, 2));
    sim_samples(sim, sim->now + INSTANT_S(6));
    if (prng_chance(&clocks->rng, 1, 3))
        clocks_cut_power(sim);
    clocks_set(sim, prng_chance(&clocks->rng, 1, 2) ? sim->node_count / 2 + 1 : sim->node_count, 0);
    clocks_boot_all(sim);
}

/* Creates keys through all peers, and returns the largest error of their dates. */
static int64_t clocks_create(struct sim *sim)
{
    struct clocks *clocks = sim->state;
    int64_t worst_ms = 0;
    char name[16];

    for (uint32_t i = 0; i < 2 * KEYS; i++) {
        uint32_t key = KEYS + clocks->created++, index = i / 2 % sim->node_count;
        int64_t began_ms = (int64_t)sim_true_ms(sim, sim->now), error_ms;

        clocks_require(sim, index, clocks_op(OP_PUT, i % 2, key, name));
        clocks_require(sim, index, clocks_op(OP_GET, i % 2, key, name));
        error_ms = llabs((int64_t)clocks->modified_ms - began_ms);
        worst_ms = error_ms > worst_ms ? error_ms : worst_ms;
    }
    return worst_ms;
}

static uint32_t clocks_count_warnings(struct sim *sim)
{
    const struct clocks *clocks = sim->state;
    uint32_t count = 0;

    for (uint32_t i = 0; i < sim->node_count; i++) {
        clocks_require(sim, i, (struct op){.kind = OP_CLUSTER});
        count += clocks->is_warned;
    }
    return count;
}

static void clocks_check_recovered(struct sim *sim)
{
    int64_t error_ms = clocks_create(sim);

    if (error_ms > DATE_ERROR_MS)
        sim_fail(sim, "T7: the date of a new key is still wrong by %lld ms", (long long)error_ms);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        enum status status = clocks_snapshot(sim, i, true);

        if (status != STATUS_OK)
            sim_fail(sim, "T7: a snapshot still fails at peer-%u: %s", i, status_text(status));
    }
    if (clocks_count_warnings(sim) > 0)
        sim_fail(sim, "T7: status still warns of timestamps in the future");
    clocks_rewrite(sim);
}

static void clocks_run(struct sim *sim)
{
    struct clocks *clocks = sim->state = calloc(1, sizeof(*clocks));
    instant corrected;
    uint32_t warnings;

    ensure(clocks != NULL);
    prng_init(&clocks->rng, sim->seed ^ 0xc10c45ull);
    clocks_prepare(sim);
    sim_swarm_clients(sim);
    clocks_rewrite(sim);
    if (prng_chance(&clocks->rng, 1, 2))
        clocks_boot_wrong(sim);
    else
        clocks_jump(sim);
    corrected = sim->now;
    sim_samples(sim, corrected + SERVES_US);
    warnings = clocks_count_warnings(sim);
    if (clocks_create(sim) > DATE_UNREPORTED_MS && warnings < sim->node_count)
        sim_fail(sim, "T7: new keys have wrong dates, and status does not warn of it");
    clocks_rewrite(sim);
    sim_swarm_heal(sim);
    sim_samples(sim, corrected + RECOVERED_US + (clocks->is_error_small ? INSTANT_S(30) : 0));
    clocks_check_recovered(sim);
}

static void clocks_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                         const struct result *result)
{
    struct clocks *clocks = sim->state;

    (void)peer;
    if (!clocks || asked != clocks->open)
        return;
    clocks->open = 0;
    clocks->status = result->status;
    clocks->revision = result->revision;
    if (result->status == STATUS_OK && result->kind == OP_GET)
        clocks->modified_ms = result->values[0].modified_ms;
    if (result->status == STATUS_OK && result->kind == OP_CLUSTER)
        clocks->is_warned = result->view.cluster->stamps_ahead_ms > 0;
}

static void clocks_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_CLOCKS = {.name = "clocks",
                                       .draw = clocks_draw,
                                       .run = clocks_run,
                                       .reply = clocks_reply,
                                       .close = clocks_close};
