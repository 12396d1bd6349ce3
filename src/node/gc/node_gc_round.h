/* node_gc.h: rounds of confirmation at this node (docs/internals/deletion.md#garbage-collection).
 *
 *   our round     READ -> ASK -> DROP -> FREE         we are the first owner of the partition
 *   another's     READ -> PROMISE -> WORD -> DROP -> FREE
 *   local         READ -> DROP -> FREE                expired history, without votes
 *   older rows    PURGE: PURGE_READ -> PURGE_DROP -> PURGE_READ .. -> FREE
 *
 * A round is bounded in memory and forgotten by a restart: nothing depends on its end. */
#ifndef GOSSAMER_NODE_GC_ROUND_H
#define GOSSAMER_NODE_GC_ROUND_H

#include "node_gc.h"

#define GC_OWN_MAX 3u              /* our own: the rest is for what others ask */
#define GC_ITEMS_MAX 1000u         /* rows of one round */
#define GC_KEYS_MAX (1u << 20)     /* bytes of row keys of one round */
#define GC_TOUCHED_BITS 8192u      /* of the filter of rows that are written while a page is read */
#define GC_PAGES_MAX 64u           /* pages one round reads: where few rows are to be dropped */
#define GC_MARKS_MAX 2048u         /* parts of rows that one round asks about */
#define GC_AGAIN_US INSTANT_S(5)   /* before a round about a partition where one brought nothing */
#define GC_SOON_US INSTANT_MS(500) /* or where rows were too young */
#define GC_LATE_US INSTANT_S(600)  /* or where all are kept back */

enum gc_state {
    GC_FREE,
    GC_READ,       /* a page of rows is being read */
    GC_ASK,        /* ours: answers are awaited */
    GC_PROMISE,    /* another's: our promise is being written */
    GC_VOTE,       /* another's: confirmed, its drop is awaited */
    GC_DROP,       /* rows are being dropped */
    GC_PURGE_READ, /* a page of older rows is being read */
    GC_PURGE_DROP,
};

/* One row of a round. */
struct gc_item {
    uint64_t prefix, id, digest; /* as in GC_ASK */
    struct hash16 fingerprint;   /* of the row here */
    uint64_t gone;               /* its crdt_object_gone */
    uint32_t key_at, bytes;      /* its key in `keys`, its size in the store */
    uint16_t key_size;           /* 0: there is no such row here */
    bool is_dead;                /* counted among the dead */
    bool is_split;               /* counted among the keys with siblings */
    bool is_volatile;            /* node_value_is_volatile */
    bool is_going;               /* its drop is being written */
    bool is_kept;                /* live, queued, or written since it was read: not dropped */
    uint16_t marks;              /* it is live, and asked about in parts: so many; 0: as a whole */
};

/* A part of a row that is asked about (node_gc_settle.c). */
struct gc_mark {
    struct crdt_mark mark;
    uint16_t item;
    bool is_refused; /* here */
};

struct gc_key {
    uint16_t size;
    uint8_t bytes[STORE_KEY_SIZE_MAX + 1];
};

struct gc_round {
    enum gc_state state;
    uint32_t ref; /* names it in reads and writes; 0: free */
    uint16_t partition;
    uint32_t number;
    uint64_t peer; /* who asked; our own id8 */
    uint64_t layout;
    instant deadline;
    struct sync_ballot ballot; /* PURGE: what is learned at the end */
    struct sync_ballot before; /* PROMISE, WORD: ours without this round */
    uint8_t owner_count;
    uint64_t owners[REPLICAS_MAX];
    bool is_asked[REPLICAS_MAX], is_answered[REPLICAS_MAX];
    struct gc_key from, until; /* READ: next page, end of the range (exclusive) */
    uint32_t pages;
    uint64_t newest;         /* stamp in the rows that were read */
    bool is_local;           /* ours: it needs no votes (node_gc_history.c) */
    bool is_kept_back;       /* ours: a row stays for forgotten owners */
    bool is_again;           /* PURGE: rows went, or were on their way: it is read once more */
    bool is_told;            /* ours: the others heard of the drop */
    bool is_void;            /* another's: it failed while our promise was being written */
    uint32_t item_count, at; /* at: the next to be looked for in another's READ, or to drop */
    uint32_t young;          /* READ, ours: rows that others may not have yet */
    uint32_t helped;         /* READ, ours: dead keys that a read must settle first */
    uint32_t end, dropped;   /* DROP: [.., end) is being written */
    struct gc_item *items;   /* owned: GC_ITEMS_MAX */
    struct buffer keys;
    struct blob *root;     /* owned; READ, ours: the collection whose chunks may come next */
    struct blob *prefixes; /* owned; READ: as in struct store_range; NULL: all rows are read */
    struct gc_mark *marks; /* owned: GC_MARKS_MAX, by item; NULL: none */
    uint32_t mark_count;
    uint8_t touched[GC_TOUCHED_BITS / 8]; /* by row id; a collision only delays a row */
    /* Ours: set by all; another's drop: what goes. A bit per item, then one per mark. */
    uint8_t bits[(GC_ITEMS_MAX + GC_MARKS_MAX + 7) / 8];
};

