/* libgossamer_test.c: the library for C, with the peers that the arguments name. */
#include <assert.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <curl/curl.h>

#include "gossamer.h"

#undef NDEBUG

static char all[512], away[64];

#define PATIENCE_MS 8000

static struct gossamer *opened(const char *peers, gossamer_merge *merge, const char *session)
{
    struct gossamer_options options = {
        .peers = peers, .merge = merge, .session = session, .patience_ms = PATIENCE_MS};

    return gossamer_open("c", &options);
}

static bool holds(struct gossamer *store, const char *key, const char *wanted)
{
    struct gossamer_bytes value;
    enum gossamer_outcome outcome = gossamer_get(store, key, &value);
    bool is_it = !wanted ? outcome == GOSSAMER_MISSING && !value.data
                         : outcome == GOSSAMER_OK && strcmp(value.data, wanted) == 0;

    if (!is_it)
        fprintf(stderr, "%s: %s, not %s\n", key, value.data, wanted);
    gossamer_free(&value);
    return is_it;
}

/* A newline inside a header would end the header section and become part of the value. */
static void test_a_token_may_end_with_a_newline(void)
{
    struct gossamer_options options = {.peers = all, .token = "gos_a\r\n"};
    struct gossamer *store = gossamer_open("c", &options);

    assert(gossamer_put(store, "token", gossamer_text("value"), NULL) == GOSSAMER_OK);
    assert(holds(store, "token", "value"));
    gossamer_close(store);
}

/* Joins values with a plus between, in order. */
static bool joined(void *context, const struct gossamer_bytes *values, unsigned count,
                   struct gossamer_bytes *made)
{
    bool is_in_order = strcmp(values[0].data, values[count - 1].data) <= 0;
    char text[64];

    (void)context;
    snprintf(text, sizeof text, "%s+%s", values[is_in_order ? 0 : count - 1].data,
             values[is_in_order ? count - 1 : 0].data);
    *made = gossamer_copy(text, strlen(text));
    return true;
}

static bool becomes(void *context, const struct gossamer_bytes *now, struct gossamer_bytes *made)
{
    (void)now;
    *made = gossamer_copy(context, strlen(context));
    return true;
}

static void test_values(struct gossamer *store)
{
    static const char bytes[] = {0, '\n', (char)0xff, 0};
    struct gossamer_bytes value;

    assert(gossamer_put(store, "a b/?%#+&\xc3\xbc", gossamer_text("hello"), "1h") == GOSSAMER_OK);
    assert(holds(store, "a b/?%#+&\xc3\xbc", "hello"));
    assert(gossamer_put(store, "..", gossamer_text(""), NULL) == GOSSAMER_OK);
    assert(holds(store, "..", ""));
    assert(gossamer_put(store, "z", gossamer_copy(bytes, 4), NULL) == GOSSAMER_OK);
    assert(gossamer_get(store, "z", &value) == GOSSAMER_OK);
    assert(value.size == 4 && memcmp(value.data, bytes, 4) == 0);
    gossamer_free(&value);
    assert(gossamer_delete(store, "z") == GOSSAMER_OK && holds(store, "z", NULL));
    assert(gossamer_delete(store, "z") == GOSSAMER_OK);
}

/* Sends a request about a key to the first peer, and returns a header of the response. */
static const char *http(const char *key, const char *field, const char *body, const char *wanted)
{
    static char found[2048];
    char url[256];
    CURL *curl = curl_easy_init();
    struct curl_slist *fields = field ? curl_slist_append(NULL, field) : NULL;
    struct curl_header *header;

    snprintf(url, sizeof url, "%.*s/v1/kv/c/%s", (int)strcspn(all, ","), all, key);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fields);
    curl_easy_setopt(curl, CURLOPT_NOBODY, (long)!body);
    if (body) {
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "PUT");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    }
    assert(curl_easy_perform(curl) == CURLE_OK);
    assert(curl_easy_header(curl, wanted, 0, CURLH_HEADER, -1, &header) == CURLHE_OK);
    snprintf(found, sizeof found, "%s: %s", wanted, header->value);
    curl_easy_cleanup(curl);
    curl_slist_free_all(fields);
    return found;
}

