/* node_task.c: the life of a piece of work on one key, from the request to the answer.
 *
 *              +-> AWAY (another owner coordinates) --------------------+
 *   START -----+                                                        +--> finish
 *              +-> [LOAD] -> READ (quorum) -> [LOAD] -> WRITE (quorum) -+
 *                     ^                                    |
 *                     +------------- PAUSE <---------------+  layouts differed: tables are compared
 *
 * Whoever coordinates is an owner; an edge that is none forwards once. */
#include "node_request_impl.h"
#include "events/node_channel.h"
#include "quota/node_quota.h"

#define WAKE_US INSTANT_S(1) /* until a peer that stood still has its links again */

/* Returns whether a task would use keys that are moving. New requests of clients wait before they
 * become tasks (node_nslock_lease.c). */
static bool request_meets_move(const struct node *node, const struct node_task *task)
{
    return task->op.ns.size > 0 && node_space_is_moving(node, task->op.ns) &&
           task->op.kind != OP_SPACE_PUT && task->op.kind != OP_SPACE_DELETE &&
           !(task->kind == TASK_ROW && task->row.is_carried);
}

bool node_request_prepare(struct node *node, struct node_task *task)
{
    enum status status;

    node_task_go(task, STEP_START);
    node_update_reset(task);
    if (node->phase != NODE_OPEN || !node->is_founded || node->is_place_due) {
        node_task_fail(node, task, STATUS_NOT_READY);
        return false;
    }
    if (request_meets_move(node, task)) { /* an entry peer may know that the move has ended */
        node_task_fail(node, task, task->kind == TASK_OP ? STATUS_LAYOUT : STATUS_NOT_READY);
        return false;
    }
    if (task->kind == TASK_CLIENT && node_op_is_direct(&task->op) &&
        !node_space_is_together(node, task->op.ns)) {
        node_task_fail(node, task, STATUS_UNSUPPORTED); /* the placement changed while it waited */
        return false;
    }
    if (task->kind == TASK_CLIENT && !task->coord.is_written && node_clock_holds(node, task))
        return false; /* the entry peer decides what has expired, whichever peer coordinates */
    /* A peer that has just started may have received the policies while it waited. */
    status = task->kind == TASK_CLIENT && !task->done && node_history_forbids(node, &task->op)
                 ? STATUS_OBJECT_LOCK
                 : node_order_begin(node, task);
    if (status != STATUS_OK) {
        node_task_fail(node, task, status);
        return false;
    }
    if (node_ballot_is_needed(&task->op))
        node_space_require_quorum(node, &task->op);
    if (node->classes != 0 && task->op.key.size > 0)
        node_task_hash(node, task); /* its namespace may be of another class by now */
    return true;
}

void node_request_route(struct node *node, struct node_task *task)
{
    struct place_owners owners;

    if (!node_locate_is_over(node, task, &owners))
        return;
    node_local_owners(node, task, &owners);
    if (owners.base_count == 0) {
        node_task_fail(node, task, STATUS_NOT_READY);
        return;
    }
    if (task->op.kind == OP_LOOKUP) {
        node_verify_begin(node, task);
        return;
    }
    for (uint8_t i = 0; i < owners.count; i++) {
        if (owners.peers[i].id8 != node->self || !owners.peers[i].is_base ||
            node_forward_is_first(node, task, &owners, i))
            continue;
        if (task->kind == TASK_CLIENT && !task->coord.is_written &&
            ((node->is_draining && owners.base_count > 1 && !node_op_is_eventual_write(&task->op) &&
              !node_op_needs_log(node, &task->op)) ||
             (node->is_read_only && node_op_is_write(&task->op))))
            break;
        node_coord_begin(node, task);
        return;
    }
    if (task->coord.is_written) { /* while we were an owner: done again it would count twice */
        (void)node_coord_put(node, task);
        return;
    }
    if (task->kind == TASK_CLIENT)
        node_forward(node, task, &owners);
    else
        node_task_fail(node, task, node->is_read_only ? STATUS_READ_ONLY : STATUS_NOT_OWNER);
}

