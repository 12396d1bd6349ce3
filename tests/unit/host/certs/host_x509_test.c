/* host_x509_test.c: the keys and certificates that OpenSSL makes, and the checks of a chain. */
#include "certs/host_x509.h"
#include "test.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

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

/* RFC 9773 keeps the zero byte that DER puts before a serial number whose first bit is set. */
TEST(test_a_certificate_is_identified_by_its_issuer_key_and_serial_number)
{
    static const uint8_t digest[CERT_DIGEST_SIZE];
    struct buffer chain = {.max = CERT_CHAIN_MAX}, key = {.max = CERT_KEY_MAX};
    AUTHORITY_KEYID *id = AUTHORITY_KEYID_new();
    BIO *pem = BIO_new(BIO_s_mem());
    EVP_PKEY *signer = EVP_EC_gen("P-256");
    X509 *leaf;
    char *text;
    long size;

    assert_true(host_x509_challenge("a.test", digest, &chain, &key));
    assert_true(BIO_write(pem, chain.data, (int)chain.size) > 0);
    leaf = PEM_read_bio_X509(pem, NULL, NULL, NULL);
    id->keyid = ASN1_OCTET_STRING_new();
    assert_true(ASN1_OCTET_STRING_set(id->keyid, (const uint8_t *)"ca", 2) &&
                X509_add1_ext_i2d(leaf, NID_authority_key_identifier, id, 0, 0) &&
                ASN1_INTEGER_set_uint64(X509_get_serialNumber(leaf), 0x87654321) &&
                X509_sign(leaf, signer, EVP_sha256()) && PEM_write_bio_X509(pem, leaf));
    size = BIO_get_mem_data(pem, &text);
    assert_null(HOST_X509.inspect(slice_of(text, (size_t)size), bytes_of(&key), &facts));
    assert_true(slice_equal(slice_of(facts.issuer_key, facts.issuer_key_size), slice_text("ca")));
    assert_true(
        slice_equal(slice_of(facts.serial, facts.serial_size), slice_of("\0\x87\x65\x43\x21", 5)));
    X509_free(leaf);
    EVP_PKEY_free(signer);
    BIO_free(pem);
    AUTHORITY_KEYID_free(id);
    buffer_close(&chain);
    buffer_close(&key);
}
