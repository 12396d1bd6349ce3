/* cli_sheet.c: which column of a table is the key, which the value, and whether the first row names
 * them.
 *
 *   header   --header says so; a column that --key or --value names, or one called "key", shows it;
 *            else it is asked for: a name too many and a record too few are both wrong
 *   key      --key, else the column "key", else the first one
 *   value    --value, else the other one of two, else the whole row as a JSON object
 *
 * Without --numbers, cells stay text: 007, 1.50 and =A1 are stored unchanged. Only the apostrophe
 * that protects a formula, as in '=A1, is removed (cli_cell.c). */
#include "cli_import.h"

#include <stdlib.h>
#include <strings.h>

#include "jsonscan.h"

#define HEADER_ROWS_MAX 10 /* rows above a named header: titles, notes */
#define COLUMN_NONE CSV_COLUMNS_MAX

struct sheet {
    struct cli_source *source;
    struct cli_csv csv;
    bool has_header;
    bool has_noted;      /* the warning about joined rows has been printed */
    bool has_unescaped;  /* the note about apostrophes has been printed */
    bool has_points;     /* some number has a point that can only be a decimal point */
    bool has_commas;     /* some cell looks like an amount with a comma */
    bool has_numbers;    /* the note about --numbers has been printed */
    unsigned columns;    /* of the header, or the first row */
    unsigned key, value; /* COLUMN_NONE as value: all of them */
    struct slice names[CSV_COLUMNS_MAX];
    struct sheet_types {
        uint32_t numbers, texts; /* how many cells --numbers has stored as each */
        uint32_t amounts;        /* texts that look like a number in another notation */
        uint32_t line;           /* of the first text */
        uint32_t grouped;        /* numbers such as 1.250, whose point may separate thousands */
    } types[CSV_COLUMNS_MAX];
};

static struct slice sheet_trim(struct slice text)
{
    while (text.size > 0 && text.data[0] == ' ')
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && text.data[text.size - 1] == ' ')
        text.size--;
    return text;
}

