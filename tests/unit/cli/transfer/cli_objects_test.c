/* JSON: lists of objects, objects one after the other, an object of keys and values. */
#include "cli_preview.h"

TEST(test_records)
{
    ASSERT_READ("{\"key\":\"a\",\"value\":\"\xC3\xBC\\n\"}\n{\"key\":\"7\",\"value\":[1,2]}\n",
                "[{\"key\": \"a\", \"value\": \"\\u00fc\\n\"},\n {\"value\": [1, 2], \"key\": 7}]",
                NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":null}\n",
                "{\"key\":\"a\",\"value\":\"1\"}\r\n{\"key\":\"b\",\"value\":null}\r\n", NULL);
    ASSERT_READ("{\"key\":\"a b\",\"value\":{\"id\":\"a b\",\"n\":1}}\n",
                "{ \"id\": \"a b\", \"n\": 1 }", "--key=id");
    ASSERT_READ("{\"key\":\"x\",\"value\":2}\n", "[{\"id\":\"x\",\"n\":2,\"m\":3}]", "--key=id",
                "--value=n");
}

/* 1.10 is no 1.1, and thirty digits are more than a double holds. */
TEST(test_numbers_stay_as_written)
{
    ASSERT_READ("{\"key\":\"a\",\"value\":1.10}\n"
                "{\"key\":\"b\",\"value\":123456789012345678901234567890}\n"
                "{\"key\":\"c\",\"value\":{\"d\":\"} e\",\"f\":[1e2]}}\n",
                "{\"a\": 1.10, \"b\": 123456789012345678901234567890,\n"
                " \"c\": {\"d\": \"} e\", \"f\": [ 1e2 ]}}",
                NULL);
}

TEST(test_what_is_not_clear)
{
    ASSERT_REFUSED("one record or a map of keys to values", "--format ndjson",
                   "{\"key\":\"a\",\"value\":\"1\"}", NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1\"}\n", "{\"key\":\"a\",\"value\":\"1\"}",
                "--format=ndjson");
    ASSERT_READ("{\"key\":\"key\",\"value\":\"a\"}\n{\"key\":\"value\",\"value\":\"1\"}\n",
                "{\"key\":\"a\",\"value\":\"1\"}", "--format=json");
    ASSERT_REFUSED("line 2: this object has no string or number field \"key\"",
                   "--key NAME, one of: id n", "[\n{\"id\":1,\"n\":2}]", NULL);
    ASSERT_REFUSED("no field \"v\"", "--value", "[{\"key\":1,\"n\":2}]", "--value=v");
}

TEST(test_wrapped_records)
{
#define WRAPPED "{\"count\":1,\"data\":[{\"id\":\"a\",\"n\":1}]}"
#define RECORD "{\"key\":\"a\",\"value\":{\"id\":\"a\",\"n\":1}}\n"
    ASSERT_REFUSED("inside the field \"data\"", "--key NAME, one of: id n", WRAPPED, NULL);
    ASSERT_READ(RECORD, WRAPPED, "--key=id");
    ASSERT_READ(RECORD, "{\"a\":{\"b\": [ {\"id\":\"a\",\"n\":1} ]},\"c\":[]}", "--key=id");
    ASSERT_READ("{\"key\":\"count\",\"value\":1}\n"
                "{\"key\":\"data\",\"value\":[{\"id\":\"a\",\"n\":1}]}\n",
                WRAPPED, "--format=json");
    ASSERT_READ("{\"key\":\"1\",\"value\":" WRAPPED "}\n", WRAPPED, "--key=count");
    ASSERT_REFUSED("\"a\" or another array", "jq", "{\"a\":[{\"id\":1}],\"b\":[{}]}", "--key=id");
    ASSERT_REFUSED("inside the field \"items\"", "jq", "{\"items\":{\"a\":1},\"count\":1}", NULL);
    ASSERT_REFUSED("inside the field \"b\"", "--format ndjson", "{\"id\":1,\"b\":[{\"id\":2}]}",
                   "--key=id");
    ASSERT_REFUSED("line 3: this object has no", "--key", "{\"a\":\n[{\"id\":1},\n{}]}",
                   "--key=id");
}

TEST(test_comments)
{
#define PAIRS "{\"key\":\"a\",\"value\":\"// #\"}\n{\"key\":\"b\",\"value\":2}\n"
    ASSERT_READ(PAIRS, "// exported\n" PAIRS "# 2 \"rows\n", NULL);
    ASSERT_READ(PAIRS, "{\"key\":\"a\",\"value\":\"// #\"},\n{\"key\":\"b\",\"value\":2},\n", NULL);
    ASSERT_READ(PAIRS, "/* a,\n b */ {\"a\": \"// #\", // one\n \"b\": /**/ 2}", NULL);
    ASSERT_REFUSED("line 3: expected an object", "first on line 1", "# a\n[ /*\n*/ 5]", NULL);
}

TEST(test_what_is_broken)
{
    ASSERT_REFUSED("line 2: ", "--format", "{\n \"a\": 1,,\n}", NULL);
    ASSERT_REFUSED("not closed", "error", "[{\"key\":1,\"value\":2}", NULL);
    ASSERT_REFUSED("not closed", "error", "[", "--format=json");
    ASSERT_REFUSED("comma is missing", "error", "[{\"key\":1}\n{\"key\":2}]", NULL);
    ASSERT_REFUSED("text after the array", "error", "[{\"key\":1}]\nx", NULL);
    ASSERT_REFUSED("expected an object, got 5", "error", "[5]", NULL);
    ASSERT_REFUSED("line 1: duplicate", "error", "{\"a\":1,\"a\":2}", NULL);
}

TEST(test_an_object_without_a_possible_key)
{
    ASSERT_REFUSED("no string or number field", "extract nested records first", "{\"data\":[]}",
                   "--key=id");
}
