/* node_copies_test.c: how many keys have all their copies, through whichever peer. */
#include "gc_net.h"

static const struct op cluster = {.kind = OP_CLUSTER};

/* The second answer knows what the others told after the first question. */
static struct result_copies copies(struct net *net, unsigned through)
{
    (void)net_do(net, through, &cluster);
    net_run(net, 1100);
    assert_int_equal(net_do(net, through, &cluster)->status, STATUS_OK);
    return net->reply.cluster.copies;
}

static uint64_t copies_total(const struct result_copies *shown)
{
    return shown->full + shown->fewer + shown->single + shown->none;
}

TEST(test_keys_are_counted_once_whoever_has_them)
{
    struct net *net = net_formed(5, 3);

    net_fill(net, 5, 40);
    net_run(net, 2000);
    for (unsigned i = 0; i < 5; i++) {
        struct result_copies shown = copies(net, i);

        assert_int_equal(shown.full, 40);
        assert_int_equal(copies_total(&shown), 40);
        assert_false(shown.is_about);
    }
    net_delete(net);
}

TEST(test_copies_that_are_away_are_told)
{
    struct net *net = net_formed(5, 3);
    struct result_copies shown;

    net_fill(net, 5, 200);
    net_run(net, 2000);
    (void)copies(net, 0);
    net_kill(net, 4);
    for (unsigned i = 0; i < 60; i++) { /* whoever looks on sees no key come or go */
        net_run(net, 1000);
        shown = net_do(net, 0, &cluster)->cluster.copies;
        assert_int_equal(copies_total(&shown), 200);
    }
    shown = copies(net, 0);
    assert_int_equal(shown.full + shown.fewer, 200);
    assert_true(shown.full > 0 && shown.fewer > 0);
    assert_false(shown.is_about);
    for (unsigned i = 1; i < 4; i++)
        net_kill(net, i);
    net_run(net, NET_FOREVER);
    shown = copies(net, 0);
    assert_int_equal(shown.full + shown.fewer, 0);
    assert_true(shown.single > 0 && shown.none > 0);
    assert_true(shown.is_about); /* keys without a live owner are reckoned from the rest */
    assert_int_equal(copies_total(&shown), 200);
    net_delete(net);
}

/* Nobody has told yet: what we know stands for all. */
TEST(test_the_first_answer_is_about_right)
{
    struct net *net = net_formed(5, 3);
    struct result_copies shown;

    net_fill(net, 5, 200);
    net_run(net, 2000);
    shown = net_do(net, 2, &cluster)->cluster.copies;
    assert_true(shown.is_about);
    assert_in_range(shown.full, 100, 300);
    net_delete(net);
}

TEST(test_lost_keys_are_estimated_per_replica_class)
{
    struct op single = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space.settings = {.set = SPACE_REPLICAS, .replicas = 1}};
    struct result_copies shown;
    struct net *net;

    net_cell_max = 16; /* gives the cluster 64 partitions, and each other class 8 */
    net = net_formed(3, 3);
    net_cell_max = 0;
    assert_int_equal(net_do(net, 0, &single)->status, STATUS_OK);
    net_run(net, 10000);
    net_fill(net, 3, 600);
    net_kill(net, 2);
    net_run(net, NET_FOREVER);
    shown = copies(net, 0);
    assert_true(shown.is_about);
    assert_in_range(shown.none, (600 - shown.full) * 3 / 4, (600 - shown.full) * 5 / 4);
    net_delete(net);
}

TEST(test_old_counts_of_other_peers_are_not_reported_as_exact)
{
    struct net *net = net_formed(5, 3);
    struct result_copies shown;

    assert_int_equal(copies(net, 2).full, 0);
    net_fill(net, 5, 200);
    net_run(net, 20000);
    shown = net_do(net, 2, &cluster)->cluster.copies;
    assert_true(shown.is_about);
    assert_in_range(shown.full, 100, 300);
    assert_int_equal(copies(net, 2).full, 200);
    net_delete(net);
}

TEST(test_copies_that_a_full_disk_has_refused_do_not_count)
{
    struct net *net = net_formed(3, 3);

    net->peers[2].commit = STATUS_NO_SPACE;
    net_fill(net, 2, 40);
    net_run(net, 15000);
    assert_int_equal(net->peers[2].node->keys, 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(copies(net, i).fewer, 40);
        assert_int_equal(net->reply.cluster.partitions_under, node_partitions(net->peers[0].node));
    }
    net->peers[2].commit = STATUS_OK;
    net->peers[2].is_full = true; /* repairs fit into the reserve again */
    net_run(net, 30000);
    assert_int_equal(copies(net, 0).full, 40);
    assert_int_equal(net->reply.cluster.partitions_under, 0);
    net_delete(net);
}

TEST(test_lost_keys_are_not_derived_from_an_old_total)
{
    struct net *net = net_formed(3, 1);
    struct result_copies shown;

    net_fill(net, 3, 300);
    assert_int_equal(copies(net, 0).full, 300);
    for (unsigned i = 30; i < 300; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "k%u", i);
        gc_delete(net, 0, key);
    }
    net_kill(net, 2);
    net_run(net, NET_FOREVER);
    shown = copies(net, 0);
    assert_in_range(shown.none, 1, 30);
    net_delete(net);
}
