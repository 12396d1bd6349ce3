/* patroni_test.c: Patroni keeps PostgreSQL highly available through peers, with the configuration
 * of docs/reference/etcd.md: a peer dies, and nothing happens; the primary's machine dies, and the
 * other server takes over. */
#include <pwd.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"
#include "scratch.h"

#define PEERS 3u
#define NODES 2u
#define PATIENCE_S 90 /* a database is made, or a lease ends */

static char directory[SCRATCH_SIZE]; /* of the databases, whose user is not root */
static char hosts[PEERS * 32];
static struct {
    uint16_t rest, sql;
    struct client client;
    pid_t pid;
} nodes[NODES];

static void own(const char *path)
{
    const struct passwd *user = getpwnam("postgres");

    if (geteuid() == 0 && user)
        assert_int_equal(chown(path, user->pw_uid, user->pw_gid), 0);
}

FIXTURE(setup)
{
    char listen[PEERS][48];
    size_t size = 0;

    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++) {
        const char *const extras[] = {"--set", listen[i], NULL};
        unsigned port = proc_port();

        size += (size_t)snprintf(hosts + size, sizeof hosts - size, "%s127.0.0.1:%u", i ? "," : "",
                                 port);
        snprintf(listen[i], sizeof listen[i], "etcd.listen=127.0.0.1:%u", port);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(PEERS);
    scratch_make(directory);
    own(directory);
    return 0;
}

/* --- a server with its Patroni */

static void replace(char *text, size_t room, const char *from, const char *to)
{
    char *at = text;

    assert_non_null(strstr(text, from));
    while ((at = strstr(at, from))) {
        assert_true(strlen(text) + strlen(to) < room);
        memmove(at + strlen(to), at + strlen(from), strlen(at + strlen(from)) + 1);
        memcpy(at, to, strlen(to));
        at += strlen(to);
    }
}

/* The configuration that the page shows. */
static void read_page(char *text, size_t room)
{
    FILE *page = fopen("docs/reference/etcd.md", "re");
    char *begin, *end;

    assert_non_null(page);
    text[fread(text, 1, room - 1, page)] = 0;
    assert_int_equal(fclose(page), 0);
    begin = strstr(text, "```yaml\n");
    assert_non_null(begin);
    end = strstr(begin + 8, "```");
    assert_non_null(end);
    *end = 0;
    memmove(text, begin + 8, strlen(begin + 8) + 1);
}

static void node_start(unsigned index)
{
    static char text[16384];
    char path[SCRATCH_SIZE + 32], log[SCRATCH_SIZE + 32], data[SCRATCH_SIZE + 32];
    char name[16], rest[16], sql[16];
    char *argv[] = {"setpriv",       "--reuid", "postgres", "--regid", "postgres",
                    "--init-groups", "patroni", path,       NULL};
    FILE *file;

    nodes[index].rest = proc_port();
    nodes[index].sql = proc_port();
    nodes[index].client = client_at(nodes[index].rest);
    snprintf(path, sizeof path, "%s/node%u.yml", directory, index);
    snprintf(log, sizeof log, "%s/patroni%u.log", cluster.directory, index);
    snprintf(data, sizeof data, "%s/node%u", directory, index);
    snprintf(name, sizeof name, "name: node%u", index);
    snprintf(rest, sizeof rest, ":%u", nodes[index].rest);
    snprintf(sql, sizeof sql, ":%u", nodes[index].sql);
    read_page(text, sizeof text);
    replace(text, sizeof text, "127.0.0.1:23001,127.0.0.1:23002,127.0.0.1:23003", hosts);
    replace(text, sizeof text, "/tmp/node1", data);
    replace(text, sizeof text, "name: node1", name);
    replace(text, sizeof text, ":8008", rest);
    replace(text, sizeof text, ":5433", sql);
    file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
    own(path);
    (void)setenv("HOME", directory, 1); /* where it keeps passwords */
    nodes[index].pid = proc_start(geteuid() == 0 ? argv : argv + 6, log);
}

/* Ends a server as a machine does that loses its power. */
static void node_kill(unsigned index)
{
    char path[SCRATCH_SIZE + 64], line[32] = "";
    FILE *file;

    (void)proc_end(nodes[index].pid, SIGKILL);
    nodes[index].pid = 0;
    snprintf(path, sizeof path, "%s/node%u/postmaster.pid", directory, index);
    file = fopen(path, "re");
    assert_non_null(file);
    assert_non_null(fgets(line, sizeof line, file));
    assert_int_equal(fclose(file), 0);
    assert_int_equal(kill((pid_t)strtol(line, NULL, 10), SIGKILL), 0);
}

FIXTURE(teardown)
{
    for (unsigned i = 0; i < NODES; i++) {
        if (nodes[i].pid != 0)
            (void)proc_end(nodes[i].pid, SIGTERM);
        client_close(&nodes[i].client);
    }
    scratch_remove(directory);
    return cluster_down(state);
}

static bool is_primary(void *index)
{
    return client_get(&nodes[(uintptr_t)index].client, "/primary").status == 200;
}

static bool is_replica(void *index)
{
    return client_get(&nodes[(uintptr_t)index].client, "/replica").status == 200;
}

/* --- the story */

TEST(test_a_peer_dies_and_then_the_primary)
{
    node_start(0);
    cluster_await(is_primary, (void *)0, PATIENCE_S, "a primary");
    node_start(1);
    cluster_await(is_replica, (void *)1, PATIENCE_S, "a replica");

    peer_kill(&cluster.peers[0]);
    for (unsigned i = 0; i < 40; i++) { /* longer than the lease lasts by itself */
        assert_true(is_primary((void *)0));
        assert_false(is_primary((void *)1));
        proc_pause(1000);
    }
    node_kill(0);
    cluster_await(is_primary, (void *)1, PATIENCE_S, "another primary");
}

TEST_FILE(setup, teardown);
