/* node_limit_test.c: what `history_bytes` drops, keeps and refuses. */
#include "history_net.h"

#include "files.h"

#define CHUNK FILE_RESERVED "000102030405060708090a0b0c0d0e0f/00000000"
#define KEYS 60u

static enum status set_limit(struct net *net, const char *ns, uint64_t bytes)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(ns),
                    .space = {.is_patch = true, .has_history_bytes = true, .history_bytes = bytes}};
    enum status status = net_do(net, 1, &op)->status;

    net_run(net, 1000);
    return status;
}

static enum status write_key(struct net *net, enum op_kind kind, const char *ns, struct slice key)
{
    return net_do(net, 2, &(struct op){.kind = kind, .ns = slice_text(ns), .key = key})->status;
}

TEST(test_a_limit_and_files_exclude_each_other)
{
    const struct slice keys[] = {slice_text(CHUNK), slice_text(FILE_VERSIONING_KEY)};
    struct net *net = history_net();

    assert_int_equal(write_key(net, OP_PUT, "strong", slice_text(FILE_CORS_KEY)), STATUS_OK);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(write_key(net, OP_PUT, "strong", keys[i]), STATUS_OK);
        assert_int_equal(set_limit(net, "strong", 1000000), STATUS_HISTORY_BYTES);
        assert_int_equal(write_key(net, OP_DELETE, "strong", keys[i]), STATUS_OK);
        assert_int_equal(set_limit(net, "strong", 1000000), STATUS_OK);
        assert_int_equal(write_key(net, OP_PUT, "strong", keys[i]), STATUS_HISTORY_BYTES);
        assert_int_equal(set_limit(net, "strong", 0), STATUS_OK);
    }
    net_delete(net);
}

static enum status roll_back(struct net *net, const char *ns, uint64_t at)
{
    struct op op = {.kind = OP_ROLLBACK, .ns = slice_text(ns), .at = at, .awaits_job = true};

    return net_do(net, 0, &op)->status;
}

TEST(test_a_rollback_keeps_the_history_that_it_needs)
{
    static char value[2001];

    for (unsigned space = 0; space < 2; space++) {
        struct net *net = history_net();
        const char *ns = HISTORY_SPACES[space];
        uint64_t good = 0;
        char key[16];

        assert_int_equal(set_limit(net, ns, 220000), STATUS_OK);
        for (unsigned i = 0; i < 2 * KEYS; i++) {
            good = i == KEYS ? history_moment(net) : good;
            memset(value, i < KEYS ? 'g' : 'b', sizeof value - 1);
            (void)snprintf(key, sizeof key, "k%u", i % KEYS);
            history_put(net, ns, key, value);
        }
        net_run(net, 3000);
        assert_int_equal(roll_back(net, ns, good), STATUS_OK);
        net_run(net, 60000);
        assert_int_equal(set_limit(net, ns, 220001), STATUS_OK);
        assert_int_equal(history_do(net, OP_GET, ns, "k0", good)->status, STATUS_OK);
        net_run(net, 250000);
        assert_int_equal(history_do(net, OP_GET, ns, "k0", good)->status, STATUS_NO_HISTORY);
        net_delete(net);
    }
}

