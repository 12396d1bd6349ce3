/* acme_order.c: obtains the certificate of one name (RFC 8555 section 7).
 *
 *   claim --> directory --> account --> new order --> poll the order --valid--> download --> store
 *                                                      |pending  |ready
 *                                               answer a challenge  finalize
 *
 * Each step follows from the state that the authority reports, and the record has the order's URL
 * and its private key. So any peer can continue the order once the holder's lease has ended. Every
 * write of the record requires its previous entity tag, and a holder stops when one fails. */
#include <stdarg.h>
#include <stdlib.h>

#include "catalog.h"
#include "certs_impl.h"
#include "ensure.h"

#define LEASE_MS (2 * ACME_TIMEOUT_MS)
#define POLL_MS 250u /* it grows with each poll */
#define POLL_MAX_MS 60000u
#define SLOW_POLLS 12u     /* further polls of an order that is `processing`, over three hours */
#define SLEEP_MAX_MS 8000u /* to wait longer, the holder releases its lease */
#define YIELD_MAX_MS 60000u
/* The pause after a failure triples each time. Authorities allow few failed validations an hour. */
#define TRANSIENT_FIRST_MS 2000u
#define TRANSIENT_MAX_MS 1800000u
#define REFUSED_FIRST_MS 30000u
#define REFUSED_MAX_MS 21600000u

static acme_step order_poll, order_use_account, order_read_account;

json_t *acme_time(const struct acme *acme, uint64_t from_now_ms)
{
    return json_integer((json_int_t)(acme->base.certs->wall_ms + from_now_ms));
}

void acme_close(struct acme *acme)
{
    json_t *owned[] = {acme->record,  acme->directory, acme->account,  acme->url,
                       acme->payload, acme->reply,     acme->location, acme->polled};

    for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
        json_decref(owned[i]);
    buffer_close(&acme->bytes);
    buffer_close(&acme->nonce);
    buffer_close(&acme->body);
    *acme = (struct acme){.base.certs = acme->base.certs, .paused_until = acme->paused_until};
}

struct acme_action acme_end(struct acme *acme)
{
    acme_close(acme);
    return (struct acme_action){.kind = ACME_IDLE};
}

/* Ends an order whose outcome is stored. Another name may be due. */
static struct acme_action order_next(struct acme *acme)
{
    acme_close(acme);
    return acme_start(acme->base.certs);
}

/* --- the store */

static struct acme_action order_run(struct acme *acme, acme_step *then)
{
    acme->then = then;
    return (struct acme_action){.kind = ACME_FLOW, .flow = &acme->base.flow};
}

static bool order_stored(struct flow *flow, const struct result *result)
{
    struct acme *acme = (struct acme *)flow;

    acme->base.is_done = certs_take(&acme->base, result);
    if (result->status == STATUS_NO_SPACE)
        acme->base.error = "the disks are full";
    if (flow->op.kind == OP_PUT && strcmp(acme->base.key, acme->key) == 0)
        acme->etag = result->etag;
    return false;
}

static struct acme_action order_write(struct acme *acme, const char *key, const json_t *value,
                                      uint64_t etag, acme_step *then)
{
    char *text = json_dumps(value, JSON_COMPACT);
    bool fits;

    acme->bytes.size = 0;
    fits = text && buffer_append(&acme->bytes, text, strlen(text));
    free(text);
    acme->base.is_done = false;
    return fits && certs_swap(&acme->base, order_stored, key, buffer_slice(&acme->bytes), etag)
               ? order_run(acme, then)
               : acme_end(acme);
}

struct acme_action acme_write(struct acme *acme, acme_step *then)
{
    return order_write(acme, acme->key, acme->record, acme->etag, then);
}

struct acme_action acme_save(struct acme *acme, acme_step *then)
{
    cert_set(acme->record, "written", acme_time(acme, 0));
    cert_set(acme_order(acme), "until", acme_time(acme, LEASE_MS));
    return acme_write(acme, then);
}

/* Writes the record without a lease. The name is due again after `pause_ms`. */
static struct acme_action order_release(struct acme *acme, uint64_t pause_ms)
{
    json_object_del(acme_order(acme), "until");
    cert_set(acme->record, "written", acme_time(acme, 0));
    cert_set(acme->record, "next_attempt", acme_time(acme, pause_ms));
    return acme_write(acme, order_next);
}

