/* consul_keys.h: Consul's keys, sessions and transactions (docs/internals/consul.md). Each request
 * runs one flow. A procedure that several routes share takes over the flow, and calls a given step
 * when it has succeeded. If an op fails, the flow ends with that result. */
#ifndef GOSSAMER_CONSUL_KEYS_H
#define GOSSAMER_CONSUL_KEYS_H

#include "http/edge_http.h"
#include "txn.h"

/* The index that this peer last returned for a listing of Consul's keys (consul_list.c). */
#define EDGE_LISTINGS_MAX 32768u /* five times NODE_WAITS_MAX, so that hardly any is evicted */
#define EDGE_LISTINGS_WAYS 16u   /* entries in which a prefix may be stored */
struct edge_listing {
    uint64_t name, content; /* hashes of the prefix, and of the keys with their entity tags */
    uint64_t index;
    uint64_t used_ms; /* wall clock time of the last request; 0: the entry is free */
};

/* The state of the listener. */
#define CONSUL_POLLS_MAX 4096u
struct consul_memory {
    struct edge_listing listings[EDGE_LISTINGS_MAX];
    /* Counts the equal blocking queries that have begun to wait in this second (consul_wait_ms). */
    struct consul_poll {
        uint64_t tag; /* a hash of the query, plus the second */
        uint32_t count;
    } polls[CONSUL_POLLS_MAX];
};

/* The low bits of a key's index, below the time: jq and JavaScript keep 53 bits of a number. */
#define CONSUL_INDEX_BITS 12u
#define CONSUL_INDEX_MASK ((1u << CONSUL_INDEX_BITS) - 1)
#define CONSUL_INDEX_MISSING 1u /* of a key about which nothing is known */

#define CONSUL_META_MAX 48u        /* bytes that consul_entry_meta writes */
#define CONSUL_UUID_TEXT 37u       /* bytes of a session id as text, with the terminator */
#define CONSUL_SESSIONS "session/" /* the prefix of their keys in SESSIONS_NAMESPACE */
#define CONSUL_RECORD_NAME                                                                         \
    (48u + NAME_SIZE_MAX)          /* bytes of a key in that namespace, with the terminator */
#define CONSUL_DELAY_MAX_MS 60000u /* Consul shortens longer lock delays to this */

struct consul_ask;
struct consul_txn;

/* A session id. All bytes are zero if there is no session. */
struct consul_id {
    uint8_t bytes[16];
};

/* The lock on a key, as stored in META_LOCK. */
struct consul_lock {
    struct consul_id session;
    uint32_t index;    /* LockIndex */
    uint16_t delay_ms; /* of the session */
    bool deletes;      /* the session has the behavior `delete` */
};

/* The fields of a key, except its name and value. */
struct consul_entry {
    uint64_t flags, created, modified;
    struct consul_lock lock;
    bool is_recreated; /* a transaction has deleted the key and set it again */
};

/* The session that a request has read last (consul_lease.c). */
struct consul_session {
    flow_step *done;
    struct consul_id id;
    char name[CONSUL_RECORD_NAME];
    json_t *record;  /* owned; NULL: the session does not exist, or has ended */
    bool has_delay;  /* its lock delay may still be running */
    bool notes_keys; /* reading it adds the keys that it remembers to the holders */
    unsigned waits;  /* for the confirmation of a death, since one was last confirmed */
};

/* The held keys that a request has seen (consul_holder.c). */
struct consul_holders {
    flow_step *done;
    struct buffer
        keys;          /* n x (session | revision u64 | length u16 | metadata | length u16 | key) */
    size_t at, next;   /* the offsets of the one that is being checked, and of the next one */
    size_t batches_at; /* the keys before this offset are read again, and released one by one */
    struct slice key;  /* the one that is being checked */
    uint32_t delay_ms; /* what is left of the lock delay of its session */
    unsigned attempts; /* to release it */
    bool has_ended;    /* the last check has found a session that has ended */
    bool is_optional;  /* a stale read continues if the check fails */
};

