/* cells_test.c: more peers than fit a cell. They split by themselves, while keys are written, and
 * every peer finds every key, lists all of them, and goes by settings that were made elsewhere.
 *
 * Then some leave until two cells are too small, and merge.
 *
 *   CELLS_PEERS=64 CELLS_KEYS=1000   how many; `make cells`, which merges as well */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define CELL_MAX_SMALL 8u
#define REPLICAS 3u
#define SMALL_PEERS 10u /* of the test that merges */

static unsigned peers, count;

static unsigned number_of(const char *name, unsigned otherwise)
{
    const char *text = getenv(name);

    return text && text[0] ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

static void start(void)
{
    static const char *const extras[] = {
        "--set", "mesh.cell_max=8",       "--set", "cluster.partitions=1024",
        "--set", "storage.engine=memory", "--set", "storage.memory_max=8MiB",
        NULL};

    peer_start_with(cluster_add(), extras);
}

FIXTURE(setup)
{
    peers = number_of("CELLS_PEERS", 12);
    count = number_of("CELLS_KEYS", 200);
    assert_in_range(peers, CELL_MAX_SMALL, CLUSTER_PEERS_MAX);
    cluster_open(0);
    return 0;
}

/* What one peer says of its cell, and how many peers it counts in all cells. */
struct view {
    int64_t alive, bits;
    unsigned all;
    bool is_settled;
};

static struct view view_of(struct peer *peer)
{
    json_t *summary = client_json(&peer->client, "/v1/cluster");
    struct view view = {.alive = cluster_number(summary, "members.alive"),
                        .bits = cluster_number(summary, "cell_bits")};

    view.is_settled = cluster_number(summary, "ready") == 1 &&
                      cluster_number(summary, "partitions.moving") == 0 &&
                      cluster_number(summary, "members.active") == view.alive;
    for (size_t i = 0; i < json_array_size(json_object_get(summary, "cells")); i++)
        view.all +=
            (unsigned)cluster_number(json_array_get(json_object_get(summary, "cells"), i), "alive");
    json_decref(summary);
    return view;
}

/* Each peer is of a cell, and 2^-bits of each, summed over cells, make one cluster: a cell of n
 * peers counts n / n. */
static bool is_parted(void *context)
{
    double whole = 0;
    int64_t alive = 0;

    (void)context;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct view view = view_of(&cluster.peers[i]);

        if (!view.is_settled || view.alive <= 0 || view.bits <= 0 || view.all != cluster.count)
            return false;
        whole += 1.0 / (double)((int64_t)1 << view.bits) / (double)view.alive;
        alive = view.alive > alive ? view.alive : alive;
    }
    return whole > 0.999 && whole < 1.001 && alive < (int64_t)cluster.count;
}

/* The first bit of a peer's id: which cell it is in when there are two. */
static unsigned side_of(struct peer *peer)
{
    json_t *self = client_json(&peer->client, "/v1/self");
    const char *id = json_string_value(json_object_get(self, "id"));
    unsigned side;

    assert_non_null(id);
    side = id[0] >= '8';
    json_decref(self);
    return side;
}

/* Ids are drawn: now and then there are too few on one side for copies on hosts of their own. */
static bool may_split(void)
{
    unsigned sides[2] = {0};

    for (unsigned i = 0; i < cluster.count; i++)
        sides[side_of(&cluster.peers[i])]++;
    return sides[0] > REPLICAS && sides[1] > REPLICAS;
}

/* Walks through all keys as one peer lists them. */
static unsigned listed_by(struct peer *peer)
{
    char after[64] = "", path[192];
    unsigned found = 0;

    for (unsigned pages = 0; pages < 1000; pages++) {
        json_t *page, *items;
        const char *next;

        snprintf(path, sizeof path, "/v1/kv/test?limit=50&timeout=10s%s%s",
                 after[0] ? "&next=" : "", after);
        page = client_json(&peer->client, path);
        items = json_object_get(page, "items");
        found += (unsigned)json_array_size(items);
        next = json_string_value(json_object_get(page, "next"));
        after[0] = 0;
        if (next)
            snprintf(after, sizeof after, "%s", next);
        json_decref(page);
        if (!next)
            break;
    }
    return found;
}

