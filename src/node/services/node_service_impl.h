/* node_service_impl.h: what the files of service share; each is explained where it is defined. */
#ifndef GOSSAMER_NODE_SERVICE_IMPL_H
#define GOSSAMER_NODE_SERVICE_IMPL_H

#include "node_service.h"

/* --- node_service.c */

/* Something can be seen that could not: who waits is told within this step. */
void node_services_news(struct node *node);
/* And who checks what is looked at anew. */
void node_services_wake(struct node *node);
/* Issues a timestamp above `above` for a change or a health report. */
uint64_t node_services_stamp(struct node *node, uint64_t above);
/* Applies a change and sends it to all peers. A timestamp of SERVICE_NOW is replaced by a new one.
 * The task with the number `task`, unless that is 0, is notified when the change is durable. */
#define SERVICE_NOW UINT64_MAX
enum status node_services_change(struct node *node, struct message_service *told, uint64_t task);
/* Returns the message that describes an entry. */
struct message_service node_service_message(const struct catalog_instance *instance);
/* Merges an entry of the replicated list with this prefix. */
#define SERVICE_LIST_PREFIX "service/"
void node_services_merge(struct node *node, uint64_t peer, struct slice body);
/* These reply to the client of a change, and end its task. */
void node_services_stored(struct node *node, struct node_task *task, enum status status);
void node_services_expired(struct node *node, struct node_task *task);
/* Deregisters an instance at all peers. */
enum status node_services_remove(struct node *node, const struct catalog_instance *instance);

/* Deletes the row of an entry from the disk; a catalog_drop whose context is the node. */
void node_service_dropped(void *context, const struct catalog_instance *instance);

/* --- node_route.c */

void node_route_begin(struct node *node, struct node_task *task);
/* Handles another peer's question about a route, or its reply. */
void node_route_poll(struct node *node, uint64_t peer, const struct frame *frame,
                     struct slice body);

/* --- node_remote.c */

/* Adapts the catalog after this peer's cell has split or merged. Returns the cell's prefix length.
 */
unsigned node_remote_follow(struct node *node);
/* Answers a lookup once the copies are recent. With `is_strict`, it queries the other cells in any
 * case unless this cell has a usable instance of `name`. */
void node_remote_lookup(struct node *node, struct slice name, ticket asker, bool is_strict);
/* Queries the other cells, without waiting for them. */
void node_remote_refresh(struct node *node);
void node_remote_message(struct node *node, uint64_t peer, const struct message_catalog *message);
void node_remote_cancel(struct node *node, ticket asker);
/* Sends requests and answers waiters. Returns when it must run again. */
instant node_remote_run(struct node *node);
void node_remote_close(struct node *node);

/* --- node_service_wait.c */

/* Answers those whose change came, or whose time is up. Returns when the next one's is. */
instant node_service_waits_run(struct node *node);
bool node_service_waits_new(struct node *node);
void node_service_waits_close(struct node *node);

/* --- node_drain.c */

/* Has a client wait for the end of a drain. False: too many wait. */
bool node_drain_begin(struct node *node, const struct op *op, ticket asker,
                      const struct catalog_instance *instance);
void node_drain_message(struct node *node, uint64_t peer, const struct message_drain *told);
void node_drain_cancel(struct node *node, ticket asker);
/* Asks, and answers those whose wait is over. Returns when there is more to do. */
instant node_drains_run(struct node *node);
void node_drains_close(struct node *node);

/* --- node_check.c */

/* Finds the checks that are ours, and makes those that are due. Returns when the next one is. */
instant node_checks_run(struct node *node);
/* A heartbeat came for a check, or with no name for all that wait for one. MISSING: there is none;
 * NOT_OWNER: the peer that would have to hear it is dead; INCOMPLETE: it was told, and has not said
 * yet what has become of the state. */
enum status node_check_beat(struct node *node, const struct catalog_instance *instance,
                            const struct message_beat *beat);
void node_checks_close(struct node *node);

/* --- node_successor.c */

/* Removes the instances of this machine's former peer that have registered here again. */
void node_successor_run(struct node *node);

/* --- node_machine.c */

/* The reason of an instance that resumes by itself. */
#define DRAINED_WITH_PEER "its machine is draining"
/* Handles another peer's announcement that it is draining, or no longer. */
void node_machine_message(struct node *node, uint64_t peer, const struct message_drain *message);
/* Ends the drain of an instance (node_service.c). */
enum status node_services_resume(struct node *node, const struct catalog_instance *instance);

#endif
