/* edge_condition_test.c: entity tags as conditions. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static void condition(const char *field, uint8_t bits, unsigned tags)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/a/b", field));
    assert_int_equal(client.op.condition, bits);
    assert_int_equal(client.op.etag_count, tags);
    client_close(&client);
}

TEST(test_conditions)
{
    condition("If-Match: *\r\n", CONDITION_EXISTS, 0);
    condition("If-None-Match: *\r\n", CONDITION_ABSENT, 0);
    condition("If-Match: \"AAAAAAAAACo\"\r\n", CONDITION_MATCH, 1);
    condition("If-Match: \"other\"\r\n", CONDITION_MATCH, 0);
    condition("If-Match: W/\"AAAAAAAAACo\"\r\n", CONDITION_MATCH, 0);
    condition("If-None-Match: W/\"AAAAAAAAACo\", \"AAAAAAAAACs\"\r\n", CONDITION_NONE_MATCH, 2);
}

TEST(test_no_delete_of_one_key_may_end_a_lock)
{
    static const struct {
        const char *line, *field;
        uint8_t bits;
    } rows[] = {
        {"DELETE /v1/kv/a/b", "", 0},
        {"DELETE /v1/crdt/a/b", "", 0},
        {"DELETE /v1/kv/a/b?type=set", "", 0},
        {"DELETE /v1/kv/a/b", "If-Match: *\r\n", CONDITION_EXISTS},
        {"DELETE /v1/kv/a/b", "Gossamer-Context: AAAA\r\n", 0},
        {"PUT /v1/kv/a/b", "Content-Length: 0\r\n", 0},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client client;

        client_open(&client, NULL);
        assert_true(client_ask(&client, rows[i].line, rows[i].field));
        assert_int_equal(client.op.condition, rows[i].bits);
        assert_int_equal(client.op.etag_count, 0);
        assert_int_equal(client.op.kv.bulk, BULK_NO);
        client_close(&client);
    }
}
