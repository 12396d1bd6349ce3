/* node_sloppy_test.c: peers that own no copy stand in for owners that are away, and are rid of it
 * when those are back. */
#include "hint_net.h"

#define PEERS 5u
#define OWNERS 3u

/* Five peers with three owners of "k": `order` has the owners first, then the fallbacks. */
static struct net *five(unsigned order[PEERS])
{
    struct net *net = hint_formed(PEERS, OWNERS);
    struct node *node = net->peers[0].node;
    uint32_t partition = node_partition_of(node, slice_text("n"), slice_text("k"));
    uint64_t ids[PEERS] = {0};
    struct place_owners owners = place_owners(node->place, partition);

    assert_int_equal(owners.count, OWNERS);
    for (unsigned i = 0; i < OWNERS; i++)
        ids[i] = owners.peers[i].id8;
    assert_int_equal(place_fallbacks(node->place, partition, ids + OWNERS), 2);
    for (unsigned i = 0; i < PEERS; i++)
        for (unsigned k = 0; k < PEERS; k++)
            if (id_prefix(&net->peers[k].identity.id) == ids[i])
                order[i] = k;
    return net;
}

static void wait_dead(struct net *net, unsigned viewer, unsigned index)
{
    for (unsigned ms = 0; ms < NET_FOREVER; ms += 100) {
        if (node_member_rank(net->peers[viewer].node, &net->peers[index].identity.id) == RANK_DEAD)
            return;
        net_run(net, 100);
    }
    fail_msg("peer-%u does not die", index);
}

/* All owners but the first die. */
static void kill_owners(struct net *net, const unsigned order[PEERS])
{
    net_kill(net, order[1]);
    net_kill(net, order[2]);
    for (unsigned i = 0; i < PEERS; i++)
        if (net->peers[order[i]].node) {
            wait_dead(net, order[i], order[1]);
            wait_dead(net, order[i], order[2]);
        }
}

static const struct net_reply *put(struct net *net, unsigned index, const char *value,
                                   enum sloppy_policy sloppy)
{
    struct op op = net_op(OP_PUT, "k", value);

    op.sloppy = (uint8_t)sloppy;
    return net_do(net, index, &op);
}

static unsigned copies(struct net *net, const unsigned *order, unsigned from, unsigned until)
{
    unsigned count = 0;

    for (unsigned i = from; i < until; i++)
        count += hint_has(net, order[i], "k");
    return count;
}

/* The owners come back, get the row, and nobody else keeps it. */
static void revive_owners(struct net *net, const unsigned order[PEERS])
{
    net_boot(net, order[1]);
    net_boot(net, order[2]);
    for (unsigned ms = 0; ms < NET_FOREVER; ms += 100) {
        if (copies(net, order, 0, OWNERS) == OWNERS && copies(net, order, OWNERS, PEERS) == 0)
            return;
        net_run(net, 100);
    }
    fail_msg("%u owners and %u others hold the row", copies(net, order, 0, OWNERS),
             copies(net, order, OWNERS, PEERS));
}

TEST(test_D1_a_fallback_holds_a_row_until_every_owner_does)
{
    unsigned order[PEERS];
    struct net *net = five(order);
    const struct net_reply *reply;
    unsigned hints = 0;

    kill_owners(net, order);
    for (unsigned i = 0; i < PEERS; i++) /* through the owner, and through each fallback */
        if (net->peers[order[i]].node) {
            reply = put(net, order[i], "a", SLOPPY_DEFAULT);
            assert_int_equal(reply->status, STATUS_UNREACHABLE);
            assert_int_equal(reply->outcome, OUTCOME_NOT_STORED);
            reply = put(net, order[i], "b", SLOPPY_YES);
            assert_int_equal(reply->status, STATUS_OK);
            assert_int_equal(reply->acks, 1);
            for (unsigned k = 0; k < reply->route_count; k++)
                hints += (reply->route[k] & (ROLE_HINT | ROLE_COORD)) == ROLE_HINT;
        }
    assert_int_equal(hints, 3);
    assert_int_equal(copies(net, order, OWNERS, PEERS), 1); /* one is enough */
    net_run(net, 5000);
    assert_int_equal(copies(net, order, OWNERS, PEERS), 1);
    revive_owners(net, order);
    assert_string_equal(net_value(net, order[1], "k")->bodies[0], "b");
    net_delete(net);
}

