/* sim_edge_watch.c: Redis clients that watch an absent key for seconds. Meanwhile the workload's
 * first client creates the key and deletes it or lets it expire, and its tombstone is collected.
 *
 *   F7  EXEC fails if a watched key was written after WATCH, whatever has become of the key since
 *
 * EXEC may also fail without a reason, so nothing is demanded for a key that was left alone. */
#include "sim_edge.h"

#define WATCHES_MAX FRONT_IDS_MAX
#define HOLD_MAX_US INSTANT_S(6) /* between WATCH and EXEC */

enum watch_step { WATCH_IDLE, WATCH_HOLDING };

/* One WATCH of the key "wN", where N is its index. */
struct watch_key {
    bool is_watched; /* WATCH has been acknowledged */
    bool is_taken;   /* the writer has sent its commands */
    bool is_written; /* the writer's SET has been acknowledged */
    bool must_fail;  /* that was so when EXEC was sent */
};

struct watch_state {
    struct watch_key keys[WATCHES_MAX];
    uint32_t count;
    uint32_t held[FRONT_CLIENTS_MAX]; /* the key that each client watches */
};

static void watch_on_watch(struct front_client *client, uint32_t key,
                           const struct front_reply *reply)
{
    struct front *front = client->front;

    client->must_close |= reply->outcome != FRONT_DONE;
    if (reply->outcome != FRONT_DONE)
        return;
    ((struct watch_state *)client->state)->keys[key].is_watched = true;
    if (!front->is_ending)
        client->rest_until = front->sim->now + prng_below(&front->rng, HOLD_MAX_US);
}

static void watch_on_set(struct front_client *client, uint32_t key, const struct front_reply *reply)
{
    ((struct watch_state *)client->state)->keys[key].is_written = reply->outcome == FRONT_DONE;
}

static void watch_on_exec(struct front_client *client, uint32_t key,
                          const struct front_reply *reply)
{
    client->successes += reply->outcome == FRONT_DONE;
    if (json_is_array(reply->value) && ((struct watch_state *)client->state)->keys[key].must_fail)
        sim_fail(client->front->sim,
                 "F7: EXEC of client-%u succeeded although w%u was written after WATCH",
                 client->index, key);
}

static void watch_write(struct front_client *client)
{
    struct watch_state *watch = client->state;

    for (uint32_t key = 0; key < watch->count && client->tail - client->head < 16; key++) {
        if (!watch->keys[key].is_watched || watch->keys[key].is_taken)
            continue;
        watch->keys[key].is_taken = true;
        if (prng_chance(&client->front->rng, 1, 3)) {
            front_resp(client, FRONT_ON(watch_on_set, key), "SET w%u 1 PX 100", key);
        } else {
            front_resp(client, FRONT_ON(watch_on_set, key), "SET w%u 1", key);
            front_resp(client, FRONT_IGNORE, "DEL w%u", key);
        }
    }
}

/* The transaction is about the watched key alone, about another key, or a script. */
static void watch_send_exec(struct front_client *client, uint32_t key)
{
    struct watch_key *watched = &((struct watch_state *)client->state)->keys[key];
    uint64_t how = prng_below(&client->front->rng, 3);

    watched->must_fail = watched->is_written;
    front_resp(client, FRONT_IGNORE, "MULTI");
    if (how == 0)
        front_resp(client, FRONT_IGNORE, "SET w%u 2", key);
    else if (how == 1)
        front_resp(client, FRONT_IGNORE, "INCR spent");
    else
        front_resp(client, FRONT_IGNORE, "EVAL return\tredis.call('INCR','spent') 0");
    front_resp(client, FRONT_ON(watch_on_exec, key), "EXEC");
}

static void watch_next(struct front_client *client)
{
    struct watch_state *watch = client->state;
    uint32_t *held = &watch->held[client->rank];

    if (client->rank == 0) {
        watch_write(client);
    } else if (client->step == WATCH_HOLDING) {
        watch_send_exec(client, *held);
        client->step = WATCH_IDLE;
    } else {
        *held = watch->count++;
        ensure(watch->count <= WATCHES_MAX);
        front_resp(client, FRONT_ON(watch_on_watch, *held), "WATCH w%u", *held);
        client->step = WATCH_HOLDING;
    }
}

const struct front_workload FRONT_WATCH = {"watch", FRONT_RESP, sizeof(struct watch_state),
                                           watch_next, NULL};
