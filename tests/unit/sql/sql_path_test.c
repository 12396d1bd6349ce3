/* sql_path_test.c: a JSON path finds a name however the document and the path escape it. */
#include <stdio.h>

#include "prng.h"
#include "sql_fixture.h"
#include "test.h"

#define NAME_LENGTH 3u

/* Two ways to write each character in a JSON string. */
static const char *const SPELLINGS[][2] = {
    {"a", "\\u0061"},    {"ö", "\\u00F6"}, {"/", "\\/"},     {"\\t", "\\u0009"},
    {"\\\\", "\\u005c"}, {".", "\\u002e"}, {"[", "\\u005b"}, {"😀", "\\ud83d\\ude00"}};

TEST(test_random_spellings_match_and_damaged_ones_are_safe)
{
    static const char DAMAGE[] = "\"\\.[]#-$:{u0";
    struct sql_fixture fixture;
    struct prng rng;

    prng_init(&rng, 1);
    sql_fixture_open(&fixture);
    for (unsigned i = 0; i < 600; i++) {
        char names[3][64], text[384], *damaged;
        size_t sizes[3] = {0};
        json_t *result;

        for (unsigned c = 0; c < NAME_LENGTH; c++) {
            uint64_t character = prng_below(&rng, sizeof(SPELLINGS) / sizeof(*SPELLINGS));

            for (unsigned n = 0; n < 3; n++)
                sizes[n] += (size_t)snprintf(names[n] + sizes[n], sizeof(names[n]) - sizes[n], "%s",
                                             SPELLINGS[character][prng_below(&rng, 2)]);
        }
        (void)snprintf(text, sizeof(text),
                       "SELECT '{\"x\":0,\"%s\":[0,{\"%s\":7}]}' ->> '$.\"%s\"[#-1].\"%s\"'",
                       names[0], names[1], names[2], names[0]);
        result = sql_fixture_query(&fixture, text);
        if (json_integer_value(
                json_array_get(json_array_get(json_object_get(result, "rows"), 0), 0)) != 7)
            fail_msg("%s", text);
        json_decref(result);

        damaged = &text[prng_below(&rng, strlen(text))];
        if ((uint8_t)*damaged < 0x80) /* the fixture needs valid UTF-8 */
            *damaged = DAMAGE[prng_below(&rng, sizeof(DAMAGE) - 1)];
        result = sql_fixture_query(&fixture, text);
        assert_true(result || fixture.error.status == STATUS_BAD);
        json_decref(result);
    }
    sql_fixture_close(&fixture);
}
