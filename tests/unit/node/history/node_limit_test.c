/* node_limit_test.c: what `history_bytes` refuses. */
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
        assert_int_equal(roll_back(net, ns, good), STATUS_HISTORY_SHORT);
        assert_int_equal(set_limit(net, ns, 500000), STATUS_OK);
        assert_int_equal(roll_back(net, ns, good), STATUS_OK);
        net_delete(net);
    }
}
