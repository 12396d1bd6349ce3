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
#include "node_task.h"
#include "node_timer.h"
#include "node_unproved.h"

#define NODE_NEAR 16u                   /* places for peers that are asked for often */
#define NODE_BLOCKED_MAX 64             /* peers on the block list: a test cluster */
#define NODE_SEED_ADDRESSES_MAX 64      /* resolved seeds */
#define NODE_LINK_QUEUE_MAX (64u << 20) /* bytes waiting for a handshake; a few large values */
#define NODE_OWED_ROWS 1u               /* bits of the row NODE_SYS_OWED */
#define NODE_OWED_LIFE 2u
#define NODE_TRIAL_RESERVE 0xFFFFFFFEu  /* like NODE_TRIAL, but it may use the reserve */
#define NODE_TRIAL UINT32_MAX           /* partition of a write that looks for room: none has it */
#define NODE_LOOKUP_JOIN 1ull           /* number of the lookup for ourselves: no task has it */
#define NODE_SYS_CELL "founding/parted" /* behind the founding, before the lists */
#define NODE_SYS_FLOOR "history"        /* node_policy.c */
#define NODE_SYS_POLICY "history/"      /* node_policies.c */
#define NODE_SYS_OWED "owed"            /* node_owed.c */
#define NODE_SYS_PROMISED "promised"    /* node_strong_absent.c */
#define NODE_SYS_REWINDS "rewinds"      /* node_rewind.c */
#define NODE_SYS_REWOUND "rewound"
#define NODE_SYS_SEEDS "seeds"       /* node_join_keep */
#define NODE_SYS_SEQUENCE "sequence" /* node_sequence.c; read after the members */
#define NODE_SYS_MEMBER "member/"    /* names of rows of `sys` begin with it */
#define NODE_SYS_PLACE "place/"
#define NODE_SYS_SPACE "space/"
#define NODE_SYS_TOKEN "token/"
#define NODE_SYS_SERVICE "service/"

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

/* One EFFECT_WRITE in flight: one object row and its index row, or rows of our own. */
struct node_write {
    uint64_t ticket, task; /* task 0: nobody waits */
    uint64_t next_joined;  /* the ticket of the next write in the same effect; 0: none */
    bool is_joined;        /* it is part of an atomic write (node_atomic.c) */
    bool is_isolated;      /* and tasks wait for its row until it has finished */
    bool is_dependent;     /* it contains a row of a queued atomic write, without the other rows */
    bool is_object;
    bool is_delete; /* of the row and its index row; `record` is empty */
    bool is_copy;   /* fetched by anti-entropy: no client is about to read it */
    bool is_quiet;  /* of a key with one order: clients see no change */

    bool is_evictable;    /* the eviction policy of its namespace does not protect the key */
    bool is_anew;         /* ballots of node_gc_anew.c */
    bool is_index;        /* background work of node_index_rows.c */
    bool changes_listing; /* it creates, deletes or locks a key, or changes its expiry */
    bool had_before, was_dead, is_dead, was_split, is_split; /* nothing live; several values */
    uint32_t gc, partition;                                  /* gc: a round's, 0: none */
    struct hash16 before, after;
    uint64_t promised;       /* what it says of promises; 0: nothing */
    uint64_t places;         /* node->places_changed, if it stores the whole placement list */
    uint64_t spaces;         /* node->spaces_changed, if it stores the settings of namespaces */
    uint64_t newest;         /* largest stamp in the object, if somebody watches */
    uint64_t gc_due;         /* wall ms at which the object will need a GC round; 0: never */
    uint64_t gone, had_gone; /* crdt_object_gone of the row, and of the one before */
    size_t bytes, had_bytes; /* of the row; of the one before, 0: none */
    struct blob *row_key, *record;
};

/* One EFFECT_READ in flight. */
// clang-format off
enum node_read_kind { READ_ROW, READ_SYS, READ_SCAN, READ_LIST, READ_LEAF, READ_ROWS, READ_DROP,
                      READ_GC, READ_SCRUB, READ_COUNT, READ_HINT, READ_MISPLACED, READ_QUOTA,
                      READ_EXPIRY, READ_NAMES, READ_LOCKS };
