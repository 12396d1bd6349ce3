/* resp_slow_test.c: commands that took long, the newest first. */
#include "resp/resp.h"
#include "resp_owner.h"

/* Sends a command, and has it answered after so many ms. */
static void take(struct client *client, const char *words, unsigned ms)
{
    static instant now = 1;
    char text[8192];
    size_t size = redis_spell(text, sizeof text, words);

    assert_int_equal(edge_conn_receive(client->conn, now, slice_of(text, size)), STATUS_OK);
    for (bool is_open = edge_conn_next(client->conn, &client->op, &client->slot); is_open;) {
        now += INSTANT_MS(ms);
        edge_conn_reply(client->conn, client->slot, now,
                        &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
        is_open = edge_conn_next(client->conn, &client->op, &client->slot);
    }
}

TEST(test_what_took_long_is_listed)
{
    static const struct address from = {.family = 4, .ip = {10, 0, 0, 7}, .port = 5};
    struct client client;
    char text[200];

    redis_open(&client);
    edge_conn_set_addresses(client.conn, &from, &from);
    edge_set_wall(client.conn->edge, 5000);
    take(&client, "CLIENT SETNAME me", 0);
    take(&client, "GET quick", 9);
    take(&client, "GET slow", 10);
    take(&client, "EXISTS a b", 20); /* of several parts */
    (void)client_take(&client);
    take(&client, "SLOWLOG LEN", 0);
    redis_hears(&client, ":2\r\n");
    take(&client, "SLOWLOG GET 1", 0);
    redis_hears(&client,
                "*1\r\n*6\r\n:1\r\n:5\r\n:40000\r\n*3\r\n$6\r\nEXISTS\r\n$1\r\na\r\n$1\r\nb\r\n"
                "$10\r\n10.0.0.7:5\r\n$2\r\nme\r\n");
    take(&client, "SLOWLOG GET -1", 0);
    snprintf(text, sizeof text, "%s", client_take(&client));
    assert_memory_equal(text, "*2\r\n", 4);
    take(&client, "SLOWLOG GET -2", 0);
    redis_hears(&client, "-ERR count should be greater than or equal to -1\r\n");
    take(&client, "SLOWLOG RESET", 0);
    take(&client, "SLOWLOG GET", 0);
    redis_hears(&client, "+OK\r\n*0\r\n");
    take(&client, "GET slow", 10);
    (void)client_take(&client);
    take(&client, "SLOWLOG GET", 0); /* numbers go on */
    assert_memory_equal(client_take(&client), "*1\r\n*6\r\n:2\r\n", 12);
    client_close(&client);
}

/* Nobody needs a megabyte of them: 32 arguments, and 128 bytes of each. */
TEST(test_long_commands_are_cut)
{
    static char words[4096] = "MGET ";
    struct client client;
    const char *text;

    memset(words + 5, 'x', 130);
    for (size_t at = strlen(words), i = 0; i < 40; i++)
        memcpy(words + at + 2 * i, " k", 2);
    redis_open(&client);
    take(&client, words, 10);
    (void)client_take(&client);
    take(&client, "SLOWLOG GET", 0);
    text = client_take(&client);
    assert_non_null(strstr(text, "\r\n*32\r\n$4\r\nMGET\r\n"));
    assert_non_null(strstr(text, "xx... (2 more bytes)\r\n"));
    assert_non_null(strstr(text, "... (11 more arguments)\r\n"));
    client_close(&client);
}

TEST(test_the_oldest_makes_room)
{
    struct client client;

    redis_open(&client);
    for (unsigned i = 0; i < RESP_SLOW_MAX + 5; i++)
        take(&client, "GET k", 10);
    (void)client_take(&client);
    take(&client, "SLOWLOG LEN", 0);
    redis_hears(&client, ":128\r\n");
    client_close(&client);
}

TEST(test_how_much_is_kept_can_be_set)
{
    struct client client;

    redis_open(&client);
    take(&client, "CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2", 0);
    for (unsigned i = 0; i < 3; i++)
        take(&client, "PING", 0);
    (void)client_take(&client);
    take(&client, "SLOWLOG LEN", 0);
    redis_hears(&client, ":2\r\n");
    take(&client, "CONFIG SET slowlog-log-slower-than -1", 0);
    take(&client, "SLOWLOG RESET", 0);
    take(&client, "GET slow", 20);
    (void)client_take(&client);
    take(&client, "SLOWLOG LEN", 0);
    redis_hears(&client, ":0\r\n");
    client_close(&client);
}

TEST(test_what_redis_would_watch)
{
    static const char *const words[][2] = {
        {"LATENCY LATEST", "*0\r\n"},
        {"LATENCY HISTORY get", "*0\r\n"},
        {"LATENCY HISTORY", "-ERR unknown subcommand 'HISTORY'. Try LATENCY HELP.\r\n"},
        {"LATENCY RESET", ":0\r\n"},
        {"LATENCY GRAPH get", "-ERR No samples available for event 'get'\r\n"}};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        assert_false(redis_ask(&client, words[i][0]));
        redis_hears(&client, words[i][1]);
    }
    client_close(&client);
}

