/* resp_parse_test.c: requests whole, in every pieces, and all that is none. */
#include "edge_client.h"
#include "guard.h"
#include "resp/resp_parse.h"

static const struct resp_bounds bounds = {.count = 4, .size = 9, .total = 60};
static struct slice args[4];

static enum status parse(const char *text)
{
    struct resp_parser parser = {0};

    return resp_parse(&parser, slice_text(text), &bounds, args);
}

TEST(test_a_request)
{
    static const char text[] = "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\na\r\nb\r\n*1\r\n";
    struct resp_parser parser = {0};

    assert_int_equal(resp_parse(&parser, slice_text(text), &bounds, args), STATUS_OK);
    assert_int_equal(parser.count, 3);
    assert_int_equal(parser.at, sizeof text - 1 - 4);
    assert_slice(args[0], "SET");
    assert_slice(args[1], "");
    assert_slice(args[2], "a\r\nb");
}

/* Each time the bytes lie elsewhere, and end where no more may be read. */
TEST(test_every_prefix_waits)
{
    static const char text[] = "*2\r\n$4\r\nECHO\r\n$2\r\nhi\r\n";
    struct resp_parser parser = {0};

    for (size_t size = 1; size < sizeof text; size++) {
        uint8_t *copy = guard_copy(text, size);
        enum status status = resp_parse(&parser, slice_of(copy, size), &bounds, args);

        assert_int_equal(status, size == sizeof text - 1 ? STATUS_OK : STATUS_INCOMPLETE);
        if (status == STATUS_OK) {
            assert_slice(args[0], "ECHO");
            assert_slice(args[1], "hi");
            assert_int_equal(parser.at, size);
        }
        guard_free(copy, size);
    }
}

TEST(test_what_is_no_request)
{
    static const char *const bad[] = {"*01\r\n",
                                      "*1\r\n$01\r\na\r\n",
                                      "*5\r\n",
                                      "*99999999999999999",
                                      "*\r\n",
                                      "*1\n",
                                      "*1\rx",
                                      "*1\r\n:4\r\n",
                                      "*1\r\n$-1\r\n",
                                      "*1\r\n$10\r\n",
                                      "*1\r\n$2\r\nabcd",
                                      "*1\r\n$2\r\nab\rx",
                                      "*1\r\n*1\r\n",
                                      "*1\r\n$4294967297\r\na",
                                      "*1\r\n$\r\n"};

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(parse(bad[i]), STATUS_BAD);
}

/* Redis takes them and says nothing. */
TEST(test_an_array_of_nothing)
{
    static const char *const empty[] = {"*0\r\n", "*-1\r\n", "\r\n", "*-0\r\n"};

    for (size_t i = 0; i < 4; i++) {
        struct resp_parser parser = {0};
        enum status status = resp_parse(&parser, slice_text(empty[i]), &bounds, args);

        assert_int_equal(status, i < 3 ? STATUS_OK : STATUS_BAD);
        assert_int_equal(parser.count, 0);
        assert_int_equal(parser.at, i < 3 ? strlen(empty[i]) : 0);
    }
}

/* In pieces, too, it is nothing, and what follows is whole. */
TEST(test_an_empty_line)
{
    static const char text[] = "\r\n*1\r\n$4\r\nPING\r\n";
    struct resp_parser parser = {0};

    assert_int_equal(resp_parse(&parser, slice_of(text, 1), &bounds, args), STATUS_INCOMPLETE);
    assert_int_equal(resp_parse(&parser, slice_text(text), &bounds, args), STATUS_OK);
    assert_int_equal(parser.at, 2);
    assert_int_equal(parser.count, 0);
    assert_int_equal(parse(text + 2), STATUS_OK);
    assert_slice(args[0], "PING");
}

TEST(test_whole_numbers)
{
    static const char *const bad[] = {"",
                                      "-",
                                      "-0",
                                      "+1",
                                      "007",
                                      "-07",
                                      " 1",
                                      "1 ",
                                      "1x",
                                      "0x1",
                                      "1.0",
                                      "9223372036854775808",
                                      "-9223372036854775809",
                                      "123456789012345678901"};
    static const int64_t good[] = {0, 7, -7, 10, INT64_MAX, INT64_MIN};
    char text[32];
    int64_t number;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(resp_integer(slice_text(bad[i]), &number));
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        snprintf(text, sizeof text, "%lld", (long long)good[i]);
        assert_true(resp_integer(slice_text(text), &number));
        assert_true(number == good[i]);
    }
}

TEST(test_a_request_is_bounded_as_a_whole)
{
    static const char most[] = "*4\r\n$9\r\n123456789\r\n$9\r\n123456789\r\n$9\r\n123456789\r\n";

    assert_int_equal(parse(most), STATUS_INCOMPLETE);
    assert_int_equal(parse("*4\r\n$9\r\n123456789\r\n$9\r\n123456789\r\n$9\r\n123456789\r\n$9\r\n"),
                     STATUS_BAD);
}

TEST(test_a_broken_line_end_is_named)
{
    static const char *const bad[] = {"*1\rx", "*1\r\n$1\rx", "*1\r\n$1\r\nax\n"};

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct resp_parser parser = {0};

        assert_int_equal(resp_parse(&parser, slice_text(bad[i]), &bounds, args), STATUS_BAD);
        assert_non_null(strstr(parser.why, "invalid CRLF in request"));
    }
}
