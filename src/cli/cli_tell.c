/* cli_tell.c: results, errors and the fields of responses, as a person reads them. */
#include "cli_room.h"

#include <unistd.h>
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <time.h>
#include <unistd.h>

#define LEFT_SHOWN 10u /* keys that stay behind are named up to here */

#define TEXT_MAX 8192 /* bytes of an error */

static void tell_line(const char *mark, const char *color, const char *text)
{
    cli_paint(stderr, color, mark);
    cli_plain_line(stderr, " ", slice_text(text));
}

int cli_fail(int code, const char *hint, const char *format, ...)
{
    int number = errno; /* of who failed: it is asked after telling, too */
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    flockfile(stderr); /* several threads may fail at once */
    tell_line("error:", "red", text);
    if (hint && strncmp(hint, "gossamer ", 9) == 0) { /* a command with placeholder names */
        snprintf(text, sizeof(text), "for example: %s", hint);
        hint = text;
    }
    if (hint)
        tell_line("hint:", "bold", hint);
    funlockfile(stderr);
    errno = number;
    return code;
}

int cli_exit_of_status(long status)
{
    switch (status) {
    case 400:
        return CLI_USAGE;
    case 404:
        return CLI_NOT_FOUND;
    case 409:
    case 412:
        return CLI_CONFLICT;
    case 401:
    case 403:
        return CLI_REFUSED;
    case 408:
    case 504:
        return CLI_UNREACHABLE;
    case 503:
        return CLI_UNAVAILABLE;
    default:
        return status < 400 ? CLI_DONE : CLI_FAILURE;
    }
}

/* What is no problem of the API: a proxy, or a port that speaks TLS. */
static void problem_text(const struct cli *cli, const struct cli_reply *reply)
{
    struct slice text = buffer_slice(&reply->body);
    size_t size = 0;
    char hint[300];

    while (size < text.size && size < 200 && text.data[size] >= ' ' && text.data[size] != '<')
        size++;
    (void)snprintf(
        hint, sizeof(hint),
        "use --addr https://%.*s, with --ca-file if the certificate is from a private CA",
        (int)strcspn(cli->addresses + (strncmp(cli->addresses, "http://", 7) ? 0 : 7), ","),
        cli->addresses + (strncmp(cli->addresses, "http://", 7) ? 0 : 7));
    if (!cli->has_address && access(CLI_ADMIN_SOCKET, F_OK) == 0 && !cli->token)
        (void)snprintf(hint, sizeof(hint),
                       "use sudo, join the group `gossamer`, or run `gossamer login`");
    (void)cli_fail(cli_exit_of_status(reply->status),
                   size && memmem(text.data, size, "TLS", 3) ? hint : NULL,
                   "the peer responded with status %ld%s%.*s", reply->status, size ? ": " : "",
                   (int)size, (const char *)text.data);
}

/* What the API says, and what that is called at the command line. */
static const char *const tell_words[][2] = {
    {"POST /v1/cluster/join", "gossamer join ADDR"},
    {"DELETE /v1/self/block", "gossamer unblock"},
    {"GET /v1/cluster/keys", "gossamer keys list"},
    {"GET /v1/tokens", "gossamer token list"},
    {"GET /v1/services", "gossamer services"},
    {"GET /v1/routes", "gossamer routes"},
    {"GET /v1/jobs", "gossamer jobs"},
    {"DELETE /v1/kv/NS/KEY", "gossamer del NS/KEY"},
    {"DELETE /v1/locks/NS/KEY?token=TOKEN",
     "gossamer curl -X DELETE '/v1/locks/NS/KEY?token=TOKEN'"},
    {"it uses the settings at /v1/namespaces/_default", "run `gossamer namespaces show _default`"},
    {"a PUT with the body `{}` resets the namespace's other settings and keeps its keys and "
     "replicas",
     "`gossamer namespaces set NS ttl=default` resets one setting and keeps the keys"},
    {"read the key with `siblings=all`, merge the values, and write the result with the returned "
     "context",
     "run `gossamer resolve NS/KEY`"},
    {"`force=true` or `gossamer forget --force`", "`gossamer forget --force`"},
    {"To remove a live peer, run `gossamer leave`",
     "To remove a live peer, run `gossamer leave --addr ADDR` with that peer's address"},
    {"With force=true", "With --force"},
    {"repeat the same PUT, or send it", "repeat the command, or run it"},
    {"repeat the same DELETE, or send it", "repeat the command, or run it"},
    {"with consistency=one", "with --consistency one"},
    {"write with its new ETag", "write again"},
    {"this route takes", "it takes"},
    {"use partial=true", "use `gossamer sql --partial`"},
    {"the parameter `timeout`", "--timeout"},
    {"wait=30s waits", "--wait 30s waits"},
};

