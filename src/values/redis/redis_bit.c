/* redis_bit.c: commands about the bits of a string. Bit 0 is the highest of the first byte, and
 * behind the end all are 0. */
#include "redis_room.h"

#define BIT_OFFSET_MAX ((INT64_C(512) << 20) * 8) /* Redis' own bound; a value has a lower one */
#define BITS_PER_VISIT 256u                       /* as which the work of a scan counts */
#define NO_OFFSET "ERR bit offset is not an integer or out of range"
#define NO_BIT "ERR bit is not an integer or out of range"

/* Reads an offset; with `width` above 0 it may be "#3", in numbers of so many bits. */
static bool bit_offset(struct redis_call *call, uint32_t index, int64_t width, int64_t *offset)
{
    struct slice text = call->args[index];
    bool counts = width > 0 && text.size > 0 && text.data[0] == '#';

    if (counts)
        text = slice_of(text.data + 1, text.size - 1);
    if (!redis_integer(text, offset) ||
        (counts && __builtin_mul_overflow(*offset, width, offset)) || *offset < 0 ||
        *offset >= BIT_OFFSET_MAX)
        return reply_refuse(call, NO_OFFSET);
    return true;
}

static bool bit_at(struct slice text, uint64_t offset)
{
    return offset / 8 < text.size && (text.data[offset / 8] >> (7 - offset % 8) & 1);
}

static void bit_put(uint8_t *text, uint64_t offset, bool is_on)
{
    uint8_t mask = (uint8_t)(128 >> offset % 8);

    text[offset / 8] = (uint8_t)(is_on ? text[offset / 8] | mask : text[offset / 8] & ~mask);
}

/* Returns up to 64 bits. */
static uint64_t bit_read(struct redis_call *call, uint64_t offset, uint32_t width)
{
    struct slice text = redis_text_read(call, offset / 8, (offset % 8 + width + 7) / 8);
    uint64_t bits = 0;

    for (uint32_t i = 0; i < width; i++)
        bits = bits << 1 | bit_at(text, offset % 8 + i);
    return bits;
}

/* Writes the lowest bits of a number. A value that stays as it is does not count as changed. False:
 * an error is replied. */
static bool bit_write(struct redis_call *call, uint64_t offset, uint32_t width, uint64_t bits)
{
    size_t size = (offset % 8 + width + 7) / 8;
    struct slice old = redis_text_read(call, offset / 8, size);
    uint8_t bytes[sizeof bits + 1] = {};

    if (old.size > 0)
        memcpy(bytes, old.data, old.size);
    for (uint32_t i = 0; i < width; i++)
        bit_put(bytes, offset % 8 + i, bits >> (width - 1 - i) & 1);
    return slice_equal(old, slice_of(bytes, size)) ||
           redis_text_write(call, offset / 8, slice_of(bytes, size));
}

void redis_cmd_setbit(struct redis_call *call)
{
    int64_t offset, bit;
    uint64_t before;

    if (!bit_offset(call, 2, 0, &offset))
        return;
    if (!redis_integer(call->args[3], &bit) || bit < 0 || bit > 1) {
        reply_error(call, NO_BIT);
        return;
    }
    if (!redis_is(call, REDIS_STRING))
        return;
    before = bit_read(call, (uint64_t)offset, 1);
    if (bit_write(call, (uint64_t)offset, 1, (uint64_t)bit))
        reply_number(call, (int64_t)before);
}

void redis_cmd_getbit(struct redis_call *call)
{
    int64_t offset;

    if (bit_offset(call, 2, 0, &offset) && redis_is(call, REDIS_STRING))
        reply_number(call, (int64_t)bit_read(call, (uint64_t)offset, 1));
}

/* --- parts of it */

/* A part in bits, from `from` on, up to `to`, which is not one of them. */
struct bit_part {
    int64_t from, to;
    bool has_end;
};

/* Returns the bytes of a part, which then counts from their start, and sets the bits before it. */
static struct slice bit_bytes(struct redis_call *call, struct bit_part *part, int64_t *skipped)
{
    *skipped = part->from / 8 * 8;
    part->from -= *skipped;
    part->to -= *skipped;
    return redis_text_read(call, (size_t)*skipped / 8, (size_t)(part->to + 7) / 8);
}

