/* node_pause_test.c: what a peer takes from others pauses, and goes on, when somebody says so. */
#include "field.h"
#include "rebalance/node_move.h"
#include "net.h"
#include "room.h"

static enum job_state tell(struct net *net, enum job_order order)
{
    struct op op = {
        .kind = OP_JOBS, .jobs.peer = slice_text("peer-2"), .jobs.order = (uint8_t)order};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.job_count, 1);
    assert_int_equal(net->reply.jobs[0].kind, JOB_JOIN);
    return net->reply.jobs[0].state;
}

/* Returns a cluster whose third peer is joining. */
static struct net *joining(void)
{
    static const char *const seeds[] = {"", "0", "0"};
    struct net *net = net_new(3, 2, seeds);
    struct node *newcomer;

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 6000);
    net_fill(net, 1, 40);
    net_opened(net, 2);
    newcomer = net->peers[2].node;
    for (unsigned i = 0; i < NET_FOREVER && node_place_state(newcomer) != PLACE_JOINING; i++)
        net_run(net, 1);
    return net;
}

TEST(test_a_join_pauses)
{
    struct net *net = joining();
    struct node *newcomer = net->peers[2].node;

    assert_int_equal(tell(net, JOB_MOVES_PAUSE), JOB_PAUSED);
    assert_true(node_moves_are_paused(newcomer));
    net_run(net, 30000);
    assert_int_equal(node_place_state(newcomer), PLACE_JOINING);
    assert_int_equal(tell(net, JOB_MOVES_RUN), JOB_RUNNING);
    net_run(net, 12000);
    assert_int_equal(node_place_state(newcomer), PLACE_ACTIVE);
    net_delete(net);
}

TEST(test_a_pause_ends_with_its_job)
{
    struct net *net = joining();
    struct node *node = net->peers[2].node;
    struct op op = {.kind = OP_JOBS,
                    .jobs = {.peer = slice_text("peer-2"), .order = JOB_MOVES_PAUSE}};

    net_run(net, 12000);
    assert_int_equal(net_do(net, 0, &op)->job_count, 0);
    assert_false(node_moves_are_paused(node));

    node->is_recovering = true; /* starts the job `refill` */
    assert_int_equal(net_do(net, 2, &op)->job_count, 1);
    assert_true(node_moves_are_paused(node));
    node->is_recovering = false;
    net_run(net, 3000);
    assert_false(node_moves_are_paused(node));
    net_delete(net);
}

/* The id of a job contains the name of its peer, so a request with the peer's id gets 404. */
TEST(test_an_order_for_a_peer_id_has_no_effect)
{
    struct net *net = joining();
    char id[8];
    struct op op = {.kind = OP_JOBS,
                    .jobs = {.peer = slice_of(id, sizeof(id)), .order = JOB_MOVES_PAUSE}};

    field_put_hex(node_self(net->peers[2].node)->bytes, sizeof(id) / 2, id);
    assert_int_equal(net_do(net, 0, &op)->job_count, 1);
    assert_false(node_moves_are_paused(net->peers[2].node));
    net_delete(net);
}

TEST(test_an_order_for_another_kind_of_job_has_no_effect)
{
    struct net *net = joining();
    struct node *node = net->peers[2].node;
    struct op op = {.kind = OP_JOBS,
                    .jobs = {.peer = slice_text("peer-2"), .order = JOB_MOVES_PAUSE}};

    op.jobs.needed_kind = 1 + JOB_REFILL;
    assert_int_not_equal(net_do(net, 0, &op)->jobs[0].state, JOB_PAUSED);
    op.jobs.needed_kind = 1 + JOB_JOIN;
    assert_int_equal(net_do(net, 0, &op)->jobs[0].state, JOB_PAUSED);
    op.jobs.order = JOB_MOVES_RUN;
    op.jobs.needed_kind = UINT8_MAX; /* a kind that only a later version knows */
    assert_int_equal(net_do(net, 0, &op)->jobs[0].state, JOB_PAUSED);
    assert_true(node_moves_are_paused(node));
    net_delete(net);
}

TEST(test_a_handoff_is_not_shown_as_paused)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    struct op op = {.kind = OP_JOBS};

    node->config.is_rebalance_paused = true;
    node->state.handoffs->items[0].is_active = true;
    assert_int_equal(net_do(net, 0, &op)->job_count, 1);
    assert_int_equal(net->reply.jobs[0].kind, JOB_HAND_OFF);
    assert_int_equal(net->reply.jobs[0].state, JOB_RUNNING);
    node->state.handoffs->items[0].is_active = false;
    net_delete(net);
}
