/* resp_batch.c: pipelined single-key commands in a strong namespace. A connection runs one command
 * at a time, so each would cost a Paxos round. Consecutive commands on the same key therefore run
 * as one change (resp_group.c). Consecutive GETs of different keys are read like the keys of an
 * MGET (resp_atomic.c), unless the values are large or changing. Any other long run of writes, or
 * of reads, over different keys becomes an optional transaction (txn.h), so that no client sees
 * them out of order.
 *
 * Only the first command has a slot. The others stay in the input until the result is known. If the
 * op changed nothing and failed, they run one by one, and each gets its own reply. */
#include <stdlib.h>

#include "redis.h"
#include "resp.h"

#define BATCH_COMMANDS_MAX 128u
#define BATCH_SIZE_MOST 65536u  /* bytes of input, after which no further command is added */
#define BATCH_GETS_MIN 4u       /* each key is read twice */
#define BATCH_TXN_MIN 8u        /* separate ops that a transaction must replace */
#define BATCH_BACKOFF_MAX 8192u /* commands */
#define BATCH_KEY_AT_MAX 48u    /* bytes of a command before its first argument */

/* The commands of the op that is in flight. */
struct resp_batch {
    uint32_t count;
    bool is_write; /* at least one of them is */
    bool is_txn;   /* they use different keys */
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
        resp_parse(&parser, slice_of(bytes.data + *at, bytes.size - *at), &bounds,
                   resp_peer(edge)->args) != STATUS_OK ||
        parser.count == 0 || parser.at > edge->config.value_max)
        return false;
    if (!resp_is_word(resp_peer(edge)->args[0], next->command->name))
        next->command = resp_command_find(resp_peer(edge)->args[0]);
    if (!next->command)
        return false;
    resp_args_at(next, parser.count);
    *at += parser.at;
    return true;
}

/* Returns how many consecutive commands on `key` can run as one op, the first included. */
static uint32_t batch_length(const struct resp_call *first, struct slice key)
{
    struct resp_call next = *first;
    uint32_t count = 1;
    struct slice other;
    size_t at = 0;

    while (count < BATCH_COMMANDS_MAX && at < BATCH_SIZE_MOST && batch_read(&next, &at) &&
           batch_takes(&next, &other) && slice_equal(other, key))
        count++;
    return count;
}

/* Returns how many commands should run as a transaction, the first included, or 0. Reads and writes
 * are not mixed, because a transaction that writes locks all its keys. */
static uint32_t batch_txn_length(const struct resp_call *first, struct slice key)
{
    struct resp_call next = *first;
    uint32_t count = 1, ops = 1;
    struct slice other;
    size_t at = 0;

    while (count < BATCH_COMMANDS_MAX && batch_read(&next, &at) && at < BATCH_SIZE_MOST &&
           next.command->scope == first->command->scope && batch_takes(&next, &other)) {
        ops += !slice_equal(other, key);
        key = other;
        count++;
    }
    if (ops >= BATCH_TXN_MIN)
        return count;
    first->resp->txn_pause = count - 1; /* so that these commands are not scanned again */
    return 0;
}

