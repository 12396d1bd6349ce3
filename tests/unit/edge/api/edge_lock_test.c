/* edge_lock_test.c: how tokens are written, and what clients are told that ask for what is no lock.
 */
#include "edge_lock_core.h"
#include "api/edge_lock.h"

TEST(test_tokens_have_64_bits)
{
    uint64_t token;

    assert_true(lock_token_read(slice_text("18446744073709551615"), &token));
    assert_true(token == UINT64_MAX);
    assert_false(lock_token_read(slice_text("18446744073709551616"), &token));
    assert_false(lock_token_read(slice_text("99999999999999999999"), &token));
    assert_false(lock_token_read(slice_text("0"), &token));
    assert_false(lock_token_read(slice_text(""), &token));
    assert_false(lock_token_read(slice_text("-1"), &token));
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
