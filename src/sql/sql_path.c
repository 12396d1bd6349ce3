/* sql_path.c: makes JSON paths match names that are written with escapes, such as "K\u00f6ln".
 *
 * Before version 3.45, SQLite compares names byte by byte, and later versions expand the short
 * paths of -> and ->> in another way. Each function that looks up a name is therefore replaced by
 * one that follows the path itself, writes each name as the document does, and calls the original.
 * json_patch compares two documents, so their names are decoded instead.
 *
 * The replacements also notice numbers that SQLite rounds, for which the query gets a warning. */
#include "ensure.h"
#include "sql_sqlite.h"

#define PATH_DECODES_NAMES (SQLITE_VERSION_NUMBER >= 3045000)

/* --- one path */

struct path_walk {
    const char *rest;   /* the part of the path that has not been followed yet */
    struct slice value; /* the part of the document that has been reached */
    uint8_t *scratch;   /* as large as the document and the path together */
    sqlite3_str *out;   /* the new path */
};

/* Follows [N] or [#-N]. Returns false if there is no such element. */
static bool walk_index(struct path_walk *walk)
{
    bool is_from_end = strncmp(walk->rest, "[#-", 3) == 0;
    const char *end = walk->rest + (is_from_end ? 3 : 1);
    uint32_t index = 0, count = 0;
    struct jsonscan scan, counting;

    for (; *end >= '0' && *end <= '9'; end++)
        index = index * 10 + (uint32_t)(*end - '0');
    if (*end++ != ']' || !jsonscan_open(&scan, walk->value, '['))
        return false;
    for (counting = scan; is_from_end && jsonscan_next(&counting);)
        count++;
    for (uint32_t i = 0; i <= (is_from_end ? count - index : index); i++)
        if (!jsonscan_next(&scan))
            return false;
    sqlite3_str_append(walk->out, walk->rest, (int)(end - walk->rest));
    walk->rest = end;
    walk->value = scan.value;
    return true;
}

/* Finds the field that has a label as its name, with or without the name's escapes. */
static bool walk_find(struct path_walk *walk, struct slice label, struct jsonscan *scan)
{
    if (jsonscan_open(scan, walk->value, '{'))
        while (jsonscan_next(scan))
            if (slice_equal(slice_of(scan->name.data + 1, scan->name.size - 2), label) ||
                slice_equal(jsonscan_unquote(scan->name, walk->scratch), label))
                return true;
    return false;
}

/* Appends the label that SQLite matches with a name, which is given with its quotes. */
static void walk_put_name(struct path_walk *walk, struct slice name)
{
    struct slice label = slice_of(name.data + 1, name.size - 2);

    if (!memchr(label.data, '"', label.size)) {
        sqlite3_str_appendf(walk->out, ".%.*s", (int)name.size, name.data);
    } else if (memchr(label.data, '.', label.size) || memchr(label.data, '[', label.size)) {
        /* SQLite accepts a quote only in an unquoted label, and a dot or bracket only in a quoted
         * one. For a name with both, the path gets a syntax error. */
        sqlite3_str_appendf(walk->out, "%c.%.*s", PATH_DECODES_NAMES ? '!' : '[', (int)label.size,
                            label.data);
    } else if (PATH_DECODES_NAMES) {
        sqlite3_str_appendall(walk->out, ".\"");
        for (size_t i = 0; i < label.size; i++)
            sqlite3_str_append(walk->out,
                               label.data[i] == '"' ? "u0022" : (const char *)&label.data[i],
                               label.data[i] == '"' ? 5 : 1);
        sqlite3_str_appendall(walk->out, "\"");
    } else {
        sqlite3_str_appendf(walk->out, ".%.*s", (int)label.size, label.data);
    }
}

/* Follows a label, which may be in quotes. Returns false if there is no such field. */
static bool walk_label(struct path_walk *walk, const char *begin)
{
    bool is_quoted = *begin == '"';
    const char *end = begin + (is_quoted ? 1 : strcspn(begin, ".["));
    struct jsonscan scan;
    struct slice label;

    while (is_quoted && *end && *end != '"')
        end += 1 + (*end == '\\' && end[1]);
    if (is_quoted && *end++ != '"')
        return false;
    label = slice_of(begin, (size_t)(end - begin));
    if (!(is_quoted && jsonscan_is_valid(label) &&
          walk_find(walk, jsonscan_unquote(label, walk->scratch + walk->value.size), &scan)) &&
        !walk_find(walk, is_quoted ? slice_of(begin + 1, label.size - 2) : label, &scan))
        return false;
    walk_put_name(walk, scan.name);
    walk->rest = end;
    walk->value = scan.value;
    return true;
}

