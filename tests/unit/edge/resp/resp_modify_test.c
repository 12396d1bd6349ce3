/* resp_modify_test.c: commands that read first: what they write, and what when others are faster.
 */
#include "resp_client.h"

static struct result_value value;
static struct result result;

/* What a read of the key shows. */
static const struct result *shown(const char *body, uint64_t expires_ms)
{
    value = (struct result_value){.type = TYPE_VALUE,
                                  .etag = 7,
                                  .expires_ms = expires_ms,
                                  .meta = slice_text("meta"),
                                  .body = slice_text(body)};
    result = (struct result){.kind = OP_GET,
                             .types = 1u << TYPE_VALUE,
                             .context = slice_text("context"),
                             .value_count = 1,
                             .values = &value};
    return &result;
}

TEST(test_getdel)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "GETDEL k"));
    assert_int_equal(client.op.kind, OP_GET);
    assert_true(redis_reply(&client, shown("old", 0)));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.condition, CONDITION_MATCH | CONDITION_EXCLUSIVE);
    assert_int_equal(client.op.etags[0], 7);
    assert_slice(client.op.kv.context, "context");
    /* Somebody wrote meanwhile: what is deleted must be what is returned. */
    assert_true(redis_reply(&client, &(struct result){.status = STATUS_PRECONDITION}));
    assert_int_equal(client.op.kind, OP_GET);
    assert_true(redis_reply(&client, shown("new", 0)));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_DELETE}));
    redis_hears(&client, "$3\r\nnew\r\n");
    assert_true(redis_ask(&client, "GETDEL k"));
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    redis_hears(&client, "$-1\r\n");
    client_close(&client);
}

TEST(test_expire_writes_the_value_again)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "EXPIRE k 30"));
    assert_true(redis_reply(&client, shown("v", 0)));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_int_equal(client.op.kv.ttl_ms, 30000);
    assert_slice(client.op.kv.body, "v");
    assert_slice(client.op.kv.meta, "meta");
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "PEXPIRE k 0"));
    assert_true(redis_reply(&client, shown("v", 0)));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_DELETE}));
    client_take(&client);
    assert_true(redis_ask(&client, "PEXPIRE k 999"));
    assert_true(redis_reply(&client, shown("v", 0)));
    assert_int_equal(client.op.kv.ttl_ms, 999);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    client_take(&client);
    assert_false(redis_ask(&client, "EXPIRE k -abc")); /* a key was deleted for it */
    redis_hears(&client, "-ERR value is not an integer or out of range\r\n");
    client_close(&client);
}

/* A counter or an estimate gets its time from the core, whatever is counted meanwhile. */
TEST(test_types_of_one_row)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "EXPIRE k 30"));
    (void)shown("", 0);
    result.types = 1u << TYPE_COUNTER;
    assert_true(redis_reply(&client, &result));
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_int_equal(client.op.kv.update, UPDATE_EXPIRY);
    assert_int_equal(client.op.kv.ttl_ms, 30000);
    assert_int_equal(client.op.condition, 0);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE}));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "PERSIST k"));
    (void)shown("", CLIENT_WALL_MS + 9);
    result.types = 1u << TYPE_HLL;
    assert_true(redis_reply(&client, &result));
    assert_int_equal(client.op.kv.update, UPDATE_EXPIRY);
    assert_int_equal(client.op.kv.ttl_ms, 0);
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING})); /* too late */
    redis_hears(&client, ":0\r\n");
    assert_true(redis_ask(&client, "EXPIRE k 0"));
    result.types = 1u << TYPE_COUNTER;
    assert_true(redis_reply(&client, &result));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_DELETE}));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "EXPIRE k 30"));
    result.types = 1u << TYPE_COUNTER | 1u << TYPE_HLL;
    assert_false(redis_reply(&client, &result));
    assert_memory_equal(client_take(&client), "-WRONGTYPE", 10);
    client_close(&client);
}

/* What is shown is what is deleted: a number that was counted up meanwhile is read again. */
TEST(test_getdel_of_a_counter)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "GETDEL k"));
    (void)shown("", 0);
    result.types = 1u << TYPE_COUNTER;
    result.number = -5;
    assert_true(redis_reply(&client, &result));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.condition, CONDITION_MATCH | CONDITION_EXCLUSIVE);
    assert_slice(client.op.kv.context, "context");
    assert_false(redis_reply(&client, &(struct result){.kind = OP_DELETE}));
    redis_hears(&client, "$2\r\n-5\r\n");
    client_close(&client);
}

TEST(test_another_value_takes_its_place)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET k new GET KEEPTTL"));
    assert_true(redis_reply(&client, shown("old", CLIENT_WALL_MS + 5000)));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_int_equal(client.op.kv.ttl_ms, 5000);
    assert_slice(client.op.kv.body, "new");
    assert_int_equal(client.op.kv.meta.size, 0);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    redis_hears(&client, "$3\r\nold\r\n");
    assert_true(redis_ask(&client, "GETSET k new"));
    assert_true(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    assert_int_equal(client.op.condition, CONDITION_ABSENT | CONDITION_EXCLUSIVE);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    redis_hears(&client, "$-1\r\n");
    client_close(&client);
}

TEST(test_ends_that_do_not_suit)
{
    static const struct {
        const char *words;
        uint64_t left_ms; /* 0: for ever */
        bool is_changed;
    } rows[] = {{"EXPIRE k 9 NX", 0, true},     {"EXPIRE k 9 NX", 5000, false},
                {"EXPIRE k 9 XX", 0, false},    {"EXPIRE k 9 XX", 5000, true},
                {"EXPIRE k 9 GT", 0, false},    {"EXPIRE k 9 GT", 5000, true},
                {"EXPIRE k 9 GT", 9000, false}, {"EXPIRE k 9 LT", 0, true},
                {"EXPIRE k 9 LT", 5000, false}, {"EXPIRE k 9 LT", 9001, true}};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t ends = rows[i].left_ms ? CLIENT_WALL_MS + rows[i].left_ms : 0;

        assert_true(redis_ask(&client, rows[i].words));
        assert_int_equal(redis_reply(&client, shown("v", ends)), rows[i].is_changed);
        if (rows[i].is_changed)
            assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
        redis_hears(&client, rows[i].is_changed ? ":1\r\n" : ":0\r\n");
    }
    client_close(&client);
}

TEST(test_persist)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "PERSIST k"));
    assert_false(redis_reply(&client, shown("v", 0)));
    redis_hears(&client, ":0\r\n");
    assert_true(redis_ask(&client, "PERSIST k"));
    assert_true(redis_reply(&client, shown("v", CLIENT_WALL_MS + 5000)));
    assert_int_equal(client.op.kv.ttl_ms, 0);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    redis_hears(&client, ":1\r\n");
    client_close(&client);
}

TEST(test_nobody_is_tried_for_ever)
{
    struct client client;
    unsigned tries = 0;

    redis_open(&client);
    assert_true(redis_ask(&client, "GETDEL k"));
    while (redis_reply(&client, shown("v", 0)) && tries++ < 100)
        if (!redis_reply(&client, &(struct result){.status = STATUS_PRECONDITION}))
            break;
    assert_in_range(tries, 5, 20);
    assert_memory_equal(client_take(&client), "-OVERLOADED ", 12);
    client_close(&client);
}
