/* node_sql_impl.h: what the files of this folder share.
 *
 *   node_sql           the state of all queries, and their work in flight
 *   node_sql_run       a query at its entry peer: its queue, its steps, and its replies
 *   node_sql_gather    assigns partitions to replicas, and compares their digests
 *   node_sql_fetch     reads the rest with quorum scans and quorum reads
 *   node_sql_replica   serves digests and maps; node_sql_cache remembers them
 *   node_index         the definitions of indexes; node_index_rows their entries
 *
 *   run       one execution of a query, for one or more clients that sent the same request
 *   round     one attempt to read the remaining partitions: first digests, then maps
 *   mapper    the replica that runs the map on a partition
 *   witness   each other replica of a read quorum; it only reports its digest */
#ifndef GOSSAMER_NODE_SQL_IMPL_H
#define GOSSAMER_NODE_SQL_IMPL_H

#include <stdlib.h>

#include "node_sql.h"
#include "sql.h"

#define SQL_PART_SIZE 11u /* partition u16 | state u8 | digest u64, in SQL_MAP and SQL_MAPPED */
#define SQL_LANES 16u     /* quorum reads of one query in flight */
#define SQL_AVOIDED_MAX 16u
#define SQL_CANDIDATES_MAX 4096u /* keys from an index; for more, a scan is faster */

/* Work that the driver is running. `finish` frees the job, and gets a NULL node at shutdown. */
struct sql_job {
    struct list in_jobs;
    struct work *work;
    void (*finish)(struct node *node, struct sql_job *job);
    uint64_t peer;    /* the work is cancelled when the link to this peer is lost; or 0 */
    uint64_t gather;  /* or when this gather of our own ends; or 0 */
    instant deadline; /* or at this time */
};

enum slot_state { SLOT_PENDING, SLOT_ASKED, SLOT_TO_FETCH, SLOT_FETCHING, SLOT_READ };

/* One partition of a gather. */
struct sql_slot {
    uint64_t digest; /* that the witnesses have reported in this round */
    uint64_t mapper;
    uint8_t state;   /* enum slot_state */
    uint8_t tries;   /* retries in which its replicas have differed again */
    uint8_t awaited; /* witnesses that have not replied */
    bool has_digest;
    bool is_retry; /* its replicas have differed */
};

/* The request of one stage of a round to one peer. */
struct sql_ask {
    uint64_t peer; /* 0: the entry is free */
    struct buffer parts;
    bool is_open, has_answered;
};

/* The quorum reads of one partition or key. */
struct sql_lane {
    enum { LANE_FREE, LANE_READY, LANE_WAITING } state;
    uint32_t partition, span; /* the first of its partitions, and their number */
    uint32_t next;            /* the partition in which its scan continues */
    struct blob *key, *after; /* no key: the lane scans the partitions */
    bool has_root;            /* the key is a collection, whose elements are read next */
    struct buffer rows, keys;
};

enum { ROWS_SCANNED, ROWS_READ };

struct sql_gathering {
    uint64_t id; /* 0: none is running */
    uint8_t class;
    enum consistency consistency;
    uint32_t first, count; /* of its partitions */
    uint32_t pending, to_fetch, done;
    uint32_t needed, lost; /* partitions, or the keys of a lookup */
    struct sql_slot *slots;
    struct node_barrier barrier;
    bool is_started; /* it has passed its first barrier, or needs none */
    bool is_listing; /* it waits for a page of the keys at a past time */
    /* the round */
    enum { STAGE_IDLE, STAGE_INDEX, STAGE_DIGESTS, STAGE_MAPS } stage;
    uint64_t request, layout;
    struct sql_ask *asks; /* a hash table by peer */
    uint32_t ask_mask, open, rows_max;
    uint32_t pending_before, stalls; /* consecutive rounds that have settled nothing */
    instant due, patience;
    uint64_t avoided[SQL_AVOIDED_MAX]; /* peers that have failed, and are asked last */
    bool has_refused[SQL_AVOIDED_MAX]; /* that peer can only be a witness */
    uint32_t avoided_count;
    struct map candidates;
    /* node_sql_fetch.c */
    struct sql_lane lanes[SQL_LANES];
    struct buffer keys, rows[2]; /* to read; to map, of scans and of reads */
    size_t keys_at;
    uint32_t fetch_at; /* no earlier slot is to be fetched */
    bool is_mapping;
    instant resume_at;
};

struct sql_run {
    struct list in_runs;
    struct op op;
    struct blob *memory;
    struct hash16 name;   /* equal for requests that can share a run */
    struct buffer askers; /* tickets */
    bool is_alone;        /* its result is too large to share */
    enum { RUN_QUEUED, RUN_WORKING, RUN_GATHERING, RUN_SENDING } phase;
    struct sql_query *query;
    struct sql_job job;
    struct buffer names; /* of namespaces and indexes, for the query */
    size_t size, sent;   /* sql_query_size when it was last known; bytes of rows */
    bool has_columns, awaits_client;
    instant started, deadline, progress_at;
    struct node_outcome failure; /* of a quorum read */
    uint32_t missing;            /* the largest share that a gather has lost, in SQL_SHARE_ALL */
    struct sql_gathering gathering;
};

