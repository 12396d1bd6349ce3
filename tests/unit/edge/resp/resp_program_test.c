/* resp_program_test.c: programs in a `together` namespace, from the client's bytes to the value
 * type's `run` and back. */
#include "redis_program.h"
#include "resp_owner.h"

#define SECRET "gos_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define INCR_KEYS "return~redis.call('incr',KEYS[1])+redis.call('incr',KEYS[2])"

/* Sends commands at once, and checks their replies and the number of ops that they take. */
static void assert_pipeline(struct owner *owner, const char *lines, const char *replies,
                            unsigned ops)
{
    unsigned before = owner->ops;

    assert_string_equal(owner_ask_all(owner, lines), replies);
    assert_int_equal(owner->ops - before, ops);
}

static bool fail_op(struct owner *owner, enum status status, enum outcome outcome)
{
    assert_true(op_is_update(&owner->client.op, UPDATE_PROGRAM));
    return redis_reply(
        &owner->client,
        &(struct result){.kind = OP_UPDATE, .status = status, .outcome = outcome, .required = 2});
}

static const struct resp_command_stats *stats_of(struct owner *owner, const char *name)
{
    return resp_stats_of(owner->client.edge, resp_command_find(slice_text(name)), "");
}

TEST(test_a_pipeline_of_commands_scripts_and_blocks_is_one_op)
{
    struct owner *owner = owner_open_together();

    assert_pipeline(owner, "EVAL " INCR_KEYS " 2 a b", ":2\r\n", 1);
    assert_pipeline(owner,
                    "SET k v;MGET k none a;EVAL " INCR_KEYS " 2 a b;MULTI;RPUSH l x;INCR k;"
                    "RPOPLPUSH l m;EXEC;LPOP m;DEL a b c",
                    "+OK\r\n*3\r\n$1\r\nv\r\n$-1\r\n$1\r\n1\r\n:4\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n"
                    "+QUEUED\r\n*3\r\n:1\r\n-ERR value is not an integer or out of range\r\n"
                    "$1\r\nx\r\n$1\r\nx\r\n:2\r\n",
                    1);
    assert_int_equal(stats_of(owner, "incr")->received, 5);
    assert_int_equal(stats_of(owner, "exec")->received, 1);
    assert_int_equal(owner->programs, 2);
    owner_close(owner);
}

TEST(test_GET_is_a_program_unless_one_replica_may_answer)
{
    struct owner *owner = owner_open_together();

    assert_pipeline(owner, "SET k v", "+OK\r\n", 1);
    assert_pipeline(owner, "GET k", "$1\r\nv\r\n", 1);
    assert_int_equal(owner->programs, 2);
    owner->client.edge->config.reads_one = client_is_ordered;
    assert_pipeline(owner, "GET k", "$1\r\nv\r\n", 1);
    assert_int_equal(owner->programs, 2);
    owner_close(owner);
}

static const char *const RANDOM_COMMANDS[] = {
    "SET %c 1",
    "GET %c",
    "INCR %c",
    "RPUSH %c x y",
    "LPOP %c",
    "SADD %c m%c",
    "ZADD %c 1.5 m",
    "HSET %c f",
    "ZSCORE %c m",
    "DEL %c %c",
    "EXISTS %c %c",
    "MGET %c %c",
    "MSET %c 2 %c 3",
    "MSETNX %c 4 %c",
    "RENAME %c %c",
    "LMOVE %c %c LEFT RIGHT",
    "SMOVE %c %c ma",
    "SUNION %c %c",
    "PFCOUNT %c %c",
    "OBJECT HELP",
    "OBJECT ENCODING %c",
    "GET",
    "NOSUCH",
    "PING",
    "MULTI",
    "MULTI",
    "EXEC",
    "EXEC",
    "EXEC",
    "DISCARD",
    "WATCH %c",
    "SET \1%c 1",
    "MGET \1%c %c",
    "EVAL " INCR_KEYS " 2 %c %c",
    "EVAL_RO " INCR_KEYS " 2 %c %c",
    "EVAL " INCR_KEYS " 3 %c",
    "EVALSHA 0123456789012345678901234567890123456789 0",
    "EVAL return~{redis.pcall('rpoplpush',KEYS[1],ARGV[1]),redis.call('type',KEYS[1])} 1 %c %c",
    "EVAL redis.setresp(3)~return~redis.call('mget',ARGV[1],ARGV[2]) 0 %c %c",
    "EVAL redis.call('del',ARGV[1])~return~redis.call('ping') 0 %c",
    "EVAL return~redis.pcall('get',ARGV[1],'more') 0 %c",
    "EVAL return~redis.pcall('blpop',ARGV[1],0) 0 %c",
    "EVAL return~( 0",
};