const char *cli_say(const char *text, char room[CLI_SAY_MAX])
{
    struct writer out = writer_over(room, CLI_SAY_MAX - 1);

    while (text && *text && !out.is_full) {
        size_t at = 0, count = sizeof(tell_words) / sizeof(tell_words[0]);

        while (at < count && strncmp(text, tell_words[at][0], strlen(tell_words[at][0])) != 0)
            at++;
        write_slice(&out, at < count ? slice_text(tell_words[at][1]) : slice_of(text, 1));
        text += at < count ? strlen(tell_words[at][0]) : 1;
    }
    room[out.size] = 0;
    return text ? room : NULL;
}

/* What helps at the command line, where the API's own hint speaks of header fields and routes. */
static const char *problem_hint(const json_t *problem, char room[CLI_SAY_MAX])
{
    const char *hint = cli_string(problem, "hint");
    static const char *const hints[][2] = {
        {"/problems/unauthenticated", "set GOSSAMER_TOKEN, or pass a token file with --token-file"},
        {"/problems/type-mismatch",
         "use `gossamer crdt get NS/KEY` for a counter, set or map, and `gossamer kv get` for a "
         "plain value; `gossamer kv del` deletes any type"},
    };
    const char *type = cli_string(problem, "type");
    const char *detail = cli_string(problem, "detail");

    if (hint && strstr(hint, "/v1/files/"))
        return "use `gossamer file get`, `gossamer file put` or `gossamer file rm`";
    if (hint && strstr(hint, "remove the field"))
        return "remove the field with `gossamer crdt hdel` before you give it another type";
    if (hint && strstr(hint, "/v1/txn/"))
        return "read a table with `gossamer curl /v1/txn/NS/KEY`, and a lock with `gossamer curl "
               "/v1/locks/NS/KEY`; `gossamer kv del` deletes either";
    for (size_t i = 0; type && i < sizeof(hints) / sizeof(hints[0]); i++)
        if (strcmp(type, hints[i][0]) == 0)
            return hints[i][1];
    if (!hint && detail && strstr(detail, "first token needs the scope admin"))
        return "gossamer token add ops admin";
    if (!hint && detail && strstr(detail, "duration"))
        return strstr(detail, "from 1s") ? "use one unit, such as 90s, 90m, 12h or 7d"
                                         : CLI_SAY_TIME;
    if (!hint && detail && strstr(detail, "a number of bytes"))
        return "use a whole number with an optional unit, such as 1500MB or 2GiB";
    return hint && strstr(hint, "?peer=") ? CLI_SAY_PEER : cli_say(hint, room);
}

