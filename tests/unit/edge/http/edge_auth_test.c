/* edge_auth_test.c: every route but the open ones wants the token; generated names of Host. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

/* A token with these scopes, as a header field. */
static const char *token_make(struct tokens *tokens, uint8_t number, struct token token)
{
    static char fields[8][128];
    const uint8_t secret[TOKEN_HASH_SIZE] = {number};
    char text[TOKEN_TEXT_SIZE];

    token_text(secret, text);
    token_hash(slice_text(text), token.hash);
    assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
    (void)snprintf(fields[number], sizeof fields[0], "Authorization: Bearer %s\r\n", text);
    return fields[number];
}

/* What a request is refused for, "" when it is let in. */
static const char *refusal(const struct tokens *tokens, const char *line, const char *fields)
{
    struct client client;
    const char *why = "";
    bool is_op;

    client_open_with(&client, NULL, tokens);
    is_op = client_ask(&client, line, fields);
    if (!is_op) {
        const char *reply = client_take(&client);

        why = strstr(reply, "HTTP/1.1 401 ")             ? "401"
              : strstr(reply, "limited to certain keys") ? "reach"
              : strstr(reply, "HTTP/1.1 403 ")           ? "scope" /* HEAD shows no text */
                                                         : "";
    }
    client_close(&client);
    return why;
}

/* "/v1/kv/{ns}/{key...}" as "/v1/kv/x/x". */
static void path_of(const char *pattern, char *path)
{
    while (*pattern) {
        bool is_part = *pattern == '{';

        *path++ = is_part ? 'x' : *pattern;
        pattern += is_part ? strcspn(pattern, "}") + 1 : 1;
    }
    *path = 0;
}

/* H5: every row of the table, every method, every token: the scope of the row decides alone. */
TEST(test_H5_every_route_with_every_scope)
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};
    static const unsigned bits[] = {TOKEN_READ, TOKEN_WRITE, TOKEN_METRICS, TOKEN_ADMIN};
    static const unsigned needed[] = {[SCOPE_NONE] = TOKEN_ALL,
                                      [SCOPE_READ] = TOKEN_READ | TOKEN_ADMIN,
                                      [SCOPE_WRITE] = TOKEN_WRITE | TOKEN_ADMIN,
                                      [SCOPE_METRICS] = TOKEN_METRICS | TOKEN_ADMIN,
                                      [SCOPE_ADMIN] = TOKEN_ADMIN};
    struct tokens *tokens = tokens_new();
    const char *with[4], *late, *gone;
    const struct edge_route *route;
    unsigned count = 0;

    for (uint8_t i = 0; i < 4; i++)
        with[i] = token_make(tokens, i, (struct token){.scopes = (uint8_t)bits[i]});
    late = token_make(tokens, 4, (struct token){.scopes = TOKEN_ALL, .expires_ms = CLIENT_WALL_MS});
    gone = token_make(tokens, 5, (struct token){.scopes = TOKEN_ALL, .is_revoked = true});
    for (size_t at = 0; (route = edge_route_at(at)); at++) {
        for (unsigned m = 0; m < 5; m++) {
            const char *closed = route->scope == SCOPE_NONE ? "" : "401";
            char line[256] = "";

            if (!route->later || !(route->methods >> m & 1))
                continue; /* a reserved name may be hidden by a route */
            (void)snprintf(line, sizeof line, "%s ", methods[m]);
            path_of(route->pattern, line + strlen(line));
            assert_string_equal(refusal(tokens, line, ""), closed);
            assert_string_equal(refusal(tokens, line, "Authorization: Bearer gos_0\r\n"), closed);
            assert_string_equal(refusal(tokens, line, late), closed);
            assert_string_equal(refusal(tokens, line, gone), closed);
            for (unsigned i = 0; i < 4; i++) {
                bool is_open = (needed[route->scope] & bits[i]) != 0;

                if (strstr(line, "/v1/rollback/")) /* it needs the scopes read and write */
                    is_open = bits[i] == TOKEN_ADMIN;
                if (strcmp(refusal(tokens, line, with[i]), is_open ? "" : "scope") != 0)
                    fail_msg("%s with scope %u", line, bits[i]);
                count++;
            }
        }
    }
    assert_true(count > 200);
    tokens_delete(tokens);
}

