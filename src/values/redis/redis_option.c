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
    is_bad = (unit & OPTION_POSITIVE) && number <= 0;
    if (unit & (OPTION_EX | OPTION_EXAT))
        is_bad |= __builtin_mul_overflow(number, 1000, &number);
    if (unit & (OPTION_EX | OPTION_PX))
        is_bad |= __builtin_add_overflow(number, now, &number);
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
