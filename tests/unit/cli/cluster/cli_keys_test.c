/* The cluster's keys as people see and change them. */
#include "cli_fixture.h"

TEST(test_keys)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "keys", "list", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "key 00ab  primary\nkey cdef\n");
    assert_has(told.out, "peer-1");
    tool(&told, "keys", "add", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL); /* somebody has not acknowledged it */
    assert_has(told.out, "silent");
    tool(&told, "keys", "use", "cdef", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    tool(&told, "keys", "use", "cdef", "--force", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "keys", "remove", "cdef", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "keys", "remove", "../x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_invite)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "invite", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "gossamer_1h1\n"); /* alone, for $(gossamer invite) */
    tool(&told, "invite", "--ttl", "2d", "--uses", "5", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "gossamer_2d5\n");
    tool(&told, "invite", "--uses", "many", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_add_names_the_new_key)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){
        "POST /v1/cluster/keys ", "200 OK",
        "{\"keys\":[{\"id\":\"00ab\"},{\"id\":\"1234\"}],\"complete\":true}", NULL};
    stub_open(&stub);
    tool(&told, "keys", "add", "--addr", stub.addr, NULL);
    assert_string_equal(told.err,
                        "added key 1234; to encrypt with it, run `gossamer keys use 1234`\n");
    stub_close(&stub);
}
