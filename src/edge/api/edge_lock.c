/* edge_lock.c: what the routes of /v1/locks share: how a lock and a token are named, what a client
 * says of itself, and errors. */
#include <stdlib.h>
#include "edge_lock.h"

void *lock_begin(struct edge_call *call, size_t size)
{
    static const uint32_t timeouts[2] = {10, REQUEST_TIMEOUT_MAX_MS};
    struct http_slot *slot = call->slot;

    if (!edge_path_ns(call, call->parts[0], &slot->ns) ||
        !edge_path_key(call, call->parts[1], &slot->key) ||
        !edge_query_duration(call, "timeout", timeouts, &call->op->timeout_ms))
        return NULL;
    call->op->ns = slot->ns;
    call->op->key = slot->key;
    slot->asked_for = calloc(1, size);
    if (!slot->asked_for)
        (void)edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    return slot->asked_for;
}

bool lock_words(struct edge_call *call, struct lock_claim *claim, struct slice body)
{
    if (body.size > sizeof claim->words || !edge_is_utf8(body)) {
        (void)edge_call_fault(call, PROBLEM_BAD_REQUEST,
                              "the body identifies the client and must be at most 1024 bytes of "
                              "UTF-8 without control characters");
        return false;
    }
    claim->words_size = (uint16_t)body.size;
    if (body.size > 0)
        memcpy(claim->words, body.data, body.size);
    return true;
}

bool lock_token_read(struct slice text, uint64_t *token)
{
    return edge_decimal(text, token) && *token > 0;
}

bool lock_token(struct edge_call *call, uint64_t *token)
{
    struct slice text;

    if (edge_query_get(call, "token", &text) && lock_token_read(text, token))
        return true;
    (void)edge_call_fault(
        call, PROBLEM_BAD_REQUEST,
        "the parameter `token` must be the number returned when the lock was acquired");
    return false;
}

void lock_refuse(struct edge_answer *answer, enum status status, const struct result *result)
{
    struct result refused = *result;
    struct edge_fault fault;
    char ns[NS_SIZE_MAX + 1];

    refused.status = status;
    if (status == STATUS_TYPE) {
        edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the key exists and is not a lock", NULL);
        edge_fault_hint(&fault, "choose another name for the lock", NULL);
    } else if (status == STATUS_TOO_LARGE) {
        edge_fault_set(&fault, PROBLEM_OVERLOADED, "too many clients are waiting for this lock",
                       NULL);
    } else if (status == STATUS_NO_ORDER) {
        edge_fault_set(&fault, PROBLEM_NO_ORDER, "locks need a strong namespace", NULL);
        edge_fault_hint(&fault, "use an empty or new namespace, and run: gossamer namespaces set ",
                        edge_text_copy(ns, sizeof ns, answer->slot->ns), " conflict=strong", NULL);
    } else {
        edge_answer_refuse(answer, &refused);
        return;
    }
    edge_answer_fault(answer, &fault, result);
}

void lock_lost(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    edge_fault_set(&fault, PROBLEM_LOCK_LOST,
                   "this token is no longer valid: the lock was released, or not renewed in time",
                   NULL);
    edge_fault_hint(&fault, "stop the work that the lock protects, then acquire the lock again",
                    NULL);
    edge_answer_fault(answer, &fault, result);
}

json_t *lock_place_json(const struct lock_place *place)
{
    char number[EDGE_NUMBER_TEXT];
    json_t *json = json_object();

    edge_json_put(json, "token", json_string(edge_text_number(number, place->token)));
    edge_json_put(json, "since", edge_json_time(place->since_ms));
    edge_json_put(json, "words", edge_json_text(place->words));
    return json;
}
