/* cli_cell.c: writes CSV cells so that a reader can recover their type, and so that a spreadsheet
 * does not evaluate them.
 *
 *   JSON value   cell         JSON value   cell
 *   12           12           "12"         "12"
 *   -1           -1           "-1"         "-1"
 *   null         null         ""           ""
 *   [1,2]        "[1,2]"      "[1,2]"      "'[1,2]"   (only in a field of a document)
 *   "=A1"        '=A1         "'=A1"       ''=A1
 *
 * Text that has apostrophes before such a beginning gets one more, which makes the rule reversible.
 */
#include "cli_import.h"

#include "jsonscan.h"

const char *const cli_builtins[BUILTIN_COUNT] = {
    "$key", "$key_b64", "$value", "$value_b64", "$expires", "$headers", "$type", "$field_expires"};

enum cli_builtin cli_builtin_named(struct slice name)
{
    enum cli_builtin at = BUILTIN_KEY;

    while (at < BUILTIN_COUNT && !slice_equal(name, slice_text(cli_builtins[at])))
        at++;
    return at;
}

bool cli_is_container(struct slice text)
{
    struct jsonscan scan;

    return (jsonscan_open(&scan, text, '{') || jsonscan_open(&scan, text, '[')) &&
           jsonscan_is_valid(text);
}

static bool cell_needs_apostrophe(struct slice text, enum cli_cell kind)
{
    while (text.size > 0 && text.data[0] == '\'')
        text = slice_of(text.data + 1, text.size - 1);
    return kind != CELL_JSON && text.size > 0 &&
           (memchr("=+-@\t\r", text.data[0], 6) || (kind == CELL_FIELD && cli_is_container(text)));
}

static bool cell_needs_quotes(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (memchr(",;\"\t\r\n", text.data[i], 6))
            return true;
    return text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ';
}

struct slice cli_cell_json(struct slice cell)
{
    if (slice_equal(cell, slice_text("TRUE")))
        return slice_text("true");
    return slice_equal(cell, slice_text("FALSE")) ? slice_text("false") : cell;
}

void cli_cell_print(struct slice text, enum cli_cell kind, bool is_terminal)
{
    bool has_apostrophe = cell_needs_apostrophe(text, kind) && !jsonscan_is_decimal(text);
    bool has_quotes = cell_needs_quotes(text) || (kind != CELL_JSON && !has_apostrophe &&
                                                  jsonscan_is_valid(cli_cell_json(text)));

    if (has_quotes)
        putchar('"');
    if (has_apostrophe)
        putchar('\'');
    while (text.size > 0) {
        const uint8_t *quote = memchr(text.data, '"', text.size);
        size_t size = quote ? (size_t)(quote - text.data) + 1 : text.size;

        if (is_terminal)
            cli_plain(stdout, slice_of(text.data, size), true);
        else
            (void)fwrite(text.data, 1, size, stdout);
        if (quote)
            putchar('"');
        text = slice_of(text.data + size, text.size - size);
    }
    if (has_quotes)
        putchar('"');
}

struct slice cli_cell_text(struct slice cell, enum cli_cell kind)
{
    bool is_escaped = cell.size > 0 && cell.data[0] == '\'' && cell_needs_apostrophe(cell, kind);

    return is_escaped ? slice_of(cell.data + 1, cell.size - 1) : cell;
}