TEST(test_D1_the_coordinator_may_be_lost_for_ever)
{
    unsigned order[PEERS];
    struct net *net = five(order);

    assert_int_equal(put(net, order[0], "old", SLOPPY_NO)->status, STATUS_OK);
    net_run(net, 1000);
    kill_owners(net, order);
    assert_int_equal(put(net, order[0], "new", SLOPPY_YES)->status, STATUS_OK);
    net_kill(net, order[0]);
    net_boot(net, order[1]);
    net_boot(net, order[2]);
    for (unsigned ms = 0; ms < NET_FOREVER; ms += 100) {
        const struct net_reply *reply = net_value(net, order[1], "k");

        if (reply->status == STATUS_OK && strcmp(reply->bodies[0], "new") == 0)
            break;
        net_run(net, 100);
    }
    assert_string_equal(net_value(net, order[2], "k")->bodies[0], "new");
    net_delete(net);
}

/* Rows of a partition may have been collected: its number at the owners is above 0. */
TEST(test_D4_a_fallback_learns_the_number_of_the_partition)
{
    unsigned order[PEERS];
    struct net *net = five(order);
    uint32_t partition = node_partition_of(net->peers[0].node, slice_text("n"), slice_text("k"));
    struct sync_ballot ballot = {.number = 7, .confirmed = 7, .stamp = 1, .count = OWNERS};

    for (unsigned i = 0; i < OWNERS; i++)
        ballot.owners[i].id8 = id_prefix(&net->peers[order[i]].identity.id);
    for (unsigned i = 0; i < OWNERS; i++)
        sync_ballot_set(net->peers[order[i]].node->sync, partition, &ballot);
    kill_owners(net, order);
    assert_int_equal(put(net, order[0], "v", SLOPPY_YES)->status, STATUS_OK);
    assert_int_equal(sync_number(net->peers[order[OWNERS]].node->sync, partition), 7);
    revive_owners(net, order);
    net_delete(net);
}

TEST(test_a_namespace_may_say_that_writes_are_sloppy)
{
    unsigned order[PEERS];
    struct net *net = five(order);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space.settings = {.set = SPACE_SLOPPY, .sloppy = SLOPPY_YES}};

    assert_int_equal(net_do(net, order[0], &op)->status, STATUS_OK);
    net_run(net, 1000);
    kill_owners(net, order);
    assert_int_equal(put(net, order[3], "v", SLOPPY_NO)->status, STATUS_UNREACHABLE);
    assert_int_equal(put(net, order[3], "v", SLOPPY_DEFAULT)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_without_any_owner_nothing_is_taken)
{
    unsigned order[PEERS];
    struct net *net = five(order);
    const struct net_reply *reply;

    kill_owners(net, order);
    net_kill(net, order[0]);
    wait_dead(net, order[3], order[0]);
    reply = put(net, order[3], "v", SLOPPY_YES);
    assert_int_equal(reply->status, STATUS_UNREACHABLE);
    assert_int_equal(reply->outcome, OUTCOME_NOT_STORED);
    assert_int_equal(copies(net, order, 0, PEERS), 0);
    net_delete(net);
}

TEST(test_D1_nobody_stands_in_for_who_lacks_the_partition)
{
    unsigned order[PEERS];
    struct net *net = five(order);
    struct node *node = net->peers[order[0]].node;

    kill_owners(net, order);
    node_lack(node, node_partition_of(node, slice_text("n"), slice_text("k")));
    assert_int_equal(put(net, order[0], "a", SLOPPY_YES)->status, STATUS_UNREACHABLE);
    net_delete(net);
}