/* Reads [start [end [BYTE|BIT]]] from argument `at` on; false: an error is replied. */
static bool bit_read_part(struct redis_call *call, uint32_t at, struct bit_part *part)
{
    int64_t size = (int64_t)redis_text_size(call), from = 0, to = -1, unit = 8;

    *part = (struct bit_part){.has_end = call->count > at + 1};
    if (call->count > at + 3)
        return reply_refuse(call, REPLY_SYNTAX);
    if (call->count > at && !redis_arg_integer(call, at, &from))
        return false;
    if (call->count == at + 3) {
        unit = redis_word(call->args[at + 2], "bit") ? 1 : 8;
        if (unit == 8 && !redis_word(call->args[at + 2], "byte"))
            return reply_refuse(call, REPLY_SYNTAX);
    }
    if (part->has_end && !redis_arg_integer(call, at + 1, &to))
        return false;
    if (at == 2 && from < 0 && to < 0 && from > to) /* BITCOUNT looks no further */
        return true;
    size = unit == 1 ? size * 8 : size;
    from = from < 0 ? from + size : from;
    to = to < 0 ? to + size : to;
    from = from < 0 ? 0 : from;
    to = to < 0 ? 0 : to;
    to = to >= size ? size : to + 1;
    if (from < to) {
        part->from = from * unit;
        part->to = to * unit;
    }
    return true;
}

/* Reads the next 64 bits of a part, if they begin at a byte. */
static bool bit_word(struct slice text, const struct bit_part *part, uint64_t *word)
{
    if (part->from % 8 != 0 || part->to - part->from < 64)
        return false;
    memcpy(word, text.data + part->from / 8, sizeof *word);
    return true;
}

void redis_cmd_bitcount(struct redis_call *call)
{
    int64_t count = 0, skipped;
    struct bit_part part;
    struct slice text;

    if (!bit_read_part(call, 2, &part) || !redis_is(call, REDIS_STRING))
        return;
    text = bit_bytes(call, &part, &skipped);
    call->value->visits += (uint64_t)part.to / BITS_PER_VISIT;
    for (uint64_t word; part.from < part.to;)
        if (bit_word(text, &part, &word)) {
            count += __builtin_popcountll(word);
            part.from += 64;
        } else {
            count += bit_at(text, (uint64_t)part.from++);
        }
    reply_number(call, count);
}

void redis_cmd_bitpos(struct redis_call *call)
{
    int64_t bit, skipped;
    struct bit_part part;
    struct slice text;
    uint64_t word;

    if (!redis_arg_integer(call, 2, &bit))
        return;
    if (bit < 0 || bit > 1) {
        reply_error(call, "ERR The bit argument must be 1 or 0.");
        return;
    }
    if (!bit_read_part(call, 3, &part) || !redis_is(call, REDIS_STRING))
        return;
    if (call->value->type == REDIS_NONE) {
        reply_number(call, bit ? -1 : 0);
        return;
    }
    text = bit_bytes(call, &part, &skipped);
    while (part.from < part.to && bit_at(text, (uint64_t)part.from) != (bit == 1))
        part.from += bit_word(text, &part, &word) && word == (bit ? 0 : UINT64_MAX) ? 64 : 1;
    call->value->visits += (uint64_t)part.from / BITS_PER_VISIT;
    if (part.from < part.to) {
        reply_number(call, skipped + part.from);
        return;
    }
    /* Without an end the text is followed by zeros. */
    reply_number(call, bit == 0 && !part.has_end && part.to > 0 ? skipped + part.to : -1);
}

/* --- BITFIELD: numbers of a few bits */

enum bit_over { OVER_WRAP, OVER_SAT, OVER_FAIL };
enum bit_does { DOES_GET, DOES_SET, DOES_INCRBY };
struct bit_step {
    enum bit_does does;
    enum bit_over over;
    bool is_signed;
    uint32_t width;
    uint64_t offset;
    int64_t number;
};

static bool bit_read_type(struct redis_call *call, uint32_t index, struct bit_step *step)
{
    struct slice text = call->args[index];
    int64_t width = 0;

    step->is_signed = text.size > 0 && text.data[0] == 'i';
    if (text.size < 2 || (text.data[0] != 'i' && text.data[0] != 'u') ||
        !redis_integer(slice_of(text.data + 1, text.size - 1), &width) || width < 1 ||
        width > (step->is_signed ? 64 : 63))
        return reply_refuse(
            call, "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is "
                  "not supported but i64 is.");
    step->width = (uint32_t)width;
    return true;
}

