/* host_certs.c: synchronizes the mirror at intervals, performs the actions of an order, and
 * connects both to the TLS server, the proxy and the folder `certificates` of the data directory.
 * A cluster without certificates sends no requests. */
#include "host_certs.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "certs/host_https.h"
#include "certs/host_x509.h"
#include "core/host_flow.h"
#include "host.h"
#include "host_authority.h"
#include "net/host_tls.h"
#include "os/host_secret.h"
#include "proxy/host_proxy.h"

#define IDLE_US INSTANT_S(5) /* between the passes of a peer without a proxy */

struct host_certs {
    struct certs_flow sync;
    struct host *host;
    ev_timer tick, sleep;
    struct host_https *request; /* in flight; or NULL */
    bool is_syncing, is_ordering, is_save_failing, has_left;
    instant synced_at;
    char folder[HOST_PATH_SIZE], eab_key[HOST_EAB_KEY_SIZE];
};

/* --- what the module calls */

static void certs_on_serve(void *context, const char *name, struct slice chain, struct slice key)
{
    struct host *host = ((struct host_certs *)context)->host;
    char detail[HOST_DETAIL_SIZE];

    if (strcmp(name, CERT_AUTHORITY) == 0)
        host_authority_set(host, chain, key);
    else if (host->certs && chain.size == 0)
        host_tls_drop(host->certs, slice_text(name), false);
    else if (host->certs &&
             host_tls_put(host->certs, slice_text(name), (struct host_tls_pem){chain, key}, false,
                          detail) != STATUS_OK)
        host_log(&host->log, LEVEL_ERROR, "cannot serve the certificate of %s: %s", name, detail);
}

static void certs_on_challenge(void *context, const char *name, const uint8_t *digest)
{
    struct host *host = ((struct host_certs *)context)->host;
    buffer_auto chain = {.max = CERT_CHAIN_MAX}, key = {.max = CERT_KEY_MAX};
    char detail[HOST_DETAIL_SIZE] = "out of memory";

    if (host->certs && !digest)
        host_tls_drop(host->certs, slice_text(name), true);
    else if (host->certs &&
             (!host_x509_challenge(name, digest, &chain, &key) ||
              host_tls_put(host->certs, slice_text(name),
                           (struct host_tls_pem){buffer_slice(&chain), buffer_slice(&key)}, true,
                           detail) != STATUS_OK))
        host_log(&host->log, LEVEL_ERROR, "cannot answer the challenge for %s: %s", name, detail);
}

static void certs_on_account(void *context, struct slice thumbprint)
{
    struct host *host = ((struct host_certs *)context)->host;

    if (host->proxy)
        proxy_acme_account(host->proxy->table, thumbprint);
}

static bool certs_on_save(void *context, const char *file, struct slice bytes)
{
    struct host_certs *driver = context;
    char path[HOST_PATH_SIZE];
    enum status status = STATUS_OK;

    if (bytes.size == 0 && host_file_path(path, driver->folder, file)) {
        (void)unlink(path);
    } else if (bytes.size > 0) {
        if (mkdir(driver->folder, 0700) == 0)
            status = host_file_sync_directory(driver->host->directory.path);
        if (status == STATUS_OK)
            status = host_file_replace(driver->folder, file, bytes);
    }
    if (status != STATUS_OK && !driver->is_save_failing)
        host_log(&driver->host->log, LEVEL_WARN,
                 "cannot write %s/%s, so this peer will need a quorum for it after a restart: %s",
                 driver->folder, file, host_file_status_text(status));
    driver->is_save_failing = status != STATUS_OK;
    return status == STATUS_OK;
}

static void certs_on_log(void *context, bool is_warning, const char *text)
{
    host_log(&((struct host_certs *)context)->host->log, is_warning ? LEVEL_WARN : LEVEL_INFO, "%s",
             text);
}

static bool certs_is_needed(void *context)
{
    const struct host *host = ((struct host_certs *)context)->host;

    return (host->certs || host->authority) &&
           node_is_ordered(host->node, slice_text(CERTS_NAMESPACE));
}

/* --- orders */

static void certs_perform(struct host_certs *driver, struct acme_action action);

