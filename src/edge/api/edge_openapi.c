/* edge_openapi.c: GET /openapi.json, an OpenAPI 3.1 document made of the route table. A route's
 * example, "201,204 /v1/kv/app/greeting hello", is what a peer answers to exactly this, and the
 * other successes there are; it is told as examples of the parameters and the body, and
 * tests/cluster/openapi_test.c asks a live peer each.
 *
 * Programs are generated from the document, and send and read what has a schema and nothing else.
 */
#include <stdio.h>
#include "edge_api_impl.h"

#define EXAMPLE_TEXT 160

/* An example taken apart. */
struct example {
    struct slice status, path, query, body;
};

static struct slice example_take(struct slice *text, char end)
{
    const uint8_t *mark = text->size ? memchr(text->data, end, text->size) : NULL;
    struct slice part = mark ? slice_of(text->data, (size_t)(mark - text->data)) : *text;

    *text = mark ? slice_of(mark + 1, text->size - part.size - 1) : SLICE_NONE;
    return part;
}

static struct example example_read(const struct edge_route *route)
{
    struct slice text = slice_text(route->example ? route->example : ""), target;
    struct example example = {.status = example_take(&text, ' ')};

    target = example_take(&text, ' ');
    example.body = text;
    example.path = example_take(&target, '?');
    example.query = target;
    return example;
}

/* Appends a parameter with its example; an empty one is none. Of tag. there are many: tag.{key}. */
static void openapi_param(json_t *list, struct slice name, const char *in, struct slice value)
{
    json_t *param = json_object(), *schema = json_object();

    edge_json_put(param, "name",
                  json_sprintf(name.data[name.size - 1] == '.' ? "%.*s{key}" : "%.*s",
                               (int)name.size, (const char *)name.data));
    edge_json_put(param, "in", json_string(in));
    if (strcmp(in, "path") == 0)
        edge_json_put(param, "required", json_true());
    edge_json_put(schema, "type", json_string("string"));
    edge_json_put(param, "schema", schema);
    if (value.size)
        edge_json_put(param, "example", edge_json_text(value));
    (void)json_array_append_new(list, param);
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
        openapi_param(params, slice_of(at + 1, strcspn(at + 1, ".}")), "path", parts[count++]);
    while (edge_word_next(&list, &word)) {
        struct slice query = example->query, value = SLICE_NONE;

        while (query.size) {
            struct slice pair = example_take(&query, '&');

            if (slice_equal(example_take(&pair, '='), word))
                value = pair;
        }
        openapi_param(params, word, "query", value);
    }
    return params;
}

/* --- bodies */

#define OPENAPI_BYTES "application/octet-stream"

/* Fields of JSON bodies as "name:type", with "!" behind a name that must be there. Types: s text,
 * i whole number, n number, b true or false, o object, a list of texts, l list of objects. */
static const struct {
    const char *pattern, *fields;
} OPENAPI_FIELDS[] = {
    {"/v1/crdt/{ns}/{key...}", "counter:o flag:b register:o mvregister:o set:o map:o hll:o"},
    {"/v1/batch", "ops!:l"},
    {"/v1/self/block", "peers!:a"},
    {"/v1/cluster/join", "seeds:a token:s"},
    {"/v1/cluster/invite", "ttl:s uses:i"},
    {"/v1/tokens", "name!:s scopes!:a prefix:s ttl:s"},
    {"/v1/members/{peer}/weight", "weight!:n"},
    {"/v1/jobs/{id}", "state!:s"},
    {"/v1/routes/{id}", "service!:s host:s path:s policy:s key:s reads:s writes:s "
                        "max_requests:i rate:s burst:i cache_bytes:i tcp:i "
                        "proxy_protocol:i sticky:b hedge:b"},
    {"/v1/services/{name}/{id}", "port:i address:s tags:a meta:o weight:i checks:l"},
    {"/v1/namespaces/{ns}",
     "replicas:i consistency:s conflict:s ttl:s balance:s sloppy:b quota_bytes:i"},
};

