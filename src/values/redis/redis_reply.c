/* redis_reply.c: replies, in the version of the protocol that the client speaks: what only RESP3
 * has goes to older clients as a list or a text. */
#include <math.h>
#include <stdio.h>

#include "redis_room.h"

#define WHOLE_MAX 1e17 /* from which a double is written with an exponent */

static void reply_bytes(struct redis_call *call, struct slice bytes)
{
    call->is_too_long |= !buffer_append(call->reply, bytes.data, bytes.size);
}

void reply_text(struct redis_call *call, const char *bytes)
{
    reply_bytes(call, slice_text(bytes));
}

static void reply_head(struct redis_call *call, char kind, int64_t number)
{
    uint8_t room[REDIS_NUMBER_ROOM];
    struct slice digits = redis_digits(number, room);

    reply_bytes(call, slice_of(&kind, 1));
    reply_bytes(call, digits);
    reply_text(call, "\r\n");
}

void reply_number(struct redis_call *call, int64_t number)
{
    reply_head(call, ':', number);
}

void reply_bulk(struct redis_call *call, struct slice bytes)
{
    reply_head(call, '$', (int64_t)bytes.size);
    reply_bytes(call, bytes);
    reply_text(call, "\r\n");
}

void reply_null(struct redis_call *call)
{
    reply_text(call, call->is_resp3 ? "_\r\n" : "$-1\r\n");
}

void reply_no_list(struct redis_call *call)
{
    reply_text(call, call->is_resp3 ? "_\r\n" : "*-1\r\n");
}

void reply_digits(struct redis_call *call, const char *text)
{
    if (!call->is_resp3) {
        reply_bulk(call, slice_text(text));
        return;
    }
    reply_text(call, ",");
    reply_text(call, text);
    reply_text(call, "\r\n");
}

void reply_double(struct redis_call *call, double number)
{
    char text[REDIS_NUMBER_ROOM + 1];

    /* printf is slow, and most scores are whole numbers. */
    if (number != 0 && fabs(number) < WHOLE_MAX && number == (double)(int64_t)number) {
        text[REDIS_NUMBER_ROOM] = 0;
        reply_digits(call, (const char *)redis_digits((int64_t)number, (uint8_t *)text).data);
        return;
    }
    if (isinf(number))
        snprintf(text, sizeof text, "%s", number > 0 ? "inf" : "-inf");
    else
        snprintf(text, sizeof text, "%.17g", number);
    reply_digits(call, text);
}

void reply_list(struct redis_call *call, uint64_t count)
{
    reply_head(call, '*', (int64_t)count);
}

void reply_pairs(struct redis_call *call, uint64_t count)
{
    reply_head(call, call->is_resp3 ? '%' : '*', (int64_t)(call->is_resp3 ? count : 2 * count));
}

void reply_members(struct redis_call *call, uint64_t count)
{
    reply_head(call, call->is_resp3 ? '~' : '*', (int64_t)count);
}

void reply_error(struct redis_call *call, const char *text)
{
    size_t from = call->reply->size;

    reply_text(call, "-");
    reply_text(call, text);
    for (size_t i = from; i < call->reply->size; i++) /* it may quote what a client sent */
        if (call->reply->data[i] == '\r' || call->reply->data[i] == '\n')
            call->reply->data[i] = ' ';
    reply_text(call, "\r\n");
}

bool reply_refuse(struct redis_call *call, const char *text)
{
    reply_error(call, text);
    return false;
}
