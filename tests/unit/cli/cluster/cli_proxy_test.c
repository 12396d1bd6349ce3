/* Routes of the proxy. */
#include "cli_fixture.h"

static struct stub stub;

FIXTURE(setup)
{
    stub_open(&stub);
    return 0;
}

FIXTURE(teardown)
{
    stub_close(&stub);
    return 0;
}

TEST(test_a_route_is_called_like_its_host_and_path)
{
    struct told told;

    tool(&told, "route", "add", "shop.example", "shop", "--path", "/api/", "--policy", "latency",
         "--sticky", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "route shop.example-api is active");
    tool(&told, "route", "add", "--tcp", "5432", "postgres", "--addr", stub.addr, NULL);
    assert_has(
        told.err,
        "route tcp-5432 is active on every reachable peer that has the port in proxy.tcp_ports");
    assert_has(told.err, "warning: postgres has no instance");
    assert_has(told.err, "warning: this peer will not open port 5432");
    tool(&told, "route", "add", "--tcp", "5431", "postgres", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_null(strstr(told.err, "will not open"));
    tool(&told, "route", "add", "postgres", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "route", "add", "b\303\274cher.example", "shop", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "the host of a route must be ASCII");
    tool(&told, "route", "add", "*", "shop", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "route", "add", "b", "b", "--path", "/*", "--key", "X", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "route", "add", "b", "b", "--key", "X", "--addr", stub.addr, NULL);
    assert_has(told.err, "warning: --key");
    tool(&told, "route", "remove", "any", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "route", "rm", "any", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
}

TEST(test_a_route_replaces_no_other_one)
{
    struct told told;

    tool(&told, "route", "add", "A", "a", "--path", "/b", "--addr", stub.addr, NULL);
    assert_has(told.err, "route a-b is active");
    tool(&told, "route", "add", "a-b", "b", "--addr", stub.addr, NULL);
    assert_has(told.err, "route a-b-2 is active");
}

TEST(test_routes_are_a_table)
{
    struct told told;

    tool(&told, "routes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "shop.example");
    assert_null(strstr(told.out, "100/s"));
    tool(&told, "route", "ls", "-o", "wide", "--addr", stub.addr, NULL);
    assert_has(told.out, "100/s");
    tool(&told, "routes", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "{\"routes\":");
}

TEST_FILE(setup, teardown);
