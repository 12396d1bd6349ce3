/* host_authority.c: every peer has the CA's key, so each signs its own certificate, and a renewal
 * needs no other peer. The certificate and its key are one file, which is replaced atomically and
 * then loaded like any other. */
#include "host_authority.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "certs/host_bundle.h"
#include "certs/host_x509.h"
#include "core/host_flow.h"
#include "host.h"
#include "host_reload.h"
#include "os/host_secret.h"
#include "text.h"

#define CA_FILE "ca.crt"
#define NAMES_SIZE 8192
#define CHECK_US INSTANT_S(10) /* between two checks of the machine's addresses */

struct host_authority {
    struct certs_add add; /* first, so that the flow leads here */
    bool is_adding, is_failing;
    bool is_self_signed;      /* the file has no certificate that a client could trust */
    struct buffer chain, key; /* of the CA; empty: it is not known */
    struct buffer repaired;   /* a certificate to store in place of `chain`; or empty */
    char names[NAMES_SIZE];   /* in the last certificate of this process; empty: one is due */
    uint64_t issued_ms;       /* of the certificate in the file */
    instant check_at;
    uint64_t bundle_version; /* see host_bundle_update */
    bool is_bundle_failing;
    char folder[HOST_PATH_SIZE];
    const char *file; /* in `folder` */
};

/* --- names */

static void authority_add_name(char names[NAMES_SIZE], const char *name)
{
    size_t size = strlen(names);
    uint8_t ip[16];
    bool is_ip = inet_pton(AF_INET, name, ip) == 1 || inet_pton(AF_INET6, name, ip) == 1;

    if ((is_ip || (name[0] &&
                   text_is_alnum(slice_text(name + (name[0] == '*' && name[1] == '.')), "-._"))) &&
        size + strlen(name) + 8 < NAMES_SIZE)
        (void)snprintf(names + size, NAMES_SIZE - size, ",%s:%s", is_ip ? "IP" : "DNS", name);
}

/* Returns the names and addresses by which clients may reach this machine. */
static void authority_names(const struct host *host, char names[NAMES_SIZE])
{
    const struct host_value *hosts = &host->config->values[SETTING_HTTP_HOSTS];
    const struct host_value *advertised = &host->config->values[SETTING_MESH_ADVERTISE];
    struct ifaddrs *interfaces = NULL;
    struct address address;
    char text[256] = "";

    (void)snprintf(names, NAMES_SIZE, "DNS:localhost");
    (void)gethostname(text, sizeof text - 1);
    authority_add_name(names, text);
    (void)snprintf(text, sizeof text, "*.%s", host_config_text(host->config, SETTING_S3_DOMAIN));
    authority_add_name(names, text);
    for (unsigned i = 0; i < hosts->count; i++)
        authority_add_name(names, hosts->items[i]);
    for (unsigned i = 0; i < advertised->count; i++)
        if (address_parse(slice_text(advertised->items[i]), &address) &&
            inet_ntop(address.family == 4 ? AF_INET : AF_INET6, address.ip, text, sizeof text))
            authority_add_name(names, text);
    if (getifaddrs(&interfaces) != 0)
        return;
    for (const struct ifaddrs *at = interfaces; at; at = at->ifa_next) {
        const struct sockaddr_in *v4 = (const void *)at->ifa_addr;
        const struct sockaddr_in6 *v6 = (const void *)at->ifa_addr;

        if (v4 && v4->sin_family == AF_INET)
            authority_add_name(names, inet_ntop(AF_INET, &v4->sin_addr, text, sizeof text));
        else if (v6 && v6->sin6_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr))
            authority_add_name(names, inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof text));
    }
    freeifaddrs(interfaces);
}

/* --- files */

/* The CA's certificate is for every user, and is left alone if it has not changed. */
static enum status authority_write_ca(const struct host_authority *authority)
{
    char path[HOST_PATH_SIZE], old[CERT_CHAIN_MAX];
    enum status status = STATUS_OK;
    size_t size = 0;

    if (!host_file_path(path, authority->folder, CA_FILE))
        return STATUS_IO;
    if (host_file_read(path, old, sizeof old, &size) != STATUS_OK ||
        !slice_equal(slice_of(old, size), buffer_slice(&authority->chain)))
        status = host_file_publish(authority->folder, CA_FILE, buffer_slice(&authority->chain));
    return status == STATUS_OK && chmod(path, 0644) != 0 ? STATUS_PERMISSION : status;
}

