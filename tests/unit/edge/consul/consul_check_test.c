/* consul_check_test.c: whoever looks at single checks comes to the same end as who asks for what
 * passes. */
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

/* Whoever looks at single checks comes to the same end as who asks for what passes. */
TEST(test_maintenance_and_draining)
{
    consul_add(&consul, OTHER, SERVICE_DRAINING, WEB2);
    consul_counts(&consul, "/v1/health/service/web?passing", 0);
    consul_counts(
        &consul, "/v1/health/state/critical?filter=CheckID+%3D%3D+%22_service_maintenance:web-2%22",
        1);
    consul_add(&consul, OTHER, 0, WEB2);
    consul_counts(&consul, "/v1/health/service/web?passing", 1);
}

/* Others check what a dead peer looked after; what nobody can check is critical. */
TEST(test_a_dead_peer)
{
    json_t *json;

    consul_add(&consul, OTHER, 0,
               "{\"Name\":\"api\",\"Check\":{\"TCP\":\"h:1\",\"Interval\":\"9s\","
               "\"Status\":\"passing\"}}");
    consul_meet(&consul, OTHER, false);
    json = consul_get(&consul, "/v1/health/service/api");
    assert_text(json, "0.Checks.0.Status", "passing");
    assert_text(json, "0.Checks.1.Status", "passing");
    json_decref(json);
    json = consul_get(&consul, "/v1/health/service/db");
    assert_text(json, "0.Checks.0.Status", "critical");
    assert_text(json, "0.Checks.1.CheckID", "service:db");
    assert_text(json, "0.Checks.1.Status", "critical");
    json_decref(json);
    consul_counts(&consul, "/v1/health/service/db?passing", 0);
    consul_meet(&consul, OTHER, true);
    consul_counts(&consul, "/v1/health/service/db?passing", 1);
}

TEST_FILE(setup, teardown);