int cli_problem(const struct cli *cli, const struct cli_reply *reply)
{
    json_auto_t *problem = cli_reply_parse(reply);
    const char *title = cli_string(problem, "title");
    char said[2][CLI_SAY_MAX];
    const char *detail = cli_say(cli_string(problem, "detail"), said[0]);
    const char *hint = problem_hint(problem, said[1]);
    const char *consistency = cli->options[OPTION_CONSISTENCY];
    int code = cli_exit_of_status(reply->status);

    if (cli->is_json)
        (void)cli_put_body(reply);
    if (reply->status == 400 && consistency && strcmp(consistency, "strong") == 0)
        hint = "strong is a namespace setting: `gossamer namespaces set NS conflict=strong`";
    if (reply->status == 403 && !hint && getenv("GOSSAMER_TOKEN") &&
        !cli->options[OPTION_TOKEN_FILE])
        hint = "this is the token in GOSSAMER_TOKEN";
    if (hint && strstr(hint, "--consistency") && !(cli->command->options & OPTION(CONSISTENCY)))
        hint = "run `gossamer status`";
    if (reply->status == 404 && reply->body.size > 0 &&
        memmem(reply->body.data, reply->body.size, "no route matches ", 17))
        (void)cli_fail(code, "use the API port in --addr: 7480 unless http.listen is set",
                       "%s is the proxy of a peer, not its API", cli->addresses);
    else if (title)
        (void)cli_fail(code, hint, "%s%s%s (%ld)", title, detail && detail[0] ? ": " : "",
                       detail ? detail : "", reply->status);
    else
        problem_text(cli, reply);
    if (json_is_false(json_object_get(problem, "definite")))
        fputs("note: the request may still have been applied; check before you retry\n", stderr);
    return code;
}

int cli_out_of_memory(void)
{
    return cli_fail(CLI_FAILURE, NULL, "out of memory");
}

int cli_not_a_peer(const char *message)
{
    return cli_fail(CLI_FAILURE, "is this address a Gossamer peer?", "%s", message);
}

int cli_unwritten(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};
    int number = errno;

    if (poll(&out, 1, 0) > 0 && (out.revents & POLLERR))
        return CLI_DONE; /* a pipe whose reader has seen enough */
    return cli_fail(CLI_FAILURE, NULL, "cannot write the result: %s", strerror(number));
}

int cli_put_body(const struct cli_reply *reply)
{
    size_t size = reply->body.size;

    if (size && fwrite(reply->body.data, 1, size, stdout) != size)
        return cli_unwritten();
    if (size && reply->body.data[size - 1] != '\n')
        fputc('\n', stdout);
    return CLI_DONE;
}

int cli_put_json(json_t *json)
{
    bool is_good = json && json_dumpf(json, stdout, JSON_COMPACT) == 0 && putchar('\n') == '\n';

    json_decref(json);
    return is_good ? CLI_DONE : cli_unwritten();
}

int cli_put_done(const struct cli *cli, const struct cli_reply *reply, const char *done)
{
    json_t *json;

    if (!cli->is_json) {
        fprintf(stderr, "%s\n", done);
        return CLI_DONE;
    }
    if (reply->body.size)
        return cli_put_body(reply);
    json = json_pack("{s:s, s:i}", "done", done, "status", (int)reply->status);
    if (reply->context[0])
        (void)json_object_set_new(json, "context", json_string(reply->context));
    return cli_put_json(json);
}

const char *cli_route_peers(const struct cli *cli, const struct cli_reply *reply,
                            char buffer[CLI_SAY_MAX])
{
    struct writer out = writer_over(buffer, CLI_SAY_MAX - 1);

    if (cli->is_json || cli->is_wide)
        return reply->route;
    for (const char *at = reply->route; *at; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ",");

        write_slice(&out, slice_text(out.size ? ", " : "via "));
        write_slice(&out, slice_of(at, strcspn(at, ";,")));
        if (memmem(at, size, ";failed", 7))
            write_slice(&out, slice_text(" [failed]"));
        at += size;
    }
    buffer[out.size] = 0;
    return buffer;
}

int cli_report_unconfirmed(const struct cli_reply *reply, int code)
{
    for (struct slice names = slice_text(reply->unconfirmed); names.size > 0;) {
        struct slice state = text_trim(text_split(&names, ',')), name = text_split(&state, ';');

        if (state.size > 0)
            fprintf(stderr,
                    "note: %.*s is not running, and fetches the revocation when it starts\n",
                    (int)name.size, name.data);
        else
            code = cli_fail(CLI_PARTIAL,
                            "reconnect it to this peer, or stop it while most peers are running",
                            "%.*s has not confirmed the revocation, and may still accept the "
                            "credential",
                            (int)name.size, name.data);
    }
    return code;
}

