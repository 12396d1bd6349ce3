/* node_strong_state_test.c: what a proposer remembers. */
#include "strong_net.h"

/* The last proposer of a key needs no new promise, even after it wrote many other keys. */
TEST(test_changes_of_many_keys_cost_what_writes_cost)
{
    struct net *net = strong_net(3);
    uint64_t before = 0;
    char key[16];

    for (unsigned i = 0; i < 2000; i++) {
        struct op op = strong_op(OP_PUT, "v");

        if (i == 1000)
            before = counted(net, METRIC_STORE_COMMITS);
        (void)snprintf(key, sizeof(key), "k%u", i % 1000);
        op.key = slice_text(key);
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
    }
    net_run(net, 1000);
    assert_in_range(counted(net, METRIC_STORE_COMMITS) - before, 3000,
                    3100); /* one at each owner */
    net_delete(net);
}
