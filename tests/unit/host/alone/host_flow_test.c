/* host_flow_test.c: the internal client passes each result to the flow that waits for it. */
#include "core/host_flow.h"
#include "host_world.h"

static const struct result RESULT = {.kind = OP_GET};
static unsigned finished, abandoned;

static bool once_more(struct flow *flow, const struct result *result)
{
    (void)result;
    flow->step = NULL;
    return flow_continue(flow, &(struct op){.kind = OP_DELETE});
}

static void done(struct flow *flow, const struct result *result)
{
    assert_int_equal(flow->op.kind, result ? OP_DELETE : OP_PUT);
    finished += result != NULL;
    abandoned += result == NULL;
}

TEST_WITH(test_flows_run_concurrently, world_open, world_close)
{
    const struct event *last = &world_node.last[EVENT_REQUEST];
    struct flow two = {.step = once_more, .op.kind = OP_GET}, one = {.op.kind = OP_PUT};
    ticket first;

    host_flow_run(&world, &two, done);
    first = last->request.ticket;
    host_flow_run(&world, &one, done);
    assert_false(host_flow_reply(&world, 1, &RESULT));
    assert_true(host_flow_reply(&world, first, &RESULT));
    assert_int_equal(last->request.op.kind, OP_DELETE);
    assert_true(host_flow_reply(&world, first, &RESULT)); /* that id is no longer in use */
    assert_int_equal(finished, 0);
    assert_true(host_flow_reply(&world, last->request.ticket, &RESULT));
    host_flow_close(&world);
    assert_true(finished == 1 && abandoned == 1);
}
