/* flow_strong_test.c: when attempts to make a namespace strong continue, and when they stop. */
#include "test.h"
#include "flow.h"

static enum strong_outcome attempt(struct flow_strong *strong, enum status status)
{
    flow_strong_attempt(strong, slice_text("redis"));
    assert_int_equal(strong->flow.op.condition, CONDITION_ABSENT);
    assert_false(flow_resume(&strong->flow, &(struct result){.status = status}, 0));
    return strong->outcome;
}

TEST(test_only_the_second_refusal_counts)
{
    struct flow_strong strong = {0};

    assert_int_equal(attempt(&strong, STATUS_PRECONDITION), STRONG_RETRY);
    assert_int_equal(attempt(&strong, STATUS_CONFLICT), STRONG_REFUSED);
}

TEST(test_failures_are_reported_once_and_retried)
{
    struct flow_strong strong = {0};

    for (unsigned i = 1; i <= 30; i++)
        assert_int_equal(attempt(&strong, STATUS_UNREACHABLE),
                         i == 10 ? STRONG_OVERDUE : STRONG_RETRY);
    assert_int_equal(attempt(&strong, STATUS_OK), STRONG_CREATED);
}
