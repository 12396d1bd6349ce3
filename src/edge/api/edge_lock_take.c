/* edge_lock_take.c: POST /v1/locks: a client wants a lock, and perhaps waits for it.
 *
 *   JOIN --first--> 201          JOIN: one more place, behind all others
 *     |                          LOOK: wait for the next change of the table
 *     +--> LOOK --first--> RENEW --> 201
 *     |     | '--due-----> RENEW --> LOOK ...
 *     |     '--time is up--.
 *     '--does not wait----> LEAVE --> 423
 *
 * The place is renewed here as long as the client listens. When it hangs up nothing more is asked,
 * and the place goes with its lease.
 *
 * A request that is repeated finds the place that the first one got by the hash of its
 * Idempotency-Key, and goes on there, through any peer. So a client can wait in many short requests
 * and hear soon that a peer is gone: keep=true leaves it its place, and LOOK comes first. */
#include "edge_lock.h"
#include "ensure.h"
#include "hash.h"

#define TTL_DEFAULT_MS 10000u
#define LOOK_MIN_MS 10u /* less is not worth waiting for */

enum take_turn { TAKE_JOIN, TAKE_LOOK, TAKE_RENEW, TAKE_LEAVE };
enum take_end { TAKE_FAILED, TAKE_HELD, TAKE_LOCKED, TAKE_LIMIT };

/* The request, from its head to its answer. */
struct take {
    struct lock_claim claim;
    enum take_turn turn;
    enum take_end end;
    uint32_t ttl_ms, wait_ms;
    struct op op;          /* what all its ops share */
    bool is_renewed;       /* this request has renewed the place, or made it, */
    instant sent;          /* and asked for that last at */
    enum status status;    /* FAILED: why */
    uint32_t others_limit; /* LIMIT: that of the holders */
    bool may_read;         /* the client may know who holds the lock */
    bool keeps;            /* the client comes again for its place */
};

/* --- what is asked next */

static bool take_ask(struct http_slot *slot, enum take_turn turn, struct op *op)
{
    struct take *take = slot->asked_for;

    take->turn = turn;
    op->trace = slot->trace;
    if (turn != TAKE_LOOK && turn != TAKE_LEAVE) {
        take->sent = slot->heard;
        take->is_renewed = true;
    }
    if (edge_slot_again(slot, op))
        return true;
    take->end = TAKE_FAILED;
    take->status = STATUS_MEMORY;
    return false;
}

static bool take_join(struct http_slot *slot)
{
    struct take *take = slot->asked_for;
    struct op op = take->op;

    lock_join(&take->claim, &op);
    return take_ask(slot, TAKE_JOIN, &op);
}

static bool take_renew(struct http_slot *slot, uint64_t token, uint64_t spare)
{
    struct take *take = slot->asked_for;
    struct op op = take->op;

    take->claim.token = token;
    take->claim.spare = spare;
    lock_renew(&take->claim, &op);
    return take_ask(slot, TAKE_RENEW, &op);
}

static bool take_leave(struct http_slot *slot, enum take_end end)
{
    struct take *take = slot->asked_for;
    struct op op = take->op;

    take->end = end;
    lock_leave(&take->claim, &op);
    return take_ask(slot, TAKE_LEAVE, &op);
}

static bool take_look(struct http_slot *slot, uint64_t etag, instant until)
{
    struct op op = ((struct take *)slot->asked_for)->op;

    lock_read(&op);
    op.wait_ms = (uint32_t)((until - slot->heard) / 1000);
    op.condition = CONDITION_NONE_MATCH;
    op.etags[op.etag_count++] = etag;
    return take_ask(slot, TAKE_LOOK, &op);
}

/* --- what an answer means */

/* The client's place: of a request that was repeated the first one that it got. */
static const struct lock_place *take_place(const struct take *take, const struct lock_list *list)
{
    for (uint32_t i = 0; take->claim.sender && i < list->count; i++)
        if (list->places[i].sender == take->claim.sender)
            return &list->places[i];
    return lock_list_find(list, take->claim.token);
}

