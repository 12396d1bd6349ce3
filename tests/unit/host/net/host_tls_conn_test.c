/* A client of OpenSSL talks to the server's side through memory. */
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "edge.h"
#include "bytes.h"
#include "cert.h"
#include "os/host_file.h"
#include "net/host_tls.h"
#include "scratch.h"

#define BIG (300u << 10)

static char scratch[SCRATCH_SIZE], cert[SCRATCH_SIZE + 16], key[SCRATCH_SIZE + 16];
static uint8_t heard[BIG + 1]; /* by the server */
static size_t heard_size;
static SSL_CTX *context;
static SSL *client;
static struct host_tls *tls;
static struct host_tls_conn *conn;

FIXTURE(setup)
{
    scratch_make(scratch);
    (void)snprintf(cert, sizeof cert, "%s/one.crt", scratch);
    (void)snprintf(key, sizeof key, "%s/one.key", scratch);
    cert_make(scratch, "one");
    context = SSL_CTX_new(TLS_client_method());
    return 0;
}

FIXTURE(teardown)
{
    SSL_free(client);
    client = NULL;
    SSL_CTX_free(context);
    host_tls_conn_delete(conn);
    host_tls_close(tls);
    scratch_remove(scratch);
    return 0;
}

static void meet(const char *client_ca)
{
    const struct host_tls_paths paths = {cert, key, client_ca};
    char detail[HOST_DETAIL_SIZE];

    assert_int_equal(host_tls_open(&tls, &paths, detail), STATUS_OK);
    conn = host_tls_conn_new(tls, edge_listener(LISTENER_HTTP)->plaintext_error);
    client = SSL_new(context);
    SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(client);
    heard_size = 0;
}

/* Carries what both sides have to say, in reads of at most `piece` bytes. */
static enum status carry(size_t piece)
{
    static uint8_t wire[HOST_TLS_READ_MAX];
    enum status status = STATUS_OK;
    int size;

    while (status == STATUS_OK && (size = BIO_read(SSL_get_wbio(client), wire, (int)piece)) > 0) {
        struct slice bytes = slice_of(wire, (size_t)size);

        status = host_tls_receive(conn, &bytes);
        assert_true(heard_size + bytes.size <= BIG);
        memcpy(heard + heard_size, bytes.data, bytes.size);
        heard_size += bytes.size;
    }
    while (host_tls_output(conn).size != 0) {
        struct slice output = host_tls_output(conn);

        size = BIO_write(SSL_get_rbio(client), output.data,
                         (int)(output.size < piece ? output.size : piece));
        assert_true(size > 0);
        host_tls_sent(conn, (size_t)size);
    }
    return status;
}

/* True: both are done. */
static bool shake(size_t piece)
{
    for (unsigned i = 0; i < 4; i++) {
        if (SSL_do_handshake(client) == 1)
            return carry(piece) == STATUS_OK;
        if (carry(piece) != STATUS_OK)
            break;
    }
    (void)SSL_do_handshake(client); /* reads why */
    return false;
}

static void talk(size_t piece)
{
    static uint8_t said[BIG], back[BIG];
    size_t size = 0, sent = 0, more;

    for (size_t i = 0; i < BIG; i++)
        said[i] = (uint8_t)(i * 31 >> 3);
    meet("");
    assert_true(shake(piece));
    assert_int_equal(SSL_write(client, said, BIG), BIG);
    assert_int_equal(carry(piece), STATUS_OK);
    assert_int_equal(heard_size, BIG);
    assert_memory_equal(heard, said, BIG);
    while (size < BIG) {
        more = host_tls_send(conn, slice_of(said + sent, BIG - sent));
        assert_true(host_tls_send(conn, slice_of(said, 1)) == 0); /* output waits */
        sent += more;
        assert_int_equal(carry(piece), STATUS_OK);
        while (SSL_read_ex(client, back + size, BIG - size, &more) == 1)
            size += more;
    }
    assert_memory_equal(back, said, BIG);
}

TEST_ANEW(test_both_hear_what_the_other_says)
{
    talk(HOST_TLS_READ_MAX);
}

TEST_ANEW(test_in_small_pieces)
{
    talk(7);
}

TEST_ANEW(test_ends_are_said)
{
    uint8_t byte;

    meet("");
    assert_true(shake(HOST_TLS_READ_MAX));
    assert_int_equal(SSL_write(client, "last", 4), 4);
    (void)SSL_shutdown(client);
    assert_int_equal(carry(HOST_TLS_READ_MAX), STATUS_CLOSED);
    assert_int_equal(heard_size, 4);
    assert_int_equal(host_tls_send(conn, slice_text("answer")), 6); /* still heard */
    (void)carry(HOST_TLS_READ_MAX);
    host_tls_end(conn);
    (void)carry(HOST_TLS_READ_MAX);
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(SSL_read(client, &byte, 1), 1);
    assert_int_equal(SSL_read(client, &byte, 1), 0);
    assert_int_equal(SSL_get_shutdown(client) & SSL_RECEIVED_SHUTDOWN, SSL_RECEIVED_SHUTDOWN);
}

