/* sloppy_test.c: five peers, one key; two of its three owners are killed. A plain write is refused,
 * a sloppy one is taken by a peer that owns no copy; when the owners are back they have it, and
 * that peer has not. */
#include "test.h"
#include "cluster.h"

#define PEERS 5u
#define PATH "/v1/kv/app/greeting"

static struct peer *owners[3], *others[2];

static struct peer *peer_named(const char *name)
{
    for (unsigned i = 0; name && i < PEERS; i++)
        if (strcmp(cluster.peers[i].name, name) == 0)
            return &cluster.peers[i];
    fail_msg("no peer is called %s", name ? name : "(nothing)");
    return NULL;
}

FIXTURE(setup)
{
    json_t *found;
    unsigned count = 0;

    cluster_open(PEERS);
    found = client_json(&cluster.peers[0].client, "/v1/ring/lookup?ns=app&key=greeting");
    assert_int_equal(json_array_size(json_object_get(found, "owners")), 3);
    for (unsigned i = 0; i < 3; i++) {
        json_t *owner = json_array_get(json_object_get(found, "owners"), i);

        owners[i] = peer_named(json_string_value(json_object_get(owner, "peer")));
    }
    json_decref(found);
    for (unsigned i = 0; i < PEERS; i++) {
        struct peer *peer = &cluster.peers[i];

        if (peer != owners[0] && peer != owners[1] && peer != owners[2])
            others[count++] = peer;
    }
    return 0;
}

static int64_t keys_at(struct peer *peer)
{
    return client_metric(&peer->client, "gossamer_keys");
}

static bool is_refused(void *context)
{
    struct client_reply reply = client_put(&((struct peer *)context)->client, PATH, "no", NULL);

    return reply.status == 503 && strstr(reply.body, "quorum-unreachable");
}

static void sloppy_put(struct peer *peer, const char *value)
{
    struct client_reply reply = client_put(&peer->client, PATH "?sloppy=true", value, NULL);

    assert_int_equal(reply.status / 100, 2);
}

static bool is_at_its_owners_only(void *context)
{
    bool is_there = true;

    (void)context;
    for (unsigned i = 0; i < 3; i++)
        is_there &= keys_at(owners[i]) == 1;
    return is_there && keys_at(others[0]) == 0 && keys_at(others[1]) == 0;
}

TEST_WITH(test_D1_a_sloppy_write_outlives_the_absence_of_its_owners, setup, cluster_down)
{
    peer_kill(owners[1]);
    peer_kill(owners[2]);
    sloppy_put(owners[0], "first"); /* before anybody knows of the deaths */
    cluster_await(is_refused, others[0], 30, "a plain write is refused at once");
    cluster_await(is_refused, owners[0], 30, "and through the owner");
    sloppy_put(others[0], "second");
    assert_true(keys_at(others[0]) + keys_at(others[1]) > 0);
    peer_start(owners[1]);
    peer_start(owners[2]);
    cluster_await_full(PEERS);
    cluster_await(is_at_its_owners_only, NULL, 30, "every owner has the key, and nobody else");
    for (unsigned i = 0; i < 3; i++) {
        struct client_reply got = client_get(&owners[i]->client, PATH "?consistency=one");

        assert_int_equal(got.status, 200);
        assert_int_equal(got.body_size, 6);
        assert_memory_equal(got.body, "second", 6);
    }
}
