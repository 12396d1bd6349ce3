/* proxy_head_test.c: what can be read in two ways is refused. */
#include "test.h"

#include "proxy.h"

static struct proxy_head head;

static enum status request(const char *text)
{
    return proxy_request_read(&head, slice_text(text));
}

static bool is(struct slice slice, const char *text)
{
    return slice_equal(slice, slice_text(text));
}

TEST(test_a_request_is_read)
{
    const char *text = "\r\nPOST /a?b HTTP/1.1\r\nHost: Shop.example:80\r\nContent-Length: 12\r\n"
                       "Connection: Upgrade, X-A\r\n\r\nrest";

    assert_int_equal(request(text), STATUS_OK);
    assert_int_equal(head.size, strlen(text) - 4);
    assert_true(is(head.method, "POST") && is(head.target, "/a?b"));
    assert_true(is(head.host, "Shop.example") && is(head.authority, "Shop.example:80"));
    assert_true(head.has_length && head.length == 12 && !head.is_chunked && !head.is_closing);
    assert_true(head.is_upgrade && head.named_count == 1 && is(head.named[0], "X-A"));
    assert_false(proxy_is_idempotent(&head));
    assert_true(is(proxy_field_find(&head, slice_text("HOST")), "Shop.example:80"));
    assert_int_equal(request("GET http://a.example/x HTTP/1.1\r\nHost: b\r\n\r\n"), STATUS_OK);
    assert_true(is(head.host, "a.example") && is(head.target, "/x"));
    assert_int_equal(request("GET http://a.example HTTP/1.1\r\nHost: b\r\n\r\n"), STATUS_OK);
    assert_true(is(head.target, "/"));
    assert_int_equal(request("GET HTTPS://a.example/x HTTP/1.1\r\nHost: b\r\n\r\n"), STATUS_OK);
    assert_true(is(head.host, "a.example") && is(head.target, "/x"));
    assert_int_equal(request("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"), STATUS_OK);
    assert_int_equal(request("GET / HTTP/1.1\r\nHost: [::1]:80\r\n\r\n"), STATUS_OK);
    assert_true(is(head.host, "[::1]") && proxy_is_idempotent(&head));
    assert_int_equal(request("GET / HTTP/1.0\r\n\r\n"), STATUS_OK);
    assert_true(head.is_http10 && head.is_closing);
}

TEST(test_every_beginning_is_incomplete)
{
    static const char text[] = "GET / HTTP/1.1\r\nHost: a\r\nX: y\r\n\r\n";

    for (size_t size = 0; size < sizeof text - 1; size++)
        assert_int_equal(proxy_request_read(&head, slice_of(text, size)), STATUS_INCOMPLETE);
}

TEST(test_what_smuggles_is_refused)
{
    static const char *const bad[] = {
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1, 1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: xchunked\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked, identity\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding:\r\n\r\n",
        "POST / HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length : 1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nX: y\r\n Content-Length: 1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\nContent-Length: 1\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nX: y\rContent-Length: 1\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a b\r\n\r\n",
        "GET / HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: %61\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: \357\275\201\r\n\r\n",
        "GET a HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET / x HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET /\r\n\r\n",
        "GET * HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET http://a/ HTTP/1.1\r\n\r\n",
        "GET http:///x HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET http://:80/x HTTP/1.1\r\nHost: a\r\n\r\n",
    };

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        if (request(bad[i]) != STATUS_BAD)
            fail_msg("taken: %s", bad[i]);
        assert_int_equal(head.refusal, 400);
    }
    assert_int_equal(request("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n"), STATUS_BAD);
    assert_int_equal(head.refusal, 501);
    assert_int_equal(request("GET / HTTP/2.0\r\nHost: a\r\n\r\n"), STATUS_BAD);
    assert_int_equal(head.refusal, 505);
}

TEST(test_a_head_has_bounds)
{
    static char text[PROXY_HEAD_MAX + 100];
    size_t size = (size_t)snprintf(text, sizeof text, "GET / HTTP/1.1\r\nHost: a\r\n");

    for (unsigned i = 0; i < PROXY_FIELDS_MAX; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "a: b\r\n");
    (void)snprintf(text + size, sizeof text - size, "\r\n");
    assert_int_equal(request(text), STATUS_BAD);
    assert_int_equal(head.refusal, 431);
    memset(text + 40, 'a', sizeof text - 41);
    assert_int_equal(request(text), STATUS_BAD);
    assert_int_equal(head.refusal, 431);
}

TEST(test_an_answer_is_read)
{
    assert_int_equal(proxy_answer_read(&head, slice_text("HTTP/1.1 204 Gone by\r\n\r\n")),
                     STATUS_OK);
    assert_int_equal(head.status, 204);
    assert_true(is(head.reason, "Gone by"));
    assert_int_equal(proxy_answer_read(&head, slice_text("HTTP/1.1 200\r\nA: b\r\n\r\n")),
                     STATUS_OK);
    assert_int_equal(head.reason.size, 0);
    assert_int_equal(proxy_answer_read(&head, slice_text("HTTP/1.1 20x OK\r\n\r\n")), STATUS_BAD);
    assert_int_equal(proxy_answer_read(&head, slice_text("220 mail ready\r\n\r\n")), STATUS_BAD);
    assert_int_equal(proxy_answer_read(&head, slice_text("HTTP/1.1 200 OK\r\nA: b\r\n")),
                     STATUS_INCOMPLETE);
}
