/* node_strong_acceptor_test.c: when an acceptor promises and accepts. */
#include "strong_net.h"

TEST(test_a_promise_is_on_the_disk_first)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "a");
    int first, phase;

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++) { /* nobody knows any more that the ballot is his */
        net_kill(net, i);
        net_boot(net, i);
    }
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = true;
    (void)net_ask(net, 0, &op);
    net_run(net, 200);
    first = strong_round(net, &phase);
    assert_in_range(first, 0, 2);
    assert_int_equal(phase, ROUND_PROMISE);
    net->peers[first].is_held = false;
    net_run(net, 200);
    assert_int_equal(strong_round(net, &phase), first);
    assert_int_equal(phase, ROUND_PREPARE);
    net->peers[(first + 1) % 3].is_held = false;
    net_run(net, 200);
    assert_int_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}

TEST(test_who_lost_its_disk_has_no_word)
{
    struct net *net = strong_net(3);

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    net_kill(net, 2);
    net->peers[1].node->is_lacking = net->peers[1].node->is_life_due = true;
    net_lack(net->peers[1].node);
    assert_int_not_equal(strong_do(net, 0, OP_PUT, "b")->status, STATUS_OK);
    net_boot(net, 2);
    net_run(net, 20000);
    assert_int_equal(strong_do(net, 1, OP_PUT, "c")->status, STATUS_OK);
    net_delete(net);
}

/* What only one owner accepted may have been taken for nothing by the others: it does not spread
 * as it is. */
TEST(test_a_copy_spreads_by_a_round)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "b");
    unsigned first = 0;
    uint64_t alone;

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = true;
    (void)net_ask(net, 0, &op);
    net_run(net, 200);
    first = (unsigned)strong_round(net, &(int){0});
    assert_in_range(first, 0, 2);
    net->peers[first].is_held = false;
    net_run(net, 200);
    alone = strong_version(net, first);
    for (unsigned i = 0; i < 3; i++) { /* who ran the round as well, or it would go on */
        assert_true(i == first || strong_version(net, i) < alone);
        net_kill(net, i);
        net->peers[i].is_held = false;
    }
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 30000);
    assert_true(crdt_order_ballot(strong_version(net, first)) > crdt_order_ballot(alone));
    assert_int_equal(strong_version(net, 0), strong_version(net, 1));
    assert_int_equal(strong_version(net, 0), strong_version(net, 2));
    net_delete(net);
}

/* Of peers 0 and 1, only `behind` is up. Starts the other one with a newer GC epoch, and stops peer
 * 2. A row that the other one lacks keeps `behind` from adopting that epoch. */
static void fall_behind(struct net *net, unsigned behind)
{
    struct node *node = net->peers[behind].node;
    uint32_t partition = node_partition_of(node, slice_text(LOCKS), slice_text("k"));
    struct sync_ballot ballot = {.number = 500, .confirmed = 500, .stamp = node->clock.last};
    char key[16] = "other";

    for (unsigned i = 0; node_partition_of(node, slice_text("n"), slice_text(key)) != partition;
         i++)
        (void)snprintf(key, sizeof(key), "other%u", i);
    assert_int_equal(net_put(net, behind, key, "v")->status, STATUS_OK);
    net_kill(net, 2);
    net_kill(net, behind);
    net_boot(net, 1 - behind);
    net_run(net, 1000);
    sync_ballot_set(net->peers[1 - behind].node->sync, partition, &ballot);
    net_boot(net, behind);
    net_run(net, 20000);
    assert_int_equal(sync_number(net->peers[behind].node->sync, partition), 0);
}

TEST(test_an_owner_with_an_old_gc_epoch_votes_and_proposes)
{
    for (unsigned behind = 0; behind < 2; behind++) {
        struct net *net = strong_net(3);

        assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
        net_run(net, 100);
        net_kill(net, 1 - behind);
        fall_behind(net, behind);
        for (unsigned i = 0; i < 6; i++) {
            char body[2] = {(char)('b' + i), 0};

            assert_int_equal(strong_do(net, i / 3, OP_PUT, body)->status, STATUS_OK);
            assert_string_equal(strong_do(net, i / 3, OP_GET, NULL)->bodies[0], body);
        }
        net_delete(net);
    }
}

/* The lagging peer has the only reachable tombstone, because the other one missed the delete. */
TEST(test_D4_a_lagging_owner_does_not_bring_a_deleted_value_back)
{
    for (unsigned behind = 0; behind < 2; behind++) {
        struct net *net = strong_net(3);

        assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
        net_run(net, 100);
        net_kill(net, 1 - behind);
        net_run(net, 20000);
        assert_int_equal(strong_do(net, behind, OP_DELETE, NULL)->status, STATUS_OK);
        net_run(net, 100);
        fall_behind(net, behind);
        assert_int_equal(net->traces[TRACE_GC_PURGED], 0);
        for (unsigned i = 0; i < 2; i++)
            assert_int_not_equal(strong_do(net, i, OP_GET, NULL)->status, STATUS_OK);
        net_delete(net);
    }
}
