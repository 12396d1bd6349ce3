/* resp_run_publish.c: PUBLISH in scripts and in MULTI. Messages are sent after the commit, because
 * a script may run more than once and subscribers must find what it wrote.
 *
 * A script needs its reply at once. So the subscribers at all peers are counted first, unless the
 * script discards the reply. If the peer is overloaded then, the whole script is refused; after the
 * commit its messages never are. If one of them then reaches no majority, an error replaces the
 * script's reply. In the reply of EXEC, the count replaces a provisional 0.
 *
 * `run->said` holds, for each message, its command as a step and a u64: `run->fed` before its
 * reply, or IN_SCRIPT. The reply of EXEC ends with the replies to its commands, byte for byte, so
 * `fed` locates each of them. */
#include "resp_run.h"

#define IN_SCRIPT UINT64_MAX
#define PROVISIONAL ":0\r\n"

/* Keeps a message. Returns an error reply, or NULL. */
static const char *publish_keep(const struct resp_call *call, struct resp_run *run, bool is_exec)
{
    size_t before = run->said.size;
    uint8_t bytes[sizeof(uint64_t)];
    struct writer at = writer_over(bytes, sizeof bytes);

    if (call->count != 3)
        return "-ERR Wrong number of args calling command from script\r\n";
    if (call->args[1].size > CHANNEL_SIZE_MAX)
        return "-ERR a channel name is limited to 4096 bytes\r\n";
    write_u64(&at, is_exec ? run->fed : IN_SCRIPT);
    if (redis_step_put(&run->said, EDIT_CALL, false, call->args, call->count) &&
        buffer_append(&run->said, bytes, sizeof bytes))
        return NULL;
    run->said.size = before;
    return "-ERR a script or transaction may publish at most 8 MiB\r\n";
}

enum resp_verdict resp_run_defer(const struct resp_call *call, struct resp_run *run, bool is_exec,
                                 struct slice *reply)
{
    const char *error = publish_keep(call, run, is_exec);

    *reply = slice_text(error ? error : PROVISIONAL);
    if (error || is_exec)
        return RESP_DONE;
    run->asked = RUN_COUNT;
    return RESP_OP;
}

void resp_publish_ask(const struct resp_call *call, const struct slice args[3])
{
    *call->op = (struct op){.kind = OP_PUBLISH,
                            .is_brief = true,
                            .publish.listen =
                                resp_is_word(args[0], "spublish") ? LISTEN_SHARD : LISTEN_CHANNEL,
                            .publish.channel = args[1],
                            .publish.message = args[2]};
}

enum resp_verdict resp_run_count(struct resp_call *call, const struct resp_run *run)
{
    uint32_t count;

    resp_publish_ask(call, script_call(run->stack[run->depth - 1], &count));
    call->op->publish.mode =
        script_call_is_ignored(run->stack[run->depth - 1]) ? PUBLISH_CHECK : PUBLISH_COUNT;
    call->op->publish.message = SLICE_NONE;
    return RESP_OP;
}

struct slice resp_run_counted(struct resp_run *run, const struct result *result)
{
    struct edge_out out;

    run->here.size = 0;
    edge_out_begin(&out, &run->here, REPLY_ROOM);
    resp_put_number(&out, result->publish.receivers);
    return edge_out_end(&out, 0) ? buffer_slice(&run->here)
                                 : slice_text("-ERR not enough memory for this script\r\n");
}

enum resp_verdict resp_run_publish(struct resp_call *call, struct resp_run *run)
{
    struct reader in = reader_over(buffer_slice(&run->said)), words;
    struct slice args[3];

    (void)read_slice(&in, run->said_size);
    if (reader_left(&in) == 0)
        return RESP_DONE;
    words = reader_over(edit_take(&in).text);
    for (unsigned i = 0; i < 3; i++)
        args[i] = read_slice(&words, read_u32(&words));
    run->count_at = read_u64(&in);
    run->said_size = in.at;
    run->asked = RUN_SAY;
    resp_publish_ask(call, args);
    call->op->publish.mode = run->count_at == IN_SCRIPT ? PUBLISH_COMMITTED : PUBLISH_SEND;
    return RESP_OP;
}

void resp_publish_reply(const struct result *result, char text[PUBLISH_REPLY_SIZE])
{
    if (result->status == STATUS_OK)
        (void)snprintf(text, PUBLISH_REPLY_SIZE, ":%lld\r\n", (long long)result->publish.receivers);
    else if (result->status == STATUS_UNREACHABLE || result->status == STATUS_DEADLINE)
        (void)snprintf(text, PUBLISH_REPLY_SIZE, "-NOQUORUM %s %u/%u " PUBLISH_NO_MAJORITY,
                       result->outcome == OUTCOME_UNKNOWN ? "unknown" : "not-stored", result->acks,
                       result->required);
    else
        (void)snprintf(text, PUBLISH_REPLY_SIZE, "-OVERLOADED the message was not published\r\n");
}

void resp_run_published(struct resp_run *run, const struct result *result)
{
    struct slice reply = script_reply(run->stack[0]);
    char text[PUBLISH_REPLY_SIZE];
    size_t at, before = run->reply.size;

    run->is_unconfirmed |= run->count_at == IN_SCRIPT && result->status != STATUS_OK;
    if (run->count_at == IN_SCRIPT || reply.data[0] != '*' || run->fed - run->count_at > reply.size)
        return;
    at = reply.size - (run->fed - run->count_at);
    resp_publish_reply(result, text);
    if (buffer_append(&run->reply, reply.data + run->counted, at - run->counted) &&
        buffer_append(&run->reply, text, strlen(text)))
        run->counted = at + strlen(PROVISIONAL);
    else
        run->reply.size = before; /* no memory: the commit must still be reported */
}

void resp_run_put_reply(const struct resp_run *run, struct slice reply, struct edge_out *out)
{
    if (run->is_unconfirmed) {
        EDGE_PUT(out, PUBLISH_UNCONFIRMED);
        return;
    }
    if (run->counted > 0)
        edge_put(out, run->reply.data, run->reply.size);
    edge_put(out, reply.data + run->counted, reply.size - run->counted);
}
