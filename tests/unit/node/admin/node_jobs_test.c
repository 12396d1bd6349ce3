/* node_jobs_test.c: what moves is seen through every peer. */
#include "net.h"
#include "room.h"

static struct result_job seen[16];
static uint32_t seen_count;

static uint32_t jobs(struct net *net, unsigned through)
{
    struct op op = {.kind = OP_JOBS};

    net->reply.status = STATUS_IO;
    assert_int_equal(net_do(net, through, &op)->status, STATUS_OK);
    seen_count = net->reply.job_count;
    memcpy(seen, net->reply.jobs, sizeof(seen));
    return seen_count;
}

TEST(test_a_join_is_seen_through_every_peer)
{
    static const char *const seeds[] = {"", "0", "0"};
    struct net *net = net_new(3, 2, seeds);

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 6000);
    assert_int_equal(jobs(net, 0), 0);
    net_fill(net, 1, 40);
    net->peers[2].is_held = true;
    net_opened(net, 2);
    net_run(net, 4000);
    for (unsigned through = 0; through < 3; through++) {
        assert_int_equal(jobs(net, through), 1);
        assert_int_equal(seen[0].kind, JOB_JOIN);
        assert_int_equal(seen[0].state, JOB_RUNNING);
        assert_true(label_equal(&seen[0].name, &net->peers[2].node->config.name));
        assert_int_equal(id_compare(&seen[0].id, &net->peers[2].identity.id), 0);
        assert_int_equal(seen[0].parts_done, 0);
        assert_true(seen[0].parts_total > 0);
    }
    net->peers[2].is_held = false;
    net_run(net, 12000);
    assert_true(net->peers[2].node->state.rounds->taken > 0);
    assert_int_equal(jobs(net, 1), 0);
    net_delete(net);
}

TEST(test_the_wait_for_another_join_does_not_lower_the_rate)
{
    static const char *const seeds[] = {"", "0", "0", "0"};
    struct net *net = net_new(4, 2, seeds);
    struct node *second;

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 6000);
    net_fill(net, 1, 40);
    net->peers[2].is_held = true;
    net_opened(net, 2);
    net_run(net, 4000);
    net_opened(net, 3);
    net_run(net, 60000);
    second = net->peers[3].node;
    second->state.rounds->taken += 1000000;
    net_run(net, 1000);
    assert_int_equal(jobs(net, 3), 2);
    assert_int_equal(seen[0].state, JOB_WAITING);
    assert_in_range(seen[0].since_s, 55, 62);
    assert_in_range(seen[0].rate, 400000, 1000000);
    net_delete(net);
}

TEST(test_the_progress_of_a_handoff_does_not_wrap_when_rows_get_smaller)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    net_fill(net, 1, 40);
    node->state.handoffs->dropped = 1000; /* by earlier jobs */
    node->state.handoffs->items[0].is_active = true;
    node_jobs_watch(node);
    node->bytes /= 2;
    assert_int_equal(jobs(net, 0), 1);
    assert_int_equal(seen[0].kind, JOB_HAND_OFF);
    assert_int_equal(seen[0].done, 0);
    node->state.handoffs->items[0].is_active = false;
    net_delete(net);
}
