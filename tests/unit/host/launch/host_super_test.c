/* host_super_test.c: which peers are started again, and when. tests/cluster/peers_test.c runs them.
 */
#include <signal.h>

#include "test.h"
#include "host.h"
#include "launch/host_super.h"

#define EXIT_WITH(code) ((code) << 8)

/* Runs a peer for `ms` and returns the pause before its next life; UINT64_MAX: there is none. */
static uint64_t life(struct host_child *child, uint64_t ms, int status)
{
    instant end = child->started + INSTANT_MS(ms);

    child->pid = 1;
    host_child_ended(child, status, end);
    assert_int_equal(child->pid, 0);
    if (child->due == INSTANT_NEVER)
        return UINT64_MAX;
    child->started = child->due;
    return (child->due - end) / 1000;
}

TEST(test_crashes_are_mended_more_and_more_slowly)
{
    struct host_child child = {.started = INSTANT_S(100)};
    uint64_t pause = 100;

    for (unsigned i = 0; i < 20; i++, pause = 2 * pause < 30000 ? 2 * pause : 30000)
        assert_int_equal(life(&child, 10, SIGSEGV), pause);
    assert_int_equal(life(&child, 5000, SIGSEGV), 100);
    assert_int_equal(life(&child, 10, EXIT_WITH(HOST_EXIT_BIND)), 200); /* it did run before */
}

TEST(test_who_stays_away)
{
    struct host_child child = {.started = INSTANT_S(100)};

    assert_true(life(&child, 100, EXIT_WITH(HOST_EXIT_CONFIG)) == UINT64_MAX); /* it cannot start */
    assert_int_equal(life(&child, 9000, EXIT_WITH(HOST_EXIT_FAILURE)), 100);
    assert_true(life(&child, 9000, EXIT_WITH(HOST_EXIT_OK)) == UINT64_MAX); /* it has left */
}
