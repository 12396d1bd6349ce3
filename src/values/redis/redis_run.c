/* redis_run.c: runs the units of a program (redis_program.h) in order.
 *
 * Only the ordinary cases run here. A unit is declined if it needs anything else, and the front end
 * then runs it in the way that works in every strong namespace, which also produces the errors for
 * forbidden keys and commands. The earlier units are kept if the declined one has changed nothing.
 * Otherwise the whole program is declined. */
#include "redis_run.h"

#define PROGRAM_WORK 300000u /* units (script.h), after which no further unit begins: 3 ms */
#define UNIT_WORK 1000000u   /* after which a unit is declined */
/* Bytes of reply after which no further unit begins. The reply of a program that has written must
 * stay short enough to be kept for retries. */
#define WRITE_REPLY_SIZE (32u << 10)
#define READ_REPLY_SIZE (1u << 20)

static bool run_is_function(enum program_kind kind)
{
    return kind == PROGRAM_FCALL || kind == PROGRAM_FCALL_RO;
}

static bool run_is_script(enum program_kind kind)
{
    return kind == PROGRAM_EVAL || kind == PROGRAM_EVAL_RO || run_is_function(kind);
}

static bool run_is_command(enum program_kind kind)
{
    return kind == PROGRAM_CALL || kind == PROGRAM_TAKE || run_is_script(kind);
}

/* Decodes the command of a record. Returns false if it is malformed. */
static bool run_decode(const struct redis_run *run, const struct program_record *record,
                       struct run_call *call)
{
    const struct redis_edit edit = {.alloc = run->call->alloc, .context = run->call->context};
    struct redis_call decoded = {.edit = &edit};

    redis_call_read(&decoded, record->text);
    *call = (struct run_call){.args = decoded.args,
                              .count = decoded.count,
                              .is_resp3 = run->flags & PROGRAM_RESP3,
                              .is_taking = record->kind == PROGRAM_TAKE};
    return call->count > 0 && (!run_is_script(record->kind) ||
                               (call->args[0].size == PROGRAM_SHA_SIZE &&
                                record->number < call->count - run_is_function(record->kind)));
}

/* Validates the records, learns the sources and announces the keys. */
static enum status run_prepare(struct redis_run *run, struct reader in)
{
    struct program_record record;
    struct run_call call;

    while (program_take(&in, &record)) {
        if (record.kind == PROGRAM_SOURCE && record.text.size >= PROGRAM_SHA_SIZE)
            redis_cache_learn(run->cache, record.text);
        else if (record.kind == PROGRAM_WATCH && record.text.size - 1 < KEY_SIZE_MAX)
            run->keys->expect(run->keys->context, record.text);
        else if (record.kind == PROGRAM_BLOCK)
            continue;
        else if (!run_is_command(record.kind) || !run_decode(run, &record, &call))
            return STATUS_BAD;
        else if (!run_is_script(record.kind))
            run_expect(run, call.args, call.count);
        else
            for (uint32_t i = 1; i <= record.number; i++)
                run_expect_key(run, call.args[i + run_is_function(record.kind)]);
    }
    return in.is_bad ? STATUS_BAD : STATUS_OK;
}

/* The records of one unit. */
struct run_unit {
    struct reader records;
    bool is_block;
    bool lacks_source;
    bool may_write; /* determined only if the reply is long */
};

/* Takes the next unit out of a valid program. Returns false if it is incomplete. */
static bool run_take_unit(const struct redis_run *run, struct reader *in, struct run_unit *unit)
{
    struct program_record record;
    size_t from = in->at;
    uint64_t left = 1;

    *unit = (struct run_unit){0};
    while (left > 0 && program_take(in, &record)) {
        struct reader words = reader_over(record.text);
        struct slice name = read_slice(&words, read_u32(&words)), source;
        const struct run_command *command;

        if (record.kind == PROGRAM_BLOCK) {
            unit->is_block = true;
            left = record.number;
        } else if (run_is_script(record.kind)) {
            unit->lacks_source |= !redis_cache_find(run->cache, name, &source);
            unit->may_write = true;
        } else if (run_is_command(record.kind) && run->out->size > WRITE_REPLY_SIZE) {
            command = run_command_find(name);
            unit->may_write |= !command || command->writes;
        }
        left -= run_is_command(record.kind);
    }
    unit->records = reader_over(slice_of(in->data + from, in->at - from));
    return left == 0;
}

/* Sets `holds` to whether a watched row still has its revision. */
static bool run_watch(struct redis_run *run, const struct program_record *watch, bool *holds)
{
    struct writer out = writer_local(EDIT_STEP_SIZE);
    struct edit_answer answer;

    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)watch->number});
    if (!run_apply(run, watch->text, writer_done(&out), &answer))
        return false;
    *holds = answer.kind != ANSWER_STOP;
    return true;
}

