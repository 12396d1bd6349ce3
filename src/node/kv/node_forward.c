/* node_forward.c: this peer is the edge and owns no copy: one owner runs the operation for us. It
 * goes to one owner at a time; an owner that stays silent for a third of the time left, breaks its
 * link or declines is followed by the next. Repeating is safe: a PUT that ran twice shows its
 * equal values once, and deletes are idempotent. Nobody forwards what was forwarded.
 *
 * An eventual write that fails over leaves a fence for its abandoned attempt (node_fence.c). No
 * quorum has that fence if the write fails or has the consistency `one`. So the attempt of a blind
 * write also has a deadline, its timeout less MARGIN, and the next owner is not tried before then,
 * even if the link breaks (docs/internals/requests.md#deadlines).
 *
 * Changes of a key with one order have names, and may go on at any time. So when one of them has
 * waited in vain for an owner that says nothing else either, all leave it, and it is asked last
 * until it speaks again: a machine without power costs one turn, not one for each change. */
#include "node_request_impl.h"

#define TRY_US_MIN INSTANT_MS(50)   /* an owner gets at least this long */
#define ORDER_US INSTANT_MS(500)    /* the first owner of a key with one order gets no longer */
#define LAST_US_MAX INSTANT_S(10)   /* with more time left, a lost request would wait too long */
#define DELETE_US_MAX INSTANT_S(4)  /* the deletes of a flush have a minute, and a client waits */
#define EXTEND_US_MAX INSTANT_S(30) /* after which a request's timeout is no longer restarted */
#define EARLY_US INSTANT_MS(50)     /* after which a held reply is requested again */
#define BUSY_RTTS 32u /* round trips for which an owner that keeps talking is waited for */
#define QUIET_RTTS 4u /* it may send nothing for so long while a transaction holds the lock */
#define MARGIN 8      /* of a turn: for the way there, and clocks that run apart */

/* Tells whether an owner that was silent must be done before the next is asked. */
static bool forward_takes_turns(const struct op *op)
{
    return node_op_is_eventual_write(op) && op->kv.context.size == 0 &&
           node_idempotency_may_repeat(op);
}

/* Returns whether a request runs in a round, at the key's proposer or sequencer. */
static bool forward_is_strong(const struct node *node, const struct op *op)
{
    return op->kv.once.stamp != 0 || node_op_needs_log(node, op);
}

/* Returns whether all peers send such a request to the same owner. */
static bool forward_is_ordered(const struct node *node, const struct op *op)
{
    return forward_is_strong(node, op) || node_is_sequenced(node, op);
}

/* Tells whether an owner that is silent may be one where others stand in line before this. */
static bool forward_queues(const struct op *op)
{
    return node_op_is_step(op, TXN_LOCK) || node_op_is_step(op, TXN_READ) ||
           node_op_is_step(op, TXN_WAIT);
}

/* How long an owner gets of the time that is left, in microseconds. All changes of a key with one
 * order go to its first owner; when that stands still they need not wait for long, because the next
 * one knows what was made (docs/internals/order.md#repeated-changes). */
static uint64_t forward_turn(const struct node *node, const struct node_task *task, uint64_t left)
{
    const struct op *op = &task->op;
    uint64_t third = left / 3 > TRY_US_MIN ? left / 3 : TRY_US_MIN;
    uint64_t transfer = node_transfer_us(op->kv.body.size);

    if (forward_queues(op))
        return left > 2 * TRY_US_MIN ? left / 2 : left;
    if (op->kv.once.stamp != 0 && transfer > 0) /* to the owner, and from there to the replicas */
        return instant_min(ORDER_US + 2 * transfer, left - left / 4);
    if (forward_is_strong(node, op) && task->away.tries == 0 && third > ORDER_US)
        return ORDER_US;
    if (op->kind == OP_DELETE && op->kv.once.stamp == 0)
        third = instant_min(third, DELETE_US_MAX);
    return node_idempotency_may_repeat(op) && third < left ? third : left;
}

bool node_forward_was_tried(const struct node_task *task, uint64_t id8)
{
    for (uint8_t i = 0; i < task->away.tries; i++)
        if (task->away.tried[i] == id8)
            return true;
    return false;
}

