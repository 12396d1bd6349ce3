/* node_journal.h: the log of what each commit changes in the digests and counts of this peer
 * (docs/internals/repair.md#partition-digests). An entry is committed together with its row, so a
 * start after a crash replays the entries since the last checkpoint instead of reading all rows.
 *
 * Entries are numbered without gaps in each store epoch. A write that the disk refuses leaves a
 * gap, and the entries queued behind it may describe the wrong previous row. A gap therefore makes
 * the journal useless until a later checkpoint. */
#ifndef GOSSAMER_NODE_JOURNAL_H
#define GOSSAMER_NODE_JOURNAL_H

#include "node_state.h"

struct node_journal {
    uint64_t issued, finished; /* the numbers of the latest entry, and of the latest finished one */
    uint64_t broken;           /* entries up to this one may be wrong */
    uint32_t open;             /* writes with entries in flight */
    uint64_t bytes;            /* since the last trim */
};

/* A decoded entry. */
struct journal_entry {
    uint32_t number;          /* its lower half */
    struct node_write change; /* only the fields that describe the row and the one before it */
    bool has_history;         /* its namespace retains versions */
    struct slice row_key;     /* it has the right prefix and namespace, but not the name */
    uint8_t buffer[HASH_PREFIX_SIZE + NS_SIZE_MAX + 4];
};

/* Returns the row with the entry for a change that `write` makes. Returns false if the store needs
 * no journal, because it does not outlive the process. */
bool node_journal_row(struct node *node, struct node_write *write, const struct node_write *change,
                      struct slice row_key, struct store_row *row);
/* Adds that row to a write of one object, before any other object is written. */
void node_journal_write(struct node *node, struct node_write *write, struct slice row_key);
/* Every write reports its end. */
void node_journal_stored(struct node *node, const struct node_write *write, enum status status);
/* Leaves a gap, because the digests are changing in a way that no entry describes. */
void node_journal_break(struct node *node);

/* Returns whether the entries in flight continue correctly from the present digests. */
bool node_journal_is_sound(const struct node *node);
/* Returns whether there is a gap after the entry with this number. */
bool node_journal_has_gap(const struct node *node, uint64_t after);
/* Returns the bytes of the entries since the last trim. */
uint64_t node_journal_bytes(const struct node *node);
/* Fills in a row that deletes all finished entries, and returns the number of the last one. */
uint64_t node_journal_trim(struct node *node, struct store_row *row);
/* Returns the store epoch of a row of the journal. */
uint64_t node_journal_epoch(struct slice key);
/* Decodes the next entry of such a row. False: it is damaged. */
bool node_journal_read(const struct node *node, struct reader *in, struct journal_entry *entry);

#endif
