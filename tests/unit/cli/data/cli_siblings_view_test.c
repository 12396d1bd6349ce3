/* Values side by side, and with marks for an editor. */
#include "cli_fixture.h"
#include "data/cli_siblings.h"

static struct cli_siblings two(const char *left, const char *right)
{
    struct cli_siblings siblings = {.count = 2};

    siblings.items[0] = (struct cli_sibling){.text = slice_text(left), .is_text = true};
    siblings.items[1] = (struct cli_sibling){.text = slice_text(right), .is_text = true};
    return siblings;
}

static void expect_marked(const struct cli_siblings *siblings, const char *text)
{
    struct buffer into;

    buffer_init(&into, 1000);
    assert_true(cli_siblings_mark(siblings, &into));
    assert_int_equal(into.size, strlen(text));
    assert_memory_equal(into.data, text, into.size);
    buffer_close(&into);
}

TEST(test_marks)
{
    struct cli_siblings siblings = two("a\nb\nz", "a\nc\nd\nz");

    expect_marked(&siblings, "a\n<<<<<<< 1\nb\n=======\nc\nd\n>>>>>>> 2\nz\n");
    siblings.items[1].is_text = false;
    siblings.items[1].is_deleted = true;
    expect_marked(&siblings, "<<<<<<< 1: , 5 bytes\na\nb\nz\n<<<<<<< 2: deleted \n>>>>>>>\n");
}

TEST(test_orders_to_the_terminal_are_shown)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "resolve", "app/mixed", "--addr", stub.addr, NULL);
    assert_has(told.out, "1: , 3 bytes, image/png\n2: deleted \n3: , 4 bytes\n\\x1B[2J\n");
    stub_close(&stub);
}
