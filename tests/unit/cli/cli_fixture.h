/* cli_fixture.h: runs the tool as a shell would, against a peer that is a small child process: it
 * keeps a few values in memory, answers one request per connection, and ends with its parent. */
#ifndef CLI_FIXTURE_H
#define CLI_FIXTURE_H

#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "test.h"
#include "cli_room.h"
#include "cli_locked.h"
#include "cli_services.h"
#include "cli_twins.h"

#define STUB_VALUES 64

struct stub_value {
    char path[200];
    char body[2000];
    size_t size;
};

static struct stub_value stub_values[STUB_VALUES]; /* of the child */
static bool stub_is_split;                         /* same: one peer is away */
static unsigned stub_looks;                        /* same: at jobs */
static unsigned stub_polls;                        /* same: of a deletion */
static const char *stub_head;                      /* same: of the request */

/* --- the peer */

static inline void stub_reply(int fd, const char *status, const char *fields, const char *body,
                              size_t size)
{
    char head[600];
    int head_size = snprintf(head, sizeof(head),
                             "HTTP/1.1 %s\r\nContent-Length: %zu\r\nConnection: close\r\n"
                             "Gossamer-Route: peer-1;edge\r\n%s\r\n",
                             status, size, fields);

    if (write(fd, head, (size_t)head_size) < 0 || (size && write(fd, body, size) < 0))
        return; /* the client has gone */
}

static inline void stub_json(int fd, const char *status, const char *body)
{
    stub_reply(fd, status, "Content-Type: application/json\r\n", body, strlen(body));
}

static inline struct stub_value *stub_find(const char *path, bool is_new)
{
    for (unsigned i = 0; i < STUB_VALUES; i++)
        if (strcmp(stub_values[i].path, path) == 0)
            return &stub_values[i];
    for (unsigned i = 0; is_new && i < STUB_VALUES; i++)
        if (!stub_values[i].path[0]) {
            snprintf(stub_values[i].path, sizeof(stub_values[i].path), "%s", path);
            return &stub_values[i];
        }
    return NULL;
}

static inline void stub_kv(int fd, const char *method, const char *path, const char *body,
                           size_t size)
{
    struct stub_value *value = stub_find(path, strcmp(method, "PUT") == 0);

    if (strstr(path, "twins")) { /* has two values; a write with their context replaces them */
        bool is_known = strcasestr(stub_head, "Gossamer-Context: both") != NULL;

        stub_reply(fd,
                   strcmp(method, "HEAD") == 0 ? "300 Several"
                   : is_known                  ? "204 Replaced"
                                               : "201 Created",
                   "Gossamer-Siblings: 2\r\nGossamer-Context: both\r\n", NULL, 0);
    } else if (strstr(path, "untimed") && strcmp(method, "HEAD") == 0 && strchr(path, '?')) {
        stub_reply(fd, "200 OK",
                   "Gossamer-Expires: 2030-01-01T00:00:00.000Z\r\nGossamer-Clock: unconfirmed\r\n",
                   NULL, 0);
    } else if (strstr(path, "untimed") && strcmp(method, "GET") == 0) {
        static unsigned reads;

        stub_reply(fd, "200 OK",
                   reads++ ? "ETag: \"abcdefghijk\"\r\n"
                           : "ETag: \"abcdefghijk\"\r\nGossamer-Clock: unconfirmed\r\n",
                   "old", 3);
    } else if (strcmp(method, "HEAD") == 0) {
        char name[200];

        snprintf(name, sizeof(name), "%.*s", (int)strcspn(path, "?"), path);
        stub_reply(fd, stub_find(name, false) ? "200 OK" : "404 Not Found", "", NULL, 0);
    } else if (strstr(path, "quorum")) {
        stub_json(fd, "503 Failed",
                  "{\"title\":\"Write quorum not reached\",\"status\":503,"
                  "\"detail\":\"1 of 2\",\"hint\":\"repeat the same PUT, or send it with "
                  "consistency=one\"}");
    } else if (strstr(path, "liar") && strcmp(method, "GET") == 0) {
        stub_reply(fd, "200 OK", "", "something else", 14);
    } else if (!value && strcmp(method, "DELETE") != 0) {
        stub_json(fd, "404 Not Found", "{\"title\":\"Not found\",\"status\":404}");
    } else if (strcmp(method, "GET") == 0) {
        stub_reply(fd, "200 OK", "", value->body, value->size);
    } else if (strcmp(method, "DELETE") == 0) {
        if (value)
            value->path[0] = 0;
        stub_reply(fd, "204 No Content", "", NULL, 0);
    } else {
        value->size = size < sizeof(value->body) ? size : sizeof(value->body);
        memcpy(value->body, body, value->size);
        stub_reply(fd, "201 Created", "", NULL, 0);
    }
}