/* Returns the module, with the present time. */
static struct certs *certs_now(const struct host_certs *driver)
{
    certs_set_wall(driver->sync.certs, node_wall(driver->host->node, driver->host->wall_ms));
    return driver->sync.certs;
}

static void certs_on_flow(struct flow *flow, const struct result *result)
{
    struct host_certs *driver = flow->context;

    if (result)
        certs_perform(driver, acme_continue(certs_now(driver)));
}

static void certs_on_response(void *context, const struct acme_response *response)
{
    struct host_certs *driver = context;

    driver->request = NULL;
    certs_perform(driver, acme_respond(certs_now(driver), response));
}

static void certs_on_sleep(struct ev_loop *loop, ev_timer *watcher, int events)
{
    (void)loop;
    (void)events;
    certs_perform(watcher->data, acme_continue(certs_now(watcher->data)));
}

static void certs_perform(struct host_certs *driver, struct acme_action action)
{
    struct host *host = driver->host;
    const struct host_https_config https = {host->loop,
                                            host_config_text(host->config, SETTING_ACME_CA_FILE),
                                            certs_on_response, driver};

    driver->is_ordering = action.kind != ACME_IDLE;
    if (host->is_stopping)
        return;
    if (action.kind == ACME_FLOW) {
        action.flow->context = driver;
        host_flow_run(host, action.flow, certs_on_flow);
    } else if (action.kind == ACME_SLEEP) {
        ev_timer_set(&driver->sleep, action.sleep_ms / 1000., 0.);
        ev_timer_start(host->loop, &driver->sleep);
    } else if (action.kind == ACME_HTTP &&
               !(driver->request = host_https_start(&https, action.url, action.body))) {
        certs_on_response(driver, &(struct acme_response){.body = slice_text("out of memory")});
    }
}

/* --- the mirror */

static void certs_on_synced(struct flow *flow, const struct result *result)
{
    struct host_certs *driver = (struct host_certs *)flow;

    driver->is_syncing = false;
    if (result)
        host_authority_tick(driver->host);
    if (result && driver->sync.is_done && !driver->is_ordering)
        certs_perform(driver, acme_start(certs_now(driver)));
}

/* A peer that is still joining already proxies, so it synchronizes too. */
static void certs_on_tick(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_certs *driver = watcher->data;
    struct host *host = driver->host;
    struct certs *certs = certs_now(driver);

    (void)events;
    watcher->repeat = certs_interval_ms(certs) / 1000.;
    ev_timer_again(loop, watcher);
    if (host->is_stopping)
        return;
    host_authority_tick(host);
    if (driver->is_syncing)
        return;
    if (!node_is_ordered(host->node, slice_text(CERTS_NAMESPACE))) {
        if (!driver->is_ordering && node_is_ready(host->node))
            certs_perform(driver, acme_start(certs));
    } else if (host->proxy || host->authority || driver->synced_at == 0 ||
               host->now >= driver->synced_at + IDLE_US) {
        driver->is_syncing = true;
        driver->synced_at = host->now;
        certs_sync(&driver->sync, true);
        host_flow_run(host, &driver->sync.flow, certs_on_synced);
    }
}

static void certs_count(void *context, const struct cert_view *view)
{
    metric_add(context, METRIC_CERTIFICATES_VALID + (unsigned)view->state, 1);
    metric_add(context, METRIC_CERTIFICATES_FAILING, view->failures > 0);
}

void host_certs_gauges(struct host *host)
{
    for (unsigned i = METRIC_CERTIFICATES_VALID; i <= METRIC_CERTIFICATES_FAILING; i++)
        metric_set(&host->metrics, i, 0);
    if (host->certs_driver)
        certs_each(certs_now(host->certs_driver), certs_count, &host->metrics);
}

/* --- starting and stopping */

static void certs_load_folder(struct host_certs *driver)
{
    DIR *folder = opendir(driver->folder);
    uint8_t *bytes = folder ? malloc(2 * CERT_RECORD_MAX) : NULL;

    for (const struct dirent *file; bytes && (file = readdir(folder));) {
        const char *dot = strrchr(file->d_name, '.');
        char path[HOST_PATH_SIZE];
        size_t size = 0;

        if (dot && strcmp(dot, ".json") != 0)
            continue;
        if (!host_file_path(path, driver->folder, file->d_name) ||
            host_file_read(path, bytes, 2 * CERT_RECORD_MAX, &size) != STATUS_OK ||
            !certs_load(driver->sync.certs, slice_of(bytes, size)))
            host_log(&driver->host->log, LEVEL_WARN, "ignoring %s, which cannot be read", path);
        host_wipe(bytes, size);
    }
    free(bytes);
    if (folder)
        (void)closedir(folder);
}

