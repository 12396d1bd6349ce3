/* redis_job.h: composed commands that read or write whole collections, however large they are
 * (docs/internals/scripts.md#jobs).
 *
 *   job      The progress of such a command. It outlasts an interruption: the handler is called
 *            again, finds the job, and continues. A job changes no key before it has ended.
 *   cursor   Reads the entries of a sequence in order, one window at a time.
 *   output   The collection that a job builds. A large one goes straight into new chunks.
 *
 * A function that returns false or NULL with c->has_failed set has done nothing that its next call
 * would repeat. */
#ifndef GOSSAMER_REDIS_JOB_H
#define GOSSAMER_REDIS_JOB_H

#include "redis_compose.h"

#define JOB_INPUT_MAX                                                                              \
    (512u << 20) /* bytes that a job may walk through while its database waits                     \
                  */

struct job_cursor {
    uint32_t key_at; /* the argument that names its key; 0: `rest` has all entries */
    uint32_t seq;
    struct redis_window head; /* of the last window; `rank` advances with each entry */
    struct buffer window;
    struct reader rest;
    struct slice entry, key, item; /* the current entry; empty: it has been used */
    double weight;                 /* of its scores */
};

struct job_output {
    struct redis_window head; /* its type, sequences and expiry */
    bool has_chunks;
    struct buffer blocks;  /* struct output_block, in order */
    struct buffer entries; /* of the blocks that are in no chunk */
    struct buffer chunks;  /* their list, as in a body */
    uint32_t stored;       /* bytes of the last block that are in chunks */
};

/* Where a sorted run ends in the `members` and the `runs` of a job. */
struct job_run_end {
    size_t by_member, by_score;
};

struct compose_job {
    uint32_t phase; /* belongs to the handler */
    struct job_cursor *cursors;
    uint32_t count;
    uint32_t *heap; /* indexes of the cursors that have entries; NULL: it is not built yet */
    uint32_t heap_count;
    struct job_output output;
    /* redis_compose_join.c */
    struct buffer members; /* the entries of the result's first sequence */
    bool is_unsorted;      /* they are a selection of a sorted set, and are sorted in runs too */
    size_t last_at;        /* the offset of the last of them */
    uint64_t member_count;
    struct buffer runs, run_ends; /* the entries by score, in sorted runs; a job_run_end for each */
    size_t sorted_size;           /* bytes of `members` that are in those */
    size_t reserved;              /* bytes of memory for making a selection */
    struct buffer reply;
};

/* --- redis_job.c */

/* Creates the job of a command, or returns NULL if memory has run out. */
struct compose_job *job_new(struct compose *c);
/* Replaces the cursors by `count` empty ones. */
bool job_reset(struct compose *c, struct compose_job *job, uint32_t count);
/* Counts work (script.h). False: the time slice is over. */
bool job_pace(struct compose *c, uint64_t work);
/* Points a cursor at a sequence of the key args[key_at], and reads its `head`. */
bool job_cursor_open(struct compose *c, struct job_cursor *cursor, uint32_t key_at, uint32_t seq);
/* Makes sure that a cursor has a current entry. False: there is none. */
bool job_cursor_read(struct compose *c, struct job_cursor *cursor);
/* Advances to the first entry that is not before a key, and returns whether it has that key. If the
 * entry `is_far`, it is searched for, and the ones in between are not read. */
bool job_cursor_seek(struct compose *c, struct job_cursor *cursor, struct slice key, bool is_far);
/* Returns the cursor with the smallest entry, or of several the first. NULL: none is left. */
struct job_cursor *job_merge_next(struct compose *c, struct compose_job *job);

/* --- redis_job_output.c */

/* Returns whether a collection of this weight is built in chunks. */
bool job_wants_chunks(const struct compose *c, uint64_t weight);
/* Merges all cursors into a sequence of the output, which is for the key args[key_at]. */
bool job_output_fill(struct compose *c, struct compose_job *job, uint32_t key_at, uint32_t seq);
/* Returns the encoded output, once its chunks are stored. It lasts until the program ends. */
bool job_output_finish(struct compose *c, struct compose_job *job, uint32_t key_at,
                       struct slice *body);
/* Replaces the key by that body. `expiry` is as for RESTORE with ABSTTL. */
void job_output_store(struct compose *c, uint32_t key_at, struct slice body, struct slice expiry);

/* --- redis_compose_join.c */

/* Runs a union, an intersection or a difference of `count` keys from args[first] on, with the
 * options that follow them. A command that writes stores the result in args[1]. */
void compose_join(struct compose *c, uint32_t first, uint32_t count);
/* Begins or continues the job of a command that stores a selection (redis_room.h) of args[from_at]
 * in args[key_at]. Returns whether the command must now make that selection. */
bool compose_select(struct compose *c, uint32_t from_at, uint32_t key_at);
/* Replaces args[key_at] by a list or a sorted set, and replies with its length. A job that has no
 * selection yet takes over this one. It is created if necessary. */
void compose_store(struct compose *c, uint32_t key_at, enum redis_type type,
                   struct buffer *selection);

#endif
