/* etcd_turn.c: the ops that one request is made of. The first request of a peer makes sure that the
 * table is there:
 *
 *   put the mark --> done ----------------------------------------------> what the client wants
 *        |                                                         ^
 *        '--> the namespace is eventual --> make it strong --> again
 *
 * So does a request that finds it gone. Any other write first reads the table, because a restore
 * may have replaced the mark, from which revisions are counted.
 * The mark is an entry that is named by one zero byte. Its first revision stands for the cluster.
 */
#include <stdlib.h>

#include "etcd_impl.h"

static const uint8_t MARK[1];

static struct op turn_op(const struct edge *edge, enum op_kind kind)
{
    return (struct op){.kind = kind,
                       .timeout_ms = ETCD_ASK_MS,
                       .ns = slice_text(edge->config.etcd_ns),
                       .key = slice_text(ETCD_KEY)};
}

static struct op turn_read(const struct edge *edge)
{
    struct op op = turn_op(edge, OP_GET);

    op.kv.is_fresh = true;
    return op;
}

enum edge_verdict etcd_health(struct edge_call *call)
{
    *call->op = turn_op(call->edge, OP_GET);
    call->slot->kind = OP_GET;
    return VERDICT_OP;
}

enum edge_verdict etcd_begin(struct edge_call *call)
{
    if (!edge_words_have("v3 v3beta v3alpha", call->parts[0]))
        return edge_call_fault(call, PROBLEM_NOT_FOUND, "there is no such route");
    return etcd_health(call); /* the same read, for the check of the token */
}

struct etcd_ask *etcd_ask_new(struct edge_call *call, unsigned act_count)
{
    struct etcd_ask *ask = calloc(1, sizeof *ask + act_count * sizeof ask->acts[0]);

    if (!ask)
        (void)edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    else
        ask->edge = call->edge;
    free(call->slot->route_data);
    return call->slot->route_data = ask;
}

/* --- the mark */

/* Puts the mark where it is not there, and shows it where it is: 100 bytes of request. Only a
 * table without any entries gets the mark with a value, which makes its revisions small. */
static struct op turn_mark(const struct etcd_ask *asked, uint8_t *room, size_t size)
{
    struct op op = turn_op(asked->edge, OP_UPDATE);
    struct table_condition test = {.range = {slice_of(MARK, 1), SLICE_NONE},
                                   .field = TABLE_CREATED};
    struct table_op act = {.kind = TABLE_PUT, .range = test.range};
    struct table_builder ask;

    if (!asked->keeps_revisions)
        test.range.to = act.value = slice_of(MARK, 1);
    table_build_begin(&ask, room, size);
    table_build_if(&ask, &test);
    table_build_then(&ask);
    table_build_op(&ask, &act);
    table_build_else(&ask);
    act = (struct table_op){.kind = TABLE_GET, .range = act.range};
    table_build_op(&ask, &act);
    op.kv.update = UPDATE_TABLE;
    op.kv.body = table_build_end(&ask);
    op.kv.returns_value = true;
    return op;
}

/* Reads the mark from the reply to turn_mark. OK; MISSING: the table has other entries but no mark;
 * INCOMPLETE: the reply to a retry does not contain it; FULL. */
static enum status turn_mark_read(const struct etcd_ask *ask, const struct result *result,
                                  struct table_entry *mark)
{
    struct table_reply reply;
    struct table_result got;

    if (result->value_count == 0 || !table_reply_open(result->values[0].body, &reply) ||
        reply.outcome == TABLE_LEASE_GONE || reply.outcome == TABLE_FULL)
        return STATUS_FULL;
    if (reply.is_then) {
        *mark = (struct table_entry){.created = reply.revision,
                                     .value = slice_of(MARK, !ask->keeps_revisions)};
        return STATUS_OK;
    }
    if (reply.outcome == TABLE_REPEATED)
        return STATUS_INCOMPLETE;
    return table_reply_result(&reply, &got) && got.count == 1 && table_reply_entry(&reply, mark)
               ? STATUS_OK
               : STATUS_MISSING;
}

/* Takes the mark from a table that was read, which may have been restored or created again. */
static void turn_mark_refresh(struct edge *edge, const struct result *result)
{
    SCRATCH struct table table;

    if (!etcd_table(result, &table))
        return;
    if (table.entry_count > 0 && slice_equal(table.entries[0].name, slice_of(MARK, 1)))
        etcd_mark_take(edge, &table.entries[0]);
    else
        etcd_peer(edge)->base = 0;
}

/* --- one op after the other */

static bool turn_mark_again(struct http_slot *slot, struct etcd_ask *ask)
{
    uint8_t room[128];
    struct op op = turn_mark(ask, room, sizeof room);

    /* The body has to live until the op is given out: behind what the client wants. */
    ask->turn = TURN_MARK;
    if (!buffer_append(&slot->base.body, op.kv.body.data, op.kv.body.size))
        return false;
    op.kv.body =
        slice_of(slot->base.body.data + slot->base.body.size - op.kv.body.size, op.kv.body.size);
    slot->base.body.size -= op.kv.body.size;
    return flow_continue(&ask->flow, &op);
}

