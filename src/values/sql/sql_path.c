/* sql_path.c: follows JSON paths, such as $.a."b c"[0][#-1], with the syntax of SQLite 3.40. A
 * label matches a name however each of them is escaped, so Köln finds "K\u00f6ln". */
#include "sql_document.h"
#include "text.h"

static struct slice without_quotes(struct slice text)
{
    return text.data[0] == '"' ? slice_of(text.data + 1, text.size - 2) : text;
}

/* Returns whether a label is a JSON string with escapes. */
static bool label_has_escapes(struct slice label)
{
    return label.data[0] == '"' && memchr(label.data, '\\', label.size) && jsonscan_is_valid(label);
}

int sql_path_read_label(struct sql_path *path, const char *text)
{
    const char *end = text;

    path->rest = text;
    if (*text == '"') {
        for (end++; *end && *end != '"';)
            end += 1 + (*end == '\\' && end[1]);
        if (!*end && !(end = strchr(text + 1, '"'))) /* the label may end with a backslash */
            return SQL_BAD_PATH;
        end++;
    } else {
        while (*end && *end != '.' && *end != '[')
            end++;
    }
    path->label = slice_of(text, (size_t)(end - text));
    path->rest = end;
    return end > text ? SQLITE_OK : SQL_BAD_PATH;
}

void sql_path_put_label(const struct sql_path *path, sqlite3_str *out)
{
    struct slice label = path->label;

    /* Other backslashes are literal, as in "C:\temp". */
    if (label_has_escapes(label) &&
        (memmem(label.data, label.size, "\\u", 2) || memchr(label.data + 1, '"', label.size - 2)))
        sql_put_minified(out, label);
    else
        sql_put_quoted(out, without_quotes(label));
    sqlite3_str_append(out, ":", 1);
}

/* Moves to the first field that has this name, with or without the name's escapes. */
static bool path_enter_field(struct sql_path *path, struct slice name)
{
    const struct sql_node *object = &path->document->nodes[path->node];

    for (uint32_t i = object->first; i < object->first + object->count; i++) {
        struct slice written = without_quotes(sql_node_quoted_name(path->document, i));

        if (written.size > name.size ? slice_equal(sql_node_name(path->document, i), name)
                                     : slice_equal(written, name)) {
            path->parent = path->node;
            path->node = i;
            return true;
        }
    }
    return false;
}

static int path_step_label(struct sql_path *path, const char *text)
{
    bool is_found = false;
    int code;

    if (sql_node_kind(path->document, path->node) != '{') {
        path->state = PATH_MISSING;
        return SQLITE_OK;
    }
    if ((code = sql_path_read_label(path, text)) ||
        (code = sql_document_expand(path->document, path->node)))
        return code;
    if (label_has_escapes(path->label)) {
        uint8_t *decoded = sqlite3_malloc64(path->label.size);

        if (!decoded)
            return SQLITE_NOMEM;
        is_found = path_enter_field(path, jsonscan_unquote(path->label, decoded));
        sqlite3_free(decoded);
    }
    if (!is_found && !path_enter_field(path, without_quotes(path->label)))
        path->state = PATH_ADDABLE;
    return SQLITE_OK;
}

/* Follows N, # or #-N, after which the character `close` must come. */
static int path_step_index(struct sql_path *path, const char *at, char close)
{
    bool is_array = sql_node_kind(path->document, path->node) == '[', is_from_end = *at == '#';
    int code = is_array ? sql_document_expand(path->document, path->node) : SQLITE_OK;
    const struct sql_node *array = &path->document->nodes[path->node];
    const char *begin = at;
    uint64_t index = 0;

    if (is_from_end)
        at += at[1] == '-' && text_is_digit(at[2]) ? 2 : 1;
    for (; text_is_digit(*at) && at[-(at > begin)] != '#'; at++)
        index = index > UINT32_MAX ? index : index * 10 + (uint64_t)(*at - '0');
    path->state = PATH_MISSING;
    if (code != SQLITE_OK || (is_from_end && (!is_array || index > array->count)))
        return code;
    if (at == begin || *at != close)
        return SQL_BAD_PATH;
    path->rest = at + (close != 0);
    path->label.size = 0;
    index = is_from_end ? array->count - index : index;
    if (is_array && index == array->count) {
        path->state = PATH_ADDABLE;
    } else if (is_array && index < array->count) {
        path->state = PATH_FOUND;
        path->parent = path->node;
        path->node = array->first + (uint32_t)index;
    }
    return SQLITE_OK;
}

int sql_path_step(struct sql_path *path)
{
    if (*path->rest == '.')
        return path_step_label(path, path->rest + 1);
    return *path->rest == '[' ? path_step_index(path, path->rest + 1, ']') : SQL_BAD_PATH;
}

/* Follows the remaining steps, unless `code` is an error. */
static int path_finish(struct sql_path *path, int code)
{
    while (code == SQLITE_OK && path->state == PATH_FOUND && *path->rest)
        code = sql_path_step(path);
    return code;
}

int sql_path_find(struct sql_path *path, struct sql_document *document, const char *text)
{
    *path = (struct sql_path){.document = document, .rest = text + (*text == '$')};
    return path_finish(path, *text == '$' ? SQLITE_OK : SQL_BAD_PATH);
}

int sql_path_find_operand(struct sql_path *path, struct sql_document *document, const char *text,
                          bool is_number)
{
    *path = (struct sql_path){.document = document, .rest = text + (*text == '$')};
    if (*text == '$' || *text == '[')
        return path_finish(path, SQLITE_OK);
    if (text_is_digit(*text) && (is_number || sql_node_kind(document, 0) != '{'))
        return path_step_index(path, text, 0);
    return path_finish(path, path_step_label(path, text));
}

char *sql_path_message(const struct sql_path *path, int code)
{
    if (code == SQL_BAD_PATH)
        return sqlite3_mprintf("JSON path error near '%q'", path->rest);
    return code == SQL_MALFORMED ? sqlite3_mprintf("malformed JSON") : NULL;
}
