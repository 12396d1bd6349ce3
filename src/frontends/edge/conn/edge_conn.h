/* edge_conn.h: what the connections of all protocols share: buffers, the order of replies,
 * back-pressure, deadlines, the memory budget and authentication. This module knows no protocol.
 *
 * A *protocol* is a `struct edge_protocol`: the callbacks that parse requests and render results.
 * It brings its own state at three levels:
 *
 *   peer        edge->states[listener]    made by `start`
 *   connection  a struct that begins with `struct edge_conn`, of `conn_size` bytes
 *   request     a struct that begins with `struct edge_slot`, of `slot_size` bytes
 *
 * A *slot* holds one request until its reply is in the output. The *ring* holds the slots of a
 * connection in the order of their requests. A *stream* is a reply that continues until one side
 * ends it. A *subscriber* is a connection that also receives messages between its replies.
 *
 * To *close* a connection is to stop reading; its requests are still answered. To *abort* it is to
 * drop its requests and its output as well. */
#ifndef GOSSAMER_EDGE_CONN_H
#define GOSSAMER_EDGE_CONN_H

#include "edge.h"
#include "ensure.h"
#include "prng.h"
#include "text/edge_text.h"

/* --- requests */

enum edge_slot_state {
    SLOT_FREE,
    SLOT_READING, /* the protocol is preparing an op */
    SLOT_OPEN,    /* an op is in flight */
    SLOT_READY,   /* the request's flow has prepared its next op */
    SLOT_DONE     /* the reply is complete */
};

/* A slot is zeroed for each request, except that its buffers keep small allocations. */
struct edge_slot {
    enum edge_slot_state state;
    struct buffer text;  /* for the protocol: copies of names and other short fields */
    struct buffer body;  /* for the protocol: a copy of the payload */
    struct buffer reply; /* the reply, while earlier ones are incomplete */
};

/* Slots move when the ring grows, so they are identified by number. */
struct edge_ring {
    const struct edge_protocol *protocol;
    uint8_t *slots;      /* owned */
    uint32_t capacity;   /* a power of two, or 0 */
    uint32_t head, tail; /* the numbers of the oldest request and of the next one */
    uint32_t open;       /* slots in SLOT_OPEN */
    uint32_t ready;      /* slots in SLOT_READY */
};

/* A reply, or a part of one, that is being rendered. */
struct edge_reply {
    struct edge_slot *slot;
    struct edge_out out;
    size_t start; /* its offset in out.buffer */
};

/* --- connections */

enum edge_phase {
    PHASE_HEAD,  /* between requests, or reading one that has no slot yet */
    PHASE_BODY,  /* reading the payload of a request that has a slot */
    PHASE_BATCH, /* starting the ops of a request that has been read; the input waits */
    PHASE_CLOSED
};

/* The outcome of a parsing step: WAIT for more bytes, step AGAIN, or an op goes OUT to the core. */
enum edge_step { STEP_WAIT, STEP_AGAIN, STEP_OUT };

/* What has authorized the present requests of a connection. All zero: nothing that can end. */
struct edge_credential {
    uint64_t token;      /* the id of an API token, or edge->admin_id */
    uint64_t expires_ms; /* of that token; 0: never */
    bool is_local;       /* the client needs no token, because the cluster requires none */
};

struct edge_conn {
    struct edge *edge;
    const struct edge_listener *listener;
    const struct edge_protocol *protocol; /* of the listener */
    enum edge_phase phase;
    bool is_loopback, is_trusted;
    bool is_fresh;      /* no byte has arrived yet */
    bool has_progress;  /* the client has read something since stall_since */
    bool is_stream;     /* the newest reply is a stream, so no request can follow */
    bool is_broken;     /* replies no longer reach the client */
    bool is_subscriber; /* counted in edge->subscribers */

    struct buffer input, output;
    size_t start; /* bytes of `input` that are consumed */
    size_t sent;  /* bytes of `output` that are sent */
    struct edge_ring ring;
    uint32_t number;              /* the slot of the request that is being parsed */
    instant now;                  /* as of the latest call */
    instant received;             /* when the latest input arrived */
    instant since;                /* when the present phase, or the idle time, began */
    instant stall_since;          /* since when output has been waiting */
    size_t held;                  /* this connection's share of edge->held */
    const char *limit_reason;     /* of edge_conn_over_limit, or NULL */
    struct address local, remote; /* of edge_conn_set_addresses; family 0 if unknown */
    struct audit_entry *audit;    /* owned; of the audited request in flight, or NULL */
    uint32_t deleted_keys;        /* by name in the present request; the protocol resets it */
    uint32_t writer;              /* token_writer of the client's API token, or 0 */
    struct edge_credential credential;
};