static unsigned stub_lists; /* of namespaces */

#include "cli_fixture_backup.h"

/* The value of a typed key is the body of its newest update. */
static inline void stub_crdt(int fd, const char *method, const char *path, const char *body,
                             size_t size)
{
    char text[2100];
    struct stub_value *value;

    if (strstr(path, "/pages")) {
        stub_json(fd, "200 OK",
                  strstr(path, "next=n2.A2E") ? "{\"value\":[\"b\"],\"next\":null}"
                                              : "{\"value\":[\"a\"],\"next\":\"n2.A2E\"}");
        return;
    }
    if (strstr(path, "/map")) {
        stub_json(fd, "200 OK", "{\"value\":{\"tags\":[\"x\"],\"visits\":7},\"next\":null}");
        return;
    }
    if (strcmp(method, "GET") != 0) {
        stub_kv(fd, strcmp(method, "POST") == 0 ? "PUT" : method, path, body, size);
        return;
    }
    value = stub_find(path, false);
    snprintf(text, sizeof(text), "{\"value\":%.*s}", value ? (int)value->size : 0,
             value ? value->body : "");
    stub_json(fd, value ? "200 OK" : "404 Not Found",
              value ? text : "{\"title\":\"Not found\",\"status\":404}");
}

/* Settings of namespaces; one of them is full of keys. */
static inline void stub_spaces(int fd, const char *method, const char *path, const char *body)
{
    if (strcmp(path, "/v1/namespaces?sizes=true") == 0 && strstr(stub_head, "Bearer counts"))
        stub_json(
            fd, "200 OK", /* without this token, the count fails */
            "{\"namespaces\":[{\"namespace\":\"app\",\"set\":[\"ttl\"],\"keys\":2,\"bytes\":9},"
            "{\"namespace\":\"n\",\"set\":[],\"keys\":1234,\"bytes\":56789}],"
            "\"counting\":true,\"peers_silent\":0}");
    else if (strcmp(path, "/v1/namespaces") == 0 ||
             strcmp(path, "/v1/namespaces?consistency=quorum") == 0)
        stub_json(
            fd, "200 OK", /* at the first look */
            stub_lists++ > 0
                ? "{\"namespaces\":[]}"
                : "{\"namespaces\":[{\"namespace\":\"app\",\"conflict\":\"lww\",\"ttl\":null},"
                  "{\"namespace\":\"full\",\"replicas\":5,\"ttl\":\"1h\","
                  "\"set\":[\"replicas\",\"ttl\"]}]}");
    else if (strcmp(path, "/v1/namespaces/full") == 0 && strstr(body, "replicas"))
        stub_json(fd, "409 Conflict", "{\"title\":\"Conflict\",\"status\":409}");
    else if (strcmp(path, "/v1/namespaces/full") == 0 && strstr(body, "{\"ttl\":\"1h\"}"))
        stub_json(fd, "200 OK", "{}");
    else if (strcmp(path, "/v1/namespaces/_default") == 0)
        stub_json(fd, "200 OK",
                  "{\"namespace\":\"_default\",\"conflict\":\"siblings\",\"set\":[\"ttl\"]}");
    else if (strcmp(path, "/v1/namespaces/app") == 0 && strcmp(method, "GET") == 0)
        stub_json(fd, "200 OK",
                  "{\"namespace\":\"app\",\"conflict\":\"lww\",\"ttl\":\"12h\",\"replicas\":3,"
                  "\"consistency\":\"quorum\",\"set\":[\"conflict\",\"ttl\"]}");
    else if (strcmp(path, "/v1/namespaces/app") == 0 && strcmp(method, "PATCH") == 0)
        stub_json(fd, "501 Not Implemented", "{}"); /* as a cluster with cells does */
    else if (strcmp(path, "/v1/namespaces/app") == 0 &&
             (strcmp(method, "DELETE") == 0 ||
              strstr(body, "{\"ttl\":\"12h\",\"consistency\":\"one\"}")))
        stub_json(fd, "200 OK", "{}");
    else
        stub_json(fd, "404 Not Found", "{\"title\":\"Not found\",\"status\":404}");
}

