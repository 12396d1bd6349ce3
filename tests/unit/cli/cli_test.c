/* The table of commands: every one has an example, and its help begins with it. */
#include "cli_fixture.h"

TEST(test_every_help_begins_with_an_example)
{
    const struct cli_command *command;
    struct told told;

    for (unsigned i = 0; (command = cli_command_at(i)); i++) {
        char words[64], *rest = words, *first, *second;

        snprintf(words, sizeof(words), "%s", command->words);
        first = strsep(&rest, " ");
        second = strsep(&rest, " ");
        tool(&told, "--help", first, second, rest, NULL);
        assert_int_equal(told.code, CLI_DONE);
        assert_memory_equal(told.out, "example: ", 9);
        assert_has(told.out, command->example);
        assert_has(told.out, "--addr");
        assert_true(command->arguments_min <= command->arguments_max);
    }
    assert_null(cli_command_at(10000));
    tool(&told, "help", NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, NULL);
    assert_int_equal(told.code, CLI_USAGE);
}

/* Runs the tool with `out` as its standard output, which it closes. */
static int run_into(int out, struct told *told, char *argv[])
{
    FILE *err = tmpfile();
    int keep[2] = {dup(1), dup(2)}, argc = 0, code;

    while (argv[argc])
        argc++;
    fflush(stdout);
    dup2(out, 1);
    dup2(fileno(err), 2);
    close(out);
    code = cli_run(argc, argv);
    fflush(stdout);
    clearerr(stdout);
    dup2(keep[0], 1);
    dup2(keep[1], 2);
    close(keep[0]);
    close(keep[1]);
    told_read(err, told->err, sizeof(told->err));
    return code;
}

/* `gossamer ls app | head` said that it cannot write the result. */
TEST(test_a_pipe_that_nobody_reads_is_no_error)
{
    char *commands[][6] = {
        {"gossamer", "ls", "app"},         {"gossamer", "ls", "app", "-o", "json"},
        {"gossamer", "get", "app/liar"},   {"gossamer", "rtt", "-o", "json"},
        {"gossamer", "watch", "app/img/"}, {"gossamer", "completion", "bash"}};
    struct stub stub;
    struct told told;

    stub_open(&stub);
    assert_int_equal(setenv("GOSSAMER_ADDR", stub.addr, 1), 0);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        int ends[2];

        assert_int_equal(pipe(ends), 0);
        close(ends[0]);
        assert_int_equal(run_into(ends[1], &told, commands[i]), CLI_DONE);
        assert_null(strstr(told.err, "error"));
        assert_int_equal(run_into(open("/dev/full", O_WRONLY), &told, commands[i]), CLI_FAILURE);
        assert_has(told.err, "cannot write the result: No space left");
    }
    unsetenv("GOSSAMER_ADDR");
    stub_close(&stub);
}
