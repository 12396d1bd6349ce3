/* backup_impl.h: what the files of this module share.
 *
 * A flow calls its `work` function until that prepares an op, fails or has nothing left to do. The
 * handler of the op stores what the result says, and `work` then continues. Where this interrupts
 * the handling of a row, the same row is handled again from the start, and finds the answer. */
#ifndef GOSSAMER_BACKUP_IMPL_H
#define GOSSAMER_BACKUP_IMPL_H

#include "backup.h"
#include "crdt.h"
#include "files.h"

/* --- rows (backup_row.c) */

#define FULL_NAME_MAX (NS_SIZE_MAX + 1 + ROW_NAME_SIZE_MAX)
#define FILE_CHUNK_KEY_SIZE (FILE_MARKER_SIZE + 8)

enum row_kind {
    ROW_EVENTUAL, /* it is not a strong key, or there is no row */
    ROW_STRONG,   /* a strong key that is none of the following; it may be deleted */
    ROW_MANIFEST,
    ROW_CHUNK,  /* of a file */
    ROW_UNUSED, /* the marker of an upload, or a deleted chunk of a file */
};

/* A decoded row. The slices point into the row. */
struct row_info {
    enum row_kind kind;
    bool is_valid;            /* it can be decoded */
    bool is_dead;             /* it is a tombstone or has expired */
    bool has_values;          /* it is not a tombstone, but may have expired */
    bool has_types;           /* crdt_object_types reports one */
    bool has_elements;        /* it is the root of a set or map */
    uint64_t revision;        /* of a strong key */
    uint64_t origin;          /* the revision at which a client wrote the value; 0: it has none */
    struct slice meta, body;  /* of the value of a strong key */
    struct slice root;        /* the body, if it is the root of a large collection */
    struct slice extents;     /* of a manifest */
    uint8_t id[FILE_ID_SIZE]; /* of the extent of a file's chunk */
};

/* backup_row_info decodes a row. With 0 as `now_ms`, no value counts as expired. */
struct row_info backup_row_info(const struct row *row, uint64_t now_ms);
/* backup_row_at returns the packed row that begins at an offset, or a row of empty slices. */
struct row backup_row_at(const struct buffer *rows, size_t at);
/* backup_full_name writes NS/NAME into `buffer`. */
struct slice backup_full_name(struct slice ns, struct slice name, uint8_t buffer[FULL_NAME_MAX]);

/* The buffers of a flow grow with the archive, so only the memory limits them. */
static inline void backup_buffer_open(struct buffer *buffer)
{
    buffer_init(buffer, SIZE_MAX);
}

/* --- running a flow (backup_flow.c). A failed allocation sets the outcome BACKUP_NO_MEMORY. */

typedef void backup_handler(struct backup_flow *flow, const struct result *result);

/* backup_run calls `work` until there is an op, and returns whether there is one. */
bool backup_run(struct backup_flow *flow, void (*work)(struct backup_flow *flow));
/* backup_ask prepares an op. `handle` receives its result, unless that is an error. */
void backup_ask(struct backup_flow *flow, const struct op *op, backup_handler *handle);
/* backup_ask_row reads one row at a quorum. With a snapshot, it also finds a chunk that was deleted
 * since. backup_found_row returns it from the result; its object is empty if there is none. */
void backup_ask_row(struct backup_flow *flow, struct slice ns, struct slice name, uint64_t snapshot,
                    backup_handler *handle);
struct row backup_found_row(const struct result *result);
/* backup_fail ends the flow with an outcome that concerns a row in one of the flow's buffers. */
void backup_fail(struct backup_flow *flow, enum backup_outcome outcome, struct row subject);
/* backup_append packs one more row, and backup_copy appends bytes. */
void backup_append(struct backup_flow *flow, struct buffer *rows, const struct row *row);
void backup_copy(struct backup_flow *flow, struct buffer *buffer, struct slice bytes);
/* backup_entry returns the value of a key. If there is none, it adds one of `size` zero bytes,
 * which the map owns. It returns NULL if there is no memory. */
void *backup_entry(struct backup_flow *flow, struct map *map, struct slice key, size_t size);
/* backup_map_clear frees all entries of such a map, which can then be used again. */
void backup_map_clear(struct map *map);

/* backup_walk_start begins at the first chunk of a manifest. Any other row has no chunks. */
void backup_walk_start(struct backup_flow *flow, struct backup_walk *walk,
                       const struct row_info *info);
/* backup_walk_next writes the key of the next chunk to flow->key, and returns it. It returns an
 * empty slice after the last one. */
struct slice backup_walk_next(struct backup_flow *flow, struct backup_walk *walk);

/* --- taking a backup */

/* backup_save_put passes a row on to the archive (backup_save.c). */
void backup_save_put(struct backup_save *save, const struct row *row);
/* backup_save_enqueue makes a row the next that is saved. The queue must have been worked off. */
void backup_save_enqueue(struct backup_save *save, const struct row *row);

