/* flow_lock_test.c: which client acquires a lock, when, and with how many ops. */
#include "flow_driver.h"

TEST_ANEW(test_a_free_lock_costs_one_update)
{
    assert_int_equal(hold(1), 1);
    assert_int_equal(core.changes, 1);
}

TEST_ANEW(test_a_client_that_does_not_wait_leaves_the_queue)
{
    struct flow_lock lock = {.limit = 2};
    uint64_t first = hold(2);

    hold(2);
    assert_false(acquire(&lock));
    assert_int_equal(lock.outcome, LOCK_BUSY);
    assert_int_equal(lock.entry.token, first);
    assert_int_equal(queue.count, 2);
}

TEST_ANEW(test_waiters_acquire_in_order_and_with_a_fresh_lease)
{
    struct flow_lock second = {.wait_ms = 9000}, third = {.wait_ms = 9000};
    uint64_t first = hold(1);
    unsigned changes;

    assert_true(acquire(&second));
    assert_true(acquire(&third));
    release(first);
    assert_true(waits(&third, INSTANT_S(1)));
    changes = core.changes;
    assert_false(waits(&second, INSTANT_S(1)));
    assert_int_equal(second.outcome, LOCK_OK);
    assert_int_equal(core.changes, changes + 1);
}

TEST_ANEW(test_a_waiter_is_renewed_until_its_deadline)
{
    struct flow_lock lock = {.wait_ms = 9000};

    hold(1);
    assert_true(acquire(&lock));
    assert_int_equal(lock.flow.op.wait_ms, 2000);
    assert_true(step(&lock.flow, INSTANT_S(2)));
    assert_int_equal(lock.flow.op.kind, OP_UPDATE);
    assert_true(waits(&lock, INSTANT_S(2)));
    assert_int_equal(lock.flow.op.wait_ms, 2000);
    assert_true(waits(&lock, INSTANT_S(8)));
    assert_int_equal(lock.flow.op.wait_ms, 1000);
    assert_false(waits(&lock, INSTANT_S(9)));
    assert_int_equal(lock.outcome, LOCK_BUSY);
    assert_int_equal(queue.count, 1);
}

/* This happens when the waiter's peer stalls. */
TEST_ANEW(test_an_expired_waiter_joins_the_queue_again)
{
    struct flow_lock second = {.wait_ms = 60000}, third = {.wait_ms = 60000};
    uint64_t first = hold(1);

    assert_true(acquire(&second));
    assert_true(acquire(&third));
    release(first);
    release(second.token);
    assert_true(waits(&second, INSTANT_S(1)));
    assert_false(waits(&third, INSTANT_S(1)));
    assert_int_equal(third.outcome, LOCK_OK);
    assert_true(second.token > third.token);
}

TEST_ANEW(test_all_clients_need_the_same_limit)
{
    struct flow_lock lock = {.limit = 3, .wait_ms = 9000};

    hold(2);
    assert_false(acquire(&lock));
    assert_int_equal(lock.outcome, LOCK_OTHER_LIMIT);
    assert_int_equal(lock.queue_limit, 2);
    hold(2);
}

TEST_ANEW(test_a_retry_finds_its_entry)
{
    struct flow_lock first = {.client = 7}, retry = first, other = {.client = 9};

    assert_false(acquire(&first));
    assert_false(acquire(&retry));
    assert_int_equal(retry.outcome, LOCK_OK);
    assert_int_equal(retry.token, first.token);
    assert_int_equal(queue.count, 1);
    assert_false(acquire(&other));
    assert_int_equal(other.outcome, LOCK_BUSY);
}

TEST_ANEW(test_only_a_waiter_that_cannot_retry_is_released_after_an_error)
{
    struct flow_lock once = {.wait_ms = 9000}, retries = {.wait_ms = 9000, .client = 7};

    hold(1);
    assert_true(acquire(&once));
    assert_true(acquire(&retries));
    assert_false(fail_op(&retries.flow, STATUS_OVERLOAD));
    assert_true(fail_op(&once.flow, STATUS_OVERLOAD));
    assert_false(waits(&once, 0));
    assert_int_equal(once.outcome, LOCK_FAILED);
    assert_int_equal(once.status, STATUS_OVERLOAD);
    assert_int_equal(queue.count, 2);
    assert_int_equal(queue.entries[1].token, retries.token);
}

TEST_ANEW(test_a_new_note_leaves_the_rest_of_the_entry)
{
    struct flow_lock holder = {.limit = 4, .since_ms = 5, .client = 7};
    struct flow_lock renewal = {.token = 1, .note_size = 2, .note = "hi"}, late = {.token = 1};

    assert_false(acquire(&holder));
    flow_lock_renew(&renewal, &BASE);
    assert_false(waits(&renewal, 0));
    assert_int_equal(renewal.outcome, LOCK_OK);
    assert_true(slice_equal(renewal.entry.note, slice_text("hi")));
    assert_true(renewal.entry.changed > holder.token);
    assert_true(renewal.entry.limit == 4 && renewal.entry.since_ms == 5);
    assert_int_equal(renewal.entry.client, 7);
    release(holder.token);
    flow_lock_renew(&late, &BASE);
    assert_false(waits(&late, 0));
    assert_int_equal(late.outcome, LOCK_LOST);
}

TEST_ANEW(test_an_observer_wakes_only_for_other_holders)
{
    struct flow_lock first = {0}, waiter = {.wait_ms = 9000}, next = {.wait_ms = 9000}, idle = next;
    struct op known = BASE;
    uint64_t token = hold(1);

    flow_lock_observe(&first, &BASE);
    assert_false(waits(&first, 0));
    known.condition = CONDITION_NONE_MATCH;
    known.etags[known.etag_count++] = first.etag;
    flow_lock_observe(&next, &known);
    flow_lock_observe(&idle, &known);
    assert_true(waits(&next, 0));
    assert_true(acquire(&waiter));
    assert_true(waits(&next, INSTANT_S(1)));
    assert_int_equal(next.flow.op.wait_ms, 8000);
    assert_false(waits(&idle, INSTANT_S(9)));
    assert_int_equal(idle.outcome, LOCK_UNCHANGED);
    release(token);
    assert_false(waits(&next, INSTANT_S(2)));
    assert_int_equal(next.outcome, LOCK_OK);
}
