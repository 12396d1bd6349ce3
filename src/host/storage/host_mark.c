/* host_mark.c: the files that record the store's progress.
 *
 *   mark       "GOSMARK1" | commit u64 | manifest number u64 | size u64 | flags u8 | check u64
 *   db/SYNCED  commit u64 | check u64 | manifest number u64 | check u64 */
#include "host_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "hash.h"
#include "os/host_file.h"
#include "text.h"

#define MARK_NAME "mark"
#define MARK_MAGIC "GOSMARK1"
#define MARK_MAGIC_SIZE 8u
#define MARK_CHECKED_SIZE 33u /* bytes before the check */
#define MARK_SIZE (MARK_CHECKED_SIZE + 8u)
#define MARK_RECOVERING 1u
#define MARK_LOST_COMMITS 2u
#define SYNCED_NAME "SYNCED"
#define SYNCED_FIELD_SIZE 16u /* a number and its check */
#define SYNCED_SIZE 32u
#define CURRENT_SIZE_MAX 64u /* bytes; "MANIFEST-000005\n" */
#define MANIFEST_PREFIX "MANIFEST-"

/* An accident is to be found, not an attacker: the key is a constant. */
static const uint8_t host_mark_key[HASH_SEED_SIZE] = "gossamer mark";

enum status host_mark_write(const char *directory, const struct host_mark *mark)
{
    uint8_t bytes[MARK_SIZE];
    struct writer writer = writer_over(bytes, sizeof bytes);

    write_bytes(&writer, MARK_MAGIC, MARK_MAGIC_SIZE);
    write_u64(&writer, mark->commit);
    write_u64(&writer, mark->manifest_number);
    write_u64(&writer, mark->manifest_size);
    write_u8(&writer, (uint8_t)((mark->is_recovering ? MARK_RECOVERING : 0) |
                                (mark->has_lost_commits ? MARK_LOST_COMMITS : 0)));
    write_u64(&writer, hash_sip64(host_mark_key, bytes, MARK_CHECKED_SIZE));
    return host_file_replace(directory, MARK_NAME, writer_done(&writer));
}

enum status host_mark_read(const char *directory, struct host_mark *mark)
{
    char path[HOST_PATH_SIZE];
    uint8_t bytes[MARK_SIZE];
    struct reader reader;
    struct slice magic;
    enum status status;
    size_t size;
    uint8_t flags;

    *mark = (struct host_mark){.commit = 0};
    if (!host_file_path(path, directory, MARK_NAME))
        return STATUS_IO;
    status = host_file_read(path, bytes, sizeof bytes, &size);
    if (status != STATUS_OK)
        return status == STATUS_TOO_LARGE ? STATUS_CORRUPT : status;
    reader = reader_over(slice_of(bytes, size));
    magic = read_slice(&reader, MARK_MAGIC_SIZE);
    mark->commit = read_u64(&reader);
    mark->manifest_number = read_u64(&reader);
    mark->manifest_size = read_u64(&reader);
    flags = read_u8(&reader);
    mark->is_recovering = (flags & MARK_RECOVERING) != 0;
    mark->has_lost_commits = (flags & MARK_LOST_COMMITS) != 0;
    if (read_u64(&reader) != hash_sip64(host_mark_key, bytes, MARK_CHECKED_SIZE) ||
        !reader_is_done(&reader) || !slice_equal(magic, slice_text(MARK_MAGIC)))
        return STATUS_CORRUPT;
    return STATUS_OK;
}

/* Reads the digits behind "MANIFEST-"; 0 for anything else. */
static uint64_t host_mark_number(struct slice name)
{
    size_t at = sizeof MANIFEST_PREFIX - 1;
    uint64_t number;

    if (!slice_has_prefix(name, slice_text(MANIFEST_PREFIX)))
        return 0;
    name = slice_of(name.data + at, name.size - at);
    (void)text_take_digits(&name, &number);
    return number;
}

/* RocksDB may be appending to the manifest. Without the sync, a power failure could leave it
 * shorter than the mark says, which would look like a loss. */
