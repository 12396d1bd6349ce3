/* sql_compare.c: notices when SQLite compares a number with text that begins like one.
 *
 * In SQLite, `trim(age) > 30` is true of every row, because all text is greater than every number.
 * Only the running statement knows the type of such an expression. So the linker directs SQLite's
 * two comparison functions here, and sql_check_result refuses the query. */
#include "sql_sqlite.h"

static bool type_is_number(int type)
{
    return type == SQLITE_INTEGER || type == SQLITE_FLOAT;
}

/* Handles the comparison of a number with `text`. `operand` is the value that SQLite has unpacked:
 * the number if possible, and otherwise the text. */
static void compare_notice(sqlite3_value *operand, struct slice text)
{
    sqlite3 *db = ((const struct vdbe_value *)operand)->db;
    struct sql_engine *engine = db ? sql_engine_of(db) : NULL;
    uint32_t seen = sql_cell_seen(&(struct sql_cell){.type = SQLITE_TEXT, .bytes = text});

    if (!engine)
        return;
    engine->has_mixed_words |= (seen & SEEN_WORDS) != 0;
    engine->has_mixed_codes |= (seen & (SEEN_OTHER_NUMBER | SEEN_AMOUNT)) != 0;
    engine->has_mixed_types |=
        (seen & SEEN_DIGITS) ||
        ((seen & SEEN_OTHER_NUMBER) && type_is_number(sqlite3_value_type(operand)) &&
         sqlite3_value_double(operand) == sql_real(text));
}

static struct slice value_text(sqlite3_value *value)
{
    const struct vdbe_value *inner = (const struct vdbe_value *)value;

    return slice_of(inner->text, (size_t)inner->size);
}

/* SQLite calls this for operators, CASE, min, max and nullif. */
__attribute__((used)) int __wrap_sqlite3MemCompare(sqlite3_value *a, sqlite3_value *b,
                                                   const void *collation)
{
    int first = sqlite3_value_type(a), second = sqlite3_value_type(b);

    if (first == SQLITE_TEXT && type_is_number(second))
        compare_notice(b, value_text(a));
    else if (second == SQLITE_TEXT && type_is_number(first))
        compare_notice(a, value_text(b));
    return __real_sqlite3MemCompare(a, b, collation);
}

/* Reads one of SQLite's varints, which are big-endian. */
static uint64_t record_varint(struct reader *in)
{
    uint64_t number = 0;
    uint8_t byte;

    do
        number = number << 7 | ((byte = read_u8(in)) & 127);
    while (byte >= 128);
    return number;
}

/* Examines the fields of a record (https://www.sqlite.org/fileformat.html#record_format). */
static int compare_record(int size, const void *record, struct vdbe_key *key)
{
    static const uint8_t SIZES[12] = {0, 1, 2, 3, 4, 6, 8, 8};
    struct reader header = reader_over(slice_of(record, (size_t)size)), body = header;

    header.size = read_slice(&body, record_varint(&header)).size;
    for (unsigned i = 0; i < key->count && header.at < header.size; i++) {
        sqlite3_value *field = (sqlite3_value *)&key->fields[i];
        uint64_t serial = record_varint(&header);
        struct slice bytes = read_slice(&body, serial < 12 ? SIZES[serial] : (serial - 12) / 2);
        int type = sqlite3_value_type(field);

        if (type == SQLITE_TEXT && serial >= 1 && serial <= 9)
            compare_notice(field, value_text(field));
        else if (type_is_number(type) && serial >= 13 && serial % 2 == 1)
            compare_notice(field, bytes);
    }
    return __real_sqlite3VdbeFindCompare(key)(size, record, key);
}

/* SQLite calls this to search a temporary index, as for IN, EXCEPT and joins with subqueries. */
__attribute__((used)) vdbe_compare *__wrap_sqlite3VdbeFindCompare(struct vdbe_key *key)
{
    (void)key;
    return compare_record;
}
