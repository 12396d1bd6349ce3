/* sim_edge_drop.c: Redis clients write and read three keys together, while one client deletes them
 * along with a large value. That deletion has no record (node_strong_participant.c).
 *
 *   F13 no client sees a part of a large deletion, unless the deletion fails
 *
 * A failed deletion may stay partial, so the clients then move on to a new generation of keys. */
#include "sim_edge.h"

/* DEL adds up the sizes of its arguments, so it names one value eight times to pass 1 MiB. */
#define LARGE_SIZE 140000u
#define LARGE_NAMES "l l l l l l l l"

struct drop_state {
    uint32_t writes;
    uint32_t generation;
    bool has_failed[FRONT_IDS_MAX], is_torn[FRONT_IDS_MAX]; /* by generation */
};

static void drop_on_delete(struct front_client *client, uint32_t generation,
                           const struct front_reply *reply)
{
    struct drop_state *drop = client->state;

    if (reply->outcome == FRONT_DONE) {
        client->successes++;
        return;
    }
    drop->has_failed[generation] = true;
    drop->generation++;
    ensure(drop->generation < FRONT_IDS_MAX);
}

static void drop_on_read(struct front_client *client, uint32_t generation,
                         const struct front_reply *reply)
{
    struct drop_state *drop = client->state;

    for (size_t i = 1; reply->outcome == FRONT_DONE && i < 3; i++)
        drop->is_torn[generation] |=
            !json_equal(json_array_get(reply->value, 0), json_array_get(reply->value, i));
}

static void drop_on_other(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    (void)tag;
    client->successes += reply->outcome == FRONT_DONE;
}

static void drop_next(struct front_client *client)
{
    struct drop_state *drop = client->state;
    uint32_t at = drop->generation, id = ++drop->writes;

    if (client->rank > 0 && front_pick(client, 4) > 0) {
        front_resp(client, FRONT_ON(drop_on_read, at), "MGET da%u db%u dc%u", at, at, at);
        return;
    }
    if (client->rank == 0)
        front_resp(client, FRONT_ON(drop_on_other, 0), "SETRANGE l %u x", LARGE_SIZE);
    front_resp(client, FRONT_ON(drop_on_other, 0), "MSET da%u %u db%u %u dc%u %u", at, id, at, id,
               at, id);
    if (client->rank == 0)
        front_resp(client, FRONT_ON(drop_on_delete, at), "DEL da%u db%u dc%u " LARGE_NAMES, at, at,
                   at);
}

static void drop_audit(struct front_client *client)
{
    const struct drop_state *drop = client->state;

    for (uint32_t i = 0; i <= drop->generation; i++)
        if (drop->is_torn[i] && !drop->has_failed[i])
            sim_fail(client->front->sim,
                     "F13: MGET saw a part of a deletion that succeeded, in generation %u", i);
}

const struct front_workload FRONT_DROP = {"drop", FRONT_RESP, sizeof(struct drop_state), drop_next,
                                          drop_audit};
