/* node_repair.h: the door of repair: rows and sums that may be wrong. They are looked for, repaired
 * from other owners, counted again; here is also what a full disk means (node_full.c). */
#ifndef GOSSAMER_NODE_REPAIR_H
#define GOSSAMER_NODE_REPAIR_H

#include "runtime/node_core.h"
#include "node_batch.h"
#include "node_conflicts.h"
#include "node_quarantine.h"
#include "node_sizes.h"

/* --- node_conflicts.c */

/* node_conflicts_note takes the stored record of a row that has several values, or SLICE_NONE if
 * the row no longer has them. */
void node_conflicts_note(struct node *node, struct slice row_key, struct slice record);
/* node_conflicts_count returns how many keys of this peer show several values to clients. */
uint64_t node_conflicts_count(const struct node *node);
/* node_conflicts_show names those whose keys this peer owns. */
void node_conflicts_show(struct node *node, struct result *result);

/* --- node_full.c */

/* node_full_learn hears how each write ended. */
void node_full_learn(struct node *node, const struct node_write *done, enum status status);
/* The disk was full. Lists are written again; an object may still come with the write behind it:
 * that one then replaces what this one would have replaced. */
enum status node_write_refused(struct node *node, const struct node_write *done);

/* --- node_quarantine.c */

/* Tells whether rows of a partition are in quarantine: it must not be counted as pulled from us.
 * Unless those who could repair them wait to be compared with us: one of two must begin. */
bool node_partition_is_quarantined(const struct node *node, uint32_t partition);
/* Returns whether a strong key may be outdated or lost, because most replicas were damaged. */
bool node_quarantine_has_lost(const struct node *node);
/* A row failed its checksum: counts it, and puts it in quarantine. */
void node_row_quarantine(struct node *node, struct slice row_key);
/* Ends a task of this file: the row is sound again (OK), or will be tried again. */
void node_quarantine_ended(struct node *node, struct node_task *task, enum status status);
/* The other owners have answered, or not enough of them. */
void node_quarantine_read(struct node *node, struct node_task *task,
                          const struct quorum_output *done);
/* Nobody has it: it goes, unless somebody has written it meanwhile. */
void node_quarantine_gone(struct node *node, struct node_task *task, enum status status);

/* --- node_recount.c */

/* Schedules reading all rows of a partition, which verifies them and recomputes its digest. */
void node_recount_want(struct node *node, uint32_t partition);
/* Returns whether that is scheduled or running. */
bool node_recount_is_due(const struct node *node, uint32_t partition);
/* Forgets what was asked for: everything is counted from the beginning, or known. */
void node_recount_reset(struct node *node);
/* Nothing is known of the rows that are there. */
void node_recount_all(struct node *node);

/* --- node_scrub.c */

/* How long ago all rows were known to be sound, in seconds. */
uint64_t node_scrub_age_s(const struct node *node);
/* The store is open. Nobody knows what time did to the rows: their age is that of this opening,
 * until a cycle has ended or all were counted. */
void node_scrub_start(struct node *node);
/* An index row is lost and given empty, or such as nothing writes. */
void node_index_corrupt(struct node *node, const struct store_row *corrupt);

/* --- node_sizes.c */

/* node_sizes_reset forgets what namespaces hold. */
void node_sizes_reset(struct node *node);
/* node_sizes_are_whole tells whether all partitions are counted. */
bool node_sizes_are_whole(const struct node *node);
/* Returns false if all rows are certainly in the replica class of their namespace. If only
 * one namespace has other rows, `only` is its name, until the next commit. */
bool node_sizes_may_be_misplaced(const struct node *node, struct slice *only);
/* node_audit_keys returns how many rows of the audit log this peer holds. Counts of keys that are
 * shown to users leave them out. */
uint64_t node_audit_keys(const struct node *node);
/* node_sizes_write appends for each namespace: size u8 | name | keys u64 | bytes u64, at most
 * SIZES_FACTS_MAX bytes; node_sizes_read takes one, false for damage. */
void node_sizes_write(const struct node *node, struct writer *out);
bool node_sizes_read(struct reader *in, struct slice *name, uint64_t *keys, uint64_t *bytes);
/* node_sizes_ttls sets the counts of expiring keys and their TTLs for the namespace of `space`. */
void node_sizes_ttls(const struct node *node, struct result_space *space);

/* --- node_sums.c */

/* Forgets the checkpoint of an earlier store epoch. */
void node_sums_reset(struct node *node);
/* Replays a row of the journal at a start, after `sys` has been read. Always returns true. */
bool node_sums_journal_row(struct node *node, const struct store_row *row);
/* Returns whether the digests and counts that were read so far describe the rows on the disk. */
bool node_sums_are_whole(const struct node *node);
/* Returns the hash prefixes of the rows that a start must then pass to the hook `row_counted`. */
struct slice node_sums_prefixes(struct node *node);
/* A write has ended, with `status`, while we stop: the sums follow the last of them. */
void node_sums_step(struct node *node, enum status status);
/* The driver is about to end this process. */
void node_sums_stop(struct node *node);
/* Returns whether the rows of a partition were not counted since the store was opened. */
bool node_recount_is_unknown(const struct node *node, uint32_t partition);
/* Return the struct node_size of each namespace, and the sum of those for which the map is full. */
const struct map *node_sizes_by_name(const struct node *node);
const struct node_size *node_sizes_rest(const struct node *node);

/* --- node_take.c */

/* A former owner offers what it has left. */
void node_take_offered(struct node *node, uint64_t peer, const struct message_hand_offer *offer);
void node_take_pulled(struct node *node, const struct sync_output *fact);
void node_take_done(struct node *node, const struct sync_output *done);

/* --- node_sync.c */

/* One row of a batch is merged durably, or was read to be given; the task ends with the caller. */
void node_batch_row(struct node *node, struct node_task *task, enum status status,
                    struct slice object);
/* Handles the outputs of anti-entropy. */
void node_sync_emit(void *context, const struct sync_output *output);
/* Returns the bytes of rows that were merged from other owners since the start. */
uint64_t node_sync_taken(const struct node *node);

/* --- node_rounds.c */

/* Makes a round with every peer due, first with those in our zone. */
void node_rounds_restart(struct node *node);
/* Takes what a peer says of that: equal sums put off the next round with it. */
void node_rows_heard(struct node *node, uint64_t peer, uint64_t rows);

#endif
