/* cli_show.c: what the cluster looks like. With -o json the answer is shown as it came. */
#include "cli_room.h"

#include <stdlib.h>
#include <unistd.h>

static const struct cli_column peer_columns[] = {
    {"ID", "short", false}, /* if wanted, or if a name stands for two */
    {"NAME", "name", false},  {"STATE", "state", false},     {"PLACE", "place", false},
    {"MESH", "mesh", false},  {"HTTP", "http", false},       {"HOST", "host", false},
    {"ZONE", "zone", false},  {"RTT MS", "rtt_ms", true},    {"HINTS", "hints", true},
    {"LAG S", "lag_s", true}, {"BLOCKED", "blocked", false},
};
#define ID_SHOWN 8 /* digits: as many as hints of the API show */

static bool members_share_names(const json_t *members)
{
    size_t at, other;
    json_t *member, *one;

    json_array_foreach (members, at, member) {
        json_array_foreach (members, other, one) {
            if (other < at &&
                json_equal(json_object_get(member, "name"), json_object_get(one, "name")))
                return true;
        }
    }
    return false;
}

int cli_members(struct cli *cli)
{
    json_auto_t *json = NULL;
    json_t *members, *member;
    int code = cli_get_answer(cli, "/v1/members", &json);
    unsigned skipped = 1;
    size_t at;

    if (!json)
        return code;
    members = cli_by_name(json_object_get(json, "members"), "name");
    if (cli->is_wide || members_share_names(members))
        skipped = 0;
    json_array_foreach (members, at, member) {
        const char *id = cli_string(member, "id");

        (void)json_object_set_new(member, "short", json_stringn(id ? id : "", id ? ID_SHOWN : 0));
    }
    return cli_table(members, peer_columns + skipped,
                     sizeof(peer_columns) / sizeof(peer_columns[0]) - skipped);
}

/* "[+]store ok" and "[-]draining" as members of an object. */
static int health_json(const struct cli_reply *reply)
{
    json_t *checks = json_object();
    struct slice text = buffer_slice(&reply->body);

    while (text.size > 0) {
        struct slice line = text_split(&text, '\n');

        if (line.size > 3 && line.data[0] == '[')
            (void)json_object_setn_new(checks, (const char *)line.data + 3, line.size - 3,
                                       json_boolean(line.data[1] == '+'));
    }
    return cli_put_json(json_pack("{s:b,s:o}", "ready", reply->status == 200, "checks", checks));
}

static int health_show(const struct cli *cli, const struct cli_reply *reply)
{
    if (cli->is_json)
        return health_json(reply);
    return reply->status == 200 || reply->status == 503 ? cli_put_body(reply)
                                                        : cli_problem(cli, reply);
}

int cli_health(struct cli *cli)
{
    struct cli_request request = {.method = "GET", .path = "/readyz?verbose=true"};
    struct cli_reply reply;
    double until = cli_now_s();
    long wait_ms = 0;
    int code;

    if (cli->options[OPTION_WAIT] && !cli_duration_ms(cli->options[OPTION_WAIT], &wait_ms))
        return cli_fail(CLI_USAGE, "use a duration such as 30s", "invalid duration \"%s\"",
                        cli->options[OPTION_WAIT]);
    until += (double)wait_ms / 1000;
    for (;;) {
        bool is_over = cli_now_s() >= until;

        request.is_quiet = !is_over; /* it is waited for */
        code = cli_ask(cli, &request, &reply);
        if (code == CLI_DONE && (reply.status == 200 || is_over))
            (void)health_show(cli, &reply);
        code = code == CLI_DONE && reply.status == 200 ? CLI_DONE : CLI_FAILURE;
        cli_reply_close(&reply);
        if (code == CLI_DONE || is_over)
            return code;
        cli_sleep_ms(200);
    }
}

/* Prints a plain line on a terminal, and the JSON that scripts expect elsewhere. */
static int version_show(const struct cli *cli, const struct cli_reply *reply)
{
    json_auto_t *json = cli_reply_parse(reply);
    const char *version = cli_string(json, "version");
    int code = CLI_DONE;

    if (version && !cli->is_json && isatty(STDOUT_FILENO))
        cli_print("peer %s\n", version);
    else
        code = cli_put_body(reply);
    return code;
}

int cli_version(struct cli *cli)
{
    struct cli_request request = {.method = "GET", .path = "/version"};
    cli_reply_auto reply = {0};
    int code;

    if (!cli->is_json)
        printf("gossamer %s\n", GOSSAMER_VERSION);
    fflush(stdout);
    code = cli_ask(cli, &request, &reply);
    if (code == CLI_DONE)
        code = reply.status < 400 ? version_show(cli, &reply) : cli_problem(cli, &reply);
    return cli->is_json ? code : CLI_DONE; /* our own version was shown in any case */
}

