/* host_watch.h: changing the events for which libev watches a socket. */
#ifndef GOSSAMER_HOST_WATCH_H
#define GOSSAMER_HOST_WATCH_H

#include <ev.h>

/* host_watch makes a watcher wait for `events`, or stops it for 0. It does nothing if those are its
 * events already, because a change costs a system call. */
static inline void host_watch(struct ev_loop *loop, ev_io *io, int events)
{
    if ((ev_is_active(io) ? io->events & (EV_READ | EV_WRITE) : 0) == events)
        return;
    ev_io_stop(loop, io);
    ev_io_set(io, io->fd, events);
    if (events != 0)
        ev_io_start(loop, io);
}

#endif
