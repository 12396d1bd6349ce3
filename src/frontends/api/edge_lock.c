/* edge_lock.c: the routes of /v1/locks. Each parses its request into a lock flow (flow.h), and
 * renders the outcome. */
#include "edge_api_impl.h"
#include "hash.h"

#define LOCK_TTL_DEFAULT_MS 10000u

struct lock_request {
    struct flow_lock lock;
    bool may_read; /* the client may learn who holds the lock */
};

static const uint32_t LOCK_TTLS[2] = {TABLE_TTL_MIN_MS, TABLE_TTL_MAX_MS};
static const uint32_t LOCK_WAITS[2] = {0, WAIT_MAX_MS};

/* --- requests */

/* Parses the name of the lock and the timeout. NULL: call->fault is set. */
static struct flow_lock *lock_parse(struct edge_call *call)
{
    struct http_slot *slot = call->slot;
    struct lock_request *request;

    if (!edge_call_ns(call) || !edge_path_key(call, call->parts[1], &slot->key) ||
        !edge_query_timeout(call))
        return NULL;
    call->op->key = slot->key;
    call->op->session = SLICE_NONE;
    request = edge_call_state(call, sizeof *request);
    if (!request)
        return NULL;
    request->may_read = !call->token || (edge_auth_granted(call->token) & TOKEN_READ);
    return &request->lock;
}

/* Takes the body as the note, and starts the flow. */
static enum edge_verdict lock_start(struct edge_call *call, struct slice body,
                                    void (*start)(struct flow_lock *, const struct op *))
{
    struct flow_lock *lock = call->slot->route_data;

    if (body.size > sizeof lock->note || !edge_is_utf8(body))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the body identifies the client and must be at most 1024 bytes of "
                               "UTF-8 without control characters");
    lock->note_size = (uint16_t)body.size;
    if (body.size > 0)
        memcpy(lock->note, body.data, body.size);
    start(lock, call->op);
    return edge_call_flow(call, &lock->flow);
}

enum edge_verdict edge_lock_acquire(struct edge_call *call)
{
    static const uint8_t seed[HASH_SEED_SIZE];
    struct slice once = call->op->idempotency;
    struct flow_lock *lock = lock_parse(call);

    if (!lock || !edge_query_flag(call, "keep", &lock->keeps_entry))
        return VERDICT_FAULT;
    lock->ttl_ms = LOCK_TTL_DEFAULT_MS;
    lock->limit = 1;
    if (!edge_query_duration(call, "ttl", LOCK_TTLS, &lock->ttl_ms) ||
        !edge_query_duration(call, "wait", LOCK_WAITS, &lock->wait_ms) ||
        !edge_query_number(call, "limit", TABLE_ENTRIES_MAX, &lock->limit))
        return VERDICT_FAULT;
    if (lock->keeps_entry && once.size == 0)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "`keep=true` needs an Idempotency-Key, which identifies the position in the queue");
    lock->since_ms = call->edge->wall_ms;
    lock->client = once.size ? hash_sip64(seed, once.data, once.size) | 1 : 0;
    call->op->idempotency = SLICE_NONE;
    call->slot->is_stream = lock->wait_ms > 0; /* later requests are not read meanwhile */
    call->slot->kind = OP_UPDATE;
    return VERDICT_OP;
}

enum edge_verdict edge_lock_acquire_body(struct edge_call *call, struct slice body)
{
    return lock_start(call, body, flow_lock_acquire);
}

enum edge_verdict edge_lock_renew(struct edge_call *call)
{
    struct flow_lock *lock = lock_parse(call);
    struct slice token;

    if (!lock)
        return VERDICT_FAULT;
    if (!edge_query_get(call, "token", &token) || !edge_decimal(token, &lock->token) ||
        lock->token == 0)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the parameter `token` must be the number returned when the lock was acquired");
    call->slot->kind = OP_UPDATE;
    call->op->idempotency = SLICE_NONE; /* renewing and releasing are idempotent */
    return edge_query_duration(call, "ttl", LOCK_TTLS, &lock->ttl_ms) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_lock_renew_body(struct edge_call *call, struct slice body)
{
    return lock_start(call, body, flow_lock_renew);
}

enum edge_verdict edge_lock_release(struct edge_call *call)
{
    return edge_lock_renew(call) == VERDICT_OP ? lock_start(call, SLICE_NONE, flow_lock_release)
                                               : VERDICT_FAULT;
}

enum edge_verdict edge_lock_observe(struct edge_call *call)
{
    struct flow_lock *lock = lock_parse(call);

