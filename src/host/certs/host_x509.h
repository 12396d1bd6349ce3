/* host_x509.h: the keys, signatures and certificates that certs.h needs, by OpenSSL. */
#ifndef GOSSAMER_HOST_X509_H
#define GOSSAMER_HOST_X509_H

#include "certs.h"

extern const struct certs_crypto HOST_X509;

/* host_x509_challenge creates the self-signed certificate that answers TLS-ALPN-01 (RFC 8737), and
 * its key, both in PEM. It returns false if memory runs out. */
bool host_x509_challenge(const char *name, const uint8_t digest[CERT_DIGEST_SIZE],
                         struct buffer *chain, struct buffer *key);

#endif
