/* resp_wait.c: commands that wait until there is something to take. BLPOP and its kind ask one key
 * after the other; when all are empty the peer is told as soon as one of them changes. The owner
 * wakes the waiting clients in order of arrival (docs/internals/transactions.md#blocked-clients).
 * Taking is a change of its own, so nothing is taken for a client that has gone. */
#include <stdlib.h>

#include "resp_run.h"

/* --- waiting */

static uint64_t wait_hash(struct slice key)
{
    return hash_xxh64(0, key.data, key.size);
}

/* The consumers of a group take turns. */
static void wait_read_stream(const struct resp_call *call, struct resp_run *run)
{
    struct slice group;
    uint64_t us;

    run->has_slept = call->slot->is_patient; /* it blocked when it resolved `$` */
    if (!resp_stream_waits(call, &us, &group))
        return;
    run->until = us == 0 ? INSTANT_NEVER : instant_add(call->conn->now, us);
    if (group.data) {
        run->group = wait_hash(group) | UINT64_C(1) << 63;
        run->ticket.number = TICKET_NEW;
    }
}

static bool wait_is_move(const struct resp_command *command)
{
    return strstr(command->name, "lmove") || strstr(command->name, "poplpush");
}

/* Returns the error for a timeout that resp_seconds has refused. */
static const char *wait_timeout_error(struct slice timeout)
{
    char text[64], *end;

    if (timeout.size > 0 && timeout.data[0] == '-')
        return "timeout is negative";
    return strtod(edge_text_copy(text, sizeof text, timeout), &end) > 1e11 && !*end
               ? "timeout is out of range"
               : "timeout is not a float or out of range";
}

bool resp_wait_read(struct resp_call *call, struct resp_run *run)
{
    static const char *const last[] = {"blpop",      "brpop",    "blmove",
                                       "brpoplpush", "bzpopmin", "bzpopmax"};
    const char *name = call->command->name;
    uint64_t us = 0;
    uint32_t at = 0;

    if (call->command->build == resp_xread) {
        wait_read_stream(call, run);
        return true;
    }
    for (size_t i = 0; i < sizeof last / sizeof last[0]; i++)
        at = strcmp(name, last[i]) == 0 ? call->count - 1 : at;
    if (strcmp(name, "blmpop") == 0 || strcmp(name, "bzmpop") == 0)
        at = 1;
    if (at == 0)
        return true;
    if (!resp_seconds(call->args[at], &us))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, wait_timeout_error(call->args[at]));
    run->until = us == 0 ? INSTANT_NEVER : instant_add(call->conn->now, us);
    run->ticket.number = TICKET_NEW;
    run->lists[0] = wait_hash(call->args[1]);
    run->lists[1] = wait_hash(call->args[2]);
    return true;
}

/* A move always waits for a reservation, because concurrent moves at different peers would
 * conflict, and the peer nearest to the list would win every time. */
void resp_wait_first(const struct resp_call *call, struct resp_run *run)
{
    if (run->ticket.number == 0 || run->group != 0 || run->asked >= run->key_count ||
        call->resp->is_ended)
        return;
    run->is_contested = true;
    run->contested = run->asked;
    run->ticket.flags = TICKET_SHARES;
    if (strstr(call->command->name, "mpop") && !resp_is_word(call->args[2], "1"))
        run->ticket.flags = TICKET_DEFERS; /* it must not sleep before it has seen all its keys */
    run->asked = RUN_WAIT;
}

bool resp_wait_requeue(const struct resp_call *call, struct resp_run *run)
{
    if (run->ticket.number == 0 || !run->is_direct || run->asked != RUN_ALL ||
        run->until <= call->conn->now || call->resp->is_ended || !resp_run_is_move(call, run))
        return false;
    run->keys[0].revision = UINT64_MAX;
    run->is_contested = true;
    run->contested = 0;
    run->asked = RUN_WAIT;
    return true;
}

