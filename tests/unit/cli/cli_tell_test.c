/* Exit codes, cells of tables, files. */
#include <errno.h>

#include "cli_fixture.h"

TEST(test_exits)
{
    assert_int_equal(cli_exit_of_status(204), CLI_DONE);
    assert_int_equal(cli_exit_of_status(400), CLI_USAGE);
    assert_int_equal(cli_exit_of_status(401), CLI_REFUSED);
    assert_int_equal(cli_exit_of_status(404), CLI_NOT_FOUND);
    assert_int_equal(cli_exit_of_status(412), CLI_CONFLICT);
    assert_int_equal(cli_exit_of_status(500), CLI_FAILURE);
    assert_int_equal(cli_exit_of_status(503), CLI_UNAVAILABLE);
}

TEST(test_cells)
{
    json_t *object = json_loads("{\"s\":\"x\",\"e\":\"\",\"i\":-3,\"r\":1.5,\"t\":true,"
                                "\"n\":null}",
                                0, NULL);
    char room[32];

    assert_string_equal(cli_text(object, "s", room), "x");
    assert_string_equal(cli_text(object, "e", room), "-");
    assert_string_equal(cli_text(object, "i", room), "-3");
    assert_string_equal(cli_text(object, "r", room), "1.50");
    assert_string_equal(cli_text(object, "t", room), "yes");
    assert_string_equal(cli_text(object, "n", room), "-");
    assert_string_equal(cli_text(object, "absent", room), "-");
    json_decref(object);
}

TEST(test_files_are_bounded)
{
    char name[] = "/tmp/gossamer-cli-XXXXXX";
    int fd = mkstemp(name);
    struct buffer small, large;

    assert_int_equal(write(fd, "0123456789", 10), 10);
    close(fd);
    buffer_init(&large, 11);
    assert_true(cli_read_file(name, &large));
    assert_int_equal(large.size, 10);
    buffer_init(&small, 5);
    assert_false(cli_read_file(name, &small));
    buffer_close(&large);
    buffer_close(&small);
    unlink(name);
}

/* What the API calls a route is a command here. */
TEST(test_hints_name_commands)
{
    char room[CLI_SAY_MAX];

    assert_string_equal(cli_say("ask another peer, or wait: GET /v1/jobs", room),
                        "ask another peer, or wait: gossamer jobs");
    assert_string_equal(cli_say("DELETE /v1/self/block", room), "gossamer unblock");
    assert_string_equal(cli_say("restart it", room), "restart it");
    assert_null(cli_say(NULL, room));
}

/* gossamer lock asks it to tell a missing program from one that cannot run. */
TEST(test_telling_keeps_errno)
{
    errno = ENOENT;
    (void)cli_fail(CLI_FAILURE, NULL, "so it is");
    assert_int_equal(errno, ENOENT);
}

/* What the API advises to who speaks HTTP. */
TEST(test_hints_are_commands)
{
    char room[CLI_SAY_MAX];

    assert_string_equal(
        cli_say("a PUT with the body `{}` resets the namespace's other settings and keeps its keys "
                "and replicas",
                room),
        "`gossamer namespaces set NS ttl=default` resets one setting and keeps the keys");
}

/* After a crash `gossamer ls` showed times that were still to come. */
TEST(test_a_stamp_from_the_future_is_now)
{
    static const struct {
        int ahead_s;
        bool is_kept;
    } cases[] = {{-5, true}, {8, false}, {3600, true}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        time_t before = time(NULL), at = before + cases[i].ahead_s;
        char text[32], now[32];
        json_t *item;

        strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S.123Z", gmtime(&at));
        strftime(now, sizeof(now), "%Y-%m-%dT%H:%M:%S", gmtime(&before));
        item = json_pack("{s:s}", "modified", text);
        cli_past(item, "modified");
        cli_past(item, "none");
        if (cases[i].is_kept)
            assert_string_equal(json_string_value(json_object_get(item, "modified")), text);
        else
            assert_true(strcmp(json_string_value(json_object_get(item, "modified")), text) < 0 &&
                        strcmp(json_string_value(json_object_get(item, "modified")), now) > 0);
        json_decref(item);
    }
}

TEST(test_hints_for_common_mistakes)
{
    struct stub stub;
    struct told told;

    stub_override = (struct stub_override){"GET /v1/members", "404 Not Found",
                                           "no route matches n1; add one", NULL};
    stub_open(&stub);
    tool(&told, "members", "--addr", stub.addr, NULL);
    assert_has(told.err, "is the proxy of a peer, not its API");
    stub_close(&stub);
    stub_override =
        (struct stub_override){"GET /v1/kv/a/b", "400 Bad", "{\"title\":\"Bad\"}", NULL};
    stub_open(&stub);
    tool(&told, "get", "a/b", "--consistency", "strong", "--addr", stub.addr, NULL);
    assert_has(told.err, "conflict=strong");
    tool(&told, "set", "app/x", "1", "--addr", stub.addr, NULL);
    assert_has(told.err, "created app/x (via peer-1)\n");
    tool(&told, "set", "app/y", "1", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "created app/y (peer-1;edge)");
    stub_close(&stub);
    tool(&told, "get", "greeting", NULL);
    assert_has(told.err, "hint: for example: gossamer kv get");
    tool(&told, "token", "create", NULL);
    assert_has(told.err, "are: list, add, revoke, off\n");
    tool(&told, "get", NULL);
    assert_has(told.err, "missing arguments");
}
