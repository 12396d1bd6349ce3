/* Colours are for terminals, and for who did not refuse them. */
#include "cli_fixture.h"

FIXTURE(set_up)
{
    return unsetenv("NO_COLOR") | setenv("TERM", "xterm", 1);
}

/* What cli_paint writes to a terminal, or into a pipe. */
static void expect_painted(bool is_terminal, const char *color, const char *text, const char *shown)
{
    int person = posix_openpt(O_RDWR | O_NOCTTY), ends[2];
    char room[100] = "";
    FILE *out;

    assert_int_equal(grantpt(person) + unlockpt(person) + pipe(ends), 0);
    out = fdopen(is_terminal ? open(ptsname(person), O_RDWR | O_NOCTTY) : ends[1], "w");
    cli_paint(out, color, text);
    fflush(out);
    assert_true(read(is_terminal ? person : ends[0], room, sizeof(room) - 1) > 0);
    assert_string_equal(room, shown);
    fclose(out);
    close(person);
    close(ends[0]);
    if (is_terminal)
        close(ends[1]);
}

TEST_WITH(test_a_terminal_has_colours, set_up, NULL)
{
    expect_painted(true, "red", "dead", "\033[31mdead\033[0m");
    expect_painted(true, NULL, "so", "so");
    expect_painted(true, "green", "a\033[2J", "\033[32ma\\x1B[2J\033[0m");
}

TEST_WITH(test_a_pipe_has_none, set_up, NULL)
{
    expect_painted(false, "red", "dead", "dead");
}

TEST_WITH(test_they_can_be_refused, set_up, NULL)
{
    setenv("NO_COLOR", "1", 1);
    expect_painted(true, "red", "dead", "dead");
    setenv("NO_COLOR", "", 1); /* says nothing */
    expect_painted(true, "red", "dead", "\033[31mdead\033[0m");
    setenv("TERM", "dumb", 1);
    expect_painted(true, "red", "dead", "dead");
}

TEST_WITH(test_states, set_up, NULL)
{
    assert_string_equal(cli_color_of("alive"), "green");
    assert_string_equal(cli_color_of("suspect"), "yellow");
    assert_string_equal(cli_color_of("dead"), "red");
    assert_null(cli_color_of("peer-1"));
}
