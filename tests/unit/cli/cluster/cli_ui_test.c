/* Where the page is; no peer is asked. */
#include "cli_fixture.h"

TEST(test_address)
{
    struct told told;

    tool(&told, "ui", "--addr", "https://db.example:7480/", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_string_equal(told.out, "https://db.example:7480/ui/\n");
    tool(&told, "ui", "-o", "json", "--addr", "17001", NULL);
    assert_string_equal(told.out, "{\"url\":\"http://127.0.0.1:17001/ui/\"}\n");
    tool(&told, "ui", "--addr", "unix:/run/api.sock", NULL);
    assert_int_equal(told.code, CLI_USAGE);
}
