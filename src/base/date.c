/* date.c: a number of milliseconds as a date of the Gregorian calendar. Counted in years that
 * begin in March, so that the leap day is the last day of the year and no table is needed. */
#include "date.h"

#include <string.h>

#include "bytes.h"

struct date {
    uint32_t year, month, day, hour, minute, second, ms, weekday; /* weekday 0 is Sunday */
};

#define DAYS_PER_ERA 146097u           /* 400 years */
#define DAYS_TO_1970 719468u           /* from 0000-03-01 */
#define WALL_MS_MAX 253402300799999ull /* the last millisecond of the year 9999 */

static const char DATE_MONTHS[] = "JanFebMarAprMayJunJulAugSepOctNovDec";

static struct date date_of(uint64_t wall_ms)
{
    uint64_t ms = wall_ms < WALL_MS_MAX ? wall_ms : WALL_MS_MAX;
    uint32_t seconds = (uint32_t)(ms / 1000 % 86400);
    uint32_t days = (uint32_t)(ms / 86400000) + DAYS_TO_1970;
    uint32_t day_of_era = days % DAYS_PER_ERA;
    uint32_t year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    uint32_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    uint32_t month_from_march = (5 * day_of_year + 2) / 153;
    struct date date = {
        .day = day_of_year - (153 * month_from_march + 2) / 5 + 1,
        .month = month_from_march < 10 ? month_from_march + 3 : month_from_march - 9,
        .hour = seconds / 3600,
        .minute = seconds / 60 % 60,
        .second = seconds % 60,
        .ms = (uint32_t)(ms % 1000),
        .weekday = (days - DAYS_TO_1970 + 4) % 7, /* 1970-01-01 was a Thursday */
    };

    date.year = days / DAYS_PER_ERA * 400 + year_of_era + (date.month <= 2);
    return date;
}

static void date_two(char *text, uint32_t number)
{
    text[0] = (char)('0' + number / 10);
    text[1] = (char)('0' + number % 10);
}

static void date_year(char *text, uint32_t year)
{
    date_two(text, year / 100);
    date_two(text + 2, year % 100);
}

void date_http(uint64_t wall_ms, char text[29])
{
    static const char days[] = "SunMonTueWedThuFriSat";
    struct date date = date_of(wall_ms);

    memcpy(text, "Sun, 00 Jan 0000 00:00:00 GMT", 29);
    memcpy(text, days + (size_t)date.weekday * 3, 3);
    memcpy(text + 8, DATE_MONTHS + (size_t)(date.month - 1) * 3, 3);
    date_two(text + 5, date.day);
    date_year(text + 12, date.year);
    date_two(text + 17, date.hour);
    date_two(text + 20, date.minute);
    date_two(text + 23, date.second);
}

static bool date_digits(const char *text, unsigned count, uint32_t *number)
{
    *number = 0;
    for (unsigned i = 0; i < count; i++) {
        if (text[i] < '0' || text[i] > '9')
            return false;
        *number = *number * 10 + (uint32_t)(text[i] - '0');
    }
    return true;
}

