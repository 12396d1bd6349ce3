/* proxy_terms_test.c: the rules of RFC 9111, one after the other. */
#include "test.h"

#include "proxy_private.h"

#define NOW_MS 784111777000u /* Sun, 06 Nov 1994 08:49:37 GMT */

static struct proxy_terms terms_of(const char *status, const char *fields, uint8_t shown)
{
    struct proxy_head head;
    char text[512];

    (void)snprintf(text, sizeof text, "HTTP/1.1 %s\r\n%s\r\n", status, fields);
    assert_int_equal(proxy_answer_read(&head, slice_text(text)), STATUS_OK);
    return proxy_terms_of(&head, shown, NOW_MS);
}

TEST(test_what_is_kept)
{
    static const struct {
        const char *status, *fields;
        bool is_kept;
    } rows[] = {
        {"200 OK", "Cache-Control: max-age=60\r\n", true},
        {"404 Not Found", "Cache-Control: max-age=60\r\n", true},
        {"200 OK", "", false}, /* 4.2.2: a guess is allowed, and not made */
        {"200 OK", "Last-Modified: Sun, 06 Nov 1994 08:49:37 GMT\r\n", false},
        {"206 Partial Content", "Cache-Control: max-age=60\r\n", false}, /* 3.3 */
        {"500 Oops", "Cache-Control: max-age=60\r\n", false},
        {"200 OK", "Cache-Control: max-age=60, no-store\r\n", false},                 /* 5.2.2.5 */
        {"200 OK", "Cache-Control: max-age=60\r\nCache-Control: PRIVATE\r\n", false}, /* 5.2.2.7 */
        {"200 OK", "Cache-Control: private=\"x, y\", max-age=60\r\n", false},
        {"200 OK", "Cache-Control: x=\"private\", max-age=60\r\n", true},
        {"200 OK", "Cache-Control: x=\"a, private\", max-age=60\r\n", true},
        {"200 OK", "Cache-Control: public, max-age=60\r\nSet-Cookie: a=b\r\n", false},
        {"200 OK", "Cache-Control: max-age=60\r\nVary: *\r\n", false}, /* 4.1 */
        {"200 OK", "Cache-Control: max-age=60\r\nVary: Accept, X-Forwarded-For\r\n", false},
        {"200 OK", "Cache-Control: max-age=60\r\nVary: Accept\r\n", true},
        {"200 OK", "Cache-Control: max-age=0\r\nETag: \"a\"\r\n", true},
        {"200 OK", "Cache-Control: max-age=0\r\n", false},
        {"200 OK", "Cache-Control: max-age=0, stale-while-revalidate=9\r\n", true},
        {"200 OK", "Cache-Control: no-cache\r\nETag: \"a\"\r\n", true},
        {"200 OK", "Cache-Control: no-cache\r\nLast-Modified: x\r\n", true},
        {"200 OK", "Cache-Control: no-cache\r\n", false},
        {"200 OK", "Cache-Control: no-cache, private\r\nETag: \"a\"\r\n", false},
        {"200 OK", "Cache-Control: public, no-cache, max-age=9\r\nETag: \"a\"\r\n", true},
        {"200 OK", "Cache-Control: public, no-cache, max-age=9\r\n", false}, /* 5.2.2.4 */
    };

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (terms_of(rows[i].status, rows[i].fields, 0).is_kept != rows[i].is_kept)
            fail_msg("%s, %s", rows[i].status, rows[i].fields);
}

/* Section 3.5, and the same of cookies. */
TEST(test_who_shows_who_he_is)
{
    static const struct {
        const char *fields;
        bool by_password, by_cookie;
    } rows[] = {{"Cache-Control: max-age=60\r\n", false, false},
                {"Cache-Control: max-age=60, public\r\n", true, true},
                {"Cache-Control: s-maxage=60\r\n", true, true},
                {"Cache-Control: max-age=60\r\nVary: cookie\r\n", false, true}};

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct proxy_terms terms = terms_of("200 OK", rows[i].fields, 0);

        assert_true(terms.is_kept && proxy_is_for(&terms, 0));
        assert_int_equal(proxy_is_for(&terms, SHOWN_PASSWORD), rows[i].by_password);
        assert_int_equal(proxy_is_for(&terms, SHOWN_COOKIE), rows[i].by_cookie);
        assert_int_equal(terms_of("200 OK", rows[i].fields, SHOWN_PASSWORD).is_kept,
                         rows[i].by_password);
    }
}

