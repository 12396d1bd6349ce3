/* sim_all_twins.c: Redis clients run random commands of every data type (sim_all.h). A client owns
 * two *twins* per type, each a pair of keys. It sends every command to both: to the first one
 * plainly, and to the second one in MULTI or in a script.
 *
 *   F25 twins have the same contents, so no command is lost or repeated, and no key changes by
 * itself
 *
 * After a failure that faults can cause, the client abandons the twins and starts new ones. */
#include "sim_all.h"

#define TEXT_SIZE_MAX 700u /* a few such elements make a list that is stored in chunks */

/* $a and $b stand for the keys of a twin, $d for a digit, $i for a number that only grows, and $v
 * for a long text. Commands whose effect is random or depends on the time are left out. */
static const char *const STRINGS[] = {"SET $a $d",
                                      "SET $b $v GET",
                                      "SET $a $d NX EX 99999999",
                                      "APPEND $b $v",
                                      "INCRBY $a $d",
                                      "INCRBYFLOAT $a 1",
                                      "SETRANGE $b $d$d x",
                                      "GETRANGE $b $d -1",
                                      "GETDEL $b",
                                      "GETEX $a PERSIST",
                                      "SETBIT $b $d$d 0",
                                      "BITFIELD $b INCRBY u4 $d4 0",
                                      "BITCOUNT $b",
                                      "BITOP OR $b $a $b",
                                      "MSETNX $a 1 $b 2",
                                      "LCS $a $b",
                                      "SETNX $a $d",
                                      "BITPOS $b 1",
                                      NULL};
static const char *const LISTS[] = {"RPUSH $a $d $v",
                                    "LPUSH $a $v $v",
                                    "RPUSH $a $v $d",
                                    "LPOP $a",
                                    "RPOP $b 2",
                                    "LMOVE $a $b LEFT RIGHT",
                                    "RPOPLPUSH $b $a",
                                    "LSET $a $d $v",
                                    "LREM $a -1 $d",
                                    "LINSERT $a AFTER $d $v",
                                    "LTRIM $a 1 1$d",
                                    "LMPOP 2 $b $a RIGHT",
                                    "LPOS $a $d COUNT 0",
                                    "SORT $a ALPHA STORE $b",
                                    "LINDEX $a -$d",
                                    "RPUSHX $b $d",
                                    NULL};
static const char *const HASHES[] = {
    "HSET $a $d $v n$d $d", "HINCRBY $a n$d $d", "HINCRBYFLOAT $b $d 0.5",
    "HSETNX $a $d $d",      "HDEL $a $d n$d",    "HMGET $a $d $d",
    "HSCAN $a 0 MATCH n*",  "HRANDFIELD $a -$d", NULL};
static const char *const SETS[] = {
    "SADD $a $d $d$d",      "SADD $b $d $v",        "SREM $a $d $d",       "SMOVE $a $b $d",
    "SUNIONSTORE $a $a $b", "SINTERSTORE $b $a $b", "SDIFFSTORE $b $a $b", "SINTERCARD 2 $a $b",
    "SMISMEMBER $a $d $d",  "SSCAN $a 0",           "SRANDMEMBER $a $d",   NULL};
static const char *const SORTED_SETS[] = {
    "ZADD $a $d $d$d $d $v",
    "ZADD $b GT CH $d $d",
    "ZINCRBY $a $d $d",
    "ZPOPMIN $a",
    "ZMPOP 2 $b $a MAX",
    "ZREM $a $d $d",
    "ZREMRANGEBYSCORE $a ($d 1",
    "ZREMRANGEBYRANK $a 1$d -1",
    "ZUNIONSTORE $b 2 $a $b AGGREGATE MAX",
    "ZINTERSTORE $b 2 $a $b AGGREGATE MIN",
    "ZRANGESTORE $b $a $d 0 BYSCORE REV",
    "ZDIFF 2 $a $b",
    "ZRANK $a $d",
    "GEOADD $b 1$d $d g$d",
    "GEOSEARCH $b FROMLONLAT 15 5 BYRADIUS $d00 km ASC WITHDIST",
    NULL};
static const char *const STREAMS[] = {"XADD $a $i-1 f $v",
                                      "XADD $a MAXLEN 1$d $i-1 f $d",
                                      "XADD $b $i-* f $d",
                                      "XDEL $a $d-1",
                                      "XTRIM $a MINID $d",
                                      "XGROUP CREATE $a g 0 MKSTREAM",
                                      "XREADGROUP GROUP g c$d COUNT 2 STREAMS $a >",
                                      "XACK $a g $d-1 1$d-1",
                                      "XAUTOCLAIM $a g c$d 0 0",
                                      "XPENDING $a g",
                                      "XINFO STREAM $a FULL",
                                      "XREAD COUNT $d STREAMS $a $b 0 0",
                                      "XGROUP DELCONSUMER $a g c$d",
                                      NULL};
static const char *const ANY_TYPE[] = {"RENAME $a $b", "COPY $b $a REPLACE",
                                       "DEL $b",       "EXPIRE $a 99999999",
                                       "PERSIST $a",   "RENAMENX $b $a",
                                       "TYPE $a",      "OBJECT ENCODING $a",
                                       "TOUCH $a $b",  NULL};

