/* node_log_impl.h: what the files of node/log share. node_log.h defines the terms. */
#ifndef GOSSAMER_NODE_LOG_IMPL_H
#define GOSSAMER_NODE_LOG_IMPL_H

#include "node_log.h"
#include "chunk/node_chunk.h"
#include "kv/node_request.h"
#include "txn.h"

#define LOG_ACTORS_MAX 256u /* entry peers whose forgotten ids are tracked separately */

#define LOG_ROW_OVERHEAD 32u      /* bytes of a row in an entry, apart from its name and contents */
#define LOG_ENTRY_SIZE (1u << 20) /* bytes, unless one request has more */
#define LOG_ENTRY_SIZE_MAX (LOG_CHANGES_SIZE_MAX + (256u << 10))

/* The last change of a dirty key. Its history begins with the last change that has no time. */
struct log_last {
    struct dot previous; /* the revision and the time of the version before it, as history links */
    uint32_t writer;
    size_t start;     /* its offset in the key's changes */
    size_t first_end; /* where the change ends with which the history begins */
    struct dot first_previous;
};

/* A key in the sequencer's memory. It is newer than the stored row, or was used recently. */
struct log_row {
    struct log_key key;    /* first; valid if `is_open` */
    struct blob *value;    /* its latest row; NULL: that is being loaded */
    struct list waiters;   /* for that load */
    struct list in_cached; /* while it has no pins */
    instant used;
    size_t charged;    /* bytes of memory */
    uint32_t pins;     /* rows in entries, and one each while it is dirty or in use */
    uint32_t position; /* of its last row in the entry `entry` */
    uint64_t entry;
    uint64_t changed_in; /* the entry with its last change */
    /* The changes since `value`, if it is dirty. */
    struct buffer changes;
    struct log_last last;
    struct list in_dirty, in_unlogged;
    size_t logged;       /* bytes of `changes` that are in the redo log */
    uint64_t first_page; /* of the redo log, that may have any of them */
    instant dirty_at, changed_at;
    struct blob *current; /* the row with them, if a round has needed it */
    /* The holder of chunks that the open value lists, and that no entry has yet, or NULL. */
    struct node_task *chunks;
    bool is_open;
    uint16_t name_size;
    uint8_t name[];
};

static inline struct slice log_row_name(const struct log_row *row)
{
    return slice_of(row->name, row->name_size);
}

static inline bool log_row_is_dirty(const struct log_row *row)
{
    return row->changes.size > 0;
}

#define LOG_RECORD_OVERHEAD 8u /* bytes of a redo record, apart from its name and data */

/* Returns the bytes of the record that a row adds to the redo log when the open entry closes. */
static inline size_t log_row_unlogged_size(const struct log_row *row)
{
    return LOG_RECORD_OVERHEAD + row->name_size + row->changes.size - row->logged;
}

/* A row in an entry. */
struct log_put {
    struct log_row *row; /* NULL: it is a page or a retained row */
    struct blob *name;   /* of such a row */
    struct blob *value;
    struct blob *base; /* the row before this entry; NULL: `value` is sent whole */
    uint64_t version, base_version;
    uint32_t writer;
};

/* The redo log as a tail describes it: a range of pages, followed by the recent records. */
struct log_extent {
    uint64_t first_page, next_page;
    bool has_work; /* for a sequencer: it has changes, or pages to delete */
};

