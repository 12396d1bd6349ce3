/* cluster_view.h: what operators are shown of peers, jobs and the health of the cluster. These
 * types are parts of a result (op.h). */
#ifndef GOSSAMER_CLUSTER_VIEW_H
#define GOSSAMER_CLUSTER_VIEW_H

#include "bounds.h"
#include "mesh.h"
#include "message.h"
#include "status.h"
#include "trace.h"
#include "types.h"

struct result_member {
    struct node_id id;
    struct label name, host, zone;
    struct slice tags; /* as in a self_record */
    enum member_rank rank;
    uint8_t place_state; /* enum place_state, 0: not on the list */
    uint64_t incarnation;
    uint16_t weight;
    struct address mesh;
    uint16_t http_port;
    uint32_t rtt_us, rtt_var_us; /* smoothed, 0 unknown */
    uint64_t since_ms;           /* wall clock of the last change of state in this view */
    bool is_self, is_blocked;
    uint32_t hints;  /* rows it lacks, as the answering peer remembers */
    uint64_t lag_ms; /* since when it lacks the oldest of them */
};

struct result_owner {
    struct node_id id;
    struct label name;
    enum member_rank rank;
    bool is_base, is_target;
    enum status answer; /* is_verify: OK, MISSING, or why it did not answer */
    uint64_t etag;      /* is_verify: of the winner, 0 when none */
    uint32_t hints;     /* peers that remember that it lacks the key; is_verify: of all owners */
};

/* One step of an overlay lookup. */
struct result_hop {
    struct node_id id;
    struct address address;
    uint32_t rtt_us, contacts;
    uint8_t prefix; /* bits shared with the target */
    bool is_answered;
};

struct result_self {
    struct node_id id;
    struct label name, host, zone;
    uint8_t cluster_id[CLUSTER_ID_SIZE];
    uint64_t founding_id; /* differs between clusters with one key; 0: there is no cluster yet */
    uint8_t place_state;
    uint16_t weight;
    struct address mesh;
    uint16_t http_port;
    uint64_t incarnation, uptime_s, keys, bytes;
    bool is_read_only, is_recovering, is_ready, is_draining;
    uint32_t blocked;
};

/* What a peer that is dead for long still waits for before it is forgotten (node_forget.c). */
enum forget_wait {
    FORGET_NOBODY,     /* nobody is dead for so long */
    FORGET_MAJORITY,   /* a majority of the list was not seen alive all the time */
    FORGET_PACE,       /* one was forgotten lately, or the peer asked has just started */
    FORGET_HOSTS,      /* fewer hosts than replicas would stay */
    FORGET_OWNERS,     /* a partition would keep too few sound owners */
    FORGET_ACKS,       /* a majority has not agreed yet */
    FORGET_NEW_OWNERS, /* it is forgotten, others are taking over its share */
};

/* Long work of one peer. */
enum job_kind {
    JOB_JOIN,     /* a newcomer pulls its share */
    JOB_LEAVE,    /* a leaver hands its share over */
    JOB_WEIGH,    /* a peer changes its weight: what it gains */
    JOB_INHERIT,  /* what a peer gains from one that is forgotten or wants to hold less */
    JOB_REFILL,   /* a peer in recovery compares its copies with others */
    JOB_HAND_OFF, /* rows it owns no more go to their owners */
    JOB_DELETE,   /* it deletes many keys for a client; seen after its end until the next one */
    JOB_REPLICAS, /* it coordinates a change of a replication factor */
    JOB_ROLLBACK, /* it rolls keys back for a client; shown until the next one starts */
    JOB_MOVE,     /* all peers move a namespace to another placement */
    JOB_KINDS
};
/* What a peer is told to do with its jobs (JOBS). */
enum job_order {
    JOB_NO_ORDER,
    JOB_DELETION_PAUSES,
    JOB_DELETION_RUNS,
    JOB_MOVES_PAUSE,
    JOB_MOVES_RUN
};
enum job_state {
    JOB_RUNNING,
    JOB_WAITING,
    JOB_PAUSED,
    JOB_DONE,
    JOB_FAILED,
    JOB_CANCELLED,
    JOB_STATES
};
/* What a rollback does with a key. */
enum rollback_change {
    ROLLBACK_RESTORED,    /* the key had been deleted */
    ROLLBACK_OVERWRITTEN, /* it had another value */
    ROLLBACK_DELETED,     /* it had been created */
    ROLLBACK_SKIPPED,     /* it is left alone, because it is or was a held lock */
    ROLLBACK_FAILED,
    ROLLBACK_CHANGES
};
struct result_rollback {
    uint64_t to_ms;   /* the time to which it returns; 0: not known */
    uint64_t checked; /* keys, including unchanged ones */
    uint64_t counts[ROLLBACK_CHANGES];
    struct slice names; /* the first keys of each change: n x (change u8 | size u16 | key) */
    enum status status; /* why it has stopped, or else why the first key has failed */
    bool is_stopped;    /* an error has ended it before the last key */
};
struct result_job {
    enum job_kind kind;
    enum job_state state;
    struct node_id id;                /* of the peer that does it: the first 8 bytes, the rest 0 */
    struct label name, of;            /* of that peer; of the one whose move this is part of */
    uint64_t done, total;             /* bytes, of JOB_DELETE keys; total 0: nothing is known yet */
    uint64_t rate;                    /* of them a second since it began */
    uint32_t parts_done, parts_total; /* partitions */
    uint32_t since_s;                 /* it has run for so long */
    uint32_t skipped;                 /* JOB_DELETE: held locks that it has left in place */
    struct slice about;               /* namespace/prefix; JOB_MOVE: the namespace */
    const struct result_rollback *rollback; /* JOB_ROLLBACK */
};

