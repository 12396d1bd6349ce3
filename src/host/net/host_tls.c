/* host_tls.c: the certificate clients are shown. It is read at the start, and again when its files
 * change: most certificates live for weeks, and peers for longer. A pair that does not fit, half
 * written or not, changes nothing. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "bytes.h"
#include "hash.h"
#include "host_tls_impl.h"
#include "os/host_secret.h"

#define KEY_FILE_MAX 16384u    /* bytes; an RSA key of 16 Kibit takes 12,700 */
#define CLIENT_CHAIN_MAX 16384 /* bytes of certificates a client may send before it is known */

/* Selects one of the connection's protocols (ALPN), and rejects a client that offers only others.
 */
static int tls_choose_protocol(SSL *ssl, const unsigned char **chosen, unsigned char *size,
                               const unsigned char *offered, unsigned offered_size, void *context)
{
    const char *ours = SSL_get_app_data(ssl) ? SSL_get_app_data(ssl) : HOST_ALPN_HTTP;

    (void)context;
    if (!ours[0])
        return SSL_TLSEXT_ERR_NOACK;
    return SSL_select_next_proto((unsigned char **)(uintptr_t)chosen, size, (const uint8_t *)ours,
                                 (unsigned)strlen(ours), offered,
                                 offered_size) == OPENSSL_NPN_NEGOTIATED
               ? SSL_TLSEXT_ERR_OK
               : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* A key under a password is refused: the library would ask at the terminal. */
static int tls_no_password(char *into, int size, int is_writing, void *context)
{
    (void)into;
    (void)size;
    (void)is_writing;
    (void)context;
    return -1;
}

static enum status tls_explain(const char *what, const char *path, char *detail)
{
    unsigned long error = ERR_peek_error();
    const char *reason = ERR_reason_error_string(error);

    if (ERR_SYSTEM_ERROR(error)) /* the file could not even be opened */
        return host_explain_open(ERR_GET_REASON(error), path, detail);
    return host_fail(STATUS_BAD, detail, "%s %.1000s: %s", what, path,
                     reason ? reason : "not usable");
}

EVP_PKEY *host_tls_parse_key(struct slice pem)
{
    BIO *text = pem.size <= INT_MAX ? BIO_new_mem_buf(pem.data, (int)pem.size) : NULL;
    EVP_PKEY *key = text ? PEM_read_bio_PrivateKey(text, NULL, tls_no_password, NULL) : NULL;

    BIO_free(text);
    return key;
}

static enum status tls_read_key(SSL_CTX *context, const char *path, char *detail)
{
    uint8_t text[KEY_FILE_MAX];
    size_t size;
    enum status status = host_secret_read(path, text, sizeof text, &size, detail);
    EVP_PKEY *key;

    if (status != STATUS_OK)
        return status;
    key = host_tls_parse_key(slice_of(text, size));
    host_wipe(text, sizeof text);
    /* SSL_CTX_use_PrivateKey compares a key only with a certificate of the same type. */
    if (!key || X509_check_private_key(SSL_CTX_get0_certificate(context), key) != 1 ||
        SSL_CTX_use_PrivateKey(context, key) != 1)
        status = tls_explain("cannot use the key", path, detail);
    EVP_PKEY_free(key);
    return status;
}

/* Whoever has no certificate of these authorities does not get past the handshake. */
static enum status tls_read_client_ca(SSL_CTX *context, const char *path, char *detail)
{
    STACK_OF(X509_NAME) *names = SSL_load_client_CA_file(path);

    if (!names || SSL_CTX_load_verify_file(context, path) != 1) {
        sk_X509_NAME_pop_free(names, X509_NAME_free);
        return tls_explain("cannot use the client CA certificates", path, detail);
    }
    SSL_CTX_set_client_CA_list(context, names);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    return STATUS_OK;
}

/* Resumption is off, so every connection proves its client certificate; the proxy turns it on.
 * TLS 1.2 only with forward secrecy and authenticated encryption; 1.3 has nothing else. */
bool host_tls_harden(SSL_CTX *context)
{
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_max_cert_list(context, CLIENT_CHAIN_MAX);
    SSL_CTX_set_alpn_select_cb(context, tls_choose_protocol, NULL);
    return SSL_CTX_set_num_tickets(context, 0) == 1 &&
           SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1;
}

static void tls_tell(SSL_CTX *context, const char *path, char *detail)
{
    struct tm until = {0};
    char text[32] = "";

    if (ASN1_TIME_to_tm(X509_get0_notAfter(SSL_CTX_get0_certificate(context)), &until) == 1)
        (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &until);
    snprintf(detail, HOST_DETAIL_SIZE, "certificate %.1000s, valid until %s", path, text);
}

static enum status tls_read(const struct host_tls *tls, SSL_CTX *context, char *detail)
{
    enum status status;

    if (!host_tls_harden(context))
        return tls_explain("cannot set up", "TLS", detail);
    if (SSL_CTX_use_certificate_chain_file(context, tls->cert) != 1)
        return tls_explain("cannot use the certificate", tls->cert, detail);
    status = tls_read_key(context, tls->key, detail);
    if (status == STATUS_OK && tls->client_ca[0] != 0)
        status = tls_read_client_ca(context, tls->client_ca, detail);
    if (status == STATUS_OK)
        tls_tell(context, tls->cert, detail);
    return status;
}

/* One number for what the files are: another one when any of them was replaced or written to. */
static uint64_t tls_look(const struct host_tls *tls)
{
    const char *paths[] = {tls->cert, tls->key, tls->client_ca};
    uint64_t facts[3][4] = {0};

    for (unsigned i = 0; i < 3; i++) {
        struct stat info;

        if (paths[i][0] == 0 || stat(paths[i], &info) != 0)
            continue;
        facts[i][0] = info.st_ino;
        facts[i][1] = (uint64_t)info.st_size;
        facts[i][2] = (uint64_t)info.st_mtim.tv_sec;
        facts[i][3] = (uint64_t)info.st_mtim.tv_nsec;
    }
    return hash_xxh64(0, facts, sizeof facts);
}

enum status host_tls_reload(struct host_tls *tls, char *detail)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    enum status status;

    tls->read = tls->seen = tls_look(tls);
    ERR_clear_error();
    status =
        !context ? tls_explain("cannot set up", "TLS", detail) : tls_read(tls, context, detail);
    ERR_clear_error();
    if (status != STATUS_OK) {
        SSL_CTX_free(context);
        return status;
    }
    SSL_CTX_free(tls->context);
    tls->context = context;
    host_random(&tls->id, sizeof tls->id);
    return STATUS_OK;
}

