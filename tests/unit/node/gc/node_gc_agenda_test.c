#include "history/history_net.h"

static uint64_t rows_stored(struct net *net)
{
    return net->peers[0].node->keys + net->peers[1].node->keys + net->peers[2].node->keys;
}

/* Returns the rows that all peers read in order to collect `deleted` keys of 1,600. */
static uint64_t collect(struct net *net, unsigned first, unsigned deleted)
{
    uint64_t read, left = rows_stored(net) - 3 * deleted;
    char key[16];

    for (unsigned i = first; i < first + deleted; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        gc_delete(net, 0, key);
    }
    read = net->rows_read;
    for (unsigned ms = 0; rows_stored(net) > left; ms += 100) {
        assert_true(ms < NET_FOREVER);
        net_run(net, 100);
    }
    return net->rows_read - read;
}

TEST(test_a_round_reads_only_the_rows_that_are_due)
{
    struct net *net = gc_formed(3);

    net_fill(net, 3, 1600);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    assert_in_range(collect(net, 0, 10), 30, 200);
    assert_true(collect(net, 10, 800) > 2400); /* more than the agendas hold */
    net_delete(net);
}

TEST(test_a_tombstone_that_history_holds_starts_no_round)
{
    struct net *net = history_net();
    char key[16];
    uint64_t read;

    for (unsigned i = 0; i < 800; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        history_put(net, "strong", key, "v");
    }
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 20000);
    read = net->rows_read;
    for (unsigned i = 0; i < 40; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(history_do(net, OP_DELETE, "strong", key, 0)->status, STATUS_OK);
        net_run(net, 500);
    }
    assert_in_range(net->rows_read - read, 0, 40);
    net_delete(net);
}
