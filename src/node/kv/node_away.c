/* node_away.c: an operation at another owner: how it is spelled, what is learned of the owner, and
 * what is done about a slow one.
 *
 *   sent to A -----------------------------------------> answer              A was fast
 *             '-- longer than 19 of 20 --> sent to B --> answer of either    the other is outrun
 *                                                    '-> turn is over        both are silent: C
 *
 * Only reads are asked twice, and few of them: balance keeps the budget. */
#include "node_request_impl.h"

/* A peer of another cell has another list, and there is nothing to compare. */
static uint64_t away_layout(const struct node *node, uint64_t to)
{
    return swim_find(node->swim, to) ? place_layout(node->place) : 0;
}

static struct slice away_etags(const struct op *op, uint8_t buffer[8 * OP_ETAGS_MAX])
{
    const uint64_t archived[SAVED_FIELDS] = {[SAVED_REVISION] = op->kv.archived.revision,
                                             [SAVED_KIND] = op->kv.archived.type,
                                             [SAVED_REPLACES] = op->kv.archived.replaces,
                                             [SAVED_FOREIGN] = op->kv.archived.is_foreign};
    bool is_restore = op_is_update(op, UPDATE_RESTORE);
    size_t count = is_restore ? SAVED_FIELDS : op->etag_count;

    for (size_t i = 0; i < count; i++)
        bytes_store_u64(buffer + 8 * i, is_restore ? archived[i] : op->etags[i]);
    return slice_of(buffer, 8 * count);
}

/* Returns the hash of an Idempotency-Key, followed by the key itself. */
static struct slice away_idempotency(struct node *node, const struct op *op, uint64_t to)
{
    struct writer out;

    if (op->retry_text.size == 0 || !swim_find(node->swim, to))
        return op->idempotency;
    out = effects_writer(node->fx, op->idempotency.size + op->retry_text.size);
    write_slice(&out, op->idempotency);
    write_slice(&out, op->retry_text);
    return writer_done(&out);
}

/* Returns the attempts of an eventual write, or the version of this peer's tail of a log. */
static struct slice away_attempts(struct node *node, const struct node_task *task, uint64_t to,
                                  uint8_t buffer[sizeof(uint64_t)])
{
    uint64_t version = node->above->log_vouch(node, task->op.ns, to);

    bytes_store_u64(buffer, version);
    return version ? slice_of(buffer, sizeof(version)) : node_fence_encode(node, task);
}

bool node_away_send(struct node *node, struct node_task *task, uint64_t to, instant until)
{
    const struct op *op = &task->op;
    uint8_t etags[8 * OP_ETAGS_MAX], version[sizeof(uint64_t)];
    struct frame head = {.priority = 1, .request = task->id, .deadline_ms = node_late_spell(until)};
    struct message message = {
        .kind = MESSAGE_OP,
        .op = {.kind = (uint8_t)op->kind,
               .consistency = (uint8_t)op->consistency,
               .sloppy = op->sloppy,
               .layout = away_layout(node, to),
               .condition = (uint8_t)op->condition,
               .etags = away_etags(op, etags),
               .ns = op->ns,
               .key = op->key,
               .type = node_op_type_byte(op),
               .shows = op->kv.returns_value || op->kv.is_verify,
               .has_removed = op->kv.has_removed,
               .retime = op->kind == OP_DELETE ? (uint8_t)op->kv.bulk : (uint8_t)op->kv.retime,
               .context = op->kv.context,
               .meta = op->kv.meta,
               .body = op->kv.body,
               .ttl_ms = op->kv.ttl_ms,
               .ends_ms =
                   op->kind == OP_DELETE && op->kv.ttl_ms == 0 ? op->kv.time : op->kv.expires_ms,
               .session = op->session,
               .idempotency = away_idempotency(node, op, to),
               .balance = op->balance,
               .client = op->client,
               .fence_of = op->kv.fence.actor,
               .fence = op->kv.fence.stamp,
               .once_by = op->kv.once.actor,
               .once = op->kv.once.stamp,
               .attempts = away_attempts(node, task, to, version),
               .over = op->kv.over,
               .closes = op->kind == OP_DELETE ? op->kv.evicts : op->kv.closes,
               .writer = op->writer,
               .again = op->kv.once.stamp && (op->kv.is_again || task->coord.is_sent ||
                                              task->away.tries > task->away.declines),
               .trace = op->trace}};

    if (!node_send(node, to, &head, &message))
        return false;
    if (task->away.tries < sizeof(task->away.tried) / sizeof(task->away.tried[0]))
        task->away.tried[task->away.tries++] = to;
    balance_started(node->balance, node->now, to);
    metric_add(&node->metrics, METRIC_FORWARDED, 1);
    return true;
}

