/* consul_catalog_test.c: the catalog as it is, whatever the health. */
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

TEST(test_the_catalog)
{
    json_t *json = consul_get(&consul, "/v1/catalog/services");

    assert_int_equal(json_object_size(json), 1);
    assert_int_equal(json_array_size(consul_at(json, "web")), 3); /* v1 blue v2 */
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/services?filter=ServiceTags+contains+v2");
    assert_int_equal(json_array_size(consul_at(json, "web")), 1);
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/service/WEB");
    assert_int_equal(json_array_size(json), 2);
    assert_text(json, "0.Node", "peer-1");
    assert_text(json, "0.Address", "10.0.0.1");
    assert_text(json, "0.ServiceID", "web-1");
    assert_text(json, "0.ServiceName", "web");
    assert_text(json, "0.ServiceAddress", "10.1.1.1");
    assert_number(json, "0.ServicePort", 8080);
    assert_text(json, "0.ServiceTags.0", "v1");
    assert_text(json, "0.ServiceMeta.env", "prod");
    assert_text(json, "1.ServiceAddress", "");
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/nodes");
    assert_int_equal(json_array_size(json), 2);
    assert_text(json, "0.Node", "peer-1");
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/nodes?near=peer-2");
    assert_text(json, "0.Node", "peer-2");
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/node/peer-2");
    assert_text(json, "Node.Node", "peer-2");
    assert_number(json, "Services.web-2.Port", 8081);
    json_decref(json);
    json = consul_get(&consul, "/v1/catalog/datacenters");
    assert_text(json, "0", "dc1");
    json_decref(json);
}

TEST_FILE(setup, teardown);