    if (!lock || !edge_query_duration(call, "wait", LOCK_WAITS, &lock->wait_ms) ||
        !edge_condition_parse(call))
        return VERDICT_FAULT;
    call->slot->is_stream = lock->wait_ms > 0;
    return lock_start(call, SLICE_NONE, flow_lock_observe);
}

/* --- errors */

static void lock_failed(struct edge_answer *answer, enum status status, const struct result *result)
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

static void lock_busy(struct edge_fault *fault, const struct lock_request *request)
{
    const struct lock_entry *holder = &request->lock.entry;
    char number[EDGE_NUMBER_TEXT], note[200], since[25] = "";

    edge_fault_set(fault, PROBLEM_LOCKED, "another client holds the lock", NULL);
    if (holder->token && request->may_read) {
        date_rfc3339(holder->since_ms, since);
        edge_fault_set(fault, PROBLEM_LOCKED, "held by token ",
                       edge_text_number(number, holder->token), ", requested at ", since,
                       holder->note.size ? ": " : "",
                       edge_text_copy(note, sizeof note, holder->note), NULL);
    }
    edge_fault_hint(fault, "wait=30s waits for it", NULL);
}

/* Returns the flow if it has succeeded. Otherwise it renders the error and returns NULL. */
static const struct flow_lock *lock_check(struct edge_answer *answer, const struct result *last)
{
    const struct lock_request *request = answer->slot->route_data;
    const struct flow_lock *lock = &request->lock;
    char theirs[EDGE_NUMBER_TEXT], ours[EDGE_NUMBER_TEXT];
    struct result result = *last;
    struct edge_fault fault;

    if (lock->has_written) /* a waiter that is still in the queue may yet get the lock */
        result.outcome = OUTCOME_UNKNOWN;
    switch (lock->outcome) {
    case LOCK_OK:
    case LOCK_UNCHANGED:
        return lock;
    case LOCK_FAILED:
        lock_failed(answer, lock->status, &result);
        return NULL;
    case LOCK_BUSY:
        lock_busy(&fault, request);
        break;
    case LOCK_OTHER_LIMIT:
        edge_fault_set(&fault, PROBLEM_CONFLICT, "the current holders and waiters use limit=",
                       edge_text_number(theirs, lock->queue_limit), ", but this request uses ",
                       edge_text_number(ours, lock->limit), NULL);
        edge_fault_hint(&fault, "all clients of a lock must use the same limit", NULL);
        break;
    case LOCK_LOST:
        edge_fault_set(
            &fault, PROBLEM_LOCK_LOST,
            "this token is no longer valid: the lock was released, or not renewed in time", NULL);
        edge_fault_hint(&fault, "stop the work that the lock protects, then acquire the lock again",
                        NULL);
        break;
    }
    edge_answer_fault(answer, &fault, &result);
    return NULL;
}

/* --- responses */

static json_t *lock_entry_json(const struct lock_entry *entry)
{
    return EDGE_JSON({"token", edge_json_decimal(entry->token)},
                     {"since", edge_json_time(entry->since_ms)},
                     {"words", edge_json_text(entry->note)});
}

static json_t *lock_entries_json(const struct lock_queue *queue, uint32_t from, uint32_t to)
{
    json_t *entries = json_array();

    for (uint32_t i = from; i < to; i++)
        edge_json_add(entries, lock_entry_json(&queue->entries[i]));
    return entries;
}

void edge_lock_acquire_reply(struct edge_answer *answer, const struct result *result)
{
    const struct flow_lock *lock = lock_check(answer, result);

    if (!lock)
        return;
    edge_answer_uncached(answer, 201, result);
    edge_put_number_header(&answer->out, "Gossamer-Token: ", lock->token);
    edge_answer_json(answer, EDGE_JSON({"token", edge_json_decimal(lock->token)},
                                       {"ttl_ms", json_integer(lock->ttl_ms)},
                                       {"limit", json_integer(lock->limit)}));
}

void edge_lock_renew_reply(struct edge_answer *answer, const struct result *result)
{
    const struct flow_lock *lock = lock_check(answer, result);

    if (lock)
        edge_json_reply(answer, 200, result,
                        lock->entry.token ? lock_entry_json(&lock->entry) : json_object());
}

void edge_lock_release_reply(struct edge_answer *answer, const struct result *result)
{
    if (lock_check(answer, result))
        edge_answer_no_content(answer, result);
}

void edge_lock_observe_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct lock_queue queue;
    const struct flow_lock *lock = lock_check(answer, result);
    enum status status;

    if (!lock)
        return;
    edge_answer_uncached(answer, lock->outcome == LOCK_UNCHANGED ? 304 : 200, result);
    EDGE_PUT(&answer->out, "ETag: W/");
    edge_put_etag(&answer->out, lock->etag, "");
    EDGE_PUT(&answer->out, "\r\n");
    if (lock->outcome == LOCK_UNCHANGED) {
        edge_answer_empty(answer);
        return;
    }
    status = flow_lock_queue(result, &queue);
    ensure(status == STATUS_OK); /* the flow has decoded the same result */
    edge_answer_json(
        answer,
        EDGE_JSON({"limit", queue.count ? json_integer(queue.entries[0].limit) : json_null()},
                  {"holders", lock_entries_json(&queue, 0, queue.holders)},
                  {"queue", lock_entries_json(&queue, queue.holders, queue.count)}));
}
