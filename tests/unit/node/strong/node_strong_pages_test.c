/* node_strong_pages_test.c: a list that is too long for its row. */
#include "gc_net.h"
#include "redis.h"
#include "repair/node_repair.h"
#include "strong_net.h"

#define INSIDE 3000u
#define ITEMS 100u
#define ITEM_SIZE 150u

static uint8_t steps[512], archive[65536];

static struct op list_op(const char *name, const char *one, const char *two)
{
    const struct slice args[] = {slice_text(name), slice_text("k"), slice_text(one),
                                 slice_text(two)};
    struct op op = strong_op(OP_UPDATE, NULL);
    uint8_t text[512];
    struct writer command = writer_over(text, sizeof(text)),
                  out = writer_over(steps, sizeof(steps));

    redis_call_put(&command, args, two[0] ? 4 : one[0] ? 3 : 2);
    edit_put(&out, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&command)});
    op.type = TYPE_EDIT;
    op.body = writer_done(&out);
    op.shows = true;
    return op;
}

/* The reply. */
static const char *list_do(struct net *net, unsigned peer, const char *name, const char *one,
                           const char *two)
{
    struct op op = list_op(name, one, two);
    const struct net_reply *reply = net_do(net, peer, &op);
    struct reader in = reader_over(slice_of(reply->bodies[0], sizeof(reply->bodies[0])));

    assert_int_equal(reply->status, STATUS_OK);
    return (const char *)edit_take_answer(&in).text.data;
}

static const char *item(unsigned number)
{
    static char text[ITEM_SIZE + 1];

    (void)snprintf(text, sizeof(text), "%0*u", (int)ITEM_SIZE, number);
    return text;
}

static void has_item(const char *reply, unsigned number)
{
    assert_memory_equal(reply, "$150\r\n", 6);
    assert_memory_equal(reply + 6, item(number), 80); /* as much as a reply keeps */
    assert_int_equal(strtoul(item(number), NULL, 10), number);
}

struct seen {
    unsigned live, dead;
};

static bool see_page(void *context, const struct store_row *row)
{
    static struct crdt_object object;
    struct seen *seen = context;
    struct slice ns, name, body;
    uint64_t prefix;

    assert_int_equal(store_key_split(row->key, &prefix, &ns, &name), STATUS_OK);
    if (name.size < 4 || memcmp(name.data, "k\0\0P", 4) != 0)
        return true;
    assert_int_equal(store_record_open(STORE_OBJ, row->key, row->value, &body), STATUS_OK);
    assert_int_equal(crdt_object_decode(body, &object), STATUS_OK);
    *(object.values[0].kind == CRDT_VALUE ? &seen->live : &seen->dead) += 1;
    return true;
}

/* Pages that a peer holds. */
static struct seen pages(struct net *net, unsigned peer)
{
    const struct store ports = store_memory_ports(net->peers[peer].memory);
    const struct store_range all = {
        .family = STORE_OBJ, .rows_max = SCAN_ROWS_MAX, .bytes_max = 1u << 30};
    struct seen seen = {0};

    assert_int_equal(ports.scan(ports.context, &all, see_page, &seen), STATUS_END);
    return seen;
}

/* Each peer pushes its items. */
static struct net *filled(unsigned peers)
{
    struct net *net = strong_net(peers);

    for (unsigned i = 0; i < peers; i++)
        net->peers[i].node->config.pages_inside = INSIDE;
    for (unsigned i = 0; i < ITEMS; i++)
        (void)list_do(net, i % peers, "rpush", item(i), "");
    net_run(net, 1000);
    assert_in_range(pages(net, 0).live, 2, 20);
    return net;
}

static void is_whole(struct net *net)
{
    char rank[8];

    for (unsigned i = 0; i < ITEMS; i++) {
        (void)snprintf(rank, sizeof(rank), "%u", i);
        has_item(list_do(net, i % net->count, "lindex", rank, ""), i);
    }
}

TEST(test_items_stay_in_order)
{
    struct net *net = filled(3);

    is_whole(net);
    for (unsigned i = 0; i < ITEMS; i++)
        has_item(list_do(net, i % 3, "lpop", "", ""), i);
    net_run(net, 1000);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(pages(net, peer).live, 0); /* nobody names them any more */
    assert_memory_equal(list_do(net, 0, "lpop", "", ""), "$-1", 3);
    net_delete(net);
}

TEST(test_pages_on_the_disk_are_read_first)
{
    struct net *net = filled(3);

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_cold = true;
    is_whole(net);
    assert_memory_equal(list_do(net, 1, "lrem", "0", item(50)), ":1", 2);
    has_item(list_do(net, 2, "lindex", "50", ""), 51);
    net_delete(net);
}

/* An owner that has none of them asks the others. */
TEST(test_a_lost_disk)
{
    struct net *net = filled(3);

    net_kill(net, 0);
    store_memory_delete(net->peers[0].memory);
    net->peers[0].memory = store_memory_new(1u << 30);
    net_boot(net, 0);
    net_run(net, 20000);
    is_whole(net);
    assert_int_equal(pages(net, 0).live, pages(net, 1).live);
    net_delete(net);
}

