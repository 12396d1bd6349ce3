/* text_test.c: UTF-8 validation, and the distance between words. */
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
