/* consul_change_test.c: heartbeats, maintenance and the end of a service. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    struct catalog_peer other;

    consul_open(&consul);
    other = *catalog_peer(consul.catalog, OTHER);
    other.address = catalog_peer(consul.catalog, HOME)->address; /* both run on one machine */
    other.address.port++;
    assert_true(catalog_meet(consul.catalog, &other));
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

static void refused(const char *line, const char *body, const char *status, const char *why)
{
    const char *reply;

    assert_false(consul_send(&consul, line, body));
    reply = client_take(&consul.client);
    assert_has(reply, status);
    assert_has(reply, why);
}

TEST_ANEW(test_heartbeats)
{
    const struct op *op = &consul.client.op;

    assert_true(consul_send(&consul, "PUT /v1/agent/check/pass/beat?note=all+is+well", ""));
    assert_int_equal(op->service.step, SERVICE_BEAT);
    assert_slice(op->service.id, "job");
    assert_slice(op->service.check, "beat");
    assert_int_equal(op->service.health, HEALTH_PASSING);
    assert_slice(op->service.output, "all is well");
    assert_has(consul_done(&consul, STATUS_OK), "HTTP/1.1 200 ");
    assert_true(consul_send(&consul, "PUT /v1/agent/check/fail/service:web-1", ""));
    assert_slice(op->service.id, "web-1");
    assert_int_equal(op->service.health, HEALTH_CRITICAL);
    (void)consul_done(&consul, STATUS_OK);
    assert_true(consul_send(&consul, "PUT /v1/agent/check/update/beat",
                            "{\"Status\":\"warning\",\"Output\":\"disk\"}"));
    assert_int_equal(op->service.health, HEALTH_WARNING);
    assert_slice(op->service.output, "disk");
    (void)consul_done(&consul, STATUS_OK);
    refused("PUT /v1/agent/check/pass/nobody", "", " 404 ", "Unknown check ID");
    assert_true(consul_send(&consul, "PUT /v1/agent/check/pass/service:web-2", "")); /* of peer-2 */
    assert_slice(op->service.id, "web-2");
    assert_int_equal(op->service.peer.size, 16);
    (void)consul_done(&consul, STATUS_OK);
    refused("PUT /v1/agent/check/kick/beat", "", " 404 ", "`pass`, `warn`, `fail`");
    refused("PUT /v1/agent/check/update/beat", "{\"Status\":\"fine\"}", " 400 ", "Status");
}

TEST_ANEW(test_a_check_id_belongs_to_the_later_registration)
{
    static const char *const ids[] = {"m", "z/1", "a/1"};

    for (unsigned i = 0; i < 3; i++) {
        char text[128];

        (void)snprintf(
            text, sizeof text,
            "{\"Name\":\"x\",\"ID\":\"%s\",\"Check\":{\"CheckID\":\"c/1\",\"TTL\":\"9s\"}}",
            ids[i]);
        consul_add(&consul, HOME, 0, text);
        assert_true(consul_send(&consul, "PUT /v1/agent/check/pass/c/1", ""));
        assert_slice(consul.client.op.service.id, ids[i]);
        (void)consul_done(&consul, STATUS_OK);
    }
    assert_true(consul_send(&consul, "PUT /v1/agent/service/deregister/a/1", ""));
    assert_slice(consul.client.op.service.id, "a/1");
    (void)consul_done(&consul, STATUS_OK);
}

TEST_ANEW(test_maintenance)
{
    const struct op *op = &consul.client.op;

    assert_true(
        consul_send(&consul, "PUT /v1/agent/service/maintenance/web-1?enable=true&reason=x", ""));
    assert_int_equal(op->service.step, SERVICE_HOLD);
    assert_true(op->service.is_enabled);
    assert_slice(op->service.id, "web-1");
    assert_slice(op->service.reason, "x");
    (void)consul_done(&consul, STATUS_OK);
    assert_true(consul_send(&consul, "PUT /v1/agent/service/maintenance/web-1?enable=false", ""));
    assert_false(op->service.is_enabled);
    (void)consul_done(&consul, STATUS_OK);
    refused("PUT /v1/agent/service/maintenance/web-1", "", " 400 ", "enable");
}

