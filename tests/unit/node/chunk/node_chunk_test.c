/* node_chunk_test.c: a list that is too long for its row. */
#include "chunk/node_chunk.h"
#include "gc_net.h"
#include "paxos/list_net.h"
#include "repair/node_repair.h"

static uint8_t archive[65536];

TEST(test_items_stay_in_order)
{
    struct net *net = filled(3);

    is_whole(net);
    for (unsigned i = 0; i < ITEMS; i++)
        has_item(list_do(net, i % 3, "lpop", "", ""), i);
    net_run(net, 1000);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(pages(net, peer).live, 0); /* nobody names them any more */
    assert_memory_equal(list_do(net, 0, "lpop", "", ""), "$-1", 3);
    net_delete(net);
}

TEST(test_pages_on_the_disk_are_read_first)
{
    struct net *net = filled(3);

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_cold = true;
    is_whole(net);
    assert_memory_equal(list_do(net, 1, "lrem", "0", item(50)), ":1", 2);
    has_item(list_do(net, 2, "lindex", "50", ""), 51);
    net_delete(net);
}

/* The request times out while its chunks are stored, so the version must not be sent afterwards. */
TEST(test_a_change_refused_while_chunks_are_stored_is_not_applied)
{
    struct net *net = filled(3);
    struct op op;

    is_whole(net);
    /* After its own write, peer 0 skips the prepare phase. */
    has_item(list_do(net, 0, "lpop", "", ""), 0);
    assert_memory_equal(list_do(net, 0, "lpush", item(0), ""), ":100", 4);
    net_run(net, 100);
    op = list_op("lrem", "0", item(50));
    op.timeout_ms = 100;
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_DEADLINE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = false;
    net_run(net, 1000);
    assert_memory_equal(list_do(net, 1, "llen", "", ""), ":100", 4);
    is_whole(net);
    net_delete(net);
}

/* An owner that has none of them asks the others. */
TEST(test_a_lost_disk)
{
    struct net *net = filled(3);

    net_kill(net, 0);
    store_memory_delete(net->peers[0].memory);
    net->peers[0].memory = store_memory_new(1u << 30);
    net_boot(net, 0);
    net_run(net, 20000);
    is_whole(net);
    assert_int_equal(pages(net, 0).live, pages(net, 1).live);
    net_delete(net);
}

/* Such a peer begins every attempt with a prepare phase. */
TEST(test_a_recovering_peer_fetches_chunks)
{
    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = filled(3);
        struct node *node = net->peers[peer].node;

        net_run(net, 1000);
        node_chunks_close(node);
        net->peers[peer].is_cold = node->is_lacking = true;
        net_lack(node);
        assert_memory_equal(list_do(net, peer, "lrem", "0", item(50)), ":1", 2);
        assert_true(node->is_lacking);
        net_delete(net);
    }
}

TEST(test_who_deletes_the_key_deletes_them)
{
    struct net *net = filled(3);
    struct op op = strong_op(OP_DELETE, NULL);

    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    net_run(net, 1000);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(pages(net, peer).live, 0);
    net_delete(net);
}

/* What lies in the row is all of a value that people read. */
TEST(test_a_reader_gets_all)
{
    struct net *net = filled(3);
    struct op op = strong_op(OP_GET, NULL);
    struct reader in;

    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        in = reader_over(slice_of(net->reply.bodies[0], sizeof(net->reply.bodies[0])));
        assert_int_equal(read_u8(&in), 1);
        assert_in_range(read_u32(&in), ITEMS * ITEM_SIZE, 2 * ITEMS * ITEM_SIZE);
    }
    net_delete(net);
}

TEST(test_a_read_of_the_past_gets_all_chunks_of_a_deleted_key)
{
    struct net *net = filled(3);
    struct op get = strong_op(OP_GET, NULL), delete = strong_op(OP_DELETE, NULL);
    struct op on = {.kind = OP_SPACE_PUT,
                    .ns = get.ns,
                    .space = {.history_ms = HISTORY_FOREVER_MS, .has_history = true}};
    struct net_reply present;

    for (unsigned i = ITEMS; pages(net, 0).live < 20; i++)
        (void)list_do(net, 0, "rpush", item(i), "");
    assert_int_equal(net_do(net, 0, &on)->status, STATUS_OK);
    net_run(net, 15000);
    present = *net_do(net, 0, &get);
    get.at = crdt_stamp_of(net->peers[0].node->wall_ms);
    net_run(net, 2000);
    assert_int_equal(net_do(net, 1, &delete)->status, STATUS_OK);
    net_run(net, 1000);
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(pages(net, peer).live, 0);
        assert_int_equal(net_do(net, peer, &get)->status, STATUS_OK);
        assert_memory_equal(net->reply.bodies[0], present.bodies[0], sizeof present.bodies[0]);
    }
    net_delete(net);
}

