/* host_files.c: the soft limit is 1,024 almost everywhere, for programs that use select(): those
 * that do not are to raise it (systemd.exec, LimitNOFILE). Nothing here uses select(); libev has
 * epoll, the resolver poll.
 *
 *   0        files of the store, links      clients            limit
 *   |--------------------------------|-------------------|--------|
 *                                                          a quarter: what the store and
 *                                                          peers open while clients are here
 */
#include "host_files.h"

#include <errno.h>
#include <limits.h>
#include <sys/resource.h>

int host_files_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > INT_MAX)
        return INT_MAX;
    return (int)limit.rlim_cur;
}

void host_files_raise(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit); /* refused: it stays as it was */
}

int host_files_of_store(void)
{
    return host_files_limit() / 8;
}

int host_files_for_clients(void)
{
    int limit = host_files_limit();

    return limit - limit / 4;
}

bool host_files_are_out(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}
