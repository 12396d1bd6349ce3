#include <limits.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

struct cluster cluster;
struct keys keys;
const char *const cluster_syncing[] = {"--set", "sync.interval=1s", NULL};

static const char *find_program(const char *name, char path[PATH_MAX])
{
    const char *build = getenv("BUILD");
    char relative[PATH_MAX];

    snprintf(relative, sizeof relative, "%s/%s", build ? build : "build", name);
    if (!path[0] && !realpath(relative, path))
        fail_msg("%s has not been built", relative);
    return path;
}

const char *cluster_daemon(void)
{
    static char path[PATH_MAX];
    const char *given = getenv("GOSSAMERD");

    return given && given[0] ? given : find_program("gossamerd", path);
}

char *cluster_tool(void)
{
    static char path[PATH_MAX];

    find_program("gossamer", path);
    return path;
}

void cluster_tool_in_path(void)
{
    const char *tool = cluster_tool();
    char *path;

    assert_true(asprintf(&path, "%.*s:%s", (int)(strrchr(tool, '/') - tool), tool, getenv("PATH")) >
                0);
    setenv("PATH", path, 1);
    free(path);
}

static void cluster_key_make(void)
{
    char *arguments[] = {(char *)cluster_daemon(), "keygen", cluster.key_file, NULL};
    char log[160];

    snprintf(log, sizeof log, "%s/keygen.log", cluster.directory);
    assert_int_equal(proc_wait(proc_start(arguments, log), 20000), 0);
}

void peer_knows(struct peer *peer, const struct peer *seed)
{
    peer->seed[0] = 0;
    if (seed)
        snprintf(peer->seed, sizeof peer->seed, "127.0.0.1:%u", seed->mesh);
}

struct peer *cluster_add(void)
{
    struct peer *peer = &cluster.peers[cluster.count++];
    char name[sizeof peer->name], directory[sizeof cluster.directory];

    assert_true(cluster.count <= CLUSTER_PEERS_MAX);
    memset(peer, 0, sizeof *peer);
    peer->http = proc_port();
    peer->mesh = proc_port();
    snprintf(name, sizeof name, "peer-%u", cluster.count);
    memcpy(peer->name, name, sizeof name);
    memcpy(directory, cluster.directory, sizeof directory);
    snprintf(peer->directory, sizeof peer->directory, "%s/%s", directory, name);
    snprintf(peer->log, sizeof peer->log, "%s/%s.log", directory, name);
    peer_knows(peer, cluster.count > 1 ? &cluster.peers[0] : NULL);
    peer->client = client_at(peer->http);
    return peer;
}

void peer_start_with(struct peer *peer, const char *const *extras)
{
    char http[32], mesh[32], key[192], host[48];
    const char *daemon = peer->daemon ? peer->daemon : cluster_daemon();
    char *argv[24 + CLUSTER_EXTRAS_MAX] = {(char *)(uintptr_t)daemon,
                                           "--name",
                                           peer->name,
                                           "--data",
                                           peer->directory,
                                           "--http",
                                           http,
                                           "--mesh",
                                           mesh,
                                           "--set",
                                           "mesh.profile=local",
                                           "--set",
                                           host,
                                           "--set",
                                           "storage.min_free=64MiB"};
    const char *key_file = peer->key_file ? peer->key_file : cluster.key_file;
    unsigned count = 15;

    assert_int_equal(peer->pid, 0);
    snprintf(http, sizeof http, "127.0.0.1:%u", peer->http);
    snprintf(mesh, sizeof mesh, "127.0.0.1:%u", peer->mesh);
    snprintf(host, sizeof host, "node.host=%s", peer->name);
    snprintf(key, sizeof key, "mesh.secret_file=%s", key_file);
    if (key_file[0]) {
        argv[count++] = "--set";
        argv[count++] = key;
    }
    if (peer->seed[0]) {
        argv[count++] = "--join";
        argv[count++] = peer->seed;
    }
    for (unsigned i = 0; extras && extras[i]; i++) {
        assert_true(i < CLUSTER_EXTRAS_MAX);
        argv[count++] = (char *)extras[i];
    }
    peer->pid = proc_start(argv, peer->log);
}

void peer_start(struct peer *peer)
{
    peer_start_with(peer, NULL);
}

void peer_kill(struct peer *peer)
{
    client_close(&peer->client);
    proc_end(peer->pid, SIGKILL);
    peer->pid = 0;
}

int peer_stop(struct peer *peer)
{
    int status;

    client_close(&peer->client);
    status = proc_end(peer->pid, SIGTERM);
    peer->pid = 0;
    return status;
}

bool peer_answers(struct peer *peer)
{
    uint64_t end = proc_now_ms() + 20000;

    while (proc_now_ms() < end && proc_is_running(peer->pid)) {
        if (client_get(&peer->client, "/livez").status == 200)
            return true;
        proc_pause(20);
    }
    return false;
}

void cluster_open_with(unsigned count, const char *const *extras)
{
    memset(&cluster, 0, sizeof cluster);
    scratch_make(cluster.directory);
    snprintf(cluster.key_file, sizeof cluster.key_file, "%s/cluster.key", cluster.directory);
    cluster_key_make();
    for (unsigned i = 0; i < count; i++)
        peer_start_with(cluster_add(), extras);
    cluster_await_full(count);
}

void cluster_open(unsigned count)
{
    cluster_open_with(count, NULL);
}

/* Prints the last 4 KiB of a log. */
static void peer_log_print(const struct peer *peer)
{
    FILE *file = fopen(peer->log, "re");
    char text[4097];
    size_t size;

    if (!file)
        return;
    if (fseek(file, -4096, SEEK_END) != 0)
        rewind(file);
    size = fread(text, 1, sizeof text - 1, file);
    text[size] = 0;
    fclose(file);
    fprintf(stderr, "--- end of the log of %s:\n%s\n", peer->name, text);
}

