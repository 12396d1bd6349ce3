/* slow_sync.c: preloaded into a daemon, it delays each sync by 5 ms while SLOW_WHEN exists. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int slow_sync(long call, int fd)
{
    const char *when = getenv("SLOW_WHEN");
    struct timespec delay = {.tv_nsec = 5000000};

    if (when && access(when, F_OK) == 0)
        (void)nanosleep(&delay, NULL);
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return slow_sync(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return slow_sync(SYS_fdatasync, fd);
}
