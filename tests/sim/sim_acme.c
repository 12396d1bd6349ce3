/* sim_acme.c: a certificate authority that behaves like Boulder, which Let's Encrypt runs, and
 * cryptography that is only good enough to notice a wrong key (sim_acme.h). */
#include <inttypes.h>
#include <sodium.h>

#include "date.h"
#include "sim_acme.h"

#define BASE "https://ca/"
#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define WORK_US INSTANT_MS(1500) /* the longest validation or issuance */
#define LIMIT_S 9u
#define SPREAD_US INSTANT_S(3)   /* until all peers know of a limit on the account */
#define REPLACE_US INSTANT_S(32) /* from a revocation to the new certificate */

static struct prng acme_rng;

/* --- cryptography */

void acme_seed(uint64_t seed)
{
    prng_init(&acme_rng, seed ^ 0xac3eull);
}

static void crypto_random(void *into, size_t size)
{
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)into)[i] = (uint8_t)prng_next(&acme_rng);
}

static bool crypto_new_key(struct buffer *key)
{
    char text[40];

    return buffer_append(
        key, text,
        (size_t)snprintf(text, sizeof text, ACME_SECRET "%" PRIx64, prng_next(&acme_rng)));
}

static bool crypto_public_key(struct slice key, uint8_t x_and_y[64])
{
    return crypto_hash_sha512(x_and_y, key.data, key.size) == 0;
}

static bool crypto_sign_with(struct slice key, struct slice message, uint8_t r_and_s[64])
{
    uint8_t point[64];

    return crypto_public_key(key, point) &&
           crypto_generichash(r_and_s, 64, message.data, message.size, point, 32) == 0;
}

static bool crypto_request(struct slice key, const char *name, struct buffer *der)
{
    char text[FRONT_TEXT_SIZE] = "";

    front_add(text, "%s %" PRIx64 " ", name, hash_xxh64(0, key.data, key.size));
    return buffer_append(der, text, strlen(text));
}

static const char *crypto_inspect(struct slice chain, struct slice key, struct cert_facts *facts)
{
    char text[FRONT_TEXT_SIZE] = "", *at;

    front_add(text, "%.*s", (int)chain.size, chain.data);
    if (!(at = strchr(text, ' ')) || strtoull(at, &at, 16) != hash_xxh64(0, key.data, key.size))
        return "the key does not match";
    facts->not_before_ms = strtoull(at, NULL, 10);
    facts->not_after_ms = facts->not_before_ms + ACME_LIFETIME_MS;
    facts->name_count = 1;
    facts->issuer[0] = 0;
    facts->issuer_key[0] = (uint8_t)text[0];
    facts->issuer_key_size = 1;
    bytes_store_u64(facts->serial, facts->not_before_ms);
    facts->serial_size = 8;
    (void)snprintf(facts->names[0], sizeof facts->names[0], "%.*s", (int)strcspn(text, " "), text);
    return NULL;
}

const struct certs_crypto ACME_CRYPTO = {crypto_random,    crypto_new_key, crypto_public_key,
                                         crypto_sign_with, crypto_request, crypto_inspect};

/* --- requests */

static size_t acme_decode(const char *text, char out[FRONT_TEXT_SIZE])
{
    size_t size = 0;

    (void)sodium_base642bin((uint8_t *)out, FRONT_TEXT_SIZE - 1, text, strlen(text), NULL, &size,
                            NULL, BASE64);
    out[size] = 0;
    return size;
}

static json_t *acme_part(const json_t *jws, const char *name)
{
    char text[FRONT_TEXT_SIZE];

    (void)acme_decode(front_text(json_object_get(jws, name)), text);
    return json_loads(text, 0, NULL);
}

static void acme_error(struct acme_reply *reply, unsigned status, const char *type,
                       const char *detail)
{
    reply->response.status = status;
    front_add(reply->body, "{\"type\":\"urn:ietf:params:acme:error:%s\",\"detail\":\"%s\"}", type,
              detail);
}

