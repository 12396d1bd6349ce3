/* edge_code_test.c: entity tags and cursors there and back. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_etag_round_trip)
{
    for (uint64_t etag = 1; etag; etag = etag << 5 | (etag & 3)) {
        uint8_t room[16];
        struct buffer buffer = {.data = room, .capacity = sizeof room, .max = sizeof room};
        struct edge_out out;
        uint64_t again;

        edge_out_begin(&out, &buffer, 13);
        edge_put_etag(&out, etag, "");
        assert_true(edge_etag_parse(slice_of(room + 1, 11), &again));
        assert_int_equal(again, etag);
        if (etag >> 58)
            break;
    }
}

TEST(test_bad_etags)
{
    static const char *const bad[] = {"", "AAAAAAAAAA", "AAAAAAAAAAAA", "AAAAAAAAAA!",
                                      "AAAAAAAAAAB"};
    uint64_t etag;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(edge_etag_parse(slice_text(bad[i]), &etag));
}

TEST(test_base64_decodes_only_the_one_spelling)
{
    uint8_t room[64];
    struct buffer buffer = {.data = room, .capacity = sizeof room, .max = sizeof room};
    struct slice decoded;

    assert_true(edge_base64_decode(&buffer, slice_text("aGVsbG8"), &decoded));
    assert_slice(decoded, "hello");
    assert_false(edge_base64_decode(&buffer, slice_text("aGVsbG9"), &decoded));
    assert_false(edge_base64_decode(&buffer, slice_text("a"), &decoded));
    assert_false(edge_base64_decode(&buffer, slice_text("aGVsbG8="), &decoded));
}

TEST(test_decimal_numbers_have_64_bits)
{
    uint64_t number;

    assert_true(edge_decimal(slice_text("18446744073709551615"), &number));
    assert_true(number == UINT64_MAX);
    assert_false(edge_decimal(slice_text("18446744073709551616"), &number));
    assert_false(edge_decimal(slice_text("1x"), &number));
    assert_false(edge_decimal(slice_text("-1"), &number));
    assert_true(edge_decimal(SLICE_NONE, &number));
    assert_int_equal(number, 0);
}
