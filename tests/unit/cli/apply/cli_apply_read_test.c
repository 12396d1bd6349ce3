/* cli_apply_read_test.c: the values that the reader makes of YAML. Its error messages are tested in
 * tests/clients/apply.py. */
#include "test.h"

#include "apply/cli_apply.h"

static void assert_json(const json_t *json, const char *expected)
{
    char *text = json_dumps(json, JSON_COMPACT);

    assert_string_equal(text, expected);
    free(text);
}

TEST(test_a_field_has_a_type_and_a_fallback)
{
    static const char text[] =
        "routes:\n"
        "- {a: 007, b: '80', c: true, d: no, e_bytes: 2k, f: 20.0, g: 1.10, h_ms: 5m}\n";
    struct apply apply = {.path = "test"};

    assert_int_equal(cli_apply_read(&apply, slice_text(text)), CLI_DONE);
    assert_json(apply.entries[0].fields,
                "{\"a\":7,\"b\":\"80\",\"c\":true,\"d\":\"no\","
                "\"e_bytes\":\"2k\",\"f\":\"20.0\",\"g\":\"1.10\",\"h_ms\":\"5m\"}");
    assert_json(apply.entries[0].fallbacks, "{\"a\":\"007\",\"b\":80,\"c\":\"true\",\"d\":false,"
                                            "\"e_bytes\":2048,\"f\":20,\"h_ms\":300000}");
    cli_apply_close(&apply);
}

TEST(test_nested_values_stay_text)
{
    static const char text[] = "routes: [{a: {b: 007, c: true}, d: [1.10]}]";
    struct apply apply = {.path = "test"};

    assert_int_equal(cli_apply_read(&apply, slice_text(text)), CLI_DONE);
    assert_json(apply.entries[0].fields, "{\"a\":{\"b\":\"007\",\"c\":\"true\"},\"d\":[\"1.10\"]}");
    cli_apply_close(&apply);
}

TEST(test_an_entry_overrides_what_it_merges)
{
    static const char text[] = "routes:\n"
                               "- &first {a: x, b: 1}\n"
                               "sites:\n"
                               "- <<: *first\n"
                               "  b: y\n";
    struct apply apply = {.path = "test"};

    assert_int_equal(cli_apply_read(&apply, slice_text(text)), CLI_DONE);
    assert_int_equal(apply.entries[1].kind, APPLY_SITE);
    assert_json(apply.entries[1].fields, "{\"b\":\"y\",\"a\":\"x\"}");
    assert_json(apply.entries[1].fallbacks, "{}");
    assert_json(apply.entries[1].lines, "{\"b\":5,\"a\":2}");
    cli_apply_close(&apply);
}
