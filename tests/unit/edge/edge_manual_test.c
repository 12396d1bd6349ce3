/* edge_manual_test.c: what the manual lists of routes, errors, metrics, limits, settings of
 * namespaces and Redis commands is what the code has. */
#include "edge_client.h"
#include "edge_loaded.h"
#include "page.h"
#include "api/edge_api_impl.h"
#include "resp/resp.h"

#include <jansson.h>

#define LABEL_VALUES 16 /* of a metric that are listed */

/* --- routes */

static const char *route_methods(unsigned methods)
{
    static const struct {
        unsigned bit;
        const char *name;
    } NAMES[] = {{EDGE_GET, "GET"},   {EDGE_HEAD, "HEAD"},     {EDGE_PUT, "PUT"},
                 {EDGE_POST, "POST"}, {EDGE_DELETE, "DELETE"}, {EDGE_PATCH, "PATCH"}};
    static char text[64];

    text[0] = 0;
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++)
        if ((methods & NAMES[i].bit) && (NAMES[i].bit != EDGE_HEAD || !(methods & EDGE_GET)))
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", text[0] ? " " : "",
                     NAMES[i].name);
    return text;
}

TEST(test_routes)
{
    static const char *const scopes[] = {"", "read", "write", "metrics", "admin"};
    const struct edge_route *route;
    struct page page;

    page_begin(&page, "docs/reference/api.md", "| Route | Description | Parameters | Scope |");
    for (size_t i = 0; (route = edge_route_at(i)); i++) {
        char target[160], params[256] = "";

        if (!route->later)
            continue;
        snprintf(target, sizeof target, "`%s %s`", route_methods(route->methods), route->pattern);
        for (const char *word = route->params; *word; word += strcspn(word, " ")) {
            word += *word == ' ';
            snprintf(params + strlen(params), sizeof params - strlen(params), "%s`%.*s`",
                     params[0] ? " " : "", (int)strcspn(word, " "), word);
        }
        page_row(&page, target, route->summary, params,
                 route->is_local_only ? "admin, local clients only" : scopes[route->scope], NULL);
    }
    page_end(&page);
}

/* --- errors */

TEST(test_errors)
{
    struct page page;

    page_begin(&page, "docs/problems/README.md", "| Status | Problem | Title | Retry can help |");
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++) {
        const struct edge_problem_row *row = edge_problem_row(i);
        char link[128];

        snprintf(link, sizeof link, "[%s](%s.md)", row->slug, row->slug);
        page_row(&page, page_count(row->status), link, row->title, row->is_retryable ? "yes" : "",
                 NULL);
    }
    page_end(&page);
}

/* Each error has a page, which begins as the one that a peer shows. */
TEST(test_pages_of_errors)
{
    for (enum edge_problem i = PROBLEM_NONE + 1; i < PROBLEM_COUNT; i++) {
        const struct edge_problem_row *row = edge_problem_row(i);
        char path[128], words[1024], text[1280];

        snprintf(path, sizeof path, "docs/problems/%s.md", row->slug);
        snprintf(words, sizeof words, "%s", row->text);
        snprintf(text, sizeof text, "# %s\n\n`/problems/%s`, status %u. %s.\n\n%s\n", row->title,
                 row->slug, row->status,
                 row->is_retryable ? "Retrying can help"
                                   : "Retrying the same request will not help",
                 page_fill(words));
        page_top(path, text);
    }
}

/* --- metrics, as a peer tells them */

struct told {
    char name[80], kind[16], help[320], labels[1024];
    unsigned values;
};

static void metric_row(struct page *page, struct told *metric)
{
    char name[96];

    if (!metric->name[0])
        return;
    if (metric->values > LABEL_VALUES)
        *strchr(metric->labels, ':') = 0;
    if (!strcmp(metric->kind, "histogram"))
        metric->labels[0] = 0;
    snprintf(name, sizeof name, "`%s`", metric->name);
    page_row(page, name, metric->kind, metric->labels, metric->help, NULL);
}

