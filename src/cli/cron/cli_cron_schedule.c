/* cli_cron_schedule.c: parses cron expressions and finds their next tick. It reads no clock.
 *
 * A "local" time is an instant plus the zone's offset, so gmtime_r() yields its calendar fields.
 * docs/reference/cron.md#time-zones states what happens when the offset changes. */
#include "cli_cron.h"

#include <time.h>

#define DAY_S 86400
#define SEARCH_DAYS (41 * 366) /* February 29 can take 40 years to fall on the same weekday */
#define ALL_HOURS 0xFFFFFFu
#define SPACES " \t\r\n"

static const char *const month_names[] = {"january",  "february", "march",  "april",     "may",
                                          "june",     "july",     "august", "september", "october",
                                          "november", "december", NULL};
static const char *const weekday_names[] = {"sunday",   "monday", "tuesday",  "wednesday",
                                            "thursday", "friday", "saturday", NULL};

static const struct field_range {
    const char *title;
    unsigned long low, high;
    const char *const *names; /* of the values from `low` on, or NULL */
} field_ranges[CRON_FIELDS] = {{"second", 0, 59, NULL},       {"minute", 0, 59, NULL},
                               {"hour", 0, 23, NULL},         {"day of month", 1, 31, NULL},
                               {"month", 1, 12, month_names}, {"day of week", 0, 7, weekday_names}};

