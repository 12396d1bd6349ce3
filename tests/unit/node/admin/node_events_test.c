/* node_events_test.c: a peer remembers what happened to it, so many events, and tells who watches.
 */
#include "net.h"
#include "room.h"

TEST(test_a_death_is_remembered)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    struct result result = {0};

    net_kill(net, 2);
    net_run(net, 5000);
    node->fx = &net->fx;
    node_events_show(node, &result);
    assert_true(result.events.count > 2);
    assert_int_equal(result.events.items[0].code, TRACE_NODE_OPENED);
    assert_int_equal(result.events.items[result.events.count - 1].code, TRACE_MEMBER_DEAD);
    assert_int_equal(result.events.items[result.events.count - 1].numbers[0],
                     id_prefix(&net->peers[2].identity.id));
    net_delete(net);
}

TEST(test_the_oldest_are_forgotten)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct result result = {0};

    node->fx = &net->fx;
    for (unsigned i = 0; i < EVENTS_MAX + 7; i++)
        node_trace(node, TRACE_JOINED, i, 0, 0);
    node_trace(node, TRACE_LINK_OPENED, 0, 0, 0); /* that is for debugging */
    node_events_show(node, &result);
    assert_int_equal(result.events.count, EVENTS_MAX);
    for (unsigned i = 0; i < EVENTS_MAX; i++)
        assert_int_equal(result.events.items[i].numbers[0], i + 7);
    net_delete(net);
}

/* What is said of each partition takes a few lines, and the rest of hours stays, in its order. */
TEST(test_what_comes_by_the_thousand_takes_few_lines)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct result result = {0};

    node->fx = &net->fx;
    for (unsigned i = 0; i < EVENTS_MAX; i++)
        node_trace(node, TRACE_JOINED, i, 0, 0);
    for (unsigned i = 0; i < 5000; i++) {
        node_trace(node, TRACE_LEFTOVER_DROPPED, i, 1, 0);
        if (i % 1000 == 999)
            node_trace(node, TRACE_JOINED, EVENTS_MAX + i / 1000, 0, 0);
    }
    node_events_show(node, &result);
    assert_int_equal(result.events.count, EVENTS_MAX);
    for (uint32_t i = 0, joined = 13; i < EVENTS_MAX; i++)
        if (result.events.items[i].code == TRACE_JOINED)
            assert_int_equal(result.events.items[i].numbers[0], joined++);
    assert_int_equal(result.events.items[EVENTS_MAX - 2].code, TRACE_LEFTOVER_DROPPED);
    assert_int_equal(result.events.items[EVENTS_MAX - 2].numbers[0], 4999);
    assert_int_equal(result.events.items[EVENTS_MAX - 2].folded, 5000 - 8);
    assert_int_equal(result.events.items[EVENTS_MAX - 1].folded, 0);
    net_delete(net);
}

TEST(test_peers_go_by_their_names)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    uint64_t numbers[3] = {net->peers[2].node->self, 0, net->peers[1].node->self};
    struct label names[3];
    struct result result = {0};
    char twin[NAME_SIZE_MAX + 1];

    node_trace_names(node, TRACE_MEMBER_SUSPECT, numbers, names);
    assert_string_equal(names[0].text, "peer-2");
    assert_int_equal(names[1].size, 0);
    assert_string_equal(names[2].text, "peer-1");
    net_meet(net, 0, 1, SELF_LEFT); /* "stranger", twice */
    net_meet(net, 0, 2, SELF_LEFT);
    for (uint32_t i = 0; i < swim_count(node->swim); i++)
        if (swim_at(node->swim, i)->rank == RANK_LEFT)
            numbers[0] = id_prefix(&swim_at(node->swim, i)->id);
    (void)snprintf(twin, sizeof(twin), "stranger~%08x", (unsigned)(numbers[0] >> 32));
    node->fx = &net->fx;
    node_trace(node, TRACE_MEMBER_DEAD, numbers[0], 0, 0);
    node_trace(node, TRACE_MEMBER_DEAD, 77, 0, 0);
    node_events_show(node, &result);
    assert_string_equal(result.events.items[result.events.count - 2].names[0].text, twin);
    assert_int_equal(result.events.items[result.events.count - 1].names[0].size,
                     0); /* nobody we know */
    net_delete(net);
}

TEST(test_who_watches_is_told)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_EVENTS, .feed.is_followed = true};
    struct event gone = {.kind = EVENT_CANCEL};
    ticket asker = net_ask(net, 0, &op);
    unsigned before = net->peers[0].replies;

    assert_int_equal(net->reply.status, STATUS_OK);
    net_kill(net, 2);
    net_run(net, 5000);
    assert_true(net->peers[0].replies >= before + 2); /* suspect, dead */
    assert_int_equal(net->reply.ticket, asker);
    gone.cancel.ticket = asker;
    net_step(net, &net->peers[0], &gone);
    before = net->peers[0].replies;
    net_kill(net, 1);
    net_run(net, 5000);
    assert_int_equal(net->peers[0].replies, before);
    net_delete(net);
}
