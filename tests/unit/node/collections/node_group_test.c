/* node_group_test.c: requests that are work on many rows: sets and maps are changed, read in pages
 * and deleted. */
#include "group_net.h"
#include "room.h"

static void list_member(struct list_of *list, const char *member, enum value_type type)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "\3%s", member);
    list_add(list, path, strlen(path), type, SLICE_NONE);
}

static const struct net_reply *one(struct net *net, unsigned index, const char *member,
                                   enum value_type type)
{
    struct list_of list;

    list_start(&list);
    list_member(&list, member, type);
    return update(net, index, "s", &list, SLICE_NONE);
}

static void fill(struct net *net, unsigned from, unsigned count)
{
    struct list_of list;

    list_start(&list);
    for (unsigned i = from; i < from + count; i++) {
        char member[8];

        (void)snprintf(member, sizeof(member), "m%03u", i);
        list_member(&list, member, TYPE_VALUE);
    }
    assert_int_equal(update(net, from % 3, "s", &list, SLICE_NONE)->status, STATUS_OK);
    assert_true(net->reply.acks >= (net->replicas > 1 ? 2 : 1));
}

TEST(test_many_members_at_once)
{
    struct net *net = net_formed(3, 3);

    fill(net, 0, 50);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(page(net, i, "s", 0, SLICE_NONE)->status, STATUS_OK);
        assert_int_equal(net->reply.types, 1u << TYPE_SET);
        assert_int_equal(net->reply.elements, 50);
        assert_false(net->reply.is_truncated);
        assert_string_equal(net->reply.paths[49], "\3m049");
    }
    assert_int_equal(net_value(net, 0, "s")->values, 1); /* one head */
    net_delete(net);
}

/* Only the root reaches one owner. The member will never appear, so nothing may be promised. */
TEST(test_a_write_that_stops_early_is_not_called_stored)
{
    struct net *net = net_formed(3, 3);

    net->peers[1].is_full = net->peers[2].is_full = true;
    assert_int_not_equal(one(net, 0, "a", TYPE_VALUE)->status, STATUS_OK);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
    net_delete(net);
}

TEST(test_pages_follow_each_other)
{
    struct net *net = net_formed(3, 1);
    struct slice after = SLICE_NONE;
    char last[32];
    unsigned seen = 0, pages = 0;

    fill(net, 0, 40);
    for (unsigned i = 0; i < 40; i += 3) { /* gaps of tombstones */
        char member[8];

        (void)snprintf(member, sizeof(member), "m%03u", i);
        assert_int_equal(one(net, i % 3, member, TYPE_TOMBSTONE)->status, STATUS_OK);
    }
    do {
        assert_int_equal(page(net, pages % 3, "s", 7, after)->status, STATUS_OK);
        assert_true(net->reply.elements <= 7);
        for (unsigned i = 0; i < net->reply.elements; i++) {
            char member[8];

            seen += seen % 3 == 0; /* every third is gone */
            (void)snprintf(member, sizeof(member), "\3m%03u", seen++);
            assert_string_equal(net->reply.paths[i], member);
        }
        memcpy(last, net->reply.paths[net->reply.elements - 1], sizeof(last));
        after = slice_text(last);
        pages++;
    } while (net->reply.is_truncated);
    assert_int_equal(seen, 39);
    assert_int_equal(pages, 4); /* 26 members, 7 a page */
    net_delete(net);
}

TEST(test_a_context_limits_a_removal)
{
    struct net *net = net_formed(3, 3);
    char token[CONTEXT_SIZE_MAX];
    struct slice context = {(const uint8_t *)token, 0};
    struct list_of list;

    fill(net, 0, 3);
    assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->elements, 3);
    memcpy(token, net->reply.context, net->reply.context_size);
    context.size = net->reply.context_size;
    assert_true(context.size > 0);
    net_run(net, 5);
    assert_int_equal(one(net, 2, "m001", TYPE_VALUE)->status, STATUS_OK); /* added again */
    list_start(&list);
    list_member(&list, "m000", TYPE_TOMBSTONE);
    list_member(&list, "m001", TYPE_TOMBSTONE);
    assert_int_equal(update(net, 0, "s", &list, context)->status, STATUS_OK);
    assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->elements, 2);
    assert_string_equal(net->reply.paths[0], "\3m001");
    net_delete(net);
}

