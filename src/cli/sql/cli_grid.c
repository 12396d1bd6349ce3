/* cli_grid.c: prints a query result as aligned text. Unlike cli_table.c, it takes any number of
 * columns with any names, never hides one, and prints numbers and times exactly as they arrived. */
#include "cli_sql.h"

#include <stdlib.h>
#include <wchar.h>

#define GRID_MEMORY (16l << 20) /* bytes of cells; a larger table is aligned in parts */
#define GRID_GAP 2              /* spaces between columns */
#define GRID_NARROWEST 24       /* no column is truncated to less; a number always fits */
#define GRID_ELLIPSIS "..."

size_t cli_grid_fit(struct slice text, size_t *width)
{
    size_t at = 0, used = 0;

    while (at < text.size) {
        wchar_t letter = 0;
        int size = text.data[at] < 0x80
                       ? 0
                       : mbtowc(&letter, (const char *)text.data + at, text.size - at);
        size_t takes = size > 0 && wcwidth(letter) >= 0 ? (size_t)wcwidth(letter) : 1;

        if (takes > *width - used)
            break;
        used += takes;
        at += size > 0 ? (size_t)size : 1;
    }
    *width = used;
    return at;
}

static bool grid_open(struct cli_grid *grid, struct slice header)
{
    struct jsonscan scan;

    for (jsonscan_open(&scan, header, '['); jsonscan_next(&scan);)
        grid->count++;
    buffer_init(&grid->space, SQL_LINE_MAX);
    grid->columns = calloc(grid->count, sizeof(*grid->columns));
    return grid->columns;
}

int cli_grid_add(struct cli_grid *grid, struct slice array, size_t width)
{
    bool is_header = !grid->columns;
    struct jsonscan scan;

    if (!grid->cells)
        grid->cells = open_memstream(&grid->text, &grid->size);
    if (!grid->cells || (is_header && !grid_open(grid, array)))
        return cli_out_of_memory();
    (void)jsonscan_open(&scan, array, '[');
    for (size_t i = 0; jsonscan_next(&scan); i++) {
        uint8_t type = scan.value.data[0];
        struct slice text =
            type == 'n' ? slice_text("NULL") : cli_query_bytes(scan.value, &grid->space);

        if (!text.data)
            return CLI_FAILURE;
        grid->columns[i].has_text |= !is_header && (type == '"' || type == '{');
        cli_plain(grid->cells, text, false);
        fputc(0, grid->cells);
    }
    return ftell(grid->cells) > GRID_MEMORY ? cli_grid_print(grid, width) : CLI_DONE;
}

/* Limits the columns to `limit`, and returns the width of a line. */
static size_t grid_limit(struct cli_grid *grid, size_t limit)
{
    size_t total = GRID_GAP * (grid->count - 1);

    for (struct cli_grid_column *column = grid->columns; column < grid->columns + grid->count;
         column++) {
        column->shown = column->width < limit ? column->width : limit;
        total += column->shown;
    }
    return total;
}

static void grid_measure(struct cli_grid *grid, size_t width)
{
    for (size_t at = 0, i = 0; at < grid->size; i = (i + 1) % grid->count) {
        size_t used = SIZE_MAX;

        at += cli_grid_fit(slice_text(grid->text + at), &used) + 1;
        if (used > grid->columns[i].width)
            grid->columns[i].width = used;
    }
    for (size_t limit = width < GRID_NARROWEST ? GRID_NARROWEST : width;
         grid_limit(grid, limit) > width && limit > GRID_NARROWEST;)
        limit--;
}

static void grid_print_cell(struct cli_grid *grid, size_t index, const char *text, bool is_header)
{
    const struct cli_grid_column *column = &grid->columns[index];
    bool is_last = index + 1 == grid->count, is_bold = is_header && cli_has_color(stdout);
    size_t used = column->shown, size = cli_grid_fit(slice_text(text), &used);
    const char *ellipsis = text[size] ? GRID_ELLIPSIS : "";
    int padding;

    if (ellipsis[0]) {
        used = column->shown - strlen(ellipsis);
        size = cli_grid_fit(slice_text(text), &used);
        grid->is_cut = true;
    }
    padding = (int)(column->shown - used - strlen(ellipsis));
    printf("%*s%s%.*s%s%s", column->has_text ? 0 : padding, "", is_bold ? "\033[1m" : "", (int)size,
           text, ellipsis, is_bold ? "\033[0m" : "");
    if (is_last)
        putchar('\n');
    else
        printf("%*s", GRID_GAP + (column->has_text ? padding : 0), "");
}

int cli_grid_print(struct cli_grid *grid, size_t width)
{
    bool is_good;

    if (!grid->cells)
        return CLI_DONE;
    is_good = !ferror(grid->cells);
    is_good &= fclose(grid->cells) == 0;
    grid->cells = NULL;
    if (!is_good)
        return cli_fail(CLI_FAILURE, "use `-o csv` or `-o ndjson`", "out of memory");
    grid_measure(grid, width);
    for (size_t at = 0, i = 0; at < grid->size; at += strlen(grid->text + at) + 1, i++)
        grid_print_cell(grid, i % grid->count, grid->text + at,
                        !grid->has_printed && i < grid->count);
    grid->has_printed = true;
    free(grid->text);
    grid->text = NULL;
    return CLI_DONE;
}

void cli_grid_close(struct cli_grid *grid)
{
    if (grid->cells)
        (void)fclose(grid->cells);
    free(grid->text);
    free(grid->columns);
    buffer_close(&grid->space);
}
