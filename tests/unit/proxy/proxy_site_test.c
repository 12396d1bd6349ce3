/* proxy_site_test.c: requests for a site at the cache, and as the front end receives them. */
#include "proxy_cache_world.h"

#define NO_CACHE "Cache-Control: no-cache\r\n"

static void deploy(const char *id)
{
    static uint64_t stamp;
    uint8_t record[256];
    struct writer out = writer_over(record, sizeof record);

    route_write(&(struct route){.service = slice_text(SITE_SERVICE),
                                .host = slice_text("a"),
                                .path = slice_text("/"),
                                .deployment = slice_text(id),
                                .cache = CACHE_SIZE},
                &out);
    assert_int_equal(catalog_take(catalog, &(struct message_service){.home = ROUTE_HOME,
                                                                     .id = slice_text("site"),
                                                                     .stamp = ++stamp,
                                                                     .record = writer_done(&out)}),
                     STATUS_OK);
}

TEST_ANEW(test_responses_are_cached_until_the_next_deployment)
{
    struct proxy_visit late = {0};

    deploy("0000000000000001");
    fetch("GET /", "", NO_CACHE, "one");
    now += INSTANT_S(1000000);
    assert_string_equal(cached("GET /", NO_CACHE "Cookie: a=b\r\n"), "one");
    assert_string_equal(cached("POST /", ""), "");
    proxy_rate_hear(proxy, &(struct spent){.name = ROUTE_CACHE_ALL}, now); /* a peer has died */
    assert_string_equal(cached("GET /", ""), "one");
    assert_int_equal(enter(&late, "GET /late", ""), PROXY_CACHE_ASK);
    deploy("0000000000000002");
    assert_string_equal(cached("GET /", ""), "");
    assert_false(answer(&late, "200 OK", ""));
    proxy_cache_take(&late, (const uint8_t *)"one", 3);
    proxy_cache_leave(&late, true, NULL);
    assert_string_equal(cached("GET /late", ""), "");
}

TEST_ANEW(test_the_front_end_gets_the_deployment_and_few_headers)
{
    uint8_t buffer[PROXY_SITE_TARGET_MAX];
    struct writer target = writer_over(buffer, sizeof buffer);
    struct proxy_head head;

    deploy("0000000000000001");
    assert_true(proxy_refresh(proxy, now));
    assert_int_equal(proxy_request_read(&head, slice_text("GET /x HTTP/1.1\r\nHost: b\r\n\r\n")),
                     STATUS_OK);
    assert_false(proxy_site_rewrite(proxy, &head, &target));
    assert_int_equal(
        proxy_request_read(&head, slice_text("GET /x?y HTTP/1.1\r\nHost: A.:80\r\nCookie: a=b\r\n"
                                             "Range: bytes=1-\r\nTraceparent: 0\r\n\r\n")),
        STATUS_OK);
    assert_true(proxy_site_rewrite(proxy, &head, &target));
    assert_true(slice_equal(head.target, slice_text("/a/0000000000000001/x?y")));
    assert_int_equal(head.count, 1);
}
