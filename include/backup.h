/* backup.h: the rules of backup and restore, as two flows (docs/internals/storage.md#backups). This
 * module knows neither HTTP nor the format of an archive, does no I/O and reads no clock. Both
 * flows exchange packed rows (rows.h) with their driver.
 *
 *   block        some packed rows, which an archive stores together
 *   collection   a large Redis value: a root row that lists chunks, which are rows too (chunk.h)
 *   file         a large file: a manifest that lists extents of chunks (files.h)
 *   record       a key of FILES_NAMESPACE that makes the collector delete unused chunks of a file
 *
 * The caller clears a flow's struct, sets its parameters and opens it. A function that starts work
 * returns true if there is an op to run, as flow_resume does. This code takes a backup:
 *
 *   struct backup_save save = {.base.now_ms = now(), .put = write_block};
 *
 *   for (bool has_op = backup_save_start(&save); has_op;)
 *       has_op = flow_resume(&save.base.flow, run(&save.base.flow.op), 0);
 *   if (save.base.outcome == BACKUP_OK)
 *       finish_archive();
 *   backup_save_close(&save);
 *
 * An op that fails ends the flow. Every op may be repeated, so a driver retries it first. The flows
 * own memory, which their close function frees at any time. */
#ifndef GOSSAMER_BACKUP_H
#define GOSSAMER_BACKUP_H

#include "chunk.h"
#include "flow.h"
#include "map.h"
#include "rows.h"

/* --- rows */

/* backup_includes returns whether the rows of a namespace belong in a backup. */
bool backup_includes(struct slice ns);
/* backup_row_key returns the key in the name of a row, without the path of an element or chunk. */
struct slice backup_row_key(struct slice name);
/* backup_rows_append packs one more row. It returns false if the buffer is full. */
bool backup_rows_append(struct buffer *rows, const struct row *row);
/* backup_collection_root returns the body of an encoded row if it is the root of a large
 * collection, and otherwise an empty slice. */
struct slice backup_collection_root(struct slice object);
/* backup_site_marker returns the body of a row if it is the marker sites/HOST/ID of a deployment,
 * and otherwise an empty slice. */
struct slice backup_site_marker(const struct row *row);
/* backup_strong_object encodes a plain value as the row of a strong key, with a revision below that
 * of any write. It uses the free space of `buffer`, and returns an empty slice if there is none. */
struct crdt_value;
struct slice backup_strong_object(struct buffer *buffer, struct crdt_value value);

/* --- what both flows have in common */

enum backup_outcome {
    BACKUP_OK,
    BACKUP_FAILED,        /* an op has failed with `status` */
    BACKUP_NO_MEMORY,     /* an allocation has failed */
    BACKUP_NOT_WRITTEN,   /* `put` or `end_scan` has returned false */
    BACKUP_TOO_BUSY,      /* the collection `subject` changes faster than it can be read */
    BACKUP_LACKS_CHUNKS,  /* the cluster lacks chunks of the collection `subject` */
    BACKUP_RECORD_LOST,   /* the collector has taken a record of the restore */
    BACKUP_FILE_NOT_SENT, /* restored chunks of the file `subject` were deleted again */
    BACKUP_FILE_DAMAGED,  /* the same, but the cluster has its manifest */
};

/* Receives a row, which is valid during the call. */
typedef void backup_visit(void *context, const struct row *row);

struct backup_flow {
    struct flow flow; /* the callbacks receive flow.context */
    /* Parameters. */
    uint64_t now_ms; /* the cluster's wall clock time; the driver updates it before each call */
    uint8_t seed[HASH_SEED_SIZE]; /* random, for hash tables */
    backup_visit *on_incomplete;  /* receives the manifest of a file that lacks chunks; or NULL */
    /* Outcome. */
    enum backup_outcome outcome;
    enum status status;
    struct row subject; /* valid until the flow is closed */
    /* Private. */
    void (*work)(struct backup_flow *flow); /* takes one step; NULL: nothing is left to do */
    /* Receives the result of flow.op; NULL: there is no op. */
    void (*handle)(struct backup_flow *flow, const struct result *result);
    uint8_t key[CHUNK_ROW_MAX]; /* of flow.op, if it names a chunk */
};

