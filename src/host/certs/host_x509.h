/* host_x509.h: the keys, signatures and certificates that certs.h needs, by OpenSSL. */
#ifndef GOSSAMER_HOST_X509_H
#define GOSSAMER_HOST_X509_H

#include "certs.h"

extern const struct certs_crypto HOST_X509;

/* host_x509_challenge creates the self-signed certificate that answers TLS-ALPN-01 (RFC 8737), and
 * its key, both in PEM. It returns false if memory runs out. */
bool host_x509_challenge(const char *name, const uint8_t digest[CERT_DIGEST_SIZE],
                         struct buffer *chain, struct buffer *key);

#define HOST_X509_AUTHORITY "Gossamer CA " /* begins the name of an authority that is made here */

/* A certificate to issue. */
struct host_x509_order {
    const char *subject;
    const char *names; /* as in "DNS:a.example,IP:10.0.0.1"; NULL: it is an authority */
    uint64_t until_ms; /* an authority never expires; every certificate is valid since 1970 */
    struct slice issuer, issuer_key; /* PEM; empty: it signs itself */
};
/* host_x509_issue appends a certificate and its new key as PEM. False: it has failed. */
bool host_x509_issue(const struct host_x509_order *order, struct buffer *chain, struct buffer *key);
/* host_x509_repair appends a new certificate for the key and subject of an authority that was made
 * here and that expires, as those of earlier releases do. False: it needs none, or that failed. */
bool host_x509_repair(struct slice authority, struct slice key, struct buffer *chain);

#endif
