/* host_peers.h: what the peers of one host are told so that they are one cluster: settings made out
 * of those of the host. */
#ifndef GOSSAMER_HOST_PEERS_H
#define GOSSAMER_HOST_PEERS_H

#include "config/host_config.h"
#include "os/host_log.h"

#define HOST_PEERS_MAX 32u   /* peers of one host: their mesh ports stay below that of clients */
#define HOST_PEERS_FLAGS 12u /* settings that are a peer's own */

/* Flags as on the command line: "--set", "key=value", .. */
struct host_flags {
    char *items[2 * HOST_PEERS_FLAGS]; /* the values are owned */
    unsigned count;
};

/* Which of them a peer is. */
struct host_peers_member {
    unsigned number, size; /* from 1; of all */
    bool is_formed;        /* the others have been there before */
};

/* host_peers_size tells how many peers node.peers asks for; `auto` is one per usable core. */
unsigned host_peers_size(const struct host_config *config);
/* host_peers_directory writes the data directory of peer `number` into `path` (HOST_PATH_SIZE
 * bytes),
 * "" when it is too long. */
void host_peers_directory(const struct host_config *config, unsigned number, char *path);
/* host_peers_check refuses addresses that several peers cannot have. HOST_EXIT_OK or _CONFIG with a
 * line that names the remedy. */
int host_peers_check(const struct host_config *config, struct host_log *log);
/* host_peers_check_data refuses to start beside the data that is there: a peer alone where several
 * have theirs, or the reverse. The same statuses. */
int host_peers_check_data(const struct host_config *config, struct host_log *log);
/* host_peers_flags makes the flags of one peer; host_peers_drop frees them. */
void host_peers_flags(const struct host_config *config, const struct host_peers_member *place,
                      struct host_flags *flags);
void host_peers_drop(struct host_flags *flags);
/* host_peers_key makes the cluster key of peer 1, with which the others begin; an invite brings it
 * later. HOST_EXIT_OK, or an exit status with a line. */
int host_peers_key(const struct host_config *config, struct host_log *log);
/* host_peers_has_formed tells whether the peers were once together and remember it: the others are
 * first started when host_peers_is_ready says that peer 1 serves, which it is asked. So only peer 1
 * may found a cluster; two that did would part (docs/internals/membership.md#founding). */
bool host_peers_has_formed(const struct host_config *config);
bool host_peers_is_ready(const struct host_config *config, unsigned number);

#endif
