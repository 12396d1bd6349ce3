/* node_hint.h: the door of hint: what owners lack that were away, as this node keeps it beside the
 * books of room hint (docs/internals/absence.md#hints). */
#ifndef GOSSAMER_NODE_HINT_H
#define GOSSAMER_NODE_HINT_H

#include "hint.h"
#include "runtime/node_core.h"

struct node_hints {
    struct hints *books;
    uint64_t layout;       /* under which owners were found equal */
    struct buffer gone;    /* rows to delete: n x (u16 size | key) */
    bool was_refused;      /* a write failed, so hints that count as unsaved may have rows */
    bool is_giving;        /* hints are being looked at */
    bool is_loaded;        /* rows of an earlier process are in the books */
    struct node_walk load; /* of those rows */
};

/* --- node_hint.c */

/* Tells whether some owner lacks a row of the partition, as far as we know. */
bool node_hints_hold(const struct node *node, uint32_t partition);
/* Tells whether this peer remembers that an owner lacks a row. */
bool node_hint_is_kept(const struct node *node, uint64_t owner, struct slice row_key);
/* All owners of a write we coordinated have answered, or had their time. */
void node_hint_spread(struct node *node, const struct quorum_output *spread);
/* A comparison with a peer ended: hints for it from before `since` are done with. */
void node_hint_agreed(struct node *node, uint64_t peer, instant since);

/* --- node_hint_give.c */

/* What the row holds now. */
void node_hint_row(struct node *node, struct node_task *task, enum status status,
                   struct slice object);
/* The owner's answer. False: this is none to a hint. */
bool node_hint_answered(struct node *node, uint64_t peer, uint64_t request, enum status status);
/* One row was given, or was not; the task ends. */
void node_hint_ended(struct node *node, struct node_task *task, enum status status);

/* --- node_hint_keep.c */

/* Writes were lost: everything is written again. */
void node_hints_unsave(struct node *node);

/* --- node_lag.c */

/* A write has reached an owner so long after the client was told: the last of them, or one that was
 * late. Buckets hold all that is not longer. */
void node_lag_seen(struct node *node, uint64_t lag_ms);
/* What this peer remembers that a peer lacks. */
void node_lag_of(struct node *node, uint64_t id8, uint32_t *hints, uint64_t *lag_ms);
/* A peer has answered a PING. */
void node_lag_heard(struct node *node, uint64_t from, const struct message_ack *ack);
/* How far owners are behind, for the state of the cluster. */
void node_lag_show(struct node *node, struct result_cluster *cluster);
/* The same as metrics. */
void node_lag_gauges(struct node *node, const struct result_cluster *cluster);
bool node_hints_are_kept(const struct node *node);
/* Writes the id8 of each owner for which this peer has a hint of a row. */
void node_hint_owners(struct node *node, struct slice row_key, struct writer *out);

#endif
