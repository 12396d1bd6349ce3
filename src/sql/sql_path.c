/* sql_path.c: makes JSON paths match names that are written with escapes, such as "K\u00f6ln".
 *
 * Before version 3.45, SQLite compares names byte by byte. Each function that looks up a name is
 * therefore replaced by one that decodes the names in its arguments and calls the original. */
#include "ensure.h"
#include "sql_private.h"

#define PATH_IS_NEEDED (SQLITE_VERSION_NUMBER < 3045000)
#define PATH_ARGUMENTS_MAX 127 /* SQLite's limit */

/* Returns a document or path without optional escapes in its names. That is the value itself, a
 * copy that the caller frees, or NULL if memory runs out. */
static sqlite3_value *path_decode(sqlite3_value *value, bool is_document)
{
    int type = sqlite3_value_type(value);
    uint8_t *text = NULL;
    struct slice given;

    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
        text = (uint8_t *)(uintptr_t)sqlite3_value_text(value);
    if (!text || !strchr((const char *)text, '\\'))
        return value;
    given = slice_text((const char *)text);
    value = sqlite3_value_dup(value);
    text = (uint8_t *)(uintptr_t)sqlite3_value_text(value);
    if (!text) {
        sqlite3_value_free(value);
        return NULL;
    }
    /* The JSON functions read up to the first zero byte. */
    text[is_document ? jsonscan_unescape_names(given, text) : jsonscan_unescape(given, text)] = 0;
    return value;
}

/* The arguments that follow the document. */
enum path_form { FORM_PATHS, FORM_PATHS_AND_VALUES, FORM_DOCUMENT };

/* Fills `decoded`, which path_free releases in any case. Returns false if memory runs out. */
static bool path_decode_all(enum path_form form, int count, sqlite3_value **values,
                            sqlite3_value **decoded)
{
    bool is_ok = true;

    ensure(count <= PATH_ARGUMENTS_MAX);
    for (int i = 0; i < count; i++) {
        bool is_kept = count == 1 || (form == FORM_PATHS_AND_VALUES && i > 0 && i % 2 == 0);

        decoded[i] = is_kept ? values[i] : path_decode(values[i], i == 0 || form == FORM_DOCUMENT);
        is_ok &= decoded[i] != NULL;
    }
    return is_ok;
}

static void path_free(int count, sqlite3_value **values, sqlite3_value **decoded)
{
    for (int i = 0; i < count; i++)
        if (decoded[i] != values[i])
            sqlite3_value_free(decoded[i]);
}

/* --- scalar functions */

/* The first fields of SQLite's private FuncDef in the affected versions. */
struct path_builtin {
    int8_t arguments;
    uint32_t flags;
    void *user_data, *next;
    sql_function *call;
};
struct path_builtin *sqlite3FindFunction(sqlite3 *db, const char *name, int arguments,
                                         uint8_t encoding, uint8_t creates);

static void path_call(unsigned index, enum path_form form, sqlite3_context *context, int count,
                      sqlite3_value **values)
{
    const struct sql_engine *engine = sql_engine_of(sqlite3_context_db_handle(context));
    SCRATCH sqlite3_value *decoded[PATH_ARGUMENTS_MAX];

    if (path_decode_all(form, count, values, decoded))
        engine->path_originals[index](context, count, decoded);
    else
        sqlite3_result_error_nomem(context);
    path_free(count, values, decoded);
}

#define PATH_FUNCTIONS(X)                                                                          \
    X(0, "->", FORM_PATHS)                                                                         \
    X(1, "->>", FORM_PATHS)                                                                        \
    X(2, "json_extract", FORM_PATHS)                                                               \
    X(3, "json_type", FORM_PATHS)                                                                  \
    X(4, "json_array_length", FORM_PATHS)                                                          \
    X(5, "json_remove", FORM_PATHS)                                                                \
    X(6, "json_set", FORM_PATHS_AND_VALUES)                                                        \
    X(7, "json_insert", FORM_PATHS_AND_VALUES)                                                     \
    X(8, "json_replace", FORM_PATHS_AND_VALUES)                                                    \
    X(9, "json_patch", FORM_DOCUMENT)

/* The originals need their own user data, so each replacement is a separate C function. */
#define PATH_DEFINE(index, name, form)                                                             \
    static void path_call_##index(sqlite3_context *context, int count, sqlite3_value **values)     \
    {                                                                                              \
        path_call(index, form, context, count, values);                                            \
    }
PATH_FUNCTIONS(PATH_DEFINE)

#define PATH_ENTRY(index, name, form) [index] = {name, path_call_##index},
static const struct {
    const char *name;
    sql_function *call;
} PATH_REPLACED[SQL_PATH_FUNCTIONS] = {PATH_FUNCTIONS(PATH_ENTRY)};

int sql_path_register(struct sql_engine *engine, sqlite3 *db)
{
    int code = SQLITE_OK;

    for (unsigned i = 0; PATH_IS_NEEDED && code == SQLITE_OK && i < SQL_PATH_FUNCTIONS; i++) {
        const char *name = PATH_REPLACED[i].name;
        const struct path_builtin *builtin = sqlite3FindFunction(db, name, 2, SQLITE_UTF8, 0);

        engine->path_originals[i] = builtin->call;
        code = sqlite3_create_function(db, name, builtin->arguments,
                                       SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE,
                                       builtin->user_data, PATH_REPLACED[i].call, NULL, NULL);
    }
    return code;
}

/* --- json_each and json_tree, whose registration the linker directs to this file */

struct path_module {
    sqlite3_module module; /* first */
    const sqlite3_module *original;
};

static int path_filter(sqlite3_vtab_cursor *cursor, int plan, const char *plan_text, int count,
                       sqlite3_value **values)
{
    const struct path_module *module = (const struct path_module *)cursor->pVtab->pModule;
    SCRATCH sqlite3_value *decoded[PATH_ARGUMENTS_MAX];
    int code = path_decode_all(FORM_PATHS, count, values, decoded)
                   ? module->original->xFilter(cursor, plan, plan_text, count, decoded)
                   : SQLITE_NOMEM;

    path_free(count, values, decoded);
    return code;
}

int __wrap_sqlite3_create_module(sqlite3 *db, const char *name, const sqlite3_module *original,
                                 void *data);
__attribute__((used)) int __wrap_sqlite3_create_module(sqlite3 *db, const char *name,
                                                       const sqlite3_module *original, void *data)
{
    struct path_module *module;

    if (!PATH_IS_NEEDED || (strcmp(name, "json_each") != 0 && strcmp(name, "json_tree") != 0))
        return sqlite3_create_module_v2(db, name, original, data, NULL);
    if (!(module = malloc(sizeof(*module))))
        return SQLITE_NOMEM;
    *module = (struct path_module){*original, original};
    module->module.xFilter = path_filter;
    return sqlite3_create_module_v2(db, name, &module->module, module, free);
}
