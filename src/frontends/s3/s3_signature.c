/* s3_signature.c: AWS Signature Version 4, in the Authorization header or in a presigned URL. */
#include <stdio.h>
#include <stdlib.h>

#include "s3_impl.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
#define SKEW_MS (15u * 60000u)
#define EXPIRES_MAX_S 604800u
#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

/* --- signing */

static void signature_hmac(uint8_t out[S3_SHA256_SIZE], struct slice key, struct slice text)
{
    crypto_auth_hmacsha256_state state;

    crypto_auth_hmacsha256_init(&state, key.data, key.size);
    crypto_auth_hmacsha256_update(&state, text.data, text.size);
    crypto_auth_hmacsha256_final(&state, out);
}

void s3_signing_key(struct s3_key *key, struct slice scope)
{
    char secret[4 + sizeof key->secret];

    if (s3_is(scope, key->scope))
        return;
    edge_text_copy(key->scope, sizeof key->scope, scope);
    (void)snprintf(secret, sizeof secret, "AWS4%s", key->secret);
    signature_hmac(key->signing, slice_text(secret), s3_split(&scope, '/'));
    while (scope.size > 0)
        signature_hmac(key->signing, slice_of(key->signing, S3_SHA256_SIZE), s3_split(&scope, '/'));
}

void s3_sign(const struct s3_signature *signature, struct slice text, char hex[2 * S3_SHA256_SIZE])
{
    uint8_t mac[S3_SHA256_SIZE];

    signature_hmac(mac, slice_of(signature->signing, S3_SHA256_SIZE), text);
    field_put_hex(mac, sizeof mac, hex);
}

bool s3_signature_check(struct s3_signature *signature, const char *kind,
                        const uint8_t hash[S3_SHA256_SIZE], struct slice claimed)
{
    char text[512], hex[2 * S3_SHA256_SIZE];
    bool is_request = kind[0] == 0;
    int size;

    field_put_hex(hash, S3_SHA256_SIZE, hex);
    size =
        snprintf(text, sizeof text, ALGORITHM "%s\n%s\n%.*s\n%.*s%s%s%.*s", kind, signature->time,
                 (int)signature->scope.size, (const char *)signature->scope.data,
                 is_request ? 0 : (int)sizeof hex, signature->previous, is_request ? "" : "\n",
                 strcmp(kind, "-PAYLOAD") == 0 ? EMPTY_SHA256 "\n" : "", (int)sizeof hex, hex);
    s3_sign(signature, slice_of(text, (size_t)size), signature->previous);
    return claimed.size == sizeof hex &&
           sodium_memcmp(claimed.data, signature->previous, sizeof hex) == 0;
}

/* --- the canonical request */

static int canonical_compare(const void *a, const void *b)
{
    const struct s3_pair *x = a, *y = b;
    int order = slice_compare(x->name, y->name);

    return order != 0 ? order : slice_compare(x->value, y->value);
}

static struct slice canonical_encode(struct buffer *text, struct slice decoded)
{
    size_t start = text->size;

    s3_put_encoded(text, decoded, "");
    return slice_of(text->data + start, text->size - start);
}

static void canonical_query(struct buffer *out, const struct s3_pairs *params)
{
    SCRATCH struct s3_pair sorted[S3_PAIRS_MAX];
    buffer_auto text = {0};
    size_t count = 0, size = 1;

    for (uint32_t i = 0; i < params->count; i++)
        size += 3 * (params->items[i].name.size + params->items[i].value.size);
    buffer_init(&text, size);
    if (!buffer_reserve(&text, size))
        ensure_unreachable();
    for (uint32_t i = 0; i < params->count; i++) {
        if (s3_is(params->items[i].name, "X-Amz-Signature"))
            continue;
        sorted[count].name = canonical_encode(&text, params->items[i].name);
        sorted[count++].value = canonical_encode(&text, params->items[i].value);
    }
    qsort(sorted, count, sizeof *sorted, canonical_compare);
    for (size_t i = 0; i < count; i++) {
        s3_put(out, i > 0 ? "&" : "");
        s3_add(out, sorted[i].name);
        s3_put(out, "=");
        s3_add(out, sorted[i].value);
    }
}

/* Writes the values of a header, joined by commas and with single spaces. */
static void canonical_header(struct buffer *out, const struct s3_pairs *headers, struct slice name)
{
    const char *separator = "";

    s3_add(out, name);
    s3_put(out, ":");
    for (uint32_t i = 0; i < headers->count; i++) {
        struct slice value = headers->items[i].value;

        if (!slice_equal(headers->items[i].name, name))
            continue;
        s3_put(out, separator);
        separator = ",";
        for (size_t k = 0; k < value.size; k++) {
            if (value.data[k] > ' ')
                s3_add(out, slice_of(value.data + k, 1));
            else if (value.data[k - 1] > ' ')
                s3_put(out, " ");
        }
    }
    s3_put(out, "\n");
}

/* Clients sign the path with all reserved characters encoded, but may send some of them plainly. */
static void canonical_hash(struct s3_request *request, const struct slice target[2],
                           struct slice names, struct slice payload)
{
    struct buffer *out = &request->response;

    s3_add(out, target[0]);
    s3_put(out, "\n");
    s3_put_encoded(out, target[1], "/%");
    s3_put(out, "\n");
    canonical_query(out, &request->params);
    s3_put(out, "\n");
    for (struct slice rest = names; rest.size > 0;)
        canonical_header(out, &request->headers, s3_split(&rest, ';'));
    s3_put(out, "\n");
    s3_add(out, names);
    s3_put(out, "\n");
    s3_add(out, payload);
    crypto_hash_sha256(request->signature.request, out->data, out->size);
    out->size = 0;
}

/* --- reading */

