/* Several values of a key: one of them, or what somebody makes of them, takes the place of all. */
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

TEST_WITH(test_scripts_are_told, set_up, tear_down)
{
    struct told told;

    tool(&told, "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
    assert_has(told.out, " | bread\n");
    assert_has(told.err, "app/split has 2 conflicting values");
    tool(&told, "resolve", "app/split", "-o", "json", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "\"context\":\"c2\"");
    tool(&told, "resolve", "app/absent", NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
}

TEST_WITH(test_one_is_kept, set_up, tear_down)
{
    struct told told;

    tool(&told, "resolve", "app/split", "--keep", "2", "-o", "json", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "PUT /v c2 milk");
    tool(&told, "resolve", "app/mixed", "--keep", "2", "-o", "json", NULL);
    assert_has(told.out, "DELETE c3 ");
    tool(&told, "resolve", "app/split", "--keep", "3", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "there is no value \"3\"");
    tool(&told, "resolve", "app/split", "merged", "-o", "json", NULL);
    assert_has(told.out, "PUT /v c2 merged");
}

TEST_WITH(test_people_are_asked, set_up, tear_down)
{
    struct told told;

    tool_asked(&told, "1\n", "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "Which value do you want to keep? [1-2, m to merge");
    assert_has(told.err, "stored, replacing 2 values");
    tool_asked(&told, "\n", "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_CONFLICT);
}

TEST_WITH(test_an_editor_merges, set_up, tear_down)
{
    struct told told;

    setenv("VISUAL", "sed -i '/^[<=>]/d'", 1);
    tool_asked(&told, "m\n", "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_DONE);
    setenv("VISUAL", "true", 1); /* the marks are still there */
    tool_asked(&told, "m\n", "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err,
               "nothing was changed: the text still contains the conflict marker <<<<<<<");
    assert_null(strstr(told.err, "your text was saved in")); /* nobody typed any */
    tool_asked(&told, "m\n", "resolve", "app/mixed", NULL);
    assert_int_equal(told.code, CLI_USAGE);
}

TEST_WITH(test_what_was_merged_is_not_lost, set_up, tear_down)
{
    char text[32] = "";
    struct told told;
    const char *path;
    FILE *file;

    setenv("VISUAL", "sed -i '1s/^/my work /'", 1); /* and the marks are still there */
    tool_asked(&told, "m\n", "resolve", "app/split", NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    path = strstr(told.err, "your text was saved in ");
    assert_non_null(path);
    told.err[strcspn(path, "\r\n") + (size_t)(path - told.err)] = 0;
    file = fopen(path + 23, "r");
    assert_non_null(file);
    assert_non_null(fgets(text, sizeof(text), file));
    assert_has(text, "my work ");
    fclose(file);
    unlink(path + 23);
}
