/* A backup of few keys looks where they are, and everywhere when that may not be all. */
#include "cli_fixture.h"

static struct told told;

/* Takes a backup of a namespace; what it says. */
static const char *saved(const char *token, const char *ns)
{
    char name[] = "/tmp/gossamer-few-XXXXXX";
    int fd = mkstemp(name);
    struct stub stub;

    assert_true(fd >= 0);
    close(fd);
    stub_open(&stub);
    setenv("GOSSAMER_TOKEN", token, 1);
    tool(&told, "backup", name, "--ns", ns, "--addr", stub.addr, NULL);
    unsetenv("GOSSAMER_TOKEN");
    stub_close(&stub);
    unlink(name);
    return told.err;
}

TEST(test_only_their_partition_is_read)
{
    assert_has(saved("few", "n"), "backup 1/1  2 rows");
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, ": 2 rows, ");
}

/* Deleted keys, a row that does not come, a peer that cannot tell where keys are. */
TEST(test_doubt_leads_everywhere)
{
    assert_has(saved("few-owed", "n"), "backup 8/8  2 rows");
    assert_has(saved("few", "circle"), "makes no progress");
    assert_has(saved("many", "n"), "backup 8/8  2 rows");
}
