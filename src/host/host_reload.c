/* host_reload.c: the sources of the configuration are read again, and what differs from what the
 * peer runs with is taken over where that is possible (no SETTING_RESTART in proto/config.def). A
 * source with a mistake changes nothing. What was set by hand, as the log level may be, lasts until
 * the next reload. */
#include "host_reload.h"

#include <string.h>

#include "checks/host_services.h"
#include "config/host_sources.h"
#include "config/host_yaml.h"
#include "core/host_room.h"
#include "host_setup.h"
#include "net/host_tls.h"
#include "os/host_file.h"
#include "storage/host_keyring.h"

static bool reload_is_same(const struct host_value *a, const struct host_value *b)
{
    if (a->count != b->count)
        return false;
    for (unsigned i = 0; i < a->count; i++)
        if (strcmp(a->items[i], b->items[i]) != 0)
            return false;
    return true;
}

/* Takes over one setting, or says why not. */
static enum edge_change reload_value(struct host *host, struct host_config *fresh, int id)
{
    struct host_value *old = &host->config->values[id], *new = &fresh->values[id], kept = *old;
    const struct host_setting *setting = host_setting((enum host_setting_id)id);
    const char *text = new->count > 0 ? new->items[0] : "";

    if (reload_is_same(old, new))
        return CHANGE_NONE;
    if (setting->flags & SETTING_BORN) {
        host_log(&host->log, LEVEL_WARN,
                 "%s: the change has no effect, because the cluster already exists%s", setting->key,
                 setting->flags & SETTING_SPACE ? "; use `gossamer namespaces set _default`" : "");
        return CHANGE_NONE;
    }
    if (setting->flags & SETTING_RESTART) {
        host_log(&host->log, LEVEL_WARN, "%s: the change takes effect at the next restart",
                 setting->key);
        return CHANGE_WAITS;
    }
    *old = *new;
    old->from = !new->from ? NULL : host_config_source(host->config, new->from);
    *new = kept; /* freed with the rest */
    host_log(&host->log, LEVEL_INFO, "%s is now %s (%s)", setting->key, text,
             !old->from ? "the default" : old->from);
    return CHANGE_APPLIED;
}

static void reload_tls(struct host *host, struct host_tls *first, const char *setting, char *why)
{
    char detail[HOST_DETAIL_SIZE];

    for (struct host_tls *tls = first; tls && host_tls_has_files(tls); tls = host_tls_next(tls)) {
        if (!why && !host_tls_has_changed(tls))
            continue;
        if (host_tls_reload(tls, detail) == STATUS_OK) {
            host_log(&host->log, LEVEL_INFO, "%s: %s%s", setting, tls == host->tls ? "new " : "",
                     detail);
            continue;
        }
        host_log(&host->log, LEVEL_ERROR, "%s: %s; keeping the old certificate", setting, detail);
        if (why)
            snprintf(why, EDGE_WHY_SIZE, "%.20s: %.450s; keeping the old certificate", setting,
                     detail);
    }
}

void host_reload_certificates(struct host *host, char *why)
{
    reload_tls(host, host->tls, "http.tls", why);
    reload_tls(host, host->certs, "proxy.certificates", why);
}

bool host_reload(void *context, const char *key, const char *text, char why[EDGE_WHY_SIZE])
{
    struct host *host = context;
    const struct host_config *config = host->config;
    struct host_config *fresh = host_config_new();
    enum edge_change changes[SETTING_COUNT];
    int id = !key ? -1 : host_setting_find(key);
    bool is_good = fresh != NULL;

    snprintf(why, EDGE_WHY_SIZE, "out of memory");
    if (is_good && id >= 0)
        host_config_set(fresh, id, text, "an API request");
    else if (is_good)
        is_good = host_config_reread(fresh, config);
    if (is_good && fresh->problems.errors == 0) {
        for (int i = 0; i < SETTING_COUNT; i++)
            changes[i] = id >= 0 && i != id ? CHANGE_NONE : reload_value(host, fresh, i);
        host_config_show(config, host->settings);
        for (int i = 0; i < SETTING_COUNT; i++)
            host->settings[i].change = changes[i];
        host_setup_running(host);
        host_services_read(host->services);
        snprintf(why, EDGE_WHY_SIZE, "%s", host_services_problem(host->services));
        if (!key)
            host_reload_certificates(host, why);
    } else if (fresh) {
        const char *problems = host_problems_text(&fresh->problems);
        const char *named = id >= 0 ? strstr(problems, key) : NULL; /* a request has no file name */

        is_good = false;
        snprintf(why, EDGE_WHY_SIZE, "%s", named ? named : problems);
        why[strcspn(why, "\n")] = 0; /* what follows points at the place in the file */
    }
    host_config_delete(fresh);
    return is_good;
}

static void reload_warn_unless(struct host *host, enum host_setting_id id, uint64_t in_effect,
                               const char *advice)
{
    if (host_config_is_set(host->config, id) && host_config_number(host->config, id) != in_effect)
        host_log(&host->log, LEVEL_WARN,
                 "%s has no effect, because the cluster already uses another value; %s",
                 host_setting(id)->key, advice);
}

/* A key file of the same cluster may be older than the keys in use, which is not a mistake. */
static void reload_warn_secret(struct host *host)
{
    const char *name = host_config_text(host->config, SETTING_MESH_SECRET_FILE);
    char path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    struct seal_keyring ring;

    if (name[0] != 0 &&
        host_keyring_read(&ring, host_setup_secret(name, path), detail) == STATUS_OK &&
        memcmp(ring.cluster_id, host->keyring.cluster_id, CLUSTER_ID_SIZE) != 0)
        host_log(&host->log, LEVEL_WARN,
                 "mesh.secret_file has no effect, because the data directory belongs to another "
                 "cluster; to join with this key, use an empty directory");
    seal_keyring_wipe(&ring);
}

void host_reload_warn_ignored(struct host *host)
{
    static const char space[] = "use `gossamer namespaces set _default`";
    struct node_config used = {0};
    const struct space_settings *defaults = &used.defaults;

    node_config_in_effect(host->node, &used);
    reload_warn_unless(host, SETTING_NODE_WEIGHT, used.weight, "use `gossamer weight`");
    reload_warn_unless(host, SETTING_CLUSTER_PARTITIONS, UINT64_C(1) << used.partition_bits,
                       "it cannot be changed");
    reload_warn_unless(host, SETTING_DEFAULTS_REPLICAS, used.replicas, space);
    reload_warn_unless(host, SETTING_DEFAULTS_CONSISTENCY,
                       (uint64_t)defaults->consistency - CONSISTENCY_ONE, space);
    reload_warn_unless(host, SETTING_DEFAULTS_CONFLICT,
                       (uint64_t)defaults->conflict - CONFLICT_SIBLINGS, space);
    reload_warn_unless(host, SETTING_DEFAULTS_TTL, defaults->ttl_ms, space);
    reload_warn_unless(host, SETTING_DEFAULTS_SLOPPY, defaults->sloppy == SLOPPY_YES, space);
    reload_warn_secret(host);
}
