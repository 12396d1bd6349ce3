/* redis_string.c: commands about a string. */
#include "redis_room.h"

/* Gets a string that should be a number. False: WRONGTYPE is replied. */
static bool string_number(struct redis_call *call, struct slice *text)
{
    if (!redis_is(call, REDIS_STRING))
        return false;
    *text = call->value->type == REDIS_LONG_STRING ? slice_text("?") : call->value->body;
    return true;
}

static void string_tell(struct redis_call *call)
{
    if (call->value->type == REDIS_NONE)
        reply_null(call);
    else if (redis_text_size(call) > call->reply->max) /* there is no need to read it */
        call->is_too_long = true;
    else
        reply_bulk(call, redis_text_read(call, 0, SIZE_MAX));
}

void redis_cmd_get(struct redis_call *call)
{
    if (redis_is(call, REDIS_STRING))
        string_tell(call);
}

void redis_cmd_strlen(struct redis_call *call)
{
    if (redis_is(call, REDIS_STRING))
        reply_number(call, (int64_t)redis_text_size(call));
}

/* Returns the length of a range of GETRANGE, and makes `from` its offset. */
static size_t string_range(int64_t size, int64_t *from, int64_t to)
{
    if (*from < 0 && to < 0 && *from > to)
        return 0;
    *from = *from < 0 ? *from + size : *from;
    to = to < 0 ? to + size : to;
    *from = *from < 0 ? 0 : *from;
    to = to < 0 ? 0 : to >= size ? size - 1 : to;
    return size > 0 && *from <= to ? (size_t)(to - *from) + 1 : 0;
}

struct slice redis_substring(struct slice text, int64_t from, int64_t to)
{
    size_t size = string_range((int64_t)text.size, &from, to);

    return size > 0 ? slice_of(text.data + from, size) : SLICE_NONE;
}

void redis_cmd_getrange(struct redis_call *call)
{
    int64_t from, to;
    size_t size;

    if (!redis_arg_integer(call, 2, &from) || !redis_arg_integer(call, 3, &to) ||
        !redis_is(call, REDIS_STRING))
        return;
    size = string_range((int64_t)redis_text_size(call), &from, to);
    reply_bulk(call, redis_text_read(call, (size_t)from, size));
}

/* --- SET */

/* Stores a text that ends at `when`, 0: never. */
static void string_store(struct redis_call *call, struct slice text, uint64_t when)
{
    redis_drop(call);
    redis_put(call, REDIS_STRING, text);
    if (when > 0)
        redis_until(call, when);
}

struct set_options {
    unsigned has;
    uint64_t when;
    struct slice expected; /* of IFEQ */
};

static bool string_set_options(struct redis_call *call, struct set_options *options)
{
    const unsigned conditions = OPTION_NX | OPTION_XX | OPTION_IFEQ;
    unsigned kinds = 0;

    for (uint32_t i = 3; i < call->count; i++) {
        unsigned bit = redis_option(call->args[i]);

        kinds += (bit & (OPTIONS_TIME | OPTION_KEEPTTL)) != 0;
        if (!(bit & (conditions | OPTION_GET | OPTION_KEEPTTL | OPTIONS_TIME)) ||
            ((bit & (OPTIONS_TIME | OPTION_IFEQ)) && i + 1 == call->count) || kinds > 1 ||
            (bit & options->has & OPTION_IFEQ))
            return reply_refuse(call, REPLY_SYNTAX);
        if ((bit & OPTIONS_TIME) && !redis_when(call, ++i, bit | OPTION_POSITIVE, &options->when))
            return false;
        if (bit & OPTION_IFEQ)
            options->expected = call->args[++i];
        options->has |= bit;
    }
    kinds = options->has & conditions;
    return (kinds & (kinds - 1)) == 0 || reply_refuse(call, REPLY_SYNTAX);
}

static bool string_equals(struct redis_call *call, struct slice text)
{
    return (call->value->type == REDIS_STRING || call->value->type == REDIS_LONG_STRING) &&
           redis_text_size(call) == text.size &&
           slice_equal(redis_text_read(call, 0, text.size), text);
}

void redis_cmd_set(struct redis_call *call)
{
    bool is_there = call->value->type != REDIS_NONE, is_barred;
    uint64_t before = call->value->expires;
    struct set_options options = {0};

    if (!string_set_options(call, &options) ||
        ((options.has & (OPTION_GET | OPTION_IFEQ)) && !redis_is(call, REDIS_STRING)))
        return;
    is_barred = (options.has & (is_there ? OPTION_NX : OPTION_XX)) ||
                ((options.has & OPTION_IFEQ) && !string_equals(call, options.expected));
    if (options.has & OPTION_GET)
        string_tell(call);
    else if (is_barred)
        reply_null(call);
    else
        reply_text(call, "+OK\r\n");
    if (is_barred)
        return;
    string_store(call, call->args[2], options.when);
    if ((options.has & OPTION_KEEPTTL) && is_there)
        call->value->expires = before;
    if (options.has & OPTIONS_TIME)
        call->side_event = KEY_EVENT_EXPIRE;
}

