/* node_bulk_impl.h: functions that only the files of bulk share. */
#ifndef GOSSAMER_NODE_BULK_IMPL_H
#define GOSSAMER_NODE_BULK_IMPL_H

#include "node_bulk.h"
#include "rows.h"

/* node_barrier.c */
struct op node_barrier_op(struct slice ns);

/* node_collect.c */
void node_collect_row(struct node *node, struct node_group *group, const struct result_item *item);
bool node_collect_step(struct node *node, struct node_group *group);
/* Continues a page after the check of its last row's fields. */
void node_collect_checked(struct node_group *group);
bool node_collect_show(struct node *node, struct node_group *group);

/* node_erase.c */
void node_erase_listed(struct node_group *group, const struct quorum_output *done);
/* Returns whether a DELETE should start no more children, and continue as a job. */
bool node_erase_is_due(const struct node *node, const struct node_group *group);
bool node_erase_takes_over(struct node *node, struct node_group *group);
bool node_erase_step(struct node *node, struct node_group *group);
bool node_erase_rests(struct node *node, struct node_group *group);
/* node_erase_start begins a deletion. With op->wait_ms its client hears of the end, else the caller
 * tells it. */
enum status node_erase_start(struct node *node, const struct op *op, ticket asker);

/* node_erase_wait.c */
/* node_erase_tell tells who waits for a deletion how it ended, if somebody does. */
void node_erase_tell(struct node *node, const struct node_group *group, enum job_state state);
/* node_erase_goes_on answers a DELETE that outlives its request. */
void node_erase_goes_on(struct node *node, const struct node_task *task, bool is_later);
/* node_erase_later notes a deletion for when the present one has ended. False: too many wait. */
bool node_erase_later(struct node *node, const struct op *op, ticket asker);

/* node_fields.c */
/* Queues the scans that the changes of an update need. */
void node_fields_begin(struct node *node, struct node_group *group);
/* Returns the body of an update that removes every row that could hide the row `name`. */
struct slice node_field_removals(struct node *node, struct slice name);
/* Queues a scan for each field in `path`, except those that it shares with `previous`. */
void node_fields_add(struct node_group *group, struct slice path, struct slice previous);
void node_fields_scanned(struct node *node, struct node_group *group, const struct op *scan,
                         const struct result *page);
/* Takes the result of node_sweep_read_first. */
void node_fields_record_read(struct node *node, struct node_group *group, struct slice record);
bool node_fields_step(struct node *node, struct node_group *group);

/* node_gather.c */
/* Replies with the rows gathered so far as the last page. */
void node_gather_end(struct node *node, struct node_task *task);
void node_gather(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_group.c */
void node_group_end(struct node *node, struct node_task *parent);
bool node_group_child(struct node *node, struct node_group *group, const struct op *op);
struct op node_group_op(const struct node_group *group, enum op_kind kind);
struct node_group *node_group_of(struct node *node, const struct node_task *child);
void node_group_heard(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome);
void node_group_run(struct node *node, struct node_group *group);

/* node_nslock_holder.c */
/* Returns whether the lock `id` is held here, and relies on the peer `id8`. */
bool node_nslock_has_member(struct node *node, uint64_t id, uint64_t id8);
/* Passes a page to the snapshot or flush whose child has listed it. */
void node_nslock_listed(struct node *node, struct node_task *child, const struct quorum_output *done);

/* node_page.c */
/* One peer's or one subtree's part of a listing (node_page.c). */
struct node_page {
    enum status status;
    struct slice items, epochs;
    bool is_last, has_passed;
};

void node_page_answer(struct node *node, uint64_t peer, uint64_t request,
                      const struct node_page *page);

/* node_restore_row.c */
/* The round about a row is over, and so is the task that asked for it. */
void node_restore_changed(struct node *node, struct node_task *change,
                          const struct node_outcome *outcome);

/* node_scan.c */
/* Marks the owners that a scan waited for in vain, so that the next scans ask them last. */
void node_scan_note_silent(struct node *node, const struct node_task *task,
                           const struct quorum_output *done);

/* node_scan_past.c */
/* Makes a scan for a past time ask all replicas, unless one is down or has failed it. */
void node_scan_widen(struct node *node, struct node_task *task, struct quorum_request *request);
/* Returns whether a scan or listing for a past time starts again after `status`, or has failed. */
bool node_past_repeats(struct node *node, struct node_task *task, enum status status,
                       bool *asks_quorum);
/* Returns the rows of a raw scan, in which the heads that are not final are withheld. */
struct slice node_scan_withhold(struct node *node, const struct node_task *task,
                                const struct quorum_output *done);
/* Keeps a head, which the replica has read before its versions, as one of them in read->rows. */
enum status node_scan_keep_head(struct node *node, struct node_read *read, struct slice row_key,
                                struct slice head);

/* node_span.c */
bool node_span_is_wide(const struct node *node, const struct node_task *task);
void node_span_begin(struct node *node, struct node_task *task,
                     struct quorum_list_request *request);
uint8_t node_span_of(const struct node *node, uint64_t to);
void node_span_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_list *list);

/* node_sweep.c */
bool node_group_after(struct node_group *group, struct slice path);
bool node_group_scan(struct node *node, struct node_group *group, uint32_t limit);
void node_group_scanned(struct node *node, const struct node_task *child,
                        const struct result *page);
bool node_sweep_step(struct node *node, struct node_group *group);
/* Returns the delete that follows a sweep: that of the root, or that of a map's field. A field has
 * no row, so its delete only leaves an idempotency record. */
struct op node_sweep_last(struct node *node, const struct node_group *group);

/* One entry in the list of an update. */
struct node_change {
    struct slice path, arg;
    enum crdt_kind type;
};

struct node_change node_change_read(struct reader *in);
/* Starts to read the idempotency record of an update's first change. */
bool node_sweep_read_first(struct node *node, struct node_group *group);
bool node_sweep_list(struct node *node, struct node_group *group);

/* node_values.c */
void node_values_listed(struct node_group *group, const struct quorum_output *done);
void node_values_read(struct node *node, struct node_group *group, const struct op *read,
                      const struct node_outcome *outcome);
void node_values_scanned(struct node *node, struct node_group *group, uint32_t place,
                         const struct result *page);
bool node_values_step(struct node *node, struct node_group *group);
bool node_values_show(struct node *node, struct node_group *group);

/* Returns the row at an offset in the body of an OP_RESTORE (node_restore.c). */
struct row node_restore_row_at(const struct node_task *task, uint32_t offset);
/* Returns whether a row is not a client's: a chunk, or a record of a transaction or of an
 * idempotent write. */
bool node_restore_is_internal(struct slice ns, struct slice name);
/* Returns the name that an archived row has in this cluster (node_restore_name.c). */
struct slice node_restore_name(struct node *node, const struct row *row);

/* --- node_restore_crdt.c */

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

/* --- the states of tasks */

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
    uint64_t kept_ms;     /* node_gc_kept_ms at its owners */
    uint64_t field_stamp; /* of a map's row whose field must be checked first */
    uint64_t first_stamp; /* the first read_stamp, once it checks its write */
};
#define RESTORE_ROW(task) TASK_STATE(task, struct task_restore_row)

/* An OP_SCAN. */
struct task_scan {
    uint32_t used;    /* bytes of `object` in use */
    uint32_t last;    /* partition that is read with this page */
    bool asks_all;    /* for a past time, this attempt asks all replicas; */
    bool asks_quorum; /* such an attempt has failed */
};
#define SCAN(task) TASK_STATE(task, struct task_scan)

#endif
