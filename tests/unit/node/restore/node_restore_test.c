/* node_restore_test.c: everything is read out of one cluster and merged into another, of another
 * size and with another hash seed. */
#include "gc_net.h"
#include "paxos/table_net.h"
#include "txn.h"

static uint8_t archive[65536];
static size_t archive_size;
static unsigned archive_pages;

/* Everything there is, through one peer, in pages that go on from partition to partition. */
static void take(struct net *net, unsigned index, const char *ns, uint32_t limit)
{
    uint8_t next[STORE_KEY_SIZE_MAX];
    struct op op = {
        .kind = OP_SCAN, .scan.is_onward = true, .ns = slice_text(ns), .scan.limit = limit};

    archive_size = archive_pages = 0;
    do {
        const struct net_reply *reply = net_do(net, index, &op);

        assert_int_equal(reply->status, STATUS_OK);
        assert_true(archive_size + net->packed_size <= sizeof(archive));
        memcpy(archive + archive_size, net->packed, net->packed_size);
        archive_size += net->packed_size;
        archive_pages++;
        memcpy(next, reply->next, reply->next_size);
        op.scan.after = slice_of(next, reply->next_size);
        op.scan.partition = reply->partition;
    } while (net->reply.is_truncated);
}

static const struct net_reply *restore(struct net *net, unsigned index, size_t size)
{
    struct op op = {.kind = OP_RESTORE, .restore.rows = slice_of(archive, size)};

    return net_do(net, index, &op);
}

static unsigned archive_rows(void)
{
    struct reader in = reader_over(slice_of(archive, archive_size));
    struct row row;
    unsigned rows = 0;

    while (row_read(&in, &row) == STATUS_OK)
        rows++;
    return rows;
}

/* Ordinary keys, a deleted one, and an element of a collection. */
static void fill(struct net *net)
{
    struct op op = net_op(OP_DELETE, "k07", NULL);
    char key[16];

    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_put(net, i % net->count, key, key)->status, STATUS_OK);
    }
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    op = net_op(OP_PUT, "", "element");
    op.key = slice_of("set\0a", 5);
    assert_int_equal(net_do(net, 1 % net->count, &op)->status, STATUS_OK);
}

static void expect(struct net *net)
{
    char key[16];

    for (unsigned i = 0; i < 100; i++) {
        const struct net_reply *reply;

        (void)snprintf(key, sizeof(key), "k%02u", i);
        reply = net_value(net, i % net->count, key);
        assert_int_equal(reply->status, i == 7 ? STATUS_MISSING : STATUS_OK);
        if (i != 7)
            assert_string_equal(reply->bodies[0], key);
    }
}

TEST(test_a_cluster_comes_back_in_another)
{
    struct net *from = net_formed(3, 2), *into = net_formed(1, 1);

    fill(from);
    take(from, 2, "", 0);
    assert_int_equal(archive_rows(), 101);
    assert_int_equal(archive_pages, 1); /* not one page per partition */
    assert_int_equal(restore(into, 0, archive_size)->status, STATUS_OK);
    assert_int_equal(into->reply.rows_stored, 101);
    assert_int_equal(into->reply.rows_known, 1); /* the deleted key */
    expect(into);
    assert_int_equal(restore(into, 0, archive_size)->status, STATUS_OK); /* changes nothing */
    expect(into);
    net_delete(into);
    into = net_formed(3, 3);
    take(from, 1, "n", 7); /* in small pages, by name */
    assert_int_equal(archive_rows(), 101);
    assert_true(archive_pages > 8);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(restore(into, i, archive_size)->status, STATUS_OK);
    expect(into);
    net_delete(into);
    net_delete(from);
}

