/* node_strong_file.c: the rules that a proposer enforces for the keys of files
 * (docs/internals/files.md#other-apis). */
#include "files.h"
#include "node_strong_impl.h"

#define RECORD_TIMEOUT_US INSTANT_S(60)
#define RECORD_AGAIN_US INSTANT_S(1) /* until a delete that still waits writes its record again */

/* A job names a version only if that is no manifest (node_erase.c). */
static bool file_is_bulk_delete(const struct op *op)
{
    return op->kv.bulk != BULK_NO && op->kv.context.size == 0;
}

bool node_strong_file_admits(const struct op *op, const struct crdt_object *object)
{
    return !node_value_is_manifest(object) || node_op_is_edit(op) || node_op_is_purge(op) ||
           !node_condition_holds(op, object) || file_is_bulk_delete(op);
}

bool node_strong_file_is_barred(const struct node *node, const struct op *op)
{
    bool is_restored = op->kind == OP_UPDATE && op->kv.update == UPDATE_RESTORE &&
                       (uint8_t)op->kv.archived.type != CRDT_TOMBSTONE;

    return (op->kind == OP_PUT || is_restored) && file_key_bars_history_limit(op->key) &&
           node_history_limit(node, op->ns) > 0;
}

static void file_record_written(struct node *node, struct node_task *record,
                                const struct node_outcome *outcome)
{
    struct node_task *deletion = node_task_find(node, record->parent);

    if (deletion && outcome->status == STATUS_OK)
        deletion->coord.recorded = record->part;
    node_task_end(node, record);
}

bool node_strong_file_blocks(struct node *node, struct node_task *task,
                             const struct crdt_object *object)
{
    buffer_auto value = {.max = SIZE_MAX};
    uint8_t key[FILE_KEY_SIZE];
    struct node_task *record;
    struct op put;
    uint32_t name;

    if (!node_task_runs(task) || !file_is_bulk_delete(&task->op) ||
        !node_value_is_manifest(object) ||
        !file_garbage_put(&put, &task->op, object->values[0].body, key, &value))
        return false;
    name =
        (uint32_t)bytes_load_u64(hash_sip128(node->founding.hash_seed, key, put.key.size).bytes) |
        1;
    if (task->coord.recorded != name && node->now >= task->coord.record_at &&
        (record = node_own_task(node, &put, node->now + RECORD_TIMEOUT_US))) {
        task->coord.record_at = node->now + RECORD_AGAIN_US;
        node_task_child(record, file_record_written, task->id, name);
        node_task_pause_for(node, record, 0); /* it must not run inside the proposer */
    }
    return task->coord.recorded != name;
}
