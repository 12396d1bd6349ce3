/* redis_zset_range.c: commands about a range of a sorted set: by rank, by score or by name. Each
 * range becomes two ranks, which are found, not walked to. */
#include "redis_zset.h"

#include <math.h>
#include <stdlib.h>

enum range_by { BY_ANYTHING, BY_RANK, BY_SCORE, BY_NAME };
enum range_way { WAY_ANY, WAY_UP, WAY_DOWN };

/* Where a range begins or ends. */
struct range_bound {
    int64_t rank;
    uint64_t score;    /* as zset_order makes it */
    struct slice name; /* with `side` 0 */
    int side;          /* of all names: -1: before them, 1: behind them */
    bool is_open;      /* the range does not hold the score or the name itself */
};
struct range {
    enum range_by by;
    struct range_bound low, high;
    bool is_reverse;
};

/* --- reading a range */

static bool range_read_score(struct slice text, struct range_bound *bound)
{
    char copy[REDIS_NUMBER_ROOM * 4], *end;
    double score;

    bound->is_open = text.size > 0 && text.data[0] == '(';
    if (text.size >= sizeof copy)
        return false;
    if (text.size > 0)
        memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    score = strtod(copy + bound->is_open, &end); /* as Redis does: nothing is 0 */
    bound->score = zset_order(score);
    return *end == 0 && !isnan(score);
}

static bool range_read_name(struct slice text, struct range_bound *bound)
{
    if (text.size == 0)
        return false;
    bound->is_open = text.data[0] == '(';
    bound->side = text.data[0] == '-' ? -1 : text.data[0] == '+' ? 1 : 0;
    bound->name = slice_of(text.data + 1, text.size - 1);
    return bound->side != 0 ? text.size == 1 : bound->is_open || text.data[0] == '[';
}

/* Reads both ends, the lower one from argument `low`; false: an error is replied. */
static bool range_read(struct redis_call *call, struct range *range, uint32_t low, uint32_t high)
{
    const struct slice *args = call->args;

    switch (range->by) {
    case BY_SCORE:
        if (range_read_score(args[low], &range->low) && range_read_score(args[high], &range->high))
            return true;
        return reply_refuse(call, "ERR min or max is not a float");
    case BY_NAME:
        if (range_read_name(args[low], &range->low) && range_read_name(args[high], &range->high))
            return true;
        return reply_refuse(call, "ERR min or max not valid string range item");
    case BY_RANK:
    case BY_ANYTHING:
        break;
    }
    return redis_arg_integer(call, low, &range->low.rank) &&
           redis_arg_integer(call, high, &range->high.rank);
}

/* --- finding it */

static struct zset_span range_ranks(const struct redis_parts *zset, const struct range *range)
{
    int64_t count = (int64_t)zset->seqs[1].count, from = range->low.rank, to = range->high.rank;
    struct zset_span span = {.seq = &zset->seqs[1]};

    from = from < 0 ? from + count : from;
    to = to < 0 ? to + count : to;
    from = from < 0 ? 0 : from;
    to = to >= count ? count : to + 1;
    if (from >= to)
        return span;
    span.from = (uint64_t)(range->is_reverse ? count - to : from);
    span.to = (uint64_t)(range->is_reverse ? count - from : to);
    return span;
}

struct zset_span zset_between(const struct redis_parts *zset, uint64_t from, uint64_t to)
{
    struct zset_span span = {.seq = &zset->seqs[1]};
    uint8_t key[ZSET_SCORE_SIZE];
    struct redis_at at;

    if (from >= to)
        return span;
    bytes_store_u64(key, from);
    (void)redis_seq_find(span.seq, slice_of(key, sizeof key), &at);
    span.from = redis_seq_rank(span.seq, &at);
    bytes_store_u64(key, to);
    (void)redis_seq_find(span.seq, slice_of(key, sizeof key), &at);
    span.to = redis_seq_rank(span.seq, &at);
    return span;
}

/* The rank of the first name that is not before a bound. */
static uint64_t range_name_rank(const struct redis_seq *seq, const struct range_bound *bound,
                                bool is_behind)
{
    struct redis_at at;

    if (bound->side != 0)
        return bound->side < 0 ? 0 : seq->count;
    is_behind &= redis_seq_find(seq, bound->name, &at);
    return redis_seq_rank(seq, &at) + is_behind;
}

/* How a name stands to a bound: below 0: before it. */
static int range_compare(struct slice name, const struct range_bound *bound)
{
    return bound->side != 0 ? -bound->side : slice_compare(name, bound->name);
}

#define MIXED_MAX 128u

