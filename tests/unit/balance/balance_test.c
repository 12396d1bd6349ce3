/* The hot and cold rule, what enters the latency, ejection and trial, bounds. */
#include "peers.h"

TEST(test_rank_is_a_permutation)
{
    struct balance *balance = open_balance();
    uint64_t peers[14];
    struct prng prng;

    prng_init(&prng, 5);
    for (unsigned round = 0; round < 500; round++) {
        uint8_t count = (uint8_t)prng_below(&prng, 15), order[14];
        unsigned seen = 0;

        for (unsigned i = 0; i < count; i++)
            peers[i] = prng_below(&prng, 12);
        balance_started(balance, round * 1000, prng_below(&prng, 12));
        finish(balance, round * 1000, prng_below(&prng, 12), (uint32_t)prng_below(&prng, 5000),
               prng_chance(&prng, 1, 2));
        rank(balance, round * 1000, peers, count, order);
        for (unsigned i = 0; i < count; i++)
            seen |= 1u << order[i];
        assert_int_equal(seen, (1u << count) - 1);
    }
    balance_delete(balance);
}

TEST(test_strangers_go_by_id)
{
    static const uint64_t peers[] = {9, 3, 7};
    struct balance *balance = open_balance();
    uint8_t order[3];

    rank(balance, 1, peers, 3, order);
    assert_int_equal(order[0], 1);
    assert_int_equal(order[1], 2);
    assert_int_equal(order[2], 0);
    rank(balance, 1, peers, 0, order);
    balance_delete(balance);
}

TEST(test_cold_by_latency)
{
    struct balance *balance = open_balance();

    ask(balance, 1000, 1, 900);
    ask(balance, 1000, 2, 300);
    ask(balance, 1000, 3, 600);
    assert_int_equal(best(balance, 1000), 2);
    for (instant now = 1000; now < INSTANT_MS(200); now += 10000)
        ask(balance, now, 2, 5000); /* it became slow */
    assert_int_equal(best(balance, INSTANT_MS(200)), 3);
    balance_delete(balance);
}

/* The fastest peer gets hot by our own unanswered requests, without a word from it. */
TEST(test_own_requests_make_hot)
{
    struct balance *balance = open_balance();

    ask(balance, 1000, 1, 100);
    ask(balance, 1000, 2, 200);
    ask(balance, 1000, 3, 300);
    for (unsigned i = 0; i < BALANCE_HOT_ABOVE; i++)
        balance_started(balance, 1000, 1);
    assert_int_equal(best(balance, 1000), 1);
    balance_started(balance, 1000, 1);
    assert_int_equal(best(balance, 1000), 2);
    balance_cancelled(balance, 1);
    assert_int_equal(best(balance, 1000), 1);
    balance_delete(balance);
}

/* One of five works 10 of 50 ms, and answers at once while it does. */
TEST(test_B8_bursts_of_quick_answers_do_not_hide_a_stop)
{
    struct balance *balance = open_balance();

    for (instant now = INSTANT_S(1); now < INSTANT_S(2); now += INSTANT_MS(50)) {
        ask(balance, now, 1, 40000);
        for (unsigned i = 0; i < 100; i++)
            ask(balance, now + 100 * i, 1, 100);
        for (unsigned i = 0; i < 50; i++) {
            ask(balance, now + 1000 * i, 2, 3000);
            ask(balance, now + 1000 * i, 3, 4000);
        }
    }
    assert_int_equal(best(balance, INSTANT_S(2)), 2);
    balance_delete(balance);
}

/* A long queue makes a fast peer slow; a short one does not make it slower than the slow. */
TEST(test_hot_is_slower_by_its_queue)
{
    static const uint64_t peers[] = {1, 2};
    struct balance *balance = open_balance();
    uint8_t order[2];

    for (uint64_t id8 = 1; id8 <= 8; id8++)
        ask(balance, 1000, id8, (uint32_t)id8 * 100);
    balance_heard(balance, 1000, 1, balance_load_pack(20, 0));
    rank(balance, 1000, peers, 2, order);
    assert_int_equal(order[0], 1);
    ask(balance, INSTANT_MS(100), 2, 90000);
    balance_heard(balance, INSTANT_MS(100), 1, balance_load_pack(8, 0));
    rank(balance, INSTANT_MS(100), peers, 2, order);
    assert_int_equal(order[0], 0);
    balance_delete(balance);
}

TEST(test_stale_load_is_not_believed)
{
    struct balance *balance = open_balance();

    for (uint64_t id8 = 1; id8 <= 3; id8++)
        ask(balance, 1000, id8, (uint32_t)id8 * 100);
    balance_heard(balance, 1000, 1, balance_load_pack(50, 0));
    assert_int_equal(best(balance, INSTANT_MS(900)), 2);
    assert_int_equal(best(balance, INSTANT_MS(1100)), 1);
    balance_delete(balance);
}

