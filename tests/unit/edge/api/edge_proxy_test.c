/* edge_proxy_test.c: routes of the proxy as clients make and see them. */
#include "edge_client.h"

#include "catalog.h"
#include "token.h"

static struct catalog *catalog;
static struct tokens *tokens;

static void open_client(struct client *client)
{
    struct edge_config config = {
        .version = "1", .value_max = 1000, .catalog = catalog, .seed = 1, .pipeline_max = 4};

    json_object_seed(1);
    *client = (struct client){.edge = NULL};
    config.tokens = tokens;
    config.metrics[0] = &client->metrics;
    client->edge = edge_new(&config);
    edge_set_wall(client->edge, CLIENT_WALL_MS);
    client->conn = edge_conn_new(client->edge, LISTENER_HTTP, true, 0);
}

FIXTURE(setup)
{
    catalog = catalog_new();
    tokens = tokens_new();
    return 0;
}

FIXTURE(teardown)
{
    catalog_delete(catalog);
    tokens_delete(tokens);
    return 0;
}

/* Puts the route "shop"; false: it was refused. */
static bool put(struct client *client, const char *body)
{
    char fields[64];

    (void)snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    assert_false(client_ask(client, "PUT /v1/routes/shop", fields));
    return client_send(client, body);
}

/* The node does what was asked. */
static void answer(struct client *client, uint64_t stamp)
{
    const struct result result = {.kind = OP_SERVICE, .status = STATUS_OK, .is_created = true};
    struct message_service told = {.home = ROUTE_HOME,
                                   .id = client->op.service.id,
                                   .stamp = stamp,
                                   .record = client->op.service.record};

    if (!client->op.service.is_enabled) {
        told.record = catalog_route(catalog, 0)->record;
        told.flags = SERVICE_GONE;
    }
    assert_int_equal(catalog_take(catalog, &told), STATUS_OK);
    client_reply(client, &result);
}

TEST_ANEW(test_a_route_lives)
{
    struct client client;
    const char *reply;

    open_client(&client);
    assert_true(put(&client, "{\"host\":\"Shop.Example\",\"service\":\"shop\",\"sticky\":true}"));
    assert_int_equal(client.op.service.step, SERVICE_ROUTE);
    answer(&client, 1);
    reply = client_take(&client);
    assert_has(reply, " 201 ");
    assert_has(reply, "{\"id\":\"shop\",\"host\":\"shop.example\",\"path\":\"/\",\"service\":"
                      "\"shop\",\"policy\":\"least_conn\",\"sticky\":true}");
    assert_true(client_ask(&client, "GET /v1/routes", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), "{\"routes\":[{\"id\":\"shop\",");
    assert_true(client_ask(&client, "GET /v1/routes/shop", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), " 200 ");
    assert_true(client_ask(&client, "DELETE /v1/routes/shop", ""));
    answer(&client, 2);
    assert_has(client_take(&client), " 204 ");
    assert_true(client_ask(&client, "GET /v1/routes/shop", ""));
    client_reply(&client, &(struct result){.kind = OP_SERVICE});
    assert_has(client_take(&client), " 404 ");
    client_close(&client);
}

#define OPTIONS                                                                                    \
    "\"https\":true,\"strip_prefix\":true,\"compress\":true,\"request_headers\":{\"A\":\"b: "      \
    "c\",\"B\":\"\"},\"response_headers\":{\"C\":\"d\"},\"basic_auth\":{\"ann\":\"$argon2id$v=19$" \
    "m=8,t=1,p=1$TTssuJ/"                                                                          \
    "G7pa87GMC+Fnmhg$pdiHOBlf7zooShUgGT7qStkHgDlSr0jCJpW7LZKukpg\"},\"allow\":[\"10.0.0.0/"        \
    "8\",\"::1\"],\"deny\":[\"10.0.0.1\"],\"max_body_bytes\":5000000000,\"response_timeout_ms\":"  \
    "100,\"connect_timeout_ms\":200,\"backend_http2\":true,\"backend_tls\":true,\"backend_name\":" \
    "\"b.test\",\"backend_ca\":\"-----BEGIN CERTIFICATE-----\\n-----END "                          \
    "CERTIFICATE-----\\n\",\"https_redirect\":false}"

TEST_ANEW(test_options_are_shown_as_they_were_set)
{
    struct client client;

    open_client(&client);
    assert_true(put(&client, "{\"host\":\"a.test\",\"path\":\"/a\",\"service\":\"a\"," OPTIONS));
    answer(&client, 1);
    assert_has(client_take(&client),
               "\"service\":\"a\",\"policy\":\"least_conn\",\"sticky\":false," OPTIONS);
    client_close(&client);
}

