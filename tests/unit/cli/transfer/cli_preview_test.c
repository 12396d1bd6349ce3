/* The table that a dry run of an import prints. */
#include "cli_preview.h"

TEST(test_empty_values_and_outer_spaces_are_visible)
{
    struct told told;

    PREVIEW(&told, "key,n\na,\nb ,-\n", "--output=table");
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "a    \"\"\n\"b \" -\n");
}
