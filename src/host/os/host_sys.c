#include "host_sys.h"

#include <errno.h>
#include <stddef.h>
#include <unistd.h>

/* Makes a system call, and repeats it after a signal. Each attempt is counted. */
#define SYS_CALL(metrics, metric, call) TEMP_FAILURE_RETRY((metric_add(metrics, metric, 1), call))

ssize_t host_sys_read(struct metrics *metrics, int fd, void *into, size_t size)
{
    return SYS_CALL(metrics, METRIC_SYSCALL_READ, recv(fd, into, size, 0));
}

/* send, because a pipe signal must not end us whoever set up the process. */
ssize_t host_sys_write(struct metrics *metrics, int fd, const void *bytes, size_t size)
{
    return SYS_CALL(metrics, METRIC_SYSCALL_WRITE, send(fd, bytes, size, MSG_NOSIGNAL));
}

ssize_t host_sys_writev(struct metrics *metrics, int fd, const struct iovec *parts, int count)
{
    struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)parts,
                             .msg_iovlen = (size_t)count};

    return SYS_CALL(metrics, METRIC_SYSCALL_WRITE, sendmsg(fd, &message, MSG_NOSIGNAL));
}

int host_sys_recvmmsg(struct metrics *metrics, int fd, struct mmsghdr *messages, unsigned count)
{
    return (int)SYS_CALL(metrics, METRIC_SYSCALL_RECVMMSG,
                         recvmmsg(fd, messages, count, MSG_DONTWAIT, NULL));
}

int host_sys_sendmmsg(struct metrics *metrics, int fd, struct mmsghdr *messages, unsigned count)
{
    return (int)SYS_CALL(metrics, METRIC_SYSCALL_SENDMMSG,
                         sendmmsg(fd, messages, count, MSG_DONTWAIT | MSG_NOSIGNAL));
}

int host_sys_accept(struct metrics *metrics, int fd, struct sockaddr_storage *from)
{
    socklen_t size = sizeof *from;

    return (int)SYS_CALL(metrics, METRIC_SYSCALL_ACCEPT,
                         accept4(fd, (struct sockaddr *)from, &size, SOCK_NONBLOCK | SOCK_CLOEXEC));
}
