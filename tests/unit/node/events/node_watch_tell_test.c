/* node_watch_tell_test.c: what is told of a key, and how often. */
#include "watch_net.h"

/* Three owners tell of one write. */
TEST(test_a_change_is_told_once)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);

    net_put(net, 1, "a", "1");
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "a"), 1);
    net_put(net, 1, "a", "2");
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "a"), 2);
    assert_int_equal(watch_told(net, 0, asker, WATCH_DELETE, NULL), 0);
    net_delete(net);
}

TEST(test_deletes_and_siblings)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_DELETE, "a", NULL), beside = net_op(OP_PUT, "b", "2");
    struct crdt_scope scope = {net->peers[0].node->founding.hash_seed, beside.ns, beside.key};
    uint8_t token[CONTEXT_SIZE_MAX];
    struct writer out = writer_over(token, sizeof(token));
    static struct crdt_context empty;
    ticket asker = watch_ready(net, 0, &watch_all);

    net_put(net, 1, "a", "1");
    (void)net_do(net, 1, &op);
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_last(net, asker, "a")->event, WATCH_DELETE);
    assert_int_equal(watch_last(net, asker, "a")->reason, REASON_DELETED);
    net_put(net, 1, "b", "1");
    assert_int_equal(crdt_context_encode(&empty, &scope, &out), STATUS_OK);
    beside.kv.context = writer_done(&out); /* it has seen nothing, so it discards nothing */
    (void)net_do(net, 2, &beside);
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_last(net, asker, "b")->event, WATCH_CONFLICT);
    net_delete(net);
}

/* What is counted through several peers is one value, in what watchers hear and in listings. */
TEST(test_a_counter_is_no_conflict)
{
    struct net *net = net_formed(5, 3);
    struct op op = net_op(OP_UPDATE, "hits", NULL);
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")};
    ticket asker = watch_ready(net, 0, &watch_all);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(net_do(net, i % 5, &op)->status, STATUS_OK);
        watch_run(net, 0, asker, 100);
    }
    assert_true(watch_told(net, 0, asker, WATCH_PUT, "hits") > 1);
    assert_int_equal(watch_told(net, 0, asker, WATCH_CONFLICT, NULL), 0);
    assert_int_equal(net_do(net, 1, &list)->siblings, 1);
    net_delete(net);
}

/* A member is a row of its own, the event is about the set. */
TEST(test_members_are_told_as_their_set)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_UPDATE,
                    .ns = slice_text("n"),
                    .key = slice_of("s\0\3m", 4),
                    .kv.update = UPDATE_ADD};
    ticket asker = watch_ready(net, 0, &watch_all);
    unsigned before;

    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    watch_run(net, 0, asker, 100);
    before = watch_told(net, 0, asker, WATCH_PUT, "s");
    assert_true(before >= 1);
    op.key = slice_of("s\0\3o", 4);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    watch_run(net, 0, asker, 100);
    assert_true(watch_told(net, 0, asker, WATCH_PUT, "s") > before);
    net_delete(net);
}

/* Rounds write rows of keys with one order more often than anything changes. */
TEST(test_of_a_key_with_one_order_only_changes_are_told)
{
    struct net *net = net_formed(5, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    ticket asker;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    asker = watch_ready(net, 0, &watch_all);
    for (unsigned i = 0; i < 10; i++) {
        op = net_op(i % 2 ? OP_GET : OP_PUT, "a", "1");
        assert_int_equal(net_do(net, i % 5, &op)->status, STATUS_OK);
        watch_run(net, 0, asker, 100);
    }
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "a"), 5);
    assert_int_equal(watch_told(net, 0, asker, WATCH_DELETE, NULL), 0);
    net_delete(net);
}
