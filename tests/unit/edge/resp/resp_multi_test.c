/* resp_multi_test.c: what stands between MULTI and EXEC is one change, or nothing of it becomes an
 * op.
 */
#include "resp_owner.h"

TEST(test_commands_of_a_transaction_are_refused)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "MULTI"));
    redis_hears(&client, "+OK\r\n");
    assert_false(redis_ask(&client, "INCRBY balance 100"));
    assert_memory_equal(client_take(&client), "-ERR not executed", 17);
    assert_false(redis_ask(&client, "SELECT other"));
    assert_memory_equal(client_take(&client), "-ERR not executed", 17);
    assert_false(redis_ask(&client, "EXEC"));
    assert_memory_equal(client_take(&client), "-EXECABORT ", 11);
    assert_true(redis_ask(&client, "INCRBY balance 100"));
    assert_slice(client.op.ns, "default");
    client_close(&client);
}

TEST(test_discard_and_nothing_at_all)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "GET a"));
    assert_false(redis_ask(&client, "DISCARD"));
    client_take(&client);
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "EXEC"));
    redis_hears(&client, "+OK\r\n*0\r\n");
    assert_false(redis_ask(&client, "EXEC"));
    redis_hears(&client, "-ERR EXEC without MULTI\r\n");
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "EXEC now")); /* ends it, too */
    redis_hears(&client, "+OK\r\n-EXECABORT Transaction discarded because of: wrong number of "
                         "arguments for 'exec' command\r\n");
    assert_false(redis_ask(&client, "MULTI"));
    assert_false(redis_ask(&client, "QUIT"));
    redis_hears(&client, "+OK\r\n+OK\r\n");
    client_close(&client);
}

TEST(test_commands_about_one_key_are_one_change)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "SET k 6");
    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "INCR k", "+QUEUED\r\n");
    (void)owner_ask(owner, "HGET k f");
    (void)owner_ask(owner, "GET k");
    owner->ops = 0;
    owner_says(owner, "EXEC",
               "*3\r\n:7\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
               "$1\r\n7\r\n");
    assert_int_equal(owner->ops, 1);
    owner_close(owner);
}

/* While EXEC is at it nothing else begins. */
TEST(test_exec_comes_before_what_follows)
{
    struct owner *owner = owner_open();
    struct client *client = &owner->client;

    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "INCR k");
    assert_true(redis_ask(client, "EXEC"));
    assert_false(redis_ask(client, "PING"));
    assert_false(owner_answer(owner));
    redis_hears(client, "*1\r\n:1\r\n+PONG\r\n");
    owner_close(owner);
}

TEST(test_one_command_that_is_refused_refuses_all)
{
    static const char *const others[] = {"DBSIZE", "NO", "SET k", "SELECT x", "DISCARD now"};
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++) {
        (void)owner_ask(owner, "MULTI");
        owner_says(owner, "SET k 1", "+QUEUED\r\n");
        assert_memory_equal(owner_ask(owner, others[i]), "-ERR ", 5);
        owner_says(owner, "EXEC",
                   "-EXECABORT Transaction discarded because of previous errors.\r\n");
        owner_says(owner, "GET k", "$-1\r\n");
    }
    owner_close(owner);
}

/* Its owner counts the fields of a hash: as in Redis such a command is queued, and fails alone. */
TEST(test_a_field_without_a_value_is_queued)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "HSET k f v g", "+QUEUED\r\n");
    owner_says(owner, "SET other 1", "+QUEUED\r\n");
    owner_says(owner, "EXEC", "*2\r\n-ERR wrong number of arguments for 'hset' command\r\n+OK\r\n");
    owner_close(owner);
}

TEST(test_a_watched_key)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "SET k 1");
    for (unsigned changes = 0; changes < 2; changes++) {
        owner_says(owner, "WATCH k", "+OK\r\n");
        if (changes)
            (void)owner_ask(owner, "SET k 2");
        (void)owner_ask(owner, "MULTI");
        (void)owner_ask(owner, "INCR k");
        owner_says(owner, "EXEC", changes ? "*-1\r\n" : "*1\r\n:2\r\n");
    }
    (void)owner_ask(owner, "WATCH k");
    (void)owner_ask(owner, "UNWATCH");
    (void)owner_ask(owner, "SET k 5");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "INCR k");
    assert_true(redis_ask(&owner->client, "EXEC"));
    owner_close(owner); /* in the middle of it */
}

/* Also what asks no owner for anything is not done when a watched key has changed. */
TEST(test_a_watched_key_and_commands_without_one)
{
    static const char *const commands[] = {"PUBLISH done k", "PING", "EVAL return~1 0",
                                           "EVAL_RO return~1 1 k"};
    static const char *const watched[] = {"WATCH k", "WATCH k other", "WATCH \001"};
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < 4 * 3; i++) {
        (void)owner_ask(owner, watched[i / 4]);
        (void)owner_ask(owner, i / 4 < 2 ? "SET k 1" : "SET \001 1");
        (void)owner_ask(owner, "MULTI");
        owner_says(owner, commands[i % 4], "+QUEUED\r\n");
        owner_says(owner, "EXEC", "*-1\r\n");
    }
    (void)owner_ask(owner, "WATCH k");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "PING");
    owner_says(owner, "EXEC", "*1\r\n+PONG\r\n");
    owner_close(owner);
}

