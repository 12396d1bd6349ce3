/* field_test.c: every character, against the lists of the RFC, at every place of a word. */
#include "test.h"

#include "field.h"

TEST(test_every_character)
{
    static const char marks[] = "!#$%&'*+-.^_`|~";

    for (unsigned c = 0; c < 256; c++) {
        bool is_letter = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
        bool is_token = is_letter || (c >= '0' && c <= '9') || (c > 0 && strchr(marks, (int)c));

        for (unsigned at = 0; at < 19; at++) {
            uint8_t text[19];

            memset(text, 'x', sizeof text);
            text[at] = (uint8_t)c;
            assert_int_equal(field_is_token(slice_of(text, sizeof text)), is_token);
            assert_int_equal(field_is_value(slice_of(text, sizeof text)),
                             c == '\t' || (c >= ' ' && c != 0x7f));
            assert_int_equal(field_plain_size(slice_of(text, sizeof text)),
                             c >= ' ' && c < 0x7f ? sizeof text : at);
        }
    }
    assert_false(field_is_token(SLICE_NONE));
    assert_true(field_is_value(SLICE_NONE));
}

TEST(test_digits)
{
    static const struct {
        const char *text;
        size_t digits;
        uint64_t number;
    } rows[] = {{"", 0, 0}, {"g", 0, 0}, {"1a;x", 2, 0x1a}, {"00Ff\r\n", 4, 0xff}, {"-1", 0, 0}};
    uint64_t number;

    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(field_hex(slice_text(rows[i].text), &number), rows[i].digits);
        assert_int_equal(number, rows[i].number);
    }
}

TEST(test_digits_are_written)
{
    char text[] = "........";

    field_put_hex("\x00\x9a\xff", 3, text);
    assert_string_equal(text, "009aff..");
}
