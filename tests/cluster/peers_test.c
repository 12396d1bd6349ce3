/* peers_test.c: gossamerd --peers 3: one port of clients, three peers behind it. One is killed and
 * comes back by itself, a stop leaves nothing behind, nor does the death of who watches over them.
 * Three hosts with two peers each: every key has an owner on each. */
#include <signal.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"
#include "redis.h"

#define PEERS 3u

static char directory[SCRATCH_SIZE], log_path[SCRATCH_SIZE + 8];
static struct client client; /* of the shared port */
static uint16_t mesh, redis;
static pid_t super;

/* So many free ports in a row, for the mesh. */
static uint16_t ports_in_a_row(unsigned count)
{
    uint16_t first = proc_port(), last = first;

    while (last - first < (int)count - 1) {
        uint16_t port = proc_port();

        first = port == last + 1 ? first : port;
        last = port;
    }
    return first;
}

static void start(void)
{
    char http[32], at[32], resp[48];
    char *argv[] = {(char *)cluster_daemon(),
                    "--set",
                    resp,
                    "--peers",
                    "3",
                    "--data",
                    directory,
                    "--http",
                    http,
                    "--mesh",
                    at,
                    "--name",
                    "crew",
                    "--set",
                    "mesh.profile=local",
                    "--set",
                    "storage.min_free=64MiB",
                    NULL};

    snprintf(http, sizeof http, "127.0.0.1:%u", client.port);
    snprintf(at, sizeof at, "127.0.0.1:%u", mesh);
    snprintf(resp, sizeof resp, "resp.listen=127.0.0.1:%u", redis);
    super = proc_start(argv, log_path);
}

/* The process that peer `number` runs as, by the newest line of the log; 0: none yet. */
static pid_t process_of(unsigned number)
{
    FILE *log = fopen(log_path, "re");
    char line[4096], said[32];
    pid_t pid = 0;

    snprintf(said, sizeof said, "peer %u is running as process ", number);
    while (log && fgets(line, sizeof line, log)) {
        const char *at = strstr(line, said);

        pid = at ? (pid_t)strtol(at + strlen(said), NULL, 10) : pid;
    }
    if (log)
        fclose(log);
    return pid;
}

/* Tells whether a process that is no child of ours has ended; init may reap it later. */
static bool has_ended(pid_t pid)
{
    char path[32], text[256];
    const char *state = NULL;
    FILE *file;

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    file = fopen(path, "re");
    if (!file)
        return true;
    text[0] = 0;
    if (fgets(text, sizeof text, file))
        state = strrchr(text, ')');
    fclose(file);
    return !state || state[2] == 'Z' || state[2] == 'X';
}

static bool have_all_ended(void *pids)
{
    for (unsigned i = 0; i < PEERS; i++)
        if (!has_ended(((const pid_t *)pids)[i]))
            return false;
    return true;
}

/* Every peer answers at the port, is of the same host, and sees all others as owners. */
static bool all_serve(void *context)
{
    bool is_heard[PEERS] = {false};
    unsigned heard = 0;

    (void)context;
    for (unsigned i = 0; i < 100 && heard < PEERS; i++) {
        json_t *self = client_json(&client, "/v1/self"), *summary;
        const char *name = json_string_value(json_object_get(self, "name"));
        unsigned number = name && strncmp(name, "crew-", 5) == 0 ? (unsigned)name[5] - '1' : PEERS;

        summary = client_json(&client, "/v1/cluster"); /* on the same connection */
        if (number < PEERS && !is_heard[number] &&
            cluster_number(summary, "members.active") == PEERS &&
            cluster_number(summary, "members.alive") == PEERS &&
            cluster_number(summary, "ready") == 1) {
            is_heard[number] = true;
            heard++;
        }
        json_decref(self);
        json_decref(summary);
        client_close(&client);
    }
    return heard == PEERS;
}

FIXTURE(setup)
{
    scratch_make(directory);
    snprintf(log_path, sizeof log_path, "%s.log", directory);
    client = client_at(proc_port());
    redis = proc_port();
    mesh = ports_in_a_row(PEERS);
    start();
    return 0;
}

FIXTURE(teardown)
{
    client_close(&client);
    if (super)
        proc_end(super, SIGKILL);
    scratch_remove(directory);
    remove(log_path);
    return 0;
}

TEST(test_one_port_reaches_all)
{
    json_t *members;

    cluster_await(all_serve, NULL, 60, "three peers behind one port");
    members = client_json(&client, "/v1/members");
    for (size_t i = 0; i < PEERS; i++) {
        json_t *member = json_array_get(json_object_get(members, "members"), i),
               *first = json_array_get(json_object_get(members, "members"), 0);

        assert_string_equal(json_string_value(json_object_get(member, "host")),
                            json_string_value(json_object_get(first, "host")));
        assert_string_equal(json_string_value(json_object_get(member, "http")),
                            json_string_value(json_object_get(first, "http")));
    }
    json_decref(members);
}

static bool receives_event(void *subscriber)
{
    int writer = redis_connect(redis);
    char byte;

    assert_string_equal(redis_ask(writer, "SET noted 1"), "+OK\r\n");
    close(writer);
    return recv(*(int *)subscriber, &byte, 1, MSG_DONTWAIT) == 1;
}