struct acme_action acme_hold(struct acme *acme, acme_step *then)
{
    return cert_number(acme_order(acme), "until") < acme->base.certs->wall_ms + LEASE_MS * 3 / 4
               ? acme_save(acme, then)
               : then(acme);
}

struct acme_action acme_continue(struct certs *certs)
{
    struct acme *acme = &certs->acme;

    if (acme->base.error && acme->base.error != certs->obstacle)
        certs_log(certs, true, "cannot order certificates: %s", acme->base.error);
    if (acme->base.error)
        certs->obstacle = acme->base.error;
    return acme->base.is_done ? acme->then(acme) : acme_end(acme);
}

uint64_t acme_backoff(uint64_t first_ms, uint64_t max_ms, uint64_t count)
{
    uint64_t pause = first_ms;

    for (uint64_t i = 1; i < count && pause < max_ms; i++)
        pause = 3 * pause < max_ms ? 3 * pause : max_ms;
    return pause;
}

struct acme_action acme_fail(struct acme *acme, enum acme_fault fault, const char *format, ...)
{
    uint64_t failures = cert_number(acme->record, "failures") + 1;
    uint64_t refusals = cert_number(acme->record, "refusals") + (fault == ACME_REFUSED);
    uint64_t pause = fault == ACME_REFUSED
                         ? acme_backoff(REFUSED_FIRST_MS, REFUSED_MAX_MS, refusals)
                         : acme_backoff(TRANSIENT_FIRST_MS, TRANSIENT_MAX_MS, failures - refusals);
    struct cert_entry *entry = certs_entry(acme->base.certs, acme->key, false);
    bool is_paused = acme->paused_until > acme->base.certs->wall_ms && acme->retry_after_ms == 0;
    char text[CERT_ERROR_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    for (char *c = text; *c; c++)
        *c = *c >= ' ' && *c <= '~' ? *c : '?';
    if (acme->is_check)
        return acme_check_fail(acme, text);
    if (acme->is_error && pause < acme->retry_after_ms)
        pause = acme->retry_after_ms;
    if (entry) {
        entry->failed_ms = acme->base.certs->wall_ms;
        entry->retry_ms = entry->failed_ms + pause;
    }
    if (is_paused) /* The cause may be this peer's own, so the others try first. */
        acme->paused_until += pause < YIELD_MAX_MS ? pause : YIELD_MAX_MS;
    certs_log(acme->base.certs, true, "the order for %s has failed, next attempt in %llu s: %s",
              acme->name, (unsigned long long)pause / 1000, text);
    cert_set(acme->record, "failures", json_integer((json_int_t)failures));
    cert_set(acme->record, "refusals", json_integer((json_int_t)refusals));
    cert_set(acme->record, "error", json_string(text));
    if (fault == ACME_REFUSED) {
        (void)json_object_set(acme->record, "failed_challenge",
                              json_object_get(acme_order(acme), "challenge"));
        json_object_del(acme->record, "order");
    }
    return order_release(acme, pause);
}

struct acme_action acme_sleep(struct acme *acme, uint32_t ms, acme_step *then)
{
    acme->then = then;
    return (struct acme_action){.kind = ACME_SLEEP, .sleep_ms = ms};
}

/* Some authorities ask for a pause of a day although they finish within seconds. Such a Retry-After
 * only makes the pauses double. */
static uint64_t order_poll_pause(const struct acme *acme)
{
    uint64_t own = POLL_MS * (uint64_t)acme->polls, wanted = acme->retry_after_ms;

    if (wanted > POLL_MAX_MS)
        wanted = acme->polls < 6 ? 1000u << acme->polls : POLL_MAX_MS;
    return own > wanted ? own : wanted;
}

struct acme_action acme_wait(struct acme *acme)
{
    bool is_issuing = cert_has_status(acme->polled, "processing");
    uint64_t ms;

