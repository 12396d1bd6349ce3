/* redis_set.c: commands about a set: its entries are members in the order of their bytes. */
#include "redis_room.h"

void redis_cmd_sadd(struct redis_call *call)
{
    struct redis_parts set;
    struct redis_at at;
    int64_t count = 0;

    if (!redis_open(call, REDIS_SET, &set))
        return;
    for (uint32_t i = 2; i < call->count; i++) {
        if (redis_seq_find(&set.seqs[0], call->args[i], &at))
            continue;
        redis_seq_insert(&set.seqs[0], &at, call->args[i], SLICE_NONE);
        count++;
    }
    if (count > 0)
        redis_close(call, &set);
    reply_number(call, count);
}

void redis_cmd_srem(struct redis_call *call)
{
    struct redis_parts parts;
    int64_t count = 0;

    if (!redis_open(call, REDIS_SET, &parts))
        return;
    for (uint32_t i = 2; i < call->count; i++)
        count += redis_seq_drop(&parts.seqs[0], call->args[i]);
    if (count > 0)
        redis_close(call, &parts);
    reply_number(call, count);
}

void redis_cmd_sismember(struct redis_call *call)
{
    struct redis_parts set;
    struct redis_at at;

    if (!redis_open(call, REDIS_SET, &set))
        return;
    if (redis_word(call->args[0], "smismember"))
        reply_list(call, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++)
        reply_number(call, redis_seq_find(&set.seqs[0], call->args[i], &at));
}

void redis_cmd_smembers(struct redis_call *call)
{
    struct redis_parts set;
    struct redis_at at = {0};

    if (!redis_open(call, REDIS_SET, &set))
        return;
    reply_members(call, set.seqs[0].count);
    for (; redis_seq_read(&set.seqs[0], &at); redis_seq_next(&set.seqs[0], &at))
        reply_bulk(call, at.key);
}

void redis_cmd_scard(struct redis_call *call)
{
    struct redis_parts set;

    if (redis_open(call, REDIS_SET, &set))
        reply_number(call, (int64_t)set.seqs[0].count);
}

void redis_cmd_sscan(struct redis_call *call)
{
    redis_scan(call, REDIS_SET, NULL);
}

/* --- by lot */

void redis_cmd_spop(struct redis_call *call)
{
    struct redis_parts set;
    struct redis_at at;
    int64_t wanted = 1;

    if (!redis_arg_pop_count(call, &wanted) || !redis_open(call, REDIS_SET, &set))
        return;
    if ((uint64_t)wanted > set.seqs[0].count)
        wanted = (int64_t)set.seqs[0].count;
    if (call->count == 3)
        reply_members(call, (uint64_t)wanted);
    else if (wanted == 0)
        reply_null(call);
    if (wanted == 0)
        return;
    for (int64_t i = 0; i < wanted; i++) {
        at = redis_seq_nth(&set.seqs[0], redis_draw(call, (uint64_t)i, set.seqs[0].count));
        if (!redis_seq_read(&set.seqs[0], &at))
            break;
        reply_bulk(call, at.key);
        redis_seq_remove(&set.seqs[0], &at);
    }
    redis_close(call, &set);
}

void redis_cmd_srandmember(struct redis_call *call)
{
    if (call->count > 3)
        reply_error(call, REPLY_SYNTAX);
    else
        redis_lot(call, REDIS_SET, 0, NULL);
}
