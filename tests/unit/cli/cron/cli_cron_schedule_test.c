/* cli_cron_schedule_test.c: cron expressions, their ticks, and changes of a zone's offset. */
#include <time.h>

#include "test.h"
#include "cron/cli_cron.h"
#include "prng.h"

static struct cron_schedule parsed(const char *text, const char *zone)
{
    struct cron_schedule schedule;
    char error[CRON_TEXT_MAX];

    if (!cron_schedule_parse(text, &schedule, error))
        fail_msg("%s: %s", text, error);
    assert_true(cron_zone_select(zone));
    schedule.offset = cron_zone_offset;
    return schedule;
}

static int64_t utc(const char *text)
{
    struct tm date = {0};

    assert_non_null(strptime(text, "%Y-%m-%d %H:%M:%S", &date));
    return timegm(&date);
}

TEST(test_next_ticks)
{
    /* An expression, a zone, a time and the two ticks after it, all in UTC. */
    static const char *const rows[][5] = {
        {"*/5 * * * *", "UTC", "2027-01-01 00:05:00", "2027-01-01 00:10:00", "2027-01-01 00:15:00"},
        {" 10/25\t* * * * *\r\n", "UTC", "2027-01-01 00:00:10", "2027-01-01 00:00:35",
         "2027-01-01 00:01:10"},
        {"05 9-17/8,23 * * *", "UTC", "2027-01-01 10:00:00", "2027-01-01 17:05:00",
         "2027-01-01 23:05:00"},
        {"@Weekly", "UTC", "2027-01-01 00:00:00", "2027-01-03 00:00:00", "2027-01-10 00:00:00"},
        {"0 0 * * 7", "UTC", "2027-01-01 00:00:00", "2027-01-03 00:00:00", "2027-01-10 00:00:00"},
        {"0 0 * FEB sat-Sunday", "UTC", "2027-01-01 00:00:00", "2027-02-06 00:00:00",
         "2027-02-07 00:00:00"},
        {"0 0 13 * fri", "UTC", "2027-01-08 00:00:00", "2027-01-13 00:00:00",
         "2027-01-15 00:00:00"},
        {"0 0 */2 * fri", "UTC", "2027-01-01 00:00:00", "2027-01-15 00:00:00",
         "2027-01-29 00:00:00"},
        {"0 0 29 2 *", "UTC", "2095-01-01 00:00:00", "2096-02-29 00:00:00", "2104-02-29 00:00:00"},
        {"@daily", "Asia/Kathmandu", "2027-01-01 00:00:00", "2027-01-01 18:15:00",
         "2027-01-02 18:15:00"},
        /* Berlin skips 02:00 to 03:00 on March 29, and repeats it on October 25. */
        {"15,30 2 * * *", "Europe/Berlin", "2026-03-29 00:00:00", "2026-03-29 01:00:00",
         "2026-03-30 00:15:00"},
        {"30 2 * * *", "Europe/Berlin", "2026-10-25 00:00:00", "2026-10-25 00:30:00",
         "2026-10-26 01:30:00"},
        {"30 * * * *", "Europe/Berlin", "2026-10-25 00:00:00", "2026-10-25 00:30:00",
         "2026-10-25 01:30:00"},
        /* Samoa skipped December 30, 2011. */
        {"0 12 * * *", "Pacific/Apia", "2011-12-29 22:00:00", "2011-12-30 10:00:00",
         "2011-12-30 22:00:00"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct cron_schedule schedule = parsed(rows[i][0], rows[i][1]);

        for (unsigned at = 2; at < 4; at++)
            if (cron_schedule_next(&schedule, utc(rows[i][at])) != utc(rows[i][at + 1]))
                fail_msg("%s: expected %s", rows[i][0], rows[i][at + 1]);
    }
}

TEST(test_invalid_expressions)
{
    static const char *const rows[][2] = {
        {"", "five or six"},        {"* * * *", "five or six"},
        {"@reboot", "five or six"}, {"* * * * * * *", "five or six"},
        {"60 * * * * *", "second"}, {"*/0 * * * *", "minute"},
        {"*/90 * * * *", "minute"}, {"1,,2 * * * *", "minute"},
        {"*-5 * * * *", "minute"},  {"1-2-3 * * * *", "minute"},
        {"0 22-2 * * *", "hour"},   {"0 0 0 * *", "day of month"},
        {"0 0 L * *", "of month"},  {"0 0 * janu *", "month"},
        {"0 0 * * 8", "of week"},   {"0 0 * * 1#2", "of week"},
        {"0 0 30 2 *", "never"},    {"0 0 31 apr,jun *", "never"}};
    struct cron_schedule schedule;
    char error[CRON_TEXT_MAX];

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (cron_schedule_parse(rows[i][0], &schedule, error) || !strstr(error, rows[i][1]))
            fail_msg("\"%s\" is not refused with \"%s\"", rows[i][0], rows[i][1]);
}

TEST(test_unknown_zones)
{
    static const char *const names[] = {"",          "Europe/Berlim", "Europe",
                                        "CEST",      "localtime",     "right/UTC",
                                        "UTC+2",     "zone.tab",      "/usr/share/zoneinfo/UTC",
                                        "Etc/../UTC"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_false(cron_zone_select(names[i]));
}

/* Watches a local clock minute by minute around a change of offset, and compares the ticks that
 * the manual's rule gives with those that are computed from every minute. */
static void compare_with_clock(struct prng *prng, const char *zone, int64_t start)
{
    unsigned minute = (unsigned)prng_below(prng, 60), step = (unsigned)prng_between(prng, 10, 60);
    unsigned hour = (unsigned)prng_below(prng, 4), hours = (unsigned)prng_between(prng, 1, 4);
    struct cron_schedule schedule;
    int64_t latest, expected = 0;
    char text[64];

    hour = hours == 1 ? 0 : hour;
    snprintf(text, sizeof text, "%u/%u %u/%u * * *", minute, step, hour, hours);
    schedule = parsed(text, zone);
    latest = start + cron_zone_offset(start);
    for (int64_t time = start + 60; time < start + 2 * 86400; time += 60) {
        int64_t local = time + cron_zone_offset(time);
        int64_t next = cron_schedule_next(&schedule, time - 1 - (int64_t)prng_below(prng, 60));
        bool is_tick = false;

        for (int64_t at = hours == 1 ? local : latest + 60; at <= local; at += 60)
            is_tick |= at / 60 % 60 >= minute && (at / 60 % 60 - minute) % step == 0 &&
                       at / 3600 % 24 >= hour && (at / 3600 % 24 - hour) % hours == 0;
        if (next < time || (next == time) != is_tick || (expected >= time && next != expected))
            fail_msg("%s in %s at %lld", text, zone, (long long)time);
        expected = next;
        latest = local > latest ? local : latest;
    }
}

TEST(test_ticks_follow_a_local_clock)
{
    static const char *const changes[][2] = {
        {"Europe/Berlin", "2026-03-28 00:00:00"},       {"Europe/Berlin", "2026-10-24 00:00:00"},
        {"America/Havana", "2023-03-11 00:00:00"},      {"America/Havana", "2023-11-04 00:00:00"},
        {"Australia/Lord_Howe", "2023-04-01 00:00:00"}, {"Antarctica/Troll", "2023-10-28 00:00:00"},
        {"Pacific/Apia", "2011-12-29 00:00:00"}};
    struct prng prng;

    prng_init(&prng, 42);
    for (unsigned i = 0; i < 42; i++)
        compare_with_clock(&prng, changes[i % 7][0], utc(changes[i % 7][1]));
}
