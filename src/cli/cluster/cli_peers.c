/* cli_peers.c: what every peer knows by itself. The first address answers as ever; the others are
 * asked where they say that they serve HTTP. That may be 127.0.0.1 of another machine: who answers
 * there tells its name, and is not counted twice. */
#include "cli_room.h"

#include <stdlib.h>
#include <unistd.h>

#define SHARED_PORT_TRIES 24u /* per peer, because each connection reaches a random one */

static int peers_order(const void *one, const void *two, void *member)
{
    const char *first = cli_string(*(json_t *const *)one, member);
    const char *second = cli_string(*(json_t *const *)two, member);

    return strverscmp(first ? first : "", second ? second : "");
}

json_t *cli_by_name(json_t *rows, const char *member)
{
    size_t count = json_array_size(rows), at;
    json_t **sorted = calloc(count + 1, sizeof(*sorted)), *row;

    if (!sorted)
        return rows;
    json_array_foreach (rows, at, row)
        sorted[at] = json_incref(row);
    qsort_r(sorted, count, sizeof(*sorted), peers_order, (void *)(uintptr_t)member);
    for (at = 0; at < count; at++)
        (void)json_array_set_new(rows, at, sorted[at]);
    free(sorted);
    return rows;
}

void cli_reach_peers(struct cli *cli)
{
    static char token[CLI_TOKEN_MAX];

    if (strcmp(cli->addresses, "unix:" CLI_ADMIN_SOCKET) != 0 || cli->token ||
        cli->options[OPTION_CA_FILE] || access(CLI_CA, R_OK) != 0 || !cli_local_token(token))
        return;
    cli->token = token;
    cli->options[OPTION_CA_FILE] = CLI_CA;
    cli->addresses = "https://";
}

json_t *cli_ask_peer(const struct cli *cli, const char *http, const char *path)
{
    struct cli asked = *cli;
    char address[CLI_URL_MAX];
    json_t *json = NULL;

    if (http[0]) {
        cli_reach_peers(&asked);
        asked.addresses = cli_member_address(&asked, http, address);
    }
    json = cli_get_quietly(&asked, path);
    if (json_is_object(json))
        (void)json_object_set_new(json, "at", json_string(asked.addresses));
    return json;
}

/* Who gave an answer; in a list of members it is marked. */
static const char *peers_name(const json_t *answer)
{
    json_t *member;
    size_t at;

    json_array_foreach (json_object_get(answer, "members"), at, member) {
        if (cli_is_true(member, "self"))
            return cli_string(member, "name");
    }
    return cli_string(answer, "peer");
}

/* Keeps an answer under the name of who gave it. */
static void peers_keep(json_t *answers, json_t *answer)
{
    const char *name = peers_name(answer);

    if (name && !json_object_get(answers, name))
        (void)json_object_set(answers, name, answer);
    json_decref(answer);
}

/* Returns how many other live peers of a member's machine serve its HTTP address (--peers). */
static unsigned peers_sharing(const json_t *members, const json_t *member)
{
    unsigned count = 0;
    json_t *other;
    size_t at;

    json_array_foreach (members, at, other) {
        count += other != member && cli_has_text(other, "state", "alive") &&
                 json_string_length(json_object_get(other, "http")) > 0 &&
                 json_equal(json_object_get(other, "http"), json_object_get(member, "http")) &&
                 json_equal(json_object_get(other, "host"), json_object_get(member, "host"));
    }
    return count;
}

int cli_warn_of_shared_port(const struct cli *cli, int code)
{
    json_auto_t *json = code == CLI_DONE ? cli_ask_peer(cli, "", "/v1/members") : NULL;
    json_t *member;
    const json_t *members = json_object_get(json, "members");
    size_t at;

    json_array_foreach (members, at, member) {
        if (cli_is_true(member, "self") && peers_sharing(members, member) > 0)
            fprintf(stderr,
                    "warning: this changed only one of the machine's %u peers; use "
                    "--addr unix:DIR/peer-N/api.sock for each\n",
                    1 + peers_sharing(members, member));
    }
    return code;
}

/* Prints an error and returns its exit code if the token lacks the scope for a path. */
static int peers_check_scope(const struct cli *cli, const char *path)
{
    struct cli_request request = {.method = "GET", .path = path, .is_quiet = true};
    cli_reply_auto reply = {0};
    int code = CLI_DONE;

    if (cli_ask(cli, &request, &reply) == CLI_DONE && reply.status == 403)
        code = cli_problem(cli, &reply);
    return code;
}

int cli_each_peer(const struct cli *cli, const char *path, json_t **answers, unsigned *silent)
{
    json_auto_t *json = NULL;
    json_t *member;
    int code = cli_get_json(cli, "/v1/members", &json, NULL);
    size_t at;

    *answers = json_object();
    *silent = 0;
    if (code == CLI_DONE)
        peers_keep(*answers, cli_ask_peer(cli, "", path));
    if (code == CLI_DONE && json_object_size(*answers) == 0)
        code = peers_check_scope(cli, path);
    json_array_foreach (json_object_get(json, "members"), at, member) {
        const char *name = cli_string(member, "name");
        const char *http = cli_string(member, "http");
        json_t *answer;
        unsigned tries;

        if (!name || !cli_has_text(member, "state", "alive") || json_object_get(*answers, name))
            continue;
        tries = 1 + SHARED_PORT_TRIES * peers_sharing(json_object_get(json, "members"), member);
        while (http && http[0] && tries-- > 0 && !json_object_get(*answers, name) &&
               (answer = cli_ask_peer(cli, http, path)))
            peers_keep(*answers, answer);
        *silent += json_object_get(*answers, name) == NULL;
    }
    return code;
}

int cli_report_silent(unsigned silent)
{
    if (silent == 0)
        return CLI_DONE;
    fprintf(stderr, "error: the list is incomplete, because %u peers did not respond\nhint: %s\n",
            silent, CLI_SILENT_HINT);
    return CLI_PARTIAL;
}
