/* sql_search.c: bounds the functions of SQLite that search one string for another. They may take
 * time in proportion to the product of the two lengths, and one call cannot be interrupted. Each is
 * replaced by a function that checks the lengths and calls the original in a second connection. */
#include "sql_private.h"

#define PRODUCT_MAX 1000000000ll

static const struct search {
    const char *name, *statement;
    int arguments;
} SEARCHES[SQL_SEARCHES] = {{"instr", "SELECT instr(?, ?)", 2},
                            {"replace", "SELECT replace(?, ?, ?)", 3},
                            {"trim", "SELECT trim(?, ?)", 2},
                            {"ltrim", "SELECT ltrim(?, ?)", 2},
                            {"rtrim", "SELECT rtrim(?, ?)", 2},
                            {"glob", "SELECT glob(?, ?)", 2},
                            {"like", "SELECT like(?, ?)", 2},
                            {"like", "SELECT like(?, ?, ?)", 3},
                            {"json_patch", "SELECT json_patch(?, ?)", 2}};

static int64_t search_length(sqlite3_value *value)
{
    int type = sqlite3_value_type(value);

    return type == SQLITE_TEXT || type == SQLITE_BLOB ? sqlite3_value_bytes(value) : 1;
}

static void search_call(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_search *search = sqlite3_user_data(context);
    sqlite3 **db = &search->engine->searcher;
    int code = SQLITE_OK;

    if (search_length(values[0]) * search_length(values[1]) > PRODUCT_MAX) {
        (void)sql_fail(search->engine->error, STATUS_TOO_LARGE,
                       "the product of the lengths of the strings in %s exceeds %lld",
                       SEARCHES[search - search->engine->searches].name, PRODUCT_MAX);
        code = SQLITE_TOOBIG;
    } else if (!*db) {
        code = sqlite3_open_v2(":memory:", db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                               search->engine->vfs_name);
    }
    if (code == SQLITE_OK && !search->statement) {
        (void)sqlite3_limit(*db, SQLITE_LIMIT_LENGTH, SQL_VALUE_MAX);
        code = sqlite3_prepare_v2(*db, SEARCHES[search - search->engine->searches].statement, -1,
                                  &search->statement, NULL);
    }
    for (int i = 0; code == SQLITE_OK && i < count; i++)
        code = sqlite3_bind_value(search->statement, i + 1, values[i]);
    if (code == SQLITE_OK && (code = sqlite3_step(search->statement)) == SQLITE_ROW)
        sqlite3_result_value(context, sqlite3_column_value(search->statement, 0));
    else if (code == SQLITE_ERROR)
        sqlite3_result_error(context, sqlite3_errmsg(*db), -1);
    else
        sqlite3_result_error_code(context, code);
    (void)sqlite3_reset(search->statement);
}

int sql_search_register(struct sql_engine *engine)
{
    int code = SQLITE_OK;

    for (unsigned i = 0; code == SQLITE_OK && i < SQL_SEARCHES; i++) {
        engine->searches[i].engine = engine;
        code = sqlite3_create_function(engine->db, SEARCHES[i].name, SEARCHES[i].arguments,
                                       SQLITE_UTF8 | SQLITE_DETERMINISTIC, &engine->searches[i],
                                       search_call, NULL, NULL);
    }
    return code;
}

void sql_search_close(struct sql_engine *engine)
{
    for (unsigned i = 0; i < SQL_SEARCHES; i++)
        (void)sqlite3_finalize(engine->searches[i].statement);
    (void)sqlite3_close(engine->searcher);
}
