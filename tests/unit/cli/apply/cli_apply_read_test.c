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

static void set_variables(void)
{
    assert_int_equal(setenv("APPLY_WORD", "a: ${APPLY_WORD} #", 1), 0);
    assert_int_equal(setenv("APPLY_NUMBER", "80", 1), 0);
    assert_int_equal(setenv("APPLY_EMPTY", "", 1), 0);
    assert_int_equal(setenv("APPLY_CRLF", "secret\r", 1), 0);
    assert_int_equal(unsetenv("APPLY_UNSET"), 0);
}

TEST(test_variables_are_expanded_once_and_other_dollars_stay)
{
    static const char text[] = "namespaces:\n"
                               "  app${APPLY_NUMBER}: {ttl: '${APPLY_UNSET:-1h}${APPLY_EMPTY}'}\n"
                               "routes:\n"
                               "- tcp: ${APPLY_NUMBER}\n"
                               "  other: ^/(a)$ ${1} ${a.b} $$ $HOME $${APPLY_UNSET}\n"
                               "  basic_auth:\n"
                               "    u${APPLY_NUMBER}: ${APPLY_WORD}\n"
                               "    b: $2y$10$ABC$argon2id$v=19$${APPLY_WORD}${\n"
                               "    c: k9${x!}p${q $APPLY_UNSET\n";
    struct apply apply = {.path = "test"};

    set_variables();
    assert_int_equal(cli_apply_read(&apply, slice_text(text)), CLI_DONE);
    assert_string_equal(apply.entries[0].name, "app80");
    assert_json(apply.entries[0].fields, "{\"ttl\":\"1h\"}");
    assert_json(
        apply.entries[1].fields,
        "{\"tcp\":80,\"other\":\"^/(a)$ ${1} ${a.b} $$ $HOME ${APPLY_UNSET}\",\"basic_auth\":{"
        "\"u80\":\"a: ${APPLY_WORD} #\","
        "\"b\":\"$2y$10$ABC$argon2id$v=19${APPLY_WORD}${\","
        "\"c\":\"k9${x!}p${q $APPLY_UNSET\"}}");
    cli_apply_close(&apply);
}

TEST(test_a_value_that_cannot_be_meant_is_refused)
{
    static const char *const fields[] = {
        "basic_auth: {a: '${APPLY_UNSET}'}",
        "basic_auth: {a: 'x${APPLY_EMPTY}'}",
        "basic_auth: {a: '${APPLY_CRLF}'}",
        "basic_auth: {a: $APPLY_WORD}",
        "basic_auth: {a: '${APPLY_WORD'}",
        "basic_auth: {a: '${{ secrets.WORD }}'}",
        "basic_auth: {a: '${env:APPLY_WORD}'}",
        "basic_auth: {a: '${APPLY_UNSET:-${APPLY_WORD}}'}",
        "basic_auth: {'80': a, '${APPLY_NUMBER}': b}",
        "request_headers: {Authorization: 'Bearer ${APPLY_UNSET}'}",
        "request_headers: {Authorization: Bearer $APPLY_WORD}",
        "path: /${APPLY_UNSET}",
        "response_headers: {A: '${APPLY_UNSET}'}",
        "service: ${APPLY_UNSET}",
        "redirect: https://${APPLY_UNSET}/x",
        "quota_bytes: 1.5GB",
        "<<: [{a: 1}]",
    };

    set_variables();
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        struct apply apply = {.path = "test"};
        char text[200];

        snprintf(text, sizeof text, "routes:\n- %s\n", fields[i]);
        assert_int_equal(cli_apply_read(&apply, slice_text(text)), CLI_USAGE);
        cli_apply_close(&apply);
    }
}
