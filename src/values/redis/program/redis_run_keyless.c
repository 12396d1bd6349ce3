/* redis_run_keyless.c: the commands without keys that a script or an EXEC block may have. */
#include "date.h"
#include "redis_run.h"

static void keyless_time(const struct redis_run *run, struct redis_call *out)
{
    uint64_t now = run->call->clock ? date_clock_next(run->call->clock) : run->call->wall_ms * 1000;
    uint8_t digits[REDIS_NUMBER_ROOM];

    reply_list(out, 2);
    reply_bulk(out, redis_digits((int64_t)(now / 1000000), digits));
    reply_bulk(out, redis_digits((int64_t)(now % 1000000), digits));
}

/* WAIT and WAITAOF. The program's writes have not reached any replica yet. */
static void keyless_wait(struct redis_call *out)
{
    bool is_aof = out->count == 4;
    int64_t number;

    for (uint32_t i = 1; i < out->count; i++)
        if (!redis_arg_integer(out, i, &number) ||
            (is_aof && (number < 0 || (i == 1 && number > 1)) &&
             !reply_refuse(out, "ERR value is out of range")))
            return;
    reply_text(out, is_aof ? "*2\r\n:0\r\n:0\r\n" : ":0\r\n");
}

bool run_keyless(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    struct redis_call out = {.args = call->args, .count = call->count, .reply = &run->text};

    run->text.size = 0;
    if (redis_command_is(call->command, "time"))
        keyless_time(run, &out);
    else if (redis_command_is(call->command, "wait") || redis_command_is(call->command, "waitaof"))
        keyless_wait(&out);
    else if (call->count == 2) /* PING or ECHO */
        reply_bulk(&out, call->args[1]);
    else
        reply_text(&out, call->count == 1
                             ? "+PONG\r\n"
                             : "-ERR wrong number of arguments for 'ping' command\r\n");
    *reply = buffer_slice(&run->text);
    return run_fits(run, !out.is_too_long);
}

bool run_publish(struct redis_run *run, const struct run_call *call, enum program_kind kind,
                 bool counts, struct slice *reply)
{
    struct value_query query = {.kind = redis_command_is(call->command, "spublish")
                                            ? QUERY_SHARD_SUBSCRIBERS
                                            : QUERY_SUBSCRIBERS};
    struct redis_call out = {.reply = &run->text};
    struct writer channel = writer_local(CHANNEL_SIZE_MAX);
    struct slice answer = SLICE_NONE;
    struct reader in;

    write_slice(&channel, run->head.channels);
    write_slice(&channel, call->args[1]);
    query.name = writer_done(&channel);
    *reply = slice_text("-ERR a channel name is limited to 4096 bytes\r\n");
    if (channel.is_full)
        return true;
    *reply = slice_text("-ERR a message is limited to 8 MiB\r\n");
    if (call->args[2].size > VALUE_SIZE_MAX)
        return true;
    if (counts && !run_check(run, run->keys->ask(run->keys->context, &query, &answer)))
        return false;
    in = reader_over(answer);
    run->text.size = 0;
    reply_number(&out, read_u32(&in));
    *reply = buffer_slice(&run->text);
    return run_fits(run, !out.is_too_long &&
                             program_put_command(run->out, kind, 0, call->args, call->count));
}
