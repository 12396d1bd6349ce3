/* node_retain_test.c: when a replica looks for a retained row before it writes one. */
#include "history_net.h"

#include "core/node_core_impl.h"

/* Prepares a task that overwrites `head`. The id of its version_row is 0 without a lookup. */
static struct node_task *overwrite(struct node *node, const char *ns, const struct blob *head)
{
    static struct node_task task;
    struct slice cold;

    task = (struct node_task){.kind = TASK_MERGE};
    task.op = (struct op){.ns = slice_text(ns), .key = slice_text("k")};
    task.hash_prefix = node_key_prefix(node, task.op.ns, task.op.key);
    assert_int_equal(node_retain_prepare(node, &task, head ? blob_slice(head) : SLICE_NONE, &cold),
                     STATUS_OK);
    return &task;
}

TEST(test_only_a_head_that_returns_finds_its_retained_row)
{
    static struct crdt_object first_object;

    for (unsigned i = 0; i < 4; i++) {
        struct net *net = history_net();
        struct node *node = net->peers[0].node;
        const char *ns = HISTORY_SPACES[i % 2];
        bool is_lost = i >= 2;
        struct blob *first, *second;

        history_put(net, ns, "k", "zero");
        net_run(net, 100);
        history_put(net, ns, "k", "first");
        first = history_head(net, ns);
        history_put(net, ns, "k", "second");
        second = history_head(net, ns);
        node->fx = &net->fx;
        assert_int_equal(overwrite(node, ns, second)->old.version_row.id, 0);

        assert_int_equal(crdt_object_decode(blob_slice(first), &first_object), STATUS_OK);
        node_retain_written(node, overwrite(node, ns, is_lost ? NULL : second), &first_object,
                            false);
        assert_true(overwrite(node, ns, first)->old.version_row.size > 0);
        effects_reset(&net->fx);
        blob_drop(&first);
        blob_drop(&second);
        net_delete(net);
    }
}
