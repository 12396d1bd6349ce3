/* glob_test.c: patterns, against a plain reader of them that tries everything. */
#include "test.h"
#include "bytes.h"
#include "glob.h"
#include "prng.h"

static bool matches(const char *pattern, const char *text)
{
    return glob_matches(slice_text(pattern), slice_text(text));
}

TEST(test_patterns)
{
    assert_true(matches("*", ""));
    assert_true(matches("", ""));
    assert_false(matches("", "a"));
    assert_true(matches("a*c", "abbc"));
    assert_false(matches("a*c", "abb"));
    assert_true(matches("*ab*", "xaab"));
    assert_true(matches("h?llo", "hello"));
    assert_false(matches("h?llo", "hllo"));
    assert_true(matches("h[ae]llo", "hallo"));
    assert_false(matches("h[^e]llo", "hello"));
    assert_true(matches("[a-c]", "b"));
    assert_true(matches("[c-a]", "b"));
    assert_false(matches("[a-c]", "d"));
    assert_true(matches("\\*", "*"));
    assert_false(matches("\\*", "x"));
    assert_false(matches("[", "["));
    assert_false(matches("a[", "a"));
    assert_true(matches("a\\", "a\\"));
}

/* Tells whether `c` is in the class behind a '['; `rest` is what stands behind the class. */
static bool plain_class(const char *at, char c, const char **rest)
{
    bool is_not = *at == '^', is_in = false;

    for (at += is_not; *at && *at != ']'; at++) {
        char low = *at, high = *at;

        if (*at == '\\' && at[1])
            low = high = *++at;
        else if (at[1] == '-' && at[2])
            high = *(at += 2);
        is_in |= (c >= low && c <= high) || (c <= low && c >= high);
    }
    *rest = at + (*at != 0);
    return is_in != is_not;
}

static bool plain_matches(const char *pattern, const char *text)
{
    if (*pattern == '*')
        return plain_matches(pattern + 1, text) || (*text && plain_matches(pattern, text + 1));
    if (!*pattern || !*text)
        return !*pattern && !*text;
    if (*pattern == '[')
        return plain_class(pattern + 1, *text, &pattern) && plain_matches(pattern, text + 1);
    if (*pattern == '\\' && pattern[1])
        return pattern[1] == *text && plain_matches(pattern + 2, text + 1);
    return (*pattern == '?' || *pattern == *text) && plain_matches(pattern + 1, text + 1);
}

static void draw(struct prng *prng, const char *letters, char *text)
{
    size_t size = prng_next(prng) % 9;

    for (size_t i = 0; i < size; i++)
        text[i] = letters[prng_next(prng) % strlen(letters)];
    text[size] = 0;
}

TEST(test_all_agree_with_a_plain_reader)
{
    struct prng prng;
    char pattern[16], text[16];
    unsigned matched = 0;

    prng_init(&prng, 20);
    for (unsigned i = 0; i < 200000; i++) {
        bool is_match;

        draw(&prng, "aab*?[]^-\\c", pattern);
        draw(&prng, "aaabbc-]^", text);
        is_match = plain_matches(pattern, text);
        matched += is_match;
        if (matches(pattern, text) != is_match)
            fail_msg("%s and %s", pattern, text);
    }
    assert_in_range(matched, 1000, 199000);
}

/* Stars in front of what comes almost everywhere: every try would take all the others again. */
TEST(test_a_pattern_as_long_as_a_key)
{
    static char pattern[KEY_SIZE_MAX + 1], text[KEY_SIZE_MAX + 1];

    memset(text, 'a', KEY_SIZE_MAX);
    for (unsigned i = 0; i < KEY_SIZE_MAX; i++)
        pattern[i] = i % 2 ? 'a' : '*';
    assert_true(matches(pattern, text));
    pattern[KEY_SIZE_MAX - 1] = 'b';
    assert_false(matches(pattern, text));
    memset(pattern, '?', KEY_SIZE_MAX);
    assert_true(matches(pattern, text));
    text[KEY_SIZE_MAX - 1] = 0;
    assert_false(matches(pattern, text));
}
