/* quorum_ask_test.c: whom a read asks, and when one more. */
#include "quorum_bench.h"

static struct bench bench;
static struct quorum_owner owners[SET_MAX];

FIXTURE(setup)
{
    bench_init(&bench, 2);
    return 0;
}

FIXTURE(teardown)
{
    quorum_delete(bench.quorum);
    return 0;
}

TEST_ANEW(test_as_many_as_are_needed_and_one_more_at_a_time)
{
    struct quorum_request request = bench_request(1, 5, owners);

    request.is_local_counted = false; /* the local copy, owner 1, must not vote */
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2 get:3 get:4");
    quorum_expire(bench.quorum, INSTANT_S(2) / 8 - 1);
    bench_expect(&bench, "");
    quorum_expire(bench.quorum, INSTANT_S(2) / 8);
    bench_expect(&bench, "get:5");
    assert_int_equal(quorum_deadline(bench.quorum), INSTANT_S(2)); /* nobody is left */
}

TEST_ANEW(test_a_failure_is_followed_at_once)
{
    struct quorum_request request = bench_request(1, 3, owners);

    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2");
    quorum_peer_lost(bench.quorum, 1, 2);
    bench_expect(&bench, "get:3");
}

/* The hedge waits long enough for a disk even when little time is left. */
TEST_ANEW(test_the_hedge_is_not_hasty)
{
    struct quorum_request request = bench_request(1, 3, owners);

    request.deadline = INSTANT_MS(40);
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    assert_int_equal(quorum_deadline(bench.quorum), INSTANT_MS(10));
}

/* B5: a slow answer is followed by one question soon, by others only after a long silence. */
TEST_ANEW(test_B5_one_hedge_then_retries)
{
    struct quorum_request request = bench_request(1, 5, owners);

    request.hedge_us = INSTANT_MS(3);
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2 get:3");
    quorum_expire(bench.quorum, INSTANT_MS(3));
    bench_expect(&bench, "get:4");
    assert_true(quorum_deadline(bench.quorum) > INSTANT_MS(200));
    quorum_expire(bench.quorum, quorum_deadline(bench.quorum));
    bench_expect(&bench, "get:5");
    assert_string_equal(bench.whys, "FFHR");
}

/* Without a budget nobody else is asked, and a failure is one. */
TEST_ANEW(test_B5_no_budget_no_questions)
{
    struct quorum_request request = bench_request(1, 3, owners);

    bench.is_poor = true;
    request.hedge_us = INSTANT_MS(3);
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    quorum_expire(bench.quorum, INSTANT_MS(3));
    quorum_expire(bench.quorum, quorum_deadline(bench.quorum));
    bench_expect(&bench, "get:2");
    quorum_peer_lost(bench.quorum, INSTANT_S(1), 2);
    bench_expect(&bench, "done:26");
    assert_string_equal(bench.whys, "Fhrr");
}

TEST_ANEW(test_a_recovering_owner_costs_no_budget)
{
    struct quorum_request request = bench_request(1, 3, owners);

    bench.is_poor = true;
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    bench_expect(&bench, "get:2");
    quorum_get_answer(bench.quorum, 1000, 1,
                      &(struct quorum_answer){.from = 2, .status = STATUS_RECOVERING});
    bench_expect(&bench, "get:3");
}

/* Every question ends once: answered, failed, or no longer needed. */
TEST_ANEW(test_every_question_ends_once)
{
    struct quorum_request request = bench_request(1, 5, owners);
    struct quorum_answer answer = {.from = 3, .status = STATUS_NOT_MODIFIED};

    request.hedge_us = INSTANT_MS(3);
    assert_int_equal(quorum_get(bench.quorum, 0, &request), STATUS_OK);
    quorum_expire(bench.quorum, 3000);
    quorum_peer_lost(bench.quorum, 3500, 2);
    quorum_get_answer(bench.quorum, 4000, 1, &answer);
    quorum_get_answer(bench.quorum, 4000, 1, &answer);
    assert_string_equal(bench.ends, "2-3500 3+4000 ");
    answer.from = 4;
    quorum_get_answer(bench.quorum, 5000, 1, &answer);
    bench_expect(&bench, "get:2 get:3 get:4 done:0");
    assert_string_equal(bench.ends, "2-3500 3+4000 4+2000 ");
    request.id = 2;
    assert_int_equal(quorum_get(bench.quorum, 6000, &request), STATUS_OK);
    bench.ends[0] = 0;
    quorum_cancel(bench.quorum, 2);
    assert_string_equal(bench.ends, "2=0 3=0 ");
    request.id = 3;
    assert_int_equal(quorum_get(bench.quorum, 6000, &request), STATUS_OK);
    bench.ends[0] = 0;
    quorum_expire(bench.quorum, INSTANT_S(2));
    assert_string_equal(bench.ends, "2-1994000 3-1994000 ");
}
