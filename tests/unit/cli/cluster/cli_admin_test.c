/* Commands that change the peer. */
#include "cli_fixture.h"

TEST(test_bodies)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "join", "x:1", "y:2", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "block", "p1,,p2", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "unblock", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "leave", "-o", "json", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "{\"state\":\"leaving\"}\n");
    stub_close(&stub);
}

TEST(test_raw_requests)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "curl", "/version", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "{\"version\":\"9\"}\n");
    tool(&told, "curl", "/v1/kv/app/z", "-X", "PUT", "-d", "v", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "curl", "/locked", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_REFUSED);
    assert_has(told.out, "No token");
    tool(&told, "curl", "version", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_settings)
{
    static const char changed[] = "a.b has changed\nc.d will change at the next restart\n";
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "config", "reload", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, changed);
    tool(&told, "config", "log-level", "debug", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, changed);
    assert_string_equal(told.err, "problem: e.f\n");
    assert_int_equal(told.code, CLI_PARTIAL);
    tool(&told, "config", "log-level", "a&b", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_join_does_not_claim_success)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "join", "x:1", "y:2", "--addr", stub.addr, NULL);
    assert_has(told.err, "not joined yet");
    tool(&told, "unblock", "--addr", stub.addr, NULL);
    assert_has(told.err, "no peers are blocked");
    tool(&told, "unblock", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "{\"done\":\"done\",");
    stub_close(&stub);
}
