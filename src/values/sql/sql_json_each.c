/* sql_json_each.c: the table-valued functions json_each and json_tree. */
#include "sql_document.h"

enum { KEY, VALUE, TYPE, ATOM, ID, PARENT, FULLKEY, PATH, JSON, ROOT }; /* the columns */

struct each_table {
    sqlite3_vtab base; /* first */
    struct sql_engine *engine;
    bool is_tree;
};

/* A value on the way from the document's root to the current row. */
struct each_level {
    uint32_t node;
    uint32_t id; /* set when json_tree enters the value */
};

struct each_cursor {
    sqlite3_vtab_cursor base; /* first */
    struct sql_document document;
    char *root; /* the path argument, or NULL */
    struct each_level *levels;
    uint32_t level_capacity;
    uint32_t depth, start; /* the levels of the current row and of the value that `root` names */
    uint32_t counted, id;  /* so many bytes of the document hold so many names and values */
    int64_t row;
    bool is_tree, has_row;
};

static int each_connect(sqlite3 *db, void *engine, int count, const char *const *arguments,
                        sqlite3_vtab **result, char **error)
{
    struct each_table *table;
    int code = sqlite3_declare_vtab(db, "CREATE TABLE x(key, value, type, atom, id, parent, "
                                        "fullkey, path, json HIDDEN, root HIDDEN)");

    (void)count, (void)error;
    if (code != SQLITE_OK || !(table = sqlite3_malloc(sizeof(*table))))
        return code ? code : SQLITE_NOMEM;
    *table = (struct each_table){.engine = engine, .is_tree = !strcmp(arguments[0], "json_tree")};
    *result = &table->base;
    return SQLITE_OK;
}

static int each_disconnect(sqlite3_vtab *table)
{
    sqlite3_free(table);
    return SQLITE_OK;
}

/* Passes the document and the path to each_filter, in this order. */
static int each_best_index(sqlite3_vtab *table, sqlite3_index_info *info)
{
    (void)table;
    for (int column = JSON; column <= ROOT; column++) {
        bool is_unusable = false;
        int found = -1;

        for (int i = 0; i < info->nConstraint; i++) {
            if (info->aConstraint[i].iColumn != column)
                continue;
            is_unusable |= !info->aConstraint[i].usable;
            if (info->aConstraint[i].usable &&
                info->aConstraint[i].op == SQLITE_INDEX_CONSTRAINT_EQ)
                found = i;
        }
        if (found < 0)
            return is_unusable ? SQLITE_CONSTRAINT : SQLITE_OK;
        info->aConstraintUsage[found].argvIndex = column - JSON + 1;
        info->aConstraintUsage[found].omit = 1;
        info->estimatedCost = 1;
    }
    return SQLITE_OK;
}

static int each_open(sqlite3_vtab *base, sqlite3_vtab_cursor **result)
{
    const struct each_table *table = (const struct each_table *)base;
    struct each_cursor *cursor = sqlite3_malloc(sizeof(*cursor));

    if (!cursor)
        return SQLITE_NOMEM;
    *cursor = (struct each_cursor){.document.engine = table->engine, .is_tree = table->is_tree};
    *result = &cursor->base;
    return SQLITE_OK;
}

static int each_close(sqlite3_vtab_cursor *base)
{
    struct each_cursor *cursor = (struct each_cursor *)base;

    sql_document_close(&cursor->document);
    sqlite3_free(cursor->root);
    sqlite3_free(cursor->levels);
    sqlite3_free(cursor);
    return SQLITE_OK;
}

/* Returns the id of the current row, which is the number of names and values that begin before it.
 * The rows come in the order of the text, so the count continues where it stopped. */
static uint32_t each_id(struct each_cursor *cursor)
{
    const uint8_t *text = cursor->document.text;
    uint32_t end = cursor->document.nodes[cursor->levels[cursor->depth].node].at, at;

    for (at = cursor->counted; at < end; at++) {
        if (text[at] <= ' ' || strchr(",:]}", text[at]))
            continue;
        cursor->id++;
        if (text[at] == '"')
            while (text[++at] != '"')
                at += text[at] == '\\';
        else if (text[at] != '{' && text[at] != '[')
            while (!strchr(",]}", text[at + 1]))
                at++;
    }
    cursor->counted = at;
    return cursor->id;
}

