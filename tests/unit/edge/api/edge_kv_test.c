/* edge_kv_test.c: requests become ops. */
#include "edge_client.h"

TEST(test_put)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "PUT /v1/kv/app/a%2Fb%25?consistency=one&timeout=3s",
                            "Content-Length: 4\r\nGossamer-Context: AQ-_\r\n"));
    assert_true(client_send(&client, "a\r\nb"));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_slice(client.op.ns, "app");
    assert_slice(client.op.key, "a/b%");
    assert_slice(client.op.kv.context, "AQ-_");
    assert_slice(client.op.kv.body, "a\r\nb");
    assert_int_equal(client.op.consistency, CONSISTENCY_ONE);
    assert_int_equal(client.op.timeout_ms, 3000);
    client_close(&client);
}

TEST(test_nothing_stays_from_the_request_before)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/app/a?timeout=3s",
                           "If-Match: *\r\nGossamer-Context: AQ\r\n"));
    assert_true(client_ask(&client, "DELETE /v1/kv/app/a", ""));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.timeout_ms, 0);
    assert_int_equal(client.op.condition, 0);
    assert_int_equal(client.op.kv.context.size, 0);
    assert_int_equal(client.op.kv.meta.size, 0);
    client_close(&client);
}

/* Two sides of a cut may have given a key different types. */
TEST(test_one_of_two_types_is_deleted)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/kv/app/a?type=counter", ""));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_int_equal(client.op.kv.only_type, TYPE_COUNTER);
    client_close(&client);
}

TEST(test_a_time_to_live)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/app/a?ttl=30s", ""));
    assert_true(client.op.kv.ttl_ms == 30000);
    assert_true(client_ask(&client, "POST /v1/kv/app?ttl=3650d", ""));
    assert_true(client.op.kv.ttl_ms == TTL_MAX_MS);
    assert_true(client_ask(&client, "PUT /v1/kv/app/a?ttl=315359999999ms", ""));
    assert_true(client.op.kv.ttl_ms == TTL_MAX_MS - 1);
    assert_true(client_ask(&client, "PUT /v1/kv/app/a", ""));
    assert_true(client.op.kv.ttl_ms == 0);
    client_close(&client);
}

TEST(test_siblings)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app/a", ""));
    assert_false(client.op.kv.has_siblings);
    assert_true(client_ask(&client, "GET /v1/kv/app/a?siblings=all", ""));
    assert_true(client.op.kv.has_siblings);
    assert_true(client_ask(&client, "GET /v1/kv/app/a?sibling=%22AAAAAAAAACo%22", ""));
    assert_false(client.op.kv.has_siblings);
    client_close(&client);
}

TEST(test_listing_goes_on_where_it_ended)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app?next=n1.aW1nLzc", ""));
    assert_int_equal(client.op.kind, OP_LIST);
    assert_slice(client.op.list.after, "img/7");
    assert_int_equal(client.op.list.limit, LIST_LIMIT_DEFAULT);
    client_close(&client);
}

TEST(test_post_makes_a_key)
{
    struct client client;
    char location[128];

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/kv/app", ""));
    assert_int_equal(client.op.key.size, 26);
    snprintf(location, sizeof location, "HTTP/1.1 201 Created\r\n");
    client_reply(&client, &(struct result){.kind = OP_PUT});
    assert_has(client_take(&client), location);
    client_close(&client);
}

TEST(test_a_prefix_is_deleted_when_confirmed)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(
        client_ask(&client, "DELETE /v1/kv/app?prefix=img/&confirm=app&consistency=all", ""));
    assert_int_equal(client.op.kind, OP_ERASE);
    assert_slice(client.op.ns, "app");
    assert_slice(client.op.erase.prefix, "img/");
    assert_int_equal(client.op.consistency, CONSISTENCY_ALL);
    client_reply(&client, &(struct result){.kind = OP_ERASE, .status = STATUS_CONFLICT});
    assert_has(client_take(&client), "already running a bulk deletion");
    assert_false(client_ask(&client, "DELETE /v1/kv/app?prefix=img/", ""));
    assert_has(client_take(&client), " 400 ");
    client_close(&client);
}