/* Starts peers until they are of several cells, and writes half of the keys meanwhile. */
static void grow(void)
{
    for (unsigned i = 0; i < peers || !may_split(); i++) {
        start();
        assert_true(peer_answers(&cluster.peers[i]));
        for (unsigned k = i * count / peers / 2; k < (i + 1) * count / peers / 2 && k < count; k++)
            (void)keys_put(k, &cluster.peers[k % (i + 1)]); /* while cells split */
    }
    peers = cluster.count;
    cluster_await(is_parted, NULL, 60 + 4 * peers, "all peers are in cells, and nothing moves");
}

TEST_WITH(test_K5_every_key_is_found_from_every_peer, setup, cluster_down)
{
    uint64_t begun = proc_now_ms(), parted;

    grow();
    parted = proc_now_ms();
    for (unsigned k = 0; k < count; k++)
        assert_int_equal(keys_put(k, &cluster.peers[k % peers]) / 100, 2);
    keys_verify();
    for (unsigned i = 0; i < peers; i += 1 + peers / 8)
        assert_int_equal(listed_by(&cluster.peers[i]), count);
    print_message("%u peers parted after %llu ms; %u keys read at each of them in %llu ms\n", peers,
                  (unsigned long long)(parted - begun), count,
                  (unsigned long long)(proc_now_ms() - parted));
}

/* --- merging */

static unsigned running(void)
{
    unsigned sum = 0;

    for (unsigned i = 0; i < cluster.count; i++)
        sum += cluster.peers[i].pid != 0;
    return sum;
}

static bool is_whole(void *context)
{
    (void)context;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct view view = cluster.peers[i].pid ? view_of(&cluster.peers[i]) : (struct view){0};

        if (cluster.peers[i].pid &&
            (!view.is_settled || view.bits != 0 || view.alive != (int64_t)running()))
            return false;
    }
    return true;
}

/* Gives up the dead peer whose name this is, at one of its cell. */
static bool is_forgotten(void *context)
{
    struct peer **pair = context; /* who is dead, and who is asked */
    char path[192];
    struct client_request forget = {.method = "DELETE", .path = path};
    json_t *member;

    (void)snprintf(path, sizeof path, "/v1/members/%s", pair[0]->name);
    member = client_json(&pair[1]->client, path);
    if (!member)
        return false;
    (void)snprintf(path, sizeof path, "/v1/members/%s?confirm=%s",
                   json_string_value(json_object_get(member, "id")),
                   json_string_value(json_object_get(member, "id")));
    json_decref(member);
    return client_ask(&pair[1]->client, &forget).status == 202;
}

/* One cell loses a peer by force and others by leaving, until it has no more hosts than copies. */
TEST_WITH(test_D1_small_cells_merge, setup, cluster_down)
{
    struct client_request leave = {.method = "POST", .path = "/v1/cluster/leave", .body = ""};
    struct peer *side[CLUSTER_PEERS_MAX] = {NULL};
    unsigned sides[2] = {0}, small, left = 0;
    uint64_t begun;

    if (!getenv("CELLS_PEERS"))
        skip(); /* a minute more: `make cells` */
    peers = SMALL_PEERS;
    grow();
    for (unsigned k = 0; k < count; k++)
        assert_int_equal(keys_put(k, &cluster.peers[k % peers]) / 100, 2);
    for (unsigned i = 0; i < peers; i++)
        sides[side_of(&cluster.peers[i])]++;
    small = sides[1] < sides[0];
    for (unsigned i = 0; i < peers; i++)
        if (side_of(&cluster.peers[i]) == small)
            side[left++] = &cluster.peers[i];
    begun = proc_now_ms();
    peer_kill(side[--left]);
    cluster_await(is_forgotten, (struct peer *[]){side[left], side[0]}, 60, "the dead is given up");
    while (left > REPLICAS) {
        struct peer *leaver = side[--left];

        assert_non_null(leaver);
        assert_int_equal(client_ask(&leaver->client, &leave).status, 202);
        client_close(&leaver->client);
        assert_int_equal(proc_wait(leaver->pid, 60000), 0);
        leaver->pid = 0;
    }
    cluster_await(is_whole, NULL, 120, "two cells have merged, and nothing moves");
    print_message("%u of %u peers are one cell again after %llu ms\n", running(), peers,
                  (unsigned long long)(proc_now_ms() - begun));
    keys_verify();
    for (unsigned i = 0; i < cluster.count; i++)
        if (cluster.peers[i].pid)
            assert_int_equal(listed_by(&cluster.peers[i]), count);
}
