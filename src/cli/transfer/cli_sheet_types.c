/* cli_sheet_types.c: turns the cells of a table into JSON values. --types gives each column one
 * type, which is declared or inferred from all its cells. The older --numbers decides cell by cell,
 * and applies to the columns that --types does not cover. */
#include "cli_sheet.h"

#include <stdlib.h>
#include <strings.h>

#include "jsonscan.h"

#define NUMBER_MAX 64 /* bytes */

/* --- spellings. Cells are passed without outer spaces. */

static const char *const types_names[COLUMN_TYPES] = {[COLUMN_TEXT] = "text",
                                                      [COLUMN_NUMBER] = "number",
                                                      [COLUMN_BOOLEAN] = "boolean",
                                                      [COLUMN_AUTO] = "auto"};

/* Returns whether `text` is one of the space-separated `words`, in any case. */
static bool types_is_one_of(struct slice text, const char *words)
{
    for (size_t size; *words; words += size + (words[size] == ' ')) {
        size = strcspn(words, " ");
        if (size == text.size && strncasecmp(words, (const char *)text.data, size) == 0)
            return true;
    }
    return false;
}

static enum cli_column_type types_named(struct slice name)
{
    for (enum cli_column_type type = COLUMN_TEXT; type < COLUMN_TYPES; type++)
        if (types_is_one_of(name, types_names[type]))
            return type;
    return COLUMN_UNTYPED;
}

/* Returns whether a cell is empty, or a marker that R, pandas or a database writes instead. */
static bool types_is_missing(struct slice cell)
{
    return cell.size == 0 || types_is_one_of(cell, "NA N/A #N/A NaN NULL \\N");
}

/* Returns "true", "false" or NULL. A column that `is_declared` as boolean has more spellings. */
static const char *types_boolean(struct slice cell, bool is_declared)
{
    if (types_is_one_of(cell, is_declared ? "true t yes y 1" : "true"))
        return "true";
    return types_is_one_of(cell, is_declared ? "false f no n 0" : "false") ? "false" : NULL;
}

static struct slice types_digits(struct slice cell, size_t *at)
{
    size_t start = *at;

    while (*at < cell.size && cell.data[*at] >= '0' && cell.data[*at] <= '9')
        ++*at;
    return slice_of(cell.data + start, *at - start);
}

static bool types_skip(struct slice cell, size_t *at, const char *characters)
{
    bool is_found = *at < cell.size && memchr(characters, cell.data[*at], strlen(characters));

    *at += is_found;
    return is_found;
}

/* Writes a number such as +007 or .5E3 as JSON. The result is empty if the cell is not a number,
 * or has more digits than SQL can represent. */
static struct slice types_number(struct slice cell, char buffer[NUMBER_MAX])
{
    struct writer out = writer_over(buffer, NUMBER_MAX);
    struct slice whole, fraction = SLICE_NONE;
    size_t at = 0;

    if (types_skip(cell, &at, "+-") && cell.data[0] == '-')
        write_u8(&out, '-');
    whole = types_digits(cell, &at);
    if (types_skip(cell, &at, "."))
        fraction = types_digits(cell, &at);
    if (whole.size + fraction.size == 0)
        return SLICE_NONE;
    while (whole.size > 1 && whole.data[0] == '0')
        whole = slice_of(whole.data + 1, whole.size - 1);
    write_slice(&out, whole.size > 0 ? whole : slice_text("0"));
    write_slice(&out, slice_text(fraction.size > 0 ? "." : ""));
    write_slice(&out, fraction);
    if (types_skip(cell, &at, "eE")) {
        bool is_negative = types_skip(cell, &at, "+-") && cell.data[at - 1] == '-';

        write_slice(&out, slice_text(is_negative ? "e-" : "e+"));
        write_slice(&out, types_digits(cell, &at));
    }
    return at == cell.size && !out.is_full && jsonscan_is_decimal(slice_of(buffer, out.size))
               ? slice_of(buffer, out.size)
               : SLICE_NONE;
}

/* --- columns */

/* A name may contain commas, so an item extends to the next type. */
struct slice cli_sheet_next_type(struct slice *list, enum cli_column_type *type)
{
    const uint8_t *start = list->data;
    bool is_first = true;

