/* node_list_test.c: listing a namespace: order, pages, what is deleted, and no short list when
 * peers are missing. */
#include "net.h"

static struct op list_op(const char *prefix, const char *after, uint32_t limit)
{
    struct op op = {.kind = OP_LIST,
                    .ns = slice_text("n"),
                    .list.prefix = slice_text(prefix),
                    .list.after = slice_text(after),
                    .list.limit = limit};

    return op;
}

static void fill(struct net *net)
{
    char key[16];

    for (unsigned i = 0; i < 25; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", 24 - i);
        assert_int_equal(net_put(net, i % 2, key, "v")->status, STATUS_OK);
    }
    assert_int_equal(net_put(net, 0, "other", "v")->status, STATUS_OK);
}

TEST(test_keys_of_all_peers_come_in_byte_order_and_pages)
{
    struct net *net = net_formed(3, 1);
    struct op op = list_op("k", "", 10);
    char after[32] = "", expected[16];
    unsigned seen = 0;

    fill(net);
    do {
        op = list_op("k", after, 10);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        for (unsigned i = 0; i < net->reply.items; i++) {
            (void)snprintf(expected, sizeof(expected), "k%02u", seen++);
            assert_string_equal(net->reply.names[i], expected);
        }
        assert_true(net->reply.items > 0);
        memcpy(after, net->reply.names[net->reply.items - 1], sizeof(after));
    } while (net->reply.is_truncated);
    assert_int_equal(seen, 25);
    net_delete(net);
}

TEST(test_a_deleted_key_is_not_listed)
{
    struct net *net = net_formed(2, 3);
    struct op gone = net_op(OP_DELETE, "k07", NULL), op = list_op("k0", "", 100);

    fill(net);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 9);
    assert_string_equal(net->reply.names[6], "k06");
    assert_string_equal(net->reply.names[7], "k08");
    net_delete(net);
}

TEST(test_a_list_that_would_lack_keys_is_refused)
{
    struct net *net = net_formed(3, 1);
    struct op op = list_op("", "", 100);

    fill(net);
    net_kill(net, 2);
    net_run(net, 15000);
    assert_true(net_do(net, 0, &op)->status != STATUS_OK);
    assert_int_equal(net->reply.items, 0);
    net_delete(net);
}

/* Lists all the time while a third peer joins and the layout changes twice: nobody is refused, and
 * no key is missing or comes twice. */
TEST(test_listings_go_on_while_a_peer_joins)
{
    static const char *const seeds[] = {"", "0", "0"};
    struct net *net = net_new(3, 1, seeds);
    struct op op = list_op("", "", 100);

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 10000);
    fill(net);
    net_opened(net, 2);
    for (unsigned i = 0; i < 400; i++) {
        assert_int_equal(net_do(net, i % 2, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 26);
        net_run(net, 1 + i % 7);
    }
    net_run(net, 10000);
    assert_int_equal(node_place_state(net->peers[2].node), PLACE_ACTIVE);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 26);
    net_delete(net);
}

/* Six peers on three hosts, so each key has one owner on each host. */
TEST(test_a_silent_host_does_not_hold_up_a_listing)
{
    static const char *const hosts[] = {"a", "b", "c"};
    struct net *net = net_formed(6, 3);
    struct op op = list_op("", "", 100);
    instant asked;

    for (unsigned i = 0; i < 6; i++) {
        net_kill(net, i);
        net->peers[i].host = hosts[i / 2];
        net_boot(net, i);
        net_run(net, 20000);
    }
    fill(net);
    net->peers[4].sleeps_until = net->peers[5].sleeps_until = net->now + INSTANT_S(60);
    asked = net->now;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 26);
    assert_true(net->now - asked < INSTANT_MS(100));
    net->peers[2].sleeps_until = net->peers[3].sleeps_until = net->now + INSTANT_S(60);
    assert_int_not_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* Peer 3 misses the writes. Of the two other owners of some keys, one is then forgotten, and one
 * answers late. */
TEST(test_a_forgotten_peer_counts_as_missing)
{
    struct net *net = net_formed(5, 3);
    struct op forget = {.kind = OP_FORGET, .forget.is_forced = true}, op = list_op("k", "", 100);

    net_kill(net, 3);
    fill(net);
    net_kill(net, 4);
    net_run(net, 30000);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].sync_ms = 2000;
    net_boot(net, 3);
    net->peers[3].is_held = true;
    net_run(net, 3000);
    forget.forget.id = slice_of(net->peers[4].identity.id.bytes, NODE_ID_SIZE);
    (void)net_ask(net, 0, &forget);
    net_run(net, 20);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].sleeps_until = net->now + INSTANT_MS(100);
        assert_int_equal(net_do(net, (i + 1) % 3, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 25);
        net_run(net, 100);
    }
    net_delete(net);
}