TEST(test_random_pipelines_reply_as_their_commands_do_one_by_one)
{
    struct owner *spread = owner_open(), *together = owner_open_together();
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 600; round++) {
        char lines[2048], expected[8192];
        const char *replies;
        size_t size =
            round == 300 ? (size_t)snprintf(lines, sizeof lines, "RESET;SELECT strong;") : 0;

        for (uint64_t left = prng_between(&prng, 1, 12); left > 0; left--) {
            const char *format = RANDOM_COMMANDS[prng_below(&prng, sizeof RANDOM_COMMANDS /
                                                                       sizeof *RANDOM_COMMANDS)];

            for (; *format; format += *format == '%' ? 2 : 1)
                lines[size++] = *format == '%' ? (char)('a' + prng_below(&prng, 4)) : *format;
            lines[size++] = ';';
        }
        lines[size] = 0;
        resp_of(spread->client.conn)->is_resp3 = round > 300;
        resp_of(together->client.conn)->is_resp3 = round > 300;
        resp_of(spread->client.conn)->unbatched = 1000;
        (void)snprintf(expected, sizeof expected, "%s", owner_ask_all(spread, lines));
        replies = owner_ask_all(together, lines);
        if (strcmp(expected, replies) != 0)
            fail_msg("%s\nspread: %s\ntogether: %s", lines, expected, replies);
    }
    assert_true(together->programs > 600 && together->ops < spread->ops);
    owner_close(spread);
    owner_close(together);
}

TEST(test_a_source_is_sent_once_and_again_to_a_new_sequencer)
{
    struct owner *owner = owner_open_together();
    const struct op *op = &owner->client.op;

    assert_pipeline(owner, "EVAL " INCR_KEYS " 2 a b", ":2\r\n", 1);
    assert_true(redis_ask(&owner->client, "EVAL " INCR_KEYS " 2 a b"));
    assert_null(memmem(op->kv.body.data, op->kv.body.size, "redis.call", 10));
    assert_false(owner_answer(owner));
    redis_hears(&owner->client, ":4\r\n");
    for (unsigned i = 0; i < 2; i++) {
        redis_value_type.free_cache(owner->cache);
        owner->cache = NULL;
        if (i == 0)
            assert_pipeline(owner, "EVAL " INCR_KEYS " 2 a b", ":6\r\n", 2);
        else
            assert_pipeline(owner, "INCR c;MULTI;INCR c;EVAL " INCR_KEYS " 2 a b;EXEC",
                            ":1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:8\r\n", 2);
    }
    owner_close(owner);
}

TEST(test_a_flushed_script_is_unknown_although_the_sequencer_has_it)
{
    struct owner *owner = owner_open_together();

    assert_string_equal(
        owner_ask_all(owner, "EVAL return~1 0;EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0;"
                             "SCRIPT FLUSH;INCR k;"
                             "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"),
        ":1\r\n:1\r\n+OK\r\n:1\r\n-NOSCRIPT No matching script. Please use EVAL.\r\n");
    owner_close(owner);
}

TEST(test_only_a_slow_script_runs_at_the_entry_peer)
{
    struct owner *owner = owner_open_together();

    for (unsigned i = 0; i < 2; i++) {
        (void)owner_ask(owner, "DEL a b");
        assert_string_equal(owner_ask_all(owner, "INCR a;EVAL redis.call('incr','b')~for~i=1,2e6~"
                                                 "do~end~return~redis.call('incr','a') 0;"
                                                 "MGET a b"),
                            ":1\r\n:2\r\n*2\r\n$1\r\n2\r\n$1\r\n1\r\n");
    }
    assert_true(owner->pauses > 0);
    owner_close(owner);
}

TEST(test_expensive_commands_count_towards_the_limit_of_a_script)
{
    struct owner *owner = owner_open_together();
    struct slice reply;

    owner_says(owner, "SETBIT k 8000000 1", ":0\r\n");
    assert_true(redis_ask(&owner->client,
                          "EVAL redis.call('incr','n')~for~i=1,4000~do~redis.call('bitcount','k')~"
                          "end 0"));
    assert_int_equal(owner_program(owner, owner->client.op.kv.body, false, &reply), STATUS_OK);
    assert_int_equal(reply.data[0], PROGRAM_EXCEEDED);
    owner_close(owner);
}

