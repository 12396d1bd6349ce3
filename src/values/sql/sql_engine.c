/* sql_engine.c: a connection to SQLite that can only evaluate queries. It opens no files, reads the
 * time of the query in place of the clock, and stops when its work is cancelled. Each map and each
 * query has a connection of its own. */
#include <stdarg.h>
#include <stdio.h>

#include "sql_sqlite.h"

#define UNIX_EPOCH_JULIAN_MS 210866760000000ll
#define CANCEL_CHECK_STEPS 32 /* few, because one step on long strings takes milliseconds */

bool sql_fail(struct sql_error *error, enum status status, const char *format, ...)
{
    va_list arguments;

    if (error->status != STATUS_OK)
        return false;
    error->status = status;
    va_start(arguments, format);
    (void)vsnprintf(error->detail, sizeof(error->detail), format, arguments);
    va_end(arguments);
    return false;
}

static bool engine_fail_memory(struct sql_error *error, const char *what)
{
    if (error->status == STATUS_OK)
        (void)snprintf(error->hint, sizeof(error->hint),
                       "select fewer rows, columns or groups, or raise the setting sql.memory");
    return sql_fail(error, STATUS_TOO_LARGE, "%s the setting sql.memory", what);
}

bool sql_fail_rows(struct sql_error *error)
{
    return engine_fail_memory(error, "the rows that queries hold at this peer exceed a quarter of");
}

bool sql_engine_fail(struct sql_engine *engine)
{
    int code = sqlite3_errcode(engine->db);

    if (code == SQLITE_NOMEM || code == SQLITE_OK)
        return engine_fail_memory(engine->error, "sorting, grouping or joining needs over half of");
    if (code == SQLITE_TOOBIG)
        return sql_fail(engine->error, STATUS_TOO_LARGE, "a string or row exceeds %u MiB",
                        SQL_VALUE_MAX >> 20);
    if (strcmp(sqlite3_errmsg(engine->db), "malformed JSON") == 0)
        return sql_fail(engine->error, STATUS_BAD,
                        "malformed JSON: -> or a JSON function got other text; find such rows with "
                        "WHERE NOT json_valid(...)");
    return sql_fail(engine->error, STATUS_BAD, "%s", sqlite3_errmsg(engine->db));
}

static int engine_time(sqlite3_vfs *vfs, sqlite3_int64 *julian_ms)
{
    *julian_ms = UNIX_EPOCH_JULIAN_MS + (sqlite3_int64)((struct sql_engine *)vfs)->wall_ms;
    return SQLITE_OK;
}

static int engine_open_file(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
                            int *opened)
{
    (void)vfs, (void)name, (void)flags, (void)opened;
    file->pMethods = NULL;
    return SQLITE_CANTOPEN;
}

struct sql_engine *sql_engine_of(sqlite3 *db)
{
    sqlite3_vfs *vfs = NULL;

    (void)sqlite3_file_control(db, NULL, SQLITE_FCNTL_VFS_POINTER, (void *)&vfs);
    return vfs && vfs->xOpen == engine_open_file ? (struct sql_engine *)vfs : NULL;
}

static void engine_observe(struct sql_engine *engine, const char *table, const char *name)
{
    for (uint32_t i = 0; i < engine->observed_count; i++) {
        struct sql_column *column = strcasecmp(engine->observed[i].name, table) == 0
                                        ? sql_column_find(&engine->observed[i], slice_text(name))
                                        : NULL;

        if (column)
            column->is_needed = true;
    }
}

static int engine_authorize(void *context, int action, const char *first, const char *second,
                            const char *database, const char *view)
{
    struct sql_engine *engine = context;

    (void)database, (void)view;
    if (engine->work->is_cancelled) /* nothing else interrupts the planner */
        return SQLITE_DENY;
    if (action == SQLITE_FUNCTION)
        return sql_dialect_has(second) ? SQLITE_OK : SQLITE_DENY;
    if (action == SQLITE_READ)
        engine_observe(engine, first, second);
    /* SQLite asks for these when a virtual table declares its columns. */
    if (action == SQLITE_UPDATE || action == SQLITE_INSERT || action == SQLITE_CREATE_INDEX)
        return strncmp(first, "sqlite_", 7) == 0 ? SQLITE_OK : SQLITE_DENY;
    return action == SQLITE_SELECT || action == SQLITE_READ || action == SQLITE_RECURSIVE
               ? SQLITE_OK
               : SQLITE_DENY;
}

static int engine_is_cancelled(void *work)
{
    return ((struct work *)work)->is_cancelled;
}

bool sql_engine_open(struct sql_engine *engine)
{
    const sqlite3_vfs *system = sqlite3_vfs_find(NULL);
    sqlite3 *db;

    if (!system)
        return sql_engine_fail(engine);
    if (sqlite3_libversion_number() != SQLITE_VERSION_NUMBER)
        return sql_fail(engine->error, STATUS_BAD,
                        "this peer cannot run SQL: its SQLite library differs from the header that "
                        "it was built with");
    (void)sqlite3_hard_heap_limit64((sqlite3_int64)(engine->memory / 2)); /* of the process */
    (void)snprintf(engine->vfs_name, sizeof(engine->vfs_name), "%p", (void *)engine);
    engine->vfs = (sqlite3_vfs){.iVersion = 2,
                                .szOsFile = system->szOsFile,
                                .mxPathname = system->mxPathname,
                                .zName = engine->vfs_name,
                                .xOpen = engine_open_file,
                                .xCurrentTimeInt64 = engine_time};
    if (sqlite3_vfs_register(&engine->vfs, 0) ||
        sqlite3_open_v2(":memory:", &engine->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                        engine->vfs_name))
        return sql_engine_fail(engine);
    db = engine->db;
    (void)sqlite3_limit(db, SQLITE_LIMIT_LENGTH, SQL_VALUE_MAX);
    /* A Bloom filter would skip the comparisons that sql_compare.c must see. */
    (void)sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db, VDBE_BLOOM_FILTER);
    sqlite3_progress_handler(db, CANCEL_CHECK_STEPS, engine_is_cancelled, engine->work);
    if (sqlite3_exec(db, "PRAGMA temp_store = MEMORY", NULL, NULL, NULL) ||
        sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DML, 0, NULL) ||
        sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL) ||
        sqlite3_drop_modules(db, NULL) || sql_stats_register(db) || sql_words_register(db) ||
        sql_sum_register(db) || sql_decimal_register(db) || sql_dialect_register(db) ||
        sql_json_call_register(engine) || sql_json_each_register(engine) ||
        sql_guard_register(engine) || sqlite3_set_authorizer(db, engine_authorize, engine))
        return sql_engine_fail(engine);
    return true;
}

void sql_engine_close(struct sql_engine *engine)
{
    (void)sqlite3_close(engine->db);
    sql_guard_close(engine);
    sql_documents_close(engine);
    if (engine->vfs.zName)
        (void)sqlite3_vfs_unregister(&engine->vfs);
    *engine = (struct sql_engine){0};
}
