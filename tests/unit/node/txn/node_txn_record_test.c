/* node_txn_record_test.c: the record of a transaction is as available as its keys. */
#include "paxos/script_net.h"
#include "txn/node_txn_impl.h"

/* Adds 1 to the keys a<number> and b<number>. */
static struct op add_to(unsigned number)
{
    struct op op = script_op();
    struct writer out = writer_over(script_room, sizeof(script_room));

    for (char letter = 'a'; letter <= 'b'; letter++) {
        const char key[] = {letter, (char)('A' + number), 0};
        struct buffer steps;

        buffer_init(&steps, 1000);
        script_put_add(&steps, key, "1");
        script_put_part(&out, key, &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    return op;
}

static int64_t value_of(struct net *net, char letter, unsigned number)
{
    const char key[] = {letter, (char)('A' + number), 0};
    int64_t value = script_number(net, 0, key);

    assert_true(net->reply.status == STATUS_OK || net->reply.status == STATUS_MISSING);
    return value;
}

/* The two coordinators die with transactions in every phase. */
TEST(test_five_replicas_survive_two_dead_peers)
{
    struct net *net = strong_net_wide(5);
    int64_t committed = 0;

    for (unsigned i = 0; i < 26; i++) {
        struct op op = add_to(i);

        (void)net_ask(net, 3 + i % 2, &op);
        net_run(net, 1);
    }
    net_kill(net, 3);
    net_kill(net, 4);
    net_run(net, 20000);
    for (unsigned i = 0; i < 26; i++) {
        int64_t before = value_of(net, 'a', i);
        struct op op = add_to(i);

        assert_int_equal(value_of(net, 'b', i), before);
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
        assert_int_equal(value_of(net, 'b', i), before + 1);
        committed += before;
    }
    assert_in_range(committed, 1, 25);
    net_delete(net);
}

TEST(test_a_record_avoids_partitions_without_a_quorum)
{
    struct net *net = strong_net(5);
    struct node *node = net->peers[0].node;
    unsigned tried = 0;

    net_kill(net, 3);
    net_kill(net, 4);
    net_run(net, 20000);
    for (unsigned i = 0; i < 26; i++) {
        const char a[] = {'a', (char)('A' + i), 0}, b[] = {'b', a[1], 0};
        struct op op = add_to(i);

        if (node_txn_owners(node, op.ns, slice_text(a)).reachable < 2 ||
            node_txn_owners(node, op.ns, slice_text(b)).reachable < 2)
            continue;
        for (unsigned again = 0; again < 4; again++, tried++)
            assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    assert_true(tried >= 20);
    net_delete(net);
}

TEST(test_records_have_fixed_names_and_the_most_replicas)
{
    struct net *net = strong_net_wide(5);
    struct node *node = net->peers[0].node;
    const struct dot plain = {0x0123456789abcdefu, 0x1122334455667788u};
    struct op op = add_to(0);
    char key[TXN_RECORD_NAME];
    struct txn_part record = node_txn_record(&plain, key);

    assert_true(slice_equal(record.ns, slice_text("_txn")));
    assert_true(slice_equal(record.key, slice_text("0123456789abcdef1122334455667788")));
    assert_int_equal(node_txn_replicas(node, op.kv.body), 5);
    net_delete(net);
}

/* A marked name still has a timestamp of the present. */
TEST(test_a_name_with_replicas_has_an_ordinary_timestamp)
{
    struct net *net = strong_net_wide(5);
    struct node *node = net->peers[0].node;
    enum status why;
    struct node_txn *txn = node_txn_new(node, add_to(0).kv.body, &why);
    char key[TXN_RECORD_NAME];

    node_txn_name(node, txn, false);
    assert_true(slice_equal(node_txn_record(&txn->name, key).ns, slice_text("_txn5")));
    assert_in_range(txn->name.stamp, node->clock.last, node->clock.last + 1);
    assert_true(node_txn_is_from(&txn->name, node->actor));
    assert_false(node_txn_is_from(&txn->name, net->peers[1].node->actor));
    node_txn_free(node, txn);
    net_delete(net);
}

/* The partitions of a class that no namespace uses have no owners. */
TEST(test_records_of_an_unused_class_have_owners)
{
    struct net *net = strong_net_wide(5);
    struct node *node = net->peers[0].node;

    for (uint8_t replicas = 0; replicas <= REPLICAS_MAX; replicas++) {
        struct slice ns = txn_record_namespace(replicas);

        assert_true(txn_is_record(ns));
        assert_int_equal(node_txn_owners(node, ns, slice_text("k")).reachable,
                         replicas == 5 ? 5 : 3);
    }
    assert_false(txn_is_record(slice_text("_txn8")));
    net_delete(net);
}