bool node_forward_to(struct node *node, struct node_task *task, uint64_t to, bool is_last)
{
    const struct op *op = &task->op;
    uint64_t left = task->deadline > node->now ? task->deadline - node->now : 0;
    uint64_t usual = forward_turn(node, task, left),
             least = left < LAST_US_MAX ? left : LAST_US_MAX;
    uint64_t turn = is_last && usual < least ? least : usual;
    instant until = forward_takes_turns(op) ? node->now + turn - turn / MARGIN : task->deadline;

    ensure(task->kind == TASK_CLIENT && task->away.to == 0);
    node_fence_begin(node, task, turn);
    if (left < 1000 || !node_away_send(node, task, to, until))
        return false;
    task->away.to = to;
    task->away.link = node_peer(node, to)->link->id;
    task->away.sent = node->now;
    task->away.turn_end = node->now + turn;
    node_task_go(task, STEP_AWAY);
    heap_set(&node->timers, &task->timer.in_timers, node_away_patience(node, task));
    return true;
}

bool node_forward_all_own(const struct node *node, const struct place_owners *owners)
{
    uint32_t listed = 0;

    for (uint32_t i = 0; i < place_count(node->place) && listed <= owners->base_count; i++) {
        uint8_t state = place_at(node->place, i)->state;

        listed += state != PLACE_OUT && state != PLACE_GONE;
    }
    return listed == owners->base_count && owners->count == owners->base_count;
}

/* Returns the owner that should propose a client's change, or 0 for the first one of the list. */
static uint64_t forward_writer(struct node *node, const struct node_task *task,
                               const struct place_owners *owners)
{
    if (task->kind != TASK_CLIENT || task->op.kv.once.stamp == 0 || task->op.idempotency.size > 0 ||
        node_space_is_together(node, task->op.ns))
        return 0;
    if (task->op.kv.is_exclusive)
        return node->self;
    struct txn_message message;

    /* A queue of blocked clients must not move, so it is always at the first owner. */
    if (op_is_update(&task->op, UPDATE_TXN) && txn_message_take(task->op.kv.body, &message) &&
        message.step == TXN_WAIT && message.is_then)
        return 0;
    return node_forward_all_own(node, owners) ? node->above->proposer(node, task) : 0;
}

/* Returns whether an owner should not coordinate an eventual write. With a full disk, it would base
 * the write on an outdated row. If it is draining, it may stop before it has replied. */
static bool forward_is_unfit(struct node *node, const struct node_task *task, uint64_t id8)
{
    return node_op_is_eventual_write(&task->op) &&
           (node_peer_is_full(node, id8) || node_peer_is_draining(node, id8));
}

/* Returns whether an owner should be asked after all others. A sequencer that is recovering would
 * need both other owners for every step, and one that is draining is about to stop. */
static bool forward_is_last(struct node *node, const struct node_task *task, uint64_t id8)
{
    return (forward_is_ordered(node, &task->op) && node_peer_is_silent(node, id8)) ||
           forward_is_unfit(node, task, id8) ||
           (node_op_needs_log(node, &task->op) &&
            (node_available_is_recovering(node, id8) || node_peer_is_draining(node, id8)));
}

uint8_t node_forward_owners(struct node *node, const struct node_task *task,
                            const struct place_owners *owners, uint64_t *ordered)
{
    uint64_t ids[SET_MAX] = {0}, writer = forward_writer(node, task, owners);
    uint8_t order[SET_MAX], places[SET_MAX], count = 0, at = 0;
    bool is_ordered = forward_is_ordered(node, &task->op);

    for (uint8_t i = 0; i < owners->count; i++) {
        uint64_t id8 = owners->peers[i].id8;

        if (owners->peers[i].is_base && id8 != node->self && !node_forward_was_tried(task, id8) &&
            node_peer_is_reachable(node, id8))
            ids[count++] = id8;
    }
    if (!is_ordered)
        node_balance_rank(node, task, ids, count, order);
    /* The last proposer of a strong key comes first, so that one owner runs all its rounds. */
    for (uint8_t i = 0; i < count; i++)
        places[i] = forward_is_last(node, task, ids[i]) ? 2 : ids[i] != writer;
    for (int place = 0; at < count; place++) {
        for (uint8_t i = 0; i < count; i++) {
            uint8_t next = is_ordered ? i : order[i];

            if (places[next] == place)
                ordered[at++] = ids[next];
        }
    }
    return count;
}

static bool forward_is_there(struct node *node, const struct node_task *task, uint64_t id8)
{
    return !node_forward_was_tried(task, id8) && node_peer_is_reachable(node, id8) &&
           !forward_is_last(node, task, id8);
}

