/* resp_multi.c: transactions. In a strong namespace, the watched keys and the commands after MULTI
 * wait in a queue (resp_queue.c), and EXEC runs them as one program.
 *
 * Elsewhere there are no transactions. But clients send MULTI, commands and EXEC in one piece and
 * read the answers afterwards, so a MULTI that is only refused would leave the commands to be
 * carried out one by one. Therefore it is taken, and what stands between it and EXEC is refused:
 *
 *    MULTI +OK   INCR a -ERR, not carried out   EXEC -EXECABORT
 *
 * OK is also what tells clients that wait for each answer that they must send EXEC or DISCARD;
 * after an error they would not, and lend the connection to somebody else. */
#include "redis.h"
#include "resp.h"

/* --- commands that wait */

bool resp_is_in_multi(const struct resp_call *call)
{
    return call->resp->multi != MULTI_NONE && !(call->command->flags & CMD_UNQUEUED);
}

void resp_refuse(struct resp *resp)
{
    resp->multi = MULTI_REFUSED;
}

bool resp_queue(struct resp_call *call)
{
    if (!resp_is_ordered(call))
        return edge_refuse(call->fault, PROBLEM_NOT_IMPLEMENTED,
                           "not executed: transactions need a namespace with conflict=strong. Send "
                           "the commands without MULTI");
    if (redis_may_grow(call->command->flags, call->args)) {
        if (resp_is_full(call->resp))
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "-" REDIS_OOM);
        call->resp->has_queued_growth = true;
    }
    if (!resp_queue_add(call))
        return false;
    if (call->resp->multi == MULTI_EMPTY)
        call->resp->multi = MULTI_QUEUED;
    return true;
}

RESP_RENDER(resp_multi)
{
    (void)result;
    if (call->resp->multi != MULTI_NONE)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "MULTI calls can not be nested");
    call->resp->multi = MULTI_EMPTY;
    return resp_ok(call);
}

RESP_RENDER(resp_discard)
{
    (void)result;
    if (call->resp->multi == MULTI_NONE)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "DISCARD without MULTI");
    resp_forget_all(call->resp);
    return resp_ok(call);
}

/* --- keys that must not change */

/* A key without a row has revision 0, and has it again when it was set, deleted and garbage
 * collected. So WATCH gives such a key a tombstone with a revision of its own, which never returns.
 */
static enum resp_verdict watch_mark(struct resp_call *call)
{
    static const struct edit_step steps[] = {
        {.kind = EDIT_IF_REVISION},
        {.kind = EDIT_SET},
        {.kind = EDIT_DELETE, .flags = EDIT_TTL, .number = EDIT_HOLD_MS}};
    uint8_t bytes[sizeof steps / sizeof steps[0] * EDIT_STEP_SIZE];
    struct writer out = writer_over(bytes, sizeof bytes);
    struct slice kept;

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        edit_put(&out, &steps[i]);
    if (!resp_text(call, writer_done(&out), &kept))
        return RESP_FAULT;
    resp_edit_ask(call, kept);
    return RESP_OP;
}

RESP_BUILD(resp_watch)
{
    if (call->resp->multi != MULTI_NONE)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "WATCH inside MULTI is not allowed");
    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "WATCH needs a namespace with conflict=strong");
    if (!resp_key(call, call->part[0]))
        return RESP_FAULT;
    return call->slot->resp.step == 0 ? RESP_OP : watch_mark(call);
}

/* Neither the expiry of a key nor that of a hash field changes the revision at once. */
static void watch_note_expiry(struct resp_call *call, const struct result_value *value)
{
    uint64_t field_ms = value->type == TYPE_REDIS ? redis_next_expiry(value->body) : 0;
    uint64_t *first_ms = &call->resp->watch_expiry_ms;

    if (value->expires_ms > 0 && value->expires_ms < *first_ms)
        *first_ms = value->expires_ms;
    if (field_ms > call->conn->edge->wall_ms && field_ms < *first_ms)
        *first_ms = field_ms;
}

RESP_RENDER(resp_watched)
{
    struct slice name;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->revision <= 1)
        return call->slot->resp.step == 0 ? RESP_OP
                                          : resp_fault(call, PROBLEM_OVERLOADED,
                                                       "the key could not be watched: try again");
    if (!call->resp->queue)
        call->resp->watch_expiry_ms = UINT64_MAX;
    if (call->slot->resp.step == 0 && result->status == STATUS_OK && result->value_count > 0)
        watch_note_expiry(call, result->values);
    resp_args(call);
    return resp_key_name(call, call->part[0], &name) &&
                   resp_queue_watch(call, name, result->revision)
               ? RESP_DONE
               : RESP_FAULT;
}

RESP_RENDER(resp_unwatch)
{
    (void)result;
    resp_forget_all(call->resp);
    return resp_ok(call);
}

/* --- EXEC */

/* The revision of a key shows its expiry only after its next write. */
static bool exec_watch_has_expired(const struct resp_call *call)
{
    return resp_queue_watched(call->resp).size > 0 &&
           call->conn->edge->wall_ms >= call->resp->watch_expiry_ms;
}

static bool exec_lacks_space(const struct resp *resp)
{
    return resp->has_queued_growth && resp_is_full(resp);
}

bool resp_exec_runs(const struct resp_call *call)
{
    const struct resp *resp = call->resp;

    return (resp->multi == MULTI_QUEUED ||
            (resp->multi == MULTI_EMPTY && resp_queue_watched(resp).size > 0)) &&
           !exec_watch_has_expired(call) && !exec_lacks_space(resp);
}

/* Answers an EXEC that has no program. */
RESP_RENDER(resp_exec)
{
    enum resp_multi multi = call->resp->multi;

    (void)result;
    if (multi == MULTI_NONE)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "EXEC without MULTI");
    if (multi == MULTI_REFUSED)
        EDGE_PUT(call->out, "-EXECABORT Transaction discarded because of previous errors.\r\n");
    else if (exec_lacks_space(call->resp))
        EDGE_PUT(call->out, "-EXECABORT Transaction discarded because of: " REDIS_OOM "\r\n");
    else if (exec_watch_has_expired(call))
        edge_put_text(call->out, resp_null_array(call->resp));
    else if (resp_exec_runs(call))
        EDGE_PUT(call->out, "-EXECABORT Transaction discarded because of: no memory\r\n");
    else
        resp_put_count(call->out, 0);
    resp_forget_all(call->resp);
    return RESP_DONE;
}
