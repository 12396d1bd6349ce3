/* flow_driver.h: runs flows against a stub that stores one lock. */
#ifndef GOSSAMER_TESTS_FLOW_DRIVER_H
#define GOSSAMER_TESTS_FLOW_DRIVER_H

#include "flow.h"
#include "table_core.h"

static struct table_core core;
static struct lock_queue queue; /* as of the latest result */
static const struct op BASE = {.timeout_ms = 700};

FIXTURE(setup)
{
    memset(&core, 0, sizeof core);
    return 0;
}

FIXTURE(teardown)
{
    return 0;
}

/* Runs one op of a flow at a given time. Returns whether the flow continues. */
static inline bool step(struct flow *flow, instant elapsed)
{
    struct result_value value = {.type = TYPE_TABLE, .body = slice_of(core.value, core.size)};
    struct result result = {.kind = flow->op.kind, .value_count = 1, .values = &value};

    assert_int_equal(flow->op.timeout_ms, BASE.timeout_ms);
    if (flow->op.kind == OP_UPDATE)
        value.body = table_core_change(&core, flow->op.kv.body);
    else if (core.size == 0)
        result = (struct result){.kind = OP_GET, .status = STATUS_MISSING};
    else if ((flow->op.condition & CONDITION_NONE_MATCH) && flow->op.etags[0] == core.latest)
        result.status = STATUS_NOT_MODIFIED;
    result.etag = core.latest;
    if (flow_lock_queue(&result, &queue) != STATUS_OK)
        queue.count = queue.holders = 0;
    return flow_resume(flow, &result, elapsed);
}

/* Runs a lock flow until it finishes or waits. Returns whether it waits. */
static inline bool waits(struct flow_lock *lock, instant elapsed)
{
    while (step(&lock->flow, elapsed))
        if (lock->flow.op.wait_ms > 0)
            return true;
    return false;
}

/* Fails the current op of a flow. Returns whether the flow continues. */
static inline bool fail_op(struct flow *flow, enum status status)
{
    return flow_resume(flow, &(struct result){.kind = flow->op.kind, .status = status}, 0);
}

/* Starts acquiring, by default a mutex with a TTL of 6 s. Returns whether the client waits. */
static inline bool acquire(struct flow_lock *lock)
{
    lock->limit = lock->limit ? lock->limit : 1;
    lock->ttl_ms = 6000;
    flow_lock_acquire(lock, &BASE);
    return waits(lock, 0);
}

/* Acquires a lock that must be available, and returns the token. */
static inline uint64_t hold(uint32_t limit)
{
    struct flow_lock lock = {.limit = limit};

    assert_false(acquire(&lock));
    assert_int_equal(lock.outcome, LOCK_OK);
    return lock.token;
}

/* An expired lease has the same effect. */
static inline void release(uint64_t token)
{
    struct flow_lock lock = {.token = token};

    flow_lock_release(&lock, &BASE);
    assert_false(waits(&lock, 0));
    assert_int_equal(lock.outcome, LOCK_OK);
}

#endif
