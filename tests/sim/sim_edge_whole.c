/* sim_edge_whole.c: two workloads with Redis commands on whole databases (node_nslock.h).
 *
 *   F14 KEYS, DBSIZE and RANDOMKEY see a database at one instant
 *   F15 no client sees a part of FLUSHALL or loses a later write, unless a FLUSHALL has failed */
#include "sim_edge.h"

static void whole_on_other(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)client, (void)tag, (void)reply;
}

/* --- F14. Keys are created and deleted in groups of three, such as a4, m4 and z4. One key, whose
 * name begins with r, is renamed back and forth. It is created together with p and q. */

#define KEYS_GROUPS 4u
#define KEYS_RENAME                                                                                \
    "if\tredis.call('exists',KEYS[1])==1\tthen\tredis.call('rename',KEYS[1],KEYS[2])\tend"

struct keys_state {
    bool is_created; /* p, q and the renamed key exist */
};

static void keys_on_create(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    ((struct keys_state *)client->state)->is_created |= reply->outcome == FRONT_DONE;
}

static void keys_on_size(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    (void)tag;
    if (reply->outcome != FRONT_DONE)
        return;
    client->successes++;
    if (front_number(reply->value) % 3 != 0 || front_number(reply->value) == 0)
        sim_fail(client->front->sim, "F14: DBSIZE returns %lld, but keys come in groups of three",
                 (long long)front_number(reply->value));
}

static void keys_on_list(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    uint32_t groups[KEYS_GROUPS] = {0}, renamed = 0;

    (void)tag;
    if (reply->outcome != FRONT_DONE)
        return;
    client->successes++;
    for (size_t i = 0; i < json_array_size(reply->value); i++) {
        const char *key = front_text(json_array_get(reply->value, i));

        if (key[0] == 'r')
            renamed++;
        else if (key[1])
            groups[(unsigned)(key[1] - '0') % KEYS_GROUPS]++;
    }
    if (renamed != 1)
        sim_fail(client->front->sim, "F14: KEYS lists the renamed key %u times", renamed);
    for (uint32_t i = 0; i < KEYS_GROUPS; i++)
        if (groups[i] % 3 != 0)
            sim_fail(client->front->sim, "F14: KEYS lists %u keys of group %u", groups[i], i);
}

static void keys_on_random(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    if (reply->outcome == FRONT_DONE && !json_is_string(reply->value))
        sim_fail(client->front->sim, "F14: RANDOMKEY finds no key");
}

static void keys_next(struct front_client *client)
{
    uint32_t group = (uint32_t)prng_below(&client->front->rng, KEYS_GROUPS);
    uint32_t how = (uint32_t)prng_below(&client->front->rng, 5) + (client->rank < 2 ? 0 : 5);

    front_resp(client, FRONT_IGNORE, "SELECT " FRONT_KEYS_NS);
    if (!((struct keys_state *)client->state)->is_created)
        front_resp(client, FRONT_ON(keys_on_create, 0), "MSETNX p 1 q 1 r0 1");
    else if (how < 2)
        front_resp(client, FRONT_ON(keys_on_size, 0), "DBSIZE");
    else if (how < 4)
        front_resp(client, FRONT_ON(keys_on_list, 0), "KEYS *");
    else if (how == 4)
        front_resp(client, FRONT_ON(keys_on_random, 0), "RANDOMKEY");
    else if (how < 7)
        front_resp(client, FRONT_ON(whole_on_other, 0), "EVAL " KEYS_RENAME " 2 r%u r%u", group % 2,
                   1 - group % 2);
    else if (prng_chance(&client->front->rng, 1, 2))
        front_resp(client, FRONT_ON(whole_on_other, 0), "MSET a%u 1 m%u 1 z%u 1", group, group,
                   group);
    else
        front_resp(client, FRONT_ON(whole_on_other, 0), "DEL a%u m%u z%u", group, group, group);
}

const struct front_workload FRONT_KEYS = {"keys", FRONT_RESP, sizeof(struct keys_state), keys_next,
                                          NULL};

/* --- F15. One client writes a new key to two databases, and then runs FLUSHALL. The others look
 * for that key in both, one after the other, and then write to the database that is emptied last.
 * If they have found the key deleted, their write must survive. */

#define FLUSH_LINGER_US INSTANT_S(10) /* for which a failed FLUSHALL may still delete keys */

struct flush_state {
    uint32_t written, ready; /* the latest key that was sent, and that both databases have had */
    uint32_t acks;           /* of `written` */
    instant failed_at;
    uint32_t flushes, open;             /* the FLUSHALLs that were sent, and that have no reply */
    uint32_t alone;                     /* `flushes` while only one can have deleted `written` */
    bool is_flushed;                    /* the writer's FLUSHALL has succeeded */
    bool must_survive[FRONT_IDS_MAX];   /* by key: a client has written after it was deleted */
    bool was_absent[FRONT_CLIENTS_MAX]; /* by rank: in the first database that the client read */
    bool is_torn[FRONT_IDS_MAX];        /* by key: it was absent and then present */
    bool is_excused[FRONT_IDS_MAX];
};

static void flush_on_write(struct front_client *client, uint32_t key,
                           const struct front_reply *reply)
{
    struct flush_state *flush = client->state;

    flush->acks += reply->outcome == FRONT_DONE;
    if (flush->acks == 2)
        flush->ready = key;
    flush->is_excused[key] |=
        flush->failed_at && client->front->sim->now < flush->failed_at + FLUSH_LINGER_US;
}

