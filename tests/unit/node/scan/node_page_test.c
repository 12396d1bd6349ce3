/* node_page_test.c: what one peer tells of its index: rows of its own partitions, under the layout
 * it was asked for. */
#include "net.h"
#include "room.h"

/* Puts a row on a peer's disk behind its back, as a former owner may still have one. */
static void plant(struct net *net, unsigned index, const char *key)
{
    static struct crdt_object object;
    const struct crdt_value value = {.kind = CRDT_VALUE, .body = slice_text("old")};
    struct net_peer *peer = &net->peers[index];
    struct store memory = store_memory_ports(peer->memory);
    struct store_row rows[2] = {{.family = STORE_OBJ}, {.family = STORE_IDX}};
    uint8_t names[2][STORE_KEY_SIZE_MAX], bytes[256];
    struct writer out = writer_over(bytes, sizeof(bytes));
    struct blob *object_record;

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 77, 1, &value), STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &out), STATUS_OK);
    rows[0].key = node_row_key(peer->node, slice_text("n"), slice_text(key), names[0]);
    rows[1].key = store_key_idx(slice_text("n"), slice_text(key), names[1]);
    object_record = store_record_write(STORE_OBJ, rows[0].key, writer_done(&out));
    rows[0].value = blob_slice(object_record);
    assert_int_equal(memory.apply(memory.context, rows, 2), STATUS_OK);
    blob_drop(&object_record);
}

static bool is_owner(struct net *net, unsigned index, const char *key)
{
    struct node *node = net->peers[index].node;
    struct node_id owners[REPLICAS_MAX];
    unsigned count =
        node_owners(node, node_partition_of(node, slice_text("n"), slice_text(key)), owners);

    for (unsigned i = 0; i < count; i++)
        if (id_equal(&owners[i], node_self(node)))
            return true;
    return false;
}

TEST(test_rows_of_others_are_passed_over)
{
    struct net *net = net_formed(3, 1);
    struct op op = {.kind = OP_LIST, .ns = slice_text("n")};

    assert_int_equal(net_put(net, 0, "own", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        if (!is_owner(net, i, "left"))
            plant(net, i, "left");
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 1);
        assert_string_equal(net->reply.names[0], "own");
    }
    for (unsigned i = 0; i < 3; i++)
        if (is_owner(net, i, "left"))
            plant(net, i, "left");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 2);
    net_delete(net);
}

static void expect_listed(struct net *net, unsigned count)
{
    struct op op = {.kind = OP_LIST, .ns = slice_text("n"), .list.limit = 1};

    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.items, count);
    }
}

/* Owners pass over a key that has expired; one that missed the last write lists what it replaced.
 */
TEST(test_an_old_copy_of_an_expired_key_is_not_listed)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_PUT, "k", "mortal");

    op.kv.ttl_ms = 1000;
    for (unsigned i = 0; i < 3; i++)
        plant(net, i, "k");
    expect_listed(net, 1);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 500);
    expect_listed(net, 1);
    net_run(net, 600);
    plant(net, 2, "k");
    expect_listed(net, 0);
    assert_int_equal(net_put(net, 0, "k", "stays")->status, STATUS_OK);
    expect_listed(net, 1);
    net_delete(net);
}

/* The layout changes while the disk is read: the page belongs to neither. */
TEST(test_a_page_across_two_layouts_is_refused)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct op op = {.kind = OP_LIST, .ns = slice_text("n")};

    assert_int_equal(net_put(net, 0, "own", "v")->status, STATUS_OK);
    net_ask(net, 0, &op);
    for (uint32_t i = 0; i < node->state.io->reads.capacity; i++) {
        struct node_read *read = pool_at(&node->state.io->reads, i);

        if (read->ticket && read->loaded == node_list_loaded) {
            assert_true(read->layout == node_layout(node));
            read->layout++;
        }
    }
    net_run(net, 500); /* refused, and asked again */
    assert_int_equal(net->reply.ticket, net->tickets);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(net->reply.items, 1);
    net_delete(net);
}

/* Lists namespace n after `after`. With `is_slow`, the page's time is over after its first read. */
static void list_large(struct net *net, const char *after, bool is_slow)
{
    struct node *node = net->peers[0].node;
    struct op op = {.kind = OP_LIST, .ns = slice_text("n"), .list.after = slice_text(after)};

    net_ask(net, 0, &op);
    for (uint32_t i = 0; is_slow && i < node->state.io->reads.capacity; i++)
        ((struct node_read *)pool_at(&node->state.io->reads, i))->ends = node->now;
    net_run(net, 100);
    assert_int_equal(net->reply.ticket, net->tickets);
    assert_int_equal(net->reply.status, STATUS_OK);
}

TEST(test_a_page_that_is_slow_to_read_ends_early)
{
    static char value[600000];
    struct net *net = net_formed(1, 1);

    memset(value, 'v', sizeof(value) - 1);
    assert_int_equal(net_put(net, 0, "a", value)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "b", value)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "c", value)->status, STATUS_OK);
    list_large(net, "", false);
    assert_int_equal(net->reply.items, 3);
    list_large(net, "", true);
    assert_int_equal(net->reply.items, 2);
    assert_true(net->reply.is_truncated);
    list_large(net, "b", true);
    assert_int_equal(net->reply.items, 1);
    assert_false(net->reply.is_truncated);
    net_delete(net);
}

/* Peer 0 has old copies of keys that the others know to be deleted. A read for
 * each of those keys would take longer than the timeout, at 5 ms for each read. */
TEST(test_keys_in_doubt_are_read_in_ranges)
{
    for (unsigned step = 1; step <= 5; step += 4) {
        struct net *net = net_formed(3, 3);
        struct op list = {.kind = OP_LIST, .ns = slice_text("n"), .timeout_ms = 500};
        char key[16];

        for (unsigned i = 0; i < 900; i++) {
            struct op op = net_op(OP_DELETE, "k", NULL);

            op.key = slice_of((const uint8_t *)key, (size_t)snprintf(key, sizeof(key), "k%03u", i));
            for (unsigned peer = 0; peer < 3; peer++)
                plant(net, peer, key);
            if (i % step == 0 && i % 100 != 0)
                assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        }
        net_run(net, 100);
        for (unsigned i = 0; i < 900; i += step) {
            (void)snprintf(key, sizeof(key), "k%03u", i);
            plant(net, 0, key);
        }
        net->delay_ms = 4;
        assert_int_equal(net_do(net, 0, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 900 - 900 / step + 9);
        net_delete(net);
    }
}
