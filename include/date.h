/* date.h: dates as HTTP and JSON write them. */
#ifndef GOSSAMER_DATE_H
#define GOSSAMER_DATE_H

#include "types.h"

/* date_http writes "Sat, 21 Nov 2026 10:00:00 GMT", date_rfc3339 "2026-11-21T10:00:00.000Z"; both
 * without a zero behind it. Times are milliseconds since 1970. */
void date_http(uint64_t wall_ms, char text[29]);
void date_rfc3339(uint64_t wall_ms, char text[24]);
/* date_read reads a date of a header field in any of its three forms (RFC 9110 section 5.6.7).
 * False: it is none. `now_ms` tells the century of a year with two digits. */
bool date_read(struct slice text, uint64_t now_ms, uint64_t *wall_ms);
/* date_read_utc reads 20261121T100000Z or 2026-11-21T10:00:00Z, and ignores a fraction after the
 * seconds of the latter. It returns false if the text is neither. */
bool date_read_utc(struct slice text, uint64_t *wall_ms);
/* date_read_rfc3339 reads a time such as 2026-11-21T11:00:00.5+01:00, from 1970 on. A space may
 * replace the T, or the plus sign as in an unescaped query. Digits after milliseconds are cut off,
 * and a leap second counts as the last millisecond of its minute. */
bool date_read_rfc3339(struct slice text, uint64_t *wall_ms);

/* The clock behind TIME of Redis. Scripts use its readings as unique, increasing ids. */
struct date_clock {
    uint64_t wall_us; /* the wall clock, microseconds since 1970 */
    uint64_t last_us; /* the latest reading */
};
/* date_clock_next returns the wall clock, or one microsecond after the previous reading if that is
 * later. It goes back only if the wall clock was set back by more than a second. */
uint64_t date_clock_next(struct date_clock *clock);

#endif
