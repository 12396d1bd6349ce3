/* node_strong_apply.c: what a round does to the value of its key (node_strong.c): the changes that
 * wait, one after the other, and what each of them is told. An operation that is in the value
 * already is not done again: it gets its first answer, through whichever peers it came. */
#include "node_strong_impl.h"
#include "redis.h"

struct blob *node_strong_blob(const struct crdt_object *object)
{
    struct blob *bytes = blob_new(crdt_object_size(object));
    struct writer out = writer_over(bytes ? bytes->data : NULL, bytes ? bytes->size : 0);

    if (bytes && crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    return bytes;
}

/* A client that names what it has seen changes only that. */
static enum status apply_seen(struct node *node, const struct op *op,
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
    enum status status = apply_seen(node, &task->op, object);

    if (status != STATUS_OK)
        return status;
    if (task->op.kind == OP_DELETE && crdt_object_is_dead(object, node_wall_ms(node)))
        return node_condition_holds(&task->op, node_seen(node, &task->op, object))
                   ? STATUS_MISSING
                   : STATUS_PRECONDITION;
    task->op.kv.context = SLICE_NONE;
    status = apply_admitted(node, task, object);
    task->op.kv.context = context;
    return status;
}

/* Tells whether somebody else may still make the change, or a version of ours that has it. */
static bool apply_may_come_late(const struct node_task *task)
{
    return task->coord.is_sent || task->op.kv.is_again || task->away.tries > task->away.declines;
}

/* The first answer to a change that was refused, or had nothing to do. */
static void apply_refused(struct node_task *task, const struct crdt_once *known, uint64_t revision)
{
    struct crdt_once again = *known;

    again.revision = revision > 0 ? revision : 1;
    task->coord.verdict = (enum status)known->number;
    task->coord.is_created = false;
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, again.revision};
    if (!node_op_is_edit(&task->op) || task->coord.verdict != STATUS_OK)
        return;
    if (known->answers.size > 0)
        node_strong_answer(task, known->answers, again.revision);
    else if (task->op.kv.update == UPDATE_TABLE)
        node_strong_table_again(task, &again);
    else
        task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
}

/* The first answer to a change that was made before. */
static void apply_known(struct node_task *task, const struct crdt_once *known)
{
    struct crdt_object shown;
    uint8_t number[8], room[CRDT_UPDATE_ROOM];
    struct crdt_update update = {.type = CRDT_COUNTER, .arg = slice_of(number, sizeof(number))};

    if (node_op_is_edit(&task->op) && !node_strong_edited(task, known)) {
        if (task->op.kv.update != UPDATE_TABLE) {
            task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
            return;
        }
        node_strong_table_again(task, known);
    }
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, known->revision};
    task->coord.is_created = known->is_created;
    task->coord.verdict = STATUS_OK;
    crdt_object_clear(&shown);
    bytes_store_u64(number, (uint64_t)known->number);
    if (!known->has_number || !task->op.kv.returns_value ||
        crdt_object_update(&shown, NULL, &(struct dot){CRDT_SHOWN_ACTOR, known->revision}, &update,
                           room) != STATUS_OK)
        return;
    blob_drop(&task->object);
    task->object = node_strong_blob(&shown);
}

/* Tells whether nobody can have made a change that is not listed. One that may have been forgotten
 * gets another name, if nobody else has heard of this one. */
static bool apply_is_new(struct node *node, struct node_task *task, const struct crdt_order *order)
{
    uint64_t forgot = crdt_order_forgot(order, task->op.kv.once.actor);

    if (task->op.kv.once.stamp > forgot)
        return true;
    if (apply_may_come_late(task)) {
        task->coord.verdict = STATUS_UNKNOWN_OUTCOME;
        return false;
    }
    if (task->kind == TASK_CLIENT) {
        node_order_name(node, task, forgot);
        return true;
    }
    task->coord.verdict = STATUS_STALE;
    task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, forgot};
    return false;
}

/* What a task is told beside its verdict: the value as it is, or only which type is in the way. */
static void apply_show(struct node *node, struct node_task *task, const struct crdt_object *object)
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
    task->object = node_strong_blob(head);
}

