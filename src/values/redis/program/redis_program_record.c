/* redis_program_record.c: encodes and decodes the records of programs (redis_program.h). */
#include "redis.h"
#include "redis_program.h"
#include "redis_table.h"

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

bool program_put_head(struct buffer *out, const struct program_head *head)
{
    struct writer rest =
        record_begin(out, PROGRAM_HEAD, (uint64_t)head->deletes_max << 32 | head->trace_us,
                     4 + head->channels.size + head->prefix.size);

    if (!rest.data)
        return false;
    write_u8(&rest, head->flags);
    write_u8(&rest, head->database);
    write_u16(&rest, (uint16_t)head->channels.size);
    write_slice(&rest, head->channels);
    write_slice(&rest, head->prefix);
    return true;
}

bool program_take_head(struct reader *in, struct program_head *head)
{
    struct program_record record;
    struct reader text;

    if (!program_take(in, &record) || record.kind != PROGRAM_HEAD)
        return false;
    text = reader_over(record.text);
    head->deletes_max = (uint32_t)(record.number >> 32);
    head->trace_us = (uint32_t)record.number;
    head->flags = read_u8(&text);
    head->database = read_u8(&text);
    head->channels = read_slice(&text, read_u16(&text));
    head->prefix = read_slice(&text, reader_left(&text));
    return !text.is_bad;
}

bool program_wants_used(struct slice program)
{
    struct reader in = reader_over(program);
    struct program_head head;

    return program_take_head(&in, &head) && head.flags & PROGRAM_NOLOOP;
}

bool program_is_one_command(struct slice program, struct value_command *command)
{
    struct reader in = reader_over(program), words;
    const struct redis_command *known;
    struct program_record record;
    struct program_head head;

    if (!program_take_head(&in, &head) || head.flags & (PROGRAM_TRACKED | PROGRAM_NOLOOP))
        return false;
    command->head = slice_of(program.data, in.at);
    command->text = slice_of(program.data + in.at, reader_left(&in));
    if (!program_take(&in, &record) || record.kind != PROGRAM_CALL || reader_left(&in) > 0)
        return false;
    words = reader_over(record.text);
    known = redis_command_find(read_slice(&words, read_u32(&words)));
    command->writes = known && known->writes;
    return known && (known->form == KEY_1 || known->form == KEY_2) && !known->compose;
}

struct slice program_take_one_reply(struct reader *in)
{
    struct program_record record;
    size_t start = in->at;

    while (program_take(in, &record))
        if (record.kind == PROGRAM_REPLY)
            return slice_of(in->data + start, in->at - start);
    return SLICE_NONE;
}

void program_put_used(struct buffer *out, const struct value_used *used)
{
    struct writer text = writer_local(8 + KEY_SIZE_MAX);

    write_u64(&text, used->before);
    write_slice(&text, used->name);
    if (!text.is_full)
        (void)program_put(out, PROGRAM_USED, used->after, writer_done(&text));
}

bool program_read_used(const struct program_record *record, struct value_used *used)
{
    struct reader in = reader_over(record->text);

    used->after = record->number;
    used->before = read_u64(&in);
    used->name = read_slice(&in, reader_left(&in));
    return record->kind == PROGRAM_USED && !in.is_bad;
}
