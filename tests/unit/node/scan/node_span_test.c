/* node_span_test.c: one listing of several cells: all keys, in byte order, each once. */
#include "cell_net.h"
#include "gc_net.h"

TEST(test_N3_pages_of_all_cells)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i++) {
        struct op op = {.kind = OP_LIST, .ns = slice_text("n"), .list.limit = 7};
        char after[32] = "";
        unsigned seen = 0;

        do {
            op.list.after = slice_text(after);
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            for (unsigned at = 0; at < net->reply.items; at++)
                assert_string_equal(net->reply.names[at], cell_key(seen++));
            assert_true(net->reply.items > 0);
            memcpy(after, net->reply.names[net->reply.items - 1], sizeof(after));
        } while (net->reply.is_truncated);
        assert_int_equal(seen, CELL_KEYS);
    }
    net_delete(net);
}

/* A cell of which nobody answers is not left out in silence. */
TEST(test_N3_no_short_list_without_a_cell)
{
    struct net *net = cell_net_parted();
    struct op op = {.kind = OP_LIST, .ns = slice_text("n"), .list.limit = 100};

    for (unsigned j = 0; j < 8; j++)
        net->cut[0][j] = net->cut[j][0] =
            !node_is_in_cell(net->peers[0].node, &net->peers[j].identity.id);
    assert_int_not_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* Values come along from wherever they are, and what is deleted is gone in all cells. */
TEST(test_values_and_deletion_of_all_cells)
{
    struct net *net = cell_net_parted();
    struct op list = {
        .kind = OP_LIST, .ns = slice_text("n"), .list.limit = 8, .list.with_values = true};
    struct op erase = {.kind = OP_ERASE, .ns = slice_text("n")};

    assert_int_equal(net_do(net, 3, &list)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 8);
    for (unsigned i = 0; i < 8; i++)
        assert_string_equal(net->reply.bodies[i], "v");
    assert_int_equal(net_do(net, 3, &erase)->status, STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(net->peers[3].node->state.erase->state, JOB_DONE);
    assert_int_equal(net->peers[3].node->state.erase->done, CELL_KEYS);
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(net_do(net, i, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 0);
    }
    net_delete(net);
}

TEST(test_N3_no_short_list_if_a_cell_fails_its_part)
{
    struct net *net = cell_net_parted();
    struct op op = {.kind = OP_LIST, .ns = slice_text("n"), .list.limit = 100};
    ticket asked = net_ask(net, 0, &op);
    unsigned failed = 0;

    for (unsigned ms = 0; ms < 5000 && net->reply.ticket != asked; ms++) {
        for (unsigned i = 1; i < 8; i++) {
            struct node *node = net->peers[i].node;

            for (uint32_t k = 0; k < node->tasks.capacity; k++) {
                struct node_task *task = pool_at(&node->tasks, k);

                if (task->id == 0 || task->kind != TASK_SPAN)
                    continue;
                node->fx = &net->fx;
                node_task_fail(node, task, STATUS_MEMORY);
                gc_flush(net, i);
                failed++;
            }
        }
        net_run(net, 1);
    }
    assert_true(failed > 0);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_not_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}
