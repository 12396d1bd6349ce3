/* redis_stream_say_test.c: ids of streams as clients write them, and errors with names in them. */
#include "redis_call.h"

#include "redis_stream.h"

#define ID(ms, number) ((stream_id)(ms) << 64 | (number))

TEST(test_ids)
{
    static const struct {
        const char *text;
        unsigned flags;
        stream_id id;
    } rows[] = {
        {"5-7", 0, ID(5, 7)},
        {"5", 0, ID(5, 0)},
        {"5", STREAM_END, ID(5, UINT64_MAX)},
        {"+05-007", STREAM_STRICT, ID(5, 7)},
        {"5-*", STREAM_AUTO, ID(5, 0)},
        {"-", 0, 0},
        {"+", 0, STREAM_ID_MAX},
        {"18446744073709551615-18446744073709551615", 0, STREAM_ID_MAX},
    };
    static const char *const none[] = {"",   "-",  "+",   "x",     "5-",
                                       "-5", "5 ", "5-*", "1-2-3", "18446744073709551616"};
    stream_id id;

    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(stream_parse(slice_text(rows[i].text), rows[i].flags, &id));
        assert_true(id == rows[i].id);
    }
    for (unsigned i = 0; i < sizeof(none) / sizeof(none[0]); i++)
        assert_false(stream_parse(slice_text(none[i]), STREAM_STRICT, &id));
}

TEST(test_names_in_errors)
{
    const struct slice words[] = {slice_text("XPENDING"), slice_text("a%b"),
                                  slice_text("two\r\nlines")};

    call_new();
    assert_string_equal(call_bytes(words, 3),
                        "-NOGROUP No such key 'a%b' or consumer group 'two  lines'");
}

TEST(test_long_texts)
{
    static char line[1200];
    char says[1200];

    call_new();
    for (int size = 253; size < 258; size++) {
        snprintf(line, sizeof line, "XADD s %d %0*d ''", size, size, 7);
        (void)call(line);
        snprintf(line, sizeof line, "XRANGE s %d +", size);
        snprintf(says, sizeof says, "*1 *2 $5 %d-0 *2 $%d %0*d $0 ", size, size, size, 7);
        SAYS(line, says);
    }
}
