#include "test.h"

#include "proxy.h"

TEST(test_nothing_is_done_twice_that_must_not_be)
{
    const struct proxy_try unsent = {.tries = 1, .is_whole = true};
    struct proxy_budget budget = {0};
    struct proxy_try made = unsent;

    assert_true(proxy_may_retry(&made, &budget));
    made.is_sent = true;
    assert_false(proxy_may_retry(&made, &budget)); /* a POST */
    made.is_idempotent = true;
    assert_true(proxy_may_retry(&made, &budget));
    made.is_whole = false;
    assert_false(proxy_may_retry(&made, &budget));
    made = unsent;
    made.is_answered = true;
    assert_false(proxy_may_retry(&made, &budget));
    made = unsent;
    made.tries = PROXY_TRIES_MAX;
    assert_false(proxy_may_retry(&made, &budget));
}

TEST(test_repeats_are_a_share_of_requests)
{
    const struct proxy_try made = {
        .tries = 1, .is_whole = true, .is_sent = true, .is_idempotent = true};
    struct proxy_budget budget = {0};
    unsigned repeats = 0;

    for (unsigned i = 0; i < 1000; i++) {
        proxy_budget_asked(&budget);
        repeats += proxy_may_retry(&made, &budget);
    }
    assert_in_range(repeats, 200, 225);
}
