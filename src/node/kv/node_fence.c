/* node_fence.c: keeps a forwarded eventual write from undoing later writes, if its coordinator
 * runs it after the entry peer has failed over (docs/internals/requests.md#abandoned-attempts).
 *
 * Each attempt has a limit, which is the highest timestamp that its coordinator may write. The next
 * attempt stores that limit in the row as a fence, so it and all later writes have higher
 * timestamps. A coordinator that has one of them cannot stay within its limit, and refuses. One
 * that has none writes an older value, which merges discard (crdt_fence.c).
 *
 * Clocks only choose the limit. If it is too low, the entry peer tries again with a higher one. */
#include "node_request_impl.h"
#include "gc/node_gc.h"

#define ATTEMPT_SIZE 24u
#define ID_ACTOR_SHIFT 17 /* leaves 47 bits, so that the actor is not a reserved one */

/* A counter or HyperLogLog also holds earlier writes, so its value must not be discarded. */
#define MARKED_KINDS                                                                               \
    (1u << CRDT_VALUE | 1u << CRDT_SET | 1u << CRDT_MAP | 1u << CRDT_FLAG | 1u << CRDT_REGISTER |  \
     1u << CRDT_MVREGISTER)

/* Returns whether a write replaces all values of its key, including those that it has not seen. */
static bool fence_is_blind(const struct op *op)
{
    return op->kind != OP_UPDATE && op->kv.context.size == 0 && !op->kv.only_type &&
           !(op->condition & CONDITION_MATCH);
}

/* --- the entry peer */

void node_fence_begin(struct node *node, struct node_task *task, uint64_t timeout_us)
{
    struct task_away *away = &task->away;
    uint64_t from = away->abandoned.limit, actor;
    struct dot dot;

    away->attempt = (struct task_attempt){0};
    /* An eviction loses against every later write anyway. */
    if (!node_op_is_eventual_write(&task->op) || !node_idempotency_may_repeat(&task->op) ||
        task->op.kv.evicts)
        return;
    dot = node_actor_dot(node, task, 0);
    from = from > away->needed_stamp ? from : away->needed_stamp;
    /* An id also abandons the earlier ids of its actor, so only blind writes can share one. */
    actor = crdt_etag(dot.actor, fence_is_blind(&task->op) ? 0 : dot.stamp) >> ID_ACTOR_SHIFT | 1;
    away->attempt.id =
        (struct dot){away->abandoned.limit ? away->abandoned.id.actor : actor, dot.stamp};
    away->attempt.limit = (from > dot.stamp ? from : dot.stamp) + crdt_stamp_of(timeout_us / 1000);
}

void node_fence_abandon(struct node_task *task)
{
    task->away.abandoned = task->away.attempt;
}

struct slice node_fence_encode(struct node *node, const struct node_task *task)
{
    const struct task_attempt both[] = {task->away.attempt, task->away.abandoned};
    struct writer out;

    if (both[0].limit == 0)
        return SLICE_NONE;
    out = effects_writer(node->fx, 2 * ATTEMPT_SIZE);
    for (unsigned i = 0; i < 2 && both[i].limit != 0; i++) {
        write_u64(&out, both[i].id.actor);
        write_u64(&out, both[i].id.stamp);
        write_u64(&out, both[i].limit);
    }
    return writer_done(&out);
}

/* --- the coordinator */

static struct task_attempt fence_read(struct reader *in)
{
    struct task_attempt attempt;

    attempt.id.actor = read_u64(in);
    attempt.id.stamp = read_u64(in);
    attempt.limit = read_u64(in);
    return in->is_bad || attempt.id.actor == 0 || attempt.id.actor >> (64 - ID_ACTOR_SHIFT) != 0 ||
                   attempt.id.stamp == 0 || attempt.id.stamp > attempt.limit ||
                   attempt.limit >= CRDT_STAMP_MAX
               ? (struct task_attempt){0}
               : attempt;
}

void node_fence_decode(struct node_task *task, struct slice bytes)
{
    struct reader in = reader_over(bytes);

    task->away.attempt = fence_read(&in);
    task->away.abandoned = fence_read(&in);
}

enum status node_fence_raise(const struct node_task *task, struct crdt_object *object)
{
    return task->away.abandoned.limit != 0 && node_op_is_eventual_write(&task->op)
               ? crdt_object_raise_fence(object, task->away.abandoned.limit)
               : STATUS_OK;
}

enum status node_fence_replace(struct node *node, const struct node_task *task,
                               struct crdt_object *object)
{
    const struct task_away *away = &task->away;
    struct dot dot = task->coord.dot;
    bool abandons = fence_is_blind(&task->op);

    if (!node_op_is_eventual_write(&task->op) || node_ballot_is_needed(&task->op))
        return STATUS_OK;
    array_each (struct crdt_value, value, object->values, object->value_count) {
        struct writer meta;

        if (value->actor != dot.actor || value->stamp != dot.stamp ||
            !(MARKED_KINDS >> value->kind & 1))
            continue;
        abandons = true;
        if (task->kind != TASK_OP || away->attempt.limit == 0)
            break;
        meta = effects_writer(node->fx, CRDT_ATTEMPT_MARK_SIZE + value->meta.size);
        crdt_attempt_mark(away->attempt.id, dot.actor, &meta);
        write_slice(&meta, crdt_copy_meta(value));
        value->meta = writer_done(&meta);
    }
    if (!abandons || away->abandoned.limit == 0)
        return STATUS_OK;
    return crdt_object_abandon(object, away->abandoned.id);
}

enum status node_fence_admits(struct node *node, struct node_task *task,
                              const struct crdt_object *object)
{
    const struct task_attempt *attempt = &task->away.attempt;
    uint64_t stamp;

    if (task->kind != TASK_OP || attempt->limit == 0)
        return STATUS_OK;
    /* Garbage collection may have dropped the fence with its row. */
    stamp = sync_ballot(node->sync, place_partition(node->place, task->hash_prefix))->stamp;
    task->away.needed_stamp = stamp > task->coord.dot.stamp ? stamp : task->coord.dot.stamp;
    if (task->away.needed_stamp > attempt->limit)
        return STATUS_STALE;
    /* Another failover has abandoned the id, so merges would discard a value with its mark. */
    return !task->coord.is_second && crdt_object_covers(object, &attempt->id, 1) ? STATUS_STALE
                                                                                 : STATUS_OK;
}

/* With three replicas, the fence is at each one but the coordinator. With more, another may lack it
 * too, and replace the write for the abandoned attempt. Other writes read a quorum beforehand. */
bool node_fence_endangers(const struct node *node, const struct node_task *task, uint8_t replicas)
{
    return task->coord.is_below_fence && replicas > 3 && task->op.kind == OP_PUT &&
           node_space_needs_quorum(node, &task->op);
}
