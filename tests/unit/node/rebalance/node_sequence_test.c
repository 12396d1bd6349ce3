/* node_sequence_test.c: a disk that is put back to a snapshot of the running peer is detected. */
#include "net.h"

#define KEYS 20u

static bool copy_row(void *context, const struct store_row *row)
{
    const struct store *to = context;

    return to->apply(to->context, row, 1) == STATUS_OK;
}

static struct store_memory *snapshot(struct net *net, unsigned index)
{
    struct store_memory *copy = store_memory_new(64u << 20);
    struct store from = store_memory_ports(net->peers[index].memory), to = store_memory_ports(copy);

    for (unsigned family = 0; family < STORE_FAMILY_COUNT; family++) {
        struct store_range all = {.family = family, .rows_max = 100000, .bytes_max = 64u << 20};

        assert_int_equal(from.scan(from.context, &all, copy_row, &to), STATUS_END);
    }
    return copy;
}

static const struct net_reply *ask(struct net *net, unsigned index, unsigned number,
                                   const char *body)
{
    char key[16];
    struct op op;

    (void)snprintf(key, sizeof(key), "k%u", number);
    op = net_op(body ? OP_PUT : OP_GET, key, body);
    op.ns = slice_text("locks");
    return net_do(net, index, &op);
}

static struct net *strong_net(void)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("locks"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 1000);
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(ask(net, 0, i, "old")->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

static void restart(struct net *net, unsigned index)
{
    net_kill(net, index);
    net_boot(net, index);
    net_run(net, 4000);
}

/* Peers 0 and 1 acknowledge new values. Then peer 0 is down, and peer 1 has lost them. */
static struct net *rolled_back(void)
{
    struct net *net = strong_net();
    struct store_memory *copy = snapshot(net, 1);

    net_kill(net, 2);
    net_run(net, 3000);
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(ask(net, 0, i, "new")->status, STATUS_OK);
    net_kill(net, 0);
    net_kill(net, 1);
    store_memory_delete(net->peers[1].memory);
    net->peers[1].memory = copy;
    net_boot(net, 2);
    net_boot(net, 1);
    net_run(net, 6000);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 0);
    return net;
}

static void expect_recovery(struct net *net)
{
    net_run(net, 20000);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    assert_false(net->peers[1].node->is_recovering);
    for (unsigned i = 0; i < KEYS; i++)
        assert_string_equal(ask(net, 1, i, NULL)->bodies[0], "new");
    for (unsigned i = 0; i < 3; i++)
        restart(net, i);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    net_delete(net);
}

TEST(test_a_returning_peer_proves_the_rollback)
{
    struct net *net = rolled_back();

    net_boot(net, 0);
    expect_recovery(net);
}

TEST(test_a_cluster_without_strong_namespaces_detects_it_too)
{
    struct net *net = net_formed(3, 3);
    struct store_memory *copy;

    assert_int_equal(ask(net, 0, 0, "old")->status, STATUS_OK);
    net_run(net, 3000);
    copy = snapshot(net, 1);
    assert_int_equal(ask(net, 0, 0, "new")->status, STATUS_OK);
    net_run(net, 3000);
    net_kill(net, 1);
    store_memory_delete(net->peers[1].memory);
    net->peers[1].memory = copy;
    net_boot(net, 1);
    net_run(net, 6000);
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 1);
    net_delete(net);
}

TEST(test_later_writes_and_restarts_do_not_hide_it)
{
    struct net *net = rolled_back();

    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(ask(net, 1, KEYS + i, "other")->status, STATUS_OK);
        restart(net, 1);
    }
    net_boot(net, 0);
    expect_recovery(net);
}

TEST(test_a_restart_does_not_end_the_recovery)
{
    struct net *net = rolled_back();

    net_kill(net, 2); /* one other owner is too few to recover from */
    net_boot(net, 0);
    net_run(net, 6000);
    assert_true(net->peers[1].node->is_recovering);
    net_kill(net, 0);
    restart(net, 1);
    assert_true(net->peers[1].node->is_recovering);
    net_boot(net, 0);
    net_boot(net, 2);
    expect_recovery(net);
}

TEST(test_crashes_are_no_rollbacks)
{
    struct net *net = strong_net();

    for (unsigned i = 0; i < 40; i++) {
        assert_int_equal(ask(net, i % 3, i, "value")->status, STATUS_OK);
        restart(net, i % 7 == 0);
    }
    assert_int_equal(net->traces[TRACE_IDENTITY_BEHIND], 0);
    net_delete(net);
}

/* Anti-entropy would wait for a reply from it, and compare with no other peer meanwhile. */
TEST(test_a_peer_does_not_list_itself)
{
    struct net *net = strong_net();

    for (unsigned i = 0; i < 3; i++) {
        const struct node *node = net->peers[i].node;

        list_each (struct node_peer, peer, &node->peer_list, in_peers)
            assert_true(peer->id8 != node->self);
    }
    net_delete(net);
}
