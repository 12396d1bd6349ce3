/* host_rocks_impl.h: declarations that the files of the RocksDB engine share. */
#ifndef GOSSAMER_HOST_ROCKS_IMPL_H
#define GOSSAMER_HOST_ROCKS_IMPL_H

#include <dirent.h>
#include <pthread.h>
#include <rocksdb/c.h>
#include <stdatomic.h>

#include "host_mark.h"
#include "host_punch.h"
#include "host_rocks.h"
#include "host_rocks_options.h"
#include "map.h"

#define FAMILY_DEFAULT STORE_FAMILY_COUNT /* the library's own; it holds the seal row alone */
#define FAMILIES (STORE_FAMILY_COUNT + 1)
#define SEAL_KEY "seal"
#define FORMAT_OLDEST 3u /* that of 0.1.0 */
#define SEAL_SIZE 9u     /* bytes: number of the batch u64 | STORE_FORMAT u8 */
#define HOST_RECLAIM_RECENT 256u
#define HOST_FLUSH_SPACE (16u << 20) /* bytes of disk for the memtables and a new log */

struct host_reclaim {
    _Atomic uint64_t written; /* by the commit thread: bytes of all rows so far */
    uint64_t peak_inflow;     /* bytes written per second, at a recent peak */
    /* Commit thread: large rows that were recently replaced. */
    struct host_reclaim_recent {
        uint64_t hash;
        uint64_t written;  /* its value when the row was counted */
        uint64_t smallest; /* the row's smallest size since then */
    } recent[HOST_RECLAIM_RECENT];
    _Atomic uint64_t deleted;      /* bytes by which rows shrank since the last pass */
    _Atomic uint64_t replaced;     /* bytes of rows that were deleted or overwritten since then */
    uint64_t saved;                /* commit thread: `deleted` as the store has it */
    _Atomic uint64_t purges;       /* rows with is_purge since the last pass that erased them */
    bool is_purge_saved;           /* commit thread: the store records that there are some */
    _Atomic uint64_t blobs_added;  /* bytes of blobs replaced since the last collection */
    uint64_t blobs_left;           /* reclaim thread: blob garbage that the last collection left */
    _Atomic uint64_t logged;       /* bytes written to the log since it was last trimmed */
    struct host_rocks_sizes sizes; /* reclaim thread: those that RocksDB has */
    _Atomic uint64_t row_cache;    /* the latest result of host_rocks_row_cache_size */
    atomic_bool is_cache_drop_due; /* a scan had `drops_caches` */
    DIR *uncaching; /* reclaim thread: the files whose cached pages are left to drop */
    atomic_bool is_stopped;
    bool is_running;
    pthread_t thread;
    pthread_mutex_t lock; /* for `wake` */
    pthread_cond_t wake;
};

struct host_ledger {
    struct buffer volumes; /* of struct ledger_volume, the newest last */
    _Atomic uint64_t used; /* bytes of all volumes */
    uint64_t last_freed;   /* the number of the latest list of extents to be freed */
    /* A Bloom filter with one hash function, of the rows that have or have had a body. */
    uint8_t *filter; /* owned */
    struct host_volume_writer writer;
    struct host_punch punch;
    /* Of the batch that is being built: */
    struct map changed;     /* row key -> struct ledger_body */
    struct buffer replaced; /* of struct ledger_body: those that no row has any more */
    struct buffer freed;    /* their encoded extents, once the batch is complete */
};

struct host_rewrite {
    _Atomic uint32_t volume; /* that is being rewritten; 0: none */
    struct blob *scanned; /* the last key of the ledger that was read; NULL: the scan has ended */
    struct buffer bodies; /* of struct rewrite_body: those that are left to move */
};

struct host_rocks {
    uint32_t magic;
    rocksdb_t *db;                                      /* owned; NULL after a failed reopening */
    rocksdb_column_family_handle_t *families[FAMILIES]; /* owned with db */
    struct host_rocks_settings settings;
    struct host_rocks_options options;
    char directory[HOST_PATH_SIZE]; /* the data directory */
    char database[HOST_PATH_SIZE];  /* its db */
    unsigned batch_kept;            /* small batches left before the memory of a large one goes */
    size_t batch_size;              /* a moving average, in bytes */
    size_t padding;                 /* zeros that the write-ahead log is thought to end with */
    bool has_lost_commits;          /* the last open found that committed rows are missing */
    bool may_trim_log;              /* SYNCED covers the log that the last open found */
    struct host_reclaim reclaim;
    struct host_ledger ledger;
    struct host_rewrite rewrite;
    pthread_mutex_t writing;   /* for settings.batch, the ledger and the mark */
    unsigned misses, unprobed; /* event loop: see host_rocks_get_cached */
    uint8_t format;            /* of the rows; every batch records it */
    struct host_mark mark;     /* as of the last commit */
    uint64_t mark_written_ms;  /* monotonic time of the last replacement */
    int synced_fd;             /* owned; the file SYNCED of host_mark.h, or -1 */
    unsigned replaced_count;   /* stores set aside, each within an hour of the previous one */
    uint64_t replaced_ms;      /* monotonic time of the latest */
    atomic_bool is_recovering; /* goes into the mark */
    atomic_bool is_mark_due;   /* what goes into the mark has changed: the next commit writes it */
    atomic_bool is_damaged;    /* the library refused what it read: reopening copies the rest */
    _Atomic uint64_t damaged_table; /* the number of the SST file with that damage; 0: unknown */
    atomic_bool is_failed;          /* a write failed: nothing is written until reopened */
};