TEST(test_a_delete_keeps_the_root_of_a_member_that_its_context_spares)
{
    struct net *net = net_formed(3, 3);
    struct op drop = net_op(OP_DELETE, "s", NULL), root = net_op(OP_GET, "s", NULL);
    char token[CONTEXT_SIZE_MAX];
    uint64_t etag;

    fill(net, 0, 3);
    for (unsigned left = 2; left-- > 0;) {
        assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->status, STATUS_OK);
        memcpy(token, net->reply.context, net->reply.context_size);
        drop.kv.context = slice_of(token, net->reply.context_size);
        net_run(net, 5);
        if (left > 0)
            assert_int_equal(one(net, 2, "late", TYPE_VALUE)->status, STATUS_OK);
        etag = net_do(net, 0, &root)->etag;
        assert_int_equal(net_do(net, 0, &drop)->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &root)->status, left ? STATUS_OK : STATUS_MISSING);
        assert_true(left == 0 || (etag != 0 && net->reply.etag == etag));
        assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->elements, left);
    }
    net_delete(net);
}

/* Members added and removed on two sides: an add the other side did not see survives. */
TEST(test_a_concurrent_add_wins)
{
    struct net *net = net_formed(3, 3);
    struct op op;
    struct list_of list;

    fill(net, 0, 2);
    for (unsigned i = 0; i < 2; i++)
        net->cut[i][2] = net->cut[2][i] = true;
    list_start(&list);
    list_member(&list, "m000", TYPE_VALUE);
    op = net_op(OP_UPDATE, "s", NULL);
    op.kv.is_multi_row = true;
    op.consistency = CONSISTENCY_ONE;
    op.kv.body = writer_done(&list.out);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(one(net, 0, "m000", TYPE_TOMBSTONE)->status, STATUS_OK);
    assert_int_equal(one(net, 1, "m001", TYPE_TOMBSTONE)->status, STATUS_OK);
    for (unsigned i = 0; i < 2; i++)
        net->cut[i][2] = net->cut[2][i] = false;
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(page(net, i, "s", 0, SLICE_NONE)->elements, 1);
        assert_string_equal(net->reply.paths[0], "\3m000");
    }
    net_delete(net);
}

TEST(test_delete_takes_all_of_it)
{
    struct net *net = net_formed(3, 3);
    struct op drop = net_op(OP_DELETE, "s", NULL);

    fill(net, 0, 45);
    assert_int_equal(net_do(net, 1, &drop)->status, STATUS_OK); /* as /v1/kv asks */
    assert_int_equal(page(net, 0, "s", 0, SLICE_NONE)->status, STATUS_MISSING);
    assert_int_equal(net->reply.elements, 0);
    assert_int_equal(net_put(net, 2, "s", "a plain value now")->status, STATUS_OK);
    drop.kv.is_multi_row = true;
    assert_int_equal(net_do(net, 0, &drop)->status, STATUS_OK);
    fill(net, 3, 5);
    assert_int_equal(page(net, 0, "s", 0, SLICE_NONE)->elements, 5);
    assert_int_equal(net_do(net, 2, &drop)->status, STATUS_OK); /* as /v1/crdt asks */
    assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->status, STATUS_MISSING);
    net_delete(net);
}

/* A removal that failed half way has left its tombstone here and there. A repeat finds nothing to
 * remove, and is acknowledged when a quorum holds that: of a member, of all rows of a field, of the
 * whole. */
TEST(test_D4_a_repeated_removal_is_as_durable_as_the_first)
{
    struct net *net = net_formed(3, 3);
    struct op drop = net_op(OP_DELETE, "s", NULL);
    struct list_of list;

    fill(net, 0, 5);
    list_start(&list);
    list_add(&list, "\4tags\0\3red", 10, TYPE_VALUE, SLICE_NONE);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    net_run(net, 100);
    list_start(&list);
    list_add(&list, "\4tags\0", 6, TYPE_TOMBSTONE, SLICE_NONE);
    drop.kv.is_multi_row = true;
    net->peers[1].is_held = net->peers[2].is_held = true;
    for (unsigned tries = 0; tries < 3; tries++) {
        assert_int_equal(one(net, 0, "m001", TYPE_TOMBSTONE)->status, STATUS_DEADLINE);
        assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_DEADLINE);
        assert_int_equal(net_do(net, 0, &drop)->status, STATUS_DEADLINE);
    }
    net->peers[2].is_held = false;
    assert_int_equal(one(net, 0, "m001", TYPE_TOMBSTONE)->status, STATUS_OK);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &drop)->status, STATUS_OK);
    net->peers[1].is_held = false;
    assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->status, STATUS_MISSING);
    assert_int_equal(page(net, 1, "m", 0, SLICE_NONE)->elements, 0);
    net_delete(net);
}

