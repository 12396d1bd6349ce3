#include "host_user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host_file.h"

/* Looks a user up by name, or by `uid` if `name` is NULL. False: `user` is unchanged. */
static bool user_find(const char *name, uid_t uid, struct host_user *user)
{
    struct passwd entry, *found = NULL;
    char buffer[4096];
    int error = name ? getpwnam_r(name, &entry, buffer, sizeof buffer, &found)
                     : getpwuid_r(uid, &entry, buffer, sizeof buffer, &found);

    if (error != 0 || !found)
        return false;
    *user = (struct host_user){.uid = found->pw_uid, .gid = found->pw_gid};
    snprintf(user->name, sizeof user->name, "%s", found->pw_name);
    return true;
}

static bool user_is_missing_packaged(const char *directory)
{
    return strcmp(directory, HOST_DIRECTORY_PACKAGED) == 0 && access(directory, F_OK) != 0 &&
           errno == ENOENT;
}

bool host_user_of(const char *directory, struct host_user *user)
{
    char key[HOST_PATH_SIZE];
    struct stat info;

    if (user_is_missing_packaged(directory))
        return user_find(HOST_USER_PACKAGED, 0, user);
    if (stat(directory, &info) != 0 || info.st_uid == 0)
        return false;
    *user = (struct host_user){.uid = info.st_uid, .gid = info.st_gid};
    if (user_find(NULL, info.st_uid, user) && strcmp(user->name, HOST_USER_PACKAGED) == 0)
        return true;
    /* Root may run a peer in a directory that another user made, such as a container's volume. */
    return !host_file_path(key, directory, "identity.key") || stat(key, &info) != 0 ||
           info.st_uid != 0;
}

bool host_user_become(const struct host_user *user)
{
    return (user->name[0] ? initgroups(user->name, user->gid) : setgroups(0, NULL)) == 0 &&
           setgid(user->gid) == 0 && setuid(user->uid) == 0;
}

bool host_user_awaits_directory(const char *directory)
{
    struct host_user user;

    return user_is_missing_packaged(directory) && user_find(HOST_USER_PACKAGED, 0, &user) &&
           user.uid == geteuid();
}