/* host_rocks_take_error classifies an error text of the library and frees it. */
enum status host_rocks_take_error(char *error);
/* host_rocks_take_damage does the same, and notes damage for the next open. */
enum status host_rocks_take_damage(struct host_rocks *rocks, char *error);
void host_rocks_count_nothing(void);
/* Locks `writing`, and starts a batch. False: the store has failed, and nothing is locked. */
bool host_rocks_begin(struct host_rocks *rocks) MUST_USE;
/* Durably writes the batch if building it had the `status` OK, and unlocks. OK; UNKNOWN_OUTCOME:
 * the store has failed. `is_of_core` is false for the engine's own commits. */
enum status host_rocks_commit(struct host_rocks *rocks, enum status status,
                              bool is_of_core) MUST_USE;
/* Raises `format` to STORE_FORMAT, with one commit for each step. OK, or the store has failed. */
enum status host_rocks_migrate(struct host_rocks *rocks) MUST_USE;
/* Adds a row to settings.batch as it is. */
void host_rocks_put(struct host_rocks *rocks, const struct store_row *row);
/* Adds a row to settings.batch, with a large body in a volume. OK, or why its body could not be
 * stored. */
enum status host_rocks_add(struct host_rocks *rocks, struct store_row row) MUST_USE;
/* Makes the next opens accept SST files with damaged metadata, which then fail only the reads that
 * need them. Such an open also ignores some I/O errors, so a strict one must have failed before. */
static inline void host_rocks_tolerate(struct host_rocks *rocks, bool is_on)
{
    rocksdb_options_set_paranoid_checks(rocks->settings.plain, !is_on);
}
/* host_rocks_families names the column families. */
extern const char *const host_rocks_families[FAMILIES];
/* host_rocks_salvage copies what can be read of the store at `aside` into the one that is open and
 * new, and counts it in `rows`. OK, also when nothing could be copied; IO: an I/O error.
 */
enum status host_rocks_salvage(struct host_rocks *rocks, const char *aside,
                               uint64_t *rows) MUST_USE;
/* host_rocks_mend removes the damaged SST file `table` from the open store, and keeps the readable
 * rows of its range. OK; UNSUPPORTED: the file cannot be removed by itself; CORRUPT; IO. */
enum status host_rocks_mend(struct host_rocks *rocks, uint64_t table, uint64_t *rows) MUST_USE;
/* Frees the bodies whose rows have been lost that way. After an error, they stay. */
void host_rocks_free_orphans(struct host_rocks *rocks);
/* Records the last commit in SYNCED, and in `mark` if that is due or `is_now`. */
void host_rocks_mark(struct host_rocks *rocks, bool is_now);

/* --- host_rocks_read.c */

/* host_rocks_get_by reads the value that RocksDB holds for row->key of row->family, which may be a
 * stub. A damaged value is empty. OK, MISSING, COLD, CORRUPT, IO. */
enum status host_rocks_get_by(struct host_rocks *rocks, rocksdb_readoptions_t *options,
                              const struct store_row *row, struct store_pin *pin) MUST_USE;
/* The functions of struct store. The first one is for the event loop. */
typedef enum status host_rocks_getter(void *context, enum store_family family, struct slice key,
                                      struct store_pin *pin);
host_rocks_getter host_rocks_get_cached, host_rocks_get, host_rocks_get_passing,
    host_rocks_get_brief;
void host_rocks_release(void *context, struct store_pin *pin);
enum status host_rocks_scan(void *context, const struct store_range *range, store_visit *visit,
                            void *visit_context);

/* --- host_rocks_stub.c: what RocksDB holds of a record whose body is in a volume */

struct host_stub {
    struct host_extent extent;
    struct slice before, after; /* the rest of the record */
    struct slice head;
    uint32_t size; /* of the record */
};

/* `body` is a part of `record`. NULL: no memory. */
struct blob *host_stub_new(struct slice record, struct slice body, struct host_extent extent,
                           struct slice head);
/* Returns a copy of a stub that points to another extent. */
struct blob *host_stub_moved(struct slice value, struct host_extent extent);
/* Returns false if a value is not a stub. */
bool host_stub_decode(struct slice value, struct host_stub *stub);
/* Returns the record, with the body from a volume in `directory`. A bad block makes the
 * record invalid, so that the core repairs it. NULL: it cannot be read now. */
struct blob *host_stub_load(const char *directory, const struct host_stub *stub);

/* --- host_rocks_ledger.c: which extents of the volumes are in use */

