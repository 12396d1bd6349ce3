/* host_secrets.c: reads the files that the settings name: the admin token, the certificates and the
 * cluster key. Each step logs what is wrong and returns the exit status for it. */
#include "host_setup.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "net/host_tls.h"
#include "os/host_secret.h"

#define TOKEN_SIZE_MIN 32u

const char *host_setup_secret(const char *name, char path[HOST_PATH_SIZE])
{
    const char *credentials = getenv("CREDENTIALS_DIRECTORY");

    if (name[0] != '/' && credentials && host_file_path(path, credentials, name) &&
        access(path, R_OK) == 0)
        return path;
    snprintf(path, HOST_PATH_SIZE, "%s", name);
    return path;
}

static int host_secret_exit(enum status status)
{
    return status == STATUS_PERMISSION ? HOST_EXIT_PERMISSION : HOST_EXIT_CONFIG;
}

int host_setup_token(const struct host_config *config, char *token, struct host_log *log)
{
    const char *name = host_config_text(config, SETTING_HTTP_ADMIN_TOKEN_FILE);
    char path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    enum status status;
    size_t size;

    token[0] = 0;
    if (name[0] == 0)
        return HOST_EXIT_OK;
    status = host_secret_text(host_setup_secret(name, path), token, HOST_TOKEN_SIZE, detail);
    if (status != STATUS_OK)
        return host_log_exit(log, host_secret_exit(status), "http.admin_token_file: %s", detail);
    if (strncmp(token, "\xef\xbb\xbf", 3) == 0) /* a byte order mark */
        memmove(token, token + 3, strlen(token + 3) + 1);
    for (size = strlen(token); size > 0 && isspace((unsigned char)token[size - 1]); size--)
        token[size - 1] = 0;
    if (size >= TOKEN_SIZE_MIN && !strpbrk(token, " \t\r\n"))
        return HOST_EXIT_OK;
    return host_log_exit(
        log, HOST_EXIT_CONFIG,
        "http.admin_token_file: %s must contain one word of at least %u characters; generate "
        "one with `head -c 24 /dev/urandom | base64`",
        path, TOKEN_SIZE_MIN);
}

static int setup_own_tls(struct host *host)
{
    const char *cert = host_config_text(host->config, SETTING_HTTP_TLS_CERT_FILE);
    bool is_managed = host_config_number(host->config, SETTING_HTTP_TLS_MANAGED) != 0;
    const char *key = is_managed ? cert : host_config_text(host->config, SETTING_HTTP_TLS_KEY_FILE);
    const char *client_ca = host_config_text(host->config, SETTING_HTTP_TLS_CLIENT_CA_FILE);
    char paths[3][HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    const struct host_tls_paths at = {host_setup_secret(cert, paths[0]),
                                      host_setup_secret(key, paths[1]),
                                      host_setup_secret(client_ca, paths[2])};
    enum status status;

    if (cert[0] == 0 && key[0] == 0 && client_ca[0] == 0)
        return HOST_EXIT_OK;
    if (cert[0] == 0 || key[0] == 0)
        return host_log_exit(&host->log, HOST_EXIT_CONFIG,
                             "http.tls: both cert_file and key_file are required");
    status = host_tls_open(&host->tls, &at, detail);
    host_log(&host->log, status == STATUS_OK ? LEVEL_INFO : LEVEL_ERROR, "http.tls: %s", detail);
    return status == STATUS_OK ? HOST_EXIT_OK : host_secret_exit(status);
}

static int setup_proxy_tls(struct host *host)
{
    const struct host_value *files = &host->config->values[SETTING_PROXY_CERTIFICATES];

    for (unsigned i = 0; i < files->count; i++) {
        const struct host_tls_paths paths = {files->items[i], NULL, ""};
        char detail[HOST_DETAIL_SIZE];
        bool is_open = host_tls_add(&host->certs, &paths, detail) == STATUS_OK;

        host_log(&host->log, is_open ? LEVEL_INFO : LEVEL_ERROR, "proxy.certificates: %s", detail);
        if (!is_open)
            return HOST_EXIT_CONFIG;
    }
    if (!host->certs)
        host->certs = host_tls_new();
    if (host->certs)
        return HOST_EXIT_OK;
    return host_log_exit(&host->log, HOST_EXIT_CONFIG,
                         "proxy.tls_listen: cannot set up TLS: out of memory");
}

int host_setup_tls(struct host *host)
{
    const char *cert = host_config_text(host->config, SETTING_HTTP_TLS_CERT_FILE);
    bool is_managed = host_config_number(host->config, SETTING_HTTP_TLS_MANAGED) != 0;
    int exit;

    if (is_managed &&
        (cert[0] != '/' || host_config_text(host->config, SETTING_HTTP_TLS_KEY_FILE)[0]))
        return host_log_exit(
            &host->log, HOST_EXIT_CONFIG,
            "http.tls.managed needs an absolute http.tls.cert_file, which the peer "
            "overwrites, and no http.tls.key_file");
    if (is_managed && host_file_find(cert) == STATUS_MISSING)
        return HOST_EXIT_OK; /* this is a check before the first start */
    exit = setup_own_tls(host);
    if (exit != HOST_EXIT_OK || host->config->values[SETTING_PROXY_TLS_LISTEN].count == 0)
        return exit;
    return setup_proxy_tls(host);
}

int host_setup_log(const struct host_config *config, struct host_log *log)
{
    const char *path = host_config_text(config, SETTING_PROXY_LOG), *slash = strrchr(path, '/');
    char directory[HOST_PATH_SIZE];
    int fd = path[0] == 0 ? -1 : open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK);

    if (fd >= 0)
        close(fd);
    if (path[0] == 0 || fd >= 0)
        return HOST_EXIT_OK;
    snprintf(directory, sizeof directory, "%.*s", slash ? (int)(slash - path) + 1 : 1,
             slash ? path : ".");
    if (errno == ENOENT && access(directory, W_OK) == 0)
        return HOST_EXIT_OK;
    return host_log_exit(log, HOST_EXIT_CONFIG, "proxy.log: cannot write %s: %s", path,
                         strerror(errno));
}

