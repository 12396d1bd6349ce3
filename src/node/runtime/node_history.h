/* node_history.h: the state and the row format of history (docs/internals/history.md). Core retains
 * the versions that a write replaces. The folder `history` manages the policies and reads the past.
 *
 *   time       An HLC timestamp. A version is current from its time until that of the next one.
 *   head       The row of a key or of an element, which holds its current version.
 *   retained   A replaced version, in an immutable row next to its head.
 *   policy     Makes replicas retain versions: of one namespace, or for one backup, of all strong
 *              namespaces.
 *   horizon    The earliest time of which a policy retains the versions.
 *   floor      The latest time that this peer has served a read for. It takes part in no change
 *              with an earlier time. */
#ifndef GOSSAMER_NODE_HISTORY_H
#define GOSSAMER_NODE_HISTORY_H

#include "bounds.h"
#include "bytes.h"
#include "hash.h"
#include "prefix.h"
#include "types.h"

#define HISTORY_POLICIES_MAX (NAMESPACES_MAX + 64u)
/* A policy that is never on, and has the name of no namespace. Its `lost` is when the cluster last
 * lost acknowledged writes, and rises with each loss, whatever the clock shows. */
#define HISTORY_LOSS_RECORD "*"
#define HISTORY_MARKS_MAX 128u
#define HISTORY_AHEAD_MS 1000u  /* peers correct their wall clocks if they differ by more */
#define HISTORY_HOLD_MS 300000u /* a rollback suspends `bytes_max`, so that it can be repeated */
#define HISTORY_SLOTS 4096u
#define HISTORY_HEAD_SLOTS 65536u
/* As the time of a read, it requires neither a policy nor a stable result. */
#define HISTORY_ANY_TIME 1u
#define VERSION_NAME_MAX (KEY_SIZE_MAX + 50u)
/* `until` of a head that a scan shows as a version. */
#define VERSION_CURRENT ((uint64_t)INT64_MAX)
/* As the revision of a previous version: there was one, but no replica has retained it. */
#define VERSION_LOST 1u

/* Records that about `bytes` of history were written up to `time`. */
struct history_mark {
    uint64_t time, bytes;
    bool is_one_row; /* most of them belong to one row, so they are not spread over a period */
};

struct history_policy {
    uint8_t name[NS_SIZE_MAX]; /* of the namespace; that of a backup begins with an underscore */
    uint8_t name_size;
    /* The settings. The latest `stamp` wins. */
    uint64_t stamp;
    uint64_t keep_ms; /* 0: the policy is off. For a backup, the length of its lease. */
    uint64_t bytes_max;
    /* These only grow, except that the last four start anew when `stopped` grows. The
     * policy is complete if `confirmed` is above `stopped`. */
    uint64_t stopped;   /* when some peer may last have failed to retain a version */
    uint64_t confirmed; /* every quorum knows the policy, and of a `stopped` just below this */
    uint64_t horizon;
    uint64_t lost; /* versions were lost at this time, so no earlier time can be read; 0: never */
    uint64_t read; /* the latest time that a client has read; later writes are after it */
    struct history_mark marks[HISTORY_MARKS_MAX]; /* ascending, and all after the horizon */
    uint32_t mark_count;
    uint64_t held;     /* when a rollback last held the horizon */
    uint64_t released; /* the latest `held` that a lower setting has ended */
    /* Odd while the bucket has Object Lock. A copy with a lower number is ignored, so a peer that
     * has missed the lock cannot shorten the history. */
    uint32_t lock_epoch;
    /* The rest is not sent to other peers. */
    uint64_t unmarked;               /* this peer's bytes since its last mark */
    uint64_t unmarked_until;         /* when the latest of them were replaced */
    bool has_new_mark, has_new_read; /* the next tick publishes them */
    instant changed_at, asked_at;
    uint64_t acks[LIST_PEERS_MAX]; /* the peers that have stored `stopped` and `confirmed` */
    uint32_t ack_count;
};

struct node_history {
    struct history_policy *policies[HISTORY_POLICIES_MAX]; /* owned; sorted by name */
    uint32_t count, on_count, locked_count;
    uint64_t lost[PREFIX_CLASSES]; /* when this peer saw a loss of keys, by replica class */
    instant lost_at;               /* of the latest of these, by the monotonic clock */
    unsigned unrecorded;           /* bits: classes whose loss is not in HISTORY_LOSS_RECORD */
    uint64_t floor, floor_saved;
    uint64_t floor_written; /* by the write in flight */
    bool is_floor_writing;
    bool is_floor_refused; /* the disk had no space for the latest such write */
    /* Values that have expired until then were counted as history (gc/node_gc_expiry.c): in all
     * partitions, and in each one. The array is owned by garbage collection. */
    uint64_t expiries_since_ms, *expiries_until_ms;
    uint32_t changes[HISTORY_SLOTS]; /* counts the changes of retained rows, by hash */
    /* A retained row is older than its head, or its time is at most `newest_since` or the entry of
     * `newest` for the hash of its head's name. Owned; NULL until a version is retained. */
    uint64_t *newest, newest_since;
};

/* One version of a head, as a retained row stores it. */
struct version {
    uint64_t time;
    uint64_t revision;   /* of a strong key; otherwise 0 */
    struct dot previous; /* strong keys: the revision and the time of the version before; 0: none */
    uint64_t until;      /* when it was replaced, or later */
    uint64_t sequence;   /* to compare with a purge: its revision, or the stamp of its last write */
    uint64_t gone_ms;    /* node_version_gone; only node_version_of sets it */
    bool is_erased;      /* only the fields above are left */
    bool is_purged;
    struct slice object; /* encoded; empty if the key did not exist */
    struct slice run;    /* the later versions that the row has as changes (log/node_log_run.c) */
    /* Of a version from such a run: the token of its write, and in a list, the size of the body
     * that `object` omits. */
    uint32_t writer, size;
};

/* What a replica knows of a retained row that it is about to write. */
struct version_row {
    uint64_t id;      /* a hash of the row key; 0: nothing is known */
    uint32_t changes; /* of its slot at that time */
    uint32_t size;    /* 0: the row does not exist */
    uint64_t until;   /* UINT64_MAX: it is erased or purged */
    struct hash16 fingerprint;
};

/* The state of a task that reads the past (history/node_history.h). */
struct past {
    uint8_t stage;
    bool is_running;
    enum status status;
    uint64_t misdated_until; /* crdt_object_misdated_until of the head */
    uint32_t open, steps;    /* children in flight, and started */
    struct dot wanted;       /* the next version of a strong key: its revision and its time */
    uint64_t low;            /* a search for `wanted` has found nothing useful up to this time */
    uint64_t purged;         /* crdt_object_last_purge of the head */
    uint64_t erased;         /* the revision whose erasure a list has completed last */
    uint64_t newest;         /* the time of the first version that was merged */
    struct buffer rows, results, after;
    size_t at; /* in `rows` */
    uint32_t count, partition, partition_count;
    bool is_closed;       /* the head is from a round, so it may not be in a row yet */
    uint32_t later_count; /* of a backup: rows that are newer than its snapshot */
    bool has_misdated;    /* see result_scan */
    bool is_truncated;
};

#endif
