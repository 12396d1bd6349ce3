/* clone_test.c: a second daemon starts with a copy of a member's data directory. */
#include <sys/stat.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define EXIT_NO_RESTART 78 /* RestartPreventExitStatus of the systemd unit */

static void assert_stops(struct peer *peer)
{
    assert_int_equal(proc_wait(peer->pid, 60000), EXIT_NO_RESTART);
    peer->pid = 0;
}

static struct peer *clone_of(struct peer *original)
{
    struct peer *clone = cluster_add();

    assert_int_equal(peer_stop(original), 0);
    assert_int_equal(mkdir(clone->directory, 0700), 0);
    scratch_copy(original->directory, clone->directory);
    memcpy(clone->name, original->name, sizeof clone->name);
    return clone;
}

TEST(test_a_clone_stops_at_every_start_and_its_original_keeps_running)
{
    struct peer *original = &cluster.peers[2], *clone = clone_of(original);

    peer_start(original);
    cluster_await_full(3);
    for (unsigned i = 0; i < 2; i++) {
        peer_start(clone);
        assert_stops(clone);
    }
    assert_int_equal(keys_put(0, original) / 100, 2);
}

/* At first this is an ordinary restart at another address. */
TEST(test_an_original_that_starts_after_its_clone_stops)
{
    struct peer *original = &cluster.peers[1], *clone = clone_of(original);

    peer_start(clone);
    cluster_await_full(3);
    assert_int_equal(keys_put(1, clone) / 100, 2);
    peer_start(original);
    assert_stops(original);
    cluster_await_full(3);
    keys_verify();
}

TEST_CLUSTER(3, NULL);
