/* node_policies_test.c: the time of a snapshot after a clock was ahead. */
#include "history_net.h"

static const struct net_reply *open_after_error(struct net *net, uint64_t id, uint64_t ahead_ms)
{
    const struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.id = id, .step = SNAPSHOT_OPEN}};
    struct node *wrong = net->peers[2].node;

    wrong->clock.last = crdt_stamp_of(wrong->wall_ms + ahead_ms);
    return net_do(net, 0, &open);
}

TEST(test_a_snapshot_is_later_than_every_write_or_is_refused)
{
    struct net *net = history_net();
    uint64_t latest = crdt_stamp_of(net->peers[2].node->wall_ms + 30000);

    assert_int_equal(open_after_error(net, 1, 30000)->status, STATUS_OK);
    assert_true(net->reply.revision > latest);
    assert_int_equal(open_after_error(net, 2, 86400000)->status, STATUS_FUTURE);
    net_delete(net);
}
