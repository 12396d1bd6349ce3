/* cli_sheet.c: which column of a table is the key, which the value, and whether the first row names
 * them.
 *
 *   header   --header says so; a column that --key or --value names, or one called "key", shows it;
 *            else it is asked for: a name too many and a record too few are both wrong
 *   key      --row-numbers, else the columns in --key, else the column "key", else the first one
 *   value    --value, else the other one of two, else the whole row as a JSON object
 *
 * Without --types or --numbers, cells stay text: 007, 1.50 and =A1 are stored unchanged. SQL reads
 * plain decimals as numbers, so a missing number becomes null. The apostrophe that protects a
 * formula, as in '=A1, is removed (cli_cell.c). */
#include "cli_sheet.h"

#include <limits.h>
#include <stdlib.h>
#include <strings.h>

#include "bounds.h"
#include "hash.h"

#define HEADER_ROWS_MAX 10 /* rows above a named header: titles, notes */
struct slice cli_sheet_trim(struct slice text)
{
    while (text.size > 0 && text.data[0] == ' ')
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && text.data[text.size - 1] == ' ')
        text.size--;
    return text;
}

struct slice cli_sheet_next_item(struct slice *list)
{
    return cli_sheet_trim(text_split(list, ','));
}

bool cli_sheet_is_key(const struct sheet *sheet, unsigned column)
{
    for (unsigned i = 0; i < sheet->key_count; i++)
        if (sheet->keys[i] == column)
            return true;
    return false;
}

struct slice cli_sheet_cell(struct sheet *sheet, unsigned column)
{
    struct slice cell = cli_csv_cell(&sheet->csv, column), text = cli_cell_text(cell, CELL_TEXT);

    if (text.size == cell.size || sheet->source->cli->options[OPTION_VERBATIM])
        return cell;
    if (!sheet->has_unescaped)
        fprintf(stderr,
                "note: removing the apostrophe before text that looks like a formula, first on "
                "line %u; use --verbatim to keep it\n",
                sheet->csv.line);
    sheet->has_unescaped = true;
    return text;
}

/* Returns the column of this row whose cell is `name`, or else differs from it only in case. */
static unsigned sheet_find(struct sheet *sheet, struct slice name)
{
    unsigned found = COLUMN_NONE;

    for (unsigned i = 0; i < sheet->csv.count; i++) {
        struct slice cell = cli_sheet_trim(cli_sheet_cell(sheet, i));

        if (slice_equal(cell, name))
            return i;
        if (found == COLUMN_NONE && cell.size == name.size && cell.size > 0 &&
            strncasecmp((const char *)cell.data, (const char *)name.data, cell.size) == 0)
            found = i;
    }
    return found;
}

/* The cells of this row, for a message. */
static const char *sheet_row(const struct sheet *sheet, char room[120])
{
    size_t size = 0;

    room[0] = 0;
    for (unsigned i = 0; i < sheet->csv.count && size < 100; i++) {
        struct slice cell = cli_csv_cell(&sheet->csv, i);

        size += (size_t)snprintf(room + size, 120 - size, "%s%.*s", i ? " | " : "",
                                 (int)(cell.size < 30 ? cell.size : 30), (const char *)cell.data);
        size = size < 119 ? size : 119;
    }
    return room;
}

/* A column by its number, for tables without names. */
static bool sheet_number(struct slice text, unsigned max, unsigned *column)
{
    unsigned long number;
    char digits[12];

    snprintf(digits, sizeof(digits), "%.*s", (int)text.size, (const char *)text.data);
    if (text.size >= sizeof(digits) || !cli_number(digits, max, &number) || number == 0)
        return false;
    *column = (unsigned)number - 1;
    return true;
}

int cli_sheet_column(struct sheet *sheet, struct slice text, unsigned *column)
{
    char room[120];

    *column = sheet->has_header ? sheet_find(sheet, text) : COLUMN_NONE;
    if (*column < sheet->columns || sheet_number(text, sheet->columns, column))
        return CLI_DONE;
    return cli_source_fail(
        sheet->source, sheet->csv.line,
        "specify a column by its name in the header or by its number, starting at 1",
        "there is no column \"%.*s\" in: %s", (int)text.size, (const char *)text.data,
        sheet_row(sheet, room));
}

/* Goes on to the row that has a column of that name: tables have titles above. If there is none,
 * back to the first row. */
static bool sheet_seek(struct sheet *sheet, struct slice name)
{
    struct cli_csv *csv = &sheet->csv;
    uint32_t line = csv->line;
    char separator = csv->separator;

    for (unsigned row = 0; row < HEADER_ROWS_MAX; row++) {
        if (sheet_find(sheet, name) != COLUMN_NONE) {
            if (csv->line != line)
                fprintf(stderr,
                        "note: using line %u of %s as the header and skipping the lines above it\n",
                        csv->line, sheet->source->name);
            return true;
        }
        if (!cli_csv_next(csv))
            break;
    }
    cli_csv_close(csv);
    (void)cli_csv_open(csv, sheet->source->text, separator);
    (void)cli_csv_next(csv);
    return false;
}

