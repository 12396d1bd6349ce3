/* node_fields_test.c: fields of maps that are written with several types. */
#include "group_net.h"

#define ONE slice_of("\0\0\0\0\0\0\0\1", 8)

/* Adds a change of the field "in" of the nested map "f", or of "f" itself. */
static void list_field(struct list_of *list, bool is_nested, enum value_type type)
{
    uint8_t path[32];
    struct writer out = writer_over(path, sizeof(path));

    write_bytes(&out, "\4f\0\4in", is_nested ? 7 : 3);
    write_u8(&out, (uint8_t)type);
    if (type == TYPE_SET)
        write_u8(&out, 'm');
    if (type == TYPE_MAP)
        write_bytes(&out, PATH("z\0\5"));
    list_add(list, path, writer_done(&out).size,
             type == TYPE_SET   ? TYPE_VALUE
             : type == TYPE_MAP ? TYPE_COUNTER
                                : type,
             type == TYPE_SET    ? SLICE_NONE
             : type == TYPE_FLAG ? slice_of("\1", 1)
                                 : ONE);
}

TEST(test_a_write_that_another_type_would_hide_is_refused)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    char key[16];

    for (unsigned i = 0; i < 2 * 36; i++) {
        enum value_type first = TYPE_SET + i % 6, second = TYPE_SET + i / 6 % 6;
        bool is_nested = i >= 36;

        (void)snprintf(key, sizeof(key), "m%u", i);
        list_start(&list);
        list_field(&list, is_nested, first);
        list_add(&list, PATH("\4g\0\7"), TYPE_REGISTER, ONE); /* the next field hides nothing */
        assert_int_equal(update(net, 0, key, &list, SLICE_NONE)->status, STATUS_OK);
        list_start(&list);
        list_add(&list, PATH("\4a\0\5"), TYPE_COUNTER, ONE);
        list_field(&list, is_nested, second);
        assert_int_equal(update(net, 1, key, &list, SLICE_NONE)->status,
                         second < first ? STATUS_TYPE : STATUS_OK);
        if (second >= first)
            continue;
        assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
        assert_int_equal(page(net, 2, key, 0, SLICE_NONE)->elements, 2);
    }
    net_delete(net);
}

TEST(test_a_removal_for_redis_leaves_the_register)
{
    struct net *net = net_formed(3, 3);
    struct op removal = net_op(OP_UPDATE, "m", NULL), flag = net_op(OP_GET, "m", NULL);
    struct list_of list;

    for (unsigned i = 0; i < 2; i++) {
        list_start(&list);
        list_field(&list, false, i == 0 ? TYPE_FLAG : TYPE_REGISTER);
        assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    }
    list_start(&list);
    list_add(&list, PATH("\4f\0"), TYPE_TOMBSTONE, SLICE_NONE);
    removal.kv = (struct op_kv){
        .is_multi_row = true, .field_check = FIELD_REDIS_TYPES, .body = writer_done(&list.out)};
    assert_int_equal(net_do(net, 1, &removal)->status, STATUS_OK);
    flag.key = slice_of("m\0\4f\0\6", 6);
    assert_int_equal(net_do(net, 2, &flag)->status, STATUS_MISSING);
    assert_int_equal(page(net, 2, "m", 0, SLICE_NONE)->elements, 1);
    net_delete(net);
}

TEST(test_a_page_does_not_end_with_a_hidden_counter)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;

    list_start(&list);
    list_field(&list, false, TYPE_COUNTER);
    list_add(&list, PATH("\4g\0\5"), TYPE_COUNTER, ONE);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    list_start(&list);
    list_field(&list, false, TYPE_REGISTER);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(page(net, 1, "m", 1, SLICE_NONE)->elements, 2);
    assert_memory_equal(net->reply.paths[1], "\4f\0\7", 4);
    assert_true(net->reply.is_truncated);
    net_delete(net);
}

TEST(test_a_page_does_not_end_within_a_hidden_set)
{
    struct net *net = net_formed(3, 3);
    struct list_of list;
    char path[] = "\4f\0\3?";

    list_start(&list);
    for (path[4] = 'a'; path[4] < 'f'; path[4]++)
        list_add(&list, path, sizeof(path) - 1, TYPE_VALUE, SLICE_NONE);
    list_add(&list, PATH("\4g\0\5"), TYPE_COUNTER, ONE);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(page(net, 1, "m", 2, SLICE_NONE)->elements, 2);
    for (enum value_type type = TYPE_MAP; type <= TYPE_REGISTER; type++) {
        list_start(&list);
        list_field(&list, false, type);
        assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
        for (uint32_t limit = 1; limit <= 5; limit++) {
            assert_true(page(net, 1, "m", limit, SLICE_NONE)->is_truncated);
            assert_int_equal(net->reply.paths[net->reply.elements - 1][3], type);
        }
    }
    net_delete(net);
}

