/* node_batch_test.c: the commands of different clients share a request, but not their fate. */
#include "log_net.h"

/* Sends a command with one key through a follower, without letting any time pass. */
static ticket ask(struct log_net log, const char *name, const char *key, const char *prefix)
{
    const struct slice args[] = {slice_text(name), slice_text(key)};
    buffer_auto text = {.max = 1024};
    struct op op = log_program("");

    assert_true(program_put_head(&text, &(struct program_head){.deletes_max = UINT32_MAX,
                                                               .prefix = slice_text(prefix)}) &&
                program_put_command(&text, PROGRAM_CALL, 0, args, 2));
    op.kv.body = buffer_slice(&text);
    return net_ask(log.net, log.owners[1], &op);
}

static struct log_net started(void)
{
    struct log_net log = log_net(3);

    log_increment(log.net, log.owners[0], 0);
    net_run(log.net, 3000);
    log.net->peers[log.owners[1]].node->config.batch_us = INSTANT_MS(5);
    return log;
}

static bool has_succeeded(struct log_net log, ticket id)
{
    return log.net->answered[id % NET_ANSWERS] != 0;
}

TEST(test_writes_share_one_request_and_reads_another)
{
    struct log_net log = started();
    uint64_t forwarded = counted(log.net, METRIC_FORWARDED);
    ticket ids[20];

    for (unsigned i = 0; i < 20; i++)
        ids[i] = ask(log, i % 2 ? "incr" : "strlen", "k", "");
    net_run(log.net, 15);
    assert_int_equal(counted(log.net, METRIC_FORWARDED), forwarded + 2);
    assert_int_equal(counted(log.net, METRIC_LOG_BATCHED), 20);
    net_run(log.net, 100);
    for (unsigned i = 0; i < 20; i++)
        assert_true(has_succeeded(log, ids[i]));
    assert_int_equal(script_number(log.net, 0, "k"), 11);
    net_delete(log.net);
}

TEST(test_a_refused_command_fails_no_other)
{
    struct log_net log = started();
    ticket ids[] = {ask(log, "incr", "k", "k"), ask(log, "incr", "other", "k"),
                    ask(log, "incr", "k", "k")};

    net_run(log.net, 200);
    assert_int_equal(counted(log.net, METRIC_LOG_BATCHED), 3);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(has_succeeded(log, ids[i]), i != 1);
    assert_int_equal(script_number(log.net, 0, "k"), 3);
    assert_int_equal(script_number(log.net, 0, "other"), 0);
    net_delete(log.net);
}

TEST(test_a_client_that_has_gone_gets_no_reply)
{
    struct log_net log = started();
    ticket gone = ask(log, "incr", "a", ""), other = ask(log, "incr", "k", "");

    net_step(log.net, &log.net->peers[log.owners[1]],
             &(struct event){.kind = EVENT_CANCEL, .cancel.ticket = gone});
    net_run(log.net, 200);
    assert_false(has_succeeded(log, gone));
    assert_true(has_succeeded(log, other));
    assert_int_equal(script_number(log.net, 0, "k"), 2);
    net_delete(log.net);
}
