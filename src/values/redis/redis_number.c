/* redis_number.c: numbers as Redis spells them: decimal text, whole ones of 64 bits, others with 17
 * digits behind the point. Those are counted in 128 bits: two compilers round differently. Scores
 * of sorted sets are doubles, which are only compared and added. */
#include <math.h>
#include <stdlib.h>

#include "prng.h"
#include "redis_room.h"
#include "text.h"

#define NUMBER_DIGITS 17 /* behind the point */

typedef __int128 number_wide;
typedef unsigned __int128 number_size;               /* what is divided */
#define NUMBER_ONE ((number_wide)100000000000000000) /* 10^NUMBER_DIGITS */
#define NUMBER_WIDE_MAX (NUMBER_ONE * 1000000000 * 100000000000)

/* By Redis' rules: neither spaces nor a plus, no zero in front, and no minus before zero. */
bool redis_integer(struct slice text, int64_t *number)
{
    bool is_negative = text.size > 0 && text.data[0] == '-';
    size_t at = is_negative;
    number_wide value = 0;

    if (text.size == at || text.size - at > 19 ||
        (text.data[at] == '0' && (is_negative || text.size > 1)))
        return false;
    for (; at < text.size; at++) {
        if (text.data[at] < '0' || text.data[at] > '9')
            return false;
        value = value * 10 + (text.data[at] - '0');
    }
    value = is_negative ? -value : value;
    *number = (int64_t)value;
    return value >= INT64_MIN && value <= INT64_MAX;
}

/* Writes digits to the end of a room and returns where they begin. */
static uint8_t *number_digits(uint8_t *end, number_size number, unsigned least)
{
    for (; number > 0 || least > 0; least -= least > 0) {
        number_size rest = number / 10;

        *--end = (uint8_t)('0' + (int)(number - rest * 10));
        number = rest;
    }
    return end;
}

/* Moves a number by powers of ten; false: it is too large. */
static bool number_shift(number_wide *value, int places)
{
    for (; places > 0 && *value != 0; places--) {
        if (*value > NUMBER_WIDE_MAX / 10)
            return false;
        *value *= 10;
    }
    for (; places < 0 && *value != 0; places++)
        *value = (number_wide)((number_size)(*value + (places == -1 ? 5 : 0)) / 10);
    return *value <= NUMBER_WIDE_MAX;
}

/* The power of ten behind an `e`; false: it is none. */
static bool number_power(struct slice text, int *power)
{
    size_t at = text.size > 0 && (text.data[0] == '-' || text.data[0] == '+');

    *power = 0;
    if (text.size == at)
        return false;
    for (; at < text.size; at++) {
        if (text.data[at] < '0' || text.data[at] > '9')
            return false;
        if (*power < 1000)
            *power = *power * 10 + (text.data[at] - '0');
    }
    *power = text.data[0] == '-' ? -*power : *power;
    return true;
}

/* [-]digits[.digits][e[-]digits], in units of NUMBER_ONE. */
static bool number_decimal(struct slice text, number_wide *value)
{
    size_t at = text.size > 0 && (text.data[0] == '-' || text.data[0] == '+');
    bool is_behind = false, has_digit = false;
    int places = NUMBER_DIGITS, power = 0;

    *value = 0;
    for (; at < text.size && (text.data[at] | 32) != 'e'; at++) {
        uint8_t c = text.data[at];

        if (c == '.' && !is_behind) {
            is_behind = true;
            continue;
        }
        if (c < '0' || c > '9')
            return false;
        has_digit = true;
        if (*value < NUMBER_WIDE_MAX / 100) {
            *value = *value * 10 + (c - '0');
            places -= is_behind;
        } else {
            places += !is_behind;
        }
    }
    if (!has_digit ||
        (at < text.size &&
         !number_power(slice_of(text.data + at + 1, text.size - at - 1), &power)) ||
        !number_shift(value, places + power))
        return false;
    if (text.data[0] == '-')
        *value = -*value;
    return true;
}

bool redis_arg_integer(struct redis_call *call, uint32_t index, int64_t *number)
{
    if (redis_integer(call->args[index], number))
        return true;
    return reply_refuse(call, REPLY_NO_INTEGER);
}

struct slice redis_digits(int64_t number, uint8_t *room)
{
    uint8_t *end = room + REDIS_NUMBER_ROOM;
    uint8_t *digits =
        number_digits(end, (number_size)(number < 0 ? -(number_wide)number : number), 1);

    if (number < 0)
        *--digits = '-';
    return slice_of(digits, (size_t)(end - digits));
}

#define NUMBER_OVERFLOW "ERR increment would produce NaN or Infinity"
#define NUMBER_UNSUPPORTED REPLY_NO_FLOAT ": it must be decimal, and at most 10^20"

const char *redis_add_decimal(struct slice a, struct slice b, uint8_t *room, struct slice *sum)
{
    uint8_t *end = room + REDIS_NUMBER_ROOM, *digits;
    number_wide value = 0, more;
    number_size size, whole;
    double beyond;

    if (a.size > 0 && !number_decimal(a, &value))
        return redis_double(a, &beyond) ? NUMBER_UNSUPPORTED : REPLY_NO_FLOAT;
    if (!number_decimal(b, &more))
        return !redis_double(b, &beyond) ? REPLY_NO_FLOAT
               : isinf(beyond)           ? NUMBER_OVERFLOW
                                         : NUMBER_UNSUPPORTED;
    value += more;
    size = (number_size)(value < 0 ? -value : value);
    whole = size / NUMBER_ONE;
    if (size > NUMBER_WIDE_MAX)
        return NUMBER_OVERFLOW;
    digits = number_digits(end, size - whole * NUMBER_ONE, NUMBER_DIGITS);
    while (end > digits && end[-1] == '0')
        end--;
    if (end > digits)
        *--digits = '.';
    digits = number_digits(digits, whole, 1);
    if (value < 0)
        *--digits = '-';
    *sum = slice_of(digits, (size_t)(end - digits));
    return NULL;
}

#define DOUBLE_TEXT_MAX 1400u /* the exact decimal form of any double fits */

/* Whether a text was too large or too small for what it was read as. */
static bool number_is_lost(const char *text, double number)
{
    if (isinf(number))
        return !strchr(text, 'n') && !strchr(text, 'N'); /* it does not say "inf" */
    if (number != 0)
        return false;
    text += strcspn(text, "123456789eEpP");
    return *text >= '1' && *text <= '9';
}

bool redis_double(struct slice text, double *number)
{
    char copy[DOUBLE_TEXT_MAX], *end;

    if (text.size == 0 || text.size >= sizeof copy || text.data[0] <= ' ')
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    *number = strtod(copy, &end);
    return end == copy + text.size && !isnan(*number) && !number_is_lost(copy, *number);
}

uint64_t redis_draw(const struct redis_call *call, uint64_t turn, uint64_t bound)
{
    struct prng prng;

    prng_init(&prng, call->edit->seed + (call->changes << 32) + (call->samples << 48) + turn);
    return prng_below(&prng, bound);
}

bool redis_arg_pop_count(struct redis_call *call, int64_t *count)
{
    if (call->count > 3)
        return reply_refuse(call, REPLY_SYNTAX);
    if (call->count == 3 && (!redis_integer(call->args[2], count) || *count < 0))
        return reply_refuse(call, REPLY_NOT_POSITIVE);
    return true;
}

bool redis_word(struct slice text, const char *word)
{
    return text_word_compare(text, word) == 0;
}
