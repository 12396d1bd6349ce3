/* node_sizes_test.c: what a peer holds of each namespace, through writes, stops and crashes. */
#include "gc_net.h"
#include "redis.h"
#include "repair/node_repair.h"

/* Keys and bytes that a peer holds of a namespace; no keys: it is not listed. */
static uint64_t held(const struct node *node, const char *ns, uint64_t *bytes)
{
    static uint8_t room[SIZES_FACTS_MAX];
    struct writer out = writer_over(room, sizeof(room));
    struct slice name;
    struct reader in;
    uint64_t keys;

    node_sizes_write(node, &out);
    in = reader_over(writer_done(&out));
    while (reader_left(&in) > 0) {
        assert_true(node_sizes_read(&in, &name, &keys, bytes));
        if (slice_equal(name, slice_text(ns)))
            return keys;
    }
    *bytes = 0;
    return 0;
}

static void put(struct net *net, const char *ns, const char *key, const char *body)
{
    struct op op = net_op(body ? OP_PUT : OP_DELETE, key, body ? body : "");

    op.ns = slice_text(ns);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 100);
}

static void stop(struct net *net, unsigned index)
{
    struct event event = {.kind = EVENT_STOP};

    net_step(net, &net->peers[index], &event);
    net_run(net, 50);
    net_kill(net, index);
    net_run(net, 10);
}

TEST(test_writes_and_deletes_are_counted)
{
    struct net *net = net_formed(2, 3);
    const struct node *node = net->peers[1].node;
    uint64_t before, after;

    put(net, "a", "x", "1");
    put(net, "a", "y", "1");
    put(net, "b", "x", "1");
    assert_int_equal(held(node, "a", &before), 2);
    assert_int_equal(held(node, "b", &after), 1);
    assert_true(before > after && after > 0);
    put(net, "a", "y", "1234567");
    assert_int_equal(held(node, "a", &after), 2);
    assert_int_equal(after, before + 6);
    put(net, "a", "x", NULL);
    assert_int_equal(held(node, "a", &after), 1);
    assert_true(after < before);
    put(net, "b", "x", NULL);
    assert_int_equal(held(node, "b", &after), 0);
    assert_int_equal(after, 0);
    net_delete(net);
}

/* Both ends leave the same numbers: kept ones, and those that are counted anew. */
TEST(test_a_start_knows_them)
{
    struct net *net = net_formed(2, 3);
    uint64_t bytes, again;

    for (unsigned i = 0; i < 20; i++) {
        char key[8];

        (void)snprintf(key, sizeof(key), "k%u", i);
        put(net, i % 4 ? "a" : "b", key, "value");
    }
    put(net, "a", "k1", NULL);
    assert_int_equal(held(net->peers[1].node, "a", &bytes), 14);
    for (unsigned turn = 0; turn < 2; turn++) {
        if (turn == 0)
            stop(net, 1);
        else
            net_kill(net, 1);
        net_run(net, 10);
        net_boot(net, 1);
        net_run(net, 4000);
        assert_true(node_sizes_are_whole(net->peers[1].node));
        assert_int_equal(held(net->peers[1].node, "a", &again), 14);
        assert_int_equal(again, bytes);
        assert_int_equal(held(net->peers[1].node, "b", &again), 5);
    }
    net_delete(net);
}

TEST(test_there_is_an_end_to_namespaces)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;
    char ns[8];
    uint64_t bytes;

    for (unsigned i = 0; i < SIZES_MAX + 2; i++) {
        (void)snprintf(ns, sizeof(ns), "n%u", i);
        put(net, ns, "k", "v");
    }
    assert_int_equal(node->state.sizes->by_name.count, SIZES_MAX);
    assert_int_equal(node->state.sizes->rest.keys, 2);
    put(net, "n0", "k", NULL);
    put(net, "new", "k", "v"); /* there is a place, but it may be among the rest */
    assert_int_equal(held(node, "new", &bytes), 0);
    assert_int_equal(node->state.sizes->rest.keys, 3);
    stop(net, 0);
    net_boot(net, 0);
    net_run(net, 4000);
    assert_true(node_may_store(net->peers[0].node, slice_text("new")));
    net_delete(net);
}