/* Private: a position among the chunks of a file. */
struct backup_walk {
    struct buffer extents; /* the id and the number of chunks of each */
    size_t at;             /* the offset of the current extent */
    uint64_t index;        /* of the current chunk in it */
};

/* --- taking a backup. The flow yields only OP_SCAN. */

struct backup_save {
    struct backup_flow base;
    /* Parameters. */
    struct slice ns;   /* empty: all namespaces */
    uint64_t snapshot; /* the time of an open OP_SNAPSHOT; 0: each row is read as it is now */
    bool (*put)(void *context, struct slice block); /* appends a block to the archive */
    /* Announces that the rows that follow are not in the order of the scan. May be NULL. */
    bool (*end_scan)(void *context);
    /* Outcome. */
    unsigned incomplete; /* files that lack chunks in the archive */
    uint64_t later;      /* keys whose state in the archive is later than the snapshot */
    bool has_misdated;   /* a wrong clock has dated one of those */
    /* Private. */
    enum { SAVE_SCANNING, SAVE_LAST_PAGE, SAVE_FILES } stage;
    uint32_t partition;  /* where the next page begins, */
    struct buffer after; /* and after which row */
    struct buffer queue; /* packed rows that have been read; the next begins at `queue_at` */
    size_t queue_at;
    struct buffer block; /* for `put` */
    struct {
        struct buffer root;  /* the packed row that is held back; empty: none */
        struct map chunks;   /* by name: whether the root lists it, and whether it is saved */
        struct buffer names; /* those that the root lists; the next to check is at `name_at` */
        size_t name_at;
        unsigned versions;  /* of the root that have lacked a chunk */
        bool is_completing; /* the scan has passed all its chunks */
        bool is_short;      /* a chunk of this version does not exist */
    } collection;
    struct {
        struct buffer manifests; /* packed rows that are held back; the next begins at `at` */
        size_t at;
        struct map chunks;       /* those that are in the archive */
        struct buffer version;   /* the packed row that is being completed; empty: it is gone */
        struct backup_walk walk; /* over its chunks */
        unsigned versions;       /* of that file that have been tried; 0: it has not begun */
    } files;
};

/* backup_save_start opens the flow and prepares the scan of the first page. */
bool backup_save_start(struct backup_save *save);
void backup_save_close(struct backup_save *save);

/* --- restoring a backup. The driver reads the archive twice. It first passes every row to
 * backup_restore_survey, then every block to backup_restore_send, and at last it calls
 * backup_restore_finish. The flow yields OP_RESTORE, an OP_SCAN of one row, and an OP_LIST or
 * OP_GET that only tests whether there are chunks. An interrupted restore is simply started again.
 */