/* What a client was shown may have passed by the owner it asks to remove it. */
TEST(test_D8_a_removal_finds_what_its_owner_lacks)
{
    struct net *net = net_formed(3, 3);
    char token[CONTEXT_SIZE_MAX];
    struct slice context = {(const uint8_t *)token, 0};
    struct op look = net_op(OP_GET, "", NULL);
    struct list_of list;

    fill(net, 0, 1);
    for (unsigned i = 0; i < 2; i++)
        net->cut[i][2] = net->cut[2][i] = true;
    assert_int_equal(one(net, 0, "m009", TYPE_VALUE)->status, STATUS_OK);
    assert_int_equal(page(net, 1, "s", 0, SLICE_NONE)->elements, 2);
    memcpy(token, net->reply.context, net->reply.context_size);
    context.size = net->reply.context_size;
    for (unsigned i = 0; i < 2; i++)
        net->cut[i][2] = net->cut[2][i] = false;
    look.key = slice_of("s\0\3m009", 7);
    look.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &look)->status, STATUS_MISSING);
    list_start(&list);
    list_member(&list, "m009", TYPE_TOMBSTONE);
    assert_int_equal(update(net, 2, "s", &list, context)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(page(net, i, "s", 0, SLICE_NONE)->elements, 1);
    net_delete(net);
}

/* Whoever looks whether anything is left must not walk through all that is gone row by row. */
TEST(test_pages_grow_over_what_is_gone)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    instant asked;

    fill(net, 0, 300);
    list_start(&list);
    for (unsigned i = 0; i < 300; i++) {
        char member[8];

        (void)snprintf(member, sizeof(member), "m%03u", i);
        list_member(&list, member, TYPE_TOMBSTONE);
    }
    assert_int_equal(update(net, 0, "s", &list, SLICE_NONE)->status, STATUS_OK);
    fill(net, 300, 1);
    asked = net->now;
    assert_int_equal(page(net, 1, "s", 1, SLICE_NONE)->elements, 1);
    assert_true(net->now - asked < INSTANT_MS(60)); /* a page of two rows takes 2 ms */
    net_delete(net);
}

