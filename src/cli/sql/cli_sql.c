/* cli_sql.c: `gossamer sql` and its output formats. JSON and CSV are written row by row. If a query
 * fails midway, the array of `-o json` stays open, so that no parser accepts it. */
#include "cli_sql.h"

#include <unistd.h>

#include "transfer/cli_import.h"

#define STATEMENT_MAX (8u << 20) /* bytes from standard input */

struct sql_output {
    bool is_terminal;
    bool is_array;        /* -o json */
    size_t width;         /* that a table may take */
    unsigned long rows;   /* received so far */
    struct cli_grid grid; /* for a table */
    struct buffer names;  /* for JSON: an array of unique column names */
    struct buffer space;  /* for decoding a cell */
};

static int sql_table(void *context, struct slice array, bool is_header)
{
    struct sql_output *output = context;

    output->rows += !is_header;
    return cli_grid_add(&output->grid, array, output->width);
}

static int sql_csv(void *context, struct slice array, bool is_header)
{
    struct sql_output *output = context;
    struct jsonscan scan;
    size_t count = 0;

    (void)is_header;
    for (jsonscan_open(&scan, array, '['); jsonscan_next(&scan); count++) {
        bool is_text = scan.value.data[0] == '"';
        struct slice cell = is_text ? cli_query_bytes(scan.value, &output->space) : scan.value;

        if (!cell.data)
            return CLI_FAILURE;
        if (count > 0)
            putchar(',');
        if (scan.value.data[0] != 'n')
            cli_cell_print(cell, is_text ? CELL_TEXT : CELL_JSON, output->is_terminal);
    }
    puts(count == 1 && scan.value.data[0] == 'n' ? "\"\"" : ""); /* readers skip an empty line */
    return CLI_DONE;
}

/* Keeps the column names. A repeated name gets a suffix, as in SQLite: a, a:1, a:2. */
static int sql_names(struct sql_output *output, struct slice header)
{
    struct buffer *names = &output->names;
    json_auto_t *seen = json_object();
    struct jsonscan scan;
    bool is_good = true;

    for (jsonscan_open(&scan, header, '['); is_good && jsonscan_next(&scan);) {
        size_t start = names->size + 1, end = names->size + scan.value.size;
        char suffix[16];

        is_good = buffer_append(names, names->size ? "," : "[", 1) &&
                  buffer_append(names, scan.value.data, scan.value.size);
        for (unsigned i = 1;
             is_good && json_object_getn(seen, (char *)names->data + start, names->size - start);
             i++) {
            names->size = end;
            is_good =
                buffer_append(names, suffix, (size_t)snprintf(suffix, sizeof(suffix), ":%u\"", i));
        }
        is_good = is_good && json_object_setn_new_nocheck(seen, (char *)names->data + start,
                                                          names->size - start, json_true()) == 0;
    }
    return is_good && buffer_append(names, "]", 1) ? CLI_DONE : cli_out_of_memory();
}

static int sql_json(void *context, struct slice array, bool is_header)
{
    struct sql_output *output = context;
    struct jsonscan names, cells;

    if (is_header)
        return sql_names(output, array);
    if (output->is_array)
        fputs(output->rows++ ? ",\n" : "[", stdout);
    (void)jsonscan_open(&names, buffer_slice(&output->names), '[');
    (void)jsonscan_open(&cells, array, '[');
    for (char before = '{'; jsonscan_next(&names) && jsonscan_next(&cells); before = ',')
        printf("%c%.*s:%.*s", before, (int)names.value.size, (const char *)names.value.data,
               (int)cells.value.size, (const char *)cells.value.data);
    fputs(output->is_array ? "}" : "}\n", stdout);
    return CLI_DONE;
}

static int sql_finish(void *context)
{
    struct sql_output *output = context;
    int code = cli_grid_print(&output->grid, output->width);

    if (output->is_array)
        puts(output->rows ? "]" : "[]");
    (void)fflush(stdout);
    if (code == CLI_DONE && output->grid.has_printed && output->is_terminal)
        fprintf(stderr, "(%lu row%s)\n", output->rows, output->rows == 1 ? "" : "s");
    if (output->grid.is_cut)
        fputs("note: long values are truncated; use `-o wide` to show them\n", stderr);
    return code;
}

/* cli_sql_run runs a statement (NULL: --map and --reduce) and prints the result as -o requires. */
static int cli_sql_run(const struct cli *cli, const char *sql)
{
    const char *format = cli->options[OPTION_OUTPUT] ? cli->options[OPTION_OUTPUT] : "table";
    struct sql_output output = {.is_terminal = isatty(STDOUT_FILENO), .is_array = cli->is_json};
    struct cli_query query = {
        .sql = sql, .take = sql_table, .finish = sql_finish, .taker = &output};
    int code;

    if (strcmp(format, "csv") == 0)
        query.take = sql_csv;
    else if (cli->is_json || strcmp(format, "ndjson") == 0)
        query.take = sql_json;
    query.prints_rows = query.take != sql_table;
    output.width = output.is_terminal && !cli->is_wide ? cli_columns() : SIZE_MAX;
    buffer_init(&output.names, SQL_LINE_MAX);
    buffer_init(&output.space, SQL_LINE_MAX);
    code = cli_query_run(cli, &query);
    cli_grid_close(&output.grid);
    buffer_close(&output.names);
    buffer_close(&output.space);
    return code;
}

static int sql_from_input(const struct cli *cli)
{
    buffer_auto input = {.max = STATEMENT_MAX};
    struct slice text;
    int code = CLI_FAILURE;

    if (cli_read_file("-", &input) && buffer_append(&input, "", 1)) {
        text = slice_of(input.data, input.size - 1);
        (void)cli_encoding_mark(&text);
        if (!text_is_utf8(text) || strlen((const char *)text.data) != text.size)
            code = cli_fail(CLI_USAGE, "save the statement as UTF-8",
                            "standard input is not UTF-8 text");
        else if (strspn((const char *)text.data, " \t\r\n") == text.size)
            code = cli_fail(CLI_USAGE, cli->command->example,
                            "there is no statement on standard input");
        else
            code = cli_sql_run(cli, (const char *)text.data);
    }
    return code;
}

int cli_sql(struct cli *cli)
{
    const char *params = cli->options[OPTION_PARAMS], *sql = cli->arguments[0];
    const char *map = cli->options[OPTION_MAP], *reduce = cli->options[OPTION_REDUCE];

    if (params && !cli_is_container(slice_text(params)))
        return cli_fail(CLI_USAGE,
                        "use '[30, \"Oslo\"]' for ?, or '{\"city\": \"Oslo\"}' for :city",
                        "--params is not a JSON array or object: %s", params);
    if ((reduce && !map) || (map && sql))
        return cli_fail(CLI_USAGE, NULL,
                        "specify either a statement, or --map with an optional --reduce");
    if (cli_time_option(cli) != CLI_DONE)
        return CLI_USAGE;
    if (map || (sql && strcmp(sql, "-") != 0))
        return cli_sql_run(cli, sql);
    return !sql && isatty(STDIN_FILENO) ? cli_prompt(cli, cli_sql_run) : sql_from_input(cli);
}
