/* node_strong_apply.c: the change function of CASPaxos. The proposer applies the waiting requests
 * to the latest version, in order, and replies to each when a quorum has accepted the result.
 *
 * A change whose name is already in the row is not applied again. It gets its first reply,
 * whichever peers it came through. */
#include "node_strong_impl.h"
#include "rows.h"

/* A write with a causal context applies only if the value is still the one that the client read. */
static enum status apply_check_context(struct node *node, const struct op *op,
                                       const struct crdt_object *object)
{
    struct crdt_scope scope = {node->founding.hash_seed, op->ns, op->key};
    uint64_t stamp = crdt_object_stamp_max(object);

    if (op->kv.context.size == 0)
        return STATUS_OK;
    if (crdt_context_decode(op->kv.context, &scope, &node->context) != STATUS_OK)
        return STATUS_CONTEXT;
    return crdt_context_stamp_max(&node->context) == stamp ? STATUS_OK : STATUS_PRECONDITION;
}

static enum status apply_write(struct node *node, struct node_task *task,
                               struct crdt_object *object)
{
    if (!node_op_is_edit(&task->op))
        return node_coord_apply(node, task, object);
    if (task->op.kv.update == UPDATE_TABLE && !node_strong_table_admits(object, task->op.kv.body))
        return STATUS_TYPE;
    return task->op.kv.update == UPDATE_TABLE ? node_strong_table(node, task, object)
                                              : node_strong_edit(node, task, object);
}

/* Makes the change if disks and the quota have space for it. Otherwise the value is unchanged. */
static enum status apply_admitted(struct node *node, struct node_task *task,
                                  struct crdt_object *object)
{
    struct crdt_object *before = &node->object_a;
    enum status status;

    crdt_object_copy(before, object);
    task->old.size = object->value_count > 0 ? (uint32_t)crdt_object_size(object) : 0;
    status = apply_write(node, task, object);
    if (status != STATUS_OK)
        return status;
    status = node_strong_admits(node, task, before, object);
    if (status != STATUS_OK)
        crdt_object_copy(object, before);
    return status;
}

static enum status apply_change(struct node *node, struct node_task *task,
                                struct crdt_object *object)
{
    struct slice context = task->op.kv.context;
    enum status status = apply_check_context(node, &task->op, object);

    if (status != STATUS_OK)
        return status;
    if (!node_strong_file_admits(&task->op, object))
        return STATUS_TYPE;
    if (task->op.kind == OP_DELETE && !node_op_is_purge(&task->op) &&
        crdt_object_is_dead(object, node_wall_ms(node)))
        return node_condition_holds(&task->op, node_seen(node, &task->op, object))
                   ? STATUS_MISSING
                   : STATUS_PRECONDITION;
    task->op.kv.context = SLICE_NONE;
    status = apply_admitted(node, task, object);
    task->op.kv.context = context;
    return status;
}

bool node_strong_may_be_duplicated(const struct node_task *task)
{
    return task->coord.is_sent || task->op.kv.is_again || task->away.tries > task->away.declines;
}

/* Repeats the first reply to a change that was refused or had no effect. */
static void apply_replay_refusal(struct node_task *task, const struct crdt_once *known,
                                 uint64_t revision)
{
    struct crdt_once again = *known;

    again.revision = revision > 0 ? revision : 1;
    task->coord.verdict = (enum status)known->number;
    task->coord.is_created = false;
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, again.revision};
    if (!node_op_is_edit(&task->op) || task->coord.verdict != STATUS_OK)
        return;
    if (known->answers.size > 0)
        node_task_answer(task, known->answers, again.revision);
    else if (task->op.kv.update == UPDATE_TABLE)
        node_strong_table_replay(task, &again);
    else
        task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
}

