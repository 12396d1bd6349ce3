#include "test.h"
#include "bytes.h"
#include "os/host_file_decode.h"

#define LOST HOST_FILE_LOST

static void expect_size(const char *bytes, size_t size, const char *text)
{
    char *found = host_file_decode(slice_of(bytes, size));

    if (!text)
        assert_null(found);
    else
        assert_string_equal(found, text);
    free(found);
}

#define expect(literal, text) expect_size(literal, sizeof(literal) - 1, text)

TEST(test_utf8)
{
    expect("", "");
    expect("a", "a");
    expect("\xef\xbb\xbf"
           "a\r\nb\rc\n\nd\r\r\n",
           "a\nb\nc\n\nd\n\n");
    expect("\xc3\xa9\xe2\x82\xac\xf0\x9f\x8c\x8d", "\xc3\xa9\xe2\x82\xac\xf0\x9f\x8c\x8d");
    expect("a\xe9o", "a" LOST "o");
    expect("\xc3", LOST);
    expect("\xe2\x82z", LOST LOST "z");
    expect("\xc0\xaf", LOST LOST);    /* a longer form than needed */
    expect("\xed\xa0\x80", LOST);     /* half a character of UTF-16 */
    expect("\xf4\x90\x80\x80", LOST); /* beyond the last character */
    expect("\xff\x41", LOST "A");
    expect("a: \0b", NULL);
}

TEST(test_utf16_and_utf32)
{
    expect("\xff\xfe"
           "a\0\xe9\0\r\0\n\0",
           "a\xc3\xa9\n");
    expect("\xfe\xff\0a\0b", "ab");
    expect("a\0b\0", "ab"); /* without a mark */
    expect("\0a\0b", "ab");
    expect("\xff\xfe\x3c\xd8\x0d\xdf", "\xf0\x9f\x8c\x8d");
    expect("\xff\xfe\x3c\xd8"
           "a\0",
           LOST "a"); /* the second half is missing */
    expect("\xff\xfe"
           "a\0b",
           "a" LOST);
    expect("\xff\xfe"
           "a\0\0\0",
           NULL);
    expect("\xff\xfe\0\0"
           "a\0\0\0\x0d\xf3\x01\0",
           "a\xf0\x9f\x8c\x8d");
    expect("\0\0\0a\0\0\0b", "ab");
}