TEST(test_load_word)
{
    struct balance *balance = open_balance();
    struct balance_result result = {
        .rtt_us = 100, .is_ok = true, .has_load = true, .load = balance_load_pack(9, 0)};

    assert_int_equal(balance_load_pack(3, 160), 3u << 16 | 10);
    assert_int_equal(balance_load_pack(UINT32_MAX, UINT32_MAX), UINT32_MAX);
    ask(balance, 1000, 2, 200);
    ask(balance, 1000, 3, 300);
    balance_started(balance, 1000, 1);
    balance_finished(balance, 1000, 1, &result);
    assert_int_equal(best(balance, 1000), 2); /* 1 is faster, and hot by its own account */
    balance_delete(balance);
}

/* A peer that fails in no time must not look like the fastest. */
TEST(test_fast_failures_do_not_attract)
{
    struct balance *balance = open_balance();

    for (uint64_t id8 = 1; id8 <= 3; id8++)
        ask(balance, 1000, id8, 2000);
    balance_started(balance, 1000, 1);
    finish(balance, 1000, 1, 5, false);
    assert_int_equal(best(balance, 1000), 2);
    balance_delete(balance);
}

/* B8: a slow peer is left, but not for ever. */
TEST(test_slow_peer_is_tried_again)
{
    struct balance *balance = open_balance();

    ask(balance, 1000, 1, 100000);
    ask(balance, 1000, 2, 2000);
    ask(balance, 1000, 3, 3000);
    for (instant now = 1000; now < INSTANT_S(50); now += INSTANT_MS(500)) {
        assert_true(best(balance, now) != 1);
        ask(balance, now, 2, 2000);
        ask(balance, now, 3, 3000);
    }
    assert_int_equal(best(balance, INSTANT_S(90)), 2); /* all faded alike: the order stays */
    for (instant now = INSTANT_S(50); now < INSTANT_S(90); now += INSTANT_MS(500)) {
        ask(balance, now, 2, 2000);
        ask(balance, now, 3, 3000);
    }
    assert_int_equal(best(balance, INSTANT_S(90)), 1);
    balance_delete(balance);
}

/* A peer that is too slow to be the first to answer never ends a request, and is slow. */
TEST(test_who_is_outrun_is_not_fast)
{
    struct balance *balance = open_balance();
    struct balance_result waited = {.rtt_us = 4000};

    for (unsigned i = 0; i < 20; i++) {
        balance_started(balance, 1000, 1);
        balance_outrun(balance, 1000, 1, &waited);
    }
    assert_int_equal(balance_in_flight(balance, 1), 0);
    ask(balance, 1000, 2, 3000);
    ask(balance, 1000, 3, 3500);
    assert_int_equal(best(balance, 1000), 2);
    waited.rtt_us = 10; /* that it was outrun soon says nothing */
    balance_started(balance, 1000, 2);
    balance_outrun(balance, 1000, 2, &waited);
    assert_int_equal(best(balance, 1000), 2);
    assert_false(balance_is_ejected(balance, 1000, 1));
    balance_delete(balance);
}

/* B2: nobody waits for five failures where the kernel has said it. */
TEST(test_B2_a_broken_connection_ejects)
{
    struct balance *balance = open_balance();

    ask(balance, 1000, 1, 100);
    balance_broken(balance, 1000, 1, false); /* it was idle: nothing is known */
    assert_false(balance_is_ejected(balance, 1000, 1));
    balance_started(balance, 1000, 1);
    balance_broken(balance, 1000, 1, false);
    finish(balance, 1000, 1, 100, false);
    assert_true(balance_is_ejected(balance, 1000, 1));
    assert_false(balance_is_ejected(balance, INSTANT_S(1) + 1000, 1));
    balance_broken(balance, INSTANT_S(1) + 1000, 1, true);
    assert_true(balance_is_ejected(balance, INSTANT_S(3), 1));
    assert_int_equal(balance_ejections(balance), 2);
    balance_delete(balance);
}

/* Refusals of an overloaded peer are answers: it is slow, not ill. */
TEST(test_busy_is_slow_and_not_ill)
{
    struct balance *balance = open_balance();
    struct balance_result busy = {.rtt_us = 50, .is_ok = true, .is_busy = true};

    ask(balance, 1000, 2, 2000);
    ask(balance, 1000, 3, 3000);
    for (unsigned i = 0; i < 20; i++) {
        balance_started(balance, 1000, 1);
        balance_finished(balance, 1000, 1, &busy);
    }
    assert_false(balance_is_ejected(balance, 1000, 1));
    assert_int_equal(best(balance, 1000), 2);
    balance_delete(balance);
}

