/* host_x509.c: ECDSA keys, certificate requests, and the checks of a certificate chain. */
#include "host_x509.h"

#include <ctype.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "catalog.h"
#include "os/host_secret.h"

#define ACME_IDENTIFIER_OID "1.3.6.1.5.5.7.1.31"
#define NO_EXPIRY "99991231235959Z" /* RFC 5280, 4.1.2.5 */

/* Returns a BIO that reads PEM. An empty password, here and below, keeps OpenSSL from prompting. */
static BIO *x509_reader(struct slice pem)
{
    return BIO_new_mem_buf(pem.size > 0 ? (const char *)pem.data : "", (int)pem.size);
}

static EVP_PKEY *x509_read_key(struct slice pem)
{
    BIO *in = x509_reader(pem);
    EVP_PKEY *key = in ? PEM_read_bio_PrivateKey(in, NULL, NULL, (char[]){""}) : NULL;

    BIO_free(in);
    ERR_clear_error();
    return key;
}

/* Moves what was written to a BIO into a buffer, and frees the BIO. */
static bool x509_take(BIO *out, bool is_written, struct buffer *into)
{
    char *data = NULL;
    long size = is_written ? BIO_get_mem_data(out, &data) : 0;
    bool is_taken = size > 0 && buffer_append(into, data, (size_t)size);

    BIO_free(out);
    return is_taken;
}

static bool x509_write_key(const EVP_PKEY *key, struct buffer *pem)
{
    BIO *out = BIO_new(BIO_s_secmem());

    return x509_take(
        out, key && out && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL), pem);
}

static bool x509_new_key(struct buffer *pem)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    bool is_written = x509_write_key(key, pem);

    EVP_PKEY_free(key);
    return is_written;
}

static bool x509_put_pair(const BIGNUM *first, const BIGNUM *second, uint8_t out[64])
{
    return first && second && BN_bn2binpad(first, out, 32) == 32 &&
           BN_bn2binpad(second, out + 32, 32) == 32;
}

static bool x509_public_key(struct slice pem, uint8_t x_and_y[64])
{
    EVP_PKEY *key = x509_read_key(pem);
    BIGNUM *x = NULL, *y = NULL;
    bool is_read = key && EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_X, &x) &&
                   EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_EC_PUB_Y, &y) &&
                   x509_put_pair(x, y, x_and_y);

    BN_free(x);
    BN_free(y);
    EVP_PKEY_free(key);
    return is_read;
}

static bool x509_sign(struct slice pem, struct slice message, uint8_t r_and_s[64])
{
    EVP_PKEY *key = x509_read_key(pem);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    ECDSA_SIG *signature = NULL;
    uint8_t der[80];
    const uint8_t *at = der;
    size_t size = sizeof der;
    bool is_signed;

    if (key && context && EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
        EVP_DigestSign(context, der, &size, message.data, message.size) == 1)
        signature = d2i_ECDSA_SIG(NULL, &at, (long)size);
    is_signed = signature &&
                x509_put_pair(ECDSA_SIG_get0_r(signature), ECDSA_SIG_get0_s(signature), r_and_s);
    ECDSA_SIG_free(signature);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    return is_signed;
}

/* Adds the extension that names a host. It is critical, because the subject is empty. */
static bool x509_add_name(STACK_OF(X509_EXTENSION) * *extensions, const char *name)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    GENERAL_NAME *entry = a2i_GENERAL_NAME(NULL, NULL, NULL, GEN_DNS, name, 0);
    bool is_listed = names && entry && sk_GENERAL_NAME_push(names, entry) > 0;
    bool is_added =
        is_listed && X509V3_add1_i2d(extensions, NID_subject_alt_name, names, 1, 0) == 1;

    if (!is_listed)
        GENERAL_NAME_free(entry);
    GENERAL_NAMES_free(names);
    return is_added;
}