/* Tells whether a change of ours should go to an owner before us, the `rank`th. */
bool node_forward_is_first(struct node *node, const struct node_task *task,
                           const struct place_owners *owners, uint8_t rank)
{
    uint64_t writer = forward_writer(node, task, owners);

    if (task->kind != TASK_CLIENT || writer == node->self || task->coord.ballot.row != 0 ||
        (!forward_is_ordered(node, &task->op) && !forward_is_unfit(node, task, node->self)) ||
        (task->coord.is_written && task->op.kv.once.stamp == 0))
        return false;
    if (writer && forward_is_there(node, task, writer) && place_owners_find(owners, writer) >= 0)
        return true;
    if (forward_is_last(node, task, node->self))
        rank = owners->count;
    for (uint8_t i = 0; i < rank; i++)
        if (owners->peers[i].is_base && forward_is_there(node, task, owners->peers[i].id8))
            return true;
    return false;
}

bool node_forward_returns(struct node *node, const struct node_task *task)
{
    int rank;
    struct place_owners owners =
        place_owners(node->place, place_partition(node->place, task->hash_prefix));

    rank = place_owners_find(&owners, node->self);
    /* A forwarded request that waits for a lock would keep outbidding the first owner. */
    if (task->kind == TASK_OP)
        return rank > 0 && forward_queues(&task->op) && !task->coord.is_sent &&
               (node_space_is_together(node, task->op.ns) ||
                (node_forward_all_own(node, &owners) &&
                 node->above->proposer(node, task) != node->self)) &&
               node_peer_is_reachable(node, owners.peers[0].id8) &&
               !forward_is_last(node, task, owners.peers[0].id8) && task->started < node->now;
    return rank >= 0 && node_forward_is_first(node, task, &owners, (uint8_t)rank);
}

/* Starts again with the first owner. The earlier attempts of a direct request may have committed,
 * but its id lets it take effect only once. */
static void forward_restart(struct node *node, struct node_task *task)
{
    task->coord.is_sent |= task->away.tries > task->away.declines;
    task->away.tries = task->away.declines = 0;
    node_task_pause(node, task);
}

bool node_forward_yields(struct node *node, struct node_task *task)
{
    struct place_owners owners =
        place_owners(node->place, place_partition(node->place, task->hash_prefix));
    uint64_t first = owners.count > 0 ? owners.peers[0].id8 : node->self;

    if (first == node->self || !node_peer_is_reachable(node, first) ||
        forward_is_last(node, task, first))
        return false;
    if (task->kind == TASK_OP)
        node_task_fail(node, task, STATUS_NOT_OWNER);
    else
        forward_restart(node, task);
    return true;
}

void node_forward(struct node *node, struct node_task *task, const struct place_owners *owners)
{
    uint64_t ids[SET_MAX];
    uint8_t count = node_forward_owners(node, task, owners, ids);
    /* Who stands still does none of the work: to ask the next makes no more of it. */
    bool is_first = task->away.tries == 0 ||
                    (task->away.tries == 1 && node_peer_is_silent(node, task->away.tried[0]));
    enum quorum_why why = is_first ? QUORUM_FIRST : QUORUM_RETRY;
    /* An ordered write may still run here, or return to the first owner. */
    bool is_last = forward_is_ordered(node, &task->op) ? owners->base_count == 1 : count == 1;

    if (count > 0 && !node_may_ask(node, why, !node_op_is_write(&task->op)))
        count = 0;
    for (uint8_t i = 0; i < count; i++)
        if (node_forward_to(node, task, ids[i], is_last))
            return;
    if (node_session_restarts(node, task))
        return;
    node_task_fail(node, task,
                   task->away.tries > task->away.declines ? STATUS_DEADLINE : STATUS_UNREACHABLE);
}

/* The present try is over without an answer: the next owner. */
static void forward_again(struct node *node, struct node_task *task)
{
    bool was_away = task->away.to != 0;

    node_away_failed(node, task);
    if (was_away)
        node_fence_abandon(task);
    if (was_away && !node_idempotency_may_repeat(&task->op)) {
        node_task_fail(node, task, STATUS_DEADLINE); /* it may have been applied */
        return;
    }
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    node_task_begin(node, task);
}

