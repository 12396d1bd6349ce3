#include "host_keep.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "hash.h"
#include "host_socket.h"
#include "os/host_notify.h"

#define FIRST_FD 3
#define INHERITED_MAX 256

static long keep_variable(const char *name)
{
    const char *text = getenv(name);

    return text ? strtol(text, NULL, 10) : 0;
}

/* Returns the descriptor after the last inherited one. */
static int keep_end(void)
{
    long count = keep_variable("LISTEN_PID") == getpid() ? keep_variable("LISTEN_FDS") : 0;

    return FIRST_FD + (int)(count > 0 && count <= INHERITED_MAX ? count : 0);
}

/* Without IPv6, a socket for "[::]" has the address 0.0.0.0. */
static bool keep_matches(const struct address *wanted, const struct address *bound)
{
    return address_equal(wanted, bound) ||
           (wanted->port == bound->port && wanted->family == 6 && host_socket_is_any(wanted) &&
            host_socket_is_any(bound));
}

int host_keep_open(const struct address *address, bool is_shared, struct address *bound,
                   bool *has_inherited)
{
    for (int fd = FIRST_FD; fd < keep_end(); fd++) {
        struct sockaddr_storage name = {0};
        socklen_t size = sizeof name;
        struct address at;

        /* Only an inherited descriptor that is still unused lacks FD_CLOEXEC. */
        if (fcntl(fd, F_GETFD) != 0 || getsockname(fd, (struct sockaddr *)&name, &size) != 0)
            continue;
        at = host_socket_from(&name);
        if (!keep_matches(address, &at)) {
            if (at.port ==
                address->port) { /* the setting has changed, and this one is in the way */
                close(fd);
                host_notify("FDSTOREREMOVE=1\nFDNAME=stored");
            }
            continue;
        }
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        (void)fcntl(fd, F_SETFL, O_NONBLOCK);
        *has_inherited = true;
        *bound = at;
        return fd;
    }
    return host_socket_open_as(address, SOCK_STREAM, is_shared, bound);
}

bool host_keep_reset(void)
{
    for (int fd = FIRST_FD; fd < keep_end(); fd++)
        if (fcntl(fd, F_GETFD) == 0)
            close(fd);
    if (keep_variable("FDSTORE") < 1 || !getenv("NOTIFY_SOCKET"))
        return false;
    host_notify("FDSTOREREMOVE=1\nFDNAME=stored");
    return true;
}

void host_keep_store(int fd)
{
    host_notify_with("FDSTORE=1", fd);
}
