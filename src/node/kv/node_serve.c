/* node_serve.c: an operation that another edge forwarded to this peer as an owner (node_forward.c).
 */
#include "node_request_impl.h"

/* An operation came when nobody waited for it any more: another owner may have done it since. The
 * answer is for an edge that waits all the same, because we think its words late that are not. */
static void forward_came_late(struct node *node, uint64_t peer, const struct frame *frame,
                              int32_t late_ms)
{
    struct message late = {.kind = MESSAGE_OP_REPLY,
                           .op_reply = {.status = STATUS_DEADLINE, .outcome = OUTCOME_NOT_STORED}};

    metric_add(&node->metrics, METRIC_FORWARDED_LATE, 1);
    node_trace(node, TRACE_OP_LATE, peer, (uint64_t)late_ms, frame->request);
    node_send_reply(node, peer, frame->request, &late);
}

void node_forward_arrived(struct node *node, struct node_link *link, const struct frame *frame,
                          const struct message *message)
{
    struct frame timed = *frame;
    int32_t left = frame->deadline_ms ? node_late_left(&link->late, frame->deadline_ms) : 0;

    if (frame->deadline_ms != 0 && left <= 0) {
        forward_came_late(node, link->peer, frame, -left);
        return;
    }
    timed.deadline_ms = (uint32_t)left;
    node_task_asked(node, link->peer, &timed, message);
}

/* Decodes the fields of MESSAGE_OP that have several meanings. */
static void serve_decode_shared(const struct message_op *asked, struct op *op)
{
    if (op->idempotency.size > sizeof(struct hash16)) {
        op->retry_text = slice_of(op->idempotency.data + sizeof(struct hash16),
                                  op->idempotency.size - sizeof(struct hash16));
        op->idempotency.size = sizeof(struct hash16);
    }
    if (op->kind == OP_DELETE && op->kv.ttl_ms == 0) {
        op->kv.time = asked->ends_ms;
        op->kv.expires_ms = 0;
    }
    if (op->kind != OP_DELETE)
        op->kv.update = (enum update_kind)asked->type;
    else if (asked->type == TYPE_BYTE_EMPTIED)
        op->kv.is_emptied = true;
    else
        op->kv.only_type = (enum value_type)asked->type;
    for (; op->etag_count < asked->etags.size / 8; op->etag_count++)
        op->etags[op->etag_count] = bytes_load_u64(asked->etags.data + 8 * op->etag_count);
    if (!op_is_update(op, UPDATE_RESTORE))
        return;
    op->kv.archived.revision = op->etags[SAVED_REVISION];
    op->kv.archived.type = (enum value_type)(uint8_t)op->etags[SAVED_KIND];
    op->kv.archived.replaces = op->etags[SAVED_REPLACES] != 0;
    op->kv.archived.is_foreign = op->etags[SAVED_FOREIGN] != 0;
    op->etag_count = 0;
}

/* Another edge asks us, an owner, to run an operation; `deadline_ms` is how long it waits yet. */
void node_task_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message)
{
    const struct message_op *asked = &message->op;
    struct op op = {.kind = (enum op_kind)asked->kind,
                    .kv.returns_value = asked->shows,
                    .kv.bulk = asked->kind == OP_DELETE ? (enum op_bulk)asked->retime : BULK_NO,
                    .kv.has_removed = asked->has_removed,
                    .kv.retime =
                        asked->kind == OP_DELETE ? RETIME_NO : (enum op_retime)asked->retime,
                    .kv.is_verify = asked->kind == OP_LOOKUP && asked->shows,
                    .consistency = (enum consistency)asked->consistency,
                    .sloppy = asked->sloppy,
                    .condition = asked->condition,
                    .ns = asked->ns,
                    .key = asked->key,
                    .kv.context = asked->context,
                    .kv.meta = asked->meta,
                    .kv.body = asked->body,
                    .kv.ttl_ms = asked->ttl_ms,
                    .kv.expires_ms = asked->ends_ms,
                    .session = asked->session,
                    .idempotency = asked->idempotency,
                    .balance = asked->balance,
                    .client = asked->client,
                    .kv.once = {asked->once_by, asked->once},
                    .kv.over = asked->over,
                    .kv.closes = asked->kind == OP_DELETE ? 0 : asked->closes,
                    .kv.evicts = asked->kind == OP_DELETE ? asked->closes : 0,
                    .writer = asked->writer,
                    .kv.fence = {asked->fence_of, asked->fence},
                    .kv.is_again = asked->again,
                    .trace = asked->trace};
    struct node_task *task;

    serve_decode_shared(asked, &op);
    if (!op_is_kv(&op) || !store_name_is_sound(op.key) || !node_update_is_sound(node, &op) ||
        (node_op_is_edit(&op) && op.kv.once.stamp == 0))
        return;
    if (node->place && asked->layout && asked->layout != place_layout(node->place))
        node_place_differs(node, peer);
    task = node_task_for(node, TASK_OP, &op);
    if (!task) {
        struct message busy = {
            .kind = MESSAGE_OP_REPLY,
            .op_reply = {.status = STATUS_OVERLOAD, .outcome = OUTCOME_NOT_STORED}};

        node_send_reply(node, peer, frame->request, &busy);
        return;
    }
    task->origin = peer;
    task->request = frame->request;
    if (asked->attempts.size == sizeof(uint64_t)) {
        task->away.tail_version = bytes_load_u64(asked->attempts.data);
        task->away.tail_layout = asked->layout;
    } else {
        node_fence_decode(task, asked->attempts);
    }
    if (node->is_founded)
        node_task_hash(node, task);
    node_task_timed(node, task, frame->deadline_ms);
    node_task_begin(node, task);
}
