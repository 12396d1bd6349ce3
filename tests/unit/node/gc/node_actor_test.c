/* node_actor_test.c: an owner that lost a row goes on under another clock actor, so that nobody
 * takes what it forgot for discarded. */
#include "net.h"
#include "room.h"

static uint32_t partition_of(struct net *net, const char *key)
{
    return node_partition_of(net->peers[0].node, slice_text("n"), slice_text(key));
}

/* Writes `value` beside what is there, through a peer. */
static void beside(struct net *net, unsigned index, const char *key, const char *value)
{
    struct crdt_context context = {0};
    struct op put = net_op(OP_PUT, key, value);
    char token[CONTEXT_SIZE_MAX];
    struct writer out = writer_over(token, sizeof(token));
    struct crdt_scope scope = {net->peers[index].node->founding.hash_seed, put.ns, put.key};

    assert_int_equal(crdt_context_encode(&context, &scope, &out), STATUS_OK);
    put.kv.context = writer_done(&out);
    assert_int_equal(net_do(net, index, &put)->status, STATUS_OK);
}

/* Spoils the row of a key on the disk of a peer. */
static void spoil(struct net *net, unsigned index, const char *key)
{
    struct net_peer *peer = &net->peers[index];
    struct store ports = store_memory_ports(peer->memory);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct store_row row = {.family = STORE_OBJ,
                            .key = node_row_key(peer->node, slice_text("n"), slice_text(key), room),
                            .value = slice_text("no record at all")};

    assert_int_equal(ports.apply(ports.context, &row, 1), STATUS_OK);
    node_cache_clear(peer->node);
}

TEST(test_D1_a_damaged_row_hides_nothing_others_hold)
{
    struct net *net = net_formed(3, 3);
    uint64_t before = net->peers[0].node->state.gc->ended[partition_of(net, "k")];

    beside(net, 0, "k", "a");
    net_run(net, 100);
    spoil(net, 0, "k");
    beside(net, 0, "k", "b");
    net_run(net, 5000);
    assert_true(net->peers[0].node->state.gc->ended[partition_of(net, "k")] > before);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k")->values, 2);
    net_delete(net);
}

TEST(test_an_actor_is_its_openings_until_it_ends)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;
    const struct node_task task = {0};
    uint32_t partition = place_partition(node->place, 0);
    struct dot first = node_actor_dot(node, &task, 0), second;

    assert_int_equal(first.actor, node->actor);
    node_actor_end(node, partition);
    second = node_actor_dot(node, &task, first.stamp);
    assert_true(second.actor != first.actor && second.stamp > first.stamp);
    assert_true(node_actor_is_ours(node, partition, first.actor));
    assert_true(node_actor_is_ours(node, partition, second.actor));
    assert_false(node_actor_is_ours(node, partition ^ 1, second.actor));
    net_delete(net);
}

/* A peer with a clock far ahead wrote a row, we wrote above it, all of it was collected, and we
 * write there again: stamps are small once more. Whoever still holds the tombstone must not take
 * the new value for one it has met. */
TEST(test_D1_stamps_of_an_actor_never_fall)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;
    const struct node_task task = {0};
    struct dot before = node_actor_dot(node, &task, 0);
    struct dot far = node_actor_dot(node, &task, before.stamp + crdt_stamp_of(3600000));
    struct dot after = node_actor_dot(node, &task, 0);

    assert_true(far.stamp > after.stamp && after.stamp > before.stamp);
    assert_true(far.actor != after.actor && after.actor == before.actor);
    assert_true(node_actor_is_ours(node, place_partition(node->place, 0), far.actor));
    assert_true(node_actor_is_present(node, place_partition(node->place, 0), far.actor));
    net_delete(net);
}
