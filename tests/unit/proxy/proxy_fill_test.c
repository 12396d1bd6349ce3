/* proxy_fill_test.c: what instances say of answers that are kept, or do not say. */
#include "proxy_cache_world.h"

static const char *lines_of(const struct proxy_visit *visit)
{
    static char text[256];
    struct writer out = writer_over(text, sizeof text - 1);

    proxy_cache_lines(visit, now, &out);
    text[out.size] = 0;
    return text;
}

/* Section 4.3. */
TEST_ANEW(test_an_instance_says_that_it_still_holds)
{
    struct proxy_visit visit = {0};
    struct proxy_head head, told;
    char text[256], request[] = "GET / HTTP/1.1\r\nHost: a\r\nIf-None-Match: \"x\"\r\n\r\n";
    struct writer lines = writer_over(text, sizeof text - 1);

    fetch("GET /", "", MAX_AGE TAG "X: old\r\nY: old\r\n", "page");
    now += INSTANT_S(70);
    assert_int_equal(enter(&visit, "GET /", "If-None-Match: \"x\"\r\n"), PROXY_CACHE_ASK);
    assert_int_equal(proxy_request_read(&head, slice_text(request)), STATUS_OK);
    proxy_cache_ask(&visit, &head, &lines);
    text[lines.size] = 0;
    assert_string_equal(text, "If-None-Match: \"one\"\r\n");
    assert_null(proxy_field_find(&head, slice_text("if-none-match")).data);
    assert_true(answer(&visit, "304 Not Modified",
                       "ETag: W/\"one\"\r\nX: new\r\nCache-Control: max-age=9\r\n"));
    assert_string_equal(lines_of(&visit),
                        "Age: 0\r\nCache-Status: gossamer; fwd=stale; fwd-status=304; ttl=9\r\n");
    proxy_cache_tell(&visit, &told);
    assert_true(slice_equal(proxy_field_find(&told, slice_text("x")), slice_text("new")));
    assert_true(slice_equal(proxy_field_find(&told, slice_text("y")), slice_text("old")));
    assert_int_equal(told.status, 200);
    proxy_cache_leave(&visit, true, NULL);
    now += INSTANT_S(8);
    assert_string_equal(cached("GET /", ""), "page");
    now += INSTANT_S(1);
    assert_int_equal(enter(&visit, "GET /", ""), PROXY_CACHE_ASK);
    assert_true(answer(&visit, "304 Not Modified", MAX_AGE "ETag: \"two\"\r\n"));
    proxy_cache_leave(&visit, true, NULL);
    assert_string_equal(cached("GET /", ""), ""); /* it spoke of another one: 4.3.4 */
}

/* Section 4.3.4: who asked gets the fields, though the answer is kept no longer. */
TEST_ANEW(test_what_a_304_says_reaches_the_client)
{
    static const char *const fields[] = {"Set-Cookie: a=b\r\n", "Cache-Control: private\r\n"};

    for (unsigned i = 0; i < 2; i++) {
        struct proxy_visit visit = {0}, other = {0};
        struct proxy_head told;

        fetch("GET /", "", MAX_AGE, "page");
        now += INSTANT_S(61);
        assert_int_equal(enter(&visit, "GET /", ""), PROXY_CACHE_ASK);
        other.is_alone = true;
        assert_int_equal(enter(&other, "GET /", ""), PROXY_CACHE_ASK);
        assert_true(answer(&visit, "304 Not Modified", fields[i]));
        proxy_cache_tell(&visit, &told);
        assert_int_equal(told.status, 200);
        assert_non_null(memmem(told.text, told.size, fields[i], strlen(fields[i])));
        assert_true(proxy_cache_saves(&other, now)); /* another client does not get them */
        proxy_cache_tell(&other, &told);
        assert_null(memmem(told.text, told.size, fields[i], strlen(fields[i])));
        proxy_cache_leave(&visit, true, NULL);
        proxy_cache_leave(&other, true, NULL);
        assert_string_equal(cached("GET /", ""), "");
    }
}

/* Section 4.4. */
TEST_ANEW(test_a_change_takes_what_was_there_away)
{
    struct proxy_visit change = {0}, read = {0};

    fetch("GET /", "", MAX_AGE, "old");
    assert_int_equal(enter(&change, "POST /", ""), PROXY_CACHE_ASK);
    assert_false(answer(&change, "500 Oops", ""));
    assert_string_equal(cached("GET /", ""), "old");
    assert_int_equal(enter(&read, "GET /", "Cache-Control: no-cache\r\n"), PROXY_CACHE_ASK);
    assert_false(answer(&read, "200 OK", MAX_AGE));
    assert_false(answer(&change, "204 No Content", ""));
    assert_string_equal(cached("GET /", ""), "");
    proxy_cache_leave(&read, true, NULL); /* it was asked for before the change */
    assert_string_equal(cached("GET /", ""), "");
    proxy_cache_leave(&change, true, NULL);
}

