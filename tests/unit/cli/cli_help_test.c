#include "cli_fixture.h"

TEST(test_the_overview_fits_a_screen_and_names_every_command)
{
    const struct cli_command *command;
    struct told told;
    unsigned lines = 0;

    tool(&told, "help", NULL);
    for (const char *line = told.out; *line; line += strcspn(line, "\n") + 1, lines++)
        assert_true(strcspn(line, "\n") <= 80);
    assert_true(lines < 24);
    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        char word[32];

        snprintf(word, sizeof(word), " %.*s", (int)strcspn(command->words, " "), command->words);
        assert_has(strstr(told.out, "commands:"), word);
    }
}

TEST(test_topics_and_tasks_list_their_commands)
{
    struct told told;

    tool(&told, "help", "HTTPS", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "route add");
    assert_has(told.out, "cert add");
    assert_null(strstr(told.out, "kv get"));
    tool(&told, "help", "undo", NULL);
    assert_has(told.out, "restore FILE");
    tool(&told, "help", "--all", NULL);
    assert_has(told.out, "kv get NS/KEY");
}
