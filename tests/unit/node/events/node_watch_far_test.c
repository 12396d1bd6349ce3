/* node_watch_far_test.c: a watcher hears of keys in all cells, before, while and after they split.
 */
#include "cell_net.h"
#include "watch_net.h"

/* Writes every key and waits until each was told. */
static void write_all(struct net *net, unsigned index, ticket asker, const char *value)
{
    bool is_told = false;

    for (unsigned k = 0; k < CELL_KEYS; k++) {
        while (net_put(net, k % 8, cell_key(k), value)->status != STATUS_OK)
            watch_run(net, index, asker, 100);
        watch_run(net, index, asker, 5);
    }
    for (unsigned ms = 0; ms < NET_FOREVER && !is_told; ms += 100) {
        is_told = true;
        watch_run(net, index, asker, 100);
        for (unsigned k = 0; k < CELL_KEYS; k++) {
            const struct net_told *told = watch_last(net, asker, cell_key(k));

            is_told &= told && strcmp(told->body, value) == 0;
        }
    }
    assert_true(is_told);
}

TEST(test_changes_in_all_cells_are_told)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i += 3) {
        unsigned first = net->told_count;
        ticket asker = watch_ready(net, i, &watch_all);
        struct event cancel = {.kind = EVENT_CANCEL};

        write_all(net, i, asker, i ? "other" : "new");
        assert_int_equal(watch_told(net, first, asker, WATCH_RESET, NULL), 0);
        cancel.cancel.ticket = asker;
        net_step(net, &net->peers[i], &cancel);
    }
    net_run(net, 15000); /* nobody watches for those who have gone */
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(net->peers[i].node->state.watches->count, 0);
    net_delete(net);
}

TEST(test_a_watcher_outlives_a_split)
{
    struct net *net;
    ticket asker;
    unsigned depth;

    net_cell_max = 4;
    net = net_formed(8, 1);
    depth = node_cell_depth(net->peers[0].node);
    asker = watch_ready(net, 0, &watch_all);
    for (unsigned ms = 0; ms < 2 * NET_FOREVER && !cell_is_settled(net, depth + 1); ms += 100)
        watch_run(net, 0, asker, 100);
    assert_true(cell_is_settled(net, depth + 1));
    watch_run(net, 0, asker, 10000);
    assert_in_range(watch_told(net, 0, asker, WATCH_RESET, NULL), 1, 4);
    write_all(net, 0, asker, "new");
    net_delete(net);
}

/* Who watches for another goes away: somebody else does, and what was missed shows as a reset. */
TEST(test_a_contact_that_dies_is_followed)
{
    struct net *net = cell_net_parted();
    ticket asker = watch_ready(net, 0, &watch_all);
    uint64_t contact = net->peers[0].node->state.watches->items[0]->far[0].peer;
    unsigned dead = 0;

    while (net->peers[dead].node->self != contact)
        dead++;
    net_kill(net, dead);
    watch_run(net, 0, asker, 6000);
    net_boot(net, dead);
    for (unsigned ms = 0; ms < NET_FOREVER && !watch_told(net, 0, asker, WATCH_RESET, NULL);
         ms += 100)
        watch_run(net, 0, asker, 100);
    assert_true(watch_told(net, 0, asker, WATCH_RESET, NULL) > 0);
    write_all(net, 0, asker, "new");
    net_delete(net);
}

TEST(test_a_get_waits_for_a_key_of_another_cell)
{
    struct net *net = cell_net_parted();
    struct op op = net_op(OP_GET, "", NULL);
    unsigned other = 0;
    ticket asker;
    char key[8];

    do
        (void)snprintf(key, sizeof(key), "w%u", other++);
    while (node_key_is_in_cell(net->peers[0].node,
                               node_key_prefix(net->peers[0].node, op.ns, slice_text(key))));
    op.key = slice_text(key);
    op.wait_ms = 30000;
    asker = net_ask(net, 0, &op);
    net_run(net, 5000);
    net_put(net, 3, key, "1");
    net_run(net, 100);
    assert_int_equal(net->reply.ticket, asker);
    assert_string_equal(net->reply.bodies[0], "1");
    net_delete(net);
}
