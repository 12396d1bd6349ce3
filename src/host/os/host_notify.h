/* host_notify.h: words to systemd (sd_notify): one datagram to $NOTIFY_SOCKET. */
#ifndef GOSSAMER_HOST_NOTIFY_H
#define GOSSAMER_HOST_NOTIFY_H

#include "types.h"

#define HOST_READY_US INSTANT_S(10) /* a start that serves nobody yet is told as done after it */

/* host_notify sends "READY=1", "STOPPING=1" and the like; nothing happens without a supervisor. */
void host_notify(const char *state);
/* host_notify_with also passes a file descriptor, unless that is -1. */
void host_notify_with(const char *state, int passed);

#endif
