/* host_members.h: the file `members` in the data directory, with the mesh addresses of a few other
 * peers. A peer that has lost its store and has no seeds uses them as seeds. It would otherwise
 * found a second cluster, and serve that to its clients. */
#ifndef GOSSAMER_HOST_MEMBERS_H
#define GOSSAMER_HOST_MEMBERS_H

#include "core/host_room.h"

/* host_members_save updates the file if the members have changed. */
void host_members_save(struct host *host);
/* Makes the former members the seeds. OK; MISSING: there are none, or the peer has seeds. Any other
 * status is an error, which has been logged. */
enum status host_members_load(struct host *host) MUST_USE;

#endif
