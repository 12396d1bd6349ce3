/* host_tls_set.c: the proxy's certificates by name, and the choice of one for each handshake.
 *
 * All connections share one SSL_CTX without a certificate. The ClientHello callback gives each
 * connection references to a certificate and its key, so a name costs only its parsed certificate,
 * and replacing it does not affect open connections. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#include "bytes.h"
#include "hash.h"
#include "host_tls_impl.h"
#include "os/host_secret.h"
#include "text.h"

#define SERVER_NAME_MAX 253u /* bytes of a DNS name */
#define ISSUERS_MAX 64       /* shared intermediate certificates; further ones are not shared */

static const char set_challenge_alpn[] = "\012acme-tls/1";

/* A certificate with its private key. */
struct host_tls_pair {
    X509 *leaf;
    STACK_OF(X509) * chain; /* the intermediate certificates */
    EVP_PKEY *key;
    uint64_t id; /* random; binds sessions to this certificate */
};

static void pair_free(struct host_tls_pair *pair)
{
    if (!pair)
        return;
    X509_free(pair->leaf);
    sk_X509_pop_free(pair->chain, X509_free);
    EVP_PKEY_free(pair->key);
    free(pair);
}

static bool pair_use(const struct host_tls_pair *pair, SSL *ssl)
{
    SSL_certs_clear(ssl); /* a HelloRetryRequest leads to a second ClientHello */
    return SSL_use_cert_and_key(ssl, pair->leaf, pair->key, pair->chain, 1) == 1;
}

/* --- adding and removing */

/* Takes a reference to `issuer`, and returns one to an equal certificate that chains can share. */
static X509 *set_share(struct host_tls_set *set, X509 *issuer)
{
    int count = sk_X509_num(set->issuers);

    for (int i = 0; i < count; i++) {
        X509 *known = sk_X509_value(set->issuers, i);

        if (X509_cmp(known, issuer) == 0 && X509_up_ref(known) == 1) {
            X509_free(issuer);
            return known;
        }
    }
    if (count < ISSUERS_MAX)
        (void)X509_add_cert(set->issuers, issuer, X509_ADD_FLAG_UP_REF);
    return issuer;
}

