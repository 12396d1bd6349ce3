/* host_absence.h: sync.absence_max. While it is set, the file `alive` in the data directory holds
 * the last wall-clock time at which this peer ran with complete data. */
#ifndef GOSSAMER_HOST_ABSENCE_H
#define GOSSAMER_HOST_ABSENCE_H

#include "core/host_room.h"

/* Finds out whether the peer was stopped for longer than the setting allows. It is called once at
 * the start. Returns OK or the status of an I/O error, and logs both a long absence and an error.
 */
enum status host_absence_check(struct host *host, bool *is_long) MUST_USE;
/* host_absence_note records the current time, unless the peer is in recovery. */
void host_absence_note(struct host *host);
/* host_absence_start does so now and then once a minute. */
void host_absence_start(struct host *host);

#endif
