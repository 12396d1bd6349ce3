/* node_quota_count_test.c: what a peer holds, counted from its rows and kept up by commits. */
#include "quota_net.h"

static void fill(struct net *net, unsigned from, unsigned until)
{
    char key[16];

    for (unsigned i = from; i < until; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(quota_put(net, 0, key, 10 * i), STATUS_OK);
    }
}

TEST(test_rows_of_before_are_counted)
{
    struct net *net = net_formed(1, 3);
    struct op gone = net_op(OP_DELETE, "k07", NULL);
    uint64_t held;

    fill(net, 0, 20);
    quota_set(net, 0, 1u << 30);
    assert_false(quota_at(net, 0)->is_counted);
    net_run(net, 1500);
    assert_true(quota_at(net, 0)->is_counted);
    assert_in_range(quota_held(net, 0), 1900 + 20 * 12, 1900 + 20 * 100);
    fill(net, 10, 40);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    net_run(net, 1500);
    held = quota_held(net, 0);
    net_kill(net, 0); /* and once more, from the rows alone */
    net_boot(net, 0);
    net_run(net, 5000);
    assert_true(quota_at(net, 0)->is_counted);
    assert_true(quota_held(net, 0) == held);
    assert_true(quota_at(net, 0)->used == held);
    net_delete(net);
}

/* Commits that are under way while pages are read count once, as they end. */
TEST(test_rows_written_meanwhile_count_once)
{
    struct net *net = net_formed(1, 3);
    uint64_t held;
    char key[16];

    fill(net, 0, 40);
    net->peers[0].is_held = true;
    for (unsigned i = 20; i < 60; i++) {
        struct op put;

        (void)snprintf(key, sizeof(key), "k%02u", i);
        put = net_op(OP_PUT, key, "a new value");
        (void)net_ask(net, 0, &put);
    }
    (void)net_ask(net, 0,
                  &(struct op){.kind = OP_SPACE_PUT,
                               .ns = slice_text("n"),
                               .space.settings = {.set = SPACE_QUOTA, .quota = 1u << 30}});
    net_run(net, 20);
    net->peers[0].is_held = false;
    net_run(net, 3000);
    held = quota_held(net, 0);
    assert_true(quota_at(net, 0)->is_counted);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 5000);
    assert_true(quota_held(net, 0) == held);
    net_delete(net);
}

/* A partition whose damaged row is made whole is counted again. */
TEST(test_a_partition_can_be_counted_again)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;
    uint64_t held;

    quota_set(net, 0, 1u << 30);
    fill(net, 0, 10);
    net_run(net, 1500);
    held = quota_held(net, 0);
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        node_quota_change(node->state.quotas, &node->state.quotas->items[0], p, 5);
        node_quota_recount(node, p);
    }
    net_run(net, 1500);
    assert_true(quota_held(net, 0) == held);
    assert_true(quota_at(net, 0)->part == held);
    net_delete(net);
}
