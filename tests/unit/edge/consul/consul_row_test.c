/* consul_row_test.c: an instance with its peer, as clients look into it. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    consul_add(&consul, OTHER, 0, WEB2);
    consul_add(&consul, OTHER, 0, "{\"Name\":\"db\",\"Port\":5432}");
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

TEST(test_an_entry)
{
    json_t *json = consul_get(&consul, "/v1/health/service/web?stale&index=0&cached");

    assert_int_equal(json_array_size(json), 2);
    assert_text(json, "0.Node.ID", "11112222-3333-4444-0000-000000000000");
    assert_text(json, "0.Node.Node", "peer-1");
    assert_text(json, "0.Node.Address", "10.0.0.1");
    assert_text(json, "0.Node.Datacenter", "dc1");
    assert_text(json, "0.Node.TaggedAddresses.lan", "10.0.0.1");
    assert_true(json_is_object(consul_at(json, "0.Node.Meta")));
    assert_text(json, "0.Service.ID", "web-1");
    assert_text(json, "0.Service.Service", "web");
    assert_text(json, "0.Service.Tags.1", "blue");
    assert_text(json, "0.Service.Address", "10.1.1.1");
    assert_number(json, "0.Service.Port", 8080);
    assert_text(json, "0.Service.Meta.env", "prod");
    assert_number(json, "0.Service.Weights.Passing", 1);
    assert_text(json, "0.Checks.0.CheckID", "serfHealth");
    assert_text(json, "0.Checks.0.Status", "passing");
    assert_text(json, "0.Checks.0.ServiceID", "");
    assert_true(json_is_array(consul_at(json, "0.Checks.0.ServiceTags")));
    assert_text(json, "0.Checks.1.CheckID", "service:web-1");
    assert_text(json, "0.Checks.1.Status", "critical");
    assert_text(json, "0.Checks.1.ServiceName", "web");
    assert_text(json, "1.Node.Node", "peer-2");
    assert_text(json, "1.Checks.1.Status", "passing");
    json_decref(json);
}

TEST_FILE(setup, teardown);