static void acme_account(struct acme_authority *ca, const json_t *jwk)
{
    char text[FRONT_TEXT_SIZE] = "";
    uint8_t digest[32];

    front_add(text, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}",
              front_text(json_object_get(jwk, "x")), front_text(json_object_get(jwk, "y")));
    if (ca->jwk[0] && strcmp(ca->jwk, text) != 0)
        sim_fail(ca->sim, "C2: the cluster registers a second account");
    (void)snprintf(ca->jwk, sizeof ca->jwk, "%.199s", text);
    (void)snprintf(ca->x, sizeof ca->x, "%s", front_text(json_object_get(jwk, "x")));
    (void)crypto_hash_sha256(digest, (const uint8_t *)text, strlen(text));
    (void)sodium_bin2base64(ca->thumbprint, sizeof ca->thumbprint, digest, sizeof digest, BASE64);
}

/* Checks the signature, the URL and the nonce of a request. False: it has an error response. */
static bool acme_admits(struct acme_authority *ca, const char *url, const json_t *jws,
                        struct acme_reply *reply)
{
    json_t *header = acme_part(jws, "protected");
    char input[FRONT_TEXT_SIZE] = "", x[FRONT_TEXT_SIZE], signature[FRONT_TEXT_SIZE];
    uint16_t nonce = (uint16_t)front_number(json_object_get(header, "nonce"));
    uint8_t expected[64];

    if (strcmp(url, BASE "account") == 0)
        acme_account(ca, json_object_get(header, "jwk"));
    else if (strcmp(front_text(json_object_get(header, "kid")), BASE "account/1") != 0)
        sim_fail(ca->sim, "C2: a request for %s names no account", url);
    front_add(input, "%s.%s", front_text(json_object_get(jws, "protected")),
              front_text(json_object_get(jws, "payload")));
    (void)acme_decode(ca->x, x);
    (void)crypto_generichash(expected, 64, (uint8_t *)input, strlen(input), (uint8_t *)x, 32);
    if (acme_decode(front_text(json_object_get(jws, "signature")), signature) != 64 ||
        memcmp(signature, expected, 64) != 0 || !ca->is_nonce_fresh[nonce] ||
        strcmp(front_text(json_object_get(header, "url")), url) != 0)
        sim_fail(ca->sim, "C2: a request for %s has a wrong signature, nonce or URL", url);
    json_decref(header);
    ca->is_nonce_fresh[nonce] = false;
    if (ca->is_busy && prng_chance(&ca->rng, 1, 5))
        acme_error(reply, 400, "badNonce", "JWS has an invalid anti-replay nonce");
    return reply->response.status == 200;
}

/* --- renewal information */

/* Reads the identifier of a certificate. Returns its name, and sets its `not_before`. */
static uint32_t acme_identify(const char *id, uint64_t *issued_ms)
{
    char issuer[FRONT_TEXT_SIZE] = "", bytes[FRONT_TEXT_SIZE];

    front_add(issuer, "%.*s", (int)strcspn(id, "."), id);
    ensure(strchr(id, '.') && acme_decode(strchr(id, '.') + 1, bytes) == 8);
    *issued_ms = bytes_load_u64((const uint8_t *)bytes);
    ensure(acme_decode(issuer, bytes) == 1 && (unsigned)(bytes[0] - '0') < ACME_NAMES);
    return (uint32_t)(bytes[0] - '0');
}

static bool acme_is_revoked(const struct acme_authority *ca, uint32_t name)
{
    return ca->names[name].revoked && ca->sim->now >= ca->names[name].revoked;
}

/* The window of a revoked certificate is in the past. */
static void acme_show_renewal(const struct acme_authority *ca, const char *id,
                              struct acme_reply *reply)
{
    uint64_t issued_ms, start_ms;
    uint32_t name = acme_identify(id, &issued_ms);
    char start[24], end[24];

