/* node_quorum.c: between quorum and the other owners: its questions become messages, their messages
 * answers, and what it says becomes work for whoever runs the operation. */
#include "node_request_impl.h"
#include "hint/node_hint.h"
#include "gc/node_gc.h"

/* Adds the fields of a write that come from its task. A repair has no task. */
static void quorum_describe(struct node *node, uint64_t request, struct message_put_obj *put)
{
    const struct node_task *task = node_task_find(node, request);

    put->reserve = task && task->may_use_reserve;
    put->dated = task ? task->dated : 0;
    put->writer = task && node_history_is_on(node, task->op.ns) ? task->op.writer : 0;
    if (task && node_task_runs(task)) {
        put->sequenced_by = task->coord.sequenced.actor;
        put->sequenced_kind = task->coord.sequenced.kind;
    }
}

/* Adds the fields of a read that come from its task. */
static void quorum_describe_read(struct node *node, uint64_t request, struct message_get_obj *get)
{
    const struct node_task *task = node_task_find(node, request);

    if (task && node_task_runs(task)) {
        get->partition = task->coord.partition_hash;
        get->ballot = task->coord.ballot.stamp;
    }
}

void node_quorum_send(struct node *node, const struct quorum_output *ask)
{
    uint8_t room[SYNC_BALLOT_SIZE_MAX];
    struct frame head = {
        .priority = 1, .request = ask->id, .deadline_ms = node_late_spell(ask->deadline)};
    struct message message = {.kind = MESSAGE_NONE};

    ensure(ask->to != node->self);
    if (ask->kind == QUORUM_SEND_PUT && ask->id == 0 &&
        ask->gc < node_gc_number_of(node, ask->ns, ask->key)) {
        /* What was read before a drop is not sent after it. */
        node_trace(node, TRACE_GC_REPAIR_SKIPPED, node_partition_of(node, ask->ns, ask->key),
                   ask->gc, 0);
        return;
    }
    if (ask->kind == QUORUM_SEND_PUT)
        message = (struct message){.kind = MESSAGE_PUT_OBJ,
                                   .put_obj = {.layout = ask->layout,
                                               .ns = ask->ns,
                                               .key = ask->key,
                                               .object = ask->object,
                                               .gc = ask->gc,
                                               .ballot = node_sloppy_ballot(node, ask, room),
                                               .trace = node_trace_of(node, ask->id)}};
    else if (ask->ballot)
        message = (struct message){.kind = MESSAGE_PREPARE,
                                   .prepare = {.layout = ask->layout,
                                               .ns = ask->ns,
                                               .key = ask->key,
                                               .ballot = ask->ballot,
                                               .trace = node_trace_of(node, ask->id)}};
    else
        message = (struct message){.kind = MESSAGE_GET_OBJ,
                                   .get_obj = {.layout = ask->layout,
                                               .digest = ask->digest,
                                               .ns = ask->ns,
                                               .key = ask->key,
                                               .trace = node_trace_of(node, ask->id)}};
    if (ask->kind == QUORUM_SEND_PUT)
        quorum_describe(node, ask->id, &message.put_obj);
    if (message.kind == MESSAGE_GET_OBJ)
        quorum_describe_read(node, ask->id, &message.get_obj);
    if (ask->kind == QUORUM_SEND_PUT && ask->id == 0) {
        metric_add(&node->metrics, METRIC_READ_REPAIRS, 1);
        node_trace(node, TRACE_READ_REPAIR, ask->to, 0, 0);
    }
    if (ask->kind == QUORUM_SEND_GET)
        balance_started(node->balance, node->now, ask->to);
    if (ask->kind == QUORUM_SEND_PUT && slice_equal(ask->ns, slice_text(LOG_NAMESPACE)) &&
        node->above->log_delays(node, ask->to, &head, &message.put_obj))
        return;
    (void)node_send(node, ask->to, &head, &message); /* silence is a failure quorum understands */
}

/* An owner has stored what it was sent, or refuses to. */
static void quorum_acked(struct node *node, uint64_t peer, uint64_t request, enum status status)
{
    if (!node_hint_answered(node, peer, request, status))
        quorum_put_ack(node->quorum, node->now, request, peer, status);
}

/* The same for the requests an acknowledgement names beside its own. They are copied first: what
 * follows from one may end the link, and with it the message. */
static void quorum_acked_too(struct node *node, uint64_t peer, struct slice requests,
                             enum status status)
{
    struct reader in = reader_over(effects_copy(node->fx, requests));

    while (reader_left(&in) >= sizeof(uint64_t))
        quorum_acked(node, peer, read_u64(&in), status);
}

static void quorum_note_siblings(struct node *node, uint64_t request, uint8_t siblings)
{
    struct node_task *task = node_task_find(node, request);

    if (!task || !node_task_runs(task))
        return;
    task->coord.has_siblings = true;
    task->coord.is_below_fence |= siblings > 1;
}

