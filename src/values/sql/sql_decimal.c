/* sql_decimal.c: numbers that keep their stored text (docs/internals/sql.md#numbers-in-strings).
 *
 * A pair is a text value that sorts like its number, and contains the value as it was stored:
 *
 *   0x01 0xff | nearest double | integer minus that double | stored type u8 | stored bytes
 *
 * The two numbers have 16 and 4 digits of four bits, which sort in numeric order in any collation.
 * A pair sorts after empty text and before words. It is not UTF-8, so no stored text can be taken
 * for one.
 *
 * sql_rewrite.c inserts the functions of this file wherever a statement uses such a value. */
#include "sql_private.h"

#define PAIR_MARK "\x01\xff"
#define PAIR_HEADER 23u
#define QUOTED_MAX 40u /* bytes of a value in an error message */

static bool cell_is_number(const struct sql_cell *cell)
{
    return cell->type == SQLITE_INTEGER || cell->type == SQLITE_FLOAT;
}

static bool cell_is_blank(const struct sql_cell *cell)
{
    return cell->type == SQLITE_TEXT && cell->bytes.size == 0;
}

/* Returns the number of a stored value. Its text may also be a code such as 007. */
static struct sql_cell pair_number(const struct sql_cell *stored)
{
    uint32_t seen = 0;

    if (stored->type != SQLITE_TEXT)
        return *stored;
    if (jsonscan_is_decimal(stored->bytes))
        return sql_number_cell(stored->bytes, &seen);
    return (struct sql_cell){.type = SQLITE_FLOAT, .real = sql_real(stored->bytes)};
}

static void pair_write_digits(struct writer *out, uint64_t number, unsigned count)
{
    while (count-- > 0)
        write_u8(out, (uint8_t)('0' + (number >> 4 * count & 15)));
}

bool sql_pair_make(struct buffer *into, struct sql_cell *cell)
{
    struct sql_cell number = pair_number(cell);
    bool is_integer = number.type == SQLITE_INTEGER, is_text = cell->type == SQLITE_TEXT;
    double real = (is_integer ? (double)number.integer : number.real) + 0.0; /* -0 equals 0 */
    uint64_t bits, rest = 0;
    struct writer out;

    into->size = 0;
    out = buffer_writer(into, PAIR_HEADER + (is_text ? cell->bytes.size : 8));
    if (!out.data)
        return false;
    if (is_integer)
        rest = (uint64_t)number.integer - (real < 0 ? (uint64_t)(int64_t)real : (uint64_t)real);
    memcpy(&bits, &real, sizeof(bits));
    write_bytes(&out, PAIR_MARK, 2);
    pair_write_digits(&out, real < 0 ? ~bits : bits | UINT64_C(1) << 63, 16);
    pair_write_digits(&out, rest + 0x8000, 4);
    write_u8(&out, (uint8_t)cell->type);
    if (is_text)
        write_slice(&out, cell->bytes);
    else
        write_u64(&out, (uint64_t)cell->integer); /* or the bits of the real */
    *cell = (struct sql_cell){.type = SQLITE_TEXT, .bytes = slice_of(out.data, out.size)};
    return true;
}

bool sql_pair_open(struct sql_cell *cell)
{
    struct slice pair = cell->bytes;
    uint8_t type;

    if (cell->type != SQLITE_TEXT || pair.size <= PAIR_HEADER || memcmp(pair.data, PAIR_MARK, 2))
        return false;
    type = pair.data[PAIR_HEADER - 1];
    if (type == SQLITE_TEXT)
        cell->bytes = slice_of(pair.data + PAIR_HEADER, pair.size - PAIR_HEADER);
    else if ((type == SQLITE_INTEGER || type == SQLITE_FLOAT) && pair.size == PAIR_HEADER + 8)
        cell->integer = (int64_t)bytes_load_u64(pair.data + PAIR_HEADER);
    else
        return false;
    cell->type = type;
    return true;
}

static void decimal_return(sqlite3_context *context, struct sql_cell cell)
{
    if (cell.type == SQLITE_INTEGER)
        sqlite3_result_int64(context, cell.integer);
    else if (cell.type == SQLITE_FLOAT)
        sqlite3_result_double(context, cell.real);
    else
        sqlite3_result_text(context, (const char *)cell.bytes.data, (int)cell.bytes.size,
                            SQLITE_TRANSIENT);
}

/* Returns how many bytes of a text an error message shows. */
static int quoted_size(struct slice text)
{
    size_t size = text.size < QUOTED_MAX ? text.size : QUOTED_MAX;

    while (size > 0 && size < text.size && (text.data[size] & 0xc0) == 0x80)
        size--;
    return (int)size;
}

