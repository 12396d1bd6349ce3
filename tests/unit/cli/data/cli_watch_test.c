/* Changes of keys, line by line, and on from the last one when the stream ends. */
#include "cli_fixture.h"

TEST(test_watch)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "watch", "app/img/", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_REFUSED);
    assert_has(told.out, "put      img/7  48213\n");
    assert_has(told.err, "list the keys again (overflow)");
    assert_null(strstr(told.err, "Not ready")); /* it was awaited */
    tool(&told, "watch", "app/img/", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "{\"event\":\"put\",\"key\":\"img/7\",\"size\":48213,\"id\":\"w1.A\"}\n");
    tool(&told, "watch", "/img", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}
