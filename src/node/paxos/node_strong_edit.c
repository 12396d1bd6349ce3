/* node_strong_edit.c: applies a list of steps (edit.h) through the value type. The answers travel
 * as a value. Short ones are also stored in the row under the change's name (crdt_order.c), so that
 * a retry gets them. */
#include "node_strong_impl.h"

/* The name of an operation is unique, while reads share a version. It also stays the same when the
 * steps run again after missing chunks were fetched. */
static uint64_t edit_seed(const struct node_task *task)
{
    const uint64_t words[] = {task->op.kv.once.actor, task->op.kv.once.stamp,
                              task->coord.next.stamp};

    return hash_xxh64(0, words, sizeof(words));
}

/* Returns whether the answers may be longer than a value, so that they can hold the largest string.
 * With cells they may not. A transaction checks that only when it locks the key. */
static bool edit_may_answer_long(const struct node *node, const struct node_task *task,
                                 const struct crdt_object *object)
{
    bool is_txn_apply = task->coord.wall_ms != 0 && !task->coord.is_quiet;

    if (object->value_count == 0 ||
        object->values[0].body.size < VALUE_SIZE_MAX - (ANSWERS_SIZE_MAX - VALUE_SIZE_MAX))
        return false;
    return is_txn_apply || node_cell_depth(node) == 0;
}

enum status node_strong_run_steps(struct node *node, struct node_task *task,
                                  struct node_task *round, struct crdt_object *object,
                                  struct strong_answers *answers)
{
    struct value_call call =
        node_value_call(node, task->coord.wall_ms ? task->coord.wall_ms : node_wall_ms(node));
    uint64_t revision = crdt_object_stamp_max(object);
    struct crdt_value old = {.kind = CRDT_TOMBSTONE};
    SCRATCH struct key_events events;
    bool was_absent = false;
    enum status status;

    call.steps = task->op.kv.body;
    call.was_absent = &was_absent;
    call.open = answers->open;
    call.seed = edit_seed(task);
    call.default_expiry = node_value_expiry(node, task->op.ns, call.wall_ms);
    call.clock = &node->script_clock;
    call.chunks = node_chunks_store(node, round);
    call.events = node_notify_classes(node, task->op.ns) ? &events : NULL;
    call.expired_parts =
        task->coord.is_dry_run ? NULL : &node->metrics.values[METRIC_FIELDS_EXPIRED];
    events.count = 0;
    if (!crdt_object_is_dead(object, call.wall_ms))
        old = object->values[0];
    status = node_value_apply(node, object, &task->coord.next, &call, &answers->bytes);
    if (was_absent) /* the steps may have deleted the key and created it again */
        old = (struct crdt_value){.kind = CRDT_TOMBSTONE};
    if (status == STATUS_OK) {
        struct crdt_value *value = object->values;

        /* The namespace's TTL starts when a lock is released. */
        if (node_created_holder(&old).size > 0 && value->kind == CRDT_VALUE && value->expires == 0)
            value->expires = call.default_expiry;
        node_created_keep(node, &old, value, call.default_expiry);
    }
    answers->revision = status == STATUS_OK ? task->coord.next.stamp : revision ? revision : 1;
    node_notify_keep(node, task, slice_of(events.items, events.count));
    return status;
}

enum status node_strong_edit(struct node *node, struct node_task *task, struct crdt_object *object)
{
    struct strong_answers answers = {.bytes.max = ANSWERS_MAX};
    enum status status;

    if (edit_may_answer_long(node, task, object))
        answers.bytes.max += ANSWERS_SIZE_MAX - VALUE_SIZE_MAX;
    status = node_strong_run_steps(node, task, node_strong_round(node, task), object, &answers);
    if (status == STATUS_OK || status == STATUS_NOT_MODIFIED)
        node_task_answer(task, buffer_slice(&answers.bytes), answers.revision);
    buffer_close(&answers.bytes);
    return status;
}

struct slice node_strong_short_answers(const struct node_task *task)
{
    /* An element that a command has removed exists only in its answer. */
    size_t most = task->op.kv.update == UPDATE_EDIT ? CRDT_ANSWERS_MAX : CRDT_ANSWERS_SHORT;
    SCRATCH struct crdt_object shown;

    if (crdt_object_decode(blob_slice(task->object), &shown) != STATUS_OK ||
        shown.values[0].body.size > most)
        return SLICE_NONE;
    return shown.values[0].body;
}

/* Answers that were too long for the row are still in the task, if its own attempt was accepted. */
bool node_strong_edit_replay(struct node_task *task, const struct crdt_once *known)
{
    if (known->answers.size > 0)
        node_task_answer(task, known->answers, known->revision);
    return known->answers.size > 0 || (task->object && task->coord.dot.stamp == known->revision);
}
