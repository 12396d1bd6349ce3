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
/* Returns whether a value has parts that expire, for statistics. The result must be the same for a
 * row that was read without its body, so it is false for a body that may be in a volume. */
bool node_value_is_volatile(const struct node *node, const struct crdt_object *object);
/* Returns whether an object is a strong key that holds the manifest of a large file. */
bool node_value_is_manifest(const struct crdt_object *object);
/* Returns whether an OP_ERASE spares a key. A bucket with history keeps its settings, because its
 * versions need them and a rollback does not restore them. Chunks and markers stay unless
 * `with_chunks`, which is safe only if all keys of the bucket are deleted under a lock. */
bool node_value_survives_erase(const struct node *node, struct slice ns, struct slice key,
                               bool with_chunks);
/* Applies steps through the value type. To all but those of files.h, a manifest has another type.
 */
enum status node_value_apply(const struct node *node, struct crdt_object *object,
                             const struct dot *dot, const struct value_call *call,
                             struct buffer *answers);
/* Returns a call without steps or chunks. What it allocates lasts for the current event. */
struct value_call node_value_call(struct node *node, uint64_t wall_ms);
/* Returns the default expiry of a value that is created in `ns` at `wall_ms`, or 0 for none. */
uint64_t node_value_expiry(const struct node *node, struct slice ns, uint64_t wall_ms);

#endif