/* A blocking query answers as soon as it has read again after its last wait. */
enum consul_turn { TURN_READ, TURN_LAST };

/* The state of a request for keys or sessions. */
struct consul_keys {
    struct flow flow;
    struct edge *edge;   /* borrowed */
    struct label app_ns; /* of an application's keys; empty for other clients */
    char sessions[CONSUL_RECORD_NAME - CONSUL_UUID_TEXT + 1]; /* how their names begin */
    struct op read; /* sent first, and again after a wait; it has the namespace lock, if any */
    enum consul_turn turn;
    enum edge_problem problem; /* why the request has failed, if no result says so */
    const char *detail;
    struct buffer request; /* the body of flow.op */
    struct consul_session session;
    struct consul_holders holders;
    uint32_t session_reads; /* since the last wait */
    bool is_settled;        /* the holders of what is being read have just been checked */
    /* One key. */
    flow_step *resume; /* handles the result of `read` */
    struct op write;
    uint64_t etag; /* of the value that the client knows; 0: there is none */
    uint64_t flags;
    uint8_t meta[CONSUL_META_MAX];
    /* Listings. */
    struct watch_cursor cursor; /* from before the first page of a listing */
    uint64_t newest, print;     /* of what was listed: the last change; a sum over all of it */
    uint64_t previous;          /* `print` of the previous pass over the keys */
    uint32_t listed, counted;   /* the keys of this pass, and those of a snapshot before it */
    unsigned repeats;           /* passes before this one */
    unsigned wakeups;           /* events that have ended a wait */
    bool is_full;               /* it has no place in one answer */
    size_t last_size;
    uint8_t last[KEY_SIZE_MAX + 1]; /* the last key that was listed */
    /* Sessions and transactions. */
    json_t *reply;          /* owned; the response of a session route, or NULL */
    unsigned status;        /* and its status; 0: the flow has not finished */
    struct consul_txn *txn; /* owned */
};

/* --- consul_keys.c */
/* consul_keys_begin reads the query and prepares `keys`. NULL: call->fault. */
struct consul_ask *consul_keys_begin(struct edge_call *call);
/* consul_needs_strong sets call->fault and returns false unless the namespace is strong. */
bool consul_needs_strong(struct edge_call *call);
/* consul_next makes `op` the next op of a flow, and `step` the handler of its result. */
bool consul_next(struct flow *flow, const struct op *op, flow_step *step);
/* consul_fail ends a flow with a problem; `detail` is a constant. It returns false. */
bool consul_fail(struct flow *flow, enum edge_problem problem, const char *detail);
/* consul_keys_refuse answers with that problem and returns true, if there is one. */
bool consul_keys_refuse(struct edge_answer *answer);
/* consul_wait_ms returns the time for the next wait of a blocking query. The end of a session
 * changes no key by itself, so a query that `polls` for one waits a second at a time, or longer if
 * other queries poll for the same, or if it has read many sessions. */
uint32_t consul_wait_ms(struct flow *flow, bool polls);
/* consul_get_op returns a linearizable read. */
struct op consul_get_op(const struct consul_keys *keys, struct slice ns, struct slice key);
/* consul_part_add appends a part to the transaction in `keys->request`. consul_commit sends it. */
void consul_part_add(struct consul_keys *keys, const struct txn_part *part);
bool consul_commit(struct flow *flow, flow_step *step);

/* consul_is_read returns whether a read has succeeded, even if it has found nothing. */
static inline bool consul_is_read(const struct result *result)
{
    return result->status == STATUS_OK || result->status == STATUS_MISSING;
}
/* consul_lock returns the op that locks all keys with a prefix, or releases the lock `held`. */
static inline struct op consul_lock(struct slice ns, struct slice prefix, uint64_t held)
{
    return (struct op){.kind = OP_NSLOCK, .lock = held, .ns = ns, .nslock = {ns, prefix}};
}
/* consul_lock_has_failed returns false also if such a lock does not exist in this cluster. */
static inline bool consul_lock_has_failed(const struct result *result)
{
    return result->status != STATUS_OK && result->status != STATUS_UNSUPPORTED &&
           result->status != STATUS_NO_ORDER;
}

