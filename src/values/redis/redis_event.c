/* redis_event.c: the keyspace events of commands, as Redis 7.0 generates them. Most commands report
 * their own name if they have changed the value, and then `del` if they have emptied it. */
#include <stdio.h>

#include "redis_room.h"

static const char *const EVENT_NAMES[KEY_EVENT_COUNT] = {
#define KEY_EVENT(id, name, class) [KEY_EVENT_##id] = name,
#include "key_events.def"
};

/* Commands whose event has another name, or whose handler reports it. */
static const struct {
    const char *command;
    enum key_event event;
} EVENT_ALIASES[] = {{"bitfield", KEY_EVENT_SETBIT},
                     {"copy", KEY_EVENT_COPY_TO},
                     {"decr", KEY_EVENT_INCRBY},
                     {"decrby", KEY_EVENT_INCRBY},
                     {"delifeq", KEY_EVENT_DEL},
                     {"expireat", KEY_EVENT_EXPIRE},
                     {"geoadd", KEY_EVENT_ZADD},
                     {"georadius", KEY_EVENT_GEORADIUSSTORE},
                     {"georadiusbymember", KEY_EVENT_GEORADIUSSTORE},
                     {"getdel", KEY_EVENT_DEL},
                     {"getex", KEY_EVENT_EXPIRE},
                     {"getset", KEY_EVENT_SET},
                     {"hexpire", KEY_EVENT_NONE},
                     {"hgetdel", KEY_EVENT_HDEL},
                     {"hmset", KEY_EVENT_HSET},
                     {"hpersist", KEY_EVENT_NONE},
                     {"hsetnx", KEY_EVENT_HSET},
                     {"incr", KEY_EVENT_INCRBY},
                     {"lpushx", KEY_EVENT_LPUSH},
                     {"pexpire", KEY_EVENT_EXPIRE},
                     {"pexpireat", KEY_EVENT_EXPIRE},
                     {"pfjoin", KEY_EVENT_PFADD},
                     {"psetex", KEY_EVENT_SET},
                     {"rename", KEY_EVENT_RENAME_TO},
                     {"renamenx", KEY_EVENT_RENAME_TO},
                     {"rpushx", KEY_EVENT_RPUSH},
                     {"setex", KEY_EVENT_SET},
                     {"setnx", KEY_EVENT_SET},
                     {"sort", KEY_EVENT_SORTSTORE},
                     {"unlink", KEY_EVENT_DEL},
                     {"zincrby", KEY_EVENT_ZINCR}};

static enum key_event event_named(struct slice command)
{
    for (size_t i = 0; i < sizeof EVENT_ALIASES / sizeof *EVENT_ALIASES; i++)
        if (redis_word(command, EVENT_ALIASES[i].command))
            return EVENT_ALIASES[i].event;
    for (unsigned event = KEY_EVENT_DEL; event < KEY_EVENT_COUNT; event++)
        if (redis_word(command, EVENT_NAMES[event]))
            return (enum key_event)event;
    return KEY_EVENT_NONE;
}

void redis_event_add(struct redis_call *call, enum key_event event)
{
    struct key_events *events = call->edit->events;

    if (!events || event == KEY_EVENT_NONE)
        return;
    if (call->value->event_count == KEY_EVENTS_MAX)
        events->items[KEY_EVENTS_MAX - 1] = KEY_EVENT_LOST;
    else
        events->items[call->value->event_count++] = (uint8_t)event;
}

/* Returns whether one of the options from argument `from` on is among `wanted`. */
static bool event_has_option(const struct redis_call *call, uint32_t from, unsigned wanted)
{
    for (uint32_t i = from; i < call->count && redis_option(call->args[i]); i++)
        if (redis_option(call->args[i]) & wanted)
            return true;
    return false;
}

/* Returns the main event of a command that has changed the value. */
static enum key_event event_of_call(const struct redis_call *call, const char *name)
{
    enum key_event event = event_named(slice_text(name));
    char text[32];

    if (strcmp(name, "xgroup") == 0) {
        (void)snprintf(text, sizeof text, "xgroup-%.*s", (int)call->args[1].size,
                       (const char *)call->args[1].data);
        return event_named(slice_text(text));
    }
    if (event == KEY_EVENT_ZADD && event_has_option(call, 2, OPTION_INCR))
        return KEY_EVENT_ZINCR;
    if (event == KEY_EVENT_EXPIRE && call->value->type != REDIS_NONE && !call->value->expires)
        return KEY_EVENT_PERSIST;
    if ((event == KEY_EVENT_EXPIRE || event == KEY_EVENT_RESTORE) &&
        call->value->type == REDIS_NONE)
        return KEY_EVENT_NONE; /* the time is in the past, so the command has deleted the key */
    return event;
}

void redis_event_run(struct redis_call *call, const char *name,
                     void (*handler)(struct redis_call *call))
{
    struct redis_value *value = call->value;
    bool was_changed = value->is_changed, existed = value->type != REDIS_NONE, has_effect;
    enum key_event event;

    value->is_changed = false;
    call->side_event = KEY_EVENT_NONE;
    handler(call);
    has_effect = value->is_changed;
    value->is_changed |= was_changed;
    if (!has_effect)
        return;
    event = call->reported ? *call->reported : event_of_call(call, name);
    redis_event_add(call, event);
    if (call->side_event != event)
        redis_event_add(call, call->side_event);
    if (event == KEY_EVENT_SET) {
        if (value->type == REDIS_NONE)
            redis_event_add(call, KEY_EVENT_EXPIRED);
    } else if (existed && value->type == REDIS_NONE && event != KEY_EVENT_DEL &&
               (!call->reported || event == KEY_EVENT_SPOP)) {
        redis_event_add(call, KEY_EVENT_DEL);
    }
}

void redis_step_report(uint8_t *step, enum key_event event)
{
    step[EDIT_FLAGS_AT] |= EDIT_EVENT;
    bytes_store_u64(step + EDIT_NUMBER_AT, event);
}

void redis_step_within(uint8_t *step, struct slice command, struct slice whole)
{
    if (redis_word(command, "restore") && !redis_word(whole, "exec"))
        redis_step_report(step, event_named(whole));
    else if (redis_word(command, "del") &&
             (redis_word(whole, "rename") || redis_word(whole, "renamenx")))
        redis_step_report(step, KEY_EVENT_RENAME_FROM);
}
