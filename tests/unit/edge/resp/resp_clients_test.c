/* resp_clients_test.c: a peer shows its Redis clients to who may administer it, and ends them. */
#include "resp_owner.h"

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static unsigned closed;

static void on_closed(void *context, struct edge_conn *conn)
{
    (void)context;
    assert_true(edge_conn_wants_close(conn));
    closed++;
}

static const struct address FROM = {.family = 4, .port = 7, .ip = {127, 0, 0, 1}};
static const struct address HERE = {.family = 4, .port = 19001, .ip = {127, 0, 0, 1}};

/* One more client of the same peer. */
static struct edge_conn *another(struct client *client)
{
    struct edge_conn *conn = edge_conn_new(client->edge, LISTENER_RESP, true, 0);

    assert_non_null(conn);
    edge_conn_set_addresses(conn, &HERE, &FROM);
    return conn;
}

static unsigned lines(const char *text)
{
    unsigned count = 0;

    for (const char *at = strstr(text, "id="); at; at = strstr(at + 1, "\nid="))
        count++;
    return count;
}

TEST(test_a_list_of_all_clients)
{
    static const struct {
        const char *words;
        unsigned shown;
    } rows[] = {{"CLIENT LIST", 2},
                {"CLIENT INFO", 1},
                {"CLIENT LIST TYPE normal", 2},
                {"CLIENT LIST TYPE pubsub", 0},
                {"CLIENT LIST ID 1", 1},
                {"CLIENT LIST ID 1 2 9", 2},
                {"CLIENT LIST ID 9", 0},
                {"CLIENT LIST TYPE normal ID 2", 1},
                {"CLIENT LIST ID 1 2 NOT-ID 2 9", 1},
                {"CLIENT LIST NOT-TYPE normal", 0},
                {"CLIENT SETINFO LIB-NAME tool", 0},
                {"CLIENT LIST LIB-NAME tool", 1},
                {"CLIENT LIST LIB-VER tool", 0},
                {"CLIENT LIST LIB-NAME tool SKIPME yes", 0},
                {"CLIENT LIST IP 127.0.0.1 ID 2", 1},
                {"CLIENT LIST NOT-IP 127.0.0.1 ID 2", 0},
                {"CLIENT LIST FLAGS N DB 0", 2},
                {"CLIENT LIST FLAGS Nx", 0},
                {"CLIENT LIST NOT-DB 0", 0},
                {"CLIENT LIST DB 1 DB 0", 2},
                {"CLIENT LIST NOT-DB 0 NOT-DB 1", 2},
                {"CLIENT LIST ID 1 ID 2", 2},
                {"CLIENT LIST NOT-ID 1 NOT-ID 2", 0},
                {"CLIENT LIST MAXAGE 5", 0},
                {"READONLY", 0},
                {"CLIENT NO-EVICT on", 0},
                {"CLIENT NO-TOUCH on", 0},
                {"CLIENT LIST FLAGS reT", 1},
                {"CLIENT LIST NOT-FLAGS r", 1},
                {"READWRITE", 0},
                {"CLIENT NO-EVICT off", 0},
                {"CLIENT NO-TOUCH off", 0},
                {"CLIENT LIST FLAGS N", 2},
                {"CLIENT LIST CAPA r", 0},
                {"CLIENT CAPA redirect", 0},
                {"CLIENT LIST CAPA r", 1},
                {"CLIENT LIST NOT-CAPA r", 1}};
    struct client client;
    struct edge_conn *other;

    redis_open(&client);
    other = another(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_false(redis_ask(&client, rows[i].words));
        assert_int_equal(lines(client_take(&client)), rows[i].shown);
    }
    assert_false(redis_ask(&client, "CLIENT LIST ID 2"));
    assert_has(client_take(&client),
               "id=2 addr=127.0.0.1:7 laddr=127.0.0.1:19001 fd=-1 name= age=0 ");
    assert_false(redis_ask(&client, "CLIENT LIST TYPE king"));
    redis_hears(&client, "-ERR Unknown client type 'king'\r\n");
    assert_false(redis_ask(&client, "CLIENT LIST FOO"));
    redis_hears(&client, "-ERR syntax error\r\n");
    edge_conn_delete(other);
    assert_false(redis_ask(&client, "CLIENT LIST"));
    assert_int_equal(lines(client_take(&client)), 1);
    client_close(&client);
}

