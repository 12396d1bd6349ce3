/* cli_settings_test.c: settings of namespaces go into an archive and come out of it; where there
 * are keys the replicas stay. */
#include "cli_fixture.h"

TEST(test_settings_travel)
{
    char name[40] = "/tmp/gossamer-set-XXXXXX";
    struct stub stub;
    struct told told;
    int fd = mkstemp(name);

    assert_true(fd >= 0);
    close(fd);
    stub_open(&stub);
    tool(&told, "backup", name, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, ": 2 rows, ");
    tool(&told, "restore", name, "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "kept the current settings of full");
    tool(&told, "restore", name, "--replace", "--yes", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "full already has keys, so its number of replicas was not changed");
    tool(&told, "restore", name, "--ns", "n", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_null(strstr(told.err, "full"));
    stub_close(&stub);
    unlink(name);
}
