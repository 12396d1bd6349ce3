/* node_cache_test.c: which requests the row cache serves without reading the store. */
#include "net.h"
#include "room.h"

static struct net *net;
static char old[5000], new[5000];

FIXTURE(setup)
{
    memset(old, 'o', sizeof(old) - 1);
    memset(new, 'n', sizeof(new) - 1);
    net = net_formed(3, 3);
    return 0;
}

FIXTURE(teardown)
{
    net_delete(net);
    return 0;
}

/* Has all peers but one, if there is such a one, read rows from the disk only. */
static void chill(unsigned warm)
{
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_cold = i != warm;
}

static uint64_t disk_reads(void)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < 3; i++)
        sum += net_metric(net, i, METRIC_STORE_READ_DISK);
    return sum;
}

static void put(unsigned at, const char *body)
{
    assert_int_equal(net_put(net, at, "k", body)->status, STATUS_OK);
    net_run(net, 20); /* the third copy */
}

static void expect(const char *body)
{
    for (unsigned i = 0; i < 3; i++) {
        const struct net_reply *reply = net_value(net, i, "k");

        assert_int_equal(reply->status, STATUS_OK);
        assert_int_equal(reply->values, 1);
        assert_memory_equal(reply->bodies[0], body, 60);
    }
}

TEST_ANEW(test_what_is_replaced_is_not_read)
{
    uint64_t before;

    put(0, old);
    chill(3);
    before = disk_reads();
    put(0, new);
    put(1, old); /* another writer */
    put(1, new);
    assert_int_equal(disk_reads(), before);
    expect(new);
    put(2, "small");
    put(2, old);
    expect(old);
}

/* One peer shows its copy; the others have the same, and need not look at it. */
TEST_ANEW(test_equal_copies_are_not_read)
{
    uint64_t before;

    put(0, old);
    chill(0);
    before = disk_reads();
    for (unsigned i = 0; i < 10; i++)
        assert_memory_equal(net_value(net, 0, "k")->bodies[0], old, 60);
    assert_int_equal(disk_reads(), before);
}

TEST_ANEW(test_what_stays_is_read)
{
    struct op write = net_op(OP_PUT, "k", new);
    char context[CONTEXT_SIZE_MAX];
    uint64_t before;

    put(0, "seen");
    write.kv.context = slice_of(context, net->reply.context_size);
    memcpy(context, net->reply.context, net->reply.context_size);
    put(0, old);
    chill(3);
    before = disk_reads();
    assert_int_equal(net_do(net, 0, &write)->status, STATUS_OK);
    net_run(net, 20);
    assert_true(disk_reads() > before);
    for (unsigned i = 0; i < 3; i++) {
        const struct net_reply *reply = net_value(net, i, "k");

        assert_int_equal(reply->values, 2);
        assert_memory_equal(reply->bodies[0], new, 60);
        assert_memory_equal(reply->bodies[1], old, 60);
    }
}

TEST_ANEW(test_a_deleted_row_leaves_no_head)
{
    struct op delete = net_op(OP_DELETE, "k", NULL);

    put(0, old);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    net_run(net, 20);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_value(net, i, "k")->status, STATUS_MISSING);
    put(1, new);
    expect(new);
}

static void set_limit(uint64_t limit)
{
    for (unsigned i = 0; i < 3; i++)
        node_set_cache_limit(net->peers[i].node, limit);
}

TEST_ANEW(test_a_cold_row_is_read_only_once)
{
    uint64_t before;

    put(0, old);
    set_limit(100000);
    chill(3);
    before = disk_reads();
    expect(old);
    expect(old);
    assert_int_equal(disk_reads(), before + 3);
    put(1, new);
    expect(new);
    assert_int_equal(disk_reads(), before + 3);
}

TEST_ANEW(test_a_read_that_spans_a_reopening_is_repeated)
{
    struct op get = net_op(OP_GET, "k", NULL);
    struct node *node = net->peers[0].node;
    uint8_t buffer[STORE_KEY_SIZE_MAX];

    put(0, old);
    chill(3);
    (void)net_ask(net, 0, &get);
    net_opened(net, 0);
    assert_true(node_row_read(node, node_row_key(node, get.ns, get.key, buffer))->is_stale);
}

TEST_ANEW(test_an_evicted_row_keeps_its_metadata)
{
    uint64_t before;

    set_limit(20000);
    put(0, old);
    for (char key[] = "a"; key[0] < 'k'; key[0]++)
        assert_int_equal(net_put(net, 0, key, new)->status, STATUS_OK);
    net_run(net, 20);
    assert_in_range(node_cache_size(net->peers[0].node), 10000, 20000);
    chill(3);
    before = disk_reads();
    assert_memory_equal(net_value(net, 0, "k")->bodies[0], old, 60);
    assert_int_equal(disk_reads(), before + 1); /* only at the coordinator */
    put(1, new);
    expect(new);
    assert_int_equal(disk_reads(), before + 1);
}