/* Repeats the first reply to a change that was already applied. */
static void apply_replay(struct node_task *task, const struct crdt_once *known)
{
    struct crdt_object shown;
    uint8_t number[8], buffer[CRDT_UPDATE_ROOM];
    struct crdt_update update = {.type = CRDT_COUNTER, .arg = slice_of(number, sizeof(number))};

    if (node_op_is_edit(&task->op) && !node_strong_edit_replay(task, known)) {
        if (task->op.kv.update != UPDATE_TABLE) {
            task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
            return;
        }
        node_strong_table_replay(task, known);
    }
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, known->revision};
    task->coord.is_created = known->is_created;
    task->coord.verdict = STATUS_OK;
    crdt_object_clear(&shown);
    bytes_store_u64(number, (uint64_t)known->number);
    if (!known->has_number || !task->op.kv.returns_value ||
        crdt_object_update(&shown, NULL, &(struct dot){CRDT_SHOWN_ACTOR, known->revision}, &update,
                           buffer) != STATUS_OK)
        return;
    blob_drop(&task->object);
    task->object = node_object_blob(&shown);
}

/* If the name may have been evicted, the change gets a new one, unless another peer may have
 * received it. STALE leaves that to the entry peer, or to the idempotency claim. */
bool node_strong_is_new(struct node *node, struct node_task *task, uint64_t forgot)
{
    if (task->op.kv.once.stamp > forgot)
        return true;
    if (node_strong_may_be_duplicated(task)) {
        task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
        return false;
    }
    if (task->kind == TASK_CLIENT && task->idempotency.claim.stamp == 0) {
        node_order_name(node, task, forgot);
        return true;
    }
    task->coord.verdict = STATUS_STALE;
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, forgot};
    return false;
}

/* Attaches the current value to a task's result, or only its type after a type mismatch. */
static void apply_attach_value(struct node *node, struct node_task *task,
                               const struct crdt_object *object)
{
    struct crdt_object *head = &node->object_a;
    enum status verdict = task->coord.verdict;

    if (verdict != STATUS_PRECONDITION && verdict != STATUS_TYPE &&
        (!task->op.kv.returns_value || node_op_is_edit(&task->op)))
        return;
    crdt_object_copy(head, object);
    if (verdict == STATUS_TYPE)
        crdt_object_strip(head);
    blob_drop(&task->object);
    task->object = node_object_blob(head);
}

/* Returns whether a write with a later fencing token has already been applied. */
static bool apply_is_fenced(const struct op *op, const struct crdt_order *order)
{
    return op_is_token(&order->fence) && op->kv.fence.actor == order->fence.actor &&
           op->kv.fence.stamp < order->fence.stamp;
}

/* Stores the request's fencing token, and returns whether that has changed the row. */
static bool apply_store_token(const struct op *op, struct crdt_order *order)
{
    bool is_new = op_is_token(&op->kv.fence) && (op->kv.fence.actor != order->fence.actor ||
                                                 op->kv.fence.stamp != order->fence.stamp);

    if (is_new)
        order->fence = op->kv.fence;
    return is_new;
}

/* A change that was refused or had no effect may arrive again from a stalled peer, when its
 * condition has become true. So the row remembers the reply. Returns false if no duplicate can
 * exist. */
static bool apply_remember_refusal(struct node_task *task, struct crdt_order *order)
{
    struct crdt_once once = {.id = task->op.kv.once,
                             .has_number = true,
                             .number = (int64_t)task->coord.verdict,
                             .is_created = task->coord.is_created};

    /* A late abort cannot take effect either, and its retry needs the record as its answer. */
    if (!node_strong_may_be_duplicated(task) || node_op_is_step(&task->op, TXN_ABORT))
        return false;
    if (node_op_is_edit(&task->op) && task->coord.verdict == STATUS_OK)
        once.answers = node_strong_short_answers(task);
    crdt_order_note(order, &once);
    return true;
}

/* A read can run again at any time, so the row need not remember it. It must not, either: a long
 * answer is not kept, and a remembered answer would be returned with a later revision. */
static bool apply_only_reads(const struct node *node, const struct op *op)
{
    if (op_is_update(op, UPDATE_TXN))
        return node_op_is_step(op, TXN_READ) || node_op_is_step(op, TXN_WAIT);
    return op->kind == OP_UPDATE && op->kv.update == UPDATE_EDIT &&
           node->value_type->is_read_only(op->kv.body);
}

/* Applies one request. Returns whether the row must be written. */
static bool apply_one(struct node *node, struct node_task *task, struct crdt_object *object,
                      struct crdt_order *order, uint64_t version)
{
    bool is_read = apply_only_reads(node, &task->op);
    const struct crdt_once *known = is_read ? NULL : crdt_order_find(order, &task->op.kv.once);
    struct crdt_once once = {.revision = version};
    bool is_changed = false;
    bool was_expired = object->value_count > 0 && object->values[0].kind == CRDT_TOMBSTONE &&
                       object->values[0].expires > CRDT_PURGED;

