/* cli_http.c: one request to one peer. */
#include "bounds.h"
#include "ca_bundle.h"
#include "cli_room.h"
#include "hash.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

/* A port alone is one of this machine: the resolver would take 35001 for 0.0.136.185. */
static bool peer_is_port(const char *host, int size)
{
    int digits = 0;

    if (size > 0 && host[0] == ':') {
        host++;
        size--;
    }
    while (digits < size && host[digits] >= '0' && host[digits] <= '9')
        digits++;
    return size > 0 && digits == size;
}

/* cli_peer_parse reads http://host:port, host:port or unix:/path. */
static bool cli_peer_parse(struct slice text, struct cli_peer *peer)
{
    static const char unix_[] = "unix:", http[] = "http://", https[] = "https://";
    const char *at = (const char *)text.data, *scheme = http;
    int size = (int)text.size;

    memset(peer, 0, sizeof(*peer));
    if (slice_has_prefix(text, slice_text(unix_))) {
        if (text.size <= sizeof(unix_) || text.size >= sizeof(peer->socket))
            return false;
        memcpy(peer->socket, text.data + sizeof(unix_) - 1, text.size - sizeof(unix_) + 1);
        snprintf(peer->base, sizeof(peer->base), "http://localhost");
        return true;
    }
    while (size > 0 && at[size - 1] == '/')
        size--;
    if (size == 0 || size > 200 || memchr(at, ' ', (size_t)size) || memchr(at, '@', (size_t)size))
        return false;
    if (slice_has_prefix(text, slice_text(https)))
        scheme = https;
    if (slice_has_prefix(text, slice_text(scheme))) {
        at += strlen(scheme);
        size -= (int)strlen(scheme);
    }
    snprintf(peer->base, sizeof(peer->base), "%s%s%.*s", scheme,
             !peer_is_port(at, size) ? ""
             : at[0] == ':'          ? "127.0.0.1"
                                     : "127.0.0.1:",
             size, at);
    return size > 0;
}

unsigned cli_peers_parse(const char *text, struct cli_peer peers[CLI_ADDRESSES_MAX])
{
    unsigned count = 0;

    while (*text) {
        size_t size = strcspn(text, ",");

        if (count == CLI_ADDRESSES_MAX || !cli_peer_parse(slice_of(text, size), &peers[count])) {
            (void)cli_fail(
                CLI_USAGE,
                "use an address such as http://127.0.0.1:7480 or unix:/run/gossamer/api.sock",
                "invalid address \"%s\"", text);
            return 0;
        }
        count++;
        text += size + (text[size] == ',');
    }
    return count;
}

/* What the callbacks of one request know. */
struct http_call {
    CURL *curl;
    const struct cli_request *request;
    struct cli_reply *reply;
};

static size_t http_body(char *data, size_t one, size_t size, void *context)
{
    const struct http_call *call = context;
    long status = 0;

    (void)one;
    curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &status);
    if (call->request->take && status < 400)
        return call->request->take(call->request->taker, slice_of(data, size)) ? size : 0;
    return buffer_append(&call->reply->body, data, size) ? size : 0;
}

static void http_keep(char *room, size_t room_size, const char *line, size_t size)
{
    while (size > 0 && (*line == ' ' || *line == '\t')) {
        line++;
        size--;
    }
    while (size > 0 && (line[size - 1] == '\r' || line[size - 1] == '\n' || line[size - 1] == ' '))
        size--;
    snprintf(room, room_size, "%.*s", (int)size, line);
}

/* Notes a field that a value was stored with. One without a Cache-Control leaves with no-store. */
static void http_keep_stored(struct cli_reply *reply, const char *line, size_t size)
{
    static const char *const names[] = {"Gossamer-Meta-", "Content-Encoding:", "Cache-Control:"};
    size_t used = strlen(reply->kept);

    if (slice_equal(slice_of(line, size), slice_text("Cache-Control: no-store\r\n")))
        return;
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (size > strlen(names[i]) && strncasecmp(line, names[i], strlen(names[i])) == 0 &&
            used + size < sizeof(reply->kept))
            snprintf(reply->kept + used, sizeof(reply->kept) - used, "%.*s", (int)size, line);
}

