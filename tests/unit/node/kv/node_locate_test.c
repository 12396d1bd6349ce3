/* node_locate_test.c: keys of other cells are written, read, scanned and deleted through any peer.
 */
#include "cell_net.h"

TEST(test_K5_keys_of_other_cells)
{
    struct net *net = cell_net_parted();
    struct op gone = net_op(OP_DELETE, "k03", NULL);

    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(net_put(net, i, "k03", "new")->status, STATUS_OK);
        for (unsigned j = 0; j < 8; j++)
            assert_string_equal(net_value(net, j, "k03")->bodies[0], "new");
        assert_int_equal(net_do(net, 7 - i, &gone)->status, STATUS_OK);
        assert_int_equal(net_value(net, i, "k03")->status, STATUS_MISSING);
    }
    net_delete(net);
}

/* A backup reads all partitions, whosever they are. */
TEST(test_R1_rows_of_all_cells_are_read)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i += 3) {
        struct op scan = {.kind = OP_SCAN, .scan.is_onward = true};
        unsigned rows = 0;

        for (unsigned pages = 0; pages < 200 && scan.scan.partition < 64; pages++) {
            const struct net_reply *reply = net_do(net, i, &scan);

            assert_int_equal(reply->status, STATUS_OK);
            rows += reply->items;
            scan.scan.partition = reply->partition;
            scan.scan.after = slice_of(reply->next, reply->next_size);
        }
        assert_int_equal(rows, CELL_KEYS);
    }
    net_delete(net);
}
