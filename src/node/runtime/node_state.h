/* node_state.h: a node as all folders see it: pieces of work, writes and reads in flight, the
 * rooms, and what each folder above core keeps, of which core knows no more than the name. */
#ifndef GOSSAMER_NODE_STATE_H
#define GOSSAMER_NODE_STATE_H

#include "balance.h"
#include "bytes.h"
#include "catalog.h"
#include "crdt.h"
#include "date.h"
#include "ensure.h"
#include "hash.h"
#include "heap.h"
#include "kad.h"
#include "list.h"
#include "map.h"
#include "node.h"
#include "pool.h"
#include "prng.h"
#include "quorum.h"
#include "swim.h"
#include "sync.h"
#include "wire.h"

#include "node_above.h"
#include "node_cell.h"
#include "node_clock.h"
#include "node_link.h"
#include "node_outcome.h"
#include "node_owners.h"
#include "node_peer.h"
#include "node_subsystem.h"
#include "node_task.h"
#include "node_unproved.h"

#define NODE_LINK_QUEUE_MAX (2 * FRAME_BODY_MAX)            /* bytes waiting for a handshake */
#define PARTITION_MAP_SIZE ((1u << PARTITION_BITS_MAX) / 8) /* a bit for each partition */
#define GC_ROUNDS_MAX 12u                                   /* GC rounds at once */
#define GC_CHUNK_ROWS 64u /* rows that one of them deletes in a batch */
#define NODE_OWED_ROWS 1u /* bits of the row NODE_SYS_OWED */
#define NODE_OWED_LIFE 2u
#define NODE_TRIAL_RESERVE 0xFFFFFFFEu  /* like NODE_TRIAL, but it may use the reserve */
#define NODE_TRIAL UINT32_MAX           /* partition of a write that looks for room: none has it */
#define NODE_LOOKUP_JOIN 1ull           /* number of the lookup for ourselves: no task has it */
#define NODE_SYS_CELL "founding/parted" /* behind the founding, before the lists */
#define NODE_SYS_FLOOR "history"        /* node_policy.c */
#define NODE_SYS_OWED "owed"            /* node_owed.c */
#define NODE_SYS_PROMISED "promised"    /* node_strong_absent.c */
#define NODE_SYS_REWINDS "rewinds"      /* node_rewind.c */
#define NODE_SYS_REWOUND "rewound"
#define NODE_SYS_SEEDS "seeds"       /* node_join_keep */
#define NODE_SYS_SEQUENCE "sequence" /* node_sequence.c; read after the members */
#define NODE_SYS_MEMBER "member/"    /* names of rows of `sys` begin with it */
#define NODE_SYS_SPACE "space/"
#define NODE_SYS_PLACE "place/"

/* Test, set and clear one bit of a bitmap, such as a map of partitions. */
static inline bool bitmap_has(const uint8_t *bits, size_t at)
{
    return bits[at / 8] >> at % 8 & 1;
}

static inline void bitmap_set(uint8_t *bits, size_t at)
{
    bits[at / 8] |= (uint8_t)(1u << at % 8);
}

static inline void bitmap_clear(uint8_t *bits, size_t at)
{
    bits[at / 8] &= (uint8_t)~(1u << at % 8);
}

/* Append the size of a slice in 8, 16 or 32 bits, and then its bytes. The size must fit. */
static inline void write_sized8(struct writer *out, struct slice bytes)
{
    write_u8(out, (uint8_t)bytes.size);
    write_slice(out, bytes);
}

static inline void write_sized16(struct writer *out, struct slice bytes)
{
    write_u16(out, (uint16_t)bytes.size);
    write_slice(out, bytes);
}

static inline void write_sized32(struct writer *out, struct slice bytes)
{
    write_u32(out, (uint32_t)bytes.size);
    write_slice(out, bytes);
}

/* What a MESH is about. */
enum mesh_about {
    MESH_KEYS = 1,     /* by live copies: node_copies.c */
    MESH_SIZES = 2,    /* of namespaces: node_spaces.c */
    MESH_PICTURE = 3,  /* node_picture.c */
    MESH_CHANNELS = 4, /* node_listeners.c */
    MESH_LACKING = 9,  /* partitions that the sender is recovering: node_available.c */
    MESH_DEATH = 12,   /* whether another peer is dead: node_death.c */
};

