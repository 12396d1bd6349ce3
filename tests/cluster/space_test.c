/* space_test.c: three peers with settings of namespaces: what one is told holds at all and after a
 * restart, values get their life from it and end at all of them, and walks through a listing are
 * whole while a fourth peer joins. */
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define WALK_KEYS 60u
#define PAGE "13"

static unsigned settings_put(struct peer *peer, const char *path, const char *body)
{
    const struct client_request request = {.method = "PUT",
                                           .path = path,
                                           .fields = "Content-Type: application/json\r\n",
                                           .body = body,
                                           .body_size = strlen(body)};

    return client_ask(&peer->client, &request).status;
}

static bool has_settings(void *context)
{
    json_t *json = client_json(&((struct peer *)context)->client, "/v1/namespaces/brief");
    const char *ttl = json_string_value(json_object_get(json, "ttl"));
    bool is_there = ttl && strcmp(ttl, "2s") == 0;

    json_decref(json);
    return is_there;
}

static bool is_gone(void *context)
{
    return client_get(&((struct peer *)context)->client, "/v1/kv/brief/k").status == 404;
}

TEST(test_N1_T1_settings_hold_everywhere)
{
    assert_int_equal(settings_put(&cluster.peers[0], "/v1/namespaces/brief", "{\"ttl\":\"2s\"}"),
                     201);
    for (unsigned i = 0; i < 3; i++)
        cluster_await(has_settings, &cluster.peers[i], 10, "the settings are known");
    assert_int_equal(client_put(&cluster.peers[1].client, "/v1/kv/brief/k", "v", NULL).status, 201);
    assert_int_equal(client_get(&cluster.peers[2].client, "/v1/kv/brief/k").status, 200);
    for (unsigned i = 0; i < 3; i++)
        cluster_await(is_gone, &cluster.peers[i], 10, "the value has expired");
    peer_kill(&cluster.peers[2]);
    peer_start(&cluster.peers[2]);
    assert_true(peer_answers(&cluster.peers[2]));
    cluster_await(has_settings, &cluster.peers[2], 10, "the settings are kept");
    cluster_await_full(3);
}

/* One walk, each page at another peer; a refused page is asked for again. */
static unsigned walk(unsigned first)
{
    char path[400] = "/v1/kv/walk?limit=" PAGE, wanted[16];
    unsigned seen = 0, tries = 0;

    for (unsigned page = first; tries < 200; page++) {
        json_t *json = client_json(&cluster.peers[page % 3].client, path), *item;
        const char *next = json_string_value(json_object_get(json, "next"));
        size_t at;

        json_array_foreach (json_object_get(json, "items"), at, item) {
            (void)snprintf(wanted, sizeof(wanted), "k%02u", seen++);
            assert_string_equal(json_string_value(json_object_get(item, "key")), wanted);
        }
        if (next)
            (void)snprintf(path, sizeof(path), "/v1/kv/walk?limit=" PAGE "&next=%s", next);
        if (json && !next) {
            json_decref(json);
            return seen;
        }
        tries += json == NULL;
        json_decref(json);
    }
    return 0;
}

TEST(test_N3_walks_while_a_peer_joins)
{
    char path[64];
    struct peer *fourth;

    for (unsigned i = 0; i < WALK_KEYS; i++) {
        (void)snprintf(path, sizeof(path), "/v1/kv/walk/k%02u", i);
        assert_int_equal(client_put(&cluster.peers[i % 3].client, path, "v", NULL).status, 201);
    }
    fourth = cluster_add();
    peer_start(fourth);
    for (unsigned i = 0; i < 60; i++)
        assert_int_equal(walk(i), WALK_KEYS);
    cluster_await_full(4);
    assert_int_equal(walk(0), WALK_KEYS);
}

TEST_CLUSTER(3, NULL);