/* `first` is the key that was ready when the command was sent. The FLUSHALL of another client than
 * the writer may run between the two writes of a key. */
static void flush_on_flush(struct front_client *client, uint32_t first,
                           const struct front_reply *reply)
{
    struct flush_state *flush = client->state;

    client->successes += reply->outcome == FRONT_DONE;
    flush->open--;
    flush->is_flushed |= reply->outcome == FRONT_DONE && client->rank == 0;
    if (reply->outcome == FRONT_DONE && client->rank == 0)
        return;
    if (reply->outcome != FRONT_DONE)
        flush->failed_at = client->front->sim->now;
    for (uint32_t key = first; key <= flush->written; key++)
        flush->is_excused[key] = true;
}

static void flush_on_first(struct front_client *client, uint32_t key,
                           const struct front_reply *reply)
{
    (void)key;
    ((struct flush_state *)client->state)->was_absent[client->rank] =
        reply->outcome == FRONT_DONE && json_is_null(reply->value);
}

static void flush_on_second(struct front_client *client, uint32_t key,
                            const struct front_reply *reply)
{
    struct flush_state *flush = client->state;

    flush->is_torn[key] |= flush->was_absent[client->rank] && reply->outcome == FRONT_DONE &&
                           json_is_string(reply->value);
}

static void flush_on_later(struct front_client *client, uint32_t key,
                           const struct front_reply *reply)
{
    struct flush_state *flush = client->state;

    flush->must_survive[key] |= flush->was_absent[client->rank] && reply->outcome == FRONT_DONE;
}

static void flush_on_survivor(struct front_client *client, uint32_t key,
                              const struct front_reply *reply)
{
    const struct flush_state *flush = client->state;

    if (reply->outcome == FRONT_DONE && json_is_null(reply->value) &&
        flush->flushes == flush->alone && !flush->is_excused[key])
        sim_fail(client->front->sim, "F15: FLUSHALL %u has deleted a later write", key);
}

static void flush_on_old(struct front_client *client, uint32_t key, const struct front_reply *reply)
{
    if (reply->outcome == FRONT_DONE && !json_is_null(reply->value))
        sim_fail(client->front->sim, "F15: key %u has survived FLUSHALL", key);
}

static void flush_send(struct front_client *client)
{
    struct flush_state *flush = client->state;

    flush->flushes++;
    flush->open++;
    front_resp(client, FRONT_ON(flush_on_flush, flush->ready), "FLUSHALL %s",
               prng_chance(&client->front->rng, 2, 3) ? "ASYNC" : "SYNC");
}

/* Checks what the writer's last FLUSHALL has left. */
static void flush_check(struct front_client *client)
{
    struct flush_state *flush = client->state;
    uint32_t key = flush->written;

    front_resp(client, FRONT_IGNORE, "SELECT 1");
    front_resp(client, FRONT_ON(flush_on_old, key), "GET f%u", key);
    front_resp(client, FRONT_IGNORE, "SELECT 7");
    if (flush->must_survive[key])
        front_resp(client, FRONT_ON(flush_on_survivor, key), "GET w%u", key);
}

static void flush_next(struct front_client *client)
{
    struct flush_state *flush = client->state;
    uint32_t first = (uint32_t)prng_below(&client->front->rng, 2);

    if (client->rank == 0 && flush->is_flushed && flush->ready == flush->written) {
        flush->is_flushed = false;
        flush_check(client);
    } else if (client->rank == 0 && client->step++ % 2 == 0) {
        flush->is_flushed = false;
        flush->alone = flush->open == 0 ? flush->flushes + 1 : 0;
        flush->written++;
        ensure(flush->written < FRONT_IDS_MAX);
        flush->acks = 0;
        for (uint32_t db = 0; db < 2; db++) {
            front_resp(client, FRONT_IGNORE, "SELECT %u", db);
            front_resp(client, FRONT_ON(flush_on_write, flush->written), "SET f%u 1",
                       flush->written);
        }
    } else if (client->rank == 0) {
        flush_send(client);
    } else {
        front_resp(client, FRONT_IGNORE, "SELECT %u", first);
        front_resp(client, FRONT_ON(flush_on_first, flush->ready), "GET f%u", flush->ready);
        front_resp(client, FRONT_IGNORE, "SELECT %u", 1 - first);
        front_resp(client, FRONT_ON(flush_on_second, flush->ready), "GET f%u", flush->ready);
        front_resp(client, FRONT_IGNORE, "SELECT 7");
        front_resp(client, FRONT_ON(flush_on_later, flush->ready), "SET w%u 1", flush->ready);
        if (client->rank == 1 && prng_chance(&client->front->rng, 1, 8)) /* locks compete */
            front_resp(client, FRONT_ON(whole_on_other, 0), "DBSIZE");
        if (client->rank == 2 && prng_chance(&client->front->rng, 1, 8))
            flush_send(client);
    }
}

static void flush_audit(struct front_client *client)
{
    const struct flush_state *flush = client->state;

    for (uint32_t key = 1; key <= flush->written; key++)
        if (flush->is_torn[key] && !flush->is_excused[key])
            sim_fail(client->front->sim, "F15: a client saw key %u deleted in one database only",
                     key);
}

const struct front_workload FRONT_FLUSH = {"flush", FRONT_RESP, sizeof(struct flush_state),
                                           flush_next, flush_audit};