static bool x509_request(struct slice pem, const char *name, struct buffer *der)
{
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    EVP_PKEY *key = x509_read_key(pem);
    X509_REQ *request = X509_REQ_new();
    BIO *out = BIO_new(BIO_s_mem());
    bool is_written =
        key && request && out && x509_add_name(&extensions, name) &&
        X509_REQ_add_extensions(request, extensions) && X509_REQ_set_pubkey(request, key) &&
        X509_REQ_sign(request, key, EVP_sha256()) > 0 && i2d_X509_REQ_bio(out, request);

    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
    return x509_take(out, is_written, der);
}

static X509_EXTENSION *x509_acme_identifier(const uint8_t digest[CERT_DIGEST_SIZE])
{
    uint8_t der[2 + CERT_DIGEST_SIZE] = {V_ASN1_OCTET_STRING, CERT_DIGEST_SIZE};
    ASN1_OBJECT *oid = OBJ_txt2obj(ACME_IDENTIFIER_OID, 1);
    ASN1_OCTET_STRING *value = ASN1_OCTET_STRING_new();
    X509_EXTENSION *extension = NULL;

    memcpy(der + 2, digest, CERT_DIGEST_SIZE);
    if (oid && value && ASN1_OCTET_STRING_set(value, der, sizeof der))
        extension = X509_EXTENSION_create_by_OBJ(NULL, oid, 1, value);
    ASN1_OCTET_STRING_free(value);
    ASN1_OBJECT_free(oid);
    return extension;
}

bool host_x509_challenge(const char *name, const uint8_t digest[CERT_DIGEST_SIZE],
                         struct buffer *chain, struct buffer *pem)
{
    STACK_OF(X509_EXTENSION) *names = NULL;
    X509_EXTENSION *identifier = x509_acme_identifier(digest);
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    BIO *out = BIO_new(BIO_s_mem());
    bool is_written = identifier && key && certificate && out && x509_add_name(&names, name) &&
                      X509_set_version(certificate, X509_VERSION_3) &&
                      ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) &&
                      X509_gmtime_adj(X509_getm_notBefore(certificate), -86400) &&
                      X509_gmtime_adj(X509_getm_notAfter(certificate), 86400) &&
                      X509_set_pubkey(certificate, key) &&
                      X509_add_ext(certificate, sk_X509_EXTENSION_value(names, 0), -1) &&
                      X509_add_ext(certificate, identifier, -1) &&
                      X509_sign(certificate, key, EVP_sha256()) > 0 &&
                      PEM_write_bio_X509(out, certificate) && x509_write_key(key, pem);

    sk_X509_EXTENSION_pop_free(names, X509_EXTENSION_free);
    X509_EXTENSION_free(identifier);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return x509_take(out, is_written, chain);
}

/* --- issuing */

static bool x509_extend(X509 *certificate, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509_EXTENSION *extension;
    bool is_added;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    is_added = extension && X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return is_added;
}

/* Strict verifiers, such as Python's, require all of these extensions. OpenSSL would write an empty
 * key identifier for a certificate that signs itself, or if the issuer has none. */
static bool x509_fill(X509 *certificate, X509 *issuer, const struct host_x509_order *order)
{
    ASN1_TIME *not_after = X509_getm_notAfter(certificate);
    uint64_t serial;

    host_random(&serial, sizeof serial);
    return X509_set_version(certificate, X509_VERSION_3) &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1 | 1) &&
           ASN1_TIME_set(X509_getm_notBefore(certificate), 0) &&
           (order->names ? !!ASN1_TIME_set(not_after, (time_t)(order->until_ms / 1000))
                         : ASN1_TIME_set_string_X509(not_after, NO_EXPIRY)) &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                      (const uint8_t *)order->subject, -1, -1, 0) &&
           X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
           x509_extend(certificate, issuer, NID_subject_key_identifier, "hash") &&
           (issuer == certificate || !X509_get0_subject_key_id(issuer) ||
            x509_extend(certificate, issuer, NID_authority_key_identifier, "keyid")) &&
           x509_extend(certificate, issuer, NID_basic_constraints,
                       order->names ? "critical,CA:FALSE" : "critical,CA:TRUE,pathlen:0") &&
           x509_extend(certificate, issuer, NID_key_usage,
                       order->names ? "critical,digitalSignature" : "critical,keyCertSign") &&
           (!order->names ||
            (x509_extend(certificate, issuer, NID_ext_key_usage, "serverAuth") &&
             x509_extend(certificate, issuer, NID_subject_alt_name, order->names)));
}

