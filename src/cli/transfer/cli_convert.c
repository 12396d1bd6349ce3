/* cli_convert.c: copies what Redis clients keep in a namespace without an order into one that has
 * it, where all of their commands work. A key is read in the one and made in the other by one
 * change, if there is none yet. So the same command goes on after a break, and what clients have
 * changed in the new namespace meanwhile stays. The old one stays as it is. */
#include "cli_backup.h"

#include <stdlib.h>
#include <unistd.h>

#define BODY_MAX (8u << 20) /* bytes of a change, as a peer takes it */
#define TRIES 8u            /* of a request that cannot be done now, a second each */
#define WORKERS 32u         /* keys at a time, each of which waits for disks */
#define RAISE_AFTER 1000u   /* requests in a row that the peer accepts */

struct convert {
    const struct cli *cli;
    const char *from, *to;
    bool is_source_strong;
    struct cli_bar bar;
    pthread_mutex_t lock; /* for what follows */
    pthread_cond_t has_slot;
    unsigned in_flight, limit, accepted; /* requests */
    unsigned long done, copied, there;   /* keys: looked at; copied now; made before */
    struct cli_converted rows;           /* the values that a PUT cannot copy */
    json_t *left;                        /* {"key", "why"} each: what stays behind */
    const json_t *items;                 /* of the present page */
    size_t next;                         /* of them */
    int code;                            /* the first that is not CLI_DONE ends all */
};

/* --- requests */

/* Sends a request when fewer than `limit` are in flight. Each uses a connection, and the peer may
 * allow only a few (http.max_per_ip). So a refusal halves the limit, which then slowly recovers. */
static int convert_ask_once(struct convert *convert, const struct cli_request *request,
                            struct cli_reply *reply)
{
    unsigned limit;
    int code;

    pthread_mutex_lock(&convert->lock);
    while (convert->in_flight >= convert->limit)
        pthread_cond_wait(&convert->has_slot, &convert->lock);
    convert->in_flight++;
    limit = convert->limit;
    pthread_mutex_unlock(&convert->lock);
    code = cli_ask(convert->cli, request, reply);
    pthread_mutex_lock(&convert->lock);
    convert->in_flight--;
    if (code == CLI_UNREACHABLE || reply->status == 503) {
        convert->accepted = 0;
        if (convert->limit == limit)
            convert->limit = (limit + 1) / 2;
    } else if (++convert->accepted % RAISE_AFTER == 0 && convert->limit < WORKERS) {
        convert->limit++;
    }
    pthread_cond_signal(&convert->has_slot);
    pthread_mutex_unlock(&convert->lock);
    return code;
}

/* Asks again while the answer is that it cannot be done now. Other problems are the caller's. */
static int convert_ask(struct convert *convert, const struct cli_request *request,
                       struct cli_reply *reply)
{
    int code = convert_ask_once(convert, request, reply);

    for (unsigned i = 1; i < TRIES && (code == CLI_UNREACHABLE || reply->status == 503); i++) {
        cli_reply_close(reply);
        sleep(1);
        code = convert_ask_once(convert, request, reply);
    }
    return code;
}

/* Sets `json` to the JSON at a path, or to NULL if the status is `expected`. */
static int convert_get(struct convert *convert, const char *path, long expected, json_t **json)
{
    cli_reply_auto reply = {0};
    int code = convert_ask(convert, &(struct cli_request){.method = "GET", .path = path}, &reply);

    *json = NULL;
    if (code == CLI_DONE && reply.status != expected)
        code =
            reply.status >= 400 ? cli_problem(convert->cli, &reply) : cli_reply_json(&reply, json);
    return code;
}

/* Writes the path of an item's key below a route such as "/v1/kv/". */
static void convert_path(char path[CLI_URL_MAX], const char *route, const char *ns,
                         const json_t *item)
{
    const char *key = cli_string(item, "key");

    cli_url_key(path, route, slice_text(ns), SLICE_NONE);
    if (json_object_get(item, "key_b64")) /* it is no text, and spelled as in a path already */
        cli_url_append(path, key);
    else
        cli_url_add_path(path, "", slice_text(key));
}

