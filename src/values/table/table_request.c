/* table_request.c: requests to a table as bytes.
 *
 *   request   tests u16 | n x test | acts u16 | n x act | acts u16 | n x act
 *   test      field u8 | relation u8 | number u64 | from u16 | to u16 | value u32 | bytes
 *   act       verb u8 | flags u8 | limit u32 | ttl u32 | lease u64 | number u64
 *             | from u16 | to u16 | value u32 | bytes */
#include "table_private.h"

struct table_range table_range_of(struct slice prefix, uint8_t *room)
{
    size_t size = prefix.size;

    while (size > 0 && prefix.data[size - 1] == 0xff)
        size--;
    if (size == 0) { /* there is no name behind all of these */
        room[0] = 0;
        return (struct table_range){prefix, slice_of(room, 1)};
    }
    memcpy(room, prefix.data, size);
    room[size - 1]++;
    return (struct table_range){prefix, slice_of(room, size)};
}

static bool range_is_open(const struct table_range *range)
{
    return range->to.size == 1 && range->to.data[0] == 0;
}

bool table_range_has(const struct table_range *range, struct slice name)
{
    if (range->to.size == 0)
        return slice_equal(range->from, name);
    return slice_compare(name, range->from) >= 0 &&
           (range_is_open(range) || slice_compare(name, range->to) < 0);
}

static void range_write(const struct table_range *range, struct slice value, struct writer *out)
{
    write_u16(out, (uint16_t)range->from.size);
    write_u16(out, (uint16_t)range->to.size);
    write_u32(out, (uint32_t)value.size);
    write_slice(out, range->from);
    write_slice(out, range->to);
    write_slice(out, value);
}

static struct slice range_read(struct reader *in, struct table_range *range)
{
    uint16_t from = read_u16(in), to = read_u16(in);
    uint32_t value = read_u32(in);

    in->is_bad |= from > TABLE_NAME_MAX || to > TABLE_NAME_MAX;
    range->from = read_slice(in, from);
    range->to = read_slice(in, to);
    return read_slice(in, value);
}

/* --- writing */

static void ask_part(struct table_builder *ask)
{
    ask->count_at = ask->out.size;
    ask->count = 0;
    write_u16(&ask->out, 0);
}

static void ask_count(struct table_builder *ask)
{
    struct writer count = writer_over(ask->out.data + ask->count_at, 2);

    ask->count++;
    if (!ask->out.is_full)
        write_u16(&count, ask->count);
}

void table_build_begin(struct table_builder *ask, void *room, size_t size)
{
    ask->out = writer_over(room, size);
    ask_part(ask);
}

void table_build_if(struct table_builder *ask, const struct table_condition *test)
{
    write_u8(&ask->out, (uint8_t)test->field);
    write_u8(&ask->out, (uint8_t)test->relation);
    write_u64(&ask->out, test->number);
    range_write(&test->range, test->value, &ask->out);
    ask_count(ask);
}

void table_build_then(struct table_builder *ask)
{
    ask_part(ask);
}

void table_build_else(struct table_builder *ask)
{
    ask_part(ask);
}

void table_build_op(struct table_builder *ask, const struct table_op *act)
{
    write_u8(&ask->out, (uint8_t)act->kind);
    write_u8(&ask->out, act->flags);
    write_u32(&ask->out, act->limit);
    write_u32(&ask->out, act->ttl_ms);
    write_u64(&ask->out, act->lease);
    write_u64(&ask->out, act->renewed);
    range_write(&act->range, act->value, &ask->out);
    ask_count(ask);
}

struct slice table_build_end(struct table_builder *ask)
{
    return writer_done(&ask->out);
}

/* --- reading */

struct table_condition table_condition_read(struct reader *in)
{
    struct table_condition test = {.field = (enum table_field)read_u8(in)};

    test.relation = (enum table_relation)read_u8(in);
    test.number = read_u64(in);
    test.value = range_read(in, &test.range);
    in->is_bad |= test.field > TABLE_LEASE || test.relation > TABLE_GREATER;
    return test;
}

/* Tells whether it says neither which entry nor which lease it is about. */
static bool act_lacks_name(const struct table_op *act)
{
    return (act->kind == TABLE_PUT && act->range.from.size == 0) ||
           (act->kind == TABLE_GRANT && act->lease == 0);
}

struct table_op table_op_read(struct reader *in)
{
    struct table_op act = {.kind = (enum table_op_kind)read_u8(in)};

    act.flags = read_u8(in);
    act.limit = read_u32(in);
    act.ttl_ms = read_u32(in);
    act.lease = read_u64(in);
    act.renewed = read_u64(in);
    act.value = range_read(in, &act.range);
    in->is_bad |= act.kind > TABLE_REMAINING ||
                  (act.flags & TABLE_SEQUENTIAL ? act.kind != TABLE_PUT && act.kind != TABLE_GRANT
                                                : act_lacks_name(&act));
    in->is_bad |=
        act.kind == TABLE_GRANT && (act.ttl_ms < TABLE_TTL_MIN_MS || act.ttl_ms > TABLE_TTL_MAX_MS);
    return act;
}

struct slice table_sequential_name(uint64_t revision, uint8_t *into)
{
    for (unsigned i = TABLE_SEQUENTIAL_SIZE; i-- > 0; revision >>= 4)
        into[i] = (uint8_t)"0123456789abcdef"[revision & 15];
    return slice_of(into, TABLE_SEQUENTIAL_SIZE);
}

bool table_request_is_valid(struct slice request)
{
    struct reader in = reader_over(request);
    uint16_t count = read_u16(&in);

    in.is_bad |= count > TABLE_OPS_MAX;
    for (uint16_t i = 0; i < count && !in.is_bad; i++)
        (void)table_condition_read(&in);
    for (unsigned part = 0; part < 2; part++) {
        count = read_u16(&in);
        in.is_bad |= count > TABLE_OPS_MAX;
        for (uint16_t i = 0; i < count && !in.is_bad; i++)
            (void)table_op_read(&in);
    }
    return reader_is_done(&in);
}

struct slice table_request_part(struct slice request, enum table_part part, struct writer *out)
{
    struct reader in = reader_over(request);

    for (enum table_part at = TABLE_CONDITIONS; at <= TABLE_ELSE_OPS; at++) {
        size_t from = in.at;

        for (uint16_t count = read_u16(&in); count > 0; count--)
            if (at == TABLE_CONDITIONS)
                (void)table_condition_read(&in);
            else
                (void)table_op_read(&in);
        if (at == TABLE_CONDITIONS && part != TABLE_CONDITIONS)
            write_u16(out, 0);
        if (at == part)
            write_bytes(out, request.data + from, in.at - from);
    }
    write_u16(out, 0);
    if (part == TABLE_CONDITIONS)
        write_u16(out, 0);
    return writer_done(out);
}
