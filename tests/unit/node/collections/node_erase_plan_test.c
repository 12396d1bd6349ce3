/* node_erase_plan_test.c: a deletion job removes what was acknowledged before its request, and
 * nothing that is written after its reply. The job's peer is peer 1. */
#include "group_net.h"

#define FILLERS 600   /* keys that the job deletes before it reaches those of a test */
#define MEMBERS 4000u /* more than a request can remove in 30 ms */
#define YEAR_MS (365 * 86400000ull)

static struct net *cluster_of(enum conflict_policy conflict)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_SPACE_PUT, "", NULL);
    char key[16];

    op.space =
        (struct op_space){.settings = {.set = SPACE_CONFLICT, .conflict = (uint8_t)conflict}};
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    for (unsigned i = 0; i < FILLERS; i++) {
        (void)snprintf(key, sizeof(key), "a%03u", i);
        assert_int_equal(net_put(net, i % 3, key, "v")->status, STATUS_OK);
    }
    return net;
}

static void put(struct net *net, unsigned peer, const char *key, const char *body)
{
    assert_int_equal(net_put(net, peer, key, body)->status, STATUS_OK);
}

static void count(struct net *net, unsigned peer, struct slice row, uint8_t amount)
{
    struct op op = net_op(OP_UPDATE, "", NULL);
    const uint8_t body[8] = {[7] = amount};

    op.key = row;
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(body, sizeof(body));
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

static void add(struct net *net, unsigned peer, struct slice row)
{
    struct op op = net_op(OP_UPDATE, "", NULL);

    op.key = row;
    op.kv.update = UPDATE_ADD;
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

static struct result_job order(struct net *net, enum job_order what)
{
    struct op op = {.kind = OP_JOBS, .jobs = {.peer = slice_text("peer-1"), .order = what}};

    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    for (uint32_t i = 0; i < net->reply.job_count; i++)
        if (net->reply.jobs[i].kind == JOB_DELETE)
            return net->reply.jobs[i];
    ensure_unreachable();
}

static void start_paused(struct net *net, const struct op *op)
{
    assert_int_equal(net_do(net, 1, op)->status, STATUS_OK);
    assert_int_equal(net->reply.job_count, 1);
    assert_int_equal(order(net, JOB_DELETION_PAUSES).state, JOB_PAUSED);
}

static void erase_paused(struct net *net)
{
    struct op op = net_op(OP_ERASE, "", NULL);

    start_paused(net, &op);
}

static void finish(struct net *net)
{
    (void)order(net, JOB_DELETION_RUNS);
    net_run(net, 20000);
    assert_int_equal(order(net, JOB_NO_ORDER).state, JOB_DONE);
}

static uint32_t keys_left(struct net *net)
{
    struct op op = net_op(OP_LIST, "", NULL);

    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    return net->reply.items;
}

static void expect_new(struct net *net, const char *key)
{
    assert_int_equal(net_value(net, 2, key)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "new");
    assert_int_equal(net->reply.values, 1);
}

TEST(test_later_writes_survive_under_every_conflict_policy)
{
    for (enum conflict_policy conflict = CONFLICT_SIBLINGS; conflict <= CONFLICT_STRONG;
         conflict++) {
        struct net *net = cluster_of(conflict);
        struct op remove = net_op(OP_DELETE, "recreated", NULL);

        put(net, 0, "replaced", "old");
        put(net, 0, "recreated", "old");
        count(net, 0, slice_text("hits"), 100);
        erase_paused(net);
        assert_int_equal(net_do(net, 0, &remove)->status, STATUS_OK);
        net_run(net, 200000); /* the tombstone is collected */
        put(net, 0, "created", "new");
        put(net, 1, "replaced", "new");
        put(net, 2, "recreated", "new");
        count(net, 0, slice_text("hits"), 1);
        finish(net);
        assert_int_equal(order(net, JOB_NO_ORDER).done, FILLERS + 1);
        assert_int_equal(keys_left(net), 4);
        expect_new(net, "created");
        expect_new(net, "replaced");
        expect_new(net, "recreated");
        assert_int_equal(page(net, 2, "hits", 0, SLICE_NONE)->number, 1);
        net_delete(net);
    }
}

TEST(test_a_set_keeps_only_its_later_members)
{
    struct net *net = cluster_of(CONFLICT_SIBLINGS);

    add(net, 0, slice_of(PATH("set\0\3again")));
    add(net, 0, slice_of(PATH("set\0\3old")));
    erase_paused(net);
    add(net, 2, slice_of(PATH("set\0\3again")));
    finish(net);
    assert_int_equal(page(net, 0, "set", 0, SLICE_NONE)->elements, 1);
    assert_string_equal(net->reply.paths[0], "\3again");
    net_delete(net);
}

/* The old values have later timestamps than the new ones. */
TEST(test_wrong_clocks_and_restarts_do_not_matter)
{
    for (enum conflict_policy conflict = CONFLICT_SIBLINGS; conflict <= CONFLICT_STRONG;
         conflict++) {
        struct net *net = cluster_of(conflict);

        net->wall_ahead_ms[0] = YEAR_MS;
        put(net, 0, "future", "old");
        put(net, 0, "replaced", "old");
        net->wall_ahead_ms[0] = 0;
        net_run(net, 10000);
        erase_paused(net);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 10000);
        put(net, 0, "replaced", "new");
        put(net, 2, "created", "new");
        finish(net);
        assert_int_equal(keys_left(net), 2);
        expect_new(net, "replaced");
        expect_new(net, "created");
        net_delete(net);
    }
}

/* The job's coordinator has only the old value, and writes a tombstone after the new one. */
TEST(test_a_write_that_the_job_cannot_see_survives)
{
    for (enum conflict_policy conflict = CONFLICT_SIBLINGS; conflict <= CONFLICT_LWW; conflict++) {
        struct net *net = cluster_of(conflict);
        struct op write = net_op(OP_PUT, "replaced", "new");

        put(net, 0, "replaced", "old");
        erase_paused(net);
        net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
        write.consistency = CONSISTENCY_ONE;
        assert_int_equal(net_do(net, 0, &write)->status, STATUS_OK);
        net_run(net, 20000);
        finish(net);
        memset(net->cut, 0, sizeof(net->cut));
        net_run(net, 120000);
        assert_int_equal(keys_left(net), 1);
        assert_int_equal(net_value(net, 2, "replaced")->status, STATUS_OK);
        assert_string_equal(net->reply.bodies[0], "new");
        net_delete(net);
    }
}

TEST(test_a_repeated_request_deletes_what_was_written_before_it)
{
    struct net *net = cluster_of(CONFLICT_SIBLINGS);

    erase_paused(net);
    put(net, 0, "between", "old");
    erase_paused(net);
    put(net, 0, "created", "new");
    finish(net);
    assert_int_equal(keys_left(net), 1);
    expect_new(net, "created");
    net_delete(net);
}

TEST(test_a_request_is_not_accepted_without_a_quorum)
{
    struct net *net = cluster_of(CONFLICT_SIBLINGS);
    struct op op = net_op(OP_ERASE, "", NULL);

    net_kill(net, 0);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_UNREACHABLE);
    net_delete(net);
}

