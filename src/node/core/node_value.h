/* node_value.h: helpers for working with values through the node's value type. */
#ifndef GOSSAMER_NODE_VALUE_H
#define GOSSAMER_NODE_VALUE_H

#include "node_state.h"
#include "value_type.h"

/* Encodes an object. Like blob_keep, it never returns NULL. */
struct blob *node_object_blob(const struct crdt_object *object);
/* Sets the result of a task to `answers`, which travel as a value with this revision. */
void node_task_answer(struct node_task *task, struct slice answers, uint64_t revision);
/* Returns the body of an object's only value, or an empty slice if that is not of the type. */
struct slice node_value_body(const struct node *node, const struct crdt_object *object);
bool node_value_has_chunks(const struct node *node, const struct crdt_object *object);
/* Returns a call without steps or chunks. What it allocates lasts for the current event. */
struct value_call node_value_call(struct node *node, uint64_t wall_ms);
/* Returns the default expiry of a value that is created in `ns` at `wall_ms`, or 0 for none. */
uint64_t node_value_expiry(const struct node *node, struct slice ns, uint64_t wall_ms);

#endif
