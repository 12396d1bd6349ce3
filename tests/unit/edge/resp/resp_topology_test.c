/* resp_topology_test.c: who asks a peer for the master of a name is told to stay. */
#include "resp/resp.h"
#include "resp_client.h"

static const struct address HERE = {.family = 4, .ip = {10, 0, 0, 1}, .port = 7490};
static const char *const NAMES[] = {"mymaster", "cache"};

static void open_at(struct client *client, const char *token, const struct address *here)
{
    redis_open_with(client, token, NULL);
    edge_conn_set_addresses(client->conn, here, here);
    client->conn->edge->config.resp_masters = NAMES;
    client->conn->edge->config.resp_master_count = 2;
}

/* Three peers with a listener, of which the last has died. */
static const struct result *peers(void)
{
    static char tag[] = "\x19redis=redis://0.0.0.0:7490";
    static struct result_member members[3];
    static const struct result result = {
        .kind = OP_MEMBERS, .view.members = members, .view.member_count = 3};

    tag[0] = (char)(sizeof tag - 2);
    for (uint8_t i = 0; i < 3; i++)
        members[i] = (struct result_member){.is_self = i == 0,
                                            .rank = i == 2 ? RANK_DEAD : RANK_ALIVE,
                                            .id.bytes = {0xa0, i},
                                            .tags = slice_of(tag, sizeof tag - 1),
                                            .mesh = {.family = 4, .ip = {10, 0, 0, i + 1}}};
    return &result;
}

static const char *ask(struct client *client, const char *words)
{
    if (redis_ask(client, words)) {
        assert_int_equal(client->op.kind, OP_MEMBERS);
        assert_false(redis_reply(client, peers()));
    }
    return client_take(client);
}

static void has(const char *text, const char *field, const char *value)
{
    char both[128];

    snprintf(both, sizeof both, "$%zu\r\n%s\r\n$%zu\r\n%s\r\n", strlen(field), field, strlen(value),
             value);
    if (!strstr(text, both))
        fail_msg("%s is not %s in %s", field, value, text);
}