// clang-format on
struct node_read {
    uint64_t ticket;
    enum node_read_kind kind;
    struct blob *row_key; /* READ_ROW; READ_LIST: keys asked for by name; READ_ROWS: a namespace */
    struct list tasks;    /* READ_ROW */
    uint64_t peer, request; /* who asked, his request. LEAF: request: sync token; GC: round */
    uint16_t partition;
    uint32_t gc;                      /* READ_LEAF, READ_ROWS: the GC epoch when the read began */
    struct buffer rows;               /* READ_LIST: packed so far; */
    uint32_t limit, count;            /* as many as are wanted; are in it */
    uint64_t layout, gone_ms;         /* READ_LIST: of the question */
    bool is_last, is_bad, has_passed; /* nothing follows; a row is damaged; some were passed */
    bool is_stale;        /* READ_ROW: what it brings is older than what was committed since */
    struct blob *until;   /* READ_LIST: where the range ends; how index rows of `row_key` begin */
    struct buffer epochs; /* READ_LIST: see ROWS */
    size_t key_from, key_at; /* READ_LIST: the part of `row_key` that is being read */
    uint32_t named;          /* READ_LIST: keys of `row_key` before `key_from` */
    instant ends;            /* READ_LIST: when the page stops growing */
    uint64_t at;             /* READ_ROWS: as in the message, like the next two */
    bool is_backup, with_versions;
    struct blob *head_key; /* READ_ROWS: it is read into `rows`, and then the range from `until` */
};

/* What the engine itself refused (node_damage.c). */
struct node_damage {
    bool is_found;  /* it is opened again once commits are through */
    unsigned count; /* openings for that reason, in a short time */
    instant at;     /* the latest */
};

/* Up to N - W + 1 or W peers of one partition, as their place in the pool of peers + 1. */
#define NODE_MARKS_MAX (REPLICAS_MAX / 2 + 1)
struct node_marks {
    uint16_t peers[NODE_MARKS_MAX];
    uint32_t target; /* the target set they were gathered under, as a sum; 0 with no peers */
};

/* The request ids from here on belong to the node's own flows (rollback/node_rollback.c). Their
 * results are not effects, but wait in a list until the end of the step. */
#define TICKET_OWN (UINT64_C(0xFF) << 56)
struct node_own_reply {
    struct node_own_reply *next;
    ticket id;
    const struct result *result;
};

