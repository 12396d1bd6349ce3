/* flow_queue_test.c: which entries of a table hold the lock. */
#include "flow_driver.h"

/* Adds an entry and abandons the flow. */
static uint64_t enqueue(uint32_t limit)
{
    struct flow_lock lock = {.limit = limit, .ttl_ms = 1000};

    flow_lock_acquire(&lock, &BASE);
    (void)step(&lock.flow, 0);
    assert_int_equal(lock.status, STATUS_OK);
    return lock.token;
}

TEST_ANEW(test_the_first_entries_hold_the_lock)
{
    uint64_t first = enqueue(2), second = enqueue(2);

    enqueue(2);
    assert_int_equal(queue.count, 3);
    assert_int_equal(queue.holders, 2);
    assert_int_equal(queue.entries[0].token, first);
    release(first);
    assert_int_equal(queue.count, 2);
    assert_int_equal(queue.holders, 2);
    assert_int_equal(queue.entries[0].token, second);
}

/* Such an entry is about to be released. No waiter may pass it, because its client may become the
 * first in the queue, and so a holder. */
TEST_ANEW(test_an_entry_with_another_limit_blocks_later_ones)
{
    uint64_t first = enqueue(1), second = enqueue(3);

    enqueue(1);
    assert_int_equal(queue.holders, 1);
    release(first);
    assert_int_equal(queue.holders, 1);
    assert_int_equal(queue.entries[0].token, second);
    release(second);
    assert_int_equal(queue.holders, 1);
}

TEST_ANEW(test_a_table_with_other_entries_is_not_a_lock)
{
    struct table_op put = {
        .kind = TABLE_PUT, .range.from = slice_text("name"), .value = slice_text("value")};
    struct flow_lock lock = {0};
    struct table_builder request;
    uint8_t buffer[256];

    table_build_begin(&request, buffer, sizeof buffer);
    table_build_then(&request);
    table_build_op(&request, &put);
    table_build_else(&request);
    (void)table_core_change(&core, table_build_end(&request));
    flow_lock_observe(&lock, &BASE);
    assert_false(waits(&lock, 0));
    assert_int_equal(lock.outcome, LOCK_FAILED);
    assert_int_equal(lock.status, STATUS_TYPE);
}

TEST_ANEW(test_a_queue_may_be_full)
{
    struct flow_lock lock = {0};

    for (unsigned i = 0; i < TABLE_ENTRIES_MAX; i++)
        enqueue(1);
    assert_false(acquire(&lock));
    assert_int_equal(lock.outcome, LOCK_FAILED);
    assert_int_equal(lock.status, STATUS_TOO_LARGE);
}

/* Stores an entry of an ordinary table, with the lease 77. */
static void put_leased(const char *name)
{
    struct table_builder request;
    uint8_t buffer[256];

    table_build_begin(&request, buffer, sizeof buffer);
    table_build_then(&request);
    table_build_op(&request, &(struct table_op){.kind = TABLE_GRANT, .lease = 77, .ttl_ms = 1000});
    table_build_op(&request, &(struct table_op){
                                 .kind = TABLE_PUT, .range.from = slice_text(name), .lease = 77});
    table_build_else(&request);
    (void)table_core_change(&core, table_build_end(&request));
}

TEST_ANEW(test_lock_requests_do_not_write_to_an_ordinary_table)
{
    static const char *const names[] = {"/path", "0", "1", "Name", "config", "\xff"};
    static void (*const starts[])(struct flow_lock *, const struct op *) = {
        flow_lock_acquire, flow_lock_renew, flow_lock_release};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        for (size_t k = 0; k < sizeof starts / sizeof starts[0]; k++) {
            struct flow_lock lock = {.token = 77, .limit = 1, .ttl_ms = 6000};

            core.size = core.revision = core.latest = 0;
            put_leased(names[i]);
            starts[k](&lock, &BASE);
            assert_false(step(&lock.flow, 0));
            assert_true(lock.outcome == LOCK_FAILED && lock.status == STATUS_TYPE);
            assert_int_equal(core.latest, 1);
        }
    }
}

TEST_ANEW(test_an_entry_among_names_that_resemble_tokens_is_removed)
{
    static struct table table;
    struct flow_lock lock = {.client = 1};

    put_leased("007");
    assert_false(acquire(&lock));
    assert_true(lock.outcome == LOCK_FAILED && lock.status == STATUS_TYPE);
    assert_true(table_read(slice_of(core.value, core.size), &table));
    assert_true(table.entry_count == 1 && table.lease_count == 1);
}

TEST_ANEW(test_every_op_has_the_trace_id_of_the_first)
{
    struct flow_lock lock = {.token = hold(1), .note_size = 1};

    flow_lock_renew(&lock, &BASE);
    lock.flow.op.trace.bytes[0] = 7;
    assert_true(step(&lock.flow, 0));
    assert_int_equal(lock.flow.op.trace.bytes[0], 7);
}
