/* edge_budget_test.c: what is refused when client requests are using too much memory, and what
 * still works. */
#include "resp/resp_owner.h"

#define LARGE 200000u

static char large[LARGE + 1];

/* Other clients hold this much. */
static struct owner *open_with_held(size_t held)
{
    struct owner *owner = owner_open();

    memset(large, ' ', LARGE);
    owner->client.edge->config.value_max = VALUE_SIZE_MAX;
    edge_hold(owner->client.edge, 0, held);
    return owner;
}

/* Sends a command whose last argument is `large`. */
static const char *ask_large(struct owner *owner, const char *head)
{
    struct client *client = &owner->client;
    bool is_open;

    assert_false(client_send(client, head));
    assert_false(client_send(client, "$200000\r\n"));
    assert_false(client_send(client, large));
    for (is_open = client_send(client, "\r\n"); is_open;)
        is_open = owner_answer(owner);
    (void)edge_conn_account(client->conn);
    return client_take(client);
}

#define SET_K "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n"

TEST(test_a_transaction_that_does_not_fit_is_refused_whole_and_freed)
{
    struct owner *owner = open_with_held(EDGE_BUDGET / 4 * 3 - 4 * LARGE);
    size_t before = owner->client.edge->held;

    owner_says(owner, "MULTI", "+OK\r\n");
    assert_string_equal(ask_large(owner, SET_K), "+QUEUED\r\n");
    assert_true(owner->client.edge->held > before + LARGE);
    assert_has(ask_large(owner, SET_K), "-OVERLOADED client requests are using too much memory");
    assert_string_equal(ask_large(owner, SET_K), "+QUEUED\r\n");
    assert_int_equal(owner->client.edge->held, before);
    assert_has(owner_ask(owner, "EXEC"), "-EXECABORT ");
    owner_says(owner, "EXISTS k", ":0\r\n");
    owner_close(owner);
}

TEST(test_small_clients_work_without_any_budget)
{
    struct owner *owner = open_with_held(2 * EDGE_BUDGET);

    owner_says(owner, "WATCH k", "+OK\r\n");
    owner_says(owner, "MULTI", "+OK\r\n");
    owner_says(owner, "SET k v", "+QUEUED\r\n");
    owner_says(owner, "EXEC", "*1\r\n+OK\r\n");
    owner_says(owner, "EVAL for~i=1,1e6~do~end~return~redis.call('get','k') 0", "$1\r\nv\r\n");
    assert_int_equal(edge_conn_account(owner->client.conn), 0);
    owner_close(owner);
}

TEST(test_many_watched_keys_are_refused)
{
    struct owner *owner = open_with_held(EDGE_BUDGET);
    const char *reply = "+";
    char words[32];

    for (int i = 0; i < 5000 && reply[0] == '+'; i++) {
        (void)snprintf(words, sizeof words, "WATCH k%d", i);
        reply = owner_ask(owner, words);
    }
    assert_has(reply, "-OVERLOADED ");
    owner_close(owner);
}

TEST(test_a_large_read_is_refused_and_a_write_is_not)
{
    struct owner *owner = open_with_held(EDGE_BUDGET);
    struct client *client = &owner->client;

    assert_string_equal(ask_large(owner, SET_K), "+OK\r\n");
    assert_has(owner_ask(owner, "GET k"), "-OVERLOADED ");
    assert_has(owner_ask(owner, "SUBSTR k 0 -1"), "-OVERLOADED ");
    assert_true(redis_ask(client, "GETEX k"));
    assert_false(owner_answer(owner));
    assert_true(edge_conn_account(client->conn) > 0);
    assert_true(edge_conn_output(client->conn).size > LARGE);
    edge_conn_sent(client->conn, edge_conn_output(client->conn).size);
    assert_int_equal(edge_conn_account(client->conn), 0);

    edge_hold(client->edge, 0, EDGE_BUDGET / 4);
    assert_true(redis_ask(client, "GETEX k"));
    assert_false(owner_answer(owner));
    assert_int_equal(edge_conn_account(client->conn), 0);
    assert_true(edge_conn_wants_close(client->conn));
    owner_close(owner);
}

TEST(test_unsent_replies_count_until_the_client_is_gone)
{
    const struct result_value value = {.type = TYPE_VALUE, .body = slice_of(large, LARGE)};
    const struct result result = {
        .kind = OP_GET, .types = 1u << TYPE_VALUE, .value_count = 1, .values = &value};
    struct edge_conn *first;
    struct client client;

    client_open(&client, NULL);
    edge_hold(client.edge, 0, EDGE_BUDGET - LARGE);
    assert_true(client_ask(&client, "GET /v1/kv/app/k", ""));
    client_reply(&client, &result);
    first = client.conn;
    client.conn = edge_conn_new(client.edge, LISTENER_HTTP, true, 0);
    assert_true(client_ask(&client, "GET /v1/kv/app/k", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 503 ");
    edge_conn_delete(first);
    assert_true(client_ask(&client, "GET /v1/kv/app/k", ""));
    client_reply(&client, &result);
    assert_true(edge_conn_output(client.conn).size > LARGE);
    client_close(&client);
}

TEST(test_large_scripts_evict_each_other_and_not_small_ones)
{
    struct owner *owner = open_with_held(0);
    char words[64];

    (void)snprintf(words, sizeof words, "EVALSHA %.40s 0",
                   owner_ask(owner, "SCRIPT LOAD return~7") + 5);
    for (unsigned i = 0; i < EDGE_BUDGET / 8 / LARGE + 10; i++) {
        large[i] = '\t';
        assert_has(ask_large(owner, "*3\r\n$6\r\nSCRIPT\r\n$4\r\nLOAD\r\n"), "$40\r\n");
    }
    assert_in_range(owner->client.edge->held, EDGE_BUDGET / 8 - LARGE, EDGE_BUDGET / 8);
    owner_says(owner, words, ":7\r\n");
    owner_says(owner, "SCRIPT FLUSH", "+OK\r\n");
    assert_int_equal(owner->client.edge->held, 0);
    owner_close(owner);
}
