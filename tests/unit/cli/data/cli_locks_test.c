/* cli_locks_test.c: who leads, who holds which lock, and when an election is over. */
#include "cli_fixture.h"
#include "data/cli_lock.h"

static struct stub stub;
static struct told told;

static int setup(void **state)
{
    (void)state;
    stub_open(&stub);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stub_close(&stub);
    return 0;
}

/* They did not run where nobody had made one. */
TEST(test_the_examples_make_their_namespace)
{
    const struct cli_command *command;
    unsigned count = 0;

    for (unsigned i = 0; (command = cli_command_at(i)); i++)
        if (command->run == cli_lock || command->run == cli_elect) {
            assert_has(command->example, "gossamer namespaces set strong conflict=strong && ");
            count++;
        }
    assert_int_equal(count, 2);
}

TEST_ANEW(test_locks_of_a_namespace)
{
    tool(&told, "locks", "lk", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "a    holds 2026  7     host-7");
    assert_has(told.out, "a    waits 2027  8     host-8");
    assert_null(strstr(told.out, "\nb"));
    tool(&told, "locks", "lk", "-o", "json", "--addr", stub.addr, NULL);
    assert_has(told.out, "\"state\": \"waits\"");
}

TEST_ANEW(test_an_election_without_a_program)
{
    tool(&told, "elect", "app/free", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "elect", "app/free", "--addr", stub.addr, "--", "/none", NULL);
    assert_int_equal(told.code, LOCK_EXIT_NONE);
    tool(&told, "elect", "app/none", "--observe", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_REFUSED);
}

/* The program of a leader runs again and again, until somebody ends this one. */
TEST_ANEW(test_an_election_goes_on)
{
    tool(&told, "elect", "app/free", "--addr", stub.addr, "--", "sh", "-c",
         "echo leads; if test -e $0; then rm $0; kill $PPID; sleep 9; else : > $0; fi",
         "/tmp/gossamer-elect-test", NULL);
    assert_string_equal(told.out, "leads\nleads\n");
    assert_int_equal(told.code, 128 + SIGTERM);
}