/* The inverse of date_of, for a valid date. */
static uint64_t date_ms(struct date date)
{
    uint32_t year = date.year - (date.month <= 2), era_year = year % 400;
    uint64_t days = (uint64_t)year / 400 * DAYS_PER_ERA + era_year * 365 + era_year / 4 -
                    era_year / 100 + (153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1 -
                    DAYS_TO_1970;

    return (((days * 24 + date.hour) * 60 + date.minute) * 60 + date.second) * 1000;
}

bool date_read_utc(struct slice text, uint64_t *wall_ms)
{
    const char *from = (const char *)text.data;
    size_t gap = text.size > 16; /* bytes between two numbers */
    char again[24];
    struct date date, found;

    if (text.size < 16 + 4 * gap || from[text.size - 1] != 'Z' || from[8 + 2 * gap] != 'T' ||
        !date_digits(from, 4, &date.year) || !date_digits(from + 4 + gap, 2, &date.month) ||
        !date_digits(from + 6 + 2 * gap, 2, &date.day) ||
        !date_digits(from + 9 + 2 * gap, 2, &date.hour) ||
        !date_digits(from + 11 + 3 * gap, 2, &date.minute) ||
        !date_digits(from + 13 + 4 * gap, 2, &date.second) || date.year < 1970 || date.day == 0)
        return false;
    found = date_of(*wall_ms = date_ms(date));
    date_rfc3339(*wall_ms, again);
    return found.month == date.month && found.day == date.day && found.minute == date.minute &&
           (!gap || memcmp(from, again, 19) == 0);
}

/* Reads "Z" or "+01:00" as minutes east of UTC. */
static bool date_read_offset(const char *text, size_t size, int64_t *minutes)
{
    uint32_t hour, minute;

    *minutes = 0;
    if (size == 1)
        return text[0] == 'Z' || text[0] == 'z';
    if (size != 6 || !memchr("+- ", text[0], 3) || !date_digits(text + 1, 2, &hour) ||
        text[3] != ':' || !date_digits(text + 4, 2, &minute) || hour > 23 || minute > 59)
        return false;
    *minutes = (int64_t)(hour * 60 + minute) * (text[0] == '-' ? -1 : 1);
    return true;
}

bool date_read_rfc3339(struct slice text, uint64_t *wall_ms)
{
    const char *from = (const char *)text.data;
    char utc[20];
    size_t at = 19;
    uint64_t whole;
    int64_t ms = 0, minutes;

    if (text.size < sizeof utc || !memchr("Tt ", from[10], 3))
        return false;
    if (from[at] == '.') {
        int64_t weight = 100;

        for (at++; at < text.size && from[at] >= '0' && from[at] <= '9'; at++, weight /= 10)
            ms += (from[at] - '0') * weight;
    }
    memcpy(utc, from, sizeof utc);
    utc[10] = 'T';
    utc[19] = 'Z';
    if (memcmp(utc + 17, "60", 2) == 0) {
        memcpy(utc + 17, "59", 2);
        ms = 999;
    }
    if (at == 20 || !date_read_offset(from + at, text.size - at, &minutes) ||
        !date_read_utc(slice_of(utc, sizeof utc), &whole))
        return false;
    ms += (int64_t)whole - minutes * 60000;
    if (ms < 0 || (uint64_t)ms > WALL_MS_MAX)
        return false;
    *wall_ms = (uint64_t)ms;
    return true;
}

/* Reads "Sun, 06 Nov 1994 08:49:37 GMT". What is written back must be the same: so every name, sign
 * and number is checked, the day of the week as well. */
static bool date_read_full(const char text[29], uint64_t *wall_ms)
{
    struct date date = {0};
    char again[29];

    if (!date_digits(text + 12, 4, &date.year) || !date_digits(text + 5, 2, &date.day) ||
        !date_digits(text + 17, 2, &date.hour) || !date_digits(text + 20, 2, &date.minute) ||
        !date_digits(text + 23, 2, &date.second) || date.year < 1970 || date.day == 0)
        return false;
    while (date.month < 12 && memcmp(text + 8, DATE_MONTHS + (size_t)date.month * 3, 3) != 0)
        date.month++;
    date.month++;
    *wall_ms = date_ms(date);
    date_http(*wall_ms, again);
    return memcmp(text, again, sizeof again) == 0;
}

/* "06-Nov-94": the latest such year that is not more than 50 years ahead. */
static uint32_t date_century(uint32_t year, uint64_t now_ms)
{
    uint32_t latest = date_of(now_ms).year + 50;

    return latest - (latest + 100 - year) % 100;
}

bool date_read(struct slice text, uint64_t now_ms, uint64_t *wall_ms)
{
    const char *from = (const char *)text.data;
    const char *comma = text.size ? memchr(from, ',', text.size) : NULL;
    char full[] = "Sun, 00 Jan 0000 00:00:00 GMT";
    uint32_t year;

    if (text.size == 29 && from[3] == ',')
        return date_read_full(from, wall_ms);
    if (comma && text.size - (size_t)(comma - from) == 24 && comma - from >= 6 &&
        date_digits(comma + 9, 2, &year)) { /* Sunday, 06-Nov-94 08:49:37 GMT */
        memcpy(full, from, 3);
        memcpy(full + 5, comma + 2, 2);
        memcpy(full + 8, comma + 5, 3);
        date_year(full + 12, date_century(year, now_ms));
        memcpy(full + 16, comma + 11, 13);
        return date_read_full(full, wall_ms);
    }
    if (text.size != 24)
        return false;
    memcpy(full, from, 3); /* Sun Nov  6 08:49:37 1994 */
    full[5] = from[8] == ' ' ? '0' : from[8];
    full[6] = from[9];
    memcpy(full + 8, from + 4, 3);
    memcpy(full + 12, from + 20, 4);
    memcpy(full + 17, from + 11, 8);
    return date_read_full(full, wall_ms);
}

void date_rfc3339(uint64_t wall_ms, char text[24])
{
    struct date date = date_of(wall_ms);

    memcpy(text, "0000-00-00T00:00:00.000Z", 24);
    date_year(text, date.year);
    date_two(text + 5, date.month);
    date_two(text + 8, date.day);
    date_two(text + 11, date.hour);
    date_two(text + 14, date.minute);
    date_two(text + 17, date.second);
    text[20] = (char)('0' + date.ms / 100);
    date_two(text + 21, date.ms % 100);
}

uint64_t date_clock_next(struct date_clock *clock)
{
    bool is_ahead =
        clock->last_us >= clock->wall_us && clock->last_us - clock->wall_us <= INSTANT_S(1);

    clock->last_us = is_ahead ? clock->last_us + 1 : clock->wall_us;
    return clock->last_us;
}