/* Sends KILL or UNBLOCK, which act only when the core has answered an empty op. */
static void act(struct client *client, const char *words)
{
    assert_true(redis_ask(client, words));
    assert_int_equal(client->op.kind, OP_PAUSE);
    assert_false(redis_reply(client, &(struct result){.kind = OP_PAUSE}));
}

TEST(test_kill)
{
    static const char *const rows[][3] = {
        /* words, reply, how many it ended */
        {"CLIENT KILL 127.0.0.1:8", "-ERR No such client\r\n", ""},
        {"CLIENT KILL 127.0.0.1:7", "+OK\r\n", "x"},
        {"CLIENT KILL ADDR 127.0.0.1:7", ":1\r\n", "x"},
        {"CLIENT KILL LADDR 127.0.0.1:19001", ":1\r\n", "x"},
        {"CLIENT KILL LADDR 127.0.0.1:19002", ":0\r\n", ""},
        {"CLIENT KILL USER default SKIPME yes", ":1\r\n", "x"},
        {"CLIENT KILL USER nobody", "-ERR No such user 'nobody'\r\n", ""},
        {"CLIENT KILL TYPE pubsub", ":0\r\n", ""},
        {"CLIENT KILL ID 0", "-ERR client-id should be greater than 0\r\n", ""},
        {"CLIENT KILL ID 1", ":0\r\n", ""},
        {"CLIENT KILL NAME nobody", ":0\r\n", ""},
        {"CLIENT KILL NOT-NAME nobody", ":1\r\n", "x"},
        {"CLIENT KILL NOT-FLAGS Q", "-ERR Unknown flags found in the provided filter: Q\r\n", ""},
        {"CLIENT KILL IDLE 0", "-ERR the time should be greater than 0\r\n", ""},
        {"CLIENT KILL SKIPME maybe", "-ERR syntax error\r\n", ""},
        {"CLIENT KILL ID 1 TYPE", "-ERR syntax error\r\n", ""}};
    struct client client;

    redis_open(&client);
    client.edge->config.closed = on_closed;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct edge_conn *other = another(&client);

        closed = 0;
        act(&client, rows[i][0]);
        redis_hears(&client, rows[i][1]);
        assert_int_equal(closed, strlen(rows[i][2]));
        assert_int_equal(edge_conn_wants_close(other), closed);
        assert_false(redis_ask(&client, "CLIENT LIST")); /* it is gone at once */
        assert_int_equal(lines(client_take(&client)), 2 - closed);
        edge_conn_delete(other);
    }
    act(&client, "CLIENT KILL TYPE normal SKIPME no");
    redis_hears(&client, ":1\r\n");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

/* Who may only read is shown its own connection, and ends no other. */
TEST(test_others_are_for_who_may_administer)
{
    struct token token = {.scopes = TOKEN_READ}, admin = {.scopes = TOKEN_ADMIN, .hash = {9}};
    struct tokens *tokens = tokens_new();
    struct client client;
    struct edge_conn *other;

    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_int_equal(tokens_merge(tokens, &admin), STATUS_OK);
    redis_open_with(&client, NULL, tokens);
    other = another(&client);
    assert_false(redis_ask(&client, "AUTH " SECRET));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "CLIENT LIST"));
    assert_int_equal(lines(client_take(&client)), 1);
    assert_false(redis_ask(&client, "CLIENT KILL ID 2"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "CLIENT KILL NOT-NAME x"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "CLIENT KILL ID 1 2")); /* it skips itself, and the other too */
    redis_hears(&client, ":0\r\n");
    assert_false(redis_ask(&client, "CLIENT UNBLOCK 2"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "MONITOR"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "SLOWLOG RESET"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "CLIENT TRACKING ON REDIRECT 2"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "CONFIG RESETSTAT"));
    assert_has(client_take(&client), "-NOPERM ");
    assert_false(redis_ask(&client, "CLIENT KILL ID 1 SKIPME no"));
    redis_hears(&client, ":1\r\n");
    assert_false(edge_conn_wants_close(other));
    edge_conn_delete(other);
    client_close(&client);
    tokens_delete(tokens);
}

static struct edge_conn *woken;

static void on_output(void *context, struct edge_conn *conn)
{
    (void)context;
    woken = conn;
}

