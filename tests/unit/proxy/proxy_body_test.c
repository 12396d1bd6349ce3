/* proxy_body_test.c: bodies come in any pieces and leave the same. */
#include "test.h"

#include "proxy.h"

static const struct proxy_body chunked = {.framing = PROXY_CHUNKED};

/* Passes `text` in pieces of `piece` bytes; "bad", or what leaves. What waits comes again. */
static const char *pass(struct proxy_body body, const char *text, size_t piece)
{
    static char sent[1024];
    uint8_t room[1024];
    size_t held = 0, at = 0, size = strlen(text), out = 0, taken, kept;

    while (at < size && !body.is_done) {
        size_t more = size - at < piece ? size - at : piece;

        memcpy(room + held, text + at, more);
        at += more;
        held += more;
        if (!proxy_body_pass(&body, room, held, &taken, &kept))
            return "bad";
        assert_true(kept <= taken && taken <= held);
        memcpy(sent + out, room, kept);
        out += kept;
        held -= taken;
        memmove(room, room + taken, held);
    }
    assert_true(body.is_done);
    sent[out] = 0;
    return sent;
}

TEST(test_chunks_are_framed_anew)
{
    static const char text[] = "5;a=\"b\"\r\nhello\r\n0a \r\n0123456789\r\n0 ;x\r\nX-Sum: 1\r\n"
                               "Content-Length: 9\r\n\r\nGET /next";

    for (size_t piece = 1; piece <= sizeof text; piece++) {
        struct proxy_body plain = {.framing = PROXY_CHUNKED, .is_plain = true};

        assert_string_equal(pass(chunked, text, piece),
                            "5\r\nhello\r\n0a\r\n0123456789\r\n0\r\nX-Sum: 1\r\n\r\n");
        assert_string_equal(pass(plain, text, piece), "hello0123456789");
    }
}

TEST(test_malformed_chunks_are_refused)
{
    static const char *const bad[] = {"5\nhello\r\n",
                                      "x\r\n",
                                      "\r\n",
                                      "-5\r\n",
                                      "5 5\n",
                                      "5 5\r\nhello\r\n",
                                      "5;\177\r\nhello\r\n",
                                      "0\r\na(b: c\r\n\r\n",
                                      "0\r\na: \177\r\n\r\n",
                                      "5\r\nhelloX\r\n",
                                      "5x\r\nhello\r\n",
                                      "00000000000005\r\nhello\r\n",
                                      "0\r\nno field\r\n\r\n",
                                      "0\r\na b: c\r\n\r\n",
                                      "5;\ra\r\nhello\r\n"};

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (strcmp(pass(chunked, bad[i], 100), "bad") != 0)
            fail_msg("taken: %s", bad[i]);
}

TEST(test_a_line_has_a_bound)
{
    static uint8_t line[PROXY_LINE_MAX + 1];
    struct proxy_body body = chunked;
    size_t taken, kept;

    memset(line, '1', sizeof line);
    assert_true(proxy_body_pass(&body, line, 10, &taken, &kept));
    assert_int_equal(taken, 0);
    assert_false(proxy_body_pass(&body, line, sizeof line, &taken, &kept));
}

TEST(test_what_ends_a_body)
{
    struct proxy_head head = {.status = 200, .has_length = true, .length = 3};

    assert_string_equal(pass(proxy_body_of_answer(&head, false), "abcdef", 2), "abc");
    assert_true(proxy_body_of_answer(&head, true).is_done);
    head.status = 304;
    assert_true(proxy_body_of_answer(&head, false).is_done);
    head = (struct proxy_head){.status = 200};
    assert_int_equal(proxy_body_of_answer(&head, false).framing, PROXY_ENDLESS);
    assert_true(proxy_body_of_request(&head).is_done);
    head.status = 101;
    assert_int_equal(proxy_body_of_answer(&head, false).framing, PROXY_ENDLESS);
    head = (struct proxy_head){.is_chunked = true};
    assert_int_equal(proxy_body_of_request(&head).framing, PROXY_CHUNKED);
}

TEST(test_trailers_are_limited_like_headers)
{
    struct proxy_body body = chunked;
    uint8_t last[] = "0\r\n", line[] = "X-A: 123456789\r\n";
    size_t taken, kept, size = 0;

    assert_true(proxy_body_pass(&body, last, sizeof last - 1, &taken, &kept));
    while (size <= PROXY_HEAD_MAX && proxy_body_pass(&body, line, sizeof line - 1, &taken, &kept))
        size += taken;
    assert_int_equal(size, PROXY_HEAD_MAX);
    assert_true(body.is_too_large);
}