TEST(test_who_deletes_the_key_deletes_them)
{
    struct net *net = filled(3);
    struct op op = strong_op(OP_DELETE, NULL);

    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    net_run(net, 1000);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(pages(net, peer).live, 0);
    net_delete(net);
}

/* What lies in the row is all of a value that people read. */
TEST(test_a_reader_gets_all)
{
    struct net *net = filled(3);
    struct op op = strong_op(OP_GET, NULL);
    struct reader in;

    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        in = reader_over(slice_of(net->reply.bodies[0], sizeof(net->reply.bodies[0])));
        assert_int_equal(read_u8(&in), 1);
        assert_in_range(read_u32(&in), ITEMS * ITEM_SIZE, 2 * ITEMS * ITEM_SIZE);
    }
    net_delete(net);
}

/* Rows of a scan, all or only the pages. */
static size_t keep_rows(struct net *net, bool has_value)
{
    struct op op = {.kind = OP_SCAN, .is_onward = true, .ns = slice_text(LOCKS)};
    struct writer out = writer_over(archive, sizeof(archive));
    struct reader in;
    struct row row;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_false(net->reply.is_truncated);
    in = reader_over(slice_of(net->packed, net->packed_size));
    while (row_read(&in, &row) == STATUS_OK)
        if (has_value || row.name.size > 1)
            row_write(&out, &row);
    assert_false(out.is_full);
    return out.size;
}

static struct net *restored(bool has_value)
{
    struct net *net = filled(3);
    struct op op = {.kind = OP_RESTORE, .body = slice_of(archive, keep_rows(net, has_value))};

    net_delete(net);
    net = strong_net(5);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    return net;
}

TEST(test_a_backup_has_them)
{
    struct net *net = restored(true);

    is_whole(net);
    net_delete(net);
}

/* Their deletion is known still, and they were made hours ago: they stay all the same. */
TEST(test_they_come_back_before_their_value)
{
    struct net *net = filled(3);
    size_t whole = keep_rows(net, true);
    struct op op = {.kind = OP_RESTORE, .body = slice_of(archive, whole)};
    unsigned live = pages(net, 0).live;

    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->wall_ahead_ms[i] = 7200000u;
    net_run(net, 10000);
    assert_int_equal(pages(net, 0).live, 0);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].node->config.scrub_period_s = 1;
        node_scrub_start(net->peers[i].node);
        gc_on(net, i);
    }
    net_run(net, 20000);
    assert_int_equal(pages(net, 0).live, live);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    is_whole(net);
    net_delete(net);
}

/* Their value was never written: after a while scrubbing finds them. */
TEST(test_those_that_nobody_names_go)
{
    struct net *net = restored(false);
    unsigned live[2] = {0, 0};

    for (unsigned turn = 0; turn < 2; turn++) {
        for (unsigned i = 0; i < 5; i++) {
            net->wall_ahead_ms[i] = turn * 7200000u;
            net->peers[i].node->config.scrub_period_s = 1;
            node_scrub_start(net->peers[i].node);
        }
        net_run(net, 10000);
        for (unsigned i = 0; i < 5; i++)
            live[turn] += pages(net, i).live;
    }
    assert_in_range(live[0], 6, 60);
    assert_int_equal(live[1], 0);
    net_delete(net);
}

/* The same of a value that is in use: they stay. */
TEST(test_those_that_are_named_stay)
{
    struct net *net = filled(3);
    unsigned live = pages(net, 0).live;

    for (unsigned i = 0; i < 3; i++) {
        net->wall_ahead_ms[i] = 7200000u;
        net->peers[i].node->config.scrub_period_s = 1;
        node_scrub_start(net->peers[i].node);
    }
    net_run(net, 10000);
    assert_int_equal(pages(net, 0).live, live);
    is_whole(net);
    net_delete(net);
}

/* A read needs a Paxos round while a change has not reached all replicas, or when the value has
 * expired. The scrubber's read is no exception. */
TEST(test_the_scrubber_reads_a_list_that_needs_a_round)
{
    struct net *net = filled(3);

    assert_memory_equal(list_do(net, 0, "expire", "60", ""), ":1", 2);
    for (unsigned i = 0; i < 3; i++) {
        net->wall_ahead_ms[i] = 7200000u;
        net->peers[i].node->config.scrub_period_s = 1;
        node_scrub_start(net->peers[i].node);
    }
    net_run(net, 10000);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(pages(net, peer).live, 0);
    net_delete(net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_items_stay_in_order),
        cmocka_unit_test(test_pages_on_the_disk_are_read_first),
        cmocka_unit_test(test_a_lost_disk),
        cmocka_unit_test(test_who_deletes_the_key_deletes_them),
        cmocka_unit_test(test_a_reader_gets_all),
        cmocka_unit_test(test_a_backup_has_them),
        cmocka_unit_test(test_they_come_back_before_their_value),
        cmocka_unit_test(test_those_that_nobody_names_go),
        cmocka_unit_test(test_those_that_are_named_stay),
        cmocka_unit_test(test_the_scrubber_reads_a_list_that_needs_a_round),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