TEST_ANEW(test_plain_http_is_told)
{
    struct slice bytes = slice_text("GET / HTTP/1.1\r\n\r\n"), output;

    meet("");
    assert_int_equal(host_tls_receive(conn, &bytes), STATUS_BAD);
    assert_int_equal(bytes.size, 0);
    output = host_tls_output(conn);
    assert_true(slice_has_prefix(output, slice_text("HTTP/1.1 400 ")));
    assert_memory_equal(output.data + output.size - 39, "\r\n\r\nThis", 8);
}

TEST_ANEW(test_a_broken_seal_ends_it)
{
    uint8_t record[64] = {23, 3, 3, 0, 59};
    struct slice bytes = slice_of(record, sizeof record);

    meet("");
    assert_true(shake(HOST_TLS_READ_MAX));
    assert_int_equal(host_tls_receive(conn, &bytes), STATUS_BAD);
    assert_int_equal(bytes.size, 0);
    host_tls_end(conn);
    host_tls_sent(conn, host_tls_output(conn).size);
    assert_int_equal(host_tls_send(conn, slice_text("x")), 0);
}

TEST_ANEW(test_H12_old_and_foreign_clients_are_refused)
{
    SSL_CTX_set_security_level(context, 0);
    assert_int_equal(SSL_CTX_set_max_proto_version(context, TLS1_1_VERSION), 1);
    meet("");
    assert_false(shake(HOST_TLS_READ_MAX));
}

TEST_ANEW(test_H12_weak_ciphers_are_refused)
{
    assert_int_equal(SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION), 1);
    assert_int_equal(SSL_CTX_set_cipher_list(context, "ECDHE-ECDSA-AES128-SHA256"), 1);
    meet("");
    assert_false(shake(HOST_TLS_READ_MAX));
}

TEST_ANEW(test_another_protocol_is_refused)
{
    assert_int_equal(SSL_CTX_set_alpn_protos(context, (const uint8_t *)"\2h3", 3), 0);
    meet("");
    assert_false(shake(HOST_TLS_READ_MAX));
}

static void chooses(const char *offered, const char *wanted)
{
    const unsigned char *chosen;
    unsigned size;

    assert_int_equal(
        SSL_CTX_set_alpn_protos(context, (const uint8_t *)offered, (unsigned)strlen(offered)), 0);
    meet("");
    assert_true(shake(HOST_TLS_READ_MAX));
    SSL_get0_alpn_selected(client, &chosen, &size);
    assert_int_equal(size, strlen(wanted));
    assert_memory_equal(chosen, wanted, size);
}

TEST_ANEW(test_http_1_1_is_chosen)
{
    chooses("\x08http/1.0\x08http/1.1", "http/1.1");
}

TEST_ANEW(test_http_2_can_be_refused)
{
    const unsigned char *chosen;
    unsigned size;

    assert_int_equal(SSL_CTX_set_alpn_protos(context, (const uint8_t *)"\2h2\x08http/1.1", 12), 0);
    meet("");
    host_tls_set_alpn(conn, HOST_ALPN_HTTP1);
    assert_true(shake(HOST_TLS_READ_MAX));
    SSL_get0_alpn_selected(client, &chosen, &size);
    assert_int_equal(size, 8);
    assert_memory_equal(chosen, "http/1.1", 8);
}

/* As a connection does that speaks HTTP/2: what follows goes through the socket. */
TEST_ANEW(test_tls_goes_on_at_a_socket)
{
    char got[8] = "";
    int ends[2];
    SSL *server;

    chooses("\x08http/1.1\2h2", "h2");
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    server = host_tls_leave(conn, ends[0]);
    assert_non_null(server);
    assert_int_equal(SSL_set_fd(client, ends[1]), 1);
    assert_int_equal(SSL_write(client, "ask", 3), 3);
    assert_int_equal(SSL_read(server, got, sizeof got), 3);
    assert_int_equal(SSL_write(server, "tell", 4), 4);
    assert_int_equal(SSL_read(client, got, sizeof got), 4);
    assert_string_equal(got, "tell");
    SSL_free(server);
    close(ends[0]);
    close(ends[1]);
}

TEST_ANEW(test_H12_no_renegotiation)
{
    uint8_t byte;

    assert_int_equal(SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION), 1);
    meet("");
    assert_true(shake(HOST_TLS_READ_MAX));
    assert_int_equal(SSL_renegotiate(client), 1);
    (void)SSL_do_handshake(client);
    (void)carry(HOST_TLS_READ_MAX);
    assert_int_equal(SSL_read(client, &byte, 1), -1);
    assert_int_equal(SSL_get_error(client, -1), SSL_ERROR_SSL);
}

TEST_ANEW(test_a_client_without_certificate_is_refused)
{
    assert_int_equal(SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION), 1);
    meet(cert);
    assert_false(shake(HOST_TLS_READ_MAX));
}

TEST_ANEW(test_a_client_with_certificate_is_let_in)
{
    assert_int_equal(SSL_CTX_use_certificate_file(context, cert, SSL_FILETYPE_PEM), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM), 1);
    meet(cert);
    assert_true(shake(HOST_TLS_READ_MAX));
}
