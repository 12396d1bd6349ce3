/* node_erase_test.c: many keys are deleted by a job that its client does not wait for. */
#include "room.h"
#include "paxos/strong_net.h"

#define KEYS 600 /* three pages */

/* Keys a/000, a/001, ...; a set and a counter among them, and two beside them. */
static struct net *filled(void)
{
    static const uint8_t member[] = {0, 2, 3, 'm', TYPE_VALUE, 0, 0, 0, 0};
    struct net *net = net_formed(3, 3);
    struct op set = net_op(OP_UPDATE, "a/set", NULL), counter = net_op(OP_UPDATE, "a/hits", NULL);
    char key[16];

    set.kv.is_multi_row = true;
    set.kv.body = slice_of(member, sizeof(member));
    assert_int_equal(net_do(net, 0, &set)->status, STATUS_OK);
    counter.kv.update = UPDATE_COUNTER;
    counter.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
    assert_int_equal(net_do(net, 0, &counter)->status, STATUS_OK);
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "a/%03u", i);
        assert_int_equal(net_put(net, i % 3, key, "v")->status, STATUS_OK);
    }
    assert_int_equal(net_put(net, 0, "a", "v")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "b", "v")->status, STATUS_OK);
    return net;
}

static enum status erase(struct net *net, unsigned through, const char *prefix)
{
    struct op op = net_op(OP_ERASE, "", NULL);

    op.erase.prefix = slice_text(prefix);
    return net_do(net, through, &op)->status;
}

/* The deletion as it is seen through a peer; `ends`: and asks for its end. */
static struct result_job job(struct net *net, unsigned through, const char *ends)
{
    struct op op = {
        .kind = OP_JOBS, .jobs.peer = slice_text(ends), .jobs.cancels_deletion = ends[0] != 0};