    start_ms =
        acme_is_revoked(ca, name) && issued_ms == sim_true_ms(ca->sim, ca->names[name].issued)
            ? sim_true_ms(ca->sim, ca->sim->now) - 3600000
            : issued_ms + ACME_LIFETIME_MS * 3 / 5;
    date_rfc3339(start_ms, start);
    date_rfc3339(start_ms + ACME_LIFETIME_MS / 20, end);
    front_add(reply->body, "{\"suggestedWindow\":{\"start\":\"%.24s\",\"end\":\"%.24s\"}}", start,
              end);
    reply->response.retry_after = slice_text("10");
}

void acme_check_revoked(const struct acme_authority *ca)
{
    for (uint32_t name = 0; name < ACME_NAMES; name++)
        if (ca->names[name].revoked && ca->sim->now > ca->names[name].revoked + REPLACE_US)
            sim_fail(ca->sim, "C7: the revoked certificate of name %u is not replaced", name);
}

/* --- orders */

static const char *acme_status(const struct acme_authority *ca, const struct acme_order *order)
{
    static const char *const texts[] = {"pending", "ready", "valid", "invalid"};

    if (ca->sim->now >= order->shown)
        return texts[order->status];
    return order->status == ORDER_VALID ? "processing" : "pending";
}

static void acme_show(const struct acme_authority *ca, uint32_t id, struct acme_reply *reply)
{
    const char *status = acme_status(ca, &ca->orders[id]);

    front_add(reply->body,
              "{\"status\":\"%s\",\"authorizations\":[\"" BASE "authz/%u\"],\"finalize\":\"" BASE
              "finalize/%u\"",
              status, id, id);
    if (strcmp(status, "valid") == 0)
        front_add(reply->body, ",\"certificate\":\"" BASE "chain/%u\"", id);
    front_add(reply->body, "}");
    if (strcmp(status, "processing") == 0)
        reply->response.retry_after = slice_text("3");
}

/* Nothing shows that a validation is running. Afterwards only its challenge is listed. */
static void acme_show_authorization(const struct acme_authority *ca, uint32_t id,
                                    struct acme_reply *reply)
{
    const struct acme_order *order = &ca->orders[id];
    const char *status = order->status == ORDER_INVALID ? "invalid" : "valid";

    if (strcmp(acme_status(ca, order), "pending") != 0) {
        front_add(reply->body,
                  "{\"status\":\"%s\",\"challenges\":[{\"type\":\"%s\",\"status\":\"%s\"%s}]}",
                  status, order->is_alpn ? "tls-alpn-01" : "http-01", status,
                  order->status == ORDER_INVALID ? ",\"error\":{\"detail\":\"wrong proof\"}" : "");
        return;
    }
    front_add(reply->body,
              "{\"status\":\"pending\",\"challenges\":[{\"type\":\"dns-01\",\"status\":"
              "\"pending\"},{\"type\":\"tls-alpn-01\",\"url\":\"" BASE "alpn/%u\",\"token\":"
              "\"t%u\",\"status\":\"pending\"},{\"type\":\"http-01\",\"url\":\"" BASE
              "http/%u\",\"status\":\"pending\"}]}",
              id, id, id);
    if (ca->is_busy && !ca->names[order->name].issued) /* as some other authorities do */
        reply->response.retry_after = slice_text("86400");
}

