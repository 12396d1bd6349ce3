/* sql_json_call.c: the scalar and aggregate JSON functions, and the operators -> and ->>. */
#include <math.h>

#include "sql_document.h"

#define BLOB_VALUE SQLITE_CONSTRAINT /* the code for a blob that would become a JSON value */

/* Sets the error that belongs to a code, if any. `path` is needed only for SQL_BAD_PATH. */
static bool call_check(sqlite3_context *context, int code, const struct sql_path *path)
{
    char *message;

    if (code == SQLITE_OK)
        return true;
    message = sql_path_message(path, code);
    if (message || code == BLOB_VALUE)
        sqlite3_result_error(context, message ? message : "JSON cannot hold BLOB values", -1);
    else
        sqlite3_result_error_code(context, code);
    sqlite3_free(message);
    return false;
}

/* Frees `out`, and sets the result to its JSON text or to an error. */
static void call_finish(sqlite3_context *context, sqlite3_str *out, int code,
                        const struct sql_path *path)
{
    if (call_check(context, code, path)) {
        sql_result_text(context, out);
        sqlite3_result_subtype(context, SQL_JSON_SUBTYPE);
    } else {
        sqlite3_free(sqlite3_str_finish(out));
    }
}

static const char *text_of(sqlite3_value *value)
{
    return (const char *)sqlite3_value_text(value);
}

/* Returns NULL if the argument is NULL, or after setting an error. */
static struct sql_document *call_document(sqlite3_context *context, sqlite3_value *value)
{
    struct sql_document *document = NULL;
    const char *text = text_of(value);

    if (!text ||
        !call_check(context,
                    sql_document_cached(sqlite3_user_data(context), slice_text(text), &document),
                    NULL))
        return NULL;
    return document;
}

/* Returns whether the arguments, a document and an optional path, name a value. */
static bool call_find(sqlite3_context *context, int count, sqlite3_value **values,
                      struct sql_path *path)
{
    struct sql_document *document = call_document(context, values[0]);
    const char *text = count > 1 ? text_of(values[1]) : "$";

    return document && text && call_check(context, sql_path_find(path, document, text), path) &&
           path->state == PATH_FOUND;
}

static void put_char(sqlite3_str *out, char c)
{
    sqlite3_str_append(out, &c, 1);
}

/* Appends a comma, unless the text ends with an opening bracket. */
static void put_separator(sqlite3_str *out)
{
    int size = sqlite3_str_length(out);
    const char *last = size > 0 ? sqlite3_str_value(out) + size - 1 : "[";

    if (*last != '[' && *last != '{')
        put_char(out, ',');
}

static struct slice slice_of_value(sqlite3_value *value)
{
    const char *text = text_of(value);

    return slice_of(text, text ? (size_t)sqlite3_value_bytes(value) : 0);
}

static int put_value(sqlite3_str *out, sqlite3_value *value)
{
    int type = sqlite3_value_type(value);

    if (type == SQLITE_BLOB)
        return BLOB_VALUE;
    if (type == SQLITE_NULL)
        sqlite3_str_appendall(out, "null");
    else if (type == SQLITE_FLOAT && isinf(sqlite3_value_double(value)))
        sqlite3_str_appendall(out, sqlite3_value_double(value) < 0 ? "-9e999" : "9e999");
    else if (!text_of(value))
        return SQLITE_NOMEM;
    else if (type == SQLITE_TEXT && sqlite3_value_subtype(value) != SQL_JSON_SUBTYPE)
        sql_put_quoted(out, slice_of_value(value));
    else
        sqlite3_str_append(out, text_of(value), sqlite3_value_bytes(value));
    return SQLITE_OK;
}

/* Appends an element to an array, or to an object if `name` is set. */
static int put_element(sqlite3_str *out, sqlite3_value *name, sqlite3_value *value)
{
    put_separator(out);
    if (name) {
        sql_put_quoted(out, slice_of_value(name));
        put_char(out, ':');
    }
    return put_value(out, value);
}

/* --- functions that read */

static void call_json(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_path path;

    if (call_find(context, count, values, &path))
        sql_node_result_json(context, path.document, path.node);
}

