/* host_check.c: one look at an instance of a service, by libcurl in our loop.
 *
 *   CHECK -> http(s): a request; host:port: a connection -> 2xx passing, 429 warning, else critical
 *            http(s) by the method GRPC: a call -> SERVING passing
 *
 * Whoever may register says what is looked at, and is shown the beginning of the answer. So a check
 * reaches the machines of the cluster only, and what services.check_networks names; each address is
 * looked at when it is connected to, whatever name or redirect it came from. No proxy is used.
 *
 * The library is loaded for the first check: it and what it needs take 4 MB, and most peers run no
 * services. */
#include "host_check.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "bytes.h"
#include "ca_bundle.h"
#include "core/host_room.h"
#include "ensure.h"
#include "host_grpc.h"
#include "list.h"
#include "net/host_ports.h"
#include "net/host_reach.h"
#include "net/host_socket.h"
#include "os/host_file_decode.h"

#define BODY_MAX 65536u  /* bytes that are read of an answer; more is as good */
#define SHOWN_MAX 512u   /* and kept; SERVICE_OUTPUT_MAX of them are told to others */
#define REPLY_MAX 64u    /* bytes of the answer to a call; it takes 7 */
#define REDIRECTS_MAX 9L /* as in Consul, which makes at most ten requests */
#define POST_MS 10000u   /* the timeout of host_check_post */
#define LIBRARY "libcurl.so.4"

/* Its functions that we call. */
#define CURL_CALLS(CALL)                                                                           \
    CALL(global_init)                                                                              \
    CALL(easy_init)                                                                                \
    CALL(easy_cleanup)                                                                             \
    CALL(easy_setopt)                                                                              \
    CALL(easy_getinfo)                                                                             \
    CALL(easy_strerror)                                                                            \
    CALL(slist_append)                                                                             \
    CALL(slist_free_all)                                                                           \
    CALL(multi_init)                                                                               \
    CALL(multi_cleanup)                                                                            \
    CALL(multi_setopt)                                                                             \
    CALL(multi_add_handle)                                                                         \
    CALL(multi_remove_handle)                                                                      \
    CALL(multi_socket_action)                                                                      \
    CALL(multi_info_read)                                                                          \
    CALL(multi_assign)

struct check_library {
#define CALL(name) __typeof__(curl_##name) *name;
    CURL_CALLS(CALL)
#undef CALL
};

struct host_checks {
    struct host_check_config config;
    struct check_library curl;
    const char *ca_bundle; /* NULL: the default of libcurl */
    CURLM *multi;          /* NULL: no check was made yet */
    struct list open;      /* under way */
    struct list lost;      /* never begun; told of in the next turn */
    ev_timer timer;        /* what the library waits for */
    ev_timer at_once;      /* some are lost */
};

struct host_check {
    struct list in_checks; /* open or lost */
    struct host_checks *checks;
    uint64_t number;
    CURL *easy;                 /* owned */
    struct curl_slist *headers; /* owned */
    bool is_tcp, is_grpc;
    bool has_head;  /* the head of the answer came to its end */
    int call;       /* its grpc-status; -1: none came */
    size_t replied; /* bytes of `reply` */
    uint8_t reply[REPLY_MAX];
    size_t taken;           /* bytes of the body that came */
    struct address refused; /* an address that the check may not reach, */
    const char *refusal;    /* and why; NULL: there was none */
    char service[SERVICE_NAME_MAX + 1];
    bool has_query; /* which may be a credential */
    char error[CURL_ERROR_SIZE];
    enum health health;
    size_t size;
    char output[SHOWN_MAX]; /* size bytes: the status line, then the body */
};

static curl_socket_t check_on_open(void *context, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct host_check *check = context;
    const struct host_check_config *config = &check->checks->config;
    struct sockaddr_storage storage = {0};
    const char *refusal = NULL;
    struct address address;

    (void)purpose;
    memcpy(&storage, &to->addr, to->addrlen < sizeof storage ? to->addrlen : sizeof storage);
    address = host_socket_from(&storage);
    if (config->catalog && !host_may_reach(config->config, config->catalog, &address))
        refusal = "is not a machine of this cluster, and is not in services.check_networks of the "
                  "peer that runs the check";
    else if (config->ports)
        refusal = host_ports_refusal(config->ports, slice_text(check->service), &address);
    if (!refusal)
        return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    check->refused = address;
    check->refusal = refusal;
    return CURL_SOCKET_BAD;
}

/* --- what comes back */

