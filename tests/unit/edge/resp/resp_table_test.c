/* resp_table_test.c: the table of commands is in order, and each command is found. */
#include "resp_client.h"
#include "resp/resp.h"

TEST(test_names_ascend_and_are_found)
{
    const struct resp_command *command, *before = NULL;
    char upper[32];

    for (size_t i = 0; (command = resp_command_at(i)); before = command, i++) {
        assert_true(!before || strcmp(before->name, command->name) < 0);
        for (size_t c = 0; c <= strlen(command->name); c++)
            upper[c] = (char)(command->name[c] >= 'a' ? command->name[c] - 32 : command->name[c]);
        assert_ptr_equal(resp_command_find(slice_text(command->name)), command);
        assert_ptr_equal(resp_command_find(slice_text(upper)), command);
        assert_null(resp_command_find(slice_of(command->name, 1)));
        assert_true(command->width > 0 || command->join == JOIN_ONE);
        assert_true(command->summary[0] != 0);
    }
    assert_null(resp_command_find(slice_text("")));
    assert_null(resp_command_find(slice_text("shutdown")));
}

TEST(test_unknown_and_misused_commands)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "SHUTDOWN"));
    redis_hears(&client, "-ERR unknown command 'SHUTDOWN', with args beginning with: \r\n");
    assert_false(redis_ask(&client, "shut a~b \n"));
    redis_hears(&client, "-ERR unknown command 'shut', with args beginning with: 'a b' '?' \r\n");
    assert_false(redis_ask(&client, "GET"));
    redis_hears(&client, "-ERR wrong number of arguments for 'get' command\r\n");
    assert_false(redis_ask(&client, "GET a b"));
    redis_hears(&client, "-ERR wrong number of arguments for 'get' command\r\n");
    client_close(&client);
}

/* However long its arguments are, the client hears of the first of them, and no more. */
TEST(test_an_unknown_command_with_much_behind_it)
{
    struct client client;
    char text[2048];
    const char *told;

    redis_open(&client);
    for (size_t size = 1; size < 400; size++) {
        memset(text, 'a', sizeof text);
        for (size_t at = size; at < sizeof text - 1; at += size + 1)
            text[at] = ' ';
        text[sizeof text - 1] = 0;
        assert_false(redis_ask(&client, text));
        told = client_take(&client);
        assert_memory_equal(told, "-ERR unknown command 'a", 23);
        assert_non_null(strstr(told, "' \r\n"));
        assert_true(strlen(told) < 300);
    }
    client_close(&client);
}

TEST(test_what_a_client_learns_of_commands)
{
    struct client client;

    redis_open(&client);
    assert_false(redis_ask(&client, "COMMAND INFO get nonsense"));
    redis_hears(&client, "*2\r\n*10\r\n$3\r\nget\r\n:2\r\n*1\r\n+readonly\r\n:1\r\n:1\r\n:1\r\n"
                         "*0\r\n*0\r\n*0\r\n*0\r\n$-1\r\n");
    assert_false(redis_ask(&client, "COMMAND LIST FILTERBY PATTERN xre*"));
    redis_hears(&client, "*3\r\n$5\r\nxread\r\n$10\r\nxreadgroup\r\n$9\r\nxrevrange\r\n");
    assert_false(redis_ask(&client, "COMMAND LIST"));
    assert_non_null(strstr(client_take(&client), "\r\n$3\r\nget\r\n"));
    assert_false(redis_ask(&client, "COMMAND LIST FILTERBY"));
    redis_hears(&client, "-ERR syntax error\r\n");
    client_close(&client);
}

TEST(test_key_positions)
{
    static const char *const rows[][2] = {
        {"COMMAND INFO xgroup", ":2\r\n:2\r\n:1\r\n"},
        {"COMMAND INFO lmove", ":1\r\n:2\r\n:1\r\n"},
        {"COMMAND INFO move", ":1\r\n:1\r\n:1\r\n"},
        {"COMMAND INFO blpop", ":1\r\n:-2\r\n:1\r\n"},
        {"COMMAND INFO bitop", ":2\r\n:-1\r\n:1\r\n"},
        {"COMMAND INFO mset", ":1\r\n:-1\r\n:2\r\n"},
        {"COMMAND INFO msetnx", ":1\r\n:-1\r\n:2\r\n"},
        {"COMMAND INFO zdiff", ":0\r\n:0\r\n:0\r\n"},
    };
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_false(redis_ask(&client, rows[i][0]));
        assert_has(client_take(&client), rows[i][1]);
    }
    client_close(&client);
}