/* What moves, and weights. */
static inline bool stub_moves(int fd, const char *path, const char *body)
{
    if (strcmp(path, "/v1/jobs") == 0) /* done at the third look */
        stub_json(
            fd, "200 OK",
            ++stub_looks > 2
                ? "{\"jobs\":[],\"peers_silent\":1}"
                : "{\"jobs\":[{\"id\":\"join-peer-4\",\"state\":\"running\",\"of\":\"peer-4\","
                  "\"done\":3145728,\"total\":null,\"rate\":1536,\"eta_s\":null,"
                  "\"partitions\":{\"done\":3,\"total\":12}}],\"peers_silent\":0}");
    else if (strcmp(path, "/v1/jobs/delete-peer-1") == 0) /* done, failed, and another job */
        stub_json(fd, "200 OK",
                  ++stub_polls == 1 ? "{\"state\":\"done\",\"prefix\":\"a\",\"done\":1234}"
                  : stub_polls == 2 ? "{\"state\":\"failed\",\"prefix\":\"a\",\"done\":5}"
                                    : "{\"state\":\"done\",\"prefix\":\"b\",\"done\":0}");
    else if (strcmp(path, "/v1/ring/preview?add=1&weight=p%3A2") == 0 ||
             strcmp(path, "/v1/ring/preview?remove=peer-6") == 0)
        stub_json(
            fd, "200 OK",
            "{\"moves\":[{\"from\":null,\"to\":\"p\",\"partitions\":5,\"bytes\":1}],\"share\":0.25,"
            "\"bytes\":1}");
    else if (strcmp(path, "/v1/members/peer-4/weight") == 0 && strstr(body, "{\"weight\":1.5}"))
        stub_json(fd, "202 Accepted", "{\"state\":\"weighing\"}");
    else
        return false;
    return true;
}

/* One member: itself, where this connection came in. */
static inline void stub_members(int fd)
{
    struct sockaddr_in here = {0};
    socklen_t size = sizeof(here);
    char text[256];

    getsockname(fd, (struct sockaddr *)&here, &size);
    snprintf(text, sizeof(text),
             "{\"members\":[{\"id\":\"9cdc5739ff\",\"name\":\"peer-1\",\"state\":\"alive\","
             "\"rtt_ms\":0.25,\"http\":\"127.0.0.1:%u\",\"blocked\":false}%s]}",
             ntohs(here.sin_port), stub_is_split ? ",{\"name\":\"far\",\"state\":\"dead\"}" : "");
    stub_json(fd, "200 OK", text);
}

/* The cluster's keys: the second is used by all, the first not. */
static inline bool stub_keys(int fd, const char *method, const char *path)
{
    if (strcmp(path, "/v1/cluster/keys") == 0)
        stub_json(fd, "200 OK",
                  strcmp(method, "GET") == 0
                      ? "{\"keys\":[{\"id\":\"00ab\",\"primary\":true},{\"id\":\"cdef\"}],"
                        "\"members\":[{\"name\":\"peer-1\",\"state\":\"acknowledged\"}],"
                        "\"complete\":true}"
                      : "{\"keys\":[],\"members\":[{\"name\":\"peer-2\",\"state\":\"silent\"}],"
                        "\"complete\":false}");
    else if (strcmp(path, "/v1/cluster/keys/cdef/use?force=true") == 0 ||
             (strcmp(path, "/v1/cluster/keys/cdef") == 0 && strcmp(method, "DELETE") == 0))
        stub_json(fd, "200 OK", "{\"keys\":[],\"members\":[],\"complete\":true}");
    else if (strcmp(path, "/v1/cluster/keys/cdef/use") == 0)
        stub_json(fd, "409 Conflict", "{\"title\":\"Conflict\",\"status\":409}");
    else
        return false;
    return true;
}

static bool stub_is_cut; /* as of stub_open: the peer is cut off from the others */

