/* jsonscan_test.c: the JSON scanner, against jansson. */
#include <jansson.h>

#include "jsonscan.h"
#include "prng.h"
#include "test.h"

TEST(test_fields_keep_their_text)
{
    struct jsonscan scan;
    uint8_t into[64];

    assert_true(jsonscan_open(
        &scan, slice_text("\xef\xbb\xbf {\"a\\n\": 1.10, \"b\": [1, {\"c \": \"]\"} ]}\n"), '{'));
    assert_true(jsonscan_next(&scan));
    assert_true(slice_equal(jsonscan_unquote(scan.name, into), slice_text("a\n")));
    assert_true(slice_equal(scan.value, slice_text("1.10")));
    assert_true(jsonscan_next(&scan));
    assert_true(slice_equal(slice_of(into, jsonscan_minify(scan.value, into)),
                            slice_text("[1,{\"c \":\"]\"}]")));
    assert_false(jsonscan_next(&scan));
    assert_true(scan.is_valid);
}

TEST(test_escapes)
{
    struct slice text = slice_of("\0\"\\\n\t\x1f\xc3\xa4", 8);
    struct buffer out;
    uint8_t into[64];

    assert_true(slice_equal(
        jsonscan_unquote(slice_text("\"\\u00e4\\u20ac\\ud83d\\ude00\\ud83d\\/\""), into),
        slice_text("\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80\xef\xbf\xbd/")));
    buffer_init(&out, sizeof(into));
    assert_true(jsonscan_quote(&out, text));
    assert_true(jsonscan_is_valid(slice_of(out.data, out.size)));
    assert_true(slice_equal(jsonscan_unquote(slice_of(out.data, out.size), into), text));
    buffer_close(&out);
}

TEST(test_depth_is_limited)
{
    char text[2 * JSONSCAN_DEPTH_MAX + 2];

    memset(text, '[', sizeof(text) / 2);
    memset(text + sizeof(text) / 2, ']', sizeof(text) / 2);
    assert_false(jsonscan_is_valid(slice_of(text, sizeof(text))));
    assert_true(jsonscan_is_valid(slice_of(text + 1, sizeof(text) - 2)));
}

TEST(test_mutations_agree_with_jansson)
{
    static const char VALID[] = "{\"a\":[1,-0.5,true,null,{}],\"b\\\"\":\"x\\n\",\"c\":false}";
    static const char BYTES[] = "{}[]\",:\\-.01 tn";
    unsigned valid = 0;
    struct prng rng;

    prng_init(&rng, 1);
    for (unsigned i = 0; i < 20000; i++) {
        char text[sizeof(VALID)];
        size_t size = sizeof(VALID) - 1 - (prng_chance(&rng, 1, 8) ? prng_below(&rng, 20) : 0);
        json_t *json;

        memcpy(text, VALID, sizeof(text));
        for (uint64_t n = prng_between(&rng, 1, 2); n > 0; n--)
            text[prng_below(&rng, size)] = BYTES[prng_below(&rng, sizeof(BYTES) - 1)];
        json = json_loadb(text, size, JSON_DECODE_ANY, NULL);
        assert_int_equal(jsonscan_is_valid(slice_of(text, size)), json != NULL);
        valid += json != NULL;
        json_decref(json);
    }
    assert_true(valid > 500);
}

TEST(test_a_caller_can_change_the_depth_limit)
{
    struct jsonscan scan;

    for (unsigned depth = 2; depth <= 3; depth++) {
        assert_true(jsonscan_open(&scan, slice_text("[{\"a\":[1]}]"), '['));
        scan.depth_max = depth;
        while (jsonscan_next(&scan))
            continue;
        assert_int_equal(scan.is_valid, depth == 3);
    }
}
