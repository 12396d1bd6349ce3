/* ask.c: one request, through whichever peer answers. docs/reference/clients.md says what may be
 * repeated. */
#include "ask.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include <jansson.h>

#define PATIENCE_MS 10000u
#define PAUSE_MS 50u /* before the second round of all peers; then twice as long each time */
#define PAUSE_MAX_MS 1000u
#define ASK_MS 5000L /* for one peer, which gives up by itself after two seconds */
#define LATE_MS 3000 /* a peer refuses a write that arrives later, so it cannot outlive ASK_MS */
#define BYTES_PER_MS 256u /* both grow with the size of the value */

static int64_t ask_clock_ms(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static uint64_t ask_now_ms(void)
{
    return (uint64_t)ask_clock_ms(CLOCK_MONOTONIC);
}

void ask_pause(unsigned ms)
{
    struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    nanosleep(&pause, NULL);
}

struct patience ask_patience(const struct gossamer *store)
{
    unsigned ms = store->options.patience_ms;

    return (struct patience){ask_now_ms() + (ms ? ms : PATIENCE_MS), PAUSE_MS};
}

bool ask_is_patient(const struct patience *patience)
{
    return ask_now_ms() + patience->pause_ms <= patience->end_ms;
}

void ask_rest(struct patience *patience)
{
    unsigned pause = patience->pause_ms;

    ask_pause(pause / 2 + (unsigned)(ask_now_ms() * 7919 % (pause / 2)));
    patience->pause_ms = 2 * pause < PAUSE_MAX_MS ? 2 * pause : PAUSE_MAX_MS;
}

bool ask_grow(struct gossamer_bytes *bytes, const void *data, size_t size)
{
    char *grown = realloc(bytes->data, bytes->size + size + 1);

    if (!grown)
        return false;
    memcpy(grown + bytes->size, data, size);
    bytes->data = grown;
    bytes->size += size;
    grown[bytes->size] = 0;
    return true;
}

struct gossamer_bytes ask_value(const char *data, size_t size, const char *base64)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    struct gossamer_bytes value = {NULL, 0};
    unsigned bits = 0, count = 0;

    if (data)
        return gossamer_copy(data, size);
    if (!base64)
        return value;
    value = gossamer_copy("", 0);
    for (const char *digit; value.data && *base64 && (digit = strchr(digits, *base64)); base64++) {
        char byte;

        bits = bits << 6 | (unsigned)(digit - digits);
        count += 6;
        if (count < 8)
            continue;
        count -= 8;
        byte = (char)(bits >> count & 0xff);
        if (!ask_grow(&value, &byte, 1))
            gossamer_free(&value);
    }
    return value;
}

/* Returns whether a host:port pair names this machine. */
static bool ask_is_local(const char *peer)
{
    size_t size = strcspn(peer, ":/");

    return strncmp(peer, "[::1]", 5) == 0 || (size == 9 && strncmp(peer, "localhost", 9) == 0) ||
           (strncmp(peer, "127.", 4) == 0 && strspn(peer, "0123456789.") == size);
}

/* Returns the prefix that turns a host:port pair or a local port into a URL. */
static const char *ask_scheme(const struct gossamer *store, const char *peer)
{
    if (!peer[0] || strstr(peer, "://"))
        return "";
    if (peer[strspn(peer, "0123456789")])
        return store->ca_file[0] || (store->token[0] && !ask_is_local(peer)) ? "https://"
                                                                             : "http://";
    return store->ca_file[0] ? "https://127.0.0.1:" : "http://127.0.0.1:";
}

void ask_trust(const struct gossamer *store, CURL *curl)
{
    const char *peer = store->peer[store->at], *host = strstr(peer, "://");

    if (ask_is_local(host ? host + 3 : peer) || !peer[strspn(peer, "0123456789")])
        curl_easy_setopt(curl, CURLOPT_NOPROXY, "*"); /* http_proxy would receive the token */
    if (!store->ca_file[0])
        return;
    curl_easy_setopt(curl, CURLOPT_CAINFO, store->ca_file);
    curl_easy_setopt(curl, CURLOPT_CAPATH, (char *)NULL);
}

bool ask_url(struct gossamer *store, const struct ask *ask, char url[ASK_URL_MAX])
{
    char *space = curl_easy_escape(store->curl, store->space, 0);
    char *key = ask->key ? curl_easy_escape(store->curl, ask->key, 0) : NULL;
    const char *query = ask->query ? ask->query : "", *ttl = ask->ttl ? ask->ttl : "";
    const char *peer = store->peer[store->at];
    int size =
        snprintf(url, ASK_URL_MAX, "%s%s/v1/%s/%s%s%s%s%s%s%s", ask_scheme(store, peer), peer,
                 ask->room ? ask->room : "kv", space ? space : "", key ? "/" : "", key ? key : "",
                 query[0] || ttl[0] ? "?" : "", query, ttl[0] ? "&ttl=" : "", ttl);

    curl_free(space);
    curl_free(key);
    return size > 0 && size < ASK_URL_MAX;
}