static inline void stub_cluster(int fd)
{
    stub_json(fd, "200 OK",
              stub_is_cut
                  ? "{\"health\":\"cut\",\"parted\":true,\"away\":[\"peer-9\"],"
                    "\"partitions\":{\"unavailable\":7}}"
                  : "{\"health\":\"healthy\",\"keys\":{\"total\":9,\"full\":7,\"fewer\":2},"
                    "\"away\":[\"peer-9\"],\"replicas\":3,"
                    "\"forgetting\":{\"peer\":\"peer-9\",\"waits_for\":\"more\"},"
                    "\"leases\":{\"tables\":3,\"ended\":2,\"ended_s\":12},"
                    "\"members\":{\"alive\":5},\"partitions\":{\"total\":16384},"
                    "\"warnings\":[{\"code\":\"one\",\"text\":\"two\",\"next\":\"three\"}]}");
}

/* A token that says what was asked for. */
static inline bool stub_invite(int fd, const char *path, const char *body)
{
    char ttl[8] = "", text[64];
    unsigned uses = 0;

    if (strcmp(path, "/v1/cluster/invite") != 0)
        return false;
    (void)sscanf(body, "{\"ttl\": \"%7[^\"]\", \"uses\": %u}", ttl, &uses);
    snprintf(text, sizeof(text), "{\"token\":\"gossamer_%s%u\"}", ttl, uses);
    stub_json(fd, "201 Created", text);
    return true;
}

static inline bool stub_tokens(int fd, const char *method, const char *path, const char *body)
{
    if (strcmp(path, "/v1/tokens/00000000000000ab") == 0 && strcmp(method, "DELETE") == 0)
        stub_reply(fd, "204 No Content", "", NULL, 0);
    else if (strcmp(path, "/v1/tokens") == 0 && strcmp(method, "GET") == 0)
        stub_json(fd, "200 OK",
                  "{\"tokens\":[{\"id\":\"00000000000000ab\",\"name\":\"ci\","
                  "\"scopes\":[\"read\",\"write\"],\"prefix\":\"\",\"expires\":null}]}");
    else if (strcmp(path, "/v1/tokens") == 0 &&
             strcmp(body, "{\"name\":\"ci\",\"scopes\":[\"read\",\"write\"],\"prefix\":\"app/x\","
                          "\"ttl\":\"1h\"}") == 0)
        stub_json(fd, "201 Created", "{\"id\":\"00000000000000ab\",\"token\":\"gos_1\"}");
    else
        return false;
    return true;
}

#define STUB_EVENTS                                                                                \
    "\n{\"event\":\"put\",\"key\":\"img/7\",\"size\":48213,\"id\":\"w1.A\"}\n"                     \
    "{\"event\":\"reset\",\"reason\":\"overflow\",\"id\":\"w1.B\"}\n{\"half"

