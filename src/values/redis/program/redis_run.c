/* redis_run.c: runs the units of a program (redis_program.h) in order.
 *
 * If a unit is stopped, the earlier ones are kept, unless it has already changed a key. A
 * suspended program continues at the command that was interrupted. */
#include <stdlib.h>

#include "redis_run.h"

#define PROGRAM_WORK 300000u /* units (script.h), after which no further unit begins: 3 ms */
/* Bytes of reply after which no further unit begins. The reply of a program that has written must
 * stay short enough to be kept for retries. */
#define WRITE_REPLY_SIZE (32u << 10)
#define READ_REPLY_SIZE (1u << 20)
#define ANNOUNCED_MAX 1024u /* commands whose keys a sequencer loads at once */

static bool run_is_command(enum program_kind kind)
{
    return kind >= PROGRAM_CALL && kind <= PROGRAM_REPLY;
}

/* An entry of redis_run.decoded. */
struct run_decoded {
    size_t offset;                       /* of the record's text in the program */
    const struct redis_command *command; /* NULL: it is a script */
    uint32_t first_key, key_count;       /* of a script */
    uint32_t count;
    bool announces; /* its keys are loaded in advance */
    struct slice args[];
};

static size_t run_offset(const struct redis_run *run, const struct program_record *record)
{
    return (size_t)(record->text.data - run->call->steps.data);
}

/* Appends the command of a record to run->decoded, and returns it. NULL: `status` is set. */
static struct run_decoded *run_decode(struct redis_run *run, const struct program_record *record)
{
    struct reader in = reader_over(record->text);
    struct run_decoded *decoded;
    size_t size = sizeof *decoded;
    uint32_t count = 0;

    for (; reader_left(&in) > 0; count++, size += sizeof *decoded->args)
        (void)read_slice(&in, read_u32(&in));
    if (!run_check(run, in.is_bad || count == 0 || count > REDIS_ARGS_MAX ? STATUS_BAD : STATUS_OK))
        return NULL;
    decoded = (void *)buffer_reserve(&run->decoded, size);
    if (!run_check(run, decoded ? STATUS_OK : STATUS_OVERLOAD))
        return NULL;
    run->decoded.size += size;
    *decoded = (struct run_decoded){.offset = run_offset(run, record), .count = count};
    in = reader_over(record->text);
    for (uint32_t i = 0; i < count; i++)
        decoded->args[i] = read_slice(&in, read_u32(&in));
    return decoded;
}

/* Announces the keys of the next commands. Those of a long transaction would stall a sequencer. */
static void run_announce(struct redis_run *run)
{
    uint32_t left = run->keys->is_direct ? ANNOUNCED_MAX : UINT32_MAX;

    while (left-- > 0 && run->announced_at < run->decoded.size) {
        const struct run_decoded *next = (void *)(run->decoded.data + run->announced_at);

        for (uint32_t i = 0; i < next->key_count; i++)
            run_expect_key(run, next->args[next->first_key + i]);
        if (next->announces)
            run_expect(run, &(struct run_call){.command = next->command,
                                               .args = next->args,
                                               .count = next->count});
        run->announced_at += sizeof *next + next->count * sizeof *next->args;
    }
}

/* Returns the call of a record, which must not precede the one that was requested last. */
static struct run_call run_call_of(struct redis_run *run, const struct program_record *record)
{
    const struct run_decoded *decoded = (void *)(run->decoded.data + run->decoded_at);

    while (decoded->offset != run_offset(run, record))
        decoded = (const void *)(decoded->args + decoded->count);
    run->decoded_at = (size_t)((const uint8_t *)decoded - run->decoded.data);
    if (run->decoded_at >= run->announced_at)
        run_announce(run);
    return (struct run_call){.command = decoded->command,
                             .args = decoded->args,
                             .count = decoded->count,
                             .is_resp3 = run->head.flags & PROGRAM_RESP3,
                             .is_taking = record->kind == PROGRAM_TAKE,
                             .ticket = record->kind == PROGRAM_TAKE ? record->number : 0};
}

/* Decodes and validates a command or script. */
static bool run_prepare_call(struct redis_run *run, const struct program_record *record)
{
    struct run_decoded *decoded = run_decode(run, record);
    const struct redis_command *command;

    if (!decoded)
        return false;
    if (record->kind == PROGRAM_EVAL) {
        decoded->first_key = record->number & EVAL_FUNCTION ? 2 : 1;
        decoded->key_count = (uint32_t)record->number;
        return decoded->args[0].size == PROGRAM_SHA_SIZE &&
               (uint64_t)decoded->first_key + decoded->key_count <= decoded->count;
    }
    command = decoded->command = redis_command_find(decoded->args[0]);
    decoded->announces = record->kind == PROGRAM_CALL;
    return command && !command->is_internal && redis_arity_fits(command->arity, decoded->count);
}

