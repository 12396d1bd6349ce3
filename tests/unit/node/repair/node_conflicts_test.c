/* node_conflicts_test.c: keys with several values are known by name, while they have them. */
#include "net.h"
#include "room.h"

/* Writes two concurrent values. Only the second has the TTL. */
static void split_with_ttl(struct net *net, const char *key, const char *one, const char *other,
                           uint64_t ttl_ms)
{
    struct op write = net_op(OP_PUT, key, one);
    char context[CONTEXT_SIZE_MAX];
    size_t size;

    assert_int_equal(net_put(net, 0, key, "a")->status, STATUS_OK);
    size = net->reply.context_size;
    memcpy(context, net->reply.context, size);
    write.kv.context = slice_of(context, size);
    assert_int_equal(net_do(net, 0, &write)->status, STATUS_OK);
    write.kv.body = slice_text(other);
    write.kv.ttl_ms = ttl_ms;
    assert_int_equal(net_do(net, 0, &write)->status, STATUS_OK);
}

static void split_into(struct net *net, const char *key, const char *one, const char *other)
{
    split_with_ttl(net, key, one, other, 0);
}

static void split(struct net *net, const char *key)
{
    split_into(net, key, "b", "c");
}

static struct result shown(struct net *net)
{
    struct result result = {0};

    net->peers[0].node->fx = &net->fx;
    node_conflicts_show(net->peers[0].node, &result);
    return result;
}

/* Rows that were read are held until the end of the turn. */
static void finish(struct net *net)
{
    effects_reset(&net->fx);
    net_delete(net);
}

TEST(test_a_conflict_has_a_name_until_it_is_resolved)
{
    struct net *net = net_formed(1, 1);
    struct result result;

    assert_int_equal(shown(net).found.count, 0);
    split(net, "one");
    split(net, "two");
    result = shown(net);
    assert_int_equal(result.found.total, 2);
    assert_int_equal(result.found.count, 2);
    assert_true(slice_equal(result.found.items[0].ns, slice_text("n")));
    assert_true(slice_equal(result.found.items[0].key, slice_text("one")));
    assert_true(result.found.items[0].since_ms >= NET_WALL_MS);
    assert_int_equal(net_put(net, 0, "one", "d")->status, STATUS_OK);
    result = shown(net);
    assert_int_equal(result.found.total, 1);
    assert_int_equal(result.found.count, 1);
    assert_true(slice_equal(result.found.items[0].key, slice_text("two")));
    finish(net);
}

TEST(test_conflicts_are_found_again)
{
    struct net *net = net_formed(1, 1);

    split(net, "one");
    node_recount_all(net->peers[0].node); /* as a start does */
    assert_int_equal(shown(net).found.count, 0);
    net_run(net, 2000);
    assert_int_equal(shown(net).found.total, 1);
    assert_int_equal(shown(net).found.count, 1);
    finish(net);
}

/* Clients see one value, and have nothing to choose. */
TEST(test_equal_values_are_no_conflict)
{
    struct net *net = net_formed(1, 1);

    split_into(net, "same", "b", "b");
    split(net, "two");
    assert_int_equal(shown(net).found.total, 1);
    assert_int_equal(shown(net).found.count, 1);
    assert_true(slice_equal(shown(net).found.items[0].key, slice_text("two")));
    split_into(net, "same", "b", "c");
    assert_int_equal(shown(net).found.count, 2);
    finish(net);
}

static uint64_t cluster_count(struct net *net)
{
    net_run(net, 10000); /* the peers report their counts in ACKs */
    return net_do(net, 1, &(struct op){.kind = OP_CLUSTER})->cluster.siblings;
}

TEST(test_the_cluster_counts_only_siblings_that_clients_see)
{
    struct net *net = net_formed(3, 3);
    struct op lww = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("n"),
                     .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW}};

    split_into(net, "same", "b", "b");
    split(net, "two");
    split_with_ttl(net, "expires", "b", "c", 15000);
    assert_int_equal(cluster_count(net), 2);
    net_run(net, 5000);
    assert_int_equal(cluster_count(net), 1);
    assert_int_equal(net_do(net, 0, &lww)->status, STATUS_OK);
    assert_int_equal(cluster_count(net), 0);
    assert_int_equal(shown(net).found.count, 0);
    finish(net);
}

TEST(test_there_are_more_than_have_names)
{
    struct net *net = net_formed(1, 1);
    char key[16];

    for (unsigned i = 0; i < CONFLICTS_MAX + 3; i++) {
        snprintf(key, sizeof(key), "k%u", i);
        split(net, key);
    }
    assert_int_equal(shown(net).found.total, CONFLICTS_MAX + 3);
    assert_int_equal(shown(net).found.count, CONFLICTS_MAX);
    finish(net);
}

TEST(test_a_key_with_two_types_is_a_conflict)
{
    struct net *net = net_formed(2, 2);
    struct op put = net_op(OP_PUT, "k", "v"), add = net_op(OP_UPDATE, "k", NULL);

    add.kv = (struct op_kv){.update = UPDATE_COUNTER, .body = slice_of("\0\0\0\0\0\0\0\1", 8)};
    put.consistency = add.consistency = CONSISTENCY_ONE;
    net->cut[0][1] = net->cut[1][0] = true;
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &add)->status, STATUS_OK);
    net->cut[0][1] = net->cut[1][0] = false;
    net_run(net, 60000);
    assert_int_equal(node_conflicts_count(net->peers[0].node), 1);
    assert_int_equal(
        net_do(net, 0, &(struct op){.kind = OP_DELETE, .ns = put.ns, .key = put.key})->status,
        STATUS_OK);
    assert_int_equal(node_conflicts_count(net->peers[0].node), 0);
    net_delete(net);
}
