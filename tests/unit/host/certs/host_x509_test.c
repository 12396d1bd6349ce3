/* host_x509_test.c: the keys and certificates that OpenSSL makes, and the checks of a chain. */
#include "certs/host_x509.h"
#include "test.h"

static struct cert_facts facts;

static struct slice bytes_of(const struct buffer *buffer)
{
    return slice_of(buffer->data, buffer->size);
}

TEST(test_a_chain_is_accepted_only_whole_and_with_its_key)
{
    static const uint8_t digest[CERT_DIGEST_SIZE];
    static const char cut[] = "-----BEGIN CERTIFICATE-----\nMIIB\n";
    struct buffer chain = {.max = CERT_CHAIN_MAX}, key = {.max = CERT_KEY_MAX}, other = key;

    assert_true(host_x509_challenge("Shop.example", digest, &chain, &key));
    assert_true(HOST_X509.new_key(&other));
    assert_null(HOST_X509.inspect(bytes_of(&chain), bytes_of(&key), &facts));
    assert_int_equal(facts.name_count, 1);
    assert_string_equal(facts.names[0], "shop.example");
    assert_in_range(facts.not_after_ms - facts.not_before_ms, 172800000, 172802000);
    assert_non_null(
        strstr(HOST_X509.inspect(bytes_of(&chain), bytes_of(&other), &facts), "belong"));
    assert_non_null(strstr(HOST_X509.inspect(bytes_of(&chain), SLICE_NONE, &facts), "private key"));
    assert_true(buffer_append(&chain, cut, strlen(cut)));
    assert_non_null(strstr(HOST_X509.inspect(bytes_of(&chain), bytes_of(&key), &facts), "PEM"));
    buffer_close(&chain);
    buffer_close(&key);
    buffer_close(&other);
}
