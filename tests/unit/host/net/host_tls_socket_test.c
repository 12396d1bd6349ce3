/* host_tls_socket_test.c: a client of OpenSSL at the other end of a socket. */
#include <errno.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cert.h"
#include "os/host_file.h"
#include "scratch.h"
#include "net/host_tls.h"

#define BIG (200u << 10)

static char scratch[SCRATCH_SIZE];
static struct host_tls *certs;
static SSL_CTX *context;
static SSL *client, *server;
static int ends[2];

static void add(const char *name)
{
    char path[SCRATCH_SIZE + 16], detail[HOST_DETAIL_SIZE];
    const struct host_tls_paths paths = {path, NULL, ""};

    cert_make(scratch, name);
    (void)snprintf(path, sizeof path, "%s/%s.crt", scratch, name);
    assert_int_equal(host_tls_add(&certs, &paths, detail), STATUS_OK);
}

/* Certificates for the names "one" and "two", in this order. */
FIXTURE(setup)
{
    scratch_make(scratch);
    certs = NULL;
    add("one");
    add("two");
    context = SSL_CTX_new(TLS_client_method());
    return 0;
}

FIXTURE(teardown)
{
    SSL_CTX_free(context);
    host_tls_close(certs);
    scratch_remove(scratch);
    return 0;
}

static void meet(const char *name)
{
    uint8_t byte;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    server = host_tls_socket_new(certs, ends[0], HOST_ALPN_HTTP);
    client = SSL_new(context);
    assert_int_equal(SSL_set_fd(client, ends[1]), 1);
    if (name)
        assert_int_equal(SSL_set_tlsext_host_name(client, name), 1);
    while (SSL_connect(client) != 1) {
        assert_int_equal(host_tls_socket_read(server, ends[0], &byte, 1), -1);
        assert_int_equal(errno, EAGAIN);
    }
}

static void part(void)
{
    SSL_free(client);
    host_tls_socket_delete(server);
    close(ends[0]);
    close(ends[1]);
}

/* The name in the certificate that a client is shown who asks for `name`. */
static void shown(const char *name, const char *wanted)
{
    char text[64];
    X509 *cert;

    meet(name);
    cert = SSL_get1_peer_certificate(client);
    X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, text, sizeof text);
    assert_string_equal(text, wanted);
    X509_free(cert);
    part();
}

TEST_ANEW(test_the_name_chooses_the_certificate)
{
    shown("two", "two");
    shown("one", "one");
    shown("three", "one");
    shown(NULL, "one");
}

TEST_ANEW(test_bytes_pass_both_ways)
{
    uint8_t *sent = malloc(BIG), *got = malloc(BIG);
    size_t out = 0, in = 0;

    for (size_t i = 0; i < BIG; i++)
        sent[i] = (uint8_t)(i * 7);
    meet("one");
    while (in < BIG) {
        ssize_t size =
            out < BIG ? host_tls_socket_write(server, ends[0], sent + out, BIG - out) : 0;
        int more = SSL_read(client, got + in, (int)(BIG - in));

        out += size > 0 ? (size_t)size : 0;
        in += more > 0 ? (size_t)more : 0;
    }
    assert_memory_equal(sent, got, BIG);
    assert_int_equal(SSL_write(client, sent, 100), 100);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, 60), 60);
    assert_true(host_tls_socket_waits(server)); /* the socket has nothing more to tell */
    assert_int_equal(host_tls_socket_read(server, ends[0], got, 60), 40);
    assert_false(host_tls_socket_waits(server));
    (void)SSL_shutdown(client);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, 60), 0);
    part();
    free(sent);
    free(got);
}

TEST_ANEW(test_records_that_were_read_ahead_are_not_left_behind)
{
    char got[8];

    meet("one");
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(SSL_write(client, "ab", 2), 2);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, 4), 4);
    assert_true(host_tls_socket_waits(server));
    assert_int_equal(host_tls_socket_read(server, ends[0], got, sizeof got), 2);
    assert_false(host_tls_socket_waits(server));
    assert_int_equal(SSL_write(client, "cd", 2), 2);
    (void)SSL_shutdown(client);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, sizeof got), 2);
    assert_true(host_tls_socket_waits(server));
    assert_int_equal(host_tls_socket_read(server, ends[0], got, sizeof got), 0);
    part();
}

TEST_ANEW(test_an_incomplete_record_waits_for_the_socket)
{
    char got[8];

    meet("one");
    assert_int_equal(SSL_write(client, "ab", 2), 2);
    assert_int_equal(send(ends[1], "\x17\x03\x03", 3, 0), 3);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, sizeof got), 2);
    assert_false(host_tls_socket_waits(server));
    part();
}

TEST_ANEW(test_who_speaks_no_tls_is_told)
{
    static const char text[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    char got[512] = "";

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    server = host_tls_socket_new(certs, ends[0], HOST_ALPN_HTTP);
    assert_int_equal(send(ends[1], text, sizeof text - 1, 0), sizeof text - 1);
    assert_int_equal(host_tls_socket_read(server, ends[0], got, 10), -1);
    assert_int_equal(errno, EPROTO);
    assert_true(recv(ends[1], got, sizeof got - 1, 0) > 0);
    assert_non_null(strstr(got, "use https://"));
    host_tls_socket_delete(server);
    close(ends[0]);
    close(ends[1]);
}

TEST_ANEW(test_a_new_certificate_is_shown)
{
    char old[SCRATCH_SIZE + 16], new[SCRATCH_SIZE + 16], detail[HOST_DETAIL_SIZE];

    cert_make(scratch, "six");
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(old, sizeof old, "%s/one.%s", scratch, i ? "crt" : "key");
        (void)snprintf(new, sizeof new, "%s/six.%s", scratch, i ? "crt" : "key");
        assert_int_equal(rename(new, old), 0);
    }
    assert_false(host_tls_has_changed(certs)); /* perhaps somebody still writes */
    shown("three", "one");
    assert_true(host_tls_has_changed(certs));
    assert_false(host_tls_has_changed(host_tls_next(certs)));
    assert_int_equal(host_tls_reload(certs, detail), STATUS_OK);
    shown("three", "six");
    shown("two", "two");
}
