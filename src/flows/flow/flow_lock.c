/* flow_lock.c: acquires, renews, releases and observes a lock. Acquiring goes through these phases:
 *
 *   ENQUEUING --holder--> LOCK_OK
 *     |
 *     +--> READING --holder-----------> RENEWING --> LOCK_OK
 *     |      | '----renewal is due----> RENEWING --> READING ...
 *     |      '------time is up--.
 *     '--does not wait----------+-----> RELEASING --> LOCK_BUSY
 *
 * READING waits for the next change of the queue. The flow renews a waiter's lease; if the driver
 * abandons the flow, the lease expires and the entry leaves the queue.
 *
 * A retry finds the entry of an earlier attempt by `client`, through any peer. So a client can wait
 * in many short requests, and notices soon when a peer is down. With `keeps_entry` the flow begins
 * with READING and never releases. */
#include "flow_queue.h"
#include "hash.h"

#define WAIT_MIN INSTANT_MS(10) /* a shorter wait is not worth an op */

static bool lock_finish(struct flow_lock *lock, enum lock_outcome outcome)
{
    lock->outcome = outcome;
    return false;
}

/* Decodes the queue in a result. If that fails, so does the flow. */
static bool lock_decode(struct flow_lock *lock, const struct result *result,
                        struct lock_queue *queue)
{
    lock->outcome = LOCK_FAILED;
    lock->status = flow_lock_queue(result, queue);
    lock->has_written |= queue->is_applied;
    return lock->status == STATUS_OK;
}

/* Reads the lock once it has another entity tag than `etag`, or at `until`. NULL: once it exists.
 */
static bool lock_wait(struct flow_lock *lock, const uint64_t *etag, instant until)
{
    struct op *op = &lock->flow.op;

    *op = flow_queue_read(&lock->base);
    op->wait_ms = (uint32_t)((until - lock->flow.elapsed) / 1000);
    if (etag) {
        op->condition = CONDITION_NONE_MATCH;
        op->etags[op->etag_count++] = *etag;
    }
    lock->phase = LOCK_READING;
    return true;
}

static void lock_begin(struct flow_lock *lock, const struct op *base, flow_step *step)
{
    lock->flow.step = step;
    lock->flow.op = flow_queue_read(base);
    lock->base = *base;
    lock->phase = LOCK_READING;
}

/* --- acquiring */

static bool acquire_enqueue(struct flow_lock *lock)
{
    lock->phase = LOCK_ENQUEUING;
    lock->renewed = lock->flow.elapsed;
    lock->has_renewed = true;
    flow_queue_add(lock);
    return true;
}

static bool acquire_renew(struct flow_lock *lock, uint64_t token, uint64_t duplicate)
{
    lock->phase = LOCK_RENEWING;
    lock->renewed = lock->flow.elapsed;
    lock->has_renewed = true;
    lock->token = token;
    flow_queue_renew(lock, duplicate, false);
    return true;
}

/* Leaves the queue. The flow then finishes with `outcome`, even if that op fails. */
static bool acquire_abort(struct flow_lock *lock, enum lock_outcome outcome)
{
    lock->phase = LOCK_RELEASING;
    lock->outcome = outcome;
    flow_queue_remove(lock);
    return true;
}

/* Returns the client's entry, or NULL. After a retry it has two, of which the earlier counts. */
static const struct lock_entry *acquire_entry(const struct flow_lock *lock,
                                              const struct lock_queue *queue)
{
    for (uint32_t i = 0; lock->client && i < queue->count; i++)
        if (queue->entries[i].client == lock->client)
            return &queue->entries[i];
    return flow_queue_find(queue, lock->token);
}

static bool acquire_wait(struct flow_lock *lock, uint64_t etag)
{
    instant deadline = INSTANT_MS(lock->wait_ms);
    instant renewal = instant_add(lock->renewed, INSTANT_MS(lock->ttl_ms) / 3);
    instant soon = instant_add(lock->flow.elapsed, WAIT_MIN);

    if (deadline <= soon)
        return lock->keeps_entry ? lock_finish(lock, LOCK_BUSY) : acquire_abort(lock, LOCK_BUSY);
    if (renewal <= soon)
        return acquire_renew(lock, lock->token, 0);
    return lock_wait(lock, &etag, instant_min(deadline, renewal));
}

static bool acquire_decide(struct flow_lock *lock, const struct lock_queue *queue, uint64_t etag)
{
    bool is_new = lock->phase == LOCK_ENQUEUING;
    const struct lock_entry *entry = acquire_entry(lock, queue);

    if (!entry && !is_new) /* the lease has expired, or there never was one */
        return acquire_enqueue(lock);
    if (!entry) {
        lock->status = STATUS_CORRUPT;
        return false;
    }
    if (is_new && entry->token != lock->token)
        return acquire_renew(lock, entry->token, lock->token);
    lock->token = entry->token;
    if (entry - queue->entries < queue->holders) /* a new holder gets its whole TTL */
        return lock->phase == LOCK_READING ? acquire_renew(lock, entry->token, 0)
                                           : lock_finish(lock, LOCK_OK);
    lock->queue_limit = queue->entries[0].limit;
    if (is_new && lock->queue_limit != lock->limit)
        return acquire_abort(lock, LOCK_OTHER_LIMIT);
    return lock->has_renewed ? acquire_wait(lock, etag) : acquire_renew(lock, entry->token, 0);
}

