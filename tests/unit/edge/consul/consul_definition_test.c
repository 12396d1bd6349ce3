/* consul_definition_test.c: checks as software and configuration files describe them. */
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

static void answered(void)
{
    const char *reply = consul_done(&consul, STATUS_OK);

    assert_has(reply, "HTTP/1.1 200 ");
    assert_has(reply, "Content-Length: 0\r\n");
}

/* As configuration files write it, with several checks and weights. */
TEST(test_snake_case_and_many_checks)
{
    struct service_check check;
    struct service service = consul_registered(
        &consul,
        "{\"name\":\"db\",\"weights\":{\"passing\":7,\"warning\":2},\"checks\":["
        "{\"tcp\":\"10.0.0.1:5432\",\"interval\":\"100ms\",\"success_before_passing\":2,"
        "\"failures_before_critical\":3},"
        "{\"check_id\":\"beat\",\"name\":\"heartbeat\",\"ttl\":\"1m30s\"}]}",
        &check);
    struct reader checks = reader_over(service.checks);

    assert_int_equal(service.weight, 7);
    assert_slice(check.id, "service:db:1");
    assert_slice(check.name, "Service 'db' check");
    assert_int_equal(check.kind, CHECK_TCP);
    assert_int_equal(check.interval_ms, 1000); /* no more often */
    assert_int_equal(check.passes, 2);
    assert_int_equal(check.fails, 3);
    assert_true(service_check_next(&checks, &check) && service_check_next(&checks, &check));
    assert_int_equal(check.kind, CHECK_TTL);
    assert_slice(check.id, "beat");
    assert_slice(check.name, "heartbeat");
    assert_int_equal(check.interval_ms, 90000);
    answered();
}

TEST_FILE(setup, teardown);