struct backup_restore {
    struct backup_flow base;
    /* Parameters. */
    struct slice ns;   /* the namespace to restore; empty: all */
    struct slice name; /* the key in it, as in row names; empty: all */
    bool is_prefix;    /* `name` selects all keys that begin with it */
    bool is_replacing; /* the archive also overwrites newer values */
    bool is_foreign;   /* it is from another cluster, and overwrites nothing; not with the above */
    bool is_data_only; /* leaves out the policies and lifecycle rules of buckets */
    uint64_t number;   /* random and not 0: makes the new names of actors, chunks and extents */
    /* Receives a row that is not sent because the cluster has a newer value. May be NULL. The
     * results of OP_RESTORE name further such rows. */
    backup_visit *on_kept;
    /* Returns whether the driver restores a row by other means. May be NULL. */
    bool (*leaves_out)(void *context, const struct row *row);
    /* Returns whether a namespace had no keys before the restore, which saves reads. May be NULL.
     */
    bool (*was_empty)(void *context, struct slice ns);
    /* What the survey has found. */
    uint64_t selected;  /* rows */
    uint64_t live;      /* those of them that have a client's value */
    uint64_t deletions; /* those that are deleted or expired */
    /* Progress. */
    uint64_t rows, bytes;     /* that have been dealt with */
    uint64_t unchanged, kept; /* rows that were left alone; those that differ from the archive */
    uint64_t deleted;         /* rows that have deleted a value of the cluster */
    bool is_sending;          /* the op is an OP_RESTORE of the archive's rows, not of records */
    /* Private. */
    enum {
        RESTORE_SURVEY,
        RESTORE_MARKERS,
        RESTORE_BLOCKS,
        RESTORE_FIRST_CHECK,
        RESTORE_MANIFESTS,
        RESTORE_LAST_CHECK
    } stage;
    struct buffer markers;  /* packed rows: the selected markers of sites' deployments */
    struct slice waiting;   /* the first block, while the markers are sent */
    struct map collections; /* the selected ones by NS/KEY */
    struct buffer request;  /* packed rows for the next OP_RESTORE */
    uint32_t request_rows;
    bool is_request_due;
    struct {
        struct reader in; /* at the current row */
        enum { BLOCK_VALUES, BLOCK_VALUES_SENT, BLOCK_DELETIONS, BLOCK_SENT } pass;
        struct buffer deletions; /* packed rows for the second pass */
        uint64_t written;        /* rows that had been written before that pass */
        uint64_t revision;       /* of the current row */
        bool has_displaced;      /* a file that the current row overwrites has been looked for */
    } block;
    struct {
        struct map types;   /* by NS/NAME up to the type of a field: the type that is shown */
        struct buffer last; /* NS/NAME of the previous row that has a value */
    } hidden;
    struct {
        struct buffer root; /* the packed root of the last set or map that was compared */
        bool is_kept;       /* the cluster has a key of its own with that name */
    } foreign;
    struct {
        struct map by_path;              /* the selected ones by NS/PATH */
        struct map extents;              /* by NS/ID */
        struct map buckets;              /* by name: whether the cluster had chunks there */
        struct buffer manifests;         /* the packed rows of `by_path` */
        struct buffer renamed;           /* one of them, with its ids in the cluster */
        struct restore_file *current;    /* the one that the op is about */
        const struct map_entry *checked; /* the last one whose check has begun */
        struct backup_walk walk;         /* over its chunks */
        bool is_short;                   /* one of those does not exist */
    } files;
    struct {
        struct buffer uploads; /* packed rows that are renewed */
        struct buffer garbage; /* packed rows to write after the next request */
        struct buffer outbox;  /* packed rows to write before anything else, from `at` on */
        size_t at;
        uint32_t sent; /* rows of the op */
        bool is_probe; /* it only tests whether the records exist, */
        bool has_lost; /* and one did not */
        uint64_t renewed_ms;
    } records;
};

/* backup_restore_open prepares the survey. */
void backup_restore_open(struct backup_restore *restore);
/* backup_restore_selects returns whether the parameters select a row. */
bool backup_restore_selects(const struct backup_restore *restore, const struct row *row);
/* backup_restore_survey examines the next row of the archive, and returns whether it is selected.
 */
bool backup_restore_survey(struct backup_restore *restore, const struct row *row);
/* backup_restore_incomplete passes each selected file that lacks chunks in the archive to
 * `on_incomplete`, and returns their number. Such files are not restored. */
unsigned backup_restore_incomplete(const struct backup_restore *restore);
/* backup_restore_send begins to restore a block, which must stay valid until no op is left. */
bool backup_restore_send(struct backup_restore *restore, struct slice block);
/* backup_restore_finish begins to send the manifests of files, and to check their chunks. */
bool backup_restore_finish(struct backup_restore *restore);
void backup_restore_close(struct backup_restore *restore);

#endif
