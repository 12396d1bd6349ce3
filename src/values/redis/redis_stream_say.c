/* redis_stream_say.c: ids and entries of streams as clients write and read them. The item of an
 * entry is
 *
 *   texts x (size u8, 255: u32 follows | bytes) */
#include <stdio.h>

#include "redis_stream.h"
#include "text.h"

#define LONG 255u
#define BAD_ID "ERR Invalid stream ID specified as stream command argument"

/* --- ids */

/* By the rules of C's strtoull: a plus and zeros may stand in front. */
static bool say_number(struct slice text, uint64_t *number)
{
    if (text.size > 1 && text.data[0] == '+')
        text = slice_of(text.data + 1, text.size - 1);
    return text_decimal(text, number);
}

bool stream_parse(struct slice text, unsigned flags, stream_id *id)
{
    const uint8_t *dash = text.size > 0 ? memchr(text.data, '-', text.size) : NULL;
    struct slice rest = SLICE_NONE;
    uint64_t high, low = flags & STREAM_END ? UINT64_MAX : 0;

    if (text.size == 1 && (*text.data == '-' || *text.data == '+')) {
        *id = *text.data == '-' ? 0 : STREAM_ID_MAX;
        return !(flags & STREAM_STRICT);
    }
    if (dash) {
        rest = slice_of(dash + 1, (size_t)(text.data + text.size - dash) - 1);
        text.size = (size_t)(dash - text.data);
        if (!((flags & STREAM_AUTO) && slice_equal(rest, slice_text("*"))) &&
            !say_number(rest, &low))
            return false;
    }
    if (!say_number(text, &high))
        return false;
    *id = (stream_id)high << 64 | low;
    return true;
}

bool stream_arg(struct redis_call *call, uint32_t index, unsigned flags, stream_id *id)
{
    if (stream_parse(call->args[index], flags, id))
        return true;
    return reply_refuse(call, BAD_ID);
}

bool stream_bound(struct redis_call *call, uint32_t index, unsigned flags, stream_id *id)
{
    struct slice text = call->args[index];

    if (text.size < 2 || *text.data != '(')
        return stream_arg(call, index, flags, id);
    if (!stream_parse(slice_of(text.data + 1, text.size - 1), flags | STREAM_STRICT, id))
        return reply_refuse(call, BAD_ID);
    if (flags & STREAM_END ? *id == 0 : *id == STREAM_ID_MAX)
        return reply_refuse(call, flags & STREAM_END ? "ERR invalid end ID for the interval"
                                                     : "ERR invalid start ID for the interval");
    *id += flags & STREAM_END ? STREAM_ID_MAX : 1;
    return true;
}

const stream_id *stream_args(struct redis_call *call, uint32_t index)
{
    stream_id *ids = redis_room(call, (call->count - index) * sizeof *ids);

    for (uint32_t i = index; i < call->count; i++)
        if (!stream_arg(call, i, STREAM_STRICT, &ids[i - index]))
            return NULL;
    return ids;
}

void stream_say_id(struct redis_call *call, stream_id id)
{
    char text[48];

    snprintf(text, sizeof text, "%llu-%llu", (unsigned long long)(id >> 64),
             (unsigned long long)id);
    reply_bulk(call, slice_text(text));
}

void stream_say_one(struct redis_call *call)
{
    if (call->is_resp3) {
        reply_pairs(call, 1);
    } else {
        reply_list(call, 1);
        reply_list(call, 2);
    }
    reply_bulk(call, call->args[1]);
}

/* --- entries */

struct slice stream_pack(const struct redis_call *call, uint32_t index)
{
    size_t size = 0;
    struct writer out;

    for (uint32_t i = index; i < call->count; i++)
        size += 5 + call->args[i].size;
    out = writer_over(redis_room(call, size), size);
    for (uint32_t i = index; i < call->count; i++) {
        size_t text = call->args[i].size;

        write_u8(&out, (uint8_t)(text < LONG ? text : LONG));
        if (text >= LONG)
            write_u32(&out, (uint32_t)text);
        write_slice(&out, call->args[i]);
    }
    return writer_done(&out);
}

static struct slice say_take(struct reader *in)
{
    uint32_t size = read_u8(in);

    return read_slice(in, size == LONG ? read_u32(in) : size);
}

void stream_say_entry(struct redis_call *call, const struct redis_at *at)
{
    struct reader in = reader_over(at->item);
    uint64_t count = 0;

    for (; reader_left(&in) > 0; count++)
        (void)say_take(&in);
    reply_list(call, 2);
    stream_say_id(call, stream_key_id(at->key));
    reply_list(call, count);
    for (in = reader_over(at->item); count > 0; count--)
        reply_bulk(call, say_take(&in));
}

void stream_say_range(const struct stream *stream, const struct stream_range *range)
{
    const struct redis_seq *seq = &stream->parts.seqs[STREAM_ENTRIES];
    struct redis_at from, to;
    uint64_t count = 0;

    if (range->from <= range->to) {
        count = stream_find(stream, range->to, &to);
        if (count > 0)
            redis_seq_next(seq, &to);
        (void)stream_find(stream, range->from, &from);
        count = redis_seq_rank(seq, &to) - redis_seq_rank(seq, &from);
    }
    count = range->most > 0 && range->most < count ? range->most : count;
    reply_list(stream->call, count);
    for (; count > 0; count--) {
        if (!(range->is_back ? redis_seq_back(seq, &to) : redis_seq_read(seq, &from)))
            return;
        stream_say_entry(stream->call, range->is_back ? &to : &from);
        if (!range->is_back)
            redis_seq_next(seq, &from);
    }
}

void stream_refuse(struct redis_call *call, const char *text, struct slice a, struct slice b)
{
    size_t size = strlen(text) + a.size + b.size + 1;
    char *room = redis_room(call, size), *at = room;

    for (; *text; text++) {
        if (*text != '%') {
            *at++ = *text;
            continue;
        }
        for (size_t i = 0; i < a.size && a.data[i]; i++) /* as it is in C */
            *at++ = (char)a.data[i];
        a = b;
    }
    *at = 0;
    reply_error(call, room);
}

/* The name of the command and its subcommand as errors have it. */
static struct slice say_upper(struct redis_call *call)
{
    struct slice name = call->args[0];
    uint8_t *room = redis_room(call, name.size);

    for (size_t i = 0; i < name.size; i++)
        room[i] = name.data[i] >= 'a' ? (uint8_t)(name.data[i] - 32) : name.data[i];
    return slice_of(room, name.size);
}

void stream_refuse_sub(struct redis_call *call)
{
    stream_refuse(call, "ERR unknown subcommand or wrong number of arguments for '%'. Try % HELP.",
                  call->args[1], say_upper(call));
}

void stream_sub(struct redis_call *call, const struct stream_subcommand *subs)
{
    const struct stream_subcommand *sub = subs;

    while (sub->name && !redis_word(call->args[1], sub->name))
        sub++;
    if (!sub->name)
        stream_refuse(call, "ERR unknown subcommand '%'. Try % HELP.", call->args[1],
                      say_upper(call));
    else if (redis_arity_fits(sub->arity, call->count))
        sub->run(call);
    else
        stream_refuse(call,
                      redis_word(call->args[0], "xinfo")
                          ? "ERR wrong number of arguments for 'xinfo|%' command"
                          : "ERR wrong number of arguments for 'xgroup|%' command",
                      slice_text(sub->name), SLICE_NONE);
}