sqlite3_value *sql_value_of(void *text)
{
    sqlite3_value *value = text ? sqlite3ValueNew(NULL) : NULL;

    if (value)
        sqlite3ValueSetStr(value, -1, text, SQLITE_UTF8, sqlite3_free);
    else
        sqlite3_free(text);
    return value;
}

static const char *path_text_of(sqlite3_value *value)
{
    int type = value ? sqlite3_value_type(value) : SQLITE_NULL;
    const void *text =
        type == SQLITE_TEXT || type == SQLITE_BLOB ? sqlite3_value_text(value) : NULL;

    return text ? text : "";
}

/* Expands an operator's path as 3.40 does, unless all versions agree on it. */
static sqlite3_value *path_expand(sqlite3_value *value)
{
    static const char PLAIN[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
    int type = sqlite3_value_type(value);
    const char *path = (const char *)sqlite3_value_text(value);
    bool is_index = path && *path >= '0' && *path <= '9';

    if (!PATH_DECODES_NAMES || !path || *path == '$' ||
        (*path && !path[strspn(path, PLAIN)] && is_index == (type == SQLITE_INTEGER)))
        return value;
    return sql_value_of(sqlite3_mprintf(is_index ? "$[%s]" : *path == '[' ? "$%s" : "$.%s", path));
}

/* Returns a path with the escapes that the document uses. The result is the argument, a new value,
 * or NULL if memory runs out. An operator's path needs no "$." */
static sqlite3_value *path_adapt(const struct work *work, const char *document,
                                 sqlite3_value *value, bool is_operator)
{
    const char *path = path_text_of(value);
    struct path_walk walk = {.rest = path + (*path == '$'), .value = slice_text(document)};
    struct jsonscan scan;
    bool is_found;

    if (*path != '$' && (!is_operator || !*path))
        return is_operator ? path_expand(value) : value;
    /* SQLite takes ->> '2024' for an index even in an object. */
    if (*path >= '0' && *path <= '9' ? !jsonscan_open(&scan, walk.value, '{')
                                     : !strchr(document, '\\') && !strchr(path, '\\'))
        return is_operator ? path_expand(value) : value;
    if (!(walk.scratch = sqlite3_malloc64(walk.value.size + strlen(path))))
        return NULL;
    walk.out = sqlite3_str_new(NULL);
    sqlite3_str_appendchar(walk.out, 1, '$');
    is_found = *path == '$' || *path == '[' || walk_label(&walk, path);
    if (!is_found)
        sqlite3_str_appendchar(walk.out, 1, '.');
    while (is_found && !work->is_cancelled)
        is_found = *walk.rest == '[' ? walk_index(&walk)
                                     : *walk.rest == '.' && walk_label(&walk, walk.rest + 1);
    sqlite3_str_appendall(walk.out, walk.rest);
    sqlite3_free(walk.scratch);
    return sql_value_of(sqlite3_str_finish(walk.out));
}

/* Returns a document without optional escapes in its names, in the same way as path_adapt. */
static sqlite3_value *path_unescape(sqlite3_value *value)
{
    const char *text = path_text_of(value);
    uint8_t *copy;

    if (!strchr(text, '\\'))
        return value;
    if ((copy = sqlite3_malloc64(strlen(text) + 1)))
        copy[jsonscan_unescape_names(slice_text(text), copy)] = 0;
    return sql_value_of(copy);
}

/* --- the arguments of a call */

/* The arguments that follow the document. */
enum path_form { FORM_OPERAND, FORM_PATHS, FORM_REMOVALS, FORM_PATHS_AND_VALUES, FORM_DOCUMENT };

/* Fills `adapted`, which path_free releases in any case. Returns a result code of SQLite. */
static int path_adapt_all(const struct work *work, enum path_form form, int count,
                          sqlite3_value **values, sqlite3_value **adapted)
{
    bool is_ok = true;

    ensure(count <= SQL_ARGUMENTS_MAX);
    for (int i = 0; i < count; i++) {
        /* A removal shifts the indexes of the next path, which then cannot be followed here. */
        if (form == FORM_DOCUMENT || (form == FORM_REMOVALS && count > 2 && i == 0))
            adapted[i] = path_unescape(values[i]);
        else if (i == 0 || (form == FORM_PATHS_AND_VALUES && i % 2 == 0))
            adapted[i] = values[i];
        else
            adapted[i] =
                path_adapt(work, path_text_of(adapted[0]), values[i], form == FORM_OPERAND);
        is_ok &= adapted[i] != NULL;
    }
    return work->is_cancelled ? SQLITE_INTERRUPT : is_ok ? SQLITE_OK : SQLITE_NOMEM;
}

static void path_free(int count, sqlite3_value **values, sqlite3_value **adapted)
{
    for (int i = 0; i < count; i++)
        if (adapted[i] != values[i])
            sqlite3_value_free(adapted[i]);
}

/* Returns whether a document has a number that is rounded to `result`, or to anything if that is
 * NULL. */
static bool path_rounds(sqlite3_value *document, sqlite3_value *result)
{
    bool is_in_string = false;

    for (const char *at = path_text_of(document); *at; at++) {
        if (*at == '"') {
            is_in_string = !is_in_string;
        } else if (is_in_string) {
            at += *at == '\\' && at[1];
        } else if (*at == '-' || (*at >= '0' && *at <= '9')) {
            struct slice number = slice_of(at, strspn(at, "0123456789+-.eE"));

            if (sql_is_rounded(number) &&
                (!result || sql_real(number) == sqlite3_value_double(result)))
                return true;
            at += number.size - 1;
        }
    }
    return false;
}

/* --- scalar functions */

static void path_call(unsigned index, enum path_form form, sqlite3_context *context, int count,
                      sqlite3_value **values)
{
    struct sql_engine *engine = sql_engine_of(sqlite3_context_db_handle(context));
    sqlite3_value *result = ((const struct vdbe_context *)context)->result;
    SCRATCH sqlite3_value *adapted[SQL_ARGUMENTS_MAX];
    int code = path_adapt_all(engine->work, form, count, values, adapted);

    if (code == SQLITE_OK)
        engine->path_originals[index](context, count, adapted);
    else
        sqlite3_result_error_code(context, code);
    if (!engine->has_rounded && sqlite3_value_type(result) == SQLITE_FLOAT)
        engine->has_rounded = path_rounds(values[0], result);
    path_free(count, values, adapted);
}

#define PATH_FUNCTIONS(X)                                                                          \
    X(0, "->", FORM_OPERAND)                                                                       \
    X(1, "->>", FORM_OPERAND)                                                                      \
    X(2, "json_extract", FORM_PATHS)                                                               \
    X(3, "json_type", FORM_PATHS)                                                                  \
    X(4, "json_array_length", FORM_PATHS)                                                          \
    X(5, "json_remove", FORM_REMOVALS)                                                             \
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

    for (unsigned i = 0; code == SQLITE_OK && i < SQL_PATH_FUNCTIONS; i++) {
        const char *name = PATH_REPLACED[i].name;
        const struct vdbe_function *builtin = sqlite3FindFunction(db, name, 2, SQLITE_UTF8, 0);

        engine->path_originals[i] = builtin->call;
        code = sqlite3_create_function(db, name, builtin->arguments, SQL_JSON_FUNCTION,
                                       builtin->user_data, PATH_REPLACED[i].call, NULL, NULL);
    }
    return code;
}

