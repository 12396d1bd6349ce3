/* resp_conn_test.c: the way of commands through a connection: order, parts, locks, the end. */
#include <stdlib.h>
#include "bounds.h"
#include "resp/resp.h"
#include "resp_client.h"

static const struct result MISSING = {.kind = OP_GET, .status = STATUS_MISSING};
static const struct result DELETED = {.kind = OP_DELETE, .total = 3};

static void reply(struct client *client, uint32_t slot, const struct result *result)
{
    edge_conn_reply(client->conn, slot, 0, result);
}

/* GETDEL reads first; what it deletes must be in the namespace it read from. */
TEST(test_SELECT_waits_for_what_came_before)
{
    struct result_value value = {.type = TYPE_VALUE, .body = slice_text("v")};
    const struct result found = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "GETDEL a"));
    assert_false(redis_ask(&client, "SELECT other"));
    assert_false(redis_ask(&client, "GET a"));
    assert_true(redis_reply(&client, &found));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_slice(client.op.ns, "default");
    assert_true(redis_reply(&client, &DELETED));
    redis_hears(&client, "$1\r\nv\r\n+OK\r\n");
    assert_int_equal(client.op.kind, OP_GET);
    assert_slice(client.op.ns, "other");
    client_close(&client);
}

TEST(test_what_is_no_command_ends_the_connection)
{
    struct client client;

    redis_open(&client);
    assert_false(client_send(&client, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    assert_true(edge_conn_wants_close(client.conn)); /* without a word */
    assert_int_equal(edge_conn_output(client.conn).size, 0);
    client_close(&client);

    redis_open(&client);
    assert_true(redis_ask(&client, "GET a"));
    assert_false(client_send(&client, "*1\r\n$999999999\r\n"));
    reply(&client, client.slot, &MISSING); /* what came before is answered */
    assert_memory_equal(client_take(&client), "$-1\r\n-ERR Protocol error: ", 26);
    assert_true(edge_conn_wants_close(client.conn));
    assert_int_equal(client.metrics.values[METRIC_DROP_RESP], 1);
    client_close(&client);
}

TEST(test_the_end_of_input_is_no_end_of_work)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET a 1"));
    assert_false(redis_ask(&client, "DEL a b"));
    edge_conn_end(client.conn);
    assert_false(edge_conn_wants_read(client.conn));
    assert_false(edge_conn_wants_close(client.conn));
    assert_true(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    assert_true(redis_reply(&client, &DELETED));
    assert_false(redis_reply(&client, &DELETED));
    redis_hears(&client, "+OK\r\n:2\r\n");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_a_slow_command_ends)
{
    struct client client;

    redis_open(&client);
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER);
    client_send(&client, "*2\r\n$3\r\nGE");
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_S(10));
    edge_conn_expire(client.conn, INSTANT_S(10));
    assert_non_null(strstr(client_take(&client), "timed out"));
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

/* Pools keep connections for hours, and do not look whether they are still there. */
TEST(test_an_idle_client_stays)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "PING"));
    client_take(&client);
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER);
    client_close(&client);
}

/* A value that is too long is an error of its own command, as in a copy of many. */
TEST(test_a_long_value_leaves_the_others)
{
    char set[300] = "SET k ";
    struct client client;

    redis_open_strong(&client);
    client.conn->edge->config.value_max = 200;
    memset(set + 6, 'x', 201);
    assert_false(redis_ask(&client, set));
    redis_hears(&client, "-ERR an argument is longer than http.value_max\r\n");
    set[206] = 0;
    assert_true(redis_ask(&client, set));
    client_close(&client);
}

/* Sends ten million bytes of an argument, which the connection does not keep. */
static void send_long_command(struct client *client)
{
    static const uint8_t piece[100000];

    assert_false(client_send(client, "*5\r\n$3\r\nSET\r\n$1\r\nk\r\n$10000000\r\n"));
    for (unsigned i = 0; i < 100; i++) {
        assert_true(edge_conn_wants_read(client->conn));
        assert_int_equal(edge_conn_receive(client->conn, 0, slice_of(piece, sizeof piece)),
                         STATUS_OK);
        assert_false(edge_conn_next(client->conn, &client->op, &client->slot));
        assert_int_equal(edge_conn_unread(client->conn).size, 0);
    }
    assert_false(client_send(client, "\r\n$2\r\nEX\r\n$"));
    assert_false(client_send(client, "1\r\n9\r\n"));
    redis_hears(client, "-ERR a command is limited to 8 MiB (most have 64 MiB with "
                        "placement=together), and a value to http.value_max\r\n");
}

TEST(test_a_command_above_8_MiB_leaves_the_others)
{
    struct client client;

    redis_open_strong(&client);
    send_long_command(&client);
    assert_false(redis_ask(&client, "MULTI"));
    redis_hears(&client, "+OK\r\n");
    send_long_command(&client);
    assert_false(redis_ask(&client, "EXEC"));
    assert_memory_equal(client_take(&client), "-EXECABORT", 10);
    client_close(&client);
}

/* If a later command began first, WATCH could read a newer revision than the GET that follows it.
 */
TEST(test_a_command_begins_when_the_one_before_it_is_answered)
{
    static const char *const pairs[][2] = {
        {"WATCH a", "GET a"},  {"GET a", "GET a"},     {"GET a", "GET b"},
        {"SET a 1", "GET a"},  {"SET a 1", "SET b 1"}, {"GET a", "DEL b"},
        {"LPOP a", "WATCH b"}, {"DBSIZE", "GET a"},    {"EVAL return 1 a", "GET b"}};
    const struct result failed = {.status = STATUS_CORRUPT};

    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        struct client client;

        redis_open_strong(&client);
        assert_true(redis_ask(&client, pairs[i][0]));
        assert_false(redis_ask(&client, pairs[i][1]));
        assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER);
        assert_true(redis_reply(&client, &failed));
        assert_int_equal(client_take(&client)[0], '-');
        client_close(&client);
    }
}

TEST(test_commands_that_wait_for_a_slow_EXEC_do_not_time_out)
{
    struct client client;

    redis_open_strong(&client);
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "INCR k"));
    (void)client_take(&client);
    assert_true(redis_ask(&client, "EXEC"));
    assert_false(client_send(&client, "*2\r\n$3\r\nGE"));
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER);
    edge_conn_reply(client.conn, client.slot, INSTANT_S(60),
                    &(struct result){.status = STATUS_BAD});
    (void)client_take(&client);
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_S(70));
    client_close(&client);
}

TEST(test_every_write_that_may_take_effect_is_NOQUORUM)
{
    static const enum status statuses[] = {STATUS_UNKNOWN_OUTCOME, STATUS_OVERLOAD,
                                           STATUS_READ_ONLY, STATUS_NOT_OWNER};
    struct client client;

    redis_open_strong(&client);
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        const struct result result = {
            .status = statuses[i], .outcome = OUTCOME_UNKNOWN, .required = 2};

        assert_true(redis_ask(&client, "INCR k"));
        assert_false(redis_reply(&client, &result));
        assert_has(client_take(&client), "-NOQUORUM unknown ");
    }
    client_close(&client);
}
