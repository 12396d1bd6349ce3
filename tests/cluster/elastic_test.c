/* elastic_test.c: three peers become six and three again while clients write, then one changes its
 * weight: no request fails, nothing acknowledged is lost, former owners are rid of what they own no
 * more, and what moved is hardly more than it had to be. How long writes take meanwhile is measured
 * by tests/bench/elastic.py. */
#include "test.h"
#include "cluster.h"
#include "proc.h"

#define FIRST 3u /* peers that stay */
#define LAST 6u
#define AT_REST 200u
#define BATCH 10u    /* keys written at once, */
#define BATCH_MS 50u /* and how often: what moves must not grow as fast as it is moved */
#define STAGES 8u    /* of write_until, each at most so long: */
#define STAGE_MS 60000u
#define KEYS (AT_REST + STAGES * (STAGE_MS / BATCH_MS + 1) * BATCH)
#define QUIET 3000u /* keys that are there before a newcomer comes */

static unsigned written;

FIXTURE(setup)
{
    written = 0;
    cluster_open(FIRST);
    return 0;
}

/* One more key through a peer that stays; it must succeed. */
static void write_one(void)
{
    assert_true(written < KEYS);
    assert_int_equal(keys_put(written, &cluster.peers[written % FIRST]) / 100, 2);
    written++;
}

/* Writes until every peer sees so many owners and nothing moves. */
static void write_until(unsigned alive)
{
    uint64_t end = proc_now_ms() + STAGE_MS;

    for (bool is_settled = false; !is_settled;) {
        assert_true(proc_now_ms() < end);
        for (unsigned i = 0; i < BATCH; i++)
            write_one();
        proc_pause(BATCH_MS);
        is_settled = true;
        for (unsigned p = 0; p < FIRST; p++) {
            json_t *summary = client_json(&cluster.peers[p].client, "/v1/cluster");

            is_settled &= summary && cluster_number(summary, "members.active") == alive &&
                          cluster_number(summary, "partitions.moving") == 0;
            json_decref(summary);
        }
    }
}

static int64_t rows(void)
{
    int64_t sum = 0;

    for (unsigned i = 0; i < cluster.count; i++)
        if (cluster.peers[i].pid)
            sum += client_metric(&cluster.peers[i].client, "gossamer_keys");
    return sum;
}

/* Three copies of every key, and no fourth anywhere. */
static bool has_three_copies(void *context)
{
    (void)context;
    return rows() == 3 * (int64_t)written;
}

/* The job of this kind, seen through a peer that has no part in it; NULL: there is none. */
static json_t *job_of(const char *id)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "/v1/jobs/%s", id);
    return client_json(&cluster.peers[0].client, path);
}

static void weigh(struct peer *peer, const char *body)
{
    char path[64];
    struct client_request request = {
        .method = "PUT", .path = path, .body = body, .body_size = strlen(body)};

    (void)snprintf(path, sizeof(path), "/v1/members/%s/weight", peer->name);
    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status, 202);
}

static bool is_seen(void *context)
{
    json_t *job = job_of(context);
    bool is_there = job != NULL;

    json_decref(job);
    return is_there;
}

/* K8, and that each row comes once: a newcomer takes its share, from whoever has it. */
TEST_WITH(test_K8_little_is_moved, setup, cluster_down)
{
    struct peer *newcomer;
    int64_t taken, held;

    while (written < QUIET)
        write_one();
    newcomer = cluster_add();
    peer_start(newcomer);
    cluster_await(is_seen, "join-peer-4", 60, "the job of the newcomer is seen");
    cluster_await_full(FIRST + 1);
    taken = client_metric(&newcomer->client, "gossamer_sync_keys_repaired_total");
    held = client_metric(&newcomer->client, "gossamer_keys");
    assert_in_range(held, 1, QUIET * 3 * 12 / (4 * 10)); /* of three copies of each a fourth */
    assert_in_range(taken, held, held + held / 5);
    assert_false(is_seen("join-peer-4"));
}

TEST_WITH(test_D1_three_to_six_to_three, setup, cluster_down)
{
    struct client_request leave = {.method = "POST", .path = "/v1/cluster/leave", .body = ""};

    while (written < AT_REST)
        write_one();
    for (unsigned alive = FIRST + 1; alive <= LAST; alive++) {
        peer_start(cluster_add());
        write_until(alive);
    }
    cluster_await(has_three_copies, NULL, 60, "former owners have dropped their rows");
    for (unsigned alive = LAST - 1; alive >= FIRST; alive--) {
        struct peer *leaver = &cluster.peers[alive];

        assert_int_equal(client_ask(&leaver->client, &leave).status, 202);
        client_close(&leaver->client);
        write_until(alive);
        assert_int_equal(proc_wait(leaver->pid, 60000), 0);
        leaver->pid = 0;
    }
    weigh(&cluster.peers[1], "{\"weight\":0}");
    write_until(FIRST);
    weigh(&cluster.peers[1], "{\"weight\":1}");
    write_until(FIRST);
    keys_verify();
    cluster_await(has_three_copies, NULL, 60, "three copies of every key");
}
