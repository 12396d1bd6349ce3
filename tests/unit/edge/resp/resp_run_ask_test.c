/* resp_run_ask_test.c: what a script over several keys asks, and in how many questions. */
#include "resp_owner.h"

static uint32_t parts_of(const struct op *op)
{
    return op->kv.is_multi_row ? txn_count(op->kv.body) : 0;
}

/* The first question names both keys, so that they are read at the same time. */
TEST(test_keys_are_named_at_once)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH a 1");
    assert_true(redis_ask(&owner->client, "RPOPLPUSH a b"));
    assert_int_equal(owner->client.op.kv.txn.script, SCRIPT_FIRST_QUERY);
    assert_int_equal(parts_of(&owner->client.op), 2);
    assert_true(owner_answer(owner));
    assert_int_equal(owner->client.op.kv.txn.script, SCRIPT_QUERY);
    assert_int_equal(parts_of(&owner->client.op), 1);
    assert_true(owner_answer(owner));
    assert_int_equal(owner->client.op.kv.txn.script, SCRIPT_COMMIT);
    assert_int_equal(parts_of(&owner->client.op), 2);
    assert_false(owner_answer(owner));
    redis_hears(&owner->client, "$1\r\n1\r\n");
    owner_close(owner);
}

/* All keys of a DEL are read at the same time, though the script does not name them. */
TEST(test_keys_of_one_command_are_named_at_once)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "SET b 1");
    assert_true(
        redis_ask(&owner->client,
                  "EVAL redis.call('GET',KEYS[1])return~redis.call('DEL','a','b','c') 2 k m"));
    assert_int_equal(parts_of(&owner->client.op), 2);
    assert_true(owner_answer(owner));
    for (uint32_t soon = 3; soon > 0; soon = soon == 3 ? 1 : 0) {
        assert_int_equal(owner->client.op.kv.txn.script, SCRIPT_QUERY);
        assert_int_equal(parts_of(&owner->client.op), soon);
        assert_true(owner_answer(owner));
    }
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, ":1\r\n");
    owner_close(owner);
}

/* Who has only read says so as well: a draft may be old. */
TEST(test_also_who_changes_nothing_comes_to_an_end)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "RPOPLPUSH a b"));
    assert_true(owner_answer(owner));
    assert_int_equal(owner->client.op.kv.txn.script, SCRIPT_COMMIT);
    assert_false(owner_answer(owner));
    redis_hears(&owner->client, "$-1\r\n");
    owner_close(owner);
}

static void other_does(struct owner *owner, const char *name, const char *key, const char *item)
{
    const struct slice args[] = {slice_text(name), slice_text(key), slice_text(item)};
    struct buffer steps;

    buffer_init(&steps, 1000);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, 3));
    (void)owner_edit(owner, owner_object(owner, args[1]), slice_of(steps.data, steps.size));
    buffer_close(&steps);
}

/* The peer has no draft of a long list, and somebody else is faster each time, or once. */
TEST(test_an_element_moves_while_its_lists_change)
{
    static const char *const cases[][5] = {
        {"lpush", "a", "$1\r\n1\r\n", "LINDEX b 0", "$1\r\n1\r\n"},
        {"rpush", "b", "$1\r\n1\r\n", "LINDEX b 0", "$1\r\n1\r\n"},
        {"rpop", "a", "$1\r\n2\r\n", "LRANGE b 0 -1", "*1\r\n$1\r\n2\r\n"},
        {"set", "b", "-WRONGTYPE", "LLEN a", ":2\r\n"}};
    const struct result no_draft = {.status = STATUS_TOO_LARGE, .outcome = OUTCOME_NOT_STORED};

    for (unsigned i = 0; i < 4; i++) {
        struct owner *owner = owner_open();
        struct client *client = &owner->client;
        unsigned commits = 0;

        (void)owner_ask(owner, "LPUSH a 1 2");
        assert_true(redis_ask(client, "LMOVE a b RIGHT LEFT"));
        edge_conn_reply(client->conn, client->slot, owner->now, &no_draft);
        assert_true(redis_next(client));
        do
            if (client->op.kv.is_multi_row && !client->op.wait_ms && (commits++ == 0 || i < 2))
                other_does(owner, cases[i][0], cases[i][1], "1");
        while (owner_answer(owner));
        assert_memory_equal(client_take(client), cases[i][2], strlen(cases[i][2]));
        assert_int_equal(commits, 1 + (i == 2));
        owner_says(owner, cases[i][3], cases[i][4]);
        owner_close(owner);
    }
}

TEST(test_a_script_that_loses_without_working_copies_returns_to_them)
{
    const struct result no_draft = {.status = STATUS_TOO_LARGE, .outcome = OUTCOME_NOT_STORED};
    struct owner *owner = owner_open();
    struct client *client = &owner->client;
    unsigned commits = 0;

    assert_true(
        redis_ask(client, "EVAL redis.call('LPUSH','a',1)~return~redis.call('INCR','b') 0"));
    edge_conn_reply(client->conn, client->slot, owner->now, &no_draft);
    assert_true(redis_next(client));
    do
        if (client->op.kv.is_multi_row && !client->op.wait_ms &&
            client->op.kv.txn.script == SCRIPT_NONE) {
            commits++;
            other_does(owner, "lpush", "a", "1");
        }
    while (owner_answer(owner));
    redis_hears(client, ":1\r\n");
    assert_int_equal(commits, 2);
    owner_close(owner);
}

