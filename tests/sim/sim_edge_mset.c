/* sim_edge_mset.c: Redis clients that always write, delete and read the same three keys together,
 * with one command. Each write stores its own id in all of them.
 *
 *   F6  MSET, MSETNX, MGET, DEL and EXISTS of several keys are atomic, and MGET is never stale */
#include "sim_edge.h"

#define KEYS 3

/* A write, a delete or a read. Times are ticks. */
struct mset_op {
    enum front_outcome outcome;
    uint64_t sent;
    uint64_t applied; /* when a client first knew that it had been applied, or 0 */
    uint64_t floor;   /* the state's floor when it was sent */
};

struct mset_state {
    struct mset_op ops[FRONT_IDS_MAX]; /* by id, from 1 */
    uint32_t count;
    uint64_t floor; /* a write that was applied before this time has been overwritten */
};

static void mset_applied(struct front_client *client, struct mset_op *op)
{
    struct mset_state *mset = client->state;

    if (!op->applied)
        op->applied = ++client->front->ticks;
    mset->floor = op->sent > mset->floor ? op->sent : mset->floor;
}

/* MSETNX replies 0 if it wrote nothing. */
static void mset_on_write(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    struct mset_op *op = &((struct mset_state *)client->state)->ops[id];

    op->outcome = json_is_integer(reply->value) && front_number(reply->value) == 0 ? FRONT_REFUSED
                                                                                   : reply->outcome;
    if (op->outcome == FRONT_REFUSED && op->applied)
        sim_fail(client->front->sim, "F6: write %u was refused after a client had read it", id);
    if (op->outcome != FRONT_DONE)
        return;
    mset_applied(client, op);
    client->successes++;
}

static void mset_on_count(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    (void)tag;
    if (front_number(reply->value) % KEYS != 0)
        sim_fail(client->front->sim, "F6: client-%u finds %lld of %d keys that change together",
                 client->index, (long long)front_number(reply->value), KEYS);
}

static void mset_on_delete(struct front_client *client, uint32_t id,
                           const struct front_reply *reply)
{
    mset_on_count(client, id, reply);
    if (reply->outcome == FRONT_DONE)
        mset_applied(client, &((struct mset_state *)client->state)->ops[id]);
}

static void mset_on_read(struct front_client *client, uint32_t id, const struct front_reply *reply)
{
    struct mset_state *mset = client->state;
    struct sim *sim = client->front->sim;
    long long seen[KEYS];

    if (reply->outcome != FRONT_DONE)
        return;
    for (size_t i = 0; i < KEYS; i++)
        seen[i] = front_number(json_array_get(reply->value, i));
    if (seen[0] != seen[1] || seen[0] != seen[2])
        sim_fail(sim, "F6: MGET of client-%u returns a mix of the writes %lld, %lld and %lld",
                 client->index, seen[0], seen[1], seen[2]);
    else if (seen[0] < 0 || seen[0] > mset->count || mset->ops[seen[0]].outcome == FRONT_REFUSED)
        sim_fail(sim, "F6: MGET returns write %lld, which was refused or never sent", seen[0]);
    else if (mset->ops[seen[0]].applied && mset->ops[seen[0]].applied < mset->ops[id].floor)
        sim_fail(sim, "F6: MGET returns write %lld, which had been overwritten", seen[0]);
    else if (seen[0] != 0)
        mset_applied(client, &mset->ops[seen[0]]);
}

static uint32_t mset_begin(struct front_client *client)
{
    struct mset_state *mset = client->state;

    ensure(mset->count + 1 < FRONT_IDS_MAX);
    mset->ops[++mset->count] =
        (struct mset_op){.sent = ++client->front->ticks, .floor = mset->floor};
    return mset->count;
}

static void mset_next(struct front_client *client)
{
    uint32_t id = mset_begin(client), how = front_pick(client, 9);
    char k[KEYS] = {'a', 'b', 'c'};

    prng_shuffle(&client->front->rng, k, KEYS, 1);
    if (how < 4)
        front_resp(client, FRONT_ON(mset_on_write, id), "%s m%c %u m%c %u m%c %u",
                   how == 0 ? "MSETNX" : "MSET", k[0], id, k[1], id, k[2], id);
    else if (how < 7)
        front_resp(client, FRONT_ON(mset_on_read, id), "MGET m%c m%c m%c", k[0], k[1], k[2]);
    else if (how == 7)
        front_resp(client, FRONT_ON(mset_on_delete, id), "DEL m%c m%c m%c", k[0], k[1], k[2]);
    else
        front_resp(client, FRONT_ON(mset_on_count, id), "EXISTS m%c m%c m%c", k[0], k[1], k[2]);
}

static void mset_ask_final(struct front_client *client, uint32_t tag)
{
    front_resp(client, FRONT_ON(front_keep, tag), "MGET ma mb mc");
}

static void mset_audit(struct front_client *client)
{
    uint32_t id = mset_begin(client);
    const struct front_reply *reply = front_await(client, mset_ask_final, 0);

    if (reply)
        mset_on_read(client, id, reply);
}

const struct front_workload FRONT_MSET = {"mset", FRONT_RESP, sizeof(struct mset_state), mset_next,
                                          mset_audit};
