/* The subset of MessagePack, as seen in the fields of two messages. */
#include "sample.h"

/* Decodes a message whose only field has this key and value. */
static enum status field_of(unsigned type, uint8_t key, const uint8_t *value, size_t size)
{
    uint8_t body[64] = {0x81, key};
    struct message message;
    memcpy(body + 2, value, size);
    return stream_of(type, body, size + 2, &message);
}

#define number_of(...) field_of(MESSAGE_PING_REQ, 2, BYTES(__VA_ARGS__))
#define bytes_of(...) field_of(MESSAGE_SELF, 1, BYTES(__VA_ARGS__))
#define assert_accepted(...) assert_int_equal(number_of(__VA_ARGS__), STATUS_OK)
#define assert_refused(...) assert_int_equal(number_of(__VA_ARGS__), STATUS_BAD)

TEST(integers_have_one_spelling)
{
    assert_accepted(0x00);
    assert_accepted(0x7f);
    assert_accepted(0xcc, 0x80);
    assert_refused(0xcc, 0x7f);
    assert_accepted(0xcd, 0x01, 0x00);
    assert_refused(0xcd, 0x00, 0xff);
    assert_accepted(0xce, 0, 1, 0, 0);
    assert_refused(0xce, 0, 0, 0xff, 0xff);
    assert_accepted(0xcf, 0, 0, 0, 1, 0, 0, 0, 0);
    assert_refused(0xcf, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff);
    assert_accepted(0xcf, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff);
}

TEST(sizes_and_counts_have_one_spelling)
{
    struct message message;
    assert_int_equal(bytes_of(0xc4, 1, 'x'), STATUS_OK);
    assert_int_equal(bytes_of(0xc4, 2, 'x'), STATUS_BAD);
    assert_int_equal(bytes_of(0xc5, 0, 1, 'x'), STATUS_BAD);
    assert_int_equal(bytes_of(0xc6, 0, 0, 0, 1, 'x'), STATUS_BAD);
    assert_int_equal(stream_of(MESSAGE_PING_REQ, BYTES(0xde, 0, 1, 1, 2), &message), STATUS_BAD);
    assert_int_equal(datagram_of(BYTES(0x03, 0xdc, 0, 2, 5, 6), &message), STATUS_BAD);
}

TEST(types_outside_the_protocol_are_refused)
{
    for (unsigned head = 0x80; head <= 0xff; head++) {
        const uint8_t value[20] = {(uint8_t)head, 0x80, 1, 1, 1};
        unsigned accepted = 0;
        for (size_t size = 1; size < sizeof value; size++)
            accepted += field_of(MESSAGE_PING_REQ, 2, value, size) == STATUS_OK;
        assert_int_equal(accepted, head >= 0xcc && head <= 0xcf);
    }
}

TEST(bombs_are_refused_at_once)
{
    uint8_t arrays[4096];
    memset(arrays, 0x91, sizeof arrays);
    assert_refused(0xdd, 0x0f, 0xff, 0xff, 0xff);
    assert_refused(0xdf, 0xff, 0xff, 0xff, 0xff);
    assert_int_equal(bytes_of(0xc6, 0xff, 0xff, 0xff, 0xff), STATUS_BAD);
    assert_refused(0xdb, 0x7f, 0xff, 0xff, 0xff);
    struct message message;
    for (size_t i = 0; i < SAMPLE_COUNT; i++) {
        unsigned id = sample_layouts[i].id;
        assert_int_equal(datagram_of(BYTES((uint8_t)id, 0xdd, 0x0f, 0xff, 0xff, 0xff), &message),
                         STATUS_BAD);
        assert_int_equal(stream_of(id, BYTES(0xdd, 0x0f, 0xff, 0xff, 0xff), &message), STATUS_BAD);
        assert_int_equal(stream_of(id, BYTES(0xdf, 0x0f, 0xff, 0xff, 0xff), &message), STATUS_BAD);
        assert_int_equal(stream_of(id, arrays, 31, &message), STATUS_BAD);
        assert_int_equal(stream_of(id, arrays, sizeof arrays, &message), STATUS_BAD);
    }
}