/* Adds rows whose paths are `type`, "m" and a number, with `tail` after it. */
static void fill(struct net *net, uint8_t type, struct slice tail)
{
    for (unsigned from = 0; from < MEMBERS; from += 500) {
        struct list_of list;

        list_start(&list);
        for (unsigned i = from; i < from + 500; i++) {
            char path[16] = {(char)type};

            (void)snprintf(path + 1, sizeof(path) - 1, "m%04u", i);
            memcpy(path + 6, tail.data, tail.size);
            list_add(&list, path, 6 + tail.size, TYPE_VALUE, SLICE_NONE);
        }
        assert_int_equal(update(net, from % 3, "big", &list, SLICE_NONE)->status, STATUS_OK);
    }
}

static void delete_paused(struct net *net, enum value_type only_type)
{
    struct op op = net_op(OP_DELETE, "big", NULL);

    op.kv.is_multi_row = true;
    op.kv.only_type = only_type;
    op.timeout_ms = 30;
    start_paused(net, &op);
}

TEST(test_a_large_set_keeps_only_its_later_members)
{
    for (enum value_type only_type = 0; only_type <= TYPE_SET; only_type += TYPE_SET) {
        struct net *net = net_formed(3, 3);

        fill(net, TYPE_SET, slice_text(""));
        net->wall_ahead_ms[0] = YEAR_MS;
        add(net, 0, slice_of(PATH("big\0\3x-future")));
        net->wall_ahead_ms[0] = 0;
        net_run(net, 10000);
        delete_paused(net, only_type);
        add(net, 0, slice_of(PATH("big\0\3m3999")));
        add(net, 2, slice_of(PATH("big\0\3new")));
        finish(net);
        assert_int_equal(page(net, 0, "big", 0, SLICE_NONE)->elements, 2);
        assert_string_equal(net->reply.paths[0], "\3m3999");
        assert_string_equal(net->reply.paths[1], "\3new");
        assert_int_equal(keys_left(net), 1);
        net_delete(net);
    }
}

