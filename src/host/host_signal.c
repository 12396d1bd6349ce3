#include <signal.h>

#include "core/host_room.h"
#include "host_loop.h"
#include "host_reload.h"
#include "net/host_tls.h"

#define LOOK_S 1. /* between two looks at the files of the certificate */

static void host_on_look(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host *host = watcher->data;

    (void)events;
    host_reload_certificates(host, NULL);
    if (host->certs)
        host_tls_rotate(host->certs, (uint64_t)ev_now(loop));
}

static void host_on_signal(struct ev_loop *loop, ev_signal *watcher, int events)
{
    struct host *host = watcher->data;
    char why[EDGE_WHY_SIZE];

    (void)loop;
    (void)events;
    if (watcher->signum == SIGHUP) {
        if (!host_reload(host, NULL, NULL, why))
            host_log(&host->log, LEVEL_ERROR, "SIGHUP: %s; the configuration was not changed", why);
        return;
    }
    host_log(&host->log, LEVEL_INFO, "%s: stopping; this peer remains a member of the cluster",
             watcher->signum == SIGTERM ? "SIGTERM" : "SIGINT");
    host_stop(host, HOST_EXIT_OK);
}

void host_signals_start(struct host *host)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};

    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a limit on file sizes is a full disk, not an end */
    for (unsigned i = 0; i < 3; i++) {
        ev_signal_init(&host->signals[i], host_on_signal, numbers[i]);
        host->signals[i].data = host;
        ev_signal_start(host->loop, &host->signals[i]);
    }
    ev_timer_init(&host->look, host_on_look, LOOK_S, LOOK_S);
    host->look.data = host;
    if (host->tls || host->certs)
        ev_timer_start(host->loop, &host->look);
}

void host_signals_stop(struct host *host)
{
    for (unsigned i = 0; i < 3; i++)
        if (ev_is_active(&host->signals[i]))
            ev_signal_stop(host->loop, &host->signals[i]);
    ev_timer_stop(host->loop, &host->look);
}