static const struct twins_type {
    const char *const *commands;
    const char *read, *read_arguments;
} TYPES[] = {{STRINGS, "GET", ""},
             {LISTS, "LRANGE", " 0 -1"},
             {HASHES, "HGETALL", ""},
             {SETS, "SMEMBERS", ""},
             {SORTED_SETS, "ZRANGE", " 0 -1 WITHSCORES"},
             {STREAMS, "XRANGE", " - +"}};

struct twins {
    uint32_t generation, serial;
};

struct twins_state {
    struct twins twins[FRONT_CLIENTS_MAX][FRONT_COUNT(TYPES)];
};

static struct twins *twins_of(const struct front_client *client, uint32_t type)
{
    return &((struct twins_state *)client->state)->twins[client->rank][type];
}

/* A tag names a type and the generation of its twins. */
static uint32_t twins_tag(const struct front_client *client, uint32_t type)
{
    return twins_of(client, type)->generation * FRONT_COUNT(TYPES) + type;
}

static void twins_on_command(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    uint32_t type = tag % FRONT_COUNT(TYPES);

    if (reply->outcome != FRONT_DONE && tag == twins_tag(client, type))
        *twins_of(client, type) = (struct twins){tag / FRONT_COUNT(TYPES) + 1, 0};
    client->must_close |= reply->outcome != FRONT_DONE;
}

static void twins_on_read(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    if (reply->outcome != FRONT_DONE || tag != twins_tag(client, tag % FRONT_COUNT(TYPES)))
        return;
    for (size_t i = 0; i < 2; i++)
        if (!json_equal(json_array_get(reply->value, i), json_array_get(reply->value, 2 + i)))
            sim_fail(client->front->sim, "F25: the keys %u:%u:%zu and %u:%u:%zu differ",
                     client->rank, tag, i, client->rank, tag, 2 + i);
    client->successes++;
}

/* `rng` is a copy, so that both twins get the same arguments. */
static void twins_send(struct front_client *client, uint32_t type, uint32_t first_key,
                       const char *pattern, struct prng rng)
{
    uint32_t tag = twins_tag(client, type);
    char text[FRONT_TEXT_SIZE] = "";

    for (const char *at = pattern; *at; at++) {
        if (*at != '$')
            front_add(text, "%c", *at);
        else if (*++at == 'a' || *at == 'b')
            front_add(text, "%u:%u:%u", client->rank, tag, first_key + (*at == 'b'));
        else if (*at == 'i')
            front_add(text, "%u", twins_of(client, type)->serial);
        else if (*at == 'v')
            front_add(text, "v%0*u", (int)prng_below(&rng, TEXT_SIZE_MAX), 0);
        else
            front_add(text, "%u", (unsigned)prng_below(&rng, 10));
    }
    front_resp(client, FRONT_ON(twins_on_command, tag), "%s", text);
}

static void twins_change(struct front_client *client, uint32_t type)
{
    struct prng *rng = &client->front->rng, arguments;
    struct front_request on = FRONT_ON(twins_on_command, twins_tag(client, type));
    const char *const *commands = prng_chance(rng, 1, 8) ? ANY_TYPE : TYPES[type].commands;
    const char *pattern;
    char script[FRONT_TEXT_SIZE] = "";
    uint32_t count = 0;

    while (commands[count])
        count++;
    pattern = commands[prng_below(rng, count)];
    prng_init(&arguments, prng_next(rng));
    twins_of(client, type)->serial++;
    twins_send(client, type, 0, pattern, arguments);
    if (prng_chance(rng, 1, 2)) {
        front_add(script, "EVAL return\tredis.pcall(unpack(ARGV)) 0 %s", pattern);
        twins_send(client, type, 2, script, arguments);
    } else {
        front_resp(client, on, "MULTI");
        twins_send(client, type, 2, pattern, arguments);
        front_resp(client, on, "EXEC");
    }
}

static void twins_read(struct front_client *client, uint32_t type, front_handler *handler)
{
    uint32_t tag = twins_tag(client, type);

    front_resp(client, FRONT_IGNORE, "MULTI");
    for (uint32_t key = 0; key < 4; key++)
        front_resp(client, FRONT_IGNORE, "%s %u:%u:%u%s", TYPES[type].read, client->rank, tag, key,
                   TYPES[type].read_arguments);
    front_resp(client, FRONT_ON(handler, tag), "EXEC");
}

static void twins_next(struct front_client *client)
{
    uint32_t type = (uint32_t)prng_below(&client->front->rng, FRONT_COUNT(TYPES));

    front_resp(client, FRONT_IGNORE, "SELECT " ALL_TWINS_NS);
    for (uint64_t i = prng_between(&client->front->rng, 1, 4); i > 0; i--)
        twins_change(client, type);
    twins_read(client, type, twins_on_read);
}

static void twins_ask_final(struct front_client *client, uint32_t type)
{
    front_resp(client, FRONT_IGNORE, "SELECT " ALL_TWINS_NS);
    twins_read(client, type, front_keep);
}

static void twins_audit(struct front_client *first)
{
    for (struct front_client *client = first; client->workload == first->workload; client++)
        for (uint32_t type = 0; type < FRONT_COUNT(TYPES); type++) {
            const struct front_reply *reply = front_await(client, twins_ask_final, type);

            if (reply)
                twins_on_read(client, twins_tag(client, type), reply);
        }
}

const struct front_workload ALL_TWINS = {"twins", FRONT_RESP, sizeof(struct twins_state),
                                         twins_next, twins_audit};