/* Also to write the same bits again is none. */
TEST(test_a_watched_key_that_stays_as_it_is)
{
    static const char *const same[] = {"SETBIT k 1 1", "BITFIELD k SET u8 0 97", "APPEND other x",
                                       "EXPIRE none 9"};
    static const char *const changes[] = {"SETBIT k 20 0", "BITFIELD k SET u8 0 98", "DEL k"};
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "SET k a");
    for (unsigned i = 0; i < sizeof same / sizeof same[0]; i++) {
        (void)owner_ask(owner, "WATCH k");
        (void)owner_ask(owner, same[i]);
        (void)owner_ask(owner, "MULTI");
        owner_says(owner, "EXEC", "*0\r\n");
    }
    for (unsigned i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        (void)owner_ask(owner, "WATCH k");
        (void)owner_ask(owner, changes[i]);
        (void)owner_ask(owner, "MULTI");
        owner_says(owner, "EXEC", "*-1\r\n");
    }
    owner_close(owner);
}

/* A change of one's own counts as well, and a transaction may be nothing but the question. */
TEST(test_exec_of_nothing_tells_of_watched_keys)
{
    struct owner *owner = owner_open();

    for (unsigned keys = 1; keys < 3; keys++) {
        for (unsigned changes = 0; changes < 2; changes++) {
            (void)owner_ask(owner, keys == 1 ? "WATCH k" : "WATCH k other");
            if (changes)
                (void)owner_ask(owner, "SET k 2");
            (void)owner_ask(owner, "MULTI");
            owner_says(owner, "EXEC", changes ? "*-1\r\n" : "*0\r\n");
        }
    }
    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "EXEC", "*0\r\n");
    owner_close(owner);
}

/* What a command had changed before it failed is as it was; the others of a script stay. */
TEST(test_a_part_that_fails)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH a 1");
    (void)owner_ask(owner, "SET s v");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "RPUSH a 2");
    (void)owner_ask(owner, "RPOPLPUSH a s");
    owner_says(
        owner, "EXEC",
        "*2\r\n:2\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
    owner_says(owner, "LRANGE a 0 -1", "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    owner_close(owner);
}

/* Scripts, and commands about several keys, are a part of a transaction like any other. */
TEST(test_commands_that_are_made_of_others)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "RPUSH a 1 2 3");
    (void)owner_ask(owner, "WATCH a");
    (void)owner_ask(owner, "MULTI");
    owner_says(owner, "RPOPLPUSH a b", "+QUEUED\r\n");
    owner_says(owner, "EVAL return~redis.call('lrange',KEYS[1],0,-1) 1 b", "+QUEUED\r\n");
    owner_says(owner, "LLEN a", "+QUEUED\r\n");
    owner_says(owner, "LRANGE b 0 -1", "+QUEUED\r\n");
    owner_says(owner, "EXEC", "*4\r\n$1\r\n3\r\n*1\r\n$1\r\n3\r\n:2\r\n*1\r\n$1\r\n3\r\n");
    (void)owner_ask(owner, "WATCH a");
    (void)owner_ask(owner, "RPUSH a 4");
    (void)owner_ask(owner, "MULTI");
    (void)owner_ask(owner, "RPOPLPUSH a b");
    owner_says(owner, "EXEC", "*-1\r\n");
    owner_says(owner, "LLEN a", ":3\r\n");
    owner_close(owner);
}

/* After an error the connection is as good as new. */
TEST(test_exec_that_fails)
{
    struct client client;

    redis_open_strong(&client);
    assert_false(redis_ask(&client, "MULTI"));
    client_take(&client);
    assert_false(redis_ask(&client, "SET k 1"));
    redis_hears(&client, "+QUEUED\r\n");
    assert_true(redis_ask(&client, "EXEC"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN}));
    assert_memory_equal(client_take(&client), "-NOQUORUM unknown ", 18);
    assert_true(redis_ask(&client, "GET k"));
    client_close(&client);
}

/* Garbage collection removes the row, so the key looks as if it had never been written. */
TEST(test_WATCH_of_an_absent_key_outlives_the_tombstone)
{
    static const char *const queued[] = {"SET k 2", "SET other 2", "EVAL return~1 0"};

    for (size_t i = 0; i < 2 * sizeof queued / sizeof queued[0]; i++) {
        struct owner *owner = owner_open();

        owner_says(owner, "WATCH k", "+OK\r\n");
        owner_says(owner, "EXISTS k", ":0\r\n");
        if (i % 2) {
            owner_other(owner, "SET k 1");
            owner_other(owner, "DEL k");
            crdt_object_clear(owner_object(owner, slice_text("k")));
        }
        owner_says(owner, "MULTI", "+OK\r\n");
        owner_says(owner, queued[i / 2], "+QUEUED\r\n");
        assert_memory_equal(owner_ask(owner, "EXEC"), i % 2 ? "*-1\r" : "*1\r\n", 4);
        owner_close(owner);
    }
}

