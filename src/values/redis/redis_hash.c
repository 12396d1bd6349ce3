/* redis_hash.c: commands about a hash: its entries are fields in the order of their bytes. */
#include "redis_room.h"

#include <math.h>

static void hash_set_all(struct redis_call *call, bool is_old)
{
    struct redis_parts hash;
    int64_t count = 0;

    if (call->count % 2 != 0) {
        reply_error(call, is_old ? "ERR wrong number of arguments for 'hmset' command"
                                 : "ERR wrong number of arguments for 'hset' command");
        return;
    }
    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    for (uint32_t i = 2; i < call->count; i += 2) {
        count += redis_seq_put(&hash.seqs[0], call->args[i], call->args[i + 1]);
        (void)hash_set_expiry(&hash, call->args[i], 0);
    }
    redis_close(call, &hash);
    if (is_old)
        reply_text(call, "+OK\r\n");
    else
        reply_number(call, count);
}

void redis_cmd_hset(struct redis_call *call)
{
    hash_set_all(call, false);
}

void redis_cmd_hmset(struct redis_call *call)
{
    hash_set_all(call, true);
}

void redis_cmd_hsetnx(struct redis_call *call)
{
    struct redis_parts hash;
    struct redis_at at;
    bool is_there;

    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    is_there = redis_seq_find(&hash.seqs[0], call->args[2], &at);
    if (!is_there) {
        redis_seq_insert(&hash.seqs[0], &at, call->args[2], call->args[3]);
        redis_close(call, &hash);
    }
    reply_number(call, !is_there);
}

/* Tells fields by name, each as `tell` has it. */
static void hash_look(struct redis_call *call,
                      void (*tell)(struct redis_call *, const struct slice *))
{
    struct redis_parts hash;
    struct redis_at at;

    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    if (call->count > 3 || redis_word(call->args[0], "hmget"))
        reply_list(call, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++)
        tell(call, redis_seq_find(&hash.seqs[0], call->args[i], &at) ? &at.item : NULL);
}

static void hash_tell(struct redis_call *call, const struct slice *item)
{
    if (item)
        reply_bulk(call, *item);
    else
        reply_null(call);
}

static void hash_tell_size(struct redis_call *call, const struct slice *item)
{
    reply_number(call, item ? (int64_t)item->size : 0);
}

static void hash_tell_is(struct redis_call *call, const struct slice *item)
{
    reply_number(call, item != NULL);
}

void redis_cmd_hget(struct redis_call *call)
{
    hash_look(call, hash_tell);
}

void redis_cmd_hstrlen(struct redis_call *call)
{
    hash_look(call, hash_tell_size);
}

void redis_cmd_hexists(struct redis_call *call)
{
    hash_look(call, hash_tell_is);
}

void redis_cmd_hlen(struct redis_call *call)
{
    struct redis_parts hash;

    if (redis_open(call, REDIS_HASH, &hash))
        reply_number(call, (int64_t)hash.seqs[0].count);
}

void redis_cmd_hdel(struct redis_call *call)
{
    struct redis_parts hash;
    int64_t count = 0;

    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    for (uint32_t i = 2; i < call->count; i++)
        count += hash_drop(&hash, call->args[i]);
    if (count > 0)
        redis_close(call, &hash);
    reply_number(call, count);
}

void redis_cmd_hgetdel(struct redis_call *call)
{
    struct redis_parts hash;
    struct redis_at at;
    bool is_changed = false;

    if (!redis_arg_fields(call, 2, 1) || !redis_open(call, REDIS_HASH, &hash))
        return;
    reply_list(call, call->count - 4);
    for (uint32_t i = 4; i < call->count; i++) {
        hash_tell(call, redis_seq_find(&hash.seqs[0], call->args[i], &at) ? &at.item : NULL);
        is_changed |= hash_drop(&hash, call->args[i]);
    }
    if (is_changed)
        redis_close(call, &hash);
}

/* --- all of them */

static void hash_tell_all(struct redis_call *call, bool has_fields, bool has_items)
{
    struct redis_parts hash;
    struct redis_at at = {0};

    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    if (has_fields && has_items)
        reply_pairs(call, hash.seqs[0].count);
    else
        reply_list(call, hash.seqs[0].count);
    for (; redis_seq_read(&hash.seqs[0], &at); redis_seq_next(&hash.seqs[0], &at)) {
        if (has_fields)
            reply_bulk(call, at.key);
        if (has_items)
            reply_bulk(call, at.item);
    }
}

void redis_cmd_hgetall(struct redis_call *call)
{
    hash_tell_all(call, true, true);
}

void redis_cmd_hkeys(struct redis_call *call)
{
    hash_tell_all(call, true, false);
}

void redis_cmd_hvals(struct redis_call *call)
{
    hash_tell_all(call, false, true);
}

void redis_cmd_hscan(struct redis_call *call)
{
    redis_scan(call, REDIS_HASH, reply_bulk);
}

void redis_cmd_hrandfield(struct redis_call *call)
{
    redis_lot(call, REDIS_HASH, OPTION_WITHVALUES, reply_bulk);
}

/* --- numbers */

void redis_cmd_hincrby(struct redis_call *call)
{
    struct redis_parts hash;
    struct redis_at at;
    int64_t number, sum = 0;

    if (!redis_arg_integer(call, 3, &number) || !redis_open(call, REDIS_HASH, &hash))
        return;
    if (redis_seq_find(&hash.seqs[0], call->args[2], &at) && !redis_integer(at.item, &sum)) {
        reply_error(call, "ERR hash value is not an integer");
        return;
    }
    if (__builtin_add_overflow(sum, number, &sum)) {
        reply_error(call, "ERR increment or decrement would overflow");
        return;
    }
    (void)redis_seq_put(&hash.seqs[0], call->args[2],
                        redis_digits(sum, redis_room(call, REDIS_NUMBER_ROOM)));
    redis_close(call, &hash);
    reply_number(call, sum);
}

void redis_cmd_hincrbyfloat(struct redis_call *call)
{
    struct redis_parts hash;
    struct redis_at at;
    struct slice sum;
    double number;
    const char *why = REPLY_NO_FLOAT;
    bool is_there;

    if (!redis_double(call->args[3], &number)) {
        reply_error(call, REPLY_NO_FLOAT);
        return;
    }
    if (isinf(number)) {
        reply_error(call, "ERR value is NaN or Infinity");
        return;
    }
    if (!redis_open(call, REDIS_HASH, &hash))
        return;
    is_there = redis_seq_find(&hash.seqs[0], call->args[2], &at);
    if (!is_there || at.item.size > 0)
        why = redis_add_decimal(is_there ? at.item : SLICE_NONE, call->args[3],
                                redis_room(call, REDIS_NUMBER_ROOM), &sum);
    if (why) {
        reply_error(call, strcmp(why, REPLY_NO_FLOAT) == 0 ? "ERR hash value is not a float" : why);
        return;
    }
    (void)redis_seq_put(&hash.seqs[0], call->args[2], sum);
    redis_close(call, &hash);
    reply_bulk(call, sum);
}
