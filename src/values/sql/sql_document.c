/* sql_document.c: reads JSON text into nodes, one level at a time, and converts its values. */
#include "hash.h"
#include "sql_document.h"

#include "sql_sqlite.h"

#define DEPTH_MAX 2000u /* as in SQLite 3.40 */
#define OUTPUT_SIZE 60

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static bool document_add(struct sql_document *document, struct slice name, struct slice value)
{
    if (document->node_count == document->node_capacity) {
        uint32_t capacity = document->node_capacity + document->node_capacity / 2 + 16;
        struct sql_node *nodes = sqlite3_realloc64(document->nodes, capacity * sizeof(*nodes));

        if (!nodes)
            return false;
        document->nodes = nodes;
        document->node_capacity = capacity;
    }
    document->nodes[document->node_count++] =
        (struct sql_node){.at = (uint32_t)(value.data - document->text),
                          .size = (uint32_t)value.size,
                          .name_at = name.size ? (uint32_t)(name.data - document->text) : 0,
                          .name_size = (uint32_t)name.size};
    return true;
}

int sql_document_expand(struct sql_document *document, uint32_t node)
{
    uint32_t first = document->node_count;
    struct jsonscan scan;

    if (document->engine->work->is_cancelled)
        return SQLITE_INTERRUPT;
    if (document->nodes[node].first || !sql_node_is_container(document, node))
        return SQLITE_OK;
    (void)jsonscan_open(&scan, sql_node_text(document, node), sql_node_kind(document, node));
    scan.depth_max = DEPTH_MAX;
    while (jsonscan_next(&scan))
        if (!document_add(document, scan.name, scan.value))
            return SQLITE_NOMEM;
    document->nodes[node].first = first;
    document->nodes[node].count = document->node_count - first;
    return scan.is_valid ? SQLITE_OK : SQL_MALFORMED;
}

/* Discounts the escapes of the latest extracted JSON if it is this text. */
static void engine_consume(struct sql_engine *engine, struct slice text)
{
    if (engine->latest_escapes && engine->latest_hash == hash_xxh64(0, text.data, text.size))
        engine->latest_escapes = 0;
}

int sql_document_read(struct sql_document *document, struct slice text)
{
    size_t capacity = text.size * (memchr(text.data, '\\', text.size) ? 2 : 1), begin = 0,
           end = text.size;
    int code;

    engine_consume(document->engine, text);
    document->size = document->node_count = 0;
    while (begin < end && is_space(text.data[begin]))
        begin++;
    while (begin < end && is_space(text.data[end - 1]))
        end--;
    if (begin == end)
        return SQL_MALFORMED;
    if (capacity > document->capacity) {
        sqlite3_free(document->text);
        document->text = sqlite3_malloc64(capacity);
        document->capacity = document->text ? capacity : 0;
    }
    if (!document->text ||
        !document_add(document, (struct slice){0}, slice_of(document->text + begin, end - begin)))
        return SQLITE_NOMEM;
    memcpy(document->text, text.data, text.size);
    if (sql_node_is_container(document, 0))
        code = sql_document_expand(document, 0);
    else
        code = jsonscan_is_valid(text) ? SQLITE_OK : SQL_MALFORMED;
    document->size = code == SQLITE_OK ? text.size : 0;
    return code;
}

void sql_document_close(struct sql_document *document)
{
    sqlite3_free(document->text);
    sqlite3_free(document->nodes);
}

int sql_document_cached(struct sql_engine *engine, struct slice text, struct sql_document **result)
{
    struct sql_document **cache = engine->documents;
    bool is_cached = false;
    unsigned i = 0;

    for (; cache[i]; i++) {
        is_cached = text.size > 0 && slice_equal(slice_of(cache[i]->text, cache[i]->size), text);
        if (is_cached || i == SQL_DOCUMENTS - 1)
            break;
    }
    if (!cache[i]) {
        if (!(cache[i] = sqlite3_malloc(sizeof(**cache))))
            return SQLITE_NOMEM;
        *cache[i] = (struct sql_document){.engine = engine};
    }
    for (*result = cache[i]; i > 0; i--)
        cache[i] = cache[i - 1];
    cache[0] = *result;
    if (!is_cached)
        return sql_document_read(*result, text);
    engine_consume(engine, text);
    return SQLITE_OK;
}

void sql_documents_close(struct sql_engine *engine)
{
    for (unsigned i = 0; i < SQL_DOCUMENTS && engine->documents[i]; i++) {
        sql_document_close(engine->documents[i]);
        sqlite3_free(engine->documents[i]);
    }
}

/* --- values */

struct slice sql_node_name(struct sql_document *document, uint32_t node)
{
    return jsonscan_unquote(sql_node_quoted_name(document, node), document->text + document->size);
}

