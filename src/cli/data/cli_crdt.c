/* cli_crdt.c: keys of CRDT types: counters, sets, maps, flags, registers, sketches. A command makes
 * one update as JSON; what a key holds is shown as plain text, or as the body of the API. */
#include "cli_room.h"

#include <stdlib.h>

/* /v1/crdt/NS/KEY, a query behind it. */
static int crdt_path(const struct cli *cli, const char *query, char path[CLI_URL_MAX])
{
    struct slice ns, key;

    if (cli_argument_key(cli, &ns, &key) != CLI_DONE)
        return CLI_USAGE;
    cli_url_key(path, "/v1/crdt/", ns, key);
    if (query)
        cli_url_append(path, query);
    cli_url_param(path, "consistency", cli->options[OPTION_CONSISTENCY]);
    if (cli->options[OPTION_AT]) {
        cli_url_append(path, strchr(path, '?') ? "&at=" : "?at=");
        cli_url_append(path, cli->options[OPTION_AT]);
    }
    if (cli_url_is_full(path))
        return cli_fail(CLI_USAGE, NULL, "the key is too long");
    return CLI_DONE;
}

/* --- showing */

static void crdt_show_line(const json_t *value)
{
    char *text;

    if (json_is_string(value)) {
        fwrite(json_string_value(value), 1, json_string_length(value), stdout);
        putchar('\n');
        return;
    }
    text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    printf("%s\n", text ? text : "");
    free(text);
}

/* A list is shown a line each, a map as FIELD<tab>VALUE. */
static void crdt_show(const json_t *value)
{
    const char *field;
    json_t *item;
    size_t i;

    if (json_is_array(value)) {
        json_array_foreach (value, i, item)
            crdt_show_line(item);
    } else if (json_is_object(value)) {
        json_object_foreach ((json_t *)(uintptr_t)value, field, item) {
            printf("%s\t", field);
            crdt_show_line(item);
        }
    } else {
        crdt_show_line(value);
    }
}

static bool crdt_continues(const json_t *known, const json_t *more)
{
    return json_is_array(known) ? json_is_array(more)
                                : json_is_object(known) && json_is_object(more);
}

/* Adds the next page of a set or map to the earlier ones. A page can end inside a nested one. */
static bool crdt_merge(json_t *all, json_t *page)
{
    bool is_good = true;
    const char *field;
    json_t *item;

    if (json_is_array(all))
        return json_array_extend(all, page) == 0;
    json_object_foreach (page, field, item) {
        json_t *known = json_object_get(all, field);

        if (crdt_continues(known, item))
            is_good &= crdt_merge(known, item);
        else
            is_good &= json_object_set(all, field, item) == 0;
    }
    return is_good;
}

/* Merges a response into the first one, whose causal context stays. */
static int crdt_gather(json_t **all, json_t *page)
{
    (void)json_object_del(page, "partial");
    if (!*all) {
        *all = json_incref(page);
        return CLI_DONE;
    }
    if (!crdt_continues(json_object_get(*all, "value"), json_object_get(page, "value")))
        return cli_fail(CLI_CONFLICT, "run the command again",
                        "the key changed its type while it was read");
    (void)json_object_del(page, "context");
    return crdt_merge(*all, page) ? CLI_DONE : cli_out_of_memory();
}

/* Prints text page by page, and JSON as one document. */
static int crdt_pages(struct cli *cli)
{
    char query[CLI_NEXT_MAX] = "", path[CLI_URL_MAX];
    json_auto_t *all = NULL;
    int code;

    do {
        cli_reply_auto reply = {0};
        json_auto_t *page = NULL;
        const char *next;

        code = crdt_path(cli, query[0] ? query : NULL, path);
        if (code == CLI_DONE)
            code = cli_get_json(cli, path, &page, &reply);
        next = cli_string(page, "next"); /* base64url */
        snprintf(query, sizeof(query), "%s%s", next ? "?next=" : "", next ? next : "");
        if (code == CLI_DONE && !cli->is_json)
            crdt_show(json_object_get(page, "value"));
        else if (code == CLI_DONE)
            code = all || next ? crdt_gather(&all, page) : cli_put_body(&reply);
    } while (code == CLI_DONE && query[0]);
    if (code == CLI_DONE && all)
        code = cli_put_json(json_incref(all));
    return code;
}

