/* node_quota_sum_test.c: every peer knows what a namespace holds in the whole cluster, each key
 * once, whoever is away. */
#include "quota_net.h"

/* What the cluster holds, from one copy of each partition. */
static uint64_t all_of(struct net *net)
{
    uint64_t all = 0;

    for (uint32_t p = 0; p < place_partition_max(net->peers[0].node->place); p++) {
        uint64_t most = 0;

        for (unsigned i = 0; i < net->count; i++)
            if (net->peers[i].node && quota_at(net, i)->bytes[p] > most)
                most = quota_at(net, i)->bytes[p];
        all += most;
    }
    return all;
}

static void assert_known(struct net *net, uint64_t all)
{
    for (unsigned i = 0; i < net->count; i++)
        if (net->peers[i].node)
            assert_true(quota_at(net, i)->used == all);
}

TEST(test_each_key_counts_once_whoever_is_away)
{
    struct net *net = net_formed(4, 3);
    char key[16];
    uint64_t all;

    quota_set(net, 0, 1u << 30);
    net_run(net, 100);
    for (unsigned i = 0; i < 30; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(quota_put(net, i % 4, key, 100), STATUS_OK);
    }
    net_run(net, 5000);
    all = all_of(net);
    assert_in_range(all, 3000, 6000);
    assert_known(net, all);
    for (unsigned away = 0; away < 4; away += 3) {
        net_kill(net, away);
        net_run(net, 15000);
        assert_known(net, all);
        net_boot(net, away);
        net_run(net, 15000);
        assert_known(net, all);
    }
    net_delete(net);
}

TEST(test_a_peer_reports_that_it_has_no_total_yet)
{
    struct net *net = net_formed(3, 3);

    quota_set(net, 0, 1u << 30);
    net_run(net, 5000);
    net_kill(net, 0);
    net_kill(net, 1);
    net_kill(net, 2);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 100);
    assert_true(node_quota_is_counting(net->peers[0].node, slice_text("n")));
    net_run(net, 10000);
    assert_false(node_quota_is_counting(net->peers[0].node, slice_text("n")));
    net_delete(net);
}

/* While peers disagree about who is there, parts do not fit together: the last sum stays. */
TEST(test_parts_of_two_views_are_not_added)
{
    struct net *net = net_formed(3, 1);
    struct message_used used = {.kind = 1, .bytes = 1u << 20, .basis = 7};
    uint64_t all;

    quota_set(net, 0, 1u << 30);
    assert_int_equal(quota_put(net, 0, "k", 100), STATUS_OK);
    net_run(net, 5000);
    all = quota_at(net, 0)->used;
    used.name = quota_at(net, 0)->name;
    for (unsigned i = 0; i < 3; i++) {
        struct node *node = net->peers[i].node;

        if (!quota_at(net, i)->told)
            continue;
        node->fx = &net->fx;
        node_quota_message(node, net->peers[(i + 1) % 3].node->self, &used);
        node->state.quotas->sum_at = 0;
        node_quota_sum(node);
        node->fx = NULL;
        assert_true(quota_at(net, i)->used == all);
        used.name = 0;
    }
    assert_int_equal(used.name, 0); /* one of them adds up */
    net_delete(net);
}

/* In one of the three runs, the recovering peer is the aggregator. */
TEST(test_the_sum_is_current_while_a_peer_recovers)
{
    for (unsigned lost = 0; lost < 3; lost++) {
        struct net *net = net_formed(3, 3);
        char key[16];

        quota_set(net, 0, 1u << 30);
        for (unsigned i = 0; i < 60; i++) {
            if (i == 30) {
                struct net_peer *peer = &net->peers[lost];

                net_run(net, 5000);
                net_kill(net, lost);
                store_memory_delete(peer->memory);
                peer->memory = store_memory_new(64u << 20);
                peer->boots = 0;
                net_boot(net, lost);
                peer->node->config.is_rebalance_paused = true;
                net_run(net, 3000);
            }
            (void)snprintf(key, sizeof(key), "k%02u", i);
            assert_int_equal(quota_put(net, (lost + 1) % 3, key, 100), STATUS_OK);
        }
        net_run(net, 6000);
        assert_true(net->peers[lost].node->is_recovering);
        assert_known(net, all_of(net));
        net_delete(net);
    }
}

TEST(test_there_is_no_total_before_every_peer_has_counted)
{
    for (unsigned slow = 0; slow < 3; slow++) {
        struct net *net = net_formed(3, 3);

        net_fill(net, 3, 40);
        quota_set(net, slow, 1u << 30);
        for (unsigned ms = 0; ms < 5000; ms++) {
            struct node *node = net->peers[slow].node;

            if (node->state.quotas && node->state.quotas->walk.is_running) { /* no page comes */
                node_walk_stop(node, &node->state.quotas->walk);
                node->state.quotas->walk.is_running = true;
            }
            net_run(net, 1);
        }
        assert_false(quota_at(net, slow)->is_counted);
        for (unsigned i = 0; i < 3; i++)
            assert_true(node_quota_is_counting(net->peers[i].node, slice_text("n")));
        net_delete(net);
    }
}
