/* txn_test.c: transactions as bytes: what was written is read, and nothing else is. */
#include "test.h"
#include "txn.h"

static struct slice request(void *room, size_t size, unsigned count)
{
    struct txn_part part = {.ns = slice_text("ns"),
                            .key = slice_text("key"),
                            .type = 14,
                            .then = slice_text("then"),
                            .other = slice_text("o")};
    struct writer out = writer_over(room, size);

    for (unsigned i = 0; i < count; i++)
        txn_part_put(&out, &part);
    assert_int_equal(out.size, count * txn_part_size(&part));
    return writer_done(&out);
}

TEST(test_parts_are_read_as_they_were_written)
{
    uint8_t room[256];
    struct reader in = reader_over(request(room, sizeof(room), 2));
    struct txn_part part;

    for (unsigned i = 0; i < 2; i++) {
        assert_true(txn_part_take(&in, &part));
        assert_true(slice_equal(part.ns, slice_text("ns")));
        assert_true(slice_equal(part.key, slice_text("key")));
        assert_true(slice_equal(part.then, slice_text("then")));
        assert_true(slice_equal(part.other, slice_text("o")));
        assert_int_equal(part.type, 14);
    }
    assert_false(txn_part_take(&in, &part));
}

TEST(test_a_request_that_is_cut_off_has_no_parts)
{
    static uint8_t room[(TXN_SCRIPT_PARTS_MAX + 1) * 64];
    struct slice bytes = request(room, sizeof(room), 2);

    assert_int_equal(txn_count(bytes), 2);
    for (size_t size = 1; size < bytes.size; size++)
        assert_int_equal(txn_count(slice_of(bytes.data, size)), size == bytes.size / 2);
    assert_int_equal(txn_count(SLICE_NONE), 0);
    assert_int_equal(txn_count(request(room, sizeof(room), TXN_SCRIPT_PARTS_MAX)),
                     TXN_SCRIPT_PARTS_MAX);
    assert_int_equal(txn_count(request(room, sizeof(room), TXN_SCRIPT_PARTS_MAX + 1)), 0);
}

TEST(test_a_reply_has_an_answer_for_each_part)
{
    uint8_t room[64];
    struct writer out = writer_over(room, sizeof(room));
    struct txn_reply reply;

    write_u8(&out, 1);
    txn_answer_put(&out, slice_text("first"));
    txn_answer_put(&out, SLICE_NONE);
    assert_true(txn_reply_open(writer_done(&out), &reply) && reply.is_then);
    assert_true(slice_equal(txn_answer_take(&reply), slice_text("first")));
    assert_int_equal(txn_answer_take(&reply).size, 0);
    assert_true(reader_is_done(&reply.in));
    assert_false(txn_reply_open(SLICE_NONE, &reply));
}

TEST(test_what_is_asked_of_a_key_is_read_whole_or_not_at_all)
{
    struct txn_message ask = {.step = TXN_APPLY,
                              .name = {7, 8},
                              .wall_ms = 9,
                              .is_then = true,
                              .time = 10,
                              .type = 11,
                              .then = slice_text("then"),
                              .other = slice_text("other")},
                       read;
    uint8_t room[TXN_MESSAGE_SIZE + 9];
    struct writer out = writer_over(room, sizeof(room));

    txn_message_put(&out, &ask);
    assert_int_equal(out.size, sizeof(room));
    assert_true(txn_message_take(writer_done(&out), &read));
    assert_int_equal(read.step, TXN_APPLY);
    assert_true(read.name.actor == 7 && read.name.stamp == 8 && read.wall_ms == 9 && read.is_then);
    assert_int_equal(read.time, 10);
    assert_true(slice_equal(read.then, ask.then) && slice_equal(read.other, ask.other));
    for (size_t size = 0; size < TXN_MESSAGE_SIZE + 4; size++)
        assert_false(txn_message_take(slice_of(room, size), &read));
    room[0] = TXN_STEPS;
    assert_false(txn_message_take(writer_done(&out), &read));
}
