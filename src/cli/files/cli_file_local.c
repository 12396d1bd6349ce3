/* cli_file_local.c: the local side of file transfers. Paths are opened one segment at a time,
 * without following symbolic links, so that a remote name cannot lead out of the directory. */
#include "cli_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#define OPEN_DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

int cli_file_parent(int root, const char *path, bool creates)
{
    int directory;

    if (!cli_file_is_relative(path)) {
        errno = EINVAL;
        return -1;
    }
    directory = openat(root, ".", OPEN_DIRECTORY);
    for (const char *slash; directory >= 0 && (slash = strchr(path, '/')); path = slash + 1) {
        char segment[PATH_MAX];
        int inner, error;

        snprintf(segment, sizeof(segment), "%.*s", (int)(slash - path), path);
        inner = creates && mkdirat(directory, segment, 0777) != 0 && errno != EEXIST
                    ? -1
                    : openat(directory, segment, OPEN_DIRECTORY);
        error = errno;
        close(directory);
        directory = inner;
        errno = error;
    }
    return directory;
}

int cli_file_open(int root, const char *path)
{
    int parent = cli_file_parent(root, path, false), fd, error;

    if (parent < 0)
        return -1;
    fd = openat(parent, cli_file_base(path), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    error = errno;
    close(parent);
    errno = error;
    return fd;
}

/* --- downloads */

/* The download in progress, for the signal handler. */
static struct {
    int directory;
    char name[40];
} temporary;

static void temporary_interrupted(int number)
{
    (void)unlinkat(temporary.directory, temporary.name, 0);
    (void)raise(number);
}

/* Makes the signals that would end the program remove the temporary file first, or undoes that. */
static void temporary_guard(bool is_on)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction guard = {.sa_handler = temporary_interrupted, .sa_flags = (int)SA_RESETHAND};
    struct sigaction plain = {.sa_handler = SIG_DFL}, before;

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        if (sigaction(numbers[i], NULL, &before) == 0 &&
            before.sa_handler == (is_on ? plain : guard).sa_handler)
            (void)sigaction(numbers[i], is_on ? &guard : &plain, NULL);
}

/* Creates the file that will replace `base`, with the same permissions. */
static int temporary_open(int directory, const char *base)
{
    struct stat old;
    bool exists = fstatat(directory, base, &old, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(old.st_mode);
    uint64_t random;
    int fd;

    if (getrandom(&random, sizeof(random), 0) != sizeof(random))
        return -1;
    temporary.directory = directory;
    snprintf(temporary.name, sizeof(temporary.name), ".gossamer-%016" PRIx64 ".part", random);
    temporary_guard(true);
    fd = openat(directory, temporary.name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                exists ? 0600 : 0666);
    if (fd >= 0 && exists)
        (void)fchmod(fd, old.st_mode & 0777);
    return fd;
}

int cli_file_save(struct file_client *client, const struct file_name *name, int directory,
                  const char *base, json_t **file)
{
    int fd = temporary_open(directory, base), code = CLI_DONE;

    *file = NULL;
    if (fd >= 0)
        code = cli_file_download(client, name, fd, file);
    if (code == CLI_DONE &&
        (fd < 0 || fsync(fd) != 0 || renameat(directory, temporary.name, directory, base) != 0))
        code = cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", base, strerror(errno));
    if (fd >= 0 && code != CLI_DONE)
        (void)unlinkat(directory, temporary.name, 0);
    if (fd >= 0)
        close(fd);
    temporary_guard(false);
    return code;
}

/* --- comparing */

bool cli_file_md5(int fd, uint64_t at, uint64_t size, MD5_CTX *md5)
{
    uint8_t data[65536];

    (void)MD5_Init(md5);
    while (size > 0) {
        ssize_t got = pread(fd, data, size < sizeof(data) ? size : sizeof(data), (off_t)at);

        if (got <= 0)
            return false;
        (void)MD5_Update(md5, data, (size_t)got);
        at += (uint64_t)got;
        size -= (uint64_t)got;
    }
    return true;
}

const char *cli_file_md5_text(MD5_CTX *md5, char text[FILE_MD5_SIZE])
{
    uint8_t digest[MD5_DIGEST_LENGTH];

    (void)MD5_Final(digest, md5);
    return sodium_bin2hex(text, FILE_MD5_SIZE, digest, sizeof(digest));
}

static int walk_fail(const char *path)
{
    return cli_fail(CLI_FAILURE, NULL, "cannot read %s: %s", path[0] ? path : ".", strerror(errno));
}

static int walk_directory(int directory, char path[PATH_MAX], json_t *found);

/* Visits `name` in `directory`. `path` is that of the directory, and is restored afterwards. */
static int walk_entry(int directory, const char *name, char path[PATH_MAX], json_t *found)
{
    size_t used = strlen(path);
    struct stat about;
    int code = CLI_DONE, inner;

    errno = ENAMETOOLONG;
    if (used + strlen(name) + 2 > PATH_MAX)
        return walk_fail(path);
    snprintf(path + used, PATH_MAX - used, "%s%s", used ? "/" : "", name);
    if (fstatat(directory, name, &about, AT_SYMLINK_NOFOLLOW) != 0)
        return walk_fail(path);
    if (S_ISDIR(about.st_mode)) {
        inner = openat(directory, name, OPEN_DIRECTORY);
        if (inner < 0)
            return walk_fail(path);
        code = walk_directory(inner, path, found);
        close(inner);
    } else if (json_object_set_new_nocheck(found, path, json_boolean(S_ISREG(about.st_mode)))) {
        code = cli_out_of_memory();
    }
    path[used] = 0;
    return code;
}

static int walk_directory(int directory, char path[PATH_MAX], json_t *found)
{
    struct dirent **entries;
    int count = scandirat(directory, ".", &entries, NULL, alphasort), code = CLI_DONE;

    if (count < 0)
        return walk_fail(path);
    for (int i = 0; i < count; i++) {
        if (code == CLI_DONE && cli_file_is_relative(entries[i]->d_name))
            code = walk_entry(directory, entries[i]->d_name, path, found);
        free(entries[i]);
    }
    free(entries);
    return code;
}

int cli_file_walk(int root, json_t *found)
{
    char path[PATH_MAX] = "";

    return walk_directory(root, path, found);
}
