/* node_restore_crdt_test.c: restored elements always have a root of their type. */
#include "history/history_net.h"
#include "rows.h"

#define NS "eventual"
#define MEMBER slice_of("k\0\3m", 4)

static uint8_t body[512];

static void add_row(struct writer *out, struct slice name, enum crdt_kind kind)
{
    static struct crdt_object object;
    uint8_t bytes[128];
    struct writer encoded = writer_over(bytes, sizeof(bytes));

    crdt_object_clear(&object);
    assert_int_equal(crdt_object_write(&object, NULL, 7, 100, &(struct crdt_value){.kind = kind}),
                     STATUS_OK);
    assert_int_equal(crdt_object_encode(&object, &encoded), STATUS_OK);
    row_write(out, &(struct row){slice_text(NS), name, writer_done(&encoded)});
}

/* Restores the member, after a root of the given kind unless that is 0. */
static void restore(struct net *net, enum crdt_kind root, uint64_t replace_id)
{
    struct writer out = writer_over(body, sizeof(body));
    struct op op = {.kind = OP_RESTORE, .restore.replace_id = replace_id};

    if (root)
        add_row(&out, slice_text("k"), root);
    add_row(&out, MEMBER, CRDT_VALUE);
    op.restore.rows = writer_done(&out);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
}

static enum status on_member(struct net *net, enum op_kind kind)
{
    struct op op = {.kind = kind, .ns = slice_text(NS), .key = MEMBER};

    op.kv.update = kind == OP_UPDATE ? UPDATE_ADD : 0;
    return net_do(net, 0, &op)->status;
}

static void assert_is_set(struct net *net)
{
    assert_int_equal(history_do(net, OP_GET, NS, "k", 0)->types, 1u << TYPE_SET);
    assert_int_equal(on_member(net, OP_GET), STATUS_OK);
}

TEST(test_U5_the_members_of_an_older_set_stay_out_of_a_newer_value)
{
    struct net *net = history_net();

    history_put(net, NS, "k", "newer");
    restore(net, CRDT_SET, 0);
    restore(net, 0, 0); /* a later request of the same archive */
    assert_int_equal(on_member(net, OP_GET), STATUS_MISSING);
    net_run(net, 4000);
    assert_int_equal(history_do(net, OP_GET, NS, "k", 0)->types, 1u << TYPE_VALUE);
    net_delete(net);
}

TEST(test_U5_a_member_that_was_archived_without_its_root_gets_one)
{
    for (uint64_t replace_id = 0; replace_id < 2; replace_id++) {
        struct net *net = history_net();

        if (replace_id)
            assert_int_equal(on_member(net, OP_UPDATE), STATUS_OK);
        restore(net, CRDT_TOMBSTONE, replace_id);
        assert_is_set(net);
        net_delete(net);
    }
}

TEST(test_U10_a_rollback_keeps_a_member_that_had_no_root_yet)
{
    struct net *net = history_net();
    struct op op = {.kind = OP_DELETE, .ns = slice_text(NS), .key = slice_text("k")};
    uint64_t then;

    assert_int_equal(on_member(net, OP_UPDATE), STATUS_OK);
    op.kv.is_emptied = true; /* deletes only the root */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    then = history_moment(net);
    assert_int_equal(history_do(net, OP_GET, NS, "k", then)->status, STATUS_MISSING);
    net_run(net, 4000);
    assert_is_set(net);
    op = (struct op){.kind = OP_ROLLBACK, .ns = op.ns, .at = then, .awaits_job = true};
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_is_set(net);
    net_delete(net);
}

/* The newer row comes from a second cluster, and enters at each peer in turn. */
TEST(test_a_row_of_another_cluster_overwrites_nothing)
{
    struct net *ours = history_net(), *theirs = history_net();

    net_run(theirs, 5000);
    for (unsigned i = 0; i < 2; i++) {
        const char *ns = HISTORY_SPACES[i];
        struct op op = {.kind = OP_RESTORE, .restore.is_foreign = true};
        struct writer out = writer_over(body, sizeof(body));
        struct blob *row;

        history_put(ours, ns, "k", "ours");
        history_put(theirs, ns, "k", "theirs");
        net_run(theirs, 200);
        row = history_row(theirs, ns, slice_text("k"));
        row_write(&out, &(struct row){slice_text(ns), slice_text("k"), blob_slice(row)});
        blob_drop(&row);
        op.restore.rows = writer_done(&out);
        for (unsigned peer = 0; peer < 4; peer++) {
            op.restore.is_foreign = peer < 3; /* the last attempt shows that the row is newer */
            assert_int_equal(net_do(ours, peer % 3, &op)->status, STATUS_OK);
            net_run(ours, 200);
            row = history_row(ours, ns, slice_text("k"));
            assert_int_equal(memmem(row->data, row->size, "theirs", 6) != NULL, peer == 3);
            blob_drop(&row);
        }
    }
    net_delete(ours);
    net_delete(theirs);
}
