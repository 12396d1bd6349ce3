/* consul_query_test.c: queries that are held, and tokens. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    consul_add(&consul, OTHER, 0, WEB2);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

/* The index a client is told for a target. */
static unsigned long long index_of(const char *target)
{
    char line[256];

    (void)snprintf(line, sizeof line, "GET %s", target);
    assert_true(client_ask(&consul.client, line, ""));
    return strtoull(strstr(consul_done(&consul, STATUS_OK), "X-Consul-Index: ") + 16, NULL, 10);
}

TEST(test_a_held_query)
{
    unsigned long long index = index_of("/v1/health/service/web");
    char line[128];

    assert_int_equal(index, catalog_changed(consul.catalog, slice_text("web")));
    (void)snprintf(line, sizeof line, "GET /v1/health/service/web?index=%llu&wait=60000ms", index);
    assert_true(client_ask(&consul.client, line, ""));
    assert_int_equal(consul.client.op.service.step, SERVICE_WAIT);
    assert_slice(consul.client.op.service.name, "web");
    assert_int_equal(consul.client.op.service.known_change, index);
    assert_in_range(consul.client.op.wait_ms, 60000, 63750);
    assert_string_equal(client_take(&consul.client), ""); /* nothing is said meanwhile */
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 200 ");
    assert_true(client_ask(&consul.client, "GET /v1/catalog/services?index=7", ""));
    assert_slice(consul.client.op.service.name, "");
    assert_in_range(consul.client.op.wait_ms, 300000, 318750);
    (void)consul_done(&consul, STATUS_OK);
    assert_true(client_ask(&consul.client, "GET /v1/catalog/services?index=7&wait=3h", ""));
    assert_in_range(consul.client.op.wait_ms, 600000, 637500);
    assert_has(consul_done(&consul, STATUS_OVERLOAD), "HTTP/1.1 503 ");
    assert_true(index_of("/v1/health/service/nobody") > 0);
}

TEST(test_tokens)
{
    static const char token[] = "0123456789abcdef0123456789abcdef";
    struct consul guarded;
    char field[96];

    consul_open_with(&guarded, token);
    assert_false(client_ask(&guarded.client, "GET /v1/catalog/nodes", ""));
    assert_has(client_take(&guarded.client), "HTTP/1.1 401 ");
    assert_false(client_ask(&guarded.client, "GET /v1/catalog/nodes", "X-Consul-Token: no\r\n"));
    assert_has(client_take(&guarded.client), "HTTP/1.1 401 ");
    assert_false(client_ask(&guarded.client, "GET /v1/catalog/nodes?dc=a&token=t", ""));
    assert_has(client_take(&guarded.client), "?token= is ignored");
    (void)snprintf(field, sizeof field, "X-Consul-Token: %s\r\n", token);
    assert_true(client_ask(&guarded.client, "GET /v1/catalog/nodes", field));
    (void)consul_done(&guarded, STATUS_OK);
    (void)snprintf(field, sizeof field, "Authorization: Bearer %s\r\n", token);
    assert_true(client_ask(&guarded.client, "GET /v1/catalog/nodes", field));
    (void)consul_done(&guarded, STATUS_OK);
    consul_close(&guarded);
    /* Grafana Alloy, where no token is asked for */
    assert_true(
        client_ask(&consul.client, "GET /v1/catalog/nodes", "Authorization: Basic Og==\r\n"));
    (void)consul_done(&consul, STATUS_OK);
}

TEST_FILE(setup, teardown);