int cli_change(const struct cli *cli, const struct cli_request *request, const char *done)
{
    cli_reply_auto reply = {0};
    int code = cli_ask_checked(cli, request, &reply);

    if (code == CLI_DONE)
        code = cli_put_done(cli, &reply, done);
    return cli_report_unconfirmed(&reply, code);
}

int cli_answer(const struct cli *cli, const struct cli_request *request, json_t **json)
{
    cli_reply_auto reply = {0};
    int code = cli_ask_json(cli, request, json, &reply);

    if (code == CLI_DONE && cli->is_json) {
        code = cli_put_body(&reply);
        json_decref(*json);
        *json = NULL;
    }
    return code;
}

int cli_get_answer(const struct cli *cli, const char *path, json_t **json)
{
    return cli_answer(cli, &(struct cli_request){.method = "GET", .path = path}, json);
}

const char *cli_text(const json_t *object, const char *name, char room[32])
{
    const json_t *value = json_object_get(object, name);

    if (json_is_string(value))
        return json_string_value(value)[0] ? json_string_value(value) : "-";
    if (json_is_integer(value))
        snprintf(room, 32, "%lld", (long long)json_integer_value(value));
    else if (json_is_real(value))
        snprintf(room, 32, "%.2f", json_real_value(value));
    else if (json_is_boolean(value))
        snprintf(room, 32, "%s", json_is_true(value) ? "yes" : "no");
    else
        snprintf(room, 32, "-");
    return room;
}

const char *cli_join_strings(const json_t *strings, const char *separator, char *text, size_t size)
{
    text[0] = 0;
    for (size_t i = 0; i < json_array_size(strings); i++)
        (void)snprintf(text + strlen(text), size - strlen(text), "%s%s", i > 0 ? separator : "",
                       json_string_value(json_array_get(strings, i)));
    return text;
}

bool cli_has_text(const json_t *object, const char *name, const char *text)
{
    return strcmp(CLI_TEXT(object, name), text) == 0;
}

#define STAMP_AHEAD_S 60 /* further ahead a clock is wrong, and people should see that */

void cli_past(json_t *object, const char *name)
{
    const char *text = cli_string(object, name);
    time_t now = time(NULL);
    struct tm utc = {0};
    char room[32];

    if (!text || !strptime(text, "%Y-%m-%dT%H:%M:%S", &utc) || timegm(&utc) <= now ||
        timegm(&utc) > now + STAMP_AHEAD_S)
        return;
    (void)gmtime_r(&now, &utc);
    strftime(room, sizeof(room), "%Y-%m-%dT%H:%M:%S.000Z", &utc);
    (void)json_object_set_new(object, name, json_string(room));
}

/* --- files */

bool cli_read_file(const char *path, struct buffer *into)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "rb");
    bool is_good = file != NULL;
    size_t got = 1;

    if (file == stdin && isatty(STDIN_FILENO))
        fputs("Type the value, then press Enter and Ctrl-D.\n", stderr);
    while (is_good && got > 0 && !feof(file)) {
        uint8_t *room =
            buffer_reserve(into, into->max - into->size < 65536 ? into->max - into->size : 65536);

        if (!room || into->size == into->max) {
            (void)cli_fail(CLI_FAILURE, NULL, "%s is larger than %zu bytes", path, into->max);
            is_good = false;
            break;
        }
        got = fread(room, 1, into->max - into->size < 65536 ? into->max - into->size : 65536, file);
        into->size += got;
    }
    if (!file || ferror(file)) {
        (void)cli_fail(CLI_FAILURE, NULL, "cannot read %s: %s", path, strerror(errno));
        is_good = false;
    }
    if (file && file != stdin)
        fclose(file);
    return is_good;
}

size_t cli_left(const json_t *left)
{
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(left) && i < LEFT_SHOWN; i++) {
        const json_t *row = json_array_get(left, i);

        fprintf(stderr, "skipped: %s: %s\n", CLI_TEXT(row, "key"), CLI_TEXT(row, "why"));
    }
    return json_array_size(left);
}
