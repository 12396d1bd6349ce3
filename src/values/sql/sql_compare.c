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

/* Examines the first field of a record (https://www.sqlite.org/fileformat.html#record_format), if
 * the size of the header and the field's serial type have one byte each. */
static int compare_record(int size, const void *record, struct vdbe_key *key)
{
    const uint8_t *bytes = record;
    int type = sqlite3_value_type(key->first);
    unsigned serial = size > 1 && bytes[0] < 128 && bytes[1] < 128 ? bytes[1] : 0;

    if (type == SQLITE_TEXT && serial >= 1 && serial <= 9)
        compare_notice(key->first, value_text(key->first));
    else if (type_is_number(type) && serial >= 13 && serial % 2 == 1)
        compare_notice(key->first, slice_of(bytes + bytes[0], (serial - 13) / 2));
    return __real_sqlite3VdbeFindCompare(key)(size, record, key);
}

/* SQLite calls this to search a temporary index, as for IN, EXCEPT and joins with subqueries. */
__attribute__((used)) vdbe_compare *__wrap_sqlite3VdbeFindCompare(struct vdbe_key *key)
{
    (void)key;
    return compare_record;
}
