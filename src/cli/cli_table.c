/* cli_table.c: rows and columns. In a pipe or a file a table is whole, for a program may read it.
 * At a terminal it is as wide as that: times become short, a column of long texts goes on below,
 * then the last columns are left out, which -o wide shows.
 *
 *   KEY               SIZE MODIFIED                       KEY               SIZE
 *   img/a-very-long-n    7 2026-12-22T03:24:32.189Z  -->  img/a-very-long-n    7
 *   ame                                                   ame
 */
#include "cli_room.h"

#include <libsmartcols/libsmartcols.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>
#include <wchar.h>

#define LONG_TEXT 24 /* characters: a column may be made as narrow as this */
#define COLUMNS_MAX 16

/* How wide the columns are, and which of them are shown. */
struct table_plan {
    size_t widths[COLUMNS_MAX];
    unsigned shown;   /* the first so many */
    unsigned wrapped; /* the column that wraps; the number of columns: none */
    char today[12];   /* the date that times go without; "": all times are whole */
};

static bool table_is_whole; /* -o wide */

void cli_table_whole(bool is_whole)
{
    table_is_whole = is_whole;
}

size_t cli_width(const char *text)
{
    wchar_t wide[256];
    size_t size = mbstowcs(wide, text, sizeof(wide) / sizeof(wide[0]));
    int width = size < sizeof(wide) / sizeof(wide[0]) ? wcswidth(wide, size) : -1;

    return width < 0 ? strlen(text) : (size_t)width;
}

size_t cli_columns(void)
{
    struct winsize size = {0};

    if (!isatty(STDOUT_FILENO))
        return 160; /* nobody breaks the lines */
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : 80;
}

/* A text of a cell. Of 2026-12-22T03:24:32.189Z it is 03:24:32Z on that day, and else the date. */
static const char *plan_text(const struct table_plan *plan, const json_t *row,
                             const struct cli_column *column, char room[32])
{
    const char *text = cli_text(row, column->member, room);
    size_t size = strlen(text);

    if (!plan->today[0] || size != 24 || text[10] != 'T' || text[size - 1] != 'Z')
        return text;
    if (strncmp(text, plan->today, 10) == 0)
        snprintf(room, 32, "%.8sZ", text + 11);
    else
        snprintf(room, 32, "%.10s", text);
    return room;
}

static size_t plan_width(const struct table_plan *plan)
{
    size_t width = plan->shown - 1;

    for (unsigned i = 0; i < plan->shown; i++)
        width += plan->widths[i];
    return width;
}

static void plan_measure(struct table_plan *plan, const json_t *rows,
                         const struct cli_column *columns, unsigned count)
{
    char room[32];
    json_t *row;
    size_t at;

    for (unsigned i = 0; i < count; i++) {
        plan->widths[i] = cli_width(columns[i].title);
        json_array_foreach (rows, at, row) {
            size_t width = cli_width(plan_text(plan, row, &columns[i], room));

            if (width > plan->widths[i])
                plan->widths[i] = width;
        }
    }
}

/* Makes the table fit into `room` characters. */
static void plan_fit(struct table_plan *plan, size_t room)
{
    unsigned widest = 0;

    for (unsigned i = 1; i < plan->shown; i++)
        if (plan->widths[i] > plan->widths[widest])
            widest = i;
    if (plan_width(plan) > room && plan->widths[widest] > LONG_TEXT) {
        size_t over = plan_width(plan) - room;

        plan->wrapped = widest;
        plan->widths[widest] =
            plan->widths[widest] > LONG_TEXT + over ? plan->widths[widest] - over : LONG_TEXT;
    }
    while (plan->shown > 2 && plan_width(plan) > room)
        plan->shown--;
}

