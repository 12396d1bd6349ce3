/* edge_openapi.c: GET /openapi.json, an OpenAPI 3.1 document built from the route table,
 * edge_openapi.def and edge_schema.def.
 *
 * A route's example, "201,204 /v1/kv/app/greeting hello", supplies the examples of its parameters
 * and body. tests/cluster/openapi_test.c sends each one to a live peer and expects the first
 * status.
 */
#include <stdio.h>
#include "edge_api_impl.h"

#define COUNT_OF(rows) (sizeof(rows) / sizeof(rows)[0])
#define OPENAPI_NAME_MAX 80
#define BYTES "application/octet-stream"
#define JSON "application/json"
#define TEXT "text/plain"
#define LINES "application/x-ndjson"
#define EVENTS "text/event-stream"

enum schema_presence { AS_DECLARED, ALL_OPTIONAL, ALL_REQUIRED };

/* A TYPE has no `type`, and an INCLUDE has no `name`. */
static const struct schema_row {
    const char *name, *type, *description;
    enum schema_presence presence;
} SCHEMA_ROWS[] = {
#define TYPE(name, description) {#name, NULL, description, AS_DECLARED},
#define FIELD(name, type, description) {name, type, description, AS_DECLARED},
#define INCLUDE(type, presence) {NULL, #type, NULL, presence},
#include "edge_schema.def"
};