/* --- consul_entry.c */
/* consul_item_is_key returns whether a listed key is a plain value, and no part of a large file. */
bool consul_item_is_key(const struct result_item *item);
/* consul_value_of returns the plain value that a read has found, or NULL. */
const struct result_value *consul_value_of(const struct result *result);
/* consul_kv_index returns the ModifyIndex of a value, consul_revision_index that of a revision. */
uint64_t consul_kv_index(const struct result_value *value);
uint64_t consul_revision_index(uint64_t revision);
/* consul_missing_index returns the index of an absent strong key for a client that knows the index
 * `known`. `deleted` is the revision of its tombstone, or 0. */
uint64_t consul_missing_index(uint64_t known, uint64_t deleted);
/* consul_entry_of decodes the fields of a value. */
struct consul_entry consul_entry_of(const struct result_value *value);
/* consul_entry_meta encodes the metadata of a write. Without `sets_lock`, the key keeps its lock.
 */
struct slice consul_entry_meta(const struct consul_entry *entry, bool sets_lock,
                               uint8_t buffer[CONSUL_META_MAX]);
/* consul_meta_release copies metadata into `buffer`, and removes the session from the copy. */
struct slice consul_meta_release(struct slice meta, uint8_t buffer[META_SIZE_MAX]);
/* consul_entry_put appends a key as a JSON object, and consul_name_put its name as a string. */
void consul_entry_put(struct edge_out *out, struct slice key, const struct consul_entry *entry,
                      struct slice value);
void consul_name_put(struct edge_out *out, struct slice key);
/* consul_id_read parses a UUID. For any other text it returns false, and gives an id that no
 * session has; that of the empty text is zero. */
bool consul_id_read(struct slice text, struct consul_id *id);
/* consul_id_text formats an id, and returns `text`. */
char *consul_id_text(const struct consul_id *id, char text[CONSUL_UUID_TEXT]);
/* consul_id_equal compares two ids. */
static inline bool consul_id_equal(const struct consul_id *a, const struct consul_id *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}
/* consul_is_held returns whether a session holds a lock, as far as the key knows. */
static inline bool consul_is_held(const struct consul_lock *lock)
{
    return !consul_id_equal(&lock->session, &(struct consul_id){{0}});
}

/* --- consul_record.c: the JSON document that describes a session */
/* consul_record_parse makes a record from the body of session/create. NULL: call->fault. */
json_t *consul_record_parse(struct edge_call *call, struct slice body, const struct consul_id *id);
/* consul_record_lock returns what a key stores about the session, without a LockIndex. */
struct consul_lock consul_record_lock(const json_t *record);
/* consul_record_number returns one of the fields "ttl_ms", "peer" and "incarnation". */
uint64_t consul_record_number(const json_t *record, const char *name);
/* consul_record_judge returns what follows for a session from this peer's copy of the catalog. */
enum consul_verdict { SESSION_ALIVE, SESSION_FAILED, SESSION_FAILED_IF_DEAD };
enum consul_verdict consul_record_judge(const struct edge *edge, const json_t *record);

/* --- consul_lease.c: sessions and lock delays in SESSIONS_NAMESPACE */
/* consul_lease_read reads a session into `keys->session`. It ends one whose checks have failed. */
bool consul_lease_read(struct flow *flow, const struct consul_id *id, flow_step *done);
/* consul_lease_create stores `session.record`. consul_lease_renew renews the session that was read,
 * and consul_lease_end ends it. Afterwards, `session.record` is NULL unless the session exists. */
