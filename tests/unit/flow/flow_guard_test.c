/* flow_guard_test.c: whether a guarded write is sent, and on which condition. */
#include "flow_driver.h"

/* Reads the lock for a write with a token. Returns whether the write is sent. */
static bool fence(struct flow_guard *guard, uint64_t token)
{
    struct op write = {.kind = OP_PUT, .timeout_ms = BASE.timeout_ms, .kv.fence.stamp = token};

    *guard = (struct flow_guard){.lock = slice_text("app/a")};
    flow_guard_fence(guard, &write);
    assert_true(guard->flow.is_unsent);
    return step(&guard->flow, 0);
}

TEST_ANEW(test_only_a_holder_writes)
{
    struct flow_lock waiter = {.limit = 2, .wait_ms = 9000};
    uint64_t first = hold(2), second = hold(2);
    struct flow_guard guard;

    assert_true(acquire(&waiter));
    assert_false(fence(&guard, waiter.token));
    assert_true(guard.outcome == GUARD_LOST && guard.flow.is_unsent);
    assert_true(fence(&guard, second));
    assert_false(guard.flow.is_unsent);
    assert_int_equal(guard.flow.op.kv.fence.stamp, first);
    assert_false(fail_op(&guard.flow, STATUS_PRECONDITION));
    assert_int_equal(guard.outcome, GUARD_STALE);
    release(second);
    assert_false(fence(&guard, second));
    assert_int_equal(guard.outcome, GUARD_LOST);
}

/* Returns the write that follows if the key has this value, for the limit of 5 s. */
static struct op write_after(struct result_value value)
{
    struct result result = {.kind = OP_GET, .value_count = 1, .values = &value};
    struct flow_guard guard = {0};

    flow_guard_date(&guard, &(struct op){.kind = OP_PUT}, 5);
    assert_true(flow_resume(&guard.flow, &result, 0));
    assert_false(fail_op(&guard.flow, STATUS_PRECONDITION));
    assert_int_equal(guard.outcome, GUARD_NONE);
    assert_int_equal(guard.flow.op.condition, CONDITION_MATCH);
    return guard.flow.op;
}

TEST(test_a_date_becomes_an_entity_tag)
{
    assert_int_equal(write_after((struct result_value){.etag = 7, .modified_ms = 4999}).etags[0],
                     7);
    assert_int_equal(write_after((struct result_value){.modified_ms = 5000}).etag_count, 0);
    assert_int_equal(write_after((struct result_value){.revision = 1}).etag_count, 0);
}
