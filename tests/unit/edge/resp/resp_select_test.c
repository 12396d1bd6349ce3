/* resp_select_test.c: databases are namespaces, and get one order where they are to have one. */
#include "resp/resp.h"
#include "resp_client.h"

static bool is_awaited; /* the first database */

static bool awaited(void *context, struct slice ns)
{
    (void)context;
    return is_awaited && slice_equal(ns, slice_text("default"));
}

static void open_new(struct client *client)
{
    redis_open(client);
    is_awaited = false;
    client->conn->edge->config.awaited = awaited;
}

/* The namespace that the next commands are about. */
static struct slice selected(struct client *client, const char *words)
{
    assert_false(redis_ask(client, words));
    redis_hears(client, "+OK\r\n");
    assert_true(redis_ask(client, "GET k"));
    redis_reply(client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    client_take(client);
    return client->op.ns;
}

TEST(test_select)
{
    struct client client;

    redis_open(&client);
    assert_slice(selected(&client, "SELECT 3"), "db3");
    assert_slice(selected(&client, "SELECT App.v1"), "App.v1");
    assert_slice(selected(&client, "SELECT 0"), "default");
    assert_false(redis_ask(&client, "SELECT _system"));
    assert_memory_equal(client_take(&client), "-NOPERM ", 8);
    assert_false(redis_ask(&client, "SELECT a/b"));
    assert_memory_equal(client_take(&client), "-ERR ", 5);
    client_close(&client);
}

TEST(test_a_database_is_made_strong_when_it_is_selected)
{
    static const enum status stays[] = {STATUS_OK, STATUS_PRECONDITION, STATUS_CONFLICT};
    struct client client;

    for (unsigned i = 0; i < 3; i++) {
        open_new(&client);
        assert_true(redis_ask(&client, "SELECT 3"));
        assert_int_equal(client.op.kind, OP_SPACE_PUT);
        assert_slice(client.op.ns, "db3");
        assert_int_equal(client.op.condition, CONDITION_ABSENT);
        assert_int_equal(client.op.space.settings.set, SPACE_CONFLICT);
        assert_int_equal(client.op.space.settings.conflict, CONFLICT_STRONG);
        assert_false(redis_reply(&client, &(struct result){.status = stays[i]}));
        redis_hears(&client, "+OK\r\n");
        assert_true(redis_ask(&client, "GET k"));
        assert_slice(client.op.ns, "db3");
        client_close(&client);
    }
}

/* Libraries send SELECT and do not wait for the answer. */
TEST(test_what_comes_behind_it_waits)
{
    char text[256];
    struct client client;
    size_t size;

    open_new(&client);
    size = redis_spell(text, sizeof text, "SELECT 15");
    size += redis_spell(text + size, sizeof text - size, "GET k");
    assert_int_equal(edge_conn_receive(client.conn, 0, slice_of(text, size)), STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_int_equal(client.op.kind, OP_SPACE_PUT);
    assert_true(redis_reply(&client, &(struct result){.status = STATUS_OK}));
    assert_int_equal(client.op.kind, OP_GET);
    assert_slice(client.op.ns, "db15");
    client_close(&client);
}

TEST(test_one_that_cannot_be_made_yet_is_not_selected)
{
    struct client client;

    open_new(&client);
    assert_true(redis_ask(&client, "SELECT 3"));
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_UNREACHABLE}));
    assert_memory_equal(client_take(&client), "-LOADING ", 9);
    assert_true(redis_ask(&client, "GET k"));
    assert_slice(client.op.ns, "default");
    client_close(&client);
}

TEST(test_others_stay_what_they_are)
{
    static const char *const words[] = {"SELECT 0", "SELECT app", "SELECT strong"};
    struct client client;

    open_new(&client);
    for (unsigned i = 0; i < sizeof words / sizeof words[0]; i++) {
        assert_false(redis_ask(&client, words[i]));
        redis_hears(&client, "+OK\r\n");
    }
    client_close(&client);
}

/* Where databases have no order there may be any number of them. */
TEST(test_databases_have_a_bound_where_they_get_an_order)
{
    struct client client;

    open_new(&client);
    for (unsigned i = 0; i < 2; i++) {
        assert_false(redis_ask(&client, i ? "SELECT -1" : "SELECT 16"));
        redis_hears(&client, "-ERR DB index is out of range: databases are 0 to 15\r\n");
    }
    client_close(&client);
    redis_open(&client);
    assert_false(redis_ask(&client, "SELECT 16"));
    redis_hears(&client, "+OK\r\n");
    client_close(&client);
}

TEST(test_nothing_is_done_to_keys_before_their_database_is_made)
{
    static const char *const refused[] = {"GET k",           "SET k v", "RPUSH l a",
                                          "DEL a b",         "FLUSHDB", "DBSIZE",
                                          "EVAL return~1 0", "KEYS *",  "MGET a b c"};
    static const char *const others[] = {"PING", "INFO server", "ECHO hi", "TIME"};
    struct client client;

    open_new(&client);
    is_awaited = true;
    for (unsigned i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(redis_ask(&client, refused[i]));
        assert_memory_equal(client_take(&client), "-LOADING ", 9);
    }
    for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(redis_ask(&client, others[i]));
        assert_true(client_take(&client)[0] != '-');
    }
    assert_false(redis_ask(&client, "MULTI"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "SET k v"));
    assert_memory_equal(client_take(&client), "-LOADING ", 9);
    is_awaited = false;
    assert_false(redis_ask(&client, "EXEC"));
    assert_memory_equal(client_take(&client), "-EXECABORT ", 11);
    assert_true(redis_ask(&client, "GET k"));
    client_close(&client);
}

static bool never(void *context)
{
    (void)context;
    return false;
}

TEST(test_a_peer_that_is_starting_replies_LOADING)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "GET k"));
    redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_NOT_READY});
    assert_memory_equal(client_take(&client), "-LOADING ", 9);
    client.edge->config.joined = never; /* it does not know yet which namespaces are strong */
    assert_false(redis_ask(&client, "RPUSH l a"));
    assert_memory_equal(client_take(&client), "-LOADING ", 9);
    client_close(&client);
}

TEST(test_the_limit_of_namespaces_is_named)
{
    struct client client;

    open_new(&client);
    assert_true(redis_ask(&client, "SELECT 9"));
    redis_reply(&client, &(struct result){.kind = OP_SPACE_PUT, .status = STATUS_FULL});
    assert_has(client_take(&client), "-ERR the database cannot be created: at most 5000");
    client_close(&client);
}
