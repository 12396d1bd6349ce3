#include "host_notify.h"

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void host_notify(const char *state)
{
    host_notify_with(state, -1);
}

void host_notify_with(const char *state, int passed)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = !path ? 0 : strlen(path);
    struct iovec text = {(void *)(uintptr_t)state, strlen(state)};
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(sizeof passed)];
    } control = {.head = {.cmsg_len = CMSG_LEN(sizeof passed),
                          .cmsg_level = SOL_SOCKET,
                          .cmsg_type = SCM_RIGHTS}};
    const struct msghdr message = {.msg_name = &address,
                                   .msg_namelen =
                                       (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size),
                                   .msg_iov = &text,
                                   .msg_iovlen = 1,
                                   .msg_control = passed < 0 ? NULL : &control,
                                   .msg_controllen = passed < 0 ? 0 : sizeof control};
    int fd;

    if (size < 2 || size >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@'))
        return;
    memcpy(address.sun_path, path, size);
    if (path[0] == '@')
        address.sun_path[0] = 0; /* the abstract name space */
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    /* A supervisor that does not listen is not our fault: there is nothing to do about it. */
    memcpy(CMSG_DATA(&control.head), &passed, sizeof passed);
    (void)!sendmsg(fd, &message, MSG_NOSIGNAL);
    close(fd);
}