/* It is not the client's turn. */
static bool take_waits(struct http_slot *slot, uint64_t etag)
{
    struct take *take = slot->asked_for;
    instant end = instant_add(slot->asked, INSTANT_MS(take->wait_ms));
    instant due = instant_add(take->sent, INSTANT_MS(take->ttl_ms) / 3);
    instant least = instant_add(slot->heard, INSTANT_MS(LOOK_MIN_MS));

    if (end <= least && take->keeps) {
        take->end = TAKE_LOCKED;
        return false;
    }
    if (end <= least)
        return take_leave(slot, TAKE_LOCKED);
    if (due <= least)
        return take_renew(slot, take->claim.token, 0);
    return take_look(slot, etag, instant_min(end, due));
}

static bool take_judge(struct http_slot *slot, const struct lock_list *list, uint64_t etag)
{
    struct take *take = slot->asked_for;
    const struct lock_place *place;
    bool is_new = take->turn == TAKE_JOIN;

    if (is_new)
        take->claim.token = list->revision;
    place = take_place(take, list);
    if (!place && !is_new) /* it was not renewed in time: there is one behind all others */
        return take_join(slot);
    take->status = STATUS_CORRUPT;
    if (!place)
        return false;
    if (is_new && place->token != list->revision)
        return take_renew(slot, place->token, list->revision);
    take->claim.token = place->token;
    if (place - list->places < list->holders) {
        take->end = TAKE_HELD; /* and the whole time to live is left */
        return take->turn == TAKE_LOOK && take_renew(slot, place->token, 0);
    }
    take->others_limit = list->places[0].limit;
    if (is_new && take->others_limit != take->claim.limit)
        return take_leave(slot, TAKE_LIMIT);
    if (!take->is_renewed)
        return take_renew(slot, place->token, 0);
    return take_waits(slot, etag);
}

static bool take_again(struct http_slot *slot, const struct result *result)
{
    SCRATCH struct lock_list list;
    struct take *take = slot->asked_for;

    if (take->turn == TAKE_LEAVE)
        return false; /* its place goes in any case */
    if (!take->is_renewed && take->turn == TAKE_JOIN) {
        take->sent = slot->asked;
        take->is_renewed = true;
    }
    take->end = TAKE_FAILED;
    take->status = lock_list_read(result, &list);
    if (take->status != STATUS_OK) /* who repeats the request finds the place again */
        return take->turn == TAKE_LOOK && !take->claim.sender && take_leave(slot, TAKE_FAILED);
    if (!list.is_known) /* it was done before: by now others may have come and gone */
        return take_renew(slot, take->turn == TAKE_JOIN ? list.revision : take->claim.token, 0);
    return take_judge(slot, &list, result->etag);
}

/* --- the request */

enum edge_verdict edge_lock_take(struct edge_call *call)
{
    static const uint32_t ttls[2] = {TABLE_TTL_MIN_MS, TABLE_TTL_MAX_MS};
    static const uint32_t waits[2] = {0, WAIT_MAX_MS};
    static const uint8_t seed[HASH_SEED_SIZE];
    struct slice once = call->op->idempotency;
    struct take *take = lock_begin(call, sizeof *take);
    int keep = edge_query_choice(call, "keep", "true false");

    if (!take || keep == -2)
        return VERDICT_FAULT;
    take->ttl_ms = TTL_DEFAULT_MS;
    take->claim.limit = 1;
    if (!edge_query_duration(call, "ttl", ttls, &take->ttl_ms) ||
        !edge_query_duration(call, "wait", waits, &take->wait_ms) ||
        !edge_query_number(call, "limit", TABLE_ENTRIES_MAX, &take->claim.limit))
        return VERDICT_FAULT;
    if (keep == 0 && once.size == 0)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "`keep=true` needs an Idempotency-Key, which identifies the position in the queue");
    take->keeps = keep == 0;
    take->claim.ttl_ms = take->ttl_ms;
    take->claim.since_ms = call->edge->wall_ms;
    take->claim.sender = once.size ? hash_sip64(seed, once.data, once.size) | 1 : 0;
    take->may_read = !call->token || (edge_auth_granted(call->token) & TOKEN_READ);
    call->op->idempotency = call->op->session = SLICE_NONE;
    call->slot->is_stream = take->wait_ms > 0; /* nothing is read behind it meanwhile */
    call->slot->again = take_again;
    call->slot->kind = OP_UPDATE;
    return VERDICT_OP;
}

