/* node_spaces_test.c: all namespaces are seen through every peer, each key once. */
#include "log/log_net.h"

static const struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};

static void put(struct net *net, unsigned through, const char *ns, unsigned number)
{
    char key[8];
    struct op op;

    (void)snprintf(key, sizeof(key), "k%u", number);
    op = net_op(OP_PUT, key, "value");
    op.ns = slice_text(ns);
    assert_int_equal(net_do(net, through, &op)->status, STATUS_OK);
}

static struct net *filled(void)
{
    struct net *net = net_formed(5, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("b"),
                    .space.settings = {.set = SPACE_TTL, .ttl_ms = 86400000}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 30; i++)
        put(net, i % 5, i < 20 ? "a" : "c", i);
    net_run(net, 2000);
    return net;
}

TEST(test_every_peer_tells_all_namespaces)
{
    struct net *net = filled();
    uint64_t bytes = 0;

    for (unsigned i = 0; i < 5; i++) {
        const struct net_reply *reply = net_do(net, i, &sizes);

        assert_int_equal(reply->space_count, 3);
        assert_int_equal(reply->silent, 0);
        assert_false(reply->is_counting);
        assert_string_equal(reply->spaces[0].name, "a");
        assert_int_equal(reply->spaces[0].keys, 20);
        assert_false(reply->spaces[0].is_exact);
        assert_int_equal(reply->spaces[0].set, 0);
        assert_string_equal(reply->spaces[1].name, "b");
        assert_int_equal(reply->spaces[1].keys, 0);
        assert_int_equal(reply->spaces[1].set, SPACE_TTL);
        assert_string_equal(reply->spaces[2].name, "c");
        assert_int_equal(reply->spaces[2].keys, 10);
        assert_true(bytes == 0 || bytes == reply->spaces[0].bytes);
        bytes = reply->spaces[0].bytes;
    }
    assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_SPACE_LIST})->space_count, 1);
    net_delete(net);
}

TEST(test_copies_that_are_away_are_reckoned)
{
    struct net *net = filled();
    const struct net_reply *reply;

    net_kill(net, 4);
    net_run(net, NET_FOREVER);
    reply = net_do(net, 1, &sizes);
    assert_int_equal(reply->space_count, 3);
    assert_in_range(reply->spaces[0].keys, 15, 25);
    assert_in_range(reply->spaces[2].keys, 7, 13);
    net_delete(net);
}

TEST(test_a_lagging_replica_of_a_together_namespace_is_outvoted)
{
    struct log_net log = log_net(5);
    struct op delete = net_op(OP_DELETE, "k", NULL);
    const struct net_reply *reply;

    log_increment(log.net, 0, 0);
    log_barrier(log.net, 0);
    net_run(log.net, 200);
    log.net->peers[log.owners[2]].is_held = true;
    delete.ns = slice_text(LOCKS);
    assert_int_equal(net_do(log.net, log.owners[0], &delete)->status, STATUS_OK);
    reply = net_do(log.net, log.owners[0], &sizes);
    assert_int_equal(reply->spaces[0].keys, 0);
    assert_true(reply->spaces[0].is_exact);
    log_increment(log.net, log.owners[0], 29);
    assert_int_equal(net_do(log.net, log.owners[0], &sizes)->spaces[0].keys, 30);
    net_delete(log.net);
}
