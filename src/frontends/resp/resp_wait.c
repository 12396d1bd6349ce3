/* resp_wait.c: blocking commands, such as BLPOP, BLMOVE and XREAD with BLOCK. Each attempt is a
 * program. If it finds nothing, the client waits until one of its keys changes, and tries again.
 * The owner of a key wakes its waiting clients in order of arrival
 * (docs/internals/transactions.md#blocked-clients). A wait takes nothing, so no element is lost
 * with a client that has gone. */
#include <stdlib.h>

#include "map.h"
#include "resp_program.h"

#define WAIT_MS 2000u /* then the owners are asked again, because one may have died */
/* Each renewal costs a pass over its queue, so many clients of a peer renew less often. */
#define WAITS_PER_PERIOD 500u
#define PERIODS_MAX 8u
#define WATCHED_KEYS_MAX 64u /* the other keys of a wait are checked only at a renewal */

static uint64_t wait_hash(struct slice key)
{
    return hash_xxh64(0, key.data, key.size);
}

/* --- arguments */

/* The options of XREAD or XREADGROUP. The interpreter reports what is wrong with them. */
struct wait_streams {
    struct slice group;
    int64_t ms;           /* of BLOCK; negative: it has none */
    uint32_t first, keys; /* the position and the number of its keys; 0: they are invalid */
};

static struct wait_streams wait_read_streams(const struct resp_call *call)
{
    struct wait_streams streams = {.ms = -1};
    const struct slice *args = call->args;
    uint32_t at = 1;

    for (; at + 2 < call->count && !resp_is_word(args[at], "streams"); at++) {
        if (resp_is_word(args[at], "group")) {
            streams.group = args[at + 1];
            at += 2;
        } else if (resp_is_word(args[at], "block")) {
            streams.ms = resp_integer(args[++at], &streams.ms) ? streams.ms : -1;
        } else if (resp_is_word(args[at], "count")) {
            at++;
        }
    }
    if (at + 2 < call->count && (call->count - at) % 2 == 1) {
        streams.first = at + 1;
        streams.keys = (call->count - at) / 2;
    }
    return streams;
}

bool resp_wait_is_possible(const struct resp_call *call)
{
    return call->command->flags & CMD_BLOCKS ||
           (call->command->flags & CMD_STREAMS && wait_read_streams(call).ms >= 0);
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

bool resp_wait_open(struct resp_call *call, struct resp_wait *wait)
{
    unsigned flags = call->command->flags;
    struct slice timeout = call->args[flags & CMD_TIMEOUT_FIRST ? 1 : call->count - 1];
    struct wait_streams streams =
        flags & CMD_STREAMS ? wait_read_streams(call) : (struct wait_streams){0};
    uint64_t us = INSTANT_MS(instant_min((uint64_t)streams.ms, UINT64_MAX / 2000));
    struct slice name;

    if (flags & CMD_BLOCKS && !resp_seconds(timeout, &us))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, wait_timeout_error(timeout));
    if ((flags & CMD_STREAMS ? streams.keys : call->count - (flags & CMD_TIMEOUT_FIRST ? 4 : 2)) >
        TXN_PARTS_MAX)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                           "a command may wait for at most 10,000 keys");
    resp_peer(call->conn->edge)->wait_count++;
    wait->until = us == 0 ? INSTANT_NEVER : instant_add(call->conn->now, us);
    wait->group = streams.group.data ? wait_hash(streams.group) | UINT64_C(1) << 63 : 0;
    wait->ticket.number = flags & CMD_BLOCKS || wait->group ? TICKET_NEW : 0;
    wait->lists[0] = wait_hash(call->args[1]);
    wait->lists[1] = wait_hash(call->args[2]);
    wait->keys.max = wait->contested.max = 2 * RESP_COMMAND_MAX;
    wait->reply.max = EDGE_REPLY_MAX;
    /* At entry peers, moves that find no waiter would all compete for the locks, in any order. */
    wait->is_waiting = flags & CMD_MOVES && call->resp->program->is_local &&
                       resp_key_name(call, call->args[1], &name) &&
                       buffer_append(&wait->contested, name.data, name.size);
    wait->ticket.flags = wait->is_waiting ? TICKET_DEFERS : 0;
    return true;
}

