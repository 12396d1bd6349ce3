/* host_scale.c: the URL that this peer's own configuration names is called when the load of a
 * service has left its band (catalog_scale.c decides when, and which peer does). Gossamer starts no
 * processes: whoever is called does. */
#include "host_scale.h"

#include <stdlib.h>

#include "hash.h"
#include "host_check.h"

#define LOOK_S 1.              /* between two looks */
#define AGAIN_US INSTANT_S(10) /* until one that failed is made again */

struct host_scale {
    struct host *host;
    struct host_checks *calls; /* owned */
    struct scales scales;
    ev_timer timer;
};

static void scale_begin(void *context, const struct scale_news *news)
{
    struct host_scale *scale = context;
    struct host *host = scale->host;
    const char *side = news->side == SCALE_ABOVE ? "above" : "below";
    char *body = edge_load_text(host->edge, news->service, side);

    host_log(&host->log, LEVEL_INFO,
             "calling services.scale_url: the load of %.*s is %u %%, %s the target range",
             (int)news->service.size, (const char *)news->service.data, news->load.mean, side);
    host_check_post(scale->calls, news->number,
                    host_config_text(host->config, SETTING_SERVICES_SCALE_URL), body ? body : "");
    free(body);
}

static void scale_on_done(void *context, struct event *event)
{
    struct host_scale *scale = context;

    if (event->checked.health == HEALTH_PASSING)
        return;
    host_log(&scale->host->log, LEVEL_WARN, "services.scale_url: %.*s; retrying",
             (int)event->checked.output.size, (const char *)event->checked.output.data);
    scales_failed(&scale->scales, event->checked.number, scale->host->now + AGAIN_US);
}

void host_scale_look(struct host_scale *scale)
{
    const struct host *host = scale->host;
    const struct host_config *config = host->config;
    const struct scale_look look = {
        .catalog = node_catalog(host->node),
        .self = id_prefix(&host->directory.identity.id),
        .low = (uint16_t)host_config_number(config, SETTING_SERVICES_SCALE_LOW),
        .high = (uint16_t)host_config_number(config, SETTING_SERVICES_SCALE_HIGH),
        .after = INSTANT_MS(host_config_number(config, SETTING_SERVICES_SCALE_AFTER)),
        .pause = INSTANT_MS(host_config_number(config, SETTING_SERVICES_SCALE_PAUSE)),
        .now = host->now};

    scales_look(&scale->scales, &look, scale_begin, scale);
}

static void scale_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    (void)loop;
    (void)events;
    host_scale_look(watcher->data);
}

struct host_scale *host_scale_open(struct host *host)
{
    struct host_scale *scale = NULL;

    if (host_config_is_set(host->config, SETTING_SERVICES_SCALE_URL))
        scale = calloc(1, sizeof *scale);
    if (!scale)
        return NULL;
    scale->host = host;
    scale->calls = host_checks_open(&(struct host_check_config){
        .loop = host->loop, .config = host->config, .done = scale_on_done, .context = scale});
    scales_open(&scale->scales);
    ev_timer_init(&scale->timer, scale_on_timer, LOOK_S, LOOK_S);
    scale->timer.data = scale;
    if (scale->calls)
        ev_timer_start(host->loop, &scale->timer);
    return scale;
}

void host_scale_close(struct host_scale *scale)
{
    if (!scale)
        return;
    ev_timer_stop(scale->host->loop, &scale->timer);
    host_checks_close(scale->calls);
    scales_close(&scale->scales);
    free(scale);
}