struct edge_protocol {
    size_t conn_size, slot_size;

    /* Implement edge_conn_next, edge_conn_reply and edge_conn_end. */
    bool (*next)(struct edge_conn *conn, struct op *op, uint32_t *slot);
    void (*reply)(struct edge_conn *conn, uint32_t number, const struct result *result);
    void (*end)(struct edge_conn *conn);
    /* Returns whether more input is useful now. */
    bool (*wants_read)(const struct edge_conn *conn);
    /* Returns when a request that has partly arrived must be complete. */
    instant (*deadline)(const struct edge_conn *conn);
    /* Called at that deadline, at the idle timeout, and when a stream needs a heartbeat. */
    void (*expire)(struct edge_conn *conn);

    /* --- The other callbacks are optional. */

    /* `start` allocates the state that a listener's connections share (NULL: out of memory).
     * `stop` frees what that state owns, and edge_delete frees the state itself. */
    void *(*start)(struct edge *edge, const struct edge_listener *listener);
    void (*stop)(struct edge *edge);
    /* Initialize a zeroed connection (false: out of memory), and free what it owns. */
    bool (*open)(struct edge_conn *conn);
    void (*close)(struct edge_conn *conn);
    /* Ends a connection whose credential has ended. Unless `is_final`, the client may yet
     * authenticate, or the clock may be wrong. NULL: a connection with a request is aborted. */
    void (*revoke)(struct edge_conn *conn, bool is_final);
    /* Frees what the protocol's part of a slot owns. The slot may be unused. */
    void (*release)(struct edge_slot *slot);
    /* Returns whether the unread input has to wait for requests in flight. */
    bool (*is_blocked)(const struct edge_conn *conn);
    /* For protocols whose requests in flight point into the input: returns whether the consumed
     * input may be discarded, given that `coming` more bytes have arrived. */
    bool (*may_discard)(struct edge_conn *conn, size_t coming);
    /* Delivers a message to a subscriber. Returns false if the result belongs to a request. */
    bool (*push)(struct edge_conn *conn, const struct result *result);
    /* Returns the bytes that the protocol has taken from the input for an incomplete request. */
    size_t (*partial)(const struct edge_conn *conn);
    /* Returns the bytes of memory that the protocol holds, apart from the buffers above. */
    size_t (*held)(const struct edge_conn *conn);
    /* Returns whether an op that is not a plain read nevertheless changes nothing. */
    bool (*only_reads)(const struct edge_conn *conn, uint32_t number);
    /* Returns whether `held` already counts the reply to a request, so that it is not refused. */
    bool (*is_reserved)(const struct edge_conn *conn, uint32_t number);
    /* Appends metrics in the Prometheus text format. */
    void (*put_metrics)(struct edge_out *out, const struct edge *edge);
};

/* --- the peer */

/* The allocations of an idle connection, pooled for the next one that becomes active. */
struct edge_spare {
    struct buffer input, output;
    struct edge_ring ring;
};
#define EDGE_SPARES_MAX 1024u

struct edge {
    struct edge_config config;
    struct prng prng;
    bool is_leaving;           /* the driver is stopping */
    uint64_t wall_ms, wall_us; /* the wall clock */
    uint64_t born_ms;          /* its first value */
    uint64_t uptime_ms;        /* how far it has advanced since; setting it back has no effect */
    enum status wall_status;   /* edge_set_wall_status */
    uint64_t unconfirmed_ms;   /* the machine's own time, while that may be the right one; else 0 */
    struct edge_fault fault;   /* scratch: why the present request is refused */
    size_t held;               /* bytes of EDGE_BUDGET that are in use */
    uint32_t subscribers;
    uint64_t admin_id;        /* the token id that config.admin_token would have, or 0 */
    struct edge_audit *audit; /* owned; NULL until the first audited request */
    uint32_t spare_count;
    struct edge_spare spares[EDGE_SPARES_MAX]; /* owned; a stack */
    const struct edge_listener *listeners;     /* the table */
    uint32_t listener_count;
    void *states[]; /* owned; one for each listener */
};

