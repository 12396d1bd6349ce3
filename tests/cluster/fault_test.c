/* fault_test.c: one peer and what may be wrong around it: its directory, its identity, its keys,
 * its configuration, its clients. Each has a message and an exit status of its own
 * (docs/reference/commands.md#exit-codes). */
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

/* A cluster of one that is not started yet. */
FIXTURE(setup)
{
    cluster_open(0);
    (void)cluster_add();
    return 0;
}

static void log_must_have(const struct peer *peer, const char *text)
{
    FILE *file = fopen(peer->log, "re");
    char all[16384];
    size_t size;

    assert_non_null(file);
    size = fread(all, 1, sizeof all - 1, file);
    all[size] = 0;
    fclose(file);
    if (!strstr(all, text))
        fail_msg("the log of %s does not say \"%s\" but: %s", peer->name, text, all);
}

/* The peer ends by itself with this status and says why. */
static void must_refuse(struct peer *peer, int status, const char *text)
{
    int got = proc_wait(peer->pid, 20000);

    if (got >= 0)
        peer->pid = 0;
    if (got != status)
        fail_msg("exit status %d instead of %d (-1: it goes on)", got, status);
    log_must_have(peer, text);
}

static void write_text(const char *path, const char *text, mode_t mode)
{
    FILE *file = fopen(path, "we");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, mode), 0);
}

/* A peer that has run once, so that its directory is complete. */
static void run_once(struct peer *peer)
{
    peer_start(peer);
    assert_true(peer_answers(peer));
    assert_int_equal(peer_stop(peer), 0);
}

TEST_WITH(test_directory_in_use, setup, cluster_down)
{
    struct peer *first = &cluster.peers[0], *second = cluster_add();

    peer_start(first);
    assert_true(peer_answers(first));
    memcpy(second->directory, first->directory, sizeof second->directory);
    peer_start(second);
    must_refuse(second, 75, first->directory);
    assert_int_equal(client_get(&first->client, "/livez").status, 200);
}

/* As root nothing is read-only: there the daemon runs as nobody, by setpriv of util-linux. */
TEST_WITH(test_directory_not_writable, setup, cluster_down)
{
    struct peer *peer = &cluster.peers[0];
    char directory[160], http[32], mesh[32];
    char *argv[] = {"/usr/bin/setpriv",
                    "--reuid=65534",
                    "--regid=65534",
                    "--clear-groups",
                    (char *)cluster_daemon(),
                    "--data",
                    directory,
                    "--http",
                    http,
                    "--mesh",
                    mesh,
                    NULL};

    snprintf(directory, sizeof directory, "%s/closed", cluster.directory);
    snprintf(http, sizeof http, "127.0.0.1:%u", peer->http);
    snprintf(mesh, sizeof mesh, "127.0.0.1:%u", peer->mesh);
    assert_int_equal(chmod(cluster.directory, 0755), 0);
    assert_int_equal(mkdir(directory, 0555), 0);
    peer->pid = proc_start(geteuid() == 0 ? argv : argv + 4, peer->log);
    must_refuse(peer, 77, directory);
}

TEST_WITH(test_secret_open_to_others, setup, cluster_down)
{
    char path[192];

    run_once(&cluster.peers[0]);
    snprintf(path, sizeof path, "%s/cluster.key", cluster.peers[0].directory);
    assert_int_equal(chmod(path, 0644), 0);
    peer_start(&cluster.peers[0]);
    must_refuse(&cluster.peers[0], 77, path);
}

TEST_WITH(test_identity_damaged, setup, cluster_down)
{
    char path[192];

    run_once(&cluster.peers[0]);
    snprintf(path, sizeof path, "%s/identity.key", cluster.peers[0].directory);
    write_text(path, "not what it was", 0600);
    peer_start(&cluster.peers[0]);
    must_refuse(&cluster.peers[0], 65, path);
}

