/* Settings of namespaces. */
#include "cli_fixture.h"

TEST(test_settings)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "namespaces", "list", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "lww");
    tool(&told, "namespaces", "show", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "12h");
    /* What is not named stays: the stub accepts the whole only. */
    tool(&told, "namespaces", "set", "app", "consistency=one", "conflict=default", "--addr",
         stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "namespaces", "set", "app", "nonsense", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "namespaces", "del", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    stub_close(&stub);
}

/* It has keys, and was said not to be there. */
TEST(test_a_namespace_that_sets_nothing_has_the_defaults)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "namespaces", "show", "plain", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "\nplain ");
    assert_has(told.out, " siblings ");
    assert_has(told.err, "these are the defaults");
    tool(&told, "namespaces", "show", "plain", "-o", "json", "--addr", stub.addr, NULL);
    assert_string_equal(told.out,
                        "{\"namespace\":\"plain\",\"conflict\":\"siblings\",\"set\":[]}\n");
    stub_close(&stub);
}

/* As the page at /ui/ shows them, however many keys there are. */
TEST(test_peers_count)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    setenv("GOSSAMER_TOKEN", "counts", 1);
    tool(&told, "namespaces", "list", "--all", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, " 1234 56789\n");
    assert_has(told.err, "still count");
    tool(&told, "namespaces", "list", "--addr", stub.addr, NULL);
    assert_has(told.out, "\napp ");
    assert_null(strstr(told.out, "56789"));
    tool(&told, "namespaces", "list", "--all", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"bytes\":56789");
    unsetenv("GOSSAMER_TOKEN");
    stub_close(&stub);
}

/* A PUT would succeed, and undo what was changed at the other peers. */
TEST(test_set_fails_without_a_majority)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){"PATCH /v1/namespaces/", "503 Failed",
                                           "{\"type\":\"/problems/quorum-unreachable\"}", NULL};
    stub_open(&stub);
    tool(&told, "namespaces", "set", "app", "ttl=1h", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNAVAILABLE);
    stub_close(&stub);
}

TEST(test_a_ttl_on_the_defaults_is_confirmed)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){"PATCH /v1/namespaces/", "200 OK", "{}", NULL};
    stub_open(&stub);
    tool_asked(&told, "n\n", "namespaces", "set", "_default", "ttl=1h", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "Redis keys");
    tool(&told, "namespaces", "set", "_default", "ttl=1h", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "every namespace without a ttl");
    tool(&told, "namespaces", "set", "_default", "ttl=1h", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "namespaces", "set", "_default", "ttl=none", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "namespaces", "set", "app", "ttl=1h", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    stub_close(&stub);
}
