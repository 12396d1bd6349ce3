/* host_identity.c: lock, identity key and boot record of a data directory.
 *
 *   lock          empty; flock
 *   identity.key  the Ed25519 seed, 32 bytes | check u64: any seed would be an identity
 *   boot          counter u64 | nonce u64 | check u64 */
#include "host_identity.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "hash.h"

#define LOCK_NAME "lock"
#define BOOT_NAME "boot"
#define BOOT_CHECKED_SIZE 16u /* counter u64 | nonce u64, then the check u64 */
#define BOOT_SIZE (BOOT_CHECKED_SIZE + 8u)

#define KEY_SIZE (SEAL_SEED_SIZE + 8u)

/* They find an accident, not an attacker: the keys are constants. */
static const uint8_t host_boot_key[HASH_SEED_SIZE] = "gossamer boot";
static const uint8_t host_seed_key[HASH_SEED_SIZE] = "gossamer seed";

enum status host_directory_make(const char *path, char *detail)
{
    char part[HOST_PATH_SIZE];
    size_t size = strlen(path);
    struct stat info;

    if (size == 0 || size >= sizeof part)
        return host_fail(STATUS_IO, detail, "the name of the data directory is empty or too long");
    for (size_t i = 1; i <= size; i++) {
        if (path[i] != '/' && path[i] != 0)
            continue;
        memcpy(part, path, i);
        part[i] = 0;
        if (stat(part, &info) == 0)
            continue;
        if (mkdir(part, S_IRWXU) != 0 && errno != EEXIST) {
            enum status status = host_file_status(errno);
            char *slash = strrchr(part, '/');

            if (status == STATUS_PERMISSION && slash && slash != part)
                *slash = 0; /* it is the directory above that does not let us */
            return host_explain(status, part, "cannot create the data directory in", detail);
        }
    }
    if (stat(path, &info) == 0 && S_ISDIR(info.st_mode))
        return STATUS_OK;
    return host_fail(STATUS_IO, detail, "%.800s is not a directory", path);
}

static enum status host_directory_lock(struct host_directory *directory, char *detail)
{
    char path[HOST_PATH_SIZE];

    if (!host_file_path(path, directory->path, LOCK_NAME))
        return host_explain(STATUS_IO, directory->path, "cannot use", detail);
    directory->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (directory->lock < 0) {
        enum status status = host_file_status(errno);

        return access(path, F_OK) == 0 ? host_explain(status, path, "cannot write", detail)
                                       : host_explain(status, directory->path,
                                                      "cannot write in the data directory", detail);
    }
    if (flock(directory->lock, LOCK_EX | LOCK_NB) == 0)
        return STATUS_OK;
    if (errno != EWOULDBLOCK)
        return host_explain(host_file_status(errno), path, "cannot lock", detail);
    return host_fail(
        STATUS_BUSY, detail,
        "another gossamerd is using the data directory %.700s; stop it or choose another "
        "storage.dir",
        directory->path);
}

static enum status host_directory_make_key(struct host_directory *directory, char *detail)
{
    uint8_t seed[KEY_SIZE];
    enum status status;

    host_random(seed, SEAL_SEED_SIZE);
    bytes_store_u64(seed + SEAL_SEED_SIZE, hash_sip64(host_seed_key, seed, SEAL_SEED_SIZE));
    status = host_file_replace(directory->path, HOST_IDENTITY_FILE, slice_of(seed, sizeof seed));
    if (status == STATUS_OK)
        status = seal_identity_from_seed(&directory->identity, seed);
    host_wipe(seed, sizeof seed);
    directory->is_new = true;
    if (status == STATUS_OK)
        return STATUS_OK;
    return host_explain(status, directory->path, "cannot write identity.key in", detail);
}

static enum status host_directory_find(const struct host_directory *directory, const char *name)
{
    char path[HOST_PATH_SIZE];

    return host_file_path(path, directory->path, name) ? host_file_find(path) : STATUS_IO;
}

static enum status host_directory_bad_key(const char *path, const char *how, char *detail)
{
    return host_fail(
        STATUS_CORRUPT, detail,
        "%.800s %s. Restore the file from a backup, or start with an empty directory and "
        "--join: the peer will then get a new identity and fetch its data from the others",
        path, how);
}

/* Reads the identity. Where none was ever, one is made, unless we only look. */
static enum status host_directory_read_key(struct host_directory *directory, bool is_look,
                                           char *detail)
{
    char path[HOST_PATH_SIZE];
    uint8_t seed[KEY_SIZE];
    enum status status;
    size_t size;

    if (!host_file_path(path, directory->path, HOST_IDENTITY_FILE))
        return host_explain(STATUS_IO, directory->path, "cannot use", detail);
    status = host_secret_read(path, seed, sizeof seed, &size, detail);
    if (status == STATUS_MISSING) {
        status = host_directory_find(directory, BOOT_NAME);
        if (status == STATUS_MISSING)
            return is_look ? STATUS_OK : host_directory_make_key(directory, detail);
        if (status != STATUS_OK)
            return host_explain(status, directory->path, "cannot read", detail);
        return host_directory_bad_key(
            path, "is missing from a data directory that has been used before", detail);
    }
    if (status == STATUS_OK && size == sizeof seed &&
        bytes_load_u64(seed + SEAL_SEED_SIZE) == hash_sip64(host_seed_key, seed, SEAL_SEED_SIZE))
        status = seal_identity_from_seed(&directory->identity, seed);
    else if (status == STATUS_OK)
        status = STATUS_BAD;
    host_wipe(seed, sizeof seed);
    if (status == STATUS_BAD || status == STATUS_TOO_LARGE)
        return host_directory_bad_key(path, "is damaged", detail);
    return status;
}

