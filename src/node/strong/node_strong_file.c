/* node_strong_file.c: plain writes of a key that holds the manifest of a large file
 * (docs/internals/files.md#other-apis). */
#include "files.h"
#include "node_strong_impl.h"

#define RECORD_TIMEOUT_US INSTANT_S(60)

static void file_record_written(struct node *node, struct node_task *task,
                                const struct node_outcome *outcome)
{
    (void)outcome;
    node_task_end(node, task);
}

/* Hands the chunks of a manifest to the collector, which spares them if the delete fails. */
static enum status file_release(struct node *node, const struct op *deletion, struct slice manifest)
{
    struct buffer value = {.max = SIZE_MAX};
    uint8_t key[FILE_KEY_SIZE];
    struct node_task *task;
    struct op put;

    if (!file_garbage_put(&put, deletion, manifest, key, &value))
        return STATUS_OK;
    task = node_own_task(node, &put, node->now + RECORD_TIMEOUT_US);
    buffer_close(&value);
    if (!task)
        return STATUS_OVERLOAD;
    node_task_child(task, file_record_written, 0, 0);
    node_task_pause_for(node, task, 0); /* it must not run inside the proposer */
    return STATUS_OK;
}

enum status node_strong_file_admits(struct node *node, const struct op *op,
                                    const struct crdt_object *object)
{
    /* Only flushes and deletions by prefix send no condition (see edge_protect_locks). */
    bool is_bulk = op->kind == OP_DELETE && op->condition == 0 && op->kv.context.size == 0 &&
                   op->kv.only_type == 0 && op->kv.fence.stamp == 0;

    if (!node_value_is_manifest(object) || node_op_is_edit(op) || node_op_is_purge(op) ||
        !node_condition_holds(op, object))
        return STATUS_OK;
    return is_bulk ? file_release(node, op, object->values[0].body) : STATUS_TYPE;
}
