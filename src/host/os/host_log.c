#include "host_log.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_clock.h"
#include "date.h"

#define DATE_SIZE 32

static const char *const host_level_names[] = {"error", "warn", "info", "debug", "trace"};
static const char *const host_level_colours[] = {"\033[31m", "\033[33m", "\033[32m", "\033[36m",
                                                 "\033[2m"};
static const int host_level_priorities[] = {3, 4, 6, 7, 7}; /* of syslog */

void host_log_init(struct host_log *log, FILE *out, enum trace_level level,
                   enum host_log_format format)
{
    static char line[8 * HOST_LOG_TEXT_SIZE]; /* an escaped byte takes up to six */
    bool is_terminal = isatty(fileno(out)) == 1;

    if (out == stderr) /* one write per line, because several peers may share it */
        (void)setvbuf(stderr, line, _IOLBF, sizeof line);
    *log = (struct host_log){.out = out, .level = level, .format = format};
    if (format == HOST_LOG_AUTO)
        log->format = is_terminal ? HOST_LOG_HUMAN : HOST_LOG_LOGFMT;
    log->is_coloured = is_terminal && log->format == HOST_LOG_HUMAN && !getenv("NO_COLOR");
    log->is_journal = !is_terminal && getenv("JOURNAL_STREAM");
}

/* Text between quotes: both formats escape alike; control characters never reach a terminal. */
static void host_log_quoted(FILE *out, const char *text)
{
    fputc('"', out);
    for (; *text != 0; text++) {
        if (*text == '"' || *text == '\\')
            fprintf(out, "\\%c", *text);
        else if ((unsigned char)*text < ' ' || *text == 0x7f)
            fprintf(out, "\\u%04x", (unsigned)(unsigned char)*text);
        else
            fputc(*text, out);
    }
    fputc('"', out);
}

/* Writes a line in JSON or logfmt, without its end. */
static void host_log_fields(struct host_log *log, const char *date, enum trace_level level,
                            const char *message)
{
    bool is_json = log->format == HOST_LOG_JSON;

    fprintf(log->out,
            is_json ? "{\"ts\":\"%s\",\"level\":\"%s\",\"msg\":" : "ts=%s level=%s msg=", date,
            host_level_names[level]);
    host_log_quoted(log->out, message);
    if (log->peer.size != 0)
        fprintf(log->out, is_json ? ",\"peer\":\"%s\"" : " peer=%s", log->peer.text);
}

static void host_log_human(struct host_log *log, const char *date, enum trace_level level,
                           const char *message)
{
    fprintf(log->out, "%.12s %s%-5s%s ", strchr(date, 'T') + 1,
            log->is_coloured ? host_level_colours[level] : "", host_level_names[level],
            log->is_coloured ? "\033[0m" : "");
    for (; *message != 0; message++)
        fputc((unsigned char)*message < ' ' ? '?' : *message, log->out);
}

void host_log_line(struct host_log *log, uint64_t wall_ms, enum trace_level level,
                   const char *message, uint32_t repeated)
{
    bool is_json = log->format == HOST_LOG_JSON;
    char date[DATE_SIZE] = "";

    date_rfc3339(wall_ms, date);
    if (log->is_journal)
        fprintf(log->out, "<%d>", host_level_priorities[level]);
    if (log->format == HOST_LOG_HUMAN)
        host_log_human(log, date, level, message);
    else
        host_log_fields(log, date, level, message);
    if (repeated != 0)
        fprintf(log->out, is_json ? ",\"repeated\":%" PRIu32 : " repeated=%" PRIu32, repeated);
    fputs(is_json ? "}\n" : "\n", log->out);
    fflush(log->out);
}

void host_log(struct host_log *log, enum trace_level level, const char *format, ...)
{
    char message[HOST_LOG_TEXT_SIZE];
    va_list arguments;

    if (level > log->level)
        return;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    host_log_line(log, host_clock_wall_ms(), level, message, 0);
}

int host_log_exit(struct host_log *log, int exit, const char *format, ...)
{
    char message[HOST_LOG_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    host_log(log, LEVEL_ERROR, "%s", message);
    return exit;
}

void host_log_trace(struct host_log *log, uint64_t wall_ms, enum trace_code code,
                    const uint64_t numbers[3])
{
    struct host_log_site *site = &log->sites[code];
    enum trace_level level = trace_level_of(code);
    char message[HOST_LOG_TEXT_SIZE];
    struct label names[3] = {0};
    uint32_t repeated = 0;

    if (level > log->level)
        return;
    if (site->second != wall_ms / 1000) {
        repeated = site->count > HOST_LOG_RATE ? site->count - HOST_LOG_RATE : 0;
        *site = (struct host_log_site){.second = wall_ms / 1000};
    }
    if (++site->count > HOST_LOG_RATE)
        return;
    if (log->node)
        node_trace_names(log->node, code, numbers, names);
    trace_words(code, numbers, names, message, sizeof message);
    host_log_line(log, wall_ms, level, message, repeated);
}
