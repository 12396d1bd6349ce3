/* redis_zset.c: commands about members of a sorted set (redis_zset.h). Ranges of them are in
 * redis_zset_range.c. */
#include "redis_zset.h"

#include <math.h>
#include <stdlib.h>

#include "hash.h"

static bool zset_open(struct redis_call *call, struct redis_parts *zset)
{
    return redis_open(call, REDIS_ZSET, zset);
}

/* --- entries */

#define ORDER_SIGN (UINT64_C(1) << 63)

uint64_t zset_order(double score)
{
    uint64_t bits;

    score += 0.0; /* there is one zero */
    memcpy(&bits, &score, sizeof bits);
    return bits & ORDER_SIGN ? ~bits : bits | ORDER_SIGN;
}

double zset_score(uint64_t order)
{
    uint64_t bits = order & ORDER_SIGN ? order & ~ORDER_SIGN : ~order;
    double score;

    memcpy(&score, &bits, sizeof score);
    return score;
}

/* The key of an entry in the second sequence. */
static struct slice zset_key(const struct redis_parts *zset, struct slice member, uint64_t order)
{
    uint8_t *room = redis_room(zset->seqs[0].call, ZSET_SCORE_SIZE + member.size);

    bytes_store_u64(room, order);
    if (member.size > 0)
        memcpy(room + ZSET_SCORE_SIZE, member.data, member.size);
    return slice_of(room, ZSET_SCORE_SIZE + member.size);
}

struct zset_entry zset_read(const struct redis_parts *zset, const struct redis_seq *seq,
                            struct redis_at *at)
{
    if (!redis_seq_read(seq, at))
        return (struct zset_entry){0};
    if (seq == &zset->seqs[0])
        return (struct zset_entry){at->key, zset_score(bytes_load_u64(at->item.data))};
    return (struct zset_entry){
        slice_of(at->key.data + ZSET_SCORE_SIZE, at->key.size - ZSET_SCORE_SIZE),
        zset_score(bytes_load_u64(at->key.data))};
}

bool zset_is_sound(const struct redis_parts *zset)
{
    struct redis_at named = {0}, sorted = {0};
    uint64_t difference = 0; /* of the sums of the hashes: 0 if both have the same entries */

    while (redis_seq_read(&zset->seqs[0], &named) && redis_seq_read(&zset->seqs[1], &sorted)) {
        if (named.item.size != ZSET_SCORE_SIZE || sorted.key.size < ZSET_SCORE_SIZE)
            return false;
        if (isnan(zset_score(bytes_load_u64(named.item.data))))
            return false;
        difference += hash_xxh64(bytes_load_u64(named.item.data), named.key.data, named.key.size) -
                      hash_xxh64(bytes_load_u64(sorted.key.data), sorted.key.data + ZSET_SCORE_SIZE,
                                 sorted.key.size - ZSET_SCORE_SIZE);
        redis_seq_next(&zset->seqs[0], &named);
        redis_seq_next(&zset->seqs[1], &sorted);
    }
    return difference == 0 && zset->seqs[0].count == zset->seqs[1].count;
}

bool zset_find(const struct redis_parts *zset, struct slice member, double *score)
{
    struct redis_at at;

    if (!redis_seq_find(&zset->seqs[0], member, &at))
        return false;
    *score = zset_read(zset, &zset->seqs[0], &at).score;
    return true;
}

/* Removes from the second sequence what the first has at a place. */
static void zset_unsort(struct redis_parts *zset, const struct redis_at *at)
{
    struct redis_at sorted;

    if (redis_seq_find(&zset->seqs[1], zset_key(zset, at->key, bytes_load_u64(at->item.data)),
                       &sorted))
        redis_seq_remove(&zset->seqs[1], &sorted);
}

/* Sets the score of a member that redis_seq_find has looked for in the first sequence. */
static void zset_put_at(struct redis_parts *zset, struct redis_at *at, bool is_there,
                        struct slice member, double score)
{
    struct redis_at sorted;
    struct slice key = zset_key(zset, member, zset_order(score));
    struct slice item = slice_of(key.data, ZSET_SCORE_SIZE);

    if (is_there) {
        zset_unsort(zset, at);
        redis_seq_replace(&zset->seqs[0], at, item);
    } else {
        redis_seq_insert(&zset->seqs[0], at, member, item);
    }
    (void)redis_seq_find(&zset->seqs[1], key, &sorted);
    redis_seq_insert(&zset->seqs[1], &sorted, key, SLICE_NONE);
}

bool zset_put(struct redis_parts *zset, struct slice member, double score)
{
    struct redis_at at;
    bool is_there = redis_seq_find(&zset->seqs[0], member, &at);

    zset_put_at(zset, &at, is_there, member, score);
    return is_there;
}

static bool zset_take(struct redis_parts *zset, struct slice member)
{
    struct redis_at at;

    if (!redis_seq_find(&zset->seqs[0], member, &at))
        return false;
    zset_unsort(zset, &at);
    redis_seq_remove(&zset->seqs[0], &at);
    return true;
}

