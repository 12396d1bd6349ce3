/* node_subsystem.h: subsystems, the parts of a node that keep state or work in the background
 * (docs/internals/architecture.md#subsystems).
 *
 *   subsystem   A row of node_subsystems.def, and a `struct node_subsystem` in one of the folders.
 *   state       Its `struct node_NAME`, at node->state.NAME. Only its own folder may use that.
 *   hook        A function of a subsystem that the node calls when something has happened. A folder
 *               thus notifies higher folders without knowing them. Hooks run in the order of the
 *               table, and `close` in the opposite order. */
#ifndef GOSSAMER_NODE_SUBSYSTEM_H
#define GOSSAMER_NODE_SUBSYSTEM_H

#include "crdt.h"
#include "message.h"
#include "node_timer.h"
#include "op.h"
#include "place.h"
#include "swim.h"

enum subsystem {
#define SUBSYSTEM(id, name) SUBSYSTEM_##id,
#include "node_subsystems.def"
    SUBSYSTEM_COUNT
};

union node_states {
    struct {
#define SUBSYSTEM(id, name) struct node_##name *name;
#include "node_subsystems.def"
    };
    void *all[SUBSYSTEM_COUNT];
};

struct node_link;
struct node_task;
struct quorum_output;
struct sync_output;
struct node_write;

/* A row that garbage collection has tried to remove. */
struct node_collected {
    struct slice key;
    uint32_t partition;
    enum status status; /* anything but OK: the row is still there */
    size_t bytes;
    uint64_t gone;    /* its crdt_object_gone */
    bool is_dead;     /* it was a tombstone */
    bool is_volatile; /* node_value_is_volatile */
};

/* The rows of the next write of node_persist. Each subsystem may add one. */
struct node_sys_rows {
    struct store_row *rows;
    uint32_t count;
};

/* The steps of garbage collection that a subsystem can delay. */
enum gc_step {
    GC_STEP_ANY_ROUND, /* starting a round in any partition */
    GC_STEP_ROUND,     /* starting one in this partition */
    GC_STEP_DROP,      /* deleting the rows that a round has agreed on */
    GC_STEP_PURGE,     /* deleting leftover rows, because the owner `peer` has a later epoch */
};

/* Every member may be zero. */
struct node_subsystem {
    size_t state_size; /* the state is allocated with the node, zeroed; 0: by its subsystem */

    /* --- the life of a node */
    bool (*open)(struct node *node);     /* the node was created. False: out of memory */
    bool (*founded)(struct node *node);  /* it has joined a cluster, or another one. The same */
    void (*reopened)(struct node *node); /* the store was opened again, so writes may be lost */
    void (*booted)(struct node *node);   /* the store is open and `sys` is read */
    void (*close)(struct node *node);    /* frees what the state owns, also if `open` has failed */

    /* --- time and clients */
    void (*timer)(struct node *node); /* the time of node_wake has come */
    void (*tick)(struct node *node);  /* once a second, while the peer is open and not leaving */
    size_t ticks_always;              /* not 0: also while it is not */
    void (*cancel)(struct node *node, ticket asker);
    void (*show)(struct node *node, struct result_cluster *status);
    void (*gauges)(struct node *node); /* the metrics are about to be read */
    void (*traced)(struct node *node, const struct result_event *event);

    /* --- its own rows, in the family `sys` */
    const struct replicated_list *list; /* node_replicated.h */
    const char *sys_prefix;             /* of the rows that `load` receives at a start */
    void (*load)(struct node *node, struct slice key, struct slice body);
    void (*persist)(struct node *node, struct node_sys_rows *rows); /* after node_persist_soon */
    void (*save)(struct node *node);                                /* once a second */

    /* --- the rows of keys */
    void (*row_queued)(struct node *node, struct node_write *write, struct slice row_key,
                       const struct crdt_object *object);
    void (*row_stored)(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status);
    void (*row_collected)(struct node *node, const struct node_collected *row);
    void (*row_corrupt)(struct node *node, struct slice row_key);
    /* A row was read by the scrubber or by a count. It may have changed since. */
    void (*row_scanned)(struct node *node, struct slice row_key, const struct crdt_object *object);
    /* A GC round has read a page. The subsystem may keep a row in `kept` for the next page. */
    void (*page_scanned)(struct node *node, const struct store_row *rows, uint32_t count,
                         struct blob **kept);
    /* A count or a start has read the current content of a row. */
    void (*row_counted)(struct node *node, struct slice row_key, const struct crdt_object *object);
    /* Appends the hash prefixes of the rows that the next start must pass to `row_counted`. For a
     * row that is written later, `row_queued` must set `needs_count`. */
    void (*needs_count)(struct node *node, struct buffer *prefixes);
    /* Returns whether a namespace may have rows in the partitions of a replica class. */
    bool (*may_store)(struct node *node, struct slice ns, unsigned class);
    void (*purged)(struct node *node, uint32_t partition); /* its outdated rows are being deleted */
    void (*rows_lost)(struct node *node);                  /* see node_history_note_loss */
    /* These return whether garbage collection must keep a strong key for now, or delay a step. */
    bool (*keeps_row)(struct node *node, struct slice row_key, const struct crdt_object *object);
    bool (*delays_gc)(struct node *node, enum gc_step step, uint32_t partition, uint64_t peer);

