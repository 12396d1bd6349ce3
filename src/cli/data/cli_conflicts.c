/* cli_conflicts.c: lists the keys that have several values. Each peer remembers a limited number of
 * them. If that is not all, the namespaces are listed too. */
#include "cli_room.h"

static void conflicts_add(json_t *keys, json_t *one)
{
    const char *ns = cli_string(one, "ns");
    const char *key = cli_string(one, "key");
    char name[1200];

    if (!ns || !key)
        return;
    snprintf(name, sizeof(name), "%s/%s", ns, key);
    (void)json_object_set_new(one, "name", json_string(name));
    if (!json_object_get(keys, name))
        (void)json_object_set(keys, name, one);
}

/* Adds the keys that the peers remember. Returns whether there can be no others. */
static bool conflicts_add_remembered(const struct cli *cli, json_t *keys, json_t *peers)
{
    json_auto_t *cluster = cli_ask_peer(cli, "", "/v1/cluster");
    json_t *peer;
    bool is_all =
        cluster && cli_integer(json_object_get(cluster, "partitions"), "unavailable") == 0;
    const char *name;

    json_object_foreach (peers, name, peer) {
        const json_t *list = json_object_get(peer, "keys");

        for (size_t i = 0; i < json_array_size(list); i++)
            conflicts_add(keys, json_array_get(list, i));
        is_all &= cli_integer(peer, "total") <= (json_int_t)json_array_size(list);
    }
    return is_all;
}

/* Adds the conflicts of one namespace, and returns an exit code. */
static int conflicts_list(const struct cli *cli, json_t *keys, const char *ns, const char *prefix)
{
    struct cli_pages pages = {.ns = ns, .prefix = prefix};
    json_t *item, *one;

    while ((item = cli_pages_next(cli, &pages))) {
        if (cli_integer(item, "siblings") < 2 || !cli_has_text(item, "type", "value"))
            continue;
        one = json_pack("{s:s, s:O, s:O}", "ns", ns, "key", json_object_get(item, "key"), "since",
                        json_object_get(item, "modified"));
        conflicts_add(keys, one);
        json_decref(one);
    }
    return pages.code;
}

/* Lists the keys whose NS/KEY begins with `wanted`. Returns whether it has seen all of them. */
static bool conflicts_search(const struct cli *cli, json_t *keys, const char *wanted)
{
    size_t size = strcspn(wanted, "/");
    unsigned percent;
    json_auto_t *names = cli_census(cli, &percent);
    json_t *unused;
    bool is_all = percent == 100;
    const char *ns;

    json_object_foreach (names, ns, unused) {
        if (ns[0] != '_' && strncmp(ns, wanted, size) == 0 && !(wanted[size] && ns[size]))
            is_all &=
                conflicts_list(cli, keys, ns, wanted[size] ? wanted + size + 1 : "") == CLI_DONE;
    }
    return is_all;
}

int cli_conflicts(struct cli *cli)
{
    static const struct cli_column columns[] = {{"KEY", "name", false}, {"SINCE", "since", false}};
    json_auto_t *all = json_object(), *peers = NULL, *rows = json_array();
    json_t *one;
    const char *name, *wanted = cli->argument_count ? cli->arguments[0] : "";
    unsigned silent;
    int code = cli_each_peer(cli, "/v1/debug/conflicts", &peers, &silent);
    bool is_all = code == CLI_DONE &&
                  (conflicts_add_remembered(cli, all, peers) || conflicts_search(cli, all, wanted));

    json_object_foreach (all, name, one) {
        if (strncmp(name, wanted, strlen(wanted)) == 0)
            (void)json_array_append(rows, one);
        if (!cli->is_json)
            cli_past(one, "since");
    }
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(json_pack("{s:O,s:i}", "keys", rows, "silent", (int)silent));
    else if (code == CLI_DONE && json_array_size(rows) > 0)
        code = cli_table(rows, columns, 2);
    if (code == CLI_DONE && !cli->is_json && ((is_all && silent == 0) || json_array_size(rows) > 0))
        fputs(json_array_size(rows) > 0
                  ? "use `gossamer resolve NS/KEY` to see the values of a key\n"
                  : "no key has conflicting values\n",
              stderr);
    code = code == CLI_DONE ? cli_report_silent(silent) : code;
    if (code == CLI_DONE && !is_all)
        code = cli_fail(CLI_PARTIAL, "run `gossamer status`",
                        "the list is incomplete, because some keys could not be listed");
    return code;
}
