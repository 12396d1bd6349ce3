/* node_attempt.c: recognizes an earlier attempt of an idempotent write to an eventual key
 * (docs/internals/requests.md#idempotency).
 *
 * A write that fails may still be stored. Running its retry again would replace whatever other
 * clients have written since. So the failed attempt leaves its dot in the idempotency record, in
 * place of its claim, and the retry looks for that dot in a quorum read of the key.
 *
 *   ATTEMPT_VERSION u8 | hash of the request | is_exact u8 | gc u32 | actor u64 | stamp u64 */
#include "node_request_impl.h"

#define ATTEMPT_VERSION 2u

struct node_attempt node_attempt_of(struct node *node, const struct node_task *task)
{
    return (struct node_attempt){
        .dot = task->coord.dot, .gc = node_gc_number(node, task->hash_prefix), .is_exact = true};
}

const struct crdt_value *node_attempt_value(const struct node_task *task,
                                            const struct crdt_object *object)
{
    const struct node_attempt *earlier = &task->idempotency.earlier;

    if (!earlier->is_exact || !node_ballot_is_needed(&task->op))
        return NULL;
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->actor == earlier->dot.actor && value->stamp == earlier->dot.stamp)
            return value;
    return NULL;
}

struct slice node_attempt_encode(struct node *node, const struct node_task *task,
                                 const struct node_attempt *attempt)
{
    struct hash16 request = node_record_body(node, task);
    struct writer out = effects_writer(node->fx, 2 + sizeof(request) + sizeof(*attempt));

    write_u8(&out, ATTEMPT_VERSION);
    write_bytes(&out, &request, sizeof(request));
    write_u8(&out, attempt->is_exact);
    write_u32(&out, attempt->gc);
    write_u64(&out, attempt->dot.actor);
    write_u64(&out, attempt->dot.stamp);
    return writer_done(&out);
}

bool node_attempt_note(struct node_task *task, struct slice bytes, const struct hash16 *request)
{
    struct reader in = reader_over(bytes);
    struct node_attempt attempt;

    if (read_u8(&in) != ATTEMPT_VERSION)
        return true;
    if (!slice_equal(read_slice(&in, sizeof(*request)), slice_of(request, sizeof(*request))))
        return false;
    attempt.is_exact = read_u8(&in);
    attempt.gc = read_u32(&in);
    attempt.dot.actor = read_u64(&in);
    attempt.dot.stamp = read_u64(&in);
    if (reader_is_done(&in) && attempt.dot.stamp > task->idempotency.earlier.dot.stamp)
        task->idempotency.earlier = attempt;
    return true;
}

/* Returns whether a PUT without a context is stored beside values that it still has to replace. */
static bool attempt_has_siblings(const struct node_task *task, const struct crdt_object *object)
{
    return task->op.kind == OP_PUT && task->op.kv.context.size == 0 && object->value_count > 1 &&
           crdt_copy_find(object, task->idempotency.earlier.dot);
}

/* Returns whether the key has a value since the attempt that the task would not write again. */
static bool attempt_is_overtaken(const struct node_task *task, const struct crdt_object *object)
{
    const struct dot *since = &task->idempotency.earlier.dot;

    array_each (const struct crdt_value, value, object->values, object->value_count) {
        bool is_same = node_op_removes(&task->op) ? value->kind == CRDT_TOMBSTONE
                       : task->op.kind == OP_PUT
                           ? value->kind == CRDT_VALUE && slice_equal(value->body, task->op.kv.body)
                           : value->kind != CRDT_TOMBSTONE && value->actor == since->actor;

        if (value->stamp >= since->stamp && !is_same)
            return true;
    }
    return false;
}

/* Returns whether garbage collection may have dropped the attempt's dot, with its deleted key. */
static bool attempt_may_be_collected(struct node *node, const struct node_task *task)
{
    const struct node_attempt *earlier = &task->idempotency.earlier;
    uint32_t partition = place_partition(node->place, task->hash_prefix);

    return earlier->is_exact ? earlier->gc != node_gc_number(node, task->hash_prefix)
                             : earlier->dot.stamp <= sync_ballot(node->sync, partition)->stamp;
}

/* Returns whether the collection of an element may have been deleted since the attempt. A root is
 * stored before its element, so an exact attempt had one. */
static bool attempt_has_lost_root(struct node *node, const struct node_task *task,
                                  const struct crdt_object *root)
{
    const struct node_attempt *earlier = &task->idempotency.earlier;

    return crdt_object_is_dead(root, 0) &&
           (earlier->is_exact || crdt_object_stamp_max(root) >= earlier->dot.stamp ||
            attempt_may_be_collected(node, task));
}

/* Returns whether a conditional write may have been applied and replaced since its attempt. A
 * higher ballot discards a failed attempt in the same way, so the row cannot show which it was. */
static bool attempt_may_be_replaced(struct node *node, const struct node_task *task,
                                    const struct crdt_object *object)
{
    if (object->entry_count == 0)
        return attempt_may_be_collected(node, task);
    return !node_attempt_value(task, object) &&
           crdt_object_stamp_max(object) >= task->idempotency.earlier.dot.stamp;
}

enum attempt_effect node_attempt_effect(struct node *node, const struct node_task *task,
                                        const struct crdt_object *object)
{
    const struct node_attempt *earlier = &task->idempotency.earlier;
    bool is_covered;

    if (earlier->dot.stamp == 0)
        return ATTEMPT_REPEATABLE;
    if (task->coord.path_size > 0)
        return attempt_has_lost_root(node, task, object) ? ATTEMPT_UNKNOWN : ATTEMPT_REPEATABLE;
    if (node_ballot_is_needed(&task->op))
        return attempt_may_be_replaced(node, task, object) ? ATTEMPT_UNKNOWN : ATTEMPT_REPEATABLE;
    is_covered = crdt_object_covers(object, &earlier->dot, 1);
    /* The reply to a sequenced write depends on the state that it found. */
    if (is_covered && earlier->is_exact && !node_is_sequenced(node, &task->op))
        return attempt_has_siblings(task, object) ? ATTEMPT_REPEATABLE : ATTEMPT_APPLIED;
    if (is_covered)
        return attempt_is_overtaken(task, object) ? ATTEMPT_UNKNOWN : ATTEMPT_REPEATABLE;
    if (!attempt_may_be_collected(node, task))
        return ATTEMPT_REPEATABLE;
    return node_op_removes(&task->op) && !attempt_is_overtaken(task, object) ? ATTEMPT_REPEATABLE
                                                                             : ATTEMPT_UNKNOWN;
}
