/* Tables fit the terminal by truncating text, never numbers. */
#include <locale.h>

#include "cli_fixture.h"
#include "sql/cli_sql.h"

TEST(test_long_text_is_truncated)
{
    struct cli_grid grid = {0};
    FILE *file = tmpfile();
    int out = dup(1), code;
    char text[200];

    assert_non_null(setlocale(LC_CTYPE, "C.UTF-8"));
    fflush(stdout);
    dup2(fileno(file), 1);
    code = cli_grid_add(&grid, slice_text("[\"a\",\"b\"]"), 30);
    code |= cli_grid_add(
        &grid, slice_text("[\"一二三四五六七八九十一二三\",-1.2345678901234567e-100]"), 30);
    code |= cli_grid_print(&grid, 30);
    fflush(stdout);
    dup2(out, 1);
    close(out);
    told_read(file, text, sizeof(text));
    assert_int_equal(code, CLI_DONE);
    assert_string_equal(text, "a                                                b\n"
                              "一二三四五六七八九十...   -1.2345678901234567e-100\n");
    assert_true(grid.is_cut);
    cli_grid_close(&grid);
}