TEST_WITH(test_port_in_use, setup, cluster_down)
{
    struct peer *first = &cluster.peers[0], *second = cluster_add();

    peer_start(first);
    assert_true(peer_answers(first));
    second->http = first->http;
    peer_start(second);
    must_refuse(second, 69, "127.0.0.1");
}

TEST_WITH(test_beyond_loopback_without_token, setup, cluster_down)
{
    struct peer *peer = &cluster.peers[0];
    char address[48];
    const char *extras[] = {"--set", address, NULL};

    snprintf(address, sizeof address, "http.listen=0.0.0.0:%u", peer->http);
    peer_start_with(peer, extras);
    must_refuse(peer, 78, "token");
}

/* All that is wrong is said at once, each with its place. */
TEST_WITH(test_bad_configuration, setup, cluster_down)
{
    struct peer *peer = &cluster.peers[0];
    char path[192], place[256];
    const char *extras[] = {"--config", path, NULL};

    snprintf(path, sizeof path, "%s/bad.yaml", cluster.directory);
    write_text(path,
               "storage:\n"
               "  cache: 64\n"
               "defaults:\n"
               "  replicsa: 3\n",
               0644);
    peer_start_with(peer, extras);
    snprintf(place, sizeof place, "%s:4:3: error: unknown key", path);
    must_refuse(peer, 78, place);
    snprintf(place, sizeof place, "%s:2:10: error:", path);
    log_must_have(peer, place);
    log_must_have(peer, "did you mean \"replicas\"?");
}

TEST_WITH(test_usage, setup, cluster_down)
{
    const char *const extras[] = {"--sotre", "memory", NULL};

    peer_start_with(&cluster.peers[0], extras);
    must_refuse(&cluster.peers[0], 2, "did you mean \"--store\"?");
}

TEST_WITH(test_value_too_large, setup, cluster_down)
{
    struct peer *peer = &cluster.peers[0];
    size_t size = (1u << 20) + 1;
    char *value = calloc(size, 1);
    struct client_request request = {"PUT", "/v1/kv/test/large", NULL, value, size};
    struct client_reply reply;

    peer_start(peer);
    cluster_await_full(1);
    reply = client_ask(&peer->client, &request);
    assert_int_equal(reply.status, 413);
    assert_non_null(strstr(reply.body, "/problems/too-large"));
    request.body_size = size - 1;
    assert_int_equal(client_ask(&peer->client, &request).status, 201);
    reply = client_get(&peer->client, "/v1/kv/test/large");
    assert_int_equal(reply.status, 200);
    assert_int_equal(reply.body_size, size - 1);
    free(value);
}

/* The peer with another key goes on trying; the summary of the one it talks to names that key. */
static bool names_foreign_key(void *context)
{
    struct peer *peer = context;
    json_t *summary = client_json(&peer->client, "/v1/cluster");
    json_t *key = json_object_get(summary, "key");
    bool is_named = json_is_string(json_object_get(key, "foreign")) &&
                    json_is_string(json_object_get(key, "ours"));

    json_decref(summary);
    return is_named;
}

TEST_WITH(test_W4_wrong_cluster_key, setup, cluster_down)
{
    static char other[192], log[192];
    char *keygen[] = {(char *)cluster_daemon(), "keygen", other, NULL};
    struct peer *first = &cluster.peers[0], *stranger = cluster_add();
    json_t *summary;

    snprintf(other, sizeof other, "%s/other.key", cluster.directory);
    snprintf(log, sizeof log, "%s/keygen.log", cluster.directory);
    assert_int_equal(proc_wait(proc_start(keygen, log), 20000), 0);
    peer_start(first);
    assert_true(peer_answers(first));
    stranger->key_file = other;
    peer_start(stranger);
    assert_true(peer_answers(stranger));
    cluster_await(names_foreign_key, first, 20, "/v1/cluster names the foreign key");
    assert_true(proc_is_running(stranger->pid));
    summary = client_json(&first->client, "/v1/cluster");
    assert_int_equal(cluster_number(summary, "members.alive"), 1);
    json_decref(summary);
    assert_int_equal(peer_stop(stranger), 0);
}