void zset_take_span(struct redis_parts *zset, const struct zset_span *span)
{
    bool is_sorted = span->seq == &zset->seqs[1];
    struct redis_seq *seq = &zset->seqs[is_sorted];
    struct redis_at first = redis_seq_nth(seq, span->from), at = first, named;

    for (uint64_t left = span->to - span->from; left > 0 && redis_seq_read(seq, &at); left--) {
        if (!is_sorted)
            zset_unsort(zset, &at);
        else if (redis_seq_find(&zset->seqs[0], zset_read(zset, seq, &at).member, &named))
            redis_seq_remove(&zset->seqs[0], &named);
        redis_seq_next(seq, &at);
    }
    redis_seq_remove_many(seq, &first, span->to - span->from);
}

/* --- many at once */

static int zset_compare_members(const void *a, const void *b)
{
    return slice_compare(((const struct zset_entry *)a)->member,
                         ((const struct zset_entry *)b)->member);
}

static int zset_compare(const void *a, const void *b)
{
    uint64_t left = zset_order(((const struct zset_entry *)a)->score);
    uint64_t right = zset_order(((const struct zset_entry *)b)->score);

    return left != right ? (left > right) - (left < right) : zset_compare_members(a, b);
}

void zset_sort(struct zset_entry *entries, uint64_t count)
{
    if (count > 1)
        qsort(entries, count, sizeof *entries, zset_compare);
}

void zset_sort_by_member(struct zset_entry *entries, uint64_t count)
{
    if (count > 1)
        qsort(entries, count, sizeof *entries, zset_compare_members);
}

void zset_select(struct buffer *selection, struct zset_entry entry)
{
    uint8_t order[ZSET_SCORE_SIZE];

    bytes_store_u64(order, zset_order(entry.score));
    redis_selection_add(selection, entry.member, slice_of(order, sizeof order));
}

/* --- ZADD */

struct zset_adding {
    struct redis_parts zset;
    unsigned has; /* options */
    int64_t added, changed;
    double score; /* of the last member that was not left alone */
    bool is_done; /* there is such a member */
};

/* Adds one; false: the sum of its scores is no number. */
static bool zset_add_one(struct zset_adding *adding, struct slice member, double score)
{
    struct redis_at at;
    bool is_there = redis_seq_find(&adding->zset.seqs[0], member, &at);
    double before = is_there ? zset_read(&adding->zset, &adding->zset.seqs[0], &at).score : 0;

    if (is_there && (adding->has & OPTION_INCR))
        score += before;
    if (isnan(score))
        return false;
    if ((adding->has & (is_there ? OPTION_NX : OPTION_XX)) ||
        (is_there && (((adding->has & OPTION_GT) && score <= before) ||
                      ((adding->has & OPTION_LT) && score >= before))))
        return true;
    adding->is_done = true;
    adding->score = score;
    if (is_there && score == before)
        return true;
    zset_put_at(&adding->zset, &at, is_there, member, score);
    adding->added += !is_there;
    adding->changed++;
    return true;
}

/* Reads the options and returns where the first score is; 0: an error is replied. */
static uint32_t zset_options(struct redis_call *call, unsigned *has)
{
    const unsigned all = OPTION_NX | OPTION_XX | OPTION_GT | OPTION_LT | OPTION_CH | OPTION_INCR;
    const char *why = NULL;
    unsigned bit, order;
    uint32_t at = 2;
    double score;

    for (; at < call->count && (bit = redis_option(call->args[at]) & all) != 0; at++)
        *has |= bit;
    order = *has & (OPTION_NX | OPTION_GT | OPTION_LT);
    if (at == call->count || (call->count - at) % 2 != 0)
        why = REPLY_SYNTAX;
    else if ((*has & OPTION_NX) && (*has & OPTION_XX))
        why = "ERR XX and NX options at the same time are not compatible";
    else if ((order & (order - 1)) != 0)
        why = "ERR GT, LT, and/or NX options at the same time are not compatible";
    else if ((*has & OPTION_INCR) && call->count - at > 2)
        why = "ERR INCR option supports a single increment-element pair";
    for (uint32_t i = at; !why && i < call->count; i += 2)
        if (!redis_double(call->args[i], &score))
            why = REPLY_NO_FLOAT;
    if (why)
        reply_error(call, why);
    return why ? 0 : at;
}

static void zset_add(struct redis_call *call, unsigned has)
{
    struct zset_adding adding = {0};
    uint32_t at = zset_options(call, &has);
    bool is_number = true;

    if (at == 0 || !zset_open(call, &adding.zset))
        return;
    adding.has = has;
    for (; is_number && at < call->count; at += 2) {
        double score;

        is_number = redis_double(call->args[at], &score) &&
                    zset_add_one(&adding, call->args[at + 1], score);
    }
    if (adding.changed > 0)
        redis_close(call, &adding.zset);
    if (!is_number)
        reply_error(call, "ERR resulting score is not a number (NaN)");
    else if (!(has & OPTION_INCR))
        reply_number(call, has & OPTION_CH ? adding.changed : adding.added);
    else if (adding.is_done)
        reply_double(call, adding.score);
    else
        reply_null(call);
}