/* The first ballot that a replica has reported to a peer in doubt (node_gc_doubt.c). */
struct gc_voter {
    uint64_t id8;
    uint32_t confirmed;
    bool is_adopted; /* it has only copied the ballot of another replica */
};

/* The search for expired keys (node_gc_expiry.c). */
struct gc_expiry {
    uint64_t *due_ms;  /* owned, for each partition: no unreported row expires earlier; 0: none */
    instant starts;    /* the current pass, or the next one at the earliest */
    uint64_t until_ms; /* when the read of the walk's partition began */
    uint64_t began_ms; /* when the current or the latest pass began */
    struct node_walk walk;
};

/* The rows of a partition that later rounds must read (node_gc_agenda.c). */
struct gc_agenda {
    struct gc_entry *entries; /* owned */
    uint32_t count, capacity;
    uint64_t whole_ms; /* from then on, any row may be due; 0: never */
};

struct node_gc {
    uint32_t partitions;
    struct gc_agenda *agendas; /* owned: per partition */
    instant pressed_until;     /* gc_is_much_due is not asked again before */
    bool is_much_due;
    struct gc_expiry expiry;
    struct gc_voter *voters; /* SET_MAX for each partition; NULL until they are needed */
    struct gc_round rounds[GC_ROUNDS_MAX];
    uint32_t open; /* rounds that are not free: every write asks, and mostly there are none */
    uint32_t serial;
    uint32_t cursor;      /* partition looked at next */
    instant wasted_until; /* the work of reading needless rows, as a point in time */
    uint32_t deferred;    /* partition + 1 that is read first after such a rest; 0: none */
    struct gc_key after;  /* in `going`: rows behind it were not looked at */
    struct blob *root;    /* owned; in `going`: as in its last round */
    uint32_t going;       /* partition + 1 whose rest comes next; 0: none */
    instant *again;       /* owned: per partition, no round of ours before */
    uint32_t *ended;      /* owned: per partition, actors ended in this process */
    uint64_t *due;        /* owned: per partition, wall ms at which a row may be over; 0: none */
    uint64_t *reported;   /* owned: per partition, the newest timestamp in the voters' rows */
    struct gc_history {
        uint64_t namespaces; /* those with rows that history needs, as node_history_bit */
        uint32_t held;       /* the dead rows among them; if it is too low, a round counts again */
        bool has_expired;    /* a horizon may have passed versions since the last local round */
        bool has_surplus;    /* another replica lacks such a version */
        bool was_local;      /* our last round was */
    } *history;              /* owned: per partition */
    uint32_t unseen;         /* owners given up elsewhere, since the last change of the layout */
    struct {                 /* the ballots of partitions that have begun anew */
        uint32_t unsaved;    /* the earliest `begun` that may not be on disk; 0: none */
        uint32_t writes;     /* in flight */
        bool is_due;         /* some are not being written */
    } anew;
    instant purging_until;     /* shortly after the start of the latest purge */
    bool is_rich;              /* our last round brought much: the next comes sooner */
    bool has_work;             /* the last search found a partition to collect */
    uint8_t written[1u << 16]; /* by key hash: when a strong key was last written here */
};

static inline size_t gc_bits_size(const struct gc_round *round)
{
    return (round->item_count + round->mark_count + 7) / 8;
}

/* Returns the partition's timestamp after a round. Nothing that any replica drops is newer. It is
 * kept as low as possible, because writes and transactions with older ids count as too old. */
static inline uint64_t gc_stamp(const struct node *node, const struct gc_round *round)
{
    uint64_t stamp = sync_ballot(node->sync, round->partition)->stamp;

    return round->newest > stamp ? round->newest : stamp;
}

static inline bool gc_bit(const uint8_t *bits, uint32_t at)
{
    return bits[at / 8] >> (at % 8) & 1;
}

#endif
