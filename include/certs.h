/* certs.h: the certificates of the proxy, which all peers share, and an ACME client (RFC 8555) that
 * orders them (docs/internals/certificates.md). The module is pure. Its driver runs ops and HTTP
 * requests, and provides the cryptography of X.509.
 *
 *   record     a key of CERTS_NAMESPACE: the certificate of one name, and the state of its order
 *   mirror     this peer's copy of all records, from which it serves
 *   data key   encrypts the private keys; it is stored encrypted by the cluster key
 *   authority  the cluster's own CA, which signs the peers' certificates; it has a record like a
 * name holder     the peer that is running a name's order; it has a lease in the record
 *
 * The flows of this module own no memory, so a driver may abandon them. */
#ifndef GOSSAMER_CERTS_H
#define GOSSAMER_CERTS_H

#include "bytes.h"
#include "flow.h"

#define CERT_AUTHORITY "@ca"     /* the name of the authority, which no host can have */
#define CERTS_MAX 10000u         /* names */
#define CERT_NAME_MAX 253u       /* bytes */
#define CERT_NAMES_MAX 100u      /* of one certificate */
#define CERT_CHAIN_MAX 32768u    /* bytes of PEM */
#define CERT_KEY_MAX 8192u       /* bytes of PEM */
#define CERT_RECORD_MAX 61440u   /* bytes of JSON */
#define CERT_DIGEST_SIZE 32u     /* SHA-256 */
#define CERT_ERROR_MAX 1024u     /* bytes of a message, with its terminating zero */
#define ACME_RESPONSE_MAX 65536u /* bytes of a body */
#define ACME_TIMEOUT_MS 10000u   /* of one HTTP request */

struct catalog;
struct certs;
struct json_t;
struct seal_keyring;

/* What a certificate says. */
struct cert_facts {
    uint64_t not_before_ms, not_after_ms;
    char issuer[128];
    /* Its Authority Key Identifier, and the content bytes of its serial number in DER. A size is 0
     * if the field is missing or too long. */
    uint8_t issuer_key[64], serial[32];
    size_t issuer_key_size, serial_size;
    bool is_authority; /* it may sign other certificates */
    unsigned name_count;
    char names[CERT_NAMES_MAX][CERT_NAME_MAX + 1]; /* its DNS names, in lower case */
};

/* The keys that these functions make and sign with are ECDSA keys on P-256, in PEM. A function that
 * returns false has run out of memory, or could not read its key. */
struct certs_crypto {
    void (*random)(void *into, size_t size);
    bool (*new_key)(struct buffer *key);
    bool (*public_key)(struct slice key, uint8_t x_and_y[64]);
    bool (*sign)(struct slice key, struct slice message, uint8_t r_and_s[64]);
    bool (*request)(struct slice key, const char *name, struct buffer *der); /* a PKCS #10 CSR */
    /* Returns NULL, or why the chain cannot be served with this key. */
    const char *(*inspect)(struct slice chain, struct slice key, struct cert_facts *facts);
};

enum acme_challenge { ACME_HTTP_01 = 1, ACME_TLS_ALPN_01 = 2 };

struct certs_config {
    struct certs_crypto crypto;
    const struct catalog *catalog;      /* its routes say which names need a certificate */
    const struct seal_keyring *keyring; /* the current cluster keys */
    uint64_t self;                      /* this peer's id8 */
    /* The texts are borrowed. With an empty directory, this peer orders nothing. */
    const char *directory, *email, *eab_id, *eab_key;
    unsigned challenges; /* the enum acme_challenge that it may use, as bits */

    void *context; /* of the following */
    /* Serves a certificate for a name, or none if the chain is empty. */
    void (*serve)(void *context, const char *name, struct slice chain, struct slice key);
    /* Answers TLS-ALPN-01 for a name with this digest, or no longer if that is NULL. */
    void (*challenge)(void *context, const char *name, const uint8_t *digest);
    /* Answers HTTP-01 with this thumbprint of the account's key. */
    void (*account)(void *context, struct slice thumbprint);
    /* Replaces a local file for certs_load, or deletes it if `bytes` is empty. After a failure it
     * is called again at each pass. */
    bool (*save)(void *context, const char *file, struct slice bytes);
    void (*log)(void *context, bool is_warning, const char *text);
    /* Returns whether this peer serves TLS and the cluster has certificates. May be NULL. */
    bool (*is_needed)(void *context);
};

/* --- the mirror (certs_mirror.c) */