    task->coord.adds_data = false;
    if (known) {
        if (known->revision == 0)
            apply_replay_refusal(task, known, order->revision);
        else
            apply_replay(task, known);
        return false;
    }
    if (!is_read &&
        !node_strong_is_new(node, task, crdt_order_forgot(order, task->op.kv.once.actor)))
        return false;
    task->coord.next = (struct dot){CRDT_SHOWN_ACTOR, version};
    blob_drop(&task->events.packed);
    task->coord.verdict = apply_is_fenced(&task->op, order)             ? STATUS_PRECONDITION
                          : node_strong_file_is_barred(node, &task->op) ? STATUS_HISTORY_BYTES
                          : task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_TXN
                              ? node_participant_apply(node, task, object, order)
                          : task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_RESTORE
                              ? node_strong_restore(node, task, object, order)
                              : apply_change(node, task, object);
    /* The answer of an earlier attempt has been overwritten, so a replay must not use it. */
    if (node_op_is_edit(&task->op) && task->coord.verdict != STATUS_OK)
        task->coord.dot = (struct dot){0};
    if (task->coord.verdict == STATUS_COLD)
        return false;
    apply_attach_value(node, task, object);
    if (task->coord.verdict == STATUS_NOT_MODIFIED) {
        task->coord.verdict = STATUS_OK;
        task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, order->revision};
    } else if (task->coord.verdict == STATUS_OK) {
        task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, version};
        is_changed = true;
    }
    node_notify_applied(node, task, is_changed, was_expired ? order->revision : 0);
    if (!is_changed) { /* deleting an absent key fences it too */
        bool is_fenced = task->op.kind == OP_DELETE && task->coord.verdict == STATUS_MISSING &&
                         apply_store_token(&task->op, order);

        return (!is_read && apply_remember_refusal(task, order)) || is_fenced;
    }
    if (node_op_is_edit(&task->op))
        once.answers = node_strong_short_answers(task);
    crdt_order_over(order, task->op.kv.once.actor, task->op.kv.over);
    once.id = task->op.kv.once;
    once.is_created = task->coord.is_created;
    once.has_number = task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_COUNTER &&
                      crdt_counter_value(object, &once.number) == STATUS_OK;
    crdt_order_note(order, &once);
    (void)apply_store_token(&task->op, order);
    if (!task->coord.is_quiet)
        order->revision = version;
    return true;
}

/* Renews the idempotency key of a transaction if it may only seem to have expired. */
static void apply_renew_retry(struct node *node, const struct op *op, struct crdt_object *object)
{
    if (node_clock_keeps_retries(node) &&
        row_is_retry(&(struct row){.ns = op->ns, .name = op->key}) &&
        !crdt_object_is_dead(object, 0) && crdt_object_is_dead(object, node_wall_ms(node)))
        object->values[0].expires = node_wall_ms(node) + ROW_RETRY_TTL_MS;
}

/* The first round that finds a value expired deletes it, so that no later read can see it. */
static bool apply_expiry(struct node *node, struct crdt_object *object, struct crdt_order *order,
                         uint64_t version)
{
    struct crdt_value gone = {.kind = CRDT_TOMBSTONE};

    if (object->value_count == 0 || object->values[0].kind == CRDT_TOMBSTONE ||
        !crdt_object_is_dead(object, node_wall_ms(node)))
        return false;
    order->revision = version;
    gone.expires = object->values[0].expires; /* so that watchers can report an expiry */
    return crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, version, &gone) == STATUS_OK;
}

/* Keeps the event of an expiry with the round. If a retry finds another revision, the expiry was
 * either not chosen or is reported by the write that replaced it, unless it was collected first.
 * A row is not collected within two seconds of a write. */