    /* --- requests for many rows */
    /* A listing that is a child task has received a page. */
    void (*listed)(struct node *node, struct node_task *child, const struct quorum_output *page);
    bool (*lock_has_member)(struct node *node, uint64_t lock, uint64_t id8); /* a namespace lock */

    /* --- anti-entropy */
    /* A partition was pulled or given, or a round has ended. */
    void (*synced)(struct node *node, const struct sync_output *output);
    /* Takes a pulled row that belongs to another partition now; see node_misplaced_carry. */
    bool (*carries_row)(struct node *node, struct slice row_key, struct slice object,
                        uint16_t batch);
    bool (*hurries_sync)(struct node *node); /* it waits for rounds, which then run more often */

    /* --- other peers */
    void (*linked)(struct node *node, struct node_link *link); /* before any queued request */
    void (*link_refused)(struct node *node, const struct node_link *link); /* in its handshake */
    void (*seed_linked)(struct node *node, struct node_link *link);
    void (*seed_failed)(struct node *node, enum status reason);
    void (*peer_lost)(struct node *node, uint64_t id8, link_id unsent); /* see node_peer_lost */
    void (*probe)(struct node *node, uint64_t to, struct message *ping_or_ack); /* may add to it */
    void (*rank_changed)(struct node *node, const struct swim_output *change);
    void (*place_changed)(struct node *node, uint64_t id8);
    void (*space_changed)(struct node *node, const struct space_record *record, bool is_received);
};

#define SUBSYSTEM_MEMBERS (sizeof(struct node_subsystem) / sizeof(void *))

struct node_hooks {
    const struct node_subsystem *const *table;
    unsigned opened; /* subsystems */
    /* For each member, the subsystems that set it, and then NULL. */
    const struct node_subsystem *users[SUBSYSTEM_MEMBERS][SUBSYSTEM_COUNT + 1];
    struct node_timer timers[SUBSYSTEM_COUNT];
};

/* Loops over the subsystems that have a hook. `it` points to a pointer to each. */
#define node_each_hook(node, hook, it)                                                             \
    for (const struct node_subsystem *const *it =                                                  \
             (node)->hooks->users[offsetof(struct node_subsystem, hook) / sizeof(void *)];         \
         *it; it++)
/* Calls a hook of all subsystems. The arguments are the hook's own, and begin with `node`. */
#define node_call_hooks(hook, ...)                                                                 \
    node_each_hook (node, hook, hook##_user)                                                       \
    (*hook##_user)->hook(__VA_ARGS__)

/* Sets `result` if a hook is true for any subsystem. */
#define node_ask_hooks(result, hook, ...)                                                          \
    node_each_hook (node, hook, hook##_user)                                                       \
    (result) = (result) || (*hook##_user)->hook(__VA_ARGS__)

/* Allocates and opens the subsystems of a table. False: out of memory. */
bool node_subsystems_open(struct node *node, const struct node_subsystem *const *table);
void node_subsystems_close(struct node *node);
/* Sets the one timer of a subsystem. INSTANT_NEVER stops it. */
void node_wake(struct node *node, enum subsystem subsystem, instant when);
/* Does the same, unless the timer is set to an earlier time. */
void node_wake_by(struct node *node, enum subsystem subsystem, instant when);
bool node_is_waking(const struct node *node, enum subsystem subsystem);
/* Returns whether any subsystem delays a step of garbage collection. */
bool node_gc_is_delayed(struct node *node, enum gc_step step, uint32_t partition, uint64_t peer);
/* Returns whether any subsystem needs a strong key that garbage collection could remove. */
bool node_row_is_kept(struct node *node, struct slice row_key, const struct crdt_object *object);

/* A module such as swim must not be called while it is running. Its outputs are therefore deferred:
 * node_defer returns `size` bytes to fill in, and node_run_deferred passes them to `handle`, in
 * order. */
void *node_defer(struct node *node, void (*handle)(struct node *node, const void *output),
                 size_t size);
void node_run_deferred(struct node *node);

#endif
