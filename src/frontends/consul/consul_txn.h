/* consul_txn.h: a transaction of Consul's API while it runs. consul_txn_body.c parses it,
 * consul_txn.c reads and commits its keys, and consul_verb.c evaluates its operations. */
#ifndef GOSSAMER_CONSUL_TXN_H
#define GOSSAMER_CONSUL_TXN_H

#include "blob.h"
#include "consul_impl.h"

#define CONSUL_VERBS_MAX 128u     /* operations of a transaction, as in Consul */
#define CONSUL_TXN_KEYS_MAX 1024u /* keys, including those of trees; each is read on its own */

/* The verbs that write come first. */
enum consul_verb_kind {
    VERB_SET,
    VERB_CAS,
    VERB_LOCK,
    VERB_UNLOCK,
    VERB_DELETE,
    VERB_DELETE_CAS,
    VERB_DELETE_TREE,
    VERB_GET,
    VERB_GET_OR_EMPTY,
    VERB_GET_TREE,
    VERB_CHECK_INDEX,
    VERB_CHECK_SESSION,
    VERB_CHECK_NOT_EXISTS,
};

enum consul_verb_error {
    VERB_OK,
    VERB_STALE,
    VERB_MISSING,
    VERB_EXISTS,
    VERB_HELD,
    VERB_DELAYED,
    VERB_NOT_HOLDER,
    VERB_NO_SESSION,
};

/* One operation. */
struct consul_verb {
    enum consul_verb_kind kind;
    struct blob *key, *value; /* owned; the key of a tree is its prefix */
    uint64_t flags, index;
    struct consul_id session;
    char session_text[CONSUL_UUID_TEXT]; /* as the client has sent it, for error messages */
    struct consul_lock lock;             /* VERB_LOCK: of the session; zero if it does not exist */
    bool has_ttl;                        /* and whether it has a TTL */
    enum consul_verb_error error;
};

/* The state of a key at one point of the transaction. */
struct consul_state {
    struct consul_entry entry;
    struct slice value;
    bool exists;
    bool is_written; /* by an operation so far */
};

struct consul_txn_key {
    struct blob *name;   /* owned */
    struct blob *stored; /* owned; the value that was read, if an operation returns it */
    struct consul_state before, now;
    uint64_t revision, etag; /* of the value that was read */
    struct consul_delay delay;
    bool is_tested; /* the outcome depends on `before`, so the key must not change meanwhile */
    bool is_shown;  /* a result has the indexes of its new value */
};

/* An element of `Results`. */
struct consul_txn_row {
    const struct consul_txn_key *key;
    struct consul_state state;
};

struct consul_txn {
    struct consul_verb *verbs;   /* owned */
    struct consul_txn_key *keys; /* owned; sorted by name once all are known */
    uint32_t verb_count, key_count, key_capacity;
    struct buffer rows; /* of struct consul_txn_row */
    uint32_t at;        /* the verb or key with which the flow is busy */
    size_t read_size;   /* bytes of the stored values */
    size_t held;        /* bytes that count towards the peer's memory budget */
    struct slice scope; /* the key prefix to which the client's token is limited */
    unsigned attempts;
    bool may_read;      /* the client's token has the scope `read` */
    bool shows_results; /* false for a PUT, which answers only true or false */
    bool has_errors, is_done;
};

static inline bool consul_verb_is_tree(const struct consul_verb *verb)
{
    return verb->kind == VERB_GET_TREE || verb->kind == VERB_DELETE_TREE;
}

/* consul_verb_covers returns whether an operation concerns a key. */
static inline bool consul_verb_covers(const struct consul_verb *verb, struct slice key)
{
    return consul_verb_is_tree(verb) ? slice_has_prefix(key, blob_slice(verb->key))
                                     : slice_equal(key, blob_slice(verb->key));
}

/* consul_txn_start prepares the first op. It returns false after consul_fail. */
bool consul_txn_start(struct flow *flow);
/* consul_verbs_run applies the operations to the keys as they were read. It sets the keys' `now`,
 * the rows and the errors, and returns false if there are too many rows. */
bool consul_verbs_run(struct consul_txn *txn);

#endif