struct log_entry {
    struct list in_log;     /* in `queue` or `installed` */
    uint64_t number;        /* counts this peer's entries */
    struct buffer puts;     /* struct log_put */
    struct log_extent redo; /* after this entry, once it is closed */
    struct blob *recent;    /* the same; NULL: it is still open */
    size_t size;            /* an upper bound of `encoded` */
    struct blob *encoded;   /* the rows, once it is proposed */
    uint64_t keys;          /* with a value, after this entry */
    uint64_t floor;         /* its versions are above this, once it is proposed */
    uint32_t locks;         /* keys that transactions have locked, after this entry */
    uint64_t version;       /* the last one in it */
    uint64_t installer;     /* the id of the tail in which it is the chosen entry */
    struct list waiters, barriers;
    struct list chunks_new, chunks_writing, chunks_stored; /* from node_chunks_detach */
    struct buffer split;                                   /* the records that its parts carry */
    struct slice part; /* a piece of those, if it is a part. It has the number of their entry. */
    bool is_first_part;
    bool needs_write; /* it changes the tail, even if it has no rows */
    bool has_changes, has_checkpoints, adds_data;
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
    struct log_extent redo;
    struct slice chosen, proposed, recent, actors;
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
    uint64_t placement;   /* node_log_placement when it took over */
    uint64_t since;       /* a timestamp of that moment */
    uint64_t term;        /* changes when the rows in memory are discarded */
    struct log_tail last; /* the latest chosen tail; of its slices only `recent` is set */
    struct blob *last_recent;
    uint64_t version, closed, keys; /* as in a tail, but with all queued entries */
    uint32_t locks;
    /* The entries: queued, proposed, chosen, and installed on a majority but not yet here. */
    struct list queue, installed;
    struct log_entry *proposed, *chosen;
    uint64_t entry_count;
    size_t queued_size;
    struct list waiters; /* for the takeover, for capacity, or for a hold to end */
    /* The round on the register that is running. */
    uint64_t driver;   /* its task; 0: there is none */
    struct blob *next; /* the tail that it proposes; NULL: it confirms the last one */
    uint64_t next_id;
    uint64_t ballot;    /* of the last round */
    struct blob *found; /* a tail that this peer did not expect, and proposes again */
    uint64_t found_placement;
    instant flush_at;  /* when to propose an empty entry */
    instant resume_at; /* no takeover begins before this */
    instant full_until;
    instant paused_until;
    uint64_t paused_layout;
    uint8_t conflicts; /* recent ones */
    instant driven_at; /* when the last round began */
    /* node_log_hold.c */
    struct log_hold *hold; /* NULL: no request is paused */
    instant continue_at;   /* of that request, or of the waiters */
    instant alive_at;      /* when the next keep-alive goes to the other peers */
    instant excused_until; /* by the last one */
    uint64_t work;         /* in this loop iteration */
    /* node_log_confirm.c */
    struct {
        uint64_t version, id, promised;
    } stored; /* the latest tail that this peer has stored or queued; 0: not known yet */
    /* node_log_early.c */
    struct {
        uint64_t version, peer;         /* of the early replies of this round; 0: there are none */
        uint64_t accepted, accepted_in; /* the latest version that releases replies; its layout */
        struct list held;               /* the tasks with a reply for a later version */
    } early;
    /* node_log_delay.c */
    struct list delayed;
    instant delayed_until, send_at; /* the second is earlier while a round is running */
    uint64_t quorum_us;             /* a moving average of the time to a write quorum */
    uint64_t fast[ROUTE_MAX];       /* the other owners in the last write quorum */
    uint8_t fast_count;
    uint8_t trials;   /* of an entry peer as the fast owner, since one has succeeded */
    uint64_t tried;   /* that peer, during such a round; otherwise 0 */
    instant trial_at; /* the next one is not before this */
    /* node_log_rows.c */
    struct map rows; /* key -> struct log_row */
    struct list cached;
    struct log_row *missed;
    uint32_t loads;
    enum status load_status; /* of a load that has failed */
    /* node_log_redo.c */
    struct log_redo {
        struct log_extent extent;
        struct buffer recent;
        struct list dirty;    /* by their first pages */
        struct list unlogged; /* the rows with changes in the open entry */
        size_t unlogged_size; /* of those changes, and of the new replies */
        size_t dirty_size;    /* bytes of all changes */
        uint32_t dirty_count, unlogged_count;
        struct list *scanned;     /* in `dirty`: the key at which a scan continues, or NULL */
        uint32_t backlog;         /* the dirty keys that large requests have added, at most */
        uint64_t excess_page;     /* the pages before this make it too long */
        struct buffer page_sizes; /* u64 for each page from there on */
        size_t size;              /* their sum */
        /* node_log_recovery.c */
        uint64_t read_page; /* the next one to read */
        bool is_read;
        struct buffer parts;   /* the bytes since the last RECORD_BEGIN */
        uint64_t parts_page;   /* the page of that record plus 1; 0: there was none */
        struct map unreplayed; /* name -> struct buffer: changes whose row is not loaded yet */
        instant load_at;
    } redo;
    /* node_log_checkpoint.c */
    struct list barriers;    /* that wait; coord.next has the time and the `barrier_page` of each */
    uint64_t barrier_page;   /* the changes of those are in the pages before this */
    uint64_t installed_time; /* the latest time of a barrier that has been answered */
    instant requested_at, changed_at, scan_at, checkpoint_at;
    instant chunks_missed_at; /* when a checkpoint last had to wait for chunks */
    bool is_idle_scanned;
    /* node_log_chunks.c */
    struct list chunks_ahead; /* the holders in log_row.chunks */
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
    uint64_t stable;     /* of the stored tail */
    uint64_t seen_id;    /* of that tail at the last tick */
    uint32_t seen_ticks; /* since it has changed */
    uint64_t kept;       /* the highest version that garbage collection has waited for */
    uint64_t accepted_layout;
    instant accepted_at;
    bool is_reading, is_flushing;
    uint8_t name[];
};