/* Applies the limits of the account and of a name. False: the request has an error response. */
static bool acme_allows(struct acme_authority *ca, uint32_t name, struct acme_reply *reply)
{
    const instant limit = INSTANT_S(LIMIT_S - 2); /* clocks differ */
    struct sim *sim = ca->sim;
    bool is_limited = ca->account_limited && sim->now < ca->account_limited + limit;
    char detail[FRONT_TEXT_SIZE] = "";

    if (sim->plan.is_calm && (sim->now < ca->names[name].limited_until ||
                              (is_limited && sim->now > ca->account_limited + SPREAD_US)))
        sim_fail(sim, "C3: name %u is ordered before its Retry-After", name);
    if (!ca->is_busy)
        return true;
    if (!ca->account_limited && !ca->names[name].issued && prng_chance(&ca->rng, 1, 3)) {
        ca->account_limited = sim->now;
        is_limited = true;
    }
    if (is_limited)
        front_add(detail, "too many new orders (300) from this account");
    else if (ca->names[name].limited_until == 0 && prng_chance(&ca->rng, 1, 2))
        front_add(detail, "too many certificates (50) already issued for %u.example", name);
    else
        return true;
    ca->names[name].limited_until = sim->now + limit;
    reply->response.retry_after = slice_text("9");
    acme_error(reply, 429, "rateLimited", detail);
    return false;
}

/* Returns the id of a name's order that is pending or ready, or else the next free id. */
static uint32_t acme_open_order(const struct acme_authority *ca, uint32_t name)
{
    uint32_t id = 0;

    while (id < ca->order_count &&
           (ca->orders[id].name != name || ca->orders[id].status > ORDER_READY))
        id++;
    return id;
}

static void acme_new_order(struct acme_authority *ca, const json_t *payload,
                           struct acme_reply *reply)
{
    const json_t *identifier = json_array_get(json_object_get(payload, "identifiers"), 0);
    uint32_t name = (uint32_t)front_number(json_object_get(identifier, "value"));
    const char *replaces = json_string_value(json_object_get(payload, "replaces"));
    uint32_t id = acme_open_order(ca, name);
    struct sim *sim = ca->sim;
    uint64_t issued_ms;

    ensure(name < ACME_NAMES && ca->order_count < ACME_ORDERS_MAX);
    if (replaces ? !ca->has_renewal_info || acme_identify(replaces, &issued_ms) != name
                 : sim->plan.is_calm && acme_is_revoked(ca, name))
        sim_fail(sim, "C7: the order for name %u does not name what it replaces", name);
    if (replaces && id < ca->order_count && ca->orders[id].replaces) {
        acme_error(reply, 409, "alreadyReplaced", "the certificate has a replacement order");
        return;
    }
    if (!acme_allows(ca, name, reply))
        return;
    if (sim->plan.is_calm && ca->names[name].is_ordered)
        sim_fail(sim, "C2: name %u is ordered twice", name);
    ca->names[name].is_ordered = true;
    if (id == ca->order_count)
        ca->orders[ca->order_count++] = (struct acme_order){.name = name, .replaces = replaces};
    (void)snprintf(reply->location, sizeof reply->location, BASE "order/%u", id);
    acme_show(ca, id, reply);
}

/* Connects to a random peer. */
static void acme_validate(struct acme_authority *ca, uint32_t id, bool is_alpn)
{
    const struct sim_node *peer = sim_awake_peer(ca->sim, &ca->rng);
    const struct acme_answers *answers = peer ? ca->answers[peer->index] : NULL;
    struct acme_order *order = &ca->orders[id];
    char proof[FRONT_TEXT_SIZE] = "";
    uint8_t digest[CERT_DIGEST_SIZE];

    if (order->status != ORDER_PENDING) {
        sim_fail(ca->sim, "C6: a challenge of name %u is answered twice", order->name);
        return;
    }
    front_add(proof, "t%u.%s", id, ca->thumbprint);
    (void)crypto_hash_sha256(digest, (const uint8_t *)proof, strlen(proof));
    order->shown = ca->sim->now + prng_between(&ca->rng, 1, WORK_US);
    order->is_alpn = is_alpn;
    order->status = answers && (is_alpn ? !memcmp(answers->digests[order->name], digest, 32)
                                        : !strcmp(answers->thumbprint, ca->thumbprint))
                        ? ORDER_READY
                        : ORDER_INVALID;
    if (order->status == ORDER_INVALID && ca->sim->plan.is_calm)
        sim_fail(ca->sim, "C2: a peer cannot answer the challenge of name %u", order->name);
}