/* Another client watches the key between the read and the write of this WATCH. */
TEST(test_watchers_of_an_absent_key_share_its_tombstone)
{
    struct owner *owner = owner_open();
    const struct crdt_object *row = owner_object(owner, slice_text("k"));
    uint64_t revision;

    assert_true(redis_ask(&owner->client, "WATCH k"));
    assert_true(owner_answer(owner));
    (void)owner_edit(owner, owner_object(owner, slice_text("k")), owner->client.op.kv.body);
    revision = crdt_object_stamp_max(row);
    assert_int_equal(row->values[0].kind, CRDT_TOMBSTONE);
    assert_int_equal(row->values[0].expires, CLIENT_WALL_MS + EDIT_HOLD_MS);
    assert_false(owner_answer(owner));
    assert_int_equal(crdt_object_stamp_max(row), revision);
    redis_hears(&owner->client, "+OK\r\n");
    owner_close(owner);
}

/* Expiry does not change the revision until the key is written again. */
static void exec_aborts_after_10_ms(struct result_value value)
{
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "WATCH k"));
    redis_reply(&client, &(struct result){
                             .kind = OP_GET, .revision = 7, .value_count = 1, .values = &value});
    edge_set_wall(client.edge, CLIENT_WALL_MS + 10);
    assert_false(redis_ask_all(&client, "MULTI;GET other;EXEC"));
    redis_hears(&client, "+OK\r\n+OK\r\n+QUEUED\r\n*-1\r\n");
    client_close(&client);
}

TEST(test_EXEC_aborts_if_a_watched_key_or_one_of_its_fields_has_expired)
{
    uint8_t hash[16] = {7}; /* a hash with expiring fields, and then its next expiry */

    bytes_store_u64(hash + 1, CLIENT_WALL_MS + 10);
    exec_aborts_after_10_ms(
        (struct result_value){.type = TYPE_VALUE, .expires_ms = CLIENT_WALL_MS + 10});
    exec_aborts_after_10_ms(
        (struct result_value){.type = TYPE_REDIS, .body = slice_of(hash, sizeof hash)});
}

static bool is_full(void *context, struct slice ns)
{
    (void)context;
    return slice_equal(ns, slice_text("strong"));
}

TEST(test_a_full_database_refuses_growth_in_a_transaction)
{
    struct owner *owner = owner_open();

    owner->client.conn->edge->config.full = is_full; /* by itself, this refuses nothing by name */
    assert_has(owner_ask_all(owner, "MULTI;SET a 1;DECR n;EXEC"), "*2\r\n+OK\r\n:-1\r\n");
    (void)owner_ask_all(owner, "MULTI;SET b 1");
    resp_peer(owner->client.conn->edge)->has_maxmemory = true;
    assert_has(owner_ask(owner, "EXEC"), "-EXECABORT Transaction discarded because of: OOM ");
    assert_has(owner_ask_all(owner, "MULTI;DEL a;LPUSH b 1;EXEC"),
               "+QUEUED\r\n-" REDIS_OOM "\r\n-EXECABORT ");
    assert_has(owner_ask_all(owner, "MULTI;EXPIRE a 9;DEL a b;EXEC"), "*2\r\n:1\r\n:1\r\n");
    owner_says(owner, "SET a 1", "+OK\r\n"); /* the owner decides about a single command */
    owner_close(owner);
}

TEST(test_a_full_database_refuses_growth_before_the_first_write_of_a_script)
{
    struct owner *owner = owner_open();

    owner->client.conn->edge->config.full = is_full;
    resp_peer(owner->client.conn->edge)->has_maxmemory = true;
    assert_has(owner_ask(owner, "EVAL redis.call('set',KEYS[1],1) 1 a"), "-" REDIS_OOM);
    owner_says(owner, "EVAL redis.call('del','b')return~redis.call('incr','a') 1 a", ":1\r\n");
    assert_has(owner_ask(owner, "EVAL #!lua\nreturn~1 0"), "-" REDIS_OOM);
    owner_says(owner, "EVAL #!lua~flags=no-writes\nreturn~1 0", ":1\r\n");
    owner_says(owner, "EVAL #!lua~flags=allow-oom\nreturn~redis.call('incr','a') 1 a", ":2\r\n");
    assert_has(owner_ask(owner, "INFO commandstats"),
               "cmdstat_set:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0");
    assert_has(owner_ask(owner, "INFO errorstats"), "errorstat_OOM:count=2\r\n");
    owner_close(owner);
}