/* --- what is learned */

static struct balance_result away_result(const struct node *node, const struct node_task *task,
                                         uint64_t peer)
{
    instant sent = peer == task->away.to ? task->away.sent : task->away.sent_too;

    ensure(peer != 0 && (peer == task->away.to || peer == task->away.too));
    return (struct balance_result){.class =
                                       node_op_is_write(&task->op) ? BALANCE_WRITE : BALANCE_READ,
                                   .rtt_us = (uint32_t)(node->now - sent)};
}

/* Forgets one of the two; the other, if there is one, is `away` afterwards. */
static void away_drop(struct node_task *task, uint64_t peer)
{
    if (peer == task->away.to) {
        task->away.to = task->away.too;
        task->away.sent = task->away.sent_too;
    }
    task->away.too = 0;
    if (task->away.early)
        list_remove(&task->in_load);
    blob_drop(&task->away.early);
}

static void away_fail(struct node *node, struct node_task *task, uint64_t peer)
{
    struct balance_result result = away_result(node, task, peer);

    balance_finished(node->balance, node->now, peer, &result);
    away_drop(task, peer);
}

void node_away_failed(struct node *node, struct node_task *task)
{
    while (task->away.to)
        away_fail(node, task, task->away.to);
}

bool node_away_is_at(struct node *node, struct node_task *task, uint64_t peer)
{
    if (task->away.too && (task->away.to == peer || task->away.too == peer)) {
        away_fail(node, task, peer);
        return false;
    }
    return task->away.to == peer;
}

/* Who was outrun did not fail: the route does not name it. */
static void away_outrun(struct node *node, struct node_task *task, uint64_t peer)
{
    struct balance_result result = away_result(node, task, peer);
    uint8_t at = 0;

    balance_outrun(node->balance, node->now, peer, &result);
    away_drop(task, peer);
    for (uint8_t i = 0; i < task->away.tries; i++)
        if (task->away.tried[i] != peer)
            task->away.tried[at++] = task->away.tried[i];
    task->away.tries = at;
}

bool node_away_answered(struct node *node, struct node_task *task, uint64_t peer,
                        const struct message_op_reply *reply, bool is_declined)
{
    struct balance_result result = away_result(node, task, peer);
    uint64_t other = task->away.to == peer ? task->away.too : task->away.to;

    node_peer_note_load(node, peer, reply->load);
    result.load = reply->load;
    result.has_load = result.is_ok = true;
    result.is_busy = status_from_wire(reply->status) == STATUS_OVERLOAD;
    balance_finished(node->balance, node->now, peer, &result);
    if (other && !is_declined)
        away_outrun(node, task, other);
    away_drop(task, peer);
    return task->away.to == 0;
}

/* --- slow reads */

instant node_away_patience(const struct node *node, const struct node_task *task)
{
    ensure(task->away.to != 0);
    if (task->op.kind != OP_GET || task->away.too || node_op_needs_log(node, &task->op))
        return task->away.turn_end;
    return instant_min(task->away.turn_end,
                       task->away.sent + balance_hedge_after(node->balance, BALANCE_READ));
}

/* A hedged read goes to another zone only when the first owner has taken longer than a round trip
 * to that zone. Returns true if the timer was set to that moment. */
static bool away_hedges_later(struct node *node, struct node_task *task, uint64_t to)
{
    const struct swim_view *view = swim_find(node->swim, to);

    if (!node_peer_is_remote(node, to) || node->now >= task->away.sent + view->rtt_us)
        return false;
    heap_set(&node->timers, &task->timer.in_timers,
             instant_min(task->away.turn_end, task->away.sent + view->rtt_us));
    return true;
}

bool node_away_hedge(struct node *node, struct node_task *task)
{
    struct place_owners owners;
    uint64_t ids[SET_MAX];

    ensure(task->step == STEP_AWAY && task->away.to != 0);
    if (node->now >= task->away.turn_end)
        return false;
    heap_set(&node->timers, &task->timer.in_timers, task->away.turn_end);
    if (task->op.kind != OP_GET || task->away.too || !node_key_is_in_cell(node, task->hash_prefix))
        return true;
    owners = place_owners(node->place, place_partition(node->place, task->hash_prefix));
    if (node_forward_owners(node, task, &owners, ids) == 0 ||
        away_hedges_later(node, task, ids[0]) || !node_may_ask(node, QUORUM_HEDGE, true) ||
        !node_away_send(node, task, ids[0], task->deadline))
        return true;
    task->away.too = ids[0];
    task->away.sent_too = node->now;
    return true;
}
