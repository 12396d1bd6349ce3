/* cli_conflicts.c: which keys have several values. Owners of a key know it, so every peer is asked.
 */
#include "cli_room.h"

/* Adds what one peer knows; a key has several owners that tell it. */
static void conflicts_add(json_t *keys, json_t *known)
{
    json_t *one;
    size_t at;

    json_array_foreach(json_object_get(known, "keys"), at, one)
    {
        const char *ns = json_string_value(json_object_get(one, "ns"));
        const char *key = json_string_value(json_object_get(one, "key"));
        char name[1200];

        if (!ns || !key)
            continue;
        snprintf(name, sizeof(name), "%s/%s", ns, key);
        (void)json_object_set_new(one, "name", json_string(name));
        if (!json_object_get(keys, name))
            (void)json_object_set(keys, name, one);
    }
}

int cli_conflicts(struct cli *cli)
{
    static const struct cli_column columns[] = {{"KEY", "name", false}, {"SINCE", "since", false}};
    json_t *all = json_object(), *rows = json_array(), *peers, *one;
    const char *name;
    unsigned silent;
    int code = cli_each_peer(cli, "/v1/debug/conflicts", &peers, &silent);

    json_object_foreach(peers, name, one) conflicts_add(all, one);
    json_object_foreach(all, name, one)
    {
        const char *ns = cli->argument_count ? cli->arguments[0] : "";

        if (strncmp(name, ns, strlen(ns)) == 0)
            (void)json_array_append(rows, one);
        if (!cli->is_json)
            cli_past(one, "since");
    }
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(json_pack("{s:O,s:i}", "keys", rows, "silent", (int)silent));
    else if (code == CLI_DONE && json_array_size(rows) > 0)
        code = cli_table(rows, columns, 2);
    if (code == CLI_DONE && !cli->is_json && (silent == 0 || json_array_size(rows) > 0))
        fputs(json_array_size(rows) > 0
                  ? "use `gossamer resolve NS/KEY` to see the values of a key\n"
                  : "no key has conflicting values\n",
              stderr);
    code = code == CLI_DONE ? cli_report_silent(silent) : code;
    json_decref(peers);
    json_decref(rows);
    json_decref(all);
    return code;
}
