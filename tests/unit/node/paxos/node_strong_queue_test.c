/* node_strong_queue_test.c: a proposer wakes blocked clients one at a time. A step of a test is
 * much shorter than the time after which a claim expires. */
#include "gc_net.h"
#include "script_net.h"
#include "txn.h"
#include "txn/node_txn_impl.h"

#define STEP_MS 25u

/* Sends a transaction with the same steps for each one-letter key, and runs the cluster. Returns
 * the number of requests that were answered meanwhile. */
static unsigned run_txn(struct net *net, const char *keys, struct slice steps, uint32_t wait_ms)
{
    uint8_t body[512];
    struct writer out = writer_over(body, sizeof body);
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.is_multi_row = true,
                    .kv.returns_value = true,
                    .kv.txn.will_take = wait_ms > 0,
                    .wait_ms = wait_ms,
                    .timeout_ms = 3 * wait_ms,
                    .ns = slice_text(LOCKS)};
    uint64_t before = net->peers[0].replies;

    for (; *keys; keys++)
        txn_part_put(
            &out, &(struct txn_part){
                      .ns = op.ns, .key = slice_of(keys, 1), .type = UPDATE_EDIT, .then = steps});
    op.kv.body = writer_done(&out);
    (void)net_ask(net, 0, &op);
    net_run(net, STEP_MS);
    return (unsigned)(net->peers[0].replies - before);
}

/* This function and the next two return how many waits have ended. */
static unsigned fill(struct net *net, const char *keys)
{
    uint8_t steps[64];
    struct writer out = writer_over(steps, sizeof steps);

    edit_put(&out, &(struct edit_step){.kind = EDIT_SET, .text = slice_text("value")});
    return run_txn(net, keys, writer_done(&out), 0) - 1;
}

static unsigned wait_for(struct net *net, const char *keys, uint64_t number, uint8_t flags)
{
    uint8_t steps[64];
    struct writer out = writer_over(steps, sizeof steps);

    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION});
    txn_ticket_put(&out, (struct txn_ticket){number, flags});
    return run_txn(net, keys, writer_done(&out), 8000);
}

static unsigned leave(struct net *net, const char *keys, uint64_t number)
{
    return wait_for(net, keys, number, TICKET_LEAVES) - 1;
}

TEST(test_a_woken_client_keeps_its_claims_to_all_keys_until_it_leaves)
{
    struct net *net = strong_net(3);

    assert_int_equal(
        wait_for(net, "ab", 1, 0) + wait_for(net, "a", 2, 0) + wait_for(net, "b", 3, 0), 0);
    assert_int_equal(fill(net, "ab"), 1);
    assert_int_equal(leave(net, "ab", 1), 2);
    net_delete(net);
}

TEST(test_a_woken_client_has_no_claim_to_an_empty_key)
{
    struct net *net = strong_net(3);

    assert_int_equal(wait_for(net, "ab", 1, 0) + wait_for(net, "b", 2, 0), 0);
    assert_int_equal(fill(net, "a"), 1);
    assert_int_equal(fill(net, "b"), 1);
    net_delete(net);
}

/* Reservations that expired instead would make the proposer wake several clients at once. */
TEST(test_clients_that_leave_are_followed_one_by_one)
{
    struct net *net = strong_net(3);

    assert_int_equal(fill(net, "a"), 0);
    assert_int_equal(wait_for(net, "a", 1, 0), 1);
    assert_int_equal(net->reply.bodies[0][0], WAIT_NOT_NEEDED);
    for (uint64_t number = 2; number < 6; number++) {
        assert_int_equal(wait_for(net, "a", number, 0), 0);
        assert_int_equal(leave(net, "a", number - 1), 1);
        assert_int_equal(net->reply.bodies[0][0], WAIT_QUEUED);
    }
    net_delete(net);
}

TEST(test_clients_that_defer_do_not_race_for_a_short_value)
{
    struct net *net = strong_net(3);

    assert_int_equal(fill(net, "a"), 0);
    assert_int_equal(wait_for(net, "a", 1, TICKET_DEFERS), 1);
    assert_int_equal(wait_for(net, "a", 2, TICKET_DEFERS), 0);
    assert_int_equal(leave(net, "a", 1), 1);
    net_delete(net);
}

TEST(test_a_reservation_is_short_even_after_a_stall)
{
    struct net *net = strong_net(3);
    uint8_t steps[64];
    struct writer out = writer_over(steps, sizeof steps);
    uint64_t before;

    assert_int_equal(fill(net, "a"), 0);
    for (unsigned i = 0; i < 3; i++) {
        node_txns(net->peers[i].node)->rtt_us = INSTANT_S(1);
        node_txns(net->peers[i].node)->rtt_until = UINT64_MAX;
    }
    assert_int_equal(wait_for(net, "a", 1, 0), 1);
    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION});
    txn_ticket_put(&out, (struct txn_ticket){2, 0});
    assert_int_equal(run_txn(net, "a", writer_done(&out), 20000), 0);
    before = net->peers[0].replies;
    net_run(net, 2500);
    assert_int_equal(net->peers[0].replies - before, 1);
    net_delete(net);
}

static unsigned wait_in_group(struct net *net, uint64_t number, char group, uint64_t revision)
{
    uint8_t steps[64], name[8];
    struct writer out = writer_over(steps, sizeof steps);

    memset(name, group, sizeof name);
    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION,
                                       .number = (int64_t)revision,
                                       .text = slice_of(name, sizeof name)});
    txn_ticket_put(&out, (struct txn_ticket){number, 0});
    return run_txn(net, "a", writer_done(&out), 2000);
}

TEST(test_a_change_wakes_the_first_consumer_of_each_group)
{
    for (unsigned returns = 0; returns < 2; returns++) {
        struct net *net = strong_net(3);
        struct op get = {.kind = OP_GET, .ns = slice_text(LOCKS), .key = slice_text("a")};
        uint64_t before;

        for (uint64_t number = 3; number > 0; number--)
            assert_int_equal(wait_in_group(net, number, 'g', 0), 0);
        assert_int_equal(fill(net, "a"), 1);
        assert_int_equal(wait_in_group(net, 4, 'h', 0), 1);
        (void)net_ask(net, 0, &get);
        net_run(net, 10);
        if (returns) /* the woken consumer has found nothing, so the others keep waiting */
            assert_int_equal(wait_in_group(net, 1, 'g', net->reply.revision), 0);
        before = net->peers[0].replies;
        net_run(net, 500);
        assert_int_equal(net->peers[0].replies - before, returns ? 0 : 2);
        net_delete(net);
    }
}

TEST(test_blocked_clients_leave_the_tasks_to_other_requests)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    uint32_t count = net_operations_max * 3 / 2;

    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(wait_for(net, i % 2 ? "a" : "b", i + 1, 0), 0);
    assert_true(pool_used(&node->tasks) > node_tasks_max(node));
    assert_in_range(node_tasks_active(node), 0, 4);
    assert_int_equal(fill(net, "c"), 0);
    net_delete(net);
}
