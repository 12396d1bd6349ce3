/* sim_edge_functions.c: the profile `functions`. Each Redis client keeps replacing a library of its
 * own, and calls the functions of all clients, at changing peers.
 *
 *   X4  a loaded function is never lost, and FCALL runs the latest version that was loaded a second
 *       before the call; in a LAN without faults, the latest that was loaded before it */
#include "sim_edge.h"

#define LOADERS 5u
#define LIBRARIES_MAX 4000u

struct functions_state {
    /* A load with an unknown outcome may take effect later, so its library is abandoned. */
    struct functions_library {
        uint32_t sent, loaded; /* versions */
        instant loaded_at;
    } libraries[LIBRARIES_MAX];
    uint32_t count;
    struct functions_loader {
        uint32_t own;           /* its library, counted from 1; 0: it needs a new one */
        uint32_t called, least; /* the library of its FCALL, and the lowest correct version */
    } loaders[LOADERS];
};

static void functions_on_load(struct front_client *client, uint32_t version,
                              const struct front_reply *reply)
{
    struct functions_state *state = client->state;
    struct functions_loader *loader = &state->loaders[client->rank];

    if (reply->outcome == FRONT_DONE) {
        state->libraries[loader->own].loaded = version;
        state->libraries[loader->own].loaded_at = client->front->sim->now;
    } else {
        loader->own = 0;
    }
    client->must_close |= reply->value && prng_chance(&client->front->rng, 1, 3);
}

/* The codec reports "Function not found" as F8. */
static void functions_on_call(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    const struct functions_state *state = client->state;
    const struct functions_loader *loader = &state->loaders[client->rank];
    int64_t version = front_number(reply->value);

    (void)tag;
    if (reply->outcome != FRONT_DONE)
        return;
    client->successes++;
    if (version < loader->least || version > state->libraries[loader->called].sent)
        sim_fail(client->front->sim, "X4: peer-%u ran version %lld of f%u after version %u",
                 client->peer, (long long)version, loader->called, loader->least);
}

static void functions_load(struct front_client *client, struct functions_loader *loader)
{
    struct functions_state *state = client->state;
    uint32_t version;

    if (loader->own == 0 && state->count + 1 == LIBRARIES_MAX)
        return;
    if (loader->own == 0)
        loader->own = ++state->count;
    version = ++state->libraries[loader->own].sent;
    front_resp(client, FRONT_ON(functions_on_load, version),
               "FUNCTION LOAD REPLACE #!lua\tname=l%u\nredis.register_function('f%u',"
               "function(k)redis.call('INCR',k[1])return\t%u\tend)",
               loader->own, loader->own, version);
}

static void functions_next(struct front_client *client)
{
    struct functions_state *state = client->state;
    struct functions_loader *loader = &state->loaders[client->rank];
    const struct sim *sim = client->front->sim;
    bool is_prompt = sim->plan.is_calm && sim->plan.network != PROFILE_WAN;
    const struct functions_library *library;

    loader->called = prng_chance(&client->front->rng, 1, 2)
                         ? state->loaders[prng_below(&client->front->rng, LOADERS)].own
                         : (uint32_t)prng_below(&client->front->rng, state->count + 1);
    library = &state->libraries[loader->called];
    if (library->loaded == 0 || prng_chance(&client->front->rng, 1, 12)) {
        functions_load(client, loader);
        return;
    }
    loader->least = is_prompt || library->loaded_at + INSTANT_S(1) < sim->now ? library->loaded : 1;
    front_resp(client, FRONT_ON(functions_on_call, 0), "FCALL f%u 1 calls%u", loader->called,
               client->rank);
}

static const struct front_workload FRONT_FUNCTIONS = {
    "functions", FRONT_RESP, sizeof(struct functions_state), functions_next, NULL};

static void functions_start(struct sim *sim)
{
    struct front *front = front_open(sim);

    front->is_clustered = false;
    front_add_clients(front, &FRONT_FUNCTIONS, LOADERS);
    front_make_strong(front);
}

static void functions_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->is_together = seed % 2;
}

const struct sim_profile SIM_FUNCTIONS = {.name = "functions",
                                          .draw = functions_draw,
                                          .start = functions_start,
                                          .run = front_run,
                                          .act = front_act,
                                          .reply = front_reply,
                                          .lost = front_lost,
                                          .close = front_close};
