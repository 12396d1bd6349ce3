/* redis_table.c: finding a command and carrying it out. */
#include "redis_room.h"

#define ARGS_MAX 1048576u

static const struct redis_command *const TABLES[] = {
    REDIS_KEYS,    REDIS_STRINGS,       REDIS_HASHES,        REDIS_LISTS,        REDIS_SETS,
    REDIS_ZSETS,   REDIS_ZSET_RANGES,   REDIS_BITS,          REDIS_PLACES,       REDIS_HLLS,
    REDIS_STREAMS, REDIS_STREAM_GROUPS, REDIS_STREAM_CLAIMS, REDIS_STREAM_INFOS, REDIS_JOINS,
    REDIS_SORTS,   REDIS_TEXTS};

static const struct redis_command *table_find(struct slice name)
{
    for (size_t i = 0; i < sizeof TABLES / sizeof TABLES[0]; i++)
        for (const struct redis_command *command = TABLES[i]; command->name; command++)
            if (redis_word(name, command->name))
                return command;
    return NULL;
}

unsigned redis_key_at(struct slice name)
{
    const struct redis_command *command = table_find(name);

    return !command ? 0 : command->does & REDIS_KEY_2 ? 2 : 1;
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
    const struct redis_command *command = table_find(name);

    return command && (command->does & REDIS_WRITES);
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
    const struct redis_command *command = table_find(call->args[0]);

    call->changes += command && (command->does & REDIS_WRITES);
    if (!command)
        reply_error(call,
                    "ERR the peer that stores this key does not support the command: upgrade it");
    else if (command->arity > 0 ? call->count != (uint32_t)command->arity
                                : call->count < (uint32_t)-command->arity)
        reply_error(call, "ERR wrong number of arguments");
    else
        command->run(call);
}
