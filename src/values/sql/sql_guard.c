/* sql_guard.c: bounds the functions of SQLite whose time is not proportional to the size
 * of their arguments, because one call cannot be interrupted. Each is replaced by a function that
 * checks the arguments and calls the original in a second connection. A search also fails if the
 * escapes of JSON text could hide a match. */
#include "sql_private.h"

#define PRODUCT_MAX 1000000000

static int64_t guard_length(sqlite3_value *value)
{
    int type = sqlite3_value_type(value);

    return type == SQLITE_TEXT || type == SQLITE_BLOB ? sqlite3_value_bytes(value) : 1;
}

static int64_t guard_product(int count, sqlite3_value **values)
{
    (void)count;
    return guard_length(values[0]) * guard_length(values[1]);
}

/* Returns the sum of the lengths of printf's arguments, and of its widths and precisions. */
static int64_t guard_format_size(int count, sqlite3_value **values)
{
    const char *at = count > 0 ? (const char *)sqlite3_value_text(values[0]) : NULL;
    int64_t size = 0;

    for (int i = 0; i < count; i++)
        size += guard_length(values[i]);
    for (int next = 1; at && (at = strchr(at, '%')); at += *at != 0) {
        int64_t number = 0;

        for (at++; *at && strchr("-+ #!,.*l0123456789", *at); at++) {
            if (*at >= '0' && *at <= '9' && number <= SQL_VALUE_MAX) {
                number = number * 10 + (*at - '0');
                continue;
            }
            size += number;
            number = 0;
            if (*at == '*' && next < count)
                size += llabs(sqlite3_value_int(values[next++]));
        }
        size += number;
        next += *at != '%' && *at != 'n';
    }
    return size;
}

static const struct guard_limit {
    int64_t (*measure)(int count, sqlite3_value **values);
    int max;
    const char *what;
} GUARD_SEARCH = {guard_product, PRODUCT_MAX, "the product of the lengths of the strings"},
  GUARD_FORMAT = {guard_format_size, SQL_VALUE_MAX,
                  "the sum of the lengths, widths and precisions"};

static const struct guarded {
    const char *name;
    int arguments; /* -1: any number */
    const struct guard_limit *limit;
    int pattern; /* of a search: the position of that argument, counting from 1 */
} GUARDED[SQL_GUARDS] = {{"instr", 2, &GUARD_SEARCH, 2},   {"replace", 3, &GUARD_SEARCH, 2},
                         {"trim", 2, &GUARD_SEARCH, 0},    {"ltrim", 2, &GUARD_SEARCH, 0},
                         {"rtrim", 2, &GUARD_SEARCH, 0},   {"glob", 2, &GUARD_SEARCH, 1},
                         {"like", 2, &GUARD_SEARCH, 1},    {"like", 3, &GUARD_SEARCH, 1},
                         {"printf", -1, &GUARD_FORMAT, 0}, {"format", -1, &GUARD_FORMAT, 0}};

/* Returns whether JSON text has an escape that may stand for a character of a pattern. */
static bool guard_may_miss(sqlite3_value *subject, sqlite3_value *pattern)
{
    struct sql_cell text = sql_cell_of(subject), wanted = sql_cell_of(pattern);

    return text.type == SQLITE_TEXT && wanted.type == SQLITE_TEXT && text.bytes.size > 0 &&
           memchr("{[\"", text.bytes.data[0], 3) &&
           memchr(text.bytes.data, '\\', text.bytes.size) &&
           sql_escapes_differ(sql_escapes_seen(text.bytes) % SEEN_UNESCAPED,
                              sql_escapes_seen(wanted.bytes));
}

/* Prepares the call of the original function, unless the previous call had the same form. */
static int guard_prepare(struct sql_guard *guard, const struct guarded *function, int count)
{
    sqlite3_str *call;
    int code;

    if (guard->statement && function->arguments >= 0)
        return SQLITE_OK;
    call = sqlite3_str_new(NULL);
    sqlite3_str_appendf(call, "SELECT %s(", function->name);
    for (int i = 0; i < count; i++)
        sqlite3_str_appendall(call, i ? ",?" : "?");
    sqlite3_str_appendall(call, ")");
    code = sqlite3_str_errcode(call);
    if (code == SQLITE_OK && (!guard->statement || strcmp(sqlite3_sql(guard->statement),
                                                          sqlite3_str_value(call)) != 0)) {
        (void)sqlite3_finalize(guard->statement);
        (void)sqlite3_limit(guard->engine->unguarded, SQLITE_LIMIT_LENGTH, SQL_VALUE_MAX);
        code = sqlite3_prepare_v2(guard->engine->unguarded, sqlite3_str_value(call), -1,
                                  &guard->statement, NULL);
    }
    sqlite3_free(sqlite3_str_finish(call));
    return code;
}

