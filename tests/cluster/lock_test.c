/* lock_test.c: locks at three peers. Many clients want one, through all peers, while one of these
 * is killed: never two hold it, and it goes from token to larger token. A holder that is gone loses
 * it after its time to live; one that stood still past that finds its write refused. */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define CLIENTS 12u
#define EACH 6u
#define KILL_AT (CLIENTS * EACH / 3)
#define VICTIM 1u
#define GIVE_UP_MS 60000u

static atomic_uint inside, worst, rounds, late; /* holders now, at most; rounds; smaller tokens */
static _Atomic uint64_t last;                   /* token */

static struct client_reply ask(struct client *client, const char *method, const char *path)
{
    return client_ask(client, &(struct client_request){.method = method, .path = path});
}

/* The token of an answer; 0: it has none. */
static uint64_t token_of(const struct client_reply *reply)
{
    json_t *json =
        reply->status / 100 == 2 ? json_loadb(reply->body, reply->body_size, 0, NULL) : NULL;
    const char *token = json_string_value(json_object_get(json, "token"));
    uint64_t number = token ? strtoull(token, NULL, 10) : 0;

    json_decref(json);
    return number;
}

/* What a lock protects. */
static void hold(uint64_t token)
{
    unsigned now = atomic_fetch_add(&inside, 1) + 1, most = atomic_load(&worst);

    while (now > most && !atomic_compare_exchange_weak(&worst, &most, now)) {
    }
    atomic_fetch_add(&late, atomic_exchange(&last, token) >= token);
    proc_pause(2);
    atomic_fetch_sub(&inside, 1);
    atomic_fetch_add(&rounds, 1);
}

/* Repeats a request until its lock is had, at one peer after the other, as a client does that
 * survives the death of any. */
static void *hold_all(void *context)
{
    uint64_t end = proc_now_ms() + GIVE_UP_MS;
    unsigned own = 0, number = *(unsigned *)context;
    struct client clients[3];
    char fields[64], path[100];

    for (unsigned i = 0; i < 3; i++)
        clients[i] = client_at(cluster.peers[i].http);
    for (unsigned at = number; own < EACH && proc_now_ms() < end; at++) {
        struct client_request want = {.method = "POST",
                                      .path = "/v1/locks/strong/one?ttl=5s&wait=2s&keep=true"};
        struct client_reply reply;
        uint64_t token;

        snprintf(fields, sizeof fields, "Idempotency-Key: c%u-%u\r\n", number, own);
        want.fields = fields;
        reply = client_ask(&clients[at % 3], &want);
        token = token_of(&reply);
        if (!token)
            continue;
        hold(token);
        own++;
        snprintf(path, sizeof path, "/v1/locks/strong/one?token=%llu", (unsigned long long)token);
        while (ask(&clients[at % 3], "DELETE", path).status != 204 && proc_now_ms() < end)
            at++;
    }
    for (unsigned i = 0; i < 3; i++)
        client_close(&clients[i]);
    return NULL;
}

static bool is_time(void *context)
{
    (void)context;
    return atomic_load(&rounds) >= KILL_AT;
}

TEST(test_never_two_holders)
{
    unsigned numbers[CLIENTS];
    pthread_t threads[CLIENTS];

    for (unsigned i = 0; i < CLIENTS; i++) {
        numbers[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, hold_all, &numbers[i]), 0);
    }
    cluster_await(is_time, NULL, 30, "a third of the rounds is over");
    peer_kill(&cluster.peers[VICTIM]);
    for (unsigned i = 0; i < CLIENTS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(rounds, CLIENTS * EACH);
    assert_int_equal(worst, 1);
    assert_int_equal(late, 0);
    peer_start(&cluster.peers[VICTIM]);
    cluster_await_full(3);
}

TEST(test_who_is_gone_loses_it)
{
    struct client *client = &cluster.peers[0].client;
    uint64_t begun = proc_now_ms(); /* the TTL counts from the request, not from the reply */
    struct client_reply reply = ask(client, "POST", "/v1/locks/strong/gone?ttl=1s");
    uint64_t gone = token_of(&reply), next;
    char path[100];

    assert_true(gone > 0);
    reply = ask(client, "POST", "/v1/locks/strong/gone?ttl=5s&wait=8s");
    next = token_of(&reply);
    assert_true(next > gone);
    assert_in_range(proc_now_ms() - begun, 999, 7000);
    snprintf(path, sizeof path, "/v1/kv/strong/x?fence=strong/gone:%llu", (unsigned long long)next);
    assert_int_equal(ask(client, "PUT", path).status, 201);
    snprintf(path, sizeof path, "/v1/kv/strong/x?fence=strong/gone:%llu", (unsigned long long)gone);
    assert_int_equal(ask(&cluster.peers[2].client, "PUT", path).status, 412);
}