TEST(test_a_counter_in_a_large_map_keeps_only_its_later_increments)
{
    struct net *net = net_formed(3, 3);
    struct slice field = slice_of(PATH("big\0\4z\0\5"));

    fill(net, TYPE_MAP, slice_of(PATH("\0\3x")));
    count(net, 0, field, 100);
    delete_paused(net, 0);
    count(net, 0, field, 1);
    finish(net);
    assert_int_equal(page(net, 2, "big", 0, SLICE_NONE)->elements, 1);
    assert_int_equal(net->reply.numbers[0], 1);
    net_delete(net);
}

TEST(test_a_value_that_has_replaced_a_large_set_survives)
{
    struct net *net = net_formed(3, 3);
    struct op remove = net_op(OP_DELETE, "big", NULL);

    fill(net, TYPE_SET, slice_text(""));
    delete_paused(net, 0);
    remove.kv.is_multi_row = true;
    remove.timeout_ms = 50000;
    assert_int_equal(net_do(net, 0, &remove)->status, STATUS_OK);
    put(net, 0, "big", "new");
    finish(net);
    expect_new(net, "big");
    net_delete(net);
}

TEST(test_keys_beyond_a_full_plan_are_deleted_before_the_reply)
{
    struct net *net = cluster_of(CONFLICT_SIBLINGS);
    struct op op = net_op(OP_ERASE, "", NULL);
    ticket asked;

    put(net, 0, "replaced", "old");
    asked = net_ask(net, 1, &op);
    net->peers[1].node->state.groups->items[0].rows.max = 100 * (34 + 4);
    for (unsigned ms = 0; net->reply.ticket != asked && ms < NET_FOREVER; ms++)
        net_run(net, 1);
    assert_int_equal(order(net, JOB_DELETION_PAUSES).done, FILLERS + 1 - 100);
    put(net, 0, "replaced", "new");
    finish(net);
    assert_int_equal(keys_left(net), 1);
    expect_new(net, "replaced");
    net_delete(net);
}

/* The tombstone has the date of the deleted value, but the history must show the real time. */
TEST(test_a_backdated_tombstone_does_not_change_the_past)
{
    struct net *net = cluster_of(CONFLICT_LWW);
    struct op history = net_op(OP_SPACE_PUT, "", NULL), read = net_op(OP_GET, "k", NULL);

    history.space = (struct op_space){.is_patch = true, .has_history = true, .history_ms = 3600000};
    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    net_run(net, 15000);
    put(net, 0, "k", "old");
    read.at = op_time_of(net_value(net, 0, "k")->modified_ms + 5000);
    net_run(net, 15000);
    erase_paused(net);
    finish(net);
    assert_int_equal(net_value(net, 2, "k")->status, STATUS_MISSING);
    assert_int_equal(net_do(net, 2, &read)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "old");
    net_delete(net);
}
