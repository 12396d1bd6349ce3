/* node_picture_test.c: what one peer says of itself: flows between pairs, keys that stand out. */
#include "net.h"

static const struct op picture = {.kind = OP_MESH};

TEST(test_questions_and_moves_have_two_ends)
{
    static const char *const seeds[] = {"", "0", "0"};
    struct net *net = net_new(3, 2, seeds);
    const struct net_picture *seen = &net->reply.picture;
    uint64_t moved = 0, writes = 0;

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 6000);
    net_fill(net, 1, 60);
    (void)net_do(net, 0, &picture);
    for (uint32_t i = 0; i < seen->mesh.flow_count; i++)
        writes += seen->flows[i].writes;
    assert_int_equal(seen->mesh.flow_count, 1);
    assert_true(writes > 0);
    assert_int_equal(id_compare(&seen->peers[seen->flows[0].from].id, &net->peers[0].identity.id),
                     0);
    net_opened(net, 2);
    for (unsigned i = 0; i < 20; i++) {
        net_run(net, 1000);
        assert_int_equal(net_do(net, 0, &picture)->status, STATUS_OK);
        for (uint32_t k = 0; k < seen->mesh.flow_count; k++) {
            const struct mesh_flow *flow = &seen->flows[k];

            if (flow->moved > 0)
                assert_int_equal(id_compare(&seen->peers[flow->to].id, &net->peers[2].identity.id),
                                 0);
            moved += flow->moved;
        }
    }
    assert_true(moved > 0);
    net_delete(net);
}

TEST(test_keys_that_stand_out_are_named_once)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_GET, .ns = slice_text("n"), .key = slice_text("hot")};

    for (unsigned side = 0; side < 2; side++) /* a cut: both sides write */
        for (unsigned i = 0; i < 3; i++)
            net->cut[side ? i : 2][side ? 2 : i] = i != 2;
    op = net_op(OP_PUT, "split", "1");
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    op.kv.body = slice_text("2");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, NET_FOREVER);
    for (unsigned i = 0; i < 2000; i++)
        (void)net_value(net, i % 2, "hot");
    assert_int_equal(net_do(net, 1, &picture)->status, STATUS_OK);
    assert_int_equal(net->reply.picture.mesh.conflicts, 1);
    assert_int_equal(net->reply.picture.mesh.conflict_count, 1);
    assert_string_equal(net->reply.picture.conflict, "split");
    assert_int_equal(net->reply.picture.mesh.hot_count, 1);
    assert_string_equal(net->reply.picture.hot, "hot");
    net_delete(net);
}

TEST(test_each_peer_reports_its_own_usage)
{
    struct net *net = net_formed(3, 3);
    const struct net_picture *seen = &net->reply.picture;
    const struct mesh_usage usage = {.cpu = 1, .memory = 2, .disk_free = 3, .disk_size = 4};
    struct op op = picture;

    node_set_usage(net->peers[2].node, &usage);
    net_run(net, 30000); /* so that samples and notes precede the usage */
    op.mesh.with_history = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        bool is_set = id_compare(&seen->peers[i].id, &net->peers[2].identity.id) == 0;

        assert_int_equal(seen->peers[i].usage.cpu, is_set ? 1 : 0);
        assert_int_equal(seen->peers[i].usage.memory, is_set ? 2 : 0);
        assert_int_equal(seen->peers[i].usage.disk_free, is_set ? 3 : 0);
        assert_int_equal(seen->peers[i].usage.disk_size, is_set ? 4 : 0);
    }
    net_delete(net);
}
