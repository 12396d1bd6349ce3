/* proxy_background_test.c: stale-while-revalidate (RFC 5861 section 3). */
#include "proxy_cache_world.h"

#define STALE_WHILE "Cache-Control: max-age=10, stale-while-revalidate=20\r\n" TAG

/* Expects a hit, and starts the background request if the cache wants one. */
static bool starts(struct proxy_visit *background, const char *fields)
{
    struct proxy_visit visit = {0};
    bool is_wanted;

    assert_int_equal(enter(&visit, "GET /", fields), PROXY_CACHE_HIT);
    is_wanted = visit.wants_background;
    if (is_wanted) {
        proxy_cache_background_begin(&visit, now, background);
        assert_int_equal(enter(background, "GET /", fields), PROXY_CACHE_ASK);
    }
    proxy_cache_leave(&visit, true, NULL);
    return is_wanted;
}

static void make_stale(struct proxy_visit *background)
{
    fetch("GET /", "", STALE_WHILE, "old");
    assert_false(starts(background, ""));
    now += INSTANT_S(10);
    assert_true(starts(background, ""));
}

TEST_ANEW(test_the_stale_response_is_served_until_the_new_one_is_complete)
{
    struct proxy_visit background, other;

    make_stale(&background);
    now += INSTANT_S(5);
    assert_false(starts(&other, ""));
    assert_false(answer(&background, "200 OK", STALE_WHILE));
    proxy_cache_take(&background, (const uint8_t *)"new", 3);
    assert_string_equal(cached("GET /", ""), "old");
    proxy_cache_leave(&background, true, NULL);
    assert_string_equal(cached("GET /", ""), "new");
    assert_false(starts(&other, ""));
}

TEST_ANEW(test_a_304_makes_it_fresh)
{
    struct proxy_visit background;

    make_stale(&background);
    assert_true(answer(&background, "304 Not Modified", TAG));
    proxy_cache_leave(&background, true, NULL);
    now += INSTANT_S(9);
    assert_false(starts(&background, ""));
}

TEST_ANEW(test_a_failure_is_retried_after_a_second)
{
    struct proxy_visit background;

    make_stale(&background);
    assert_false(answer(&background, "503 Busy", ""));
    proxy_cache_leave(&background, true, NULL);
    assert_false(starts(&background, ""));
    now += INSTANT_S(1);
    assert_true(starts(&background, ""));
    assert_false(answer(&background, "200 OK", STALE_WHILE));
    proxy_cache_leave(&background, false, NULL); /* truncated */
    assert_string_equal(cached("GET /", ""), "old");
}

TEST_ANEW(test_after_the_window_clients_wait_for_the_background_request)
{
    struct proxy_visit background, late = {0};

    make_stale(&background);
    now += INSTANT_S(20);
    assert_int_equal(enter(&late, "GET /", ""), PROXY_CACHE_WAIT);
    proxy_cache_leave(&background, false, NULL);
    assert_int_equal(enter(&late, "GET /", ""), PROXY_CACHE_ASK);
    proxy_cache_leave(&late, false, NULL);
}

TEST_ANEW(test_a_private_response_or_a_write_ends_the_stale_one)
{
    struct proxy_visit background;

    make_stale(&background);
    assert_false(answer(&background, "200 OK", "Cache-Control: private\r\n"));
    assert_false(proxy_cache_is_filling(&background));
    proxy_cache_leave(&background, false, NULL);
    assert_string_equal(cached("GET /", ""), "");
    make_stale(&background);
    fetch("PUT /", "", "", "");
    assert_false(answer(&background, "200 OK", STALE_WHILE));
    proxy_cache_take(&background, (const uint8_t *)"old", 3);
    proxy_cache_leave(&background, true, NULL);
    assert_string_equal(cached("GET /", ""), "");
}

TEST_ANEW(test_each_variant_has_its_own_background_request)
{
    struct proxy_visit first, second;

    fetch("GET /", "X: 1\r\n", STALE_WHILE "Vary: X\r\n", "1");
    fetch("GET /", "X: 2\r\n", STALE_WHILE "Vary: X\r\n", "2");
    now += INSTANT_S(10);
    assert_true(starts(&first, "X: 1\r\n"));
    assert_true(starts(&second, "X: 2\r\n"));
    proxy_cache_leave(&first, false, NULL);
    proxy_cache_leave(&second, false, NULL);
}

TEST_ANEW(test_what_forbids_a_stale_response)
{
    fetch("GET /a", "", STALE_WHILE, "a");
    fetch("GET /b", "", STALE_WHILE "Cache-Control: must-revalidate\r\n", "b");
    fetch("GET /c", "", STALE_WHILE "Cache-Control: no-cache\r\n", "c");
    fetch("GET /d", "", STALE_WHILE "Cache-Control: s-maxage=10\r\n", "d");
    now += INSTANT_S(10);
    assert_string_equal(cached("GET /a", "Cache-Control: no-cache\r\n"), "");
    assert_string_equal(cached("GET /a", "Cache-Control: max-age=99\r\n"), "");
    assert_string_equal(cached("GET /a", ""), "a");
    assert_string_equal(cached("GET /b", ""), "");
    assert_string_equal(cached("GET /c", ""), "");
    assert_string_equal(cached("GET /d", ""), "d");
}

TEST(test_the_background_request_asks_for_the_whole_response)
{
    static const char request[] = "HEAD http://b/x?y HTTP/1.0\r\nHost: a\r\nRange: bytes=0-1\r\n"
                                  "If-Range: \"one\"\r\nAccept: a/b\r\n\r\n";
    char text[256] = "";
    struct writer out = writer_over(text, sizeof text - 1);
    struct proxy_head head;

    assert_int_equal(proxy_request_read(&head, slice_text(request)), STATUS_OK);
    assert_true(proxy_cache_background_write(&head, &out));
    assert_string_equal(text, "GET /x?y HTTP/1.1\r\nHost: b\r\nAccept: a/b\r\n\r\n");
}
