/* host_order_test.c: who makes the namespace of Redis clients strong, and when it stays. */
#include "core/host_flow.h"
#include "host_order.h"
#include "host_world.h"

#define RIVAL 2u /* another peer was faster after so many answers */

static enum status answered;
static unsigned asked, rival;

static void answer(struct node *node, const struct event *event, struct effects *effects)
{
    const struct result result = {.kind = OP_SPACE_PUT, .status = answered};

    (void)node;
    (void)effects;
    if (event->kind != EVENT_REQUEST)
        return;
    assert_int_equal(event->request.op.kind, OP_SPACE_PUT);
    assert_int_equal(event->request.op.condition, CONDITION_ABSENT);
    asked++;
    world_is_ordered = answered == STATUS_OK || asked == rival;
    assert_false(host_flow_reply(&world, 7, &result)); /* a client's */
    assert_true(host_flow_reply(&world, event->request.ticket, &result));
}

/* Asks until it is decided, at most `tries` times; no clock is waited for. */
static void turns(enum status status, unsigned tries)
{
    answered = status;
    asked = 0;
    for (unsigned i = 0; i < tries; i++)
        host_order_check(world.order);
}

static bool is_due(const char *ns)
{
    return host_order_is_due(world.order, slice_text(ns));
}

FIXTURE(order_open)
{
    world_open(state);
    world_is_ordered = world_is_new = false;
    rival = 0;
    host_config_set(world_config, SETTING_RESP_CONFLICT, "none", "test");
    assert_null(host_order_open(&world));
    host_config_set(world_config, SETTING_RESP_CONFLICT, "strong", "test");
    host_config_set(world_config, SETTING_RESP_NAMESPACE, "redis", "test");
    world_node.answer = answer;
    world.order = host_order_open(&world);
    assert_non_null(world.order);
    return 0;
}

FIXTURE(order_close)
{
    host_order_close(world.order);
    world_is_ordered = world_is_new = false;
    return world_close(state);
}

TEST_WITH(test_a_cluster_of_an_earlier_release_keeps_eventual_databases, order_open, order_close)
{
    host_config_set(world_config, SETTING_RESP_CONFLICT, "auto", "test");
    turns(STATUS_OK, 3);
    assert_int_equal(asked, 0);
    assert_false(is_due("redis"));
}

TEST_WITH(test_it_is_made_as_soon_as_the_peer_serves, order_open, order_close)
{
    world_is_new = true;
    turns(STATUS_OK, 3);
    assert_int_equal(asked, 0);
    assert_true(is_due("redis"));
    assert_false(is_due("default"));
    world_is_new = false;
    turns(STATUS_OK, 3);
    assert_int_equal(asked, 1);
    assert_false(is_due("redis"));
    world_is_ordered = false; /* somebody has deleted its settings */
    assert_true(is_due("redis"));
    turns(STATUS_OK, 1);
    assert_int_equal(asked, 1);
}

TEST_WITH(test_one_with_keys_or_settings_stays, order_open, order_close)
{
    static const enum status why[] = {STATUS_CONFLICT, STATUS_PRECONDITION};

    for (unsigned i = 0; i < 2; i++) {
        turns(why[i], 1);
        assert_true(is_due("redis")); /* word of a faster peer may be on its way */
        turns(why[i], 5);
        assert_int_equal(asked, 1);
        assert_false(is_due("redis"));
        host_order_close(world.order);
        world.order = host_order_open(&world);
    }
}

TEST_WITH(test_another_peer_may_be_faster, order_open, order_close)
{
    rival = RIVAL;
    turns(STATUS_PRECONDITION, 5);
    assert_int_equal(asked, RIVAL);
    assert_false(is_due("redis"));
    world_is_ordered = false;
    assert_true(is_due("redis")); /* it was strong, and did not stay for what is in it */
}

TEST_WITH(test_it_tries_until_enough_peers_are_there, order_open, order_close)
{
    turns(STATUS_UNREACHABLE, 20);
    assert_int_equal(asked, 20);
    assert_true(is_due("redis"));
    turns(STATUS_OK, 2);
    assert_int_equal(asked, 1);
    assert_false(is_due("redis"));
}