/* What was read by W owners stays when one of them is lost. */
TEST(test_a_restored_row_is_durable_at_w)
{
    struct net *net = net_formed(3, 3);

    fill(net);
    take(net, 0, "", 0);
    net_delete(net);
    net = net_formed(3, 3);
    net->cut[0][2] = net->cut[2][0] = net->cut[1][2] = net->cut[2][1] = true;
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_kill(net, 0);
    net_run(net, 15000);
    for (unsigned i = 10; i < 20; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_value(net, 2, key)->status, STATUS_OK);
    }
    net_kill(net, 1);
    net_run(net, 15000);
    assert_int_equal(restore(net, 2, archive_size)->status, STATUS_UNREACHABLE);
    assert_int_equal(net->reply.rows_stored, 0);
    net_delete(net);
}

TEST(test_deleted_keys_come_back_and_newer_ones_stay)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "k02", NULL);

    fill(net);
    take(net, 0, "", 0);
    assert_int_equal(net_put(net, 0, "k01", "newer")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "new", "newer")->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(restore(net, 1, archive_size)->status, STATUS_OK);
    assert_int_equal(net->reply.rows_known, 100);
    assert_int_equal(net->reply.number, 1);
    assert_int_equal(net->reply.items, 1);
    assert_string_equal(net->reply.names[0], "k01");
    assert_string_equal(net_value(net, 2, "k01")->bodies[0], "newer");
    assert_int_equal(net->reply.values, 1);
    assert_string_equal(net_value(net, 2, "new")->bodies[0], "newer");
    assert_string_equal(net_value(net, 2, "k02")->bodies[0], "k02");
    assert_int_equal(net_value(net, 2, "k07")->status, STATUS_MISSING);
    assert_string_equal(net_value(net, 2, "k03")->bodies[0], "k03");
    net_delete(net);
}

