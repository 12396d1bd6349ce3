/* consul_keys.c: the state and the steps that all requests for keys and sessions have in common. */
#include "consul_impl.h"

#include "hash.h"

/* The time between two checks of the sessions on which a blocking query depends. */
#define POLL_MS 1000u
#define POLL_STEP_MS 125u   /* for each equal query */
#define POLL_SESSION_MS 10u /* for each session that a check reads */
#define POLL_MAX_MS 30000u

static void keys_close(void *route_data)
{
    struct consul_keys *keys = &((struct consul_ask *)route_data)->keys;

    buffer_close(&keys->request);
    buffer_close(&keys->holders.keys);
    json_decref(keys->session.record);
    json_decref(keys->reply);
    consul_txn_close(keys);
}

struct consul_ask *consul_keys_begin(struct edge_call *call)
{
    struct consul_ask *ask = consul_ask_read(call);
    struct slice ns = edge_consul_ns(call->edge);

    if (!ask)
        return NULL;
    if (call->slot->app.size > 0) {
        ask->keys.app_ns = app_namespace(call->slot->app, APP_KEYS);
        ns = label_slice(&ask->keys.app_ns);
    }
    (void)snprintf(ask->keys.sessions, sizeof ask->keys.sessions, "%.*s" CONSUL_SESSIONS,
                   (int)ask->keys.app_ns.size, ask->keys.app_ns.text);
    if (ns.size == 0)
        return edge_call_null(call, PROBLEM_NOT_READY, "the peer has not joined its cluster yet");
    /* The core ends a wait up to 1/16 early, but Consul never does. */
    ask->wait_ms += (ask->wait_ms + 14) / 15;
    ask->keys.flow.context = call->slot;
    ask->keys.edge = call->edge;
    ask->keys.read = consul_get_op(&ask->keys, ns, SLICE_NONE);
    buffer_init(&ask->keys.request, VALUE_SIZE_MAX);
    buffer_init(&ask->keys.holders.keys, VALUE_SIZE_MAX);
    call->slot->close = keys_close;
    return ask;
}

bool consul_needs_strong(struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;

    if (edge_is_strong(call->edge, consul_ask_of(call->slot)->keys.read.ns))
        return true;
    if (config->joined && !config->joined(config->context))
        return edge_refuse(call->fault, PROBLEM_NOT_READY,
                           "the peer has not joined its cluster yet");
    (void)edge_call_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "sessions, locks and transactions need a strong namespace, but Consul's "
                          "keys are in an eventually consistent one");
    edge_fault_hint(call->fault, "`gossamer doctor` shows how to convert it", NULL);
    return false;
}

bool consul_next(struct flow *flow, const struct op *op, flow_step *step)
{
    flow->step = step;
    return consul_keys_of(flow)->problem == PROBLEM_NONE && flow_continue(flow, op);
}

bool consul_fail(struct flow *flow, enum edge_problem problem, const char *detail)
{
    consul_keys_of(flow)->problem = problem;
    consul_keys_of(flow)->detail = detail;
    return false;
}

bool consul_keys_refuse(struct edge_answer *answer)
{
    const struct consul_keys *keys = &consul_ask_of(answer->slot)->keys;

    if (keys->problem == PROBLEM_NONE)
        return false;
    edge_answer_problem(answer, NULL, keys->problem, keys->detail, NULL);
    return true;
}

/* A query that finds a session ended changes its keys, and so wakes all equal queries. Therefore
 * only the first few in each second poll soon. The others take over if those clients leave. */
static uint32_t keys_poll_ms(const struct consul_ask *ask)
{
    struct consul_memory *memory = ask->keys.edge->states[LISTENER_CONSUL];
    uint64_t hash = hash_xxh64(ask->index, ask->name.data, ask->name.size);
    uint64_t tag = hash + ask->keys.edge->wall_ms / 1000;
    struct consul_poll *poll = &memory->polls[hash % CONSUL_POLLS_MAX];
    uint64_t ms = (uint64_t)ask->keys.session_reads * POLL_SESSION_MS;

    if (poll->tag != tag)
        *poll = (struct consul_poll){.tag = tag};
    poll->count++;
    if (ms < (uint64_t)poll->count * POLL_STEP_MS)
        ms = (uint64_t)poll->count * POLL_STEP_MS;
    return ms < POLL_MS ? POLL_MS : ms < POLL_MAX_MS ? (uint32_t)ms : POLL_MAX_MS;
}

uint32_t consul_wait_ms(struct flow *flow, bool polls)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    uint64_t elapsed_ms = flow->elapsed / INSTANT_MS(1);
    uint32_t left_ms = elapsed_ms < ask->wait_ms ? ask->wait_ms - (uint32_t)elapsed_ms : 1;
    uint32_t poll_ms = polls ? keys_poll_ms(ask) : left_ms;

    ask->keys.session_reads = ask->keys.session.waits = 0;
    if (poll_ms < left_ms)
        return poll_ms;
    ask->keys.turn = TURN_LAST;
    return left_ms;
}

struct op consul_get_op(const struct consul_keys *keys, struct slice ns, struct slice key)
{
    return (struct op){
        .kind = OP_GET, .ns = ns, .key = key, .lock = keys->read.lock, .kv.is_fresh = true};
}

void consul_part_add(struct consul_keys *keys, const struct txn_part *part)
{
    if (!txn_part_append(&keys->request, part))
        (void)consul_fail(&keys->flow, PROBLEM_TOO_LARGE, "the transaction is too large");
}

/* The op names SESSIONS_NAMESPACE, but its parts have namespaces of their own. */
bool consul_commit(struct flow *flow, flow_step *step)
{
    const struct consul_keys *keys = consul_keys_of(flow);
    struct op op = {.kind = OP_UPDATE,
                    .ns = slice_text(SESSIONS_NAMESPACE),
                    .lock = keys->read.lock,
                    .kv = {.update = UPDATE_TXN,
                           .is_multi_row = true,
                           .returns_value = true,
                           .body = slice_of(keys->request.data, keys->request.size)}};

    return consul_next(flow, &op, step);
}