static size_t http_head(char *line, size_t one, size_t size, void *context)
{
    struct cli_reply *reply = context;
    const struct {
        const char *name;
        char *room;
        size_t size;
    } fields[] = {{"Gossamer-Context:", reply->context, sizeof(reply->context)},
                  {"Gossamer-Siblings:", reply->siblings, sizeof(reply->siblings)},
                  {"Gossamer-Route:", reply->route, sizeof(reply->route)},
                  {"ETag:", reply->etag, sizeof(reply->etag)},
                  {"Content-Type:", reply->type, sizeof(reply->type)},
                  {"Date:", reply->date, sizeof(reply->date)},
                  {"Gossamer-Clock:", reply->clock, sizeof(reply->clock)},
                  {"Gossamer-Expires:", reply->expires, sizeof(reply->expires)},
                  {"Gossamer-Unconfirmed:", reply->unconfirmed, sizeof(reply->unconfirmed)},
                  {"Gossamer-Next:", reply->next, sizeof(reply->next)},
                  {"Gossamer-Later-Rows:", reply->later_rows, sizeof(reply->later_rows)},
                  {"Gossamer-Partitions:", reply->partitions, sizeof(reply->partitions)}};

    (void)one;
    for (unsigned i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        size_t name = strlen(fields[i].name);

        if (size > name && strncasecmp(line, fields[i].name, name) == 0)
            http_keep(fields[i].room, fields[i].size, line + name, size - name);
    }
    http_keep_stored(reply, line, size);
    return size;
}

/* curl asks at each step, and each second; not 0 ends the request. */
static int http_progress(void *context, curl_off_t total, curl_off_t now, curl_off_t to_send,
                         curl_off_t sent)
{
    const struct cli_request *request = context;

    (void)total;
    (void)now;
    (void)to_send;
    (void)sent;
    return request->stops();
}

static struct curl_slist *http_fields(const struct cli *cli, const struct cli_request *request)
{
    const char *const fields[][2] = {
        {"Authorization: Bearer ", cli->token}, {"Gossamer-Context: ", request->context},
        {"Idempotency-Key: ", request->once},   {"If-None-Match: ", request->etag},
        {"If-Match: ", request->if_match},      {"If-None-Match: ", request->is_new ? "*" : NULL},
        {"Accept: ", request->accept}};
    struct curl_slist *list = curl_slist_append(NULL, "Expect:");
    char line[4400];

    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        if (!fields[i][1])
            continue;
        snprintf(line, sizeof(line), "%s%s", fields[i][0], fields[i][1]);
        list = curl_slist_append(list, line);
    }
    for (const char *at = request->fields; at && *at; at += strspn(at, "\r\n")) {
        int size = (int)strcspn(at, "\r\n"), name = (int)strcspn(at, ":");
        bool is_empty = size <= name + 2; /* curl sends that only if it is written "Name;" */

        snprintf(line, sizeof(line), "%.*s%s", is_empty ? name : size, at, is_empty ? ";" : "");
        list = curl_slist_append(list, line);
        at += size;
    }
    snprintf(line, sizeof(line), "Content-Type:%s%s", request->type ? " " : "",
             request->type ? request->type : "");
    return curl_slist_append(list, line);
}

void cli_trust(const struct cli *cli, CURL *curl)
{
    const char *ca = cli->options[OPTION_CA_FILE], *cert = cli->options[OPTION_CERT_FILE];

    ca = ca ? ca : getenv("GOSSAMER_CA");
    cert = cert ? cert : getenv("GOSSAMER_CERT");
    ca = ca && ca[0] ? ca : ca_bundle_find(getenv, access);
    if (ca)
        curl_easy_setopt(curl, CURLOPT_CAINFO, ca);
    if (cert && cert[0])
        curl_easy_setopt(curl, CURLOPT_SSLCERT, cert);
}

const char *cli_trust_hint(CURLcode outcome)
{
    if (outcome == CURLE_PEER_FAILED_VERIFICATION)
        return "the server is running, but its certificate is untrusted, expired or issued for "
               "another name: pass its CA with --ca-file or GOSSAMER_CA, and use one of the "
               "certificate's names in the address";
    if (outcome == CURLE_SSL_CACERT_BADFILE)
        return "--ca-file or GOSSAMER_CA must name a readable PEM file of certificates";
    if (outcome == CURLE_SSL_CERTPROBLEM)
        return "--cert-file or GOSSAMER_CERT must name a readable PEM file with a certificate and "
               "its key";
    return NULL;
}

