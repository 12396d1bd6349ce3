/* What each policy promises of its choices; health before all of them. */
#include "peers.h"

#define PEERS 4

/* Peers 1 to PEERS, of weight 1 unless a test says more, and how often each was first. */
struct choices {
    struct balance *balance;
    struct prng prng;
    struct balance_candidate candidates[PEERS];
    struct balance_choice choice;
    unsigned first[PEERS + 1];
};

static void open_choices(struct choices *choices, enum balance_policy policy)
{
    *choices = (struct choices){.balance = open_balance()};
    prng_init(&choices->prng, 7);
    for (unsigned i = 0; i < PEERS; i++)
        choices->candidates[i] = (struct balance_candidate){.id8 = i + 1, .weight = 256};
    choices->choice = (struct balance_choice){.policy = policy,
                                              .count = PEERS,
                                              .candidates = choices->candidates,
                                              .prng = &choices->prng};
}

static uint64_t choose(struct choices *choices)
{
    uint8_t order[PEERS];
    uint64_t id8;

    balance_rank(choices->balance, 1000, &choices->choice, order);
    id8 = choices->candidates[order[0]].id8;
    choices->first[id8]++;
    return id8;
}

static void choose_times(struct choices *choices, unsigned times)
{
    memset(choices->first, 0, sizeof(choices->first));
    for (unsigned i = 0; i < times; i++)
        (void)choose(choices);
}

TEST(test_rr_gives_everybody_a_turn)
{
    struct choices choices;

    open_choices(&choices, BALANCE_RR);
    choices.candidates[2].weight = 9999; /* is wrr's business */
    for (unsigned round = 0; round < 5; round++) {
        choose_times(&choices, PEERS);
        for (unsigned i = 1; i <= PEERS; i++)
            assert_int_equal(choices.first[i], 1);
    }
    balance_delete(choices.balance);
}

/* Each key has owners of its own: turns are kept over all of them. */
TEST(test_rr_over_changing_sets)
{
    struct choices choices;
    unsigned total[PEERS + 1] = {0};

    open_choices(&choices, BALANCE_RR);
    for (unsigned i = 0; i < 1200; i++) {
        struct balance_candidate three[3];

        for (unsigned k = 0; k < 3; k++)
            three[k] = (struct balance_candidate){.id8 = (i + k) % PEERS + 1, .weight = 256};
        choices.choice.candidates = three;
        choices.choice.count = 3;

        uint8_t order[3];

        balance_rank(choices.balance, 1000, &choices.choice, order);
        total[three[order[0]].id8]++;
    }
    for (unsigned i = 1; i <= PEERS; i++)
        assert_in_range(total[i], 295, 305);
    balance_delete(choices.balance);
}

TEST(test_wrr_is_smooth)
{
    struct choices choices;
    char turns[9] = {0};

    open_choices(&choices, BALANCE_WRR);
    choices.choice.count = 3;
    choices.candidates[0].weight = 512;
    for (unsigned i = 0; i < 8; i++)
        turns[i] = (char)('0' + choose(&choices));
    assert_string_equal(turns, "12311231");
    balance_delete(choices.balance);
}

/* Who was out is not owed the turns it missed. */
TEST(test_turns_missed_are_gone)
{
    struct choices choices;

    open_choices(&choices, BALANCE_RR);
    choose_times(&choices, PEERS);
    choices.candidates[0].is_suspect = true;
    choose_times(&choices, 300);
    assert_int_equal(choices.first[1], 0);
    choices.candidates[0].is_suspect = false;
    choose_times(&choices, 40);
    assert_in_range(choices.first[1], 9, 11);
    balance_delete(choices.balance);
}

/* The busiest is never the better of two, and the others share. */
TEST(test_least_conn_avoids_the_busiest)
{
    struct choices choices;

    open_choices(&choices, BALANCE_LEAST_CONN);
    for (unsigned i = 0; i < 3; i++)
        balance_started(choices.balance, 1000, 2);
    choose_times(&choices, 600);
    assert_int_equal(choices.first[2], 0);
    for (unsigned i = 1; i <= PEERS; i++)
        assert_true(i == 2 || choices.first[i] > 100);
    balance_delete(choices.balance);
}

