/* node_fence_test.c: an abandoned attempt of a forwarded write undoes no later write, although its
 * coordinator cannot detect that it is late. */
#include "gc_net.h"

#define FROZEN_MS 1500u /* an attempt gets 667 ms */

/* Returns a peer that holds no replica of "k", and lists the others. */
static unsigned fence_entry(struct net *net, unsigned *owners)
{
    struct node_id ids[REPLICAS_MAX];
    unsigned count = node_owners(net->peers[0].node, gc_partition(net, "k"), ids);
    unsigned entry = 0, found = 0;

    for (unsigned i = 0; i < net->count; i++) {
        bool is_owner = false;

        for (unsigned k = 0; k < count; k++)
            is_owner |= id_equal(&ids[k], node_self(net->peers[i].node));
        if (is_owner)
            owners[found++] = i;
        else
            entry = i;
    }
    return entry;
}

static struct node_task *fence_forwarded(struct net *net, unsigned entry)
{
    pool_each (struct node_task, task, &net->peers[entry].node->tasks)
        if (task->id != 0 && task->step == STEP_AWAY)
            return task;
    fail();
    return NULL;
}

/* Freezes the first coordinator of a write with its clocks, and waits for the failover. */
static struct net_peer *fence_fail_over(struct net *net, unsigned entry, const struct op *op)
{
    ticket given = net_ask(net, entry, op);
    struct net_peer *frozen = net->peers;

    while (frozen->node->self != fence_forwarded(net, entry)->away.to)
        frozen++;
    frozen->sleeps_until = net->now + INSTANT_MS(FROZEN_MS);
    frozen->frozen_us += INSTANT_MS(FROZEN_MS);
    while (net->reply.ticket != given)
        net_run(net, 1);
    assert_int_equal(net->reply.status, STATUS_OK);
    return frozen;
}

static void fence_expect(struct net *net, unsigned entry, const char *body)
{
    struct op get = net_op(OP_GET, "k", NULL);

    get.kv.has_siblings = true;
    assert_int_equal(net_do(net, entry, &get)->status, body ? STATUS_OK : STATUS_MISSING);
    if (body) {
        assert_string_equal(net->reply.bodies[0], body);
        assert_true(net->reply.values == 1 || net->reply.bodies[1][0] == 0);
    }
}

/* The write `older` fails over, and `newer` follows it. NULL is a delete. */
static void fence_check(const char *older, const char *newer)
{
    struct net *net = gc_formed(4);
    unsigned owners[3], entry = fence_entry(net, owners);
    struct op first = net_op(older ? OP_PUT : OP_DELETE, "k", older);
    struct op second = net_op(newer ? OP_PUT : OP_DELETE, "k", newer);
    struct net_peer *frozen;

    assert_int_equal(net_put(net, entry, "k", "before")->status, STATUS_OK);
    net_run(net, 100);
    frozen = fence_fail_over(net, entry, &first);
    assert_int_equal(net_do(net, owners[owners[0] == frozen->index], &second)->status, STATUS_OK);
    while (net->now < frozen->sleeps_until + INSTANT_MS(100))
        fence_expect(net, entry, newer);
    net_run(net, 5000);
    for (unsigned i = 0; i < net->count; i++)
        fence_expect(net, i, newer);
    assert_int_equal(net_metric(net, frozen->index, METRIC_FORWARDED_LATE), 0);
    net_delete(net);
}

TEST(test_D11_a_frozen_put_does_not_replace_a_later_put)
{
    fence_check("older", "newer");
}

TEST(test_D4_a_frozen_put_does_not_undo_a_later_delete)
{
    fence_check("older", NULL);
}

TEST(test_D11_a_frozen_delete_does_not_remove_a_later_put)
{
    fence_check(NULL, "newer");
}

/* The first coordinator stores its value, and stalls before any other replica receives it. Returns
 * that coordinator. */
static unsigned fence_store_twice(struct net *net, unsigned entry, const struct op *op)
{
    ticket given = net_ask(net, entry, op);
    unsigned first = 0;

    while (gc_id(net, first) != fence_forwarded(net, entry)->away.to)
        first++;
    for (unsigned i = 0; i < net->count; i++)
        net->cut[first][i] = i != first;
    net_run(net, 2);
    net->peers[first].sleeps_until = net->now + INSTANT_MS(FROZEN_MS);
    while (net->reply.ticket != given)
        net_run(net, 1);
    assert_int_equal(net->reply.status, STATUS_OK);
    return first;
}

static void fence_heal(struct net *net)
{
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 10000);
}

