#include "host_secret.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "ensure.h"
#include "host_file_decode.h"

#define NAME_TEXT_SIZE 64 /* bytes of a user's name for people */

void host_random(void *into, size_t size)
{
    uint8_t *at = into;

    while (size > 0) {
        ssize_t got = getrandom(at, size, 0);

        ensure(got > 0 || errno == EINTR);
        if (got > 0) {
            at += got;
            size -= (size_t)got;
        }
    }
}

void host_wipe(void *bytes, size_t size)
{
    if (size > 0) /* an empty buffer has no memory */
        explicit_bzero(bytes, size);
}

enum status host_fail(enum status status, char *detail, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(detail, HOST_DETAIL_SIZE, format, arguments);
    va_end(arguments);
    return status;
}

bool host_directory_is_used(const char *path)
{
    char file[HOST_PATH_SIZE];
    struct stat info;

    return host_file_path(file, path, HOST_IDENTITY_FILE) && lstat(file, &info) == 0;
}

/* Writes "name" or "uid 1000" for a sentence. */
static void host_user_text(uid_t uid, char text[NAME_TEXT_SIZE])
{
    char room[1024];
    struct passwd entry, *found = NULL;

    if (getpwuid_r(uid, &entry, room, sizeof room, &found) == 0 && found)
        snprintf(text, NAME_TEXT_SIZE, "%.60s", found->pw_name);
    else
        snprintf(text, NAME_TEXT_SIZE, "%u", (unsigned)uid);
}

/* Writes the line that would let `us` in. It touches what is ours and nothing else: a directory
 * without our files may be the system's. */
static void host_remedy(const char *path, const struct stat *info, const char *us, char *text,
                        size_t room)
{
    bool is_directory = S_ISDIR(info->st_mode);

    if (access(path, R_OK) == 0 && access(path, W_OK) != 0 && errno == EROFS)
        snprintf(
            text, room,
            "The path is on a read-only file system (see ReadWritePaths= in the systemd unit)");
    else if (info->st_uid == geteuid())
        snprintf(text, room, "Try: chmod u+rw%s %.400s", is_directory ? "x" : "", path);
    else if (geteuid() == 0) /* giving it to root would lock the service out */
        snprintf(text, room, "Run gossamerd as its owner: sudo -u '#%u' gossamerd ...",
                 (unsigned)info->st_uid);
    else if (!is_directory)
        snprintf(text, room, "Try: sudo chown %s: %.400s", us, path);
    else if (host_directory_is_used(path))
        snprintf(text, room, "Try: sudo chown -R %s: %.400s", us, path);
    else
        snprintf(text, room,
                 "Create a dedicated directory with `sudo install -d -o %s -m 700 DIR`, and pass "
                 "`--data DIR`",
                 us);
}

/* Says who may not do what with which path, and the line that would change it. */
static enum status host_explain_permission(const char *path, const char *what, char *detail)
{
    char us[NAME_TEXT_SIZE], owner[NAME_TEXT_SIZE], remedy[HOST_DETAIL_SIZE / 2];
    struct stat info;

    host_user_text(geteuid(), us);
    if (stat(path, &info) != 0)
        return host_fail(STATUS_PERMISSION, detail, "%s %.400s: permission denied for user %s",
                         what, path, us);
    host_user_text(info.st_uid, owner);
    host_remedy(path, &info, us, remedy, sizeof remedy);
    return host_fail(STATUS_PERMISSION, detail,
                     "%s %.400s: permission denied for user %s; it belongs to %s (mode %04o). %s",
                     what, path, us, owner, (unsigned)(info.st_mode & 07777), remedy);
}

enum status host_explain(enum status status, const char *path, const char *what, char *detail)
{
    if (status == STATUS_PERMISSION)
        return host_explain_permission(path, what, detail);
    snprintf(detail, HOST_DETAIL_SIZE, "%s %.800s: %s", what, path, host_file_status_text(status));
    return status == STATUS_MISSING ? STATUS_IO : status;
}

enum status host_explain_open(int error, const char *path, char *detail)
{
    if (error != ENOENT)
        return host_explain(host_file_status(error), path, "cannot read", detail);
    return host_fail(STATUS_MISSING, detail, "%.800s does not exist", path);
}

/* Its owner alone, or root and who reads it through a group: so Debian's packages keep secrets
 * (root:gossamer 0640), and systemd hands over credentials (0440, the group's bits stand for an
 * access list). Run as root we count on no other group than root's own. */
static bool host_secret_is_kept(const struct stat *info)
{
    if ((info->st_mode & (S_IRWXG | S_IRWXO)) == 0)
        return true;
    return info->st_uid == 0 && (info->st_mode & (S_IWGRP | S_IXGRP | S_IRWXO)) == 0 &&
           (geteuid() != 0 || info->st_gid == getegid());
}

static enum status host_secret_check(int fd, const char *path, char *detail)
{
    struct stat info;

    if (fstat(fd, &info) != 0 || !S_ISREG(info.st_mode))
        return host_fail(STATUS_IO, detail, "%.800s is not a file", path);
    if (!host_secret_is_kept(&info))
        return host_fail(
            STATUS_PERMISSION, detail,
            "%.800s contains a secret, but other users can access it (mode %04o). Try: chmod "
            "600 %.800s",
            path, (unsigned)(info.st_mode & 07777), path);
    if (info.st_uid != geteuid() && info.st_uid != 0)
        return host_explain_permission(path, "refusing to use the secret in", detail);
    return STATUS_OK;
}

enum status host_secret_read(const char *path, void *into, size_t size_max, size_t *size,
                             char *detail)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    enum status status;

    *size = 0;
    if (fd < 0)
        return host_explain_open(errno, path, detail);
    status = host_secret_check(fd, path, detail);
    if (status == STATUS_OK) {
        status = host_file_read_open(fd, into, size_max, size);
        if (status != STATUS_OK)
            snprintf(detail, HOST_DETAIL_SIZE, "cannot read %.800s: %s", path,
                     host_file_status_text(status));
    }
    close(fd);
    return status;
}

enum status host_secret_text(const char *path, char *into, size_t room, char *detail)
{
    size_t size;
    enum status status = host_secret_read(path, into, room - 1, &size, detail);
    char *text;

    into[size] = 0;
    if (status != STATUS_OK)
        return status;
    text = host_file_decode(slice_of(into, size));
    if (!text || strlen(text) >= room) {
        snprintf(detail, HOST_DETAIL_SIZE, "%.800s is not a text file", path);
        status = STATUS_BAD;
    } else if (!strstr(text, HOST_FILE_LOST)) {
        memcpy(into, text, strlen(text) + 1);
    }
    if (text)
        host_wipe(text, strlen(text));
    free(text);
    return status;
}