static void call_valid(sqlite3_context *context, int count, sqlite3_value **values)
{
    const char *text = text_of(values[0]);
    struct sql_document *document;
    int code =
        sql_document_cached(sqlite3_user_data(context), slice_text(text ? text : ""), &document);

    (void)count;
    if (code == SQL_MALFORMED || call_check(context, code, NULL))
        sqlite3_result_int(context, code == SQLITE_OK);
}

static void call_type(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_path path;

    if (call_find(context, count, values, &path))
        sqlite3_result_text(context, sql_node_type(path.document, path.node), -1, SQLITE_STATIC);
}

static void call_array_length(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_path path;

    if (call_find(context, count, values, &path) &&
        call_check(context, sql_document_expand(path.document, path.node), NULL))
        sqlite3_result_int64(context, sql_node_kind(path.document, path.node) == '['
                                          ? path.document->nodes[path.node].count
                                          : 0);
}

static bool call_find_operand(sqlite3_context *context, sqlite3_value **values,
                              struct sql_path *path)
{
    struct sql_document *document = call_document(context, values[0]);
    bool is_number = sqlite3_value_type(values[1]) <= SQLITE_FLOAT;
    const char *text = text_of(values[1]);

    return document && text &&
           call_check(context, sql_path_find_operand(path, document, text, is_number), path) &&
           path->state == PATH_FOUND;
}

static void call_arrow(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_path path;

    (void)count;
    if (call_find_operand(context, values, &path))
        sql_node_result_json(context, path.document, path.node);
}

static void call_double_arrow(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_path path;

    (void)count;
    if (call_find_operand(context, values, &path)) {
        sql_node_result(context, path.document, path.node);
        sqlite3_result_subtype(context, 0);
    }
}

static void call_extract(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_document *document;
    struct sql_path path;
    int code = SQLITE_OK;
    sqlite3_str *out;

    if (count == 2 && call_find(context, count, values, &path))
        sql_node_result(context, path.document, path.node);
    if (count <= 2 || !(document = call_document(context, values[0])))
        return;
    put_char(out = sql_output(context), '[');
    for (int i = 1; code == SQLITE_OK && i < count; i++) {
        path.state = PATH_MISSING;
        if (text_of(values[i]))
            code = sql_path_find(&path, document, text_of(values[i]));
        put_separator(out);
        sql_put_minified(out, path.state == PATH_FOUND ? sql_node_text(document, path.node)
                                                       : slice_text("null"));
    }
    put_char(out, ']');
    call_finish(context, out, code, &path);
}

/* --- functions that build */

static void call_quote(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_str *out = sql_output(context);

    (void)count;
    call_finish(context, out, put_value(out, values[0]), NULL);
}

static void call_array(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_str *out = sql_output(context);
    int code = SQLITE_OK;

    put_char(out, '[');
    for (int i = 0; code == SQLITE_OK && i < count; i++)
        code = put_element(out, NULL, values[i]);
    put_char(out, ']');
    call_finish(context, out, code, NULL);
}

static void call_object(sqlite3_context *context, int count, sqlite3_value **values)
{
    int code = SQLITE_OK;
    sqlite3_str *out;

    for (int i = 0; i < count; i += 2)
        if (count % 2 || sqlite3_value_type(values[i]) != SQLITE_TEXT) {
            sqlite3_result_error(context,
                                 count % 2 ? "json_object() requires an even number of arguments"
                                           : "json_object() labels must be TEXT",
                                 -1);
            return;
        }
    put_char(out = sql_output(context), '{');
    for (int i = 0; code == SQLITE_OK && i < count; i += 2)
        code = put_element(out, values[i], values[i + 1]);
    put_char(out, '}');
    call_finish(context, out, code, NULL);
}

/* --- functions that edit; each path applies to the result of the previous one */

enum change { CHANGE_INSERT = 1, CHANGE_REPLACE = 2, CHANGE_SET = 3, CHANGE_REMOVE = 4 };

/* Appends the steps that `path` could not follow as nested values around `value`. The state becomes
 * PATH_MISSING if they cannot be created. */
