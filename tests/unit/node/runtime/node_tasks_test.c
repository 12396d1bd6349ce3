/* node_tasks_test.c: the places for pieces of work. That numbers never come again: node_task_test.
 */
#include "net.h"
#include "room.h"

TEST(test_a_task_is_found_until_it_ends)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct node_task *task = node_task_new(node, TASK_GET), *next;
    uint64_t id = task->id;

    assert_ptr_equal(node_task_find(node, id), task);
    assert_null(node_task_find(node, 0));
    node_task_number(node, task); /* another try: answers to the first are none to it */
    assert_null(node_task_find(node, id));
    id = task->id;
    node_task_end(node, task);
    assert_null(node_task_find(node, id));
    next = node_task_new(node, TASK_GET);
    assert_ptr_equal(next, task); /* the same place */
    assert_null(node_task_find(node, id));
    node_task_end(node, next);
    net_delete(net);
}

/* Who has no time left is told so, and not tried again. */
TEST(test_a_deadline_is_bounded)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct node_task *task = node_task_new(node, TASK_CLIENT);

    node_task_timed(node, task, UINT32_MAX);
    assert_true(task->deadline == node->now + INSTANT_MS(REQUEST_TIMEOUT_MAX_MS));
    node_task_timed(node, task, 0);
    assert_true(task->deadline == node->now + INSTANT_MS(node->config.request_timeout_ms));
    node_task_pause_for(node, task, 1000);
    assert_int_equal(task->step, STEP_PAUSE);
    assert_true(task->timer.in_timers.when == node->now + 1000);
    node_task_end(node, task);
    net_delete(net);
}
