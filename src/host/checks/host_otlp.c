/* host_otlp.c: requests that were traced are sent to the collector at `trace.otlp_url`, many in one
 * message every two seconds. One message is under way at a time. A collector that is away is told
 * again, of as many as are still known; requests never wait for it. */
#include "host_otlp.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host_check.h"

#define SEND_S 2.

struct host_otlp {
    struct host *host;
    char *url;                 /* owned */
    struct host_checks *calls; /* owned */
    ev_timer timer;
    uint64_t sent, sending; /* traces that the collector has; with the message under way */
    bool is_out, is_failing;
};

static void otlp_on_done(void *context, struct event *event)
{
    struct host_otlp *otlp = context;
    bool is_good = event->checked.health == HEALTH_PASSING;

    otlp->is_out = false;
    if (is_good)
        otlp->sent = otlp->sending;
    if (!is_good && !otlp->is_failing)
        host_log(&otlp->host->log, LEVEL_WARN, "trace.otlp_url: %.*s; retrying",
                 (int)event->checked.output.size, (const char *)event->checked.output.data);
    otlp->is_failing = !is_good;
}

static void otlp_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_otlp *otlp = watcher->data;
    char *body;

    (void)loop;
    (void)events;
    if (otlp->is_out || edge_traces_count(otlp->host->edge) == otlp->sent)
        return;
    otlp->sending = otlp->sent;
    body = edge_traces_otlp(otlp->host->edge, &otlp->sending);
    if (!body)
        return;
    otlp->is_out = true;
    host_check_post(otlp->calls, 0, otlp->url, body);
    free(body);
}

/* Collectors are named by their host and port; the path is always the same then. NULL: it is no
 * URL.
 */
static char *otlp_url(const char *text)
{
    const char *host = strstr(text, "://"), *path;
    char *url;

    if (strncmp(text, "http://", 7) != 0 && strncmp(text, "https://", 8) != 0)
        return NULL;
    path = strchr(host + 3, '/');
    if (asprintf(&url, "%s%s", text, !path ? "/v1/traces" : !path[1] ? "v1/traces" : "") < 0)
        return NULL;
    return url;
}

struct host_otlp *host_otlp_open(struct host *host)
{
    const char *text = host_config_text(host->config, SETTING_TRACE_OTLP_URL);
    struct host_otlp *otlp;
    char *url;

    if (!host_config_is_set(host->config, SETTING_TRACE_OTLP_URL) || text[0] == 0)
        return NULL;
    url = otlp_url(text);
    if (!url)
        host_log(&host->log, LEVEL_WARN,
                 "trace.otlp_url: %s is not a URL such as http://localhost:4318", text);
    otlp = url ? calloc(1, sizeof *otlp) : NULL;
    if (!otlp) {
        free(url);
        return NULL;
    }
    otlp->host = host;
    otlp->url = url;
    otlp->calls = host_checks_open(&(struct host_check_config){
        .loop = host->loop, .config = host->config, .done = otlp_on_done, .context = otlp});
    ev_timer_init(&otlp->timer, otlp_on_timer, SEND_S, SEND_S);
    otlp->timer.data = otlp;
    if (otlp->calls)
        ev_timer_start(host->loop, &otlp->timer);
    return otlp;
}

void host_otlp_close(struct host_otlp *otlp)
{
    if (!otlp)
        return;
    ev_timer_stop(otlp->host->loop, &otlp->timer);
    host_checks_close(otlp->calls);
    free(otlp->url);
    free(otlp);
}
