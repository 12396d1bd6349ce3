/* host_tls_client.c: the client side of TLS. Each CA bundle has an OpenSSL context of its own, so
 * that a certificate which one bundle trusts means nothing to another. Sessions are not resumed:
 * every connection verifies the certificate again. */
#include "host_tls_client.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "blob.h"
#include "bytes.h"
#include "ca_bundle.h"
#include "host_tls.h"

#define BUNDLES_MAX 64u     /* parsed CA bundles that are cached; others are parsed again */
#define PEER_NAME_SIZE 256u /* bytes of a DNS name, with its zero */

static const char alpn_http2[] = "\x02h2";

struct host_tls_client {
    SSL_CTX *system; /* trusts the system's roots; NULL until it is first needed */
    struct client_bundle {
        struct blob *pem; /* NULL: the slot is free */
        SSL_CTX *context;
    } bundles[BUNDLES_MAX];
    unsigned next_bundle; /* the slot that is replaced next */
};

/* --- trusted certificates */

/* A context that verifies servers, and does not trust any yet. */
static SSL_CTX *client_context_new(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    if (!context)
        return NULL;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_options(context,
                        SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

bool host_tls_trust_system(SSL_CTX *context)
{
    const char *bundle = ca_bundle_find(getenv, access);

    if (bundle && SSL_CTX_load_verify_file(context, bundle) != 1)
        ERR_clear_error(); /* the folder of certificates may still have the root */
    return SSL_CTX_set_default_verify_dir(context) == 1;
}

static SSL_CTX *client_system_context(struct host_tls_client *client)
{
    if (client->system)
        return client->system;
    client->system = client_context_new();
    if (client->system && !host_tls_trust_system(client->system)) {
        SSL_CTX_free(client->system);
        client->system = NULL;
    }
    return client->system;
}

/* Trusts every certificate of a bundle, also one that is not a root. False: the bundle has no
 * certificate, or a damaged one. */
static bool client_trust(SSL_CTX *context, struct slice pem)
{
    static char no_password[] = ""; /* or OpenSSL would prompt for one at the terminal */
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    BIO *in = BIO_new_mem_buf(pem.data, (int)pem.size);
    bool is_valid = in && X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1;
    unsigned count = 0;
    X509 *certificate;

    while (is_valid && (certificate = PEM_read_bio_X509(in, NULL, NULL, no_password))) {
        is_valid = X509_STORE_add_cert(store, certificate) == 1;
        X509_free(certificate);
        count++;
    }
    BIO_free(in);
    return is_valid && count > 0 && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

static void client_bundle_clear(struct client_bundle *bundle)
{
    blob_drop(&bundle->pem);
    SSL_CTX_free(bundle->context); /* open connections hold their own reference */
    bundle->context = NULL;
}

static SSL_CTX *client_bundle_context(struct host_tls_client *client, struct slice pem)
{
    struct client_bundle added;

    for (unsigned i = 0; i < BUNDLES_MAX && client->bundles[i].pem; i++)
        if (slice_equal(blob_slice(client->bundles[i].pem), pem))
            return client->bundles[i].context;
    added = (struct client_bundle){blob_copy(pem), client_context_new()};
    if (!added.pem || !added.context || !client_trust(added.context, pem)) {
        client_bundle_clear(&added);
        return NULL;
    }
    client_bundle_clear(&client->bundles[client->next_bundle]);
    client->bundles[client->next_bundle] = added;
    client->next_bundle = (client->next_bundle + 1) % BUNDLES_MAX;
    return added.context;
}

struct host_tls_client *host_tls_client_new(void)
{
    return calloc(1, sizeof(struct host_tls_client));
}

void host_tls_client_delete(struct host_tls_client *client)
{
    if (!client)
        return;
    for (unsigned i = 0; i < BUNDLES_MAX; i++)
        client_bundle_clear(&client->bundles[i]);
    SSL_CTX_free(client->system);
    free(client);
}

/* --- connections */

/* Sets the name that the certificate must have. OpenSSL would accept any certificate for an empty
 * name, and any subdomain for a name with a leading dot, so both are refused. */
static bool client_expect_name(SSL *ssl, struct slice name)
{
    X509_VERIFY_PARAM *param = SSL_get0_param(ssl);
    char text[PEER_NAME_SIZE];

    if (name.size > 0 && name.data[name.size - 1] == '.')
        name.size--;
    if (name.size == 0 || name.size >= sizeof text || name.data[0] == '.' ||
        memchr(name.data, 0, name.size))
        return false;
    memcpy(text, name.data, name.size);
    text[name.size] = 0;
    if (X509_VERIFY_PARAM_set1_ip_asc(param, text) == 1)
        return true; /* an address is not sent as SNI (RFC 6066 section 3) */
    X509_VERIFY_PARAM_set_hostflags(param, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return X509_VERIFY_PARAM_set1_host(param, text, name.size) == 1 &&
           SSL_set_tlsext_host_name(ssl, text) == 1;
}

/* The offer is also kept as the connection's application data, to check the server's choice. */
static bool client_offer(SSL *ssl, const char *protocols)
{
    return SSL_set_alpn_protos(ssl, (const uint8_t *)protocols, (unsigned)strlen(protocols)) == 0 &&
           SSL_set_app_data(ssl, (uintptr_t)protocols) == 1;
}

SSL *host_tls_client_begin(struct host_tls_client *client, const struct host_tls_peer *peer,
                           char *cause)
{
    const char *fault = NULL;
    SSL_CTX *context;
    SSL *ssl;

    ERR_clear_error();
    context =
        peer->ca.size > 0 ? client_bundle_context(client, peer->ca) : client_system_context(client);
    ssl = context ? SSL_new(context) : NULL;
    if (!context && peer->ca.size > 0)
        fault = "the CA bundle is not a list of valid PEM certificates";
    else if (!ssl || !client_offer(ssl, peer->is_http2 ? alpn_http2 : HOST_ALPN_HTTP11))
        fault = "OpenSSL could not create a connection";
    else if (!client_expect_name(ssl, peer->name))
        fault = "the name to verify is not a host name or an IP address";
    ERR_clear_error();
    if (!fault)
        return ssl;
    snprintf(cause, HOST_TLS_CAUSE_SIZE, "%s", fault);
    SSL_free(ssl);
    return NULL;
}

void host_tls_client_explain(const SSL *ssl, char *cause)
{
    long verdict = SSL_get_verify_result(ssl);
    unsigned long error = ERR_peek_error();
    const char *reason = error == 0 ? NULL : ERR_reason_error_string(error);
    const char *hint = "";

    if (verdict != X509_V_OK) {
        snprintf(cause, HOST_TLS_CAUSE_SIZE, "certificate verification failed: %s",
                 X509_verify_cert_error_string(verdict));
        return;
    }
    if (ERR_GET_REASON(error) == SSL_R_WRONG_VERSION_NUMBER)
        hint = " (the port probably does not use TLS)";
    else if (ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING)
        hint = " (the connection was closed without close_notify)";
    snprintf(cause, HOST_TLS_CAUSE_SIZE, "%s%s", reason ? reason : "the connection broke", hint);
}

/* OpenSSL rejects a protocol that was not offered, but accepts a server that selects none. Such a
 * server speaks HTTP/1.1. */
static bool client_has_protocol(const SSL *ssl)
{
    const uint8_t *selected;
    unsigned size;

    SSL_get0_alpn_selected(ssl, &selected, &size);
    return SSL_get_app_data(ssl) != alpn_http2 || (size == 2 && memcmp(selected, "h2", 2) == 0);
}

enum status host_tls_client_handshake(SSL *ssl, int fd, bool *wants_write, char *cause)
{
    int error = SSL_ERROR_SSL;

    ERR_clear_error();
    if (SSL_get_fd(ssl) == fd || SSL_set_fd(ssl, fd) == 1)
        error = SSL_get_error(ssl, SSL_connect(ssl));
    *wants_write = error == SSL_ERROR_WANT_WRITE;
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return STATUS_INCOMPLETE;
    if (error != SSL_ERROR_NONE) {
        host_tls_client_explain(ssl, cause);
        return STATUS_BAD;
    }
    if (client_has_protocol(ssl))
        return STATUS_OK;
    snprintf(cause, HOST_TLS_CAUSE_SIZE, "the server did not select HTTP/2 (ALPN)");
    return STATUS_BAD;
}

void host_tls_client_allow_eof(SSL *ssl)
{
    SSL_set_options(ssl, SSL_OP_IGNORE_UNEXPECTED_EOF);
}