/* Tells whether somebody who held the lock later has written already. */
static bool apply_is_fenced(const struct op *op, const struct crdt_order *order)
{
    return op->kv.fence.actor == order->fence.actor && op->kv.fence.stamp < order->fence.stamp;
}

/* A change that is refused, or has nothing to do, may come once more, from an owner that stood
 * still when it was asked; by then its condition may hold. So the row remembers what its client is
 * told. False: nobody else has it. */
static bool apply_bury(struct node_task *task, struct crdt_order *order)
{
    struct crdt_once once = {.id = task->op.kv.once,
                             .has_number = true,
                             .number = (int64_t)task->coord.verdict,
                             .is_created = task->coord.is_created};

    if (!apply_may_come_late(task))
        return false;
    if (node_op_is_edit(&task->op) && task->coord.verdict == STATUS_OK)
        once.answers = node_strong_answers(task);
    crdt_order_note(order, &once);
    return true;
}

/* A read can run again at any time, so the row need not remember it. It must not, either: a long
 * answer is not kept, and every repeat would then have an unknown outcome. */
static bool apply_only_reads(const struct op *op)
{
    struct txn_ask ask;

    if (op->kind == OP_UPDATE && op->kv.update == UPDATE_TXN)
        return txn_ask_take(op->kv.body, &ask) && (ask.step == TXN_LOOK || ask.step == TXN_WAIT);
    return op->kind == OP_UPDATE && op->kv.update == UPDATE_EDIT &&
           redis_steps_only_read(op->kv.body);
}

/* One operation. Returns whether the row is to be written. */
static bool apply_one(struct node *node, struct node_task *task, struct crdt_object *object,
                      struct crdt_order *order, uint64_t version)
{
    bool is_read = apply_only_reads(&task->op);
    const struct crdt_once *known = is_read ? NULL : crdt_order_find(order, &task->op.kv.once);
    struct crdt_once once = {.revision = version};
    bool is_changed = false;

    task->coord.adds_data = false;
    if (known) {
        if (known->revision == 0)
            apply_refused(task, known, order->revision);
        else
            apply_known(task, known);
        return false;
    }
    if (!is_read && !apply_is_new(node, task, order))
        return false;
    task->coord.next = (struct dot){CRDT_SHOWN_ACTOR, version};
    task->coord.verdict = apply_is_fenced(&task->op, order) ? STATUS_PRECONDITION
                          : task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_TXN
                              ? node_txn_key(node, task, object, order)
                          : task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_RESTORE
                              ? node_strong_saved(node, task, object, order)
                              : apply_change(node, task, object);
    if (task->coord.verdict == STATUS_COLD)
        return false;
    apply_show(node, task, object);
    if (task->coord.verdict == STATUS_NOT_MODIFIED) {
        task->coord.verdict = STATUS_OK;
        task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, order->revision};
    } else if (task->coord.verdict == STATUS_OK) {
        task->coord.dot = (struct dot){CRDT_ORDER_ACTOR, version};
        is_changed = true;
    }
    if (!is_changed)
        return !is_read && apply_bury(task, order);
    if (node_op_is_edit(&task->op))
        once.answers = node_strong_answers(task);
    crdt_order_over(order, task->op.kv.once.actor, task->op.kv.over);
    once.id = task->op.kv.once;
    once.is_created = task->coord.is_created;
    once.has_number = task->op.kind == OP_UPDATE && task->op.kv.update == UPDATE_COUNTER &&
                      crdt_counter_value(object, &once.number) == STATUS_OK;
    crdt_order_note(order, &once);
    if (task->op.kv.fence.stamp != 0)
        order->fence = task->op.kv.fence;
    if (!task->coord.is_quiet)
        order->revision = version;
    return true;
}

