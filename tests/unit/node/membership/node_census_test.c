/* node_census_test.c: what one peer tells of all cells: who lives there, who has the cluster's
 * keys, who owns a key. */
#include "cell_net.h"
#include "keys.h"

static const struct op cluster = {.kind = OP_CLUSTER};
static const struct op members = {.kind = OP_MEMBERS};

static uint32_t silent(const struct net_reply *reply)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < reply->cell_count; i++)
        count += reply->cells[i].is_silent;
    return count;
}

static void cut_other_cells(struct net *net, unsigned peer, bool is_cut)
{
    for (unsigned i = 0; i < net->count; i++)
        net->cut[peer][i] = net->cut[i][peer] =
            is_cut && !node_is_in_cell(net->peers[peer].node, &net->peers[i].identity.id);
}

TEST(test_every_peer_is_in_one_cell)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i++) {
        const struct net_reply *reply = net_do(net, i, &cluster);
        uint32_t alive = 0;

        assert_int_equal(reply->status, STATUS_OK);
        assert_int_equal(silent(reply), 0);
        assert_true(reply->cell_count > 1);
        for (uint32_t c = 0; c < reply->cell_count; c++)
            alive += reply->cells[c].alive;
        assert_int_equal(alive, 8);
        assert_int_equal(net_do(net, i, &members)->cell_count, 1); /* a list is of one cell */
        assert_int_equal(reply->cells[0].alive, reply->members);
        assert_true(reply->cells[0].bits > 0 && reply->members < 8);
    }
    cut_other_cells(net, 0, true);
    assert_int_equal(net_do(net, 0, &cluster)->status, STATUS_OK);
    assert_true(silent(&net->reply) > 0);
    net_delete(net);
}

/* Whoever is asked, every member of every cell has acknowledged each step. */
TEST(test_W6_keys_change_in_all_cells)
{
    struct net *net = cell_net_parted();
    uint16_t first, second;

    assert_int_equal(step(net, 1, KEY_LIST, 0)->status, STATUS_OK);
    first = net->reply.key_ids[0];
    assert_int_equal(step(net, 0, KEY_INSTALL, 0)->status, STATUS_OK);
    second = net->reply.key_ids[1];
    for (uint32_t c = 0; c < net->reply.cell_count; c++)
        assert_int_equal(net->reply.cells[c].missing, 0);
    assert_int_equal(silent(&net->reply), 0);
    assert_rings(net, &net->reply);

    cut_other_cells(net, 5, true);
    assert_int_equal(step(net, 5, KEY_USE, second)->status, STATUS_CONFLICT);
    cut_other_cells(net, 5, false);
    for (unsigned ms = 0; ms < NET_FOREVER && step(net, 5, KEY_USE, second)->status; ms += 1000)
        net_run(net, 1000); /* links that were cut are found out one by one */
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_rings(net, &net->reply);
    assert_int_equal(step(net, 3, KEY_REMOVE, first)->status, STATUS_OK);
    assert_rings(net, &net->reply);
    net_run(net, 10000);
    cell_find_all(net);
    net_delete(net);
}

/* One member of another cell cannot write the ring to its disk. */
TEST(test_W6_one_missing_anywhere_holds_up_a_step)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);

    net->peers[other].key_write = STATUS_IO;
    assert_int_equal(step(net, 0, KEY_INSTALL, 0)->status, STATUS_OK);
    assert_int_equal(step(net, 0, KEY_USE, net->reply.key_ids[1])->status, STATUS_CONFLICT);
    net->peers[other].key_write = STATUS_OK;
    net_run(net, 5000);
    assert_int_equal(step(net, 0, KEY_USE, net->reply.key_ids[1])->status, STATUS_OK);
    net_delete(net);
}

TEST(test_owners_in_other_cells_are_named)
{
    struct net *net = cell_net_parted();

    for (unsigned k = 0; k < CELL_KEYS; k++) {
        struct op op = net_op(OP_LOOKUP, cell_key(k), NULL);
        struct label owner;
        uint32_t partition;

        for (unsigned i = 0; i < 8; i++) {
            op.kv.is_verify = (i + k) % 2;
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            assert_int_equal(net->reply.owners, 1);
            if (i == 0) {
                owner = net->reply.owned_by[0];
                partition = net->reply.partition;
            }
            assert_string_equal(net->reply.owned_by[0].text, owner.text);
            assert_int_equal(net->reply.partition, partition);
        }
    }
    net_delete(net);
}
