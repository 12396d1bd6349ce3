/* node_spent_test.c: every peer hears what a client of the proxy has asked for everywhere. */
#include "bucket.h"
#include "quota_net.h"

static uint64_t tell(struct net *net, unsigned index, uint64_t name, uint32_t requests)
{
    const struct spent rows[2] = {{.name = name, .rate = 1, .requests = requests},
                                  {.name = name + 1, .rate = 1, .requests = 1}};
    struct event event = {.kind = EVENT_SPENT, .spent = {rows, requests > 0 ? 2 : 1}};

    net->spent = (struct spent){0};
    net_step(net, &net->peers[index], &event);
    net_run(net, 100);
    assert_true(net->spent.name == name || net->spent.name == name + 1);
    return net->spent.name == name ? net->spent.level / BUCKET_REQUEST : 0;
}

TEST(test_what_is_spent_is_added_up)
{
    struct net *net = net_formed(3, 3);

    for (uint64_t name = 70; name < 76; name += 2) { /* each peer has the buckets of some */
        (void)tell(net, 0, name, 10);
        (void)tell(net, 1, name, 20);
        for (unsigned i = 0; i < 3; i++)
            assert_in_range(tell(net, i, name, 0), 29, 30);
    }
    net_delete(net);
}

TEST(test_a_peer_alone_answers_itself)
{
    struct net *net = net_formed(1, 1);

    (void)tell(net, 0, 7, 5);
    assert_in_range(tell(net, 0, 7, 0), 4, 5);
    net_delete(net);
}

/* A row without a rate is for everybody. */
TEST(test_a_page_that_changed_is_told_to_all)
{
    struct net *net = net_formed(3, 3);
    const struct spent row = {.name = 70};
    struct event event = {.kind = EVENT_SPENT, .spent = {&row, 1}};

    net->spent = (struct spent){.rate = 1};
    net->spent_count = 0;
    net_step(net, &net->peers[0], &event);
    net_run(net, 100);
    assert_int_equal(net->spent.name, 70);
    assert_int_equal(net->spent.rate, 0);
    assert_int_equal(net->spent_count, 2);
    net_delete(net);
}

/* Runs the network, with the empty event that the driver sends four times a second. */
static void run_with_driver(struct net *net, unsigned ms)
{
    for (unsigned i = 0; i < ms; i += 250) {
        net_step(net, &net->peers[0], &(struct event){.kind = EVENT_SPENT});
        net_run(net, 250);
    }
}

TEST(test_invalidations_are_resent_until_acknowledged)
{
    struct net *net = net_formed(2, 2);
    struct spent rows[512];

    net->spent_count = 0;
    net->cut[0][1] = net->cut[1][0] = true;
    for (unsigned batch = 0; batch < 3; batch++) {
        for (unsigned i = 0; i < 512; i++)
            rows[i] = (struct spent){.name = batch * 512 + i};
        net_step(net, &net->peers[0], &(struct event){.kind = EVENT_SPENT, .spent = {rows, 512}});
    }
    run_with_driver(net, 20000);
    assert_int_equal(net->spent_count, 0);
    net->cut[0][1] = net->cut[1][0] = false;
    run_with_driver(net, 60000);
    assert_int_equal(net->spent_count, 3 * 512);
    list_each (struct node_peer, peer, &net->peers[0].node->peer_list,
               in_peers) /* anti-entropy would pull from itself */
        assert_true(peer->id8 != net->peers[0].node->self);
    net_delete(net);
}

TEST(test_caches_are_emptied_when_a_peer_restarts_or_dies)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(net->peers[1].cache_flushes, 0);
    net_kill(net, 0);
    net_boot(net, 0); /* too soon for the failure detector */
    net_run(net, 3000);
    assert_int_equal(net->peers[1].cache_flushes, 1);
    net_kill(net, 0);
    net_run(net, 60000);
    assert_int_equal(net->peers[1].cache_flushes, 2);
    assert_int_equal(net->peers[2].cache_flushes, 2);
    net_delete(net);
}