static bool batch_fill(const struct resp_call *first, uint32_t count)
{
    struct resp_batch *batch = first->resp->batch = calloc(1, sizeof *batch);
    struct resp_call next = *first;
    size_t at = 0;

    if (!batch || !resp_group_open(&next, slice_of(next.resp->ns, next.resp->ns_size), count))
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

/* Makes the GETs that follow `first`, which is one, its parts. False: there are too few. */
static bool batch_gets(struct resp_call *first, struct slice key)
{
    struct slice args[1 + BATCH_COMMANDS_MAX] = {slice_text("get"), key};
    struct resp_batch batch = {.count = 1};
    struct resp_call next = *first;
    bool is_one_key = true;
    size_t at = 0;

    while (batch.count < BATCH_COMMANDS_MAX && batch_read(&next, &at) &&
           next.command == first->command && batch_takes(&next, &args[1 + batch.count])) {
        is_one_key &= slice_equal(args[1 + batch.count], key);
        batch.members[batch.count].command = next.command;
        batch.members[batch.count++].end = at;
    }
    if (batch.count < BATCH_GETS_MIN || is_one_key || !(first->resp->batch = malloc(sizeof batch)))
        return false;
    *first->resp->batch = batch;
    next = *first;
    next.args = args;
    next.count = 1 + batch.count;
    if (resp_keep(&next))
        first->slot->resp.parts = batch.count;
    else
        resp_batch_close(first->resp);
    return true;
}

void resp_batch_close(struct resp *resp)
{
    resp_group_close(resp);
    free(resp->batch);
    resp->batch = NULL;
}

/* Returns false if the next command cannot be about the same key. Parsing it would cost more. */
static bool batch_may_repeat(const struct resp_call *first)
{
    struct slice next = edge_conn_unread(first->conn), key = first->args[first->count > 1];
    size_t most = BATCH_KEY_AT_MAX + key.size;

    return memmem(next.data, next.size < most ? next.size : most, key.data, key.size) != NULL;
}

void resp_batch_open(struct resp_call *first)
{
    struct resp *resp = first->resp;
    size_t size = first->conn->start - first->slot->resp.at;
    bool may_be_txn = resp->txn_pause == 0 && first->slot->resp.is_edit && size < BATCH_SIZE_MOST;
    uint32_t count;
    struct slice key;

    resp->txn_pause -= resp->txn_pause > 0;
    if (resp->unbatched > 0) {
        resp->unbatched--;
        return;
    }
    if (resp->track || edge_conn_unread(first->conn).size == 0 ||
        (first->slot->resp.is_edit ? !may_be_txn && !batch_may_repeat(first)
                                   : !resp_is_ordered(first)) ||
        size > first->conn->edge->config.value_max || !batch_takes(first, &key))
        return;
    if (may_be_txn && (count = batch_txn_length(first, key)) > 0) {
        if (batch_fill(first, count))
            resp->batch->is_txn = true;
        else
            resp_batch_close(resp);
    } else if (first->command->render != resp_value || !batch_gets(first, key)) {
        count = batch_length(first, key);
        if (count > 1 && !batch_fill(first, count))
            resp_batch_close(resp);
    }
    resp_args(first); /* parsing the others has overwritten them */
}

/* Leaves the first command with its own arguments only. */
static void batch_leave(struct resp_call *first)
{
    struct edge_resp_work *work = &first->slot->resp;

    if (work->parts > 0)
        work->count = 2;
    work->parts = 0;
    work->is_failed = false;
    first->resp->atomic.way = WAY_PARTS;
}

void resp_batch_split(struct resp_call *first)
{
    struct resp *resp = first->resp;

    if (resp->batch->is_txn) {
        resp->txn_pause = resp->batch->count - 1 + resp->txn_backoff;
        resp->txn_backoff = 2 * resp->txn_backoff + resp->batch->count;
        if (resp->txn_backoff > BATCH_BACKOFF_MAX)
            resp->txn_backoff = BATCH_BACKOFF_MAX;
    } else {
        resp->unbatched = resp->batch->count - 1;
    }
    batch_leave(first);
    resp_batch_close(resp);
}

void resp_batch_end(struct resp_call *first)
{
    const struct resp_batch *batch = first->resp->batch;

    for (uint32_t i = 1; i < batch->count; i++) {
        resp_count(first->conn->edge, batch->members[i].command);
        first->resp->txn_pause -= first->resp->txn_pause > 0;
    }
    if (batch->is_txn)
        first->resp->txn_backoff /= 2;
    if (first->conn->phase != PHASE_CLOSED) /* closing has consumed all input */
        first->conn->start += batch->members[batch->count - 1].end;
    batch_leave(first);
}

RESP_RENDER(resp_batched)
{
    const struct resp_batch *batch = call->resp->batch;
    const struct slice *replies = resp_group_replies(call->resp, result);

    if (!replies && (!batch->is_write || result->outcome == OUTCOME_NOT_STORED ||
                     result->status == STATUS_TYPE)) {
        resp_batch_split(call);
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
    }
    resp_batch_end(call);
    return RESP_DONE;
}

bool resp_batch_writes(const struct resp *resp)
{
    return resp->batch && resp->batch->is_write;
}