static void add(struct net *net, unsigned peer, uint8_t amount)
{
    const uint8_t bytes[8] = {[7] = amount};
    struct op op = net_op(OP_UPDATE, "counter", NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(bytes, sizeof(bytes));
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

static void erase(struct net *net, const char *key)
{
    struct op op = net_op(OP_DELETE, key, NULL);

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

static void collect(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        gc_on(net, i);
    net_run(net, 20000);
}

static void configure(struct net *net, struct space_settings settings)
{
    struct op op = {.kind = OP_SPACE_PUT, .ns = slice_text("n"), .space.settings = settings};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

/* The result is the same before and after garbage collection, and each time the key is deleted. */
TEST(test_a_counter_comes_back_once)
{
    struct net *net = net_formed(3, 3);

    for (unsigned peer = 0; peer < 3; peer++)
        add(net, peer, 5);
    take(net, 0, "", 0);
    for (unsigned cycle = 0; cycle < 4; cycle++) {
        erase(net, "counter");
        if (cycle >= 2)
            collect(net);
        for (unsigned again = 0; again < 2; again++) {
            assert_int_equal(restore(net, cycle % 3, archive_size)->status, STATUS_OK);
            assert_int_equal(net->reply.rows_known, again);
            assert_int_equal(net->reply.number, 0);
            assert_int_equal(net_value(net, 1, "counter")->number, 15);
        }
    }
    erase(net, "counter");
    collect(net);
    add(net, 1, 2);
    assert_int_equal(restore(net, 0, archive_size)->number, 1);
    assert_int_equal(net_value(net, 2, "counter")->number, 2);
    net_delete(net);
}

/* The tombstones move to other partitions with their namespace, and arrive after the restore. */
TEST(test_keys_survive_a_change_of_replicas)
{
    for (uint8_t conflict = CONFLICT_SIBLINGS; conflict <= CONFLICT_STRONG; conflict++) {
        struct net *net = net_formed(5, 3);
        struct space_settings settings = {.set = SPACE_CONFLICT, .conflict = conflict};
        char key[16];

        configure(net, settings);
        net_run(net, 3000);
        for (unsigned i = 0; i < 20; i++) {
            (void)snprintf(key, sizeof(key), "k%02u", i);
            assert_int_equal(net_put(net, i % 5, key, key)->status, STATUS_OK);
        }
        take(net, 0, "n", 0);
        for (unsigned i = 0; i < 20; i++) {
            (void)snprintf(key, sizeof(key), "k%02u", i);
            erase(net, key);
        }
        settings.set |= SPACE_REPLICAS;
        settings.replicas = 5;
        configure(net, settings);
        assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
        assert_int_equal(net->reply.rows_known, 0);
        collect(net);
        for (unsigned i = 0; i < 20; i++) {
            (void)snprintf(key, sizeof(key), "k%02u", i);
            assert_string_equal(net_value(net, i % 5, key)->bodies[0], key);
        }
        net_delete(net);
    }
}

TEST(test_a_later_archive_supersedes_an_earlier_one)
{
    struct net *net = net_formed(3, 3);
    struct op first = {.kind = OP_RESTORE};
    uint8_t older[1000];

    add(net, 0, 1);
    assert_int_equal(net_put(net, 0, "k", "monday")->status, STATUS_OK);
    take(net, 0, "", 0);
    first.restore.rows = slice_of(memcpy(older, archive, archive_size), archive_size);
    add(net, 0, 2);
    add(net, 1, 4);
    assert_int_equal(net_put(net, 1, "k", "tuesday")->status, STATUS_OK);
    take(net, 0, "", 0);
    erase(net, "counter");
    erase(net, "k");
    assert_int_equal(net_do(net, 2, &first)->rows_known, 0);
    assert_int_equal(restore(net, 2, archive_size)->rows_known, 0);
    assert_int_equal(net_do(net, 2, &first)->number, 2);
    assert_int_equal(net_value(net, 0, "counter")->number, 7);
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "tuesday");
    assert_int_equal(net->reply.values, 1);
    net_delete(net);
}

TEST(test_a_strong_key_is_refused_on_full_disks)
{
    struct op op = {.kind = OP_RESTORE};
    struct net *net = strong_net(3);

    assert_int_equal(strong_do(net, 0, OP_PUT, "saved")->status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    op.restore.rows = slice_of(archive, archive_size);
    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    for (unsigned i = 0; i < net->count; i++)
        net->peers[i].is_full = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_NO_SPACE);
    net_delete(net);
}

/* After a restart, a peer counts every absent row as promised to a ballot later than the archive's.
 */
TEST(test_an_idempotency_key_is_restored_despite_later_promises)
{
    struct net *source = strong_net(3), *net = strong_net(3);
    uint8_t steps[64], body[128];
    struct writer then = writer_over(steps, sizeof(steps)), out = writer_over(body, sizeof(body));
    struct txn_part part = {.ns = slice_text(LOCKS), .key = slice_text("k"), .type = UPDATE_EDIT};
    struct op op = {.kind = OP_UPDATE,
                    .ns = part.ns,
                    .idempotency = slice_text("order-7"),
                    .kv = {.update = UPDATE_TXN, .is_multi_row = true, .returns_value = true}};

    edit_put(&then, &(struct edit_step){.kind = EDIT_SET, .text = slice_text("x")});
    part.then = writer_done(&then);
    txn_part_put(&out, &part);
    op.kv.body = writer_done(&out);
    assert_int_equal(net_do(source, 0, &op)->status, STATUS_OK);
    net_run(source, 1000);
    take(source, 0, "", 0);
    for (unsigned i = 0; i < net->count; i++) {
        net_kill(net, i);
        net_boot(net, i);
    }
    net_run(net, 5000);
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
    take(net, 0, TXN_NAMESPACE, 0);
    assert_non_null(memmem(archive, archive_size, "once-", 5));
    net_delete(source);
    net_delete(net);
}

TEST(test_strong_keys_are_replaced)
{
    struct op op = {.kind = OP_RESTORE, .restore.replace_id = 7};
    struct net *net = strong_net(5);
    uint64_t newer;

    assert_int_equal(strong_do(net, 0, OP_PUT, "saved")->status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    op.restore.rows = slice_of(archive, archive_size);
    newer = strong_do(net, 1, OP_PUT, "newer")->revision;
    assert_int_equal(restore(net, 2, archive_size)->number, 1);
    assert_string_equal(net->reply.names[0], "k");
    assert_int_equal(net_do(net, 3, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.rows_known, 0);
    assert_string_equal(strong_do(net, 4, OP_GET, NULL)->bodies[0], "saved");
    assert_true(net->reply.revision > newer);
    net_delete(net);
}

/* Its row stays for watchers, who must not mistake the archived events for what happened. */
TEST(test_a_plain_restore_does_not_undo_a_replacement)
{
    for (unsigned is_deleted = 0; is_deleted < 2; is_deleted++) {
        struct op replace = {.kind = OP_RESTORE, .restore.replace_id = 7};
        struct net *net = strong_net(3);
        uint8_t older[1000];

        assert_int_equal(strong_do(net, 0, OP_PUT, "good")->status, STATUS_OK);
        take(net, 0, LOCKS, 0);
        replace.restore.rows = slice_of(memcpy(older, archive, archive_size), archive_size);
        assert_int_equal(
            strong_do(net, 1, is_deleted ? OP_DELETE : OP_PUT, is_deleted ? NULL : "bad")->status,
            STATUS_OK);
        take(net, 0, LOCKS, 0);
        assert_int_equal(net_do(net, 2, &replace)->status, STATUS_OK);
        assert_int_equal(restore(net, 2, archive_size)->number, 1);
        assert_string_equal(strong_do(net, 0, OP_GET, NULL)->bodies[0], "good");
        net_delete(net);
    }
}

TEST(test_an_emptied_table_comes_back_without_its_events)
{
    const struct table_op clear = {.kind = TABLE_DELETE, .range = {slice_text("a"), SLICE_NONE}};
    struct net *net = strong_net(3);
    static struct table table;
    uint64_t cleared;

    assert_int_equal(table_put(net, 1, "a", "x", 0).status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    cleared = table_do(net, 2, &clear, 0).reply.revision;
    assert_int_equal(restore(net, 0, archive_size)->rows_known, 0);
    assert_int_equal(table_get(net, 2, "a").result.total, 1);
    net_run(net, 100);
    assert_true(table_read(strong_row(net, 0)->values[0].body, &table));
    assert_int_equal(table.event_count, 0);
    assert_true(table.compacted > cleared);
    assert_int_equal(restore(net, 1, archive_size)->rows_known, 1);
    assert_int_equal(net->reply.number, 0);
    net_delete(net);
}

TEST(test_a_newer_table_of_another_cluster_replaces_no_entries)
{
    struct net *net = strong_net(3);

    net_run(net, 20000);
    assert_int_equal(table_put(net, 1, "other", "x", 0).status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    net_delete(net);
    net = strong_net(3);
    assert_int_equal(table_put(net, 1, "kept", "x", 0).status, STATUS_OK);
    assert_int_equal(restore(net, 0, archive_size)->rows_known, 1);
    assert_int_equal(table_get(net, 2, "kept").result.total, 1);
    net_delete(net);
}

TEST(test_the_etcd_marker_does_not_prevent_a_restore)
{
    const struct table_op clear = {.kind = TABLE_DELETE, .range = {slice_text("a"), SLICE_NONE}};
    const struct table_op marker = {.kind = TABLE_PUT, .range = {slice_of("", 1), SLICE_NONE}};
    struct net *net = strong_net(3);

    assert_int_equal(table_put(net, 1, "a", "x", 0).status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    assert_int_equal(table_do(net, 2, &clear, 0).status, STATUS_OK);
    assert_int_equal(table_do(net, 2, &marker, 0).status, STATUS_OK);
    assert_int_equal(restore(net, 0, archive_size)->rows_known, 0);
    assert_int_equal(table_get(net, 2, "a").result.total, 1);
    net_delete(net);
}

TEST(test_a_newer_etcd_keyspace_lowers_the_revisions_of_neither_cluster)
{
    const struct table_op marker = {
        .kind = TABLE_PUT, .range = {slice_of("", 1), SLICE_NONE}, .value = slice_of("", 1)};
    struct net *net = strong_net(3);
    static struct table table;
    uint64_t archived, origin;

    net_run(net, 5000);
    assert_int_equal(table_do(net, 0, &marker, 0).status, STATUS_OK);
    archived = table_put(net, 0, "a", "x", 0).reply.revision;
    take(net, 0, LOCKS, 0);
    net_delete(net);
    net = strong_net(3);
    origin = table_do(net, 0, &marker, 0).reply.revision;
    net_run(net, 6000);
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
    assert_true(table_put(net, 0, "b", "y", 0).reply.revision > archived);
    assert_true(table_read(strong_row(net, 0)->values[0].body, &table));
    assert_int_equal(table.entry_count, 3);
    assert_int_equal(table.entries[0].created, origin);
    net_delete(net);
}

TEST(test_an_etcd_keyspace_from_the_future_is_refused)
{
    const struct table_op marker = {
        .kind = TABLE_PUT, .range = {slice_of("", 1), SLICE_NONE}, .value = slice_of("", 1)};
    struct net *net = strong_net(3);

    net_run(net, 600000);
    assert_int_equal(table_do(net, 0, &marker, 0).status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    net_delete(net);
    net = strong_net(3);
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_MISDATED);
    net_delete(net);
}

/* With a number what is there is superseded, also what was deleted since; rows that are not in the
 * archive stay; and the same number again changes nothing. */
TEST(test_rows_may_be_superseded)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "k02", NULL),
              op = {.kind = OP_RESTORE, .restore.replace_id = 77};
    uint64_t etag;

    fill(net);
    take(net, 0, "", 0);
    op.restore.rows = slice_of(archive, archive_size);
    assert_int_equal(net_put(net, 0, "k01", "newer")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "k07", "deleted in the archive")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "new", "newer")->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.rows_stored, 101);
    assert_int_equal(net->reply.rows_known, 0);
    expect(net);
    assert_string_equal(net_value(net, 2, "new")->bodies[0], "newer");
    assert_string_equal(net_value(net, 2, "k01")->bodies[0], "k01");
    assert_int_equal(net->reply.values, 1);
    etag = net->reply.etag;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "k01")->etag, etag);
    assert_int_equal(net->reply.values, 1);
    assert_int_equal(net_put(net, 1, "k01", "after")->status, STATUS_OK);
    assert_string_equal(net_value(net, 0, "k01")->bodies[0], "after");
    assert_int_equal(net->reply.values, 1);
    op.restore.replace_id = 78; /* another restore of the same archive */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    expect(net);
    net_delete(net);
}

/* Nothing is written before all of it is known to be rows. */
TEST(test_a_damaged_page_writes_nothing)
{
    struct net *net = net_formed(1, 1);
    uint32_t writes;

    fill(net);
    take(net, 0, "", 0);
    net_delete(net);
    net = net_formed(1, 1);
    writes = net->peers[0].writes;
    for (size_t cut = 1; cut < 16; cut++) /* less than a row */
        assert_int_equal(restore(net, 0, archive_size - cut)->status, STATUS_BAD);
    assert_int_equal(net_value(net, 0, "k01")->status, STATUS_MISSING);
    assert_int_equal(net->peers[0].writes, writes);
    net_delete(net);
}

/* A page with a key that a strong namespace cannot take writes nothing, and names it. */
TEST(test_keys_with_one_order_take_only_their_own)
{
    struct net *net = net_formed(3, 3);
    struct op op = strong_op(OP_PUT, "ordinary");

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    take(net, 0, "", 0);
    net_delete(net);
    net = strong_net(3);
    assert_int_equal(restore(net, 1, archive_size)->status, STATUS_ONE_ORDER);
    assert_string_equal(net->reply.names[0], LOCKS "/k");
    assert_int_equal(strong_do(net, 0, OP_GET, NULL)->status, STATUS_MISSING);
    assert_int_equal(strong_do(net, 0, OP_PUT, "ordered")->status, STATUS_OK);
    take(net, 0, "", 0);
    net_delete(net);
    net = strong_net(3);
    assert_int_equal(restore(net, 1, archive_size)->status, STATUS_OK);
    assert_string_equal(strong_do(net, 0, OP_GET, NULL)->bodies[0], "ordered");
    net_delete(net);
}

/* What was saved in a strong namespace is an ordinary value elsewhere, and can be overwritten. */
TEST(test_a_value_leaves_its_order_behind)
{
    static struct crdt_object object;
    struct op op = {.kind = OP_RESTORE, .restore.replace_id = 7};
    struct net *net = strong_net(3);
    struct reader in;
    struct row row;

    assert_int_equal(strong_do(net, 0, OP_PUT, "ordered")->status, STATUS_OK);
    take(net, 0, "", 0);
    net_delete(net);
    net = net_formed(3, 3);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(restore(net, i, archive_size)->status, STATUS_OK);
    assert_string_equal(strong_do(net, 0, OP_GET, NULL)->bodies[0], "ordered");
    assert_int_equal(strong_do(net, 1, OP_PUT, "newer")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "newer");
    assert_int_equal(net->reply.values, 1);
    op.restore.rows = slice_of(archive, archive_size);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_string_equal(strong_do(net, 2, OP_GET, NULL)->bodies[0], "ordered");
    take(net, 0, "", 0);
    in = reader_over(slice_of(archive, archive_size));
    assert_int_equal(row_read(&in, &row), STATUS_OK);
    assert_int_equal(crdt_object_decode(row.object, &object), STATUS_OK);
    assert_int_equal(object.value_count, 1);
    assert_int_equal(object.values[0].meta.size, 0); /* nothing of the order is in it */
    net_delete(net);
}

/* A lock that was held when it was saved is held at first, by nobody else, and ends when its holder
 * does not come. Revisions, and so tokens, are above those that were given out since. */
TEST(test_a_restored_lock_ends)
{
    struct net *from = strong_net(3), *into = strong_net(5);
    struct table_told held, told;
    uint64_t latest;

    (void)table_lease(from, 0, TABLE_GRANT, 5000);
    held = table_put(from, 1, "a", "x", 9);
    take(from, 0, LOCKS, 0);
    net_run(from, 2000);
    latest = table_put(from, 2, "b", "x", 0).reply.revision;
    net_run(into, (unsigned)(from->now / 1000 + 1));
    net_delete(from);
    assert_int_equal(restore(into, 4, archive_size)->status, STATUS_OK);
    assert_int_equal(into->reply.rows_known, 0);
    told = table_get(into, 1, "a");
    assert_int_equal(told.entry.created, held.reply.revision);
    assert_int_equal(table_get(into, 1, "b").result.total, 0);
    told = table_put(into, 3, "b", "x", 0);
    assert_int_equal(told.status, STATUS_OK);
    assert_true(told.reply.revision > latest);
    net_run(into, 4000);
    assert_int_equal(table_get(into, 2, "a").result.total, 1);
    net_run(into, 2000);
    assert_int_equal(table_get(into, 2, "a").result.total, 0);
    assert_int_equal(table_get(into, 0, "b").result.total, 1);
    net_delete(into);
}

/* Who holds the lock now goes on, and who held it then does not come back: also when the lock was
 * given back, and nothing is left of it. */
TEST(test_a_lock_that_is_held_is_not_restored)
{
    const struct table_op lock[] = {
        {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = 5000},
        {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL}};
    const struct table_op holders = {.kind = TABLE_GET,
                                     .range = {slice_text("0"), slice_text("1")}};
    struct net *net = strong_net(3);

    assert_int_equal(table_do_all(net, 1, lock, 2, 0).status, STATUS_OK);
    assert_int_equal(table_do(net, 2, &holders, 0).result.total, 1);
    take(net, 0, LOCKS, 0);
    net_run(net, 7000);
    assert_int_equal(table_do(net, 2, &holders, 0).result.total, 0);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(restore(net, i, archive_size)->status, STATUS_OK);
        assert_int_equal(net->reply.rows_known, 1);
        assert_int_equal(table_do(net, 2, &holders, 0).result.total, 0);
        for (unsigned k = 0; k < 3; k++)
            gc_on(net, k);
        net_run(net, 20000); /* the row is collected meanwhile */
    }
    assert_int_equal(table_put(net, 1, "b", "x", 0).status, STATUS_OK);
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
    assert_int_equal(net->reply.number, 1);
    assert_int_equal(table_do(net, 2, &holders, 0).result.total, 0);
    assert_int_equal(table_get(net, 2, "b").result.total, 1);
    net_delete(net);
}

/* An entry with a lease comes back with its table, and expires again. */
TEST(test_a_restored_lease_ends)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    take(net, 0, LOCKS, 0);
    net_run(net, 7000);
    assert_int_equal(table_get(net, 2, "a").result.total, 0);
    assert_int_equal(restore(net, 0, archive_size)->rows_known, 0);
    assert_int_equal(table_get(net, 2, "a").result.total, 1);
    net_run(net, 7000);
    assert_int_equal(table_get(net, 2, "a").result.total, 0);
    assert_int_equal(table_put(net, 1, "b", "x", 0).status, STATUS_OK);
    assert_int_equal(restore(net, 0, archive_size)->status, STATUS_OK);
    assert_int_equal(table_get(net, 2, "a").result.total, 0);
    assert_int_equal(table_get(net, 2, "b").result.total, 1);
    net_delete(net);
}

