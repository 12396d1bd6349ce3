/* h2_chunks_test.c: chunks, whole and byte by byte. */
#include "test.h"

#include "h2.h"

static const char body[] = "5\r\nhello\r\n1;a=b\r\n \r\nA\r\n0123456789\r\n"
                           "0\r\nGrpc-Status: 0\r\nx:y\r\n\r\nnext";
#define DATA "hello 0123456789"

/* Takes the body in steps of `step` bytes and returns what is left behind it. */
static struct slice take(size_t step, char *data, struct slice *trailers)
{
    struct h2_chunks chunks = {0};
    size_t come = 0, size = 0;
    struct slice bytes = slice_of(body, 0), piece;

    for (;;) {
        enum h2_piece kind = h2_chunks_next(&chunks, 4, &bytes, &piece);

        if (kind == H2_MORE) {
            assert_true(come < sizeof body - 1);
            come = come + step < sizeof body - 1 ? come + step : sizeof body - 1;
            bytes.size = come - (size_t)(bytes.data - (const uint8_t *)body);
        } else if (kind == H2_DATA) {
            memcpy(data + size, piece.data, piece.size);
            size += piece.size;
        } else {
            assert_int_equal(kind, H2_END);
            data[size] = 0;
            *trailers = piece;
            return bytes;
        }
    }
}

TEST(test_chunks_are_taken_apart)
{
    char data[sizeof body];
    struct slice trailers, name, value;

    for (size_t step = 1; step < sizeof body; step++) {
        struct slice rest = take(step, data, &trailers);

        assert_string_equal(data, DATA);
        if (step == sizeof body - 1)
            assert_true(slice_equal(rest, slice_text("next")));
    }
    assert_true(h2_trailers_next(&trailers, &name, &value));
    assert_true(slice_equal(name, slice_text("Grpc-Status")));
    assert_true(slice_equal(value, slice_text("0")));
    assert_true(h2_trailers_next(&trailers, &name, &value));
    assert_true(slice_equal(value, slice_text("y")));
    assert_false(h2_trailers_next(&trailers, &name, &value));
}

TEST(test_what_is_no_chunk_is_refused)
{
    static const char *const bad[] = {
        "x\r\n", "\r\n", "5\nhello", "1\r\nab\r\n", "12345678901234\r\n", "0\r\na: b\n\r\n"};

    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct h2_chunks chunks = {0};
        struct slice bytes = slice_text(bad[i]), piece;
        enum h2_piece kind;

        while ((kind = h2_chunks_next(&chunks, 4, &bytes, &piece)) == H2_DATA)
            ;
        assert_int_equal(kind, H2_MALFORMED);
    }
}
