/* proxy_key_test.c: requests that are the same, and those that only look so. */
#include "proxy_cache_world.h"

/* Section 4.1. */
TEST_ANEW(test_fields_that_vary_are_the_same)
{
    fetch("GET /", "Accept-Language: de\r\n", MAX_AGE "Vary: Accept-Language, X\r\n", "Seite");
    fetch("GET /", "accept-language: en\r\n", MAX_AGE "Vary: Accept-Language, X\r\n", "page");
    assert_string_equal(cached("GET /", "Accept-Language: de\r\n"), "Seite");
    assert_string_equal(cached("GET /", "Accept-Language:  en \r\n"), "page");
    assert_string_equal(cached("GET /", "Accept-Language: en\r\nX:\r\n"), "");
    assert_string_equal(cached("GET /", ""), "");
}

static struct slice key_of(const char *line, const char *fields, bool is_tls)
{
    static uint8_t room[8][512];
    static unsigned turn;
    struct proxy_head head;
    struct proxy_ask ask = {.head = &head, .is_tls = is_tls, .is_trusted = *fields != 0};
    struct writer key = writer_over(room[++turn % 8], sizeof room[0]);
    char text[256];

    (void)snprintf(text, sizeof text, "GET %s HTTP/1.1\r\n%s\r\n", line, fields);
    assert_int_equal(proxy_request_read(&head, slice_text(text)), STATUS_OK);
    proxy_key_write(&ask, &key);
    return writer_done(&key);
}

/* An application that sends its clients to https must not be shown its own redirect there. */
TEST_ANEW(test_urls)
{
    struct slice one = key_of("http://a.example/x", "Host: b\r\n", false);

    assert_true(slice_equal(one, key_of("http://A.Example/x", "Host: b\r\n", false)));
    assert_false(slice_equal(one, key_of("http://a.example/X", "Host: b\r\n", false)));
    assert_false(slice_equal(one, key_of("http://a.example/x", "Host: b\r\n", true)));
    one = key_of("/", "Host: a\r\nX-Forwarded-Proto: https\r\n", false);
    assert_false(slice_equal(one, key_of("/", "Host: a\r\nX-Forwarded-Proto: http\r\n", false)));
}

TEST_ANEW(test_a_variant_is_keyed_by_what_the_instance_may_see)
{
    static const char vary[] = MAX_AGE "Vary: Accept-Language\r\n";

    fetch("GET /a", "Accept_Language: de\r\n", vary, "either");
    assert_string_equal(cached("GET /a", ""), "");
    assert_string_equal(cached("GET /a", "Accept-Language: de\r\n"), "");
    fetch("GET /b", "Accept-Language: de\r\nConnection: Accept-Language\r\n", vary, "default");
    assert_string_equal(cached("GET /b", "Accept-Language: de\r\n"), "");
    assert_false(slice_equal(
        key_of("/", "Host: a\r\nX-Forwarded-Host: a\r\n", false),
        key_of("/", "Host: a\r\nX-Forwarded-Host: a\r\nX-Forwarded-Host: b\r\n", false)));
}