static void test_siblings(struct gossamer *store)
{
    struct gossamer *plain = opened(all, NULL, NULL);
    char c[] = "c", *context = strdup(http("k", NULL, "old", "Gossamer-Context"));

    (void)http("k", context, "a", "ETag");
    (void)http("k", context, "b", "ETag");
    assert(holds(store, "k", "a+b"));
    assert(gossamer_change(plain, "k", becomes, c) == GOSSAMER_OK && holds(store, "k", "a+c"));
    assert(gossamer_change(store, "k", becomes, c) == GOSSAMER_OK && holds(store, "k", "c"));
    free(context);
    gossamer_close(plain);
}

static void test_a_change_keeps_the_expiry_and_the_type(struct gossamer *store)
{
    char c[] = "c", *expiry;

    (void)http("kept?ttl=1h", "Content-Type: text/csv", "a", "ETag");
    expiry = strdup(http("kept", NULL, NULL, "Gossamer-Expires"));
    assert(gossamer_change(store, "kept", becomes, c) == GOSSAMER_OK);
    assert(strcmp(http("kept", NULL, NULL, "Gossamer-Expires"), expiry) == 0);
    assert(strcmp(http("kept", NULL, NULL, "Content-Type"), "Content-Type: text/csv") == 0);
    free(expiry);
}

static bool hears_three(void *context, const char *key, const struct gossamer_bytes *value)
{
    (void)context;
    assert(strcmp(key, "hits") == 0 && strcmp(value->data, "3") == 0);
    return false;
}

/* Adds a b; before the first time somebody else stores an a. */
static bool gains_b(void *context, const struct gossamer_bytes *now, struct gossamer_bytes *made)
{
    struct gossamer **other = context;
    char a[] = "a", text[64];

    if (*other)
        assert(gossamer_change(*other, "new", becomes, a) == GOSSAMER_OK);
    gossamer_close(*other);
    *other = NULL;
    snprintf(text, sizeof text, "%sb", now->data ? now->data : "");
    return becomes(text, now, made);
}

static void test_no_write_is_lost(const char *space)
{
    struct gossamer_options options = {.peers = all, .merge = joined};
    struct gossamer *store = gossamer_open(space, &options);
    struct gossamer *other = gossamer_open(space, &options);

    assert(gossamer_change(store, "new", gains_b, &other) == GOSSAMER_OK);
    assert(holds(store, "new", "ab"));
    gossamer_close(store);
}

static void test_once(struct gossamer *store)
{
    int64_t sum = 0;

    assert(gossamer_create(store, "only", gossamer_text("1"), NULL) == GOSSAMER_OK);
    assert(gossamer_create(store, "only", gossamer_text("2"), NULL) == GOSSAMER_MISSING);
    assert(holds(store, "only", "1"));
    assert(gossamer_add(store, "hits", 5, NULL) == GOSSAMER_OK);
    assert(gossamer_add(store, "hits", -2, &sum) == GOSSAMER_OK && sum == 3);
    assert(gossamer_watch(store, "hits", hears_three, NULL) == GOSSAMER_OK);
    assert(gossamer_put(store, "hits", gossamer_text("x"), NULL) == GOSSAMER_REFUSED);
    assert(strstr(gossamer_error(store), "counter"));
}

static void test_peers(const char *peer)
{
    char both[256];
    struct gossamer_options impatient = {.peers = away, .patience_ms = 100};
    struct gossamer *store = gossamer_open("c", &impatient), *session;

    assert(gossamer_put(store, "k", gossamer_text("v"), NULL) == GOSSAMER_SILENT);
    gossamer_close(store);
    snprintf(both, sizeof both, "%s/v1", peer);
    store = opened(both, NULL, NULL);
    assert(gossamer_delete(store, "k") == GOSSAMER_REFUSED);
    gossamer_close(store);
    snprintf(both, sizeof both, "%s,%s", away, peer);
    store = opened(both, NULL, "new");
    assert(gossamer_put(store, "mine", gossamer_text("v"), NULL) == GOSSAMER_OK);
    session = opened(all, NULL, gossamer_seen(store));
    assert(holds(session, "mine", "v"));
    gossamer_close(session);
    gossamer_close(store);
}

