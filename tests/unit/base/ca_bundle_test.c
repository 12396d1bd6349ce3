/* ca_bundle_test.c: the file of CA certificates on different distributions. */
#include "ca_bundle.h"
#include "test.h"

static char variable[16];
static const char *existing;

static char *get_variable(const char *name)
{
    return strcmp(name, "SSL_CERT_FILE") == 0 ? variable : NULL;
}

static int check(const char *path, int mode)
{
    return mode == 0 && strcmp(path, existing) == 0 ? 0 : -1;
}

TEST(test_the_bundle_that_exists_is_found_unless_the_user_names_one)
{
    existing = "";
    assert_null(ca_bundle_find(get_variable, check));
    existing = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem";
    assert_string_equal(ca_bundle_find(get_variable, check), existing);
    existing = "/etc/ssl/ca-bundle.pem";
    assert_string_equal(ca_bundle_find(get_variable, check), existing);
    (void)snprintf(variable, sizeof variable, "/own.pem");
    assert_string_equal(ca_bundle_find(get_variable, check), "/own.pem");
}