static int edit_put_new(sqlite3_str *out, struct sql_path *path, sqlite3_value *value)
{
    sqlite3_str *opened = sqlite3_str_new(NULL);
    int code = SQLITE_OK;

    put_separator(out);
    if (path->label.size > 0)
        sql_path_put_label(path, out);
    while (code == SQLITE_OK && path->state == PATH_ADDABLE && *path->rest) {
        if (strncmp(path->rest, "[0]", 3) == 0) {
            path->rest += 3;
            put_char(out, '[');
            put_char(opened, ']');
        } else if (*path->rest != '.') {
            path->state = PATH_MISSING;
        } else if ((code = sql_path_read_label(path, path->rest + 1)) == SQLITE_OK) {
            put_char(out, '{');
            sql_path_put_label(path, out);
            put_char(opened, '}');
        }
    }
    if (code == SQLITE_OK && path->state == PATH_ADDABLE)
        code = put_value(out, value);
    for (int i = sqlite3_str_length(opened); i-- > 0;)
        put_char(out, sqlite3_str_value(opened)[i]);
    code = code ? code : sqlite3_str_errcode(opened);
    sqlite3_free(sqlite3_str_finish(opened));
    return code;
}

static uint32_t node_begin(const struct sql_node *node)
{
    return node->name_size ? node->name_at : node->at;
}

/* Writes the edited document to `out`, or leaves that empty if the edit changes nothing. */
static int edit_apply(sqlite3_str *out, struct sql_path *path, enum change edit,
                      sqlite3_value *value)
{
    const struct sql_document *document = path->document;
    const struct sql_node *node = &document->nodes[path->node],
                          *parent = &document->nodes[path->parent];
    uint32_t begin = node->at, end = node->at + node->size;
    int code = SQLITE_OK;

    if (path->state == PATH_MISSING ||
        !(edit & (path->state == PATH_FOUND ? CHANGE_REPLACE | CHANGE_REMOVE : CHANGE_INSERT)))
        return SQLITE_OK;
    if (path->state == PATH_ADDABLE) {
        begin = --end;
    } else if (edit == CHANGE_REMOVE && path->node > parent->first) {
        begin = node[-1].at + node[-1].size;
    } else if (edit == CHANGE_REMOVE) {
        begin = node_begin(node);
        end = parent->count > 1 ? node_begin(node + 1) : end;
    }
    sql_put_minified(out, slice_of(document->text, begin));
    if (edit != CHANGE_REMOVE)
        code = path->state == PATH_FOUND ? put_value(out, value) : edit_put_new(out, path, value);
    sql_put_minified(out, slice_of(document->text + end, document->size - end));
    if (path->state == PATH_MISSING)
        sqlite3_str_reset(out);
    return code ? code : sqlite3_str_errcode(out);
}

static void call_edit(sqlite3_context *context, int count, sqlite3_value **values, enum change edit)
{
    int code = SQLITE_OK, stride = edit == CHANGE_REMOVE ? 1 : 2;
    struct sql_document *document;
    struct sql_path path;
    sqlite3_str *out;

    if (count > 0 && (count - 1) % stride != 0) {
        sqlite3_result_error(
            context, "json_set, json_insert and json_replace need an odd number of arguments", -1);
        return;
    }
    if (count == 0 || !(document = call_document(context, values[0])))
        return;
    out = sql_output(context);
    for (int i = 1; code == SQLITE_OK && i < count; i += stride) {
        const char *text = text_of(values[i]);

        if (edit == CHANGE_REMOVE && (!text || strcmp(text, "$") == 0)) {
            sqlite3_free(sqlite3_str_finish(out));
            return;
        }
        if (sqlite3_str_length(out) > 0) {
            code = sql_document_cached(document->engine, slice_text(sqlite3_str_value(out)),
                                       &document);
            sqlite3_str_reset(out);
        }
        if (code == SQLITE_OK && text && !(code = sql_path_find(&path, document, text)))
            code = edit_apply(out, &path, edit, values[i + stride - 1]);
    }
    if (code == SQLITE_OK && sqlite3_str_length(out) == 0)
        sql_put_minified(out, sql_node_text(document, 0));
    call_finish(context, out, code, &path);
}