struct node_logs {
    struct map by_name;
    struct list all;
    struct list installs;  /* struct log_install, the oldest first */
    size_t memory;         /* bytes that the rows of all logs are charged */
    size_t held_size;      /* bytes of all paused requests */
    instant notified_at;   /* when the last notice went to the other peers */
    instant due;           /* of the timer; 0: it was never set */
    uint64_t stall_us;     /* a recent large delay of the timer */
    instant stalled_until; /* for so long that counts */
    struct ZSTD_CCtx_s *packer;
};

/* Returns the first page that has changes of a dirty key, or UINT64_MAX. */
static inline uint64_t node_log_redo_needed(const struct node_log *log)
{
    const struct log_redo *redo = &log->redo;

    if (redo->unreplayed.count > 0)
        return redo->extent.first_page;
    return list_is_empty(&redo->dirty)
               ? UINT64_MAX
               : list_entry(redo->dirty.next, struct log_row, in_dirty)->first_page;
}

#define LOG_ROW_QUOTA_SIZE 256u /* bytes that a row may take apart from its changes */

/* Returns about how much the rows grow at most when all dirty keys are checkpointed. */
static inline uint64_t log_dirty_bytes(const struct node_log *log)
{
    return log->redo.dirty_size + (uint64_t)log->redo.dirty_count * LOG_ROW_QUOTA_SIZE;
}

/* Changes go missing only if most replicas were lost. Keys then continue from what is left. */
static inline void log_note_loss(struct node_log *log)
{
    log->keys = LOG_KEYS_UNKNOWN;
}

/* --- node_logs.c, node_log.c */

/* Returns a log if it exists. */
struct node_log *node_log_find(const struct node *node, struct slice ns);
/* Has node_logs_expire run at `when` or earlier. */
void node_logs_wake(struct node *node, instant when);
/* Adjusts the number of keys for one that had a value, or has one now. */
void node_log_count_key(struct node_log *log, bool had, bool has);
/* Returns how many tasks one installation, or the loads of one log, may use. */
uint32_t node_log_window(const struct node *node);
/* Resets the state of the redo log, in which no key may be dirty. */
void node_log_redo_clear(struct node_log *log);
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

/* What an entry needs to know about a row. */
struct log_facts {
    uint64_t version;
    bool has_value, is_locked;
};
struct log_facts node_log_inspect(struct slice row);

struct log_entry *node_log_entry_new(struct node_log *log);
/* Frees an entry, which may be NULL, and moves its tasks to `waiters`. */
void node_log_entry_free(struct node *node, struct node_log *log, struct log_entry *entry,
                         struct list *waiters);