static enum status host_mark_manifest_size(const char *path, uint64_t known, uint64_t *size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    enum status status = STATUS_OK;
    struct stat info;

    if (fd < 0)
        return host_file_status(errno);
    if (fstat(fd, &info) != 0 || ((uint64_t)info.st_size != known && fdatasync(fd) != 0))
        status = host_file_status(errno);
    else
        *size = (uint64_t)info.st_size;
    close(fd);
    return status;
}

enum status host_mark_look(const char *database, struct host_mark *mark)
{
    char path[HOST_PATH_SIZE], name[CURRENT_SIZE_MAX + 1];
    uint64_t known = mark->manifest_size;
    enum status status;
    size_t size;

    mark->manifest_number = mark->manifest_size = 0;
    if (!host_file_path(path, database, "CURRENT"))
        return STATUS_IO;
    status = host_file_read(path, name, CURRENT_SIZE_MAX, &size);
    if (status != STATUS_OK)
        return status == STATUS_MISSING || status == STATUS_TOO_LARGE ? STATUS_OK : status;
    while (size > 0 && name[size - 1] == '\n')
        size--;
    name[size] = 0;
    mark->manifest_number = host_mark_number(slice_of(name, size));
    if (mark->manifest_number > 0 && !memchr(name, '/', size) &&
        host_file_path(path, database, name))
        status = host_mark_manifest_size(path, known, &mark->manifest_size);
    return status == STATUS_MISSING ? STATUS_OK : status;
}

static uint64_t host_mark_field_load(const uint8_t field[SYNCED_FIELD_SIZE])
{
    return bytes_load_u64(field + 8) == hash_sip64(host_mark_key, field, 8) ? bytes_load_u64(field)
                                                                            : 0;
}

static void host_mark_field_store(uint8_t field[SYNCED_FIELD_SIZE], uint64_t number)
{
    bytes_store_u64(field, number);
    bytes_store_u64(field + 8, hash_sip64(host_mark_key, field, 8));
}

enum status host_mark_synced_read(const char *database, struct host_mark *synced)
{
    char path[HOST_PATH_SIZE];
    uint8_t bytes[SYNCED_SIZE] = {0};
    enum status status;
    size_t size;

    *synced = (struct host_mark){.commit = 0};
    if (!host_file_path(path, database, SYNCED_NAME))
        return STATUS_IO;
    status = host_file_read(path, bytes, sizeof bytes, &size);
    if (status != STATUS_OK && status != STATUS_MISSING && status != STATUS_TOO_LARGE)
        return status;
    synced->commit = host_mark_field_load(bytes);
    synced->manifest_number = host_mark_field_load(bytes + SYNCED_FIELD_SIZE);
    return STATUS_OK;
}

static bool host_mark_synced_put(int fd, const struct host_mark *mark)
{
    uint8_t bytes[SYNCED_SIZE];

    host_mark_field_store(bytes, mark->commit);
    host_mark_field_store(bytes + SYNCED_FIELD_SIZE, mark->manifest_number);
    return pwrite(fd, bytes, sizeof bytes, 0) == (ssize_t)sizeof bytes;
}

enum status host_mark_synced_open(const char *database, const struct host_mark *mark, int *fd)
{
    char path[HOST_PATH_SIZE];

    if (!host_file_path(path, database, SYNCED_NAME))
        return STATUS_IO;
    *fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    /* After a loss the number falls, and the old one must not come back. */
    if (*fd < 0 || !host_mark_synced_put(*fd, mark) || fdatasync(*fd) != 0)
        return host_file_status(errno);
    return host_file_sync_directory(database);
}

void host_mark_synced_write(int fd, const struct host_mark *mark)
{
    (void)host_mark_synced_put(fd, mark);
}

bool host_mark_is_ahead(const struct host_mark *mark, const struct host_mark *found)
{
    if (mark->commit > found->commit || mark->manifest_number > found->manifest_number)
        return true;
    return mark->manifest_number == found->manifest_number &&
           mark->manifest_size > found->manifest_size;
}
