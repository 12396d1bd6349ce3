/* node_replicated_test.c: the smallest replicated list, a set of bytes that only grows. It takes
 * the place of a subsystem in the table. */
#include "gc_net.h"

#define LIST SUBSYSTEM_IDS

static struct set {
    const struct node *node;
    uint8_t items[8];
    uint32_t count;
} sets[3];

static struct set *set_of(const struct node *node)
{
    struct set *set = sets;

    while (set->node != node)
        set++;
    return set;
}

static const void *set_at(const struct node *node, uint32_t index)
{
    return index < set_of(node)->count ? &set_of(node)->items[index] : NULL;
}

static void set_encode(struct node *node, const void *item, struct writer *name,
                       struct writer *body)
{
    (void)node;
    write_bytes(name, item, 1);
    write_bytes(body, item, 1);
}

static void set_merge(struct node *node, uint64_t peer, struct slice body)
{
    struct set *set = set_of(node);

    (void)peer;
    if (memchr(set->items, body.data[0], set->count))
        return;
    set->items[set->count++] = body.data[0];
    (void)node_replicated_changed(node, LIST, &set->items[set->count - 1], 0);
}

static uint64_t set_digest(const struct node *node)
{
    uint64_t digest = 0;

    for (uint32_t i = 0; i < set_of(node)->count; i++)
        digest += hash_xxh64(0, &set_of(node)->items[i], 1);
    return digest;
}

static const struct replicated_list set_list = {
    .prefix = "set/", .at = set_at, .encode = set_encode, .merge = set_merge, .digest = set_digest};

static void add_row(struct net *net, unsigned index)
{
    static const struct node_subsystem *table[SUBSYSTEM_COUNT];
    static struct node_subsystem row;
    struct node *node = net->peers[index].node;

    memcpy(table, node->hooks->table, sizeof(table));
    row = *table[LIST];
    row.list = &set_list;
    table[LIST] = &row;
    node->hooks->table = table;
    sets[index] = (struct set){.node = node};
    for (unsigned i = 0; i < 3; i++) /* a new node may have the address of a deleted one */
        if (i != index && sets[i].node == node)
            sets[i].node = NULL;
}

static void restart(struct net *net, unsigned index)
{
    net_make(net, index);
    add_row(net, index);
    net_opened(net, index);
}

static void add(struct net *net, unsigned index, const char *item)
{
    struct node *node = net->peers[index].node;

    node->fx = &net->fx;
    set_merge(node, node->self, slice_text(item));
    gc_flush(net, index);
}

TEST(test_a_new_list_is_stored_and_reaches_a_peer_that_was_down)
{
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < 3; i++)
        add_row(net, i);
    net_kill(net, 2);
    add(net, 0, "a");
    add(net, 1, "b");
    net_run(net, 5000);
    assert_int_equal(sets[0].count + sets[1].count, 4);
    restart(net, 2);
    net_run(net, 5000);
    assert_int_equal(sets[2].count, 2);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    restart(net, 2);
    net_run(net, 100);
    assert_int_equal(sets[2].count, 2);
    net_delete(net);
}

TEST(test_only_missing_entries_are_sent)
{
    struct net *net = net_formed(2, 3);
    struct node *node = net->peers[0].node;
    uint8_t hashes[64];
    struct slice known;
    uint64_t sent;

    add_row(net, 0);
    add(net, 0, "a");
    add(net, 0, "b");
    node->fx = &net->fx;
    known = node_replicated_hashes(node);
    assert_true(known.size <= sizeof(hashes));
    known = slice_of(memcpy(hashes, known.data, known.size), known.size);
    add(net, 0, "c");
    node->fx = &net->fx;
    sent = net_metric(net, 0, METRIC_MESH_MESSAGES_OUT);
    node_replicated_compare(node, net->peers[1].node->self, known);
    assert_int_equal(net_metric(net, 0, METRIC_MESH_MESSAGES_OUT), sent + 1);
    gc_flush(net, 0);
    net_delete(net);
}

TEST(test_a_change_that_could_not_be_written_is_written_later)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    add_row(net, 0);
    node->is_read_only = true;
    add(net, 0, "a");
    net_run(net, 3000);
    assert_false(node_replicated_is_saved(node, LIST));
    node->is_read_only = false;
    net_run(net, 3000);
    assert_true(node_replicated_is_saved(node, LIST));
    net_kill(net, 0);
    restart(net, 0);
    net_run(net, 100);
    assert_int_equal(sets[0].count, 1);
    net_delete(net);
}

TEST(test_a_removal_that_could_not_be_written_is_written_later)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    add_row(net, 0);
    add(net, 0, "a");
    add(net, 0, "b");
    net_run(net, 100);
    node->is_read_only = true;
    node->fx = &net->fx;
    node_replicated_remove(node, LIST, "a");
    node_replicated_remove(node, LIST, "b");
    sets[0].count = 0;
    add(net, 0, "b");
    node->is_read_only = false;
    net_run(net, 3000);
    net_kill(net, 0);
    restart(net, 0);
    net_run(net, 100);
    assert_int_equal(sets[0].count, 1);
    assert_int_equal(sets[0].items[0], 'b');
    net_delete(net);
}
