/* host_bundle.c: keeps a copy of the system's CAs, with that of the cluster, up to date. */
#include "host_bundle.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "ca_bundle.h"
#include "hash.h"
#include "os/host_file.h"

#define BUNDLE_SIZE_MAX (16u << 20) /* Debian's has 200 KiB */

/* A daemon that has an application's environment must not take the bundle for the system's file. */
static char *bundle_variable(const char *name)
{
    char *value = getenv(name), *file = value ? strrchr(value, '/') : NULL;

    return file && strcmp(file + 1, APP_CA_BUNDLE) == 0 ? NULL : value;
}

/* The lock is for the peers of --peers, which share the file. */
static enum status bundle_write(const char *folder, struct slice bundle)
{
    int lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = lock >= 0 && flock(lock, LOCK_EX) == 0
                             ? host_file_publish(folder, APP_CA_BUNDLE, bundle)
                             : host_file_status(errno);

    if (lock >= 0)
        close(lock);
    return status;
}

enum status host_bundle_update(const char *folder, struct slice chain, uint64_t *version)
{
    const char *system = ca_bundle_find(bundle_variable, access);
    buffer_auto bundle = {.max = BUNDLE_SIZE_MAX};
    struct stat file = {0};
    bool has_system = system && stat(system, &file) == 0;
    uint64_t wanted = hash_xxh64(file.st_ino, chain.data, chain.size) +
                      hash_xxh64((uint64_t)file.st_size, &file.st_ctim, sizeof file.st_ctim);
    enum status status = STATUS_OK;
    char path[HOST_PATH_SIZE];
    size_t size = 0;

    if (!host_file_path(path, folder, APP_CA_BUNDLE))
        return STATUS_IO;
    if (wanted == *version && host_file_find(path) == STATUS_OK)
        return STATUS_OK;
    if (!buffer_append(&bundle, chain.data, chain.size) || !buffer_append(&bundle, "\n", 1) ||
        !buffer_reserve(&bundle, (size_t)file.st_size))
        return STATUS_MEMORY;
    if (has_system)
        status = host_file_read(system, bundle.data + bundle.size, (size_t)file.st_size, &size);
    bundle.size += size;
    if (status == STATUS_OK)
        status = bundle_write(folder, buffer_slice(&bundle));
    if (status == STATUS_OK)
        *version = wanted;
    return status;
}