/* Returns the open entry, which has capacity for `size` more bytes. */
struct log_entry *node_log_entry_open(struct node *node, struct node_log *log, size_t size);
/* Notes that the open entry has changes or rows, and must be written. */
void node_log_entry_touch(struct node_log *log, struct log_entry *entry);
/* Adds a key's row to the open entry. */
void node_log_entry_put(struct node *node, struct node_log *log, const struct log_write *write,
                        bool has_history);
/* Adds a page or a retained row, and takes over the reference to its contents. */
void node_log_entry_put_other(struct node_log *log, struct log_entry *entry, struct slice name,
                              struct blob *value);

/* --- node_log_chunks.c */

/* Writes the new chunks of an entry. OK: a quorum has them all. COLD: not yet. */
enum status node_log_store_chunks(struct node *node, struct log_entry *entry);
/* Starts to write the chunks that `round` has made for a dirty key, and sets row->chunks. False:
 * there are none, or too many keys are being written. */
bool node_log_write_ahead(struct node *node, struct node_log *log, struct log_row *row,
                          struct node_task *round);
/* Returns a key for which that has finished, or NULL. */
struct log_row *node_log_written_ahead(const struct node_log *log);

/* --- node_log_hold.c */

/* Returns whether requests must wait for a later loop iteration. */
bool node_log_is_busy(const struct node_log *log);
/* Starts the namespace's share of a loop iteration, and continues its paused request. Returns
 * whether its waiters are due. */
bool node_log_continue(struct node *node, struct node_log *log);
/* Shows the other peers that this one is alive while a round waits for slow disks. Returns when to
 * call it again. */
instant node_log_break_silence(struct node *node, const struct node_log *log);
/* Measures how late the timer is. After a stall of its loop, a sequencer announces further ones. */
void node_logs_note_stall(struct node *node);
/* Ends a paused request without a commit, and moves its task to `waiters`. */
void node_log_unhold(struct node *node, struct node_log *log, struct list *waiters);

/* --- node_log_confirm.c */

/* Returns whether this peer could vote on the register, and is a majority with the other one. */
bool node_log_is_pair(struct node *node, const struct node_log *log, uint64_t other);
/* Notes a row of the register. node_log_row_queued does that for each one that is written. */
void node_log_note_register(struct node_log *log, const struct crdt_object *object);
void node_log_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                         const struct crdt_object *object);

/* --- node_log_early.c */

/* This peer has stored a tail and installed its chosen entry, in the current layout. */
void node_log_early_accepted(struct node *node, struct node_log *log, uint64_t tail,
                             uint64_t version);
/* Announces a commit to the peer that holds its replies, if the quorum has not included it. */
void node_log_early_finish(struct node *node, struct node_log *log);

/* --- node_log_delay.c */

/* Makes the entry peer of the proposed entry the fast owner, so that it can get early replies. */
void node_log_try_entry_peer(struct node *node, struct node_log *log);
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

/* --- node_log_pack.c */

/* Returns a zstd frame, which lasts for this step, or an empty slice if that would save little. */
struct slice node_log_pack(struct node *node, struct slice bytes);
/* Returns the contents of such a frame, or NULL if it is malformed. */
struct blob *node_log_unpack(struct slice frame);
void node_log_packer_close(struct node_logs *logs);

/* --- node_log_rows.c */

/* Returns the row of a name, or NULL while it is being loaded. */
struct log_row *node_log_row(struct node *node, struct node_log *log, struct slice name);
/* Returns a loaded row with one more pin. */
struct log_row *node_log_row_pin(struct node_log *log, struct slice key);
/* Updates the memory that a row is charged. */
void node_log_row_charge(struct node *node, struct log_row *row);
/* Returns the bytes that the rows of all logs may use. The limits of a redo log follow from it. */
size_t node_log_memory(const struct node *node);
/* Returns the bytes by which the rows of all logs exceed their share of the memory. */
size_t node_log_memory_excess(const struct node *node);
/* Frees a row that has no pins. */
void node_log_row_free(struct node *node, struct node_log *log, struct log_row *row);
/* Returns the namespace in which a row of an entry is stored, and the log of a task on such a row.
 */