TEST(test_the_master_is_who_was_asked)
{
    static const struct address v6 = {.family = 6, .ip = {[15] = 1}, .port = 80};
    struct client client;

    open_at(&client, NULL, &HERE);
    assert_string_equal(ask(&client, "SENTINEL get-master-addr-by-name any"),
                        "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n7490\r\n");
    assert_string_equal(ask(&client, "ROLE"), "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
    edge_conn_set_addresses(client.conn, &v6, &v6);
    assert_string_equal(ask(&client, "SENTINEL get-master-addr-by-name any"),
                        "*2\r\n$3\r\n::1\r\n$2\r\n80\r\n");
    client_close(&client);
}

TEST(test_other_peers_are_replicas_and_sentinels)
{
    static const char run_id[] = "a001000000000000000000000000000000000000";
    const char *text;
    struct client client;

    open_at(&client, NULL, &HERE);
    text = ask(&client, "SENTINEL masters");
    assert_memory_equal(text, "*2\r\n*40\r\n", 9);
    has(text, "name", "mymaster");
    has(text, "name", "cache");
    has(text, "num-other-sentinels", "1");
    has(text, "flags", "master");
    has(ask(&client, "SENTINEL master any"), "name", "any");
    text = ask(&client, "SENTINEL slaves any");
    assert_memory_equal(text, "*1\r\n*42\r\n", 9);
    has(text, "name", "10.0.0.2:7490");
    has(text, "ip", "10.0.0.2");
    has(text, "master-host", "10.0.0.1");
    has(text, "runid", run_id);
    text = ask(&client, "SENTINEL sentinels any");
    assert_memory_equal(text, "*1\r\n*28\r\n", 9);
    has(text, "name", run_id);
    assert_memory_equal(ask(&client, "SENTINEL ckquorum any"), "+OK 2 usable Sentinels. ", 24);
    client_close(&client);
}

/* Who has shown no token finds the master, and hears of nobody else. */
TEST(test_a_stranger_hears_of_no_other_peer)
{
    struct client client;

    open_at(&client, "secret", &HERE);
    assert_false(redis_ask(&client, "SENTINEL masters"));
    has(client_take(&client), "num-slaves", "0");
    assert_false(redis_ask(&client, "SENTINEL sentinels any"));
    redis_hears(&client, "*0\r\n");
    client_close(&client);
}

TEST(test_what_is_refused)
{
    static const struct address none = {.family = 0};
    struct client client;

    open_at(&client, NULL, &HERE);
    assert_string_equal(ask(&client, "SENTINEL master"),
                        "-ERR wrong number of arguments for 'sentinel|master' command\r\n");
    assert_memory_equal(ask(&client, "SENTINEL failover any"), "-ERR unknown subcommand", 23);
    edge_conn_set_addresses(client.conn, &none, &none);
    assert_memory_equal(ask(&client, "SENTINEL masters"), "-ERR this peer cannot report", 28);
    client_close(&client);
}

TEST(test_cluster_clients_see_one_shard_of_the_live_peers)
{
    static const char *const on[] = {"true"};
    static const struct edge_setting setting = {.key = "resp.cluster", .items = on, .count = 1};
    struct client client;

    open_at(&client, NULL, &HERE);
    client.conn->edge->config.settings = &setting;
    client.conn->edge->config.setting_count = 1;
    assert_string_equal(
        ask(&client, "CLUSTER SLOTS"),
        "*1\r\n*4\r\n:0\r\n:16383\r\n"
        "*4\r\n$8\r\n10.0.0.1\r\n:7490\r\n$40\r\n0000000000000000000000000000000000000000\r\n*0\r\n"
        "*4\r\n$8\r\n10.0.0.2\r\n:7490\r\n$40\r\na001000000000000000000000000000000000000\r\n*"
        "0\r\n");
    assert_has(ask(&client, "CLUSTER NODES"),
               " 10.0.0.1:7490@0 myself,master - 0 0 1 connected 0-16383\na001");
    has(ask(&client, "CLUSTER SHARDS"), "role", "replica");
    assert_has(ask(&client, "CLUSTER INFO"), "cluster_known_nodes:2\r\n");
    assert_has(ask(&client, "CLUSTER MYID"), "$40\r\n0000000000000000");
    assert_string_equal(ask(&client, "CLUSTER KEYSLOT a{123456789}b"), ":12739\r\n"); /* 0x31C3 */
    assert_string_equal(ask(&client, "COMMAND GETKEYS ZUNIONSTORE to 1 from WEIGHTS 2"),
                        "*2\r\n$2\r\nto\r\n$4\r\nfrom\r\n");
    assert_has(ask(&client, "COMMAND GETKEYS ZUNION 2 a"), "-ERR Invalid arguments");
    assert_string_equal(ask(&client, "COMMAND GETKEYS EVAL x 2 a"), "*0\r\n");
    assert_has(ask(&client, "COMMAND LIST FILTERBY ACLCAT scripting"), "script|kill");
    assert_null(strstr(ask(&client, "COMMAND LIST FILTERBY ACLCAT scripting"), "\nset\r"));
    assert_string_equal(ask(&client, "COMMAND LIST FILTERBY ACLCAT none"), "*0\r\n");
    assert_has(ask(&client, "COMMAND LIST FILTERBY ACLCAT slow"), "-ERR this category");
    assert_has(ask(&client, "COMMAND GETKEYS XGROUP HELP"), "-ERR Invalid arguments");
    client_close(&client);
}

TEST(test_a_library_that_probes_for_a_cluster_finds_none_by_default)
{
    struct client client;

    open_at(&client, NULL, &HERE);
    assert_has(ask(&client, "CLUSTER SLOTS"), "cluster support disabled");
    client_close(&client);
}

static bool is_isolated(void *context)
{
    (void)context;
    return true;
}

TEST(test_a_peer_without_a_majority_makes_cluster_clients_fail_over)
{
    static const char *const on[] = {"true"};
    static const struct edge_setting setting = {.key = "resp.cluster", .items = on, .count = 1};
    const struct result failure = {.kind = OP_GET, .status = STATUS_UNREACHABLE};
    struct client client;

    open_at(&client, NULL, &HERE);
    client.conn->edge->config.settings = &setting;
    client.conn->edge->config.setting_count = 1;
    (void)ask(&client, "CLUSTER SLOTS");
    client.conn->edge->config.isolated = is_isolated;
    client.conn->edge->config.setting_count = 0;
    assert_true(redis_ask(&client, "GET a"));
    (void)redis_reply(&client, &failure);
    assert_has(client_take(&client), "-NOQUORUM "); /* not in cluster mode */
    client.conn->edge->config.setting_count = 1;
    assert_has(ask(&client, "CLUSTER INFO"), "cluster_state:fail\r\n");
    assert_false(redis_ask(&client, "CLUSTER SLOTS"));
    assert_has(client_take(&client), "-CLUSTERDOWN ");
    assert_true(redis_ask(&client, "GET a"));
    (void)redis_reply(&client, &failure);
    redis_hears(&client, "");
    assert_true(edge_conn_wants_close(client.conn));
    client_connect(&client, LISTENER_RESP);
    assert_false(redis_ask(&client, "SELECT strong") || redis_ask(&client, "EVAL x 1 123456789"));
    redis_hears(&client, "+OK\r\n-MOVED 12739 10.0.0.2:7490\r\n");
    client.conn->edge->config.isolated = NULL;
    assert_true(redis_ask(&client, "GET a"));
    client_close(&client);
}
