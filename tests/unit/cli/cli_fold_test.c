/* Lines end where words do. */
#include <locale.h>
#include <sys/ioctl.h>

#include "cli_fixture.h"

static const char *folded(const char *text, size_t columns, unsigned indent)
{
    static char room[400];
    FILE *out = fmemopen(room, sizeof(room), "w");

    memset(room, 0, sizeof(room));
    cli_fold(out, text, columns, indent);
    fclose(out);
    return room;
}

TEST(test_words_stay_whole)
{
    assert_string_equal(folded("one two three\n", 13, 0), "one two three\n");
    assert_string_equal(folded("one two three\n", 12, 0), "one two\nthree\n");
    assert_string_equal(folded("keys  one two three", 12, 6), "keys  one\n      two\n      three");
    assert_string_equal(folded("abcdefgh ij", 4, 0), "abcd\nefgh\nij");
    assert_string_equal(folded("a\n\nb", 4, 2), "a\n\nb");
    assert_string_equal(folded("abc", 2, 9), "ab\n         c"); /* it always gets on */
}

/* Bytes are not characters, and half of one is none. */
TEST(test_characters_are_counted)
{
    (void)setlocale(LC_CTYPE, "C.UTF-8");
    assert_string_equal(folded("\xc3\xbc\xc3\xbc\xc3\xbc x", 3, 0), "\xc3\xbc\xc3\xbc\xc3\xbc\nx");
    assert_string_equal(folded("\xff\xff", 4, 0), "\xff\n\xff");
}

/* What stands behind a gap goes on below itself; a pipe gets lines as long as they are. */
TEST(test_a_terminal_gets_columns)
{
    struct winsize size = {.ws_row = 24, .ws_col = 20};
    int person = posix_openpt(O_RDWR | O_NOCTTY), out = dup(1), terminal;
    char text[200] = "";
    struct told told;

    assert_int_equal(grantpt(person) + unlockpt(person), 0);
    terminal = open(ptsname(person), O_RDWR | O_NOCTTY);
    assert_int_equal(ioctl(terminal, TIOCSWINSZ, &size), 0);
    fflush(stdout);
    dup2(terminal, 1);
    cli_print("  --%s  how %s it lives\n", "ttl", "long");
    fflush(stdout);
    dup2(out, 1);
    close(terminal); /* the output may arrive in parts, and then reading fails with EIO */
    for (ssize_t got = 1; got > 0;)
        got = read(person, text + strlen(text), sizeof(text) - 1 - strlen(text));
    assert_string_equal(text, "  --ttl  how long it\r\n         lives\r\n");
    close(person);
    close(out);
    tool(&told, "help", "lock", NULL);
    assert_has(told.out, "--wait TIME                      how long to wait for the lock");
}
