/* grow_test.c: a sixth peer joins by one seed and takes its share; another leaves gracefully and
 * ends by itself; all keys are there without it. Then all are told to leave: one stays. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define KEYS 600u
#define LEAVER 1u

static bool has_keys(void *context)
{
    return client_metric(&((struct peer *)context)->client, "gossamer_keys") > 0;
}

static bool has_one_peer(void *context)
{
    unsigned running = 0;

    (void)context;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct peer *peer = &cluster.peers[i];

        if (peer->pid && !proc_is_running(peer->pid)) {
            client_close(&peer->client);
            assert_int_equal(proc_wait(peer->pid, 1000), 0);
            peer->pid = 0;
        }
        running += peer->pid != 0;
    }
    assert_true(running > 0);
    return running == 1;
}

TEST(test_D15_grow_and_shrink)
{
    struct client_request leave = {.method = "POST", .path = "/v1/cluster/leave", .body = ""};
    struct peer *sixth, *leaver = &cluster.peers[LEAVER];
    json_t *found, *found_name;

    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(keys_put(i, &cluster.peers[i % 5]) / 100, 2);
    sixth = cluster_add();
    peer_knows(sixth, &cluster.peers[3]);
    peer_start_with(sixth, (const char *const[]){"--set", "node.tags=role=late", NULL});
    cluster_await_full(6);
    found = client_json(&cluster.peers[0].client, "/v1/members?tag.role=late");
    assert_int_equal(json_array_size(json_object_get(found, "members")), 1);
    found_name = json_object_get(json_array_get(json_object_get(found, "members"), 0), "name");
    assert_string_equal(json_string_value(found_name), sixth->name);
    json_decref(found);
    cluster_await(has_keys, sixth, 30, "the sixth peer holds its share");
    keys_verify();

    assert_int_equal(client_ask(&leaver->client, &leave).status, 202);
    client_close(&leaver->client);
    assert_int_equal(proc_wait(leaver->pid, 60000), 0);
    leaver->pid = 0;
    cluster_await_full(5);
    keys_verify();
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(keys_put(i, &cluster.peers[2 + i % 4]) / 100, 2);

    for (unsigned i = 0; i < cluster.count; i++)
        if (cluster.peers[i].pid)
            (void)client_ask(&cluster.peers[i].client, &leave);
    cluster_await(has_one_peer, NULL, 60, "all peers but one have left");
    cluster_await_full(1);
    keys_verify();
    for (unsigned i = 0; i < cluster.count; i++)
        if (cluster.peers[i].pid)
            assert_int_equal(client_ask(&cluster.peers[i].client, &leave).status, 409);
}

TEST_CLUSTER(5, NULL);
