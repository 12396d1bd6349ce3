/* cli_redis.c: copies all keys of a database of a Redis server, or of anything that speaks like
 * one, to another. Each key is made anew, so the same command can be said again at any time.
 *
 * What programs write at the old server meanwhile may be missing: they stop first. An address may
 * hold a password, and is never printed as it was typed. */
#include "cli_redis.h"

#include <stdlib.h>

#define KEYS "100" /* that are copied together, more or less */
#define PORT "6379"
#define PASSWORD_HINT "to give a password, use redis://:PASSWORD@HOST:PORT"

/* One end of a copy. */
struct copy_server {
    const char *role, *url; /* FROM or TO, and what was typed there */
    char shown[COPY_ADDRESS_SIZE];
    long database; /* -1: it has a name */
    struct copy_link link;
};

/* --- servers */

/* A user's name means nothing to a server that has a password alone. */
static int server_log_in(struct copy_server *server, CURLU *url)
{
    char *user = NULL, *password = NULL, why[COPY_WHY_SIZE] = "";
    redisReply *reply = NULL;

    (void)curl_url_get(url, CURLUPART_USER, &user, CURLU_URLDECODE);
    (void)curl_url_get(url, CURLUPART_PASSWORD, &password, CURLU_URLDECODE);
    if (password && user && user[0])
        reply = cli_redis_ask(&server->link, why, "AUTH %s %s", user, password);
    why[0] = 0;
    if (password && !reply)
        reply = cli_redis_ask(&server->link, why, "AUTH %s", password);
    /* Who does not know a command repeats its arguments, or how they begin. */
    if (why[0] && (strstr(why, "unknown command") || (password[0] && strstr(why, password))))
        snprintf(why, sizeof why, "AUTH was refused");
    freeReplyObject(reply);
    curl_free(user);
    curl_free(password);
    return why[0] ? cli_fail(CLI_REFUSED, NULL, "%s: %s", server->shown, why) : CLI_DONE;
}

static int server_select(struct copy_server *server, const char *name)
{
    char why[COPY_WHY_SIZE] = "", *end;
    unsigned tries = 0;

    server->database = strtol(name, &end, 10);
    if (*end)
        server->database = -1;
    if (!name[0] || strcmp(name, "0") == 0)
        return CLI_DONE;
    do {
        cli_redis_rest(tries);
        why[0] = 0;
        freeReplyObject(cli_redis_ask(&server->link, why, "SELECT %s", name));
    } while (cli_redis_is_passing(why, tries++));
    return why[0] ? cli_fail(CLI_REFUSED, NULL, "%s: %s", server->shown, why) : CLI_DONE;
}

/* Connects, and checks that the server keeps the connection open before a password is sent. A
 * server that rejects a client may reply with an error first; the second PING finds it closed. */
static int server_connect(const struct cli *cli, struct copy_server *server, bool is_tls)
{
    CURLcode outcome = cli_redis_connect(cli, &server->link, server->shown, is_tls);
    char why[COPY_WHY_SIZE] = "";
    long error = 0;

    if (outcome == CURLE_COULDNT_CONNECT)
        (void)curl_easy_getinfo(server->link.curl, CURLINFO_OS_ERRNO, &error);
    if (outcome != CURLE_OK)
        return cli_fail(
            CLI_UNREACHABLE,
            is_tls && (outcome == CURLE_SSL_CONNECT_ERROR || outcome == CURLE_OPERATION_TIMEDOUT)
                ? "if this port does not use TLS, write redis:// instead of rediss://"
                : cli_trust_hint(outcome),
            "%s: %s", server->shown, error ? strerror((int)error) : curl_easy_strerror(outcome));
    freeReplyObject(cli_redis_ask(&server->link, why, "PING"));
    if (why[0])
        freeReplyObject(cli_redis_ask(&server->link, (char[COPY_WHY_SIZE]){""}, "PING"));
    if (!server->link.error)
        return CLI_DONE;
    return cli_fail(CLI_UNREACHABLE,
                    is_tls ? "if the server requires a client certificate, pass it with "
                             "--cert-file or GOSSAMER_CERT"
                           : "if this port uses TLS, write rediss:// instead of redis://",
                    "%s: %s", server->shown, why);
}