int cli_crdt_get(struct cli *cli)
{
    return cli_time_option(cli) == CLI_DONE ? crdt_pages(cli) : CLI_USAGE;
}

/* --- changing */

/* Sends one update and gives `update` back. */
static int crdt_update(struct cli *cli, json_t *update)
{
    char path[CLI_URL_MAX];
    const struct cli_request request = {
        .method = "POST", .path = path, .json = update, .context = cli->options[OPTION_CONTEXT]};
    cli_reply_auto reply = {0};
    int code = crdt_path(cli, cli->is_json ? "?return=body" : NULL, path);

    if (code == CLI_DONE && !update)
        code = cli_fail(CLI_USAGE, NULL, "an argument is not valid UTF-8");
    if (code == CLI_DONE)
        code = cli_ask_checked(cli, &request, &reply);
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_body(&reply);
    else if (code == CLI_DONE)
        fprintf(stderr, "updated %s (%s)\n", cli->arguments[0],
                cli_route_peers(cli, &reply, (char[CLI_SAY_MAX]){0}));
    json_decref(update);
    return code;
}

/* The arguments from `first` on, as a list. */
static json_t *crdt_list(const struct cli *cli, unsigned first)
{
    json_t *list = json_array();

    for (unsigned i = first; i < cli->argument_count; i++)
        json_array_append_new(list, json_string(cli->arguments[i]));
    return list;
}

int cli_crdt_incr(struct cli *cli)
{
    const char *text = cli->argument_count > 1 ? cli->arguments[1] : "1";
    bool is_negative = text[0] == '-';
    unsigned long number;

    if (!cli_number(text + is_negative, INT64_MAX, &number))
        return cli_fail(CLI_USAGE, cli->command->example, "\"%s\" is not an integer", text);
    return crdt_update(cli, json_pack("{s:{s:I}}", "counter", "add",
                                      is_negative ? -(json_int_t)number : (json_int_t)number));
}

int cli_crdt_sadd(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:o}}", "set", "add", crdt_list(cli, 1)));
}

int cli_crdt_srem(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:o}}", "set", "remove", crdt_list(cli, 1)));
}

int cli_crdt_hset(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:{s:{s:{s:s}}}}}", "map", "update", cli->arguments[1],
                                      "register", "set", cli->arguments[2]));
}

int cli_crdt_hdel(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:o}}", "map", "remove", crdt_list(cli, 1)));
}

int cli_crdt_flag(struct cli *cli)
{
    bool is_true = strcmp(cli->arguments[1], "true") == 0;

    if (!is_true && strcmp(cli->arguments[1], "false") != 0)
        return cli_fail(CLI_USAGE, cli->command->example, "a flag must be true or false");
    return crdt_update(cli, json_pack("{s:b}", "flag", is_true));
}

int cli_crdt_set(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:s}}", "register", "set", cli->arguments[1]));
}

int cli_crdt_observe(struct cli *cli)
{
    return crdt_update(cli, json_pack("{s:{s:o}}", "hll", "add", crdt_list(cli, 1)));
}

int cli_crdt_del(struct cli *cli)
{
    struct cli_request request = {.method = "DELETE", .context = cli->options[OPTION_CONTEXT]};
    cli_reply_auto reply = {0};
    char path[CLI_URL_MAX];
    bool is_missing = false;
    int code = crdt_path(cli, NULL, path);

    if (code == CLI_DONE) {
        is_missing = cli_is_missing(cli);
        request.path = path;
        code = cli_ask_checked(cli, &request, &reply);
    }
    if (code == CLI_DONE)
        fprintf(stderr, "%s %s (%s)\n", is_missing ? "no such key:" : "deleted", cli->arguments[0],
                cli_route_peers(cli, &reply, (char[CLI_SAY_MAX]){0}));
    return code;
}