/* Returns the text of a cell of this row. */
static struct slice sheet_cell(struct sheet *sheet, unsigned column)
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
static unsigned sheet_find(struct sheet *sheet, const char *name)
{
    unsigned found = COLUMN_NONE;

    for (unsigned i = 0; i < sheet->csv.count; i++) {
        struct slice cell = sheet_trim(sheet_cell(sheet, i));

        if (slice_equal(cell, slice_text(name)))
            return i;
        if (found == COLUMN_NONE && cell.size == strlen(name) &&
            strncasecmp((const char *)cell.data, name, cell.size) == 0)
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
static bool sheet_number(const struct sheet *sheet, const char *text, unsigned *column)
{
    unsigned long number;

    if (!cli_number(text, sheet->columns, &number) || number == 0)
        return false;
    *column = (unsigned)number - 1;
    return true;
}

static int sheet_column(struct sheet *sheet, const char *text, unsigned *column)
{
    char room[120];

    *column = sheet->has_header ? sheet_find(sheet, text) : COLUMN_NONE;
    if (*column != COLUMN_NONE || sheet_number(sheet, text, column))
        return CLI_DONE;
    return cli_source_fail(
        sheet->source, sheet->csv.line,
        "specify a column by its name in the header or by its number, starting at 1",
        "there is no column \"%s\" in: %s", text, sheet_row(sheet, room));
}

/* Goes on to the row that has a column of that name: tables have titles above. If there is none,
 * back to the first row. */
static bool sheet_seek(struct sheet *sheet, const char *name)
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
    const char *names[] = {options[OPTION_KEY], options[OPTION_VALUE]};
    bool is_named = header != NULL;
    char room[120];

    if (header && strcmp(header, "no") == 0)
        return CLI_DONE;
    sheet->has_header = true;
    for (unsigned i = 0; i < 2; i++) {
        if (names[i] && sheet_seek(sheet, names[i]))
            return CLI_DONE;
        is_named |= names[i] && names[i][strspn(names[i], "0123456789")];
    }
    if (is_named || sheet_find(sheet, "key") != COLUMN_NONE)
        return CLI_DONE;
    return cli_source_fail(
        sheet->source, sheet->csv.line,
        "specify `--header yes` or `--header no`, or name the key column with `--key NAME`, which "
        "also skips title lines; `--dry-run` previews the result",
        "cannot tell whether this line is a header or a record: %s", sheet_row(sheet, room));
}

/* Keeps the names, each once: they become members of an object. */
static int sheet_names(struct sheet *sheet)
{
    for (unsigned i = 0; sheet->has_header && i < sheet->columns; i++) {
        struct slice name = sheet_trim(sheet_cell(sheet, i));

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

static int sheet_columns(struct sheet *sheet)
{
    const char *const *options = sheet->source->cli->options;
    const char *key = options[OPTION_KEY], *value = options[OPTION_VALUE];
    int code = CLI_DONE;

    sheet->columns = sheet->csv.count;
    while (sheet->has_header && sheet->columns > 1 &&
           cli_csv_cell(&sheet->csv, sheet->columns - 1).size == 0)
        sheet->columns--; /* spreadsheets save empty columns, too */
    if (key)
        code = sheet_column(sheet, key, &sheet->key);
    else if (sheet->has_header && sheet_find(sheet, "key") != COLUMN_NONE)
        sheet->key = sheet_find(sheet, "key");
    if (code == CLI_DONE && value)
        return sheet_column(sheet, value, &sheet->value);
    sheet->value = sheet->columns == 2 ? 1 - sheet->key : COLUMN_NONE;
    if (code == CLI_DONE && sheet->columns == 1)
        return cli_source_fail(sheet->source, sheet->csv.line,
                               "specify the column delimiter with --delimiter",
                               "found only one column, so there are no values");
    if (code == CLI_DONE && sheet->value == COLUMN_NONE && !sheet->has_header)
        return cli_source_fail(sheet->source, sheet->csv.line, "specify --value N, starting at 1",
                               "cannot tell which of the %u columns is the value", sheet->columns);
    return code;
}

/* Whether a cell is the row number that pandas writes in an unnamed first column. */
static bool sheet_is_row_number(const struct sheet *sheet, unsigned column)
{
    char number[12];

    snprintf(number, sizeof(number), "%u", sheet->source->records.count);
    return column == 0 && slice_equal(cli_csv_cell(&sheet->csv, 0), slice_text(number));
}

/* Many programs write TSV without quoting. A stray quote then joins several rows into one cell. */
static void sheet_note_joined_rows(struct sheet *sheet)
{
    for (unsigned i = 0; sheet->csv.separator == '\t' && !sheet->has_noted && i < sheet->csv.count;
         i++) {
        struct slice cell = cli_csv_cell(&sheet->csv, i);

        sheet->has_noted =
            cell.size > 0 && memchr(cell.data, '\t', cell.size) && cli_lines(cell) > 0;
        if (sheet->has_noted)
            fprintf(stderr,
                    "warning: lines %u to %u are read as one record, because a cell starts with a "
                    "quote; if they are separate records, quote that cell\n",
                    sheet->csv.line, sheet->csv.line + cli_lines(cell));
    }
}

/* Files that were concatenated repeat their header. */
static void sheet_note_header(struct sheet *sheet)
{
    for (unsigned i = 0; i < sheet->columns; i++)
        if (!slice_equal(sheet_trim(sheet_cell(sheet, i)), sheet->names[i]))
            return;
    fprintf(stderr, "warning: line %u repeats the header, and is imported as a record\n",
            sheet->csv.line);
}

/* Returns whether text looks like 1,5 or $3 or 7%. Dates and codes such as 007 do not. */
static bool sheet_is_amount(struct slice text)
{
    static const char *const MARKS[] = {",", "'", "%", "$", "€", "£", "¥", "−"};
    bool has_digit = false, has_mark = false;

    for (size_t i = 0; i < text.size; i++) {
        if ((text.data[i] | 0x20) >= 'a' && (text.data[i] | 0x20) <= 'z')
            return false;
        has_digit |= text.data[i] >= '0' && text.data[i] <= '9';
    }
    for (size_t i = 0; has_digit && !has_mark && i < sizeof(MARKS) / sizeof(*MARKS); i++)
        has_mark = memmem(text.data, text.size, MARKS[i], strlen(MARKS[i]));
    return has_mark;
}

/* Appends a cell as a number if it is one, and otherwise as a string. */
static bool sheet_put_typed(struct sheet *sheet, unsigned column, struct slice cell,
                            struct buffer *object)
{
    struct sheet_types *types = &sheet->types[column];
    struct slice trimmed = sheet_trim(cell);

    if (jsonscan_is_decimal(trimmed)) {
        const uint8_t *first = trimmed.data + (trimmed.data[0] == '-');
        const uint8_t *point = memchr(trimmed.data, '.', trimmed.size);
        bool is_grouped = point && *first != '0' && point - first <= 3 &&
                          trimmed.data + trimmed.size - point == 4;

        types->grouped += is_grouped;
        sheet->has_points |= point && !is_grouped;
        types->numbers++;
        return buffer_append(object, trimmed.data, trimmed.size);
    }
    if (types->texts++ == 0)
        types->line = sheet->csv.line;
    if (sheet_is_amount(trimmed)) {
        types->amounts++;
        sheet->has_commas |= memchr(trimmed.data, ',', trimmed.size) != NULL;
    }
    return jsonscan_quote(object, cell);
}

/* Reports the columns that --numbers has converted only in part, or may have misread. Spreadsheets
 * delimit with semicolons where the decimal mark is a comma. */
static void sheet_warn_of_text(const struct sheet *sheet)
{
    for (unsigned i = 0; i < sheet->columns; i++) {
        const struct sheet_types *types = &sheet->types[i];

        if (types->grouped > 0 && !sheet->has_points &&
            (sheet->has_commas || sheet->csv.separator == ';'))
            fprintf(stderr,
                    "warning: column \"%.*s\" has cells like 1.250, which --numbers reads as 1.25; "
                    "if the point separates thousands, save the file without it and import again\n",
                    (int)sheet->names[i].size, (const char *)sheet->names[i].data);
        if (types->texts > 0 && (types->numbers > 0 || types->amounts > types->texts / 2))
            fprintf(stderr,
                    "warning: column \"%.*s\" keeps %u of %u cells as text, first on line %u; "
                    "--numbers converts only plain decimals such as -1234.5, and integers of up "
                    "to 18 digits\n",
                    (int)sheet->names[i].size, (const char *)sheet->names[i].data, types->texts,
                    types->texts + types->numbers, types->line);
    }
}

/* Appends one cell to a JSON object. */
static bool sheet_put_field(struct sheet *sheet, unsigned column, struct buffer *object)
{
    struct slice name = sheet->names[column];
    bool is_key = column == sheet->key && name.size == 3 &&
                  strncasecmp((const char *)name.data, "key", 3) == 0; /* as in SQL, it is text */
    bool is_typed = sheet->source->cli->options[OPTION_NUMBERS] && !is_key;
    struct slice cell = sheet_cell(sheet, column);

    if ((object->size > 1 && !buffer_append(object, ",", 1)) || !jsonscan_quote(object, name) ||
        !buffer_append(object, ":", 1))
        return false;
    if (!is_typed && column != sheet->key && !sheet->has_numbers && jsonscan_is_decimal(cell)) {
        sheet->has_numbers = true;
        fputs("note: numbers are stored as text; use --numbers if SQL queries will compare them\n",
              stderr);
    }
    if (is_typed && cell.size == 0)
        return buffer_append(object, "null", 4);
    return is_typed ? sheet_put_typed(sheet, column, cell, object) : jsonscan_quote(object, cell);
}

/* Stores the whole row as a JSON object. */
static int sheet_object(struct sheet *sheet, struct cli_record *record)
{
    struct buffer object = {.max = SIZE_MAX / 2};
    bool is_open = buffer_append(&object, "{", 1);
    int code = CLI_DONE;

    for (unsigned i = 0; i < sheet->columns; i++) {
        struct slice name = sheet->names[i], cell = sheet_cell(sheet, i);

        if (name.size > 0 && !sheet_put_field(sheet, i, &object))
            code = cli_fail(CLI_FAILURE, NULL, "out of memory");
        if (name.size > 0)
            continue;
        if (cell.size > 0 && i != sheet->key && !sheet_is_row_number(sheet, i))
            code = cli_source_fail(
                sheet->source, sheet->csv.line,
                "name the column in the header, or store a single column with --value",
                "\"%.*s\" is in column %u, which has no name",
                (int)(cell.size < 40 ? cell.size : 40), (const char *)cell.data, i + 1);
    }
    record->is_json = true;
    if (code == CLI_DONE && is_open && buffer_append(&object, "}", 1))
        record->value =
            cli_records_keep(&sheet->source->records, slice_of(object.data, object.size));
    buffer_close(&object);
    return code;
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
        return cli_source_fail(sheet->source, sheet->csv.line,
                               "a cell that contains the delimiter or a line break must be quoted",
                               "found %u column%s, expected %u: %s", count, count == 1 ? "" : "s",
                               sheet->columns, sheet_row(sheet, room));
    sheet_note_joined_rows(sheet);
    if (sheet->has_header)
        sheet_note_header(sheet);
    record.key = cli_records_keep(records, sheet_cell(sheet, sheet->key));
    if (sheet->value == COLUMN_NONE)
        code = sheet_object(sheet, &record);
    else
        record.value = cli_records_keep(records, sheet_cell(sheet, sheet->value));
    if (code == CLI_DONE &&
        (!record.key.data || !record.value.data || !cli_records_add(records, record)))
        code = cli_fail(CLI_FAILURE, NULL, "out of memory");
    return code;
}

static int sheet_rows(struct sheet *sheet)
{
    int code = cli_csv_next(&sheet->csv) ? sheet_header(sheet) : CLI_DONE;

    if (code == CLI_DONE && sheet->csv.count > 0)
        code = sheet_columns(sheet);
    if (code == CLI_DONE)
        code = sheet_names(sheet);
    if (code == CLI_DONE && sheet->csv.count > 0 && !sheet->has_header)
        code = sheet_record(sheet);
    while (code == CLI_DONE && cli_csv_next(&sheet->csv))
        code = sheet_record(sheet);
    if (code == CLI_DONE && sheet->csv.trouble)
        code = cli_source_fail(sheet->source, sheet->csv.line,
                               "fix the line, or specify --delimiter", "%s", sheet->csv.trouble);
    if (code == CLI_DONE)
        sheet_warn_of_text(sheet);
    if (code == CLI_DONE && sheet->source->cli->options[OPTION_NUMBERS] &&
        sheet->value != COLUMN_NONE)
        fputs("note: --numbers has no effect, because each value is a single cell; in SQL, write "
              "CAST(value AS numeric)\n",
              stderr);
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
        return cli_fail(CLI_FAILURE, NULL, "out of memory");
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