/* Reads the ledger, and sets has_lost_commits if a volume is missing or too short. host_ledger_tidy
 * then makes the files match the ledger, so the loss must be recorded before. OK, CORRUPT, MEMORY,
 * or the status of an I/O error. */
enum status host_ledger_open(struct host_rocks *rocks, char *detail) MUST_USE;
enum status host_ledger_tidy(struct host_rocks *rocks, char *detail) MUST_USE;
void host_ledger_close(struct host_rocks *rocks);
/* Gives a row a body, or none, with settings.batch. `old_size` is that of the body that it had. */
enum status host_ledger_set(struct host_rocks *rocks, struct slice row_key, struct slice body,
                            struct host_extent *extent, uint32_t *old_size) MUST_USE;
/* Returns the bytes that one commit moves, and the least garbage for which the newest volume ends.
 */
uint32_t host_ledger_step(const struct host_rocks *rocks);
/* Stores a row's body again, in the newest volume, with settings.batch. */
enum status host_ledger_move(struct host_rocks *rocks, struct slice row_key, struct slice body,
                             struct host_extent *extent) MUST_USE;
/* Records with settings.batch that a volume has no bodies beyond `size`. */
void host_ledger_cut(struct host_rocks *rocks, uint32_t number, uint32_t size);
/* Returns the volume that is most worth rewriting, or 0. Nothing is appended to it afterwards. */
uint32_t host_ledger_choose(struct host_rocks *rocks, bool is_low);
/* Keeps a volume from being chosen before a time. */
void host_ledger_postpone(struct host_rocks *rocks, uint32_t number, instant until);
/* The first is called before a batch is written, and syncs its bodies. The second is called when
 * the batch is durable. After any error, the ledger must be opened again. */
enum status host_ledger_prepare(struct host_rocks *rocks) MUST_USE;
void host_ledger_committed(struct host_rocks *rocks);

/* --- host_rocks_rewrite.c: rewrites volumes that are mostly garbage */

host_punch_work host_rewrite_step; /* its context is the struct host_rocks */
void host_rewrite_close(struct host_rewrite *rewrite);

/* --- host_rocks_reclaim.c: the thread that returns the space of deleted rows to the file system */

/* These return the free bytes of the store's disk, and whether so few mean that it is nearly full.
 */
uint64_t host_rocks_free_space(const struct host_rocks *rocks);
bool host_rocks_is_low(const struct host_rocks *rocks, uint64_t space);

/* What the decision to start a pass depends on, in bytes. */
struct host_reclaim_state {
    uint64_t deleted, replaced; /* as above */
    uint64_t size;              /* of the store's tables and blob files */
    bool is_low;                /* the disk is full, or nearly so */
    uint64_t purges;            /* rows */
    uint64_t inflow;            /* written in a second, of late */
};

/* host_rocks_reclaim_is_due returns whether a pass would free enough to be worth its cost. */
bool host_rocks_reclaim_is_due(const struct host_reclaim_state *state);
/* host_rocks_reclaim_start reads the saved count of an open store and, unless options.min_free is
 * 0, starts the thread. OK, MEMORY. */
enum status host_rocks_reclaim_start(struct host_rocks *rocks) MUST_USE;
/* host_rocks_reclaim_stop cancels a running pass and joins the thread, if there is one. */
void host_rocks_reclaim_stop(struct host_rocks *rocks);
/* host_rocks_reclaim_count counts what a row makes obsolete. host_rocks_reclaim_save adds the total
 * to settings.batch, so that it survives a restart. Both are for the commit thread. */
void host_rocks_reclaim_count(struct host_rocks *rocks, const struct store_row *row);
void host_rocks_reclaim_save(struct host_rocks *rocks);
/* host_rocks_reclaim_pass compacts the store and returns when that is done. It does nothing if the
 * disk has no space for it. */
void host_rocks_reclaim_pass(struct host_rocks *rocks);
/* host_rocks_reclaim_collect frees the space of overwritten blobs, if that is due. */
void host_rocks_reclaim_collect(struct host_rocks *rocks);

/* --- host_rocks_blobs.c: when RocksDB may copy large values to drop replaced ones */

/* The blob files of a store, and the oldest of them that one compaction should copy. */
struct host_blob_files {
    uint64_t oldest, newest; /* file numbers; 0: there are no files */
    uint64_t size;           /* bytes of the chosen files */
    unsigned share;          /* the chosen files, as for host_rocks_blobs_allow */
};

/* host_rocks_blobs_are_due returns whether to collect blob garbage in a store of `size` bytes. The
 * last collection `left` so many bytes of garbage, and so many were `added` since. */
bool host_rocks_blobs_are_due(uint64_t size, uint64_t left, uint64_t added);
/* host_rocks_blobs_oldest chooses the oldest files that fit into `space` bytes, at least one. */
struct host_blob_files host_rocks_blobs_oldest(const struct host_rocks *rocks, uint64_t space);
/* host_rocks_blobs_allow has compactions copy `share` of 10,000 blob files, the oldest ones. */
void host_rocks_blobs_allow(struct host_rocks *rocks, unsigned share);

#endif