static bool has_not_joined(void *context)
{
    (void)context;
    return false;
}

TEST(test_an_unknown_token_may_be_valid_until_the_peer_has_joined)
{
    struct client client;

    client_open(&client, "secret");
    client.edge->config.joined = has_not_joined;
    assert_false(client_ask(&client, "GET /v1/kv/app/a", "Authorization: Bearer gos_1\r\n"));
    assert_non_null(strstr(client_take(&client), "HTTP/1.1 503 "));
    client_close(&client);
}

TEST(test_a_token_with_an_expiry_needs_a_checked_clock)
{
    struct tokens *tokens = tokens_new();
    const char *lasting = token_make(tokens, 0, (struct token){.scopes = TOKEN_READ});
    const char *expiring = token_make(
        tokens, 1, (struct token){.scopes = TOKEN_READ, .expires_ms = CLIENT_WALL_MS + 1});
    struct client client;

    client_open_with(&client, NULL, tokens);
    edge_set_wall_status(client.edge, STATUS_INCOMPLETE, 0);
    assert_true(client_ask(&client, "GET /v1/kv/app/a", expiring));
    assert_int_equal(client.op.kind, OP_PAUSE); /* which makes the node ask for the time */
    assert_non_null(strstr(client_take(&client), "HTTP/1.1 503 "));
    edge_set_wall_status(client.edge, STATUS_UNREACHABLE, 0);
    assert_false(client_ask(&client, "GET /v1/kv/app/a", expiring));
    assert_non_null(strstr(client_take(&client), "HTTP/1.1 503 "));
    edge_set_wall(client.edge, CLIENT_WALL_MS + 1); /* a clock that may be ahead */
    assert_false(client_ask(&client, "GET /v1/kv/app/a", expiring));
    assert_non_null(strstr(client_take(&client), "HTTP/1.1 503 "));
    edge_set_wall_status(client.edge, STATUS_OK, 0);
    assert_false(client_ask(&client, "GET /v1/kv/app/a", expiring));
    assert_non_null(strstr(client_take(&client), "HTTP/1.1 401 "));
    edge_set_wall_status(client.edge, STATUS_UNREACHABLE, 0);
    assert_true(client_ask(&client, "GET /v1/kv/app/a", lasting));
    assert_int_equal(client.op.kind, OP_GET);
    client_close(&client);
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/a", expiring), "");
    tokens_delete(tokens);
}

TEST(test_H5_a_token_of_some_keys)
{
    struct tokens *tokens = tokens_new();
    struct token token = {.scopes = TOKEN_READ | TOKEN_WRITE, .prefix_size = 6};
    const char *with;

    memcpy(token.prefix, "app/a/", 6);
    with = token_make(tokens, 0, token);
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/a/1", with), "");
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/%61/1", with), "");
    assert_string_equal(refusal(tokens, "DELETE /v1/crdt/app/a/1", with), "");
    assert_string_equal(refusal(tokens, "GET /v1/kv/app?prefix=a/", with), "");
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/b", with), "reach");
    assert_string_equal(refusal(tokens, "PUT /v1/kv/app/a", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/kv/apple/a/1", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/kv/app", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/kv/app?prefix=a", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/watch/app?prefix=a/b", with), "");
    assert_string_equal(refusal(tokens, "GET /v1/watch/app", with), "reach");
    assert_string_equal(refusal(tokens, "DELETE /v1/kv/app?prefix=a/b&confirm=app", with), "");
    assert_string_equal(refusal(tokens, "DELETE /v1/kv/app?confirm=app", with), "reach");
    assert_string_equal(refusal(tokens, "POST /v1/kv/app", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/ring/lookup?ns=app&key=b", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/members", with), "reach");
    assert_string_equal(refusal(tokens, "GET /v1/namespaces/app", with), "reach");
    tokens_delete(tokens);
}

