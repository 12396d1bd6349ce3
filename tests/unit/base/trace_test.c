/* trace_test.c: every code has a name, a text that fits its integers, and a level. */
#include <stdbool.h>

#include "test.h"
#include "bytes.h"
#include "status.h"
#include "trace.h"

static bool text_is_sound(const char *text)
{
    for (const char *brace = strchr(text, '{'); brace; brace = strchr(brace + 1, '{'))
        if (brace[1] < 'a' || brace[1] > 'c' || !strchr("}:", brace[2]) || !strchr(brace, '}') ||
            (brace[2] == ':' && brace[4] == '}' && !strchr("xkps", brace[3])))
            return false;
    return *text != 0;
}

TEST(test_table_is_sound)
{
    for (int i = 0; i < TRACE_COUNT; i++) {
        enum trace_code code = (enum trace_code)i;

        assert_true(text_is_sound(trace_text(code)));
        assert_true(strlen(trace_name(code)) > 0);
        assert_in_range(trace_level_of(code), LEVEL_ERROR, LEVEL_TRACE);
    }
    assert_string_equal(trace_name(TRACE_JOINED), "JOINED");
    assert_int_equal(trace_level_of(TRACE_MEMBER_DEAD), LEVEL_WARN);
}

TEST(test_words)
{
    const uint64_t numbers[3] = {0xab, 12, 0};
    struct label names[3] = {0};
    char text[128];

    trace_words(TRACE_MEMBER_DEAD, numbers, names, text, sizeof text);
    assert_string_equal(text, "member 00000000000000ab is dead, incarnation 12");
    trace_words(TRACE_MEMBER_DEAD, numbers, names, text, 20); /* no half of a number */
    assert_string_equal(text, "member ");
    names[0] = label_make(slice_text("peer-7"));
    trace_words(TRACE_MEMBER_DEAD, numbers, names, text, sizeof text);
    assert_string_equal(text, "member peer-7 is dead, incarnation 12");
    assert_true(trace_is_peer(TRACE_MEMBER_DEAD, 0));
    assert_false(trace_is_peer(TRACE_MEMBER_DEAD, 1));
}

/* No legend of numbers in a line: states, statuses and answers are words. */
TEST(test_numbers_that_stand_for_words)
{
    const uint64_t told[3] = {0xab, 1, 0}, odd[3] = {0xab, 77, 0}, key[3] = {1, 0x7c2, 3};
    const uint64_t refused[3] = {0xab, STATUS_INVITE_OLD, 0}, plain[3] = {0xab, 0, 0};
    char text[160];

    trace_words(TRACE_FORGOTTEN, told, NULL, text, sizeof text);
    assert_string_equal(text, "00000000000000ab was forgotten at an operator's request");
    trace_words(TRACE_FORGOTTEN, odd, NULL, text, sizeof text); /* no word of a later version */
    assert_string_equal(text, "00000000000000ab was forgotten 77");
    trace_words(TRACE_INVITE_SHOWN, refused, NULL, text, sizeof text);
    assert_string_equal(text + 16, " asked to join with an invite: the invite has expired; run "
                                   "`gossamer invite` on a member to get a new one");
    trace_words(TRACE_KEYRING_CHANGED, key, NULL, text, sizeof text);
    assert_string_equal(text, "the cluster keys changed: 3 installed, the primary key is 07c2");
    trace_words(TRACE_NODE_OPENED, plain, NULL, text, sizeof text); /* a word may be empty */
    assert_string_equal(text, "the store is open; its id in version vectors is 00000000000000ab");
}

static void collect(void *context, enum trace_code code, uint64_t a, uint64_t b, uint64_t c)
{
    uint64_t *sums = context;

    sums[0] += code;
    sums[1] += a + 10 * b + 100 * c;
}

TEST(test_point_reaches_the_sink)
{
    uint64_t sums[2] = {0};
    struct trace_sink sink = {collect, sums}, off = {NULL, NULL};

    trace_point(&sink, TRACE_JOINED, 1, 2, 3);
    trace_point(&off, TRACE_JOINED, 1, 2, 3);
    trace_point(NULL, TRACE_JOINED, 1, 2, 3);
    assert_int_equal(sums[0], TRACE_JOINED);
    assert_int_equal(sums[1], 321);
}
