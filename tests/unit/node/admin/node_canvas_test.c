/* node_canvas_test.c: the views of all peers in one picture: a dead peer, a cut, a silent one. */
#include "net.h"

static const struct op picture = {.kind = OP_MESH};

TEST(test_all_is_well)
{
    struct net *net = net_formed(4, 3);
    const struct net_picture *seen = &net->reply.picture;

    net_fill(net, 4, 40);
    net_run(net, 10000);
    for (unsigned through = 0; through < 4; through++) {
        uint64_t keys = 0;

        assert_int_equal(net_do(net, through, &picture)->status, STATUS_OK);
        assert_int_equal(seen->mesh.peer_count, 4);
        assert_int_equal(seen->mesh.doubt_count, 0);
        assert_int_equal(seen->mesh.sample_count, 0);
        for (unsigned i = 0; i < 4; i++) {
            assert_true(seen->peers[i].is_answered);
            assert_int_equal(seen->peers[i].rank, RANK_ALIVE);
            keys += seen->peers[i].keys;
            for (unsigned k = 0; k < 4; k++)
                assert_int_equal(seen->rtt_us[i][k] > 0, i != k);
            assert_true(i == 0 || id_compare(&seen->peers[i - 1].id, &seen->peers[i].id) < 0);
        }
        assert_int_equal(keys, 120);
    }
    net_delete(net);
}

TEST(test_who_sees_whom)
{
    struct net *net = net_formed(4, 3);
    const struct net_picture *seen = &net->reply.picture;
    struct op past = {.kind = OP_MESH, .mesh.with_history = true};
    uint32_t told = 0;

    net_kill(net, 3);
    net_run(net, NET_FOREVER);
    assert_int_equal(net_do(net, 0, &past)->status, STATUS_OK);
    assert_int_equal(seen->mesh.peer_count, 4);
    assert_int_equal(seen->mesh.doubt_count, 3); /* all others agree */
    for (unsigned i = 0; i < 3; i++) {
        const struct mesh_doubt *doubt = &seen->doubts[i];

        assert_int_equal(id_compare(&seen->peers[doubt->of].id, &net->peers[3].identity.id), 0);
        assert_int_equal(doubt->rank, RANK_DEAD);
        assert_false(seen->peers[doubt->of].is_answered);
        assert_true(doubt->accuser < 4 && doubt->accuser != doubt->of);
    }
    for (unsigned i = 0; i < seen->mesh.view_count && i < NET_PICTURE; i++)
        told += seen->views[i].rank == RANK_DEAD;
    assert_int_equal(told, 3); /* and when it happened is remembered */
    net_delete(net);
}