/* What a peer tells of itself and the ring. */
static inline bool stub_peer(int fd, const char *path)
{
    if (strcmp(path, "/v1/events") == 0)
        stub_json(fd, "200 OK",
                  "{\"events\":[{\"level\":\"warn\",\"text\":\"member 7 is dead\"}]}");
    else if (strcmp(path, "/v1/debug/hotkeys") == 0)
        stub_json(fd, "200 OK", "{\"keys\":[{\"ns\":\"app\",\"key\":\"img/7\",\"rate\":700}]}");
    else if (strcmp(path, "/v1/debug/traces") == 0)
        stub_json(fd, "200 OK",
                  "{\"traces\":[{\"id\":\"4bf92f35\",\"method\":\"GET\",\"path\":\"/v1/kv/app/a\","
                  "\"status\":200,\"ms\":123.4,\"peers\":[{\"peer\":\"peer-2\",\"ms\":120.1,"
                  "\"roles\":[\"edge\",\"coord\"]}]}]}");
    else if (strcmp(path, "/v1/config") == 0)
        stub_json(fd, "200 OK",
                  "{\"settings\":{\"mesh.seeds\":{\"value\":[\"a:1\"],\"origin\":\"--join\"},"
                  "\"proxy.tcp_ports\":{\"value\":[\"6000\",\"5400-5431\"]},"
                  "\"http.ui\":{\"value\":true,\"origin\":\"default\"}}}");
    else if (strcmp(path, "/v1/ring") == 0)
        stub_json(fd, "200 OK",
                  "{\"partitions\":8,\"peers\":[{\"peer\":\"peer-3\",\"share\":0.625},"
                  "{\"peer\":\"peer-6\",\"id\":\"9cdc5739\",\"partitions\":5}]}");
    else if (strcmp(path, "/v1/kv/n?limit=1000") == 0 || strcmp(path, "/v1/kv/m?limit=1000") == 0)
        stub_json(fd, "200 OK",
                  path[7] == 'n'
                      ? "{\"items\":[{\"key\":\"a\",\"size\":5},{\"key\":\"b\",\"size\":2}]}"
                      : "{\"items\":[]}"); /* its keys are deleted */
    else if (strncmp(path, "/v1/kv/nn?limit=1000", 20) == 0 || strstr(path, "prefix=%00files"))
        stub_json(fd, "200 OK", "{\"items\":[],\"next\":null}");
    else if (strcmp(path, "/v1/files/app/unsure") == 0)
        stub_reply(fd, "500 Failed", "", NULL, 0);
    else if (strcmp(path, "/tls") == 0 || strcmp(path, "/v1/config/log_level?level=tls") == 0)
        stub_reply(fd, "400 Bad Request", "", "This port speaks TLS: use https://\n", 35);
    else if (strcmp(path, "/v1/members/9cdc5739") == 0)
        stub_json(fd, "200 OK", "{\"id\":\"9cdc5739ff\",\"name\":\"peer-6\",\"state\":\"dead\"}");
    else if (strcmp(path, "/v1/members/9cdc5739ff?confirm=9cdc5739ff") == 0)
        stub_json(fd, "202 Accepted", "{\"state\":\"forgotten\"}");
    else
        return false;
    return true;
}

static inline bool stub_locks(int fd, const char *method, const char *path)
{
    const char *status, *answer = locked_answer(method, path, &status);

    if (strstr(path, "untimed.lock")) {
        status = "200 OK";
        answer = "{}";
    }
    if (answer)
        stub_json(fd, status, answer);
    return answer != NULL;
}

static inline bool stub_services(int fd, const char *method, const char *path, const char *body)
{
    const char *answer = services_answer(method, path, body);

    if (stub_locks(fd, method, path))
        return true;
    stub_is_split |= strstr(path, "wait=1500ms") != NULL;
    if (strcmp(path, "/v1/services/app/e") == 0) { /* two peers have it */
        stub_json(fd, "409 Conflict",
                  "{\"title\":\"Conflict\",\"status\":409,\"hint\":\"say which: ?peer=NAME\"}");
        return true;
    }
    if (answer)
        stub_json(fd, strstr(path, "wait=2000ms") ? "202 Accepted" : "200 OK", answer);
    return answer != NULL;
}

