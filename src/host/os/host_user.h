/* host_user.h: lets root check a configuration as the user that the service runs as. */
#ifndef GOSSAMER_HOST_USER_H
#define GOSSAMER_HOST_USER_H

#include <stdbool.h>
#include <sys/types.h>

#define HOST_USER_PACKAGED "gossamer"               /* User= of gossamerd.service */
#define HOST_DIRECTORY_PACKAGED "/var/lib/gossamer" /* its StateDirectory= */

struct host_user {
    uid_t uid;
    gid_t gid;
    char name[64]; /* empty: the user has no entry in the user database */
};

/* host_user_of finds the user whose peer lives in a data directory. False: root, or unknown. */
bool host_user_of(const char *directory, struct host_user *user);
/* host_user_become switches this process to a user and its groups for good. False: errno. */
bool host_user_become(const struct host_user *user);
/* host_user_awaits_directory returns whether `directory` is missing, and is the one that systemd
 * creates for the current user when the service first starts. */
bool host_user_awaits_directory(const char *directory);

#endif
