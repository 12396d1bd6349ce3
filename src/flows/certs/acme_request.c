/* acme_request.c: one request to the authority: its nonce, its signature (RFC 8555 section 6,
 * RFC 7515) and the errors that all requests share. */
#include <stdlib.h>

#include "certs_impl.h"
#include "ensure.h"
#include "date.h"

#define NONCE_RETRIES 30u /* rejecting a nonce is cheap, and a test authority may do it often */
#define RETRY_AFTER_MAX_MS (UINT64_C(8) * 86400000) /* rate limits last up to a week */
#define PAUSE_MS 2000u /* between two names, while the authority fails for all of them */
#define PAUSE_MAX_MS 3600000u
#define ERROR_PREFIX "urn:ietf:params:acme:error:"

static acme_step request_send;

/* --- signatures */

/* Returns a JSON string as it is, and anything else in its canonical form; in base64url, or its
 * SHA-256 if `is_digest`. */
static json_t *request_encode(const json_t *value, bool is_digest)
{
    char *text = json_is_string(value) ? NULL : json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    struct slice bytes = slice_text(text ? text : value ? json_string_value(value) : "");
    uint8_t digest[CERT_DIGEST_SIZE];
    json_t *encoded;

    if (is_digest && crypto_hash_sha256(digest, bytes.data, bytes.size) == 0)
        bytes = slice_of(digest, sizeof digest);
    encoded = certs_base64(bytes);
    free(text);
    return encoded;
}

json_t *acme_digest(const json_t *value)
{
    return request_encode(value, true);
}

json_t *acme_jwk(const struct certs *certs, struct slice key)
{
    uint8_t point[64];

    if (!certs->config.crypto.public_key(key, point))
        return NULL;
    return json_pack("{s:s, s:s, s:o, s:o}", "crv", "P-256", "kty", "EC", "x",
                     certs_base64(slice_of(point, 32)), "y",
                     certs_base64(slice_of(point + 32, 32)));
}

/* Returns a JWS without its signature, and sets `input` to the text that must be signed. It takes
 * over the header. */
static json_t *request_jws(json_t *header, const json_t *payload, json_t **input)
{
    json_t *jws = json_pack("{s:o, s:o}", "protected", request_encode(header, false), "payload",
                            request_encode(payload, false));

    *input = json_sprintf("%s.%s", cert_text(jws, "protected"), cert_text(jws, "payload"));
    ensure(*input);
    json_decref(header);
    return jws;
}

json_t *acme_binding(const struct certs *certs, const json_t *jwk, const char *url)
{
    uint8_t mac[crypto_auth_hmacsha256_BYTES];
    crypto_auth_hmacsha256_state state;
    json_t *input, *jws = NULL;
    struct buffer key;

    if (certs_unbase64(certs->config.eab_key, &key) && key.size > 0) {
        jws = request_jws(
            json_pack("{s:s, s:s, s:s}", "alg", "HS256", "kid", certs->config.eab_id, "url", url),
            jwk, &input);
        (void)crypto_auth_hmacsha256_init(&state, key.data, key.size);
        (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)json_string_value(input),
                                            json_string_length(input));
        (void)crypto_auth_hmacsha256_final(&state, mac);
        cert_set(jws, "signature", certs_base64(slice_of(mac, sizeof mac)));
        json_decref(input);
    }
    certs_wipe(&key);
    return jws;
}

/* Writes the signed request to acme->bytes. */
static bool request_sign(struct acme *acme, struct slice key)
{
    const struct certs *certs = acme->base.certs;
    json_t *header = json_pack("{s:s, s:s%, s:O}", "alg", "ES256", "nonce", acme->nonce.data,
                               acme->nonce.size, "url", acme->url);
    uint8_t signature[64];
    json_auto_t *input = NULL, *jws = NULL;
    char *text = NULL;
    bool is_signed;

    if (json_equal(acme->url, json_object_get(acme->directory, "newAccount")))
        cert_set(header, "jwk", acme_jwk(certs, key));
    else
        cert_set(header, "kid", json_string(cert_text(acme->account, "url")));
    jws = request_jws(header, acme->payload, &input);
    if (certs->config.crypto.sign(key, slice_text(json_string_value(input)), signature)) {
        cert_set(jws, "signature", certs_base64(slice_of(signature, sizeof signature)));
        text = json_dumps(jws, JSON_COMPACT);
    }
    acme->bytes.size = 0;
    is_signed = text && buffer_append(&acme->bytes, text, strlen(text));
    free(text);
    return is_signed;
}