static inline void stub_answer(int fd, const char *method, const char *path, const char *body,
                               size_t size)
{
    static unsigned starts; /* of a peer that was away */

    if (strcmp(path, "/v1/watch/app?prefix=img%2F") == 0)
        stub_reply(fd, "200 OK", "", STUB_EVENTS, strlen(STUB_EVENTS));
    else if (strcmp(path, "/v1/watch/app?prefix=img%2F&since=w1.B") == 0 && starts++ == 0)
        stub_json(fd, "503 Not ready", "{\"title\":\"Not ready\",\"status\":503}");
    else if (strcmp(path, "/v1/watch/app?prefix=img%2F&since=w1.B") == 0) /* it goes on there */
        stub_json(fd, "401 Refused", "{\"title\":\"No token\",\"status\":401}");
    else if (strcmp(path, "/v1/kv/app?confirm=app&prefix=img%2F") == 0 ||
             strcmp(path, "/v1/kv/full?confirm=full&prefix=") == 0)
        stub_json(fd, "202 Accepted",
                  "{\"id\":\"delete-peer-1\",\"state\":\"running\",\"prefix\":\"a\",\"done\":0}");
    else if (strncmp(path, "/v1/kv/app?", 11) == 0)
        stub_json(fd, "200 OK",
                  strstr(path, "next=") ? "{\"items\":[{\"key\":\"b\",\"size\":2}],\"next\":null}"
                                        : "{\"items\":[{\"key\":\"a\",\"size\":1}],"
                                          "\"next\":\"n1.Yg\"}");
    else if (strncmp(path, "/v1/crdt/", 9) == 0)
        stub_crdt(fd, method, path, body, size);
    else if (strncmp(path, "/v1/kv/", 7) == 0 && strchr(path + 7, '/'))
        stub_kv(fd, method, path, body, size);
    else if (strcmp(path, "/v1/members") == 0)
        stub_members(fd);
    else if (strcmp(path, "/v1/rtt") == 0)
        stub_json(fd, "200 OK",
                  "{\"peer\":\"peer-1\",\"to\":[{\"peer\":\"peer-2\",\"rtt_ms\":1.5,"
                  "\"deviation_ms\":null}]}");
    else if (strcmp(path, "/v1/cluster") == 0 || strcmp(path, "/v1/cluster?check=true") == 0)
        stub_cluster(fd);
    else if (strncmp(path, "/v1/ring/lookup?ns=app&key=a%2Fb", 32) == 0)
        stub_json(fd, "200 OK", "{\"partition\":7,\"owners\":[{\"rank\":0,\"peer\":\"peer-3\"}]}");
    else if (strncmp(path, "/v1/overlay/lookup?", 19) == 0)
        stub_json(fd, "200 OK", "{\"steps\":[{\"address\":\"10.0.0.1:7440\"}]}");
    else if (strncmp(path, "/readyz", 7) == 0)
        stub_reply(fd, "200 OK", "", "[+]store ok\n", 12);
    else if (strncmp(path, "/v1/backup?", 11) == 0 && strcmp(method, "POST") == 0)
        stub_backup(fd, path);
    else if (strncmp(path, "/v1/restore?", 12) == 0 && strcmp(method, "POST") == 0)
        stub_restore(fd, body, size);
    else if (strcmp(path, "/v1/config/reload") == 0 || strstr(path, "?level=debug"))
        stub_json(fd, "200 OK",
                  "{\"applied\":[\"a.b\"],\"needs_restart\":[\"c.d\"],\"problem\":\"e.f\"}");
    else if (strcmp(path, "/v1/self") == 0)
        stub_json(fd, "200 OK",
                  "{\"cluster_id\":\"c1\",\"version\":\"9\",\"name\":\"peer-1\","
                  "\"founding_id\":\"00000000000000c1\",\"store\":{\"keys\":7}}");
    else if (strcmp(path, "/version") == 0)
        stub_json(fd, "200 OK", "{\"version\":\"9\"}");
    else if (stub_moves(fd, path, body) || stub_keys(fd, method, path) ||
             stub_invite(fd, path, body) || stub_peer(fd, path) ||
             stub_tokens(fd, method, path, body) || stub_services(fd, method, path, body))
        return;
    else if (strcmp(path, "/v1/cluster/leave") == 0 && strcmp(method, "POST") == 0)
        stub_json(fd, "202 Accepted", "{\"state\":\"leaving\"}");
    else if (strcmp(path, "/v1/cluster/join") == 0 && strstr(body, "{\"seeds\":[\"x:1\",\"y:2\"]}"))
        stub_json(fd, "202 Accepted", "{\"state\":\"joining\"}");
    else if (strcmp(path, "/v1/self/block") == 0 && strcmp(method, "DELETE") == 0)
        stub_reply(fd, "204 No Content", "", NULL, 0);
    else if (strcmp(path, "/v1/self/block") == 0 && strstr(body, "{\"peers\":[\"p1\",\"p2\"]}"))
        stub_reply(fd, "204 No Content", "", NULL, 0);
    else if (strncmp(path, "/v1/namespaces", 14) == 0)
        stub_spaces(fd, method, path, body);
    else if (strcmp(path, "/locked") == 0)
        stub_json(fd, "401 Refused", "{\"title\":\"No token\",\"status\":401}");
    else
        stub_json(fd, "404 Not Found", "{\"title\":\"Not found\",\"status\":404}");
}

/* Set before stub_open to override the response to one request, such as "GET /v1/cluster". The stub
 * sends `first` once, if there is one, and `body` from then on. */
static struct stub_override {
    const char *request, *status, *body, *first;
} stub_override;