static json_t *openapi_type(char type)
{
    switch (type) {
    case 'i':
        return json_pack("{s:s}", "type", "integer");
    case 'n':
        return json_pack("{s:s}", "type", "number");
    case 'b':
        return json_pack("{s:s}", "type", "boolean");
    case 'o':
        return json_pack("{s:s}", "type", "object");
    case 'a':
        return json_pack("{s:s, s:{s:s}}", "type", "array", "items", "type", "string");
    case 'l':
        return json_pack("{s:s, s:{s:s}}", "type", "array", "items", "type", "object");
    default:
        return json_pack("{s:s}", "type", "string");
    }
}

static json_t *openapi_fields(const char *fields)
{
    json_t *schema = openapi_type('o'), *properties = json_object(), *required = json_array();
    struct slice word;

    while (edge_word_next(&fields, &word)) {
        bool is_needed = word.data[word.size - 3] == '!';
        struct slice name = slice_of(word.data, word.size - 2 - is_needed);
        char text[24];

        edge_json_put(properties, edge_text_copy(text, sizeof text, name),
                      openapi_type((char)word.data[word.size - 1]));
        if (is_needed)
            (void)json_array_append_new(required, edge_json_text(name));
    }
    edge_json_put(schema, "properties", properties);
    if (json_array_size(required))
        edge_json_put(schema, "required", json_incref(required));
    json_decref(required);
    return schema;
}

static json_t *openapi_bytes(void)
{
    return json_pack("{s:s, s:s}", "type", "string", "format", "binary");
}

/* What a request brings; NULL: nothing. */
static json_t *openapi_body(const struct edge_route *route, struct slice text)
{
    json_t *content, *media = json_object(), *json = NULL;
    const char *fields = NULL;

    for (size_t i = 0; i < sizeof OPENAPI_FIELDS / sizeof OPENAPI_FIELDS[0]; i++)
        if (strcmp(route->pattern, OPENAPI_FIELDS[i].pattern) == 0)
            fields = OPENAPI_FIELDS[i].fields;
    edge_json_put(media, "schema", fields ? openapi_fields(fields) : openapi_bytes());
    if (fields)
        json = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (text.size)
        edge_json_put(media, "example", json ? json : edge_json_text(text));
    content = json_pack("{s:o}", fields ? "application/json" : OPENAPI_BYTES, media);
    return json_pack("{s:b, s:o}", "required", !fields || strchr(fields, '!'), "content", content);
}

/* --- answers */

/* What a success brings; NULL: nothing. */
static json_t *openapi_content(const struct edge_route *route, struct slice status)
{
    static const struct {
        void (*reply)(struct edge_answer *answer, const struct result *result);
        const char *type;
    } types[] = {
        {edge_kv_reply_read, OPENAPI_BYTES},     {edge_kv_reply_write, OPENAPI_BYTES},
        {edge_backup_reply, OPENAPI_BYTES},      {edge_page_live, "text/plain"},
        {edge_ready_reply, "text/plain"},        {edge_metrics_reply, "text/plain"},
        {edge_page_welcome, "text/plain"},       {edge_page_problems, "text/plain"},
        {edge_page_problem_one, "text/plain"},   {edge_ui_reply, "text/html"},
        {edge_watch_reply, "text/event-stream"},
    };
    const char *type = "application/json";
    json_t *schema;

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (route->reply == types[i].reply)
            type = types[i].type;
    if (slice_equal(status, slice_text("204")) ||
        (route->reply == edge_kv_reply_write && !slice_equal(status, slice_text("200"))))
        return NULL;
    schema = type[0] == 't'                     ? openapi_type('s')
             : strcmp(type, OPENAPI_BYTES) == 0 ? openapi_bytes()
                                                : openapi_type('o');
    return json_pack("{s:{s:o}}", type, "schema", schema);
}

