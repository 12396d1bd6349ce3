/* Every peer is asked for what it knows itself, and counted once. */
#include "cli_fixture.h"

TEST(test_each_peer)
{
    struct stub stub;
    struct cli cli = {.timeout_ms = 5000};
    json_t *answers;
    unsigned silent;

    stub_open(&stub);
    cli.addresses = stub.addr;
    assert_int_equal(cli_each_peer(&cli, "/v1/rtt", &answers, &silent), CLI_DONE);
    assert_int_equal(json_object_size(answers), 1);
    assert_non_null(json_object_get(answers, "peer-1"));
    assert_int_equal(silent, 0);
    json_decref(answers);
    assert_int_equal(cli_each_peer(&cli, "/locked", &answers, &silent), CLI_DONE);
    assert_int_equal(silent, 1);
    json_decref(answers);
    stub_close(&stub);
}

TEST(test_rows_stand_in_the_order_of_their_names)
{
    json_t *rows =
        json_pack("[{s:s},{s:s},{},{s:s}]", "peer", "peer-10", "peer", "peer-2", "peer", "a");
    char *text;

    assert_ptr_equal(cli_by_name(rows, "peer"), rows);
    text = json_dumps(rows, JSON_COMPACT);
    assert_string_equal(text, "[{},{\"peer\":\"a\"},{\"peer\":\"peer-2\"},{\"peer\":\"peer-10\"}]");
    free(text);
    json_decref(rows);
}