TEST(test_a_peer_that_has_missed_a_hold_does_not_end_it)
{
    static char value[2001];
    struct net *net = history_net();
    uint64_t good = history_moment(net);

    memset(value, 'v', sizeof value - 1);
    assert_int_equal(set_limit(net, "eventual", 20000), STATUS_OK);
    assert_int_equal(roll_back(net, "eventual", good), STATUS_OK);
    for (unsigned i = 0; i < KEYS; i++)
        history_put(net, "eventual", "k", value);
    net_run(net, 3000);
    net_kill(net, 2);
    net_run(net, 270000);
    assert_int_equal(roll_back(net, "eventual", good), STATUS_OK);
    net_run(net, 60000);
    net_boot(net, 2);
    net_run(net, 20000);
    assert_int_equal(roll_back(net, "eventual", good), STATUS_OK);
    assert_int_equal(set_limit(net, "eventual", 19999), STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(roll_back(net, "eventual", good), STATUS_NO_HISTORY);
    net_delete(net);
}

TEST(test_versions_do_not_expire_just_after_a_step_of_a_rollback)
{
    struct net *net = history_net();
    struct op brief = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("eventual"),
                       .space = {.has_history = true, .history_ms = 4000}};
    uint64_t good;

    assert_int_equal(net_do(net, 0, &brief)->status, STATUS_OK);
    history_put(net, "eventual", "k", "good");
    good = history_moment(net);
    assert_int_equal(roll_back(net, "eventual", good), STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", good)->status, STATUS_OK);
    net_run(net, 10000);
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", good)->status, STATUS_NO_HISTORY);
    net_delete(net);
}

static void put_expiring(struct net *net, const char *ns, unsigned first, uint64_t expires_ms)
{
    static const char value[2000];
    char key[16];

    for (unsigned i = first; i < first + KEYS; i++) {
        struct op op = {
            .kind = OP_PUT,
            .ns = slice_text(ns),
            .kv = {.body = slice_of(value, sizeof value), .ttl_ms = 500, .expires_ms = expires_ms}};

        (void)snprintf(key, sizeof key, "k%u", i);
        op.key = slice_text(key);
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
    }
    net_run(net, 4000);
}

/* The limit holds two and a half batches. The second batch replaces the first after its expiry.
 * In the last run, the values have expired before they are written. */
TEST(test_an_expired_value_counts_once)
{
    for (unsigned run = 0; run < 3; run++) {
        struct net *net = history_net();
        const char *ns = HISTORY_SPACES[run > 0];
        uint64_t first, last, expires_ms = run == 2 ? 1000 : 0;

        for (unsigned i = 0; i < 3; i++)
            gc_on(net, i);
        assert_int_equal(set_limit(net, ns, 5 * KEYS * 1050), STATUS_OK);
        history_put(net, ns, "small", "old");
        first = history_moment(net);
        put_expiring(net, ns, 0, expires_ms);
        put_expiring(net, ns, 0, expires_ms);
        net_kill(net, 2);
        net_boot(net, 2);
        net_run(net, 100);
        gc_on(net, 2);
        net_run(net, 10000);
        assert_int_equal(history_do(net, OP_GET, ns, "small", first)->status, STATUS_OK);
        last = history_moment(net);
        put_expiring(net, ns, KEYS, expires_ms);
        assert_int_equal(history_do(net, OP_GET, ns, "small", first)->status, STATUS_NO_HISTORY);
        assert_int_equal(history_do(net, OP_GET, ns, "small", last)->status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_marks_that_return_are_not_counted_twice)
{
    static struct history_policy policy;

    for (unsigned pass = 0; pass < 2; pass++) {
        for (unsigned i = 1; i <= HISTORY_MARKS_MAX + 10; i++)
            (void)node_policy_mark(&policy, (struct history_mark){i, 1, false});
        assert_int_equal(node_policy_bytes(&policy), HISTORY_MARKS_MAX);
    }
}

TEST(test_a_lowered_limit_keeps_the_newest_versions)
{
    static char value[2001];
    struct net *net = history_net();
    uint64_t first, last;

    memset(value, 'v', sizeof value - 1);
    assert_int_equal(set_limit(net, "strong", 1000000000), STATUS_OK);
    history_put(net, "strong", "small", "old");
    first = history_moment(net);
    for (unsigned i = 0; i < KEYS; i++)
        history_put(net, "strong", "k", value);
    last = history_moment(net);
    history_put(net, "strong", "small", "new");
    assert_int_equal(set_limit(net, "strong", 20000), STATUS_OK);
    net_run(net, 3000);
    assert_string_equal(history_do(net, OP_GET, "strong", "small", last)->bodies[0], "old");
    for (unsigned i = 0; i < KEYS; i++)
        history_put(net, "strong", "k", value);
    net_run(net, 3000);
    assert_int_equal(history_do(net, OP_GET, "strong", "small", first)->status, STATUS_NO_HISTORY);
    net_delete(net);
}

TEST(test_a_peer_that_has_missed_a_change_does_not_undo_it)
{
    struct net *net = history_net();
    struct op longer = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("eventual"),
                        .space = {.has_history = true, .history_ms = 7200000}};

    assert_int_equal(set_limit(net, "eventual", 1000), STATUS_OK);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_int_equal(set_limit(net, "eventual", 0), STATUS_OK);
    net_kill(net, 0);
    net_kill(net, 1);
    net_boot(net, 2);
    net_run(net, 20000);
    assert_int_not_equal(net_do(net, 2, &longer)->status, STATUS_OK);
    net_boot(net, 0);
    net_run(net, 20000);
    assert_int_equal(node_history_limit(net->peers[2].node, longer.ns), 0);
    net_delete(net);
}

TEST(test_a_peer_with_a_majority_receives_the_change_that_it_has_missed)
{
    struct net *net = history_net();
    struct op longer = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("eventual"),
                        .space = {.has_history = true, .history_ms = 7200000}};

    assert_int_equal(set_limit(net, "eventual", 1000), STATUS_OK);
    net->cut[0][1] = net->cut[1][0] = true;
    assert_int_equal(set_limit(net, "eventual", 0), STATUS_OK);
    assert_int_equal(net_do(net, 0, &longer)->status, STATUS_OK);
    assert_int_equal(node_history_limit(net->peers[0].node, longer.ns), 0);
    net_delete(net);
}

TEST(test_a_single_peer_counts_whole_rows)
{
    static char value[2001];
    struct net *net = net_formed(1, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space = {.history_ms = 3600000,
                              .history_bytes = 80000,
                              .has_history = true,
                              .has_history_bytes = true}};
    uint64_t first;

    memset(value, 'v', sizeof value - 1);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    first = history_moment(net);
    for (unsigned i = 0; i < KEYS; i++)
        history_put(net, "n", "k", value);
    net_run(net, 8000); /* it has just started */
    assert_int_equal(history_do(net, OP_GET, "n", "k", first)->status, STATUS_NO_HISTORY);
    net_delete(net);
}

TEST(test_large_values_do_not_stretch_the_limit)
{
    static char value[30001];
    struct net *net = history_net();
    uint64_t first, last;

    memset(value, 'v', sizeof value - 1);
    assert_int_equal(set_limit(net, "strong", 40000), STATUS_OK);
    history_put(net, "strong", "k", value);
    first = history_moment(net);
    history_put(net, "strong", "k", value);
    last = history_moment(net);
    history_put(net, "strong", "k", "small");
    net_run(net, 8000);
    assert_int_equal(history_do(net, OP_GET, "strong", "k", first)->status, STATUS_NO_HISTORY);
    assert_int_equal(history_do(net, OP_GET, "strong", "k", last)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_burst_does_not_stretch_the_limit)
{
    static char value[101];
    struct net *net = history_net();

    memset(value, 'v', sizeof value - 1);
    assert_int_equal(set_limit(net, "eventual", 4000), STATUS_OK);
    for (unsigned i = 0; i < 2000; i++)
        history_put(net, "eventual", "k", value);
    net_run(net, 8000);
    assert_in_range(node_policy_bytes(node_policy(net->peers[0].node, slice_text("eventual"))),
                    3000, 4000);
    net_delete(net);
}
