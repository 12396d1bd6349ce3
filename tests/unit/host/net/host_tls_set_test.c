/* host_tls_set_test.c: certificates that change at run time, challenges and session resumption. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "bytes.h"
#include "cert.h"
#include "os/host_file.h"
#include "scratch.h"
#include "net/host_tls.h"

#define PEM_SIZE 4096
#define HOUR_S 3600u
#define ACME "\012acme-tls/1"

static char scratch[SCRATCH_SIZE], detail[HOST_DETAIL_SIZE];
static struct host_tls *certs;
static SSL_CTX *context;

/* Both ends of a connection. */
struct link {
    SSL *client, *server;
    int ends[2];
};

FIXTURE(setup)
{
    scratch_make(scratch);
    certs = host_tls_new();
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

/* Appends the file `label`.`end` to `text`. */
static struct slice append(char text[PEM_SIZE], const char *label, const char *end)
{
    char path[SCRATCH_SIZE + 32];
    size_t size = strlen(text);
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s.%s", scratch, label, end);
    file = fopen(path, "r");
    assert_non_null(file);
    text[size + fread(text + size, 1, PEM_SIZE - 1 - size, file)] = 0;
    (void)fclose(file);
    return slice_text(text);
}

/* Installs a new certificate whose common name is `label`. */
static void put(const char *name, const char *label, bool is_challenge)
{
    char chain[PEM_SIZE] = "", key[PEM_SIZE] = "";

    cert_make(scratch, label);
    assert_int_equal(
        host_tls_put(certs, slice_text(name),
                     (struct host_tls_pem){append(chain, label, "crt"), append(key, label, "key")},
                     is_challenge, detail),
        STATUS_OK);
}

static void add_file(const char *name)
{
    char path[SCRATCH_SIZE + 32];
    const struct host_tls_paths paths = {path, NULL, ""};

    cert_make(scratch, name);
    (void)snprintf(path, sizeof path, "%s/%s.crt", scratch, name);
    assert_int_equal(host_tls_add(&certs, &paths, detail), STATUS_OK);
}

static struct link link_new(const char *name, const char *alpn)
{
    struct link link = {.client = SSL_new(context)};

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, link.ends), 0);
    link.server = host_tls_socket_new(certs, link.ends[0], HOST_ALPN_HTTP);
    assert_int_equal(SSL_set_fd(link.client, link.ends[1]), 1);
    if (name)
        assert_int_equal(SSL_set_tlsext_host_name(link.client, name), 1);
    if (alpn)
        assert_int_equal(
            SSL_set_alpn_protos(link.client, (const uint8_t *)alpn, (unsigned)strlen(alpn)), 0);
    return link;
}

/* Returns the common name of the server's certificate, or the alert that the client received. */
static const char *link_connect(struct link *link)
{
    static char text[64];
    uint8_t byte;
    int done;

    while ((done = SSL_connect(link->client)) != 1) {
        if (SSL_get_error(link->client, done) != SSL_ERROR_WANT_READ)
            return SSL_alert_desc_string_long(ERR_GET_REASON(ERR_get_error()) -
                                              SSL_AD_REASON_OFFSET);
        assert_true(host_tls_socket_read(link->server, link->ends[0], &byte, 1) <= 0);
    }
    X509_NAME_get_text_by_NID(X509_get_subject_name(SSL_get0_peer_certificate(link->client)),
                              NID_commonName, text, sizeof text);
    return text;
}

static void link_echo(struct link *link)
{
    char byte = 0;

    assert_int_equal(SSL_write(link->client, "x", 1), 1);
    assert_int_equal(host_tls_socket_read(link->server, link->ends[0], &byte, 1), 1);
    assert_int_equal(host_tls_socket_write(link->server, link->ends[0], &byte, 1), 1);
    assert_int_equal(SSL_read(link->client, &byte, 1), 1);
    assert_int_equal(byte, 'x');
}

static void link_close(struct link *link)
{
    SSL_set_shutdown(link->client, SSL_SENT_SHUTDOWN); /* keeps the session valid */
    SSL_free(link->client);
    host_tls_socket_delete(link->server);
    close(link->ends[0]);
    close(link->ends[1]);
}

static const char *shown(const char *name, const char *alpn)
{
    struct link link = link_new(name, alpn);
    const char *result = link_connect(&link);

    link_close(&link);
    return result;
}

TEST_ANEW(test_exact_name_then_wildcard_then_files)
{
    assert_string_equal(shown("a.example", NULL), "unrecognized name");
    assert_string_equal(shown(NULL, NULL), "unrecognized name");
    put("*.example", "wild", false);
    put("a.example", "exact", false);
    assert_string_equal(shown("b.test", NULL), "unrecognized name");
    add_file("first");
    add_file("b.test");
    add_file("c.example");
    assert_string_equal(shown("A.Example", NULL), "exact");
    assert_string_equal(shown("c.example", NULL), "wild");
    assert_string_equal(shown("b.test", NULL), "b.test");
    assert_string_equal(shown("x.a.example", NULL), "first");
    assert_string_equal(shown("example", NULL), "first");
    assert_string_equal(shown(NULL, NULL), "first");
    host_tls_drop(certs, slice_text("a.example"), false);
    assert_string_equal(shown("a.example", NULL), "wild");
    host_tls_drop(certs, slice_text("*.example"), false);
    host_tls_drop(certs, slice_text("*.example"), false);
    assert_string_equal(shown("c.example", NULL), "c.example");
}

