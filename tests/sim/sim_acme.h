/* sim_acme.h: the profile `certs`. sim_certs.c runs the certificates of each peer as the daemon
 * does, and sim_acme.c is the certificate authority.
 *
 *   C1  a peer serves only certificates that were issued for the name and the key, never returns to
 *       an older one, and serves the same after a restart
 *   C2  no name gets another certificate before its renewal is due; without faults, each
 *       certificate takes one order and one validation, and none expires
 *   C3  without faults, the Retry-After of a rate limit is respected; for a limit on the account,
 *       by all names at all peers
 *   C4  no disk holds a private key in plain text
 *   C5  after the faults, every peer serves a valid certificate for every name
 *   C6  no challenge is answered twice
 *   C7  without faults, a revoked certificate is replaced early, by an order that names it */
#ifndef GOSSAMER_SIM_ACME_H
#define GOSSAMER_SIM_ACME_H

#include "certs.h"
#include "sim_edge.h"

#define ACME_NAMES 3u /* "0.example" and so on */
#define ACME_ORDERS_MAX 2000u
#define ACME_LIFETIME_MS 60000u
#define ACME_SECRET "PRIVATE" /* begins every private key */

/* What a peer would answer to a validation. */
struct acme_answers {
    char thumbprint[64];
    uint8_t digests[ACME_NAMES][CERT_DIGEST_SIZE];
};

struct acme_authority {
    struct sim *sim;
    struct prng rng;
    const struct acme_answers *answers[FRONT_PEERS_MAX];
    bool is_busy;            /* it rejects nonces, limits orders and loses responses */
    bool has_renewal_info;   /* it implements RFC 9773, and revokes a certificate of each name */
    instant account_limited; /* when the account reached its limit; 0: never */
    char jwk[200], thumbprint[64], x[64];
    bool is_nonce_fresh[UINT16_MAX + 1];
    uint16_t nonce;
    struct acme_order {
        uint32_t name;
        enum { ORDER_PENDING, ORDER_READY, ORDER_VALID, ORDER_INVALID } status;
        instant shown; /* until then, clients see the previous status */
        bool is_alpn;  /* the type of the challenge that was answered */
        bool replaces; /* the order names the certificate that it replaces */
        char chain[100];
    } orders[ACME_ORDERS_MAX];
    uint32_t order_count;
    struct {
        instant issued, limited_until;
        instant revoked; /* when its latest certificate is revoked; 0: never */
        bool is_ordered; /* since it was last issued */
    } names[ACME_NAMES];
};

/* A response, with the memory of its slices. */
struct acme_reply {
    struct acme_response response;
    char body[FRONT_TEXT_SIZE], nonce[8], location[40];
};

/* Keys are random texts, and a chain is "NAME PUBLIC-KEY NOT-BEFORE". acme_seed starts a run. */
extern const struct certs_crypto ACME_CRYPTO;
void acme_seed(uint64_t seed);
/* Checks C7. */
void acme_check_revoked(const struct acme_authority *authority);
void acme_serve(struct acme_authority *authority, const struct acme_action *request,
                struct acme_reply *reply);

#endif
