/* cli_s3_sign.c: signs a request with AWS Signature Version 4. libcurl's own signer is not used,
 * because it cannot sign every key: 8.14 refuses paths with dot segments, and signs %2B in a query
 * as a space. */
#include "digest.h"
#include "cli_s3.h"

#include <sodium.h>
#include <stdlib.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define HASH_SIZE crypto_hash_sha256_BYTES
#define HEX_SIZE (2 * HASH_SIZE + 1)
#define MD5_TEXT_SIZE sodium_base64_ENCODED_LEN(MD5_DIGEST_LENGTH, sodium_base64_VARIANT_ORIGINAL)

/* A header that is signed, unless its value is NULL. */
struct signed_header {
    const char *name, *value;
};
#define SIGNED_COUNT 5

static char *sign_sha256(struct slice bytes, char hex[HEX_SIZE])
{
    uint8_t hash[HASH_SIZE];

    crypto_hash_sha256(hash, bytes.data, bytes.size);
    return sodium_bin2hex(hex, HEX_SIZE, hash, sizeof(hash));
}

static char *sign_md5(struct slice bytes, char text[MD5_TEXT_SIZE])
{
    uint8_t digest[MD5_DIGEST_LENGTH];
    MD5_CTX md5;

    (void)MD5_Init(&md5);
    if (bytes.size > 0)
        (void)MD5_Update(&md5, bytes.data, bytes.size);
    (void)MD5_Final(digest, &md5);
    return sodium_bin2base64(text, MD5_TEXT_SIZE, digest, sizeof(digest),
                             sodium_base64_VARIANT_ORIGINAL);
}

/* `mac` may be the memory of `key`. */
static struct slice sign_hmac(struct slice key, struct slice text, uint8_t mac[HASH_SIZE])
{
    crypto_auth_hmacsha256_state state;

    crypto_auth_hmacsha256_init(&state, key.data, key.size);
    crypto_auth_hmacsha256_update(&state, text.data, text.size);
    crypto_auth_hmacsha256_final(&state, mac);
    return slice_of(mac, HASH_SIZE);
}

/* Derives the signing key from the parts of `scope`, and signs `text` with it. */
static bool sign_text(const char *secret, const char *scope, const char *text, char hex[HEX_SIZE])
{
    uint8_t mac[HASH_SIZE];
    struct slice key;
    char *first;

    if (asprintf(&first, "AWS4%s", secret) < 0)
        return false;
    key = slice_text(first);
    for (size_t size; *scope; scope += size + (scope[size] == '/')) {
        size = strcspn(scope, "/");
        key = sign_hmac(key, slice_of(scope, size), mac);
    }
    (void)sign_hmac(key, slice_text(text), mac);
    sodium_bin2hex(hex, HEX_SIZE, mac, sizeof(mac));
    free(first);
    return true;
}

/* Writes the names of the signed headers, and the hash of the canonical request. */
static bool sign_canonical(const struct cli_s3_signing *request,
                           const struct signed_header headers[SIGNED_COUNT], const char *payload,
                           char names[100], char hex[HEX_SIZE])
{
    struct writer list = writer_over(names, 99);
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    bool is_written;

    if (!out)
        return false;
    fprintf(out, "%s\n%s\n%s\n", request->method, request->path, request->query);
    for (unsigned i = 0; i < SIGNED_COUNT; i++) {
        if (!headers[i].value)
            continue;
        fprintf(out, "%s:%s\n", headers[i].name, headers[i].value);
        write_slice(&list, slice_text(list.size > 0 ? ";" : ""));
        write_slice(&list, slice_text(headers[i].name));
    }
    names[list.size] = 0;
    fprintf(out, "\n%s\n%s", names, payload);
    is_written = fclose(out) == 0;
    if (is_written)
        (void)sign_sha256(slice_of(text, size), hex);
    free(text);
    return is_written;
}

static bool sign_append(struct curl_slist **list, const char *name, const char *value)
{
    struct curl_slist *longer;
    char *line;

    if (!value)
        return true;
    if (asprintf(&line, "%s: %s", name, value) < 0)
        return false;
    longer = curl_slist_append(*list, line);
    free(line);
    *list = longer ? longer : *list;
    return longer;
}

struct curl_slist *cli_s3_sign(const struct cli_s3_signing *request)
{
    char payload[HEX_SIZE], md5[MD5_TEXT_SIZE], date[20], hex[HEX_SIZE];
    char names[100], scope[100], text[600];
    /* In alphabetical order. A bucket with Object Lock refuses an upload without a checksum, and
     * Content-MD5 is the one that every server knows. */
    const struct signed_header headers[SIGNED_COUNT] = {
        {"content-md5", strcmp(request->method, "PUT") == 0 ? sign_md5(request->body, md5) : NULL},
        {"host", request->host},
        {"x-amz-content-sha256", sign_sha256(request->body, payload)},
        {"x-amz-date", date},
        {"x-amz-security-token", request->token}};
    struct curl_slist *list = NULL;
    struct tm utc;
    bool is_good;

    strftime(date, sizeof(date), "%Y%m%dT%H%M%SZ", gmtime_r(&request->time, &utc));
    snprintf(scope, sizeof(scope), "%.8s/%.64s/s3/aws4_request", date, request->region);
    if (!sign_canonical(request, headers, payload, names, hex))
        return NULL;
    snprintf(text, sizeof(text), ALGORITHM "\n%s\n%s\n%s", date, scope, hex);
    if (!sign_text(request->secret, scope, text, hex))
        return NULL;
    snprintf(text, sizeof(text), ALGORITHM " Credential=%.256s/%s, SignedHeaders=%s, Signature=%s",
             request->key_id, scope, names, hex);
    is_good = sign_append(&list, "Authorization", text) &&
              sign_append(&list, "Content-Type", "application/octet-stream");
    for (unsigned i = 0; is_good && i < SIGNED_COUNT; i++)
        is_good = sign_append(&list, headers[i].name, headers[i].value);
    if (is_good)
        return list;
    curl_slist_free_all(list);
    return NULL;
}
