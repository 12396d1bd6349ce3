/* resp_wait.c: commands that wait until there is something to take. BLPOP and its kind ask one key
 * after the other; when all are empty the peer is told as soon as one of them changes. The owner
 * wakes one of those who wait for each change, the one that has waited longest: what he leaves
 * wakes the next. Taking is a change of its own, so nothing is taken for a client that has gone. */
#include "resp_run.h"

/* --- waiting */

bool resp_wait_read(struct resp_call *call, struct resp_run *run)
{
    static const char *const first[] = {"blmpop", "bzmpop"};
    static const char *const last[] = {"blpop",      "brpop",    "blmove",
                                       "brpoplpush", "bzpopmin", "bzpopmax"};
    const char *name = call->command->name;
    uint64_t us = 0;
    uint32_t at = 0;

    if (call->command->build == resp_xread) {
        if (resp_stream_waits(call, &us))
            run->until = us == 0 ? INSTANT_NEVER : instant_add(call->conn->now, us);
        return true;
    }
    for (size_t i = 0; i < sizeof last / sizeof last[0]; i++)
        at = strcmp(name, last[i]) == 0 ? call->count - 1 : at;
    for (size_t i = 0; i < sizeof first / sizeof first[0]; i++)
        at = strcmp(name, first[i]) == 0 ? 1 : at;
    if (at == 0)
        return true;
    if (!resp_seconds(call->args[at], &us)) {
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         call->args[at].size > 0 && call->args[at].data[0] == '-'
                             ? "timeout is negative"
                             : "timeout is not a float or out of range");
        return false;
    }
    run->until = us == 0 ? INSTANT_NEVER : instant_add(call->conn->now, us);
    return true;
}

enum resp_verdict resp_wait_ask(struct resp_call *call, const struct resp_run *run, bool takes)
{
    struct buffer *text = &call->slot->text;
    uint64_t left = run->until > call->conn->now ? run->until - call->conn->now : 0;
    bool is_good = true;

    call->slot->is_patient = true;
    for (uint32_t i = 0; i < run->key_count && is_good; i++)
        is_good = resp_run_put_part(call, run, &run->keys[i], text);
    if (!is_good)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_edit_ask(call, slice_of(text->data, text->size));
    call->op->type = TYPE_TXN;
    call->op->is_many = true;
    call->op->is_on = takes;
    call->op->wait_ms =
        left < INSTANT_MS(RUN_WAIT_MS) ? (uint32_t)(left / INSTANT_MS(1)) + 1 : RUN_WAIT_MS;
    call->op->timeout_ms = 3 * RUN_WAIT_MS;
    return RESP_OP;
}

bool resp_wait_is_lost(const struct resp_run *run, const struct result *result)
{
    return run->asked == RUN_WAIT &&
           (result->status == STATUS_DEADLINE || result->status == STATUS_UNREACHABLE);
}

bool resp_wait_has_failed(const struct resp_run *run, const struct result *result)
{
    return !result || ((result->status != STATUS_OK || result->value_count == 0) &&
                       !(run && resp_wait_is_lost(run, result)));
}

#define REST_DOUBLINGS 5u

enum resp_verdict resp_wait_rest(struct resp_call *call, const struct resp_run *run)
{
    struct run_key nobody = {.name = blob_copy(slice_text("_rest")), .is_seen = true};
    unsigned doublings = run->tries < REST_DOUBLINGS ? run->tries : REST_DOUBLINGS;
    uint64_t took = call->conn->now - run->begun;
    uint64_t most = (took / INSTANT_MS(1) + 1) << doublings;
    bool is_good = nobody.name && resp_run_put_part(call, run, &nobody, &call->slot->text);

    blob_drop(&nobody.name);
    if (!is_good)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_edit_ask(call, slice_of(call->slot->text.data, call->slot->text.size));
    call->op->type = TYPE_TXN;
    call->op->is_many = true;
    call->op->wait_ms = (uint32_t)prng_below(&call->conn->edge->prng, most) + 1;
    call->op->wait_ms = call->op->wait_ms < RUN_WAIT_MS ? call->op->wait_ms : RUN_WAIT_MS;
    call->op->timeout_ms = 3 * RUN_WAIT_MS;
    return RESP_OP;
}

/* --- taking */

/* BLPOP key ... seconds: what is asked of a key, which of them is next, and what it replied. */
RESP_BUILD(resp_take)
{
    struct resp_run *run = resp_run_of(call);
    struct buffer *text = &call->slot->text;
    struct slice args[2] = {slice_text(call->command->name + 1)};

    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                          "' needs a namespace with conflict=strong");
    if (!run) {
        run = resp_run_new(call);
        if (run && !resp_wait_read(call, run))
            return RESP_FAULT;
        if (!run)
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    }
    buffer_clear(text, EDGE_KEEP_MAX);
    text->max = VALUE_SIZE_MAX;
    if (run->asked == RUN_WAIT)
        return resp_wait_ask(call, run, true);
    args[1] = call->args[1 + run->asked];
    if (!resp_key(call, args[1]))
        return RESP_FAULT;
    if (resp_run_key(run, call->op->key) == RUN_ALL ||
        !redis_step_put(text, EDIT_CALL, call->resp->is_resp3, args, 2))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_edit_ask(call, slice_of(text->data, text->size));
    return RESP_OP;
}

/* It was asked, so it is there. */
static struct run_key *take_key(struct resp_call *call, struct resp_run *run, struct slice key)
{
    struct slice name;

    return resp_key_name(call, key, &name) ? &run->keys[resp_run_key(run, name)] : run->keys;
}

/* Takes in what a key replied. True: it had something, which is in the reply to the client. */
static bool take_hear(struct resp_call *call, struct resp_run *run, const struct result *result)
{
    struct slice key = call->args[1 + run->asked];
    struct run_key *met = take_key(call, run, key);
    struct reader in = reader_over(result->values[0].body);
    struct slice reply = edit_take_answer(&in).text;
    bool is_pair = slice_has_prefix(reply, slice_text("*2\r\n"));

    met->revision = result->revision > 1 ? result->revision : 0;
    met->is_seen = true;
    if (slice_equal(reply, slice_text("$-1\r\n")) || slice_equal(reply, slice_text("_\r\n")) ||
        slice_equal(reply, slice_text("*0\r\n")))
        return false;
    if (reply.data[0] != '-') {
        resp_put_count(call->out, is_pair ? 3 : 2);
        resp_put_bulk(call->out, key);
    }
    edge_put(call->out, reply.data + 4 * is_pair, reply.size - 4 * is_pair);
    return true;
}

RESP_RENDER(resp_taken)
{
    struct resp_run *run = resp_run_of(call);

    if (resp_wait_has_failed(run, result))
        return resp_refused(call, result);
    resp_args(call);
    if (run->asked == RUN_WAIT && !call->resp->is_ended) {
        run->asked = 0;
        return RESP_OP;
    }
    if (run->asked != RUN_WAIT && take_hear(call, run, result))
        return RESP_DONE;
    if (run->asked != RUN_WAIT && ++run->asked < call->count - 2)
        return RESP_OP;
    run->asked = RUN_WAIT;
    if (run->until > call->conn->now && !call->resp->is_ended)
        return RESP_OP;
    if (call->resp->is_resp3)
        EDGE_PUT(call->out, "_\r\n");
    else
        EDGE_PUT(call->out, "*-1\r\n");
    return RESP_DONE;
}