static struct curl_slist *ask_field(struct curl_slist *fields, const char *name, const char *value)
{
    char line[ASK_FIELD_MAX + 64];

    if (!value || !value[0])
        return fields;
    snprintf(line, sizeof line, "%s: %s", name, value);
    return curl_slist_append(fields, line);
}

struct curl_slist *ask_fields(const struct gossamer *store, const struct ask *ask)
{
    struct curl_slist *fields = ask_field(NULL, "Authorization", store->token);

    fields = ask_field(fields, "Gossamer-Session", store->session);
    fields = ask_field(fields, "Gossamer-Context", ask->context);
    fields = ask_field(fields, "If-Match", ask->etag);
    if (ask->etag) /* libcurl's default would replace the stored type */
        fields = curl_slist_append(fields, "Content-Type:");
    fields = ask_field(fields, "If-None-Match", ask->is_first ? "*" : NULL);
    return ask_field(fields, "Expect", " "); /* no pause before a large body */
}

static size_t ask_on_body(char *data, size_t one, size_t size, void *context)
{
    struct answer *answer = context;

    return ask_grow(&answer->body, data, one * size) ? size : 0;
}

/* libcurl calls this before each copy of a request. It sends a second copy by itself if a reused
 * connection breaks. */
static int ask_on_send(void *context, char *peer_ip, char *own_ip, int peer_port, int own_port)
{
    struct answer *answer = context;

    (void)peer_ip, (void)own_ip, (void)peer_port, (void)own_port;
    answer->unanswered++;
    return CURL_PREREQFUNC_OK;
}

static long ask_extra_ms(const struct ask *ask)
{
    return (long)(ask->body.size / BYTES_PER_MS);
}

/* Keeps what a field of the answer says, if it is the one that is asked for. */
static void ask_keep(CURL *curl, const char *name, char into[ASK_FIELD_MAX])
{
    struct curl_header *found;

    if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK)
        snprintf(into, ASK_FIELD_MAX, "%s", found->value);
}

/* Asks the peer whose turn it is, once. */
static void ask_peer(struct gossamer *store, const struct ask *ask, const char *once,
                     struct answer *answer)
{
    char url[ASK_URL_MAX], deadline[24];
    long extra_ms = ask_extra_ms(ask);
    CURL *curl = store->curl;
    struct curl_slist *fields =
        ask_field(ask_fields(store, ask),
                  ask->is_once ? "Idempotency-Key" : "Gossamer-Strong-Idempotency-Key", once);
    CURLcode code = CURLE_URL_MALFORMAT;
    struct curl_header *found;
    time_t date;

    /* Without a deadline, an abandoned attempt could undo a later write. */
    snprintf(deadline, sizeof deadline, "%" PRId64,
             ask_clock_ms(CLOCK_REALTIME) + store->ahead_ms + LATE_MS + extra_ms);
    fields = ask_field(fields, "Gossamer-Deadline", ask->method ? deadline : NULL);
    curl_easy_reset(curl);
    if (ask_url(store, ask, url)) {
        curl_easy_setopt(curl, CURLOPT_URL, url);
        ask_trust(store, curl);
        curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
        curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, ASK_MS + extra_ms);
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fields);
        curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, ask_on_body);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
        curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, ask_on_send);
        curl_easy_setopt(curl, CURLOPT_PREREQDATA, answer);
        if (ask->body.data) {
            curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)ask->body.size);
            curl_easy_setopt(curl, CURLOPT_POSTFIELDS, ask->body.data);
        }
        if (ask->method)
            curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, ask->method);
        code = curl_easy_perform(curl);
    }
    curl_slist_free_all(fields);
    if (code != CURLE_OK) {
        snprintf(store->error, sizeof store->error, "%.400s: %s", store->peer[store->at],
                 curl_easy_strerror(code));
        answer->is_untrusted = code == CURLE_PEER_FAILED_VERIFICATION;
        return;
    }
    answer->unanswered--;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer->status);
    if (answer->status < 500 && /* a peer that is cut off may have a wrong clock */
        curl_easy_header(curl, "Date", 0, CURLH_HEADER, -1, &found) == CURLHE_OK &&
        (date = curl_getdate(found->value, NULL)) > 0)
        store->ahead_ms = (int64_t)date * 1000 - ask_clock_ms(CLOCK_REALTIME);
    ask_keep(curl, "Gossamer-Context", answer->context);
    ask_keep(curl, "ETag", answer->etag);
    answer->is_strong =
        curl_easy_header(curl, "Gossamer-Revision", 0, CURLH_HEADER, -1, &found) == CURLHE_OK;
    if (store->session[0])
        ask_keep(curl, "Gossamer-Session", store->session);
}

