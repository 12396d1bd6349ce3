/* sim_edge_trips.c: the profile `trips`. All peers are 60 ms apart and nothing fails. One client at
 * a time sends a request through a front end, and the time until the reply is counted in round
 * trips. Odd seeds have three peers and even seeds six; keys have three replicas. With --verbose,
 * the table of results is printed.
 *
 *   F20 no operation takes more round trips than its row in trips_rows allows, except for at most
 *       two requests of a run */
#include "sim_edge_history.h"

#define TRIP_US 60000u
#define TRIPS_PAUSE_US (4 * TRIP_US) /* for the work that follows a reply */
#define TRIPS_SAMPLES 18u
/* Requests of a run that may take longer by chance. Two keys of a transaction can share a slot in
 * the proposer's cache of ballots, and the search for the name of a record can fail. */
#define TRIPS_OUTLIERS 2u

/* In requests, `#` stands for a number that is unique to the sample, and `@` for the last ETag. A
 * semicolon separates pipelined Redis commands. */
struct trips_row {
    const char *name;
    const char *before; /* creates the keys; NULL: they are new */
    const char *request;
    uint8_t most[2];   /* round trips with three peers, and with six */
    bool is_repeating; /* the client's peer has sent the same request twice before */
};

#define KV "/v1/kv/" FRONT_NS
#define MSET "MSET a# 1 b# 1"
#define MULTI "MULTI;INCR a#;INCR b#;EXEC"
#define PIPELINE "SET a# 1;SET b# 1;SET c# 1;SET d# 1;SET e# 1;SET f# 1;SET g# 1;INCR h#"
#define SCRIPT "EVAL redis.call('incr',KEYS[1])\treturn\tredis.call('incr',KEYS[2]) 2 a# b#"
#define TXN "POST /v1/txn/" FRONT_NS
#define TXN_BODY "{\"then\":[{\"put\":\"a%u\",\"data\":\"1\"},{\"put\":\"b%u\",\"data\":\"1\"}]}"

static const struct trips_row trips_rows[] = {
    {"eventual GET, consistency=one",
     "PUT /v1/kv/e/a#",
     "GET /v1/kv/e/a#?consistency=one",
     {0, 1},
     false},
    {"eventual GET", "PUT /v1/kv/e/a#", "GET /v1/kv/e/a#", {1, 2}, false},
    {"eventual PUT, new key", NULL, "PUT /v1/kv/e/a#", {1, 2}, false},
    {"eventual PUT", "PUT /v1/kv/e/a#", "PUT /v1/kv/e/a#", {1, 2}, false},
    {"eventual PUT with a condition",
     "PUT /v1/kv/e/a#",
     "PUT /v1/kv/e/a#\r\nIf-Match: @",
     {4, 4},
     false},
    {"strong GET", "PUT " KV "/a#", "GET " KV "/a#", {1, 2}, false},
    {"strong PUT, new key", NULL, "PUT " KV "/a#", {3, 3}, false},
    {"strong PUT", "PUT " KV "/a#", "PUT " KV "/a#", {2, 2}, false},
    {"strong PUT, same peer as before", NULL, "PUT " KV "/a#", {1, 2}, true},
    {"compare-and-set", "PUT " KV "/a#", "PUT " KV "/a#\r\nIf-Match: @", {2, 2}, false},
    {"Redis GET", MSET, "GET a#", {1, 2}, false},
    {"Redis command, new key", NULL, "LPUSH a# x", {3, 3}, false},
    {"Redis command", "LPUSH a# x", "LPUSH a# x", {2, 2}, false},
    {"script on one key",
     "SET a# 1",
     "EVAL return\tredis.call('incr',KEYS[1]) 1 a#",
     {4, 4},
     false},
    {"MGET", MSET, "MGET a# b#", {6, 6}, false},
    {"/v1/txn, new keys", NULL, TXN, {5, 6}, false},
    {"/v1/txn", MSET, TXN, {5, 5}, false},
    {"/v1/txn, same peer as before", NULL, TXN, {3, 5}, true},
    {"MSET, new keys", NULL, MSET, {7, 8}, false},
    {"MSET", MSET, MSET, {7, 7}, false},
    {"MULTI, new keys", NULL, MULTI, {7, 8}, false},
    {"MULTI", MSET, MULTI, {7, 7}, false},
    {"script on two keys, new keys", NULL, SCRIPT, {7, 9}, false},
    {"script on two keys", MSET, SCRIPT, {7, 7}, false},
    {"script on two keys, same peer as before", NULL, SCRIPT, {4, 7}, true},
    {"lock", NULL, "POST /v1/locks/" FRONT_NS "/a#?ttl=1m", {3, 3}, false},
    {"pipeline of eight writes, new keys", NULL, PIPELINE, {7, 8}, false},
    {"pipeline of eight writes", PIPELINE, PIPELINE, {7, 7}, false},
};

static const struct front_workload trips_workloads[] = {{.name = "trips", .protocol = FRONT_RESP},
                                                        {.name = "trips", .protocol = FRONT_HTTP}};

