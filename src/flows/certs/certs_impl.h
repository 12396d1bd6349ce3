/* certs_impl.h: what the files of this module share. Every value of CERTS_NAMESPACE is JSON:
 *
 *   account     key, thumbprint, created; and after registration: directory, url
 *   key         id, cluster_key, key: the data key, a hash of it, and the id of what encrypts it
 *   name/NAME   source, chain, key, issuer, not_before, not_after: the certificate, if there is one
 *               failures, refusals, error, next_attempt, written: since the last successful order
 *               limited_until: the account has reached a limit, so no name is ordered until then
 *               order: holder, until; url, key, polls; challenge, digest, answer (its URL),
 *                      answered (when that was requested), accepted, had_error (before the answer)
 *               renewal: check (when to ask the authority next), attempts; id, start, end (its
 *                        last response); at (the chosen time), earliest
 *
 * A `key` is encrypted and in base64url. Times are milliseconds since 1970. */
#ifndef GOSSAMER_CERTS_IMPL_H
#define GOSSAMER_CERTS_IMPL_H

#include <jansson.h>
#include <sodium.h>
#include <stdio.h>

#include "certs.h"
#include "list.h"
#include "map.h"

#define KEY_ACCOUNT "account"
#define KEY_DATA "key"
#define CERT_SKEW_MS 60000u /* a time that is further in the future comes from a wrong clock */
#define KEY_NAME "name/"
#define ACME_POLLS_MAX 30u /* of one order */

/* A key of the namespace, as the mirror knows it. */
struct cert_entry {
    json_t *record;               /* owned; NULL: there is none */
    uint64_t etag, revision;      /* of the record; 0: it comes from a local file */
    uint64_t seen;                /* the serial at which it was last known to exist */
    struct list in_stale;         /* while the mirror lacks its latest value */
    uint64_t served;              /* a hash of the chain that is served; 0: none */
    uint64_t challenged;          /* the same of the digest for TLS-ALPN-01 */
    uint64_t wanted_ms;           /* when a route last needed it, or the entry was created */
    uint64_t failed_ms, retry_ms; /* of this peer's last failed order, by its own clock */
    bool is_wanted;
    bool is_unsaved; /* its local file is out of date */
    char key[];
};

struct acme;
typedef struct acme_action acme_step(struct acme *acme);

/* The order, or the check of renewal information, that this peer is running. */
struct acme {
    struct certs_flow base;
    acme_step *then; /* follows the flow, the sleep or a successful response */
    char name[CERT_NAME_MAX + 1], key[CERT_NAME_MAX + 8];
    json_t *record, *directory, *account; /* owned; `record` is NULL unless an order is running */
    uint64_t etag, account_etag;
    bool is_check;
    json_t *polled; /* owned: the authority's order object as it was last read; may be NULL */
    unsigned polls;
    uint64_t paused_until; /* the authority is unavailable until then */
    /* The request. */
    acme_step *on_reply;
    json_t *url, *payload; /* owned; a NULL payload makes it a POST-as-GET */
    unsigned nonce_retries;
    struct buffer bytes, nonce; /* what an op or a request sends; a text */
    /* Its response. */
    struct buffer body;
    json_t *reply, *location; /* owned; may be NULL */
    uint64_t retry_after_ms;  /* 0: none was given */
    bool is_error;            /* its status is not 2xx */
};

struct certs {
    struct certs_config config;
    struct map entries; /* by key; owned */
    struct list stale;
    uint64_t wall_ms, serial, catalog_seen;
    bool is_filled; /* by a complete pass, also one before the restart */
    bool has_data_key, is_key_unsaved;
    uint8_t data_key[crypto_secretbox_KEYBYTES];
    struct acme acme;
    const char *obstacle; /* why this peer cannot start orders; or NULL */
    /* The entry whose `limited_until` pauses all orders, or NULL. It is valid only directly after
     * certs_follow_routes. */
    const struct cert_entry *limited;
};

/* --- JSON. A missing field reads as "" or 0. */

