/* host_volume.h: the files that hold large bodies (docs/internals/storage.md#volumes).
 *
 *   volume   A file NNNNNN.vol in the store's directory. Bodies are appended to the newest one.
 *   extent   The place of one body. It begins at a block boundary, and is never used again once a
 *            commit has pointed to it. Freeing it erases its bytes.
 *
 * This module knows nothing of rows. host_rocks_ledger.c records which extents are in use. */
#ifndef GOSSAMER_HOST_VOLUME_H
#define GOSSAMER_HOST_VOLUME_H

#include "bytes.h"
#include "os/host_file.h"

#define HOST_VOLUME_BLOCK 4096u
#define HOST_EXTENT_SIZE 12u /* bytes of an encoded extent */

struct host_extent {
    uint32_t volume, offset, size; /* size 0: none */
};

void host_extent_write(struct writer *out, struct host_extent extent);
struct host_extent host_extent_read(struct reader *in);
/* Returns the bytes that a body of this size takes in a volume. */
uint32_t host_volume_space(uint32_t size);

/* Appends to one volume, from one thread. All zero is a closed writer. */
struct host_volume_writer {
    uint32_t volume; /* 0: it is closed */
    uint32_t size;   /* of the volume, with the buffered bytes */
    uint32_t buffered;
    int fd;
    bool is_dirty; /* bytes were appended since the last sync */
    uint8_t *buffer;
};

/* Opens a volume of `size` bytes for appending, or durably creates it. These three return OK or the
 * status of an I/O error. After an error, the writer must be closed. */
enum status host_volume_open(struct host_volume_writer *writer, const char *directory,
                             uint32_t volume, uint32_t size) MUST_USE;
enum status host_volume_append(struct host_volume_writer *writer, struct slice body,
                               struct host_extent *extent) MUST_USE;
enum status host_volume_sync(struct host_volume_writer *writer) MUST_USE;
void host_volume_close(struct host_volume_writer *writer);

/* Reads a body. Bytes that the volume lacks are read as zeros, so that the checksum of the record
 * fails. OK; CORRUPT: the disk cannot read a block of it, so the rest is zeros too; IO. Like the
 * following functions, it may be called from any thread. */
enum status host_volume_read(const char *directory, struct host_extent extent,
                             uint8_t *into) MUST_USE;
/* Durably erases extents of one volume, with holes if the file system supports them, and otherwise
 * with zeros. OK, or the status of an I/O error. */
enum status host_volume_punch(const char *directory, const struct host_extent *extents,
                              uint32_t count) MUST_USE;
/* Gets the size of a volume. OK, MISSING, or the status of an I/O error. */
enum status host_volume_size(const char *directory, uint32_t volume, uint64_t *size) MUST_USE;
/* Cuts or extends a volume to a size, and creates it if necessary. */
enum status host_volume_resize(const char *directory, uint32_t volume, uint32_t size) MUST_USE;
/* Truncates a volume, if it still exists. With `is_urgent`, it syncs the file system, because btrfs
 * and others count the space as free only after that. OK, or the status of an I/O error. */
enum status host_volume_cut(const char *directory, uint32_t volume, uint32_t size,
                            bool is_urgent) MUST_USE;
void host_volume_remove(const char *directory, uint32_t volume);
/* Removes the volumes for which `is_known` returns false. */
void host_volume_remove_unknown(const char *directory, bool (*is_known)(void *, uint32_t volume),
                                void *context);

#endif
