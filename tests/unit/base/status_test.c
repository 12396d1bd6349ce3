/* status_test.c: every code of the table has its text and survives the wire; no other does. */
#include "test.h"
#include "status.h"

TEST(test_every_code_survives_the_wire)
{
#define STATUS(NAME, code, text)                                                                   \
    assert_int_equal(status_from_wire(code), STATUS_##NAME);                                       \
    assert_string_equal(status_text(STATUS_##NAME), text);
#include "status.def"
#undef STATUS
    assert_int_equal(STATUS_OK, 0);
}

TEST(test_invented_code_is_bad)
{
    assert_int_equal(status_from_wire(65535), STATUS_BAD);
    assert_int_equal(status_from_wire(UINT32_MAX), STATUS_BAD);
    assert_string_equal(status_text((enum status)9999), "unknown status");
}

TEST(test_texts_differ)
{
    static const char *const texts[] = {
#define STATUS(NAME, code, text) text,
#include "status.def"
#undef STATUS
    };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        for (size_t j = 0; j < i; j++)
            assert_string_not_equal(texts[i], texts[j]);
}