static enum status host_directory_read_boot(struct host_directory *directory, char *detail)
{
    char path[HOST_PATH_SIZE];
    uint8_t bytes[BOOT_SIZE];
    enum status status;
    size_t size;

    directory->boot = (struct host_boot){0, 0};
    if (!host_file_path(path, directory->path, BOOT_NAME))
        return host_explain(STATUS_IO, directory->path, "cannot use", detail);
    status = host_file_read(path, bytes, sizeof bytes, &size);
    if (status == STATUS_MISSING)
        return STATUS_OK;
    if (status != STATUS_OK && status != STATUS_TOO_LARGE)
        return host_explain(status, path, "cannot read", detail);
    if (status == STATUS_OK && size == sizeof bytes &&
        bytes_load_u64(bytes + BOOT_CHECKED_SIZE) ==
            hash_sip64(host_boot_key, bytes, BOOT_CHECKED_SIZE)) {
        directory->boot.counter = bytes_load_u64(bytes);
        return STATUS_OK;
    }
    return host_fail(
        STATUS_CORRUPT, detail,
        "%.400s is damaged. Move the directory away and start with one that contains only "
        "identity.key, cluster.key and members: the peer will then fetch its data from the "
        "other peers",
        path);
}

enum status host_directory_boot(struct host_directory *directory, char *detail)
{
    struct host_boot next = {.counter = directory->boot.counter + 1};
    uint8_t bytes[BOOT_SIZE];
    enum status status;

    host_random(&next.nonce, sizeof next.nonce);
    bytes_store_u64(bytes, next.counter);
    bytes_store_u64(bytes + 8, next.nonce);
    bytes_store_u64(bytes + BOOT_CHECKED_SIZE, hash_sip64(host_boot_key, bytes, BOOT_CHECKED_SIZE));
    status = host_file_replace(directory->path, BOOT_NAME, slice_of(bytes, sizeof bytes));
    if (status != STATUS_OK)
        return host_explain(status, directory->path, "cannot write the boot record in", detail);
    directory->boot = next;
    return STATUS_OK;
}

/* Where the directory is, or would be made, we must be able to write. */
static enum status host_directory_look(const char *path, char *detail)
{
    char at[HOST_PATH_SIZE];
    bool is_there = true;
    struct stat info;
    char *slash;

    if (stat(path, &info) == 0 && !S_ISDIR(info.st_mode))
        return host_fail(STATUS_IO, detail, "%.800s is not a directory", path);
    snprintf(at, sizeof at, "%s", path);
    while (access(at, F_OK) != 0 && errno == ENOENT && strcmp(at, ".") != 0) {
        slash = strrchr(at, '/');
        is_there = false;
        if (!slash)
            snprintf(at, sizeof at, ".");
        else
            slash[slash == at] = 0;
    }
    if (faccessat(AT_FDCWD, at, W_OK | X_OK, AT_EACCESS) == 0)
        return STATUS_OK;
    return host_explain(host_file_status(errno), at,
                        is_there ? "cannot write in the data directory"
                                 : "cannot create the data directory in",
                        detail);
}

enum status host_directory_check(const char *path, char *detail)
{
    struct host_directory directory = {.lock = -1};
    enum status status = host_directory_look(path, detail);

    snprintf(directory.path, sizeof directory.path, "%s", path);
    if (status == STATUS_OK)
        status = host_directory_read_key(&directory, true, detail);
    if (status == STATUS_OK)
        status = host_directory_read_boot(&directory, detail);
    host_directory_close(&directory);
    return status;
}

enum status host_directory_open(struct host_directory *directory, const char *path, char *detail)
{
    enum status status = host_directory_make(path, detail);

    memset(directory, 0, sizeof *directory);
    directory->lock = -1;
    if (status != STATUS_OK)
        return status;
    snprintf(directory->path, sizeof directory->path, "%s", path);
    status = host_directory_lock(directory, detail);
    if (status == STATUS_OK)
        status = host_directory_read_key(directory, false, detail);
    if (status == STATUS_OK)
        status = host_directory_read_boot(directory, detail);
    if (status == STATUS_OK)
        status = host_directory_boot(directory, detail);
    if (status != STATUS_OK)
        host_directory_close(directory);
    return status;
}

void host_directory_close(struct host_directory *directory)
{
    seal_identity_wipe(&directory->identity);
    if (directory->lock >= 0)
        close(directory->lock); /* and with it the lock */
    directory->lock = -1;
}
