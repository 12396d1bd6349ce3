/* What moves the cursor or gives the terminal an order is shown as its number. */
#include "cli_fixture.h"

static void expect_plain(const char *text, size_t size, bool has_lines, const char *shown)
{
    char room[200] = "";
    FILE *out = fmemopen(room, sizeof(room), "w");

    cli_plain(out, slice_of(text, size), has_lines);
    fclose(out);
    assert_string_equal(room, shown);
}
#define EXPECT(text, has_lines, shown) expect_plain(text, sizeof(text) - 1, has_lines, shown)

TEST(test_text_stays_text)
{
    EXPECT("caf\xC3\xA9 \xE2\x82\xAC \xF0\x9F\x98\x80", false, "café € 😀");
    EXPECT("", false, "");
}

TEST(test_orders_become_numbers)
{
    EXPECT("a\033[2Jb", false, "a\\x1B[2Jb");
    EXPECT("a\rb\0c\x7F", false, "a\\x0Db\\x00c\\x7F");
    EXPECT("a\xC2\x9B"
           "2Jb",
           false, "a\\xC2\\x9B2Jb"); /* C1 */
    EXPECT("a\xE2\x80\xAE"
           "b",
           false, "a\\xE2\\x80\\xAEb"); /* turns the line around */
}

TEST(test_what_is_no_utf8_becomes_numbers)
{
    EXPECT("\xFF\xC3", false, "\\xFF\\xC3");
    EXPECT("\xC0\x80", false, "\\xC0\\x80");          /* a longer zero */
    EXPECT("\xED\xA0\x80", false, "\\xED\\xA0\\x80"); /* half of a pair */
    EXPECT("\xF4\x90\x80\x80", false, "\\xF4\\x90\\x80\\x80");
    EXPECT("\xC3z", false, "\\xC3z");
}

TEST(test_lines)
{
    EXPECT("a\n\tb", true, "a\n\tb");
    EXPECT("a\n\tb", false, "a\\n\\x09b");
}

TEST(test_size)
{
    assert_int_equal(cli_plain_size(slice_text("ab\tc")), 2);
    assert_int_equal(cli_plain_size(slice_text("ab")), 2);
}