enum txn_wait_outcome resp_wait_hear(const struct resp_call *call, struct resp_run *run,
                                     const struct result *result)
{
    bool is_answered = result->status == STATUS_OK && result->value_count > 0;
    struct reader in = reader_over(is_answered ? result->values[0].body : SLICE_NONE);
    uint8_t outcome = read_u8(&in);
    uint64_t number = read_u64(&in);

    if (run->ticket.number == TICKET_NEW && number != 0)
        run->ticket.number = number;
    run->has_slept |=
        run->ticket.flags == 0 || (run->ticket.flags == TICKET_SHARES &&
                                   (outcome == WAIT_WOKEN || outcome == WAIT_TIMED_OUT));
    run->has_claims |= outcome != WAIT_TIMED_OUT && run->key_count > 1;
    if (outcome == WAIT_TIMED_OUT && run->until > call->conn->now)
        return WAIT_TIMED_OUT;
    run->ticket.flags = 0;
    run->is_contested = false;
    list_remove(&run->in_moves);
    if (run->has_slept && wait_is_move(call->command))
        list_push_back(&resp_peer(call->conn->edge)->moves, &run->in_moves);
    return outcome == WAIT_NOT_NEEDED ? WAIT_NOT_NEEDED : WAIT_WOKEN;
}

/* Redis serves blocked clients before the next command of the client that has pushed. A woken pop
 * is sent before that command, but a move takes several requests, and may wake another move. */
bool resp_wait_holds(const struct resp *resp, const struct slice *args, uint32_t count)
{
    struct list *moves = &resp_peer(resp->base.edge)->moves;
    uint64_t key;

    if (list_is_empty(moves) || resp->base.now >= resp->hold_until || count < 2 || !resp->last ||
        resp->last->scope != SCOPE_READ)
        return false;
    key = wait_hash(args[1]);
    list_each (const struct resp_run, run, moves, in_moves)
        if (run->lists[0] == key || run->lists[1] == key)
            return true;
    return false;
}

enum resp_verdict resp_wait_leave(struct resp_call *call, struct slice reply)
{
    struct resp_run *run = resp_run_of(call);
    const char *name = call->command->name;
    uint32_t first = strstr(name, "mpop") ? 3 : 1;
    int64_t count = 1; /* a move waits only for its source */
    struct slice key;

    if (!run || run->ticket.number == 0 || run->ticket.number == TICKET_NEW || run->group != 0 ||
        !(run->has_claims || slice_has_prefix(reply, slice_text("-"))))
        return RESP_DONE;
    resp_args(call);
    if (call->command->build == resp_take)
        count = call->count - 2;
    else if (first == 3 && !resp_number(call, call->args[2], &count))
        return RESP_DONE;
    resp_run_clear(run);
    for (uint32_t i = 0; i < count && first + i < call->count; i++)
        if (resp_key_name(call, call->args[first + i], &key))
            (void)resp_run_key(run, key);
    run->reply.size = 0;
    if (!buffer_append(&run->reply, reply.data, reply.size))
        return RESP_DONE; /* the claims then expire */
    run->ticket.flags = TICKET_LEAVES;
    run->is_contested = false;
    run->asked = RUN_WAIT;
    return RESP_OP;
}

bool resp_wait_has_left(struct resp_call *call)
{
    const struct resp_run *run = resp_run_of(call);

    if (!run || run->ticket.flags != TICKET_LEAVES)
        return false;
    edge_put(call->out, run->reply.data, run->reply.size);
    return true;
}

bool resp_wait_ignores(const struct resp_call *call, const struct resp_run *run, struct slice reply)
{
    const char *name = call->command->name;
    bool is_destination = run->asked > 0 && wait_is_move(call->command);

    return run->has_slept && !is_destination && strcmp(name, "xreadgroup") != 0 &&
           slice_has_prefix(reply, slice_text("-WRONGTYPE"));
}

static enum resp_verdict wait_refuse_keys(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_TOO_LARGE, "a command may wait for at most 10,000 keys");
}

enum resp_verdict resp_wait_add_key(struct resp_call *call, struct resp_run *run)
{
    if (resp_run_key(run, call->op->key) == RUN_ALL)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return run->key_count > TXN_PARTS_MAX ? wait_refuse_keys(call) : RESP_OP;
}

enum resp_verdict resp_wait_ask(struct resp_call *call, struct resp_run *run)
{
    struct buffer *text = &call->slot->base.text;
    uint64_t left = run->until > call->conn->now ? run->until - call->conn->now : 0;
    uint8_t flags = run->ticket.flags;
    bool is_good = true;

