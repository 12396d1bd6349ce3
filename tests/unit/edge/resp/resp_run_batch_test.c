/* resp_run_batch_test.c: scripts that a client sends together come to their end together. Each is
 * made once, in its place. */
#include "resp_owner.h"

#define COUNT "EVAL return~redis.call('INCR',KEYS[1]) 2 a b"
#define THREE COUNT ";" COUNT ";" COUNT

/* Answers up to the end of a script. False: nothing more is asked. */
static bool until_end(struct owner *owner, bool is_open)
{
    while (is_open && owner->client.op.kv.txn.script != SCRIPT_COMMIT)
        is_open = owner_answer(owner);
    return is_open;
}

/* Answers all; returns how many ends there were. */
static unsigned ends_of(struct owner *owner, bool is_open)
{
    unsigned ends = 0;

    for (; until_end(owner, is_open); is_open = owner_answer(owner))
        ends++;
    return ends;
}

static bool refuse(struct owner *owner, enum status status, enum outcome outcome)
{
    struct result result = {.kind = OP_UPDATE, .status = status, .outcome = outcome};

    return redis_reply(&owner->client, &result);
}

TEST(test_scripts_behind_each_other_have_one_end)
{
    struct owner *owner = owner_open();

    assert_int_equal(ends_of(owner, redis_ask_all(&owner->client, THREE)), 1);
    redis_hears(&owner->client, ":1\r\n:2\r\n:3\r\n");
    assert_int_equal(ends_of(owner, redis_ask_all(&owner->client, COUNT ";" COUNT ";GET a;" THREE)),
                     2);
    redis_hears(&owner->client, ":4\r\n:5\r\n$1\r\n5\r\n:6\r\n:7\r\n:8\r\n");
    (void)ends_of(owner, redis_ask_all(&owner->client, COUNT ";EVAL return~{err='NO'} 0;" COUNT
                                                             ";EVALSHA 1 0;" COUNT));
    redis_hears(&owner->client,
                ":9\r\n-NO\r\n:10\r\n-NOSCRIPT No matching script. Please use EVAL.\r\n:11\r\n");
    owner_close(owner);
}

TEST(test_all_run_again_when_somebody_was_faster)
{
    struct owner *owner = owner_open();
    struct buffer steps;

    assert_true(until_end(owner, redis_ask_all(&owner->client, THREE)));
    buffer_init(&steps, 100);
    assert_true(
        redis_step_put(&steps, EDIT_CALL, false,
                       (struct slice[]){slice_text("set"), slice_text("a"), slice_text("10")}, 3));
    (void)owner_edit(owner, owner_object(owner, slice_text("a")), slice_of(steps.data, steps.size));
    buffer_close(&steps);
    assert_int_equal(ends_of(owner, true), 2);
    redis_hears(&owner->client, ":11\r\n:12\r\n:13\r\n");
    owner_close(owner);
}

TEST(test_each_is_made_by_itself_where_drafts_will_not_do)
{
    struct owner *owner = owner_open();

    assert_true(until_end(owner, redis_ask_all(&owner->client, THREE)));
    (void)ends_of(owner, refuse(owner, STATUS_TOO_LARGE, OUTCOME_NOT_STORED));
    redis_hears(&owner->client, ":1\r\n:2\r\n:3\r\n");
    (void)ends_of(
        owner, redis_ask_all(&owner->client, COUNT ";EVAL return~redis.call('SPOP','s') 0;" COUNT));
    redis_hears(&owner->client, ":4\r\n$-1\r\n:5\r\n");
    owner_close(owner);
}

TEST(test_none_runs_again_that_may_have_been_made)
{
    static const enum status reasons[] = {STATUS_DEADLINE, STATUS_NOT_READY};
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < 2; i++) {
        const char *told;

        assert_true(until_end(owner, redis_ask_all(&owner->client, THREE)));
        assert_false(refuse(owner, reasons[i], OUTCOME_UNKNOWN));
        told = client_take(&owner->client);
        for (unsigned k = 0; k < 3; k++, told++)
            assert_non_null(told = strstr(told, "may have been applied"));
    }
    owner_close(owner);
}

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define BOTH "redis.call('INCR',KEYS[1])~return~redis.call('INCR',KEYS[2])"
#define OWN "EVAL return~redis.call('INCR',KEYS[1]) 2 a1 a2"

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

TEST(test_a_token_batches_scripts_and_a_forbidden_key_fails_only_its_script)
{
    struct token token = {
        .scopes = TOKEN_READ | TOKEN_WRITE, .prefix_size = 8, .prefix = "strong/a"};
    struct owner *owner = owner_open();
    struct tokens *tokens = log_in(owner, &token);

    assert_int_equal(ends_of(owner, redis_ask_all(&owner->client, OWN ";" OWN ";" OWN)), 1);
    redis_hears(&owner->client, ":1\r\n:2\r\n:3\r\n");
    /* The key b is declared but not used, so it must not be prefetched. */
    assert_int_equal(ends_of(owner, redis_ask_all(&owner->client, THREE)), 1);
    redis_hears(&owner->client, ":1\r\n:2\r\n:3\r\n");
    (void)ends_of(owner, redis_ask_all(&owner->client,
                                       OWN ";EVAL redis.call('INCR','a1')~redis.call('INCR','b') 0"
                                           ";" OWN));
    redis_hears(&owner->client,
                ":4\r\n-NOPERM this token does not allow access to these keys\r\n:5\r\n");
    /* The rejected request of the batch reads several keys. It must leave nothing in the next. */
    (void)ends_of(owner,
                  redis_ask_all(&owner->client, "EVAL " BOTH " 2 a1 a2;EVAL " BOTH " 2 a1 b"));
    redis_hears(&owner->client, ":1\r\n-NOPERM this token does not allow access to these keys\r\n");
    assert_int_equal(owner_object(owner, slice_text("b"))->value_count, 0);
    owner_close(owner);
    tokens_delete(tokens);
}

TEST(test_a_batch_is_not_committed_after_its_token_is_revoked)
{
    struct token token = {.scopes = TOKEN_READ | TOKEN_WRITE};
    struct owner *owner = owner_open();
    struct tokens *tokens = log_in(owner, &token);
    const char *replies;

    assert_true(redis_ask_all(&owner->client, THREE ";EVAL return~1 0"));
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_int_equal(ends_of(owner, true), 0);
    replies = client_take(&owner->client);
    for (unsigned i = 0; i < 4; i++, replies = strchr(replies, '\n') + 1)
        assert_memory_equal(replies, "-NOAUTH ", 8);
    assert_int_equal(owner_object(owner, slice_text("a"))->value_count, 0);
    owner_close(owner);
    tokens_delete(tokens);
}
