#include "test.h"
#include "os/host_clock.h"

TEST(test_clocks)
{
    instant before = host_clock_now(), after = host_clock_now();

    assert_true(before != 0 && after >= before);
    assert_true(host_clock_wall_ms() > 1700000000000u); /* milliseconds, after 2023 */
}
