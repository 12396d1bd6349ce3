/* flow_guard.c: writes that depend on a preceding read. What was read may change before the write
 * arrives, so the write also carries a condition that the owners of the key check. */
#include "flow_queue.h"
#include "hash.h"

static void guard_begin(struct flow_guard *guard, const struct op *write, flow_step *step)
{
    guard->write = *write;
    guard->flow.step = step;
    guard->flow.is_unsent = true;
}

static bool guard_send(struct flow_guard *guard, flow_step *step)
{
    guard->flow.step = step;
    guard->flow.is_unsent = false;
    return flow_continue(&guard->flow, &guard->write);
}

/* --- fencing: the lock is read, and the owners refuse the write if the key has seen a later token
 * of that lock. */

static bool fence_written(struct flow *flow, const struct result *result)
{
    struct flow_guard *guard = (struct flow_guard *)flow;
    bool has_condition = guard->write.condition || guard->write.kv.context.size;

    if (result->status == STATUS_PRECONDITION && !has_condition)
        guard->outcome = GUARD_STALE;
    return false;
}

static bool fence_step(struct flow *flow, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    struct flow_guard *guard = (struct flow_guard *)flow;
    enum status status = flow_lock_queue(result, &queue);
    const struct lock_entry *entry =
        status == STATUS_OK ? flow_queue_find(&queue, guard->write.kv.fence.stamp) : NULL;

    if (entry && entry - queue.entries < queue.holders) {
        /* All holders of a semaphore send the oldest token, so they do not fence each other. */
        guard->write.kv.fence.stamp = queue.entries[0].token;
        return guard_send(guard, fence_written);
    }
    if (status == STATUS_OK || status == STATUS_TYPE)
        guard->outcome = GUARD_LOST;
    return false;
}

void flow_guard_fence(struct flow_guard *guard, const struct op *write)
{
    static const uint8_t seed[HASH_SEED_SIZE]; /* the hash is the same at every peer */

    guard_begin(guard, write, fence_step);
    guard->write.kv.fence.actor = hash_sip64(seed, guard->lock.data, guard->lock.size) >> 16 | 1;
    guard->flow.op = flow_queue_read(
        &(struct op){.timeout_ms = write->timeout_ms, .ns = guard->ns, .key = guard->name});
}

/* --- dates: the owners compare only entity tags, so the key is read, and the date is translated:
 *
 *   not modified     the write must match the entity tag that was read
 *   modified         the write must match an empty list of entity tags, so it fails
 *   missing          the key must still be absent */

/* The dates of a strong key come from the clocks of different peers, and need not rise with its
 * revisions. So such a key may have been modified since any date. */
bool flow_is_modified(const struct result_value *value, uint64_t limit_s)
{
    return value->revision || value->modified_ms / 1000 >= limit_s;
}

static void date_translate(struct op *write, const struct result *result, uint64_t limit_s)
{
    if (result->status == STATUS_MISSING) {
        write->condition |= CONDITION_ABSENT;
    } else if (result->value_count == 0 || (result->types & ~(1u << TYPE_VALUE))) {
        return; /* a typed key has no modification date */
    } else if (flow_is_modified(result->values, limit_s)) {
        write->condition = CONDITION_MATCH;
        write->etag_count = 0;
    } else if (write->etag_count == 0) {
        write->condition |= CONDITION_MATCH;
        write->etags[write->etag_count++] = result->values[0].etag;
    }
}

static bool date_step(struct flow *flow, const struct result *result)
{
    struct flow_guard *guard = (struct flow_guard *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    date_translate(&guard->write, result, guard->limit_s);
    return guard_send(guard, NULL);
}

void flow_guard_date(struct flow_guard *guard, const struct op *write, uint64_t limit_s)
{
    guard_begin(guard, write, date_step);
    guard->limit_s = limit_s;
    guard->flow.op = (struct op){.kind = OP_GET,
                                 .consistency = write->consistency,
                                 .timeout_ms = write->timeout_ms,
                                 .kv.is_fresh = true,
                                 .ns = write->ns,
                                 .key = write->key,
                                 .session = write->session,
                                 .balance = write->balance};
}
