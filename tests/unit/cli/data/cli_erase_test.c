/* Many keys go at once; the tool stays until they are gone, or until it is clear that some are not.
 */
#include "cli_fixture.h"

TEST(test_a_prefix)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "kv", "del", "app/img/", "--prefix", "-y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "deleting: 0 keys so far\n");
    assert_has(told.err, "deleted 1234 keys with the prefix app/img/");
    tool(&told, "kv", "del", "full", "--prefix", "-y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL);
    assert_has(told.err, "deleted 5 keys");
    tool(&told, "kv", "del", "full", "--prefix", "-y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_PARTIAL);
    assert_has(told.err, "the peer has started another one");
    tool(&told, "kv", "del", "app/img/", "--prefix", "--context", "AQ", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "kv", "del", "/x", "--prefix", "-y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
    tool(&told, "kv", "del", "app/img/", "--prefix", "-y", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_UNREACHABLE);
    assert_has(told.err, "keys may remain");
}
