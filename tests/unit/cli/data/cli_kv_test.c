/* Values through the tool: bytes stay bytes, lists follow their pages, problems become exits. */
#include "cli_fixture.h"

TEST(test_put_get_delete)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "put", "app/x y", "hello", "-o", "json", "--addr", stub.addr, NULL);
    assert_true(strstr(told.out, "{\"done\":\"created app/x y"));
    assert_string_equal(told.err, "");
    tool(&told, "kv", "put", "app/x y", "hello", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "created app/x y");
    assert_string_equal(told.out, "");
    tool(&told, "kv", "get", "app/x y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "hello"); /* not a byte more */
    tool(&told, "kv", "del", "app/x y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "deleted app/x y");
    tool(&told, "kv", "get", "app/x y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    assert_string_equal(told.out, "");
    tool(&told, "kv", "del", "app/absent", "--addr", stub.addr, NULL);
    assert_has(told.err, "no such key: app/absent");
    stub_close(&stub);
}

TEST(test_put_a_file)
{
    char name[] = "/tmp/gossamer-cli-XXXXXX", at[64];
    int fd = mkstemp(name);
    struct stub stub;
    struct told told;

    assert_int_equal(write(fd, "a\0b\n", 4), 4);
    close(fd);
    stub_open(&stub);
    snprintf(at, sizeof(at), "@%s", name);
    tool(&told, "kv", "put", "app/f", at, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "kv", "get", "app/f", "--addr", stub.addr, NULL);
    assert_memory_equal(told.out, "a\0b\n", 5);
    unlink(name);
    tool(&told, "kv", "put", "app/f", at, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    assert_has(told.err, "cannot read");
    assert_has(told.err,
               "hint: @ introduces a file name"); /* who has typed the name of an account */
    stub_close(&stub);
}

/* Browsers show a picture as one. */
TEST(test_a_file_keeps_its_type)
{
    static const char *const types[][2] = {
        {"/tmp/gossamer-cli-XXXXXX.PNG", "image/png"},
        {"/tmp/gossamer-cli-XXXXXX.json", "application/json"},
        {"/tmp/gossamer-cli-XXXXXX", "application/octet-stream"}};

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        struct cli_request request = {0};
        struct buffer file;
        char at[64];

        snprintf(at, sizeof(at), "@%s", types[i][0]);
        close(mkstemps(at + 1, (int)strlen(strchr(at, 'X')) - 6));
        buffer_init(&file, 100);
        assert_true(cli_value(at, &file, &request));
        assert_string_equal(request.type, types[i][1]);
        buffer_close(&file);
        unlink(at + 1);
    }
}

/* A variable that is not set leaves no argument. */
TEST(test_empty_input_keeps_the_value)
{
    int nothing = open("/dev/null", O_RDONLY), keep = dup(STDIN_FILENO);
    struct stub stub;
    struct told told;

    stub_open(&stub);
    dup2(nothing, STDIN_FILENO);
    tool(&told, "put", "app/e", "kept", "--addr", stub.addr, NULL);
    tool(&told, "put", "app/e", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    tool(&told, "put", "app/e", "-", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_FAILURE);
    tool(&told, "get", "app/e", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "kept");
    tool(&told, "put", "app/e", "", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    dup2(keep, STDIN_FILENO);
    close(keep);
    close(nothing);
    stub_close(&stub);
}

TEST(test_problems)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "put", "app/quorum", "x", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNAVAILABLE);
    assert_has(told.err, "error: Write quorum not reached: 1 of 2 (503)");
    assert_has(told.err, "hint: repeat the command, or run it with --consistency one");
    tool(&told, "kv", "put", "app/quorum", "x", "--addr", stub.addr, "-o", "json", NULL);
    assert_has(told.out, "\"status\":503");
    tool(&told, "kv", "del", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_null(
        strstr(strstr(told.err, "expected NS/KEY") + 1, "expected NS/KEY")); /* once is enough */
    tool(&told, "kv", "get", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

TEST(test_list)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "ls", "app", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "KEY");
    assert_has(told.out, "\na");
    assert_has(told.out, "\nb"); /* of the second page, below the first one's heading */
    assert_null(strstr(strstr(told.out, "KEY") + 1, "KEY"));
    tool(&told, "kv", "ls", "app", "--limit", "1", "--addr", stub.addr, NULL);
    assert_null(strstr(told.out, "\nb"));
    assert_has(told.err, "more keys");
    tool(&told, "kv", "ls", "app", "-o", "json", "--addr", stub.addr, NULL);
    assert_memory_equal(told.out, "{\"items\":", 9);
    assert_has(told.err, "to get the following keys"); /* a script may take it for all */
    tool(&told, "kv", "ls", "app", "--limit", "0", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}

/* A shell writes its prompt behind the value; a file gets the value alone. */
TEST(test_a_value_at_a_terminal_ends_its_line)
{
    int person = posix_openpt(O_RDWR | O_NOCTTY), terminal, keep = dup(STDOUT_FILENO);
    char text[100] = "";
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "put", "app/a", "hello", "--addr", stub.addr, NULL);
    tool(&told, "kv", "get", "app/a", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "hello");
    assert_int_equal(grantpt(person) + unlockpt(person), 0);
    terminal = open(ptsname(person), O_RDWR | O_NOCTTY);
    fflush(stdout);
    dup2(terminal, STDOUT_FILENO);

    char *words[] = {"gossamer", "kv", "get", "app/a", "--addr", stub.addr, NULL};
    int code = cli_run(6, words);

    fflush(stdout);
    dup2(keep, STDOUT_FILENO);
    close(keep);
    assert_int_equal(code, CLI_DONE);
    assert_true(read(person, text, sizeof(text) - 1) > 0);
    assert_string_equal(text, "hello\r\n");
    close(terminal);
    close(person);
    stub_close(&stub);
}