TEST(test_UNBLOCK_answers_a_blocked_client_and_takes_nothing)
{
    struct owner *owner = owner_open();
    struct client admin = {.edge = owner->client.edge, .conn = another(&owner->client)};

    admin.edge->config.closed = on_output;
    for (unsigned i = 0; i < 2; i++) {
        assert_true(redis_ask(&owner->client, i ? "BLMOVE q r LEFT LEFT 0" : "BLPOP q 0"));
        while (!resp_is_blocked(resp_of(owner->client.conn))) {
            act(&admin, "CLIENT UNBLOCK 1");
            redis_hears(&admin, ":0\r\n"); /* it is not blocked yet */
            assert_true(owner_answer(owner));
        }
        act(&admin, i ? "CLIENT UNBLOCK 1 ERROR" : "CLIENT UNBLOCK 1");
        act(&admin, "CLIENT UNBLOCK 1");
        redis_hears(&admin, ":1\r\n:0\r\n");
        assert_ptr_equal(woken, owner->client.conn);
        redis_hears(&owner->client,
                    i ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n" : "*-1\r\n");
        assert_false(redis_ask(&owner->client, "PING")); /* it need not wait for the op */
        redis_hears(&owner->client, "+PONG\r\n");
        owner_other(owner, "RPUSH q x");
        assert_false(redis_reply(&owner->client, &(struct result){.kind = OP_UPDATE}));
        owner_says(owner, "LPOP q", "$1\r\nx\r\n");
    }
    edge_conn_delete(admin.conn);
    owner_close(owner);
}

TEST(test_the_list_counts_patterns_and_queued_commands)
{
    struct owner *owner = owner_open();
    struct client other = {.edge = owner->client.edge, .conn = another(&owner->client)};

    assert_true(redis_ask(&other, "PSUBSCRIBE a* b*"));
    redis_reply(&other, &(struct result){.kind = OP_SUBSCRIBE, .channels.subscriptions = 2});
    assert_true(redis_ask(&other, "SUBSCRIBE c"));
    redis_reply(&other, &(struct result){.kind = OP_SUBSCRIBE, .channels.subscriptions = 3});
    assert_has(owner_ask(owner, "CLIENT LIST ID 2"), " sub=1 psub=2 ssub=0 multi=-1 ");
    edge_conn_delete(other.conn);
    other.conn = another(&owner->client);
    (void)owner_ask_all(owner, "MULTI;SET a 1;SET b 2");
    assert_false(redis_ask(&other, "CLIENT LIST ID 1"));
    assert_has(client_take(&other), " multi=2 ");
    edge_conn_delete(other.conn);
    owner_close(owner);
}

TEST(test_REPLY_discards_exactly_the_chosen_replies)
{
    struct owner *owner = owner_open();

    assert_string_equal(owner_ask_all(owner, "CLIENT REPLY SKIP;INCR a;INCR a;INCR a"),
                        ":2\r\n:3\r\n");
    assert_string_equal(owner_ask_all(owner, "CLIENT REPLY SKIP;MGET a b;ECHO x"), "$1\r\nx\r\n");
    assert_string_equal(
        owner_ask_all(owner,
                      "CLIENT REPLY OFF;MGET a b;NOTHING;MULTI;INCR a;EXEC;CLIENT REPLY SKIP"),
        "");
    assert_string_equal(owner_ask_all(owner, "INCR a;INCR a;CLIENT REPLY ON;GET a"),
                        "+OK\r\n$1\r\n6\r\n");
    assert_string_equal(owner_ask_all(owner, "CLIENT REPLY OFF;RESET"), "+RESET\r\n");
    owner_close(owner);
}

TEST(test_PAUSE_and_wrong_arguments_are_refused)
{
    struct owner *owner = owner_open();

    assert_has(owner_ask(owner, "CLIENT CACHING maybe"),
               "only when the client is in tracking mode");
    assert_has(owner_ask(owner, "CLIENT LIST FLAGS NZ"), "-ERR Unknown flags found");
    owner_says(owner, "CLIENT NO-EVICT maybe", "-ERR syntax error\r\n");
    assert_has(owner_ask(owner, "CLIENT PAUSE 1000 WRITE"), "-ERR CLIENT PAUSE is not supported");
    owner_says(owner, "CLIENT UNPAUSE", "+OK\r\n");
    owner_close(owner);
}
