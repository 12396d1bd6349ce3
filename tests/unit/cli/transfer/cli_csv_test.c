/* Rows and cells of separated text; which character separates. */
#include "cli_fixture.h"

#include "transfer/cli_import.h"

static struct cli_csv csv;

/* All rows, cells in brackets, or the trouble. */
static const char *rows(const char *text, char separator)
{
    static char room[500];
    size_t size = 0;

    memset(room, 0, sizeof(room));
    memset(&csv, 0, sizeof(csv));
    if (cli_csv_open(&csv, slice_text(text), separator))
        while (cli_csv_next(&csv)) {
            size += (size_t)snprintf(room + size, 500 - size, "%u", csv.line);
            for (unsigned i = 0; i < csv.count; i++)
                size += (size_t)snprintf(room + size, 500 - size, "[%.*s]",
                                         (int)cli_csv_cell(&csv, i).size,
                                         (const char *)cli_csv_cell(&csv, i).data);
        }
    if (csv.trouble)
        snprintf(room, sizeof(room), "%u: %s", csv.line, csv.trouble);
    cli_csv_close(&csv);
    return room;
}

TEST(test_rows)
{
    assert_string_equal(rows("a,b\nc,\n", ','), "1[a][b]2[c][]");
    assert_string_equal(rows("a,b\r\nc,d\re,f", ','), "1[a][b]2[c][d]3[e][f]");
    assert_string_equal(rows("\"a,\"\"b\"\"\r\nc\",d\ne,f\n", ','), "1[a,\"b\"\r\nc][d]3[e][f]");
    assert_string_equal(rows("5\" pipe, 3\n", ','), "1[5\" pipe][3]");
    assert_string_equal(rows("a,b\nc, d\n", ','), "1[a][b]2[c][ d]"); /* spaces are text */
    assert_string_equal(rows("a, b\nc, \"d, e\"\n", ','), "1[a][b]2[c][d, e]"); /* as typed */
    assert_string_equal(rows("a,b\n,\n\n  \nc,d", ','), "1[a][b]5[c][d]");
    assert_string_equal(rows("", ','), "");
}

TEST(test_troubles)
{
    assert_string_equal(rows("a,b\nc,\"d\ne,f\n", ','),
                        "2: a quoted field starts here and is never closed");
    assert_string_equal(rows("a,\"b\"c\n", ','), "1: unexpected text after a closing quote");
}

TEST(test_separators)
{
    assert_string_equal(rows("a;b\n1,5;2\n", 0), "1[a][b]2[1,5][2]");
    assert_string_equal(rows("sep=;\na;b,c\n", 0), "2[a][b,c]");
    assert_string_equal(rows("a|b|c\n", 0), "1[a][b][c]");
    assert_string_equal(rows("\"a;b\";\"c\"\n", 0), "1[a;b][c]");
    assert_string_equal(rows("a, b;c\nd;e\n", 0), "1[a, b][c]2[d][e]"); /* parts all alike */
    assert_string_equal(rows("a;1,5\nb;2,5\n", 0),
                        "1: cannot detect the delimiter, because several characters would fit");
}