static void convert_leave(struct convert *convert, const json_t *item, const char *why)
{
    json_t *row = json_pack("{s:O, s:s}", "key", json_object_get(item, "key"), "why", why);

    pthread_mutex_lock(&convert->lock);
    (void)json_array_append_new(convert->left, row);
    pthread_mutex_unlock(&convert->lock);
}

static void convert_count_one(struct convert *convert, unsigned long *counter)
{
    pthread_mutex_lock(&convert->lock);
    ++*counter;
    pthread_mutex_unlock(&convert->lock);
}

/* Leaves a value that exceeds http.value_max to cli_convert_rows. False: that cannot copy it. */
static bool convert_defer(struct convert *convert, const struct cli_request *request)
{
    if (convert->rows.is_forbidden || strcmp(request->method, "PUT") != 0)
        return false;
    pthread_mutex_lock(&convert->lock);
    if (convert->rows.size_min == 0 || request->body.size < convert->rows.size_min)
        convert->rows.size_min = request->body.size;
    pthread_mutex_unlock(&convert->lock);
    return true;
}

/* What became of a write. */
static int convert_made(struct convert *convert, const json_t *item,
                        const struct cli_request *request)
{
    cli_reply_auto reply = {0};
    int code = convert_ask(convert, request, &reply);

    if (code != CLI_DONE)
        return code;
    if (reply.status == 412 || (reply.status == 413 && convert_defer(convert, request)))
        convert_count_one(convert, &convert->there);
    else if (reply.status == 413)
        convert_leave(convert, item, "it exceeds the maximum value size, http.value_max");
    else if (reply.status >= 400)
        code = cli_problem(convert->cli, &reply);
    else
        convert_count_one(convert, &convert->copied);
    return code;
}

/* --- strings */

static int convert_put(struct convert *convert, const json_t *item, struct slice body,
                       const struct cli_reply *read)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "PUT", .path = path, .body = body, .is_new = true};

    if (read) {
        request.type = read->type[0] ? read->type : NULL;
        request.fields = read->kept;
    }
    convert_path(path, "/v1/kv/", convert->to, item);
    cli_url_param(path, "expires", cli_string(item, "expires"));
    return convert_made(convert, item, &request);
}