/* Section 4.2.1: the first of these that is there. */
TEST(test_how_long)
{
    static const struct {
        const char *fields;
        uint32_t lifetime;
    } rows[] = {
        {"Cache-Control: max-age=60, s-maxage=7\r\nExpires: 0\r\n", 7},
        {"Cache-Control: max-age=60\r\nExpires: Sun, 06 Nov 1994 08:49:47 GMT\r\n", 60},
        {"Cache-Control: max-age=\"60\"\r\n", 60},
        {"Cache-Control: max-age=5, max-age=60\r\n", 5},
        {"Cache-Control: max-age=99999999999999999999\r\n", 2147483648u}, /* 1.2.2 */
        {"Cache-Control: max-age=1x\r\n", 0},
        {"Expires: Sun, 06 Nov 1994 08:49:47 GMT\r\n", 10},
        {"Expires: Sun, 06 Nov 1994 08:49:47 GMT\r\nDate: Sun, 06 Nov 1994 08:49:40 GMT\r\n", 7},
        {"Expires: Sun, 06 Nov 1994 08:49:27 GMT\r\n", 0},
        {"Expires: 0\r\n", 0}, /* 5.3 */
    };

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (terms_of("200 OK", rows[i].fields, 0).lifetime != rows[i].lifetime)
            fail_msg("%s: %u", rows[i].fields, terms_of("200 OK", rows[i].fields, 0).lifetime);
    assert_int_equal(terms_of("200 OK", "Age: 12, 5\r\n", 0).age, 12); /* 5.1 */
    assert_int_equal(terms_of("200 OK", "Age: old\r\n", 0).age, 0);
}

TEST(test_when_it_is_old)
{
    assert_false(terms_of("200 OK", "Cache-Control: max-age=1\r\n", 0).is_strict);
    assert_true(terms_of("200 OK", "Cache-Control: must-revalidate\r\n", 0).is_strict);
    assert_true(terms_of("200 OK", "Cache-Control: proxy-revalidate\r\n", 0).is_strict);
    assert_true(terms_of("200 OK", "Cache-Control: s-maxage=1\r\n", 0).is_strict); /* 5.2.2.10 */
    assert_int_equal(terms_of("200 OK", "Cache-Control: stale-if-error=9\r\n", 0).stale_error, 9);
}

TEST(test_a_response_that_is_never_fresh_is_not_served_unchecked)
{
    static const char no_cache[] = "Cache-Control: no-cache\r\nETag: \"a\"\r\n";

    assert_true(terms_of("200 OK", "Cache-Control: max-age=0\r\nETag: \"a\"\r\n", 0).is_strict);
    assert_false(terms_of("200 OK", no_cache, SHOWN_COOKIE).is_kept);
    assert_false(terms_of("200 OK", no_cache, SHOWN_PASSWORD).is_kept);
}

/* RFC 9213. Cache-Control alone gives 60 seconds; -1 means that the response is not stored. */
TEST(test_cdn_cache_control)
{
    static const struct {
        const char *value;
        int lifetime;
    } rows[] = {{"max-age=7", 7},
                {"max-age=600", 600},
                {"max-age=5, max-age=7", 7},
                {"max-age=5\r\nCDN-Cache-Control: s-maxage=7", 7},
                {"a, b=(1 \"x,\\\"\";p :eA==:);q=?0 ,\tc=-1.5, d=T/x, max-age=7;e", 7},
                {"no-store=?0, max-age=7", 7},
                {"max-age=0", -1},
                {"private", -1},
                {"private=\"x\", max-age=7", -1},
                {"no-store", -1},
                {"no-cache", -1},
                {"unknown", -1}, /* it still replaces Cache-Control and Expires */
                {"", 60},
                {"max-age=7, &", 60},
                {"max-age=7,", 60},
                {"max-age =7", 60},
                {"max-age=", 60},
                {"max-age=\"7\"", 60},
                {"max-age=7.5", 60},
                {"max-age=-7", 60},
                {"max-age=7, a=\"x", 60},
                {"max-age=7, a=(1", 60},
                {"Max-Age=7", 60},
                {"Private", -1},
                {"no-store, &", -1}};

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct proxy_terms terms;
        char fields[256];

        (void)snprintf(fields, sizeof fields,
                       "Cache-Control: max-age=60\r\nExpires: Sun, 06 Nov 1994 09:00:00 GMT\r\n"
                       "CDN-Cache-Control: %s\r\n",
                       rows[i].value);
        terms = terms_of("200 OK", fields, 0);
        if ((terms.is_kept ? (int)terms.lifetime : -1) != rows[i].lifetime)
            fail_msg("%s: %d, %u", rows[i].value, terms.is_kept, terms.lifetime);
    }
    assert_true(terms_of("200 OK", "Cache-Control: no-store\r\nCDN-Cache-Control: max-age=7\r\n", 0)
                    .is_kept);
}

static uint8_t shown(const char *fields)
{
    struct proxy_head head;
    char text[256];

    (void)snprintf(text, sizeof text, "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n", fields);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    return proxy_shown_by(&head);
}

TEST(test_our_own_cookie_says_nothing)
{
    assert_int_equal(shown(""), 0);
    assert_int_equal(shown("Cookie: gossamer-instance=0123456789abcdef\r\n"), 0);
    assert_int_equal(shown("Cookie: gossamer-instance=0123456789abcdef; a=b\r\n"), SHOWN_COOKIE);
    assert_int_equal(shown("Authorization: Basic eA==\r\nCookie: a=b\r\n"),
                     SHOWN_PASSWORD | SHOWN_COOKIE);
}