static void check_keep(struct host_check *check, const void *data, size_t size)
{
    size_t room = sizeof check->output - check->size;

    size = size < room ? size : room;
    memcpy(check->output + check->size, data, size);
    check->size += size;
}

static void check_say(struct host_check *check, const char *text)
{
    check->size = 0;
    check_keep(check, text, strlen(text));
}

/* How the call went stands behind its answer, or in place of it. */
static void check_take_call(struct host_check *check, struct slice line)
{
    static const char status[] = "grpc-status: ", message[] = "grpc-message: ";
    char text[SHOWN_MAX];

    snprintf(text, sizeof text, "%.*s", (int)line.size, (const char *)line.data);
    text[strcspn(text, "\r\n")] = 0;
    if (strncasecmp(text, status, sizeof status - 1) == 0) {
        check->call = (int)strtoul(text + sizeof status - 1, NULL, 10);
        if (slice_has_prefix(slice_of(check->output, check->size), slice_text("HTTP/")))
            check->size = 0; /* the status of HTTP says nothing of the call */
    } else if (strncasecmp(text, message, sizeof message - 1) == 0) {
        check_say(check, text + sizeof message - 1);
    }
}

/* After the statuses 301 to 303, Consul continues with GET. The library would keep the method. */
static void check_reset_method(const struct host_check *check)
{
    long status = 0;

    (void)check->checks->curl.easy_getinfo(check->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 301 && status <= 303)
        (void)check->checks->curl.easy_setopt(check->easy, CURLOPT_CUSTOMREQUEST, NULL);
}

/* "HTTP/1.1 200 OK": the last of them counts, behind those that only announce it. An empty line
 * ends the head. */
static size_t check_on_header(char *data, size_t unit, size_t size, void *context)
{
    struct host_check *check = context;

    check->has_head |= data[0] == '\r' || data[0] == '\n';
    if (slice_has_prefix(slice_of(data, size * unit), slice_text("HTTP/"))) {
        check->has_head = false;
        check->size = 0;
        check_keep(check, data, size * unit);
        check_reset_method(check);
    } else if (check->is_grpc) {
        check_take_call(check, slice_of(data, size * unit));
    }
    return size * unit;
}

static size_t check_on_body(char *data, size_t unit, size_t size, void *context)
{
    struct host_check *check = context;

    if (!check->is_grpc) {
        check_keep(check, data, size * unit);
    } else if (size * unit <= REPLY_MAX - check->replied) {
        memcpy(check->reply + check->replied, data, size * unit);
        check->replied += size * unit;
    }
    check->taken += size * unit;
    return check->taken > BODY_MAX ? 0 : size * unit; /* 0 ends it */
}

/* Makes the output one line of UTF-8, without the query, which error pages often repeat. */
static void check_clean(struct host_check *check)
{
    char *text = host_file_decode(slice_of(check->output, check->size));

    if (!text) {
        check_say(check, "the response body is not shown because it is not text");
        return;
    }
    check_say(check, text);
    free(text);
    while (check->size > 0 && (uint8_t)check->output[check->size - 1] <= ' ')
        check->size--;
    for (size_t i = 0; i < check->size; i++)
        if ((uint8_t)check->output[i] < ' ' || check->output[i] == 0x7f)
            check->output[i] = ' ';
    for (size_t i = 0; check->has_query && i < check->size; i++)
        if (check->output[i] == '?')
            while (i + 1 < check->size && !strchr(" \"'<", check->output[i + 1]))
                check->output[++i] = '*';
}

static void check_judge_call(struct host_check *check)
{
    struct host_grpc_answer answer = {.reply = slice_of(check->reply, check->replied),
                                      .message = slice_of(check->output, check->size),
                                      .status = check->call};
    char text[SHOWN_MAX];

    check->health = host_grpc_judge(&answer, text, sizeof text);
    check_say(check, text);
}

static void check_judge(struct host_check *check, CURLcode result)
{
    const struct check_library *curl = &check->checks->curl;
    char text[CURL_ERROR_SIZE + ADDRESS_TEXT_MAX], address[ADDRESS_TEXT_MAX];
    long status = 0;

    check->health = HEALTH_CRITICAL;
    if (result == CURLE_WRITE_ERROR && check->taken > BODY_MAX)
        result = CURLE_OK;
    if (result != CURLE_OK && check->refusal) {
        snprintf(text, sizeof text, "%s %s", address_format(&check->refused, address),
                 check->refusal);
        check_say(check, text);
    } else if (result != CURLE_OK) {
        check_say(check, check->error[0] != 0 ? check->error : curl->easy_strerror(result));
    } else if (check->is_tcp) {
        check->health = HEALTH_PASSING;
        check_say(check, "connected");
    } else if (check->is_grpc) {
        check_judge_call(check);
    } else if (!check->has_head) { /* the library takes that for an answer */
        check_say(check, "the connection closed before the response headers were complete");
    } else {
        (void)curl->easy_getinfo(check->easy, CURLINFO_RESPONSE_CODE, &status);
        if (status >= 200 && status <= 299)
            check->health = HEALTH_PASSING;
        else if (status == 429)
            check->health = HEALTH_WARNING;
    }
    check_clean(check);
}

