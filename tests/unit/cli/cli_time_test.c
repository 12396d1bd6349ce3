/* cli_time_test.c: times as users write them, in a zone with daylight saving time. */
#include "cli_fixture.h"

#include <time.h>

#include "date.h"

#define NOW_MS 1795303800000u /* 2026-11-21T23:30:00Z, when it is already the 22nd in the zone */

/* Returns the time in UTC, or the error. */
static const char *time_in_zone(const char *text)
{
    static char utc[CLI_TIME_SIZE];
    char *zone = getenv("TZ") ? strdup(getenv("TZ")) : NULL;
    const char *problem;
    uint64_t ms;

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    problem = cli_time_parse(text, NOW_MS, &ms);
    (void)(zone ? setenv("TZ", zone, 1) : unsetenv("TZ"));
    tzset();
    free(zone);
    date_rfc3339(ms, utc);
    return problem ? problem : utc;
}

TEST(test_times_that_are_read)
{
    static const char *const cases[][2] = {
        {"now", "2026-11-21T23:30:00.000Z"},
        {"2026-11-21 14:30:15 UTC", "2026-11-21T14:30:15.000Z"},
        {"10m ago", "2026-11-21T23:20:00.000Z"},
        {"1d2h250ms ago", "2026-11-20T21:29:59.750Z"},
        {"2026-07-01T12:00:00-04:00", "2026-07-01T16:00:00.000Z"},
        {"2026-07-01 12:00", "2026-07-01T10:00:00.000Z"},
        {"2026-01-01T12:00:30.5", "2026-01-01T11:00:30.500Z"},
        {"0:15", "2026-11-21T23:15:00.000Z"},
        {"00:15:07", "2026-11-21T23:15:07.000Z"},
        {"2026-03-29 03:00", "2026-03-29T01:00:00.000Z"},
        {"2026-10-25 01:59", "2026-10-24T23:59:00.000Z"},
        {"2026-10-25 03:00", "2026-10-25T02:00:00.000Z"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(time_in_zone(cases[i][0]), cases[i][1]);
}

TEST(test_times_that_are_refused)
{
    static const char *const invalid[] = {"",
                                          "10m",
                                          " ago",
                                          "10 ago",
                                          "99999999999999999999d ago",
                                          "24:00",
                                          "14",
                                          "14:30+01:00",
                                          "2026-11-21",
                                          "2026-02-30 10:00",
                                          "1970-01-01 00:30",
                                          "yesterday"};

    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_string_equal(time_in_zone(invalid[i]), "is not a valid time");
    assert_non_null(strstr(time_in_zone("2026-03-29 02:30"), "does not exist"));
    assert_non_null(strstr(time_in_zone("2026-10-25 02:30"), "occurs twice"));
}

TEST(test_a_local_time_needs_a_known_zone)
{
    uint64_t ms;

    setenv("TZ", "Europe/Berln", 1);
    assert_non_null(strstr(cli_time_parse("14:30", NOW_MS, &ms), "unknown time zone"));
    assert_null(cli_time_parse("10m ago", NOW_MS, &ms));
    unsetenv("TZ");
    assert_null(cli_time_parse("14:30", NOW_MS, &ms));
}