TEST_ANEW(test_what_was_asked_for_before_a_change_is_not_kept)
{
    struct proxy_visit old = {0}, change = {0}, fresh = {0}, late = {0};

    assert_int_equal(enter(&old, "GET /", ""), PROXY_CACHE_ASK);
    assert_int_equal(enter(&change, "PUT /", ""), PROXY_CACHE_ASK);
    assert_false(answer(&change, "204 No Content", ""));
    proxy_cache_leave(&change, true, NULL);
    assert_int_equal(enter(&fresh, "GET /", ""),
                     PROXY_CACHE_ASK); /* it does not join the old one */
    assert_false(answer(&old, "200 OK", MAX_AGE));
    proxy_cache_take(&old, (const uint8_t *)"old", 3);
    proxy_cache_leave(&old, true, NULL);
    assert_int_equal(enter(&late, "GET /", ""), PROXY_CACHE_WAIT);
    assert_false(answer(&fresh, "200 OK", MAX_AGE));
    proxy_cache_take(&fresh, (const uint8_t *)"new", 3);
    proxy_cache_leave(&fresh, true, NULL);
    proxy_cache_leave(&late, true, NULL);
    assert_string_equal(cached("GET /", ""), "new");
}

/* Section 4.2.4, and RFC 5861 section 4. */
TEST_ANEW(test_an_old_answer_is_better_than_none)
{
    struct proxy_visit visit = {0};

    fetch("GET /a", "", MAX_AGE, "page");
    fetch("GET /b", "", "Cache-Control: max-age=60, must-revalidate\r\n", "page");
    fetch("GET /c", "", "Cache-Control: max-age=60, stale-if-error=60\r\n", "page");
    now += INSTANT_S(100);
    for (unsigned i = 0; i < 3; i++) {
        const char *const lines[] = {"GET /a", "GET /b", "GET /c"};

        assert_int_equal(enter(&visit, lines[i], ""), PROXY_CACHE_ASK);
        assert_int_equal(answer(&visit, "503 Busy", ""), i == 2);
        if (i < 2)
            assert_int_equal(proxy_cache_saves(&visit, now), i == 0);
        if (i == 0)
            assert_string_equal(lines_of(&visit),
                                "Age: 100\r\nCache-Status: gossamer; hit; ttl=-40\r\n");
        proxy_cache_leave(&visit, true, NULL);
    }
    now += INSTANT_S(20);
    assert_int_equal(enter(&visit, "GET /c", ""), PROXY_CACHE_ASK);
    assert_false(proxy_cache_saves(&visit, now));
    proxy_cache_leave(&visit, true, NULL);
}

/* Returns the If-None-Match that the instance receives for a client that has sent "mine". */
static const char *forwarded(struct proxy_visit *visit, const char *fields)
{
    static char text[256];
    struct writer lines = writer_over(text, sizeof text - 1);
    struct proxy_head head;

    assert_int_equal(enter(visit, "GET /", fields), PROXY_CACHE_ASK);
    assert_int_equal(
        proxy_request_read(
            &head, slice_text("GET / HTTP/1.1\r\nHost: a\r\nIf-None-Match: \"mine\"\r\n\r\n")),
        STATUS_OK);
    proxy_cache_ask(visit, &head, &lines);
    write_slice(&lines, proxy_field_find(&head, slice_text("if-none-match")));
    text[lines.size] = 0;
    return text;
}

TEST_ANEW(test_conditions_for_a_private_response_are_forwarded)
{
    struct proxy_visit visit = {0};

    for (unsigned i = 0; i < 4; i++) {
        assert_string_equal(forwarded(&visit, i % 2 ? "Cookie: a=b\r\n" : ""), "\"mine\"");
        assert_false(answer(&visit, "304 Not Modified", "Cache-Control: private, max-age=9\r\n"));
        proxy_cache_leave(&visit, true, NULL);
        now += INSTANT_S(100);
    }
}

TEST_ANEW(test_conditional_requests_alone_still_fill_the_cache)
{
    struct proxy_visit visit = {0}, waiter = {0};

    assert_string_equal(forwarded(&visit, ""), "\"mine\"");
    assert_false(answer(&visit, "304 Not Modified", MAX_AGE));
    proxy_cache_leave(&visit, true, NULL);
    assert_string_equal(forwarded(&visit, "Cookie: a=b\r\n"), "\"mine\""); /* not for the cache */
    proxy_cache_leave(&visit, false, NULL);
    assert_string_equal(forwarded(&visit, ""), "");
    assert_int_equal(enter(&waiter, "GET /", ""), PROXY_CACHE_WAIT);
    assert_false(answer(&visit, "200 OK", MAX_AGE));
    proxy_cache_take(&visit, (const uint8_t *)"page", 4);
    proxy_cache_leave(&visit, true, NULL);
    proxy_cache_leave(&waiter, false, NULL);
    assert_string_equal(cached("GET /", ""), "page");
}

TEST_ANEW(test_no_cache_is_revalidated_each_time)
{
    struct proxy_visit visit = {0};

    fetch("GET /", "", "Cache-Control: no-cache\r\n" TAG, "page");
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(forwarded(&visit, "Cache-Control: max-stale\r\n"),
                            "If-None-Match: \"one\"\r\n");
        assert_false(proxy_cache_saves(&visit, now));
        assert_true(answer(&visit, "304 Not Modified", TAG));
        assert_true(slice_equal(proxy_cache_body(&visit), slice_text("page")));
        proxy_cache_leave(&visit, true, NULL);
    }
}