static void trips_draw(uint64_t seed, struct sim_plan *plan)
{
    plan->peers = plan->hosts = seed % 2 ? 3 : 6;
    plan->replicas = 3;
    plan->partition_bits = 8;
    plan->clients = 0;
    plan->network = PROFILE_WAN;
    plan->delay_min_us = TRIP_US / 2;
    plan->delay_mean_us = plan->disk_us = 100;
    plan->is_calm = plan->has_exact_delay = true;
    plan->loss = plan->duplicate = plan->corrupt = plan->reset = plan->slow = plan->sync_fail =
        plan->crash = plan->pause = plan->cut = plan->skew = plan->elastic = plan->cold = 0;
}

/* Each peer has a client for each of the two protocols. */
static void trips_start(struct sim *sim)
{
    struct front *front = calloc(1, sizeof(*front));

    ensure(front != NULL);
    sim->state = front;
    front->sim = sim;
    front->ns = FRONT_NS;
    front->loop_us = front->think_us = 10;
    prng_init(&front->rng, sim->seed);
    front_net_open(front);
    front->history = front_history_new(front);
    front_make_strong(front);
    for (; front->client_count < 2 * sim->node_count; front->client_count++) {
        struct front_client *client = &front->clients[front->client_count];

        *client = (struct front_client){.front = front,
                                        .workload = &trips_workloads[front->client_count % 2],
                                        .index = front->client_count,
                                        .peer = front->client_count / 2};
        buffer_init(&client->input, 1u << 16);
    }
}

static void trips_send(struct front_client *client, const char *request, uint32_t number)
{
    char text[FRONT_TEXT_SIZE] = "", body[FRONT_TEXT_SIZE] = "";

    if (strcmp(request, TXN) == 0)
        front_add(body, TXN_BODY, number, number);
    for (; *request; request++) {
        if (*request == ';') {
            front_resp(client, FRONT_IGNORE, "%s", text);
            text[0] = 0;
        } else if (*request == '#') {
            front_add(text, "%u", number);
        } else if (*request == '@') {
            front_add(text, "%s", client->front->kept.etag);
        } else {
            front_add(text, "%c", *request);
        }
    }
    if (client->workload->protocol == FRONT_HTTP)
        front_http(client, FRONT_ON(front_keep, 0), body, "%s", text);
    else
        front_resp(client, FRONT_ON(front_keep, 0), "%s", text);
}

/* Sends a request through a peer, and returns the round trips until it has succeeded. */
static uint32_t trips_count(struct front *front, uint32_t peer, const char *request,
                            uint32_t number)
{
    struct sim *sim = front->sim;
    struct front_client *client = &front->clients[2 * peer + (strchr(request, '/') != NULL)];
    instant start = sim->now;
    uint32_t count;

    if (!client->conn)
        client->conn = front_conn_open(client, &sim->nodes[peer]);
    trips_send(client, request, number);
    while (client->head != client->tail && !sim->failure[0] && sim->now < start + INSTANT_S(5))
        sim_run(sim, sim->now + INSTANT_MS(2));
    if (client->head != client->tail || front->kept.outcome != FRONT_DONE ||
        front->kept.status >= 300)
        sim_fail(sim, "F20: peer-%u does not serve %s", peer, request);
    count = (uint32_t)((sim->now - start + TRIP_US / 2) / TRIP_US);
    sim_run(sim, sim->now + TRIPS_PAUSE_US);
    return count;
}

static void trips_measure(struct front *front, const struct trips_row *row, uint32_t number,
                          uint32_t *outliers)
{
    struct sim *sim = front->sim;
    uint32_t least = UINT32_MAX, most = 0, allowed = row->most[sim->node_count > 3];

    for (uint32_t i = 0; i < TRIPS_SAMPLES && !sim->failure[0]; i++, number++) {
        uint32_t peer = i % sim->node_count, count;

        /* The first use of a script at a peer also stores it for the others. */
        if (i < sim->node_count && strncmp(row->request, "EVAL ", 5) == 0)
            (void)trips_count(front, peer, row->request, number + 1000000);
        if (row->before)
            (void)trips_count(front, i / 3 % sim->node_count, row->before, number);
        for (unsigned again = 0; row->is_repeating && again < 2; again++)
            (void)trips_count(front, peer, row->request, number);
        count = trips_count(front, peer, row->request, number);
        if (count > allowed && ++*outliers <= TRIPS_OUTLIERS) {
            if (sim->is_verbose)
                printf("outlier: %s takes %u round trips\n", row->name, count);
            continue;
        }
        least = count < least ? count : least;
        most = count > most ? count : most;
    }
    if (sim->is_verbose)
        printf("| %s | %u to %u |\n", row->name, least, most);
    if (most > allowed)
        sim_fail(sim, "F20: %s takes %u round trips instead of %u", row->name, most, allowed);
}

static void trips_run(struct sim *sim)
{
    struct front *front = sim->state;
    uint32_t outliers = 0;

    /* The first requests also establish the connections between the peers. */
    for (uint32_t i = 0; i < 8 * sim->node_count; i++)
        (void)trips_count(front, i % sim->node_count, MSET, i);
    for (uint32_t i = 0; i < FRONT_COUNT(trips_rows) && !sim->failure[0]; i++)
        trips_measure(front, &trips_rows[i], (i + 1) * 100, &outliers);
}

const struct sim_profile SIM_TRIPS = {.name = "trips",
                                      .draw = trips_draw,
                                      .start = trips_start,
                                      .run = trips_run,
                                      .act = front_act,
                                      .reply = front_reply,
                                      .close = front_close};
