/* redis_compose.c: runs a composed command and its parts, within limits on work and memory. */
#include "redis_compose.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PART_WORK 100u /* units (script.h) of a part, besides its step and its bytes */
#define BYTES_PER_WORK 64u
#define MEMORY_MAX EDGE_REPLY_MAX /* bytes; BLPOP can return the largest element */

static const struct part_reply PART_NULL = {.kind = '_', .is_null = true};

/* --- errors and limits */

bool compose_fail(struct compose *c, const char *format, ...)
{
    va_list values;

    if (c->has_failed)
        return false;
    va_start(values, format);
    (void)vsnprintf(c->message, sizeof c->message, format, values);
    va_end(values);
    c->error = slice_text(c->message);
    c->has_failed = true;
    return false;
}

struct part_reply compose_check(struct compose *c, struct part_reply reply)
{
    if (reply.kind != '-')
        return reply;
    if (!c->has_failed)
        c->error = slice_of(reply.whole.data + 1, reply.whole.size - 3);
    c->has_failed = true;
    return PART_NULL;
}

/* Ends a command that exceeds a limit. */
static void compose_exceed(struct compose *c, uint64_t limit, const char *unit)
{
    (void)compose_fail(c, "ERR the script needs more than %" PRIu64 " %s", limit, unit);
}

void compose_charge(struct compose *c, uint64_t work)
{
    c->work += work;
    c->run->work += work;
    if (c->work > SCRIPT_WORK_FACTOR * RESP_SCRIPT_STEPS)
        compose_exceed(c, RESP_SCRIPT_STEPS, "instructions");
}

void *compose_alloc(struct compose *c, uint64_t size)
{
    void **block;

    if (size > MEMORY_MAX - c->memory)
        compose_exceed(c, MEMORY_MAX, "bytes of memory");
    if (c->has_failed)
        return NULL;
    if (!(block = malloc(sizeof *block + size))) {
        c->has_failed = !run_check(c->run, STATUS_OVERLOAD);
        return NULL;
    }
    *block = c->blocks;
    c->blocks = block;
    c->memory += size;
    compose_charge(c, size / BYTES_PER_WORK);
    return c->has_failed ? NULL : block + 1;
}

struct slice compose_digits(struct compose *c, int64_t number)
{
    uint8_t *digits = compose_alloc(c, REDIS_NUMBER_ROOM);

    return digits ? redis_digits(number, digits) : SLICE_NONE;
}

/* --- replies */

struct part_reply compose_take(struct slice *rest)
{
    const uint8_t *line_end = rest->size > 0 ? memchr(rest->data, '\n', rest->size) : NULL;
    struct part_reply reply;
    size_t size;

    if (!line_end)
        return PART_NULL;
    size = (size_t)(line_end + 1 - rest->data);
    reply = (struct part_reply){.kind = rest->data[0]};
    if (!redis_integer(slice_of(rest->data + 1, size - 3), &reply.number))
        reply.number = 0;
    reply.is_null = reply.kind == '_' || (reply.kind != ':' && reply.number < 0);
    if (!reply.is_null)
        reply.text = slice_of(line_end + 1, rest->size - size);
    if (!reply.is_null && reply.kind == '$') {
        reply.text.size = (size_t)reply.number;
        size += reply.text.size + 2;
    }
    reply.whole = slice_of(rest->data, size);
    *rest = slice_of(rest->data + size, rest->size - size);
    return reply;
}

void compose_put(struct compose *c, struct slice bytes)
{
    c->out.is_too_long |= !buffer_append(c->out.reply, bytes.data, bytes.size);
}

void compose_put_string(struct compose *c, struct part_reply string)
{
    if (string.is_null)
        reply_null(&c->out);
    else
        reply_bulk(&c->out, string.text);
}

/* --- parts */

static struct part_reply compose_decode(struct slice bytes)
{
    struct part_reply reply = compose_take(&(struct slice){bytes.data, bytes.size});

    reply.whole = bytes;
    return reply;
}

/* Runs a part. Its reply is valid until the next one runs. */
static struct part_reply compose_run(struct compose *c, const struct slice *args, size_t count)
{
    struct run_call part = *c->call;
    struct slice bytes;
    size_t size = 0;

