/* resp_auth_test.c: tokens of Redis clients: the file's, the cluster's, their reach and their end.
 */
#include "resp/resp.h"
#include "resp_owner.h"

#define ADMIN "0123456789abcdef0123456789abcdef"
#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(test_H13_no_command_before_AUTH)
{
    struct client client;

    redis_open_with(&client, ADMIN, NULL);
    assert_false(redis_ask(&client, "GET k"));
    assert_memory_equal(client_take(&client), "-NOAUTH ", 8);
    assert_false(redis_ask(&client, "HELLO 3"));
    assert_memory_equal(client_take(&client), "-NOAUTH ", 8);
    assert_false(redis_ask(&client, "AUTH wrong"));
    assert_memory_equal(client_take(&client), "-WRONGPASS ", 11);
    assert_false(redis_ask(&client, "AUTH default " ADMIN));
    redis_hears(&client, "+OK\r\n");
    assert_true(redis_ask(&client, "GET k"));
    client_close(&client);
}

/* Programs are configured with redis://default:password@host before there is a token. */
TEST(test_any_password_will_do_where_none_is_asked_for)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "AUTH default pw"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "HELLO 3 AUTH default pw"));
    assert_memory_equal(client_take(&client), "%7\r\n", 4);
    assert_false(redis_ask(&client, "AUTH somebody pw"));
    assert_memory_equal(client_take(&client), "-WRONGPASS ", 11);
    assert_false(redis_ask(&client, "AUTH pw"));
    assert_memory_equal(client_take(&client), "-WRONGPASS ", 11);
    client_close(&client);
    redis_open_with(&client, ADMIN, NULL);
    assert_false(redis_ask(&client, "AUTH default pw"));
    assert_memory_equal(client_take(&client), "-WRONGPASS ", 11);
    client_close(&client);
}

/* Who shows no token makes the peer keep little. */
TEST(test_H13_strangers_send_little)
{
    struct client client;

    redis_open_with(&client, ADMIN, NULL);
    assert_false(client_send(&client, "*2\r\n$4\r\nAUTH\r\n$100000\r\n"));
    assert_true(strstr(client_take(&client), "-ERR Protocol error") != NULL);
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_a_token_for_some_keys_until_it_is_revoked)
{
    struct token token = {.scopes = TOKEN_READ, .prefix_size = 9, .prefix = "default/a"};
    struct token other = {.scopes = TOKEN_ADMIN, .hash = {9}}; /* so that one is asked for still */
    struct tokens *tokens = tokens_new();
    struct client client;

    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_int_equal(tokens_merge(tokens, &other), STATUS_OK);
    redis_open_with(&client, NULL, tokens);
    assert_false(redis_ask(&client, "HELLO 2 AUTH any " SECRET));
    assert_memory_equal(client_take(&client), "*14\r\n", 5);
    assert_false(redis_ask(&client, "SET a/1 v"));
    assert_memory_equal(client_take(&client), "-NOPERM ", 8);
    assert_false(redis_ask(&client, "GET b"));
    assert_memory_equal(client_take(&client), "-NOPERM ", 8);
    assert_false(redis_ask(&client, "SCAN 0"));
    assert_memory_equal(client_take(&client), "-NOPERM ", 8);
    assert_true(redis_ask(&client, "SCAN 0 MATCH a/*"));
    redis_reply(&client, &(struct result){.kind = OP_LIST});
    client_take(&client);
    assert_true(redis_ask(&client, "GET a/1"));
    redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    client_take(&client);
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_false(redis_ask(&client, "GET a/1"));
    assert_memory_equal(client_take(&client), "-NOAUTH ", 8);
    client_close(&client);
    tokens_delete(tokens);
}

TEST(test_the_first_token_stops_a_command_that_waits_without_one)
{
    struct token token = {.scopes = TOKEN_ADMIN, .hash = {9}};
    struct tokens *tokens = tokens_new();
    struct owner *owner = owner_open();

    owner->client.edge->config.tokens = tokens;
    assert_true(redis_ask(&owner->client, "BLPOP q 0"));
    while (owner->client.op.wait_ms == 0)
        assert_true(owner_answer(owner));
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    owner_other(owner, "rpush q 7");
    while (owner_answer(owner))
        continue;
    assert_memory_equal(client_take(&owner->client), "-NOAUTH ", 8);
    owner_close(owner);
    tokens_delete(tokens);
}

static struct tokens *open_with_scopes(struct client *client, uint8_t scopes)
{
    struct token token = {.scopes = scopes};
    struct tokens *tokens = tokens_new();

    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    redis_open_with(client, ADMIN, tokens);
    assert_false(redis_ask(client, "AUTH " SECRET));
    redis_hears(client, "+OK\r\n");
    return tokens;
}

static bool nothing_awaited(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return false;
}

TEST(test_a_read_only_token_creates_no_database)
{
    struct client client;
    struct tokens *tokens = open_with_scopes(&client, TOKEN_READ);

    client.edge->config.awaited = nothing_awaited;
    assert_false(redis_ask(&client, "SELECT 3"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "AUTH " ADMIN));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "SET k v")); /* it would keep db3 from becoming strong */
    assert_non_null(strstr(client_take(&client), "SELECT it again"));
    assert_true(redis_ask(&client, "SELECT 3"));
    assert_int_equal(client.op.kind, OP_SPACE_PUT);
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_CONFLICT}));
    client_take(&client);
    assert_true(redis_ask(&client, "SET k v"));
    client_close(&client);
    tokens_delete(tokens);
}

TEST(test_a_token_with_an_expiry_needs_a_confirmed_clock)
{
    struct token token = {.scopes = TOKEN_ALL, .expires_ms = CLIENT_WALL_MS + 60000};
    struct tokens *tokens = tokens_new();
    struct client client;

    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    redis_open_with(&client, ADMIN, tokens);
    assert_false(redis_ask(&client, "AUTH " SECRET));
    edge_set_wall_status(client.edge, STATUS_UNREACHABLE, 0);
    assert_false(redis_ask(&client, "GET k"));
    assert_non_null(strstr(client_take(&client), "clock"));
    assert_false(redis_ask(&client, "SLOWLOG RESET"));
    assert_non_null(strstr(client_take(&client), "clock"));
    assert_false(redis_ask(&client, "CLIENT KILL ID 99"));
    assert_non_null(strstr(client_take(&client), "clock"));
    edge_set_wall(client.edge, token.expires_ms); /* a clock that may be ahead */
    assert_false(redis_ask(&client, "AUTH " SECRET));
    assert_non_null(strstr(client_take(&client), "-LOADING"));
    edge_set_wall_status(client.edge, STATUS_OK, 0);
    assert_false(redis_ask(&client, "AUTH " SECRET));
    assert_non_null(strstr(client_take(&client), "-WRONGPASS"));
    edge_set_wall(client.edge, CLIENT_WALL_MS);
    assert_true(redis_ask(&client, "GET k"));
    client_close(&client);
    tokens_delete(tokens);
}