/* Reads one word with what belongs to it and returns how many arguments that are; 0: an error is
 * replied. Of OVERFLOW the width is 0: it is no step. */
static uint32_t bit_read_step(struct redis_call *call, uint32_t at, struct bit_step *step)
{
    static const char *const overs[] = {"wrap", "sat", "fail"};
    static const char *const words[] = {"get", "set", "incrby"};
    struct slice word = call->args[at];
    uint32_t rest = call->count - at - 1;
    int64_t offset;

    step->width = 0;
    if (redis_word(word, "overflow") && rest > 0) {
        for (uint32_t i = 0; i < 3; i++)
            if (redis_word(call->args[at + 1], overs[i])) {
                step->over = (enum bit_over)i;
                return 2;
            }
        reply_error(call, "ERR Invalid OVERFLOW type specified");
        return 0;
    }
    for (uint32_t i = 0; i < 3; i++) {
        if (!redis_word(word, words[i]) || rest < (i == DOES_GET ? 2u : 3u))
            continue;
        step->does = (enum bit_does)i;
        if (!bit_read_type(call, at + 1, step) || !bit_offset(call, at + 2, step->width, &offset) ||
            (i != DOES_GET && !redis_arg_integer(call, at + 3, &step->number)))
            return 0;
        step->offset = (uint64_t)offset;
        return i == DOES_GET ? 3 : 4;
    }
    reply_error(call, REPLY_SYNTAX);
    return 0;
}

/* The lowest bits of a number, as one of a type. */
static int64_t bit_cut(uint64_t bits, const struct bit_step *step)
{
    uint32_t rest = 64 - step->width;

    return step->is_signed ? (int64_t)(bits << rest) >> rest : (int64_t)(bits << rest >> rest);
}

/* What a step makes of a number; false: it has no room, and none is made. */
static bool bit_make(const struct bit_step *step, int64_t before, int64_t *number)
{
    __int128 one = 1, exact = step->number;
    __int128 least = step->is_signed ? -(one << (step->width - 1)) : 0;
    __int128 most = (one << (step->width - step->is_signed)) - 1;

    if (step->does == DOES_INCRBY)
        exact += before;
    else if (!step->is_signed)
        exact = (uint64_t)step->number;
    *number = (int64_t)exact;
    if (exact >= least && exact <= most)
        return true;
    if (step->over == OVER_SAT)
        *number = (int64_t)(exact < least ? least : most);
    else
        *number = bit_cut((uint64_t)exact, step);
    return step->over != OVER_FAIL;
}

static void bit_run_step(struct redis_call *call, const struct bit_step *step)
{
    int64_t before = bit_cut(bit_read(call, step->offset, step->width), step), after;

    if (step->does == DOES_GET) {
        reply_number(call, before);
    } else if (!bit_make(step, before, &after)) {
        reply_null(call);
    } else {
        (void)bit_write(call, step->offset, step->width, (uint64_t)after); /* it has the size */
        reply_number(call, step->does == DOES_SET ? before : after);
    }
}

void redis_cmd_bitfield(struct redis_call *call)
{
    bool only_reads = redis_word(call->args[0], "bitfield_ro"), writes = false;
    uint64_t size = 0, count = 0, end;
    struct bit_step step = {0};

    for (uint32_t at = 2, taken; at < call->count; at += taken) {
        taken = bit_read_step(call, at, &step);
        if (taken == 0)
            return;
        count += step.width > 0;
        if (step.width == 0 || step.does == DOES_GET)
            continue;
        end = (step.offset + step.width + 7) / 8;
        size = end > size ? end : size;
        writes = true;
    }
    if (writes && only_reads) {
        reply_error(call, "ERR BITFIELD_RO only supports the GET subcommand");
        return;
    }
    if (!redis_is(call, REDIS_STRING))
        return;
    if (size > redis_text_size(call) && !redis_text_write(call, size, SLICE_NONE))
        return;
    reply_list(call, count);
    step = (struct bit_step){0};
    for (uint32_t at = 2; at < call->count;) {
        at += bit_read_step(call, at, &step);
        if (step.width > 0)
            bit_run_step(call, &step);
    }
}