/* Returns whether the first address of a list is a loopback address or a Unix socket. */
static bool address_is_local(const char *list)
{
    struct cli_peer peer;
    struct address address;
    const char *host;
    struct slice name;

    if (!cli_peer_parse(slice_of(list, strcspn(list, ",")), &peer))
        return false;
    host = strstr(peer.base, "://") + 3;
    name = host[0] == '[' ? slice_of(host + 1, strcspn(host + 1, "]"))
                          : slice_of(host, strcspn(host, ":/"));
    return slice_equal(name, slice_text("localhost")) ||
           (address_parse_host(name, &address) && address_is_loopback(&address));
}

static bool address_has_prefix(const char *address, const char *prefix)
{
    return strncmp(address, prefix, strlen(prefix)) == 0;
}

/* Returns whether the requests of a command, or their responses, may contain a secret. */
static bool http_has_secrets(const struct cli *cli)
{
    cli_handler *run = cli->command ? cli->command->run : NULL;

    return cli->token || cli->options[OPTION_BASIC_AUTH] || cli->options[OPTION_KEY_FILE] ||
           run == cli_join || run == cli_cert_add || run == cli_plan_set || run == cli_plan_run ||
           (run && cli_secret_is_printed(cli));
}

const char *cli_secure_addresses(const struct cli *cli, char buffer[CLI_URL_MAX])
{
    const char *ca = cli->options[OPTION_CA_FILE];
    struct writer out = writer_over(buffer, CLI_URL_MAX - 1);

    ca = ca ? ca : getenv("GOSSAMER_CA");
    for (const char *at = cli->addresses; *at && !out.is_full;) {
        size_t size = strcspn(at, ",");
        bool has_scheme = address_has_prefix(at, "http://") || address_has_prefix(at, "https://") ||
                          address_has_prefix(at, "unix:");

        if (!has_scheme && ((ca && ca[0]) || (http_has_secrets(cli) && !address_is_local(at))))
            write_slice(&out, slice_text("https://"));
        size += at[size] == ',';
        write_slice(&out, slice_of(at, size));
        at += size;
    }
    buffer[out.size] = 0;
    return buffer;
}

const char *cli_member_address(const struct cli *cli, const char *http, char buffer[CLI_URL_MAX])
{
    bool is_plain = address_has_prefix(cli->addresses, "http://") &&
                    (!address_is_local(cli->addresses) || address_is_local(http));
    struct cli member = *cli;
    char address[300];

    snprintf(address, sizeof(address), "%s%s",
             is_plain                                         ? "http://"
             : address_has_prefix(cli->addresses, "https://") ? "https://"
                                                              : "",
             http);
    member.addresses = address;
    return cli_secure_addresses(&member, buffer);
}

static void http_set(CURL *curl, const struct cli *cli, const struct cli_request *request,
                     const struct cli_peer *peer)
{
    if (peer->socket[0])
        curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, peer->socket);
    cli_trust(cli, curl);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, request->take ? CURLOPT_CONNECTTIMEOUT_MS : CURLOPT_TIMEOUT_MS,
                     cli->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "gossamer/" GOSSAMER_VERSION);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    if (request->body.data || (strcmp(request->method, "PUT") == 0 && !request->prepare) ||
        strcmp(request->method, "POST") == 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.size);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS,
                         request->body.data ? request->body.data : (const uint8_t *)"");
    }
    if (strcmp(request->method, "HEAD") == 0)
        curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    if (request->stops) {
        curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, http_progress);
        curl_easy_setopt(curl, CURLOPT_XFERINFODATA, request);
    }
}

const char *cli_patience(const struct cli *cli, char mark, char room[CLI_PATIENCE_MAX])
{
    long ms = cli->timeout_ms - cli->timeout_ms / 10; /* the answer has to come back */

    room[0] = 0;
    if (cli->options[OPTION_TIMEOUT])
        snprintf(room, CLI_PATIENCE_MAX, "%ctimeout=%ldms", mark,
                 ms < 10                       ? 10
                 : ms > REQUEST_TIMEOUT_MAX_MS ? REQUEST_TIMEOUT_MAX_MS
                                               : ms);
    return room;
}

/* Work on keys ends at a peer after a time of its own, unless the request says how long there is.
 * What somebody typed as a path goes as it is. */
