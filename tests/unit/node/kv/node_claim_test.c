/* node_claim_test.c: retries that take over the claim of a write to a strong key. */
#include "room.h"
#include "paxos/strong_net.h"

#define WRITES 12u

static struct op increment(unsigned write)
{
    static const uint8_t one[8] = {[7] = 1}, names[] = "abcdefghijkl";
    struct op op = strong_op(OP_UPDATE, NULL);

    op.idempotency = slice_of(names + write, 1);
    op.timeout_ms = 30000;
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    return op;
}

/* Returns the peer that coordinates the writes once `rank` owners have failed. */
static unsigned owner(struct net *net, unsigned rank)
{
    unsigned peer = 0;
    struct place_owners owners =
        place_owners(net->peers[0].node->place, strong_do(net, 0, OP_LOOKUP, NULL)->partition);

    while (net->peers[peer].node->self != owners.peers[rank].id8)
        peer++;
    return peer;
}

/* With a gap between the writes, a fault finds each of them at another step. */
static void send_all(struct net *net, unsigned peer, unsigned gap_ms)
{
    for (unsigned i = 0; i < WRITES; i++) {
        struct op op = increment(i);

        (void)net_ask(net, peer, &op);
        net_run(net, gap_ms);
    }
}

/* The first owner crashes with claims that only it has stored. The second claims too, and stalls.
 * The third takes over, and crashes before it records the results. The second then resumes, finds
 * the claims of the first, and withdraws its own. */
TEST(test_a_claim_that_was_taken_over_cannot_be_withdrawn)
{
    for (unsigned crash_ms = 4; crash_ms < 13; crash_ms += 2) {
        struct net *net = strong_net_of(5, 5);
        unsigned first = owner(net, 0), second = owner(net, 1), third = owner(net, 2);

        net_fill(net, 5, 5);
        send_all(net, first, 0);
        memset(net->cut[first], true, sizeof(net->cut[first]));
        net_run(net, 20);
        net_kill(net, first);
        memset(net->cut[first], false, sizeof(net->cut[first]));
        net_run(net, 9000);
        send_all(net, second, 0);
        net_run(net, 3);
        net->peers[second].sleeps_until = net->now + INSTANT_S(20);
        net_run(net, 9000);
        send_all(net, third, 1);
        net_run(net, crash_ms);
        net_kill(net, third);
        net_boot(net, first);
        net_run(net, 14000);
        assert_true(net->traces[TRACE_ONCE_CONTENDED] >= WRITES);
        assert_in_range(strong_do(net, first, OP_GET, NULL)->number, 1, WRITES);
        net_delete(net);
    }
}

TEST(test_a_retry_succeeds_once_the_disks_have_space_again)
{
    struct net *net = strong_net(3);
    struct op history = {.kind = OP_SPACE_PUT,
                         .ns = slice_text(LOCKS),
                         .space = {.is_patch = true, .has_history = true, .history_ms = 3600000}};
    struct op delete = strong_op(OP_DELETE, NULL);

    delete.idempotency = slice_text("once");
    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    for (unsigned has_space = 0; has_space < 2; has_space++) {
        for (unsigned i = 0; i < 3; i++)
            net->peers[i].is_full = !has_space;
        net_run(net, 15000);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(net_do(net, i, &delete)->status,
                             has_space ? STATUS_OK : STATUS_NO_SPACE);
    }
    net_delete(net);
}

/* While the coordinator stalls, retries succeed and later writes evict their names. */
TEST(test_a_stalled_write_claims_a_new_name)
{
    unsigned succeeded = 0;
    struct net *net = strong_net(3);
    unsigned first = owner(net, 0), second = owner(net, 1);
    struct op later = increment(0);
    ticket last;

    net_fill(net, 3, 3);
    send_all(net, first, 1);
    last = net->tickets;
    net->peers[first].sleeps_until = net->now + INSTANT_S(20);
    net_run(net, 5000);
    send_all(net, second, 50);
    for (uint8_t i = 0; i < 40; i++) {
        later.idempotency = slice_of(&i, 1);
        assert_int_equal(net_do(net, second, &later)->status, STATUS_OK);
    }
    net->peers[first].sleeps_until = net->now;
    net_run(net, 3000);
    for (unsigned i = 0; i < WRITES; i++)
        succeeded += net->answered[(last - i) % NET_ANSWERS] != 0;
    assert_int_equal(strong_do(net, second, OP_GET, NULL)->number, WRITES + 40);
    assert_true(succeeded > WRITES / 2); /* the others have the outcome unknown */
    net_delete(net);
}
