/* The output formats of `gossamer sql`. */
#include "cli_query.h"

static const char RESULT[] = "{\"progress\":0.5}\n"
                             "\n"
                             "{\"columns\":[\"n\",\"=text\",\"n\"]}\n"
                             "[9007199254740993,\"日本語\",0.30000000000000004]\n"
                             "{\"progress\":0.9}\n"
                             "[-5,\"=1+1\\u001b[2J\",null]\n"
                             "[null,\"a,\\\"b\\\"\\nc\",9e999]\n"
                             "[7,{\"b64\":\"/wA=\"},1.0]\n"
                             "{\"done\":true,\"warnings\":[\"2 keys have\\u001b siblings\"]}\n";

TEST(test_table)
{
    struct told result;

    QUERY(&result, "200 OK", RESULT, "sql", "SELECT 1");
    assert_string_equal(result.out, "               n  =text                          n\n"
                                    "9007199254740993  日本語       0.30000000000000004\n"
                                    "              -5  =1+1\\x1B[2J                 NULL\n"
                                    "            NULL  a,\"b\"\\nc                   9e999\n"
                                    "               7  \\xFF\\x00                     1.0\n");
    assert_string_equal(result.err, "warning: 2 keys have\\x1B siblings\n");
    assert_int_equal(result.code, CLI_DONE);
}

TEST(test_json)
{
    struct told result;

    QUERY(&result, "200 OK", RESULT, "sql", "SELECT 1", "-o", "json");
    assert_string_equal(
        result.out, "[{\"n\":9007199254740993,\"=text\":\"日本語\",\"n:1\":0.30000000000000004},\n"
                    "{\"n\":-5,\"=text\":\"=1+1\\u001b[2J\",\"n:1\":null},\n"
                    "{\"n\":null,\"=text\":\"a,\\\"b\\\"\\nc\",\"n:1\":9e999},\n"
                    "{\"n\":7,\"=text\":{\"b64\":\"/wA=\"},\"n:1\":1.0}]\n");
    QUERY(&result, "200 OK", "{\"columns\":[\"a\"]}\n" DONE, "sql", "SELECT 1", "-o", "json");
    assert_string_equal(result.out, "[]\n");
    QUERY(&result, "200 OK",
          "{\"columns\":[\"a\",\"a:1\",\"a\"]}\n"
          "[1,2,3]\n"
          "[4,5,6]\n" DONE,
          "sql", "SELECT 1", "-o", "ndjson");
    assert_string_equal(result.out, "{\"a\":1,\"a:1\":2,\"a:2\":3}\n"
                                    "{\"a\":4,\"a:1\":5,\"a:2\":6}\n");
}

TEST(test_csv)
{
    struct told result;

    QUERY(&result, "200 OK", RESULT, "sql", "SELECT 1", "-o", "csv");
    assert_string_equal(result.out, "n,'=text,n\n"
                                    "9007199254740993,日本語,0.30000000000000004\n"
                                    "-5,'=1+1\033[2J,\n"
                                    ",\"a,\"\"b\"\"\n"
                                    "c\",9e999\n"
                                    "7,\"{\"\"b64\"\":\"\"/wA=\"\"}\",1.0\n");
    QUERY(&result, "200 OK",
          "{\"columns\":[\"a\"]}\n"
          "[null]\n"
          "[\"12\"]\n"
          "[\"-1\"]\n"
          "[\"+\"]\n"
          "[\"@a\"]\n"
          "[\"\\ta\"]\n"
          "[\"\\ra\"]\n"
          "[\"'=a\"]\n"
          "[\"'a\"]\n"
          "[\"[1]\"]\n" DONE,
          "sql", "SELECT 1", "-o", "csv");
    assert_string_equal(
        result.out, "a\n\"\"\n\"12\"\n\"-1\"\n'+\n'@a\n\"'\ta\"\n\"'\ra\"\n''=a\n'a\n\"[1]\"\n");
}

TEST(test_invalid_arguments)
{
    struct told result;

    tool(&result, "sql", "SELECT ?", "--params", "Oslo", NULL);
    assert_int_equal(result.code, CLI_USAGE);
    assert_has(result.err, "not a JSON array or object");
    tool(&result, "sql", "--reduce", "SELECT 1", NULL);
    assert_has(result.err, "--map with an optional --reduce");
    tool(&result, "sql", NULL);
    assert_has(result.err, "no statement on standard input");
    tool(&result, "sql", "SELECT 1", "-o", "xml", NULL);
    assert_has(result.err, "`-o ndjson` or `-o csv`");
    tool(&result, "status", "-o", "csv", NULL);
    assert_has(result.err, "use `-o table`, `-o wide` or `-o json`");
}