static bool peer_log_has(const struct peer *peer, const char *word)
{
    FILE *file = fopen(peer->log, "re");
    char line[4096];
    bool is_found = false;

    while (file && !is_found && fgets(line, sizeof line, file))
        is_found = strstr(line, word) != NULL;
    if (file)
        fclose(file);
    return is_found;
}

void cluster_close(void)
{
    bool is_sanitized = false;

    for (unsigned i = 0; i < cluster.count; i++) {
        struct peer *peer = &cluster.peers[i];
        bool is_bad = peer_log_has(peer, "Sanitizer") || peer_log_has(peer, "runtime error:");

        client_close(&peer->client);
        is_sanitized = is_sanitized || is_bad;
        if (is_bad || (peer->pid && !proc_is_running(peer->pid)))
            peer_log_print(peer);
        if (peer->pid)
            peer_kill(peer);
    }
    if (!getenv("CLUSTER_KEEP"))
        scratch_remove(cluster.directory);
    else
        fprintf(stderr, "kept %s\n", cluster.directory);
    assert_false(is_sanitized);
}

int cluster_down(void **state)
{
    (void)state;
    free(keys.is_acknowledged);
    keys = (struct keys){0};
    cluster_close();
    return 0;
}

/* --- waiting */

void cluster_keeps_secret(const char *secret)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        FILE *log = fopen(cluster.peers[i].log, "r");
        char line[4096];

        assert_non_null(log);
        while (fgets(line, sizeof(line), log))
            assert_null(strstr(line, secret));
        (void)fclose(log);
    }
}

int64_t cluster_number(const json_t *document, const char *path)
{
    char name[64];

    while (document) {
        size_t size = strcspn(path, ".");

        snprintf(name, sizeof name, "%.*s", (int)size, path);
        document = json_object_get(document, name);
        if (path[size] == 0)
            break;
        path += size + 1;
    }
    if (json_is_boolean(document))
        return json_is_true(document);
    return json_is_integer(document) ? (int64_t)json_integer_value(document) : -1;
}

void cluster_await(cluster_condition *is_true, void *context, unsigned seconds, const char *what)
{
    uint64_t end = proc_now_ms() + seconds * 1000u;

    while (!is_true(context)) {
        if (proc_now_ms() >= end)
            fail_msg("not within %u s: %s", seconds, what);
        proc_pause(50);
    }
}

static bool peer_is_full(struct peer *peer, unsigned alive)
{
    json_t *summary = client_json(&peer->client, "/v1/cluster");
    bool is_full = cluster_number(summary, "members.alive") == (int64_t)alive &&
                   cluster_number(summary, "members.active") == (int64_t)alive &&
                   cluster_number(summary, "partitions.moving") == 0 &&
                   cluster_number(summary, "ready") == 1;

    json_decref(summary);
    return is_full;
}

void cluster_await_full(unsigned alive)
{
    uint64_t end = proc_now_ms() + 60000;

    for (unsigned i = 0; i < cluster.count; i++) {
        struct peer *peer = &cluster.peers[i];

        while (peer->pid && !peer_is_full(peer, alive)) {
            if (proc_now_ms() >= end || !proc_is_running(peer->pid)) {
                struct client_reply reply = client_get(&peer->client, "/v1/cluster");

                peer_log_print(peer);
                fail_msg("%s does not see %u peers; its /v1/cluster: %s", peer->name, alive,
                         reply.status ? reply.body : "no answer");
            }
            proc_pause(50);
        }
    }
}

/* --- keys */

static void keys_note(unsigned i)
{
    if (i >= keys.count) {
        unsigned count = i < 1000 ? 1000 : 2 * i;

        keys.is_acknowledged = realloc(keys.is_acknowledged, count);
        assert_non_null(keys.is_acknowledged);
        memset(keys.is_acknowledged + keys.count, 0, count - keys.count);
        keys.count = count;
    }
    keys.acknowledged += !keys.is_acknowledged[i];
    keys.is_acknowledged[i] = 1;
}

static void keys_text(char path[64], char value[256], unsigned i)
{
    int size = snprintf(value, 256, "value of key %u:", i);

    snprintf(path, 64, "/v1/kv/test/some/key%u", i);
    memset(value + size, 'a' + (int)(i % 26), i % 200);
    value[(unsigned)size + i % 200] = 0;
}

unsigned keys_put(unsigned i, struct peer *peer)
{
    char path[64], value[256];
    struct client_reply reply;

    keys_text(path, value, i);
    reply = client_put(&peer->client, path, value, NULL);
    if (reply.status / 100 == 2)
        keys_note(i);
    return reply.status;
}

static void keys_verify_one(unsigned i, struct peer *peer)
{
    uint64_t end = proc_now_ms() + 20000;
    char path[64], value[256];
    struct client_reply reply;

    keys_text(path, value, i);
    do {
        reply = client_get(&peer->client, path);
        if (reply.status == 503 || reply.status == 0)
            proc_pause(100);
    } while ((reply.status == 503 || reply.status == 0) && proc_now_ms() < end);
    if (reply.status != 200 || reply.body_size != strlen(value) ||
        memcmp(reply.body, value, reply.body_size) != 0)
        fail_msg("key %u at %s: status %u, body \"%.*s\" instead of \"%s\"", i, peer->name,
                 reply.status, (int)reply.body_size, reply.body ? reply.body : "", value);
}

void keys_verify(void)
{
    for (unsigned p = 0; p < cluster.count; p++)
        for (unsigned i = 0; cluster.peers[p].pid && i < keys.count; i++)
            if (keys.is_acknowledged[i])
                keys_verify_one(i, &cluster.peers[p]);
}