    cert_set(acme_order(acme), "polls", json_integer(++acme->polls));
    if (acme->polls > ACME_POLLS_MAX)
        return acme_fail(acme,
                         is_issuing && acme->polls <= ACME_POLLS_MAX + SLOW_POLLS ? ACME_TRANSIENT
                                                                                  : ACME_REFUSED,
                         "the authority does not finish the order, which is still %s",
                         cert_text(acme->polled, "status"));
    ms = order_poll_pause(acme);
    return ms > SLEEP_MAX_MS ? order_release(acme, ms) : acme_sleep(acme, (uint32_t)ms, order_poll);
}

/* --- the certificate */

static struct acme_action order_finished(struct acme *acme)
{
    certs_log(acme->base.certs, false, "obtained a certificate for %s", acme->name);
    return order_next(acme);
}

/* Makes the downloaded chain the record. Returns NULL, or what is wrong with it. */
static const char *order_take_chain(struct acme *acme, struct slice key, struct cert_facts *facts)
{
    const struct certs *certs = acme->base.certs;
    const char *error = certs->config.crypto.inspect(buffer_slice(&acme->body), key, facts);
    unsigned i = 0;
    json_t *record;

    if (error)
        return error;
    while (i < facts->name_count && strcmp(facts->names[i], acme->name) != 0)
        i++;
    if (i == facts->name_count)
        return "it is for another name";
    if (acme->body.size > CERT_CHAIN_MAX || !buffer_append(&acme->body, "", 1) ||
        !(record = certs_record(certs, (const char *)acme->body.data, key, facts)))
        return "it is too large, or is not text";
    if (certs_is_old(certs, record)) { /* it would be ordered again at once, without end */
        json_decref(record);
        return "it is about to expire, or the clocks of the cluster are wrong";
    }
    cert_set(record, "source", json_string("acme"));
    cert_set(record, "renewal", acme_renewal_new(acme));
    json_decref(acme->record);
    acme->record = record;
    return NULL;
}

static struct acme_action order_downloaded(struct acme *acme)
{
    struct cert_facts *facts = malloc(sizeof *facts);
    struct buffer key;
    const char *error =
        certs_open(acme->base.certs, cert_text(acme_order(acme), "key"), &key) && facts
            ? order_take_chain(acme, buffer_slice(&key), facts)
            : "its private key cannot be decrypted";

    certs_wipe(&key);
    free(facts);
    return error ? acme_fail(acme, ACME_REFUSED, "cannot use the new certificate: %s", error)
                 : acme_write(acme, order_finished);
}

static struct acme_action order_finalize(struct acme *acme)
{
    const struct certs *certs = acme->base.certs;
    struct buffer key, der = {.max = CERT_KEY_MAX};
    json_t *payload = certs_open(certs, cert_text(acme_order(acme), "key"), &key) &&
                              certs->config.crypto.request(buffer_slice(&key), acme->name, &der)
                          ? json_pack("{s:o}", "csr", certs_base64(buffer_slice(&der)))
                          : NULL;

    certs_wipe(&key);
    buffer_close(&der);
    return payload ? acme_post(acme, cert_text(acme->reply, "finalize"), payload, acme_wait)
                   : acme_fail(acme, ACME_REFUSED, "cannot create a certificate request");
}

/* --- the order */

/* An order that has failed its validation says why in its authorization. */
static struct acme_action order_polled(struct acme *acme)
{
    const json_t *reply = acme->reply, *error = json_object_get(reply, "error");
    const char *authorization =
        json_string_value(json_array_get(json_object_get(reply, "authorizations"), 0));
    char reason[CERT_ERROR_MAX];

    json_decref(acme->polled);
    acme->polled = json_incref(acme->reply);
    if (cert_has_status(reply, "valid"))
        return acme_post(acme, cert_text(reply, "certificate"), NULL, order_downloaded);
    if (cert_has_status(reply, "ready"))
        return order_finalize(acme);
    if (cert_has_status(reply, "processing"))
        return acme_wait(acme);
    if (!authorization || (error && !cert_text(acme_order(acme), "challenge")[0]))
        return acme_fail(acme, ACME_REFUSED, "the order is invalid: %s",
                         acme_reason(error, reason));
    return acme_post(acme, authorization, NULL, acme_authorize);
}

static struct acme_action order_poll(struct acme *acme)
{
    return acme_post(acme, cert_text(acme_order(acme), "url"), NULL, order_polled);
}

/* An authority may return a pending order again, so the key is made only now. */
static struct acme_action order_created(struct acme *acme)
{
    const struct certs *certs = acme->base.certs;
    struct buffer key = {.max = CERT_KEY_MAX};
    json_t *sealed =
        certs->config.crypto.new_key(&key) ? certs_seal(certs, buffer_slice(&key)) : NULL;