/* --- edge_slot.c */
static inline uint32_t edge_ring_count(const struct edge_ring *ring)
{
    return ring->tail - ring->head;
}
/* edge_ring_cell returns the memory for a slot number, whether it is in use or not. */
static inline struct edge_slot *edge_ring_cell(const struct edge_ring *ring, uint32_t number)
{
    return (void *)(ring->slots + (number & (ring->capacity - 1)) * ring->protocol->slot_size);
}
/* edge_ring_at returns a slot that is in use. */
static inline struct edge_slot *edge_ring_at(const struct edge_ring *ring, uint32_t number)
{
    ensure(number - ring->head < edge_ring_count(ring));
    return edge_ring_cell(ring, number);
}
/* edge_ring_push takes the slot for the next request. It returns NULL if memory runs out. */
struct edge_slot *edge_ring_push(struct edge_ring *ring, uint32_t *number);
/* edge_ring_flush moves finished replies to `output` in order. It returns false if that is full. */
bool edge_ring_flush(struct edge_ring *ring, struct buffer *output);
/* edge_ring_close frees all slots, and leaves an empty ring. */
void edge_ring_close(struct edge_ring *ring);

/* --- edge_conn.c */
void edge_conn_close(struct edge_conn *conn);
void edge_conn_abort(struct edge_conn *conn);
/* edge_conn_has_capacity implements back-pressure. It returns false while too much is unsent or in
 * flight, after a stream has begun, and while the next request waits for earlier ones. */
bool edge_conn_has_capacity(const struct edge_conn *conn);
/* edge_conn_flush moves the replies that no earlier request holds up to the output. */
void edge_conn_flush(struct edge_conn *conn);
/* edge_reply_begin starts the reply of a slot, or a part of it, with a payload of about `size`
 * bytes. edge_reply_end finishes it, and unless `is_more` the request as well. */
void edge_reply_begin(struct edge_conn *conn, uint32_t number, struct edge_reply *reply,
                      size_t size);
void edge_reply_end(struct edge_conn *conn, struct edge_reply *reply, bool is_more);
/* edge_push_begin starts a message to a subscriber, and edge_push_end finishes it. False: the
 * connection is closed, or has been aborted because the client reads too slowly. */
bool edge_push_begin(struct edge_conn *conn, struct edge_out *out, size_t size);
void edge_push_end(struct edge_conn *conn, struct edge_out *out);

/* --- edge_budget.c */
/* edge_budget_update measures a connection. edge_budget_trim frees large buffers of an idle one. */
void edge_budget_update(struct edge_conn *conn);
void edge_budget_trim(struct edge_conn *conn);
/* edge_budget_keeps returns whether state that outlasts a request may grow from `kept` bytes by
 * `more`. If not, it sets edge->fault. */
bool edge_budget_keeps(struct edge_conn *conn, size_t kept, size_t more);
/* edge_budget_reply passes a result to the protocol, or a refusal if it is a large result of a read
 * and does not fit the budget. */
void edge_budget_reply(struct edge_conn *conn, uint32_t slot, const struct result *result);

/* --- edge_access.c: authentication. A client's scopes are a set of TOKEN_* bits. */
enum edge_scope { SCOPE_NONE, SCOPE_READ, SCOPE_WRITE, SCOPE_METRICS, SCOPE_ADMIN };
/* edge_auth_has_admin returns whether an admin token is configured. */
bool edge_auth_has_admin(const struct edge_config *config);
/* edge_auth_is_pending returns whether the peer has yet to receive its cluster's tokens, so that
 * a token that it does not know may be valid. */
bool edge_auth_is_pending(const struct edge_config *config);
/* edge_auth_is_required returns whether clients need a token. If not, clients on this machine have
 * every scope, and others have none. */
bool edge_auth_is_required(const struct edge_config *config);
/* edge_auth_token returns the scopes of the secret `given`. It sets `token` to the API token with
 * that secret, or to NULL. A token that has expired by an unconfirmed clock is set, but has no
 * scopes, so that the caller can ask the client to retry. */
unsigned edge_auth_token(const struct edge *edge, struct slice given, const struct token **token);
/* edge_auth_granted returns the scopes of an API token, which may be NULL. */
unsigned edge_auth_granted(const struct token *token);
/* edge_auth_permits returns whether `scopes` include `scope`. If not, it sets `fault`. */
bool edge_auth_permits(enum edge_scope scope, unsigned scopes, struct edge_fault *fault);
/* edge_auth_covers is token_covers, except that an application reaches only those of its namespaces
 * that have been created. A write would otherwise start one without history or quota. */