static const struct openapi_row {
    enum {
        OPENAPI_REQUEST,
        OPENAPI_RESPONSE,
        OPENAPI_PARAMETER,
        OPENAPI_VALUES,
        OPENAPI_REQUIRED
    } kind;
    const char *name; /* of the operation or parameter */
    const char *path, *status, *media, *type, *description;
} OPENAPI_ROWS[] = {
#define REQUEST(id, type) {OPENAPI_REQUEST, #id, NULL, NULL, JSON, type, NULL},
#define RESPONSE(id, status, media, type, description)                                             \
    {OPENAPI_RESPONSE, #id, NULL, #status, media, type, description},
#define PARAMETER(name, path, description)                                                         \
    {OPENAPI_PARAMETER, name, path, NULL, NULL, NULL, description},
#define VALUES(name, path, values) {OPENAPI_VALUES, name, path, NULL, NULL, values, NULL},
#define REQUIRED(id, names) {OPENAPI_REQUIRED, #id, NULL, NULL, NULL, names, NULL},
#include "edge_openapi.def"
};

/* An example taken apart. */
struct example {
    struct slice path, query, body;
};

static struct example example_read(const struct edge_route *route)
{
    struct slice text = slice_text(route->example ? route->example : ""), target;
    struct example example;

    (void)text_split(&text, ' '); /* the statuses */
    target = text_split(&text, ' ');
    example.body = text;
    example.path = text_split(&target, '?');
    example.query = target;
    return example;
}

/* --- schemas */

static json_t *schema_parse(const char **text);

/* Parses one alternative of a type and advances `*text` past it. */
static json_t *schema_parse_one(const char **text)
{
    struct slice word = slice_of(*text, strcspn(*text, "|]}"));
    char name[OPENAPI_NAME_MAX], first = **text;

    if (first == '[' || first == '{') {
        json_t *element;

        ++*text;
        element = schema_parse(text);
        ++*text;
        return first == '['
                   ? json_pack("{s:s, s:o}", "type", "array", "items", element)
                   : json_pack("{s:s, s:o}", "type", "object", "additionalProperties", element);
    }
    *text += word.size;
    edge_text_copy(name, sizeof name, word);
    if (first >= 'A' && first <= 'Z')
        return json_pack("{s:o}", "$ref", json_sprintf("#/components/schemas/%s", name));
    if (strcmp(name, "time") == 0)
        return json_pack("{s:s, s:s}", "type", "string", "format", "date-time");
    if (strcmp(name, "bytes") == 0)
        return json_pack("{s:s, s:s}", "type", "string", "format", "binary");
    return strcmp(name, "any") == 0 ? json_object() : json_pack("{s:s}", "type", name);
}

static json_t *schema_parse(const char **text)
{
    json_t *first = schema_parse_one(text), *choices;

    if (**text != '|')
        return first;
    choices = json_pack("[o]", first);
    while (**text == '|') {
        ++*text;
        edge_json_add(choices, schema_parse_one(text));
    }
    return json_pack("{s:o}", "anyOf", choices);
}

/* Returns the JSON Schema of a type in the notation of edge_schema.def. */
static json_t *schema_of(const char *type)
{
    return schema_parse(&type);
}

/* Returns the object schema inside a list, a map or an "object|null". */
static json_t *schema_element(json_t *schema)
{
    json_t *inner = json_object_get(schema, "items");

    if (!inner)
        inner = json_object_get(schema, "additionalProperties");
    if (!inner)
        inner = json_array_get(json_object_get(schema, "anyOf"), 0);
    return inner ? inner : schema;
}

static void schema_add_field(json_t *schema, const struct schema_row *row,
                             enum schema_presence presence)
{
    struct slice path = slice_of(row->name, strcspn(row->name, "?"));
    bool is_required = presence == AS_DECLARED ? !row->name[path.size] : presence == ALL_REQUIRED;
    json_t *field = schema_of(row->type);
    char name[OPENAPI_NAME_MAX];

    for (;;) {
        edge_text_copy(name, sizeof name, text_split(&path, '.'));
        if (!path.size)
            break;
        schema = schema_element(json_object_get(json_object_get(schema, "properties"), name));
    }
    edge_json_put(field, "description", json_string(row->description));
    if (!json_object_get(schema, "properties"))
        edge_json_put(schema, "properties", json_object());
    edge_json_put(json_object_get(schema, "properties"), name, field);
    if (is_required && !json_object_get(schema, "required"))
        edge_json_put(schema, "required", json_array());
    if (is_required)
        edge_json_add(json_object_get(schema, "required"), json_string(name));
}

/* Adds the fields of the TYPE called `name` to `schema`. */
static void schema_add_fields(json_t *schema, const char *name, enum schema_presence presence)
{
    size_t i = 0;

    while (i < COUNT_OF(SCHEMA_ROWS) &&
           (SCHEMA_ROWS[i].type || strcmp(SCHEMA_ROWS[i].name, name) != 0))
        i++;
    while (++i < COUNT_OF(SCHEMA_ROWS) && SCHEMA_ROWS[i].type) {
        const struct schema_row *row = &SCHEMA_ROWS[i];

        if (row->name)
            schema_add_field(schema, row, presence);
        else
            schema_add_fields(schema, row->type,
                              presence == AS_DECLARED ? row->presence : presence);
    }
}

static json_t *schema_all(void)
{
    json_t *all = json_object();

    for (const struct schema_row *row = SCHEMA_ROWS; row < SCHEMA_ROWS + COUNT_OF(SCHEMA_ROWS);
         row++) {
        json_t *schema;

        if (row->type)
            continue;
        schema = json_pack("{s:s, s:s}", "type", "object", "description", row->description);
        schema_add_fields(schema, row->name, AS_DECLARED);
        edge_json_put(all, row->name, schema);
    }
    return all;
}

/* --- parameters */

/* Returns the first row of this kind for a parameter of the route, or NULL. */
static const struct openapi_row *openapi_param_row(const struct edge_route *route,
                                                   struct slice name, unsigned kind)
{
    array_each (const struct openapi_row, row, OPENAPI_ROWS, COUNT_OF(OPENAPI_ROWS))
        if (row->kind == kind && slice_equal(name, slice_text(row->name)) &&
            slice_has_prefix(slice_text(route->pattern), slice_text(row->path)))
            return row;
    return NULL;
}

/* Adds the schema of a parameter, and `example` unless that is empty. */
static void openapi_param_values(json_t *param, const char *values, struct slice example)
{
    bool is_text = !edge_words_have("boolean integer", slice_text(values));
    json_t *schema = schema_of(is_text ? "string" : values);
    struct slice word;

    if (is_text && values[0])
        edge_json_put(schema, "enum", json_array());
    while (is_text && edge_word_next(&values, &word))
        edge_json_add(json_object_get(schema, "enum"), edge_json_text(word));
    edge_json_put(param, "schema", schema);
    if (example.size)
        edge_json_put(
            param, "example",
            is_text ? edge_json_text(example)
                    : json_loadb((const char *)example.data, example.size, JSON_DECODE_ANY, NULL));
}

static void openapi_mark_required(const json_t *params, const char *id)
{
    for (const struct openapi_row *row = OPENAPI_ROWS; row < OPENAPI_ROWS + COUNT_OF(OPENAPI_ROWS);
         row++) {
        if (row->kind != OPENAPI_REQUIRED || strcmp(row->name, id) != 0)
            continue;
        for (size_t i = 0; i < json_array_size(params); i++) {
            json_t *param = json_array_get(params, i);
            const char *name = json_string_value(json_object_get(param, "name"));

            if (edge_words_have(row->type, slice_text(name)))
                edge_json_put(param, "required", json_true());
        }
    }
}

/* Appends a parameter, with `value` as its example unless that is empty. A name that ends in a dot
 * is a family of parameters: "tag." is published as "tag.{key}". */
static void openapi_param(json_t *list, const struct edge_route *route, struct slice name,
                          const char *in, struct slice value)
{
    const struct openapi_row *described = openapi_param_row(route, name, OPENAPI_PARAMETER);
    const struct openapi_row *typed = openapi_param_row(route, name, OPENAPI_VALUES);
    json_t *param = json_object();

    edge_json_put(param, "name",
                  json_sprintf(name.data[name.size - 1] == '.' ? "%.*s{key}" : "%.*s",
                               (int)name.size, (const char *)name.data));
    edge_json_put(param, "in", json_string(in));
    if (strcmp(in, "path") == 0)
        edge_json_put(param, "required", json_true());
    edge_json_put(param, "description", json_string(described ? described->description : ""));
    openapi_param_values(param, typed ? typed->type : "", value);
    edge_json_add(list, param);
}

/* The segments in braces, then the words of the table. */
static json_t *openapi_params(const struct edge_route *route, const struct example *example)
{
    struct slice parts[2] = {SLICE_NONE, SLICE_NONE}, word;
    const char *list = route->params;
    json_t *params = json_array();
    unsigned count = 0;

    (void)edge_route_matches(route->pattern, example->path, parts);
    for (const char *at = strchr(route->pattern, '{'); at; at = strchr(at + 1, '{'))
        openapi_param(params, route, slice_of(at + 1, strcspn(at + 1, ".}")), "path",
                      parts[count++]);
    while (edge_word_next(&list, &word)) {
        struct slice query = example->query, value = SLICE_NONE;

        while (query.size) {
            struct slice pair = text_split(&query, '&');

            if (slice_equal(text_split(&pair, '='), word))
                value = pair;
        }
        openapi_param(params, route, word, "query", value);
    }
    return params;
}

/* --- bodies */

/* Describes the request body of the operation `id`, with `text` as its example. */
static json_t *openapi_body(const char *id, struct slice text, const json_t *schemas)
{
    json_t *media = json_object(), *json = NULL;
    const char *type = NULL;

    for (size_t i = 0; i < COUNT_OF(OPENAPI_ROWS); i++)
        if (OPENAPI_ROWS[i].kind == OPENAPI_REQUEST && strcmp(OPENAPI_ROWS[i].name, id) == 0)
            type = OPENAPI_ROWS[i].type;
    edge_json_put(media, "schema", schema_of(type ? type : "bytes"));
    if (type)
        json = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (text.size)
        edge_json_put(media, "example", json ? json : edge_json_text(text));
    return json_pack("{s:b, s:{s:o}}", "required",
                     !type || json_object_get(json_object_get(schemas, type), "required"),
                     "content", type ? JSON : BYTES, media);
}

/* OpenAPI 3.1 cannot describe the items of a stream. x-itemSchema is itemSchema of OpenAPI 3.2. */
static json_t *openapi_media(const struct openapi_row *row)
{
    if (strcmp(row->media, LINES) != 0 && strcmp(row->media, EVENTS) != 0)
        return json_pack("{s:o}", "schema", schema_of(row->type));
    return json_pack("{s:o, s:o}", "schema", schema_of("string"), "x-itemSchema",
                     schema_of(row->type));
}

static json_t *openapi_responses(const char *id)
{
    json_t *all = json_object();

    array_each (const struct openapi_row, row, OPENAPI_ROWS, COUNT_OF(OPENAPI_ROWS)) {
        if (row->kind != OPENAPI_RESPONSE || strcmp(row->name, id) != 0)
            continue;
        if (row->description)
            edge_json_put(all, row->status,
                          json_pack("{s:s, s:o*}", "description", row->description, "content",
                                    row->media ? json_object() : NULL));
        if (row->media)
            edge_json_put(json_object_get(json_object_get(all, row->status), "content"), row->media,
                          openapi_media(row));
    }
    edge_json_put(all, "default",
                  json_pack("{s:s, s:{s:{s:o}}}", "description", "An error.", "content",
                            "application/problem+json", "schema", schema_of("Problem")));
    return all;
}

/* --- operations */

/* Header fields that matter to a generated program, by method. */
static void openapi_headers(json_t *params, const struct edge_route *route)
{
    const char *list = route->methods & EDGE_GET ? "If-None-Match Gossamer-Session"
                       : route->finish || route->methods & EDGE_DELETE
                           ? "If-Match If-None-Match Gossamer-Context Idempotency-Key "
                             "Gossamer-Session"
                           : "";
    struct slice word;

    if (strcmp(route->pattern, "/v1/kv/{ns}/{key...}") != 0)
        return;
    while (edge_word_next(&list, &word))
        openapi_param(params, route, word, "header", SLICE_NONE);
}

/* Writes the operationId, such as "put_kv_ns_key". Generators use it as the function name. */
static void openapi_id(char id[OPENAPI_NAME_MAX], const char *method, const char *pattern)
{
    size_t at = (size_t)snprintf(id, OPENAPI_NAME_MAX, "%s", method);

    if (strncmp(pattern, "/v1/", 4) == 0)
        pattern += 3;
    if (pattern[1] == 0)
        pattern = "/welcome";
    for (; *pattern && at + 1 < OPENAPI_NAME_MAX; pattern++) {
        if (*pattern == '/' || (*pattern == '.' && pattern[1] != '.' && pattern[1] != '}'))
            id[at++] = '_';
        else if (*pattern != '{' && *pattern != '}' && *pattern != '.')
            id[at++] = *pattern;
    }
    id[at] = 0;
}

static json_t *openapi_operation(const struct edge_route *route, const char *method,
                                 const json_t *schemas)
{
    static const char *const scopes[] = {"none", "read", "write", "metrics", "admin"};
    struct example example = example_read(route);
    bool has_body = strcmp(method, "get") != 0 && (example.body.size || route->finish);
    json_t *operation = json_object(), *security = json_array();
    json_t *params = openapi_params(route, &example);
    char id[OPENAPI_NAME_MAX];

    openapi_id(id, method, route->pattern);
    openapi_headers(params, route);
    openapi_mark_required(params, id);
    edge_json_put(operation, "operationId", json_string(id));
    edge_json_put(operation, "summary", json_string(route->summary));
    edge_json_put(operation, "parameters", params);
    if (has_body)
        edge_json_put(operation, "requestBody", openapi_body(id, example.body, schemas));
    edge_json_put(operation, "responses", openapi_responses(id));
    if (!route->example)
        edge_json_put(operation, "x-gossamer-no-example", json_true());
    if (route->scope != SCOPE_NONE) { /* the first: none, where no token was made yet */
        edge_json_add(security, json_object());
        edge_json_add(security, json_pack("{s:[]}", "token"));
    }
    edge_json_put(operation, "security", security);
    edge_json_put(operation, "x-gossamer-scope", json_string(scopes[route->scope]));
    return operation;
}

/* "/v1/kv/{ns}/{key...}" is "/v1/kv/{ns}/{key}" to others. */
static void openapi_path(json_t *paths, const struct edge_route *route, const json_t *schemas)
{
    static const struct {
        unsigned method;
        const char *name;
    } methods[] = {{EDGE_GET, "get"},
                   {EDGE_PUT, "put"},
                   {EDGE_POST, "post"},
                   {EDGE_DELETE, "delete"},
                   {EDGE_PATCH, "patch"}};
    const char *rest = strstr(route->pattern, "...}");
    char path[80];
    json_t *item;

    edge_text_copy(path, sizeof path,
                   rest ? slice_of(route->pattern, (size_t)(rest - route->pattern))
                        : slice_text(route->pattern));
    if (rest)
        memcpy(path + (rest - route->pattern), "}", 2);
    item = json_object_get(paths, path);
    if (!item)
        edge_json_put(paths, path, item = json_object());
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        if (route->methods & methods[i].method)
            edge_json_put(item, methods[i].name,
                          openapi_operation(route, methods[i].name, schemas));
}

void edge_openapi_reply(struct edge_answer *answer, const struct result *result)
{
    static const char description[] =
        "Any peer can serve any request. HEAD is supported wherever GET is. A key is the rest of "
        "the path, including slashes. Requests need a bearer token once any token exists. Later "
        "versions may add fields to responses.";
    json_auto_t *schemas = schema_all();
    json_t *paths = json_object();
    json_t *body = json_pack("{s:s,s:{s:s,s:s,s:s},s:{s:{s:{s:s,s:s}},s:O}}", "openapi", "3.1.0",
                             "info", "title", "Gossamer", "version", answer->edge->config.version,
                             "description", description, "components", "securitySchemes", "token",
                             "type", "http", "scheme", "bearer", "schemas", schemas);
    const struct edge_route *route;

    for (size_t i = 0; (route = edge_route_at(i)); i++)
        if (route->reply)
            openapi_path(paths, route, schemas);
    edge_json_put(body, "paths", paths);
    edge_json_reply(answer, 200, result, body);
}