static void http_url(const struct cli *cli, const char *base, const char *path,
                     char url[CLI_URL_MAX])
{
    bool is_timed = (strncmp(path, "/v1/kv/", 7) == 0 || strncmp(path, "/v1/crdt/", 9) == 0) &&
                    strcmp(cli->command->words, "curl") != 0;
    char room[CLI_PATIENCE_MAX] = "";

    if (is_timed)
        cli_patience(cli, strchr(path, '?') ? '&' : '?', room);
    if (snprintf(url, CLI_URL_MAX, "%s%s%s", base, path, room) >= CLI_URL_MAX)
        *url = '\0'; /* curl refuses it */
}

CURLcode cli_ask_at(const struct cli *cli, const struct cli_request *request,
                    const struct cli_peer *peer, struct cli_reply *reply)
{
    struct http_call call = {.request = request, .reply = reply};
    CURL *curl = curl_easy_init();
    struct curl_slist *fields;
    char url[CLI_URL_MAX];
    CURLcode outcome;

    memset(reply, 0, sizeof(*reply));
    buffer_init(&reply->body, CLI_BODY_MAX);
    if (!curl)
        return CURLE_OUT_OF_MEMORY;
    http_url(cli, peer->base, request->path, url);
    fields = http_fields(cli, request);
    http_set(curl, cli, request, peer);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fields);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, http_body);
    call.curl = curl;
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &call);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, http_head);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, reply);
    if (request->prepare)
        request->prepare(request->taker, curl);
    outcome = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &reply->status);
    curl_slist_free_all(fields);
    curl_easy_cleanup(curl);
    return outcome;
}

/* The likely cause of a failed request, and what to do about it. */
static const char *http_hint(const struct cli_peer *peer, CURLcode outcome)
{
    bool is_tls = strncmp(peer->base, "https://", 8) == 0;

    if (cli_trust_hint(outcome))
        return cli_trust_hint(outcome);
    if (outcome == CURLE_SSL_CONNECT_ERROR)
        return "use http:// instead of https:// if the peer does not have http.tls configured; "
               "tokens are then sent in clear text";
    if (is_tls && (outcome == CURLE_RECV_ERROR || outcome == CURLE_SEND_ERROR ||
                   outcome == CURLE_GOT_NOTHING || outcome == CURLE_HTTP2))
        return "the peer closed the connection: if it has http.tls.client_ca_file set, pass a "
               "client certificate with --cert-file or GOSSAMER_CERT";
    if (peer->socket[0] && access(peer->socket, W_OK) != 0 && errno == EACCES)
        return "you do not have permission to use the socket: join the group `gossamer`, or use "
               "sudo";
    if (!peer->socket[0] && strstr(peer->base, ":///"))
        return "to use a Unix socket, write its address as unix:/path";
    if (!peer->socket[0] && !strchr(strstr(peer->base, "://") + 3, ':'))
        return "the address has no port: peers listen on port 7480 unless http.listen is set";
    return "is it running? Check with `systemctl status gossamerd` (`cluster-scripts/status` in a "
           "checkout), or set the address with --addr or GOSSAMER_ADDR";
}

int cli_unreachable(const struct cli_peer *peer, CURLcode outcome)
{
    return cli_fail(CLI_UNREACHABLE, http_hint(peer, outcome), "cannot reach gossamerd at %s: %s",
                    peer->socket[0] ? peer->socket : peer->base, curl_easy_strerror(outcome));
}

/* Returns whether a request may have arrived although it got no response. */
static bool http_is_lost(CURLcode outcome)
{
    return outcome == CURLE_OPERATION_TIMEDOUT || outcome == CURLE_SEND_ERROR ||
           outcome == CURLE_RECV_ERROR || outcome == CURLE_GOT_NOTHING;
}

/* Returns whether a request may go to the next peer: nothing was sent, or a GET got no response. */
static bool http_goes_on(const struct cli_request *request, const struct cli_reply *reply,
                         CURLcode outcome)
{
    return outcome == CURLE_COULDNT_CONNECT ||
           (http_is_lost(outcome) && reply->status == 0 && strcmp(request->method, "GET") == 0);
}

static int http_ask_any(const struct cli *cli, const struct cli_request *request,
                        struct cli_reply *reply)
{
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    unsigned count, at;
    CURLcode outcome;