    certs_wipe(&key);
    cert_set(acme_order(acme), "key", sealed);
    (void)json_object_set(acme_order(acme), "url", acme->location);
    (void)json_object_set(acme_order(acme), "account", json_object_get(acme->account, "url"));
    return acme_save(acme, order_polled);
}

struct acme_action acme_create(struct acme *acme, const char *replaces)
{
    return acme_post(acme, cert_text(acme->directory, "newOrder"),
                     json_pack("{s:[{s:s, s:s}], s:s*}", "identifiers", "type", "dns", "value",
                               acme->name, "replaces", replaces),
                     order_created);
}

/* An order belongs to the account that has created it. */
static struct acme_action order_use_account(struct acme *acme)
{
    static const char *const fields[] = {"url",    "key",      "challenge", "answer",
                                         "digest", "answered", "accepted"};
    const char *id = cert_text(json_object_get(acme->record, "renewal"), "id");
    json_t *order = acme_order(acme);

    if (cert_text(order, "url")[0] &&
        strcmp(cert_text(order, "account"), cert_text(acme->account, "url")) == 0)
        return order_poll(acme);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        json_object_del(order, fields[i]);
    return acme_create(acme, id[0] && cert_text(acme->directory, "renewalInfo")[0] ? id : NULL);
}

/* --- the account. One key serves for all authorities, so HTTP-01 has one thumbprint. */

/* If this write fails, another peer has probably registered too, and the order is retried. */
static struct acme_action order_registered(struct acme *acme)
{
    if (!acme->location)
        return acme_fail(acme, ACME_REFUSED, "the authority does not name the new account");
    (void)json_object_set(acme->account, "url", acme->location);
    cert_set(acme->account, "directory", json_string(acme->base.certs->config.directory));
    return order_write(acme, KEY_ACCOUNT, acme->account, acme->account_etag, order_use_account);
}

struct acme_action acme_register(struct acme *acme)
{
    const struct certs_config *config = &acme->base.certs->config;
    const char *url = cert_text(acme->directory, "newAccount");
    json_t *payload, *binding = NULL;

    if (config->eab_id[0] &&
        !(binding = acme_binding(acme->base.certs, json_object_get(acme->account, "jwk"), url)))
        return acme_fail(acme, ACME_REFUSED, "acme.eab_key_file does not hold a key in base64url");
    payload =
        json_pack("{s:b, s:o*}", "termsOfServiceAgreed", true, "externalAccountBinding", binding);
    if (config->email[0])
        cert_set(payload, "contact", json_pack("[o]", json_sprintf("mailto:%s", config->email)));
    return acme_post(acme, url, payload, order_registered);
}

static struct acme_action order_create_account(struct acme *acme)
{
    const struct certs *certs = acme->base.certs;
    struct buffer key = {.max = CERT_KEY_MAX};
    json_t *jwk = certs->config.crypto.new_key(&key) ? acme_jwk(certs, buffer_slice(&key)) : NULL;

    acme->account =
        jwk ? json_pack("{s:o, s:o, s:o, s:o}", "key", certs_seal(certs, buffer_slice(&key)),
                        "thumbprint", acme_digest(jwk), "jwk", jwk, "created", acme_time(acme, 0))
            : NULL;
    certs_wipe(&key);
    return order_write(acme, KEY_ACCOUNT, acme->account, acme->account_etag, order_read_account);
}

/* An account whose data key has been lost is replaced. */
static struct acme_action order_account_read(struct acme *acme)
{
    const struct cert_entry *entry = certs_entry(acme->base.certs, KEY_ACCOUNT, false);
    struct buffer key = {0};
    bool is_usable = entry && certs_open(acme->base.certs, cert_text(entry->record, "key"), &key);