/* Why the answer for a subtree of cells is incomplete. */
enum mesh_gap {
    GAP_NONE,
    GAP_OLDER,  /* the contacts in a cell run a version that answers only for itself */
    GAP_SILENT, /* a cell has not answered, or lacks the majority that a quorum read needs */
};

/* Where the node is between two openings of its store. Client work waits for NODE_OPEN. */
enum node_phase { NODE_CLOSED, NODE_READING, NODE_SCANNING, NODE_OPEN, NODE_ENDING, NODE_STOPPED };

/* The lists for which node_persist_is_synced is known. */
enum synced_list { SYNCED_PLACES, SYNCED_SPACES, SYNCED_LISTS };

/* One EFFECT_WRITE in flight: one object row and its index row, or rows of our own. */
struct node_write {
    uint64_t ticket, task; /* task 0: nobody waits */
    void (*done)(struct node *node, const struct node_write *write,
                 enum status status); /* or NULL */
    uint64_t next_joined;             /* the ticket of the next write in the same effect; 0: none */
    bool is_joined;                   /* it is part of an atomic write (node_atomic.c) */
    bool is_dependent; /* it contains a row of a queued atomic write, without the other rows */
    bool is_object;
    bool is_delete; /* of the row and its index row; `record` is empty */
    bool is_copy;   /* fetched by anti-entropy: no client is about to read it */
    bool is_quiet;  /* of a key with one order: clients see no change */

    uint64_t expires_ms;  /* of an evictable row */
    bool is_evictable;    /* the eviction policy of its namespace does not protect the key */
    bool is_collecting;   /* it deletes rows of `partition` for garbage collection */
    bool has_chunks;      /* the row or the one before it is a chunk or the root of chunks */
    bool needs_count;     /* see the hook of that name */
    bool deletes_root;    /* of a set or map */
    bool changes_listing; /* it creates, deletes or locks a key, or changes its expiry */
    bool had_before, was_dead, is_dead, was_split, is_split; /* nothing live; several values */
    bool was_volatile, is_volatile;                          /* node_value_is_volatile */
    enum subsystem list;    /* the replicated list whose rows it has */
    uint32_t gc, partition; /* gc: a round's, 0: none */
    struct hash16 before, after;
    struct persist_marks {
        uint64_t promised;              /* the bound for promises that it stores; 0: none */
        uint64_t changes[SYNCED_LISTS]; /* of the lists that it stores whole; 0: it does not */
    } persisted;
    uint64_t journaled;      /* the number of its last entry in the journal; 0: it has none */
    uint64_t newest;         /* largest stamp in the object, if somebody watches */
    bool is_held;            /* it is a tombstone that history needs */
    uint64_t gc_due;         /* wall ms at which the object will need a GC round; 0: never */
    uint64_t gone, had_gone; /* crdt_object_gone of the row, and of the one before */
    size_t bytes, had_bytes; /* of the row; of the one before, 0: none */
    struct blob *row_key, *record;
};

struct node_read;
/* Receives a page, and must end the read or continue it. */
typedef void node_read_loaded(struct node *node, struct node_read *read, const struct event *event);

/* One EFFECT_READ in flight. It is for one row (ROW), or a page of a listing (LIST), of a scan
 * (ROWS) or of a comparison (LEAF). */
struct node_read {
    uint64_t ticket;
    node_read_loaded *loaded;
    struct node_walk *walk; /* that the page is for, unless it was stopped */
    struct blob *row_key;   /* ROW; LIST: keys asked for by name; ROWS: a namespace */
    struct list tasks;      /* ROW */
    uint64_t peer, request; /* who asked, his request. LEAF: request: sync token; GC: round */
    uint16_t partition;
    uint32_t gc;                      /* LEAF, ROWS: the GC epoch when the read began */
    struct buffer rows;               /* LIST: packed so far; */
    uint32_t limit, count;            /* as many as are wanted; are in it */
    uint64_t layout, gone_ms;         /* LIST: of the question */
    bool is_last, is_bad, has_passed; /* nothing follows; a row is damaged; some were passed */
    bool is_stale;           /* ROW: what it brings is older than what was committed since */
    struct blob *until;      /* LIST: where the range ends; how index rows of `row_key` begin */
    struct buffer epochs;    /* LIST: see ROWS */
    size_t key_from, key_at; /* LIST: the part of `row_key` that is being read */
    uint32_t named;          /* LIST: keys of `row_key` before `key_from` */
    instant ends;            /* LIST: when the page stops growing */
    uint64_t at;             /* ROWS: as in the message, like the next two */
    bool is_backup, with_versions;
    struct blob *head_key; /* ROWS: it is read into `rows`, and then the range from `until` */
};

