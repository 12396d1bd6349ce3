/* proxy_filter_test.c: response headers and compression. */
#include <zlib.h>

#include "proxy_world.h"

#define OK "HTTP/1.1 200 OK\r\n"
#define TEXT "Content-Type: text/html; charset=utf-8\r\n"
#define CHUNKED "Transfer-Encoding: chunked\r\n\r\n"
#define GZIP "Accept-Encoding: gzip\r\n"

static struct proxy_options options;
static struct proxy_filter *filter;
static char output[2048];

static void filter_close(void)
{
    proxy_filter_delete(filter);
    filter = NULL;
    proxy_options_close(&options);
}

/* Starts the filter for a request with these fields. */
static void filter_open(const char *fields, bool is_head)
{
    static struct proxy_admission admission;
    const struct proxy_ask asked = {.head = &head, .client = slice_text("10.0.0.9"), .now = now};

    filter_close();
    (void)ask("a", "/", fields);
    assert_int_equal(proxy_request_admit(proxy, &asked, false, &options, &admission),
                     PROXY_FORWARD);
    filter = proxy_filter_new(&options, is_head);
}

static const char *pass(const char *text)
{
    uint8_t bytes[1024];
    int64_t growth;
    struct slice result;

    memcpy(bytes, text, strlen(text));
    assert_true(proxy_filter_take(filter, bytes, strlen(text), &growth));
    result = proxy_filter_output(filter);
    memcpy(output, result.data, result.size);
    output[result.size] = 0;
    proxy_filter_sent(filter, result.size);
    return output;
}

static void route_compresses(void)
{
    lead("a", (struct route){.path = slice_text("/"), .compresses = true});
}

TEST_ANEW(test_the_client_chooses_the_coding)
{
    static const struct {
        const char *fields;
        enum proxy_coding coding;
    } cases[] = {{"", PROXY_IDENTITY},
                 {"Accept-Encoding: br, GZIP\r\n", PROXY_GZIP},
                 {"Accept-Encoding: gzip, zstd\r\n", PROXY_ZSTD},
                 {"Accept-Encoding: gzip;q=0.6, zstd; q=0.55\r\n", PROXY_GZIP},
                 {"Accept-Encoding: *\r\n", PROXY_GZIP},
                 {"Accept-Encoding: *, gzip;q=0.000\r\n", PROXY_IDENTITY},
                 {"Accept-Encoding: identity, gzip;q=0.5\r\n", PROXY_IDENTITY},
                 {GZIP "Cache-Control: no-transform\r\n", PROXY_IDENTITY}};

    route_compresses();
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        filter_open(cases[i].fields, false);
        assert_int_equal(options.coding, cases[i].coding);
    }
    filter_close();
}

TEST_ANEW(test_some_responses_are_never_compressed)
{
    static const char *const responses[] = {
        OK TEXT "Content-Encoding: br\r\n" CHUNKED,
        OK TEXT "Cache-Control: public, no-transform\r\n" CHUNKED,
        OK TEXT "Trailer: Checksum\r\n" CHUNKED,
        OK TEXT "Content-Length: 2\r\n\r\nok",
        OK "Content-Type: text/event-stream\r\n" CHUNKED,
        OK "Content-Type: application/grpc+json\r\n" CHUNKED,
        OK "Content-Type: image/png\r\n" CHUNKED,
        OK CHUNKED,
        "HTTP/1.1 206 Partial Content\r\nVary: Accept-Encoding\r\n" TEXT CHUNKED,
        "HTTP/1.1 101 Switching Protocols\r\n" TEXT "\r\nframe"};

    route_compresses();
    for (unsigned i = 0; i < sizeof responses / sizeof responses[0]; i++) {
        filter_open(GZIP, false);
        assert_string_equal(pass(responses[i]), responses[i]);
    }
    filter_close();
}