bool consul_lease_create(struct flow *flow, const struct consul_id *id, flow_step *done);
bool consul_lease_renew(struct flow *flow, flow_step *done);
bool consul_lease_end(struct flow *flow, flow_step *done);
/* consul_lease_remember makes the session that was read remember a key, if it still exists. */
bool consul_lease_remember(struct flow *flow, struct slice key, flow_step *step);
/* consul_lease_require adds the condition that a session exists to a transaction. The session then
 * remembers the `count` keys. */
void consul_lease_require(struct consul_keys *keys, const struct consul_id *id, bool has_ttl,
                          const struct slice *names, uint32_t count);

/* What is known about the lock delay of a key or of an ended session. */
struct consul_delay {
    uint32_t left_ms;
    uint64_t revision; /* at which it was last started; 0: it is not stored */
};
/* consul_delay_read requests the lock delay of a key, or with an empty key that of the session that
 * was read. `step` passes the result to consul_delay_of, which returns false if it is an error. */
bool consul_delay_read(struct flow *flow, struct slice key, flow_step *step);
bool consul_delay_of(struct flow *flow, const struct result *result, struct consul_delay *delay);
/* consul_delay_start adds the start of a key's lock delay to a transaction. consul_delay_require
 * adds the condition that none was started after `revision`. */
void consul_delay_start(struct consul_keys *keys, struct slice key, uint32_t ms);
void consul_delay_require(struct consul_keys *keys, struct slice key, uint64_t revision);

/* --- consul_holder.c */
/* consul_holder_add adds a key to `keys->holders`; `value` is NULL if the key was not read.
 * consul_holder_note does so, and returns true, if the value names a session. */
void consul_holder_add(struct consul_keys *keys, const struct consul_id *id, struct slice key,
                       const struct result_value *value);
bool consul_holder_note(struct consul_keys *keys, struct slice key,
                        const struct result_value *value);
/* consul_holders_check releases or deletes each of those keys whose session has ended. `done` must
 * not use the result that it gets. */
bool consul_holders_check(struct flow *flow, flow_step *done);

/* --- consul_kv.c, consul_list.c */
enum edge_verdict consul_kv_get(struct edge_call *call);
enum edge_verdict consul_kv_put(struct edge_call *call);
enum edge_verdict consul_kv_body(struct edge_call *call, struct slice body);
enum edge_verdict consul_kv_delete(struct edge_call *call);
void consul_kv_read(struct edge_answer *answer, const struct result *result);
void consul_kv_written(struct edge_answer *answer, const struct result *result);
/* consul_kv_missing answers that there is no such key. */
void consul_kv_missing(struct edge_answer *answer, uint64_t index);
/* consul_list begins a listing of all keys with a prefix. */
enum edge_verdict consul_list(struct edge_call *call, struct slice prefix);
void consul_list_reply(struct edge_answer *answer, const struct result *result);
/* consul_list_index returns the index of the listing `keys.read`, from `print` and `newest`. */
uint64_t consul_list_index(const struct consul_ask *ask);

/* --- consul_session.c: routes. All begin with consul_session, and continue with one of the rest.
 */
enum edge_verdict consul_session(struct edge_call *call);
enum edge_verdict consul_session_create(struct edge_call *call, struct slice body);
enum edge_verdict consul_session_destroy(struct edge_call *call, struct slice body);
enum edge_verdict consul_session_renew(struct edge_call *call, struct slice body);
enum edge_verdict consul_session_info(struct edge_call *call, struct slice body);
enum edge_verdict consul_session_list(struct edge_call *call, struct slice body);
void consul_session_reply(struct edge_answer *answer, const struct result *result);

/* --- consul_txn_body.c, consul_txn_reply.c: /v1/txn, and PUT with `acquire` or `release` */
enum edge_verdict consul_txn(struct edge_call *call);
enum edge_verdict consul_txn_body(struct edge_call *call, struct slice body);
void consul_txn_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict consul_txn_lock(struct edge_call *call, struct slice body);
void consul_txn_lock_reply(struct edge_answer *answer, const struct result *result);
/* consul_txn_close frees the transaction of a request, if it has one. */
void consul_txn_close(struct consul_keys *keys);

#endif
