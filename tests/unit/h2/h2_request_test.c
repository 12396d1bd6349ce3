/* h2_request_test.c: fields as lines, and what must never become one. */
#include "test.h"

#include "h2.h"

static struct h2_fields fields;
static struct h2_message request;
static struct buffer out;

FIXTURE(setup)
{
    h2_fields_open(&fields);
    buffer_init(&out, 4 * H2_HEAD_MAX);
    return 0;
}

FIXTURE(teardown)
{
    h2_fields_close(&fields);
    buffer_close(&out);
    return 0;
}

static void add(const char *name, const char *value)
{
    h2_fields_add(&fields, slice_text(name), slice_text(value));
}

/* A GET of /a at b.example, and one more field. */
static enum status with(const char *name, const char *value)
{
    h2_fields_clear(&fields);
    buffer_clear(&out, 0);
    add(":method", "GET");
    add(":scheme", "https");
    add(":path", "/a");
    add(":authority", "b.example");
    if (name)
        add(name, value);
    return h2_request_write(&fields, true, &request, &out);
}

static void written(const char *wanted)
{
    assert_int_equal(out.size, strlen(wanted));
    assert_memory_equal(out.data, wanted, out.size);
}

TEST_ANEW(test_fields_become_lines)
{
    assert_int_equal(with("x-a", "1 2"), STATUS_OK);
    written("GET /a HTTP/1.1\r\nHost: b.example\r\nx-a: 1 2\r\n\r\n");
    assert_int_equal(with("te", "trailers"), STATUS_OK);
    written("GET /a HTTP/1.1\r\nHost: b.example\r\nte: trailers\r\nConnection: te\r\n\r\n");
    assert_int_equal(with("host", "c.example"), STATUS_OK); /* :authority says it */
    written("GET /a HTTP/1.1\r\nHost: b.example\r\n\r\n");
}

TEST_ANEW(test_crumbs_of_cookies_are_joined)
{
    (void)with("cookie", "a=1");
    buffer_clear(&out, 0);
    add("x-a", "1");
    add("cookie", "b=2");
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_OK);
    written("GET /a HTTP/1.1\r\nHost: b.example\r\nx-a: 1\r\nCookie: a=1; b=2\r\n\r\n");
}

TEST_ANEW(test_a_body_is_sized_or_chunked)
{
    h2_fields_clear(&fields);
    add(":method", "POST");
    add(":path", "/");
    add("host", "c");
    assert_int_equal(h2_request_write(&fields, false, &request, &out), STATUS_OK);
    written("POST / HTTP/1.1\r\nHost: c\r\nTransfer-Encoding: chunked\r\n\r\n");
    assert_true(request.is_chunked);
    buffer_clear(&out, 0);
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_OK);
    written("POST / HTTP/1.1\r\nHost: c\r\nContent-Length: 0\r\n\r\n");
    buffer_clear(&out, 0);
    add("content-length", "12");
    assert_int_equal(h2_request_write(&fields, false, &request, &out), STATUS_OK);
    written("POST / HTTP/1.1\r\nHost: c\r\nContent-Length: 12\r\n\r\n");
    assert_false(request.is_chunked);
    assert_int_equal(request.length, 12);
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_BAD);
}

TEST_ANEW(test_no_field_becomes_two)
{
    static const char *const bad[][2] = {{"x-a", "1\r\nx-b: 2"},
                                         {"x-a", "1\n"},
                                         {"x-a", "\x7f"},
                                         {"x-a\r\nx-b", "1"},
                                         {"x-a: 1", "2"},
                                         {"X-A", "1"},
                                         {"", "1"},
                                         {":path", "/b"},
                                         {":protocol", "websocket"},
                                         {"connection", "x-a"},
                                         {"upgrade", "h2c"},
                                         {"transfer-encoding", "chunked"},
                                         {"te", "gzip"},
                                         {"keep-alive", "1"},
                                         {"content-length", "1"},
                                         {"content-length", "0x0"},
                                         {"content-length", ""},
                                         {"content-length", "+0"},
                                         {":authority", "b"},
                                         {"proxy-connection", ""}};

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(with(bad[i][0], bad[i][1]), STATUS_BAD);
        assert_int_equal(out.size, 0);
    }
}