/* --- lookups */

static int lookup_path(const struct cli *cli, const char *route, char path[CLI_URL_MAX])
{
    struct slice ns, key;

    if (cli_argument_key(cli, &ns, &key) != CLI_DONE)
        return CLI_USAGE;
    cli_url(path, route, SLICE_NONE);
    cli_url_add(path, "?ns=", ns);
    cli_url_add(path, "&key=", key);
    if (cli->options[OPTION_VERIFY])
        cli_url_append(path, "&verify=true");
    if (cli_url_is_full(path))
        return cli_fail(CLI_USAGE, NULL, "the key is too long");
    return CLI_DONE;
}

int cli_ring_lookup(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"RANK", "rank", true},      {"PEER", "peer", false},     {"STATE", "state", false},
        {"BASE", "base", false},     {"TARGET", "target", false}, {"ETAG", "etag", false},
        {"ANSWER", "answer", false}, {"HINTS", "hints", true},
    };
    unsigned count = cli->options[OPTION_VERIFY] ? 7 : 5;
    char path[CLI_URL_MAX];
    int code = lookup_path(cli, "/v1/ring/lookup", path);
    json_auto_t *json = NULL;

    if (code == CLI_DONE)
        code = cli_get_answer(cli, path, &json);
    if (!json)
        return code;
    printf("partition %s", CLI_TEXT(json, "partition"));
    printf(", ring version %s\n", CLI_TEXT(json, "ring_version"));
    code = cli_table(json_object_get(json, "owners"), columns, count);
    if (cli->options[OPTION_VERIFY])
        printf("owners agree: %s\n", CLI_TEXT(json, "agree"));
    return code;
}

int cli_ring_show(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"PEER", "peer", false},
        {"HOST", "host", false},
        {"ZONE", "zone", false},
        {"WEIGHT", "weight", true},
        {"PARTITIONS", "partitions", true},
        {"SHARE", "share", true},
    };
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/ring", &json);

    if (!json)
        return code;
    code = cli_table(cli_by_name(json_object_get(json, "peers"), "peer"), COLUMNS(columns));
    printf("%s partitions, %s under-replicated, %s without a quorum\n",
           CLI_TEXT(json, "partitions"), CLI_TEXT(json, "under_replicated"),
           CLI_TEXT(json, "unavailable"));
    return code;
}

/* Puts names in place of ids, as far as the peer knows them. */
static void overlay_names(const struct cli *cli, json_t *steps)
{
    json_auto_t *known = cli_ask_peer(cli, "", "/v1/members");
    json_t *member, *step;
    size_t at, i;

    json_array_foreach (steps, i, step) {
        json_array_foreach (json_object_get(known, "members"), at, member) {
            if (json_equal(json_object_get(member, "id"), json_object_get(step, "id"))) {
                (void)json_object_set(step, "id", json_object_get(member, "name"));
                break;
            }
        }
    }
}

int cli_overlay_lookup(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"ADDRESS", "address", false},   {"PREFIX BITS", "prefix_bits", true},
        {"RTT MS", "rtt_ms", true},      {"CONTACTS", "contacts", true},
        {"ANSWERED", "answered", false}, {"PEER", "id", false},
    };
    char path[CLI_URL_MAX];
    int code = lookup_path(cli, "/v1/overlay/lookup", path);
    json_auto_t *json = NULL;

    if (code == CLI_DONE)
        code = cli_get_answer(cli, path, &json);
    if (json) {
        overlay_names(cli, json_object_get(json, "steps"));
        code = cli_table(json_object_get(json, "steps"), COLUMNS(columns));
    }
    return code;
}

int cli_events(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"AT", "at", false}, {"LEVEL", "level", false}, {"WHAT", "text", false}};
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/events", &json);

    if (json)
        code = cli_table(json_object_get(json, "events"), COLUMNS(columns));
    return code;
}

/* One row per setting; lists and numbers as JSON spells them. */
int cli_config_show(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"KEY", "key", false}, {"VALUE", "value", false}, {"FROM", "origin", false}};
    json_auto_t *json = NULL, *rows = json_array();
    json_t *setting;
    int code = cli_get_answer(cli, "/v1/config", &json);
    const char *key;

    json_object_foreach (json_object_get(json, "settings"), key, setting) {
        const json_t *value = json_object_get(setting, "value");
        char *text = json_is_string(value) || json_is_null(value)
                         ? NULL
                         : json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

        json_object_set_new(setting, "key", json_string(key));
        if (text)
            json_object_set_new(setting, "value", json_string(text));
        json_array_append(rows, setting);
        free(text);
    }
    if (json)
        code = cli_table(rows, COLUMNS(columns));
    return code;
}
