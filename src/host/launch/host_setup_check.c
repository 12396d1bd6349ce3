/* host_setup_check.c: what a start refuses, and files of services that it would not understand,
 * asked without starting. The functions are those of the start; nothing is made, written or left
 * open. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "certs/host_https.h"
#include "checks/host_services.h"
#include "host_peers.h"
#include "host_setup.h"
#include "host_setup_check.h"
#include "net/host_socket.h"
#include "net/host_tls.h"
#include "os/host_memory.h"
#include "os/host_secret.h"
#include "os/host_user.h"

#define CHECKED_MAX 64u /* addresses compared with each other; no reason but a bound */

/* A setting whose address is none of this machine's. The port is not tried: the peer itself may
 * have it. */
static int host_check_addresses(const struct host_config *config, enum host_setting_id id,
                                struct host_log *log)
{
    const struct host_value *listen = &config->values[id];

    for (unsigned i = 0; host_bind_is_listen(id) && i < listen->count; i++) {
        struct host_endpoint endpoint;
        char why[HOST_WHY_SIZE];
        struct address bound;
        int fd;

        if (!host_endpoint_parse(listen->items[i], &endpoint, why) || endpoint.path[0] != 0)
            continue;
        endpoint.address.port = 0;
        fd = host_socket_open(&endpoint.address, SOCK_STREAM, &bound);
        if (fd < 0)
            return host_log_exit(log, HOST_EXIT_BIND, "%s: cannot listen on %s: %s",
                                 host_setting(id)->key, listen->items[i], strerror(errno));
        close(fd);
    }
    return HOST_EXIT_OK;
}

/* Tells whether a socket at the one address keeps the other from being bound. */
static bool host_check_meets(const struct host_endpoint *a, const struct host_endpoint *b)
{
    static const uint8_t any[sizeof a->address.ip];
    size_t size = a->address.family == 4 ? 4 : sizeof any;

    if (a->path[0] != 0 || b->path[0] != 0)
        return strcmp(a->path, b->path) == 0;
    return a->address.port == b->address.port && a->address.port != 0 &&
           a->address.family == b->address.family &&
           (memcmp(a->address.ip, b->address.ip, size) == 0 ||
            memcmp(a->address.ip, any, size) == 0 || memcmp(b->address.ip, any, size) == 0);
}

/* Tells of addresses that two sockets of this peer would have to share. */
static int host_check_twice(const struct host_config *config, struct host_log *log)
{
    struct host_endpoint seen[CHECKED_MAX];
    char why[HOST_WHY_SIZE];
    unsigned count = 0;
    int exit = HOST_EXIT_OK;

    for (enum host_setting_id id = 0; id < SETTING_COUNT; id++) {
        const struct host_value *listen = &config->values[id];

        for (unsigned i = 0; host_bind_is_listen(id) && i < listen->count && count < CHECKED_MAX;
             i++) {
            if (!host_endpoint_parse(listen->items[i], &seen[count], why))
                continue;
            for (unsigned other = 0; other < count; other++)
                if (host_check_meets(&seen[other], &seen[count])) {
                    host_log(log, LEVEL_ERROR,
                             "%s: cannot listen on %s: another listener of this peer uses the same "
                             "address",
                             host_setting(id)->key, listen->items[i]);
                    exit = HOST_EXIT_BIND;
                    break;
                }
            count++;
        }
    }
    return exit;
}

static int host_check_clients(struct host *trial)
{
    char token[HOST_TOKEN_SIZE];
    int exit = host_setup_token(trial->config, token, &trial->log);

    if (exit == HOST_EXIT_OK)
        exit = host_bind_check(trial->config, token[0] != 0, &trial->log);
    host_wipe(token, sizeof token);
    return exit;
}

/* The data directory and the cluster key; of several peers, those of the first. */
static int host_check_data(struct host *trial)
{
    char *path = trial->directory.path, detail[HOST_DETAIL_SIZE];
    enum status status;
    bool is_awaited;

    host_config_directory(trial->config, path);
    is_awaited = host_user_awaits_directory(path);
    if (host_config_number(trial->config, SETTING_NODE_PEERS) != 1)
        host_peers_directory(trial->config, 1, path);
    status = is_awaited ? STATUS_OK : host_directory_check(path, detail);
    if (status == STATUS_OK)
        return host_setup_keys(trial, host_keyring_find);
    return host_log_exit(&trial->log, host_setup_exit(status), "storage.dir: %s", detail);
}