    memset(reply, 0, sizeof(*reply));
    buffer_init(&reply->body, CLI_BODY_MAX);
    count = cli_peers_parse(cli->addresses, peers);
    if (count == 0)
        return CLI_USAGE;
    for (unsigned tries = 0;; tries++) {
        at = (request->first + tries) % count;
        outcome = cli_ask_at(cli, request, &peers[at], reply);
        if (!http_goes_on(request, reply, outcome) || tries + 1 == count)
            break;
    }
    if (outcome == CURLE_OK ||
        (request->take && (reply->status == 200 || outcome == CURLE_ABORTED_BY_CALLBACK)))
        return CLI_DONE; /* a stream ends somehow */
    if (request->is_quiet)
        return CLI_UNREACHABLE;
    if (http_is_lost(outcome) && strcmp(request->method, "GET") != 0)
        fputs("warning: no response; if the request changes anything, it may still take effect\n",
              stderr);
    return cli_unreachable(&peers[at], outcome);
}

void cli_reply_close(struct cli_reply *reply)
{
    buffer_close(&reply->body);
}

json_t *cli_reply_parse(const struct cli_reply *reply)
{
    return json_loadb((const char *)reply->body.data, reply->body.size, JSON_ALLOW_NUL, NULL);
}

int cli_reply_json(const struct cli_reply *reply, json_t **json)
{
    *json = cli_reply_parse(reply);
    return *json ? CLI_DONE : cli_not_a_peer("the response is not valid JSON");
}

int cli_ask(const struct cli *cli, const struct cli_request *request, struct cli_reply *reply)
{
    struct cli_request encoded = *request;
    char *text;
    int code;

    if (!request->json)
        return http_ask_any(cli, request, reply);
    *reply = (struct cli_reply){0};
    text = json_dumps(request->json, JSON_COMPACT);
    if (!text)
        return cli_out_of_memory();
    encoded.body = slice_text(text);
    encoded.type = "application/json";
    code = http_ask_any(cli, &encoded, reply);
    free(text);
    return code;
}

void cli_no_timeout(void *taker, CURL *curl)
{
    (void)taker;
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
}

int cli_ask_checked(const struct cli *cli, const struct cli_request *request,
                    struct cli_reply *reply)
{
    int code = cli_ask(cli, request, reply);

    return code == CLI_DONE && reply->status >= 400 && reply->status != request->expected
               ? cli_problem(cli, reply)
               : code;
}

int cli_ask_json(const struct cli *cli, const struct cli_request *request, json_t **json,
                 struct cli_reply *reply)
{
    struct cli_reply own;
    int code = cli_ask_checked(cli, request, reply ? reply : &own);

    *json = NULL;
    if (code == CLI_DONE)
        code = cli_reply_json(reply ? reply : &own, json);
    if (!reply)
        cli_reply_close(&own);
    return code;
}

int cli_get_json(const struct cli *cli, const char *path, json_t **json, struct cli_reply *reply)
{
    return cli_ask_json(cli, &(struct cli_request){.method = "GET", .path = path}, json, reply);
}

int cli_ask_with_json(const struct cli *cli, const char *method, const char *path,
                      const json_t *body, struct cli_reply *reply)
{
    *reply = (struct cli_reply){0};
    return body ? cli_ask(cli, &(struct cli_request){.method = method, .path = path, .json = body},
                          reply)
                : cli_out_of_memory();
}

int cli_get_optional(const struct cli *cli, const char *path, long expected, json_t **json)
{
    const struct cli_request request = {.method = "GET", .path = path, .expected = expected};
    cli_reply_auto reply = {0};
    int code = expected == CLI_ANY_STATUS ? cli_ask(cli, &request, &reply)
                                          : cli_ask_checked(cli, &request, &reply);

    *json = code == CLI_DONE && reply.status == 200 ? cli_reply_parse(&reply) : NULL;
    return code;
}

json_t *cli_get_quietly(const struct cli *cli, const char *path)
{
    const struct cli_request request = {.method = "GET", .path = path, .is_quiet = true};
    cli_reply_auto reply = {0};
    json_t *json = NULL;

    if (cli_ask(cli, &request, &reply) == CLI_DONE && reply.status == 200)
        json = cli_reply_parse(&reply);
    return json;
}
