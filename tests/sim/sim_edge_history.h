/* sim_edge_history.h: a history of list-append transactions, shared by the clients of all
 * protocols. A key holds the ids of the transactions that appended to it, as a Redis list or as a
 * string of fixed-width tokens ("00017,00023,"). Every read thus reveals the order of all earlier
 * writes. */
#ifndef GOSSAMER_SIM_EDGE_HISTORY_H
#define GOSSAMER_SIM_EDGE_HISTORY_H

#include "sim_edge.h"

#define FRONT_OPS_MAX 4u    /* of one transaction */
#define FRONT_TOKEN "%05u," /* what a transaction appends: its id */
#define FRONT_TOKEN_SIZE 6u
#define FRONT_APPENDS_MAX 256u /* to one key */
#define FRONT_VALUE_SIZE (FRONT_APPENDS_MAX * FRONT_TOKEN_SIZE + 1)

/* Where a key is stored. RESP, HTTP and Consul clients share the strings. */
enum front_store { FRONT_STRINGS, FRONT_LISTS, FRONT_ETCD_KEYS, FRONT_STORE_COUNT };

/* A read or an append. Key number N has the name "kN". */
struct front_op {
    uint32_t key;
    uint32_t other; /* a script may choose this key instead; equal to `key` otherwise */
    bool is_append;
    bool has_length; /* the reply has shown the length of the key after this operation */
    uint32_t length;
};

struct front_txn {
    uint32_t id, client;
    enum front_outcome outcome;
    uint32_t after;    /* the number of transactions that had completed when it was sent */
    uint32_t previous; /* the transaction before it on its connection, or 0 */
    uint32_t session;
    uint32_t count;
    struct front_op ops[FRONT_OPS_MAX];
};

struct front_history *front_history_new(struct front *front);
void front_history_delete(struct front_history *history);
/* Returns a key that has never been used. */
uint32_t front_history_new_key(struct front_history *history, enum front_store store);
/* Draws `count` distinct keys (at most 4) from the few that are in use. */
void front_history_keys(struct front_history *history, enum front_store store, uint32_t *keys,
                        uint32_t count);
enum front_store front_history_store(const struct front_history *history, uint32_t key);
/* Records that the client sends a transaction now. */
struct front_txn *front_txn_begin(struct front_client *client);
struct front_txn *front_txn_find(struct front_client *client, uint32_t id);
struct front_op *front_txn_add(struct front_txn *txn, uint32_t key, bool is_append);
/* Records what an operation returned: a string, an array of elements, null, or a length. */
void front_txn_observe(struct front_client *client, struct front_op *op, const json_t *value);
void front_txn_observe_text(struct front_client *client, struct front_op *op, const char *text);
void front_txn_end(struct front_client *client, struct front_txn *txn, enum front_outcome outcome);
/* L14: records the stored value of a string key as a read that completes now. */
void front_history_stored(struct front_history *history, struct slice name, struct slice value);
/* Calls `read` for each key of a store that has had no final read yet. It returns the value. */
void front_history_audit(struct front_client *client, enum front_store store,
                         json_t *(*read)(struct front_client *client, uint32_t key));
/* Checks F1 to F3 once every key has had its final read. */
void front_history_check(struct front_history *history);

#endif
