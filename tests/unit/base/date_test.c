/* date_test.c: days against known ones, and against a plain count of days. */
#include "test.h"

#include "bytes.h"
#include "date.h"

#define NOW_MS 1795257600123u /* 2026-11-21 */

static void expect(uint64_t ms, const char *http, const char *rfc3339)
{
    char text[30] = "";

    date_http(ms, text);
    assert_string_equal(text, http);
    date_rfc3339(ms, text);
    text[24] = 0;
    assert_string_equal(text, rfc3339);
}

TEST(test_known_days)
{
    expect(0, "Thu, 01 Jan 1970 00:00:00 GMT", "1970-01-01T00:00:00.000Z");
    expect(951782399999, "Mon, 28 Feb 2000 23:59:59 GMT", "2000-02-28T23:59:59.999Z");
    expect(951782400000, "Tue, 29 Feb 2000 00:00:00 GMT", "2000-02-29T00:00:00.000Z");
    expect(951868800000, "Wed, 01 Mar 2000 00:00:00 GMT", "2000-03-01T00:00:00.000Z");
    expect(1795257600123, "Sat, 21 Nov 2026 10:40:00 GMT", "2026-11-21T10:40:00.123Z");
    expect(4107542400000, "Mon, 01 Mar 2100 00:00:00 GMT", "2100-03-01T00:00:00.000Z");
    expect(UINT64_MAX, "Fri, 31 Dec 9999 23:59:59 GMT", "9999-12-31T23:59:59.999Z");
}

TEST(test_dates_of_clients)
{
    static const struct {
        const char *text;
        uint64_t ms; /* 0: it is none */
    } rows[] = {
        {"Sun, 06 Nov 1994 08:49:37 GMT", 784111777000},
        {"Sunday, 06-Nov-94 08:49:37 GMT", 784111777000},
        {"Sun Nov  6 08:49:37 1994", 784111777000},
        {"Tue, 29 Feb 2000 00:00:00 GMT", 951782400000},
        {"Tuesday, 29-Feb-00 00:00:00 GMT", 951782400000},
        {"Fri, 31 Dec 9999 23:59:59 GMT", 253402300799000},
        {"Friday, 20-Nov-76 10:40:00 GMT", 3373094400000},
        {"Mon, 06 Nov 1994 08:49:37 GMT", 0}, /* it was a Sunday */
        {"Sun, 06 Nov 1994 08:49:37 UTC", 0},
        {"Sun, 6 Nov 1994 08:49:37 GMT", 0},
        {"sun, 06 nov 1994 08:49:37 gmt", 0},
        {"Sun, 30 Feb 2000 00:00:00 GMT", 0},
        {"Sun, 00 Jan 2000 00:00:00 GMT", 0},
        {"Sun, 06 Nov 1994 25:49:37 GMT", 0},
        {"Wed, 31 Dec 1969 23:59:59 GMT", 0},
        {"Sunday, 06-Nov-9x 08:49:37 GMT", 0},
        {", 06-Nov-94 08:49:37 GMT", 0},
        {"1994-11-06T08:49:37Z", 0},
        {"", 0},
    };
    uint64_t ms;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool is_date = date_read(slice_text(rows[i].text), NOW_MS, &ms);

        if (is_date != (rows[i].ms > 0) || (is_date && ms != rows[i].ms))
            fail_msg("%s: %d, %llu", rows[i].text, is_date, (unsigned long long)ms);
    }
}

/* Every day of four centuries follows the one before. */
TEST(test_every_day)
{
    static const unsigned lengths[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    unsigned year = 1970, month = 1, day = 1;
    char expected[12], date[29];
    uint64_t read;

    for (uint64_t at = 0; at < 146097; at++) {
        bool is_leap = (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;
        char room[24];

        date_rfc3339(at * 86400000, room);
        snprintf(expected, sizeof expected, "%04u-%02u-%02u", year % 10000, month % 100, day % 100);
        assert_memory_equal(room, expected, 10);
        date_http(at * 86400000, date);
        assert_true(date_read(slice_of(date, sizeof date), 0, &read));
        assert_int_equal(read, at * 86400000);
        if (++day > lengths[month - 1] + (month == 2 && is_leap)) {
            day = 1;
            month = month % 12 + 1;
            year += month == 1;
        }
    }
}

TEST(test_clock_readings_increase)
{
    struct date_clock clock = {.wall_us = 5000000};

    assert_int_equal(date_clock_next(&clock), 5000000);
    assert_int_equal(date_clock_next(&clock), 5000001);
    clock.wall_us = 4500000; /* a small step back is bridged */
    assert_int_equal(date_clock_next(&clock), 5000002);
    clock.wall_us = 5000100;
    assert_int_equal(date_clock_next(&clock), 5000100);
    clock.wall_us = 1000000; /* a wrong clock was corrected */
    assert_int_equal(date_clock_next(&clock), 1000000);
}

TEST(test_rfc3339_with_offsets_and_fractions)
{
    static const char *const same[] = {
        "2026-11-21T10:40:00.123Z",      "2026-11-21t10:40:00.123999999999999999999z",
        "2026-11-21 11:40:00.123+01:00", "2026-11-21T16:10:00.123 05:30",
        "2026-11-20T23:40:00.123-11:00", "2026-11-21T10:40:00.123-00:00"};
    static const char *const invalid[] = {"",
                                          "2026-11-21T10:40:00",
                                          "2026-11-21T10:40:00.123",
                                          "2026-11-21T10:40:00.Z",
                                          "2026-11-21T10:40Z",
                                          "2026-02-29T10:40:00Z",
                                          "2026-11-21T24:00:00Z",
                                          "2026-11-21T10:40:61Z",
                                          "2026-11-21T10:40:00+0100",
                                          "2026-11-21T10:40:00+24:00",
                                          "2026-11-21T10:40:00Zx",
                                          "2026/11/21T10:40:00Z",
                                          "20261121T104000Z",
                                          "1970-01-01T00:00:00+00:01",
                                          "9999-12-31T23:59:59-00:01"};
    uint64_t ms;

    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        assert_true(date_read_rfc3339(slice_text(same[i]), &ms));
        assert_int_equal(ms, NOW_MS);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        if (date_read_rfc3339(slice_text(invalid[i]), &ms))
            fail_msg("accepted %s", invalid[i]);
    assert_true(date_read_rfc3339(slice_text("2026-11-21T10:40:00.5Z"), &ms));
    assert_int_equal(ms, NOW_MS - 123 + 500);
    assert_true(date_read_rfc3339(slice_text("2026-11-21T10:39:60.5Z"), &ms));
    assert_int_equal(ms, NOW_MS - 124);
}
