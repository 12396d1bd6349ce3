#include "cli_fixture.h"

/* Returns the command that a line names, and its first argument. */
static const char *found(const char *line)
{
    static struct cli cli;
    static char words[64], text[96];
    char *rest = words;

    cli = (struct cli){0};
    snprintf(words, sizeof(words), "%s", line);
    while (rest)
        cli.arguments[cli.argument_count++] = strsep(&rest, " ");
    assert_int_equal(cli_command_find(&cli), CLI_DONE);
    snprintf(text, sizeof(text), "%s:%s", cli.command ? cli.command->words : "",
             cli.argument_count ? cli.arguments[0] : "");
    return text;
}

TEST(test_every_noun_lists_and_removes_with_the_same_verbs)
{
    static const char *const cases[][2] = {{"kv list a", "kv ls:a"},
                                           {"kv rm a/b", "kv del:a/b"},
                                           {"kv del a/b", "kv del:a/b"},
                                           {"tokens ls", "token list:"},
                                           {"token rm ci", "token revoke:ci"},
                                           {"s3 keys del K", "s3 key rm:K"},
                                           {"s3 key ls", "s3 key list:"},
                                           {"indexes list", "index ls:"},
                                           {"namespace set a b=c", "namespaces set:a"},
                                           {"routes remove a", "route rm:a"},
                                           {"route ls", "routes:"},
                                           {"routes list", "routes:"},
                                           {"service ls web", "services:web"},
                                           {"services del a", "service remove:a"},
                                           {"cron ls", "cron list:"},
                                           {"cron remove a/b", "cron rm:a/b"},
                                           {"lock ls a", "locks:a"},
                                           {"jobs ls", "jobs:"},
                                           {"jobs pause a", "jobs pause:a"},
                                           {"key rm 1", "keys remove:1"},
                                           /* These have always been names. */
                                           {"services list", "services:list"},
                                           {"locks ls", "locks:ls"},
                                           {"services add", "services:add"},
                                           {"kv revoke a/b", ":kv"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_string_equal(found(cases[i][0]), cases[i][1]);
}
