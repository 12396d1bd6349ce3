/* host_tls_client_test.c: options that must be refused before a connection is made, and the cache
 * of CA bundles. tests/clients/backends.py covers the handshake. */
#include <openssl/ssl.h>

#include "test.h"
#include "bytes.h"
#include "cert.h"
#include "net/host_tls.h"
#include "net/host_tls_client.h"
#include "scratch.h"

static struct host_tls_client *client;
static char directory[SCRATCH_SIZE], pem[2048], cause[HOST_TLS_CAUSE_SIZE];

FIXTURE(setup)
{
    char path[SCRATCH_SIZE + 16];
    FILE *file;

    scratch_make(directory);
    cert_make(directory, "ca");
    snprintf(path, sizeof path, "%s/ca.crt", directory);
    file = fopen(path, "re");
    assert_non_null(file);
    pem[fread(pem, 1, sizeof pem - 1, file)] = 0;
    fclose(file);
    client = host_tls_client_new();
    return 0;
}

FIXTURE(teardown)
{
    host_tls_client_delete(client);
    scratch_remove(directory);
    return 0;
}

static SSL *begin(struct slice name, const char *ca)
{
    return host_tls_client_begin(client, &(struct host_tls_peer){name, slice_text(ca), false},
                                 cause);
}

TEST_ANEW(test_a_name_that_would_weaken_verification_is_refused)
{
    const struct slice names[] = {SLICE_NONE, slice_text("."), slice_text(".test"),
                                  slice_of("a.test\0.b", 9), slice_of(pem, 256)};
    SSL *ssl = begin(slice_text("a.test."), pem);

    assert_string_equal(SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name), "a.test");
    host_tls_socket_delete(ssl);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        assert_null(begin(names[i], pem));
        assert_non_null(strstr(cause, "the name to verify"));
    }
}

TEST_ANEW(test_a_damaged_bundle_is_refused)
{
    char bundle[2 * sizeof pem];

    assert_null(begin(slice_text("a.test"), "/etc/ssl/ca.pem"));
    snprintf(bundle, sizeof bundle, "%s%.200s", pem, pem);
    assert_null(begin(slice_text("a.test"), bundle));
    assert_non_null(strstr(cause, "CA bundle"));
}

TEST_ANEW(test_a_connection_outlives_its_cached_bundle)
{
    SSL *first = begin(slice_text("a.test"), pem), *again = begin(slice_text("b.test"), pem);
    char bundle[sizeof pem + 32];

    assert_ptr_equal(SSL_get_SSL_CTX(first), SSL_get_SSL_CTX(again));
    for (unsigned i = 0; i < 70; i++) {
        host_tls_socket_delete(again);
        snprintf(bundle, sizeof bundle, "# comment %u\n%s", i, pem);
        again = begin(slice_text("a.test"), bundle);
        assert_non_null(again);
        assert_ptr_not_equal(SSL_get_SSL_CTX(first), SSL_get_SSL_CTX(again));
    }
    assert_int_equal(SSL_CTX_get_verify_mode(SSL_get_SSL_CTX(first)), SSL_VERIFY_PEER);
    host_tls_socket_delete(first);
    host_tls_socket_delete(again);
}
