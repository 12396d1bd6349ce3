/* node_log_impl.h: what the files of node/log share. node_log.h defines the terms. */
#ifndef GOSSAMER_NODE_LOG_IMPL_H
#define GOSSAMER_NODE_LOG_IMPL_H

#include "node_log.h"
#include "chunk/node_chunk.h"
#include "kv/node_request.h"
#include "txn.h"

#define LOG_ACTORS_MAX 256u /* entry peers whose forgotten ids are tracked separately */

/* A row in the sequencer's memory. It is newer than the stored row, or was expensive to read. */
struct log_row {
    struct blob *value;    /* NULL: it is being loaded */
    struct list waiters;   /* for that load */
    struct list in_cached; /* while it is in no entry */
    instant used;
    uint32_t pins;     /* changes in entries */
    uint32_t position; /* of its last change, in the entry `entry` */
    uint64_t entry;
    uint16_t key_size;
    uint8_t key[];
};

struct log_change {
    struct log_row *row;
    struct blob *value;
    struct blob *base; /* the row before this entry; NULL: `value` is sent whole */
    uint64_t version, base_version;
    uint32_t writer;
};

struct log_entry {
    struct list in_log;    /* in `queue` or `installed` */
    uint64_t number;       /* counts this peer's entries */
    struct buffer changes; /* struct log_change */
    size_t size;           /* an upper bound of `encoded` */
    struct blob *encoded;  /* the rows, once it is proposed */
    uint64_t keys;         /* with a value, after this entry */
    uint64_t floor;        /* its versions are above this, once it is proposed */
    uint32_t locks;        /* keys that transactions have locked, after this entry */
    uint64_t version;      /* the last one in it */
    uint64_t installer;    /* the id of the tail in which it is the chosen entry */
    struct list waiters, barriers;
    struct list chunks_new, chunks_writing, chunks_stored; /* from node_chunks_detach */
    bool needs_write; /* it changes the tail, even if it has no rows */
    bool adds_data;
    bool is_undated;  /* a change was made without history */
    bool is_in_store; /* this peer has installed it */
};

/* A decoded tail (node_log_tail.c). */
struct log_tail {
    uint64_t id;      /* random */
    uint64_t origin;  /* when the namespace became `together` */
    uint64_t stable;  /* the entries with versions up to this have left the tail */
    uint64_t version; /* the last one that was used */
    uint64_t closed;  /* later versions are dated after this time */
    uint64_t keys;
    uint32_t locks;
    struct slice chosen, proposed, replies;
};

/* One row of an encoded entry. */
struct log_item {
    struct slice key;
    uint64_t version;
    uint64_t base; /* the version to which `bytes` is the difference; 0: it is the row */
    uint32_t writer;
    struct slice bytes;
};

enum log_state {
    LOG_FOLLOWING,
    LOG_RECOVERING, /* it has chosen the tail that it found, and is installing the last entry */
    LOG_LEADING,
};