bool host_tls_has_changed(struct host_tls *tls)
{
    uint64_t now = tls_look(tls);
    bool is_settled = now == tls->seen;

    tls->seen = now;
    return is_settled && now != tls->read;
}

/* The key of "shop.crt" is "shop.key", or "privkey.pem" beside it, or in the same file. */
static void tls_find_key(const char *cert, char key[HOST_PATH_SIZE])
{
    const char *slash = strrchr(cert, '/'), *dot = strrchr(cert, '.');
    int stem = dot && (!slash || dot > slash) ? (int)(dot - cert) : (int)strlen(cert);

    snprintf(key, HOST_PATH_SIZE, "%.*s.key", stem, cert);
    if (access(key, F_OK) != 0)
        snprintf(key, HOST_PATH_SIZE, "%.*sprivkey.pem", slash ? (int)(slash - cert) + 1 : 0, cert);
    if (access(key, F_OK) != 0)
        snprintf(key, HOST_PATH_SIZE, "%s", cert);
}

static enum status tls_load(struct host_tls *tls, const struct host_tls_paths *paths, char *detail)
{
    snprintf(tls->cert, sizeof tls->cert, "%s", paths->cert);
    if (paths->key)
        snprintf(tls->key, sizeof tls->key, "%s", paths->key);
    else
        tls_find_key(paths->cert, tls->key);
    snprintf(tls->client_ca, sizeof tls->client_ca, "%s", paths->client_ca);
    return host_tls_reload(tls, detail);
}

enum status host_tls_open(struct host_tls **made, const struct host_tls_paths *paths, char *detail)
{
    struct host_tls *tls = calloc(1, sizeof *tls);
    enum status status = STATUS_MEMORY;

    *made = NULL;
    snprintf(detail, HOST_DETAIL_SIZE, "out of memory");
    if (tls)
        tls->out = host_tls_out_method();
    if (tls && tls->out)
        status = tls_load(tls, paths, detail);
    if (status == STATUS_OK)
        *made = tls;
    else
        host_tls_close(tls);
    return status;
}

struct host_tls *host_tls_new(void)
{
    struct host_tls *tls = calloc(1, sizeof *tls);

    if (tls && host_tls_set_open(tls))
        return tls;
    host_tls_close(tls);
    return NULL;
}

enum status host_tls_add(struct host_tls **first, const struct host_tls_paths *paths, char *detail)
{
    struct host_tls **last = first;

    if (!*first)
        *first = host_tls_new();
    if (!*first)
        return host_fail(STATUS_MEMORY, detail, "out of memory");
    if (!host_tls_has_files(*first))
        return tls_load(*first, paths, detail);
    while (*last)
        last = &(*last)->next;
    return host_tls_open(last, paths, detail);
}

static uint64_t tls_time_ms(const ASN1_TIME *time)
{
    struct tm parts;
    time_t seconds = ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;

    return seconds > 0 ? (uint64_t)seconds * 1000 : 0;
}

const char *host_tls_validity(const struct host_tls *tls, uint64_t *from_ms, uint64_t *until_ms)
{
    const X509 *cert = tls->context ? SSL_CTX_get0_certificate(tls->context) : NULL;

    *from_ms = cert ? tls_time_ms(X509_get0_notBefore(cert)) : 0;
    *until_ms = cert ? tls_time_ms(X509_get0_notAfter(cert)) : 0;
    return cert ? tls->cert : NULL;
}

bool host_tls_has_files(const struct host_tls *tls)
{
    return tls->context != NULL;
}

struct host_tls *host_tls_next(const struct host_tls *tls)
{
    return tls->next;
}

void host_tls_close(struct host_tls *tls)
{
    if (!tls)
        return;
    host_tls_close(tls->next);
    host_tls_set_close(tls->set);
    SSL_CTX_free(tls->context);
    BIO_meth_free(tls->out);
    free(tls);
}