TEST(test_removed_rows_hide_nothing_and_do_not_end_the_check)
{
    struct net *net = net_formed(3, 3);
    struct list_of list, set;
    char path[] = "\4f\0\4?\0\5";

    list_start(&set);
    list_field(&set, false, TYPE_SET);
    list_start(&list);
    for (path[4] = 'a'; path[4] < 'z'; path[4]++)
        list_add(&list, path, sizeof(path) - 1, TYPE_COUNTER, ONE);
    list_add(&list, PATH("\4f\0"), TYPE_TOMBSTONE, SLICE_NONE);
    list_field(&list, false, TYPE_MAP);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(update(net, 1, "m", &set, SLICE_NONE)->status, STATUS_TYPE);
    list_start(&list);
    list_add(&list, PATH("\4f\0"), TYPE_TOMBSTONE, SLICE_NONE);
    assert_int_equal(update(net, 2, "m", &list, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(update(net, 1, "m", &set, SLICE_NONE)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_retry_succeeds_although_the_field_has_another_type_by_then)
{
    struct net *net = net_formed(3, 3);
    struct list_of counter, flag;
    struct op op = net_op(OP_UPDATE, "m", NULL), single = op;

    single.key = slice_of(PATH("m\0\4f\0\5"));
    single.kv =
        (struct op_kv){.update = UPDATE_COUNTER, .body = ONE, .field_check = FIELD_NOT_HIDDEN};
    single.idempotency = slice_text("single");
    assert_int_equal(net_do(net, 0, &single)->status, STATUS_OK);
    list_start(&counter);
    list_field(&counter, false, TYPE_COUNTER);
    list_start(&flag);
    list_field(&flag, false, TYPE_FLAG);
    op.kv.is_multi_row = true;
    op.kv.body = writer_done(&counter.out);
    op.idempotency = slice_text("once");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(update(net, 1, "m", &flag, SLICE_NONE)->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &single)->status, STATUS_OK);
    op.idempotency = single.idempotency = slice_text("another");
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_TYPE);
    assert_int_equal(net_do(net, 2, &single)->status, STATUS_TYPE);
    assert_int_equal(page(net, 0, "m", 0, SLICE_NONE)->numbers[0], 2);
    net_delete(net);
}

static void write_field(struct net *net, bool is_nested, enum value_type type)
{
    struct list_of list;

    list_start(&list);
    if (type == TYPE_TOMBSTONE)
        list_add(&list, PATH("\4f\0"), type, SLICE_NONE);
    else
        list_field(&list, is_nested, type);
    assert_int_equal(update(net, 0, "m", &list, SLICE_NONE)->status, STATUS_OK);
}

/* The backup has a register. In the last cases it also has a counter that the register hides. */
TEST(test_a_restore_does_not_hide_a_newer_field)
{
    static const enum value_type since[] = {TYPE_TOMBSTONE, TYPE_SET, TYPE_COUNTER, TYPE_FLAG};
    static uint8_t backup[4096];

    for (unsigned i = 0; i < 10; i++) {
        struct net *net = net_formed(3, 3);
        struct op op = {.kind = OP_SCAN, .scan.is_onward = true};
        enum value_type type = i < 8 ? since[i / 2] : TYPE_TOMBSTONE;
        bool is_nested = i & 1;

        if (i & 8)
            write_field(net, is_nested, TYPE_COUNTER);
        write_field(net, is_nested, TYPE_REGISTER);
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        memcpy(backup, net->packed, net->packed_size);
        op = (struct op){.kind = OP_RESTORE, .restore.rows = slice_of(backup, net->packed_size)};
        write_field(net, is_nested, TYPE_TOMBSTONE);
        if (type != TYPE_TOMBSTONE)
            write_field(net, is_nested, type);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_int_equal(page(net, 2, "m", 0, SLICE_NONE)->status, STATUS_OK);
        assert_int_equal(net->reply.paths[net->reply.elements - 1][is_nested ? 7 : 3],
                         type == TYPE_TOMBSTONE ? TYPE_REGISTER : type);
        net_delete(net);
    }
}

TEST(test_a_restore_replaces_a_type_that_would_hide_the_field)
{
    static const enum value_type saved[] = {TYPE_SET, TYPE_COUNTER, TYPE_FLAG};
    static uint8_t backup[4096];

    for (unsigned i = 0; i < 9; i++) {
        struct net *net = net_formed(3, 3);
        struct op op = {.kind = OP_SCAN, .scan.is_onward = true};
        bool is_nested = i % 3 > 0;

        write_field(net, is_nested, saved[i / 3]);
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        memcpy(backup, net->packed, net->packed_size);
        op = (struct op){.kind = OP_RESTORE,
                         .restore = {.rows = slice_of(backup, net->packed_size), .replace_id = 7}};
        write_field(net, is_nested || saved[i / 3] == TYPE_SET, TYPE_REGISTER);
        if (i % 3 == 2)
            write_field(net, false, TYPE_FLAG); /* it hides the whole nested map */
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_int_equal(page(net, 2, "m", 0, SLICE_NONE)->status, STATUS_OK);
        assert_int_equal(net->reply.elements, 1);
        assert_int_equal(net->reply.paths[0][is_nested ? 7 : 3], saved[i / 3]);
        net_delete(net);
    }
}