/* Warns of memory settings that have no effect or cannot work. */
static void host_check_memory(const struct host_config *config, struct host_log *log)
{
    uint64_t budget = host_config_number(config, SETTING_STORAGE_MEMORY);
    bool is_memory = host_config_number(config, SETTING_STORAGE_ENGINE) == 1;

    if (is_memory && budget > 0)
        host_log(
            log, LEVEL_WARN,
            "storage.memory has no effect with the memory engine; its limit is storage.memory_max");
    if (!is_memory && host_config_is_set(config, SETTING_STORAGE_MEMORY_MAX))
        host_log(log, LEVEL_WARN,
                 "storage.memory_max has no effect with RocksDB; its budget is storage.memory");
    if (!is_memory && budget > host_memory_limit(""))
        host_log(log, LEVEL_WARN, "storage.memory is more than this machine or container has");
    if (!is_memory && budget > 0 && host_config_number(config, SETTING_STORAGE_CACHE) > budget)
        host_log(log, LEVEL_WARN, "storage.cache is larger than storage.memory, and overrides it");
}

static int host_check_acme(const struct host_config *config, struct host_log *log)
{
    const char *directory = host_config_text(config, SETTING_ACME_DIRECTORY);
    const char *key_file = host_config_text(config, SETTING_ACME_EAB_KEY_FILE);
    const char *ca_file = host_config_text(config, SETTING_ACME_CA_FILE);
    char key[HOST_EAB_KEY_SIZE], detail[HOST_DETAIL_SIZE];
    int exit = HOST_EXIT_CONFIG;

    if (directory[0] && strncmp(directory, "https://", 8) != 0)
        host_log(log, LEVEL_ERROR, "acme.directory must be an https URL");
    else if (!host_config_text(config, SETTING_ACME_EAB_ID)[0] != !key_file[0])
        host_log(log, LEVEL_ERROR, "acme.eab_id and acme.eab_key_file must be set together");
    else if (ca_file[0] && access(ca_file, R_OK) != 0)
        host_log(log, LEVEL_ERROR, "acme.ca_file: cannot read %s: %s", ca_file, strerror(errno));
    else if (ca_file[0] && !host_https_has_roots(ca_file))
        host_log(log, LEVEL_ERROR, "acme.ca_file: %s holds no certificate in PEM", ca_file);
    else if (key_file[0] && host_secret_text(key_file, key, sizeof key, detail) != STATUS_OK)
        host_log(log, LEVEL_ERROR, "acme.eab_key_file: %s", detail);
    else
        exit = HOST_EXIT_OK;
    host_wipe(key, sizeof key);
    return exit;
}

int host_setup_check(struct host_config *config, struct host_log *log, bool is_start)
{
    struct host *trial = calloc(1, sizeof *trial);
    int exits[16 + SETTING_COUNT] = {0}, exit = HOST_EXIT_OK;
    unsigned count = 0;

    if (!trial || !(trial->seeds = host_setup_seeds(config))) {
        free(trial);
        return HOST_EXIT_FAILURE;
    }
    trial->config = config;
    trial->log = *log;
    if (trial->log.level > LEVEL_WARN)
        trial->log.level = LEVEL_WARN; /* what goes well is told by the start */
    host_check_memory(config, &trial->log);
    exits[count++] = host_peers_check_data(config, &trial->log);
    exits[count++] = host_config_number(config, SETTING_NODE_PEERS) != 1
                         ? host_peers_check(config, &trial->log)
                         : host_check_twice(config, &trial->log);
    exits[count++] = host_check_clients(trial);
    exits[count++] = host_setup_tls(trial);
    exits[count++] = host_check_acme(config, &trial->log);
    exits[count++] = host_setup_log(config, &trial->log);
    for (enum host_setting_id id = 0; id < SETTING_COUNT; id++)
        exits[count++] = host_check_addresses(config, id, &trial->log);
    exits[count++] = host_check_data(trial);
    if (!is_start && !host_services_check(trial))
        exits[count++] = HOST_EXIT_CONFIG;
    for (unsigned i = 0; i < count && exit == HOST_EXIT_OK; i++)
        exit = exits[i];
    host_tls_close(trial->tls);
    host_tls_close(trial->certs);
    seal_keyring_wipe(&trial->keyring);
    free(trial->seeds);
    free(trial);
    return exit;
}
