/* node_keep_test.c: writes that keep the expiry or the stored headers of a key. */
#include "net.h"

#define META(bytes) slice_of(bytes, sizeof(bytes) - 1)

TEST(test_a_write_keeps_the_expiry_that_its_coordinator_has_missed)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_PUT, "k", "old");
    uint64_t expires;

    op.kv.ttl_ms = 3600000;
    net_kill(net, 2);
    expires = net_do(net, 0, &op)->expires_ms;
    assert_int_not_equal(expires, 0);
    net_boot(net, 2);
    op = net_op(OP_PUT, "k", "new");
    op.kv.expires_ms = OP_EXPIRES_KEPT;
    for (unsigned ms = 0; ms < NET_FOREVER && net_do(net, 2, &op)->status != STATUS_OK; ms += 10)
        net_run(net, 10);
    assert_int_equal(net_value(net, 1, "k")->expires_ms, expires);
    assert_string_equal(net->reply.bodies[0], "new");
    net_delete(net);
}

TEST(test_only_a_new_key_gets_the_default_ttl)
{
    struct net *net = net_formed(1, 1);
    struct op op = {.kind = OP_PUT, .kv = {.ttl_ms = 5000, .expires_ms = OP_EXPIRES_KEPT}};
    struct crdt_value permanent = {.kind = CRDT_VALUE}, value;
    struct node *node = net->peers[0].node;

    assert_true(node_keep_apply(node, &op, &permanent, &value));
    assert_int_equal(value.expires, 0);
    assert_true(node_keep_apply(node, &op, NULL, &value));
    assert_int_equal(value.expires, node_wall_ms(node) + 5000);
    net_delete(net);
}

TEST(test_the_fields_of_a_request_replace_those_that_are_kept)
{
    struct net *net = net_formed(1, 1);
    struct op op = {.kind = OP_PUT, .kv.meta = META("\377\0\0\2\0\1N")};
    struct crdt_value old = {.kind = CRDT_VALUE}, value;
    struct node *node = net->peers[0].node;

    old.meta = META("\1\0\1T\2\0\1E\4\0\4x: 1\4\0\4y: 2\20\0\1F");
    node->fx = &net->fx;
    assert_true(node_keep_apply(node, &op, &old, &value));
    assert_true(slice_equal(value.meta, META("\1\0\1T\2\0\1N\4\0\4x: 1\4\0\4y: 2\20\0\1F")));
    assert_true(node_keep_apply(node, &op, NULL, &value));
    assert_true(slice_equal(value.meta, META("\2\0\1N")));
    net_delete(net);
}