const char *sql_node_type(const struct sql_document *document, uint32_t node)
{
    static const char KINDS[] = "{[\"tfn";
    static const char *const TYPES[] = {"object", "array", "text", "true", "false", "null"};
    struct slice text = sql_node_text(document, node);
    const char *kind = strchr(KINDS, text.data[0]);

    if (kind)
        return TYPES[kind - KINDS];
    for (size_t i = 1; i < text.size; i++)
        if (text.data[i] < '0' || text.data[i] > '9')
            return "real";
    return "integer";
}

void sql_node_result_json(sqlite3_context *context, struct sql_document *document, uint32_t node)
{
    struct sql_engine *engine = document->engine;
    struct slice text = sql_node_text(document, node);
    sqlite3_str *out = sql_output(context);

    sql_put_minified(out, text);
    engine->escapes |= engine->latest_escapes;
    engine->latest_escapes = sql_escapes_seen(text);
    if (engine->latest_escapes)
        engine->latest_hash =
            hash_xxh64(0, sqlite3_str_value(out), (size_t)sqlite3_str_length(out));
    sql_result_text(context, out);
    sqlite3_result_subtype(context, SQL_JSON_SUBTYPE);
}

void sql_node_result(sqlite3_context *context, struct sql_document *document, uint32_t node)
{
    struct slice text = sql_node_text(document, node);
    uint8_t kind = text.data[0];

    if (sql_node_is_container(document, node)) {
        sql_node_result_json(context, document, node);
    } else if (kind == '"') {
        text = jsonscan_unquote(text, document->text + document->size);
        sqlite3_result_text(context, (const char *)text.data, (int)text.size, SQLITE_TRANSIENT);
    } else if (kind == 't' || kind == 'f') {
        sqlite3_result_int(context, kind == 't');
    } else if (kind != 'n') {
        uint32_t seen = 0;
        struct sql_cell cell = sql_number_cell(text, &seen);

        document->engine->has_rounded |= seen != 0;
        if (seen & SEEN_HUGE)
            sqlite3_result_error(context,
                                 "a JSON function would round an integer beyond 64 bits; the "
                                 "operator -> returns its digits, which you can CAST AS real",
                                 -1);
        else if (cell.type == SQLITE_INTEGER)
            sqlite3_result_int64(context, cell.integer);
        else
            sqlite3_result_double(context, cell.real);
    }
}

/* --- text */

sqlite3_str *sql_output(sqlite3_context *context)
{
    sqlite3_str *out = sqlite3_str_new(sqlite3_context_db_handle(context));

    /* SQLite has no call that reserves space, and would grow the text from one byte. */
    sqlite3_str_append(out, (const char[OUTPUT_SIZE]){0}, OUTPUT_SIZE);
    if (sqlite3_str_errcode(out) == SQLITE_OK)
        ((struct vdbe_text *)out)->size = 0;
    return out;
}

static void put_range(sqlite3_str *out, struct slice text, size_t begin, size_t end)
{
    if (begin < end)
        sqlite3_str_append(out, (const char *)text.data + begin, (int)(end - begin));
}

void sql_put_minified(sqlite3_str *out, struct slice text)
{
    size_t begin = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '"') {
            while (++i < text.size && text.data[i] != '"')
                i += text.data[i] == '\\';
        } else if (text.data[i] <= ' ') {
            put_range(out, text, begin, i);
            begin = i + 1;
        }
    }
    put_range(out, text, begin, text.size);
}

void sql_put_quoted(sqlite3_str *out, struct slice text)
{
    static const char BYTES[] = "\"\\\b\f\n\r\t", NAMES[] = "\"\\bfnrt";
    size_t begin = 0;

    sqlite3_str_append(out, "\"", 1);
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        const char *named;

        if (c >= ' ' && c != '"' && c != '\\')
            continue;
        put_range(out, text, begin, i);
        begin = i + 1;
        if ((named = memchr(BYTES, c, sizeof(BYTES) - 1)))
            sqlite3_str_append(out, (char[]){'\\', NAMES[named - BYTES]}, 2);
        else
            sqlite3_str_appendf(out, "\\u%04x", c);
    }
    put_range(out, text, begin, text.size);
    sqlite3_str_append(out, "\"", 1);
}

void sql_result_text(sqlite3_context *context, sqlite3_str *out)
{
    int code = sqlite3_str_errcode(out), size = sqlite3_str_length(out);
    char *text = sqlite3_str_finish(out);

    if (code == SQLITE_OK) {
        sqlite3_result_text(context, text, size, sqlite3_free);
    } else {
        sqlite3_free(text);
        sqlite3_result_error_code(context, code);
    }
}