static inline void stub_serve(int fd)
{
    char request[8192], method[16], path[4096];
    size_t size = 0, length = 0;
    char *body = NULL;
    const char *field, *twins, *status;

    for (;;) {
        ssize_t got = read(fd, request + size, sizeof(request) - 1 - size);

        if (got <= 0)
            return;
        size += (size_t)got;
        request[size] = 0;
        body = strstr(request, "\r\n\r\n");
        field = strcasestr(request, "Content-Length:");
        length = field ? strtoul(field + 15, NULL, 10) : 0;
        if (body && size >= (size_t)(body + 4 - request) + length)
            break;
    }
    stub_head = request;
    if (sscanf(request, "%15s %4095s", method, path) != 2)
        return;
    twins = twins_answer(path, request, body + 4, &status);
    if (stub_override.request &&
        slice_has_prefix(slice_text(request), slice_text(stub_override.request))) {
        stub_json(fd, stub_override.status,
                  stub_override.first ? stub_override.first : stub_override.body);
        stub_override.first = NULL;
    } else if (twins)
        stub_json(fd, status, twins);
    else
        stub_answer(fd, method, path, body + 4, length);
    stub_head = NULL;
}

struct stub {
    pid_t pid;
    char addr[40];
};

static inline void stub_open(struct stub *stub)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(name);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(listener, (struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(listener, 128), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&name, &size), 0);
    snprintf(stub->addr, sizeof(stub->addr), "127.0.0.1:%u", ntohs(name.sin_port));
    stub->pid = fork();
    assert_true(stub->pid >= 0);
    if (stub->pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        signal(SIGPIPE, SIG_IGN);
        for (;;) {
            int fd = accept(listener, NULL, NULL);

            if (fd < 0)
                _exit(1);
            stub_serve(fd);
            close(fd);
        }
    }
    close(listener);
    stub_override.request = NULL;
}

static inline void stub_close(struct stub *stub)
{
    kill(stub->pid, SIGKILL);
    waitpid(stub->pid, NULL, 0);
}

/* --- the tool */

struct told {
    int code;
    char out[32768], err[4096];
};

static inline void told_read(FILE *file, char *room, size_t size)
{
    size_t got;

    rewind(file);
    got = fread(room, 1, size - 1, file);
    room[got] = 0;
    fclose(file);
}

/* Runs the tool with `in` and `err` as its standard input and error, and keeps its results. */
static inline void tool_run(struct told *told, va_list words, int in, int err)
{
    char *argv[40] = {(char *)(uintptr_t)"gossamer"};
    FILE *out = tmpfile();
    int argc = 1, use[3] = {in, fileno(out), err}, keep[3];

    while (argc < 39 && (argv[argc] = va_arg(words, char *)))
        argc++;
    fflush(stdout);
    fflush(stderr);
    for (int i = 0; i < 3; i++) {
        keep[i] = dup(i);
        dup2(use[i], i);
    }
    told->code = cli_run(argc, argv);
    fflush(stdout);
    fflush(stderr);
    for (int i = 0; i < 3; i++) {
        dup2(keep[i], i);
        close(keep[i]);
    }
    told_read(out, told->out, sizeof(told->out));
}

/* Runs the tool with the words up to NULL, as a script does, and keeps what it says. */
static inline void tool(struct told *told, ...)
{
    int none = open("/dev/null", O_RDONLY | O_CLOEXEC);
    FILE *err = tmpfile();
    va_list words;

    va_start(words, told);
    tool_run(told, words, none, fileno(err));
    va_end(words);
    close(none);
    told_read(err, told->err, sizeof(told->err));
}

/* The same at a terminal, where somebody has typed `answer`. */
static inline void tool_asked(struct told *told, const char *answer, ...)
{
    int person = posix_openpt(O_RDWR | O_NOCTTY), terminal;
    size_t size = 0;
    ssize_t got;
    va_list words;

    assert_int_equal(grantpt(person) + unlockpt(person), 0);
    terminal = open(ptsname(person), O_RDWR | O_NOCTTY);
    assert_int_equal(write(person, answer, strlen(answer)), (ssize_t)strlen(answer));
    va_start(words, answer);
    tool_run(told, words, terminal, terminal);
    va_end(words);
    clearerr(stdin);
    close(terminal); /* so that reading ends */
    while ((got = read(person, told->err + size, sizeof(told->err) - 1 - size)) > 0)
        size += (size_t)got;
    told->err[size] = 0;
    close(person);
}

static inline void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no \"%s\" in: %s", part, text);
}

#endif
