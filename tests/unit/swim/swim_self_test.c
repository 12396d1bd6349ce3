/* swim_self_test.c: our own incarnation, refutation and good-bye. */
#include "network.h"

static uint64_t own(struct network *network)
{
    return swim_find(network->peers[0].swim, network->peers[0].id8)->incarnation;
}

static void accuse(struct network *network, enum member_rank rank, uint64_t incarnation)
{
    struct swim_from from = {.id8 = network->peers[1].id8, .address = {.family = 4, .port = 2}};
    struct message update = {.kind = MESSAGE_UPDATE,
                             .update = {.rank = (uint8_t)rank,
                                        .subject = network->peers[0].id8,
                                        .incarnation = incarnation,
                                        .from = from.id8}};

    swim_receive(network->peers[0].swim, network->now, &from, &update);
}

TEST(test_a_start_is_above_the_persisted_number_and_the_clock)
{
    struct network *network = network_new(1, 1);

    assert_int_equal(own(network), 1000);
    assert_int_equal(network->peers[0].persisted, 1000 + SWIM_PERSIST_BLOCK);
    swim_delete(network->peers[0].swim);
    peer_start(network, 0, 10);
    assert_int_equal(own(network), 1000 + SWIM_PERSIST_BLOCK + 1);
    network_delete(network);
}

TEST(test_an_accusation_is_refuted_in_the_same_call)
{
    struct network *network = network_new(2, 1);
    struct packet *answer;

    accuse(network, RANK_SUSPECT, 1000);
    assert_int_equal(own(network), 1001);
    assert_int_equal(network->peers[0].refutations, 1);
    assert_int_equal(swim_health(network->peers[0].swim), 1);
    answer = network->packets;
    assert_non_null(answer);
    assert_int_equal(answer->messages[0].kind, MESSAGE_SELF);
    accuse(network, RANK_DEAD, 1001);
    assert_int_equal(own(network), 1002);
    network_delete(network);
}

TEST(test_a_stale_accusation_gets_our_record_again)
{
    struct network *network = network_new(2, 1);

    network->peers[0].swim->queue_count = 0;
    network->peers[0].swim->members[0].is_queued = false;
    accuse(network, RANK_SUSPECT, 999);
    assert_int_equal(own(network), 1000);
    assert_true(network->peers[0].swim->members[0].is_queued);
    assert_int_equal(network->packets->messages[0].kind, MESSAGE_SELF);
    network_delete(network);
}

TEST(test_nobody_else_can_raise_our_incarnation)
{
    struct network *network = network_new(2, 1);

    accuse(network, RANK_DEAD, 5000);
    assert_int_equal(own(network), 1000);
    assert_int_equal(network->packets->messages[0].kind, MESSAGE_RECORD_GET);
    network_delete(network);
}

TEST(test_a_record_of_an_earlier_life_is_overtaken)
{
    struct network *network = network_new(1, 1);
    struct peer *peer = &network->peers[0];
    uint64_t epoch = peer->epoch;

    for (unsigned i = 0; i < 2; i++) {
        peer->epoch = 4711;
        struct self_record other = record_make(peer, 9000 + 10 * i, 0);

        peer->epoch = epoch;
        swim_receive_record(peer->swim, network->now, NULL, &other,
                            slice_of(&other, sizeof(other)));
        assert_int_equal(own(network), 9001 + 10 * i);
        assert_int_equal(peer->yields, 0);
        network->now += SWIM_RAISE_AGAIN_US;
    }
    swim_raise(peer->swim, network->now, 100);
    assert_int_equal(own(network), 9011);
    swim_raise(peer->swim, network->now, 20000);
    assert_int_equal(own(network), 20001);
    network_delete(network);
}

/* The twins are two networks of one peer with the same key. Whichever record arrives first, and
 * whatever their incarnations are, exactly one of them must stop. */
TEST(test_M17_exactly_one_of_two_twins_yields)
{
    for (unsigned run = 0; run < 6; run++) {
        struct network *twins[2] = {network_new(1, 1), network_new(1, 1)};
        struct self_record records[2];

        twins[1]->peers[0].epoch += run % 2 ? 1 : (uint64_t)-1;
        swim_raise(twins[0]->peers[0].swim, twins[0]->now, 5001);
        swim_raise(twins[1]->peers[0].swim, twins[1]->now, 5000 + run / 2);
        for (unsigned round = 0; round < 3; round++) {
            for (unsigned i = 0; i < 2; i++)
                memcpy(&records[i], swim_own_record(twins[i]->peers[0].swim).data,
                       sizeof(records[i]));
            for (unsigned i = 0; i < 2; i++)
                swim_receive_record(twins[i]->peers[0].swim, twins[i]->now += SWIM_RAISE_AGAIN_US,
                                    NULL, &records[!i], slice_of(&records[!i], sizeof(records[i])));
        }
        assert_true(!twins[0]->peers[0].yields != !twins[1]->peers[0].yields);
        network_delete(twins[0]);
        network_delete(twins[1]);
    }
}

TEST(test_a_leaver_says_so_and_does_not_come_back)
{
    struct network *network = network_new(2, 1);
    struct self_record record;

    swim_leave(network->peers[0].swim, network->now);
    memcpy(&record, swim_own_record(network->peers[0].swim).data, sizeof(record));
    assert_int_equal(record.flags, SELF_LEFT);
    assert_int_equal(own(network), 1001);
    accuse(network, RANK_DEAD, 1001);
    swim_renew(network->peers[0].swim, network->now);
    assert_int_equal(own(network), 1001);
    assert_int_equal(network_rank(network, 0, 0), RANK_LEFT);
    network_delete(network);
}

/* One peer's word must not take us to the end of the numbers: there is nothing above it with which
 * to refute, now or after the next start. */
TEST(test_a_number_that_cannot_be_ours_is_not_followed)
{
    struct network *network = network_new(2, 1);
    struct swim *swim = network->peers[0].swim;

    swim_raise(swim, network->now, UINT64_MAX - 1);
    swim_raise(swim, network->now, UINT64_MAX / 2 + 1);
    assert_int_equal(own(network), 1000);
    accuse(network, RANK_SUSPECT, 1000);
    assert_int_equal(own(network), 1001);
    network_delete(network);
}
