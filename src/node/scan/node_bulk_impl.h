/* node_bulk_impl.h: functions that only the files of bulk share. */
#ifndef GOSSAMER_NODE_BULK_IMPL_H
#define GOSSAMER_NODE_BULK_IMPL_H

#include "node_bulk.h"
#include "rows.h"

/* node_gather.c */
/* Replies with the rows gathered so far as the last page. */
void node_gather_end(struct node *node, struct node_task *task);
void node_gather(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_page.c */
/* One peer's or one subtree's part of a listing (node_page.c). */
struct node_page {
    enum status status;
    struct slice items, epochs;
    bool is_last, has_passed;
};

void node_page_answer(struct node *node, uint64_t peer, uint64_t request,
                      const struct node_page *page);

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

/* --- the states of tasks */

/* An OP_SCAN. */
struct task_scan {
    uint32_t used;    /* bytes of `object` in use */
    uint32_t last;    /* partition that is read with this page */
    bool asks_all;    /* for a past time, this attempt asks all replicas; */
    bool asks_quorum; /* such an attempt has failed */
};
#define SCAN(task) TASK_STATE(task, struct task_scan)

#endif