/* --- sending */

static struct acme_action request_http(struct acme *acme, const char *url, struct slice body,
                                       acme_step *then)
{
    if (strncmp(url, "https://", 8) != 0)
        return acme_fail(acme, ACME_REFUSED, "the authority has sent no https URL: \"%.100s\"",
                         url);
    acme->then = then;
    return (struct acme_action){.kind = ACME_HTTP, .url = url, .body = body};
}

static struct acme_action request_got_nonce(struct acme *acme)
{
    return acme->nonce.size > 0 ? acme_hold(acme, request_send)
                                : acme_fail(acme, ACME_TRANSIENT, "the authority sends no nonce");
}

static struct acme_action request_send(struct acme *acme)
{
    struct buffer key;
    bool is_signed;

    if (acme->nonce.size == 0)
        return request_http(acme, cert_text(acme->directory, "newNonce"), SLICE_NONE,
                            request_got_nonce);
    is_signed = certs_open(acme->base.certs, cert_text(acme->account, "key"), &key) &&
                request_sign(acme, buffer_slice(&key));
    certs_wipe(&key);
    acme->nonce.size = 0;
    if (!is_signed)
        return acme_fail(acme, ACME_TRANSIENT, "cannot sign with the key of the ACME account");
    return request_http(acme, json_string_value(acme->url), buffer_slice(&acme->bytes),
                        acme->on_reply);
}

struct acme_action acme_get(struct acme *acme, const char *url, acme_step *then)
{
    return request_http(acme, url, SLICE_NONE, then);
}

struct acme_action acme_post(struct acme *acme, const char *url, json_t *payload, acme_step *then)
{
    json_t *copy = json_string(url);

    ensure(copy);
    json_decref(acme->url);
    json_decref(acme->payload);
    acme->url = copy;
    acme->payload = payload;
    acme->on_reply = then;
    acme->nonce_retries = 0;
    return acme_hold(acme, request_send);
}

/* --- responses */

static uint64_t request_retry_after(struct slice text, uint64_t wall_ms)
{
    uint64_t ms = 0;

    if (date_read(text, wall_ms, &ms))
        ms = ms > wall_ms ? ms - wall_ms : 0;
    else
        for (size_t i = 0;
             i < text.size && text.data[i] >= '0' && text.data[i] <= '9' && ms < RETRY_AFTER_MAX_MS;
             i++)
            ms = ms * 10 + (uint64_t)(text.data[i] - '0') * 1000;
    return ms < RETRY_AFTER_MAX_MS ? ms : RETRY_AFTER_MAX_MS;
}

static void request_keep(struct acme *acme, const struct acme_response *response)
{
    json_decref(acme->reply);
    json_decref(acme->location);
    acme->body.size = acme->nonce.size = 0;
    if (!buffer_append(&acme->body, response->body.data, response->body.size) ||
        !buffer_append(&acme->nonce, response->nonce.data, response->nonce.size))
        acme->body.size = 0;
    acme->reply = acme->body.size > 0
                      ? json_loadb((const char *)acme->body.data, acme->body.size, 0, NULL)
                      : NULL;
    acme->location =
        response->location.size > 0
            ? json_stringn((const char *)response->location.data, response->location.size)
            : NULL;
    acme->retry_after_ms = request_retry_after(response->retry_after, acme->base.certs->wall_ms);
}

/* --- errors */

