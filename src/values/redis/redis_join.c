/* redis_join.c: SUNION, ZINTERSTORE and their kind, which are made of two commands
 * (redis_compose_set.c):
 *
 *   JOINS key name                               the members of a key, as bytes
 *   JOINED key name count bytes ... options ...  joins them; '' is of a key that is not there
 *
 * `name` is the command that the client has sent, and its options follow. Of JOINED the key lends
 * its owner, and nothing else. Members are read in their order, so all of it is one walk. */
#include "redis_zset.h"

#include <math.h>
#include <stdlib.h>

enum join_way { JOIN_UNION, JOIN_INTER, JOIN_DIFF };
enum join_tells { JOIN_MEMBERS, JOIN_COUNT, JOIN_VALUE };

struct join_source {
    const struct redis_parts *parts; /* a hash of scores, or a set */
    double weight;
    uint32_t index;
    struct redis_at at; /* where the walk is */
};
struct join {
    struct redis_call *call;
    enum join_way way;
    enum join_tells tells;
    bool is_zset, has_scores;
    int pick; /* of two scores: 0: the sum, -1: the lower, 1: the higher */
    struct join_source *sources;
    uint32_t count;
    int64_t limit; /* of what is counted, 0: none */
    struct zset_entry *made;
    uint64_t made_count;
};

/* --- words */

static bool join_name(struct join *join, struct slice name)
{
    static const char *const ways[] = {"union", "inter", "diff"};
    static const char *const ends[] = {"", "card", "store"};

    for (unsigned i = 0; i < 9; i++) {
        struct slice way = slice_text(ways[i / 3]), end = slice_text(ends[i % 3]);

        if (name.size == 1 + way.size + end.size &&
            slice_has_prefix(slice_of(name.data + 1, name.size - 1), way) &&
            slice_equal(slice_of(name.data + 1 + way.size, end.size), end)) {
            join->way = (enum join_way)(i / 3);
            join->tells = (enum join_tells)(i % 3);
            join->is_zset = name.data[0] == 'z';
            return true;
        }
    }
    return reply_refuse(join->call, REPLY_SYNTAX);
}

static bool join_weights(struct join *join, uint32_t at)
{
    for (uint32_t i = 0; i < join->count; i++)
        if (!redis_double(join->call->args[at + i], &join->sources[i].weight))
            return reply_refuse(join->call, "ERR weight value is not a float");
    return true;
}

/* Reads the options from an argument on; false: an error is replied. */
static bool join_options(struct join *join, uint32_t at)
{
    struct redis_call *call = join->call;
    bool is_weighed = join->is_zset && join->way != JOIN_DIFF && join->tells != JOIN_COUNT;

    for (uint32_t taken; at < call->count; at += taken) {
        struct slice word = call->args[at];
        uint32_t left = call->count - at - 1;

        taken = 2;
        if (is_weighed && left >= join->count && redis_word(word, "weights")) {
            taken = 1 + join->count;
            if (!join_weights(join, at + 1))
                return false;
        } else if (is_weighed && left > 0 && redis_word(word, "aggregate")) {
            word = call->args[at + 1];
            join->pick = redis_word(word, "min") ? -1 : redis_word(word, "max") ? 1 : 0;
            if (join->pick == 0 && !redis_word(word, "sum"))
                return reply_refuse(call, REPLY_SYNTAX);
        } else if (join->is_zset && join->tells == JOIN_MEMBERS && redis_word(word, "withscores")) {
            taken = 1;
            join->has_scores = true;
        } else if (join->tells == JOIN_COUNT && left > 0 && redis_word(word, "limit")) {
            if (!redis_integer(call->args[at + 1], &join->limit) || join->limit < 0)
                return reply_refuse(call, "ERR LIMIT can't be negative");
        } else {
            return reply_refuse(call, REPLY_SYNTAX);
        }
    }
    return true;
}

/* --- joining */

