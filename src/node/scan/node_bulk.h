/* node_bulk.h: reading many rows from the whole cluster: listings in key order, scans of
 * partitions, and the barriers that precede both. */
#ifndef GOSSAMER_NODE_BULK_H
#define GOSSAMER_NODE_BULK_H

#include "kv/node_request.h"

/* --- node_barrier.c */

struct barrier_request {
    struct slice ns;      /* empty: every `together` namespace with a partition in the range */
    struct slice app;     /* if set, only the namespaces of this application */
    uint32_t from, until; /* a range of partitions; `until` is exclusive, or BARRIER_ALL */
    uint64_t closes;      /* later versions are dated after this time; 0: none */
    bool omits_later;     /* the reader does not need those versions */
    instant deadline;
    node_task_done *done; /* must call node_barrier_heard */
    uint64_t parent;
};

/* Sends the barriers that are needed. False: none is in flight, and barrier->status is final. */
bool node_barrier_send(struct node *node, struct node_barrier *barrier,
                       const struct barrier_request *request);
/* Records the outcome of one barrier, and ends its task. `barrier` is NULL if the reader has gone.
 * True: it was the last one, and barrier->status is final. */
bool node_barrier_heard(struct node *node, struct node_barrier *barrier, struct node_task *child,
                        const struct node_outcome *outcome);
/* Called before a task reads stored rows of its namespace, or of a range of partitions. True: the
 * task has failed, or begins again after its barriers. */
bool node_barrier_holds(struct node *node, struct node_task *task, uint32_t from, uint32_t until);
struct op node_barrier_op(struct slice ns);

/* --- node_list.c */

/* Queries all peers for a page of keys. */
void node_list_begin(struct node *node, struct node_task *task);
/* Delivers the merged page of a listing, or its error. */
void node_list_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Sends a listing's query to one peer, which may be this one. */
void node_list_send(struct node *node, const struct quorum_output *ask);
/* Returns false if `done` is the listing's result. Otherwise, it repeats or fails the task. */
bool node_list_repeats(struct node *node, struct node_task *task, const struct quorum_output *done);

/* Returns the cursor from which a watch continues after a page. */
struct watch_cursor node_list_cursor(const struct node *node, const struct node_task *task,
                                     const struct quorum_output *done);

/* --- node_page.c */

/* Handles a coordinator's query for a page of this peer's key index. */
void node_list_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* Continues such a query with rows from the disk. */
void node_list_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_scan.c */

/* An owner has answered a scan with the GC epoch of its partition. */
void node_scan_note_epoch(struct node *node, uint64_t request,
                          const struct message_scanned *scanned);
/* Sends a scan's query to one owner, which may be this peer. */
void node_scan_send(struct node *node, const struct quorum_output *ask);
/* Delivers the merged page of a scan, or its error. */
void node_scan_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Handles a coordinator's query for a page of this peer's rows. */
void node_scan_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* Continues such a query with rows from the disk. */
void node_scan_loaded(struct node *node, struct node_read *read, const struct event *event);
/* Finishes a scan with outcome->page, for its client or its parent. */
void node_scan_reply(struct node *node, struct node_task *task, const struct node_outcome *outcome);
/* Returns whether a raw scan for a past time has withheld a head, because it is not final. */
bool node_scan_is_doubt(struct slice object);
/* Reads a page of rows from a quorum. */
void node_scan_begin(struct node *node, struct node_task *task);
/* Marks the owners that a scan waited for in vain, so that the next scans ask them last. */
void node_scan_note_silent(struct node *node, const struct node_task *task,
                           const struct quorum_output *done);

/* --- node_span.c */

/* Replies with the page of a subtree of cells or with an error, and ends the task. */
void node_span_done(struct node *node, struct node_task *task, const struct quorum_output *done);

/* --- listings for other procedures */

/* The state of a task that lists keys. A procedure that does so begins its own state with it. */
struct task_listing {
    uint64_t layout;  /* under which the peers were asked */
    int64_t ahead_ms; /* the correction of this peer's clock at that time */
    bool lacks_time;  /* the time is unknown, so the page includes expired values */
    bool is_wide;     /* of several cells */
    uint8_t span;     /* TASK_SPAN: the number of first bits that the keys share */
    bool asks_all;    /* for a past time, this attempt asks all replicas */
    bool asks_quorum; /* such an attempt has failed */
    bool is_probe;    /* it only checks that the peers know this peer's settings of the namespace */
};
#define LISTING(task) TASK_STATE(task, struct task_listing)

/* Asks for a page of a task's namespace. The task's `answered` handler receives it, and must first
 * call node_list_repeats. */
void node_list_page(struct node *node, struct node_task *task, struct op_list *list);

#endif