/* As many clients as there may be read a set at once: each waits for its turn. */
TEST(test_more_readers_than_groups)
{
    uint32_t usual = net_operations_max, told;
    struct op op = net_op(OP_COLLECTION, "s", NULL);
    struct net *net;
    ticket asked = 0;

    net_operations_max = 16 * NODE_GROUPS_MAX;
    net = net_formed(3, 3);
    net_operations_max = usual;
    fill(net, 0, 5);
    for (unsigned i = 0; i < 5 * NODE_GROUPS_MAX; i++)
        asked = net_ask(net, 0, &op);
    for (unsigned ms = 0; ms < 2000 && net->reply.ticket != asked; ms++)
        net_run(net, 1);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(net->reply.elements, 5);
    net_kill(net, 1);
    net_kill(net, 2); /* nobody answers any more: those that wait are told so in time */
    told = net->peers[0].replies + 5 * NODE_GROUPS_MAX;
    for (unsigned i = 0; i < 5 * NODE_GROUPS_MAX; i++)
        (void)net_ask(net, 0, &op);
    for (unsigned ms = 0; ms < 20000 && net->peers[0].replies < told; ms++)
        net_run(net, 1);
    assert_int_equal(net->peers[0].replies, told);
    assert_true(net->reply.status == STATUS_DEADLINE || net->reply.status == STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_another_type_stops_the_whole)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(net_put(net, 0, "s", "v")->status, STATUS_OK);
    assert_int_equal(one(net, 1, "m", TYPE_VALUE)->status, STATUS_TYPE);
    assert_int_equal(net->reply.types, 1u << TYPE_VALUE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    net_delete(net);
}

TEST(test_without_a_quorum_nothing_is_promised)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;

    fill(net, 0, 5);
    net_kill(net, 1);
    net_kill(net, 2);
    net_run(net, 15000);
    list_start(&list);
    for (unsigned i = 0; i < 40; i++)
        list_member(&list, "again", TYPE_VALUE);
    assert_int_equal(update(net, 0, "s", &list, SLICE_NONE)->status, STATUS_UNREACHABLE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    assert_int_equal(page(net, 0, "s", 0, SLICE_NONE)->status, STATUS_UNREACHABLE);
    assert_int_equal(net->reply.elements, 0);
    net_delete(net);
}

TEST(test_a_map_holds_children)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    struct op op = net_op(OP_COLLECTION, "m", NULL);
    uint64_t before;

    for (unsigned i = 0; i < 2; i++) {
        list_start(&list);
        list_add(&list, PATH("\4visits\0\5"), TYPE_COUNTER, slice_of("\0\0\0\0\0\0\0\1", 8));
        list_add(&list, PATH("\4tags\0\3red"), TYPE_VALUE, SLICE_NONE);
        list_add(&list, PATH("\4deep\0\4in\0\6"), TYPE_FLAG, slice_of("\1", 1));
        assert_int_equal(update(net, i, "m", &list, SLICE_NONE)->status, STATUS_OK);
    }
    assert_int_equal(page(net, 2, "m", 0, SLICE_NONE)->elements, 3);
    assert_int_equal(net->reply.types, 1u << TYPE_MAP);
    assert_memory_equal(net->reply.paths[0], "\4deep\0\4in\0\6", 11);
    assert_memory_equal(net->reply.paths[2], "\4visits\0\5", 9);
    assert_int_equal(net->reply.numbers[2], 2);
    op.collection.prefix = slice_of("\4tags\0", 6);
    before = net->rows_wanted;
    assert_int_equal(net_do(net, 0, &op)->elements, 1); /* one field */
    assert_in_range(net->rows_wanted - before, 1, 10);  /* and not all that lie behind it */
    /* A field goes with all its rows; others stay. */
    list_start(&list);
    list_add(&list, PATH("\4tags\0"), TYPE_TOMBSTONE, SLICE_NONE);
    list_add(&list, PATH("\4visits\0\5"), TYPE_COUNTER, slice_of("\0\0\0\0\0\0\0\1", 8));
    list_add(&list, PATH("\4deep\0"), TYPE_TOMBSTONE, SLICE_NONE);
    assert_int_equal(update(net, 1, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(page(net, 0, "m", 0, SLICE_NONE)->elements, 1);
    assert_int_equal(net->reply.numbers[0], 3);
    net_delete(net);
}

/* A retry of many changes counts each once; records beside the key are no elements. */
TEST(test_a_retry_counts_once)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    struct op op = net_op(OP_UPDATE, "m", NULL), drop = net_op(OP_DELETE, "m", NULL);

    list_start(&list);
    list_add(&list, PATH("\4a\0\5"), TYPE_COUNTER, slice_of("\0\0\0\0\0\0\0\1", 8));
    list_add(&list, PATH("\4b\0\5"), TYPE_COUNTER, slice_of("\0\0\0\0\0\0\0\1", 8));
    op.kv.is_multi_row = true;
    op.kv.body = writer_done(&list.out);
    op.idempotency = slice_text("once");
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_int_equal(page(net, i, "m", 0, SLICE_NONE)->elements, 2);
        assert_int_equal(net->reply.numbers[0], 1);
        assert_int_equal(net->reply.numbers[1], 1);
    }
    drop.kv.is_multi_row = true;
    assert_int_equal(net_do(net, 0, &drop)->status, STATUS_OK);
    assert_int_equal(page(net, 1, "m", 0, SLICE_NONE)->status, STATUS_MISSING);
    assert_int_equal(net->reply.elements, 0);
    net_delete(net);
}

TEST(test_the_new_value_comes_with_the_answer)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    struct op op = net_op(OP_UPDATE, "s", NULL);

    fill(net, 0, 3);
    list_start(&list);
    list_member(&list, "m001", TYPE_TOMBSTONE);
    op.kv.is_multi_row = op.kv.returns_value = true;
    op.kv.body = writer_done(&list.out);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.elements, 2);
    net_delete(net);
}

/* The settings are written without the check for keys, as if the set had arrived just after it. */
TEST(test_a_set_in_a_namespace_that_became_strong_can_be_deleted)
{
    const struct space_settings strong = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    struct op del = net_op(OP_DELETE, "s", NULL);

    fill(net, 0, 5);
    node->fx = &net->fx;
    assert_int_equal(node_space_write(node, del.ns, &strong, false), STATUS_OK);
    node->fx = NULL;
    net_run(net, 5000);
    assert_true(node_space_is_strong(net->peers[1].node, del.ns, del.key));
    assert_int_equal(net_do(net, 1, &del)->status, STATUS_OK);
    assert_int_equal(page(net, 2, "s", 0, SLICE_NONE)->status, STATUS_MISSING);
    net_delete(net);
}