    for (size_t i = 0; i < count; i++)
        size += args[i].size;
    compose_charge(c, PART_WORK + 2 * count + size / BYTES_PER_WORK);
    if (c->has_failed)
        return PART_NULL;
    part.whole = part.command;
    part.command = redis_command_find(args[0]);
    part.args = args;
    part.count = (uint32_t)count;
    part.is_resp3 = c->has_resp3_parts;
    part.is_tracked &= !c->is_untracked;
    c->has_failed = !run_on_key(c->run, &part, 1, &bytes);
    return c->has_failed ? PART_NULL : compose_decode(bytes);
}

struct part_reply compose_try(struct compose *c, const struct slice *args, size_t count)
{
    struct slice bytes = compose_run(c, args, count).whole;
    uint8_t *copy = c->has_failed ? NULL : compose_alloc(c, bytes.size);

    return copy ? compose_decode(slice_of(memcpy(copy, bytes.data, bytes.size), bytes.size))
                : PART_NULL;
}

void compose_begin(struct compose *c, const char *name, struct slice key)
{
    c->words.size = 0;
    compose_add(c, slice_text(name));
    compose_add(c, key);
}

void compose_add(struct compose *c, struct slice word)
{
    if (c->words.size == c->words.max)
        (void)compose_fail(c, "ERR too many arguments");
    else if (!c->has_failed && !buffer_append(&c->words, &word, sizeof word))
        c->has_failed = !run_check(c->run, STATUS_OVERLOAD);
}

void compose_add_args(struct compose *c, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++)
        compose_add(c, c->args[i]);
}

struct part_reply compose_finish(struct compose *c)
{
    const struct slice *words = (const void *)c->words.data;

    return compose_check(c, compose_try(c, words, c->words.size / sizeof *words));
}

void compose_forward(struct compose *c)
{
    c->has_resp3_parts = c->call->is_resp3;
    compose_put(c, compose_finish(c).whole);
}

bool compose_read(struct compose *c, const struct slice *args, size_t count, struct buffer *string)
{
    struct part_reply reply = compose_run(c, args, count);

    if (reply.kind == '-')
        return compose_fail(c, "%.*s", (int)reply.whole.size - 3, reply.whole.data + 1);
    if (c->has_failed)
        return false;
    string->max = SIZE_MAX / 2;
    string->size = 0;
    c->has_failed = !buffer_append(string, reply.text.data, reply.text.size) &&
                    !run_check(c->run, STATUS_OVERLOAD);
    buffer_clear(&c->run->answers, ANSWERS_SIZE_MAX);
    return !c->has_failed;
}

void compose_finish_into(struct compose *c, struct buffer *string)
{
    (void)compose_read(c, (const void *)c->words.data, c->words.size / sizeof(struct slice),
                       string);
}

bool run_composed(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct redis_edit edit = {.plain_max = run->call->plain_max,
                                    .alloc = run->call->alloc,
                                    .context = run->call->context};
    struct compose c = {.run = run,
                        .call = call,
                        .args = call->args,
                        .count = call->count,
                        .out = {.edit = &edit, .reply = &run->text, .is_resp3 = call->is_resp3},
                        .words = {.max = REDIS_ARGS_MAX * sizeof(struct slice)}};
    bool is_done;

    run->text.size = 0;
    if (run->script.lua)
        run->text.max = EDGE_REPLY_MAX; /* the reply need not fit into a message */
    call->command->compose(&c);
    if (c.error.size > 0) {
        run->text.size = 0;
        c.out.is_too_long = false;
        reply_text(&c.out, "-");
        compose_put(&c, c.error);
        reply_text(&c.out, "\r\n");
    }
    is_done = (!c.has_failed || c.error.size > 0) && run_fits(run, !c.out.is_too_long);
    *reply = buffer_slice(&run->text);
    buffer_close(&c.words);
    while (c.blocks) {
        void *next = *(void **)c.blocks;

        free(c.blocks);
        c.blocks = next;
    }
    return is_done;
}
