/* node_strong_absent_test.c: promises for rows that are not there cost no commit, and hold across a
 * restart. */
#include "gc_net.h"
#include "strong_net.h"
#include "paxos/node_strong_impl.h"

#define BALLOT CRDT_BALLOT_VERSIONS /* the distance between two */

static uint64_t absent_commits(struct net *net)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < net->count; i++)
        sum += node_metrics(net->peers[i].node)->values[METRIC_STORE_COMMITS];
    return sum;
}

static struct node_task absent_task(const struct node *node, const char *key)
{
    struct op op = {.ns = slice_text(LOCKS), .key = slice_text(key)};

    return (struct node_task){.op = op, .hash_prefix = node_key_prefix(node, op.ns, op.key)};
}

/* A ballot that is promised about now. */
static uint64_t absent_ballot(struct net *net)
{
    return crdt_stamp_of(crdt_stamp_ms(net->peers[0].node->clock.last) + 1);
}

TEST(test_a_new_key_costs_a_commit_of_each_owner)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "v");
    char name[8];
    uint64_t before = absent_commits(net);

    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(name, sizeof(name), "k%u", i);
        op.key = slice_text(name);
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
    }
    assert_in_range(absent_commits(net) - before, 58, 66);
    net_delete(net);
}

TEST(test_a_promise_outlives_the_process)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    struct node_task task = absent_task(node, "new");
    uint64_t ballot = absent_ballot(net);

    assert_true(node_strong_absent_promised(node, &task) < ballot);
    assert_true(node_strong_absent_promise(node, &task, ballot));
    assert_int_equal(node_strong_absent_promised(node, &task), ballot);
    for (unsigned i = 0; i < 2; i++) { /* the second start knows what was before the first */
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 100);
        assert_true(node_strong_absent_promised(net->peers[0].node, &task) > ballot);
    }
    net_run(net, 3000);
    assert_int_equal(strong_do(net, 1, OP_PUT, "v")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_what_the_disk_does_not_cover_goes_into_the_row)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    struct node_task task = absent_task(node, "k");
    struct op op = strong_op(OP_PUT, "v");

    assert_false(node_strong_absent_promise(node, &task, node->state.persist->promised_synced));
    assert_true(node_strong_absent_promise(node, &task, absent_ballot(net)));
    net->peers[0].is_held = true;
    (void)net_ask(net, 1, &op); /* its row is on the way to the disk */
    net_run(net, 200);
    assert_false(
        node_strong_absent_promise(node, &task, node->state.persist->promised_synced - BALLOT));
    net->peers[0].is_held = false;
    net_delete(net);
}

/* Two rows in one place do not get in each other's way; with a third nothing is forgotten. */
TEST(test_rows_that_share_a_place)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    uint64_t ballot = absent_ballot(net), place = 0;
    struct node_task tasks[3];
    char names[3][16];
    unsigned count = 0;

    for (unsigned i = 0; count < 3; i++) {
        (void)snprintf(names[count], sizeof(names[count]), "%u", i);
        tasks[count] = absent_task(node, names[count]);
        if (count == 0)
            place = node_strong_row_id(node, &tasks[0]) % ABSENT_SLOTS;
        count += node_strong_row_id(node, &tasks[count]) % ABSENT_SLOTS == place;
    }
    assert_true(node_strong_absent_promise(node, &tasks[0], ballot + 2 * BALLOT));
    assert_true(node_strong_absent_promised(node, &tasks[1]) < ballot);
    assert_true(node_strong_absent_promise(node, &tasks[1], ballot + BALLOT));
    assert_int_equal(node_strong_absent_promised(node, &tasks[0]), ballot + 2 * BALLOT);
    assert_int_equal(node_strong_absent_promised(node, &tasks[1]), ballot + BALLOT);
    assert_true(node_strong_absent_promise(node, &tasks[2], ballot + 3 * BALLOT));
    assert_int_equal(node_strong_absent_promised(node, &tasks[2]), ballot + 3 * BALLOT);
    assert_int_equal(node_strong_absent_promised(node, &tasks[0]), ballot + 2 * BALLOT);
    assert_in_range(node_strong_absent_promised(node, &tasks[1]), ballot + BALLOT,
                    ballot + 2 * BALLOT);
    net_delete(net);
}

/* A lower ballot would give the key a revision that it has had before. */
TEST(test_the_promise_for_a_collected_key_covers_its_last_version)
{
    struct net *net = strong_net(3);
    uint64_t deleted;

    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    net_run(net, 100);
    deleted = strong_version(net, 0);
    assert_true(deleted > 0);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 15000);
    for (unsigned i = 0; i < 3; i++) {
        struct node *node = net->peers[i].node;
        struct node_task task = absent_task(node, "k");

        assert_int_equal(strong_row(net, i)->entry_count, 0);
        crdt_object_clear(&node->object_a);
        assert_true(node_strong_promised(node, &task) >= deleted);
    }
    net_delete(net);
}
