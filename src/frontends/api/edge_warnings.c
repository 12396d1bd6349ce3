/* edge_warnings.c: the warnings of GET /v1/cluster about what runs on the cluster: backups,
 * services and routes. `gossamer status`, `gossamer doctor` and the web UI only show them. */
#include <stdarg.h>
#include <stdio.h>

#include "catalog.h"
#include "edge_api_impl.h"

#define SAME_MAX 5 /* warnings with the same code */
#define TEXT_MAX 1600
#define HOUR_MS UINT64_C(3600000)
#define BACKUP_OLD_MS (36 * HOUR_MS)
#define BACKUP_LATE_MS 600000u /* an agent has started a backup by then, or reported progress */
#define TEXT_OF(slice) (int)(slice).size, (const char *)(slice).data

void edge_warnings_add(json_t *warnings, const char *code, const char *next, const char *format,
                       ...)
{
    char text[TEXT_MAX];
    json_t *warning;
    size_t same = 0, at;
    va_list arguments;

    json_array_foreach (warnings, at, warning)
        same += slice_equal(edge_json_field(warning, "code"), slice_text(code));
    if (same > SAME_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (same == SAME_MAX)
        (void)snprintf(text, sizeof text, "there are more warnings of the kind %s", code);
    warning = json_string(text);
    for (char *byte = text; !warning && *byte; byte++) /* a name need not be UTF-8 */
        *byte = *byte & 0x80 ? '?' : *byte;
    edge_json_add(warnings, EDGE_JSON({"code", json_string(code)},
                                      {"text", warning ? warning : json_string(text)},
                                      {"next", json_string(next)}));
}

/* Returns when the latest backup became due that should have started by now. */
static uint64_t warnings_backup_due(const struct result_cluster *c, uint64_t now_ms)
{
    uint64_t by_ms = now_ms - BACKUP_LATE_MS;
    uint64_t daily_ms = by_ms - (by_ms - BACKUP_DAILY_AT_MS) % (24 * HOUR_MS);

    return c->backup_plan_ms > by_ms      ? 0
           : c->backup_plan_ms > daily_ms ? c->backup_plan_ms
                                          : daily_ms;
}

/* Only an admin may see why a backup has failed, because the error can name its destination. */
static void warnings_backup(json_t *warnings, const struct result_cluster *c, uint64_t now_ms,
                            bool is_admin)
{
    json_auto_t *attempt =
        json_loadb((const char *)c->backup_attempt.data, c->backup_attempt.size, 0, NULL);
    struct slice state = edge_json_field(attempt, "state"), peer = edge_json_field(attempt, "peer");
    struct slice error = is_admin ? edge_json_field(attempt, "error") : SLICE_NONE;

    if (slice_equal(state, slice_text("failed")))
        edge_warnings_add(warnings, "backup-failed",
                          "remove the cause, and run `gossamer backups now`",
                          "the last backup failed on %.*s%s%.*s", TEXT_OF(peer),
                          error.size > 0 ? ": " : "", TEXT_OF(error));
    else if (c->backup_attempt_ms < (slice_equal(state, slice_text("running"))
                                         ? now_ms - BACKUP_LATE_MS
                                         : warnings_backup_due(c, now_ms)))
        edge_warnings_add(warnings, "backup-overdue",
                          "start the service gossamer-backup-agent, or `gossamer backups run`",
                          "a backup is due, but no agent is taking it");
    if (now_ms > (c->backup_ms ? c->backup_ms : c->backup_plan_ms) + BACKUP_OLD_MS)
        edge_warnings_add(
            warnings, "backup-old", "`gossamer backups show` has the outcome of the last attempt",
            "daily backups are on, but none has been verified for more than 36 hours");
}

/* The catalog sorts instances by service. Those that an operator has taken out do not count. */
static void warnings_services(json_t *warnings, const struct catalog *catalog)
{
    uint32_t count = 0, critical = 0;

    catalog_each (instance, catalog) {
        struct slice name = instance->service.name;

        count++;
        critical += !(instance->flags & (SERVICE_DRAINING | SERVICE_HELD)) &&
                    catalog_health(catalog, instance) == HEALTH_CRITICAL;
        if (instance_at + 1 < catalog_count(catalog) &&
            service_name_compare(catalog_at(catalog, instance_at + 1)->service.name, name) == 0)
            continue;
        if (critical > 0)
            edge_warnings_add(warnings, "service-critical",
                              "`gossamer services NAME` shows the failing checks",
                              "the service %.*s is critical at %u of its %u instances",
                              TEXT_OF(name), critical, count);
        count = critical = 0;
    }
}

/* The names of the services that a peer provides itself begin with an underscore. */
static void warnings_routes(json_t *warnings, const struct catalog *catalog)
{
    for (uint32_t i = 0; i < catalog_routes(catalog); i++) {
        const struct catalog_instance *route = catalog_route(catalog, i);
        struct slice name = route->service.name;
        uint32_t at = catalog_first(catalog, name);
        struct service_load load = catalog_load_of(catalog, name, &at);

        if (name.data[0] != '_' && load.healthy == 0)
            edge_warnings_add(warnings, "route-unserved",
                              load.instances > 0
                                  ? "`gossamer services NAME` shows their state"
                                  : "register one with `gossamer service add`, or remove the route",
                              "the route %.*s leads to the service %.*s, which has no instances%s",
                              TEXT_OF(route->id), TEXT_OF(name),
                              load.instances > 0 ? " that take requests" : "");
    }
}

static void warnings_visit(void *warnings, const char *code, const char *next, const char *text)
{
    edge_warnings_add(warnings, code, next, "%s", text);
}

void edge_warnings_collect(json_t *warnings, const struct edge *edge,
                           const struct result_cluster *cluster, const struct edge_survey *survey)
{
    const struct edge_config *config = &edge->config;

    if (cluster->has_backup_plan)
        warnings_backup(warnings, cluster, edge->wall_ms, survey->is_admin);
    if (config->catalog) {
        warnings_services(warnings, config->catalog);
        warnings_routes(warnings, config->catalog);
    }
    if (config->warnings)
        config->warnings(config->context, warnings_visit, warnings);
    (void)json_array_extend(warnings, survey->warnings);
    if (survey->is_partial)
        edge_warnings_add(warnings, "cron-unchecked", "see `gossamer cron list`",
                          "this peer could not check whether a scheduled job is late");
}
