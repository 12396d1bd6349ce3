/* host_volume.c: see host_volume.h. Bodies are written with O_DIRECT where the file system allows
 * it: they are synced at once, and copying them into the page cache would cost most of the CPU time
 * of a write. A read opens its volume anew, so that thousands of volumes need no descriptors. */
#include "host_volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUFFER_SIZE (2u << 20) /* a chunk of a file takes one write */
#define READ_ATTEMPTS 3u       /* a block is bad if it fails so often */

void host_extent_write(struct writer *out, struct host_extent extent)
{
    write_u32(out, extent.volume);
    write_u32(out, extent.offset);
    write_u32(out, extent.size);
}

struct host_extent host_extent_read(struct reader *in)
{
    struct host_extent extent = {.volume = read_u32(in)};

    extent.offset = read_u32(in);
    extent.size = read_u32(in);
    return extent;
}

uint32_t host_volume_space(uint32_t size)
{
    return (size + HOST_VOLUME_BLOCK - 1) / HOST_VOLUME_BLOCK * HOST_VOLUME_BLOCK;
}

static const char *volume_path(char *path, const char *directory, uint32_t volume)
{
    char name[16];

    snprintf(name, sizeof name, "%06u.vol", (unsigned)volume);
    return host_file_path(path, directory, name) ? path : "";
}

static int volume_open(const char *directory, uint32_t volume, int flags)
{
    char path[HOST_PATH_SIZE];

    return open(volume_path(path, directory, volume), flags | O_CLOEXEC, S_IRUSR | S_IWUSR);
}

/* Closes a descriptor, and returns the status of the call before. */
static enum status volume_finish(int fd, bool is_ok)
{
    enum status status = is_ok ? STATUS_OK : host_file_status(errno);

    if (fd >= 0)
        close(fd);
    return status;
}

/* --- appending */

enum status host_volume_open(struct host_volume_writer *writer, const char *directory,
                             uint32_t volume, uint32_t size)
{
    int fd = volume_open(directory, volume, O_WRONLY | O_CREAT);

    if (fd < 0)
        return host_file_status(errno);
    (void)fcntl(fd, F_SETFL, O_DIRECT); /* otherwise the page cache is used */
    *writer = (struct host_volume_writer){.volume = volume,
                                          .size = size,
                                          .fd = fd,
                                          .buffer = aligned_alloc(HOST_VOLUME_BLOCK, BUFFER_SIZE)};
    return writer->buffer ? host_file_sync_directory(directory) : STATUS_MEMORY;
}

static enum status volume_flush(struct host_volume_writer *writer)
{
    for (uint32_t done = 0; done < writer->buffered;) {
        uint32_t left = writer->buffered - done;
        ssize_t written = pwrite(writer->fd, writer->buffer + done, left, writer->size - left);

        /* The device may need larger blocks for direct I/O. */
        if (written < 0 && errno == EINVAL && fcntl(writer->fd, F_GETFL) & O_DIRECT &&
            fcntl(writer->fd, F_SETFL, 0) == 0)
            continue;
        if (written < 0 && errno != EINTR)
            return host_file_status(errno);
        done += written > 0 ? (uint32_t)written : 0;
    }
    writer->buffered = 0;
    return STATUS_OK;
}

enum status host_volume_append(struct host_volume_writer *writer, struct slice body,
                               struct host_extent *extent)
{
    enum status status = STATUS_OK;

    *extent = (struct host_extent){writer->volume, writer->size, (uint32_t)body.size};
    writer->is_dirty = true;
    while (body.size > 0 && status == STATUS_OK) {
        uint32_t part = BUFFER_SIZE - writer->buffered, space;

        part = body.size < part ? (uint32_t)body.size : part;
        space = host_volume_space(part);
        memcpy(writer->buffer + writer->buffered, body.data, part);
        memset(writer->buffer + writer->buffered + part, 0, space - part);
        writer->buffered += space;
        writer->size += space;
        body = slice_of(body.data + part, body.size - part);
        if (writer->buffered == BUFFER_SIZE)
            status = volume_flush(writer);
    }
    return status;
}

enum status host_volume_sync(struct host_volume_writer *writer)
{
    enum status status;
    struct stat info;

    if (!writer->is_dirty)
        return STATUS_OK;
    writer->is_dirty = false;
    status = volume_flush(writer);
    if (status != STATUS_OK)
        return status;
    if (fdatasync(writer->fd) != 0 || fstat(writer->fd, &info) != 0)
        return host_file_status(errno);
    return info.st_nlink > 0 ? STATUS_OK : STATUS_IO; /* readers open the volume by its name */
}