struct slice node_log_row_namespace(const struct node_log *log, struct slice name);
struct node_log *node_log_of_row(const struct node *node, struct slice ns, struct slice name);
void node_log_row_unpin(struct node *node, struct node_log *log, struct log_row *row);
/* A load has finished. */
void node_log_row_loaded(struct node *node, struct node_task *task, enum status status,
                         struct slice value);
/* Drops the cached rows that are old, or too many. */
void node_log_rows_trim(struct node *node, struct node_log *log);
/* Drops all rows, which must be in no entry, and moves their waiters to `waiters`. */
void node_log_rows_clear(struct node *node, struct node_log *log, struct list *waiters);

/* --- node_log_change.c */

/* A decoded change. */
struct log_change {
    uint64_t revision, time;
    uint64_t before; /* the revision to which it applies; 0: any */
    uint64_t expires;
    uint32_t writer;
    enum crdt_kind kind;
    struct slice meta;
    size_t kept_front, kept_back; /* bytes of the previous body */
    struct slice body;            /* the bytes between those, or the changes of a collection */
    bool is_sparse;               /* `body` has patches for a string */
};
/* Sets an unused value to that of a row, which may be NULL, and decodes the row's order. */
void node_log_value_open(struct log_value *value, struct blob *row, struct crdt_order *order);
void node_log_value_close(const struct node *node, struct log_value *value);
/* Returns the encoded body, which lasts for this step. `chunks` is as in value_ops.encode. */
struct slice node_log_value_body(struct node *node, struct log_value *value,
                                 struct chunk_store *chunks);
/* Returns the row of a value with this body. Of `order`, it sets the revision and the time. */
struct blob *node_log_value_row(const struct log_value *value, struct slice body,
                                struct crdt_order *order, uint64_t version);
/* Returns the encoded change that makes an update. It lasts for this step. */
struct slice node_log_change_encode(struct node *node, const struct log_update *update,
                                    const struct log_commit *commit);
/* Reads the next change. False: there is none, or it is malformed. */
bool node_log_change_take(struct reader *in, struct log_change *change);
/* Applies a change, whose effect on a collection is already in the open value if `summary` is not
 * empty. False: it does not fit the value, which may be damaged unless `before` differed. */
bool node_log_change_apply(struct node *node, struct log_value *value,
                           const struct log_change *change, struct slice summary);

/* --- node_log_key.c */

/* Decodes the row, unless it is open. */
void node_log_key_open(struct log_row *row);
/* Discards the decoded value and its changes. */
void node_log_key_close(struct node *node, struct node_log *log, struct log_row *row);
/* Applies an encoded change, as node_log_change_apply does, and keeps it. The row becomes dirty. */
bool node_log_key_change(struct node *node, struct node_log *log, struct log_row *row,
                         struct slice encoded, struct slice summary);
/* Discards the changes of a row, which is no longer dirty. */
void node_log_key_clean(struct node *node, struct node_log *log, struct log_row *row);
/* Applies the redo log's changes to a row that was just loaded. */
void node_log_replay(struct node *node, struct node_log *log, struct log_row *row);
/* Frees a value of `unreplayed`, or NULL. */
void node_log_changes_free(struct buffer *changes);
/* Returns crdt_object_gone of a key's current version. */
uint64_t node_log_row_gone(const struct log_row *row);

/* --- node_log_redo.c */

enum log_record_kind {
    RECORD_CHANGES,
    RECORD_CHECKPOINT,
    RECORD_REPLY,
    RECORD_BEGIN,
    RECORD_MORE,
    RECORD_END,
    RECORD_PACKED,
};
struct log_record {
    enum log_record_kind kind;
    struct slice name, bytes;
};
#define LOG_PAGE_NAME_MAX (NS_SIZE_MAX + 11u)
/* Appends a record to the recent ones. */
void node_log_redo_put(struct node_log *log, const struct log_record *record);
bool node_log_redo_take(struct reader *in, struct log_record *record);
struct slice node_log_page_name(const struct node_log *log, uint64_t page,
                                uint8_t buffer[LOG_PAGE_NAME_MAX]);
