/* Import reads back what export writes. */
#include "cli_preview.h"
#include "cli_query.h"

#define PLAIN ",null,\"{}\"]\n"

static const char ROWS[] =
    "{\"columns\":[\"key\",\"value\",\"expires\",\"#meta\"]}\n"
    "[\"ada\",\"{\\\"name\\\":\\\"Ada\\\",\\\"age\\\":9007199254740993,"
    "\\\"zip\\\":\\\"10115\\\"}\"" PLAIN
    "[\"=bob\",\"{ \\\"name\\\": \\\"=1+1\\\", \\\"age\\\": -1.50, "
    "\\\"tags\\\": [1, \\\"a\\\"], \\\"=f\\\": \\\"[1]\\\" }\"" PLAIN
    "[\"eve\",\"{\\\"name\\\":\\\"\\\",\\\"age\\\":null,\\\"$key\\\":\\\"'@"
    "a\\\",\\\"\\\":true}\"" PLAIN "[\"text\",\"a, \\\"b\\\"\\n\"" PLAIN "[\"empty\",\"\"" PLAIN
    "[\" \",\"{}\"" PLAIN "[\"list\",\"[1, 2]\"" PLAIN
    "[\"twice\",\"{\\\"a\\\":1,\\\"a\\\":2}\"" PLAIN "[\"count\",5" PLAIN
    "[\"bytes\",{\"b64\":\"+/8=\"}" PLAIN "[\"a\\nb\",\"x\"" PLAIN
    "[{\"b64\":\"/w==\"},\"y\"" PLAIN DONE;

static const char RECORDS[] =
    "{\"key\":\"ada\",\"value\":{\"name\":\"Ada\",\"age\":9007199254740993,\"zip\":\"10115\"}}\n"
    "{\"key\":\"=bob\",\"value\":{\"name\":\"=1+1\",\"age\":-1.50,\"tags\":[1,\"a\"],\"=f\":\"[1]"
    "\"}}\n"
    "{\"key\":\"eve\",\"value\":{\"name\":\"\",\"age\":null,\"$key\":\"'@a\",\"\":true}}\n"
    "{\"key\":\"text\",\"value\":\"a, \\\"b\\\"\\n\"}\n"
    "{\"key\":\"empty\",\"value\":\"\"}\n"
    "{\"key\":\" \",\"value\":{}}\n"
    "{\"key\":\"list\",\"value\":[1,2]}\n";
static const char ODD_RECORDS[] = "{\"key\":\"count\",\"value\":\"5\"}\n"
                                  "{\"key\":\"bytes\",\"value_b64\":\"+/8=\"}\n"
                                  "{\"key_b64\":\"YQpi\",\"value\":\"x\"}\n"
                                  "{\"key_b64\":\"/w==\",\"value\":\"y\"}\n";

static void assert_records(const struct told *result)
{
    assert_int_equal(result->code, CLI_DONE);
    assert_has(result->out, RECORDS);
    assert_has(result->out, ODD_RECORDS);
}

TEST(test_ndjson)
{
    struct told exported, imported;

    QUERY(&exported, "200 OK", ROWS, "export", "app");
    assert_records(&exported);
    assert_has(exported.out, "{\"key\":\"twice\",\"value\":\"{\\\"a\\\":1,\\\"a\\\":2}\"}");
    assert_string_equal(exported.err, "exported 12 keys\n");
    preview_bytes(&imported, slice_text(exported.out), (const char *const[4]){NULL});
    assert_string_equal(imported.out, exported.out);
}

TEST(test_csv)
{
    struct told exported, imported;

    QUERY(&exported, "200 OK", ROWS, "export", "app", "-o", "csv");
    assert_string_equal(exported.out,
                        "$key,name,age,zip,tags,'=f,$.$key,$.,$key_b64,$value,$value_b64\n"
                        "ada,Ada,9007199254740993,\"10115\",,,,,,,\n"
                        "'=bob,'=1+1,-1.50,,\"[1, \"\"a\"\"]\",'[1],,,,,\n"
                        "eve,\"\",null,,,,''@a,true,,,\n"
                        "text,,,,,,,,,\"a, \"\"b\"\"\n"
                        "\",\n"
                        "empty,,,,,,,,,\"\",\n"
                        "\" \",,,,,,,,,\"{}\",\n"
                        "list,,,,,,,,,\"[1, 2]\",\n"
                        "twice,,,,,,,,,\"{\"\"a\"\":1,\"\"a\"\":2}\",\n"
                        "count,,,,,,,,,\"5\",\n"
                        "bytes,,,,,,,,,,'+/8=\n"
                        ",,,,,,,,YQpi,x,\n"
                        ",,,,,,,,/w==,y,\n");
    assert_has(exported.err, "are in the column $value (1 of them)");
    preview_bytes(&imported, slice_text(exported.out), (const char *const[4]){NULL});
    assert_records(&imported);
    assert_has(imported.out, "{\"key\":\"twice\",\"value\":\"{\\\"a\\\":1,\\\"a\\\":2}\"}");
}

TEST(test_nothing_is_dropped_silently)
{
    struct told result;

    QUERY(&result, "200 OK",
          "{\"columns\":[\"key\",\"value\",\"expires\",\"#meta\"]}\n"
          "[\"a\",\"1\",null,\"{\\\"siblings\\\":true}\"]\n" DONE,
          "export", "app");
    assert_int_equal(result.code, CLI_PARTIAL);
    assert_has(result.err, "conflict: a: ");
    QUERY(&result, "200 OK",
          "{\"columns\":[\"key\",\"value\",\"expires\",\"#meta\"]}\n"
          "[\"a\",\"1\"" PLAIN "[\"b\",null" PLAIN DONE,
          "export", "app");
    assert_int_equal(result.code, CLI_PARTIAL);
    assert_has(result.err, "skipped: b: ");
    QUERY(&result, "200 OK",
          "{\"columns\":[\"key\",\"value\",\"expires\",\"#meta\"]}\n"
          "[\"a\",\"1\"" PLAIN,
          "export", "app", "-o", "csv");
    assert_int_equal(result.code, CLI_UNREACHABLE);
    assert_string_equal(result.out, "");
    setenv("TMPDIR", "/dev/null", 1);
    QUERY(&result, "200 OK", ROWS, "export", "app", "-o", "csv");
    unsetenv("TMPDIR");
    assert_int_equal(result.code, CLI_FAILURE);
    assert_has(result.err, "cannot use a temporary file in /dev/null");
    tool(&result, "export", "a\" --", NULL);
    assert_int_equal(result.code, CLI_USAGE);
}
