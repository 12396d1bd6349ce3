/* Which keys have several values, and how every peer is asked. */
#include "cli_fixture.h"

TEST(test_conflicts)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "conflicts", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "app/split now");
    tool(&told, "conflicts", "other", "--addr", stub.addr, NULL);
    assert_string_equal(told.out, "");
    assert_has(told.err, "no key has conflicting values");
    tool(&told, "conflicts", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"name\":\"app/split\"}],\"silent\":0}\n");
    stub_close(&stub);
}
