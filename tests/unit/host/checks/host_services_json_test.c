/* host_services_json_test.c: the field decides the type of a scalar, not its quotes. */
#include "test.h"
#include "checks/host_services_json.h"

static void assert_json(const char *yaml, const char *wanted)
{
    struct fy_document *document = fy_document_build_from_string(NULL, yaml, FY_NT);
    char *json;

    assert_int_equal(fy_document_resolve(document), 0);
    json = host_services_json(fy_document_root(document));
    assert_string_equal(json, wanted);
    free(json);
    fy_document_destroy(document);
}

TEST(test_numbers_and_booleans)
{
    assert_json("{port: \"8080\", weight: 2.0}", "{\"port\":8080,\"weight\":2}");
    assert_json("checks: [{tcp: 'true', fails: '3'}, {grpc: Yes}, {tcp: 'a:1'}]",
                "{\"checks\":[{\"tcp\":true,\"fails\":3},{\"grpc\":true},{\"tcp\":\"a:1\"}]}");
    assert_json("{port: 80x, weight: ''}", "{\"port\":\"80x\",\"weight\":\"\"}");
}

TEST(test_text_stays_as_written)
{
    assert_json("{name: 007, tags: [1, true], meta: {port: 1, version: 1.10}}",
                "{\"name\":\"007\",\"tags\":[\"1\",\"true\"],"
                "\"meta\":{\"port\":\"1\",\"version\":\"1.10\"}}");
    assert_json("a: \"\\\"\\\\\\n\"", "{\"a\":\"\\u0022\\u005c\\u000a\"}");
    assert_json("a: &b [c]\nd: *b\n", "{\"a\":[\"c\"],\"d\":[\"c\"]}");
    assert_json("name:\nid: ~\naddress: 'null'\n",
                "{\"name\":null,\"id\":null,\"address\":\"null\"}");
}
