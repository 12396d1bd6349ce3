/* resp_batch.c: pipelined single-key commands in a strong namespace. A connection runs one command
 * at a time, so each would cost a Paxos round. Consecutive ones therefore run atomically as one op
 * (resp_group.c), which is one of the executions that Redis allows as well.
 *
 * Only the first command has a slot. The others stay in the input until the result is known. If the
 * op changed nothing and failed, they run one by one, and each gets its own reply. */
#include <stdlib.h>

#include "redis.h"
#include "resp.h"

#define BATCH_COMMANDS_MAX 128u
#define BATCH_SIZE_MOST 65536u /* bytes of input, after which no further command is added */
/* A transaction takes three Paxos rounds in a row and locks its keys, so it is used only if it
 * replaces this many. */
#define BATCH_ROUNDS_MIN 6u

/* The commands of the op that is in flight. */
struct resp_batch {
    uint32_t count;
    bool is_write; /* at least one of them is */
    struct {
        const struct resp_command *command;
        size_t end; /* of its bytes, counted from the first unread one */
    } members[BATCH_COMMANDS_MAX];
};

/* Writes with short replies. A long reply is lost if the owner dies, and with it a popped value. */
static bool batch_is_short(const struct resp_call *call)
{
    static const char *const names[] = {
        "append", "decr",        "decrby",       "del",       "expire", "expireat", "geoadd",
        "hdel",   "hincrby",     "hincrbyfloat", "hmset",     "hset",   "hsetnx",   "incr",
        "incrby", "incrbyfloat", "linsert",      "lpush",     "lpushx", "lrem",     "lset",
        "ltrim",  "persist",     "pexpire",      "pexpireat", "pfadd",  "psetex",   "restore",
        "rpush",  "rpushx",      "sadd",         "setbit",    "setex",  "setnx",    "srem",
        "unlink", "xack",        "xadd",         "xdel",      "zadd",   "zincrby",  "zrem"};
    bool is_short = strcmp(call->command->name, "set") == 0;

    for (uint32_t i = 3; is_short && i < call->count; i++)
        is_short = !resp_is_word(call->args[i], "get");
    for (size_t i = 0; !is_short && i < sizeof names / sizeof names[0]; i++)
        is_short = strcmp(names[i], call->command->name) == 0;
    return is_short;
}

/* Returns whether a command can be in a batch, and sets `key` if so. */
static bool batch_takes(struct resp_call *call, struct slice *key)
{
    const struct resp_command *command = call->command;
    unsigned at = redis_key_at(slice_text(command->name));

    if (at == 0 || at >= call->count ||
        (command->arity > 0 ? call->count != (uint32_t)command->arity
                            : call->count < (uint32_t)-command->arity) ||
        (command->render != resp_value && !resp_is_edit(call)) ||
        (command->scope != SCOPE_READ && !batch_is_short(call)))
        return false;
    *key = call->args[at];
    *call->op = (struct op){.kind = OP_GET, .ns = slice_of(call->resp->ns, call->resp->ns_size)};
    return resp_may(call) && resp_key(call, *key) && resp_reaches(call);
}

/* Parses the command at `*at` of the unread input, and advances `*at`. False: there is none. */
static bool batch_read(struct resp_call *next, size_t *at)
{
    struct edge *edge = next->conn->edge;
    const struct resp_bounds bounds = {edge->config.args_max, RESP_COMMAND_MAX, RESP_COMMAND_MAX};
    struct slice bytes = edge_conn_unread(next->conn);
    struct resp_parser parser = {0};

    if (*at == bytes.size ||
        resp_parse(&parser, slice_of(bytes.data + *at, bytes.size - *at), &bounds, edge->args) !=
            STATUS_OK ||
        parser.count == 0 || parser.at > edge->config.value_max)
        return false;
    if (!resp_is_word(edge->args[0], next->command->name))
        next->command = resp_command_find(edge->args[0]);
    if (!next->command)
        return false;
    resp_args_at(next, parser.count);
    *at += parser.at;
    return true;
}

/* Returns how many commands should run as one op, the first included. */
static uint32_t batch_length(const struct resp_call *first, struct slice key)
{
    struct resp_call next = *first;
    uint32_t count = 1, same_key = 1, rounds = 1;
    struct slice other;
    size_t at = 0;

    while (count < BATCH_COMMANDS_MAX && at < BATCH_SIZE_MOST && batch_read(&next, &at) &&
           batch_takes(&next, &other)) {
        rounds += !slice_equal(other, key);
        same_key += rounds == 1;
        key = other;
        count++;
    }
    return rounds < BATCH_ROUNDS_MIN ? same_key : count;
}

static bool batch_fill(const struct resp_call *first, uint32_t count)
{
    struct resp_batch *batch = first->resp->batch = calloc(1, sizeof *batch);
    struct resp_call next = *first;
    size_t at = 0;

    if (!batch || !resp_group_open(first->resp, count))
        return false;
    resp_args(&next);
    for (; batch->count < count; batch->count++) {
        if ((batch->count > 0 && !batch_read(&next, &at)) ||
            !resp_group_add(&next, next.args, next.count))
            return false;
        batch->is_write |= next.command->scope != SCOPE_READ;
        batch->members[batch->count].command = next.command;
        batch->members[batch->count].end = at;
    }
    return true;
}

void resp_batch_close(struct resp *resp)
{
    resp_group_close(resp);
    free(resp->batch);
    resp->batch = NULL;
}

void resp_batch_open(struct resp_call *first)
{
    struct resp *resp = first->resp;
    struct slice key;
    uint32_t count;

    if (resp->unbatched > 0) {
        resp->unbatched--;
        return;
    }
    if (resp->track || edge_conn_unread(first->conn).size == 0 || !resp_is_ordered(first) ||
        first->conn->start - first->slot->resp.at > first->conn->edge->config.value_max ||
        !batch_takes(first, &key))
        return;
    count = batch_length(first, key);
    if (count > 1 && !batch_fill(first, count))
        resp_batch_close(resp);
    resp_args(first); /* parsing the others has overwritten them */
}

RESP_RENDER(resp_batched)
{
    struct resp *resp = call->resp;
    const struct resp_batch *batch = resp->batch;
    const struct slice *replies = resp_group_replies(resp, result);

    if (!replies && (!batch->is_write || result->outcome == OUTCOME_NOT_STORED ||
                     result->status == STATUS_TYPE)) {
        resp->unbatched = batch->count - 1;
        resp_batch_close(resp);
        call->slot->resp.step = UINT32_MAX; /* the next step is the first */
        return RESP_OP;
    }
    if (!replies)
        (void)resp_refused(call, result);
    for (uint32_t i = 0; i < batch->count; i++) {
        if (replies)
            edge_put(call->out, replies[i].data, replies[i].size);
        else
            resp_put_fault(call->out, call->fault, result);
        if (i > 0)
            resp_count(call->conn->edge, batch->members[i].command);
    }
    if (call->conn->phase != PHASE_CLOSED) /* closing has consumed all input */
        call->conn->start += batch->members[batch->count - 1].end;
    resp->parser = (struct resp_parser){0};
    return RESP_DONE;
}