/* {dir="in"} becomes "dir: in", the next one "dir: in, out". */
static void metric_label(struct told *metric, const char *sample)
{
    char name[32], value[64];
    size_t size = strlen(metric->labels), room = sizeof metric->labels - size;

    if (sscanf(sample, "%*[^{ ]{%31[^=]=\"%63[^\"]", name, value) != 2)
        return;
    if (metric->values++ == 0)
        snprintf(metric->labels, room, "%s: %s", name, value);
    else
        snprintf(metric->labels + size, room, ", %s", value);
}

/* More services than are listed. */
static bool tally_at(void *context, unsigned index, struct edge_tally *tally)
{
    (void)context;
    *tally = (struct edge_tally){.service = slice_text("shop")};
    return index <= LABEL_VALUES;
}

TEST(test_metrics)
{
    const struct result result = {.status = STATUS_OK};
    struct catalog *catalog = loaded_new();
    struct told metric = {.name = ""};
    struct client client;
    struct page page;
    char *line;

    for (unsigned i = 0; i <= LABEL_VALUES; i++) {
        char name[] = {"abcdefghijklmnopq"[i], 0};

        loaded_tell(catalog, name, name, 1);
    }
    client_open(&client, NULL);
    client.edge->config.tally = tally_at;
    client.edge->config.catalog = catalog;
    assert_true(client_ask(&client, "GET /metrics", ""));
    edge_conn_reply(client.conn, client.slot, 0, &result);
    line = strstr(client_take(&client), "\r\n\r\n") + 4;
    page_begin(&page, "docs/reference/metrics.md", "| Name | Type | Labels | Description |");
    for (char *end; (end = strchr(line, '\n')); line = end + 1) {
        *end = 0;
        if (!strncmp(line, "# HELP ", 7)) {
            metric_row(&page, &metric);
            metric = (struct told){.name = ""};
            sscanf(line, "# HELP %79s %319[^\n]", metric.name, metric.help);
        } else if (sscanf(line, "# TYPE %*s %15s", metric.kind) != 1) {
            metric_label(&metric, line);
        }
    }
    metric_row(&page, &metric);
    page_end(&page);
    client_close(&client);
    catalog_delete(catalog);
}

/* --- settings of namespaces: which there are and what each can be is taken from the refusals */

/* The member `name` of the problem that answers a PUT of `body`. */
static json_t *setting_refused(const char *body, const char *name)
{
    struct client client;
    char fields[64];
    json_t *problem, *text;

    client_open(&client, NULL);
    snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    assert_false(client_ask(&client, "PUT /v1/namespaces/app", fields));
    assert_false(client_send(&client, body));
    problem = json_loads(strstr(client_take(&client), "\r\n\r\n") + 4, 0, NULL);
    text = json_incref(json_object_get(problem, name));
    assert_true(json_is_string(text));
    json_decref(problem);
    client_close(&client);
    return text;
}

static const char *setting_meaning(const char *name)
{
    static const char *const meanings[][2] = {
        {"replicas", "The number of copies of each key. A quorum is a majority of them."},
        {"consistency", "The consistency level of requests that do not specify one."},
        {"conflict", "How [concurrent writes](#concurrent-writes) to a key are handled."},
        {"placement", "Whether the keys of a strong namespace [share their replicas](#placement). "
                      "Not allowed for `_default`."},
        {"ttl", "The default TTL of new writes. Existing values keep their expiry. A `PUT` with "
                "`?ttl=none` overrides it."},
        {"balance", "The [policy](./balancing.md) that chooses which replica to contact first."},
        {"sloppy", "Whether writes use a [sloppy quorum](./balancing.md) by default."},
        {"quota_bytes", "The [size limit](#quotas) of the namespace. Not allowed for `_default`."},
        {"eviction",
         "Which keys are [evicted](#eviction) to stay within `quota_bytes`. Not allowed "
         "for `_default`."},
        {"history",
         "How long [replaced versions](./history.md) are kept. Not allowed for `_default`."},
        {"history_bytes", "The size above which the oldest versions are dropped."},
        {"bucket", "Whether S3 clients can use the namespace as a [bucket](./files.md#buckets). "
                   "`true` also sets `conflict=strong`."},
    };

    for (size_t i = 0; i < sizeof meanings / sizeof meanings[0]; i++)
        if (!strcmp(meanings[i][0], name))
            return meanings[i][1];
    fail_msg("say here what the setting %s means", name);
    return NULL;
}

