/* The scripts for shells. Shells source them in tests/cluster/completion_test.c. */
#include "cli_fixture.h"

TEST(test_scripts)
{
    struct told told;

    tool(&told, "completion", "bash", NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "complete -F _gossamer gossamer\n");
    tool(&told, "completion", "zsh", NULL);
    assert_memory_equal(told.out, "#compdef gossamer\n", 18);
    tool(&told, "completion", "fish", NULL);
    assert_has(told.out, "complete -c gossamer ");
    tool(&told, "completion", "tcsh", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "bash, zsh or fish");
}