/* An owner has promised a higher ballot to somebody else: the next one is above it. */
static void quorum_refused(struct node *node, uint64_t request, uint64_t promised)
{
    struct node_task *round = promised ? node_task_find(node, request) : NULL;

    if (round && round->kind == TASK_ROUND && promised > round->round.ballot_floor)
        round->round.ballot_floor = promised;
    if (round && node_task_runs(round) && promised > round->coord.ballot.refused)
        round->coord.ballot.refused = promised;
}

void node_quorum_answered(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message *message)
{
    struct quorum_answer answer = {.from = peer};
    uint64_t layout = 0;

    if (message->kind == MESSAGE_PUT_ACK) {
        answer.status = status_from_wire(message->put_ack.status);
        layout = message->put_ack.layout;
        balance_heard(node->balance, node->now, peer, message->put_ack.load);
        node_peer_note_load(node, peer, message->put_ack.load);
        if (answer.status == STATUS_STALE)
            answer.status = STATUS_LAYOUT;
        if (message->put_ack.siblings)
            quorum_note_siblings(node, frame->request, message->put_ack.siblings);
        quorum_acked(node, peer, frame->request, answer.status);
        quorum_acked_too(node, peer, message->put_ack.more, answer.status);
    } else if (message->kind == MESSAGE_OBJ) {
        answer.status = status_from_wire(message->obj.status);
        answer.object = message->obj.object;
        layout = message->obj.layout;
        balance_heard(node->balance, node->now, peer, message->obj.load);
        answer.gc = message->obj.gc;
        node_history_raise(node, message->obj.floor);
        quorum_refused(node, frame->request, message->obj.promised);
        if (!node_verify_answered(node, frame->request, &answer)) {
            if (node_gc_is_apart(node, frame->request, &answer))
                answer.status = STATUS_LAYOUT;
            quorum_get_answer(node->quorum, node->now, frame->request, &answer);
        }
    } else if (message->kind == MESSAGE_SCANNED) {
        answer.status = status_from_wire(message->scanned.status);
        answer.items = message->scanned.items;
        answer.is_last = message->scanned.is_last;
        answer.reach = message->scanned.reach;
        answer.epochs = message->scanned.epochs;
        layout = message->scanned.layout;
        quorum_scanned(node->quorum, node->now, frame->request, &answer);
    } else {
        answer.status = status_from_wire(message->rows.status);
        answer.items = message->rows.items;
        answer.is_last = message->rows.is_last;
        answer.has_passed = message->rows.has_passed;
        answer.epochs = message->rows.epochs;
        layout = message->rows.layout;
        quorum_rows(node->quorum, node->now, frame->request, &answer);
    }
    if (answer.status == STATUS_LAYOUT && node->place && layout != place_layout(node->place))
        node_place_differs(node, peer);
}

/* Tells whether the copy of an earlier time, theirs or ours, has nothing that may have been dropped
 * since: no row, or what the other copy says as well. */
static bool quorum_brings_nothing(struct node *node, const struct node_task *task,
                                  const struct quorum_answer *answer, bool is_ours_earlier)
{
    struct crdt_object *ours = &node->object_a, *theirs = &node->object_b;
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row;
    enum status status = node_row_get(node, node_task_key(task, room), false, &row);

    crdt_object_clear(ours);
    crdt_object_clear(theirs);
    if ((status != STATUS_OK && status != STATUS_MISSING) ||
        (status == STATUS_OK && crdt_object_decode(row, ours) != STATUS_OK) ||
        (answer->status == STATUS_OK && crdt_object_decode(answer->object, theirs) != STATUS_OK))
        return false;
    return is_ours_earlier ? crdt_object_dominates(theirs, ours)
                           : crdt_object_dominates(ours, theirs);
}

/* Returns whether a replica's reply cannot be used, because its GC epoch differs from this peer's.
 * The peer with the older epoch is notified, and the read is repeated. */
bool node_gc_is_apart(struct node *node, uint64_t request, const struct quorum_answer *answer)
{
    const struct node_task *task = node_task_find(node, request);
    bool differs = answer->status == STATUS_OK || answer->status == STATUS_MISSING;
    bool is_lacking;

    if (!task || (!differs && answer->status != STATUS_NOT_MODIFIED))
        return false;
    if (answer->gc <= node_gc_number(node, task->hash_prefix))
        return differs && node_gc_is_stale(node, answer->from, task->hash_prefix, answer->gc) &&
               !quorum_brings_nothing(node, task, answer, false);
    /* A recovering peer ignores its row in a read. But an eventual write is merged into that row,
     * which may hold collected values and is about to be purged. So the write waits. */
    is_lacking = node_lacks_prefix(node, task->hash_prefix);
    if (is_lacking ? !node_task_runs(task) || !node_op_is_eventual_write(&task->op) : !differs)
        return false;
    node_gc_level_send(node, answer->from, place_partition(node->place, task->hash_prefix));
    return is_lacking || !quorum_brings_nothing(node, task, answer, true);
}