/* Others would get in beside the holder. */
TEST(test_no_plain_write_takes_a_lock_away)
{
    struct client *client = &cluster.peers[0].client;
    struct client_reply reply = ask(client, "POST", "/v1/locks/strong/kept?ttl=60s");
    char path[100];

    snprintf(path, sizeof path, "/v1/locks/strong/kept?token=%llu",
             (unsigned long long)token_of(&reply));
    for (unsigned i = 0; i < 3; i++) {
        client = &cluster.peers[i].client;
        assert_int_equal(ask(client, "PUT", "/v1/kv/strong/kept").status, 409);
        assert_int_equal(ask(client, "DELETE", "/v1/kv/strong/kept").status, 423);
        assert_int_equal(ask(client, "DELETE", "/v1/crdt/strong/kept").status, 423);
    }
    assert_int_equal(ask(client, "PUT", path).status, 200);
    assert_int_equal(ask(client, "DELETE", path).status, 204);
    assert_int_equal(ask(client, "DELETE", "/v1/kv/strong/kept").status, 204);
    assert_int_equal(ask(client, "POST", "/v1/locks/strong/kept?ttl=60s").status, 201);
    reply = client_ask(client, &(struct client_request){.method = "DELETE",
                                                        .path = "/v1/kv/strong/kept",
                                                        .fields = "If-Match: *\r\n"});
    assert_int_equal(reply.status, 423);
}

static bool has_file(void *path)
{
    return access(path, F_OK) == 0;
}

/* The tool, its warden and its program stand still. When the program wakes up first it still
 * believes in its lock, and the store does not. */
TEST(test_a_frozen_holder_writes_nothing)
{
    struct client *client = &cluster.peers[0].client;
    char *tool = cluster_tool(), addr[32], log[300], pid[300], script[2400], wrote[300];
    char *argv[] = {tool, "lock", "strong/ice", "--ttl", "1s",   "--addr",
                    addr, "--",   "sh",         "-c",    script, NULL};
    struct client_reply reply;
    pid_t holder;
    FILE *file;
    int sleeper, warden;

    snprintf(addr, sizeof addr, "127.0.0.1:%u", cluster.peers[0].http);
    snprintf(log, sizeof log, "%s/lock.log", cluster.directory);
    snprintf(pid, sizeof pid, "%s/pid", cluster.directory);
    snprintf(wrote, sizeof wrote, "%s/wrote", cluster.directory);
    snprintf(
        script, sizeof script,
        "echo $$ $PPID >%s.new; mv %s.new %s; kill -STOP $PPID $$; %s kv put strong/ice-age late "
        "--addr %s --fence $GOSSAMER_FENCE; echo $? >%s.new; mv %s.new %s; sleep 60",
        pid, pid, pid, tool, addr, wrote, wrote, wrote);
    holder = proc_start(argv, log);
    cluster_await(has_file, pid, 20, "the program runs");
    file = fopen(pid, "r");
    assert_int_equal(fscanf(file, "%d %d", &sleeper, &warden), 2);
    fclose(file);
    assert_int_equal(kill(holder, SIGSTOP), 0);
    reply = ask(client, "POST", "/v1/locks/strong/ice?ttl=9s&wait=8s");
    assert_int_equal(reply.status, 201); /* it is somebody else's */
    assert_int_equal(kill(sleeper, SIGCONT), 0);
    cluster_await(has_file, wrote, 20, "it has tried to write");
    assert_int_equal(client_get(client, "/v1/kv/strong/ice-age").status, 404);
    assert_int_equal(kill(warden, SIGCONT) | kill(holder, SIGCONT), 0);
    assert_int_equal(proc_wait(holder, 10000), 123); /* docs/reference/commands.md#exit-codes */
}

TEST(test_a_leader_runs_for_election_again_after_an_outage)
{
    char *tool = cluster_tool(), addr[32], log[300], ran[300];
    char *argv[] = {tool, "elect", "strong/lead",          "--ttl", "1s", "--addr", addr, "--",
                    "sh", "-c",    ": >$0; exec sleep 60", ran,     NULL};
    pid_t leader;

    snprintf(addr, sizeof addr, "127.0.0.1:%u", cluster.peers[0].http);
    snprintf(log, sizeof log, "%s/elect.log", cluster.directory);
    snprintf(ran, sizeof ran, "%s/ran", cluster.directory);
    leader = proc_start(argv, log);
    cluster_await(has_file, ran, 20, "the program runs");
    for (unsigned i = 0; i < 3; i++)
        peer_kill(&cluster.peers[i]);
    assert_int_equal(proc_wait(leader, 4000), -1);
    assert_int_equal(unlink(ran), 0);
    for (unsigned i = 0; i < 3; i++)
        peer_start(&cluster.peers[i]);
    cluster_await(has_file, ran, 60, "the program runs again");
    assert_int_equal(proc_end(leader, SIGTERM), 128 + SIGTERM);
}

FIXTURE(lock_up)
{
    static const char strong[] = "{\"conflict\":\"strong\"}";

    cluster_open_with(3, NULL);
    assert_int_equal(client_ask(&cluster.peers[0].client,
                                &(struct client_request){.method = "PUT",
                                                         .path = "/v1/namespaces/strong",
                                                         .body = strong,
                                                         .body_size = sizeof strong - 1})
                         .status,
                     201);
    return 0;
}

TEST_FILE(lock_up, cluster_down);