void redis_cmd_zadd(struct redis_call *call)
{
    zset_add(call, 0);
}

void redis_cmd_zincrby(struct redis_call *call)
{
    zset_add(call, OPTION_INCR);
}

/* --- one member, or some */

void redis_cmd_zrem(struct redis_call *call)
{
    struct redis_parts zset;
    int64_t count = 0;

    if (!zset_open(call, &zset))
        return;
    for (uint32_t i = 2; i < call->count; i++)
        count += zset_take(&zset, call->args[i]);
    if (count > 0)
        redis_close(call, &zset);
    reply_number(call, count);
}

void redis_cmd_zscore(struct redis_call *call)
{
    struct redis_parts zset;
    double score;

    if (!zset_open(call, &zset))
        return;
    if (redis_word(call->args[0], "zmscore"))
        reply_list(call, call->count - 2);
    for (uint32_t i = 2; i < call->count; i++)
        if (zset_find(&zset, call->args[i], &score))
            reply_double(call, score);
        else
            reply_null(call);
}

void redis_cmd_zcard(struct redis_call *call)
{
    struct redis_parts zset;

    if (zset_open(call, &zset))
        reply_number(call, (int64_t)zset.seqs[0].count);
}

static void zset_tell_rank(struct redis_call *call, bool is_reverse)
{
    bool has_score = call->count == 4;
    struct redis_parts zset;
    struct redis_at at;
    double score;
    uint64_t rank;

    if (call->count > 4 || (has_score && !redis_word(call->args[3], "withscore"))) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    if (!zset_open(call, &zset))
        return;
    if (!zset_find(&zset, call->args[2], &score)) {
        (has_score ? reply_no_list : reply_null)(call);
        return;
    }
    (void)redis_seq_find(&zset.seqs[1], zset_key(&zset, call->args[2], zset_order(score)), &at);
    rank = redis_seq_rank(&zset.seqs[1], &at);
    if (has_score)
        reply_list(call, 2);
    reply_number(call, (int64_t)(is_reverse ? zset.seqs[1].count - 1 - rank : rank));
    if (has_score)
        reply_double(call, score);
}

void redis_cmd_zrank(struct redis_call *call)
{
    zset_tell_rank(call, false);
}

void redis_cmd_zrevrank(struct redis_call *call)
{
    zset_tell_rank(call, true);
}

/* --- some of them */

static void zset_pop(struct redis_call *call, bool is_last)
{
    bool is_nested = call->is_resp3 && call->count == 3;
    struct redis_parts zset;
    int64_t wanted = 1;

    if (!redis_arg_pop_count(call, &wanted) || !zset_open(call, &zset))
        return;
    if ((uint64_t)wanted > zset.seqs[1].count)
        wanted = (int64_t)zset.seqs[1].count;
    reply_list(call, (uint64_t)(is_nested ? wanted : 2 * wanted));
    for (int64_t i = 0; i < wanted; i++) {
        struct redis_at at = redis_seq_nth(&zset.seqs[1], is_last ? zset.seqs[1].count - 1 : 0);
        struct zset_entry entry = zset_read(&zset, &zset.seqs[1], &at);

        if (is_nested)
            reply_list(call, 2);
        reply_bulk(call, entry.member);
        reply_double(call, entry.score);
        (void)zset_take(&zset, entry.member);
    }
    if (wanted > 0)
        redis_close(call, &zset);
}

void redis_cmd_zpopmin(struct redis_call *call)
{
    zset_pop(call, false);
}

void redis_cmd_zpopmax(struct redis_call *call)
{
    zset_pop(call, true);
}

static void zset_tell_item(struct redis_call *call, struct slice item)
{
    reply_double(call, zset_score(bytes_load_u64(item.data)));
}

void redis_cmd_zrandmember(struct redis_call *call)
{
    redis_lot(call, REDIS_ZSET, OPTION_WITHSCORES, zset_tell_item);
}

/* ZSCAN's scores are texts in both versions of the protocol, and whole ones are written out. */
static void zset_tell_text(struct redis_call *call, struct slice item)
{
    double score = zset_score(bytes_load_u64(item.data));
    bool is_resp3 = call->is_resp3;
    uint8_t room[REDIS_NUMBER_ROOM];

    if (fabs(score) < 0x1p62 && score == (double)(int64_t)score) {
        reply_bulk(call, redis_digits((int64_t)score, room));
        return;
    }
    call->is_resp3 = false;
    reply_double(call, score);
    call->is_resp3 = is_resp3;
}

void redis_cmd_zscan(struct redis_call *call)
{
    redis_scan(call, REDIS_ZSET, zset_tell_text);
}
