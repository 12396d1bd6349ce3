/* host_tls_ticket.c: session resumption for the proxy, with stateless tickets (RFC 5077, RFC 8446).
 * The keys exist only in this process. Each encrypts tickets for one period and decrypts them for
 * one more, which limits how much recorded traffic a stolen key exposes. */
#include <openssl/core_names.h>
#include <openssl/rand.h>
#include <string.h>

#include "host_tls_impl.h"
#include "os/host_secret.h"

#define TICKET_PERIOD_S 3600u /* also the lifetime of a ticket */

/* Results of OpenSSL's ticket callback. */
enum { TICKET_FAILED = -1, TICKET_UNKNOWN = 0, TICKET_OK = 1, TICKET_RENEW = 2 };

static const struct host_tls_ticket_key *ticket_key(const struct host_tls_set *set,
                                                    const uint8_t *name)
{
    for (unsigned i = 0; i < 2; i++)
        if (memcmp(name, set->keys[i].name, sizeof set->keys[i].name) == 0)
            return &set->keys[i];
    return NULL;
}

/* Prepares AES-256-CBC and HMAC-SHA-256 for one ticket. OpenSSL dictates the six parameters. */
static int ticket_on_key(SSL *ssl, unsigned char *name, unsigned char *iv, EVP_CIPHER_CTX *cipher,
                         EVP_MAC_CTX *mac, int is_new)
{
    const struct host_tls_set *set = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
    const struct host_tls_ticket_key *key = is_new ? &set->keys[0] : ticket_key(set, name);
    char digest[] = "SHA256";
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end()};

    if (!key)
        return TICKET_UNKNOWN;
    if (is_new) {
        memcpy(name, key->name, sizeof key->name);
        if (RAND_bytes(iv, EVP_CIPHER_get_iv_length(set->cipher)) != 1)
            return TICKET_FAILED;
    }
    if (EVP_CipherInit_ex2(cipher, set->cipher, key->cipher, iv, is_new, NULL) != 1 ||
        EVP_MAC_init(mac, key->mac, sizeof key->mac, parameters) != 1)
        return TICKET_FAILED;
    /* A TLS 1.3 client uses each ticket once, so it always needs a new one. */
    return !is_new && (key != &set->keys[0] || SSL_version(ssl) >= TLS1_3_VERSION) ? TICKET_RENEW
                                                                                   : TICKET_OK;
}

bool host_tls_tickets_enable(struct host_tls_set *set)
{
    host_random(set->keys, sizeof set->keys);
    set->cipher = EVP_CIPHER_fetch(NULL, "AES-256-CBC", NULL);
    SSL_CTX_clear_options(set->context, SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_timeout(set->context, TICKET_PERIOD_S);
    return set->cipher && SSL_CTX_set_app_data(set->context, set) == 1 &&
           SSL_CTX_set_num_tickets(set->context, 1) == 1 &&
           SSL_CTX_set_tlsext_ticket_key_evp_cb(set->context, ticket_on_key) == 1;
}

void host_tls_rotate(struct host_tls *tls, uint64_t now_s)
{
    struct host_tls_set *set = tls->set;
    uint64_t period = now_s / TICKET_PERIOD_S;

    if (set->period != 0 && period != set->period) {
        set->keys[1] = set->keys[0];
        host_random(set->keys, period == set->period + 1 ? sizeof set->keys[0] : sizeof set->keys);
    }
    set->period = period;
}
