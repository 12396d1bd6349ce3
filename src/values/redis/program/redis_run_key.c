/* redis_run_key.c: runs a command of a program on one key, as a step for the source of keys. */
#include "files.h"
#include "keyname.h"
#include "redis_run.h"
#include "txn.h"

#define STEP_SIZE_MAX (EDGE_REPLY_MAX - 4096u) /* so that every entry fits into a reply */
#define STEP_WORK 50u                          /* units (script.h) of a step, besides its command */
#define KEY_ERROR                                                                                  \
    "-ERR invalid key: the maximum length is 1024 bytes, and the bytes 0x00 and 0x01 count "       \
    "twice\r\n"

bool run_name(const struct redis_run *run, struct slice key, struct slice *name)
{
    return keyname_of(
        key, keyname_is_key(key) ? NULL : run->call->alloc(run->call->context, KEY_SIZE_MAX), name);
}

void run_expect_key(struct redis_run *run, struct slice key)
{
    struct slice name;

    if (run_name(run, key, &name) && slice_has_prefix(name, run->head.prefix))
        run->keys->expect(run->keys->context, name);
}

uint64_t run_seed(struct redis_run *run)
{
    return (run->call->seed + ++run->steps * UINT64_C(0x9E3779B97F4A7C15)) | 1;
}

/* Notes a row that the program writes, so that a listing can check it. The listing may be older
 * than this run, so that includes a write without an effect. */
static bool key_note_write(struct redis_run *run, struct slice name)
{
    size_t size = run->written.size = run->progress.written;
    struct writer out;

    if (size >= 2 + name.size &&
        read_u16(&(struct reader){.data = run->written.data + size - name.size - 2, .size = 2}) ==
            name.size &&
        slice_equal(slice_of(run->written.data + size - name.size, name.size), name))
        return true;
    out = buffer_writer(&run->written, 2 + name.size);
    write_u16(&out, (uint16_t)name.size);
    write_slice(&out, name);
    run->progress.written = run->written.size += out.size;
    return out.data || run_check(run, STATUS_OVERLOAD);
}

bool run_apply(struct redis_run *run, struct slice name, struct slice steps,
               struct edit_answer *answer)
{
    uint64_t work = run->cache->work;
    enum status status;
    struct reader in;

    run->answers.size = 0;
    if (run->script.lua || run->is_composing || !run->keys->is_direct)
        run->answers.max = EDGE_REPLY_MAX; /* the answer need not fit into a message */
    status = run->keys->apply(run->keys->context, name, steps, &run->answers);
    if (status == STATUS_TOO_LARGE && run->keys->is_direct)
        return run_stop(run, PROGRAM_DECLINED, 0);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED)
        return run_check(run, status);
    work = STEP_WORK + run->cache->work - work + (steps.size + run->answers.size) / 256;
    run->work += work;
    if (!run->script.lua) /* a script is charged for its commands */
        run->keys->suspension->work += work;
    in = reader_over(buffer_slice(&run->answers));
    *answer = reader_left(&in) > 0 ? edit_take_answer(&in) : (struct edit_answer){0};
    run->progress.writes += status == STATUS_OK;
    return true;
}

/* Encodes the steps of a command on one key. They live as long as the value, which may point into
 * them. Returns an empty slice if they are too large. */
static struct slice key_encode(struct redis_run *run, const struct run_call *call,
                               uint64_t position)
{
    struct edit_step step = {.kind = EDIT_CALL,
                             .flags = call->is_resp3 ? EDIT_RESP3 : 0,
                             .number = (int64_t)run_seed(run)};
    size_t head = (position ? TXN_TICKET_SIZE : 0) + EDIT_STEP_SIZE;
    struct writer out;
    uint8_t *bytes;

    for (uint32_t i = 0; i < call->count; i++) {
        if (call->args[i].size > STRING_SIZE_MAX)
            return SLICE_NONE;
        step.text.size += REDIS_ARG_SIZE + call->args[i].size;
    }
    if (head + step.text.size > STEP_SIZE_MAX)
        return SLICE_NONE;
    bytes = run->call->alloc(run->call->context, head + step.text.size);
    step.text.data = bytes + head;
    out = writer_over(bytes, head);
    if (position)
        txn_ticket_put(&out, (struct txn_ticket){
                                 position, run->head.flags & PROGRAM_DEFERS ? TICKET_DEFERS : 0});
    edit_put(&out, &step); /* only the fixed fields fit */
    out = writer_over(bytes + head, step.text.size);
    redis_call_put(&out, call->args, call->count);
    if (call->whole && call->command->writes)
        redis_step_within(bytes + head - EDIT_STEP_SIZE, call->args[0],
                          slice_text(call->whole->name));
    return slice_of(bytes, head + step.text.size);
}

