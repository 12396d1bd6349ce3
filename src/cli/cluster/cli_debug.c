/* cli_debug.c: what one peer is busy with: its hottest keys, and requests that took long. */
#include "cli_room.h"

int cli_top(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"REQUESTS/S", "rate", true}, {"NAMESPACE", "ns", false}, {"KEY", "key", false}};
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/debug/hotkeys", &json);

    if (json)
        code = cli_list(json_object_get(json, "keys"), COLUMNS(columns),
                        "no key is requested much more often than the others");
    return code;
}

/* The peers a request has crossed, and how long each took. */
static int trace_one(const struct cli *cli, const json_t *traces)
{
    static const struct cli_column columns[] = {
        {"PEER", "peer", false}, {"MS", "ms", true}, {"ROLE", "role", false}};
    const char *id = cli->arguments[0];
    json_t *trace, *peer;
    size_t at, hop;

    json_array_foreach (traces, at, trace) {
        json_t *peers = json_object_get(trace, "peers");

        if (strncmp(cli_string(trace, "id"), id, strlen(id)) != 0)
            continue;
        printf("%s %s: ", CLI_TEXT(trace, "method"), CLI_TEXT(trace, "path"));
        printf("%s after %s ms\n", CLI_TEXT(trace, "status"), CLI_TEXT(trace, "ms"));
        json_array_foreach (peers, hop, peer) {
            char roles[64];

            (void)cli_join_strings(json_object_get(peer, "roles"), ", ", roles, sizeof(roles));
            json_object_set_new(peer, "role", json_string(roles));
        }
        return cli_table(peers, COLUMNS(columns));
    }
    return cli_fail(CLI_NOT_FOUND, "send this command to the peer that handled the request",
                    "the peer has no trace %s", id);
}

int cli_trace(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"AT", "at", false},         {"MS", "ms", true},      {"STATUS", "status", true},
        {"METHOD", "method", false}, {"PATH", "path", false}, {"TRACE", "id", false}};
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/debug/traces", &json);

    if (json && cli->argument_count > 0)
        code = trace_one(cli, json_object_get(json, "traces"));
    else if (json)
        code = cli_list(json_object_get(json, "traces"), COLUMNS(columns),
                        "there are no recent slow or traced requests");
    return code;
}