static json_t *openapi_responses(const struct edge_route *route, struct slice statuses)
{
    json_t *all = json_object();

    if (!statuses.size)
        statuses = slice_text("2XX");
    while (statuses.size) {
        struct slice status = example_take(&statuses, ',');
        json_t *good = json_pack("{s:s}", "description", "done");
        json_t *content = openapi_content(route, status);
        char text[4];

        if (content)
            edge_json_put(good, "content", content);
        edge_json_put(all, edge_text_copy(text, sizeof text, status), good);
    }
    edge_json_put(all, "default",
                  json_pack("{s:s, s:{s:{s:{s:s}}}}", "description",
                            "a problem (RFC 9457), see /problems", "content",
                            "application/problem+json", "schema", "$ref",
                            "#/components/schemas/Problem"));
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
        openapi_param(params, word, "header", SLICE_NONE);
}

/* "put_kv_ns_key": what a generated function is called. */
static json_t *openapi_id(const char *method, const char *pattern)
{
    char id[80];
    size_t at = (size_t)snprintf(id, sizeof id, "%s", method);

    if (strncmp(pattern, "/v1/", 4) == 0)
        pattern += 3;
    if (pattern[1] == 0)
        pattern = "/welcome";
    for (; *pattern && at + 1 < sizeof id; pattern++) {
        if (*pattern == '/' || (*pattern == '.' && pattern[1] != '.' && pattern[1] != '}'))
            id[at++] = '_';
        else if (*pattern != '{' && *pattern != '}' && *pattern != '.')
            id[at++] = *pattern;
    }
    id[at] = 0;
    return json_string(id);
}

static json_t *openapi_operation(const struct edge_route *route, const char *method)
{
    static const char *const scopes[] = {"none", "read", "write", "metrics", "admin"};
    struct example example = example_read(route);
    bool has_body = strcmp(method, "get") != 0 && (example.body.size || route->finish);
    json_t *operation = json_object(), *security = json_array();
    json_t *params = openapi_params(route, &example);

    openapi_headers(params, route);
    edge_json_put(operation, "operationId", openapi_id(method, route->pattern));
    edge_json_put(operation, "summary", json_string(route->summary));
    edge_json_put(operation, "parameters", params);
    if (has_body)
        edge_json_put(operation, "requestBody", openapi_body(route, example.body));
    edge_json_put(operation, "responses", openapi_responses(route, example.status));
    if (route->scope != SCOPE_NONE) { /* the first: none, where no token was made yet */
        (void)json_array_append_new(security, json_object());
        (void)json_array_append_new(security, json_pack("{s:[]}", "token"));
    }
    edge_json_put(operation, "security", security);
    edge_json_put(operation, "x-gossamer-scope", json_string(scopes[route->scope]));
    return operation;
}

/* "/v1/kv/{ns}/{key...}" is "/v1/kv/{ns}/{key}" to others. */
static void openapi_path(json_t *paths, const struct edge_route *route)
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
            edge_json_put(item, methods[i].name, openapi_operation(route, methods[i].name));
}

/* What every refusal says. */
static json_t *openapi_problem(void)
{
    return openapi_fields("type!:s title!:s status!:i detail!:s instance:s trace_id:s peer:s "
                          "outcome:s definite:b acks:i required:i retryable!:b hint:s");
}

void edge_openapi_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *body =
        json_pack("{s:s,s:{s:s,s:s,s:s},s:{s:{s:{s:s,s:s}},s:{s:o}}}", "openapi", "3.1.0", "info",
                  "title", "Gossamer", "version", answer->edge->config.version, "description",
                  "Any peer answers any request. HEAD works wherever GET does; a key is the rest "
                  "of the path, "
                  "with its slashes. A token is needed as soon as there is one.",
                  "components", "securitySchemes", "token", "type", "http", "scheme", "bearer",
                  "schemas", "Problem", openapi_problem());
    json_t *paths = json_object();
    const struct edge_route *route;

    for (size_t i = 0; (route = edge_route_at(i)); i++)
        if (route->reply)
            openapi_path(paths, route);
    edge_json_put(body, "paths", paths);
    edge_json_reply(answer, 200, result, body);
}
