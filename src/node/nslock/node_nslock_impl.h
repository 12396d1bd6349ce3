/* node_nslock_impl.h: what only the files of the namespace lock share. */
#ifndef GOSSAMER_NODE_NSLOCK_IMPL_H
#define GOSSAMER_NODE_NSLOCK_IMPL_H

#include "node_nslock.h"
#include "rows.h"

typedef void node_nslock_start(struct node *node, const struct op *op, ticket asker);

/* A prefix that no key has: a lock on the settings alone. */
#define NSLOCK_NO_KEYS slice_of("", 1)
#define NSLOCK_RENEW_US INSTANT_MS(250)
#define NSLOCK_LEASE_US INSTANT_S(3)
#define NSLOCK_KEYS_MAX (4u << 20) /* bytes of keys in one message */

/* What a lease makes its peer do. The numbers are on the wire. */
enum nslock_mode {
    NSLOCK_RELEASED,
    NSLOCK_TRACK,     /* Log the keys that are created, deleted, locked or given another expiry. */
    NSLOCK_PAUSE,     /* Delay the writes of clients, and log all keys that change nevertheless. */
    NSLOCK_EXCLUSIVE, /* Delay all requests of clients, and refuse peers that are not members. */
    NSLOCK_FLUSH,     /* The same, but start the requests whose keys are clean. */
};

/* Whether a peer has synced the settings that it knows. The numbers are on the wire. */
enum nslock_saved { NSLOCK_UNSAVED, NSLOCK_SAVED, NSLOCK_NO_SPACE };

/* The keys that a lock covers. */
struct nslock_scope {
    struct slice names; /* of namespaces, separated by spaces */
    struct slice prefix;
};

/* What a holder knows of one peer. */
struct nslock_peer {
    uint64_t id8;
    uint64_t lease;   /* identifies the peer's lease; 0: it has not replied */
    uint64_t logged;  /* bytes of its log that have arrived */
    uint32_t poll;    /* the latest that it has answered */
    instant asked_at; /* of the oldest request without a reply; 0: none */
    bool is_member;
    bool is_drained; /* it has no earlier request in flight */
    enum nslock_saved saved;
};

enum nslock_phase {
    NSLOCK_JOINING,    /* waits for enough members */
    NSLOCK_DRAINING,   /* waits until the members have finished earlier requests */
    NSLOCK_WORKING,    /* the client deletes keys, or the snapshot reads them */
    NSLOCK_VALIDATING, /* waits for the last poll */
};

struct nslock_holder {
    struct list link;
    uint64_t id;  /* at random; of two exclusive locks, the lower one goes first */
    ticket asker; /* the request that waits for a reply; 0: none */
    struct op op; /* the client's request; its slices are in `memory` */
    struct blob *memory;
    struct nslock_scope scope;
    enum nslock_mode mode;
    enum nslock_phase phase;
    struct nslock_peer *peers; /* owned; capacity CELL_MAX */
    uint32_t peer_count;
    uint32_t poll;
    uint64_t layout; /* in which the members were last found to be a quorum */
    uint64_t time;   /* of all its deletions in the history; 0: there is no history */
    instant began, polled_at, used_at;
    unsigned restarts;
    bool is_lost;                     /* a member has lost its lease, or a part of its log */
    struct nslock_snapshot *snapshot; /* owned; NULL: the lock is exclusive */
    struct nslock_flush *flush;       /* owned; NULL unless the mode is NSLOCK_FLUSH */
    bool is_flushed;
    bool is_saving; /* polls carry the new settings, and request that they are synced */
};

struct node_nslocks {
    struct list holders, leases;
    struct list delayed; /* requests of clients, the oldest first */
    bool has_moves;      /* the keys of a namespace are moving to another placement */
};

/* --- node_nslock_lease.c */

/* Returns the state, which is allocated at its first use. NULL: out of memory. */
struct node_nslocks *node_nslocks(struct node *node);
/* Removes the first namespace from `names`, and returns it. */
struct slice node_nslock_next_name(struct slice *names);
bool node_nslock_has_key(const struct nslock_scope *scope, struct slice ns, struct slice key);
/* Returns a time after `after`, and after all versions and reads of the scope that this peer knows
 * of. Without any history, it returns `after`. */
uint64_t node_nslock_next_time(struct node *node, const struct nslock_scope *scope, uint64_t after);
/* Returns whether this peer has the lease of a flush that overlaps with `scope`. */
bool node_nslock_is_flushing(const struct node *node, const struct nslock_scope *scope);
/* Returns whether this peer has the lease of an overlapping exclusive lock that goes first. */
bool node_nslock_is_preceded(const struct node *node, const struct nslock_holder *holder);

/* --- node_nslock_holder.c */

/* Returns the holder of a lock at this peer, or NULL. */
struct nslock_holder *node_nslock_find(struct node *node, uint64_t id);
/* Starts the next poll. */
void node_nslock_poll(struct node *node, struct nslock_holder *holder);
/* Returns whether all members have answered the latest poll. */
bool node_nslock_is_polled(const struct nslock_holder *holder);
/* Returns whether this peer has sent no poll for so long that the other leases have expired. */
bool node_nslock_has_stalled(const struct node *node, const struct nslock_holder *holder);
/* Handles a peer's reply to a poll. */
void node_nslock_replied(struct node *node, uint64_t from, const struct message_nslocked *reply);
/* Sends the digests of clean keys to all members. */
void node_nslock_announce(struct node *node, const struct nslock_holder *holder,
                          struct slice digests);
/* Advances a holder, and frees it when it has finished. `start` runs a change of settings. */
void node_nslock_step(struct node *node, struct nslock_holder *holder, node_nslock_start *start);
void node_nslock_free(struct nslock_holder *holder);
/* Returns whether the lock `id` is held here, and relies on the peer `id8`. */
bool node_nslock_has_member(struct node *node, uint64_t id, uint64_t id8);
/* Passes a page to the snapshot or flush whose child has listed it. */
void node_nslock_listed(struct node *node, struct node_task *child,
                        const struct quorum_output *done);

/* --- node_flush.c */

/* Appends a key to a request for clean keys. False: there is no space. */
bool node_flush_append(struct buffer *keys, struct slice ns, struct slice key);
/* Returns the name under which a flush remembers a key. It is stored in `digest`. */
struct slice node_flush_digest(const struct node *node, struct slice ns, struct slice key,
                               struct hash16 *digest);
struct nslock_flush *node_flush_new(struct node *node, const struct nslock_scope *scope);
void node_flush_free(struct nslock_flush *flush);
/* Handles a member's request for clean keys. */
void node_flush_wanted(struct node *node, struct nslock_holder *holder, struct slice keys);
/* Takes in a page of the walk. */
void node_flush_listed(struct nslock_flush *flush, const struct quorum_output *done);
/* Advances a flush. INCOMPLETE: it is still running. OK: all keys are clean. */
enum status node_flush_step(struct node *node, struct nslock_holder *holder);

/* --- node_snapshot.c */

struct nslock_snapshot *node_snapshot_new(struct node *node);
void node_snapshot_free(struct nslock_snapshot *snapshot);
/* Takes in a page of the walk. */
void node_snapshot_listed(struct node *node, struct nslock_holder *holder,
                          const struct quorum_output *done);
/* Takes in the keys that a member has logged: n x (size u16 | key). */
void node_snapshot_changed(struct node *node, struct nslock_holder *holder, struct slice keys);
/* Advances a snapshot. INCOMPLETE: it is still running. OK: it has replied to its client. */
enum status node_snapshot_step(struct node *node, struct nslock_holder *holder);

#endif
