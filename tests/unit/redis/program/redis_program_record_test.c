/* redis_program_record_test.c: the records of programs and their replies. */
#include "redis_program.h"
#include "test.h"

TEST(test_a_head_is_read_as_it_was_written)
{
    const struct program_head head = {PROGRAM_NOLOOP, 3, 100, 7, slice_text("a/"), slice_text("c")};
    buffer_auto program = {.max = 256};
    struct program_head read;
    struct reader in;

    assert_true(program_put_head(&program, &head));
    in = reader_over(buffer_slice(&program));
    assert_true(program_take_head(&in, &read));
    assert_true(read.database == 3 && read.deletes_max == 100 && read.trace_us == 7);
    assert_true(slice_equal(read.prefix, head.prefix) && slice_equal(read.channels, head.channels));
    assert_true(program_wants_used(buffer_slice(&program)));
    for (size_t size = 0; size < program.size; size++)
        assert_false(program_wants_used(slice_of(program.data, size)));
}

TEST(test_a_record_that_does_not_fit_is_left_out_whole)
{
    buffer_auto reply = {.max = 40};
    struct program_record record;
    struct value_used used;
    struct reader in;

    program_put_used(&reply, &(struct value_used){slice_text("first"), 5, 9});
    program_put_used(&reply, &(struct value_used){slice_text("second"), 0, 9});
    in = reader_over(buffer_slice(&reply));
    assert_true(program_take(&in, &record) && program_read_used(&record, &used));
    assert_true(slice_equal(used.name, slice_text("first")) && used.before == 5 && used.after == 9);
    assert_false(program_take(&in, &record) || in.is_bad);
}