/* Rows of a scan, all or only the pages. */
static size_t keep_rows(struct net *net, bool has_value)
{
    struct op op = {.kind = OP_SCAN, .scan.is_onward = true, .ns = slice_text(LOCKS)};
    struct writer out = writer_over(archive, sizeof(archive));
    struct reader in;
    struct row row;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_false(net->reply.is_truncated);
    in = reader_over(slice_of(net->packed, net->packed_size));
    while (row_read(&in, &row) == STATUS_OK)
        if (has_value || row.name.size > 1)
            row_write(&out, &row);
    assert_false(out.is_full);
    return out.size;
}

static struct net *restored(bool has_value)
{
    struct net *net = filled(3);
    struct op op = {.kind = OP_RESTORE,
                    .restore.rows = slice_of(archive, keep_rows(net, has_value))};

    net_delete(net);
    net = strong_net(5);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    return net;
}

TEST(test_a_backup_has_them)
{
    struct net *net = restored(true);

    is_whole(net);
    net_delete(net);
}

/* Their deletion is known still, and they were made hours ago: they stay all the same. */
TEST(test_they_come_back_before_their_value)
{
    struct net *net = filled(3);
    size_t whole = keep_rows(net, true);
    struct op op = {.kind = OP_RESTORE, .restore.rows = slice_of(archive, whole)};
    unsigned live = pages(net, 0).live;

    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->wall_ahead_ms[i] = 7200000u;
    net_run(net, 10000);
    assert_int_equal(pages(net, 0).live, 0);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].node->config.scrub_period_s = 1;
        node_scrub_start(net->peers[i].node);
        gc_on(net, i);
    }
    net_run(net, 20000);
    assert_int_equal(pages(net, 0).live, live);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    is_whole(net);
    net_delete(net);
}

/* A crash has orphaned the chunks. A slow restore finds them present, and its value comes later. */
TEST(test_orphans_that_a_restore_needs_stay)
{
    struct net *net = filled(1);
    struct op op = {.kind = OP_RESTORE}, gone = strong_op(OP_DELETE, NULL);
    static uint8_t whole[sizeof(archive)];
    size_t size = keep_rows(net, true);
    unsigned live = pages(net, 0).live;

    memcpy(whole, archive, size);
    op.restore.rows = slice_of(archive, keep_rows(net, false));
    until_answered(net, &gone);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 20000);
    assert_int_equal(pages(net, 0).live, live);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    gc_on(net, 0);
    net_run(net, 60000);
    assert_int_equal(pages(net, 0).live, live);
    op.restore.rows = slice_of(whole, size);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    is_whole(net);
    net_delete(net);
}

/* A restore never wrote their value: they go after an hour. */
TEST(test_those_that_nobody_names_go)
{
    struct net *net = restored(false);
    unsigned live[2] = {0, 0};

    for (unsigned turn = 0; turn < 2; turn++) {
        for (unsigned i = 0; i < 5; i++) {
            net->wall_ahead_ms[i] = turn * 7200000u;
            net->peers[i].node->config.scrub_period_s = 1;
            node_scrub_start(net->peers[i].node);
            gc_on(net, i);
        }
        net_run(net, 30000);
        for (unsigned i = 0; i < 5; i++)
            live[turn] += pages(net, i).live;
    }
    assert_in_range(live[0], 6, 60);
    assert_int_equal(live[1], 0);
    net_delete(net);
}

/* The same of a value that is in use: they stay. */
TEST(test_those_that_are_named_stay)
{
    struct net *net = filled(3);
    unsigned live = pages(net, 0).live;

    for (unsigned i = 0; i < 3; i++) {
        net->wall_ahead_ms[i] = 7200000u;
        net->peers[i].node->config.scrub_period_s = 1;
        node_scrub_start(net->peers[i].node);
        gc_on(net, i);
    }
    net_run(net, 30000);
    assert_int_equal(pages(net, 0).live, live);
    is_whole(net);
    net_delete(net);
}