/* What is remembered for each partition of a namespace: its digest, or its columns. */
struct sql_memo {
    struct list in_memos;
    uint64_t name;
    uint8_t ns[NS_SIZE_MAX], ns_size;
    uint32_t first, count;
    instant used;
    size_t size;
    struct sql_digest {
        uint64_t digest, sync_digest; /* from the same read */
        uint64_t changed; /* the tick of the last write; DIGEST_KNOWN: `digest` is current */
    } *digests;
    struct blob **columns;
};
#define DIGEST_KNOWN UINT64_MAX

struct node_index {
    uint8_t ns[NS_SIZE_MAX], ns_size;
    uint8_t field[INDEX_FIELD_MAX], field_size;
    uint64_t stamp; /* of the last change; the later one wins */
    bool is_dropped;
    /* at this peer */
    bool is_settled;    /* it has an entry for every row; if it is dropped, it has none */
    bool is_maintained; /* writes add entries */
    bool is_pruning;
    uint64_t visited; /* rows, in the current pass */
    uint64_t stale;   /* an estimate of the entries whose rows have changed */
    struct blob *cursor;
};

struct node_indexes {
    struct node_index items[INDEXES_MAX];
    uint32_t count;
    uint64_t version, saved; /* of the list in memory, and on the disk */
    uint64_t writing;        /* the version during which the current page or save began; 0: none */
    struct index_page *page; /* that is being written; NULL during a save */
    instant resume_at;
    uint8_t changed[512]; /* a Bloom filter of the keys that were stored since the page began */
};

struct node_sql {
    struct list queued, running, jobs;
    struct list digests, columns; /* memos, the least recently used first */
    uint32_t asker_count, job_count;
    size_t cached;            /* bytes of columns */
    uint64_t ticks, reopened; /* counts writes and maps; its value when the store was reopened */
    struct node_indexes indexes;
};

/* --- node_sql.c */

/* Has node_sql_tick called no later than `when`. */
void node_sql_work(struct node *node, struct sql_job *job);
/* Sends a request, or with FRAME_REPLY a reply, to a peer that may be this one. */
bool node_sql_send(struct node *node, uint64_t peer, const struct frame *frame,
                   const struct message *message);
struct sql_space node_sql_space(struct node *node, struct slice ns);

/* --- node_sql_run.c */

void node_runs_tick(struct node *node);
void node_runs_close(struct node_sql *sql);
/* Passes the output of a map to the query. */
void node_run_add(struct node *node, struct sql_run *run, struct slice output);
/* Returns the run with this gather, or NULL. */
struct sql_run *node_run_find(struct node *node, uint64_t gather);

/* --- node_sql_gather.c */

void node_gathering_begin(struct node *node, struct sql_run *run);
/* Continues the gather. Returns true if it has finished or paused, and nothing is in flight that
 * could add to the query. */
bool node_gathering_step(struct node *node, struct sql_run *run);
void node_gathering_answered(struct node *node, struct sql_run *run, uint64_t peer,
                             const struct message_sql_mapped *answer);
/* Frees a gather. `node` is NULL at shutdown. */
void node_gathering_end(struct node *node, struct sql_gathering *gathering);

/* --- node_sql_fetch.c */

/* Starts quorum reads, and maps of their results. Returns whether anything is left to do, except
 * for one last batch in rows[ROWS_READ]. */
bool node_fetch_step(struct node *node, struct sql_run *run);
void node_fetch_close(struct sql_gathering *gathering);

/* --- node_sql_replica.c */

void node_sql_serve(struct node *node, uint64_t peer, uint64_t request,
                    const struct message_sql_map *ask);
void node_sql_answer(struct node *node, uint64_t peer, uint64_t request,
                     const struct message_sql_mapped *answer);
/* Returns whether rows that were read since `tick` still count for a request under `layout`. */
enum status node_sql_admits(struct node *node, uint64_t peer, uint64_t layout, uint64_t tick);

/* --- node_sql_cache.c */

/* Returns the memo of a namespace's digests or, with a source, of its columns; NULL without memory.
 * It is valid until the next call for the same kind. */
struct sql_memo *node_memo(struct node *node, const struct sql_space *space, struct slice source);
/* Takes the columns of a partition, if they fit in the cache. */
void node_memo_keep(struct node *node, struct sql_memo *memo, uint32_t partition,
                    struct blob *columns);
void node_memos_changed(struct node_sql *sql, struct slice ns, uint32_t partition);
/* Frees the memos that were last used before `before`. */
void node_memos_drop(struct node_sql *sql, instant before);
void node_memos_tick(struct node *node);

/* --- node_index.c */

struct node_index *node_index_find(struct node_indexes *indexes, struct slice ns,
                                   struct slice field);
/* Appends the names of the indexes, as in struct sql_query. */
void node_index_names(const struct node_indexes *indexes, struct buffer *out);
/* Encodes the list with the progress of each index at this peer. */
struct slice node_index_list(struct node *node);
extern const struct replicated_list node_index_definitions;
extern const struct broadcast_kind node_index_poll;
void node_indexes_close(struct node_indexes *indexes);

/* --- node_index_rows.c */

void node_index_tick(struct node *node);
void node_index_changed(struct node *node, struct slice ns, struct slice name, bool is_dropped);
/* Serves a SQL_MAP with a term. */
void node_index_serve(struct node *node, uint64_t peer, uint64_t request,
                      const struct message_sql_map *ask);
void node_index_page_delete(struct index_page *page);

#endif
