/* mesh.h: the mesh as people are shown it: who owns how much, what would move, which keys have all
 * their copies. Parts of a result (op.h). Types, no functions. */
#ifndef GOSSAMER_MESH_H
#define GOSSAMER_MESH_H

#include "bounds.h"
#include "message.h"
#include "types.h"

/* Keys by their live copies; together they are all. */
struct result_copies {
    uint64_t full;   /* every copy that is wanted */
    uint64_t fewer;  /* some are away, two or more are there */
    uint64_t single; /* one is left of several */
    uint64_t none;
    bool is_about; /* some are reckoned from the rest */
};

/* A namespace in which requests with the default consistency fail for some keys. */
struct result_space_outage {
    struct slice ns; /* "_default" stands for all namespaces without settings of their own */
    uint32_t partitions, unreadable, unwritable;
    uint32_t unrepairable; /* readable, unless a read needs a Paxos round */
};

/* Partitions in which requests with the default consistency fail, in at least one namespace. */
struct result_outage {
    uint32_t unreadable, unwritable;
    uint32_t unrepairable; /* those that are readable unless a read needs a Paxos round */
    uint32_t ownerless;    /* those of which no replica can be read */
    uint32_t recovering;   /* peers that do not count in reads of some partitions */
    uint32_t space_count;
    const struct result_space_outage *spaces;
};

/* A key that stands out, of OP_HOT or OP_CONFLICTS. */
struct result_key {
    struct slice ns, key;
    uint64_t rate;     /* requests a second, about */
    uint64_t since_ms; /* wall clock: when this peer learned of its several values */
};

/* --- the mesh at work (OP_MESH) */

#define MESH_SAMPLE_MS 10000u /* sample n began n times so long after 1970 */
#define MESH_SAMPLES 360u     /* an hour */
#define MESH_NONE UINT32_MAX  /* a duration that nothing took; a place that nobody has */
#define MESH_FLOWS_MAX 200u   /* shown: the largest */
#define MESH_MOVES_MAX 500u   /* of the past: the same, and changes of views */
#define MESH_HOT_MAX 16u
#define MESH_CONFLICTS_MAX 32u

/* Requests of clients through one peer, in one sample. */
struct mesh_sample {
    uint64_t number; /* 0: there is none */
    uint32_t reads, writes, errors;
    uint32_t median_us, slow_us; /* 50 and 99 of 100 took no longer; MESH_NONE: there were none */
};

/* Resource usage of a peer's process, as its host last measured it. */
struct mesh_usage {
    uint32_t cpu;                  /* thousandths of one core */
    uint64_t memory;               /* resident bytes; 0: nothing was measured */
    uint64_t disk_free, disk_size; /* bytes, of the data directory's file system; size 0: unknown */
};

/* Peers go by their places in the list of peers. */
struct mesh_peer {
    struct node_id id;
    struct label name, zone;
    enum member_rank rank; /* as the asked peer sees it */
    bool is_answered;      /* else the rest is not known */
    uint64_t keys, bytes, conflicts;
    struct mesh_usage usage;
    struct mesh_sample rates;          /* thousandths a second, of the last second or two */
    const uint32_t *rtt_us;            /* to each peer, 0: unknown */
    const struct mesh_sample *samples; /* as many as there are; number 0: none */
};

/* A peer does not see another one as alive. */
struct mesh_doubt {
    uint64_t sample; /* since; 0: now */
    uint32_t by, of, accuser;
    enum member_rank rank;
};

/* From one peer to another: thousandths a second, `moved` bytes a second; with a sample: in it. */
struct mesh_flow {
    uint64_t sample;
    uint32_t from, to;
    uint64_t reads, writes, moved, mended;
};

struct result_mesh {
    uint64_t wall_ms;
    uint32_t peer_count, doubt_count, flow_count, conflict_count, hot_count;
    const struct mesh_peer *peers;
    const struct mesh_doubt *doubts;
    const struct mesh_flow *flows;
    uint64_t conflicts; /* keys with several values, named or not */
    const struct result_key *conflict, *hot;
    /* what was sampled: from this number on */
    uint64_t from;
    uint32_t sample_count, view_count, move_count;
    bool has_past; /* it was asked for */
    bool is_more;  /* behind them */
    const struct mesh_doubt *views;
    const struct mesh_flow *moves;
};

/* What would go from one peer to another. */
struct result_flow {
    struct label from, to; /* from nobody: a further copy */
    uint32_t partitions;
    uint64_t bytes;
};

/* What one peer of the placement list owns. */
struct result_share {
    uint64_t id8;
    struct label name, host, zone;
    uint16_t weight;
    uint32_t partitions, first; /* in base; of them those it is the first owner of */
};
struct result_part {
    uint8_t count;
    uint16_t owners[REPLICAS_MAX]; /* in base, by rank: places in the shares */
};
struct result_ring {
    uint32_t partitions, first;          /* that were counted; the number of the first one */
    uint32_t moving, under, unavailable; /* of them: lacking some owner, lacking a quorum */
    uint32_t share_count;
    const struct result_share *shares;
    const struct result_part *parts; /* NULL: not asked for; count 0: another cell's */
};

#endif
