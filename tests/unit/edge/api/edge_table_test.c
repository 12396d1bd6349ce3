/* edge_table_test.c: entries of a table as they are, and each change of them, once and in order. */
#include "txn_client.h"

static struct txn txn;

FIXTURE(setup)
{
    txn_open(&txn);
    return 0;
}

FIXTURE(teardown)
{
    client_close(&txn.client);
    return 0;
}

/* Answers a read of the table with the present version. */
static const char *version(enum status status)
{
    struct result_value value = {.type = TYPE_TABLE,
                                 .body = slice_of(txn.core.value, txn.core.size)};
    struct result result = {.kind = OP_GET,
                            .status = status,
                            .etag = txn.core.latest,
                            .revision = txn.core.latest,
                            .value_count = status == STATUS_OK,
                            .values = &value};

    assert_int_equal(txn.client.op.kind, OP_GET);
    client_reply(&txn.client, &result);
    return client_take(&txn.client);
}

static void put(const char *name)
{
    struct txn *other = &txn;
    struct client watching = txn.client;
    char body[128];

    client_open(&other->client, NULL);
    (void)snprintf(body, sizeof body,
                   "{\"then\":[{\"put\":\"%s\",\"data\":\"x\"},{\"put\":\"all\",\"data\":\"x\"}]}",
                   name);
    assert_has(txn_do(other, body), "\"succeeded\":true");
    client_close(&other->client);
    txn.client = watching;
}

TEST_ANEW(test_entries_are_shown)
{
    const char *reply;

    put("a");
    put("b");
    assert_true(client_ask(&txn.client, "GET /v1/txn/app/shop?prefix=a", ""));
    reply = version(STATUS_OK);
    assert_has(reply, "\"name\":\"a\"");
    assert_has(reply, "\"name\":\"all\"");
    assert_lacks(reply, "\"name\":\"b\"");
}

TEST_ANEW(test_a_watcher_is_told_each_change_once)
{
    const char *reply;

    put("a");
    assert_true(client_ask(&txn.client, "GET /v1/watch/app/shop?every=true", ""));
    assert_int_equal(txn.client.op.wait_ms, 0);
    reply = version(STATUS_OK);
    assert_has(reply, "event: reset\nid: 101\n");
    assert_true(edge_conn_next(txn.client.conn, &txn.client.op, &txn.client.slot));
    assert_true(txn.client.op.wait_ms > 0);
    put("b");
    put("c"); /* two versions, of which the watcher sees the second */
    reply = version(STATUS_OK);
    assert_lacks(reply, "reset");
    assert_has(reply, "event: put\ndata: {\"name\":\"b\"");
    assert_has(reply, "event: put\nid: 102\ndata: {\"name\":\"all\"");
    assert_has(reply, "event: put\nid: 103\ndata: {\"name\":\"all\"");
    assert_true(edge_conn_next(txn.client.conn, &txn.client.op, &txn.client.slot));
    txn.core.size = 0;
    reply = version(STATUS_MISSING);
    assert_has(reply, "event: reset\nid: 0\n");
}

TEST_ANEW(test_a_watcher_goes_on_behind_an_event)
{
    const char *reply;

    put("a");
    put("b");
    assert_true(client_ask(&txn.client, "GET /v1/watch/app/shop?since=101", ""));
    reply = version(STATUS_OK);
    assert_lacks(reply, "reset");
    assert_lacks(reply, "\"name\":\"a\"");
    assert_has(reply, "\"name\":\"b\"");
}

TEST_ANEW(test_ids_of_other_watches_are_refused)
{
    assert_false(client_ask(&txn.client, "GET /v1/watch/app/shop?since=w1.abc", ""));
    assert_has(client_take(&txn.client), " 400 ");
}
