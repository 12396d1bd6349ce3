/* How many instances a load asks for. */
#include "cli_fixture.h"

TEST(test_more_at_once_fewer_after_a_while)
{
    struct cli_scale scale = {.min = 2, .max = 10, .target = 70};

    assert_int_equal(cli_scale_wanted(&scale, 0, -1), 2);
    assert_int_equal(cli_scale_wanted(&scale, 2, 76), 2); /* near enough */
    assert_int_equal(cli_scale_wanted(&scale, 2, 80), 3);
    assert_int_equal(cli_scale_wanted(&scale, 4, 700), 10);
    for (unsigned i = 1; i < CLI_SCALE_LOOKS; i++)
        assert_int_equal(cli_scale_wanted(&scale, 10, 20), 10);
    assert_int_equal(cli_scale_wanted(&scale, 10, 20), 3);
}

TEST(test_crashed_instances_are_still_wanted)
{
    struct cli_scale scale = {.min = 1, .max = 20, .target = 70};

    assert_int_equal(cli_scale_wanted(&scale, 4, 100), 6);
    for (unsigned i = 0; i < 2 * CLI_SCALE_LOOKS; i++)
        assert_int_equal(cli_scale_wanted(&scale, 1, 100), 6);
    for (unsigned i = 0; i < 2 * CLI_SCALE_LOOKS; i++) /* nobody is left to say a load */
        assert_int_equal(cli_scale_wanted(&scale, 0, -1), 6);
    for (unsigned i = 1; i < CLI_SCALE_LOOKS; i++) /* the one that is left has little to do */
        assert_int_equal(cli_scale_wanted(&scale, 1, 10), 6);
    assert_int_equal(cli_scale_wanted(&scale, 1, 10), 1);

    scale = (struct cli_scale){.min = 1, .max = 20, .target = 70, .last = 4}; /* 3 are critical */
    assert_int_equal(cli_scale_wanted(&scale, 1, 100), 4);
}

TEST(test_what_cannot_be)
{
    struct stub stub;
    struct told told;

    stub_open(&stub);
    tool(&told, "service", "scale", "web", "3", "2", "true", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    tool(&told, "service", "scale", "web", "9", "9", "/none", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, "cannot run /none: No such file or directory");
    tool(&told, "service", "load", "web-80", "75", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_DONE);
    tool(&told, "service", "load", "web-80", "much", "--addr", stub.addr, NULL);
    assert_int_equal(told.code, CLI_USAGE);
    stub_close(&stub);
}