/* Opens redis[s]://[[user]:password@]host[:port][/number]. An @ after the host means that the
 * password contains / ? or #, so what looks like the host is part of it and must not be shown. */
static int server_open(const struct cli *cli, struct copy_server *server)
{
    bool is_tls = strncmp(server->url, "rediss://", 9) == 0;
    const char *rest = strncmp(server->url, "redis://", 8) == 0 ? server->url + 8
                       : is_tls                                 ? server->url + 9
                                                                : NULL;
    CURLU *url = curl_url();
    char *host = NULL, *port = NULL, *path = NULL;
    int code = CLI_DONE;

    if (!rest || !url || strchr(rest + strcspn(rest, "/?#"), '@') ||
        curl_url_set(url, CURLUPART_URL, server->url, CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK ||
        curl_url_get(url, CURLUPART_HOST, &host, 0) != CURLUE_OK)
        code = cli_fail(CLI_USAGE,
                        "use a URL such as redis://:password@10.0.0.7:6379/0; in the password, "
                        "write / as %2F, ? as %3F, # as %23 and @ as %40",
                        "%s is not a valid Redis URL", server->role);
    (void)curl_url_get(url, CURLUPART_PORT, &port, 0);
    (void)curl_url_get(url, CURLUPART_PATH, &path, 0);
    if (code == CLI_DONE) {
        snprintf(server->shown, sizeof server->shown, "%s:%s", host, port ? port : PORT);
        code = server_connect(cli, server, is_tls);
    }
    if (code == CLI_DONE)
        code = server_log_in(server, url);
    if (code == CLI_DONE)
        code = server_select(server, path && path[0] ? path + 1 : "");
    curl_free(host);
    curl_free(port);
    curl_free(path);
    curl_url_cleanup(url);
    return code;
}

/* How many keys there are, for the bar. */
static unsigned long server_count(struct copy_server *server)
{
    char why[COPY_WHY_SIZE] = "";
    redisReply *reply = cli_redis_ask(&server->link, why, "DBSIZE");
    unsigned long count = reply && reply->integer > 0 ? (unsigned long)reply->integer : 0;

    freeReplyObject(reply);
    return count;
}

/* Names the other databases that have keys, by lines like "db5:keys=1,...", and returns them. */
static json_t *server_others(struct copy_server *server)
{
    char why[COPY_WHY_SIZE] = "";
    redisReply *info =
        server->database < 0 ? NULL : cli_redis_ask(&server->link, why, "INFO keyspace");
    json_t *others = json_array();
    char *at = info ? info->str : NULL;

    while (at && (at = strstr(at, "\ndb"))) {
        long number = strtol(at + 3, &at, 10);

        if (number == server->database || strncmp(at, ":keys=", 6) != 0)
            continue;
        fprintf(stderr,
                "note: database %ld also has keys; append /%ld to the source URL to copy them\n",
                number, number);
        (void)json_array_append_new(others, json_integer(number));
    }
    freeReplyObject(info);
    return others;
}

/* Warns about function libraries. They belong to the whole server, and are not copied. */
static void server_warn_of_functions(struct copy_server *server)
{
    redisReply *list = cli_redis_ask(&server->link, (char[COPY_WHY_SIZE]){""}, "FUNCTION LIST");

    if (list && list->elements > 0)
        fprintf(stderr,
                "warning: function libraries are not copied, and the source has %zu; read them "
                "with FUNCTION LIST WITHCODE and load them with FUNCTION LOAD\n",
                list->elements);
    freeReplyObject(list);
}

/* --- the copy */

/* `why` says what has ended the walk over keys early. */
static void copy_all(struct copy *copy, struct cli_bar *bar, char why[COPY_WHY_SIZE])
{
    char cursor[COPY_ID_SIZE] = "0";
    unsigned long done = 0;
    redisReply *info = cli_redis_ask(copy->old, why, "INFO server");

    copy->is_from_peer = info && info->str && strstr(info->str, "gossamer_version:");
    freeReplyObject(info);
    do {
        unsigned tries = 0;
        redisReply *page;

        do {
            cli_redis_rest(tries);
            why[0] = 0;
            page = cli_redis_ask(copy->old, why, "SCAN %s COUNT %s", cursor, KEYS);
        } while (cli_redis_is_passing(why, tries++));
        if (page && page->elements == 2 && cli_redis_keys(copy, page->element[1])) {
            snprintf(cursor, sizeof cursor, "%s", page->element[0]->str);
            done += page->element[1]->elements;
        } else if (page) {
            snprintf(why, COPY_WHY_SIZE, "invalid reply to SCAN");
        }
        freeReplyObject(page);
        bar->total = bar->total < done ? done : bar->total;
        cli_bar_show(bar, done, false);
    } while (!why[0] && !copy->is_same && !copy->needs_password && !copy->new->error &&
             strcmp(cursor, "0") != 0);
    cli_bar_show(bar, done, true);
}

static int copy_tell(const struct cli *cli, const struct copy *copy, struct copy_server *from)
{
    json_auto_t *others = server_others(from);
    size_t left;

    server_warn_of_functions(from);
    if (cli->is_json)
        (void)cli_put_json(json_pack("{s:I, s:O, s:O}", "copied", (json_int_t)copy->copied, "left",
                                     copy->left, "other_databases", others));
    else
        printf("copied %lu keys\n", copy->copied);
    left = cli_left(copy->left);
    return left == 0 ? CLI_DONE
                     : cli_fail(CLI_PARTIAL, "use `-o json` to list all of these keys",
                                "%zu keys could not be copied", left);
}

static int copy_between(const struct cli *cli, struct copy_server *from, struct copy_server *to)
{
    struct copy copy = {.old = &from->link, .new = &to->link, .left = json_array()};
    const struct copy_server *gone;
    char why[COPY_WHY_SIZE] = "";
    struct cli_bar bar;
    int code;

    cli_bar_begin(&bar, "copy", server_count(from));
    copy_all(&copy, &bar, why);
    gone = to->link.error ? to : from->link.error ? from : NULL;
    if (copy.is_same)
        code =
            cli_fail(CLI_USAGE, "all peers of a cluster serve the same keys; nothing was changed",
                     "%s and %s are the same database", from->shown, to->shown);
    else if (gone)
        code = cli_fail(CLI_UNREACHABLE,
                        "run the same command again; that also completes partly copied keys",
                        "lost the connection to %s after %lu keys: %s", gone->shown, copy.copied,
                        gone->link.error);
    else if (why[0])
        code = cli_fail(CLI_REFUSED, PASSWORD_HINT, "%s: %s", from->shown, why);
    else if (copy.needs_password)
        code = cli_fail(CLI_REFUSED, PASSWORD_HINT, "%s requires a password or token", to->shown);
    else
        code = copy_tell(cli, &copy, from);
    json_decref(copy.left);
    return code;
}

int cli_redis_copy(struct cli *cli)
{
    struct copy_server from = {.role = "FROM", .url = cli->arguments[0]};
    struct copy_server to = {.role = "TO", .url = cli->arguments[1]};
    int code = server_open(cli, &from);

    if (code == CLI_DONE)
        code = server_open(cli, &to);
    if (code == CLI_DONE)
        code = copy_between(cli, &from, &to);
    cli_redis_close(&from.link);
    cli_redis_close(&to.link);
    return code;
}
