/* resp_hollow_test.c: a set without members is no key to Redis clients. */
#include "resp_client.h"

static struct result_value head = {.type = TYPE_SET};
static struct result_element member = {.path = {(const uint8_t *)"\003a", 2}};
static const struct result a_set = {
    .kind = OP_GET, .types = 1u << TYPE_SET, .value_count = 1, .values = &head};
static const struct result nothing = {.kind = OP_GET, .types = 1u << TYPE_SET};
static const struct result full = {
    .kind = OP_GET, .types = 1u << TYPE_SET, .element_count = 1, .elements = &member};
static const struct result refused = {
    .kind = OP_PUT, .status = STATUS_TYPE, .types = 1u << TYPE_SET};

TEST(test_readers_find_no_key)
{
    static const char *const rows[][3] = {{"EXISTS s", ":0\r\n", ":1\r\n"},
                                          {"TYPE s", "+none\r\n", "+set\r\n"},
                                          {"TTL s", ":-2\r\n", ":-1\r\n"},
                                          {"GET s", "$-1\r\n", "-WRONGTYPE "},
                                          {"PERSIST s", ":0\r\n", ":0\r\n"}};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        for (unsigned is_full = 0; is_full < 2; is_full++) {
            assert_true(redis_ask(&client, rows[i][0]));
            assert_true(redis_reply(&client, &a_set));
            assert_int_equal(client.op.kind, OP_COLLECTION);
            assert_int_equal(client.op.collection.limit, 1);
            assert_slice(client.op.key, "s");
            assert_false(redis_reply(&client, is_full ? &full : &nothing));
            assert_memory_equal(client_take(&client), rows[i][1 + is_full],
                                strlen(rows[i][1 + is_full]));
        }
    }
    client_close(&client);
}

/* Only the empty set is taken away: what another client has put there meanwhile stays. */
TEST(test_writers_take_its_place)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET s v"));
    assert_true(redis_reply(&client, &refused));
    assert_int_equal(client.op.kind, OP_COLLECTION);
    assert_true(redis_reply(&client, &nothing));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.kv.only_type, TYPE_SET);
    assert_true(client.op.kv.returns_value);
    assert_true(redis_reply(&client, &(struct result){.kind = OP_DELETE, .total = 3}));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_slice(client.op.kv.body, "v");
    assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
    redis_hears(&client, "+OK\r\n");
    assert_true(redis_ask(&client, "SET s v"));
    assert_true(redis_reply(&client, &refused));
    assert_false(redis_reply(&client, &full));
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    client_close(&client);
}

TEST(test_a_command_that_writes_nothing_leaves_the_root)
{
    static const struct result hash = {
        .kind = OP_UPDATE, .status = STATUS_TYPE, .types = 1u << TYPE_MAP};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "SET s v XX"));
    assert_true(redis_reply(&client, &refused));
    assert_false(redis_reply(&client, &nothing));
    redis_hears(&client, "$-1\r\n");
    assert_true(redis_ask(&client, "SREM h a"));
    assert_true(redis_reply(&client, &hash));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET, .types = hash.types}));
    redis_hears(&client, ":0\r\n");
    client_close(&client);
}

TEST(test_a_write_is_retried_if_another_has_replaced_the_empty_set)
{
    struct result_element field = {.path = slice_of("\4f\0\7", 4)};
    struct result hash = full;
    struct client client;

    hash.elements = &field; /* the root was read before the other client changed it */
    redis_open(&client);
    assert_true(redis_ask(&client, "HSET s f v"));
    assert_true(redis_reply(&client, &refused));
    assert_true(redis_reply(&client, &hash));
    assert_int_equal(client.op.kind, OP_UPDATE);
    client_close(&client);
}

/* Its arguments are asked for twice more, whatever has come behind it and although no more will. */
TEST(test_a_writer_is_remembered)
{
    char text[64];
    size_t size = redis_spell(text, sizeof text, "SET t w");
    struct client client;

    for (unsigned is_closed = 0; is_closed < 2; is_closed++) {
        redis_open(&client);
        assert_true(redis_ask(&client, "SET s v"));
        for (size_t sent = 0; sent < (is_closed ? 0 : 4 * EDGE_KEEP_MAX); sent += size)
            assert_int_equal(edge_conn_receive(client.conn, 0, slice_of(text, size)), STATUS_OK);
        if (is_closed)
            assert_false(redis_ask(&client, "QUIT"));
        edge_conn_reply(client.conn, client.slot, 0, &refused);
        assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
        assert_slice(client.op.key, "s");
        assert_true(redis_reply(&client, &nothing));
        assert_int_equal(client.op.kind, OP_DELETE);
        assert_true(redis_reply(&client, &(struct result){.kind = OP_DELETE, .total = 3}));
        assert_slice(client.op.key, "s");
        assert_slice(client.op.kv.body, "v");
        client_close(&client);
    }
}

TEST(test_a_failure_is_told)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "EXISTS s"));
    assert_true(redis_reply(&client, &a_set));
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_DEADLINE}));
    assert_memory_equal(client_take(&client), "-NOQUORUM ", 10);
    client_close(&client);
}