void host_volume_close(struct host_volume_writer *writer)
{
    if (writer->volume != 0)
        close(writer->fd);
    free(writer->buffer);
    *writer = (struct host_volume_writer){0};
}

/* --- reading and freeing */

enum status host_volume_read(const char *directory, struct host_extent extent, uint8_t *into)
{
    int fd = volume_open(directory, extent.volume, O_RDONLY);
    bool is_ok = fd >= 0 || errno == ENOENT;
    uint32_t done = 0, failures = 0;

    if (fd >= 0) /* the next body is unrelated, so readahead would be wasted */
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    while (fd >= 0 && is_ok && done < extent.size) {
        ssize_t got = pread(fd, into + done, extent.size - done, (off_t)extent.offset + done);

        if (got == 0)
            break;
        is_ok = got > 0 || errno == EINTR || (errno == EIO && ++failures < READ_ATTEMPTS);
        done += got > 0 ? (uint32_t)got : 0;
    }
    memset(into + done, 0, extent.size - done);
    if (volume_finish(fd, is_ok) == STATUS_OK)
        return STATUS_OK;
    return failures == READ_ATTEMPTS ? STATUS_CORRUPT : STATUS_IO;
}

static bool volume_write_zeros(int fd, struct host_extent extent)
{
    uint32_t space = host_volume_space(extent.size);
    struct host_volume_writer writer = {.size = extent.offset + space,
                                        .buffered = space,
                                        .fd = fd,
                                        .buffer = aligned_alloc(HOST_VOLUME_BLOCK, space)};
    bool is_ok = writer.buffer != NULL;

    (void)fcntl(fd, F_SETFL, O_DIRECT); /* as for appending */
    if (is_ok) {
        memset(writer.buffer, 0, space);
        is_ok = volume_flush(&writer) == STATUS_OK;
    }
    free(writer.buffer);
    return is_ok;
}

enum status host_volume_punch(const char *directory, const struct host_extent *extents,
                              uint32_t count)
{
    int fd = volume_open(directory, extents->volume, O_WRONLY);
    struct stat info;
    bool is_ok = fd >= 0 && fstat(fd, &info) == 0;

    if (fd < 0 && errno == ENOENT)
        return STATUS_OK;
    for (uint32_t i = 0; is_ok && i < count; i++)
        is_ok = extents[i].offset >= info.st_size || /* it has been cut off */
                fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, extents[i].offset,
                          host_volume_space(extents[i].size)) == 0 ||
                ((errno == EOPNOTSUPP || errno == ENOSYS) && volume_write_zeros(fd, extents[i]));
    return volume_finish(fd, is_ok && fsync(fd) == 0);
}

enum status host_volume_size(const char *directory, uint32_t volume, uint64_t *size)
{
    char path[HOST_PATH_SIZE];
    struct stat info;

    *size = 0;
    if (stat(volume_path(path, directory, volume), &info) != 0)
        return host_file_status(errno);
    *size = (uint64_t)info.st_size;
    return STATUS_OK;
}

enum status host_volume_resize(const char *directory, uint32_t volume, uint32_t size)
{
    int fd = volume_open(directory, volume, O_WRONLY | O_CREAT);
    enum status status = volume_finish(fd, fd >= 0 && ftruncate(fd, size) == 0 && fsync(fd) == 0);

    return status == STATUS_OK ? host_file_sync_directory(directory) : status;
}

enum status host_volume_cut(const char *directory, uint32_t volume, uint32_t size, bool is_urgent)
{
    int fd = volume_open(directory, volume, O_WRONLY);

    if (fd < 0 && errno == ENOENT)
        return STATUS_OK;
    return volume_finish(fd,
                         fd >= 0 && ftruncate(fd, size) == 0 && (!is_urgent || syncfs(fd) == 0));
}

void host_volume_remove(const char *directory, uint32_t volume)
{
    char path[HOST_PATH_SIZE];

    (void)unlink(volume_path(path, directory, volume)); /* the next open tries again */
}

void host_volume_remove_unknown(const char *directory, bool (*is_known)(void *, uint32_t volume),
                                void *context)
{
    DIR *files = opendir(directory);
    const struct dirent *file;

    while (files && (file = readdir(files))) {
        char *suffix;
        uint32_t volume = (uint32_t)strtoul(file->d_name, &suffix, 10);

        if (strcmp(suffix, ".vol") == 0 && !is_known(context, volume))
            host_volume_remove(directory, volume);
    }
    if (files)
        closedir(files);
}
