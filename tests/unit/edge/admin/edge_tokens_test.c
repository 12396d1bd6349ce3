/* edge_tokens_test.c: what a token is asked for with, and what is told of it. */
#include "edge_client.h"

static struct tokens *tokens;

FIXTURE(setup)
{
    tokens = tokens_new();
    return tokens == NULL;
}

FIXTURE(teardown)
{
    tokens_delete(tokens);
    return 0;
}

/* Posts a body; true when it became an op. */
static bool post(struct client *client, const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    return client_ask(client, "POST /v1/tokens", fields) || client_send(client, body);
}

TEST(test_a_token_is_made_and_shown_once)
{
    struct token made = {.scopes = TOKEN_READ | TOKEN_ADMIN, .name_size = 2, .name = "ci"};
    struct result result = {.kind = OP_TOKENS,
                            .status = STATUS_OK,
                            .tokens.items = &made,
                            .tokens.count = 1,
                            .tokens.secret = slice_text("gos_abc")};
    struct client client;
    const char *reply;

    client_open_with(&client, NULL, tokens);
    assert_true(post(&client, "{\"name\":\"ci\",\"scopes\":[\"read\",\"admin\"],\"ttl\":\"1h\"}"));
    assert_int_equal(client.op.kind, OP_TOKENS);
    assert_int_equal(client.op.tokens.step, TOKENS_CREATE);
    assert_int_equal(client.op.tokens.scopes, TOKEN_READ | TOKEN_ADMIN);
    assert_int_equal(client.op.tokens.ttl_ms, 3600000);
    assert_slice(client.op.tokens.name, "ci");
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 201 ");
    assert_has(reply, "\"token\":\"gos_abc\"");
    assert_true(client_ask(&client, "GET /v1/tokens", ""));
    result.tokens.secret = SLICE_NONE;
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "\"scopes\":[\"read\",\"admin\"]");
    assert_lacks(reply, "\"token\"");
    client_close(&client);
}

static void refused(const char *body, const char *status)
{
    struct client client;

    client_open_with(&client, NULL, tokens);
    assert_false(post(&client, body));
    assert_has(client_take(&client), status);
    client_close(&client);
}

TEST(test_what_is_no_token)
{
    char long_one[3600], name[3501] = "";

    memset(name, 'x', sizeof name - 1);
    (void)snprintf(long_one, sizeof long_one, "{\"name\":\"%s\",\"scopes\":[\"read\"]}", name);
    refused(long_one, " 400 "); /* longer than the head it came with */
    refused("{}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[]}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[\"root\"]}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[\"admin\"],\"ttl\":\"1\"}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[\"admin\"],\"prefix\":\"app\"}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[\"admin\"],\"who\":\"me\"}", " 400 ");
    refused("{\"name\":\"x\",\"scopes\":[\"read\"]}", " 409 "); /* it would lock everybody out */
}

TEST(test_revoking)
{
    struct result result = {.kind = OP_TOKENS, .status = STATUS_OK};
    struct client client;

    client_open_with(&client, NULL, tokens);
    assert_true(client_ask(&client, "DELETE /v1/tokens/00000000000000ab", ""));
    assert_int_equal(client.op.tokens.step, TOKENS_REVOKE);
    assert_int_equal(client.op.tokens.id, 0xab);
    client_reply(&client, &result);
    assert_true(client_send(&client, ""));
    assert_int_equal(client.op.tokens.step, TOKENS_CONFIRM);
    result.tokens.unconfirmed = slice_text("n2, n3;stopped");
    client_reply(&client, &result);
    assert_has(client_take(&client), "\r\nGossamer-Unconfirmed: n2, n3;stopped\r\n");
    assert_true(client_ask(&client, "DELETE /v1/tokens/00000000000000ac", ""));
    result.status = STATUS_MISSING;
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 404 ");
    assert_false(client_ask(&client, "DELETE /v1/tokens/xy", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

static void add(uint8_t scopes, uint8_t hash)
{
    struct token token = {.scopes = scopes, .hash = {hash}};

    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
}

/* Asks for a token's end with the right of `file`, NULL: of a trusted client; true: it is let. */
static bool is_revoked(uint64_t id, const char *file)
{
    struct client client;
    char line[64];
    bool is_let;

    client_open_with(&client, file, tokens);
    if (!file)
        edge_conn_trust(client.conn);
    (void)snprintf(line, sizeof line, "DELETE /v1/tokens/%016llx", (unsigned long long)id);
    is_let = client_ask(&client, line, file ? "Authorization: Bearer root\r\n" : "");
    client_close(&client);
    return is_let;
}

/* While others are asked for a token, somebody must be able to make one. */
TEST(test_the_last_admin_stays)
{
    char secret[TOKEN_TEXT_SIZE], fields[128];
    struct token admin = {.scopes = TOKEN_ADMIN};
    struct client client;
    char line[64];
    const char *reply;

    token_text((const uint8_t[TOKEN_HASH_SIZE]){7}, secret);
    token_hash(slice_text(secret), admin.hash);
    assert_int_equal(tokens_merge(tokens, &admin), STATUS_OK);
    (void)snprintf(fields, sizeof fields, "Authorization: Bearer %s\r\n", secret);
    (void)snprintf(line, sizeof line, "DELETE /v1/tokens/%016llx",
                   (unsigned long long)token_id(&admin));
    client_open_with(&client, NULL, tokens);
    assert_true(client_ask(&client, line, fields)); /* the only one: loopback is open again */
    client_close(&client);
    add(TOKEN_READ, 1);
    client_open_with(&client, NULL, tokens);
    assert_false(client_ask(&client, line, fields));
    reply = client_take(&client);
    assert_has(reply, " 409 ");
    assert_has(reply, "gossamer token add NAME admin");
    client_close(&client);
    assert_true(is_revoked(token_id(&admin), "root")); /* a file gives the right */
    assert_true(is_revoked(token_id(&admin), NULL));   /* the socket is a way back */
    add(TOKEN_ADMIN, 2);
    client_open_with(&client, NULL, tokens);
    assert_true(client_ask(&client, line, fields));
    client_close(&client);
}

TEST_FILE(setup, teardown);

static bool never(void *context)
{
    (void)context;
    return false;
}

TEST(test_a_starting_peer_does_not_take_a_token_for_the_first)
{
    struct client client;

    client_open(&client, NULL);
    client.edge->config.joined = never;
    assert_false(client_ask(&client, "POST /v1/tokens", "Content-Length: 30\r\n"));
    assert_false(client_send(&client, "{\"name\":\"a\",\"scopes\":[\"read\"]}"));
    assert_has(client_take(&client), "HTTP/1.1 503 ");
    client_close(&client);
}