TEST(test_a_long_reply_ends_a_program_before_its_next_write)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "SETRANGE k 40000 x", ":40001\r\n");
    owner->programs = 0;
    assert_true(redis_ask_all(&owner->client, "GET k;STRLEN k;INCR n;INCR n"));
    assert_true(owner_answer(owner));
    assert_int_equal(owner_object(owner, slice_text("n"))->value_count, 0);
    assert_false(owner_answer(owner));
    assert_int_equal(owner->programs, 2);
    owner_close(owner);
}

TEST(test_a_large_read_is_left_to_the_entry_peer)
{
    struct owner *owner = owner_open_together();
    struct program_record record;
    struct slice reply;
    struct reader in;

    owner_says(owner, "SETRANGE k 400000 x", ":400001\r\n");
    assert_true(redis_ask(&owner->client, "MGET k k k"));
    assert_int_equal(owner_program(owner, owner->client.op.kv.body, false, &reply), STATUS_OK);
    in = reader_over(reply);
    assert_true(program_take(&in, &record));
    assert_int_equal(record.kind, PROGRAM_DECLINED);
    owner_close(owner);
}

TEST(test_EXEC_checks_watched_keys)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "WATCH k", "+OK\r\n");
    assert_pipeline(owner, "MULTI;INCR a;EXEC", "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n", 1);
    owner_says(owner, "WATCH k", "+OK\r\n");
    owner_other(owner, "SET k 1");
    assert_pipeline(owner, "MULTI;INCR a;EXEC", "+OK\r\n+QUEUED\r\n*-1\r\n", 1);
    assert_int_equal(owner->programs, 2);
    owner_close(owner);
}

TEST(test_a_blocking_command_that_finds_an_element_is_one_op)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "RPUSH b x y z", ":3\r\n");
    assert_pipeline(owner, "BRPOP a b 0", "*2\r\n$1\r\nb\r\n$1\r\nz\r\n", 1);
    assert_pipeline(owner, "BLMOVE b c LEFT LEFT 0", "$1\r\nx\r\n", 1);
    assert_pipeline(owner, "BLMOVE b c LEFT LEFT -1", "-ERR timeout is negative\r\n", 0);
    owner->has_waiters = true;
    for (unsigned i = 0; i < 2; i++) {
        assert_true(redis_ask(&owner->client, i == 0 ? "BRPOPLPUSH b c 0" : "BRPOPLPUSH a c 0"));
        assert_true(owner_answer(owner));
        assert_true(owner->client.op.wait_ms > 0);
        client_connect(&owner->client, LISTENER_RESP);
        owner_says(owner, "SELECT strong", "+OK\r\n");
        owner->has_waiters = false;
    }
    owner_says(owner, "LLEN b", ":1\r\n");
    owner_close(owner);
}

TEST(test_messages_are_published_after_the_commit)
{
    struct owner *owner = owner_open_together();
    const struct op *op = &owner->client.op;
    struct result result = {.kind = OP_PUBLISH, .publish.receivers = 7};

    for (int fails = 0; fails < 2; fails++) {
        assert_true(redis_ask_all(&owner->client,
                                  "EVAL redis.call('publish','c','first')~return~1 0;"
                                  "MULTI;PUBLISH c second;SET k v;EXEC"));
        assert_true(owner_answer(owner));
        assert_true(op->kind == OP_PUBLISH && op->publish.mode == PUBLISH_COMMITTED);
        assert_true(slice_equal(op->publish.message, slice_text("first")));
        result.status = fails ? STATUS_UNREACHABLE : STATUS_OK;
        assert_true(redis_reply(&owner->client, &result));
        assert_true(slice_equal(op->publish.message, slice_text("second")));
        result.status = STATUS_OK;
        assert_false(redis_reply(&owner->client, &result));
        redis_hears(&owner->client,
                    fails ? "-NOQUORUM unknown 0/0 the script has run, but a message must reach a "
                            "majority of the peers\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:7\r\n"
                            "+OK\r\n"
                          : ":1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:7\r\n+OK\r\n");
    }
    assert_true(redis_ask(&owner->client, "EVAL return~redis.call('publish','c','m') 0"));
    assert_true(owner_answer(owner));
    assert_true(op->kind == OP_PUBLISH && op->publish.mode == PUBLISH_COMMITTED);
    assert_false(redis_reply(&owner->client, &result));
    redis_hears(&owner->client, ":2\r\n"); /* as counted before the commit */
    owner_close(owner);
}