TEST(test_settings)
{
    json_t *hint = setting_refused("{\"none\":0}", "hint");
    const char *names = strstr(json_string_value(hint), " are ");
    struct page page;
    char name[32];

    assert_non_null(names);
    page_begin(&page, "docs/reference/namespaces.md", "| Setting | Values | Description |");
    for (names += 5; sscanf(names, "%31[a-z_]", name) == 1; names += strspn(names, ", ")) {
        char body[64], cell[40];
        json_t *detail;

        snprintf(body, sizeof body, "{\"%s\":[]}", name);
        snprintf(cell, sizeof cell, "`%s`", name);
        detail = setting_refused(body, "detail");
        page_row(&page, cell, strstr(json_string_value(detail), " must be ") + 9,
                 setting_meaning(name), NULL);
        json_decref(detail);
        names += strlen(name);
    }
    page_end(&page);
    json_decref(hint);
}

/* --- policies of the balancer */

TEST(test_policies)
{
    struct page page;

    page_begin(&page, "docs/reference/balancing.md", "| Policy | How it chooses a replica |");
#define BALANCE(NAME, name, help) page_row(&page, "`" #name "`", help, NULL);
#include "balance.def"
#undef BALANCE
    page_end(&page);
}

/* --- commands of Redis clients */

/* Appends the name of a command in capitals, after a comma unless it is the first. */
static void redis_name_put(char *text, size_t size, const char *name)
{
    size_t at = strlen(text);

    assert_true(at + strlen(name) + 5 <= size);
    snprintf(text + at, size - at, "%s`%s`", at > 0 ? ", " : "", name);
    for (char *c = text + at; *c; c++)
        *c = (char)(*c >= 'a' ? *c - 32 : *c);
}

TEST(test_redis_commands)
{
    static const char *const groups[] = {"generic",     "string",     "bitmap",       "hash",
                                         "list",        "set",        "sorted-set",   "geo",
                                         "hyperloglog", "stream",     "transactions", "scripting",
                                         "pubsub",      "connection", "server",       "cluster"};
    const struct resp_command *command;
    size_t listed = 0;
    struct page page;

    page_begin(&page, "docs/reference/redis.md",
               "| Group | In every namespace | Only in strong namespaces |");
    for (size_t group = 0; group < sizeof groups / sizeof *groups; group++) {
        char names[2][1024] = {""};

        for (size_t i = 0; (command = resp_command_at(i)); i++) {
            if (strcmp(command->group, groups[group]) != 0)
                continue;
            listed++;
            if (strcmp(command->summary, "Not supported") != 0)
                redis_name_put(names[strstr(command->difference, "strong namespaces only") ==
                                     command->difference],
                               sizeof *names, command->name);
        }
        page_row(&page, groups[group], names[0], names[1], NULL);
    }
    assert_null(resp_command_at(listed));
    page_end(&page);
}

TEST(test_redis_subcommands)
{
    const struct resp_command *command;
    struct page page;

    page_begin(&page, "docs/reference/redis.md", "| Command | Purpose and subcommands |");
    for (size_t i = 0; (command = resp_command_at(i)); i++) {
        char name[32] = "";

        redis_name_put(name, sizeof name, command->name);
        if (strchr(command->summary, '('))
            page_row(&page, name, command->summary, NULL);
    }
    page_end(&page);
}

/* --- limits */

static void limit(struct page *page, const char *what, const char *most, const char *beyond)
{
    page_row(page, what, most, beyond, NULL);
}

static const char *between(const char *least, const char *most)
{
    static char text[80];

    snprintf(text, sizeof text, "%s to %s", least, most);
    return text;
}

