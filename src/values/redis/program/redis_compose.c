/* redis_compose.c: runs a composed command and its parts, within limits on work and memory. */
#include "redis_compose.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define PART_WORK 100u /* units (script.h) of a part, besides its step and its bytes */
#define BYTES_PER_WORK 64u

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

/* Ends a command that exceeds a limit. It has those of a script. */
static void compose_exceed(struct compose *c, uint64_t limit, const char *unit)
{
    (void)compose_fail(c, "ERR the script needs more than %" PRIu64 " %s", limit, unit);
}

static void compose_charge(struct compose *c, uint64_t work)
{
    c->work += work;
    c->run->work += work;
    if (c->work > SCRIPT_WORK_FACTOR * RESP_SCRIPT_STEPS)
        compose_exceed(c, RESP_SCRIPT_STEPS, "instructions");
}

void *compose_alloc(struct compose *c, uint64_t size)
{
    void **block;

    if (size > RESP_SCRIPT_MEMORY - c->memory)
        compose_exceed(c, RESP_SCRIPT_MEMORY, "bytes of memory");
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

struct part_reply compose_try(struct compose *c, const struct slice *args, size_t count)
{
    struct run_call part = *c->call;
    struct part_reply reply;
    struct slice bytes;
    size_t size = 0;
    uint8_t *copy;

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
    if (c->has_failed || !(copy = compose_alloc(c, bytes.size)))
        return PART_NULL;
    bytes.data = memcpy(copy, bytes.data, bytes.size);
    reply = compose_take(&(struct slice){bytes.data, bytes.size});
    reply.whole = bytes;
    return reply;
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

void compose_store(struct compose *c, struct slice key)
{
    struct slice rest = compose_finish(c).text;
    int64_t length = compose_take(&rest).number;
    struct slice dump = compose_take(&rest).text;

    if (length == 0)
        PART(c, "del", key);
    else
        PART(c, "restore", key, slice_text("0"), dump, slice_text("replace"));
    reply_number(&c->out, length);
}

bool run_composed(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct redis_edit edit = {.alloc = run->call->alloc, .context = run->call->context};
    struct compose c = {.run = run,
                        .call = call,
                        .args = call->args,
                        .count = call->count,
                        .out = {.edit = &edit, .reply = &run->text, .is_resp3 = call->is_resp3},
                        .words = {.max = REDIS_ARGS_MAX * sizeof(struct slice)}};
    bool is_done;

    run->text.size = 0;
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
