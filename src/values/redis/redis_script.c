/* redis_script.c: scripts about one key, run by its owner as one change, whoever else is at it.
 * What a script asks of other keys this owner cannot answer: then the peer that its client is at
 * runs it (edge/resp/resp_run.c). */
#include "redis_room.h"
#include "script.h"

/* The entry peer has no fast way for many writes to a very large value, or for SPOP
 * (resp_run_copy.c). Each such write lets a script stay here for longer. */
#define LARGE_WEIGHT (4u << 20)
#define WRITE_WORK 1000u
#define WRITES_MAX 30000u
#define HLL_WORK 3000u /* of reading all registers of a HyperLogLog */

void redis_reply_time(struct redis_call *call)
{
    uint8_t room[REDIS_NUMBER_ROOM];
    uint64_t now =
        call->edit->clock ? date_clock_next(call->edit->clock) : call->edit->wall_ms * 1000;
    reply_list(call, 2);
    reply_bulk(call, redis_digits((int64_t)(now / 1000000), room));
    reply_bulk(call, redis_digits((int64_t)(now % 1000000), room));
}

/* Tells whether a command names keys behind its first one. */
static bool script_names_more(const struct redis_call *call)
{
    static const char *const names[] = {"del", "exists", "pfcount", "touch", "unlink"};

    for (size_t i = 0; i < sizeof names / sizeof names[0] && call->count > 2; i++)
        if (redis_word(call->args[0], names[i]))
            return true;
    return false;
}

/* The value may lie in an argument now, which is the script's and goes with its next step. */
static void script_keep_value(const struct redis_call *call)
{
    struct slice body = call->value->body;

    for (uint32_t i = 0; i < call->count && body.size > 0; i++) {
        uint8_t *copy;

        if ((uintptr_t)body.data - (uintptr_t)call->args[i].data >= call->args[i].size)
            continue;
        copy = redis_room(call, body.size);
        memcpy(copy, body.data, body.size);
        call->value->body = slice_of(copy, body.size);
        return;
    }
}

uint64_t redis_call_measure(struct redis_call *call)
{
    struct slice name = call->args[0];

    call->value->visits = 0;
    redis_call_make(call);
    if (redis_word(name, "bitcount") || redis_word(name, "bitpos"))
        return call->value->body.size / 16;
    return redis_word(name, "pfcount") ? HLL_WORK : 30 + call->value->visits;
}

/* A script that has missed a chunk will run again, and is counted then. */
static void script_count(const struct redis_edit *edit, const uint32_t counts[RESP_COMMANDS_MAX])
{
    if (!edit->script_calls || (edit->chunks && edit->chunks->is_missing))
        return;
    for (unsigned i = 0; i < RESP_COMMANDS_MAX; i++)
        edit->script_calls[i] += counts[i];
}

bool redis_script(struct redis_call *call)
{
    static const struct script_limits bounds = {OWNER_SCRIPT_STEPS, OWNER_SCRIPT_MEMORY};
    struct slice key = call->args[1];
    struct script_input input = {.text = call->args[0],
                                 .keys = &key,
                                 .key_count = 1,
                                 .args = call->args + 2,
                                 .arg_count = call->count - 2,
                                 .seed = call->edit->seed,
                                 .wall_ms = call->edit->wall_ms,
                                 .code_cache = call->edit->texts,
                                 .is_resp3 = call->is_resp3};
    struct script *script = script_new(&input, &bounds);
    enum script_state state = script ? script_resume(script, SLICE_NONE) : SCRIPT_ABORTED;
    bool is_alone = true;
    bool is_large =
        call->value->type != REDIS_STRING && redis_weight(call->value->body) > LARGE_WEIGHT;
    uint32_t writes = 0, counts[RESP_COMMANDS_MAX] = {0};

    while (state == SCRIPT_CALLING && is_alone) {
        unsigned at;

        call->reply->size = 0;
        call->args = script_call(script, &call->count);
        call->is_resp3 = script_call_is_resp3(script);
        at = redis_key_at(call->args[0]);
        if (at > 0)
            redis_command_count(call->args[0], counts);
        if ((is_large ? redis_writes(call->args[0]) : redis_word(call->args[0], "spop")) &&
            ++writes <= WRITES_MAX)
            script_allow(script, WRITE_WORK);
        if (script_is_read_only(script) && redis_writes(call->args[0]))
            reply_error(call, "ERR Write commands are not allowed from read-only scripts.");
        else if (at > 0 && at < call->count && slice_equal(call->args[at], key) &&
                 !script_names_more(call))
            script_spend(script, redis_call_measure(call));
        else if ((is_alone = redis_word(call->args[0], "time")))
            redis_reply_time(call);
        if (slice_equal(slice_of(call->reply->data, call->reply->size), slice_text(ARITY_ERROR))) {
            call->reply->size = 0;
            reply_error(call, "ERR Wrong number of args calling command from script");
        }
        script_keep_value(call);
        if (is_alone)
            state = script_resume(script, slice_of(call->reply->data, call->reply->size));
    }
    is_alone = is_alone && state != SCRIPT_ABORTED;
    call->reply->size = 0;
    if (is_alone) {
        struct slice reply = script_reply(script);

        call->is_too_long |= !buffer_append(call->reply, reply.data, reply.size);
        script_count(call->edit, counts);
    }
    script_delete(script);
    return is_alone;
}
