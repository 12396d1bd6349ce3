/* cli_kv.c: one key: get, put, delete; and lists of keys. */
#include "cli_room.h"

#include <unistd.h>

#define LOOK_MS 2000 /* that a look before a write may take */

int cli_key_route(const struct cli *cli, const char *route, char path[CLI_URL_MAX])
{
    struct slice ns, key;

    if (cli_argument_key(cli, &ns, &key) != CLI_DONE)
        return CLI_USAGE;
    cli_url_key(path, route, ns, key);
    cli_url_param(path, "consistency", cli->options[OPTION_CONSISTENCY]);
    cli_url_param(path, "ttl", cli->options[OPTION_TTL]);
    cli_url_param(path, "sloppy", cli->options[OPTION_SLOPPY] ? "true" : NULL);
    cli_url_param(path, "fence", cli->options[OPTION_FENCE]);
    cli_url_param(path, "at", cli->options[OPTION_AT]);
    cli_url_param(path, "version", cli->options[OPTION_VERSION]);
    if (cli_url_is_full(path))
        return cli_fail(CLI_USAGE, NULL, "the key is too long");
    return CLI_DONE;
}

int cli_key_path(const struct cli *cli, char path[CLI_URL_MAX])
{
    return cli_key_route(cli, "/v1/kv/", path);
}

/* Sends and tells problems; what a good answer means is the caller's. */
static int kv_ask(const struct cli *cli, struct cli_request *request, struct cli_reply *reply)
{
    char path[CLI_URL_MAX];
    int code = cli_key_path(cli, path);

    memset(reply, 0, sizeof(*reply));
    if (code != CLI_DONE)
        return code;
    request->path = path;
    request->context = cli->options[OPTION_CONTEXT];
    code = cli_ask_checked(cli, request, reply);
    request->path = NULL;
    return code;
}

/* A value for who sits there; files and pipes get the bytes alone. */
static void kv_show(const struct cli *cli, const struct cli_reply *reply)
{
    struct slice value = buffer_slice(&reply->body);

    if (value.size > 0 && memchr(value.data, 0, value.size)) {
        fprintf(stderr,
                "note: the value is binary (%zu bytes); save it with `gossamer get %s >FILE`\n",
                value.size, cli->arguments[0]);
        return;
    }
    cli_plain(stdout, value, true);
    if (value.size == 0 || value.data[value.size - 1] != '\n')
        putchar('\n');
}

/* Says what may have been meant by a key that is not there. */
static void kv_near(const struct cli *cli)
{
    char ns[200], room[CLI_HINT_MAX];
    struct slice space, key;
    const char *hint;

    if (!isatty(STDERR_FILENO) || !cli_split_key(cli->arguments[0], &space, &key))
        return; /* a script has no use for a guess, and no time */
    snprintf(ns, sizeof(ns), "%.*s", (int)space.size, (const char *)space.data);
    hint = cli_near_key(cli, ns, (const char *)key.data, room);
    if (!hint)
        hint = cli_census_hint(cli, ns, LOOK_MS, room);
    if (!hint)
        return;
    cli_plain_line(stderr, "hint: ", slice_text(hint));
}

int cli_kv_get(struct cli *cli)
{
    struct cli_request request = {.method = "GET"};
    cli_reply_auto reply = {0};
    bool is_past = cli->options[OPTION_AT] || cli->options[OPTION_VERSION];
    int code = cli_time_option(cli);

    if (code == CLI_DONE)
        code = kv_ask(cli, &request, &reply);
    if (code == CLI_NOT_FOUND && reply.status == 404 && !is_past)
        kv_near(cli);
    if (code == CLI_DONE && isatty(STDOUT_FILENO) && !cli->is_json)
        kv_show(cli, &reply);
    else if (code == CLI_DONE && reply.body.size &&
             fwrite(reply.body.data, 1, reply.body.size, stdout) != reply.body.size)
        code = cli_unwritten();
    if (code == CLI_DONE && reply.siblings[0] && is_past)
        fprintf(stderr, "note: this was the newest of %s concurrent values\n", reply.siblings);
    else if (code == CLI_DONE && reply.siblings[0])
        fprintf(stderr,
                "note: this is the newest of %s concurrent values; to see all of them, run "
                "`gossamer resolve %s`\n",
                reply.siblings, cli->arguments[0]);
    return code;
}

/* How many values a write without a context would replace, and the context of them all. Nothing is
 * told: the write itself meets whatever is wrong. */
