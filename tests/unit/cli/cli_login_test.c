#include "cli_fixture.h"
#include "scratch.h"

TEST(test_the_stored_token_goes_only_to_the_stored_address)
{
    static struct cli cli;
    char home[SCRATCH_SIZE];
    struct stub stub;
    struct told told;

    scratch_make(home);
    stub_open(&stub);
    assert_int_equal(setenv("XDG_CONFIG_HOME", home, 1) | setenv("GOSSAMER_TOKEN", "gos_1", 1), 0);
    tool(&told, "login", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    unsetenv("GOSSAMER_TOKEN");
    cli = (struct cli){.command = cli_command_at(0), .has_address = true, .addresses = "other"};
    assert_int_equal(cli_login_apply(&cli), CLI_DONE);
    assert_null(cli.token);
    cli.has_address = false;
    assert_int_equal(cli_login_apply(&cli), CLI_DONE);
    assert_string_equal(cli.addresses, stub.addr);
    assert_string_equal(cli.token, "gos_1");
    free(cli.token);
    stub_close(&stub);
    scratch_remove(home);
}
