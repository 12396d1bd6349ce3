/* strong_test.c: a namespace with one order at three peers. Clients add to a number by reading it
 * and writing with If-Match, through all peers, while one of these is killed: every success counts
 * once. The tool makes such a namespace while it is empty, and only then. */
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define CLIENTS 8u
#define EACH 20u
#define KILL_AT (CLIENTS * EACH / 3)
#define VICTIM 1u
#define PATH "/v1/kv/strong/number"
#define GIVE_UP_MS 60000u
#define EXIT_CONFLICT 4 /* docs/reference/commands.md#exit-codes */

static atomic_uint made, unknown; /* increments of all clients */

static int tool_set(const char *space)
{
    static char addr[32], log[SCRATCH_SIZE + 16];
    char *argv[] = {cluster_tool(),    "namespaces", "set", (char *)(uintptr_t)space,
                    "conflict=strong", "--addr",     addr,  NULL};

    snprintf(addr, sizeof addr, "127.0.0.1:%u", cluster.peers[0].http);
    snprintf(log, sizeof log, "%s/tool.log", cluster.directory);
    return proc_wait(proc_start(argv, log), 20000);
}

static bool is_strong_at(struct peer *peer, const char *path)
{
    json_t *space = client_json(&peer->client, path);
    const char *conflict = json_string_value(json_object_get(space, "conflict"));
    bool is_it = conflict && strcmp(conflict, "strong") == 0;

    json_decref(space);
    return is_it;
}

static bool is_strong(void *context)
{
    return is_strong_at(context, "/v1/namespaces/strong");
}

/* Reads the number and writes the next one if nobody else did. */
static void add_one(struct client *client, unsigned *own)
{
    char fields[64] = "If-None-Match: *\r\n", next[24];
    struct client_request write = {"PUT", PATH, fields, next, 0};
    struct client_reply reply = client_get(client, PATH);
    json_t *problem;

    if (reply.status != 200 && reply.status != 404)
        return;
    if (reply.status == 200)
        snprintf(fields, sizeof fields, "If-Match: \"%s\"\r\n", reply.etag);
    write.body_size = (size_t)snprintf(
        next, sizeof next, "%lu", reply.status == 200 ? strtoul(reply.body, NULL, 10) + 1 : 1ul);
    reply = client_ask(client, &write);
    if (reply.status / 100 == 2) {
        ++*own;
        atomic_fetch_add(&made, 1);
    } else if (reply.status / 100 != 4 && !reply.is_unsent) {
        problem = reply.status ? json_loadb(reply.body, reply.body_size, 0, NULL) : NULL;
        atomic_fetch_add(&unknown, !json_is_true(json_object_get(problem, "definite")));
        json_decref(problem);
    }
}

static void *add_all(void *context)
{
    uint64_t end = proc_now_ms() + GIVE_UP_MS;
    struct client clients[3];
    unsigned own = 0;

    for (unsigned i = 0; i < 3; i++)
        clients[i] = client_at(cluster.peers[i].http);
    for (unsigned at = *(unsigned *)context; own < EACH && proc_now_ms() < end; at++)
        add_one(&clients[at % 3], &own);
    for (unsigned i = 0; i < 3; i++)
        client_close(&clients[i]);
    return NULL;
}

static bool is_time(void *context)
{
    (void)context;
    return atomic_load(&made) >= KILL_AT;
}

TEST(test_L1_L3_every_increment_counts_once)
{
    unsigned numbers[CLIENTS];
    pthread_t threads[CLIENTS];
    struct client_reply reply;
    unsigned long sum;

    assert_int_equal(tool_set("strong"), 0);
    for (unsigned i = 0; i < 3; i++)
        cluster_await(is_strong, &cluster.peers[i], 10, "every peer knows the namespace");
    for (unsigned i = 0; i < CLIENTS; i++) {
        numbers[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, add_all, &numbers[i]), 0);
    }
    cluster_await(is_time, NULL, 30, "a third of the increments is made");
    peer_kill(&cluster.peers[VICTIM]);
    for (unsigned i = 0; i < CLIENTS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(made, CLIENTS * EACH);
    for (unsigned i = 0; i < 3; i += 2) {
        reply = client_get(&cluster.peers[i].client, PATH);
        assert_int_equal(reply.status, 200);
        sum = strtoul(reply.body, NULL, 10);
        assert_in_range(sum, made, made + unknown);
    }
    peer_start(&cluster.peers[VICTIM]);
    cluster_await_full(3);
    reply = client_get(&cluster.peers[VICTIM].client, PATH);
    assert_int_equal(reply.status, 200);
    assert_int_equal(strtoul(reply.body, NULL, 10), sum);
}

/* --- transactions */