static struct result_space ttls(struct net *net, const char *ns)
{
    struct result_space space = {.name = slice_text(ns)};

    node_sizes_ttls(net->peers[1].node, &space);
    return space;
}

TEST(test_keys_with_a_ttl_are_counted_until_they_are_collected)
{
    struct net *net = net_formed(2, 3);
    uint64_t bytes;

    for (unsigned i = 0; i < 3; i++) {
        struct op op = net_op(OP_PUT, (const char *[]){"short", "long", "kept"}[i], "1");

        op.ns = slice_text("a");
        op.kv.ttl_ms = i == 0 ? 5000 : 1000000;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    put(net, "a", "kept", "2"); /* the same size, without the TTL */
    assert_int_equal(ttls(net, "a").expiring, 2);
    for (unsigned i = 0; i < 2; i++)
        gc_on(net, i);
    net_run(net, 20000);
    assert_int_equal(held(net->peers[1].node, "a", &bytes), 2);
    assert_int_equal(net->peers[1].node->metrics.values[METRIC_KEYS_EXPIRED], 1);
    for (unsigned is_crash = 0; is_crash < 2; is_crash++) {
        (is_crash ? net_kill : stop)(net, 1);
        net_boot(net, 1);
        net_run(net, 4000);
        assert_int_equal(ttls(net, "a").expiring, 1);
        assert_in_range(ttls(net, "a").ttl_total_s, 960, 980);
    }
    net_delete(net);
}

/* Runs a Redis command, whose second word is the key, in the namespace "h". */
static void command(struct net *net, const char *words)
{
    struct op op = {.kind = OP_UPDATE,
                    .ns = slice_text("h"),
                    .kv = {.update = UPDATE_EDIT, .returns_value = true}};
    buffer_auto steps = {.max = 4096};
    struct slice args[16];
    uint32_t count = 0;

    for (size_t size; *words; words += size + (words[size] == ' '))
        args[count++] = slice_of(words, size = strcspn(words, " "));
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, count));
    op.key = args[1];
    op.kv.body = buffer_slice(&steps);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 500);
}

static uint64_t volatile_keys(struct net *net)
{
    return ttls(net, "h").volatile_keys;
}

TEST(test_hashes_with_expiring_fields_are_counted)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("h"),
                    .space.settings.placement = PLACEMENT_TOGETHER};
    struct net *net = net_formed(3, 3);
    uint64_t expired = 0;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    command(net, "hsetex kept ex 9000 fields 1 f 1");
    command(net, "hsetex persisted ex 9000 fields 1 f 1");
    command(net, "hsetex deleted ex 9000 fields 1 f 1");
    command(net, "hsetex collected ex 9000 fields 1 f 1");
    command(net, "hsetex short ex 10 fields 2 f 1 g 2");
    command(net, "hset short plain 1");
    assert_int_equal(volatile_keys(net), 5);
    command(net, "hpersist persisted fields 1 f");
    command(net, "del deleted");
    command(net, "expire collected 5");
    assert_int_equal(volatile_keys(net), 3);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 40000);
    assert_int_equal(volatile_keys(net), 1);
    for (unsigned i = 0; i < 3; i++)
        expired += net->peers[i].node->metrics.values[METRIC_FIELDS_EXPIRED];
    assert_int_equal(expired, 2);
    for (unsigned is_crash = 0; is_crash < 2; is_crash++) {
        command(net, is_crash ? "hsetex a ex 9000 fields 1 f 1" : "hsetex b ex 9000 fields 1 f 1");
        (is_crash ? net_kill : stop)(net, 1);
        net_boot(net, 1);
        net_run(net, 8000);
        assert_int_equal(volatile_keys(net), 2 + is_crash);
    }
    net_delete(net);
}