/* --- json_each and json_tree, whose registration the linker directs to this file */

struct path_module {
    sqlite3_module module; /* first */
    const sqlite3_module *original;
    struct sql_engine *engine;
};

static int path_filter(sqlite3_vtab_cursor *cursor, int plan, const char *plan_text, int count,
                       sqlite3_value **values)
{
    const struct path_module *module = (const struct path_module *)cursor->pVtab->pModule;
    SCRATCH sqlite3_value *adapted[SQL_ARGUMENTS_MAX];
    int code = path_adapt_all(module->engine->work, FORM_PATHS, count, values, adapted);

    if (code == SQLITE_OK)
        code = module->original->xFilter(cursor, plan, plan_text, count, adapted);
    if (code == SQLITE_OK && count > 0)
        module->engine->has_rounded |= path_rounds(values[0], NULL);
    path_free(count, values, adapted);
    return code;
}

int __wrap_sqlite3_create_module(sqlite3 *db, const char *name, const sqlite3_module *original,
                                 void *data);
__attribute__((used)) int __wrap_sqlite3_create_module(sqlite3 *db, const char *name,
                                                       const sqlite3_module *original, void *data)
{
    struct sql_engine *engine = sql_engine_of(db);
    struct path_module *module;

    if (!engine || (strcmp(name, "json_each") != 0 && strcmp(name, "json_tree") != 0))
        return sqlite3_create_module_v2(db, name, original, data, NULL);
    if (!(module = malloc(sizeof(*module))))
        return SQLITE_NOMEM;
    *module = (struct path_module){*original, original, engine};
    module->module.xFilter = path_filter;
    return sqlite3_create_module_v2(db, name, &module->module, module, free);
}