bool node_request_fails_over(struct node *node, struct node_task *task)
{
    if (task->step == STEP_LOCATE && node->now < task->deadline) {
        node_locate_again(node, task);
        return true;
    }
    if (task->step == STEP_AWAY && node->now < task->deadline) {
        if (!node_away_hedge(node, task))
            node_forward_expired(node, task);
        return true;
    }
    if (task->step == STEP_AWAY) {
        (void)node_forward_note_silence(node, task);
        node_away_failed(node, task);
    }
    return false;
}

static void reply_edge(struct node *node, const struct node_task *task,
                       const struct node_outcome *outcome)
{
    uint8_t room[9 * ROUTE_MAX], times[4 * ROUTE_MAX];
    struct writer route = writer_over(room, sizeof(room));
    struct writer took = writer_over(times, sizeof(times));
    struct message reply = {
        .kind = MESSAGE_OP_REPLY,
        .op_reply = {.status = (uint8_t)outcome->status,
                     .outcome =
                         (uint8_t)(outcome->outcome | (outcome->is_final ? OUTCOME_FINAL : 0)),
                     .acks = outcome->acks,
                     .required = outcome->required,
                     .total = outcome->total,
                     .created = outcome->is_created,
                     .unchanged = outcome->is_unchanged,
                     .etag = outcome->etag,
                     .expires = outcome->expires,
                     .revision = outcome->revision,
                     .given = task->coord.handover,
                     .given_in = task->coord.handover_layout,
                     .applied = outcome->status == STATUS_OK && task->coord.next.stamp != 0 &&
                                task->coord.dot.stamp == task->coord.next.stamp,
                     .context = outcome->context,
                     .session = outcome->session,
                     .load = node_load(node),
                     .floor = node->history.floor,
                     .tail = task->away.early_version,
                     .tail_in = task->away.early_version ? task->away.tail_layout : 0,
                     .object = outcome->object}};

    for (uint8_t i = 0; i < outcome->route_count; i++) {
        write_u64(&route, outcome->route[i].id8);
        write_u8(&route, outcome->route[i].roles);
        write_u32(&took, outcome->route[i].took_us);
    }
    reply.op_reply.route = writer_done(&route);
    if (node_is_traced(&task->op.trace))
        reply.op_reply.took = writer_done(&took);
    node_send_reply(node, task->origin, task->request, &reply);
}

static void reply_count(struct node *node, const struct node_outcome *outcome)
{
    static const enum metric metrics[] = {[OUTCOME_NONE] = METRIC_OP_OK,
                                          [OUTCOME_NOT_STORED] = METRIC_OP_NOT_STORED,
                                          [OUTCOME_PARTIAL] = METRIC_OP_PARTIAL,
                                          [OUTCOME_UNKNOWN] = METRIC_OP_UNKNOWN};

    metric_add(&node->metrics, metrics[outcome->outcome], 1);
}

/* Owners that were asked to do the work and did not answer; who repeats a write can see from them
 * that it may have been carried out twice. */
static void reply_silent(const struct node_task *task, struct node_outcome *outcome)
{
    for (uint8_t i = 0; i < task->away.tries; i++) {
        uint8_t at = 0;

        while (at < outcome->route_count && outcome->route[at].id8 != task->away.tried[i])
            at++;
        if (at == ROUTE_MAX)
            continue;
        if (at == outcome->route_count)
            outcome->route[outcome->route_count++].roles = 0;
        outcome->route[at].id8 = task->away.tried[i];
        outcome->route[at].roles |= ROLE_FAILED; /* it may have answered the coordinator */
    }
}

/* This peer stood still: time ran out, and links broke, through no fault of the owners. Clients of
 * Redis name no time and take an error for the end, so what they asked of a key with one order
 * begins again. A change keeps its name: if it was made, it gets its first answer. */