/* Returns whether a notice of its sequencer may postpone the deadline of a task. */
static bool forward_may_extend(const struct node *node, const struct node_task *task,
                               instant deadline)
{
    return !task->is_cancelled && (task->kind != TASK_CLIENT || task->op.timeout_ms == 0) &&
           task->deadline < deadline && node->now < task->started + EXTEND_US_MAX;
}

static instant forward_deadline_after(const struct node *node, instant excused_until)
{
    return excused_until + INSTANT_MS(node->config.request_timeout_ms);
}

/* On a slow network a change of a strong key can wait longer than one attempt for locks at a
 * healthy owner. Failing over would only start a second proposer. A sequencer is waited for as long
 * as it sends anything, because a second one would delay all keys. Returns true if the attempt
 * continues. */
static bool forward_stays(struct node *node, struct node_task *task)
{
    const struct swim_view *view = swim_find(node->swim, task->away.to);
    const struct node_peer *peer = node_peer(node, task->away.to);

    if (!forward_is_strong(node, &task->op) || !view || !peer || node->now >= task->deadline ||
        (node->now >= peer->heard_at + ORDER_US / 2 + QUIET_RTTS * (uint64_t)view->rtt_us &&
         node->now >= peer->excused_until) ||
        (node->now >= task->away.sent + BUSY_RTTS * (uint64_t)view->rtt_us &&
         !node_op_needs_log(node, &task->op)))
        return false;
    /* Without a recent notice of the sequencer, the request or its reply may have been lost. */
    if (node->now >= task->away.sent + LAST_US_MAX && node->now >= peer->excused_until + ORDER_US)
        return false;
    /* The request may have begun after the notice that it now waits for. */
    if (node->now < peer->excused_until &&
        forward_may_extend(node, task, forward_deadline_after(node, peer->excused_until)))
        task->deadline = forward_deadline_after(node, peer->excused_until);
    task->away.turn_end = instant_min(node->now + ORDER_US / 2, task->deadline);
    heap_set(&node->timers, &task->timer.in_timers, task->away.turn_end);
    return true;
}

bool node_forward_note_silence(struct node *node, const struct node_task *task)
{
    struct node_peer *peer = node_peer(node, task->away.to);

    if (!peer || !forward_is_ordered(node, &task->op) || node_peer_is_silent(node, task->away.to) ||
        node->now < peer->heard_at + ORDER_US / 2 || node->now < task->away.sent + ORDER_US)
        return false;
    peer->missed_at = node->now;
    return true;
}

void node_forward_expired(struct node *node, struct node_task *task)
{
    uint64_t id8 = task->away.to;
    bool is_news;

    if (task->away.early || forward_stays(node, task)) {
        /* A sequencer that is alive still has the reply that a link may have lost. */
        if (task->away.early ||
            (node_op_is_direct(&task->op) && node_peer(node, id8)->relinked_at > task->away.sent)) {
            node_away_failed(node, task);
            forward_restart(node, task);
        }
        return;
    }
    is_news = node_forward_note_silence(node, task);
    forward_again(node, task);
    for (uint32_t i = 0; is_news && i < node->tasks.capacity; i++) {
        struct node_task *other = pool_at(&node->tasks, i);

        if (other->id != 0 && other->step == STEP_AWAY && forward_is_strong(node, &other->op) &&
            other->away.to == id8 && other->away.sent < node->now)
            forward_again(node, other);
    }
}

void node_forward_lost(struct node *node, uint64_t peer, link_id unsent)
{
    pool_each (struct node_task, task, &node->tasks) {
        if (task->id == 0 || task->step != STEP_AWAY || !node_away_is_at(node, task, peer))
            continue;
        if (task->away.link != unsent) {
            if (forward_takes_turns(&task->op))
                continue;
        } else if (node_op_is_eventual_write(&task->op)) { /* never sent */
            node_away_failed(node, task);
            task->away.declines++;
        }
        forward_again(node, task);
    }
}

/* Statuses with which an owner declines before anything was stored: another one may do it. */
static bool forward_is_declined(const struct message_op_reply *reply)
{
    enum status status = status_from_wire(reply->status);

    if (reply->outcome != OUTCOME_NONE && reply->outcome != OUTCOME_NOT_STORED)
        return false;
    return status == STATUS_NOT_OWNER || status == STATUS_LAYOUT || status == STATUS_NOT_READY ||
           status == STATUS_READ_ONLY || status == STATUS_OVERLOAD ||
           status == STATUS_UNREACHABLE || /* it may be alone with that: cut off, or just back */
           (status == STATUS_DEADLINE && reply->outcome == OUTCOME_NOT_STORED);
}

