/* `gossamer index`. */
#include "cli_fixture.h"

#define INDEXES(state)                                                                             \
    "{\"indexes\":[{\"ns\":\"app\",\"field\":\"age\",\"state\":\"ready\"},{\"ns\":\"app\","        \
    "\"field\":\"a/b\",\"state\":\"" state "\",\"progress\":0.425}]}"

/* Runs a subcommand for the field a/b, against a peer with this override. */
static void index_tool(struct told *result, struct stub_override override, const char *word,
                       const char *option)
{
    struct stub stub;

    stub_override = override;
    stub_open(&stub);
    tool(result, "--addr", stub.addr, "index", word, strcmp(word, "ls") ? "app" : NULL, "a/b",
         option, NULL);
    stub_close(&stub);
}

TEST(test_add_waits_until_the_index_is_ready)
{
    struct told result;

    index_tool(&result, (struct stub_override){"", "200 OK", INDEXES("ready"), INDEXES("building")},
               "add", NULL);
    assert_string_equal(result.err, "the index is ready\n");
    index_tool(&result,
               (struct stub_override){"", "200 OK", "{\"indexes\":[]}", INDEXES("building")}, "add",
               NULL);
    assert_int_equal(result.code, CLI_NOT_FOUND);
    index_tool(&result,
               (struct stub_override){"PUT /v1/indexes/app/a%2Fb ", "202 Accepted",
                                      INDEXES("building"), NULL},
               "add", "--no-wait");
    assert_int_equal(result.code, CLI_DONE);
    assert_has(result.err, "building the index");
}

TEST(test_list_and_remove)
{
    struct told result;

    index_tool(&result,
               (struct stub_override){"GET /v1/indexes ", "200 OK", INDEXES("building"), NULL},
               "ls", NULL);
    assert_has(result.out, "app       a/b   building     42 %\n");
    index_tool(
        &result,
        (struct stub_override){"DELETE /v1/indexes/app/a%2Fb ", "200 OK", "{\"indexes\":[]}", NULL},
        "rm", NULL);
    assert_string_equal(result.err, "removed the index\n");
}
