/* txn.c: transactions as bytes.
 *
 *   part     ns size u8 | ns | key size u16 | key | type u8 | then size u32 | then
 *            | other size u32 | other
 *   answer   size u32 | bytes
 *   ask      step u8 | actor u64 | stamp u64 | wall ms u64 | branch | type u8 | size u32 | then
 *            | other
 *   branch   u8 (1: `then`; 2: a time follows) [| commit time u64] */
#include "txn.h"
#include "edit.h"

#include "ensure.h"

#define BRANCH_TIME 2u
#define PART_FIXED 12u /* bytes of a part beside its slices */

size_t txn_part_size(const struct txn_part *part)
{
    return PART_FIXED + part->ns.size + part->key.size + part->then.size + part->other.size;
}

void txn_part_put(struct writer *out, const struct txn_part *part)
{
    write_u8(out, (uint8_t)part->ns.size);
    write_slice(out, part->ns);
    write_u16(out, (uint16_t)part->key.size);
    write_slice(out, part->key);
    write_u8(out, part->type);
    write_u32(out, (uint32_t)part->then.size);
    write_slice(out, part->then);
    write_u32(out, (uint32_t)part->other.size);
    write_slice(out, part->other);
}

bool txn_part_append(struct buffer *parts, const struct txn_part *part)
{
    struct writer out = buffer_writer(parts, txn_part_size(part));

    txn_part_put(&out, part);
    parts->size += out.size;
    return out.data != NULL;
}

bool txn_part_take(struct reader *in, struct txn_part *part)
{
    if (reader_left(in) == 0)
        return false;
    part->ns = read_slice(in, read_u8(in));
    part->key = read_slice(in, read_u16(in));
    part->type = read_u8(in);
    part->then = read_slice(in, read_u32(in));
    part->other = read_slice(in, read_u32(in));
    return !in->is_bad;
}

uint32_t txn_count(struct slice request)
{
    struct reader in = reader_over(request);
    struct txn_part part;
    uint32_t count = 0;

    while (txn_part_take(&in, &part))
        if (part.ns.size == 0 || part.key.size == 0 || ++count > TXN_SCRIPT_PARTS_MAX)
            return 0;
    return reader_is_done(&in) ? count : 0;
}

void txn_ticket_put(struct writer *out, struct txn_ticket own)
{
    edit_put(out, &(struct edit_step){.kind = EDIT_IF_REPLY,
                                      .flags = EDIT_NX,
                                      .number = (int64_t)own.number,
                                      .text = slice_of(&own.flags, 1)});
}

struct txn_ticket txn_ticket_find(struct slice steps)
{
    struct reader in = reader_over(steps);
    struct txn_ticket found = {0};

    while (reader_left(&in) > 0 && !in.is_bad) {
        struct edit_step step = edit_take(&in);

        if (step.kind == EDIT_IF_REPLY && step.flags & EDIT_NX && step.text.size == 1 &&
            step.number > (int64_t)found.number)
            found = (struct txn_ticket){(uint64_t)step.number, step.text.data[0]};
    }
    return found;
}

void txn_answer_put(struct writer *out, struct slice answer)
{
    write_u32(out, (uint32_t)answer.size);
    write_slice(out, answer);
}

bool txn_reply_open(struct slice bytes, struct txn_reply *reply)
{
    uint8_t first;

    reply->in = reader_over(bytes);
    first = read_u8(&reply->in);
    reply->is_then = first & 1;
    reply->is_repeated = first & TXN_REPEATED;
    return !reply->in.is_bad;
}

struct slice txn_answer_take(struct txn_reply *reply)
{
    return read_slice(&reply->in, read_u32(&reply->in));
}

bool txn_is_record(struct slice ns)
{
    return slice_equal(ns, slice_text(TXN_NAMESPACE)) || txn_record_replicas(ns) > 0;
}

bool txn_is_record_row(struct slice ns, struct slice key)
{
    return txn_is_record(ns) && !slice_has_prefix(key, slice_text("once-"));
}

struct slice txn_record_namespace(uint8_t replicas)
{
    static const char names[][sizeof(TXN_NAMESPACE) + 1] = {
        TXN_NAMESPACE,     TXN_NAMESPACE "1", TXN_NAMESPACE "2", TXN_NAMESPACE "3",
        TXN_NAMESPACE "4", TXN_NAMESPACE "5", TXN_NAMESPACE "6", TXN_NAMESPACE "7"};

    ensure(replicas < sizeof(names) / sizeof(names[0]));
    return slice_text(names[replicas]);
}

uint8_t txn_record_replicas(struct slice ns)
{
    uint8_t digit = ns.size == sizeof(TXN_NAMESPACE) ? ns.data[ns.size - 1] : 0;

    return digit >= '1' && digit <= '7' && slice_has_prefix(ns, slice_text(TXN_NAMESPACE))
               ? (uint8_t)(digit - '0')
               : 0;
}

void txn_branch_put(struct writer *out, bool is_then, uint64_t time)
{
    write_u8(out, (uint8_t)(is_then | (time ? BRANCH_TIME : 0)));
    if (time)
        write_u64(out, time);
}

bool txn_branch_take(struct reader *in, uint64_t *time)
{
    uint8_t flags = read_u8(in);

    *time = flags & BRANCH_TIME ? read_u64(in) : 0;
    return flags & 1;
}

void txn_message_put(struct writer *out, const struct txn_message *ask)
{
    write_u8(out, (uint8_t)ask->step);
    write_u64(out, ask->name.actor);
    write_u64(out, ask->name.stamp);
    write_u64(out, ask->wall_ms);
    txn_branch_put(out, ask->is_then, ask->time);
    write_u8(out, ask->type);
    write_u32(out, (uint32_t)ask->then.size);
    write_slice(out, ask->then);
    write_slice(out, ask->other);
}

bool txn_message_take(struct slice bytes, struct txn_message *ask)
{
    struct reader in = reader_over(bytes);

    ask->step = (enum txn_step)read_u8(&in);
    ask->name.actor = read_u64(&in);
    ask->name.stamp = read_u64(&in);
    ask->wall_ms = read_u64(&in);
    ask->is_then = txn_branch_take(&in, &ask->time);
    ask->type = read_u8(&in);
    ask->then = read_slice(&in, read_u32(&in));
    ask->other = read_slice(&in, reader_left(&in));
    return !in.is_bad && ask->step >= TXN_TRY_LOCK && ask->step < TXN_STEPS && ask->name.stamp > 0;
}