const char *acme_reason(const json_t *problem, char text[CERT_ERROR_MAX])
{
    const char *detail = cert_text(problem, "detail"), *type = cert_text(problem, "type");
    const json_t *part;
    size_t i;

    if (strncmp(type, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0)
        type += strlen(ERROR_PREFIX);
    (void)snprintf(text, CERT_ERROR_MAX, "%s",
                   detail[0] ? detail
                   : type[0] ? type
                             : "it gives no reason");
    json_array_foreach (json_object_get(problem, "subproblems"), i, part) {
        size_t size = strlen(text);

        if (!strstr(text, cert_text(part, "detail")))
            (void)snprintf(text + size, CERT_ERROR_MAX - size, "; %s", cert_text(part, "detail"));
    }
    return text;
}

static bool request_has_error(const struct acme *acme, const char *type)
{
    const char *full = cert_text(acme->reply, "type");

    return strncmp(full, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0 &&
           strcmp(full + strlen(ERROR_PREFIX), type) == 0;
}

/* Returns whether the request was for the directory, a nonce or the account. */
static bool request_is_for_all_names(const struct acme *acme)
{
    return !acme->url || acme->then == request_got_nonce ||
           json_equal(acme->url, json_object_get(acme->directory, "newAccount"));
}

/* Returns whether a rate limit applies only to this name or its domain. ACME has one error type for
 * all limits, so only the text shows that. The phrases are Boulder's. */
static bool request_limits_name(const struct acme *acme)
{
    const char *detail = cert_text(acme->reply, "detail");

    return strstr(detail, acme->name) || strstr(detail, "too many certificates") ||
           strstr(detail, "failed authorizations") || json_object_get(acme->reply, "subproblems");
}

/* Pauses other names too if the error is not specific to this one: at this peer if the cause may be
 * its own address or network, and at all peers if the account has reached a limit. */
static void request_pause(struct acme *acme, unsigned status)
{
    uint64_t ms = acme->retry_after_ms < PAUSE_MS       ? PAUSE_MS
                  : acme->retry_after_ms < PAUSE_MAX_MS ? acme->retry_after_ms
                                                        : PAUSE_MAX_MS;

    if (status != 429 && acme->retry_after_ms > PAUSE_MAX_MS)
        acme->retry_after_ms = PAUSE_MAX_MS;
    if (status == 0 || status == 503 || (status == 429 && request_is_for_all_names(acme)))
        acme->paused_until = acme->base.certs->wall_ms + ms;
    else if (status == 429 && !request_limits_name(acme))
        cert_set(acme->record, "limited_until", acme_time(acme, ms));
}

static struct acme_action request_fail(struct acme *acme, const struct acme_response *response)
{
    unsigned status = response->status;
    bool is_transient = status >= 500 || status == 429;
    char reason[CERT_ERROR_MAX];

    if (status == 0)
        return acme_fail(acme, ACME_TRANSIENT, "cannot reach the authority: %.*s",
                         (int)response->body.size, response->body.data);
    if (!acme->directory && !is_transient)
        return acme_fail(acme, ACME_TRANSIENT, "check acme.directory: %s responds with %u",
                         acme->base.certs->config.directory, status);
    return acme_fail(acme, is_transient ? ACME_TRANSIENT : ACME_REFUSED,
                     "the authority responds with %u%s: %s", status,
                     !acme->is_check && json_object_get(acme->record, "limited_until")
                         ? ", which pauses all orders"
                         : "",
                     acme_reason(acme->reply, reason));
}

struct acme_action acme_respond(struct certs *certs, const struct acme_response *response)
{
    struct acme *acme = &certs->acme;
    unsigned status = response->status;
    bool is_sent = acme->then != request_got_nonce;
    bool may_have_run = is_sent && (status == 0 || status == 502 || status == 504);

    request_keep(acme, response);
    acme->is_error = status / 100 != 2;
    if (!acme->is_error)
        return acme->then(acme);
    if (acme->is_check)
        return request_fail(acme, response);
    request_pause(acme, status);
    if (request_has_error(acme, "badNonce") && acme->url && acme->nonce_retries++ < NONCE_RETRIES)
        return acme_hold(acme, request_send);
    if (acme->then == acme_answered && status == 409) /* Boulder is validating it already */
        return acme_answered(acme);
    if (acme->on_reply == acme_answered && !may_have_run)
        json_object_del(acme_order(acme), "answered");
    if (request_has_error(acme, "badNonce"))
        return acme_fail(acme, ACME_TRANSIENT, "the authority rejects every nonce");
    if (request_has_error(acme, "accountDoesNotExist") && cert_text(acme->account, "url")[0] &&
        acme->polls++ < 3)
        return acme_register(acme);
    if (request_has_error(acme, "orderNotReady"))
        return acme_wait(acme); /* a former holder has just finalized it */
    /* The certificate may belong to another account, or an abandoned order may replace it. */
    if (status / 100 == 4 && status != 429 && json_object_get(acme->payload, "replaces"))
        return acme_create(acme, NULL);
    return request_fail(acme, response);
}