static void forward_outcome(struct node *node, const struct message_op_reply *reply,
                            struct node_outcome *outcome)
{
    struct reader in = reader_over(reply->route), took = reader_over(reply->took);

    *outcome = (struct node_outcome){.status = status_from_wire(reply->status),
                                     .outcome = (enum outcome)(reply->outcome & 3u),
                                     .is_final = reply->outcome & OUTCOME_FINAL,
                                     .acks = reply->acks,
                                     .required = reply->required,
                                     .total = reply->total,
                                     .is_created = reply->created,
                                     .is_unchanged = reply->unchanged,
                                     .etag = reply->etag,
                                     .expires = reply->expires,
                                     .revision = reply->revision,
                                     .context = reply->context,
                                     .session = reply->session,
                                     .object = reply->object};
    (void)node;
    while (reader_left(&in) >= 9 && outcome->route_count < ROUTE_MAX) {
        outcome->route[outcome->route_count].id8 = read_u64(&in);
        outcome->route[outcome->route_count].roles = read_u8(&in);
        outcome->route[outcome->route_count].took_us = reader_left(&took) ? read_u32(&took) : 0;
        if (outcome->route[outcome->route_count].roles & ROLE_FAILED)
            node_outcome_lacks(outcome, outcome->route[outcome->route_count].id8);
        outcome->route_count++;
    }
}

/* Returns whether an owner that was given up as too slow reports that it has applied a change of a
 * strong key. The next owner is often no faster, and it will find the change's name in the row. Any
 * other late reply is void: the next owner may yet apply a change that the first has refused. The
 * exception is the outcome of a transaction, which is final and may take long to transfer. */
static bool forward_is_late_success(const struct node_task *task, uint64_t peer,
                                    const struct message_op_reply *reply)
{
    return task->kind == TASK_CLIENT && task->op.kv.once.stamp != 0 &&
           task->op.idempotency.size == 0 && task->away.to != peer &&
           (task->step == STEP_AWAY || task->step == STEP_ROUND) &&
           node_forward_was_tried(task, peer) &&
           (reply->applied || (status_from_wire(reply->status) == STATUS_OK &&
                               node_op_is_step(&task->op, TXN_ABORT)));
}

/* Repeats an eventual write whose limit was too low for its coordinator (node_fence.c). */
static void forward_raise_limit(struct node *node, struct node_task *task,
                                const struct message_op_reply *reply)
{
    task->away.needed_stamp = reply->revision;
    if (reply->outcome == OUTCOME_NOT_STORED)
        task->away.tries--;
    else
        node_fence_abandon(task);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    node_task_begin(node, task);
}

void node_forward_extend(struct node *node, uint64_t sequencer, struct slice ns,
                         uint64_t excused_us)
{
    instant deadline = forward_deadline_after(node, node->now + excused_us);
    struct node_peer *peer = node_peer(node, sequencer);

    if (peer)
        peer->excused_until = node->now + excused_us;
    pool_each (struct node_task, task, &node->tasks) {
        if (task->id == 0 || !node_task_runs(task) || !forward_may_extend(node, task, deadline) ||
            !slice_equal(task->op.ns, ns))
            continue;
        if (task->step == STEP_AWAY && task->away.to == sequencer)
            task->deadline = deadline;
        else if (task->step == STEP_ROUND && sequencer == node->self)
            node_task_timed(node, task, (uint32_t)((deadline - node->now) / 1000));
    }
}

/* Sends a request again if an owner has declined or returned it. False: the reply stands. */
static bool forward_goes_elsewhere(struct node *node, struct node_task *task, uint64_t peer,
                                   const struct message_op_reply *reply)
{
    enum status status = status_from_wire(reply->status);

    if (status == STATUS_NOT_OWNER && node_op_is_direct(&task->op)) {
        task->away.declines += forward_is_declined(reply);
        node_place_differs(node, peer);
        forward_restart(node, task);
    } else if (!forward_is_declined(reply)) {
        return false;
    } else if (status == STATUS_NOT_OWNER || status == STATUS_LAYOUT) {
        task->away.tries--; /* nothing was stored there */
        node_place_differs(node, peer);
        node_task_pause(node, task);
    } else {
        task->away.tried[task->away.tries - 1] = peer;
        task->away.declines++;
        node_task_begin(node, task);
    }
    return true;
}

