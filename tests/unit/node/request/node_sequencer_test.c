/* node_sequencer_test.c: replicas refuse the writes of two sequencers, and no others. */
#include "net.h"
#include "request/node_request_impl.h"

static struct op increment(bool is_sequenced)
{
    static const uint8_t one[8] = {[7] = 1};
    struct op op = net_op(OP_UPDATE, "c", NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = is_sequenced;
    return op;
}

TEST(test_plain_increments_do_not_disturb_sequenced_ones)
{
    struct net *net = net_formed(3, 3);
    const struct op plain = increment(false), sequenced = increment(true);

    for (unsigned i = 0; i < 30; i++) {
        (void)net_ask(net, i % 3, &sequenced);

        for (unsigned ms = 0; ms < 6; ms++) {
            for (unsigned peer = 0; peer < 3; peer++)
                (void)net_ask(net, peer, &plain);
            net_run(net, 1);
        }
        net_run(net, 100);
        for (unsigned peer = 0; peer < 3; peer++)
            assert_int_equal(net_metric(net, peer, METRIC_OP_UNKNOWN), 0);
    }
    assert_int_equal(net_value(net, 0, "c")->number, 30 * 19);
    net_delete(net);
}

static void add_total(struct crdt_object *object, struct dot dot, uint8_t buffer[CRDT_UPDATE_ROOM])
{
    const struct crdt_update update = {.type = CRDT_COUNTER, .arg = increment(true).kv.body};

    assert_int_equal(crdt_object_update(object, NULL, &dot, &update, buffer), STATUS_OK);
}

TEST(test_a_retry_fails_if_the_row_has_gained_the_write_of_another_actor)
{
    static uint8_t buffers[4][CRDT_UPDATE_ROOM];
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct crdt_object *row = &node->object_a;
    struct node_task task = {.kind = TASK_CLIENT, .coord.sequenced = {1, CRDT_COUNTER}};

    crdt_object_clear(row);
    add_total(row, (struct dot){2, 10}, buffers[0]);
    add_total(row, (struct dot){1, 11}, buffers[1]);
    task.object = node_object_blob(row);
    add_total(row, (struct dot){1, 12}, buffers[2]);
    assert_true(node_sequencer_may_resend(node, &task, row));
    add_total(row, (struct dot){2, 13}, buffers[3]);
    assert_false(node_sequencer_may_resend(node, &task, row));
    blob_drop(&task.object);
    net_delete(net);
}