static int each_set_level(struct each_cursor *cursor, uint32_t depth, uint32_t node)
{
    if (depth == cursor->level_capacity) {
        struct each_level *levels =
            sqlite3_realloc64(cursor->levels, (2 * depth + 8) * sizeof(*levels));

        if (!levels)
            return SQLITE_NOMEM;
        cursor->levels = levels;
        cursor->level_capacity = 2 * depth + 8;
    }
    cursor->levels[cursor->depth = depth].node = node;
    return SQLITE_OK;
}

/* Moves to the first element of the current value, if it has one. */
static int each_enter(struct each_cursor *cursor)
{
    uint32_t node = cursor->levels[cursor->depth].node;
    int code = sql_document_expand(&cursor->document, node);

    if (code != SQLITE_OK || cursor->document.nodes[node].count == 0)
        return code;
    if (cursor->is_tree)
        cursor->levels[cursor->depth].id = each_id(cursor);
    return each_set_level(cursor, cursor->depth + 1, cursor->document.nodes[node].first);
}

/* Reads the document, and moves to the value that `root` names. */
static int each_start(struct each_cursor *cursor, const char *text, struct sql_path *path)
{
    const char *root = cursor->root ? cursor->root : "$";
    int code;

    *path = (struct sql_path){.document = &cursor->document, .rest = root};
    if ((code = sql_document_read(&cursor->document, slice_text(text))) ||
        (code = each_set_level(cursor, 0, 0)))
        return code;
    if (*root != '$')
        return SQL_BAD_PATH;
    for (path->rest++; *path->rest;)
        if ((code = sql_path_step(path)) || path->state != PATH_FOUND ||
            (code = each_set_level(cursor, cursor->depth + 1, path->node)))
            return code;
    cursor->start = cursor->depth;
    cursor->has_row = true;
    if (!cursor->is_tree && sql_node_is_container(&cursor->document, path->node)) {
        code = each_enter(cursor);
        cursor->has_row = cursor->depth > cursor->start;
    }
    return code;
}

static int each_filter(sqlite3_vtab_cursor *base, int plan, const char *plan_text, int count,
                       sqlite3_value **values)
{
    struct each_cursor *cursor = (struct each_cursor *)base;
    const char *text = count > 0 ? (const char *)sqlite3_value_text(values[0]) : NULL;
    struct sql_path path;
    int code;

    (void)plan, (void)plan_text;
    sqlite3_free(cursor->root);
    cursor->root = NULL;
    cursor->has_row = false;
    cursor->row = cursor->counted = cursor->id = 0;
    if (!text || (count > 1 && sqlite3_value_type(values[1]) == SQLITE_NULL))
        return SQLITE_OK;
    if (count > 1 && !(cursor->root = sqlite3_mprintf("%s", sqlite3_value_text(values[1]))))
        return SQLITE_NOMEM;
    code = each_start(cursor, text, &path);
    if (code != SQL_MALFORMED && code != SQL_BAD_PATH)
        return code;
    sqlite3_free(base->pVtab->zErrMsg);
    base->pVtab->zErrMsg = sql_path_message(&path, code);
    return SQLITE_ERROR;
}

static int each_next(sqlite3_vtab_cursor *base)
{
    struct each_cursor *cursor = (struct each_cursor *)base;
    uint32_t depth = cursor->depth;
    int code = cursor->is_tree ? each_enter(cursor) : SQLITE_OK;

    cursor->row++;
    if (code != SQLITE_OK || cursor->depth > depth)
        return code;
    for (; cursor->depth > cursor->start; cursor->depth--) {
        struct each_level *level = &cursor->levels[cursor->depth];
        const struct sql_node *parent = &cursor->document.nodes[level[-1].node];

        if (++level->node < parent->first + parent->count)
            return SQLITE_OK;
    }
    cursor->has_row = false;
    return SQLITE_OK;
}

static int each_eof(sqlite3_vtab_cursor *base)
{
    return !((struct each_cursor *)base)->has_row;
}