static void apply_note_expiry(struct node *node, struct node_task *round, uint64_t revision,
                              bool is_expired)
{
    if (round->events.revision != 0 && round->events.revision != revision) {
        if (node->now >= round->round.expiring_since + INSTANT_S(1) &&
            node_strong_collected(node, round) >= round->events.revision)
            node_notify_round(node, round, KEY_EVENT_LOST);
        round->events.revision = 0;
    }
    if (round->events.revision == 0)
        round->round.expiring_since = node->now;
    if (is_expired)
        node_notify_expiring(node, round, revision);
}

/* What was written before the namespace became strong becomes the key's first version. */
static bool apply_first(struct node *node, struct crdt_object *object, struct crdt_order *order,
                        uint64_t version)
{
    if (!crdt_order_is_before(object)) {
        crdt_order_open(object, order);
        return false;
    }
    crdt_order_adopt(object, order, version, effects_alloc(node->fx, CRDT_UPDATE_ROOM));
    return true;
}

void node_strong_unblock(struct node_task *round)
{
    while (!list_is_empty(&round->round.blocked)) {
        struct list *last = round->round.blocked.prev;

        list_remove(last);
        list_push_front(&round->round.waiting, last);
    }
}

void node_strong_unpark(struct node_task *round)
{
    list_move_all(&round->round.waiting, &round->round.parked);
}

/* Returns the next waiting task that nothing blocks. Blocked tasks are set aside. */
static struct node_task *apply_next(struct node *node, struct node_task *round,
                                    const struct crdt_order *order)
{
    if (order->lock.stamp == 0)
        node_strong_unblock(round);
    list_drain (struct node_task, task, &round->round.waiting, in_load) {
        if (!node_participant_blocks(node, task, &node->object_b, order) &&
            !node_strong_file_blocks(node, task, &node->object_b))
            return task;
        list_push_back(&round->round.blocked, &task->in_load);
    }
    return NULL;
}

/* Notes which transaction holds the lock, and since when. */
static void apply_note_lock(const struct node *node, struct node_task *round,
                            const struct dot *lock)
{
    if (round->round.lock_holder.stamp == lock->stamp &&
        round->round.lock_holder.actor == lock->actor)
        return;
    round->round.lock_holder = *lock;
    round->round.blocked_since = node->now;
}

/* Builds a copy of a chunked value that includes the contents of its chunks. Returns OK, COLD,
 * TOO_LARGE, or MISSING if the value has no chunks. */
static enum status apply_inline_chunks(struct node *node, struct node_task *round,
                                       const struct crdt_object *object, struct blob **inlined)
{
    struct crdt_object *shown = &node->object_a;
    struct value_call call = node_value_call(node, 0);
    enum status status;

    if (!node_value_has_chunks(node, object))
        return STATUS_MISSING;
    crdt_object_copy(shown, object);
    call.chunks = node_chunks_store(node, round);
    status = node->value_type->inline_chunks(&call, &shown->values[0].body, VALUE_INLINED_MAX);
    shown->values[0].body_size = (uint32_t)shown->values[0].body.size;
    if (status == STATUS_OK)
        *inlined = node_object_blob(shown);
    return status;
}

/* Sets the result of a read. */
static void apply_get(struct node *node, struct node_task *round, struct node_task *task,
                      const struct crdt_object *object, struct blob *shown)
{
    struct blob *inlined = NULL;

    task->coord.verdict = STATUS_OK;
    if (task->kind != TASK_RECORD && /* which needs the names of the chunks */
        apply_inline_chunks(node, round, object, &inlined) == STATUS_COLD)
        task->coord.verdict = STATUS_COLD;
    blob_drop(&task->object);
    task->object = inlined ? inlined : shown ? blob_take(shown) : node_object_blob(object);
}

/* Encodes the next version into round->object. */
static void apply_encode(struct node *node, struct node_task *round, struct crdt_order *order)
{
    struct crdt_object *object = &node->object_b, *before = &node->object_a;
    struct blob *old = round->object;
    SCRATCH uint8_t meta[META_SIZE_MAX];

    if (order->revision == 0)
        order->revision = 1; /* as a promise gives to an absent key, but a log makes none */
    crdt_order_close(object, order, ++round->round.version, meta);
    round->object = node_object_blob(object);
    if (crdt_object_decode(blob_slice(round->object), object) != STATUS_OK)
        ensure_unreachable(); /* decoded again, to point into the new blob */
    if (crdt_object_decode(blob_slice(old), before) != STATUS_OK)
        crdt_object_clear(before);
    node_chunks_compare(node, round, before, object);
    blob_drop(&old);
}