static X509 *x509_read(struct slice pem)
{
    BIO *in = x509_reader(pem);
    X509 *certificate = in ? PEM_read_bio_X509(in, NULL, NULL, (char[]){""}) : NULL;

    BIO_free(in);
    ERR_clear_error();
    return certificate;
}

/* Appends a certificate for `key`. */
static bool x509_certify(const struct host_x509_order *order, EVP_PKEY *key, struct buffer *chain)
{
    bool has_issuer = order->issuer.size > 0;
    BIO *out = BIO_new(BIO_s_mem());
    X509 *certificate = X509_new(), *issuer = has_issuer ? x509_read(order->issuer) : NULL;
    EVP_PKEY *signer = has_issuer ? x509_read_key(order->issuer_key) : NULL;
    bool is_written = out && certificate && key && (!has_issuer || (issuer && signer)) &&
                      X509_set_pubkey(certificate, key) &&
                      x509_fill(certificate, has_issuer ? issuer : certificate, order) &&
                      X509_sign(certificate, has_issuer ? signer : key, EVP_sha256()) > 0 &&
                      PEM_write_bio_X509(out, certificate);

    EVP_PKEY_free(signer);
    X509_free(issuer);
    X509_free(certificate);
    ERR_clear_error();
    return x509_take(out, is_written, chain);
}

bool host_x509_issue(const struct host_x509_order *order, struct buffer *chain, struct buffer *pem)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    bool is_written = x509_write_key(key, pem) && x509_certify(order, key, chain);

    EVP_PKEY_free(key);
    return is_written;
}

bool host_x509_repair(struct slice authority, struct slice pem, struct buffer *chain)
{
    X509 *old = x509_read(authority);
    EVP_PKEY *key = x509_read_key(pem);
    char name[64] = "";
    bool is_repaired =
        old && X509_self_signed(old, 0) == 1 &&
        X509_NAME_entry_count(X509_get_subject_name(old)) == 1 &&
        X509_NAME_get_text_by_NID(X509_get_subject_name(old), NID_commonName, name, sizeof name) >
            0 &&
        slice_has_prefix(slice_text(name), slice_text(HOST_X509_AUTHORITY)) &&
        strcmp((const char *)ASN1_STRING_get0_data(X509_get0_notAfter(old)), NO_EXPIRY) != 0 &&
        x509_certify(&(struct host_x509_order){.subject = name}, key, chain);

    EVP_PKEY_free(key);
    X509_free(old);
    return is_repaired;
}

/* --- inspecting */

static uint64_t x509_time_ms(const ASN1_TIME *time)
{
    struct tm parts;
    time_t seconds = ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;

    return seconds > 0 ? (uint64_t)seconds * 1000 : 0;
}

/* Copies a DNS name or a wildcard in lower case. False: it is neither. */
static bool x509_copy_name(const ASN1_IA5STRING *text, char name[CERT_NAME_MAX + 1])
{
    const uint8_t *data = ASN1_STRING_get0_data(text);
    size_t size = (size_t)ASN1_STRING_length(text);

    for (size_t i = 0; i < size && size <= CERT_NAME_MAX; i++) {
        if (!isalnum(data[i]) && !(data[i] && strchr("-._", data[i])) &&
            !(i == 0 && size > 2 && data[0] == '*' && data[1] == '.'))
            return false;
        name[i] = (char)tolower(data[i]);
        name[i + 1] = 0;
    }
    return size > 0 && size <= CERT_NAME_MAX && data[0] != '.' && data[size - 1] != '.';
}

/* Copies the two fields that identify a certificate in RFC 9773. */
static void x509_identify(X509 *leaf, struct cert_facts *facts)
{
    const ASN1_OCTET_STRING *key = X509_get0_authority_key_id(leaf);
    size_t key_size = key ? (size_t)ASN1_STRING_length(key) : 0;
    uint8_t *der = NULL;
    int size = i2d_ASN1_INTEGER(X509_get0_serialNumber(leaf), &der) - 2; /* a tag and a length */

    facts->issuer_key_size = key_size <= sizeof facts->issuer_key ? key_size : 0;
    if (facts->issuer_key_size > 0)
        memcpy(facts->issuer_key, ASN1_STRING_get0_data(key), key_size);
    facts->serial_size = size > 0 && size <= (int)sizeof facts->serial ? (size_t)size : 0;
    if (facts->serial_size > 0)
        memcpy(facts->serial, der + 2, facts->serial_size);
    OPENSSL_free(der);
}

