/* node_txn_working_copy_test.c: a working copy equals its key, for every type and after expiry. */
#include "paxos/script_net.h"

/* What a command about "k" replies, asked of the owners or of a draft. */
static struct slice reply_to(struct net *net, bool is_draft, const struct slice *args,
                             uint32_t count)
{
    struct op op = script_op(SCRIPT_FIRST_QUERY);
    struct txn_part part = {.ns = op.ns, .key = slice_text("k"), .type = UPDATE_EDIT};
    enum status status;
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct buffer steps;
    struct reader in;

    buffer_init(&steps, 100000);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, count));
    part.then = slice_of(steps.data, steps.size);
    if (is_draft) {
        txn_part_put(&out, &part);
        op.kv.body = writer_done(&out);
    } else {
        op = strong_op(OP_UPDATE, NULL);
        op.kv.update = UPDATE_EDIT;
        op.kv.returns_value = true;
        op.kv.body = part.then;
    }
    status = net_do(net, 1, &op)->status;
    buffer_close(&steps);
    if (status == STATUS_TOO_LARGE)
        return SLICE_NONE;
    assert_int_equal(status, STATUS_OK);
    in = reader_over(slice_of(net->reply.bodies[0], sizeof(net->reply.bodies[0])));
    return edit_take_answer(&in).text;
}

#define REPLY(net, is_draft, ...)                                                                  \
    reply_to(net, is_draft, (const struct slice[]){__VA_ARGS__},                                   \
             sizeof((const struct slice[]){__VA_ARGS__}) / sizeof(struct slice))
#define T(text) slice_text(text)

TEST(test_a_draft_holds_any_type)
{
    struct net *net = strong_net(3);

    (void)REPLY(net, false, T("rpush"), T("k"), T("one"), T("two"));
    assert_memory_equal(REPLY(net, true, T("lindex"), T("k"), T("1")).data, "$3\r\ntwo\r\n", 9);
    (void)REPLY(net, false, T("del"), T("k"));
    net_run(net, 11000); /* it is read anew now and then */
    assert_memory_equal(REPLY(net, true, T("exists"), T("k")).data, ":0\r\n", 4);
    (void)REPLY(net, false, T("zadd"), T("k"), T("1.5"), T("x"));
    net_run(net, 11000);
    assert_memory_equal(REPLY(net, true, T("zscore"), T("k"), T("x")).data, "$3\r\n1.5\r\n", 9);
    net_delete(net);
}

TEST(test_a_draft_ends_with_its_key)
{
    struct net *net = strong_net(3);

    (void)REPLY(net, false, T("set"), T("k"), T("v"), T("PX"), T("3000"));
    assert_memory_equal(REPLY(net, true, T("get"), T("k")).data, "$1\r\nv\r\n", 7);
    net_run(net, 4000);
    assert_memory_equal(REPLY(net, true, T("get"), T("k")).data, "$-1\r\n", 5);
    net_delete(net);
}

/* Most of it lies beside the key, and is read there. */
TEST(test_a_draft_of_a_value_with_pages_has_all_of_it)
{
    struct net *net = strong_net(3);
    char item[400];

    memset(item, 'x', sizeof(item));
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->config.chunks_inline_max = 1000;
    for (unsigned i = 0; i < 20; i++) {
        (void)REPLY(net, false, T("rpush"), T("k"), slice_of(item, sizeof(item)));
        if (i == 0)
            assert_memory_equal(REPLY(net, true, T("llen"), T("k")).data, ":1\r\n", 4);
    }
    net_run(net, 11000);
    assert_memory_equal(REPLY(net, true, T("lpos"), T("k"), slice_of(item, sizeof(item))).data,
                        ":0\r\n", 4);
    assert_memory_equal(REPLY(net, false, T("llen"), T("k")).data, ":20\r\n", 5);
    (void)REPLY(net, false, T("ltrim"), T("k"), T("0"), T("0"));
    (void)REPLY(net, false, T("lset"), T("k"), T("0"), T("short"));
    net_run(net, 11000);
    assert_memory_equal(REPLY(net, true, T("lindex"), T("k"), T("0")).data, "$5\r\nshort", 9);
    net_delete(net);
}