enum edge_verdict edge_lock_take_body(struct edge_call *call, struct slice body)
{
    struct take *take = call->slot->asked_for;

    take->op = *call->op;
    if (!lock_words(call, &take->claim, body))
        return VERDICT_FAULT;
    if (take->keeps) {
        take->turn = TAKE_LOOK;
        lock_read(call->op);
    } else {
        lock_join(&take->claim, call->op);
    }
    return VERDICT_OP;
}

/* --- the answer */

static void take_held(struct edge_answer *answer, const struct result *result)
{
    const struct take *take = answer->slot->asked_for;
    char number[EDGE_NUMBER_TEXT];
    const char *token = edge_text_number(number, take->claim.token);
    json_t *body = json_object();

    edge_json_put(body, "token", json_string(token));
    edge_json_put(body, "ttl_ms", json_integer(take->ttl_ms));
    edge_json_put(body, "limit", json_integer(take->claim.limit));
    edge_answer_head(answer, 201);
    edge_answer_route(answer, result);
    edge_answer_no_store(answer);
    EDGE_PUT(&answer->out, "Gossamer-Token: ");
    edge_put_text(&answer->out, token);
    EDGE_PUT(&answer->out, "\r\n");
    edge_answer_json(answer, body);
}

/* "held by token 7 since 2026-12-21T10:00:00Z: host-3" */
static void take_locked(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct lock_list list;
    const struct take *take = answer->slot->asked_for;
    const struct lock_place *holder = &list.places[0];
    struct edge_fault fault;
    char number[EDGE_NUMBER_TEXT], words[200], since[25] = "";
    bool is_told = lock_list_read(result, &list) == STATUS_OK && list.holders > 0;

    edge_fault_set(&fault, PROBLEM_LOCKED, "another client holds the lock", NULL);
    if (is_told && take->may_read) {
        date_rfc3339(holder->since_ms, since);
        edge_fault_set(&fault, PROBLEM_LOCKED, "held by token ",
                       edge_text_number(number, holder->token), ", requested at ", since,
                       holder->words.size ? ": " : "",
                       edge_text_copy(words, sizeof words, holder->words), NULL);
    }
    edge_fault_hint(&fault, "wait=30s waits for it", NULL);
    edge_answer_fault(answer, &fault, result);
}

static void take_limit(struct edge_answer *answer, const struct result *result)
{
    const struct take *take = answer->slot->asked_for;
    char theirs[EDGE_NUMBER_TEXT], ours[EDGE_NUMBER_TEXT];
    struct edge_fault fault;

    edge_fault_set(&fault, PROBLEM_CONFLICT, "the current holders and waiters use limit=",
                   edge_text_number(theirs, take->others_limit), ", but this request uses ",
                   edge_text_number(ours, take->claim.limit), NULL);
    edge_fault_hint(&fault, "all clients of a lock must use the same limit", NULL);
    edge_answer_fault(answer, &fault, result);
}

void edge_lock_take_reply(struct edge_answer *answer, const struct result *result)
{
    const struct take *take = answer->slot->asked_for;

    switch (take->end) {
    case TAKE_HELD:
        take_held(answer, result);
        return;
    case TAKE_LOCKED:
        take_locked(answer, result);
        return;
    case TAKE_LIMIT:
        take_limit(answer, result);
        return;
    case TAKE_FAILED:
        lock_refuse(answer, take->status, result);
        return;
    }
    ensure_unreachable();
}
