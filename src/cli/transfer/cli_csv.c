/* cli_csv.c: rows of text whose cells are parted by one character, as RFC 4180 and spreadsheets
 * write them: a cell in quotes may hold separators, line ends, and quotes as two. Elsewhere a quote
 * is a character like any other, and spaces belong to the cell; but where people typed a space
 * behind every separator of the first row, one is part of the separator. Rows end with LF, CR LF or
 * CR. */
#include "cli_import.h"

#define GUESS_ROWS 1000 /* that are looked at to find the separator */

static bool csv_is_end(const struct cli_csv *csv)
{
    return csv->at == csv->text.size || csv->text.data[csv->at] == '\n' ||
           csv->text.data[csv->at] == '\r';
}

static bool csv_keep(struct cli_csv *csv, size_t from, size_t to)
{
    if (!buffer_append(&csv->bytes, csv->text.data + from, to - from))
        csv->trouble = "out of memory";
    return !csv->trouble;
}

/* From behind the first quote to behind the last. */
static bool csv_quoted(struct cli_csv *csv)
{
    for (;;) {
        size_t from = csv->at;
        const uint8_t *quote = memchr(csv->text.data + from, '"', csv->text.size - from);

        if (!quote) {
            csv->trouble = "a quoted field starts here and is never closed";
            return false;
        }
        csv->at = (size_t)(quote - csv->text.data) + 1;
        if (csv->at == csv->text.size || csv->text.data[csv->at] != '"')
            return csv_keep(csv, from, csv->at - 1);
        if (!csv_keep(csv, from, csv->at)) /* one of the two quotes */
            return false;
        csv->at++;
    }
}

static bool csv_cell(struct cli_csv *csv)
{
    size_t from;

    if (csv->is_spaced && csv->count > 0 && !csv_is_end(csv) && csv->text.data[csv->at] == ' ')
        csv->at++;
    from = csv->at;
    if (csv->count == CSV_COLUMNS_MAX) {
        csv->trouble = "the row has more than 16384 columns";
        return false;
    }
    csv->is_quoted[csv->count] = !csv_is_end(csv) && csv->text.data[csv->at] == '"';
    if (csv->is_quoted[csv->count]) {
        csv->at++;
        if (!csv_quoted(csv))
            return false;
        if (!csv_is_end(csv) && csv->text.data[csv->at] != (uint8_t)csv->separator) {
            csv->trouble = "unexpected text after a closing quote";
            return false;
        }
    } else {
        while (!csv_is_end(csv) && csv->text.data[csv->at] != (uint8_t)csv->separator)
            csv->at++;
        if (!csv_keep(csv, from, csv->at))
            return false;
    }
    csv->ends[csv->count++] = csv->bytes.size;
    return true;
}

static bool csv_row(struct cli_csv *csv)
{
    size_t from = csv->at;

    csv->count = 0;
    csv->line = csv->next_line;
    buffer_clear(&csv->bytes, SIZE_MAX);
    while (csv_cell(csv)) {
        if (!csv_is_end(csv)) {
            csv->at++; /* the separator */
            continue;
        }
        if (csv->at < csv->text.size)
            csv->at += csv->text.data[csv->at] == '\r' && csv->at + 1 < csv->text.size &&
                               csv->text.data[csv->at + 1] == '\n'
                           ? 2
                           : 1;
        csv->next_line += cli_lines(slice_of(csv->text.data + from, csv->at - from));
        return true;
    }
    return false;
}

bool cli_csv_next(struct cli_csv *csv)
{
    while (csv->at < csv->text.size) {
        if (!csv_row(csv))
            return false;
        for (size_t i = 0; i < csv->bytes.size; i++)
            if (csv->bytes.data[i] != ' ')
                return true;
        if (csv->is_typed && memchr(csv->is_quoted, true, csv->count))
            return true;
    }
    return false;
}

struct slice cli_csv_cell(const struct cli_csv *csv, unsigned column)
{
    size_t from = column ? csv->ends[column - 1] : 0;

