/* restart_test.c: all five peers are killed with SIGKILL and started again at once: they find each
 * other by the list of members they kept, with and without seeds, and have every key. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define KEYS 500u

static void kill_and_start_all(void)
{
    for (unsigned i = 0; i < cluster.count; i++)
        peer_kill(&cluster.peers[i]);
    for (unsigned i = 0; i < cluster.count; i++)
        peer_start(&cluster.peers[i]);
}

TEST(test_D1_restart_all)
{
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(keys_put(i, &cluster.peers[i % 5]) / 100, 2);
    kill_and_start_all();
    cluster_await_full(5);
    keys_verify();

    for (unsigned i = 0; i < cluster.count; i++)
        cluster.peers[i].seed[0] = 0;
    kill_and_start_all();
    cluster_await_full(5);
    keys_verify();
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(keys_put(i, &cluster.peers[i % 5]) / 100, 2);
}

static unsigned count_ignored(const struct peer *peer)
{
    FILE *log = fopen(peer->log, "r");
    char line[4096];
    unsigned count = 0;

    assert_non_null(log);
    while (fgets(line, sizeof(line), log))
        count += strstr(line, " has no effect") != NULL;
    (void)fclose(log);
    return count;
}

TEST(test_a_start_warns_of_settings_that_no_longer_apply)
{
    struct peer *peer = &cluster.peers[1];

    peer_kill(peer);
    peer_start_with(peer, (const char *[]){"--set", "defaults.ttl=1h", "--set", "node.weight=3",
                                           "--set", "defaults.replicas=3", "--set",
                                           "defaults.consistency=quorum", NULL});
    cluster_await_full(5);
    assert_int_equal(count_ignored(peer), 2);
    assert_int_equal(count_ignored(&cluster.peers[0]), 0);
}

/* SIGTERM ends a peer with status 0 and without leaving: the others go on counting it. */
TEST(test_graceful_stop)
{
    struct client *client = &cluster.peers[0].client;
    json_t *summary;

    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(keys_put(i, &cluster.peers[4]) / 100, 2);
    assert_int_equal(peer_stop(&cluster.peers[4]), 0);
    summary = client_json(client, "/v1/cluster");
    assert_int_equal(cluster_number(summary, "members.active"), 5);
    assert_int_equal(cluster_number(summary, "members.left"), 0);
    json_decref(summary);
    keys_verify();
}

TEST_CLUSTER(5, NULL);