static bool finish_woke(struct node *node, struct node_task *task,
                        const struct node_outcome *outcome)
{
    if (node->woke == 0 || node->now >= node->woke + WAKE_US || task->kind != TASK_CLIENT ||
        !task->op.is_brief || task->is_cancelled || !op_is_kv(&task->op) ||
        task->op.kv.is_multi_row || task->leads ||
        (outcome->status != STATUS_DEADLINE && outcome->status != STATUS_UNREACHABLE) ||
        (task->op.kind != OP_GET && task->op.kv.once.stamp == 0) ||
        !node_space_is_strong(node, task->op.ns, task->op.key))
        return false;
    list_remove(&task->in_load);
    quorum_cancel(node->quorum, task->id);
    node_away_failed(node, task);
    task->coord.is_sent |= outcome->outcome == OUTCOME_UNKNOWN;
    task->coord.is_read_done = false;
    task->away.tries = task->away.declines = 0;
    task->deadline = node->now + 2 * WAKE_US;
    node_task_pause(node, task);
    return true;
}

bool node_request_repeats(struct node *node, struct node_task *task,
                          const struct node_outcome *outcome)
{
    /* A namespace lock does not outlast a pause of this peer, so neither do its requests. */
    if ((task->op.lock == 0 && finish_woke(node, task, outcome)) || node_retry(node, task, outcome))
        return true;
    /* The read began when no other peer could be asked for the time, and now one can. */
    return outcome->status == STATUS_OK && (task->op.kind == OP_GET || task->op.kind == OP_LIST) &&
           node->now < task->deadline && node_clock_holds(node, task);
}

/* The entry peer decides which values of a read have expired, so it must know the time. */
static bool finish_may_misjudge(struct node *node, const struct node_task *task,
                                const struct node_outcome *outcome)
{
    return !node->clocks.is_known && task->kind == TASK_CLIENT && task->op.kind == OP_GET &&
           outcome->status == STATUS_OK &&
           crdt_object_decode(outcome->object, &node->object_c) == STATUS_OK &&
           node_clock_may_misjudge(node, &node->object_c, task->op.consistency);
}

/* The coordinator of such a read has deleted an expired value. One that has expired only since
 * then, or only by this peer's clock, may have been renewed, so the client must still see it. */
static bool finish_is_linearizable_read(const struct node *node, const struct node_task *task)
{
    struct op op;

    if (task->kind != TASK_CLIENT || task->op.kind != OP_GET || task->op.at != 0 ||
        !node_space_is_strong(node, task->op.ns, task->op.key))
        return false;
    op = task->op;
    node_space_complete(node, &op);
    return op.consistency != CONSISTENCY_ONE;
}

/* Corrects an outcome for what earlier attempts may have stored. */
static void finish_weigh_attempts(const struct node_task *task, struct node_outcome *kept)
{
    /* An owner has not replied to an earlier attempt of this eventual write. */
    bool was_forwarded =
        task->away.tries > task->away.declines && node_op_is_eventual_write(&task->op);
    bool has_tried = (task->coord.was_sent || was_forwarded) &&
                     !(node_op_is_direct(&task->op) && task->coord.is_decided);

    kept->is_repeat |= was_forwarded && task->op.idempotency.size == 0;
    /* An earlier attempt, here or at another owner, may have been stored, and may have made the
     * condition fail. A Paxos round would have recognized that attempt by its name. */
    if (kept->status == STATUS_PRECONDITION &&
        (kept->is_repeat ||
         ((has_tried || kept->outcome == OUTCOME_UNKNOWN) && node_op_is_eventual_write(&task->op))))
        *kept = (struct node_outcome){
            .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN, .is_final = true};
    if (has_tried && kept->status != STATUS_OK && kept->status != STATUS_PRECONDITION &&
        kept->outcome == OUTCOME_NOT_STORED)
        kept->outcome = OUTCOME_UNKNOWN;
    /* The client must not repeat such a write either, but read the key. */
    kept->is_final |= kept->outcome == OUTCOME_UNKNOWN && node_ballot_is_needed(&task->op) &&
                      !node_idempotency_may_repeat(&task->op);
    /* A declined request falls back to two-phase commit, unless an earlier attempt may have run. */
    if (task->kind == TASK_CLIENT && node_op_is_direct(&task->op) &&
        kept->status == STATUS_UNSUPPORTED && kept->outcome == OUTCOME_UNKNOWN)
        kept->status = STATUS_DEADLINE;
}