TEST(test_after_an_unknown_outcome_no_command_runs_again)
{
    struct owner *owner = owner_open_together();
    const char *replies;

    assert_true(redis_ask_all(&owner->client, "GET a;MULTI;INCR a;EXEC;PING"));
    assert_false(fail_op(owner, STATUS_DEADLINE, OUTCOME_UNKNOWN));
    replies = client_take(&owner->client);
    assert_memory_equal(replies, "-NOQUORUM unknown", 17);
    assert_non_null(replies = strstr(replies, "\r\n+OK\r\n+QUEUED\r\n-NOQUORUM unknown"));
    assert_string_equal(strchr(replies + 20, '\r'), "\r\n+PONG\r\n");
    owner_close(owner);
}

TEST(test_a_peer_that_is_not_ready_replies_LOADING_to_each_unit)
{
    struct owner *owner = owner_open_together();

    assert_true(redis_ask_all(&owner->client, "INCR a;MULTI;INCR a;EXEC"));
    assert_false(fail_op(owner, STATUS_NOT_READY, OUTCOME_NONE));
    redis_hears(&owner->client, "-LOADING the peer is not ready: try again in a moment\r\n"
                                "+OK\r\n+QUEUED\r\n"
                                "-LOADING the peer is not ready: try again in a moment\r\n");
    owner_close(owner);
}

TEST(test_a_read_has_no_unknown_outcome)
{
    struct owner *owner = owner_open_together();

    assert_true(redis_ask(&owner->client, "MGET a b"));
    assert_false(fail_op(owner, STATUS_DEADLINE, OUTCOME_UNKNOWN));
    assert_memory_equal(client_take(&owner->client), "-NOQUORUM not-stored", 20);
    assert_true(redis_ask(&owner->client, "MGET a b"));
    assert_false(redis_reply(&owner->client, &(struct result){.kind = OP_UPDATE,
                                                              .status = STATUS_DEADLINE,
                                                              .outcome = OUTCOME_UNKNOWN,
                                                              .is_final = true}));
    assert_null(strstr(client_take(&owner->client), "may have been applied"));
    owner_close(owner);
}

TEST(test_after_a_refusal_the_commands_run_one_by_one)
{
    struct owner *owner = owner_open_together();

    assert_true(redis_ask_all(&owner->client, "INCR a;MSET b 1 c 2;INCR a"));
    assert_true(fail_op(owner, STATUS_QUOTA, OUTCOME_NOT_STORED));
    assert_true(op_is_update(&owner->client.op, UPDATE_EDIT) && owner_answer(owner));
    assert_true(op_is_update(&owner->client.op, UPDATE_PROGRAM) && owner_answer(owner));
    assert_false(owner_answer(owner));
    redis_hears(&owner->client, ":1\r\n+OK\r\n:2\r\n");
    assert_pipeline(owner, "GET b;GET c", "$1\r\n1\r\n$1\r\n2\r\n", 1);
    owner_close(owner);
}