/* --- the life of a check */

static void check_delete(struct host_check *check)
{
    const struct check_library *curl = &check->checks->curl;

    list_remove(&check->in_checks);
    if (check->easy) {
        (void)curl->multi_remove_handle(check->checks->multi, check->easy);
        curl->easy_cleanup(check->easy);
        curl->slist_free_all(check->headers);
    }
    free(check);
}

static void check_tell(struct host_check *check)
{
    const struct host_check_config *config = &check->checks->config;
    struct event event = {.kind = EVENT_CHECKED};

    event.checked.number = check->number;
    event.checked.health = (uint8_t)check->health;
    event.checked.output = slice_of(check->output, check->size);
    config->done(config->context, &event);
    check_delete(check);
}

static void checks_on_lost(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_checks *checks = watcher->data;

    (void)loop;
    (void)events;
    list_drain (struct host_check, check, &checks->lost, in_checks)
        check_tell(check);
}

/* The lines "name: value\r\n" of a registration. Those that say who sends a request are ours: a
 * peer's own API takes no write that bears them, so a check cannot change what its peer does. */
static void check_set_headers(struct host_check *check, struct slice lines)
{
    const struct check_library *curl = &check->checks->curl;
    char line[1024];

    check->headers = curl->slist_append(NULL, "Sec-Fetch-Site: cross-site");
    while (lines.size > 0) {
        const uint8_t *end = memchr(lines.data, '\r', lines.size);
        size_t size = end ? (size_t)(end - lines.data) : lines.size;
        struct curl_slist *more;

        snprintf(line, sizeof line, "%.*s", (int)(size < sizeof line ? size : 0), lines.data);
        more = line[0] != 0 && strncasecmp(line, "sec-", 4) != 0
                   ? curl->slist_append(check->headers, line)
                   : NULL;
        if (more)
            check->headers = more;
        size = size + 2 < lines.size ? size + 2 : lines.size;
        lines = slice_of(lines.data + size, lines.size - size);
    }
}