static void plan_make(struct table_plan *plan, const json_t *rows, const struct cli_column *columns)
{
    time_t now = time(NULL);
    struct tm utc;

    plan_measure(plan, rows, columns, plan->shown);
    if (plan_width(plan) > cli_columns()) {
        (void)gmtime_r(&now, &utc);
        strftime(plan->today, sizeof(plan->today), "%Y-%m-%d", &utc);
        plan_measure(plan, rows, columns, plan->shown);
    }
    plan_fit(plan, cli_columns());
}

/* The text as lines; where it has some itself they stay in one, for nobody shall forge a row. */
static void table_wrap(struct libscols_line *line, unsigned column, const char *text, size_t width)
{
    char *folded = NULL;
    size_t size;
    FILE *out = strchr(text, '\n') ? NULL : open_memstream(&folded, &size);

    if (out) {
        cli_fold(out, text, width, 0);
        (void)fclose(out);
    }
    (void)scols_line_set_data(line, column, folded ? folded : "(multiple lines; see -o wide)");
    free(folded);
}

static void table_fill(struct libscols_table *table, const json_t *rows,
                       const struct cli_column *columns, const struct table_plan *plan)
{
    size_t at;
    json_t *row;

    json_array_foreach (rows, at, row) {
        struct libscols_line *line = scols_table_new_line(table, NULL);
        char room[32];

        for (unsigned i = 0; line && i < plan->shown; i++) {
            const char *text = plan_text(plan, row, &columns[i], room);

            if (i == plan->wrapped)
                table_wrap(line, i, text, plan->widths[i]);
            else
                scols_line_set_data(line, i, text);
            if (!columns[i].is_number && cli_color_of(text))
                scols_cell_set_color(scols_line_get_cell(line, i), cli_color_of(text));
        }
    }
}

int cli_list(const json_t *rows, const struct cli_column *columns, unsigned count, const char *none)
{
    if (json_array_size(rows) > 0)
        return cli_table(rows, columns, count);
    fprintf(stderr, "%s\n", none);
    return CLI_DONE;
}

static int table_print(const json_t *rows, const struct cli_column *columns, unsigned count,
                       bool is_first)
{
    struct libscols_table *table = scols_new_table();
    bool is_fitted = isatty(STDOUT_FILENO) && !table_is_whole && count <= COLUMNS_MAX;
    struct table_plan plan = {.shown = count, .wrapped = count};

    if (!table)
        return cli_out_of_memory();
    if (is_fitted)
        plan_make(&plan, rows, columns);
    if (is_fitted)
        scols_table_set_termwidth(table, cli_columns());
    scols_table_set_termforce(table, is_fitted ? SCOLS_TERMFORCE_AUTO : SCOLS_TERMFORCE_NEVER);
    scols_table_enable_colors(table, cli_has_color(stdout));
    scols_table_enable_noheadings(table, !is_first);
    for (unsigned i = 0; i < plan.shown; i++) {
        struct libscols_column *column = scols_table_new_column(
            table, columns[i].title, 0,
            (columns[i].is_number ? SCOLS_FL_RIGHT : 0) | (i == plan.wrapped ? SCOLS_FL_WRAP : 0));

        scols_cell_set_color(scols_column_get_header(column), "bold");
        if (i == plan.wrapped) {
            scols_column_set_wrapfunc(column, scols_wrapnl_chunksize, scols_wrapnl_nextchunk, NULL);
            scols_column_set_safechars(column, "\n");
        }
    }
    table_fill(table, rows, columns, &plan);
    scols_print_table(table);
    scols_unref_table(table);
    if (plan.shown < count && json_array_size(rows) > 0 && is_first)
        fputs("note: some columns are hidden; use `-o wide` to show them\n", stderr);
    return CLI_DONE;
}

int cli_table(const json_t *rows, const struct cli_column *columns, unsigned count)
{
    return table_print(rows, columns, count, true);
}

int cli_table_more(const json_t *rows, const struct cli_column *columns, unsigned count)
{
    return table_print(rows, columns, count, false);
}