/* Says what a problem document says. */
static void ask_explain(struct gossamer *store, const struct answer *answer)
{
    json_t *problem = answer->body.data ? json_loads(answer->body.data, 0, NULL) : NULL;
    const char *detail = json_string_value(json_object_get(problem, "detail"));

    snprintf(store->error, sizeof store->error, "%.480s (%ld)", detail ? detail : "no reason given",
             answer->status);
    json_decref(problem);
}

static bool ask_has_text(const struct answer *answer, const char *text)
{
    return answer->body.data && strstr(answer->body.data, text);
}

static bool ask_is_missing(const struct ask *ask, const struct answer *answer)
{
    /* Any other 404 comes from a wrong address. */
    return (answer->status == 404 && ask_has_text(answer, "/problems/not-found") &&
            !ask_has_text(answer, "\"there is no such route\"")) ||
           (answer->status == 412 && ask->is_first);
}

static bool ask_is_again(long status)
{
    return status == 0 || status == 408 || status == 429 ||
           (status >= 500 && status != 501 && status != 507);
}

/* A write whose connection broke may still be on its way. Unless an idempotency key covers it, this
 * waits until that attempt has expired, because it could undo a later write. */
static void ask_outwait(const struct ask *ask, const struct answer *answer, uint64_t expiry_ms)
{
    uint64_t now_ms;

    while (ask->method && !ask->is_once && !answer->is_strong &&
           (now_ms = ask_now_ms()) < expiry_ms)
        ask_pause((unsigned)(expiry_ms - now_ms));
}

/* Gives a forked process connections of its own. The inherited handle is not cleaned up, because
 * that would end the parent's TLS sessions. False: out of memory. */
static bool ask_own_connections(struct gossamer *store)
{
    CURL *curl = store->pid == getpid() ? store->curl : curl_easy_init();

    if (!curl) {
        snprintf(store->error, sizeof store->error, "out of memory");
        return false;
    }
    store->curl = curl;
    store->pid = getpid();
    return true;
}

enum gossamer_outcome ask_peers(struct gossamer *store, const struct ask *ask,
                                struct answer *answer)
{
    struct patience patience = ask_patience(store);
    uint64_t once[2] = {0, 0}, abandoned_until_ms = 0;
    bool may_be_stored = false; /* by an earlier try, whatever is said of this one */
    unsigned untrusted = 0;     /* consecutive certificate errors; waiting does not fix those */
    char number[40] = "";

    *answer = (struct answer){0};
    if (!ask_own_connections(store))
        return GOSSAMER_REFUSED;
    if (ask->method && getrandom(once, sizeof once, 0) == sizeof once)
        snprintf(number, sizeof number, "%016llx%016llx", (unsigned long long)once[0],
                 (unsigned long long)once[1]);
    for (unsigned tries = 1;; tries++) {
        uint64_t expiry_ms = ask_now_ms() + (uint64_t)(ASK_MS + ask_extra_ms(ask));
        bool is_ok;

        *answer = (struct answer){0};
        ask_peer(store, ask, number, answer);
        abandoned_until_ms = answer->unanswered > 0 ? expiry_ms : abandoned_until_ms;
        is_ok = answer->status / 100 == 2 || answer->status == 300;
        if (!is_ok && answer->status != 0)
            ask_explain(store, answer);
        if (is_ok || ask_is_missing(ask, answer)) {
            ask_outwait(ask, answer, abandoned_until_ms);
            return is_ok ? GOSSAMER_OK : GOSSAMER_MISSING;
        }
        may_be_stored |= ask->method && (answer->unanswered > 0 ||
                                         (answer->status != 0 && answer->status / 100 != 4 &&
                                          !ask_has_text(answer, "\"outcome\":\"not-stored\"")));
        gossamer_free(&answer->body);
        if (!ask_is_again(answer->status))
            return may_be_stored ? GOSSAMER_SILENT : GOSSAMER_REFUSED;
        untrusted = answer->is_untrusted ? untrusted + 1 : 0;
        if (untrusted == store->peer_count || !ask_is_patient(&patience))
            return GOSSAMER_SILENT;
        store->at = (store->at + 1) % store->peer_count;
        if (tries % store->peer_count == 0)
            ask_rest(&patience);
    }
}
