/* node_quota_test.c: what a full namespace refuses, and what it never does. */
#include "quota_net.h"

TEST(test_what_adds_is_refused_and_nothing_else)
{
    struct net *net = net_formed(1, 3);
    struct op gone = net_op(OP_DELETE, "b", NULL), other = net_op(OP_PUT, "k", "v");

    assert_null(net->peers[0].node->state.quotas);
    quota_set(net, 0, 3000);
    assert_int_equal(quota_put(net, 0, "a", 1000), STATUS_OK);
    assert_int_equal(quota_put(net, 0, "b", 1000), STATUS_OK);
    assert_int_equal(quota_put(net, 0, "c", 1000), STATUS_QUOTA);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    assert_int_equal(quota_put(net, 0, "b", 2000), STATUS_QUOTA);
    assert_int_equal(quota_put(net, 0, "b", 1000), STATUS_OK); /* replaced by as much */
    assert_int_equal(quota_put(net, 0, "b", 900), STATUS_OK);
    assert_int_equal(net_value(net, 0, "a")->status, STATUS_OK);
    other.ns = slice_text("m");
    assert_int_equal(net_do(net, 0, &other)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(quota_put(net, 0, "c", 1000), STATUS_OK); /* there is room at once */
    quota_set(net, 0, 2000);
    assert_int_equal(quota_put(net, 0, "d", 1), STATUS_QUOTA);
    net_run(net, 3000);
    assert_int_equal(quota_put(net, 0, "d", 1), STATUS_QUOTA);
    quota_set(net, 0, 0);
    assert_null(net->peers[0].node->state.quotas);
    assert_int_equal(quota_put(net, 0, "d", 1000), STATUS_OK);
    net_delete(net);
}

/* However full, and however much its tombstone takes: an empty value is less than a deleted one. */
TEST(test_a_delete_always_passes)
{
    struct net *net = net_formed(1, 3);
    struct op gone = net_op(OP_DELETE, "a", NULL), once = net_op(OP_DELETE, "b", NULL);

    assert_int_equal(quota_put(net, 0, "a", 0), STATUS_OK);
    assert_int_equal(quota_put(net, 0, "b", 0), STATUS_OK);
    quota_set(net, 0, 1);
    net_run(net, 2000);
    assert_int_equal(quota_put(net, 0, "c", 0), STATUS_QUOTA);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    once.idempotency = slice_text("once");
    assert_int_equal(net_do(net, 0, &once)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_idempotency_records_do_not_count)
{
    struct net *net = net_formed(1, 3);
    struct op put = net_op(OP_PUT, "k", "v");

    quota_set(net, 0, 3000);
    for (uint8_t i = 0; i < 50; i++) {
        put.idempotency = slice_of(&i, 1);
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    }
    assert_int_equal(quota_put(net, 0, "a", 1000), STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(quota_put(net, 0, "b", 1000), STATUS_OK);
    net_delete(net);
}

TEST(test_members_of_a_set_count_as_keys_do)
{
    struct net *net = net_formed(1, 3);
    struct op add = {.kind = OP_UPDATE, .ns = slice_text("n"), .kv.update = UPDATE_ADD};

    add.key = slice_of("s\0\3a", 4);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    quota_set(net, 0, 1);
    net_run(net, 2000);
    add.key = slice_of("s\0\3b", 4);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_QUOTA);
    add.key = slice_of("s\0\3a", 4);
    add.kv.update = UPDATE_REMOVE;
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    net_delete(net);
}

/* Through an edge that owns nothing, and with the numbers that it knows itself. */
TEST(test_every_peer_refuses_and_says_how_much)
{
    struct net *net = net_formed(3, 1);

    quota_set(net, 0, 3000);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(quota_put(net, i, i ? i > 1 ? "a" : "b" : "c", 900), STATUS_OK);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(quota_put(net, i, "d", 900), STATUS_QUOTA);
        assert_int_equal(net->reply.quota, 3000);
        assert_in_range(net->reply.quota_used, 2700, 3000);
    }
    net_delete(net);
}

TEST(test_small_writes_to_a_full_strong_namespace_are_refused)
{
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct op gone = net_op(OP_DELETE, "a", NULL);
    struct net *net = net_formed(3, 3);

    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(quota_put(net, 0, "a", 100), STATUS_OK);
    quota_set(net, 0, 1);
    net_run(net, 3000);
    assert_int_equal(quota_put(net, 0, "b", 0), STATUS_QUOTA);
    assert_int_equal(quota_put(net, 0, "c", 1), STATUS_QUOTA);
    assert_int_equal(quota_put(net, 0, "a", 101), STATUS_QUOTA);
    assert_int_equal(quota_put(net, 0, "a", 100), STATUS_OK);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(quota_put(net, 0, "a", 1), STATUS_QUOTA);
    net_delete(net);
}

TEST(test_deleted_keys_do_not_fill_a_quota_while_a_replica_is_down)
{
    struct net *net = net_formed(3, 3);
    char key[16];

    quota_set(net, 0, 5000);
    net_kill(net, 2);
    net_run(net, 10000);
    for (unsigned i = 0; i < 200; i++) {
        struct op gone;

        (void)snprintf(key, sizeof(key), "job%u", i);
        gone = net_op(OP_DELETE, key, NULL);
        assert_int_equal(quota_put(net, 0, key, 100), STATUS_OK);
        assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
        net_run(net, 20);
    }
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 10000);
    assert_int_equal(node_quota_used(net->peers[0].node, slice_text("n")), 0);
    net_delete(net);
}