static unsigned long kv_values(const struct cli *cli, struct cli_reply *reply)
{
    struct cli look = *cli;
    char key[CLI_URL_MAX], path[CLI_URL_MAX + 20];
    struct cli_request request = {.method = "HEAD", .path = path, .is_quiet = true};
    unsigned long count = 0;

    memset(reply, 0, sizeof(*reply));
    look.options[OPTION_TTL] = look.options[OPTION_SLOPPY] = look.options[OPTION_FENCE] = NULL;
    if (look.timeout_ms > LOOK_MS)
        look.timeout_ms = LOOK_MS;
    if (cli_key_path(&look, key) != CLI_DONE)
        return 0;
    snprintf(path, sizeof(path), "%s%csiblings=all", key, strchr(key, '?') ? '&' : '?');
    if (cli_ask(&look, &request, reply) != CLI_DONE || reply->status >= 400 ||
        !cli_number(reply->siblings, 1000000, &count))
        return 0;
    return count;
}

bool cli_is_missing(const struct cli *cli)
{
    struct cli_reply reply;

    (void)kv_values(cli, &reply);
    cli_reply_close(&reply);
    return reply.status == 404;
}

static int kv_written(const struct cli *cli, struct cli_request *request, const char *done)
{
    cli_reply_auto reply = {0};
    int code = kv_ask(cli, request, &reply);
    char text[CLI_URL_MAX], peers[CLI_SAY_MAX];

    (void)snprintf(text, sizeof(text), "%s %s (%s)", reply.status == 201 ? "created" : done,
                   cli->arguments[0], cli_route_peers(cli, &reply, peers));
    if (code == CLI_DONE)
        code = cli_put_done(cli, &reply, text);
    return code;
}

/* Several values are writes that did not see each other; a blind one drops them all. */
static int kv_replace(struct cli *cli, struct cli_request *request)
{
    cli_reply_auto seen = {0};
    unsigned long count = kv_values(cli, &seen);
    int code = CLI_DONE;

    if (cli->options[OPTION_CONTEXT])
        count = 0;
    if (count > 1 && cli_is_asked(cli)) {
        code = cli_consent(
            cli,
            "%s has %lu conflicting values from concurrent writes. This will replace all of them.\n"
            "To read them: gossamer curl '/v1/kv/%s?siblings=all'",
            cli->arguments[0], count, cli->arguments[0]);
        cli->options[OPTION_CONTEXT] = seen.context; /* these, and none that comes meanwhile */
        count = 0;
    }
    if (code == CLI_DONE)
        code = kv_written(cli, request, "replaced");
    if (code == CLI_DONE && count > 1)
        fprintf(stderr, "warning: this write replaced %lu concurrent values\n", count);
    return code;
}

/* What a file is, by the end of its name; browsers show what they know. */
static const char *value_type(const char *name)
{
    static const char *const types[][2] = {
        {".json", "application/json"}, {".pdf", "application/pdf"}, {".gif", "image/gif"},
        {".jpeg", "image/jpeg"},       {".jpg", "image/jpeg"},      {".png", "image/png"},
        {".svg", "image/svg+xml"},     {".webp", "image/webp"},
    };
    const char *end = strrchr(name, '.');

    for (size_t i = 0; end && i < sizeof(types) / sizeof(types[0]); i++)
        if (strcasecmp(end, types[i][0]) == 0)
            return types[i][1];
    return "application/octet-stream";
}

bool cli_value(const char *value, struct buffer *file, struct cli_request *request)
{
    request->body = slice_text(value);
    request->type = "text/plain; charset=utf-8";
    if (strcmp(value, "-") != 0 && value[0] != '@')
        return true;
    request->type = value_type(value);
    if (!cli_read_file(value[0] == '@' ? value + 1 : "-", file)) {
        if (value[0] == '@')
            fputs("hint: @ introduces a file name; to store text that starts with @, pass `-` as "
                  "the value and send the text on standard input\n",
                  stderr);
        return false;
    }
    request->body = buffer_slice(file);
    /* A command before the pipe may have failed, or an unquoted variable may be empty. */
    if (file->size > 0 || value[0] == '@')
        return true;
    (void)cli_fail(CLI_FAILURE, "to store an empty value, pass '' as the value",
                   "standard input is empty; nothing was changed");
    return false;
}

int cli_kv_put(struct cli *cli)
{
    const char *value = cli->argument_count > 1 ? cli->arguments[1] : "-";
    struct cli_request request = {.method = "PUT"};
    char path[CLI_URL_MAX];
    buffer_auto file = {.max = CLI_BODY_MAX};
    int code = cli_key_path(cli, path);

    if (code != CLI_DONE)
        return code;
    return cli_value(value, &file, &request) ? kv_replace(cli, &request) : CLI_FAILURE;
}

int cli_kv_del(struct cli *cli)
{
    struct cli_request request = {.method = "DELETE"};
    char path[CLI_URL_MAX];

    if (cli->options[OPTION_PREFIX] && (cli->options[OPTION_FENCE] || cli->options[OPTION_CONTEXT]))
        return cli_fail(CLI_USAGE, NULL, "--fence and --context cannot be used with --prefix");
    if (cli->options[OPTION_PREFIX])
        return cli_kv_erase(cli);
    if (cli_key_path(cli, path) != CLI_DONE)
        return CLI_USAGE;
    return kv_written(cli, &request, cli_is_missing(cli) ? "no such key:" : "deleted");
}

