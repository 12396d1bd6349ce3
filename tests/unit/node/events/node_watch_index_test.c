/* node_watch_index_test.c: thousands of long polls cost no more than the work that they ask for. */
#include "watch_net.h"

#define POLLS 5000u

static void poll_key(struct net *net, const char *ns, unsigned number)
{
    char key[16];
    struct op op;

    (void)snprintf(key, sizeof key, "k%u", number);
    op = net_op(OP_GET, key, NULL);
    op.ns = ns ? slice_text(ns) : op.ns;
    op.wait_ms = 600000;
    (void)net_ask(net, 0, &op);
}

TEST(test_a_change_reads_only_for_its_own_polls)
{
    struct net *net = net_formed(3, 3);
    const struct node_watches *watches = net->peers[0].node->state.watches;
    uint64_t reads;

    for (unsigned i = 0; i < POLLS; i++) {
        poll_key(net, NULL, i);
        net_run(net, i % 8 == 0);
    }
    net_run(net, 3000);
    assert_int_equal(watches->count, POLLS);
    assert_in_range(watches->reads, POLLS, 2 * POLLS);
    reads = watches->reads;
    net_put(net, 1, "k4321", "x");
    net_put(net, 1, "other", "x");
    net_run(net, 20);
    assert_int_equal(watches->count, POLLS - 1);
    assert_in_range(watches->reads - reads, 1, 3);
    net_delete(net);
}

TEST(test_the_number_of_watched_namespaces_is_limited)
{
    struct net *net = net_formed(1, 1);
    char ns[16];

    for (unsigned i = 0; i <= NODE_WATCHERS_MAX; i++) {
        (void)snprintf(ns, sizeof ns, "n%u", i);
        poll_key(net, ns, 0);
    }
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    poll_key(net, "n0", 1);
    assert_int_equal(net->peers[0].node->state.watches->count, NODE_WATCHERS_MAX + 1);
    net_delete(net);
}