/* The score of a member that a source has; of a set each counts as 1. */
static double join_score(const struct join_source *source, struct redis_at *at)
{
    double score = 1;

    if (at->item.size == ZSET_SCORE_SIZE)
        score = zset_read(source->parts, &source->parts->seqs[0], at).score;
    return source->weight * score;
}

static double join_number(double score)
{
    return isnan(score) ? 0 : score; /* nothing times infinity */
}

static double join_add(const struct join *join, double score, double other)
{
    if (join->pick < 0)
        return other < score ? other : score;
    if (join->pick > 0)
        return other > score ? other : score;
    return join_number(score + other);
}

/* Merges the members of some sources, each in its order, into `made`; equal ones are neighbours,
 * the first source in front. Returns how many there are. */
static uint64_t join_merge(const struct join *join, uint32_t from, uint32_t to,
                           struct zset_entry *made, struct zset_entry *room)
{
    const struct join_source *source = &join->sources[from];
    const struct redis_seq *seq = &source->parts->seqs[0];
    uint32_t middle = (from + to) / 2;
    uint64_t left = 0, right, i = 0, j, count = 0;
    struct redis_at at = {0};

    if (to - from == 1) {
        for (; redis_seq_read(seq, &at); redis_seq_next(seq, &at))
            made[count++] = (struct zset_entry){at.key, join_number(join_score(source, &at))};
        return count;
    }
    left = join_merge(join, from, middle, room, made);
    right = left + join_merge(join, middle, to, room + left, made + left);
    for (j = left; i < left || j < right; count++)
        made[count] = j == right || (i < left && slice_compare(room[i].member, room[j].member) <= 0)
                          ? room[i++]
                          : room[j++];
    return count;
}

static void join_union(struct join *join, uint64_t total)
{
    struct zset_entry *made = join->made;
    uint64_t count =
        join_merge(join, 0, join->count, made, redis_room(join->call, total * sizeof *made));

    for (uint64_t i = 0; i < count; i++) {
        struct zset_entry *last = &made[join->made_count - (join->made_count > 0)];

        if (join->made_count > 0 && slice_equal(last->member, made[i].member))
            last->score = join_add(join, last->score, made[i].score);
        else
            made[join->made_count++] = made[i];
    }
}

#define FAR 32u /* so many times larger, a source is searched and not walked through */

/* Goes on to a member; false: the source does not have it. */
static bool join_seek(const struct join *join, struct join_source *source, struct slice member)
{
    const struct redis_seq *seq = &source->parts->seqs[0];
    int order = -1;

    if (seq->count / FAR > join->sources[0].parts->seqs[0].count)
        return redis_seq_find(seq, member, &source->at);
    while (redis_seq_read(seq, &source->at) && (order = slice_compare(source->at.key, member)) < 0)
        redis_seq_next(seq, &source->at);
    return order == 0;
}

/* Looks for each member of the first source in the others, until one has it or has it not. */
static void join_inter(struct join *join)
{
    const struct join_source *first = &join->sources[0];
    const struct redis_seq *seq = &first->parts->seqs[0];
    uint64_t limit = join->limit > 0 ? (uint64_t)join->limit : UINT64_MAX;
    bool is_wanted = join->way == JOIN_INTER; /* in the others */
    struct redis_at at = {0};

    for (; join->made_count < limit && redis_seq_read(seq, &at); redis_seq_next(seq, &at)) {
        double score = join_number(join_score(first, &at));
        bool is_good = true;

        for (uint32_t i = 1; i < join->count && is_good; i++) {
            struct join_source *source = &join->sources[i];

            is_good = join_seek(join, source, at.key) == is_wanted;
            if (is_good && is_wanted)
                score = join_add(join, score, join_score(source, &source->at));
        }
        if (is_good)
            join->made[join->made_count++] = (struct zset_entry){at.key, score};
    }
}

