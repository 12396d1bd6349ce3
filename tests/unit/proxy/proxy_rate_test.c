/* proxy_rate_test.c: how much a client gets, also of several peers. */
#include "test.h"

#include "proxy_private.h"

#define PEERS 5u
#define RATE 100u /* a second */

static struct catalog *catalog;
static struct proxy *peers[PEERS];
static uint64_t stamp;
static struct bucket home[BUCKETS]; /* the peer that has the bucket of all (node_spent.c) */

static void lead(uint32_t burst)
{
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof record);

    route_write(&(struct route){.service = slice_text("web"),
                                .path = slice_text("/"),
                                .rate = RATE * 60,
                                .burst = burst},
                &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = ROUTE_HOME,
                                                                     .id = slice_text("all"),
                                                                     .stamp = ++stamp,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
}

FIXTURE(setup)
{
    catalog = catalog_new();
    for (unsigned i = 1; i <= PEERS; i++)
        assert_true(catalog_meet(catalog, &(struct catalog_peer){.id8 = i, .is_alive = true}));
    lead(RATE);
    for (unsigned i = 0; i < PEERS; i++)
        peers[i] = proxy_new(catalog, (const uint8_t[HASH_SEED_SIZE]){(uint8_t)i});
    memset(home, 0, sizeof home);
    return 0;
}

FIXTURE(teardown)
{
    for (unsigned i = 0; i < PEERS; i++)
        proxy_delete(peers[i]);
    catalog_delete(catalog);
    return 0;
}

/* 0: it may go on; else seconds until it may. */
static uint32_t early(unsigned peer, const char *client, const char *fields, instant now)
{
    struct proxy_head head;
    char text[256];
    uint32_t seconds = 0;
    struct proxy_ask ask = {
        .head = &head, .client = slice_text(client), .is_trusted = *fields != 0, .now = now};

    (void)snprintf(text, sizeof text, "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n", fields);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    return proxy_rate_admits(peers[peer], &ask, &seconds) ? 0 : seconds;
}

TEST_ANEW(test_a_client_gets_its_rate)
{
    unsigned got = 0;

    for (unsigned ms = 0; ms < 10000; ms++)
        got += early(0, "10.0.0.1", "", INSTANT_MS(ms)) == 0;
    assert_in_range(got, 11 * RATE - 5, 11 * RATE + 1); /* ten seconds, and what it had at once */
    while (early(0, "10.0.0.1", "", INSTANT_S(10)) == 0)
        got++;
    assert_in_range(got, 11 * RATE - 5, 11 * RATE + 1);
    assert_int_equal(early(0, "10.0.0.2", "", INSTANT_S(10)), 0);
}

TEST_ANEW(test_who_the_client_is)
{
    for (unsigned i = 0; i < RATE; i++) {
        assert_int_equal(early(0, "2001:db8::1", "", 0), 0);
        assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: 1.1.1.1, 10.0.0.1\r\n", 0), 0);
    }
    assert_int_equal(early(0, "2001:db8::2", "", 0), 1); /* of the same network */
    assert_int_equal(early(0, "2001:db8:0:1::1", "", 0), 0);
    assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: 10.0.0.1\r\n", 0), 1);
    assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: 1.1.1.1\r\n", 0), 0);
    assert_int_equal(early(0, "10.0.0.1", "", 0), 1);
    assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: 10.0.0.1:5678\r\n", 0), 1);
    assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: ::ffff:10.0.0.1\r\n", 0), 1);
    assert_int_equal(early(0, "10.0.0.9", "X-Forwarded-For: [2001:db8::3]:5678\r\n", 0), 1);
}

/* What the peers tell each other each quarter of a second. */
static void tell(instant now)
{
    struct spent rows[PROXY_SPENT_MAX];

    for (unsigned i = 0; i < PEERS; i++)
        for (unsigned k = 0, count = proxy_rate_tell(peers[i], rows); k < count; k++) {
            struct bucket *bucket = bucket_of(home, rows[k].name, rows[k].rate, now);

            rows[k].level = bucket_level(bucket, now) + (uint64_t)rows[k].requests * BUCKET_REQUEST;
            bucket_set(bucket, rows[k].level, now);
            proxy_rate_hear(peers[i], &rows[k], now);
        }
}

TEST_ANEW(test_five_peers_give_what_one_would)
{
    unsigned got = 0, first = 0;

    for (unsigned ms = 0; ms < 60000; ms++) {
        for (unsigned i = 0; i < PEERS; i++)
            got += early(i, "10.0.0.1", "", INSTANT_MS(ms)) == 0;
        if (ms % 250 == 249)
            tell(INSTANT_MS(ms));
        first = ms < 1000 ? got : first;
    }
    assert_in_range(first, RATE, 7 * RATE);
    assert_in_range(got, 50 * RATE, 72 * RATE);
}

TEST_ANEW(test_who_stays_below_the_rate_is_never_refused)
{
    static const uint32_t bursts[] = {1, 5, 20};

    for (unsigned i = 0; i < 3; i++) {
        instant now = INSTANT_S(100 * (i + 1));

        lead(bursts[i]);
        for (unsigned k = 0; k < 2000; k++, now += INSTANT_MS(10)) {
            assert_int_equal(early(0, "10.0.0.1", "", now), 0);
            if (k % 25 == 24)
                tell(now);
        }
        for (unsigned k = 0; k < bursts[i]; k++) /* and what it may have at once it has still */
            assert_int_equal(early(0, "10.0.0.1", "", now), 0);
        assert_int_equal(early(0, "10.0.0.1", "", now), 1);
    }
}