struct node_log {
    struct list in_logs;
    struct slice ns;
    enum log_state state;
    uint64_t layout;                /* in which it took over */
    uint64_t since;                 /* a timestamp of that moment */
    uint64_t term;                  /* changes when the rows in memory are discarded */
    struct log_tail last;           /* the latest chosen tail, without its slices */
    uint64_t version, closed, keys; /* as in a tail, but with all queued entries */
    uint32_t locks;
    /* The entries: queued, proposed, chosen, and installed on a majority but not yet here. */
    struct list queue, installed;
    struct log_entry *proposed, *chosen;
    uint64_t entry_count;
    size_t queued_size;
    struct list waiters; /* for the takeover, or for capacity */
    /* The round on the register that is running. */
    uint64_t driver;    /* its task; 0: there is none */
    struct blob *next;  /* the tail that it proposes; NULL: it confirms the last one */
    struct blob *found; /* a tail that this peer did not expect, and proposes again */
    uint64_t found_layout;
    instant flush_at;  /* when to propose an empty entry */
    instant resume_at; /* no takeover begins before this */
    instant full_until;
    instant paused_until;
    uint64_t paused_layout;
    uint8_t conflicts; /* recent ones */
    instant conflict_at;
    /* node_log_delay.c */
    struct list delayed;
    size_t delayed_size;
    instant delayed_until, send_at; /* the second is earlier while a round is running */
    uint64_t quorum_us;             /* a moving average of the time to a write quorum */
    uint64_t fast[ROUTE_MAX];       /* the other owners in the last write quorum */
    uint8_t fast_count;
    /* node_log_rows.c */
    struct map rows; /* key -> struct log_row */
    struct list cached;
    size_t cached_size;
    struct log_row *missed;
    uint32_t loads;
    /* node_log_names.c */
    struct list walks;
    uint32_t walk_count;
    /* node_log_count.c */
    struct log_count {
        struct blob *from; /* the index has no locked key before this; NULL: nothing was read */
        uint64_t read;     /* the id of the read in flight, or 0 */
        instant again_at;
        bool is_checked; /* the whole index was read */
    } count;
    /* node_log_replies.c */
    struct map replies; /* id -> struct kept_reply */
    struct log_actor {
        uint64_t actor;
        uint64_t forgotten; /* its ids up to this may have run without being listed */
        uint64_t released;  /* it retries none up to this */
        instant used;
    } actors[LOG_ACTORS_MAX];
    uint32_t actor_count;
    uint64_t forgotten; /* of all other actors */
    /* node_log_trust.c */
    uint32_t first_partition, partition_count, untrusted;
    uint16_t *matches; /* for each partition: the owners that have shown this peer's digest */
    uint64_t epoch;    /* of the comparisons; it changes when trust ends */
    instant compare_at;
    uint8_t comparisons;
    /* node_log_install.c */
    uint64_t stable;  /* of the stored tail */
    uint64_t seen_id; /* of that tail at the last tick */
    uint64_t kept;    /* the highest version that garbage collection has waited for */
    uint64_t accepted_layout;
    instant accepted_at;
    bool is_reading, is_flushing;
    uint8_t name[];
};

struct node_logs {
    struct map by_name;
    struct list all;
    struct list installs; /* struct log_install, the oldest first */
    instant due;          /* of the timer; 0: it was never set */
};

/* --- node_logs.c, node_log.c */

/* Returns a log if it exists. */
struct node_log *node_log_find(const struct node *node, struct slice ns);
/* Has node_logs_expire run at `when` or earlier. */
void node_logs_wake(struct node *node, instant when);
/* Continues all tasks of a list. */
void node_log_resume(struct node *node, struct list *tasks, const struct node_outcome *outcome);
/* This peer has finished installing the chosen entry of a tail, or has failed to. */
void node_log_installed(struct node *node, struct node_log *log, uint64_t tail, bool is_done);
/* Frees a log if nothing refers to it. */
void node_log_drop(struct node *node, struct node_log *log);

/* --- node_log_entry.c */

/* Returns the entry of a link, or NULL at the end of its list. */
static inline struct log_entry *log_entry_at(const struct list *list, struct list *link)
{
    return link == list ? NULL : list_entry(link, struct log_entry, in_log);
}

struct log_entry *node_log_entry_new(struct node_log *log);
/* Frees an entry, which may be NULL, and moves its tasks to `waiters`. */
void node_log_entry_free(struct node *node, struct node_log *log, struct log_entry *entry,
                         struct list *waiters);
/* Marks that the open entry must be written, and returns its number. */
uint64_t node_log_touch(struct node *node, struct node_log *log);
/* Writes the new chunks of an entry. OK: a quorum has them all. COLD: not yet. */
enum status node_log_store_chunks(struct node *node, struct log_entry *entry);
/* Ends the tasks from node_chunks_detach in a list. */
void node_log_end_chunks(struct node *node, struct list *holders, enum chunks_outcome outcome);

/* --- node_log_delay.c */

void node_log_send_delayed(struct node *node, struct node_log *log);
/* Learns from a stored tail which owners are slow. */
void node_log_note_quorum(struct node *node, struct node_log *log,
                          const struct node_outcome *outcome);

/* --- node_log_tail.c */

