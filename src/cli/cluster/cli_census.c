/* cli_census.c: which namespaces there are. Peers count them, up to a limit. If that count is
 * truncated or fails, the pages of a backup name every key's namespace. Keys are spread over
 * partitions by their hash, so the first pages of a large store already show all namespaces but the
 * smallest. */
#include "cli_room.h"

#include "rows.h"

#define CENSUS_HINT_MAX 8 /* names in a hint */
#define KEY_NEAR 2        /* letters that a key may be off */

void cli_census_note(json_t *names, struct slice rows)
{
    struct reader in = reader_over(rows);
    struct slice last = SLICE_NONE;
    struct row row;

    while (row_read(&in, &row) == STATUS_OK) {
        if (slice_equal(row.ns, last))
            continue;
        last = row.ns;
        (void)json_object_setn_new(names, (const char *)last.data, last.size, json_true());
    }
}

json_t *cli_census_counted(const struct cli *cli)
{
    return cli_get_quietly(cli, "/v1/namespaces?sizes=true");
}

json_t *cli_census(const struct cli *cli, unsigned *percent)
{
    json_auto_t *counted = cli_census_counted(cli);
    json_t *one;
    char path[CLI_URL_MAX], next[CLI_NEXT_MAX] = "";
    struct cli_request request = {.method = "POST", .path = path, .is_quiet = true};
    double until = cli_now_s() + (double)cli->timeout_ms / 1000;
    unsigned long done, total;
    json_t *names = json_object();
    bool is_good = true;
    size_t at;

    json_array_foreach (json_object_get(counted, "namespaces"), at, one) {
        if (cli_integer(one, "keys") > 0)
            (void)json_object_set_new(names, cli_string(one, "namespace"), json_true());
    }
    *percent = counted && !cli_is_true(counted, "truncated") ? 100 : 0;
    while (is_good && *percent < 100 && cli_now_s() < until) {
        cli_reply_auto reply = {0};

        snprintf(path, sizeof(path), "/v1/backup?timeout=2s%s%s", next[0] ? "&after=" : "", next);
        is_good = cli_ask(cli, &request, &reply) == CLI_DONE && reply.status == 200;
        if (is_good) {
            cli_census_note(names, buffer_slice(&reply.body));
            if (sscanf(reply.partitions, "%lu/%lu", &done, &total) == 2 && done < total)
                *percent = (unsigned)(done * 100 / total);
            if (!reply.next[0])
                *percent = 100;
            snprintf(next, sizeof(next), "%s", reply.next); /* base64url */
        }
    }
    return names;
}

/* The first keys of a namespace; NULL: nobody knows. */
static json_t *census_page(const struct cli *cli, const char *ns)
{
    char path[CLI_URL_MAX];

    cli_url(path, "/v1/kv/", slice_text(ns));
    cli_url_append(path, "?limit=1000");
    return cli_get_quietly(cli, path);
}

bool cli_census_count(const struct cli *cli, const char *ns, json_t *into)
{
    json_auto_t *page = census_page(cli, ns);
    json_t *items = json_object_get(page, "items"), *item;
    json_int_t bytes = 0;
    size_t at, count = json_array_size(items);
    char text[32];

    json_array_foreach (items, at, item)
        bytes += cli_integer(item, "size");
    if (into && json_is_string(json_object_get(page, "next"))) {
        snprintf(text, sizeof(text), "%zu+", count);
        (void)json_object_set_new(into, "keys", json_string(text));
    } else if (into && page) {
        (void)json_object_set_new(into, "keys", json_integer((json_int_t)count));
        (void)json_object_set_new(into, "bytes", json_integer(bytes));
    }
    return count > 0;
}

bool cli_census_is_empty(const struct cli *cli, const char *ns)
{
    json_auto_t *page = census_page(cli, ns);
    json_t *items = json_object_get(page, "items");

    return json_is_array(items) && json_array_size(items) == 0 &&
           !json_is_string(json_object_get(page, "next"));
}

const char *cli_near_name(const char *word, json_t *names, char hint[CLI_HINT_MAX])
{
    unsigned best = strlen(word) < 4 ? 2 : 3, shown = 0;
    const char *name, *near = NULL;
    size_t size = 0;
    json_t *value;

    json_object_foreach (names, name, value) {
        unsigned distance = cli_distance(word, name);

        if (distance < best) {
            best = distance;
            near = name;
        }
    }
    if (near) {
        snprintf(hint, CLI_HINT_MAX, "did you mean \"%.64s\"?", near);
        return hint;
    }
    json_object_foreach (names, name, value) {
        if (name[0] != '_' && shown++ < CENSUS_HINT_MAX)
            size += (size_t)snprintf(hint + size, CLI_HINT_MAX - size, "%s%.64s",
                                     size ? ", " : "these namespaces have keys: ", name);
    }
    return size ? hint : NULL;
}

const char *cli_near_key(const struct cli *cli, const char *ns, const char *key,
                         char hint[CLI_HINT_MAX])
{
    json_auto_t *page = census_page(cli, ns), *names = json_object();
    json_t *item;
    const char *text = NULL;
    size_t at;

    json_array_foreach (json_object_get(page, "items"), at, item) {
        const char *name = cli_string(item, "key");

        if (name && cli_distance(key, name) <= KEY_NEAR)
            (void)json_object_set_new(names, name, json_true());
    }
    if (json_object_size(names) > 0)
        text = cli_near_name(key, names, hint);
    return text;
}

const char *cli_census_hint(const struct cli *cli, const char *ns, long wait_ms,
                            char hint[CLI_HINT_MAX])
{
    struct cli look = *cli;
    unsigned percent;
    json_auto_t *names = NULL;

    if (look.timeout_ms > wait_ms)
        look.timeout_ms = wait_ms;
    names = cli_census(&look, &percent);
    (void)json_object_del(names, ns); /* what is deleted is still there for a while */
    return cli_near_name(ns, names, hint);
}
