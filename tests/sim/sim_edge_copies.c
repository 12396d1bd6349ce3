/* sim_edge_copies.c: clients move sorted sets between two keys, with commands that a sequencer runs
 * as jobs (redis_job.h). The sets are large enough to be written as chunks.
 *
 * Each increment of a set also sets a bit in a long string, and replaces a list's large element,
 * which begins and ends with the number of increments.
 *
 *   F30 a set is in exactly one of its keys, and has all its members and increments */
#include "sim_edge.h"

#define MEMBERS 60u
/* Swaps the keys unless the set is in the first. `fill` creates it. */
#define FIND                                                                                       \
    "local\ta,b,r=KEYS[1],KEYS[2],redis.call;if\tr('exists',a)==0\tthen\ta,b=b,a\tend;"            \
    "local\tfunction\tfill()for\ti=1,%u\tdo\tr('zadd',a,0,string.rep('m',30)..i)end;end;"

#define ELEMENT(count) count "..string.rep('e',10000).." count "\t"

static const char *const MOVES[] = {
    "r('rename',a,b)",
    "r('copy',a,b)r('del',a)",
    "r('zunionstore',b,2,a,b)r('del',a)",
    "r('zinterstore',b,2,a,a,'aggregate','max')r('del',a)",
    "r('zdiffstore',a,2,a,b)",
    "r('zrangestore',b,a,0,-1)r('del',a)",
    "r('sort',a,'alpha','store',b)r('zrangestore',b,a,0,r('llen',b)-1)r('del',a)",
};

struct copies_set {
    bool is_created;
    uint32_t acked, sent; /* increments */
};

struct copies_state {
    struct copies_set sets[FRONT_CLIENTS_MAX]; /* by rank */
};

static struct copies_set *copies_set_of(const struct front_client *client)
{
    return &((struct copies_state *)client->state)->sets[client->rank];
}

static void copies_send(struct front_client *client, struct front_request on, const char *first,
                        const char *second)
{
    front_resp(client, FRONT_IGNORE, "SELECT " FRONT_NS);
    front_resp(client, on, "EVAL " FIND "%s%s 2 copy%u.a copy%u.b", MEMBERS, first, second,
               client->rank, client->rank);
}

static void copies_on_create(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    (void)tag;
    copies_set_of(client)->is_created |= reply->outcome == FRONT_DONE;
}

static void copies_on_move(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    copies_set_of(client)->acked += reply->outcome == FRONT_DONE;
    client->successes += reply->outcome == FRONT_DONE;
}

/* `least` is the number of increments that were acknowledged before the read. */
static void copies_on_read(struct front_client *client, uint32_t least,
                           const struct front_reply *reply)
{
    int64_t keys, members, sum, bits, noted;

    if (reply->outcome != FRONT_DONE)
        return;
    keys = front_number(json_array_get(reply->value, 0));
    members = front_number(json_array_get(reply->value, 1));
    sum = front_number(json_array_get(reply->value, 2));
    bits = front_number(json_array_get(reply->value, 3));
    noted = front_number(json_array_get(reply->value, 4));
    if (noted != sum)
        sim_fail(client->front->sim, "F30: set %u has %lld increments, but its element has %lld",
                 client->rank, (long long)sum, (long long)noted);
    if (bits != sum)
        sim_fail(client->front->sim, "F30: set %u has %lld increments, but %lld bits", client->rank,
                 (long long)sum, (long long)bits);
    if (keys != 1 || members != MEMBERS || sum < least || sum > copies_set_of(client)->sent)
        sim_fail(client->front->sim,
                 "F30: set %u is in %lld keys, with %lld members and %lld of %u increments",
                 client->rank, (long long)keys, (long long)members, (long long)sum, least);
}

static void copies_read(struct front_client *client, struct front_request on)
{
    copies_send(client, on, "local\tn,sum=0,0;",
                "for\t_,m\tin\tipairs(r('zrange',a,0,-1))do\tn,sum=n+1,sum+r('zscore',a,m)end;"
                "local\te=r('lindex',KEYS[1]..'.list',0);"
                "return{r('exists',a,b),n,sum,r('bitcount',KEYS[1]..'.bits'),"
                "e==" ELEMENT("sum") "and\tsum\tor\te\tand-1\tor\t0}");
}

static void copies_next(struct front_client *client)
{
    struct copies_set *set = copies_set_of(client);
    uint64_t how = prng_below(&client->front->rng, FRONT_COUNT(MOVES) + 2);

    if (!set->is_created) {
        copies_send(client, FRONT_ON(copies_on_create, 0), "",
                    "if\tr('exists',a)==0\tthen\tfill()end");
    } else if (how < FRONT_COUNT(MOVES)) {
        set->sent++;
        copies_send(client, FRONT_ON(copies_on_move, 0),
                    "local\tn,l=r('zincrby',a,1,string.rep('m',30)..7),KEYS[1]..'.list';"
                    "r('setbit',KEYS[1]..'.bits',80000+701*n,1)"
                    "r('rpush',l," ELEMENT(
                        "n") ")r('ltrim',l,-1,-1)"
                             "if\tn%3==0\tthen\tr('rename',l,l..2)r('rename',l..2,l)end;",
                    MOVES[how]);
    } else {
        copies_read(client, FRONT_ON(copies_on_read, set->acked));
    }
}

static void copies_ask_final(struct front_client *client, uint32_t tag)
{
    copies_read(client, FRONT_ON(front_keep, tag));
}

static void copies_audit(struct front_client *first)
{
    for (struct front_client *client = first; client->workload == first->workload; client++) {
        const struct front_reply *reply =
            copies_set_of(client)->is_created ? front_await(client, copies_ask_final, 0) : NULL;

        if (reply)
            copies_on_read(client, copies_set_of(client)->acked, reply);
    }
}

const struct front_workload FRONT_COPIES = {"copies", FRONT_RESP, sizeof(struct copies_state),
                                            copies_next, copies_audit};
