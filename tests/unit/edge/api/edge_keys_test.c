/* edge_keys_test.c: steps of a rotation come in by method and path; ids and names go out. */
#include "edge_client.h"

static struct client client;

TEST(test_steps)
{
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/cluster/keys", ""));
    assert_int_equal(client.op.kind, OP_KEYS);
    assert_int_equal(client.op.keys.step, KEY_LIST);
    client_close(&client);
    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/cluster/keys", ""));
    assert_int_equal(client.op.keys.step, KEY_INSTALL);
    client_close(&client);
    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/cluster/keys/0a1f/use", ""));
    assert_int_equal(client.op.keys.step, KEY_USE);
    assert_int_equal(client.op.keys.id, 0x0a1f);
    assert_false(client.op.keys.is_forced);
    client_close(&client);
    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/cluster/keys/ffff?force=true", ""));
    assert_int_equal(client.op.keys.step, KEY_REMOVE);
    assert_int_equal(client.op.keys.id, 0xffff);
    assert_true(client.op.keys.is_forced);
    client_close(&client);
}

TEST(test_ids_that_are_none)
{
    static const char *const bad[] = {"DELETE /v1/cluster/keys/fff", "DELETE /v1/cluster/keys/FFFF",
                                      "DELETE /v1/cluster/keys/0a1g",
                                      "PUT /v1/cluster/keys/00a1f/use",
                                      "DELETE /v1/cluster/keys/ffff?force=yes"};

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        client_open(&client, NULL);
        assert_false(client_ask(&client, bad[i], ""));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
        client_close(&client);
    }
}

TEST(test_answers)
{
    static const struct result_key_member members[] = {
        {.id8 = 1, .name = {6, "peer-1"}, .ack = KEY_ACKNOWLEDGED},
        {.id8 = 2, .name = {6, "peer-2"}, .ack = KEY_BEHIND},
        {.id8 = 3, .name = {6, "peer-3"}, .ack = KEY_SILENT}};
    struct result result = {.kind = OP_KEYS,
                            .status = STATUS_OK,
                            .keys.count = 2,
                            .keys.ids = {0x00ab, 0xcdef},
                            .keys.members = members,
                            .keys.member_count = 3};
    const char *text;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/cluster/keys", ""));
    client_reply(&client, &result);
    text = client_take(&client);
    assert_has(text, "\"id\":\"00ab\",\"primary\":true");
    assert_has(text, "\"complete\":false");
    assert_has(text, "\"state\":\"silent\"");
    result.status = STATUS_CONFLICT;
    assert_true(client_ask(&client, "PUT /v1/cluster/keys/cdef/use", ""));
    client_reply(&client, &result);
    text = client_take(&client);
    assert_has(text, "HTTP/1.1 409 ");
    assert_has(text, "missing: peer-2, peer-3");
    result.keys.member_count = 1;
    assert_true(client_ask(&client, "DELETE /v1/cluster/keys/00ab", ""));
    client_reply(&client, &result);
    assert_has(client_take(&client), "this is the primary");
    client_close(&client);
}

static bool client_post(const char *path, const char *body)
{
    char text[512];

    snprintf(text, sizeof text,
             "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s", path,
             strlen(body), body);
    return client_send(&client, text);
}

TEST(test_invites)
{
    static const char *const bad[] = {
        "{\"ttl\":\"0s\"}",     "{\"ttl\":\"31d\"}", "{\"ttl\":5}", "{\"uses\":0}",
        "{\"uses\":101}",       "{\"uses\":\"1\"}",  "{\"use\":1}", "[]",
        "{\"uses\":4294967297}"};
    struct result result = {.kind = OP_INVITE,
                            .status = STATUS_OK,
                            .invite.secret = slice_text("gossamer_abc"),
                            .invite.expires_ms = 1790000000000u};
    const char *text;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/cluster/invite", "")); /* what is not said */
    assert_int_equal(client.op.kind, OP_INVITE);
    assert_int_equal(client.op.invite.ttl_ms, 3600000);
    assert_int_equal(client.op.invite.uses, 1);
    client_reply(&client, &result);
    text = client_take(&client);
    assert_has(text, "HTTP/1.1 201 ");
    assert_has(text, "\"token\":\"gossamer_abc\"");
    client_close(&client);
    client_open(&client, NULL);
    assert_true(client_post("/v1/cluster/invite", "{\"ttl\":\"30d\",\"uses\":100}"));
    assert_int_equal(client.op.invite.ttl_ms, INVITE_TTL_MAX_MS);
    assert_int_equal(client.op.invite.uses, 100);
    client_close(&client);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        client_open(&client, NULL);
        assert_false(client_post("/v1/cluster/invite", bad[i]));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
        client_close(&client);
    }
}
