/* node_erase_wait_test.c: a client hears when all is deleted; what is too large waits for its turn.
 */
#include "net.h"
#include "room.h"

#define SETS 3
#define MEMBERS 3000u

static uint32_t left(struct net *net)
{
    struct op op = net_op(OP_LIST, "", NULL);

    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    return net->reply.items;
}

TEST(test_the_answer_comes_when_all_is_deleted)
{
    struct net *net = net_formed(3, 3);
    struct op all = net_op(OP_ERASE, "", NULL);
    char key[16];

    for (unsigned i = 0; i < 600; i++) {
        (void)snprintf(key, sizeof(key), "k%03u", i);
        assert_int_equal(net_put(net, i % 3, key, "v")->status, STATUS_OK);
    }
    all.awaits_job = true;
    assert_int_equal(net_do(net, 0, &all)->status, STATUS_OK);
    assert_int_equal(left(net), 0);
    assert_int_equal(net_do(net, 0, &all)->status, STATUS_OK); /* nothing is there */
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net->peers[0].node->state.erase->task = 1; /* another one runs */
    assert_int_equal(net_do(net, 0, &all)->status, STATUS_CONFLICT);
    net->peers[0].node->state.erase->task = 0;
    assert_int_equal(left(net), 1);
    net_delete(net);
}

static void fill(struct net *net, const char *name)
{
    struct op set = net_op(OP_UPDATE, name, NULL);
    static uint8_t changes[MEMBERS * 13];
    struct writer out = writer_over(changes, sizeof(changes));

    set.kv.is_multi_row = true;
    for (unsigned i = 0; i < MEMBERS; i++) {
        char member[8];

        (void)snprintf(member, sizeof(member), "\3m%04u", i);
        write_u16(&out, 6);
        write_bytes(&out, member, 6);
        write_u8(&out, TYPE_VALUE);
        write_u32(&out, 0);
    }
    set.kv.body = writer_done(&out);
    assert_int_equal(net_do(net, 0, &set)->status, STATUS_OK);
}

/* Each outlives its request; none stays half deleted. */
TEST(test_large_sets_are_deleted_one_after_the_other)
{
    static const char *const names[SETS] = {"a", "b", "c"};
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < SETS; i++)
        fill(net, names[i]);
    for (unsigned i = 0; i < SETS; i++) {
        struct op gone = net_op(OP_DELETE, names[i], NULL);

        gone.kv.is_multi_row = true;
        gone.timeout_ms = 30;
        assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
        assert_int_equal(net->reply.job_count, 1);
        assert_int_equal(net->reply.jobs[0].state, i ? JOB_WAITING : JOB_RUNNING);
    }
    net_run(net, 60000);
    assert_int_equal(left(net), 0);
    assert_int_equal(net->peers[1].node->state.erase_queue->count, 0);
    net_delete(net);
}

TEST(test_one_of_two_jobs_counts_the_key)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "a", NULL);
    unsigned counted = 0, replies = 0;
    ticket first;

    fill(net, "a");
    gone.kv.is_multi_row = gone.kv.returns_value = gone.awaits_job = true;
    gone.timeout_ms = 30;
    first = net_ask(net, 0, &gone);
    (void)net_ask(net, 1, &gone);
    for (unsigned ms = 0; replies < 2 && ms < 600000; ms++) {
        net_run(net, 1);
        if (net->reply.ticket < first)
            continue;
        assert_int_equal(net->reply.jobs[0].state, JOB_DONE);
        counted += !net->reply.is_created;
        replies++;
        net->reply.ticket = 0;
    }
    assert_int_equal(replies, 2);
    assert_int_equal(counted, 1);
    net_delete(net);
}

/* A job could not tell whether this request or another one has deleted the root. */
TEST(test_no_job_continues_a_delete_whose_root_is_in_doubt)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;
    struct node_task parent = {.op = net_op(OP_DELETE, "a", NULL), .leads = 1};
    struct node_group group = {
        .parent = &parent, .oks = 1, .is_root_sent = true, .sum.status = STATUS_DEADLINE};

    node->fx = &net->fx;
    assert_true(node_erase_is_due(node, &group));
    assert_false(node_erase_takes_over(node, &group));
    net_delete(net);
}

TEST(test_a_job_does_not_count_a_set_that_has_no_members)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "a", NULL), member = net_op(OP_UPDATE, "", NULL);
    struct op job = {.kind = OP_ERASE,
                     .ns = gone.ns,
                     .key = gone.key,
                     .awaits_job = true,
                     .erase.returns_value = true};

    member.key = slice_of("a\0\3m", 4);
    for (unsigned is_empty = 0; is_empty < 2; is_empty++) {
        member.kv.update = UPDATE_ADD;
        assert_int_equal(net_do(net, 0, &member)->status, STATUS_OK);
        member.kv.update = UPDATE_REMOVE;
        if (is_empty)
            assert_int_equal(net_do(net, 0, &member)->status, STATUS_OK);
        assert_int_equal(net_do(net, 1, &job)->status, STATUS_OK);
        assert_int_equal(net->reply.is_created, is_empty);
    }
    net_delete(net);
}

/* Who waits hears of the end, and what it writes after that stays. */
TEST(test_a_write_after_the_answer_stays)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "a", NULL);

    fill(net, "a");
    gone.kv.is_multi_row = true;
    gone.timeout_ms = 30;
    gone.awaits_job = true;
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
    assert_int_equal(net->reply.jobs[0].state, JOB_DONE);
    assert_int_equal(left(net), 0);
    fill(net, "a");
    net_run(net, 60000);
    assert_int_equal(left(net), 1);
    net_delete(net);
}