/* Where scores differ it is open what lies between two names. Of small sets Redis tells those that
 * it meets by rank until one is outside, and so does this. */
static struct zset_span range_mixed(const struct redis_parts *zset, const struct range *range)
{
    struct zset_span span = {.seq = &zset->seqs[1]};
    bool is_up[MIXED_MAX], is_down[MIXED_MAX]; /* within one end, and the other */
    struct redis_at at = {0};
    uint64_t count = 0, from = 0, to;

    for (; redis_seq_read(span.seq, &at); redis_seq_next(span.seq, &at), count++) {
        struct slice name = zset_read(zset, span.seq, &at).member;

        is_up[count] = range_compare(name, &range->low) >= range->low.is_open;
        is_down[count] = range_compare(name, &range->high) <= -range->high.is_open;
    }
    if (!is_up[count - 1] || !is_down[0])
        return span;
    if (range->is_reverse) {
        for (to = count; to > 0 && !is_down[to - 1];)
            to--;
        for (from = to; from > 0 && is_up[from - 1];)
            from--;
    } else {
        while (from < count && !is_up[from])
            from++;
        for (to = from; to < count && is_down[to];)
            to++;
    }
    span.from = from;
    span.to = to;
    return span;
}

static struct zset_span range_names(const struct redis_parts *zset, const struct range *range)
{
    struct zset_span span = {.seq = &zset->seqs[0]};
    struct redis_at first = {0}, last = redis_seq_nth(&zset->seqs[1], zset->seqs[1].count - 1);

    if (zset->seqs[0].count <= MIXED_MAX && redis_seq_read(&zset->seqs[1], &first) &&
        redis_seq_read(&zset->seqs[1], &last) &&
        memcmp(first.key.data, last.key.data, ZSET_SCORE_SIZE) != 0)
        return range_mixed(zset, range);
    span.from = range_name_rank(span.seq, &range->low, range->low.is_open);
    span.to = range_name_rank(span.seq, &range->high, !range->high.is_open);
    if (span.from > span.to)
        span.from = span.to;
    return span;
}

static struct zset_span range_find(const struct redis_parts *zset, const struct range *range)
{
    if (range->by == BY_SCORE)
        return zset_between(zset, range->low.score + range->low.is_open,
                            range->high.score + !range->high.is_open);
    return range->by == BY_NAME ? range_names(zset, range) : range_ranks(zset, range);
}

/* --- ZRANGE and its kind */

static void range_tell(struct redis_call *call, const struct redis_parts *zset,
                       const struct zset_span *span, bool is_reverse, bool has_scores)
{
    struct redis_at at = redis_seq_nth(span->seq, is_reverse ? span->to : span->from);
    uint64_t left = span->to - span->from;

    reply_list(call, has_scores && !call->is_resp3 ? 2 * left : left);
    for (; left > 0; left--) {
        struct zset_entry entry;

        if (is_reverse)
            (void)redis_seq_back(span->seq, &at);
        entry = zset_read(zset, span->seq, &at);
        if (has_scores && call->is_resp3)
            reply_list(call, 2);
        reply_bulk(call, entry.member);
        if (has_scores)
            reply_double(call, entry.score);
        if (!is_reverse)
            redis_seq_next(span->seq, &at);
    }
}

/* Leaves out the first `offset` in the order that they are told in, and keeps `limit`, below 0: all
 * the others. */
static void range_limit(struct zset_span *span, bool is_reverse, int64_t offset, int64_t limit)
{
    uint64_t size = span->to - span->from, rest;

    rest = offset < 0 || (uint64_t)offset > size ? 0 : size - (uint64_t)offset;
    size = limit < 0 || (uint64_t)limit > rest ? rest : (uint64_t)limit;
    if (is_reverse) {
        span->to = span->from + rest;
        span->from = span->to - size;
    } else {
        span->from = span->to - rest;
        span->to = span->from + size;
    }
}

struct range_options {
    enum range_by by;
    enum range_way way;
    bool has_scores;
    int64_t offset, limit;
};