#define ACCOUNTS 3u
#define TRANSFERS 10u

static unsigned long balance(struct client *client, unsigned account)
{
    char path[40];
    struct client_reply reply;

    snprintf(path, sizeof path, "/v1/kv/strong/account-%u", account);
    reply = client_get(client, path);
    return reply.status == 200 ? strtoul(reply.body, NULL, 10) : ULONG_MAX;
}

/* Moves one from an account to the next, if both are still as they were. */
static bool transfer(struct client *client, unsigned from)
{
    unsigned to = (from + 1) % ACCOUNTS;
    unsigned long has = balance(client, from), gets = balance(client, to);
    char body[400];
    struct client_request move = {"POST", "/v1/txn/strong", "", body, 0};
    struct client_reply reply;

    if (has == ULONG_MAX || gets == ULONG_MAX || has == 0)
        return false;
    move.body_size = (size_t)snprintf(body, sizeof body,
                                      "{\"if\":[{\"name\":\"account-%u\",\"data\":\"%lu\"},{"
                                      "\"name\":\"account-%u\",\"data\":\"%lu\"}],"
                                      "\"then\":[{\"put\":\"account-%u\",\"data\":\"%lu\"},{"
                                      "\"put\":\"account-%u\",\"data\":\"%lu\"}]}",
                                      from, has, to, gets, from, has - 1, to, gets + 1);
    reply = client_ask(client, &move);
    return reply.status == 200 && strstr(reply.body, "\"succeeded\":true");
}

static void *transfer_all(void *context)
{
    uint64_t end = proc_now_ms() + GIVE_UP_MS;
    struct client clients[3];
    unsigned own = 0;

    for (unsigned i = 0; i < 3; i++)
        clients[i] = client_at(cluster.peers[i].http);
    for (unsigned at = *(unsigned *)context; own < TRANSFERS && proc_now_ms() < end; at++)
        own += transfer(&clients[at % 3], at % ACCOUNTS);
    for (unsigned i = 0; i < 3; i++)
        client_close(&clients[i]);
    atomic_fetch_add(&made, own);
    return NULL;
}

/* Whoever dies while it moves something leaves both accounts changed, or none. */
TEST(test_J1_nothing_is_lost_on_the_way)
{
    unsigned numbers[ACCOUNTS];
    pthread_t threads[ACCOUNTS];
    unsigned long sum = 0;

    for (unsigned i = 0; i < ACCOUNTS; i++) {
        char path[40];

        snprintf(path, sizeof path, "/v1/kv/strong/account-%u", i);
        assert_int_equal(client_put(&cluster.peers[0].client, path, "100", NULL).status, 201);
    }
    atomic_store(&made, 0);
    for (unsigned i = 0; i < ACCOUNTS; i++) {
        numbers[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, transfer_all, &numbers[i]), 0);
    }
    peer_kill(&cluster.peers[VICTIM]);
    for (unsigned i = 0; i < ACCOUNTS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(made, ACCOUNTS * TRANSFERS);
    for (unsigned i = 0; i < ACCOUNTS; i++)
        sum += balance(&cluster.peers[2].client, i);
    assert_int_equal(sum, 100 * ACCOUNTS);
    peer_start(&cluster.peers[VICTIM]);
    cluster_await_full(3);
}

TEST(test_a_transaction_can_override_the_default_ttl)
{
    static const char settings[] = "{\"ttl\":\"1h\"}";
    static const char puts[] = "{\"then\":[{\"put\":\"kept\",\"data\":\"1\",\"ttl\":\"none\"},"
                               "{\"put\":\"brief\",\"data\":\"2\"},{\"get\":\"kept\"}]}";
    struct client_request patch = {"PATCH", "/v1/namespaces/strong", "", settings,
                                   strlen(settings)};
    struct client_request txn = {"POST", "/v1/txn/strong", "", puts, strlen(puts)};
    struct client *client = &cluster.peers[0].client;

    assert_int_equal(client_ask(client, &patch).status, 200);
    assert_non_null(strstr(client_ask(client, &txn).body, "\"data\":\"1\""));
    assert_non_null(
        strstr(client_get(client, "/v1/redis/strong/kept?do=[[%22TTL%22]]").body, "-1"));
    assert_null(strstr(client_get(client, "/v1/redis/strong/brief?do=[[%22TTL%22]]").body, "-1"));
}

TEST(test_a_namespace_with_keys_gets_no_order)
{
    assert_int_equal(client_put(&cluster.peers[2].client, "/v1/kv/full/k", "v", NULL).status, 201);
    assert_int_equal(tool_set("full"), EXIT_CONFLICT);
    assert_false(is_strong_at(&cluster.peers[0], "/v1/namespaces/full"));
}

TEST_CLUSTER(3, NULL);