/* Validates the records, learns the sources and cursors, and announces the keys. */
static enum status run_prepare(struct redis_run *run)
{
    struct reader in = run->rest;
    struct program_record record;
    bool is_good = true;

    while (is_good && program_take(&in, &record)) {
        if (record.kind == PROGRAM_SOURCE && record.text.size >= PROGRAM_SHA_SIZE)
            redis_cache_learn(run->cache, record.text);
        else if (record.kind == PROGRAM_CURSOR && record.text.size <= KEY_SIZE_MAX)
            is_good = program_put(&run->cursors, record.kind, record.number, record.text);
        else if (record.kind == PROGRAM_WATCH && record.text.size > 0)
            run->keys->expect(run->keys->context, record.text);
        else if (record.kind != PROGRAM_BLOCK && record.kind != PROGRAM_REPLY)
            is_good = run_is_command(record.kind) && run_prepare_call(run, &record);
    }
    if (run->status == STATUS_OVERLOAD)
        return run->status;
    if (!is_good || in.is_bad)
        return STATUS_BAD;
    run_announce(run);
    return STATUS_OK;
}

/* --- units */

/* Makes the next unit of a valid program the current one. Returns false if it is incomplete, or if
 * the program is long enough without it. */
static bool run_take_unit(struct redis_run *run)
{
    struct program_record record;
    struct reader in = run->rest;
    bool may_write = run->progress.writes > 0;
    uint64_t left = 1;

    run->is_block = false;
    while (left > 0 && program_take(&in, &record)) {
        struct reader words = reader_over(record.text);
        const struct redis_command *command;

        run->is_block |= record.kind == PROGRAM_BLOCK;
        left = record.kind == PROGRAM_BLOCK ? record.number : left - run_is_command(record.kind);
        if (run_is_command(record.kind) && run->out->size > WRITE_REPLY_SIZE) {
            command = redis_command_find(read_slice(&words, read_u32(&words)));
            may_write |= !command || command->writes;
        }
    }
    if (left > 0 ||
        (run->has_begun && (run->work > PROGRAM_WORK ||
                            run->out->size > (may_write ? WRITE_REPLY_SIZE : READ_REPLY_SIZE))))
        return false;
    run->unit = reader_over(slice_of(in.data + run->rest.at, in.at - run->rest.at));
    run->rest = in;
    run->has_begun = true;
    run->progress.deletes = 0;
    run->before_unit = run->progress;
    run->before_unit.out = run->out->size;
    return true;
}

/* Ends the block at once if a watched row no longer has its revision. */
static bool run_watch(struct redis_run *run, const struct program_record *watch,
                      struct reader *rest)
{
    struct writer out = writer_local(EDIT_STEP_SIZE);
    struct edit_answer answer;

    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)watch->number});
    if (!run_apply(run, watch->text, writer_done(&out), &answer))
        return false;
    if (run->keys->suspension->is_void)
        return run_check(run, STATUS_COLD);
    if (answer.kind != ANSWER_STOP)
        return true;
    rest->at = rest->size;
    return run_fits(run, program_put(run->out, PROGRAM_ABORTED, 0, SLICE_NONE));
}

static bool run_record(struct redis_run *run, const struct program_record *record)
{
    struct slice reply = record->text;

    if (record->kind != PROGRAM_REPLY) {
        struct run_call call = run_call_of(run, record);

        if (record->kind == PROGRAM_EVAL)
            return run_eval(run, record->number, &call);
        call.is_tracked = run->head.flags & PROGRAM_TRACKED && !call.command->writes;
        run->will_wait = call.ticket != 0 && run->head.flags & PROGRAM_DEFERS;
        if (call.command->flags & CMD_PUBLISHES
                ? !run_publish(run, &call, PROGRAM_PUBLISH, false, &reply)
                : !run_command(run, &call, &reply))
            return false;
        run->will_wait &= run_is_nothing(reply);
        if (call.command->flags & CMD_PUBLISHES && reply.data[0] != '-')
            return true;
    }
    return run_fits(run, program_put(run->out, PROGRAM_REPLY, 0, reply));
}