struct blob *node_log_tail_encode(const struct log_tail *tail);
/* An empty value is the tail before the first entry. False: it is malformed. */
bool node_log_tail_decode(struct slice bytes, struct log_tail *tail);
/* Decodes a stored tail. One that an earlier namespace of this name has left counts as empty. */
bool node_log_tail_open(const struct node *node, struct slice ns, struct slice bytes,
                        struct log_tail *tail);
struct blob *node_log_entry_encode(const struct log_entry *entry);
/* Reads the next row of an encoded entry. False: there is none. */
bool node_log_item_take(struct reader *in, struct log_item *item);

/* --- node_log_delta.c */

#define DELTA_SIZE_MIN 512u
#define DELTA_SIZE_MAX (256u << 10)
/* Appends the difference from `base` to `value`. False: it would not save half of the bytes. */
bool node_log_delta_put(struct writer *out, struct slice base, struct slice value);
/* Returns the value, or NULL if the difference is malformed. */
struct blob *node_log_delta_apply(struct slice base, struct slice delta);

/* --- node_log_rows.c */

/* Returns the row of a key with one more pin. A new one has no value. */
struct log_row *node_log_row_pin(struct node_log *log, struct slice key);
void node_log_row_unpin(struct node *node, struct node_log *log, struct log_row *row);
/* A load has finished. */
void node_log_row_loaded(struct node *node, struct node_task *task, enum status status,
                         struct slice value);
/* Drops the cached rows that are old, or too many. */
void node_log_rows_trim(struct node *node, struct node_log *log);
/* Drops all rows, which must have no pins, and moves their waiters to `waiters`. */
void node_log_rows_clear(struct node_log *log, struct list *waiters);

/* --- node_log_count.c */

/* Takes an unknown number of keys from this peer's store, if that has exactly the latest rows and
 * none of them may have an uncounted lock. */
void node_log_recount(struct node *node, struct node_log *log);
/* Makes the search for locks start again. */
void node_log_count_reset(struct node_log *log);

/* --- node_log_names.c */

/* Reports a change to the listings in progress. */
void node_log_walks_note(struct node_log *log, struct slice key, struct slice row);
/* Ends those listings, and moves their tasks to `waiters`. */
void node_log_walks_clear(struct node_log *log, struct list *waiters);

/* --- node_log_replies.c */

/* Encodes the replies of the entries up to `entry`. The result lasts for this step. */
struct slice node_log_replies_encode(struct node *node, struct node_log *log, uint64_t entry);
void node_log_replies_decode(struct node *node, struct node_log *log, struct slice bytes);
void node_log_replies_clear(struct node_log *log);

/* --- node_log_install.c */

bool node_log_is_installing(const struct node *node, const struct node_log *log, uint64_t tail);
/* Continues the installation of a row with its stored version. */
void node_log_item_loaded(struct node *node, struct node_task *task, enum status status,
                          struct slice row);
void node_log_tail_loaded(struct node *node, struct node_task *task, enum status status,
                          struct slice row);
void node_log_installs_close(struct node *node);

/* --- node_log_task.c */

/* Returns how many tasks one installation, or the loads of one log, may use. */
uint32_t node_log_window(const struct node *node);
/* Reads the task's row from a quorum. `status` and `row` are those of the stored row. */
void node_log_read_quorum(struct node *node, struct node_task *task, enum status status,
                          struct slice row);

/* --- node_log_trust.c */

bool node_log_trusts(struct node *node, const struct node_log *log, uint64_t hash_prefix);
bool node_log_trusts_all(struct node *node, const struct node_log *log);
/* Ends all trust. A sequencer then compares its partitions again. */
void node_log_distrust(struct node *node, struct node_log *log);
/* Asks the other owners for their digests. */
void node_log_compare(struct node *node, struct node_log *log);

/* What a TASK_LOG is for (log/node_log_task.c). */
struct task_log {
    enum { LOG_LOAD_ROW, LOG_INSTALL_ROW, LOG_LOAD_TAIL } purpose;
    uint64_t parent;        /* the sequencer's term, or the task that writes the tail */
    uint64_t version, base; /* LOG_INSTALL_ROW: as in the entry */
};
#define LOG_TASK(task) TASK_STATE(task, struct task_log)

#endif