void node_request_finish(struct node *node, struct node_task *task,
                         const struct node_outcome *outcome)
{
    struct node_outcome kept = *outcome;

    node_ballot_leave(node, task);
    if (kept.status == STATUS_DEADLINE && task->retry.was_unreachable)
        kept.status = STATUS_UNREACHABLE; /* the cause, rather than the end of the last attempt */
    if (finish_may_misjudge(node, task, &kept))
        kept = (struct node_outcome){.status = STATUS_UNREACHABLE};
    finish_weigh_attempts(task, &kept);
    if (task->kind == TASK_RECORD) {
        task->done(node, task, &kept);
        return;
    }
    outcome = node_idempotency_closes(node, task, &kept);
    if (!outcome)
        return;
    if (outcome != &kept)
        kept = *outcome;
    /* An empty collection may be left. The element was not stored, so its claim was released. */
    if (task->coord.is_root_sent && kept.outcome == OUTCOME_NOT_STORED &&
        (kept.status == STATUS_DEADLINE || kept.status == STATUS_UNREACHABLE ||
         kept.status == STATUS_NO_SPACE || kept.status == STATUS_QUOTA ||
         kept.status == STATUS_CONTEXT))
        kept.outcome = OUTCOME_UNKNOWN;
    reply_count(node, &kept);
    node_notify_finished(node, task, &kept);
    kept.object = effects_keep(node->fx, outcome->object); /* may lie in what the task owns */
    kept.context = effects_copy(node->fx, outcome->context);
    kept.session = effects_copy(node->fx, outcome->session);
    reply_silent(task, &kept);
    if (finish_is_linearizable_read(node, task))
        kept.age_ms = (node->now - task->started) / 1000u + CLOCK_SKEW_MS;
    node_traced_done(node, &task->op.trace, task->started, &kept);
    if (task->done) {
        task->done(node, task, &kept);
        return;
    }
    if (task->kind == TASK_OP) {
        reply_edge(node, task, &kept);
    } else if (!task->is_cancelled) {
        /* What a result shows must outlive the task: nothing of the op is in it. */
        struct result *result = node_reply_client(node, &task->op, task->ticket, &kept);

        node_quota_show(node, task->op.ns, result);
        node_pace_done(node, &task->op, task->started, kept.status);
        result->took_ms = (uint32_t)((node->now - task->started) / 1000u);
        if (task->op.kind == OP_LOOKUP && kept.status == STATUS_OK)
            node_verify_show(node, task, kept.object, result);
    }
    node_task_end(node, task);
}

/* Says how many owners there are, how many were needed, and who is missing. */
static void task_name_missing(struct node *node, const struct node_task *task,
                              struct node_outcome *outcome)
{
    struct place_owners owners;

    if (!node->is_founded ||
        (task->op.kind > OP_DELETE && task->op.kind != OP_SCAN && !node_op_is_write(&task->op)))
        return;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    outcome->total = owners.count; /* while they move, those to come are needed as well */
    outcome->required = quorum_required(
        task->op.consistency,
        owners.base_count > owners.target_count ? owners.base_count : owners.target_count);
    for (uint8_t i = 0; i < owners.count; i++)
        if (owners.peers[i].id8 == node->self ? task->coord.is_alone
                                              : !node_peer_is_reachable(node, owners.peers[i].id8))
            node_outcome_lacks(outcome, owners.peers[i].id8);
}

void node_request_fail(struct node *node, struct node_task *task, enum status status)
{
    struct node_outcome outcome = {.status = status};

    if (status == STATUS_DEADLINE && task->retry.is_behind)
        outcome.status = status = STATUS_SESSION_BEHIND;
    if (status == STATUS_UNREACHABLE || status == STATUS_DEADLINE)
        task_name_missing(node, task, &outcome);
    if (node_op_is_write(&task->op))
        outcome.outcome = task->coord.is_sent || task->away.tries > task->away.declines
                              ? OUTCOME_UNKNOWN
                              : OUTCOME_NOT_STORED;
    node_finish(node, task, &outcome);
}