TEST(test_fifth_failure_ejects)
{
    struct balance *balance = open_balance();

    fail_times(balance, 1000, 1, BALANCE_FAILURES_MAX - 1);
    assert_false(balance_is_ejected(balance, 1000, 1));
    ask(balance, 1000, 1, 100); /* in a row means in a row */
    fail_times(balance, 1000, 1, BALANCE_FAILURES_MAX - 1);
    assert_false(balance_is_ejected(balance, 1000, 1));
    fail_times(balance, 1000, 1, 1);
    assert_true(balance_is_ejected(balance, 1000, 1));
    assert_true(balance_is_ejected(balance, INSTANT_S(1) + 999, 1));
    assert_false(balance_is_ejected(balance, INSTANT_S(1) + 1000, 1));
    balance_delete(balance);
}

/* One request at a time after the ejection; its end decides. */
TEST(test_trial_decides)
{
    struct balance *balance = open_balance();
    instant now = 1000;

    fail_times(balance, now, 1, BALANCE_FAILURES_MAX);
    for (unsigned times = 2; times <= 40; times++) {
        unsigned seconds = times < 30 ? times : 30;

        now += INSTANT_S(31);
        assert_false(balance_is_ejected(balance, now, 1));
        balance_started(balance, now, 1);
        assert_true(balance_is_ejected(balance, now, 1)); /* the trial is under way */
        finish(balance, now, 1, 100, false);
        assert_true(balance_is_ejected(balance, now + INSTANT_S(seconds) - 1, 1));
        assert_false(balance_is_ejected(balance, now + INSTANT_S(seconds), 1));
    }
    now += INSTANT_S(31);
    ask(balance, now, 1, 100);
    fail_times(balance, now, 1, BALANCE_FAILURES_MAX - 1);
    assert_false(balance_is_ejected(balance, now, 1)); /* a clean slate */
    fail_times(balance, now, 1, 1);
    assert_false(balance_is_ejected(balance, now + INSTANT_S(1), 1));
    balance_delete(balance);
}

/* Failures of requests sent before the ejection do not lengthen it. */
TEST(test_late_failures_do_not_count_twice)
{
    struct balance *balance = open_balance();

    for (unsigned i = 0; i < 50; i++)
        balance_started(balance, 1000, 1);
    for (unsigned i = 0; i < 50; i++)
        finish(balance, 1000, 1, 100, false);
    assert_false(balance_is_ejected(balance, INSTANT_S(1) + 1000, 1));
    balance_delete(balance);
}

TEST(test_ejected_come_last)
{
    static const uint64_t peers[] = {1, 2, 3};
    struct balance *balance = open_balance();
    uint8_t order[3];

    fail_times(balance, 1000, 1, BALANCE_FAILURES_MAX);
    for (unsigned i = 0; i < 40; i++)
        balance_started(balance, 1000, 2);
    ask(balance, 1000, 3, UINT32_MAX);
    rank(balance, 1000, peers, 3, order);
    assert_int_equal(order[2], 0);
    balance_delete(balance);
}

/* B8: when most look ill, it is rather us. */
TEST(test_most_ejected_means_health_is_ignored)
{
    struct balance *balance = open_balance();

    ask(balance, 1000, 3, 5000000);
    ask(balance, 1000, 2, 1);
    fail_times(balance, 1000, 1, BALANCE_FAILURES_MAX);
    assert_int_equal(best(balance, 1000), 2);
    fail_times(balance, 1000, 2, BALANCE_FAILURES_MAX);
    assert_true(balance_is_ejected(balance, 1000, 1) && balance_is_ejected(balance, 1000, 2));
    assert_true(best(balance, 1000) != 3); /* the only one in, and by far the slowest */
    balance_delete(balance);
}

TEST(test_records_are_bounded)
{
    struct balance *balance = balance_new(&(struct balance_config){.peers_max = 2});

    ask(balance, 1, 10, 100);
    ask(balance, 2, 20, 100);
    fail_times(balance, 3, 10, BALANCE_FAILURES_MAX); /* 20 is now the oldest */
    balance_started(balance, 4, 30);
    assert_true(balance_is_ejected(balance, 5, 10));
    balance_started(balance, 6, 10);
    balance_started(balance, 7, 40); /* both are busy: 40 goes unobserved */
    assert_int_equal(balance_in_flight(balance, 40), 0);
    finish(balance, 8, 40, 100, true);
    assert_int_equal(balance_in_flight(balance, 10), 1);
    assert_int_equal(balance_in_flight(balance, 30), 1);
    balance_forget(balance, 30);
    balance_forget(balance, 99);
    assert_int_equal(balance_in_flight(balance, 30), 0);
    balance_started(balance, 9, 40);
    assert_int_equal(balance_in_flight(balance, 40), 1);
    balance_delete(balance);
    balance_delete(NULL);
}

TEST(test_unmatched_ends_are_harmless)
{
    struct balance *balance = open_balance();

    balance_cancelled(balance, 1);
    balance_heard(balance, 1, 1, UINT32_MAX);
    finish(balance, 1, 1, 100, true);
    balance_cancelled(balance, 1);
    finish(balance, 1, 1, 100, true);
    assert_int_equal(balance_in_flight(balance, 1), 0);
    balance_delete(balance);
}