bool run_is_nothing(struct slice reply)
{
    return slice_equal(reply, slice_text("$-1\r\n")) || slice_equal(reply, slice_text("*-1\r\n")) ||
           slice_equal(reply, slice_text("_\r\n")) || slice_equal(reply, slice_text("*0\r\n"));
}

/* Adds a PROGRAM_EMPTY for a key from which a blocking command has got nothing. */
static bool key_note_empty(struct redis_run *run, const struct run_call *call, struct slice name)
{
    const struct slice args[] = {slice_text("xlast"), call->args[1]};
    buffer_auto steps = {.max = 4 * KEY_SIZE_MAX};
    struct edit_answer answer;
    struct edit_value value;
    struct slice words[2] = {name};
    struct reader in;

    if (!edit_append(&steps, &(struct edit_step){.kind = EDIT_EXPORT, .flags = EDIT_NX}) ||
        (redis_command_is(call->command, "xreadof") &&
         !redis_step_put(&steps, EDIT_CALL, false, args, 2)))
        return run_check(run, STATUS_OVERLOAD);
    if (!run_apply(run, name, buffer_slice(&steps), &answer))
        return false;
    (void)edit_take_value(answer.text, &value);
    in = reader_over(buffer_slice(&run->answers));
    (void)edit_take_answer(&in);
    words[1] = reader_left(&in) > 0 ? edit_take_answer(&in).text : SLICE_NONE;
    return run_fits(run, program_put_command(run->out, PROGRAM_EMPTY, value.revision, words, 2));
}

/* Takes the answer of a key for which a blocking command may wait. */
static bool key_take(struct redis_run *run, const struct run_call *call, struct slice name,
                     const struct edit_answer *answer, struct slice *reply)
{
    if (answer->kind == ANSWER_STOP) {
        run->stop = (struct program_record){PROGRAM_DEFERRED, 0, name};
        run->stop.text.data =
            memcpy(run->call->alloc(run->call->context, name.size), name.data, name.size);
        return false;
    }
    if (!run_is_nothing(*reply) && !(run->head.flags & PROGRAM_HAS_SLEPT &&
                                     slice_has_prefix(*reply, slice_text("-WRONGTYPE"))))
        return true;
    *reply = slice_text("$-1\r\n");
    return key_note_empty(run, call, name);
}

bool run_on_key(struct redis_run *run, const struct run_call *call, unsigned at,
                struct slice *reply)
{
    /* Only the push of a move has this flag. */
    bool may_wait = call->is_taking && !(call->command->flags & CMD_GROWS);
    struct edit_answer answer;
    struct slice name, steps;

    *reply = slice_text(at >= call->count ? ARITY_ERROR : KEY_ERROR);
    if (at >= call->count || !run_name(run, call->args[at], &name))
        return true;
    if (!slice_has_prefix(name, run->head.prefix))
        return run_check(run, STATUS_PERMISSION);
    *reply = slice_text("-WRONGTYPE The key holds a part of a large file, or a setting of its "
                        "bucket: use /v1/files, S3 or `gossamer file`\r\n");
    if (name.data != call->args[at].data && file_key_is_internal(name) && call->command->writes)
        return true;
    *reply = slice_text("-ERR the command exceeds 64 MiB\r\n");
    steps = key_encode(run, call, may_wait ? call->ticket : 0);
    if (steps.size == 0)
        return true;
    run->progress.deletes += (call->command->flags & CMD_DELETES) != 0;
    *reply = slice_text("-WRONGTYPE Operation against a key holding the wrong kind of value: a "
                        "large file, table or CRDT\r\n");
    run->is_composing = call->whole != NULL;
    /* The front end can run other commands on a type that Redis does not have. */
    if (!run_apply(run, name, steps, &answer))
        return run->status == STATUS_TYPE && (run->script.lua || call->whole) &&
               run_check(run, STATUS_OK);
    if (call->command->writes && !key_note_write(run, name))
        return false;
    if (call->is_tracked && !run_fits(run, program_put(run->out, PROGRAM_READ, 0, name)))
        return false;
    *reply = answer.text;
    return !may_wait || key_take(run, call, name, &answer, reply);
}
