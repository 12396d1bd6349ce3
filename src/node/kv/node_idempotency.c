/* node_idempotency.c: a write with an Idempotency-Key takes effect once, through whichever peers it
 * is retried (docs/internals/requests.md#idempotency). Its record is a row beside the key, `key 0 0
 * 'I' op16`, an object like any other in the same partition. Coordinators agree in it without an
 * election:
 *
 *     LOOK (quorum read) --done, same body--> the first result again;  other body: CONFLICT
 *       |  nothing               '--somebody claims--> wait, LOOK again ... until the deadline
 *     CLAIM (quorum write, beside any other claim)
 *       |
 *     LOOK --only our claim--> the write itself --W acknowledgements--> RECORD replaces the claim
 *       '--others as well--> the younger claim is withdrawn, the older one looks again
 *
 * Whoever executes has looked after its claim was at a quorum and saw no other. Of two coordinators
 * one claimed first; the other's look then met that claim. So two never execute. A claim ends by
 * being withdrawn for ever or by the record of its result, and by nothing else while its
 * coordinator may still act: a retry meanwhile is told 503, outcome unknown, rather than counted
 * twice. The claim of a failed or restarted coordinator is replaced by a note of its attempt
 * (node_attempt.c), unless the write increments a counter.
 *
 * A write to a strong key has a name, and Paxos applies each name once. The claim holds the name.
 * If its coordinator seems gone, a retry inherits the name: it replaces the claim with its own, and
 * looks again. So every coordinator that executes has a claim at a quorum and has seen no other
 * name. Timeouts and the failure detector therefore affect only progress.
 *
 * Every row here expires after ten minutes. */
#include "node_request_impl.h"
#include "gc/node_gc.h"
#include "rows.h"

#define IDEMPOTENCY_WAIT_MIN INSTANT_MS(20)
#define IDEMPOTENCY_RELEASE_US INSTANT_S(2) /* for the write that releases a claim */
#define IDEMPOTENCY_STALL_MS 2000u /* past the request timeout; a retry may then take over */

/* The reply to a retry whose original result cannot be determined. */
static const struct node_outcome IDEMPOTENCY_UNKNOWN = {
    .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN, .is_final = true};

/* What a look shows. */
struct idempotency_view {
    bool has_done, has_own, has_other, has_mismatch, is_own_first;
    struct node_record done, other;
    struct slice value; /* the object that `done` returned, if it was recorded */
    struct dot other_dot;
    bool has_several_names; /* among the other claims; the write may have run under any of them */
};

/* --- operations on the record: tasks of their own that report back */

/* Returns whether a write that may have been stored can run again. With a condition but no
 * ballot, it would fail because of its own value, and report that nothing was stored. */
static bool idempotency_is_repeatable(const struct node_task *task)
{
    return node_update_is_repeatable(&task->op) &&
           (task->op.condition == 0 || node_ballot_is_needed(&task->op));
}

/* Returns whether the reply to a write contains the new value of a CRDT. */
static bool idempotency_returns_value(const struct op *op)
{
    return op->kind == OP_UPDATE && op->kv.returns_value && op->kv.update != UPDATE_TABLE &&
           op->kv.update != UPDATE_EDIT;
}

/* `op` on the record row; `replaces` is the one dot it discards, stamp 0: none. `parent` hears of
 * the end, 0: nobody does. The task may be over when this returns. */
static void idempotency_ask(struct node *node, struct node_task *task, struct op *op,
                            struct dot replaces, enum node_idempotency phase)
{
    uint8_t name[NODE_RECORD_NAME_MAX], token[CONTEXT_SIZE_MAX];
    struct writer out = writer_over(token, sizeof(token));
    struct crdt_scope scope = {node->founding.hash_seed, task->op.ns,
                               task->kind == TASK_RECORD ? task->op.key
                                                         : node_record_row(&task->op, name)};
    struct node_task *child;