struct node {
    struct node_config config;
    struct node_ports ports;
    const struct task_handlers *handlers; /* one row for each kind of task: node_dispatch.c */
    const struct node_above *above;       /* upward calls that do not continue a task */
    struct seal_keyring keyring;
    uint64_t self; /* id8 */
    enum node_phase phase;
    /* the step that is running */
    instant now, started;           /* started: when the store was first open */
    uint64_t wall_ms;               /* by the clocks of most peers: node_clock.c */
    struct date_clock script_clock; /* the same in microseconds, for TIME in scripts */
    struct node_clock clocks;
    struct effects *fx;
    struct node_unproved unproved;
    uint64_t boot_counter, actor, epoch;
    instant majority_since; /* when a strict majority of the members last became alive */
    instant woke;           /* after it last stood still; 0: it never did */
    bool is_recovering, is_read_only, is_reopening, is_trailing,
        is_cut;             /* last two: node_trail.c */
    bool is_full;           /* the disk refuses new values (node_full.c) */
    bool is_out_of_reserve; /* it refuses repairs too */
    bool has_lost_rows;     /* SELF_LOST_ROWS; until this process ends */
    bool awaits_lists;      /* it started with a damaged store, which may lack tokens or settings */
    bool is_damage_new;     /* the store has lost rows, and its commit sequence does not say so */
    uint8_t lost_classes;   /* bits: replica classes of partitions that nobody could restore */
    uint8_t noted_classes;  /* those of them that history knows of */
    bool is_lacking;        /* of some partitions, or all: node_lack.c */
    uint8_t lacks[(1u << PARTITION_BITS_MAX) / 8];
    bool is_life_due;    /* it lost promises, and its place on the list does not say so yet */
    uint64_t life_write; /* the last write when it did */
    bool is_outdated;    /* others remember more than this opening began with; said once */
    bool is_torn; /* recovering, and the store may be one of before, not only without old rows */
    bool has_unpurged;       /* a recovery has ended before all outdated partitions were purged */
    bool has_found_sequence; /* the store had a commit sequence at the start, so it is not new */
    bool is_booted, is_swimming, is_dirty; /* is_dirty: lists changed since they were written */
    instant expired;                       /* when the timers last ran */
    uint32_t overdue_runs;                 /* consecutive runs that left a timer due at once */
    uint16_t rewinds;                      /* how often the HLC was set back (node_rewind.c) */
    uint64_t rewound;                      /* the highest timestamp from which it was, or 0 */
    uint64_t hlc_limit_ms;                 /* what `sys` says of our clock: a start begins there */
    struct crdt_clock clock;
    /* Stamps above all that was promised for rows that are not there: by earlier starts, and as far
     * as the disk knows it (node_strong_absent.c). */
    uint64_t promised_before, promised_synced;
    uint64_t promised_limit;                 /* the latest such bound that was written */
    uint64_t places_changed, places_synced;  /* changes of the placement list: applied, durable */
    uint64_t spaces_changed, spaces_synced;  /* the same for the settings of namespaces */
    bool awaits_handoff;                     /* of some partition (node_owed.c) */
    struct chunk_deletions *chunk_deletions; /* owned; NULL until it is used */
    struct chunk_cache *chunk_cache;         /* owned; NULL until it is used */
    struct strong_absent *absent;            /* owned; NULL: none was promised yet */
    uint64_t named;            /* timestamp of the latest id that this peer gave a strong write */
    struct list open_names;    /* tasks that have such an id, the oldest first */
    struct list open_directs;  /* the same for requests whose ids are kept in a log */
    instant names_kept;        /* until then others may ask for a change under a name of ours */
    uint64_t incarnation_kept; /* persisted: a start goes above it */
    /* the cluster */
    struct founding_record founding;
    bool is_founded, is_joined;
    bool is_uncounted; /* rows were found while no founding was known */
    bool is_place_due; /* our place on the list is not settled: nobody has told us what it was, and
                          records come one by one: we go by none of them yet */
    char *seeds_text;  /* owned: comma separated */
    bool are_seeds_kept; /* nobody gave us any: those of an earlier start */
    struct address seeds[NODE_SEED_ADDRESSES_MAX];
    uint32_t seed_count, seeds_open; /* addresses; how many of this round have not answered */
    uint32_t seeds_silent, seeds_new, seeds_self; /* how those of this round answered */
    bool is_resolving, is_new_smallest;
    unsigned join_round;
    struct label too_old;  /* the last peer that was refused because of its version */
    instant too_old_until; /* until then, the status warns of it */
    instant split_until;   /* until then, the status warns of a second cluster with the same key */
    uint64_t blocked[NODE_BLOCKED_MAX];
    uint32_t blocked_count;
    /* rooms */
    struct seal *seal;
    struct swim *swim;
    struct kad *kad;
    struct node_cells cells;
    struct place *place;         /* NULL until founded */
    struct place_spaces *spaces; /* same */
    struct tokens *tokens;
    struct catalog *catalog; /* services that people run */
    struct quorum *quorum;
    struct sync *sync; /* NULL until founded */
    struct balance *balance;
    struct store_pending *pending;
    struct {
        struct store_cache *rows, *metadata; /* owned (node_cache.c) */
        uint64_t limit;                      /* bytes of both */
    } cache;
    struct prng prng;
    /* work */
    struct heap timers;
    struct node_timer join_timer, persist_timer, sync_timer, move_timer, handoff_timer,
        forget_timer;
    struct pool links, tasks, writes, reads, peers;
    struct map link_by_id, read_by_key, peer_by_id;
    struct list peer_list;
    struct node_peer *near[NODE_NEAR]; /* of those whose id8 ends alike, the one asked for last */
    struct list group_queue;           /* tasks that wait for a group */
    struct list atomic_waiters;        /* tasks that wait for a row of an atomic write */
    uint32_t atomic_writes;            /* in flight */
    uint64_t write_ticket, read_ticket, serial; /* serial: of the last request number */
    link_id link_next;
    struct list packed;                          /* links with frames that wait for node_flush */
    struct list relayed;                         /* links that others pass on */
    bool is_draining, is_leaving, is_leave_done; /* draining: others coordinate for clients */
    struct list facts; /* queued outputs, handled when the room that made them has returned */
    struct node_damage damage;
    uint64_t marks_layout;  /* the layout they were last trimmed to */
    uint64_t marks_factors; /* place_factors when the marks were last reset */
    bool is_move_new;       /* the layout changed, what follows waits for its owners */
    instant placed_at;      /* when we went JOINING or LEAVING */
    uint64_t new_owner_of;  /* the peer by whose move we own more, perhaps; 0: none */
    uint64_t keys, bytes, siblings;
    /* how far we may go by our rows: node_trust.c */
    struct map quarantined; /* in quarantine: row key -> node_quarantined */
    uint8_t unknown[(1u << PARTITION_BITS_MAX) / 8]; /* not counted since the store was opened */
    uint32_t unknown_count;
    uint64_t classes; /* version of the classes we know; 0: no namespace ever left the cluster's */
    bool are_moves_paused;      /* somebody said so */
    uint32_t asked, asked_seen; /* requests of clients and coordinators; when last looked at */
    uint64_t taken;             /* bytes of rows merged from other owners since the start */
    /* what the folders above keep */
    struct node_quotas *quotas; /* owned; NULL: no namespace has a quota */
    struct node_spent *spent;   /* owned: proxy rates and invalidations; NULL: none so far */
    struct node_watches *watches;
    uint32_t wait_count;      /* long polls for keys and services, up to NODE_WAITS_MAX */
    struct node_hints *hints; /* owned: what owners lack; NULL until founded, or not wanted */
    struct node_gc *gc;       /* owned: rounds of confirmation; NULL until founded */
    struct node_scrub *scrub;
    struct node_quarantine *quarantine;
    struct node_recount *recount;
    struct node_conflicts *conflicts;
    struct node_sizes *sizes;
    struct node_marks *pulled, *given; /* evidence for a move: one each per partition, owned */
    struct node_handoffs *handoffs;    /* what we hold and do not own */
    struct node_misplaced *misplaced;
    struct node_owed *owed;
    struct node_sequence *sequence;
    struct node_take *takes;
    struct node_batch *batches;
    const struct node_listed *listed; /* NULL: none */
    struct node_forget *forget;
    struct node_keys *key_state;
    struct node_found *found;
    struct node_group *groups;
    struct node_jobs *jobs;
    struct node_services *services;
    struct node_erase *erase;
    struct node_erase_queue *erase_queue;
    struct node_roots *roots;           /* owned; NULL until a set or map is deleted */
    struct node_nslocks *nslocks;       /* owned; NULL until a namespace is locked */
    struct node_sql *sql;               /* owned; NULL until there is a query or an index */
    struct node_rollbacks *rollbacks;   /* owned; NULL until the first rollback */
    struct node_own_reply *own_replies; /* of this step, the latest first */
    struct node_availability *availability;
    struct node_copies *copies;
    struct node_pace *pace;
    struct node_watchers *watchers;
    struct node_channels *channels;
    uint64_t script_flushes; /* see node_script_flushes */
    struct node_events *events;
    struct node_hot *hot;
    struct node_sequencers *sequencers; /* owned; NULL: there has been no sequenced write */
    const struct value_ops *value_type; /* the state machine of strong keys */
    void *value_cache;                  /* owned: value_call.cache */
    struct node_strong *strong; /* owned: rounds on keys with one order; NULL: there was none */
    struct node_logs *logs;     /* owned; NULL until there is a `together` namespace */
    struct node_txns *txns;     /* owned: changes of several keys as one; NULL: there was none */
    struct node_leases *leases; /* owned: of tables we own; NULL: there was none */
    instant lease_ended;        /* when we last had one end; 0: never */
    struct node_history history;
    struct metrics metrics;
    uint8_t datagram[DATAGRAM_SIZE_MAX]; /* room to open one packet */
    /* room to decode, for one user at a time: a what is there, b what comes, c what is shown */
    struct crdt_object object_a, object_b, object_c;
    struct crdt_context context;
};

#endif
