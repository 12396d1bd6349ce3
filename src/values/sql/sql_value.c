/* sql_value.c: the values of CRDTs and Redis collections as JSON or numbers. */
#include <stdio.h>

#include "ensure.h"
#include "op.h"
#include "redis.h"
#include "sql_private.h"
#include "text.h"
#include "txn.h"

static bool json_put(struct sql_json *json, const char *text)
{
    return buffer_append(&json->text, text, strlen(text));
}

void sql_json_init(struct sql_json *json)
{
    buffer_init(&json->text, SQL_VALUE_MAX);
    buffer_init(&json->closers, PATH_SIZE_MAX);
    buffer_init(&json->path, PATH_SIZE_MAX);
}

void sql_json_close(struct sql_json *json)
{
    buffer_close(&json->text);
    buffer_close(&json->closers);
    buffer_close(&json->path);
}

bool sql_value_number(const struct crdt_object *object, enum crdt_kind kind, struct sql_cell *cell)
{
    *cell = (struct sql_cell){.type = SQLITE_INTEGER};
    if (kind == CRDT_COUNTER && crdt_counter_value(object, &cell->integer) != STATUS_OK)
        cell->type = SQLITE_NULL;
    if (kind == CRDT_HLL) {
        SCRATCH struct crdt_hll hll;

        crdt_hll_of_object(&hll, object);
        cell->integer = (int64_t)crdt_hll_estimate(&hll);
    }
    for (unsigned i = 0; kind == CRDT_FLAG && i < object->value_count; i++)
        cell->integer |= object->values[i].kind == CRDT_FLAG && object->values[i].body.data[0] == 1;
    return kind == CRDT_COUNTER || kind == CRDT_HLL || kind == CRDT_FLAG;
}

/* --- sets and maps, whose elements arrive in the order of their paths */

static bool json_open(struct sql_json *json, unsigned kind)
{
    return json_put(json, kind == CRDT_MAP ? "{" : "[") &&
           buffer_append(&json->closers, kind == CRDT_MAP ? "}" : "]", 1);
}

static bool json_close_to(struct sql_json *json, size_t depth)
{
    while (json->closers.size > depth)
        if (!buffer_append(&json->text, &json->closers.data[--json->closers.size], 1))
            return false;
    return true;
}

bool sql_json_begin(struct sql_json *json, enum crdt_kind kind)
{
    json->text.size = json->closers.size = json->path.size = 0;
    return json_open(json, kind);
}

bool sql_json_end(struct sql_json *json)
{
    return json_close_to(json, 0);
}

static bool json_leaf(struct sql_json *json, const struct crdt_object *object)
{
    const struct crdt_value *value;
    struct sql_cell cell;
    char text[24];
    uint16_t index;

    if (!crdt_object_winner(object, &index))
        ensure_unreachable();
    value = &object->values[index];
    if (!sql_value_number(object, value->kind, &cell))
        return jsonscan_quote(&json->text, value->body);
    if (cell.type == SQLITE_NULL || value->kind == CRDT_FLAG)
        return json_put(json, cell.type == SQLITE_NULL ? "null" : cell.integer ? "true" : "false");
    (void)snprintf(text, sizeof(text), "%lld", (long long)cell.integer);
    return json_put(json, text);
}

/* Returns the position after the map field that begins at `at`, or 0 if there is none. */
static size_t path_next(struct slice path, size_t at)
{
    const uint8_t *end =
        path.data[at] == CRDT_MAP ? memchr(path.data + at, 0, path.size - at - 1) : NULL;

    return end ? (size_t)(end - path.data) + 1 : 0;
}

bool sql_json_element(struct sql_json *json, struct slice path, const struct crdt_object *object)
{
    size_t same = 0, at = 0, depth = 1, next;

    while (same < path.size && same < json->path.size && path.data[same] == json->path.data[same])
        same++;
    for (; (next = path_next(path, at)) && next < same && depth < json->closers.size; depth++)
        at = next;
    if (next > 0 && next == same) { /* another type of the same field, which hides the first */
        json->closers.size = depth;
        json->text.size = json->field_at[depth - 1];
    } else if (!json_close_to(json, depth) || (json->path.size > 0 && !json_put(json, ","))) {
        return false;
    }
    json->path.size = 0;
    if (!buffer_append(&json->path, path.data, path.size))
        return false;
    for (; (next = path_next(path, at)); at = next) {
        if (json->closers.size > CRDT_LEVELS_MAX)
            return false;
        json->field_at[json->closers.size - 1] = json->text.size;
        if (!jsonscan_quote(&json->text, slice_of(path.data + at + 1, next - at - 2)) ||
            !json_put(json, ":"))
            return false;
        if (path.data[next] != CRDT_MAP && path.data[next] != CRDT_SET)
            return json_leaf(json, object);
        if (!json_open(json, path.data[next]))
            return false;
    }
    return jsonscan_quote(&json->text, slice_of(path.data + at + 1, path.size - at - 1));
}

/* The media type is the first tag of the metadata (enum meta_tag). */
bool sql_is_manifest(const struct crdt_value *value)
{
    struct reader in = reader_over(crdt_copy_meta(value));

    return read_u8(&in) == META_CONTENT_TYPE &&
           slice_equal(read_slice(&in, read_u16(&in)), slice_text(FILE_MANIFEST_TYPE));
}

/* --- metadata */

