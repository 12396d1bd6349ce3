/* A result is complete, or the command fails. */
#include "cli_query.h"

#define BEGUN "{\"columns\":[\"a\"]}\n[1]\n"

TEST(test_a_stream_without_done_fails)
{
    struct told result;

    QUERY(&result, "200 OK", BEGUN "[2", "sql", "SELECT 1");
    assert_int_equal(result.code, CLI_UNREACHABLE);
    assert_has(result.err, "the result is incomplete");
    assert_string_equal(result.out, "");
    QUERY(&result, "200 OK", BEGUN, "sql", "SELECT 1", "-o", "json");
    assert_int_equal(result.code, CLI_UNREACHABLE);
    assert_string_equal(result.out, "[{\"a\":1}");
}

TEST(test_an_error_after_rows)
{
    struct told result;

    QUERY(&result, "200 OK",
          BEGUN "{\"error\":{\"title\":\"Unavailable\",\"status\":503,\"detail\":\"no "
                "replica\",\"hint\":\"use partial=true\"}}\n",
          "sql", "SELECT 1", "-o", "json");
    assert_int_equal(result.code, CLI_UNAVAILABLE);
    assert_string_equal(
        result.err, "error: Unavailable: no replica (503)\nhint: use `gossamer sql --partial`\n");
    assert_string_equal(result.out, "[{\"a\":1}");
}

TEST(test_malformed_streams_fail)
{
    static const char *const streams[] = {"[1]\n" DONE,
                                          BEGUN "[1,2]\n" DONE,
                                          BEGUN "[1\n" DONE,
                                          BEGUN BEGUN DONE,
                                          BEGUN DONE "[2]\n",
                                          "{\"columns\":[1]}\n" DONE,
                                          BEGUN "[{\"b64\":\"!\"}]\n" DONE,
                                          "<html>\n",
                                          DONE};
    struct told result;

    for (size_t i = 0; i < sizeof(streams) / sizeof(streams[0]); i++) {
        QUERY(&result, "200 OK", streams[i], "sql", "SELECT 1");
        assert_int_equal(result.code, CLI_FAILURE);
        assert_string_equal(result.out, "");
    }
}

TEST(test_a_caret_marks_the_place)
{
    struct told result;

    QUERY(&result, "400 Bad Request",
          "{\"title\":\"Invalid query\",\"detail\":\"line 2, column 7: syntax error\"}", "sql",
          "SELECT\n\t'日本' FORM t\nLIMIT 1");
    assert_int_equal(result.code, CLI_USAGE);
    assert_has(result.err, "(400)\n   '日本' FORM t\n          ^\n");
    QUERY(&result, "400 Bad Request",
          "{\"title\":\"Invalid query\",\"detail\":\"reduce, line 1, column 9: incomplete input\"}",
          "sql", "--map", "SELECT 1", "--reduce", "SELECT (");
    assert_has(result.err, "(400)\n  SELECT (\n          ^\n");
    QUERY(&result, "400 Bad Request",
          "{\"title\":\"Invalid query\",\"detail\":\"line 9, column 1: syntax error\"}", "sql",
          "SELECT");
    assert_null(strchr(result.err, '^'));
}
