/* s3_signature_v2.c: AWS Signature Version 2, with which boto3 and s3cmd presign by default. It is
 * the HMAC-SHA1 of these lines, and does not cover the body:
 *
 *   method | Content-MD5 | Content-Type | Date or Expires | each x-amz-* header | resource */
#include <stdlib.h>

#include "s3_impl.h"

/* --- verifying */

static void v2_pad(SHA_CTX *state, const uint8_t key[SHA_CBLOCK], uint8_t mask)
{
    uint8_t pad[SHA_CBLOCK];

    for (size_t i = 0; i < sizeof pad; i++)
        pad[i] = key[i] ^ mask;
    (void)SHA1_Init(state);
    (void)SHA1_Update(state, pad, sizeof pad);
}

/* Returns whether `claimed` is the signature of the concatenated parts. */
static bool v2_matches(struct slice secret, const struct slice parts[3], struct slice claimed)
{
    uint8_t key[SHA_CBLOCK] = {0}, mac[SHA_DIGEST_LENGTH], given[SHA_DIGEST_LENGTH];
    SHA_CTX state;

    (void)SHA1_Init(&state);
    (void)SHA1_Update(&state, secret.data, secret.size);
    if (secret.size > sizeof key)
        (void)SHA1_Final(key, &state);
    else
        memcpy(key, secret.data, secret.size);
    v2_pad(&state, key, 0x36);
    for (size_t i = 0; i < 3; i++)
        (void)SHA1_Update(&state, parts[i].data, parts[i].size);
    (void)SHA1_Final(mac, &state);
    v2_pad(&state, key, 0x5c);
    (void)SHA1_Update(&state, mac, sizeof mac);
    (void)SHA1_Final(mac, &state);
    return s3_base64(claimed, given, sizeof given) == sizeof given &&
           sodium_memcmp(given, mac, sizeof mac) == 0;
}

/* Some clients sign the path of a bucket with a trailing slash, but send it without one. */
bool s3_v2_check(const struct s3_request *request, struct slice text)
{
    const struct s3_signature *signature = &request->signature;
    struct slice secret = slice_text(request->access.secret);
    size_t end = signature->bucket_end;

    return v2_matches(secret, (struct slice[3]){text}, signature->signature) ||
           (end > 0 && v2_matches(secret,
                                  (struct slice[]){slice_of(text.data, end), slice_text("/"),
                                                   slice_of(text.data + end, text.size - end)},
                                  signature->signature));
}

/* --- the signed text */

/* Values with the same name keep their order. */
static int v2_compare(const void *a, const void *b)
{
    const struct s3_pair *x = *(const struct s3_pair *const *)a;
    const struct s3_pair *y = *(const struct s3_pair *const *)b;
    int order = slice_compare(x->name, y->name);

    return order != 0 ? order : (x > y) - (x < y);
}

static size_t v2_sort(const struct s3_pairs *pairs, bool (*is_signed)(struct slice name),
                      const struct s3_pair *sorted[S3_PAIRS_MAX])
{
    size_t count = 0;

    array_each (const struct s3_pair, pair, pairs->items, pairs->count)
        if (is_signed(pair->name))
            sorted[count++] = pair;
    qsort(sorted, count, sizeof(const struct s3_pair *), v2_compare);
    return count;
}

static bool v2_signs_header(struct slice name)
{
    return slice_has_prefix(name, slice_text("x-amz-"));
}

static bool v2_signs_param(struct slice name)
{
    return (s3_is_selector(name) && !s3_is(name, "list-type")) ||
           slice_has_prefix(name, slice_text("response-"));
}

/* A header from the query may have line breaks, with which it could pass for several. */
static bool v2_put_headers(struct buffer *out, const struct s3_pairs *headers)
{
    const struct s3_pair *sorted[S3_PAIRS_MAX];
    size_t count = v2_sort(headers, v2_signs_header, sorted);

    for (size_t i = 0; i < count; i++) {
        bool is_repeated = i > 0 && slice_equal(sorted[i]->name, sorted[i - 1]->name);

        if (!field_is_token(sorted[i]->name) || !field_is_value(sorted[i]->value))
            return false;
        out->size -= is_repeated;
        s3_add(out, is_repeated ? SLICE_NONE : sorted[i]->name);
        s3_put(out, is_repeated ? "," : ":");
        s3_add(out, sorted[i]->value);
        s3_put(out, "\n");
    }
    return true;
}

static void v2_put_resource(struct s3_request *request, struct slice path)
{
    struct buffer *out = &request->signed_text;
    const struct s3_pair *sorted[S3_PAIRS_MAX];
    size_t count = v2_sort(&request->params, v2_signs_param, sorted);

    if (request->has_bucket_in_host) {
        s3_put(out, "/");
        s3_add(out, request->bucket);
    }
    s3_add(out, path);
    if (request->operation->target == TARGET_BUCKET && path.data[path.size - 1] != '/')
        request->signature.bucket_end = out->size;
    for (size_t i = 0; i < count; i++) {
        s3_put(out, i > 0 ? "&" : "?");
        s3_add(out, sorted[i]->name);
        s3_put(out, sorted[i]->value.size > 0 ? "=" : "");
        s3_add(out, sorted[i]->value);
    }
}

/* --- reading */

static bool v2_is_unexpired(struct s3_request *request, struct slice expires)
{
    uint64_t expires_s;

    if (!text_decimal(expires, &expires_s))
        return s3_fail(request, S3_AccessDenied, "Expires must be a time in seconds since 1970");
    return s3_knows_time(request) &&
           (request->edge->wall_ms / 1000 < expires_s ||
            s3_fail(request, S3_AccessDenied, "the presigned URL has expired"));
}

bool s3_v2_read(struct s3_request *request, struct slice method, struct slice path)
{
    const struct s3_pairs *headers = &request->headers, *params = &request->params;
    struct s3_signature *signature = &request->signature;
    struct slice value = s3_get(headers, "authorization");
    bool is_presigned = s3_split(&value, ' ').size == 0;
    const struct slice lines[] = {method, s3_get(headers, "content-md5"),
                                  s3_get(headers, "content-type"),
                                  is_presigned                     ? s3_get(params, "Expires")
                                  : s3_find(headers, "x-amz-date") ? SLICE_NONE
                                                                   : s3_get(headers, "date")};

    signature->key_id = is_presigned ? s3_get(params, "AWSAccessKeyId") : s3_split(&value, ':');
    signature->signature = is_presigned ? s3_get(params, "Signature") : value;
    if (signature->key_id.size == 0 || signature->signature.size == 0)
        return s3_fail(request, S3_InvalidArgument,
                       "the access key id or the signature is missing");
    if (is_presigned ? !v2_is_unexpired(request, lines[3]) : !s3_signature_time(request, false))
        return false;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        s3_add(&request->signed_text, lines[i]);
        s3_put(&request->signed_text, "\n");
    }
    if (!v2_put_headers(&request->signed_text, headers))
        return s3_fail(request, S3_InvalidArgument, "an x-amz-* parameter is not a valid header");
    v2_put_resource(request, path);
    return true;
}
