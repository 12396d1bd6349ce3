/* Tables are whole for programs, and fit where somebody sits. */
#include <sys/ioctl.h>

#include "cli_fixture.h"

static const char long_key[] =
    "[{\"key\":\"a-key-that-is-much-longer-than-the-others-are\",\"size\":7,"
    "\"state\":\"dead\",\"more\":\"12345678901234567890\"}]";

static const char long_text[] = "[{\"key\":\"2001-02-03T04:05:06.789Z\",\"size\":7,\"state\":"
                                "\"settings of a namespace changed, "
                                "name hash 4\"}]";
static const char *rows = long_key;

/* A table as a terminal of `columns` shows it; 0: a pipe. */
static const char *shown(unsigned short columns)
{
    static const struct cli_column titles[] = {{"KEY", "key", false},
                                               {"SIZE", "size", true},
                                               {"STATE", "state", false},
                                               {"MORE", "more", false}};
    struct winsize size = {.ws_row = 24, .ws_col = columns};
    static char text[2000];
    int person = posix_openpt(O_RDWR | O_NOCTTY), out = dup(1), err = dup(2), ends[2], to;
    json_t *list = json_loads(rows, 0, NULL);
    size_t had = 0;
    ssize_t got;

    assert_int_equal(grantpt(person) + unlockpt(person) + pipe(ends), 0);
    to = columns ? open(ptsname(person), O_RDWR | O_NOCTTY) : ends[1];
    if (columns)
        assert_int_equal(ioctl(to, TIOCSWINSZ, &size), 0);
    fflush(stdout);
    dup2(to, 1);
    dup2(to, 2);
    assert_int_equal(cli_table(list, titles, 4), CLI_DONE);
    fflush(stdout);
    dup2(out, 1);
    dup2(err, 2);
    close(to); /* so that reading ends */
    while ((got = read(columns ? person : ends[0], text + had, sizeof(text) - 1 - had)) > 0)
        had += (size_t)got;
    text[had] = 0;
    for (int *fd = (int[]){person, out, err, ends[0], columns ? ends[1] : -1, -1}; *fd >= 0; fd++)
        close(*fd);
    json_decref(list);
    return text;
}

FIXTURE(set_up)
{
    cli_table_whole(false);
    return setenv("TERM", "dumb", 1) | unsetenv("COLUMNS");
}

/* Programs read nothing, people read that there is nothing. */
TEST(test_an_empty_list)
{
    static const struct cli_column titles[] = {{"KEY", "key", false}};
    json_t *none = json_array();
    FILE *kept = tmpfile();
    int err = dup(2);
    char text[40] = "";

    fflush(stderr);
    dup2(fileno(kept), 2);
    assert_int_equal(cli_list(none, titles, 1, "there is none"), CLI_DONE);
    fflush(stderr);
    dup2(err, 2);
    rewind(kept);
    assert_non_null(fgets(text, sizeof(text), kept));
    assert_string_equal(text, "there is none\n");
    fclose(kept);
    close(err);
    json_decref(none);
}

TEST_WITH(test_a_pipe_gets_everything, set_up, NULL)
{
    assert_has(shown(0), "a-key-that-is-much-longer-than-the-others-are    7 dead  1234567890");
}

TEST_WITH(test_a_long_text_goes_on_below, set_up, NULL)
{
    const char *text = shown(60);

    assert_has(text, "MORE");
    assert_null(strstr(text, "a-key-that-is-much-longer-than-the-others-are"));
    assert_null(strstr(text, "columns are hidden"));
}

/* "settings of a namespace chang", and "ed" below it. */
TEST_WITH(test_words_stay_whole, set_up, NULL)
{
    const char *text;

    rows = long_text;
    text = shown(45);
    assert_has(text, "2001-02-03    7 settings of a namespace");
    assert_has(text, "changed, name hash 4");
    assert_has(shown(0),
               "2001-02-03T04:05:06.789Z    7 settings of a namespace changed, name hash 4");
    rows = long_key;
}

TEST_WITH(test_the_last_columns_are_left_out, set_up, NULL)
{
    const char *text = shown(40);

    assert_has(text, "STATE");
    assert_null(strstr(text, "MORE"));
    assert_has(text, "note: some columns are hidden; use `-o wide`");
}

TEST_WITH(test_wide_is_whole, set_up, NULL)
{
    cli_table_whole(true);
    assert_has(shown(40), "a-key-that-is-much-longer-than-the-others-are    7 dead  1234567890");
}
