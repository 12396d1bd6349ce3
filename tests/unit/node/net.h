/* net.h: up to eight real nodes joined by direct delivery: what one asks for happens to the others
 * a simulated millisecond later, in order and without loss. Tests hold back writes, make reads
 * cold, fail commits, cut and kill. The simulator tests the same nodes in a hostile world; this is
 * for saying exactly what one of them answers to one event. */
#ifndef TEST_NODE_NET_H
#define TEST_NODE_NET_H

#include <sodium.h>

#include "test.h"
#include "room.h"
#include "rows.h"

#define NET_PEERS 8
#define NET_ITEMS 8192
#define NET_LINKS 256
#define NET_VALUES 8
#define NET_ANSWERS 8192
#define NET_PORT 20000
#define NET_BLOCK 100 /* ports from one address of a peer to its next */
#define NET_WALL_MS 1790000000000ull
#define NET_FOREVER 60000u /* ms: what has not happened by then never will */

enum net_kind {
    NET_DATAGRAM,
    NET_UP,
    NET_STREAM,
    NET_DOWN,
    NET_STORED,
    NET_LOADED,
    NET_SEEDS,
    NET_KEYRING,
    NET_CHECKED,
    NET_COUNTED,
    NET_WORK,
};

/* One direction of a link. */
struct net_wire {
    instant busy_until;
    uint32_t sent, delivered; /* items */
};

/* Something that will happen to a peer. Owns its bytes and rows. */
struct net_item {
    enum net_kind kind;
    struct work *work;
    uint32_t number; /* in the order they were asked for */
    instant due;
    struct net_wire *wire; /* NET_STREAM with limited bandwidth: its direction of the link, */
    uint32_t position;     /* its position there, */
    instant arrives;       /* and when its last byte has been transmitted */
    unsigned peer, life, from;
    link_id link;
    bool is_refused; /* NET_DOWN: the peer is not running */
    uint64_t ticket;
    unsigned refusals; /* of the peer's disk when this write was queued */
    uint8_t *bytes;
    size_t size;
    struct store_row *rows;
    uint32_t count;
    struct store_range range;
    bool is_point;
};

/* A picture of the mesh, as much as tests look at. */
#define NET_PICTURE 32
struct net_picture {
    struct result_mesh mesh; /* its pointers are not to be followed */
    struct mesh_peer peers[NET_PEERS];
    uint32_t rtt_us[NET_PEERS][NET_PEERS];
    struct mesh_sample samples[NET_PEERS][NET_PICTURE];
    struct mesh_doubt doubts[NET_PICTURE], views[NET_PICTURE];
    struct mesh_flow flows[NET_PICTURE], moves[NET_PICTURE];
    char conflict[32], hot[32]; /* the first keys */
};

/* What a client was told, copied out of the effect. */
struct net_reply {
    ticket ticket;
    enum status status;
    enum outcome outcome;
    bool is_created, is_repeat, is_nslock, lacks_cell, is_truncated, is_true, has_misdated;
    unsigned types;
    int64_t number;
    uint32_t elements;
    char paths[64][32]; /* of elements */
    size_t path_sizes[64];
    int64_t numbers[64]; /* of elements; the writers of versions */
    uint8_t acks, required;
    uint64_t quota, quota_used;
    uint32_t keys, key_missing; /* ids of the ring; members that have not acknowledged it */
    uint16_t key_ids[SEAL_KEYS_MAX];
    char invite[SEAL_INVITE_TEXT_MAX];
    uint64_t etag, expires_ms; /* expiry: of the write, or of the winner */
    uint64_t revision, lock;
    uint32_t values, items, owners, members, rows_stored, rows_known, partition;
    uint32_t siblings;                     /* of the first item */
    uint64_t split;                        /* keys with several values, as a summary says */
    uint8_t route_count, route[ROUTE_MAX]; /* roles, the edge first */
    struct route_hop hops[ROUTE_MAX];      /* the same in full */
    uint32_t hints[NET_PEERS];             /* of the owners of a lookup */
    struct label owned_by[NET_PEERS];      /* their names */
    struct result_cell cells[NET_PEERS];
    uint32_t cell_count;
    char bodies[NET_VALUES][256]; /* of values, or of the items of a listing */
    uint64_t etags[NET_VALUES];
    uint32_t channels;
    char names[64][32]; /* keys of a listing, names of rows or channels */
    struct {
        uint16_t values;
        bool is_gone;                 /* its only value is a tombstone */
    } rows[64];                       /* of a scan */
    uint8_t next[STORE_KEY_SIZE_MAX]; /* of a scan */
    size_t next_size;
    char context[CONTEXT_SIZE_MAX];
    size_t context_size;
    char session[SESSION_SIZE_MAX];
    size_t session_size;
    uint64_t modified_ms; /* of the winner */
    struct watch_cursor cursor;
    struct result_job jobs[16];
    uint32_t job_count;
    struct result_cluster cluster;
    struct { /* namespaces, the first ones */
        char name[16];
        uint64_t keys, bytes;
        uint8_t set;
        bool is_exact;
    } spaces[8];
    struct net_picture picture;
    uint32_t space_count, silent;
    bool is_counting;
};

/* One event of a watcher, in the order they came. */
struct net_told {
    ticket ticket;
    enum watch_event event;
    enum watch_reason reason;
    char key[32], body[32];
    struct watch_cursor cursor;
};
#define NET_TOLD 4096