TEST(test_monitor_shows_the_commands_of_other_clients)
{
    static const struct address from = {.family = 4, .ip = {10, 0, 0, 7}, .port = 5};
    struct client client, other;

    redis_open(&client);
    other = (struct client){.edge = client.edge,
                            .conn = edge_conn_new(client.edge, LISTENER_RESP, true, 0)};
    edge_conn_set_addresses(other.conn, &from, &from);
    edge_set_wall(client.edge, 5000);
    take(&client, "MONITOR", 0);
    redis_hears(&client, "+OK\r\n");
    take(&other, "GET a\"\n\xff", 0);
    redis_hears(&client, "+5.000000 [0 10.0.0.7:5] \"GET\" \"a\\\"\\n\\xff\"\r\n");
    take(&other, "AUTH secret", 0);
    redis_hears(&client, "+5.000000 [0 10.0.0.7:5] \"AUTH\" \"(redacted)\"\r\n");
    take(&client, "RESET", 0);
    take(&other, "GET a", 0);
    redis_hears(&client, "+RESET\r\n");
    edge_conn_delete(other.conn);
    client_close(&client);
}

TEST(test_histograms_name_subcommands)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "CLIENT ID") || redis_ask(&client, "CLIENT GETNAME") ||
                 redis_ask(&client, "CLIENT id"));
    (void)client_take(&client);
    assert_false(redis_ask(&client, "LATENCY HISTOGRAM client"));
    assert_has(client_take(&client), "*4\r\n$9\r\nclient|id\r\n*4\r\n$5\r\ncalls\r\n:2\r\n");
    assert_false(redis_ask(&client, "LATENCY HISTOGRAM CLIENT|getname"));
    assert_has(client_take(&client), "*2\r\n$14\r\nclient|getname\r\n");
    client_close(&client);
}

/* The sequencer declines the first attempt, which must not be reported. */
TEST(test_monitor_shows_the_commands_of_a_script_once)
{
    struct owner *owner = owner_open_together();
    struct client monitor = {.edge = owner->client.edge,
                             .conn = edge_conn_new(owner->client.edge, LISTENER_RESP, true, 0)};
    const char *text;

    take(&monitor, "MONITOR", 0);
    assert_true(redis_ask(&owner->client, "EVAL return~redis.call('incr',KEYS[1]) 1 a"));
    assert_true(redis_reply(&owner->client, &(struct result){.status = STATUS_UNSUPPORTED,
                                                             .outcome = OUTCOME_NOT_STORED}));
    owner_other(owner, "SET a 5");
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, ":6\r\n");
    text = client_take(&monitor);
    assert_has(text, " [0 strong@?:0] \"EVAL\"");
    assert_non_null(strstr(text, "@lua"));
    assert_string_equal(strstr(text, "@lua"), "@lua:0] \"incr\" \"a\"\r\n");
    edge_conn_delete(monitor.conn);
    owner_close(owner);
}

TEST(test_a_threshold_of_zero_logs_blocking_commands_and_those_of_scripts)
{
    struct owner *owner = owner_open_together();
    const char *const commands[][2] = {
        {"EVAL redis.call('rpush',KEYS[1],1) 1 a", "$5\r\nrpush\r\n"},
        {"BLPOP a 0", "$5\r\nBLPOP\r\n"}};
    char text[256];

    owner->now = 1;
    resp_peer(owner->client.edge)->slow_us = 0;
    for (unsigned i = 0; i < 2; i++) {
        size_t size = redis_spell(text, sizeof text, commands[i][0]);

        assert_int_equal(edge_conn_receive(owner->client.conn, 1, slice_of(text, size)), STATUS_OK);
        for (bool is_open = redis_next(&owner->client); is_open;)
            is_open = owner_answer(owner);
        assert_has(owner_ask(owner, "SLOWLOG GET 2"), commands[i][1]);
    }
    owner_close(owner);
}