/* Replaces the tail of a log, which may be larger than a client's value. */
static bool apply_tail(struct node *node, struct node_task *round, struct node_task *task,
                       struct crdt_order *order)
{
    struct crdt_object *object = &node->object_b;
    struct slice tail = node_log_propose(
        node, round, task, object->value_count > 0 ? object->values[0].body : SLICE_NONE);

    if (tail.size == 0)
        return false;
    order->revision = ++round->round.version;
    object->values[0] =
        (struct crdt_value){.kind = CRDT_VALUE, .body = tail, .body_size = (uint32_t)tail.size};
    object->value_count = 1;
    return true;
}

/* Applies one task of the batch. Returns whether the row must be written. `shown` is the encoded
 * row, as long as nothing has changed it. */
static bool apply_task(struct node *node, struct node_task *round, struct node_task *task,
                       struct crdt_order *order, struct blob **shown)
{
    struct crdt_object *object = &node->object_b;
    struct slice body = task->op.kv.body;
    uint64_t revision = order->revision;
    bool is_written;

    if (!node_task_runs(task))
        return true; /* a repair rewrites the row */
    if (op_is_update(&task->op, UPDATE_LOG))
        return apply_tail(node, round, task, order);
    if (node_queue_holds(node, round, task, object))
        return false;
    if (node_participant_waits(node, task, object)) {
        list_remove(&task->in_load);
        list_push_back(&round->round.parked, &task->in_load);
        return false;
    }
    if (task->op.kv.closes != 0) {
        task->coord.verdict = round->dated != 0 || task->op.kv.closes == HISTORY_ANY_TIME
                                  ? STATUS_OK
                                  : STATUS_NO_HISTORY;
        node_strong_close_key(node, task, order);
        return true;
    }
    if (task->op.kind == OP_GET) {
        apply_get(node, round, task, object, *shown);
        return task->kind == TASK_RECORD; /* node_chunks_check relies on a write */
    }
    task->op.kv.body = node_queue_screen(node, round, task, object);
    is_written = apply_one(node, task, object, order, round->round.version + 1);
    task->op.kv.body = body;
    node_queue_applied(node, round, object, order->revision != revision);
    if (!is_written) /* an earlier attempt may have reached only a majority */
        return node_strong_succeeds_at_all(task);
    round->round.version++;
    *shown = NULL;
    node_strong_unpark(round);
    return true;
}

/* Moves waiting tasks into the batch. Returns whether the row must be written. */
static bool apply_batch(struct node *node, struct node_task *round, struct strong_base *base,
                        struct crdt_order *order, struct blob *shown)
{
    struct node_task *task;
    unsigned count = 0;
    bool is_new = false;

    while (count++ < CRDT_ONCE_MAX && (task = apply_next(node, round, order))) {
        uint64_t revision = order->revision;
        bool waits = node_strong_ends_batch(node, round, base, task);

        list_push_back(&round->round.batch, &task->in_load);
        is_new |= !waits && apply_task(node, round, task, order, &shown);
        if (order->revision != revision && order->revision > 1) {
            base->is_changed = true;
            base->by = task;
        }
        if (waits || (node_task_runs(task) && task->coord.verdict == STATUS_COLD)) {
            list_remove(&task->in_load); /* until the next round, or its chunks have been fetched */
            list_push_front(&round->round.waiting, &task->in_load);
            break;
        }
    }
    return is_new;
}