bool edge_auth_covers(const struct edge *edge, const struct token *token, struct slice ns,
                      struct slice key);
/* edge_auth_bind makes the connection end with the credential that has just authorized it: an API
 * token, or for NULL the admin token, or the absence of tokens. */
void edge_auth_bind(struct edge_conn *conn, const struct token *token);
/* edge_auth_enforce ends the connection if that credential has ended. */
void edge_auth_enforce(struct edge_conn *conn);
/* A credential that is stored in a key, as S3's are, is trusted only briefly after it was read. */
struct edge_lease {
    uint64_t read_ms, version; /* the wall clock and tokens_version before the read */
};
struct edge_lease edge_lease_begin(const struct edge *edge);
bool edge_lease_is_valid(const struct edge *edge, const struct edge_lease *lease);

/* --- edge_audit.c: the audit log. A connection has at most one audited request in flight. */
enum audit_outcome { AUDIT_OK, AUDIT_FAILED, AUDIT_UNKNOWN };
#define AUDIT_ID_SIZE 41u /* the time of an entry's first request, a dash and 16 hex digits */
/* edge_audit_begin marks the present request as audited, once its client is authorized. `action` is
 * a literal. `token` is the id of the client's API token or 0, and `s3_key` the id of its access
 * key or empty. edge_audit_target then appends to the name of what the request changes. */
void edge_audit_begin(struct edge_conn *conn, const char *action, uint64_t token,
                      struct slice s3_key);
void edge_audit_target(struct edge_conn *conn, struct slice text);
/* Begins an entry, or separates the next target if the request already has one. */
void edge_audit_next_target(struct edge_conn *conn, const char *action, uint64_t token);
/* edge_audit_folder makes the folder of a file the target. Entries of many folders are merged. */
void edge_audit_folder(struct edge_conn *conn, struct slice bucket, struct slice path);
/* edge_audit_common_folder returns the longest common prefix that ends with a slash. */
struct slice edge_audit_common_folder(struct slice a, struct slice b);
#define AUDIT_BULK_KEYS 10u /* a request that deletes this many named keys is audited */
/* edge_audit_keys counts keys that the request deletes by name. It begins an entry if there are
 * many and the request has none yet. */
void edge_audit_keys(struct edge_conn *conn, uint64_t token, struct slice ns, uint32_t count);
/* edge_audit_end records the request of conn->audit, which must not be NULL. */
void edge_audit_end(struct edge_conn *conn, enum audit_outcome outcome);
/* edge_audit_recent puts the entries that are in memory into an object, under their ids. */
void edge_audit_recent(const struct edge *edge, json_t *entries);
/* edge_audit_close reports the entries that are not stored as lost, and frees all. */
void edge_audit_close(struct edge *edge);

/* --- edge_peer.c: what protocols need to know about this peer and its cluster */
/* edge_is_strong returns whether the keys of a namespace are linearizable. */
bool edge_is_strong(const struct edge *edge, struct slice ns);
/* edge_database_number returns the number of the Redis database that a namespace is to an
 * application, or to other clients if `app` is empty. It returns -1 if there is none. */
int edge_database_number(const struct edge *edge, struct slice app, struct slice ns);
/* edge_key_is_writable returns whether a client may write or delete a key. False: `fault`. */
bool edge_key_is_writable(const struct edge *edge, struct slice ns, struct slice key,
                          struct edge_fault *fault);
/* edge_setting_text returns the first value of a setting of the daemon, or an empty slice. A reload
 * invalidates it, unless the setting takes effect only at the next start. */
struct slice edge_setting_text(const struct edge *edge, const char *key);
/* edge_member_tag returns the rest of the member's tag that starts with `name`, such as "etcd=",
 * or an empty slice. */
struct slice edge_member_tag(const struct result_member *member, const char *name);
/* edge_member_listens returns the address and the scheme ("http://") of the listener that a member
 * advertises in that tag, or false if our clients cannot reach one. `self` is this peer or NULL. */
bool edge_member_listens(const struct result_member *member, const struct result_member *self,
                         const char *name, struct slice *scheme, struct address *at);

#endif
