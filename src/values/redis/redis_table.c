/* redis_table.c: finding a command and carrying it out. */
#include <stdlib.h>

#include "redis_room.h"
#include "text.h"

#define ARGS_MAX 1048576u

/* The words of redis_commands.def that matter here. */
enum { KEY_1, KEY_2, EACH_KEY, READ_PART };

/* A command that the owner of its key executes. */
struct redis_command {
    const char *name;
    int arity;   /* number of arguments, the name included; -n means at least n */
    uint8_t key; /* index of the argument that is the key */
    bool writes;
    void (*run)(struct redis_call *call);
};

static const struct redis_command COMMANDS[] = {
#define HANDLER(name, arity, scope, form, handler)                                                 \
    {name, form == EACH_KEY ? 2 : arity, form == KEY_2 ? 2 : 1,                                    \
     scope == SCOPE_WRITE && form != READ_PART, handler},
#include "redis_commands.def"
};

static int table_compare(const void *name, const void *command)
{
    return text_word_compare(*(const struct slice *)name,
                             ((const struct redis_command *)command)->name);
}

static const struct redis_command *table_command(struct slice name)
{
    return bsearch(&name, COMMANDS, sizeof COMMANDS / sizeof *COMMANDS, sizeof *COMMANDS,
                   table_compare);
}

unsigned redis_key_at(struct slice name)
{
    const struct redis_command *command = table_command(name);

    return command ? command->key : 0;
}

void redis_call_put(struct writer *out, const struct slice *args, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        write_u32(out, (uint32_t)args[i].size);
        write_slice(out, args[i]);
    }
}

bool redis_step_put(struct buffer *steps, enum edit_kind kind, bool is_resp3,
                    const struct slice *args, uint32_t count)
{
    struct edit_step step = {.kind = kind, .flags = is_resp3 ? EDIT_RESP3 : 0};
    size_t size = 0;
    uint8_t *room;
    struct writer out;

    for (uint32_t i = 0; i < count; i++)
        size += REDIS_ARG_SIZE + args[i].size;
    room = buffer_reserve(steps, EDIT_STEP_SIZE + size);
    if (!room)
        return false;
    step.text = slice_of(room + EDIT_STEP_SIZE, size); /* put there afterwards */
    out = writer_over(room, EDIT_STEP_SIZE);
    edit_put(&out, &step);
    out = writer_over(room + EDIT_STEP_SIZE, size);
    redis_call_put(&out, args, count);
    steps->size += EDIT_STEP_SIZE + size;
    return true;
}

/* How many arguments a packed command has; 0: it is none. */
static uint32_t call_count(struct slice text)
{
    struct reader in = reader_over(text);
    uint32_t count = 0;

    for (; reader_left(&in) > 0; count++)
        (void)read_slice(&in, read_u32(&in));
    return in.is_bad || count > ARGS_MAX ? 0 : count;
}

bool redis_call_is_sound(struct slice text)
{
    return call_count(text) >= 2;
}

bool redis_writes(struct slice name)
{
    const struct redis_command *command = table_command(name);

    return command && command->writes;
}

bool redis_call_writes(struct slice text)
{
    struct reader in = reader_over(text);

    return redis_writes(read_slice(&in, read_u32(&in)));
}

void redis_call_read(struct redis_call *call, struct slice text)
{
    struct reader in = reader_over(text);
    struct slice *args;

    call->count = call_count(text);
    args = redis_room(call, call->count * sizeof *args);
    for (uint32_t i = 0; i < call->count; i++)
        args[i] = read_slice(&in, read_u32(&in));
    call->args = args;
}

void redis_call_make(struct redis_call *call)
{
    const struct redis_command *command = table_command(call->args[0]);

    call->changes += command && command->writes;
    hash_expire(call, command && command->writes);
    call->value->was_absent |= call->value->type == REDIS_NONE;
    if (!command)
        reply_error(call, "ERR unknown command");
    else if (call->count <= command->key || !redis_arity_fits(command->arity, call->count))
        reply_error(call, "ERR wrong number of arguments");
    else if (command->writes && call->edit->events)
        redis_event_run(call, command->name, command->run);
    else
        command->run(call);
}