/* The request ids from here on belong to the node's own flows: rollbacks, programs and batches.
 * Their results are not effects, but wait in a list until the end of the step. */
#define TICKET_OWN (UINT64_C(0xFF) << 56)
#define TICKET_FLOW_SHIFT 48
#define TICKET_OF(flow) (TICKET_OWN | (ticket)(flow) << TICKET_FLOW_SHIFT)
enum own_flow { OWN_ROLLBACK, OWN_PROGRAM, OWN_BATCH, OWN_FLOWS };
struct node_own_reply {
    struct node_own_reply *next;
    ticket id;
    const struct result *result;
};

struct node {
    struct node_config config;
    struct node_ports ports;
    const struct task_handlers *handlers; /* one row for each kind of task: node_dispatch.c */
    const struct node_above *above;
    struct node_hooks *hooks;
    union node_states state; /* each is private to the folder of its subsystem */
    /* this peer */
    uint64_t self; /* id8 */
    uint64_t boot_counter, actor, epoch;
    struct seal_keyring keyring;
    enum node_phase phase;
    bool is_booted;               /* the store has been open */
    bool is_draining, is_leaving; /* draining: others coordinate for clients */
    /* the step that is running */
    struct effects *fx;
    struct node_unproved unproved;
    struct node_own_reply *own_replies[OWN_FLOWS]; /* the latest first */
    /* time */
    instant now, started;           /* started: when the store was first open */
    instant woke;                   /* after it last stalled; 0: it never did */
    uint64_t wall_ms;               /* by the clocks of most peers: node_clock.c */
    struct date_clock script_clock; /* the same in microseconds, for TIME in scripts */
    struct node_clock clocks;
    struct crdt_clock clock; /* the HLC */
    /* the store */
    uint64_t keys, bytes, siblings;
    bool is_read_only;
    bool is_full;           /* the disk refuses new values (node_full.c) */
    bool is_out_of_reserve; /* it refuses repairs too */
    struct node_history history;
    /* how far its rows can be trusted: node_trust.c */
    bool is_recovering;
    bool is_lacking;         /* the rows of some partitions, or of all */
    bool is_outdated;        /* other peers remember a later state of this store */
    bool is_torn;            /* it is recovering, and may have old rows as well as missing ones */
    bool is_damage_new;      /* it has lost rows, and its commit sequence does not say so yet */
    bool is_life_due;        /* it has lost promises, and the placement list does not say so yet */
    bool has_unpurged;       /* a recovery has ended before all outdated partitions were purged */
    bool has_found_sequence; /* it had a commit sequence at the start, so it is not new */
    bool awaits_lists;       /* it was damaged at the start, so it may lack tokens or settings */
    bool awaits_handoff;     /* of some partition (node_owed.c) */
    uint8_t lost_classes;    /* bits: replica classes of partitions that no peer could restore */
    uint32_t unknown_count;  /* partitions that were not counted since it was opened */
    struct map quarantined;  /* row key -> struct node_quarantined */
    /* the cluster */
    struct founding_record founding;
    bool is_founded, is_joined;
    bool is_place_due;      /* this peer has not yet learned its own placement record */
    bool is_cut;            /* it reaches no majority: node_trail.c */
    instant majority_since; /* when a strict majority of the members last became alive */
    struct node_cells cells;
    uint64_t classes; /* version of the replica classes; 0: no namespace ever left the default */
    /* modules */
    struct seal *seal;
    struct swim *swim;
    struct kad *kad;
    struct place *place;         /* NULL until founded */
    struct place_spaces *spaces; /* same */
    struct sync *sync;           /* same */
    struct tokens *tokens;
    struct catalog *catalog;
    struct quorum *quorum;
    struct balance *balance;
    struct store_pending *pending;
    const struct value_ops *value_type; /* the state machine of strong keys */
    struct prng prng;
    struct metrics metrics;
    /* work */
    struct heap timers;
    struct pool links, tasks, writes, peers;
    struct list peer_list;
    uint64_t serial;     /* of the last request number */
    uint32_t asked;      /* requests of clients and coordinators so far */
    uint32_t wait_count; /* long polls for keys and services, up to NODE_WAITS_MAX */
    /* buffers for decoding, with one user at a time: a is stored, b arrives, c is returned */
    struct crdt_object object_a, object_b, object_c;
    struct crdt_context context;
};

#endif