/* backup_collection_add saves a row, or holds it back if it is a root (backup_save_collection.c).
 * It returns false and takes nothing if the root that is held must be completed first. */
bool backup_collection_add(struct backup_save *save, const struct row *row,
                           const struct row_info *info);
/* backup_collection_complete takes a step towards saving the root that is held. */
void backup_collection_complete(struct backup_save *save);

/* backup_files_note_chunk records that a chunk is in the archive (backup_save_files.c). */
void backup_files_note_chunk(struct backup_save *save, const struct row *chunk);
/* backup_files_complete takes a step towards saving the next manifest that is held. */
void backup_files_complete(struct backup_save *save);

/* --- restoring. A function that returns no plan or false has prepared an op, or has failed. */

/* What a restore does with a row. */
enum restore_plan {
    PLAN_NONE,  /* it has not been decided */
    PLAN_PLAIN, /* the row is not part of a collection or a file, so it is sent if it is selected */
    PLAN_LATER, /* it is a manifest, and the chunks have not all been sent */
    PLAN_SKIP,
    PLAN_KEEP,   /* it is skipped, because the cluster has a newer file */
    PLAN_SEND,   /* it is sent with new names of chunks */
    PLAN_REPAIR, /* it is a chunk of a file that the cluster has too, and gets its name there */
};

/* backup_restore_keep counts and reports a row that is skipped for a newer value. */
void backup_restore_keep(struct backup_restore *restore, const struct row *row);

/* backup_restore_overwrites returns whether the owners would replace a strong key, whose value has
 * this `origin`, by one with the archived `revision`. */
static inline bool backup_restore_overwrites(const struct backup_restore *restore, uint64_t origin,
                                             uint64_t revision)
{
    return restore->is_replacing || (restore->is_foreign ? origin == 0 : origin < revision);
}

/* backup_foreign_plan returns PLAN_KEEP for the selected rows of a set or map that would change a
 * key of this cluster, and otherwise PLAN_PLAIN (backup_restore_foreign.c). */
enum restore_plan backup_foreign_plan(struct backup_restore *restore, const struct row *row,
                                      const struct row_info *info);

/* Large collections (backup_restore_collection.c). The plan is for a selected root or chunk. The
 * renaming changes the packed row at the offset `start` of the request. */
void backup_collections_survey(struct backup_restore *restore, const struct row *root,
                               uint64_t revision);
enum restore_plan backup_collections_plan(struct backup_restore *restore, const struct row *row);
void backup_collections_rename(struct backup_restore *restore, size_t start);

/* backup_hidden_survey examines the next row that has a value (backup_restore_hidden.c). */
void backup_hidden_survey(struct backup_restore *restore, const struct row *row);
/* backup_hidden_has returns whether another type of its map field hides a row. */
bool backup_hidden_has(const struct backup_restore *restore, const struct row *row);

/* A large file of the archive (backup_restore_files.c). */
struct restore_file {
    size_t offset;   /* of its row in files.manifests */
    int64_t missing; /* chunks that the archive lacks */
    enum restore_plan plan;
    uint64_t mask; /* changes the ids of its extents to those in the cluster */
};
void backup_files_survey(struct backup_restore *restore, const struct row *row,
                         const struct row_info *info, bool is_selected);
enum restore_plan backup_files_plan(struct backup_restore *restore, const struct row *row,
                                    const struct row_info *info);
/* backup_files_rename changes the ids of the extents in the packed row at the offset `start`. */
void backup_files_rename(struct backup_restore *restore, struct buffer *rows, size_t start);
/* backup_files_renamed returns the manifest of a file with its ids in the cluster. It is valid
 * until the next call. */
struct row backup_files_renamed(struct backup_restore *restore, const struct restore_file *file);
/* backup_files_displace must return true before a row is sent. If the row will overwrite a large
 * file, it makes sure that the chunks of that file are deleted. */
bool backup_files_displace(struct backup_restore *restore, const struct row *row,
                           const struct row_info *info);

/* backup_check_start begins to check that the cluster has kept the chunks that were sent, and
 * backup_check_step takes a step. It returns true once all are checked (backup_restore_check.c). */
void backup_check_start(struct backup_restore *restore);
bool backup_check_step(struct backup_restore *restore);

/* The records for the collector (backup_restore_records.c). These functions only fill the outbox,
 * which must be empty. backup_records_write prepares the op for its next rows.
 *
 * backup_records_upload covers the chunks of a manifest before the first one is sent. */
void backup_records_upload(struct backup_restore *restore, const struct row *manifest);
/* backup_records_renew extends the lease of those records if it is due. The flow fails if the
 * collector has taken one of them. */
void backup_records_renew(struct backup_restore *restore, bool is_forced);
/* backup_records_displace covers the chunks of a manifest of the cluster before it is overwritten.
 * Afterwards, backup_records_release hands them to the collector. */
void backup_records_displace(struct backup_restore *restore, const struct row *manifest);
void backup_records_release(struct backup_restore *restore);
void backup_records_write(struct backup_restore *restore);

#endif