    do {
        struct slice item = cli_sheet_next_item(list);
        const uint8_t *sign = item.size > 0 ? memrchr(item.data, '=', item.size) : NULL;

        if (sign) {
            *type = types_named(
                cli_sheet_trim(slice_of(sign + 1, (size_t)(item.data + item.size - sign - 1))));
            return cli_sheet_trim(slice_of(start, (size_t)(sign - start)));
        }
        *type = is_first ? types_named(item) : COLUMN_UNTYPED;
        is_first = false;
    } while (*type == COLUMN_UNTYPED && list->data);
    return SLICE_NONE;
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

/* Notes whether the point of a number may separate thousands, as in 1.250. */
static void sheet_count_number(struct sheet *sheet, struct sheet_types *types, struct slice number)
{
    const uint8_t *first = number.data + (number.data[0] == '-');
    const uint8_t *point = memchr(number.data, '.', number.size);
    bool is_grouped =
        point && *first != '0' && point - first <= 3 && number.data + number.size - point == 4;

    types->grouped += is_grouped;
    sheet->has_points |= point && !is_grouped;
    types->numbers++;
}

static void sheet_count_text(struct sheet *sheet, struct sheet_types *types, struct slice text,
                             uint32_t line)
{
    if (types->texts++ == 0)
        types->line = line;
    if (sheet_is_amount(text)) {
        types->amounts++;
        sheet->has_commas |= memchr(text.data, ',', text.size) != NULL;
    }
}

/* Returns whether a column is the key and is named so. As in SQL, it then stays text. */
static bool sheet_is_named_key(const struct sheet *sheet, unsigned column)
{
    return cli_sheet_is_key(sheet, column) && text_is_word(sheet->names[column], "key");
}

/* Returns whether a cell is a number that loses nothing as JSON, unlike the code 007 or +49. */
static bool sheet_is_plain_number(struct slice cell)
{
    const uint8_t *mark = memchr(cell.data, 'E', cell.size);
    char text[NUMBER_MAX];

    if (!mark || cell.size > sizeof(text))
        return jsonscan_is_decimal(cell);
    memcpy(text, cell.data, cell.size);
    text[mark - cell.data] = 'e';
    return jsonscan_is_decimal(slice_of(text, cell.size));
}

/* Returns whether all cells of a column are examined before the first is stored. */
static bool sheet_examines(const struct sheet *sheet, unsigned column)
{
    return sheet->types[column].type == COLUMN_AUTO ||
           (sheet->types[column].type == COLUMN_UNTYPED && sheet->value == COLUMN_NONE &&
            !sheet->source->cli->options[OPTION_NUMBERS]);
}

/* Reads all rows after the header to choose the type of each COLUMN_AUTO, and to find the untyped
 * columns of numbers. */
static int sheet_infer(struct sheet *sheet)
{
    struct cli_csv *rows = calloc(1, sizeof(*rows));

    if (!rows)
        return cli_out_of_memory();
    (void)cli_csv_open(rows, sheet->source->text, sheet->csv.separator);
    rows->is_spaced = sheet->csv.is_spaced;
    while (cli_csv_next(rows)) {
        for (unsigned i = 0; rows->line > sheet->csv.line && i < sheet->columns; i++) {
            struct slice cell = cli_sheet_trim(cli_csv_cell(rows, i));
            struct sheet_types *types = &sheet->types[i];

            if (!sheet_examines(sheet, i) || types_is_missing(cell))
                continue;
            if (sheet_is_plain_number(cell))
                types->numbers++;
            else if (types_boolean(cell, false))
                types->booleans++;
            else
                sheet_count_text(sheet, types, cell, rows->line);
        }
    }
    cli_csv_close(rows);
    free(rows);
    for (struct sheet_types *types = sheet->types; types < sheet->types + sheet->columns; types++) {
        if (types->type == COLUMN_UNTYPED)
            *types = (struct sheet_types){.is_numeric = types->numbers > 0 &&
                                                        types->texts + types->booleans == 0};
        types->is_inferred = types->type == COLUMN_AUTO;
        if (types->is_inferred)
            types->type = types->texts > 0 || !types->numbers == !types->booleans ? COLUMN_TEXT
                          : types->numbers > 0                                    ? COLUMN_NUMBER
                                                                                  : COLUMN_BOOLEAN;
    }
    return CLI_DONE;
}

/* Applies one value of --types. `rest` is the type of the columns that no item names. */
static int sheet_declare(struct sheet *sheet, const char *text, enum cli_column_type *rest)
{
    enum cli_column_type type;
    unsigned column;
    int code = CLI_DONE;

    for (struct slice list = slice_text(text); code == CLI_DONE && list.data;) {
        struct slice name = cli_sheet_next_type(&list, &type);

        if (type == COLUMN_UNTYPED)
            return cli_fail(CLI_USAGE,
                            "the types are text, number, boolean and auto, as in `--types "
                            "auto,zip=text`",
                            "invalid types \"%s\"", text);
        if (name.size == 0)
            *rest = type;
        else if ((code = cli_sheet_column(sheet, name, &column)) == CLI_DONE)
            sheet->types[column].type = type;
    }
    return code;
}

int cli_sheet_choose_types(struct sheet *sheet)
{
    const struct cli *cli = sheet->source->cli;
    enum cli_column_type rest = COLUMN_UNTYPED;
    bool infers = false;
    int code = CLI_DONE;

    for (unsigned i = 0; code == CLI_DONE && i < cli->given_count; i++)
        if (cli->given[i].option == OPTION_TYPES)
            code = sheet_declare(sheet, cli->given[i].value, &rest);
    for (unsigned i = 0; i < sheet->columns; i++) {
        if (sheet->types[i].type == COLUMN_UNTYPED)
            sheet->types[i].type = sheet_is_named_key(sheet, i) ? COLUMN_TEXT : rest;
        infers |= sheet_examines(sheet, i);
    }
    return code == CLI_DONE && infers ? sheet_infer(sheet) : code;
}

/* Reports the columns that were converted only in part, or may have been misread. Spreadsheets
 * delimit with semicolons where the decimal mark is a comma. */
void cli_sheet_warn_of_types(const struct sheet *sheet, unsigned column)
{
    const struct sheet_types *types = &sheet->types[column];
    const char *name = (const char *)sheet->names[column].data;
    int size = (int)sheet->names[column].size;
    uint32_t typed = types->numbers + types->booleans;

    if (types->grouped > 0 && !sheet->has_points &&
        (sheet->has_commas || sheet->csv.separator == ';'))
        fprintf(stderr,
                "warning: column \"%.*s\" has cells like 1.250, which is read as 1.25; if the "
                "point separates thousands, save the file without it and import again\n",
                size, name);
    if (types->markers > 0)
        fprintf(stderr, "note: column \"%.*s\" has %u cell%s such as NA, stored as null\n", size,
                name, types->markers, types->markers == 1 ? "" : "s");
    if (types->texts == 0 || (typed == 0 && types->amounts <= types->texts / 2))
        return;
    if (types->is_inferred)
        fprintf(stderr,
                "note: column \"%.*s\" is stored as text, because %u of %u cells are not plain "
                "numbers or booleans, first on line %u\n",
                size, name, types->texts, types->texts + typed, types->line);
    else
        fprintf(stderr,
                "warning: column \"%.*s\" keeps %u of %u cells as text, first on line %u; "
                "--numbers converts only plain decimals such as -1234.5, and integers that "
                "fit in 64 bits\n",
                size, name, types->texts, types->texts + typed, types->line);
}

/* Returns the JSON for a cell that --types does not cover, or nothing if the cell stays text. */
static struct slice sheet_untyped(struct sheet *sheet, unsigned column, struct slice cell)
{
    struct slice trimmed = cli_sheet_trim(cell);
    bool is_number = jsonscan_is_decimal(trimmed), is_field = !cli_sheet_is_key(sheet, column);

