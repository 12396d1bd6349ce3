/* node_restore_impl.h: what only the files of a restore share. */
#ifndef GOSSAMER_NODE_RESTORE_IMPL_H
#define GOSSAMER_NODE_RESTORE_IMPL_H

#include "node_restore.h"
#include "rows.h"

/* An OP_RESTORE. */
struct task_restore {
    uint32_t used;       /* bytes of the body whose rows are begun */
    uint32_t open, rows; /* in work, and durable */
    uint32_t known;      /* of these: changed nothing */
    uint32_t kept;       /* of those: differ from the archive */
    enum status status;  /* why the first row that failed did; OK: none */
    bool is_filling;     /* rows are being started */
    bool is_at_elements; /* the second pass over the body has begun */
    uint64_t rooted;     /* the hash of a collection whose root is in place */
};
#define RESTORE(task) TASK_STATE(task, struct task_restore)

/* A TASK_ROW that restores a row. */
struct task_restore_row {
    bool is_read;         /* `object` supersedes what the owners hold */
    bool is_known;        /* the restore leaves the row alone */
    bool is_kept;         /* it does so although the archived row differs */
    bool needs_root;      /* an element whose root must be checked first */
    bool is_moving;       /* its namespace was changing partitions */
    bool is_unfenced;     /* the archived fencing token was refused */
    uint64_t read_stamp;  /* the HLC timestamp before its quorum read */
    uint64_t field_stamp; /* of a map's row whose field must be checked first */
    uint64_t first_stamp; /* the first read_stamp, once it checks its write */
};
#define RESTORE_ROW(task) TASK_STATE(task, struct task_restore_row)

/* node_restore_row.c */
/* The round about a row is over, and so is the task that asked for it. */
void node_restore_changed(struct node *node, struct node_task *change,
                          const struct node_outcome *outcome);

/* node_restore_crdt.c */
/* Called for the rows that precede elements, once they are restored. */
void node_restore_note_root(struct node *node, struct node_task *task, const struct row *row);
/* Returns whether a row is a live element whose root may be missing, or of another type. */
bool node_restore_needs_root(struct node *node, const struct node_task *task,
                             const struct row *row);
/* Reads the root of such an element. The task then starts again, or leaves the row alone. */
void node_restore_check_root(struct node *node, struct node_task *child);
/* Returns the timestamp of the archived row if its field must be checked before a write, or 0. */
uint64_t node_restore_field_stamp(struct node *node, const struct node_task *child);
/* Looks for other types of a field. The task then writes its row, or leaves it alone. */
void node_restore_check_field(struct node *node, struct node_task *child);
/* Returns true if a set or map is in the way, and the task starts again once that is deleted. */
bool node_restore_deletes_collection(struct node *node, struct node_task *child);
/* Called when a row has been written. Returns true if it is a counter, which is then read again. */
bool node_restore_counter_rereads(struct node *node, struct node_task *child);
/* Called with the result of that read in object_a, and the archived row in object_b. Returns true
 * if the row must be written again now. Otherwise the task has ended, or will read again. */
bool node_restore_counter_repeats(struct node *node, struct node_task *child);

/* node_restore.c */
/* Returns whether a row is not a client's: a chunk, or a record of a transaction or of an
 * idempotent write. */
bool node_restore_is_internal(struct slice ns, struct slice name);
/* Returns the row at an offset in the body of an OP_RESTORE (node_restore.c). */
struct row node_restore_row_at(const struct node_task *task, uint32_t offset);

/* node_restore_name.c */
/* Returns the name that an archived row has in this cluster (node_restore_name.c). */
struct slice node_restore_name(struct node *node, const struct row *row);

#endif