void redis_cmd_delifeq(struct redis_call *call)
{
    bool is_equal = string_equals(call, call->args[2]);

    if (!redis_is(call, REDIS_STRING))
        return;
    reply_number(call, is_equal);
    if (is_equal)
        redis_drop(call);
}

static void string_set_for(struct redis_call *call, unsigned unit)
{
    uint64_t when;

    if (!redis_when(call, 2, unit | OPTION_POSITIVE, &when))
        return;
    string_store(call, call->args[3], when);
    call->side_event = KEY_EVENT_EXPIRE;
    reply_text(call, "+OK\r\n");
}

void redis_cmd_setex(struct redis_call *call)
{
    string_set_for(call, OPTION_EX);
}

void redis_cmd_psetex(struct redis_call *call)
{
    string_set_for(call, OPTION_PX);
}

void redis_cmd_setnx(struct redis_call *call)
{
    bool is_there = call->value->type != REDIS_NONE;

    if (!is_there)
        string_store(call, call->args[2], 0);
    reply_number(call, !is_there);
}

void redis_cmd_getset(struct redis_call *call)
{
    if (!redis_is(call, REDIS_STRING))
        return;
    string_tell(call);
    string_store(call, call->args[2], 0);
}

void redis_cmd_getdel(struct redis_call *call)
{
    if (!redis_is(call, REDIS_STRING))
        return;
    string_tell(call);
    redis_drop(call);
}

void redis_cmd_getex(struct redis_call *call)
{
    unsigned bit = call->count > 2 ? redis_option(call->args[2]) : OPTION_KEEPTTL;
    uint64_t when = 0;

    if ((call->count > 2 && !(bit & (OPTIONS_TIME | OPTION_PERSIST))) ||
        call->count != (bit & OPTIONS_TIME     ? 4u
                        : bit & OPTION_PERSIST ? 3u
                                               : 2u)) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if (((bit & OPTIONS_TIME) && !redis_when(call, 3, bit | OPTION_POSITIVE, &when)) ||
        !redis_is(call, REDIS_STRING))
        return;
    string_tell(call);
    if (call->value->type != REDIS_NONE &&
        (when > 0 || (bit & OPTION_PERSIST && call->value->expires)))
        redis_until(call, when);
}

/* --- parts */

void redis_cmd_append(struct redis_call *call)
{
    if (redis_is(call, REDIS_STRING) &&
        redis_text_write(call, redis_text_size(call), call->args[2]))
        redis_cmd_strlen(call);
}

void redis_cmd_setrange(struct redis_call *call)
{
    struct slice part = call->args[3];
    int64_t from;

    if (!redis_arg_integer(call, 2, &from))
        return;
    if (from < 0)
        reply_error(call, "ERR offset is out of range");
    else if (redis_is(call, REDIS_STRING) &&
             (part.size == 0 || redis_text_write(call, (uint64_t)from, part)))
        redis_cmd_strlen(call);
}

/* --- numbers */

static void string_count(struct redis_call *call, int64_t number)
{
    struct slice text;
    int64_t sum = 0;

    if (!string_number(call, &text))
        return;
    if (call->value->type != REDIS_NONE && !redis_integer(text, &sum)) {
        reply_error(call, REPLY_NO_INTEGER);
        return;
    }
    if (__builtin_add_overflow(sum, number, &sum)) {
        reply_error(call, "ERR increment or decrement would overflow");
        return;
    }
    redis_put(call, REDIS_STRING, redis_digits(sum, redis_room(call, REDIS_NUMBER_ROOM)));
    reply_number(call, sum);
}

void redis_cmd_incr(struct redis_call *call)
{
    string_count(call, 1);
}

void redis_cmd_decr(struct redis_call *call)
{
    string_count(call, -1);
}

void redis_cmd_incrby(struct redis_call *call)
{
    int64_t number;

    if (redis_arg_integer(call, 2, &number))
        string_count(call, number);
}

void redis_cmd_decrby(struct redis_call *call)
{
    int64_t number;

    if (!redis_arg_integer(call, 2, &number))
        return;
    if (number == INT64_MIN)
        reply_error(call, "ERR decrement would overflow");
    else
        string_count(call, -number);
}

void redis_cmd_incrbyfloat(struct redis_call *call)
{
    struct slice text, sum;
    const char *why;

    if (!string_number(call, &text))
        return;
    why = call->value->type != REDIS_NONE && text.size == 0
              ? REPLY_NO_FLOAT
              : redis_add_decimal(text, call->args[2], redis_room(call, REDIS_NUMBER_ROOM), &sum);
    if (why) {
        reply_error(call, why);
        return;
    }
    redis_put(call, REDIS_STRING, sum);
    reply_bulk(call, sum);
}