/* Counts the size of the next page. */
void node_log_redo_count(const struct node *node, struct node_log *log, size_t size);
/* Returns whether pages can be deleted. */
bool node_log_redo_has_garbage(const struct node_log *log);
/* Adds the open entry's changes and replies to the redo log, deletes the pages that are no longer
 * needed, and closes the entry. */
void node_log_redo_close(struct node *node, struct node_log *log, struct log_entry *entry);
/* Adds its page to a part that is about to be proposed. */
void node_log_redo_fill_part(struct node_log *log, struct log_entry *part);

/* --- node_log_recovery.c */

/* Continues to read the redo log after a takeover, and to load the rows of its keys. Returns OK, or
 * why a page cannot be read. */
enum status node_log_recover(struct node *node, struct node_log *log);
void node_log_recovery_clear(struct node_log *log);

/* --- node_log_checkpoint.c */

/* Returns the row that a dirty key has now, without moving entries into chunks. */
struct blob *node_log_current_row(struct node *node, struct log_row *row);
/* Checkpoints a dirty key. False: no task is free, or chunks are being read. */
bool node_log_checkpoint(struct node *node, struct node_log *log, struct log_row *row);
/* The same, except that the key may stay dirty while its chunks are written ahead. */
bool node_log_checkpoint_soon(struct node *node, struct node_log *log, struct log_row *row);
/* Checkpoints node_log_current_row, which the row of a round must then replace. */
void node_log_checkpoint_current(struct node *node, struct node_log *log, struct log_row *row);
/* Returns whether a key must be checkpointed before it changes again. */
bool node_log_is_overdue(const struct node *node, const struct node_log *log,
                         const struct log_row *row);
/* Checkpoints the keys that are due, before a round. */
void node_log_checkpoint_due(struct node *node, struct node_log *log);

/* --- node_log_run.c */

/* Adds the retained row with the versions between a dirty key's row and its last change. */
void node_log_run_put(struct node *node, struct node_log *log, struct log_row *row);

/* --- node_log_count.c */

/* Takes an unknown number of keys from this peer's store, if that has exactly the latest rows and
 * none of them may have an uncounted lock. */
void node_log_recount(struct node *node, struct node_log *log);
/* Makes the search for locks start again. */
void node_log_count_reset(struct node_log *log);

/* --- node_log_names.c */

/* Shows the listings in progress the keys of an entry that is about to be freed. */
void node_log_walks_note(struct node_log *log, const struct log_entry *entry);
/* Ends those listings, and moves their tasks to `waiters`. */
void node_log_walks_clear(struct node_log *log, struct list *waiters);

/* --- node_log_replies.c */

/* Keeps a reply for retries. It is logged when the open entry closes. */
void node_log_reply_keep(struct node *node, struct node_log *log, struct dot id,
                         const struct log_reply *reply);
/* Returns the bytes that a reply takes in the redo log. */
size_t node_log_reply_size(const struct log_reply *reply);
/* Keeps the reply of a record in a page, unless it is forgotten. */
void node_log_reply_recover(struct node *node, struct node_log *log,
                            const struct log_record *record, uint64_t page);
/* Drops the replies that are released or old. */
void node_log_replies_trim(struct node *node, struct node_log *log);
/* Returns the first page with a reply that is kept, or UINT64_MAX. Adds the size of those before
 * the page `until` to `size`. */
uint64_t node_log_replies_needed(const struct node_log *log, uint64_t until, size_t *size);
/* Logs the new replies, and again those before the page `until`. */
void node_log_replies_log(struct node_log *log, uint64_t until);
/* The forgotten ids of each entry peer, for the tail. The encoding lasts for this step. */
struct slice node_log_actors_encode(struct node *node, const struct node_log *log);
void node_log_actors_decode(struct node *node, struct node_log *log, struct slice bytes);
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
