/* resp_kv_test.c: commands about values: the op they become, and what is said of each result. */
#include "bounds.h"
#include "resp_client.h"

TEST(test_get)
{
    struct result_value value = {.type = TYPE_VALUE, .body = slice_text("a\r\nb")};
    struct result result = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "get img/7"));
    assert_int_equal(client.op.kind, OP_GET);
    assert_slice(client.op.ns, "default");
    assert_slice(client.op.key, "img/7");
    redis_reply(&client, &result);
    redis_hears(&client, "$4\r\na\r\nb\r\n");
    assert_true(redis_ask(&client, "GET k"));
    result.types = 1u << TYPE_HLL;
    redis_reply(&client, &result);
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    client_close(&client);
}

/* The clock jumps while the key is being read. */
TEST(test_an_expiry_is_not_compared_with_an_unconfirmed_time)
{
    static const char *const commands[] = {"EXPIREAT k 1", "TTL k"};
    struct result_value value = {.type = TYPE_VALUE, .expires_ms = CLIENT_WALL_MS + 5000};
    struct result result = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        edge_set_wall_status(client.edge, STATUS_OK, 0);
        assert_true(redis_ask(&client, commands[i]));
        edge_set_wall_status(client.edge, STATUS_INCOMPLETE, 0);
        assert_false(redis_reply(&client, &result));
        assert_has(client_take(&client), "no majority confirms this peer's clock");
    }
    client_close(&client);
}

TEST(test_keys_are_any_bytes)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "GET a\001b\xff"));
    assert_slice(client.op.key, "a\001\002b\xff");
    redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    redis_hears(&client, "$-1\r\n");
    assert_true(client_send(&client, "*2\r\n$3\r\nGET\r\n$0\r\n\r\n"));
    assert_slice(client.op.key, "\001");
    client_close(&client);
}

TEST(test_set)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET k v"));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_slice(client.op.kv.body, "v");
    redis_reply(&client, &(struct result){.kind = OP_PUT});
    redis_hears(&client, "+OK\r\n");
    assert_true(redis_ask(&client, "SET k v"));
    redis_reply(&client, &(struct result){.kind = OP_PUT, .status = STATUS_TYPE});
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    assert_true(redis_ask(&client, "SADD s a"));
    redis_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_ONE_ORDER});
    assert_has(client_take(&client), "-ERR 'sadd' is not supported in a strong namespace");
    client_close(&client);
}

TEST(test_options_of_set)
{
    struct result_value value = {.type = TYPE_VALUE, .expires_ms = CLIENT_WALL_MS + 70000};
    const struct result found = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET k v px 2500 nx"));
    assert_int_equal(client.op.kv.ttl_ms, 2500);
    assert_int_equal(client.op.condition, CONDITION_ABSENT | CONDITION_EXCLUSIVE);
    redis_reply(&client, &(struct result){.kind = OP_PUT, .status = STATUS_PRECONDITION});
    redis_hears(&client, "$-1\r\n");
    assert_true(redis_ask(&client, "SET k v XX KEEPTTL"));
    assert_int_equal(client.op.kind, OP_GET);
    assert_true(redis_reply(&client, &found));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_int_equal(client.op.kv.ttl_ms, 70000);
    assert_int_equal(client.op.condition, CONDITION_MATCH | CONDITION_EXCLUSIVE);
    redis_reply(&client, &(struct result){.kind = OP_PUT});
    redis_hears(&client, "+OK\r\n");
    assert_true(redis_ask(&client, "SETNX k v"));
    redis_reply(&client, &(struct result){.kind = OP_PUT, .status = STATUS_PRECONDITION});
    redis_hears(&client, ":0\r\n");
    assert_false(redis_ask(&client, "SET k v EX 0"));
    assert_memory_equal(client_take(&client), "-ERR invalid expire time", 24);
    assert_false(redis_ask(&client, "SET k v EX 10 KEEPTTL"));
    redis_hears(&client, "-ERR syntax error\r\n");
    assert_false(redis_ask(&client, "SET k v NX XX"));
    redis_hears(&client, "-ERR syntax error\r\n");
    client_close(&client);
}

/* What is said of one read by each of the commands that read. */
TEST(test_readings)
{
    static const struct {
        const char *words, *missing, *text, *counter, *hll;
    } rows[] = {
        {"GET k", "$-1\r\n", "$3\r\nabc\r\n", "$2\r\n-7\r\n", "-WRONGTYPE "},
        {"MGET k", "*1\r\n$-1\r\n", "*1\r\n$3\r\nabc\r\n", "*1\r\n$2\r\n-7\r\n", "-WRONGTYPE "},
        {"STRLEN k", ":0\r\n", ":3\r\n", ":2\r\n", "-WRONGTYPE "},
        {"TYPE k", "+none\r\n", "+string\r\n", "+string\r\n", "+string\r\n"},
        {"EXISTS k", ":0\r\n", ":1\r\n", ":1\r\n", ":1\r\n"},
        {"TTL k", ":-2\r\n", ":100\r\n", ":100\r\n", ":100\r\n"},
        {"PTTL k", ":-2\r\n", ":100000\r\n", ":100000\r\n", ":100000\r\n"},
    };
    struct result_value value = {.expires_ms = CLIENT_WALL_MS + 100000, .body = slice_text("abc")};
    struct result result = {.kind = OP_GET, .value_count = 1, .values = &value, .number = -7};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *const expected[] = {rows[i].missing, rows[i].text, rows[i].counter,
                                        rows[i].hll};
        const unsigned types[] = {0, TYPE_VALUE, TYPE_COUNTER, TYPE_HLL};

        for (unsigned k = 0; k < 4; k++) {
            result.status = k ? STATUS_OK : STATUS_MISSING;
            result.types = k ? 1u << types[k] : 0;
            assert_true(redis_ask(&client, rows[i].words));
            assert_false(redis_reply(&client, &result));
            assert_memory_equal(client_take(&client), expected[k], strlen(expected[k]));
        }
    }
    client_close(&client);
}

TEST(test_mset)
{
    struct client client;
    uint32_t first;

    redis_open(&client);
    assert_true(redis_ask(&client, "MSET a 1 b 2"));
    assert_slice(client.op.key, "a");
    assert_slice(client.op.kv.body, "1");
    first = client.slot;
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_slice(client.op.kv.body, "2");
    redis_reply(&client, &(struct result){.kind = OP_PUT});
    redis_hears(&client, "");
    client.slot = first;
    redis_reply(&client, &(struct result){.kind = OP_PUT});
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "MSET a 1 b"));
    assert_non_null(strstr(client_take(&client), "wrong number"));
    client_close(&client);
}

TEST(test_del)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "DEL k"));
    assert_int_equal(client.op.kind, OP_DELETE);
    redis_reply(&client, &(struct result){.kind = OP_DELETE, .total = 3});
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "DEL k"));
    redis_reply(&client, &(struct result){.kind = OP_DELETE, .total = 3, .is_created = true});
    redis_hears(&client, ":0\r\n"); /* there was a tombstone only */
    client_close(&client);
}