/* Runs the rest of the current unit. */
static bool run_unit(struct redis_run *run)
{
    struct program_record record;
    struct run_count *counts;

    for (struct reader in = run->unit; program_take(&in, &record); run->unit = in) {
        if (run->keys->suspension->work > SCRIPT_SLICE)
            return run_check(run, STATUS_INCOMPLETE);
        if (record.kind == PROGRAM_WATCH ? !run_watch(run, &record, &in)
                                         : run_is_command(record.kind) && !run_record(run, &record))
            return false;
    }
    if (run->progress.deletes >= run->head.deletes_max)
        return run_stop(run, PROGRAM_UNAUDITED, run->progress.deletes);
    /* The client's own peer reads a large reply within its memory budget. */
    if (run->keys->is_direct && run->progress.writes == run->before_unit.writes &&
        run->out->size - run->before_unit.out > READ_REPLY_SIZE)
        return run_stop(run, PROGRAM_DECLINED, 0);
    counts = (void *)run->counts.data;
    for (size_t i = 0; i < run->counts.size / sizeof *counts; i++) {
        counts[i].finished += counts[i].current;
        counts[i].current = 0;
    }
    return true;
}

/* --- programs */

/* Ends the reply, with the reason why the current unit was stopped if it was. */
static enum status run_finish(struct redis_run *run)
{
    bool is_discarded = run->stop.kind && run->progress.writes != run->before_unit.writes;
    const struct run_count *counts = (void *)run->counts.data;
    bool has_fitted = true;

    if (run->stop.kind)
        run->out->size = is_discarded ? 0 : run->before_unit.out;
    for (size_t i = 0; !is_discarded && i < run->counts.size / sizeof *counts; i++)
        if (counts[i].finished > 0)
            has_fitted &= program_put(run->out, PROGRAM_CALLS, counts[i].finished,
                                      slice_text(counts[i].command->name));
    if (run->stop.kind)
        has_fitted &= program_put(run->out, run->stop.kind, run->stop.number, run->stop.text);
    return !has_fitted ? STATUS_TOO_LARGE : is_discarded ? STATUS_NOT_MODIFIED : STATUS_OK;
}

static enum status run_units(struct redis_run *run)
{
    run->status = STATUS_OK;
    while (reader_left(&run->unit) > 0 || run_take_unit(run))
        if (!run_unit(run))
            return run->status != STATUS_OK ? run->status : run_finish(run);
    return run->has_begun ? run_finish(run) : STATUS_BAD;
}

static enum status run_open(struct redis_run *run)
{
    run->cache = redis_cache_of(run->call);
    run->rest = reader_over(run->call->steps);
    buffer_init(&run->answers, ANSWERS_SIZE_MAX);
    buffer_init(&run->text, run->out->max);
    buffer_init(&run->written, SIZE_MAX / 2);
    buffer_init(&run->cursors, VALUE_SIZE_MAX);
    buffer_init(&run->counts, RESP_COMMANDS_MAX * sizeof(struct run_count));
    buffer_init(&run->decoded, SIZE_MAX / 2);
    if (!run->cache)
        return STATUS_OVERLOAD;
    return program_take_head(&run->rest, &run->head) ? run_prepare(run) : STATUS_BAD;
}

static void run_close(struct redis_run *run)
{
    script_delete(run->script.lua);
    run_job_end(run);
    buffer_close(&run->answers);
    buffer_close(&run->text);
    buffer_close(&run->written);
    buffer_close(&run->cursors);
    buffer_close(&run->counts);
    buffer_close(&run->decoded);
}

void redis_run_abandon(struct value_suspension *suspension)
{
    if (suspension->state)
        run_close(suspension->state);
    free(suspension->state);
    *suspension = (struct value_suspension){0};
}

enum status redis_run(const struct value_call *call, const struct value_keys *keys,
                      struct buffer *reply)
{
    struct value_suspension *suspension = keys->suspension;
    struct redis_run *run = suspension->state;
    bool is_new = !run;
    enum status status;

    if (is_new && !(run = suspension->state = calloc(1, sizeof *run)))
        return STATUS_OVERLOAD;
    run->call = call;
    run->keys = keys;
    run->out = reply;
    status = is_new ? run_open(run) : STATUS_OK;
    if (run->cache)
        run->cache->lacks_large_entry = false;
    if (status == STATUS_OK) /* copies of the announced keys must be loaded first */
        status = is_new && !keys->is_direct ? STATUS_COLD : run_units(run);
    /* The wait compares the revisions, and a validation would only delay its place in the queue. */
    if (status == STATUS_OK && run->will_wait && run->progress.writes == 0 && !keys->is_direct)
        status = STATUS_MISSING;
    suspension->size = run->answers.capacity + run->text.capacity + run->written.capacity +
                       run->decoded.capacity + run_job_size(run) +
                       (run->script.lua ? script_size(run->script.lua) : 0);
    /* Only a request that pauses keeps the chunks of a large entry until it has them all. */
    suspension->has_job = run->job || (run->cache && run->cache->lacks_large_entry);
    if (status != STATUS_COLD && status != STATUS_INCOMPLETE)
        redis_run_abandon(suspension);
    return status;
}
