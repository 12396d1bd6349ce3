/* cli_lock_test.c: a lock is asked for at whichever peer answers. */
#include "cli_fixture.h"
#include "data/cli_lock.h"

TEST(test_the_next_peer_is_asked)
{
    struct stub stub;
    struct told told;
    char addresses[80];

    stub_open(&stub);
    snprintf(addresses, sizeof(addresses), "unix:/nowhere/api.sock,%s", stub.addr);
    tool(&told, "lock", "app/free", "--addr", addresses, "--", "true", NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "lock", "app/free", "--addr", "unix:/nowhere/api.sock", "--", "true", NULL);
    assert_int_equal(told.code, LOCK_EXIT_FAILED);
    assert_has(told.err, "no peer responds");
    stub_close(&stub);
}

TEST(test_somebody_else_has_it)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "lock", "app/held", "--wait", "0s", "--addr", stub.addr, "--", "echo", "x", NULL);
    assert_int_equal(told.code, LOCK_EXIT_BUSY);
    assert_string_equal(told.out, "");
    tool(&told, "lock", "app/none", "--addr", stub.addr, "--", "true", NULL);
    assert_int_equal(told.code, LOCK_EXIT_FAILED);
    stub_close(&stub);
}

/* A peer can refuse a renewal that another accepts, for example if only one requires a token. */
TEST(test_a_refused_renewal_goes_to_the_next_peer)
{
    struct cli cli = {.command = cli_command_at(0)};
    struct cli_lock lock = {.cli = &cli, .path = "/none", .peer_count = 2, .ttl_ms = 60000};
    struct stub stub;

    stub_open(&stub);
    snprintf(lock.peers[0], sizeof lock.peers[0], "%s", stub.addr);
    assert_int_equal(cli_lock_renew(&lock), LOCK_IS_SILENT);
    assert_int_equal(lock.peer, 1);
    stub_close(&stub);
}

TEST(test_what_is_no_lock)
{
    struct told told;

    tool(&told, "lock", "app", "--", "true", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "lock", "app/a", "--ttl", "10ms", "--", "true", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "lock", "app/a", "--limit", "0", "--", "true", NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "--limit from 1 to 1000");
}