/* Addresses as people copy them out of a browser, a shell or a list. */
static void test_addresses(const char *peer)
{
    const char *place = strstr(peer, "://") + 3, *port = strrchr(peer, ':') + 1;
    char written[4][256];
    struct gossamer_options impatient = {.peers = away, .patience_ms = 100};
    struct gossamer *store = opened(peer, NULL, NULL);

    assert(gossamer_put(store, "here", gossamer_text("v"), NULL) == GOSSAMER_OK);
    gossamer_close(store);
    snprintf(written[0], sizeof written[0], "%s/", peer);
    snprintf(written[1], sizeof written[1], "%s", place);
    snprintf(written[2], sizeof written[2], "%s", port);
    snprintf(written[3], sizeof written[3], " %s, %s// ,", away, peer);
    for (unsigned i = 0; i < 4; i++) {
        store = opened(written[i], NULL, NULL);
        assert(holds(store, "here", "v"));
        gossamer_close(store);
    }
    store = gossamer_open("c", &impatient);
    assert(gossamer_put(store, "here", gossamer_text("v"), NULL) == GOSSAMER_SILENT);
    assert(strstr(gossamer_error(store), away));
    gossamer_close(store);
    /* libcurl resolves this name to the loopback address, but the client cannot know that. */
    snprintf(written[0], sizeof written[0], "n1.localhost:%s", port);
    store = gossamer_open(
        "c", &(struct gossamer_options){.peers = written[0], .token = "t", .patience_ms = 100});
    assert(gossamer_put(store, "here", gossamer_text("v"), NULL) == GOSSAMER_SILENT);
    gossamer_close(store);
    impatient.peers = " ,";
    store = gossamer_open("c", &impatient);
    assert(gossamer_put(store, "here", gossamer_text("v"), NULL) == GOSSAMER_SILENT);
    gossamer_close(store);
}

struct heard {
    struct gossamer *desk;
    unsigned count;
};

static bool hear(void *context, const char *key, const struct gossamer_bytes *value)
{
    struct heard *heard = context;

    heard->count++;
    if (strcmp(key, "flag/old") == 0 && value->data)
        assert(gossamer_put(heard->desk, "flag/new", gossamer_text("2"), NULL) == GOSSAMER_OK);
    if (strcmp(key, "flag/new") == 0)
        assert(gossamer_delete(heard->desk, "flag/old") == GOSSAMER_OK);
    return value->data != NULL;
}

/* --- a peer that says reset */

/* Takes the next connection, which has to ask for this. */
static int asked_for(int listener, const char *path)
{
    char request[4096];
    int fd = accept(listener, NULL, NULL);
    ssize_t got = read(fd, request, sizeof request - 1);

    assert(got > 0);
    request[got] = 0;
    if (!strstr(request, path)) {
        fprintf(stderr, "not %s: %s", path, request);
        _exit(1);
    }
    return fd;
}

static void says(int fd, const char *text)
{
    assert(write(fd, text, strlen(text)) == (ssize_t)strlen(text));
}

static void lists(int listener, const char *items)
{
    int fd = asked_for(listener, "GET /v1/kv/c?");

    says(fd, "HTTP/1.1 200 OK\r\nConnection: "
             "close\r\n\r\n{\"cursor\":\"w1.A\",\"next\":null,\"items\":[");
    says(fd, items);
    says(fd, "]}");
    close(fd);
}

/* One stream, however often it says so; the key whose byte is no text comes by it at the end. */
static void resets(int listener)
{
    int stream;

    lists(listener, "{\"key\":\"gone\",\"type\":\"value\",\"data\":\"1\"}");
    stream = asked_for(listener, "GET /v1/watch/c?");
    says(stream,
         "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nevent: reset\nid: w1.B\ndata: {}\n\n");
    lists(listener, "{\"key\":\"%FE\",\"key_b64\":\"/g==\",\"type\":\"value\",\"data\":\"2\"}");
    says(stream, "event: reset\nid: w1.C\ndata: {}\n\n");
    lists(listener, "{\"key\":\"%FE\",\"key_b64\":\"/g==\",\"type\":\"value\",\"data\":\"3\"}");
    says(stream,
         "event: put\nid: w1.D\ndata: {\"key\":\"%FF\",\"key_b64\":\"/w==\",\"type\":\"value\","
         "\"data\":\"4\"}\n\n");
    (void)read(stream, &(char){0}, 1); /* until it is closed */
}

static bool note(void *context, const char *key, const struct gossamer_bytes *value)
{
    char *heard = context;

    snprintf(heard + strlen(heard), 100 - strlen(heard), "%s=%s ", key,
             value->data ? value->data : "");
    return strcmp(key, "\xff") != 0;
}

