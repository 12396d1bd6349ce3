/* node_collect_test.c: versions beyond the horizon are dropped, although their key is busy or a
 * replica is down. */
#include "history_net.h"

#include "quota/node_quota.h"

#define LIMIT 200000u
#define QUOTA (8 * LIMIT)

static struct net *limited_net(const char *ns)
{
    struct net *net = history_net();
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(ns),
                    .space = {.is_patch = true, .has_history_bytes = true, .history_bytes = LIMIT}};

    op.space.settings = (struct space_settings){.set = SPACE_QUOTA, .quota = QUOTA};
    op.space.changes_quota = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 5000);
    return net;
}

/* Overwrites one key, until the replaced values are four times the quota. */
static void overwrite(struct net *net, const char *ns, unsigned size, unsigned pause_ms)
{
    static char value[4001];

    memset(value, 0, sizeof(value));
    memset(value, 'v', size);
    for (unsigned i = 0; i < 4 * QUOTA / size; i++) {
        value[1] = (char)('a' + i % 26);
        history_put(net, ns, "k", value);
        net_run(net, pause_ms);
    }
}

static void expect_collected(struct net *net, unsigned peers)
{
    for (unsigned i = 0; i < peers; i++)
        assert_in_range(net->peers[i].node->bytes, 1, 2 * LIMIT);
}

TEST(test_Y7_the_history_of_a_busy_key_is_collected)
{
    for (unsigned space = 0; space < 2; space++) {
        struct net *net = limited_net(HISTORY_SPACES[space]);

        overwrite(net, HISTORY_SPACES[space], 400, 0);
        net_run(net, 10000);
        expect_collected(net, 3);
        net_delete(net);
    }
}

TEST(test_Y7_history_is_collected_while_a_replica_is_down)
{
    for (unsigned run = 0; run < 4; run++) {
        const char *ns = HISTORY_SPACES[run % 2];
        struct net *net = limited_net(ns);
        unsigned down = 1 + run / 2;
        uint64_t recent;

        for (unsigned i = 0; i < 20; i++)
            history_put(net, ns, "k", "before");
        net_kill(net, down);
        net_run(net, 3000);
        overwrite(net, ns, 4000, 30);
        recent = history_moment(net);
        history_put(net, ns, "k", "last");
        net_run(net, 10000);
        assert_in_range(net->peers[0].node->bytes, 1, 2 * LIMIT);
        assert_in_range(net->peers[3 - down].node->bytes, 1, 2 * LIMIT);
        assert_int_equal(history_do(net, OP_GET, ns, "k", recent)->status, STATUS_OK);
        assert_int_equal(net->reply.bodies[0][0], 'v');
        net_boot(net, down);
        gc_on(net, down);
        net_run(net, 60000);
        expect_collected(net, 3);
        assert_int_equal(net->peers[down].node->keys, net->peers[0].node->keys);
        net_delete(net);
    }
}

TEST(test_Y7_turning_history_off_frees_its_space_while_a_replica_is_down)
{
    struct net *net = limited_net("strong");
    struct op off = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("strong"),
                     .space = {.is_patch = true, .has_history = true}};

    for (unsigned i = 0; i < 100; i++)
        history_put(net, "strong", "k", "v");
    net_kill(net, 2);
    net_run(net, 20000);
    assert_true(net->peers[0].node->keys > 90);
    assert_int_equal(net_do(net, 0, &off)->status, STATUS_OK);
    net_run(net, 10000);
    assert_in_range(node_quota_used(net->peers[0].node, off.ns), 1, 1000);
    net_delete(net);
}