/* "http://host:port/service": the path of the call is always the same. */
static void check_set_call(struct host_check *check, struct slice target)
{
    const struct check_library *curl = &check->checks->curl;
    const uint8_t *host = memmem(target.data, target.size, "//", 2);
    const uint8_t *end = target.data + target.size, *slash;
    uint8_t room[SERVICE_TARGET_MAX + 16];
    struct writer ask = writer_over(room, sizeof room);
    char url[SERVICE_TARGET_MAX + 64];
    struct curl_slist *more;

    slash = memchr(host + 2, '/', (size_t)(end - host) - 2);
    slash = slash ? slash : end;
    host_grpc_ask(slice_of(slash + (slash < end), (size_t)(end - slash) - (slash < end)), &ask);
    snprintf(url, sizeof url, "%.*s" HOST_GRPC_PATH, (int)(slash - target.data),
             (const char *)target.data);
    more = curl->slist_append(check->headers, "Content-Type: application/grpc");
    more = more ? curl->slist_append(more, "TE: trailers") : NULL;
    check->headers = more ? more : check->headers;
    (void)curl->easy_setopt(check->easy, CURLOPT_URL, url);
    (void)curl->easy_setopt(check->easy, CURLOPT_HTTP_VERSION,
                            (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
    (void)curl->easy_setopt(check->easy, CURLOPT_POSTFIELDSIZE, (long)ask.size);
    (void)curl->easy_setopt(check->easy, CURLOPT_COPYPOSTFIELDS, room);
}

/* Returns whether a line of the headers is CHECK_INSECURE_HEADER. */
static bool check_is_insecure(struct slice lines)
{
    static const char line[] = "\n" CHECK_INSECURE_HEADER;

    return slice_has_prefix(lines, slice_text(line + 1)) ||
           (lines.size > 0 && memmem(lines.data, lines.size, line, sizeof line - 1));
}

static void check_set(struct host_check *check, const struct effect *effect, struct slice body)
{
    const struct check_library *curl = &check->checks->curl;
    struct slice target = effect->check.target, method = effect->check.method;
    char *url = NULL, name[64];

    check->is_tcp = memmem(target.data, target.size, "//", 2) == NULL;
    check->is_grpc = !check->is_tcp && slice_equal(method, slice_text(CHECK_GRPC_METHOD));
    check->call = -1;
    check->has_query = memchr(target.data, '?', target.size) != NULL;
    if (asprintf(&url, "%s%.*s", check->is_tcp ? "http://" : "", (int)target.size, target.data) < 0)
        url = NULL;
    snprintf(name, sizeof name, "%.*s", (int)method.size, method.data);
    snprintf(check->service, sizeof check->service, "%.*s", (int)effect->check.service.size,
             effect->check.service.data);
    check_set_headers(check, effect->check.headers);
#define SET(option, value) (void)curl->easy_setopt(check->easy, CURLOPT_##option, value)
    SET(URL, url ? url : "");
    SET(PROTOCOLS_STR, "http,https");
    SET(FOLLOWLOCATION,
        (long)slice_has_prefix(effect->check.headers, slice_text(CHECK_FOLLOW_HEADER)));
    SET(MAXREDIRS, REDIRECTS_MAX);
    if (check_is_insecure(effect->check.headers)) {
        SET(SSL_VERIFYPEER, 0L);
        SET(SSL_VERIFYHOST, 0L);
    } else if (check->checks->ca_bundle) {
        SET(CAINFO, check->checks->ca_bundle);
    }
    SET(PROXY, "");
    SET(NOSIGNAL, 1L);
    SET(QUICK_EXIT, 1L); /* a name server that is silent must not hold the loop */
    SET(TIMEOUT_MS, (long)effect->check.timeout_ms);
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(FRESH_CONNECT, 1L); /* whether it takes new connections is what we want to know */
    SET(FORBID_REUSE, 1L);
    SET(CONNECT_ONLY, check->is_tcp ? 1L : 0L);
    SET(USERAGENT, "gossamer-check/" GOSSAMER_VERSION);
    SET(HTTPHEADER, check->headers);
    SET(ERRORBUFFER, check->error);
    SET(OPENSOCKETFUNCTION, check_on_open);
    SET(OPENSOCKETDATA, check);
    SET(HEADERFUNCTION, check_on_header);
    SET(HEADERDATA, check);
    SET(WRITEFUNCTION, check_on_body);
    SET(WRITEDATA, check);
    SET(PRIVATE, check);
    if (body.size > 0) {
        SET(POSTFIELDSIZE, (long)body.size);
        SET(COPYPOSTFIELDS, body.data);
    }
    if (check->is_grpc)
        check_set_call(check, target);
    else if (strcmp(name, "HEAD") == 0)
        SET(NOBODY, 1L);
    else if (name[0] != 0)
        SET(CUSTOMREQUEST, name);
#undef SET
    free(url);
}

/* --- the library in our loop */

static void checks_collect(struct host_checks *checks)
{
    const struct check_library *curl = &checks->curl;
    struct CURLMsg *message;
    int left;

    while ((message = curl->multi_info_read(checks->multi, &left))) {
        CURLcode result = message->data.result;
        struct host_check *check = NULL;

        if (message->msg != CURLMSG_DONE)
            continue;
        (void)curl->easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &check);
        check_judge(check, result);
        check_tell(check);
    }
}

static void checks_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_checks *checks = watcher->data;
    int running;

    (void)events;
    ev_timer_stop(loop, watcher);
    (void)checks->curl.multi_socket_action(checks->multi, CURL_SOCKET_TIMEOUT, 0, &running);
    checks_collect(checks);
}

static int checks_set_timer(CURLM *multi, long after_ms, void *context)
{
    struct host_checks *checks = context;

    (void)multi;
    ev_timer_stop(checks->config.loop, &checks->timer);
    if (after_ms < 0)
        return 0;
    ev_timer_set(&checks->timer, (double)after_ms / 1e3, 0.);
    ev_timer_start(checks->config.loop, &checks->timer);
    return 0;
}

static void checks_on_io(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_checks *checks = watcher->data;
    int what =
        (events & EV_READ ? CURL_CSELECT_IN : 0) | (events & EV_WRITE ? CURL_CSELECT_OUT : 0);
    int running;

    (void)loop;
    (void)checks->curl.multi_socket_action(checks->multi, watcher->fd, what, &running);
    checks_collect(checks);
}