static bool range_options(struct redis_call *call, struct range_options *has)
{
    const char *why = NULL;

    for (uint32_t i = 4; i < call->count; i++) {
        struct slice word = call->args[i];

        if (redis_word(word, "withscores") && !redis_word(call->args[0], "zranged")) {
            has->has_scores = true;
        } else if (redis_word(word, "limit") && i + 2 < call->count) {
            if (!redis_arg_integer(call, i + 1, &has->offset) ||
                !redis_arg_integer(call, i + 2, &has->limit))
                return false;
            i += 2;
        } else if (has->way == WAY_ANY && redis_word(word, "rev")) {
            has->way = WAY_DOWN;
        } else if (has->by == BY_ANYTHING && redis_word(word, "bylex")) {
            has->by = BY_NAME;
        } else if (has->by == BY_ANYTHING && redis_word(word, "byscore")) {
            has->by = BY_SCORE;
        } else {
            return reply_refuse(call, REPLY_SYNTAX);
        }
    }
    if (has->by == BY_ANYTHING)
        has->by = BY_RANK;
    if (has->by == BY_RANK)
        has->offset = 0; /* Redis accepts LIMIT with the count -1, and ignores it */
    if (has->limit != -1 && has->by == BY_RANK)
        why = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or "
              "BYLEX";
    else if (has->has_scores && has->by == BY_NAME)
        why = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
    if (why)
        reply_error(call, why);
    return !why;
}

/* Replies what ZRANGESTORE stores. */
static void range_keep(struct redis_call *call, const struct redis_parts *zset,
                       const struct zset_span *span)
{
    struct redis_at at = redis_seq_nth(span->seq, span->from);
    struct buffer selection = {};

    for (uint64_t i = span->from; i < span->to && selection.size <= SELECTION_SIZE_MAX; i++) {
        zset_select(&selection, zset_read(zset, span->seq, &at));
        redis_seq_next(span->seq, &at);
    }
    redis_selection_reply(call, &selection);
}

static void range_run(struct redis_call *call, enum range_by by, enum range_way way)
{
    struct range_options has = {.by = by, .way = way, .limit = -1};
    struct redis_parts zset;
    struct zset_span span;
    struct range range;
    uint32_t low = 2;
    bool is_kept = redis_word(call->args[0], "zranged");

    if (!range_options(call, &has))
        return;
    range = (struct range){.by = has.by, .is_reverse = has.way == WAY_DOWN};
    if (range.is_reverse && has.by != BY_RANK)
        low = 3; /* the higher end stands first */
    if (!range_read(call, &range, low, 5 - low) || !redis_open(call, REDIS_ZSET, &zset))
        return;
    if (zset.seqs[0].count == 0) {
        span = (struct zset_span){.seq = &zset.seqs[0]};
    } else {
        span = range_find(&zset, &range);
        range_limit(&span, range.is_reverse, has.offset, has.limit);
    }
    if (is_kept)
        range_keep(call, &zset, &span);
    else
        range_tell(call, &zset, &span, range.is_reverse, has.has_scores);
}

void redis_cmd_zrange(struct redis_call *call)
{
    range_run(call, BY_ANYTHING, WAY_ANY);
}

void redis_cmd_zrevrange(struct redis_call *call)
{
    range_run(call, BY_RANK, WAY_DOWN);
}

void redis_cmd_zrangebyscore(struct redis_call *call)
{
    range_run(call, BY_SCORE, WAY_UP);
}

void redis_cmd_zrevrangebyscore(struct redis_call *call)
{
    range_run(call, BY_SCORE, WAY_DOWN);
}

void redis_cmd_zrangebylex(struct redis_call *call)
{
    range_run(call, BY_NAME, WAY_UP);
}

void redis_cmd_zrevrangebylex(struct redis_call *call)
{
    range_run(call, BY_NAME, WAY_DOWN);
}

/* --- counting and removing it */

static void range_count(struct redis_call *call, enum range_by by, bool removes)
{
    struct range range = {.by = by};
    struct redis_parts zset;
    struct zset_span span = {0};

    if (!range_read(call, &range, 2, 3) || !redis_open(call, REDIS_ZSET, &zset))
        return;
    if (zset.seqs[0].count > 0)
        span = range_find(&zset, &range);
    reply_number(call, (int64_t)(span.to - span.from));
    if (!removes || span.to == span.from)
        return;
    if (span.to - span.from == zset.seqs[0].count) {
        redis_drop(call);
        return;
    }
    zset_take_span(&zset, &span);
    redis_close(call, &zset);
}

void redis_cmd_zcount(struct redis_call *call)
{
    range_count(call, BY_SCORE, false);
}

void redis_cmd_zlexcount(struct redis_call *call)
{
    range_count(call, BY_NAME, false);
}

void redis_cmd_zremrangebyrank(struct redis_call *call)
{
    range_count(call, BY_RANK, true);
}

void redis_cmd_zremrangebyscore(struct redis_call *call)
{
    range_count(call, BY_SCORE, true);
}

void redis_cmd_zremrangebylex(struct redis_call *call)
{
    range_count(call, BY_NAME, true);
}
