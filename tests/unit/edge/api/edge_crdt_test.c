/* edge_crdt_test.c: requests for typed keys become ops. */
#include "edge_client.h"

TEST(test_reads_cover_all_they_show)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/crdt/app/a/b?consistency=all", ""));
    assert_int_equal(client.op.kind, OP_COLLECTION);
    assert_int_equal(client.op.collection.limit, 1000);
    assert_slice(client.op.key, "a/b");
    assert_int_equal(client.op.consistency, CONSISTENCY_ALL);
    client_close(&client);
}

TEST(test_pages_members_and_fields)
{
    static const char *const bad[] = {
        "?next=n1.YQ", "?next=n2.YQ&start_after=a", "?start_after=",      "?member=",
        "?limit=0",    "?member=a&field=b",         "?member=a&limit=10", "?field=%01"};
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/crdt/app/k?start_after=a&limit=7", ""));
    assert_slice(client.op.collection.start_after, "a");
    assert_int_equal(client.op.collection.limit, 7);
    assert_true(client_ask(&client, "GET /v1/crdt/app/k?next=n2.A2E", ""));
    assert_slice(client.op.collection.after, "\3a");
    assert_true(client_ask(&client, "GET /v1/crdt/app/k?member=al%20ice", ""));
    assert_int_equal(client.op.kind, OP_GET);
    assert_int_equal(client.op.key.size, 9);
    assert_memory_equal(client.op.key.data, "k\0\3al ice", 9);
    assert_true(client_ask(&client, "GET /v1/crdt/app/k?field=visits", ""));
    assert_int_equal(client.op.kind, OP_COLLECTION);
    assert_int_equal(client.op.collection.prefix.size, 8);
    assert_memory_equal(client.op.collection.prefix.data, "\4visits\0", 8);
    client_close(&client);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        char line[100];

        client_open(&client, NULL);
        snprintf(line, sizeof line, "GET /v1/crdt/app/k%s", bad[i]);
        assert_false(client_ask(&client, line, ""));
        assert_non_null(strstr(client_take(&client), " 400 "));
        client_close(&client);
    }
}

TEST(test_deletes_name_a_type)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/crdt/app/a", ""));
    assert_int_equal(client.op.kv.update, 0);
    assert_true(client.op.kv.is_multi_row);
    assert_true(client_ask(&client, "DELETE /v1/crdt/app/a?type=counter", ""));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.kv.only_type, TYPE_COUNTER);
    client_close(&client);
    client_open(&client, NULL);
    assert_false(client_ask(&client, "DELETE /v1/crdt/app/a?type=count", ""));
    assert_non_null(strstr(client_take(&client), " 400 "));
    assert_false(
        client_ask(&client, "DELETE /v1/crdt/app/a?type=flag", "Gossamer-Context: AQ\r\n"));
    assert_non_null(strstr(client_take(&client), " 400 "));
    client_close(&client);
}

TEST(test_an_update_may_want_its_value)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(
        client_ask(&client, "POST /v1/crdt/app/a?add=1&return=body", "Gossamer-Context: AQ\r\n"));
    assert_true(client.op.kv.returns_value);
    assert_slice(client.op.kv.context, "AQ");
    assert_true(client_ask(&client, "POST /v1/crdt/app/a?add=1", ""));
    assert_false(client.op.kv.returns_value);
    assert_false(client_ask(&client, "POST /v1/crdt/app/a?add=1", "If-Match: *\r\n"));
    assert_false(client_ask(&client, "PUT /v1/crdt/app/a", ""));
    client_close(&client);
}
