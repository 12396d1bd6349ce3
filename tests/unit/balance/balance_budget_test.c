/* B5: what is sent beyond first requests stays a share of them; what counts as slow. */
#include "peers.h"

TEST(test_the_tail_is_found)
{
    struct balance *balance = open_balance();
    struct balance_result result = {.class = BALANCE_READ, .is_ok = true};
    struct prng prng;
    unsigned slower = 0;

    prng_init(&prng, 3);
    assert_int_equal(balance_hedge_after(balance, BALANCE_READ), INSTANT_MS(10));
    for (unsigned i = 0; i < 20000; i++) {
        result.rtt_us = (uint32_t)prng_between(&prng, 10000, 30000);
        slower += i >= 10000 && result.rtt_us > balance_hedge_after(balance, BALANCE_READ);
        balance_finished(balance, 1000, 1, &result);
    }
    assert_in_range(slower, 400, 600); /* of 10,000 */
    assert_int_equal(balance_hedge_after(balance, BALANCE_COPY), INSTANT_MS(10));
    result.rtt_us = 0;
    for (unsigned i = 0; i < 20000; i++)
        balance_finished(balance, 1000, 1, &result);
    assert_in_range(balance_hedge_after(balance, BALANCE_READ), 1990, 2000);
    balance_delete(balance);
}

TEST(test_B5_hedges_are_few)
{
    struct balance *balance = open_balance();
    unsigned hedges = 0;

    for (unsigned i = 0; i < 1000; i++)
        balance_asked(balance, 1000, false);
    assert_false(balance_may_hedge(balance)); /* writes are never asked twice */
    for (unsigned i = 0; i < 10000; i++) {
        balance_asked(balance, 1000, true);
        hedges += balance_may_hedge(balance);
    }
    assert_int_equal(hedges, 500);
    for (unsigned i = 0; i < 10000; i++)
        balance_asked(balance, 1000, true);
    for (hedges = 0; balance_may_hedge(balance);)
        hedges++;
    assert_int_equal(hedges, 10); /* no more are saved up */
    balance_delete(balance);
}

static unsigned retries(struct balance *balance, instant now)
{
    unsigned count = 0;

    while (balance_may_retry(balance, now))
        count++;
    return count;
}

TEST(test_B5_retries_are_a_share)
{
    struct balance *balance = open_balance();

    assert_int_equal(retries(balance, INSTANT_S(100)), 100); /* who asks little may still retry */
    assert_int_equal(retries(balance, INSTANT_S(109)), 0);
    for (unsigned i = 0; i < 5000; i++)
        balance_asked(balance, INSTANT_S(110), i % 2);
    assert_int_equal(retries(balance, INSTANT_S(110)), 1100);
    assert_int_equal(retries(balance, INSTANT_S(121)), 1100); /* by those of the window before */
    assert_int_equal(retries(balance, INSTANT_S(132)), 100);
    balance_delete(balance);
}
