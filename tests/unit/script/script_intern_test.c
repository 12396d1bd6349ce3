/* script_intern_test.c: equal strings are one object, and similar ones do not collide. */
#include "test.h"
#include "like_redis.h"

/* Collisions are counted as work, so quadratic time would exceed the bound. */
TEST(test_similar_strings_take_linear_time)
{
    static const unsigned PADS[] = {100, 400};
    unsigned pauses;
    char text[256];

    for (size_t i = 0; i < sizeof PADS / sizeof PADS[0]; i++) {
        (void)snprintf(text, sizeof text,
                       "local t, pad = {}, ('x'):rep(%u) for i = 1000, 6999 do "
                       "t['{\"id\":' .. i .. pad] = i end return t['{\"id\":5000' .. pad]",
                       PADS[i]);
        assert_string_equal(run_script_within(text, 500000, &pauses), ":5000\r\n");
    }
}

/* Strings become garbage and are made again in every phase of the collector. */
TEST(test_a_string_that_is_made_again_survives_the_sweep)
{
    assert_string_equal(run_script("local kept, wrong = {}, 0 for i = 1, 9000 do "
                                   "kept[i % 7] = 'a' .. i % 300 local other = {'b' .. i} "
                                   "if i > 6 and kept[(i - 6) % 7] ~= 'a' .. (i - 6) % 300 then "
                                   "wrong = wrong + 1 end end return wrong"),
                        ":0\r\n");
}