    if (is_field && !sheet->has_booleans && types_boolean(trimmed, false)) {
        sheet->has_booleans = true;
        fputs("note: true and false are stored as text; `--types auto` stores them as booleans\n",
              stderr);
    }
    if (!sheet->source->cli->options[OPTION_NUMBERS]) {
        bool is_missing = is_field && sheet->types[column].is_numeric && types_is_missing(trimmed);

        sheet->types[column].markers += is_missing && trimmed.size > 0;
        return is_missing ? slice_text("null") : SLICE_NONE; /* SQL reads "25" as a number */
    }
    if (cell.size == 0)
        return slice_text("null");
    if (is_number)
        sheet_count_number(sheet, &sheet->types[column], trimmed);
    else
        sheet_count_text(sheet, &sheet->types[column], trimmed, sheet->csv.line);
    return is_number ? trimmed : SLICE_NONE;
}

/* Returns the JSON for a cell of a number or boolean column, or nothing if it has another type. */
static struct slice sheet_typed(struct sheet *sheet, struct sheet_types *types, struct slice cell,
                                char buffer[NUMBER_MAX])
{
    const char *boolean = types_boolean(cell, true);
    struct slice number;

    if (types_is_missing(cell)) {
        types->markers += cell.size > 0;
        return slice_text("null");
    }
    if (types->type == COLUMN_BOOLEAN)
        return boolean ? slice_text(boolean) : SLICE_NONE;
    number = types_number(cell, buffer);
    if (number.size > 0)
        sheet_count_number(sheet, types, number);
    return number;
}

int cli_sheet_put_field(struct sheet *sheet, unsigned column, struct buffer *object)
{
    struct slice name = sheet->names[column], cell = cli_sheet_cell(sheet, column),
                 json = SLICE_NONE;
    enum cli_column_type type = sheet->types[column].type;
    char number[NUMBER_MAX];

    if (type == COLUMN_UNTYPED)
        json = sheet_untyped(sheet, column, cell);
    else if (type != COLUMN_TEXT)
        json = sheet_typed(sheet, &sheet->types[column], cli_sheet_trim(cell), number);
    if (json.size == 0 && (type == COLUMN_NUMBER || type == COLUMN_BOOLEAN))
        return cli_source_fail(
            sheet->source, sheet->csv.line,
            type == COLUMN_NUMBER ? "write it like -1234.5, and an integer that fits in 64 bits, "
                                    "or give the column the type text"
                                  : "write true or false, or give the column the type text",
            "\"%.*s\" in column \"%.*s\" is not a %s", (int)(cell.size < 40 ? cell.size : 40),
            (const char *)cell.data, (int)name.size, (const char *)name.data, types_names[type]);
    if ((object->size > 1 && !buffer_append(object, ",", 1)) || !jsonscan_quote(object, name) ||
        !buffer_append(object, ":", 1) ||
        !(json.size > 0 ? buffer_append(object, json.data, json.size)
                        : jsonscan_quote(object, cell)))
        return cli_out_of_memory();
    return CLI_DONE;
}
