/* resp_line_test.c: inline commands, and lines of other protocols. */
#include "edge_client.h"
#include "guard.h"
#include "resp/resp_parse.h"

static const struct resp_bounds bounds = {.count = 4, .size = 9, .total = 60};
static struct slice args[4];
static struct resp_parser parser;

static enum status parse(const char *text)
{
    parser = (struct resp_parser){0};
    return resp_parse(&parser, slice_text(text), &bounds, args);
}

TEST(test_lines_as_people_save_them)
{
    static const char *const same[][2] = {{"SET k v\n", "v"},
                                          {"SET k v\r\n", "v"},
                                          {"\xef\xbb\xbfSET k v\r\n", "v"},
                                          {" SET\tk  v \n", "v"},
                                          {"SET \"k\" 'v'\r\n", "v"},
                                          {"SET k \"\"\n", ""},
                                          {"SET k \"it's so\"\n", "it's so"},
                                          {"SET k '{\"a\":1}'\n", "{\"a\":1}"},
                                          {"SET k 'a\\b'\n", "a\\b"},
                                          {"SET k /a\\b\n", "/a\\b"}};

    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
        assert_int_equal(parse(same[i][0]), STATUS_OK);
        assert_int_equal(parser.count, 3);
        assert_int_equal(parser.at, strlen(same[i][0]));
        assert_slice(args[0], "SET");
        assert_slice(args[1], "k");
        assert_slice(args[2], same[i][1]);
    }
}

/* Each time the bytes lie elsewhere; a command that has waited is read once more. */
TEST(test_a_line_in_pieces)
{
    static const char text[] = "ECHO hi\r\nPING\r\n";

    parser = (struct resp_parser){0};
    for (size_t size = 1; size < sizeof text; size++) {
        uint8_t *copy = guard_copy(text, size);

        assert_int_equal(resp_parse(&parser, slice_of(copy, size), &bounds, args),
                         size < 9 ? STATUS_INCOMPLETE : STATUS_OK);
        if (size >= 9) {
            assert_int_equal(parser.at, 9);
            assert_int_equal(parser.count, 2);
            assert_slice(args[1], "hi");
        }
        guard_free(copy, size);
    }
}

TEST(test_mistakes_are_named)
{
    static const char *const bad[] = {"SET k \"v\n",      "SET k it's\n",     "SET k \"a\"b\n",
                                      "SET k \"a\\n\"\n", "SET k 'a\\' b'\n", "DEL a b c d\n",
                                      "GET 0123456789\n"};
    static char endless[70000];

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(parse(bad[i]), STATUS_BAD);
        assert_non_null(parser.why);
    }
    memset(endless, 'a', sizeof endless - 1);
    assert_int_equal(parse(endless), STATUS_BAD);
    assert_non_null(strstr(parser.why, "64 KiB"));
}

TEST(test_other_protocols_get_no_answer)
{
    static const char *const foreign[] = {"GET / HTTP/1.1\r\n", "OPTIONS * HTTP/1.1\r\n",
                                          "POST /\"a HTTP/1.0\n", "GET /\r\nSET a 1\r\n"};

    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        assert_int_equal(parse(foreign[i]), STATUS_BAD);
        assert_null(parser.why);
    }
}

TEST(test_binary_data_is_a_protocol_error)
{
    assert_int_equal(parse("\x16\x03\x01"), STATUS_BAD);
    assert_non_null(strstr(parser.why, "control character"));
}
