/* node_hot_test.c: what an owner said is said again, for a second, to those who want no more than
 * one owner's word. Three peers, one replica: two of them own no copy. */
#include "net.h"
#include "room.h"

static struct net *net;
static unsigned owner, edge;

FIXTURE(setup)
{
    struct node_id owners[REPLICAS_MAX];
    struct node *node;

    net = net_formed(3, 1);
    node = net->peers[0].node;
    assert_int_equal(
        node_owners(node, node_partition_of(node, slice_text("n"), slice_text("k")), owners), 1);
    for (owner = 0; !id_equal(&owners[0], node_self(net->peers[owner].node)); owner++)
        ;
    edge = owner == 0 ? 1 : 0;
    return 0;
}

FIXTURE(teardown)
{
    net_delete(net);
    return 0;
}

static const char *read_one(const char *key, bool is_fresh)
{
    struct op op = net_op(OP_GET, key, NULL);

    op.consistency = CONSISTENCY_ONE;
    op.kv.is_fresh = is_fresh;
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    return net->reply.bodies[0];
}

/* Reads until a copy has answered. */
static void warm(void)
{
    assert_int_equal(net_put(net, owner, "k", "old")->status, STATUS_OK);
    for (unsigned i = 0; i < 40; i++)
        assert_string_equal(read_one("k", false), "old");
    assert_true(net_metric(net, edge, METRIC_HOT_HIT) > 10);
    assert_in_range(net_metric(net, edge, METRIC_HOT_MISS), 1, 2);
}

TEST_ANEW(test_B10_a_copy_is_a_second_old_at_most)
{
    warm();
    assert_int_equal(net_put(net, owner, "k", "new")->status, STATUS_OK);
    assert_string_equal(read_one("k", false), "old");
    assert_string_equal(net_value(net, edge, "k")->bodies[0], "new"); /* at a quorum */
    assert_string_equal(read_one("k", true), "new");
    assert_string_equal(read_one("k", false), "new"); /* and that is the copy now */
    assert_int_equal(net_put(net, owner, "k", "newest")->status, STATUS_OK);
    net_run(net, 1000);
    assert_string_equal(read_one("k", false), "newest");
}

/* Keys of one namespace have places of their own. */
TEST_ANEW(test_several_hot_keys_have_copies)
{
    const struct node *node = net->peers[edge].node;
    struct node_id first;
    char keys[4][8];
    unsigned count = 0;

    for (unsigned i = 0; count < 4; i++) {
        snprintf(keys[count], sizeof(keys[count]), "k%u", i);
        (void)node_owners(node, node_partition_of(node, slice_text("n"), slice_text(keys[count])),
                          &first);
        count += !id_equal(&first, node_self(node));
    }
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(net_put(net, owner, keys[i], keys[i])->status, STATUS_OK);
    for (unsigned i = 0; i < 160; i++)
        assert_string_equal(read_one(keys[i % 4], false), keys[i % 4]);
    assert_int_equal(net_metric(net, edge, METRIC_HOT_MISS), 4);
    assert_int_equal(net_metric(net, edge, METRIC_HOT_HIT), 160 - 4 * 16);
}

TEST_ANEW(test_a_write_through_the_same_peer_ends_it)
{
    warm();
    assert_int_equal(net_put(net, edge, "k", "mine")->status, STATUS_OK);
    assert_string_equal(read_one("k", false), "mine");
}

/* Whoever owns them, and whatever is asked. */
TEST_ANEW(test_people_are_told_which_keys_are_hot)
{
    struct op op = {.kind = OP_HOT};
    struct result result = {0};
    struct node *node = net->peers[owner].node;

    for (unsigned i = 0; i < 1000; i++) {
        char cold[8];

        snprintf(cold, sizeof(cold), "c%u", i);
        assert_int_equal(net_value(net, owner, cold)->status, STATUS_MISSING);
        assert_int_equal(net_put(net, owner, "k", "v")->status, STATUS_OK);
    }
    assert_int_equal(net_do(net, owner, &op)->status, STATUS_OK);
    node->fx = &net->fx;
    node_hot_show(node, &result);
    assert_int_equal(result.found.count, 1);
    assert_true(slice_equal(result.found.items[0].ns, slice_text("n")));
    assert_true(slice_equal(result.found.items[0].key, slice_text("k")));
    assert_true(result.found.items[0].rate > 50);
    net_run(net, 20000);
    node->fx = &net->fx;
    result = (struct result){0};
    node_hot_show(node, &result);
    assert_int_equal(result.found.count, 0);
}

TEST_ANEW(test_what_is_read_now_and_then_has_none)
{
    assert_int_equal(net_put(net, owner, "k", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 60; i++) {
        assert_string_equal(read_one("k", false), "v");
        net_run(net, 150);
    }
    assert_int_equal(net_metric(net, edge, METRIC_HOT_HIT), 0);
}

TEST_ANEW(test_the_hottest_key_is_listed_first)
{
    for (unsigned i = 0; i < 3000; i++)
        (void)net_value(net, owner, i % 3 == 0 ? "a" : "b");
    assert_string_equal(net_do(net, edge, &(struct op){.kind = OP_MESH})->picture.hot, "b");
}