/* printf returns NULL both for an overflow and for an empty result. With a longer format, only the
 * overflow remains. Returns SQLITE_TOOBIG for an overflow, and otherwise SQLITE_DONE. */
static int guard_check_overflow(sqlite3_stmt *call, sqlite3_value *format)
{
    bool has_result;

    (void)sqlite3_reset(call);
    (void)sqlite3_bind_text(call, 1, sqlite3_mprintf(" %s", sqlite3_value_text(format)), -1,
                            sqlite3_free);
    has_result = sqlite3_step(call) == SQLITE_ROW && sqlite3_column_type(call, 0) != SQLITE_NULL;
    return has_result ? SQLITE_DONE : SQLITE_TOOBIG;
}

static void guard_call(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_guard *guard = sqlite3_user_data(context);
    struct sql_engine *engine = guard->engine;
    const struct guarded *function = &GUARDED[guard - engine->guards];
    int64_t size = function->limit->measure(count, values);
    int code = SQLITE_OK;

    if (engine->work->is_cancelled) {
        code = SQLITE_INTERRUPT;
    } else if (size > function->limit->max) {
        (void)sql_fail(engine->error, STATUS_TOO_LARGE, "%s in %s exceeds %d",
                       function->limit->what, function->name, function->limit->max);
        code = SQLITE_TOOBIG;
    } else if (function->pattern &&
               guard_may_miss(values[2 - function->pattern], values[function->pattern - 1])) {
        sqlite3_result_error(
            context,
            "the statement searches JSON with escapes such as K\\u00f6ln, which "
            "the pattern would miss; search a string field, or the column atom of json_tree",
            -1);
        return;
    } else if (!engine->unguarded) {
        code = sqlite3_open_v2(":memory:", &engine->unguarded,
                               SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, engine->vfs_name);
        if (code == SQLITE_OK)
            code = sql_dialect_register(engine->unguarded);
    }
    if (code == SQLITE_OK)
        code = guard_prepare(guard, function, count);
    for (int i = 0; code == SQLITE_OK && i < count; i++)
        code = sqlite3_bind_value(guard->statement, i + 1, values[i]);
    if (code == SQLITE_OK)
        code = sqlite3_step(guard->statement);
    /* Quoting and wide characters can still make printf overflow. */
    if (code == SQLITE_ROW && function->limit == &GUARD_FORMAT && size > SQL_VALUE_MAX / 8 &&
        sqlite3_column_type(guard->statement, 0) == SQLITE_NULL)
        code = guard_check_overflow(guard->statement, values[0]);
    if (code == SQLITE_ROW)
        sqlite3_result_value(context, sqlite3_column_value(guard->statement, 0));
    else if (code == SQLITE_ERROR)
        sqlite3_result_error(context, sqlite3_errmsg(engine->unguarded), -1);
    else if (code != SQLITE_DONE)
        sqlite3_result_error_code(context, code);
    (void)sqlite3_reset(guard->statement);
}

int sql_guard_register(struct sql_engine *engine)
{
    int code = SQLITE_OK;

    for (unsigned i = 0; code == SQLITE_OK && i < SQL_GUARDS; i++) {
        engine->guards[i].engine = engine;
        code = sqlite3_create_function(engine->db, GUARDED[i].name, GUARDED[i].arguments,
                                       SQLITE_UTF8 | SQLITE_DETERMINISTIC, &engine->guards[i],
                                       guard_call, NULL, NULL);
    }
    return code;
}

void sql_guard_close(struct sql_engine *engine)
{
    for (unsigned i = 0; i < SQL_GUARDS; i++)
        (void)sqlite3_finalize(engine->guards[i].statement);
    (void)sqlite3_close(engine->unguarded);
}
