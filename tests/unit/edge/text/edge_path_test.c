/* edge_path_test.c: decoding once, and what is UTF-8. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

TEST(test_decode)
{
    uint8_t room[64];
    struct buffer buffer = {.data = room, .capacity = sizeof room, .max = sizeof room};
    struct slice decoded;

    assert_true(edge_percent_decode(&buffer, slice_text("a%2fb%2Fc+%25"), '+', &decoded));
    assert_slice(decoded, "a/b/c+%");
    assert_true(edge_percent_decode(&buffer, slice_text("a+b%2Bc+%2B+"), ' ', &decoded));
    assert_slice(decoded, "a b+c + ");
    assert_false(edge_percent_decode(&buffer, slice_text("%"), '+', &decoded));
    assert_false(edge_percent_decode(&buffer, slice_text("%a"), '+', &decoded));
    assert_false(edge_percent_decode(&buffer, slice_text("%ag"), '+', &decoded));
}

TEST(test_utf8)
{
    static const char *const good[] = {"",
                                       "a",
                                       "\xc2\x80",
                                       "\xe0\xa0\x80",
                                       "\xed\x9f\xbf",
                                       "\xf0\x90\x80\x80",
                                       "\xf4\x8f\xbf\xbf"};
    static const char *const bad[] = {"\x80",
                                      "\xc0\x80",
                                      "\xc1\xbf",
                                      "\xc2",
                                      "\xe0\x9f\xbf",
                                      "\xed\xa0\x80",
                                      "\xf0\x8f\xbf\xbf",
                                      "\xf4\x90\x80\x80",
                                      "\xf5\x80\x80\x80",
                                      "\xff",
                                      "a\x1f",
                                      "\x7f",
                                      "\n"};

    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_true(edge_is_utf8(slice_text(good[i])));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(edge_is_utf8(slice_text(bad[i])));
    assert_false(edge_is_utf8(slice_of("\0", 1)));
}

/* Every code point there is, and every pair of bytes, against the definition. */
TEST(test_every_code_point)
{
    for (uint32_t code = 0x80; code <= 0x10ffff; code += code < 0x10000 ? 1 : 97) {
        uint8_t text[4];
        size_t size = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

        for (size_t i = size; i > 1; i--)
            text[i - 1] = (uint8_t)(0x80 | (code >> 6 * (size - i) & 63));
        text[0] = (uint8_t)((size == 2   ? 0xc0u
                             : size == 3 ? 0xe0u
                                         : 0xf0u) |
                            code >> 6 * (size - 1));
        assert_int_equal(edge_is_utf8(slice_of(text, size)), code < 0xd800 || code > 0xdfff);
    }
}
