/* A value in an editor: written back once, kept where it cannot be. */
#include "cli_fixture.h"

static struct stub stub;

FIXTURE(set_up)
{
    stub_open(&stub);
    return setenv("GOSSAMER_ADDR", stub.addr, 1);
}

FIXTURE(tear_down)
{
    stub_close(&stub);
    return unsetenv("GOSSAMER_ADDR") | unsetenv("VISUAL");
}

TEST_WITH(test_a_value_is_changed, set_up, tear_down)
{
    struct told told;

    tool(&told, "set", "app/motd", "good morning", NULL);
    setenv("VISUAL", "sed -i '$s/morning/day/;$a\\'", 1); /* it ends the last line */
    tool(&told, "edit", "app/motd", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.err, "stored\n");
    tool(&told, "get", "app/motd", NULL);
    assert_string_equal(told.out, "good day");
    setenv("VISUAL", "true", 1);
    tool(&told, "edit", "app/motd", NULL);
    assert_string_equal(told.err, "nothing was changed\n");
}

TEST_WITH(test_a_key_that_may_be_a_file_is_not_edited, set_up, tear_down)
{
    struct told result;

    tool(&result, "set", "app/unsure", "old", NULL);
    setenv("VISUAL", "sed -i s/old/new/", 1);
    tool(&result, "edit", "app/unsure", NULL);
    assert_int_not_equal(result.code, CLI_DONE);
    tool(&result, "get", "app/unsure", NULL);
    assert_string_equal(result.out, "old");
}

TEST_WITH(test_a_failure_keeps_the_text, set_up, tear_down)
{
    struct told told;
    const char *path;

    tool(&told, "set", "app/motd", "good morning", NULL);
    setenv("VISUAL", "false", 1);
    tool(&told, "edit", "app/motd", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    path = strstr(told.err, "your text was saved in ");
    assert_non_null(path);
    told.err[strlen(told.err) - 1] = 0;
    assert_int_equal(unlink(path + 23), 0);
}

/* A script gets an answer, not an editor that waits for keys. */
TEST_WITH(test_an_editor_needs_a_terminal, set_up, tear_down)
{
    static const char *const editors[] = {"", "vi", "/usr/bin/vim -n", "nano"};
    struct told told;

    tool(&told, "set", "app/motd", "good morning", NULL);
    for (size_t i = 0; i < sizeof(editors) / sizeof(editors[0]); i++) {
        setenv("VISUAL", editors[i], 1);
        unsetenv("EDITOR");
        tool(&told, "edit", "app/motd", NULL);
        assert_int_equal(told.code, CLI_USAGE);
        assert_has(told.err, "the editor needs a terminal");
        assert_null(strstr(told.err, "your text was saved in"));
    }
}
