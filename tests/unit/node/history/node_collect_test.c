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