bool node_strong_apply(struct node *node, struct node_task *round)
{
    struct crdt_object *object = &node->object_b;
    struct crdt_order order;
    /* After a prepare, the version may already be outdated for tasks that arrived later. Only a
     * successful accept proves that it was the latest. */
    bool is_new = round->round.phase != ROUND_LOAD;
    struct blob *shown = round->object;
    struct strong_base base = {0};

    round->dated = node_history_is_on(node, round->op.ns) ? DATED_NOTHING : 0;
    round->op.writer = 0;
    if (crdt_object_decode(blob_slice(shown), object) != STATUS_OK)
        crdt_object_clear(object);
    if (!crdt_order_is_closed(object))
        shown = NULL; /* the row predates its strong namespace */
    base.is_chosen = round->dated == 0 || !is_new || round->round.is_settled;
    if (apply_first(node, object, &order, round->round.version + 1)) {
        round->round.version++;
        is_new = true;
        base.is_chosen = round->dated == 0;
    }
    if (order.version <= 1 && node_strong_collected(node, round) > order.forgotten)
        order.forgotten = node_strong_collected(node, round); /* some acceptors may have no row */
    base.revision = order.revision;
    apply_renew_retry(node, &round->op, object);
    base.is_changed = base.is_chosen && order.lock.stamp == 0 &&
                      apply_expiry(node, object, &order, round->round.version + 1);
    apply_note_expiry(node, round, order.revision, base.is_changed);
    if (base.is_changed) {
        round->round.version++;
        is_new = true;
        shown = NULL;
    }
    is_new |= apply_batch(node, round, &base, &order, shown);
    apply_note_lock(node, round, &order.lock);
    if (base.is_changed && !node_op_is_of_log(&round->op))
        node_strong_date(node, round, &base, &order);
    if (!base.is_changed && node_op_is_of_log(&round->op))
        round->dated = DATED_NOTHING; /* a repair proposes no new entry */
    if (!is_new)
        return false;
    apply_encode(node, round, &order);
    return true;
}

/* --- replies */

static void reply_to_write(struct node *node, struct node_task *task, struct node_outcome *outcome)
{
    struct crdt_object *object = &node->object_c;
    struct crdt_scope scope = {node->founding.hash_seed, task->op.ns, task->op.key};
    struct writer out = effects_writer(node->fx, CONTEXT_SIZE_MAX);
    uint64_t revision = task->coord.dot.stamp;

    outcome->is_created = task->coord.is_created;
    outcome->is_unchanged = task->coord.is_unchanged;
    outcome->expires = task->coord.expires;
    outcome->revision = revision;
    outcome->object = blob_slice(task->object);
    if (task->op.is_brief)
        return;
    outcome->etag = crdt_etag(CRDT_SHOWN_ACTOR, revision);
    crdt_object_clear(object);
    crdt_context_of_write(object, CRDT_SHOWN_ACTOR, revision, &node->context);
    if (crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
        outcome->context = writer_done(&out);
}

void node_strong_reply_to(struct node *node, struct node_task *task,
                          const struct node_outcome *common)
{
    struct node_outcome outcome = *common;

    task->coord.is_decided = task->coord.verdict != STATUS_STALE;
    outcome.status = task->coord.verdict;
    outcome.is_created = outcome.status == STATUS_MISSING; /* a delete that deleted nothing */
    if (task->op.kind == OP_GET)
        outcome.object = blob_slice(task->object);
    else if (outcome.status == STATUS_OK)
        reply_to_write(node, task, &outcome);
    else if (outcome.status == STATUS_MISSING)
        outcome.status = STATUS_OK; /* it is gone already */
    else if (outcome.status == STATUS_UNKNOWN_OUTCOME)
        outcome = (struct node_outcome){
            .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN, .is_final = true};
    else
        outcome.outcome = OUTCOME_NOT_STORED;
    if (outcome.status == STATUS_NO_SPACE)
        node_strong_name_full(node, task, &outcome);
    if (outcome.status == STATUS_STALE)
        outcome.revision = task->coord.dot.stamp;
    if (outcome.status == STATUS_PRECONDITION || outcome.status == STATUS_TYPE)
        outcome.object = blob_slice(task->object);
    node_finish(node, task, &outcome);
}

void node_strong_reply(struct node *node, struct node_task *round,
                       const struct node_outcome *outcome, const struct quorum_output *done)
{
    struct list batch;

    node_notify_round(node, round, KEY_EVENT_EXPIRED);
    list_take_all(&batch, &round->round.batch);
    list_drain (struct node_task, task, &batch, in_load) {
        if (task->op.kv.closes != 0) {
            blob_drop(&task->object);
            task->object = blob_take(round->object);
        }
        if (!node_task_runs(task))
            node_replica_stored(node, task, STATUS_OK);
        else if (!done || !node_strong_awaits_all(node, task, done))
            node_strong_reply_to(node, task, outcome);
    }
}
