/* Bodies of frames: what may be left out, what must be refused. */
#include "sample.h"

TEST(zero_fields_take_no_bytes)
{
    for (size_t i = 0; i < SAMPLE_COUNT; i++) {
        struct message zero = {.kind = (enum message_kind)sample_layouts[i].id}, got;
        uint8_t body[8];
        struct writer out = writer_over(body, sizeof body);
        assert_int_equal(wire_stream_size(&zero), 1);
        assert_int_equal(wire_stream_encode(&out, &zero), STATUS_OK);
        assert_int_equal(out.size, 1);
        assert_int_equal(body[0], 0x80);
        assert_int_equal(wire_stream_decode(zero.kind, writer_done(&out), &got), STATUS_OK);
        sample_assert_equal(&sample_layouts[i], &zero, &got);
    }
}

TEST(keys_must_ascend)
{
    struct message got;
    unsigned type = MESSAGE_PING_REQ;
    assert_int_equal(stream_of(type, BYTES(0x82, 1, 5, 2, 6), &got), STATUS_OK);
    assert_int_equal(got.ping_req.seq, 5);
    assert_int_equal(got.ping_req.target, 6);
    assert_int_equal(stream_of(type, BYTES(0x82, 2, 6, 1, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x82, 1, 5, 1, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x82, 30, 5, 30, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x81, 0, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x81, 0xff, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x81, 0xa1, 'a', 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x81, 0xc4, 1, 1, 5), &got), STATUS_BAD);
    assert_int_equal(stream_of(type, BYTES(0x81, 0xcc, 1, 5), &got), STATUS_BAD); /* overlong */
    assert_int_equal(got.kind, MESSAGE_NONE);
    assert_int_equal(got.ping_req.seq, 0);
}

TEST(unknown_keys_are_refused)
{
    struct message got;
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0x82, 1, 5, 3, 6), &got), STATUS_BAD);
}

TEST(trailing_bytes_are_refused)
{
    struct message got;
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0x81, 1, 5, 0), &got), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0x80, 0x80), &got), STATUS_BAD);
}

TEST(a_body_is_one_map)
{
    struct message got;
    assert_int_equal(stream_of(MESSAGE_PING_REQ, NULL, 0, &got), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0x92, 5, 6), &got), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0x05), &got), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0xc0), &got), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0xc4, 0), &got), STATUS_BAD);
}

TEST(unknown_types_are_refused)
{
    struct message got;
    assert_int_equal(stream_of(0x5f, BYTES(0x80), &got), STATUS_BAD);
    assert_int_equal(stream_of(0, BYTES(0x80), &got), STATUS_BAD);
    assert_int_equal(stream_of(256 + MESSAGE_PING, BYTES(0x80), &got), STATUS_BAD);
    assert_int_equal(got.kind, MESSAGE_NONE);
}

TEST(what_does_not_fit_leaves_the_writer_as_it_was)
{
    uint8_t arena[SAMPLE_ARENA], body[2048];
    for (size_t i = 0; i < SAMPLE_COUNT; i++) {
        struct message message;
        sample_golden(&sample_layouts[i], &message, arena);
        size_t size = wire_stream_size(&message);
        for (size_t room = 0; room < size; room++) {
            struct writer out = writer_over(body, room);
            assert_int_equal(wire_stream_encode(&out, &message), STATUS_FULL);
            assert_int_equal(out.size, 0);
            assert_false(out.is_full);
        }
        struct writer exact = writer_over(body, size);
        assert_int_equal(wire_stream_encode(&exact, &message), STATUS_OK);
        assert_int_equal(exact.size, size);
    }
}

static void take(void *context, struct slice bytes)
{
    write_slice(context, bytes);
}

TEST(poured_bytes_are_the_encoded_ones)
{
    uint8_t arena[SAMPLE_ARENA], body[2048], poured[2048];
    for (size_t i = 0; i < SAMPLE_COUNT; i++) {
        struct message message;
        sample_golden(&sample_layouts[i], &message, arena);
        struct writer out = writer_over(body, sizeof body);
        struct writer pieces = writer_over(poured, sizeof poured);
        assert_int_equal(wire_stream_encode(&out, &message), STATUS_OK);
        wire_stream_pour(&message, take, &pieces);
        assert_true(slice_equal(writer_done(&pieces), writer_done(&out)));
    }
}

TEST(the_largest_value_comes_back)
{
    uint8_t *value = calloc(1, VALUE_SIZE_MAX), *body = malloc(FRAME_BODY_MAX);
    assert_non_null(value);
    assert_non_null(body);
    value[0] = 1;
    value[VALUE_SIZE_MAX - 1] = 2;
    struct message sent = {.kind = MESSAGE_OP, .op = {.body = slice_of(value, VALUE_SIZE_MAX)}};
    struct message got;
    struct writer out = writer_over(body, FRAME_BODY_MAX);
    assert_int_equal(wire_stream_encode(&out, &sent), STATUS_OK);
    assert_int_equal(wire_stream_decode(MESSAGE_OP, writer_done(&out), &got), STATUS_OK);
    assert_true(slice_equal(got.op.body, sent.op.body));
    free(value);
    free(body);
}
