/* sim_edge_script.c: the profile `scripts`. Redis clients move between peers with their loaded
 * scripts and SCAN cursors, list keys in scripts, and block on one list.
 *
 *   X1  a listing in a script includes the keys that the script has written, and omits those that
 *       it has deleted
 *   X2  a scan returns its keys in ascending order and misses none, at whichever peers it runs;
 *       without faults, no peer refuses a cursor or a loaded script
 *   X3  without faults, blocked clients receive elements in the order of their arrival */
#include "sim_edge.h"

#define SCANNED_KEYS 6u
/* Swaps the keys ARGV[1] and ARGV[2], and returns them as KEYS and a loop of SCAN list them. */
#define LISTING_SCRIPT                                                                             \
    "redis.call('SET',ARGV[1],1)redis.call('DEL',ARGV[2])local\tc,t='0',{}repeat\t"                \
    "local\tr=redis.call('SCAN',c,'MATCH',ARGV[3],'COUNT',1)c=r[1]t[#t+1]=r[2][1]"                 \
    "until\tc=='0'return{table.concat(redis.call('KEYS',ARGV[3])),table.concat(t)}"
#define WAITS_MAX 4000u

/* --- listings, cursors and loaded scripts */

struct roamer {
    bool has_keys;   /* the keys that it scans exist */
    uint64_t cursor; /* of its scan */
    uint32_t seen;   /* keys in that scan so far */
    char sha[41];    /* of the script that it has loaded; empty: none */
    uint32_t script; /* the number that this script returns */
};

static struct roamer *roamer_of(const struct front_client *client)
{
    return (struct roamer *)client->state + client->rank;
}

static void roamer_on_listing(struct front_client *client, uint32_t written,
                              const struct front_reply *reply)
{
    char key[16];

    (void)snprintf(key, sizeof key, "l%u:%u", client->rank, written);
    for (size_t i = 0; i < 2 && reply->outcome == FRONT_DONE; i++)
        if (strcmp(front_text(json_array_get(reply->value, i)), key) != 0)
            sim_fail(client->front->sim, "X1: a script that left only %s listed '%s'", key,
                     front_text(json_array_get(reply->value, i)));
    client->successes += reply->outcome == FRONT_DONE;
}

static void roamer_on_keys(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    roamer_of(client)->has_keys = reply->outcome == FRONT_DONE;
}

/* Ends the connection, so that the next request probably goes to another peer. Returns whether the
 * request has succeeded. */
static bool roamer_moves_on(struct front_client *client, const struct front_reply *reply)
{
    const char *error = front_text(json_object_get(reply->value, "error"));

    client->must_close = reply->value != NULL;
    if (client->front->sim->plan.is_calm && (strstr(error, "NOSCRIPT") || strstr(error, "cursor")))
        sim_fail(client->front->sim, "X2: peer-%u answered '%s'", client->peer, error);
    return reply->outcome == FRONT_DONE;
}

static void roamer_on_page(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    const json_t *keys = json_array_get(reply->value, 1);
    struct roamer *roamer = roamer_of(client);
    char key[16];

    (void)tag;
    if (!roamer_moves_on(client, reply)) {
        roamer->cursor = roamer->seen = 0;
        return;
    }
    for (size_t i = 0; i < json_array_size(keys); i++) {
        (void)snprintf(key, sizeof key, "s%u:%u", client->rank, roamer->seen++);
        if (strcmp(front_text(json_array_get(keys, i)), key) != 0)
            sim_fail(client->front->sim, "X2: a scan returned %s in place of %s",
                     front_text(json_array_get(keys, i)), key);
    }
    roamer->cursor = (uint64_t)front_number(json_array_get(reply->value, 0));
    if (roamer->cursor == 0 && roamer->seen != SCANNED_KEYS)
        sim_fail(client->front->sim, "X2: a scan ended after %u keys", roamer->seen);
    roamer->seen = roamer->cursor == 0 ? 0 : roamer->seen;
}

static void roamer_on_load(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    if (roamer_moves_on(client, reply))
        (void)snprintf(roamer_of(client)->sha, sizeof roamer_of(client)->sha, "%s",
                       front_text(reply->value));
}

static void roamer_on_run(struct front_client *client, uint32_t script,
                          const struct front_reply *reply)
{
    if (roamer_moves_on(client, reply) && front_number(reply->value) != script)
        sim_fail(client->front->sim, "X2: EVALSHA ran another script");
}

static void roamer_scan(struct front_client *client, const struct roamer *roamer)
{
    char text[FRONT_TEXT_SIZE] = "";

    for (uint32_t i = 0; i < SCANNED_KEYS; i++)
        front_add(text, " s%u:%u 1", client->rank, i);
    if (!roamer->has_keys)
        front_resp(client, FRONT_ON(roamer_on_keys, 0), "MSET%s", text);
    else
        front_resp(client, FRONT_ON(roamer_on_page, 0), "%s %llu MATCH s%u:* COUNT 2",
                   prng_chance(&client->front->rng, 1, 2)
                       ? "SCAN"
                       : "EVAL return\tredis.call('SCAN',unpack(ARGV)) 0",
                   (unsigned long long)roamer->cursor, client->rank);
}