/* Who chooses how owners are chosen could send everything to one of them. */
TEST(test_balance_is_for_admins)
{
    struct tokens *tokens = tokens_new();
    struct token reader = {.scopes = TOKEN_READ}, admin = {.scopes = TOKEN_ADMIN};
    struct client client;
    char fields[256];

    (void)snprintf(fields, sizeof fields, "Gossamer-Balance: rr\r\n%s",
                   token_make(tokens, 0, reader));
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/a", fields), "scope");
    (void)snprintf(fields, sizeof fields, "Gossamer-Balance: rr\r\n%s",
                   token_make(tokens, 1, admin));
    assert_string_equal(refusal(tokens, "GET /v1/kv/app/a", fields), "");
    tokens_delete(tokens);
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/app/a", "Gossamer-Balance: key_hash\r\n"));
    assert_int_equal(client.op.balance, BALANCE_KEY_HASH);
    client_close(&client);
    client_open(&client, NULL); /* an open request would hold the answer back */
    assert_false(client_ask(&client, "GET /v1/kv/app/a", "Gossamer-Balance: best\r\n"));
    assert_has(client_take(&client), "does not name a known balancing policy");
    client_close(&client);
}

/* Whoever may open the socket's file needs no token. */
TEST(test_a_trusted_connection)
{
    struct client client;

    client_open(&client, "sesame");
    edge_conn_trust(client.conn);
    assert_true(client_ask(&client, "GET /v1/tokens", ""));
    client_close(&client);
}

TEST(test_token_on_every_closed_route)
{
    static const char *const closed[] = {
        "GET /v1/kv/a/b",    "HEAD /v1/kv/a/b", "PUT /v1/kv/a/b",        "DELETE /v1/kv/a/b",
        "POST /v1/kv/a",     "GET /v1/kv/a",    "GET /v1/self",          "GET /v1/members",
        "GET /v1/cluster",   "GET /metrics",    "GET /v1/members/x",     "POST /v1/cluster/leave",
        "POST /v1/batch",    "GET /v1/rtt",     "DELETE /v1/self/block", "POST /v1/cluster/join",
        "PUT /v1/self/block"};
    static const char *const open[] = {
        "GET /livez",        "GET /version",  "GET /",
        "GET /ui/",          "GET /problems", "GET /problems/conflict",
        "OPTIONS /v1/kv/a/b"};
    struct client client;

    client_open(&client, "sesame");
    for (size_t i = 0; i < sizeof closed / sizeof closed[0]; i++) {
        assert_false(client_ask(&client, closed[i], ""));
        assert_has(client_take(&client), "HTTP/1.1 401 ");
        assert_false(client_ask(&client, closed[i], "Authorization: Bearer sesama\r\n"));
        assert_has(client_take(&client), "HTTP/1.1 401 ");
    }
    for (size_t i = 0; i < sizeof open / sizeof open[0]; i++) {
        assert_false(client_ask(&client, open[i], ""));
        assert_has(client_take(&client), "HTTP/1.1 20");
    }
    assert_true(client_ask(&client, "GET /v1/self", "Authorization: Bearer sesame\r\n"));
    client_close(&client);
}

static void expect_host(const char *host, const char *status)
{
    struct client client;
    char text[256];

    client_open(&client, NULL);
    snprintf(text, sizeof text, "GET /livez HTTP/1.1\r\nHost: %s\r\n\r\n", host);
    assert_false(client_send(&client, text));
    assert_has(client_take(&client), status);
    client_close(&client);
}

TEST(test_hosts)
{
    expect_host("10.1.2.3:65535", " 200 ");
    expect_host("[fe80::1]:80", " 200 ");
    expect_host("LocalHost", " 200 ");
    expect_host("evil.com", " 421 ");
    expect_host("1.2.3", " 421 ");
    expect_host("1.2.3.4.5", " 421 ");
    expect_host("1.2.3.999", " 421 ");
    expect_host("a b", " 400 ");
    expect_host("localhost:99999", " 400 ");
    expect_host("localhost:123456", " 400 ");
    expect_host("[::1", " 400 ");
    expect_host("[1]", " 400 ");
}

TEST(test_writes_of_other_sites)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "DELETE /v1/kv/a/b", "Origin: https://evil.com\r\n"));
    assert_has(client_take(&client), " 403 ");
    assert_false(client_ask(&client, "DELETE /v1/kv/a/b", "Sec-Fetch-Site: none\r\n"));
    assert_has(client_take(&client), " 403 ");
    assert_true(client_ask(&client, "DELETE /v1/kv/a/b", "Origin: https://localhost\r\n"));
    client_close(&client);
}
