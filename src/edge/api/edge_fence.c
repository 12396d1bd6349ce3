/* edge_fence.c: writes under a lock: ?fence=NS/NAME:TOKEN, or the same as If-Fence.
 *
 *   PUT --> read the lock --the token holds it--> the write, with the token
 *                         '--it does not--> 412
 *
 * Between the two the lock may pass on. So the token goes with the write, and the owners of the key
 * refuse it if the key has seen a later one (struct op, `fence`). */
#include <stdlib.h>
#include "edge_lock.h"
#include "hash.h"

struct fence {
    struct slice lock, ns, name; /* NS/NAME and its parts, in the slot's text */
    bool has_condition;          /* the write has another one */
    bool is_lost;
};

/* The same at every peer, and never 0. */
static uint64_t fence_hash(struct slice lock)
{
    static const uint8_t seed[HASH_SEED_SIZE];

    return hash_sip64(seed, lock.data, lock.size) >> 16 | 1;
}

/* Whoever may not read the lock must not try tokens. */
static bool fence_may(struct edge_call *call, const struct fence *fence)
{
    if (!call->token || ((edge_auth_granted(call->token) & TOKEN_READ) &&
                         token_covers(call->token, fence->ns, fence->name)))
        return true;
    (void)edge_call_fault(call, PROBLEM_FORBIDDEN,
                          "the parameter `fence` needs an API token that may read the lock");
    return false;
}

static bool fence_split(struct edge_call *call, struct slice text, struct fence *fence)
{
    size_t colon = text.size, slash = 0;

    while (colon > 0 && text.data[colon - 1] != ':')
        colon--;
    while (slash < colon && text.data[slash] != '/')
        slash++;
    if (slash == 0 || slash + 2 >= colon ||
        !lock_token_read(slice_of(text.data + colon, text.size - colon), &call->op->kv.fence.stamp))
        return false;
    fence->lock = slice_of(text.data, colon - 1); /* decoded into the slot's text already */
    fence->ns = slice_of(text.data, slash);
    fence->name = slice_of(text.data + slash + 1, colon - slash - 2);
    call->op->kv.fence.actor = fence_hash(fence->lock);
    return true;
}

bool edge_fence_parse(struct edge_call *call)
{
    struct slice text;
    struct fence *fence;

    if (!edge_query_get(call, "fence", &text)) {
        if (!call->head->seen[EDGE_FIELD_IF_FENCE])
            return true;
        text = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_FENCE]);
    } else if (call->head->seen[EDGE_FIELD_IF_FENCE]) {
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "the parameter `fence` and the header If-Fence cannot be combined");
        return false;
    }
    fence = call->slot->asked_for = calloc(1, sizeof *fence);
    if (!fence)
        (void)edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    else if (!fence_split(call, text, fence))
        (void)edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "a fence must have the form NS/NAME:TOKEN and name a lock that the client holds");
    else if (call->slot->unmodified)
        (void)edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the parameter `fence` cannot be combined with If-Unmodified-Since: use If-Match");
    else
        return edge_path_ns(call, fence->ns, &fence->ns) &&
               edge_key_check(call->fault, fence->name) && fence_may(call, fence);
    return false;
}

/* The lock was read: the write is next, if the token holds it. */
static bool fence_again(struct http_slot *slot, const struct result *result)
{
    SCRATCH struct lock_list list;
    struct fence *fence = slot->asked_for;
    const struct lock_place *place = NULL;
    enum status status = lock_list_read(result, &list);

    slot->again = NULL;
    slot->kind = slot->write->kind;
    if (status == STATUS_OK)
        place = lock_list_find(&list, slot->write->kv.fence.stamp);
    if (place && place - list.places < list.holders) {
        /* Of several holders the first came before all others: who is older than that is late. */
        slot->write->kv.fence.stamp = list.places[0].token;
        return true;
    }
    fence->is_lost = status == STATUS_OK || status == STATUS_TYPE;
    free(slot->write);
    slot->write = NULL;
    slot->is_unsent = true;
    return false;
}

enum edge_verdict edge_fence_ask(struct edge_call *call, enum edge_verdict verdict)
{
    struct http_slot *slot = call->slot;
    struct fence *fence = slot->asked_for;
    struct op *op = call->op;

    if (!fence || verdict != VERDICT_OP)
        return verdict;
    if (op->kind == OP_PUT) /* the input moves on; what others send is in there already */
        op->kv.body = slice_of(slot->base.body.data, slot->base.body.size);
    fence->has_condition = op->condition || op->kv.context.size;
    if (!edge_slot_again(slot, op))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    *op = (struct op){.timeout_ms = op->timeout_ms, .ns = fence->ns, .key = fence->name};
    lock_read(op);
    slot->again = fence_again;
    return VERDICT_OP;
}

enum edge_verdict edge_fence_only(struct edge_call *call, struct slice body)
{
    (void)body;
    return edge_fence_ask(call, VERDICT_OP);
}

bool edge_fence_refuses(struct edge_answer *answer, const struct result *result)
{
    const struct fence *fence = answer->slot->asked_for;
    bool is_late = result->status == STATUS_PRECONDITION;
    struct edge_fault fault;
    char lock[200];

    if (!fence || !(fence->is_lost || (is_late && !fence->has_condition)))
        return false;
    edge_text_copy(lock, sizeof lock, fence->lock);
    edge_fault_set(&fault, PROBLEM_PRECONDITION_FAILED,
                   fence->is_lost ? "the token does not hold this lock any more: "
                                  : "the key was already written with a later token of this lock: ",
                   lock, NULL);
    edge_fault_hint(&fault, "stop the work that the lock protects, then acquire the lock again",
                    NULL);
    edge_answer_fault(answer, &fault, NULL);
    return true;
}
