/* node_order_test.c: a namespace becomes strong while clients write to it. Whatever is acknowledged
 * is kept: peers hear of the change one after the other, and owners in the middle of a write. */
#include "paxos/strong_net.h"

#define KEYS 6u /* through each peer one; the last one is counted through all */

static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};

static struct op order_op(enum op_kind kind, const char *key, const char *body)
{
    struct op op = net_op(kind, key, body);

    op.ns = slice_text("early");
    return op;
}

/* Everything is asked `ms` after the change. Returns whether the namespace became strong. */
static bool written_after(struct net *net, unsigned ms)
{
    static const char *const names[] = {"a", "b", "c", "d", "e", "count"};
    struct op op = {.kind = OP_SPACE_PUT, .ns = slice_text("early")};
    ticket asked[2 * KEYS], set;
    unsigned count = 0;

    op.space.settings = (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
    set = net_ask(net, 0, &op);
    net_run(net, ms);
    for (unsigned i = 0; i < KEYS - 1; i++) {
        op = order_op(OP_PUT, names[i], "early");
        asked[i] = net_ask(net, i, &op);
        op = order_op(OP_UPDATE, names[KEYS - 1], NULL);
        op.kv.update = UPDATE_COUNTER;
        op.kv.body = slice_of(one, sizeof(one));
        asked[KEYS + i] = net_ask(net, i, &op);
    }
    net_run(net, 3000);
    for (unsigned i = 0; i < KEYS - 1; i++) {
        count += net->answered[asked[KEYS + i] % NET_ANSWERS] > 0;
        assert_true(net->answered[asked[i] % NET_ANSWERS] > 0);
        op = order_op(OP_PUT, names[i], "late");
        op.condition = CONDITION_ABSENT;
        assert_int_equal(net_do(net, 4 - i, &op)->status, STATUS_PRECONDITION);
        op = order_op(OP_GET, names[i], NULL);
        assert_int_equal(net_do(net, 4 - i, &op)->status, STATUS_OK);
        assert_string_equal(net->reply.bodies[0], "early");
    }
    op = order_op(OP_GET, names[KEYS - 1], NULL);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_in_range(net->reply.number, count, KEYS - 1); /* of some nobody knows */
    return net->answered[set % NET_ANSWERS] > 0;
}

TEST(test_what_is_written_while_a_namespace_becomes_strong_is_kept)
{
    unsigned made = 0;

    for (unsigned ms = 0; ms < 8; ms++) {
        struct net *net = net_formed(5, 3);

        made += written_after(net, ms);
        net_delete(net);
    }
    assert_in_range(made, 4, 8); /* one that is not empty any more does not */
}

static unsigned names_in_row(struct net *net)
{
    struct crdt_order order;

    net_run(net, 50);
    crdt_order_open(strong_row(net, 0), &order);
    return order.count;
}

/* They are in every write of the row. */
TEST(test_names_of_answered_changes_are_not_kept)
{
    struct net *net = strong_net(3);

    for (unsigned i = 0; i < 30; i++)
        assert_int_equal(strong_do(net, i % 3, OP_PUT, "x")->status, STATUS_OK);
    assert_int_equal(names_in_row(net), 3);
    net_delete(net);
}

/* Who has not heard the answer may ask again, and gets it from the row. */
TEST(test_names_of_open_changes_are_kept)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "x");

    for (unsigned i = 0; i < 5; i++)
        (void)net_ask(net, 1, &op);
    assert_int_equal(names_in_row(net), 5);
    op.idempotency = slice_text("again");
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(strong_do(net, 1, OP_PUT, "y")->status, STATUS_OK);
    assert_int_equal(names_in_row(net), 7);
    net_delete(net);
}
