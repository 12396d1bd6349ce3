/* resp_self_test.c: commands about the connection and the peer. */
#include "resp_client.h"

TEST(test_ping_echo_quit)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "PING"));
    redis_hears(&client, "+PONG\r\n");
    assert_false(redis_ask(&client, "ping hi"));
    redis_hears(&client, "$2\r\nhi\r\n");
    assert_false(redis_ask(&client, "PING a b"));
    redis_hears(&client, "-ERR wrong number of arguments for 'ping' command\r\n");
    assert_false(redis_ask(&client, "ECHO a~b"));
    redis_hears(&client, "$3\r\na b\r\n");
    assert_false(redis_ask(&client, "QUIT"));
    redis_hears(&client, "+OK\r\n");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_hello)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "HELLO 4"));
    assert_memory_equal(client_take(&client), "-NOPROTO ", 9);
    assert_false(redis_ask(&client, "HELLO 03"));
    assert_memory_equal(client_take(&client), "-ERR Protocol version", 21);
    assert_false(redis_ask(&client, "HELLO 3 SETNAME me"));
    assert_memory_equal(client_take(&client), "%7\r\n$6\r\nserver\r\n", 16);
    assert_false(redis_ask(&client, "CONFIG GET appendonly"));
    redis_hears(&client, "%1\r\n$10\r\nappendonly\r\n$2\r\nno\r\n");
    assert_false(redis_ask(&client, "HELLO 2 WHAT"));
    assert_memory_equal(client_take(&client), "-ERR syntax", 11);
    assert_false(redis_ask(&client, "HELLO"));
    assert_memory_equal(client_take(&client), "%7\r\n", 4); /* nothing has changed */
    client_close(&client);
}

TEST(test_time)
{
    struct client client;

    redis_open(&client);
    edge_set_wall(client.edge, CLIENT_WALL_MS + 7);
    assert_false(redis_ask(&client, "TIME"));
    redis_hears(&client, "*2\r\n$10\r\n1795257600\r\n$4\r\n7000\r\n");
    assert_false(redis_ask(&client, "TIME"));
    redis_hears(&client, "*2\r\n$10\r\n1795257600\r\n$4\r\n7001\r\n");
    edge_set_wall_us(client.edge, CLIENT_WALL_MS * 1000 + 7345);
    assert_false(redis_ask(&client, "TIME"));
    redis_hears(&client, "*2\r\n$10\r\n1795257600\r\n$4\r\n7345\r\n");
    client_close(&client);
}

TEST(test_what_programs_ask_first)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "CLIENT ID"));
    redis_hears(&client, ":1\r\n");
    assert_false(redis_ask(&client, "CLIENT DANCE 5"));
    redis_hears(&client, "-ERR unknown subcommand 'DANCE'. Try CLIENT HELP.\r\n");
    assert_false(redis_ask(&client, "CONFIG GET requirepass")); /* no secret is a setting here */
    redis_hears(&client, "*0\r\n");
    assert_false(redis_ask(&client, "CONFIG SET save x"));
    assert_memory_equal(client_take(&client), "-ERR ", 5);
    assert_false(redis_ask(&client, "CLUSTER SLOTS"));
    assert_non_null(strstr(client_take(&client), "cluster support disabled"));
    assert_false(redis_ask(&client, "INFO server"));
    assert_non_null(strstr(client_take(&client), "gossamer_peer:peer-1\r\n"));
    assert_false(redis_ask(&client, "INFO server")); /* redis-py's tests look for these two */
    assert_non_null(strstr(client_take(&client), "arch_bits:64\r\n"));
    assert_false(redis_ask(&client, "INFO cluster"));
    assert_non_null(strstr(client_take(&client), "cluster_enabled:0\r\n"));
    client_close(&client);
}

/* Each command that has subcommands tells of itself, also those whose subcommands name a key. */
TEST(test_help)
{
    static const char *const names[] = {"ACL",    "CLIENT", "COMMAND", "CONFIG",  "LATENCY",
                                        "MEMORY", "OBJECT", "PUBSUB",  "SCRIPT",  "SLOWLOG",
                                        "XGROUP", "XINFO",  "CLUSTER", "SENTINEL"};
    struct client client;

    redis_open_strong(&client);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char text[64];
        const char *told;

        (void)snprintf(text, sizeof text, "%s HELP", names[i]);
        assert_false(redis_ask(&client, text));
        told = client_take(&client);
        assert_true(told[0] == '*' && told[1] > '0');
        (void)snprintf(text, sizeof text, "\r\n+%s <subcommand> ", names[i]);
        assert_non_null(strstr(told, text));
    }
    client_close(&client);
}
