/* node_lag_test.c: what is behind can be seen, in whose copy, and for how long. */
#include "cell_net.h"
#include "hint_net.h"

TEST(test_the_time_to_the_last_owner_is_counted)
{
    struct net *net = hint_formed(3, 3);
    uint64_t before, sum;

    before = net_metric(net, 0, METRIC_LAG_COUNT);
    hint_write(net, 5, "v");
    net_run(net, 1100);
    assert_int_equal(net_metric(net, 0, METRIC_LAG_COUNT), before + 5);
    assert_int_equal(net_metric(net, 0, METRIC_LAG_10MS), before + 5);
    hint_kill(net, 2);
    hint_write(net, 5, "w");
    net_run(net, 2000);
    assert_int_equal(net_metric(net, 0, METRIC_LAG_COUNT), before + 5); /* not there yet */
    sum = net_metric(net, 0, METRIC_LAG_SUM);
    net_boot(net, 2);
    hint_run(net, 5000);
    assert_int_equal(net_metric(net, 0, METRIC_LAG_ANY), before + 10);
    assert_int_equal(net_metric(net, 0, METRIC_LAG_1S), before + 5);
    assert_true(net_metric(net, 0, METRIC_LAG_SUM) >= sum + 5 * 2000);
    net_delete(net);
}

TEST(test_what_a_peer_lacks_is_shown)
{
    struct net *net = hint_formed(3, 3);
    struct op op = {.kind = OP_METRICS};
    uint64_t lag_ms;
    uint32_t hints;

    (void)net_do(net, 0, &op);
    assert_int_equal(net_metric(net, 0, METRIC_PARTITIONS_UNDER), 0);
    hint_kill(net, 2);
    hint_write(net, 7, "v");
    net_run(net, 3000);
    (void)net_do(net, 0, &op);
    assert_int_equal(net_metric(net, 0, METRIC_HINTS_PENDING), 7);
    assert_int_equal(net_metric(net, 0, METRIC_UNCONFIRMED_AGE), 3);
    assert_int_equal(net_metric(net, 0, METRIC_PARTITIONS_UNDER), 8);
    assert_int_equal(net_metric(net, 0, METRIC_PARTITIONS_OK), 0);
    assert_true(net_metric(net, 0, METRIC_PARTITIONS_DIVERGED) > 1);
    node_lag_of(net->peers[0].node, id_prefix(&net->peers[2].identity.id), &hints, &lag_ms);
    assert_int_equal(hints, 7);
    assert_true(lag_ms >= 3000 && lag_ms < 4000);
    node_lag_of(net->peers[0].node, id_prefix(&net->peers[1].identity.id), &hints, &lag_ms);
    assert_int_equal(hints, 0);
    assert_int_equal(lag_ms, 0);
    net_boot(net, 2);
    hint_run(net, 5000);
    (void)net_do(net, 0, &op);
    assert_int_equal(net_metric(net, 0, METRIC_UNCONFIRMED_AGE), 0);
    assert_int_equal(net_metric(net, 0, METRIC_PARTITIONS_DIVERGED), 0);
    assert_int_equal(net_metric(net, 0, METRIC_PARTITIONS_OK), 8);
    net_delete(net);
}

TEST(test_a_lookup_tells_who_remembers_that_an_owner_lacks_the_key)
{
    struct net *net = hint_formed(3, 3);
    struct op lookup = net_op(OP_LOOKUP, "k0", NULL);
    unsigned hints = 0;

    hint_kill(net, 2);
    hint_write(net, 1, "v"); /* through peer 0 */
    assert_int_equal(net->reply.route[0], ROLE_EDGE | ROLE_COORD | ROLE_HINT);
    (void)net_do(net, 1, &lookup);
    for (unsigned i = 0; i < 3; i++)
        hints += net->reply.hints[i];
    assert_int_equal(hints, 0); /* peer 1 knows of none */
    lookup.kv.is_verify = true;
    (void)net_do(net, 1, &lookup);
    for (unsigned i = 0; i < 3; i++)
        hints += net->reply.hints[i];
    assert_int_equal(hints, 1);
    assert_int_equal(net->reply.owners, 3);
    net_boot(net, 2);
    hint_run(net, 5000);
    (void)net_do(net, 0, &lookup);
    assert_int_equal(net->reply.hints[0] + net->reply.hints[1] + net->reply.hints[2], 0);
    hint_write(net, 1, "w");
    assert_int_equal(net->reply.route[0], ROLE_EDGE | ROLE_COORD);
    net_delete(net);
}