/* One slow answer among fast ones is remembered, and a queue makes a fast peer slow. */
TEST(test_p2c_ewma_goes_by_peaks_and_queue)
{
    struct choices choices;

    open_choices(&choices, BALANCE_P2C_EWMA);
    for (unsigned i = 1; i <= PEERS; i++)
        ask(choices.balance, 1000, i, 1000);
    ask(choices.balance, 1000, 3, 9000);
    ask(choices.balance, 1000, 3, 1000);
    choose_times(&choices, 300);
    assert_int_equal(choices.first[3], 0);
    for (unsigned i = 0; i < 20; i++)
        balance_started(choices.balance, 1000, 1);
    choose_times(&choices, 300);
    assert_int_equal(choices.first[1], 0);
    balance_delete(choices.balance);
}

/* Under load everybody has a queue, and the shortest may be that of the slowest. */
TEST(test_hot_is_more_than_most_have)
{
    struct choices choices;

    open_choices(&choices, BALANCE_HCL);
    for (unsigned i = 1; i <= PEERS; i++) {
        ask(choices.balance, 1000, i, i == 4 ? 40000 : 1000 + i);
        for (unsigned k = 0; k < (i == 4 ? 8 : 11 - i); k++)
            balance_started(choices.balance, 1000, i);
    }
    assert_int_equal(choose(&choices), 2); /* 1 has the most in flight, 4 as few as any */
    balance_delete(choices.balance);
}

TEST(test_ip_hash_stays_with_a_client)
{
    struct choices choices;
    unsigned moved = 0;

    open_choices(&choices, BALANCE_IP_HASH);
    for (uint64_t client = 0; client < 400; client++) {
        uint64_t before;

        choices.choice.client = client;
        choices.choice.count = PEERS;
        before = choose(&choices);
        balance_started(choices.balance, 1000, before); /* load changes nothing */
        assert_int_equal(choose(&choices), before);
        choices.choice.count = PEERS - 1; /* the last is gone */
        moved += choose(&choices) != before;
        assert_true(before == PEERS || choices.first[before] > 0);
    }
    assert_in_range(moved, 60, 140); /* its own quarter, and nobody else */
    balance_delete(choices.balance);
}

/* One key that everybody wants does not drown its peer. */
TEST(test_key_hash_is_bounded)
{
    struct choices choices;

    open_choices(&choices, BALANCE_KEY_HASH);
    choices.choice.key = 42;
    assert_int_equal(choose(&choices), choose(&choices));
    memset(choices.first, 0, sizeof(choices.first));
    for (unsigned i = 0; i < 80; i++)
        balance_started(choices.balance, 1000, choose(&choices));
    for (unsigned i = 1; i <= PEERS; i++)
        assert_true(balance_in_flight(choices.balance, i) <= 25 + 1);
    balance_delete(choices.balance);
}

TEST(test_random_is_the_callers)
{
    struct choices choices, again;

    open_choices(&choices, BALANCE_RANDOM);
    open_choices(&again, BALANCE_RANDOM);
    for (unsigned i = 0; i < 400; i++)
        assert_int_equal(choose(&choices), choose(&again));
    for (unsigned i = 1; i <= PEERS; i++)
        assert_in_range(choices.first[i], 60, 140);
    balance_delete(choices.balance);
    balance_delete(again.balance);
}

/* B1: no policy asks an ejected or suspected peer while another is well. */
TEST(test_B1_health_comes_first)
{
    for (unsigned policy = BALANCE_RR; policy < BALANCE_POLICIES; policy++) {
        struct choices choices;

        open_choices(&choices, (enum balance_policy)policy);
        fail_times(choices.balance, 1000, 1, BALANCE_FAILURES_MAX);
        choices.candidates[1].is_suspect = true;
        for (uint64_t key = 0; key < 200; key++) {
            choices.choice.key = choices.choice.client = key;
            assert_true(choose(&choices) > 2);
        }
        balance_delete(choices.balance);
    }
}