/* A value whose time is up is deleted by whoever notices, so that nobody sees it again. */
static bool apply_expiry(struct node *node, struct crdt_object *object, struct crdt_order *order,
                         uint64_t version)
{
    struct crdt_value gone = {.kind = CRDT_TOMBSTONE};

    if (object->value_count == 0 || object->values[0].kind == CRDT_TOMBSTONE ||
        !crdt_object_is_dead(object, node_wall_ms(node)))
        return false;
    order->revision = version;
    gone.expires = object->values[0].expires; /* watchers are told why */
    return crdt_object_write(object, NULL, CRDT_SHOWN_ACTOR, version, &gone) == STATUS_OK;
}

/* A key keeps what was written before it had an order, perhaps while the namespace was being made
 * strong: that is its first version. */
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

void node_strong_release(struct node_task *round)
{
    while (!list_is_empty(&round->round.barred)) {
        struct list *last = round->round.barred.prev;

        list_remove(last);
        list_push_front(&round->round.waiting, last);
    }
}

void node_strong_unpark(struct node_task *round, bool is_all)
{
    bool is_taken = false;

    list_for_each_safe (&round->round.parked, link) {
        bool takes = list_entry(link, struct node_task, in_load)->coord.takes;

        if (takes && is_taken && !is_all)
            continue;
        is_taken |= takes;
        list_remove(link);
        list_push_back(&round->round.waiting, link);
    }
}

/* The next task that no transaction holds up. The others wait until the key is let go. */
static struct node_task *apply_next(struct node *node, struct node_task *round,
                                    const struct crdt_order *order)
{
    struct list *link;

    if (order->lock.stamp == 0)
        node_strong_release(round);
    while ((link = list_pop_front(&round->round.waiting))) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        if (!node_txn_holds_up(node, task, &node->object_b, order))
            return task;
        list_push_back(&round->round.barred, link);
    }
    return NULL;
}

/* Notes who has the key, and since when. */
static void apply_bar(const struct node *node, struct node_task *round, const struct dot *lock)
{
    if (round->round.bar.stamp == lock->stamp && round->round.bar.actor == lock->actor)
        return;
    round->round.bar = *lock;
    round->round.barred_since = node->now;
}

/* The value with all that lies in pages, for who wants to read it. MISSING: nothing does; COLD;
 * TOO_LARGE. */
static enum status apply_whole(struct node *node, struct node_task *round,
                               const struct crdt_object *object, struct blob **whole)
{
    struct crdt_object *shown = &node->object_a;
    struct redis_edit edit = {.room = node_strong_room, .context = node->fx};
    enum status status;

    if (object->value_count != 1 || object->values[0].kind != CRDT_REDIS ||
        !redis_is_paged(object->values[0].body))
        return STATUS_MISSING;
    crdt_object_copy(shown, object);
    edit.pages = node_pages_begin(node, round);
    status = redis_whole(&edit, &shown->values[0].body, REDIS_SHOWN_MAX);
    shown->values[0].body_size = (uint32_t)shown->values[0].body.size;
    if (status == STATUS_OK)
        *whole = node_strong_blob(shown);
    return status;
}

/* Gives a task what it reads. */
static void apply_get(struct node *node, struct node_task *round, struct node_task *task,
                      const struct crdt_object *object, struct blob *shown)
{
    struct blob *whole = NULL;

    task->coord.verdict = STATUS_OK;
    if (task->kind != TASK_RECORD && /* which looks for the names of pages */
        apply_whole(node, round, object, &whole) == STATUS_COLD)
        task->coord.verdict = STATUS_COLD;
    blob_drop(&task->object);
    task->object = whole ? whole : shown ? blob_take(shown) : node_strong_blob(object);
}

/* Keeps the next version with the round. */
static void apply_close(struct node *node, struct node_task *round, struct crdt_order *order)
{
    struct crdt_object *object = &node->object_b, *before = &node->object_a;
    struct blob *old = round->object;
    SCRATCH uint8_t meta[META_SIZE_MAX];

    crdt_order_close(object, order, ++round->round.version, meta);
    round->object = node_strong_blob(object);
    ensure(round->object);
    if (crdt_object_decode(blob_slice(round->object), object) != STATUS_OK)
        ensure_unreachable(); /* it points into what is kept now */
    if (crdt_object_decode(blob_slice(old), before) != STATUS_OK)
        crdt_object_clear(before);
    node_pages_compare(node, round, before, object);
    blob_drop(&old);
}