static inline const char *cert_text(const json_t *object, const char *field)
{
    const char *text = json_string_value(json_object_get(object, field));

    return text ? text : "";
}

static inline uint64_t cert_number(const json_t *object, const char *field)
{
    return (uint64_t)json_integer_value(json_object_get(object, field));
}

static inline bool cert_has_status(const json_t *object, const char *status)
{
    return strcmp(cert_text(object, "status"), status) == 0;
}

static inline uint64_t cert_lifetime(const json_t *record)
{
    return cert_number(record, "not_after") - cert_number(record, "not_before");
}

static inline json_t *acme_order(const struct acme *acme)
{
    return json_object_get(acme->record, "order");
}

/* Takes over `value`. */
static inline void cert_set(json_t *object, const char *field, json_t *value)
{
    (void)json_object_set_new(object, field, value);
}

/* --- certs_secret.c */

/* Returns bytes as a JSON string in base64url. */
json_t *certs_base64(struct slice bytes);
/* Decodes base64url, or base64, into `out`. */
bool certs_unbase64(const char *text, struct buffer *out);
/* Encrypt and decrypt with the data key. Wipe what certs_open returns with certs_wipe. */
json_t *certs_seal(const struct certs *certs, struct slice plain);
bool certs_open(const struct certs *certs, const char *sealed, struct buffer *plain);
void certs_wipe(struct buffer *plain);
/* Returns the record of the data key, which it creates if this peer has none. */
json_t *certs_wrap_key(struct certs *certs);
/* Adopts the data key of a record. False: no cluster key opens it, and this peer has another. */
bool certs_unwrap_key(struct certs *certs, const json_t *record);
/* Returns whether this peer's data key is that of a record. */
bool certs_has_key(const struct certs *certs, const json_t *record);
/* Returns whether this peer can and must write that record again. It is NULL if it was lost. */
bool certs_must_rewrap(const struct certs *certs, const json_t *record);
/* Writes the local file of the data key, and takes its contents. */
void certs_save_key(struct certs *certs);
bool certs_load_key(struct certs *certs, const json_t *file);

/* --- certs_mirror.c */

/* Returns the entry of a key, which it adds if `adds`. NULL: there is none, or no capacity. */
struct cert_entry *certs_entry(struct certs *certs, const char *key, bool adds);
/* Returns the name of an entry, or NULL if it is not that of a certificate. */
const char *certs_name(const struct cert_entry *entry);
/* Takes over a record that was read or written, or NULL if the key is absent. */
void certs_apply(struct certs *certs, const char *key, json_t *record, const struct result *result);
/* Serves the certificates that the data key now opens. */
void certs_serve_all(struct certs *certs);
/* Writes the local files that could not be written before. */
void certs_save_again(struct certs *certs);
/* Updates `is_wanted` from the routes and `limited` from the records, and frees the entries that
 * are of no use. */
void certs_follow_routes(struct certs *certs);
/* Returns whether two thirds of a certificate's lifetime have passed, or there is none. */
bool certs_is_old(const struct certs *certs, const json_t *record);
/* Returns whether the driver has been given the certificate that is in the record. */
bool certs_is_served(const struct cert_entry *entry);
/* Returns whether a valid wildcard of the operator's replaces an entry that is due for an order. */
bool certs_is_covered(struct certs *certs, const struct cert_entry *entry);
/* Returns whether the name of an entry needs an order. */
bool certs_needs_order(struct certs *certs, const struct cert_entry *entry);
/* Returns the fields of a record that describe a certificate. */
json_t *certs_record(const struct certs *certs, const char *chain, struct slice key,
                     const struct cert_facts *facts);
