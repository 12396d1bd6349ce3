/* memory_test.c: a cluster with the memory engine whose first peer has no seeds. After a restart,
 * that peer rejoins if the cluster still exists, and founds a new one if it does not. */
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"

#define KEYS 50u

static const char *const in_memory[] = {"--set", "storage.engine=memory", NULL};

TEST_CLUSTER(3, in_memory);

static bool has_saved_members(void *context)
{
    char path[160];
    struct stat info;

    snprintf(path, sizeof path, "%s/members", ((struct peer *)context)->directory);
    return stat(path, &info) == 0 && info.st_size > 0;
}

static bool has_founded(const struct peer *peer)
{
    static char log[1 << 18];
    FILE *file = fopen(peer->log, "re");

    assert_non_null(file);
    log[fread(log, 1, sizeof log - 1, file)] = 0;
    fclose(file);
    return strstr(log, "founded a cluster") != NULL;
}

static void restart_first(void)
{
    struct peer *first = &cluster.peers[0];

    cluster_await(has_saved_members, first, 20, "the first peer has saved the other members");
    peer_kill(first);
    assert_int_equal(truncate(first->log, 0), 0);
    peer_start_with(first, in_memory);
}

TEST(test_the_first_peer_rejoins)
{
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(keys_put(i, &cluster.peers[i % 3]) / 100, 2);
    restart_first();
    cluster_await_full(3);
    assert_false(has_founded(&cluster.peers[0]));
    keys_verify();
}

TEST(test_the_first_peer_founds_after_all_have_stopped)
{
    peer_kill(&cluster.peers[1]);
    peer_kill(&cluster.peers[2]);
    restart_first();
    cluster_await_full(1);
    assert_true(has_founded(&cluster.peers[0]));
    peer_start_with(&cluster.peers[1], in_memory);
    peer_start_with(&cluster.peers[2], in_memory);
    cluster_await_full(3);
}
