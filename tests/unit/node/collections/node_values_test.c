/* node_values_test.c: listings that bring the values along. */
#include "net.h"

#define LARGE 65000 /* bytes: 65 of them end a page early */

static struct op page_op(const char *after, uint32_t limit)
{
    struct op op = net_op(OP_LIST, "", NULL);

    op.list.after = slice_text(after);
    op.list.limit = limit;
    op.list.with_values = true;
    return op;
}

TEST(test_a_page_has_the_values_in_order)
{
    struct net *net = net_formed(3, 2);
    struct op op = page_op("", 5), counter = net_op(OP_UPDATE, "c", NULL);
    char key[16], value[16], *large = malloc(WATCH_VALUE_MAX + 1);

    for (unsigned i = 0; i < 7; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        (void)snprintf(value, sizeof(value), "v%u", i);
        assert_int_equal(net_put(net, i % 3, key, value)->status, STATUS_OK);
    }
    counter.kv.update = UPDATE_COUNTER;
    counter.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
    assert_int_equal(net_do(net, 0, &counter)->status, STATUS_OK);
    memset(large, 'x', WATCH_VALUE_MAX);
    large[WATCH_VALUE_MAX] = 0;
    assert_int_equal(net_put(net, 0, "d", large)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 5);
    assert_true(net->reply.is_truncated);
    assert_string_equal(net->reply.names[0], "c");
    assert_string_equal(net->reply.bodies[0], "");
    assert_string_equal(net->reply.names[1], "d");
    assert_int_equal(strlen(net->reply.bodies[1]), sizeof(net->reply.bodies[1]) - 1);
    assert_string_equal(net->reply.names[4], "k2");
    assert_string_equal(net->reply.bodies[4], "v2");
    op = page_op("k2", 5);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 4);
    assert_false(net->reply.is_truncated);
    assert_string_equal(net->reply.bodies[3], "v6");
    free(large);
    net_delete(net);
}

TEST(test_a_page_ends_before_it_is_too_large)
{
    struct net *net = net_formed(1, 1);
    char key[32], *value = malloc(LARGE + 1);
    struct op op = page_op("", 0);
    unsigned seen = 0, pages = 0;

    memset(value, 'x', LARGE);
    value[LARGE] = 0;
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(key, sizeof(key), "k%03u", i);
        assert_int_equal(net_put(net, 0, key, value)->status, STATUS_OK);
    }
    do {
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        assert_true(net->reply.items > 0);
        seen += net->reply.items;
        pages++;
        (void)snprintf(key, sizeof(key), "k%03u", seen - 1);
        op = page_op(key, 0);
    } while (net->reply.is_truncated);
    assert_int_equal(seen, 150);
    assert_true(pages >= 2 && pages <= 3);
    free(value);
    net_delete(net);
}

/* Half of a page is none: whoever goes on behind it would believe that the rest has no value. */
TEST(test_no_value_is_left_out_without_a_quorum)
{
    struct net *net = net_formed(3, 3);
    struct op op = page_op("", 5);

    assert_int_equal(net_put(net, 0, "a", "v")->status, STATUS_OK);
    net_kill(net, 1);
    net_kill(net, 2);
    assert_true(net_do(net, 0, &op)->status != STATUS_OK);
    assert_int_equal(net->reply.outcome, OUTCOME_NONE);
    net_delete(net);
}

/* One of these TTLs ends between the listing of the keys and the reads of their values. */
TEST(test_a_key_that_expires_during_the_request_is_left_out)
{
    struct net *net = net_formed(3, 3);
    unsigned listed = 0, runs = 0;

    net->delay_ms = 5;
    assert_int_equal(net_put(net, 0, "b", "b")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "c", "c")->status, STATUS_OK);
    for (; runs < 200; runs++) {
        struct op put = net_op(OP_PUT, "a", "a"), list = page_op("", 1 + runs % 2);

        put.kv.ttl_ms = 1 + runs / 2;
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &list)->status, STATUS_OK);
        assert_in_range(net->reply.items, 1, list.list.limit);
        for (unsigned i = 0; i < net->reply.items; i++)
            assert_string_equal(net->reply.bodies[i], net->reply.names[i]);
        assert_in_range(net->reply.names[0][0], 'a', 'b');
        assert_int_equal(net->reply.is_truncated, net->reply.names[net->reply.items - 1][0] != 'c');
        listed += net->reply.names[0][0] == 'a';
    }
    assert_in_range(listed, 1, runs - 1);
    net_delete(net);
}
