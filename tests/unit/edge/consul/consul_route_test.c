/* consul_route_test.c: which routes there are. */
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

TEST(test_other_routes)
{
    assert_false(client_ask(&consul.client, "GET /v1/event/list", ""));
    assert_has(client_take(&consul.client), "HTTP/1.1 404 ");
    assert_false(client_ask(&consul.client, "GET /v1/members", "")); /* Gossamer's own */
    assert_has(client_take(&consul.client), "docs/reference/consul.md");
}

TEST_FILE(setup, teardown);
