/* consul_agent_test.c: what software takes for its own agent. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    consul_add(&consul, HOME, 0,
               "{\"Name\":\"job\",\"Check\":{\"CheckID\":\"beat\",\"TTL\":\"15s\"}}");
    consul_add(&consul, OTHER, 0, WEB2);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

/* What software takes for its own agent: this peer, and what is registered there. */
TEST(test_the_agent)
{
    json_t *json = consul_get(&consul, "/v1/agent/self");

    assert_text(json, "Config.Datacenter", "dc1");
    assert_text(json, "Config.NodeName", "peer-1");
    assert_text(json, "Member.Addr", "10.0.0.1");
    assert_true(json_is_object(consul_at(json, "Meta")));
    json_decref(json);
    json = consul_get(&consul, "/v1/agent/services");
    assert_int_equal(json_object_size(json), 2);
    assert_text(json, "web-1.Service", "web");
    json_decref(json);
    json = consul_get(&consul, "/v1/agent/checks");
    assert_text(json, "beat.ServiceID", "job");
    json_decref(json);
    assert_true(client_ask(&consul.client, "GET /v1/status/leader", ""));
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\n\"10.0.0.1:7440\"\n");
    assert_true(client_ask(&consul.client, "GET /v1/status/leader", ""));
    assert_has(consul_done(&consul, STATUS_NOT_READY), "HTTP/1.1 503 ");
}

/* A load balancer looks at the status alone. */
TEST(test_health_as_a_status)
{
    static const char ask[] = "GET /v1/agent/health/service/name/web?format=text";

    assert_true(client_ask(&consul.client, ask, ""));
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 503 ");
    consul_hear(&consul, HOME, "web-1", "service:web-1", HEALTH_WARNING);
    assert_true(client_ask(&consul.client, ask, ""));
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 429 ");
    consul_hear(&consul, HOME, "web-1", "service:web-1", HEALTH_PASSING);
    assert_true(client_ask(&consul.client, ask, ""));
    assert_has(consul_done(&consul, STATUS_OK), "\r\n\r\npassing");
    assert_true(client_ask(&consul.client, "GET /v1/agent/health/service/id/web-1", ""));
    assert_has(consul_done(&consul, STATUS_OK), "\"AggregatedStatus\":\"passing\"");
    assert_true(client_ask(&consul.client, "GET /v1/agent/health/service/name/nobody", ""));
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 404 ");
}

TEST_FILE(setup, teardown);