TEST(test_keys_with_several_values_are_counted_as_they_come_and_go)
{
    struct net *net = hint_formed(3, 3);
    struct op op = {.kind = OP_METRICS}, put = net_op(OP_PUT, "k", "b");
    char context[CONTEXT_SIZE_MAX];

    put.kv.context = slice_of(context, net_put(net, 0, "k", "a")->context_size);
    memcpy(context, net->reply.context, put.kv.context.size);
    (void)net_do(net, 0, &put);
    put.kv.body = slice_text("c");
    (void)net_do(net, 0, &put); /* behind the same value: two stand beside each other */
    net_run(net, 1000);
    for (unsigned i = 0; i < 3; i++) {
        (void)net_do(net, i, &op);
        assert_int_equal(net_metric(net, i, METRIC_SIBLINGS), 1);
    }
    net_kill(net, 1);
    net_run(net, 500);
    net_boot(net, 1);
    net_run(net, 3000);
    (void)net_do(net, 1, &op);
    assert_int_equal(net_metric(net, 1, METRIC_SIBLINGS), 1); /* counted again at a start */
    (void)net_put(net, 0, "k", "d");
    net_run(net, 1000);
    (void)net_do(net, 0, &op);
    assert_int_equal(net_metric(net, 0, METRIC_SIBLINGS), 0);
    net_delete(net);
}

/* A key with two values lies at three of five peers, and all five say that there is one. */
TEST(test_keys_with_several_values_are_known_everywhere)
{
    struct net *net = net_formed(5, 3);
    struct op write = net_op(OP_PUT, "k", "b"), op = {.kind = OP_CLUSTER};
    char context[CONTEXT_SIZE_MAX];

    assert_int_equal(net_put(net, 0, "k", "a")->status, STATUS_OK);
    memcpy(context, net->reply.context, net->reply.context_size);
    write.kv.context = slice_of(context, net->reply.context_size);
    assert_int_equal(net_do(net, 1, &write)->status, STATUS_OK);
    write.kv.body = slice_text("c");
    assert_int_equal(net_do(net, 2, &write)->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "k")->values, 2);
    net_run(net, 10000);
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(net_do(net, i, &op)->split, 1);
    assert_int_equal(net_put(net, 0, "k", "d")->status, STATUS_OK);
    net_run(net, 10000);
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(net_do(net, i, &op)->split, 0);
    net_delete(net);
}

/* These cells keep one replica, so no write leaves a hint. The test adds one to the books. */
TEST(test_a_lookup_in_another_cell_counts_hints)
{
    struct net *net = cell_net_parted();
    struct op op = net_op(OP_LOOKUP, "k00", NULL);
    uint8_t key[STORE_KEY_SIZE_MAX];
    struct hint_row row;
    struct node *node;
    unsigned owner = 0;

    assert_int_equal(net_do(net, 0, &op)->owners, 1);
    while (strcmp(net->peers[owner].node->config.name.text, net->reply.owned_by[0].text) != 0)
        owner++;
    node = net->peers[owner].node;
    row = (struct hint_row){.owner = node->self,
                            .key = node_row_key(node, op.ns, op.key, key),
                            .partition = net->reply.partition,
                            .made_ms = node->wall_ms};
    assert_int_equal(hint_add(node->state.hints->books, node->now, &row), HINT_NEW);
    op.kv.is_verify = true;
    assert_int_equal(net_do(net, cell_other(net, owner), &op)->hints[0], 1);
    net_delete(net);
    net_cell_max = 0;
}