TEST(test_a_refusal_looks_at_few_keys)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "EVAL for~i=0,50000~do~redis.call('GET',i)end 0"));
    while (owner->client.op.kv.txn.script != SCRIPT_COMMIT)
        assert_true(owner_answer(owner));
    assert_in_range(parts_of(&owner->client.op), 1, 100);
    assert_false(owner_answer(owner));
    assert_non_null(strstr(client_take(&owner->client), "50,000 keys"));
    owner_close(owner);
}

/* While the script waits for its first key, another peer changes that at a later time. */
TEST(test_time_is_read_after_all_keys)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client,
                          "EVAL local~t=redis.call('TIME')[2]redis.call('RPUSH',KEYS[1],t)"
                          "return~redis.call('INCR',KEYS[2]) 2 times count"));
    other_does(owner, "rpush", "times", "500");
    edge_set_wall_us(owner->client.edge, CLIENT_WALL_MS * 1000 + 600);
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, ":1\r\n");
    owner_says(owner, "LRANGE times 0 -1", "*2\r\n$3\r\n500\r\n$3\r\n600\r\n");
    owner_close(owner);
}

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
    static const char *const commands[] = {"TIME", "EVAL redis.call('EXPIREAT',KEYS[1],1) 2 a b",
                                           "MULTI;EXPIREAT a 1;EVAL return 0;EXEC"};
    struct owner *owner = owner_open();

    owner_says(owner, "RPUSH a x", ":1\r\n");
    edge_set_wall_status(owner->client.edge, STATUS_UNREACHABLE, 0);
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        assert_non_null(strstr(owner_ask_all(owner, commands[i]),
                               "-NOQUORUM no majority confirms this peer's clock\r\n"));
    owner_says(owner, "LLEN a", ":1\r\n");
    owner_close(owner);
}

TEST(test_a_script_may_name_keys_after_the_time)
{
    struct owner *owner = owner_open();

    owner_says(owner, "EVAL return~redis.call('INCR',redis.call('TIME')[2]) 0", ":1\r\n");
    owner_says(owner, "MGET 0 1 2", "*3\r\n$-1\r\n$-1\r\n$1\r\n1\r\n");
    owner_close(owner);
}

TEST(test_a_blocking_move_outlasts_timeouts)
{
    const struct result late = {.status = STATUS_DEADLINE, .outcome = OUTCOME_NOT_STORED};
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH a 1");
    assert_true(redis_ask(&owner->client, "BRPOPLPUSH a b 0"));
    for (unsigned i = 0; i < 6; i++) {
        edge_conn_reply(owner->client.conn, owner->client.slot, owner->now, &late);
        assert_true(redis_next(&owner->client));
    }
    while (owner_answer(owner))
        continue;
    redis_hears(&owner->client, "$1\r\n1\r\n");
    owner_close(owner);
}

TEST(test_a_read_only_script_that_keeps_losing_asks_for_locks)
{
    struct owner *owner = owner_open();
    const struct op *op = &owner->client.op;

    assert_true(redis_ask(&owner->client, "EVAL return~redis.call('exists','a','b') 0"));
    for (unsigned losses = 0; losses <= 3; losses++) {
        while (op->kv.txn.script != SCRIPT_COMMIT)
            assert_true(owner_answer(owner));
        assert_int_equal(op->kv.txn.locks_reads, losses == 3);
        if (losses < 3)
            owner_other(owner, "INCR a");
        assert_int_equal(owner_answer(owner), losses < 3);
    }
    redis_hears(&owner->client, ":1\r\n");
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

TEST(test_a_script_is_not_committed_after_its_token_is_revoked)
{
    struct token token = {.scopes = TOKEN_READ | TOKEN_WRITE};
    struct owner *owner = owner_open();
    struct tokens *tokens = log_in(owner, &token);

    assert_true(redis_ask(&owner->client, COUNT));
    token.is_revoked = true;
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    assert_false(owner_answer(owner));
    assert_memory_equal(client_take(&owner->client), "-NOAUTH ", 8);
    assert_int_equal(owner_object(owner, slice_text("a"))->value_count, 0);
    owner_close(owner);
    tokens_delete(tokens);
}

TEST(test_a_script_that_may_have_committed_does_not_run_again)
{
    const struct result unknown = {
        .kind = OP_UPDATE, .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN};
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, COUNT));
    while (owner->client.op.kv.txn.script != SCRIPT_COMMIT)
        assert_true(owner_answer(owner));
    assert_false(redis_reply(&owner->client, &unknown));
    assert_non_null(strstr(client_take(&owner->client), "may have been applied"));
    owner_close(owner);
}
