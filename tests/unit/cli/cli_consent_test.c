/* Questions before what cannot be undone: at a terminal, and only there. */
#include "cli_fixture.h"

TEST(test_deleting_many)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool_asked(&told, "n\n", "kv", "del", "app/img/", "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err,
               "This will delete more than 1 keys with the prefix app/img/, starting with a.");
    assert_has(told.err, "nothing was changed");
    tool_asked(&told, "n\n", "kv", "del", "app", "--prefix", "--addr", stub.addr, NULL);
    assert_has(told.err, "keys, the whole namespace app,");
    tool_asked(&told, "y\n", "kv", "del", "app/img/", "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "deleted 1234 keys");
    stub_close(&stub);
}

/* One wrong word in a script emptied a namespace. */
TEST(test_a_script_needs_yes_to_delete_many)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "del", "app/img/", "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "nothing was changed");
    assert_has(told.err, "--yes");
    tool(&told, "del", "app/img/", "--prefix", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "deleted 1234 keys");
    stub_close(&stub);
}

/* Keys that most of their owners take along are lost. */
TEST(test_a_script_needs_yes_to_give_most_up)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "forget", "peer-6~9cdc5739", "--force", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "nothing was changed");
    tool(&told, "forget", "peer-6~9cdc5739", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    stub_close(&stub);
}

TEST(test_no_spelling_avoids_yes)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "del", "app/img/", "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "kv", "rm", "app/img/", "--prefix", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "backups", "off", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "--yes");
    stub_close(&stub);
}

TEST(test_yes_and_scripts_are_not_asked)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool_asked(&told, "n\n", "leave", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "leave", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_null(strstr(told.err, "Continue?"));
    stub_close(&stub);
}

TEST(test_leaving_and_forgetting)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool_asked(&told, "\n", "leave", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "peer-1 will hand over its 7 keys and stop.");
    tool_asked(&told, "no\n", "forget", "peer-6~9cdc5739", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "peer-6 is dead and holds a replica of 5 of 8 partitions");
    tool_asked(&told, "yes\n", "forget", "peer-6~9cdc5739", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    stub_close(&stub);
}

TEST(test_what_locks_others_out)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool_asked(&told, "n\n", "keys", "remove", "cdef", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "only key cdef will be locked out");
    tool_asked(&told, "n\n", "token", "revoke", "ci", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    tool(&told, "token", "revoke", "ci", "--addr", stub.addr, NULL); /* a script, by name */
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "token", "revoke", "nobody", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "there is no token \"nobody\"");
    stub_close(&stub);
}

/* Both values would go without a word. */
TEST(test_replacing_several_values)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "put", "app/twins", "x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "warning: this write replaced 2 concurrent values");
    tool(&told, "kv", "put", "app/twins", "x", "--context", "both", "--addr", stub.addr, NULL);
    assert_null(strstr(told.err, "warning"));
    tool_asked(&told, "n\n", "kv", "put", "app/twins", "x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "app/twins has 2 conflicting values");
    tool_asked(&told, "y\n", "kv", "put", "app/twins", "x", "--addr", stub.addr, NULL);
    assert_has(told.err, "replaced app/twins"); /* those that were seen */
    stub_close(&stub);
}
