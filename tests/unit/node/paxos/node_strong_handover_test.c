/* node_strong_handover_test.c: the ballot of a key moves to its only entry peer, and back. */
#include "strong_net.h"

static uint64_t writer_metric(struct net *net, enum metric metric)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < net->count; i++)
        sum += net->peers[i].node ? node_metrics(net->peers[i].node)->values[metric] : 0;
    return sum;
}

static const struct net_reply *writer_put(struct net *net, unsigned peer)
{
    return strong_do(net, peer, OP_PUT, "v");
}

/* Writes through a peer that is not the first owner, until that lets it go on by itself. */
static unsigned writer_of(struct net *net)
{
    uint64_t before;
    unsigned edge = 0;

    assert_int_equal(writer_put(net, edge)->status, STATUS_OK);
    if (writer_metric(net, METRIC_FORWARDED) == 0) /* it is the first owner */
        assert_int_equal(writer_put(net, ++edge)->status, STATUS_OK);
    before = writer_metric(net, METRIC_FORWARDED);
    assert_int_equal(before, 1);
    assert_int_equal(writer_put(net, edge)->status, STATUS_OK);
    assert_int_equal(writer_metric(net, METRIC_FORWARDED), 2);
    return edge;
}

TEST(test_the_only_writer_goes_on_by_itself)
{
    struct net *net = strong_net(3);
    unsigned edge = writer_of(net);
    uint64_t commits;

    net_run(net, 100);
    commits = writer_metric(net, METRIC_STORE_COMMITS);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(writer_put(net, edge)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(writer_metric(net, METRIC_FORWARDED), 2);
    assert_in_range(writer_metric(net, METRIC_STORE_COMMITS) - commits, 60, 66); /* no promise */
    for (unsigned i = 0; i < 3; i++) /* the others know who it is */
        assert_int_equal(writer_put(net, i)->status, STATUS_OK);
    assert_int_equal(writer_metric(net, METRIC_FORWARDED), 4);
    assert_int_equal(writer_metric(net, METRIC_ROUNDS_REFUSED), 0);
    net_delete(net);
}

/* Nobody else has heard yet that the key has moved. */
TEST(test_a_key_that_two_write_stays_where_it_is)
{
    struct net *net = strong_net(3);
    unsigned edge = writer_of(net);
    uint64_t commits, refused;

    for (unsigned i = 0; i < 60; i++)
        (void)net_ask(net, (edge + i) % 3,
                      &(struct op){.kind = OP_PUT,
                                   .ns = slice_text(LOCKS),
                                   .key = slice_text("k"),
                                   .kv.body = slice_text("w")});
    net_run(net, 3000);
    refused = writer_metric(net, METRIC_ROUNDS_REFUSED);
    assert_in_range(refused, 0, 4);
    commits = writer_metric(net, METRIC_STORE_COMMITS);
    for (unsigned i = 0; i < 60; i++)
        assert_int_equal(writer_put(net, i / 20)->status, STATUS_OK);
    net_run(net, 100);
    assert_in_range(writer_metric(net, METRIC_STORE_COMMITS) - commits, 180, 190);
    assert_int_equal(writer_metric(net, METRIC_ROUNDS_REFUSED), refused);
    net_delete(net);
}

TEST(test_a_key_whose_writer_died_goes_on)
{
    struct net *net = strong_net(3);
    unsigned edge = writer_of(net);

    assert_int_equal(writer_put(net, edge)->status, STATUS_OK);
    net_kill(net, edge);
    assert_int_equal(writer_put(net, (edge + 1) % 3)->status, STATUS_OK);
    assert_int_equal(writer_put(net, (edge + 2) % 3)->status, STATUS_OK);
    net_boot(net, edge);
    net_run(net, 3000);
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(writer_put(net, i % 3)->status, STATUS_OK);
    net_delete(net);
}

/* With more peers than owners some edges do not see who writes: all ask the first owner. */
TEST(test_nothing_moves_where_some_own_nothing)
{
    struct net *net = strong_net(5);
    uint64_t forwarded;

    assert_int_equal(writer_put(net, 0)->status, STATUS_OK);
    forwarded = writer_metric(net, METRIC_FORWARDED);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(writer_put(net, 0)->status, STATUS_OK);
    assert_int_equal(writer_metric(net, METRIC_FORWARDED), 11 * forwarded);
    net_delete(net);
}

/* Writes 40 keys twice. The second time only peer 0 gets anything on its disk: versions of its own
 * that no other owner has. */
static void writer_goes_ahead(struct net *net)
{
    struct op op = strong_op(OP_PUT, "v");
    char key[8];

    for (unsigned i = 0; i < 80; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i % 40);
        op.key = slice_text(key);
        for (unsigned peer = 1; peer < net->count; peer++)
            net->peers[peer].is_held = i >= 40;
        if (i < 40)
            assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        else
            (void)net_ask(net, 0, &op);
    }
    net_run(net, 200);
}

/* All are started again, and four owners at once want to write what the fifth has. Each try waits
 * for the disks, which are busy with the tries of all. */
TEST(test_owners_that_outbid_each_other_come_to_an_end)
{
    struct net *net = strong_net_of(5, 5);

    writer_goes_ahead(net);
    for (unsigned i = 0; i < net->count; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < net->count; i++) {
        net->peers[i].is_held = false;
        net->peers[i].sync_ms = 5;
        net_boot(net, i);
    }
    net_run(net, 20000);
    /* 1000, if they pause for some milliseconds however long a try takes */
    assert_in_range(writer_metric(net, METRIC_ROUNDS_REFUSED), 40, 400);
    net_delete(net);
}

/* Every commit takes longer than the entry peer waits for the first owner. */
TEST(test_a_slow_owner_s_success_counts_after_failing_over)
{
    for (unsigned peer = 0; peer < 5; peer++) {
        struct net *net = strong_net(5);
        struct op op = strong_op(OP_PUT, "slow");
        ticket asked;

        assert_int_equal(writer_put(net, peer)->status, STATUS_OK);
        for (unsigned i = 0; i < net->count; i++)
            net->peers[i].is_held = true;
        asked = net_ask(net, peer, &op);
        net_run(net, 700);
        for (unsigned i = 0; i < net->count; i++) {
            net->peers[i].is_held = false;
            net->peers[i].sync_ms = 700;
        }
        net_run(net, 1000);
        assert_int_not_equal(net->answered[asked % NET_ANSWERS], 0);
        net_delete(net);
    }
}
