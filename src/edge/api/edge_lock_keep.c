/* edge_lock_keep.c: PUT and DELETE /v1/locks: who has a token renews it, says other words, or gives
 * the lock back.
 *
 *   PUT ?token=T         renew --> 200, or 410: it is lost
 *   PUT with a body      read what stands beside the words, then renew and write
 *   DELETE ?token=T      --> 204, also when it was gone */
#include "edge_lock.h"

struct keep {
    struct lock_claim claim;
    struct op op; /* what all its ops share */
    bool is_asked;
};

static enum edge_verdict keep_begin(struct edge_call *call)
{
    static const uint32_t ttls[2] = {TABLE_TTL_MIN_MS, TABLE_TTL_MAX_MS};
    struct keep *keep = lock_begin(call, sizeof *keep);

    if (!keep || !lock_token(call, &keep->claim.token) ||
        !edge_query_duration(call, "ttl", ttls, &keep->claim.ttl_ms))
        return VERDICT_FAULT;
    call->op->idempotency = call->op->session = SLICE_NONE; /* both can be repeated */
    return VERDICT_OP;
}

/* The place is known: it gets the words. */
static bool keep_again(struct http_slot *slot, const struct result *result)
{
    SCRATCH struct lock_list list;
    struct keep *keep = slot->asked_for;
    const struct lock_place *place;
    struct op op = keep->op;

    if (keep->is_asked || lock_list_read(result, &list) != STATUS_OK)
        return false;
    place = lock_list_find(&list, keep->claim.token);
    if (!place)
        return false;
    keep->is_asked = true;
    keep->claim.limit = place->limit;
    keep->claim.since_ms = place->since_ms;
    keep->claim.sender = place->sender;
    lock_renew(&keep->claim, &op);
    return edge_slot_again(slot, &op);
}

enum edge_verdict edge_lock_renew(struct edge_call *call)
{
    return keep_begin(call);
}

enum edge_verdict edge_lock_renew_body(struct edge_call *call, struct slice body)
{
    struct keep *keep = call->slot->asked_for;

    if (!lock_words(call, &keep->claim, body))
        return VERDICT_FAULT;
    keep->op = *call->op;
    keep->claim.has_words = body.size > 0;
    if (keep->claim.has_words) {
        call->slot->again = keep_again;
        lock_read(call->op);
    } else {
        lock_renew(&keep->claim, call->op);
    }
    return VERDICT_OP;
}

void edge_lock_renew_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct lock_list list;
    const struct keep *keep = answer->slot->asked_for;
    enum status status = lock_list_read(result, &list);
    const struct lock_place *place =
        status == STATUS_OK ? lock_list_find(&list, keep->claim.token) : NULL;

    if (status != STATUS_OK)
        lock_refuse(answer, status, result);
    else if (place)
        edge_json_reply(answer, 200, result, lock_place_json(place));
    else if (list.is_known || !list.is_done)
        lock_lost(answer, result);
    else /* it was done before, and the places are not known any more */
        edge_json_reply(answer, 200, result, json_object());
}

enum edge_verdict edge_lock_release(struct edge_call *call)
{
    struct keep *keep;

    if (keep_begin(call) != VERDICT_OP)
        return VERDICT_FAULT;
    keep = call->slot->asked_for;
    lock_leave(&keep->claim, call->op);
    return VERDICT_OP;
}

void edge_lock_release_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct lock_list list;
    enum status status = lock_list_read(result, &list);

    if (status != STATUS_OK) {
        lock_refuse(answer, status, result);
        return;
    }
    edge_answer_head(answer, 204);
    edge_answer_route(answer, result);
    edge_answer_no_store(answer);
    edge_answer_empty(answer);
}
