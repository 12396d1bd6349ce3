/* edge_txn_reply_test.c: what is told of transactions, also of those that were not done. */
#include "txn_client.h"

static struct txn txn;

TEST(test_what_was_done_before_is_told_as_such)
{
    uint8_t room[64];
    struct writer out = writer_over(room, sizeof room);
    struct result_value value = {.type = TYPE_VALUE};
    struct result result = {
        .kind = OP_UPDATE, .status = STATUS_OK, .value_count = 1, .values = &value};
    const char *reply;

    txn_open(&txn);
    assert_true(client_ask(&txn.client, "POST /v1/txn/app/shop", "Content-Length: 2\r\n") ||
                client_send(&txn.client, "{}"));
    table_reply_repeated(77, true, &out);
    value.body = writer_done(&out);
    client_reply(&txn.client, &result);
    reply = client_take(&txn.client);
    assert_has(reply, "\"succeeded\":true,\"revision\":\"77\",\"repeated\":true");
    client_close(&txn.client);
}

TEST(test_why_nothing_was_done)
{
    char large[3000], name[900];

    txn_open(&txn);
    assert_has(txn_do(&txn, "{\"then\":[{\"put\":\"a\",\"data\":\"x\",\"lease\":\"9\"}]}"),
               "a lease in the request has expired or was revoked");
    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = 0;
    (void)snprintf(large, sizeof large, "{\"then\":[{\"put\":\"%s%s\",\"data\":\"x\"}]}", name,
                   name);
    assert_has(txn_do(&txn, large), "1 to 1024 bytes");
    client_close(&txn.client);
}

TEST(test_a_key_with_a_value_is_no_table)
{
    struct result result = {.kind = OP_UPDATE, .status = STATUS_TYPE, .types = 1u << TYPE_VALUE};

    txn_open(&txn);
    assert_true(client_ask(&txn.client, "POST /v1/txn/app/shop", "Content-Length: 2\r\n") ||
                client_send(&txn.client, "{}"));
    client_reply(&txn.client, &result);
    assert_has(client_take(&txn.client), "the key holds a plain value, not a table");
    client_close(&txn.client);
}
