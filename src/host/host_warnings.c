/* host_warnings.c: see host_warnings.h. */
#include "host_warnings.h"

#include <stdio.h>

#include "core/host_room.h"
#include "date.h"
#include "net/host_tls.h"
#include "proxy/host_proxy.h"

#define NOTICE_MAX_MS (30 * UINT64_C(86400000))
#define NOTICE_PART 6u /* of a certificate's lifetime; most are renewed when a third is left */

/* Warns of certificates that were read from files. Managed ones are backdated, so their
 * `lifetime_ms` is given; 0: it is their own. */
static void warnings_tls(const struct host *host, const struct host_tls *first,
                         uint64_t lifetime_ms, edge_warn_visit *visit, void *context)
{
    uint64_t now_ms = node_wall(host->node, host->wall_ms), from_ms, until_ms;

    for (const struct host_tls *tls = first; tls; tls = host_tls_next(tls)) {
        const char *path = host_tls_validity(tls, &from_ms, &until_ms);
        uint64_t notice_ms = (lifetime_ms ? lifetime_ms : until_ms - from_ms) / NOTICE_PART;
        char text[HOST_PATH_SIZE + 80], until[25] = "";

        if (!path || until_ms > now_ms + (notice_ms < NOTICE_MAX_MS ? notice_ms : NOTICE_MAX_MS))
            continue;
        date_rfc3339(until_ms, until);
        (void)snprintf(text, sizeof text, "this peer's certificate %s %s at %s", path,
                       until_ms > now_ms ? "expires" : "expired", until);
        visit(context, "tls-expiring",
              "replace the file; if that should have happened, the peer's log says why it has not",
              text);
    }
}

void host_warnings(void *driver, edge_warn_visit *visit, void *context)
{
    const struct host *host = driver;

    warnings_tls(host, host->tls,
                 host->authority ? host_config_number(host->config, SETTING_HTTP_TLS_LIFETIME) : 0,
                 visit, context);
    warnings_tls(host, host->certs, 0, visit, context);
    for (unsigned i = 0; host->proxy && i < HOST_STREAMS_MAX; i++) {
        const struct host_proxy_listener *listener = &host->proxy->streams[i];
        char text[80];

        if (listener->port == 0 || !listener->is_failing)
            continue;
        (void)snprintf(text, sizeof text, "this peer cannot listen on port %u for a TCP route",
                       listener->port);
        visit(context, "route-port", "stop the program that uses the port, or change the route",
              text);
    }
}