static int sheet_header(struct sheet *sheet)
{
    const char *const *options = sheet->source->cli->options;
    const char *header = options[OPTION_HEADER];
    struct slice key = options[OPTION_KEY] ? slice_text(options[OPTION_KEY]) : SLICE_NONE;
    struct slice names[3] = {0};
    bool is_named = header != NULL;
    enum cli_column_type type;
    unsigned column;
    char room[120];

    if (header && strcmp(header, "no") == 0)
        return CLI_DONE;
    sheet->has_header = true;
    if (key.size > 0 && sheet_seek(sheet, key))
        return CLI_DONE;
    if (key.size > 0)
        names[0] = cli_sheet_next_item(&key);
    if (options[OPTION_VALUE])
        names[1] = slice_text(options[OPTION_VALUE]);
    for (struct slice list = options[OPTION_TYPES] ? slice_text(options[OPTION_TYPES]) : SLICE_NONE;
         list.data && names[2].size == 0;)
        names[2] = cli_sheet_next_type(&list, &type);
    for (unsigned i = 0; i < 3; i++) {
        bool is_name = names[i].size > 0 && !sheet_number(names[i], UINT_MAX, &column);

        if ((is_name || (i == 1 && names[i].size > 0)) && sheet_seek(sheet, names[i]))
            return CLI_DONE;
        is_named |= is_name;
    }
    if (is_named || sheet_find(sheet, slice_text("key")) != COLUMN_NONE)
        return CLI_DONE;
    return cli_source_fail(
        sheet->source, sheet->csv.line,
        options[OPTION_ROW_NUMBERS]
            ? "specify `--header yes` or `--header no`, or name any column with `--types "
              "NAME=TYPE`, which also skips title lines; `--dry-run` previews the result"
            : "specify `--header yes` or `--header no`, or name the key column with `--key NAME`, "
              "which also skips title lines; `--dry-run` previews the result",
        "cannot tell whether this line is a header or a record: %s", sheet_row(sheet, room));
}

/* Keeps the names, each once: they become members of an object. */
static int sheet_names(struct sheet *sheet)
{
    for (unsigned i = 0; sheet->has_header && i < sheet->columns; i++) {
        struct slice name = cli_sheet_trim(cli_sheet_cell(sheet, i));

        sheet->names[i] = cli_records_keep(&sheet->source->records, name);
        for (unsigned j = 0; sheet->value == COLUMN_NONE && name.size > 0 && j < i; j++)
            if (slice_equal(sheet->names[j], name))
                return cli_source_fail(
                    sheet->source, sheet->csv.line,
                    "rename one of the two columns, or store a single column with --value N",
                    "columns %u and %u are both named \"%.*s\"", j + 1, i + 1, (int)name.size,
                    (const char *)name.data);
    }
    return CLI_DONE;
}

/* A column whose name is all of --key takes precedence over a list of columns. */
static int sheet_keys(struct sheet *sheet)
{
    const char *const *options = sheet->source->cli->options;
    struct slice list = slice_text(options[OPTION_KEY] ? options[OPTION_KEY] : "key");
    unsigned named = sheet->has_header ? sheet_find(sheet, list) : COLUMN_NONE;
    int code = CLI_DONE;

    if (options[OPTION_ROW_NUMBERS])
        return options[OPTION_KEY] ? cli_fail(CLI_USAGE, NULL, "give either --key or --row-numbers")
                                   : CLI_DONE;
    if (named != COLUMN_NONE || !options[OPTION_KEY]) {
        sheet->keys[sheet->key_count++] = named == COLUMN_NONE ? 0 : named;
        return CLI_DONE;
    }
    while (code == CLI_DONE && list.data) {
        if (sheet->key_count == KEY_COLUMNS_MAX)
            return cli_fail(CLI_USAGE, NULL, "--key takes at most %d columns", KEY_COLUMNS_MAX);
        code =
            cli_sheet_column(sheet, cli_sheet_next_item(&list), &sheet->keys[sheet->key_count++]);
    }
    return code;
}

