/* cli_manual_test.c: the commands and options of gossamer, as the manual lists them, are those of
 * the code. */
#include <ctype.h>

#include "cli_fixture.h"
#include "page.h"

TEST(test_commands)
{
    const struct cli_command *command;
    struct page page;

    page_begin(&page, "docs/reference/commands.md", "| Command | Description | Options |");
    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        char words[128], options[512] = "";

        snprintf(words, sizeof words, "`%s%s%s`", command->words, command->arguments[0] ? " " : "",
                 command->arguments);
        for (unsigned at = 0; at < OPTION_COUNT; at++)
            if (command->options >> at & 1)
                snprintf(options + strlen(options), sizeof options - strlen(options), "%s`--%s`",
                         options[0] ? " " : "", cli_options[at].name);
        page_row(&page, words, command->summary, options, NULL);
    }
    page_end(&page);
}

TEST(test_options)
{
    struct page page;

    page_begin(&page, "docs/reference/commands.md", "| Option | Description |");
    for (unsigned at = 0; at < OPTION_COUNT; at++) {
        const struct cli_option_row *option = &cli_options[at];
        char words[80], letter[8] = "";

        if (option->letter)
            snprintf(letter, sizeof letter, "-%c, ", option->letter);
        snprintf(words, sizeof words, "`%s--%s%s%s`", letter, option->name,
                 option->value ? " " : "", option->value ? option->value : "");
        page_row(&page, words, option->help, NULL);
    }
    page_end(&page);
}

static void page_facts(const char *head, const struct cli_fact *facts)
{
    struct page page;
    char name[40];

    page_begin(&page, "docs/reference/commands.md", head);
    for (; facts->name; facts++) {
        snprintf(name, sizeof name, isupper((unsigned char)facts->name[0]) ? "`%s`" : "%s",
                 facts->name);
        page_row(&page, name, facts->text, NULL);
    }
    page_end(&page);
}

TEST(test_facts)
{
    page_facts("| Exit code of `gossamer` | Meaning |", cli_exits);
    page_facts("| Variable | Description |", cli_variables);
}

TEST(test_manual_page)
{
    static struct told told;

    unsetenv("SOURCE_DATE_EPOCH");
    tool(&told, "help", "--man", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_memory_equal(told.out, ".TH GOSSAMER 1 \"\" ", 18);
    setenv("SOURCE_DATE_EPOCH", "86400", 1);
    tool(&told, "help", "--man", NULL);
    unsetenv("SOURCE_DATE_EPOCH");
    assert_has(told.out, ".TH GOSSAMER 1 \"1970-01-02\" ");
    assert_has(told.out, "\n\\fBkv get\\fR \\fINS/KEY\\fR\n");
    assert_has(told.out, "\n\\fB\\-h\\fR, \\fB\\-\\-help\\fR\n");
}

TEST(test_help)
{
    struct told told;

    tool(&told, "help", "get", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "usage: gossamer kv get NS/KEY");
    tool(&told, "help", "jobs", "pause", NULL);
    assert_has(told.out, "usage: gossamer jobs pause ID");
    tool(&told, "help", "kv", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "kv import FILE");
    tool(&told, "help", "-o", "json", NULL);
    assert_has(told.out, "{\"command\":\"kv get\",\"arguments\":\"NS/KEY\",");
    tool(&told, "help", "statsu", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "did you mean \"gossamer status\"?");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commands), cmocka_unit_test(test_options),
        cmocka_unit_test(test_facts),    cmocka_unit_test(test_manual_page),
        cmocka_unit_test(test_help),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
