/* sim_edge_scatter.c: one client changes scattered fields of a large hash, so that checkpoints give
 * its chunks patches (redis_patch.c). A write is repeated until it is acknowledged, and never
 * lowers a field, so the client knows the whole hash whenever it reads.
 *
 *   F31 a large hash has the last value of every field */
#include "sim_edge.h"

#define FIELDS 500u
#define PER_WRITE 4u /* fields */
#define STRIDE 131u  /* between them */
#define RAISE                                                                                      \
    "local\tr,k=redis.call,KEYS[1];local\tfunction\traise(f,n)"                                    \
    "if(tonumber(r('hget',k,f))or-1)<n\tthen\tr('hset',k,f,string.rep('0',60)..n)end;end;"

struct scatter_state {
    uint32_t values[FIELDS];
    uint32_t serial, first; /* the value and the first field of the latest write */
    bool is_acked;
};

static void scatter_on_write(struct front_client *client, uint32_t, const struct front_reply *reply)
{
    struct scatter_state *state = client->state;

    state->is_acked = reply->outcome == FRONT_DONE;
    client->successes += state->is_acked;
}

static void scatter_write(struct front_client *client, struct front_request on)
{
    const struct scatter_state *state = client->state;

    front_resp(client, FRONT_IGNORE, "SELECT " FRONT_NS);
    front_resp(client, on, "EVAL " RAISE "for\ti=0,%u\tdo\traise((%u+i*%u)%%%u,%u)end 1 scattered",
               (state->serial == 0 ? FIELDS : PER_WRITE) - 1, state->first, STRIDE, FIELDS,
               state->serial);
}

static void scatter_on_read(struct front_client *client, uint32_t, const struct front_reply *reply)
{
    const struct scatter_state *state = client->state;
    int64_t sum = 0;

    for (uint32_t field = 0; field < FIELDS; field++)
        sum += (field + 1) * (int64_t)(state->values[field] + 1);
    if (reply->outcome == FRONT_DONE && front_number(reply->value) != sum)
        sim_fail(client->front->sim, "F31: after write %u, the fields add up to %lld, not %lld",
                 state->serial, (long long)front_number(reply->value), (long long)sum);
}

static void scatter_read(struct front_client *client, struct front_request on)
{
    front_resp(client, FRONT_IGNORE, "SELECT " FRONT_NS);
    front_resp(client, on,
               "EVAL local\ta,s=redis.call('hgetall',KEYS[1]),0;"
               "for\ti=1,#a,2\tdo\ts=s+(a[i]+1)*(a[i+1]+1)end;return\ts 1 scattered");
}

static void scatter_next(struct front_client *client)
{
    struct scatter_state *state = client->state;

    if (state->is_acked && prng_chance(&client->front->rng, 1, 6)) {
        scatter_read(client, FRONT_ON(scatter_on_read, 0));
        return;
    }
    if (state->is_acked) {
        state->serial++;
        state->first = (uint32_t)prng_below(&client->front->rng, FIELDS);
        for (uint32_t i = 0; i < PER_WRITE; i++)
            state->values[(state->first + i * STRIDE) % FIELDS] = state->serial;
    }
    state->is_acked = false;
    scatter_write(client, FRONT_ON(scatter_on_write, 0));
}

static void scatter_ask_final(struct front_client *client, uint32_t is_read)
{
    (is_read ? scatter_read : scatter_write)(client, FRONT_ON(front_keep, is_read));
}

static void scatter_audit(struct front_client *client)
{
    const struct front_reply *reply;

    if (front_await(client, scatter_ask_final, false) &&
        (reply = front_await(client, scatter_ask_final, true)))
        scatter_on_read(client, 0, reply);
}

const struct front_workload FRONT_SCATTER = {"scatter", FRONT_RESP, sizeof(struct scatter_state),
                                             scatter_next, scatter_audit};
