/* redis_program_record.c: encodes and decodes the records of programs (redis_program.h). */
#include "redis.h"
#include "redis_program.h"

#define RECORD_SIZE 13u /* bytes without the text */

/* Appends a record, and returns a writer for its text. Its `data` is NULL if it does not fit. */
static struct writer record_begin(struct buffer *out, enum program_kind kind, uint64_t number,
                                  size_t size)
{
    struct writer text = buffer_writer(out, RECORD_SIZE + size);

    if (!text.data)
        return text;
    write_u8(&text, (uint8_t)kind);
    write_u64(&text, number);
    write_u32(&text, (uint32_t)size);
    out->size += RECORD_SIZE + size;
    return text;
}

bool program_put(struct buffer *out, enum program_kind kind, uint64_t number, struct slice text)
{
    struct writer rest = record_begin(out, kind, number, text.size);

    if (rest.data)
        write_slice(&rest, text);
    return rest.data;
}

bool program_put_command(struct buffer *out, enum program_kind kind, uint64_t number,
                         const struct slice *args, uint32_t count)
{
    size_t size = 0;
    struct writer rest;

    for (uint32_t i = 0; i < count; i++)
        size += REDIS_ARG_SIZE + args[i].size;
    rest = record_begin(out, kind, number, size);
    if (rest.data)
        redis_call_put(&rest, args, count);
    return rest.data;
}

bool program_put_source(struct buffer *out, const char *sha, struct slice source)
{
    struct writer rest = record_begin(out, PROGRAM_SOURCE, 0, PROGRAM_SHA_SIZE + source.size);

    if (!rest.data)
        return false;
    write_slice(&rest, slice_of(sha, PROGRAM_SHA_SIZE));
    write_slice(&rest, source);
    return true;
}

bool program_take(struct reader *in, struct program_record *record)
{
    if (reader_left(in) == 0)
        return false;
    record->kind = (enum program_kind)read_u8(in);
    record->number = read_u64(in);
    record->text = read_slice(in, read_u32(in));
    return !in->is_bad;
}
