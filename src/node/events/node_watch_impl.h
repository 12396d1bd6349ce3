/* node_watch_impl.h: what the files of watch offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_WATCH_IMPL_H
#define GOSSAMER_NODE_WATCH_IMPL_H

#include "node_watch.h"

/* Marks the number of a read that serves one long poll. The other bits are the watcher's id. */
#define WATCH_READ_OWN (UINT64_C(1) << 63)

/* node_watch.c */
void node_watch_said(struct node *node, struct node_watch *watch, struct result *result);
struct result *node_watch_say(struct node *node, struct node_watch *watch, enum watch_event event);
struct node_watch *node_watch_add(struct node *node, const struct op *op, uint32_t keys);
void node_watch_sweep(struct node *node, bool must_ask);
void node_watch_wake(struct node *node);
void node_watch_end(struct node *node, struct node_watch *watch);

/* node_watch_far.c */
void node_far_ask(struct node *node);
bool node_far_is_heard(const struct node *node, const struct node_watch *watch);
bool node_far_is_whole(const struct node *node, const struct node_watch *watch);
void node_far_tell(struct node *node, struct node_watch *watch, struct slice name,
                   const struct node_watch_row *row);
void node_far_begin(struct node *node, struct node_watch *watch);
bool node_far_is_over(const struct node *node, const struct node_watch *watch);
void node_far_message(struct node *node, uint64_t peer, const struct message *message);

/* node_watch_index.c */
typedef void node_watch_visit(struct node *node, struct node_watch *watch, const void *context);
void node_watch_index_init(struct node *node);
bool node_watch_index_add(struct node *node, struct node_watch *watch);
bool node_watch_index_client(struct node *node, struct node_watch *watch);
void node_watch_index_remove(struct node *node, struct node_watch *watch);
struct node_watch *node_watch_find(const struct node *node, uint64_t id);
struct node_watch *node_watch_of_ticket(const struct node *node, ticket asker);
struct node_watch *node_watch_of_origin(const struct node *node, uint64_t peer, uint32_t number);
void node_watch_each(struct node *node, struct slice ns, struct slice key, node_watch_visit *visit,
                     const void *context);
struct slice node_watch_wanted(struct node *node);

/* node_watch_judge.c */
void node_watch_judge(struct node *node, bool is_full);
/* Returns the scope of a cursor with this timestamp, given that of its watcher. */
uint64_t node_watch_scope_at(const struct node *node, uint64_t scope, uint64_t stamp);

/* node_watch_key.c */
uint64_t node_watch_hash(const struct node *node, struct slice name);
struct node_watch_key *node_watch_key(struct node_watch *watch, uint64_t hash, struct slice key);
void node_watch_drop(struct node_watch *watch, struct node_watch_key *key);
void node_watch_note(struct node *node, struct node_watch *watch, struct slice name,
                     const struct node_watch_key *news);
void node_watch_queue(struct node *node, struct node_watch *watch);
void node_watch_read_all(struct node *node);

/* node_watch_log.c */
void node_watch_log_close(struct node_watch_log *log);
void node_watch_log_restart(struct node *node);
void node_watch_log_skip(struct node *node);
bool node_watch_log_is_open(struct node *node);
uint64_t node_watch_log_add(struct node *node, const struct node_watch_row *row);
const struct node_watch_row *node_watch_log_next(struct node *node, uint64_t stamp);

/* node_watch_owner.c */
uint64_t node_watch_layout(struct node *node);

/* node_watch_peer.c */
void node_watch_ask(struct node *node);
void node_watch_note_one(struct node *node, struct node_watch *watch, struct slice name,
                         const struct node_watch_row *row);
void node_watch_note_row(struct node *node, struct slice ns, struct slice name,
                         const struct node_watch_row *row);

/* node_watch_tell.c */
/* A read for watchers has ended. */
void node_watch_heard(struct node *node, struct node_task *task,
                      const struct node_outcome *outcome);

#endif
