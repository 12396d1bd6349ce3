/* node_txn_replica_test.c: working copies start from the local replica, and the owners validate
 * them. */
#include "paxos/script_net.h"
#include "txn/node_txn_impl.h"

#define ITEMS 60u

/* Asks with one command about "k", behind the condition that it is as it was seen. */
static const struct net_reply *ask(struct net *net, unsigned peer, enum script_step step,
                                   const char *const *words, uint64_t seen)
{
    struct op op = script_op(step);
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct slice args[3] = {slice_text(words[0]), slice_text("k"),
                            words[1] ? slice_text(words[1]) : SLICE_NONE};
    struct buffer steps;

    buffer_init(&steps, 1000);
    if (step == SCRIPT_COMMIT)
        script_put_step(&steps, EDIT_IF_REVISION, seen);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, words[1] ? 3 : 2));
    script_put_part(&out, "k", &steps);
    op.kv.body = writer_done(&out);
    if (step == SCRIPT_NONE) {
        op = strong_op(OP_UPDATE, NULL);
        op.kv.update = UPDATE_EDIT;
        op.kv.returns_value = true;
        op.kv.body = slice_of(steps.data, steps.size);
    }
    (void)net_do(net, peer, &op);
    buffer_close(&steps);
    return &net->reply;
}

static long number_in(const struct net_reply *reply, unsigned at)
{
    assert_int_equal(reply->status, STATUS_OK);
    return strtol(reply->bodies[0] + 5 + at, NULL, 10); /* behind kind u8 | size u32 */
}

/* "k" is a list of numbers, each 400 digits long. */
static struct net *net_with_list(unsigned count)
{
    struct net *net = strong_net(count);
    char item[401];

    for (unsigned i = 0; i < count; i++)
        net->peers[i].node->config.chunks_inline_max = 1000;
    for (unsigned i = 0; i < ITEMS; i++) {
        (void)snprintf(item, sizeof(item), "%-400u", i);
        (void)ask(net, 0, SCRIPT_NONE, (const char *[]){"rpush", item}, 0);
    }
    net_run(net, 100);
    return net;
}

TEST(test_an_owner_asks_nobody_for_a_draft)
{
    struct net *net = strong_net(3);
    uint64_t revision, before;

    script_move(net, 0);
    net_run(net, 100);
    before = net_metric(net, 1, METRIC_OP_OK);
    assert_int_equal(script_ask(net, 1, 0, &revision), -2);
    assert_int_equal(net_metric(net, 1, METRIC_OP_OK), before + 1);
    net_delete(net);
}

TEST(test_a_copy_that_is_behind_changes_nothing)
{
    struct net *net = strong_net(3);

    script_move(net, 0);
    net_run(net, 100);
    net_kill(net, 1);
    script_move(net, 0);
    net_boot(net, 1);
    net_run(net, 500);
    script_move(net, 1);
    assert_int_equal(script_number(net, 2, "b"), 3);
    net_delete(net);
}

/* A copy may be of a version that is chosen only while the keys are looked at. */
TEST(test_who_only_reads_copies_looks_twice)
{
    struct net *net = strong_net(3);
    uint64_t revisions[2];

    script_move(net, 0);
    net_run(net, 100);
    for (unsigned turn = 0; turn < 2; turn++) {
        struct op op;

        (void)script_ask(net, 1, 0, &revisions[0]);
        (void)script_ask(net, 1, 1, &revisions[1]);
        op = script_end_of(revisions, false);
        assert_int_equal(net_do(net, 1, &op)->bodies[0][0], turn);
    }
    net_delete(net);
}

/* Meanwhile owners make other pages of it, and delete these. */
TEST(test_scripts_of_all_peers_go_through_a_value_with_pages)
{
    static const char *const pop[] = {"lpop", NULL};
    struct net *net = net_with_list(3);

    for (unsigned i = 0, tries = 0; i < ITEMS; tries++) {
        unsigned peer = i / 7 % 3;
        long item;

        assert_in_range(tries, 0, 2 * ITEMS);
        if (ask(net, peer, SCRIPT_FIRST_QUERY, pop, 0)->status == STATUS_COLD)
            continue;
        item = number_in(&net->reply, 6);
        assert_int_equal(ask(net, peer, SCRIPT_COMMIT, pop, net->reply.revision)->status,
                         STATUS_OK);
        if (net->reply.bodies[0][0])
            assert_int_equal(item, i++);
        net_run(net, 20);
    }
    assert_int_equal(number_in(ask(net, 0, SCRIPT_NONE, (const char *[]){"llen", NULL}, 0), 1), 0);
    net_delete(net);
}

TEST(test_a_chunk_that_a_script_misses_is_read_for_its_next_try)
{
    static const char *const pop[] = {"lpop", NULL};
    struct net *net = net_with_list(3);
    struct node *node = net->peers[1].node;

    assert_int_equal(
        number_in(ask(net, 1, SCRIPT_FIRST_QUERY, (const char *[]){"llen", NULL}, 0), 1), ITEMS);
    net_run(net, 100);
    node_chunks_close(node);
    node_cache_clear(node);
    net->peers[1].is_cold = true;
    assert_int_equal(ask(net, 1, SCRIPT_FIRST_QUERY, pop, 0)->status, STATUS_COLD);
    net_run(net, 20);
    node_cache_clear(node);
    node_set_cache_limit(node, 2048); /* enough for the root, but not for a chunk */
    (void)ask(net, 0, SCRIPT_NONE, (const char *[]){"rpush", "x"}, 0); /* the root is hot again */
    net_run(net, 20);
    assert_int_equal(number_in(ask(net, 1, SCRIPT_FIRST_QUERY, pop, 0), 6), 0);
    net_delete(net);
}

TEST(test_who_has_no_pages_has_no_draft)
{
    struct net *net = net_with_list(5);
    unsigned refused = 0;

    for (unsigned i = 0; i < 5; i++)
        refused += ask(net, i, SCRIPT_FIRST_QUERY, (const char *[]){"llen", NULL}, 0)->status ==
                   STATUS_TOO_LARGE;
    assert_int_equal(refused, 2);
    net_delete(net);
}

/* What owners have told is not tested again. */
TEST(test_a_copy_stands_only_for_its_own_revision)
{
    struct net *net = net_with_list(3);
    struct node *node = net->peers[1].node;
    struct working_copy *draft;
    uint64_t revision;

    (void)ask(net, 1, SCRIPT_FIRST_QUERY, (const char *[]){"llen", NULL}, 0);
    node->fx = &net->fx;
    draft = node_copy_find(node, slice_text(LOCKS), slice_text("k"));
    revision = draft->revision;
    node_copy_load(node, draft, SLICE_NONE, revision + 1);
    assert_null(draft->current);
    node_copy_load(node, draft, SLICE_NONE, revision);
    assert_non_null(draft->current);
    effects_reset(&net->fx);
    net_delete(net);
}