TEST(test_the_peers_share_keyspace_notifications)
{
    static const char subscribe[] = "SUBSCRIBE __keyevent@0__:set\r\n";
    int subscribers[16], admin = redis_connect(redis);

    for (unsigned i = 0; i < 16; i++) {
        subscribers[i] = redis_connect(redis);
        redis_send(subscribers[i], subscribe, sizeof subscribe - 1);
        (void)redis_read(subscribers[i], ":1\r\n");
    }
    assert_string_equal(redis_ask(admin, "CONFIG SET notify-keyspace-events E$"), "+OK\r\n");
    close(admin);
    for (unsigned i = 0; i < 16; i++) {
        admin = redis_connect(redis);
        assert_non_null(strstr(redis_ask(admin, "CONFIG GET notify-keyspace-events"), "$E"));
        cluster_await(receives_event, &subscribers[i], 30, "a keyspace event");
        close(subscribers[i]);
        close(admin);
    }
}

TEST(test_the_tool_reaches_every_peer_behind_the_port)
{
    char tool[512], address[32];
    char *argv[] = {tool, "conflicts", "--addr", address, NULL};

    snprintf(tool, sizeof tool, "%.*s", (int)strlen(cluster_daemon()) - 1, cluster_daemon());
    snprintf(address, sizeof address, "127.0.0.1:%u", client.port);
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(proc_wait(proc_start(argv, log_path), 60000), 0);
}

static bool all_list_one_instance(void *context)
{
    (void)context;
    for (unsigned i = 0; i < 20; i++) {
        json_t *service = client_json(&client, "/v1/services/web");
        const json_t *instances = json_object_get(service, "instances");
        const char *peer = json_string_value(json_object_get(json_array_get(instances, 0), "peer"));
        bool is_one = json_array_size(instances) == 1 && peer && strcmp(peer, "crew-1") == 0;

        json_decref(service);
        client_close(&client);
        if (!is_one)
            return false;
    }
    return true;
}

TEST(test_a_machine_registers_an_instance_once)
{
    for (unsigned i = 0; i < 20; i++) {
        client_close(&client);
        assert_int_equal(
            client_put(&client, "/v1/services/web/a", "{\"port\":1}", NULL).status / 100, 2);
    }
    cluster_await(all_list_one_instance, NULL, 20, "one instance, at the first peer");
}

TEST(test_a_killed_peer_comes_back)
{
    pid_t before = process_of(2);

    assert_int_equal(client_put(&client, "/v1/kv/app/kept", "value", NULL).status, 201);
    assert_int_equal(kill(before, SIGKILL), 0);
    for (unsigned i = 0; i < 20; i++) { /* the others serve meanwhile */
        struct client_reply reply;

        client_close(&client);
        reply = client_get(&client, "/v1/kv/app/kept");
        if (reply.status != 0) /* 0: the kernel had given it to the dying one */
            assert_int_equal(reply.status, 200);
    }
    cluster_await(all_serve, NULL, 60, "the killed peer is back");
    assert_int_not_equal(process_of(2), before);
}

TEST(test_a_stop_leaves_nothing)
{
    pid_t pids[PEERS];

    for (unsigned i = 0; i < PEERS; i++)
        pids[i] = process_of(i + 1);
    client_close(&client);
    assert_int_equal(proc_end(super, SIGTERM), 0);
    super = 0;
    assert_true(have_all_ended(pids));
}

TEST(test_no_orphans)
{
    pid_t pids[PEERS];

    start();
    cluster_await(all_serve, NULL, 60, "three peers after a restart");
    assert_int_equal(client_get(&client, "/v1/kv/app/kept").status, 200);
    client_close(&client);
    for (unsigned i = 0; i < PEERS; i++)
        pids[i] = process_of(i + 1);
    proc_end(super, SIGKILL);
    super = 0;
    cluster_await(have_all_ended, pids, 30, "peers end when nobody watches over them");
}

/* Fails unless the owners of a key are of three hosts: peer-1-2 is one of two on peer-1. */
static void expect_spread(struct client *asked, unsigned key)
{
    unsigned seen = 0;
    json_t *answer, *owner;
    char path[64];
    size_t i;

    snprintf(path, sizeof path, "/v1/ring/lookup?ns=app&key=key%u", key);
    answer = client_json(asked, path);
    assert_non_null(answer);
    json_array_foreach (json_object_get(answer, "owners"), i, owner) {
        const char *name = json_string_value(json_object_get(owner, "peer"));

        assert_int_equal(strncmp(name, "peer-", 5), 0);
        seen |= 1u << (name[5] - '0');
    }
    assert_int_equal(seen, 0xe);
    json_decref(answer);
}

TEST(test_copies_are_on_different_hosts)
{
    static const char *const extras[] = {"--peers", "2", NULL};

    cluster_open(0);
    for (unsigned i = 0; i < 3; i++) {
        struct peer *host = cluster_add();

        host->mesh = ports_in_a_row(2);
        peer_start_with(host, extras);
    }
    cluster_await_full(6);
    for (unsigned i = 0; i < 100; i++)
        expect_spread(&cluster.peers[0].client, i);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(peer_stop(&cluster.peers[i]), 0);
    cluster_close();
}

TEST_FILE(setup, teardown);