static bool pair_read_chain(struct host_tls_pair *pair, struct host_tls_set *set, struct slice pem)
{
    BIO *text = pem.size <= INT_MAX ? BIO_new_mem_buf(pem.data, (int)pem.size) : NULL;
    char no_password[] = "";
    bool is_read;

    pair->leaf = text ? PEM_read_bio_X509(text, NULL, NULL, no_password) : NULL;
    pair->chain = sk_X509_new_null();
    is_read = pair->leaf && pair->chain;
    while (is_read) {
        X509 *issuer = PEM_read_bio_X509(text, NULL, NULL, no_password);

        if (!issuer)
            break;
        issuer = set_share(set, issuer);
        is_read = sk_X509_push(pair->chain, issuer) > 0;
        if (!is_read)
            X509_free(issuer);
    }
    BIO_free(text);
    return is_read && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

/* Returns what is wrong with the two texts, or NULL. */
static const char *pair_read(struct host_tls_pair *pair, struct host_tls_set *set,
                             struct slice chain_pem, struct slice key_pem)
{
    SSL *trial;
    bool is_usable;

    if (!pair_read_chain(pair, set, chain_pem))
        return "the chain is not a list of PEM certificates";
    pair->key = host_tls_parse_key(key_pem);
    if (!pair->key)
        return "the key is not an unencrypted PEM private key";
    if (X509_check_private_key(pair->leaf, pair->key) != 1)
        return "the key does not match the first certificate of the chain";
    trial = SSL_new(set->context);
    is_usable = trial && pair_use(pair, trial);
    SSL_free(trial);
    return is_usable ? NULL : "a key or signature is too weak, or of a type that TLS cannot use";
}

static bool set_is_name(struct slice name)
{
    size_t first = slice_has_prefix(name, slice_text("*.")) ? 2 : 0;

    for (size_t i = first; i < name.size; i++)
        if (name.data[i] == 0 || !strchr("abcdefghijklmnopqrstuvwxyz0123456789-_.", name.data[i]))
            return false;
    return name.size > first && name.size <= SERVER_NAME_MAX;
}

enum status host_tls_put(struct host_tls *tls, struct slice name, struct host_tls_pem pem,
                         bool is_challenge, char *detail)
{
    struct map *map = is_challenge ? &tls->set->challenges : &tls->set->names;
    struct host_tls_pair *pair, *old;
    const char *why;
    enum status status;

    if (!set_is_name(name))
        return host_fail(STATUS_BAD, detail, "a certificate's name must be a lower-case DNS name");
    old = map_get(map, name);
    pair = calloc(1, sizeof *pair);
    ERR_clear_error();
    why = pair ? pair_read(pair, tls->set, pem.chain, pem.key) : NULL;
    ERR_clear_error();
    status = !pair ? STATUS_MEMORY : why ? STATUS_BAD : map_put(map, name, pair);
    if (status == STATUS_OK)
        host_random(&pair->id, sizeof pair->id);
    else if (!why)
        why = status == STATUS_FULL ? "too many certificates" : "out of memory";
    pair_free(status == STATUS_OK ? old : pair);
    snprintf(detail, HOST_DETAIL_SIZE, "certificate for %.*s: %s", (int)name.size,
             (const char *)name.data, why ? why : "installed");
    return status;
}

void host_tls_drop(struct host_tls *tls, struct slice name, bool is_challenge)
{
    pair_free(map_remove(is_challenge ? &tls->set->challenges : &tls->set->names, name));
}

/* --- the handshake */

/* Copies the client's server name in lower case; it is empty if there is none. OpenSSL validates
 * the extension later: list length (2 bytes), type (1), name length (2), name. */
static struct slice hello_name(SSL *ssl, char into[SERVER_NAME_MAX])
{
    const uint8_t *bytes;
    size_t size;

    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_server_name, &bytes, &size) != 1 || size < 5 ||
        size - 5 > SERVER_NAME_MAX)
        return slice_of(into, 0);
    for (size_t i = 5; i < size; i++)
        into[i - 5] = (char)text_lower(bytes[i]);
    return slice_of(into, size - 5);
}

static bool hello_offers_challenge(SSL *ssl)
{
    const uint8_t *bytes;
    size_t size;

    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &bytes,
                                  &size) != 1)
        return false;
    for (size_t at = 2; at < size; at += 1u + bytes[at])
        if (slice_has_prefix(slice_of(bytes + at, size - at), slice_text(set_challenge_alpn)))
            return true;
    return false;
}

/* A wildcard stands for exactly one label. */
static const struct host_tls_pair *set_find(const struct host_tls_set *set, struct slice name)
{
    const struct host_tls_pair *pair = map_get(&set->names, name);
    const uint8_t *dot = memchr(name.data, '.', name.size);
    char wildcard[SERVER_NAME_MAX] = "*";
    size_t size;

    if (pair || !dot || dot == name.data)
        return pair;
    size = name.size - (size_t)(dot - name.data);
    memcpy(wildcard + 1, dot, size);
    return map_get(&set->names, slice_of(wildcard, 1 + size));
}

/* Fills `pair` with borrowed pointers, and returns it; NULL if the set has no files. */
static const struct host_tls_pair *set_find_file(const struct host_tls *first, struct slice name,
                                                 struct host_tls_pair *pair)
{
    const struct host_tls *file = name.size > 0 && first->next ? first : NULL;

    if (!host_tls_has_files(first))
        return NULL;
    while (file && X509_check_host(SSL_CTX_get0_certificate(file->context), (const char *)name.data,
                                   name.size, 0, NULL) != 1)
        file = file->next;
    file = file ? file : first;
    *pair = (struct host_tls_pair){.leaf = SSL_CTX_get0_certificate(file->context),
                                   .key = SSL_CTX_get0_privatekey(file->context),
                                   .id = file->id};
    (void)SSL_CTX_get0_chain_certs(file->context, &pair->chain);
    return pair;
}

