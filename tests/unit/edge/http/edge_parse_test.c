/* edge_parse_test.c: the facts of a head, and every way to frame a body twice. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static struct edge_head head;

static enum status parse(const char *text)
{
    static struct edge_scan scan;
    static llhttp_t parser;

    scan = (struct edge_scan){0};
    assert_int_equal(edge_scan_feed(&scan, (const uint8_t *)text, strlen(text)), STATUS_OK);
    return edge_head_parse(&head, &scan, slice_text(text), &parser);
}

TEST(test_facts)
{
    assert_int_equal(parse("PUT /v1/kv/a/b?c=d HTTP/1.1\r\nHOST: x:1\r\nContent-Length: 12\r\n"
                           "Gossamer-Meta-Owner:  me \r\nX-Other: y\r\nConnection: close\r\n\r\n"),
                     STATUS_OK);
    assert_slice(head.path, "/v1/kv/a/b");
    assert_slice(head.query, "c=d");
    assert_slice(head.fields[EDGE_FIELD_HOST], "x:1");
    assert_int_equal(head.length, 12);
    assert_true(head.has_length && head.is_closing && !head.is_chunked);
    assert_int_equal(head.user_count, 1);
    assert_slice(head.users[0].name, "Owner");
    assert_slice(head.users[0].value, "me");
}

TEST(test_close_is_found_anywhere_in_the_connection_header)
{
    assert_int_equal(parse("GET / HTTP/1.1\r\nConnection: a,,\tClose\t, b\r\n\r\n"), STATUS_OK);
    assert_true(head.is_closing);
    assert_int_equal(parse("GET / HTTP/1.1\r\nConnection: closed, a close\r\n\r\n"), STATUS_OK);
    assert_false(head.is_closing);
}

TEST(test_absolute_target)
{
    assert_int_equal(parse("GET http://x:1/a?b HTTP/1.1\r\nHost: x:1\r\n\r\n"), STATUS_OK);
    assert_true(head.is_absolute);
    assert_slice(head.authority, "x:1");
    assert_slice(head.path, "/a");
    assert_int_equal(parse("GET http://x?/a HTTP/1.1\r\nHost: x\r\n\r\n"), STATUS_BAD);
}

TEST(test_framing)
{
    static const char *const bad[] = {"Content-Length: 1\r\nContent-Length: 1\r\n",
                                      "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n",
                                      "Content-Length: -1\r\n",
                                      "Content-Length: 9007199254740993\r\n",
                                      "Transfer-Encoding: gzip\r\n",
                                      "Transfer-Encoding: gzip, chunked\r\n",
                                      "Host: y\r\n"};
    char text[256];

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        snprintf(text, sizeof text, "PUT /a HTTP/1.1\r\nHost: x\r\n%s\r\n", bad[i]);
        assert_int_equal(parse(text), STATUS_BAD);
        assert_int_equal(head.problem, PROBLEM_BAD_REQUEST);
        assert_true(head.detail[0] != 0);
    }
    assert_int_equal(parse("PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"), STATUS_OK);
    assert_true(head.is_chunked);
    assert_int_equal(parse("PUT /a HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"), STATUS_BAD);
}

TEST(test_nothing_stays_from_the_head_before)
{
    assert_int_equal(
        parse("PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nGossamer-Meta-A: b\r\n\r\n"),
        STATUS_OK);
    assert_int_equal(parse("GET /a HTTP/1.1\r\n\r\n"), STATUS_OK);
    assert_int_equal(head.fields[EDGE_FIELD_HOST].size, 0);
    assert_int_equal(head.length, 0);
    assert_int_equal(head.user_count, 0);
}

static bool again(const char *text)
{
    static struct edge_scan scan;

    scan = (struct edge_scan){0};
    if (edge_head_again(&head, &scan, slice_text(text))) {
        assert_int_equal(scan.at, strstr(text, "\r\n\r\n") + 4 - text);
        return true;
    }
    assert_int_equal(scan.at + scan.count + scan.line, 0);
    return false;
}

TEST(test_fields_that_come_again)
{
    char first[] = "PUT /a?b HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nConnection: close\r\n\r\n";

    assert_int_equal(parse(first), STATUS_OK);
    memset(first, 0, sizeof first); /* what is remembered does not lie in there */
    assert_true(again("POST /c/d?e=f HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n"
                      "Connection: close\r\n\r\n12345"));
    assert_int_equal(head.method, EDGE_POST);
    assert_slice(head.path, "/c/d");
    assert_slice(head.query, "e=f");
    assert_slice(head.fields[EDGE_FIELD_HOST], "x");
    assert_true(head.length == 5 && head.has_length && head.is_closing);
    assert_false(
        again("PUT /a HTTP/1.1\r\nHost: y\r\nContent-Length: 5\r\nConnection: close\r\n\r\n"));
    assert_false(again("PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nConnection: clo"));
    assert_false(again("PUT /a HTTP/1.1"));
    assert_false(again(""));
}

/* What the request line says is the same with llhttp and without, or it is read with. */
TEST(test_request_lines_with_known_fields)
{
    static const char *const lines[] = {
        "GET http://x/a HTTP/1.1", "GET /a HTTP/1.0",   "GET /a HTTP/2.0", "BREW /a HTTP/1.1",
        "CONNECT /a HTTP/1.1",     "GET  /a HTTP/1.1",  "GET * HTTP/1.1",  "OPTIONS * HTTP/1.1",
        "GET /a#b HTTP/1.1",       "GET /a\rb HTTP/1.1"};
    char text[64];

    assert_int_equal(parse("GET /a HTTP/1.1\r\nHost: x\r\n\r\n"), STATUS_OK);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        snprintf(text, sizeof text, "%s\r\nHost: x\r\n\r\n", lines[i]);
        assert_false(again(text));
    }
    for (char c = 0x21; c < 0x7f; c++) {
        snprintf(text, sizeof text, "GET /a%c HTTP/1.1\r\nHost: x\r\n\r\n", c);
        if (c == '#')
            continue;
        assert_int_equal(parse(text), STATUS_OK);
        assert_true(again(text));
        assert_int_equal(head.path.size + head.query.size, c == '?' ? 2 : 3);
    }
}