    list_remove(&run->in_moves);
    call->slot->is_patient |= !(flags & (TICKET_DEFERS | TICKET_LEAVES));
    run->ticket.flags |= left >= INSTANT_MS(RUN_WAIT_MS) ? TICKET_RENEWS : 0;
    for (uint32_t i = 0; i < run->key_count && is_good; i++)
        if (!run->is_contested || i == run->contested)
            is_good = resp_run_put_part(call, run, &run->keys[i], text);
    run->ticket.flags = flags;
    if (!is_good)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_txn_ask(call, buffer_slice(text));
    call->op->kv.txn.will_take = run->ticket.number != 0;
    call->op->wait_ms =
        left < INSTANT_MS(RUN_WAIT_MS) ? (uint32_t)(left / INSTANT_MS(1)) + 1 : RUN_WAIT_MS;
    call->op->timeout_ms = 3 * RUN_WAIT_MS;
    return RESP_OP;
}

/* A wait in a moving namespace fails with NOT_READY. The next attempt waits for the move.
 * A peer that does not know the time refuses a wait at once, so a retry would spin. */
bool resp_wait_is_lost(const struct resp_run *run, const struct result *result)
{
    return run->asked == RUN_WAIT && !result->lacks_time &&
           (result->status == STATUS_DEADLINE || result->status == STATUS_UNREACHABLE ||
            result->status == STATUS_NOT_READY);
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
    bool is_good = nobody.name && resp_run_put_part(call, run, &nobody, &call->slot->base.text);

    blob_drop(&nobody.name);
    if (!is_good)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_txn_ask(call, buffer_slice(&call->slot->base.text));
    call->op->wait_ms = (uint32_t)prng_below(&call->conn->edge->prng, most) + 1;
    call->op->wait_ms = call->op->wait_ms < RUN_WAIT_MS ? call->op->wait_ms : RUN_WAIT_MS;
    call->op->timeout_ms = 3 * RUN_WAIT_MS;
    return RESP_OP;
}

/* --- taking */

/* BLPOP key ... seconds must pop from the first key that is not empty. The first key is simply
 * popped. A later one is only measured, and if it has an element, a transaction pops that on the
 * condition that the keys before it are still absent. resp->group is set while that is due. */

static bool take_group(struct resp_call *call, const struct resp_run *run)
{
    const struct slice pop[] = {slice_text(call->command->name + 1), call->args[1 + run->asked]};
    bool is_good = resp_group_open(call, resp_ns(call->resp), run->asked + 1);

    for (uint32_t i = 0; is_good && i < run->asked; i++)
        is_good = resp_group_require_absent(call, call->args[1 + i]);
    return is_good && resp_group_add(call, pop, 2);
}

RESP_BUILD(resp_take)
{
    struct resp_run *run = resp_run_of(call);
    struct buffer *text = &call->slot->base.text;
    struct slice args[2] = {slice_text(call->command->name + 1)};
    struct txn_ticket own;

    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                          "' needs a namespace with conflict=strong");
    if (call->count - 2 > TXN_PARTS_MAX)
        return wait_refuse_keys(call);
    if (!run) {
        run = resp_run_new(call);
        if (run && !resp_wait_read(call, run))
            return RESP_FAULT;
        if (!run)
            return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    }
    resp_steps_clear(text);
    if (run->asked == RUN_WAIT)
        return resp_wait_ask(call, run);
    if (call->resp->group)
        return resp_group_ask(call);
    if (run->asked > 0)
        args[0] = slice_text(call->command->name[1] == 'z' ? "zcard" : "llen");
    args[1] = call->args[1 + run->asked];
    if (!resp_key(call, args[1]) || resp_wait_add_key(call, run) != RESP_OP)
        return RESP_FAULT;
    /* The last attempt does not defer, so that a list with elements never times a client out. */
    own = (struct txn_ticket){run->ticket.number,
                              run->until > call->conn->now && !call->resp->is_ended ? TICKET_DEFERS
                                                                                    : 0};
    if (!resp_run_put_ticket(own, text) ||
        !redis_step_put(text, EDIT_CALL, call->resp->is_resp3, args, 2))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_edit_ask(call, buffer_slice(text));
    return RESP_OP;
}

/* It was asked, so it is there. */
static struct run_key *take_key(struct resp_call *call, struct resp_run *run, struct slice key)
{
    struct slice name;

    return resp_key_name(call, key, &name) ? &run->keys[resp_run_key(run, name)] : run->keys;
}