static int convert_value(struct convert *convert, const json_t *item)
{
    char path[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code;

    convert_path(path, "/v1/kv/", convert->from, item);
    code = convert_ask(convert, &(struct cli_request){.method = "GET", .path = path}, &reply);
    if (code == CLI_DONE && reply.status == 409)
        convert_leave(convert, item,
                      convert->is_source_strong ? "it is a large file; use `gossamer file get`"
                                                : "it holds values of several types");
    else if (code == CLI_DONE && reply.status >= 400 && reply.status != 404) /* 404: it has gone */
        code = cli_problem(convert->cli, &reply);
    else if (code == CLI_DONE && reply.status < 300)
        code = convert_put(convert, item, buffer_slice(&reply.body), &reply);
    return code;
}

/* --- the types that many may change at once */

/* Appends a page's members, or its fields and their values, to a command. Returns false if it left
 * out a field whose type Redis does not have. */
static bool convert_arguments(json_t *command, const json_t *page)
{
    const char *field;
    json_t *value = json_object_get(page, "value"), *held;
    bool is_whole = true;

    if (json_is_array(value))
        (void)json_array_extend(command, value);
    json_object_foreach (value, field, held) {
        bool is_bytes = json_object_size(held) == 1 && json_object_get(held, "b64") &&
                        !json_object_get(json_object_get(page, "b64_maps"), field);

        if (json_is_string(held) || json_is_integer(held) || is_bytes) {
            (void)json_array_append_new(command, json_string(field));
            (void)json_array_append(command, held);
        } else {
            is_whole = false;
        }
    }
    return is_whole;
}

/* Reads one page of a key; `next` is where the following one begins, or empty. */
static int convert_page(struct convert *convert, const json_t *item, char *next, json_t **page)
{
    char path[CLI_URL_MAX];
    int code;

    convert_path(path, "/v1/crdt/", convert->from, item);
    cli_url_param(path, "next", next[0] ? next : NULL);
    code = convert_get(convert, path, 404, page);
    snprintf(next, CLI_NEXT_MAX, "%s", cli_string(*page, "next") ? cli_string(*page, "next") : "");
    return code;
}

/* Makes a set or hash by one command. */
static int convert_make(struct convert *convert, const json_t *item, const json_t *command)
{
    char path[CLI_URL_MAX];
    json_auto_t *body = json_pack("{s:[O]}", "do", command);
    char *text = json_dumps(body, JSON_COMPACT);
    struct cli_request request = {
        .method = "POST", .path = path, .type = "application/json", .is_new = true};
    int code = CLI_DONE;

    convert_path(path, "/v1/redis/", convert->to, item);
    request.body = slice_text(text ? text : "");
    if (request.body.size > BODY_MAX)
        convert_leave(convert, item, "it exceeds 8 MiB as JSON");
    else
        code = convert_made(convert, item, &request);
    free(text);
    return code;
}

static int convert_typed(struct convert *convert, const json_t *item, const char *type)
{
    json_auto_t *command = json_pack("[s]", strcmp(type, "set") == 0 ? "SADD" : "HSET");
    json_t *page, *value;
    char next[CLI_NEXT_MAX] = "", number[32];
    bool is_whole = true, is_number = false;
    int code;

    do {
        code = convert_page(convert, item, next, &page);
        value = json_object_get(page, "value");
        is_number = json_is_integer(value);
        if (is_number)
            snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(value));
        is_whole = convert_arguments(command, page) && is_whole;
        if (json_object_get(page, "parts"))
            convert_leave(convert, item, "it holds values of several types");
        json_decref(page);
    } while (code == CLI_DONE && next[0]);
    if (code == CLI_DONE && is_number)
        code = convert_put(convert, item, slice_text(number), NULL);
    else if (code == CLI_DONE && json_array_size(command) > 1)
        code = convert_make(convert, item, command);
    if (code == CLI_DONE && !is_whole)
        convert_leave(convert, item, "some of its fields have types that Redis does not have");
    return code;
}

/* --- all keys */

static int convert_key(struct convert *convert, const json_t *item)
{
    const char *type = cli_string(item, "type");
    char why[128];

    if (json_string_length(json_object_get(item, "key")) == 0) {
        convert_leave(convert, item,
                      "the empty key cannot be addressed over HTTP; use `gossamer redis copy`");
        return CLI_DONE;
    }
    if (convert->is_source_strong && json_object_get(item, "key_b64") &&
        slice_has_prefix(slice_text(cli_string(item, "key")), slice_text("%00files/")))
        return CLI_DONE; /* a chunk of a large file, or a setting of the bucket */
    if ((!type || strcmp(type, "value") == 0) && cli_integer(item, "siblings") > 1)
        convert_leave(convert, item, "only the newest of its conflicting values is copied");
    if (!type || strcmp(type, "value") == 0)
        return convert_value(convert, item);
    if (strcmp(type, "counter") == 0 || strcmp(type, "set") == 0 || strcmp(type, "map") == 0)
        return convert_typed(convert, item, type);
    snprintf(why, sizeof(why), "it has the type %.40s", type);
    convert_leave(convert, item,
                  strstr(type, "Redis") ? "it has a Redis type; use `gossamer redis copy`" : why);
    return CLI_DONE;
}

