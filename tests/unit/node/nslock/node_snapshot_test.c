/* node_snapshot_test.c: listings under the namespace lock. */
#include "nslock/node_nslock.h"
#include "cell_net.h"
#include "paxos/strong_net.h"

static const struct op SNAPSHOT = {
    .kind = OP_LIST, .ns = {(const uint8_t *)LOCKS, sizeof(LOCKS) - 1}, .list.is_snapshot = true};
static const struct op LOCK = {.kind = OP_NSLOCK,
                               .nslock.names = {(const uint8_t *)LOCKS, sizeof(LOCKS) - 1}};

/* Peer 0 has the tombstone of a failed deletion, peer 1 has nothing, and peer 2, which has the
 * value, is down. */
static struct net *snapshot_half_deleted(void)
{
    struct net *net = strong_net(3);

    net_kill(net, 1);
    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 0, OP_PUT, "w")->status, STATUS_OK);
    net->peers[2].commit = STATUS_NO_SPACE;
    assert_int_not_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    assert_false(crdt_object_is_dead(strong_row(net, 2), 0));
    net_kill(net, 2);
    net_run(net, 20000); /* the proposer gives up */
    net->peers[2].commit = STATUS_OK;
    net_boot(net, 1);
    while (!node_is_ready(net->peers[1].node) ||
           !node_peer_is_reachable(net->peers[0].node, net->peers[1].node->self))
        net_run(net, 1);
    assert_true(crdt_object_is_dead(strong_row(net, 0), 0));
    assert_int_equal(strong_version(net, 1), 0);
    return net;
}

/* Replaces peer 0 by peer 2, and checks that the key does not reappear. */
static void snapshot_stays_deleted(struct net *net)
{
    net_kill(net, 0);
    net_boot(net, 2);
    net_run(net, 5000);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_F14_a_key_that_a_snapshot_omits_does_not_reappear)
{
    struct net *net = snapshot_half_deleted();

    assert_int_equal(net_do(net, 0, &SNAPSHOT)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 0);
    snapshot_stays_deleted(net);
}

TEST(test_F15_a_flush_completes_a_failed_deletion)
{
    struct net *net = snapshot_half_deleted();
    struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS), .awaits_job = true};

    assert_int_equal(net_do(net, 0, &LOCK)->status, STATUS_OK);
    erase.lock = net->reply.lock;
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    snapshot_stays_deleted(net);
}

/* The holder stalls after its last poll, and meanwhile another client could renew the key. */
TEST(test_F14_expiry_counts_at_the_start_of_the_last_poll)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "v");
    const struct nslock_holder *holder;
    ticket asked;

    put.kv.ttl_ms = 1000;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_run(net, 100);
    asked = net_ask(net, 0, &SNAPSHOT);
    holder =
        list_entry(net->peers[0].node->state.nslocks->holders.next, struct nslock_holder, link);
    while (holder->poll < 2)
        net_run(net, 1);
    net->peers[0].sleeps_until = net->now + INSTANT_MS(1500);
    net_run(net, 1600);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.items, 1);
    net_delete(net);
}

/* Peer 2 misses the first poll. Peer 1 later stalls, so peer 2 answers for a key in doubt. */
TEST(test_F14_a_snapshot_does_not_rely_on_a_peer_without_a_lease)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "v");
    const struct list *holders;
    unsigned restarts = 0, keys = 0;
    char key[16];

    net->peers[2].sleeps_until = net->now + INSTANT_MS(101);
    net->peers[0].is_cold = net->peers[1].is_cold = true;
    (void)net_ask(net, 0, &SNAPSHOT);
    holders = &net->peers[0].node->state.nslocks->holders;
    for (; !list_is_empty(holders); net_run(net, 1)) {
        const struct nslock_holder *holder = list_entry(holders->next, struct nslock_holder, link);

        restarts = holder->restarts;
        if (restarts == 0 && holder->mode == NSLOCK_PAUSE && node_nslock_is_polled(holder))
            net->peers[1].sleeps_until = net->now + INSTANT_MS(2);
        if (restarts == 0 && holder->mode == NSLOCK_TRACK) {
            snprintf(key, sizeof key, "k%u", keys++);
            put.key = slice_text(key);
            (void)net_ask(net, 1, &put);
        }
    }
    assert_int_equal(restarts, 1);
    net_delete(net);
}

TEST(test_cells_refuse_the_lock_and_snapshots)
{
    struct net *net = cell_net_parted();
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text(LOCKS),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct op eventual = SNAPSHOT;

    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    net_run(net, 10000);
    eventual.ns = slice_text("n");
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(net_do(net, i, &SNAPSHOT)->status, STATUS_NO_ORDER);
        assert_int_equal(net_do(net, i, &LOCK)->status, STATUS_NO_ORDER);
        assert_int_equal(net_do(net, i, &eventual)->status, STATUS_OK);
    }
    net_delete(net);
}
