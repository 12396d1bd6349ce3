/* resp_hash_test.c: a field has a row for its text and one for its number. */
#include "resp_client.h"

static const struct result GONE = {.kind = OP_GET, .status = STATUS_MISSING};

static void assert_row(const struct client *client, char type)
{
    assert_int_equal(client->op.key.size, 6);
    assert_memory_equal(client->op.key.data, "h\0\004f\0", 5);
    assert_int_equal(client->op.key.data[5], (uint8_t)type);
}

TEST(test_set_and_get)
{
    struct result_value value = {.type = TYPE_REGISTER, .body = slice_text("v")};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "HSET h f v"));
    assert_row(&client, TYPE_REGISTER);
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_slice(client.op.kv.body, "v");
    assert_true(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .is_created = true}));
    assert_row(&client, TYPE_COUNTER); /* it is no new field if it was counted */
    assert_true(redis_reply(&client, &(struct result){.kind = OP_GET}));
    assert_row(&client, TYPE_FLAG);
    assert_false(redis_reply(&client, &GONE));
    redis_hears(&client, ":0\r\n");
    assert_true(redis_ask(&client, "HSET h f v"));
    assert_true(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .is_created = true}));
    assert_false(redis_reply(&client, &GONE));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "HSET h f v"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE}));
    redis_hears(&client, ":0\r\n");
    assert_false(redis_ask(&client, "HSET h f v g"));
    assert_non_null(strstr(client_take(&client), "wrong number"));

    assert_true(redis_ask(&client, "HGET h f"));
    assert_row(&client, TYPE_REGISTER);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET,
                                                       .types = 1u << TYPE_REGISTER,
                                                       .value_count = 1,
                                                       .values = &value}));
    redis_hears(&client, "$1\r\nv\r\n");
    assert_true(redis_ask(&client, "HGET h f"));
    assert_true(redis_reply(&client, &GONE));
    assert_row(&client, TYPE_COUNTER);
    assert_false(redis_reply(
        &client, &(struct result){.kind = OP_GET, .types = 1u << TYPE_COUNTER, .number = -4}));
    redis_hears(&client, "$2\r\n-4\r\n");
    client_close(&client);
}

TEST(test_counting_needs_a_field_without_text)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "HINCRBY h f 2"));
    assert_row(&client, TYPE_REGISTER);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET}));
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    assert_true(redis_ask(&client, "HINCRBY h f 2"));
    assert_true(redis_reply(&client, &GONE));
    assert_row(&client, TYPE_COUNTER);
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_int_equal(bytes_load_u64(client.op.kv.body.data), 2);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = 2}));
    redis_hears(&client, ":2\r\n");
    client_close(&client);
}

/* Another HDEL may remove the text first. Then that one counts the field. */
TEST(test_a_field_goes_with_both_rows)
{
    static const struct {
        bool has_text, removes_number, removes_text;
        const char *reply;
    } cases[] = {{true, true, true, ":1\r\n"},
                 {true, true, false, ":0\r\n"},
                 {true, false, true, ":1\r\n"},
                 {false, true, false, ":1\r\n"},
                 {false, false, false, ":0\r\n"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct result read = {.kind = OP_GET,
                                    .status = cases[i].has_text ? STATUS_OK : STATUS_MISSING};
        struct client client;

        redis_open(&client);
        assert_true(redis_ask(&client, "HDEL h f"));
        assert_row(&client, TYPE_REGISTER);
        assert_int_equal(client.op.kind, OP_GET);
        assert_true(redis_reply(&client, &read));
        assert_row(&client, TYPE_COUNTER);
        assert_int_equal(client.op.kv.update, UPDATE_REMOVE);
        assert_true(redis_reply(
            &client, &(struct result){.kind = OP_UPDATE, .total = cases[i].removes_number}));
        assert_row(&client, TYPE_REGISTER);
        assert_int_equal(client.op.kv.update, UPDATE_REMOVE);
        assert_false(redis_reply(
            &client, &(struct result){.kind = OP_UPDATE, .total = cases[i].removes_text}));
        redis_hears(&client, cases[i].reply);
        client_close(&client);
    }
}

TEST(test_a_field_with_other_types_counts_only_by_its_text)
{
    for (unsigned is_text = 0; is_text < 2; is_text++) {
        const struct result_element row = {.path = slice_of(is_text ? "\4f\0\7" : "\4f\0\6", 4),
                                           .types = 1u << (is_text ? TYPE_REGISTER : TYPE_FLAG)};
        const struct result removed = {.kind = OP_UPDATE, .total = 3}, absent = {.kind = OP_UPDATE};
        struct client client;

        redis_open(&client);
        assert_true(redis_ask(&client, "HDEL h f"));
        assert_true(redis_reply(&client, &(struct result){.kind = OP_GET,
                                                          .status = STATUS_TYPE,
                                                          .field = slice_of("\4f\0\6", 4)}));
        assert_true(redis_reply(&client, &(struct result){.kind = OP_COLLECTION,
                                                          .types = 1u << TYPE_MAP,
                                                          .elements = &row,
                                                          .element_count = 1}));
        assert_true(client.op.kv.is_multi_row);
        assert_int_equal(client.op.kv.field_check, is_text ? FIELD_REDIS_TYPES : FIELD_UNCHECKED);
        assert_int_equal(redis_reply(&client, &removed), is_text);
        if (is_text) {
            assert_true(redis_reply(&client, &absent));
            assert_row(&client, TYPE_REGISTER);
            assert_false(redis_reply(&client, &absent)); /* another HDEL was faster */
        }
        redis_hears(&client, ":0\r\n");
        client_close(&client);
    }
}