TEST_ANEW(test_the_end)
{
    assert_true(consul_send(&consul, "PUT /v1/agent/service/deregister/box%2Fapp:80", ""));
    assert_int_equal(consul.client.op.service.step, SERVICE_REMOVE);
    assert_slice(consul.client.op.service.id, "box/app:80");
    assert_has(consul_done(&consul, STATUS_MISSING), "Unknown service or check ID \"box/app:80\"");
}

#define API(address)                                                                               \
    "{\"Name\":\"api\",\"ID\":\"a\",\"Address\":\"" address "\",\"Check\":{\"TTL\":\"9s\"}}"

/* Asserts that a request becomes an op, and returns the id of the peer that the op names. */
static const char *accepted(const char *line)
{
    static char peer[17];

    assert_true(consul_send(&consul, line, ""));
    edge_text_copy(peer, sizeof peer, consul.client.op.service.peer);
    (void)consul_done(&consul, STATUS_OK);
    return peer;
}

TEST_ANEW(test_a_retry_spares_the_instance_of_another_machine)
{
    consul_add(&consul, OTHER, 0, API("10.9.0.2"));
    consul_add(&consul, HOME, 0, API("10.9.0.1"));
    assert_string_equal(accepted("PUT /v1/agent/service/deregister/a"), "1111222233334444");
    consul_add(&consul, HOME, SERVICE_GONE, API("10.9.0.1"));
    refused("PUT /v1/agent/service/deregister/a", "", " 404 ", "service remove a@peer-2`");
    refused("PUT /v1/agent/service/maintenance/a?enable=true", "", " 404 ", "peer-2");
    refused("PUT /v1/agent/check/pass/service:a", "", " 404 ", "Unknown check ID");
    consul_add(&consul, HOME, SERVICE_GONE, API("127.0.0.1"));
    consul_add(&consul, OTHER, 0, API("127.0.0.1"));
    refused("PUT /v1/agent/check/pass/service:a", "", " 404 ", "peer-2");
}

TEST_ANEW(test_a_retry_at_a_third_peer_spares_it_too)
{
    consul_add(&consul, OTHER, 0, API("10.9.0.2"));
    consul_add(&consul, OTHER + 1, SERVICE_GONE, API("10.9.0.3"));
    refused("PUT /v1/agent/service/deregister/a", "", " 404 ", "peer-2");
}

TEST_ANEW(test_a_client_behind_a_load_balancer_may_use_any_peer)
{
    consul_add(&consul, OTHER, 0, API("10.9.0.2"));
    (void)accepted("PUT /v1/agent/service/deregister/a");
    consul_add(&consul, HOME, SERVICE_GONE, API("10.9.0.2")); /* from before its restart */
    assert_string_equal(accepted("PUT /v1/agent/check/pass/service:a"), "5555666677778888");
    (void)accepted("PUT /v1/agent/service/deregister/a");
    consul_add(&consul, OTHER + 1, 0, API("10.9.0.2"));
    refused("PUT /v1/agent/check/pass/service:a", "", " 404 ", "at this peer");
    refused("PUT /v1/agent/service/deregister/a", "", " 404 ", "at this peer");
}

TEST_ANEW(test_a_cleanup_at_startup_spares_other_machines)
{
    consul_add(&consul, OTHER, 0, "{\"Name\":\"db\",\"Address\":\"10.9.0.2\"}");
    consul_add(&consul, OTHER, 0,
               "{\"Name\":\"db\",\"ID\":\"db:80\",\"Port\":80,\"Address\":\"10.9.0.2\"}");
    (void)accepted("PUT /v1/agent/service/deregister/web-2");
    refused("PUT /v1/agent/service/deregister/db", "", " 404 ", "peer-2");
    refused("PUT /v1/agent/service/deregister/db:80", "", " 404 ", "peer-2");
}

TEST_ANEW(test_a_client_of_the_local_agent_spares_other_machines)
{
    (void)accepted("PUT /v1/agent/service/deregister/web-2");
    consul_meet(&consul, OTHER, true); /* at an address of its own */
    refused("PUT /v1/agent/service/deregister/web-2", "", " 404 ", "peer-2");
    refused("PUT /v1/agent/service/maintenance/web-2?enable=true", "", " 404 ", "peer-2");
    (void)accepted("PUT /v1/agent/check/pass/service:web-2");
}