/* Starts a peer that says what `serve` does, and opens a store there. */
static struct gossamer *played(void (*serve)(int listener), unsigned patience_ms, pid_t *pid)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof name;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    char peer[64];

    assert(bind(listener, (struct sockaddr *)&name, size) == 0 && listen(listener, 8) == 0);
    assert(getsockname(listener, (struct sockaddr *)&name, &size) == 0);
    *pid = fork();
    if (*pid == 0) {
        alarm(20);
        serve(listener);
        _exit(0);
    }
    close(listener);
    snprintf(peer, sizeof peer, "http://127.0.0.1:%u", ntohs(name.sin_port));
    return gossamer_open("c",
                         &(struct gossamer_options){.peers = peer, .patience_ms = patience_ms});
}

/* While a peer is dead each new stream begins with a reset: the same one has to go on. */
static void test_reset(void)
{
    char heard[100] = "";
    int status;
    pid_t pid;
    struct gossamer *store = played(resets, PATIENCE_MS, &pid);

    assert(gossamer_watch(store, "", note, heard) == GOSSAMER_OK);
    assert(strcmp(heard, "gone=1 \xfe=2 gone= \xfe=3 \xff=4 ") == 0);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* The listing after a reset fails, and the next one succeeds. */
static void fails_a_listing(int listener)
{
    int stream;

    lists(listener, "{\"key\":\"a\",\"type\":\"value\",\"data\":\"1\"}");
    stream = asked_for(listener, "GET /v1/watch/c?");
    says(stream, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nevent: reset\ndata: {}\n\n");
    close(asked_for(listener, "GET /v1/kv/c?"));
    (void)read(stream, &(char){0}, 1); /* until it is closed */
    lists(listener, "{\"key\":\"%FF\",\"key_b64\":\"/w==\",\"type\":\"value\",\"data\":\"2\"}");
}

/* The peer has no capacity for the watch, so only a listing shows the change. */
static void refuses_a_watch(int listener)
{
    int stream;

    lists(listener, "{\"key\":\"a\",\"type\":\"value\",\"data\":\"1\"}");
    stream = asked_for(listener, "GET /v1/watch/c?");
    says(stream, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nretry: 1000\n: {}\n\n");
    close(stream);
    lists(listener, "{\"key\":\"%FF\",\"key_b64\":\"/w==\",\"type\":\"value\",\"data\":\"2\"}");
}

static void test_a_watch_lists_again(void (*serve)(int listener))
{
    char heard[100] = "";
    int status;
    pid_t pid;
    struct gossamer *store = played(serve, 1, &pid);

    assert(gossamer_watch(store, "", note, heard) == GOSSAMER_OK);
    assert(strcmp(heard, "a=1 \xff=2 ") == 0);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* --- a peer whose answers are lost */

static void answers(int listener, const char *request, const char *head)
{
    int fd = asked_for(listener, request);

    says(fd, head);
    says(fd, head[0] ? "\r\nConnection: close\r\nContent-Length: 0\r\n\r\n" : "");
    close(fd);
}

static void loses(int listener)
{
    answers(listener, "GET", "HTTP/1.1 200 OK\r\nGossamer-Context: c\r\nGossamer-Revision: 1");
    answers(listener, "Idempotency-Key: ", "");
    answers(listener, "Idempotency-Key: ", "HTTP/1.1 204 No Content");
    answers(listener, "PUT", "");
    answers(listener, "PUT", "HTTP/1.1 409 Conflict");
}

static void test_what_may_be_stored_is_not_refused(void)
{
    char v[] = "v";
    int status;
    pid_t pid;
    struct gossamer *store = played(loses, PATIENCE_MS, &pid);

    assert(gossamer_change(store, "k", becomes, v) == GOSSAMER_OK);
    assert(gossamer_put(store, "k", gossamer_text(v), NULL) == GOSSAMER_SILENT);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* Replies to one request only, so that a separate read of the counter would fail. */
static void counts(int listener)
{
    int fd = asked_for(listener, "POST /v1/crdt/c/k?return=body ");

    says(fd, "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\n{\"value\":7}");
    close(fd);
}

static void test_add_returns_its_own_result(void)
{
    int64_t sum = 0;
    int status;
    pid_t pid;
    struct gossamer *store = played(counts, PATIENCE_MS, &pid);

    assert(gossamer_add(store, "k", 1, &sum) == GOSSAMER_OK && sum == 7);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* The peer's clock shows 1,000,000,000 seconds, so a deadline is three seconds later. */
static void has_another_time(int listener)
{
    answers(listener,
            "Gossamer-Deadline: ", "HTTP/1.1 408 Late\r\nDate: Sun, 09 Sep 2001 01:46:40 GMT");
    answers(listener, "Gossamer-Deadline: 10000000", "HTTP/1.1 204 No Content");
}

static void test_a_deadline_is_in_the_time_of_the_peer(void)
{
    int status;
    pid_t pid;
    struct gossamer *store = played(has_another_time, PATIENCE_MS, &pid);

    assert(gossamer_delete(store, "k") == GOSSAMER_OK);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* Breaks a reused connection, so that libcurl repeats the request by itself. */
static void breaks(int listener)
{
    int fd = asked_for(listener, "DELETE");

    says(fd, "HTTP/1.1 204 No Content\r\n\r\n");
    assert(read(fd, &(char){0}, 1) == 1);
    close(fd);
    answers(listener, "DELETE", "HTTP/1.1 204 No Content");
}

static void test_a_write_returns_after_the_deadline_of_its_broken_attempt(void)
{
    int status;
    pid_t pid;
    struct gossamer *store = played(breaks, PATIENCE_MS, &pid);
    time_t deadline;

    assert(gossamer_delete(store, "k") == GOSSAMER_OK);
    deadline = time(NULL) + 3;
    assert(gossamer_delete(store, "k") == GOSSAMER_OK);
    assert(time(NULL) > deadline);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

/* The second request must come on another connection, while the first is still open. */
static void accepts_twice(int listener)
{
    says(asked_for(listener, "DELETE"), "HTTP/1.1 204 No Content\r\n\r\n");
    answers(listener, "DELETE", "HTTP/1.1 204 No Content");
}

static void test_a_forked_process_opens_its_own_connection(void)
{
    int status;
    pid_t pid, child;
    struct gossamer *store = played(accepts_twice, PATIENCE_MS, &pid);

    assert(gossamer_delete(store, "k") == GOSSAMER_OK);
    child = fork();
    if (child == 0)
        _exit(gossamer_delete(store, "k") != GOSSAMER_OK || gossamer_error(store)[0]);
    assert(waitpid(child, &status, 0) == child && status == 0);
    gossamer_close(store);
    assert(waitpid(pid, &status, 0) == pid && status == 0);
}

int main(int count, char **peers)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof name;
    int refusing = socket(AF_INET, SOCK_STREAM, 0); /* ours, and it does not listen */
    struct gossamer *store;
    struct heard heard = {NULL, 0};

    assert(count == 4 && bind(refusing, (struct sockaddr *)&name, size) == 0);
    assert(getsockname(refusing, (struct sockaddr *)&name, &size) == 0);
    snprintf(away, sizeof away, "http://127.0.0.1:%u", ntohs(name.sin_port));
    snprintf(all, sizeof all, "%s,%s,%s", peers[1], peers[2], peers[3]);
    test_reset();
    test_a_watch_lists_again(fails_a_listing);
    test_a_watch_lists_again(refuses_a_watch);
    test_a_token_may_end_with_a_newline();
    test_what_may_be_stored_is_not_refused();
    test_add_returns_its_own_result();
    test_a_deadline_is_in_the_time_of_the_peer();
    test_a_forked_process_opens_its_own_connection();
    test_a_write_returns_after_the_deadline_of_its_broken_attempt();
    test_no_write_is_lost("c");
    test_no_write_is_lost("strong");
    test_no_write_is_lost("strong");
    store = opened(all, joined, NULL);
    test_values(store);
    test_siblings(store);
    test_a_change_keeps_the_expiry_and_the_type(store);
    test_once(store);
    test_peers(peers[2]);
    test_addresses(peers[1]);
    heard.desk = opened(peers[3], NULL, NULL);
    assert(gossamer_put(store, "flag/old", gossamer_text("1"), NULL) == GOSSAMER_OK);
    assert(gossamer_watch(store, "flag/", hear, &heard) == GOSSAMER_OK && heard.count >= 3);
    gossamer_close(heard.desk);
    gossamer_close(store);
    return 0;
}
