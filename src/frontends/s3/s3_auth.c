/* s3_auth.c: finds the access key of a request, and checks its signature and its rights. Keys are
 * cached briefly, so that most requests need no read for them. */
#include <stdio.h>

#include "s3_impl.h"

static struct s3_key *auth_cached(const struct s3_request *request)
{
    struct s3_peer *peer = request->edge->states[LISTENER_S3];
    struct slice id = request->signature.key_id;

    return &peer->keys[hash_xxh64(0, id.data, id.size) % S3_KEYS_CACHED];
}

bool s3_key_covers(const struct s3_key *key, struct slice bucket)
{
    return !key->buckets[0] || bucket.size == 0 || edge_words_have(key->buckets, bucket);
}

/* A form signs only its policy. */
static bool auth_is_signed(struct s3_request *request)
{
    struct s3_signature *signature = &request->signature;
    char hex[2 * S3_SHA256_SIZE];

    if (signature->is_v2)
        return s3_v2_check(request, request->operation->flags & S3_FORM
                                        ? s3_get(&request->headers, "policy")
                                        : s3_slice(&request->signed_text));
    if (!(request->operation->flags & S3_FORM))
        return s3_signature_check(signature, "", signature->request, signature->signature);
    s3_sign(signature, s3_get(&request->headers, "policy"), hex);
    return signature->signature.size == sizeof hex &&
           sodium_memcmp(signature->signature.data, hex, sizeof hex) == 0;
}

static bool auth_verify(struct s3_request *request, struct s3_key *key)
{
    s3_signing_key(key, request->signature.scope);
    memcpy(request->signature.signing, key->signing, S3_SHA256_SIZE);
    request->access = *key;
    if (!auth_is_signed(request))
        return s3_fail(
            request, S3_SignatureDoesNotMatch,
            request->signature.is_v2 && request->operation->selector[0]
                ? "the signature is wrong; check the secret access key, or use Signature Version 4"
                : "the signature is wrong; check the secret access key");
    if (!s3_key_covers(key, request->bucket) || !s3_key_covers(key, request->source_bucket)) {
        request->signature.is_absent = true; /* the key may still do what anyone may */
        return s3_public_check(request, request->then);
    }
    if (key->is_read_only && request->operation->flags & S3_WRITES)
        return s3_fail(request, S3_AccessDenied, "this access key is read-only");
    return request->then(request);
}

/* Makes the request end when its stored key is deleted or replaced. */
static bool auth_verify_stored(struct s3_request *request, struct s3_key *key)
{
    request->transfer.access.id = request->signature.key_id;
    request->transfer.access.etag = key->etag;
    request->transfer.access.lease = key->lease;
    return auth_verify(request, key);
}

static bool auth_decode(struct slice stored, struct s3_key *key)
{
    json_auto_t *json = json_loadb((const char *)stored.data, stored.size, 0, NULL);
    const json_t *buckets = json_object_get(json, "buckets");
    const json_t *privileged = json_object_get(json, "privileged");
    struct writer out = writer_over(key->buckets, sizeof key->buckets - 1);
    const char *secret = "", *bucket = "";
    int is_read_only = 0;
    bool is_valid = json_unpack(json, "{s:s, s?s, s?b}", "secret_access_key", &secret, "bucket",
                                &bucket, "read_only", &is_read_only) == 0;

    (void)snprintf(key->secret, sizeof key->secret, "%s", secret);
    write_slice(&out, slice_text(bucket));
    for (size_t i = 1; i < json_array_size(buckets); i++) {
        write_u8(&out, ' ');
        write_slice(&out, edge_json_slice(json_array_get(buckets, i)));
    }
    key->buckets[out.size] = 0;
    key->is_read_only = is_read_only;
    key->is_privileged = json_is_true(privileged);
    key->may_erase = !json_is_false(privileged);
    return is_valid && !out.is_full;
}

static bool auth_unknown(struct s3_request *request)
{
    return s3_fail(request, S3_InvalidAccessKeyId, "there is no access key with this id");
}

static bool auth_key_read(struct flow *flow, const struct result *result)
{
    struct s3_request *request = (struct s3_request *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return s3_op_failed(request, result);
    if (result->value_count == 0 || result->values[0].is_tombstone ||
        !auth_decode(result->values[0].body, &request->access))
        return auth_unknown(request);
    request->access.etag = result->values[0].etag;
    *auth_cached(request) = request->access;
    return auth_verify_stored(request, auth_cached(request));
}

/* The access key of an application is derived from its token, and needs no read. */
static bool auth_app(struct s3_request *request, const struct token *token)
{
    const struct edge *edge = request->edge;
    struct s3_key *key = auth_cached(request);
    struct slice app = token_app(token);

    if (token->expires_ms != 0 && edge->wall_status != STATUS_OK)
        return s3_fail(request, S3_ServiceUnavailable,
                       "the peer cannot check the key's expiry until it has compared its clock");
    if (!token_is_live(token, edge->wall_ms) || !(token->scopes & TOKEN_READ))
        return auth_unknown(request);
    if (!s3_is(request->signature.key_id, key->id)) {
        *key = (struct s3_key){.is_read_only = !(token->scopes & TOKEN_WRITE)};
        app_s3_key(token, key->id, key->secret);
        memcpy(key->buckets, app.data, app.size);
    }
    edge_auth_bind(request->conn, token);
    return auth_verify(request, key);
}

bool s3_authenticate(struct s3_request *request, s3_stage *then)
{
    struct s3_key *cached = auth_cached(request);
    struct slice id = request->signature.key_id;
    const struct tokens *tokens = request->edge->config.tokens;
    const struct token *token = tokens ? tokens_find_id(tokens, app_s3_token(id)) : NULL;

    request->then = then;
    if (token_app(token).size > 0)
        return auth_app(request, token);
    if (id.size > S3_KEY_SIZE_MAX || field_plain_size(id) < id.size)
        return auth_unknown(request);
    if (s3_is(id, cached->id) && edge_lease_is_valid(request->edge, &cached->lease))
        return auth_verify_stored(request, cached);
    memcpy(request->access.id, id.data, id.size);
    request->access.lease = edge_lease_begin(request->edge);
    s3_run_op(request, auth_key_read, OP_GET, slice_text(S3_KEYS_NAMESPACE), id);
    request->transfer.flow.op.kv.is_fresh = true;
    return true;
}