void resp_wait_close(struct resp *resp, struct resp_wait *wait)
{
    resp_peer(resp->base.edge)->wait_count -= wait->until != 0;
    list_remove(&wait->in_moves);
    buffer_close(&wait->keys);
    buffer_close(&wait->contested);
    buffer_close(&wait->reply);
}

/* --- attempts */

static bool wait_has_time(const struct resp_call *call, const struct resp_wait *wait)
{
    return wait->until > call->conn->now && !call->resp->is_ended;
}

/* The last attempt does not defer, so that a list with elements never times a client out. A client
 * that has blocked keeps waiting if its key gets a value of another type. */
uint8_t resp_wait_flags(const struct resp_call *call, struct resp_wait *wait)
{
    wait->is_last = !wait_has_time(call, wait);
    return (wait->is_last ? 0 : PROGRAM_DEFERS) |
           (wait->has_slept && wait->group == 0 ? PROGRAM_HAS_SLEPT : 0);
}

/* Takes the next PROGRAM_EMPTY. `last` is the reply of XLAST for a stream. */
static bool wait_take_key(struct reader *in, struct program_record *key, struct slice *last)
{
    struct reader words;

    do
        if (!program_take(in, key))
            return false;
    while (key->kind != PROGRAM_EMPTY);
    words = reader_over(key->text);
    key->text = read_slice(&words, read_u32(&words));
    *last = read_slice(&words, read_u32(&words));
    return true;
}

/* `$` means the last id when XREAD arrived, however often it is woken. So the first attempt
 * replaces it among the arguments. All its streams were empty, so each has a PROGRAM_EMPTY. */
static bool wait_fix_ids(struct resp_call *call, struct slice records)
{
    struct buffer before = call->slot->base.body; /* the arguments may be stored in it */
    struct wait_streams streams = wait_read_streams(call);
    struct reader in = reader_over(records);
    struct program_record key;
    struct slice last;
    bool is_good;

    for (uint32_t at = streams.first + streams.keys;
         at < call->count && wait_take_key(&in, &key, &last); at++)
        if (resp_is_word(call->args[at], "$") && text_split(&last, '\n').size > 0 && last.size > 2)
            resp_peer(call->conn->edge)->args[at] = slice_of(last.data, last.size - 2);
    buffer_init(&call->slot->base.body, RESP_COMMAND_MAX);
    is_good = resp_keep(call);
    buffer_close(&before);
    return is_good;
}

/* Keeps the keys of an attempt, each once. */
static bool wait_keep_keys(struct resp_wait *wait, struct slice records)
{
    static const uint8_t seed[HASH_SEED_SIZE];
    struct program_record key;
    struct slice last;
    struct map seen;
    bool is_good = true;

    map_init(&seen, TXN_PARTS_MAX, seed);
    wait->keys.size = 0;
    for (struct reader in = reader_over(records); is_good && wait_take_key(&in, &key, &last);)
        is_good =
            map_get(&seen, key.text) || (map_put(&seen, key.text, wait) == STATUS_OK &&
                                         program_put(&wait->keys, key.kind, key.number, key.text));
    map_close(&seen);
    return is_good;
}

/* Writes the final reply, unless the client must first give up the claims that it has not used. */
static enum resp_verdict wait_finish(struct resp_call *call, struct resp_wait *wait,
                                     struct slice reply)
{
    if (call->slot->is_patient && slice_has_prefix(reply, slice_text("-NOGROUP")))
        reply = slice_text("-NOGROUP the stream or its consumer group no longer exists\r\n");
    if (wait->ticket.number != 0 && wait->ticket.number != TICKET_NEW && wait->group == 0 &&
        (wait->has_claims || reply.data[0] == '-') &&
        buffer_append(&wait->reply, reply.data, reply.size)) {
        wait->ticket.flags = TICKET_LEAVES;
        wait->is_waiting = true;
        return RESP_OP;
    }
    edge_put_slice(call->out, reply);
    return RESP_DONE;
}