static bool turn_strong(struct etcd_ask *ask)
{
    struct op op = turn_op(ask->edge, OP_SPACE_PUT);

    op.space.is_patch = true;
    op.space.changes = op.space.settings.set = SPACE_CONFLICT;
    op.space.settings.conflict = CONFLICT_STRONG;
    ask->turn = TURN_STRONG;
    return flow_continue(&ask->flow, &op);
}

static bool turn_ask(struct http_slot *slot, struct etcd_ask *ask)
{
    if (ask->op.kind != OP_GET)
        etcd_revisions_resolve(slot);
    ask->turn = TURN_ASK;
    return flow_continue(&ask->flow, &ask->op);
}

/* Continues after the mark was put or read. */
static bool turn_marked(struct http_slot *slot, struct etcd_ask *ask, const struct result *result)
{
    struct table_entry mark;
    enum status status = turn_mark_read(ask, result, &mark);

    if (status != STATUS_OK) {
        ask->keeps_revisions |= status == STATUS_MISSING;
        return status != STATUS_FULL && ++ask->mark_count < MARK_TRIES_MAX &&
               turn_mark_again(slot, ask);
    }
    etcd_mark_take(ask->edge, &mark);
    return turn_ask(slot, ask);
}

static bool turn_again(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct etcd_ask *ask = etcd_ask_of(slot);

    switch (ask->turn) {
    case TURN_READ:
        if (result->status == STATUS_MISSING)
            return turn_mark_again(slot, ask);
        turn_mark_refresh(ask->edge, result);
        return result->status == STATUS_OK && turn_ask(slot, ask);
    case TURN_MARK:
        if (result->status == STATUS_OK)
            return turn_marked(slot, ask, result);
        return result->status == STATUS_NO_ORDER && !ask->is_strong && turn_strong(ask);
    case TURN_STRONG:
        ask->is_strong = true;
        return result->status == STATUS_OK && turn_mark_again(slot, ask);
    case TURN_ASK:
        if (result->kind == OP_GET && result->status == STATUS_MISSING && !ask->is_marked) {
            ask->is_marked = true;
            return turn_mark_again(slot, ask);
        }
        if (result->kind == OP_GET) {
            turn_mark_refresh(ask->edge, result);
            etcd_revisions_resolve(slot);
        }
        return ask->next && ask->next(flow, result);
    }
    return false;
}

/* Begins with the mark, if this peer has not seen it. */
static enum edge_verdict turn_begin(struct edge_call *call)
{
    struct etcd_ask *ask = etcd_ask_of(call->slot);

    ask->flow = (struct flow){.step = turn_again, .op = ask->op};
    ask->turn = TURN_ASK;
    if (ask->op.kind != OP_GET) {
        ask->flow.op = turn_read(call->edge);
        ask->turn = TURN_READ;
    }
    if (etcd_peer(call->edge)->born == 0 && !turn_mark_again(call->slot, ask))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    return edge_call_flow(call, &ask->flow);
}

enum edge_verdict etcd_ask_read(struct edge_call *call)
{
    etcd_ask_of(call->slot)->op = turn_read(call->edge);
    return turn_begin(call);
}

enum edge_verdict etcd_ask_change(struct edge_call *call, struct table_builder *ask)
{
    struct etcd_ask *asked = etcd_ask_of(call->slot);
    struct slice body = table_build_end(ask);

    if (ask->out.is_full || !table_request_is_valid(body))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "etcdserver: too many operations in txn request");
    /* One more is reserved at once, so that the mark does not move it. */
    if (!buffer_reserve(&call->slot->base.body, body.size + 128) ||
        !buffer_append(&call->slot->base.body, body.data, body.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    asked->op = turn_op(call->edge, OP_UPDATE);
    asked->op.kv.update = UPDATE_TABLE;
    asked->op.kv.body = slice_of(call->slot->base.body.data, call->slot->base.body.size);
    asked->op.kv.returns_value = true;
    return turn_begin(call);
}

enum edge_verdict etcd_ask_act(struct edge_call *call, const struct table_op *act)
{
    struct table_builder ask;
    uint8_t room[128];

    table_build_begin(&ask, room, sizeof room);
    table_build_then(&ask);
    table_build_op(&ask, act);
    table_build_else(&ask);
    return etcd_ask_change(call, &ask);
}

bool etcd_ask_keep(struct edge_call *call, const struct table_range *range)
{
    struct buffer *echo = &call->slot->base.body;
    struct etcd_ask *ask = etcd_ask_of(call->slot);

    if (!buffer_reserve(echo, range->from.size + range->to.size + 128))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
    (void)buffer_append(echo, range->from.data, range->from.size);
    (void)buffer_append(echo, range->to.data, range->to.size);
    ask->range.from = slice_of(echo->data, range->from.size);
    ask->range.to = slice_of(echo->data + range->from.size, range->to.size);
    return true;
}

bool etcd_table(const struct result *result, struct table *table)
{
    return result->status == STATUS_OK && result->value_count > 0 &&
           result->values[0].type == TYPE_TABLE && table_read(result->values[0].body, table);
}