static bool acquire_step(struct flow *flow, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    struct flow_lock *lock = (struct flow_lock *)flow;
    enum status status = flow_lock_queue(result, &queue);

    lock->entry = status == STATUS_OK && queue.holders ? queue.entries[0] : (struct lock_entry){0};
    if (lock->phase == LOCK_RELEASING) {
        lock->has_written &= result->status != STATUS_OK;
        return false;
    }
    lock->status = status;
    lock->has_written |= queue.is_applied;
    if (lock->phase == LOCK_ENQUEUING)
        lock->token = queue.revision;
    if (status == STATUS_TYPE && queue.is_applied) /* see flow_queue_add */
        return acquire_abort(lock, LOCK_FAILED);
    if (status != STATUS_OK) /* with `client`, the entry stays for a retry */
        return lock->phase == LOCK_READING && !lock->client && acquire_abort(lock, LOCK_FAILED);
    if (!queue.is_listed)
        return acquire_renew(lock, lock->token, 0);
    return acquire_decide(lock, &queue, result->etag);
}

void flow_lock_acquire(struct flow_lock *lock, const struct op *base)
{
    lock_begin(lock, base, acquire_step);
    if (!lock->keeps_entry)
        (void)acquire_enqueue(lock);
}

/* --- renewing */

static bool renew_send(struct flow_lock *lock)
{
    lock->phase = LOCK_RENEWING;
    lock->flow.is_unsent = false;
    flow_queue_renew(lock, 0, lock->note_size > 0);
    return true;
}

static bool renew_step(struct flow *flow, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    struct flow_lock *lock = (struct flow_lock *)flow;
    const struct lock_entry *entry;

    if (!lock_decode(lock, result, &queue))
        return false;
    entry = flow_queue_find(&queue, lock->token);
    if (!entry)
        return lock_finish(lock, !queue.is_listed && queue.is_applied ? LOCK_OK : LOCK_LOST);
    if (lock->phase == LOCK_RENEWING) {
        lock->entry = *entry;
        return lock_finish(lock, LOCK_OK);
    }
    lock->limit = entry->limit;
    lock->since_ms = entry->since_ms;
    lock->client = entry->client;
    return renew_send(lock);
}

/* A new note rewrites the whole entry, so the entry's other fields are read first. */
void flow_lock_renew(struct flow_lock *lock, const struct op *base)
{
    lock_begin(lock, base, renew_step);
    lock->flow.is_unsent = true;
    if (lock->note_size == 0)
        (void)renew_send(lock);
}

/* --- releasing */

static bool release_step(struct flow *flow, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    struct flow_lock *lock = (struct flow_lock *)flow;

    return lock_decode(lock, result, &queue) && lock_finish(lock, LOCK_OK);
}

void flow_lock_release(struct flow_lock *lock, const struct op *base)
{
    lock_begin(lock, base, release_step);
    flow_queue_remove(lock);
}

/* --- observing */

/* Renewals and waiters do not affect the hash, so an observer wakes only for a new leader. */
static uint64_t observe_etag(const struct lock_queue *queue)
{
    uint64_t etag = queue->holders + 1;

    for (uint32_t i = 0; i < queue->holders; i++) {
        uint64_t both[2] = {queue->entries[i].token, queue->entries[i].changed};

        etag = hash_xxh64(etag, both, sizeof both);
    }
    return etag;
}

static bool observe_step(struct flow *flow, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    struct flow_lock *lock = (struct flow_lock *)flow;
    bool has_etag = result->kind == OP_GET && result->status != STATUS_MISSING;
    bool was_strong = lock->is_strong, is_known = false;
    instant deadline = INSTANT_MS(lock->wait_ms);

    if (!lock_decode(lock, result, &queue))
        return false;
    lock->is_strong = true;
    if (queue.count == 0 && !was_strong) { /* the lock is free, or locks cannot exist here */
        flow_queue_probe(lock);
        return true;
    }
    lock->etag = observe_etag(&queue);
    for (uint32_t i = 0; i < lock->etag_count; i++)
        is_known |= lock->base.etags[i] == lock->etag;
    if (!is_known || deadline < instant_add(flow->elapsed, WAIT_MIN))
        return lock_finish(lock, is_known ? LOCK_UNCHANGED : LOCK_OK);
    return lock_wait(lock, has_etag ? &result->etag : NULL, deadline);
}

void flow_lock_observe(struct flow_lock *lock, const struct op *base)
{
    struct op read = flow_queue_read(base);

    lock->etag_count = base->condition & CONDITION_NONE_MATCH ? base->etag_count : 0;
    read.condition = read.etag_count = 0;
    lock_begin(lock, &read, observe_step);
}
