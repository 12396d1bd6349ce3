/* resp_program_fault_test.c: programs without the time, the rights or a result. */
#include "resp_owner.h"

TEST(test_a_script_waits_until_the_time_is_confirmed)
{
    struct owner *owner = owner_open();
    struct client *client = &owner->client;

    edge_set_wall(client->edge, 7000);
    edge_set_wall_status(client->edge, STATUS_INCOMPLETE, 0);
    assert_true(redis_ask(client, "EVAL return~redis.call('TIME')[1] 0"));
    assert_int_equal(client->op.kind, OP_PAUSE);
    assert_false(owner_answer(owner));
    assert_string_equal(client_take(client), "");
    edge_set_wall(client->edge, 5000);
    edge_set_wall_status(client->edge, STATUS_OK, 0);
    for (bool is_open = redis_next(client); is_open;)
        is_open = owner_answer(owner);
    redis_hears(client, "$1\r\n5\r\n");
    owner_close(owner);
}

TEST(test_an_unconfirmed_time_is_not_used)
{
    static const char error[] = "no majority confirms this peer's clock";
    struct owner *owner = owner_open();

    edge_set_wall_status(owner->client.edge, STATUS_UNREACHABLE, 0);
    assert_has(owner_ask(owner, "TIME"), error);
    assert_true(redis_ask(&owner->client, "EVAL redis.call('EXPIREAT',KEYS[1],1) 2 a b"));
    assert_false(redis_reply(&owner->client, &(struct result){.status = STATUS_UNREACHABLE,
                                                              .outcome = OUTCOME_NOT_STORED,
                                                              .lacks_time = true}));
    assert_has(client_take(&owner->client), error);
    owner_close(owner);
}

TEST(test_a_blocking_move_outlasts_timeouts)
{
    const struct result late = {.status = STATUS_DEADLINE, .outcome = OUTCOME_NOT_STORED};
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH a 1");
    assert_true(redis_ask(&owner->client, "BRPOPLPUSH a b 0"));
    for (unsigned i = 0; i < 2; i++) {
        edge_conn_reply(owner->client.conn, owner->client.slot, owner->now, &late);
        assert_true(redis_next(&owner->client));
    }
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, "$1\r\n1\r\n");
    owner_close(owner);
}

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define COUNT "EVAL return~redis.call('INCR',KEYS[1]) 2 a b"

/* Authenticates with `token`. A second token keeps authentication required after a revocation. */
static struct tokens *log_in(struct owner *owner, struct token *token)
{
    struct tokens *tokens = tokens_new();

    token_hash(slice_text(SECRET), token->hash);
    assert_int_equal(tokens_merge(tokens, token), STATUS_OK);
    assert_int_equal(tokens_merge(tokens, &(struct token){.scopes = TOKEN_ADMIN, .hash = {9}}),
                     STATUS_OK);
    owner->client.edge->config.tokens = tokens;
    assert_false(redis_ask(&owner->client, "AUTH " SECRET));
    redis_hears(&owner->client, "+OK\r\n");
    return tokens;
}

TEST(test_a_forbidden_key_fails_only_a_script_that_uses_it)
{
    struct token token = {
        .scopes = TOKEN_READ | TOKEN_WRITE, .prefix_size = 8, .prefix = "strong/a"};
    struct owner *owner = owner_open();
    struct tokens *tokens = log_in(owner, &token);
    bool is_open = redis_ask_all(&owner->client, COUNT
                                 ";EVAL redis.call('INCR','a')~redis.call('INCR','b') 0;" COUNT);

    while (is_open)
        is_open = owner_answer(owner);
    redis_hears(&owner->client,
                ":1\r\n-NOPERM this token does not allow access to these keys\r\n:2\r\n");
    assert_int_equal(owner_object(owner, slice_text("b"))->value_count, 0);
    owner_close(owner);
    tokens_delete(tokens);
}

TEST(test_a_script_that_may_have_committed_does_not_run_again)
{
    const struct result unknown = {
        .kind = OP_UPDATE, .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN};
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, COUNT));
    assert_false(redis_reply(&owner->client, &unknown));
    assert_non_null(strstr(client_take(&owner->client), "may have been applied"));
    owner_close(owner);
}