TEST_ANEW(test_secrets_are_shown_only_to_a_token_that_may_write)
{
    struct client client;

    open_client(&client);
    assert_true(put(&client, "{\"host\":\"a.test\",\"path\":\"/a\",\"service\":\"a\"," OPTIONS));
    answer(&client, 1);
    (void)client_take(&client);
    assert_false(put(&client, "{\"service\":\"a\",\"request_headers\":{\"A\":\"(hidden)\"}}"));
    assert_has(client_take(&client), "read-only token");
    for (unsigned i = 0; i < 4; i++) {
        struct token token = {.scopes = i < 2 ? TOKEN_READ : TOKEN_READ | TOKEN_WRITE};
        char secret[80], field[120];

        (void)snprintf(secret, sizeof secret, "gos_%064u", i);
        (void)snprintf(field, sizeof field, "Authorization: Bearer %s\r\n", secret);
        token_hash(slice_text(secret), token.hash);
        assert_int_equal(tokens_merge(tokens, &token), STATUS_OK);
        assert_true(client_ask(&client, i % 2 ? "GET /v1/routes" : "GET /v1/routes/shop", field));
        client_reply(&client, &(struct result){.kind = OP_SERVICE});
        assert_has(client_take(&client),
                   i >= 2 ? OPTIONS
                          : "{\"A\":\"(hidden)\",\"B\":\"\"},\"response_headers\":{\"C\":\"d\"},"
                            "\"basic_auth\":{\"ann\":\"(hidden)\"}");
    }
    client_close(&client);
}

TEST_ANEW(test_an_invalid_option_is_refused)
{
    static const char *const bad[][2] = {
        {"{\"service\":\"a\",\"https\":true}", "exact DNS name"},
        {"{\"service\":\"a\",\"https\":true,\"host\":\"*.a\"}", "exact DNS name"},
        {"{\"service\":\"a\",\"https\":true,\"host\":\"192.0.2.1\"}", "exact DNS name"},
        {"{\"service\":\"a\",\"https\":true,\"host\":\"[::1]\"}", "exact DNS name"},
        {"{\"service\":\"a\",\"response_headers\":{\"A\":\"b\\r\\nC: d\"}}", "control character"},
        {"{\"service\":\"a\",\"request_headers\":{\"A\\n\":\"b\"}}", "name is invalid"},
        {"{\"service\":\"a\",\"request_headers\":{\"content-length\":\"1\"}}", "framing"},
        {"{\"service\":\"a\",\"response_headers\":{\"A\":\"1\",\"a\":\"2\"}}", "twice"},
        {"{\"service\":\"a\",\"basic_auth\":{\"ann\":\"secret\"}}", "not of passwords"},
        {"{\"service\":\"a\",\"basic_auth\":{\"ann\":\"$argon2id$v=19$m=65537,t=1,p=1$TTssuJ/"
         "G7pa87GMC+Fnmhg$pdiHOBlf7zooShUgGT7qStkHgDlSr0jCJpW7LZKukpg\"}}",
         "not of passwords"},
        {"{\"service\":\"a\",\"basic_auth\":{}}", "1 to 32"},
        {"{\"service\":\"a\",\"allow\":[]}", "1 to 64"},
        {"{\"service\":\"a\",\"deny\":[\"10.0.0.1/8\"]}", "no bits set"},
        {"{\"redirect\":\"https://a/\\r\\n\"}", "visible ASCII"},
        {"{\"redirect\":\"https://a*\"}", "visible ASCII"},
        {"{\"service\":\"a\",\"redirect\":\"/a\"}", "forwards nothing"},
        {"{\"redirect\":\"/a\",\"redirect_status\":304}", "301, 302"},
        {"{\"service\":\"a\",\"strip_prefix\":true}", "requires a `path`"},
        {"{\"service\":\"a\",\"backend_name\":\"a\"}", "require `backend_tls`"},
        {"{\"service\":\"a\",\"backend_ca\":\"x\"}", "PEM"},
        {"{\"service\":\"a\",\"tcp\":1,\"backend_tls\":true}", "a TCP route"},
        {"{\"host\":\"a\",\"deployment\":\"0123456789abcdef\",\"compress\":true}",
         "a site cannot"}};
    struct client client;

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        open_client(&client);
        assert_false(put(&client, bad[i][0]));
        assert_has(client_take(&client), bad[i][1]);
        client_close(&client);
    }
}

