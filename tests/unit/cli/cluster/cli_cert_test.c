/* gossamer cert, and the warnings about certificates in status and doctor. */
#include "cli_fixture.h"
#include "cluster/cli_cert.h"

#define CERT "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"
#define KEY "-----BEGIN EC PRIVATE KEY-----\nREVG\n-----END EC PRIVATE KEY-----\n"
#define ROW(name, source, state, error)                                                            \
    "{\"name\":\"" name "\",\"source\":\"" source "\",\"state\":\"" state "\",\"error\":" error    \
    ",\"not_after\":\"2030-01-02T03:04:05Z\"}"
#define FINE ROW("fine", "acme", "valid", "null") "," ROW("new", "acme", "pending", "null")
#define SOON ROW("soon", "manual", "expiring", "null")
#define STUCK ROW("stuck", "acme", "valid", "\"refused\\u001b[2J\"")
#define OFF ROW("off", "acme", "pending", "\"ACME is off\"")
#define OLD ROW("old", "manual", "expired", "null")

static struct told told;

/* Runs a command against a peer that answers `request` with `body`. */
static void run(const char *request, const char *body, const char *const words[4])
{
    struct stub stub;

    stub_override = (struct stub_override){request, "200 OK", body, NULL};
    stub_open(&stub);
    tool(&told, "--addr", stub.addr, words[0], words[1], words[2], words[3], NULL);
    stub_close(&stub);
}
#define RUN(request, body, ...) run(request, body, (const char *[4]){__VA_ARGS__})
#define LISTED(rows, ...) RUN("GET /v1/certificates ", "{\"certificates\":[" rows "]}", __VA_ARGS__)

TEST(test_list)
{
    LISTED(FINE "," OFF, "cert", "list");
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.out, "2030-01-02");
    assert_has(told.out, "warning: off: ACME is off\n");
    LISTED(OLD, "cert", "list", "-o", "json");
    assert_string_equal(told.out, "{\"certificates\":[" OLD "]}\n");
    LISTED("", "cert", "list");
    assert_has(told.err, "there are no certificates");
}

TEST(test_status_and_doctor_warn)
{
    for (unsigned i = 0; i < 2; i++) {
        const char *command = i ? "doctor" : "status";

        LISTED(FINE "," SOON "," STUCK "," OFF, command);
        assert_has(told.out, "the certificate for soon expires at 2030-01-02T03:04:05Z");
        assert_has(told.out, "gossamer cert add");
        assert_has(told.out, "its renewal is failing: refused");
        assert_has(told.out, "off has no certificate yet: ACME is off");
        assert_null(strstr(told.out, "for fine"));
        assert_null(strstr(told.out, "new has"));
        assert_null(strchr(told.out, '\033'));
        LISTED(SOON "," SOON "," SOON "," SOON "," SOON "," SOON "," OLD, command);
        assert_has(told.out, "the certificate for old expired at");
        assert_has(told.out, "2 more certificates need attention");
        RUN(NULL, NULL, command); /* the listing fails */
        assert_null(strstr(told.out, "certificate"));
        assert_string_equal(told.err, "");
    }
}

TEST(test_remove)
{
    RUN("DELETE /v1/certificates/*.shop.example ", "{}", "cert", "rm", "*.Shop.example.");
    assert_int_equal(told.code, CLI_DONE);
    RUN(NULL, NULL, "cert", "rm", "unknown.example");
    assert_int_equal(told.code, cli_exit_of_status(404));
    RUN(NULL, NULL, "cert", "rm", "../tokens/1");
    assert_has(told.err, "is not a DNS name");
}

/* Runs `cert add` on one file. */
static void add(const char *text)
{
    FILE *file = tmpfile();
    char path[32];

    assert_true(fputs(text, file) >= 0 && fflush(file) == 0);
    snprintf(path, sizeof path, "/dev/fd/%d", fileno(file));
    RUN("POST /v1/certificates ", "{\"names\":[\"a.example\"]}", "cert", "add", path);
    fclose(file);
}

static void refused(const char *text, const char *why)
{
    add(text);
    assert_int_equal(told.code, CLI_USAGE);
    assert_has(told.err, why);
}

TEST(test_add)
{
    add(KEY CERT);
    assert_int_equal(told.code, CLI_DONE);
    assert_has(told.err, "stored the certificate for a.example\n");
    assert_has(told.err, "other peers start to serve it");
    refused("", "is empty");
    refused(CERT, "contains no PEM private key");
    refused(KEY, "contains no PEM certificate");
    refused("\x30\x82\x01", "convert DER");
    refused(CERT KEY KEY, "contains 2 private keys");
    refused(KEY CERT "-----BEGIN CERTIFICATE-----\nQU", "line 7: this BEGIN line has no");
    refused(KEY CERT "QUJD\n-----END CERTIFICATE-----\n", "line 8: this END line has no");
    refused("-----BEGIN CERTIFICATE-----\nQU?D\n-----END CERTIFICATE-----", "line 2: a character");
    refused(CERT "-----BEGIN ENCRYPTED PRIVATE KEY-----\nQQ==\n-----END ENCRYPTED PRIVATE KEY-----",
            "the key is encrypted");
}

TEST(test_pem_is_normalized)
{
    const char *text = "\xef\xbb\xbf-----BEGIN CERTIFICATE----- \r\n  QU\r\n\r\nJD\r\n"
                       "-----END CERTIFICATE-----" KEY "subject=M\xfcller\n" CERT;
    struct buffer pem;

    buffer_init(&pem, 4096);
    assert_int_equal(cli_pem_extract("a.pem", text, CLI_PEM_CHAIN, &pem), 2);
    assert_int_equal(cli_pem_extract("a.pem", text, CLI_PEM_KEY, &pem), 1);
    assert_true(slice_equal(slice_of(pem.data, pem.size), slice_text(CERT CERT KEY)));
    buffer_close(&pem);
}