/* Keeps an early reply until its entry is known to be committed. False: it is already. */
static bool forward_holds(struct node *node, struct node_task *task,
                          const struct message_op_reply *reply)
{
    struct message_op_reply kept = *reply;
    struct writer out;

    list_remove(&task->in_load);
    task->away.early_version = reply->tail;
    task->away.tail_layout = reply->tail_in;
    if (!node->above->log_holds_reply(node, task))
        return false;
    blob_drop(&task->away.early);
    task->away.early = blob_new(sizeof kept + reply->context.size + reply->object.size);
    ensure(task->away.early);
    out = writer_over(task->away.early->data, task->away.early->size);
    kept.route = kept.took = kept.session = SLICE_NONE;
    kept.context.data = out.data + sizeof kept;
    kept.object.data = kept.context.data + kept.context.size;
    kept.tail = 0;
    write_bytes(&out, &kept, sizeof kept);
    write_slice(&out, reply->context);
    write_slice(&out, reply->object);
    task->away.turn_end = instant_min(node->now + EARLY_US, task->deadline);
    heap_set(&node->timers, &task->timer.in_timers, task->away.turn_end);
    return true;
}

void node_forward_release(struct node *node, struct node_task *task)
{
    struct message message = {.kind = MESSAGE_OP_REPLY};

    memcpy(&message.op_reply, task->away.early->data, sizeof message.op_reply);
    effects_hold_blob(node->fx, blob_take(task->away.early));
    node_forward_answered(node, task->away.to, &(struct frame){.request = task->id}, &message);
}

void node_forward_answered(struct node *node, uint64_t peer, const struct frame *frame,
                           const struct message *message)
{
    const struct message_op_reply *reply = &message->op_reply;
    struct node_task *task = node_task_find(node, frame->request);
    struct node_outcome outcome;

    node_history_raise(node, reply->floor);
    if (frame->request == 0 && reply->object.size > 0)
        node_forward_extend(node, peer, reply->object, instant_min(reply->revision, EXTEND_US_MAX));
    if (task && reply->tail == 0 && forward_is_late_success(task, peer, reply)) {
        forward_outcome(node, reply, &outcome);
        node_hot_answered(node, task, &outcome);
        node_finish(node, task, &outcome);
        return;
    }
    if (!task || task->step != STEP_AWAY || (task->away.to != peer && task->away.too != peer))
        return; /* an answer that came after we had gone elsewhere */
    if (reply->tail != 0 && forward_holds(node, task, reply))
        return;
    if (status_from_wire(reply->status) == STATUS_DEADLINE && node->now < task->deadline &&
        forward_takes_turns(&task->op) && reply->outcome != OUTCOME_NOT_STORED)
        return; /* its turn is as good as over, and it may be stored: as if it were silent */
    if (!node_away_answered(node, task, peer, reply, forward_is_declined(reply)))
        return; /* the other may do better */
    ensure(task->away.tries > 0);
    if (forward_goes_elsewhere(node, task, peer, reply))
        return;
    if (status_from_wire(reply->status) == STATUS_STALE && task->op.kv.once.stamp > 0) {
        task->away.tries = task->away.declines = 0;
        node_order_name(node, task, reply->revision);
        node_task_begin(node, task);
        return;
    }
    if (status_from_wire(reply->status) == STATUS_STALE && task->away.attempt.limit != 0) {
        forward_raise_limit(node, task, reply);
        return;
    }
    if (node_session_elsewhere(node, task, status_from_wire(reply->status)))
        return;
    if (reply->given)
        node->above->take_over(node, task, reply->given, reply->given_in);
    forward_outcome(node, reply, &outcome);
    /* A refusal that a quorum has confirmed is in the log, and also applies to earlier attempts. */
    task->coord.is_decided = node_op_is_direct(&task->op) && outcome.total > 0;
    /* A silent owner or a failed round of this peer may have stored the write, unless a later round
     * has found its condition false. */
    if (outcome.outcome == OUTCOME_NOT_STORED &&
        (task->away.tries > task->away.declines + 1 || task->coord.is_sent) &&
        !task->coord.is_decided &&
        !(outcome.status == STATUS_PRECONDITION && task->op.kv.once.stamp != 0))
        outcome.outcome = OUTCOME_UNKNOWN;
    task->away.tries--; /* this one answered, those before it did not */
    node_hot_answered(node, task, &outcome);
    node_finish(node, task, &outcome);
}