static void decimal_refuse(sqlite3_context *context, sqlite3_value *name, struct slice text)
{
    const uint8_t *column = sqlite3_value_text(name);
    char *message;

    message = sqlite3_mprintf("%.32s has the text '%.*s', which is not a plain number; begin WHERE "
                              "with typeof(\"%.32w\") <> 'text' to skip such rows, or compare "
                              "\"%.32w\" || '' with a quoted text",
                              column, quoted_size(text), text.data, column, column);
    if (message)
        sqlite3_result_error(context, message, -1);
    else
        sqlite3_result_error_nomem(context);
    sqlite3_free(message);
}

/* "#pair"(x) makes a pair of a number, so that it can be sorted together with other pairs. */
static void decimal_pair(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]);
    struct buffer pair = {.max = SQL_VALUE_MAX};

    if (!cell_is_number(&cell))
        sqlite3_result_value(context, values[0]);
    else if (sql_pair_make(&pair, &cell))
        decimal_return(context, cell);
    else
        sqlite3_result_error_nomem(context);
    buffer_close(&pair);
}

/* "#stored"(x) returns the stored value of a pair. */
static void decimal_stored(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]);

    if (sql_pair_open(&cell))
        decimal_return(context, cell);
    else
        sqlite3_result_value(context, values[0]);
}

/* "#number"(x) returns the number of a pair, but the text of a code such as 007. */
static void decimal_number(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]);

    if (!sql_pair_open(&cell))
        sqlite3_result_value(context, values[0]);
    else if (cell.type == SQLITE_TEXT && !jsonscan_is_decimal(cell.bytes))
        decimal_return(context, cell);
    else
        decimal_return(context, pair_number(&cell));
}

/* "#rank"(x, name) returns the value by which x is sorted. It fails for an amount such as $9, which
 * belongs between the numbers. */
static void decimal_rank(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]);

    if (sql_pair_open(&cell))
        decimal_return(context, pair_number(&cell));
    else if (sql_cell_seen(&cell) & SEEN_AMOUNT)
        decimal_refuse(context, values[1], cell.bytes);
    else if (!cell_is_blank(&cell))
        sqlite3_result_value(context, values[0]);
}

/* "#check"(x, name) returns NULL for empty text, and fails for other text that is not a number. */
static void decimal_check(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]);

    if (sql_cell_seen(&cell) & SEEN_WORDS)
        decimal_refuse(context, values[1], cell.bytes);
    else if (!cell_is_blank(&cell))
        sqlite3_result_value(context, values[0]);
}

/* "#plain"(x, bits) returns a value from JSON or from split, and fails if it has one of those bits
 * of `seen`. If words are refused, empty text is a missing value. */
static void decimal_plain(sqlite3_context *context, int, sqlite3_value **values)
{
    struct sql_cell cell = sql_cell_of(values[0]), inner = cell;
    unsigned refused = (unsigned)sqlite3_value_int(values[1]), seen = sql_cell_seen(&cell);
    bool is_quoted = (seen & SEEN_WORDS) && cell.bytes.size > 2 && cell.bytes.data[0] == '"' &&
                     cell.bytes.data[cell.bytes.size - 1] == '"';
    const char *advice = "it is unclear whether to compare it as a number or as text; append + 0 "
                         "for the number, or || '' for the text";
    char message[256];

    if (is_quoted) {
        inner.bytes = slice_of(cell.bytes.data + 1, cell.bytes.size - 2);
        seen |= sql_cell_seen(&inner);
        advice = "its quotes are part of that text; write ->> instead of -> to remove them";
    } else if (seen & SEEN_WORDS) {
        advice = "it is not a plain number; skip such rows with typeof or GLOB, or CAST it AS "
                 "numeric to use its leading digits";
    }
    if (seen & refused) {
        sqlite3_snprintf(sizeof(message), message,
                         "a JSON function or split returns the string '%.*s', and %s",
                         quoted_size(cell.bytes), cell.bytes.data, advice);
        sqlite3_result_error(context, message, -1);
    } else if (!(refused & SEEN_WORDS) || !cell_is_blank(&cell)) {
        sqlite3_result_value(context, values[0]);
    }
}

int sql_decimal_register(sqlite3 *db)
{
    static const struct {
        const char *name;
        int arguments;
        sql_function *call;
    } FUNCTIONS[] = {{"#pair", 1, decimal_pair},     {"#stored", 1, decimal_stored},
                     {"#number", 1, decimal_number}, {"#plain", 2, decimal_plain},
                     {"#rank", 2, decimal_rank},     {"#check", 2, decimal_check}};
    int code = SQLITE_OK;

    for (size_t i = 0; code == SQLITE_OK && i < SQL_COUNT(FUNCTIONS); i++)
        code = sqlite3_create_function(db, FUNCTIONS[i].name, FUNCTIONS[i].arguments,
                                       SQL_JSON_FUNCTION, NULL, FUNCTIONS[i].call, NULL, NULL);
    return code;
}