/* The smallest first: sums of scores are made in this order, too. */
static int join_compare(const void *a, const void *b)
{
    const struct join_source *left = a, *right = b;
    uint64_t x = left->parts->seqs[0].count, y = right->parts->seqs[0].count;

    return x != y ? (x > y) - (x < y) : (left->index > right->index) - (left->index < right->index);
}

/* --- replies */

static void join_tell_members(struct join *join)
{
    struct redis_call *call = join->call;
    bool is_nested = join->has_scores && call->is_resp3;

    if (join->is_zset) {
        zset_sort(join->made, join->made_count);
        reply_list(call, join->has_scores && !is_nested ? 2 * join->made_count : join->made_count);
    } else {
        reply_members(call, join->made_count);
    }
    for (uint64_t i = 0; i < join->made_count; i++) {
        if (is_nested)
            reply_list(call, 2);
        reply_bulk(call, join->made[i].member);
        if (join->has_scores)
            reply_double(call, join->made[i].score);
    }
}

static void join_tell_value(struct join *join)
{
    struct redis_aside *aside = redis_aside_new(join->call, join->is_zset ? REDIS_ZSET : REDIS_SET);
    struct redis_seq *seq = &aside->parts.seqs[0];

    if (join->is_zset)
        zset_fill(&aside->parts, join->made, join->made_count);
    for (uint64_t i = 0; i < join->made_count && !join->is_zset; i++) {
        struct redis_at end = redis_seq_end(seq);

        redis_seq_insert(seq, &end, join->made[i].member, SLICE_NONE);
    }
    redis_aside_tell(join->call, aside);
}

/* Takes the bytes apart; false: an error is replied. */
static bool join_open(struct join *join)
{
    struct redis_call *call = join->call;

    for (uint32_t i = 0; i < join->count; i++) {
        struct redis_aside *aside =
            redis_aside_read(call, call->args[4 + i], REDIS_SET, REDIS_HASH);

        if (!aside)
            return false;
        join->sources[i] = (struct join_source){.parts = &aside->parts, .weight = 1, .index = i};
    }
    return true;
}

void redis_cmd_joined(struct redis_call *call)
{
    struct join join = {.call = call};
    uint64_t total = 0;
    int64_t count;

    if (!join_name(&join, call->args[2]) || !redis_arg_integer(call, 3, &count))
        return;
    if (count < 1 || count > (int64_t)call->count - 4) {
        reply_error(call, REPLY_SYNTAX);
        return;
    }
    join.count = (uint32_t)count;
    join.sources = redis_room(call, join.count * sizeof *join.sources);
    if (!join_open(&join) || !join_options(&join, 4 + join.count))
        return;
    for (uint32_t i = 0; i < join.count; i++)
        total += join.sources[i].parts->seqs[0].count;
    join.made = redis_room(call, total * sizeof *join.made);
    if (join.way != JOIN_DIFF)
        qsort(join.sources, join.count, sizeof *join.sources, join_compare);
    if (join.way == JOIN_UNION)
        join_union(&join, total);
    else
        join_inter(&join);
    if (join.tells == JOIN_VALUE)
        join_tell_value(&join);
    else if (join.tells == JOIN_COUNT)
        reply_number(call, (int64_t)join.made_count);
    else
        join_tell_members(&join);
}

/* Of a sorted set the first sequence is enough, which is a hash of scores. */
void redis_cmd_joins(struct redis_call *call)
{
    struct redis_value value = *call->value;
    struct redis_call aside = *call;
    struct redis_tree no_expiries = {0};
    struct redis_parts zset;

    aside.value = &value;
    if (value.type == REDIS_ZSET && (call->args[2].size > 0 && (*call->args[2].data | 32) == 'z')) {
        if (!redis_open(&aside, REDIS_ZSET, &zset))
            return;
        zset.type = REDIS_HASH;
        zset.seqs[HASH_SCHEDULE] = (struct redis_seq){call, &no_expiries, 0};
        redis_close(&aside, &zset);
    } else if (!redis_is(call, REDIS_SET)) {
        return;
    }
    redis_tell_dump(call, &value);
}
