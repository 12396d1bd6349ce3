/* host_tls_impl.h: shared by the files of TLS. */
#ifndef GOSSAMER_HOST_TLS_IMPL_H
#define GOSSAMER_HOST_TLS_IMPL_H

#include <openssl/ssl.h>

#include "host_tls.h"
#include "map.h"
#include "os/host_file.h"

/* Encrypts and authenticates session tickets. */
struct host_tls_ticket_key {
    uint8_t name[16]; /* sent in each ticket */
    uint8_t cipher[32], mac[32];
};

/* What the proxy needs to choose a certificate and to resume sessions. */
struct host_tls_set {
    SSL_CTX *context;             /* has no certificate: each handshake is given one */
    struct map names, challenges; /* name -> struct host_tls_pair, owned */
    STACK_OF(X509) * issuers;     /* intermediate certificates, which the chains share */
    uint8_t seed[HASH_SEED_SIZE];
    struct host_tls_ticket_key keys[2]; /* the current one and the previous one */
    uint64_t period;                    /* in which keys[0] was generated */
    EVP_CIPHER *cipher;                 /* of tickets */
};

struct host_tls {
    struct host_tls_set *set; /* owned; only the first of a list of the proxy has one */
    uint64_t id;              /* random; changes with every reload */
    struct host_tls *next;    /* owned; the next certificate that SNI can select */
    char cert[HOST_PATH_SIZE], key[HOST_PATH_SIZE], client_ca[HOST_PATH_SIZE];
    SSL_CTX *context;    /* counted: connections keep the one they began with */
    uint64_t read, seen; /* what the files were when they were read, and at the last look */
    BIO_METHOD *out;     /* writes to the buffer of a connection */
    uint8_t room[HOST_TLS_READ_MAX + SSL3_RT_MAX_PLAIN_LENGTH]; /* plain: one read, and the record
                                                                 * that was not complete before */
};

/* host_tls_harden sets the protocol versions, ciphers and options of all listeners. */
bool host_tls_harden(SSL_CTX *context);
/* host_tls_parse_key returns the unencrypted private key in a PEM text, or NULL. */
EVP_PKEY *host_tls_parse_key(struct slice pem);

/* host_tls_set_open creates `tls->set`; false without memory. _close accepts NULL. */
bool host_tls_set_open(struct host_tls *tls);
void host_tls_set_close(struct host_tls_set *set);
/* host_tls_is_challenge returns whether the client has offered the protocol acme-tls/1. */
bool host_tls_is_challenge(const SSL *ssl);

/* host_tls_tickets_enable turns on session resumption in `set->context`; false without memory. */
bool host_tls_tickets_enable(struct host_tls_set *set);

/* host_tls_out_method makes the method of host_tls.out; NULL without memory. */
BIO_METHOD *host_tls_out_method(void);

#endif
