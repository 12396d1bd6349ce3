/* Services and their instances. */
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

TEST(test_the_table_says_what_is_wrong)
{
    struct told told;

    tool(&told, "services", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "10.0.0.1:80");
    assert_has(told.out, "a,b");
    assert_has(told.out, "http: HTTP/1.1 500 Oh");
    tool(&told, "services", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"changed\":7");
    tool(&told, "services", "remote", "--addr", stub.addr, NULL);
    assert_has(told.err, "another cell did not answer");
}

TEST(test_an_instance_is_registered_with_its_checks)
{
    struct told told;

    tool(&told, "service", "add", "web", "--port", "80", "--tags", "a,b", "--http-check", "/health",
         "--tcp-check", "--ttl-check", "9s", "--interval", "5s", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "web-80 is registered");
    assert_has(told.err, "health check result: critical: http: HTTP/1.1 500 Oh");
    tool(&told, "service", "add", "slow", "--port", "80", "--tcp-check", "--addr", stub.addr, NULL);
    assert_has(told.err, "no health check result yet; see `gossamer services slow`");
    tool(&told, "service", "add", "again", "--id", "web-80", "--http-check", "/", "--addr",
         stub.addr, NULL);
    assert_has(told.err,
               "health check result: passing"); /* and not what they said of the old path */
    tool(&told, "service", "add", "slow", "--port", "80", "--tcp-check", "--no-wait", "--addr",
         stub.addr, NULL);
    assert_null(strstr(told.err, "health check"));
    tool(&told, "service", "add", "web", "--id", "one", "--port", "80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "add", "b\303\274cher", "--port", "80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "specify one with --id");
    tool(&told, "service", "add", "", "--port", "80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
}

TEST(test_an_outage_gets_a_warning)
{
    struct told told;

    tool(&told, "service", "drain", "main", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "warning: no healthy instance of db is left");
    tool(&told, "service", "maintenance", "main", "--addr", stub.addr, NULL);
    assert_has(told.err, "warning: no healthy instance of db is left");
    tool(&told, "service", "remove", "main", "--addr", stub.addr, NULL); /* it has no route */
    assert_string_equal(told.err, "removed\n");
    tool(&told, "service", "maintenance", "master", "--addr", stub.addr, NULL);
    assert_has(told.err, "with the tag master is left, so writes to the route a-b fail");
    assert_null(strstr(told.err, "left to receive requests"));
    tool(&told, "service", "resume", "main", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "gets no requests until it is healthy: tcp: refused");
    assert_null(strstr(told.err, "can receive"));
}

TEST(test_an_id_is_enough_to_change_an_instance)
{
    struct told told;

    tool(&told, "service", "drain", "web-80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "drain", "web-80", "--timeout", "4s", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL);
    assert_has(told.err, "continues to drain");
    tool(&told, "service", "drain", "web-80", "--timeout", "3s", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL);
    assert_has(told.err, "may still send requests to the instance: far");
    tool(&told, "service", "resume", "web-80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "maintenance", "web-80@peer-2", "--reason", "new disk", "--addr",
         stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "beat", "web-80", "warning", "--reason", "slow", "--addr", stub.addr,
         NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "remove", "web-80", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "remove", "web-81", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    assert_has(told.err, "`gossamer services` lists all");
    tool(&told, "service", "remove", "web", "--addr", stub.addr, NULL);
    assert_has(told.err, "its instances are web-80");
    tool(&told, "service", "beat", "web-80", "fine", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
}

TEST(test_of_two_instances_the_peer_says_which)
{
    struct told told;

    tool(&told, "service", "remove", "d", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    assert_has(told.err, "ID@PEER");
    tool(&told, "service", "remove", "d@peer-1", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "remove", "d@peer-2", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "remove", "e", "--addr", stub.addr, NULL); /* the peer refuses */
    assert_int_equal(told.code, CLI_CONFLICT);
    assert_has(told.err, "ID@PEER");
    assert_null(strstr(told.err, "?peer="));
}

TEST_FILE(setup, teardown);

TEST(test_an_address_that_the_proxy_refuses_gets_a_warning)
{
    static const char *const addresses[] = {"10.0.0.128", "10.0.0.127", "10.1.0.1", "127.0.0.2",
                                            "db.example"};
    struct stub strict;
    struct told told;

    stub_override = (struct stub_override){
        "GET /v1/config", "200 OK",
        "{\"settings\":{\"services.check_networks\":{\"value\":[\"10.0.0.0/25\",\"10.1.0.1\"]}}}",
        NULL};
    stub_open(&strict);
    for (unsigned i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        tool(&told, "service", "add", "again", "--id", "web-80", "--port", "80", "--address",
             addresses[i], "--no-wait", "--addr", strict.addr, NULL);
        assert_int_equal(told.code, CLI_DONE);
        assert_int_equal(strstr(told.err, "will not connect to") != NULL, i == 0);
    }
    stub_close(&strict);
}