static bool run_record(struct redis_run *run, const struct program_record *record, bool is_block)
{
    struct script_input input = {.is_read_only = record->kind == PROGRAM_EVAL_RO ||
                                                 record->kind == PROGRAM_FCALL_RO,
                                 .is_library = run_is_function(record->kind)};
    struct run_call call;
    struct slice reply, name;

    (void)run_decode(run, record, &call);
    if (record->kind == PROGRAM_CALL && run_is_publish(call.args[0]))
        return is_block && run_publish(run, &call, PROGRAM_PUBLISH);
    if (!run_is_script(record->kind))
        return run_command(run, &call, &reply) && program_put(run->out, PROGRAM_REPLY, 0, reply);
    input.is_resp3 = call.is_resp3;
    input.function = input.is_library ? call.args[1] : SLICE_NONE;
    input.keys = call.args + 1 + input.is_library;
    input.key_count = (uint32_t)record->number;
    input.args = input.keys + input.key_count;
    input.arg_count = call.count - 1 - input.is_library - input.key_count;
    for (uint32_t i = 0; i < input.key_count; i++)
        if (!run_name(run, input.keys[i], &name))
            return false;
    return redis_cache_find(run->cache, call.args[0], &input.text) && run_eval(run, &input);
}

static bool run_unit(struct redis_run *run, struct run_unit *unit)
{
    struct program_record record;
    bool holds = true;

    run->deletes = 0;
    run->work_max = run->work + UNIT_WORK;
    while (holds && program_take(&unit->records, &record))
        if ((record.kind == PROGRAM_WATCH && !run_watch(run, &record, &holds)) ||
            (run_is_command(record.kind) && !run_record(run, &record, unit->is_block)))
            return false;
    return holds || program_put(run->out, PROGRAM_ABORTED, 0, SLICE_NONE);
}

static bool run_is_long(const struct redis_run *run, const struct run_unit *next)
{
    return run->work > PROGRAM_WORK ||
           run->out->size >
               (run->writes > 0 || next->may_write ? WRITE_REPLY_SIZE : READ_REPLY_SIZE);
}

/* Moves the counts of the current unit's calls to those of the program. */
static void run_keep_calls(struct redis_run *run)
{
    for (size_t i = 0; i < RESP_COMMANDS_MAX; i++)
        run->calls[i] += run->unit_calls[i];
    memset(run->unit_calls, 0, sizeof run->unit_calls);
    run->has_unit_calls = false;
}

/* Ends the reply. `stop` is the reason why the next unit has not run, or 0. */
static enum status run_finish(struct redis_run *run, enum program_kind stop)
{
    for (size_t i = 0; run_command_at(i); i++)
        if (run->calls[i] > 0 && !program_put(run->out, PROGRAM_CALLS, run->calls[i],
                                              slice_text(run_command_at(i)->name)))
            return STATUS_UNSUPPORTED;
    return !stop || program_put(run->out, stop, 0, SLICE_NONE) ? STATUS_OK : STATUS_UNSUPPORTED;
}

static enum status run_units(struct redis_run *run, struct reader in)
{
    for (bool is_first = true; reader_left(&in) > 0; is_first = false) {
        size_t size = run->out->size;
        uint32_t writes = run->writes;
        struct run_unit unit;

        if (!run_take_unit(run, &in, &unit))
            return STATUS_BAD;
        if (!is_first && run_is_long(run, &unit))
            break;
        if (unit.lacks_source)
            return run_finish(run, PROGRAM_NO_SOURCE);
        /* The front end streams a large read within the clients' memory budget. */
        if (!run_unit(run, &unit) ||
            (run->writes == writes && run->out->size - size > READ_REPLY_SIZE)) {
            if (run->status != STATUS_OK)
                return run->status;
            run->out->size = size;
            return run->writes == writes ? run_finish(run, PROGRAM_DECLINED) : STATUS_UNSUPPORTED;
        }
        if (run->has_unit_calls)
            run_keep_calls(run);
    }
    return run_finish(run, 0);
}

enum status redis_run(const struct value_call *call, const struct value_keys *keys,
                      struct buffer *reply)
{
    struct redis_run run = {
        .call = call, .keys = keys, .cache = redis_cache_of(call), .out = reply};
    struct reader in = reader_over(call->steps);
    struct program_record head;
    enum status status;

    if (!program_take(&in, &head) || head.kind != PROGRAM_HEAD)
        return STATUS_BAD;
    if (!run.cache || (uint32_t)head.number & ~PROGRAM_FLAGS)
        return STATUS_UNSUPPORTED;
    run.flags = (uint32_t)head.number;
    run.deletes_limit = (uint32_t)(head.number >> PROGRAM_DELETES_SHIFT);
    run.prefix = head.text;
    buffer_init(&run.answers, ANSWERS_SIZE_MAX);
    buffer_init(&run.text, ANSWERS_SIZE_MAX);
    status = run_prepare(&run, in);
    if (status == STATUS_OK)
        status = run_units(&run, in);
    buffer_close(&run.answers);
    buffer_close(&run.text);
    return status;
}
