/* host_tls_impl.h: shared by the files of TLS. */
#ifndef GOSSAMER_HOST_TLS_IMPL_H
#define GOSSAMER_HOST_TLS_IMPL_H

#include <openssl/ssl.h>

#include "host_tls.h"
#include "os/host_file.h"

struct host_tls {
    struct host_tls *next; /* owned; the next certificate that SNI can select */
    char cert[HOST_PATH_SIZE], key[HOST_PATH_SIZE], client_ca[HOST_PATH_SIZE];
    SSL_CTX *context;    /* counted: connections keep the one they began with */
    uint64_t read, seen; /* what the files were when they were read, and at the last look */
    BIO_METHOD *out;     /* writes to the buffer of a connection */
    uint8_t room[HOST_TLS_READ_MAX + SSL3_RT_MAX_PLAIN_LENGTH]; /* plain: one read, and the record
                                                                 * that was not complete before */
};

/* host_tls_out_method makes the method of host_tls.out; NULL without memory. */
BIO_METHOD *host_tls_out_method(void);

#endif
