/* API tokens as people see, make and revoke them. */
#include "cli_fixture.h"

TEST(test_tokens)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "token", "list", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "00000000000000ab");
    assert_has(told.out, "read,write");
    tool(&told, "token", "add", "ci", "read,write", "app/x", "--ttl", "1h", "--addr", stub.addr,
         NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "gos_1\n"); /* alone, for a script */
    assert_has(told.err, "00000000000000ab");
    tool(&told, "token", "add", "ci", "read", "app/*", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "gossamer token add ci read app/\n");
    tool(&told, "token", "revoke", "00000000000000ab", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "token", "revoke", "../x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_a_reused_name_is_noted)
{
    struct stub stub;
    struct told told;

    stub_override =
        (struct stub_override){"POST /v1/tokens ", "201 Created",
                               "{\"id\":\"00000000000000cd\",\"token\":\"gos_2\"}", NULL};
    stub_open(&stub);
    tool(&told, "token", "add", "ci", "read", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "token 00000000000000ab has the same name");
    tool(&told, "token", "add", "other", "read", "--addr", stub.addr, NULL);
    assert_null(strstr(told.err, "same name"));
    stub_close(&stub);
}