/* Returns whether the reply of a pop, or of LLEN or ZCARD, means that the key is empty. */
static bool take_is_nothing(struct slice reply)
{
    return slice_equal(reply, slice_text("$-1\r\n")) || slice_equal(reply, slice_text("_\r\n")) ||
           slice_equal(reply, slice_text("*0\r\n")) || slice_equal(reply, slice_text(":0\r\n"));
}

/* Replies with the key and what was popped from it, or with the error. */
static enum resp_verdict take_reply(struct resp_call *call, const struct resp_run *run,
                                    struct slice reply)
{
    bool is_pair = slice_has_prefix(reply, slice_text("*2\r\n"));

    if (reply.data[0] != '-') {
        resp_put_count(call->out, is_pair ? 3 : 2);
        resp_put_bulk(call->out, call->args[1 + run->asked]);
    }
    edge_put(call->out, reply.data + 4 * is_pair, reply.size - 4 * is_pair);
    return RESP_DONE;
}

/* Records the revision of the key that was asked, and returns its reply. */
static struct slice take_hear(struct resp_call *call, struct resp_run *run,
                              const struct result *result)
{
    struct run_key *met = take_key(call, run, call->args[1 + run->asked]);
    struct reader in = reader_over(result->values[0].body);
    struct slice reply = edit_take_answer(&in).text;

    met->revision = result->revision > 1 ? result->revision : 0;
    met->is_seen = true;
    return resp_wait_ignores(call, run, reply) ? slice_text("$-1\r\n") : reply;
}

/* An earlier client waits for the key that was asked, so this one queues behind it. A client that
 * has already waited for an empty key keeps its claim to a reservation. */
static enum resp_verdict take_defer(struct resp_call *call, struct resp_run *run)
{
    struct run_key *key = take_key(call, run, call->args[1 + run->asked]);

    key->revision = UINT64_MAX;
    key->is_seen = true;
    run->contested = (uint32_t)(key - run->keys);
    run->is_contested = !run->has_slept;
    run->ticket.flags = (uint8_t)(run->has_slept ? 0 : TICKET_DEFERS);
    run->asked = RUN_WAIT;
    return RESP_OP;
}

static bool take_must_defer(const struct result *result)
{
    struct reader in = reader_over(result->values[0].body);

    return edit_take_answer(&in).kind == ANSWER_STOP;
}

/* Returns whether the transaction timed out on locks and changed nothing. It is retried twice. */
static bool take_was_busy(const struct resp_call *call, struct resp_run *run,
                          const struct result *result)
{
    return call->resp->group && result && result->status == STATUS_DEADLINE &&
           result->outcome == OUTCOME_NOT_STORED && run->busy++ < 2;
}

RESP_RENDER(resp_taken)
{
    struct resp_run *run = resp_run_of(call);

    if (resp_wait_has_failed(run, result) && !take_was_busy(call, run, result))
        return resp_refused(call, result);
    resp_args(call);
    if (run->asked == RUN_WAIT && resp_wait_hear(call, run, result) == WAIT_TIMED_OUT &&
        !call->resp->is_ended)
        return RESP_OP;
    if (run->asked != RUN_WAIT && !call->resp->group && take_must_defer(result))
        return take_defer(call, run);
    if (call->resp->group) {
        const struct slice *replies = resp_group_replies(call->resp, result);

        if (replies && !take_is_nothing(replies[run->asked]))
            return take_reply(call, run, replies[run->asked]);
        resp_group_close(call->resp);
        run->asked = RUN_WAIT; /* another client was faster: begin again, as after a wait */
    }
    if (run->asked == RUN_WAIT && !call->resp->is_ended) {
        run->asked = 0;
        return RESP_OP;
    }
    if (run->asked != RUN_WAIT) {
        struct slice reply = take_hear(call, run, result);

        if (!take_is_nothing(reply) && reply.data[0] != ':')
            return take_reply(call, run, reply);
        if (!take_is_nothing(reply))
            return take_group(call, run) ? RESP_OP : RESP_FAULT;
        if (++run->asked < call->count - 2)
            return RESP_OP;
    }
    run->asked = RUN_WAIT;
    if (run->until > call->conn->now && !call->resp->is_ended)
        return RESP_OP;
    edge_put_text(call->out, resp_null_array(call->resp));
    return RESP_DONE;
}
