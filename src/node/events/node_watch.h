/* node_watch.h: the door of watch: clients that wait for changes of keys, here and at peers of
 * other cells, and the streams of changes between owners that serve them (node_watch.c). */
#ifndef GOSSAMER_NODE_WATCH_H
#define GOSSAMER_NODE_WATCH_H

#include "runtime/node_core.h"
#include "node_watches.h"

/* --- node_watch.c */

/* Begins to watch for this peer itself, and passes the changes to `receive`. Up to `keys`
 * changed keys may wait; more cause WATCH_RESET. WATCH_BEAT reports that changes may be delayed.
 * Returns the watch's id, or 0 if there are too many. node_watch_stop ends it. */
uint64_t node_watch_start(struct node *node, const struct op *op, uint32_t keys,
                          node_watch_receive *receive);
void node_watch_stop(struct node *node, uint64_t id);
/* Begins to watch: OP_WATCH, or an OP_GET that waits. */
void node_watch_begin(struct node *node, const struct op *op, ticket asker);
/* The client has taken all that was said: there may be more. */
void node_watch_taken(struct node *node, ticket asker);

/* --- node_watch_judge.c */

/* Where a watcher stands that knows what a listing shows which is about to begin. What is committed
 * before a peer reads its part is in it, what comes later has a later stamp: the question brings
 * ours along. */
struct watch_cursor node_watch_here(struct node *node, const struct op *op);

/* --- node_watch_log.c */

/* Somebody watches: rows are remembered from now on. */
void node_watch_log_open(struct node *node);

/* --- node_watch_owner.c */

/* A peer says what it wants to hear, and since when. */
void node_watch_asked(struct node *node, uint64_t id8, const struct message_watch *watch);
/* Tells whether anybody, here or elsewhere, watches keys, or did lately. */
bool node_watch_is_asked(struct node *node);
/* Returns whether a client of any peer watches keys of a namespace. */
bool node_watch_has_namespace(const struct node *node, struct slice ns);
/* A row is durable here. */
void node_watch_stored(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status);
/* Discards the log of changes, which is sorted by the HLC, after that was set back. */
void node_watch_rewound(struct node *node);
/* Reports a row whose last value has expired, which causes no commit. `is_before_gc`: no GC round
 * has found it yet. */
void node_watch_expired(struct node *node, uint32_t partition, struct slice row_key,
                        bool is_before_gc);

/* --- node_watch_peer.c */

/* Changes at another peer, or what it wants to hear of ours. */
void node_watch_message(struct node *node, uint64_t peer, const struct message *message);

#endif