static int sheet_columns(struct sheet *sheet)
{
    const char *const *options = sheet->source->cli->options;
    const char *value = options[OPTION_VALUE];
    int code;

    sheet->columns = sheet->csv.count;
    while (sheet->has_header && sheet->columns > 1 &&
           cli_csv_cell(&sheet->csv, sheet->columns - 1).size == 0)
        sheet->columns--; /* spreadsheets save empty columns, too */
    if ((code = sheet_keys(sheet)) != CLI_DONE)
        return code;
    if (options[OPTION_TYPES] && (value || !sheet->has_header))
        return cli_fail(CLI_USAGE, NULL,
                        "--types applies to rows that are stored as JSON objects, so it needs a "
                        "header and no --value");
    if (value)
        return cli_sheet_column(sheet, slice_text(value), &sheet->value);
    sheet->value = COLUMN_NONE;
    if (sheet->columns == 2 && sheet->key_count == 1 && !options[OPTION_TYPES])
        sheet->value = 1 - sheet->keys[0];
    if (sheet->columns == 1 && sheet->key_count > 0)
        return cli_source_fail(sheet->source, sheet->csv.line,
                               "specify the column delimiter with --delimiter",
                               "found only one column, so there are no values");
    if (sheet->columns == 1 && !sheet->has_header)
        sheet->value = 0;
    if (sheet->value == COLUMN_NONE && !sheet->has_header)
        return cli_source_fail(sheet->source, sheet->csv.line, "specify --value N, starting at 1",
                               "cannot tell which of the %u columns is the value", sheet->columns);
    return CLI_DONE;
}

/* Whether a cell is the row number that pandas writes in an unnamed first column. */
static bool sheet_is_row_number(const struct sheet *sheet, unsigned column)
{
    char number[12];

    snprintf(number, sizeof(number), "%u", sheet->source->records.count);
    return column == 0 && slice_equal(cli_csv_cell(&sheet->csv, 0), slice_text(number));
}

/* Many programs write TSV without quoting. A stray quote then joins several rows into one cell. */
static int sheet_check_joined_rows(struct sheet *sheet)
{
    bool is_doubtful = sheet->csv.separator == '\t' && !sheet->source->cli->options[OPTION_FORMAT];

    for (unsigned i = 0; is_doubtful && i < sheet->csv.count; i++) {
        struct slice cell = cli_csv_cell(&sheet->csv, i);

        if (cell.size > 0 && memchr(cell.data, '\t', cell.size) && cli_lines(cell) > 0)
            return cli_source_fail(
                sheet->source, sheet->csv.line,
                "if they are separate records, quote that cell; otherwise pass --format tsv",
                "a cell starts with a quote, which would join the lines up to %u into one record",
                sheet->csv.line + cli_lines(cell));
    }
    return CLI_DONE;
}

/* Files that were concatenated repeat their header. */
static bool sheet_repeats_header(struct sheet *sheet)
{
    for (unsigned i = 0; i < sheet->columns; i++)
        if (!slice_equal(cli_sheet_trim(cli_sheet_cell(sheet, i)), sheet->names[i]))
            return false;
    return true;
}

/* Stores the whole row as a JSON object. */
static int sheet_object(struct sheet *sheet, struct cli_record *record)
{
    buffer_auto object = {.max = SIZE_MAX / 2};
    bool is_open = buffer_append(&object, "{", 1);
    int code = CLI_DONE;

    for (unsigned i = 0; code == CLI_DONE && i < sheet->columns; i++) {
        struct slice cell = cli_sheet_cell(sheet, i);

        if (sheet->names[i].size > 0)
            code = cli_sheet_put_field(sheet, i, &object);
        else if (cell.size > 0 && !cli_sheet_is_key(sheet, i) && !sheet_is_row_number(sheet, i))
            code = cli_source_fail(
                sheet->source, sheet->csv.line,
                "name the column in the header, or store a single column with --value",
                "\"%.*s\" is in column %u, which has no name",
                (int)(cell.size < 40 ? cell.size : 40), (const char *)cell.data, i + 1);
    }
    record->is_json = true;
    if (code == CLI_DONE && is_open && buffer_append(&object, "}", 1))
        record->value = cli_records_keep(&sheet->source->records, buffer_slice(&object));
    return code;
}

/* Returns the key of this row: its number, or its key cells with slashes between them. */
static struct slice sheet_key(struct sheet *sheet)
{
    struct cli_records *records = &sheet->source->records;
    char key[KEY_SIZE_MAX + 2];
    size_t size = 0;

    if (sheet->key_count == 1)
        return cli_records_keep(records, cli_sheet_cell(sheet, sheet->keys[0]));
    if (sheet->key_count == 0)
        size = (size_t)snprintf(key, sizeof(key), "%u", records->count + 1);
    for (unsigned i = 0; i < sheet->key_count && size <= KEY_SIZE_MAX; i++) {
        struct slice cell = cli_sheet_cell(sheet, sheet->keys[i]);

        if (i > 0)
            key[size++] = '/';
        cell.size = cell.size < sizeof(key) - size ? cell.size : sizeof(key) - size;
        if (cell.size > 0)
            memcpy(key + size, cell.data, cell.size);
        size += cell.size; /* a key that is cut off is still too long, and is refused later */
    }
    return cli_records_keep(records, slice_of(key, size));
}