struct net_peer {
    struct net *net;
    unsigned index, life;
    struct node *node; /* NULL while down */
    struct seal_identity identity;
    struct prng entropy;
    struct store_memory *memory;
    struct store store;
    uint64_t boots;
    struct seal_keyring keyring; /* its key file */
    enum status key_write;       /* what writing that file comes to */
    const char *seeds;
    bool is_unseeded;        /* its settings name none, whatever an older start was told */
    bool are_seeds_volatile; /* see struct node_config */
    const char *host;        /* NULL: one of its own */
    unsigned moves;          /* how often its address has changed; counts from its next start on */
    instant sleeps_until;    /* nothing happens to it before: what comes waits */
    uint64_t frozen_us;      /* for which its clocks have stopped, in all */
    unsigned refusals;       /* writes that the disk has refused */
    unsigned full_until;     /* the disk is also full until it has refused so many */
    bool is_full;          /* a write is refused if one of its rows may not use what is kept free */
    bool is_cold, is_held; /* reads go to the disk; commits wait until it is not */
    uint32_t sync_ms;      /* behind each commit the next one waits so long */
    instant held_until;    /* for that */
    enum status scan_error;   /* the next scan of the disk fails with this */
    enum status commit;       /* what the next commits come to */
    uint32_t reopens, stops;  /* effects seen */
    enum status stopped;      /* why */
    uint32_t writes, replies; /* same */
    uint32_t cache_flushes;   /* of the proxy */
    enum status status;       /* of the latest reply */
    uint32_t looks;           /* at applications */
    uint32_t requests;        /* it has at every instance */
    unsigned finds;           /* what they come to: 0 passing, 1 warning, 2 critical */
};

struct net {
    struct net_peer peers[NET_PEERS];
    unsigned count;
    uint8_t replicas;
    uint32_t forget_after_ms; /* 0: never */
    instant now;
    uint32_t delay_ms;     /* added to the millisecond that every message and commit takes */
    uint32_t bytes_per_ms; /* the bandwidth of each link and direction; 0: unlimited */
    struct effects fx;
    struct seal_keyring keyring;
    struct place_cache *tables;
    struct net_item *items[NET_ITEMS];
    uint32_t first, last; /* of items: they are handled in the order they were asked for */
    uint32_t numbers;
    struct spent spent; /* the last that any peer told its proxy */
    unsigned spent_count;
    struct {
        bool is_open[2]; /* per side: what was sent before a close still arrives */
        unsigned peer[2];
        link_id link[2];
        struct net_wire wires[2];
    } links[NET_LINKS];
    link_id inbound;
    bool cut[NET_PEERS][NET_PEERS];
    bool is_silent;                    /* who dials across a cut is not even refused */
    uint64_t wall_ahead_ms[NET_PEERS]; /* how far a peer's clock is wrong */
    ticket tickets;
    struct net_reply reply;        /* the latest */
    struct net_reply kept;         /* the reply to the ticket that a test has put here */
    instant answered[NET_ANSWERS]; /* when the latest tickets were, with OK; by number */
    struct net_told told[NET_TOLD];
    unsigned told_count;
    uint8_t packed[65536]; /* rows of the latest scan */
    size_t packed_size;
    uint64_t rows_read;   /* by those reads, and by those of single rows */
    uint64_t rows_wanted; /* of ranges that were read */
    uint64_t traces[TRACE_COUNT], traced[TRACE_COUNT]; /* how often; the latest {a} */
};

#define NET_MAYBE __attribute__((unused)) static

/* Of peers that are made from now on. */
extern uint32_t net_operations_max; /* 64 */
extern uint32_t net_cell_max;       /* 0: they never split */
extern uint32_t net_members_max;    /* 256 */

/* Runs for so many simulated milliseconds. */
void net_run(struct net *net, unsigned ms);
/* Tells the peer that its store is open, as the driver does at a start and after REOPEN. */
void net_opened(struct net *net, unsigned index);
/* Makes the peer's node, closed as yet. */
void net_make(struct net *net, unsigned index);
void net_boot(struct net *net, unsigned index);
/* Makes the next start count all rows, as if another version had opened the store in between. */
#define net_void_checkpoint(net, index) ((net)->peers[index].boots++)
/* The process dies; its connections break, and what was not committed is lost. */
void net_kill(struct net *net, unsigned index);
/* Restarts a peer as if a corrupt block had held this row of `sys`. */
void net_restart_without(struct net *net, unsigned index, struct slice name);
/* `count` peers that are made, not opened. seeds[i] lists the digits of the peers i is told of. */
struct net *net_new(unsigned count, uint8_t replicas, const char *const *seeds);
void net_delete(struct net *net);
/* `count` peers that know the first, opened, and ready. */
struct net *net_formed(unsigned count, uint8_t replicas);
/* Hands an operation to a peer and returns its ticket. */
ticket net_ask(struct net *net, unsigned index, const struct op *op);
/* The same, and runs until it is answered. */
const struct net_reply *net_do(struct net *net, unsigned index, const struct op *op);
struct op net_op(enum op_kind kind, const char *key, const char *body);
const struct net_reply *net_put(struct net *net, unsigned index, const char *key, const char *body);
const struct net_reply *net_value(struct net *net, unsigned index, const char *key);
/* Stops the commit sequences, whose writes would disturb a test that counts commits. */
void net_freeze_sequences(struct net *net);
/* Writes the keys k0, k1, ... through the first `peers` peers in turn. */
void net_fill(struct net *net, unsigned peers, unsigned count);
/* What one peer's list says of another (enum place_state, 0: nothing). */
unsigned net_place(struct net *net, unsigned viewer, unsigned subject);
uint64_t net_metric(struct net *net, unsigned index, enum metric metric);
/* Lets a peer know a member that is not there. With SELF_LEFT it is told of, and never probed. */
void net_meet(struct net *net, unsigned index, unsigned number, uint8_t flags);

#include "net_world.h" /* uses what is above */

#endif
