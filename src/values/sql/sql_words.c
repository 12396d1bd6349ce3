/* sql_words.c: the table-valued function split(text, separator), with the column `part`. Without a
 * separator, it returns the words between white space. */
#include "sql_private.h"

enum { WORDS_PART, WORDS_TEXT, WORDS_SEPARATOR };

struct words {
    sqlite3_vtab_cursor base;
    sqlite3_value *arguments[2]; /* owned */
    struct slice rest, separator, part;
    bool is_last, is_done;
    sqlite3_int64 row;
};

static int words_connect(sqlite3 *db, void *context, int argc, const char *const *argv,
                         sqlite3_vtab **out, char **error)
{
    int code = sqlite3_declare_vtab(db, "CREATE TABLE x(part, \"#text\" HIDDEN, \"#by\" HIDDEN)");

    (void)context, (void)argc, (void)argv, (void)error;
    if (code != SQLITE_OK)
        return code;
    *out = calloc(1, sizeof(**out));
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static int words_disconnect(sqlite3_vtab *table)
{
    free(table);
    return SQLITE_OK;
}

static int words_best_index(sqlite3_vtab *table, sqlite3_index_info *info)
{
    bool has_text = false;

    for (int i = 0; i < info->nConstraint; i++) {
        int column = info->aConstraint[i].iColumn;

        if (column <= WORDS_PART || info->aConstraint[i].op != SQLITE_INDEX_CONSTRAINT_EQ)
            continue;
        if (!info->aConstraint[i].usable)
            return SQLITE_CONSTRAINT;
        info->aConstraintUsage[i].argvIndex = column;
        info->aConstraintUsage[i].omit = 1;
        has_text |= column == WORDS_TEXT;
    }
    info->estimatedCost = 10;
    if (!has_text)
        table->zErrMsg = sqlite3_mprintf("split needs a text and optionally a separator");
    return has_text ? SQLITE_OK : SQLITE_ERROR;
}

static int words_open(sqlite3_vtab *table, sqlite3_vtab_cursor **out)
{
    (void)table;
    *out = calloc(1, sizeof(struct words));
    return *out ? SQLITE_OK : SQLITE_NOMEM;
}

static void words_clear(struct words *words)
{
    sqlite3_value_free(words->arguments[0]);
    sqlite3_value_free(words->arguments[1]);
    *words = (struct words){.base = words->base};
}

static int words_close(sqlite3_vtab_cursor *cursor)
{
    words_clear((struct words *)cursor);
    free(cursor);
    return SQLITE_OK;
}

static int words_next(sqlite3_vtab_cursor *cursor)
{
    struct words *words = (struct words *)cursor;
    size_t skipped = words->separator.size ? words->separator.size : 1;

    do {
        const uint8_t *at = words->rest.data, *end = at + words->rest.size, *stop = at;

        words->is_done = words->is_last;
        if (words->is_done)
            break;
        if (words->separator.size > 0)
            stop = memmem(at, words->rest.size, words->separator.data, words->separator.size);
        else
            while (stop < end && *stop != ' ' && (*stop < '\t' || *stop > '\r'))
                stop++;
        words->is_last = !stop || stop == end;
        words->part = slice_of(at, (size_t)((stop ? stop : end) - at));
        if (!words->is_last)
            words->rest = slice_of(stop + skipped, (size_t)(end - stop) - skipped);
    } while (words->part.size == 0 && words->separator.size == 0);
    words->row++;
    return SQLITE_OK;
}

static int words_filter(sqlite3_vtab_cursor *cursor, int number, const char *text, int argc,
                        sqlite3_value **argv)
{
    struct words *words = (struct words *)cursor;

    (void)number, (void)text;
    words_clear(words);
    for (int i = 0; i < argc; i++) {
        struct slice *bytes = i == 0 ? &words->rest : &words->separator;

        words->is_done = sqlite3_value_type(argv[i]) == SQLITE_NULL;
        if (words->is_done)
            return SQLITE_OK;
        words->arguments[i] = sqlite3_value_dup(argv[i]);
        bytes->data = words->arguments[i] ? sqlite3_value_text(words->arguments[i]) : NULL;
        if (!bytes->data)
            return SQLITE_NOMEM;
        bytes->size = (size_t)sqlite3_value_bytes(words->arguments[i]);
    }
    return words_next(cursor);
}

static int words_is_done(sqlite3_vtab_cursor *cursor)
{
    return ((struct words *)cursor)->is_done;
}

static int words_column(sqlite3_vtab_cursor *cursor, sqlite3_context *context, int column)
{
    const struct words *words = (struct words *)cursor;

    if (column == WORDS_PART)
        sqlite3_result_text(context, (const char *)words->part.data, (int)words->part.size,
                            SQLITE_TRANSIENT);
    else if (words->arguments[column - WORDS_TEXT])
        sqlite3_result_value(context, words->arguments[column - WORDS_TEXT]);
    return SQLITE_OK;
}

static int words_row(sqlite3_vtab_cursor *cursor, sqlite3_int64 *row)
{
    *row = ((struct words *)cursor)->row;
    return SQLITE_OK;
}

static const sqlite3_module WORDS_MODULE = {.xConnect = words_connect,
                                            .xBestIndex = words_best_index,
                                            .xDisconnect = words_disconnect,
                                            .xOpen = words_open,
                                            .xClose = words_close,
                                            .xFilter = words_filter,
                                            .xNext = words_next,
                                            .xEof = words_is_done,
                                            .xColumn = words_column,
                                            .xRowid = words_row};

int sql_words_register(sqlite3 *db)
{
    return sqlite3_create_module(db, "split", &WORDS_MODULE, NULL);
}