    op->ns = task->op.ns;
    if (op->key.size == 0)
        op->key = scope.key;
    op->consistency = CONSISTENCY_QUORUM;
    op->sloppy = SLOPPY_NO; /* two claims have to meet */
    node->context.vector_count = 0;
    node->context.dot_count = replaces.stamp ? 1 : 0;
    node->context.dots[0] = replaces;
    if (op->kind != OP_GET && crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
        op->kv.context =
            writer_done(&out); /* an empty one discards nothing: claims stand together */
    if (phase != IDEMPOTENCY_NONE) {
        task->idempotency.phase = phase;
        node_task_go(task, STEP_IDEMPOTENCY);
    }
    /* Without a context, a write would discard the claims of others. */
    child = op->kind == OP_GET || op->kv.context.size ? node_task_for(node, TASK_RECORD, op) : NULL;
    if (!child) {
        if (phase != IDEMPOTENCY_NONE)
            node_task_fail(node, task, STATUS_OVERLOAD);
        return;
    }
    node_task_child(child, node_idempotency_heard, phase == IDEMPOTENCY_NONE ? 0 : task->id, phase);
    child->hash_prefix = task->hash_prefix;
    /* On a full disk, deletes must still work, and a claim must get its result. */
    child->may_use_reserve =
        phase != IDEMPOTENCY_CLAIM || task->idempotency.is_inherited || node_op_removes(&task->op);
    /* A claim is often released because the deadline has passed. */
    child->deadline =
        phase == IDEMPOTENCY_NONE ? node->now + IDEMPOTENCY_RELEASE_US : task->deadline;
    heap_set(&node->timers, &child->timer.in_timers, child->deadline + INSTANT_MS(50));
    node_task_begin(node, child);
}

static void idempotency_look(struct node *node, struct node_task *task)
{
    struct op op = {.kind = OP_GET, .kv.has_siblings = true};

    idempotency_ask(node, task, &op, (struct dot){0}, IDEMPOTENCY_LOOK);
}

static void idempotency_put(struct node *node, struct node_task *task,
                            const struct node_record *value, enum node_idempotency phase)
{
    struct writer out = writer_local(NODE_RECORD_SIZE_MAX);
    struct op op = {.kind = OP_PUT, .kv.ttl_ms = ROW_RETRY_TTL_MS};
    struct slice returned = SLICE_NONE;

    if (value->is_done && idempotency_returns_value(&task->op))
        returned = node_record_kept(node, task)->object;
    node_record_write(&out, value);
    ensure(!out.is_full);
    op.kv.body = writer_done(&out);
    op.kv.meta = node_record_meta(node, task, returned);
    idempotency_ask(node, task, &op, task->idempotency.claim, phase);
}

static void idempotency_withdraw(struct node *node, struct node_task *task, struct dot claim)
{
    struct op op = {.kind = OP_DELETE};

    idempotency_ask(node, task, &op, claim, IDEMPOTENCY_NONE);
}

/* Ends the claim of a repeatable write that may have been stored under the attempt's dot. */
static void idempotency_leave(struct node *node, struct node_task *task, struct dot claim,
                              const struct node_attempt *attempt)
{
    struct op op = {.kind = OP_PUT, .kv.ttl_ms = ROW_RETRY_TTL_MS};

    if (attempt->dot.stamp == 0) {
        idempotency_withdraw(node, task, claim);
        return;
    }
    op.kv.body = node_attempt_encode(node, task, attempt);
    idempotency_ask(node, task, &op, claim, IDEMPOTENCY_NONE);
}

/* --- what a look decides */

static bool dot_is_equal(struct dot a, struct dot b)
{
    return a.actor == b.actor && a.stamp == b.stamp;
}

static bool dot_is_before(struct dot a, struct dot b)
{
    return a.stamp != b.stamp ? a.stamp < b.stamp : a.actor < b.actor;
}

static void idempotency_view_add(struct idempotency_view *view, struct node_task *task,
                                 const struct crdt_value *stored, const struct hash16 *body)
{
    struct dot dot = {stored->actor, stored->stamp};
    struct node_record value;

    if (!node_record_read(stored->body, &value)) {
        view->has_mismatch |= !node_attempt_note(task, stored->body, body);
        return;
    }
    if (dot_is_equal(dot, task->idempotency.claim)) {
        view->has_own = true;
        return;
    }
    view->has_mismatch |=
        memcmp(&value.body, body, sizeof(*body)) != 0 && !node_record_is_restored(task, stored);
    if (value.is_done) {
        view->has_done = true;
        view->done = value;
        view->value = node_record_value(stored->meta);
        return;
    }
    if (task->idempotency.is_inherited && dot_is_equal(value.dot, task->op.kv.once))
        return; /* coordinators with the same name need not exclude each other */
    view->has_several_names |= view->has_other && !dot_is_equal(view->other.dot, value.dot);
    view->has_other = true;
    view->other = value;
    view->other_dot = dot;
    view->is_own_first &= dot_is_before(task->idempotency.claim, dot);
}

/* Tells whether the peer that claims has restarted since, so that it acts on the claim no more. */
static bool idempotency_is_over(struct node *node, const struct node_record *claim)
{
    const struct swim_view *view = swim_find(node->swim, claim->peer);

    if (claim->peer == node->self)
        return claim->boot < node->boot_counter;
    return view && view->record && claim->boot < view->record->boot_counter;
}

/* Returns whether a retry of an eventual write may end another claim. A conditional write need not
 * wait for a restart, because its ballot stops the other attempt. */
static bool idempotency_is_abandoned(struct node *node, const struct node_task *task,
                                     const struct node_record *claim)
{
    return idempotency_is_over(node, claim) ||
           (node_ballot_is_needed(&task->op) && claim->peer != node->self &&
            !node_peer_is_reachable(node, claim->peer));
}

/* Tells whether somebody else may go on with a change under the name that its claim tells. */
static bool idempotency_is_left(struct node *node, const struct node_record *claim)
{
    return claim->dot.stamp > 0 && (claim->boot == 0 || idempotency_is_over(node, claim) ||
                                    !node_peer_is_up(node, claim->peer));
}

/* Returns whether a claim on a strong key is so old that its coordinator must have timed
 * out, and failed to release it. If not, the write's name still prevents a second effect. */
static bool idempotency_is_stale(const struct node *node, const struct node_task *task,
                                 const struct idempotency_view *view)
{
    return view->other.dot.stamp > 0 && task->retry.waits > 0 &&
           crdt_stamp_ms(view->other_dot.stamp) + node->config.request_timeout_ms +
                   IDEMPOTENCY_STALL_MS <
               node_wall_ms(node);
}

static void idempotency_wait(struct node *node, struct node_task *task)
{
    node_trace(node, TRACE_ONCE_WAITS, task->hash_prefix, task->retry.waits, 0);
    if (task->retry.waits < 4)
        task->retry.waits++;
    node_ballot_leave(node, task);
    node_task_pause_for(node, task, IDEMPOTENCY_WAIT_MIN << (task->retry.waits - 1));
}

/* Reads the current value for a retry whose record has none: the value was too large,
 * or the first attempt did not request it. */
static void idempotency_show(struct node *node, struct node_task *task)
{
    struct op op = {.kind = OP_GET, .kv.has_siblings = true, .key = task->op.key};

    op.key.size += task->coord.path_size;
    idempotency_ask(node, task, &op, (struct dot){0}, IDEMPOTENCY_SHOW);
}

/* The first result, again. */
static void idempotency_replay(struct node *node, struct node_task *task,
                               const struct node_record *done, struct slice value)
{
    struct node_outcome outcome = done->result;

    node_trace(node, TRACE_ONCE_REPLAYED, task->hash_prefix, 0, 0);
    metric_add(&node->metrics, METRIC_ONCE_REPLAYED, 1);
    outcome.route[outcome.route_count].id8 = node->self;
    outcome.route[outcome.route_count++].roles = ROLE_COORD;
    if (done->dot.stamp)
        node_session_replayed(node, task, done->dot, &outcome);
    if (task->op.kind == OP_UPDATE &&
        (task->op.kv.update == UPDATE_TABLE || task->op.kv.update == UPDATE_EDIT)) {
        outcome.object = node_record_reply(node, done, task->op.kv.update == UPDATE_TABLE);
        node_finish(node, task, &outcome);
        return;
    }
    if (idempotency_returns_value(&task->op))
        outcome.object = value;
    if (!idempotency_returns_value(&task->op) || value.size > 0)
        node_finish(node, task, &outcome);
    else if (node_record_keep(task, &outcome))
        idempotency_show(node, task);
    else
        node_task_fail(node, task, STATUS_OVERLOAD);
}

static void idempotency_claim(struct node *node, struct node_task *task)
{
    struct node_record claim = {.body = node_record_body(node, task),
                                .peer = node->self,
                                .boot = node->boot_counter,
                                .dot = task->op.kv.once};

    idempotency_put(node, task, &claim, IDEMPOTENCY_CLAIM);
}

static void idempotency_contended(struct node *node, struct node_task *task,
                                  const struct idempotency_view *view)
{
    bool is_left =
        idempotency_is_left(node, &view->other) || idempotency_is_stale(node, task, view);

    node_trace(node, TRACE_ONCE_CONTENDED, task->hash_prefix, view->has_own, view->is_own_first);
    if (is_left && !view->has_own && !view->has_several_names) {
        task->idempotency.claim = view->other_dot;
        task->idempotency.is_inherited = task->op.kv.is_again = true;
        task->op.kv.once = view->other.dot;
        idempotency_claim(node, task);
        return;
    }
    if (view->has_own && !task->idempotency.is_inherited && (is_left || !view->is_own_first)) {
        idempotency_withdraw(node, task, task->idempotency.claim);
        task->idempotency.claim = (struct dot){0};
    } else if (!is_left && idempotency_is_repeatable(task) &&
               idempotency_is_abandoned(node, task, &view->other)) {
        /* A coordinator writes under the actor of its claim. */
        struct node_attempt attempt = {.dot = {view->other_dot.actor, view->other_dot.stamp + 1}};

        idempotency_leave(node, task, view->other_dot, &attempt);
    }
    idempotency_wait(node, task);
}

static void idempotency_looked(struct node *node, struct node_task *task, struct slice object)
{
    struct idempotency_view view = {.is_own_first = true};
    struct hash16 body = node_record_body(node, task);
    struct node_outcome mismatch = {.status = STATUS_MISMATCH, .outcome = OUTCOME_NOT_STORED};

    if (crdt_object_decode(object, &node->object_a) != STATUS_OK) {
        node_task_fail(node, task, STATUS_CORRUPT);
        return;
    }
    for (uint16_t i = 0; i < node->object_a.value_count; i++)
        if (node_record_is_live(node, &node->object_a, i))
            idempotency_view_add(&view, task, &node->object_a.values[i], &body);
    if (view.has_mismatch) {
        node_finish(node, task, &mismatch);
    } else if (crdt_object_is_purged(&node->object_a)) {
        node_finish(node, task, &IDEMPOTENCY_UNKNOWN);
    } else if (view.has_done) {
        idempotency_replay(node, task, &view.done, view.value);
    } else if (view.has_other) {
        idempotency_contended(node, task, &view);
    } else if (!view.has_own ||
               !node_actor_is_ours(node, place_partition(node->place, task->hash_prefix),
                                   task->idempotency.claim.actor)) {
        idempotency_claim(node, task);
    } else {
        task->idempotency.phase = IDEMPOTENCY_FREE;
        task->coord.is_behind_others |= task->idempotency.earlier.dot.stamp > 0;
        node_coord_begin(node, task);
    }
}

/* --- the life of the task around it */

/* Tells whether a task waits for its record instead of going on; it may be over then. */
bool node_idempotency_holds(struct node *node, struct node_task *task)
{
    if (task->op.idempotency.size == 0 || task->kind == TASK_RECORD ||
        !node_op_is_write(&task->op) || task->idempotency.phase == IDEMPOTENCY_FREE)
        return false;
    /* A claim that is lost with its coordinator leaves the outcome unknown, so only the first of a
     * key's conditional writes makes one. */
    if (!node_ballot_is_needed(&task->op) || !node_ballot_waits(node, task))
        idempotency_look(node, task);
    return true;
}

void node_idempotency_wrote(struct node *node, struct node_task *task)
{
    if (task->kind == TASK_OP && task->idempotency.claim.stamp != 0 && task->coord.path_size == 0 &&
        !idempotency_is_repeatable(task) && task->deadline < node->now + IDEMPOTENCY_RELEASE_US)
        node_task_timed(node, task, IDEMPOTENCY_RELEASE_US / 1000);
}

/* Starts to write the record of a success. Returns false if there is no memory for that. */
static bool idempotency_record(struct node *node, struct node_task *task,
                               const struct node_outcome *outcome)
{
    struct node_record record = {.is_done = true, .result = *outcome, .dot = task->coord.dot};
    struct slice failure = SLICE_NONE;

    if (node_record_failure(node, &task->op, outcome->object, &failure)) {
        record.result.context = SLICE_NONE; /* see node_record_is_unverified */
    }
    if (!node_record_keep(task, &record.result))
        return false;
    record.body = node_record_body(node, task);
    record.result.object = failure;
    idempotency_put(node, task, &record, IDEMPOTENCY_RECORD);
    return true;
}

/* Returns the reply to a retry after idempotency_show. The write was applied, so neither a failed
 * read nor a deleted key may be reported as "not stored". */
static const struct node_outcome *idempotency_shown(struct node *node, const struct node_task *task,
                                                    const struct node_outcome *read)
{
    struct node_outcome *kept = node_record_kept(node, task);

    kept->object = read->object;
    if (read->status != STATUS_OK) {
        kept->status = STATUS_DEADLINE;
        kept->outcome = OUTCOME_UNKNOWN;
    } else if (crdt_object_decode(read->object, &node->object_b) != STATUS_OK ||
               crdt_object_is_dead(&node->object_b, node_wall_ms(node))) {
        return &IDEMPOTENCY_UNKNOWN;
    }
    return kept;
}

/* Returns whether the claim of a failed write to a strong key must stay, for a retry to inherit. */
static bool idempotency_name_may_be_applied(const struct node_task *task,
                                            const struct node_outcome *outcome)
{
    if (task->idempotency.phase != IDEMPOTENCY_FREE)
        return task->idempotency.is_inherited;
    return task->op.kv.once.stamp > 0 &&
           (outcome->outcome != OUTCOME_NOT_STORED ||
            (task->idempotency.is_inherited && !task->coord.is_decided));
}

/* Replaces the task's claim by its attempt, or withdraws it if the task has made no new dot. */
static void idempotency_leave_own(struct node *node, struct node_task *task)
{
    bool is_new = (task->coord.is_written || task->coord.is_second) && task->coord.path_size == 0 &&
                  !dot_is_equal(task->coord.dot, task->idempotency.earlier.dot);
    struct node_attempt attempt = {0};

    if (is_new)
        attempt = node_attempt_of(node, task);
    else if (node_ballot_is_needed(&task->op)) /* that of an earlier ballot is not stored yet */
        attempt = task->idempotency.earlier;
    idempotency_leave(node, task, task->idempotency.claim, &attempt);
}

/* Returns the reply of a task that is about to finish, or NULL if it must first write its record or
 * a new claim. If the record fails, a retry may write the same value once more. */
const struct node_outcome *node_idempotency_closes(struct node *node, struct node_task *task,
                                                   const struct node_outcome *outcome)
{
    if (task->idempotency.phase == IDEMPOTENCY_RECORD && outcome->status != STATUS_OK &&
        task->coord.is_written && task->op.kv.once.stamp == 0 && idempotency_is_repeatable(task))
        idempotency_leave_own(node, task); /* the claim may still be there, and block retries */
    if (task->idempotency.phase == IDEMPOTENCY_RECORD)
        return node_record_kept(node, task);
    if (task->idempotency.phase == IDEMPOTENCY_SHOW)
        return idempotency_shown(node, task, outcome);
    if (task->idempotency.claim.stamp != 0 && task->idempotency.phase == IDEMPOTENCY_FREE &&
        outcome->status == STATUS_OK && idempotency_record(node, task, outcome))
        return NULL;
    if (node_record_is_unverified(node, &task->op, outcome))
        outcome = &IDEMPOTENCY_UNKNOWN;
    if (task->idempotency.claim.stamp == 0)
        return outcome;
    /* The row may have evicted the name. If a retry has used it, the next look finds that out. */
    if (task->idempotency.phase == IDEMPOTENCY_FREE && outcome->status == STATUS_STALE &&
        task->kind == TASK_CLIENT && task->op.kv.once.stamp > 0) {
        node_order_name(node, task, outcome->revision);
        task->coord.dot = (struct dot){0};
        idempotency_claim(node, task);
        return NULL;
    }
    if (idempotency_name_may_be_applied(task, outcome)) {
        struct node_record left = {.body = node_record_body(node, task), .dot = task->op.kv.once};

        idempotency_put(node, task, &left, IDEMPOTENCY_NONE);
    } else if (task->idempotency.phase != IDEMPOTENCY_FREE ||
               outcome->outcome == OUTCOME_NOT_STORED) {
        idempotency_withdraw(node, task, task->idempotency.claim);
    } else if (idempotency_is_repeatable(task)) {
        idempotency_leave_own(node, task);
    }
    task->idempotency.claim = (struct dot){0};
    return outcome;
}

/* An operation on the record ended. */
void node_idempotency_heard(struct node *node, struct node_task *child,
                            const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);
    struct node_outcome kept = *outcome;
    struct dot dot = child->coord.dot;