TEST(test_D4_a_failover_replaces_the_value_of_its_first_attempt)
{
    for (int has_context = 0; has_context < 2; has_context++) {
        struct net *net = gc_formed(4);
        unsigned owners[3], entry = fence_entry(net, owners), first;
        const struct net_reply before = *net_put(net, entry, "k", "before");
        struct op put = net_op(OP_PUT, "k", "older");

        net_run(net, 100);
        put.kv.context = slice_of(before.context, has_context ? before.context_size : 0);
        first = fence_store_twice(net, entry, &put);
        gc_delete(net, entry, "k");
        fence_heal(net);
        fence_expect(net, first, NULL);
        net_delete(net);
    }
}

TEST(test_D4_a_set_member_that_was_added_twice_is_removed_once)
{
    static const uint8_t member[] = {'k', 0, TYPE_SET, 'm'};
    struct net *net = gc_formed(4);
    unsigned owners[3], entry = fence_entry(net, owners), first;
    struct op op = net_op(OP_UPDATE, "", NULL);

    op.key = slice_of(member, sizeof member);
    op.kv.update = UPDATE_ADD;
    op.consistency = CONSISTENCY_ONE; /* so that the root is checked without a round trip */
    assert_int_equal(net_do(net, entry, &op)->status, STATUS_OK);
    net_run(net, 100);
    first = fence_store_twice(net, entry, &op);
    op.kv.update = UPDATE_REMOVE;
    op.consistency = CONSISTENCY_QUORUM;
    assert_int_equal(net_do(net, entry, &op)->status, STATUS_OK);
    fence_heal(net);
    op = net_op(OP_GET, "", NULL);
    op.key = slice_of(member, sizeof member);
    assert_int_equal(net_do(net, first, &op)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_failover_keeps_a_sibling_that_the_same_peer_has_forwarded)
{
    struct net *net = gc_formed(4);
    unsigned owners[3], entry = fence_entry(net, owners), first;
    const struct net_reply before = *net_put(net, entry, "k", "before");
    struct op put = net_op(OP_PUT, "k", "second"), get = net_op(OP_GET, "k", NULL);

    assert_int_equal(net_put(net, entry, "k", "first")->status, STATUS_OK);
    net_run(net, 100);
    put.kv.context = slice_of(before.context, before.context_size);
    first = fence_store_twice(net, entry, &put);
    fence_heal(net);
    get.kv.has_siblings = true;
    assert_int_equal(net_do(net, first, &get)->values, 2);
    net_delete(net);
}

/* A limit that is too low costs a round trip, and nothing else. */
TEST(test_writes_replace_each_other_whatever_the_clocks_show)
{
    struct net *net = gc_formed(4);
    unsigned owners[3], entry = fence_entry(net, owners);
    char body[8];

    for (unsigned i = 0; i < 12; i++) {
        net->peers[owners[i % 3]].node->clock.last += crdt_stamp_of(i < 6 ? 5000 : 50000);
        (void)snprintf(body, sizeof(body), "v%u", i);
        assert_int_equal(net_put(net, owners[i % 3], "k", "ahead")->status, STATUS_OK);
        assert_int_equal(net_put(net, entry, "k", body)->status, STATUS_OK);
        fence_expect(net, entry, body);
    }
    assert_true(net_metric(net, entry, METRIC_FORWARDED) > 24);
    net_delete(net);
}

TEST(test_concurrent_writes_are_forwarded_once)
{
    struct net *net = gc_formed(4);
    unsigned owners[3], entry = fence_entry(net, owners);
    struct op put = net_op(OP_PUT, "k", "v");

    for (unsigned i = 0; i < 20; i++) {
        (void)net_ask(net, entry, &put);
        (void)net_ask(net, owners[i % 3], &put);
        net_run(net, 1);
    }
    net_run(net, 1000);
    assert_int_equal(net_metric(net, entry, METRIC_FORWARDED), 20);
    fence_expect(net, entry, "v");
    net_delete(net);
}

/* Two of five replicas lack a fence that is ahead of their clocks. */
TEST(test_a_write_below_a_fence_is_not_acknowledged_by_five_replicas)
{
    struct net *net = net_formed(5, 5);
    struct crdt_object *row = &net->peers[0].node->object_c;
    struct message put = {.kind = MESSAGE_PUT_OBJ};
    uint8_t bytes[64];
    struct writer out = writer_over(bytes, sizeof(bytes));

    net_run(net, 2000);
    crdt_object_clear(row);
    assert_int_equal(
        crdt_object_raise_fence(row, node_stamp(net->peers[0].node) + crdt_stamp_of(5000)),
        STATUS_OK);
    assert_int_equal(crdt_object_encode(row, &out), STATUS_OK);
    put.put_obj = (struct message_put_obj){.layout = place_layout(net->peers[0].node->place),
                                           .ns = slice_text("n"),
                                           .key = slice_text("k"),
                                           .object = writer_done(&out)};
    for (unsigned i = 2; i < 5; i++)
        gc_hand(net, i, 0, &put);
    assert_int_equal(net_put(net, 0, "k", "v")->outcome, OUTCOME_UNKNOWN);
    net_run(net, 5000);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_delete(net);
}