static void acme_finalize(struct acme_authority *ca, uint32_t id, const json_t *payload,
                          struct acme_reply *reply)
{
    struct acme_order *order = &ca->orders[id];
    instant *issued = &ca->names[order->name].issued, now = ca->sim->now;
    char request[FRONT_TEXT_SIZE];

    if (strcmp(acme_status(ca, order), "ready") != 0) {
        acme_error(reply, 403, "orderNotReady", "the order is not ready");
        return;
    }
    if (*issued && now < *issued + INSTANT_MS(ACME_LIFETIME_MS / 2) &&
        !acme_is_revoked(ca, order->name))
        sim_fail(ca->sim, "C2: name %u gets a second certificate", order->name);
    (void)acme_decode(front_text(json_object_get(payload, "csr")), request);
    (void)snprintf(order->chain, sizeof order->chain, "%.60s%" PRIu64, request,
                   sim_true_ms(ca->sim, now));
    order->status = ORDER_VALID;
    order->shown = now + prng_between(&ca->rng, 0, WORK_US);
    ca->names[order->name].revoked = ca->has_renewal_info && !*issued ? now + INSTANT_S(5) : 0;
    *issued = now;
    ca->names[order->name].is_ordered = false;
    acme_show(ca, id, reply);
}

static void acme_route(struct acme_authority *ca, const char *path, const json_t *payload,
                       struct acme_reply *reply)
{
    uint32_t id = (uint32_t)strtoul(path + strcspn(path, "0123456789"), NULL, 10);

    if (strcmp(path, "account") == 0)
        (void)snprintf(reply->location, sizeof reply->location, BASE "account/1");
    else if (strcmp(path, "new") == 0)
        acme_new_order(ca, payload, reply);
    else if (strncmp(path, "order/", 6) == 0)
        acme_show(ca, id, reply);
    else if (strncmp(path, "authz/", 6) == 0)
        acme_show_authorization(ca, id, reply);
    else if (strncmp(path, "finalize/", 9) == 0)
        acme_finalize(ca, id, payload, reply);
    else if (strncmp(path, "chain/", 6) == 0)
        front_add(reply->body, "%s", ca->orders[id].chain);
    else
        acme_validate(ca, id, path[0] == 'a');
}

void acme_serve(struct acme_authority *ca, const struct acme_action *request,
                struct acme_reply *reply)
{
    json_t *jws = request->body.size > 0
                      ? json_loadb((const char *)request->body.data, request->body.size, 0, NULL)
                      : NULL;
    json_t *payload = acme_part(jws, "payload");

    *reply = (struct acme_reply){.response.status = 200};
    if (strcmp(request->url, BASE "directory") == 0)
        front_add(reply->body,
                  "{\"newNonce\":\"" BASE "nonce\",\"newAccount\":\"" BASE
                  "account\",\"newOrder\":\"" BASE "new\"%s}",
                  ca->has_renewal_info ? ",\"renewalInfo\":\"" BASE "renewal\"" : "");
    else if (!jws && strncmp(request->url, BASE "renewal/", strlen(BASE "renewal/")) == 0)
        acme_show_renewal(ca, request->url + strlen(BASE "renewal/"), reply);
    else if (jws && acme_admits(ca, request->url, jws, reply))
        acme_route(ca, request->url + strlen(BASE), payload, reply);
    json_decref(payload);
    json_decref(jws);
    if (strcmp(request->url, BASE "directory") != 0) {
        ca->is_nonce_fresh[++ca->nonce] = true;
        (void)snprintf(reply->nonce, sizeof reply->nonce, "%u", ca->nonce);
    }
    if (ca->is_busy && ca->sim->is_faulty && !ca->sim->plan.is_calm && prng_chance(&ca->rng, 1, 20))
        *reply = (struct acme_reply){.body = "the response was lost"};
    reply->response.body = slice_text(reply->body);
    reply->response.nonce = slice_text(reply->nonce);
    reply->response.location = slice_text(reply->location);
}