    return column < csv->count && csv->bytes.data
               ? slice_of(csv->bytes.data + from, csv->ends[column] - from)
               : SLICE_NONE;
}

void cli_csv_close(struct cli_csv *csv)
{
    buffer_close(&csv->bytes);
}

bool cli_csv_is_markdown(struct slice text)
{
    const uint8_t *rule = text.size ? memchr(text.data, '\n', text.size) : NULL, *at;
    const uint8_t *end;

    if (!rule)
        return false;
    end = text.data + text.size;
    for (at = ++rule; at < end && memchr("|-: \r", *at, 5);)
        at++;
    return (at == end || *at == '\n') && memchr(rule, '|', (size_t)(at - rule)) &&
           memmem(rule, (size_t)(at - rule), "---", 3);
}

/* --- the separator */

/* Whether a space stands behind every separator of the first line. */
static bool csv_has_spaces(struct slice text, char separator)
{
    bool has_any = false;

    for (size_t i = 0; i + 1 < text.size && text.data[i] != '\n' && text.data[i] != '\r'; i++) {
        if (text.data[i] != (uint8_t)separator)
            continue;
        if (text.data[i + 1] != ' ')
            return false;
        has_any = true;
    }
    return has_any;
}

static void csv_start(struct cli_csv *csv, struct slice text, char separator)
{
    csv->text = text;
    csv->at = 0;
    csv->separator = separator;
    csv->line = csv->next_line = 1;
    csv->count = 0;
    csv->trouble = NULL;
    csv->is_typed = false;
    csv->is_spaced = csv_has_spaces(text, separator);
    buffer_clear(&csv->bytes, SIZE_MAX);
}

/* What a character makes of the first rows. */
struct csv_guess {
    unsigned columns; /* of the longest row */
    bool is_even;     /* all rows have so many */
    bool is_broken;   /* quotes do not fit */
};

static struct csv_guess csv_try(struct cli_csv *csv, struct slice text, char separator)
{
    struct csv_guess guess = {.is_even = true};

    csv_start(csv, text, separator);
    for (unsigned row = 0; row < GUESS_ROWS && cli_csv_next(csv); row++) {
        guess.is_even &= row == 0 || csv->count == guess.columns;
        if (csv->count > guess.columns)
            guess.columns = csv->count;
    }
    guess.is_broken = csv->trouble != NULL;
    return guess;
}

/* The one character that parts rows at all, else the one that parts all alike; 0: there are
 * several. */
static char csv_guess(struct cli_csv *csv, struct slice text)
{
    static const char candidates[] = ",;\t|";
    char parting = 0, even = 0, broken = 0;
    unsigned partings = 0, evens = 0;

    for (unsigned i = 0; candidates[i]; i++) {
        struct csv_guess guess = csv_try(csv, text, candidates[i]);

        if (guess.is_broken && !broken)
            broken = candidates[i];
        if (guess.is_broken || guess.columns < 2)
            continue;
        parting = candidates[i];
        partings++;
        even = guess.is_even ? candidates[i] : even;
        evens += guess.is_even;
    }
    if (partings == 0)
        return broken ? broken : ','; /* whose reader tells what is wrong */
    return partings == 1 ? parting : evens == 1 ? even : 0;
}

/* The line sep=; that spreadsheets read and write. */
static char csv_declared(struct slice text)
{
    bool is_declared = text.size >= 5 && strncasecmp((const char *)text.data, "sep=", 4) == 0 &&
                       (text.size == 5 || text.data[5] == '\n' || text.data[5] == '\r');

    return is_declared && !strchr("\"\r\n", text.data[4]) ? (char)text.data[4] : 0;
}

bool cli_csv_open(struct cli_csv *csv, struct slice text, char separator)
{
    char declared = csv_declared(text);

    buffer_init(&csv->bytes, text.size + 1);
    if (!separator)
        separator = declared ? declared : csv_guess(csv, text);
    csv_start(csv, text, separator ? separator : ',');
    if (!separator)
        csv->trouble = "cannot detect the delimiter, because several characters would fit";
    else if (declared)
        (void)csv_row(csv);
    return separator != 0;
}