/* Distinguishes rows whose key cells differ but give the same key, as a/b,c and a,b/c do. */
static uint32_t sheet_key_split(struct sheet *sheet)
{
    uint64_t hash = 0;

    for (unsigned i = 0; i + 1 < sheet->key_count; i++) {
        size_t size = cli_sheet_cell(sheet, sheet->keys[i]).size;

        hash = hash_xxh64(hash, &size, sizeof(size));
    }
    return (uint32_t)hash;
}

/* Returns the hint for a row with the wrong number of columns. */
static const char *sheet_width_hint(const struct sheet *sheet)
{
    if (sheet->columns > 1 || sheet->source->records.count > (sheet->has_header ? 0 : 1))
        return "a cell that contains the delimiter or a line break must be quoted";
    return "if the first line is a title, remove it or name a column of the header, as in `--types "
           "NAME=TYPE`; a cell that contains the delimiter must be quoted";
}

static int sheet_record(struct sheet *sheet)
{
    struct cli_records *records = &sheet->source->records;
    struct cli_record record = {.line = sheet->csv.line};
    unsigned count = sheet->csv.count;
    char room[120];
    int code = CLI_DONE;

    while (count > sheet->columns && cli_csv_cell(&sheet->csv, count - 1).size == 0)
        count--;
    if (count != sheet->columns)
        return cli_source_fail(sheet->source, sheet->csv.line, sheet_width_hint(sheet),
                               "found %u column%s, expected %u: %s", count, count == 1 ? "" : "s",
                               sheet->columns, sheet_row(sheet, room));
    if (sheet->has_header && sheet_repeats_header(sheet))
        return cli_source_fail(sheet->source, sheet->csv.line,
                               "remove it, or import each part alone",
                               "this line repeats the header");
    if ((code = sheet_check_joined_rows(sheet)) != CLI_DONE)
        return code;
    record.key = sheet_key(sheet);
    record.key_split = sheet_key_split(sheet);
    if (sheet->value == COLUMN_NONE)
        code = sheet_object(sheet, &record);
    else
        record.value = cli_records_keep(records, cli_sheet_cell(sheet, sheet->value));
    if (code == CLI_DONE &&
        (!record.key.data || !record.value.data || !cli_records_add(records, record)))
        code = cli_out_of_memory();
    return code;
}

static int sheet_rows(struct sheet *sheet)
{
    int code = cli_csv_next(&sheet->csv) ? sheet_header(sheet) : CLI_DONE;

    if (code == CLI_DONE && sheet->csv.count > 0)
        code = sheet_columns(sheet);
    if (code == CLI_DONE)
        code = sheet_names(sheet);
    if (code == CLI_DONE && sheet->csv.count > 0)
        code = cli_sheet_choose_types(sheet);
    if (code == CLI_DONE && sheet->csv.count > 0 && !sheet->has_header)
        code = sheet_record(sheet);
    while (code == CLI_DONE && cli_csv_next(&sheet->csv))
        code = sheet_record(sheet);
    if (code == CLI_DONE && sheet->csv.trouble)
        code = cli_source_fail(sheet->source, sheet->csv.line,
                               "fix the line, or specify --delimiter", "%s", sheet->csv.trouble);
    for (unsigned i = 0; code == CLI_DONE && i < sheet->columns; i++)
        cli_sheet_warn_of_types(sheet, i);
    if (code == CLI_DONE && sheet->source->cli->options[OPTION_NUMBERS] &&
        sheet->value != COLUMN_NONE)
        fputs("note: --numbers has no effect, because each value is a single cell\n", stderr);
    return code;
}

static void sheet_describe(const struct sheet *sheet)
{
    char separator[8] = {'"', sheet->csv.separator, '"'};

    snprintf(sheet->source->format, sizeof(sheet->source->format), "a table delimited by %s%s",
             separator[1] == '\t' ? "tabs" : separator, sheet->has_header ? " with a header" : "");
}

int cli_sheet_read(struct cli_source *source, char separator)
{
    struct sheet *sheet = calloc(1, sizeof(*sheet));
    int code;

    if (!sheet)
        return cli_out_of_memory();
    sheet->source = source;
    if (cli_csv_open(&sheet->csv, source->text, separator))
        code = sheet_rows(sheet);
    else
        code = cli_source_fail(
            source, 0, "specify --delimiter with ',', ';', '|' or tab, or use --format lines",
            "cannot detect the column delimiter");
    sheet_describe(sheet);
    cli_csv_close(&sheet->csv);
    free(sheet);
    return code;
}
