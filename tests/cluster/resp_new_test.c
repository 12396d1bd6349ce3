/* resp_new_test.c: Redis clients of a new cluster, whose databases are strong. They send from the
 * first moment on, through peers that all start at once, and whatever is done is done in one order;
 * data that was there before stays as it is. */
#include "redis.h"

#define PEERS 3u
#define PUSHES 30u

static uint16_t ports[PEERS];

static void start(struct peer *peer, unsigned at, const char *conflict)
{
    char listen[48], text[48];
    const char *const extras[] = {"--set", listen, "--set", text, "--set", "resp.namespace=redis",
                                  NULL};

    if (ports[at] == 0)
        ports[at] = proc_port();
    snprintf(listen, sizeof listen, "resp.listen=127.0.0.1:%u", ports[at]);
    snprintf(text, sizeof text, "resp.conflict=%s", conflict);
    peer_start_with(peer, extras);
}

FIXTURE(setup)
{
    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        start(cluster_add(), i, "auto");
    return 0;
}

/* Sends a command until the database is there. */
static const char *ask_early(unsigned at, const char *words)
{
    for (unsigned tries = 0; tries < 600; tries++) {
        int fd = redis_connect(ports[at]);
        const char *reply = redis_ask(fd, words);

        close(fd);
        if (strncmp(reply, "-LOADING ", 9) != 0)
            return reply;
        usleep(50000);
    }
    fail_msg("peer %u does not get ready", at + 1);
    return NULL;
}

TEST(test_every_command_works_from_the_first_moment_on)
{
    bool told[PUSHES + 1] = {false};

    for (unsigned i = 0; i < PEERS; i++)
        assert_true(peer_answers(&cluster.peers[i]));
    for (unsigned i = 0; i < PUSHES; i++) {
        const char *reply = ask_early(i % PEERS, "RPUSH first a");
        long length = reply[0] == ':' ? strtol(reply + 1, NULL, 10) : 0;

        if (length < 1 || length > (long)PUSHES || told[length])
            fail_msg("%s", reply);
        told[length] = true;
    }
    cluster_await_full(PEERS);
    assert_string_equal(ask_early(1, "LLEN first"), ":30\r\n");
}

TEST(test_other_databases_are_strong_as_well)
{
    int fd = redis_connect(ports[2]);

    assert_string_equal(redis_ask(fd, "SELECT 5"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "RPUSH l a b"), ":2\r\n");
    close(fd);
    fd = redis_connect(ports[0]);
    assert_string_equal(redis_ask(fd, "SELECT 5"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "LPOP l"), "$1\r\na\r\n");
    close(fd);
}

TEST(test_a_renamed_key_gets_no_default_ttl)
{
    static const char settings[] = "{\"conflict\":\"strong\",\"ttl\":\"1h\"}";
    struct client_request request = {"PUT", "/v1/namespaces/brief",
                                     "Content-Type: application/json\r\n", settings,
                                     sizeof(settings) - 1};
    int fd = redis_connect(ports[0]);

    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status / 100, 2);
    assert_string_equal(redis_ask(fd, "SELECT brief"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "SET a 1"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "PERSIST a"), ":1\r\n");
    assert_string_equal(redis_ask(fd, "RENAME a b"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "TTL b"), ":-1\r\n");
    close(fd);
}

static bool has_said(void *context)
{
    char line[1024];
    bool is_said = false;
    FILE *file = fopen(((struct peer *)context)->log, "re");

    assert_non_null(file);
    while (!is_said && fgets(line, sizeof line, file))
        is_said = strstr(
            line,
            "the namespace redis already has keys, so `resp.conflict: strong` was not applied");
    fclose(file);
    return is_said;
}

TEST(test_data_that_is_there_stays_as_it_is)
{
    struct peer *peer;
    int fd;

    cluster_close();
    cluster_open(0);
    peer = cluster_add();
    start(peer, 0, "none");
    cluster_await_full(1);
    fd = redis_connect(ports[0]);
    assert_string_equal(redis_ask(fd, "HSET old a 1"), ":1\r\n");
    close(fd);
    assert_int_equal(peer_stop(peer), 0);
    start(peer, 0, "strong");
    cluster_await(has_said, peer, 20, "the log says why");
    fd = redis_connect(ports[0]);
    assert_string_equal(redis_ask(fd, "HGET old a"), "$1\r\n1\r\n");
    assert_non_null(strstr(redis_ask(fd, "RPUSH l a"), "needs a namespace with conflict=strong"));
    close(fd);
}

static void assert_new_placement(const char *setting, const char *placement)
{
    char listen[48];
    const char *const extras[] = {
        "--set", listen,  "--set", "resp.conflict=strong", "--set", "resp.namespace=redis",
        "--set", setting, NULL};
    json_t *space;

    snprintf(listen, sizeof listen, "resp.listen=127.0.0.1:%u", ports[0]);
    cluster_close();
    cluster_open_with(1, extras);
    assert_string_equal(ask_early(0, "SET a 1"), "+OK\r\n");
    space = client_json(&cluster.peers[0].client, "/v1/namespaces/redis");
    assert_non_null(json_object_get(space, "placement"));
    assert_string_equal(json_string_value(json_object_get(space, "placement")), placement);
    json_decref(space);
}

TEST(test_a_new_database_is_together_unless_cells_are_wanted)
{
    assert_new_placement("mesh.cell_max=2048", "together");
    assert_new_placement("mesh.cell_max=8", "spread");
}

FIXTURE(teardown)
{
    return cluster_down(state);
}

TEST_FILE(setup, teardown);