/* A client that defers queues behind the earlier ones at that key. If it has already waited for an
 * empty key, it keeps its claim to a reservation, at all its keys. */
enum resp_verdict resp_wait_tried(struct resp_call *call, struct resp_wait *wait,
                                  struct slice records, const struct program_record *reply)
{
    bool is_deferred = reply->kind == PROGRAM_DEFERRED;
    bool is_nothing = slice_equal(reply->text, slice_text("_\r\n")) ||
                      slice_equal(reply->text, slice_text("*-1\r\n")) ||
                      slice_equal(reply->text, slice_text("$-1\r\n"));

    if (!is_deferred && (!is_nothing || wait->is_last || call->resp->is_ended))
        return wait_finish(call, wait,
                           is_nothing ? slice_text(resp_null_array(call->resp)) : reply->text);
    wait->contested.size = 0;
    resp_args(call);
    if (call->command->flags & CMD_STREAMS && !call->slot->is_patient && wait->group == 0 &&
        !wait_fix_ids(call, records))
        return RESP_FAULT;
    if (!(is_deferred ? buffer_append(&wait->contested, reply->text.data, reply->text.size)
                      : wait_keep_keys(wait, records)))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    wait->ticket.flags = is_deferred && !wait->has_slept ? TICKET_DEFERS : 0;
    wait->is_waiting = true;
    return RESP_OP;
}

/* --- waits */

/* The first step names the consumer group. */
static bool wait_put_part(struct resp_call *call, const struct resp_wait *wait,
                          struct txn_ticket own, struct slice name, uint64_t revision)
{
    struct writer steps = writer_local(EDIT_STEP_SIZE + sizeof wait->group + TXN_TICKET_SIZE);
    uint8_t group[sizeof wait->group];

    bytes_store_u64(group, wait->group);
    edit_put(&steps, &(struct edit_step){.kind = EDIT_IF_REVISION,
                                         .number = (int64_t)revision,
                                         .text = slice_of(group, wait->group ? sizeof group : 0)});
    if (own.number != 0)
        txn_ticket_put(&steps, own);
    return txn_part_append(&call->slot->base.text,
                           &(struct txn_part){resp_ns(call->resp), name, UPDATE_EDIT,
                                              writer_done(&steps), SLICE_NONE});
}

/* Returns the time after which a wait is renewed. A failover starts the wait again, so a long one
 * must end well before the client's timeout. */
static uint32_t wait_period_ms(const struct resp_call *call, const struct resp_wait *wait,
                               uint64_t left_us)
{
    uint64_t periods = instant_min(resp_peer(call->conn->edge)->wait_count / WAITS_PER_PERIOD + 1,
                                   instant_min(left_us / INSTANT_MS(3 * WAIT_MS), PERIODS_MAX));
    struct reader in = reader_over(buffer_slice(&wait->keys));
    uint32_t keys = 0;

    while (program_take(&in, &(struct program_record){0}))
        keys++;
    return periods == 0 || keys > WATCHED_KEYS_MAX ? WAIT_MS : (uint32_t)periods * WAIT_MS;
}

enum resp_verdict resp_wait_ask(struct resp_call *call, struct resp_wait *wait)
{
    uint64_t left = wait->until > call->conn->now ? wait->until - call->conn->now : 0;
    uint32_t period_ms = wait_period_ms(call, wait, left);
    struct slice contested = buffer_slice(&wait->contested);
    struct reader in = reader_over(buffer_slice(&wait->keys));
    struct txn_ticket own = wait->ticket;
    struct program_record key;
    bool is_good;