/* Takes one key of the page after the other, while others do the same. */
static void *convert_work(void *context)
{
    struct convert *convert = context;
    const json_t *item;

    pthread_mutex_lock(&convert->lock);
    while (convert->code == CLI_DONE &&
           (item = json_array_get(convert->items, convert->next)) != NULL) {
        int code;

        convert->next++;
        pthread_mutex_unlock(&convert->lock);
        code = convert_key(convert, item);
        pthread_mutex_lock(&convert->lock);
        if (convert->code == CLI_DONE)
            convert->code = code;
        convert->done++;
        if (convert->bar.total < convert->done)
            convert->bar.total = convert->done;
        cli_bar_show(&convert->bar, convert->done, false);
    }
    pthread_mutex_unlock(&convert->lock);
    return NULL;
}

static int convert_items(struct convert *convert, const json_t *items)
{
    pthread_t workers[WORKERS];
    unsigned count = 0;

    convert->items = items;
    convert->next = 0;
    while (count < WORKERS && count + 1 < json_array_size(items) &&
           pthread_create(&workers[count], NULL, convert_work, convert) == 0)
        count++;
    (void)convert_work(convert);
    while (count > 0)
        pthread_join(workers[--count], NULL);
    return convert->code;
}

static int convert_keys(struct convert *convert)
{
    char path[CLI_URL_MAX];
    json_t *page = NULL;
    int code;

    do {
        cli_url(path, "/v1/kv/", slice_text(convert->from));
        cli_url_append(path, "?limit=1000");
        cli_url_param(path, "next", cli_string(page, "next"));
        json_decref(page);
        code = convert_get(convert, path, 0, &page);
        if (code == CLI_DONE)
            code = convert_items(convert, json_object_get(page, "items"));
    } while (code == CLI_DONE && json_string_length(json_object_get(page, "next")) > 0);
    json_decref(page);
    return code;
}

/* Lists the keys whose flags a token without the scope admin cannot copy. */
static int convert_leave_flags(struct convert *convert)
{
    json_auto_t *json = NULL,
                *body = json_pack("{s:s++}", "sql", "SELECT key FROM \"", convert->from,
                                  "\" WHERE \"#meta\" ->> 'type' LIKE '%flags'");
    struct cli_request request = {.method = "POST", .path = "/v1/sql", .json = body};
    int code = cli_ask_json(convert->cli, &request, &json, NULL);
    json_t *row;
    size_t at;

    json_array_foreach (json_object_get(json, "rows"), at, row) {
        json_auto_t *item = json_pack("{s:O}", "key", json_array_get(row, 0));

        convert_leave(convert, item, "its Consul flags need a token with the scope admin");
    }
    return code;
}

/* Values with flags come first, because a PUT would copy them without. convert_keys counts the keys
 * of both passes over the rows as already existing. */
static int convert_all(struct convert *convert)
{
    struct cli_converted *rows = &convert->rows;
    int code = cli_convert_rows(convert->cli, rows);

    if (code == CLI_DONE && rows->is_forbidden)
        code = convert_leave_flags(convert);
    if (code == CLI_DONE)
        code = convert_keys(convert);
    if (code == CLI_DONE && rows->size_min > 0)
        code = cli_convert_rows(convert->cli, rows);
    convert->copied += rows->copied;
    convert->there -= rows->copied < convert->there ? rows->copied : convert->there;
    return code;
}

/* --- before and after */

/* How many keys there are, near enough for a bar. */
static unsigned long convert_count(const struct convert *convert)
{
    json_auto_t *json = cli_census_counted(convert->cli);
    json_t *row;
    unsigned long count = 0;
    size_t at;

    json_array_foreach (json_object_get(json, "namespaces"), at, row) {
        const char *name = cli_string(row, "namespace");

        if (name && strcmp(name, convert->from) == 0)
            count = (unsigned long)cli_integer(row, "keys");
    }
    return count;
}

/* Returns the default TTL in a namespace's settings, or 0. It may be too long for cli_duration_ms.
 */
static uint64_t convert_default_ttl(const json_t *settings)
{
    const char *text = cli_string(settings, "ttl");
    char *unit, one[8];
    uint64_t count = strtoull(text ? text : "", &unit, 10);
    long ms;

    snprintf(one, sizeof(one), "1%s", unit);
    return cli_duration_ms(one, &ms) ? count * (uint64_t)ms : 0;
}