    kept.object = effects_copy(node->fx, outcome->object); /* the child may own these */
    kept.context = effects_copy(node->fx, outcome->context);
    kept.session = effects_copy(node->fx, outcome->session);
    /* The write has timed out. A named claim stays, because it may be inherited. */
    if (!task && child->part == IDEMPOTENCY_CLAIM && kept.outcome != OUTCOME_NOT_STORED &&
        dot.stamp && !node_is_ordered(node, child->op.ns))
        idempotency_withdraw(node, child, dot);
    node_task_end(node, child);
    if (!task || task->step != STEP_IDEMPOTENCY)
        return;
    if (task->idempotency.phase == IDEMPOTENCY_CLAIM && outcome->outcome != OUTCOME_NOT_STORED)
        task->idempotency.claim =
            dot; /* also one that may be stored: it is withdrawn if this fails */
    if (task->idempotency.phase == IDEMPOTENCY_RECORD ||
        task->idempotency.phase == IDEMPOTENCY_SHOW) {
        node_finish(node, task, &kept); /* node_idempotency_closes chooses the reply */
    } else if (outcome->status != STATUS_OK) {
        node_task_fail(node, task, outcome->status);
    } else if (task->idempotency.phase == IDEMPOTENCY_CLAIM) {
        idempotency_look(node, task);
    } else {
        idempotency_looked(node, task, kept.object);
    }
}
