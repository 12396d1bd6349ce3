/* session_test.c: what one client says at one peer holds at the others: a session that wanders,
 * writes that are repeated with an Idempotency-Key, and a key that all of them read. */
#include "test.h"
#include "cluster.h"

#define ROUNDS 40u

static struct client_reply ask(unsigned peer, const char *method, const char *path,
                               const char *fields, const char *body)
{
    struct client_request request = {.method = method,
                                     .path = path,
                                     .fields = fields,
                                     .body = body,
                                     .body_size = body ? strlen(body) : 0};

    return client_ask(&cluster.peers[peer % 5].client, &request);
}

/* Writes at one peer and reads at the next, both at a single owner. */
TEST(test_D9_a_session_wanders)
{
    char fields[CLIENT_SESSION_MAX + 40] = "Gossamer-Session: new\r\n", path[64], value[16];

    for (unsigned i = 0; i < ROUNDS; i++) {
        struct client_reply reply;

        (void)snprintf(path, sizeof path, "/v1/kv/app/s/%u?consistency=one", i);
        (void)snprintf(value, sizeof value, "%u", i);
        reply = ask(i, "PUT", path, fields, value);
        assert_int_equal(reply.status / 100, 2);
        assert_true(strlen(reply.session) > 20 && strlen(reply.session) <= 1024);
        (void)snprintf(fields, sizeof fields, "Gossamer-Session: %s\r\n", reply.session);
        reply = ask(i + 1, "GET", path, fields, NULL);
        assert_int_equal(reply.status, 200);
        assert_int_equal(reply.body_size, strlen(value));
        assert_memory_equal(reply.body, value, reply.body_size);
        (void)snprintf(fields, sizeof fields, "Gossamer-Session: %s\r\n", reply.session);
    }
    fields[strlen("Gossamer-Session: ") + 5] ^= 1;
    assert_int_equal(ask(0, "GET", path, fields, NULL).status, 400);
}

TEST(test_a_repeated_write_counts_once)
{
    static const char once[] = "Idempotency-Key: order-17\r\n";
    char etag[CLIENT_ETAG_MAX], location[128];

    (void)snprintf(etag, sizeof etag, "%s", ask(0, "PUT", "/v1/kv/app/i", once, "one").etag);
    assert_int_equal(ask(1, "PUT", "/v1/kv/app/i", NULL, "two").status / 100, 2);
    for (unsigned i = 0; i < 5; i++) {
        assert_string_equal(ask(i, "PUT", "/v1/kv/app/i", once, "one").etag, etag);
        assert_int_equal(ask(i, "PUT", "/v1/kv/app/i", once, "other").status, 409);
    }
    assert_memory_equal(ask(2, "GET", "/v1/kv/app/i", NULL, NULL).body, "two", 3);
    (void)snprintf(location, sizeof location, "%s",
                   ask(3, "POST", "/v1/kv/app", once, "made").location);
    assert_true(location[0] == '/');
    for (unsigned i = 0; i < 5; i++)
        assert_string_equal(ask(i, "POST", "/v1/kv/app", once, "made").location, location);
}

static int64_t copies_read(unsigned peer)
{
    return client_metric(&cluster.peers[peer].client, "gossamer_hot_reads_total{result=\"hit\"}");
}

/* Two of five peers own no copy: one of them answers from what an owner said, until a client of its
 * own writes. */
TEST(test_B10_a_key_that_all_read)
{
    static const char path[] = "/v1/kv/app/hot", one[] = "/v1/kv/app/hot?consistency=one";
    static const char all[] = "/v1/kv/app/hot?consistency=all"; /* whichever owner is asked next */
    struct client_reply reply = {0};
    unsigned peer = 0;
    int64_t copies;

    assert_int_equal(ask(0, "PUT", all, NULL, "old").status / 100, 2);
    for (unsigned i = 0; i < 10000 && copies_read(peer) == 0; i++) {
        peer = i / 50 % 5;
        reply = ask(peer, "GET", one, NULL, NULL);
        assert_int_equal(reply.status, 200);
        assert_memory_equal(reply.body, "old", 3);
    }
    copies = copies_read(peer);
    assert_true(copies > 0 && reply.is_copy);
    assert_false(ask(peer, "GET", path, NULL, NULL).is_copy);
    assert_int_equal(ask(peer, "GET", one, "Cache-Control: no-cache\r\n", NULL).status, 200);
    assert_int_equal(copies_read(peer), copies);
    assert_int_equal(ask(peer, "PUT", all, NULL, "new").status / 100, 2);
    assert_memory_equal(ask(peer, "GET", one, NULL, NULL).body, "new", 3);
}

TEST_CLUSTER(5, NULL);
