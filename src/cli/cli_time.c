/* cli_time.c: reads a point in time as a user writes it, and learns the cluster's time. */
#include "cli_room.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "date.h"

#define TIME_INVALID "is not a valid time"
#define TIME_HINT                                                                                  \
    "write '10m ago', a local time such as 14:30 or '2026-11-21 14:30', or "                       \
    "2026-11-21T14:30:00+01:00"
#define DAY_S 86400

/* Reads "10m ago" and "1h30m ago". */
static bool time_ago(const char *text, uint64_t now_ms, uint64_t *wall_ms)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};
    const size_t count = sizeof units / sizeof *units;

    do {
        size_t digits = strspn(text, "0123456789"), unit = 0;
        uint64_t number = strtoull(text, NULL, 10);

        while (unit < count &&
               !slice_has_prefix(slice_text(text + digits), slice_text(units[unit].name)))
            unit++;
        if (digits == 0 || unit == count || number > now_ms / units[unit].ms)
            return false;
        now_ms -= number * units[unit].ms;
        text += digits + strlen(units[unit].name);
    } while (strcmp(text, " ago") != 0);
    *wall_ms = now_ms;
    return true;
}

static int64_t time_offset_s(int64_t seconds)
{
    struct tm local;

    return localtime_r(&(time_t){seconds}, &local) ? local.tm_gmtoff : 0;
}

/* Reads a time without a zone as if it were in UTC. The date defaults to today's local date. */
static bool time_reading(const char *text, uint64_t now_ms, uint64_t *reading_ms)
{
    bool has_date = strlen(text) > 10 && text[4] == '-';
    const char *clock = has_date ? text + 11 : text;
    char today[24], whole[64];
    int size;

    date_rfc3339(now_ms + (uint64_t)(time_offset_s((int64_t)(now_ms / 1000)) * 1000), today);
    size = snprintf(whole, sizeof whole, "%.11s%s%s%sZ", has_date ? text : today,
                    strcspn(clock, ":") == 1 ? "0" : "", clock, strlen(clock) <= 5 ? ":00" : "");
    return (size_t)size < sizeof whole && date_read_rfc3339(slice_text(whole), reading_ms);
}

/* The C library silently treats an unknown TZ as UTC. A value with a digit may be a POSIX rule. */
static bool time_zone_is_known(void)
{
    const char *name = getenv("TZ"), *folder = getenv("TZDIR");
    char path[CLI_URL_MAX];

    name = !name ? "" : name + (name[0] == ':');
    if (!name[0] || strcmp(name, "UTC") == 0 ||
        (strpbrk(name, "0123456789") && name[strcspn(name, "/,")] != '/'))
        return true;
    (void)snprintf(path, sizeof path, "%s/%s",
                   name[0] == '/' ? ""
                   : folder       ? folder
                                  : "/usr/share/zoneinfo",
                   name);
    return access(path, R_OK) == 0;
}

/* Tries the zone's offsets of the day before and of the day after, which differ around a change of
 * daylight saving time. */
static const char *time_local(uint64_t reading_ms, uint64_t *wall_ms)
{
    int64_t seconds = (int64_t)(reading_ms / 1000);
    int64_t before = time_offset_s(seconds - DAY_S), after = time_offset_s(seconds + DAY_S);
    bool is_before = time_offset_s(seconds - before) == before;
    bool is_after = time_offset_s(seconds - after) == after;

    if (!time_zone_is_known())
        return "is a local time, but TZ names an unknown time zone";
    if (!is_before && !is_after)
        return "does not exist in the local time zone, because the clocks were set forward";
    if (is_before && is_after && before != after)
        return "occurs twice in the local time zone, because the clocks were set back";
    if (seconds < (is_before ? before : after))
        return TIME_INVALID;
    *wall_ms = reading_ms - (uint64_t)((is_before ? before : after) * 1000);
    return NULL;
}

const char *cli_time_parse(const char *text, uint64_t now_ms, uint64_t *wall_ms)
{
    const char *zone = strstr(text, " UTC");
    uint64_t reading_ms;
    char plain[40];

    tzset();
    *wall_ms = now_ms;
    if (strcmp(text, "now") == 0 || time_ago(text, now_ms, wall_ms) ||
        date_read_rfc3339(slice_text(text), wall_ms))
        return NULL;
    if (zone && !zone[4] && zone - text > 10 && (size_t)(zone - text) < sizeof plain) {
        (void)snprintf(plain, sizeof plain, "%.*s", (int)(zone - text), text);
        return time_reading(plain, now_ms, wall_ms) ? NULL : TIME_INVALID;
    }
    return time_reading(text, now_ms, &reading_ms) ? time_local(reading_ms, wall_ms) : TIME_INVALID;
}

static uint64_t time_local_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

int cli_time(const char *text, char utc[CLI_TIME_SIZE])
{
    char shown[64] = "";
    struct tm local;
    uint64_t ms;
    const char *problem = cli_time_parse(text, time_local_ms(), &ms);

    if (problem)
        return cli_fail(CLI_USAGE, TIME_HINT, "\"%s\" %s", text, problem);
    date_rfc3339(ms, utc);
    utc[CLI_TIME_SIZE - 1] = 0;
    if (localtime_r(&(time_t){(time_t)(ms / 1000)}, &local))
        (void)strftime(shown, sizeof shown, "%Y-%m-%d %H:%M:%S %Z", &local);
    fprintf(stderr, "note: \"%s\" is %s (%s)\n", text, shown, utc);
    return CLI_DONE;
}

int cli_time_option(struct cli *cli)
{
    int code = cli->options[OPTION_AT] ? cli_time(cli->options[OPTION_AT], cli->at) : CLI_DONE;

    if (cli->options[OPTION_AT] && code == CLI_DONE)
        cli->options[OPTION_AT] = cli->at;
    return code;
}

#define DATE_ERROR_MS 3000 /* rounding and latency explain a difference of this size */

static int64_t cluster_ahead_ms;

uint64_t cli_cluster_ms(void)
{
    return time_local_ms() + (uint64_t)cluster_ahead_ms;
}

bool cli_reply_time(const struct cli_reply *reply, uint64_t *ms)
{
    if (!reply->clock[0] && date_read(slice_text(reply->date), time_local_ms(), ms))
        return true;
    *ms = cli_cluster_ms();
    return false;
}

void cli_cluster_time_learn(const struct cli *cli)
{
    const struct cli_request request = {.method = "GET", .path = "/livez"};
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    unsigned count = cli_peers_parse(cli->addresses, peers);
    bool is_found = false;

    for (unsigned i = 0; i < count && !is_found; i++) {
        cli_reply_auto reply = {0};
        uint64_t date_ms;

        is_found = cli_ask_at(cli, &request, &peers[i], &reply) == CURLE_OK &&
                   reply.body.size > 0 && cli_reply_time(&reply, &date_ms);
        if (is_found)
            cluster_ahead_ms = (int64_t)(date_ms - time_local_ms());
    }
    if (llabs(cluster_ahead_ms) < DATE_ERROR_MS)
        cluster_ahead_ms = 0;
}
