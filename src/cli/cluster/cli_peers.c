/* cli_peers.c: what every peer knows by itself. The first address answers as ever; the others are
 * asked where they say that they serve HTTP. That may be 127.0.0.1 of another machine: who answers
 * there tells its name, and is not counted twice. */
#include "cli_room.h"

#include <stdlib.h>

static int peers_order(const void *one, const void *two, void *member)
{
    const char *first = json_string_value(json_object_get(*(json_t *const *)one, member));
    const char *second = json_string_value(json_object_get(*(json_t *const *)two, member));

    return strverscmp(first ? first : "", second ? second : "");
}

json_t *cli_by_name(json_t *rows, const char *member)
{
    size_t count = json_array_size(rows), at;
    json_t **sorted = calloc(count + 1, sizeof(*sorted)), *row;

    if (!sorted)
        return rows;
    json_array_foreach(rows, at, row) sorted[at] = json_incref(row);
    qsort_r(sorted, count, sizeof(*sorted), peers_order, (void *)(uintptr_t)member);
    for (at = 0; at < count; at++)
        (void)json_array_set_new(rows, at, sorted[at]);
    free(sorted);
    return rows;
}

json_t *cli_ask_peer(const struct cli *cli, const char *http, const char *path)
{
    struct cli_request request = {.method = "GET", .path = path, .is_quiet = true};
    struct cli asked = *cli;
    struct cli_reply reply;
    char address[160], secure[CLI_URL_MAX];
    json_t *json = NULL;

    /* Without a scheme, --ca-file decides whether TLS is used, as it does for --addr. */
    snprintf(address, sizeof(address), "%s%s",
             strncmp(cli->addresses, "https://", 8) == 0  ? "https://"
             : strncmp(cli->addresses, "http://", 7) == 0 ? "http://"
                                                          : "",
             http);
    asked.addresses = http[0] ? address : cli->addresses;
    asked.addresses = cli_secure_addresses(&asked, secure);
    if (cli_ask(&asked, &request, &reply) == CLI_DONE && reply.status == 200)
        json = json_loadb((const char *)reply.body.data, reply.body.size, 0, NULL);
    if (json_is_object(json))
        (void)json_object_set_new(json, "at", json_string(asked.addresses));
    cli_reply_close(&reply);
    return json;
}

/* Who gave an answer; in a list of members it is marked. */
static const char *peers_name(const json_t *answer)
{
    json_t *member;
    size_t at;

    json_array_foreach(json_object_get(answer, "members"), at, member)
    {
        if (json_is_true(json_object_get(member, "self")))
            return json_string_value(json_object_get(member, "name"));
    }
    return json_string_value(json_object_get(answer, "peer"));
}

/* Keeps an answer under the name of who gave it. */
static void peers_keep(json_t *answers, json_t *answer)
{
    const char *name = peers_name(answer);

    if (name && !json_object_get(answers, name))
        (void)json_object_set(answers, name, answer);
    json_decref(answer);
}

int cli_each_peer(const struct cli *cli, const char *path, json_t **answers, unsigned *silent)
{
    struct cli_reply reply;
    json_t *json = NULL, *member;
    int code = cli_get_json(cli, "/v1/members", &json, &reply);
    size_t at;

    cli_reply_close(&reply);
    *answers = json_object();
    *silent = 0;
    if (code == CLI_DONE)
        peers_keep(*answers, cli_ask_peer(cli, "", path));
    json_array_foreach(json_object_get(json, "members"), at, member)
    {
        const char *name = json_string_value(json_object_get(member, "name"));
        const char *http = json_string_value(json_object_get(member, "http"));
        const char *state = json_string_value(json_object_get(member, "state"));

        if (!name || !state || strcmp(state, "alive") != 0 || json_object_get(*answers, name))
            continue;
        if (http && http[0])
            peers_keep(*answers, cli_ask_peer(cli, http, path));
        *silent += json_object_get(*answers, name) == NULL;
    }
    json_decref(json);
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
