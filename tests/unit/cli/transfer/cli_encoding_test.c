/* Text in other encodings, with marks and without. */
#include "cli_preview.h"

#include "transfer/cli_import.h"

TEST(test_marks)
{
    struct slice text = slice_of("\xFF\xFEk\0", 4);

    assert_string_equal(cli_encoding_mark(&text), "UTF-16LE");
    assert_int_equal(text.size, 2);
    text = slice_of("\xFF\xFE\0\0", 4);
    assert_string_equal(cli_encoding_mark(&text), "UTF-32LE");
    text = slice_text("\xEF\xBB\xBFkey");
    assert_string_equal(cli_encoding_mark(&text), "UTF-8");
    assert_null(cli_encoding_mark(&text));
    assert_true(slice_equal(text, slice_text("key")));
}

TEST(test_what_is_no_text_is_found)
{
    struct buffer into;
    size_t bad;

    buffer_init(&into, 100);
    assert_true(cli_encoding_read(slice_text("Gr\xFC\xDF"
                                             "e"),
                                  "WINDOWS-1252", &into, &bad));
    assert_true(slice_equal(slice_of(into.data, into.size), slice_text("Gr\xC3\xBC\xC3\x9F"
                                                                       "e")));
    assert_false(cli_encoding_read(slice_text("ab\xFC"), "UTF-8", NULL, &bad));
    assert_int_equal(bad, 2);
    assert_false(cli_encoding_read(slice_text("ab\xC3"), "UTF-8", NULL, &bad)); /* cut */
    assert_int_equal(bad, 2);
    assert_false(cli_encoding_read(slice_text("ab"), "KLINGON", NULL, &bad));
    assert_true(bad == SIZE_MAX);
    buffer_close(&into);
}

TEST(test_lines)
{
    assert_int_equal(cli_lines(slice_text("a\nb\r\nc\rd")), 3);
    assert_int_equal(cli_lines(slice_text("\r")), 1);
    assert_int_equal(cli_lines(SLICE_NONE), 0);
}

TEST(test_files_of_windows)
{
    static const char utf16[] = "\xFF\xFEk\0e\0y\0,\0v\0\r\0\n\0a\0,\0\xFC\0\r\0\n\0";

    ASSERT_READ("{\"key\":\"a\",\"value\":\"\xC3\xBC\"}\n", utf16, NULL);
    ASSERT_READ("{\"key\":\"a\",\"value\":\"\xC3\xBC\"}\n", "key;v\na;\xFC\n", "--encoding",
                "ISO-8859-1");
    ASSERT_REFUSED("line 2: \"a;\" is followed by the byte 0xFC, which is not valid UTF-8",
                   "--encoding", "key;v\na;\xFC\n", NULL);
    ASSERT_REFUSED("looks like UTF-16", "--encoding UTF-16LE", "k\0,\0v\0\n\0", NULL);
    ASSERT_REFUSED("unknown encoding \"x\"", "iconv -l", "a,b\n", "--encoding", "x");
}

/* What is nearly the encoding of a file must not change it without a word. */
TEST(test_encodings_that_are_nearly_right)
{
    struct told told;

    ASSERT_REFUSED(
        "line 2: \"a;1 \" is followed by the byte 0x80, which is a control character in ISO-8859-1",
        "WINDOWS-1252", "key;v\na;1 \x80\n", "--encoding", "ISO-8859-1");
    ASSERT_READ("{\"key\":\"a\",\"value\":\"1 \xE2\x82\xAC\"}\n", "key;v\na;1 \x80\n", "--encoding",
                "WINDOWS-1252");
    ASSERT_REFUSED("not valid SHIFT_JIS", "CP932", "key;v\na;\x87\x40\n", "--encoding",
                   "SHIFT_JIS");
    ASSERT_READ("{\"key\":\"a\",\"value\":\"\xE2\x91\xA0\\\\\"}\n", "key;v\na;\x87\x40\\\n",
                "--encoding", "CP932");
    PREVIEW(&told, "key;v\na;C:\\a\n", "--encoding", "SHIFT_JIS");
    assert_has(told.err, "line 2: SHIFT_JIS decodes a backslash as \xC2\xA5; use --encoding CP932");
}
