/* edge_space_test.c: settings of namespaces as JSON, in and out. */
#include "edge_client.h"

static struct client client;

static bool put_body(const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof(fields), "Content-Length: %zu\r\n", strlen(body));
    assert_false(client_ask(&client, "PUT /v1/namespaces/app", fields));
    return client_send(&client, body);
}

static void refused(const char *body, const char *status, const char *words)
{
    const char *reply;

    client_open(&client, NULL);
    assert_false(put_body(body));
    reply = client_take(&client);
    assert_has(reply, status);
    assert_has(reply, words);
    client_close(&client);
}

TEST(test_settings_are_read)
{
    client_open(&client, NULL);
    assert_true(put_body("{\"consistency\":\"one\",\"conflict\":\"lww\",\"ttl\":\"12h\","
                         "\"replicas\":3,\"balance\":\"rr\",\"sloppy\":true,"
                         "\"quota_bytes\":5000000000}"));
    assert_int_equal(client.op.kind, OP_SPACE_PUT);
    assert_slice(client.op.ns, "app");
    assert_int_equal(client.op.space.settings.set, SPACE_ALL);
    assert_int_equal(client.op.space.settings.consistency, CONSISTENCY_ONE);
    assert_int_equal(client.op.space.settings.conflict, CONFLICT_LWW);
    assert_int_equal(client.op.space.settings.replicas, 3);
    assert_int_equal(client.op.space.settings.balance, BALANCE_RR);
    assert_int_equal(client.op.space.settings.sloppy, SLOPPY_YES);
    assert_true(client.op.space.settings.quota == 5000000000);
    assert_true(client.op.space.settings.ttl_ms == 43200000);
    assert_true(put_body("{\"ttl\":\"none\",\"conflict\":null}"));
    assert_int_equal(client.op.space.settings.set, SPACE_TTL);
    assert_true(client.op.space.settings.ttl_ms == 0);
    assert_true(put_body("{\"conflict\":\"strong\"}"));
    assert_int_equal(client.op.space.settings.conflict, CONFLICT_STRONG);
    assert_true(put_body("{\"quota_bytes\":0}"));
    assert_int_equal(client.op.space.settings.set, 0);
    assert_true(put_body("{}"));
    assert_int_equal(client.op.space.settings.set, 0);
    assert_true(client_ask(&client, "DELETE /v1/namespaces/_default", ""));
    assert_int_equal(client.op.kind, OP_SPACE_DELETE);
    assert_slice(client.op.ns, "_default");
    client_close(&client);
}