/* A trace point that spoke, in words by trace_words. */
struct result_event {
    enum trace_code code;
    uint32_t folded; /* how many of its kind came before it that are not shown */
    uint64_t wall_ms, numbers[3];
    const struct label *names; /* 3: of the peers among the numbers; NULL while it is remembered */
};

/* How a peer watches the others (swim.h). */
struct result_gossip {
    uint64_t incarnation, digest;
    uint32_t health, health_max; /* 0: it has no doubt of itself */
    uint64_t period_us;          /* one member is probed in it */
    uint64_t suspicion_us;       /* a suspect has at least so long to object */
    uint32_t members, live, suspects;
    uint32_t news;   /* members of whom others are still being told */
    uint32_t probes; /* that wait for an answer */
    uint32_t seeds, seeds_silent;
    /* since the start; messages and bytes are those of all traffic between peers */
    uint64_t suspicions, refutations, messages_in, messages_out, bytes_in, bytes_out;
};

/* Enough for one summary sentence and its warnings. */
struct result_cluster {
    uint32_t alive, suspect, dead, left;
    uint32_t joining, active, leaving, forgotten, weighing; /* on the placement list */
    uint32_t weightless; /* of those, the active peers with weight 0 */
    uint32_t returned;   /* were given up, are alive, and hand over what they hold */
    enum forget_wait forget_wait;
    struct label forget_name; /* whom that is about */
    /* Of those who are dead or forgotten and still on the list, the first: */
    uint32_t away_count;
    struct label away[CLUSTER_AWAY_MAX];
    uint32_t full_count; /* peers whose disks take no new values, and the first of them */
    struct label full[CLUSTER_AWAY_MAX];
    struct label lost_rows;      /* a peer with SELF_LOST_ROWS, or empty */
    uint64_t backup_ms;          /* the time of the newest verified backup; 0: none is known */
    uint64_t backup_plan_ms;     /* when the plan for daily backups last changed */
    struct slice backup_attempt; /* the record BACKUP_ATTEMPT */
    uint64_t backup_attempt_ms;  /* when it was written */
    bool has_backup_plan;
    uint32_t others_draining; /* peers */
    uint64_t last_loss_ms;    /* when acknowledged writes may last have been lost; 0: never */
    uint8_t cell_bits; /* first bits that the ids of all these peers share; 0: there is one cell */
    uint32_t partitions, partitions_moving, partitions_unavailable, partitions_under;
    struct result_outage outage;    /* why partitions are unavailable, and in which namespaces */
    uint64_t tombstones;            /* rows of this peer in which nothing is live */
    struct label tombstones_absent; /* an owner they wait for, empty: none is away */
    uint32_t partitions_uncounted;  /* since the store was opened: served, not compared yet */
    uint32_t partitions_differing;  /* from a live peer's, when last compared */
    uint32_t compared_s;            /* since the live peer compared longest ago was */
    uint32_t partitions_diverged;   /* known not to be equal at all their owners */
    uint32_t hints;                 /* rows some owner lacks, as this peer remembers */
    uint64_t hints_dropped;         /* left to anti-entropy so far */
    bool are_hints_lost;            /* of some, and no comparison has found all equal since */
    struct label hints_for;         /* the owner that lacks most, empty: none does */
    uint64_t unconfirmed_ms;        /* since when the oldest of them is lacking */
    uint64_t siblings;              /* keys of the cell with more than one value */
    struct result_copies copies;    /* OP_CLUSTER */
    uint32_t replicas;
    uint64_t layout;
    bool is_founded, is_ready, is_recovering, is_read_only, is_draining;
    bool has_strong;        /* there are namespaces with one order */
    uint64_t lease_tables;  /* with leases whose time this peer counts */
    uint64_t leases_ended;  /* by this peer, because nobody renewed them */
    uint64_t lease_ended_s; /* since the last one did */

    struct slice moving_space; /* a namespace that is changing its placement, or empty */
    struct label move_awaits;  /* an unreachable peer for which that move waits, or empty */

    uint32_t blocked;
    struct label clock_of;    /* whose wall clock is farthest from most others', empty: all agree */
    int64_t clock_ahead_ms;   /* by so much; below 0: it is behind */
    bool lacks_time;          /* no majority agrees, so that clock may be the right one */
    uint64_t stamps_ahead_ms; /* how far a wrong clock has left new timestamps ahead, or 0 */
    struct label future_history; /* a namespace whose history begins in the future, or empty */
    uint32_t seeds, seeds_silent;
    struct label other_release;    /* a peer that is refused because of its release, or empty */
    struct address former_address; /* where the others last knew this peer; family 0: unchanged */
    bool is_split;                 /* this peer recently met a second cluster with the same key */
    uint64_t key_id_seen; /* a cluster key id that peers used and we do not have, 0: none */
    uint64_t key_id_ours;
    struct address key_from; /* who used it */
    uint64_t scrub_age_s,
        scrub_rows; /* of this peer: since all rows were verified; rows verified */
    uint64_t rows_corrupt, rows_repaired; /* found, replaced */
    uint64_t rows_quarantined;            /* waiting for other owners */
};

/* A cell, as one of its peers sees it: all peers whose ids begin with the same bits. */
struct result_cell {
    uint64_t id8; /* of one of them */
    uint8_t bits;
    bool is_silent; /* nobody in there has answered; it may be several */
    uint32_t alive, suspect, dead, left;
    uint32_t missing; /* OP_KEYS: members that have not acknowledged the ring */
};

/* What a member says of the ring of cluster keys. */
enum key_ack { KEY_SILENT, KEY_BEHIND, KEY_ACKNOWLEDGED };
struct result_key_member {
    uint64_t id8;
    struct label name;
    enum key_ack ack;
};

#endif