TEST(test_limits)
{
    struct page page;

    page_begin(&page, "docs/reference/limits.md", "| Part of a request | Limit | If exceeded |");
    limit(&page, "request line", page_size(EDGE_LINE_MAX), "414");
    limit(&page, "request line and headers", page_size(EDGE_HEAD_MAX), "431");
    limit(&page, "number of headers", page_count(EDGE_FIELDS_MAX), "431");
    limit(&page, "number of `Gossamer-Meta-*` headers", page_count(EDGE_USER_MAX), "431");
    limit(&page, "total size of `Gossamer-Meta-*` names and values", page_size(EDGE_USER_SIZE_MAX),
          "431");
    limit(&page, "`Content-Type` and other stored headers", page_size(EDGE_TYPE_SIZE_MAX), "431");
    limit(&page, "value, with the highest `http.value_max`", page_size(VALUE_SIZE_MAX), "413");
    limit(&page, "JSON body of an admin request", page_size(EDGE_JSON_SIZE_MAX), "413");
    limit(&page, "nesting depth of a JSON body", page_count(EDGE_JSON_DEPTH_MAX), "400");
    limit(&page, "body of a batch", page_size(BATCH_SIZE_MAX), "413");
    limit(&page, "operations in a batch", page_count(BATCH_OPS_MAX), "413");
    limit(&page, "members or fields in one CRDT update", page_count(CRDT_CHANGES_MAX), "413");
    limit(&page, "keys per page of a listing", page_count(LIST_LIMIT_MAX), "400");
    limit(&page, "value included in a listing or watch event", page_size(WATCH_VALUE_MAX),
          "the value is omitted");
    limit(&page, "`Idempotency-Key`", page_size(IDEMPOTENCY_SIZE_MAX), "400");
    limit(&page, "`timeout`", page_time(REQUEST_TIMEOUT_MAX_MS), "400");
    limit(&page, "`wait`", page_time(WAIT_MAX_MS), "400");
    limit(&page, "`ttl`", between(page_time(TTL_MIN_MS), page_time(TTL_MAX_MS)), "400");
    limit(&page, "arguments of a Redis command", page_count(RESP_ARGS_MAX),
          "the connection is closed");
    page_end(&page);

    page_begin(&page, "docs/reference/limits.md", "| Stored data | Limit | If exceeded |");
    limit(&page, "bytes in a key", page_count(KEY_SIZE_MAX), "414");
    limit(&page, "bytes in a CRDT set member or map field name", page_count(KEY_SIZE_MAX), "413");
    limit(&page, "bytes in a namespace name", page_count(NS_SIZE_MAX), "400");
    limit(&page, "concurrent values of a key", page_count(SIBLINGS_MAX), "409 `sibling-limit`");
    limit(&page, "nesting depth of maps", page_count(CRDT_LEVELS_MAX), "400");
    limit(&page, "bytes in the path of a nested field or member", page_count(PATH_SIZE_MAX), "413");
    limit(&page, "replicas of a key", page_count(REPLICAS_MAX), "400");
    page_end(&page);

    page_begin(&page, "docs/reference/limits.md", "| Resource | Limit | If exceeded |");
    limit(&page, "requests in flight per connection", page_count(EDGE_PIPELINE_MAX),
          "further requests wait");
    limit(&page, "watch streams per peer", page_count(NODE_WATCHERS_MAX), "503");
    limit(&page, "long polls and blocking queries per peer", page_count(NODE_WAITS_MAX), "503");
    limit(&page, "changed keys queued for a slow watcher", page_count(WATCH_KEYS_MAX),
          "a `reset` event");
    limit(&page, "changes kept for resuming a watch", page_count(WATCH_LOG_MAX), "a `reset` event");
    limit(&page, "namespaces with settings", page_count(NAMESPACES_MAX), "409");
    limit(&page, "namespaces with a quota", page_count(QUOTAS_MAX), "409");
    limit(&page, "uses of one invite", page_count(INVITE_USES_MAX), "400");
    limit(&page, "lifetime of an invite", page_time(INVITE_TTL_MAX_MS), "400");
    limit(&page, "service instances per cell", page_count(CATALOG_INSTANCES_MAX),
          "409, or 503 from the Consul API");
    limit(&page, "proxy routes per cluster", page_count(CATALOG_ROUTES_MAX), "409");
    limit(&page, "health checks per instance", page_count(SERVICE_CHECKS_MAX), "400");
    limit(&page, "peers per cell (a group in which all peers know each other)",
          page_count(CELL_MAX), "the cluster splits into cells");
    page_end(&page);
}
