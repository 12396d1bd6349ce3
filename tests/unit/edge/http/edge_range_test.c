/* edge_range_test.c: which bytes a range is; over HTTP: tests/http/cases/54-ranges.txt. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

static unsigned cut(const char *range, size_t size, uint64_t *first, size_t *count)
{
    struct http_slot slot = {.range = slice_text(range)};
    struct slice body = slice_of("0123456789", size);
    unsigned status = edge_range_cut(&slot, 1, &body, first);

    *count = body.size;
    return status;
}

/* Every range of every value up to 10 bytes, against its definition. */
TEST(test_all_small_ranges)
{
    for (size_t size = 0; size <= 10; size++)
        for (uint64_t a = 0; a < 12; a++)
            for (uint64_t b = a; b < 12; b++) {
                char text[40];
                uint64_t first;
                size_t count, end = b < size ? b + 1 : size;

                snprintf(text, sizeof text, "bytes=%d-%d", (int)a, (int)b);
                assert_int_equal(cut(text, size, &first, &count), a < size ? 206 : 416);
                if (a < size) {
                    assert_int_equal(first, a);
                    assert_int_equal(count, end - a);
                }
                snprintf(text, sizeof text, "bytes=-%d", (int)b);
                assert_int_equal(cut(text, size, &first, &count), b && size ? 206 : 416);
                if (b && size)
                    assert_int_equal(count, b < size ? b : size);
            }
}