/* --- the cluster key */

char *host_setup_seeds(const struct host_config *config)
{
    const struct host_value *seeds = &config->values[SETTING_MESH_SEEDS];
    size_t size = 1;
    char *text;

    for (unsigned i = 0; i < seeds->count; i++)
        size += strlen(seeds->items[i]) + 1;
    text = calloc(1, size);
    for (unsigned i = 0; text && i < seeds->count; i++) {
        size_t used = strlen(text);

        snprintf(text + used, size - used, "%s%s", i == 0 ? "" : ",", seeds->items[i]);
    }
    return text;
}

/* The seeds are an invite: its addresses take their place, and `guest` becomes its ring. */
static int host_setup_invite(struct host *host, struct seal_keyring *guest)
{
    char *seeds = calloc(1, SEAL_INVITE_SEEDS_MAX + 1);

    if (!seeds)
        return HOST_EXIT_FAILURE;
    if (seal_invite_read(slice_text(host->seeds), guest, seeds) != STATUS_OK) {
        free(seeds);
        host_log(&host->log, LEVEL_ERROR,
                 "mesh.seeds: the invite is damaged. Copy all of it, or create another with "
                 "`gossamer invite`");
        return HOST_EXIT_CONFIG;
    }
    free(host->seeds);
    host->seeds = seeds;
    return HOST_EXIT_OK;
}

/* Who has a key needs no invite: its command line may name one for ever. */
static int host_keys_invited(struct host *host, enum status opened,
                             const struct seal_keyring *guest)
{
    if (opened == STATUS_MISSING) {
        host->keyring = *guest;
    } else if (memcmp(host->keyring.cluster_id, guest->cluster_id, CLUSTER_ID_SIZE) != 0)
        return host_log_exit(
            &host->log, HOST_EXIT_CONFIG,
            "mesh.seeds: the invite is for a different cluster than the data directory %s. "
            "Use an empty directory: --data DIR",
            host->directory.path);
    return HOST_EXIT_OK;
}

int host_setup_keys(struct host *host, host_keyring_source *source)
{
    const char *set = host_config_text(host->config, SETTING_MESH_SECRET_FILE);
    char path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
    struct seal_keyring guest = {.count = 0};
    enum status status;

    if (seal_invite_is(slice_text(host->seeds))) {
        int exit = host_setup_invite(host, &guest);

        if (exit != HOST_EXIT_OK)
            return exit;
    }
    if (set[0] != 0)
        set = host_setup_secret(set, path);
    status = source(&host->keyring, host->directory.path, set, host->seeds[0] != 0, detail);
    if (guest.count > 0 && (status == STATUS_OK || (status == STATUS_MISSING && set[0] == 0)))
        return host_keys_invited(host, status, &guest);
    if (status == STATUS_OK)
        return HOST_EXIT_OK;
    host_log(&host->log, LEVEL_ERROR, "mesh.secret_file: %s%s", detail,
             status != STATUS_MISSING || set[0] == 0 ? ""
             : host->seeds[0] == 0                   ? ". Generate one with `gossamerd keygen FILE`"
                                                     : ". Copy it from a peer of the cluster");
    return status == STATUS_CORRUPT ? HOST_EXIT_DATA : host_secret_exit(status);
}