/* Writes a new certificate for `names`, which signs itself if the CA is not known. The lock is for
 * the peers of --peers, which share the file. */
static enum status authority_issue(struct host *host, const char *names, uint64_t now_ms)
{
    struct host_authority *authority = host->authority;
    const struct host_x509_order order = {
        .subject = "Gossamer peer",
        .names = names,
        .until_ms = now_ms + host_config_number(host->config, SETTING_HTTP_TLS_LIFETIME),
        .issuer = buffer_slice(&authority->chain),
        .issuer_key = buffer_slice(&authority->key)};
    buffer_auto pem = {.max = CERT_CHAIN_MAX};
    int folder = open(authority->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = STATUS_MEMORY;

    if (folder < 0 || flock(folder, LOCK_EX) != 0)
        status = host_file_status(errno);
    else if (host_x509_issue(&order, &pem, &pem))
        status = host_file_replace(authority->folder, authority->file, buffer_slice(&pem));
    if (status == STATUS_OK && authority->chain.size > 0)
        status = authority_write_ca(authority);
    if (folder >= 0)
        close(folder);
    host_wipe(pem.data, pem.size);
    if (status != STATUS_OK && !authority->is_failing)
        host_log(&host->log, LEVEL_ERROR, "http.tls.managed: cannot write a certificate to %s: %s",
                 authority->folder, host_file_status_text(status));
    authority->is_failing = status != STATUS_OK;
    return status;
}

static void authority_write_bundle(struct host *host)
{
    struct host_authority *authority = host->authority;
    enum status status = host_bundle_update(authority->folder, buffer_slice(&authority->chain),
                                            &authority->bundle_version);

    if (status != STATUS_OK && !authority->is_bundle_failing)
        host_log(&host->log, LEVEL_ERROR, "http.tls.managed: cannot update the CA bundle in %s: %s",
                 authority->folder, host_file_status_text(status));
    authority->is_bundle_failing = status != STATUS_OK;
}

/* --- the CA */

static void authority_added(struct flow *flow, const struct result *result)
{
    (void)result;
    ((struct host_authority *)flow)->is_adding = false;
}

static void authority_add(struct host *host, struct slice chain, struct slice key)
{
    struct host_authority *authority = host->authority;

    authority->add =
        (struct certs_add){.base.certs = host->certificates, .mode = CERT_ADD_NEXT_AUTHORITY};
    authority->is_adding = !certs_add(&authority->add, chain, key);
    if (authority->is_adding)
        host_flow_run(host, &authority->add.base.flow, authority_added);
}

/* Creates the CA, or stores its repaired certificate. Several peers may try at once. The first
 * write wins, and the others find it in their mirrors. */
static void authority_store(struct host *host)
{
    struct host_authority *authority = host->authority;
    buffer_auto chain = {.max = CERT_CHAIN_MAX}, key = {.max = CERT_KEY_MAX};
    char subject[32];
    uint32_t number;

    if (authority->repaired.size > 0)
        authority_add(host, buffer_slice(&authority->repaired), buffer_slice(&authority->key));
    if (authority->chain.size > 0)
        return;
    host_random(&number, sizeof number);
    (void)snprintf(subject, sizeof subject, HOST_X509_AUTHORITY "%08x", number);
    if (host_x509_issue(&(struct host_x509_order){.subject = subject}, &chain, &key))
        authority_add(host, buffer_slice(&chain), buffer_slice(&key));
    host_wipe(key.data, key.size);
}

static void authority_forget(struct host_authority *authority)
{
    host_wipe(authority->key.data, authority->key.size);
    authority->chain.size = authority->key.size = authority->repaired.size = 0;
    authority->names[0] = 0;
}

void host_authority_set(struct host *host, struct slice chain, struct slice key)
{
    struct host_authority *authority = host->authority;

    if (!authority)
        return;
    authority_forget(authority);
    if (!buffer_append(&authority->chain, chain.data, chain.size) ||
        !buffer_append(&authority->key, key.data, key.size))
        authority_forget(authority);
    else
        (void)host_x509_repair(chain, key, &authority->repaired);
    authority->check_at = 0;
}

/* A certificate is renewed after a third of its lifetime, and when the clock was set back. A clock
 * that other peers have not confirmed may only extend it. */
void host_authority_tick(struct host *host)
{
    struct host_authority *authority = host->authority;
    uint64_t now_ms = node_wall(host->node, host->wall_ms);
    uint64_t lifetime_ms = host_config_number(host->config, SETTING_HTTP_TLS_LIFETIME);
    bool is_confirmed = node_wall_status(host->node, host->now, host->wall_ms) == STATUS_OK, is_due;
    char names[NAMES_SIZE], why[EDGE_WHY_SIZE];

    if (authority && authority->chain.size > 0)
        authority_write_bundle(host);
    if (!authority || (!is_confirmed && !authority->is_self_signed &&
                       now_ms < authority->issued_ms + lifetime_ms / 3))
        return;
    if (!authority->is_adding && is_confirmed && node_is_ready(host->node))
        authority_store(host);
    is_due = now_ms - authority->issued_ms >= lifetime_ms / 3;
    if (authority->chain.size == 0 || (!is_due && host->now < authority->check_at))
        return;
    authority->check_at = host->now + CHECK_US;
    authority_names(host, names);
    if ((!is_due && strcmp(names, authority->names) == 0) ||
        authority_issue(host, names, now_ms) != STATUS_OK)
        return;
    memcpy(authority->names, names, sizeof names);
    authority->issued_ms = now_ms;
    authority->is_self_signed = false;
    host_reload_certificates(host, why);
}

/* --- starting and stopping */

int host_authority_check(struct host *host, const char *directory)
{
    const char *file = host_config_text(host->config, SETTING_HTTP_TLS_CERT_FILE);
    char ca[HOST_PATH_SIZE], identity[HOST_PATH_SIZE];

    if (!host_config_number(host->config, SETTING_HTTP_TLS_MANAGED) || file[0] != '/' ||
        host->seeds[0] != 0 || !host_file_path(identity, directory, HOST_IDENTITY_FILE) ||
        host_file_find(identity) != STATUS_MISSING)
        return HOST_EXIT_OK;
    (void)snprintf(ca, sizeof ca, "%.*s/" CA_FILE, (int)(strrchr(file, '/') - file), file);
    return host_file_find(ca) != STATUS_OK
               ? HOST_EXIT_OK
               : host_log_exit(&host->log, HOST_EXIT_CONFIG,
                               "%s is empty, but %s belongs to an existing cluster. To return to "
                               "it, run `gossamer join` with an invite. To start a new cluster, "
                               "run `gossamer init`, or delete that file",
                               directory, ca);
}

int host_authority_open(struct host *host)
{
    const char *path = host_config_text(host->config, SETTING_HTTP_TLS_CERT_FILE);
    struct host_authority *authority;
    char names[NAMES_SIZE];
    struct stat file = {0};

    if (!host_config_number(host->config, SETTING_HTTP_TLS_MANAGED) || path[0] != '/')
        return HOST_EXIT_OK; /* host_setup_tls reports the latter */
    if (!(authority = host->authority = calloc(1, sizeof *authority)))
        return HOST_EXIT_FAILURE;
    buffer_init(&authority->chain, CERT_CHAIN_MAX);
    buffer_init(&authority->key, CERT_KEY_MAX);
    buffer_init(&authority->repaired, CERT_CHAIN_MAX);
    authority->file = strrchr(path, '/') + 1;
    (void)snprintf(authority->folder, sizeof authority->folder, "%.*s",
                   (int)(authority->file - path), path);
    authority->is_self_signed = stat(path, &file) != 0;
    authority->issued_ms = (uint64_t)file.st_mtime * 1000;
    if (!authority->is_self_signed)
        return HOST_EXIT_OK;
    authority_names(host, names);
    return authority_issue(host, names, host->wall_ms) == STATUS_OK ? HOST_EXIT_OK
                                                                    : HOST_EXIT_CONFIG;
}

void host_authority_close(struct host *host)
{
    struct host_authority *authority = host->authority;

    if (!authority)
        return;
    authority_forget(authority);
    buffer_close(&authority->chain);
    buffer_close(&authority->key);
    buffer_close(&authority->repaired);
    host_wipe(authority, sizeof *authority);
    free(authority);
    host->authority = NULL;
}