void certs_log(const struct certs *certs, bool is_warning, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* --- certs_sync.c, certs_edit.c */

/* Makes the next op of a flow one on a key, which it copies. It returns true. */
bool certs_op(struct certs_flow *flow, flow_step *step, enum op_kind kind, const char *key);
/* The same for a write that requires this entity tag, or if that is 0, that the key is absent. */
bool certs_swap(struct certs_flow *flow, flow_step *step, const char *key, struct slice body,
                uint64_t etag);
/* Does that for the record of the data key. */
bool certs_write_key(struct certs_flow *flow, flow_step *step, uint64_t etag);
/* Applies the result of an OP_GET of flow->key, or of a write that flow->flow.op still describes.
 * False: it has failed. */
bool certs_take(struct certs_flow *flow, const struct result *result);
/* Starts a flow that creates the namespace and the data key if necessary, and continues with
 * `then`, which may be NULL. */
void certs_prepare(struct certs_flow *flow, bool (*then)(struct certs_flow *flow));

/* --- acme_request.c */

/* These continue with `then` after a successful response, and otherwise fail the order. acme_post
 * takes over the payload. Only a request for the URL of newAccount carries the public key. */
struct acme_action acme_get(struct acme *acme, const char *url, acme_step *then);
struct acme_action acme_post(struct acme *acme, const char *url, json_t *payload, acme_step *then);
/* Returns the JWK of a private key, or NULL. acme_digest hashes its canonical form, or any text. */
json_t *acme_jwk(const struct certs *certs, struct slice key);
json_t *acme_digest(const json_t *value);
/* Returns the externalAccountBinding for a JWK, or NULL if its key is not in base64url. */
json_t *acme_binding(const struct certs *certs, const json_t *jwk, const char *url);

/* Writes the explanation in a problem document (RFC 8555 section 6.7), and returns `text`. */
const char *acme_reason(const json_t *problem, char text[CERT_ERROR_MAX]);

/* --- acme_challenge.c */

/* These continue an order with the response for its authorization, and for its challenge. */
acme_step acme_authorize, acme_answered;

/* --- acme_renewal.c */

/* Returns whether the time that the authority suggests has come; without one, certs_is_old. */
bool acme_is_renewal_due(const struct certs *certs, const json_t *record);
/* Returns whether the authority should be asked for that time, which acme_check does. */
bool acme_is_check_due(const struct certs *certs, const struct cert_entry *entry);
acme_step acme_check;
struct acme_action acme_check_fail(struct acme *acme, const char *reason);
/* Returns the field `renewal` for the certificate that replaces acme->record. */
json_t *acme_renewal_new(const struct acme *acme);

/* --- acme_order.c */

enum acme_fault {
    ACME_TRANSIENT, /* the order may be continued soon */
    ACME_REFUSED,   /* a new order is needed, later */
};
/* Records a failure, and ends the order. */
struct acme_action acme_fail(struct acme *acme, enum acme_fault fault, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns the pause after `count` failures, which triples each time. */
uint64_t acme_backoff(uint64_t first_ms, uint64_t max_ms, uint64_t count);
/* Returns a time in the future as a JSON number. */
json_t *acme_time(const struct acme *acme, uint64_t from_now_ms);
/* These write the record, and end the order if it has changed. acme_save also renews the lease. */
struct acme_action acme_write(struct acme *acme, acme_step *then);
struct acme_action acme_save(struct acme *acme, acme_step *then);
struct acme_action acme_sleep(struct acme *acme, uint32_t ms, acme_step *then);
/* Ends the order or the check without a write. */
acme_step acme_end;
/* Requests a new order. `replaces` identifies the present certificate (RFC 9773), or is NULL. */
struct acme_action acme_create(struct acme *acme, const char *replaces);
/* Renews the lease if it could end during a request, and continues with `then`. */
struct acme_action acme_hold(struct acme *acme, acme_step *then);
/* Polls the order again, when the authority has had time to work. */
struct acme_action acme_wait(struct acme *acme);
/* Registers the account again, because the authority does not know it. */
struct acme_action acme_register(struct acme *acme);
/* acme_must_wait returns whether a record has a pause or another peer's lease. Neither counts if a
 * clock that was ahead has set it. */
bool acme_must_wait(const struct certs *certs, const json_t *record);
void acme_close(struct acme *acme);

#endif