bool s3_credential_read(struct s3_signature *signature, struct slice credential)
{
    signature->key_id = s3_split(&credential, '/');
    signature->scope = credential;
    if (!slice_equal(s3_split(&credential, '/'), slice_of(signature->time, 8)))
        return false;
    (void)s3_split(&credential, '/'); /* any region will do */
    return s3_is(credential, "s3/aws4_request") && signature->key_id.size > 0 &&
           signature->scope.size < sizeof(((struct s3_key *)0)->scope) &&
           field_plain_size(signature->scope) == signature->scope.size;
}

/* The names must be in ascending order, and include the host and all x-amz-* headers. */
static bool signature_covers_headers(const struct s3_pairs *headers, struct slice names)
{
    struct slice previous = SLICE_NONE;
    uint32_t needed = 0, covered = 0;

    for (struct slice rest = names; rest.size > 0;) {
        struct slice name = s3_split(&rest, ';');

        if (slice_compare(previous, name) >= 0)
            return false;
        previous = name;
        needed = 0;
        for (uint32_t i = 0; i < headers->count; i++) {
            struct slice header = headers->items[i].name;
            bool is_needed =
                s3_is(header, "host") || (slice_has_prefix(header, slice_text("x-amz-")) &&
                                          !s3_is(header, "x-amz-content-sha256"));

            needed += is_needed;
            covered += is_needed && slice_equal(header, name);
        }
    }
    return covered > 0 && covered == needed;
}

/* Returns the value of one `Name=value` of the Authorization header. */
static struct slice signature_part(struct slice parts, const char *name)
{
    while (parts.size > 0) {
        struct slice value = s3_trim(s3_split(&parts, ','));

        if (s3_is(s3_split(&value, '='), name))
            return value;
    }
    return slice_text("");
}

bool s3_knows_time(struct s3_request *request)
{
    return request->edge->wall_status == STATUS_OK ||
           s3_fail(request, S3_ServiceUnavailable,
                   "the peer has not compared its clock with other peers yet");
}

bool s3_signature_time(struct s3_request *request, bool is_presigned)
{
    struct slice text = is_presigned ? s3_get(&request->params, "X-Amz-Date")
                                     : s3_get(&request->headers, "x-amz-date");
    uint64_t now_ms = request->edge->wall_ms, signed_ms, expires_s;
    char iso[24];

    if (!date_read_utc(text, &signed_ms) &&
        (is_presigned ||
         !s3_date(text.size > 0 ? text : s3_get(&request->headers, "date"), now_ms, &signed_ms)))
        return s3_fail(request, S3_AccessDenied, "the request needs a valid x-amz-date or Date");
    date_rfc3339(signed_ms, iso);
    (void)snprintf(request->signature.time, sizeof request->signature.time,
                   "%.4s%.2s%.2sT%.2s%.2s%.2sZ", iso, iso + 5, iso + 8, iso + 11, iso + 14,
                   iso + 17);
    if (is_presigned && !s3_knows_time(request))
        return false;
    if (signed_ms > now_ms + SKEW_MS || (!is_presigned && signed_ms + SKEW_MS < now_ms))
        return s3_fail(request, S3_RequestTimeTooSkewed,
                       "the clocks of the client and the peer differ by more than 15 minutes");
    if (!is_presigned)
        return true;
    if (!text_decimal(s3_get(&request->params, "X-Amz-Expires"), &expires_s) ||
        expires_s > EXPIRES_MAX_S)
        return s3_fail(request, S3_AuthorizationQueryParametersError,
                       "X-Amz-Expires must be from 0 to 604800 seconds");
    return now_ms < signed_ms + 1000 * expires_s ||
           s3_fail(request, S3_AccessDenied, "the presigned URL has expired");
}

bool s3_signature_read(struct s3_request *request, struct slice method, struct slice path)
{
    const struct s3_pairs *params = &request->params;
    struct slice parts = s3_get(&request->headers, "authorization");
    bool is_presigned = parts.size == 0;
    struct slice algorithm =
        is_presigned ? s3_get(params, "X-Amz-Algorithm") : s3_split(&parts, ' ');
    struct slice names = is_presigned ? s3_get(params, "X-Amz-SignedHeaders")
                                      : signature_part(parts, "SignedHeaders");
    struct slice payload = s3_get(&request->headers, "x-amz-content-sha256");

    if (algorithm.size == 0)
        return request->signature.is_absent = true;
    if (!s3_is(algorithm, ALGORITHM))
        return s3_refuse(request, "signature algorithm", algorithm);
    if (!s3_signature_time(request, is_presigned))
        return false;
    request->signature.signature =
        is_presigned ? s3_get(params, "X-Amz-Signature") : signature_part(parts, "Signature");
    if (!s3_credential_read(&request->signature, is_presigned
                                                     ? s3_get(params, "X-Amz-Credential")
                                                     : signature_part(parts, "Credential")))
        return s3_fail(request,
                       is_presigned ? S3_AuthorizationQueryParametersError
                                    : S3_AuthorizationHeaderMalformed,
                       "the credential must be ID/DATE/REGION/s3/aws4_request");
    if (!signature_covers_headers(&request->headers, names))
        return s3_fail(request, S3_AccessDenied,
                       "the signature must cover Host and all x-amz-* headers, in ascending order");
    if (payload.size == 0 && !is_presigned && (request->method & (EDGE_PUT | EDGE_POST)))
        return s3_fail(request, S3_InvalidRequest, "the header x-amz-content-sha256 is missing");
    if (payload.size == 0)
        payload = slice_text(is_presigned ? "UNSIGNED-PAYLOAD" : EMPTY_SHA256);
    canonical_hash(request, (struct slice[]){method, path}, names, payload);
    return true;
}
