#include "host_rocks_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/host_secret.h"
#include "store_log.h"

#define PADDING_BLOCKS 8u

/* Receives the path and the name of a file. Any status but OK ends the walk. */
typedef enum status files_visit(void *context, const char *path, const char *name);

/* What a walk has found. */
struct files_found {
    unsigned count;
    uint64_t log_number; /* of the newest write-ahead log; 0: there is none */
    char log[HOST_PATH_SIZE];
};

static enum status files_walk(const char *database, files_visit *visit, void *context, char *detail)
{
    DIR *entries = opendir(database);
    enum status status = entries ? STATUS_OK : host_file_status(errno);
    char path[HOST_PATH_SIZE];
    const char *failed = database;

    if (status == STATUS_MISSING)
        return STATUS_OK;
    while (entries && status == STATUS_OK) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(entries);
        if (!entry) {
            status = errno ? host_file_status(errno) : STATUS_OK;
            break;
        }
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        status = host_file_path(path, database, entry->d_name) ? visit(context, path, entry->d_name)
                                                               : STATUS_IO;
        failed = status == STATUS_OK ? database : path;
    }
    if (entries)
        closedir(entries);
    return status == STATUS_OK ? status : host_explain(status, failed, "cannot read", detail);
}

static enum status files_note(void *context, const char *path, const char *name)
{
    struct files_found *found = context;
    char *suffix;
    uint64_t number = strtoull(name, &suffix, 10);

    found->count++;
    if (strcmp(suffix, ".log") == 0 && number > found->log_number) {
        found->log_number = number;
        memcpy(found->log, path, strlen(path) + 1);
    }
    return STATUS_OK;
}

enum status host_rocks_files_find(const char *database, char *detail)
{
    struct files_found found = {.count = 0};
    enum status status = files_walk(database, files_note, &found, detail);

    return status == STATUS_OK && found.count == 0 ? STATUS_MISSING : status;
}

/* Makes the system calls with which RocksDB looks for a file. */
static enum status files_probe(void *context, const char *path, const char *name)
{
    struct stat info;
    enum status status;
    uint8_t byte;
    size_t size;

    (void)context;
    (void)name;
    if (access(path, F_OK) != 0 || stat(path, &info) != 0)
        status = host_file_status(errno);
    else
        status = S_ISREG(info.st_mode) ? host_file_read(path, &byte, 1, &size) : STATUS_OK;
    return status == STATUS_TOO_LARGE || status == STATUS_MISSING ? STATUS_OK : status;
}

enum status host_rocks_files_probe(const char *database, char *detail)
{
    enum status status = files_probe(NULL, database, "");

    if (status != STATUS_OK)
        return host_explain(status, database, "cannot read", detail);
    return files_walk(database, files_probe, NULL, detail);
}

/* Finds the offset from which a file has only zeros. */
static enum status files_find_padding(int fd, uint64_t *offset)
{
    uint8_t block[STORE_LOG_BLOCK_SIZE];
    struct stat info;
    size_t size = 0;

    if (fstat(fd, &info) != 0)
        return host_file_status(errno);
    for (*offset = (uint64_t)info.st_size; *offset > 0 && size == 0; *offset += size) {
        size = *offset < sizeof block ? (size_t)*offset : sizeof block;
        *offset -= size;
        if (pread(fd, block, size, (off_t)*offset) != (ssize_t)size)
            return STATUS_IO;
        while (size > 0 && block[size - 1] == 0)
            size--;
    }
    return STATUS_OK;
}

static enum status files_scan_log(int fd, struct store_log *log)
{
    uint8_t block[STORE_LOG_BLOCK_SIZE];
    size_t size = 0;
    uint64_t used = 0;
    enum status status = files_find_padding(fd, &used);

    if (status != STATUS_OK)
        return status;
    store_log_init(log, used);
    for (;;) {
        ssize_t got = read(fd, block + size, sizeof block - size);

        if (got < 0 && errno != EINTR)
            return host_file_status(errno);
        size += got > 0 ? (size_t)got : 0;
        if (got != 0 && size < sizeof block)
            continue;
        store_log_scan(log, slice_of(block, size));
        if (got == 0)
            return STATUS_OK;
        size = 0;
    }
}

enum status host_rocks_files_trim_log(const char *database, uint64_t *removed, char *detail)
{
    struct files_found found = {.count = 0};
    enum status status = files_walk(database, files_note, &found, detail);
    struct store_log log = {.size = 0};
    int fd;

    *removed = 0;
    if (status != STATUS_OK || found.log_number == 0)
        return status;
    fd = open(found.log, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return host_explain(host_file_status(errno), found.log, "cannot open", detail);
    status = files_scan_log(fd, &log);
    if (status == STATUS_OK && store_log_state(&log) == STORE_LOG_TORN) {
        *removed = log.used_size > log.intact_size ? log.used_size - log.intact_size : 0;
        if (ftruncate(fd, (off_t)log.intact_size) != 0 || fsync(fd) != 0)
            status = host_file_status(errno);
    }
    close(fd);
    return status == STATUS_OK ? status : host_explain(status, found.log, "cannot check", detail);
}

/* The padding ends with a block, because RocksDB takes less than a header at the end of a log for a
 * torn record. RocksDB may be closing this file and cutting it to its records, which leaves a hole.
 * Larger writes would make the kernel track dirty pages in larger units. */
size_t host_rocks_files_pad_log(const char *database)
{
    static const uint8_t zeros[STORE_LOG_BLOCK_SIZE];
    struct files_found found = {.count = 0};
    char detail[HOST_DETAIL_SIZE];
    int fd = files_walk(database, files_note, &found, detail) == STATUS_OK && found.log_number > 0
                 ? open(found.log, O_WRONLY | O_CLOEXEC)
                 : -1;
    off_t start = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1, end = start;
    unsigned blocks = 0;

    for (; start >= 0 && blocks < PADDING_BLOCKS; blocks++) {
        size_t size = sizeof zeros - (size_t)end % sizeof zeros;

        if (pwrite(fd, zeros, size, end) != (ssize_t)size)
            break;
        end += (off_t)size;
    }
    if (fd >= 0)
        close(fd);
    return blocks == PADDING_BLOCKS ? (size_t)(end - start) : PADDING_BLOCKS * sizeof zeros;
}
