/* node_collections_impl.h: what only the files of collections share. */
#ifndef GOSSAMER_NODE_COLLECTIONS_IMPL_H
#define GOSSAMER_NODE_COLLECTIONS_IMPL_H

#include "node_collections.h"
#include "rows.h"

#define ERASE_KEY_US INSTANT_S(60) /* for one key of a job; a large set takes several tries */

/* One entry in the list of an update. */
struct node_change {
    struct slice path, arg;
    enum crdt_kind type;
};

/* node_erase.c */
/* Starts a job. `asker` gets the reply that node_erase_begin describes; 0: no client waits. */
enum status node_erase_start(struct node *node, const struct op *op, ticket asker);
void node_erase_listed(struct node_group *group, const struct quorum_output *done);
/* Returns whether a DELETE should start no more children, and continue as a job. */
bool node_erase_is_due(const struct node *node, const struct node_group *group);
bool node_erase_takes_over(struct node *node, struct node_group *group);
bool node_erase_step(struct node *node, struct node_group *group);
bool node_erase_rests(struct node *node, struct node_group *group);

/* node_erase_observe.c */
/* Prepares a DELETE that has run out of time to sweep its collection again, to observe the rest. */
void node_observe_begin(struct node *node, struct node_group *group);
/* Postpones the deadline of such a sweep, which has made progress. */
void node_observe_extend(struct node *node, struct node_group *group);
/* Adds the live values of a row to the context. False: the row must be removed at once. */
bool node_observe_row(struct node *node, struct node_group *group,
                      const struct crdt_object *object);
/* Adds the root, which comes last. The context becomes empty if it cannot cover the root. */
void node_observe_root(struct node *node, struct node_group *group, struct slice object);
/* Returns the encoded context, which lasts for the current event. */
struct slice node_observe_context(struct node *node, const struct node_group *group);

/* node_values.c */
void node_values_listed(struct node_group *group, const struct quorum_output *done);
void node_values_read(struct node *node, struct node_group *group, const struct op *read,
                      const struct node_outcome *outcome);
void node_values_scanned(struct node *node, struct node_group *group, uint32_t place,
                         const struct result *page);
bool node_values_step(struct node *node, struct node_group *group);
bool node_values_show(struct node *node, struct node_group *group);

/* node_collect.c */
/* Continues a page after the check of its last row's fields. */
void node_collect_checked(struct node_group *group);
void node_collect_row(struct node *node, struct node_group *group, const struct result_item *item);
bool node_collect_step(struct node *node, struct node_group *group);
bool node_collect_show(struct node *node, struct node_group *group);

/* node_erase_about returns namespace/prefix, cut between two characters if it is too long. */
struct slice node_erase_about(const struct op *op, char into[JOB_ABOUT_MAX]);
/* node_erase_wait.c */
/* node_erase_tell tells who waits for a deletion how it ended, if somebody does. */
void node_erase_tell(struct node *node, const struct node_group *group, enum job_state state);
/* node_erase_goes_on replies that a deletion continues as a job. */
void node_erase_goes_on(struct node *node, const struct node_task *task, bool is_later);
/* node_erase_later notes a deletion for when the present one has ended. False: too many wait. */
bool node_erase_later(struct node *node, const struct op *op, ticket asker);

/* node_fields.c */
/* Queues a scan for each field in `path`, except those that it shares with `previous`. */
void node_fields_add(struct node_group *group, struct slice path, struct slice previous);
/* Queues the scans that the changes of an update need. */
void node_fields_begin(struct node *node, struct node_group *group);
void node_fields_scanned(struct node *node, struct node_group *group, const struct op *scan,
                         const struct result *page);
/* Takes the result of node_sweep_read_first. */
void node_fields_record_read(struct node *node, struct node_group *group, struct slice record);
bool node_fields_step(struct node *node, struct node_group *group);

/* node_sweep.c */
bool node_group_after(struct node_group *group, struct slice path);
bool node_group_scan(struct node *node, struct node_group *group, uint32_t limit);
void node_group_scanned(struct node *node, const struct node_task *child,
                        const struct result *page);
/* Returns the delete that follows a sweep: that of the root, or that of a map's field. A field has
 * no row, so its delete only leaves an idempotency record. */
struct op node_sweep_last(struct node *node, const struct node_group *group);
/* Starts to read the idempotency record of an update's first change. */
bool node_sweep_read_first(struct node *node, struct node_group *group);
bool node_sweep_step(struct node *node, struct node_group *group);
struct node_change node_change_read(struct reader *in);
bool node_sweep_list(struct node *node, struct node_group *group);

/* node_group.c */
void node_group_end(struct node *node, struct node_task *parent);
bool node_group_child(struct node *node, struct node_group *group, const struct op *op);
struct op node_group_op(const struct node_group *group, enum op_kind kind);
struct node_group *node_group_of(struct node *node, const struct node_task *child);
void node_group_run(struct node *node, struct node_group *group);

/* node_roots.c */
/* Writes the root of a collection again. `type` is CRDT_SET or CRDT_MAP. */
void node_roots_restore(struct node *node, struct slice ns, struct slice key, uint8_t type);

#endif