static const char *x509_describe(X509 *leaf, struct cert_facts *facts)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);
    const X509_NAME *issuer = X509_get_issuer_name(leaf);
    const char *error = NULL;

    facts->not_before_ms = x509_time_ms(X509_get0_notBefore(leaf));
    facts->not_after_ms = x509_time_ms(X509_get0_notAfter(leaf));
    if (X509_NAME_get_text_by_NID(issuer, NID_commonName, facts->issuer, sizeof facts->issuer) < 0)
        facts->issuer[0] = 0;
    x509_identify(leaf, facts);
    facts->is_authority = X509_check_ca(leaf) == 1;
    facts->name_count = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && !error; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_DNS && facts->name_count == CERT_NAMES_MAX)
            error = "the certificate has more than 100 names";
        else if (name->type == GEN_DNS &&
                 !x509_copy_name(name->d.dNSName, facts->names[facts->name_count++]))
            error = "the certificate has a name that is not a DNS name";
    }
    GENERAL_NAMES_free(names);
    return error || facts->name_count > 0 || facts->is_authority
               ? error
               : "the certificate has no DNS name in subjectAltName";
}

/* Reads the certificates that follow the first. Returns NULL, or what is wrong with the chain. */
static const char *x509_check_chain(BIO *in, X509 *leaf)
{
    bool is_alone = true, has_issuer = false;
    X509 *next;

    for (; leaf && (next = PEM_read_bio_X509(in, NULL, NULL, (char[]){""})); is_alone = false) {
        has_issuer |= X509_NAME_cmp(X509_get_issuer_name(leaf), X509_get_subject_name(next)) == 0;
        X509_free(next);
    }
    if (!leaf || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return "the chain is not a list of certificates in PEM";
    return is_alone || has_issuer ? NULL
                                  : "no other certificate of the chain has issued the first one";
}

/* Returns whether the proxy can sign a handshake with the key. */
static bool x509_is_for_tls(const EVP_PKEY *key)
{
    char curve[32];

    if (!EVP_PKEY_is_a(key, "EC"))
        return EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "ED25519");
    return EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL) &&
           (strcmp(curve, "prime256v1") == 0 || strcmp(curve, "secp384r1") == 0 ||
            strcmp(curve, "secp521r1") == 0);
}

static const char *x509_check_key(const X509 *leaf, const EVP_PKEY *key)
{
    if (!key)
        return "the key is not a private key in PEM, or it is protected by a password";
    if (X509_check_private_key(leaf, key) != 1)
        return "the key does not belong to the first certificate of the chain";
    if (!x509_is_for_tls(key))
        return "TLS cannot use this key; use RSA, or ECDSA with P-256, P-384 or P-521";
    return EVP_PKEY_get_security_bits(key) < 112 ? "the key is too weak; RSA needs 2,048 bits"
                                                 : NULL;
}

static const char *x509_inspect(struct slice chain, struct slice pem, struct cert_facts *facts)
{
    BIO *in = x509_reader(chain);
    EVP_PKEY *key = x509_read_key(pem);
    X509 *leaf = in ? PEM_read_bio_X509(in, NULL, NULL, (char[]){""}) : NULL;
    const char *chain_error = x509_check_chain(in, leaf);
    const char *error = leaf ? x509_check_key(leaf, key) : NULL;

    if (!error)
        error = chain_error ? chain_error : x509_describe(leaf, facts);
    EVP_PKEY_free(key);
    X509_free(leaf);
    BIO_free(in);
    ERR_clear_error();
    return error;
}

const struct certs_crypto HOST_X509 = {host_random, x509_new_key, x509_public_key,
                                       x509_sign,   x509_request, x509_inspect};
