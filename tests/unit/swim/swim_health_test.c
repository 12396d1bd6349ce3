/* swim_health_test.c: local health stays in its bounds and lengthens times. */
#include "network.h"

TEST(test_health_has_bounds_and_scales)
{
    struct swim swim = {0};

    swim_health_better(&swim);
    assert_int_equal(swim_health(&swim), 0);
    assert_int_equal(swim_scaled(&swim, 500), 500);
    swim_health_worse(&swim, 3);
    swim_health_better(&swim);
    assert_int_equal(swim_health(&swim), 2);
    assert_int_equal(swim_scaled(&swim, 500), 1500);
    swim_health_worse(&swim, 100);
    assert_int_equal(swim_health(&swim), SWIM_HEALTH_MAX);
}

TEST(test_what_the_room_is_busy_with)
{
    struct network *network = network_joined(4, 1);
    struct swim *swim = network->peers[0].swim;
    struct swim_work work = swim_work(swim);

    assert_int_equal(work.suspects, 0);
    assert_int_equal(work.period_us, INSTANT_MS(500));
    assert_int_equal(work.suspicion_us, 3 * INSTANT_MS(500));
    swim_health_worse(swim, 1);
    assert_int_equal(swim_work(swim).period_us, 2 * work.period_us);
    swim_accuse(swim, network->now, swim_slot(swim, network->peers[1].id8), network->peers[2].id8,
                false);
    assert_int_equal(swim_work(swim).suspects, 1);
    assert_int_equal(swim_work(swim).news, work.news + 1);
    network_delete(network);
}
