/* text_test.c: UTF-8 validation, words, lists and numbers. */
#include "test.h"
#include "text.h"

TEST(test_distance)
{
    assert_int_equal(text_distance(slice_text("limit"), slice_text("limit"), 2), 0);
    assert_int_equal(text_distance(slice_text("limti"), slice_text("limit"), 2), 2);
    assert_int_equal(text_distance(slice_text("limt"), slice_text("limit"), 2), 1);
    assert_int_equal(text_distance(slice_text("colour"), slice_text("limit"), 2), 3);
    assert_int_equal(text_distance(slice_text("0123456789012345678901234"), slice_text("a"), 2), 3);
}

TEST(test_utf8)
{
    assert_true(text_is_utf8(SLICE_NONE));
    assert_true(text_is_utf8(slice_of("a\0\n\xc3\xa4\xf0\x9f\x98\x80", 9)));
    assert_false(text_is_utf8(slice_text("a\xc3")));
    assert_false(text_is_utf8(slice_text("\xc0\x80")));
    assert_false(text_is_utf8(slice_text("\xed\xa0\x80 a")));
}

TEST(test_words_ignore_case)
{
    assert_true(text_is_word(slice_text("GeT"), "get"));
    assert_false(text_is_word(slice_text("ge"), "get"));
    assert_int_equal(text_word_compare(slice_text("GET"), "get"), 0);
    assert_true(text_word_compare(slice_text("GE"), "get") < 0);
    assert_true(text_word_compare(slice_text("GETEX"), "get") > 0);
    assert_true(text_word_compare(slice_of("get\0", 4), "get") > 0);
}

TEST(test_character_classes)
{
    assert_true(text_is_visible(slice_text("!a~")));
    assert_false(text_is_visible(slice_text("a b")));
    assert_false(text_is_visible(slice_text("\x7f")));
    assert_true(text_is_alnum(slice_text("aZ0-"), "-"));
    assert_false(text_is_alnum(slice_text("a_"), "-"));
    assert_false(text_is_alnum(slice_of("a\0", 2), "-"));
    for (int c = 0; c < 256; c++) {
        const char *digits = "0123456789abcdefABCDEF", *at = memchr(digits, c, strlen(digits));
        int index = at ? (int)(at - digits) : -1;

        assert_int_equal(text_hex_digit((uint8_t)c), index < 16 ? index : index - 6);
    }
}

TEST(test_split_and_trim)
{
    struct slice list = slice_text(" a\t,,b");

    assert_true(slice_equal(text_trim(text_split(&list, ',')), slice_text("a")));
    assert_int_equal(text_split(&list, ',').size, 0);
    assert_true(slice_equal(text_split(&list, ','), slice_text("b")));
    assert_null(list.data);
}

TEST(test_numbers)
{
    struct slice text = slice_text("120ms"), huge = slice_text("99999999999999999999999");
    uint64_t number;

    assert_true(text_decimal(slice_text("18446744073709551615"), &number) && number == UINT64_MAX);
    assert_false(text_decimal(slice_text("18446744073709551616"), &number));
    assert_false(text_decimal(slice_text("+1"), &number));
    assert_false(text_decimal(SLICE_NONE, &number));
    assert_int_equal(text_take_digits(&text, &number), 3);
    assert_true(number == 120 && slice_equal(text, slice_text("ms")));
    assert_int_equal(text_take_digits(&huge, &number), 23);
    assert_true(number > UINT64_MAX / 100);
    assert_true(text_hex(slice_text("0aff"), 4, &number) && number == 0xaff);
    assert_false(text_hex(slice_text("0AFF"), 4, &number));
    assert_false(text_hex(slice_text("aff"), 4, &number));
}