TEST_ANEW(test_a_bad_field_is_named)
{
    static const char *const bad[][2] = {
        {"{\"host\":\"a\"}", "needs a service"},
        {"{\"service\":\"a\",\"host\":\"a:80\"}", "without a port"},
        {"{\"service\":\"a\",\"host\":\"a*b\"}", "without a port"},
        {"{\"service\":\"a\",\"host\":\"${HOST}\"}", "a host such as"},
        {"{\"service\":\"a\",\"host\":\"$HOST\"}", "a host such as"},
        {"{\"service\":\"a\",\"host\":\"{{host}}.example\"}", "a host such as"},
        {"{\"service\":\"a\",\"host\":\"a.example,b.example\"}", "a host such as"},
        {"{\"service\":\"a\",\"host\":\"[::1]:80\"}", "a host such as"},
        {"{\"service\":\"a\",\"path\":\"api\"}", "a path"},
        {"{\"service\":\"a\",\"policy\":\"best\"}", "one of least_conn"},
        {"{\"service\":\"a\",\"sticky\":1}", "true or false"},
        {"{\"service\":\"a\",\"port\":\"1\"}", "unknown"},
        {"{\"service\":\"a\",\"rate\":\"100\"}", "100/s or 10/m"},
        {"{\"service\":\"a\",\"rate\":\"0/s\"}", "100/s or 10/m"},
        {"{\"service\":\"a\",\"rate\":100}", "100/s or 10/m"},
        {"{\"service\":\"a\",\"burst\":5}", "requires rate"},
        {"{\"service\":\"a\",\"cache_bytes\":\"64MB\"}", "number of bytes"},
        {"{\"service\":\"a\",\"tcp\":70000}", "a port"},
        {"{\"service\":\"a\",\"tcp\":5432,\"host\":\"a\"}",
         "a TCP route cannot have the fields `host`"},
        {"{\"service\":\"a\",\"proxy_protocol\":2}", "only for TCP routes"},
    };
    struct client client;

    open_client(&client);
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(put(&client, bad[i][0]));
        assert_has(client_take(&client), bad[i][1]);
    }
    client_close(&client);
}

TEST_ANEW(test_numbers_come_back)
{
    static const char *const rows[][2] = {
        {"{\"service\":\"a\",\"rate\":\"100/s\"}", "\"rate\":\"100/s\",\"burst\":100,"},
        {"{\"burst\":7,\"service\":\"a\",\"rate\":\"90/m\"}", "\"rate\":\"90/m\",\"burst\":7,"},
        {"{\"service\":\"a\",\"hedge\":true}", "\"hedge\":true,\"sticky\":false"},
        {"{\"service\":\"a\",\"cache_bytes\":64000000}", "\"cache_bytes\":64000000,"},
        {"{\"service\":\"a\",\"tcp\":5432,\"proxy_protocol\":2}",
         "\"tcp\":5432,\"service\":\"a\",\"policy\":\"least_conn\",\"proxy_protocol\":2,"}};
    struct client client;

    open_client(&client);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(put(&client, rows[i][0]));
        answer(&client, i + 1);
        assert_has(client_take(&client), rows[i][1]);
    }
    client_close(&client);
}

/* A body may say more than a head. */
TEST_ANEW(test_long_fields_are_kept)
{
    struct client client;
    char body[1400], name[251] = "";

    memset(name, 'A', sizeof name - 1);
    (void)snprintf(
        body, sizeof body,
        "{\"host\":\"%s\",\"path\":\"/%s\",\"key\":\"%s\",\"reads\":\"%s\",\"service\":\"a\"}",
        name, name, name, name);
    open_client(&client);
    assert_true(put(&client, body));
    answer(&client, 1);
    assert_has(client_take(&client), " 201 ");
    client_close(&client);
}

TEST_ANEW(test_a_second_route_of_a_host_and_path_is_refused)
{
    struct client client;

    open_client(&client);
    assert_true(put(&client, "{\"host\":\"shop.example\",\"service\":\"shop\"}"));
    answer(&client, 1);
    (void)client_take(&client);
    assert_true(put(&client, "{\"host\":\"SHOP.example\",\"service\":\"other\"}")); /* itself */
    answer(&client, 2);
    (void)client_take(&client);
    assert_false(client_ask(&client, "PUT /v1/routes/again", "Content-Length: 40\r\n"));
    assert_false(client_send(&client, "{\"host\":\"shop.example\",\"service\":\"shop\"}"));
    assert_has(client_take(&client), "the route \\\"shop\\\" has this host and path");
    client_close(&client);
}

TEST_ANEW(test_the_route_of_a_site)
{
    static const char *const refused[] = {
        "{\"deployment\":\"../other\"}",
        "{\"deployment\":\"0123456789abcdef\",\"host\":\"a%2fb\"}",
        "{\"deployment\":\"0123456789abcdef\",\"host\":\"a\",\"service\":\"shop\"}",
        "{\"deployment\":\"0123456789abcdef\",\"host\":\"a\",\"path\":\"/docs\"}",
        "{\"deployment\":\"0123456789abcdef\",\"host\":\"*\",\"tcp\":80}",
        "{\"deployment\":\"0123456789abcdef\",\"rate\":\"100/s\"}"};
    struct client client;

    open_client(&client);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(put(&client, refused[i]));
        assert_has(client_take(&client), "HTTP/1.1 400");
    }
    assert_true(put(&client, "{\"deployment\":\"0123456789abcdef\",\"host\":\"*.A.example\"}"));
    answer(&client, 1);
    assert_has(client_take(&client), "\"deployment\":\"0123456789abcdef\"");
    client_close(&client);
}