/* Reads the settings of a namespace from `path`, which this writes. NULL: it has none. */
static int convert_settings(struct convert *convert, const char *ns, char path[CLI_URL_MAX],
                            json_t **settings)
{
    int code = cli_space_path(ns, path);

    *settings = NULL;
    return code == CLI_DONE ? convert_get(convert, path, 404, settings) : code;
}

/* Reads the settings of both namespaces. A new target becomes strong, without a default TTL. */
static int convert_space(struct convert *convert)
{
    char path[CLI_URL_MAX];
    json_auto_t *source = NULL, *json = NULL;
    int code = convert_settings(convert, convert->from, path, &source);

    convert->is_source_strong = cli_has_text(source, "conflict", "strong");
    if (code == CLI_DONE)
        code = convert_settings(convert, convert->to, path, &json);
    convert->rows.ttl_ms = convert_default_ttl(json);
    if (json && !cli_has_text(json, "conflict", "strong"))
        code = cli_fail(CLI_CONFLICT, "choose a new namespace as the target",
                        "%s already has settings and is not strong", convert->to);
    if (code == CLI_DONE && !json) {
        struct cli_request request = {.method = "PUT",
                                      .path = path,
                                      .type = "application/json",
                                      .body =
                                          slice_text("{\"conflict\":\"strong\",\"ttl\":\"none\"}")};
        cli_reply_auto reply = {0};

        code = convert_ask(convert, &request, &reply);
        if (code == CLI_DONE && reply.status >= 400)
            code = cli_problem(convert->cli, &reply);
    }
    return code;
}

static int convert_tell(const struct convert *convert)
{
    size_t left;
    json_t *row;

    if (convert->cli->is_json) {
        row = json_pack("{s:s, s:s, s:I, s:I, s:O}", "from", convert->from, "to", convert->to,
                        "copied", (json_int_t)convert->copied, "there", (json_int_t)convert->there,
                        "left", convert->left);
        (void)cli_put_json(row);
    } else {
        printf("copied %lu keys from %s to %s; %lu already existed\n", convert->copied,
               convert->from, convert->to, convert->there);
    }
    left = cli_left(convert->left);
    if (left == 0)
        return CLI_DONE;
    return cli_fail(CLI_PARTIAL,
                    "`-o json` lists all of these keys; they are still in the old namespace",
                    "%zu keys were not copied, or were copied only in part", left);
}

int cli_space_convert(struct cli *cli)
{
    struct convert convert = {.cli = cli,
                              .from = cli->arguments[0],
                              .to = cli->arguments[1],
                              .rows = {.from = cli->arguments[0], .to = cli->arguments[1]},
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .has_slot = PTHREAD_COND_INITIALIZER,
                              .limit = WORKERS,
                              .left = json_array()};
    char hint[CLI_HINT_MAX];
    int code = CLI_DONE;

    if (strcmp(convert.from, convert.to) == 0)
        code = cli_fail(CLI_USAGE, cli->command->example,
                        "the source and target namespaces must differ");
    else if (cli_census_is_empty(cli, convert.from))
        code =
            cli_fail(CLI_NOT_FOUND, cli_census_hint(cli, convert.from, cli->timeout_ms, hint),
                     "there is nothing in namespace \"%s\"; to start without keys, run `gossamer "
                     "namespaces set %s conflict=strong`",
                     convert.from, convert.to);
    if (code == CLI_DONE)
        code = convert_space(&convert);
    if (code == CLI_DONE) {
        cli_cluster_time_learn(cli);
        cli_bar_begin(&convert.bar, "convert", convert_count(&convert));
        code = convert_all(&convert);
        cli_bar_show(&convert.bar, convert.done, true);
        if (code == CLI_DONE)
            code = convert_tell(&convert);
        else
            fprintf(stderr, "note: %lu keys were copied; run the same command again to resume\n",
                    convert.copied + convert.there);
    }
    json_decref(convert.left);
    return code;
}
