/* node_record_reply.c: what an idempotency record (node_record.c) keeps of the reply to a request
 * for a table or to Redis commands, and the reply that a retry gets from it. */
#include "node_request_impl.h"
#include "table.h"

/* Tables and Redis commands report failure inside a reply whose status is OK. Finds that reply in
 * the object of an outcome, and returns false for other requests. */
static bool record_inner_reply(struct node *node, const struct op *op, struct slice object,
                               struct slice *reply)
{
    struct crdt_object *shown = &node->object_b;

    if (op->kind != OP_UPDATE || (op->kv.update != UPDATE_TABLE && op->kv.update != UPDATE_EDIT) ||
        crdt_object_decode(object, shown) != STATUS_OK || shown->value_count == 0)
        return false;
    *reply = shown->values[0].body;
    return true;
}

/* Returns the part of such a reply that a retry must receive too, or nothing after a success. */
static struct slice record_failure(const struct op *op, struct slice reply)
{
    struct table_reply table;
    bool has_failed = false;

    if (op->kv.update == UPDATE_TABLE)
        has_failed = table_reply_open(reply, &table) &&
                     (table.outcome == TABLE_LEASE_GONE || table.outcome == TABLE_FULL);
    for (struct reader in = reader_over(reply);
         op->kv.update == UPDATE_EDIT && reader_left(&in) > 0 && !in.is_bad;) {
        size_t start = in.at;
        struct edit_answer answer = edit_take_answer(&in);

        if (answer.kind == ANSWER_STOP)
            return slice_of(reply.data + start, in.at - start);
        has_failed |= answer.kind == ANSWER_TEXT && slice_has_prefix(answer.text, slice_text("-"));
    }
    return has_failed && reply.size <= CONTEXT_SIZE_MAX ? reply : SLICE_NONE;
}

bool node_record_failure(struct node *node, const struct op *op, struct slice object,
                         struct slice *failure)
{
    struct slice reply;

    if (!record_inner_reply(node, op, object, &reply))
        return false;
    *failure = record_failure(op, reply);
    return true;
}

/* Returns whether an outcome says "repeated" although the first attempt may have failed. Version
 * 0.1.0 recorded such failures as successes. Its records have a context, which newer ones lack.
 * Only "the `then` branch of a table ran" is reliable in any record. */
bool node_record_is_unverified(struct node *node, const struct op *op,
                               const struct node_outcome *outcome)
{
    struct table_reply table;
    struct slice reply;

    if (op->idempotency.size == 0 || outcome->status != STATUS_OK || outcome->context.size == 0 ||
        !record_inner_reply(node, op, outcome->object, &reply))
        return false;
    if (op->kv.update == UPDATE_EDIT)
        return reply.size == 0;
    return table_reply_open(reply, &table) && table.outcome == TABLE_REPEATED && !table.is_then;
}

/* Builds the reply to a retry: the recorded failure, if there is one. Otherwise a table's reply
 * names only the branch that ran, and the reply to commands (edit.h) is empty. */
struct slice node_record_reply(struct node *node, const struct node_record *done, bool is_table)
{
    struct crdt_object *shown = &node->object_b;
    struct crdt_value value = {.kind = CRDT_VALUE};
    struct writer reply = effects_writer(node->fx, TABLE_REPEATED_SIZE), out;

    if (is_table)
        table_reply_repeated(done->dot.stamp, done->result.is_created, &reply);
    value.body = done->result.object.size > 0 ? done->result.object : writer_done(&reply);
    value.body_size = (uint32_t)value.body.size;
    crdt_object_clear(shown);
    if (crdt_object_write(shown, NULL, CRDT_SHOWN_ACTOR, done->dot.stamp | 1, &value) != STATUS_OK)
        ensure_unreachable();
    out = effects_writer(node->fx, crdt_object_size(shown));
    if (crdt_object_encode(shown, &out) != STATUS_OK)
        ensure_unreachable();
    return writer_done(&out);
}
