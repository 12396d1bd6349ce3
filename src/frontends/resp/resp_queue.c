/* resp_queue.c: the watched keys of a client, and the commands between its MULTI and its EXEC. */
#include <stdlib.h>

#include "resp_program.h"

struct resp_queue {
    struct buffer watched; /* PROGRAM_WATCH records, whose names are 0 | namespace | 0 | key */
    struct buffer words;   /* n x (arguments u32 | command, as redis_call_put encodes it) */
};

void resp_forget_all(struct resp *resp)
{
    resp->multi = MULTI_NONE;
    if (!resp->queue)
        return;
    buffer_close(&resp->queue->watched);
    buffer_close(&resp->queue->words);
    free(resp->queue);
    resp->queue = NULL;
}

size_t resp_queue_held(const struct resp *resp)
{
    return resp->queue ? resp->queue->watched.size + resp->queue->words.size : 0;
}

/* Returns the queue if the client may add so many bytes to it. NULL: call->fault. */
static struct resp_queue *queue_open(struct resp_call *call, size_t size)
{
    if (!edge_budget_keeps(call->conn, resp_queue_held(call->resp), 2 * size))
        return NULL;
    if (!call->resp->queue && (call->resp->queue = calloc(1, sizeof(struct resp_queue))))
        *call->resp->queue =
            (struct resp_queue){.watched.max = VALUE_SIZE_MAX, .words.max = TRANSACTION_SIZE_MAX};
    if (!call->resp->queue)
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    return call->resp->queue;
}

bool resp_queue_watch(struct resp_call *call, struct slice name, uint64_t revision)
{
    struct writer out = writer_local(2 + NS_SIZE_MAX + KEY_SIZE_MAX);
    struct resp_queue *queue = queue_open(call, name.size);

    write_u8(&out, 0);
    write_slice(&out, resp_ns(call->resp));
    write_u8(&out, 0);
    write_slice(&out, name);
    return queue &&
           (program_put(&queue->watched, PROGRAM_WATCH, revision, writer_done(&out)) ||
            edge_refuse(call->fault, PROBLEM_TOO_LARGE, "the watched keys are limited to 8 MiB"));
}

struct slice resp_queue_watched(const struct resp *resp)
{
    return resp->queue ? buffer_slice(&resp->queue->watched) : SLICE_NONE;
}

/* Returns whether a command can be in a transaction. False: call->fault. */
static bool queue_takes(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    unsigned at = command->width > 0 ? redis_key_at(call->args[0]) : 0;

    if (at > 0)
        return resp_is_keyless_help(call) ||
               (!resp_lacks_key(call) && resp_key(call, call->args[at]));
    return command->flags & (CMD_SCRIPT | CMD_BUILTIN | CMD_MULTI_KEY | CMD_KEYLESS | CMD_LISTS) ||
           edge_refuse(call->fault, PROBLEM_NOT_IMPLEMENTED, "Command '", command->name,
                       call->resp->subcommand[0] ? "|" : "", call->resp->subcommand,
                       "' not allowed inside a transaction");
}

bool resp_queue_add(struct resp_call *call)
{
    struct resp_queue *queue;
    size_t size = 4;
    struct writer out;

    if (!queue_takes(call))
        return false;
    if (call->resp->multi == MULTI_REFUSED)
        return true; /* it will never run */
    for (uint32_t i = 0; i < call->count; i++)
        size += REDIS_ARG_SIZE + call->args[i].size;
    if (!(queue = queue_open(call, size))) {
        resp_forget_all(call->resp); /* EXEC will be refused, so others can have the memory */
        call->resp->multi = MULTI_REFUSED;
        return false;
    }
    out = buffer_writer(&queue->words, size);
    if (!out.data)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "a transaction is limited to 64 MiB");
    write_u32(&out, call->count);
    redis_call_put(&out, call->args, call->count);
    queue->words.size += size;
    return true;
}

bool resp_queue_read(struct resp_call *next, size_t *at)
{
    struct resp_peer *peer = resp_peer(next->conn->edge);
    struct reader in = reader_over(buffer_slice(&next->resp->queue->words));
    uint32_t count;

    if (*at == in.size)
        return false;
    in.at = *at;
    count = read_u32(&in);
    for (uint32_t i = 0; i < count; i++)
        peer->args[i] = read_slice(&in, read_u32(&in));
    next->command = peer->find_command(peer->args[0]);
    resp_args_at(next, count);
    *at = in.at;
    return true;
}

bool resp_queue_prepare(struct resp_call *call)
{
    struct resp_call next = *call;
    size_t at = 0;

    for (uint32_t index = 0; resp_queue_read(&next, &at); index++)
        if (next.command->flags & CMD_SCRIPT &&
            resp_script_prepare(call, next.command, index, next.args[1]))
            return true;
    resp_args(call);
    return false;
}
