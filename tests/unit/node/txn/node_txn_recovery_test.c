/* node_txn_recovery_test.c: large transactions finish when links or disks are slow. */
#include "gc_net.h"
#include "paxos/script_net.h"
#include "txn/node_txn_impl.h"

#define KEYS 600u
#define READERS 40u /* of the last keys */

static struct net *large_net(void)
{
    struct net *net;

    net_operations_max = 256;
    net = strong_net(3);
    net_operations_max = 64;
    return net;
}

static struct slice key_at(unsigned i)
{
    static char key[16];

    return slice_of(key, (size_t)snprintf(key, sizeof(key), "k%04u", i));
}

/* Starts a transaction at peer 0 that writes `size` bytes to each key. */
static ticket begin(struct net *net, size_t size)
{
    static uint8_t request[KEYS * 2200], steps[2100];
    static const uint8_t text[2000];
    struct writer out = writer_over(request, sizeof(request));
    struct writer step = writer_over(steps, sizeof(steps));
    struct op op = script_op();

    edit_put(&step, &(struct edit_step){.kind = EDIT_SET, .text = slice_of(text, size)});
    for (unsigned i = 0; i < KEYS; i++)
        txn_part_put(&out, &(struct txn_part){.ns = op.ns,
                                              .key = key_at(i),
                                              .type = UPDATE_EDIT,
                                              .then = writer_done(&step)});
    op.kv.body = writer_done(&out);
    op.timeout_ms = 50000;
    return net_ask(net, 0, &op);
}

/* Returns a transaction of a peer that is in the given phase, or NULL. */
static struct node_txn *in_phase(struct net *net, unsigned peer, enum txn_phase phase)
{
    const struct node_txns *txns = net->peers[peer].node->state.txns;

    for (uint32_t i = 0; txns && txns->count > 0 && i < TXNS_MAX; i++)
        if (txns->all[i] && txns->all[i]->phase == phase)
            return txns->all[i];
    return NULL;
}

static struct node_txn *run_until(struct net *net, unsigned peer, enum txn_phase phase)
{
    for (unsigned ms = 0; !in_phase(net, peer, phase); ms++) {
        assert_true(ms < NET_FOREVER);
        net_run(net, 1);
    }
    return in_phase(net, peer, phase);
}

/* Reads the last keys at peer 1, all at once, and returns how many were found within `ms`. */
static unsigned read_last(struct net *net, unsigned ms)
{
    struct op op = strong_op(OP_GET, NULL);
    unsigned found = 0;

    op.timeout_ms = ms;
    for (unsigned i = KEYS - READERS; i < KEYS; i++) {
        op.key = key_at(i);
        (void)net_ask(net, 1, &op);
    }
    net_run(net, ms + 200);
    for (unsigned i = 0; i < READERS; i++)
        found += net->answered[(net->tickets - i) % NET_ANSWERS] != 0;
    return found;
}

TEST(test_waiters_share_one_copy_of_the_record)
{
    struct net *net = large_net();

    (void)begin(net, 2000);
    (void)run_until(net, 0, PHASE_APPLY);
    net_kill(net, 0);
    net->bytes_per_ms = 500; /* the record takes 2.5 s */
    assert_int_equal(read_last(net, 25000), READERS);
    assert_in_range(counted(net, METRIC_TXNS_HELPED), 1, 4);
    net_delete(net);
}

TEST(test_an_aborted_transaction_is_not_queried_for_each_key)
{
    struct net *net = large_net();
    const struct node_txn *txn;
    struct op op = strong_op(OP_GET, NULL);

    (void)begin(net, 1);
    txn = run_until(net, 0, PHASE_LOCK);
    while (txn->next < KEYS / 2)
        net_run(net, 1);
    net_kill(net, 0);
    op.key = key_at(0);
    op.timeout_ms = 20000;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_MISSING);
    for (unsigned i = 1; i <= READERS; i++) {
        op.key = key_at(i);
        net->kept.ticket = net_ask(net, 1, &op);
    }
    net_run(net, 100);
    assert_int_equal(net->kept.status, STATUS_MISSING);
    net_delete(net);
}