TEST(test_sizes_are_shown_when_asked_for)
{
    struct result_space space = {.name = slice_text("app"),
                                 .keys = 3,
                                 .bytes = 99,
                                 .full = {.replicas = 3,
                                          .consistency = CONSISTENCY_QUORUM,
                                          .conflict = CONFLICT_SIBLINGS,
                                          .balance = BALANCE_HCL}};
    struct result result = {
        .kind = OP_SPACE_LIST, .spaces.items = &space, .spaces.count = 1, .silent_count = 1};
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/namespaces", ""));
    assert_false(client.op.space.with_sizes);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"namespace\":\"app\"");
    assert_lacks(reply, "\"keys\"");
    assert_true(client_ask(&client, "GET /v1/namespaces?sizes=true", ""));
    assert_true(client.op.space.with_sizes);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"keys\":3,\"bytes\":99");
    assert_has(reply, "\"counting\":false,\"peers_silent\":1");
    assert_false(client_ask(&client, "GET /v1/namespaces?sizes=all", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

TEST(test_what_means_nothing_is_refused)
{
    refused("{\"eviction\":\"allkeys-mru\"}", " 400 ", "volatile-lru");
    refused("{\"quota_bytes\":-1}", " 400 ", "a whole number of bytes");
    refused("{\"quota_bytes\":\"1G\"}", " 400 ", "a whole number of bytes");
    refused("{\"sloppy\":\"yes\"}", " 400 ", "true or false");
    refused("{\"balance\":\"fast\"}", " 400 ", "one of: rr wrr least_conn");
    refused("{\"replica\":3}", " 400 ", "unknown-parameter");
    refused("{\"replicas\":8}", " 400 ", "1 to 7");
    refused("{\"replicas\":\"3\"}", " 400 ", "1 to 7");
    refused("{\"conflict\":\"newest\"}", " 400 ", "siblings");
    refused("{\"consistency\":2}", " 400 ", "quorum");
    refused("{\"ttl\":\"1ms\"}", " 400 ", "1s to 3650d");
    refused("{\"ttl\":\"1s\",\"ttl\":\"2s\"}", " 400 ", "JSON");
    refused("[]", " 400 ", "object");
    client_open(&client, NULL);
    assert_false(client_ask(&client, "PUT /v1/namespaces/_default", "Content-Length: 18\r\n"));
    assert_false(client_send(&client, "{\"quota_bytes\":10}"));
    assert_has(client_take(&client), "one namespace at a time");
    assert_false(client_ask(&client, "PUT /v1/namespaces/_default", "Content-Length: 21\r\n"));
    assert_false(client_send(&client, "{\"conflict\":\"strong\"}"));
    assert_has(client_take(&client), "one namespace at a time");
    assert_false(client_ask(&client, "GET /v1/namespaces/_other", ""));
    assert_has(client_take(&client), " 403 ");
    client_close(&client);
}

static const struct result_space app = {
    .name = {(const uint8_t *)"app", 3},
    .own = {.set = SPACE_TTL | SPACE_CONFLICT, .conflict = CONFLICT_LWW, .ttl_ms = 5400000},
    .full = {SPACE_ALL, 3, 2, CONFLICT_LWW, 5400000, BALANCE_HCL, SLOPPY_NO, EVICTION_NONE, 1000, 0,
             PLACEMENT_UNSET, false},
    .used = 999};

static const char *answer(const char *line, struct result *result)
{
    assert_true(client_ask(&client, line, ""));
    result->kind = client.op.kind;
    client_reply(&client, result);
    return client_take(&client);
}

TEST(test_answers)
{
    struct result result = {.spaces.count = 1, .spaces.items = &app};
    const char *reply;
    json_t *json;

    client_open(&client, NULL);
    reply = answer("GET /v1/namespaces/app", &result);
    assert_has(reply, " 200 OK\r\n");
    json = client_json(reply);
    assert_string_equal(json_string_value(json_object_get(json, "ttl")), "90m");
    assert_string_equal(json_string_value(json_object_get(json, "conflict")), "lww");
    assert_string_equal(json_string_value(json_object_get(json, "consistency")), "quorum");
    assert_int_equal(json_integer_value(json_object_get(json, "replicas")), 3);
    assert_string_equal(json_string_value(json_object_get(json, "balance")), "hcl");
    assert_int_equal(json_integer_value(json_object_get(json, "quota_bytes")), 1000);
    assert_int_equal(json_integer_value(json_object_get(json, "used_bytes")), 999);
    assert_int_equal(json_array_size(json_object_get(json, "set")), 2);
    json_decref(json);
    json = client_json(answer("GET /v1/namespaces", &result));
    assert_int_equal(json_array_size(json_object_get(json, "namespaces")), 1);
    json_decref(json);
    result.is_created = true;
    assert_true(put_body("{}"));
    result.kind = OP_SPACE_PUT;
    client_reply(&client, &result);
    assert_has(client_take(&client), " 201 Created\r\n");
    result.spaces.count = 0;
    assert_has(answer("DELETE /v1/namespaces/app", &result), " 204 ");
    result.status = STATUS_CONFLICT;
    assert_has(answer("DELETE /v1/namespaces/app", &result), "there are keys in the namespace");
    result.status = STATUS_MISSING;
    assert_has(answer("GET /v1/namespaces/app", &result), " 404 ");
    assert_true(put_body("{\"replicas\":5}"));
    result.kind = OP_SPACE_PUT;
    result.status = STATUS_CONFLICT;
    client_reply(&client, &result);
    assert_has(client_take(&client), "can change only while a namespace is empty");
    result.status = STATUS_UNSUPPORTED;
    assert_true(put_body("{\"replicas\":5}"));
    client_reply(&client, &result);
    assert_has(client_take(&client), " 501 ");
    result.status = STATUS_FULL;
    assert_true(put_body("{}"));
    client_reply(&client, &result);
    assert_has(client_take(&client), " 409 ");
    client_close(&client);
}
