/* node_time_test.c: the times of versions while clocks are wrong. */
#include "history_net.h"

#define YEAR_MS UINT64_C(31536000000)

static void set_history(struct net *net, unsigned space, uint64_t keep_ms)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(HISTORY_SPACES[space]),
                    .space = {.history_ms = keep_ms, .has_history = true}};

    if (space == 0)
        op.space.settings =
            (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

static void advance_hlcs(struct net *net, uint64_t ms)
{
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->clock.last = crdt_stamp_of(net->peers[i].node->wall_ms + ms);
}

TEST(test_a_write_keeps_its_time_while_the_hlc_is_ahead)
{
    struct net *net = history_net();

    advance_hlcs(net, 59000);
    for (unsigned i = 0; i < 2; i++) {
        const char *ns = HISTORY_SPACES[i];
        uint64_t before = history_moment(net), first, second, deleted;

        history_put(net, ns, "k", "first");
        first = history_moment(net);
        history_put(net, ns, "k", "second");
        second = history_moment(net);
        assert_int_equal(history_do(net, OP_DELETE, ns, "k", 0)->status, STATUS_OK);
        deleted = history_moment(net);
        assert_int_equal(history_do(net, OP_GET, ns, "k", before)->status, STATUS_MISSING);
        assert_string_equal(history_do(net, OP_GET, ns, "k", first)->bodies[0], "first");
        assert_string_equal(history_do(net, OP_GET, ns, "k", second)->bodies[0], "second");
        assert_int_equal(history_do(net, OP_GET, ns, "k", deleted)->status, STATUS_MISSING);
    }
    net_delete(net);
}

TEST(test_a_history_that_begins_ahead_keeps_the_first_versions)
{
    struct net *net = history_net();
    struct op get = {.kind = OP_GET, .ns = slice_text("strong"), .key = slice_text("k")};

    set_history(net, 0, 0);
    advance_hlcs(net, 9000);
    set_history(net, 0, 3600000);
    history_put(net, "strong", "k", "first");
    get.kv.version = (struct dot){net_do(net, 0, &get)->revision,
                                  node_history_since(net->peers[0].node, get.ns) + 1};
    history_put(net, "strong", "k", "second");
    get.kv.past = PAST_VERSION;
    assert_string_equal(net_do(net, 0, &get)->bodies[0], "first");
    net_delete(net);
}

/* The floor and the horizon are where a read and a tick would have left them a year from now. */
TEST(test_turning_history_off_and_on_recovers_from_clocks_that_were_ahead)
{
    struct net *net = history_net();
    struct slice ns = slice_text("strong");
    uint64_t far = crdt_stamp_of(net->peers[0].node->wall_ms + YEAR_MS), then;

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->history.floor = far;
    history_put(net, "strong", "k", "misdated");
    then = history_moment(net);
    assert_int_equal(history_do(net, OP_GET, "strong", "k", then)->status, STATUS_MISDATED);
    for (unsigned i = 0; i < 3; i++)
        node_policy(net->peers[i].node, ns)->horizon = far;
    assert_int_equal(history_do(net, OP_GET, "strong", "k", then)->status, STATUS_NO_HISTORY);
    set_history(net, 0, 0);
    set_history(net, 1, 0);
    history_put(net, "strong", "k", "old");
    net_run(net, 70000);
    set_history(net, 0, 3600000);
    then = history_moment(net);
    history_put(net, "strong", "k", "new");
    assert_string_equal(history_do(net, OP_GET, "strong", "k", then)->bodies[0], "old");
    assert_string_equal(history_do(net, OP_GET, "strong", "k", history_moment(net))->bodies[0],
                        "new");
    net_delete(net);
}