static const char *const shorthands[][2] = {{"@yearly", "0 0 1 1 *"},  {"@annually", "0 0 1 1 *"},
                                            {"@monthly", "0 0 1 * *"}, {"@weekly", "0 0 * * 0"},
                                            {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
                                            {"@hourly", "0 * * * *"}};

/* --- the next tick */

static bool schedule_has(const struct cron_schedule *schedule, enum cron_field field, int value)
{
    return schedule->fields[field] >> value & 1;
}

static bool schedule_has_date(const struct cron_schedule *schedule, const struct tm *date)
{
    bool has_day = schedule_has(schedule, CRON_DAY, date->tm_mday);
    bool has_weekday = schedule_has(schedule, CRON_WEEKDAY, date->tm_wday);

    return schedule_has(schedule, CRON_MONTH, date->tm_mon + 1) &&
           (schedule->is_either_day ? has_day || has_weekday : has_day && has_weekday);
}

/* Returns the first matching local time that is not before `local`, or -1 if there is none. */
static int64_t schedule_match(const struct cron_schedule *schedule, int64_t local)
{
    for (int64_t end = local + (int64_t)SEARCH_DAYS * DAY_S; local < end;) {
        struct tm date;

        (void)gmtime_r(&(time_t){local}, &date);
        if (!schedule_has_date(schedule, &date))
            local += DAY_S - local % DAY_S;
        else if (!schedule_has(schedule, CRON_HOUR, date.tm_hour))
            local += 3600 - local % 3600;
        else if (!schedule_has(schedule, CRON_MINUTE, date.tm_min))
            local += 60 - local % 60;
        else if (!schedule_has(schedule, CRON_SECOND, date.tm_sec))
            local++;
        else
            return local;
    }
    return -1;
}

/* Returns the first instant in (from, to] whose offset differs from that of `from`, or 0. It
 * assumes that the offset changes at most once a day. */
static int64_t schedule_transition(cron_offset *offset, int64_t from, int64_t to)
{
    long before = offset(from);
    int64_t high = from;

    do {
        if (high == to)
            return 0;
        from = high;
        high = to - from > DAY_S ? from + DAY_S : to;
    } while (offset(high) == before);
    while (high - from > 1) {
        int64_t middle = from + (high - from) / 2;

        *(offset(middle) == before ? &from : &high) = middle;
    }
    return high;
}

/* Returns the latest local time that the clock has shown up to an instant. While an hour repeats,
 * that is the end of its first pass. */
static int64_t schedule_latest_local(cron_offset *offset, int64_t time)
{
    int64_t transition = schedule_transition(offset, time - DAY_S, time);
    int64_t local = time + offset(time);
    int64_t before = transition ? transition - 1 + offset(transition - 1) : local;

    return before > local ? before : local;
}

int64_t cron_schedule_next(const struct cron_schedule *schedule, int64_t after)
{
    bool is_hourly = schedule->fields[CRON_HOUR] == ALL_HOURS;
    int64_t unseen = schedule_latest_local(schedule->offset, after) + 1;

    for (int64_t from = after + 1;;) { /* one iteration for each period with a constant offset */
        long offset = schedule->offset(from);
        int64_t match = schedule_match(schedule, is_hourly ? from + offset : unseen) - offset;
        int64_t tick = match < from ? from : match; /* the clock has jumped over the match */

        from = schedule_transition(schedule->offset, from, tick);
        if (!from)
            return tick;
    }
}

/* --- parsing */

/* Reads a number, a name or the first three letters of a name. */
static bool field_value(const struct field_range *range, const char *text, unsigned long *value)
{
    size_t size = strlen(text) == 3 ? 3 : CRON_TEXT_MAX;

    for (unsigned i = 0; range->names && range->names[i]; i++)
        if (strncasecmp(text, range->names[i], size) == 0) {
            *value = range->low + i;
            return true;
        }
    return cli_number(text, range->high, value) && *value >= range->low;
}

/* Adds the values of one list item: an asterisk, A or A-B, with an optional /STEP. */
static bool field_item(enum cron_field field, char *step_text, uint64_t *bits)
{
    const struct field_range *range = &field_ranges[field];
    char *last_text = strsep(&step_text, "/"), *first_text = strsep(&last_text, "-");
    unsigned long first = range->low, last = range->high - (field == CRON_WEEKDAY), step = 1;

    if (step_text && (!cli_number(step_text, last - first + 1, &step) || step == 0))
        return false;
    if (last_text || strcmp(first_text, "*") != 0) {
        if (!field_value(range, first_text, &first) ||
            (last_text && !field_value(range, last_text, &last)))
            return false;
        if (!last_text && !step_text)
            last = first;
    }
    if (field == CRON_WEEKDAY && last == 0 && first > 0) /* fri-sun */
        last = 7;
    for (unsigned long value = first; value <= last; value += step)
        *bits |= 1ull << (field == CRON_WEEKDAY ? value % 7 : value);
    return first <= last;
}

static bool field_parse(enum cron_field field, const char *text, uint64_t *bits,
                        char error[CRON_TEXT_MAX])
{
    const struct field_range *range = &field_ranges[field];
    char copy[CRON_TEXT_MAX], *rest = copy;

    snprintf(copy, sizeof(copy), "%s", text);
    while (rest)
        if (!field_item(field, strsep(&rest, ","), bits)) {
            snprintf(error, CRON_TEXT_MAX,
                     "invalid %s \"%.60s\": values, ascending ranges and steps must be within "
                     "%lu-%lu",
                     range->title, text, range->low, range->high);
            return false;
        }
    return true;
}

static bool schedule_refuse(char error[CRON_TEXT_MAX], const char *text)
{
    snprintf(error, CRON_TEXT_MAX, "%s", text);
    return false;
}

bool cron_schedule_parse(const char *text, struct cron_schedule *schedule,
                         char error[CRON_TEXT_MAX])
{
    char copy[CRON_TEXT_MAX], *rest;
    const char *words[CRON_FIELDS + 2] = {"0"}, **fields;
    unsigned count = 0;

    memset(schedule, 0, sizeof(*schedule));
    if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
        return schedule_refuse(error, "the expression is too long");
    while (count <= CRON_FIELDS &&
           (words[count + 1] = strtok_r(count ? NULL : copy, SPACES, &rest)))
        count++;
    for (size_t i = 0; count == 1 && i < sizeof(shorthands) / sizeof(shorthands[0]); i++)
        if (strcasecmp(words[1], shorthands[i][0]) == 0)
            return cron_schedule_parse(shorthands[i][1], schedule, error);
    if (count != CRON_FIELDS && count != CRON_FIELDS - 1)
        return schedule_refuse(error, "expected five or six fields in one quoted argument, or "
                                      "@hourly, @daily, @weekly, @monthly or @yearly");
    fields = words + (count == CRON_FIELDS);
    for (enum cron_field field = 0; field < CRON_FIELDS; field++)
        if (!field_parse(field, fields[field], &schedule->fields[field], error))
            return false;
    schedule->is_either_day = fields[CRON_DAY][0] != '*' && fields[CRON_WEEKDAY][0] != '*';
    return schedule_match(schedule, 0) >= 0 ||
           schedule_refuse(error, "it never matches, because these months have no such day");
}
