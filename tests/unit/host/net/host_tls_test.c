#include <openssl/pem.h>
#include <sys/stat.h>

#include "test.h"
#include "cert.h"
#include "os/host_file.h"
#include "net/host_tls.h"
#include "scratch.h"

static char scratch[SCRATCH_SIZE], cert[SCRATCH_SIZE + 16], key[SCRATCH_SIZE + 16];
static char detail[HOST_DETAIL_SIZE];

FIXTURE(setup)
{
    scratch_make(scratch);
    (void)snprintf(cert, sizeof cert, "%s/one.crt", scratch);
    (void)snprintf(key, sizeof key, "%s/one.key", scratch);
    cert_make(scratch, "one");
    return 0;
}

FIXTURE(teardown)
{
    scratch_remove(scratch);
    return 0;
}

static enum status open_with(const char *client_ca)
{
    const struct host_tls_paths paths = {cert, key, client_ca};
    struct host_tls *tls;
    enum status status = host_tls_open(&tls, &paths, detail);

    assert_int_equal(tls != NULL, status == STATUS_OK);
    host_tls_close(tls);
    return status;
}

TEST_ANEW(test_a_pair_is_read)
{
    assert_int_equal(open_with(""), STATUS_OK);
    assert_non_null(strstr(detail, "one.crt, valid until 2"));
    assert_int_equal(open_with(cert), STATUS_OK);
}

TEST_ANEW(test_what_is_wrong_is_told)
{
    assert_int_equal(open_with("/nowhere"), STATUS_MISSING);
    assert_string_equal(detail, "/nowhere does not exist");
    assert_int_equal(open_with(key), STATUS_BAD);
    assert_non_null(strstr(detail, "cannot use the client CA certificates"));
    assert_int_equal(chmod(key, 0644), 0);
    assert_int_equal(open_with(""), STATUS_PERMISSION);
    assert_non_null(strstr(detail, "chmod 600"));
    assert_int_equal(remove(key), 0);
    assert_int_equal(open_with(""), STATUS_MISSING);
    assert_int_equal(remove(cert), 0);
    assert_int_equal(open_with(""), STATUS_MISSING);
    assert_non_null(strstr(detail, "one.crt does not exist"));
}

TEST_ANEW(test_a_key_of_another_type_is_refused)
{
    const struct host_tls_paths paths = {cert, key, ""};
    EVP_PKEY *other = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    FILE *file = fopen(key, "w");
    struct host_tls *tls;

    assert_int_equal(PEM_write_PrivateKey(file, other, NULL, NULL, 0, NULL, NULL), 1);
    assert_int_equal(fclose(file), 0);
    EVP_PKEY_free(other);
    assert_int_equal(host_tls_open(&tls, &paths, detail), STATUS_BAD);
    assert_non_null(strstr(detail, "different key types"));
}

/* Between the two files of a new pair, and with a key that does not fit, the old one stays. */
TEST_ANEW(test_a_changed_pair_is_seen_once_it_is_whole)
{
    const struct host_tls_paths paths = {cert, key, ""};
    struct host_tls *tls;
    char other[SCRATCH_SIZE + 16];

    assert_int_equal(host_tls_open(&tls, &paths, detail), STATUS_OK);
    assert_false(host_tls_has_changed(tls));
    (void)snprintf(other, sizeof other, "%s/two.key", scratch);
    cert_make(scratch, "two");
    assert_int_equal(rename(other, key), 0);
    assert_false(host_tls_has_changed(tls)); /* perhaps more is coming */
    assert_true(host_tls_has_changed(tls));
    assert_int_equal(host_tls_reload(tls, detail), STATUS_BAD);
    assert_non_null(strstr(detail, "mismatch"));
    assert_false(host_tls_has_changed(tls)); /* once is enough */
    (void)snprintf(other, sizeof other, "%s/two.crt", scratch);
    assert_int_equal(rename(other, cert), 0);
    assert_false(host_tls_has_changed(tls));
    assert_true(host_tls_has_changed(tls));
    assert_int_equal(host_tls_reload(tls, detail), STATUS_OK);
    host_tls_close(tls);
}