static const struct net_reply *list_keys(struct net *net, uint32_t timeout_ms)
{
    struct op op = {
        .kind = OP_LIST, .ns = script_op().ns, .timeout_ms = timeout_ms, .list.limit = KEYS};

    return net_do(net, 1, &op);
}

TEST(test_a_listing_shows_all_keys_of_a_committed_transaction)
{
    struct net *net = large_net();
    const struct net_reply *reply;

    (void)begin(net, 1);
    (void)run_until(net, 0, PHASE_APPLY);
    net_kill(net, 0);
    net->delay_ms = 20;
    reply = list_keys(net, 20000);
    assert_int_equal(reply->status, STATUS_OK);
    assert_int_equal(reply->items, KEYS);
    net_delete(net);
}

TEST(test_a_listing_passes_the_locks_of_a_transaction_that_has_not_committed)
{
    struct net *net = large_net();
    const struct net_reply *reply;
    const struct node_txn *txn;

    (void)begin(net, 1);
    txn = run_until(net, 0, PHASE_LOCK);
    while (txn->next < KEYS / 2)
        net_run(net, 1);
    net_kill(net, 0);
    reply = list_keys(net, 200);
    assert_int_equal(reply->status, STATUS_OK);
    assert_int_equal(reply->items, 0);
    assert_int_equal(counted(net, METRIC_TXNS_HELPED), 0);
    net_delete(net);
}

TEST(test_awaited_keys_are_applied_first)
{
    struct net *net = large_net();

    (void)begin(net, 1);
    (void)run_until(net, 0, PHASE_APPLY);
    net_kill(net, 0);
    net->delay_ms = 100;
    (void)run_until(net, 1, PHASE_APPLY);
    assert_int_equal(read_last(net, 2500), READERS);
    assert_non_null(in_phase(net, 1, PHASE_APPLY));
    net_delete(net);
}

TEST(test_recovery_repeats_only_the_keys_that_failed)
{
    struct net *net = large_net();
    uint64_t number;

    (void)begin(net, 1);
    (void)run_until(net, 0, PHASE_APPLY);
    net_kill(net, 0);
    net->delay_ms = 20;
    number = run_until(net, 1, PHASE_APPLY)->number;
    net_run(net, 400);
    net->peers[2].is_held = true; /* the messages in flight time out */
    while (node_txn_find(net->peers[1].node, number)->status == STATUS_OK)
        net_run(net, 10);
    net->peers[2].is_held = false;
    while (node_txn_find(net->peers[1].node, number))
        net_run(net, 10);
    number = counted(net, METRIC_TXNS_HELPED);
    net_run(net, 10000);
    assert_int_equal(counted(net, METRIC_TXNS_HELPED), number);
    assert_int_equal(read_last(net, 500), READERS);
    net_delete(net);
}

TEST(test_recovery_stops_when_the_coordinator_has_finished)
{
    struct net *net = large_net();

    (void)begin(net, 1);
    (void)run_until(net, 0, PHASE_APPLY);
    net->delay_ms = 250;
    (void)run_until(net, 1, PHASE_APPLY);
    while (in_phase(net, 0, PHASE_APPLY))
        net_run(net, 10);
    net_run(net, 2500);
    assert_null(in_phase(net, 1, PHASE_APPLY));
    net_delete(net);
}

TEST(test_garbage_collection_spares_a_slow_transaction)
{
    struct net *net = large_net();
    ticket asked;

    for (unsigned peer = 0; peer < 3; peer++)
        gc_on(net, peer);
    net->delay_ms = 200;
    asked = begin(net, 1);
    net_run(net, 10000);
    assert_non_null(in_phase(net, 0, PHASE_LOCK));
    assert_int_equal(counted(net, METRIC_TXNS_HELPED), 0);
    net->delay_ms = 0;
    net_run(net, 3000);
    assert_int_not_equal(net->answered[asked % NET_ANSWERS], 0);
    net_delete(net);
}