    list_remove(&wait->in_moves);
    call->slot->is_patient |= own.flags == 0;
    own.flags |= left >= INSTANT_MS(period_ms) ? TICKET_RENEWS : 0;
    resp_steps_clear(&call->slot->base.text);
    is_good = contested.size == 0 || wait_put_part(call, wait, own, contested, UINT64_MAX);
    while (is_good && wait->ticket.flags != TICKET_DEFERS && program_take(&in, &key))
        is_good = slice_equal(key.text, contested) ||
                  wait_put_part(call, wait, own, key.text, key.number);
    if (!is_good)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    resp_txn_ask(call, buffer_slice(&call->slot->base.text));
    call->op->kv.txn.will_take = own.number != 0;
    call->op->wait_ms =
        left < INSTANT_MS(period_ms) ? (uint32_t)(left / INSTANT_MS(1)) + 1 : period_ms;
    call->op->timeout_ms = 3 * period_ms;
    return RESP_OP;
}

/* If no owner has answered, the next attempt shows whether that matters. A wait in a moving
 * namespace fails with NOT_READY, and the attempt waits for the move. A peer that does not know the
 * time refuses a wait at once, so a retry would spin. */
enum resp_verdict resp_wait_done(struct resp_call *call, struct resp_wait *wait,
                                 const struct result *result)
{
    bool is_answered = result->status == STATUS_OK && result->value_count > 0;
    struct reader in = reader_over(is_answered ? result->values[0].body : SLICE_NONE);
    uint8_t outcome = read_u8(&in);
    uint64_t number = read_u64(&in);

    if (wait->ticket.flags == TICKET_LEAVES) {
        edge_put_slice(call->out, buffer_slice(&wait->reply));
        return RESP_DONE;
    }
    if (!is_answered && (result->lacks_time || (result->status != STATUS_DEADLINE &&
                                                result->status != STATUS_UNREACHABLE &&
                                                result->status != STATUS_NOT_READY)))
        return resp_refused(call, result);
    if (wait->ticket.number == TICKET_NEW && number != 0)
        wait->ticket.number = number;
    wait->has_slept |= wait->ticket.flags == 0;
    wait->has_claims |= outcome != WAIT_TIMED_OUT && !(call->command->flags & CMD_MOVES) &&
                        call->slot->is_patient &&
                        txn_count(buffer_slice(&call->slot->base.text)) > 1;
    if (outcome == WAIT_TIMED_OUT && wait_has_time(call, wait))
        return RESP_OP;
    wait->is_waiting = false;
    if (call->resp->is_ended)
        return wait_finish(call, wait, slice_text(resp_null_array(call->resp)));
    if (wait->has_slept && call->command->flags & CMD_MOVES)
        list_push_back(&resp_peer(call->conn->edge)->moves, &wait->in_moves);
    return RESP_OP;
}

/* --- other clients */

bool resp_only_waits(const struct resp *resp)
{
    const struct resp_wait *wait = resp->program ? &resp->program->wait : NULL;

    return wait && wait->is_waiting && wait->ticket.flags != TICKET_LEAVES &&
           resp_is_blocked(resp) &&
           resp_slot_at(&resp->base.ring, resp->base.ring.head)->base.state == SLOT_OPEN;
}

/* Redis serves blocked clients before the next command of the client that has pushed. A woken pop
 * is sent before that command, but a move may take several requests, and may wake another move. */
bool resp_wait_holds(const struct resp *resp, const struct slice *args, uint32_t count)
{
    struct list *moves = &resp_peer(resp->base.edge)->moves;
    uint64_t key;

    if (list_is_empty(moves) || resp->base.now >= resp->hold_until || count < 2 || !resp->last ||
        resp->last->scope != SCOPE_READ)
        return false;
    key = wait_hash(args[1]);
    list_each (const struct resp_wait, wait, moves, in_moves)
        if (wait->lists[0] == key || wait->lists[1] == key)
            return true;
    return false;
}
