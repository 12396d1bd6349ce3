/* eio_shim.c: preloaded into a daemon, it makes syncs fail with EIO while the file EIO_WHEN exists.
 * If that file is empty, only the sync after a write of MARKER fails, and the file is removed. */
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARKER "w-fails-to-sync"

static _Atomic int marked_fd = -1;

ssize_t write(int fd, const void *bytes, size_t size)
{
    ssize_t (*next)(int, const void *, size_t);

    *(void **)&next = dlsym(RTLD_NEXT, "write");
    if (memmem(bytes, size, MARKER, strlen(MARKER)))
        marked_fd = fd;
    return next(fd, bytes, size);
}

static int shim_fails(int fd)
{
    const char *when = getenv("EIO_WHEN");
    struct stat info;

    if (!when || stat(when, &info) != 0 || (info.st_size == 0 && fd != marked_fd))
        return 0;
    if (info.st_size == 0)
        (void)unlink(when);
    errno = EIO;
    return 1;
}

static int shim_sync(const char *name, int fd)
{
    int (*next)(int);

    *(void **)&next = dlsym(RTLD_NEXT, name);
    return shim_fails(fd) ? -1 : next(fd);
}

int fsync(int fd)
{
    return shim_sync("fsync", fd);
}

int fdatasync(int fd)
{
    return shim_sync("fdatasync", fd);
}