/* OpenSSL resumes only a session with the same context, which is here the name and certificate. */
static bool hello_bind_session(SSL *ssl, const struct host_tls_set *set, struct slice name,
                               const struct host_tls_pair *pair)
{
    const uint64_t context[2] = {hash_sip64(set->seed, name.data, name.size), pair->id};

    return SSL_set_session_id_context(ssl, (const uint8_t *)context, sizeof context) == 1;
}

static int set_on_hello(SSL *ssl, int *alert, void *argument)
{
    const struct host_tls *tls = argument;
    char text[SERVER_NAME_MAX];
    struct slice name = hello_name(ssl, text);
    bool is_challenge = hello_offers_challenge(ssl) || host_tls_is_challenge(ssl);
    const struct host_tls_pair *pair =
        is_challenge ? map_get(&tls->set->challenges, name) : set_find(tls->set, name);
    struct host_tls_pair file;

    if (!pair && !is_challenge)
        pair = set_find_file(tls, name, &file);
    *alert = is_challenge ? SSL_AD_NO_APPLICATION_PROTOCOL : SSL_AD_UNRECOGNIZED_NAME;
    if (!pair)
        return SSL_CLIENT_HELLO_ERROR;
    *alert = SSL_AD_INTERNAL_ERROR;
    if (is_challenge) {
        SSL_set_options(ssl, SSL_OP_NO_TICKET);
        if (SSL_set_num_tickets(ssl, 0) != 1 ||
            SSL_set_app_data(ssl, (uintptr_t)set_challenge_alpn) != 1)
            return SSL_CLIENT_HELLO_ERROR;
    }
    return pair_use(pair, ssl) && hello_bind_session(ssl, tls->set, name, pair)
               ? SSL_CLIENT_HELLO_SUCCESS
               : SSL_CLIENT_HELLO_ERROR;
}

/* Acknowledges the server name, as RFC 6066 requires of a server that uses it. */
static int set_on_name(SSL *ssl, int *alert, void *argument)
{
    (void)ssl;
    (void)alert;
    (void)argument;
    return SSL_TLSEXT_ERR_OK;
}

bool host_tls_is_challenge(const SSL *ssl)
{
    return SSL_get_app_data(ssl) == set_challenge_alpn;
}

/* --- the set */

bool host_tls_set_open(struct host_tls *tls)
{
    struct host_tls_set *set = tls->set = calloc(1, sizeof *set);

    if (!set)
        return false;
    host_random(set->seed, sizeof set->seed);
    map_init(&set->names, HOST_TLS_NAMES_MAX, set->seed);
    map_init(&set->challenges, HOST_TLS_NAMES_MAX, set->seed);
    set->issuers = sk_X509_new_null();
    set->context = SSL_CTX_new(TLS_server_method());
    if (!set->issuers || !set->context || !host_tls_harden(set->context))
        return false;
    SSL_CTX_set_mode(set->context, SSL_MODE_NO_AUTO_CHAIN); /* chains are sent as they are */
    (void)SSL_CTX_set_read_ahead(set->context, 1); /* one system call per record instead of two */
    SSL_CTX_set_client_hello_cb(set->context, set_on_hello, tls);
    (void)SSL_CTX_set_tlsext_servername_callback(set->context, set_on_name);
    return host_tls_tickets_enable(set);
}

static void set_close_map(struct map *map)
{
    void *pair;

    for (const struct map_entry *at = NULL; (at = map_next(map, at, NULL, &pair));)
        pair_free(pair);
    map_close(map);
}

void host_tls_set_close(struct host_tls_set *set)
{
    if (!set)
        return;
    set_close_map(&set->names);
    set_close_map(&set->challenges);
    sk_X509_pop_free(set->issuers, X509_free);
    SSL_CTX_free(set->context);
    EVP_CIPHER_free(set->cipher);
    host_wipe(set, sizeof *set);
    free(set);
}