    assert_int_equal(net_do(net, through, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.job_count, 1);
    assert_int_equal(net->reply.jobs[0].kind, JOB_DELETE);
    return net->reply.jobs[0];
}

static uint32_t left(struct net *net, const char *prefix)
{
    struct op op = net_op(OP_LIST, "", NULL);

    op.list.prefix = slice_text(prefix);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    return net->reply.items;
}

static uint64_t asked_to_read(struct net *net)
{
    uint64_t asked = 0;

    for (unsigned i = 0; i < 3; i++)
        asked += net_metric(net, i, METRIC_ASKED_READ);
    return asked;
}

TEST(test_all_with_the_prefix_go)
{
    struct net *net = filled();
    uint64_t asked = asked_to_read(net);

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    assert_int_equal(net->reply.job_count, 1);
    assert_int_equal(erase(net, 1, "a/"), STATUS_OK); /* that is what runs */
    assert_int_equal(erase(net, 1, "b"), STATUS_CONFLICT);
    assert_int_equal(job(net, 0, "").state, JOB_RUNNING);
    net_run(net, 2000);
    assert_int_equal(job(net, 0, "").state, JOB_DONE);
    assert_int_equal(job(net, 0, "").done, KEYS + 2);
    assert_in_range(asked_to_read(net) - asked, 0, 20); /* the listing has told what there is */
    assert_int_equal(left(net, "a/"), 0);
    assert_int_equal(left(net, ""), 2);
    assert_int_equal(erase(net, 1, "b"), STATUS_OK);
    net_run(net, 500);
    assert_int_equal(left(net, ""), 1);
    net_delete(net);
}

/* More members than one request can remove in its time: the rest goes on as a job, of which the
 * client is told; nothing is left in the end. */
TEST(test_a_large_set_goes_as_a_job)
{
    struct net *net = net_formed(3, 3);
    struct op set = net_op(OP_UPDATE, "set", NULL), gone = net_op(OP_DELETE, "set", NULL);
    struct op look = net_op(OP_COLLECTION, "set", NULL);
    uint8_t changes[1000 * 13];

    set.kv.is_multi_row = true;
    for (unsigned from = 0; from < 4000; from += 1000) {
        struct writer out = writer_over(changes, sizeof(changes));

        for (unsigned i = from; i < from + 1000; i++) {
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
    gone.kv.is_multi_row = true;
    gone.timeout_ms = 30;
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
    assert_int_equal(net->reply.job_count, 1);
    assert_int_equal(net->reply.jobs[0].state, JOB_RUNNING);
    assert_int_equal(net_do(net, 0, &look)->status, STATUS_OK); /* what is still there is seen */
    net_run(net, 20000);
    assert_int_equal(job(net, 2, "").state, JOB_DONE);
    assert_int_equal(job(net, 2, "").done, 1);
    assert_int_equal(net_do(net, 0, &look)->status, STATUS_MISSING);
    assert_int_equal(left(net, ""), 0);
    net_delete(net);
}

TEST(test_it_waits_for_a_quorum)
{
    struct net *net = filled();

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 20);
    for (unsigned i = 0; i < 3; i++)
        for (unsigned k = 0; k < 3; k++)
            net->cut[i][k] = i != k;
    net_run(net, 90000);
    for (unsigned i = 0; i < 3; i++)
        for (unsigned k = 0; k < 3; k++)
            net->cut[i][k] = false;
    assert_int_equal(net->peers[1].node->state.erase->task != 0, true);
    assert_true(net->peers[1].node->state.erase->done < KEYS);
    net_run(net, 90000);
    assert_int_equal(job(net, 1, "").state, JOB_DONE);
    assert_int_equal(left(net, "a/"), 0);
    net_delete(net);
}

TEST(test_it_gives_up_without_progress)
{
    struct net *net = filled();

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 20);
    net_kill(net, 0);
    net_kill(net, 2);
    net_run(net, 700000);
    assert_int_equal(job(net, 1, "").state, JOB_FAILED);
    net_delete(net);
}

TEST(test_keys_with_one_order_go_too)
{
    struct net *net = strong_net(3);
    struct op op = net_op(OP_ERASE, "", NULL);

    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    op.ns = slice_text(LOCKS);
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_ONE_ORDER);
    op.consistency = CONSISTENCY_DEFAULT;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_run(net, 2000);
    assert_int_equal(job(net, 0, "").state, JOB_DONE);
    assert_int_equal(job(net, 0, "").done, 1);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

/* It is not tried again until its patience is over. */
TEST(test_what_is_refused_for_ever_ends_it)
{
    struct net *net = strong_net(3);
    struct op op = net_op(OP_ERASE, "", NULL);

    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    op.ns = slice_text(LOCKS);
    op.sloppy = SLOPPY_YES;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(job(net, 0, "").state, JOB_FAILED);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_any_peer_ends_it)
{
    struct net *net = filled();
    struct result_job ended;

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 20);
    (void)job(net, 2, "peer-0"); /* not that one */
    assert_int_equal(job(net, 2, "").state, JOB_RUNNING);
    (void)job(net, 2, "peer-1");
    net_run(net, 100);
    ended = job(net, 0, "");
    assert_int_equal(ended.state, JOB_CANCELLED);
    assert_true(ended.done < KEYS);
    assert_int_equal(left(net, "a/"), KEYS + 2 - ended.done);
    assert_int_equal(erase(net, 1, "a/"), STATUS_OK); /* goes on */
    net_run(net, 2000);
    assert_int_equal(left(net, "a/"), 0);
    net_delete(net);
}

static enum job_state tell(struct net *net, const char *peer, enum job_order order)
{
    struct op op = {.kind = OP_JOBS, .jobs.peer = slice_text(peer), .jobs.order = (uint8_t)order};

    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    return net->reply.jobs[0].state;
}

TEST(test_any_peer_lets_it_pause)
{
    struct net *net = filled();
    uint64_t done;

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 20);
    assert_int_equal(tell(net, "peer-1", JOB_DELETION_PAUSES), JOB_PAUSED);
    net_run(net, 100); /* what was in work ends */
    done = job(net, 0, "").done;
    assert_true(done < KEYS);
    net_run(net, 700000); /* longer than its patience lasts */
    assert_int_equal(job(net, 0, "").state, JOB_PAUSED);
    assert_int_equal(job(net, 0, "").done, done);
    assert_int_equal(tell(net, "peer-1", JOB_DELETION_RUNS), JOB_RUNNING);
    net_run(net, 2000);
    assert_int_equal(job(net, 0, "").state, JOB_DONE);
    assert_int_equal(left(net, "a/"), 0);
    net_delete(net);
}

TEST(test_it_ends_while_it_pauses)
{
    struct net *net = filled();

    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 20);
    (void)tell(net, "peer-1", JOB_DELETION_PAUSES);
    net_run(net, 100);
    assert_int_equal(job(net, 2, "peer-1").state, JOB_CANCELLED);
    assert_int_equal(erase(net, 1, "a/"), STATUS_OK);
    net_run(net, 2000);
    assert_int_equal(left(net, "a/"), 0);
    net_delete(net);
}