static void roamer_next(struct front_client *client)
{
    struct roamer *roamer = roamer_of(client);
    uint32_t choice = (uint32_t)prng_below(&client->front->rng, 6);

    if (choice < 2) {
        front_resp(client, FRONT_ON(roamer_on_listing, choice),
                   "EVAL " LISTING_SCRIPT " 0 l%u:%u l%u:%u l%u:*", client->rank, choice,
                   client->rank, 1 - choice, client->rank);
    } else if (choice < 5) {
        roamer_scan(client, roamer);
    } else if (!roamer->sha[0]) {
        roamer->script = (uint32_t)prng_below(&client->front->rng, 1000000);
        front_resp(client, FRONT_ON(roamer_on_load, 0), "SCRIPT LOAD return\t%u", roamer->script);
    } else {
        front_resp(client, FRONT_ON(roamer_on_run, roamer->script), "EVALSHA %s 0", roamer->sha);
        roamer->sha[0] = 0;
    }
}

static const struct front_workload FRONT_ROAMER = {
    "roamer", FRONT_RESP, FRONT_CLIENTS_MAX * sizeof(struct roamer), roamer_next, NULL};

/* --- blocked clients. The first client pushes ascending numbers. In a busy run it keeps the list
 * full, and all others call BLMOVE. Otherwise it pushes only for clients that are blocked. */

struct line_state {
    struct line_wait {
        instant sent;
        int64_t element; /* 0: none */
    } waits[WAITS_MAX];
    uint32_t count, pushed, served;
};

static bool line_is_busy(const struct front *front)
{
    return front->sim->seed % 2 == 0;
}

/* The time within which a blocking command reaches the queue. */
static uint64_t line_margin(const struct front *front)
{
    return INSTANT_MS(front->sim->plan.network == PROFILE_WAN ? 900 : 150);
}

static void line_on_element(struct front_client *client, uint32_t index,
                            const struct front_reply *reply)
{
    struct line_state *line = client->state;
    struct line_wait *own = &line->waits[index];
    size_t size = json_array_size(reply->value);
    uint64_t margin = line_margin(client->front);

    if (reply->outcome != FRONT_DONE || json_is_null(reply->value))
        return;
    own->element = front_number(size ? json_array_get(reply->value, size - 1) : reply->value);
    line->served++;
    client->successes++;
    for (uint32_t i = 0; i < line->count && client->front->sim->plan.is_calm; i++) {
        const struct line_wait *other = &line->waits[i];

        if (other->element != 0 &&
            (other->element < own->element ? own->sent + margin < other->sent
                                           : other->sent + margin < own->sent))
            sim_fail(client->front->sim, "X3: elements %lld and %lld went to clients out of order",
                     (long long)own->element, (long long)other->element);
    }
}

/* Returns how many elements the list should get. */
static uint32_t line_demand(const struct front_client *client)
{
    const struct front *front = client->front;
    const struct line_state *line = client->state;
    uint32_t wanted = line_is_busy(front) ? 40 : 0, stock = line->pushed - line->served;

    for (uint32_t i = 0; i < front->client_count; i++) {
        const struct front_client *other = &front->clients[i];

        wanted += other->state == line && other->rank > 0 && other->head != other->tail &&
                  other->sent_at + line_margin(front) < front->sim->now;
    }
    if (!front->sim->plan.is_calm) /* elements may have been lost with their replies */
        return wanted > 0;
    return wanted > stock ? wanted - stock : 0;
}

static void line_next(struct front_client *client)
{
    static const char *const commands[] = {"BLMOVE line done LEFT RIGHT 20", "BLPOP line 20",
                                           "BLPOP empty line 20"};
    struct front *front = client->front;
    struct line_state *line = client->state;
    char text[FRONT_TEXT_SIZE] = "";

    if (client->rank > 0 && line->count < WAITS_MAX) {
        line->waits[line->count].sent = front->sim->now;
        front_resp(client, FRONT_ON(line_on_element, line->count), "%s",
                   commands[line_is_busy(front) ? 0 : prng_below(&front->rng, 3)]);
        line->count++;
    } else if (client->rank == 0 && line_demand(client) > 0) {
        for (uint64_t n = prng_between(&front->rng, 1, line_demand(client)); n > 0; n--)
            front_add(text, " %u", ++line->pushed);
        front_resp(client, FRONT_IGNORE, "RPUSH line%s", text);
        if (!line_is_busy(front) && !front->is_ending) /* some clients must renew their wait */
            client->rest_until = front->sim->now + prng_below(&front->rng, INSTANT_MS(1500));
    }
}

static const struct front_workload FRONT_LINE = {"line", FRONT_RESP, sizeof(struct line_state),
                                                 line_next, NULL};

/* --- the profile */

static void scripts_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->has_equal_clocks = plan->is_calm; /* for the tickets of clients that wait for two keys */
}

static void scripts_start(struct sim *sim)
{
    struct front *front = front_open(sim);

    front->is_clustered = false;
    front->hang_ups = sim->plan.is_calm ? 0 : front->hang_ups;
    front_add_clients(front, &FRONT_ROAMER, 3);
    front_add_clients(front, &FRONT_LINE, 7);
    front_make_strong(front);
}

const struct sim_profile SIM_SCRIPTS = {.name = "scripts",
                                        .draw = scripts_draw,
                                        .start = scripts_start,
                                        .run = front_run,
                                        .act = front_act,
                                        .reply = front_reply,
                                        .lost = front_lost,
                                        .close = front_close};