static bool meta_put(struct buffer *out, const char *before, struct slice name, struct slice value)
{
    /* The name of a header needs no escapes. */
    return (out->data[out->size - 1] == '{' || buffer_append(out, ",", 1)) &&
           buffer_append(out, "\"", 1) && buffer_append(out, before, strlen(before)) &&
           buffer_append(out, name.data, name.size) && buffer_append(out, "\":", 2) &&
           jsonscan_quote(out, value);
}

bool sql_json_meta(struct buffer *out, const struct crdt_value *value, bool has_siblings)
{
    static const char *const HEADERS[] = {[META_CONTENT_TYPE] = "Content-Type",
                                          [META_CONTENT_ENCODING] = "Content-Encoding",
                                          [META_CACHE_CONTROL] = "Cache-Control"};
    static const char *const KINDS[CRDT_KIND_MAX + 1] = {
        [CRDT_SET] = "set",    [CRDT_MAP] = "map",           [CRDT_COUNTER] = "counter",
        [CRDT_FLAG] = "flag",  [CRDT_REGISTER] = "register", [CRDT_MVREGISTER] = "mvregister",
        [CRDT_HLL] = "sketch", [CRDT_TABLE] = "table"};
    const char *type =
        value->kind == CRDT_REDIS ? redis_type_name(value->body) : KINDS[value->kind];
    struct reader in = reader_over(type ? SLICE_NONE : crdt_copy_meta(value));
    bool is_ok = buffer_append(out, "{\"headers\":{", 12);

    while (is_ok && reader_left(&in) > 0 && !in.is_bad) {
        uint8_t tag = read_u8(&in);
        struct slice field = read_slice(&in, read_u16(&in)), name;

        if (tag >= META_CONTENT_TYPE && tag <= META_CACHE_CONTROL) {
            is_ok = meta_put(out, HEADERS[tag], SLICE_NONE, field);
        } else if (tag == META_USER) {
            name = text_split(&field, ':');
            is_ok = meta_put(out, "Gossamer-Meta-", name,
                             field.size > 0 ? slice_of(field.data + 1, field.size - 1) : field);
        } else if (tag > META_CREATED && tag <= META_DESCRIPTION) {
            type = "file";
        } else if (tag == META_FLAGS && field.size == 8 && bytes_load_u64(field.data) != 0) {
            type = "value with Consul flags";
        }
    }
    return is_ok && buffer_append(out, "}", 1) &&
           (!type || meta_put(out, "type", SLICE_NONE, slice_text(type))) &&
           (value->kind != CRDT_REDIS || redis_next_expiry(value->body) == 0 ||
            buffer_append(out, ",\"expiring_fields\":true", 23)) &&
           (!has_siblings || buffer_append(out, ",\"siblings\":true", 16)) &&
           buffer_append(out, "}", 1);
}

/* --- Redis collections */

bool sql_is_hash(const struct crdt_value *value)
{
    return value->kind == CRDT_REDIS && strcmp(redis_type_name(value->body), "hash") == 0;
}

/* Converts one RESP3 value from redis_show. */
static bool json_resp(struct sql_json *json, struct reader *in)
{
    uint8_t type = read_u8(in);
    const uint8_t *end = memchr(in->data + in->at, '\r', reader_left(in));
    struct slice line = read_slice(in, end ? (size_t)(end - in->data) - in->at : SIZE_MAX);
    bool is_ok = read_slice(in, 2).size == 2, is_map = type == '%';
    size_t count = 0;

    if (type == ',' && line.size > 0 && line.data[line.size - 1] == 'f')
        return json_put(json, line.data[0] == '-' ? "-9e999" : "9e999");
    if (type == ',' || type == ':')
        return buffer_append(&json->text, line.data, line.size);
    for (size_t i = 0; i < line.size; i++)
        count = count * 10 + (size_t)(line.data[i] - '0');
    if (type == '$') {
        struct slice text = read_slice(in, count);

        (void)read_slice(in, 2);
        return jsonscan_quote(&json->text, text);
    }
    is_ok = is_ok && json_put(json, is_map ? "{" : "[");
    for (size_t i = 0; is_ok && i < count; i++)
        is_ok = (i == 0 || json_put(json, ",")) && json_resp(json, in) &&
                (!is_map || (json_put(json, ":") && json_resp(json, in)));
    return is_ok && json_put(json, is_map ? "}" : "]");
}

/* Allocations are chained, so that they can be freed together. */
struct allocation {
    struct allocation *next;
    max_align_t data[];
};

static void *json_allocate(void *context, size_t size)
{
    struct allocation **first = context, *allocation = malloc(sizeof(*allocation) + size);

    ensure(allocation);
    allocation->next = *first;
    *first = allocation;
    return allocation->data;
}

bool sql_json_redis(struct sql_json *json, struct slice body, uint64_t wall_ms)
{
    struct allocation *first = NULL;
    struct redis_edit edit = {.wall_ms = wall_ms, .alloc = json_allocate, .context = &first};
    struct buffer reply = {.max = SQL_VALUE_MAX};
    bool is_ok;

    json->text.size = 0;
    is_ok = redis_show(body, &edit, &reply) &&
            json_resp(json, &(struct reader){.data = reply.data, .size = reply.size});
    buffer_close(&reply);
    while (first) {
        struct allocation *next = first->next;

        free(first);
        first = next;
    }
    return is_ok;
}