/* Returns the position of a level's value in its array or object. */
static uint32_t each_index(const struct each_cursor *cursor, uint32_t depth)
{
    return cursor->levels[depth].node -
           cursor->document.nodes[cursor->levels[depth - 1].node].first;
}

/* Returns whether a quoted name is an ASCII letter followed by letters and digits. */
static bool name_is_plain(struct slice name)
{
    for (size_t i = 1; i < name.size - 1; i++) {
        uint8_t c = name.data[i], lower = c | 0x20;

        if ((lower < 'a' || lower > 'z') && (i == 1 || c < '0' || c > '9'))
            return false;
    }
    return name.size > 2;
}

/* Sets the result to the path of a level. json_each begins it with the argument as it is given. */
static void each_result_path(const struct each_cursor *cursor, sqlite3_context *context,
                             uint32_t depth)
{
    sqlite3_str *out = sql_output(context);
    bool has_root = !cursor->is_tree && cursor->root;

    sqlite3_str_appendall(out, has_root ? cursor->root : "$");
    for (uint32_t i = has_root ? cursor->start + 1 : 1; i <= depth; i++) {
        struct slice name = sql_node_quoted_name(&cursor->document, cursor->levels[i].node);

        if (name.size == 0) {
            sqlite3_str_appendf(out, "[%u]", each_index(cursor, i));
            continue;
        }
        if (name_is_plain(name))
            name = slice_of(name.data + 1, name.size - 2);
        sqlite3_str_append(out, ".", 1);
        sqlite3_str_append(out, (const char *)name.data, (int)name.size);
    }
    sql_result_text(context, out);
}

static void each_result_key(struct each_cursor *cursor, sqlite3_context *context, uint32_t node)
{
    if (cursor->depth == (cursor->is_tree ? 0 : cursor->start))
        return;
    if (cursor->document.nodes[node].name_size > 0) {
        struct slice name = sql_node_name(&cursor->document, node);

        sqlite3_result_text(context, (const char *)name.data, (int)name.size, SQLITE_TRANSIENT);
    } else {
        sqlite3_result_int64(context, each_index(cursor, cursor->depth));
    }
}

static int each_column(sqlite3_vtab_cursor *base, sqlite3_context *context, int column)
{
    struct each_cursor *cursor = (struct each_cursor *)base;
    struct sql_document *document = &cursor->document;
    uint32_t depth = cursor->depth, node = cursor->levels[depth].node;

    if (column == KEY)
        each_result_key(cursor, context, node);
    else if (column == VALUE || (column == ATOM && !sql_node_is_container(document, node)))
        sql_node_result(context, document, node);
    else if (column == TYPE)
        sqlite3_result_text(context, sql_node_type(document, node), -1, SQLITE_STATIC);
    else if (column == ID)
        sqlite3_result_int64(context, each_id(cursor));
    else if (column == PARENT && cursor->is_tree && depth > cursor->start)
        sqlite3_result_int64(context, cursor->levels[depth - 1].id);
    else if (column == FULLKEY)
        each_result_path(cursor, context, depth);
    else if (column == PATH)
        each_result_path(cursor, context, depth - (depth > 0));
    else if (column == JSON)
        sqlite3_result_text(context, (const char *)document->text, (int)document->size,
                            SQLITE_TRANSIENT);
    else if (column == ROOT)
        sqlite3_result_text(context, cursor->root ? cursor->root : "$", -1, SQLITE_TRANSIENT);
    return SQLITE_OK;
}

static int each_rowid(sqlite3_vtab_cursor *base, sqlite3_int64 *row)
{
    *row = ((struct each_cursor *)base)->row;
    return SQLITE_OK;
}

int sql_json_each_register(struct sql_engine *engine)
{
    static const sqlite3_module MODULE = {.xConnect = each_connect,
                                          .xBestIndex = each_best_index,
                                          .xDisconnect = each_disconnect,
                                          .xOpen = each_open,
                                          .xClose = each_close,
                                          .xFilter = each_filter,
                                          .xNext = each_next,
                                          .xEof = each_eof,
                                          .xColumn = each_column,
                                          .xRowid = each_rowid};
    int code = sqlite3_create_module(engine->db, "json_each", &MODULE, engine);

    return code ? code : sqlite3_create_module(engine->db, "json_tree", &MODULE, engine);
}
