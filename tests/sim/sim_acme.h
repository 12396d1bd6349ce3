/* sim_acme.h: the profile `certs`. sim_certs.c runs the certificates of each peer as the daemon
 * does, and sim_acme.c is the certificate authority.
 *
 *   C1  a peer serves only certificates that were issued for the name and the key, never returns to
 *       an older one, and serves the same after a restart
 *   C2  no name gets another certificate before its renewal is due; without faults, each
 *       certificate takes one order and one validation, and none expires
 *   C3  without faults, the authority's Retry-After is respected
 *   C4  no disk holds a private key in plain text
 *   C5  after the faults, every peer serves a valid certificate for every name */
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
    bool is_busy; /* it rejects nonces, limits orders and loses responses */
    char jwk[200], thumbprint[64], x[64];
    bool is_nonce_fresh[UINT16_MAX + 1];
    uint16_t nonce;
    struct acme_order {
        uint32_t name;
        enum { ORDER_PENDING, ORDER_READY, ORDER_VALID, ORDER_INVALID } status;
        instant validated; /* when the order has left ORDER_PENDING; clients see that later */
        char chain[100];
    } orders[ACME_ORDERS_MAX];
    uint32_t order_count;
    struct {
        instant issued, limited_until;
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
void acme_serve(struct acme_authority *authority, const struct acme_action *request,
                struct acme_reply *reply);

#endif
