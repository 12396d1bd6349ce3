/* proxy_told_test.c: a copy as clients get it. */
#include "proxy_cache_world.h"

static const char *lines_of(const struct proxy_visit *visit)
{
    static char text[256];
    struct writer out = writer_over(text, sizeof text - 1);

    proxy_cache_lines(visit, now, &out);
    text[out.size] = 0;
    return text;
}

/* Section 4.3.2. */
TEST_ANEW(test_a_client_has_it_already)
{
    static const struct {
        const char *fields;
        bool is_known;
    } rows[] = {
        {"If-None-Match: \"two\", W/\"one\"\r\n", true},
        {"If-None-Match: *\r\n", true},
        {"If-None-Match: x\"one\"\r\n", false},
        {"If-None-Match: \"two\"\r\n", false},
        {"If-None-Match: \"two\"\r\nIf-Modified-Since: Sun, 06 Nov 1994 08:49:37 GMT\r\n", false},
        {"If-Modified-Since: Sun, 06 Nov 1994 08:49:37 GMT\r\n", true},
        {"If-Modified-Since: Sun, 06 Nov 1994 08:49:36 GMT\r\n", false}};

    fetch("GET /", "",
          MAX_AGE TAG "Content-Type: x\r\nLast-Modified: Sun, 06 Nov 1994 08:49:37 GMT\r\n",
          "page");
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct proxy_visit visit = {0};
        struct proxy_head head;

        assert_int_equal(enter(&visit, "GET /", rows[i].fields), PROXY_CACHE_HIT);
        proxy_cache_tell(&visit, &head);
        assert_int_equal(head.status, rows[i].is_known ? 304 : 200);
        assert_int_equal(head.has_length, !rows[i].is_known);
        assert_int_equal(proxy_cache_body(&visit).size, rows[i].is_known ? 0 : 4);
        assert_int_equal(!proxy_field_find(&head, slice_text("content-type")).data,
                         rows[i].is_known);
        proxy_cache_leave(&visit, true, NULL);
    }
}

TEST_ANEW(test_a_part_of_what_is_kept)
{
    static const char *const rows[][2] = {{"Range: bytes=1-2\r\n", "ag"},
                                          {"Range: bytes=-1\r\nIf-Range: \"one\"\r\n", "e"},
                                          {"Range: bytes=-1\r\nIf-Range: \"two\"\r\n", "page"},
                                          {"Range: bytes=9-\r\n", ""}};
    struct proxy_visit visit = {0};
    struct proxy_head head;

    assert_int_equal(enter(&visit, "GET /", rows[0][0]), PROXY_CACHE_ASK);
    assert_false(answer(&visit, "206 Partial Content", MAX_AGE));
    proxy_cache_take(&visit, (const uint8_t *)"ag", 2);
    proxy_cache_leave(&visit, true, NULL);
    assert_string_equal(cached("GET /", ""), "");
    fetch("GET /", "", MAX_AGE TAG, "page");
    for (unsigned i = 0; i < 4; i++)
        assert_string_equal(cached("GET /", rows[i][0]), rows[i][1]);
    assert_int_equal(enter(&visit, "GET /", rows[0][0]), PROXY_CACHE_HIT);
    proxy_cache_tell(&visit, &head);
    assert_int_equal(head.status, 206);
    assert_int_equal(head.length, 2);
    assert_non_null(strstr(lines_of(&visit), "Content-Range: bytes 1-2/4\r\n"));
    proxy_cache_leave(&visit, true, NULL);
    assert_int_equal(enter(&visit, "GET /", rows[3][0]), PROXY_CACHE_HIT);
    assert_non_null(strstr(lines_of(&visit), "Content-Range: bytes */4\r\n"));
    proxy_cache_leave(&visit, true, NULL);
}

/* Of ten bytes (RFC 9110 section 14.1.2). */
TEST_ANEW(test_ranges)
{
    static const struct {
        const char *range;
        bool is_part;
        unsigned first, size;
    } rows[] = {
        {"bytes=0-4", true, 0, 5},   {"bytes=5-", true, 5, 5},    {"bytes=-3", true, 7, 3},
        {"bytes=-30", true, 0, 10},  {"Bytes=9-99", true, 9, 1},  {"bytes=0-0", true, 0, 1},
        {"bytes=10-", true, 10, 0},  {"bytes=-0", true, 10, 0},   {"bytes=4-3", false, 0, 10},
        {"bytes=", false, 0, 10},    {"bytes=-", false, 0, 10},   {"bytes=0-1,3-4", false, 0, 10},
        {"lines=0-1", false, 0, 10}, {"bytes=a-b", false, 0, 10}, {"bytes=0 -1", false, 0, 10},
    };

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct proxy_part part = proxy_part_of(slice_text(rows[i].range), 10);

        if (part.is_part != rows[i].is_part || part.first != rows[i].first ||
            part.size != rows[i].size)
            fail_msg("%s: %d, %u, %u", rows[i].range, part.is_part, (unsigned)part.first,
                     (unsigned)part.size);
    }
}

TEST_ANEW(test_an_unparsed_header_section_equals_the_parsed_one)
{
    static const char *const requests[] = {"", "Range: bytes=1-\r\n", "If-None-Match: *\r\n"};

    fetch("GET /", "", MAX_AGE TAG "Connection: x\r\nX: y\r\nContent-Length: 4\r\n", "page");
    for (unsigned i = 0; i < 2 * (sizeof requests / sizeof requests[0]); i++) {
        const struct proxy_told told = {.is_closing = i % 2, .lines = slice_text("Age: 1\r\n")};
        uint8_t buffers[2][512];
        struct writer one = writer_over(buffers[0], 512), other = writer_over(buffers[1], 512);
        struct proxy_visit visit = {0};
        struct proxy_head head;

        assert_int_equal(enter(&visit, "GET /", requests[i / 2]), PROXY_CACHE_HIT);
        proxy_cache_tell(&visit, &head);
        proxy_answer_write(&head, &told, &one);
        assert_int_equal(proxy_cache_write(&visit, &told, &other), head.status);
        assert_true(slice_equal(writer_done(&one), writer_done(&other)));
        proxy_cache_leave(&visit, true, NULL);
    }
}
