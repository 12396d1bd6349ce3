/* edge_lock_test.c: how tokens are written, and what clients are told that ask for what is no lock.
 */
#include "edge_lock_core.h"

TEST(test_tokens_have_64_bits)
{
    static const char *const invalid[] = {"18446744073709551616", "99999999999999999999", "0", "",
                                          "-1"};
    struct client client;
    char line[80];

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        snprintf(line, sizeof line, "PUT /v1/locks/app/a?token=%s", invalid[i]);
        assert_false(client_ask(&client, line, ""));
        assert_has(client_take(&client), " 400 ");
    }
    assert_true(client_ask(&client, "PUT /v1/locks/app/a?token=18446744073709551615", ""));
    client_close(&client);
}

TEST(test_a_key_that_is_no_lock)
{
    struct result_value value = {.type = TYPE_VALUE, .body = slice_text("hello")};
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/locks/app/a", ""));
    client_reply(&client, &(struct result){.kind = OP_GET, .value_count = 1, .values = &value});
    assert_has(client_take(&client), "the key exists and is not a lock");
    assert_true(client_ask(&client, "POST /v1/locks/app/a", ""));
    client_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_TYPE});
    assert_has(client_take(&client), " 409 ");
    client_close(&client);
}

TEST(test_a_namespace_without_order_says_what_makes_one)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/locks/app/a", ""));
    client_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_NO_ORDER});
    assert_has(client_take(&client), "gossamer namespaces set app conflict=strong");
    client_close(&client);
}

TEST(test_a_write_that_begins_with_a_read_reports_an_outcome)
{
    const struct result late = {.kind = OP_GET, .status = STATUS_DEADLINE};
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/locks/app/a?keep=true", "Idempotency-Key: k\r\n"));
    client_reply(&client, &late);
    assert_has(client_take(&client), "\"outcome\":\"unknown\"");
    assert_false(client_ask(&client, "PUT /v1/locks/app/a?token=1", "Content-Length: 1\r\n"));
    assert_true(client_send(&client, "x"));
    client_reply(&client, &late);
    assert_has(client_take(&client), "\"outcome\":\"not-stored\"");
    client_close(&client);
}

TEST(test_not_stored_means_that_the_client_has_left_the_queue)
{
    static struct table_core core;
    struct client client;

    client_open(&client, NULL);
    assert_has(core_ask(&core, &client, "POST /v1/locks/app/a", ""), " 201 ");
    assert_has(core_ask(&core, &client, "POST /v1/locks/app/a", ""), "\"not-stored\"");
    assert_true(client_ask(&client, "POST /v1/locks/app/a?keep=true", "Idempotency-Key: k\r\n"));
    assert_has(core_run(&core, &client, 0), "\"outcome\":\"unknown\"");
    client_close(&client);
}