    certs_wipe(&key);
    json_decref(acme->account);
    acme->account = NULL;
    acme->account_etag = entry ? entry->etag : 0;
    if (!is_usable)
        return order_create_account(acme);
    acme->account = json_deep_copy(entry->record);
    return strcmp(cert_text(acme->account, "directory"), acme->base.certs->config.directory) == 0
               ? order_use_account(acme)
               : acme_register(acme);
}

static struct acme_action order_read_account(struct acme *acme)
{
    certs_op(&acme->base, order_stored, OP_GET, KEY_ACCOUNT);
    return order_run(acme, order_account_read);
}

/* --- starting */

static struct acme_action order_directory_read(struct acme *acme)
{
    acme->directory = json_incref(acme->reply);
    if (!cert_text(acme->directory, "newOrder")[0])
        return acme_fail(acme, ACME_TRANSIENT,
                         "acme.directory is not the URL of an ACME directory");
    return order_read_account(acme);
}

static struct acme_action order_claimed(struct acme *acme)
{
    acme->base.certs->obstacle = NULL;
    return acme_get(acme, acme->base.certs->config.directory, order_directory_read);
}

static struct acme_action order_claim(struct acme *acme)
{
    if (!json_is_object(acme_order(acme)))
        cert_set(acme->record, "order", json_object());
    cert_set(acme_order(acme), "holder", json_integer((json_int_t)acme->base.certs->config.self));
    json_object_del(acme->record, "next_attempt");
    json_object_del(acme->record, "limited_until");
    acme->polls = (unsigned)cert_number(acme_order(acme), "polls");
    return acme_save(acme, order_claimed);
}

/* The lease of a dead peer counts as ended. If it is only cut off, its next write fails. */
bool acme_must_wait(const struct certs *certs, const json_t *record)
{
    const json_t *order = json_object_get(record, "order");
    uint64_t holder = cert_number(order, "holder");
    const struct catalog_peer *peer;

    if (cert_number(record, "written") > certs->wall_ms + CERT_SKEW_MS)
        return false;
    /* Older versions stored any Retry-After as the pause between two polls. */
    if (cert_number(record, "next_attempt") > certs->wall_ms &&
        (cert_number(record, "failures") > 0 ||
         cert_number(record, "written") + POLL_MAX_MS > certs->wall_ms))
        return true;
    if (cert_number(order, "until") <= certs->wall_ms || holder == certs->config.self)
        return false;
    peer = catalog_peer(certs->config.catalog, holder);
    return !peer || peer->is_alive;
}

/* Peers whose clocks disagree ignore each other's pauses, so each also keeps its own. */
static bool order_is_due(struct certs *certs, const struct cert_entry *entry)
{
    bool is_paused = cert_number(entry->record, "failures") > 0 &&
                     entry->failed_ms <= certs->wall_ms + CERT_SKEW_MS &&
                     certs->wall_ms < entry->retry_ms;

    return !is_paused && certs_name(entry) && list_is_empty(&entry->in_stale) &&
           certs_needs_order(certs, entry) && !acme_must_wait(certs, entry->record);
}

/* Chooses at random, so that the peers work on different names. */
static const struct cert_entry *order_pick(struct certs *certs, bool is_check)
{
    const struct cert_entry *picked = NULL;
    uint32_t count = 0, draw;
    void *entry;

    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &entry));) {
        if (!(is_check ? acme_is_check_due(certs, entry) : order_is_due(certs, entry)))
            continue;
        certs->config.crypto.random(&draw, sizeof draw);
        if (draw % ++count == 0)
            picked = entry;
    }
    return picked;
}

struct acme_action acme_start(struct certs *certs)
{
    struct acme *acme = &certs->acme;
    const struct cert_entry *entry;
    acme_step *first = order_claim;

    ensure(!acme->record);
    certs_follow_routes(certs);
    if (!certs->config.directory[0] || certs->wall_ms < acme->paused_until)
        return acme_end(acme);
    if (certs->limited || !(entry = order_pick(certs, false))) {
        entry = order_pick(certs, true);
        first = acme_check;
    }
    if (!entry)
        certs->obstacle = NULL;
    if (!entry || !(acme->record = entry->record ? json_deep_copy(entry->record) : json_object()))
        return acme_end(acme);
    (void)snprintf(acme->key, sizeof acme->key, "%s", entry->key);
    (void)snprintf(acme->name, sizeof acme->name, "%s", certs_name(entry));
    acme->etag = entry->etag;
    acme->bytes.max = acme->nonce.max = acme->body.max = ACME_RESPONSE_MAX;
    certs_prepare(&acme->base, NULL);
    return order_run(acme, first);
}