static void use_token(struct owner *owner, struct tokens *tokens, struct token token)
{
    token_hash(slice_text(SECRET), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    owner->client.edge->config.tokens = tokens;
    owner_says(owner, "AUTH " SECRET, "+OK\r\n");
}

TEST(test_a_program_stays_within_the_prefix_of_its_token)
{
    static const char *const forbidden[] = {
        "EVAL redis.call('incr','a1')~return~redis.call('get','b') 0", "MSET a1 5 b 5",
        "RENAME a1 b", "EVAL redis.call('publish','c','m') 0"};
    struct owner *owner = owner_open_together();
    struct tokens *tokens = tokens_new();

    use_token(
        owner, tokens,
        (struct token){.scopes = TOKEN_READ | TOKEN_WRITE, .prefix_size = 8, .prefix = "strong/a"});
    assert_pipeline(owner, "EVAL " INCR_KEYS " 2 a1 a2;GET a1", ":2\r\n$1\r\n1\r\n", 1);
    for (size_t i = 0; i < sizeof forbidden / sizeof *forbidden; i++)
        assert_memory_equal(owner_ask(owner, forbidden[i]), "-NOPERM ", 8);
    assert_string_equal(owner_ask_all(owner, "GET a1;SET b 1;GET a2"),
                        "$1\r\n1\r\n-NOPERM this token does not allow access to these keys\r\n"
                        "$1\r\n1\r\n");
    owner_close(owner);
    tokens_delete(tokens);
}

TEST(test_a_program_needs_the_scopes_of_its_commands)
{
    for (int writes = 0; writes < 2; writes++) {
        struct owner *owner = owner_open_together();
        struct tokens *tokens = tokens_new();

        use_token(owner, tokens, (struct token){.scopes = writes ? TOKEN_WRITE : TOKEN_READ});
        assert_memory_equal(owner_ask(owner, writes ? "EVAL return~redis.call('get','k') 0"
                                                    : "EVAL_RO return~redis.call('incr','k') 0"),
                            writes ? "-NOPERM " : "-ERR Wri", 8);
        assert_non_null(
            strstr(owner_ask_all(owner, writes ? "INCR k;GET k" : "GET k;INCR k"), "\n-NOPERM "));
        owner_close(owner);
        tokens_delete(tokens);
    }
}

TEST(test_deleting_many_keys_is_audited)
{
    struct owner *owner = owner_open_together();
    static const char *const lines[] = {"GET k;DEL 0 1 2 3 4 5 6 7 8 9;GET k",
                                        "GET k;MULTI;DEL 0 1 2 3 4;UNLINK 5 6 7 8 9;EXEC",
                                        "EVAL for~i=0,9~do~redis.call('del',i)~end 0"};

    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        bool is_audited = false;

        for (bool is_open = redis_ask_all(&owner->client, lines[i]); is_open;
             is_open = owner_answer(owner))
            is_audited |= owner->client.conn->audit != NULL;
        assert_true(is_audited);
    }
    owner_close(owner);
}

TEST(test_each_random_command_gets_another_seed)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "SADD s a b c d e f g h", ":8\r\n");
    assert_pipeline(owner,
                    "EVAL local~seen={}~for~i=1,200~do~seen[redis.call('srandmember','s'):byte()"
                    "-96]=1~end~return~#seen 0",
                    ":8\r\n", 1);
    owner_close(owner);
}

TEST(test_the_errors_of_scripts_are_counted_once)
{
    struct owner *owner = owner_open_together();

    owner_says(owner, "SET k v", "+OK\r\n");
    owner->programs = 0;
    (void)owner_ask_all(owner, "EVAL redis.call('lpop','k') 0;EVAL redis.call('lpop','k') 0;"
                               "LPOP k");
    assert_int_equal(owner->programs, 1);
    assert_int_equal(stats_of(owner, "lpop")->received, 3);
    assert_int_equal(stats_of(owner, "lpop")->errors, 3);
    assert_int_equal(stats_of(owner, "eval")->errors, 2);
    assert_int_equal(resp_peer(owner->client.edge)->stats.errors, 3);
    owner_close(owner);
}

TEST(test_a_truncated_program_is_rejected_or_ends_after_a_unit)
{
    struct owner *owner = owner_open_together();
    struct slice program, reply;
    unsigned accepted = 0;

    assert_true(redis_ask_all(&owner->client, "EVAL return~1 0;MULTI;GET a;GET b;EXEC"));
    program = owner->client.op.kv.body;
    for (size_t size = 0; size < program.size; size++) {
        enum status status = owner_program(owner, slice_of(program.data, size), false, &reply);

        assert_true(status == STATUS_OK || status == STATUS_BAD);
        accepted += status == STATUS_OK;
    }
    assert_int_equal(accepted, 3); /* after the head, the source and the script */
    owner_close(owner);
}

TEST(test_a_declined_program_that_is_too_large_for_its_peer_returns_once)
{
    const struct result too_large = {.status = STATUS_TOO_LARGE, .outcome = OUTCOME_NOT_STORED};

    for (unsigned declines = 1; declines <= 2; declines++) {
        struct owner *owner = owner_open_together();

        assert_true(redis_ask(&owner->client, "EVAL " INCR_KEYS " 2 a b"));
        for (unsigned i = 1; i <= declines; i++) {
            assert_true(fail_op(owner, STATUS_UNSUPPORTED, OUTCOME_NOT_STORED));
            assert_int_equal(owner->client.op.kind, OP_PROGRAM);
            assert_int_equal(redis_reply(&owner->client, &too_large), i == 1);
        }
        while (declines == 1 && owner_answer(owner))
            continue;
        assert_has(client_take(&owner->client), declines == 1 ? ":2\r\n" : "too many keys");
        owner_close(owner);
    }
}