/* Returns the challenges that this peer's listeners can answer, unless one is configured. */
static unsigned certs_challenges(const struct host *host, const struct host_sockets *sockets)
{
    unsigned challenges = (unsigned)host_config_number(host->config, SETTING_ACME_CHALLENGE);

    for (unsigned i = 0;
         i < sockets->proxy_count && host_config_number(host->config, SETTING_ACME_CHALLENGE) == 0;
         i++)
        challenges |= sockets->proxy_is_tls[i] ? ACME_TLS_ALPN_01 : ACME_HTTP_01;
    return challenges;
}

int host_certs_open(struct host *host, const struct host_sockets *sockets)
{
    struct host_certs *driver = host->certs_driver = calloc(1, sizeof *driver);
    char detail[HOST_DETAIL_SIZE];
    const char *key_file = host_config_text(host->config, SETTING_ACME_EAB_KEY_FILE);
    struct certs_config config = {.crypto = HOST_X509,
                                  .catalog = node_catalog(host->node),
                                  .keyring = node_keyring(host->node),
                                  .self = id_prefix(&host->directory.identity.id),
                                  .directory =
                                      host_config_text(host->config, SETTING_ACME_DIRECTORY),
                                  .email = host_config_text(host->config, SETTING_ACME_EMAIL),
                                  .eab_id = host_config_text(host->config, SETTING_ACME_EAB_ID),
                                  .eab_key = driver ? driver->eab_key : "",
                                  .challenges = certs_challenges(host, sockets),
                                  .context = driver,
                                  .serve = certs_on_serve,
                                  .challenge = certs_on_challenge,
                                  .account = certs_on_account,
                                  .save = certs_on_save,
                                  .log = certs_on_log,
                                  .is_needed = certs_is_needed};

    if (!driver)
        return HOST_EXIT_FAILURE;
    driver->host = host;
    if (key_file[0] &&
        host_secret_text(key_file, driver->eab_key, sizeof driver->eab_key, detail) != STATUS_OK)
        return host_log_exit(&host->log, HOST_EXIT_CONFIG, "acme.eab_key_file: %s", detail);
    if (sockets->proxy_count == 0)
        config.directory = ""; /* it could not answer a challenge */
    host->certificates = driver->sync.certs = certs_new(&config);
    if (!host->certificates ||
        !host_file_path(driver->folder, host->directory.path, "certificates"))
        return HOST_EXIT_FAILURE;
    host_refresh(host);
    (void)certs_now(driver);
    certs_load_folder(driver);
    ev_timer_init(&driver->tick, certs_on_tick, 1., 1.);
    ev_timer_init(&driver->sleep, certs_on_sleep, 0., 0.);
    driver->tick.data = driver->sleep.data = driver;
    ev_timer_start(host->loop, &driver->tick);
    return HOST_EXIT_OK;
}

void host_certs_leave(struct host *host)
{
    if (host->certs_driver)
        host->certs_driver->has_left = true;
}

static void certs_delete_folder(struct host_certs *driver)
{
    DIR *folder = opendir(driver->folder);

    for (const struct dirent *file; folder && (file = readdir(folder));)
        (void)unlinkat(dirfd(folder), file->d_name, 0);
    if (folder)
        (void)closedir(folder);
    if (rmdir(driver->folder) != 0 && errno != ENOENT)
        host_log(&driver->host->log, LEVEL_WARN, "cannot delete %s, which may hold private keys",
                 driver->folder);
}

void host_certs_close(struct host *host)
{
    struct host_certs *driver = host->certs_driver;

    if (!driver)
        return;
    ev_timer_stop(host->loop, &driver->tick);
    ev_timer_stop(host->loop, &driver->sleep);
    host_https_cancel(driver->request);
    certs_delete(host->certificates);
    if (driver->has_left)
        certs_delete_folder(driver);
    host_wipe(driver->eab_key, sizeof driver->eab_key);
    free(driver);
}