TEST_ANEW(test_the_first_line_has_three_words)
{
    static const char *const bad[][3] = {{"GET /b HTTP/1.1\r\nx-a:", "/", "c"},
                                         {"GET", "/ HTTP/1.1\r\n\r\nGET /b", "c"},
                                         {"GET", "/ b", "c"},
                                         {"GET", "/", "c d"},
                                         {"", "/", "c"},
                                         {"GET", "", "c"}};

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        h2_fields_clear(&fields);
        add(":method", bad[i][0]);
        add(":path", bad[i][1]);
        add(":authority", bad[i][2]);
        assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_BAD);
    }
    h2_fields_clear(&fields); /* CONNECT has no path */
    add(":method", "CONNECT");
    add(":authority", "c:1");
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_BAD);
}

TEST_ANEW(test_a_head_has_a_limit)
{
    char value[1025];

    memset(value, 'v', sizeof value);
    value[sizeof value - 1] = 0;
    (void)with(NULL, NULL);
    for (unsigned i = 0; i < 15; i++)
        add("x-a", value);
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_OK);
    add("x-a", value);
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_TOO_LARGE);
    for (unsigned i = 0; i < 100; i++)
        add("x-a", value);
    add("x-b", "1"); /* once too large it stays so */
    assert_true(fields.is_too_large);
    assert_int_equal(h2_request_write(&fields, true, &request, &out), STATUS_TOO_LARGE);
    assert_int_equal(with(NULL, NULL), STATUS_OK);
}

TEST_ANEW(test_trailers_end_a_body)
{
    add("grpc-status", "0");
    add("content-length", "7");
    assert_int_equal(h2_trailers_write(&fields, &out), STATUS_OK);
    written("0\r\ngrpc-status: 0\r\n\r\n");
    add("a\r\nb", "7");
    assert_int_equal(h2_trailers_write(&fields, &out), STATUS_BAD);
}

static enum status answered(const char *status, const char *name, const char *value, bool is_whole)
{
    h2_fields_clear(&fields);
    buffer_clear(&out, 0);
    add(":status", status);
    add(name, value);
    return h2_answer_write(&fields, is_whole, &request, &out);
}

TEST_ANEW(test_answers_end_where_they_say)
{
    request.is_head = false;
    assert_int_equal(answered("200", "content-length", "5", false), STATUS_OK);
    written("HTTP/1.1 200 \r\nContent-Length: 5\r\n\r\n");
    assert_int_equal(request.length, 5);
    assert_int_equal(answered("200", "grpc-status", "5", true), STATUS_OK);
    written("HTTP/1.1 200 \r\ngrpc-status: 5\r\nContent-Length: 0\r\n\r\n");
    assert_int_equal(answered("200", "a", "b", false), STATUS_OK);
    written("HTTP/1.1 200 \r\na: b\r\nTransfer-Encoding: chunked\r\n\r\n");
    assert_true(request.is_chunked);
    assert_int_equal(answered("103", "a", "b", false), STATUS_OK);
    written("HTTP/1.1 103 \r\na: b\r\n\r\n");
    assert_int_equal(answered("304", "content-length", "5", true), STATUS_OK);
    assert_int_equal(request.length, 0);
    assert_int_equal(answered("200", "content-length", "5", true), STATUS_BAD);
    assert_int_equal(answered("99", "a", "b", true), STATUS_BAD);
    assert_int_equal(answered("2000", "a", "b", true), STATUS_BAD);
    assert_int_equal(answered("2 0", "a", "b", true), STATUS_BAD);
    assert_int_equal(answered("200", "connection", "b", true), STATUS_BAD);
    assert_int_equal(answered("200", "a", "b\r\nc: d", true), STATUS_BAD);
}

TEST_ANEW(test_a_response_that_announces_trailers_is_chunked)
{
    request.is_head = false;
    assert_int_equal(answered("200", "content-type", "application/grpc+proto", true), STATUS_OK);
    written("HTTP/1.1 200 \r\ncontent-type: application/grpc+proto\r\nContent-Length: 0\r\n\r\n");
    buffer_clear(&out, 0);
    add("content-length", "5");
    assert_int_equal(h2_answer_write(&fields, false, &request, &out), STATUS_OK);
    written("HTTP/1.1 200 \r\ncontent-type: application/grpc+proto\r\n"
            "Transfer-Encoding: chunked\r\n\r\n");
    assert_int_equal(answered("200", "trailer", "digest", true), STATUS_OK);
    buffer_clear(&out, 0);
    add("content-length", "5");
    assert_int_equal(h2_answer_write(&fields, false, &request, &out), STATUS_OK);
    assert_true(request.is_chunked);
}
