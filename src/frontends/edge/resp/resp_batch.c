/* resp_batch.c: pipelined single-key commands in a strong namespace. A connection runs one command
 * at a time, so each would cost a Paxos round. Consecutive commands on the same key therefore run
 * as one change (resp_group.c). A long run of writes to different keys becomes an optional
 * transaction (txn.h), so that no client sees them out of order.
 *
 * In an eventual namespace, a single peer runs consecutive plain SETs as a local batch (txn.h).
 *
 * Only the first command has a slot. The others stay in the input until the result is known. If the
 * op changed nothing and failed, they run one by one, and each gets its own reply. */
#include <stdlib.h>

#include "redis.h"
#include "resp.h"
#include "txn.h"

#define BATCH_COMMANDS_MAX 128u
#define BATCH_SIZE_MOST 65536u  /* bytes of input, after which no further command is added */
#define BATCH_TXN_MIN 8u        /* separate ops that a transaction must replace */
#define BATCH_LOCAL_MIN 8u      /* if a local batch ends sooner, its rest is not tried again */
#define BATCH_BACKOFF_MAX 8192u /* commands */
#define BATCH_KEY_AT_MAX 48u    /* bytes of a command before its first argument */

/* The commands of the op that is in flight. */
struct resp_batch {
    uint32_t count;
    bool is_write; /* at least one of them is */
    bool is_txn;   /* they use different keys */
    bool is_local; /* a local batch, whose request is the text of the slot */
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

/* Returns whether the client may run the command on a key. It leaves that key in call->op. */
static bool batch_may_use(struct resp_call *call, struct slice key)
{
    *call->op = (struct op){.kind = OP_GET, .ns = resp_ns(call->resp)};
    return resp_may(call) && resp_key(call, key) && resp_reaches(call);
}

/* Returns whether a command can be in a batch, and sets `key` if so. */
static bool batch_takes(struct resp_call *call, struct slice *key)
{
    const struct resp_command *command = call->command;
    unsigned at = redis_key_at(slice_text(command->name));

    if (at == 0 || at >= call->count || !redis_arity_fits(call->command->arity, call->count) ||
        (command->render != resp_value && !resp_is_edit(call)) ||
        (command->scope != SCOPE_READ && !batch_is_short(call)))
        return false;
    *key = call->args[at];
    return batch_may_use(call, *key);
}

/* Returns how many consecutive commands on `key` can run as one op, the first included. */
static uint32_t batch_length(const struct resp_call *first, struct slice key)
{
    struct resp_call next = *first;
    uint32_t count = 1;
    struct slice other;
    size_t at = 0;

    while (count < BATCH_COMMANDS_MAX && at < BATCH_SIZE_MOST && resp_read_ahead(&next, &at) &&
           batch_takes(&next, &other) && slice_equal(other, key))
        count++;
    return count;
}

/* Returns how many writes should run as a transaction, the first included, or 0. */
static uint32_t batch_txn_length(const struct resp_call *first, struct slice key)
{
    struct resp_call next = *first;
    uint32_t count = 1, ops = 1;
    struct slice other;
    size_t at = 0;

    while (count < BATCH_COMMANDS_MAX && resp_read_ahead(&next, &at) && at < BATCH_SIZE_MOST &&
           next.command->scope == SCOPE_WRITE && batch_takes(&next, &other)) {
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

    if (!batch || !resp_group_open(&next, resp_ns(next.resp), count))
        return false;
    resp_args(&next);
    for (; batch->count < count; batch->count++) {
        if ((batch->count > 0 && !resp_read_ahead(&next, &at)) ||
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

/* Returns false if the next command cannot be about the same key. Parsing it would cost more. */
static bool batch_may_repeat(const struct resp_call *first)
{
    struct slice next = edge_conn_unread(first->conn), key = first->args[first->count > 1];
    size_t most = BATCH_KEY_AT_MAX + key.size;

    return memmem(next.data, next.size < most ? next.size : most, key.data, key.size) != NULL;
}

/* Consumes the input of a batch that has been answered. */
static void batch_end(struct resp_call *first)
{
    const struct resp_batch *batch = first->resp->batch;

    for (uint32_t i = 1; i < batch->count; i++) {
        resp_count(first->conn->edge, batch->members[i].command, "");
        first->resp->txn_pause -= first->resp->txn_pause > 0;
        first->resp->local_pause -= first->resp->local_pause > 0;
    }
    if (batch->is_txn)
        first->resp->txn_backoff /= 2;
    if (first->conn->phase != PHASE_CLOSED) /* closing has consumed all input */
        first->conn->start += batch->members[batch->count - 1].end;
}

/* --- local batches */

/* Appends a command to the request, if it is a SET that does not depend on the old value. */
static bool batch_add_set(struct resp_call *call)
{
    struct buffer *text = &call->slot->base.text;
    const struct op *op = call->op;
    struct txn_part part;
    uint8_t expiry[16];

    if (call->command->build != resp_set || !redis_arity_fits(call->command->arity, call->count) ||
        !batch_is_short(call) || !batch_may_use(call, call->args[1]) || resp_set(call) != RESP_OP ||
        op->kind != OP_PUT || op->condition != 0)
        return false;
    bytes_store_u64(expiry, op->kv.ttl_ms);
    bytes_store_u64(expiry + 8, op->kv.expires_ms);
    part = (struct txn_part){op->ns, op->key, TXN_PART_PUT, op->kv.body,
                             slice_of(expiry, sizeof expiry)};
    return txn_part_append(text, &part);
}

/* Makes a local batch of the writes from `first` on. False: there are fewer than two. */
static bool batch_open_local(struct resp_call *first)
{
    struct resp_batch batch = {.is_write = true, .is_local = true};
    struct buffer *text = &first->slot->base.text;
    struct resp_call next = *first;
    size_t at = 0;

    text->max = VALUE_SIZE_MAX;
    while (batch_add_set(&next)) {
        batch.members[batch.count].command = next.command;
        batch.members[batch.count++].end = at;
        if (batch.count == BATCH_COMMANDS_MAX || !resp_read_ahead(&next, &at) ||
            at >= BATCH_SIZE_MOST)
            break;
    }
    resp_args(first); /* parsing the others has overwritten them */
    if (batch.count < 2 || !(first->resp->batch = malloc(sizeof batch))) {
        text->size = 0;
        return false;
    }
    *first->resp->batch = batch;
    return true;
}

static bool batch_may_be_local(const struct resp_call *first)
{
    const struct edge_config *config = &first->conn->edge->config;
    struct resp *resp = first->resp;

    if (resp->local_pause > 0) {
        resp->local_pause--;
        return false;
    }
    return !resp->track && first->command->build == resp_set && !first->slot->resp.is_edit &&
           edge_conn_unread(first->conn).size > 0 && config->batches &&
           config->batches(config->context, resp_ns(resp));
}

/* Writes the replies of the commands that the peer has run, and leaves the others in the input.
 * False: it has run none. */
static bool batch_reply_local(struct resp_call *call, struct slice answers)
{
    struct resp_batch *batch = call->resp->batch;
    struct reader in = reader_over(answers);
    uint32_t done = 0, left;

    for (; reader_left(&in) > 0; done++) {
        (void)edit_take_answer(&in);
        EDGE_PUT(call->out, "+OK\r\n");
    }
    if (done == 0)
        return false;
    left = batch->count - done;
    batch->count = done;
    batch_end(call);
    call->resp->local_pause = done < BATCH_LOCAL_MIN ? left : left > 0;
    return true;
}

/* --- the life of a batch */

RESP_BUILD(resp_batch_ask)
{
    if (!call->resp->batch->is_local)
        return resp_group_ask(call);
    resp_txn_ask(call, buffer_slice(&call->slot->base.text));
    call->op->kv.txn.is_local = true;
    return RESP_OP;
}

void resp_batch_open(struct resp_call *first)
{
    struct resp *resp = first->resp;
    size_t size = first->conn->start - first->slot->resp.at;
    bool may_be_txn =
        resp->txn_pause == 0 && first->command->scope == SCOPE_WRITE && size < BATCH_SIZE_MOST;
    uint32_t count;
    struct slice key;

    resp->txn_pause -= resp->txn_pause > 0;
    if (resp->unbatched > 0) {
        resp->unbatched--;
        return;
    }
    if (batch_may_be_local(first) && size < BATCH_SIZE_MOST && batch_open_local(first))
        return;
    if (resp->track || edge_conn_unread(first->conn).size == 0 ||
        (!first->slot->resp.is_edit && !resp_is_ordered(first)) ||
        (!may_be_txn && !batch_may_repeat(first)) || size > first->conn->edge->config.value_max ||
        !batch_takes(first, &key))
        return;
    if (may_be_txn && (count = batch_txn_length(first, key)) > 0) {
        if (batch_fill(first, count))
            resp->batch->is_txn = true;
        else
            resp_batch_close(resp);
    } else {
        count = batch_length(first, key);
        if (count > 1 && !batch_fill(first, count))
            resp_batch_close(resp);
    }
    resp_args(first); /* parsing the others has overwritten them */
}

/* Has the commands of a batch run one by one. */
static void batch_split(struct resp_call *first)
{
    struct resp *resp = first->resp;

    if (resp->batch->is_txn) {
        resp->txn_pause = resp->batch->count - 1 + resp->txn_backoff;
        resp->txn_backoff = 2 * resp->txn_backoff + resp->batch->count;
        if (resp->txn_backoff > BATCH_BACKOFF_MAX)
            resp->txn_backoff = BATCH_BACKOFF_MAX;
    } else if (resp->batch->is_local) {
        resp->local_pause = resp->batch->count - 1;
    } else {
        resp->unbatched = resp->batch->count - 1;
    }
    resp_batch_close(resp);
}

RESP_RENDER(resp_batched)
{
    const struct resp_batch *batch = call->resp->batch;
    const struct slice *replies = batch->is_local ? NULL : resp_group_replies(call->resp, result);
    bool has_answers = batch->is_local && result->status == STATUS_OK;

    if (has_answers && batch_reply_local(call, result->values[0].body))
        return RESP_DONE;
    if (!replies && (!batch->is_write || result->outcome == OUTCOME_NOT_STORED ||
                     result->status == STATUS_TYPE || has_answers)) {
        batch_split(call);
        call->slot->resp.step = UINT32_MAX; /* the next step is the first */
        return RESP_OP;
    }
    if (!replies)
        (void)resp_refused(call, result);
    for (uint32_t i = 0; i < batch->count; i++) {
        if (replies)
            resp_stats_read(call->conn->edge, batch->members[i].command, replies[i]);
        if (replies)
            edge_put(call->out, replies[i].data, replies[i].size);
        else
            resp_put_fault(call->out, call->fault, result);
    }
    batch_end(call);
    return RESP_DONE;
}

bool resp_batch_writes(const struct resp *resp)
{
    return resp->batch && resp->batch->is_write;
}
