/* cron_fuzz.c: compares the parser of cron expressions and the search for the next tick with a
 * model of docs/reference/cron.md, which tries one minute after the other.
 *
 * The first line of the input selects the time and a zone whose offset changes near that time. The
 * rest is the expression. */
#include <strings.h>
#include <time.h>

#include "cron/cli_cron.h"
#include "fuzz_words.h"

#define DAY 86400

static struct {
    long offset, shift; /* the shift is added from `start` to `end` */
    int64_t start, end;
} zone;

static long zone_offset(int64_t time)
{
    return zone.offset + (time >= zone.start && time < zone.end ? zone.shift : 0);
}

/* --- the model of the syntax */

static const int LOW[] = {0, 0, 0, 1, 1, 0}, HIGH[] = {59, 59, 23, 31, 12, 7};

/* Returns -1 unless the text is a number. */
static int model_number(struct slice text)
{
    int number = text.size > 0 ? 0 : -1;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || number > 99)
            return -1;
        number = number * 10 + text.data[i] - '0';
    }
    return number;
}

static int model_value(enum cron_field field, struct slice text)
{
    for (int i = 0; field >= CRON_MONTH && i < (field == CRON_MONTH ? 12 : 7); i++) {
        char name[16];
        size_t size = strftime(name, sizeof name, field == CRON_MONTH ? "%B" : "%A",
                               &(struct tm){.tm_mon = i, .tm_wday = i % 7});

        if ((text.size == 3 || text.size == size) &&
            strncasecmp(name, (const char *)text.data, text.size) == 0)
            return LOW[field] + i;
    }
    return model_number(text);
}

/* Returns the values of a list item as bits, or 0 if it is invalid. */
static uint64_t model_item(enum cron_field field, struct slice item)
{
    bool has_step = fuzz_find(item, "/");
    struct slice range = fuzz_cut(&item, '/');
    int top = field == CRON_WEEKDAY ? 6 : HIGH[field], first = LOW[field], last = top;
    int step = has_step ? model_number(item) : 1;
    uint64_t bits = 0;

    if (fuzz_find(range, "-")) {
        first = model_value(field, fuzz_cut(&range, '-'));
        last = model_value(field, range);
        last = field == CRON_WEEKDAY && last == 0 && first > 0 ? 7 : last;
    } else if (!slice_equal(range, slice_text("*"))) {
        first = model_value(field, range);
        last = has_step ? top : first;
    }
    if (first < LOW[field] || last > HIGH[field] || step < 1 || step > top - LOW[field] + 1)
        return 0;
    for (int value = first; value <= last; value++)
        if ((value - first) % step == 0)
            bits |= 1ull << (field == CRON_WEEKDAY ? value % 7 : value);
    return bits;
}

static bool model_parse(char *text, struct cron_schedule *model)
{
    const char *words[CRON_TEXT_MAX] = {"0"}, **fields;
    unsigned count = 0;

    for (char *word; (word = strsep(&text, " \t\r\n"));)
        if (*word)
            words[++count] = word;
    if (count != 5 && count != 6)
        return false;
    fields = words + count - 5;
    for (enum cron_field field = 0; field < CRON_FIELDS; field++) {
        struct slice list = slice_text(fields[field]);

        if (list.data[list.size - 1] == ',')
            return false;
        for (uint64_t bits; list.size > 0; model->fields[field] |= bits)
            if (!(bits = model_item(field, fuzz_cut(&list, ','))))
                return false;
    }
    model->is_either_day = *fields[CRON_DAY] != '*' && *fields[CRON_WEEKDAY] != '*';
    return true;
}

/* --- the model of the search */

static bool model_has_date(const struct cron_schedule *model, int64_t local)
{
    static int64_t cached_day = -1;
    static struct tm date;
    bool has_day, has_weekday;

    if (local / DAY != cached_day)
        gmtime_r(&(time_t){local}, &date);
    cached_day = local / DAY;
    has_day = model->fields[CRON_DAY] >> date.tm_mday & 1;
    has_weekday = model->fields[CRON_WEEKDAY] >> date.tm_wday & 1;
    return model->fields[CRON_MONTH] >> (date.tm_mon + 1) & 1 &&
           (model->is_either_day ? has_day || has_weekday : has_day && has_weekday);
}

static bool model_has_minute(const struct cron_schedule *model, int64_t local)
{
    return model->fields[CRON_MINUTE] >> local / 60 % 60 & 1 &&
           model->fields[CRON_HOUR] >> local / 3600 % 24 & 1 && model_has_date(model, local);
}

/* Returns 0 if there is no tick within 50 years. */
static int64_t model_next(const struct cron_schedule *model, int64_t after)
{
    bool is_hourly = model->fields[CRON_HOUR] == (1u << 24) - 1;
    int64_t time = after - after % 60 - 3 * 3600, latest = time + zone_offset(time) - 60;

    for (; time < after + 50ll * 366 * DAY; time += 60) {
        int64_t local = time + zone_offset(time);
        bool is_due = (is_hourly || local > latest) && model_has_minute(model, local);

        for (int64_t skipped = latest + 60; !is_hourly && skipped < local; skipped += 60)
            if (time > after && model_has_minute(model, skipped))
                return time;
        for (int second = 0; is_due && second < 60; second++)
            if (time + second > after && model->fields[CRON_SECOND] >> second & 1)
                return time + second;
        latest = local > latest ? local : latest;
        if (time > zone.end + DAY && !model_has_date(model, local)) { /* skips the day */
            time += DAY - 60 - local % DAY;
            latest = time + zone.offset;
        }
    }
    return 0;
}

/* Chooses the zone, and returns a time between 2020 and 2156. */
static int64_t fuzz_time(struct slice line)
{
    static const long shifts[] = {0, 1800, -1800, 3600, -3600, 7200, -7200, DAY};
    struct reader in = reader_over(line);
    int64_t time = 1577836800 + (int64_t)read_u32(&in);

    zone.shift = shifts[read_u8(&in) % 8];
    zone.offset = (read_u8(&in) % 97 - 48) * 900;
    zone.start = time - time % 60 + (int8_t)read_u8(&in) * 60;
    zone.start += read_u8(&in) % 32 * 3600;
    zone.end = zone.start + 2 * DAY;
    return time;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size);
    int64_t time = fuzz_time(fuzz_cut(&input, '\n')), tick;
    char text[2 * CRON_TEXT_MAX], error[CRON_TEXT_MAX] = "";
    struct cron_schedule schedule, model = {0};
    bool is_valid;

    snprintf(text, sizeof text, "%.*s", FUZZ_TEXT(input));
    is_valid = cron_schedule_parse(text, &schedule, error);
    ensure(is_valid == !error[0]);
    if (is_valid && strchr(text, '@')) /* the unit tests check what the shorthands mean */
        model = schedule;
    else if (strlen(text) >= CRON_TEXT_MAX || !model_parse(text, &model))
        model = (struct cron_schedule){0};
    tick = model.fields[CRON_SECOND] ? model_next(&model, time) : 0;
    ensure(is_valid == (tick != 0));
    if (!is_valid)
        return 0;
    ensure(memcmp(model.fields, schedule.fields, sizeof model.fields) == 0);
    schedule.offset = zone_offset;
    ensure(cron_schedule_next(&schedule, time) == tick);
    ensure(cron_schedule_next(&schedule, tick) == model_next(&model, tick));
    return 0;
}
