/* resize_test.c: five peers change the default number of replicas from 3 to 5 to 1, while a client
 * writes new keys and overwrites strong ones. One peer is down throughout the first change, and the
 * coordinator of the second is killed. */
#include "test.h"
#include "cluster.h"

#define STRONG_KEYS 16u

static struct {
    unsigned peers;  /* the first so many get requests */
    unsigned wanted; /* replicas */
    unsigned count;  /* writes so far */
} load;

static unsigned resize_set(unsigned peer, const char *path, const char *body)
{
    struct client_request request = {.method = "PUT",
                                     .path = path,
                                     .fields = "Content-Type: application/json\r\n",
                                     .body = body,
                                     .body_size = strlen(body)};

    return client_ask(&cluster.peers[peer].client, &request).status;
}

/* Reads a strong key at one peer and overwrites it at another. Neither may fail. */
static void resize_write(void)
{
    unsigned n = load.count++;
    char path[64], text[16];
    struct client_reply got;

    (void)snprintf(path, sizeof(path), "/v1/kv/order/k%u", n % STRONG_KEYS);
    got = client_get(&cluster.peers[n % load.peers].client, path);
    assert_int_equal(got.status, n < STRONG_KEYS ? 404 : 200);
    if (n >= STRONG_KEYS)
        assert_int_equal(strtoul(got.body, NULL, 10), n - STRONG_KEYS);
    (void)snprintf(text, sizeof(text), "%u.", n);
    got = client_put(&cluster.peers[(n + 1) % load.peers].client, path, text, NULL);
    assert_in_range(got.status, 200, 204);
    (void)keys_put(n, &cluster.peers[n % load.peers]);
}

static bool resize_is_done(void *context)
{
    bool is_done = true;

    (void)context;
    for (unsigned i = 0; i < load.peers; i++) {
        json_t *shown = client_json(&cluster.peers[i].client, "/v1/namespaces/order");

        is_done &= cluster_number(shown, "replicas") == load.wanted &&
                   cluster_number(shown, "replicas_next") == -1;
        json_decref(shown);
        resize_write();
    }
    return is_done;
}

static void resize_restart(struct peer *peer)
{
    peer_start(peer);
    assert_true(peer_answers(peer));
}

TEST(test_from_three_to_five_to_one)
{
    assert_int_equal(resize_set(0, "/v1/namespaces/order", "{\"conflict\":\"strong\"}"), 201);
    load.peers = 4;
    peer_kill(&cluster.peers[4]);
    while (load.count < 2 * STRONG_KEYS)
        resize_write();
    assert_int_equal(resize_set(0, "/v1/namespaces/order", "{\"replicas\":5}"), 409);
    assert_int_equal(resize_set(0, "/v1/namespaces/_default?force=true", "{\"replicas\":5}") / 100,
                     2);
    load.wanted = 5;
    cluster_await(resize_is_done, NULL, 60, "there are five replicas");
    resize_restart(&cluster.peers[4]);
    cluster_await_full(5);

    assert_int_equal(resize_set(4, "/v1/namespaces/order?force=true", "{\"replicas\":1}"), 200);
    peer_kill(&cluster.peers[4]);
    resize_restart(&cluster.peers[4]);
    load.peers = 5;
    load.wanted = 1;
    cluster_await(resize_is_done, NULL, 60, "there is one replica");
    for (unsigned i = 0; i < STRONG_KEYS; i++)
        resize_write();
    keys_verify();
}

TEST_CLUSTER(5, NULL);
