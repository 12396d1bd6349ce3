/* redis_option.c: options of commands: when a value ends, and under which conditions. */
#include <stdio.h>

#include "redis_room.h"

static const struct {
    const char *word;
    unsigned bit;
} OPTIONS[] = {
    {"nx", OPTION_NX},
    {"xx", OPTION_XX},
    {"gt", OPTION_GT},
    {"lt", OPTION_LT},
    {"get", OPTION_GET},
    {"keepttl", OPTION_KEEPTTL},
    {"ex", OPTION_EX},
    {"px", OPTION_PX},
    {"exat", OPTION_EXAT},
    {"pxat", OPTION_PXAT},
    {"persist", OPTION_PERSIST},
    {"ch", OPTION_CH},
    {"incr", OPTION_INCR},
    {"withscores", OPTION_WITHSCORES},
    {"withvalues", OPTION_WITHVALUES},
    {"ifeq", OPTION_IFEQ},
    {"fnx", OPTION_FNX},
    {"fxx", OPTION_FXX},
};

unsigned redis_option(struct slice text)
{
    for (size_t i = 0; i < sizeof OPTIONS / sizeof OPTIONS[0]; i++)
        if (redis_word(text, OPTIONS[i].word))
            return OPTIONS[i].bit;
    return 0;
}

bool redis_when(struct redis_call *call, uint32_t index, unsigned unit, uint64_t *wall_ms)
{
    char why[80];
    int64_t number, now = (int64_t)call->edit->wall_ms;
    bool is_bad;

    if (!redis_arg_integer(call, index, &number))
        return false;
    is_bad =
        ((unit & OPTION_POSITIVE) && number <= 0) || ((unit & OPTION_NOT_NEGATIVE) && number < 0);
    if (unit & (OPTION_EX | OPTION_EXAT))
        is_bad |= __builtin_mul_overflow(number, 1000, &number);
    if (unit & (OPTION_EX | OPTION_PX))
        is_bad |= __builtin_add_overflow(number, now, &number);
    is_bad |= (unit & OPTION_UNCLAMPED) && number > (int64_t)CRDT_EXPIRES_MAX;
    if (is_bad) {
        char name[32] = "";

        for (size_t i = 0; i < call->args[0].size && i + 1 < sizeof name; i++)
            name[i] = (char)(call->args[0].data[i] | 32);
        snprintf(why, sizeof why, "ERR invalid expire time in '%s' command", name);
        return reply_refuse(call, why);
    }
    *wall_ms = number < 1                            ? 1
               : (uint64_t)number > CRDT_EXPIRES_MAX ? CRDT_EXPIRES_MAX
                                                     : (uint64_t)number;
    return true;
}

bool redis_expiry_conditions(struct redis_call *call, uint32_t end, unsigned *has)
{
    *has = 0;
    for (uint32_t i = 3; i < end; i++) {
        unsigned bit = redis_option(call->args[i]);
        char why[100];

        if (!(bit & (OPTION_NX | OPTION_XX | OPTION_GT | OPTION_LT))) {
            snprintf(why, sizeof why, "ERR Unsupported option %.*s",
                     (int)(call->args[i].size < 64 ? call->args[i].size : 64),
                     (const char *)call->args[i].data);
            return reply_refuse(call, why);
        }
        *has |= bit;
    }
    if ((*has & OPTION_NX) && *has != OPTION_NX)
        return reply_refuse(call,
                            "ERR NX and XX, GT or LT options at the same time are not compatible");
    if ((*has & OPTION_GT) && (*has & OPTION_LT))
        return reply_refuse(call, "ERR GT and LT options at the same time are not compatible");
    return true;
}

bool redis_expiry_is_allowed(unsigned has, uint64_t old, uint64_t when)
{
    return !(has & (old ? OPTION_NX : OPTION_XX | OPTION_GT)) &&
           !((has & OPTION_GT) && when <= old) && !((has & OPTION_LT) && old && when >= old);
}

bool redis_arg_fields(struct redis_call *call, uint32_t at, uint32_t width)
{
    int64_t count = 0;

    if (at + 1 < call->count && !redis_arg_integer(call, at + 1, &count))
        return false;
    if (at + 1 < call->count && !redis_word(call->args[at], "fields"))
        return reply_refuse(call, REPLY_SYNTAX);
    return (count > 0 && count < call->count && at + 2 + count * width == call->count) ||
           reply_refuse(call, "ERR numfields should be greater than 0 and match the provided "
                              "number of fields");
}
