#include <signal.h>

#include "host_world.h"

static void raise_and_turn(int number)
{
    raise(number);
    for (unsigned i = 0; i < 3; i++)
        world_turn();
}

TEST_WITH(test_signals, world_open, world_close)
{
    host_signals_start(&world);
    world.log.level = LEVEL_ERROR;
    raise_and_turn(SIGHUP);
    assert_false(world.is_stopping);
    raise_and_turn(SIGPIPE); /* ignored */
    raise_and_turn(SIGXFSZ); /* same: the write that was too long fails */
    raise_and_turn(SIGTERM);
    assert_true(world.is_stopping);
    assert_int_equal(world.exit, HOST_EXIT_OK);
    host_signals_stop(&world);
}