static int checks_set_socket(CURL *easy, curl_socket_t fd, int what, void *context, void *assigned)
{
    struct host_checks *checks = context;
    ev_io *io = assigned;

    (void)easy;
    if (io)
        ev_io_stop(checks->config.loop, io);
    if (what == CURL_POLL_REMOVE) {
        free(io);
        return 0;
    }
    if (!io) {
        io = calloc(1, sizeof *io);
        if (!io)
            return -1;
        (void)checks->curl.multi_assign(checks->multi, fd, io);
    }
    ev_io_init(io, checks_on_io, fd,
               (what & CURL_POLL_IN ? EV_READ : 0) | (what & CURL_POLL_OUT ? EV_WRITE : 0));
    io->data = checks;
    ev_io_start(checks->config.loop, io);
    return 0;
}

/* Loads the library; false: `why` says what is missing. */
static bool checks_load(struct host_checks *checks, const char **why)
{
    struct check_library *curl = &checks->curl;
    void *library;

    if (checks->multi)
        return true;
    library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    *why = "this peer cannot run the check: " LIBRARY " is missing or too old";
    if (!library)
        return false;
#define CALL(name)                                                                                 \
    *(void **)(void *)&curl->name = dlsym(library, "curl_" #name);                                 \
    if (!curl->name)                                                                               \
        return false;
    CURL_CALLS(CALL)
#undef CALL
    if (curl->global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return false;
    checks->ca_bundle = ca_bundle_find(getenv, access);
    checks->multi = curl->multi_init();
    if (!checks->multi)
        return false;
    (void)curl->multi_setopt(checks->multi, CURLMOPT_SOCKETFUNCTION, checks_set_socket);
    (void)curl->multi_setopt(checks->multi, CURLMOPT_SOCKETDATA, checks);
    (void)curl->multi_setopt(checks->multi, CURLMOPT_TIMERFUNCTION, checks_set_timer);
    (void)curl->multi_setopt(checks->multi, CURLMOPT_TIMERDATA, checks);
    return true;
}

void host_check_begin(struct host_checks *checks, const struct effect *effect, struct slice body)
{
    struct host_check *check = calloc(1, sizeof *check);
    const char *why = "out of memory";

    ensure(check); /* an answer that never comes would end the check for ever */
    check->checks = checks;
    check->number = effect->check.number;
    check->health = HEALTH_CRITICAL;
    list_push_back(&checks->open, &check->in_checks);
    if (checks_load(checks, &why))
        check->easy = checks->curl.easy_init();
    if (check->easy) {
        check_set(check, effect, body);
        if (checks->curl.multi_add_handle(checks->multi, check->easy) == CURLM_OK)
            return;
    }
    check_say(check, why);
    list_remove(&check->in_checks);
    list_push_back(&checks->lost, &check->in_checks); /* the node hears nothing while it is asked */
    ev_timer_stop(checks->config.loop, &checks->at_once);
    ev_timer_set(&checks->at_once, 0., 0.);
    ev_timer_start(checks->config.loop, &checks->at_once);
}

void host_check_post(struct host_checks *checks, uint64_t number, const char *url, const char *json)
{
    struct effect call = {.kind = EFFECT_CHECK,
                          .check = {.number = number,
                                    .target = slice_text(url),
                                    .method = slice_text("POST"),
                                    .headers = slice_text("Content-Type: application/json\r\n"),
                                    .timeout_ms = POST_MS}};

    host_check_begin(checks, &call, slice_text(json));
}

struct host_checks *host_checks_open(const struct host_check_config *config)
{
    struct host_checks *checks = calloc(1, sizeof *checks);

    if (!checks)
        return NULL;
    checks->config = *config;
    list_init(&checks->open);
    list_init(&checks->lost);
    ev_timer_init(&checks->timer, checks_on_timer, 0., 0.);
    ev_timer_init(&checks->at_once, checks_on_lost, 0., 0.);
    checks->timer.data = checks->at_once.data = checks;
    return checks;
}

void host_checks_close(struct host_checks *checks)
{
    if (!checks)
        return;
    list_each_safe (struct host_check, check, &checks->open, in_checks)
        check_delete(check);
    list_each_safe (struct host_check, check, &checks->lost, in_checks)
        check_delete(check);
    if (checks->multi)
        (void)checks->curl.multi_cleanup(checks->multi);
    ev_timer_stop(checks->config.loop, &checks->timer);
    ev_timer_stop(checks->config.loop, &checks->at_once);
    free(checks);
}