static void call_insert(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_edit(context, count, values, CHANGE_INSERT);
}

static void call_replace(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_edit(context, count, values, CHANGE_REPLACE);
}

static void call_set(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_edit(context, count, values, CHANGE_SET);
}

static void call_remove(sqlite3_context *context, int count, sqlite3_value **values)
{
    call_edit(context, count, values, CHANGE_REMOVE);
}

/* --- json_patch (RFC 7396). Of fields with the same name, the first is patched by the first. */

/* Returns the first field of `object` that has the name of another document's field, or 0. */
static uint32_t patch_find(struct sql_document *document, const struct sql_node *object,
                           struct sql_document *other, uint32_t field)
{
    struct slice quoted = sql_node_quoted_name(other, field), name = sql_node_name(other, field);

    for (uint32_t i = object->first; i < object->first + object->count; i++)
        if (document == other ? slice_equal(sql_node_quoted_name(document, i), quoted)
                              : slice_equal(sql_node_name(document, i), name))
            return i;
    return 0;
}

static void patch_put_name(sqlite3_str *out, const struct sql_document *document, uint32_t field)
{
    put_separator(out);
    sql_put_minified(out, sql_node_quoted_name(document, field));
    put_char(out, ':');
}

/* Appends the node `old` of `target`, patched with the node `change`. `target` is NULL if there is
 * no old value. */
static int patch_put(sqlite3_str *out, struct sql_document *target, uint32_t old,
                     struct sql_document *patch, uint32_t change)
{
    struct sql_node fields = {0}, changes;
    int code = SQLITE_OK;

    if (sql_node_kind(patch, change) != '{') {
        sql_put_minified(out, sql_node_text(patch, change));
        return SQLITE_OK;
    }
    if (target && sql_node_kind(target, old) == '{') {
        code = sql_document_expand(target, old);
        fields = target->nodes[old];
    }
    if (code || (code = sql_document_expand(patch, change)))
        return code;
    changes = patch->nodes[change];
    put_char(out, '{');
    for (uint32_t i = fields.first; !code && i < fields.first + fields.count; i++) {
        uint32_t match = patch_find(patch, &changes, target, i);

        if (patch->engine->work->is_cancelled)
            return SQLITE_INTERRUPT;
        if (!match || patch_find(target, &fields, patch, match) != i) {
            patch_put_name(out, target, i);
            sql_put_minified(out, sql_node_text(target, i));
        } else if (sql_node_kind(patch, match) != 'n') {
            patch_put_name(out, target, i);
            code = patch_put(out, target, i, patch, match);
        }
    }
    for (uint32_t i = changes.first; !code && i < changes.first + changes.count; i++) {
        if (patch->engine->work->is_cancelled)
            return SQLITE_INTERRUPT;
        if (sql_node_kind(patch, i) != 'n' && !patch_find(target, &fields, patch, i)) {
            patch_put_name(out, patch, i);
            code = patch_put(out, NULL, 0, patch, i);
        }
    }
    put_char(out, '}');
    return code;
}

static void call_patch(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct sql_document *target = call_document(context, values[0]),
                        *patch = target ? call_document(context, values[1]) : NULL;
    sqlite3_str *out;

    (void)count;
    if (patch) {
        out = sql_output(context);
        call_finish(context, out, patch_put(out, target, 0, patch, 0), NULL);
    }
}

/* --- json_group_array and json_group_object, which omits rows whose name is NULL */

/* The state of an aggregate is its text without the closing bracket, or NULL. */
static sqlite3_str **group_state(sqlite3_context *context, bool creates)
{
    return (sqlite3_str **)sqlite3_aggregate_context(context, creates ? sizeof(sqlite3_str *) : 0);
}

static bool group_omits(int count, sqlite3_value **values)
{
    return count == 2 && sqlite3_value_type(values[0]) == SQLITE_NULL;
}

