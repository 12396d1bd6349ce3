/* cli_manual_test.c: the commands and options of gossamer, as the manual lists them, are those of
 * the code. */
#include <ctype.h>
#include <ftw.h>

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

/* Tells whether `text` starts with the whole words `words`. */
static bool starts_with(const char *text, const char *words, size_t size)
{
    return strncmp(text, words, size) == 0 && !isalnum((unsigned char)text[size]) &&
           text[size] != '-';
}

/* Tells whether the text after "gossamer " names a command and only options that it accepts. The
 * name of a group of commands may appear alone. */
static bool names_command(const char *text)
{
    const struct cli_command *command;
    size_t word = strspn(text, "abcdefghijklmnopqrstuvwxyz");
    char full[256];

    for (const struct cli_alias *alias = cli_aliases; alias->word; alias++)
        if (alias->is_short && starts_with(text, alias->word, strlen(alias->word))) {
            snprintf(full, sizeof full, "%s%.200s", alias->command, text + word);
            return names_command(full);
        }
    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        const char *at = text, *end = text + strcspn(text, ";,:|&\"\n\\");
        const char *next = strstr(text, " gossamer");

        end = next && next < end ? next : end;
        if (text[word] != ' ' && starts_with(command->words, text, word))
            return true;
        if (!starts_with(text, command->words, strlen(command->words)))
            continue;
        while ((at = strstr(at, " --")) && at < end && isalpha((unsigned char)at[3])) {
            unsigned option = 0;

            at += 3;
            while (option < OPTION_COUNT &&
                   !starts_with(at, cli_options[option].name, strlen(cli_options[option].name)))
                option++;
            if (option == OPTION_COUNT || !((command->options | OPTIONS_COMMON) >> option & 1))
                return false;
        }
        return true;
    }
    return false;
}

static unsigned mentions;

/* Counts the spaces and line breaks at `text`. Under ASan, strspn would read the whole file. */
static size_t gap_at(const char *text)
{
    size_t size = 0;

    while (text[size] == ' ' || text[size] == '\\' || text[size] == '\n')
        size++;
    return size;
}

/* Checks every "gossamer ..." in a source file. */
static int check_mentions(const char *path, const struct stat *about, int kind)
{
    static char text[1 << 18];
    FILE *file = kind == FTW_F && strchr("chf", path[strlen(path) - 1]) ? fopen(path, "r") : NULL;
    size_t size, kept = 0;

    if (!file) /* only .c, .h and .def */
        return 0;
    size = fread(text, 1, sizeof text - 1, file);
    fclose(file);
    assert_int_equal(size, about->st_size);
    text[size] = 0;
    for (size_t i = 0; i < size; i++) { /* drop comments, and join strings across lines */
        size_t gap = text[i] == '"' ? gap_at(text + i + 1) : 0;
        const char *close = text[i] == ' ' || text[i] == '\n' || i == 0 ? text + i + (i > 0) : "";

        close = close[0] == '/' && close[1] == '*' ? strstr(close, "*/") : NULL;
        if (close)
            i = (size_t)(close - text) + 1;
        else if (text[i] == '"' && memchr(text + i + 1, '\n', gap) && text[i + 1 + gap] == '"')
            i += gap + 1;
        else
            text[kept++] = text[i];
    }
    text[kept] = 0;
    for (const char *at = text + 1; (at = strstr(at, "gossamer ")); at++) {
        const char *words = at + strlen("gossamer ");
        bool is_key = at - text > 5 && strncmp(at - 5, "] = \"", 5) == 0 &&
                      words[strcspn(words, " \"")] == '"'; /* the constant key of a hash */

        if (!strchr(" \"`(B", at[-1]) || !islower((unsigned char)*words) || is_key)
            continue;
        if (!names_command(words))
            fail_msg("%s names no command: %.60s", path, at);
        mentions++;
    }
    return 0;
}

TEST(test_messages_name_existing_commands)
{
    assert_true(names_command("del NS/KEY --prefix, then"));
    assert_false(names_command("keys rotate"));
    assert_false(names_command("status --force"));
    assert_int_equal(ftw("src", check_mentions, 8), 0);
    assert_int_equal(ftw("proto", check_mentions, 8), 0);
    assert_true(mentions > 100);
}
