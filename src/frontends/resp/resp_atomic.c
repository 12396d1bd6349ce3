/* resp_atomic.c: DEL, MGET and the like in a strong namespace, when no program can run them: they
 * have too many keys or bytes, a key has a type that Redis does not have, or a disk has no space
 * for locks. The keys are then used one by one (resp_parts.c), under a namespace lock. */
#include "resp.h"
#include "txn.h"

static bool atomic_can_lock(const struct resp_call *call)
{
    return call->command->flags & CMD_MULTI_KEY && !(call->command->flags & CMD_GROWS);
}

bool resp_atomic_is_better(struct resp_call *call)
{
    resp_args(call);
    call->resp->atomic.is_locking = atomic_can_lock(call) && call->count - 1 > TXN_PARTS_MAX;
    return call->resp->atomic.is_locking;
}

bool resp_atomic_falls_back(struct resp_call *call, enum status status, bool is_local)
{
    call->resp->atomic.is_locking =
        atomic_can_lock(call) &&
        (status == STATUS_TYPE ||
         (is_local && (status == STATUS_TOO_LARGE || status == STATUS_NO_SPACE)));
    return call->resp->atomic.is_locking;
}

/* Locks the keys that share the prefix of all arguments. A token that covers the arguments also
 * covers that prefix. */
RESP_BUILD(resp_atomic_lock_ask)
{
    struct slice prefix = call->part[0];

    for (uint32_t i = 1; i < call->slot->resp.parts; i++)
        while (!slice_has_prefix(call->part[i], prefix))
            prefix.size--;
    call->op->kind = OP_NSLOCK;
    call->op->nslock.names = call->op->ns;
    return prefix.size == 0 || resp_key_name(call, prefix, &call->op->nslock.prefix) ? RESP_OP
                                                                                     : RESP_FAULT;
}

RESP_RENDER(resp_atomic_lock_done)
{
    struct resp_atomic *atomic = &call->resp->atomic;

    if (atomic->lock && result->status != STATUS_OK)
        return call->command->scope == SCOPE_WRITE ? resp_atomic_partly(call, result)
                                                   : resp_refused(call, result);
    if (atomic->lock && call->command->join == JOIN_LIST) {
        resp_put_count(call->out, call->slot->resp.parts);
        edge_put_slice(call->out, buffer_slice(&call->slot->base.text));
    }
    if (atomic->lock)
        return RESP_DONE;
    if (result->status != STATUS_OK && result->status != STATUS_UNSUPPORTED)
        return resp_refused(call, result);
    atomic->lock = result->status == STATUS_OK ? result->lock : 0;
    atomic->is_locking = false;
    return RESP_OP;
}

enum resp_verdict resp_atomic_partly(struct resp_call *call, const struct result *result)
{
    struct edge_fault cause;

    if (result->status == STATUS_CONFLICT)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "the deletion was interrupted because other clients needed the same keys",
                          RESP_PARTLY_DONE);
    (void)resp_refused(call, result);
    cause = *call->fault;
    if ((cause.problem == PROBLEM_QUORUM_TIMEOUT || cause.problem == PROBLEM_QUORUM_UNREACHABLE) &&
        result->outcome != OUTCOME_UNKNOWN) /* that is the outcome of one step only */
        return resp_fault(call, PROBLEM_BAD_REQUEST, "-NOQUORUM unknown 0/0 ", cause.detail,
                          RESP_PARTLY_DONE);
    return resp_fault(call, cause.problem, cause.detail, RESP_PARTLY_DONE);
}
