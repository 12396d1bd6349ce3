/* cli_debug_test.c: what a peer is busy with, as tables. */
#include "cli_fixture.h"

TEST(test_what_a_peer_is_busy_with)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "top", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "700 app       img/7\n");
    tool(&told, "trace", "--addr", stub.addr, NULL);
    assert_has(told.out, "123.40    200 GET    /v1/kv/app/a 4bf92f35\n");
    tool(&told, "trace", "4bf9", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "GET /v1/kv/app/a: 200 after 123.40 ms\n");
    assert_has(told.out, "peer-2 120.10 edge, coord\n");
    tool(&told, "trace", "77", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_NOT_FOUND);
    stub_close(&stub);
}