/* --- lists */

static int ls_path(const struct cli *cli, unsigned long limit, const char *next,
                   char path[CLI_URL_MAX])
{
    struct slice ns = slice_text(cli->arguments[0]), prefix;
    char number[40];

    if (!cli_split_key(cli->arguments[0], &ns, &prefix)) {
        ns.size = strcspn(cli->arguments[0], "/");
        prefix = SLICE_NONE;
    }
    snprintf(number, sizeof(number), "%lu", limit < 1000 ? limit : 1000);
    cli_url(path, "/v1/kv/", ns);
    cli_url_param(path, "limit", number);
    if (prefix.size)
        cli_url_add(path, "&prefix=", prefix);
    cli_url_param(path, "next", next);
    if (cli->options[OPTION_AT]) {
        cli_url_append(path, "&at=");
        cli_url_append(path, cli->options[OPTION_AT]);
    }
    cli_url_param(path, "consistency", cli->options[OPTION_CONSISTENCY]);
    if (cli_url_is_full(path))
        return cli_fail(CLI_USAGE, NULL, "the prefix is too long");
    return CLI_DONE;
}

/* Shows keys at once: the next page may take a while. */
static int ls_show(json_t *items, bool is_first)
{
    static const struct cli_column columns[] = {
        {"KEY", "key", false},
        {"SIZE", "size", true},
        {"MODIFIED", "modified", false},
        {"VALUES", "siblings", true},
    };
    json_t *item;
    size_t at;
    int code;

    json_array_foreach (items, at, item)
        cli_past(item, "modified");
    code = is_first ? cli_table(items, columns, 4) : cli_table_more(items, columns, 4);
    (void)fflush(stdout);
    return code;
}

/* Asks page by page, and counts the keys. */
static int ls_pages(struct cli *cli, unsigned long limit, unsigned long *count)
{
    char path[CLI_URL_MAX], next[4096];
    bool has_next = false;
    int code;

    do {
        unsigned long left = limit - *count;
        cli_reply_auto reply = {0};
        json_auto_t *page = NULL;
        json_t *items;
        const char *text;

        code = ls_path(cli, left, has_next ? next : NULL, path);
        if (code == CLI_DONE)
            code = cli_get_json(cli, path, &page, &reply);
        if (code == CLI_DONE && cli->is_json)
            code = cli_put_body(&reply);
        items = json_object_get(page, "items");
        if (code == CLI_DONE && !cli->is_json && json_array_size(items) > 0)
            code = ls_show(items, *count == 0);
        *count += json_array_size(items);
        text = cli_string(page, "next");
        has_next = text && *count < limit;
        snprintf(next, sizeof(next), "%s", text ? text : "");
    } while (code == CLI_DONE && has_next && !cli->is_json && !ferror(stdout));
    if (code == CLI_DONE && next[0] && !ferror(stdout))
        fputs(cli->is_json ? "note: this is one page of results; use its \"next\" field to get the "
                             "following keys\n"
                           : "note: there are more keys; see --limit\n",
              stderr);
    return code;
}

#define LS_HINT_MS 2000 /* to look for a name that may have been meant */

/* An empty list may be a mistake in the name. */
static void ls_empty(const struct cli *cli)
{
    const char *text = cli->arguments[0];
    char ns[200], room[CLI_HINT_MAX];
    const char *hint;

    if (cli->options[OPTION_AT]) {
        fprintf(stderr, "note: %s had no keys at that time\n", text);
        return;
    }
    snprintf(ns, sizeof(ns), "%.*s", (int)strcspn(text, "/"), text);
    if (cli_census_count(cli, ns, NULL)) {
        fprintf(stderr, "note: no key starts with %s%s\n", text,
                text[strlen(text) - 1] == '*' ? "; leave out the `*`, which is not a wildcard"
                                              : "");
        return;
    }
    hint = cli_census_hint(cli, ns, LS_HINT_MS, room);
    fprintf(stderr, "note: there are no keys in namespace \"%s\"%s%s\n", ns, hint ? "; " : "",
            hint ? hint : "");
}

int cli_kv_ls(struct cli *cli)
{
    unsigned long limit = 100000, count = 0;
    int code;

    if (cli->options[OPTION_LIMIT] &&
        (!cli_number(cli->options[OPTION_LIMIT], 10000000, &limit) || limit == 0))
        return cli_fail(CLI_USAGE, "for example, --limit 100", "invalid number \"%s\"",
                        cli->options[OPTION_LIMIT]);
    code = cli_time_option(cli);
    if (code == CLI_DONE)
        code = ls_pages(cli, limit, &count);
    if (code == CLI_DONE && !cli->is_json && count == 0)
        ls_empty(cli);
    return code;
}