TEST_ANEW(test_a_handshake_in_progress_keeps_its_certificate)
{
    struct link link = link_new("a.example", NULL);
    uint8_t byte;

    put("a.example", "old", false);
    assert_int_equal(SSL_connect(link.client), -1);
    assert_int_equal(host_tls_socket_read(link.server, link.ends[0], &byte, 1), -1);
    put("a.example", "new", false);
    assert_string_equal(shown("a.example", NULL), "new");
    host_tls_drop(certs, slice_text("a.example"), false);
    assert_string_equal(link_connect(&link), "old");
    link_echo(&link);
    link_close(&link);
}

static void refused(const char *name, struct slice chain, struct slice key, const char *why)
{
    assert_int_equal(
        host_tls_put(certs, slice_text(name), (struct host_tls_pem){chain, key}, false, detail),
        STATUS_BAD);
    assert_non_null(strstr(detail, why));
    assert_string_equal(shown("a.example", NULL), "old");
}

TEST_ANEW(test_bad_input_changes_nothing)
{
    char texts[3][PEM_SIZE] = {""};
    struct slice chain, key;

    put("a.example", "old", false);
    cert_make(scratch, "new");
    chain = append(texts[0], "new", "crt");
    key = append(texts[1], "new", "key");
    refused("a.example", chain, append(texts[2], "old", "key"), "does not match");
    refused("a.example", key, key, "PEM certificates");
    refused("a.example", SLICE_NONE, key, "PEM certificates");
    refused("a.example", chain, chain, "PEM private key");
    refused("A.example", chain, key, "lower-case");
    refused("a.*.example", chain, key, "lower-case");
    refused("", chain, key, "lower-case");
    chain = append(texts[0], "old", "crt");
    chain.size -= 100; /* a truncated intermediate certificate */
    refused("a.example", chain, key, "PEM certificates");
}

TEST_ANEW(test_the_whole_chain_is_sent)
{
    cert_make(scratch, "issuer");
    for (unsigned i = 0; i < 2; i++) { /* the second chain shares the intermediate certificate */
        char chain[PEM_SIZE] = "", key[PEM_SIZE] = "";
        struct link link = link_new("a.example", NULL);

        cert_make(scratch, "leaf");
        (void)append(chain, "leaf", "crt");
        assert_int_equal(host_tls_put(certs, slice_text("a.example"),
                                      (struct host_tls_pem){append(chain, "issuer", "crt"),
                                                            append(key, "leaf", "key")},
                                      false, detail),
                         STATUS_OK);
        assert_string_equal(link_connect(&link), "leaf");
        assert_int_equal(sk_X509_num(SSL_get_peer_cert_chain(link.client)), 2);
        link_close(&link);
    }
}

TEST_ANEW(test_only_acme_clients_see_a_challenge)
{
    put("a.example", "challenge", true);
    assert_string_equal(shown("a.example", NULL), "unrecognized name");
    put("a.example", "normal", false);
    put("b.example", "other", false);
    assert_string_equal(shown("a.example", HOST_ALPN_HTTP), "normal");
    assert_string_equal(shown("a.example", ACME), "challenge");
    assert_string_equal(shown("b.example", ACME), "no application protocol");
    assert_string_equal(shown(NULL, ACME), "no application protocol");
    host_tls_drop(certs, slice_text("a.example"), true);
    assert_string_equal(shown("a.example", ACME), "no application protocol");
    assert_string_equal(shown("a.example", NULL), "normal");
}

TEST_ANEW(test_a_challenge_carries_no_data)
{
    struct link link = link_new("a.example", HOST_ALPN_HTTP1 ACME);
    const uint8_t *protocol;
    unsigned size;
    char bytes[64];

    put("a.example", "challenge", true);
    assert_string_equal(link_connect(&link), "challenge");
    SSL_get0_alpn_selected(link.client, &protocol, &size);
    assert_true(slice_equal(slice_of(protocol, size), slice_text("acme-tls/1")));
    assert_int_equal(SSL_write(link.client, "GET /", 5), 5);
    assert_int_equal(host_tls_socket_read(link.server, link.ends[0], bytes, sizeof bytes), 0);
    link_close(&link);
}

/* Connects with `*session`, replaces it by the new one, and returns whether it was resumed. */
static bool resumes(const char *name, SSL_SESSION **session)
{
    struct link link = link_new(name, NULL);
    bool is_resumed;

    assert_int_equal(SSL_set_session(link.client, *session), 1);
    (void)link_connect(&link);
    link_echo(&link);
    is_resumed = SSL_session_reused(link.client) == 1;
    SSL_SESSION_free(*session);
    *session = SSL_get1_session(link.client);
    link_close(&link);
    return is_resumed;
}

TEST_ANEW(test_a_session_is_bound_to_its_name_certificate_and_ticket_key)
{
    uint64_t now_s = 1000 * HOUR_S;

    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        SSL_SESSION *session = NULL;

        assert_int_equal(SSL_CTX_set_max_proto_version(context, version), 1);
        host_tls_rotate(certs, now_s);
        put("*.example", "old", false);
        assert_false(resumes("a.example", &session));
        assert_true(resumes("a.example", &session));
        assert_true(resumes("a.example", &session));
        assert_false(resumes("b.example", &session));
        put("*.example", "new", false);
        assert_false(resumes("b.example", &session));
        for (unsigned i = 0; i < 3; i++) { /* each visit renews the ticket */
            host_tls_rotate(certs, now_s += HOUR_S);
            assert_true(resumes("b.example", &session));
        }
        host_tls_rotate(certs, now_s += HOUR_S);
        host_tls_rotate(certs, now_s += HOUR_S);
        assert_false(resumes("b.example", &session));
        host_tls_rotate(certs, now_s += 2 * HOUR_S);
        assert_false(resumes("b.example", &session));
        SSL_SESSION_free(session);
    }
}
