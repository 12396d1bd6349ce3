/* redis_table.c: finding a command and carrying it out. */
#include "redis_table.h"

#include "text.h"

static const struct redis_command COMMANDS[] = {
#define ROW(name, arity, scope, flags, is_internal, form, handler, composer, join, first, width,   \
            ...)                                                                                   \
    {name,                                                                                         \
     arity,                                                                                        \
     flags,                                                                                        \
     scope == SCOPE_READ,                                                                          \
     scope == SCOPE_WRITE,                                                                         \
     is_internal,                                                                                  \
     join,                                                                                         \
     width,                                                                                        \
     form,                                                                                         \
     form == KEY_2 ? 2 : form != NO_HANDLER,                                                       \
     handler,                                                                                      \
     composer},
#include "redis_commands.def"
};
#define COMMAND_COUNT (sizeof COMMANDS / sizeof *COMMANDS)

/* Returns the first eight bytes of a padded name as a number, which has the order of the names. */
static uint64_t table_prefix(const char *name)
{
    uint64_t prefix;

    memcpy(&prefix, name, sizeof prefix);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? __builtin_bswap64(prefix) : prefix;
}

/* The binary search compares only prefixes, and finds the first of the few rows that share one. */
const struct redis_command *redis_command_find(struct slice name)
{
    const struct redis_command *row = COMMANDS;
    char padded[REDIS_NAME_SIZE] = {};
    uint64_t prefix;

    if (name.size == 0 || name.size >= sizeof padded || name.data[name.size - 1] == 0)
        return NULL;
    for (size_t i = 0; i < name.size; i++)
        padded[i] = (char)text_lower(name.data[i]);
    prefix = table_prefix(padded);
#pragma GCC unroll 16
    for (size_t left = COMMAND_COUNT; left > 1; left -= left / 2)
        if (table_prefix(row[left / 2 - 1].name) < prefix)
            row += left / 2;
    for (; row < COMMANDS + COMMAND_COUNT && table_prefix(row->name) == prefix; row++)
        if (memcmp(row->name, padded, sizeof padded) == 0)
            return row;
    return NULL;
}

/* Returns whether there is a handler for one key, and it may change the key. */
static bool table_writes(const struct redis_command *command)
{
    return command && command->run && command->writes && command->form != READ_PART;
}

unsigned redis_key_at(struct slice name)
{
    const struct redis_command *command = redis_command_find(name);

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
    return in.is_bad || count > REDIS_ARGS_MAX ? 0 : count;
}

bool redis_call_is_sound(struct slice text)
{
    return call_count(text) >= 2;
}

bool redis_writes(struct slice name)
{
    return table_writes(redis_command_find(name));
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
    const struct redis_command *command = redis_command_find(call->args[0]);
    bool writes = table_writes(command);

    call->changes += writes;
    call->text = NULL;
    hash_expire(call, writes);
    call->value->was_absent |= call->value->type == REDIS_NONE;
    if (!command || !command->run)
        reply_error(call, "ERR unknown command");
    else if (call->count <= command->key ||
             !redis_arity_fits(command->form == EACH_KEY ? 2 : command->arity, call->count))
        reply_error(call, "ERR wrong number of arguments");
    else if (writes && call->edit->events)
        redis_event_run(call, command->name, command->run);
    else
        command->run(call);
    if (writes && call->value->is_changed)
        redis_text_split(call);
}