/* Makes the next version in node->object_b and round->object, and takes the tasks whose changes are
 * in it. False: there is none to write. */
bool node_strong_apply(struct node *node, struct node_task *round)
{
    struct crdt_object *object = &node->object_b;
    struct crdt_order order;
    /* What owners showed with their promise may be old by now for tasks that came since: only a
     * version that they take proves that it was the last. */
    bool is_new = round->round.phase != ROUND_LOOK;
    unsigned count = 0;
    struct blob *shown = round->object;
    struct node_task *task;

    if (crdt_object_decode(blob_slice(shown), object) != STATUS_OK)
        crdt_object_clear(object);
    if (!crdt_order_is_closed(object))
        shown = NULL; /* in it is what was written before these keys had an order */
    if (apply_first(node, object, &order, round->round.version + 1)) {
        round->round.version++;
        is_new = true;
    }
    if (order.version <= 1 && node_strong_collected(node, round) > order.forgotten)
        order.forgotten = node_strong_collected(node, round); /* or some owners have no row */
    if (order.lock.stamp == 0 && apply_expiry(node, object, &order, round->round.version + 1)) {
        round->round.version++;
        is_new = true;
        shown = NULL;
    }
    while (count++ < CRDT_ONCE_MAX && (task = apply_next(node, round, &order))) {
        list_push_back(&round->round.working, &task->in_load);
        if (!node_task_runs(task)) {
            is_new = true; /* a copy that differs is written over */
        } else if (node_txn_waits(node, task, object)) {
            list_remove(&task->in_load);
            list_push_back(&round->round.parked, &task->in_load);
        } else if (task->op.kind == OP_GET) {
            apply_get(node, round, task, object, shown);
            is_new |= task->kind == TASK_RECORD; /* node_pages_check relies on a write */
        } else if (apply_one(node, task, object, &order, round->round.version + 1)) {
            round->round.version++;
            is_new = true;
            shown = NULL;
            node_strong_unpark(round, false);
        }
        if (node_task_runs(task) && task->coord.verdict == STATUS_COLD) {
            list_remove(&task->in_load); /* when its pages are here */
            list_push_front(&round->round.waiting, &task->in_load);
            break;
        }
    }
    apply_bar(node, round, &order.lock);
    if (!is_new)
        return false;
    apply_close(node, round, &order);
    return true;
}

/* --- what they are told */

static void tell_write(struct node *node, struct node_task *task, struct node_outcome *outcome)
{
    struct crdt_object *object = &node->object_c;
    struct crdt_scope scope = {node->founding.hash_seed, task->op.ns, task->op.key};
    struct writer out = effects_writer(node->fx, CONTEXT_SIZE_MAX);
    uint64_t revision = task->coord.dot.stamp;

    outcome->is_created = task->coord.is_created;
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

static void tell_one(struct node *node, struct node_task *task, const struct node_outcome *common)
{
    struct node_outcome outcome = *common;

    outcome.status = task->coord.verdict;
    outcome.is_created = outcome.status == STATUS_MISSING; /* a delete that deleted nothing */
    if (task->op.kind == OP_GET)
        outcome.object = blob_slice(task->object);
    else if (outcome.status == STATUS_OK)
        tell_write(node, task, &outcome);
    else if (outcome.status == STATUS_MISSING)
        outcome.status = STATUS_OK; /* it is gone already */
    else if (outcome.status == STATUS_UNKNOWN_OUTCOME)
        outcome = (struct node_outcome){.status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN};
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

/* A quorum holds what the tasks of the round have seen or made. */
void node_strong_tell(struct node *node, struct node_task *round, const struct quorum_output *done)
{
    struct node_outcome outcome = {0};
    struct list told, *link;

    node_quorum_outcome(node, done, &outcome);
    list_take_all(&told, &round->round.working);
    while ((link = list_pop_front(&told))) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        if (node_task_runs(task))
            tell_one(node, task, &outcome);
        else
            node_replica_stored(node, task, STATUS_OK);
    }
}