/* certs_new returns NULL if memory runs out. Abandon all flows before certs_delete. */
struct certs *certs_new(const struct certs_config *config);
void certs_delete(struct certs *certs);
/* certs_set_wall sets the cluster's time, in milliseconds since 1970. */
void certs_set_wall(struct certs *certs, uint64_t wall_ms);
/* certs_load takes a file that `save` has written, so that a peer serves without a quorum after a
 * restart. The files may come in any order. False: it is damaged. */
bool certs_load(struct certs *certs, struct slice bytes);
/* certs_is_ready returns false while a peer needs certificates, and has never read all of them.
 * It accepts NULL. */
bool certs_is_ready(const struct certs *certs);
/* certs_interval_ms returns how often a peer that serves certificates must run certs_sync. */
uint32_t certs_interval_ms(const struct certs *certs);

enum cert_state { CERT_VALID, CERT_EXPIRING, CERT_EXPIRED, CERT_PENDING, CERT_STATES };

/* The texts are valid until the next call into this module. */
struct cert_view {
    const char *name, *issuer, *error; /* the last two may be NULL */
    enum cert_state state;
    bool is_manual;
    uint64_t not_before_ms, not_after_ms, next_attempt_ms; /* 0: none */
    uint32_t failures;
    const char *chain, *sealed_key; /* empty if there is no certificate yet */
};
/* certs_export_key returns the private key of a view as a JSON string in PEM, or NULL if this peer
 * cannot decrypt it. */
struct json_t *certs_export_key(const struct certs *certs, const struct cert_view *view);
/* certs_each visits the names that have a certificate or need one, in no particular order. */
void certs_each(struct certs *certs, void (*visit)(void *context, const struct cert_view *view),
                void *context);

/* --- flows (certs_sync.c, certs_edit.c). A flow has failed if the status of its last result is an
 * error and `is_done` is false. `error` is then NULL, or says why. */

struct certs_flow {
    struct flow flow;
    struct certs *certs; /* a parameter */
    bool is_done;
    const char *error;
    /* Private. */
    bool (*then)(struct certs_flow *flow);
    bool maintains;
    uint64_t serial;
    char key[CERT_NAME_MAX + 8], text[CERT_RECORD_MAX];
};

/* certs_sync brings the mirror up to date. If it `maintains`, it also encrypts the data key with a
 * new cluster key, and deletes the records that no route has needed for a while. */
void certs_sync(struct certs_flow *flow, bool maintains);
/* certs_remove deletes the record of a name. If there is none, it is not done, and its last
 * result is OK, or NO_ORDER in a cluster that has never had a certificate. */
void certs_remove(struct certs_flow *flow, struct slice name);

struct certs_add {
    struct certs_flow base;
    /* A parameter. The last two store the certificate under CERT_AUTHORITY alone. */
    enum {
        CERT_ADD_NAMES,
        CERT_ADD_AUTHORITY,
        CERT_ADD_NEXT_AUTHORITY /* only in place of the one that this peer serves, or of none */
    } mode;
    struct cert_facts facts; /* the outcome */
    /* Private. */
    unsigned added;
    uint64_t etag; /* of the authority that it replaces; 0: none */
    char chain[CERT_CHAIN_MAX + 1], key[CERT_KEY_MAX + 1];
};
/* certs_add stores a certificate under each of its names. It returns NULL, or why it refuses. */
const char *certs_add(struct certs_add *add, struct slice chain, struct slice key);

/* --- orders (acme_*.c). One order runs at a time. */

/* What the driver must do next. */
struct acme_action {
    enum {
        ACME_IDLE,  /* no order is running */
        ACME_FLOW,  /* run `flow`, then call acme_continue */
        ACME_HTTP,  /* send the request, then call acme_respond */
        ACME_SLEEP, /* wait, then call acme_continue */
    } kind;
    struct flow *flow;
    const char *url;
    struct slice body; /* of a POST of application/jose+json; empty: a GET */
    uint32_t sleep_ms;
};

struct acme_response {
    unsigned status; /* 0: there was none, and `body` says why */
    struct slice body, nonce, location, retry_after;
};

/* acme_start begins an order, or a check for renewal information, if one is due. Call it whenever
 * the mirror has been synchronized. */
struct acme_action acme_start(struct certs *certs);
struct acme_action acme_continue(struct certs *certs);
struct acme_action acme_respond(struct certs *certs, const struct acme_response *response);

#endif