static void group_step(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_str **text = group_state(context, true);
    int code;

    if (group_omits(count, values) || !call_check(context, text ? SQLITE_OK : SQLITE_NOMEM, NULL))
        return;
    if (!*text)
        put_char(*text = sql_output(context), count == 2 ? '{' : '[');
    code = put_element(*text, count == 2 ? values[0] : NULL, values[count - 1]);
    (void)call_check(context, code ? code : sqlite3_str_errcode(*text), NULL);
}

/* Returns the position of the second element in the text of an aggregate, or its size. */
static int group_second(const char *text, int size)
{
    for (int i = 1, depth = 0; i < size; i++) {
        if (text[i] == ',' && depth == 0)
            return i + 1;
        depth += (text[i] == '[' || text[i] == '{') - (text[i] == ']' || text[i] == '}');
        if (text[i] == '"')
            while (++i < size && text[i] != '"')
                i += text[i] == '\\';
    }
    return size;
}

/* Removes the first element, for a window that has moved past it. */
static void group_inverse(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_str **text = group_state(context, false), *old = text ? *text : NULL;
    int size = sqlite3_str_length(old), second;

    if (group_omits(count, values) || size == 0)
        return;
    second = group_second(sqlite3_str_value(old), size);
    put_char(*text = sql_output(context), count == 2 ? '{' : '[');
    sqlite3_str_append(*text, sqlite3_str_value(old) + second, size - second);
    sqlite3_free(sqlite3_str_finish(old));
    (void)call_check(context, sqlite3_str_errcode(*text), NULL);
}

/* The user data of an aggregate is its pair of brackets. */
static void group_result(sqlite3_context *context, bool is_final)
{
    const char *brackets = sqlite3_user_data(context);
    sqlite3_str **text = group_state(context, false), *old = text ? *text : NULL,
                *out = is_final && old ? old : sql_output(context);

    if (!old)
        put_char(out, brackets[0]);
    else if (!is_final && sqlite3_str_length(old) > 0)
        sqlite3_str_append(out, sqlite3_str_value(old), sqlite3_str_length(old));
    put_char(out, brackets[1]);
    call_finish(context, out, SQLITE_OK, NULL);
}

static void group_value(sqlite3_context *context)
{
    group_result(context, false);
}

static void group_final(sqlite3_context *context)
{
    group_result(context, true);
}

int sql_json_call_register(struct sql_engine *engine)
{
    static const struct {
        const char *name;
        int arguments;      /* -1: any number */
        sql_function *call; /* NULL removes a form that only later versions have */
    } FUNCTIONS[] = {{"->", 2, call_arrow},
                     {"->>", 2, call_double_arrow},
                     {"json", 1, call_json},
                     {"json_array", -1, call_array},
                     {"json_array_length", 1, call_array_length},
                     {"json_array_length", 2, call_array_length},
                     {"json_extract", -1, call_extract},
                     {"json_insert", -1, call_insert},
                     {"json_object", -1, call_object},
                     {"json_patch", 2, call_patch},
                     {"json_quote", 1, call_quote},
                     {"json_remove", -1, call_remove},
                     {"json_replace", -1, call_replace},
                     {"json_set", -1, call_set},
                     {"json_type", 1, call_type},
                     {"json_type", 2, call_type},
                     {"json_valid", 1, call_valid},
                     {"json_valid", 2, NULL}};
    int code = SQLITE_OK;

    for (size_t i = 0; code == SQLITE_OK && i < SQL_COUNT(FUNCTIONS); i++)
        code = sqlite3_create_function(engine->db, FUNCTIONS[i].name, FUNCTIONS[i].arguments,
                                       SQL_JSON_FUNCTION, engine, FUNCTIONS[i].call, NULL, NULL);
    if (code == SQLITE_OK)
        code = sqlite3_create_window_function(engine->db, "json_group_array", 1, SQL_JSON_FUNCTION,
                                              "[]", group_step, group_final, group_value,
                                              group_inverse, NULL);
    if (code == SQLITE_OK)
        code = sqlite3_create_window_function(engine->db, "json_group_object", 2, SQL_JSON_FUNCTION,
                                              "{}", group_step, group_final, group_value,
                                              group_inverse, NULL);
    return code;
}