TEST_ANEW(test_headers_describe_the_compressed_body)
{
    static const char response[] =
        OK TEXT "ETag: \"1\"\r\nAccept-Ranges: bytes\r\nContent-Length: 999\r\n\r\n";

    route_compresses();
    filter_open(GZIP, true);
    assert_string_equal(pass(response), OK TEXT "ETag: W/\"1\"\r\nVary: Accept-Encoding\r\n"
                                                "Content-Encoding: gzip\r\n\r\n");
    filter_open("", false);
    assert_string_equal(pass(response),
                        OK TEXT "ETag: \"1\"\r\nAccept-Ranges: bytes\r\nContent-Length: 999\r\n"
                                "Vary: Accept-Encoding\r\n\r\n");
    filter_close();
}

TEST_ANEW(test_each_piece_can_be_decompressed_at_once)
{
    static const char *const pieces[][2] = {
        {"5\r\nhello\r\n", "hello"}, {"9\r\nwor", "wor"}, {"ld end\r\n0\r\n\r\n", "ld end"}};
    z_stream stream = {0};

    route_compresses();
    filter_open(GZIP, false);
    assert_string_equal(pass("HTTP/1.1 100 Continue\r\n\r\n" OK TEXT CHUNKED),
                        "HTTP/1.1 100 Continue\r\n\r\n" OK TEXT
                        "Vary: Accept-Encoding\r\nContent-Encoding: gzip\r\n" CHUNKED);
    assert_int_equal(inflateInit2(&stream, 15 + 16), Z_OK);
    for (unsigned i = 0; i < 3; i++) {
        char plain[16] = "", *end;

        stream.avail_in = (uInt)strtoul(pass(pieces[i][0]), &end, 16);
        stream.next_in = (Bytef *)end + 2;
        stream.next_out = (Bytef *)plain;
        stream.avail_out = sizeof plain - 1;
        assert_int_equal(inflate(&stream, Z_SYNC_FLUSH), i < 2 ? Z_OK : Z_STREAM_END);
        assert_string_equal(plain, pieces[i][1]);
        assert_string_equal((const char *)stream.next_in, i < 2 ? "\r\n" : "\r\n0\r\n\r\n");
    }
    (void)inflateEnd(&stream);
    filter_close();
}

TEST_ANEW(test_headers_are_replaced_but_errors_keep_their_lifetime)
{
    lead("a", (struct route){.path = slice_text("/"),
                             .response_headers =
                                 slice_text("Server: \r\nX-A: 1\r\nCache-Control: max-age=9\r\n")});
    filter_open("", false);
    assert_string_equal(pass(OK "server: x\r\nx-a: 2\r\nX-A: 3\r\nContent-Length: 1\r\n\r\n."),
                        OK "Content-Length: 1\r\nX-A: 1\r\nCache-Control: max-age=9\r\n\r\n.");
    filter_open("", false);
    assert_string_equal(pass("HTTP/1.1 502 X\r\nCache-Control: no-store\r\n\r\n"),
                        "HTTP/1.1 502 X\r\nCache-Control: no-store\r\nX-A: 1\r\n\r\n");
    filter_close();
}

TEST_ANEW(test_a_response_after_a_login_is_private)
{
    filter = proxy_filter_new(&(struct proxy_options){.is_private = true}, false);
    assert_string_equal(pass(OK "Cache-Control: max-age=9\r\nCDN-Cache-Control: public\r\n\r\n"),
                        OK "Cache-Control: max-age=9\r\nCache-Control: private\r\n\r\n");
    filter_close();
}

TEST_ANEW(test_trailers_other_than_digests_follow_the_compressed_body)
{
    static const char end[] = "\r\n0\r\nX-Result: failed\r\n\r\n";

    route_compresses();
    filter_open(GZIP, false);
    (void)pass(OK TEXT CHUNKED "5\r\nhello\r\n0\r\nX-Result: failed\r\n");
    assert_non_null(memmem(pass("Content-Digest: x\r\n\r\n"), sizeof output, end, sizeof end));
    filter_close();
}
