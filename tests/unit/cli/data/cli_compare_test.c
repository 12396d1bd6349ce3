/* Lines of two texts in pairs. */
#include "test.h"
#include "data/cli_siblings.h"

/* Writes pairs as "00= 1-  -1 ": indexes of both, and whether they are the same. */
static void expect_pairs(const char *left, const char *right, const char *shown)
{
    struct cli_lines lines[2] = {cli_lines_of(slice_text(left)), cli_lines_of(slice_text(right))};
    unsigned count;
    struct cli_pair *pairs = cli_compare(&lines[0], &lines[1], &count);
    char text[400] = "";

    for (unsigned i = 0; i < count; i++)
        snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%d%s%d", i ? " " : "",
                 pairs[i].left, pairs[i].is_same ? "=" : "/", pairs[i].right);
    assert_string_equal(text, shown);
    free(pairs);
    free(lines[0].items);
    free(lines[1].items);
}

TEST(test_pairs)
{
    expect_pairs("a\nb\nc", "a\nb\nc", "0=0 1=1 2=2");
    expect_pairs("a\nb\nc", "a\nx\nc", "0=0 1/1 2=2");
    expect_pairs("a\nc", "a\nb\nc", "0=0 -1/1 1=2");
    expect_pairs("a\nb\nc\nd\ne", "x\nb\ny\nd\nz", "0/0 1=1 2/2 3=3 4/4");
    expect_pairs("a", "", "0/-1");
    expect_pairs("", "", "");
    expect_pairs("a\na", "a", "0=0 1/-1");
}