TEST(test_a_deleted_strong_key_comes_back)
{
    for (unsigned peer = 0; peer < 5; peer += 2) {
        struct net *net = strong_net(5);
        struct op op = strong_op(OP_PUT, "saved"), first = {.kind = OP_RESTORE};
        uint8_t older[1000];
        uint64_t expires, deleted;

        op.kv.ttl_ms = 3600000;
        assert_int_equal(strong_do(net, 0, OP_PUT, "older")->status, STATUS_OK);
        take(net, 0, LOCKS, 0);
        first.restore.rows = slice_of(memcpy(older, archive, archive_size), archive_size);
        expires = net_do(net, 0, &op)->expires_ms;
        take(net, 0, LOCKS, 0);
        deleted = strong_do(net, 1, OP_DELETE, NULL)->revision;
        if (peer > 0)
            collect(net);
        assert_int_equal(net_do(net, peer, &first)->rows_known, 0); /* and then a later archive */
        for (unsigned again = 0; again < 2; again++) {
            assert_int_equal(restore(net, peer, archive_size)->status, STATUS_OK);
            assert_int_equal(net->reply.rows_known, again);
            assert_string_equal(strong_do(net, 3, OP_GET, NULL)->bodies[0], "saved");
            assert_int_equal(net->reply.expires_ms, expires);
            assert_true(net->reply.revision > deleted);
        }
        assert_int_equal(strong_do(net, 0, OP_PUT, "newer")->status, STATUS_OK);
        assert_int_equal(restore(net, peer, archive_size)->rows_known, 1);
        assert_string_equal(strong_do(net, 3, OP_GET, NULL)->bodies[0], "newer");
        net_delete(net);
    }
}

/* Users do not know of that namespace. */
TEST(test_what_transactions_keep_does_not_stand_in_the_way_of_replacing)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "made");

    op.ns = slice_text(TXN_NAMESPACE);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    take(net, 0, "", 0);
    op = (struct op){.kind = OP_RESTORE,
                     .restore.replace_id = 7,
                     .restore.rows = slice_of(archive, archive_size)};
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.rows_stored, 1);
    net_delete(net);
}
